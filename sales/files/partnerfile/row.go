package partnerfile

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
	"turnout/sales/files/moneytable"
	"turnout/sales/salesapi"
	"turnout/sales/state/commission"
	"turnout/sales/state/partners"
)

// cell returns the cell of a field in a row. It is empty if the table has no such column.
func (t *table) cell(row *sheet.Row, field string) *sheet.Cell {
	if i, found := t.columns[field]; found && (row.Cells[i].Err != nil || !row.Cells[i].IsEmpty()) {
		return &row.Cells[i]
	}
	return &sheet.Cell{}
}

// isTotal reports whether a row is a total, which has a label but no coupon or destination.
func (t *table) isTotal(row *sheet.Row) bool {
	first := slices.IndexFunc(row.Cells, func(c sheet.Cell) bool { return !c.IsEmpty() })
	return first >= 0 && sheet.IsTotalLabel(row.Cells[first].Text) && t.cell(row, "target").Text == "" &&
		!strings.ContainsFunc(t.cell(row, "coupon").Text, unicode.IsLetter)
}

// parseRow parses the cells of a row. currency is the cluster's default currency.
func (t *table) parseRow(row *sheet.Row, o *Options, currency string) (v salesapi.ImportedPartner, err error) {
	if row.Err != nil {
		return v, row.Err
	}
	var coupons string
	for _, f := range []struct {
		field string
		text  *string
	}{{"name", &v.Label}, {"coupon", &coupons}, {"slug", &v.Slug}} {
		if *f.text, err = t.cell(row, f.field).Identifier(); err != nil {
			return v, advice.InField(f.field, err)
		}
	}
	if t.lastName >= 0 && !row.Cells[t.lastName].IsEmpty() {
		v.Label = strings.TrimSpace(v.Label + " " + row.Cells[t.lastName].Text)
	}
	v.Coupons = strings.FieldsFunc(coupons, func(r rune) bool { return r == ',' || r == ';' || r == '\n' })
	if v.Label = strings.Join(strings.Fields(v.Label), " "); v.Label == "" {
		return v, errors.New("the name is missing")
	}
	if v.Commission, err = t.parseTerms(row, o, currency); err != nil {
		return v, err
	}
	target, err := t.cell(row, "target").Address()
	if err != nil {
		return v, advice.InField("target", err)
	}
	if target != "" && !strings.ContainsAny(target, ".:/") {
		t.leaveOut("the destination %q is not a URL", api.Clip(target))
		target = ""
	}
	if target = cmp.Or(target, strings.TrimSpace(o.Target)); target != "" {
		v.Slug, v.Target = strings.TrimPrefix(v.Slug, "/"), withClickID(target)
	}
	if v.Target != "" && v.Slug != "" {
		if _, err := link.ParseKey("", "", v.Slug); err != nil || strings.Contains(v.Slug, "://") {
			t.leaveOut("%q can't be a slug", api.Clip(v.Slug))
			v.Slug = ""
		}
	}
	t.parsePerson(row, &v)
	return v, nil
}

// leaveOut records that an optional value of the current row is unusable.
func (t *table) leaveOut(format string, args ...any) {
	t.leftOut = append(t.leftOut, fmt.Sprintf(format, args...))
}

func (t *table) parseTerms(row *sheet.Row, o *Options, currency string) (*commission.Terms, error) {
	rate, column := t.cell(row, "commission"), ""
	if rate.Text == "" && rate.Err == nil {
		rate = &sheet.Cell{Text: o.Commission}
	} else {
		column = t.Names[t.columns["commission"]]
	}
	// A word such as "tbd" states no terms. An unclear number is an error, because no later import can correct it.
	if column != "" && rate.Err == nil && !strings.ContainsFunc(rate.Text, unicode.IsDigit) {
		t.leaveOut("the commission %q is neither a percentage nor an amount", api.Clip(rate.Text))
		return nil, nil
	}
	terms, err := parseRate(rate, column, currency)
	if terms == nil || err != nil {
		return nil, err
	}
	terms.HoldDays = o.HoldDays
	if days := t.cell(row, "hold_days"); days.Text != "" || days.Err != nil {
		digits, _ := sheet.NormalizeInt(dayUnit.ReplaceAllString(days.Text, ""), t.Separator()) // empty if it is ambiguous
		if n, err := strconv.Atoi(digits); err == nil && n >= 0 && n <= commission.MaxHoldDays {
			terms.HoldDays = n
		} else {
			t.leaveOut("the holding period %q is not 0 to %d days", api.Clip(days.Text), commission.MaxHoldDays)
		}
	}
	return terms, nil
}

