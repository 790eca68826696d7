package salesapi

import (
	"cmp"
	"time"

	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
)

// A Payee says who a partner is, and where their money goes. Only the scope manage sees it.
type Payee struct {
	Name     string `json:"name"`   // the display name, or else the partner's name
	Method   string `json:"method"` // empty without payout details
	Account  string `json:"account"`
	Holder   string `json:"holder,omitempty"`
	Business bool   `json:"business,omitempty"`
	// SetAt is when the payout details were last set, and Replaced means that there were others before.
	SetAt    time.Time `json:"set_at,omitzero"`
	Replaced bool      `json:"-"`
	Changed  bool      `json:"changed"` // see [Payee.Since]
}

// Since returns p with Changed set if the payout details aren't those of the partner's last payment. Before the first
// payment, lastSent is zero, and only details that have replaced others count as changed.
func (p Payee) Since(lastSent time.Time) Payee {
	p.Changed = p.SetAt.After(lastSent) && (p.Replaced || !lastSent.IsZero())
	return p
}

// A PayoutRequest is the body of POST /v1/payouts.
type PayoutRequest struct {
	Service string            `json:"service"`
	Minimum map[string]string `json:"minimum,omitempty"` // by currency
	Through string            `json:"through,omitempty"` // the last day whose earnings are paid
}

// A ReturnRequest is the body of POST /v1/payouts/{id}/return.
type ReturnRequest struct {
	Partner   string `json:"partner"`
	Currency  string `json:"currency"`
	Reference string `json:"reference,omitempty"`
}

// A PayoutSummary describes a payout in a list.
type PayoutSummary struct {
	statements.PayoutHeader
	Partners int               `json:"partners"`
	Total    map[string]string `json:"total"` // each currency has a file
}

// A PayoutList is the response to GET /v1/payouts.
type PayoutList struct {
	Payouts []PayoutSummary `json:"payouts"` // newest first
}

// A Payout describes the amounts that are exported for a payment service.
type Payout struct {
	PayoutSummary
	Items    []PayoutItem `json:"items"`
	LeftOut  []LeftOut    `json:"left_out,omitzero"`  // set only in the response to POST /v1/payouts
	Warnings []string     `json:"warnings,omitempty"` // like LeftOut; they name transfers that the service may refuse
	// Restore is set if amounts may have been paid, and the restore of a backup has forgotten that.
	Restore *statements.Restore `json:"restore,omitempty"`
}

// A PayoutItem is what one partner gets in a payout.
type PayoutItem struct {
	Partner  string            `json:"partner"`
	Payee    *Payee            `json:"payee"` // nil if the exported details have since been changed or deleted
	Amount   map[string]string `json:"amount"`
	Returned []string          `json:"returned,omitempty"` // the currencies whose transfers came back
}

// LeftOut is an amount that a partner is owed, but that isn't in a payout.
type LeftOut struct {
	Partner  string `json:"partner"`
	Name     string `json:"name"`
	Amount   string `json:"amount"`
	Currency string `json:"currency"`
	Reason   string `json:"reason"`
	Detail   string `json:"detail"` // the reason in words
}

// PayeeOf returns the payee of a partner.
func PayeeOf(e *partners.Entry) Payee {
	p := Payee{Name: cmp.Or(e.Value.DisplayName, e.Name), SetAt: e.Value.PayoutSetAt, Replaced: e.Value.PayoutReplaced}
	if d := e.Value.Payout; d != nil {
		p.Method = d.Method
		p.Account = cmp.Or(d.Email, d.Details)
		p.Holder = d.Holder
		p.Business = d.Business
	}
	return p
}
