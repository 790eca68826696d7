package storemodel

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// These are the reasons for which WooCommerce's events cannot show an order's revenue.
const (
	hiddenWooRefund  = "a WooCommerce refund shows its amount, but not what it was for"
	hiddenWooPayment = "a WooCommerce order shows its status, but not how much was paid"
	hiddenWooDispute = "a WooCommerce order does not show how much of it was disputed"
)

type woo struct {
	*simulation
	orders    []*wooOrder
	zone      *time.Location
	refundTax bool // whether refunds have total_tax, as in recent versions
}

type wooOrder struct {
	account
	number                              int64
	created, updated, paidAt, completed time.Time
	status, gateway, via, transaction   string
	clicked, click                      string // the partner and ID of the click in the session's landing page
	codes                               []string
	lines                               []*line
	shipping, fee                       value
	discount                            value // given by hand, as a negative fee
	giftCard                            int64 // the amount paid with a gift card, by which the order's total is lower
	shippingLeft, feeLeft               int64 // what can still be refunded of each, with tax
	refunds                             []wooRefund
	foreign                             bool          // whether the buyer pays in another currency, through WooPayments
	subOrders                           []int64       // in a marketplace, one for each line
	subscription                        *subscription // set in all orders of a subscription
}

type wooRefund struct {
	id, money, tax int64
	reason         string
	line           *line // the only line that it names, if any
}

// WooCommerce returns a random history of a WooCommerce store that has the Subscriptions, Deposits and Gift Cards extensions, the Dokan
// marketplace, the Stripe gateway, and WooPayments' currencies.
func WooCommerce(opts Options) History {
	w := &woo{simulation: newSimulation(opts, 1000)}
	w.zone, w.refundTax = time.FixedZone("", pick(w.simulation, -5, 0, 9)*3600), w.chance(50)

	type order = *wooOrder
	simple := func(o order) bool { return o.subOrders == nil && o.giftCard == 0 && !o.hasGiftCard() }
	editable := func(o order) bool { return simple(o) && !o.paid && o.subscription == nil }
	refundable := func(o order) bool { return o.balanced() && o.giftCard == 0 && !o.hasGiftCard() }
	hasItems := func(o order) bool { return refundable(o) && len(returnable(o.lines, o.kept.money)) > 0 }
	hasShipping := func(o order) bool { return refundable(o) && o.shippingLeft > 1 && o.shippingLeft <= o.kept.money }
	subscribed := func(o order) bool {
		return o.subscription != nil && o.via != "subscription" && !o.subscription.canceled
	}
	return run(w.simulation, &w.orders, w.checkout, []action[order]{
		{"pay", func(o order) bool { return o.due.money > 0 }, w.pay},
		{"pay", func(o order) bool { return !o.paid }, w.pay},
		{"fail to pay", func(o order) bool { return o.status == "pending" && !o.paid }, func(o order) { w.setStatus(o, "failed") }},
		{"complete", func(o order) bool { return o.balanced() && o.status != "completed" }, func(o order) { w.setStatus(o, "completed") }},
		{"set a custom status", func(o order) bool { return !o.paid || o.balanced() }, w.setCustomStatus},
		{"add an item", func(o order) bool { return editable(o) || simple(o) && o.balanced() }, w.addItem},
		{"remove an item", func(o order) bool { return editable(o) && len(o.lines) > 1 && o.discount.money == 0 }, w.removeItem},
		{"exchange", func(o order) bool { return simple(o) && hasItems(o) && len(returnable(o.lines, math.MaxInt64)) > 1 }, w.exchange},
		{"discount", func(o order) bool { return editable(o) && o.discount.money == 0 }, w.giveDiscount},
		{"replace the coupon", func(o order) bool { return len(o.codes) > 0 && (editable(o) || simple(o) && o.balanced()) }, w.replaceCoupon},
		{"refund items", hasItems, w.refundItems},
		{"refund shipping", hasShipping, w.refundShipping},
		{"refund an amount", func(o order) bool { return refundable(o) && o.kept.money > 1 }, w.refundAmount},
		{"refund everything", refundable, w.refundEverything},
		{"cancel", func(o order) bool { return o.giftCard == 0 && !o.hasGiftCard() }, w.cancel},
		{"pay the balance of a deposit", func(o order) bool { return simple(o) && o.balanced() && o.subscription == nil }, w.payBalance},
		{"trash", simple, w.trash},
		{"dispute", func(o order) bool { return simple(o) && o.balanced() && o.gateway == "stripe" }, w.dispute},
		{"renew", subscribed, w.renew},
		{"renew", subscribed, w.renew},
		{"renew", subscribed, w.renew},
		{"end the subscription", subscribed, w.unsubscribe},
	})
}

