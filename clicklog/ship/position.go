package ship

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"turnout/clicklog"
	"turnout/clicklog/click"
)

// A position records how far a sink has advanced and what happened to each record. Records before
// start were skipped. Records in [start, next) are acknowledged unless a mark covers them. Records
// from next on are waiting.
//
// The counts are of click records, as in the log's ledger. Each record carries the running count,
// so the counts are exact even if records are missing.
type position struct {
	start   clicklog.Offset
	next    clicklog.Offset
	clicks  uint64 // number of click records before next
	skipped uint64 // number of click records before start
	// known reports whether clicks and skipped are set. If the sink starts in the middle of the
	// log, they are unknown until the first record is read.
	known bool
	marks []mark // sorted, disjoint and within [start, next)
	// sent holds records that the sink has received under other offsets, and that are therefore
	// passed over. See [MoveCursors].
	sent spans

	// generation is incremented whenever the position changes for a reason other than an
	// acknowledgement. Two positions of the same generation differ only in next and clicks, which
	// never decrease.
	generation uint64
}

// A mark is an inclusive range of records that were not acknowledged.
type mark struct {
	From   clicklog.Offset `json:"from"`
	To     clicklog.Offset `json:"to"`
	Clicks uint64          `json:"clicks"` // number of click records in the range
	// Dead is true if the records are dead letters, and false if they were lost before they were
	// sent.
	Dead bool `json:"dead"`
}

func newPosition(start clicklog.Offset) position {
	return position{start: start, next: start, known: start == 1}
}

// advance moves the position past r, and marks r as dead if dead is true. Any records between the
// position and r are missing from the log. They are marked as dropped, unless letters shows that
// they still exist as dead letters.
func (p *position) advance(r clicklog.Record, dead bool, letters ...mark) {
	if r.Offset < p.next {
		return
	}
	p.initCounts(r)
	if r.Offset > p.next {
		p.skipTo(r.Offset, max(r.Clicks-clickCount(r), p.clicks), letters)
	}
	after := max(r.Clicks, p.clicks)
	if dead {
		p.addMark(mark{From: r.Offset, To: r.Offset, Clicks: min(after-p.clicks, 1), Dead: true})
	}
	p.clicks, p.next = after, r.Offset+1
}

// skipTo moves the position forward to the offset to, passing over records that are missing from
// the log. The argument before is the number of click records that precede that offset. letters
// lists the missing records that still exist as dead letters.
func (p *position) skipTo(to clicklog.Offset, before uint64, letters []mark) {
	gone := before - p.clicks // missing click records without a dead letter
	for _, m := range letters {
		gone -= min(gone, m.Clicks)
	}
	for _, m := range append(slices.Clip(letters), mark{From: to}) {
		if lost := (mark{From: p.next, To: m.From - 1}); lost.From < m.From {
			lost.Clicks = min(gone, lost.records())
			gone -= lost.Clicks
			p.addMark(lost)
		}
		if m.From < to {
			p.addMark(m)
			p.next = m.To + 1
		}
	}
	p.next, p.clicks = to, before
}

// initCounts sets the click counts from the first record that is read, unless they are already
// known.
func (p *position) initCounts(r clicklog.Record) {
	if p.known {
		return
	}
	p.clicks = r.Clicks - clickCount(r)
	p.skipped = p.clicks
	p.known = true
	p.generation++
}

// clickCount returns 1 if r counts as a click record in the log's ledger, and 0 otherwise.
func clickCount(r clicklog.Record) uint64 {
	if r.Clicks > 0 && click.RecordType(r.Payload) == click.TypeClick {
		return 1
	}
	return 0
}

// addMark appends m, merging it with the previous mark if possible. Marks for dead letters are only
// merged if all or none of their records are clicks, because a redrive must be able to split a mark
// and still get exact counts.
func (p *position) addMark(m mark) {
	p.generation++
	if n := len(p.marks); n > 0 {
		last := &p.marks[n-1]
		if last.To+1 == m.From && last.Dead == m.Dead && (!m.Dead || last.uniform() && m.uniform() && last.clicksPerRecord() == m.clicksPerRecord()) {
			last.To, last.Clicks = m.To, last.Clicks+m.Clicks
			return
		}
	}
	p.marks = append(p.marks, m)
}

func (m mark) records() uint64 { return uint64(m.To-m.From) + 1 }

// uniform reports whether either all or none of the records in m are click records.
func (m mark) uniform() bool { return m.Clicks == 0 || m.Clicks == m.records() }

// clicksPerRecord returns 1 if the records in m are clicks, and 0 if they are not. m must be
// uniform.
func (m mark) clicksPerRecord() uint64 { return min(m.Clicks, 1) }

