package storemodel

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// hiddenShopifyRenewal marks a renewal that could continue either of two orders, because an order names its customer but not its subscription.
const hiddenShopifyRenewal = "a Shopify renewal does not say which of the customer's orders it continues"

type shopify struct {
	*simulation
	orders []*shopifyOrder
	zone   *time.Location

	// A refund lists its shipping in order_adjustments before API version 2024-10, and in refund_shipping_lines since. Some have both.
	shippingAdjustments, shippingLines bool

	// The documentation leaves these open, so they vary between histories.
	authorizedIsOutstanding bool // whether total_outstanding includes an amount that is authorized but not captured
	goodwillLowersTotal     bool // whether a refund without items lowers current_total_price
}

type shopifyOrder struct {
	account
	number, serial             int64
	created, updated, canceled time.Time
	source, unpaidStatus       string
	gateways                   []string
	landing, attribute         string // click IDs in the landing page and in a cart attribute
	codes                      []string
	lines                      []*line
	shipping                   value
	duties                     int64
	shippingGone, dutiesGone   bool
	dutiesIncluded             bool   // whether the subtotal includes the duties
	cart                       string // the attribute at the time of the checkout
	presentment                currency
	rate                       int64
	refunds                    []*shopifyRefund
	refunded, goodwill         int64 // the money that went back, and the part of it that named nothing
	capturedPartly             bool
	subscription               *subscription // set in a subscription's first order
}

// A shopifyRefund records items that left an order, money that went back, or both.
type shopifyRefund struct {
	id, transaction  int64
	created          time.Time
	items            []shopifyRefundItem
	restock          string
	shipping, duties bool
	money            int64
	discrepancy      int64 // the value of what it names, minus its money
	gateway, status  string
	wasPending       bool
}

type shopifyRefundItem struct {
	*line
	count int64
}

// Shopify returns a random history of a Shopify store.
func Shopify(opts Options) History {
	s := &shopify{simulation: newSimulation(opts, 5_800_000_000_000)}
	s.zone = time.FixedZone("", pick(s.simulation, -5, 0, 9)*3600)
	s.shippingAdjustments = s.chance(60)
	s.shippingLines = !s.shippingAdjustments || s.chance(50)
	s.authorizedIsOutstanding, s.goodwillLowersTotal = s.chance(50), s.chance(50)

	type order = *shopifyOrder
	open := func(o order) bool { return o.canceled.IsZero() }
	editable := func(o order) bool {
		return open(o) && !o.hasGiftCard() && !(o.capturedPartly && o.due.money > 0) && (!o.paid || o.kept.money > 0)
	}
	extensible := func(o order) bool { return editable(o) && (o.paid || o.unpaidStatus == "pending") }
	refundable := func(o order) bool { return open(o) && o.balanced() }
	return run(s.simulation, &s.orders, s.checkout, []action[order]{
		{"pay", func(o order) bool { return open(o) && o.due.money > 0 }, s.payBalance},
		{"capture a part", func(o order) bool { return open(o) && !o.paid && o.due.money > 1 }, s.capturePart},
		{"let the authorization expire", func(o order) bool { return open(o) && !o.paid && o.unpaidStatus == "authorized" }, s.expire},
		{"add an item", extensible, func(o order) { s.edit(o, false, true) }},
		{"remove an item", func(o order) bool { return editable(o) && len(o.removable()) > 1 }, func(o order) { s.edit(o, true, false) }},
		{"exchange", func(o order) bool { return extensible(o) && len(o.removable()) > 0 }, func(o order) { s.edit(o, true, true) }},
		{"return an item for a cheaper one", func(o order) bool { return editable(o) && refundable(o) && len(o.removable()) > 0 }, s.returnForCheaper},
		{"discount", func(o order) bool { return editable(o) && o.discountable() != nil }, s.discount},
		{"refund what is owed", func(o order) bool { return o.owed.money > 0 }, s.refundOwed},
		{"refund items", func(o order) bool { return refundable(o) && len(o.removable()) > 0 }, s.refundItems},
		{"refund shipping", func(o order) bool { return refundable(o) && o.shippingRefundable(0) }, s.refundShipping},
		{"refund an amount", func(o order) bool { return open(o) && o.kept.money > 0 && o.owed.money == 0 }, s.refundAmount},
		{"refund everything", func(o order) bool { return refundable(o) && !o.hasGiftCard() }, s.refundEverything},
		{"cancel", func(o order) bool { return open(o) && !o.hasGiftCard() }, s.cancel},
		{"dispute", func(o order) bool { return o.balanced() && slices.Equal(o.gateways, []string{"shopify_payments"}) }, s.dispute},
		{"renew", func(o order) bool { return open(o) && o.subscription != nil }, s.renew},
		{"renew", func(o order) bool { return open(o) && o.subscription != nil }, s.renew},
		{"click after the order", func(o order) bool { return o.paid && o.attribute == "" && s.now.Sub(o.created) > day }, s.clickLate},
	})
}

