package clicklog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/internal/testwait"
)

// multiSegmentLog returns a log with at least five segments.
func multiSegmentLog(t *testing.T, change ...func(*Options)) *testLog {
	t.Helper()
	tl := openTest(t, nil, append(change, func(o *Options) { o.Logger = discardLogger() })...)
	for range 10 {
		tl.appendN(30)
		tl.sync()
	}
	if len(tl.fs.segments()) < 5 {
		t.Fatalf("%d segments are too few for this test", len(tl.fs.segments()))
	}
	return tl
}

func TestRetention(t *testing.T) {
	var ahead atomic.Int64
	tl := multiSegmentLog(t, func(o *Options) {
		o.now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	all := len(tl.fs.segments())
	round := func(r Retention, later time.Duration) int {
		t.Helper()
		ahead.Store(int64(later))
		tl.Retain(r)
		tl.maintain()
		return len(tl.fs.segments())
	}
	tl.maintain()
	if n := len(tl.fs.segments()); n != all {
		t.Fatalf("%d of %d segments are left before Retain was called", n, all)
	}
	tl.SetAcked("a", 150)
	tl.SetAcked("b", 60)
	if n := round(Retention{Keep: time.Hour}, 0); n != all {
		t.Errorf("%d of %d segments are left within the hour", n, all)
	}
	round(Retention{Keep: time.Hour}, 2*time.Hour)
	if o := tl.Oldest(); o > 61 || o < 20 {
		t.Errorf("oldest is %d, want it close to 61, which b has not acked", o)
	}
	tl.Detach("b")
	round(Retention{Keep: time.Hour}, 2*time.Hour)
	if o := tl.Oldest(); o > 151 || o < 110 {
		t.Errorf("oldest is %d, want it close to 151, which a has not acked", o)
	}
	if tl.Dropped("a") != 0 || tl.Ledger().AsOf != 300 {
		t.Errorf("%d were dropped, the log reaches to %d", tl.Dropped("a"), tl.Ledger().AsOf)
	}
	tl.SetAcked("a", 300)
	if n := round(Retention{}, 2*time.Hour); n != 1 {
		t.Errorf("%d segments are left though all is acked and old, want the newest", n)
	}
}

// Segments written while the clock was ahead are not kept longer than other segments.
func TestSegmentsFromTheFutureExpire(t *testing.T) {
	var ahead atomic.Int64
	ahead.Store(int64(365 * 24 * time.Hour))
	tl := multiSegmentLog(t, func(o *Options) {
		o.now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	ahead.Store(0)
	tl.crash()
	for range 5 {
		tl.appendN(30)
		tl.sync()
	}
	tl.SetAcked("a", 450)
	tl.Retain(Retention{Keep: time.Hour})
	all := len(tl.fs.segments())
	tl.maintain()
	if n := len(tl.fs.segments()); n != all {
		t.Errorf("%d of %d segments are left within the hour", n, all)
	}
	ahead.Store(int64(2 * time.Hour))
	tl.maintain()
	if n := len(tl.fs.segments()); n != 1 {
		t.Errorf("%d of %d segments are left though all is acked and old, want the newest", n, all)
	}
}

func TestAWrongClockDeletesNothing(t *testing.T) {
	const week, year = 7 * 24 * time.Hour, 365 * 24 * time.Hour
	var ahead, passed atomic.Int64
	tl := openTest(t, nil, func(o *Options) {
		o.now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	retention := Retention{Keep: week, Now: func() time.Time { return time.Now().Add(time.Duration(passed.Load())) }}
	tl.appendN(1)
	tl.sync()
	for _, offset := range []time.Duration{-year, 0, year, 0} {
		ahead.Store(int64(offset))
		for range 3 {
			tl.appendN(30)
			tl.sync()
		}
		tl.crash()
		tl.Retain(retention)
		tl.maintain()
		if o := tl.Oldest(); o != 1 {
			t.Fatalf("with a clock that is %v ahead, the oldest record is %d", offset, o)
		}
	}
	ahead.Store(int64(2 * week))
	passed.Store(int64(2 * week))
	tl.maintain()
	if tl.Oldest() == 1 {
		t.Error("nothing has expired two weeks later")
	}
}

// Old clicks are deleted even on a node that would take a year to fill a segment.
func TestRetentionWithLowTraffic(t *testing.T) {
	var ahead atomic.Int64
	tl := openTest(t, nil, func(o *Options) {
		o.now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	tl.SetAcked("a", 1000)
	tl.Retain(Retention{Keep: 7 * 24 * time.Hour})
	for day := range 20 {
		testwait.True(t, "a spare", func() bool { return tl.spare.available() })
		ahead.Store(int64(day) * int64(24*time.Hour))
		tl.appendN(1)
		tl.sync()
		tl.maintain()
	}
	if o := tl.Oldest(); o < 11 || o > 13 {
		t.Errorf("the oldest click is that of day %d of 20, want no more than about a week", o)
	}
}

// When disk space is low, acknowledged segments are deleted early, but only as many as necessary.
func TestShortDisk(t *testing.T) {
	tl := multiSegmentLog(t, func(*Options) {})
	tl.Retain(Retention{Keep: time.Hour})
	tl.SetAcked("a", 300)
	all := len(tl.fs.segments())
	room := func(free int64) {
		tl.fs.setFree(free) // so that background checks see the same value
		_ = tl.checkDiskSpace()
	}
	testwait.True(t, "a spare", func() bool { return tl.spare.available() })
	room(0)
	if gone := len(tl.expireSegments(time.Now())); gone == 0 || gone > 3 {
		t.Errorf("%d of %d segments make room, want about one", gone, all)
	}
	room(1 << 30)
	if gone := len(tl.expireSegments(time.Now())); gone != 0 {
		t.Errorf("%d segments are gone though there is room", gone)
	}
}

func TestDiskBudget(t *testing.T) {
	tl := multiSegmentLog(t, func(o *Options) { o.SyncInterval = time.Hour }) // so the gap stays in the ring until the sync below
	testwait.True(t, "a spare", func() bool { return tl.spare.available() })
	tl.SetAcked("slow", 10)
	tl.SetAcked("fast", 300)
	const budget = 20 << 10
	tl.Retain(Retention{Keep: time.Hour, MaxBytes: budget})
	tl.maintain()
	oldest := tl.Oldest()
	if s := tl.Status(); s.SegmentBytes+s.SpareBytes > budget || s.SpareBytes == 0 {
		t.Errorf("segments take %d bytes and %d ahead, want no more than %d", s.SegmentBytes, s.SpareBytes, budget)
	}
	want := uint64(oldest) - 11
	if tl.Dropped("slow") != want || tl.Dropped("fast") != 0 {
		t.Errorf("dropped are %d and %d, want %d and 0", tl.Dropped("slow"), tl.Dropped("fast"), want)
	}
	tl.sync()
	got := readAllRecords(t, tl.Log, 1)
	gap, err := click.DecodeGap(got[301])
	if err != nil || gap.From != 11 || gap.To != uint64(oldest)-1 || gap.Count != want || gap.Reason != "click-disk" {
		t.Errorf("gap is %+v, %v, want 11 to %d", gap, err, oldest-1)
	}
	if c := tl.Ledger(); c.Logged != 300 || c.AsOf != 301 {
		t.Errorf("ledger is %+v: a gap is no click", c)
	}
	if at := tl.GapRecords(); !slices.Equal(at, []Offset{301}) {
		t.Errorf("gap records are at %d, want 301", at)
	}
	tl.Retain(Retention{Keep: time.Hour}) // the segment with the gap has taken room again
	tl.maintain()
	if tl.Ledger().AsOf != 301 {
		t.Error("the same gap came twice")
	}
	if err := tl.checkpoint(); err != nil {
		t.Fatal(err)
	}
	tl.crash()
	if tl.Dropped("slow") != want || tl.Oldest() != oldest {
		t.Errorf("after a crash %d are dropped and %d is the oldest, want %d and %d", tl.Dropped("slow"), tl.Oldest(), want, oldest)
	}
}

// Open deletes segments that the previous run had expired but failed to delete.
func TestDeletionIsFinished(t *testing.T) {
	tl := multiSegmentLog(t)
	all := len(tl.fs.segments())
	tl.fs.on(func(op string) error { return failOn(op, "remove:segment", syscall.EIO) })
	tl.SetAcked("a", 0)
	tl.Retain(Retention{MaxBytes: 10 << 10})
	tl.maintain()
	oldest, dropped := tl.Oldest(), tl.Dropped("a")
	if n := len(tl.fs.segments()); n < all || oldest == 1 {
		t.Fatalf("%d of %d segments are there, the oldest record is %d", n, all, oldest)
	}
	tl.crash()
	if got := tl.fs.segments(); tl.Oldest() != oldest || filepath.Base(got[0]) != segmentName(uint64(oldest)) || tl.Dropped("a") != dropped {
		t.Errorf("after the start: oldest %d, first file %s, dropped %d; want %d and %d", tl.Oldest(), got[0], tl.Dropped("a"), oldest, dropped)
	}
}

// If a sink is down for so long that early gap records are deleted too, the last gap record covers
// all missing records.
func TestGapRecordsLeaveTheLog(t *testing.T) {
	tl := multiSegmentLog(t)
	tl.SetAcked("slow", 10)
	tl.Retain(Retention{MaxBytes: 20 << 10})
	for range 5 {
		tl.maintain()
		tl.sync()
		tl.next = tl.Ledger().AsOf + 1 // skip the gap record
		for range 10 {
			tl.appendN(30)
			tl.sync()
		}
	}
	tl.maintain()
	tl.sync()
	told := map[uint64]uint64{}
	for _, b := range readAllRecords(t, tl.Log, 1) {
		if g, err := click.DecodeGap(b); err == nil {
			told[g.From] = max(told[g.From], g.To)
		}
	}
	if oldest := uint64(tl.Oldest()); oldest < 600 || told[11] != oldest-1 {
		t.Errorf("the gap records that are left tell of %v, want 11 to %d", told, oldest-1)
	}
}

// A reader finishes a segment that was deleted while open, and then continues with the oldest
// remaining segment.
func TestReaderOfDeleted(t *testing.T) {
	tl := multiSegmentLog(t)
	r := tl.NewReader(1)
	defer r.Close()
	b, err := r.Next(t.Context(), 5, 0)
	if err != nil || b.Next != 6 {
		t.Fatalf("%+v, %v", b, err)
	}
	tl.Retain(Retention{MaxBytes: 10 << 10})
	tl.maintain()
	oldest, jumps := tl.Oldest(), 0
	for next := b.Next; next <= 300; next = b.Next {
		if b, err = r.Next(t.Context(), 0, 0); err != nil {
			t.Fatal(err)
		}
		if first := b.Records[0].Offset; first != next {
			jumps++
			if first != oldest {
				t.Errorf("went from %d on to %d, want %d", next, first, oldest)
			}
		}
	}
	if jumps != 1 {
		t.Errorf("%d jumps, want one", jumps)
	}
}

// A manually removed segment is reported as a gap. If the newest segment is missing too, the disk
// is assumed to be temporarily unavailable.
func TestReaderOfRemoved(t *testing.T) {
	tl := multiSegmentLog(t)
	r := tl.NewReader(1)
	defer r.Close()
	all := *tl.segs.Load()
	removed, newest := all[1], all[len(all)-1]
	content := tl.fs.content(newest.path)
	for _, s := range []*segment{removed, newest} {
		if err := tl.fs.remove("", s.path); err != nil {
			t.Fatal(err)
		}
	}
	r.Seek(Offset(removed.base))
	if b, err := r.Next(t.Context(), 0, 0); !errors.Is(err, fs.ErrNotExist) || tl.damagedRecords() != 0 {
		t.Errorf("without a disk: %+v, %v, %v damaged, want %v", b, err, tl.damagedRecords(), fs.ErrNotExist)
	}
	tl.fs.put(newest.path, content)
	b, err := r.Next(t.Context(), 0, 0)
	if err != nil || b.Records[0].Offset != Offset(all[2].base) {
		t.Errorf("got %+v, %v, want to go on at %d", b, err, all[2].base)
	}
	if n := tl.damagedRecords(); n != float64(all[2].base-removed.base) {
		t.Errorf("%v records count as damaged, want %d", n, all[2].base-removed.base)
	}
}

// A gap record that doesn't fit in the ring is appended later.
func TestGapWaits(t *testing.T) {
	tl := multiSegmentLog(t)
	tl.fs.on(func(op string) error { return failOn(op, "segment", syscall.ENOSPC) })
	fillRing(t, tl)
	for err := error(nil); err == nil; _, err = tl.appendOther(nil) {
		tl.next++ // fill the rest with empty records, because a gap record is smaller than a click
	}
	testwait.True(t, "a segment given up", func() bool { return tl.writeErrors() > 0 })
	// Deleting works now. Writing must not, or the writer would empty the ring into a spare.
	tl.fs.on(func(op string) error {
		return errors.Join(failOn(op, "create:", syscall.ENOSPC), failOn(op, "write:segment", syscall.ENOSPC))
	})
	last := tl.Ledger().AsOf
	tl.SetAcked("a", 0)
	tl.Retain(Retention{MaxBytes: 10 << 10})
	tl.maintain()
	if tl.Oldest() == 1 || tl.Ledger().AsOf != last {
		t.Fatalf("oldest is %d, last is %d: deleting must not wait for the ring", tl.Oldest(), tl.Ledger().AsOf)
	}
	tl.fs.on(nil)
	tl.sync()
	tl.maintain()
	if tl.Ledger().AsOf != last+1 {
		t.Errorf("the log ends at %d, want the gap at %d", tl.Ledger().AsOf, last+1)
	}
}
