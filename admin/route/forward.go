package route

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/api"
	"turnout/raftstore"
)

// Headers used for forwarding.
const (
	ForwardedHeader = "Turnout-Forwarded" // ID of the forwarding node, in requests
	// CallerHeader identifies the caller of a forwarded request, in the format of [Caller.String].
	CallerHeader = "Turnout-Principal"
	// OwnerHeader has the session.Owner of that caller.
	OwnerHeader = "Turnout-Session-Owner"
	// servedByHeader is a response header with the ID of the node that served the request.
	servedByHeader = "Turnout-Served-By"
)

// maxForwardResponse is the maximum size in bytes of the response to a forwarded write. The largest
// response has three lists of [api.MaxListed] links.
const maxForwardResponse = 16 << 20

// streamCatchUpTimeout limits how long this node waits to apply a forwarded import or restore. It
// is long because such a write may replace all of the node's data.
const streamCatchUpTimeout = time.Minute

// destination returns the ID of the node that must serve r. It fails if r was already forwarded and
// belongs to yet another node.
func (rt *Router) destination(r *Request) (to string, err error) {
	to = rt.NodeID
	switch {
	case r.Route.Runs == OnLeader:
		leader, ok := rt.store.Leader()
		if fenced := rt.store.Fenced(); !ok && fenced != nil && r.Caller.ForwardedBy == "" {
			return "", fenced // a node with failed storage cannot learn who the leader is
		} else if !ok {
			return "", api.NewProblem(api.KindNoLeader, "no leader is known").Retry(time.Second)
		}
		to = leader.ID
	case r.Route.Owner != nil:
		if to = r.Route.Owner(r.Param); !slices.Contains(rt.MemberIDs(), to) {
			return "", api.NewProblem(api.KindNotFound, "no node has %q", api.Clip(r.Param))
		}
	case slices.Contains(r.Route.Params, "node"):
		if v := r.Query.Get("node"); v != "" && v != AllNodes {
			to = v
		}
		if !slices.Contains(rt.MemberIDs(), to) {
			return "", api.NewProblem(api.KindBadParameter, "node: there is no node %q, want %s or %s", api.Clip(to), strings.Join(rt.MemberIDs(), ", "), AllNodes).At("node", to)
		}
	}
	switch {
	case to == rt.NodeID || r.Caller.ForwardedBy == "":
		return to, nil
	case r.Route.Runs == OnLeader:
		return "", api.NewProblem(api.KindNoLeader, "node %q forwarded the call to node %q as the leader, but that node thinks %q is the leader", r.Caller.ForwardedBy, rt.NodeID, to).Retry(time.Second)
	}
	return "", api.NewProblem(api.KindNoAnswer, "node %q asked node %q for data that belongs to node %q", r.Caller.ForwardedBy, rt.NodeID, to).Retry(time.Second)
}

// IsVoter reports whether the node with the given ID is a voting member.
func (rt *Router) IsVoter(id string) bool {
	m, ok := rt.store.Member(id)
	return ok && m.Role == raftstore.Voter
}

// checkForwarder returns a problem if a replica has forwarded a write whose route doesn't allow that. A member
// is trusted to have authenticated its client, so a replica could otherwise grant rights that outlast its membership.
func (rt *Router) checkForwarder(r *Request) error {
	from := r.Header.Get(ForwardedHeader)
	if !r.Forwarded || r.Route.method() == http.MethodGet || r.Route.ViaReplica || rt.IsVoter(from) {
		return nil
	}
	return api.NewProblem(api.KindForbidden, "%s %s changes permissions, and node %q is a replica: make the call on a voter", r.Method, api.Clip(r.URL.Path), from)
}

