package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"turnout/api"
	"turnout/clicklog/stats"
)

// Alerts provides the cluster's alerts.
type Alerts interface {
	// List returns the current alerts and the load of the nodes.
	List(ctx context.Context) api.AlertList
	// Conditions lists all kinds of alerts.
	Conditions() []api.AlertCondition
	// RevealsClicks reports whether the alerts with the given name contain details about clicks.
	RevealsClicks(name string) bool
	// TestWebhook posts a test message.
	TestWebhook(ctx context.Context) api.WebhookTestResult
}

func (s *Server) listAlerts(w *response, r *request) error {
	list := s.opts.Alerts.List(r.Context())
	list.Alerts = s.visibleAlerts(r, list.Alerts)
	list.Nodes = nonNil(list.Nodes)
	list.MissingNodes = nonNil(list.MissingNodes)
	return w.json(http.StatusOK, list)
}

// visibleAlerts removes the alerts that the caller of r may not see. It never returns nil.
func (s *Server) visibleAlerts(r *request, alerts []api.Alert) []api.Alert {
	if r.caller.hasAnyScope(canReadClicks) {
		return nonNil(alerts)
	}
	return nonNil(slices.DeleteFunc(alerts, func(a api.Alert) bool { return s.opts.Alerts.RevealsClicks(a.Name) }))
}

func (s *Server) listAlertConditions(w *response, _ *request) error {
	return w.json(http.StatusOK, api.AlertConditionList{Conditions: s.opts.Alerts.Conditions()})
}

// webhookTestTimeout is longer than the timeout of a call to the webhook.
const webhookTestTimeout = 20 * time.Second

func (s *Server) testWebhook(w *response, r *request) error {
	return w.json(http.StatusOK, s.opts.Alerts.TestWebhook(r.Context()))
}

const (
	defaultTopLinks = 20
	maxTopLinks     = 1000

	// topLinksPerNode is the number of links that each node contributes to the list.
	topLinksPerNode = 2 * maxTopLinks
	topTimeout      = 3 * time.Second
)

// topLinks responds with the busiest links of the cluster. If the request was forwarded, it responds
// with the clicks of this node.
func (s *Server) topLinks(w *response, r *request) error {
	limit, err := r.number("limit", 1, maxTopLinks, defaultTopLinks)
	if err != nil {
		return err
	}
	if r.caller.forwardedBy != "" {
		local, err := s.recentClicks(r)
		if err != nil {
			return err
		}
		return w.json(http.StatusOK, local)
	}
	var local nodeRecent
	var localErr error
	responses, err := s.fanOutWith(r, topTimeout, func() { local, localErr = s.recentClicks(r) })
	if err != nil {
		return err
	}
	nodes, missing := decodeResponses[nodeRecent](responses)
	if localErr == nil {
		nodes = append(nodes, local)
	} else {
		missing = append(missing, s.opts.NodeID)
	}
	top := s.mergeTopLinks(r, sortByNode(nodes, func(n nodeRecent) string { return n.Node }), missing, int(limit))
	w.warn(top.MissingNodes, top.Warnings)
	return w.json(http.StatusOK, top)
}

// A nodeRecent is one node's part of the response to GET /v1/top.
type nodeRecent struct {
	Node string `json:"node"`
	stats.Recent
}

// recentClicks returns this node's busiest links, among those that the caller of r may see.
func (s *Server) recentClicks(r *request) (nodeRecent, error) {
	recent, err := s.opts.RecentClicks(r.Context())
	if err != nil {
		return nodeRecent{}, err
	}
	if !r.caller.binding.Empty() {
		recent.Restrict(s.linkFilter(r.caller))
	}
	recent.Truncate(topLinksPerNode)
	return nodeRecent{s.opts.NodeID, *recent}, nil
}

// mergeTopLinks adds up the clicks of the nodes, and names the busiest links that still exist.
func (s *Server) mergeTopLinks(r *request, nodes []nodeRecent, missing []string, limit int) api.TopLinks {
	now := s.opts.Now().UTC()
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
	if !r.caller.binding.Empty() && all.Unlisted > 0 {
		top.Warnings = append(top.Warnings, "too many links are active to count all of them exactly, so the total may be too low")
	}
	top.Clicks, top.Complete = all.Clicks, len(top.Warnings) == 0
	for _, v := range all.Links {
		if len(top.Links) == limit {
			break
		}
		if l, err := r.visibleLink(s.opts.Store.LinkByNumber(v.Number)); err == nil {
			top.Links = append(top.Links, api.TopLink{Domain: l.Domain, Match: l.Match.String(), Slug: l.Slug, Number: v.Number, Clicks: v.Clicks, MaxError: v.MaxError})
		}
	}
	return top
}

// TopLinks returns the response to GET /v1/top, for the node's background jobs.
func (s *Server) TopLinks(ctx context.Context, limit int) (top api.TopLinks, err error) {
	err = s.getInternally(ctx, "/v1/top", url.Values{"limit": {strconv.Itoa(limit)}}, &top)
	return top, err
}

// HourlyStats returns the cluster's hourly stats of the link with the given number, for the node's
// background jobs.
func (s *Server) HourlyStats(ctx context.Context, number uint64, since time.Time) (v api.LinkStats, err error) {
	query := url.Values{"number": {strconv.FormatUint(number, 10)}, "step": {string(stats.Hourly)}, "since": {since.UTC().Format(time.RFC3339)}}
	err = s.getInternally(ctx, "/v1/stats/links/any", query, &v) // The number takes precedence over the slug.
	return v, err
}

// getInternally serves a GET request on behalf of the node itself, and decodes the response into v.
func (s *Server) getInternally(ctx context.Context, path string, query url.Values, v any) error {
	hr, err := http.NewRequestWithContext(ctx, http.MethodGet, path+"?"+query.Encode(), http.NoBody)
	if err != nil {
		return err
	}
	r := &request{Request: hr, query: query, caller: principal{id: rootID, scopes: adminOnly}}
	if r.route, r.param, err = findRoute(hr); err != nil {
		return err
	}
	buffer := &responseBuffer{header: http.Header{}}
	if err := s.handle(&response{ResponseWriter: buffer}, r); err != nil {
		return err
	}
	return json.Unmarshal(buffer.Bytes(), v)
}

// A responseBuffer is an [http.ResponseWriter] that keeps the body in memory.
type responseBuffer struct {
	bytes.Buffer
	header http.Header
}

func (b *responseBuffer) Header() http.Header { return b.header }

func (b *responseBuffer) WriteHeader(int) {}
