package route

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"turnout/api"
)

// PeerHeaderTimeout limits the wait for another node's response to a read. For a streamed response
// it covers only the header.
const PeerHeaderTimeout = 2 * time.Second

// A relayedBody is a client's request body that is streamed to another node. The HTTP transport
// reads it in its own goroutine, possibly after the handler has finished.
type relayedBody struct {
	body io.Reader
	rc   *http.ResponseController

	mu      sync.Mutex
	stopped bool  // the handler is done with the body, so rc must not be used
	err     error // error that ended the body, including io.EOF
}

var errResponseSent = errors.New("the call has already been answered")

// Read reads from the client, allowing uploadIdleTimeout for each call. It fails after stop.
func (b *relayedBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	if b.stopped {
		b.mu.Unlock()
		return 0, errResponseSent
	}
	_ = b.rc.SetReadDeadline(time.Now().Add(uploadIdleTimeout)) // if this fails, so does the read
	b.mu.Unlock()
	n, err := b.body.Read(p)
	if err == nil {
		return n, nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.stopped {
		b.err = err
		// Clear the deadline. From now on, net/http reads only to detect a disconnect.
		_ = b.rc.SetReadDeadline(time.Time{}) // fails only if the client has disconnected
	}
	return n, err
}

// Close does nothing. The server closes the underlying body.
func (b *relayedBody) Close() error { return nil }

// stop makes future reads fail and reports whether the whole body was read. It does not interrupt a
// pending read, because [Router.drainBody] could then no longer read the rest of the body.
// drainBody ends the pending read instead.
func (b *relayedBody) stop() (complete bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stopped = true
	return errors.Is(b.err, io.EOF)
}

// readError returns a *bodyError if reading from the client failed, and nil otherwise.
func (b *relayedBody) readError() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.err == nil || errors.Is(b.err, io.EOF) {
		return nil
	}
	return &bodyError{b.err}
}

// GetFromPeer sends a read request to another node and waits up to PeerHeaderTimeout for the
// response header. cancel must cancel the context of out.
func (rt *Router) GetFromPeer(to string, out *http.Request, cancel context.CancelFunc) (*http.Response, error) {
	timer := time.AfterFunc(PeerHeaderTimeout, cancel)
	res, err := rt.sendToPeer(to, out)
	if err == nil && !timer.Stop() {
		res.Body.Close()
		err = fmt.Errorf("no answer within %s", PeerHeaderTimeout)
	}
	return res, err
}

// relay forwards a read and streams the response to the client.
func (rt *Router) relay(w *Response, r *Request) error {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if r.Route.Endless {
		defer context.AfterFunc(rt.Stopping, cancel)()
	}
	out, err := rt.NewPeerRequest(ctx, r, r.URL.RawQuery, nil)
	if err != nil {
		return err
	}
	res, err := rt.GetFromPeer(r.forwardTo, out, cancel)
	if err != nil {
		return api.NewProblem(api.KindNoAnswer, "node %q does not respond", r.forwardTo).Retry(time.Second).WithCause(err)
	}
	defer res.Body.Close()
	rt.copyPeerHeader(w, r, res.Header)
	w.WriteHeader(res.StatusCode)
	to := &Stream{w: w, Flush: true}
	if r.Route.Endless {
		// The other node can't tell when one of this node's admin tokens is replaced.
		to.Check = func() error { return rt.Recheck(r.Caller) }
	}
	if err := http.NewResponseController(w).Flush(); err != nil {
		return err
	}
	_, err = io.Copy(to, res.Body)
	if r.Route.Endless && ctx.Err() != nil {
		return nil // cancellation is the normal end of a tail
	}
	return err
}
