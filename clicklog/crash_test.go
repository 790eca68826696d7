package clicklog

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/internal/testwait"
	"turnout/scripts/testsize"
)

// crashPoints lists the disk operations at which a crash is simulated: before each operation and,
// for writes, also halfway through. The disk doesn't change between operations, so other points
// would add nothing.
var crashPoints = []string{
	// start a segment, with and without a spare
	"write:header", "sync:header", "rename:spare-segment", "syncdir:spare-segment",
	"create:segment", "allocate:segment", "rename:segment", "syncdir:segment",
	// append and seal
	"write:segment", "sync:segment", "write:footer", "truncate:segment",
	// preallocate
	"create:spare", "allocate:spare", "write:spare", "sync:spare", "rename:spare", "syncdir:spare",
	// compress
	"create:packed", "write:packed", "sync:packed", "rename:packed", "syncdir:packed",
	// checkpoint
	"create:state", "write:state", "sync:state", "rename:state", "syncdir:state",
	// delete
	"remove:segment",
}

// TestCrashEverywhere crashes the process at each crash point, with and without a power failure,
// and then crashes a second process during Open. The third process must find every appended record
// (or every durable record, after a power failure), no other records, and consistent files.
func TestCrashEverywhere(t *testing.T) {
	times := testsize.Choose([]int{1, 2}, []int{1, 2, 3, 5})
	for i, point := range crashPoints {
		hits := 0
		for _, k := range times {
			for _, power := range []bool{false, true} {
				for _, torn := range []bool{false, true} {
					if torn && !strings.HasPrefix(point, "write:") {
						continue
					}
					c := &crashTest{point: point, k: k, torn: torn, rnd: rand.New(rand.NewPCG(uint64(i), uint64(k)))}
					if c.run(t, power) {
						hits++
					}
				}
			}
		}
		if hits == 0 {
			t.Errorf("no process died at %s", point)
		}
	}
}

// A crashTest simulates a process that dies the k'th time it reaches a crash point.
type crashTest struct {
	*testLog
	point string
	k     int
	torn  bool // write half of the data before dying
	rnd   *rand.Rand

	mu    sync.Mutex
	calls int
	dead  bool
}

// run runs the test and reports whether the process reached the crash point.
func (c *crashTest) run(t *testing.T, power bool) bool {
	c.testLog = openTest(t, nil, func(o *Options) { o.Logger, o.SegmentBytes = discardLogger(), 2<<10 })
	if c.rnd.IntN(2) == 0 { // start with files left by an earlier process
		c.appendN(60)
		c.pack()
		c.crash()
	}
	c.fs.on(c.hook)
	for range 12 {
		c.step()
	}
	c.mu.Lock()
	died := c.dead
	c.dead = true // die now if the crash point was never reached
	c.mu.Unlock()
	must, before := c.next-1, c.Ledger()
	disk := c.fs.afterCrash()
	if power {
		must = c.Durable()
		disk = c.fs.afterPowerCut(c.rnd)
	}
	_ = c.Close()
	if power {
		c.removeRing()
	}
	disk = c.crashDuringOpen(disk)
	c.reopen(disk)
	if after := c.Ledger(); !power && after != before {
		t.Fatalf("%s %d: the ledger is %+v, before the crash it was %+v", c.point, c.k, after, before)
	}
	c.expect(must)
	c.next = c.Ledger().AsOf + 1
	must = c.next + 19
	c.appendN(20)
	c.sync()
	c.pack()
	c.expect(must)
	return died
}

// crashDuringOpen crashes a process at a random early operation of Open and returns the resulting
// disk.
func (c *crashTest) crashDuringOpen(disk *memFS) *memFS {
	var left atomic.Int32
	left.Store(1 + c.rnd.Int32N(25))
	disk.on(func(string) error {
		if left.Add(-1) <= 0 {
			return errDead
		}
		return nil
	})
	o := c.opts
	o.fs = disk
	l, err := Open(o)
	disk = disk.afterCrash()
	if err == nil {
		_ = l.Close() // has no effect on the new disk
	}
	return disk
}

// hook is called before each disk operation. After the crash, it fails every operation.
func (c *crashTest) hook(op string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dead {
		return errDead
	}
	if needsNoSpare := strings.HasSuffix(c.point, ":segment") && op == "create:spare"; needsNoSpare {
		return errDead // these points are reached only if there is no spare
	}
	if op == c.point {
		c.calls++
		if c.calls == c.k {
			c.dead = true
			if c.torn {
				return errShort
			}
			return errDead
		}
	}
	return nil
}

