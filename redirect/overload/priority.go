package overload

import (
	"net/netip"
	"sync"
	"time"
)

// A Role is the reason why an address has priority.
type Role uint8

const (
	// HealthChecker is the role of an address that has requested a health check.
	HealthChecker Role = iota
	// PostbackSender is the role of an address that has sent a valid postback or a store's event.
	PostbackSender
	// ConsoleUser is the role of an address from which someone who is signed in has used the public console.
	ConsoleUser
)

// maxPerRole limits the number of priority addresses of each role, so that they fit in a socket
// filter. A hosted store sends from many addresses, which must not displace the other senders.
var maxPerRole = [...]int{HealthChecker: 64, PostbackSender: 512, ConsoleUser: 64}

// roleLifetime is how long an address keeps each role after its last request in that role.
var roleLifetime = [...]time.Duration{HealthChecker: 5 * time.Minute, PostbackSender: 90 * 24 * time.Hour, ConsoleUser: 30 * 24 * time.Hour}

// priorities holds the addresses whose connections are served first. The content of a connection is
// unknown before its handshake, so earlier requests from the same address are the only guide.
type priorities struct {
	mu     sync.RWMutex
	expiry [len(roleLifetime)]map[netip.Addr]time.Time // indexed by role, then by network(addr)
}

// network returns an IPv4 address unchanged, and the /64 prefix of an IPv6 address.
func network(a netip.Addr) netip.Addr {
	if a.Is6() {
		return netip.PrefixFrom(a, 64).Masked().Addr()
	}
	return a
}

// add assigns a role to address a, which was seen in that role at the given time. If the role's table is
// full, the least recently seen entry is evicted.
//
// Anyone can request a health check, and strangers must not displace the load balancer. Therefore
// only a private address may evict a health checker that has not expired.
func (p *priorities) add(a netip.Addr, role Role, seen time.Time) {
	if !a.IsValid() {
		return
	}
	a = network(a)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.expiry[role] == nil {
		p.expiry[role] = make(map[netip.Addr]time.Time)
	}
	table := p.expiry[role]
	if oldest, full := p.displacedBy(a, role); full {
		if role == HealthChecker && seen.Before(table[oldest]) && !a.IsPrivate() {
			return
		}
		delete(table, oldest)
	}
	table[a] = seen.Add(roleLifetime[role])
}

// displacedBy returns the entry that has to make room for a, if any. The caller must hold p.mu.
func (p *priorities) displacedBy(a netip.Addr, role Role) (oldest netip.Addr, full bool) {
	table := p.expiry[role]
	if _, known := table[a]; known || len(table) < maxPerRole[role] {
		return oldest, false
	}
	var first time.Time
	for b, expiry := range table {
		if !oldest.IsValid() || expiry.Before(first) {
			oldest, first = b, expiry
		}
	}
	return oldest, true
}

func (p *priorities) contains(a netip.Addr, now time.Time) bool {
	a = network(a)
	p.mu.RLock()
	defer p.mu.RUnlock()
	return now.Before(p.expiry[HealthChecker][a]) || now.Before(p.expiry[PostbackSender][a]) || now.Before(p.expiry[ConsoleUser][a])
}

func (p *priorities) list(now time.Time) []netip.Addr {
	p.mu.RLock()
	defer p.mu.RUnlock()
	var all []netip.Addr
	for _, table := range p.expiry {
		for a, expiry := range table {
			if now.Before(expiry) {
				all = append(all, a)
			}
		}
	}
	return all
}

// Knows reports whether address a has a role that needs a credential.
func (m *Monitor) Knows(a netip.Addr, now time.Time) bool { return m.priorities.contains(a, now) }

// Senders returns the addresses in the role [PostbackSender], and when each was last seen. They may have expired.
func (m *Monitor) Senders() map[netip.Addr]time.Time {
	m.priorities.mu.RLock()
	defer m.priorities.mu.RUnlock()
	senders := make(map[netip.Addr]time.Time)
	for a, expiry := range m.priorities.expiry[PostbackSender] {
		senders[a] = expiry.Add(-roleLifetime[PostbackSender])
	}
	return senders
}

// WantsSender reports whether a sender that was last seen at the given time deserves priority now: it has
// not expired, and would not displace a more recent one.
func (m *Monitor) WantsSender(a netip.Addr, seen, now time.Time) bool {
	m.priorities.mu.RLock()
	defer m.priorities.mu.RUnlock()
	expiry := seen.Add(roleLifetime[PostbackSender])
	oldest, full := m.priorities.displacedBy(a, PostbackSender)
	return expiry.After(now) && (!full || expiry.After(m.priorities.expiry[PostbackSender][oldest]))
}

// AddSender gives priority to a sender that another node or an earlier process has seen.
func (m *Monitor) AddSender(a netip.Addr, seen time.Time) { m.priorities.add(a, PostbackSender, seen) }
