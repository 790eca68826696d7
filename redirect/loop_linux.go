package redirect

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"turnout/redirect/overload"
)

// A loop is an event loop that serves many connections on one goroutine. It polls for readable
// connections and serves them in batches. It handles only plain GET requests, as defined by
// parseHead. If a request is not plain, or a client does not read its responses, the connection is
// handed off to a goroutine and fasthttp. Code in a loop must never block.
//
// The loop waits in Go's network poller, which uses about 15% less CPU than blocking in epoll_wait.
type loop struct {
	server    *Server
	epoll     int      // epoll instance that watches the connections
	notifier  int      // outer epoll instance that watches only l.epoll; see setNotify
	file      *os.File // wraps notifier, so that Go's poller can wait on it
	raw       syscall.RawConn
	muted     bool // notifications are disabled
	events    []unix.EpollEvent
	batch     *batch
	waiting   *overload.Queue[*conn] // connections whose TLS handshake has not started
	saturated atomic.Bool            // the last poll returned maxEvents events

	mu    sync.Mutex // guards the following fields
	conns []*conn    // indexed by slot; only the loop removes entries
	// nextCheck holds, for each slot, a timestamp before which the connection cannot time out.
	nextCheck []int64
	free      []int32 // unused slots
	empty     bool    // the loop has no connections, and so no deadlines to check
	stopped   bool
}

const (
	// readEvents are the epoll events that a connection is registered for.
	readEvents = unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET
	// maxEvents is the maximum number of events fetched by one system call.
	maxEvents = 4 * batchSize
	// yieldAfter is the number of connections served before the loop yields to other goroutines and
	// checks deadlines. Each yield wakes another thread, which costs as much as a redirect.
	yieldAfter = 256
	// spreadThreshold is how many back-to-back connections the accepting goroutine serves itself.
	// It passes any further connections to the loops.
	spreadThreshold = 64
	// handshakeWeight is how much one handshake counts toward yieldAfter. A redirect counts as 1.
	handshakeWeight = 8
)

// loopListener wraps ln so that event loops can serve its connections, and also returns the raw
// listening socket. If ln is not backed by a socket, it returns ln and nil.
func loopListener(ln net.Listener) (net.Listener, syscall.RawConn, error) {
	a, err := newAcceptor(ln)
	if a == nil {
		return ln, nil, err
	}
	return a, a.raw, err
}

// serveLoops accepts connections from l and serves them with loops until l is closed.
func (s *Server) serveLoops(l *listener) error {
	loops, err := s.startLoops(l)
	if err != nil {
		return err
	}
	sockets, own := l.Listener.(*acceptor), s.newBatch()
	defer own.handshakes.close()
	sockets.port = l.port
	for next := 0; ; next++ {
		c, err := l.accept()
		if err != nil {
			return nil // accept fails only when the listener is closed
		}
		loop, b := loops[next%len(loops)], own
		if sockets.burst > spreadThreshold {
			l.port.Watch()
			// Serving a connection here slows down accepting. That keeps the backlog in the accept
			// queue, where the port can measure it.
			if len(loops) > 1 && !loop.saturated.Load() {
				b = nil
			}
		}
		if c.tls != nil {
			b = nil // the loop schedules the handshake
		} else {
			l.port.Served()
		}
		loop.add(c, b)
	}
}

// startLoops starts one loop per core for a listener. Listeners do not share loops, so that plain
// HTTP requests never wait for TLS handshakes.
func (s *Server) startLoops(ln *listener) ([]*loop, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	loops := make([]*loop, min(runtime.NumCPU(), runtime.GOMAXPROCS(0)))
	for i := range loops {
		l, err := newLoop(s, ln.port)
		if err != nil {
			return nil, fmt.Errorf("wait for visitors: %w", err)
		}
		loops[i], s.loops = l, append(s.loops, l)
		s.looping.Go(l.run)
	}
	return loops, nil
}

func newLoop(s *Server, port *overload.Port) (*loop, error) {
	l := &loop{server: s, events: make([]unix.EpollEvent, maxEvents), batch: s.newBatch(), waiting: overload.NewQueue[*conn](port)}
	var err error
	if l.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, err
	}
	if l.notifier, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, errors.Join(err, unix.Close(l.epoll))
	}
	err = errors.Join(
		unix.EpollCtl(l.notifier, unix.EPOLL_CTL_ADD, l.epoll, &unix.EpollEvent{Events: unix.EPOLLIN}),
		unix.SetNonblock(l.notifier, true), // package os polls only non-blocking files
	)
	l.file = os.NewFile(uintptr(l.notifier), "epoll")
	if err == nil {
		l.raw, err = l.file.SyscallConn()
	}
	if err != nil {
		return nil, errors.Join(err, l.file.Close(), unix.Close(l.epoll))
	}
	return l, nil
}

