// Package storefront receives the webhook events of stores, and books their orders.
//
// An event takes this path:
//
//  1. [Receiver.StoreCall] verifies its signature, and package [turnout/sales/storefront/storeformat]
//     reduces it to the facts that booking needs.
//  2. The facts are synced to this node's inbox. From then on, the store gets the status 200, even if
//     the cluster has no leader. That matters because WooCommerce never retries.
//  3. [Receiver.Run] takes a batch from the inbox, verifies the click IDs, looks up the clicks and
//     coupons, and replicates the batch. Package [turnout/sales/state/stores] applies it. A batch
//     that is repeated after a crash changes nothing.
//  4. The events move from the inbox to the list of recent events, with their outcomes.
package storefront

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"turnout/api"
	"turnout/redirect"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	"turnout/sales/state/stores"
	"turnout/sales/storefront/storeformat"
)

// Orders is the subset of [stores.Registry] that a Receiver uses.
type Orders interface {
	Stores() map[string]stores.Store
	BookOrders(ctx context.Context, updates []stores.Update, afterOffset uint64) ([]stores.Result, error)
	BookedClick(store, clickID string) (*conversions.Conversion, error)
	PruneOrders(ctx context.Context) error
}

// Clicks verifies click IDs. It is implemented by intake.Handler.
type Clicks interface {
	// CatchUp waits until this node has applied everything that was committed before the call.
	CatchUp() error
	// ClickOfOrder returns a conversion that describes the click, or the reason why an order placed at
	// the given time cannot be credited to it. stale is true if the result may change after CatchUp.
	ClickOfOrder(clickID string, placed, received time.Time) (c *conversions.Conversion, stale bool, err error)
	// CouponWins returns the setting of that name.
	CouponWins() bool
}

// Options configures a [Receiver]. All fields are required.
type Options struct {
	Path   string // file of the inbox
	NodeID string
	Orders Orders
	// CouponOwner does what partners.Partners.CouponOwner does.
	CouponOwner func(code string, at time.Time) (string, error)
	// PartnersWithAddress does what partners.Partners.WithAddress does.
	PartnersWithAddress func(addresses []string) []string
	Clicks              Clicks
	// Attribute looks up the clicks of conversions. A click that is not found has a zero result.
	Attribute conversions.Attributor
	// Decrypt decrypts a store's secret. It may have to fetch the key from another node.
	Decrypt   func(ctx context.Context, encrypted string) (string, error)
	LogOffset func() uint64 // last synced offset in this node's click log
	Logger    *slog.Logger
}

// A Receiver handles the events that stores send to this node. It is safe for concurrent use.
type Receiver struct {
	Options
	inbox  *inbox
	health *health

	largeMu sync.Mutex // held while the signature of a large event is verified

	secretsMu sync.Mutex
	secrets   map[string]plainSecret // by name of the store
}

// Open returns a Receiver. The file of its inbox is created when the first event arrives.
func Open(o Options) (*Receiver, error) {
	in := openInbox(o.Path, o.Logger)
	return &Receiver{Options: o, inbox: in, health: newHealth(), secrets: map[string]plainSecret{}}, nil
}

// Close closes the inbox. Waiting events are booked after the next start.
func (r *Receiver) Close() error { return r.inbox.close() }

const (
	// outcomeTimeout limits how long a response waits for the event to be booked. Waiting lets the
	// store's own log show the outcome, and slows down a store that sends faster than orders are booked.
	outcomeTimeout = 500 * time.Millisecond
	// catchUpTimeout limits how long a call that would be refused waits for the latest settings.
	catchUpTimeout = 2 * time.Second
)

// StoreCall implements [redirect.Stores].
func (r *Receiver) StoreCall(c *redirect.StoreCall) redirect.StoreResponse {
	return r.StoreCallAt(c, time.Now())
}

// StoreCallAt is like [Receiver.StoreCall], for a call that was received at the given time.
func (r *Receiver) StoreCallAt(c *redirect.StoreCall, now time.Time) redirect.StoreResponse {
	req := &storeformat.Request{Store: c.Store, Header: c.Header, Body: c.Body, Received: now.UTC().Truncate(time.Microsecond)}
	store, refusal := r.Orders.Stores()[req.Store], &redirect.StoreResponse{Outcome: salesapi.StoreEventRefused, Reason: c.Refusal}
	if c.Refusal == "" {
		store, refusal = r.authorize(req)
	}
	// The store or its secret may just have been set on another node.
	if refusal != nil && c.Refusal == "" && (storeformat.SignedKind(req) != "" || storeformat.IsPing(req.Body)) {
		r.awaitCatchUp()
		if r.Orders.Stores()[req.Store].Revision != store.Revision {
			store, refusal = r.authorize(req)
		}
	}
	if refusal == nil {
		return r.accept(req, storeformat.Of(store.Value.Kind))
	}
	if store.Name != "" {
		cause := byAnyone
		if storeformat.SignedKind(req) == "" {
			cause = byScanner
		} else if refusal.Status == 503 || store.Value.Secret == "" {
			cause = byStoreOrNode
		}
		r.health.addUnverified(salesapi.StoreEvent{Time: req.Received, Store: store.Name, Outcome: refusal.Outcome, Reason: refusal.Reason}, cause)
	}
	return *refusal
}

// awaitCatchUp waits for up to catchUpTimeout until this node has caught up with the leader.
func (r *Receiver) awaitCatchUp() {
	done := make(chan struct{})
	go func() {
		_ = r.Clicks.CatchUp() // Without a leader, this node's settings are the best that it has.
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(catchUpTimeout):
	}
}

