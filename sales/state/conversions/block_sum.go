package conversions

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"turnout/internal/record"
)

// PartnerDimension selects the conversion's partner in [PostingQuery.Dimensions].
const PartnerDimension = "partner"

// A PostingQuery specifies the postings that [Conversions.SumPostings] reads, and how it groups them.
type PostingQuery struct {
	Since, Until time.Time // Until is exclusive
	// Step returns the start of the time step that contains the quarter hour that begins at the given
	// time. If Step is nil, the whole period is one step.
	Step       func(time.Time) time.Time
	ByLink     bool     // group by the link, its tags at the time, and the partner
	Dimensions []string // group by these dimensions of the click
	// Links and Partner are as in a [Filter]. They save time by skipping postings before they are grouped, but
	// the selector may still receive others.
	Links   func(number uint64) bool
	Partner string
}

// A Group describes postings that a [PostingQuery] doesn't distinguish. Its slices are valid only
// during the call that receives it. Link, Tags and VisibleTo require [PostingQuery.ByLink].
type Group struct {
	Step   int64    // start of the time step in Unix seconds, or 0 if the query has no steps
	Values [][]byte // the value of each of the query's dimensions
	head
}

// Link returns the number of the clicked link.
func (g *Group) Link() uint64 { return g.link }

// Click returns how much is known about the click.
func (g *Group) Click() ClickState { return g.click() }

// HasClick reports whether the conversions have a click. Others came by a coupon, or were added by hand.
func (g *Group) HasClick() bool { return g.flags&flagNoClick == 0 }

// ByCoupon reports whether the conversions were credited for a coupon. If they also have a click, it is
// not their partner's.
func (g *Group) ByCoupon() bool {
	return g.flags&flagByCoupon != 0 || !g.HasClick() && g.flags&flagOrder != 0
}

// Renewal reports whether the conversions renew a subscription.
func (g *Group) Renewal() bool { return g.flags&flagRenewal != 0 }

// Invalid reports whether the click's fraud verdict was "invalid".
func (g *Group) Invalid() bool { return g.flags&flagInvalid != 0 }

// Tags returns the tags that the link had at the time of the conversion.
func (g *Group) Tags() []string { return decodeStrings(g.tags) }

// VisibleTo reports whether v may see the conversions.
func (g *Group) VisibleTo(v *Viewer) bool { return v.sees(&g.head) }

// HideClick makes g look like conversions without a click if v may not see their clicks; see
// [Viewer.SeesClick]. The dimensions must be those of the query.
func (g *Group) HideClick(v *Viewer, dimensions []string) {
	if v.SeesClick(g.flags&flagByCoupon != 0) {
		return
	}
	g.link = 0
	g.tags = nil
	g.flags |= flagNoClick
	for i, name := range dimensions {
		if name != PartnerDimension {
			g.Values[i] = nil
		}
	}
}

// A Selector appends to dst the totals that receive the postings of g.
type Selector func(dst []*Totals, g *Group) []*Totals

// SumPostings adds the postings and carryovers of a period to the totals that selector returns for their
// group. selector can be called many times for the same group, and in any order. It is called outside of
// any transaction, so it may use the store.
func (s *Conversions) SumPostings(ctx context.Context, q PostingQuery, selector Selector) error {
	sum := newPostingSum(q, selector)
	if err := s.eachBlock(ctx, span{firstPosition(q.Since), firstPosition(q.Until)}, sum.block, sum.addBlock); err != nil {
		return err
	}
	return s.scanRecords(ctx, IndexBucket, timeKey(keyCarryover, q.Since), timeKey(keyCarryover, q.Until), sum.addCarryover)
}

// A postingSum holds the state of a call to [Conversions.SumPostings].
type postingSum struct {
	PostingQuery
	selector Selector
	group    Group

	block  *block
	filter *rowFilter // nil if all rows are wanted
	// These are columns of block. A column is nil if the query doesn't need it.
	click, slot, link, tags, partner *column
	dimensions                       []*column

	// The remaining fields describe the current block.
	steps      []int64 // by index in the slot column
	groups     rowGroups
	totals     []*Totals   // the selector's results
	selections []selection // by group number
	cellOf     rowGroups   // groups, divided further by kind
	cells      []cell
}

// A cell sums the rows of a block that have the same group and kind.
type cell struct {
	tally
	row int // one of the rows
}

// A selection is the range of postingSum.totals that the selector returned for a group.
type selection struct {
	start, end int
	known      bool // whether the selector has been called
}

func newPostingSum(q PostingQuery, selector Selector) *postingSum {
	s := &postingSum{PostingQuery: q, selector: selector, block: newBlock()}
	s.click = s.block.column(columnClick)
	if q.Step != nil {
		s.slot = s.block.column(columnSlot)
	}
	if q.ByLink {
		s.link = s.block.column(columnLink)
		s.tags = s.block.column(columnTags)
		s.partner = s.block.column(PartnerDimension)
	}
	for _, name := range q.Dimensions {
		s.dimensions = append(s.dimensions, s.block.column(name))
	}
	if q.Links != nil || q.Partner != "" {
		s.filter = newRowFilter(s.block, Filter{Links: q.Links, Partner: q.Partner})
	}
	s.group.Values = make([][]byte, len(q.Dimensions))
	return s
}

