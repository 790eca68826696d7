//go:build slow

package moneytable_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"turnout/internal/sheet/sheettest"
)

// A filler returns the cell of a harmless column, given the amount of its row in minor units.
type filler func(s *style, units int64) sheettest.Cell

// times returns amounts that are about num/den times that of the row.
func times(num, den int64) filler {
	return func(s *style, units int64) sheettest.Cell { return s.amountCell(1 + units*num/den) }
}

// number returns numbers below limit, in a format for a whole number and two decimals.
func number(format string, limit int) filler {
	return func(s *style, _ int64) sheettest.Cell {
		return sheettest.Cell{Text: strings.Replace(fmt.Sprintf(format, s.IntN(limit), s.IntN(100)), ".", s.decimal, 1)}
	}
}

func oneOf(texts ...string) filler {
	return func(s *style, _ int64) sheettest.Cell { return sheettest.Cell{Text: texts[s.IntN(len(texts))]} }
}

const (
	whole      = "%[1]d"
	wholeFloat = "%[1]d.0" // as pandas writes a count
	decimals   = "%d.%02d"
	percentage = "%d.%02d%%"
	longID     = "26%08d%02d"
)

// harmlessForSales has columns from the reports of Amazon, Awin, CJ, Impact, Rakuten and Shopee.
var harmlessForSales = map[string]filler{
	"Price": times(9, 1), "Revenue": times(18, 1), "Purchase Value": times(11, 1), "Order Discount": times(1, 2), "Tax": times(2, 1),
	"Original Commission": times(5, 4), "Network Fee": times(3, 10), "Shipping": times(1, 1), "EPC": times(1, 30),
	"Qty": number(whole, 4), "Items Shipped": number(wholeFloat, 5), "Returns": number(whole, 2), "# of Items": number(whole, 300),
	"Commission Rate": number(percentage, 12), "Conversion Rate": number(decimals, 9), "Days to Convert": number(whole, 30),
	"Model id": number(longID, 1e8), "Item id": number(longID, 1e8), "Shop id": number(longID, 1e8), "Promotion id": number(longID, 1e8),
	"Advertiser ID": number("1%03[1]d", 1000), "Variant ID": number(longID, 1e8), "EAN": number("4"+longID, 1e8), "Banner ID": number(longID, 1e8),
	"Device Type Group": oneOf("PHONE", "DESKTOP", "TABLET"), "Customer Country": oneOf("DE", "US"), "Buyer Status": oneOf("New", "Existing"),
	"Attribution Type": oneOf("Ordered in Same Shop", "Ordered in Different Shop"), "Link Type": oneOf("Text", "Banner"), "Type": oneOf("Sale", "Lead Form"),
	"Payment Status": oneOf("unpaid", "paid"), "New Customer": oneOf("yes", "no"), "Referring URL": oneOf("https://blog.example/1", "https://blog.example/2"),
}

// harmlessForCosts has columns from the reports of Google Ads, LinkedIn, Meta, Microsoft and TikTok.
var harmlessForCosts = map[string]filler{
	"CPM": times(1, 9), "Cost / conv.": times(1, 3), "Cost per result": times(1, 3), "Conv. value": times(4, 1), "Revenue": times(3, 1), "Budget": times(2, 1),
	"Cost (Converted currency)": times(9, 10), "Cumulative spend": times(7, 1), "Max CPC": times(1, 20), "Purchases conversion value": times(5, 1),
	"Adds to Cart": number(wholeFloat, 40), "Checkouts Initiated": number(wholeFloat, 20), "Impressions": number(whole, 90000), "Reach": number(whole, 50000),
	"Post engagements": number(wholeFloat, 900), "Conversions": number(decimals, 20), "Frequency": number(decimals, 4), "Purchase ROAS": number(decimals, 8),
	"Video play time": number(decimals, 30), "Quality": number(decimals, 10), "Assists": number(decimals, 5), "CTR": number(percentage, 9),
	"Search impr. share": number(percentage, 99), "Campaign ID": number(longID, 1e8),
	"Campaign status": oneOf("Enabled", "Paused"), "Objective": oneOf("Traffic", "Sales"), "Attribution setting": oneOf("7-day click or 1-day view"),
}

// pick returns up to eight of the columns.
func (s *style) pick(all map[string]filler) map[string]filler {
	names, picked := slices.Sorted(maps.Keys(all)), map[string]filler{}
	for range s.IntN(9) {
		name := names[s.IntN(len(names))]
		picked[name] = all[name]
	}
	return picked
}

// fill adds the columns to the last row of r.
func (s *style) fill(r *report, columns map[string]filler, units int64) {
	for _, name := range slices.Sorted(maps.Keys(columns)) {
		r.rows[len(r.rows)-1][name] = columns[name](s, units)
		if !slices.Contains(r.names, name) {
			r.names = append(r.names, name)
		}
	}
}
