package ship

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/internal/durable"
)

// The states of a sink.
const (
	Running  = "running"
	Retrying = "retrying" // the last attempt failed
	Paused   = "paused"   // paused by an operator
	Detached = "detached" // has a cursor but is no longer configured
)

// Status returns the sink's status relative to the log's counts c.
func (s *Shipper) Status(c clicklog.Counts) clicklog.SinkStatus {
	start, gaps := logStart(s.o.Log), s.o.Log.GapRecords()
	s.mu.Lock()
	defer s.mu.Unlock()
	st := statusOf(&s.pos, s.o.Type, s.buffered, start, c, gaps)
	st.Name = s.o.Name
	st.URL = s.o.Sink.String()
	st.State = s.stateLocked()
	st.LagSeconds = s.lagLocked()
	if t := s.outage; !t.lastErrorAt.IsZero() {
		st.LastError, st.LastErrorAt = t.lastError, &t.lastErrorAt
	}
	return st
}

func statusOf(p *position, t Type, buffered bufferedRange, start boundary, c clicklog.Counts, gaps []clicklog.Offset) clicklog.SinkStatus {
	a := p.totals(c.AsOf, c.Logged)
	var gone uint64 // records that the log lost before they were sent
	if p.known && p.next <= c.AsOf {
		var clicks uint64
		gone, clicks = buffered.missed(boundary{p.next, p.clicks}, start)
		clicks = min(clicks, a.waiting)
		a.waiting, a.dropped = a.waiting-clicks, a.dropped+clicks
	}
	st := clicklog.SinkStatus{Type: string(cmp.Or(t, All)), Next: p.next}
	st.Conversions.Dead = p.deadNonClicks()
	if t != Clicks {
		st.Conversions.Waiting = waitingConversions(p.next, gone+a.waiting, c.AsOf, gaps)
	}
	if t == Conversions {
		a = clickTotals{dead: a.dead, skipped: c.Logged - a.dead}
	}
	st.Acked = a.acked
	st.Dead = a.dead
	st.Waiting = a.waiting
	st.Dropped = a.dropped
	st.Skipped = a.skipped
	return st
}

// waitingConversions returns the number of conversion records at the offsets from next through
// asOf. Every record in that range counts as a conversion, except for the gap records listed in
// gaps and the number of other records given by known.
func waitingConversions(next clicklog.Offset, known uint64, asOf clicklog.Offset, gaps []clicklog.Offset) uint64 {
	for _, o := range gaps {
		if o >= next && o <= asOf {
			known++
		}
	}
	all := uint64(asOf + 1 - min(next, asOf+1))
	return all - min(all, known)
}

func (s *Shipper) stateLocked() string {
	switch {
	case s.paused:
		return Paused
	case s.outage.failures > 0:
		return Retrying
	default:
		return Running
	}
}

func (s *Shipper) lagLocked() float64 {
	if s.oldest.IsZero() {
		return 0
	}
	return max(0, s.o.Now().Sub(s.oldest).Seconds())
}

// DetachedSinks returns the status of the sinks that have a cursor file but are not listed in
// configured, sorted by name. dir is the log's directory, and r must be a reader for log.
//
// If a sink's cursor is unusable, its status reports the reason as the last error and counts all
// records in the log as waiting.
func DetachedSinks(log Log, r Reader, dir string, configured []string, counts clicklog.Counts) ([]clicklog.SinkStatus, error) {
	names, err := cursorNames(dir)
	if err != nil {
		return nil, fmt.Errorf("detached sinks: %w", err)
	}
	start, gaps := logStart(log), log.GapRecords()
	var list []clicklog.SinkStatus
	for _, name := range names {
		if slices.Contains(configured, name) {
			continue
		}
		paths := pathsOf(dir, name)
		c, err := loadCursor(paths.cursor, name, log.ID())
		if t, err := loadProgress(paths.progress); err == nil {
			c.applyProgress(t, counts.AsOf+1)
		}
		p := c.position()
		if err != nil {
			p = newPosition(start.offset)
		}
		st := statusOf(&p, c.Type, bufferedRange{}, start, counts, gaps)
		st.Name = name
		st.URL = c.URL
		st.State = Detached
		if st.Waiting > 0 {
			lag, failed := lagOf(r, p.next, log.Durable()+1)
			st.LagSeconds, err = lag, cmp.Or(err, failed)
		}
		if err != nil {
			st.LastError = err.Error()
		}
		list = append(list, st)
	}
	return list, nil
}

