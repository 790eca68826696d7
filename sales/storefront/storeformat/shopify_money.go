package storeformat

import (
	"cmp"
	"slices"

	"github.com/shopspring/decimal"

	"turnout/internal/money"
	"turnout/sales/state/conversions"
	"turnout/sales/state/stores"
)

// snapshot returns the state of the order and of its money.
func (o *shopifyOrder) snapshot(a *amountReader) stores.Snapshot {
	s := stores.Snapshot{Rank: o.UpdatedAt.rank(), Status: conversions.Sale, Currency: a.currency, Number: string(o.Name)}
	s.Stage, s.Canceled = stores.Settled, o.CancelledAt != ""
	if buyer := string(o.TotalSet.Buyer.Currency); buyer != a.currency && len(buyer) == 3 {
		s.TotalCurrency = buyer
	}
	refunds, due := o.sumRefunds(a), a.optional("total_outstanding", o.Outstanding)
	status := o.FinancialStatus
	if status == "paid" && due.IsPositive() { // An order that was imported or marked as paid has no transactions.
		due = money.Decimal{}
	}
	switch {
	case status == "refunded" && s.Canceled:
		s.Status, s.Reason = conversions.Rejected, conversions.ReasonCanceled
	case status == "refunded" && !due.IsPositive():
		s.Status, s.Reason = conversions.Rejected, conversions.ReasonRefunded
	case status == "paid" || status == "partially_paid" || status == "partially_refunded" || status == "refunded":
		if s.Canceled || status == "partially_paid" || !due.IsZero() {
			s.Stage = stores.Unsettled
		}
	case s.Canceled || status == "voided":
		s.Status = conversions.Rejected
		s.Reason = conversions.ReasonCanceled
		s.Stage = stores.Unpaid
	case status == "expired":
		s.Status = conversions.Rejected
		s.Reason = conversions.ReasonPaymentFailed
		s.Stage = stores.Unpaid
	default:
		s.Status, s.Stage = conversions.Lead, stores.Unpaid
	}
	// Canceling an order removes its items, even if no money goes back.
	if s.Status == conversions.Rejected || s.Canceled && refunds.paidBack.IsZero() && status != "partially_refunded" {
		o.dropRefunds()
		refunds = shopifyRefunds{}
	}
	goods, unlisted := o.goods(a, &refunds)
	total := goods
	if price := o.TotalSet.inBuyer(o.Total); price != "" {
		inBuyer, inShop := a.optional("total_price", price), a.optional("total_price", o.TotalSet.inShop(o.Total))
		total = inBuyer.Sub(refunds.removed)
		if inShop.IsPositive() && inBuyer.IsPositive() && !inShop.Equal(inBuyer) {
			due = due.Mul(inBuyer).DivRound(inShop, rateDecimals)
			s.Rate = a.amount(inBuyer.DivRound(inShop, rateDecimals))
		}
	}
	s.Revenue = a.amount(goods)
	s.Total = a.amount(total)
	s.Refunded = a.amount(refunds.paidBack)
	if s.Stage == stores.Settled && status == "paid" && s.Total.IsZero() && s.Refunded.IsZero() {
		s.Status = conversions.Lead
	}
	if unlisted || status == "partially_refunded" && refunds.paidBack.IsZero() {
		return s // The event has too little about the refunds to add up the money.
	}
	if refunds.withheld.IsPositive() {
		s.Withheld = a.amount(refunds.withheld)
	}
	// A refund that names nothing is for the items that were removed without one, as far as there are any.
	settling := decimal.Min(refunds.unexplained, refunds.removed.Sub(refunds.forItems))
	s.Unexplained = a.amount(refunds.paidBack.Sub(refunds.forItems).Sub(settling))
	if s.Stage == stores.Settled || s.Stage == stores.Unsettled && !s.Canceled && o.Outstanding != "" {
		s.Due, s.Overpaid = a.amount(due.Abs()), due.IsNegative()
	}
	return s
}

// rateDecimals is the precision of exchange rates.
const rateDecimals = 8

// dropRefunds resets the amounts of o to those before any returns and refunds, as far as o has them.
func (o *shopifyOrder) dropRefunds() {
	o.Refunds = nil
	if o.SubtotalSet.inShop(o.Subtotal) != "" {
		o.CurrentSubtotal = o.Subtotal
		o.CurrentSubtotalSet = o.SubtotalSet
		o.CurrentTax = o.Tax
		o.CurrentTaxSet = o.TaxSet
		o.CurrentDutiesSet = o.DutiesSet
	}
	for i := range o.Items {
		o.Items[i].CurrentQuantity = ""
	}
}

