package visitor

import (
	"bytes"
	"net/netip"
	"unsafe"

	"github.com/gaissmai/bart"
)

// MaxHops is the maximum number of X-Forwarded-For entries that are examined. Real proxy chains are
// much shorter, but a client can send a header of any length.
const MaxHops = 32

// Trusted is a set of networks whose proxies may supply the visitor's address. The zero value is
// the empty set.
type Trusted struct {
	table *bart.Lite
}

// NewTrusted returns the set of the given networks. It ignores host bits, and treats an IPv4-mapped
// IPv6 prefix as the IPv4 network.
func NewTrusted(prefixes []netip.Prefix) Trusted {
	if len(prefixes) == 0 {
		return Trusted{}
	}
	t := Trusted{table: new(bart.Lite)}
	for _, p := range prefixes {
		if p.Addr().Is4In6() && p.Bits() >= 96 {
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		t.table.Insert(p.Masked())
	}
	return t
}

// Empty reports whether t has no networks.
func (t Trusted) Empty() bool { return t.table == nil }

// Contains reports whether a is in one of the networks. It returns false for the invalid address.
func (t Trusted) Contains(a netip.Addr) bool {
	return t.table != nil && a.IsValid() && t.table.Contains(a)
}

// Client returns the visitor's address, given the values of X-Forwarded-For in the order received.
// If peer is not trusted, the result is peer. Otherwise it is the rightmost forwarded address that
// is not trusted.
//
// The search stops at a malformed entry, because the entries to its left cannot be trusted. In that
// case, or if all entries are trusted, the result is the last trusted address examined.
func (t Trusted) Client(peer netip.Addr, forwarded [][]byte) netip.Addr {
	client := peer
	if len(forwarded) == 0 || !t.Contains(peer) {
		return client
	}
	hops := 0
	for i := len(forwarded) - 1; i >= 0; i-- {
		rest, more := forwarded[i], true
		for more {
			entry := rest
			comma := bytes.LastIndexByte(rest, ',')
			if more = comma >= 0; more {
				entry, rest = rest[comma+1:], rest[:comma]
			}
			a, ok := parseForwarded(entry)
			hops++
			if !ok || hops > MaxHops {
				return client
			}
			client = a
			if !t.Contains(a) {
				return client
			}
		}
	}
	return client
}

// FirstForwarded returns the leftmost address in an X-Forwarded-For value, and reports whether it
// is valid.
func FirstForwarded(value []byte) (netip.Addr, bool) {
	first, _, _ := bytes.Cut(value, []byte(","))
	return parseForwarded(first)
}

// parseForwarded parses one entry of X-Forwarded-For. The address may have a port, and an IPv6
// address may be in brackets.
func parseForwarded(entry []byte) (netip.Addr, bool) {
	entry = trim(entry)
	switch {
	case len(entry) == 0:
		return netip.Addr{}, false
	case entry[0] == '[':
		end := bytes.IndexByte(entry, ']')
		if end < 0 || !IsPort(entry[end+1:]) {
			return netip.Addr{}, false
		}
		if entry = entry[1:end]; bytes.IndexByte(entry, ':') < 0 {
			return netip.Addr{}, false
		}
	case bytes.IndexByte(entry, '.') > 0 && bytes.Count(entry, colon) == 1:
		colon := bytes.IndexByte(entry, ':')
		if !IsPort(entry[colon:]) {
			return netip.Addr{}, false
		}
		entry = entry[:colon]
	}
	// Reject zones. They are meaningless on another host, and ParseAddr would retain the unsafe
	// string.
	if len(entry) == 0 || len(entry) > len("ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255") || bytes.IndexByte(entry, '%') >= 0 {
		return netip.Addr{}, false
	}
	a, err := netip.ParseAddr(unsafe.String(&entry[0], len(entry)))
	return a.Unmap(), err == nil
}

var colon = []byte{':'}

// IsPort reports whether b is a valid suffix for a host. It must be empty, or a colon followed by
// up to five digits.
func IsPort(b []byte) bool {
	if len(b) == 0 {
		return true
	}
	if b[0] != ':' || len(b) > len(":65535") {
		return false
	}
	for _, c := range b[1:] {
		if c < '0' || c > '9' {
			return false
		}
	}
	return true
}