// MemberIDs returns the IDs of all members, including this node.
func (rt *Router) MemberIDs() []string {
	members := rt.store.Members()
	ids := make([]string, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}

// sendToPeer sends r to another node and returns when the response header arrives. An error that
// wraps [raftstore.ErrNoLeader] means that nothing was sent.
func (rt *Router) sendToPeer(to string, r *http.Request) (*http.Response, error) {
	m, ok := rt.store.Member(to)
	if !ok {
		return nil, fmt.Errorf("%w: there is no node %q", raftstore.ErrNoLeader, to)
	}
	return rt.network.Forward(r.Context(), m, r)
}

// retryLeader returns the ID of the leader on which to retry r, or "" if r must not be retried. A
// retry is possible if r can be sent again unchanged and err shows that this node lost its
// leadership before writing anything.
func (rt *Router) retryLeader(w *Response, r *Request, err error) string {
	refused := errors.Is(err, raftstore.ErrNoLeader) || errors.Is(err, raftstore.ErrFenced)
	refused = refused && !errors.Is(err, raftstore.ErrOutcomeUnknown)
	if !refused || r.Route.Runs != OnLeader || r.Route.NoRetry || r.Route.Body.kind == streamedBody || r.Caller.ForwardedBy != "" || w.Status != 0 {
		return ""
	}
	if leader, ok := rt.store.Leader(); ok && leader.ID != rt.NodeID {
		return leader.ID
	}
	return ""
}

// forward sends r to another node and passes its response on to the client. If that node is no
// longer the leader, a buffered write is retried once on the next leader.
func (rt *Router) forward(w *Response, r *Request, to string) error {
	r.forwardTo = to
	switch {
	case r.Route.method() == http.MethodGet:
		return rt.relay(w, r)
	case r.Route.Body.kind == streamedBody:
		return rt.forwardStream(w, r)
	}
	if r.Route.Body.kind == bufferedBody {
		if _, err := r.ReadBody(w); err != nil {
			return err
		}
	}
	if leader, ok := rt.store.Member(to); ok && r.Route.WritesLink && !leader.SupportsVariantIDs() {
		body, err := withoutVariantIDs(r.Raw, to)
		if err != nil {
			return err
		}
		r.Raw = body
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	res, err := rt.roundTrip(ctx, r, nil)
	if err == nil && r.Route.Runs == OnLeader && !r.Route.NoRetry && res.isNoLeader() {
		switch next := rt.nextLeader(ctx, to); next {
		case "":
		case rt.NodeID:
			r.forwardTo = ""
			return r.conflictProblem(rt.handle(w, r))
		default:
			r.forwardTo = next
			res, err = rt.roundTrip(ctx, r, nil)
		}
	}
	if err != nil {
		return rt.forwardFailed(r, err)
	}
	return rt.writePeerResponse(ctx, w, r, res)
}

const (
	// nextLeaderTimeout limits the wait for a new leader before a retry. It is long enough for a
	// leadership transfer, which takes milliseconds, but clients are not kept waiting for an
	// election.
	nextLeaderTimeout = time.Second
	nextLeaderPoll    = 10 * time.Millisecond
)

// nextLeader waits for a leader other than previous and returns its ID, or "" on timeout.
func (rt *Router) nextLeader(ctx context.Context, previous string) string {
	ctx, cancel := context.WithTimeout(ctx, nextLeaderTimeout)
	defer cancel()
	tick := time.NewTicker(nextLeaderPoll)
	defer tick.Stop()
	for {
		if leader, ok := rt.store.Leader(); ok && leader.ID != previous {
			return leader.ID
		}
		select {
		case <-ctx.Done():
			return ""
		case <-tick.C:
		}
	}
}

// forwardStream forwards a write with a streamed body. The body is not buffered, and is not read
// until the other node responds with 100 Continue.
func (rt *Router) forwardStream(w *Response, r *Request) error {
	if err := r.CheckEncoding(); err != nil {
		return err
	}
	body := &relayedBody{body: r.Body, rc: http.NewResponseController(w)}
	if r.ContentLength == 0 {
		body.err = io.EOF // an empty body is never read
	}
	res, err := rt.roundTrip(r.Context(), r, body)
	if complete := body.stop(); !complete {
		w.Header().Set("Connection", "close") // avoid reading the rest of the body
	}
	if readErr := body.readError(); readErr != nil && err != nil {
		return api.NewProblem(api.KindIncompleteBody, "%s; %s", readErr, r.partialBodyOutcome())
	}
	if err != nil {
		return rt.forwardFailed(r, err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), streamCatchUpTimeout)
	defer cancel()
	return rt.writePeerResponse(ctx, w, r, res)
}

// partialBodyOutcome returns a message that describes the effect of a forwarded write whose body
// was truncated. The leader cannot supply this message, because the connection to it has been
// aborted.
func (r *Request) partialBodyOutcome() string {
	q := r.Query
	if r.Route.Body.whole || q.Get("mode") == "replace" || q.Get("strict") == "true" || q.Get("dry_run") == "true" {
		return "nothing was changed"
	}
	return "the part that was received may have been applied"
}

// NewPeerRequest returns a copy of r for another node, with the given query and body. It replaces
// the client's credentials with headers that identify the caller.
func (rt *Router) NewPeerRequest(ctx context.Context, r *Request, query string, body io.Reader) (*http.Request, error) {
	out, err := http.NewRequestWithContext(ctx, r.Method, "/", body)
	if err != nil {
		return nil, fmt.Errorf("forward call: %w", err)
	}
	out.URL = &url.URL{Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: query}
	copyHeader(out.Header, r.Header)
	out.Header.Del("Authorization") // I9
	out.Header.Del("Cookie")
	out.Header.Del("Expect")
	out.Header.Del("Content-Length")
	out.Header.Set(ForwardedHeader, rt.NodeID)
	out.Header.Set(CallerHeader, r.Caller.String())
	out.Header.Set(OwnerHeader, string(r.Caller.Owner))
	out.Header.Set(clientHeader, r.clientAddress())
	if r.Caller.Console {
		out.Header.Set(consoleHeader, "true")
	}
	return out, nil
}

// hopHeaders are the hop-by-hop headers, which a proxy must not forward.
var hopHeaders = []string{
	"Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade",
}

// copyHeader copies all headers except the hop-by-hop headers.
func copyHeader(to, from http.Header) {
	for name, values := range from {
		to[name] = slices.Clone(values)
	}
	for _, list := range from.Values("Connection") {
		for name := range strings.SplitSeq(list, ",") {
			to.Del(strings.TrimSpace(name))
		}
	}
	for _, name := range hopHeaders {
		to.Del(name)
	}
}

// A PeerResponse is a fully read response from another node.
type PeerResponse struct {
	Status int
	Header http.Header
	Body   []byte
}

// isNoLeader reports whether the node rejected the request because it is not the leader.
func (a *PeerResponse) isNoLeader() bool {
	var p api.Problem
	return a.Status == http.StatusServiceUnavailable && json.Unmarshal(a.Body, &p) == nil && p.HasKind(api.KindNoLeader)
}

// roundTrip sends r to the node r.forwardTo and reads the whole response, so that the client never
// receives a partial response. If body is nil, r's buffered body is sent.
func (rt *Router) roundTrip(ctx context.Context, r *Request, body *relayedBody) (PeerResponse, error) {
	var from io.Reader
	switch {
	case body != nil:
		from = body
	case len(r.Raw) > 0:
		from = bytes.NewReader(r.Raw)
	}
	out, err := rt.NewPeerRequest(ctx, r, r.URL.RawQuery, from)
	if err != nil {
		return PeerResponse{}, err
	}
	if body != nil {
		out.ContentLength = r.ContentLength
		out.Header.Set("Expect", "100-continue")
	}
	res, err := rt.sendToPeer(r.forwardTo, out)
	if err != nil {
		return PeerResponse{}, err
	}
	return readPeerResponse(res, maxForwardResponse)
}

// ForwardWithBody sends r to another node with body in place of its own, and returns the whole response.
func (rt *Router) ForwardWithBody(ctx context.Context, r *Request, to string, body []byte) (PeerResponse, error) {
	r.forwardTo = to
	r.Raw = body
	res, err := rt.roundTrip(ctx, r, nil)
	if err != nil {
		return res, rt.forwardFailed(r, err)
	}
	return res, nil
}

// readPeerResponse reads and closes the body of res. It fails if the body exceeds limit bytes.
func readPeerResponse(res *http.Response, limit int64) (PeerResponse, error) {
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, limit+1))
	if err == nil && int64(len(b)) > limit {
		err = fmt.Errorf("the answer is larger than %d bytes", limit)
	}
	return PeerResponse{res.StatusCode, res.Header, b}, err
}

