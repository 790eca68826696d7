package leases

import (
	"context"
	"time"

	"turnout/internal/retry"
)

const (
	// reportInterval is how long Run collects routine changes before it reports them to the
	// cluster.
	reportInterval = 100 * time.Millisecond
	// requestDelay is the delay before requesting a lease for a new limit, so that several requests
	// can be sent together.
	requestDelay = 30 * time.Millisecond
	// minReportGap is the minimum average time between reports to the cluster. Bursts of
	// reportBurst reports are allowed, because the first visitors of a link may arrive in quick
	// succession.
	minReportGap = 20 * time.Millisecond
	reportBurst  = 5

	// sweepInterval is how often a node repeats its urgent requests for clicks, shrinks oversized
	// leases and checks the health of its click log.
	sweepInterval = time.Second

	// A failed report is retried with exponential backoff from minRetryDelay to maxRetryDelay.
	minRetryDelay = 100 * time.Millisecond
	maxRetryDelay = time.Second

	// maxItems is the maximum number of links in one [Statement].
	maxItems = 4096
)

// An Item is a node's report on one link. All counts are cumulative totals for the session. Only
// Need can decrease, and its latest value applies.
type Item struct {
	Link     uint64
	Used     uint64 // clicks served
	Returned uint64 // clicks returned to the account
	Want     uint64 // total grant that the node would like
	Need     uint64 // total grant needed to avoid refusing visitors; 0 if the node has enough
}

// A Statement is the report that a node sends to the cluster. For each link, it lists the clicks
// that the node has used, has returned and is requesting.
type Statement struct {
	Session  uint64 // session of the reporting process
	Replaces uint64 // the node's session in the replicated state, or 0
	Items    []Item
}

// A Reporter sends a node's lease reports to the cluster.
type Reporter interface {
	// Report replicates s. It returns the total number of clicks granted for each item, or nil if
	// the state machine has already passed the result to the Manager.
	Report(ctx context.Context, s Statement) (granted []uint64, err error)
	// Healthy returns an error if clicks cannot currently be logged.
	Healthy() error
}

// Run reports changes in this node's leases to the cluster until ctx is done. It must be called
// only once.
func (m *Manager) Run(ctx context.Context, reporter Reporter) {
	sweep := time.NewTicker(sweepInterval)
	defer sweep.Stop()
	var limiter rateLimiter
	// After a call to Unlogged, the click log is treated as unhealthy until this time.
	var unhealthyUntil time.Time
	failures := 0
	for m.waitUntilDue(ctx, sweep.C, limiter) {
		if m.logFailed.Swap(false) {
			unhealthyUntil = time.Now().Add(sweepInterval)
		}
		s, leases := m.collect(!time.Now().Before(unhealthyUntil) && reporter.Healthy() == nil)
		if len(leases) == 0 {
			continue
		}
		limiter.record(time.Now())
		granted, err := reporter.Report(ctx, s)
		m.handleOutcome(&s, leases, granted, err)
		if err == nil {
			failures = 0
			continue
		}
		if !retry.Sleep(ctx, retry.Backoff(minRetryDelay, maxRetryDelay, failures)) {
			return
		}
		failures++
	}
}

// A rateLimiter limits how often reports are sent. Its next field is the time at which the next
// report would be due if all reports had been minReportGap apart.
type rateLimiter struct{ next time.Time }

func (p rateLimiter) delay(now time.Time) time.Duration {
	return p.next.Add(-reportBurst * minReportGap).Sub(now)
}

func (p *rateLimiter) record(now time.Time) {
	if p.next.Before(now) {
		p.next = now
	}
	p.next = p.next.Add(minReportGap)
}

// waitUntilDue blocks until it is time to send the next report. It returns false if ctx is done.
func (m *Manager) waitUntilDue(ctx context.Context, sweep <-chan time.Time, limiter rateLimiter) bool {
	select {
	case <-ctx.Done():
		return false
	case <-sweep:
		m.sweep()
		return true
	case <-m.urgent:
		return retry.Sleep(ctx, limiter.delay(time.Now()))
	case <-m.wake:
	}
	timer := time.NewTimer(m.batchDelay())
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	case <-m.urgent:
		return retry.Sleep(ctx, limiter.delay(time.Now()))
	}
}

func (m *Manager) batchDelay() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.requesting > 0 {
		return requestDelay
	}
	return reportInterval
}

// collect builds the next [Statement] from the dirty leases. It also returns those leases, in the
// order of the items.
func (m *Manager) collect(healthy bool) (s Statement, leases []*lease) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setHealthy(healthy)
	s.Session, s.Replaces = m.session, m.knownSession
	now := time.Now()
	for len(leases) < maxItems {
		l := m.popDirty()
		if l == nil {
			break
		}
		if !l.dropped {
			s.Items, leases = append(s.Items, m.prepareItem(l, now)), append(leases, l)
		}
	}
	if m.backlog != nil {
		signal(m.urgent)
	}
	m.reporting = len(leases) > 0
	if !m.reporting {
		m.broadcast()
	}
	return s, leases
}

// setHealthy suspends or resumes the Manager when the health of the click log changes. Suspending
// schedules the return of all clicks, and resuming requests new leases.
func (m *Manager) setHealthy(healthy bool) {
	if healthy != m.suspended {
		return
	}
	m.suspended = !healthy
	for l := range m.index.Load().all() {
		l.wakeWaiters()
		if m.suspended && l.left.Load() > 0 {
			m.markDirty(l)
		}
		if !m.suspended {
			l.resumeRequests()
			m.beginRequest(l)
		}
	}
}