// slice returns the part of m that lies within the offset range [from, to]. A mark for dropped
// records may cover both clicks and other records. In that case, the result's click count is an
// upper bound.
func (m mark) slice(from, to clicklog.Offset) mark {
	sub := m
	sub.From, sub.To = max(m.From, from), min(m.To, to)
	if sub != m {
		sub.Clicks = min(m.Clicks, sub.records())
	}
	return sub
}

// rewind moves the position back to the offset to. The argument before is the number of click
// records that precede that offset.
func (p *position) rewind(to clicklog.Offset, before uint64) {
	var kept []mark
	for _, m := range p.marks {
		if m.From < to {
			kept = append(kept, m.slice(m.From, to-1))
		}
	}
	p.marks = kept
	p.next = to
	p.clicks = before
	p.known = true
	p.sent = nil
	if to < p.start {
		p.start, p.skipped = to, before
	}
	p.skipped = min(p.skipped, before)
	p.generation++
}

// unmarkDead marks the dead records at the given offsets as acknowledged. The offsets must be
// sorted.
func (p *position) unmarkDead(acked ...clicklog.Offset) {
	kept := make([]mark, 0, len(p.marks)+len(acked))
	for _, m := range p.marks {
		gone := false // whether all of m has been removed
		for ; m.Dead && !gone && len(acked) > 0 && acked[0] <= m.To; acked = acked[1:] {
			o := acked[0]
			switch {
			case o < m.From: // The offset isn't in a dead mark.
				continue
			case m.From < o:
				kept = append(kept, m.slice(m.From, o-1))
			}
			if gone = o == m.To; !gone {
				m = m.slice(o+1, m.To)
			}
		}
		if !gone {
			kept = append(kept, m)
		}
	}
	p.marks = kept
	p.generation++
}

// isDead reports whether the record at offset o is a dead letter.
func (p *position) isDead(o clicklog.Offset) bool {
	i, _ := slices.BinarySearchFunc(p.marks, o, func(m mark, o clicklog.Offset) int { return cmp.Compare(m.To, o) })
	return i < len(p.marks) && p.marks[i].From <= o && p.marks[i].Dead
}

// deadRecords returns the number of dead letters.
func (p *position) deadRecords() uint64 { return p.deadBefore(p.next) }

// deadBefore returns the number of dead letters before offset end.
func (p *position) deadBefore(end clicklog.Offset) (n uint64) {
	for _, m := range p.marks {
		if m.Dead && m.From < end {
			n += m.slice(m.From, end-1).records()
		}
	}
	return n
}

// deadNonClicks returns the number of dead letters that are not click records.
func (p *position) deadNonClicks() (n uint64) {
	for _, m := range p.marks {
		if m.Dead {
			n += m.records() - m.Clicks
		}
	}
	return n
}

// clickTotals holds the number of click records in each delivery state for one sink.
type clickTotals struct{ acked, dead, waiting, dropped, skipped uint64 }

// totals breaks down the click records up to offset asOf by delivery state. logged is the number of
// those records, and the five totals always add up to it.
func (p *position) totals(asOf clicklog.Offset, logged uint64) clickTotals {
	// Nothing has been read yet, so all records are either waiting or skipped.
	if !p.known {
		waiting := min(logged, uint64(asOf+1-min(asOf+1, p.start)))
		return clickTotals{waiting: waiting, skipped: logged - waiting}
	}
	settled := logged
	if asOf+1 >= p.next {
		settled = min(p.clicks, logged)
	}
	a := clickTotals{waiting: logged - settled}
	take := func(n uint64) uint64 {
		n = min(n, settled)
		settled -= n
		return n
	}
	a.skipped = take(p.skipped)
	for _, m := range p.marks {
		if m.From > asOf {
			break
		}
		if n := take(m.slice(m.From, asOf).Clicks); m.Dead {
			a.dead += n
		} else {
			a.dropped += n
		}
	}
	a.acked = settled
	return a
}

// validate returns an error if p is inconsistent.
func (p *position) validate() error {
	if p.start < 1 || p.next < p.start || p.skipped > p.clicks {
		return fmt.Errorf("start %d, next %d, %d answers of which %d before the start", p.start, p.next, p.clicks, p.skipped)
	}
	last := p.start - 1
	for _, m := range p.marks {
		if m.From <= last || m.To < m.From || m.To >= p.next {
			return fmt.Errorf("mark %d to %d between %d and %d", m.From, m.To, last, p.next)
		}
		if m.Clicks > m.records() || m.Dead && !m.uniform() {
			return fmt.Errorf("mark %d to %d of %d answers", m.From, m.To, m.Clicks)
		}
		last = m.To
	}
	if !p.known && len(p.marks) > 0 {
		return errors.New("marks without a count")
	}
	return nil
}
