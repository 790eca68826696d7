package clicklog

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"turnout/clicklog/click"
)

// A Log is the click log of one node. Its methods are safe for concurrent use.
type Log struct {
	// These fields are set by Open and not reassigned afterwards.
	opts   Options
	logger *slog.Logger
	fs     filesystem
	now    func() time.Time
	epoch  time.Time
	id     [16]byte
	seed   uint32
	run    uint64 // number of times the log has been opened, including this time
	// ringProblem explains why the log has no shared-memory ring. It is empty if the log has one.
	ringProblem string
	ring        *ring
	writer      *writer
	metrics     *metrics
	codec       codec
	spare       spare

	segmentBytes int64 // size at which a segment is sealed
	disk         diskState

	// saveOutage logs failures to save the state. spareOutage logs failures to preallocate the next
	// segment.
	saveOutage, spareOutage outageLogger

	copyBuffer []byte              // used by CopyFrom
	lastTip    atomic.Pointer[Tip] // caches the result of tipAt

	repairs       atomic.Uint64 // number of segments that have been repaired
	pendingRepair atomic.Pointer[pendingRepair]
	hasCopy       atomic.Pointer[func() bool] // set by ExpectRepairs

	framePool sync.Pool // of *[]byte, for building frames
	timerPool sync.Pool // of *time.Timer
	durable   atomic.Uint64
	// durableTotals holds the offset and click count of the last durable record. It is updated just
	// before durable.
	durableTotals   atomic.Pointer[totals]
	durableAdvanced broadcast // signaled when durable advances
	// lastRejection is the error with which Append last rejected a record. It is reset when an
	// outage ends.
	lastRejection atomic.Pointer[error]
	segs          atomic.Pointer[[]*segment] // sorted by base; copied on write

	// mu guards the state and the retention fields below. Append never acquires it.
	mu           sync.Mutex
	state        state
	stateChanges uint64 // number of changes made to state
	savedChanges uint64 // value of stateChanges when the state was last saved
	acked        map[string]Offset
	retention    Retention
	retaining    bool

	// stateMu is held while replacing or renaming the state file. It also guards unwritten, which
	// is the highest offset that may exist only in this process's memory. unwritten is 0 if there
	// is no such offset.
	stateMu   sync.Mutex
	unwritten uint64

	// packMu is held while a segment is compressed. It is acquired before all other locks.
	packMu sync.Mutex
	segMu  sync.Mutex // held while replacing segs
	// fileMu is held while a segment file is deleted or replaced. It is acquired before segMu.
	fileMu    sync.Mutex
	workers   sync.WaitGroup
	stop      chan struct{} // closed to stop the background goroutines
	closed    chan struct{}
	closeOnce sync.Once
	closeErr  error
}

const (
	stallAfter        = 5 * time.Second
	syncWarnAfter     = time.Second // age of an unsynced record at which a warning is logged
	alwaysSyncTimeout = 250 * time.Millisecond
)

// Append adds c to the log. It doesn't retain c, so c may refer to request buffers. If Append
// returns nil, the click survives the death of the process. It survives a power failure after the
// next sync, or immediately with Options.Always.
//
// Append doesn't allocate, and doesn't wait for the disk unless Options.Always is set or there is
// no ring.
//
// It returns [ErrFull] if the ring is full, [ErrTooLarge] if the record exceeds 8 KiB, and
// [ErrClosed] after Close. In these cases the click is neither logged nor counted. [ErrUnsynced]
// means that the click was logged and counted but is not yet as durable as configured.
func (l *Log) Append(c *click.Click) error {
	p := l.framePool.Get().(*[]byte)
	b, err := finishFrame(c.AppendBinary(beginFrame((*p)[:0])), kindClick)
	var offset, end uint64
	if err == nil {
		offset, end, err = l.ring.append(b, 1)
	}
	*p = b
	l.framePool.Put(p)
	if err = l.finishAppend(offset, end, err); err != nil && errors.Is(err, ErrUnsynced) {
		l.metrics.unconfirmed.Inc()
	}
	return err
}

// appendOther appends a record that is not a click. It returns the record's offset, or 0 if the
// record was rejected.
func (l *Log) appendOther(payload []byte) (Offset, error) {
	b, err := finishFrame(append(beginFrame(nil), payload...), kindOther)
	var offset, end uint64
	if err == nil {
		offset, end, err = l.ring.append(b, 0)
	}
	return Offset(offset), l.finishAppend(offset, end, err)
}

// finishAppend completes an append, given the results of ring.append. It wakes the writer and, if
// the configuration requires it, waits for the record to be written or synced.
func (l *Log) finishAppend(offset, end uint64, err error) error {
	if err != nil {
		switch err {
		case ErrFull:
			l.lastRejection.Store(&ErrFull)
			l.writer.requestSync()
		case ErrTooLarge:
			l.lastRejection.Store(&ErrTooLarge)
		}
		return err
	}
	l.writer.wake(end)
	if l.ring.volatile {
		if err = l.writer.writeThrough(end); err != nil {
			l.markUnwritten()
		}
	}
	if l.opts.Always && err == nil {
		err = l.waitDurable(offset)
	}
	return err
}

// waitDurable waits until the record at offset is durable. It returns ErrUnsynced after
// alwaysSyncTimeout.
func (l *Log) waitDurable(offset uint64) error {
	t := l.timerPool.Get().(*time.Timer)
	t.Reset(alwaysSyncTimeout)
	defer func() { t.Stop(); l.timerPool.Put(t) }()
	for {
		moved := l.durableAdvanced.next()
		if l.durable.Load() >= offset {
			return nil
		}
		select {
		case <-moved:
		case <-t.C:
			return ErrUnsynced
		}
	}
}

