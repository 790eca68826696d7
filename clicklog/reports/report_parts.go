package reports

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"turnout/clicklog/dimension"
	"turnout/clicklog/reports/columns"
	"turnout/clicklog/stats"
)

// addPart adds the clicks, conversions and visitors of p to the report. Once the report exceeds
// MaxRows rows, addPart records only the size of each row; see startRanking.
func (r *report) addPart(p *columns.Part) error {
	s, err := r.plan(p)
	if err != nil {
		return err
	}
	for id := dimension.Sub1; id <= dimension.LastSub; id++ {
		if p.Varies(id.Name()) {
			r.subIDs |= 1 << (id - dimension.Sub1)
		}
	}
	aggregated, err := r.aggregate(s)
	if err != nil {
		return err
	}
	// Read the conversions before counting, so that a read error doesn't leave the part half
	// counted.
	var notes []columns.Note
	if !r.q.SkipConversions {
		if notes, err = s.Notes(); err != nil {
			return err
		}
	}
	if err := r.addCounts(aggregated); err != nil {
		return err
	}
	if err := r.addConversions(s, notes); err != nil {
		return err
	}
	if r.selected == nil && r.ranking == nil && (len(r.rows) > MaxRows || r.registry.len() > MaxRows) {
		r.startRanking()
	}
	if r.ranking != nil {
		return nil
	}
	return r.addVisitors(s)
}

// aggregate merges equivalent rows of the part and returns a plan for scanning the merged rows. The
// counts are unchanged. It returns s itself if the part can't be aggregated.
func (r *report) aggregate(s *scanPlan) (*scanPlan, error) {
	if name, ok := r.singleColumn(s); ok {
		totals, err := s.Totals(name)
		if err != nil {
			return nil, err
		}
		if totals != nil {
			aggregated, err := r.plan(totals)
			if err == nil {
				aggregated.groups = s.groups
			}
			return aggregated, err
		}
	}
	var by partitions
	s.partition(&by)
	grouped, replaced, err := s.Group(by, true)
	if grouped == nil {
		return s, err
	}
	return s.remap(grouped, replaced), nil
}

// singleColumn reports whether the result for this part depends on at most one column besides the
// code column. If so, it returns the name of that column.
func (r *report) singleColumn(s *scanPlan) (string, bool) {
	// If no column affects the report, any column's totals will do, so default to the time column.
	column := columns.Slots
	found := !s.singleStep
	use := func(name string) bool {
		if !s.Varies(name) || found && name == column {
			return true
		}
		conflict := found
		column, found = name, true
		return !conflict
	}
	dimensions := []string{r.q.By}
	for _, f := range r.q.Filters {
		dimensions = append(dimensions, f.Dimension)
	}
	for _, name := range dimensions {
		if name != ByPartner {
			if !use(name) {
				return "", false
			}
			continue
		}
		for _, name := range r.partners.columns {
			if !use(name) {
				return "", false
			}
		}
	}
	return column, r.q.Labels == nil || use(columns.Links)
}

// addConversions adds the conversions in notes to the report. Some dimensions of a conversion's
// click may be unknown. Filters on such a dimension never match, and grouping by it puts the
// conversion under Unknown.
func (r *report) addConversions(s *scanPlan, notes []columns.Note) error {
	var delta stats.Tally
	for _, n := range notes {
		if len(n.Body) == 0 {
			return fmt.Errorf("%w: a conversion", stats.ErrCorrupt)
		}
		unknown := func(name string) bool {
			return n.Body[0] == unknownClick || n.Body[0] == shortClick && dimension.Named(name).Long
		}
		keys := s.groupKeys(n.Row)
		if len(keys) == 0 || slices.ContainsFunc(r.q.Filters, func(f Filter) bool { return unknown(f.Dimension) }) {
			continue
		}
		if err := delta.Decode(n.Body[1:]); err != nil {
			return err
		}
		for _, key := range keys {
			k := s.rowKeyOf(key)
			if r.q.By != "" && unknown(r.q.By) {
				_, label, _ := strings.Cut(k.label, "\x00")
				k.label = JoinLabel(Unknown, label)
			}
			if r.ranking == nil {
				r.visibleRow(k).Merge(&delta)
			} else {
				r.ranking.add(hashKey(k), 0)
			}
		}
		r.total.Merge(&delta)
	}
	return nil
}

// addVisitors adds the sampled visitors of the part to the visitor sets of their rows. It must be
// called after addCounts, which finds the rows.
func (r *report) addVisitors(s *scanPlan) error {
	visitors, err := s.Visitors(r.q.Sample)
	if err != nil {
		return err
	}
	s.rows = len(visitors)
	s.scan(func(b block) {
		if len(r.visitorBuffer.rows) > maxBufferedVisitors {
			r.visitorBuffer.flush(r.registry)
		}
		for i, group := range b.groups {
			if visitor := visitors[b.row+i]; group >= 0 && visitor != 0 {
				r.visitorBuffer.add(s.groups.rows[group]-1, visitor)
			}
		}
	})
	return nil
}

