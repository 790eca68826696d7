package reporting

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/internal/sheet"
)

// buildRows sorts the merged rows and converts them to their API form. Rows beyond the limit are
// summed into a single "other" row.
func (c *Coordinator) buildRows(all []reports.Row, plan *costPlan) []api.ReportRow {
	c.sortRows(all)
	limit := c.q.Limit
	if c.keepRows != nil {
		hidden := func(row *reports.Row) int {
			return boolToInt(row.Label == reports.Other || !c.keepRows[rowKey(c.rowValues(row))])
		}
		slices.SortStableFunc(all, func(a, b reports.Row) int { return hidden(&a) - hidden(&b) })
		limit = 0
		for limit < len(all) && hidden(&all[limit]) == 0 {
			limit++
		}
	}
	if len(all) > limit {
		rest := reports.SumRows(all[limit:])
		all = append(all[:limit:limit], rest)
	}
	plan.round(all)
	rows := make([]api.ReportRow, len(all))
	for i := range all {
		rows[i] = api.ReportRow{By: c.q.by, Values: c.rowValues(&all[i]), ReportCounts: c.rowCounts(&all[i])}
	}
	return rows
}

func rowKey(values []string) string { return strings.Join(values, "\x00") }

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// rowValues returns the row's display value for each dimension of the query.
func (c *Coordinator) rowValues(row *reports.Row) []string {
	value, label, _ := strings.Cut(row.Label, "\x00")
	switch {
	case row.Label == reports.Other:
		value, label = "other", "other"
	case c.q.clickDim == "":
		label = row.Label
	case value == reports.Unknown:
		value = unknownValue
	case value == reports.None:
		value = ""
	}
	values := make([]string, len(c.q.by))
	for i, name := range c.q.by {
		switch {
		case name == c.q.clickDim:
			values[i] = cmp.Or(value, noValue)
		case name == c.q.linkDim:
			values[i] = label
		case row.Step.IsZero():
			values[i] = "other"
		case c.q.timeDim == "hour":
			values[i] = row.Step.In(c.q.Zone).Format("2006-01-02T15:04Z07:00")
		default:
			values[i] = row.Step.In(c.q.Zone).Format(time.DateOnly)
		}
	}
	return values
}

// Table returns report as a header row followed by rows of text, for CSV and spreadsheet output.
// Revenue, cost, profit and pending revenue have one column per currency.
func Table(report *api.Report) [][]string {
	type column struct {
		amounts  func(*api.ReportCounts) map[string]string
		currency string
	}
	var amountColumns []column
	header := append(slices.Clone(report.By), "clicks", "visitors", "suspects", "invalid", "bots", "conversions", "leads", "sales", "rejected")
	for i, amounts := range []func(*api.ReportCounts) map[string]string{
		func(c *api.ReportCounts) map[string]string { return c.Revenue },
		func(c *api.ReportCounts) map[string]string { return c.Cost },
		func(c *api.ReportCounts) map[string]string { return c.Profit },
	} {
		for _, currency := range currencies(report.Rows, amounts) {
			header = append(header, []string{"revenue", "cost", "profit"}[i]+"_"+strings.ToLower(currency))
			amountColumns = append(amountColumns, column{amounts, currency})
		}
	}
	compared := len(report.Rows) > 0 && report.Rows[0].Previous != nil
	if compared {
		header = append(header, "previous_clicks", "previous_visitors", "previous_conversions")
	}
	previews := report.Total.Previews > 0
	if previews {
		header = append(header, "previews_in_bots")
	}
	pending := currencies(report.Rows, func(c *api.ReportCounts) map[string]string { return c.PendingRevenue })
	for _, currency := range pending {
		header = append(header, "pending_revenue_"+strings.ToLower(currency))
	}
	measures := measureColumns(report.Rows)
	for _, m := range measures {
		header = append(header, m.name)
	}
	table := [][]string{header}
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	for _, row := range report.Rows {
		var cells []string
		for _, value := range row.Values {
			cells = append(cells, sheet.EscapeFormula(value))
		}
		cells = append(cells, number(row.Clicks), strconv.FormatUint(row.Visitors, 10), number(row.Suspects), number(row.Invalid), number(row.Bots),
			number(row.Conversions), number(row.Leads), number(row.Sales), number(row.Rejected))
		for _, m := range amountColumns {
			cells = append(cells, m.amounts(&row.ReportCounts)[m.currency])
		}
		if compared {
			cells = append(cells, number(row.Previous.Clicks), strconv.FormatUint(row.Previous.Visitors, 10), number(row.Previous.Conversions))
		}
		if previews {
			cells = append(cells, number(row.Previews))
		}
		for _, currency := range pending {
			cells = append(cells, row.PendingRevenue[currency])
		}
		for _, m := range measures {
			cells = append(cells, m.value(&row.ReportCounts))
		}
		table = append(table, cells)
	}
	return table
}

// A measureColumn is a column at the end of a [Table].
type measureColumn struct {
	name  string
	value func(*api.ReportCounts) string
}

// measureColumns returns the columns for commissions, ratios and coupons. It omits the columns that would
// be empty, the net profit if there is no commission, and the conversion rate if there is no conversion.
func measureColumns(rows []api.ReportRow) (columns []measureColumn) {
	addAmounts := func(name string, amounts func(*api.ReportCounts) map[string]string) {
		for _, currency := range currencies(rows, amounts) {
			columns = append(columns, measureColumn{name + "_" + strings.ToLower(currency), func(c *api.ReportCounts) string { return amounts(c)[currency] }})
		}
	}
	addRatio := func(name string, ratio func(*api.ReportCounts) *float64) {
		columns = append(columns, measureColumn{name, func(c *api.ReportCounts) string {
			if ratio(c) == nil {
				return ""
			}
			return strconv.FormatFloat(*ratio(c), 'f', -1, 64)
		}})
	}
	addAmounts("commission", func(c *api.ReportCounts) map[string]string { return c.Commission })
	if len(columns) > 0 {
		addAmounts("net_profit", func(c *api.ReportCounts) map[string]string { return c.NetProfit })
	}
	if slices.ContainsFunc(rows, func(r api.ReportRow) bool { return r.ConversionRate != nil && r.Conversions > 0 }) {
		addRatio("conversion_rate", func(c *api.ReportCounts) *float64 { return c.ConversionRate })
	}
	addAmounts("earnings_per_click", func(c *api.ReportCounts) map[string]string { return c.EarningsPerClick })
	addAmounts("cost_per_sale", func(c *api.ReportCounts) map[string]string { return c.CostPerSale })
	if slices.ContainsFunc(rows, func(r api.ReportRow) bool { return r.ROI != nil }) {
		addRatio("roi", func(c *api.ReportCounts) *float64 { return c.ROI })
	}
	if slices.ContainsFunc(rows, func(r api.ReportRow) bool { return r.CouponConversions != 0 }) {
		columns = append(columns, measureColumn{"coupon_conversions", func(c *api.ReportCounts) string { return strconv.FormatInt(c.CouponConversions, 10) }})
	}
	return columns
}

// currencies returns the sorted codes of all currencies that occur in rows. The amounts function
// selects the revenue, cost or profit of a row.
func currencies(rows []api.ReportRow, amounts func(*api.ReportCounts) map[string]string) []string {
	all := map[string]bool{}
	for i := range rows {
		for currency := range amounts(&rows[i].ReportCounts) {
			all[currency] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}
