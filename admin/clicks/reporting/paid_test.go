package reporting

import (
	"testing"
	"time"

	"turnout/clicklog/reports"
	"turnout/sales/state/conversions"
)

func TestSalesArePaidFromTheFirstCostOfTheirCampaign(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, 3, n, 0, 0, 0, 0, time.UTC) }
	for _, timeDim := range []string{"", "day", "month"} {
		paid := &paidTraffic{sets: map[string]*paidSet{}}
		for _, n := range []int{12, 10, 11} {
			paid.add("", []reports.Filter{{Dimension: "utm_campaign", Value: "winter"}}, day(n))
		}
		g := (&Coordinator{q: Query{timeDim: timeDim, Zone: time.UTC}}).newGrouping(nil)
		selector := paid.restrict(g)
		for _, tt := range []struct {
			campaign string
			day      int
			want     bool
		}{{"winter", 9, false}, {"Winter", 10, true}, {"winter", 20, true}, {"summer", 11, false}, {"", 11, false}} {
			p := &conversions.Group{Step: g.query.Step(day(tt.day)).Unix(), Values: [][]byte{[]byte(tt.campaign)}}
			if got := len(selector(nil, p)) > 0; got != tt.want {
				t.Errorf("by %q: a sale of %q on day %d counts: %t, want %t", timeDim, tt.campaign, tt.day, got, tt.want)
			}
		}
		if timeDim != "day" && len(g.rows) != 1 {
			t.Errorf("by %q: the sales are in %d steps, want 1", timeDim, len(g.rows))
		}
	}
}
