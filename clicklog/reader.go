package clicklog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sort"
	"time"

	"turnout/internal/retry"
)

// A Reader reads a log in offset order. It returns only durable records, which survive a power
// failure and whose offsets are never reused. Reading doesn't block the writer or other readers. A
// Reader is not safe for concurrent use.
type Reader struct {
	l        *Log
	next     uint64 // offset of the next record to return
	seg      *segment
	erasures uint32 // value of seg.erasures when f was opened
	f        *segmentFile
	s        *scanner
	buf      []byte    // reused by successive scanners
	recs     []Record  // backing array of the last batch
	bufSize  int       // maximum size of the scanner's buffer
	throttle *throttle // nil if the reader is not throttled

	// skippedFrom is not 0 if Next has skipped records at the end of the log, and has returned none
	// since. It reads them again once Log.repairs differs from repairs.
	skippedFrom, repairs uint64
}

const (
	defaultRecords = 1000
	defaultBytes   = 1 << 20
	maxReadBuffer  = 4 << 20
)

// NewReader returns a reader that starts at offset from, or at the oldest record if from is 0. The
// offset may be beyond the current end of the log. The caller must close the reader.
func (l *Log) NewReader(from Offset) *Reader {
	return &Reader{l: l, next: max(1, uint64(from)), bufSize: scanBufferSize}
}

// Seek sets the offset of the next record to read. An offset of 0 means the oldest record.
func (r *Reader) Seek(o Offset) {
	r.release()
	r.next, r.skippedFrom = max(1, uint64(o)), 0
	if r.throttle != nil {
		r.Throttle()
	}
}

// Close releases the reader's file. The last batch remains valid. Next must not be called after
// Close.
func (r *Reader) Close() { r.release() }

// Next waits until a durable record is available and returns a batch of 1 to maxRecords records.
// The payloads total at most maxBytes, unless the first record alone is larger. Zero limits mean
// 1,000 records and 1 MiB. A batch may be smaller than the limits even if more records are
// available. Damaged and deleted records are skipped; see [Batch.Next] and [Log.ExpectRepairs].
//
// Next returns ctx.Err() if ctx is done, and [ErrClosed] if the log is closed and all records have
// been read. After an I/O error, Next may be called again.
func (r *Reader) Next(ctx context.Context, maxRecords, maxBytes int) (Batch, error) {
	for {
		if err := r.wait(ctx); err != nil {
			return Batch{}, err
		}
		if r.throttle != nil {
			if err := r.throttle.wait(ctx, r.next, r.l.durable.Load()); err != nil {
				return Batch{}, err
			}
		}
		from, repairs := r.next, r.l.repairs.Load()
		b, err := r.TryNext(maxRecords, maxBytes)
		if skipped := r.next-from > uint64(len(b.Records)); skipped && (r.l.awaitedRepair() != nil || r.l.repairs.Load() != repairs) {
			r.Seek(Offset(from))
			retry.Sleep(ctx, repairPollInterval)
		} else if err != nil || len(b.Records) > 0 {
			r.skippedFrom = 0
			return b, err
		} else if r.skippedFrom == 0 {
			r.skippedFrom, r.repairs = from, repairs
		}
	}
}

// TryNext is like [Reader.Next] but doesn't wait. It returns an empty batch if no durable record is
// available.
func (r *Reader) TryNext(maxRecords, maxBytes int) (Batch, error) {
	if maxRecords <= 0 {
		maxRecords = defaultRecords
	}
	if maxBytes <= 0 {
		maxBytes = defaultBytes
	}
	r.bufSize = min(maxBytes, maxReadBuffer) + maxFrame
	b, err := r.read(maxRecords, maxBytes)
	if err != nil {
		r.release()
		return Batch{}, fmt.Errorf("read click log at %d: %w", r.next, err)
	}
	return b, nil
}

// wait blocks until the record at r.next is durable, ctx is done or the log is closed.
func (r *Reader) wait(ctx context.Context) error {
	for {
		moved := r.l.durableAdvanced.next()
		if r.skippedFrom != 0 && r.repairs != r.l.repairs.Load() {
			r.Seek(Offset(r.skippedFrom))
		}
		if r.l.durable.Load() >= r.next {
			return ctx.Err()
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		case <-r.l.closed:
			if r.l.durable.Load() < r.next {
				return ErrClosed
			}
		}
	}
}

// read returns the next batch. The batch is empty if there are no readable records up to the
// durable offset.
func (r *Reader) read(maxRecords, maxBytes int) (Batch, error) {
	for r.l.durable.Load() >= r.next {
		if r.seg == nil || r.next > r.seg.last.Load() || r.erasures != r.seg.erasures.Load() {
			if err := r.locate(); err != nil {
				return Batch{}, err
			}
			continue
		}
		b, err := r.readBatch(maxRecords, maxBytes)
		if err != nil || len(b.Records) > 0 {
			return b, err
		}
	}
	return Batch{}, nil
}