func (o *shopifyOrder) hasGiftCard() bool {
	return slices.ContainsFunc(o.lines, func(l *line) bool { return l.giftCard })
}

// removable returns the lines of which a unit can leave the order without the shop owing more than it has.
func (o *shopifyOrder) removable() []*line {
	if !o.paid {
		return returnable(o.lines, math.MaxInt64)
	}
	return returnable(o.lines, o.kept.money+o.due.money-o.owed.money)
}

// discountable returns a line that is still whole, or nil.
func (o *shopifyOrder) discountable() *line {
	for _, l := range o.removable() {
		if l.returned == 0 && l.unit.money > 100 {
			return l
		}
	}
	return nil
}

// shippingRefundable reports whether the shipping can be refunded together with the given amount.
func (o *shopifyOrder) shippingRefundable(with int64) bool {
	return o.shipping.money > 0 && !o.shippingGone && o.shipping.money+with <= o.kept.money
}

func (s *shopify) newOrder(b *buyer, source string) *shopifyOrder {
	o := &shopifyOrder{number: s.newID(), serial: 1001 + int64(len(s.orders)), created: s.now, source: source, presentment: s.currency, rate: 1}
	o.id, o.buyer, o.gateways, o.unpaidStatus = strconv.FormatInt(o.number, 10), b, []string{"shopify_payments"}, "pending"
	s.orders = append(s.orders, o)
	return o
}

func (s *shopify) checkout(b *buyer) *shopifyOrder {
	// Most subscribers place no other order, since that can hide the partner of their renewals.
	isNew := !slices.ContainsFunc(s.orders, func(o *shopifyOrder) bool { return o.buyer == b })
	subscribed := slices.ContainsFunc(s.orders, func(o *shopifyOrder) bool { return o.buyer == b && o.subscription != nil })
	if subscribed {
		b = pick(s.simulation, s.buyers...)
	}
	o := s.newOrder(b, "web")
	var clicked string
	if s.chance(40) {
		clicked, o.landing = s.click(120, 61)
	}
	if s.chance(35) {
		clicked, o.attribute = s.click(60, 5)
	}
	o.cart = o.attribute
	o.codes = s.randomCodes()
	o.partner = s.partnerOf(clicked, o.codes...)
	free := s.chance(10)
	discount := 10 * int64(len(o.codes))
	if free {
		s.note("free")
		discount = 100
	}
	for range s.between(1, 3) {
		o.lines = append(o.lines, s.newLine(discount))
	}
	if s.chance(3) || isNew && len(s.buyers) > 1 && (s.chance(40) || free) {
		s.note("subscribes")
		o.subscription = &subscription{trial: free, paid: !free}
	}
	if !free {
		s.addExtras(o)
	}
	switch {
	case free || o.subscription != nil || o.hasGiftCard():
	case b.credit > 0:
		spent := min(b.credit, s.totals(o, false).total)
		s.note("spends credit of %s", s.currency.format(spent))
		b.credit -= spent
		o.gateways = []string{"gift_card", "shopify_payments"}
		if spent == s.totals(o, false).total {
			o.gateways = o.gateways[:1]
		}
	case s.chance(25):
		s.note("authorized only")
		o.unpaidStatus = "authorized"
		s.place(o, false)
		return o
	case s.chance(20):
		s.note("pays later")
		o.gateways = []string{"Bank Deposit"}
		s.place(o, false)
		return o
	}
	s.place(o, true)
	return o
}

