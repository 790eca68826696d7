package click

import (
	"fmt"
	"slices"
	"time"
)

const (
	// reserveAhead is how far in advance [IDs.Reserve] reserves IDs. It is measured from the current
	// time or the time of the last ID, whichever is later.
	reserveAhead = 10 * time.Second
	reserveTicks = uint64(reserveAhead/time.Millisecond) << tickBits

	// SkipMargin is the number of ticks, five minutes' worth, that stay unused after each skipped span.
	// A series of IDs without a pause of this length therefore has no ID of another series within it.
	SkipMargin = uint64(5*time.Minute/time.Millisecond) << tickBits

	// maxSkipped is the number of skipped spans that are remembered.
	maxSkipped = 8
)

// A Span is the range of ticks [From, To).
type Span struct{ From, To uint64 }

// A Reservation describes the ticks that a node may have used: all up to Limit, except the skipped ones.
type Reservation struct {
	Limit uint64
	// Skipped lists, in ascending order, the spans that passed while the node was switched off, or
	// that its clock jumped over.
	Skipped []Span
}

// Include marks tick as used, along with the ticks of its span that precede it.
func (r *Reservation) Include(tick uint64) {
	r.Limit = max(r.Limit, tick)
	for i, s := range r.Skipped {
		if s.From <= tick && tick < s.To {
			r.Skipped[i].From = tick
		}
	}
}

// extend returns the first unused ticks that reach well beyond from, and a copy of r in which they
// are used. If skip is true, a long span of unused ticks before from remains unused.
func (r Reservation) extend(from uint64, skip bool) (Span, Reservation) {
	unused := append(slices.Clone(r.Skipped), Span{r.Limit, maxTick})
	i := 0
	for i < len(r.Skipped) && max(from, unused[i].From)+reserveTicks > unused[i].To {
		i++
	}
	taken := Span{unused[i].From, min(from+reserveTicks, maxTick)}
	if taken.From > from+reserveTicks/2 {
		taken.To = min(taken.From+reserveTicks, maxTick)
	}
	unused[i].From = taken.To
	if skip && from > taken.From+2*SkipMargin {
		// The time before a node's first start is left out, since only a wrong clock returns to it.
		if taken.From > 0 {
			unused = slices.Insert(unused, i, Span{taken.From, from - SkipMargin})
		}
		taken.From = from
	}
	last := len(unused) - 1
	return taken, Reservation{Limit: unused[last].From, Skipped: unused[max(0, last-maxSkipped):last]}
}

// Reserve saves a new reservation, so that IDs aren't repeated after a crash. It does nothing if the
// current one still reaches far enough ahead. Call it before generating the first ID, and about once
// per second after that. If it fails, the old reservation remains in effect.
func (g *IDs) Reserve(now time.Time) error {
	if g.save == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.series.Load()
	at := TickOf(now)
	last := s.last.Load()
	limit := s.limit.Load()
	taken, next := g.saved.extend(at, true)
	if corrected := taken.To < last && taken.From < at+SkipMargin && last <= limit; !corrected {
		if at = max(at, last); limit > at+reserveTicks/2 {
			return nil
		}
		taken, next = g.saved.extend(at, last <= limit) // Unreserved IDs have used the ticks after limit.
	}
	if err := g.save(next); err != nil {
		return fmt.Errorf("reserve click ids: %w", err)
	}
	g.saved = next
	if taken.From == limit {
		s.limit.Store(taken.To)
	} else {
		// Concurrent calls of Append may still take ticks from the old series, which remain reserved.
		g.series.Store(newSeries(max(at, taken.From), taken.To))
	}
	return nil
}

// Release lowers the saved limit to just above the last ID, so that the next process doesn't have
// to generate IDs with future timestamps. No IDs may be generated after Release.
func (g *IDs) Release() error {
	if g.save == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.series.Load()
	end := s.last.Load() + 1
	if s.limit.Swap(end) == g.saved.Limit { // Otherwise the series is in a skipped span.
		g.saved.Limit = end
	}
	g.saved.Include(end)
	if err := g.save(g.saved); err != nil {
		return fmt.Errorf("release click ids: %w", err)
	}
	return nil
}
