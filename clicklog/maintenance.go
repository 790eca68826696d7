package clicklog

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"turnout/clicklog/click"
)

// Retention specifies how long segments are kept.
type Retention struct {
	// Keep is how long a segment is kept after its last record was written. It applies only to
	// segments that every sink has acknowledged. If Keep is zero, segments are deleted as soon as
	// every sink has acknowledged them.
	Keep time.Duration

	// Now returns the time up to which Keep is measured. If it is nil, the system clock is used.
	Now func() time.Time

	// MaxBytes limits the disk space used by segments. When the limit is exceeded, the oldest
	// segments are deleted even if they haven't been acknowledged. Zero means no limit. A mirror
	// only deletes acknowledged segments.
	MaxBytes int64
}

// Retain enables retention or changes its settings. Nothing is deleted before the first call, which
// gives every sink time to register with [Log.SetAcked].
func (l *Log) Retain(r Retention) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retention, l.retaining = r, true
}

// SetAcked records that sink has acknowledged all records up to and including o. It also registers
// the sink, so that retention keeps later records for it. Use offset 0 to register a sink that has
// received nothing yet.
func (l *Log) SetAcked(sink string, o Offset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked[sink] = o
}

// Detach unregisters a sink, so that the log no longer keeps records for it.
func (l *Log) Detach(sink string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.acked, sink)
}

// Dropped returns the total number of records that were deleted before sink acknowledged them.
func (l *Log) Dropped(sink string) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Dropped[sink]
}

// start starts the log's goroutines. Work that isn't urgent runs in the maintenance goroutine, so
// that slow file deletion doesn't delay the writer. The alarm has its own goroutine because it must
// keep working while the disk hangs.
func (l *Log) start() {
	go l.writer.run()
	l.workers.Go(newAlarm(l).run)
	l.workers.Go(newPacker(l).run)
	l.workers.Go(func() {
		t := time.NewTicker(l.opts.maintenanceInterval)
		defer t.Stop()
		for {
			select {
			case <-t.C:
				l.maintain()
			case <-l.spare.requests:
				l.maintainSpare()
			case <-l.stop:
				return
			}
		}
	})
}

// maintain runs one round of maintenance. It removes expired segments from the list and saves the
// state before deleting their files. If the process crashes in between, the next Open deletes the
// remaining files and doesn't count their records as dropped again.
func (l *Log) maintain() {
	l.maintainSpare()
	expired := l.expireSegments(l.now())
	l.saveOutage.report(l.logger, l.checkpoint(),
		"can't save the click log's state; retrying", "saving the click log's state works again")
	for _, s := range expired {
		if err := l.deleteSegment(s); err != nil {
			l.logger.Warn("can't delete a segment; the next start will delete it", "error", err)
		}
	}
	l.appendGaps()
}

// maintainSpare preallocates the file for the next segment if necessary, and logs failures. It
// doesn't log low disk space, which checkDiskSpace has already reported.
func (l *Log) maintainSpare() {
	if err := l.ensureSpare(); !errors.Is(err, ErrLowDisk) {
		l.spareOutage.report(l.logger, err,
			"can't prepare the click log's next segment; retrying", "preparing the click log's next segment works again")
	}
}

// An outageLogger logs when a periodic operation starts failing and when it recovers.
type outageLogger struct{ failing atomic.Bool }

// report records the result of an attempt. It logs failMsg if the operation has started failing,
// and recoverMsg if it has recovered.
func (o *outageLogger) report(logger *slog.Logger, err error, failMsg, recoverMsg string) {
	switch was := o.failing.Swap(err != nil); {
	case err != nil && !was:
		logger.Warn(failMsg, "error", err)
	case err == nil && was:
		logger.Info(recoverMsg)
	}
}

