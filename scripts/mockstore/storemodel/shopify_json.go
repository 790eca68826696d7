package storemodel

import (
	"encoding/json"
	"fmt"
	"time"
)

// emitOrder sends the order under each of the topics, and under orders/updated.
func (s *shopify) emitOrder(o *shopifyOrder, topics ...string) {
	o.updated = s.now
	body := s.orderJSON(o)
	for _, topic := range topics {
		s.emit(topic, body)
	}
	s.emit("orders/updated", body)
}

func (s *shopify) emitTransaction(o *shopifyOrder, kind, status string, money int64) {
	if money > 0 {
		s.emit("order_transactions/create", s.transactionJSON(o, s.newID(), kind, o.gateways[0], status, money))
	}
}

// transactionJSON returns a transaction. Its amount is in the buyer's currency only.
func (s *shopify) transactionJSON(o *shopifyOrder, id int64, kind, gateway, status string, money int64) object {
	return object{
		"id": id, "order_id": o.number, "kind": kind, "gateway": gateway, "status": status, "test": false,
		"amount": o.presentment.format(money * o.rate), "currency": o.presentment.code,
	}
}

func (s *shopify) time(t time.Time) any { return timeOrNull(t, s.zone, "2006-01-02T15:04:05-07:00") }

// moneySet returns an amount in the shop's and the buyer's currency.
func (s *shopify) moneySet(o *shopifyOrder, amount int64) object {
	return object{
		"shop_money":        object{"amount": s.currency.format(amount), "currency_code": s.currency.code},
		"presentment_money": object{"amount": o.presentment.format(amount * o.rate), "currency_code": o.presentment.code},
	}
}

// withMoney adds each amount to body twice: under its name in the shop's currency, and under name_set in both currencies.
func (s *shopify) withMoney(o *shopifyOrder, body object, amounts map[string]int64) object {
	for name, amount := range amounts {
		body[name], body[name+"_set"] = s.currency.format(amount), s.moneySet(o, amount)
	}
	return body
}

// shopifyTotals are the sums of an order. All but tax and total include the tax only if the shop's prices do.
type shopifyTotals struct{ items, discounts, subtotal, tip, shipping, duties, tax, total int64 }

// lineAmounts returns the price of one unit after discounts, as the shop shows it, and its tax.
func (s *shopify) lineAmounts(l *line) (price, tax int64) {
	if !l.isGoods() {
		return l.price, 0
	}
	return s.shown(l.unit), l.unit.tax()
}

// totals sums all that the order ever had or, if current is set, what is left after edits and refunds.
func (s *shopify) totals(o *shopifyOrder, current bool) shopifyTotals {
	var t shopifyTotals
	for _, l := range o.lines {
		n := l.quantity
		if current {
			n = l.left()
		}
		price, tax := s.lineAmounts(l)
		t.items += n * l.price
		t.discounts += n * (l.price - price)
		t.tax += n * tax
		t.total += n * l.unit.money
		if l.tip {
			t.tip += n * price
		} else {
			t.subtotal += n * price
		}
	}
	if !current || !o.shippingGone {
		t.shipping = s.shown(o.shipping)
		t.tax += o.shipping.tax()
		t.total += o.shipping.money
	}
	if !current || !o.dutiesGone {
		t.duties = o.duties
		t.total += o.duties
		if o.dutiesIncluded {
			t.subtotal += o.duties
		}
	}
	return t
}

func (o *shopifyOrder) financialStatus() string {
	switch {
	case !o.paid:
		return o.unpaidStatus
	case o.refunded > 0 && o.kept.money == 0 && o.due.money == 0:
		return "refunded"
	case o.refunded > 0:
		return "partially_refunded"
	case o.due.money > 0:
		return "partially_paid"
	}
	return "paid"
}

func (s *shopify) orderJSON(o *shopifyOrder) object {
	original, current := s.totals(o, false), s.totals(o, true)
	if s.goodwillLowersTotal {
		current.total = max(0, current.total-o.goodwill)
	}
	status, outstanding := o.financialStatus(), o.due.money-o.owed.money
	if status == "authorized" && !s.authorizedIsOutstanding {
		outstanding = 0
	}
	lines, shippingLines, codes, attributes, refunds := []object{}, []object{}, []object{}, []object{}, []object{}
	for _, l := range o.lines {
		lines = append(lines, s.lineJSON(o, l))
	}
	if o.shipping.money > 0 {
		shippingLines = append(shippingLines, s.shippingJSON(o))
	}
	for _, code := range o.codes {
		codes = append(codes, object{"code": code, "amount": s.currency.format(original.discounts / int64(len(o.codes))), "type": "percentage"})
	}
	if o.attribute != "" {
		attributes = append(attributes, object{"name": "turnout_click_id", "value": o.attribute})
	}
	for _, r := range o.refunds {
		refunds = append(refunds, s.refundJSON(o, r))
	}
	body := object{
		"id": o.number, "admin_graphql_api_id": "gid://shopify/Order/" + o.id, "name": fmt.Sprint("#", o.serial), "order_number": o.serial, "test": false,
		"created_at": s.time(o.created), "processed_at": s.time(o.created), "updated_at": s.time(o.updated), "cancelled_at": s.time(o.canceled),
		"currency": s.currency.code, "presentment_currency": o.presentment.code, "taxes_included": s.taxIncluded, "financial_status": status,
		"source_name": o.source, "payment_gateway_names": o.gateways, "customer": object{"id": o.buyer.id},
		"landing_site": nil, "note_attributes": attributes, "discount_codes": codes, "line_items": lines, "shipping_lines": shippingLines, "refunds": refunds,
		"total_outstanding": s.currency.format(outstanding), "total_tip_received": s.currency.format(original.tip),
		"total_shipping_price_set": s.moneySet(o, original.shipping), "current_shipping_price_set": s.moneySet(o, current.shipping),
		"original_total_duties_set": nil, "current_total_duties_set": nil,
	}
	if o.landing != "" {
		body["landing_site"] = "/products/mug?cid=" + o.landing + "&utm_source=partner"
	}
	if o.duties > 0 {
		body["duties_included"] = o.dutiesIncluded
		body["original_total_duties_set"], body["current_total_duties_set"] = s.moneySet(o, original.duties), s.moneySet(o, current.duties)
	}
	return s.withMoney(o, body, map[string]int64{
		"total_line_items_price": original.items, "total_discounts": original.discounts, "subtotal_price": original.subtotal,
		"total_tax": original.tax, "total_price": original.total, "current_total_discounts": current.discounts,
		"current_subtotal_price": current.subtotal, "current_total_tax": current.tax, "current_total_price": current.total,
	})
}

