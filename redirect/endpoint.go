package redirect

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"turnout/redirect/overload"
	"turnout/redirect/visitor"
)

// An Endpoint connects an HTTP/3 server to the request pipeline and the connection limits of a
// [Server]. The HTTP/3 server is in package h3, because it depends on net/http.
type Endpoint struct {
	listener  listener
	exchanges sync.Pool // pool of *endpointExchange
}

// OpenEndpoint returns an endpoint for the UDP socket conn. Until the endpoint is closed, HTTPS
// responses advertise HTTP/3.
func (s *Server) OpenEndpoint(conn syscall.RawConn) *Endpoint {
	s.http3.Store(true)
	e := &Endpoint{listener: listener{server: s, protocol: overload.HTTP3, port: s.overload.AddPort(overload.HTTP3, conn)}}
	e.exchanges.New = func() any { return &endpointExchange{reader: bufio.NewReaderSize(nil, s.options.ReadBufferSize)} }
	return e
}

// Close stops advertising HTTP/3. It must be called before the socket is closed. Open sessions keep
// working.
func (e *Endpoint) Close() {
	e.listener.server.http3.Store(false)
	e.listener.port.Close()
}

// Port returns the [overload.Port] that tracks the load on the endpoint's socket.
func (e *Endpoint) Port() *overload.Port { return e.listener.port }

// Options returns the server's options, with their defaults filled in.
func (e *Endpoint) Options() Options { return e.listener.server.options }

// advertiseHTTP3 sets the Alt-Svc header for a visitor who has connected directly over TLS. The
// header uses the port from the request's URL, because port forwarding can make it differ from the
// listener's port.
func (s *Server) advertiseHTTP3(c *conn, r *request) {
	if c.tls == nil || r.proxied || !s.http3.Load() {
		return
	}
	if s.overload.CheapHandshakes() {
		r.altSvc = append(r.altSvc[:0], "clear"...)
		return
	}
	port := []byte(":443")
	if i := bytes.LastIndexByte(r.headers.host, ':'); i >= 0 && i+1 < len(r.headers.host) && visitor.IsPort(r.headers.host[i:]) {
		port = r.headers.host[i:]
	}
	r.altSvc = append(append(append(r.altSvc[:0], `h3="`...), port...), `"; ma=86400`...)
}

// A Session is an HTTP/3 connection that has been admitted. It is safe for concurrent use.
type Session struct {
	endpoint *Endpoint
	conn     *conn

	mu     sync.Mutex // guards active, conn.accepted, and changes of conn.state
	active int        // requests in progress
}

// A sessionSocket is a stand-in net.Conn that lets the connection registry track and close a
// session.
type sessionSocket struct {
	net.Conn // always nil, since the registry uses only the methods below
	remote   net.Addr
	close    func()
}

func (s *sessionSocket) RemoteAddr() net.Addr            { return s.remote }
func (s *sessionSocket) SetReadDeadline(time.Time) error { return nil }
func (s *sessionSocket) Close() error {
	go s.close() // the caller may hold the registry's lock
	return nil
}

// Admit applies the connection limits to a new connection from remote. It returns nil if the
// connection is rejected. The arrived argument is the arrival time of the first packet. The server
// calls disconnect if it needs to close the connection later.
func (e *Endpoint) Admit(remote net.Addr, arrived time.Time, disconnect func()) *Session {
	c := e.listener.newConn(&sessionSocket{remote: remote, close: disconnect}, arrived)
	if c.registry.add(c) != admitted {
		return nil
	}
	return &Session{endpoint: e, conn: c}
}

// Close releases the session after its connection has ended.
func (x *Session) Close() { x.conn.registry.remove(x.conn) }

// An endpointExchange holds the buffers for one request of a session.
type endpointExchange struct {
	ctx    fasthttp.RequestCtx
	conn   conn
	head   bytes.Reader
	reader *bufio.Reader
}

// A Body is the body of a request in a [Session].
type Body struct {
	io.Reader
	// Extend sets the time that is left for reading it.
	Extend func(time.Duration)
}

// Serve processes one request and passes the response to send, which must not retain it. The head
// must be in HTTP/1.1 syntax, without Content-Length or Transfer-Encoding. The body is read only
// if the request may have one. If the session is being closed to admit another connection, Serve does nothing
// and returns false.
func (x *Session) Serve(head []byte, body Body, send func(*fasthttp.Response)) bool {
	accepted, ok := x.begin()
	if !ok {
		return false
	}
	defer x.end()
	s := x.endpoint.listener.server
	e := x.endpoint.exchanges.Get().(*endpointExchange)
	// Requests of a session run concurrently, so each gets its own copy of the connection's state.
	e.conn = conn{Conn: x.conn.Conn, socket: x.conn.socket, listener: x.conn.listener, registry: s.conns, shard: x.conn.shard, accepted: accepted}
	e.ctx.Init2(&e.conn, debugLogger{s.options.Logger}, true)
	e.ctx.Response.Header.SetNoDefaultContentType(true)
	if f := e.read(s, head, body); f != faultNone {
		s.reject(&e.ctx, &e.conn, f)
	} else {
		s.serveRequest(&e.ctx, &e.conn, time.Now())
	}
	send(&e.ctx.Response)
	e.ctx.Request.Reset()
	e.ctx.Response.Reset()
	x.endpoint.exchanges.Put(e)
	return true
}

// read parses a request into e.ctx.
func (e *endpointExchange) read(s *Server, head []byte, body Body) fault {
	if len(head) > e.reader.Size() {
		return faultTooLarge
	}
	e.head.Reset(head)
	e.reader.Reset(&e.head)
	req := &e.ctx.Request
	if req.Header.Read(e.reader) != nil {
		return faultMalformed
	}
	if !acceptsBody(&req.Header) {
		return faultNone
	}
	limit := int64(maxPostbackBody)
	n, err := io.Copy(req.BodyWriter(), io.LimitReader(body, limit+1))
	if n > limit && err == nil && bodyLimit(&req.Header) == MaxStoreBody {
		size, timeout := s.reserveBody(&e.conn, &req.Header, -1)
		limit = int64(size)
		if timeout > 0 {
			body.Extend(timeout)
		}
		var more int64
		more, err = io.Copy(req.BodyWriter(), io.LimitReader(body, limit+1-n))
		n += more
	}
	switch {
	case err != nil:
		// Assume a timeout. After any other stream error, the response cannot be delivered anyway.
		return faultTimeout
	case n > limit:
		return s.longBodyFault(&req.Header)
	}
	return faultNone
}

// begin marks the session as active. It returns false if the session has been dropped. For the
// first request, it also returns the timestamp at which the connection was accepted.
func (x *Session) begin() (accepted int64, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.conn.markActive() && x.conn.state.Load() == connDropped {
		return 0, false
	}
	x.active++
	accepted, x.conn.accepted = x.conn.accepted, 0
	return accepted, true
}

// end marks the session as idle if no other request is in progress.
func (x *Session) end() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.active--
	if x.active == 0 {
		x.conn.lastResponse.Store(x.conn.registry.stamp(time.Now()))
		x.conn.state.CompareAndSwap(connActive, connIdle)
	}
}
