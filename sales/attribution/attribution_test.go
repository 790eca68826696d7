package attribution

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/clicklog/logtest"
	"turnout/clicklog/reports"
	"turnout/clicklog/stats"
	"turnout/internal/boltcheck"
	"turnout/raftstore"
)

// A harness holds a click log and an ID generator, and starts recorders on that log.
type harness struct {
	t        *testing.T
	log      *clicklog.Log
	dir      string
	ids      *click.IDs
	now      time.Time
	maxBytes int64
}

func newHarness(t *testing.T) *harness {
	h := &harness{t: t, dir: t.TempDir(), ids: click.NewIDs(click.IDOptions{}), now: time.Now(), maxBytes: 1 << 30}
	h.log = logtest.Open(t, filepath.Join(h.dir, "clicks"))
	h.ids.Sign(7, click.Key{ID: 1})
	return h
}

// click logs a click and returns its ID. An empty target is replaced by a URL that contains the ID.
func (h *harness) click(target, query string, at time.Time) string {
	h.t.Helper()
	id := h.ids.Append(nil, at, 3)
	if target == "" {
		target = "https://store.example.com/?cid=" + string(id)
	}
	err := h.log.Append(&click.Click{ID: id, Time: at, Target: []byte(target), Query: []byte(query), Country: "FR", Rule: -1, Variant: 1, Verdict: click.Suspect,
		Device: "mobile", Referrer: []byte("https://blog.example/" + query)})
	if err != nil {
		h.t.Fatal(err)
	}
	return string(id)
}

