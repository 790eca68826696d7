package salesapi

import (
	"cmp"
	"strings"
	"time"
)

// A Store is an online store that reports its orders through a webhook.
type Store struct {
	Name      string    `json:"name"`
	Kind      string    `json:"kind"`       // stripe, shopify or woocommerce
	HasSecret bool      `json:"has_secret"` // the secret itself is never returned
	Path      string    `json:"path"`       // path of the webhook's URL, on any host of the links
	Events    []string  `json:"events"`     // the events that the webhook should subscribe to
	CreatedAt time.Time `json:"created_at"`
	Revision  uint64    `json:"revision"`

	// OptionalEvents lists further events that only some shops need. NeededIf has the condition for each, such as
	// "you use Shopify Payments".
	OptionalEvents []string          `json:"optional_events"`
	NeededIf       map[string]string `json:"optional_events_needed_if"`

	Warnings []string `json:"warnings,omitzero"` // only in the response to a write
}

// A StoreActivity summarizes what has been received from a store.
type StoreActivity struct {
	Waiting     int        `json:"waiting"`       // number of events that are stored but not booked yet
	LastEventAt *time.Time `json:"last_event_at"` // time of the last event with a valid signature, or nil
	Problem     string     `json:"problem"`       // why the store's orders are not being booked, or ""
}

// Add adds the activity on another node to a.
func (a *StoreActivity) Add(other StoreActivity) {
	a.Waiting, a.Problem = a.Waiting+other.Waiting, cmp.Or(a.Problem, other.Problem)
	if a.LastEventAt == nil || other.LastEventAt != nil && other.LastEventAt.After(*a.LastEventAt) {
		a.LastEventAt = other.LastEventAt
	}
}

// A StoreStatus is an element of a [StoreList].
type StoreStatus struct {
	Store
	StoreActivity
}

// A StoreList is the response to GET /v1/stores.
type StoreList struct {
	Stores       []StoreStatus `json:"stores"`
	MissingNodes []string      `json:"missing_nodes"` // nodes whose activity is not included
}

// The values of [StoreEvent.Outcome].
const (
	StoreEventBooked       = "booked"       // the order's conversion has a new version
	StoreEventDuplicate    = "duplicate"    // the conversion was already up to date
	StoreEventRecorded     = "recorded"     // kept until the order itself arrives
	StoreEventUnattributed = "unattributed" // the order has no valid click ID and no partner's coupon
	StoreEventIgnored      = "ignored"
	StoreEventTest         = "test"    // from the store's test mode
	StoreEventWaiting      = "waiting" // stored, but not booked yet
	StoreEventInvalid      = "invalid" // has a valid signature, but could not be read
	StoreEventRefused      = "refused" // the store got an error
)

// StoreEventOutcomes lists the values of [StoreEvent.Outcome].
var StoreEventOutcomes = []string{
	StoreEventBooked, StoreEventDuplicate, StoreEventRecorded, StoreEventUnattributed, StoreEventIgnored, StoreEventTest,
	StoreEventWaiting, StoreEventInvalid, StoreEventRefused,
}

// A StoreEvent is one call of a store's webhook. Fields that are unknown are empty.
type StoreEvent struct {
	Time    time.Time `json:"time"`
	Node    string    `json:"node"`
	Store   string    `json:"store"`
	Type    string    `json:"type"`     // the store's name for the kind of event
	EventID string    `json:"event_id"` // the store's ID of the event
	Order   string    `json:"order"`    // the store's ID of the order, which is the txid of its conversion
	Number  string    `json:"number"`   // the order number that people see, if it differs from the ID
	Outcome string    `json:"outcome"`
	Reason  string    `json:"reason"`

	// These fields describe the order after the event.
	ClickID  string `json:"click_id"`
	Coupon   string `json:"coupon"`
	Partner  string `json:"partner"`
	Status   string `json:"status"`
	Revenue  string `json:"revenue"`
	Currency string `json:"currency"`
}

// A StoreEventFilter selects the events of one store.
type StoreEventFilter struct {
	Store   string
	Outcome string // empty matches all
	Order   string // ID or number of an order; empty matches all
	Limit   int
}

// Matches reports whether e passes the filter. The sign # before an order number is optional.
func (f *StoreEventFilter) Matches(e *StoreEvent) bool {
	return (f.Outcome == "" || f.Outcome == e.Outcome) &&
		(f.Order == "" || f.Order == e.Order || f.Order == e.Number || f.Order == strings.TrimPrefix(e.Number, "#"))
}

// A StoreEventList is the response to GET /v1/stores/{name}/events.
type StoreEventList struct {
	Events       []StoreEvent `json:"events"`  // newest first
	Waiting      int          `json:"waiting"` // as in StoreActivity
	MissingNodes []string     `json:"missing_nodes"`
}
