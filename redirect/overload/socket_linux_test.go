package overload

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"turnout/internal/testwait"
)

// fullExemptions returns the longest possible list of exempt addresses, ending with a.
func fullExemptions(a netip.Addr) []netip.Addr {
	var all []netip.Addr
	for i := range maxPerRole[HealthChecker] + maxPerRole[PostbackSender] + maxPerRole[ConsoleUser] - 1 {
		all = append(all, netip.AddrFrom16([16]byte{0x20, 0x01, 0x0d, 0xb8, 0, byte(i)}))
	}
	return append(all, network(a))
}

func rawConn(t *testing.T, c syscall.Conn) syscall.RawConn {
	t.Helper()
	raw, err := c.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// sendSYN starts a connection to addr without waiting for it, and returns a function that closes
// it.
func sendSYN(t *testing.T, addr netip.AddrPort) (closeSocket func()) {
	t.Helper()
	family, to := unix.AF_INET6, unix.Sockaddr(&unix.SockaddrInet6{Addr: addr.Addr().As16(), Port: int(addr.Port())})
	if addr.Addr().Is4() {
		family, to = unix.AF_INET, &unix.SockaddrInet4{Addr: addr.Addr().As4(), Port: int(addr.Port())}
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.Connect(fd, to); err != nil && !errors.Is(err, unix.EINPROGRESS) {
		t.Fatal(err)
	}
	return func() { unix.Close(fd) }
}

// loopbacks are the addresses to test. The last listens on IPv6 and gets IPv4 packets.
var loopbacks = []struct{ listen, dial string }{{"127.0.0.1:0", "127.0.0.1"}, {"[::1]:0", "::1"}, {":0", "127.0.0.1"}}

func TestTCPFilter(t *testing.T) {
	for _, loopback := range loopbacks {
		var config net.ListenConfig
		config.SetMultipathTCP(false)
		ln, err := config.Listen(t.Context(), "tcp", loopback.listen)
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		source := netip.MustParseAddr(loopback.dial)
		addr := netip.AddrPortFrom(source, ln.Addr().(*net.TCPAddr).AddrPort().Port())
		s := newSocket(rawConn(t, ln.(*net.TCPListener)), false)

		queued := func() int { n, _ := s.backlog(); return n }

		const attempts = 400
		for _, step := range []struct {
			share    float64
			exempt   netip.Addr
			min, max int
		}{
			{0.25, netip.MustParseAddr("192.0.2.1"), 50, 150},
			{0.01, source, attempts, attempts},
			{1, source, attempts, attempts},
			{0.75, netip.MustParseAddr("2001:db8:ffff::"), 250, 350},
			{1, source, attempts, attempts},
		} {
			if err := s.filter(step.share, fullExemptions(step.exempt)); err != nil {
				t.Fatal(err)
			}
			backlog, drops := queued(), filtered(s)
			for range attempts {
				sendSYN(t, addr)()
			}
			testwait.True(t, "each attempt is admitted or dropped", func() bool { return queued()-backlog+int(filtered(s)-drops) >= attempts })
			if got := queued() - backlog; got < step.min || got > step.max {
				t.Errorf("%s with share %v and %s exempt: %d were admitted, want %d to %d", loopback.listen, step.share, step.exempt, got, step.min, step.max)
			}
			if second, err := net.Listen("tcp", ln.Addr().String()); err == nil {
				second.Close()
				t.Errorf("%s: another server could listen on the same port", loopback.listen)
			}
		}
	}
}

func TestQUICFilter(t *testing.T) {
	for _, loopback := range loopbacks {
		conn, err := net.ListenPacket("udp", loopback.listen)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		source := netip.MustParseAddr(loopback.dial)
		client, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(source, conn.LocalAddr().(*net.UDPAddr).AddrPort().Port())))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		s := newSocket(rawConn(t, conn.(*net.UDPConn)), true)

		const packets, long, short = 100, 0xc0, 0x40
		other := netip.MustParseAddr("192.0.2.1")
		for _, step := range []struct {
			name          string
			share         float64
			exempt        netip.Addr
			flags, idSize byte
			min, max      int
		}{
			{"new connections", 0.25, other, long, 8, 15, 35},
			{"handshakes in progress", 0.01, other, long, ConnectionIDLength, packets, packets},
			{"established connections", 0.01, other, short, 8, packets, packets},
			{"an exempt address", 0.01, source, long, 8, packets, packets},
			{"no filter", 1, other, long, 8, packets, packets},
		} {
			if err := s.filter(step.share, fullExemptions(step.exempt)); err != nil {
				t.Fatal(err)
			}
			drops := filtered(s)
			for i := range packets {
				if _, err := client.Write([]byte{step.flags, 0, 0, 0, 1, step.idSize, 1, 2, 3, byte(i), 0, 0, 0, 0}); err != nil {
					t.Fatal(err)
				}
			}
			got := 0
			testwait.True(t, "each packet is received or dropped", func() bool {
				conn.SetReadDeadline(time.Now().Add(10 * time.Millisecond))
				for ; got+int(filtered(s)-drops) < packets; got++ {
					if _, _, err := conn.ReadFrom(make([]byte, 64)); err != nil {
						break
					}
				}
				return got+int(filtered(s)-drops) == packets
			})
			if got < step.min || got > step.max {
				t.Errorf("%s, %s: %d packets were received, want %d to %d", loopback.listen, step.name, got, step.min, step.max)
			}
		}
	}
}

func filtered(s socket) uint32 {
	n, _ := s.drops()
	return n
}
