package conversions

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/money"
	"turnout/raftstore/module"
)

func TestErasedCarryoversKeepTheirMoney(t *testing.T) {
	s := newConversions(t)
	s.convertWithoutLedger(t, ledgerSale(1, 1))
	s.apply(epoch, Start{})
	var h History
	for i, name := range []string{"jo", "other"} {
		h.Carryovers = append(h.Carryovers, Carryover{
			Number: uint64(i), Time: epoch, Link: 1, Sales: 1, Revenue: map[string]money.Decimal{"USD": money.Amount("100").Decimal()},
			Attribution: Attribution{Click: ClickKnown, Dimensions: []Dimension{{"country", "DE"}, {"sub1", name}}},
		})
	}
	s.migrate(t, "a", h, true)
	s.state.Apply(epoch, func(tx *module.Tx, _ module.Stamp) (module.Result, error) {
		return module.Result{}, eraseCarryovers(tx, 0, []uint64{h.Carryovers[0].Fingerprint()})
	})
	var got [][]Dimension
	if err := s.ScanCarryovers(func(c *Carryover) {
		got = append(got, c.Dimensions)
		if !c.Time.Equal(epoch) {
			t.Errorf("a carryover has the time %v, want %v", c.Time, epoch)
		}
	}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([][]Dimension{{{"country", "DE"}}, {{"country", "DE"}, {"sub1", "other"}}}, got); diff != "" {
		t.Errorf("dimensions (-want +got):\n%s", diff)
	}
	s.checkRecords(t)
	s.wantTotals(t, "0/2/0 [200 USD] pending []")
}
