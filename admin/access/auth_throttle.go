package access

import (
	"net/netip"
	"sync"
	"time"

	"turnout/internal/ratelimit"
)

const (
	failuresPerMinute = 10
	failureCost       = time.Minute / failuresPerMinute

	failureLogInterval = time.Second
)

// An authThrottle limits the failed authentication attempts of each client, and the log lines about them.
type authThrottle struct {
	failures ratelimit.Limiter[netip.Prefix]

	mu         sync.Mutex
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
	return f.failures.Take(client, failureCost, time.Minute, now)
}

// refund reverses the client's most recent call to add.
func (f *authThrottle) refund(client netip.Prefix) { f.failures.Refund(client, failureCost) }