// addCounts adds the part's clicks and their cost parameters to the report.
func (r *report) addCounts(s *scanPlan) error {
	codes, err := s.Column(columns.Codes)
	if err != nil {
		return err
	}
	costs, err := newParamCosts(s, codes, r.ranking == nil)
	if err != nil {
		return err
	}
	var ids [blockRows]uint32
	numCodes := 1 << codes.Width
	// counts is indexed by group and code ID, and total by code ID.
	counts, total := r.countBuffer[:0], make([]uint32, numCodes)
	s.scan(func(b block) {
		counts = append(counts, make([]uint32, s.groups.n*numCodes-len(counts))...)
		ids := ids[:len(b.groups)]
		codes.Fill(ids, b.row)
		for i, group := range b.groups {
			if group < 0 {
				continue
			}
			weight := uint32(1)
			if s.Weights != nil {
				weight = s.Weights[b.row+i]
			}
			counts[int(group)*numCodes+int(ids[i])] += weight
			if !b.repeat {
				total[ids[i]] += weight
			}
		}
		costs.add(b, ids, s.groups.n)
	})
	r.countBuffer = counts
	r.addGroups(s, codes, counts, costs)
	addCodes(r.total.ClickCounts(), codes.Numbers, total)
	r.total.cost.Add(&r.total.cost, big.NewInt(costs.total))
	return nil
}

// addGroups adds the counts and costs of each group to the group's report row. If the report has
// too many rows, it adds only the group's size to r.ranking.
func (r *report) addGroups(s *scanPlan, codes *columns.Column, counts []uint32, costs *paramCosts) {
	numCodes := 1 << codes.Width
	isClick := make([]bool, numCodes)
	for i, code := range codes.Numbers {
		isClick[i] = columns.Code(code) != columns.NoteCode
	}
	groups := make([]int, 0, s.groups.n) // groups that have at least one click record
	for group := range s.groups.n {
		for code, n := range counts[group*numCodes:][:numCodes] {
			if n > 0 && isClick[code] {
				groups = append(groups, group)
				break
			}
		}
	}
	s.groups.rows = make([]uint32, s.groups.n)
	var hashes [prefetchBatch]uint64
	for batch := range slices.Chunk(groups, prefetchBatch) {
		for i, group := range batch {
			hashes[i] = hashKey(s.rowKey(group))
		}
		if r.ranking != nil {
			r.ranking.prefetch(hashes[:len(batch)])
			for i, group := range batch {
				var sum stats.ClickCounts
				addCodes(&sum, codes.Numbers, counts[group*numCodes:])
				r.ranking.add(hashes[i], sizeOf(&sum))
			}
			continue
		}
		r.findRows(s, batch, hashes[:len(batch)])
		for _, group := range batch {
			row := s.groups.rows[group] - 1
			addCodes(&r.counts[row], codes.Numbers, counts[group*numCodes:])
			if cost := costs.of(group); cost != 0 {
				r.addCost(row, uint128{low: uint64(cost)})
			}
		}
	}
}

// addCodes adds click counts to t. counts[i] is the number of rows whose code is codes[i].
// Conversions are ignored.
func addCodes(t *stats.ClickCounts, codes []uint64, counts []uint32) {
	for i, code := range codes {
		if code := columns.Code(code); counts[i] > 0 && code != columns.NoteCode {
			t.Add(code.Kind(), code.Verdict(), code.TurnedAway(), int64(counts[i]))
		}
	}
}

// paramCosts sums the clicks' "cost" query parameters by group. Invalid clicks are included,
// because they were paid for too.
type paramCosts struct {
	totals   []int64         // cost of each row, if the part is aggregated
	column   *columns.Column // cost column, or nil if it is not needed or empty
	prices   []int64         // price in billionths, by value ID
	billable []bool          // whether a row has a cost, by code ID
	groups   []int64
	total    int64
	ids      [blockRows]uint32
}

// newParamCosts returns a paramCosts for the plan's part. It reads the part's cost column only if
// readColumn is true and the part is not aggregated.
func newParamCosts(plan *scanPlan, codes *columns.Column, readColumn bool) (*paramCosts, error) {
	if plan.Weights != nil || !readColumn {
		return &paramCosts{totals: plan.Costs}, nil
	}
	column, err := plan.Column(columns.Cost)
	if err != nil || column.Width == 0 {
		return &paramCosts{}, err
	}
	return &paramCosts{column: column, prices: column.Prices(), billable: codes.Billable()}, nil
}

// add adds the costs of the rows in b. codes holds the rows' code IDs, and groups is the current
// number of groups.
func (c *paramCosts) add(b block, codes []uint32, groups int) {
	if c.column == nil && c.totals == nil {
		return
	}
	c.groups = append(c.groups, make([]int64, groups-len(c.groups))...)
	ids := c.ids[:len(codes)]
	if c.column != nil {
		c.column.Fill(ids, b.row)
	}
	for i, group := range b.groups {
		cost := int64(0)
		switch {
		case group < 0:
			continue
		case c.totals != nil:
			cost = c.totals[b.row+i]
		case c.billable[codes[i]]:
			cost = c.prices[ids[i]]
		}
		c.groups[group] += cost
		if !b.repeat {
			c.total += cost
		}
	}
}

// of returns the cost of a group in billionths.
func (c *paramCosts) of(group int) int64 {
	if group < len(c.groups) {
		return c.groups[group]
	}
	return 0
}