// setNotify sets whether incoming data wakes Go's poller. Notifications are disabled while the loop
// is busy, because waking a thread for each request would make a redirect 20% more expensive.
func (l *loop) setNotify(on bool) {
	if on != l.muted {
		return
	}
	e := unix.EpollEvent{Events: unix.EPOLLIN}
	if l.muted = !on; l.muted {
		e.Events = 0
	}
	_ = unix.EpollCtl(l.notifier, unix.EPOLL_CTL_MOD, l.epoll, &e) // fails only if the descriptor is not registered
}

// add starts serving c, which has just been admitted. Most clients have already sent their request,
// so add serves it immediately using b; a connection that then closes is never registered with
// epoll. If b is nil, the loop's own goroutine serves the request.
func (l *loop) add(c *conn, b *batch) {
	c.readWant.Store(c.accepted + int64(l.server.options.ReadTimeout))
	s := c.socket.(*socket)
	s.setLoopOwned()
	c.inLoop, s.ready = true, !c.layered()
	if b == nil {
		l.watch(c)
		return
	}
	b.receive(l, c, false)
	b.flush(l)
}

// watch registers c with the loop, unless it is registered already. After that, only the loop may
// use c.
func (l *loop) watch(c *conn) {
	if c.socket.(*socket).slot != noSlot {
		return
	}
	if err := l.insert(c); err != nil {
		l.server.options.Logger.Error("can't wait for visitors", "error", err)
		l.close(c)
	}
}

// insert adds c to the epoll instance. Data that has already arrived also triggers an event.
func (l *loop) insert(c *conn) error {
	s := c.socket.(*socket)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stopped {
		return ErrClosed
	}
	if len(l.free) == 0 {
		l.free = append(l.free, int32(len(l.conns)))
		l.conns, l.nextCheck = append(l.conns, nil), append(l.nextCheck, 0)
	}
	slot := l.free[len(l.free)-1]
	event := unix.EpollEvent{Events: readEvents, Fd: slot}
	if err := unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, s.fd, &event); err != nil {
		return err
	}
	l.free = l.free[:len(l.free)-1]
	l.conns[slot] = c
	l.nextCheck[slot] = 0
	s.slot = slot
	if l.empty {
		l.empty = false
		l.wake()
	}
	return nil
}

// at returns the connection in a slot, or nil if the slot is free.
func (l *loop) at(slot int32) *conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.conns[slot]
}

// remove frees the slot of c, if it has one.
func (l *loop) remove(c *conn) {
	slot := c.socket.(*socket).slot
	if slot == noSlot {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[slot] = nil
	l.free = append(l.free, slot)
}

// run serves connections until stop is called.
func (l *loop) run() {
	var checked time.Time
	for l.setDeadline() {
		// A single Read call runs serveReady many times. The runtime resets the readiness state
		// between Read calls, so serveReady always polls before it waits.
		err := l.raw.Read(l.serveReady) // times out when deadlines are due to be checked
		if now := time.Now(); err != nil || now.Sub(checked) > l.server.conns.slack {
			// The loop itself may have been delayed, so serve pending requests before closing
			// connections.
			l.serveReady(0)
			l.closeExpired(now)
			checked = now
		}
	}
	for _, c := range l.conns { // no connections are added after stop
		if c != nil {
			l.close(c)
		}
	}
	l.batch.handshakes.close()
	_, _ = l.file.Close(), unix.Close(l.epoll) // closing an epoll file cannot lose data
}

// stop makes run close the remaining connections and return.
func (l *loop) stop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped = true
	l.wake()
}

// wake makes the loop check its deadlines.
func (l *loop) wake() { _ = l.file.SetReadDeadline(time.Now()) } // fails only after the loop has exited

// setDeadline schedules the next check of the connections' deadlines. It returns false if the loop
// has been stopped.
func (l *loop) setDeadline() bool {
	r := l.server.conns
	for {
		last, next := r.drainDeadline.Load(), time.Now().Add(r.slack)
		if last != 0 && next.After(r.time(last)) && !r.time(last).Before(time.Now()) {
			next = r.time(last)
		}
		l.mu.Lock()
		if l.empty = len(l.free) == len(l.conns); l.empty {
			next = time.Time{} // insert wakes the loop
		}
		_ = l.file.SetReadDeadline(next) // fails only after the loop has exited
		stopped := l.stopped
		l.mu.Unlock()
		// If the drain deadline has changed, we may have overwritten a wake-up, so try again.
		if stopped || r.drainDeadline.Load() == last {
			return !stopped
		}
	}
}

