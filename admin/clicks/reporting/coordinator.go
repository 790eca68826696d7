// Package reporting builds a report for the whole cluster from the results of its nodes.
//
// The clicks that one node served form a [Dataset], which is stored on that node and may have a copy
// on another. The node that receives a report request acts as the [Coordinator]: it runs the [Query]
// once for each dataset, on a node that has it, merges the partial results, and sorts and limits the
// rows. Datasets for which no node responds are listed in the report.
//
// Imported costs are spread over their clicks in two rounds, which works for any grouping and
// filter. First, the clicks that match each cost are counted in every dataset. The coordinator
// divides each amount in proportion to these counts, and sends the portions along with the query.
// Earnings without click IDs are not spread: the coordinator adds them to the rows of their link or tag.
package reporting

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/clicklog/stats"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/conversions"
	"turnout/sales/state/costs"
	"turnout/sales/state/partners"
)

// reportTimeout limits how long the coordinator waits for another node's result.
const reportTimeout = 30 * time.Second

// Store is the subset of [raftstore.Store] that reports use.
type Store interface {
	SettingsWithRevision() (link.Settings, uint64)
	LinkByNumber(number uint64) (*link.Link, error)
	Get(k link.Key) (*link.Link, error)
	List(q raftstore.ListQuery) (raftstore.ListPage, error)
	Scan(ctx context.Context, q raftstore.ListQuery, fn func(*link.Outline) error) error
}

// Engine runs reports on the clicks of one dataset. It is implemented by [reports.Engine].
type Engine interface {
	Report(ctx context.Context, q reports.Query) (*reports.Result, error)
	CountPaid(ctx context.Context, costs []reports.Cost) ([]int64, error)
	SampleFor(since, until time.Time) int
}

// A LocalQuery runs a query on a dataset that is stored on this node. It may be called concurrently.
type LocalQuery func(ctx context.Context, dataset string, e Engine) (any, error)

// Config connects a Coordinator to the node and the cluster. All fields are required.
type Config struct {
	Store    Store
	Ledger   Ledger
	Partners Partners
	Costs    func(since, until time.Time) ([]costs.Cost, error)
	Earnings func(since, until time.Time) ([]costs.Cost, error)
	Now      func() time.Time

	// Broadcast returns one response per dataset. It calls local for the datasets that this node
	// answers for. For the others, it sends q and body to [Coordinator.ServePeer] on another node.
	// The timeout applies only to other nodes. Broadcast fails if there is no result for this
	// node's own dataset.
	Broadcast func(q *Query, body []byte, timeout time.Duration, local LocalQuery) ([]Response, error)
}

// A Coordinator executes one Query. It is not safe for concurrent use.
type Coordinator struct {
	cfg   Config
	q     Query
	rates exchangeRates
	// keepRows, if non-nil, holds the keys of the rows to list individually. It takes precedence
	// over q.Limit. Compare uses it to get the same rows for both periods.
	keepRows map[string]bool
	// hasLedger is true if the conversions come from the ledger.
	hasLedger bool
}

// New returns a Coordinator for q that uses the current exchange rates.
func New(cfg Config, q Query) *Coordinator {
	settings, _ := cfg.Store.SettingsWithRevision()
	if q.forPartner() {
		q.filters = append(slices.Clone(q.filters), reports.Filter{Dimension: reports.ByPartner, Value: q.Binding.Partner})
	}
	return &Coordinator{cfg: cfg, q: q, rates: newExchangeRates(settings.ConversionSettings())}
}

// A peerRequest is the body of the request that a coordinator sends to another node.
type peerRequest struct {
	costPlan
	// HasLedger is true if the coordinator reads the conversions from the ledger, so that the other node
	// need not count them.
	HasLedger bool `json:"has_ledger,omitempty"`
}

// ServePeer handles a request from the node that coordinates the report, and returns the value to
// send back as JSON. The request is about the named dataset, which e reads. The body is nil if the
// request had none.
func (c *Coordinator) ServePeer(ctx context.Context, dataset string, e Engine, body io.Reader) (any, error) {
	var plan *costPlan
	if body != nil {
		var request peerRequest
		if err := json.NewDecoder(io.LimitReader(body, maxCostPlanBytes)).Decode(&request); err != nil {
			return nil, api.NewProblem(api.KindInvalid, "the costs can't be read: %s", err)
		}
		plan, c.hasLedger = &request.costPlan, request.HasLedger
		if plan.Count {
			return e.CountPaid(ctx, plan.forDataset(""))
		}
	}
	result, err := c.runLocal(ctx, dataset, e, plan)
	if err != nil {
		return nil, err
	}
	return result.Encode(), nil
}

