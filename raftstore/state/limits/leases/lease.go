package leases

import (
	"sync/atomic"
	"time"
)

const (
	// minHotTarget and maxTarget bound the number of clicks that a node aims to hold for a link
	// that has visitors.
	minHotTarget = 16
	maxTarget    = 1 << 20

	// targetSeconds is how long a lease should last at the current rate. The target is also capped
	// at growthFactor times the number of recent visitors, so that a short burst does not cause a
	// large lease.
	targetSeconds = 2
	growthFactor  = 4

	// A node asks for clicks urgently when it holds fewer than target/needDivisor or minNeedLevel.
	needDivisor  = 16
	minNeedLevel = 4

	// minRateWindow is the shortest period over which the visitor rate is measured.
	minRateWindow = 10 * time.Millisecond
)

// A lease holds the clicks of one link that this node may serve. A lease is hot if the link has had
// visitors recently.
type lease struct {
	link uint64
	left atomic.Int64
	// When left drops to lowWater, the node asks the cluster for more clicks without delay.
	lowWater   atomic.Int64
	refusals   atomic.Uint64 // number of visitors refused
	newRefusal atomic.Bool   // a visitor was refused since the last report
	// needReported is true if refusing a visitor should not trigger another report. Either the
	// cluster already knows of the shortage, or no more clicks can be granted.
	needReported atomic.Bool
	waiters      atomic.Int64 // number of visitors waiting for a grant
	// noWait is true if visitors are refused at once instead of waiting for clicks. It is cleared
	// by the next grant, or periodically by Manager.sweep.
	noWait atomic.Bool
	dirty  atomic.Bool // the lease is on the Manager's dirty list or backlog
	next   *lease      // next lease on the dirty list or backlog

	// The remaining fields are guarded by Manager.mu.
	granted, returned  uint64
	grantedAtRequest   uint64 // value of granted when the latest request began
	want               uint64
	peerLow, peerEmpty bool          // copied from the Account; see owed
	revoked            bool          // all clicks must be returned
	exhausted          bool          // the cluster has no more clicks for this node
	requesting         bool          // a request for a new lease is pending
	awaited            bool          // Await is waiting for the result of the request
	hot                bool          // the lease is in Manager.hot
	dropped            bool          // the link's account was removed
	idleTarget         uint64        // number of clicks to hold while the link has no visitors
	target             uint64        // number of clicks to hold at the current rate
	usedReported       uint64        // clicks used as of the last accepted report
	usedCounted        uint64        // used clicks already added to Manager.totals
	changed            chan struct{} // closed to wake the waiting visitors; nil if there are none
	sampledAt          time.Time
	visitorsAtSample   uint64 // number of visitors at sampledAt
	visitorsAtSweep    uint64 // number of visitors when Manager.sweep last ran
}

// used returns the number of clicks served in this session. The result is exact, because only Take
// changes l.left without the Manager's lock.
func (l *lease) used() uint64 { return l.granted - l.returned - uint64(l.left.Load()) }

// ungranted reports whether no clicks have been granted since the latest request began.
func (l *lease) ungranted() bool { return l.granted <= l.grantedAtRequest }

// visitors returns the number of visitors that were served or refused.
func (l *lease) visitors() uint64 { return l.used() + l.refusals.Load() }

// grant raises the number of granted clicks to total, and returns the increase.
func (l *lease) grant(total uint64) (n uint64) {
	if total <= l.granted {
		return 0
	}
	n = total - l.granted
	l.granted = total
	l.setLowWater(l.left.Add(int64(n)))
	l.needReported.Store(false)
	l.noWait.Store(false)
	return n
}

// setLowWater sets l.lowWater to half of the target. If the lease is already at or below that
// level, the next click triggers a report.
func (l *lease) setLowWater(left int64) {
	low := int64(max(l.target, minHotTarget) / 2)
	l.lowWater.Store(min(low, left-1))
}

