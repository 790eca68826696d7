package redirect

import (
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"turnout/redirect/overload"
)

// monitorInterval is long enough for the overload monitor to take one sample. Sleeping for it only
// advances the fake clock of package synctest.
const monitorInterval = 100 * time.Millisecond

func TestShed(t *testing.T) {
	const visitor, sender = "192.0.2.1", "192.0.2.2"
	header := func(source string) string { return "PROXY TCP4 " + source + " 192.0.2.9 4000 443\r\n" }
	for _, tt := range []struct {
		name           string
		flooded, proxy bool
		peer, header   string
		want           bool
	}{
		{name: "visitor during a burst", peer: visitor},
		{name: "visitor during a flood", flooded: true, peer: visitor, want: true},
		{name: "postback sender", flooded: true, peer: sender},
		{name: "postback sender behind a proxy", flooded: true, proxy: true, peer: visitor, header: header(sender)},
		{name: "visitor behind a proxy that has priority", flooded: true, proxy: true, peer: sender, header: header(visitor), want: true},
		{name: "header without PROXY protocol", flooded: true, peer: visitor, header: header(sender), want: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				monitor := overload.NewMonitor(slog.New(slog.DiscardHandler), false)
				defer monitor.Close()
				l := &listener{server: &Server{options: Options{ProxyProtocol: tt.proxy}}, port: monitor.AddPort(overload.HTTPS, nil)}
				l.port.Prioritize(netip.MustParseAddr(sender), overload.PostbackSender)
				fillQueue(l.port, tt.flooded)

				sent := tt.header + "ClientHello"
				s := socketWithInput(t, tt.peer, sent)
				if got := l.shed(s); got != tt.want {
					t.Fatalf("shed = %v, want %v", got, tt.want)
				}
				if s.closed != tt.want {
					t.Fatalf("closed = %v, want %v", s.closed, tt.want)
				}
				time.Sleep(monitorInterval)
				if counted := monitor.Status(time.Now()).Lost > 0; counted != tt.want {
					t.Errorf("counted as rejected = %v, want %v", counted, tt.want)
				}
				if !tt.want {
					buf := make([]byte, 256)
					n, err := unix.Read(s.fd, buf)
					if got := string(buf[:max(n, 0)]); got != sent {
						t.Errorf("the handshake would read %q (error %v), want %q", got, err, sent)
					}
				}
			})
		})
	}
}

// fillQueue gives port a backlog and waits for the monitor to notice it. If flooded is set, a
// connection has expired just before.
func fillQueue(port *overload.Port, flooded bool) {
	queue := overload.NewQueue[int](port)
	if flooded {
		queue.Push(0, false, time.Now().Add(-time.Minute))
		queue.Pop(time.Now(), func(int) {})
	}
	for i := range 100 {
		queue.Push(i, false, time.Now())
	}
	time.Sleep(monitorInterval)
}

// socketWithInput returns a socket that appears to come from the address peer and has unread input.
func socketWithInput(t *testing.T, peer, input string) *socket {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	s := &socket{fd: fds[0], remote: address(netip.AddrPortFrom(netip.MustParseAddr(peer), 4000)), slot: noSlot}
	t.Cleanup(func() {
		if !s.closed {
			unix.Close(s.fd)
		}
		unix.Close(fds[1])
	})
	if _, err := unix.Write(fds[1], []byte(input)); err != nil {
		t.Fatal(err)
	}
	return s
}
