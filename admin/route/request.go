package route

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/api"
	"turnout/internal/spelling"
)

// WriteTimeout is the default time limit for a write. If a write takes longer, its outcome is
// unknown. The same limit applies when a read waits for this node to catch up.
const WriteTimeout = 5 * time.Second

// bodyReadTimeout is the time that a client has to send a buffered body.
const bodyReadTimeout = 30 * time.Second

// A Request is an HTTP request together with its route, its caller and its parsed parameters.
type Request struct {
	*http.Request
	// Forwarded is true if the request came from another node, which has already checked the token.
	Forwarded bool

	Route     *Route
	Param     string // decoded value of the wildcard in the route's pattern
	Query     url.Values
	Caller    Caller
	forwardTo string // node that the request was forwarded to; empty if served here

	bodyRead bool // whether raw holds the body
	// Raw is the buffered body. It is kept so that the request can be forwarded after it has been
	// read.
	Raw []byte

	deadline time.Time // deadline of the write, set by the first call to WriteContext

	// currentRevision looks up the revision of the resource being written. The precondition method
	// saves it for conflictProblem.
	currentRevision func() (uint64, error)
}

// parseQuery sets r.query. It rejects parameters that the route does not accept, and repeated
// parameters.
func (r *Request) parseQuery() error {
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return api.NewProblem(api.KindBadParameter, "the query string cannot be read: %s", err)
	}
	known := r.Route.Parameters()
	for name, values := range q {
		if !slices.Contains(known, name) && !r.Route.AnyQuery {
			p := api.NewProblem(api.KindUnknownParameter, "unknown parameter %q; valid parameters: %s%s", api.Clip(name), api.OneOf(known), spelling.Hint(name, known))
			return p.At(api.Clip(name), values[0])
		}
		if len(values) > 1 && !slices.Contains(strings.Fields(r.Route.Repeatable), name) {
			return api.NewProblem(api.KindBadParameter, "parameter %q is given %d times", name, len(values)).At(name, values[1])
		}
	}
	r.Query = q
	return nil
}

// ReadBody reads the whole body, up to the route's limit. Later calls return the same bytes.
func (r *Request) ReadBody(w *Response) ([]byte, error) {
	if r.bodyRead {
		return r.Raw, nil
	}
	if err := r.CheckEncoding(); err != nil {
		return nil, err
	}
	limit := r.Route.Body.limit
	if r.ContentLength > limit {
		return nil, &http.MaxBytesError{Limit: limit}
	}
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	var size *http.MaxBytesError
	switch {
	case errors.As(err, &size):
		return nil, err
	case err != nil:
		return nil, api.NewProblem(api.KindIncompleteBody, "the body ended after %d bytes: %s", len(b), err)
	}
	// Clear the deadline. From now on, net/http reads only to detect a disconnect.
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // fails only if the client has disconnected
	r.Raw, r.bodyRead = b, true
	return b, nil
}

// discardEmptyBody reports whether the body is blank, "{}" or "null", which generated clients send to
// routes that take no body. If so, the request then appears to have no body.
func (r *Request) discardEmptyBody(w *Response) bool {
	const maxEmpty = 32
	if r.ContentLength > maxEmpty {
		return false
	}
	b, err := io.ReadAll(io.LimitReader(r.Body, maxEmpty+1))
	if text := strings.Join(strings.Fields(string(b)), ""); err != nil || len(b) > maxEmpty || text != "" && text != "{}" && text != "null" {
		return false
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // as in body
	r.Body, r.ContentLength = http.NoBody, 0
	return true
}

// CheckEncoding rejects a compressed body, which would otherwise be misread as plain data.
func (r *Request) CheckEncoding() error {
	if v := r.Header.Get("Content-Encoding"); v != "" && v != "identity" {
		return api.NewProblem(api.KindUnsupportedEncoding, "Content-Encoding %q is not supported, send the body as it is", api.Clip(v))
	}
	return nil
}

// Object reads the body and parses it as a JSON object.
func (r *Request) Object(w *Response) (Object, error) {
	b, err := r.ReadBody(w)
	if err != nil {
		return nil, err
	}
	return ParseObject(b)
}

// Decode reads the body and decodes it into the struct that v points to. Unknown fields are an
// error.
func (r *Request) Decode(w *Response, v any) error {
	o, err := r.Object(w)
	if err != nil {
		return err
	}
	return o.Decode(v)
}

// DecodeOptional is like decode, but leaves v unchanged if the body is empty.
func (r *Request) DecodeOptional(w *Response, v any) error {
	if b, err := r.ReadBody(w); err != nil || len(b) == 0 {
		return err
	}
	return r.Decode(w, v)
}

// WriteContext returns a context with the deadline of the write. The first call sets the deadline,
// so read the body before calling it. Later calls use the same deadline.
func (r *Request) WriteContext() (context.Context, context.CancelFunc) {
	if r.deadline.IsZero() {
		r.deadline = time.Now().Add(r.Route.TimeLimit())
	}
	return context.WithDeadline(r.Context(), r.deadline)
}

// catchUp waits until this node is as up to date as the "consistent" and "min_index" parameters
// require.
func (rt *Router) catchUp(r *Request) error {
	consistent, err := r.Bool("consistent")
	if err != nil {
		return err
	}
	minIndex, err := r.Number("min_index", 0, math.MaxInt64, 0)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), WriteTimeout)
	defer cancel()
	if consistent {
		if err := rt.store.Linearize(ctx); err != nil {
			return SyncProblem(err)
		}
	}
	if minIndex > rt.store.AppliedIndex() {
		if err := rt.store.WaitApplied(ctx, minIndex); err != nil {
			return rt.staleProblem(minIndex, err)
		}
	}
	return nil
}

// staleProblem returns the error to report when waiting for the Raft index want has failed. After a
// timeout, the error includes the index that this node has applied.
func (rt *Router) staleProblem(want uint64, err error) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("wait for index %d: %w", want, SyncProblem(err))
	}
	return api.NewProblem(api.KindStale, "min_index: index %d was requested, but this node has only applied %d", want, rt.store.AppliedIndex()).WithCause(err).At("min_index", strconv.FormatUint(want, 10)).Retry(time.Second)
}

// SyncProblem converts an error from catching up with the leader to a server-side problem. It
// deliberately bypasses ToProblem. If the leader was just removed, err means "no such node", and
// ToProblem would turn that into a misleading 404.
func SyncProblem(err error) error {
	p := toServerProblem(err)
	if p.HasKind(api.KindOutcomeUnknown) {
		return api.NewProblem(api.KindNoLeader, "no leader confirmed that this node is up to date").Retry(time.Second)
	}
	return p
}

// SyncWithLeader waits until this node has applied all committed writes, and reports whether it
// succeeded within WriteTimeout.
func (rt *Router) SyncWithLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, WriteTimeout)
	defer cancel()
	return rt.store.Linearize(ctx) == nil
}
