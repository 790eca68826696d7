package redirect

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pires/go-proxyproto"

	"turnout/internal/retry"
	"turnout/redirect/overload"
)

// These constants bound the delay before Accept is retried after an error, which usually means that
// the process is out of file descriptors.
const (
	acceptBackoffMin = 5 * time.Millisecond
	acceptBackoffMax = time.Second
)

// A listener admits connections to a server. Its Accept method never reads from a connection, so a
// slow client cannot delay others, and it returns an error only after the listener is closed.
type listener struct {
	net.Listener
	server   *Server
	tls      *tls.Config // nil for plain HTTP
	protocol overload.Protocol
	port     *overload.Port

	stopping atomic.Bool // set by closeWhenIdle
	// remaining is the number of connections that Accept may still admit during shutdown. It is 0
	// until Accept notices that stopping is set.
	remaining int
	done      chan struct{} // closed by Close
	closeOnce sync.Once
	closeErr  error
}

func (l *listener) Close() error {
	l.closeOnce.Do(func() {
		close(l.done)
		l.port.Close()
		l.closeErr = l.Listener.Close()
	})
	return l.closeErr
}

// disableDeferAccept makes the kernel deliver connections that have not sent data yet. Closing the
// listener would otherwise reset them.
func (l *listener) disableDeferAccept() {
	if d, ok := l.Listener.(interface{ disableDeferAccept() error }); ok {
		_ = d.disableDeferAccept() // fails only if the listener is closed
	}
}

// closeWhenIdle makes Accept close the listener as soon as the accept queue is empty. Queued
// clients have completed the TCP handshake, and closing the listener immediately would reset their
// connections.
func (l *listener) closeWhenIdle() error {
	if d, ok := l.Listener.(deadliner); ok {
		l.stopping.Store(true)
		return d.SetDeadline(time.Now()) // wakes Accept
	}
	return l.Close()
}

type deadliner interface{ SetDeadline(time.Time) error }

// A stopping listener is closed when its queue is empty and no connection has arrived for
// closeQuietPeriod. Under load that may never happen, so the listener accepts at most
// maxFinalAccepts more connections. That limit equals the size of the kernel's queue.
const (
	closeQuietPeriod = time.Millisecond
	maxFinalAccepts  = 4096
)

// Accept returns the next admitted connection, or io.EOF after the listener is closed.
func (l *listener) Accept() (net.Conn, error) {
	c, err := l.accept()
	if err != nil {
		return nil, err
	}
	return c.stream(), nil
}

func (l *listener) accept() (*conn, error) {
	failures := 0
	for {
		if l.remaining > 0 {
			wait := closeQuietPeriod
			if queued(l.Listener) {
				wait = time.Second // expires only if this thread is starved of CPU
			}
			_ = l.Listener.(deadliner).SetDeadline(time.Now().Add(wait)) // fails only if the listener is closed
		}
		socket, err := l.Listener.Accept()
		if l.stopping.Load() && errors.Is(err, os.ErrDeadlineExceeded) {
			switch {
			case l.remaining == 0: // woken by closeWhenIdle
				l.remaining = maxFinalAccepts
			case !queued(l.Listener):
				_ = l.Close() // Close remembers the error
				return nil, io.EOF
			}
			continue
		}
		if err == nil && l.remaining > 0 {
			l.remaining--
			if l.remaining == 0 {
				_ = l.Close() // the accepted connection is still served
			}
		}
		if err == nil {
			failures = 0
			if l.shed(socket) {
				continue
			}
			if c := l.admit(socket); c != nil {
				return c, nil
			}
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return nil, io.EOF
		}
		if failures == 0 {
			l.server.options.Logger.Error("accept connection", "address", l.Addr().String(), "error", err)
		}
		l.server.metrics.acceptErrors.Add(1)
		select {
		case <-l.done:
			return nil, io.EOF
		case <-time.After(retry.Backoff(acceptBackoffMin, acceptBackoffMax, failures)):
			failures++
		}
	}
}

// admit wraps a socket in a conn. If the connection is rejected, admit closes it and returns nil.
func (l *listener) admit(socket net.Conn) *conn {
	s := l.server
	c := l.newConn(socket, time.Now())
	if s.options.ProxyProtocol {
		if peer := addrOf(socket.RemoteAddr()); !s.trusted.Contains(peer) {
			s.conns.reject(rejectedOrigin)
			s.warnUntrustedPeer(peer)
			_ = socket.Close() // nothing has been written
			return nil
		}
		c.proxySocket = &proxySocket{Conn: socket}
		c.proxy = proxyproto.NewConn(c.proxySocket, proxyproto.WithPolicy(proxyproto.REQUIRE),
			proxyproto.SetReadHeaderTimeout(s.options.ReadTimeout))
		c.Conn = c.proxy
	}
	if s.conns.add(c) != admitted {
		// A new socket's send buffer is empty, so this write cannot block. TLS and PROXY
		// connections get no response, because it would require reading from them first.
		if l.tls == nil && c.proxy == nil {
			_ = socket.SetWriteDeadline(time.Now().Add(s.options.WriteTimeout)) // if this fails, so does the write
			_, _ = socket.Write(rejectedResponse)                               // best effort
		}
		_ = socket.Close() // the connection is rejected regardless
		return nil
	}
	if l.tls != nil {
		c.tls = tls.Server(c, l.tls)
	}
	return c
}

func (l *listener) newConn(socket net.Conn, accepted time.Time) *conn {
	s := l.server
	return &conn{
		Conn: socket, socket: socket, listener: l, registry: s.conns, shard: s.metrics.nextShard(),
		key: limitKey(addrOf(socket.RemoteAddr())), accepted: s.conns.stamp(accepted),
	}
}

// rejectedResponse is sent on a plain HTTP connection that is not admitted.
var rejectedResponse = []byte("HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\n" +
	"Retry-After: 1\r\nCache-Control: no-store\r\n\r\n")