// shopifyRefunds holds the sums of an order's refunds.
type shopifyRefunds struct {
	hasItems                  bool
	items, itemTax, giftCards money.Decimal // of the returned items, in the shop's currency

	// The other sums are in the buyer's currency.
	paidBack money.Decimal // the money that the buyer got
	removed  money.Decimal // the value of the items, shipping and duties that have left the order, less any fees for that
	withheld money.Decimal // those fees, or the price of the items that the buyer got in exchange
	// forItems is the money of the refunds that list such things, up to their value. unexplained is the money beyond
	// that, except where Shopify reports that the store waived it.
	forItems, unexplained money.Decimal
}

func (o *shopifyOrder) sumRefunds(a *amountReader) (s shopifyRefunds) {
	for i := range o.Refunds {
		r := &o.Refunds[i]
		for _, item := range r.Items {
			subtotal := a.optional("refunds.refund_line_items.subtotal", item.SubtotalSet.inShop(item.Subtotal)).Abs()
			s.hasItems, s.items = true, s.items.Add(subtotal)
			s.itemTax = s.itemTax.Add(a.optional("refunds.refund_line_items.total_tax", item.TaxSet.inShop(item.Tax)).Abs())
			if item.Item.GiftCard {
				s.giftCards = s.giftCards.Add(subtotal)
			}
		}
		var paidBack, givenUp money.Decimal
		for _, t := range r.Transactions {
			if t.Kind == "refund" && t.Status != "failure" && t.Status != "error" {
				paidBack = paidBack.Add(a.optional("refunds.transactions.amount", t.Amount).Abs())
			}
		}
		for _, v := range r.Adjustments {
			if v.Kind == "refund_discrepancy" {
				givenUp = givenUp.Sub(a.optional("refunds.order_adjustments.amount", v.AmountSet.inBuyer(v.Amount)))
			}
		}
		itemized := r.itemized(a, o.TaxesIncluded)
		if o.DutiesIncluded && len(r.Items) > 0 {
			itemized = itemized.Sub(a.optional("refunds.total_duties_set", r.DutiesSet.inBuyer("")).Abs())
		}
		if paidBack.IsPositive() { // The store has kept any difference, for example as a restocking fee.
			s.withheld = s.withheld.Add(atLeastZero(itemized.Sub(paidBack)))
			itemized = decimal.Min(itemized, paidBack)
			s.forItems = s.forItems.Add(itemized)
		}
		s.paidBack, s.removed = s.paidBack.Add(paidBack), s.removed.Add(itemized)
		s.unexplained = s.unexplained.Add(atLeastZero(paidBack.Sub(itemized).Sub(atLeastZero(givenUp))))
	}
	return s
}

// itemized returns the value of the items, shipping and duties in r, with tax and in the buyer's currency.
func (r *shopifyRefund) itemized(a *amountReader, taxesIncluded bool) money.Decimal {
	sum := a.optional("refunds.total_duties_set", r.DutiesSet.inBuyer("")).Abs()
	for _, item := range r.Items {
		sum = sum.Add(a.optional("refunds.refund_line_items.subtotal", item.SubtotalSet.inBuyer(item.Subtotal)).Abs())
		if !taxesIncluded {
			sum = sum.Add(a.optional("refunds.refund_line_items.total_tax", item.TaxSet.inBuyer(item.Tax)).Abs())
		}
	}
	// Before API version 2024-10, refunded shipping was an adjustment, which a pending refund lists three times with
	// alternating signs. Some events have both forms.
	var adjusted money.Decimal
	for _, v := range r.Adjustments {
		if v.Kind == "shipping_refund" {
			adjusted = adjusted.Add(a.optional("refunds.order_adjustments.amount", v.AmountSet.inBuyer(v.Amount)))
			adjusted = adjusted.Add(a.optional("refunds.order_adjustments.tax_amount", v.TaxSet.inBuyer(v.Tax)))
		}
	}
	for i := 0; i < len(r.Shipping) && adjusted.IsZero(); i++ {
		part := a.optional("refunds.refund_shipping_lines.subtotal_amount_set", r.Shipping[i].SubtotalSet.inBuyer("")).Abs()
		sum = sum.Add(r.Shipping[i].Line.withTax(a, part, taxesIncluded))
	}
	return sum.Add(adjusted.Abs())
}

