package admin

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
	"turnout/raftstore/link"
)

// writeTimeout is the default time limit for a write. If a write takes longer, its outcome is
// unknown. The same limit applies when a read waits for this node to catch up.
const writeTimeout = 5 * time.Second

// bodyReadTimeout is the time that a client has to send a buffered body.
const bodyReadTimeout = 30 * time.Second

// bodyLimit is the default maximum size in bytes of a buffered body.
const bodyLimit = 1 << 20

// settingsBodyLimit is the maximum size in bytes of the cluster's settings, which can contain long
// lists of networks.
const settingsBodyLimit = 4 << 20

// A request is an HTTP request together with its route, its caller and its parsed parameters.
type request struct {
	*http.Request
	// forwarded is true if the request came from another node, which has already checked the token.
	forwarded bool

	route     *route
	param     string // decoded value of the wildcard in the route's pattern
	query     url.Values
	caller    principal
	forwardTo string // node that the request was forwarded to; empty if served here

	bodyRead bool // whether raw holds the body
	// raw is the buffered body. It is kept so that the request can be forwarded after it has been
	// read.
	raw []byte

	deadline time.Time // deadline of the write, set by the first call to writeContext

	// currentRevision looks up the revision of the resource being written. The precondition method
	// saves it for conflictProblem.
	currentRevision func() (uint64, error)
}

// parseQuery sets r.query. It rejects parameters that the route does not accept, and repeated
// parameters.
func (r *request) parseQuery() error {
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return api.NewProblem(api.KindBadParameter, "the query string cannot be read: %s", err)
	}
	known := r.route.parameters()
	for name, values := range q {
		if !slices.Contains(known, name) && !r.route.anyQuery {
			p := api.NewProblem(api.KindUnknownParameter, "unknown parameter %q; valid parameters: %s%s", api.Clip(name), api.OneOf(known), spelling.Hint(name, known))
			return p.At(api.Clip(name), values[0])
		}
		if len(values) > 1 && !slices.Contains(strings.Fields(r.route.repeatable), name) {
			return api.NewProblem(api.KindBadParameter, "parameter %q is given %d times", name, len(values)).At(name, values[1])
		}
	}
	r.query = q
	return nil
}

// bool parses a parameter that is "true" or "false". It returns false if the parameter is absent.
func (r *request) bool(name string) (bool, error) {
	switch v := r.query.Get(name); v {
	case "true":
		return true, nil
	case "false", "":
		return false, nil
	default:
		return false, api.NewProblem(api.KindBadParameter, "%s: want true or false", name).At(name, v)
	}
}

// number parses an integer parameter in the range [low, high]. It returns fallback if the parameter
// is absent.
func (r *request) number(name string, low, high, fallback uint64) (uint64, error) {
	v := r.query.Get(name)
	if v == "" {
		return fallback, nil
	}
	n, err := strconv.ParseUint(v, 10, 64)
	if err != nil || n < low || n > high {
		return 0, api.NewProblem(api.KindBadParameter, "%s: want a whole number from %d to %d", name, low, high).At(name, v)
	}
	return n, nil
}

// key returns the link key given by the path and the "domain" and "match" parameters.
func (r *request) key() (link.Key, error) {
	k, err := link.ParseKey(r.query.Get("domain"), r.query.Get("match"), r.param)
	var fieldErr *link.FieldError
	if errors.As(err, &fieldErr) {
		value := r.query.Get(fieldErr.Field)
		if fieldErr.Field == "slug" {
			value = r.param
		}
		return k, api.NewProblem(api.KindBadParameter, "%s", err).At(fieldErr.Field, value)
	}
	return k, err
}

// domain returns the "domain" parameter in canonical form, or "" if it is absent.
func (r *request) domain() (string, error) {
	v := r.query.Get("domain")
	if v == "" {
		return "", nil
	}
	return canonicalHost("domain", v)
}

func canonicalHost(field, v string) (string, error) {
	host, err := link.CanonicalHost(v)
	if err != nil {
		return "", api.NewProblem(api.KindBadParameter, "%s: %s", field, err).At(field, v)
	}
	return host, nil
}

