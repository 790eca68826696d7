package reporting

import (
	"maps"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/raftstore/link"
	"turnout/sales/salesapi"
)

// exchangeRates converts amounts to the default currency, so that rows with several currencies can
// be compared.
type exchangeRates struct {
	base   string                   // default currency
	toBase map[string]money.Decimal // value of one unit of each currency in the default currency
}

func newExchangeRates(rules link.Conversions) exchangeRates {
	x := exchangeRates{base: rules.DefaultCurrency, toBase: map[string]money.Decimal{}}
	for currency, rate := range rules.ExchangeRates {
		x.toBase[currency] = rate.Decimal()
	}
	x.toBase[x.base] = money.Amount("1").Decimal()
	return x
}

// rowCounts converts a row to its API form. The pending revenue and the commission are nil if they
// are unknown. The cost and both profits are nil in a partner's report.
func (c *Coordinator) rowCounts(row *reports.Row) api.ReportCounts {
	counts := c.rates.rowCounts(row)
	if c.q.forPartner() {
		counts.Cost, counts.Profit = nil, nil
	}
	if c.hasLedger {
		counts.PendingRevenue = map[string]string{}
		addCommission(&counts, row)
	}
	c.rates.addRatios(&counts, row.ExtraRevenue)
	if c.q.PaidSales { // The clicks include unpaid ones.
		counts.ConversionRate, counts.EarningsPerClick = nil, nil
	}
	for currency, amount := range row.Pending {
		if !amount.IsZero() {
			counts.PendingRevenue[currency] = money.Format(amount)
		}
	}
	if !c.q.forPartner() { // Partners are paid in each currency, and don't see the settings.
		c.rates.addConverted(&counts)
	}
	return counts
}

// addConverted sets the fields of c that hold its amounts in the default currency.
func (x exchangeRates) addConverted(c *api.ReportCounts) {
	digits := iso4217.MinorDigits(x.base)
	c.Converted = api.Converted{
		Revenue: x.total(c.Revenue, digits), PendingRevenue: x.total(c.PendingRevenue, digits), Commission: x.total(c.Commission, digits),
		Cost: x.total(c.Cost, digits), Profit: x.total(c.Profit, digits), NetProfit: x.total(c.NetProfit, digits),
		EarningsPerClick: x.total(c.EarningsPerClick, amountDigits), CostPerSale: x.total(c.CostPerSale, amountDigits),
	}
	if len(c.Profit) > 1 {
		c.ConvertedProfit = c.Converted.Profit
	}
	if len(c.NetProfit) > 1 {
		c.ConvertedNetProfit = c.Converted.NetProfit
	}
}

// ConvertTotals returns the amounts of t in the default currency of rules.
func ConvertTotals(t *salesapi.ConversionTotals, rules link.Conversions) api.Converted {
	counts := api.ReportCounts{Revenue: t.Revenue, PendingRevenue: t.PendingRevenue, Commission: t.Commission}
	newExchangeRates(rules).addConverted(&counts)
	return counts.Converted
}

// rowCounts converts a row to its API form, adding its cost and profit in each currency.
func (x exchangeRates) rowCounts(row *reports.Row) api.ReportCounts {
	c := api.ReportCounts{
		Clicks: row.Clicks, Visitors: row.Uniques, VisitorsError: row.UniquesError,
		Suspects: row.Suspects, Invalid: row.Invalid, Bots: row.Bots + row.Previews, Previews: row.Previews,
		Conversions: row.Conversions, Leads: row.Leads, Sales: row.Sales, Rejected: row.Rejected,
		CouponConversions: row.CouponConversions, ClickConversions: row.Conversions - row.ExtraConversions,
		Revenue: row.Revenue, Cost: map[string]string{}, Profit: maps.Clone(row.Revenue),
	}
	for currency, cost := range x.rowCosts(row) {
		if cost.Sign() != 0 {
			c.Cost[currency] = money.FormatRounded(cost)
			c.Profit[currency] = money.FormatRounded(amountIn(c.Revenue, currency).Sub(cost))
		}
	}
	return c
}

// rowCosts returns the cost of a row by currency. It is the sum of the imported costs and the costs
// passed as click parameters, which are in the default currency.
func (x exchangeRates) rowCosts(row *reports.Row) map[string]money.Decimal {
	all := map[string]money.Decimal{}
	maps.Copy(all, row.Paid)
	all[x.base] = all[x.base].Add(row.Cost)
	return all
}

// total returns the sum of amounts in the default currency, rounded to the given decimal places. It returns
// nil if there is nothing to convert, or if an exchange rate is missing.
func (x exchangeRates) total(amounts map[string]string, digits int) map[string]string {
	if len(amounts) == 0 || len(amounts) == 1 && amounts[x.base] != "" {
		return nil
	}
	var sum money.Decimal
	for currency := range amounts {
		rate, ok := x.toBase[currency]
		if !ok {
			return nil
		}
		sum = sum.Add(amountIn(amounts, currency).Mul(rate))
	}
	return map[string]string{x.base: money.Format(sum.Round(int32(digits)))}
}

// moneyColumns lists the amounts that rows can be sorted by.
var moneyColumns = []string{"revenue", "cost", "profit", "commission", "net_profit", "pending_revenue"}

// eachAmount calls fn with the amounts that add up to the row's value in one of moneyColumns.
func (x exchangeRates) eachAmount(row *reports.Row, column string, fn func(currency string, amount money.Decimal)) {
	isProfit := column == "profit" || column == "net_profit"
	if column == "revenue" || isProfit {
		for currency := range row.Revenue {
			fn(currency, amountIn(row.Revenue, currency))
		}
	}
	if column == "pending_revenue" {
		for currency, amount := range row.Pending {
			fn(currency, amount)
		}
	}
	expenses := func(amounts map[string]money.Decimal) {
		for currency, amount := range amounts {
			if isProfit {
				amount = amount.Neg()
			}
			if !amount.IsZero() {
				fn(currency, amount)
			}
		}
	}
	if column == "cost" || isProfit {
		expenses(x.rowCosts(row))
	}
	if column == "commission" || column == "net_profit" {
		expenses(row.Commission)
	}
}

// sortValue returns the row's value in one of moneyColumns, in the default currency. Amounts without an
// exchange rate count as zero.
func (x exchangeRates) sortValue(row *reports.Row, column string) (sum money.Decimal) {
	x.eachAmount(row, column, func(currency string, amount money.Decimal) { sum = sum.Add(amount.Mul(x.toBase[currency])) })
	return sum
}

// forSorting returns the rates to use for sorting rows by column. If all amounts are in a single
// currency, they can be compared even if that currency has no exchange rate.
func (x exchangeRates) forSorting(rows []reports.Row, column string) exchangeRates {
	found := map[string]bool{}
	for i := range rows {
		x.eachAmount(&rows[i], column, func(currency string, _ money.Decimal) { found[currency] = true })
	}
	if len(found) == 1 {
		x.toBase = map[string]money.Decimal{}
		for currency := range found {
			x.toBase[currency] = money.Amount("1").Decimal()
		}
	}
	return x
}

// amountIn returns the amount in the given currency, or 0 if there is none.
func amountIn(amounts map[string]string, currency string) money.Decimal {
	amount, _ := money.ParseDecimal(amounts[currency])
	return amount
}
