package redirect

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// A registry tracks the open connections of all listeners and enforces the connection limits.
//
// The limits built into fasthttp are not used. They read the peer address and write the rejection
// on the accepting goroutine, where a client with a slow PROXY header or TLS handshake would block
// all others.
type registry struct {
	epoch    time.Time     // origin of timestamps, on the monotonic clock
	slack    time.Duration // tolerated inaccuracy of deadlines
	maxConns int
	maxPerIP int // 0 means no limit

	// drainDeadline is the timestamp after which no more input is read. It is 0 until the server
	// shuts down.
	drainDeadline atomic.Int64

	mu        sync.Mutex // guards the following fields
	open      connSet
	perIP     map[netip.Addr]connSet // used only if maxPerIP is set
	accepted  uint64
	rejected  [rejections]uint64
	displaced uint64 // idle connections closed to admit new ones
	// empty is closed when the last connection is removed. It is nil unless a call to wait is
	// blocked.
	empty chan struct{}
}

type connSet map[*conn]struct{}

// A rejection is the reason why a connection was not admitted.
type rejection uint8

const (
	admitted       rejection = iota
	rejectedLimit            // too many connections
	rejectedPerIP            // too many connections from one address
	rejectedOrigin           // the PROXY protocol is enabled and the peer is not trusted
	rejections
)

var rejectionNames = [rejections]string{rejectedLimit: "limit", rejectedPerIP: "per_ip", rejectedOrigin: "not_a_trusted_proxy"}

func newRegistry(o Options) *registry {
	shortest := min(o.ReadTimeout, o.WriteTimeout, o.IdleTimeout)
	return &registry{
		epoch:    time.Now(),
		slack:    min(shortest/16, time.Second/2),
		maxConns: o.MaxConns,
		maxPerIP: max(o.MaxConnsPerIP, 0),
		open:     make(connSet),
		perIP:    make(map[netip.Addr]connSet),
	}
}

// add registers c and returns admitted, or returns the reason for rejecting it.
func (r *registry) add(c *conn) rejection {
	r.mu.Lock()
	defer r.mu.Unlock()
	limited := r.maxPerIP > 0 && c.key.IsValid()
	switch {
	case limited && len(r.perIP[c.key]) >= r.maxPerIP && !r.closeIdlest(r.perIP[c.key]):
		r.rejected[rejectedPerIP]++
		return rejectedPerIP
	case len(r.open) >= r.maxConns && !r.closeIdlest(r.open):
		r.rejected[rejectedLimit]++
		return rejectedLimit
	}
	r.accepted++
	r.open[c] = struct{}{}
	if limited {
		if r.perIP[c.key] == nil {
			r.perIP[c.key] = make(connSet)
		}
		r.perIP[c.key][c] = struct{}{}
	}
	return admitted
}

// evictionSample is the number of connections that closeIdlest examines.
const evictionSample = 64

// closeIdlest samples the given connections and closes the one that has been idle the longest. It
// reports whether it closed a connection.
//
// Most visitors send one request and leave the connection open, and thousands of visitors may share
// one address. Idle connections therefore must not cause new ones to be rejected.
func (r *registry) closeIdlest(among connSet) bool {
	var idlest *conn
	var since int64
	seen := 0
	for c := range among { // map iteration starts at a random position
		last := c.lastResponse.Load()
		if last != 0 && c.state.Load() == connIdle && (idlest == nil || last < since) {
			idlest, since = c, last
		}
		seen++
		if seen == evictionSample {
			break
		}
	}
	if idlest == nil || !idlest.closeIfIdle() {
		return false
	}
	r.removeLocked(idlest)
	r.displaced++
	return true
}

// reject counts a connection that was rejected without a call to add.
func (r *registry) reject(why rejection) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rejected[why]++
}

func (r *registry) remove(c *conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removeLocked(c)
}

// removeLocked unregisters c. The caller must hold r.mu.
func (r *registry) removeLocked(c *conn) {
	if _, ok := r.open[c]; !ok {
		return
	}
	delete(r.open, c)
	if len(r.open) == 0 && r.empty != nil {
		close(r.empty)
		r.empty = nil
	}
	if same := r.perIP[c.key]; len(same) > 1 {
		delete(same, c)
	} else {
		delete(r.perIP, c.key)
	}
}

// drain closes all idle connections, including those that become idle later. New connections and
// those with a partial request must finish sending before the deadline last.
func (r *registry) drain(last time.Time) {
	r.drainDeadline.Store(r.stamp(last))
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.open {
		if !c.closeIfIdle() {
			_ = c.socket.SetReadDeadline(last) // fails only if the socket is closed
		}
	}
}

// wait blocks until all connections are closed or ctx is done. It must not be called concurrently.
func (r *registry) wait(ctx context.Context) error {
	r.mu.Lock()
	if len(r.open) == 0 {
		r.mu.Unlock()
		return nil
	}
	empty := make(chan struct{})
	r.empty = empty
	r.mu.Unlock()
	select {
	case <-empty:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// closeAll shuts down all connections.
func (r *registry) closeAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c := range r.open {
		c.shutdown()
	}
}

// stamp converts t to a timestamp in nanoseconds since r.epoch. The zero time, which means no
// deadline, becomes 0.
func (r *registry) stamp(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(int64(t.Sub(r.epoch)), 1)
}

// time is the inverse of stamp.
func (r *registry) time(stamp int64) time.Time {
	if stamp == 0 {
		return time.Time{}
	}
	return r.epoch.Add(time.Duration(stamp))
}

// differ reports whether two deadlines differ by more than r.slack.
func (r *registry) differ(want, set int64) bool {
	if want == 0 || set == 0 {
		return want != set
	}
	d := time.Duration(want - set)
	return d > r.slack || d < -r.slack
}

// limitKey returns the key for the per-address connection limit. That is the address itself for
// IPv4, and its /64 prefix for IPv6, where one customer typically has a whole /64.
func limitKey(a netip.Addr) netip.Addr {
	if a.Is6() {
		p, _ := a.Prefix(64) // cannot fail for an IPv6 address
		return p.Addr()
	}
	return a
}
