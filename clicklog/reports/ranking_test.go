package reports

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"turnout/clicklog/stats"
)

// truncate keeps the largest rows, breaks ties by key, and merges the rest into one Other row per
// step.
func TestShrinkKeepsTheLargestRows(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	for range 200 {
		report, keys := newReport(Query{}), []rowKey{}
		for range r.IntN(60) {
			k := rowKey{[]string{"a", "b", "c", Other, ""}[r.IntN(5)] + fmt.Sprint(r.IntN(9)), int64(r.IntN(3))}
			if r.IntN(9) == 0 {
				k.label = Other
			}
			if report.rows[k] == nil {
				keys = append(keys, k)
			}
			report.row(k).Counts[stats.Clicks] += int64(r.IntN(5))
		}
		most := 1 + r.IntN(40)
		size := func(k rowKey) int64 { return report.rows[k].Counts[stats.Clicks] }
		want := map[rowKey]int64{}
		slices.SortFunc(keys, func(a, b rowKey) int {
			return cmp.Or(cmp.Compare(size(b), size(a)), cmp.Compare(a.label, b.label), cmp.Compare(a.step, b.step))
		})
		left := most
		for _, k := range keys {
			to := k
			if k.label != Other {
				left--
				if left < 0 && len(keys) > most {
					to.label = Other
				}
			}
			want[to] += size(k)
		}
		report.truncate(most)
		got := map[rowKey]int64{}
		for k := range report.rows {
			got[k] = report.row(k).Counts[stats.Clicks]
		}
		if diff := gocmp.Diff(want, got, gocmp.AllowUnexported(rowKey{})); diff != "" {
			t.Fatalf("%d of %d rows: %s", most, len(keys), diff)
		}
	}
}
