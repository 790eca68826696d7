package salesapi

import (
	"time"

	"turnout/sales/state/statements"
)

// StatementTotals are the sums of the lines of one or more statements. Amounts are decimal strings
// keyed by currency. Commission equals Held + Payable + Paid.
type StatementTotals struct {
	Lines      int64             `json:"lines"`
	Sales      int64             `json:"sales"`
	Revenue    map[string]string `json:"revenue"`
	Commission map[string]string `json:"commission"`
	Held       map[string]string `json:"held"`
	InReview   map[string]string `json:"in_review"` // the part of Held that waits for a review
	Payable    map[string]string `json:"payable"`
	Paid       map[string]string `json:"paid"`
}

// Owed is the sum of the statements of all months that are not paid.
type Owed struct {
	StatementTotals
	Months []string `json:"months"` // oldest first
}

// The values of [StatementSummary.Status] and [StatementLine.Status].
const (
	StatusOpen    = "open" // only for statements
	StatusHeld    = "held"
	StatusPayable = "payable"
	StatusPaid    = "paid"
)

// A StatementSummary describes what a partner has earned in a month.
type StatementSummary struct {
	Partner string          `json:"partner"`
	Month   string          `json:"month"`
	Status  string          `json:"status"` // open or paid
	Total   StatementTotals `json:"total"`

	// The balances include what is held. ClosingBalance equals OpeningBalance + Total.Commission - Payments.
	OpeningBalance map[string]string     `json:"opening_balance"`
	Payments       []statements.Transfer `json:"payments"` // those that were made in the month
	ClosingBalance map[string]string     `json:"closing_balance"`

	Payment  *statements.Payment  `json:"payment"`  // nil unless the statement is paid
	Reopened []statements.Payment `json:"reopened"` // payments that were taken back, oldest first
	// UnpaidMonths lists the partner's earlier months that have lines and are not paid. Their amounts
	// are not part of Total.
	UnpaidMonths []string `json:"unpaid_months"`
	Owed         Owed     `json:"owed"` // to this partner
	// Restore is set if the statement may have been paid, and the restore of a backup has forgotten that.
	Restore *statements.Restore `json:"restore,omitempty"`
	// PendingPayout is the ID of a payout that includes the partner, and isn't marked as paid yet.
	PendingPayout string `json:"pending_payout,omitempty"`
	Payee         *Payee `json:"payee,omitempty"`
}

// A StatementList is the response to GET /v1/statements.
type StatementList struct {
	Month      string             `json:"month"`
	Total      StatementTotals    `json:"total"`
	Statements []StatementSummary `json:"statements"`
	Owed       Owed               `json:"owed"`      // to all partners
	TimeZone   string             `json:"time_zone"` // in which months begin
}

// A StatementHistory is the response to GET /v1/statements/{partner}/months.
type StatementHistory struct {
	Total      StatementTotals    `json:"total"`
	Statements []StatementSummary `json:"statements"` // newest first
	Owed       Owed               `json:"owed"`
	TimeZone   string             `json:"time_zone"`
}

// A Statement is the response to GET /v1/statements/{partner}. Its Total covers all pages.
type Statement struct {
	StatementSummary
	Lines      []StatementLine `json:"lines"`
	NextCursor *string         `json:"next_cursor"` // nil on the last page
	TimeZone   string          `json:"time_zone"`
}

// A StatementLine is a sale, or a change to one. Its amounts are negative for a refund.
type StatementLine struct {
	Time    time.Time `json:"time"`
	Kind    string    `json:"kind"`           // sale, renewal, refund, correction, review, bonus or deduction
	Note    string    `json:"note,omitempty"` // of a bonus or deduction
	ClickID string    `json:"click_id"`
	TxID    string    `json:"txid"`
	Link    string    `json:"link"`
	// OrderNumber is empty unless a store reported one, and Coupon unless it credited the partner.
	OrderNumber string `json:"order_number"`
	Coupon      string `json:"coupon"`

	Revenue            string `json:"revenue"`
	Currency           string `json:"currency"`
	Rate               string `json:"rate"` // such as "10%" or "5.00 USD"
	Commission         string `json:"commission"`
	CommissionCurrency string `json:"commission_currency"`

	Status    string     `json:"status"`     // held, payable or paid
	HeldFor   string     `json:"held_for"`   // review, click or period; empty unless the line is held
	HeldUntil *time.Time `json:"held_until"` // end of the holding period; nil if there is none
}

// A PayRequest is the body of a request that marks statements as paid. Payable has the amounts that
// the payer saw: by currency for one partner, and by partner and currency for several.
type PayRequest[T any] struct {
	Month     string       `json:"month"`
	Payable   map[string]T `json:"payable"`
	Reference string       `json:"reference,omitempty"`
}

// A PaymentRequest is the body of POST /v1/statements/{partner}/payments.
type PaymentRequest struct {
	Amount    string `json:"amount"`
	Currency  string `json:"currency"`
	Date      string `json:"date,omitempty"`
	Reference string `json:"reference,omitempty"`
}

// An AdjustmentRequest is the body of POST /v1/statements/{partner}/adjustments.
type AdjustmentRequest struct {
	Amount   string `json:"amount"`
	Currency string `json:"currency"`
	Note     string `json:"note"`
}

// The values of [Conversion.Review].
const (
	ReviewPending  = "pending"
	ReviewApproved = "approved"
	ReviewRejected = "rejected"
)
