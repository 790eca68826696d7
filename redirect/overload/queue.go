package overload

import "time"

const (
	// lifoAfter is how long the oldest entry may wait before the queue starts to serve the newest
	// entry first.
	lifoAfter = 200 * time.Millisecond

	// maxWait is how long an entry may wait before it expires. It is long enough to serve a burst.
	maxWait = 2 * time.Second

	// After an entry expires, the queue counts as overloaded for the duration overloadedFor, and
	// entries expire after overloadedWait instead of maxWait. Under sustained overload an old entry
	// will never be served, and an early rejection lets its client try another node.
	overloadedWait = 300 * time.Millisecond
	overloadedFor  = time.Second
)

// A Queue holds the connections of a [Port] that are waiting for their handshake. Connections from
// priority addresses have a separate lane, which gets up to half of the handshakes.
//
// A Queue is not safe for concurrent use.
type Queue[T any] struct {
	port       *Port
	lanes      [numLanes]lane[T]
	next       int    // the lane that Pop tries first
	recoveries uint64 // the value of port.recoveries at the last Pop
}

// Indexes of a queue's lanes.
const (
	ordinaryLane = iota
	priorityLane
	numLanes
)

type lane[T any] struct {
	entries    []entry[T] // oldest first
	lastExpiry time.Time
}

type entry[T any] struct {
	value T
	since time.Time
}

// NewQueue returns an empty queue whose entries count toward the backlog of port.
func NewQueue[T any](port *Port) *Queue[T] { return &Queue[T]{port: port} }

// Len returns the number of entries in the queue.
func (q *Queue[T]) Len() int { return len(q.lanes[0].entries) + len(q.lanes[1].entries) }

// Push adds a connection to the queue. Its waiting time is measured from now.
func (q *Queue[T]) Push(v T, priority bool, now time.Time) {
	i := ordinaryLane
	if priority {
		i = priorityLane
	}
	q.lanes[i].entries = append(q.lanes[i].entries, entry[T]{v, now})
	if q.port.queued[i].Add(1) >= minBacklog {
		q.port.Watch()
	}
}

// Pop removes and returns the connection to serve next. It first removes each expired connection
// and passes it to reject. Pop returns false if no connection is left.
func (q *Queue[T]) Pop(now time.Time, reject func(T)) (v T, ok bool) {
	// After the filter is removed, the dropped visitors all retry at once. Clear the overloaded
	// state, so that the queue serves this burst instead of rejecting it.
	if n := q.port.recoveries.Load(); n != q.recoveries {
		q.recoveries = n
		q.lanes[0].lastExpiry = time.Time{}
		q.lanes[1].lastExpiry = time.Time{}
	}
	for i := range q.lanes {
		for l := &q.lanes[i]; l.oldestExpired(now); {
			l.lastExpiry = now
			if i == ordinaryLane {
				q.port.lastExpiry.Store(now.UnixNano())
			}
			q.port.queued[i].Add(-1)
			reject(l.popOldest())
		}
	}
	if len(q.lanes[q.next].entries) == 0 {
		q.next ^= 1
	}
	l := &q.lanes[q.next]
	if len(l.entries) == 0 {
		return v, false
	}
	q.port.queued[q.next].Add(-1)
	q.next ^= 1
	if now.Sub(l.entries[0].since) < lifoAfter && !l.overloaded(now) {
		return l.popOldest(), true
	}
	return l.popNewest(), true
}

func (l *lane[T]) overloaded(now time.Time) bool { return now.Sub(l.lastExpiry) < overloadedFor }

func (l *lane[T]) oldestExpired(now time.Time) bool {
	if len(l.entries) == 0 {
		return false
	}
	waited := now.Sub(l.entries[0].since)
	return waited >= maxWait || waited >= overloadedWait && l.overloaded(now)
}

func (l *lane[T]) popOldest() T {
	if len(l.entries) == 1 {
		return l.popNewest() // keeps the slice's capacity
	}
	v := l.entries[0].value
	l.entries[0] = entry[T]{}
	l.entries = l.entries[1:]
	return v
}

func (l *lane[T]) popNewest() T {
	last := len(l.entries) - 1
	v := l.entries[last].value
	l.entries[last] = entry[T]{}
	l.entries = l.entries[:last]
	return v
}
