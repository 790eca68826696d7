package columns

import "sync"

// A Partition divides the values of a column into classes. All values in a class are equivalent for
// the query.
type Partition struct {
	*Column
	Class []uint32 // class of each value ID; its length is 1<<Width
	N     int      // number of classes, none of which is empty
}

// maxGroups limits the number of groups that [Part.Group] can count. Each group takes 4 bytes, or
// 12 with costs.
const maxGroups = 1 << 19

// blockRows is the number of rows processed at a time, chosen so that a block fits in the L1 cache.
const blockRows = 4096

// A groupBuffer holds the counts and costs for [Part.Group]. All elements are zero while the buffer
// is in the pool.
type groupBuffer struct {
	counts []uint32
	costs  []int64
}

var groupBuffers = sync.Pool{New: func() any { return new(groupBuffer) }}

// Group merges equivalent rows of p and returns them as a new part with weighted rows. Two rows are
// equivalent if they have the same [Code] and the same class in every partition in by. If withCosts
// is true, Group also sums the rows' costs.
//
// The returned map translates the code column and the columns in by to their counterparts in the
// new part. In the new columns, each class is represented by its first value. Group returns a nil
// part if there are too many possible groups.
func (p *Part) Group(by []Partition, withCosts bool) (*Part, map[*Column]*Column, error) {
	codes, err := p.Column(Codes)
	if err != nil {
		return nil, nil, err
	}
	if !withCosts {
		if t, replaced, err := p.groupFromTotals(by, codes); t != nil || err != nil {
			return t, replaced, err
		}
	}
	groups := 1 << codes.Width
	// tables[i][id] is a value's contribution to the group number. tables[i] is nil if the column
	// has only one class.
	tables := make([][]uint32, len(by))
	for i, c := range by {
		if c.N == 1 {
			continue
		}
		if groups*c.N > maxGroups {
			return nil, nil, nil
		}
		tables[i] = make([]uint32, len(c.Class))
		for id, class := range c.Class {
			tables[i][id] = class * uint32(groups)
		}
		groups *= c.N
	}
	cost, prices := &Column{}, []int64(nil)
	if withCosts {
		if cost, err = p.Column(Cost); err != nil {
			return nil, nil, err
		}
	}
	if cost.Width > 0 {
		prices = cost.Prices()
	}

	s := groupBuffers.Get().(*groupBuffer)
	if len(s.counts) < groups {
		s.counts = make([]uint32, max(groups, 4*maxStripedGroups))
	}
	if prices != nil && len(s.costs) < groups {
		s.costs = make([]int64, groups)
	}
	var keys, ids [blockRows]uint32
	for row := 0; row < p.Rows; row += blockRows {
		keys, ids := keys[:min(blockRows, p.Rows-row)], ids[:min(blockRows, p.Rows-row)]
		codes.Fill(keys, row)
		for i, table := range tables {
			if table != nil {
				by[i].addTo(keys, row, table)
			}
		}
		s.count(keys, groups)
		if prices != nil {
			cost.Fill(ids, row)
			for i, id := range ids {
				s.costs[keys[i]] += prices[id]
			}
		}
	}
	s.mergeStripes(groups)
	g, replaced := p.newGroupedPart(by, codes, s, groups, prices != nil)
	groupBuffers.Put(s)
	return g, replaced, nil
}

// groupFromTotals implements Group using the stored totals. This works only if exactly one column
// has several classes and that column has totals; otherwise groupFromTotals returns a nil part. It
// can't compute costs, because the totals don't break costs down by code.
func (p *Part) groupFromTotals(by []Partition, codes *Column) (*Part, map[*Column]*Column, error) {
	only := ""
	for _, c := range by {
		if c.N == 1 {
			continue
		}
		if only != "" {
			return nil, nil, nil
		}
		for name, column := range p.columns {
			if column == c.Column {
				only = name
			}
		}
	}
	t, err := p.Totals(only)
	if t == nil {
		return nil, nil, err
	}
	replaced := map[*Column]*Column{codes: t.columns[Codes]}
	for _, c := range by {
		replaced[c.Column] = t.columns[only]
		if c.N == 1 {
			replaced[c.Column] = c.withRows(make([]uint32, t.Rows))
		}
	}
	return t, replaced, nil
}

// maxStripedGroups is the largest number of groups for which count uses four separate arrays. With
// few groups, consecutive rows often increment the same counter. In a single array, each increment
// would have to wait for the previous store.
const maxStripedGroups = 1 << 12

func (s *groupBuffer) count(keys []uint32, groups int) {
	if groups > maxStripedGroups {
		for _, key := range keys {
			s.counts[key]++
		}
		return
	}
	a := s.counts[:groups]
	b := s.counts[maxStripedGroups:][:groups]
	c := s.counts[2*maxStripedGroups:][:groups]
	d := s.counts[3*maxStripedGroups:][:groups]
	for ; len(keys) >= 4; keys = keys[4:] {
		a[keys[0]]++
		b[keys[1]]++
		c[keys[2]]++
		d[keys[3]]++
	}
	for _, key := range keys {
		a[key]++
	}
}

// mergeStripes sums the four arrays used by count into the first array, and clears the other three.
func (s *groupBuffer) mergeStripes(groups int) {
	if groups > maxStripedGroups {
		return
	}
	for i := maxStripedGroups; i < 4*maxStripedGroups; i += maxStripedGroups {
		for key, n := range s.counts[i:][:groups] {
			s.counts[key] += n
		}
		clear(s.counts[i:][:groups])
	}
}

// newGroupedPart builds the result of Group from the counts in s, and resets s to zero.
func (p *Part) newGroupedPart(by []Partition, codes *Column, s *groupBuffer, groups int, hasCosts bool) (*Part, map[*Column]*Column) {
	g := &Part{source: p, Weights: make([]uint32, 0, 256)}
	billable := codes.Billable()
	var keys []uint32
	for key, n := range s.counts[:groups] {
		if n == 0 {
			continue
		}
		s.counts[key] = 0
		keys, g.Weights = append(keys, uint32(key)), append(g.Weights, n)
		if !hasCosts {
			continue
		}
		cost := s.costs[key]
		s.costs[key] = 0
		if !billable[key&(1<<codes.Width-1)] {
			cost = 0
		}
		g.Costs = append(g.Costs, cost)
	}
	g.Rows = len(keys)
	next := func(classes int) []uint32 {
		of := make([]uint32, len(keys))
		for i, key := range keys {
			of[i], keys[i] = key%uint32(classes), key/uint32(classes)
		}
		return of
	}
	g.columns = map[string]*Column{Codes: codes.withRows(next(1 << codes.Width))}
	replaced := map[*Column]*Column{codes: g.columns[Codes]}
	for _, c := range by {
		first := make([]uint32, c.N)
		for id := len(c.Class) - 1; id >= 0; id-- {
			first[c.Class[id]] = uint32(id)
		}
		ids := next(c.N)
		for i, class := range ids {
			ids[i] = first[class]
		}
		replaced[c.Column] = c.withRows(ids)
	}
	return g, replaced
}

// withRows returns a column with the same dictionary as c and the given value ID for each row.
func (c *Column) withRows(ids []uint32) *Column {
	return &Column{Values: c.Values, Numbers: c.Numbers, Width: c.Width, fill: fillFrom(ids)}
}
