package clicklog

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"
)

// ErrDiscontinuous is returned by [Log.CopyFrom] if a record doesn't directly follow the last record
// of the mirror. The mirror must then be replaced with a new [Log.Snapshot].
var ErrDiscontinuous = errors.New("the records don't continue the log")

const (
	// mirrorRingBytes is the default ring size of a mirror. It can be small, because CopyFrom waits
	// when the ring is full.
	mirrorRingBytes = 4 << 20

	// copyBytes is the amount of data that CopyTo and CopyFrom handle at a time. It is small enough
	// to stay in the CPU cache.
	copyBytes = 64 << 10

	// CopyTo writes frames without checksums, in which the kind only marks the first record of a
	// segment. The real kind follows from the click count.
	kindStartsSegment = 2
)

// CopyTo writes the durable records from offset from through offset last to w, for [Log.CopyFrom].
// It may write later records too. Records that are deleted or damaged are omitted.
func (l *Log) CopyTo(w io.Writer, from, last Offset) error {
	r := l.NewReader(from)
	defer r.Close()
	var frames []byte
	for from <= last {
		b, err := r.TryNext(0, copyBytes)
		if err != nil || len(b.Records) == 0 {
			return err
		}
		frames, from = frames[:0], b.Next
		for record := range b.All() {
			start := len(frames)
			frames = padFrame(append(beginFrame(frames), record.Payload...), start, kindClick)
			numberFrame(frames[start:], uint64(record.Offset), record.Clicks)
		}
		if uint64(b.Records[0].Offset) == r.seg.base {
			setFrameKind(frames, kindStartsSegment)
		}
		if _, err := w.Write(frames); err != nil {
			return err
		}
	}
	return nil
}

// CopyFrom appends the records that [Log.CopyTo] wrote to a mirror, with their original offsets, and
// waits until they are durable. The first record must have the offset [Status.Next]. If CopyFrom
// fails, it may have appended some of the records. It must not be called concurrently.
func (l *Log) CopyFrom(ctx context.Context, r io.Reader) error {
	if !l.opts.Mirror {
		panic("BUG: CopyFrom on a log that is not a mirror")
	}
	if l.copyBuffer == nil {
		l.copyBuffer = make([]byte, copyBytes+maxFrame)
	}
	for buf, n := l.copyBuffer, 0; ; {
		read, readErr := r.Read(buf[n:])
		rest, err := l.appendFrames(ctx, buf[:n+read])
		n = copy(buf, rest)
		switch {
		case err != nil:
			return err
		case readErr == io.EOF && n == 0:
			return l.Sync(ctx)
		case readErr == io.EOF:
			return io.ErrUnexpectedEOF
		case readErr != nil:
			return readErr
		}
	}
}