// addExtras adds what is not goods to a new order, and chooses the buyer's currency.
func (s *shopify) addExtras(o *shopifyOrder) {
	o.shipping = s.randomShipping()
	if o.subscription == nil && s.chance(12) {
		card := s.newGiftCard()
		o.buyer.credit += card.price
		o.lines = append(o.lines, card)
		if s.chance(50) {
			o.lines, o.shipping = []*line{card}, value{}
		}
	}
	if s.chance(12) {
		s.note("tip")
		tip := s.between(100, 900)
		o.lines = append(o.lines, &line{id: s.newID(), quantity: 1, price: tip, unit: value{money: tip}, tip: true})
	}
	if s.chance(20) {
		o.presentment, o.rate = s.currency.presentment()
		s.note("pays in %s", o.presentment.code)
		if s.chance(50) {
			s.note("duties")
			o.duties = s.between(200, 1500)
			o.dutiesIncluded = s.chance(50)
		}
	}
}

// place books a new order, and announces it.
func (s *shopify) place(o *shopifyOrder, pay bool) {
	o.due = value{money: o.shipping.money + o.duties}
	for _, l := range o.lines {
		o.due = o.due.plus(l.unit.times(l.quantity))
	}
	total := o.due.money
	switch {
	case pay && total > 0 && o.gateways[0] == "shopify_payments" && s.chance(25):
		// Even with automatic capture, an order may first appear as authorized.
		o.unpaidStatus = "authorized"
		s.place(o, false)
		s.maybeWait()
		s.pay(o, total)
	case pay:
		o.collect(total)
		s.emitTransaction(o, "sale", "success", total)
		s.emitOrder(o, "orders/create", "orders/paid")
	case o.unpaidStatus == "authorized":
		s.emitTransaction(o, "authorization", "success", total)
		s.emitOrder(o, "orders/create")
	default:
		s.emitTransaction(o, "sale", "pending", total)
		s.emitOrder(o, "orders/create")
	}
}

func (s *shopify) pay(o *shopifyOrder, money int64) {
	kind := "sale"
	if o.unpaidStatus == "authorized" {
		kind = "capture"
	}
	o.collect(money)
	s.emitTransaction(o, kind, "success", money)
	if o.due.money == 0 {
		s.emitOrder(o, "orders/paid")
	} else {
		s.emitOrder(o)
	}
}

func (s *shopify) payBalance(o *shopifyOrder) {
	s.note("pays %s", s.currency.format(o.due.money))
	s.pay(o, o.due.money)
}

func (s *shopify) capturePart(o *shopifyOrder) {
	money := s.part(o.due.money)
	s.note("%s of %s", s.currency.format(money), s.currency.format(o.due.money))
	o.capturedPartly = true
	s.pay(o, money)
}

func (s *shopify) expire(o *shopifyOrder) {
	o.unpaidStatus, o.closed = "expired", true
	s.emitOrder(o)
}

// edit removes a unit from the order, adds a line, or both. Shopify records a removal as a refund without money.
func (s *shopify) edit(o *shopifyOrder, remove, add bool) {
	additions, removals := []object{}, []object{}
	if remove {
		l := pick(s.simulation, o.removable()...)
		s.note("removes %s", s.currency.format(l.unit.money))
		o.remove(l.unit)
		s.record(o, &shopifyRefund{items: []shopifyRefundItem{{l, 1}}, restock: "cancel"})
		removals = append(removals, object{"id": l.id, "delta": 1})
	}
	if add {
		l := s.newLine(0)
		s.note("adds %s", s.currency.format(l.unit.money*l.quantity))
		o.lines = append(o.lines, l)
		o.add(l.unit.times(l.quantity))
		additions = append(additions, object{"id": l.id, "delta": l.quantity})
	}
	s.finishEdit(o, additions, removals)
}

