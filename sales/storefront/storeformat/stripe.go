package storeformat

import (
	"cmp"
	"crypto/hmac"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"turnout/internal/money"
	"turnout/sales/state/conversions"
	"turnout/sales/state/stores"
)

var stripeFormat = Format{
	Events: []string{
		"checkout.session.completed", "checkout.session.async_payment_succeeded", "invoice.paid", "invoice_payment.paid",
		"charge.captured", "charge.refunded", "refund.failed", "charge.dispute.closed", "credit_note.created", "customer.discount.created",
	},
	signatureHeader: "Stripe-Signature", verify: verifyStripe, parse: parseStripe,
}

// stripeTolerance is the maximum age of a signature, as in Stripe's own libraries.
const stripeTolerance = 5 * time.Minute

// verifyStripe verifies a header of the form t=TIME,v1=SIGNATURE. While a secret is being replaced,
// the header has one signature for each secret.
func verifyStripe(r *Request, header, secret string) error {
	var timestamp string
	var signatures []string
	for pair := range strings.SplitSeq(header, ",") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(pair), "="); name {
		case "t":
			timestamp = value
		case "v1":
			signatures = append(signatures, value)
		}
	}
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	if err != nil || len(signatures) == 0 {
		return errors.New("the header Stripe-Signature is not of the form t=TIME,v1=SIGNATURE")
	}
	want, valid := sign(secret, []byte(timestamp+"."), r.Body), false
	for _, signature := range signatures {
		got, err := hex.DecodeString(signature)
		valid = valid || err == nil && hmac.Equal(got, want)
	}
	if !valid {
		return ErrMismatch
	}
	if age := r.Received.Sub(time.Unix(seconds, 0)); age > stripeTolerance {
		return fmt.Errorf("the signature is %v old, want at most %v; check this node's clock", age.Round(time.Second), stripeTolerance)
	}
	return nil
}

// A stripeRef is a field that holds either the ID of an object or the expanded object.
type stripeRef struct{ ID, Code text }

func (r *stripeRef) UnmarshalJSON(b []byte) error {
	if b[0] != '{' {
		return r.ID.UnmarshalJSON(b)
	}
	return json.Unmarshal(b, (*struct{ ID, Code text })(r))
}

// A stripeDiscount is a discount. Invoices usually have only its ID; customer.discount.created has the rest.
type stripeDiscount struct {
	Coupon        stripeRef
	PromotionCode stripeRef `json:"promotion_code"`
	Source        struct{ Coupon stripeRef }
}

func (d *stripeDiscount) UnmarshalJSON(b []byte) error {
	type fields stripeDiscount
	if b[0] != '{' {
		return nil
	}
	return json.Unmarshal(b, (*fields)(d))
}

type stripeSubscriptionDetails struct {
	Subscription stripeRef
	Metadata     json.RawMessage
}

// A stripeObject has the fields of the checkout sessions, invoices, invoice payments, charges, payment
// intents, refunds, disputes, credit notes and discounts that Turnout reads. It includes the fields that API
// versions before 2025-03-31 had instead.
type stripeObject struct {
	ID            text
	Created       text
	Currency      text
	Status        text
	Metadata      json.RawMessage
	Invoice       stripeRef
	Subscription  stripeRef
	PaymentIntent stripeRef `json:"payment_intent"`
	Charge        stripeRef

	CustomerEmail   text    `json:"customer_email"`
	CustomerDetails contact `json:"customer_details"`
	ReceiptEmail    text    `json:"receipt_email"`
	Discount        stripeDiscount
	Discounts       []stripeDiscount
	ShippingCost    *struct {
		AmountTotal text `json:"amount_total"`
		AmountTax   text `json:"amount_tax"`
	} `json:"shipping_cost"`

	// Fields of checkout sessions.
	Mode              text
	PaymentStatus     text            `json:"payment_status"`
	ClientReferenceID json.RawMessage `json:"client_reference_id"`
	AmountTotal       text            `json:"amount_total"`
	TotalDetails      struct {
		AmountTax      text `json:"amount_tax"`
		AmountShipping text `json:"amount_shipping"`
	} `json:"total_details"`

	// Conversion is set if Adaptive Pricing has changed the session's currency, as it did before 2025-03-31.
	Conversion struct {
		AmountTotal text `json:"amount_total"`
		Currency    text `json:"source_currency"`
	} `json:"currency_conversion"`

	// Fields of invoices.
	Number            text
	BillingReason     text `json:"billing_reason"`
	Total             text
	AmountPaid        text `json:"amount_paid"`
	StartingBalance   text `json:"starting_balance"` // negative if the customer has credit
	CreditNotes       text `json:"pre_payment_credit_notes_amount"`
	TotalExcludingTax text `json:"total_excluding_tax"`
	Tax               text
	TotalTaxes        []struct{ Amount text }   `json:"total_taxes"`
	AmountShipping    text                      `json:"amount_shipping"`
	Details           stripeSubscriptionDetails `json:"subscription_details"`
	Transitions       struct {
		PaidAt text `json:"paid_at"`
	} `json:"status_transitions"`
	Parent struct {
		Details stripeSubscriptionDetails `json:"subscription_details"`
	}

	// Fields of invoice payments.
	Payment struct {
		PaymentIntent stripeRef `json:"payment_intent"`
		Charge        stripeRef
	}

	// Fields of charges.
	Amount         text
	AmountRefunded text `json:"amount_refunded"`
	AmountCaptured text `json:"amount_captured"`

	// Fields of payment intents, credit notes and discounts.
	AmountReceived text `json:"amount_received"`
	OutOfBand      text `json:"out_of_band_amount"`
	Start          text
	Coupon         stripeRef
	PromotionCode  stripeRef `json:"promotion_code"`
	Source         json.RawMessage

	apiVersion, sent text // of the event
}

