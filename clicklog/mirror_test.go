package clicklog

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/clicklog/click"
)

// openOriginal opens a log with small segments in a real directory.
func openOriginal(t *testing.T) *testLog {
	return openTest(t, nil, func(o *Options) { o.Dir, o.fs = t.TempDir(), nil })
}

// openMirror opens a mirror from a snapshot of l.
func openMirror(t *testing.T, l *testLog, keep Offset, maxBytes int64) *Log {
	t.Helper()
	l.sync()
	files, err := l.Snapshot(keep, maxBytes)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, f := range files {
		b, err := io.ReadAll(f)
		if err := errors.Join(err, f.Close(), os.WriteFile(filepath.Join(dir, f.Name), b, 0o600)); err != nil || int64(len(b)) != f.Size {
			t.Fatalf("%s has %d bytes, want %d: %v", f.Name, len(b), f.Size, err)
		}
	}
	o := l.opts
	o.Dir, o.Mirror, o.SegmentBytes = dir, true, 0
	return mustOpen(t, o)
}

// newRecords returns the records of l that the mirror lacks, as CopyTo writes them.
func newRecords(t *testing.T, l *testLog, mirror *Log) *bytes.Buffer {
	t.Helper()
	l.sync()
	var b bytes.Buffer
	if err := l.CopyTo(&b, mirror.Status().Next, l.Durable()); err != nil {
		t.Fatal(err)
	}
	return &b
}

func catchUp(t *testing.T, l *testLog, mirror *Log) {
	t.Helper()
	if err := mirror.CopyFrom(t.Context(), newRecords(t, l, mirror)); err != nil {
		t.Fatal(err)
	}
}

// appendSealed appends n clicks and ends the segment. Otherwise, where a segment ends depends on how many
// clicks the writer finds at once.
func appendSealed(t *testing.T, l *testLog, n int) {
	t.Helper()
	l.appendN(n)
	l.sync()
	if err := l.Seal(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func wantSameRecords(t *testing.T, l *testLog, mirror *Log) {
	t.Helper()
	if diff := cmp.Diff(readAllRecords(t, l.Log, 1), readAllRecords(t, mirror, 1)); diff != "" {
		t.Errorf("records (-original +mirror):\n%s", diff)
	}
	if diff := cmp.Diff(l.Ledger(), mirror.Ledger()); diff != "" {
		t.Errorf("counts (-original +mirror):\n%s", diff)
	}
}

func TestMirrorContinuesAfterInterruptions(t *testing.T) {
	l := openOriginal(t)
	l.appendN(100)
	l.sync()
	newPacker(l.Log).packAll()
	mirror := openMirror(t, l, 0, math.MaxInt64)
	wantSameRecords(t, l, mirror)

	// These records don't fit into the mirror's ring at once, and one of them is no click.
	for range 6 {
		l.appendN(100)
		l.sync()
	}
	if _, err := l.appendOther(click.AppendGap(nil, click.Gap{Count: 1, Reason: reasonDamage})); err != nil {
		t.Fatal(err)
	}
	records := newRecords(t, l, mirror)
	records.Truncate(records.Len()/2 + 1)
	if err := mirror.CopyFrom(t.Context(), records); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("CopyFrom of a truncated stream = %v, want %v", err, io.ErrUnexpectedEOF)
	}
	if err := mirror.Close(); err != nil {
		t.Fatal(err)
	}
	mirror = mustOpen(t, mirror.opts)
	catchUp(t, l, mirror)
	newPacker(mirror).packAll()
	wantSameRecords(t, l, mirror)
}

func TestMirrorRefusesAHole(t *testing.T) {
	l := openOriginal(t)
	mirror := openMirror(t, l, 0, math.MaxInt64)
	appendSealed(t, l, 50)
	l.appendN(50)
	l.sync()
	l.Retain(Retention{})
	l.maintain()
	if err := mirror.CopyFrom(t.Context(), newRecords(t, l, mirror)); !errors.Is(err, ErrDiscontinuous) || mirror.Status().Next != 1 {
		t.Errorf("CopyFrom = %v and the next offset is %d, want %v and 1", err, mirror.Status().Next, ErrDiscontinuous)
	}
	wantSameRecords(t, l, openMirror(t, l, 0, math.MaxInt64))
}

func TestMirrorKeepsUnacknowledgedRecordsBeyondItsLimit(t *testing.T) {
	l := openOriginal(t)
	appendSealed(t, l, 50)
	appendSealed(t, l, 70)
	l.appendN(80)
	mirror := openMirror(t, l, 100, 1)
	if oldest := mirror.Oldest(); oldest == 1 || oldest > 100 {
		t.Errorf("the snapshot begins at %d, want 2 to 100", oldest)
	}
	mirror.SetAcked("sink", 149)
	mirror.Retain(Retention{Keep: 1000 * maxSegmentAge, MaxBytes: 1})
	mirror.maintain()
	if oldest := mirror.Oldest(); oldest <= 100 || oldest > 150 {
		t.Errorf("after retention, the mirror begins at %d, want 101 to 150", oldest)
	}
	l.appendN(1)
	catchUp(t, l, mirror) // fails if the mirror has appended a gap record
}

func TestMirrorFetchesPackedSegments(t *testing.T) {
	l := openOriginal(t)
	mirror := openMirror(t, l, 0, math.MaxInt64)
	l.appendN(200)
	catchUp(t, l, mirror)
	sealed := len(*mirror.segs.Load()) - 1
	packed := func() int {
		return len(slices.DeleteFunc(slices.Clone(*mirror.segs.Load()), func(s *segment) bool { return !s.packed.Load() }))
	}
	fetched := 0
	mirror.opts.FetchPacked = func(_ *Log, first, last Offset) (io.ReadCloser, error) {
		r, err := l.OpenPacked(first, last)
		if err != nil {
			return nil, err
		}
		defer r.Close()
		b, err := io.ReadAll(r)
		fetched++
		if fetched == 2 {
			b[headerBytes+60] ^= 1 // the mirror must pack this segment itself
		}
		return io.NopCloser(bytes.NewReader(b)), err
	}
	newPacker(mirror).packAll()
	if packed() != 0 {
		t.Errorf("the mirror has packed %d segments before the original", packed())
	}
	newPacker(l.Log).packAll()
	newPacker(mirror).packAll()
	if sealed < 3 || packed() != sealed || fetched != sealed {
		t.Errorf("of %d sealed segments, %d were fetched and %d are packed; want all", sealed, fetched, packed())
	}
	if err := mirror.Close(); err != nil {
		t.Fatal(err)
	}
	wantSameRecords(t, l, mustOpen(t, mirror.opts))
}
