package clicklog

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"turnout/clicklog/click"
)

// A Fetch asks another copy of a log, or of a file that is derived from it, for lost data. It passes
// want to the Supply method of that copy as JSON, and calls receive with the output.
type Fetch func(want any, receive func(io.Reader) error) error

// ErrNoCopy is returned by a [Fetch] if there is no other copy, or if that copy lacks the data too.
var ErrNoCopy = errors.New("no other copy has the data")

const (
	// repairWait is how long readers and gap records wait for the repair of new damage.
	repairWait = time.Minute
	// repairPollInterval is how often a waiting reader tries again.
	repairPollInterval = 100 * time.Millisecond
	// joinTimeout limits how long [Log.AwaitOffset] waits.
	joinTimeout = 10 * time.Second
)

// A pendingRepair is damage for which [Log.Repair] has yet to ask another copy.
type pendingRepair struct {
	from  Offset // first damaged record
	found time.Time
}

func (p *pendingRepair) isRecent() bool { return p != nil && time.Since(p.found) < repairWait }

// ExpectRepairs makes [Reader.Next] wait up to a minute for [Log.Repair] before it skips damaged
// records, whenever hasCopy returns true.
func (l *Log) ExpectRepairs(hasCopy func() bool) { l.hasCopy.Store(&hasCopy) }

// awaitedRepair returns the repair for which readers should wait, or nil.
func (l *Log) awaitedRepair() *pendingRepair {
	p, hasCopy := l.pendingRepair.Load(), l.hasCopy.Load()
	if !p.isRecent() || hasCopy == nil || !(*hasCopy)() {
		return nil
	}
	return p
}

// AwaitOffset waits until the log can continue a file from another copy, which has the records before
// next. It fails if the log has deleted that record, or doesn't reach it soon.
func (l *Log) AwaitOffset(ctx context.Context, next Offset) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if next < l.Retained() || next > l.Durable()+1 && l.NewReader(next-1).wait(ctx) != nil {
		return fmt.Errorf("the other copy continues with record %d, and this log has the records %d to %d", next, l.Retained(), l.Durable())
	}
	return nil
}

// Supply writes the records that [Log.Repair] of another copy has asked for.
func (l *Log) Supply(_ context.Context, want []byte, w io.Writer) error {
	var p span
	if err := json.Unmarshal(want, &p); err != nil {
		return err
	}
	from, last := max(Offset(p.From), l.Oldest()), min(Offset(p.To), l.Durable())
	// Erasures skip damaged segments, so not even their intact records may be passed on.
	if from > last || slices.ContainsFunc(*l.segs.Load(), func(s *segment) bool {
		return s.base <= p.To && s.last.Load() >= p.From && l.HasDamage(Offset(s.base), Offset(s.last.Load()+1))
	}) {
		return ErrNoCopy
	}
	return l.CopyTo(w, from, last)
}

// Repair restores damaged records from another copy of the log, as far as that has them. It must not
// be called concurrently.
func (l *Log) Repair(ctx context.Context, fetch Fetch) error {
	pending, done := l.pendingRepair.Load(), uint64(0)
	for _, p := range l.damaged() {
		for p.From = max(p.From, done+1); p.From <= min(p.To, l.durable.Load()); p.From = done + 1 {
			s, last := l.extentOf(p.From)
			err := fetch(span{s.base, last}, func(r io.Reader) error { return l.rewrite(ctx, s, r) })
			if err != nil && !errors.Is(err, ErrNoCopy) {
				return fmt.Errorf("repair %s: %w", s.name(), err)
			}
			done = last
		}
	}
	l.pendingRepair.CompareAndSwap(pending, nil)
	return nil
}

// extentOf returns the segment that should hold the record with the given offset, and the last offset
// before the next segment. If the record precedes all segments, the result is a new segment.
func (l *Log) extentOf(offset uint64) (s *segment, last uint64) {
	s, last = &segment{header: header{base: offset}, path: filepath.Join(l.opts.Dir, segmentName(offset))}, l.durable.Load()
	s.ended.Store(l.now().UnixNano())
	for _, next := range *l.segs.Load() {
		if next.base > offset {
			return s, next.base - 1
		}
		s = next
	}
	return s, last
}

