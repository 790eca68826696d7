package redirect

import (
	"errors"
	"net"

	"github.com/valyala/fasthttp"
)

// A fault is the reason why a request was rejected before the lookup.
type fault uint8

const (
	faultNone      fault = iota
	faultMalformed       // the head is malformed
	faultTooLarge        // the head is too large
	faultTimeout         // the head did not arrive in time
	faultIO              // the connection failed
	faultTLS             // the handshake failed
	faultProxy           // a required PROXY header is missing
	faultExpect
	faultMethod
	faultVersion
	faultBody
	faultForm // the body of a postback or a store's event is too long
	faultBusy // too many large events of stores are in memory
	faultTarget
	faultHost
	faults
)

// faultKinds holds the metric label and the HTTP status of each fault. Status 0 means that no
// response is sent.
var faultKinds = [faults]struct {
	name   string
	status int
}{
	faultNone:      {"unknown", 400},
	faultMalformed: {"malformed", 400},
	faultTooLarge:  {"too_large", 431},
	faultTimeout:   {"timeout", 408},
	faultIO:        {"io", 0},
	faultTLS:       {"tls", 0},
	faultProxy:     {"proxy_header", 0},
	faultExpect:    {"expect", 417},
	faultMethod:    {"method", 405},
	faultVersion:   {"version", 505},
	faultBody:      {"body", 400},
	faultForm:      {"form", 413},
	faultBusy:      {"busy", 503},
	faultTarget:    {"target", 400},
	faultHost:      {"host", 400},
}

// reject responds to an invalid request with an empty error response and closes the connection.
func (s *Server) reject(ctx *fasthttp.RequestCtx, c *conn, f fault) {
	s.metrics.faults[f].Add(1)
	s.reportStoreFault(&ctx.Request.Header, f)
	s.releaseBody(&ctx.Request)
	if f == faultProxy {
		s.warnProxy(c)
	}
	status := faultKinds[f].status
	if status == 0 {
		_ = c.Close() // fasthttp still writes a response, which is discarded
		return
	}
	s.metrics.count(c.shard, kindNone, status)
	h := &ctx.Response.Header
	h.SetStatusCode(status)
	h.SetCanonical(keyCacheControl, valueNoStore)
	if f == faultMethod {
		h.SetCanonical(keyAllow, allowedMethods(&ctx.Request.Header))
	}
	if f == faultBusy {
		h.SetCanonical(keyRetryAfter, valueStoreRetry)
	}
	h.SetContentLength(0)
	h.SetConnectionClose()
	c.linger.Store(true)
}

// handleError is called by fasthttp when it cannot read a request.
func (s *Server) handleError(ctx *fasthttp.RequestCtx, err error) {
	c := connOf(ctx)
	f := faultOf(ctx, c, err)
	// If a chunked body is too long, fasthttp has already reset the request, so its path is unknown.
	switch h := &ctx.Request.Header; {
	case f == faultForm:
		f = s.longBodyFault(h)
	case f == faultBody && s.largeBodies.holds(h):
		f = faultForm
	case f == faultBody && s.largeBodies.exhausted():
		f = faultBusy
	}
	s.reject(ctx, c, f)
}

// faultOf maps an error from fasthttp, TLS or the network to a fault.
func faultOf(ctx *fasthttp.RequestCtx, c *conn, err error) fault {
	var tooSmall *fasthttp.ErrSmallBuffer
	var network net.Error
	switch {
	case c.state.Load() == connDropped:
		return faultIO
	case c.missingProxyHeader():
		return faultProxy
	case errors.As(err, &tooSmall):
		return faultTooLarge
	case errors.Is(err, fasthttp.ErrBodyTooLarge):
		switch h := &ctx.Request.Header; {
		case !methodAllowed(h):
			return faultMethod
		case acceptsBody(h):
			return faultForm
		}
		return faultBody
	case ctx.IsTLS() && !ctx.TLSConnectionState().HandshakeComplete:
		return faultTLS
	case errors.As(err, &network) && network.Timeout() && c.received:
		return faultTimeout
	case errors.As(err, &network):
		return faultIO // includes clients that connect and send nothing
	}
	return faultMalformed
}

// handleExpect is called by fasthttp for an HTTP/1.1 request with "Expect: 100-continue". It allows only
// postbacks and events with a body of acceptable size to continue.
func (s *Server) handleExpect(ctx *fasthttp.RequestCtx) int {
	c, f := connOf(ctx), faultExpect
	switch h := &ctx.Request.Header; {
	case !methodAllowed(h):
		f = faultMethod
	case !acceptsBody(h):
	case h.ContentLength() > maxPostbackBody && !s.largeBodies.holds(h):
		f = s.longBodyFault(h)
	default:
		c.sentContinue = true
		return fasthttp.StatusContinue
	}
	s.reject(ctx, c, f)
	return faultKinds[f].status
}
