package admin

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
	forwardedHeader = "Turnout-Forwarded" // ID of the forwarding node, in requests
	// principalHeader identifies the caller of a forwarded request, in the format of
	// principal.String.
	principalHeader = "Turnout-Principal"
	// ownerHeader has the session.Owner of that caller.
	ownerHeader = "Turnout-Session-Owner"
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
func (s *Server) destination(r *request) (to string, err error) {
	to = s.opts.NodeID
	switch {
	case r.route.leader:
		leader, ok := s.opts.Store.Leader()
		if fenced := s.opts.Store.Fenced(); !ok && fenced != nil && r.caller.forwardedBy == "" {
			return "", fenced // a node with failed storage cannot learn who the leader is
		} else if !ok {
			return "", api.NewProblem(api.KindNoLeader, "no leader is known").Retry(time.Second)
		}
		to = leader.ID
	case r.route.owner != nil:
		if to = r.route.owner(r.param); !slices.Contains(s.memberIDs(), to) {
			return "", api.NewProblem(api.KindNotFound, "no node has %q", api.Clip(r.param))
		}
	case slices.Contains(r.route.params, "node"):
		if v := r.query.Get("node"); v != "" && v != allNodes {
			to = v
		}
		if !slices.Contains(s.memberIDs(), to) {
			return "", api.NewProblem(api.KindBadParameter, "node: there is no node %q, want %s or %s", api.Clip(to), strings.Join(s.memberIDs(), ", "), allNodes).At("node", to)
		}
	}
	switch {
	case to == s.opts.NodeID || r.caller.forwardedBy == "":
		return to, nil
	case r.route.leader:
		return "", api.NewProblem(api.KindNoLeader, "node %q forwarded the call to node %q as the leader, but that node thinks %q is the leader", r.caller.forwardedBy, s.opts.NodeID, to).Retry(time.Second)
	}
	return "", api.NewProblem(api.KindNoAnswer, "node %q asked node %q for data that belongs to node %q", r.caller.forwardedBy, s.opts.NodeID, to).Retry(time.Second)
}

