package storemodel

import "fmt"

type stripe struct {
	*simulation
	payments []*stripePayment
	version  string
	basil    bool // whether the API version is 2025-03-31 or later
}

// A stripePayment is a Checkout session, an invoice, or both, with the charge that pays it.
type stripePayment struct {
	account
	session, invoice, intent, charge string
	created, paidAt, chargedAt       int64
	click, metadata                  string // click IDs in client_reference_id and in the metadata
	discount                         *stripeDiscount
	price                            int64 // before discounts, as the shop shows it
	items, shipping                  value
	method                           string // "card", "manual" for a later capture, "debit" for a slow method, or "outside" of Stripe
	foreign                          bool   // whether Adaptive Pricing showed another currency
	reason                           string // the invoice's billing_reason
	startingBalance, endingBalance   int64  // negative if the customer has credit
	creditedBefore, creditedAfter    int64  // the sums of credit notes before and after the payment
	authorized, captured, refunded   int64  // the charge's amounts
	returnable                       int64  // what can still be refunded or credited
	subscription                     *stripeSubscription
}

type stripeSubscription struct {
	subscription
	first    *stripePayment
	latest   *stripePayment
	discount *stripeDiscount
}

type stripeDiscount struct{ id, code string }

// Stripe returns a random history of a Stripe account that uses Checkout, subscriptions and invoices.
func Stripe(opts Options) History {
	s := &stripe{simulation: newSimulation(opts, 1_000_000_000)}
	s.version = pick(s.simulation, "2025-02-24.acacia", "2025-02-24.acacia", "2025-06-30.basil", "2026-07-29.dahlia")
	s.basil = s.version >= "2025-03-31"

	type payment = *stripePayment
	openInvoice := func(p payment) bool { return !p.paid && p.session == "" }
	authorized := func(p payment) bool { return !p.paid && p.method == "manual" }
	refundable := func(p payment) bool { return p.returnable > 0 && p.charge != "" }
	active := func(p payment) bool {
		return p.subscription != nil && !p.subscription.canceled && p.subscription.latest.paid
	}
	paying := func(p payment) bool { return active(p) && p.subscription.paid }
	return run(s.simulation, &s.payments, s.create, []action[payment]{
		{"pay", openInvoice, s.payInvoice},
		{"pay", openInvoice, s.payInvoice},
		{"credit before payment", openInvoice, s.creditBefore},
		{"void", openInvoice, s.void},
		{"settle the debit", func(p payment) bool { return !p.paid && p.method == "debit" }, s.settleDebit},
		{"capture", authorized, func(p payment) { s.capture(p, p.authorized) }},
		{"capture a part", authorized, func(p payment) { s.capture(p, s.part(p.authorized)) }},
		{"cancel the authorization", authorized, s.release},
		{"refund an amount", refundable, func(p payment) { s.refund(p, s.part(p.returnable), true) }},
		{"refund everything", refundable, func(p payment) { s.refund(p, p.returnable, true) }},
		{"credit after payment", func(p payment) bool { return p.returnable > 0 && p.invoice != "" }, s.creditAfter},
		{"grant customer balance", func(p payment) bool { return p.subscription != nil }, s.grantBalance},
		{"dispute", refundable, s.dispute},
		{"renew", active, s.renew},
		{"renew", active, s.renew},
		{"renew", active, s.renew},
		{"change the plan", paying, s.changePlan},
		{"replace the coupon", paying, s.replaceCoupon},
		{"end the subscription", active, s.unsubscribe},
	})
}

func (s *stripe) id(prefix string) string { return fmt.Sprint(prefix, "_", s.newID()) }

func (p *stripePayment) total() int64 { return p.items.money + p.shipping.money }

// newPayment books a payment as due. A discount takes 10 % off the price.
func (s *stripe) newPayment(b *buyer, price int64, shipping value, discount *stripeDiscount) *stripePayment {
	p := &stripePayment{created: s.now.Unix(), price: price, shipping: shipping, discount: discount, method: "card"}
	if discount != nil {
		price -= divide(price, 10)
	}
	p.buyer, p.items = b, s.taxed(price)
	p.due = value{p.items.goods, p.total()}
	s.payments = append(s.payments, p)
	return p
}

func (s *stripe) newDiscount() *stripeDiscount {
	return &stripeDiscount{id: s.id("di"), code: s.randomCode("promo_unowned")}
}

