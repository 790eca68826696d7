package access

import (
	"net/netip"
	"sync"
	"time"
)

const (
	failuresPerMinute   = 10
	failureCost         = time.Minute / failuresPerMinute
	maxThrottledClients = 4096 // bounds the throttle's memory

	failureLogInterval = time.Second
)

// An authThrottle limits failed authentication attempts per client network. It is a leaky bucket:
// each failure moves the client's clearAt time forward by failureCost. A client is throttled if
// another failure would move clearAt more than a minute into the future.
type authThrottle struct {
	mu      sync.Mutex
	clearAt map[netip.Prefix]time.Time

	lastLogged time.Time // when a failure was last logged
	unlogged   int       // number of failures since lastLogged
}

// shouldLog reports whether to log a failure now. If so, it also returns the number of failures
// that were suppressed since the last log line.
func (f *authThrottle) shouldLog(now time.Time) (unlogged int, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.lastLogged.IsZero() && now.Sub(f.lastLogged) < failureLogInterval {
		f.unlogged++
		return 0, false
	}
	unlogged = f.unlogged
	f.unlogged = 0
	f.lastLogged = now
	return unlogged, true
}

// add records a failure and returns how long the client must wait, or 0 if it is within the limit.
func (f *authThrottle) add(client netip.Prefix, now time.Time) time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	clearAt, known := f.clearAt[client]
	if clearAt.Before(now) {
		clearAt = now
	}
	if clearAt = clearAt.Add(failureCost); clearAt.Sub(now) > time.Minute {
		return clearAt.Sub(now) - time.Minute
	}
	if !known {
		f.evict(now)
	}
	if f.clearAt == nil {
		f.clearAt = map[netip.Prefix]time.Time{}
	}
	f.clearAt[client] = clearAt
	return 0
}

// refund reverses the client's most recent call to add.
func (f *authThrottle) refund(client netip.Prefix) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if clearAt, known := f.clearAt[client]; known {
		f.clearAt[client] = clearAt.Add(-failureCost)
	}
}

// evict removes entries when the table is full: first the expired entries, then arbitrary ones. It
// frees at least a quarter of the table, to amortize the cost of the scan.
func (f *authThrottle) evict(now time.Time) {
	if len(f.clearAt) < maxThrottledClients {
		return
	}
	for client, clearAt := range f.clearAt {
		if !clearAt.After(now) {
			delete(f.clearAt, client)
		}
	}
	for client := range f.clearAt {
		if len(f.clearAt) < maxThrottledClients*3/4 {
			return
		}
		delete(f.clearAt, client)
	}
}