// expireSegments removes the segments that are due for deletion from the list and returns them. It
// counts unacknowledged records as dropped. The newest segment is always kept.
func (l *Log) expireSegments(now time.Time) (expired []*segment) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.retaining {
		return nil
	}
	acked := Offset(math.MaxUint64)
	for _, o := range l.acked {
		acked = min(acked, o)
	}
	segs := *l.segs.Load()
	bytes := l.spareBytes()
	for _, s := range segs {
		bytes += s.bytes.Load()
	}
	var lag time.Duration
	if l.retention.Now != nil {
		lag = max(now.Sub(l.retention.Now()), 0)
	}
	// If disk space is low, delete acknowledged segments early to make space for one more segment.
	n, shortfall := 0, int64(0)
	if l.lowDisk() {
		shortfall = l.segmentBytes
	}
	for ; n < len(segs)-1; n++ {
		s := segs[n]
		allAcked := Offset(s.last.Load()) <= acked
		old := l.retention.Keep == 0 || ageOf(segs[n:], now)-lag >= l.retention.Keep
		over := l.retention.MaxBytes > 0 && bytes > l.retention.MaxBytes && (allAcked || !l.opts.Mirror)
		if !over && !(allAcked && (old || shortfall > 0)) {
			break
		}
		if !allAcked {
			l.recordDropped(s, uint64(acked))
		}
		bytes -= s.bytes.Load()
		shortfall -= s.bytes.Load()
	}
	if n == 0 {
		return nil
	}
	l.state.Oldest = segs[n].base
	l.state.Damaged.removeBelow(l.state.Oldest)
	l.state.GapRecords = slices.DeleteFunc(l.state.GapRecords, func(o Offset) bool { return uint64(o) < l.state.Oldest })
	l.stateChanges++
	l.removeSegments(segs[n].base)
	return segs[:n]
}

// ageOf returns the time since the last record of segs[0] was written. That record can appear to be
// in the future if the clock was wrong. In that case, ageOf uses the first later segment that ended
// in the past.
func ageOf(segs []*segment, now time.Time) time.Duration {
	for _, s := range segs {
		if age := now.UnixNano() - s.ended.Load(); age >= 0 {
			return time.Duration(age)
		}
	}
	return 0
}

// recordDropped counts, for each sink, the records in s that the sink hasn't acknowledged, and
// queues a gap record. acked is the offset up to which all sinks have acknowledged the log. l.mu
// must be held.
func (l *Log) recordDropped(s *segment, acked uint64) {
	last := s.last.Load()
	for sink, o := range l.acked {
		if from := max(s.base, uint64(o)+1); from <= last {
			l.state.Dropped[sink] += last + 1 - from
		}
	}
	from := max(s.base, acked+1)
	l.metrics.dropped.Add(float64(last + 1 - from))
	// A sink that was down for a long time may have missed an earlier gap record that has since
	// been deleted. The new gap therefore covers every record that the sink is missing.
	unacked := span{acked + 1, last}
	l.state.Gaps = slices.DeleteFunc(l.state.Gaps, func(g gap) bool { return g.Reason == reasonDisk && unacked.From <= g.From && g.To <= unacked.To })
	for _, p := range l.state.Damaged.uncovered(unacked) {
		l.state.addGap(p, reasonDisk)
	}
	l.logger.Error("records were deleted before every sink had them, because the click log reached its disk limit",
		"from", from, "to", last)
}

// appendGaps appends a gap record for each queued gap. If the process crashes before the next
// checkpoint, the same gap is appended again.
func (l *Log) appendGaps() {
	l.fileMu.Lock() // A repair removes gaps from the queue.
	defer l.fileMu.Unlock()
	for l.awaitedRepair() == nil {
		l.mu.Lock()
		if len(l.state.Gaps) == 0 {
			l.mu.Unlock()
			return
		}
		g := l.state.Gaps[0]
		l.mu.Unlock()
		at, err := l.appendOther(click.AppendGap(nil, click.Gap{
			Time: l.now(), From: g.From, To: g.To, Count: g.To + 1 - g.From, Reason: g.Reason,
		}))
		if err != nil && !errors.Is(err, ErrUnsynced) {
			return
		}
		l.mu.Lock()
		l.state.GapRecords = append(l.state.GapRecords, at)
		l.state.Gaps[0].From = g.To + 1
		if l.state.Gaps[0].To == g.To { // the gap didn't grow during the append
			l.state.Gaps = slices.Delete(l.state.Gaps, 0, 1)
		}
		l.stateChanges++
		l.mu.Unlock()
		if err != nil {
			return // The gap record was appended, but the next append would wait for the disk again.
		}
	}
}

