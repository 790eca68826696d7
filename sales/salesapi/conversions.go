package salesapi

import (
	"time"

	"turnout/api"
	"turnout/internal/money"
	"turnout/raftstore/link"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
)

// A Conversion is a lead or sale in the ledger, in its current version.
type Conversion struct {
	ClickID  string `json:"click_id"`
	TxID     string `json:"txid"`   // order number; may be empty
	Status   string `json:"status"` // lead, sale or rejected
	Payout   string `json:"payout"`
	Currency string `json:"currency"`
	Reversal

	Time      time.Time `json:"time"`       // when the conversion was first reported
	UpdatedAt time.Time `json:"updated_at"` // when the current version was reported
	ClickedAt time.Time `json:"clicked_at"`
	Seq       uint64    `json:"seq"`    // number of the current version, from 1
	Source    string    `json:"source"` // postback, import, manual, store or unknown
	Author    string    `json:"author"` // name of the user who entered or imported the current version
	OtherIDs  []string  `json:"other_ids"`

	// These fields are set for the order of a store. If it has a coupon but no click, ClickID is a
	// placeholder, ClickedAt equals Time, and there is no link.
	Store       string `json:"store"`
	OrderNumber string `json:"order_number"` // the number that people see, if it differs from TxID
	Coupon      string `json:"coupon"`
	Renewal     bool   `json:"renewal"`

	// Domain and Slug name the clicked link. If it has been deleted, they are its last known name.
	Domain   string `json:"domain"`
	Slug     string `json:"slug"`
	Partner  string `json:"partner"`
	Assigned bool   `json:"assigned"` // a person has chosen the partner
	// Click holds the click's dimensions that have a value. It is nil if the click is not known.
	Click map[string]string `json:"click"`

	// Commission is what the partner earns for the current version. It is empty unless the conversion
	// has been a sale of a partner with a commission, and so are CommissionCurrency and CommissionTerms.
	Commission         string            `json:"commission"`
	CommissionCurrency string            `json:"commission_currency"`
	CommissionTerms    *commission.Terms `json:"commission_terms"`
	// NetProfit is the revenue minus the commission, in Currency. It is empty if their currencies differ.
	NetProfit string `json:"net_profit"`
	// Review is pending, approved or rejected for a sale that is or was held for review, and otherwise empty.
	Review     string     `json:"review"`
	ReviewedBy string     `json:"reviewed_by,omitempty"`
	ReviewedAt *time.Time `json:"reviewed_at,omitempty"`
	// ReviewReasons lists why a commission for the conversion needs or needed a review.
	ReviewReasons []string `json:"review_reasons"`

	Versions []ConversionVersion `json:"versions,omitempty"` // oldest first; omitted in lists
	// Notices says how the conversion differs from the request that added it.
	Notices []string `json:"notices,omitempty"`
}

// A ConversionVersion is the state of a [Conversion] after one report.
type ConversionVersion struct {
	Seq      uint64     `json:"seq"`
	Time     *time.Time `json:"time"` // nil if the version is older than the ledger and its time is unknown
	Status   string     `json:"status"`
	Payout   string     `json:"payout"`
	Currency string     `json:"currency"`
	Refund   string     `json:"refund"` // the refund that led to this version, or ""
	Source   string     `json:"source"`
	Author   string     `json:"author"`
	Reversal
}

// A Reversal describes the refunds or the rejection of a conversion. Its fields are empty if there are none.
type Reversal struct {
	// RejectionReason is refunded, canceled, payment_failed, disputed, duplicate, ineligible, manual or declined.
	RejectionReason string `json:"rejection_reason"`
	// OriginalPayout is the payout before the refunds or the rejection. It is also empty if that is unknown.
	OriginalPayout string `json:"original_payout"`
}

// A ConversionPage is the response to GET /v1/conversions.
type ConversionPage struct {
	Conversions []Conversion `json:"conversions"`
	NextCursor  *string      `json:"next_cursor"` // nil on the last page

	Totals *ConversionTotals `json:"totals,omitempty"` // only on request
}

// ConversionTotals sums up the current versions of the conversions on all pages of a list. The maps
// hold amounts by currency.
type ConversionTotals struct {
	Leads          int64             `json:"leads"`
	Sales          int64             `json:"sales"`
	Rejected       int64             `json:"rejected"`
	Revenue        map[string]string `json:"revenue"`         // of leads and sales
	PendingRevenue map[string]string `json:"pending_revenue"` // the part of Revenue that comes from leads
	Commission     map[string]string `json:"commission"`
	Converted      api.Converted     `json:"converted,omitzero"`
}

// A ManualConversion is a version of a conversion that a person enters by hand.
type ManualConversion struct {
	ClickID, TxID string
	conversions.Version
	Author string
	// Corrects is the conversion that is being corrected. It is nil for a new conversion, whose
	// click ID has yet to be verified.
	Corrects *conversions.Entry
	// Refund, if not empty, is subtracted from the payout of Corrects. RefundID distinguishes refunds of
	// the same amount, and may be empty.
	Refund   money.Amount
	RefundID string
	// Reason is why the conversion is rejected, or 0. Its partner can see it.
	Reason conversions.Reason
	// If Partner or Link is set, the new conversion is credited to them, and ClickID is a placeholder.
	Partner string
	Link    *link.Link
}