// closeExpired closes the connections whose read deadline has passed. It uses nextCheck to skip
// most connections, because loading 100,000 of them from memory takes 5 ms.
func (l *loop) closeExpired(now time.Time) {
	r := l.server.conns
	stamp := r.stamp(now)
	last := r.drainDeadline.Load()
	idle := int64(l.server.options.IdleTimeout)
	var late []*conn
	l.mu.Lock()
	for slot, c := range l.conns {
		if c == nil || stamp < l.nextCheck[slot] && last == 0 {
			continue
		}
		until := c.readWant.Load()
		if last != 0 && until > last {
			until = last
		}
		if stamp >= until {
			late = append(late, c)
		}
		l.nextCheck[slot] = min(until, stamp+idle) // a response may move the deadline to an earlier time
	}
	l.mu.Unlock()
	for _, c := range late {
		l.closeAfterRead(c, os.ErrDeadlineExceeded)
	}
}

// serveReady serves the readable connections. It returns false when none are left, which makes Go's
// poller wait for more.
func (l *loop) serveReady(uintptr) bool {
	for served := 0; served < yieldAfter; {
		n := waitForEvents(l.epoll, l.events)
		// Data that arrives between a poll and turning notifications on may not be reported, so the loop waits
		// only after a poll that began with them on.
		notified := !l.muted
		l.setNotify(n < 2 && l.waiting.Len() == 0)
		if full := n == maxEvents; full != l.saturated.Load() {
			l.saturated.Store(full)
		}
		for _, e := range l.events[:n] {
			if c := l.ready(e.Fd); c != nil {
				l.batch.receive(l, c, e.Events&^(unix.EPOLLIN|unix.EPOLLOUT) != 0)
			}
		}
		l.batch.flush(l)
		// Start at most one new handshake, and only after the ready connections have been served.
		if l.waiting.Len() > 0 {
			l.startHandshake()
			served += handshakeWeight
		}
		if notified && !l.muted && l.waiting.Len() == 0 {
			return false
		}
		served += n
	}
	runtime.Gosched()
	return true
}

// ready returns the connection for an epoll event, or nil if there is none.
//
// Events can be stale, because a closed socket stays registered while a forked child process holds
// a copy of it. The slot may then be free, or belong to a connection that is already in the batch
// and must not be added twice.
func (l *loop) ready(slot int32) *conn {
	c := l.at(slot)
	if c == nil || c.state.Load() != connActive {
		return c
	}
	l.batch.flush(l)
	return l.at(slot)
}

// handOff moves c from the loop to its own goroutine. The goroutine first writes the data in out,
// which must already be encrypted if c uses TLS. If last is set, it then discards the input and
// closes c. Otherwise fasthttp takes over, starting with the unprocessed input in rest.
func (l *loop) handOff(c *conn, now time.Time, out, rest []byte, last bool) {
	l.remove(c)
	s := c.socket.(*socket)
	if s.slot != noSlot {
		_ = unix.EpollCtl(l.epoll, unix.EPOLL_CTL_DEL, s.fd, nil) // fails only if the descriptor is not registered
	}
	s.useNetpoll()
	if c.served > 0 {
		c.lastResponse.Store(c.registry.stamp(now))
	}
	c.inLoop = false
	out, rest = bytes.Clone(out), bytes.Clone(rest)
	stream := c.stream()
	if c.tls != nil {
		stream = &replayConn{c.tls, rest}
	} else {
		c.pending = rest
	}
	c.linger.Store(last)
	go func() {
		if len(out) > 0 || last {
			c.writeWant.Store(c.registry.stamp(time.Now().Add(l.server.options.WriteTimeout)))
			if _, err := c.Write(out); err != nil || last {
				_ = c.Close() // the client has disconnected, or this was the last response
				return
			}
			asked := len(rest) > 0
			c.wrote, c.received = !asked, asked // without this, fasthttp would send 408 to an idle client
		}
		_ = l.server.http.ServeConn(stream) // ServeConn logs errors and closes the connection
	}()
}

// closeAfterRead closes a connection on which a read returned err or the end of the stream.
func (l *loop) closeAfterRead(c *conn, err error) {
	switch {
	case !c.socket.(*socket).ready:
		l.failHandshake(c)
		return
	case err != nil && !c.received:
		l.server.metrics.faults[faultIO].Add(1) // the client connected but sent nothing
	case err == os.ErrDeadlineExceeded && c.tls != nil:
		_ = c.tls.CloseWrite() // best effort
	}
	l.close(c)
}

// close removes c from the loop and closes it.
func (l *loop) close(c *conn) {
	s := c.socket.(*socket)
	s.abortHandshake()
	s.queued = false
	l.remove(c)
	c.closeOnce.Do(func() {
		c.closeErr = s.closeFromLoop()
		c.registry.remove(c)
	})
}
