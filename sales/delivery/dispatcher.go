package delivery

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"turnout/internal/retry"
	"turnout/sales/state/partners"
)

const (
	maxConcurrentCalls = 32 // per partner
	// minWindow is the initial size of a partner's window, which is the number of waiting postbacks
	// that are loaded from the store, oldest first.
	minWindow = 1000
	// maxWindow limits the growth of the windows, summed over all partners. While a partner's calls
	// keep failing, its window grows to include newer postbacks, in case only the old ones cause
	// the failures.
	maxWindow        = 10_000
	refreshDelay     = 50 * time.Millisecond
	breakerThreshold = 5 // consecutive failures after which a partner's server is considered down

	minBackoff  = time.Second
	maxBackoff  = 15 * time.Minute // longest delay between attempts of one postback
	maxCooldown = time.Minute      // longest delay between probes of a server that is down

	// problemReportInterval is the minimum time between updates of a partner's replicated error
	// message.
	problemReportInterval = 10 * time.Second
)

// A dispatcher schedules the calls to all partners. Its queues belong to the goroutine that
// executes run. Each call runs in its own goroutine and returns its item on the results channel.
type dispatcher struct {
	*Sender
	reporter *reporter
	queues   map[string]*queue
	results  chan *item
	inFlight sync.WaitGroup // counts running calls
}

// A queue holds the waiting postbacks of one partner and the state of its circuit breaker.
type queue struct {
	name            string
	revision        uint64  // revision of the partner's configuration
	items           []*item // oldest first
	window          int     // number of postbacks to load from the store
	inFlight        int
	failures        int           // consecutive failed calls
	cooldown        time.Duration // current delay between probes; 0 while the server is up
	cooldownEnd     time.Time     // earliest time of the next probe
	problem         string        // last failure reported to the cluster, or "" if there is none
	problemReported time.Time     // when problem was reported
	stopped         bool          // the partner has responded with 410, and is not called
}

// An item is a waiting postback and the state of its delivery.
type item struct {
	partners.Postback
	queue    *queue
	inFlight bool
	probe    bool // the last call was started while the server was down
	// done is set once the postback has been sent or abandoned. It may still be in the store.
	done        bool
	attempts    int
	nextAttempt time.Time

	result result // result of the last call
}

func newDispatcher(s *Sender, r *reporter) *dispatcher {
	return &dispatcher{Sender: s, reporter: r, queues: map[string]*queue{}, results: make(chan *item)}
}

func (d *dispatcher) run(ctx context.Context) {
	defer d.inFlight.Wait()
	var changed <-chan struct{}
	nextRefresh := time.Now()
	for {
		now := time.Now()
		if !now.Before(nextRefresh) {
			changed = d.Partners.PostbacksChanged()
			d.refresh()
			nextRefresh = now.Add(idleInterval)
		}
		due := nextRefresh
		for _, q := range d.queues {
			if next := d.dispatch(ctx, q, now); next.Before(due) {
				due = next
			}
		}
		select {
		case <-ctx.Done():
			return
		case it := <-d.results:
			d.finishCall(it, time.Now())
		case <-changed:
			changed, nextRefresh = nil, now.Add(refreshDelay)
		case <-time.After(max(time.Until(due), time.Millisecond)):
		}
	}
}

// refresh reloads the queues from the store.
func (d *dispatcher) refresh() {
	counts, err := d.Partners.PostbackCounts()
	if err != nil {
		return // either the store is closing or it reports the error itself
	}
	for name, c := range counts {
		gone := strings.HasPrefix(c.Problem, goneMessage)
		if name == "" || c.Waiting == 0 && d.queues[name] == nil && !gone {
			continue
		}
		revision := d.Partners.Partners()[name].Revision
		q := d.queues[name]
		if q == nil {
			q = &queue{name: name, revision: revision, window: minWindow, problem: c.Problem, stopped: gone}
			d.queues[name] = q
		}
		list, err := d.Partners.WaitingPostbacks(name, 0, max(minWindow, min(q.window, maxWindow/len(d.queues))))
		if err != nil {
			return
		}
		q.update(list)
		// The postback that got the 410 is kept until it is resent.
		if resent := gone && c.Kept == 0; q.stopped && (resent || revision != q.revision) {
			q.stopped, q.problem = false, ""
			d.reporter.setProblem(name, "")
		}
		// The partner was edited, which may have fixed the failures, so retry immediately.
		if revision != q.revision {
			q.revision, q.cooldownEnd = revision, time.Time{}
			for _, it := range q.items {
				it.nextAttempt = time.Time{}
			}
		}
	}
	for name, q := range d.queues {
		if _, ok := counts[name]; !ok {
			q.update(nil)
			q.stopped = false
		}
		if len(q.items) == 0 && !q.stopped && !strings.HasPrefix(counts[name].Problem, goneMessage) {
			delete(d.queues, name)
		}
	}
}

