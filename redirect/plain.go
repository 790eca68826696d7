package redirect

import (
	"time"
)

// Most visitors send a single plain GET request. An event loop reads such a request with one system
// call and responds with another. When any other request arrives, fasthttp takes over the
// connection.

// plainBuffers is the scratch space in which a loop processes requests.
type plainBuffers struct {
	request
	out      []byte
	last     bool // close the connection after this response
	panicked bool // a panic occurred, so these buffers must not be reused
}

// respondPlain serves the request at the start of b, appends the response to w.out, and returns the
// size of the request head. It returns 0 without responding if the request is not plain or would
// have to wait. It sets w.last if the connection must be closed after the response. Passing true
// for last forces the connection to close.
func (s *Server) respondPlain(c *conn, w *plainBuffers, b []byte, now time.Time, last bool) (size int) {
	defer s.recoverPlainPanic(c, w, now, len(w.out))
	if s.options.AppendBlocks {
		return 0
	}
	if size = w.parseHead(b, s.options.CountryHeader); size == 0 || s.needsFasthttp(w) {
		return 0
	}
	r := &w.request
	r.secure = c.tls != nil
	r.now = now
	if s.options.Now != nil {
		r.now = s.options.Now()
	}
	logged := s.decideAndRecord(c, r)
	if r.mustWait {
		c.judged, r.judged = r.judged, nil
		r.reset()
		return 0
	}
	s.timeFirstResponse(c, now)
	s.advertiseHTTP3(c, r)
	w.last = last || r.headers.closing || s.draining.Load()
	w.out = s.appendResponse(w.out, r, now, logged, w.last)
	r.reset()
	return size
}

// needsFasthttp reports whether the request is for the site, a reserved path or a fixed response. Only
// the fasthttp handler serves those requests.
func (s *Server) needsFasthttp(w *plainBuffers) bool {
	if reserved(w.target.path) || s.isForSite(&w.request) {
		return true
	}
	status, _ := s.fixedResponse(&w.target)
	return status != 0
}

// recoverPlainPanic is like recoverPanic, for a plain request whose response starts at
// w.out[start].
func (s *Server) recoverPlainPanic(c *conn, w *plainBuffers, now time.Time, start int) {
	v := recover()
	if v == nil {
		return
	}
	s.recordPanic(c, v)
	w.out = s.appendPanicResponse(w.out[:start], now)
	w.panicked, w.last = true, true
}
