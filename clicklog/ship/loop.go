package ship

import (
	"context"
	"errors"
	"fmt"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/internal/retry"
)

// A loop holds the state of [Shipper.Run]. Run repeats a step that either reads a batch, waits, or
// sends. Each step reevaluates the Shipper's state, so any wait can be interrupted.
type loop struct {
	*Shipper
	reader   Reader
	progress progressFile
	backoff  backoff

	// batch is the next batch to send. Its records point into the reader's memory or into buffer.
	batch      clicklog.Batch
	buffer     batchBuffer
	batchEpoch uint64          // Shipper.epoch at the time batch was read
	readerAt   clicklog.Offset // offset of the next record that reader returns
	fillUntil  time.Time       // deadline for batch to fill up, or zero
	notBefore  time.Time       // earliest time for the next attempt after a failure
	// unwritten holds the result of the last send while its dead letters can't be written. It
	// covers the records that remain in batch.
	unwritten outcome

	unreported int       // number of dead letters not yet logged
	reportedAt time.Time // when dead letters were last logged
}

// errDrained ends the loop when the Shipper is stopping and can send nothing more.
var errDrained = errors.New("drained")

// Run ships records until ctx is done or Stop is called, and then saves the cursor and closes the
// sink. It returns an error if the log is closed while it runs, or if saving or closing fails. If
// Run or Stop has been called before, it returns an error that wraps [ErrStopped].
func (s *Shipper) Run(ctx context.Context) error {
	s.mu.Lock()
	if s.running || s.draining {
		s.mu.Unlock()
		return fmt.Errorf("run sink %s: %w", s.o.Name, ErrStopped)
	}
	s.running = true
	next := s.pos.next
	s.mu.Unlock()

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	l := &loop{
		Shipper: s, reader: s.o.NewReader(next), readerAt: next, progress: progressFile{path: s.paths.progress},
		backoff: backoff{initial: s.o.MinBackoff, limit: s.o.MaxBackoff},
	}
	err := l.run(ctx)
	l.reader.Close()
	l.progress.close()
	return errors.Join(err, s.close())
}

func (l *loop) run(ctx context.Context) error {
	for ctx.Err() == nil {
		err := l.step(ctx)
		if errors.Is(err, errDrained) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("run sink %s: %w", l.o.Name, err)
		}
	}
	return nil
}

// A loopState is a snapshot of the Shipper's state at the start of a step.
type loopState struct {
	next             clicklog.Offset
	paused, draining bool
}

// beginStep saves the cursor if a save is due, and applies pending changes such as a rewind. It
// returns the context that the step should use for waiting. That context is done when the Shipper's
// state changes or the next save is due.
func (l *loop) beginStep(ctx context.Context) (context.Context, context.CancelFunc, loopState) {
	l.mu.Lock()
	due := l.dirty && (l.saveNow && !l.saveFailed || !l.o.Now().Before(l.savedAt.Add(l.o.SaveEvery)))
	l.mu.Unlock()
	if due {
		// save logs any error, and a failed save is retried after SaveEvery.
		l.save()
	}
	l.removeRewoundLetters()
	l.mu.Lock()
	defer l.mu.Unlock()
	var wait context.Context
	var cancel context.CancelFunc
	switch {
	case l.draining:
		wait, cancel = context.WithTimeout(ctx, drainTimeout)
	case l.dirty:
		wait, cancel = context.WithTimeout(ctx, l.savedAt.Add(l.o.SaveEvery).Sub(l.o.Now()))
	default:
		wait, cancel = context.WithCancel(ctx)
	}
	l.wake = cancel
	if l.retryNow {
		l.retryNow = false
		l.notBefore = time.Time{}
		l.unwritten = outcome{}
	}
	if l.batchEpoch != l.epoch {
		l.batchEpoch = l.epoch
		l.batch = clicklog.Batch{}
		l.buffered = bufferedRange{}
		l.unwritten = outcome{}
		l.seek(l.pos.next)
	}
	// Seeking closes a deleted segment, which would otherwise keep using disk space.
	if oldest := l.o.Log.Oldest(); l.readerAt < oldest {
		l.seek(oldest)
	}
	return wait, cancel, loopState{next: l.pos.next, paused: l.paused, draining: l.draining}
}

// seek positions the reader at offset o. The current batch stays valid.
func (l *loop) seek(o clicklog.Offset) {
	l.reader.Seek(o)
	l.readerAt = o
}

// drainTimeout limits how long a stopping Shipper waits for a durable record. If the last record is
// damaged, the reader never returns it.
const drainTimeout = time.Second

// holdInterval is how often a waiting Shipper calls Options.Hold.
const holdInterval = 50 * time.Millisecond

