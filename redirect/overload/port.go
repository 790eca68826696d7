package overload

import (
	"math"
	"net/netip"
	"sync/atomic"
	"time"
)

// A Protocol identifies the kind of a [Port].
type Protocol uint8

// The protocols on which visitors connect.
const (
	HTTP Protocol = iota
	HTTPS
	HTTP3
	numProtocols
)

// String returns the protocol's label in metrics.
func (p Protocol) String() string { return [...]string{"http", "https", "http3"}[p] }

// ConnectionIDLength is the length of the QUIC connection IDs that the server must issue. The
// filter recognizes a new connection by its longer ID, since a client's first ID has at least 8
// bytes.
const ConnectionIDLength = 4

const (
	// minBacklog is the smallest backlog that can indicate overload.
	minBacklog = 32

	// engageAfter is the number of consecutive ticks for which the backlog must grow before a
	// filter is attached.
	engageAfter = 2

	// burstTicks is the largest backlog that is served without a filter, measured in the ticks
	// needed to serve it. A filter is attached earlier only if the kernel's own queue overflows.
	burstTicks = 4

	// floodFactor is the multiple of the capacity above which the cost of rejections matters.
	floodFactor = 3
)

// A socket gives a [Port] access to the kernel's counters and packet filter. Tests replace it with
// a simulation.
type socket interface {
	// backlog returns the number of connections in the accept queue, and whether the queue is full.
	backlog() (n int, full bool)
	// drops returns the number of packets that the filter has dropped, and the number that the
	// listener has dropped for other reasons. Both counters wrap around.
	drops() (filtered, other uint32)
	// filter makes the kernel admit only the given share of the connection attempts. Attempts from
	// the exempt addresses are always admitted.
	filter(share float64, exempt []netip.Addr) error
}

// A Port tracks the load on one listening socket. Its methods are safe for concurrent use.
type Port struct {
	monitor  *Monitor
	protocol Protocol
	socket   socket
	checkers priorities // the health checkers; the monitor has the other roles

	lastExpiry atomic.Int64 // when a queue entry last expired, in Unix nanoseconds
	queueLimit atomic.Int64 // the threshold for QueuesFull, or 0 if the port is not flooded

	served, rejected atomic.Uint64
	queued           [numLanes]atomic.Int64 // entries in the port's queues, by lane
	recoveries       atomic.Uint64          // number of times that the filter has been removed
	dropped          atomic.Uint64          // estimated number of visitors that the filter has dropped

	// The following fields are guarded by monitor.mu.
	last sample // the counters at the previous tick
	// surplusTicks counts the consecutive ticks in which the port had a backlog and more
	// connections arrived than were served.
	surplusTicks int
	// share is the fraction of connection attempts that the filter admits. It is 1 if there is no
	// filter, and 0 only while HTTP/3 visitors are sent to TCP.
	share    float64
	capacity float64 // moving average of the connections served per tick
	closed   bool
	failed   bool // a filter could not be attached, and the error has been logged
}

// A sample holds the counters of a port at one time.
type sample struct {
	served, rejected  uint64
	backlog           int
	full              bool // whether the kernel's accept queue is full
	drops, otherDrops uint32
}

// Served counts a connection that the server has started to serve.
func (p *Port) Served() { p.served.Add(1) }

// Rejected counts a connection that could not be served in time, whether the server closed it or
// the client gave up.
func (p *Port) Rejected() {
	p.rejected.Add(1)
	p.Watch()
}

// Close permanently removes the port's filter. It must be called before the socket is closed.
func (p *Port) Close() {
	p.monitor.mu.Lock()
	defer p.monitor.mu.Unlock()
	p.setShare(1, time.Now())
	p.closed = true
}

// QueuesFull reports whether the port is flooded and its queues hold enough connections to keep the
// CPU busy. The server should then reject a new connection at once unless it has priority, which costs
// less than letting it expire in a queue.
func (p *Port) QueuesFull() bool {
	limit := p.queueLimit.Load()
	return limit > 0 && p.queued[ordinaryLane].Load() >= limit
}

// Queued returns the number of connections in the port's queues.
func (p *Port) Queued() int {
	return int(p.queued[ordinaryLane].Load() + p.queued[priorityLane].Load())
}

// Watch starts the monitor, which then runs until no port has a backlog. A server that has no
// [Queue] must call Watch when it accepts many connections back to back.
func (p *Port) Watch() { p.monitor.start() }

// Prioritize gives priority to future connections from address a, which has just been seen in the
// given role. A health checker gets it only on this port, so that the filters of the others still apply
// to a load balancer.
func (p *Port) Prioritize(a netip.Addr, role Role) {
	if role == HealthChecker {
		p.checkers.add(a, role, time.Now())
	} else {
		p.monitor.priorities.add(a, role, time.Now())
	}
}

// HasPriority reports whether connections from address a should be served first.
func (p *Port) HasPriority(a netip.Addr, now time.Time) bool {
	return p.checkers.contains(a, now) || p.monitor.Knows(a, now)
}

// needsWatching reports whether the port has a backlog or is still limiting new connections.
func (p *Port) needsWatching() bool {
	return p.share < 1 || p.last.backlog >= minBacklog || p.queueLimit.Load() > 0
}

