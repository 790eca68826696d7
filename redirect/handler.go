package redirect

import (
	"errors"
	"runtime/debug"
	"time"

	"github.com/valyala/fasthttp"

	"turnout/clicklog/click"
	"turnout/redirect/overload"
)

// handle is the fasthttp handler for every request that was read successfully.
func (s *Server) handle(ctx *fasthttp.RequestCtx) {
	s.serveRequest(ctx, connOf(ctx), ctx.Time())
}

// serveRequest responds to the request in ctx, which was received on c at now.
func (s *Server) serveRequest(ctx *fasthttp.RequestCtx, c *conn, now time.Time) {
	defer s.recoverPanic(ctx, c)
	r := s.requests.Get().(*request)
	s.respond(ctx, c, r, now)
	s.timeFirstResponse(c, now)
	c.lastResponse.Store(s.conns.stamp(now))
	r.reset()
	s.requests.Put(r) // skipped after a panic, which may leave r inconsistent
}

// respond serves a request, using r as scratch space.
func (s *Server) respond(ctx *fasthttp.RequestCtx, c *conn, r *request, now time.Time) {
	c.sentContinue, c.inBody = false, false
	if f := r.parse(&ctx.Request.Header, s.options.CountryHeader); f != faultNone {
		s.reject(ctx, c, f)
		return
	}
	r.secure = c.listener.protocol != overload.HTTP
	if r.headers.closing || s.draining.Load() {
		ctx.SetConnectionClose()
		c.linger.Store(queued(c.socket))
	}
	if s.isForSite(r) {
		if s.serveSite(ctx, c, r) {
			return
		}
	} else if writesToSite(&ctx.Request.Header) {
		s.reject(ctx, c, faultMethod)
		return
	}
	if s.serveReserved(ctx, c, r) {
		return
	}
	r.now = now
	if s.options.Now != nil {
		r.now = s.options.Now()
	}
	r.judged, c.judged = c.judged, nil
	if !s.decideAndRecord(c, r) {
		ctx.Response.Header.SetCanonical(keyRetryAfter, valueOne)
	}
	if s.draining.Load() { // draining may have started while the request waited
		ctx.SetConnectionClose()
	}
	s.advertiseHTTP3(c, r)
	r.write(ctx)
	if page := errorPageFor(r.status); page != nil {
		page.write(&ctx.Response)
	}
}

// parse validates a request head and copies the relevant parts into r.
func (r *request) parse(h *fasthttp.RequestHeader, country string) fault {
	r.head = h.IsHead()
	form := !r.head && !h.IsGet()
	if form && !acceptsBody(h) {
		return faultMethod
	}
	if !h.IsHTTP11() && string(h.Protocol()) != "HTTP/1.0" {
		return faultVersion
	}
	if !r.headers.read(h.RawHeaders(), country) {
		return faultMalformed
	}
	if r.headers.transferEncoding && !(form && h.IsHTTP11() && r.headers.isChunked()) || h.ContentLength() > 0 && !form {
		return faultBody
	}
	return r.parseLocation(h.RequestURI(), h.Host())
}

// parseLocation sets the host and path to look up, from the request target and the Host header.
func (r *request) parseLocation(target, host []byte) fault {
	var err error
	if r.target, r.path, err = parseTarget(target, r.path[:0]); err != nil {
		var ok bool
		if r.target, ok = repairTarget(target); !ok {
			return faultTarget
		}
	}
	r.repairQuery()
	if r.target.authority != nil {
		host = r.target.authority
	}
	if r.host, err = parseHost(r.host[:0], host); err != nil {
		return faultHost
	}
	return faultNone
}

// decideAndRecord chooses the response to a valid request and logs its click. If logging fails
// under PolicyRefuse, it sets the status to 503 and returns false. If the request would block an
// event loop, it sets r.mustWait and returns false without choosing a response.
func (s *Server) decideAndRecord(c *conn, r *request) (logged bool) {
	if s.options.Secrets != nil {
		r.secrets = s.options.Secrets()
	}
	s.identify(c, r)
	s.decide(r)
	if r.mustWait {
		return false
	}
	if logged = s.record(r); !logged {
		s.metrics.logRefusals.Add(1)
		r.status, r.location = 503, nil
	}
	s.metrics.count(c.shard, r.click.Kind, r.status)
	return logged
}

// record appends the click to the log and reports whether the response may be sent.
func (s *Server) record(r *request) bool {
	r.click.Status = r.status
	if r.click.Kind >= click.KindMiss && (r.click.Kind == kindNone || !s.misses.take(r.now)) {
		return true // not a click, or a miss that will be aggregated
	}
	refuse := s.options.Policy == PolicyRefuse
	stalled := refuse && s.options.Stalled != nil && s.options.Stalled()
	redactTokens(&r.click)
	if len(s.options.DropParameters) > 0 {
		dropParameters(&r.click, s.options.DropParameters)
	}
	if !stalled {
		if err := s.log.Append(&r.click); err == nil || !refuse && errors.Is(err, click.ErrUnsynced) {
			return true
		}
	}
	if r.reservedClick {
		s.options.Limits.Unlogged(r.match.Number)
	}
	if refuse {
		return false
	}
	s.metrics.unlogged.Add(1)
	s.log.CountUnlogged(1)
	return true
}

// recoverPanic recovers from a panic in a handler and responds with 500.
func (s *Server) recoverPanic(ctx *fasthttp.RequestCtx, c *conn) {
	v := recover()
	if v == nil {
		return
	}
	s.recordPanic(c, v)
	ctx.Response.Reset()
	ctx.Response.SetStatusCode(500)
	ctx.Response.Header.SetCanonical(keyCacheControl, valueNoStore)
	ctx.Response.Header.SetContentLength(0)
	ctx.SetConnectionClose()
}

// recordPanic logs and counts a panic. It must be called from the deferred function, while the
// stack is still available.
func (s *Server) recordPanic(c *conn, v any) {
	s.metrics.count(c.shard, kindNone, 500)
	s.logPanic(v)
}

func (s *Server) logPanic(v any) {
	s.metrics.panics.Add(1)
	s.options.Logger.Error("answering a visitor panicked", "panic", v, "stack", string(debug.Stack()))
}