func (s *stripe) create(b *buyer) *stripePayment {
	var clicked, click, code string
	var discount *stripeDiscount
	if s.chance(55) {
		clicked, click = s.click(120, 5)
	}
	if s.chance(50) {
		discount = s.newDiscount()
		code = discount.code
	}
	kind, shipping := pick(s.simulation, "checkout", "checkout", "subscription", "subscription", "invoice"), value{}
	if kind != "subscription" {
		shipping = s.randomShipping()
	}
	s.note("%s", kind)
	p := s.newPayment(b, s.randomPrice(), shipping, discount)
	p.partner = s.partnerOf(clicked, code)
	if kind == "checkout" || kind == "subscription" && b.credit == 0 && s.chance(60) {
		p.session, p.click, p.foreign = s.id("cs_live"), click, s.basil && s.chance(20)
	} else {
		p.metadata = click
	}
	switch kind {
	case "checkout":
		s.checkout(p)
	case "subscription":
		s.subscribe(p)
	default:
		s.sendInvoice(p)
	}
	return p
}

// checkout completes a Checkout session in payment mode.
func (s *stripe) checkout(p *stripePayment) {
	s.emitDiscount("customer.discount.created", p, p.discount)
	if p.discount != nil && s.chance(15) {
		s.note("free")
		p.id, p.items, p.shipping, p.due, p.paid = p.session, value{}, value{}, value{}, true
		s.emitObject("checkout.session.completed", s.sessionJSON(p))
		return
	}
	p.method = pick(s.simulation, "card", "card", "card", "manual", "manual", "debit")
	s.note("%s", p.method)
	s.startCharge(p)
	p.id = p.intent
	switch p.method {
	case "manual":
		s.emitObject("charge.succeeded", s.chargeJSON(p, "succeeded"))
		s.emitObject("payment_intent.amount_capturable_updated", s.intentJSON(p, "requires_capture"))
	case "debit":
		s.emitObject("charge.pending", s.chargeJSON(p, "pending"))
		s.emitObject("payment_intent.processing", s.intentJSON(p, "processing"))
	default:
		if s.chance(30) {
			s.note("with an invoice")
			p.invoice, p.reason = s.id("in"), "manual"
			p.id = p.invoice
		}
		s.receive(p, p.authorized, "charge.succeeded")
	}
	s.maybeWait()
	s.emitObject("checkout.session.completed", s.sessionJSON(p))
	if p.invoice != "" {
		s.emitPaid(p)
	}
}

func (s *stripe) startCharge(p *stripePayment) {
	p.intent, p.charge, p.authorized, p.chargedAt = s.id("pi"), s.id("ch"), p.due.money, s.now.Unix()
}

// receive books that the charge brought in money, and announces that under topic.
func (s *stripe) receive(p *stripePayment, money int64, topic string) {
	p.collect(money)
	p.captured, p.returnable, p.paidAt = money, money, s.now.Unix()
	s.emitObject(topic, s.chargeJSON(p, "succeeded"))
	s.emitObject("payment_intent.succeeded", s.intentJSON(p, "succeeded"))
}

func (s *stripe) settleDebit(p *stripePayment) {
	if s.chance(70) {
		s.receive(p, p.authorized, "charge.succeeded")
		s.emitObject("checkout.session.async_payment_succeeded", s.sessionJSON(p))
		return
	}
	s.note("fails")
	p.closed = true
	s.emitObject("charge.failed", s.chargeJSON(p, "failed"))
	s.emitObject("payment_intent.payment_failed", s.intentJSON(p, "requires_payment_method"))
	s.emitObject("checkout.session.async_payment_failed", s.sessionJSON(p))
}

// capture captures money, and releases the rest. Before 2025-03-31, Stripe reports the rest as a refund.
func (s *stripe) capture(p *stripePayment, money int64) {
	s.note("%s of %s", s.currency.format(money), s.currency.format(p.authorized))
	if !s.basil {
		p.refunded = p.authorized - money
	}
	s.receive(p, money, "charge.captured")
	if p.refunded > 0 {
		s.emitRefund(p, s.refundJSON(p, p.refunded, "succeeded"))
	}
}

func (s *stripe) release(p *stripePayment) {
	p.closed = true
	if !s.basil {
		p.refunded = p.authorized
		s.emitRefund(p, s.refundJSON(p, p.refunded, "succeeded"))
	}
	s.emitObject("payment_intent.canceled", s.intentJSON(p, "canceled"))
}