var stripeParsers = map[string]func(*stripeObject, *Event) error{
	"checkout.session.completed":               parseStripeSession,
	"checkout.session.async_payment_succeeded": parseStripeSession,
	"invoice.paid":                             parseStripeInvoice,
	"invoice.payment_succeeded":                parseStripeInvoice,
	"invoice_payment.paid":                     parseStripeInvoicePayment,
	"charge.captured":                          parseStripeCharge,
	"payment_intent.succeeded":                 parseStripePaymentIntent,
	"credit_note.created":                      parseStripeCreditNote,
	"customer.discount.created":                parseStripeDiscount,
	"charge.refunded":                          parseStripeCharge,
	"refund.failed":                            parseStripeRefund,
	"refund.updated":                           parseStripeRefund,
	"charge.refund.updated":                    parseStripeRefund,
	"charge.dispute.closed":                    parseStripeDispute,
}

func parseStripe(r *Request, e *Event) error {
	var event struct {
		ID, Type, Created text
		APIVersion        text `json:"api_version"`
		Livemode          *bool
		Data              struct{ Object json.RawMessage }
	}
	if err := decode(r.Body, &event); err != nil {
		return err
	}
	e.Type = string(event.Type)
	e.ID = string(event.ID)
	e.Test = event.Livemode != nil && !*event.Livemode
	parse := stripeParsers[e.Type]
	if parse == nil {
		e.Ignored = unusedType
		return nil
	}
	if len(event.Data.Object) == 0 {
		return errors.New("data.object is missing; set the payload style of the webhook to snapshot")
	}
	var o stripeObject
	if err := decode(event.Data.Object, &o); err != nil {
		return err
	}
	o.apiVersion, o.sent = event.APIVersion, event.Created
	e.matchBuyer(r, o.CustomerEmail, o.CustomerDetails.Email, o.ReceiptEmail)
	return parse(&o, e)
}

// An invoice is more reliable than the checkout session that led to it.
const (
	rankSession = iota + 1
	rankInvoice
)

func parseStripeSession(o *stripeObject, e *Event) error {
	paid := o.PaymentStatus == "paid" || o.PaymentStatus == "no_payment_required"
	switch {
	case o.Mode == "setup":
		e.Ignored = "the checkout only saved a payment method"
		return nil
	case o.Subscription.ID == "":
		e.Order = string(cmp.Or(o.Invoice.ID, o.PaymentIntent.ID, o.ID))
	case o.Invoice.ID == "" && o.PaymentStatus == "no_payment_required" && o.AmountTotal == "0":
		e.Order = string(o.ID) // The subscription is free until its billing date. Unlike a trial, that has no invoice.
	default:
		e.Order = string(o.Invoice.ID) // Without an invoice, the session only credits the subscription.
	}
	o.describeOrder(e)
	e.setSubscription(o.Subscription.ID, stores.RoleFirst)
	e.findClickIDs(o.ClientReferenceID, o.Metadata)
	if !paid && o.Subscription.ID != "" || e.Order == "" {
		return nil
	}
	a := newAmountReader(o.Currency)
	total := a.required("amount_total", o.AmountTotal)
	revenue := total.Sub(a.optional("total_details.amount_tax", o.TotalDetails.AmountTax)).Sub(o.shipping(a, o.TotalDetails.AmountShipping))
	e.Snapshot = o.snapshot(a, rankSession, revenue, total)
	if c := &o.Conversion; c.Currency != "" {
		inStore := stripeAmount(newAmountReader(c.Currency), c.AmountTotal.number())
		e.Exchange = newExchange(c.Currency, e.Snapshot.Total.Decimal(), inStore.Decimal())
	}
	if !paid {
		e.Snapshot.Stage = stores.Awaiting // The payment is slow, or is captured later.
	}
	return a.err
}