func (o *wooOrder) hasGiftCard() bool {
	return slices.ContainsFunc(o.lines, func(l *line) bool { return l.giftCard })
}

func (w *woo) newOrder(b *buyer, via string) *wooOrder {
	o := &wooOrder{number: w.newID(), created: w.now, status: "pending", gateway: "stripe", via: via}
	o.id, o.buyer = strconv.FormatInt(o.number, 10), b
	w.orders = append(w.orders, o)
	return o
}

// bookTotal books all of a new order as due.
func (o *wooOrder) bookTotal() {
	o.shippingLeft, o.feeLeft = o.shipping.money, o.fee.money
	o.due = value{money: o.shipping.money + o.fee.money}
	for _, l := range o.lines {
		o.due = o.due.plus(l.unit.times(l.quantity))
	}
}

func (w *woo) checkout(b *buyer) *wooOrder {
	o := w.newOrder(b, pick(w.simulation, "checkout", "store-api"))
	if o.via == "store-api" && w.chance(50) {
		w.note("opened the checkout earlier")
		o.created = w.now.Add(-150 * time.Minute)
	}
	if w.chance(20) {
		w.note("pays in another currency")
		o.foreign = true
	}
	if w.chance(50) {
		o.clicked, o.click = w.click(120, 5)
	}
	o.codes = w.randomCodes()
	o.partner = w.partnerOf(o.clicked, o.codes...)
	discount, free := 10*int64(len(o.codes)), w.chance(10)
	if free {
		w.note("free")
		discount = 100
	} else {
		o.shipping = w.randomShipping()
	}
	for range w.between(1, 3) {
		o.lines = append(o.lines, w.newLine(discount))
	}
	payNow := w.chooseKind(o, free)
	o.bookTotal()
	if o.giftCard = min(o.giftCard, o.due.money); o.giftCard > 0 {
		w.note("spends a gift card for %s", w.currency.format(o.giftCard))
		b.credit -= o.giftCard
	}

	// The payload is built when a webhook is delivered, so order.created may already show the result of the checkout.
	early := w.chance(60)
	if early {
		w.emitOrder(o, "order.created")
		w.maybeWait()
	}
	switch {
	case payNow:
		w.markPaid(o)
	case o.gateway == "cod":
		o.status, o.promised = "processing", true
	case o.gateway == "bacs" || w.chance(50): // a card that is only authorized is on hold, too
		o.status = "on-hold"
	}
	if !early {
		w.emitOrder(o, "order.created")
	}
	w.emitOrder(o, "order.updated")
	if o.subscription != nil {
		w.emitSubscription(o, "subscription.created", "pending")
		w.emitSubscription(o, "subscription.updated", "active")
	}
	return o
}

// chooseKind decides what is special about a new order, and reports whether it is paid at once.
func (w *woo) chooseKind(o *wooOrder, free bool) bool {
	switch {
	case w.chance(20) || free && w.chance(50):
		w.note("subscribes")
		o.subscription = &subscription{id: w.newID(), trial: free, paid: !free}
	case free:
	case o.buyer.credit > 0:
		o.giftCard = o.buyer.credit
	case w.chance(10):
		card := w.newGiftCard()
		o.buyer.credit += card.price
		o.lines = append(o.lines, card)
		if w.chance(50) {
			o.lines, o.shipping = []*line{card}, value{}
		}
	case len(o.lines) > 1 && w.chance(20):
		w.note("split into sub-orders")
		for range o.lines {
			o.subOrders = append(o.subOrders, w.newID())
		}
	case w.chance(45):
		o.gateway = pick(w.simulation, "stripe", "bacs", "cod")
		w.note("pays later by %s", o.gateway)
		if o.gateway == "cod" {
			o.fee = w.taxed(300)
		}
		return false
	case w.chance(25):
		w.note("fee")
		o.fee = w.taxed(w.between(100, 900))
	}
	return true
}

// markPaid books the payment of all that is due. Cash on delivery is paid only when the order is completed.
func (w *woo) markPaid(o *wooOrder) {
	if !o.paid {
		o.paidAt = w.now
	}
	if o.gateway == "stripe" && o.due.money > o.giftCard {
		o.transaction = "ch_" + strconv.FormatInt(w.newID(), 10)
	}
	o.collect(o.due.money)
	o.status = "processing"
	if o.gateway == "cod" {
		o.status = "completed"
	}
}

func (w *woo) pay(o *wooOrder) {
	w.note("pays %s", w.currency.format(o.due.money))
	if o.via == "subscription" && !o.paid {
		o.renewal, o.subscription.paid = o.subscription.paid, true
	}
	w.markPaid(o)
	w.emitOrder(o, "order.updated")
}

