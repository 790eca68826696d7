package storefront

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/stores"
	"turnout/scripts/mockstore"
	"turnout/scripts/mockstore/mockstripe"
)

func (s *shop) setPerson(name string, person partners.Person) {
	p := partners.Of(s).Partners()[name].Value
	p.Person = person
	if _, _, err := partners.Of(s).PutPartner(s.t.Context(), name, p, module.Precondition{}); err != nil {
		s.t.Fatal(err)
	}
}

func TestSelfReferralsAreHeldInEachStore(t *testing.T) {
	for _, store := range []mockstore.Store{mockstore.Shopify{}, mockstore.WooCommerce{}, mockstripe.Stripe{}} {
		for _, buyer := range []string{"mia", "leo"} {
			s := openShop(t, store.Kind())
			s.setPerson(buyer, partners.Person{Email: mockstore.BuyerEmail})
			order := mockstore.Order{ID: 1, Customer: 1, Time: connected, Currency: "USD", Goods: 10000, Reference: s.click("mia", connected.Add(-time.Minute))}
			for _, e := range slices.Backward(store.Paid(&order)) {
				header := e.Header("secret", s.now)
				it := s.parse(header.Get("X-Shopify-Topic")+header.Get("X-WC-Webhook-Topic"), e.Body)
				if stored, _ := json.Marshal(it); strings.Contains(string(stored), "@") {
					t.Errorf("%s: the inbox gets an address: %s", store.Kind(), stored)
				}
				s.book(it)
			}
			want := map[string]string{"mia": "sale 100.00 mia [self_referral]", "leo": "sale 100.00 mia"}[buyer]
			if got := s.ledger(); !strings.HasSuffix(got, want) {
				t.Errorf("%s, bought by %s: got %q, want %q", store.Kind(), buyer, got, want)
			}
		}
	}
}

func TestSelfReferralFollowsThePartner(t *testing.T) {
	s := openShop(t, stores.Shopify)
	s.setPerson("leo", partners.Person{Payout: &partners.Payout{Method: partners.PayPal, Email: "leo.b@gmail.com"}})
	s.send(shopifyOrder(`"email":"LeoB+shop@googlemail.com",`), connected)
	id := s.conversions()[0].TxID
	s.want(id+" sale 100.00 mia", "mia 10, leo 0")

	// The event that names Leo's click has no address.
	_, click := s.withClick("leo")
	s.send(shopifyOrder(click), connected.Add(time.Hour))
	s.want(id+" sale 100.00 leo [self_referral]", "mia 0, leo 0")

	s.review(conversions.Approved)
	s.send(shopifyOrder(click+`"email":"leob@gmail.com",`), connected.Add(2*time.Hour))
	s.want(id+" sale 100.00 leo", "mia 0, leo 10")
}
