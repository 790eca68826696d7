package reporting

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// significanceLevel is the p-value below which a split's leader is significantly better.
const significanceLevel = 0.05

// splits compares the variants of each split in a report by variant. That needs the rows of each link
// separately, so the report must be by link as well, or be restricted to one link by its slug. If
// complete is false, no result is significant. Renewals are left out, because the test needs independent sales.
func (c *Coordinator) splits(rows []reports.Row, complete bool) (list []api.SplitResult, err error) {
	if c.q.clickDim != "variant" || c.q.linkDim != "link" && (c.q.linkDim != "" || len(c.q.Slugs) != 1) {
		return nil, nil
	}
	counts := map[string]map[int]api.VariantResult{} // by link label and variant ID
	for i := range rows {
		row := &rows[i]
		complete = complete && row.Label != reports.Other // It may have clicks of any variant.
		value, label, _ := strings.Cut(row.Label, "\x00")
		id, err := strconv.Atoi(value)
		if err != nil {
			continue
		}
		if counts[label] == nil {
			counts[label] = map[int]api.VariantResult{}
		}
		v := counts[label][id]
		counts[label][id] = api.VariantResult{ID: id, Removed: true, Clicks: v.Clicks + row.Clicks, Sales: v.Sales + row.Sales - row.ExtraSales}
	}
	for _, label := range slices.Sorted(maps.Keys(counts)) {
		links, err := c.linksLabeled(label)
		if err != nil {
			return nil, err
		}
		if len(links) == 1 {
			list = append(list, compareVariants(links[0], counts[label], complete))
		}
	}
	return list, nil
}

// linksLabeled returns the links that are counted under a label of the link dimension. The empty label
// stands for the links with the query's slug.
func (c *Coordinator) linksLabeled(label string) (links []*link.Link, err error) {
	if label == "" {
		for _, prefix := range slices.Compact([]string{c.q.Slugs[0], cmp.Or(strings.TrimPrefix(c.q.Slugs[0], "/"), "/")}) {
			for q, more := (raftstore.ListQuery{Domain: c.q.Domain, Prefix: prefix, WholeSlug: true, Limit: 1000}), true; more; more = q.Cursor != "" {
				page, err := c.cfg.Store.List(q)
				if err != nil {
					return nil, err
				}
				links, q.Cursor = append(links, page.Links...), page.NextCursor
			}
		}
	} else {
		host, slug, _ := strings.Cut(label, "/")
		for _, match := range []link.Match{link.Exact, link.Prefix, link.Regex} {
			for _, key := range []link.Key{{Domain: link.AnyDomain, Match: match, Slug: label}, {Domain: host, Match: match, Slug: slug}} {
				if l, err := c.cfg.Store.Get(key); err == nil && linkLabel(l) == label {
					links = append(links, l)
				}
			}
		}
	}
	return slices.DeleteFunc(links, func(l *link.Link) bool { return !c.q.SelectsLink(l) }), nil
}

// compareVariants names the variants of l, and tests whether the one with the most sales per click is
// better than each of the others. Variants that were removed or have no clicks are not compared.
func compareVariants(l *link.Link, counts map[int]api.VariantResult, complete bool) api.SplitResult {
	result := api.SplitResult{Link: linkLabel(l), Test: "binomial-bonferroni"}
	for i, variant := range l.Split {
		v := counts[l.VariantID(i)]
		v.ID = l.VariantID(i)
		v.Name = variant.Name
		v.Removed = false
		counts[v.ID] = v
	}
	var compared []api.VariantResult
	for _, id := range slices.Sorted(maps.Keys(counts)) {
		v := counts[id]
		if v.Clicks > 0 && v.Sales >= 0 {
			v.SalesPerClick = ratio(fromInt(v.Sales), fromInt(v.Clicks))
		}
		if !v.Removed && v.Clicks > 0 {
			compared, complete = append(compared, v), complete && v.Sales >= 0
		}
		result.Variants = append(result.Variants, v)
	}
	rate := func(v api.VariantResult) float64 { return float64(v.Sales) / float64(v.Clicks) }
	slices.SortFunc(compared, func(a, b api.VariantResult) int { return cmp.Compare(rate(b), rate(a)) })
	if len(compared) < 2 || rate(compared[0]) == rate(compared[1]) {
		return result
	}
	leader, worst := compared[0], 0.0
	result.Leader = &leader.ID
	if !complete {
		return result
	}
	for _, v := range compared[1:] {
		// If both variants sell equally well, each sale falls to the leader in proportion to its clicks.
		share := float64(leader.Clicks) / float64(leader.Clicks+v.Clicks)
		worst = max(worst, 2*binomialTail(leader.Sales, leader.Sales+v.Sales, share))
	}
	// The leader was picked after seeing the data, so the correction is for all pairs of variants.
	pairs := len(compared) * (len(compared) - 1) / 2
	p := min(worst*float64(pairs), 1)
	result.PValue, result.Significant = new(math.Round(p*1e6)/1e6), p < significanceLevel
	return result
}

// binomialTail returns the probability of at least k successes in n trials that each succeed with
// probability p. k must be at least n·p, and p must be strictly between 0 and 1.
func binomialTail(k, n int64, p float64) (sum float64) {
	logFactorial := func(n int64) float64 { v, _ := math.Lgamma(float64(n + 1)); return v }
	term := math.Exp(logFactorial(n) - logFactorial(k) - logFactorial(n-k) + float64(k)*math.Log(p) + float64(n-k)*math.Log1p(-p))
	for ; k <= n && sum+term > sum; k++ {
		sum += term
		term *= float64(n-k) / float64(k+1) * p / (1 - p)
	}
	return sum
}
