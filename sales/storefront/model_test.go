package storefront

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"turnout/internal/money"
	"turnout/sales/state/conversions"
	"turnout/sales/state/statements"
	"turnout/sales/state/stores"
	"turnout/sales/storefront/storeformat"
	"turnout/scripts/mockstore/storemodel"
	"turnout/scripts/testsize"
)

var histories = flag.Uint64("histories", testsize.Choose[uint64](10, 120), "number of histories of each store in TestStatementsEqualTheBooksOfTheModels")

func TestStatementsEqualTheBooksOfTheModels(t *testing.T) {
	for _, store := range []struct {
		kind    string
		history func(storemodel.Options) storemodel.History
		coupons map[string]string
	}{
		{stores.Shopify, storemodel.Shopify, map[string]string{"mia": "MIA&CO", "leo": "LEO10"}},
		{stores.WooCommerce, storemodel.WooCommerce, map[string]string{"mia": "MIA&CO", "leo": "LEO10"}},
		{stores.Stripe, storemodel.Stripe, map[string]string{"mia": "promo_Mia", "leo": "promo_Leo"}},
	} {
		t.Run(store.kind, func(t *testing.T) {
			orders, hidden, wrong := 0, map[string]int{}, map[string]int{}
			for seed := range *histories {
				t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
					s := newShop(t, store.kind, store.coupons)
					s.setCouponWins(seed%3 == 2)
					h := store.history(storemodel.Options{Seed: seed, Start: connected, Coupons: store.coupons, CouponWins: s.CouponWins(), Click: s.click})
					s.deliver(h.Events, seed)
					orders += len(h.Orders)
					for i, difference := range s.compare(h.Orders, store.coupons) {
						switch reason := h.Orders[i].Hidden; {
						case reason != "" && difference != "":
							wrong[reason]++
							fallthrough
						case reason != "":
							hidden[reason]++
						case difference != "":
							t.Errorf("order %s: %s", h.Orders[i].ID, difference)
						}
					}
					if t.Failed() {
						t.Logf("actions:\n%s\nevents:\n%s", strings.Join(h.Actions, "\n"), strings.Join(s.outcomes, "\n"))
					}
				})
			}
			t.Logf("%d histories have %d orders", *histories, orders)
			for reason, n := range hidden {
				t.Logf("%d orders are not compared, and %d of them differ: %s", n, wrong[reason], reason)
			}
		})
	}
}

// deliver books the events of a history. It repeats some, and for most seeds shuffles them. For odd seeds it sends only
// the events that the store's format lists.
func (s *shop) deliver(events []storemodel.Event, seed uint64) {
	random, format := rand.New(rand.NewPCG(seed, 1)), storeformat.Of(s.kind)
	var queue []storemodel.Event
	for _, e := range events {
		if seed%2 == 0 || slices.Contains(format.Events, e.Topic) || slices.Contains(format.Optional, e.Topic) {
			queue = append(queue, e)
			if random.IntN(4) == 0 {
				queue = append(queue, e)
			}
		}
	}
	if seed%5 != 0 {
		// WooCommerce's order.deleted has no time, so only its arrival shows whether order.restored undoes it.
		isTrash := func(e storemodel.Event) bool { return e.Topic == "order.deleted" || e.Topic == "order.restored" }
		trash := slices.DeleteFunc(slices.Clone(queue), func(e storemodel.Event) bool { return !isTrash(e) })
		random.Shuffle(len(queue), func(i, j int) { queue[i], queue[j] = queue[j], queue[i] })
		for i := range queue {
			if isTrash(queue[i]) {
				queue[i], trash = trash[0], trash[1:]
			}
		}
	}
	var batch []*item
	for _, e := range queue {
		if e.Time.After(s.now) {
			s.now = e.Time
		}
		batch = append(batch, s.parse(e.Topic, e.Body))
		if random.IntN(4) == 0 {
			s.book(batch...)
			batch = nil
		}
	}
	s.book(batch...)
}

// compare returns, for each order of a model's books, how the statements of the partners differ from it, or "".
func (s *shop) compare(orders []storemodel.Order, partners map[string]string) []string {
	differences := make([]string, len(orders))
	for partner := range partners {
		total, lines := s.statements(partner)
		var sum statements.Money
		for i, o := range orders {
			want, slack := money.Amount(o.Revenue).Decimal(), money.Amount(o.Slack).Decimal()
			if o.Partner != partner {
				want, slack = money.Decimal{}, money.Decimal{}
			}
			if got := lines[o.ID]; got.Sub(want).Abs().GreaterThan(slack) {
				differences[i] += fmt.Sprintf("%s has the revenue %s, want %s ± %s; ", partner, got, want, slack)
			}
			sum = sum.Add(statements.Money{o.Currency: lines[o.ID]})
		}
		if !total.Revenue.Equal(sum) {
			s.t.Errorf("%s has the revenue %v, but the store's orders add up to %v", partner, total.Revenue, sum)
		}
	}
	for _, e := range s.conversions() {
		i := slices.IndexFunc(orders, func(o storemodel.Order) bool { return o.ID == e.TxID })
		switch renewal := !e.FirstOrder.IsZero(); {
		case e.Current().Status != conversions.Sale:
		case i < 0 || e.Current().Payout.IsZero():
			s.t.Errorf("the sale %s is no order of the store, or has no revenue", e.TxID)
		case renewal != orders[i].Renewal:
			differences[i] += fmt.Sprintf("renewal is %t; ", renewal)
		}
	}
	return differences
}
