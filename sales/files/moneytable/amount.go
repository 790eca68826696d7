package moneytable

import (
	"cmp"
	"fmt"
	"strings"

	"turnout/internal/advice"
	"turnout/internal/iso4217"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// An amountFormat holds what the whole file shows about its amounts.
type amountFormat struct {
	decimal     byte // the decimal mark, or 0 if it is unknown
	bothMarks   bool // the amounts use both decimal marks
	englishName bool // the column of amounts has an English name

	inName []string // the currencies that the name of the column of amounts can stand for
	inFile []string // the currencies that fit all rows that have one, or else the titles
	mixed  bool     // the rows have different currencies
}

var markNames = map[byte]string{'.': "point", ',': "comma"}

// findDecimalMark determines the decimal mark from the mapping, the amounts, or the other numbers
// in the file.
func (t *Table) findDecimalMark() {
	f := &t.format
	f.englishName = t.spec.EnglishAmounts.Has(sheet.Fold(t.amount.Title))
	point, comma := t.amount.point, t.amount.comma
	if t.mapping.Decimal != "" {
		point, comma = t.mapping.Decimal == markNames['.'], t.mapping.Decimal == markNames[',']
	}
	f.bothMarks = point && comma
	if !point && !comma {
		for _, c := range t.Columns {
			if c.numbers+c.percentages == c.sampled && !c.Most(sheet.IsRounded) && (c.percentages > 0 || c.signs != nil || t.IsMetric(c)) {
				point, comma = point || c.point, comma || c.comma
			}
		}
	}
	if point != comma {
		f.decimal = ','
		if point {
			f.decimal = '.'
		}
	}
}

// decimalMarkFor returns the decimal mark for an amount such as 1,234, or 0 if it can't be known.
func (t *Table) decimalMarkFor(mark byte, currency string) byte {
	f := &t.format
	if f.decimal != 0 || f.bothMarks {
		return f.decimal
	}
	// Spreadsheets separate cells with semicolons in the countries that use a decimal comma.
	var usual byte
	if separator := t.sheet.Separator(); separator == ';' {
		usual = ','
	} else if separator == ',' && f.englishName {
		usual = '.'
	}
	switch digits := iso4217.MinorDigits(cmp.Or(currency, t.defaultCurrency)); {
	case digits == 0:
		return sheet.OtherMark(mark)
	case mark == usual && (digits == 3 || usual == '.' && !t.amount.plain):
		return usual
	case mark != usual && t.amount.plain:
		return usual // small amounts have no mark, so this one separates thousands
	}
	return 0
}

// readAmount sets the amount and the currency of r from its cells.
func (t *Table) readAmount(r *Row) (err error) {
	cell := &sheet.Cell{}
	if t.amount != nil {
		cell = &r.Cells[t.amount.Index]
	}
	if cell.Err != nil {
		return advice.InField(t.spec.Amount, cell.Err)
	}
	// The amount of a merged range belongs to its first row.
	if cell.IsEmpty() || cell.Merged {
		r.Currency, _ = t.resolveCurrency(nil, t.currencyCell(r.Cells)) // Without an amount, it is optional.
		return nil
	}
	invalid := func(format string, args ...any) error {
		return advice.InField(t.spec.Amount, fmt.Errorf("%q %w", textfile.Clip(cell.Text), fmt.Errorf(format, args...)))
	}
	a, ok := cell.Amount()
	if !ok {
		// Accounting formats show zero as a dash next to the currency sign.
		if sign := strings.Trim(cell.Text, "- \u00a0"); sign != cell.Text && strings.Contains(cell.Text, "-") && isCurrency(sign) {
			a, ok = (&sheet.Cell{Text: sign + "0"}).Amount()
		}
	}
	switch {
	case !ok:
		return invalid("is not an amount such as 12.50")
	case a.Percent:
		return invalid("is a percentage, not an amount")
	case t.mapping.Decimal != "" && a.Decimal != 0 && a.Decimal != t.format.decimal:
		return invalid("%w", advice.Newf("doesn't fit decimal=%s", t.mapping.Decimal).WithSummary("doesn't have a decimal %s", t.mapping.Decimal))
	}
	if r.Currency, err = t.resolveCurrency(a.Currencies, t.currencyCell(r.Cells)); err != nil {
		return err
	}
	var decimal byte
	if a.Ambiguous != 0 {
		if decimal = t.decimalMarkFor(a.Ambiguous, r.Currency); decimal == 0 {
			likely := sheet.OtherMark(a.Ambiguous)
			if iso4217.MinorDigits(cmp.Or(r.Currency, t.defaultCurrency)) == 3 {
				likely = a.Ambiguous
			}
			first, second := markNames[likely], markNames[sheet.OtherMark(likely)]
			return invalid("%w", advice.Newf("has a %s that could separate decimals or thousands", markNames[a.Ambiguous]).
				InText("; set decimal=%s or decimal=%s", first, second).Offer(advice.Set("decimal", first), advice.Set("decimal", second)))
		}
	}
	if r.Amount, err = a.Value(decimal); err != nil {
		return invalid("%v", err)
	}
	r.HasAmount = true
	if t.amount.shift != 0 {
		if a.Decimal != 0 && a.HasFraction() {
			r.HasAmount = false
			return invalid("has decimals, although the column %s counts fractions of the currency", t.amount.Quoted())
		}
		r.Amount = r.Amount.Shift(t.amount.shift)
	}
	return nil
}
