package storeformat

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"turnout/sales/state/stores"
)

var shopifyFormat = Format{
	Events:          []string{"orders/paid", "orders/updated", "orders/cancelled"},
	Optional:        []string{"disputes/update"},
	signatureHeader: "X-Shopify-Hmac-Sha256", verify: verifyBase64, parse: parseShopify,
}

// shopifyOrderTopics lists the topics whose body is a whole order.
var shopifyOrderTopics = []string{"orders/create", "orders/paid", "orders/updated", "orders/cancelled", "orders/fulfilled", "orders/partially_fulfilled"}

type shopifyMoney struct {
	Amount   text
	Currency text `json:"currency_code"`
}

// A shopifySet is an amount in the currency of the shop and in that of the buyer.
type shopifySet struct {
	Shop  shopifyMoney `json:"shop_money"`
	Buyer shopifyMoney `json:"presentment_money"`
}

// inShop returns the amount in the shop's currency. plain is the older field with the same meaning.
func (s *shopifySet) inShop(plain text) text { return cmp.Or(s.Shop.Amount, plain) }

// inBuyer returns the amount in the buyer's currency.
func (s *shopifySet) inBuyer(plain text) text { return cmp.Or(s.Buyer.Amount, s.inShop(plain)) }

type shopifyLine struct {
	Properties json.RawMessage
	// These describe an item. The current quantity is without those that were returned or removed.
	GiftCard        bool `json:"gift_card"`
	Price, Quantity text
	PriceSet        shopifySet `json:"price_set"`
	CurrentQuantity text       `json:"current_quantity"`
	Discounts       []struct {
		Amount    text
		AmountSet shopifySet `json:"amount_set"`
	} `json:"discount_allocations"`
	Duties []struct {
		PriceSet shopifySet `json:"price_set"`
	}
	// These are the price of shipping after discounts. Items don't have them.
	Discounted    text       `json:"discounted_price"`
	DiscountedSet shopifySet `json:"discounted_price_set"`
	TaxLines      []struct {
		Price    text
		PriceSet shopifySet `json:"price_set"`
	} `json:"tax_lines"`
}

type shopifyRefund struct {
	Items []struct {
		Subtotal    text
		SubtotalSet shopifySet `json:"subtotal_set"`
		Tax         text       `json:"total_tax"`
		TaxSet      shopifySet `json:"total_tax_set"`
		Item        struct {
			GiftCard bool `json:"gift_card"`
		} `json:"line_item"`
	} `json:"refund_line_items"`
	Shipping []struct {
		SubtotalSet shopifySet `json:"subtotal_amount_set"`
		// Line is the shipping that was charged. The refunded tax is not listed, so it is derived from that.
		Line shopifyLine `json:"shipping_line"`
	} `json:"refund_shipping_lines"`
	Adjustments []struct {
		Kind      text
		Amount    text
		AmountSet shopifySet `json:"amount_set"`
		Tax       text       `json:"tax_amount"`
		TaxSet    shopifySet `json:"tax_amount_set"`
	} `json:"order_adjustments"`
	DutiesSet    shopifySet `json:"total_duties_set"`
	Transactions []struct{ Kind, Status, Amount text }
}

