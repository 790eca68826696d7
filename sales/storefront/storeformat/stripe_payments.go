package storeformat

import (
	"cmp"

	"turnout/sales/state/stores"
)

// The events in this file change an order that a checkout session or an invoice describes.

func parseStripeInvoicePayment(o *stripeObject, e *Event) error {
	e.Order, e.Payment.ID = string(o.Invoice.ID), string(cmp.Or(o.Payment.PaymentIntent.ID, o.Payment.Charge.ID))
	if e.Payment.ID == "" {
		e.Ignored = "the invoice was paid outside of Stripe"
	}
	return nil
}

// stripeBasil is the first API version in which the part of a charge that was not captured is no refund.
const stripeBasil = "2025-03-31"

// parseStripeCharge reads a capture or a refund. The part of a charge that was not captured counts as refunded.
func parseStripeCharge(o *stripeObject, e *Event) error {
	a := newAmountReader(o.Currency)
	amount, refunded := a.optional("amount", o.Amount), a.optional("amount_refunded", o.AmountRefunded)
	if e.Type == "charge.refunded" {
		refunded = a.required("amount_refunded", o.AmountRefunded)
	}
	if captured := a.optional("amount_captured", o.AmountCaptured); captured.IsPositive() && captured.LessThan(amount) {
		released := amount.Sub(captured)
		if included := o.apiVersion != "" && o.apiVersion < stripeBasil && !refunded.LessThan(released); !included {
			refunded = refunded.Add(released)
		}
	}
	e.Order = string(o.Invoice.ID)
	e.Payment = stores.Payment{
		ID: string(cmp.Or(o.PaymentIntent.ID, o.ID)), Currency: a.currency, Charged: stripeAmount(a, amount), Refunded: stripeAmount(a, refunded),
		Captured: e.Type == "charge.captured", Latest: stripeAmount(a, refunded), LatestAt: stripeTime(o.sent).Unix(),
	}
	return a.err
}

// parseStripeRefund reads a refund that has failed or was canceled. The charge then has a lower amount_refunded, but no event reports that.
func parseStripeRefund(o *stripeObject, e *Event) error {
	e.Payment.ID = string(cmp.Or(o.PaymentIntent.ID, o.Charge.ID))
	if o.Status != "failed" && o.Status != "canceled" {
		e.Ignored = "the refund has not failed"
		return nil
	}
	a := newAmountReader(o.Currency)
	e.Payment.Failed = []stores.FailedRefund{{
		ID: string(o.ID), Amount: stripeAmount(a, a.required("amount", o.Amount)), Created: stripeTime(o.Created).Unix(), Failed: stripeTime(o.sent).Unix(),
	}}
	return a.err
}

func parseStripePaymentIntent(o *stripeObject, e *Event) error {
	a := newAmountReader(o.Currency)
	amount := a.required("amount", o.Amount)
	e.Payment = stores.Payment{
		ID: string(o.ID), Currency: a.currency, Captured: true, Charged: stripeAmount(a, amount),
		Refunded: stripeAmount(a, amount.Sub(a.required("amount_received", o.AmountReceived))),
	}
	return a.err
}

const disputeNotLost = "the dispute was not lost"

func parseStripeDispute(o *stripeObject, e *Event) error {
	e.Payment.ID = string(cmp.Or(o.PaymentIntent.ID, o.Charge.ID))
	if o.Status != "lost" {
		e.Ignored = disputeNotLost
		return nil
	}
	if e.Payment.Lost = o.Amount == "" || o.Amount == "0" || o.Currency == ""; e.Payment.Lost {
		return nil
	}
	a := newAmountReader(o.Currency)
	e.Payment.Disputes = []stores.Dispute{{ID: string(o.ID), Amount: stripeAmount(a, a.required("amount", o.Amount)), Currency: a.currency}}
	return a.err
}

// parseStripeCreditNote reads a refund that was made outside of Stripe. Other events report the rest of a credit note.
func parseStripeCreditNote(o *stripeObject, e *Event) error {
	a := newAmountReader(o.Currency)
	e.Order = string(o.Invoice.ID)
	amount := a.optional("out_of_band_amount", o.OutOfBand)
	e.Payment = (stores.Payment{ID: string(o.ID), Currency: a.currency, Refunded: stripeAmount(a, amount)})
	if a.err == nil && !amount.IsPositive() {
		e.Ignored = "the credit note has no refund outside of Stripe"
	}
	return a.err
}

// parseStripeDiscount credits a subscription or an invoice that was created without a checkout.
func parseStripeDiscount(o *stripeObject, e *Event) error {
	var source struct{ Coupon stripeRef }
	if len(o.Source) > 0 {
		if err := decode(o.Source, &source); err != nil {
			return err
		}
	}
	e.addCoupons(o.PromotionCode.Code, o.PromotionCode.ID, o.Coupon.ID, source.Coupon.ID)
	e.setPlaced(stripeTime(o.Start, o.Created, o.sent))
	switch {
	case o.Subscription.ID != "":
		e.setSubscription(o.Subscription.ID, stores.RoleOrigin)
	case o.Invoice.ID != "":
		e.Order = string(o.Invoice.ID)
	default:
		e.Ignored = "the discount belongs to neither a subscription nor an invoice"
	}
	return nil
}