// payBalance takes what o has paid to be a deposit. The rest is paid through a further order, which names o as its parent.
func (w *woo) payBalance(o *wooOrder) {
	rest := &wooOrder{number: w.newID(), created: w.now, status: "pending", gateway: "stripe", via: "wc_deposits", foreign: o.foreign}
	rest.buyer = o.buyer
	rest.lines = []*line{w.newLine(0)}
	rest.bookTotal()
	emit := func(topic string) {
		rest.updated = w.now
		body := w.orderJSON(rest)
		body["parent_id"] = o.number
		w.emit(topic, body)
	}
	emit("order.created")
	w.wait(day)
	w.markPaid(rest)
	emit("order.updated")
	o.kept = o.kept.plus(rest.kept)
	o.closed = true
}

func (w *woo) setStatus(o *wooOrder, status string) {
	o.status = status
	w.emitOrder(o, "order.updated")
}

func (w *woo) setCustomStatus(o *wooOrder) {
	status := pick(w.simulation, "shipped", "in-production")
	w.note("%s", status)
	if !o.paid && o.gateway == "bacs" && w.chance(15) {
		// WooCommerce sets date_paid only when an order reaches processing or completed.
		w.note("after a bank transfer")
		o.collect(o.due.money)
		o.hidden, o.closed = hiddenWooPayment, true
	}
	w.setStatus(o, status)
}

// addItem adds a line. Only orders that are pending or on hold can be edited, so a paid order goes back to one of these.
func (w *woo) addItem(o *wooOrder) {
	if o.paid {
		w.setStatus(o, pick(w.simulation, "pending", "on-hold"))
		w.wait(time.Minute)
	}
	l := w.newLine(0)
	w.note("adds %s", w.currency.format(l.unit.money*l.quantity))
	o.lines = append(o.lines, l)
	o.add(l.unit.times(l.quantity))
	w.emitOrder(o, "order.updated")
	switch {
	case o.paid && w.chance(50):
		w.maybeWait()
		w.pay(o)
	case o.paid && w.chance(8):
		w.note("ships it unpaid")
		w.wait(time.Minute)
		o.hidden, o.closed = hiddenWooPayment, true
		w.setStatus(o, "processing")
	}
}

func (w *woo) removeItem(o *wooOrder) {
	l := o.lines[0]
	w.note("removes %s", w.currency.format(l.unit.money*l.quantity))
	o.lines = o.lines[1:]
	o.remove(l.unit.times(l.quantity))
	w.emitOrder(o, "order.updated")
}

// exchange refunds items and adds others, since WooCommerce has no exchanges of its own.
func (w *woo) exchange(o *wooOrder) {
	w.refundItems(o)
	if !o.closed {
		w.wait(time.Minute)
		w.addItem(o)
	}
}

func (w *woo) giveDiscount(o *wooOrder) {
	o.discount = w.taxed(w.between(100, 500))
	w.note("%s off", w.currency.format(o.discount.money))
	o.remove(o.discount)
	w.emitOrder(o, "order.updated")
}

// replaceCoupon replaces the first coupon with another of the same value.
func (w *woo) replaceCoupon(o *wooOrder) {
	status := o.status
	if o.paid {
		w.note("after payment")
		w.setStatus(o, "on-hold")
		w.wait(time.Minute)
	}
	o.codes = slices.Compact(append(slices.Clone(o.codes[1:]), w.randomCode("SUMMER10")))
	if !o.paid {
		o.partner = w.partnerOf(o.clicked, o.codes...)
	}
	w.setStatus(o, status)
}

// explanations calls yield with the value of each combination of whole units, the shipping and the fee that can still be refunded.
func (o *wooOrder) explanations(lines []*line, sum value, yield func(value)) {
	if len(lines) == 0 {
		for _, extra := range []int64{0, o.shippingLeft, o.feeLeft, o.shippingLeft + o.feeLeft} {
			yield(sum.plus(value{money: extra}))
		}
		return
	}
	for n := range lines[0].left() + 1 {
		o.explanations(lines[1:], sum.plus(lines[0].unit.times(n)), yield)
	}
}

