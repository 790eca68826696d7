package api

import (
	"encoding/json"
	"time"

	"turnout/clicklog/stats"
	"turnout/internal/units"
	"turnout/raftstore/link"
)

// LinkStats holds the counts of one link, summed over all nodes. It is the response to GET
// /v1/stats/links/{slug}.
type LinkStats struct {
	Domain string     `json:"domain"`
	Slug   string     `json:"slug"`
	Match  link.Match `json:"match"`
	Number uint64     `json:"number"`
	Since  time.Time  `json:"since"`
	Step   stats.Step `json:"step"`

	Total        stats.Summary       `json:"total"`
	Steps        []stats.StepSummary `json:"steps"` // empty if Step is "total"
	Incomplete   []IncompleteStats   `json:"incomplete"`
	Nodes        []StatsNode         `json:"nodes"`
	MissingNodes []string            `json:"missing_nodes"`
}

// IncompleteStats is a period in which a node did not count every click.
type IncompleteStats struct {
	Node string    `json:"node"`
	From time.Time `json:"from"`
	To   time.Time `json:"to"` // exclusive
}

// A StatsNode reports how much of its click log a node has counted.
type StatsNode struct {
	Node    string `json:"node"`
	Counted uint64 `json:"counted"` // offset of the last counted record
	Behind  uint64 `json:"behind"`  // number of records not counted yet
}

// ReportCounts holds the metrics of a report row or total. Amounts are decimal strings keyed by
// currency.
type ReportCounts struct {
	Clicks int64 `json:"clicks"` // excludes invalid clicks
	// Visitors is the estimated number of unique visitors. Each visitor counts once per day.
	Visitors      uint64            `json:"visitors"`
	VisitorsError float64           `json:"visitors_error"` // relative standard error of Visitors
	Suspects      int64             `json:"suspects"`       // included in Clicks
	Invalid       int64             `json:"invalid"`
	Bots          int64             `json:"bots"`        // includes previews, unlike in a link's stats
	Previews      int64             `json:"previews"`    // included in Bots
	Conversions   int64             `json:"conversions"` // excludes rejected conversions
	Leads         int64             `json:"leads"`
	Sales         int64             `json:"sales"`
	Rejected      int64             `json:"rejected"`
	Revenue       map[string]string `json:"revenue"`
	Cost          map[string]string `json:"cost"`
	Profit        map[string]string `json:"profit"`
	// PendingRevenue is the part of Revenue that comes from leads. It is nil while the cluster is being
	// upgraded from a version without a ledger.
	PendingRevenue map[string]string `json:"pending_revenue"`
	// Commission is what partners earn, including the amounts that are held, and NetProfit is Profit
	// minus Commission. Both are nil whenever PendingRevenue is.
	Commission map[string]string `json:"commission"`
	NetProfit  map[string]string `json:"net_profit"`
	// ConvertedProfit and ConvertedNetProfit are the totals of a profit in several currencies, in the
	// default currency at the current exchange rates. They are omitted if a rate is missing.
	ConvertedProfit    map[string]string `json:"converted_profit,omitempty"`
	ConvertedNetProfit map[string]string `json:"converted_net_profit,omitempty"`

	// CouponConversions is the part of Conversions that was credited for a coupon. ClickConversions is the
	// part that came from the clicks in Clicks, without renewals.
	CouponConversions int64 `json:"coupon_conversions"`
	ClickConversions  int64 `json:"click_conversions"`

	// The following ratios are omitted if they are undefined. The last two count Cost and Commission as
	// the money spent.
	ConversionRate   *float64          `json:"conversion_rate,omitempty"`    // ClickConversions per click
	EarningsPerClick map[string]string `json:"earnings_per_click,omitempty"` // revenue from the clicks in Clicks, per click
	CostPerSale      map[string]string `json:"cost_per_sale,omitempty"`
	ROI              *float64          `json:"roi,omitempty"` // NetProfit per unit of money spent

	Converted Converted `json:"converted,omitzero"`
}

// Converted holds the totals of amounts in the default currency, at the current exchange rates. A field is
// nil if its amounts are in that currency already, or if a rate is missing.
type Converted struct {
	Revenue          map[string]string `json:"revenue,omitempty"`
	PendingRevenue   map[string]string `json:"pending_revenue,omitempty"`
	Commission       map[string]string `json:"commission,omitempty"`
	Cost             map[string]string `json:"cost,omitempty"`
	Profit           map[string]string `json:"profit,omitempty"`
	NetProfit        map[string]string `json:"net_profit,omitempty"`
	EarningsPerClick map[string]string `json:"earnings_per_click,omitempty"`
	CostPerSale      map[string]string `json:"cost_per_sale,omitempty"`
}

