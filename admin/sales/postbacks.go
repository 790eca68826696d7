package sales

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/admin/route"
	"turnout/api"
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
}

// listPostbacks responds with the postbacks of all nodes. If the request names a node or was
// forwarded, it lists only this node's postbacks.
func (a *API) listPostbacks(w *route.Response, r *route.Request) error {
	limit, err := r.Number("limit", 1, 1000, 100)
	if err != nil {
		return err
	}
	f := salesapi.PostbackFilter{Result: r.Query.Get("result"), ClickID: strings.ToLower(r.Query.Get("click_id")), Limit: int(limit)}
	if f.Result != "" && !slices.Contains(postbackResults, f.Result) {
		return api.NewProblem(api.KindBadParameter, "result: want %s", strings.Join(postbackResults, ", ")).At("result", f.Result)
	}
	if text := r.Query.Get("since"); text != "" {
		if f.Since, err = api.ParseSince(text, a.Router.Now().UTC()); err != nil {
			return err
		}
		r.Query.Set("since", f.Since.Format(time.RFC3339)) // resolve a relative time once for all nodes
	}
	if !r.Caller.Binding.Empty() {
		shows, viewer := a.Router.LinkFilter(r.Caller), reporting.NewViewer(a.Store, a.Partners, r.Caller.Binding)
		f.Match = func(p *salesapi.PostbackRecord) bool {
			id, _, ok := a.ClickIDs.Read(p.ClickID)
			return ok && shows(id.LinkNumber) && a.seesConversionsOf(viewer, p.ClickID)
		}
	}
	local, err := a.Postbacks.List(f)
	if err != nil {
		return err
	}
	for i := range local {
		a.setPostbackLink(&local[i])
	}
	all := salesapi.PostbackList{Postbacks: route.NonNil(local), MissingNodes: []string{}}
	if r.Caller.ForwardedBy == "" && cmp.Or(r.Query.Get("node"), route.AllNodes) == route.AllNodes {
		responses, err := a.Router.FanOut(r, route.PeerHeaderTimeout)
		if err != nil {
			return err
		}
		var lists []salesapi.PostbackList
		lists, all.MissingNodes = route.DecodeResponses[salesapi.PostbackList](responses)
		for _, l := range lists {
			all.Postbacks = append(all.Postbacks, l.Postbacks...)
		}
		slices.SortStableFunc(all.Postbacks, func(x, y salesapi.PostbackRecord) int { return y.Time.Compare(x.Time) })
		all.Postbacks = all.Postbacks[:min(len(all.Postbacks), f.Limit)]
	}
	return w.JSON(http.StatusOK, all)
}

// listNetworks responds with the networks whose postback macros are known.
func (a *API) listNetworks(w *route.Response, _ *route.Request) error {
	return w.JSON(http.StatusOK, salesapi.NetworkList{Networks: route.NonNil(a.Networks)})
}

// seesConversionsOf reports whether viewer may see all conversions of a click. They may belong to the
// partner who had the link before.
func (a *API) seesConversionsOf(viewer *conversions.Viewer, clickID string) bool {
	entries, err := a.Conversions.ConversionsOfClick(strings.ToLower(clickID))
	return err == nil && !slices.ContainsFunc(entries, func(e conversions.Entry) bool { return !viewer.Sees(e.Link, e.Tags, e.Partner) })
}

// retryPostback processes a refused postback again. It runs on the node that received the postback.
func (a *API) retryPostback(w *route.Response, r *route.Request) error {
	p, err := a.Postbacks.Retry(r.Param)
	if errors.Is(err, salesapi.ErrNotRetryable) {
		return api.NewProblem(api.KindNotFound, "%s", err)
	}
	if err != nil {
		return err
	}
	a.setPostbackLink(&p)
	return w.JSON(http.StatusOK, p)
}

// setPostbackLink sets p.Link to the link that p's click ID refers to, if the link still exists.
func (a *API) setPostbackLink(p *salesapi.PostbackRecord) {
	if id, _, ok := a.ClickIDs.Read(p.ClickID); ok && id.Link != nil {
		p.Link = id.Link
	}
}

// postbackNode returns the node ID at the start of a postback ID.
func postbackNode(id string) string { return id[:max(strings.LastIndexByte(id, '.'), 0)] }
