package costs

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/module/moduletest"
)

var today = time.Date(2026, 11, 20, 0, 0, 0, 0, time.UTC)

func costOf(date time.Time, campaign string, amount money.Amount) Cost {
	return Cost{Date: date, From: date.Add(-time.Hour), To: date.Add(23 * time.Hour), Conditions: []Condition{{"utm_campaign", campaign}}, Amount: amount, Currency: "EUR"}
}

// book encodes, decodes and applies a Book command.
func book(t *testing.T, s *moduletest.State, at time.Time, list ...Cost) module.Result {
	t.Helper()
	d := record.Decode(Book{node: "a", costs: list}.AppendBody(nil))
	c, err := DecodeBook(&d)
	if err != nil {
		t.Fatal(err)
	}
	return s.Apply(at, func(tx *module.Tx, at module.Stamp) (module.Result, error) { return c.Apply(nil, tx, at) })
}

func listCosts(t *testing.T, s *moduletest.State) (list []string) {
	t.Helper()
	costs, err := New(s).Costs(today.AddDate(-3, 0, 0), today.AddDate(3, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range costs {
		list = append(list, fmt.Sprintf("%s %s %s", c.Date.Format(time.DateOnly), strings.ToLower(c.Conditions[0].Value), c.Amount))
	}
	slices.Sort(list)
	return list
}

// Each combination of date and conditions has one cost, regardless of repetition and letter case.
// The stored count is correct, also after a restore, and the bucket is empty when no costs remain.
func TestCostsAreBookedOnce(t *testing.T) {
	s, copied := moduletest.New(t, Bucket), moduletest.New(t, Bucket)
	r := rand.New(rand.NewPCG(1, 2))
	want := map[string]money.Amount{}
	for range 300 {
		var list []Cost
		for range 1 + r.IntN(5) {
			c := costOf(today.AddDate(0, 0, -r.IntN(5)), []string{"a", "A", "b", "ü"}[r.IntN(4)], []money.Amount{"0", "0.00", "1.50", "2"}[r.IntN(4)])
			list = append(list, c)
			key := c.Date.Format(time.DateOnly) + " " + strings.ToLower(c.Conditions[0].Value)
			want[key] = c.Amount
			if c.Amount[0] == '0' {
				delete(want, key)
			}
		}
		book(t, s, today, list...)
	}
	var lines []string
	for key, amount := range want {
		lines = append(lines, key+" "+string(amount))
	}
	slices.Sort(lines)
	if got := listCosts(t, s); !slices.Equal(got, lines) {
		t.Errorf("got  %q\nwant %q", got, lines)
	}
	records := func(s *moduletest.State) map[string]string {
		found := map[string]string{}
		if err := s.DB.View(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte(Bucket)).ForEach(func(k, v []byte) error {
				found[string(k)] = string(v)
				body, err := record.Unseal(k, v)
				if err != nil {
					return err
				}
				return Check(k, body)
			})
		}); err != nil {
			t.Fatal(err)
		}
		return found
	}
	saved := records(s)
	if n, _ := binary.Uvarint([]byte(saved[keyCount])[4:]); int(n) != len(want) || len(saved) != len(want)+1 {
		t.Errorf("%d are counted, %d are there, want %d", n, len(saved)-1, len(want))
	}
	for range 2 { // The second restore overwrites the first.
		copied.Apply(today, func(tx *module.Tx, at module.Stamp) (module.Result, error) {
			var list []record.Sealed
			for _, k := range slices.Sorted(maps.Keys(saved)) {
				list = append(list, record.Sealed{Key: []byte(k), Value: []byte(saved[k])})
			}
			return module.Result{}, costTable.restore(tx, list, at)
		})
	}
	if !maps.Equal(records(copied), saved) {
		t.Errorf("restored is %q, want %q", records(copied), saved)
	}
	book(t, s, today.AddDate(0, 0, RetentionDays+2)) // This prunes all costs.
	if left := records(s); len(left) > 0 {
		t.Errorf("%q are left", left)
	}
}

// A command that would exceed MaxCosts has no effect, but existing costs can still be replaced.
func TestCostsAreLimited(t *testing.T) {
	s := moduletest.New(t, Bucket)
	book(t, s, today, costOf(today, "a", "1"))
	s.Apply(today, func(tx *module.Tx, _ module.Stamp) (module.Result, error) {
		return module.Result{}, putCount(tx, tx.Bolt.Bucket([]byte(Bucket)), 1, MaxCosts-1)
	})
	if r := book(t, s, today, costOf(today, "a", "2"), costOf(today, "b", "2"), costOf(today, "c", "2")); len(r.Reply) == 0 {
		t.Error("there was room for two")
	}
	if r := book(t, s, today, costOf(today, "a", "3"), costOf(today, "b", "3")); len(r.Reply) > 0 {
		t.Error("there was no room for one")
	}
	if r := book(t, s, today, costOf(today, "a", "4")); len(r.Reply) > 0 || len(listCosts(t, s)) != 2 {
		t.Errorf("the last one could not be changed: %q", listCosts(t, s))
	}
}

// Costs are selected by their From and To times, not by their UTC date.
func TestCostsInPeriod(t *testing.T) {
	s := moduletest.New(t, Bucket)
	for d := range 4 {
		book(t, s, today, costOf(today.AddDate(0, 0, -d), "a", "1"))
	}
	for _, c := range []struct {
		since, until time.Duration
		want         int
	}{{-time.Hour, 23 * time.Hour, 1}, {-time.Hour - 1, 23 * time.Hour, 2}, {-time.Hour, 23*time.Hour + 1, 1}, {-90 * time.Hour, 0, 4}, {24 * time.Hour, 48 * time.Hour, 0}} {
		if got, err := New(s).Costs(today.Add(c.since), today.Add(c.until)); err != nil || len(got) != c.want {
			t.Errorf("from %v to %v: %v, %v; want %d", c.since, c.until, got, err, c.want)
		}
	}
}
