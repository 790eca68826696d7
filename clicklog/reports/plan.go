package reports

import (
	"math"
	"slices"
	"strings"

	"turnout/clicklog/reports/columns"
)

// A scanPlan describes how one part is filtered and grouped for a report.
//
// Each included row belongs to a group: a combination of dimension value, time step and link label.
// The group's key is
//
//	value + len(values)*(step + len(steps)*label)
//
// where value, step and label are indexes into the slices of those names. The plan precomputes one
// term of this sum for each value ID of each column, so that computing a row's key takes only
// lookups and additions. A negative key excludes the row.
type scanPlan struct {
	*columns.Part
	rows   int // number of rows to scan, starting at row 0
	values []string
	steps  []int64
	labels []string

	value   *columns.Column // column of Query.By, or nil
	slot    *columns.Column
	link    *columns.Column // nil if the query has no Labels
	filters []*columns.Column

	partners []*partnerColumn // the computed partner columns used by value and filters

	singleStep bool    // whether one time step of the query contains all rows
	slotTerms  []int64 // each slot ID's contribution to the group key
	// linkTerms[i][id] is the contribution to the group key from the i'th label of the link with
	// that ID.
	linkTerms [][]int64
	// filterTerms[i][id] is 0 if the value with that ID passes filter i, and the constant excluded
	// otherwise.
	filterTerms [][]int64

	groups *groupIndex
}

// excluded is added to a row's group key to make the key negative, which excludes the row from the
// report. Adding it more than twice would overflow, so partial sums are clamped to excluded.
const excluded = math.MinInt64 / 2

// plan returns the scanPlan for p.
func (r *report) plan(p *columns.Part) (s *scanPlan, err error) {
	s = &scanPlan{Part: p, rows: p.Rows, values: []string{""}, labels: []string{""}}
	column := func(name string) (col *columns.Column) {
		if err != nil {
			return nil
		}
		if name != ByPartner {
			col, err = p.Column(name)
			return col
		}
		f, partnerErr := r.newPartnerColumn(p)
		if err = partnerErr; err != nil {
			return nil
		}
		s.partners = append(s.partners, f)
		return f.column
	}
	if r.q.By != "" {
		s.value = column(r.q.By)
	}
	s.slot = column(columns.Slots)
	if r.q.Labels != nil {
		s.link = column(columns.Links)
	}
	for _, f := range r.q.Filters {
		s.filters = append(s.filters, column(f.Dimension))
	}
	if err != nil {
		return nil, err
	}
	if s.value != nil {
		s.values = s.value.Values
	}
	s.addSteps(r)
	if s.link != nil {
		s.addLabels(r)
	}
	for i, f := range r.q.Filters {
		terms := excludeAll(s.filters[i])
		for id, value := range s.filters[i].Values {
			if strings.EqualFold(value, f.Value) {
				terms[id] = 0
			}
		}
		s.filterTerms = append(s.filterTerms, terms)
	}
	s.groups = newGroupIndex(len(s.values) * len(s.steps) * len(s.labels))
	return s, nil
}

// excludeAll returns a table, indexed by the value IDs of c, in which every element is excluded.
func excludeAll(c *columns.Column) []int64 {
	terms := make([]int64, 1<<c.Width)
	for i := range terms {
		terms[i] = excluded
	}
	return terms
}

// addSteps computes s.steps and s.slotTerms. Slots outside the query's time range are excluded.
func (s *scanPlan) addSteps(r *report) {
	s.slotTerms, s.singleStep = excludeAll(s.slot), true
	known := map[int64]int64{}
	for id, slot := range s.slot.Numbers {
		at := columns.Slot(slot).Time()
		if !r.inRange(at) {
			s.singleStep = false
			continue
		}
		step := r.stepOf(at)
		term, ok := known[step]
		if !ok {
			term = int64(len(s.steps) * len(s.values))
			known[step] = term
			s.steps = append(s.steps, step)
		}
		s.singleStep = s.singleStep && term == 0
		s.slotTerms[id] = term
	}
}

// addLabels computes s.labels and s.linkTerms. It must be called after addSteps.
func (s *scanPlan) addLabels(r *report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.labels = nil
	known := map[string]int64{}
	for id, link := range s.link.Numbers {
		for i, label := range r.labelsOf(link) {
			term, ok := known[label]
			if !ok {
				term = int64(len(s.labels) * len(s.steps) * len(s.values))
				known[label] = term
				s.labels = append(s.labels, label)
			}
			if i == len(s.linkTerms) {
				s.linkTerms = append(s.linkTerms, excludeAll(s.link))
			}
			s.linkTerms[i][id] = term
		}
	}
}

