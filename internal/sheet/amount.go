package sheet

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"turnout/internal/ascii"
	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/internal/textfile"
)

// An Amount is a cell that holds a number, split into its parts. Its value can depend on the other
// cells of its column, because a number such as 1,234 has two readings.
type Amount struct {
	// Currencies lists the currencies that the sign next to the number, or the cell's format, can
	// stand for. It is nil if there is no sign.
	Currencies []string
	// Decimal is the decimal mark that the number implies, '.' or ','. It is 0 if the number has no
	// mark, is ambiguous, or is a numeric cell of a workbook.
	Decimal byte
	// Ambiguous is the mark in a number such as 1,234, which could separate decimals or thousands.
	// It is 0 for other numbers.
	Ambiguous byte
	Percent   bool

	negative        bool
	whole, fraction string // digits; for an ambiguous number, those before and after its mark
	exponent        int
}

// maxAmountLen is the length in bytes beyond which a cell is not an amount.
const maxAmountLen = 64

// Amount parses c as an amount, such as "1.234,50", "CA$7.00", "($7.00)" or "12,- Kč". It reports
// whether c is one.
func (c *Cell) Amount() (a Amount, ok bool) {
	if c.Err != nil || c.Type == TimeCell || len(c.Text) > maxAmountLen {
		return a, false
	}
	s := halfWidth(c.Text)
	if c.Type == NumberCell && c.format != nil {
		s = c.format.pad(s)
		a.Currencies, a.Percent = c.format.currencies, c.format.percent
	}
	first, last := strings.IndexFunc(s, isDigit), strings.LastIndexFunc(s, isDigit)
	if first < 0 {
		return a, false
	}
	// A mark before the first digit belongs to the number in ".50", but not in "Rs.50".
	if first > 0 && (s[first-1] == '.' || s[first-1] == ',') && strings.LastIndexFunc(s[:first], unicode.IsLetter) < 0 {
		first--
	}
	if !a.parseAffixes(s[:first], s[last+1:]) || !a.parseNumber(s[first:last+1]) {
		return Amount{}, false
	}
	if c.Type == NumberCell {
		a.Decimal, a.Ambiguous = 0, 0
	}
	return a, true
}

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

// minusSigns are the characters that are used for a minus sign. Japanese accounts use triangles.
const minusSigns = "-\u2212\u2013▲△"

// parseAffixes parses the sign and the currency before and after the digits.
func (a *Amount) parseAffixes(prefix, suffix string) bool {
	if prefix == "" && suffix == "" {
		return true
	}
	for _, noCents := range []string{",--", ".--", ",-", ".-", ",\u2013", ".\u2013", ":-"} {
		suffix = strings.TrimPrefix(suffix, noCents)
	}
	if strings.Contains(prefix, "(") != strings.Contains(suffix, ")") {
		return false
	}
	a.negative = strings.ContainsAny(prefix, "("+minusSigns) || strings.ContainsAny(suffix, minusSigns)
	for _, affix := range []string{prefix, suffix} {
		sign := strings.TrimFunc(affix, func(r rune) bool { return textfile.IsInvisible(r) || strings.ContainsRune("()+'"+minusSigns, r) })
		if sign == "" || sign == "%" {
			a.Percent = a.Percent || sign == "%"
			continue
		}
		if a.Currencies = CommonCurrencies(a.Currencies, ParseCurrencies(sign)); a.Currencies == nil || ParseCurrencies(sign) == nil {
			return false
		}
	}
	return true
}

// ParseCurrencies returns the currencies that a text such as "€", "eur", "kr" or "CAD $" can stand
// for, or nil if it is not a currency.
func ParseCurrencies(text string) []string {
	text = halfWidth(text)
	if list := iso4217.OfSign(text); list != nil || len(text) < 4 {
		return list
	}
	for _, parts := range [][2]string{{text[:3], text[3:]}, {text[len(text)-3:], text[:len(text)-3]}} {
		code, sign := iso4217.OfSign(parts[0]), iso4217.OfSign(strings.Trim(parts[1], " ()"))
		if code != nil && sign != nil {
			return CommonCurrencies(code, sign)
		}
	}
	return nil
}

