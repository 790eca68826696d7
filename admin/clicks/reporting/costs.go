package reporting

import (
	"context"
	"encoding/json"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/clicklog/reports"
	"turnout/internal/money"
	"turnout/sales/state/costs"
)

// A costPlan describes the imported costs in a report's period and how they are divided among the
// datasets. The coordinator sends it to the other nodes as JSON, first to count the matching clicks
// and then to run the report.
type costPlan struct {
	// Count asks the node to count the clicks that match each cost instead of running the report.
	// It is set in the first of the two requests.
	Count bool        `json:"count"`
	Costs []costSplit `json:"costs"`

	unmatched *reports.Result // rows for the costs that match no click, or nil
	decimals  int             // decimal places to which divided costs are rounded
}

// A costSplit is a cost together with its division among the datasets.
type costSplit struct {
	reports.Cost
	Parts map[string]*big.Int `json:"parts,omitempty"` // each dataset's portion of the amount, by name
}

// forDataset returns the costs with their amounts set to the named dataset's portions. It returns
// nil if p is nil.
func (p *costPlan) forDataset(name string) []reports.Cost {
	if p == nil {
		return nil
	}
	list := make([]reports.Cost, len(p.Costs))
	for i, c := range p.Costs {
		list[i] = c.Cost
		list[i].Amount = c.Parts[name]
	}
	return list
}

// maxCostPlanBytes limits the size of an encoded costPlan. It allows more than 1 KiB per cost, even
// with the maximum number of costs (costs.MaxCosts).
const maxCostPlanBytes = 256 << 20

// planCosts loads the costs in the report's period and divides each among the datasets in
// proportion to their matching clicks. It returns nil if there are no costs that the caller may see.
func (c *Coordinator) planCosts() (*costPlan, error) {
	if c.q.forPartner() {
		return nil, nil
	}
	list, err := c.cfg.Costs(c.q.Since, c.q.Until)
	if err != nil || len(list) == 0 {
		return nil, err
	}
	plan := &costPlan{Count: true}
	for i := range list {
		plan.Costs = append(plan.Costs, costSplit{Cost: costSelector(&list[i])})
	}
	clicks, err := c.countClicks(plan)
	if err != nil {
		return nil, err
	}
	plan.Count, plan.decimals = false, minDecimals
	var rows, total []reports.CostRow
	kept := plan.Costs[:0]
	for i := range list {
		amount, decimals := scaledAmount(&list[i])
		plan.decimals = max(plan.decimals, decimals)
		split := plan.Costs[i]
		if split.Parts = splitAmount(amount, clicks, i); split.Parts != nil {
			kept = append(kept, split)
			continue
		}
		labels, step := c.unmatchedRow(&list[i], &split.Cost)
		row := reports.CostRow{Step: step, Currency: split.Currency, Amount: amount}
		for j, label := range labels {
			row.Label = label
			if j == 0 {
				total = append(total, row)
			}
			rows = append(rows, row)
		}
	}
	plan.Costs = kept
	if len(rows) > 0 {
		plan.unmatched = reports.ResultOfCosts(c.q.Sample, rows, total)
	}
	return plan, nil
}

// costSelector converts the conditions of a stored cost to the report engine's form, for selecting
// the matching clicks. The amount is left unset.
func costSelector(c *costs.Cost) reports.Cost {
	out := reports.Cost{From: c.From, To: c.To, Currency: c.Currency}
	for _, cond := range c.Conditions {
		switch cond.Name {
		case costs.Link:
			out.Link, _ = strconv.ParseUint(cond.Value, 10, 64) // validated when the cost was booked
		case costs.Only:
			out.Exact = true
		default:
			out.Filters = append(out.Filters, reports.Filter{Dimension: cond.Name, Value: cond.Value})
		}
	}
	return out
}

// countTimeout limits how long the coordinator waits for a node's click counts. It is shorter than
// reportTimeout because an unresponsive node delays the report twice, once for the counts and once
// for the result.
const countTimeout = 10 * time.Second

// countClicks returns, by dataset name, the number of clicks that match each cost in plan.
func (c *Coordinator) countClicks(plan *costPlan) (map[string][]int64, error) {
	responses, err := c.broadcast(plan, countTimeout, func(ctx context.Context, _ string, e Engine) (any, error) {
		return e.CountPaid(ctx, plan.forDataset(""))
	})
	if err != nil {
		return nil, err
	}
	parse := func(b []byte) (counts []int64, err error) {
		err = json.Unmarshal(b, &counts)
		return counts, err
	}
	clicks := map[string][]int64{}
	// A dataset without a response gets no portion of the costs.
	for i := range responses {
		if counts, ok := Decode(&responses[i], parse); ok && len(counts) == len(plan.Costs) {
			clicks[responses[i].Name] = counts
		}
	}
	return clicks, nil
}

