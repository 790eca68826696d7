package redirect

import (
	"io"
	"syscall"
	"time"

	"turnout/raftstore/table"
)

// A batch serves several connections in three passes: it reads all requests, builds all responses,
// and then sends them. Kernel code and our code evict each other from the CPU caches, so grouping
// the system calls makes each pass cheaper. A batch contains the connections that were ready when
// the loop polled; the loop never waits for it to fill, because that would add latency. A batch is
// used by a single goroutine.
type batch struct {
	plainBuffers
	server *Server
	// in holds the data received from all connections. It always has capacity for one more read.
	in         []byte
	exchanges  []exchange
	guesses    [batchSize]table.Hint
	handshakes handshakePool
}

// An exchange is the state of one connection in a batch.
type exchange struct {
	conn     *conn
	in       []byte // received data that has not been processed
	out      []byte // response data that has not been sent
	eof      bool   // the client has closed its side of the connection
	more     bool   // the socket may have more data to read
	fallback bool   // the next request must be handled by fasthttp
	last     bool   // close the connection once out has been sent
	linger   bool   // with last: the client is still sending, so discard its input before closing
}

const (
	// batchSize is the maximum number of connections in a batch. A full batch delays the first
	// response by about 0.1 ms.
	batchSize = table.MaxHints
	// batchBytes is the number of received bytes at which a batch is full.
	batchBytes = 32 << 10
	// flushThreshold is the number of buffered response bytes at which the batch sends them.
	flushThreshold = 16 << 10
)

func (s *Server) newBatch() *batch {
	b := &batch{server: s, in: make([]byte, 0, batchBytes+2*s.options.ReadBufferSize), exchanges: make([]exchange, 0, batchSize)}
	b.inLoop = true
	return b
}

// receive reads from c and adds it to the batch, to be served by the next flush. The ended argument
// reports whether the client has closed its side of the connection.
func (b *batch) receive(l *loop, c *conn, ended bool) {
	s := c.socket.(*socket)
	s.drained = false
	s.hangup = ended
	s.budget = readBudget
	if !s.ready && !l.advanceHandshake(b, c) {
		return
	}
	if len(b.exchanges) == batchSize || len(b.in) > batchBytes {
		b.flush(l)
	}
	e := exchange{conn: c, eof: ended}
	if b.read(l, &e) {
		b.in = b.in[:len(b.in)+len(e.in)]
		b.exchanges = append(b.exchanges, e)
	}
}

// read reads into the unused part of b.in and reports whether it received data. If it did not, the
// connection has been registered with epoll, closed or handed off.
func (b *batch) read(l *loop, e *exchange) bool {
	c, buf := e.conn, b.in[len(b.in):][:b.server.options.ReadBufferSize]
	n, more, err := readRequests(c, buf)
	switch s := c.socket.(*socket); {
	case err == syscall.EAGAIN && (s.budget <= 0 || len(s.unsent) > 0):
		l.handOff(c, time.Now(), s.takeUnsent(), nil, false)
	case err == syscall.EAGAIN:
		l.watch(c)
	case err != nil || n == 0:
		l.closeAfterRead(c, err)
	case !c.markActive(): // the connection was closed for being idle
		l.close(c)
	default:
		c.received = true
		// After a short read, skip the extra system call. If more data arrives, epoll reports it.
		e.in, e.more = buf[:n], e.eof || more
		return true
	}
	return false
}

// readRequests reads HTTP data from c without blocking, and reports whether more may be available.
// At the end of the stream, it returns 0 and no error.
func readRequests(c *conn, buf []byte) (n int, more bool, err error) {
	if !c.layered() {
		n, err = readSocket(uintptr(c.socket.(*socket).fd), buf)
		return n, n == len(buf), err
	}
	// The TLS and PROXY readers buffer data that epoll will not report again, so read until their
	// buffers are empty.
	for stream := c.stream(); err == nil && n < len(buf); {
		var m int
		m, err = stream.Read(buf[n:])
		n += m
	}
	if n > 0 || err == io.EOF {
		return n, err != syscall.EAGAIN || c.socket.(*socket).budget <= 0, nil // the next call returns the error again
	}
	return 0, false, err
}

