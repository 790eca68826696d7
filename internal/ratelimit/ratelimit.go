// Package ratelimit limits how often each client may do something.
package ratelimit

import (
	"net/netip"
	"sync"
	"time"
)

// maxClients bounds the memory of a Limiter.
const maxClients = 16384

// A Limiter gives each client a budget of time that refills continuously, and that each action uses up a part of.
// With a budget of a minute and a cost of a second, a client may act 60 times at once, and then once a second.
// Key identifies a client. The zero value is ready to use.
type Limiter[Key comparable] struct {
	mu     sync.Mutex
	fullAt map[Key]time.Time // when each client's budget will be full again
}

// Client returns the network that counts as one client: an IPv4 address, or an IPv6 /64. It returns the zero
// Prefix for an invalid address, so that all clients without an address count as one.
func Client(addr netip.Addr) netip.Prefix {
	addr = addr.Unmap()
	network, _ := addr.Prefix(min(addr.BitLen(), 64)) // The length is valid for every address.
	return network
}

// Take uses up cost from the client's budget. If too little is left, it takes nothing and returns how long the
// client must wait.
func (l *Limiter[Key]) Take(client Key, cost, budget time.Duration, now time.Time) (wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fullAt, known := l.fullAt[client]
	used := max(fullAt.Sub(now), 0) + cost
	if used > budget {
		return used - budget
	}
	if !known {
		l.makeRoom(now)
	}
	l.fullAt[client] = now.Add(used)
	return 0
}

// Refund reverses a successful call to Take.
func (l *Limiter[Key]) Refund(client Key, cost time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if fullAt, known := l.fullAt[client]; known {
		l.fullAt[client] = fullAt.Add(-cost)
	}
}

// makeRoom forgets clients if the table is full: first those whose budget is full, then arbitrary ones. It frees
// at least a quarter of the table, to amortize the cost of the scan.
func (l *Limiter[Key]) makeRoom(now time.Time) {
	if l.fullAt == nil {
		l.fullAt = map[Key]time.Time{}
	}
	if len(l.fullAt) < maxClients {
		return
	}
	for client, fullAt := range l.fullAt {
		if !fullAt.After(now) {
			delete(l.fullAt, client)
		}
	}
	for client := range l.fullAt {
		if len(l.fullAt) < maxClients*3/4 {
			return
		}
		delete(l.fullAt, client)
	}
}
