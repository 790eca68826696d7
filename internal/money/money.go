// Package money represents exact amounts of money.
//
// An amount has two forms. [Amount] is validated text, which is stored and sent as it is. [Decimal]
// is for arithmetic. Both keep their scale, the number of digits after the decimal point, so that
// 12.50 is never shown as 12.5. Neither is ever converted to floating point.
package money

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/shopspring/decimal"

	"turnout/internal/ascii"
	"turnout/internal/excerpt"
)

// A Decimal is an immutable, signed decimal number of any size. The zero value is 0. A sum or
// difference has the larger scale of its operands, so 12.50 - 12.5 is 0.00.
type Decimal = decimal.Decimal

// New returns units / 10^scale.
func New(units *big.Int, scale int) Decimal { return decimal.NewFromBigInt(units, int32(-scale)) }

// Scale returns the number of digits of d after the decimal point, including trailing zeros.
func Scale(d Decimal) int { return max(-int(d.Exponent()), 0) }

// maxDecimalLen bounds the cost of ParseDecimal. It is enough for any sum that can be stored.
const maxDecimalLen = 400

// ParseDecimal parses digits with an optional minus sign and decimal point, such as "-12.50". It
// returns 0 and false for any other text. In particular, it rejects exponents, because they would
// let a short input make later arithmetic arbitrarily expensive.
func ParseDecimal(s string) (Decimal, bool) {
	whole, fraction, _ := strings.Cut(s, ".")
	digits := whole + fraction
	if len(s) > maxDecimalLen || !ascii.IsDigits(strings.TrimPrefix(digits, "-")) {
		return Decimal{}, false
	}
	if units, err := strconv.ParseInt(digits, 10, 64); err == nil { // faster than parsing with big.Int
		return decimal.New(units, int32(-len(fraction))), true
	}
	units, _ := new(big.Int).SetString(whole+fraction, 10)
	return New(units, len(fraction)), true
}

// Format returns d as text with all its decimal places, including trailing zeros.
func Format(d Decimal) string { return d.StringFixed(int32(Scale(d))) }

// FormatRounded formats d with two to nine decimal places. It rounds half away from zero and drops
// any trailing zeros beyond the second place. A number that rounds to zero has no sign.
func FormatRounded(d Decimal) string {
	text := d.StringFixed(9)
	return text[:max(len(strings.TrimRight(text, "0")), strings.IndexByte(text, '.')+3)]
}

// maxDigits is the maximum total number of digits in an Amount. It ensures that the digits fit in
// an int64.
const maxDigits = 18

// An Amount is a non-negative decimal number in the form that [ParseAmount] returns, such as
// "12.50". The zero value is equivalent to "0".
type Amount string

// ParseAmount parses up to 18 digits with an optional decimal point, which must be followed by a
// digit. It removes leading zeros, adds a zero before a leading point, and keeps the scale.
func ParseAmount(s string) (Amount, error) {
	whole, fraction, point := strings.Cut(s, ".")
	if point && whole == "" {
		whole = "0"
	}
	switch {
	case !ascii.IsDigits(whole), point && !ascii.IsDigits(fraction):
		return "", fmt.Errorf("%s is not an amount; write digits with at most one decimal point, such as 12.50", quote(s))
	case len(whole)+len(fraction) > maxDigits:
		return "", fmt.Errorf("%s has %d digits; at most %d are kept exactly", quote(s), len(whole)+len(fraction), maxDigits)
	}
	if s[0] == '.' {
		return Amount("0" + s), nil
	}
	zeros := len(whole) - max(1, len(strings.TrimLeft(whole, "0")))
	return Amount(s[zeros:]), nil
}

// Decimal returns the value of a.
func (a Amount) Decimal() Decimal {
	d, _ := ParseDecimal(string(a))
	return d
}

// IsZero reports whether a is zero, at any scale.
func (a Amount) IsZero() bool { return strings.Trim(string(a), "0.") == "" }

// Compare returns -1, 0 or +1 if a is less than, equal to or greater than b. It ignores the scale.
func (a Amount) Compare(b Amount) int { return a.Decimal().Cmp(b.Decimal()) }

// Add returns a + b, with the fraction truncated so that the sum has at most 18 digits. If the
// integer part alone is longer than that, Add returns a.
func (a Amount) Add(b Amount) Amount {
	sum := a.Decimal().Add(b.Decimal())
	whole := len(sum.BigInt().String())
	if whole > maxDigits {
		return a
	}
	return Amount(Format(sum.Truncate(int32(maxDigits - whole))))
}

// Sub returns a - b, which must not be negative. Like [Amount.Add], it truncates the fraction so that
// the result has at most 18 digits.
func (a Amount) Sub(b Amount) Amount {
	difference := a.Decimal().Sub(b.Decimal())
	return Amount(Format(difference.Truncate(int32(maxDigits - len(difference.BigInt().String())))))
}

// Percent returns the given percentage of a, rounded down. The result has as many decimal places as
// a, but at least two. If percent is 100, a is returned unchanged.
func (a Amount) Percent(percent Amount) Amount {
	if percent.Compare("100") == 0 {
		return a
	}
	d := a.Decimal()
	scale := int32(max(Scale(d), 2))
	return Amount(d.Mul(percent.Decimal()).Shift(-2).Truncate(scale).StringFixed(scale))
}

func quote(s string) string { return excerpt.Quote(s, 120) }
