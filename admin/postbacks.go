package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"turnout/admin/reporting"
	"turnout/api"
	"turnout/internal/smallsort"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
)

var postbackResults = []string{salesapi.PostbackRefused, "booked", "duplicate", "ignored", "test"}

// Postbacks is the log of the postbacks that this node has received.
type Postbacks interface {
	// List returns the newest f.Limit postbacks that match f, newest first.
	List(f salesapi.PostbackFilter) ([]salesapi.PostbackRecord, error)

	// Retry processes a refused postback again and returns the new record. If the postback cannot
	// be retried, the error wraps [salesapi.ErrNotRetryable].
	Retry(id string) (salesapi.PostbackRecord, error)

	// HandOver moves the refused postbacks of a member to another one. An error wraps [api.ErrHandOver].
	HandOver(ctx context.Context, node string) error
}

// listPostbacks responds with the postbacks of all nodes. If the request names a node or was
// forwarded, it lists only this node's postbacks.
func (s *Server) listPostbacks(w *response, r *request) error {
	limit, err := r.number("limit", 1, 1000, 100)
	if err != nil {
		return err
	}
	f := salesapi.PostbackFilter{Result: r.query.Get("result"), ClickID: strings.ToLower(r.query.Get("click_id")), Limit: int(limit)}
	if f.Result != "" && !slices.Contains(postbackResults, f.Result) {
		return api.NewProblem(api.KindBadParameter, "result: want %s", strings.Join(postbackResults, ", ")).At("result", f.Result)
	}
	if text := r.query.Get("since"); text != "" {
		if f.Since, err = api.ParseSince(text, s.opts.Now().UTC()); err != nil {
			return err
		}
		r.query.Set("since", f.Since.Format(time.RFC3339)) // resolve a relative time once for all nodes
	}
	if !r.caller.binding.Empty() {
		shows, viewer := s.linkFilter(r.caller), reporting.NewViewer(s.opts.Store, s.opts.Partners, r.caller.binding)
		f.Match = func(p *salesapi.PostbackRecord) bool {
			id, _, ok := s.opts.ReadClickID(p.ClickID)
			return ok && shows(id.LinkNumber) && s.seesConversionsOf(viewer, p.ClickID)
		}
	}
	local, err := s.opts.Postbacks.List(f)
	if err != nil {
		return err
	}
	for i := range local {
		s.setPostbackLink(&local[i])
	}
	all := salesapi.PostbackList{Postbacks: nonNil(local), MissingNodes: []string{}}
	if r.caller.forwardedBy == "" && cmp.Or(r.query.Get("node"), allNodes) == allNodes {
		responses, err := s.fanOut(r, peerHeaderTimeout)
		if err != nil {
			return err
		}
		var lists []salesapi.PostbackList
		lists, all.MissingNodes = decodeResponses[salesapi.PostbackList](responses)
		for _, l := range lists {
			all.Postbacks = append(all.Postbacks, l.Postbacks...)
		}
		smallsort.Stable(all.Postbacks, func(a, b salesapi.PostbackRecord) int { return b.Time.Compare(a.Time) })
		all.Postbacks = all.Postbacks[:min(len(all.Postbacks), f.Limit)]
	}
	return w.json(http.StatusOK, all)
}

// listNetworks responds with the networks whose postback macros are known.
func (s *Server) listNetworks(w *response, _ *request) error {
	return w.json(http.StatusOK, salesapi.NetworkList{Networks: nonNil(s.opts.Networks)})
}

// seesConversionsOf reports whether viewer may see all conversions of a click. They may belong to the
// partner who had the link before.
func (s *Server) seesConversionsOf(viewer *conversions.Viewer, clickID string) bool {
	entries, err := s.opts.Conversions.ConversionsOfClick(strings.ToLower(clickID))
	return err == nil && !slices.ContainsFunc(entries, func(e conversions.Entry) bool { return !viewer.Sees(e.Link, e.Tags, e.Partner) })
}

// retryPostback processes a refused postback again. It runs on the node that received the postback.
func (s *Server) retryPostback(w *response, r *request) error {
	p, err := s.opts.Postbacks.Retry(r.param)
	if errors.Is(err, salesapi.ErrNotRetryable) {
		return api.NewProblem(api.KindNotFound, "%s", err)
	}
	if err != nil {
		return err
	}
	s.setPostbackLink(&p)
	return w.json(http.StatusOK, p)
}

// setPostbackLink sets p.Link to the link that p's click ID refers to, if the link still exists.
func (s *Server) setPostbackLink(p *salesapi.PostbackRecord) {
	if id, _, ok := s.opts.ReadClickID(p.ClickID); ok && id.Link != nil {
		p.Link = id.Link
	}
}

// postbackNode returns the node ID at the start of a postback ID.
func postbackNode(id string) string { return id[:max(strings.LastIndexByte(id, '.'), 0)] }