// body reads the whole body, up to the route's limit. Later calls return the same bytes.
func (r *request) body(w *response) ([]byte, error) {
	if r.bodyRead {
		return r.raw, nil
	}
	if err := r.checkEncoding(); err != nil {
		return nil, err
	}
	limit := r.route.bodyLimit()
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
	r.raw, r.bodyRead = b, true
	return b, nil
}

// discardEmptyBody reports whether the body is blank, "{}" or "null", which generated clients send to
// routes that take no body. If so, the request then appears to have no body.
func (r *request) discardEmptyBody(w *response) bool {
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

// checkEncoding rejects a compressed body, which would otherwise be misread as plain data.
func (r *request) checkEncoding() error {
	if v := r.Header.Get("Content-Encoding"); v != "" && v != "identity" {
		return api.NewProblem(api.KindUnsupportedEncoding, "Content-Encoding %q is not supported, send the body as it is", api.Clip(v))
	}
	return nil
}

// object reads the body and parses it as a JSON object.
func (r *request) object(w *response) (object, error) {
	b, err := r.body(w)
	if err != nil {
		return nil, err
	}
	return parseObject(b)
}

// decode reads the body and decodes it into the struct that v points to. Unknown fields are an
// error.
func (r *request) decode(w *response, v any) error {
	o, err := r.object(w)
	if err != nil {
		return err
	}
	return o.decode(v)
}

// decodeOptional is like decode, but leaves v unchanged if the body is empty.
func (r *request) decodeOptional(w *response, v any) error {
	if b, err := r.body(w); err != nil || len(b) == 0 {
		return err
	}
	return r.decode(w, v)
}

// writeContext returns a context with the deadline of the write. The first call sets the deadline,
// so read the body before calling it. Later calls use the same deadline.
func (r *request) writeContext() (context.Context, context.CancelFunc) {
	if r.deadline.IsZero() {
		r.deadline = time.Now().Add(r.route.writeTimeout())
	}
	return context.WithDeadline(r.Context(), r.deadline)
}

// catchUp waits until this node is as up to date as the "consistent" and "min_index" parameters
// require.
func (s *Server) catchUp(r *request) error {
	consistent, err := r.bool("consistent")
	if err != nil {
		return err
	}
	minIndex, err := r.number("min_index", 0, math.MaxInt64, 0)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), writeTimeout)
	defer cancel()
	if consistent {
		if err := s.opts.Store.Linearize(ctx); err != nil {
			return syncProblem(err)
		}
	}
	if minIndex > s.opts.Store.AppliedIndex() {
		if err := s.opts.Store.WaitApplied(ctx, minIndex); err != nil {
			return s.staleProblem(minIndex, err)
		}
	}
	return nil
}

// staleProblem returns the error to report when waiting for the Raft index want has failed. After a
// timeout, the error includes the index that this node has applied.
func (s *Server) staleProblem(want uint64, err error) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("wait for index %d: %w", want, syncProblem(err))
	}
	return api.NewProblem(api.KindStale, "min_index: index %d was requested, but this node has only applied %d", want, s.opts.Store.AppliedIndex()).WithCause(err).At("min_index", strconv.FormatUint(want, 10)).Retry(time.Second)
}

// syncProblem converts an error from catching up with the leader to a server-side problem. It
// deliberately bypasses toProblem. If the leader was just removed, err means "no such node", and
// toProblem would turn that into a misleading 404.
func syncProblem(err error) error {
	p := toServerProblem(err)
	if p.HasKind(api.KindOutcomeUnknown) {
		return api.NewProblem(api.KindNoLeader, "no leader confirmed that this node is up to date").Retry(time.Second)
	}
	return p
}

// timeOrAge parses a parameter with [api.ParseSince]. It returns the zero time if the parameter is
// absent.
func (r *request) timeOrAge(name string, now time.Time) (time.Time, error) {
	text := r.query.Get(name)
	if text == "" {
		return time.Time{}, nil
	}
	t, err := api.ParseSince(text, now)
	var p *api.Problem
	if errors.As(err, &p) {
		p.Field, p.Detail = name, name+strings.TrimPrefix(p.Detail, "since")
	}
	return t, err
}

// host returns the domain named in the path, in canonical form.
func (r *request) host() (string, error) { return canonicalHost("host", r.param) }
