package reporting

import (
	"context"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"turnout/api"
	"turnout/clicklog/dimension"
	"turnout/clicklog/reports"
	"turnout/sales/state/conversions"
)

// paidTraffic decides which conversions came from clicks that were paid for. The ledger's postings have
// neither the time nor the cost of their clicks. A conversion therefore counts if its link and parameters
// match a cost of the report's period, unless it is older than the first such cost.
type paidTraffic struct {
	sets   map[string]*paidSet // by the names of their conditions
	starts []time.Time         // all times in the sets, sorted by restrict
}

// A paidSet holds the costs that have conditions on the same dimensions.
type paidSet struct {
	byLink     bool
	dimensions []string
	since      map[string]time.Time // the start of the first cost, by paidKey
}

// paidKey returns the key for a link's label and the values of a set's dimensions.
func paidKey(link string, values []string) string {
	return link + "\x00" + strings.ToLower(rowKey(values))
}

// add records that the clicks of a link that match filters were paid for from the given time. An empty link
// stands for all links.
func (t *paidTraffic) add(link string, filters []reports.Filter, from time.Time) {
	var names, values []string
	for _, f := range filters {
		names, values = append(names, f.Dimension), append(values, f.Value)
	}
	name := strconv.FormatBool(link != "") + rowKey(names)
	if t.sets[name] == nil {
		t.sets[name] = &paidSet{byLink: link != "", dimensions: names, since: map[string]time.Time{}}
	}
	set, key := t.sets[name], paidKey(link, values)
	if since, ok := set.since[key]; !ok || from.Before(since) {
		set.since[key] = from
		t.starts = append(t.starts, from)
	}
}

// findPaidTraffic returns the traffic that has costs in the report's period. results are those of the datasets.
func (c *Coordinator) findPaidTraffic(results []*reports.Result, plan *costPlan, report *api.Report) (*paidTraffic, error) {
	list, err := c.cfg.Costs(c.q.Since, c.q.Until)
	if err != nil {
		return nil, err
	}
	t := &paidTraffic{sets: map[string]*paidSet{}}
	linkName, parameters := c.linkNamer(), dimension.Parameters()
	for i := range list {
		if !list[i].Signed().IsPositive() {
			continue
		}
		cost := costSelector(&list[i])
		for _, name := range parameters {
			if cost.Exact && !slices.ContainsFunc(cost.Filters, func(f reports.Filter) bool { return f.Dimension == name }) {
				cost.Filters = append(cost.Filters, reports.Filter{Dimension: name})
			}
		}
		t.add(linkName(cost.Link), cost.Filters, cost.From)
	}
	if slices.ContainsFunc(results, (*reports.Result).HasCostParameters) {
		err = c.addCostParameters(t, plan, report)
	}
	return t, err
}

// linkNamer returns a caching function that returns a link's label in a report by link, or "" for the number 0.
func (c *Coordinator) linkNamer() func(number uint64) string {
	all := Coordinator{cfg: c.cfg, q: Query{linkDim: "link"}}
	names := map[uint64]string{0: ""}
	return func(number uint64) string {
		if _, ok := names[number]; !ok {
			names[number] = all.linkLabels(number)[0]
		}
		return names[number]
	}
}

// addCostParameters adds to t each combination of a link and a campaign that had clicks with the parameter
// cost. It runs another report to find them.
func (c *Coordinator) addCostParameters(t *paidTraffic, plan *costPlan, report *api.Report) error {
	search, campaign := *c, dimension.UTMCampaign.Name()
	search.q.by = []string{"link", campaign}
	search.q.timeDim = ""
	search.q.linkDim = "link"
	search.q.clickDim = campaign
	responses, err := search.broadcast(plan, reportTimeout, func(ctx context.Context, dataset string, e Engine) (any, error) {
		return search.runLocal(ctx, dataset, e, plan)
	})
	if err != nil {
		return err
	}
	var results []*reports.Result
	complete := true
	for i := range responses {
		if result, ok := Decode(&responses[i], reports.ParseResult); ok {
			results = append(results, result)
		} else if len(responses[i].Sources) > 0 {
			complete = false
		}
	}
	rows, _ := reports.Merge(results)
	for _, row := range rows {
		switch value, link, _ := strings.Cut(row.Label, "\x00"); {
		case !row.Cost.IsPositive():
		case row.Label == reports.Other:
			complete = false
		default:
			t.add(link, []reports.Filter{{Dimension: campaign, Value: strings.TrimPrefix(value, reports.None)}}, c.q.Since)
		}
	}
	if !complete {
		report.Warnings = append(report.Warnings, "sales may be missing, because not all links and campaigns with cost parameters could be listed")
	}
	return nil
}

// restrict extends the query of g by what t needs to know, and returns a selector that passes only the
// conversions of paid traffic on to g.
func (t *paidTraffic) restrict(g *grouping) conversions.Selector {
	dimensions := map[string]*groupedDimension{}
	for _, set := range t.sets {
		g.query.ByLink = g.query.ByLink || set.byLink
		for _, name := range set.dimensions {
			if dimensions[name] == nil {
				dimensions[name] = g.addDimension(name, "")
			}
		}
	}
	// The report's steps are divided wherever a cost begins.
	step := g.query.Step
	if step == nil {
		step = func(time.Time) time.Time { return time.Unix(0, 0) }
	}
	slices.SortFunc(t.starts, time.Time.Compare)
	g.query.Step = func(at time.Time) time.Time {
		start := step(at)
		if i := sort.Search(len(t.starts), func(i int) bool { return t.starts[i].After(at) }); i > 0 && t.starts[i-1].After(start) {
			return t.starts[i-1]
		}
		return start
	}
	linkName := g.linkNamer()
	return func(dst []*conversions.Totals, p *conversions.Group) []*conversions.Totals {
		for _, set := range t.sets {
			if p.HasClick() && set.matches(p, dimensions, linkName) {
				p.Step = step(time.Unix(p.Step, 0)).Unix()
				return g.selectTotals(dst, p)
			}
		}
		return dst
	}
}

// matches reports whether one of the costs in s applies to the conversions of p.
func (s *paidSet) matches(p *conversions.Group, dimensions map[string]*groupedDimension, linkName func(uint64) string) bool {
	var link string
	if s.byLink {
		link = linkName(p.Link())
	}
	values := make([]string, len(s.dimensions))
	for i, name := range s.dimensions {
		value, instead := dimensions[name].value(p)
		if instead != "" {
			return false
		}
		values[i] = string(value)
	}
	since, ok := s.since[paidKey(link, values)]
	return ok && p.Step >= since.Unix()
}
