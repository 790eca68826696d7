package reporting

import (
	"maps"
	"math/big"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/internal/money"
)

// Decimal places of the ratios in a report.
const (
	rateDigits   = 6 // conversion rate and ROI
	amountDigits = 4 // earnings per click and cost per sale
)

// addCommission sets the commission of a row, and the profit after it.
func addCommission(counts *api.ReportCounts, row *reports.Row) {
	counts.Commission = map[string]string{}
	for currency, amount := range row.Commission {
		if !amount.IsZero() {
			counts.Commission[currency] = money.Format(amount)
		}
	}
	if counts.Profit == nil {
		return
	}
	counts.NetProfit = maps.Clone(counts.Profit)
	for currency := range counts.Commission {
		counts.NetProfit[currency] = money.Format(amountIn(counts.Profit, currency).Sub(row.Commission[currency]))
	}
}

// addRatios sets the measures that are derived from the other counts. It leaves out a measure that is
// undefined, or that needs a cost or commission that is unknown or hidden. extraRevenue is the part of the
// revenue that didn't come from the clicks.
func (x exchangeRates) addRatios(c *api.ReportCounts, extraRevenue map[string]money.Decimal) {
	// A period can have more cancellations than sales, because each counts at its own time.
	if c.Clicks > 0 && c.ClickConversions >= 0 {
		c.ConversionRate = ratio(fromInt(c.ClickConversions), fromInt(c.Clicks))
	}
	earned := sumAmounts(c.Revenue)
	for currency, amount := range extraRevenue {
		if earned[currency] = earned[currency].Sub(amount); earned[currency].IsZero() {
			delete(earned, currency)
		}
	}
	c.EarningsPerClick = divide(earned, c.Clicks)
	if c.Cost == nil || c.Commission == nil {
		return
	}
	spent := sumAmounts(c.Cost, c.Commission)
	for _, amount := range spent {
		if amount.IsNegative() {
			return
		}
	}
	c.CostPerSale = divide(spent, c.Sales)
	if totals, ok := x.convert(sumAmounts(c.Revenue), spent); ok && totals[1].IsPositive() {
		c.ROI = ratio(totals[0].Sub(totals[1]), totals[1])
	}
}

func ratio(a, b money.Decimal) *float64 { return new(a.DivRound(b, rateDigits).InexactFloat64()) }

// sumAmounts adds up amounts by currency, and omits the sums that are zero.
func sumAmounts(lists ...map[string]string) map[string]money.Decimal {
	sums := map[string]money.Decimal{}
	for _, amounts := range lists {
		for currency := range amounts {
			sums[currency] = sums[currency].Add(amountIn(amounts, currency))
		}
	}
	maps.DeleteFunc(sums, func(_ string, sum money.Decimal) bool { return sum.IsZero() })
	return sums
}

// divide divides each amount by n. It returns nil unless n is positive and there are amounts.
func divide(amounts map[string]money.Decimal, n int64) map[string]string {
	if n <= 0 || len(amounts) == 0 {
		return nil
	}
	quotients := map[string]string{}
	for currency, amount := range amounts {
		quotients[currency] = money.FormatRounded(amount.DivRound(fromInt(n), amountDigits))
	}
	return quotients
}

// convert returns the total of each list of amounts in a common currency. ok is false if the lists have
// several currencies, and one of them has no exchange rate.
func (x exchangeRates) convert(lists ...map[string]money.Decimal) (totals []money.Decimal, ok bool) {
	found := map[string]bool{}
	for _, amounts := range lists {
		for currency := range amounts {
			found[currency] = true
		}
	}
	totals = make([]money.Decimal, len(lists))
	for i, amounts := range lists {
		for currency, amount := range amounts {
			if len(found) > 1 {
				if amount = amount.Mul(x.toBase[currency]); amount.IsZero() {
					return nil, false
				}
			}
			totals[i] = totals[i].Add(amount)
		}
	}
	return totals, true
}

func fromInt(n int64) money.Decimal { return money.New(big.NewInt(n), 0) }
