package storemodel

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"time"
)

// emitOrder sends the order, and its sub-orders if it has any.
func (w *woo) emitOrder(o *wooOrder, topic string) {
	o.updated = w.now
	if o.status == "completed" && o.completed.IsZero() {
		o.completed = w.now
	}
	w.emit(topic, w.orderJSON(o))
	for i, id := range o.subOrders {
		// A sub-order has the parent's status and coupons, but not its click.
		sub := *o
		sub.number, sub.via, sub.click, sub.lines, sub.refunds, sub.subOrders = id, "dokan", "", o.lines[i:i+1], nil, nil
		if i > 0 {
			sub.shipping = value{}
		}
		for _, r := range o.refunds {
			if r.line == o.lines[i] {
				sub.refunds = append(sub.refunds, r)
			}
		}
		body := w.orderJSON(&sub)
		body["parent_id"], body["meta_data"] = o.number, []object{wooMeta("_dokan_vendor_id", strconv.Itoa(i+2))}
		w.emit(topic, body)
	}
}

// emitSubscription sends the subscription that first started. It has the fields of an order, and the amounts of a renewal.
func (w *woo) emitSubscription(first *wooOrder, topic, status string) {
	sub := *first
	sub.number, sub.status, sub.updated, sub.codes, sub.refunds = first.subscription.id, status, w.now, nil, nil
	sub.lines = w.renewLines(first.lines, false)
	body := w.orderJSON(&sub)
	body["parent_id"], body["billing_period"], body["billing_interval"] = first.number, "day", "4"
	delete(body, "refunds")
	w.emit(topic, body)
}

func wooMeta(key, value string) object { return object{"key": key, "value": value} }

// orderJSON returns an order of the REST API, version 3. Only total includes tax, whatever the shop's prices do, and refunds change no total.
func (w *woo) orderJSON(o *wooOrder) object {
	shown, rate := w.currency, int64(1)
	if o.foreign {
		shown, rate = w.currency.presentment()
	}
	format := func(amount int64) string { return shown.format(amount * rate) }
	var items, undiscounted value // money includes the tax, and goods the gift cards
	lines := []object{}
	for _, l := range o.lines {
		full, unit, meta := w.taxed(l.price), l.unit, []object{}
		if l.giftCard {
			full = value{l.price, l.price}
			unit, meta = full, append(meta, wooMeta("wc_gc_giftcard_amount", format(l.price)))
		}
		full, unit = full.times(l.quantity), unit.times(l.quantity)
		items, undiscounted = items.plus(unit), undiscounted.plus(full)
		lines = append(lines, object{
			"id": l.id, "name": "Mug", "product_id": l.product, "quantity": l.quantity, "meta_data": meta,
			"subtotal": format(full.goods), "subtotal_tax": format(full.tax()), "total": format(unit.goods), "total_tax": format(unit.tax()),
		})
	}
	charge := func(list []object, key, name string, v value) []object {
		if v.money == 0 {
			return list
		}
		return append(list, object{key: name, "total": format(v.goods), "total_tax": format(v.tax())})
	}
	discounts, cart := undiscounted.minus(items), items.plus(o.fee).minus(o.discount)
	coupons, refunds := []object{}, []object{}
	for _, code := range o.codes {
		n := int64(len(o.codes))
		code = strings.ReplaceAll(strings.ToLower(code), "&", "&amp;")
		coupons = append(coupons, object{"code": code, "discount": format(discounts.goods / n), "discount_tax": format(discounts.tax() / n)})
	}
	for _, r := range o.refunds {
		refund := object{"id": r.id, "reason": r.reason, "total": format(-r.money)}
		if w.refundTax {
			refund["total_tax"] = format(-r.tax)
		}
		refunds = append(refunds, refund)
	}
	body := object{
		"id": o.number, "number": strconv.FormatInt(o.number, 10), "parent_id": 0, "status": o.status, "created_via": o.via, "customer_id": o.buyer.id,
		"currency": shown.code, "prices_include_tax": w.taxIncluded, "payment_method": o.gateway, "transaction_id": o.transaction,
		"discount_total": format(discounts.goods), "discount_tax": format(discounts.tax()), "cart_tax": format(cart.tax()),
		"shipping_total": format(o.shipping.goods), "shipping_tax": format(o.shipping.tax()),
		"total": format(cart.money + o.shipping.money - o.giftCard), "total_tax": format(cart.tax() + o.shipping.tax()),
		"line_items": lines, "coupon_lines": coupons, "refunds": refunds, "meta_data": o.metadata(), "gift_cards": []object{},
		"shipping_lines": charge([]object{}, "method_title", "Flat rate", o.shipping),
		"fee_lines":      charge(charge([]object{}, "name", "Handling", o.fee), "name", "Discount", o.discount.times(-1)),
	}
	if o.foreign {
		unit := int64(math.Pow10(w.currency.decimals))
		body["meta_data"] = append(o.metadata(),
			wooMeta("_wcpay_multi_currency_order_exchange_rate", format(unit)), wooMeta("_wcpay_multi_currency_order_default_currency", w.currency.code))
	}
	if o.giftCard > 0 {
		body["gift_cards"] = []object{{"id": o.buyer.id, "code": "ABCD-EFGH-IJKL-MNOP", "amount": json.Number(format(o.giftCard))}}
	}
	for name, t := range map[string]time.Time{"date_created": o.created, "date_modified": o.updated, "date_paid": o.paidAt, "date_completed": o.completed} {
		const layout = "2006-01-02T15:04:05"
		body[name], body[name+"_gmt"] = timeOrNull(t, w.zone, layout), timeOrNull(t, time.UTC, layout)
	}
	return body
}

func (o *wooOrder) metadata() []object {
	entry := "https://shop.example/"
	if o.click != "" {
		entry += "?cid=" + o.click
	}
	meta := []object{wooMeta("_wc_order_attribution_session_entry", entry)}
	if o.via == "subscription" {
		meta = append(meta, wooMeta("_subscription_renewal", strconv.FormatInt(o.subscription.id, 10)))
	}
	if o.subOrders != nil {
		meta = append(meta, wooMeta("has_sub_order", "1"))
	}
	return meta
}
