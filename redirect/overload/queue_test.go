package overload

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var epoch = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

func at(ms int) time.Time { return epoch.Add(time.Duration(ms) * time.Millisecond) }

// newManualMonitor returns a monitor that starts no goroutine. Tests call its step method.
func newManualMonitor() *Monitor {
	m := NewMonitor(slog.New(slog.DiscardHandler), false)
	m.Close()
	return m
}

func TestQueueOrder(t *testing.T) {
	type push struct {
		name     string
		ms       int
		priority bool
	}
	for name, test := range map[string]struct {
		pushes           []push
		now              int
		served, rejected []string
	}{
		"a short queue is first in, first out": {
			pushes: []push{{"a", 0, false}, {"b", 1, false}, {"c", 2, false}}, now: 100, served: []string{"a", "b", "c"},
		},
		"a burst is served newest first and in full": {
			pushes: []push{{"a", 0, false}, {"b", 1, false}, {"c", 2, false}}, now: 1900, served: []string{"c", "b", "a"},
		},
		"an expiry shortens the wait of the others": {
			pushes: []push{{"a", 0, false}, {"b", 1000, false}, {"c", 1950, false}, {"d", 1990, false}}, now: 2000,
			served: []string{"d", "c"}, rejected: []string{"a", "b"},
		},
		"priority gets half of the turns": {
			pushes: []push{{"a", 0, false}, {"b", 0, false}, {"c", 0, false}, {"P", 1, true}, {"Q", 1, true}}, now: 10,
			served: []string{"a", "P", "b", "Q", "c"},
		},
		"overload does not shorten the wait in the priority lane": {
			pushes: []push{{"a", 0, false}, {"P", 1000, true}}, now: 2000, served: []string{"P"}, rejected: []string{"a"},
		},
	} {
		port := newManualMonitor().addPort(HTTPS, &simulation{})
		q := NewQueue[string](port)
		for _, p := range test.pushes {
			q.Push(p.name, p.priority, at(p.ms))
		}
		var served, rejected []string
		for {
			v, ok := q.Pop(at(test.now), func(v string) { rejected = append(rejected, v) })
			if !ok {
				break
			}
			served = append(served, v)
		}
		if diff := cmp.Diff([][]string{test.served, test.rejected}, [][]string{served, rejected}); diff != "" {
			t.Errorf("%s: served and rejected (-want +got):\n%s", name, diff)
		}
		if port.Queued() != 0 {
			t.Errorf("%s: the port counts %d queued connections", name, port.Queued())
		}
	}
}

func TestPriorities(t *testing.T) {
	stranger := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{198, 18, byte(i >> 8), byte(i)}) }
	balancer, network := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")
	var p priorities
	p.add(balancer, HealthChecker, at(0))
	p.add(network, PostbackSender, at(0))
	for i := range 200 {
		p.add(stranger(i), HealthChecker, at(1+i))
	}
	if got := len(p.list(at(1000))); got != maxPerRole[HealthChecker]+1 {
		t.Errorf("%d addresses have priority, want %d", got, maxPerRole[HealthChecker]+1)
	}
	if !p.contains(balancer, at(1000)) {
		t.Error("strangers displaced the load balancer")
	}
	if !p.contains(netip.MustParseAddr("2001:db8::2"), at(1000)) {
		t.Error("a postback sender's /64 has no priority")
	}
	private := netip.MustParseAddr("10.0.0.1")
	p.add(private, HealthChecker, at(1000))
	if !p.contains(private, at(1000)) {
		t.Error("strangers kept a private health checker out")
	}
	later := epoch.Add(time.Hour)
	if p.contains(balancer, later) {
		t.Error("a health checker still has priority after an hour")
	}
	p.add(stranger(250), HealthChecker, later)
	if !p.contains(stranger(250), later) {
		t.Error("a new health checker did not replace an expired one")
	}
	for i := range maxPerRole[PostbackSender] {
		p.add(stranger(i), PostbackSender, later)
	}
	if p.contains(network, later) || !p.contains(stranger(maxPerRole[PostbackSender]-1), later) {
		t.Error("a new postback sender did not replace the least recent one")
	}
}

func TestOnlyHealthCheckersBelongToOnePort(t *testing.T) {
	m := newManualMonitor()
	plain, secure := m.addPort(HTTP, nil), m.addPort(HTTPS, nil)
	for role, want := range map[Role]bool{HealthChecker: false, PostbackSender: true, ConsoleUser: true} {
		a := netip.AddrFrom4([4]byte{192, 0, 2, byte(role)})
		plain.Prioritize(a, role)
		if got := secure.HasPriority(a, time.Now()); got != want {
			t.Errorf("role %d has priority on another port: %t, want %t", role, got, want)
		}
	}
}

func TestWantsOnlyTheLatestSenders(t *testing.T) {
	m, other := newManualMonitor(), netip.MustParseAddr("192.0.2.1")
	if m.WantsSender(other, epoch, epoch.Add(roleLifetime[PostbackSender])) {
		t.Error("an expired sender is wanted")
	}
	for i := range maxPerRole[PostbackSender] {
		m.AddSender(netip.AddrFrom4([4]byte{198, 18, byte(i >> 8), byte(i)}), at(1000))
	}
	if m.WantsSender(other, at(0), at(3000)) {
		t.Error("a sender would displace a more recent one")
	}
	if !m.WantsSender(other, at(2000), at(3000)) {
		t.Error("the latest sender is not wanted")
	}
}
