package clicklog

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"turnout/internal/retry"
)

// A writer copies records from the ring to segments. Its goroutine runs in cycles. Each cycle
// writes the ring's contents, syncs the segment, and only then frees the space in the ring.
//
// After any error, the writer abandons the segment, backs off, and writes the records that aren't
// durable to a new segment. A failed sync is never retried on the same file.
type writer struct {
	l *Log

	wakeup       chan struct{}   // signals that a record was appended while the writer was idle
	urgent       chan struct{}   // tells the writer to sync immediately
	sealRequests chan chan error // requests to seal the segment, each with a reply channel
	stop         chan struct{}
	done         chan struct{}
	idle         atomic.Bool // the appender that clears this flag sends on wakeup
	urgentSent   atomic.Bool // urgent has been signaled during this cycle

	// tail is a copy of the ring's tail. Unlike the original, it is safe to read while Close unmaps
	// the ring.
	tail atomic.Uint64
	// oldest is the time when the oldest unsynced record was appended, relative to l.epoch. It may
	// be earlier than the actual time. It is 0 if all records are durable.
	oldest  atomic.Int64
	stalled atomic.Bool

	stallMu     sync.Mutex    // held while changing stalled and loggedLevel
	stallTimer  *time.Timer   // calls checkStall
	warnAge     time.Duration // age of an unsynced record that triggers a warning
	stallAge    time.Duration // age of an unsynced record that marks the log as stalled
	loggedLevel slog.Level    // highest level logged during this outage, or 0

	// These fields are owned by the writer goroutine. After done is closed, finish may use them.
	failures    int // number of consecutive failed cycles
	outageStart time.Time
	result      error      // result of the last cycle
	sealReply   chan error // reply channel of the pending seal request, or nil
	lastTry     bool

	// cause is the error that made the writer abandon the last segment. A successful cycle resets
	// it to nil.
	cause atomic.Pointer[error]

	// mu guards the segment being written. Append acquires it only if the log has no shared-memory
	// ring.
	mu  sync.Mutex
	seg *segment // nil if the next cycle must start a new segment
	f   file
	at  writePos
	buf []byte
}

// A writePos holds the position of the last frame written, in both the ring and the segment.
type writePos struct {
	pos    uint64 // end of the frame in the ring
	start  uint64 // start of the frame in the ring
	end    int64  // end of the frame in the segment
	last   uint64 // offset of the frame's record
	clicks uint64
}

const (
	writeChunk    = 256 << 10 // must be at least maxFrame
	maxSegmentAge = 24 * time.Hour

	minBackoff = 20 * time.Millisecond
	maxBackoff = 500 * time.Millisecond // short enough to resume writing within a second
)

func newWriter(l *Log) *writer {
	w := &writer{
		l:            l,
		wakeup:       make(chan struct{}, 1),
		urgent:       make(chan struct{}, 1),
		sealRequests: make(chan chan error),
		stop:         make(chan struct{}),
		done:         make(chan struct{}),
		buf:          make([]byte, writeChunk),
	}
	w.warnAge = max(syncWarnAfter, 2*l.opts.SyncInterval)
	w.stallAge = max(stallAfter, l.opts.SyncInterval+syncWarnAfter)
	w.stallTimer = time.AfterFunc(time.Hour, w.checkStall)
	w.stallTimer.Stop()
	_, _, w.at.pos = l.ring.durable()
	w.tail.Store(l.ring.tail.Load())
	return w
}

// run executes write cycles until the writer is stopped.
func (w *writer) run() {
	defer close(w.done)
	for w.waitForCycle() {
		w.finishCycle(w.cycle())
	}
}

// waitForCycle blocks until the next cycle is due. It returns false if the writer should exit.
func (w *writer) waitForCycle() bool {
	if w.failures > 0 {
		return w.backoff()
	}
	select {
	case w.sealReply = <-w.sealRequests:
		return true
	default:
	}
	if !w.pending() {
		w.setOldest(0)
		w.idle.Store(true)
		if !w.pending() || !w.idle.CompareAndSwap(true, false) {
			select {
			case <-w.wakeup:
			case w.sealReply = <-w.sealRequests:
				if !w.idle.CompareAndSwap(true, false) {
					<-w.wakeup // An appender cleared idle first, so consume its signal.
				}
				return true
			case <-w.stop:
				w.idle.Store(false)
				return w.pending()
			}
		}
	}
	if w.oldest.Load() == 0 {
		w.setOldest(w.elapsed())
	}
	age := w.elapsed() - time.Duration(w.oldest.Load())
	if w.l.opts.Always || age >= w.l.opts.SyncInterval {
		return true
	}
	t := time.NewTimer(w.l.opts.SyncInterval - age)
	defer t.Stop()
	select {
	case <-t.C:
	case <-w.urgent:
	case w.sealReply = <-w.sealRequests:
	case <-w.stop:
	}
	return true
}