// appendFrames appends the complete frames in b to the ring, and returns the rest of b.
func (l *Log) appendFrames(ctx context.Context, b []byte) (rest []byte, err error) {
	last, clicks, _, _ := l.ring.totals()
	for {
		f, size, err := peekFrame(b)
		switch {
		case err == errShortFrame:
			return b, nil
		case err != nil:
			return nil, fmt.Errorf("after record %d: %w", last, err)
		case !follows(f, last+1, clicks):
			return nil, fmt.Errorf("%w: record %d follows record %d", ErrDiscontinuous, f.offset, last)
		}
		if binary.LittleEndian.Uint32(b[kindAt:]) == kindStartsSegment {
			if err := l.Seal(ctx); err != nil {
				return nil, err
			}
		}
		setFrameKind(b, kindClick)
		if f.clicks == clicks {
			setFrameKind(b, kindOther)
		}
		_, end, err := l.ring.append(b[:size], f.clicks-clicks)
		if err == ErrFull {
			if err := l.Sync(ctx); err != nil {
				return nil, l.writer.withCause(err)
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		l.writer.wake(end)
		b = b[size:]
		last = f.offset
		clicks = f.clicks
	}
}

// Seal finishes the current segment, so that retention can delete all records that are in the log
// now.
func (l *Log) Seal(ctx context.Context) error {
	if err := l.Sync(ctx); err != nil {
		return err
	}
	return l.writer.seal(ctx)
}

// A SnapshotFile is one of the files that make up a snapshot of a log.
type SnapshotFile struct {
	Name    string // relative to the log's directory
	Size    int64
	ModTime time.Time
	io.ReadCloser
}

// Snapshot returns the files from which a mirror can be opened that has the log's durable records.
// It omits the oldest segments until the rest fit in maxBytes, but never a segment with records at
// offset keep or later. The files remain readable if the log deletes or rewrites them. The caller
// must close them.
func (l *Log) Snapshot(keep Offset, maxBytes int64) (files []SnapshotFile, err error) {
	// Load the totals first, so that the segments include at least the records up to that point.
	at := l.durableTotals.Load()
	segs := *l.segs.Load()
	var size int64
	for _, s := range segs {
		size += s.bytes.Load()
	}
	for len(segs) > 1 && size > maxBytes && Offset(segs[0].last.Load()) < keep {
		size, segs = size-segs[0].bytes.Load(), segs[1:]
	}
	oldest := at.last + 1
	for _, s := range segs {
		f, err := l.snapshotSegment(s)
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted by retention or by hand
		}
		if err != nil {
			for _, f := range files {
				_ = f.Close() // the file was only read
			}
			return nil, fmt.Errorf("snapshot of %s: %w", s.name(), err)
		}
		files, oldest = append(files, f), min(oldest, s.base)
	}
	return append(files, l.snapshotState(oldest, *at)), nil
}

// EmptySnapshot returns the only file of a mirror that has no records and continues at offset next.
func (l *Log) EmptySnapshot(next Offset) SnapshotFile {
	return l.snapshotState(uint64(next), totals{last: uint64(next) - 1, clicks: l.durableTotals.Load().clicks})
}

// snapshotSegment opens s for a snapshot. Only the durable part of an unsealed segment is included.
func (l *Log) snapshotSegment(s *segment) (SnapshotFile, error) {
	info, err := os.Stat(s.path)
	if err != nil {
		return SnapshotFile{}, err
	}
	f, err := l.openSegment(s.path)
	if err != nil {
		return SnapshotFile{}, err
	}
	size, err := f.file.size("size:segment")
	if err != nil {
		return SnapshotFile{}, errors.Join(err, f.Close())
	}
	if end := s.validEnd.Load(); !f.packed {
		if _, sealed := f.footer(s.base, end); !sealed {
			size = min(size, end)
		}
	}
	content := struct {
		io.Reader
		io.Closer
	}{io.NewSectionReader(f.file, 0, size), f}
	return SnapshotFile{s.name(), size, info.ModTime(), content}, nil
}

// snapshotState returns the state file of a snapshot that has the records from oldest through at.
func (l *Log) snapshotState(oldest uint64, at totals) SnapshotFile {
	l.mu.Lock()
	current := l.state.clone()
	l.mu.Unlock()
	current.Damaged.removeBelow(oldest)
	s := state{Log: current.Log, Run: current.Run, Clean: true, Durable: at.last, Clicks: at.clicks, Oldest: oldest, Damaged: current.Damaged}
	b, err := s.encode()
	if err != nil {
		panic(err) // strings and numbers always marshal
	}
	return SnapshotFile{stateName, int64(len(b)), l.now(), io.NopCloser(bytes.NewReader(b))}
}

// Idle reports whether the log has no segment that waits to be packed.
func (l *Log) Idle() bool {
	segs := *l.segs.Load()
	for _, s := range segs[:max(0, len(segs)-1)] {
		if !s.packed.Load() && s.last.Load() >= s.base {
			return false
		}
	}
	return true
}