// forwardFailed returns the problem for a forwarded write that got no response. The outcome is
// unknown unless err shows that nothing was sent.
func (rt *Router) forwardFailed(r *Request, err error) error {
	if !errors.Is(err, raftstore.ErrNoLeader) {
		rt.metrics.forwarded.WithLabelValues("lost").Inc()
		return api.NewProblem(api.KindOutcomeUnknown, "node %q received the write and did not respond; read before you retry", r.forwardTo).WithCause(err)
	}
	rt.metrics.forwarded.WithLabelValues("unsent").Inc()
	if r.Route.Runs == OnLeader {
		return api.NewProblem(api.KindNoLeader, "node %q, the leader, is unreachable", r.forwardTo).Retry(time.Second).WithCause(err)
	}
	return api.NewProblem(api.KindNoAnswer, "node %q is unreachable; nothing was changed", r.forwardTo).Retry(time.Second).WithCause(err)
}

// writePeerResponse passes res on to the client. For a write served by the leader, it first waits
// until this node has applied the write (I10).
func (rt *Router) writePeerResponse(ctx context.Context, w *Response, r *Request, res PeerResponse) error {
	done := res.Status < 300
	index, err := strconv.ParseUint(res.Header.Get("Turnout-Index"), 10, 64)
	if err == nil && r.Route.Runs == OnLeader && !(r.Route.RemovesNode && r.Param == rt.NodeID) {
		if err = rt.store.WaitApplied(ctx, index); err == nil {
			w.RaiseIndex(index)
			if done && r.Route.Body.kind != noBody {
				rt.AwaitLeases(r)
			}
		} else if done {
			rt.metrics.forwarded.WithLabelValues("unshown").Inc()
			return api.NewProblem(api.KindOutcomeUnknown, "node %q made the change at index %d, which this node has not applied yet; a read with min_index=%d waits for it", r.forwardTo, index, index).WithCause(err)
		}
	}
	rt.metrics.forwarded.WithLabelValues("answered").Inc()
	rt.copyPeerHeader(w, r, res.Header)
	w.WriteHeader(res.Status)
	w.Write(res.Body) // fails only if the client has disconnected
	return nil
}

// copyPeerHeader copies another node's response header h to w.
func (rt *Router) copyPeerHeader(w *Response, r *Request, h http.Header) {
	index := w.Header().Get("Turnout-Index")
	closing := w.Header().Get("Connection")
	copyHeader(w.Header(), h)
	w.Header().Del("Date")
	w.Header().Set("Turnout-Index", index) // keep this node's index
	w.Header().Set(servedByHeader, r.forwardTo)
	if closing != "" {
		w.Header().Set("Connection", closing)
	}
}