// rewrite replaces the file of s with one that also has the records in r, which [Log.CopyTo] wrote.
func (l *Log) rewrite(ctx context.Context, s *segment, r io.Reader) error {
	if err := l.writer.seal(ctx); err != nil {
		return err
	}
	l.packMu.Lock()
	defer l.packMu.Unlock()
	m := segmentMerge{l: l, own: func() (frame, error) { return frame{}, io.EOF }, other: bufio.NewReaderSize(r, copyBytes), head: s.header}
	if old, err := l.openSegment(s.path); err == nil {
		defer old.Close()
		m.own = newScanner(old, headerBytes, s.validEnd.Load(), s.base).frame
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	m.head.log = l.id
	m.head.node = l.opts.Node
	m.head.hasBlocks = false
	m.foot = footer{first: s.base, at: headerBytes, sealedAt: time.Unix(0, s.ended.Load())}
	_, m.foot.last = l.extentOf(s.base)
	f, err := stageFile(l.fs, "segment", s.path, m.writeTo)
	if err != nil {
		return err
	}
	_ = f.Close() // already synced
	return l.commitRepair(s, &m)
}

// commitRepair replaces the file of s with the result of m, and forgets the damage that it repairs.
func (l *Log) commitRepair(s *segment, m *segmentMerge) error {
	l.fileMu.Lock()
	defer l.fileMu.Unlock()
	if err := commitFile(l.fs, "segment", s.path); err != nil {
		return err
	}
	s.validEnd.Store(m.foot.at)
	s.bytes.Store(m.foot.at + footerBytes)
	s.packed.Store(false)
	s.unpackable.Store(false)
	s.erasures.Add(1)
	s.last.Store(m.foot.last)
	if !l.markRepaired(s, m) {
		return l.fs.remove("remove:segment", s.path)
	}
	l.repairs.Add(1)
	l.durableAdvanced.signal() // wakes the readers that have skipped the end of the log
	l.logger.Info("repaired a segment of the click log from another copy", "segment", s.name())
	return nil
}

// markRepaired updates the list of segments and the state. It returns false if retention has deleted s.
func (l *Log) markRepaired(s *segment, m *segmentMerge) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m.foot.last < l.state.Oldest {
		return false
	}
	l.segMu.Lock()
	if segs := *l.segs.Load(); !slices.Contains(segs, s) {
		s.header, segs = m.head, append([]*segment{s}, segs...)
		l.segs.Store(&segs)
	}
	l.segMu.Unlock()
	var damaged spanSet
	for _, p := range l.state.Damaged {
		damaged = append(damaged, m.written.uncovered(p)...)
	}
	queued := l.state.Gaps
	l.state.Damaged, l.state.Gaps = damaged, nil
	for _, g := range queued {
		left := []span{{g.From, g.To}}
		if l.pendingRepair.Load().isRecent() { // Otherwise, sinks may have skipped the records.
			left = m.written.uncovered(left[0])
		}
		for _, p := range left {
			l.state.addGap(p, g.Reason)
		}
	}
	l.stateChanges++
	return true
}

// A segmentMerge writes a segment from the records of its damaged file and those of another copy.
type segmentMerge struct {
	l       *Log
	own     func() (frame, error)
	other   *bufio.Reader
	head    header
	foot    footer
	written spanSet
}

// nextOther returns the next record of the other copy, or io.EOF.
func (m *segmentMerge) nextOther() (frame, error) {
	b, readErr := m.other.Peek(maxFrame)
	f, size, err := peekFrame(b)
	if err != nil {
		return frame{}, cmp.Or(readErr, err)
	}
	_, err = m.other.Discard(size)
	return f, err
}

// writeTo writes the segment to out. It returns [ErrNoCopy] if no damaged record is restored.
func (m *segmentMerge) writeTo(out file) error {
	var buf []byte
	restored, clicks := false, m.head.clicks
	own, ownErr := m.own()
	other, otherErr := m.nextOther()
	for offset := m.foot.first; offset <= m.foot.last; offset++ {
		if ownErr == nil && own.offset < offset {
			own, ownErr = m.own()
		}
		if otherErr == nil && other.offset < offset {
			other, otherErr = m.nextOther()
		}
		if ownErr != nil && ownErr != io.EOF || otherErr != nil && otherErr != io.EOF {
			return errors.Join(ownErr, otherErr)
		}
		f, start := own, len(buf)
		if other.offset == offset && (own.offset != offset || click.IsErased(other.payload)) {
			f = other
		}
		if f.offset == offset {
			if len(m.written) == 0 && f.clicks > clicks+1 { // The header was lost.
				clicks = f.clicks
				if click.RecordType(f.payload) == click.TypeClick {
					clicks--
				}
				m.head.clicks = clicks
			}
			buf = padFrame(append(beginFrame(buf), f.payload...), start, kindClick)
			if f.clicks == clicks {
				setFrameKind(buf[start:], kindOther)
			}
			numberFrame(buf[start:], offset, f.clicks)
			setFrameChecksum(buf[start:], m.l.seed)
			m.written.add(span{offset, offset})
			restored, clicks = restored || m.l.HasDamage(Offset(offset), Offset(offset+1)), f.clicks
		} else {
			buf = beginFrame(buf) // A reader only skips a record that has left room for a header.
		}
		if len(buf) >= packSyncBytes {
			if err := errors.Join(out.writeAt("write:segment", buf, m.foot.at), out.sync("sync:segment")); err != nil {
				return err
			}
			m.foot.at, buf = m.foot.at+int64(len(buf)), buf[:0]
		}
	}
	if !restored {
		return ErrNoCopy
	}
	at := m.foot.at
	m.foot.at, m.foot.clicks = at+int64(len(buf)), clicks
	return errors.Join(out.writeAt("write:segment", append(buf, m.foot.encode(m.l.seed)...), at), out.writeAt("write:segment", m.head.encode(), 0))
}