// broadcast runs the query with the given cost plan on every dataset. The plan may be nil.
func (c *Coordinator) broadcast(plan *costPlan, timeout time.Duration, local LocalQuery) (_ []Response, err error) {
	var body []byte
	if plan != nil || c.hasLedger {
		if body, err = json.Marshal(peerRequest{*cmp.Or(plan, new(costPlan)), c.hasLedger}); err != nil {
			return nil, err
		}
	}
	return c.cfg.Broadcast(&c.q, body, timeout, local)
}

// linkLabels returns the row labels under which a link is counted, or nil if the query excludes the
// link.
func (c *Coordinator) linkLabels(number uint64) []string {
	l, err := c.cfg.Store.LinkByNumber(number)
	if err != nil { // the link was deleted
		if c.q.filtersLinks() {
			return nil
		}
		l = &link.Link{Slug: "deleted link " + strconv.FormatUint(number, 10), Domain: link.AnyDomain}
		if number == 0 { // a sale without a click, in a node's own counts
			l.Slug = noValue
		}
	}
	return c.labelsOfLink(l)
}

// labelsOfLink is like linkLabels, for a link that has been looked up.
func (c *Coordinator) labelsOfLink(l *link.Link) []string {
	if !c.q.SelectsLink(l) {
		return nil
	}
	return c.q.labelsFor(l)
}

// runLocal runs the query on a dataset of this node, including its portion of the costs.
func (c *Coordinator) runLocal(ctx context.Context, dataset string, e Engine, plan *costPlan) (*reports.Result, error) {
	q := reports.Query{Since: c.q.Since, Until: c.q.Until, By: c.q.clickDim, Filters: c.q.filters, Sample: c.q.Sample, Costs: plan.forDataset(dataset)}
	q.SkipConversions = c.hasLedger
	if c.q.linkDim != "" || c.q.filtersLinks() {
		q.Labels = c.linkLabels
	}
	if c.q.clickDim == reports.ByPartner || slices.ContainsFunc(c.q.filters, func(f reports.Filter) bool { return f.Dimension == reports.ByPartner }) {
		q.Partners = c.partnerRules()
	}
	if c.q.timeDim != "" {
		q.Step = bucketFunc(c.q.timeDim, c.q.Zone)
	}
	return e.Report(ctx, q)
}

// Run executes the query on all datasets and returns the merged report. It fails if there is no
// result for this node's own dataset. Other nodes without a result are listed in the report's
// MissingNodes.
func (c *Coordinator) Run(ctx context.Context) (*api.Report, error) {
	state, err := c.cfg.Ledger.AwaitLedger(ctx)
	if err != nil {
		return nil, err
	}
	c.hasLedger = state == conversions.LedgerComplete
	plan, err := c.planCosts()
	if err != nil {
		return nil, err
	}
	responses, err := c.broadcast(plan, reportTimeout, func(ctx context.Context, dataset string, e Engine) (any, error) {
		return c.runLocal(ctx, dataset, e, plan)
	})
	if err != nil {
		return nil, err
	}
	report := &api.Report{By: c.q.by, From: c.q.Since, To: c.q.Until.UTC(), TZ: c.q.Zone.String(), Gaps: []api.ReportGap{}, MissingNodes: []string{}, Warnings: []string{}, Notices: []string{}}
	var results []*reports.Result
	for i := range responses {
		resp := &responses[i]
		report.Gaps = append(report.Gaps, resp.GapsIn(c.q.Since, c.q.Until)...)
		result, ok := Decode(resp, reports.ParseResult)
		if !ok {
			if len(resp.Sources) > 0 {
				report.MissingNodes = append(report.MissingNodes, resp.Node)
			}
			continue
		}
		results = append(results, result)
		if result.From.After(c.q.Since) && (report.Since == nil || result.From.After(*report.Since)) {
			report.Since = &result.From
		}
		for _, gap := range result.Gaps {
			report.Gaps = append(report.Gaps, api.ReportGap{Node: resp.Node, From: gap.From, To: gap.To})
		}
		if !result.CostsFrom.IsZero() && !c.q.forPartner() {
			report.Warnings = append(report.Warnings, fmt.Sprintf("the cost parameters of node %s's clicks %s are missing", resp.Node, api.Period(c.q.Since, result.CostsFrom)))
		}
		report.Behind += result.Behind
	}
	if c.q.Binding.Empty() { // The list covers all links.
		report.SubIDs = reports.SubIDs(results)
	}
	if plan != nil && plan.unmatched != nil {
		results = append(results, plan.unmatched)
	}
	if results, err = c.addLedger(ctx, results, plan, report); err != nil {
		return nil, err
	}
	if results, err = c.addEarnings(ctx, results, report); err != nil {
		return nil, err
	}
	rows, total := reports.Merge(results)
	plan.round([]reports.Row{total})
	if report.Splits, err = c.splits(rows, len(report.MissingNodes)+len(report.Gaps) == 0 && report.Since == nil); err != nil {
		return nil, err
	}
	report.Total, report.Rows = c.rowCounts(&total), c.buildRows(rows, plan)
	report.Explain()
	if c.q.Extended {
		report.Notices = append(report.Notices, fmt.Sprintf("the report covers the period %s, because it counts whole %ss and ends with a whole quarter hour",
			api.Period(report.From, report.To), cmp.Or(c.q.timeDim, "hour")))
	}
	return report, nil
}

