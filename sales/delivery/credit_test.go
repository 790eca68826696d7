package delivery

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/money"
	"turnout/sales/attribution"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

func TestOnlyTheCreditedPartnerIsToldOfACommission(t *testing.T) {
	s, terms := newFakeStore(), &commission.Terms{Percent: "10"}
	s.entries = map[string]*conversions.Entry{"t": {Attribution: conversions.Attribution{Partner: "mia"}, Versions: make([]conversions.EntryVersion, 1)}}
	s.addPartner("mia", func(p *partners.Partner) { p.Links, p.Commission = []string{"go/deal"}, terms })
	s.addPartner("tracker", func(*partners.Partner) {})
	s.addPartner("no URL", func(p *partners.Partner) { p.URL, p.Links = "", []string{"go/deal"} })
	s.addPartner("only coupons", func(p *partners.Partner) { p.Coupons = []string{"NOA"} })
	s.addPartner("not credited", func(p *partners.Partner) { p.Commission = terms })
	v := version(1, "click", conversions.Sale, time.Now())
	got := (&router{Sender: testSender(s, nil)}).selectPartners(&v, attribution.Result{})
	if diff := cmp.Diff(partners.Routing{Number: 1, To: []string{"mia", "tracker"}}, got); diff != "" {
		t.Errorf("selectPartners (-want +got):\n%s", diff)
	}
}

func TestOrderWithACouponWaitsForItsPartner(t *testing.T) {
	s := newFakeStore()
	order := &conversions.Entry{Order: conversions.Order{Store: "shop", Coupon: "MIA10"}, Versions: make([]conversions.EntryVersion, 1)}
	s.entries = map[string]*conversions.Entry{"t": order}
	s.addPartner("mia", func(p *partners.Partner) { p.Coupons = []string{"MIA10"} })
	s.unsorted[false] = []partners.Unrouted{version(1, "click", conversions.Sale, time.Now().Add(time.Hour))} // It can't time out.
	r := &router{Sender: testSender(s, nil), deferred: map[string]int{}}
	if err := r.routeAll(t.Context()); err != nil || len(s.sorted) > 0 {
		t.Fatalf("before the ledger has chosen a partner, the routing is %+v, %v", s.sorted, err)
	}
	order.Partner = "mia"
	if err := r.routeAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]partners.Routing{{Number: 1, To: []string{"mia"}}}, s.sorted); diff != "" {
		t.Errorf("routing (-want +got):\n%s", diff)
	}
}

func TestPostbackHasTheCommissionOfTheSalesTime(t *testing.T) {
	queries := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { queries <- r.URL.RawQuery }))
	defer server.Close()
	s, p := newFakeStore(), partners.Default()
	s.settings.PrivateNetworks = []string{"127.0.0.0/8"}
	p.URL, p.Commission = server.URL+"/?{payout}{currency}", &commission.Terms{Percent: "50"}
	for _, tt := range []struct {
		booked commission.Terms
		earned money.Amount
		want   string
	}{
		{commission.Terms{Percent: "10"}, "0.20", "0.20EUR"},
		{commission.Terms{Percent: "33.3", RoundDown: true}, "0.66", "0.66EUR"},
		{commission.Terms{Amount: "500", Currency: "JPY"}, "500", "500JPY"},
		{commission.Terms{Percent: "10"}, "", "0.00EUR"},
	} {
		s.entries = map[string]*conversions.Entry{"t": {
			Attribution: conversions.Attribution{Partner: "mia"}, Commission: &conversions.Commission{Terms: tt.booked},
			Versions: []conversions.EntryVersion{{Seq: 1, Commission: tt.earned}},
		}}
		b := partners.Postback{Pending: version(1, "click", conversions.Sale, time.Now()).Pending}
		if r := testSender(s, nil).sendAsBooked(t.Context(), "mia", p, &b); !r.sent {
			t.Fatal(r.message)
		}
		if got := <-queries; got != tt.want {
			t.Errorf("for a sale booked at %s, the partner got %s, want %s", tt.booked.Rate(), got, tt.want)
		}
	}
}

func TestPartnerIsNotToldOfALostClickThatMayBeAnothers(t *testing.T) {
	s, terms := newFakeStore(), &commission.Terms{Percent: "10"}
	s.entries = map[string]*conversions.Entry{"t": {Slug: "go/deal", Versions: make([]conversions.EntryVersion, 1)}}
	s.addPartner("mia", func(p *partners.Partner) { p.Links, p.Commission = []string{"go/deal"}, terms })
	v := version(1, "click", conversions.Sale, time.Now())
	for _, want := range []partners.Routing{{Number: 1, To: []string{"mia"}}, {Number: 1, Lost: true}} {
		if diff := cmp.Diff(want, (&router{Sender: testSender(s, nil)}).selectPartners(&v, attribution.Result{})); diff != "" {
			t.Errorf("with %d partners (-want +got):\n%s", len(s.partners), diff)
		}
		s.addPartner("acme", func(p *partners.Partner) { p.Params, p.Commission = map[string]string{"sub1": "acme"}, terms })
	}
}

func TestWinningCouponLearnsNothingOfAnotherPartnersClick(t *testing.T) {
	queries := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { queries <- r.URL.RawQuery }))
	defer server.Close()
	s, leo := newFakeStore(), partners.Default()
	s.settings.PrivateNetworks = []string{"127.0.0.0/8"}
	s.entries = map[string]*conversions.Entry{"t": {Slug: "go/deal", Attribution: conversions.Attribution{Partner: "leo", ByCoupon: true}}}
	s.addPartner("mia", func(p *partners.Partner) {
		p.Links, p.Commission = []string{"go/deal"}, &commission.Terms{Percent: "10"}
	})
	leo.URL, leo.Coupons = server.URL+"/?slug={slug}&sub1={sub1}", []string{"LEO10"}
	b := partners.Postback{Pending: version(1, "click", conversions.Sale, time.Now()).Pending, Origin: originWithQuery("sub1=story").Origin}
	if r := testSender(s, nil).sendAsBooked(t.Context(), "leo", leo, &b); !r.sent {
		t.Fatal(r.message)
	}
	if got, want := <-queries, "slug=&sub1="; got != want {
		t.Errorf("Leo got %s, want %s", got, want)
	}
}