func (s *postingSum) addBlock() {
	if s.filter != nil {
		s.block.keep(s.filter.matchingRows())
	}
	if s.slot != nil {
		s.mergeSlots()
	}
	s.groups.reset(len(s.block.units))
	for _, c := range append([]*column{s.slot, s.click, s.partner, s.tags, s.link}, s.dimensions...) {
		if c != nil && c.varies {
			s.groups.split(c)
		}
	}
	s.totals, s.selections = s.totals[:0], zeroed(s.selections, s.groups.count)
	// Adding up the rows of each group and kind first is much faster than adding each row to the totals.
	s.cellOf.ofRow, s.cellOf.count = append(s.cellOf.ofRow[:0], s.groups.ofRow...), s.groups.count
	if s.block.kind.varies {
		s.cellOf.split(s.block.kind)
	}
	s.cells = zeroed(s.cells, s.cellOf.count)
	for row, number := range s.cellOf.ofRow {
		c := &s.cells[number]
		c.row, c.count = row, c.count+1
		if c.units += int64(s.block.units[row]); c.units >= maxTallyUnits {
			s.flush(c)
		}
	}
	for i := range s.cells {
		s.flush(&s.cells[i])
	}
}

// flush moves the sum in c to the totals of its group.
func (s *postingSum) flush(c *cell) {
	if c.count > 0 && s.block.kindOf(c.row).inReports() {
		selected := &s.selections[s.groups.ofRow[c.row]]
		if !selected.known {
			start := len(s.totals)
			s.totals = s.selector(s.totals, s.groupOf(c.row))
			*selected = selection{start, len(s.totals), true}
		}
		for _, t := range s.totals[selected.start:selected.end] {
			t.add(s.block.kindOf(c.row), c.tally)
		}
	}
	c.tally = tally{}
}

// mergeSlots computes s.steps, and gives the consecutive quarter hours of a step the same index.
func (s *postingSum) mergeSlots() {
	s.steps = zeroed(s.steps, len(s.slot.values))
	merged := make([]uint64, len(s.steps))
	for i := 1; i < len(s.steps); i++ {
		s.steps[i], merged[i] = s.stepOf(int64(decodeNumber(s.slot.values[i]))), uint64(i)
		if i > 1 && s.steps[i] == s.steps[i-1] {
			merged[i] = merged[i-1]
		}
	}
	for row, index := range s.slot.rows {
		s.slot.rows[row] = merged[index]
	}
}

func (s *postingSum) stepOf(slot int64) int64 {
	return s.Step(time.UnixMicro(slot * slotLength.Microseconds())).Unix()
}

// groupOf returns the group of a row of the current block.
func (s *postingSum) groupOf(row int) *Group {
	g := &s.group
	g.flags = decodeNumber(s.click.value(row))
	if s.slot != nil {
		g.Step = s.steps[s.slot.rows[row]]
	}
	if s.ByLink {
		g.link = decodeNumber(s.link.value(row))
		g.tags, g.partner = s.tags.value(row), s.partner.value(row)
	}
	for i, c := range s.dimensions {
		g.Values[i] = c.value(row)
	}
	return g
}

// rowGroups divides the rows of a block into groups, which are numbered in the order of their first rows.
type rowGroups struct {
	ofRow []uint32
	count int
	// split uses one of these to find the new group number plus one for an old number and a value.
	dense  []uint32
	sparse map[int]uint32
}

// maxDenseGroups is the number of combinations up to which a table is faster than a map.
const maxDenseGroups = 1 << 17

// reset puts all rows into one group.
func (g *rowGroups) reset(rows int) { g.ofRow, g.count = zeroed(g.ofRow, rows), 1 }

// split divides the groups, so that all rows of a group have the same value in c.
func (g *rowGroups) split(c *column) {
	values, count := len(c.values), uint32(0)
	if combinations := int64(g.count) * int64(values); combinations <= maxDenseGroups {
		g.dense = zeroed(g.dense, int(combinations))
		for row, old := range g.ofRow {
			number := &g.dense[int(old)*values+int(c.rows[row])]
			if *number == 0 {
				count++
				*number = count
			}
			g.ofRow[row] = *number - 1
		}
		g.count = int(count)
		return
	}
	clear(g.sparse)
	if g.sparse == nil {
		g.sparse = map[int]uint32{}
	}
	for row, old := range g.ofRow {
		key := int(old)*values + int(c.rows[row])
		number := g.sparse[key]
		if number == 0 {
			count++
			number, g.sparse[key] = count, count
		}
		g.ofRow[row] = number - 1
	}
	g.count = int(count)
}

func (s *postingSum) addCarryover(key, body []byte) error {
	var c Carryover
	d, g := record.Decode(body), &s.group
	g.read(&d)
	c.readAmounts(&d)
	if d.Done() != nil {
		return fmt.Errorf("decode carryover %x: %w", key, d.Err())
	}
	if s.Step != nil {
		g.Step = s.stepOf(int64(binary.BigEndian.Uint64(key[1:])) / slotLength.Microseconds())
	}
	for i, wanted := range s.Dimensions {
		g.Values[i] = nil
		if wanted == PartnerDimension {
			g.Values[i] = g.partner
		}
		for name, value := range g.eachDimension {
			if name == wanted {
				g.Values[i] = value
			}
		}
	}
	s.totals = s.selector(s.totals[:0], g)
	for _, t := range s.totals {
		t.addCarryover(&c)
	}
	return nil
}
