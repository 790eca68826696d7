package moneytable

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/sheet"
	"turnout/internal/advice"
	"turnout/internal/money"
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

// checkOtherAmounts returns an error if an unused column could be the amount, or a part of it.
func (t *Table) checkOtherAmounts() error {
	if t.amount.Explicit {
		return nil
	}
	names := t.spec.Lookup(t.spec.Amount).Names
	vague := t.spec.VagueAmounts.Has(sheet.Fold(t.amount.Title))
	for _, c := range t.Undecided() {
		if !c.nonZero || c.HasDates() {
			continue
		}
		related, isRate := t.spec.AmountStems.In(c.Title), rateStems.In(c.Title) || strings.ContainsAny(c.Title, "/%")
		var suspect bool
		switch {
		case names.Has(sheet.Fold(c.Title)) && !strings.Contains(c.Title, "%"):
			suspect = c.HasNumbers() || vague
		case vague && (related && isRate || c.percentages > 0 && !t.spec.UnrelatedStems.In(c.Title) && t.spec.HasRates):
			// "Revenue" next to "Commission rate" is the value of the order.
			return t.Refuse(t.aboutAmount("the column %[2]s may not be the %[1]s, because there is also a column %[3]s", t.amount, c).
				InText("; if it is, set column=%s=%s", t.spec.Amount, Argument(t.amount.Name)).Offer(advice.Column(t.spec.Amount, t.amount.Name)))
		case !c.HasNumbers() || isRate:
		case related:
			suspect = c.HasAmounts() || !countStems.In(c.Title)
		case t.spec.UnrelatedStems.In(c.Title):
			suspect = vague && c.HasAmounts()
		default:
			// Whole numbers are usually counts, unless the name of the amount's column is vague. A
			// number such as 1,000 is whole if its name or the decimals of the amounts suggest that.
			isCount := countStems.In(c.Title)
			isWhole := !c.hasDecimals && c.signs == nil && !c.mixedSigns && (isCount || t.amount.hasDecimals)
			suspect = c.HasAmounts() && !isWhole && !c.Most(sheet.IsRounded) || vague && !isCount
		}
		if suspect {
			first, second := t.amount, c
			if first.Index > second.Index {
				first, second = second, first
			}
			return t.Refuse(t.aboutAmount("the columns %[2]s and %[3]s could both be the %[1]s", first, second).
				InText("; choose one with column=%[1]s=%[2]s or column=%[1]s=%[3]s", t.spec.Amount, Argument(first.Name), Argument(second.Name)).
				Offer(advice.Column(t.spec.Amount, first.Name), advice.Column(t.spec.Amount, second.Name)))
		}
	}
	return nil
}

// aboutAmount returns a message about two columns. The arguments of format are the word for the
// amount, which differs between the text and the summary, and the names of a and b.
func (t *Table) aboutAmount(format string, a, b *Column) *advice.Message {
	return advice.Newf(format, t.spec.Amount, a.Quoted(), b.Quoted()).WithSummary(format, t.spec.AmountNoun, a.Quoted(), b.Quoted())
}

// HasUnusedAmounts reports whether an undecided column could hold amounts.
func (t *Table) HasUnusedAmounts() bool {
	return slices.ContainsFunc(t.Undecided(), func(c *Column) bool {
		return c.nonZero && c.HasNumbers() && !c.HasDates() && (c.HasAmounts() || !countStems.In(c.Title))
	})
}

// findDecimalMark determines the decimal mark from the mapping, the amounts, or the other numbers
// in the file.
func (t *Table) findDecimalMark() {
	f := &t.format
	f.englishName = t.spec.EnglishAmounts.Has(sheet.Fold(t.amount.Title))
	point, comma := t.amount.point, t.amount.comma
	if t.mapping.Decimal != "" {
		point, comma = t.mapping.Decimal == markNames['.'], t.mapping.Decimal == markNames[',']
	}
	if f.bothMarks = point && comma; !point && !comma {
		for _, c := range t.Columns {
			if c.numbers+c.percentages == c.sampled && !c.Most(sheet.IsRounded) && (c.percentages > 0 || c.signs != nil || t.isQuantity(c)) {
				point, comma = point || c.point, comma || c.comma
			}
		}
	}
	if point != comma {
		if f.decimal = ','; point {
			f.decimal = '.'
		}
	}
}

// isQuantity reports whether the name of c shows that its numbers are quantities, as opposed to
// versions or codes.
func (t *Table) isQuantity(c *Column) bool {
	return t.spec.AmountStems.In(c.Title) || t.spec.UnrelatedStems.In(c.Title) || rateStems.In(c.Title)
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
	switch digits := money.MinorDigits(cmp.Or(currency, t.defaultCurrency)); {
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
	if t.amount == nil {
		return nil
	}
	cell := &r.Cells[t.amount.Index]
	if cell.Err != nil {
		return advice.InField(t.spec.Amount, cell.Err)
	}
	// The amount of a merged range belongs to its first row.
	if cell.IsEmpty() || cell.Merged {
		return nil
	}
	invalid := func(format string, args ...any) error {
		return advice.InField(t.spec.Amount, fmt.Errorf("%q %w", entry.Clip(cell.Text), fmt.Errorf(format, args...)))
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
			return invalid("%w", advice.Newf("has a %s that could separate decimals or thousands", markNames[a.Ambiguous]).
				InText("; set decimal=point or decimal=comma").Offer(advice.Set("decimal", "point"), advice.Set("decimal", "comma")))
		}
	}
	if r.Amount, err = a.Value(decimal); err != nil {
		return invalid("%v", err)
	}
	if r.HasAmount = true; t.amount.shift != 0 {
		if a.Decimal != 0 && a.HasFraction() {
			r.HasAmount = false
			return invalid("has decimals, although the column %s counts fractions of the currency", t.amount.Quoted())
		}
		r.Amount = r.Amount.Shift(t.amount.shift)
	}
	return nil
}