// memberIDs returns the IDs of all members, including this node.
func (s *Server) memberIDs() []string {
	members := s.opts.Store.Members()
	ids := make([]string, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}

// sendToPeer sends r to another node and returns when the response header arrives. An error that
// wraps [raftstore.ErrNoLeader] means that nothing was sent.
func (s *Server) sendToPeer(to string, r *http.Request) (*http.Response, error) {
	m, ok := s.opts.Store.Member(to)
	if !ok {
		return nil, fmt.Errorf("%w: there is no node %q", raftstore.ErrNoLeader, to)
	}
	return s.opts.Forward(r.Context(), m, r)
}

// retryLeader returns the ID of the leader on which to retry r, or "" if r must not be retried. A
// retry is possible if r can be sent again unchanged and err shows that this node lost its
// leadership before writing anything.
func (s *Server) retryLeader(w *response, r *request, err error) string {
	refused := errors.Is(err, raftstore.ErrNoLeader) || errors.Is(err, raftstore.ErrFenced)
	refused = refused && !errors.Is(err, raftstore.ErrOutcomeUnknown)
	if !refused || !r.route.leader || r.route.noRetry || r.route.body == streamedBody || r.caller.forwardedBy != "" || w.status != 0 {
		return ""
	}
	if leader, ok := s.opts.Store.Leader(); ok && leader.ID != s.opts.NodeID {
		return leader.ID
	}
	return ""
}

// forward sends r to another node and passes its response on to the client. If that node is no
// longer the leader, a buffered write is retried once on the next leader.
func (s *Server) forward(w *response, r *request, to string) error {
	r.forwardTo = to
	switch {
	case r.route.method == http.MethodGet:
		return s.relay(w, r)
	case r.route.body == streamedBody:
		return s.forwardStream(w, r)
	}
	if r.route.body == bufferedBody {
		if _, err := r.body(w); err != nil {
			return err
		}
	}
	if leader, ok := s.opts.Store.Member(to); ok && r.route.writesLink && !leader.SupportsVariantIDs() {
		body, err := withoutVariantIDs(r.raw, to)
		if err != nil {
			return err
		}
		r.raw = body
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	res, err := s.roundTrip(ctx, r, nil)
	if err == nil && r.route.leader && !r.route.noRetry && res.isNoLeader() {
		switch next := s.nextLeader(ctx, to); next {
		case "":
		case s.opts.NodeID:
			r.forwardTo = ""
			return r.conflictProblem(s.handle(w, r))
		default:
			r.forwardTo = next
			res, err = s.roundTrip(ctx, r, nil)
		}
	}
	if err != nil {
		return s.forwardFailed(r, err)
	}
	return s.writePeerResponse(ctx, w, r, res)
}

const (
	// nextLeaderTimeout limits the wait for a new leader before a retry. It is long enough for a
	// leadership transfer, which takes milliseconds, but clients are not kept waiting for an
	// election.
	nextLeaderTimeout = time.Second
	nextLeaderPoll    = 10 * time.Millisecond
)

// nextLeader waits for a leader other than previous and returns its ID, or "" on timeout.
func (s *Server) nextLeader(ctx context.Context, previous string) string {
	ctx, cancel := context.WithTimeout(ctx, nextLeaderTimeout)
	defer cancel()
	tick := time.NewTicker(nextLeaderPoll)
	defer tick.Stop()
	for {
		if leader, ok := s.opts.Store.Leader(); ok && leader.ID != previous {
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
func (s *Server) forwardStream(w *response, r *request) error {
	if err := r.checkEncoding(); err != nil {
		return err
	}
	body := &relayedBody{body: r.Body, rc: http.NewResponseController(w)}
	if r.ContentLength == 0 {
		body.err = io.EOF // an empty body is never read
	}
	res, err := s.roundTrip(r.Context(), r, body)
	if complete := body.stop(); !complete {
		w.Header().Set("Connection", "close") // avoid reading the rest of the body
	}
	if readErr := body.readError(); readErr != nil && err != nil {
		return api.NewProblem(api.KindIncompleteBody, "%s; %s", readErr, r.partialBodyOutcome())
	}
	if err != nil {
		return s.forwardFailed(r, err)
	}
	ctx, cancel := context.WithTimeout(r.Context(), streamCatchUpTimeout)
	defer cancel()
	return s.writePeerResponse(ctx, w, r, res)
}

// partialBodyOutcome returns a message that describes the effect of a forwarded write whose body
// was truncated. The leader cannot supply this message, because the connection to it has been
// aborted.
func (r *request) partialBodyOutcome() string {
	q := r.query
	if r.route.wholeBody || q.Get("mode") == "replace" || q.Get("strict") == "true" || q.Get("dry_run") == "true" {
		return "nothing was changed"
	}
	return "the part that was received may have been applied"
}

// newPeerRequest returns a copy of r for another node, with the given query and body. It replaces
// the client's credentials with headers that identify the caller.
func (s *Server) newPeerRequest(ctx context.Context, r *request, query string, body io.Reader) (*http.Request, error) {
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
	out.Header.Set(forwardedHeader, s.opts.NodeID)
	out.Header.Set(principalHeader, r.caller.String())
	out.Header.Set(ownerHeader, string(r.caller.owner))
	out.Header.Set(clientHeader, r.clientAddress())
	if r.caller.console {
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

// A peerResponse is a fully read response from another node.
type peerResponse struct {
	status int
	header http.Header
	body   []byte
}

// isNoLeader reports whether the node rejected the request because it is not the leader.
func (a *peerResponse) isNoLeader() bool {
	var p api.Problem
	return a.status == http.StatusServiceUnavailable && json.Unmarshal(a.body, &p) == nil && p.HasKind(api.KindNoLeader)
}

// roundTrip sends r to the node r.forwardTo and reads the whole response, so that the client never
// receives a partial response. If body is nil, r's buffered body is sent.
func (s *Server) roundTrip(ctx context.Context, r *request, body *relayedBody) (peerResponse, error) {
	var from io.Reader
	switch {
	case body != nil:
		from = body
	case len(r.raw) > 0:
		from = bytes.NewReader(r.raw)
	}
	out, err := s.newPeerRequest(ctx, r, r.URL.RawQuery, from)
	if err != nil {
		return peerResponse{}, err
	}
	if body != nil {
		out.ContentLength = r.ContentLength
		out.Header.Set("Expect", "100-continue")
	}
	res, err := s.sendToPeer(r.forwardTo, out)
	if err != nil {
		return peerResponse{}, err
	}
	return readPeerResponse(res, maxForwardResponse)
}

// readPeerResponse reads and closes the body of res. It fails if the body exceeds limit bytes.
func readPeerResponse(res *http.Response, limit int64) (peerResponse, error) {
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, limit+1))
	if err == nil && int64(len(b)) > limit {
		err = fmt.Errorf("the answer is larger than %d bytes", limit)
	}
	return peerResponse{res.StatusCode, res.Header, b}, err
}

// forwardFailed returns the problem for a forwarded write that got no response. The outcome is
// unknown unless err shows that nothing was sent.
func (s *Server) forwardFailed(r *request, err error) error {
	if !errors.Is(err, raftstore.ErrNoLeader) {
		s.metrics.forwarded.WithLabelValues("lost").Inc()
		return api.NewProblem(api.KindOutcomeUnknown, "node %q received the write and did not respond; read before you retry", r.forwardTo).WithCause(err)
	}
	s.metrics.forwarded.WithLabelValues("unsent").Inc()
	if r.route.leader {
		return api.NewProblem(api.KindNoLeader, "node %q, the leader, is unreachable", r.forwardTo).Retry(time.Second).WithCause(err)
	}
	return api.NewProblem(api.KindNoAnswer, "node %q is unreachable; nothing was changed", r.forwardTo).Retry(time.Second).WithCause(err)
}

// writePeerResponse passes res on to the client. For a write served by the leader, it first waits
// until this node has applied the write (I10).
func (s *Server) writePeerResponse(ctx context.Context, w *response, r *request, res peerResponse) error {
	done := res.status < 300
	index, err := strconv.ParseUint(res.header.Get("Turnout-Index"), 10, 64)
	if err == nil && r.route.leader && !(r.route.removesNode && r.param == s.opts.NodeID) {
		if err = s.opts.Store.WaitApplied(ctx, index); err == nil {
			w.raiseIndex(index)
			if done && r.route.body != noBody {
				s.awaitLeases(r)
			}
		} else if done {
			s.metrics.forwarded.WithLabelValues("unshown").Inc()
			return api.NewProblem(api.KindOutcomeUnknown, "node %q made the change at index %d, which this node has not applied yet; a read with min_index=%d waits for it", r.forwardTo, index, index).WithCause(err)
		}
	}
	s.metrics.forwarded.WithLabelValues("answered").Inc()
	s.copyPeerHeader(w, r, res.header)
	w.WriteHeader(res.status)
	w.Write(res.body) // fails only if the client has disconnected
	return nil
}

// copyPeerHeader copies another node's response header h to w.
func (s *Server) copyPeerHeader(w *response, r *request, h http.Header) {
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

// withoutVariantIDs returns the body of a request that writes a link, in the form that a leader from
// before variant IDs accepts. Upgraded nodes return an ID with every variant, so clients send IDs back
// even if their positions imply them. It fails if a variant has a name or another ID than its position.
// A malformed body is returned unchanged, for the leader to refuse.
func withoutVariantIDs(body []byte, leader string) ([]byte, error) {
	var fields map[string]json.RawMessage
	var split []map[string]json.RawMessage
	if json.Unmarshal(body, &fields) != nil || json.Unmarshal(fields["split"], &split) != nil {
		return body, nil
	}
	changed := false
	for i, variant := range split {
		for field, implied := range map[string]string{"id": strconv.Itoa(i), "name": `""`} {
			value, sent := variant[field]
			if sent && string(value) != implied && string(value) != "null" {
				return nil, api.NewProblem(api.KindUpgradePending,
					"variants can be named, reordered or removed once all nodes have been upgraded, including node %q; a weight of 0 works already", leader)
			}
			delete(variant, field)
			changed = changed || sent
		}
	}
	if !changed {
		return body, nil
	}
	fields["split"] = api.Encode(split)
	return api.Encode(fields), nil
}