func (l *loop) step(ctx context.Context) error {
	wait, cancel, state := l.beginStep(ctx)
	defer cancel()
	now := l.o.Now()
	filling := l.fillUntil.Sub(now)
	held := l.o.Hold != nil && l.o.Hold()
	switch {
	case state.draining && (state.paused || held || state.next > l.o.Log.Durable()):
		return errDrained
	case !state.draining && now.Before(l.notBefore):
		retry.Sleep(wait, l.notBefore.Sub(now))
		return nil
	case len(l.batch.Records) == 0:
		err := l.read(wait)
		if err == nil && state.draining && len(l.batch.Records) == 0 {
			return errDrained
		}
		return err
	case state.paused:
		// Wake up periodically, so that beginStep can release deleted segments.
		retry.Sleep(wait, l.o.MaxBackoff)
		return nil
	case held:
		retry.Sleep(wait, holdInterval)
		return nil
	case !state.draining && filling > 0 && filling <= l.o.MaxAge:
		// The batch doesn't wait if filling exceeds MaxAge, which only happens when the clock was
		// set back.
		retry.Sleep(wait, filling)
		return nil
	case !l.fillUntil.IsZero():
		l.seek(state.next)
		return l.read(wait)
	}
	if err := l.send(ctx); err != nil && state.draining {
		return errDrained // The batch is retried after the next start.
	}
	return nil
}

// read reads the next batch from the log. If the batch isn't full and its first record is younger
// than MaxAge, read sets l.fillUntil. At that time the batch is read again, along with any newer
// records.
func (l *loop) read(wait context.Context) error {
	refill := !l.fillUntil.IsZero()
	l.batch, l.fillUntil = clicklog.Batch{}, time.Time{}
	l.mu.Lock()
	l.buffered = bufferedRange{}
	l.mu.Unlock()
	b, err := l.collect(wait)
	switch {
	case errors.Is(err, clicklog.ErrClosed):
		return err
	case err != nil && wait.Err() != nil:
		return nil
	case err != nil:
		l.failed(err)
		return nil
	}
	l.batch, l.readerAt = b, b.Next
	created, _ := click.RecordTime(b.Records[0].Payload)
	l.mu.Lock()
	if l.batchEpoch == l.epoch { // Otherwise the batch will be discarded.
		l.oldest = created
		l.pos.initCounts(b.Records[0])
		l.buffered = rangeOf(b.Records)
	}
	l.mu.Unlock()
	now := l.o.Now()
	// A batch near the byte limit only counts as full if more records are waiting.
	full := len(b.Records) >= l.o.MaxRecords || l.full(b) && b.Next <= l.o.Log.Durable()
	if due := created.Add(l.o.MaxAge); !refill && !full && now.Before(due) {
		l.fillUntil = due
		if latest := now.Add(l.o.MaxAge); due.After(latest) { // The record's timestamp is in the future.
			l.fillUntil = latest
		}
	}
	return nil
}

// A Batcher is a [Sink] that overrides the batch limits in [Options]. For example, a sink that
// stores each batch as one object prefers few, large batches. A limit of 0 keeps the value from
// Options. A batch is held in memory until it is sent, so bytes also limits memory use.
type Batcher interface {
	BatchLimits() (records, bytes int, age time.Duration)
}

// applyBatchLimits replaces the batch limits in o with the sink's own, if the sink is a Batcher.
func (o *Options) applyBatchLimits() {
	if b, ok := o.Sink.(Batcher); ok {
		records, bytes, age := b.BatchLimits()
		o.MaxRecords = positiveOr(records, o.MaxRecords)
		o.MaxBytes = positiveOr(bytes, o.MaxBytes)
		o.MaxAge = positiveOr(age, o.MaxAge)
	}
}

// collect waits for at least one record, and then reads until the batch is full, no more durable
// records are available, or ctx is done. This can take several calls to the reader, because each
// call returns the records from at most one disk read.
func (l *loop) collect(ctx context.Context) (clicklog.Batch, error) {
	b, err := l.reader.Next(ctx, l.o.MaxRecords, l.o.MaxBytes)
	if err != nil || l.full(b) || b.Next > l.o.Log.Durable() {
		return b, err
	}
	l.buffer.clear()
	b.Records = l.buffer.add(b)
	for !l.full(b) && b.Next <= l.o.Log.Durable() {
		more, err := l.reader.Next(ctx, l.o.MaxRecords-len(b.Records), l.o.MaxBytes-b.Bytes)
		if err != nil {
			break // A persistent error will recur on the next read.
		}
		b.Records = l.buffer.add(more)
		b.Bytes, b.Next = b.Bytes+more.Bytes, more.Next
	}
	return b, nil
}

// full reports whether adding one more record to b might exceed the batch limits.
func (l *loop) full(b clicklog.Batch) bool {
	return len(b.Records) >= l.o.MaxRecords || l.o.MaxBytes-b.Bytes < click.MaxRecord
}

// A batchBuffer holds copies of records while a batch is assembled from several reads. Copies are
// needed because the reader's memory is only valid until its next call. The last chunk is reused
// for the next batch.
type batchBuffer struct {
	records []clicklog.Record
	chunk   []byte // the chunk that payloads are currently copied to
}

const chunkBytes = 1 << 20

func (m *batchBuffer) clear() { m.records, m.chunk = m.records[:0], m.chunk[:0] }

// add appends copies of the records in b, and returns all records in the buffer.
func (m *batchBuffer) add(b clicklog.Batch) []clicklog.Record {
	if cap(m.chunk)-len(m.chunk) < b.Bytes {
		m.chunk = make([]byte, 0, max(b.Bytes, chunkBytes))
	}
	for _, r := range b.Records {
		start := len(m.chunk)
		m.chunk = append(m.chunk, r.Payload...)
		r.Payload = m.chunk[start:len(m.chunk):len(m.chunk)]
		m.records = append(m.records, r)
	}
	return m.records
}
