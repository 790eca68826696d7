package reports

import (
	"slices"

	"turnout/clicklog/reports/columns"
)

// partitions divides the values of each column into classes that are equivalent for a query.
// [columns.Part.Group] uses the classes to merge equivalent rows, so that the query has fewer rows
// to evaluate.
type partitions []columns.Partition

// forColumn returns the partition of c. If c has no partition yet, forColumn adds one with all
// values in a single class. It returns nil if c is nil or has only one value.
func (p *partitions) forColumn(c *columns.Column) *columns.Partition {
	if c == nil || c.Width == 0 {
		return nil
	}
	i := slices.IndexFunc(*p, func(known columns.Partition) bool { return known.Column == c })
	if i < 0 {
		i = len(*p)
		*p = append(*p, columns.Partition{Column: c, Class: make([]uint32, 1<<c.Width), N: 1})
	}
	return &(*p)[i]
}

// splitAll puts each value of c in its own class.
func (p *partitions) splitAll(c *columns.Column) {
	if partition := p.forColumn(c); partition != nil {
		partition.N = len(c.Values) + len(c.Numbers)
		for id := range partition.N {
			partition.Class[id] = uint32(id)
		}
	}
}

// splitBy refines the partition of c so that values with different keys are in different classes.
// keys is indexed by value ID.
func splitBy[K int64 | uint32](p *partitions, c *columns.Column, keys []K) {
	partition, values := p.forColumn(c), 0
	if partition != nil {
		values = len(c.Values) + len(c.Numbers)
	}
	if partition == nil || partition.N == values {
		return
	}
	type class struct {
		before uint32
		key    K
	}
	known := map[class]uint32{}
	last, number := class{}, uint32(0)
	for id := range values {
		current := class{partition.Class[id], keys[id]}
		if id == 0 || current != last {
			var ok bool
			if number, ok = known[current]; !ok {
				number = uint32(len(known))
				known[current] = number
			}
			last = current
		}
		partition.Class[id] = number
	}
	partition.N = len(known)
}

// partition refines p so that values are in different classes if the plan groups or filters them
// differently.
func (s *scanPlan) partition(p *partitions) {
	partner := func(column *columns.Column) bool {
		return slices.ContainsFunc(s.partners, func(f *partnerColumn) bool { return f.column == column })
	}
	for _, f := range s.partners {
		f.partition(p)
	}
	if !partner(s.value) {
		p.splitAll(s.value)
	}
	if !s.singleStep {
		splitBy(p, s.slot, s.slotTerms)
	}
	for i, filter := range s.filters {
		if !partner(filter) {
			splitBy(p, filter, s.filterTerms[i])
		}
	}
	for _, terms := range s.linkTerms {
		splitBy(p, s.link, terms)
	}
}

// remapColumn returns the replacement for c, or c itself if there is none.
func remapColumn(replaced map[*columns.Column]*columns.Column, c *columns.Column) *columns.Column {
	if r := replaced[c]; r != nil {
		return r
	}
	return c
}

// remap returns a copy of s that scans the aggregated part p. replaced maps the original columns to
// the columns of p. remap also adds the computed partner columns to replaced.
func (s *scanPlan) remap(p *columns.Part, replaced map[*columns.Column]*columns.Column) *scanPlan {
	o := *s
	o.Part = p
	o.rows = p.Rows
	o.filters = slices.Clone(s.filters)
	o.partners = nil
	for _, f := range s.partners {
		other := f.remap(replaced)
		o.partners, replaced[f.column] = append(o.partners, other), other.column
	}
	o.value = remapColumn(replaced, s.value)
	o.slot = remapColumn(replaced, s.slot)
	o.link = remapColumn(replaced, s.link)
	for i := range o.filters {
		o.filters[i] = remapColumn(replaced, o.filters[i])
	}
	return &o
}

// partition refines p so that values are in different classes if they can match different costs.
func (m *costMatcher) partition(p *partitions) {
	var bounds []columns.Slot // slots at which a cost starts or ends
	for i := range m.costs {
		bounds = append(bounds, m.from[i], m.to[i])
	}
	slices.Sort(bounds)
	bounds = slices.Compact(bounds)
	keys := make([]int64, len(m.slots.Numbers))
	for id, slot := range m.slots.Numbers {
		at, found := slices.BinarySearch(bounds, columns.Slot(slot))
		keys[id] = int64(at)
		if found {
			keys[id]++
		}
	}
	splitBy(p, m.slots, keys)
	for _, t := range m.tries {
		for _, level := range t.levels {
			used := make([]int64, 1<<level.Width)
			for key := range level.next {
				id := key & (1<<level.Width - 1)
				used[id] = int64(id) + 1
			}
			splitBy(p, level.Column, used)
		}
	}
}

// remap returns a copy of m that reads the columns of a grouped part.
func (m *costMatcher) remap(replaced map[*columns.Column]*columns.Column) *costMatcher {
	o := *m
	o.slots = remapColumn(replaced, m.slots)
	o.codes = remapColumn(replaced, m.codes)
	o.tries = nil
	for _, t := range m.tries {
		other := &costTrie{costs: t.costs}
		for _, level := range t.levels {
			copied, index := *level, *level.valueIndex
			index.Column = remapColumn(replaced, level.Column)
			copied.valueIndex = &index
			other.levels = append(other.levels, &copied)
		}
		o.tries = append(o.tries, other)
	}
	return &o
}

// aggregate merges the rows of p that match the same costs, and returns the smaller part and a
// matcher for it. The click counts are unchanged. If there would be too many groups, it returns p
// and m.
func (m *costMatcher) aggregate(p *columns.Part) (*columns.Part, *costMatcher, error) {
	var by partitions
	m.partition(&by)
	grouped, replaced, err := p.Group(by, false)
	if grouped == nil {
		return p, m, err
	}
	return grouped, m.remap(replaced), nil
}
