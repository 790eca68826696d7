package ratelimit

import (
	"net/netip"
	"testing"
	"time"
)

var start = time.Date(2026, 11, 20, 7, 30, 0, 0, time.UTC)

func TestBudgetRefills(t *testing.T) {
	var l Limiter[netip.Prefix]
	client := Client(netip.MustParseAddr("192.0.2.1"))
	take := func(after, want time.Duration) {
		t.Helper()
		if got := l.Take(client, 2*time.Second, 4*time.Second, start.Add(after)); got != want {
			t.Errorf("after %s: the client must wait %s, want %s", after, got, want)
		}
	}
	take(0, 0)
	take(0, 0)
	take(0, 2*time.Second)
	take(time.Second, time.Second)
	take(2*time.Second, 0)
	l.Refund(client, 2*time.Second)
	take(2*time.Second, 0)
	take(2*time.Second, 2*time.Second)
}

func TestClient(t *testing.T) {
	for addr, want := range map[string]string{
		"192.0.2.1": "192.0.2.1/32", "::ffff:192.0.2.1": "192.0.2.1/32", "2001:db8::1:2": "2001:db8::/64", "fe80::1%eth0": "fe80::/64",
	} {
		if got := Client(netip.MustParseAddr(addr)).String(); got != want {
			t.Errorf("Client(%s) = %s, want %s", addr, got, want)
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	var l Limiter[netip.Prefix]
	for i := range 3 * maxClients {
		l.Take(Client(netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})), time.Second, time.Minute, start)
	}
	if n := len(l.fullAt); n > maxClients {
		t.Errorf("%d clients are remembered, want at most %d", n, maxClients)
	}
}