// refund records r, pays v back, and reports whether the money arrived. An amount that equals the price of some items or of the shipping is
// taken to be for those, and any other amount to name nothing. The order is hidden if that reading can be wrong.
func (w *woo) refund(o *wooOrder, r wooRefund, v value) bool {
	w.note("pays back %s", w.currency.format(v.money))
	r.id, r.money = w.newID(), v.money
	o.refunds = slices.Insert(o.refunds, 0, r)
	if v.money == o.kept.money {
		o.giveBack(o.kept)
		o.closed = true
		w.setStatus(o, "refunded")
		return true
	}
	w.emitOrder(o, "order.updated")
	if o.subOrders == nil && w.chance(12) {
		w.note("fails, and is deleted")
		w.wait(2 * day)
		o.refunds = o.refunds[1:]
		w.emitOrder(o, "order.updated")
		return false
	}
	o.explanations(o.lines, value{}, func(other value) {
		if other.money == v.money && other.goods != v.goods {
			o.hidden = hiddenWooRefund
		}
	})
	o.giveBack(v)
	return true
}

func (w *woo) refundItems(o *wooOrder) {
	l := pick(w.simulation, returnable(o.lines, o.kept.money)...)
	count := w.between(1, min(l.left(), o.kept.money/l.unit.money))
	v := l.unit.times(count)
	r := wooRefund{tax: v.tax(), line: l}
	var shipping int64
	if o.shippingLeft == o.shipping.money && o.shippingLeft > 0 && o.subOrders == nil && v.money+o.shippingLeft <= o.kept.money && w.chance(25) {
		w.note("with shipping")
		shipping = o.shippingLeft
		r.tax += o.shipping.tax()
	}
	if w.refund(o, r, v.plus(value{money: shipping})) {
		l.returned += count
		o.shippingLeft -= shipping
	}
}

func (w *woo) refundShipping(o *wooOrder) {
	money := o.shippingLeft
	if w.chance(8) {
		w.note("a part of it")
		money /= 2
	}
	if w.refund(o, wooRefund{tax: divide(o.shipping.tax()*money, o.shipping.money)}, value{money: money}) {
		o.shippingLeft -= money
		if money < o.shipping.money {
			o.hidden = hiddenWooRefund
		}
	}
}

func (w *woo) refundAmount(o *wooOrder) {
	w.refund(o, wooRefund{reason: "Arrived late"}, o.share(o.kept, w.part(o.kept.money/2)))
}

// refundEverything refunds the rest, as WooCommerce does when the status is set to refunded.
func (w *woo) refundEverything(o *wooOrder) {
	w.refund(o, wooRefund{reason: "Order fully refunded."}, o.kept)
}

// cancel cancels the order. WooCommerce moves no money then, so the revenue stays unless the shop also refunds it.
func (w *woo) cancel(o *wooOrder) {
	if o.balanced() && w.chance(40) {
		w.refundEverything(o)
		w.maybeWait()
	} else {
		w.note("without a refund in WooCommerce")
	}
	o.closed, o.promised = true, false
	w.setStatus(o, "cancelled")
}

// trash moves the order to the trash, where it doesn't count, and sometimes restores it.
func (w *woo) trash(o *wooOrder) {
	w.emit("order.deleted", object{"id": o.number})
	if w.chance(60) {
		o.closed, o.promised, o.kept = true, false, value{}
		return
	}
	w.note("restored")
	w.wait(day)
	w.emitOrder(o, "order.restored")
	w.emitOrder(o, "order.updated")
}

// dispute follows the Stripe gateway, which puts a disputed order on hold, and marks it as failed if the dispute is lost.
func (w *woo) dispute(o *wooOrder) {
	status := o.status
	w.setStatus(o, "on-hold")
	w.wait(4 * day)
	if w.chance(40) {
		w.note("won")
		w.setStatus(o, status)
		return
	}
	money := o.kept.money
	if w.chance(10) {
		money, o.hidden = w.part(money), hiddenWooDispute
	}
	w.note("lost %s", w.currency.format(money))
	o.giveBack(o.share(o.kept, money))
	o.closed = true
	w.setStatus(o, "failed")
}

func (w *woo) renew(first *wooOrder) {
	w.wait(4 * day)
	o := w.newOrder(first.buyer, "subscription")
	w.note("order %s", o.id)
	o.subscription, o.partner, o.renewal = first.subscription, first.partner, first.subscription.paid
	if w.chance(50) {
		o.click = first.click // Subscriptions copies the first order's metadata
	}
	o.lines, o.shipping = w.renewLines(first.lines, false), first.shipping
	o.bookTotal()
	w.emitSubscription(first, "subscription.updated", "on-hold")
	w.emitOrder(o, "order.created")
	w.maybeWait()
	if w.chance(15) {
		w.note("the payment fails")
		w.setStatus(o, "failed")
		return
	}
	w.pay(o)
	w.emitSubscription(first, "subscription.updated", "active")
}

func (w *woo) unsubscribe(first *wooOrder) {
	first.subscription.canceled = true
	w.emitSubscription(first, "subscription.updated", "cancelled")
}