// lagOf returns the age of the first record in the offset range [from, end), or 0 if there is none.
func lagOf(r Reader, from, end clicklog.Offset) (seconds float64, err error) {
	rec, ok, err := findRecord(context.Background(), r, from, end, func(clicklog.Record) bool { return true })
	if err != nil || !ok {
		return 0, err
	}
	created, _ := click.RecordTime(rec.Payload)
	return max(0, time.Since(created).Seconds()), nil
}

// Forget removes the cursor and progress files of a sink, which must not have an open Shipper. Dead
// letters may be the only copy of their clicks, so their file is renamed instead of removed.
func Forget(dir, name string) error {
	if err := CheckName(name); err != nil {
		return fmt.Errorf("forget sink: %w", err)
	}
	paths := pathsOf(dir, name)
	err := archiveDeadLetters(paths.deadLetters, filepath.Join(paths.dir, name))
	// Remove the cursor last, because the sink exists as long as its cursor does.
	for _, path := range []string{paths.progress, paths.cursor} {
		if err == nil {
			err = ignore(os.Remove(path), fs.ErrNotExist)
		}
	}
	if err == nil {
		err = durable.SyncDir(paths.dir)
	}
	if err != nil {
		return fmt.Errorf("forget sink %s: %w", name, err)
	}
	return nil
}

// archiveDeadLetters renames the dead letter file, if it exists, to an unused name that no sink
// will open.
func archiveDeadLetters(letters, base string) error {
	for n := 1; ; n++ {
		to := fmt.Sprintf("%s.forgotten%d.ndjson", base, n)
		if _, err := os.Lstat(to); errors.Is(err, fs.ErrNotExist) {
			return ignore(os.Rename(letters, to), fs.ErrNotExist)
		} else if err != nil {
			return err
		}
	}
}

// A boundary is the point in the log just before the record at offset. clicks is the number of
// click records before that point.
type boundary struct {
	offset clicklog.Offset
	clicks uint64
}

// logStart returns the boundary before the oldest record in the log.
func logStart(log Log) (b boundary) {
	b.offset, b.clicks = log.Start()
	return b
}

// A bufferedRange is the range of records that a Shipper holds in memory. These records can still
// be sent after the log has deleted them. The zero value is an empty range.
type bufferedRange struct{ from, to boundary }

func rangeOf(records []clicklog.Record) bufferedRange {
	if len(records) == 0 {
		return bufferedRange{}
	}
	first, last := records[0], records[len(records)-1]
	return bufferedRange{
		from: boundary{first.Offset, first.Clicks - clickCount(first)},
		to:   boundary{last.Offset + 1, last.Clicks},
	}
}

// missed counts the records that a sink can no longer receive, because the log has deleted them and
// b doesn't hold them in memory. next is the sink's position, and start is the beginning of the
// log. The second result is the number of clicks among those records.
//
// Missed records are reported as dropped right away, although the position only passes them when
// shipping resumes.
func (b bufferedRange) missed(next, start boundary) (records, clicks uint64) {
	if b.to.offset > next.offset {
		records, clicks = next.distance(b.from)
		next = b.to
	}
	r, c := next.distance(start)
	return records + r, clicks + c
}

// distance returns the number of records between the boundaries b and to, and the number of clicks
// among them. Both results are 0 unless to is after b.
func (b boundary) distance(to boundary) (records, clicks uint64) {
	if to.offset <= b.offset {
		return 0, 0
	}
	return uint64(to.offset - b.offset), max(to.clicks, b.clicks) - b.clicks
}
