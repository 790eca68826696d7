package salesapi

import (
	"errors"
	"time"

	"turnout/api"
	"turnout/sales/state/partners"
)

// A PostbackRecord describes a postback that a node has received, and its result.
type PostbackRecord struct {
	ID     string    `json:"id"` // node ID, a dot, and a suffix that is unique on that node
	Node   string    `json:"node"`
	Time   time.Time `json:"time"`
	Client string    `json:"client"` // IP address of the sender
	// Token is the ID of the sender's token. It is "unknown" if the token was malformed, and empty
	// if there was no token.
	Token     string `json:"token"`
	Query     string `json:"query"`  // parameters as received, with secrets removed
	Result    string `json:"result"` // refused, booked, duplicate, ignored or test
	Answer    int    `json:"answer"` // HTTP status of the response
	Parameter string `json:"parameter"`
	Reason    string `json:"reason"` // why the postback was refused

	Link *api.LinkName `json:"link"` // clicked link; nil if unknown or deleted

	ClickID  string `json:"click_id"`
	TxID     string `json:"txid"`
	Status   string `json:"status"` // lead, sale or rejected
	Payout   string `json:"payout"`
	Currency string `json:"currency"`

	RetryOf string `json:"retry_of"` // ID of the original postback, if this is a retry
	Retried bool   `json:"retried"`  // a retry of this postback was accepted
}

// PostbackRefused is the [PostbackRecord.Result] of a postback that was not accepted.
const PostbackRefused = "refused"

// A PostbackFilter selects postbacks from a node's log.
type PostbackFilter struct {
	Result  string // empty matches all
	ClickID string // empty matches all
	Since   time.Time
	Limit   int
	Match   func(*PostbackRecord) bool // additional condition; nil matches all
}

// ErrNotRetryable indicates that a postback cannot be retried because it does not exist, is
// incomplete, or has already been accepted. It is wrapped in an error whose text is shown to the
// operator.
var ErrNotRetryable = errors.New("postback can't be retried")

// A PostbackList is the response to GET /v1/postbacks.
type PostbackList struct {
	Postbacks    []PostbackRecord `json:"postbacks"`
	MissingNodes []string         `json:"missing_nodes"`
}

// A Network describes how to set up postbacks from an affiliate network or tracker.
type Network struct {
	Name           string `json:"name"`
	Title          string `json:"title"`
	ClickParameter string `json:"click_parameter"` // the parameter of the network's links that carries the click ID
	Query          string `json:"query"`           // query of the postback URL, with the network's macros
	HasTxID        bool   `json:"has_txid"`
	HasCurrency    bool   `json:"has_currency"`
	Note           string `json:"note"`
	Unconfirmed    string `json:"unconfirmed"` // the macros that the network's documentation doesn't confirm
}

// A NetworkList is the response to GET /v1/networks.
type NetworkList struct {
	Networks []Network `json:"networks"`
}

// A Partner is a recipient of outgoing postbacks, together with its delivery statistics.
type Partner struct {
	Name     string           `json:"name"`
	Settings partners.Partner `json:"settings"`
	Revision uint64           `json:"revision"`
	Waiting  uint64           `json:"waiting"` // number of queued postbacks
	Sent     uint64           `json:"sent"`
	Refused  uint64           `json:"refused"`
	Problem  string           `json:"problem"` // why deliveries are failing; empty if they are not
	Since    *time.Time       `json:"since"`   // when Problem began
}

// A PartnerList is the response to GET /v1/partners. Unknown counts the conversions that could not
// be assigned to partners because their clicks are unavailable. Its Waiting field counts the
// temporary cases, and Refused counts the permanent ones.
type PartnerList struct {
	Partners []Partner `json:"partners"`
	Unknown  struct {
		Waiting uint64 `json:"waiting"`
		Refused uint64 `json:"refused"`
	} `json:"unknown_clicks"`
}

// A RefusedPostback is an outgoing postback that could not be delivered to a partner.
type RefusedPostback struct {
	Time     time.Time `json:"time"`   // when delivery was abandoned
	Answer   string    `json:"answer"` // partner's response, or the error if there was none
	ClickID  string    `json:"click_id"`
	TxID     string    `json:"txid"`
	Seq      uint64    `json:"seq"`
	Status   string    `json:"status"`
	Payout   string    `json:"payout"` // the partner's share
	Currency string    `json:"currency"`
}

// A PartnerTestResult is the result of sending a test sale to a partner.
type PartnerTestResult struct {
	Method string `json:"method"`
	URL    string `json:"url"`    // with macros expanded
	Form   string `json:"form"`   // request body of a POST
	Status int    `json:"status"` // HTTP status; 0 if there was no response
	Answer string `json:"answer"` // start of the response body, or the error if there was none
}

// A RefusedPostbackList is the response to GET /v1/partners/{name}/refused.
type RefusedPostbackList struct {
	Postbacks []RefusedPostback `json:"postbacks"`
}