// fallingBehind reports whether the port's backlog keeps growing.
func (p *Port) fallingBehind() bool { return p.surplusTicks >= engageAfter }

func (p *Port) sample() sample {
	backlog, full := p.socket.backlog()
	drops, otherDrops := p.socket.drops()
	return sample{p.served.Load(), p.rejected.Load(), p.Queued() + backlog, full, drops, otherDrops}
}

// adjust updates the filter and returns the number of visitors that were served and lost since the
// previous call. The ticks argument is the time since that call, in units of tick.
func (p *Port) adjust(now time.Time, ticks float64) (served, lost float64) {
	s := p.sample()
	served, rejected := float64(s.served-p.last.served), float64(s.rejected-p.last.rejected)
	admitted := max(0, served+rejected+float64(s.backlog-p.last.backlog))
	drops := float64(max(int32(s.drops-p.last.drops), 0)) // the counter wraps, and is reset when the socket closes
	otherDrops := float64(max(int32(s.otherDrops-p.last.otherDrops), 0))
	p.last = s

	// The visitors that are dropped here are not lost, because their browsers connect over TCP.
	if divert := p.protocol == HTTP3 && p.monitor.CheapHandshakes() && !p.failed; divert || p.share == 0 {
		p.surplusTicks = 0
		p.queueLimit.Store(0)
		if divert {
			p.setShare(0, now)
		} else {
			p.setShare(1, now)
		}
		return served, rejected
	}

	// Estimate the dropped visitors in two ways and use the lower result. The kernel's count is too
	// high because it includes retransmissions. The estimate based on p.share is too high if most
	// visitors are exempt.
	dropped := min(admitted*(1-p.share)/p.share, drops)
	if s.full {
		// The accept queue is overflowing. The listener also drops one packet for each connection that
		// it accepts, because of TCP_DEFER_ACCEPT.
		dropped += max(otherDrops-admitted, 0)
	}
	p.dropped.Add(uint64(dropped + 0.5))

	backedUp := s.backlog >= minBacklog && float64(s.backlog) > served/ticks
	switch rate := served / ticks; {
	case p.share == 1 && p.surplusTicks == 0:
		p.capacity = max(p.capacity, rate)
	case backedUp || rate > p.capacity:
		p.capacity += (rate - p.capacity) * ticks / (ticks + 4)
	}
	p.surplusTicks++
	if !backedUp || admitted <= served && !s.full {
		p.surplusTicks = 0
	}
	if p.share < 1 || p.fallingBehind() && (float64(s.backlog) > burstTicks*p.capacity || s.full) {
		p.setShare(p.nextShare(admitted/ticks, drops/ticks, float64(s.backlog)), now)
	}
	// Reject on arrival only if the filter can't hold the connections back. Otherwise let them queue,
	// so that the last ones are served when the load ends.
	limit := 0.0
	if now.Sub(time.Unix(0, p.lastExpiry.Load())) < overloadedFor && admitted/ticks > floodFactor*p.capacity {
		limit = max(2*p.capacity, minBacklog)
	}
	p.queueLimit.Store(int64(limit))
	return served, rejected + dropped
}

// nextShare returns the fraction of connection attempts that the filter should admit next. The
// admitted argument is in connections per tick, and drops is in packets per tick.
func (p *Port) nextShare(admitted, drops, backlog float64) float64 {
	// On a port with handshakes, admit twice the capacity to keep the CPU busy. The queue rejects
	// the excess, and a rejection costs only a twentieth as much as a visit.
	goal := 2 * p.capacity
	if p.protocol == HTTP {
		// With plain HTTP, a rejection would cost almost as much as a redirect. Instead, aim for a
		// backlog that takes half a tick to serve, and close an eighth of the gap per tick.
		goal = max(p.capacity+(p.capacity/2-backlog)/8, p.capacity/10)
	}
	goal = max(goal, 1)

	// The share lowest would meet the goal if every packet came from a different visitor. After the
	// first tick, retransmissions make it an underestimate. Using it as a lower bound removes the
	// filter as soon as the load ends.
	lowest := goal / max(admitted+drops, 1)
	if p.share == 1 {
		return min(lowest, 1)
	}
	// Approach the goal in small steps. Each increase also admits the retransmissions of visitors
	// who were dropped in the previous seconds, so large steps would oscillate.
	step := min(max(math.Pow(goal/max(admitted, 1), 0.2), 0.7), 1.1)
	return min(max(p.share*step, lowest), 1)
}

func (p *Port) setShare(share float64, now time.Time) {
	if share == 1 && p.share == 1 || p.closed {
		return
	}
	if err := p.socket.filter(share, append(p.checkers.list(now), p.monitor.priorities.list(now)...)); err != nil {
		if !p.failed {
			p.monitor.logger.Warn("can't filter connections in the kernel; heavy overload will reduce throughput",
				"protocol", p.protocol.String(), "error", err)
		}
		p.failed, p.share = true, 1
		return
	}
	p.share = share
	if share == 1 {
		p.recoveries.Add(1)
		p.lastExpiry.Store(0)
	}
}