func parseStripeInvoice(o *stripeObject, e *Event) error {
	e.Order = string(o.ID)
	o.describeOrder(e)
	role := stores.RoleRenewal
	switch o.BillingReason {
	case "subscription_create", "quote_accept", "":
		role = stores.RoleFirst
	}
	e.setSubscription(cmp.Or(o.Parent.Details.Subscription.ID, o.Subscription.ID), role)
	e.findClickIDs(o.Metadata, o.Parent.Details.Metadata, o.Details.Metadata)
	a := newAmountReader(o.Currency)
	total := a.required("total", cmp.Or(o.Total, o.AmountPaid))
	revenue := a.optional("total_excluding_tax", o.TotalExcludingTax)
	if !revenue.IsPositive() { // The field may be null.
		revenue = total.Sub(a.optional("tax", o.Tax))
		for _, tax := range o.TotalTaxes {
			revenue = revenue.Sub(a.optional("total_taxes.amount", tax.Amount))
		}
	}
	revenue = revenue.Sub(o.shipping(a, o.AmountShipping))
	// The customer's balance is no new money. It usually comes from a downgrade, and so was the revenue of an earlier
	// invoice.
	credit := atLeastZero(a.optional("starting_balance", o.StartingBalance).Neg()).Add(a.optional("pre_payment_credit_notes_amount", o.CreditNotes))
	if credit.IsPositive() && total.IsPositive() {
		charged := atLeastZero(total.Sub(credit))
		revenue, total = revenue.Mul(charged).DivRound(total, 0), charged
	}
	// An invoice also collects what the customer owed before. That is no revenue, but refunds are a part of it too.
	if total.IsPositive() {
		total = total.Add(atLeastZero(a.optional("starting_balance", o.StartingBalance)))
	}
	e.Snapshot = o.snapshot(a, rankInvoice, revenue, total)
	e.Snapshot.Number = string(o.Number)
	return a.err
}

// describeOrder sets the fields of e that sessions and invoices have in common.
func (o *stripeObject) describeOrder(e *Event) {
	e.setPlaced(stripeTime(o.Created, o.sent))
	e.Payment.ID = string(cmp.Or(o.PaymentIntent.ID, o.Charge.ID))
	for _, d := range append(o.Discounts, o.Discount) {
		e.addCoupons(d.PromotionCode.Code, d.PromotionCode.ID, d.Coupon.ID, d.Source.Coupon.ID)
	}
}

// stripeTime returns the first valid one of the given times in Unix seconds, or else the Unix epoch.
func stripeTime(times ...text) time.Time {
	for _, t := range times {
		if seconds, err := strconv.ParseUint(string(t), 10, 36); err == nil && seconds > 0 {
			return time.Unix(int64(seconds), 0).UTC()
		}
	}
	return time.Unix(0, 0).UTC()
}

// paidAt returns the [stores.Details.PaidAt] of a session or an invoice. Only invoices have that time. The event's own
// time is not always later than that of the other events about the payment, so it gets a margin.
func (o *stripeObject) paidAt() int64 {
	if t := stripeTime(o.Transitions.PaidAt); t.Unix() > 0 {
		return t.UnixMicro()
	}
	return stripeTime(o.sent).Add(time.Minute).UnixMicro()
}

// shipping returns the cost of shipping without its tax. It uses plain if o has no details.
func (o *stripeObject) shipping(a *amountReader, plain text) money.Decimal {
	if c := o.ShippingCost; c != nil && c.AmountTotal != "" {
		return a.optional("shipping_cost.amount_total", c.AmountTotal).Sub(a.optional("shipping_cost.amount_tax", c.AmountTax))
	}
	return a.optional("amount_shipping", plain)
}

// snapshot returns the snapshot of a paid order. If there was nothing to pay, as at the start of
// a free trial, the order is a lead.
func (o *stripeObject) snapshot(a *amountReader, rank int64, revenue, total money.Decimal) stores.Snapshot {
	s := stores.Snapshot{Rank: rank, Status: conversions.Sale, Revenue: stripeAmount(a, revenue), Total: stripeAmount(a, total), Currency: a.currency}
	s.Stage, s.PaidAt = stores.Settled, o.paidAt()
	if !total.IsPositive() {
		s.Status = conversions.Lead
	}
	return s
}

// stripeAmount converts a number of Stripe's minor units, which differ from those of ISO 4217.
func stripeAmount(a *amountReader, units money.Decimal) money.Amount {
	switch a.currency {
	case "BIF", "CLP", "DJF", "GNF", "JPY", "KMF", "KRW", "MGA", "PYG", "RWF", "VND", "VUV", "XAF", "XOF", "XPF":
		return a.amount(units)
	case "BHD", "JOD", "KWD", "OMR", "TND":
		return a.amount(units.Shift(-3))
	}
	return a.amount(units.Shift(-2))
}