// refund pays money back, and returns the refund's ID. The charge counts a refund from its start, and stops counting it if it fails.
func (s *stripe) refund(p *stripePayment, money int64, mayFail bool) any {
	s.note("pays back %s", s.currency.format(money))
	p.refunded += money
	refund := s.refundJSON(p, money, pick(s.simulation, "succeeded", "succeeded", "pending"))
	s.emitRefund(p, refund)
	fails := mayFail && s.chance(15)
	if fails || refund["status"] == "pending" {
		s.wait(2 * day)
		refund["status"] = "succeeded"
		if fails {
			refund["status"], refund["failure_reason"] = "failed", "expired_or_canceled_card"
		}
		s.emitObject("refund.updated", refund)
		s.emitObject("charge.refund.updated", refund)
	}
	if fails {
		s.note("fails")
		p.refunded -= money
		s.emitObject("refund.failed", refund)
	} else {
		p.giveBack(p.share(p.kept, money))
		p.returnable -= money
	}
	return refund["id"]
}

// dispute opens and decides a dispute. Its amount may be the whole charge, even if a part was refunded.
func (s *stripe) dispute(p *stripePayment) {
	money, outcome := p.captured, pick(s.simulation, "won", "lost", "lost", "warning_closed")
	if s.chance(40) {
		money = s.part(p.returnable)
	}
	s.note("%s %s", outcome, s.currency.format(money))
	body := s.newObject("dispute", s.id("du"), s.now.Unix(), object{"amount": money, "charge": p.charge, "payment_intent": p.intent, "status": "needs_response"})
	if outcome == "warning_closed" {
		body["status"] = "warning_needs_response"
	}
	s.emitObject("charge.dispute.created", body)
	if outcome != "warning_closed" {
		s.emitObject("charge.dispute.funds_withdrawn", body)
	}
	s.wait(4 * day)
	body["status"] = outcome
	s.emitObject("charge.dispute.closed", body)
	switch outcome {
	case "won":
		s.emitObject("charge.dispute.funds_reinstated", body)
	case "lost":
		p.giveBack(p.share(p.kept, money))
		p.returnable = 0
	}
}

// finalize makes an invoice for p, and applies the customer's balance to it.
func (s *stripe) finalize(p *stripePayment, reason string) {
	p.invoice, p.reason = s.id("in"), reason
	p.id = p.invoice
	s.emitObject("invoice.created", s.invoiceJSON(p, "draft"))
	applied := min(p.buyer.credit, p.total()) // negative for a downgrade, which credits the balance
	p.startingBalance = -p.buyer.credit
	p.buyer.credit -= applied
	p.endingBalance = -p.buyer.credit
	if applied > 0 {
		s.note("%s from the customer balance", s.currency.format(applied))
		p.waive(applied)
	}
	s.emitObject("invoice.finalized", s.invoiceJSON(p, "open"))
	if p.due.money == 0 {
		s.payInvoice(p)
	}
}

// sendInvoice sends a single invoice, which is paid now or later.
func (s *stripe) sendInvoice(p *stripePayment) {
	if p.discount != nil && s.chance(30) {
		s.note("the draft had another coupon")
		replaced := s.newDiscount()
		s.emitDiscount("customer.discount.created", p, replaced)
		s.emitDiscount("customer.discount.deleted", p, replaced)
	}
	inDebt := p.buyer.credit == 0 && s.chance(25)
	if inDebt {
		s.note("collects an earlier debt")
		p.buyer.credit = -s.randomPrice()
		p.due.money -= p.buyer.credit
	}
	s.finalize(p, "manual")
	s.emitDiscount("customer.discount.created", p, p.discount)
	if !p.paid && (inDebt || s.chance(30)) {
		s.maybeWait()
		s.payInvoice(p)
	}
}

func (s *stripe) payInvoice(p *stripePayment) {
	money := p.due.money
	if sub := p.subscription; sub != nil && money > 0 {
		p.renewal, sub.paid = sub.paid, true
	}
	switch {
	case money == 0:
		p.paid, p.paidAt = true, s.now.Unix()
	case p.subscription == nil && s.chance(15):
		s.note("paid outside of Stripe")
		p.collect(money)
		p.method, p.returnable, p.paidAt = "outside", money, s.now.Unix()
	default:
		s.startCharge(p)
		s.receive(p, money, "charge.succeeded")
	}
	s.emitPaid(p)
}

// creditBefore lowers what is due with a credit note. Stripe marks an invoice as paid when all of it is waived.
func (s *stripe) creditBefore(p *stripePayment) {
	money := p.due.money
	if s.chance(70) {
		money = s.part(money)
	}
	s.note("%s of %s", s.currency.format(money), s.currency.format(p.due.money))
	p.waive(money)
	p.creditedBefore += money
	s.emitObject("credit_note.created", s.creditNoteJSON(p, money, nil))
	if p.due.money == 0 {
		s.note("waived")
		s.payInvoice(p)
	} else {
		s.emitObject("invoice.updated", s.invoiceJSON(p, "open"))
	}
}