func (s *shopify) taxLines(o *shopifyOrder, tax int64) []object {
	if tax == 0 {
		return []object{}
	}
	return []object{s.withMoney(o, object{"title": "Tax", "rate": float64(s.taxRate) / 100}, map[string]int64{"price": tax})}
}

// lineJSON returns a line item. Its discounts and taxes are those of the original quantity.
func (s *shopify) lineJSON(o *shopifyOrder, l *line) object {
	price, tax := s.lineAmounts(l)
	allocations := []object{}
	if price < l.price {
		allocations = append(allocations, s.withMoney(o, object{"discount_application_index": 0}, map[string]int64{"amount": (l.price - price) * l.quantity}))
	}
	body := object{
		"id": l.id, "product_id": orNull(l.product), "title": "Mug", "quantity": l.quantity, "current_quantity": l.left(), "gift_card": l.giftCard,
		"taxable": l.isGoods(), "requires_shipping": l.isGoods(), "tax_lines": s.taxLines(o, tax*l.quantity), "discount_allocations": allocations,
	}
	if l.giftCard {
		body["title"] = "Gift card"
	} else if l.tip {
		body["title"] = "Tip"
	}
	body["name"] = body["title"]
	return s.withMoney(o, body, map[string]int64{"price": l.price, "total_discount": 0})
}

func (s *shopify) shippingJSON(o *shopifyOrder) object {
	price := s.shown(o.shipping)
	body := object{"id": o.number, "title": "Standard", "tax_lines": s.taxLines(o, o.shipping.tax())}
	return s.withMoney(o, body, map[string]int64{"price": price, "discounted_price": price})
}

func (s *shopify) refundJSON(o *shopifyOrder, r *shopifyRefund) object {
	items, adjustments, shippingLines, transactions := []object{}, []object{}, []object{}, []object{}
	for i, item := range r.items {
		price, tax := s.lineAmounts(item.line)
		subtotal := price * item.count
		if i == 0 && r.duties && o.dutiesIncluded {
			subtotal += o.duties
		}
		body := object{"line_item_id": item.id, "quantity": item.count, "restock_type": r.restock, "line_item": s.lineJSON(o, item.line)}
		s.withMoney(o, body, map[string]int64{"subtotal": subtotal, "total_tax": tax * item.count})
		// Unlike all other amounts, these two are JSON numbers.
		body["subtotal"], body["total_tax"] = json.Number(body["subtotal"].(string)), json.Number(body["total_tax"].(string))
		items = append(items, body)
	}
	adjust := func(kind, reason string, amount, tax int64) {
		body := object{"refund_id": r.id, "kind": kind, "reason": reason}
		adjustments = append(adjustments, s.withMoney(o, body, map[string]int64{"amount": amount, "tax_amount": tax}))
	}
	if r.shipping && s.shippingAdjustments {
		signs := []int64{-1}
		if r.wasPending && r.status == "success" {
			signs = []int64{-1, 1, -1}
		}
		for _, sign := range signs {
			adjust("shipping_refund", "Shipping refund", sign*o.shipping.goods, sign*o.shipping.tax())
		}
	}
	if r.shipping && s.shippingLines {
		shippingLines = append(shippingLines, object{"subtotal_amount_set": s.moneySet(o, o.shipping.goods), "shipping_line": s.shippingJSON(o)})
	}
	if r.discrepancy != 0 {
		adjust("refund_discrepancy", "Refund discrepancy", r.discrepancy, 0)
	}
	// Money that has not moved yet is a discrepancy, which a second one reverses when the refund succeeds.
	if r.wasPending {
		adjust("refund_discrepancy", "Refund discrepancy", r.money, 0)
	}
	if r.wasPending && r.status == "success" {
		adjust("refund_discrepancy", "Pending refund discrepancy", -r.money, 0)
	}
	if r.money > 0 {
		transactions = append(transactions, s.transactionJSON(o, r.transaction, "refund", r.gateway, r.status, r.money))
	}
	var duties int64
	if r.duties {
		duties = o.duties
	}
	body := object{
		"id": r.id, "order_id": o.number, "created_at": s.time(r.created), "processed_at": s.time(r.created), "refund_line_items": items,
		"order_adjustments": adjustments, "transactions": transactions, "total_duties_set": s.moneySet(o, duties),
	}
	if s.shippingLines {
		body["refund_shipping_lines"] = shippingLines
	}
	return body
}
