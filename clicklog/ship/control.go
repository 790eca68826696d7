package ship

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
)

// Pause stops sending until [Shipper.Resume] is called. The paused state persists across restarts.
// A batch that is in flight is completed. Pause returns an error if the Shipper has stopped or the
// state can't be saved.
func (s *Shipper) Pause() error { return s.setPaused(true) }

// Resume undoes [Shipper.Pause]. It also makes a failing sink retry immediately.
func (s *Shipper) Resume() error { return s.setPaused(false) }

func (s *Shipper) setPaused(paused bool) error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return fmt.Errorf("sink %s: %w", s.o.Name, ErrStopped)
	}
	changed := s.paused != paused
	s.paused = paused
	s.dirty = true
	s.retryNow = !paused
	s.wake()
	s.mu.Unlock()
	if changed {
		s.o.Logger.Info("sink paused or resumed", "paused", paused)
	}
	return s.save()
}

// Rewind makes the sink receive records again, starting at the offset to. If that record is no
// longer in the log, it starts at the next record that is. Rewind returns the offset at which it
// starts.
//
// Rewind can't skip records. The error wraps [ErrRange] unless to is positive and before the
// cursor.
func (s *Shipper) Rewind(ctx context.Context, to clicklog.Offset) (clicklog.Offset, error) {
	r := s.o.NewReader(to)
	defer r.Close()
	return s.rewind(ctx, r, to)
}

// maxReordering limits how far the timestamps of clicks in the log can be out of order. A click
// gets its timestamp before it is logged, so newer clicks can overtake it.
const maxReordering = 10 * time.Second

// RewindTime is like [Shipper.Rewind], but starts at the first record created at or after t. It
// relies on the clicks' timestamps. If the clock was set back, t may match several places in the
// log, and RewindTime may choose any of them.
func (s *Shipper) RewindTime(ctx context.Context, t time.Time) (clicklog.Offset, error) {
	r := s.o.NewReader(1)
	defer r.Close()
	to, err := s.searchTime(ctx, r, t)
	if err != nil {
		return 0, fmt.Errorf("rewind sink %s: %w", s.o.Name, err)
	}
	return s.rewind(ctx, r, to)
}

// searchTime returns the offset of the first record before the cursor that was created at or after
// t. The binary search only looks at clicks, which are roughly in time order. Conversions may be
// out of order, because they are logged when they are committed but carry the time at which they
// were reported.
func (s *Shipper) searchTime(ctx context.Context, r Reader, t time.Time) (clicklog.Offset, error) {
	low, end := max(s.o.Log.Oldest(), 1), s.Next()
	for high := end; low < high; {
		mid := low + (high-low)/2
		rec, ok, err := findRecord(ctx, r, mid, high, func(rec clicklog.Record) bool { return click.RecordType(rec.Payload) == click.TypeClick })
		if err != nil {
			return 0, err
		}
		if ok && createdBefore(rec, t.Add(-maxReordering)) {
			low = rec.Offset + 1
		} else {
			high = mid
		}
	}
	rec, ok, err := findRecord(ctx, r, low, end, func(rec clicklog.Record) bool { return !createdBefore(rec, t) })
	if err == nil && !ok {
		err = fmt.Errorf("%w: no record since %s has been shipped", ErrRange, t.UTC().Format(time.RFC3339))
	}
	return rec.Offset, err
}

func createdBefore(rec clicklog.Record, t time.Time) bool {
	created, _ := click.RecordTime(rec.Payload)
	return created.Before(t)
}

// findRecord returns the first record in the offset range [from, end) for which match returns true.
// The payload is only valid until r is used again.
func findRecord(ctx context.Context, r Reader, from, end clicklog.Offset, match func(clicklog.Record) bool) (rec clicklog.Record, ok bool, err error) {
	r.Seek(from)
	// Read a single record at first, because the first record usually matches.
	for limit := 1; from < end; limit = 1000 {
		b, err := r.TryNext(limit, 256<<10)
		if err = cmp.Or(err, ctx.Err()); err != nil || len(b.Records) == 0 {
			return clicklog.Record{}, false, err
		}
		for _, rec := range b.Records {
			if rec.Offset >= end {
				break
			}
			if match(rec) {
				return rec, true, nil
			}
		}
		from = b.Next
	}
	return clicklog.Record{}, false, nil
}

func (s *Shipper) rewind(ctx context.Context, r Reader, to clicklog.Offset) (clicklog.Offset, error) {
	next := s.Next()
	if next == 1 {
		return 0, fmt.Errorf("rewind sink %s: %w: nothing has been shipped yet, so the sink is already at the first record", s.o.Name, ErrRange)
	}
	if to < 1 || to >= next {
		return 0, fmt.Errorf("rewind sink %s: %w: offset %d, want 1 to %d", s.o.Name, ErrRange, to, next-1)
	}
	rec, ok, err := findRecord(ctx, r, to, next, func(clicklog.Record) bool { return true })
	if err != nil {
		return 0, fmt.Errorf("rewind sink %s: %w", s.o.Name, err)
	}
	created, _ := click.RecordTime(rec.Payload)
	s.mu.Lock()
	switch {
	case s.closed:
		err = ErrStopped
	case !ok || rec.Offset >= s.pos.next:
		err = fmt.Errorf("%w: the log has nothing left between %d and %d", ErrRange, to, s.pos.next-1)
	default:
		s.rewoundFrom = max(s.rewoundFrom, s.pos.next)
		s.pos.rewind(rec.Offset, rec.Clicks-clickCount(rec))
		s.oldest, s.buffered = created, bufferedRange{}
		s.epoch++
		s.dirty = true
		s.wake()
	}
	s.mu.Unlock()
	if err == nil {
		err = s.save()
	}
	if err != nil {
		return 0, fmt.Errorf("rewind sink %s: %w", s.o.Name, err)
	}
	s.o.Logger.Info("sink rewound", "from", next, "offset", rec.Offset)
	return rec.Offset, nil
}

func (s *Shipper) isDead(o clicklog.Offset) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pos.isDead(o)
}
