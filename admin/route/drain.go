package route

import (
	"context"
	"io"
	"net/http"
	"time"
)

// Limits for draining the body of a rejected request.
const (
	drainLimit       = 1 << 30
	drainTimeout     = 2 * time.Minute
	drainIdleTimeout = 5 * time.Second // maximum time between reads

	// maxDraining is the maximum number of unauthenticated requests that are drained concurrently.
	maxDraining = 32
)

// drainBody discards the rest of the request body after an error response. Many clients read the
// response only after sending the whole body, so they would miss the response if the connection
// were closed first.
func (rt *Router) drainBody(w *Response, r *Request) {
	rc := http.NewResponseController(w)
	// Flush sends the response. If the remaining body is small, net/http reads it first.
	if w.Status < 400 || r.ContentLength == 0 || rc.Flush() != nil {
		return
	}
	if r.Caller.ID == "" {
		select {
		case rt.drainSlots <- struct{}{}:
			defer func() { <-rt.drainSlots }()
		default:
			return
		}
	}
	u := &drainReader{body: r.Body, rc: rc, deadline: time.Now().Add(drainTimeout), stopping: rt.Stopping}
	defer context.AfterFunc(rt.Stopping, u.interrupt)()
	_, _ = io.CopyN(io.Discard, u, drainLimit) // the response has been sent, so errors don't matter
}

// A drainReader reads the rest of a request body, with an idle timeout and an overall deadline.
type drainReader struct {
	body     io.Reader
	rc       *http.ResponseController
	deadline time.Time
	stopping context.Context
}

func (u *drainReader) Read(b []byte) (int, error) {
	deadline := time.Now().Add(drainIdleTimeout)
	if deadline.After(u.deadline) {
		deadline = u.deadline
	}
	_ = u.rc.SetReadDeadline(deadline) // if this fails, so does the read
	if err := u.stopping.Err(); err != nil {
		return 0, err
	}
	return u.body.Read(b)
}

// interrupt makes a blocked Read return.
func (u *drainReader) interrupt() { _ = u.rc.SetReadDeadline(time.Unix(1, 0)) }