type shopifyOrder struct {
	ID, Name, Currency text
	Test               bool
	CreatedAt          text `json:"created_at"`
	UpdatedAt          text `json:"updated_at"`
	CancelledAt        text `json:"cancelled_at"`
	FinancialStatus    text `json:"financial_status"`
	SourceName         text `json:"source_name"`
	Customer           struct{ ID, Email text }
	Email              text
	ContactEmail       text `json:"contact_email"`

	NoteAttributes json.RawMessage       `json:"note_attributes"`
	LandingSite    json.RawMessage       `json:"landing_site"`
	LandingSiteRef json.RawMessage       `json:"landing_site_ref"`
	DiscountCodes  []struct{ Code text } `json:"discount_codes"`

	// The subtotal is the price of the items after discounts. The current amounts exclude the items
	// that were returned or removed.
	TaxesIncluded      bool       `json:"taxes_included"`
	Subtotal           text       `json:"subtotal_price"`
	SubtotalSet        shopifySet `json:"subtotal_price_set"`
	CurrentSubtotal    text       `json:"current_subtotal_price"`
	CurrentSubtotalSet shopifySet `json:"current_subtotal_price_set"`
	Tax                text       `json:"total_tax"`
	TaxSet             shopifySet `json:"total_tax_set"`
	CurrentTax         text       `json:"current_total_tax"`
	CurrentTaxSet      shopifySet `json:"current_total_tax_set"`
	Total              text       `json:"total_price"`
	TotalSet           shopifySet `json:"total_price_set"`
	DutiesIncluded     bool       `json:"duties_included"` // whether the prices of the items include them
	DutiesSet          shopifySet `json:"original_total_duties_set"`
	CurrentDutiesSet   shopifySet `json:"current_total_duties_set"`
	Outstanding        text       `json:"total_outstanding"` // negative if the store owes a refund

	Items    []shopifyLine `json:"line_items"`
	Shipping []shopifyLine `json:"shipping_lines"`
	Refunds  []shopifyRefund
}

func parseShopify(r *Request, e *Event) error {
	e.Type, e.ID = r.Header("X-Shopify-Topic"), cmp.Or(r.Header("X-Shopify-Event-Id"), r.Header("X-Shopify-Webhook-Id"))
	e.Test = r.Header("X-Shopify-Test") == "true"
	switch {
	case e.Type == "":
		return errors.New("the header X-Shopify-Topic is missing")
	case e.Type == "disputes/create" || e.Type == "disputes/update":
		return parseShopifyDispute(r, e)
	case e.Type == "refunds/create":
		e.Ignored = "Turnout reads refunds from orders/updated"
		return nil
	case !slices.Contains(shopifyOrderTopics, e.Type):
		e.Ignored = unusedType
		return nil
	}
	var o shopifyOrder
	if err := decode(r.Body, &o); err != nil {
		return err
	}
	e.Order, e.Test = string(o.ID), e.Test || o.Test
	e.matchBuyer(r, o.Email, o.ContactEmail, o.Customer.Email)
	e.setPlaced(o.CreatedAt.time())
	// An order doesn't name its subscription, so the customer stands in for it.
	if strings.HasPrefix(string(o.SourceName), "subscription_contract") {
		e.setSubscription(o.Customer.ID, stores.RoleRenewal)
	} else {
		e.setSubscription(o.Customer.ID, stores.RoleOrigin)
	}
	e.findClickIDs(o.NoteAttributes, o.LandingSite, o.LandingSiteRef)
	for i := range o.Items {
		e.findClickIDs(o.Items[i].Properties)
	}
	for _, d := range o.DiscountCodes {
		e.addCoupons(d.Code)
	}
	a := newAmountReader(cmp.Or(o.CurrentSubtotalSet.Shop.Currency, o.SubtotalSet.Shop.Currency, o.Currency))
	e.Snapshot = o.snapshot(a)
	return a.err
}

func parseShopifyDispute(r *Request, e *Event) error {
	var dispute struct {
		OrderID                      text `json:"order_id"`
		ID, Status, Amount, Currency text
	}
	if err := decode(r.Body, &dispute); err != nil {
		return err
	}
	e.Order = string(dispute.OrderID)
	e.Payment = stores.Payment{ID: e.Order, Lost: dispute.Amount == "" || dispute.Currency == ""}
	if dispute.Status != "lost" && dispute.Status != "accepted" { // To accept a dispute is to give it up.
		e.Ignored = disputeNotLost
	}
	if e.Payment.Lost || e.Ignored != "" {
		return nil
	}
	a := newAmountReader(dispute.Currency)
	e.Payment.Disputes = []stores.Dispute{{ID: string(dispute.ID), Amount: a.amount(a.required("amount", dispute.Amount)), Currency: a.currency}}
	return a.err
}