// rowKey returns the key of the report row that a group belongs to.
func (s *scanPlan) rowKey(group int) rowKey { return s.rowKeyOf(s.groups.key(group)) }

func (s *scanPlan) rowKeyOf(key int64) rowKey {
	step, label := int64(0), int64(0)
	// Skip the slow divisions in the common case of the first step and label.
	if values, steps := int64(len(s.values)), int64(len(s.steps)); key >= values {
		step = key / values % steps
		label = key / values / steps
		key %= values
	}
	value, name := s.values[key], s.labels[label]
	k := rowKey{label: JoinLabel(value, name), step: s.steps[step]}
	switch {
	case value == columns.Other:
		k.label = Other
	case s.value == nil:
		k.label = name
	}
	return k
}

// groupKeys returns the keys of the groups that a row of the part belongs to.
func (s *scanPlan) groupKeys(row int) (keys []int64) {
	id := func(col *columns.Column) uint32 {
		var id [1]uint32
		col.Fill(id[:], row)
		return id[0]
	}
	base := int64(0)
	if s.value != nil {
		base = int64(id(s.value))
	}
	if !s.singleStep {
		base += s.slotTerms[id(s.slot)]
	}
	for i, filter := range s.filters {
		base = max(base+s.filterTerms[i][id(filter)], excluded)
	}
	if s.link == nil {
		keys = append(keys, base)
	} else {
		for _, terms := range s.linkTerms {
			keys = append(keys, base+terms[id(s.link)])
		}
	}
	return slices.DeleteFunc(keys, func(code int64) bool { return code < 0 })
}

const blockRows = 4096

// A block holds the group numbers of consecutive rows. If links can have several labels, scan
// produces several blocks for the same rows: one for each link's first label, one for its second,
// and so on.
type block struct {
	row    int
	groups []int32 // group number of each row, or -1 if the row is excluded
	repeat bool    // whether an earlier block covered the same rows
}

// scan calls fn with each block of the part's rows.
func (s *scanPlan) scan(fn func(block)) {
	var ids [blockRows]uint32
	var base, sums [blockRows]int64
	var groups [blockRows]int32
	add := func(sums []int64, col *columns.Column, row int, terms []int64) {
		ids := ids[:len(sums)]
		col.Fill(ids, row)
		for i, id := range ids {
			sums[i] = max(sums[i]+terms[id], excluded)
		}
	}
	for row := 0; row < s.rows; row += blockRows {
		n := min(blockRows, s.rows-row)
		base := base[:n]
		sums := sums[:n]
		groups := groups[:n]
		clear(base)
		if s.value != nil {
			s.value.Fill(ids[:n], row)
			for i, id := range ids[:n] {
				base[i] = int64(id)
			}
		}
		if !s.singleStep {
			add(base, s.slot, row, s.slotTerms)
		}
		for i, filter := range s.filters {
			add(base, filter, row, s.filterTerms[i])
		}
		if s.link == nil {
			s.groups.find(groups, base)
			fn(block{row: row, groups: groups})
			continue
		}
		for i, terms := range s.linkTerms {
			copy(sums, base)
			add(sums, s.link, row, terms)
			s.groups.find(groups, sums)
			fn(block{row, groups, i > 0})
		}
	}
}

// A groupIndex assigns consecutive numbers to group keys. If there are few possible keys, it uses
// the keys themselves as numbers.
type groupIndex struct {
	n      int             // number of groups
	keys   []int64         // key of each group, if sparse is not nil
	sparse map[int64]int32 // group number by key, or nil if the keys are used directly
	// rows holds each group's row number in the report plus one, or 0 if the group has no clicks.
	rows []uint32
}

const maxDenseGroups = 1 << 16

func newGroupIndex(keys int) *groupIndex {
	if keys > maxDenseGroups {
		return &groupIndex{sparse: map[int64]int32{}}
	}
	return &groupIndex{n: keys}
}

// key returns the key of a group.
func (x *groupIndex) key(group int) int64 {
	if x.sparse == nil {
		return int64(group)
	}
	return x.keys[group]
}

// find sets groups[i] to the group number of keys[i], or to -1 if the key is negative.
func (x *groupIndex) find(groups []int32, keys []int64) {
	if x.sparse == nil {
		for i, key := range keys {
			groups[i] = int32(max(key, -1))
		}
		return
	}
	for i, key := range keys {
		if key < 0 {
			groups[i] = -1
			continue
		}
		number, ok := x.sparse[key]
		if !ok {
			number = int32(x.n)
			x.sparse[key] = number
			x.keys = append(x.keys, key)
			x.n++
		}
		groups[i] = number
	}
}
