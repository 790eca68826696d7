package clicks

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/admin/route"
	"turnout/api"
	"turnout/clicklog/stats"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

const (
	// statsRetention is how long the nodes keep their counts.
	statsRetention = 400 * 24 * time.Hour

	// maxSteps limits the number of hourly steps, and thus the size of a response.
	maxSteps = 1000
)

// linkStats responds with a link's counts, summed over all nodes. If the request was forwarded, it
// responds with the counts of one dataset.
func (a *API) linkStats(w *route.Response, r *route.Request) error {
	k, err := a.Router.ResolveKey(r)
	if err != nil {
		return err
	}
	step, since, err := parseStatsRange(r, a.Router.Now().UTC())
	if err != nil {
		return err
	}
	l, err := a.statsLink(r, k)
	if err != nil {
		return err
	}
	if r.Caller.Partner() != "" && !r.Caller.Binding.OwnsAllClicks(l) {
		return api.NewProblem(api.KindForbidden, "the link's stats include clicks that aren't the partner's; use /v1/reports?slug=%s instead", api.Clip(l.Slug))
	}
	q := stats.Query{Number: l.Number, Domain: l.Domain, Slug: l.Slug, NamedSince: l.CreatedAt, Since: since, Step: step}
	if r.Caller.ForwardedBy == "" {
		return a.mergeStats(w, r, l, q)
	}
	return a.serveDataset(w, r, statsQuery(q))
}

// statsQuery returns a function that runs q on a dataset.
func statsQuery(q stats.Query) datasetQuery {
	return func(ctx context.Context, _ string, d LocalDataset) (any, error) { return d.Stats(ctx, q) }
}

// statsLink returns the link selected by the "number" parameter, or the link with key k if that
// parameter is absent. If the numbered link no longer exists, the result has only the number and
// the key.
func (a *API) statsLink(r *route.Request, k link.Key) (*link.Link, error) {
	l, err := r.VisibleLink(a.Store.Get(k))
	text := r.Query.Get("number")
	if text == "" {
		return l, route.LinkNotFound(err, k)
	}
	if err != nil && !errors.Is(err, raftstore.ErrNotFound) {
		return nil, err
	}
	number, parseErr := strconv.ParseUint(text, 10, 64)
	switch {
	case parseErr != nil || number == 0:
		return nil, api.NewProblem(api.KindBadParameter, "number: want a link's number, such as the link_number of a click id").At("number", text)
	case err == nil && l.Number == number:
		return l, nil
	case !r.Caller.Binding.Empty():
		return nil, route.LinkNotFound(raftstore.ErrNotFound, k)
	}
	// Older counts are stored by link name rather than by number, so they may belong to another
	// link. Setting the creation time in the future excludes them.
	never := a.Router.Now().Add(statsRetention)
	return &link.Link{Number: number, Domain: k.Domain, Slug: k.Slug, Match: k.Match, CreatedAt: never}, nil
}

// mergeStats collects the counts of all nodes and responds with their sum.
func (a *API) mergeStats(w *route.Response, r *route.Request, l *link.Link, q stats.Query) error {
	// Make all nodes use the same start time, and wait until they have applied this revision of the
	// link.
	r.Query.Set("since", q.Since.Format(time.RFC3339))
	if index, _ := strconv.ParseUint(r.Query.Get("min_index"), 10, 64); index < l.Revision {
		r.Query.Set("min_index", strconv.FormatUint(l.Revision, 10))
	}
	responses, err := a.queryDatasets(r, q.Since, route.PeerHeaderTimeout, statsQuery(q))
	if err != nil {
		return err
	}
	v := api.LinkStats{
		Domain: l.Domain, Slug: l.Slug, Match: l.Match, Number: l.Number, Since: q.Since, Step: q.Step,
		Incomplete: []api.IncompleteStats{}, MissingNodes: []string{},
	}
	var results []*stats.Result
	for i := range responses {
		resp := &responses[i]
		if result, ok := reporting.Decode(resp, stats.ParseResult); ok {
			results = append(results, result)
			addNodeStats(&v, resp.Node, result)
		} else if len(resp.Sources) > 0 {
			v.MissingNodes = append(v.MissingNodes, resp.Node)
		}
		for _, gap := range resp.GapsIn(q.Since, a.Router.Now()) {
			v.Incomplete = append(v.Incomplete, api.IncompleteStats(gap))
		}
	}
	if !r.Caller.Binding.Empty() {
		v.Nodes = []api.StatsNode{} // the offsets would reveal the total number of clicks
	}
	viewer := reporting.NewViewer(a.Store, a.Partners, r.Caller.Binding)
	if results, err = reporting.AddLedgerToStats(r.Context(), a.Postings, viewer, q, a.Router.Now().Add(statsRetention), results); err != nil {
		return err
	}
	v.Steps, v.Total = stats.Merge(results)
	v.Steps = route.NonNil(v.Steps)
	if v.Step == stats.Total {
		v.Steps = []stats.StepSummary{}
	}
	w.Warn(v.MissingNodes, v.Warnings(a.Router.Now()))
	return w.JSON(http.StatusOK, v)
}

// addNodeStats records in v how far a node has counted its clicks and which periods are incomplete.
func addNodeStats(v *api.LinkStats, node string, result *stats.Result) {
	v.Nodes = append(v.Nodes, api.StatsNode{Node: node, Counted: result.Counted, Behind: result.Behind})
	for _, span := range result.IncompleteSpans() {
		v.Incomplete = append(v.Incomplete, api.IncompleteStats{Node: node, From: span.From, To: span.To})
	}
}

// parseStatsRange parses the "step" and "since" parameters. The start time is rounded down to the step
// and limited to the retention period.
func parseStatsRange(r *route.Request, now time.Time) (step stats.Step, since time.Time, err error) {
	step = stats.Step(r.Query.Get("step"))
	size, defaultPeriod := time.Hour, 24*time.Hour
	switch step {
	case "":
		step, defaultPeriod = stats.Total, statsRetention
	case stats.Total:
		defaultPeriod = statsRetention
	case stats.Hourly:
	case stats.Daily:
		size, defaultPeriod = 24*time.Hour, 30*24*time.Hour
	default:
		return "", since, api.NewProblem(api.KindBadParameter, "step: want hour, day or total").At("step", string(step))
	}
	since = now.Add(-defaultPeriod)
	text := r.Query.Get("since")
	if text != "" {
		if since, err = api.ParseSince(text, now); err != nil {
			return "", since, err
		}
	}
	since = since.Truncate(size)
	if oldest := now.Add(-statsRetention).Truncate(size); since.Before(oldest) {
		since = oldest
	}
	if step == stats.Hourly && now.Sub(since) > maxSteps*time.Hour && r.Caller.ForwardedBy == "" {
		return "", since, api.NewProblem(api.KindBadParameter, "since: hourly steps go back %d hours at most; want step=day, or a shorter period", maxSteps).At("since", text)
	}
	return step, since, nil
}
