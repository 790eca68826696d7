package storeformat

import (
	"slices"

	"github.com/shopspring/decimal"

	"turnout/internal/iso4217"
	"turnout/internal/money"
)

// A WooCommerce order lists only the amounts of its refunds. If an amount is exactly that of some whole items, fees and
// the shipping, and of no such combination with another price of goods, the refund is taken to be for those.

// wooRefunds holds the sums of an order's refunds.
type wooRefunds struct {
	total    money.Decimal
	itemized money.Decimal // the part that is taken to be for certain items, shipping or fees, with tax
	goods    money.Decimal // the price of those items, without tax
}

// Limits on the search for what a refund was for.
const (
	maxWooRefunds = 50
	maxWooUnits   = 10_000  // of one line
	maxWooAmount  = 1 << 40 // of one line or refund, in minor units
	maxWooSteps   = 20_000  // for one refund
)

// sumRefunds adds up the refunds.
func (o *wooOrder) sumRefunds(a *amountReader) (s wooRefunds) {
	if len(o.Refunds) == 0 {
		return s
	}
	scale := int32(iso4217.MinorDigits(a.currency))
	parts := o.refundableParts(a, scale)
	for _, refund := range slices.Backward(o.Refunds) { // The newest is first.
		amount := a.required("refunds.total", refund.Total).Abs()
		s.total = s.total.Add(amount)
		minor, ok := minorUnits(amount, scale)
		if !ok || len(o.Refunds) > maxWooRefunds {
			continue
		}
		if goods, found := matchWooRefund(parts, minor); found {
			s.itemized, s.goods = s.itemized.Add(amount), s.goods.Add(decimal.New(goods, -scale))
		}
	}
	return s
}

// minorUnits rounds d to minor units. It reports whether the result is in the range that the search supports.
func minorUnits(d money.Decimal, scale int32) (n int64, ok bool) {
	d = d.Shift(scale).Round(0)
	return d.IntPart(), !d.IsNegative() && d.LessThan(decimal.NewFromInt(maxWooAmount))
}

// A wooPart is something that can be refunded: the shipping, a fee or an item. Its amounts are in minor units.
type wooPart struct {
	net, tax       int64 // of the whole quantity
	quantity, left int64
	isGoods        bool
}

// price returns the possible prices of some units of p with tax, in ascending order, and the price of their goods.
// A shop rounds either the net price and the tax, or their sum.
func (p *wooPart) price(units int64) (gross []int64, goods int64) {
	share := func(amount int64) int64 { return (2*amount*units + p.quantity) / (2 * p.quantity) }
	if p.isGoods {
		goods = share(p.net)
	}
	apart, together := share(p.net)+share(p.tax), share(p.net+p.tax)
	return slices.Compact([]int64{min(apart, together), max(apart, together)}), goods
}

func (o *wooOrder) refundableParts(a *amountReader, scale int32) (parts []wooPart) {
	for i, l := range slices.Concat(wooLines{{Total: o.Shipping, Tax: o.ShippingTax}}, o.Fees, o.Items) {
		net, netOK := minorUnits(a.optional("line_items.total", l.Total), scale)
		tax, taxOK := minorUnits(a.optional("line_items.total_tax", l.Tax), scale)
		quantity := a.optional("line_items.quantity", l.Quantity).IntPart()
		if quantity < 1 || quantity > maxWooUnits {
			quantity = 1
		}
		if netOK && taxOK && net > 0 {
			parts = append(parts, wooPart{net: net, tax: tax, quantity: quantity, left: quantity, isGoods: i > len(o.Fees) && !l.isGiftCard()})
		}
	}
	return parts
}

// matchWooRefund returns the price of the goods that a refund of the given amount is for, and takes them out of parts.
// If there are too many combinations, it tries only those of up to two parts.
func matchWooRefund(parts []wooPart, amount int64) (goods int64, found bool) {
	for _, maxParts := range []int{len(parts), 2} {
		s := wooSearch{parts: parts, units: make([]int64, len(parts))}
		s.try(0, maxParts, amount, 0)
		if s.steps > maxWooSteps {
			continue
		}
		if s.match == nil || s.ambiguous {
			break
		}
		for i, units := range s.match {
			parts[i].left -= units
		}
		return s.goods, true
	}
	return 0, false
}

// A wooSearch looks for the combinations of parts that have a certain price.
type wooSearch struct {
	parts []wooPart
	units []int64 // of each part in the current combination
	steps int

	match     []int64 // the units of the first combination that was found
	goods     int64   // of that combination
	ambiguous bool    // another combination has other goods
}

// try extends the current combination, which has the given goods and lacks the given amount, by up to n of the parts
// from index from on.
func (s *wooSearch) try(from, n int, missing, goods int64) {
	if missing == 0 {
		if s.match == nil {
			s.match, s.goods = slices.Clone(s.units), goods
		}
		s.ambiguous = s.ambiguous || goods != s.goods
		return
	}
	for i := from; i < len(s.parts) && n > 0 && s.steps <= maxWooSteps; i++ {
		for s.units[i] = 1; s.units[i] <= s.parts[i].left; s.units[i]++ {
			gross, more := s.parts[i].price(s.units[i])
			s.steps++
			if gross[0] > missing || s.steps > maxWooSteps {
				break
			}
			for _, price := range gross {
				s.try(i+1, n-1, missing-price, goods+more)
			}
		}
		s.units[i] = 0
	}
}