// popDirty removes and returns the next dirty lease, or nil if there is none.
func (m *Manager) popDirty() *lease {
	if m.backlog == nil {
		m.backlog = m.dirty.Swap(nil)
	}
	l := m.backlog
	if l != nil {
		m.backlog = l.next
		// Clear the flag before the lease is read, so that a later change marks it dirty again.
		l.dirty.Store(false)
	}
	return l
}

// prepareItem releases the clicks that l should give back, and returns the Item to report for l.
func (m *Manager) prepareItem(l *lease, now time.Time) Item {
	if visited := l.newRefusal.Swap(false) || l.used() != l.usedReported; visited && !l.hot {
		l.markHot(now)
		m.hot = append(m.hot, l)
	}
	give := max(l.owed(), l.excess())
	if m.mustBeEmpty(l) {
		give = l.left.Load()
	}
	m.totals.returned += l.release(give)
	l.peerLow, l.peerEmpty = false, false
	m.countUsed(l)
	need := uint64(0)
	if !m.mustBeEmpty(l) {
		need = l.updateWant(now)
	}
	return Item{Link: l.link, Used: l.used(), Returned: l.returned, Want: l.want, Need: need}
}

// handleOutcome processes the result of sending s. If sending failed, the leases are marked dirty
// so that they are reported again. The same happens if the session of s has ended, because the
// cluster then ignores s.
func (m *Manager) handleOutcome(s *Statement, leases []*lease, granted []uint64, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reporting = false
	m.totals.statements++
	if err != nil {
		m.totals.failures++
	}
	for i, l := range leases {
		if err != nil || s.Session != m.knownSession || s.Session != m.session {
			m.markDirty(l)
			continue
		}
		if i < len(granted) && !l.dropped {
			m.grant(l, granted[i])
		}
		l.usedReported = s.Items[i].Used
		m.endRequest(l)
		empty := m.mustBeEmpty(l)
		if (empty || s.Items[i].Need > l.granted) && l.needReported.CompareAndSwap(false, true) {
			m.needy = append(m.needy, l)
		}
		if l.awaited && s.Items[i].Need == 0 && l.ungranted() && !empty {
			m.markDirty(l) // Await was called while the report was in flight.
			signal(m.urgent)
			continue
		}
		l.awaited = false
		if l.waiters.Load() > 0 && !l.noWait.Load() && !empty {
			// Report again, because the next reply includes any clicks that other nodes have
			// returned.
			m.markDirty(l)
			signal(m.urgent)
		}
	}
	m.broadcast()
}

// sweep performs periodic maintenance. It clears the noWait flags, and clears the needReported
// flags of the leases that can still obtain clicks. It also lowers the targets of hot leases, and
// schedules the return of excess clicks.
func (m *Manager) sweep() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.needy {
		l.needReported.Store(l.needReported.Load() && m.unobtainable(l))
	}
	m.needy = m.needy[:0]
	for _, l := range m.noWait {
		l.noWait.Store(false)
	}
	m.noWait = m.noWait[:0]
	still := m.hot[:0]
	for _, l := range m.hot {
		if l.hot = l.lowerTarget() && !l.dropped; l.hot {
			still = append(still, l)
		}
		l.setLowWater(l.left.Load())
		if l.excess() > 0 {
			m.markDirty(l)
		}
	}
	clear(m.hot[len(still):])
	m.hot = still
}

// maxAwaited is the maximum number of leases that one call to Await waits for.
const maxAwaited = 1000

// Await waits until each pending request for a lease has been granted or is known to be
// unsatisfiable, or until ctx is done.
func (m *Manager) Await(ctx context.Context) {
	waiting := m.expediteRequests()
	m.wait(ctx, func() bool {
		n := 0
		for _, l := range waiting {
			if m.mayGetClicks(l) {
				waiting[n] = l
				n++
			}
		}
		waiting = waiting[:n]
		return n > 0
	})
}

// mayGetClicks reports whether l is waiting for a grant that may still arrive. A revoked lease may
// look exhausted just because other nodes have not returned their clicks yet. It therefore counts
// as waiting while its request is pending.
func (m *Manager) mayGetClicks(l *lease) bool {
	return l.ungranted() && !l.dropped && !m.suspended && !m.closed && (!l.exhausted || l.revoked && l.requesting)
}

// expediteRequests wakes Run so that it sends the pending lease requests without delay. It returns
// the leases that have a pending request, up to maxAwaited.
func (m *Manager) expediteRequests() (out []*lease) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.requesting == 0 {
		return nil
	}
	for l := range m.index.Load().all() {
		if l.requesting && len(out) < maxAwaited {
			l.awaited = true
			out = append(out, l)
		}
	}
	signal(m.urgent)
	return out
}

// Return gives all leased clicks back to the cluster, and waits until the cluster has committed
// that. Afterwards, this node serves no clicks of limited links. If ctx is done first, Return
// returns ctx.Err(), and the remaining clicks are forfeited.
func (m *Manager) Return(ctx context.Context) error {
	m.close()
	return m.wait(ctx, func() bool { return m.reporting || m.backlog != nil || m.dirty.Load() != nil })
}

func (m *Manager) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	for l := range m.index.Load().all() {
		l.wakeWaiters()
		if l.left.Load() > 0 || l.used() != l.usedReported {
			m.markDirty(l)
		}
	}
	signal(m.urgent)
}

// wait blocks until more returns false or ctx is done. It calls more with m.mu held.
func (m *Manager) wait(ctx context.Context, more func() bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for more() {
		if m.changed == nil {
			m.changed = make(chan struct{})
		}
		changed := m.changed
		m.mu.Unlock()
		select {
		case <-changed:
			m.mu.Lock()
		case <-ctx.Done():
			m.mu.Lock()
			return ctx.Err()
		}
	}
	return nil
}
