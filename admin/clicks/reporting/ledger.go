package reporting

import (
	"bytes"
	"context"
	"time"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/clicklog/reports/columns"
	"turnout/clicklog/stats"
	"turnout/sales/state/conversions"
)

// Ledger is the part of a [Store] that reads the ledger of conversions.
//
// Until the ledger is complete, reports and stats use the conversions that each node has counted from
// its own click log. Those counts lack the pending revenue.
type Ledger interface {
	AwaitLedger(ctx context.Context) (conversions.LedgerState, error)
	SumPostings(ctx context.Context, q conversions.PostingQuery, selector conversions.Selector) error
}

// addLedger replaces the conversions in results with those in the ledger, if the ledger is complete.
func (c *Coordinator) addLedger(ctx context.Context, results []*reports.Result, plan *costPlan, report *api.Report) ([]*reports.Result, error) {
	if !c.hasLedger {
		if c.q.PaidSales {
			report.Warnings = append(report.Warnings, "the sales of unpaid traffic can't be left out until the upgrade has moved all sales into the ledger")
		}
		return results, nil
	}
	g := c.newGrouping(results)
	selector := g.selectTotals
	if c.q.PaidSales {
		paid, err := c.findPaidTraffic(results, plan, report)
		if err != nil {
			return nil, err
		}
		selector = paid.restrict(g)
	}
	if err := c.cfg.Ledger.SumPostings(ctx, g.query, selector); err != nil {
		return nil, err
	}
	var rows []reports.ConversionRow
	for step, labels := range g.rows {
		for label, t := range labels {
			if t != nil {
				rows = append(rows, t.row(label, step))
			}
		}
	}
	return reports.ReplaceConversions(results, rows, g.total.row("", 0)), nil
}

// rowSums holds the sum of a row's conversions, and the sums for its [reports.Subtotals].
type rowSums struct {
	all, coupon conversions.Totals
	// A conversion is in at most one of these. uncounted has those whose click the row doesn't count.
	uncounted, renewals conversions.Totals
}

// appendTo appends the sums that receive the postings of p to dst. byPartner is true if the row counts
// only the clicks of p's partner.
func (s *rowSums) appendTo(dst []*conversions.Totals, p *conversions.Group, byPartner bool) []*conversions.Totals {
	dst = append(dst, &s.all)
	if p.ByCoupon() {
		dst = append(dst, &s.coupon)
	}
	switch {
	case !p.HasClick() || p.Invalid() || byPartner && p.ByCoupon():
		return append(dst, &s.uncounted)
	case p.Renewal():
		return append(dst, &s.renewals)
	}
	return dst
}

func (s *rowSums) row(label string, step int64) reports.ConversionRow {
	count := func(t *conversions.Totals) int64 { return t.Count(conversions.Lead) + t.Count(conversions.Sale) }
	return reports.ConversionRow{
		Label: label, Step: step, Conversions: conversionsOf(&s.all), Pending: s.all.Pending(), Commission: s.all.Commission(),
		Subtotals: reports.Subtotals{
			CouponConversions: count(&s.coupon), ExtraConversions: count(&s.uncounted) + count(&s.renewals),
			ExtraSales: s.uncounted.Count(conversions.Sale) + s.renewals.Count(conversions.Sale), ExtraRevenue: s.uncounted.Revenue(),
		},
	}
}

func conversionsOf(t *conversions.Totals) stats.Conversions {
	return stats.Conversions{Leads: t.Count(conversions.Lead), Sales: t.Count(conversions.Sale), Rejected: t.Count(conversions.Rejected), Revenue: t.Revenue()}
}

// maxLedgerRows limits the number of rows that have conversions but no listed clicks. Further
// conversions without such clicks are summed in the row [reports.Other].
const maxLedgerRows = 5 * reports.MaxRows

// A grouping sums postings into the rows of a report.
type grouping struct {
	*Coordinator
	query     conversions.PostingQuery
	viewer    *conversions.Viewer
	by        *groupedDimension // nil if the report has no click dimension
	filters   []*groupedDimension
	ofPartner bool // one of the filters selects a partner

	// rows holds the sums by step and label. The sum is nil for a row that so far has only clicks.
	rows  map[int64]map[string]*rowSums
	added int // number of rows without clicks
	total rowSums

	labels map[uint64][]string // cached results of linkLabels
	label  []byte
}