func (l *Log) deleteSegment(s *segment) error {
	l.fileMu.Lock()
	defer l.fileMu.Unlock()
	err := l.fs.remove("remove:segment", s.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("delete segment: %w", err)
	}
	return nil
}

// finishDeletion deletes the files of segments that had already expired when the previous run
// ended.
func (l *Log) finishDeletion() error {
	segs := *l.segs.Load()
	for _, s := range segs[:max(0, len(segs)-1)] {
		if s.last.Load() >= l.state.Oldest {
			break
		}
		if err := l.deleteSegment(s); err != nil {
			return ignoreReadOnly(err)
		}
		l.removeSegments(s.base + 1)
	}
	return nil
}

// addSegment appends s to the segment list, replacing any segment with the same base.
func (l *Log) addSegment(s *segment) {
	l.segMu.Lock()
	defer l.segMu.Unlock()
	segs := slices.DeleteFunc(slices.Clone(*l.segs.Load()), func(old *segment) bool { return old.base == s.base })
	segs = append(segs, s)
	l.segs.Store(&segs)
}

// removeSegments removes the segments that start before base from the list.
func (l *Log) removeSegments(base uint64) {
	l.segMu.Lock()
	defer l.segMu.Unlock()
	segs := slices.DeleteFunc(slices.Clone(*l.segs.Load()), func(old *segment) bool { return old.base < base })
	l.segs.Store(&segs)
}

// markUnwritten is called after a segment has been abandoned. Without a ring, the records that
// aren't durable then exist only in this process's memory. markUnwritten renames the state file so
// that, if the process dies before writing them, the next Open reports that clicks may have been
// lost.
func (l *Log) markUnwritten() {
	if !l.ring.volatile {
		return
	}
	last, _, _, _ := l.ring.totals()
	l.stateMu.Lock()
	defer l.stateMu.Unlock()
	if l.unwritten == 0 {
		if err := markOpened(l.fs, l.opts.Dir); err != nil {
			l.logger.Error("can't mark the click log as unwritten; if this process dies, the number of lost clicks is unknown", "error", err)
		}
	}
	l.unwritten = max(l.unwritten, last)
}

// checkpoint saves the state if it has changed. After markUnwritten has flagged records as possibly
// lost, checkpoint does nothing until those records are durable, because saving the state would
// clear the flag.
func (l *Log) checkpoint() error {
	l.stateMu.Lock()
	defer l.stateMu.Unlock()
	at := l.durableTotals.Load()
	if at.last < l.unwritten {
		return nil
	}
	l.unwritten = 0
	_, _, unlogged, _ := l.ring.totals()
	l.mu.Lock()
	s := &l.state
	if s.Durable != at.last || s.Unlogged != unlogged {
		s.Durable = at.last
		s.Clicks = at.clicks
		s.Unlogged = unlogged
		l.stateChanges++
	}
	changes, b := l.stateChanges, s.clone()
	upToDate := changes == l.savedChanges
	l.mu.Unlock()
	if upToDate {
		return nil
	}
	if err := saveState(l.fs, l.opts.Dir, &b); err != nil {
		return err
	}
	l.ring.markStateSaved()
	l.mu.Lock()
	l.savedChanges = changes
	l.mu.Unlock()
	return nil
}

// saveClosed saves the state, marking the log as closed cleanly with all records in segments.
func (l *Log) saveClosed() error {
	l.mu.Lock()
	l.state.Clean = true
	l.stateChanges++
	l.mu.Unlock()
	return l.checkpoint()
}