// withTax adds the tax to a part of the net price of the shipping line l, in the buyer's currency.
func (l *shopifyLine) withTax(a *amountReader, part money.Decimal, taxesIncluded bool) money.Decimal {
	var tax money.Decimal
	for _, t := range l.TaxLines {
		tax = tax.Add(a.optional("shipping_line.tax_lines.price", t.PriceSet.inBuyer(t.Price)))
	}
	net := a.optional("shipping_line.discounted_price", l.DiscountedSet.inBuyer(l.Discounted))
	if taxesIncluded {
		net = net.Sub(tax)
	}
	switch {
	case !net.IsPositive():
		return part.Add(tax)
	case part.LessThan(net):
		return part.Add(tax.Mul(part).DivRound(net, int32(money.Scale(tax))))
	}
	return net.Add(tax)
}

// goods returns the price of the items that the buyer has kept, without tax, duties and gift cards. unlisted is true if
// the order has fewer items than it had, but lists none as returned.
func (o *shopifyOrder) goods(a *amountReader, refunds *shopifyRefunds) (price money.Decimal, unlisted bool) {
	original, current := o.SubtotalSet.inShop(o.Subtotal), o.CurrentSubtotalSet.inShop(o.CurrentSubtotal)
	price = a.required("current_subtotal_price", cmp.Or(current, original))
	if current == "" {
		price = price.Sub(refunds.items)
	}
	unlisted = !refunds.hasItems && (original == "" || price.LessThan(a.optional("subtotal_price", original)))
	if o.TaxesIncluded {
		tax := sumShopifyTax(a, o.Items).Sub(refunds.itemTax)
		if unlisted || !slices.ContainsFunc(o.Items, func(l shopifyLine) bool { return len(l.TaxLines) > 0 }) {
			tax = a.optional("current_total_tax", cmp.Or(o.CurrentTaxSet.inShop(o.CurrentTax), o.TaxSet.inShop(o.Tax))).Sub(sumShopifyTax(a, o.Shipping))
		}
		price = price.Sub(atLeastZero(tax))
	}
	return price.Sub(o.giftCards(a, refunds)).Sub(o.includedDuties(a)), unlisted
}

// includedDuties returns the duties that are a part of the price of the items that the buyer has kept.
func (o *shopifyOrder) includedDuties(a *amountReader) (sum money.Decimal) {
	switch {
	case !o.DutiesIncluded:
		return sum
	case !slices.ContainsFunc(o.Items, func(l shopifyLine) bool { return len(l.Duties) > 0 && l.Duties[0].PriceSet.Shop.Amount != "" }):
		return a.optional("current_total_duties_set", o.CurrentDutiesSet.inShop(o.DutiesSet.inShop("")))
	}
	for i := range o.Items {
		l := &o.Items[i]
		quantity := a.optional("line_items.quantity", l.Quantity)
		for _, d := range l.Duties {
			duty := a.optional("line_items.duties.price_set", d.PriceSet.inShop(""))
			if l.CurrentQuantity != "" && quantity.IsPositive() {
				duty = duty.Mul(a.optional("line_items.current_quantity", l.CurrentQuantity)).DivRound(quantity, a.scale(duty))
			}
			sum = sum.Add(duty)
		}
	}
	return sum
}

// giftCards returns the price of the gift cards that the buyer has kept. Their money counts when it is spent.
func (o *shopifyOrder) giftCards(a *amountReader, refunds *shopifyRefunds) (sum money.Decimal) {
	returned := refunds.giftCards
	for i := range o.Items {
		l := &o.Items[i]
		if !l.GiftCard {
			continue
		}
		quantity := a.optional("line_items.quantity", cmp.Or(l.Quantity, "1"))
		price := a.optional("line_items.price", l.PriceSet.inShop(l.Price)).Mul(quantity)
		for _, d := range l.Discounts {
			price = price.Sub(a.optional("line_items.discount_allocations.amount", d.AmountSet.inShop(d.Amount)))
		}
		if l.CurrentQuantity != "" && quantity.IsPositive() {
			price, returned = price.Mul(a.optional("line_items.current_quantity", l.CurrentQuantity)).DivRound(quantity, a.scale(price)), money.Decimal{}
		}
		sum = sum.Add(price)
	}
	return atLeastZero(sum.Sub(returned))
}

func sumShopifyTax(a *amountReader, lines []shopifyLine) (sum money.Decimal) {
	for i := range lines {
		for _, tax := range lines[i].TaxLines {
			sum = sum.Add(a.optional("tax_lines.price", tax.PriceSet.inShop(tax.Price)))
		}
	}
	return sum
}