// A groupedDimension reads one attribute of the clicks from groups of postings.
type groupedDimension struct {
	index   int // in [conversions.Group.Values]
	known   [conversions.ClickKnown + 1]bool
	partner bool   // the dimension is the partner, which a conversion can have without a click
	wanted  []byte // the value that a filter requires
}

// addDimension adds the named dimension to g.query.
func (g *grouping) addDimension(name, wanted string) *groupedDimension {
	d := &groupedDimension{index: len(g.query.Dimensions), wanted: []byte(wanted)}
	for state := range d.known {
		d.known[state] = conversions.ClickState(state).Knows(name)
	}
	if d.partner = name == reports.ByPartner; d.partner {
		name = conversions.PartnerDimension
	}
	g.query.Dimensions = append(g.query.Dimensions, name)
	return d
}

// value returns the value of p in d. If there is none, it returns the label to use instead.
func (d *groupedDimension) value(p *conversions.Group) (value []byte, instead string) {
	switch value = p.Values[d.index]; {
	case len(value) > 0:
	case !p.HasClick() && !d.partner:
		return nil, noClickLabel(p)
	case !d.known[p.Click()]:
		return nil, reports.Unknown
	}
	return value, ""
}

// noClickLabel returns the value that reports show for conversions without a click.
func noClickLabel(p *conversions.Group) string {
	if p.ByCoupon() {
		return couponValue
	}
	return noClickValue
}

// newGrouping returns a grouping for the query. The rows in results are never summed as "other".
func (c *Coordinator) newGrouping(results []*reports.Result) *grouping {
	// Like a click, a conversion is in the period if its quarter hour begins in the period.
	roundUp := func(t time.Time) time.Time { return t.Add(columns.SlotLength - 1).Truncate(columns.SlotLength) }
	g := &grouping{
		Coordinator: c, viewer: NewViewer(c.cfg.Store, c.cfg.Partners, c.q.Binding),
		query: conversions.PostingQuery{Since: roundUp(c.q.Since), Until: roundUp(c.q.Until), ByLink: c.q.linkDim != "" || c.q.filtersLinks() || !c.q.Binding.Empty()},
		rows:  map[int64]map[string]*rowSums{}, labels: map[uint64][]string{},
	}
	switch {
	case g.viewer != nil: // Its conversions may be on links that the query no longer selects; see labelsOf.
		g.query.Partner = g.viewer.Partner
	case c.q.filtersLinks():
		g.query.Links = func(number uint64) bool { return g.cachedLabels(number) != nil }
	}
	if c.q.timeDim != "" {
		g.query.Step = bucketFunc(c.q.timeDim, c.q.Zone)
	}
	if c.q.clickDim != "" {
		g.by = g.addDimension(c.q.clickDim, "")
	}
	for _, f := range c.q.filters {
		g.filters = append(g.filters, g.addDimension(f.Dimension, f.Value))
		g.ofPartner = g.ofPartner || f.Dimension == reports.ByPartner
	}
	for _, result := range results {
		result.EachRow(func(label string, step int64) { g.step(step)[label] = nil })
	}
	return g
}

func (g *grouping) step(start int64) map[string]*rowSums {
	if g.rows[start] == nil {
		g.rows[start] = map[string]*rowSums{}
	}
	return g.rows[start]
}

// selectTotals implements [conversions.Selector].
func (g *grouping) selectTotals(dst []*conversions.Totals, p *conversions.Group) []*conversions.Totals {
	p.HideClick(g.viewer, g.query.Dimensions)
	for _, f := range g.filters {
		if value, instead := f.value(p); instead != "" || !bytes.EqualFold(value, f.wanted) {
			return dst
		}
	}
	labels := g.labelsOf(p)
	if len(labels) == 0 {
		return dst
	}
	if !p.HasClick() && p.Link() == 0 && g.q.linkDim != "" {
		labels = []string{noClickLabel(p)}
	}
	rows := g.step(p.Step)
	for _, label := range labels {
		g.label = g.appendLabel(g.label[:0], p, label)
		dst = g.row(rows).appendTo(dst, p, g.ofPartner || g.by != nil && g.by.partner)
	}
	return g.total.appendTo(dst, p, g.ofPartner)
}

