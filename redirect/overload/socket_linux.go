package overload

import (
	"errors"
	"fmt"
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

func newSocket(conn syscall.RawConn, quic bool) socket {
	if quic {
		return udpSocket{conn}
	}
	return &tcpSocket{conn: conn, discard: -1}
}

// A udpSocket serves QUIC. It drops packets with a socket filter.
type udpSocket struct{ conn syscall.RawConn }

func (udpSocket) backlog() (int, bool) { return 0, false }

func (s udpSocket) drops() (filtered, other uint32) { return connDrops(s.conn), 0 }

func (s udpSocket) filter(share float64, exempt []netip.Addr) error {
	return control(s.conn, func(fd int) error {
		if share == 1 {
			return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
		}
		// The old filter must not stay if the new one fails, and the socket may have room for only one.
		program := quicFilter.program(share, exempt)
		if attach(fd, unix.SO_ATTACH_FILTER, program) == nil {
			return nil
		}
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) // fails if there is none
		return attach(fd, unix.SO_ATTACH_FILTER, program)
	})
}

// A tcpSocket is a TCP listener. Recent kernels allow socket filters on TCP only with
// CAP_NET_ADMIN, which a node should not have. Instead, a tcpSocket opens a second listener on the
// same port, which discards all packets. SO_REUSEPORT divides the connection attempts between the
// two listeners.
type tcpSocket struct {
	conn      syscall.RawConn // nil if the listener is not a socket
	discard   int             // descriptor of the second listener, or -1
	discarded uint32          // packets dropped by earlier discard listeners
}

func (s *tcpSocket) backlog() (n int, full bool) {
	// A socket that is closed or does not use TCP has no accept queue to report.
	_ = control(s.conn, func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err == nil {
			// For a listener, these fields hold the length and the limit of the accept queue.
			n, full = int(info.Unacked), info.Unacked >= info.Sacked
		}
		return err
	})
	return n, full
}

func (s *tcpSocket) drops() (filtered, other uint32) {
	filtered = s.discarded
	if s.discard >= 0 {
		filtered += dropsOf(s.discard)
	}
	return filtered, connDrops(s.conn)
}

func (s *tcpSocket) filter(share float64, exempt []netip.Addr) (err error) {
	if share < 1 {
		err = control(s.conn, func(fd int) (err error) {
			if s.discard < 0 {
				if s.discard, err = listenBeside(fd); err != nil {
					return fmt.Errorf("open a second listener: %w", err)
				}
			}
			return attach(fd, unix.SO_ATTACH_REUSEPORT_CBPF, tcpFilter.program(share, exempt))
		})
	}
	if (share == 1 || err != nil) && s.discard >= 0 {
		s.discarded += dropsOf(s.discard)
		err = errors.Join(err, unix.Close(s.discard))
		s.discard = -1
	}
	return err
}

// listenBeside opens a second listener on the address of fd. The new listener drops the packets
// that it receives. On failure, listenBeside returns -1 and an error.
//
// SO_REUSEPORT is not set on fd any earlier, because another node could then start on the same port
// unnoticed.
func listenBeside(fd int) (int, error) {
	addr, err := unix.Getsockname(fd)
	if err != nil {
		return -1, err
	}
	family := unix.AF_INET
	if _, ok := addr.(*unix.SockaddrInet6); ok {
		family = unix.AF_INET6
	}
	second, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	// Requiring the highest possible TTL drops nearly every packet. A listen backlog of 0 drops the
	// rest.
	const maxTTL = 255
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1),
		unix.SetsockoptInt(second, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1),
		unix.SetsockoptInt(second, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.SetsockoptInt(second, unix.IPPROTO_IP, unix.IP_MINTTL, maxTTL))
	if family == unix.AF_INET6 {
		v6only, failed := unix.GetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY)
		err = errors.Join(err, failed,
			unix.SetsockoptInt(second, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, v6only),
			unix.SetsockoptInt(second, unix.IPPROTO_IPV6, unix.IPV6_MINHOPCOUNT, maxTTL))
	}
	if err == nil {
		err = unix.Bind(second, addr)
	}
	if err == nil {
		err = unix.Listen(second, 0)
	}
	if err != nil {
		return -1, errors.Join(err, unix.Close(second))
	}
	return second, nil
}

// control calls do with the descriptor of conn.
func control(conn syscall.RawConn, do func(fd int) error) error {
	if conn == nil {
		return errors.ErrUnsupported
	}
	var failed error
	if err := conn.Control(func(fd uintptr) { failed = do(int(fd)) }); err != nil {
		return err
	}
	return failed
}

// connDrops is like dropsOf, but returns 0 if conn is closed.
func connDrops(conn syscall.RawConn) (n uint32) {
	_ = control(conn, func(fd int) error { n = dropsOf(fd); return nil })
	return n
}

// dropsOf returns the number of packets that a socket has dropped, or 0 if the kernel doesn't
// report it.
func dropsOf(fd int) uint32 {
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, _ = unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	return info[unix.SK_MEMINFO_DROPS]
}
