//go:build e2e

package e2e

import (
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// A moneySheet is a hand-made table of partners, earnings or costs, together with what it means.
type moneySheet struct {
	*rand.Rand
	kind    string // the last element of the import's route
	columns []moneyColumn
	truth   []string // the rows of partners, or the total, as describeMoneyImport formats them
	// ambiguous is set if the sheet could as well mean something else, so that a question is right.
	ambiguous bool
}

// A moneyColumn is a column of a moneySheet. A distracting column has no field.
type moneyColumn struct {
	name, field string
	cells       []string
}

var sheetPeople = []string{"Mia", "Leon", "Noa", "Ida", "Kai"}

// newMoneySheet returns the sheet for a seed.
func newMoneySheet(seed uint64) *moneySheet {
	s := &moneySheet{Rand: rand.New(rand.NewPCG(seed, 56)), kind: []string{"partners", "partners", "earnings", "costs"}[seed%4]}
	if s.kind == "partners" {
		s.addPartners(2 + s.IntN(4))
	} else {
		s.addAmounts(2 + s.IntN(4))
	}
	s.Shuffle(len(s.columns), func(i, j int) { s.columns[i], s.columns[j] = s.columns[j], s.columns[i] })
	return s
}

// add adds a column under one of the comma-separated names, unless that name is taken. A name that ends
// in "?" makes the sheet ambiguous, and "*" stands for random letters. add returns the cells.
func (s *moneySheet) add(field, names string, rows int, cell func(row int) string) []string {
	list := strings.Split(names, ",")
	name, ambiguous := strings.CutSuffix(list[s.IntN(len(list))], "?")
	if name == "*" {
		name = fmt.Sprintf("Q%cz%c", 'a'+s.IntN(26), 'a'+s.IntN(26))
	}
	c := moneyColumn{name: name, field: field}
	for _, other := range s.columns {
		if other.name == name {
			return nil
		}
	}
	for row := range rows {
		c.cells = append(c.cells, cell(row))
	}
	s.columns = append(s.columns, c)
	s.ambiguous = s.ambiguous || ambiguous
	return c.cells
}

// distract adds a column without a field to one in four sheets.
func (s *moneySheet) distract(names string, rows int, cell func(row int) string) {
	if s.IntN(4) == 0 {
		s.add("", names, rows, cell)
	}
}

func (s *moneySheet) number(format string, low, high int) func(int) string {
	return func(int) string { return fmt.Sprintf(format, low+s.IntN(high-low)) }
}

func (s *moneySheet) oneOf(texts ...string) func(int) string {
	return func(int) string { return texts[s.IntN(len(texts))] }
}

func personal(format string) func(int) string {
	return func(row int) string { return fmt.Sprintf(format, strings.ToLower(sheetPeople[row])) }
}

func (s *moneySheet) addPartners(n int) {
	names := s.add("name", "Name,Influencer,Creator,Partner,Nombre,Nafn", n, func(row int) string { return sheetPeople[row] })
	coupons, targets := make([]string, n), make([]string, n)
	rates := make([]string, n)
	shape := s.IntN(3)
	if shape != 0 {
		coupons = s.add("coupon", "Coupon,Discount code,Code,Rabattcode,Kod?,*?", n, func(row int) string { return strings.ToUpper(names[row]) + "10" })
	}
	if shape != 1 {
		targets = s.add("target", "Destination,Landing page,URL,Link,Strona?,*?", n, s.number("https://shop.example/p/%d", 1, 99))
	}
	fixed := s.IntN(4) == 0
	if fixed {
		rates = s.add("commission", "Commission,Provision,Rate?,Per sale?", n, s.number("%d.50 USD", 2, 9))
	} else if s.IntN(4) > 0 {
		rates = s.add("commission", "Commission,Commission rate,Rate,Anteil?,*?", n, s.number("%d%%", 5, 20))
	}
	for row := range n {
		s.truth = append(s.truth, fmt.Sprintf("%s|%s|%s|%s", names[row], coupons[row], rates[row], targets[row]))
	}
	s.distract("Followers,Reichweite,*", n, s.number("%d", 1000, 90000))
	s.distract("Rate?,Price per post,Fee?,Honorar?,*?", n, s.number("$%d", 100, 900))
	s.distract("Engagement rate,Discount,Tasa de interacción?,*?", n, s.number("%d%%", 1, 9))
	s.distract("URL?,Link?,Profile,Instagram,*", n, personal("https://www.instagram.com/%s.example"))
	s.distract("URL?,Website,Blog,*", n, personal("https://%s-blog.example/"))
	s.distract("Link?,Tracking link?", n, personal("https://short.example/%s"))
	s.distract("Platform,Niche,Status,*", n, s.oneOf("Instagram", "Travel", "active"))
	s.distract("Email,E-mail,Contact", n, s.oneOf("a@x.example", "tbd", "Ann <a@x.example>", ""))
	s.distract("PayPal,IBAN,Payment method", n, s.oneOf("a@x.example", "paypal.me/a", "PayPal", ""))
	if s.IntN(4) == 0 {
		s.add("", "Revenue,Sales,Umsatz", n, s.number("$%d", 1000, 9000))
		s.distract("Commission?,Total commission", n, s.number("$%d", 100, 900))
		s.ambiguous = s.ambiguous || fixed
	}
}

func (s *moneySheet) addAmounts(n int) {
	first := time.Now().AddDate(0, 0, -20)
	s.add("day", "Date,Day,Datum,Fecha,Dagur", n, func(row int) string { return first.AddDate(0, 0, row).Format(time.DateOnly) })
	cents := 0
	amount := func(int) string {
		c := 101 + s.IntN(900)
		cents += c
		return fmt.Sprintf("%d.%02d", c/100, c%100)
	}
	s.distract("Clicks,Klicks,Impressions", n, s.number("%d", 10, 900))
	s.distract("Country,Device", n, s.oneOf("DE", "US"))
	if s.kind == "costs" {
		s.add("utm_campaign", "Campaign,Kampagne,Campaña,Herferð", n, s.oneOf("spring", "brand"))
		s.add("cost", "Cost,Spend,Amount spent,Kosten,Amount,Kostnaður,*", n, amount)
		s.distract("Budget,Revenue,Conv. value,Amount?,Umsatz,*?", n, s.number("%d.99", 50, 400))
		s.distract("CPC,CTR,Cost per result", n, s.number("0.%d", 11, 99))
		s.truth = []string{fmt.Sprintf("%d.%02d", cents/100, cents%100)}
		return
	}
	s.add("tracking_id", "Tracking ID,Sub ID,Channel,Merki", n, s.oneOf("deal"))
	if s.IntN(6) == 0 {
		// A report of orders has no earnings, so no answer is right.
		s.add("", "Price,Revenue,Amount", n, s.number("%d.99", 50, 400))
		s.add("", "Qty,Product,ASIN", n, s.oneOf("1", "2"))
		return
	}
	s.add("earnings", "Earnings,Commission,Ad Fees,Provision,Revenue?,Þóknun,*", n, amount)
	s.distract("Price,Sale amount,Order value,Umsatz,*?", n, s.number("%d.99", 50, 400))
	s.distract("Commission rate,Conversion rate", n, s.number("%d%%", 1, 9))
	s.distract("Product,Category,Qty", n, s.oneOf("1", "2"))
	s.distract("Items Returned,Items Returned Revenue", n, s.oneOf("0.0"))
	s.truth = []string{fmt.Sprintf("%d.%02d", cents/100, cents%100)}
}

// text returns s as a CSV file.
func (s *moneySheet) text() string {
	rows := make([][]string, 1+len(s.columns[0].cells))
	for _, c := range s.columns {
		for i, cell := range append([]string{c.name}, c.cells...) {
			rows[i] = append(rows[i], cell)
		}
	}
	var b strings.Builder
	_ = csv.NewWriter(&b).WriteAll(rows) // Writing to memory can't fail.
	return b.String()
}