// flush responds to all requests in the batch.
func (b *batch) flush(l *loop) {
	if len(b.exchanges) == 0 {
		return
	}
	b.prefetchLinks()
	more := b.exchanges[:0]
	for left := b.exchanges; len(left) > 0; { // repeats only if the responses exceed flushThreshold
		now, n := time.Now(), 0
		for b.out = b.out[:0]; n < len(left) && len(b.out) < flushThreshold; n++ {
			b.respond(&left[n], now)
		}
		for _, e := range left[:n] {
			if b.send(l, &e, now) {
				more = append(more, e)
			}
		}
		left = left[n:]
	}
	// Connections with more to read or process are rare, so serve them individually.
	for _, e := range more {
		for len(e.in) > 0 || b.read(l, &e) {
			now := time.Now()
			b.out = b.out[:0]
			b.respond(&e, now)
			if !b.send(l, &e, now) {
				break
			}
		}
	}
	clear(b.exchanges)
	b.exchanges, b.in = b.exchanges[:0], b.in[:0]
}

// prefetchLinks loads the links of all requests into the CPU cache, so that the cache misses
// overlap.
func (b *batch) prefetchLinks() {
	if len(b.exchanges) == 1 {
		return // a single lookup has nothing to overlap with
	}
	defer func() {
		// Prefetching is only a hint, so the requests can still be served.
		if v := recover(); v != nil {
			b.server.logPanic(v)
		}
	}()
	guesses := b.guesses[:len(b.exchanges)]
	for i := range guesses {
		guesses[i] = guessTarget(b.exchanges[i].in)
	}
	b.server.lookup.Preload(guesses)
}

// respond processes the plain requests at the start of e.in, until the buffered responses reach
// flushThreshold.
func (b *batch) respond(e *exchange, now time.Time) {
	c, start := e.conn, len(b.out)
	for b.last = false; len(e.in) > 0 && !b.last && len(b.out) < flushThreshold; c.served++ {
		size := b.server.respondPlain(c, &b.plainBuffers, e.in, now, c.served == maxRequestsPerConn-1)
		if e.fallback = size == 0; e.fallback {
			break
		}
		e.in = e.in[size:]
	}
	e.out, e.last = b.out[start:], b.last
	e.linger = e.last && !e.eof && (len(e.in) > 0 || e.more)
	if b.panicked {
		b.plainBuffers = plainBuffers{out: b.out}
		b.inLoop = true
	}
}

// writeResponses writes the data in out to c without blocking, and returns the bytes that did not
// fit in the socket buffer. If last is set, it also ends the TLS session.
func writeResponses(c *conn, out []byte, last bool) (unsent []byte, err error) {
	s := c.socket.(*socket)
	switch {
	case len(out) == 0:
	case c.tls == nil:
		// Holding back the last response until the shutdown puts it in one packet with the FIN.
		n, err := writeSocket(uintptr(s.fd), out, last)
		if last && n == len(out) {
			_, _, _ = syscall.RawSyscall(syscall.SYS_SHUTDOWN, uintptr(s.fd), syscall.SHUT_WR, 0) // nothing is written after this
		}
		return out[n:], err
	default:
		s.corked = last
		_, err = c.tls.Write(out)
		s.corked = false
		if err == nil && last {
			err = c.tls.CloseWrite()
		}
	}
	return s.takeUnsent(), err
}

// send writes the buffered responses of e and reports whether the connection has more input to
// process or read. If it does not, the connection has been registered with epoll, closed, or handed
// off to a goroutine.
func (b *batch) send(l *loop, e *exchange, now time.Time) bool {
	c := e.conn
	var err error
	e.out, err = writeResponses(c, e.out, e.last)
	switch {
	case err != nil && err != syscall.EAGAIN, e.last && len(e.out) == 0 && !e.linger:
		l.close(c)
		return false
	case len(e.out) > 0 || e.fallback || e.last:
		l.handOff(c, now, e.out, e.in, e.last)
		return false
	case len(e.in) > 0:
		return true
	}
	c.readWant.Store(c.registry.stamp(now.Add(b.server.options.IdleTimeout)))
	c.lastResponse.Store(c.registry.stamp(now))
	c.state.Store(connIdle)
	switch {
	case c.registry.drainDeadline.Load() != 0: // the server is shutting down
		l.close(c)
	case e.more:
		return true
	default:
		l.watch(c)
	}
	return false
}
