package storeformat

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"turnout/internal/money"
	"turnout/raftstore/state/conversions"
	"turnout/raftstore/state/stores"
)

var shopifyFormat = Format{
	Events:          []string{"orders/paid", "orders/updated", "orders/cancelled"},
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
	Customer           struct{ ID text }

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
	status, reason := o.status()
	if status == conversions.Rejected {
		o.dropRefunds()
	}
	e.Snapshot = stores.Snapshot{Rank: o.UpdatedAt.rank(), Status: status, Reason: reason, Revenue: o.revenue(a), Currency: a.currency, Number: string(o.Name)}
	return a.err
}

func (o *shopifyOrder) status() (conversions.Status, conversions.Reason) {
	switch status := o.FinancialStatus; {
	case o.CancelledAt != "" || status == "voided":
		return conversions.Rejected, conversions.ReasonCanceled
	case status == "refunded":
		return conversions.Rejected, conversions.ReasonRefunded
	case status == "expired":
		return conversions.Rejected, conversions.ReasonPaymentFailed
	case status == "paid" || status == "partially_refunded":
		return conversions.Sale, 0
	}
	return conversions.Lead, 0
}

// dropRefunds resets the amounts of o to those before any returns and refunds, as far as o has them.
func (o *shopifyOrder) dropRefunds() {
	if o.Refunds = nil; o.SubtotalSet.inShop(o.Subtotal) != "" {
		o.CurrentSubtotal, o.CurrentSubtotalSet, o.CurrentTax, o.CurrentTaxSet = o.Subtotal, o.SubtotalSet, o.Tax, o.TaxSet
	}
}

// shopifyRefunds holds the sums of an order's refunds.
type shopifyRefunds struct {
	hasItems       bool
	items, itemTax money.Decimal // of the returned items, in the shop's currency
	// paidBack is the money that the buyer got, and itemized is the value of the returned items,
	// shipping and duties. Both are in the buyer's currency.
	paidBack, itemized money.Decimal
}

func (o *shopifyOrder) sumRefunds(a *amountReader) (s shopifyRefunds) {
	add := func(sum *money.Decimal, field string, t text) { *sum = sum.Add(a.optional("refunds."+field, t).Abs()) }
	for i := range o.Refunds {
		r := &o.Refunds[i]
		for _, item := range r.Items {
			s.hasItems = true
			add(&s.items, "refund_line_items.subtotal", item.SubtotalSet.inShop(item.Subtotal))
			add(&s.itemTax, "refund_line_items.total_tax", item.TaxSet.inShop(item.Tax))
			add(&s.itemized, "refund_line_items.subtotal", item.SubtotalSet.inBuyer(item.Subtotal))
			if !o.TaxesIncluded {
				add(&s.itemized, "refund_line_items.total_tax", item.TaxSet.inBuyer(item.Tax))
			}
		}
		// Before API version 2024-10, refunded shipping was an adjustment. Count it only once.
		adjusted := false
		for _, adjustment := range r.Adjustments {
			if adjustment.Kind == "shipping_refund" {
				adjusted = true
				add(&s.itemized, "order_adjustments.amount", adjustment.AmountSet.inBuyer(adjustment.Amount))
				add(&s.itemized, "order_adjustments.tax_amount", adjustment.TaxSet.inBuyer(adjustment.Tax))
			}
		}
		for i := 0; i < len(r.Shipping) && !adjusted; i++ {
			refunded := a.optional("refunds.refund_shipping_lines.subtotal_amount_set", r.Shipping[i].SubtotalSet.inBuyer("")).Abs()
			if s.itemized = s.itemized.Add(refunded); !o.TaxesIncluded {
				s.itemized = s.itemized.Add(r.Shipping[i].Line.taxOn(a, refunded))
			}
		}
		add(&s.itemized, "total_duties_set", r.DutiesSet.inBuyer(""))
		for _, t := range r.Transactions {
			if t.Kind == "refund" && t.Status != "failure" && t.Status != "error" {
				add(&s.paidBack, "transactions.amount", t.Amount)
			}
		}
	}
	return s
}

// taxOn returns the tax on a part of the price of the shipping line l, in the buyer's currency.
func (l *shopifyLine) taxOn(a *amountReader, part money.Decimal) (tax money.Decimal) {
	for _, t := range l.TaxLines {
		tax = tax.Add(a.optional("shipping_line.tax_lines.price", t.PriceSet.inBuyer(t.Price)))
	}
	if price := a.optional("shipping_line.discounted_price", l.DiscountedSet.inBuyer(l.Discounted)); price.IsPositive() && part.LessThan(price) {
		return tax.Mul(part).DivRound(price, int32(money.Scale(tax)))
	}
	return tax
}

// revenue returns the price of the items that the buyer has kept, without tax. Money that was paid
// back without a return reduces it proportionally.
func (o *shopifyOrder) revenue(a *amountReader) money.Amount {
	refunds := o.sumRefunds(a)
	original, current := o.SubtotalSet.inShop(o.Subtotal), o.CurrentSubtotalSet.inShop(o.CurrentSubtotal)
	revenue := a.required("current_subtotal_price", cmp.Or(current, original))
	if current == "" {
		revenue = revenue.Sub(refunds.items)
	}
	// If the subtotal has fallen but no returned items are listed, it already reflects the refunds.
	unlisted := !refunds.hasItems && (original == "" || revenue.LessThan(a.optional("subtotal_price", original)))
	if o.TaxesIncluded {
		tax := sumShopifyTax(a, o.Items).Sub(refunds.itemTax)
		if unlisted || !slices.ContainsFunc(o.Items, func(l shopifyLine) bool { return len(l.TaxLines) > 0 }) {
			tax = a.optional("current_total_tax", cmp.Or(o.CurrentTaxSet.inShop(o.CurrentTax), o.TaxSet.inShop(o.Tax))).Sub(sumShopifyTax(a, o.Shipping))
		}
		revenue = revenue.Sub(atLeastZero(tax))
	}
	excess := refunds.paidBack.Sub(refunds.itemized)
	if unlisted || !excess.IsPositive() {
		return a.amount(revenue)
	}
	return a.reduced(revenue, excess, a.optional("total_price", o.TotalSet.inBuyer(o.Total)).Sub(refunds.itemized))
}

func sumShopifyTax(a *amountReader, lines []shopifyLine) (sum money.Decimal) {
	for i := range lines {
		for _, tax := range lines[i].TaxLines {
			sum = sum.Add(a.optional("tax_lines.price", tax.PriceSet.inShop(tax.Price)))
		}
	}
	return sum
}

func parseShopifyDispute(r *Request, e *Event) error {
	var dispute struct {
		OrderID text `json:"order_id"`
		Status  text
	}
	if err := decode(r.Body, &dispute); err != nil {
		return err
	}
	e.Order = string(dispute.OrderID)
	e.Payment = stores.Payment{ID: e.Order, Lost: true}
	if dispute.Status != "lost" && dispute.Status != "accepted" { // To accept a dispute is to give it up.
		e.Ignored = disputeNotLost
	}
	return nil
}