// run starts a Recorder and the stats.Counter that feeds it. Both run until stop is called.
func (h *harness) run() (r *Recorder, stop func()) {
	r = New(Options{
		Path: filepath.Join(h.dir, "attribution.db"), Log: h.log, MaxBytes: h.maxBytes, Logger: slog.New(slog.DiscardHandler),
		Window: func() time.Duration { return 24 * time.Hour }, Now: func() time.Time { return h.now },
	})
	columns, err := reports.OpenWriter(filepath.Join(h.dir, "columns"), h.log.Durable(), nil)
	if err != nil {
		h.t.Fatal(err)
	}
	counter, err := stats.Open(stats.Options{Path: filepath.Join(h.dir, "stats.db"), Columns: columns, Log: h.log, Follower: r})
	if err != nil {
		h.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(h.t.Context())
	ended := make(chan error, 2)
	go func() { ended <- r.Run(ctx) }()
	go func() { ended <- counter.Run(context.Background()) }()
	if _, err := r.Find(ctx, []uint64{click.TickOf(h.now)}); err != nil { // waits until the recorder has started
		h.t.Fatal(err)
	}
	return r, func() {
		h.t.Helper()
		err := counter.Stop(context.Background())
		cancel()
		if err := errors.Join(err, <-ended, <-ended); err != nil {
			h.t.Error(err)
		}
	}
}

func tickOf(t *testing.T, id string) uint64 {
	t.Helper()
	read, err := click.ParseID([]byte(id))
	if err != nil {
		t.Fatal(err)
	}
	return read.Tick
}

// wantQuery checks the query string recorded for a click. A want of "-" means that the click must
// be unknown.
func (h *harness) wantQuery(r *Recorder, id, want string) {
	h.t.Helper()
	tick, got := tickOf(h.t, id), "-"
	found, err := r.Find(h.t.Context(), []uint64{tick})
	if b, ok := found[tick]; ok {
		o, failed := click.DecodeOrigin(b)
		err = errors.Join(err, failed)
		got = string(o.Query)
		if o.Country != "FR" || o.Variant != 1 || o.Verdict != click.Suspect || o.Device != "mobile" || string(o.Referrer) != "https://blog.example/"+want {
			h.t.Errorf("known is %+v", o)
		}
	}
	if err != nil || got != want {
		h.t.Errorf("of click %s is known %q, %v; want %q", id, got, err, want)
	}
}

func TestRecorderFindsClicks(t *testing.T) {
	h := newHarness(t)
	r, stop := h.run()
	id := h.click("", "sub1=a", h.now)
	h.wantQuery(r, id, "sub1=a") // at once
	untold := h.click("https://store.example.com/", "sub1=b", h.now)
	h.wantQuery(r, untold, "-")
	var many []string
	for i := range 5000 {
		many = append(many, h.click("", fmt.Sprintf("sub1=%d", i), h.now.Add(time.Duration(i)*time.Millisecond)))
		if i%100 == 0 {
			if err := h.log.Sync(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	stop()

	r, stop = h.run()
	defer stop()
	later := h.click("", "sub1=later", h.now)
	h.wantQuery(r, later, "sub1=later")
	h.wantQuery(r, id, "sub1=a")
	for i := 0; i < len(many); i += 611 {
		h.wantQuery(r, many[i], fmt.Sprintf("sub1=%d", i))
	}
}

func TestClicksAroundACorrectedClockAreFound(t *testing.T) {
	h := newHarness(t)
	// record saves clicks with the given times together, and returns the ID of the last one.
	record := func(times ...time.Time) (id string) {
		for _, at := range times {
			h.ids = click.NewIDs(click.IDOptions{})
			h.ids.Sign(1, click.Key{})
			id = h.click("", "sub1=a", at)
		}
		r, stop := h.run()
		defer stop()
		h.wantQuery(r, id, "sub1=a")
		return id
	}
	wantSaved := func(id string) {
		t.Helper()
		r, stop := h.run()
		defer stop()
		h.wantQuery(r, id, "sub1=a")
	}
	future := record(h.now, h.now.AddDate(1, 0, 0))
	for i := range maxBlocksSearched {
		record(h.now.Add(time.Duration(1+i) * time.Second))
	}
	wantSaved(future)

	// Clicks from the future fill the file.
	h.maxBytes = 500
	var times []time.Time
	for days := range 50 {
		times = append(times, h.now.AddDate(2, 0, days))
	}
	record(times...)
	wantSaved(record(h.now.Add(time.Minute)))
}

// TestRecorderDropsOldClicks checks that clicks are deleted when they leave the conversion window
// or exceed the disk budget.
func TestRecorderDropsOldClicks(t *testing.T) {
	h := newHarness(t)
	old := h.click("", "sub1=old", h.now.Add(-25*time.Hour))
	r, stop := h.run()
	young := h.click("", "sub1=young", h.now)
	h.wantQuery(r, young, "sub1=young")
	stop()
	var later []string
	for i := range 2 {
		h.now = h.now.Add(25 * time.Hour)
		r, stop = h.run()
		h.wantQuery(r, young, "sub1=young") // kept until the next block has expired too
		later = append(later, h.click("", fmt.Sprint(i), h.now))
		h.wantQuery(r, later[i], fmt.Sprint(i))
		stop()
	}
	r, stop = h.run()
	h.wantQuery(r, old, "-")
	h.wantQuery(r, young, "-")
	h.wantQuery(r, later[0], "0")
	h.maxBytes = 0
	stop()

	last := h.click("", "sub1=last", h.now)
	r, stop = h.run()
	h.wantQuery(r, last, "sub1=last")
	stop()
	r, stop = h.run()
	defer stop()
	h.wantQuery(r, last, "-")
}

// TestPlainBlocks checks that blocks from older releases, which lack devices and referrers, can be
// read and erased.
func TestPlainBlocks(t *testing.T) {
	f, _, err := openFile(filepath.Join(t.TempDir(), "attribution.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	const old = "\x01\x02\x02FRsub1=a"
	if err := f.db.Update(func(tx *bbolt.Tx) error {
		raw := append([]byte{0, byte(len(old))}, old...)
		return tx.Bucket(bucketBlocks).Put(binary.BigEndian.AppendUint64(nil, 5), f.encoder.EncodeAll(raw, nil))
	}); err != nil {
		t.Fatal(err)
	}
	found := false
	if err := f.find([]uint64{5}, func(_ uint64, origin []byte) {
		found = true
		if o, err := click.DecodeOrigin(origin); err != nil || o.Country != "FR" || string(o.Query) != "sub1=a" || !o.Short {
			t.Errorf("got %+v, %v", o, err)
		}
	}); err != nil || !found {
		t.Errorf("found %v, %v", found, err)
	}
	if err := f.erase([]uint64{5}, nil); err != nil {
		t.Fatal(err)
	}
	if err := f.find([]uint64{5}, func(_ uint64, origin []byte) {
		if o, err := click.DecodeOrigin(origin); err != nil || o.Country != "FR" || o.Query != nil {
			t.Errorf("after the erasure, got %+v, %v; want only the country", o, err)
		}
	}); err != nil {
		t.Error(err)
	}
}

// TestStoredSize checks that the size used for the disk budget stays equal to the size of the
// blocks when a block is rewritten.
func TestStoredSize(t *testing.T) {
	f, _, err := openFile(filepath.Join(t.TempDir(), "attribution.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	var buf originBuffer
	for tick := range uint64(100) {
		buf.add(tick+1, click.Origin{Country: "FR", Device: "mobile", Query: fmt.Appendf(nil, "sub1=%d", tick)})
	}
	const wantNext = 101
	save := func() error { return f.save(&buf, wantNext, 1<<20, time.Time{}) }
	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"save", save},
		{"erase", func() error { return f.erase([]uint64{3, 50}, nil) }},
		{"second save", save},
	} {
		if err := step.run(); err != nil {
			t.Fatal(err)
		}
		if err := f.db.View(func(tx *bbolt.Tx) error {
			var want int64
			c := tx.Bucket(bucketBlocks).Cursor()
			for k, v := c.First(); k != nil; k, v = c.Next() {
				want += int64(len(v))
			}
			next, size, err := readState(tx)
			if size != want {
				t.Errorf("after %s: size = %d, want %d", step.name, size, want)
			}
			if next != wantNext {
				t.Errorf("after %s: next = %d, want %d", step.name, next, wantNext)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
}

// TestForeignPageIsDamage checks that a key from another bucket is reported as damage. This can
// occur in a copy of the file taken while the node was running.
func TestForeignPageIsDamage(t *testing.T) {
	f, _, err := openFile(filepath.Join(t.TempDir(), "attribution.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	if err := f.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucketBlocks).Put(keyState, nil) }); err != nil {
		t.Fatal(err)
	}
	_, _, extent := f.stats()
	for name, err := range map[string]error{
		"extent": extent,
		"find":   f.find([]uint64{1 << 63}, func(uint64, []byte) {}),
		"erase":  f.erase([]uint64{1 << 63}, nil),
	} {
		if !errors.Is(err, boltcheck.ErrDamaged) {
			t.Errorf("%s: %v, want ErrDamaged", name, err)
		}
	}
}

func TestDamagedFileIsRebuilt(t *testing.T) {
	h := newHarness(t)
	id := h.click("", "sub1=a", h.now)
	r, stop := h.run()
	h.wantQuery(r, h.click("", "", h.now), "")
	stop()
	if err := os.WriteFile(filepath.Join(h.dir, "attribution.db"), make([]byte, 32<<10), 0o600); err != nil {
		t.Fatal(err)
	}
	r, stop = h.run()
	defer stop()
	h.wantQuery(r, id, "sub1=a")
}

// fakeCluster has the members a and b. Node c has been removed.
type fakeCluster struct{}

func (fakeCluster) NodeByNumber(n uint32) (string, bool) {
	id, ok := map[uint32]string{1: "a", 2: "b", 3: "c"}[n]
	return id, ok
}

func (fakeCluster) Member(id string) (raftstore.Member, bool) {
	return raftstore.Member{ID: id}, id == "a" || id == "b"
}

func TestFinderQueriesOwningNode(t *testing.T) {
	ids := click.NewIDs(click.IDOptions{})
	idOf := func(node uint32) string {
		ids.Sign(node, click.Key{ID: 1})
		return string(ids.Append(nil, time.Now(), 1))
	}
	known, unknown, removed, foreign := idOf(2), idOf(2), idOf(3), idOf(4)
	asked, fails := 0, error(nil)
	f := &Finder{NodeID: "a", Cluster: fakeCluster{}, BatchSize: 1, Remote: func(_ context.Context, node string, ticks []uint64) (map[uint64][]byte, error) {
		asked++
		if node != "b" || len(ticks) != 1 {
			t.Errorf("node %s was asked for %d clicks", node, len(ticks))
		}
		return map[uint64][]byte{tickOf(t, known): []byte("origin")}, fails
	}}
	got := f.Find(t.Context(), []string{known, unknown, removed, foreign, "no id"})
	if asked != 2 || string(got[known].Origin) != "origin" {
		t.Errorf("after %d questions, %v is known", asked, got)
	}
	for _, id := range []string{unknown, removed, foreign, "no id"} {
		if f, ok := got[id]; !ok || f.Origin != nil || f.Unavailable {
			t.Errorf("of %s is known %v", id, f)
		}
	}
	fails = raftstore.ErrNoLeader
	if got := f.Find(t.Context(), []string{unknown, idOf(2)}); !got[unknown].Unavailable || asked != 3 {
		t.Errorf("a node that does not answer was asked %d times, and its click is %+v", asked-2, got[unknown])
	}
}