// returnForCheaper exchanges an item through a return, whose refund lists the item but pays back only the difference.
func (s *shopify) returnForCheaper(o *shopifyOrder) {
	returned, added := pick(s.simulation, o.removable()...), s.newLine(0)
	added.quantity = 1
	added.price = s.part(s.shown(returned.unit))
	added.unit = s.taxed(added.price)
	o.lines = append(o.lines, added)
	o.remove(returned.unit)
	o.add(added.unit)
	s.refund(o, &shopifyRefund{items: []shopifyRefundItem{{returned, 1}}, restock: "return"}, o.owed)
}

func (s *shopify) discount(o *shopifyOrder) {
	l := o.discountable()
	unit := s.taxed(s.shown(l.unit) * s.between(70, 95) / 100)
	difference := l.unit.minus(unit).times(l.quantity)
	s.note("%s off", s.currency.format(difference.money))
	l.unit = unit
	o.remove(difference)
	s.finishEdit(o, []object{}, []object{})
}

// finishEdit announces an edit, and often settles the balance at once.
func (s *shopify) finishEdit(o *shopifyOrder, additions, removals []object) {
	s.emit("orders/edited", object{"order_edit": object{
		"id": s.newID(), "order_id": o.number, "created_at": s.time(s.now), "line_items": object{"additions": additions, "removals": removals},
	}})
	s.emitOrder(o)
	if !o.paid || s.chance(50) {
		return
	}
	s.maybeWait()
	if o.due.money > 0 {
		s.payBalance(o)
	} else if o.owed.money > 0 {
		s.refundOwed(o)
	}
}

// record adds r to the order, and takes what it names off the order.
func (s *shopify) record(o *shopifyOrder, r *shopifyRefund) {
	r.id, r.transaction, r.created = s.newID(), s.newID(), s.now
	for _, item := range r.items {
		item.returned += item.count
	}
	o.shippingGone, o.dutiesGone = o.shippingGone || r.shipping, o.dutiesGone || r.duties
	o.refunds = append(o.refunds, r)
	s.emit("refunds/create", s.refundJSON(o, r))
}

// refund records r, and pays v back. Refunds of Shopify Payments may be pending at first, and then fail.
func (s *shopify) refund(o *shopifyOrder, r *shopifyRefund, v value, topics ...string) {
	s.note("pays back %s", s.currency.format(v.money))
	r.money, r.gateway, r.status = v.money, o.gateways[len(o.gateways)-1], "success"
	if s.chance(10) {
		s.note("as store credit")
		r.gateway = "shopify_store_credit"
		o.buyer.credit += v.money
	}
	if r.gateway == "shopify_payments" && s.chance(35) {
		s.note("pending")
		r.status, r.wasPending = "pending", true
	}
	s.record(o, r)
	if r.wasPending {
		s.emitOrder(o, topics...)
		topics = nil
		s.wait(pick(s.simulation, 5*time.Second, 2*day))
		r.status = "success"
		if s.chance(25) {
			s.note("fails")
			r.status, o.closed = "failure", true
		}
	}
	if r.status == "success" {
		o.giveBack(v)
		o.refunded += v.money
		o.goodwill -= r.discrepancy
		o.owed = value{}
	}
	s.emit("order_transactions/create", s.transactionJSON(o, r.transaction, "refund", r.gateway, r.status, r.money))
	s.emitOrder(o, topics...)
}

func (s *shopify) refundOwed(o *shopifyOrder) { s.refund(o, &shopifyRefund{}, o.owed) }

func (s *shopify) refundItems(o *shopifyOrder) {
	l := pick(s.simulation, o.removable()...)
	count := s.between(1, min(l.left(), o.kept.money/l.unit.money))
	r, v := &shopifyRefund{items: []shopifyRefundItem{{l, count}}, restock: pick(s.simulation, "return", "no_restock", "cancel")}, l.unit.times(count)
	if o.shippingRefundable(v.money) && s.chance(30) {
		s.note("with shipping")
		r.shipping = true
		v.money += o.shipping.money
	}
	s.refund(o, r, v)
}

