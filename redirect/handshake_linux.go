package redirect

import (
	"bufio"
	"bytes"
	"errors"
	"iter"
	"net"
	"sync"
	"time"

	"github.com/pires/go-proxyproto"
	"golang.org/x/sys/unix"
)

// A handshake is a coroutine that reads a connection's PROXY header and runs its TLS handshake.
// Both libraries expect blocking I/O. The coroutine suspends itself whenever a read would block,
// and the event loop resumes it when more data arrives. A slow client therefore never holds up the
// loop.
type handshake struct {
	resume func() (struct{}, bool)
	stop   func()
	yield  func(struct{}) bool

	conn *conn // nil once the handshake has finished
	err  error // the result, valid once conn is nil
}

var (
	errProxyHeader = errors.New("no valid PROXY header")
	errPanicked    = errors.New("handshake panicked")
)

func newHandshake() *handshake {
	h := new(handshake)
	h.resume, h.stop = iter.Pull(func(yield func(struct{}) bool) {
		for h.yield = yield; ; {
			h.run(h.conn)
			h.conn = nil
			if !yield(struct{}{}) {
				return
			}
		}
	})
	return h
}

func (h *handshake) run(c *conn) {
	defer func() {
		if v := recover(); v != nil {
			c.listener.server.logPanic(v)
			h.err = errPanicked
		}
	}()
	switch {
	case c.missingProxyHeader():
		h.err = errProxyHeader
	case c.tls != nil:
		h.err = c.tls.Handshake()
	default:
		h.err = nil
	}
}

// suspend returns control to the event loop until the next event on the connection. It returns an
// error if the handshake has been aborted.
func (h *handshake) suspend() error {
	if !h.yield(struct{}{}) {
		return net.ErrClosed
	}
	return nil
}

// abortHandshake fails the suspended handshake of s, if there is one, and ends its coroutine.
func (s *socket) abortHandshake() {
	if s.handshake != nil {
		s.handshake.stop()
		s.handshake = nil
	}
}

// maxIdleHandshakes limits the coroutines that a pool keeps. Each has a stack of up to 64 KiB.
const maxIdleHandshakes = 64

// A handshakePool holds idle coroutines. Reusing them saves growing a new stack for each handshake.
type handshakePool struct{ idle []*handshake }

// start assigns a coroutine to c without running it.
func (p *handshakePool) start(c *conn) {
	var h *handshake
	if last := len(p.idle) - 1; last >= 0 {
		h, p.idle = p.idle[last], p.idle[:last]
	} else {
		h = newHandshake()
	}
	h.conn = c
	c.socket.(*socket).handshake = h
}

// finish returns the coroutine of s to the pool. The handshake must have ended.
func (p *handshakePool) finish(s *socket) {
	if len(p.idle) < maxIdleHandshakes {
		p.idle = append(p.idle, s.handshake)
	} else {
		s.handshake.stop()
	}
	s.handshake = nil
}

func (p *handshakePool) close() {
	for _, h := range p.idle {
		h.stop()
	}
	p.idle = nil
}

// advanceHandshake handles an event on a connection whose PROXY header or TLS handshake is
// incomplete. It reports whether the connection is now ready for requests.
//
// The expensive part of a TLS handshake lies between the ClientHello and the server's first write.
// Until that write, every event goes through the handshake queue, so a client cannot bypass the
// queue by sending its ClientHello in pieces.
func (l *loop) advanceHandshake(b *batch, c *conn) bool {
	s := c.socket.(*socket)
	if c.tls == nil || s.written {
		return l.runHandshake(b, c)
	}
	if !s.queued {
		s.queued = true
		now := time.Now()
		// Once the handshake has started, the PROXY header can no longer be peeked at.
		if s.handshake == nil {
			s.priority = c.listener.hasPriority(s, now)
		}
		l.waiting.Push(c, s.priority, now)
	}
	return false
}