// authorize returns the store that req is addressed to, if it exists. Unless req has a valid signature,
// it also returns the response.
func (r *Receiver) authorize(req *storeformat.Request) (stores.Store, *redirect.StoreResponse) {
	store, known := r.Orders.Stores()[req.Store]
	refuse := func(status int, format string, args ...any) (stores.Store, *redirect.StoreResponse) {
		return store, &redirect.StoreResponse{Status: status, Outcome: salesapi.StoreEventRefused, Reason: fmt.Sprintf(format, args...)}
	}
	if !known {
		return refuse(404, "there is no store %q", api.Clip(req.Store))
	}
	format, signer := storeformat.Of(store.Value.Kind), storeformat.SignedKind(req)
	switch {
	case store.Value.Kind == stores.WooCommerce && storeformat.IsPing(req.Body):
		return store, &redirect.StoreResponse{Status: 200, Outcome: salesapi.StoreEventIgnored, Reason: "WooCommerce has checked that the webhook's URL works"}
	case signer != "" && !format.Signed(req):
		return refuse(401, "the event is from %s, but the store's kind is %s", signer, store.Value.Kind)
	case store.Value.Secret == "":
		return refuse(401, "the store has no secret yet; set the one that its webhook shows")
	}
	secret, err := r.secretOf(&store)
	if err != nil {
		return refuse(503, "can't decrypt the store's secret; after a restore to other nodes, set it again")
	}
	if err := r.verify(format, req, secret); err != nil {
		return refuse(401, "%v", err)
	}
	return store, nil
}

// badSignaturePause is the pause after a large event with a bad signature, as a multiple of the time
// that verifying it took. It limits such events to a tenth of one core.
const (
	badSignaturePause = 9
	maxPause          = 200 * time.Millisecond
)

func (r *Receiver) verify(format *storeformat.Format, req *storeformat.Request, secret string) error {
	if len(req.Body) <= redirect.SmallStoreBody {
		return format.Verify(req, secret)
	}
	r.largeMu.Lock()
	defer r.largeMu.Unlock()
	start := time.Now()
	err := format.Verify(req, secret)
	if err != nil {
		time.Sleep(min(badSignaturePause*time.Since(start), maxPause))
	}
	return err
}

// A plainSecret is the result of decrypting a store's secret.
type plainSecret struct {
	encrypted, plain string
	err              error
	retryAt          time.Time // when to try again after an error
}

const (
	decryptTimeout    = time.Second
	decryptRetryDelay = 2 * time.Second
)

// secretOf returns the decrypted secret of a store. It caches failures briefly, so that a flood of
// calls does not become a flood of requests for a missing key.
func (r *Receiver) secretOf(store *stores.Store) (string, error) {
	if !store.Value.Encrypted() {
		return store.Value.Secret, nil
	}
	r.secretsMu.Lock()
	defer r.secretsMu.Unlock()
	s := r.secrets[store.Name]
	if s.encrypted != store.Value.Secret || s.err != nil && time.Now().After(s.retryAt) {
		ctx, cancel := context.WithTimeout(context.Background(), decryptTimeout)
		defer cancel()
		s.plain, s.err = r.Decrypt(ctx, store.Value.Secret)
		s.encrypted, s.retryAt = store.Value.Secret, time.Now().Add(decryptRetryDelay)
		r.secrets[store.Name] = s
	}
	return s.plain, s.err
}

// accept parses and stores a verified event. An event that cannot be read gets the status 200 too,
// because stores disable a webhook that keeps failing.
func (r *Receiver) accept(req *storeformat.Request, format *storeformat.Format) redirect.StoreResponse {
	it := r.parseItem(req, format)
	booked, err := r.inbox.add(it)
	if err != nil {
		if !errors.Is(err, errInboxFull) {
			r.Logger.Error("can't store an event of a store", "store", req.Store, "error", err)
			err = errors.New("this node can't write to its disk; its log has the cause")
		}
		it.Event.Outcome, it.Event.Reason = salesapi.StoreEventRefused, err.Error()
		r.health.addUnverified(it.Event, byStoreOrNode)
		return redirect.StoreResponse{Status: 503, Verified: true, Outcome: it.Event.Outcome, Reason: it.Event.Reason}
	}
	r.health.addVerified(&it.Event)
	e := it.Event
	if booked != nil && !r.health.stalled.Load() {
		select {
		case e = <-booked:
		case <-time.After(outcomeTimeout):
		}
	}
	return redirect.StoreResponse{Status: 200, Verified: true, Outcome: e.Outcome, Reason: e.Reason}
}

// parseItem returns the item for a verified event. Of the buyer's email address, it keeps only which partners have it.
func (r *Receiver) parseItem(req *storeformat.Request, format *storeformat.Format) *item {
	req.PartnersWithAddress = r.PartnersWithAddress
	parsed, err := format.Parse(req)
	it := &item{Event: salesapi.StoreEvent{
		Time: req.Received, Store: req.Store, Type: parsed.Type, EventID: parsed.ID, Order: parsed.Order,
	}}
	switch e := &it.Event; {
	case err != nil:
		e.Outcome, e.Reason = salesapi.StoreEventInvalid, err.Error()
	case parsed.Ignored != "":
		e.Outcome, e.Reason = salesapi.StoreEventIgnored, parsed.Ignored
	default:
		e.Number = parsed.Snapshot.Number
		e.Outcome = salesapi.StoreEventWaiting
		e.Reason = "the event is stored on the node that received it, and will be booked automatically"
		it.Update = parsed.Update
		it.Test = parsed.Test
		it.ClickIDs = parsed.ClickIDs
		it.Coupons = parsed.Coupons
		it.PlacedBy = parsed.PlacedBy
	}
	return it
}
