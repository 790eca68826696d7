package stores

import (
	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
)

// An Exchange converts the revenue of an order whose amounts are all in the buyer's currency. The zero value
// converts nothing.
type Exchange struct {
	Currency string       `json:"currency"` // of the store
	Rate     money.Amount `json:"rate"`     // the price of one unit of Currency in the buyer's currency
}

// Convert returns an amount of the given currency in that of the store, rounded half up to its minor unit.
func (x Exchange) Convert(amount money.Amount, currency string) (money.Amount, string) {
	if x.Currency == "" || x.Currency == currency || amount == "" {
		return amount, currency
	}
	scale := int32(commission.MinorDigits(x.Currency))
	converted, err := money.ParseAmount(amount.Decimal().DivRound(x.Rate.Decimal(), scale).StringFixed(scale))
	if err != nil {
		return amount, currency // The rate is absurd.
	}
	return converted, x.Currency
}

// valid reports whether x is zero, or has a currency and a positive rate.
func (x Exchange) valid() bool {
	return x == Exchange{} || len(x.Currency) == 3 && x.Rate != "" && checkAmounts(x.Rate) == nil && !x.Rate.IsZero()
}

func (x Exchange) append(dst []byte) []byte { return appendTexts(dst, x.Currency, string(x.Rate)) }

func readExchange(d *record.Decoder) Exchange {
	return Exchange{Currency: d.String("currency"), Rate: money.Amount(d.String("exchange rate"))}
}

// An orderExtension holds the fields that [module.LevelAccounts] has added to an order.
type orderExtension struct {
	exchange Exchange
	// keepsCurrency is true if the order was sold before that level. Its commission may have been paid in the
	// buyer's currency, so it is never converted.
	keepsCurrency bool

	parent       string   // the order of which this one is an installment
	installments []string // the orders that pay the rest of this one
}

// extend gives o its extension, unless it has one.
func (o *order) extend() {
	if o.extension == nil {
		o.mergeDetails(&Update{})
		o.extension = &orderExtension{keepsCurrency: o.booked.Status == conversions.Sale}
	}
}

// mergeExchange keeps the rate of the latest snapshot that has one. It must be called before u's snapshot is merged.
func (o *order) mergeExchange(u *Update) {
	if u.Exchange != (Exchange{}) && (o.extension.exchange == Exchange{} || u.Snapshot.Rank >= o.snapshot.Rank) {
		o.extension.exchange = u.Exchange
	}
}

// inStoreCurrency converts an amount in the currency of the order's snapshot.
func (o *order) inStoreCurrency(amount money.Amount) (money.Amount, string) {
	if o.extension == nil || o.extension.keepsCurrency {
		return amount, o.snapshot.Currency
	}
	return o.extension.exchange.Convert(amount, o.snapshot.Currency)
}

func (x *orderExtension) append(dst []byte) []byte {
	dst = record.AppendBool(x.exchange.append(dst), x.keepsCurrency)
	return appendList(record.AppendString(dst, x.parent), x.installments)
}

func readExtension(d *record.Decoder) *orderExtension {
	return &orderExtension{
		exchange: readExchange(d), keepsCurrency: d.Bool("currency"), parent: d.String("order"), installments: readList(d, "orders"),
	}
}
