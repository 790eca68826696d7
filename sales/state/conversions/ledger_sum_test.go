package conversions

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"turnout/internal/money"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// describeSum is like describeTotals, but includes commissions, and currencies whose sum is zero.
func describeSum(counts [Rejected + 1]int64, revenue, pending, commission map[string]money.Decimal) string {
	return fmt.Sprint(counts[Lead:], " revenue ", revenue, " pending ", pending, " commission ", commission)
}

// wantSumOfList checks that the totals for f are those of the entries that are listed for f.
func (s *testConversions) wantSumOfList(t *testing.T, f Filter) {
	t.Helper()
	entries, _, err := s.ListConversions(t.Context(), f, "", 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	var counts [Rejected + 1]int64
	revenue, pending, commission := map[string]money.Decimal{}, map[string]money.Decimal{}, map[string]money.Decimal{}
	for i := range entries {
		v := entries[i].Current()
		counts[v.Status]++
		if v.Status != Rejected {
			revenue[v.Currency] = revenue[v.Currency].Add(v.Payout.Decimal())
		}
		if v.Status == Lead {
			pending[v.Currency] = pending[v.Currency].Add(v.Payout.Decimal())
		}
		if !v.Commission.Decimal().IsZero() {
			commission[v.CommissionCurrency] = commission[v.CommissionCurrency].Add(v.Commission.Decimal())
		}
	}
	sum, err := s.SumConversions(t.Context(), f)
	if err != nil {
		t.Fatal(err)
	}
	got := describeSum([...]int64{Lead: sum.Count(Lead), Sale: sum.Count(Sale), Rejected: sum.Count(Rejected)}, sum.Revenue(), sum.Pending(), sum.Commission())
	if want := describeSum(counts, revenue, pending, commission); got != want {
		t.Errorf("the totals for %+v are\n%s, want\n%s", f, got, want)
	}
}

// randomFilter returns a filter that sets each field with some probability. Its period lies within hours of epoch.
func randomFilter(rng *rand.Rand) Filter {
	f := Filter{Status: []Status{0, 0, 0, Lead, Sale, Rejected}[rng.IntN(6)], Store: []string{"", "", "", "north"}[rng.IntN(4)]}
	if rng.IntN(2) == 0 {
		f.Since = epoch.Add(time.Duration(rng.IntN(200)) * time.Minute)
	}
	if rng.IntN(2) == 0 {
		f.Until = epoch.Add(time.Duration(200+rng.IntN(200)) * time.Minute)
	}
	if rng.IntN(4) == 0 {
		f.Links = func(number uint64) bool { return number%2 == 1 }
	}
	switch rng.IntN(8) {
	case 0:
		f.Partner = "acme"
	case 1:
		f.NoPartner = true
	case 2:
		f.Viewer = &Viewer{Partner: "acme"}
	case 3:
		f.Viewer = &Viewer{Tags: []string{"b"}, Partners: []string{"other"}, Link: func(number uint64) *link.Link {
			return []*link.Link{nil, {}, {Tags: []string{"a", "b"}}}[number%3]
		}}
	}
	return f
}

// bookOrder books the order of a store.
func (s *testConversions) bookOrder(r OrderReport) {
	s.state.Apply(r.Reported, func(tx *module.Tx, _ module.Stamp) (module.Result, error) {
		orders, err := BeginOrders(s.Conversions, tx, "a", 0)
		if err == nil {
			_, _, err = orders.Book(&r)
		}
		if err != nil {
			return module.Result{}, err
		}
		return module.Result{}, orders.Finish()
	})
}

func TestTotalsOmitCurrenciesOfReplacedVersions(t *testing.T) {
	s := newLedger(t)
	c := ledgerSale(1, 1)
	s.book(t, version(c, Lead, "10", 1))
	c.Currency = "EUR"
	s.book(t, version(c, Sale, "0", 2))
	s.wantSumOfList(t, Filter{})
}

func TestTotalsFollowAnOrderThatGetsItsStore(t *testing.T) {
	s := newLedger(t)
	sales := s.bookAttributed(t, 5, 0)
	s.pack(t, 2)
	s.bookOrder(OrderReport{Conversion: sales[1], Order: Order{Store: "north"}})
	if sum, err := s.SumConversions(t.Context(), Filter{Store: "north"}); err != nil || sum.Count(Sale) != 1 {
		t.Errorf("the store has %d sales and error %v, want 1 sale", sum.Count(Sale), err)
	}
}

func TestTotalsSkipBlocksWithoutTheirColumns(t *testing.T) {
	s := newLedger(t)
	s.bookAttributed(t, 5, 0)
	s.state.Apply(epoch, func(tx *module.Tx, _ module.Stamp) (module.Result, error) {
		all := span{firstPosition(epoch), firstPosition(endOfTime)}
		l := viewLedger(tx.Bolt)
		body, _, err := l.buildBlock(nil, all, []string{columnSlot, columnKind, columnClick})
		if err != nil {
			return module.Result{}, err
		}
		return module.Result{}, tx.Put(l.blocks, all.key(), body)
	})
	s.wantSumOfList(t, Filter{Since: epoch})
}

func TestTotalsAreConsistentIfAnEntryChangesDuringTheSum(t *testing.T) {
	lead, late := version(ledgerSale(98, 1), Lead, "10", 0), version(ledgerSale(99, 1), Lead, "10", 0)
	for name, tt := range map[string]struct {
		change func(*testConversions)
		sales  int64
	}{
		"an approved lead gets a partner": {func(s *testConversions) {
			s.attribute(t, Lookup{ID: s.entryOf(t, lead).ID, Attribution: Attribution{Click: ClickKnown, Partner: "acme"}})
		}, 10},
		"an earlier lead arrives and is approved": {func(s *testConversions) { s.book(t, late, version(late, Sale, "12", 2)) }, 12},
	} {
		s := newLedger(t)
		s.bookAttributed(t, 10, 0)
		s.book(t, lead, version(lead, Sale, "12", 2))
		s.pack(t, 3)
		// Links is first called between the blocks with the leads and with their approvals.
		change := sync.OnceFunc(func() { tt.change(s) })
		sum, err := s.SumConversions(t.Context(), Filter{NoPartner: true, Links: func(uint64) bool {
			change()
			return true
		}})
		if err != nil || sum.Count(Lead) != 0 || sum.Count(Sale) != tt.sales {
			t.Errorf("%s: there are %d leads and %d sales without a partner, and error %v; want %d sales", name, sum.Count(Lead), sum.Count(Sale), err, tt.sales)
		}
	}
}