// hasPriority reports whether a new connection comes from an address that has sent postbacks or
// health checks. It reads a PROXY header without consuming it.
func (l *listener) hasPriority(s *socket, now time.Time) bool {
	source := s.RemoteAddr()
	if l.server.options.ProxyProtocol {
		p := peekBuffers.Get().(*peekBuffer)
		defer peekBuffers.Put(p)
		n, _ := peekSocket(uintptr(s.fd), p.data[:]) // after an error, there is no header to parse
		p.source.Reset(p.data[:n])
		p.reader.Reset(&p.source)
		header, err := proxyproto.Read(&p.reader)
		if err != nil {
			return false
		}
		if !header.Command.IsLocal() {
			source = header.SourceAddr
		}
	}
	return l.port.HasPriority(addrOf(source), now)
}

// A peekBuffer is the scratch space for parsing a PROXY header.
type peekBuffer struct {
	data   [2048]byte
	source bytes.Reader
	reader bufio.Reader
}

var peekBuffers = sync.Pool{New: func() any { return new(peekBuffer) }}

// shed resets a new connection if the handshake queues are full and it has no priority. It reports
// whether it did.
func (l *listener) shed(c net.Conn) bool {
	s, ok := c.(*socket)
	if !ok || !l.port.QueuesFull() || l.hasPriority(s, time.Now()) {
		return false
	}
	l.port.Rejected()
	_ = s.closeFromLoop() // the unread ClientHello turns the close into a reset
	return true
}

// startHandshake rejects the queued connections that have waited too long. It then takes the next
// connection from the queue and runs its handshake until the client has to reply.
func (l *loop) startHandshake() {
	c, ok := l.waiting.Pop(time.Now(), l.rejectWaiting)
	if !ok || !c.socket.(*socket).queued { // the connection was closed while it was queued
		return
	}
	s := c.socket.(*socket)
	s.queued = false
	if s.hangup && l.waiting.Len() > 0 {
		l.failHandshake(c) // the visitor has left
		return
	}
	ready := l.runHandshake(l.batch, c)
	if s.written {
		c.listener.port.Served()
	}
	if ready {
		l.batch.receive(l, c, s.hangup)
		l.batch.flush(l)
	}
}

// rejectWaiting closes a connection that has expired in the queue. Its ClientHello is unread, so
// the client gets a reset.
func (l *loop) rejectWaiting(c *conn) {
	if c.socket.(*socket).queued {
		c.listener.port.Rejected()
		l.close(c)
	}
}

// runHandshake starts or resumes the handshake of c, and reports whether it has succeeded. If the
// result is false, c has been either registered with epoll or closed.
func (l *loop) runHandshake(b *batch, c *conn) bool {
	s := c.socket.(*socket)
	if s.handshake == nil {
		b.handshakes.start(c)
	}
	h := s.handshake
	if len(s.unsent) > 0 {
		_, _ = s.Write(s.takeUnsent()) // any error is reported by the handshake's next read
	}
	h.resume()
	if len(s.unsent) > 0 {
		// The certificate chain does not fit in the socket buffer, so also wait for the socket to
		// become writable.
		event := unix.EpollEvent{Events: readEvents | unix.EPOLLOUT, Fd: s.slot}
		_ = unix.EpollCtl(l.epoll, unix.EPOLL_CTL_MOD, s.fd, &event) // if this fails, the handshake times out
	}
	if h.conn != nil {
		l.watch(c)
		return false
	}
	err := h.err
	b.handshakes.finish(s)
	if err != nil {
		l.failHandshake(c)
		return false
	}
	s.ready = true
	c.readWant.Store(c.registry.stamp(time.Now().Add(l.server.options.ReadTimeout)))
	return true
}

// failHandshake counts and closes a connection whose handshake has failed or timed out.
func (l *loop) failHandshake(c *conn) {
	c.socket.(*socket).abortHandshake()
	if c.missingProxyHeader() {
		l.server.metrics.faults[faultProxy].Add(1)
		l.server.warnProxy(c)
	} else {
		l.server.metrics.faults[faultTLS].Add(1)
	}
	l.close(c)
}