func (s *shopify) refundShipping(o *shopifyOrder) {
	s.refund(o, &shopifyRefund{shipping: true}, value{money: o.shipping.money})
}

func (s *shopify) refundAmount(o *shopifyOrder) {
	money := s.part(o.kept.money / 2)
	s.refund(o, &shopifyRefund{discrepancy: -money}, o.share(o.kept, money))
}

// everything returns a refund that names all that is left of the order.
func (o *shopifyOrder) everything(restock string) *shopifyRefund {
	r := &shopifyRefund{restock: restock, shipping: o.shipping.money > 0 && !o.shippingGone, duties: o.duties > 0 && !o.dutiesGone}
	for _, l := range o.lines {
		if l.left() > 0 {
			r.items = append(r.items, shopifyRefundItem{l, l.left()})
		}
	}
	return r
}

func (s *shopify) refundEverything(o *shopifyOrder) {
	r := o.everything("return")
	r.discrepancy = o.goodwill
	s.refund(o, r, o.kept)
}

// cancel cancels the order. If it is not refunded, the events show that the shop still has the money, so the revenue stays.
func (s *shopify) cancel(o *shopifyOrder) {
	r := o.everything("cancel")
	o.canceled, o.due, o.owed = s.now, value{}, o.kept
	if o.kept.money > 0 && s.chance(60) {
		r.discrepancy = o.goodwill
		s.refund(o, r, o.kept, "orders/cancelled")
		return
	}
	s.note("without a refund")
	if !o.paid {
		o.unpaidStatus = "voided"
		s.emitTransaction(o, "void", "success", s.totals(o, true).total)
	}
	s.record(o, r)
	s.emitOrder(o, "orders/cancelled")
}

// dispute opens and decides a chargeback, which leaves no trace in the order itself.
func (s *shopify) dispute(o *shopifyOrder) {
	money := o.kept.money
	if s.chance(40) {
		money = s.part(money)
	}
	body := object{
		"id": s.newID(), "order_id": o.number, "type": "chargeback", "amount": o.presentment.format(money * o.rate), "currency": o.presentment.code,
		"reason": "fraudulent", "status": "needs_response", "initiated_at": s.time(s.now), "finalized_on": nil,
	}
	s.emit("disputes/create", body)
	s.wait(4 * day)
	status := pick(s.simulation, "won", "lost", "lost", "accepted")
	s.note("%s %s", status, s.currency.format(money))
	if status != "won" {
		o.giveBack(o.share(o.kept, money))
		o.closed = true
	}
	body["status"], body["finalized_on"] = status, s.time(s.now)
	s.emit("disputes/update", body)
}

func (s *shopify) renew(first *shopifyOrder) {
	s.wait(4 * day)
	sub := first.subscription
	o := s.newOrder(first.buyer, pick(s.simulation, "subscription_contract", "subscription_contract_checkout_one"))
	s.note("order %s", o.id)
	if !sub.trial && s.chance(50) {
		o.codes = first.codes
	}
	o.lines, o.shipping, o.presentment, o.rate = s.renewLines(first.lines, len(o.codes) > 0), first.shipping, first.presentment, first.rate
	o.partner, o.renewal, sub.paid = first.partner, sub.paid, true
	if s.chance(50) {
		o.attribute = first.cart
	}
	for _, other := range s.orders {
		rival := other != first && other.buyer == o.buyer && other.source == "web" && other.paid
		if o.attribute != "" && !sub.trial && !s.CouponWins && first.created.Sub(other.created) > 2*time.Hour {
			continue // The renewal repeats a click that came after the rival.
		}
		if rival && (other.partner != o.partner || sub.trial) {
			o.hidden = hiddenShopifyRenewal
		}
	}
	s.place(o, true)
}

// clickLate has an app write a new click into the attributes of an old order, which changes nothing in the books.
func (s *shopify) clickLate(o *shopifyOrder) {
	_, o.attribute = s.click(60, 5)
	s.emitOrder(o)
}