// CommonCurrencies returns the currencies that are in both lists. A nil list places no restriction.
// The result is nil if the lists have nothing in common.
func CommonCurrencies(a, b []string) []string {
	if a == nil {
		return b
	}
	if b == nil || slices.Equal(a, b) {
		return a
	}
	var common []string
	for _, code := range a {
		if slices.Contains(b, code) {
			common = append(common, code)
		}
	}
	return common
}

// groupSeparators replaces the characters that can only separate thousands with an apostrophe.
var groupSeparators = strings.NewReplacer(" ", "'", "\u00a0", "'", "\u202f", "'", "\u2009", "'", "\u2019", "'")

// maxAmountDigits is the maximum number of digits in an amount, as in [money.Amount].
const maxAmountDigits = 18

// parseNumber parses digits with marks and an optional exponent.
func (a *Amount) parseNumber(s string) bool {
	if e := strings.IndexAny(s, "eE"); e >= 0 {
		var err error
		if a.exponent, err = strconv.Atoi(s[e+1:]); err != nil || a.exponent < -2*maxAmountDigits || a.exponent > maxAmountDigits {
			return false
		}
		s = s[:e]
	}
	a.whole = s
	if !ascii.Is(s) || strings.Contains(s, " ") { // Replace allocates even if nothing matches.
		a.whole = groupSeparators.Replace(s)
	}
	if at := strings.LastIndexAny(a.whole, ".,"); at >= 0 {
		mark := a.whole[at]
		if strings.IndexByte(a.whole, mark) < at {
			a.Decimal = OtherMark(mark) // a repeated mark separates thousands
		} else {
			a.fraction = a.whole[at+1:]
			a.whole = a.whole[:at]
			a.Decimal = mark
			if !ascii.IsDigits(a.fraction) {
				return false
			}
			if a.whole == "" {
				a.whole = "0"
			}
			if len(a.fraction) == 3 && len(a.whole) <= 3 && a.whole[0] != '0' && a.exponent == 0 {
				a.Decimal, a.Ambiguous = 0, mark
			}
		}
	}
	if at := strings.IndexAny(a.whole, ".,'"); at >= 0 {
		groups := strings.Split(a.whole, a.whole[at:at+1])
		for i, g := range groups {
			// In India, all groups but the last have two digits.
			if len(g) != 3 && (i == len(groups)-1 || i > 0 && len(g) != 2 || g == "" || len(g) > 3) {
				return false
			}
		}
		a.whole = strings.Join(groups, "")
	}
	return ascii.IsDigits(a.whole)
}

// OtherMark returns the comma for a point, and the point for a comma.
func OtherMark(mark byte) byte { return '.' + ',' - mark }

// HasFraction reports whether a has digits after a mark that is or could be a decimal mark. A single
// zero doesn't count, because many programs write whole numbers as 20.0.
func (a *Amount) HasFraction() bool { return a.fraction != "" && a.fraction != "0" }

// IsZero reports whether a is zero.
func (a *Amount) IsZero() bool {
	return strings.Trim(a.whole, "0") == "" && strings.Trim(a.fraction, "0") == ""
}

// maxScale is the number of decimals to which amounts are rounded. Further digits are the rounding
// errors of floating-point arithmetic, as in 12.300000000000001.
const maxScale = 9

// Value returns the value of a. If a is ambiguous, decimal must be the column's decimal mark.
func (a *Amount) Value(decimal byte) (money.Decimal, error) {
	text := a.whole
	if a.Ambiguous != 0 && a.Ambiguous != decimal {
		text += a.fraction
	} else if a.fraction != "" {
		text += "." + a.fraction
	}
	d, _ := money.ParseDecimal(text) // parseNumber has checked the digits
	if a.exponent != 0 {
		d = d.Shift(int32(a.exponent))
	}
	if a.exponent != 0 || len(a.fraction) > maxScale {
		d, _ = money.ParseDecimal(d.Round(maxScale).String())
	}
	if len(text) > maxAmountDigits || a.exponent != 0 {
		if _, err := money.ParseAmount(money.Format(d)); err != nil {
			return money.Decimal{}, fmt.Errorf("has more than %d digits", maxAmountDigits)
		}
	}
	if a.negative {
		d = d.Neg()
	}
	return d, nil
}