// scaledAmount returns the amount of c as a fixed-point integer with reports.CostScale decimal
// places. It also returns the number of decimal places in the original amount.
func scaledAmount(c *costs.Cost) (amount *big.Int, decimals int) {
	d := c.Signed()
	return d.Shift(reports.CostScale).BigInt(), money.Scale(d)
}

// splitAmount divides amount among the datasets in proportion to their matching clicks. The argument
// cost is the index into each dataset's click counts. The dataset whose name sorts last receives the
// rounding remainder. splitAmount returns nil if no dataset has a matching click.
func splitAmount(amount *big.Int, clicks map[string][]int64, cost int) map[string]*big.Int {
	var total int64
	var datasets []string
	for dataset, counts := range clicks {
		if counts[cost] > 0 {
			total += counts[cost]
			datasets = append(datasets, dataset)
		}
	}
	if total == 0 {
		return nil
	}
	slices.Sort(datasets)
	parts, remainder := map[string]*big.Int{}, new(big.Int).Set(amount)
	for _, dataset := range datasets {
		part := new(big.Int).Mul(amount, big.NewInt(clicks[dataset][cost]))
		parts[dataset] = part.Quo(part, big.NewInt(total))
		remainder.Sub(remainder, part)
	}
	last := parts[datasets[len(datasets)-1]]
	last.Add(last, remainder)
	return parts
}

// unmatchedRow returns the row labels and the time bucket for a cost that matches no click. The
// labels come from the cost's own conditions, and a dimension without a condition is reported as
// unknown. No labels are returned if the query excludes the cost.
func (c *Coordinator) unmatchedRow(cost *costs.Cost, selector *reports.Cost) (labels []string, step time.Time) {
	middle, inPeriod := c.middleOf(cost)
	if !inPeriod {
		return nil, step
	}
	for _, f := range c.q.filters {
		if !slices.ContainsFunc(selector.Filters, func(g reports.Filter) bool { return g.Dimension == f.Dimension && strings.EqualFold(g.Value, f.Value) }) {
			return nil, step
		}
	}
	switch {
	case selector.Link != 0:
		labels = slices.Clone(c.linkLabels(selector.Link))
	case c.q.filtersLinks():
		return nil, step
	case c.q.linkDim != "":
		labels = []string{unknownValue}
	default:
		labels = []string{""}
	}
	if c.q.clickDim != "" {
		value := reports.Unknown
		for _, f := range selector.Filters {
			if f.Dimension == c.q.clickDim {
				value = f.Value
			}
		}
		for i := range labels {
			labels[i] = reports.JoinLabel(value, labels[i])
		}
	}
	if c.q.timeDim != "" {
		step = bucketFunc(c.q.timeDim, c.q.Zone)(middle)
	}
	return labels, step
}

// middleOf returns the time at which an amount for a whole day counts, and whether that is in the
// report's period.
func (c *Coordinator) middleOf(cost *costs.Cost) (middle time.Time, inPeriod bool) {
	middle = cost.From.Add(cost.To.Sub(cost.From) / 2) // noon falls on the same date in most other time zones
	if now := c.cfg.Now(); now.Before(middle) {
		middle = now
	}
	return middle, !middle.Before(c.q.Since) && middle.Before(c.q.Until)
}

// minDecimals is the minimum number of decimal places of a divided cost. More are used if an
// imported amount has more.
const minDecimals = 2

// round rounds the imported costs in rows to p.decimals places. It rounds the running total and
// gives each row the difference from the previous total, so that the rows add up to the rounded
// sum. It does nothing if p is nil.
func (p *costPlan) round(rows []reports.Row) {
	if p == nil {
		return
	}
	sums, prevRounded := map[string]money.Decimal{}, map[string]money.Decimal{}
	for i := range rows {
		for currency, amount := range rows[i].Paid {
			sums[currency] = sums[currency].Add(amount)
			rounded := sums[currency].Round(int32(p.decimals))
			rows[i].Paid[currency] = rounded.Sub(prevRounded[currency])
			prevRounded[currency] = rounded
		}
	}
}
