package reporting

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/internal/money"
)

// countColumns maps the counts that rows can be sorted by to their values.
var countColumns = map[string]func(*reports.Row) int64{
	"clicks":             func(r *reports.Row) int64 { return r.Clicks },
	"visitors":           func(r *reports.Row) int64 { return int64(r.Uniques) },
	"conversions":        func(r *reports.Row) int64 { return r.Conversions },
	"coupon_conversions": func(r *reports.Row) int64 { return r.CouponConversions },
	"sales":              func(r *reports.Row) int64 { return r.Sales },
	"leads":              func(r *reports.Row) int64 { return r.Leads },
	"rejected":           func(r *reports.Row) int64 { return r.Rejected },
	"suspects":           func(r *reports.Row) int64 { return r.Suspects },
	"invalid":            func(r *reports.Row) int64 { return r.Invalid },
	"bots":               func(r *reports.Row) int64 { return r.Bots + r.Previews },
}

// ratioColumns maps the ratios that rows can be sorted by to the column of moneyColumns whose
// currencies they are compared in, if any.
var ratioColumns = map[string]string{"conversion_rate": "", "roi": "", "earnings_per_click": "revenue", "cost_per_sale": "net_profit"}

// sortColumns returns the valid values of the sort parameter.
func sortColumns() []string {
	return slices.Concat(slices.Sorted(maps.Keys(countColumns)), moneyColumns, slices.Sorted(maps.Keys(ratioColumns)), []string{"name", "revenue:EUR"})
}

// sortRows sorts rows as the query specifies. Rows without a value in the column come last in either
// order, followed by the rows named "other".
func (c *Coordinator) sortRows(rows []reports.Row) {
	compare := c.rowComparison(rows)
	indexes := make([]int, len(rows))
	for i := range indexes {
		indexes[i] = i
	}
	slices.SortFunc(indexes, compare)
	unsorted := slices.Clone(rows)
	for i, index := range indexes {
		rows[i] = unsorted[index]
	}
}

// rowComparison returns the function that orders two indexes of rows.
func (c *Coordinator) rowComparison(rows []reports.Row) func(i, j int) int {
	column := cmp.Or(c.q.sort, "clicks")
	byTime := c.q.sort == "" && c.q.timeDim != ""
	direction := 1
	if c.q.order == "desc" || c.q.order == "" && column != "name" && !byTime {
		direction = -1
	}
	byName := func(i, j int) int {
		return cmp.Or(rows[i].Step.Compare(rows[j].Step), cmp.Compare(rows[i].Label, rows[j].Label))
	}
	otherLast := func(i, j int) int {
		return boolToInt(rows[i].Label == reports.Other) - boolToInt(rows[j].Label == reports.Other)
	}
	count := countColumns[column]
	switch {
	case byTime:
		return func(i, j int) int {
			return cmp.Or(direction*rows[i].Step.Compare(rows[j].Step), otherLast(i, j), cmp.Compare(rows[j].Clicks, rows[i].Clicks), byName(i, j))
		}
	case column == "name":
		return func(i, j int) int { return cmp.Or(otherLast(i, j), direction*byName(i, j)) }
	case count != nil:
		return func(i, j int) int {
			return cmp.Or(otherLast(i, j), direction*cmp.Compare(count(&rows[i]), count(&rows[j])), byName(i, j))
		}
	}
	values := c.sortValues(rows, column)
	return func(i, j int) int {
		if values[i] == nil || values[j] == nil {
			return cmp.Or(otherLast(i, j), boolToInt(values[i] == nil)-boolToInt(values[j] == nil), byName(i, j))
		}
		return cmp.Or(otherLast(i, j), direction*values[i].Cmp(*values[j]), byName(i, j))
	}
}

// sortValues returns each row's amount or ratio in a column, or nil where it is undefined.
func (c *Coordinator) sortValues(rows []reports.Row, column string) []*money.Decimal {
	amountColumn, isRatio := ratioColumns[column]
	rates := c.rates.forSorting(rows, cmp.Or(amountColumn, column))
	values := make([]*money.Decimal, len(rows))
	for i := range rows {
		switch {
		case isRatio:
			values[i] = rates.ratioValue(c.rowCounts(&rows[i]), column)
		case c.q.sortCurrency != "":
			values[i] = new(amountIn(rows[i].Revenue, c.q.sortCurrency))
		default:
			values[i] = new(rates.sortValue(&rows[i], column))
		}
	}
	return values
}

// ratioValue returns a value for comparing one of ratioColumns, or nil if the ratio is undefined.
func (x exchangeRates) ratioValue(counts api.ReportCounts, column string) *money.Decimal {
	if ratio := map[string]*float64{"conversion_rate": counts.ConversionRate, "roi": counts.ROI}[column]; ratio != nil {
		return new(fromInt(int64(math.Round(*ratio * math.Pow10(rateDigits)))))
	}
	amounts := map[string]map[string]string{"earnings_per_click": counts.EarningsPerClick, "cost_per_sale": counts.CostPerSale}[column]
	if amounts == nil {
		return nil
	}
	var sum money.Decimal
	for currency := range amounts {
		sum = sum.Add(amountIn(amounts, currency).Mul(x.toBase[currency]))
	}
	return &sum
}
