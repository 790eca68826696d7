package clicklog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"turnout/clicklog/click"
)

// With concurrent appenders and readers, each reader sees every record exactly once, in order, and
// only after it is durable.
func TestConcurrent(t *testing.T) {
	for _, ring := range []bool{true, false} { // without a ring, the race detector can see the buffer
		t.Run(fmt.Sprintf("ring %v", ring), func(t *testing.T) {
			testConcurrent(t, openTest(t, nil, func(o *Options) {
				o.RingBytes = 1 << 20
				if !ring {
					withoutRing(o)
				}
			}))
		})
	}
}

func testConcurrent(t *testing.T, tl *testLog) {
	const appenders, each, readers = 4, 500, 3
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for a := range appenders {
		wg.Go(func() {
			for i := range each {
				if err := tl.Append(testClick(a*each + i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for range readers {
		wg.Go(func() {
			r := tl.NewReader(0)
			defer r.Close()
			seen := make(map[string]bool)
			for next := Offset(1); next <= appenders*each; {
				b, err := r.Next(ctx, 17, 2000)
				if err != nil {
					t.Errorf("Next at %d: %v", next, err)
					return
				}
				if durable := tl.Durable(); b.Next > durable+1 {
					t.Errorf("read up to %d, durable is %d", b.Next-1, durable)
				}
				for _, rec := range b.Records {
					var c click.Click
					if err := c.Decode(rec.Payload); err != nil || rec.Offset != next || rec.Clicks != uint64(next) || seen[string(c.ID)] {
						t.Errorf("record %d with click %s: want record %d, seen %v, %v", rec.Offset, c.ID, next, seen[string(c.ID)], err)
						return
					}
					seen[string(c.ID)] = true
					next++
				}
			}
		})
	}
	wg.Wait()
}

func TestReaderLimits(t *testing.T) {
	tl := openTest(t, nil)
	tl.appendN(100)
	tl.sync()
	r := tl.NewReader(3)
	defer r.Close()
	b, err := r.Next(t.Context(), 5, 0)
	if err != nil || len(b.Records) != 5 || b.Records[0].Offset != 3 || b.Next != 8 || b.Node != "n1" {
		t.Errorf("five records from 3: %+v, %v", b, err)
	}
	b, err = r.Next(t.Context(), 0, 1)
	if err != nil || len(b.Records) != 1 || b.Records[0].Offset != 8 {
		t.Errorf("a record that is larger than the limit: %+v, %v", b, err)
	}
	b, err = r.Next(t.Context(), 0, 200)
	if err != nil || b.Bytes > 200 || b.Records[0].Offset != 9 || !bytes.Equal(b.Records[0].Payload, tl.wrote[9]) {
		t.Errorf("200 bytes of records: %+v, %v", b, err)
	}
	r.Seek(77)
	if b, err = r.Next(t.Context(), 1, 0); err != nil || b.Records[0].Offset != 77 {
		t.Errorf("after Seek to 77: %+v, %v", b, err)
	}
	r.Seek(0)
	if b, err = r.Next(t.Context(), 1, 0); err != nil || b.Records[0].Offset != 1 {
		t.Errorf("after Seek to 0: %+v, %v", b, err)
	}
}

func TestReaderWaits(t *testing.T) {
	tl := openTest(t, nil)
	r := tl.NewReader(1)
	defer r.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.Next(ctx, 1, 0); !errors.Is(err, context.Canceled) {
		t.Errorf("Next with a context that has ended: %v", err)
	}
	got := make(chan Batch, 1)
	go func() {
		b, err := r.Next(t.Context(), 1, 0)
		if err != nil {
			t.Error(err)
		}
		got <- b
	}()
	tl.appendN(1)
	if b := <-got; len(b.Records) != 1 || b.Next != 2 {
		t.Errorf("the first record is %+v", b)
	}
	closed := make(chan error, 1)
	go func() {
		_, err := r.Next(t.Context(), 1, 0)
		closed <- err
	}()
	if err := tl.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-closed; err != ErrClosed {
		t.Errorf("Next on a log that was closed: %v, want %v", err, ErrClosed)
	}
	r.Seek(1)
	if b, err := r.Next(t.Context(), 1, 0); err != nil || b.Next != 2 {
		t.Errorf("reading what was there before Close: %+v, %v", b, err)
	}
}

// A reader returns I/O errors and continues once the disk works again.
func TestReadError(t *testing.T) {
	tl := openTest(t, nil)
	tl.appendN(10)
	tl.sync()
	tl.fs.on(func(op string) error { return failOn(op, "open:segment", syscall.EIO) })
	r := tl.NewReader(1)
	defer r.Close()
	if _, err := r.Next(t.Context(), 0, 0); !errors.Is(err, syscall.EIO) || !strings.Contains(err.Error(), "at 1") {
		t.Errorf("Next: %v, want an I/O error at 1", err)
	}
	tl.fs.on(nil)
	if b, err := r.Next(t.Context(), 0, 0); err != nil || b.Records[0].Offset != 1 {
		t.Errorf("Next: %+v, %v", b, err)
	}
}

// Damage is counted once, even if several readers encounter it.
func TestDamageIsCountedOnce(t *testing.T) {
	tl := openTest(t, nil, func(o *Options) { o.Logger = discardLogger() })
	tl.appendN(30)
	tl.sync()
	flipBit(tl, tl.fs.segments()[0], headerBytes+frameHeader+1)
	for range 3 {
		if got := readAllRecords(t, tl.Log, 1); len(got) != 29 {
			t.Fatalf("%d records, want 29", len(got))
		}
	}
	if n := tl.damagedRecords(); n != 1 {
		t.Errorf("%v records were counted as damaged, want 1", n)
	}
}

// When skipping damage after a batch, the reader must not overwrite the buffer that holds the
// batch.
func TestDamageAfterBatch(t *testing.T) {
	tl := openTest(t, nil, func(o *Options) { o.SegmentBytes, o.RingBytes, o.Logger = 4<<20, 4<<20, discardLogger() })
	tl.appendN(12_000)
	tl.sync()
	path := tl.fs.segments()[0]
	b := tl.fs.content(path)
	from := int(recordExtents(t, tl, path)[1000].start) + frameHeader + 8 // leave the frame header intact
	clear(b[from : from+1<<20])
	tl.fs.put(path, b)
	r := tl.NewReader(1)
	defer r.Close()
	read := 0
	for r.next <= 12_000 {
		batch, err := r.TryNext(5000, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		for _, got := range batch.Records {
			read++
			if !bytes.Equal(got.Payload, tl.wrote[got.Offset]) {
				t.Fatalf("record %d is %.40q", got.Offset, got.Payload)
			}
		}
	}
	if read < 3000 || read >= 12_000 {
		t.Errorf("%d records were read, want those before and behind the hole", read)
	}
}

// A throttled reader reads its backlog at a limited rate but isn't delayed by new records.
func TestThrottle(t *testing.T) {
	p := throttle{from: 1, durable: 1_000_000}
	for _, c := range []struct {
		next, durable uint64
		want          time.Duration
	}{
		{1, 1_000_000, 0},
		{1 + backlogRate/10, 1_000_000, 0},
		{1 + backlogRate/10 + backlogRate, 1_000_000, time.Second},
		{1 + backlogRate/10 + backlogRate, 1_000_000 + backlogRate/2, 0}, // twice as fast as the log grows
		{3_000_000, 3_000_000, 0},
	} {
		if got := p.delay(c.next, c.durable); got != c.want {
			t.Errorf("record %d is due after %s where the log has %d, want %s", c.next, got, c.durable, c.want)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	p.start = time.Now().Add(time.Hour)
	if err := p.wait(ctx, 500_000, 1_000_000); !errors.Is(err, context.Canceled) {
		t.Errorf("waiting for a record's turn ends with %v", err)
	}
}
