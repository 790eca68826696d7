package storeformat

import (
	"cmp"
	"fmt"

	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/sales/state/stores"
)

// maxNumberLen limits the length of a number. PHP can write a float with 17 decimals.
const maxNumberLen = 40

// An amountReader reads the amounts of one order. Its first error is sticky.
type amountReader struct {
	currency string
	err      error
}

func newAmountReader(currency text) *amountReader {
	code, err := iso4217.Parse(string(currency))
	if err != nil {
		err = fmt.Errorf("currency: %w", err)
	}
	return &amountReader{currency: code, err: err}
}

// optional returns the value of the named field, or 0 if it is missing.
func (a *amountReader) optional(field string, t text) money.Decimal {
	if t == "" {
		return money.Decimal{}
	}
	d, ok := money.ParseDecimal(string(t))
	if !ok || len(t) > maxNumberLen {
		a.err = cmp.Or(a.err, fmt.Errorf("%s is %.40q, want a decimal number", field, string(t)))
		return money.Decimal{}
	}
	return d
}

// required is like optional, but a missing field is an error.
func (a *amountReader) required(field string, t text) money.Decimal {
	if t == "" {
		a.err = cmp.Or(a.err, fmt.Errorf("%s is missing", field))
	}
	return a.optional(field, t)
}

// scale returns the number of decimals for d: those of the currency, or more if d needs them.
func (a *amountReader) scale(d money.Decimal) int32 {
	scale := int32(iso4217.MinorDigits(a.currency))
	for scale < int32(money.Scale(d)) && !d.Truncate(scale).Equal(d) {
		scale++
	}
	return scale
}

// amount formats d. A negative number becomes 0.
func (a *amountReader) amount(d money.Decimal) money.Amount {
	d = atLeastZero(d)
	return a.format(d, a.scale(d))
}

func (a *amountReader) format(d money.Decimal, scale int32) money.Amount {
	amount, err := money.ParseAmount(d.StringFixed(scale))
	a.err = cmp.Or(a.err, err)
	return amount
}

// newExchange returns the exchange at which buyer units of the order's currency are worth store units of the
// store's. It returns the zero value if any of the three is missing or malformed.
func newExchange(currency text, buyer, store money.Decimal) stores.Exchange {
	code, err := iso4217.Parse(string(currency))
	if err != nil || !buyer.IsPositive() || !store.IsPositive() {
		return stores.Exchange{}
	}
	rate, err := money.ParseAmount(buyer.DivRound(store, exchangeDecimals).String())
	if err != nil || rate.IsZero() {
		return stores.Exchange{}
	}
	return stores.Exchange{Currency: code, Rate: rate}
}

// exchangeDecimals is the precision of [stores.Exchange.Rate]. It leaves eight of an amount's digits for the rest.
const exchangeDecimals = 10

// number returns t as a decimal number, or 0 if it is none.
func (t text) number() money.Decimal {
	if d, ok := money.ParseDecimal(string(t)); ok && len(t) <= maxNumberLen {
		return d
	}
	return money.Decimal{}
}

func atLeastZero(d money.Decimal) money.Decimal {
	if d.IsNegative() {
		return money.Decimal{}
	}
	return d
}