// excess returns the number of clicks above the target if l holds more than twice its target, and 0
// otherwise.
func (l *lease) excess() int64 {
	if left := l.left.Load(); left > int64(2*l.target) {
		return left - int64(l.target)
	}
	return 0
}

// owed returns the number of clicks that l should give back because other nodes are running out. An
// idle lease gives back all of its clicks. A hot lease gives back half if another node has none,
// but keeps its last click. Otherwise that click would bounce between busy nodes without ever being
// used.
func (l *lease) owed() int64 {
	switch left := l.left.Load(); {
	case (l.peerLow || l.peerEmpty) && !l.hot:
		return left
	case l.peerEmpty && left > 1:
		return (left + 1) / 2
	}
	return 0
}

// release moves up to n clicks from l.left to l.returned, and returns the number moved.
func (l *lease) release(n int64) uint64 {
	for {
		left := l.left.Load()
		if n = min(n, left); n <= 0 {
			return 0
		}
		if l.left.CompareAndSwap(left, left-n) {
			l.returned += uint64(n)
			return uint64(n)
		}
	}
}

// reset empties l and clears its counts for a new session.
func (l *lease) reset() {
	l.release(l.left.Load())
	l.granted = 0
	l.returned = 0
	l.grantedAtRequest = 0
	l.want = 0
	l.usedReported, l.usedCounted = 0, 0
	l.visitorsAtSample, l.visitorsAtSweep = l.refusals.Load(), l.refusals.Load()
	l.target = l.idleTarget
	l.peerLow = false
	l.peerEmpty = false
	l.needReported.Store(false)
}

// resumeRequests is called when clicks become obtainable again. It lets refused visitors trigger
// reports again. Visitors who were refused in the meantime do not count toward the visitor rate.
func (l *lease) resumeRequests() {
	l.needReported.Store(false)
	if !l.hot {
		l.visitorsAtSweep = l.visitors()
	}
}

// markHot marks an idle lease as hot, and raises its target.
func (l *lease) markHot(now time.Time) {
	visitors := l.visitors()
	l.hot = true
	l.sampledAt = now
	l.visitorsAtSample = visitors
	l.target = max(l.target, minHotTarget, min(maxTarget, growthFactor*(visitors-l.visitorsAtSweep)))
}

// updateWant updates l.target and l.want from the visitor rate. It returns the total grant that is
// needed to avoid refusing visitors soon, or 0 if l has enough clicks.
func (l *lease) updateWant(now time.Time) (need uint64) {
	visitors := l.visitors()
	left := uint64(l.left.Load())
	waiting := uint64(l.waiters.Load())
	if elapsed := now.Sub(l.sampledAt); l.hot && elapsed >= minRateWindow {
		rate := float64(visitors-l.visitorsAtSample) / elapsed.Seconds()
		l.target = max(l.target, min(maxTarget, uint64(targetSeconds*rate), growthFactor*(visitors-l.visitorsAtSweep)))
		l.sampledAt, l.visitorsAtSample = now, visitors
	}
	if left <= l.target/2 {
		l.want = max(l.want, l.granted+l.target+waiting-left)
	}
	l.setLowWater(int64(left))
	if threshold := max(minNeedLevel, l.target/needDivisor) + waiting; l.hot && left < threshold {
		need = l.granted + threshold - left
	}
	if l.awaited && l.ungranted() {
		need = max(need, l.granted+1)
	}
	return need
}

// lowerTarget reduces the target to fit the number of recent visitors, by at most a factor of four.
// It reports whether the lease is still hot. A lease stays hot while it has recent visitors or its
// target is above the idle target.
func (l *lease) lowerTarget() bool {
	visitors, floor := l.visitors(), l.idleTarget
	recent := visitors - l.visitorsAtSweep
	if recent > 0 {
		floor = max(floor, minHotTarget)
	}
	l.target = min(l.target, max(floor, l.target/4, targetSeconds*recent))
	l.visitorsAtSweep = visitors
	return recent > 0 || l.target > l.idleTarget
}
