//go:build slow

package reports

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/big"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"turnout/clicklog/click"
	"turnout/clicklog/stats"
)

// With more than MaxRows values, the largest are listed, each with all of its clicks, costs, sales
// and visitors.
func TestReportsOfManyValues(t *testing.T) {
	g, err := OpenWriter(filepath.Join(t.TempDir(), "columns"), 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(11, 12))
	type row struct{ clicks, bots, sales int64 }
	all := map[string]*row{}
	for part := range 6 {
		for i := range 40_000 {
			c := &click.Click{Time: noon, Variant: -1, Kind: click.KindClick}
			value := fmt.Sprint(part*2000 + r.IntN(9000)) // stays below columns.MaxValues per part
			c.Query = []byte("cost=0.5&sub1=" + value)
			if i%9 == 0 {
				c.Kind = click.KindBot
			}
			if all[value] == nil {
				all[value] = &row{}
			}
			if i%50 == 0 {
				one := &stats.Tally{}
				one.Counts[stats.Sales] = 1
				all[value].sales++
				g.builder.AddNote(c, 1, one.Append([]byte{knownClick}))
				continue
			}
			if c.Kind == click.KindBot {
				all[value].bots++
				g.builder.Add(c, 1, 0)
			} else {
				all[value].clicks++
				g.builder.Add(c, 1, uint32(part*40_000+i)<<6|1)
			}
		}
		if part < 5 {
			if err := g.store.Write(&g.builder, 2, false, part%2 == 0); err != nil {
				t.Fatal(err)
			}
			g.store.Seal()
			g.builder.Reset()
		}
	}
	keys := []string{}
	for k := range all {
		keys = append(keys, k)
	}
	size := func(k string) int64 { return all[k].clicks + all[k].bots }
	slices.SortFunc(keys, func(a, b string) int { return cmp.Or(cmp.Compare(size(b), size(a)), cmp.Compare(a, b)) })
	want := map[string]row{}
	for i, k := range keys {
		if i >= MaxRows {
			k = Other
		}
		sum, one := want[k], all[keys[i]]
		want[k] = row{sum.clicks + one.clicks, sum.bots + one.bots, sum.sales + one.sales}
	}
	engine := NewEngine(nil, g, slog.New(slog.DiscardHandler))
	share, err := reportFromParts(engine, Query{By: "sub1", Until: noon.Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	rows, _ := Merge([]*Result{share})
	got := map[string]row{}
	for _, r := range rows {
		got[r.Label] = row{r.Clicks, r.Bots, r.Sales}
		if cost := r.Cost.StringFixed(1); cost != fmt.Sprintf("%d.%d", r.Clicks/2, r.Clicks%2*5) {
			t.Errorf("%d clicks of %q cost %s", r.Clicks, r.Label, cost)
		}
		if r.Label != Other && r.Uniques != uint64(r.Clicks) {
			t.Errorf("%d clicks of %q have %d visitors", r.Clicks, r.Label, r.Uniques)
		}
	}
	if diff := gocmp.Diff(want, got, gocmp.AllowUnexported(row{})); diff != "" || len(keys) < MaxRows+2000 {
		t.Errorf("%d values: %s", len(keys), diff)
	}

	costs := []Cost{{From: noon, To: noon.Add(time.Hour), Link: 1, Currency: "EUR", Amount: inUnits(7)}}
	if share, err = reportFromParts(engine, Query{By: "sub1", Until: noon.Add(time.Hour), Costs: costs}); err != nil {
		t.Fatal(err)
	}
	rows, total := Merge([]*Result{share})
	for _, r := range rows {
		want := big.NewRat(7*r.Clicks, total.Clicks).FloatString(9)
		if got := r.Paid["EUR"]; r.Cost.Sign() != 0 || r.Clicks > 0 && (got.StringFixed(9) != want) {
			t.Errorf("%d clicks of %q cost %v, and %v by their parameter; want %s", r.Clicks, r.Label, got, r.Cost, want)
		}
	}
	if len(rows) != len(want) || total.Paid["EUR"].StringFixed(9) != "7.000000000" {
		t.Errorf("%d rows cost %v", len(rows), total.Paid)
	}
}

// The ranking finds all large rows, even if there are many more rows than cells.
func TestRankingFindsTheLargest(t *testing.T) {
	r := rand.New(rand.NewPCG(13, 14))
	one, other := newRanking(), newRanking()
	for range 3 << cellBits {
		one.add(r.Uint64(), 1+r.Int64N(3))
	}
	large := make([]uint64, 1000)
	for i := range large {
		large[i] = r.Uint64()
		one.add(large[i], 20)
		other.add(large[i], 20)
	}
	none := uint64(1)
	other.add(none, 0)
	if set := other.largest(len(large) + 2); !set.has(none) || set.has(none<<63) {
		t.Error("a row without clicks is left out, or one is there that nobody added")
	}
	one.merge(other)
	set := one.largest(5 * len(large)) // A cell has about four rows.
	for _, hash := range large {
		if !set.has(hash) {
			t.Errorf("row %x is left out", hash)
		}
	}
}