// noLabel is the label of all links in a report that has no link dimension.
var noLabel = []string{""}

// labelsOf returns the labels of the group's link, or nil if the report excludes the group.
func (g *grouping) labelsOf(p *conversions.Group) []string {
	if !g.query.ByLink {
		return noLabel
	}
	if !p.VisibleTo(g.viewer) {
		return nil
	}
	labels := g.cachedLabels(p.Link())
	if labels != nil || g.viewer == nil || g.viewer.HasLink(p.Link()) {
		return labels
	}
	// The link has passed to someone else. Show it with the tags that it had at the time.
	l := g.viewer.Link(p.Link())
	if l == nil {
		return nil
	}
	former := *l
	former.Tags = p.Tags()
	return g.labelsOfLink(&former)
}

func (g *grouping) cachedLabels(number uint64) []string {
	labels, known := g.labels[number]
	if !known {
		labels = g.linkLabels(number)
		g.labels[number] = labels
	}
	return labels
}

// appendLabel appends the row label for p and a label of its link, like [reports.JoinLabel].
func (g *grouping) appendLabel(dst []byte, p *conversions.Group, label string) []byte {
	if g.by == nil {
		return append(dst, label...)
	}
	switch value, instead := g.by.value(p); {
	case instead != "":
		dst = append(dst, instead...)
	case string(value) == reports.Other:
		return append(dst, value...)
	case len(value) == 0 && label != "":
		dst = append(dst, reports.None...)
	default:
		dst = append(dst, value...)
	}
	if label == "" {
		return dst
	}
	return append(append(dst, 0), label...)
}

// row returns the sum for g.label in rows, which holds the sums of one step.
func (g *grouping) row(rows map[string]*rowSums) *rowSums {
	t, listed := rows[string(g.label)]
	if t != nil {
		return t
	}
	label := reports.Other
	if listed || g.added < maxLedgerRows {
		label = string(g.label)
	} else if t = rows[label]; t != nil {
		return t
	}
	if !listed {
		g.added++
	}
	t = new(rowSums)
	rows[label] = t
	return t
}

// AddLedgerToStats replaces the conversions in results, which hold the counts for q, with those in the
// ledger that viewer may see. It returns results unchanged if the ledger is not complete.
func AddLedgerToStats(ctx context.Context, ledger Ledger, viewer *conversions.Viewer, q stats.Query, until time.Time, results []*stats.Result) ([]*stats.Result, error) {
	if state, err := ledger.AwaitLedger(ctx); err != nil || state != conversions.LedgerComplete {
		return results, err
	}
	query := conversions.PostingQuery{Since: q.Since, Until: until, ByLink: true, Links: func(number uint64) bool { return number == q.Number }}
	switch q.Step {
	case stats.Hourly:
		query.Step = func(t time.Time) time.Time { return t.Truncate(time.Hour) }
	case stats.Daily:
		query.Step = func(t time.Time) time.Time { return t.Truncate(24 * time.Hour) }
	}
	sums := map[time.Time]*conversions.Totals{}
	if err := ledger.SumPostings(ctx, query, func(dst []*conversions.Totals, p *conversions.Group) []*conversions.Totals {
		if p.Link() != q.Number || !p.VisibleTo(viewer) {
			return dst
		}
		start := q.Since
		if query.Step != nil {
			start = time.Unix(p.Step, 0)
		}
		if sums[start] == nil {
			sums[start] = new(conversions.Totals)
		}
		return append(dst, sums[start])
	}); err != nil {
		return nil, err
	}
	steps := make(map[time.Time]stats.Conversions, len(sums))
	for start, t := range sums {
		steps[start] = conversionsOf(t)
	}
	return stats.ReplaceConversions(results, steps), nil
}