var dayUnit = regexp.MustCompile(`(?i)\s*(?:d|days?|tage?|jours?|d[ií]as?)$`)

// parseRate parses a commission such as "10%", "5.00 USD" or "€5". It returns nil for an empty cell. A
// bare number is valid only if the name of its column has the unit. A sign such as $ stands for the
// default currency, if it can.
func parseRate(c *sheet.Cell, column, currency string) (*commission.Terms, error) {
	if c.Err != nil {
		return nil, advice.InField("commission", c.Err)
	}
	if c.Text == "" {
		return nil, nil
	}
	a, ok := c.Amount()
	value, err := a.Value('.')
	if a.Percent && c.Type == sheet.NumberCell {
		value, _ = money.ParseDecimal(value.Shift(2).String()) // A workbook stores 10% as 0.1.
	}
	amount := money.Amount(money.Format(value))
	inPercent := strings.Contains(column, "%") || strings.Contains(sheet.Fold(column), "percent")
	if a.Currencies == nil && !inPercent {
		_, a.Currencies = moneytable.CutCurrency(column)
	}
	terms := &commission.Terms{}
	switch {
	case !ok || err != nil || a.Ambiguous != 0:
	case a.Percent || a.Currencies == nil && inPercent && (value.IsZero() || !strings.HasPrefix(string(amount), "0")): // 0.1 may mean 10%
		terms.Percent = amount
	case len(a.Currencies) == 1:
		terms.Amount, terms.Currency = amount, a.Currencies[0]
	case slices.Contains(a.Currencies, currency):
		terms.Amount, terms.Currency = amount, currency
	}
	if terms.Percent == "" && terms.Amount == "" {
		return nil, fmt.Errorf("the commission %q is unclear; write a percentage such as 10%%, or an amount such as 5.00 %s", api.Clip(c.Text), currency)
	}
	if _, err := terms.Normalize(); err != nil {
		return nil, fmt.Errorf("the commission %w", err)
	}
	return terms, nil
}

// letterSpellings replaces the lower-case letters that remain outside ASCII after their accents are removed.
var letterSpellings = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l", "đ", "d", "ð", "d", "þ", "th", "'", "", "’", "")

// latinName converts a name such as "Zoë O'Neill" or "@mia.style" to a partner's name, such as
// "zoe-oneill" or "mia.style". It returns "" if the result would be invalid, as it is for other scripts.
func latinName(label string) string {
	var b strings.Builder
	for _, r := range letterSpellings.Replace(strings.ToLower(label)) {
		switch {
		case r == '.' || r == '_':
			b.WriteRune(r)
		case unicode.IsLetter(r) || unicode.IsDigit(r):
			b.WriteString(cmp.Or(sheet.Fold(string(r)), string(r)))
		case !unicode.IsMark(r):
			b.WriteByte(' ')
		}
	}
	name := strings.Trim(strings.Join(strings.Fields(strings.ReplaceAll(b.String(), ". ", " ")), "-"), "._-")
	if partners.CheckName(name) != nil {
		return ""
	}
	return name
}

// withClickID returns target with a parameter for the click ID, unless it has that macro already. It
// also supplies a missing scheme.
func withClickID(target string) string {
	if !strings.Contains(target, "://") && strings.Contains(target, ".") {
		target = "https://" + target
	}
	if strings.Contains(target, "{click_id}") {
		return target
	}
	address, fragment, hasFragment := strings.Cut(target, "#")
	parameter := "cid"
	if u, err := url.Parse(address); err == nil && u.Hostname() == "buy.stripe.com" {
		parameter = "client_reference_id"
	} else if err == nil && u.Query().Has(parameter) {
		parameter = "turnout_click_id"
	}
	switch {
	case !strings.Contains(address, "?"):
		address += "?"
	case !strings.HasSuffix(address, "?") && !strings.HasSuffix(address, "&"):
		address += "&"
	}
	address += parameter + "={click_id}"
	if hasFragment {
		return address + "#" + fragment
	}
	return address
}
