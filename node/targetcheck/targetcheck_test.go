package targetcheck

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/targets"
)

// A fakeEnv is a fake store together with scripted probe results.
type fakeEnv struct {
	t  *testing.T
	mu sync.Mutex

	settings link.Settings
	links    []*link.Link
	broken   map[string]string
	isLeader bool
	found    map[string]probeResult // by URL; other URLs are healthy
	calls    map[string][]time.Time
}

func newFakeEnv(t *testing.T, targets ...string) *fakeEnv {
	w := &fakeEnv{t: t, settings: link.DefaultSettings(), broken: map[string]string{}, isLeader: true, found: map[string]probeResult{}, calls: map[string][]time.Time{}}
	w.settings.CheckTargets = new("24h")
	for _, target := range targets {
		l := link.New()
		l.Slug, l.Target = fmt.Sprint(len(w.links)), target
		w.links = append(w.links, l)
	}
	return w
}

func (w *fakeEnv) Settings() link.Settings { return w.settings }

func (w *fakeEnv) Export(_ context.Context, _ raftstore.ExportQuery, fn func(*link.Link) error) (uint64, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range w.links {
		if err := fn(l); err != nil {
			return 0, err
		}
	}
	return 1, nil
}

func (w *fakeEnv) BrokenTargets() (all []targets.Broken) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for at, reason := range w.broken {
		all = append(all, targets.Broken{URL: at, Reason: reason})
	}
	return all
}

func (w *fakeEnv) MarkTarget(_ context.Context, at, reason string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.broken[at] = reason
	if reason == "" {
		delete(w.broken, at)
	}
	return nil
}

func (w *fakeEnv) probe(_ context.Context, url string) probeResult {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls[parseTarget(url).hostname()] = append(w.calls[parseTarget(url).hostname()], time.Now())
	if f, ok := w.found[url]; ok {
		return f
	}
	return probeResult{verdict: healthy, responded: true}
}

// set applies change and then advances the fake clock by after.
func (w *fakeEnv) set(after time.Duration, change func()) {
	w.mu.Lock()
	change()
	w.mu.Unlock()
	time.Sleep(after)
	synctest.Wait()
}

func (w *fakeEnv) wantBroken(when string, broken map[string]string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !maps.Equal(w.broken, broken) {
		w.t.Errorf("%s the store was told %v, want %v", when, w.broken, broken)
	}
}

// run calls test in a synctest bubble with a running checker, and then verifies that no host was
// probed more than once a minute.
func (w *fakeEnv) run(test func()) {
	w.t.Helper()
	synctest.Test(w.t, func(t *testing.T) {
		c := New(w, w, func() bool { w.mu.Lock(); defer w.mu.Unlock(); return w.isLeader }, "test", slog.New(slog.DiscardHandler))
		c.probe = w.probe
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- c.Run(ctx) }()
		test()
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		for name, at := range w.calls {
			for i := range at[1:] {
				if pause := at[i+1].Sub(at[i]); pause < time.Minute {
					t.Errorf("%s was asked again after %s", name, pause)
				}
			}
		}
	})
}

func status(code int) probeResult { return classifyStatus(code) }

var refused = probeResult{verdict: broken, reason: "connection refused", hostDown: true}

func TestBrokenAndBack(t *testing.T) {
	w := newFakeEnv(t, "https://a.example/1", "https://a.example/2", "https://b.example/", "https://c.example/?id={query.id}")
	w.found["https://a.example/1"], w.found["https://b.example/"], w.found["https://c.example/"] = status(404), refused, status(404)
	w.run(func() {
		w.set(5*time.Minute, func() {})
		w.wantBroken("after the first failures", map[string]string{})
		w.set(10*time.Minute, func() {})
		w.wantBroken("after three", map[string]string{"https://a.example/1": "404", "https://b.example": "connection refused"})
		w.set(20*time.Minute, func() { w.found["https://a.example/1"], w.found["https://b.example/"] = status(403), status(404) })
		w.wantBroken("when there are answers again", map[string]string{})
		w.set(2*time.Hour, func() {})
		w.wantBroken("when a host answers, but has nothing", map[string]string{"https://b.example/": "404"})
		w.set(time.Hour, func() { w.links = w.links[:2] })
		w.wantBroken("without a link to it", map[string]string{})
	})
}