// step appends some clicks and then performs a random background operation.
func (c *crashTest) step() {
	n := 1 + c.rnd.IntN(30)
	for range n {
		click := testClick(int(c.next))
		if c.Append(click) != nil {
			break // the ring is full because the process has crashed
		}
		c.wrote[c.next] = click.AppendBinary(nil)
		c.next++
	}
	c.mu.Lock()
	dead := c.dead
	c.mu.Unlock()
	if dead {
		return
	}
	switch c.rnd.IntN(4) {
	case 0:
		_ = c.ensureSpare()
		c.waitDurable()
	case 1:
		c.waitDurable()
		c.pack()
	case 2:
		c.waitDurable()
		c.SetAcked("s", Offset(c.rnd.Uint64N(uint64(c.next))))
		c.Retain(Retention{MaxBytes: 12 << 10})
		c.maintain()
		c.next = c.Ledger().AsOf + 1 // skip the gap records that maintain appended
	default:
		_ = c.checkpoint()
		newPacker(c.Log).packAll()
		readSome(c.Log)
	}
}

// waitDurable waits until all records are durable or the process has crashed.
func (c *crashTest) waitDurable() {
	last := c.next - 1
	testwait.True(c.t, "all is durable, or the process is dead", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.dead || c.Durable() >= last
	})
}

func readSome(l *Log) {
	r := l.NewReader(0)
	defer r.Close()
	_, _ = r.read(10, 1<<20) // fails if the process has crashed
}

// expect checks that every record up to offset must is unchanged unless retention deleted it, and
// that there are no unexpected records.
func (c *crashTest) expect(must Offset) {
	c.t.Helper()
	c.sync()
	got := readAllRecords(c.t.(failer), c.Log, 1)
	all := len(got)
	for o, want := range c.wrote {
		if b, ok := got[o]; ok && !bytes.Equal(b, want) {
			c.t.Fatalf("%s %d: record %d is %q, want %q", c.point, c.k, o, b, want)
		} else if !ok && o >= c.Oldest() && o <= must {
			c.t.Fatalf("%s %d: record %d of %d to %d is not there", c.point, c.k, o, c.Oldest(), must)
		} else if !ok {
			delete(c.wrote, o) // not yet durable at the power failure
		}
		delete(got, o)
	}
	for o, b := range got {
		if g, err := click.DecodeGap(b); err != nil || (g.Reason != reasonDisk && g.Reason != reasonDamage) {
			c.t.Fatalf("%s %d: record %d was appended by nobody", c.point, c.k, o)
		}
	}
	report, err := check(context.Background(), c.fs, testDir)
	start := uint64(report.First)
	for _, f := range report.Files { // a power failure can lose the first unsynced records and keep later ones
		if base, ok := parseSegmentName(f.Name); ok && f.Records > 0 {
			start = base
			break
		}
	}
	if err != nil || report.Records != uint64(all) || all > 0 && report.Missing != uint64(report.Last)+1-start-uint64(all) {
		c.t.Fatalf("%s %d: check says %+v, %v, want %d records", c.point, c.k, report, err, all)
	}
}

// Without a ring, a process may be killed after writing a footer but before syncing it. The next
// process must sync the segment before readers see its records.
func TestFooterThatWasNotSynced(t *testing.T) {
	tl := openTest(t, nil, withoutRing, func(o *Options) { o.SyncInterval, o.Logger = time.Hour, discardLogger() })
	var footer atomic.Bool
	var left atomic.Pointer[memFS]
	tl.fs.on(func(op string) error {
		switch op {
		case "write:footer":
			footer.Store(true)
		case "sync:segment":
			if footer.Load() && left.Load() == nil {
				left.Store(tl.fs.afterCrash())
			}
		}
		return nil
	})
	testwait.True(t, "the sync of a footer", func() bool {
		for i := 0; i < 100 && left.Load() == nil; i++ {
			_ = tl.Append(testClick(1)) // the last append may fail
		}
		return left.Load() != nil
	})
	_ = tl.Close()
	tl.reopen(left.Load())
	shown := readAllRecords(t, tl.Log, 1)
	tl.reopen(tl.fs.afterPowerCut(rand.New(rand.NewPCG(1, 2))))
	after := readAllRecords(t, tl.Log, 1)
	for offset := range shown {
		if after[offset] == nil {
			t.Fatalf("%d of %d records that readers had seen are gone after a power cut", len(shown)-len(after), len(shown))
		}
	}
}

// Without a ring, records recovered after a crash must survive a power failure, even if the
// previous process failed to sync them.
func TestSyncThatFailedBeforeACrash(t *testing.T) {
	for seed := range uint64(8) {
		tl := openTest(t, nil, withoutRing)
		tl.appendN(1)
		tl.sync()
		tl.fs.on(func(op string) error { return failOn(op, "sync:segment", syscall.EIO) })
		if err := tl.Append(testClick(2)); err != nil && !errors.Is(err, ErrUnsynced) {
			t.Fatal(err)
		}
		testwait.True(t, "a sync fails", func() bool { return tl.writeErrors() > 0 })
		tl.crash()
		found := tl.Durable()
		disk := tl.fs.afterPowerCut(rand.New(rand.NewPCG(seed, 3)))
		_ = tl.Close() // has no effect on the new disk
		tl.removeRing()
		tl.reopen(disk)
		if got := readAllRecords(t, tl.Log, 1); found == 0 || len(got) < int(found) {
			t.Errorf("%d records were found after the crash, and %d after the power cut", found, len(got))
		}
	}
}
