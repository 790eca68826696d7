package clicks

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/clicklog/stats"
)

const (
	defaultTopLinks = 20
	maxTopLinks     = 1000

	// topLinksPerNode is the number of links that each node contributes to the list.
	topLinksPerNode = 2 * maxTopLinks
	topTimeout      = 3 * time.Second
)

// topLinks responds with the busiest links of the cluster. If the request was forwarded, it responds
// with the clicks of this node.
func (a *API) topLinks(w *route.Response, r *route.Request) error {
	limit, err := r.Number("limit", 1, maxTopLinks, defaultTopLinks)
	if err != nil {
		return err
	}
	if r.Caller.ForwardedBy != "" {
		local, err := a.recentClicks(r)
		if err != nil {
			return err
		}
		return w.JSON(http.StatusOK, local)
	}
	var local nodeRecent
	var localErr error
	responses, err := a.Router.FanOutWith(r, topTimeout, func() { local, localErr = a.recentClicks(r) })
	if err != nil {
		return err
	}
	nodes, missing := route.DecodeResponses[nodeRecent](responses)
	if localErr == nil {
		nodes = append(nodes, local)
	} else {
		missing = append(missing, a.Router.NodeID)
	}
	top := a.mergeTopLinks(r, route.SortByNode(nodes, func(n nodeRecent) string { return n.Node }), missing, int(limit))
	w.Warn(top.MissingNodes, top.Warnings)
	return w.JSON(http.StatusOK, top)
}

// A nodeRecent is one node's part of the response to GET /v1/top.
type nodeRecent struct {
	Node string `json:"node"`
	stats.Recent
}

// recentClicks returns this node's busiest links, among those that the caller of r may see.
func (a *API) recentClicks(r *route.Request) (nodeRecent, error) {
	recent, err := a.Counts.Recent(r.Context())
	if err != nil {
		return nodeRecent{}, err
	}
	if !r.Caller.Binding.Empty() {
		recent.Restrict(a.Router.LinkFilter(r.Caller))
	}
	recent.Truncate(topLinksPerNode)
	return nodeRecent{a.Router.NodeID, *recent}, nil
}

// mergeTopLinks adds up the clicks of the nodes, and names the busiest links that still exist.
func (a *API) mergeTopLinks(r *route.Request, nodes []nodeRecent, missing []string, limit int) api.TopLinks {
	now := a.Router.Now().UTC()
	top := api.TopLinks{Since: now.Add(-stats.RecentWindow), Until: now, Links: []api.TopLink{}, MissingNodes: missing, Warnings: []string{}}
	for _, node := range missing {
		top.Warnings = append(top.Warnings, fmt.Sprintf("node %s did not respond, so its clicks are missing", node))
	}
	parts := make([]*stats.Recent, len(nodes))
	for i := range nodes {
		n := &nodes[i]
		parts[i] = &n.Recent
		if n.Restarted {
			top.Warnings = append(top.Warnings, fmt.Sprintf("node %s restarted less than a minute ago, so its earlier clicks may be missing", n.Node))
		}
		if n.Behind {
			top.Warnings = append(top.Warnings, fmt.Sprintf("node %s has not counted its latest clicks yet", n.Node))
		}
	}
	all := stats.MergeRecent(parts)
	if !r.Caller.Binding.Empty() && all.Unlisted > 0 {
		top.Warnings = append(top.Warnings, "too many links are active to count all of them exactly, so the total may be too low")
	}
	top.Clicks, top.Complete = all.Clicks, len(top.Warnings) == 0
	for _, v := range all.Links {
		if len(top.Links) == limit {
			break
		}
		if l, err := r.VisibleLink(a.Store.LinkByNumber(v.Number)); err == nil {
			top.Links = append(top.Links, api.TopLink{Domain: l.Domain, Match: l.Match.String(), Slug: l.Slug, Number: v.Number, Clicks: v.Clicks, MaxError: v.MaxError})
		}
	}
	return top
}

// TopLinks returns the response to GET /v1/top, for the node's background jobs.
func (a *API) TopLinks(ctx context.Context, limit int) (top api.TopLinks, err error) {
	err = a.Router.GetInternally(ctx, "/v1/top", url.Values{"limit": {strconv.Itoa(limit)}}, &top)
	return top, err
}

// HourlyStats returns the cluster's hourly stats of the link with the given number, for the node's
// background jobs.
func (a *API) HourlyStats(ctx context.Context, number uint64, since time.Time) (v api.LinkStats, err error) {
	query := url.Values{"number": {strconv.FormatUint(number, 10)}, "step": {string(stats.Hourly)}, "since": {since.UTC().Format(time.RFC3339)}}
	err = a.Router.GetInternally(ctx, "/v1/stats/links/any", query, &v) // The number takes precedence over the slug.
	return v, err
}
