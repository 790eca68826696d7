package storeformat

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"

	"turnout/internal/ascii"
	"turnout/internal/money"
	"turnout/raftstore/state/conversions"
	"turnout/raftstore/state/stores"
)

var wooFormat = Format{
	Events:          []string{"order.created", "order.updated"},
	signatureHeader: "X-WC-Webhook-Signature", verify: verifyWoo, parse: parseWoo,
}

// htmlDecoder decodes what WooCommerce decodes in a secret before it signs with it.
var htmlDecoder = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">", "&quot;", `"`, "&#039;", "'")

func verifyWoo(r *Request, signature, secret string) error {
	err := verifyBase64(r, signature, secret)
	if decoded := htmlDecoder.Replace(secret); err != nil && decoded != secret {
		return verifyBase64(r, signature, decoded)
	}
	return err
}

// IsPing reports whether body is the unsigned form that WooCommerce sends when a webhook is saved.
func IsPing(body []byte) bool {
	const prefix = "webhook_id="
	return len(body) <= len(prefix)+20 && strings.HasPrefix(string(body), prefix) && ascii.IsDigits(string(body[len(prefix):]))
}

// A wooOrder is an order, or a subscription of the extension WooCommerce Subscriptions.
type wooOrder struct {
	ID, Number, Status, Currency text
	ParentID                     text `json:"parent_id"`
	Created                      text `json:"date_created_gmt"`
	Modified                     text `json:"date_modified_gmt"`
	ModifiedLocally              text `json:"date_modified"`
	Paid                         text `json:"date_paid_gmt"`

	Total    text                   // includes tax and shipping, and doesn't change with refunds
	Tax      text                   `json:"total_tax"`      // includes the tax on shipping
	Shipping text                   `json:"shipping_total"` // without tax
	Refunds  []struct{ Total text } // negative amounts that include tax
	Coupons  []struct{ Code text }  `json:"coupon_lines"`
	Meta     []struct {
		Key   text
		Value json.RawMessage
	} `json:"meta_data"`
}

func parseWoo(r *Request, e *Event) error {
	e.Type = r.Header("X-WC-Webhook-Topic") // The delivery ID is not unique, so the event has no ID.
	resource, action, _ := strings.Cut(e.Type, ".")
	switch {
	case e.Type == "":
		return errors.New("the header X-WC-Webhook-Topic is missing")
	case resource != "order" && resource != "subscription", action != "created" && action != "updated" && action != "restored":
		e.Ignored = unusedType
		return nil
	}
	var o wooOrder
	if err := decode(r.Body, &o); err != nil {
		return err
	}
	switch {
	case o.ID == "":
		return errors.New("the event has no id; the webhook's user may lack the permission to read orders")
	case resource == "subscription" && (o.ParentID == "" || o.ParentID == "0"):
		e.Ignored = "the subscription has no first order"
	case resource == "subscription":
		e.Order = string(o.ParentID)
		e.setSubscription(o.ID, stores.RoleParent)
	case o.Status == "checkout-draft" || o.Status == "auto-draft" || o.Status == "draft" || o.Status == "trash":
		e.Order, e.Ignored = string(o.ID), "the order is a draft or in the trash"
	default:
		return o.describe(e)
	}
	return nil
}

func (o *wooOrder) describe(e *Event) error {
	e.Order = string(o.ID)
	e.setPlaced(o.Created.time())
	for _, meta := range o.Meta {
		switch meta.Key {
		case "_subscription_renewal":
			var id text
			if json.Unmarshal(meta.Value, &id) == nil {
				e.setSubscription(id, stores.RoleRenewal)
			}
		case "_wcpay_mode", "_ppcp_paypal_payment_mode": // WooCommerce itself has no test mode.
			e.Test = e.Test || string(meta.Value) == `"test"` || string(meta.Value) == `"sandbox"`
		default:
			e.findClickIDs(meta.Value)
		}
	}
	for _, c := range o.Coupons {
		e.addCoupons(c.Code)
	}
	a := newAmountReader(o.Currency)
	total := a.required("total", o.Total)
	var refunded money.Decimal
	for _, refund := range o.Refunds {
		refunded = refunded.Add(a.required("refunds.total", refund.Total).Abs())
	}
	revenue := total.Sub(a.optional("total_tax", o.Tax)).Sub(a.optional("shipping_total", o.Shipping))
	status, reason := o.status()
	if status != conversions.Rejected && refunded.IsPositive() && refunded.Cmp(total) >= 0 {
		status, reason = conversions.Rejected, conversions.ReasonRefunded
	}
	if status == conversions.Rejected {
		refunded = money.Decimal{} // See [stores.Snapshot.Revenue].
	}
	e.Snapshot = stores.Snapshot{
		Rank: cmp.Or(o.Modified, o.ModifiedLocally).rank(), Status: status, Reason: reason, Revenue: a.reduced(revenue, refunded, total), Currency: a.currency,
		Number: string(o.Number),
	}
	return a.err
}

func (o *wooOrder) status() (conversions.Status, conversions.Reason) {
	switch o.Status {
	case "cancelled":
		return conversions.Rejected, conversions.ReasonCanceled
	case "refunded":
		return conversions.Rejected, conversions.ReasonRefunded
	case "failed":
		return conversions.Rejected, conversions.ReasonPaymentFailed
	case "processing", "completed":
		return conversions.Sale, 0
	case "pending", "on-hold":
		return conversions.Lead, 0
	}
	if o.Paid != "" { // Extensions add statuses such as "shipped".
		return conversions.Sale, 0
	}
	return conversions.Lead, 0
}
