package storeformat

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/shopspring/decimal"

	"turnout/internal/money"
	"turnout/sales/state/conversions"
	"turnout/sales/state/stores"
)

// snapshot returns the state of the order and of its money.
func (o *wooOrder) snapshot(a *amountReader) stores.Snapshot {
	s := stores.Snapshot{Rank: cmp.Or(o.Modified, o.ModifiedLocally).rank(), Currency: a.currency, Number: string(o.Number)}
	total := a.required("total", o.Total).Add(o.spentGiftCards(a))
	goods := total.Sub(a.optional("total_tax", o.Tax)).Sub(a.optional("shipping_total", o.Shipping))
	for _, fee := range o.Fees {
		goods = goods.Sub(atLeastZero(a.optional("fee_lines.total", fee.Total)))
	}
	for i := range o.Items {
		if l := &o.Items[i]; l.isGiftCard() {
			goods = goods.Sub(a.optional("line_items.total", l.Total))
		}
	}
	refunds := o.sumRefunds(a)
	o.setStatus(&s)
	switch {
	case refunds.total.IsPositive() && refunds.total.Cmp(total) >= 0 && s.Status != conversions.Rejected:
		s.Status, s.Reason = conversions.Rejected, conversions.ReasonRefunded
		if s.Canceled {
			s.Reason = conversions.ReasonCanceled
		}
	case s.Status == conversions.Sale && !total.IsPositive():
		s.Status = conversions.Lead
	}
	if s.Status == conversions.Rejected {
		refunds = wooRefunds{} // See [stores.Snapshot.Revenue].
	}
	s.Revenue, s.Total = a.amount(goods.Sub(refunds.goods)), a.amount(total.Sub(refunds.itemized))
	s.Refunded = a.amount(refunds.total)
	s.Unexplained = a.amount(refunds.total.Sub(refunds.itemized))
	s.Returned = a.amount(refunds.goods)
	if s.Stage == stores.Settled {
		s.Due = "0"
	}
	return s
}

// exchange returns the store's currency and its rate, if a multi-currency plugin has recorded them in the order.
func (o *wooOrder) exchange() stores.Exchange {
	for _, keys := range [][2]text{
		{"_wcpay_multi_currency_order_default_currency", "_wcpay_multi_currency_order_exchange_rate"}, // WooPayments
		{"_woocs_order_base_currency", "_woocs_order_rate"},                                           // FOX
	} {
		var currency, rate text
		if o.readMeta(keys[0], &currency) && o.readMeta(keys[1], &rate) {
			return newExchange(currency, rate.number(), decimal.NewFromInt(1))
		}
	}
	var rates map[text]struct { // CURCY
		Rate   text
		IsMain text `json:"is_main"`
	}
	if o.readMeta("wmc_order_info", &rates) {
		for _, currency := range slices.Sorted(maps.Keys(rates)) {
			if rates[currency].IsMain == "1" {
				return newExchange(currency, rates[o.Currency].Rate.number(), rates[currency].Rate.number())
			}
		}
	}
	return stores.Exchange{}
}

// readMeta decodes the metadata with the given key into v, and reports whether it exists and has that form.
func (o *wooOrder) readMeta(key text, v any) bool {
	for _, meta := range o.Meta {
		if meta.Key == key {
			return json.Unmarshal(meta.Value, v) == nil
		}
	}
	return false
}

// spentGiftCards returns the amount that was paid with gift cards.
func (o *wooOrder) spentGiftCards(a *amountReader) (sum money.Decimal) {
	var cards []struct{ Amount text }
	if len(o.GiftCards) == 0 || json.Unmarshal(o.GiftCards, &cards) != nil { // Another plugin may use the name for something else.
		return sum
	}
	for _, c := range cards {
		sum = sum.Add(a.optional("gift_cards.amount", c.Amount).Abs())
	}
	return sum
}

// isGiftCard reports whether l sells a card of the extension WooCommerce Gift Cards. Its money counts when it is spent.
func (l *wooLine) isGiftCard() bool {
	return bytes.Contains(l.Meta, []byte(`"wc_gc_giftcard_amount"`))
}

// setStatus sets the fields of s that follow from the order's status and its date of payment. An order that is paid
// on delivery has no such date until it is completed.
func (o *wooOrder) setStatus(s *stores.Snapshot) {
	s.Status, s.Stage = conversions.Sale, stores.Settled
	switch paid := o.Paid != ""; {
	case o.Status == "processing" && o.PaymentMethod == "cod" && !paid:
		s.Stage = stores.Promised
	case o.Status == "processing" || o.Status == "completed":
	case o.Status == "refunded":
		s.Status, s.Reason = conversions.Rejected, conversions.ReasonRefunded
	case o.Status == "failed": // Some gateways also use this for a lost dispute.
		s.Status = conversions.Rejected
		s.Reason = conversions.ReasonPaymentFailed
		s.Stage = stores.Unpaid
	case o.Status == "trash" || o.Status == "cancelled" && !paid:
		s.Status = conversions.Rejected
		s.Reason = conversions.ReasonCanceled
		s.Stage = stores.Unpaid
	case !paid:
		s.Status, s.Stage = conversions.Lead, stores.Unpaid
	case o.Status == "cancelled" || o.Status == "pending" || o.Status == "on-hold": // An order can be edited only in the last two.
		s.Stage, s.Canceled = stores.Unsettled, o.Status == "cancelled"
	}
}
