package bans

import (
	"encoding/binary"
	"fmt"
	"maps"
	"net/netip"
	"time"
)

// An addrKey identifies a bannable client: an IPv4 address or an IPv6 /64. A /64 is represented by
// its 64 prefix bits. An IPv4 address is stored in the low 32 bits, with the high 32 bits set. The
// two cannot collide, because such an IPv6 prefix would be multicast.
type addrKey uint64

const (
	firstIPv4 addrKey = 0xffff_ffff << 32
	// Keys from firstMulticast up to firstIPv4 are IPv6 multicast prefixes.
	firstMulticast addrKey = 0xff << 56

	bitsIPv4, bitsIPv6 = 32, 64
)

// keyOf returns the key of a. An IPv4-mapped IPv6 address is treated as IPv4.
func keyOf(a netip.Addr) addrKey {
	a = a.Unmap()
	if a.Is4() {
		b := a.As4()
		return firstIPv4 | addrKey(binary.BigEndian.Uint32(b[:]))
	}
	b := a.As16()
	return addrKey(binary.BigEndian.Uint64(b[:8]))
}

// keyOfPrefix returns the key of p. It fails with [ErrNotBannable] unless p has the form that
// [Prefix] returns.
func keyOfPrefix(p netip.Prefix) (addrKey, error) {
	if want, err := Prefix(p.Addr()); err != nil || want != p {
		return 0, fmt.Errorf("%w: %s: want an IPv4 address (/%d) or an IPv6 /%d", ErrNotBannable, p, bitsIPv4, bitsIPv6)
	}
	return keyOf(p.Addr()), nil
}

func (k addrKey) valid() bool {
	if k >= firstIPv4 {
		a := k.prefix().Addr()
		return !a.IsMulticast() && !a.IsUnspecified()
	}
	return k < firstMulticast
}

func (k addrKey) prefix() netip.Prefix {
	if k >= firstIPv4 {
		var b [4]byte
		binary.BigEndian.PutUint32(b[:], uint32(k))
		return netip.PrefixFrom(netip.AddrFrom4(b), bitsIPv4)
	}
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], uint64(k))
	return netip.PrefixFrom(netip.AddrFrom16(b), bitsIPv6)
}

// A set is an in-memory snapshot of the bans and grace periods. It is immutable once published, so
// readers need no lock. Its maps hold expiry times in Unix microseconds, and may include expired
// entries.
type set struct {
	generation uint64
	// shards holds the bans. Successive sets share the shards that did not change.
	shards [shardCount]map[addrKey]int64
	count  int
	graces map[addrKey]int64
}

// shardCount is the number of shards in a set. An update copies only the shards that it modifies.
const shardCount = 64

func (k addrKey) shard() int { return int(uint64(k) * 0x9e37_79b9_7f4a_7c15 >> 58) }

// A change sets the expiry time of a key, or removes the key if until is 0.
type change struct {
	key   addrKey
	until int64
	grace bool // whether the change is to a grace period instead of a ban
}

// with returns a copy of s with the changes applied.
func (s *set) with(changes []change) *set {
	next := *s
	cloned := [shardCount]bool{}
	gracesCloned := false
	for _, c := range changes {
		if c.grace {
			if !gracesCloned {
				next.graces, gracesCloned = cloneOrMake(s.graces), true
			}
			setOrDelete(next.graces, c)
			continue
		}
		i := c.key.shard()
		if !cloned[i] {
			next.shards[i], cloned[i] = cloneOrMake(s.shards[i]), true
		}
		next.count -= len(next.shards[i])
		setOrDelete(next.shards[i], c)
		next.count += len(next.shards[i])
	}
	return &next
}

func cloneOrMake(m map[addrKey]int64) map[addrKey]int64 {
	if m == nil {
		return map[addrKey]int64{}
	}
	return maps.Clone(m)
}

func setOrDelete(m map[addrKey]int64, c change) {
	if c.until == 0 {
		delete(m, c.key)
	} else {
		m[c.key] = c.until
	}
}

func (b *Bans) current() *set { return b.set.Load() }

// publish makes s the current set and increments the generation.
func (b *Bans) publish(s *set) {
	s.generation = b.current().generation + 1
	b.set.Store(s)
}

// BanGeneration returns a number that increases whenever the bans change. It is cheap enough to
// poll.
func (b *Bans) BanGeneration() uint64 { return b.current().generation }

// EachBan calls fn for each ban in unspecified order, including expired bans that have not been
// pruned. It is intended for building the lookup structure of the redirect path. It reads only
// memory, and takes a few milliseconds for 100,000 bans.
func (b *Bans) EachBan(fn func(p netip.Prefix, until time.Time)) {
	for _, shard := range b.current().shards {
		for k, until := range shard {
			fn(k.prefix(), time.UnixMicro(until))
		}
	}
}

// Bannable reports whether p is a valid prefix (see [Prefix]) that is neither banned nor in a grace
// period at time now. Callers use it to avoid needless calls to [Bans.AddBans].
func (b *Bans) Bannable(p netip.Prefix, now time.Time) bool {
	k, err := keyOfPrefix(p)
	if err != nil {
		return false
	}
	set, at := b.current(), now.UnixMicro()
	return set.shards[k.shard()][k] <= at && set.graces[k] <= at
}

// BanCount returns the number of bans, including expired bans that have not been pruned.
func (b *Bans) BanCount() int { return b.current().count }

// Prefix returns the prefix to ban for the address a: a /32 for IPv4, and a /64 for IPv6, because a
// subscriber usually controls a whole /64. It fails with [ErrNotBannable] if a cannot be a client's
// address.
func Prefix(a netip.Addr) (netip.Prefix, error) {
	a = a.Unmap().WithZone("")
	bits := bitsIPv6
	if a.Is4() {
		bits = bitsIPv4
	}
	if !a.IsValid() || !keyOf(a).valid() || a.Is6() && keyOf(a) >= firstMulticast {
		return netip.Prefix{}, fmt.Errorf("%w: %q is not a client address", ErrNotBannable, a)
	}
	return netip.PrefixFrom(a, bits).Masked(), nil
}
