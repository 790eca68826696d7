package stats

import (
	"turnout/clicklog"
	"turnout/clicklog/click"
)

// A cursor records which part of the log has been counted.
type cursor struct {
	next      clicklog.Offset // offset of the first record not yet counted
	first     clicklog.Offset // offset of the first record ever counted, or 0 if there is none
	firstHour hour            // hour of the first record ever counted
	lastHour  hour            // hour of the last record counted
}

// pending holds the counts that have not been saved to the file yet.
type pending struct {
	from       clicklog.Offset // offset of the first record that is not yet saved
	cursor     cursor
	tallies    map[string]*Tally // indexed by key
	hours      map[hour]struct{} // hours that have unsaved counts
	incomplete map[hour]struct{}
	lost       map[hour]struct{} // the incomplete hours whose records were logged, so that a copy may have them
	skipped    uint64            // number of missing or damaged records
	bytes      int               // approximate memory use
	key        key               // scratch space for the key of the current entry
}

func newPending(at cursor) *pending {
	return &pending{
		from: at.next, cursor: at,
		tallies: map[string]*Tally{}, hours: map[hour]struct{}{}, incomplete: map[hour]struct{}{}, lost: map[hour]struct{}{},
	}
}

// empty reports whether there is nothing to save.
func (p *pending) empty() bool { return p.cursor.next == p.from }

// add counts e and advances the cursor past it. Entries must be added in offset order. Entries
// before the cursor have been counted already and are ignored.
func (p *pending) add(e *Entry) {
	c := &p.cursor
	if e.Offset < c.next {
		return
	}
	h := c.lastHour
	if !e.Time.IsZero() {
		h = hourOf(e.Time)
	}
	switch {
	case c.first == 0:
		c.first = e.Offset
		c.firstHour = h
		c.lastHour = h
	case e.Offset > c.next:
		p.skipped += uint64(e.Offset - c.next)
		p.markLost(c.lastHour, h)
	}
	switch {
	case !e.Valid:
		p.skip(1, h, h)
	case e.Type == click.TypeClick:
		p.addClick(e)
	case e.Type == click.TypeConversion:
		p.addConversion(e)
	case e.gap.From == 0:
		// This gap record reports clicks that were never assigned an offset. Other gap records need
		// no handling: their records were either skipped above or counted before they were lost.
		p.skip(e.gap.Count, c.lastHour, hourOf(e.gap.Time))
	}
	c.next, c.lastHour = e.Offset+1, h
}

// skip counts missing records and marks the hours between from and to as incomplete.
func (p *pending) skip(records uint64, from, to hour) {
	p.skipped += records
	p.markIncomplete(from, to)
}

// markIncomplete marks the hours between from and to as incomplete. The bounds are inclusive and
// may be in either order. Because a clock may be far off, the range is limited to the retention
// period.
func (p *pending) markIncomplete(from, to hour) { addHours(p.incomplete, from, to) }

// markLost is like markIncomplete, for hours that lack records which were in the log.
func (p *pending) markLost(from, to hour) {
	addHours(p.incomplete, from, to)
	addHours(p.lost, from, to)
}

func addHours(set map[hour]struct{}, from, to hour) {
	from, to = min(from, to), max(from, to)
	if to-from > retentionHours {
		from = to - retentionHours
	}
	for ; from <= to; from++ {
		set[from] = struct{}{}
	}
}

// addClick counts a click and its visitor. Misses and visits to a domain's default target belong
// to no link and are ignored.
func (p *pending) addClick(e *Entry) {
	c := &e.Click
	h := hourOf(c.Time)
	switch {
	case e.Link != 0:
		p.key = appendNumberKey(p.key[:0], h, e.Link)
	case c.Revision != 0 && c.Kind != click.KindMiss:
		p.key = appendNameKey(p.key[:0], h, c.Domain, c.Slug)
	default:
		return
	}
	t := p.tally(h)
	t.ClickCounts().Add(c.Kind, c.Verdict, c.Status >= 400, 1)
	if e.Visitor != 0 {
		before := t.Visitors.Size()
		t.Visitors.add(e.Visitor)
		p.bytes += t.Visitors.Size() - before
	}
}

// addConversion counts a version of a conversion in the hour when that version arrived. It ignores
// conversions of clicks that belong to no link.
func (p *pending) addConversion(e *Entry) {
	c := &e.Conversion
	h := hourOf(c.Time)
	switch {
	case e.Link != 0:
		p.key = appendNumberKey(p.key[:0], h, e.Link)
	case c.Slug != "":
		p.key = appendNameKey(p.key[:0], h, c.Domain, c.Slug)
	default:
		return
	}
	p.tally(h).Merge(&e.Delta)
	p.bytes += amountBytes
}

// amountBytes is the approximate memory use of one revenue amount.
const amountBytes = 128

// tallyBytes is the approximate memory use of a Tally, excluding its key and its visitor sketch.
const tallyBytes = 320

// tally returns the tally for p.key, creating it if necessary. h must be the key's hour.
func (p *pending) tally(h hour) *Tally {
	t, ok := p.tallies[string(p.key)]
	if !ok {
		t = &Tally{}
		p.tallies[string(p.key)] = t
		p.hours[h] = struct{}{}
		p.bytes += tallyBytes + len(p.key)
	}
	return t
}