// update replaces the items with the stored postbacks, preserving the delivery state of existing
// items. An item with a call in flight is kept even if it is no longer stored.
func (q *queue) update(stored []partners.Postback) {
	old := make(map[uint64]*item, len(q.items))
	for _, it := range q.items {
		old[it.Number] = it
	}
	q.items = q.items[:0]
	for i := range stored {
		it := old[stored[i].Number]
		// If a finished item has a new Since time, it has been queued for resending, so start over.
		if it == nil || it.done && !it.Since.Equal(stored[i].Since) {
			it = &item{Postback: stored[i], queue: q}
		}
		it.Origin = stored[i].Origin // An erasure may have removed it.
		delete(old, it.Number)
		q.items = append(q.items, it)
	}
	for _, it := range old {
		if it.inFlight {
			q.items = append(q.items, it)
		}
	}
	slices.SortFunc(q.items, func(a, b *item) int { return cmp.Compare(a.Number, b.Number) })
}

// dispatch starts as many of q's calls as the limits allow and returns the time at which it should
// be called again.
func (d *dispatcher) dispatch(ctx context.Context, q *queue, now time.Time) (wakeAt time.Time) {
	wakeAt = now.Add(idleInterval)
	if q.stopped {
		return wakeAt
	}
	down, limit := q.cooldown > 0, maxConcurrentCalls
	if down {
		limit = 1
		if now.Before(q.cooldownEnd) {
			return q.cooldownEnd
		}
	}
	blocked := map[[2]string]bool{} // conversions with an earlier unsent version
	var probe *item
	// Retries are started last, so that first attempts take priority.
	var retries []*item
	for _, it := range q.items {
		if q.inFlight >= limit {
			return wakeAt
		}
		conversion := [2]string{it.ClickID, it.TxID}
		if it.done || blocked[conversion] {
			continue
		}
		blocked[conversion] = true
		switch {
		case it.inFlight:
		case down:
			if probe == nil || it.attempts <= probe.attempts {
				probe = it
			}
		case now.Before(it.nextAttempt):
			if it.nextAttempt.Before(wakeAt) {
				wakeAt = it.nextAttempt
			}
		case it.attempts > 0:
			retries = append(retries, it)
		default:
			d.startCall(ctx, it)
		}
	}
	// While the server is down, only one postback is sent to test it. The loop above chose the
	// postback with the fewest failed attempts, preferring the newest.
	if probe != nil {
		d.startCall(ctx, probe)
	}
	for _, it := range retries[:min(len(retries), limit-q.inFlight)] {
		d.startCall(ctx, it)
	}
	return wakeAt
}

func (d *dispatcher) startCall(ctx context.Context, it *item) {
	it.inFlight, it.probe = true, it.queue.cooldown > 0
	it.queue.inFlight++
	name := it.queue.name
	partner, postback := d.Partners.Partners()[name].Value, it.Postback
	d.inFlight.Go(func() {
		it.result = d.sendAsBooked(ctx, name, partner, &postback)
		select {
		case d.results <- it:
		case <-ctx.Done():
		}
	})
}

// finishCall processes the result of a call. It reports final outcomes to the cluster, schedules
// retries and updates the partner's circuit breaker.
func (d *dispatcher) finishCall(it *item, now time.Time) {
	q := it.queue
	it.inFlight = false
	q.inFlight--
	r := &it.result
	d.calls.WithLabelValues(r.label()).Inc()
	if r.sent || r.refused {
		d.reporter.addOutcome(partners.Outcome{Partner: q.name, Number: it.Number, Sent: r.sent, Response: clip(r.message)})
		it.done = true
		switch q.failures = 0; {
		case r.gone:
			q.stopped, q.problem = true, goneMessage+": no more postbacks are sent until you change the partner or resend"
			d.reporter.setProblem(q.name, q.problem)
		case q.problem != "" && !q.stopped:
			q.problem = ""
			d.reporter.setProblem(q.name, "")
		}
		if q.cooldown > 0 {
			q.cooldown = 0
			for _, other := range q.items {
				other.nextAttempt = time.Time{} // earlier failures may have been due only to the outage
			}
		}
		return
	}
	it.attempts++
	it.nextAttempt = now.Add(max(retryDelay(it.attempts, maxBackoff), r.retryAfter))
	// Once the server is down, only probes extend the cooldown. Other calls were already in flight
	// when it went down.
	q.failures++
	if q.failures >= breakerThreshold && (q.cooldown == 0 || it.probe) {
		q.cooldown = min(max(2*q.cooldown, minBackoff), maxCooldown)
		q.cooldownEnd = now.Add(max(q.cooldown, r.retryAfter))
		q.window = min(2*q.window, maxWindow)
	}
	if problem := clip(r.message); q.problem == "" || !q.stopped && problem != q.problem && now.Sub(q.problemReported) > problemReportInterval {
		q.problem, q.problemReported = problem, now
		d.reporter.setProblem(q.name, problem)
	}
	if d.RetentionTime().Sub(it.Since) > giveUpAfter {
		d.reporter.addOutcome(partners.Outcome{Partner: q.name, Number: it.Number, Response: clip(r.message)})
		it.done = true
	}
}

// retryDelay returns the delay after the given number of failed attempts. It is a random duration
// between 50% and 100% of the exponential backoff.
func retryDelay(attempts int, limit time.Duration) time.Duration {
	bound := retry.Backoff(minBackoff, limit, attempts-1)
	return bound/2 + rand.N(bound/2)
}