// A SplitResult compares the variants of a link's split.
type SplitResult struct {
	Link     string          `json:"link"`
	Variants []VariantResult `json:"variants"`
	// Leader is the ID of the variant with the most sales per click. It is nil if there is a tie, or if
	// fewer than two variants have clicks.
	Leader *int `json:"leader"`
	// PValue is the highest p-value of the leader against another variant, corrected for the number of
	// variants. It is nil if there is no leader, or if the data can't be tested.
	PValue      *float64 `json:"p_value"`
	Significant bool     `json:"significant"` // whether PValue is below 0.05
	Test        string   `json:"test"`        // name of the statistical test
}

// A VariantResult holds the counts of one variant of a split.
type VariantResult struct {
	ID            int      `json:"id"`
	Name          string   `json:"name"`    // may be empty
	Removed       bool     `json:"removed"` // the split no longer has the variant
	Clicks        int64    `json:"clicks"`
	Sales         int64    `json:"sales"` // without renewals and sales from invalid clicks
	SalesPerClick *float64 `json:"sales_per_click,omitempty"`
}

// A ReportRow is one row of a [Report]. Values[i] is the row's value in the dimension By[i].
type ReportRow struct {
	By     []string
	Values []string
	ReportCounts
	Previous *ReportCounts // counts of the previous period; nil unless requested
}

// MarshalJSON encodes r as a flat object, with one member per dimension followed by the counts.
func (r ReportRow) MarshalJSON() ([]byte, error) {
	b := []byte{'{'}
	for i, name := range r.By {
		b = append(append(append(b, JSONString(name)...), ':'), JSONString(r.Values[i])...)
		b = append(b, ',')
	}
	counts, err := json.Marshal(r.ReportCounts)
	if err != nil {
		return nil, err
	}
	b = append(b, counts[1:]...)
	if r.Previous == nil {
		return b, nil
	}
	previous, err := json.Marshal(r.Previous)
	return append(append(append(b[:len(b)-1], `,"previous":`...), previous...), '}'), err
}

// A Report is the response to GET /v1/reports. It combines the data of all nodes.
type Report struct {
	By     []string    `json:"by"`
	From   time.Time   `json:"from"`
	To     time.Time   `json:"to"`
	TZ     string      `json:"tz"`
	Since  *time.Time  `json:"since"` // start of the available data, if later than From
	Gaps   []ReportGap `json:"gaps"`
	Behind uint64      `json:"behind"` // number of records not counted yet
	Rows   []ReportRow `json:"rows"`
	// Total counts each click once. It can be less than the sum of the rows, for example if a link
	// has two tags.
	Total        ReportCounts  `json:"total"`
	Previous     *ReportCounts `json:"previous,omitempty"`
	MissingNodes []string      `json:"missing_nodes"`
	// Splits is set in a report by variant that is also by link, or is restricted to one link.
	Splits []SplitResult `json:"splits,omitempty"`
	// SubIDs lists the sub-IDs, such as "sub1", that clicks on any link had in or near the period. It is
	// omitted for a token that is bound to links.
	SubIDs []string `json:"sub_ids,omitempty"`

	// Warnings describes everything that is missing from the report. It is empty if the report is
	// complete.
	Warnings []string `json:"warnings"`
	Notices  []string `json:"notices"` // other remarks, such as that the period was extended
}

// A ReportGap is a period for which a node has lost clicks.
type ReportGap struct {
	Node string    `json:"node"`
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// sinceLayouts are the accepted time formats: RFC 3339, and the two formats that "turnout stats"
// prints.
var sinceLayouts = []string{time.RFC3339, time.DateOnly, "2006-01-02 15:04"}

// ParseSince parses a time in the past, given either as an absolute time or as a duration before
// now, such as 36h or 7d. Errors are problems about the parameter "since".
func ParseSince(text string, now time.Time) (time.Time, error) {
	for _, layout := range sinceLayouts {
		t, err := time.Parse(layout, text)
		switch {
		case err != nil:
			continue
		case t.After(now.Add(MaxClockSkew)):
			return t, NewProblem(KindBadParameter, "since: want a time that has passed; it is %s now", now.Format(time.RFC3339)).At("since", text)
		}
		return t.UTC(), nil
	}
	ago, err := units.ParseDuration(text)
	if err != nil || ago <= 0 {
		return now, NewProblem(KindBadParameter, "since: want a time like 2026-11-20 or 2026-11-20T15:00:00Z, or how long ago, like 36h or 7d").At("since", text)
	}
	return now.Add(-ago), nil
}

// MaxClockSkew is how far another node's clock is allowed to be ahead of this node's.
const MaxClockSkew = time.Minute