// creditAfter issues a credit note for a paid invoice, with a refund, a credit to the customer's balance, or a payment outside of Stripe.
func (s *stripe) creditAfter(p *stripePayment) {
	money := p.returnable
	if s.chance(70) {
		money = s.part(money)
	}
	p.creditedAfter += money
	var note object
	switch {
	case p.charge != "" && s.chance(50):
		note = s.creditNoteJSON(p, money, s.refund(p, money, false))
	case s.chance(60):
		s.note("%s to the customer balance", s.currency.format(money))
		p.returnable -= money
		p.buyer.credit += money
		note = s.creditNoteJSON(p, money, nil)
		note["customer_balance_transaction"] = s.id("cbtxn")
	default:
		s.note("%s paid back outside of Stripe", s.currency.format(money))
		p.returnable -= money
		p.giveBack(p.share(p.kept, money))
		note = s.creditNoteJSON(p, money, nil)
		note["out_of_band_amount"] = money
	}
	s.emitObject("credit_note.created", note)
	s.emitObject("invoice.updated", s.invoiceJSON(p, "paid"))
}

func (s *stripe) void(p *stripePayment) {
	p.closed = true
	s.emitObject("invoice.voided", s.invoiceJSON(p, "void"))
}

func (s *stripe) grantBalance(p *stripePayment) {
	p.buyer.credit += s.randomPrice()
	s.emitObject("customer.updated", object{"id": customerID(p), "object": "customer", "balance": -p.buyer.credit})
}

// subscribe starts a subscription with p as its first invoice, through Checkout if p has a session.
func (s *stripe) subscribe(p *stripePayment) {
	sub := &stripeSubscription{subscription: subscription{id: s.newID(), trial: s.chance(35)}, first: p, latest: p, discount: p.discount}
	p.subscription = sub
	if sub.trial {
		s.note("trial")
		p.price, p.items, p.due = 0, value{}, value{}
	}
	s.emitDiscount("customer.discount.created", p, p.discount)
	s.emitSubscription("customer.subscription.created", sub)
	s.finalize(p, "subscription_create")
	if !p.paid {
		s.payInvoice(p)
	}
	if p.session != "" {
		s.maybeWait()
		s.emitObject("checkout.session.completed", s.sessionJSON(p))
	}
}

// nextInvoice returns a further payment of the subscription.
func (s *stripe) nextInvoice(sub *stripeSubscription) *stripePayment {
	p := s.newPayment(sub.first.buyer, s.randomPrice(), value{}, sub.discount)
	p.subscription, p.partner, p.renewal, p.metadata = sub, sub.first.partner, sub.paid, sub.first.metadata
	sub.latest = p
	s.emitSubscription("customer.subscription.updated", sub)
	return p
}

func (s *stripe) renew(earlier *stripePayment) {
	s.wait(4 * day)
	sub := earlier.subscription
	if sub.paid && sub.discount != nil && s.chance(40) {
		s.note("the discount ends")
		s.emitDiscount("customer.discount.deleted", sub.first, sub.discount)
		sub.discount = nil
	}
	p := s.nextInvoice(sub)
	s.finalize(p, "subscription_cycle")
	s.note("invoice %s", p.id)
	switch {
	case p.paid:
	case s.chance(20):
		s.note("the payment fails")
		s.emitObject("invoice.payment_failed", s.invoiceJSON(p, "open"))
	default:
		s.payInvoice(p)
	}
}

// changePlan invoices a proration. That of a downgrade has a negative total.
func (s *stripe) changePlan(earlier *stripePayment) {
	p := s.nextInvoice(earlier.subscription)
	if s.chance(40) {
		s.note("downgrade")
		p.price, p.items, p.due = -p.price, p.items.times(-1), value{}
	}
	s.finalize(p, "subscription_update")
	if !p.paid {
		s.payInvoice(p)
	}
	s.note("invoice %s", p.id)
}

// replaceCoupon gives the subscription another promotion code, which does not change its partner.
func (s *stripe) replaceCoupon(p *stripePayment) {
	sub := p.subscription
	s.emitDiscount("customer.discount.deleted", p, sub.discount)
	sub.discount = s.newDiscount()
	s.emitDiscount("customer.discount.created", p, sub.discount)
	s.emitSubscription("customer.subscription.updated", sub)
}

func (s *stripe) unsubscribe(p *stripePayment) {
	sub := p.subscription
	sub.canceled = true
	s.emitSubscription("customer.subscription.deleted", sub)
	if sub.latest.returnable > 0 && s.chance(50) {
		s.note("refunds %s", sub.latest.id)
		s.refund(sub.latest, pick(s.simulation, sub.latest.returnable, s.part(sub.latest.returnable)), true)
	}
}