// backoff waits before retrying a failed cycle and reports whether to retry. Once the writer has
// been stopped, it allows only one more attempt.
func (w *writer) backoff() bool {
	t := time.NewTimer(retry.Backoff(minBackoff, maxBackoff, w.failures-1))
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-w.stop:
		firstTry := !w.lastTry
		w.lastTry = true
		return firstTry
	}
}

// pending reports whether the ring holds records that aren't durable.
func (w *writer) pending() bool {
	_, _, end := w.l.ring.durable()
	return w.l.ring.head.Load() != end
}

// cycle writes and syncs the records in the ring, stopping early if the segment fills up.
func (w *writer) cycle() error {
	w.urgentSent.Store(false)
	began := w.elapsed()
	w.mu.Lock()
	defer w.mu.Unlock()
	head := w.l.ring.head.Load()
	if w.seg == nil {
		if err := w.startSegment(); err != nil {
			return w.abandonSegment(fmt.Errorf("begin segment: %w", err))
		}
	}
	if err := w.write(head, w.l.segmentBytes); err != nil {
		return w.abandonSegment(fmt.Errorf("write segment: %w", err))
	}
	seg := w.seg
	f := w.f
	at := w.at
	full := at.end >= w.l.segmentBytes || w.segmentTooOld() || w.sealReply != nil && at.last >= seg.base
	if full {
		if err := w.writeFooter(); err != nil {
			return w.abandonSegment(fmt.Errorf("seal segment: %w", err))
		}
	}
	if err := w.sync(f, full); err != nil {
		return w.abandonSegment(fmt.Errorf("sync segment: %w", err))
	}
	w.publish(seg, at)
	if at.pos == head {
		w.setOldest(began)
	}
	if full {
		w.closeSegment()
	}
	// Start a new segment, so that the one just sealed is no longer the newest.
	if w.sealReply != nil && w.seg == nil {
		if err := w.startSegment(); err != nil {
			return w.abandonSegment(fmt.Errorf("begin segment: %w", err))
		}
	}
	return nil
}

// segmentTooOld reports whether the current segment should be finished because of its age. Limiting
// the age lets retention work on nodes with little traffic. The result is false if the next segment
// hasn't been preallocated, because the disk might not have space for it.
func (w *writer) segmentTooOld() bool {
	return w.l.now().Sub(w.seg.created) >= maxSegmentAge && w.l.spare.available()
}

// sync syncs f. Unless exclusive is set, it releases w.mu during the sync so that appenders can
// keep writing to the segment.
func (w *writer) sync(f file, exclusive bool) error {
	if !exclusive {
		w.mu.Unlock()
		defer w.mu.Lock()
	}
	start := time.Now()
	err := f.sync("sync:segment")
	w.l.metrics.syncs.Observe(time.Since(start).Seconds())
	return err
}

// write appends the frames up to ring position head to the segment. It stops early once the segment
// has reached limit bytes. w.mu must be held.
func (w *writer) write(head uint64, limit int64) error {
	for w.at.pos < head && w.at.end < limit {
		remaining := uint64(max(maxFrame, limit-w.at.end))
		b := w.buf[:min(writeChunk, remaining, head-w.at.pos)]
		w.l.ring.copyOut(b, w.at.pos)
		next := w.checksumFrames(b)
		b = b[:next.pos-w.at.pos]
		if err := w.f.writeAt("write:segment", b, w.at.end); err != nil {
			return err
		}
		w.at = next
		w.seg.bytes.Store(max(w.seg.bytes.Load(), w.at.end))
	}
	return nil
}

// checksumFrames sets the checksum of each complete frame in b and returns the write position after
// the last one.
func (w *writer) checksumFrames(b []byte) writePos {
	at := w.at
	for {
		rest := b[at.pos-w.at.pos:]
		f, size, err := peekFrame(rest)
		if err != nil {
			return at // the remainder is an incomplete frame
		}
		setFrameChecksum(rest, w.l.seed)
		at.start = at.pos
		at.last = f.offset
		at.clicks = f.clicks
		at.pos += uint64(size)
		at.end += int64(size)
	}
}

