package storefront

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/redirect"
	"turnout/sales/salesapi"
	"turnout/sales/storefront/storeformat"
)

const (
	// maxUnverified is the number of calls without a valid signature that are listed for each store. They
	// are kept only in memory, so that they can neither fill the disk nor displace real events.
	maxUnverified = 20
	// A failure is reported for failureLifetime, unless a good event arrives or the store's settings are
	// changed sooner.
	failureLifetime = 24 * time.Hour
	// stallTimeout is how long booking may fail before that is reported.
	stallTimeout = time.Minute

	// Anyone can send a call with a wrong signature. Such calls are a problem only if there have been
	// minSuspectCalls of them since the last good event, and the first is suspectDelay old.
	minSuspectCalls = 3
	suspectDelay    = 10 * time.Minute
	// For setupPeriod after a store's settings have changed, one such call is enough, unless a good event
	// has arrived since the change.
	setupPeriod = 7 * 24 * time.Hour
)

// health tracks the outcomes of calls since this node started.
type health struct {
	stalled atomic.Bool // the last attempt to book failed
	events  *prometheus.CounterVec

	mu           sync.Mutex // guards the following fields
	stores       map[string]*storeHealth
	stalledSince time.Time
	stallReason  string
}

type storeHealth struct {
	unverified []salesapi.StoreEvent // oldest first
	// These fields describe the calls that have failed since the last good event.
	firstFailure, lastFailure time.Time
	reason                    string
	failures                  int
	certain                   bool // one of the failures can't have been caused by a stranger
}

// A cause tells who may have caused the refusal of a call.
type cause uint8

const (
	byScanner     cause = iota // the call doesn't claim to be from a store
	byAnyone                   // the call claims to be from a store, which can't be verified
	byStoreOrNode              // the call is verified, or this node can't verify any call
)

func newHealth() *health {
	return &health{stores: map[string]*storeHealth{}, events: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "turnout_store_events_total", Help: "Calls of stores' webhooks that this node has finished, by store and outcome.",
	}, []string{"store", "outcome"})}
}

func (h *health) count(e *salesapi.StoreEvent) { h.events.WithLabelValues(e.Store, e.Outcome).Inc() }

// of returns the state of a store. The caller must hold h.mu.
func (h *health) of(store string) *storeHealth {
	if h.stores[store] == nil {
		h.stores[store] = &storeHealth{}
	}
	return h.stores[store]
}

func (s *storeHealth) fail(e *salesapi.StoreEvent, c cause) {
	if e.Time.Sub(s.lastFailure) >= failureLifetime {
		s.forgetFailures()
	}
	s.firstFailure = cmp.Or(s.firstFailure, e.Time)
	s.lastFailure = e.Time
	s.reason = e.Reason
	s.failures++
	s.certain = s.certain || c == byStoreOrNode
}

func (s *storeHealth) forgetFailures() { *s = storeHealth{unverified: s.unverified} }

// failing reports whether the failures should be reported. updated is when the store's settings were changed,
// and verified is when this node last received an event with a valid signature.
func (s *storeHealth) failing(now, updated, verified time.Time) bool {
	if !s.lastFailure.After(updated) || now.Sub(s.lastFailure) >= failureLifetime {
		return false
	}
	inSetup := verified.Before(updated) && s.firstFailure.Sub(updated) < setupPeriod
	return s.certain || inSetup || s.failures >= minSuspectCalls && now.Sub(s.firstFailure) >= suspectDelay
}

// addUnverified records a call that is not in the inbox.
func (h *health) addUnverified(e salesapi.StoreEvent, c cause) {
	h.count(&e)
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.of(e.Store)
	s.unverified = append(s.unverified[max(len(s.unverified)+1-maxUnverified, 0):], e)
	if c != byScanner && e.Outcome == salesapi.StoreEventRefused {
		s.fail(&e, c)
	}
}

