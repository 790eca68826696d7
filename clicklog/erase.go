package clicklog

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"turnout/clicklog/click"
)

// scanMargin is a safety margin for skipping segments that are too old to contain a match. The
// clock may have been set back between a click and the end of its segment.
const scanMargin = time.Hour

// Scan calls fn for each record that was appended before the call, in order. It may skip records
// that are older than since. The record is valid only during the call.
func (l *Log) Scan(ctx context.Context, since time.Time, fn func(Record)) error {
	if err := l.Sync(ctx); err != nil {
		return err
	}
	end, segs := l.Durable(), *l.segs.Load()
	from := Offset(0)
	for i, s := range segs {
		from = Offset(s.base)
		if i == len(segs)-1 || !time.Unix(0, s.ended.Load()).Before(since.Add(-scanMargin)) {
			break
		}
	}
	r := l.NewReader(from)
	defer r.Close()
	for from <= end {
		if err := ctx.Err(); err != nil {
			return err
		}
		b, err := r.TryNext(0, 0)
		if err != nil || len(b.Records) == 0 {
			return err
		}
		for record := range b.All() {
			fn(record)
		}
		from = b.Next
	}
	return nil
}

// Erase applies e to the records at the given offsets, which must be durable and in ascending
// order. It rewrites each affected segment and replaces the file atomically, so a crash leaves
// either the old or the new version. Offsets and counts don't change. After Erase returns, readers
// no longer see the data, except in batches that they already hold, and the ring doesn't contain it.
//
// The skipped result describes the files that may still contain the data: damaged segments, which
// can't be rewritten, and files that were set aside during recovery.
func (l *Log) Erase(ctx context.Context, e *click.Eraser, offsets []Offset) (skipped []string, err error) {
	select {
	case <-l.closed:
		return nil, ErrClosed
	default:
	}
	if len(offsets) > 0 {
		if err := l.writer.seal(ctx); err != nil {
			return nil, fmt.Errorf("erase clicks: %w", err)
		}
		l.ring.clearDurable()
	}
	for _, s := range *l.segs.Load() {
		if i, _ := slices.BinarySearch(offsets, Offset(s.base)); i == len(offsets) || offsets[i] > Offset(s.last.Load()) {
			continue
		}
		if err := ctx.Err(); err != nil {
			return skipped, err
		}
		err := l.eraseSegment(s, e, offsets)
		switch {
		case err == nil || l.Oldest() > Offset(s.base): // Retention may have deleted s in the meantime.
		case errors.Is(err, errUnpackable):
			skipped = append(skipped, s.name()+": "+err.Error())
		default:
			return skipped, fmt.Errorf("erase clicks from %s: %w", s.name(), err)
		}
	}
	brokenFiles, err := filepath.Glob(filepath.Join(l.opts.Dir, "*"+brokenSuffix))
	for _, path := range brokenFiles {
		skipped = append(skipped, filepath.Base(path)+": it is damaged, and is kept for inspection")
	}
	return skipped, err
}

// eraseSegment rewrites s, applying e to the records at the given offsets. If it fails, the counts
// of e don't change.
func (l *Log) eraseSegment(s *segment, e *click.Eraser, offsets []Offset) error {
	p := newPacker(l)
	p.restFactor, p.edit = 0, func(offset uint64, payload []byte) bool {
		_, selected := slices.BinarySearch(offsets, Offset(offset))
		return selected && e.Erase(payload)
	}
	clicks, conversions := e.Clicks, e.Conversions
	if err := p.pack(s); err != nil {
		e.Clicks, e.Conversions = clicks, conversions
		return err
	}
	s.erasures.Add(1)
	return nil
}
