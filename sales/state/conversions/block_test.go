package conversions

import (
	"bytes"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
)

var endOfTime = epoch.AddDate(10, 0, 0)

func startOfHour(t time.Time) time.Time { return t.Truncate(time.Hour) }

// pack does what PackLedger does, with blocks of the given size, and returns the number of new blocks.
func (s *testConversions) pack(t testing.TB, size int) (blocks int) {
	t.Helper()
	for from := (position{}); ; blocks++ {
		var c Pack
		var found bool
		if err := s.state.View(func(tx *bbolt.Tx) error {
			c, found = viewLedger(tx).nextPack(from, firstPosition(endOfTime), size)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		if !found {
			return blocks
		}
		from = position(s.apply(epoch, roundTrip(t, c, DecodePack)).Reply)
	}
}

// blocks returns the records of the stored blocks.
func (s *testConversions) blocks(t testing.TB) (list [][]byte) {
	t.Helper()
	if err := s.state.View(func(tx *bbolt.Tx) error {
		return viewLedger(tx).blocks.ForEach(func(_, v []byte) error {
			list = append(list, bytes.Clone(v))
			return nil
		})
	}); err != nil {
		t.Fatal(err)
	}
	return list
}

func rowName(q PostingQuery, step int64, click ClickState, link uint64, tags, values []string) string {
	name := fmt.Sprint("click ", click, " ", values)
	if q.Step != nil {
		name = time.Unix(step, 0).UTC().Format("2006-01-02T15 ") + name
	}
	if q.ByLink {
		name += fmt.Sprint(" link ", link, tags)
	}
	return name
}

func describeCommission(amounts map[string]money.Decimal) (text string) {
	for _, currency := range []string{"EUR", "USD"} {
		if !amounts[currency].IsZero() {
			text += fmt.Sprint(" commission ", amounts[currency], " ", currency)
		}
	}
	return text
}

// rows describes the totals of each group of q.
func (s *testConversions) rows(t testing.TB, q PostingQuery) map[string]string {
	t.Helper()
	sums := map[string]*Totals{}
	if err := s.SumPostings(t.Context(), q, func(dst []*Totals, g *Group) []*Totals {
		var values []string
		for _, v := range g.Values {
			values = append(values, string(v))
		}
		name := rowName(q, g.Step, g.Click(), g.Link(), g.Tags(), values)
		if sums[name] == nil {
			sums[name] = new(Totals)
		}
		return append(dst, sums[name])
	}); err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{}
	for name, sum := range sums {
		rows[name] = describeTotals(sum.Count(Lead), sum.Count(Sale), sum.Count(Rejected), sum.Revenue(), sum.Pending()) + describeCommission(sum.Commission())
	}
	return rows
}

// expectedRows computes the result of rows from decoded entries.
func expectedRows(q PostingQuery, entries []*Entry) map[string]string {
	type sum struct {
		counts                       [Rejected + 1]int64
		revenue, pending, commission map[string]money.Decimal
	}
	sums := map[string]*sum{}
	for _, e := range entries {
		if q.Links != nil && !q.Links(e.Link) || q.Partner != "" && e.Partner != q.Partner {
			continue
		}
		var values []string
		for _, name := range q.Dimensions {
			values = append(values, e.Dimension(name))
			if name == PartnerDimension {
				values[len(values)-1] = e.Partner
			}
		}
		versions := e.Versions
		for i, v := range e.Versions {
			if v.Withdrawn {
				versions = e.Versions[i+1:]
			}
		}
		for i, v := range versions {
			if v.Time.Before(q.Since) || !v.Time.Before(q.Until) {
				continue
			}
			name := rowName(q, startOfHour(v.Time).Unix(), e.Click, e.Link, e.Tags, values)
			if sums[name] == nil {
				sums[name] = &sum{revenue: map[string]money.Decimal{}, pending: map[string]money.Decimal{}, commission: map[string]money.Decimal{}}
			}
			add := func(v EntryVersion, sign int64) {
				s, factor := sums[name], money.New(big.NewInt(sign), 0)
				amount := v.Payout.Decimal().Mul(factor)
				s.commission[v.CommissionCurrency] = s.commission[v.CommissionCurrency].Add(v.Commission.Decimal().Mul(factor))
				s.counts[v.Status] += sign
				if v.Status != Rejected {
					s.revenue[v.Currency] = s.revenue[v.Currency].Add(amount)
				}
				if v.Status == Lead {
					s.pending[v.Currency] = s.pending[v.Currency].Add(amount)
				}
			}
			add(v, 1)
			if i > 0 {
				add(versions[i-1], -1)
			}
		}
	}
	rows := map[string]string{}
	for name, s := range sums {
		rows[name] = describeTotals(s.counts[Lead], s.counts[Sale], s.counts[Rejected], s.revenue, s.pending) + describeCommission(s.commission)
	}
	return rows
}

func (s *testConversions) erase(clickIDs ...string) {
	s.state.Apply(epoch, func(tx *module.Tx, _ module.Stamp) (module.Result, error) {
		return module.Result{}, eraseClicks(tx, clickIDs)
	})
}

// bookAttributed books n sales, a second apart. Each has its own link and a sub1 of the given length.
func (s *testConversions) bookAttributed(t testing.TB, n, length int) (sales []Conversion) {
	t.Helper()
	for i := range n {
		c := ledgerSale(i, uint64(1+i))
		c.Reported = c.Reported.Add(time.Duration(i) * time.Second)
		c.attribution = Attribution{Click: ClickKnown, Dimensions: []Dimension{{"sub1", fmt.Sprintf("person-%d.", i) + strings.Repeat("x", length)}}}
		sales = append(sales, c)
	}
	for batch := range slices.Chunk(sales, maxReports) {
		s.book(t, batch...)
	}
	return sales
}

func TestBlockIsSplitIfItsValuesAreLarge(t *testing.T) {
	s := newLedger(t)
	var entries []*Entry
	for _, c := range s.bookAttributed(t, 1000, maxBlockValueBytes/600) {
		entries = append(entries, s.entryOf(t, c))
	}
	s.pack(t, 999)
	if blocks := s.blocks(t); len(blocks) != 1 || len(blocks[0]) > maxBlockValueBytes*11/10 {
		t.Errorf("there are %d blocks, want one of at most about %d bytes", len(blocks), maxBlockValueBytes)
	}
	q := PostingQuery{Until: endOfTime, ByLink: true, Dimensions: []string{"sub1"}}
	if diff := cmp.Diff(expectedRows(q, entries), s.rows(t, q)); diff != "" {
		t.Errorf("rows (-want +got):\n%.2000s", diff)
	}
}

func TestOnlyStaleBlocksAreDeleted(t *testing.T) {
	s := newLedger(t)
	sales := s.bookAttributed(t, 41, 0)
	wantBlocks := func(after string, want int) {
		t.Helper()
		if got := len(s.blocks(t)); got != want {
			t.Errorf("there are %d blocks after %s, want %d", got, after, want)
		}
	}
	s.pack(t, 10)
	wantBlocks("packing", 4)
	s.apply(epoch, Pack{span{firstPosition(sales[5].Reported), firstPosition(sales[15].Reported)}})
	wantBlocks("a Pack command that overlaps them", 4)

	refund := sales[12]
	refund.Status, refund.Refund, refund.Payout, refund.Reported = Rejected, true, "50", epoch.AddDate(0, 0, 2)
	s.book(t, refund)
	wantBlocks("a later refund", 4)
	s.wantTotals(t, "0/41/0 [8150 USD] pending []")

	s.erase(sales[25].ClickID)
	wantBlocks("an erasure", 3)
	if n := s.pack(t, 10); n != 1 {
		t.Errorf("%d blocks were packed after an erasure, want 1", n)
	}
	if all := bytes.Join(s.blocks(t), nil); bytes.Contains(all, []byte("person-25.")) || !bytes.Contains(all, []byte("person-26.")) {
		t.Error("the blocks should have the values of all clicks but the erased one")
	}

	late := ledgerSale(99, 1)
	late.Reported = sales[3].Reported.Add(retention)
	late.Clicked = late.Reported
	s.book(t, late)
	s.apply(late.Reported, Prune{})
	wantBlocks("pruning", 3)
	s.wantTotals(t, "0/39/0 [7750 USD] pending []")

	s.state.Apply(epoch, func(tx *module.Tx, at module.Stamp) (module.Result, error) {
		return module.Result{}, Restore(s.Conversions, tx, []record.Sealed{}, at)
	})
	wantBlocks("a restore", 0)
}