// AppendWaitsForDisk reports whether Append blocks on disk I/O, which is the case if Options.Always
// is set or there is no ring.
func (l *Log) AppendWaitsForDisk() bool { return l.opts.Always || l.ring.volatile }

// CountUnlogged records that n visitors got a response that was not logged, because Append failed
// with an error other than [ErrUnsynced]. The count is stored in the ring and survives the death of
// the process. Without a ring, a crash loses up to one second of counts. CountUnlogged does nothing
// after Close.
func (l *Log) CountUnlogged(n uint64) { l.ring.countUnlogged(n) }

// Sync waits until all records appended before the call are durable.
func (l *Log) Sync(ctx context.Context) error {
	last, _, _, _ := l.ring.totals()
	for {
		moved := l.durableAdvanced.next()
		if l.durable.Load() >= last {
			return nil
		}
		l.writer.requestSync()
		select {
		case <-moved:
		case <-l.closed:
			return ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("sync click log: %w", ctx.Err())
		}
	}
}

// Close rejects further appends, makes the appended records durable, and stops the log's
// goroutines. If writing to disk fails, Close returns the error and leaves the ring for the next
// Open to recover. It blocks if the disk hangs. Later calls return the result of the first call.
func (l *Log) Close() error {
	l.closeOnce.Do(func() {
		if err := l.shutdown(); err != nil {
			l.closeErr = fmt.Errorf("close click log: %w", err)
		}
		close(l.closed)
	})
	return l.closeErr
}

func (l *Log) shutdown() error {
	l.ring.stopAppends()
	close(l.stop)
	l.workers.Wait()
	err := l.writer.finish()
	if err != nil {
		l.markUnwritten()
	}
	if f := l.spare.take(); f != nil {
		_ = f.Close() // the preallocated file holds no records
	}
	if err == nil {
		err = l.saveClosed()
	}
	if err == nil && l.ring.path != "" {
		if err = os.Remove(l.ring.path); errors.Is(err, fs.ErrNotExist) {
			err = nil // already removed
		}
	}
	release := l.ring.detach()
	return errors.Join(err, release())
}

// ID returns the log's random identifier. A new log in the same directory has a different ID.
func (l *Log) ID() string { return hex.EncodeToString(l.id[:]) }

// Durable returns the offset of the last record that would survive a power failure, or 0 if there
// is none. Readers read up to this offset.
func (l *Log) Durable() Offset { return Offset(l.durable.Load()) }

// Oldest returns the offset of the oldest record in the log. If the log is empty, it returns the
// offset of the next record to become durable.
func (l *Log) Oldest() Offset {
	oldest, _ := l.Start()
	if p := l.awaitedRepair(); p != nil {
		return min(oldest, p.from) // The oldest segment may be about to return.
	}
	return oldest
}

// Start returns the same offset as [Log.Oldest], and the number of clicks before that offset. The
// number may be too low if the header of the oldest segment is damaged.
func (l *Log) Start() (oldest Offset, clicks uint64) {
	at := l.durableTotals.Load()
	for _, s := range *l.segs.Load() {
		if s.last.Load() >= s.base {
			return Offset(s.base), s.clicks
		}
	}
	return Offset(at.last + 1), at.clicks
}

// UnsyncedAge returns the age of the oldest record that is not yet durable, or 0 if all records are
// durable. The result may be too high by up to one sync interval.
func (l *Log) UnsyncedAge() time.Duration {
	since := l.writer.oldest.Load()
	if since == 0 {
		return 0
	}
	return max(0, l.now().Sub(l.epoch)-time.Duration(since))
}

// Stalled reports whether records have been waiting for a sync for 5 seconds, or for
// Options.SyncInterval plus one second if that is longer. It costs a single atomic load.
func (l *Log) Stalled() bool { return l.writer.stalled.Load() }

// Health returns nil if Append can provide its guarantees. Otherwise the error wraps [ErrFull] if
// the ring is full or [ErrUnsynced] if the log is stalled. After Close, Health returns [ErrClosed].
func (l *Log) Health() error {
	select {
	case <-l.closed:
		return ErrClosed
	default:
	}
	_, _, _, used := l.ring.totals()
	if used+maxFrame > uint64(len(l.ring.data)) {
		return l.writer.withCause(ErrFull)
	}
	if l.Stalled() {
		return l.writer.withCause(ErrUnsynced)
	}
	return nil
}

// totals holds the offset of a record and the click count up to and including that record.
type totals struct{ last, clicks uint64 }

// A broadcast wakes all goroutines that are waiting for an event.
type broadcast struct {
	mu sync.Mutex
	ch chan struct{}
}

// next returns a channel that is closed by the next call to signal.
func (b *broadcast) next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ch == nil {
		b.ch = make(chan struct{})
	}
	return b.ch
}

func (b *broadcast) signal() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ch != nil {
		close(b.ch)
		b.ch = nil
	}
}

// AppendConversion adds a conversion record to the log. As with [Log.Append], the record is in the
// log if the result is nil or [ErrUnsynced]. Conversions are not included in [Counts].
//
// The caller is responsible for adding each conversion only once. The record can be lost in a power
// failure until the next call to Sync returns.
func (l *Log) AppendConversion(c *click.Conversion) error {
	_, err := l.appendOther(click.AppendConversion(make([]byte, 0, 256), c))
	return err
}