// locate opens the segment that contains r.next, or else the first segment after that offset.
func (r *Reader) locate() error {
	r.release()
	// Load the durable offset first, so that the segment list is at least as recent.
	durable := r.l.durable.Load()
	segs := *r.l.segs.Load()
	i := sort.Search(len(segs), func(i int) bool { return segs[i].last.Load() >= r.next })
	if i == len(segs) {
		r.next = durable + 1
		return nil
	}
	seg := segs[i]
	r.next, r.erasures = max(r.next, seg.base), seg.erasures.Load()
	f, err := r.l.openSegment(seg.path)
	if errors.Is(err, fs.ErrNotExist) {
		if r.l.Oldest() > Offset(seg.base) {
			return nil // deleted since segs was loaded
		}
		if r.l.reportMissingSegment(seg) {
			r.next = seg.last.Load() + 1
			return nil
		}
	}
	if err != nil {
		return err
	}
	r.seg, r.f = seg, f
	from, err := seek(f, seg, r.next)
	if err != nil {
		return err
	}
	r.s = newScanner(f, from, seg.validEnd.Load(), seg.base)
	r.s.unanchored = from > headerBytes
	r.s.buf = r.buffer(min(r.bufSize, int(max(scanBufferSize, seg.validEnd.Load()))))
	return nil
}

// buffer returns an n-byte buffer for the scanner, reusing the previous buffer if possible. Package
// ship rewinds its reader whenever it waits for a larger batch, and each rewind would otherwise
// allocate a megabyte.
func (r *Reader) buffer(n int) []byte {
	if cap(r.buf) < n {
		r.buf = make([]byte, n)
	}
	return r.buf[:n]
}

// readBatch reads a batch from the current segment.
func (r *Reader) readBatch(maxRecords, maxBytes int) (Batch, error) {
	b := Batch{Node: r.l.opts.Node, Records: r.recs[:0]}
	// Load seg.last before seg.validEnd, so that the scan limit includes the last record.
	last := r.seg.last.Load()
	r.s.limit = r.seg.validEnd.Load()
	for len(b.Records) < maxRecords {
		want := r.s.next
		end := r.s.end
		unanchored := r.s.unanchored
		r.s.pinned = len(b.Records) > 0
		f, err := r.s.frame()
		if err == errBufferPinned {
			break
		}
		if errors.Is(err, io.EOF) {
			// If the batch has records, leave the skipping to the next call. b.Next must directly
			// follow the batch's last record.
			if len(b.Records) == 0 {
				r.skipTail(max(want, r.next), last)
			}
			break
		}
		if err != nil {
			return Batch{}, err
		}
		if f.offset > want && !unanchored {
			r.reportDamage(end, span{want, f.offset - 1})
		}
		if f.offset < r.next {
			continue
		}
		if len(b.Records) > 0 && b.Bytes+len(f.payload) > maxBytes {
			r.s.unread(f.offset)
			break
		}
		b.Records = append(b.Records, Record{Offset: Offset(f.offset), Payload: f.payload, Clicks: f.clicks})
		b.Bytes += len(f.payload)
		r.next = f.offset + 1
	}
	r.recs, b.Next = b.Records, Offset(r.next)
	return b, nil
}

// skipTail reports the records in the inclusive range [from, last] as missing from the end of the
// segment, and advances past them.
func (r *Reader) skipTail(from, last uint64) {
	if from <= last {
		r.reportDamage(r.s.end, span{from, last})
		r.next = last + 1
	}
}

func (r *Reader) reportDamage(at int64, missing span) {
	r.l.reportDamage(damagedRange{r.seg.name(), r.f.filePos(at), missing})
}

func (r *Reader) release() {
	if r.f != nil {
		_ = r.f.Close() // the file was only read
	}
	r.seg = nil
	r.f = nil
	r.s = nil
}

// seek returns a position in the segment at or shortly before the record with the given offset. It
// uses a binary search over the frames, which needs no index and tolerates damage.
func seek(f *segmentFile, seg *segment, offset uint64) (int64, error) {
	low, high := int64(headerBytes), seg.validEnd.Load()
	if offset == seg.base {
		return low, nil
	}
	buf := make([]byte, 2*maxFrame)
	for high-low > scanBufferSize {
		middle := (low + high) / 2 &^ (resyncStep - 1)
		s := newScanner(f, middle, high, seg.base)
		s.unanchored, s.buf = true, buf
		found, err := s.frame()
		buf = s.buf
		switch {
		case errors.Is(err, io.EOF):
			high = middle
		case err != nil:
			return 0, err
		case found.offset <= offset:
			low = s.start
		default:
			high = middle
		}
	}
	return low, nil
}

// backlogRate is the number of backlog records per second that a throttled reader reads, in
// addition to keeping up with new records. Processing them takes a few percent of one core.
const backlogRate = 100_000

// A throttle limits the rate at which a backlog is read.
type throttle struct {
	from    uint64 // offset at which throttled reading started
	durable uint64 // the log's durable offset when throttled reading started
	start   time.Time
}

// Throttle limits the rate at which r reads its backlog, so that catching up after a restart
// doesn't delay redirects. The limit is always at least twice the rate at which the log grows, so r
// eventually catches up.
func (r *Reader) Throttle() {
	r.throttle = &throttle{from: r.next, durable: r.l.durable.Load(), start: time.Now()}
}

// Unthrottle removes the limit set by [Reader.Throttle].
func (r *Reader) Unthrottle() { r.throttle = nil }

// wait blocks until the record at offset next may be read or ctx is done.
func (p *throttle) wait(ctx context.Context, next, durable uint64) error {
	due := p.delay(next, durable)
	if due > 0 && !retry.Sleep(ctx, time.Until(p.start.Add(due))) {
		return ctx.Err()
	}
	return nil
}

// delay returns how long after p.start the record at offset next may be read, given the current
// durable offset.
func (p *throttle) delay(next, durable uint64) time.Duration {
	allowed := p.from + 2*(durable-p.durable) + backlogRate/10 // allow an initial burst of 100 ms
	if next <= allowed {
		return 0
	}
	return time.Duration(next-allowed) * time.Second / backlogRate
}