// Compare runs the query for the period that [Query.ParseCompare] set, and adds the counts to report,
// which must come from [Coordinator.Run]. Reports grouped by time get only the previous total.
func (c *Coordinator) Compare(ctx context.Context, report *api.Report) error {
	prev := *c
	prev.q.Since, prev.q.Until = c.q.previousPeriod()
	if c.q.timeDim == "" { // time buckets have no counterpart in the previous period
		prev.keepRows = map[string]bool{}
		for i := range report.Rows {
			prev.keepRows[rowKey(report.Rows[i].Values)] = true
		}
	}
	prevReport, err := prev.Run(ctx)
	if err != nil {
		return err
	}
	report.Previous = &prevReport.Total
	for _, warning := range prevReport.Warnings {
		if !slices.Contains(report.Warnings, warning) {
			report.Warnings = append(report.Warnings, "in the previous period, "+warning)
		}
	}
	if prev.keepRows == nil {
		return nil
	}
	rows := map[string]*api.ReportCounts{}
	for i := range prevReport.Rows {
		rows[rowKey(prevReport.Rows[i].Values)] = &prevReport.Rows[i].ReportCounts
	}
	for i := range report.Rows {
		row := &report.Rows[i]
		if row.Previous = rows[rowKey(row.Values)]; row.Previous == nil {
			row.Previous = new(api.ReportCounts)
			*row.Previous = c.rowCounts(&reports.Row{Summary: new(stats.Tally).Summary()})
		}
	}
	return nil
}

// partnerRules returns the rules that assign clicks to partners. Each click counts for the first
// partner that matches. A partner's token does not learn the names of other partners.
func (c *Coordinator) partnerRules() (rules reports.Partners) {
	entries := c.cfg.Partners.Partners()
	own := ownPartners(c.cfg.Partners, c.q.Binding)
	for _, e := range partners.Ranked(entries) {
		if e.Value.SelectsClicks() && (len(own) == 0 || slices.Contains(own, e.Name) || c.q.forPartner()) {
			rules.Names = append(rules.Names, e.Name)
		}
	}
	byLink := false
	for _, name := range rules.Names {
		partner := entries[name].Value
		rules.Params = append(rules.Params, partner.Params)
		byLink = byLink || len(partner.Links)+len(partner.Tags) > 0
	}
	if names := slices.Clone(rules.Names); byLink {
		rules.Links = func(number uint64) []byte {
			l, err := c.cfg.Store.LinkByNumber(number)
			if err != nil { // the link was deleted
				l = &link.Link{}
			}
			matches := make([]byte, len(names))
			for i, name := range names {
				partner := entries[name].Value
				matches[i] = byte(boolToInt(partner.MatchesLink(l)))
			}
			return matches
		}
	}
	// For a token that is bound to a partner, the other partners still claim their clicks, but under
	// names that no filter can match. Filters ignore case, and partners' names may differ only in case.
	for i, name := range rules.Names {
		if c.q.forPartner() && name != c.q.Binding.Partner {
			rules.Names[i] = "#" + strconv.Itoa(i)
		}
	}
	return rules
}
