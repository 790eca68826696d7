package reporting

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/internal/money"
	"turnout/raftstore/link"
)

func TestRatiosAreAbsentUnlessDefined(t *testing.T) {
	type amounts = map[string]string
	rates := newExchangeRates(link.Conversions{DefaultCurrency: "USD", ExchangeRates: map[string]money.Amount{"EUR": "1.5"}})
	for name, tt := range map[string]struct {
		clicks, sales             int64
		revenue, cost, commission amounts
		want                      string // conversion rate, earnings per click, cost per sale and ROI
	}{
		"all defined":        {300, 4, amounts{"USD": "100"}, amounts{"USD": "30"}, amounts{"USD": "10"}, `[0.013333,{"USD":"0.3333"},{"USD":"10.00"},1.5]`},
		"no clicks":          {0, 1, amounts{"USD": "100"}, amounts{}, amounts{"USD": "10"}, `[null,null,{"USD":"10.00"},9]`},
		"no sales":           {10, 0, amounts{}, amounts{"USD": "5"}, amounts{}, `[0,null,null,-1]`},
		"nothing spent":      {10, 1, amounts{"USD": "5"}, amounts{}, amounts{}, `[0.1,{"USD":"0.50"},null,null]`},
		"only refunds":       {10, -1, amounts{"USD": "-5"}, amounts{}, amounts{"USD": "-1"}, `[null,{"USD":"-0.50"},null,null]`},
		"an exchange rate":   {10, 1, amounts{"EUR": "20"}, amounts{"USD": "10"}, amounts{}, `[0.1,{"EUR":"2.00"},{"USD":"10.00"},2]`},
		"no exchange rate":   {10, 1, amounts{"JPY": "2000"}, amounts{"USD": "10"}, amounts{}, `[0.1,{"JPY":"200.00"},{"USD":"10.00"},null]`},
		"only one currency":  {10, 1, amounts{"JPY": "2000"}, amounts{"JPY": "1000"}, amounts{}, `[0.1,{"JPY":"200.00"},{"JPY":"1000.00"},1]`},
		"the cost is hidden": {10, 1, amounts{"USD": "5"}, nil, amounts{"USD": "1"}, `[0.1,{"USD":"0.50"},null,null]`},
	} {
		c := api.ReportCounts{Clicks: tt.clicks, ClickConversions: tt.sales, Sales: tt.sales, Revenue: tt.revenue, Cost: tt.cost, Commission: tt.commission}
		rates.addRatios(&c, nil)
		if got, _ := json.Marshal([]any{c.ConversionRate, c.EarningsPerClick, c.CostPerSale, c.ROI}); string(got) != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}

func TestRowsWithoutARatioAreSortedLast(t *testing.T) {
	row := func(label string, clicks, sales int64, revenue string, cost int64) (r reports.Row) {
		r.Label, r.Clicks, r.Conversions, r.Sales = label, clicks, sales, sales
		r.Revenue, r.Cost = map[string]string{"USD": revenue}, fromInt(cost)
		return r
	}
	for sort, want := range map[string]string{
		"roi desc": "c b a", "roi asc": "b c a", "cost_per_sale desc": "b c a", "cost_per_sale asc": "c b a",
		"conversion_rate desc": "c b a", "earnings_per_click asc": "c b a",
	} {
		c := Coordinator{hasLedger: true, rates: newExchangeRates(link.Conversions{DefaultCurrency: "USD"})}
		if column, order, _ := strings.Cut(sort, " "); c.q.ParseSort(column, order) != nil {
			t.Fatalf("%s is refused", sort)
		}
		rows := []reports.Row{row("a", 0, 1, "5", 0), row("b", 10, 1, "100", 50), row("c", 10, 2, "30", 10)}
		c.sortRows(rows)
		if got := rows[0].Label + " " + rows[1].Label + " " + rows[2].Label; got != want {
			t.Errorf("by %s: %s, want %s", sort, got, want)
		}
	}
}

func TestLeaderOfASplitIsTestedAgainstEveryVariant(t *testing.T) {
	for name, tt := range map[string]struct {
		counts     [][2]int64 // clicks and sales of each variant; the split has the first three
		incomplete bool
		want       string // leader, p-value and significance
	}{
		// 2 · (1 + 10) / 2^10
		"a clear lead": {counts: [][2]int64{{100, 1}, {100, 9}}, want: `[1,0.021484,true]`},
		// The same lead is no longer significant among three pairs.
		"three variants": {counts: [][2]int64{{100, 1}, {100, 9}, {100, 0}}, want: `[1,0.064453,false]`},
		// 2 · 0.1^2
		"unequal weights":   {counts: [][2]int64{{100, 2}, {900, 0}}, want: `[0,0.02,true]`},
		"a removed variant": {counts: [][2]int64{{100, 1}, {100, 9}, {}, {100, 50}}, want: `[1,0.021484,true]`},
		"a tie":             {counts: [][2]int64{{100, 1}, {200, 2}}, want: `[null,null,false]`},
		"one variant":       {counts: [][2]int64{{100, 1}}, want: `[null,null,false]`},
		"negative sales":    {counts: [][2]int64{{100, -1}, {100, 9}}, want: `[1,null,false]`},
		"missing clicks":    {counts: [][2]int64{{100, 1}, {100, 9}}, incomplete: true, want: `[1,null,false]`},
	} {
		counts := map[int]api.VariantResult{}
		for id, c := range tt.counts {
			counts[id] = api.VariantResult{ID: id, Removed: true, Clicks: c[0], Sales: c[1]}
		}
		r := compareVariants(&link.Link{Split: make([]link.Variant, 3)}, counts, !tt.incomplete)
		if got, _ := json.Marshal([]any{r.Leader, r.PValue, r.Significant}); string(got) != tt.want {
			t.Errorf("%s: %s, want %s", name, got, tt.want)
		}
	}
}

func TestBinomialTailApproachesTheNormalDistribution(t *testing.T) {
	// The standard deviation is 1000, so the count is 1.96 standard deviations above the mean.
	if got := binomialTail(2_001_960, 4_000_000, 0.5); math.Abs(got-0.025) > 1e-4 {
		t.Errorf("binomialTail = %v, want about 0.025", got)
	}
}
