package storeformat

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"turnout/internal/ascii"
	"turnout/sales/state/stores"
)

var wooFormat = Format{
	Events:          []string{"order.created", "order.updated", "order.deleted", "order.restored"},
	Optional:        []string{"subscription.created"},
	signatureHeader: "X-WC-Webhook-Signature", verify: verifyWoo, parse: parseWoo,
}

// htmlDecoder decodes the entities that WooCommerce stores in coupon codes and secrets.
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
	PaymentMethod                text `json:"payment_method"`
	CreatedVia                   text `json:"created_via"`
	Billing                      contact

	Total       text                   // includes tax and shipping, and doesn't change with refunds
	Tax         text                   `json:"total_tax"`      // includes the tax on shipping
	Shipping    text                   `json:"shipping_total"` // without tax
	ShippingTax text                   `json:"shipping_tax"`
	Items       wooLines               `json:"line_items"`
	Fees        wooLines               `json:"fee_lines"` // negative for a discount
	Refunds     []struct{ Total text } // negative amounts that include tax
	Coupons     []struct{ Code text }  `json:"coupon_lines"`
	// GiftCards lists the cards of the extension WooCommerce Gift Cards that were spent. They lower the total.
	GiftCards json.RawMessage `json:"gift_cards"`
	Meta      []struct {
		Key   text
		Value json.RawMessage
	} `json:"meta_data"`
}

// A wooLine is an item or a fee. Its total is after discounts, and without tax.
type wooLine struct {
	Total, Quantity text
	Tax             text            `json:"total_tax"`
	Meta            json.RawMessage `json:"meta_data"`
}

// wooLines is a list of lines. If a plugin has removed a line, PHP writes the list as an object.
type wooLines []wooLine

func (l *wooLines) UnmarshalJSON(b []byte) error {
	if b[0] != '{' {
		return json.Unmarshal(b, (*[]wooLine)(l))
	}
	var byIndex map[string]wooLine
	err := json.Unmarshal(b, &byIndex)
	for _, index := range slices.Sorted(maps.Keys(byIndex)) {
		*l = append(*l, byIndex[index])
	}
	return err
}

func parseWoo(r *Request, e *Event) error {
	e.Type = r.Header("X-WC-Webhook-Topic") // The delivery ID is not unique, so the event has no ID.
	resource, action, _ := strings.Cut(e.Type, ".")
	switch {
	case e.Type == "":
		return errors.New("the header X-WC-Webhook-Topic is missing")
	case resource != "order" && resource != "subscription", action != "created" && action != "updated" && action != "restored" && e.Type != "order.deleted":
		e.Ignored = unusedType
		return nil
	}
	var o wooOrder
	if err := decode(r.Body, &o); err != nil {
		return err
	}
	e.matchBuyer(r, o.Billing.Email)
	switch {
	case o.ID == "":
		return errors.New("the event has no id; the webhook's user may lack the permission to read orders")
	case resource == "subscription" && (o.ParentID == "" || o.ParentID == "0"):
		e.Ignored = "the subscription has no first order"
	case resource == "subscription":
		e.Order = string(o.ParentID)
		e.setSubscription(o.ID, stores.RoleParent)
	case action == "deleted": // The event has only the ID.
		e.Order, e.Trash = string(o.ID), stores.Trashed
	case o.Status == "checkout-draft" || o.Status == "auto-draft" || o.Status == "draft":
		e.Order, e.Ignored = string(o.ID), "the order is a draft"
	default:
		if action == "restored" {
			e.Trash = stores.Restored
		}
		return o.describe(e)
	}
	return nil
}

func (o *wooOrder) describe(e *Event) error {
	e.Order = string(o.ID)
	e.setPlaced(o.Created.time())
	if o.CreatedVia == "store-api" { // The block checkout creates a draft when it is opened, and keeps that date.
		e.PlacedBy = cmp.Or(o.Paid, o.Modified).time()
	}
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
	// Marketplace plugins split an order into one for each vendor, and copy its coupons and metadata to them.
	if o.ParentID != "" && o.ParentID != "0" && e.Role != stores.RoleRenewal {
		e.Part, e.ClickIDs = true, nil
		if o.CreatedVia != "wc_deposits" {
			return nil
		}
		e.Parent, o.Coupons = string(o.ParentID), nil
	}
	for _, c := range o.Coupons {
		e.addCoupons(text(htmlDecoder.Replace(string(c.Code))))
	}
	a := newAmountReader(o.Currency)
	e.Snapshot = o.snapshot(a)
	if x := o.exchange(); x.Currency != a.currency {
		e.Exchange = x
	}
	return a.err
}