// publish marks the records of seg up to position at as durable, makes them visible to readers, and
// frees their space in the ring. The order of the stores matters; see I4 and I7 in doc.go.
func (w *writer) publish(seg *segment, at writePos) {
	if at.last < seg.base {
		return // the segment has no records
	}
	if durable := w.l.durable.Load(); at.last <= durable {
		return
	}
	seg.ended.Store(max(seg.ended.Load(), w.l.now().UnixNano())) // The clock may have been set back.
	seg.validEnd.Store(at.end)
	seg.last.Store(at.last)
	w.l.ring.tail.Store(at.start)
	w.tail.Store(at.start)
	w.l.durableTotals.Store(&totals{at.last, at.clicks})
	w.l.durable.Store(at.last)
	w.l.durableAdvanced.signal()
}

// startSegment creates the segment that starts after the last durable record. If the previous
// segment has no durable records, it has the same file name and is replaced.
func (w *writer) startSegment() error {
	l := w.l
	durable, clicks, pos := l.ring.durable()
	h := header{base: durable + 1, log: l.id, created: l.now(), clicks: clicks, run: l.run, node: l.opts.Node}
	for _, s := range *l.segs.Load() {
		if s.base < h.base {
			h.prevBase, h.prevEnd = s.base, s.validEnd.Load()
		}
	}
	path := filepath.Join(l.opts.Dir, segmentName(h.base))
	f, err := l.createSegmentFile(path, h.encode())
	if err != nil {
		return err
	}
	seg := &segment{header: h, path: path}
	if !l.opts.Mirror {
		seg.allocated.Store(l.segmentBytes)
	}
	seg.validEnd.Store(headerBytes)
	seg.bytes.Store(headerBytes)
	seg.last.Store(h.base - 1)
	seg.ended.Store(h.created.UnixNano())
	l.addSegment(seg)
	w.seg, w.f = seg, f
	w.at = writePos{pos: pos, start: l.ring.tail.Load(), end: headerBytes, last: durable, clicks: clicks}
	return nil
}

// createSegmentFile creates a segment file with the given header. It uses the preallocated spare
// file if one is available.
func (l *Log) createSegmentFile(path string, head []byte) (file, error) {
	f := l.spare.take()
	if f == nil {
		l.spare.request()
		if err := l.checkDiskSpace(); err != nil {
			return nil, err
		}
		return replaceFile(l.fs, "segment", path, func(f file) error {
			// Preallocation makes syncs cheaper but is optional. If the disk is full, a later write
			// fails.
			_ = l.allocate(f, "allocate:segment")
			return f.writeAt("write:header", head, 0)
		})
	}
	defer l.spare.release()
	err := f.writeAt("write:header", head, 0)
	if err == nil {
		err = f.sync("sync:header")
	}
	if err == nil {
		err = l.checkSpare(head)
	}
	if err == nil {
		err = l.fs.rename("rename:spare-segment", l.sparePath(), path)
	}
	if err == nil {
		err = l.fs.syncDir("syncdir:spare-segment", l.opts.Dir)
	}
	if err != nil {
		_ = f.Close() // err is the error to report
		return nil, err
	}
	return f, nil
}

// writeFooter seals the segment by writing its footer. The caller must sync the file.
func (w *writer) writeFooter() error {
	sealedAt := time.Unix(0, max(w.seg.ended.Load(), w.l.now().UnixNano()))
	foot := footer{first: w.seg.base, last: w.at.last, clicks: w.at.clicks, at: w.at.end, sealedAt: sealedAt}
	if err := w.f.writeAt("write:footer", foot.encode(w.l.seed), w.at.end); err != nil {
		return err
	}
	size := w.at.end + footerBytes
	w.seg.bytes.Store(size)
	w.releaseUnused()
	return nil
}

// releaseUnused frees the preallocated space beyond the end of the segment.
func (w *writer) releaseUnused() {
	if w.f.truncate("truncate:segment", w.seg.bytes.Load()) == nil {
		w.seg.allocated.Store(0)
	}
}

// abandonSegment permanently closes the current segment, records err as the cause, and returns err.
// w.mu must be held.
func (w *writer) abandonSegment(err error) error {
	w.l.metrics.writeErrors.Inc()
	w.cause.Store(&err)
	if w.seg != nil {
		w.releaseUnused()
	}
	w.closeSegment()
	return err
}

// closeSegment closes the current segment, if there is one. w.mu must be held.
func (w *writer) closeSegment() {
	if w.seg != nil {
		_ = w.f.Close() // write errors are reported by sync
		w.seg, w.f = nil, nil
	}
}