// addVerified records an event that has been added to the inbox.
func (h *health) addVerified(e *salesapi.StoreEvent) {
	if e.Outcome != salesapi.StoreEventWaiting {
		h.count(e)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.of(e.Store); e.Outcome == salesapi.StoreEventInvalid {
		s.fail(e, byStoreOrNode)
	} else {
		s.forgetFailures()
	}
}

// setStalled records the result of an attempt to book, and reports whether booking has just started to
// fail.
func (h *health) setStalled(err error) (started bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	started = !h.stalled.Swap(err != nil)
	if err == nil {
		return false
	}
	h.stallReason = err.Error()
	if started {
		h.stalledSince = time.Now()
	}
	return started
}

// A Problem is a reason why a store's orders are not being booked on this node.
type Problem struct {
	Store  string
	Since  time.Time
	Reason string
}

// Problems returns a problem for each store whose latest calls to this node were refused or could not
// be read, or whose events have been waiting for over a minute. The result is sorted by store.
func (r *Receiver) Problems() []Problem { return r.problemsAt(time.Now()) }

func (r *Receiver) problemsAt(now time.Time) (list []Problem) {
	all, h := r.Orders.Stores(), r.health
	for _, name := range slices.Sorted(maps.Keys(all)) {
		_, waiting := r.inbox.count(name)
		verified, _ := r.lastEventTime(name) // If the inbox can't be read, more failures are reported.
		h.mu.Lock()
		switch s := h.stores[name]; {
		case waiting > 0 && h.stalled.Load() && now.Sub(h.stalledSince) > stallTimeout:
			list = append(list, Problem{name, h.stalledSince, "its events are stored, but can't be booked: " + h.stallReason})
		case s != nil && s.failing(now, all[name].Updated, verified):
			list = append(list, Problem{name, s.firstFailure, s.reason})
		}
		h.mu.Unlock()
	}
	return list
}

// lastEventTime returns when this node last received a verified event from a store, or the zero time.
func (r *Receiver) lastEventTime(store string) (last time.Time, err error) {
	err = r.inbox.eachEvent(store, func(e *salesapi.StoreEvent) bool {
		last = e.Time
		return false
	})
	return last, err
}

// neededWhen has the condition under which a shop needs each of the [storeformat.Format.Optional] events.
var neededWhen = map[string]string{
	"disputes/update":      "you use Shopify Payments, so that a lost chargeback takes back its commission",
	"subscription.created": "you use WooCommerce Subscriptions, so that renewals are credited",
}

// Webhook returns the path of a store's webhook, the events that it should subscribe to, and those that only some
// shops need, each with its condition.
func (*Receiver) Webhook(name, kind string) (path string, events []string, optional map[string]string) {
	format, optional := storeformat.Of(kind), map[string]string{}
	for _, event := range format.Optional {
		optional[event] = neededWhen[event]
	}
	return redirect.PathStores + name, format.Events, optional
}

// StoreActivity returns what this node has received from each store.
func (r *Receiver) StoreActivity() (map[string]salesapi.StoreActivity, error) {
	activity := map[string]salesapi.StoreActivity{}
	for name := range r.Orders.Stores() {
		var a salesapi.StoreActivity
		_, a.Waiting = r.inbox.count(name)
		if last, err := r.lastEventTime(name); err != nil {
			return nil, err
		} else if !last.IsZero() {
			a.LastEventAt = &last
		}
		activity[name] = a
	}
	for _, p := range r.Problems() {
		a := activity[p.Store]
		a.Problem = p.Reason
		activity[p.Store] = a
	}
	return activity, nil
}

// StoreEvents returns the newest f.Limit events on this node that match f, and how many of the store's
// events are waiting. The events are in no particular order.
func (r *Receiver) StoreEvents(f salesapi.StoreEventFilter) (events []salesapi.StoreEvent, waiting int, err error) {
	add := func(e *salesapi.StoreEvent) {
		if f.Matches(e) {
			e.Node = r.NodeID
			events = append(events, *e)
		}
	}
	err = r.inbox.eachEvent(f.Store, func(e *salesapi.StoreEvent) bool {
		add(e)
		return len(events) < f.Limit
	})
	_, waiting = r.inbox.count(f.Store)
	r.health.mu.Lock()
	defer r.health.mu.Unlock()
	if s := r.health.stores[f.Store]; s != nil {
		for _, e := range s.unverified {
			add(&e)
		}
	}
	return events, waiting, err
}

var (
	waitingDesc = prometheus.NewDesc("turnout_store_events_waiting", "Events of a store that this node has stored but not yet booked.", []string{"store"}, nil)
	failingDesc = prometheus.NewDesc("turnout_store_failing",
		"1 if the latest calls of a store to this node were refused or unreadable, or its events have waited for over a minute.", []string{"store"}, nil)
)

// Describe implements [prometheus.Collector].
func (r *Receiver) Describe(ch chan<- *prometheus.Desc) {
	r.health.events.Describe(ch)
	ch <- waitingDesc
	ch <- failingDesc
}

// Collect implements [prometheus.Collector].
func (r *Receiver) Collect(ch chan<- prometheus.Metric) {
	r.health.events.Collect(ch)
	failing := map[string]float64{}
	for _, p := range r.Problems() {
		failing[p.Store] = 1
	}
	for name := range r.Orders.Stores() {
		_, waiting := r.inbox.count(name)
		ch <- prometheus.MustNewConstMetric(waitingDesc, prometheus.GaugeValue, float64(waiting), name)
		ch <- prometheus.MustNewConstMetric(failingDesc, prometheus.GaugeValue, failing[name], name)
	}
}
