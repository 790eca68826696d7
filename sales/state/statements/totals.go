package statements

import (
	"maps"
	"math/big"
	"time"

	"turnout/internal/money"
	"turnout/sales/state/commission"
)

// Money holds amounts by currency.
type Money map[string]money.Decimal

// Add adds other to m, and returns m. It allocates m if it is nil.
func (m Money) Add(other Money) Money {
	if m == nil {
		m = Money{}
	}
	for currency, amount := range other {
		m[currency] = m[currency].Add(amount)
	}
	return m
}

// Sub is like Add, but subtracts.
func (m Money) Sub(other Money) Money {
	if m == nil {
		m = Money{}
	}
	for currency, amount := range other {
		m[currency] = m[currency].Sub(amount)
	}
	return m
}

func (m Money) dropZeros() {
	maps.DeleteFunc(m, func(_ string, amount money.Decimal) bool { return amount.IsZero() })
}

// parseMoney is the inverse of [Money.Strings].
func parseMoney(texts map[string]string) Money {
	m := Money{}
	for currency, text := range texts {
		m[currency], _ = money.ParseDecimal(text)
	}
	return m
}

// inMinorUnits returns amount with at least the decimals of its currency.
func inMinorUnits(amount money.Decimal, currency string) money.Decimal {
	return amount.Round(int32(max(commission.MinorDigits(currency), money.Scale(amount))))
}

// Equal reports whether m and other have the same amounts. A missing currency equals zero.
func (m Money) Equal(other Money) bool {
	for _, one := range []Money{m, other} {
		for currency := range one {
			if !m[currency].Equal(other[currency]) {
				return false
			}
		}
	}
	return true
}

// Strings returns the amounts as text. The result is never nil.
func (m Money) Strings() map[string]string {
	texts := make(map[string]string, len(m))
	for currency, amount := range m {
		texts[currency] = money.Format(amount)
	}
	return texts
}

// Totals are the sums of the lines of a statement. Commission equals Held + Payable + Paid.
type Totals struct {
	Lines, Sales        int64
	Revenue, Commission Money
	Held, Payable, Paid Money
	InReview            Money // the part of Held that waits for a review
}

// Add adds other to t.
func (t *Totals) Add(other *Totals) {
	t.Lines, t.Sales = t.Lines+other.Lines, t.Sales+other.Sales
	t.Revenue = t.Revenue.Add(other.Revenue)
	t.Commission = t.Commission.Add(other.Commission)
	t.InReview = t.InReview.Add(other.InReview)
	t.Held = t.Held.Add(other.Held)
	t.Payable = t.Payable.Add(other.Payable)
	t.Paid = t.Paid.Add(other.Paid)
}

// totals adds up a statement at the given time.
func (v view) totals(partner string, m Month, now time.Time) (t Totals, err error) {
	var revenue accumulator
	var commission [HoldPeriod + 1]accumulator
	paid, prefix := v.isPaid(partner, m), monthKey(keyLine, partner, m)
	err = v.scan(prefix, prefix, func(_, _ []byte, p *packedLine) (bool, error) {
		hold := NotHeld
		if !paid {
			hold = heldFor(p.hold, p.due, now)
		}
		t.Lines, t.Sales = t.Lines+1, t.Sales+p.sales
		revenue.add(&p.revenue)
		commission[hold].add(&p.commission)
		return true, nil
	})
	t.Revenue = revenue.sum()
	t.InReview = commission[HoldReview].sum()
	t.Payable = commission[NotHeld].sum()
	t.Held = commission[HoldPeriod].sum().Add(commission[HoldClick].sum()).Add(t.InReview)
	t.Commission = t.Commission.Add(t.Held).Add(t.Payable)
	if paid {
		t.Paid, t.Payable = t.Payable, nil
	}
	return t, err
}

// An accumulator adds up amounts. It uses integers where it can, because arithmetic with decimals
// allocates.
type accumulator struct {
	small []subtotal
	large Money
}

// A subtotal is the sum of amounts with one currency and scale. Its value is units / 10^scale.
type subtotal struct {
	currency [3]byte
	scale    int
	units    int64
}

func (s *subtotal) value() Money {
	return Money{string(s.currency[:]): money.New(big.NewInt(s.units), s.scale)}
}

func (a *accumulator) add(amount *packedAmount) {
	const maxLen, limit = 18, 1 << 62 // An addition to a sum within the limit cannot overflow.
	if len(amount.text) > maxLen {
		d, _ := money.ParseDecimal(string(amount.text))
		a.large = a.large.Add(Money{string(amount.currency[:]): d})
		return
	}
	units := int64(0)
	sign := int64(1)
	scale := 0
	for i, c := range amount.text {
		switch c {
		case '-':
			sign = -1
		case '.':
			scale = len(amount.text) - i - 1
		default:
			units = units*10 + int64(c-'0')
		}
	}
	for i := range a.small {
		if s := &a.small[i]; s.currency == amount.currency && s.scale == scale {
			if s.units += sign * units; s.units > limit || s.units < -limit {
				a.large, s.units = a.large.Add(s.value()), 0
			}
			return
		}
	}
	a.small = append(a.small, subtotal{amount.currency, scale, sign * units})
}

func (a *accumulator) sum() Money {
	sum := Money{}.Add(a.large)
	for i := range a.small {
		sum.Add(a.small[i].value())
	}
	return sum
}