// An outage of the local network doesn't mark targets as broken.
func TestOwnNetworkFails(t *testing.T) {
	w := newFakeEnv(t, "https://a.example/", "https://b.example/")
	w.settings.CheckTargets = new("2h")
	w.run(func() {
		w.set(time.Hour, func() {})
		w.set(6*time.Hour, func() { w.found["https://a.example/"], w.found["https://b.example/"] = refused, refused })
		w.wantBroken("when nothing answers", map[string]string{})
		w.set(time.Hour, func() { delete(w.found, "https://b.example/") })
		w.wantBroken("when others answer", map[string]string{"https://a.example": "connection refused"})
	})
	w = newFakeEnv(t, "https://a.example/", "https://b.example/")
	w.found["https://a.example/"], w.found["https://b.example/"] = refused, refused
	w.run(func() {
		w.set(6*time.Hour, func() {})
		w.wantBroken("of a node that never reaches anybody", map[string]string{})
	})
}

// Some shops return 503 to bots but serve pages to people.
func TestBotBlockIsNotBroken(t *testing.T) {
	w := newFakeEnv(t, "https://a.example/", "https://b.example/", "https://b.example/2")
	w.settings.CheckTargets = new("2h")
	w.found["https://a.example/"] = status(503)
	w.run(func() {
		w.set(6*time.Hour, func() {})
		w.wantBroken("from a host that never answered well", map[string]string{})
		w.set(6*time.Hour, func() { w.found["https://b.example/"] = status(503) })
		w.wantBroken("from one that did", map[string]string{"https://b.example/": "503"})
	})
}

func TestBotBlockBehindANetworkIsNotBroken(t *testing.T) {
	via := func(store string, code int) probeResult {
		r := status(code)
		r.redirectedTo = store
		return r
	}
	w := newFakeEnv(t, "https://network.example/a", "https://network.example/b")
	w.settings.CheckTargets = new("2h")
	w.found["https://network.example/a"] = via("a.example", 200)
	w.found["https://network.example/b"] = via("b.example", 503)
	w.run(func() {
		w.set(6*time.Hour, func() {})
		w.wantBroken("from a store that has never served us", map[string]string{})
		w.set(6*time.Hour, func() { w.found["https://network.example/a"] = via("a.example", 503) })
		w.wantBroken("from a store that has", map[string]string{"https://network.example/a": "503"})
	})
}

func TestOnlyTheLeaderChecks(t *testing.T) {
	w := newFakeEnv(t, "https://a.example/")
	w.isLeader, w.broken["https://a.example/"] = false, "404"
	w.run(func() {
		w.set(24*time.Hour, func() {})
		if len(w.calls) > 0 {
			t.Errorf("a follower asked %v", w.calls)
		}
		w.set(time.Minute, func() { w.isLeader = true })
		w.wantBroken("after a new leader's first look", map[string]string{})
		w.set(24*time.Hour, func() { w.settings.CheckTargets = nil })
		if n := len(w.calls["a.example"]); n != 1 {
			t.Errorf("with checks off there were %d calls", n)
		}
	})
}

// If there are too many targets, the plan holds a bounded and fair sample.
func TestPlanIsASample(t *testing.T) {
	p := newPlan()
	for i := range 5000 {
		p.add(parseTarget(fmt.Sprintf("https://shop.example/%d", i)), i%500 == 0)
		p.add(parseTarget(fmt.Sprintf("https://shop.example/%d", i)), false)
		p.add(parseTarget(fmt.Sprintf("https://few.example/%d", i%30)), false)
	}
	shop := sortByRank(p.hosts["shop.example"])
	if len(shop) != maxPerHost || len(p.hosts["few.example"]) != 30 {
		t.Fatalf("there are %d of many and %d of few", len(shop), len(p.hosts["few.example"]))
	}
	for i, c := range shop {
		if preferred := c.rank>>63 == 1; preferred != (i < 10) {
			t.Errorf("at %d: %+v", i, c)
		}
	}
	for i := range 3 * maxPlanSize {
		p.add(parseTarget(fmt.Sprintf("https://%d.example/", i)), true)
	}
	if p.size > maxPlanSize || p.size < maxPlanSize/4 {
		t.Errorf("of %d hosts there are %d", 3*maxPlanSize, p.size)
	}
}
