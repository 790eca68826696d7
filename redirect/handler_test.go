package redirect_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"turnout/clicklog/click"
	"turnout/internal/testwait"
	"turnout/raftstore/table"
	"turnout/redirect"
)

func TestPolicyServe(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/{click_id}"))
	n.log.fail(errors.New("full"))
	res := n.get("/a")
	if res.StatusCode != 302 || len(res.Header.Get("Location")) <= len("https://t.example/") {
		t.Errorf("got %d %v", res.StatusCode, res.Header)
	}
	n.get("/none")
	if n.log.unlogged != 2 {
		t.Errorf("%d answers were counted as unlogged, want 2", n.log.unlogged)
	}
}

func TestPolicyRefuse(t *testing.T) {
	var stalled atomic.Bool
	n := start(t, redirect.Options{Policy: redirect.PolicyRefuse, Stalled: stalled.Load}, newLink("a", "https://t.example/"))
	refused := func(what string) {
		t.Helper()
		res := n.get("/a")
		if res.StatusCode != 503 || res.Header.Get("Retry-After") != "1" || res.Header.Get("Cache-Control") != "no-store" ||
			res.Header.Get("Location") != "" {
			t.Errorf("%s: %d %v", what, res.StatusCode, res.Header)
		}
	}
	n.log.fail(errors.New("full"))
	refused("an append that fails")
	n.log.fail(nil)
	if res := n.get("/a"); res.StatusCode != 302 {
		t.Errorf("once it works again: %d", res.StatusCode)
	}
	n.log.take()
	stalled.Store(true)
	refused("a log that is not synced")
	if clicks := n.log.take(); len(clicks) != 0 || n.log.unlogged != 0 {
		t.Errorf("%d clicks kept, %d unlogged, for visitors who got nothing", len(clicks), n.log.unlogged)
	}
	if res := n.get("/_/healthz"); res.StatusCode != 200 {
		t.Errorf("health: %d", res.StatusCode)
	}
}

// A click that is stored but not synced causes a 503 only under PolicyRefuse. It is never counted
// as unlogged, and neither is an unsynced aggregate of misses.
func TestUnsyncedClick(t *testing.T) {
	for policy, status := range map[redirect.Policy]int{redirect.PolicyServe: 302, redirect.PolicyRefuse: 503} {
		n := start(t, redirect.Options{Policy: policy, MissBudget: -1}, newLink("a", "https://t.example/"))
		n.log.fail(fmt.Errorf("disk: %w", click.ErrUnsynced))
		if res := n.get("/a"); res.StatusCode != status {
			t.Errorf("%v: got %d, want %d", policy, res.StatusCode, status)
		}
		if res := n.get("/none"); res.StatusCode != 404 {
			t.Errorf("%v: a miss got %d", policy, res.StatusCode)
		}
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		if err := n.Shutdown(ctx); err != nil { // flushes the aggregated misses
			t.Fatal(err)
		}
		if n.log.unlogged != 0 {
			t.Errorf("%v: %d answers were counted as unlogged, want none", policy, n.log.unlogged)
		}
	}
}

// A blockingLog is an Appender whose Append closes entered and then blocks until release is closed.
type blockingLog struct {
	memoryLog
	entered, release chan struct{}
}

func (l *blockingLog) Append(c *click.Click) error {
	close(l.entered)
	<-l.release
	return l.memoryLog.Append(c)
}

func TestClickIsAppendedBeforeResponse(t *testing.T) {
	n := &node{t: t, table: table.New()}
	n.put(newLink("a", "https://t.example/"))
	log := &blockingLog{entered: make(chan struct{}), release: make(chan struct{})}
	n.startWith(redirect.Options{}, n.table, log)
	c := n.dial().send(request("GET", "/a"))
	<-log.entered
	_ = c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if b, err := c.r.Peek(1); err == nil {
		t.Errorf("%q is written before the click is appended", b)
	}
	_ = c.SetReadDeadline(time.Now().Add(testTimeout))
	close(log.release)
	if head := c.readHead(); !strings.HasPrefix(head, "HTTP/1.1 302 ") {
		t.Error(head)
	}
}

type lookupFunc func(host, path []byte, m *table.Match) bool

func (f lookupFunc) Find(host, path []byte, m *table.Match) bool { return f(host, path, m) }

func (lookupFunc) File(_, _ []byte) string { return "" }

func (lookupFunc) Preload([]table.Hint)                      {}
func (lookupFunc) FindNear(_, _ []byte, _ *table.Match) bool { return false }

func TestPanicAffectsOneRequest(t *testing.T) {
	n := &node{t: t, table: table.New(), log: &memoryLog{}}
	n.put(newLink("a", "https://t.example/"))
	n.startWith(redirect.Options{}, lookupFunc(func(host, path []byte, m *table.Match) bool {
		if string(path) == "/panic" {
			var none []int
			_ = none[len(path)]
		}
		return n.table.Find(host, path, m)
	}), n.log)
	other := n.dial().send(request("GET", "/a"))
	other.readHead()
	broken := func(path string) {
		t.Helper()
		c := n.dial().send(request("GET", path))
		if head := c.readHead(); !strings.HasPrefix(head, "HTTP/1.1 500 ") || !strings.Contains(head, "\r\nConnection: close\r\n") ||
			strings.Contains(head, "Location") || !strings.Contains(head, "\r\nContent-Length: 0\r\n") {
			t.Errorf("%s is answered with\n%s", path, head)
		}
		c.expectClosed()
	}
	broken("/panic")
	n.log.mu.Lock()
	n.log.panics = true
	n.log.mu.Unlock()
	broken("/a")
	n.log.mu.Lock()
	n.log.panics = false
	n.log.mu.Unlock()
	if head := other.send(request("GET", "/a")).readHead(); !strings.HasPrefix(head, "HTTP/1.1 302 ") {
		t.Errorf("another connection gets\n%s", head)
	}
	if got := n.metric("turnout_redirect_panics_total"); got != 2 {
		t.Errorf("%v panics were counted, want 2", got)
	}
}

func TestMissBudget(t *testing.T) {
	var second atomic.Int64
	second.Store(1_800_000_000)
	n := start(t, redirect.Options{MissBudget: 3, Now: func() time.Time { return time.Unix(second.Load(), 0) }}, newLink("a", "https://t.example/"))
	c := n.dial()
	check := func(path, status string) {
		t.Helper()
		if res, _ := c.send(request("GET", path)).readResponse("GET"); !strings.HasPrefix(res.Status, status) {
			t.Errorf("%s: %s", path, res.Status)
		}
	}
	for range 10 {
		check("/none", "404 ")
	}
	check("/a", "302 ") // the budget does not apply to clicks
	second.Add(1)
	for range 2 {
		check("/none", "404 ")
	}
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	if err := n.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	var single, counted, clicks uint64
	for _, k := range n.log.take() {
		switch {
		case k.Kind == click.KindMiss && k.Count > 1:
			counted += k.Count
			if k.Status != 404 || len(k.ID) == 0 {
				t.Errorf("common record %+v", k)
			}
		case k.Kind == click.KindMiss:
			single++
		default:
			clicks++
		}
	}
	if single != 5 || counted != 7 || clicks != 1 {
		t.Errorf("%d misses with a record, %d without, %d clicks; want 5, 7, 1", single, counted, clicks)
	}
}

func TestReadiness(t *testing.T) {
	var ready atomic.Pointer[error]
	n := start(t, redirect.Options{
		Ready: func() error {
			if err := ready.Load(); err != nil {
				return *err
			}
			return nil
		},
		Stale: func(limit time.Duration) error {
			if limit < 40*time.Second {
				return errors.New("no word for 40s")
			}
			return nil
		},
	})
	check := func(target string, status int, body string) {
		t.Helper()
		if res, got := n.do("GET", target); res.StatusCode != status || got != body {
			t.Errorf("%s: %d %q, want %d %q", target, res.StatusCode, got, status, body)
		}
	}
	check("/_/readyz", 200, "ok\n")
	check("/_/readyz?max_stale=1m", 200, "ok\n")
	check("/_/readyz?x=y&max_stale=30s", 503, "no word for 40s\n")
	check("/_/readyz?max_stale=soon", 400, "max_stale \"soon\" is not a duration such as 30s\n")
	check("/_/readyz?max_stale=-1s", 400, "max_stale \"-1s\" is not a duration such as 30s\n")
	full := errors.New("the log is full")
	ready.Store(&full)
	check("/_/readyz", 503, "the log is full\n")
	n.SetDraining(true)
	check("/_/readyz", 503, "draining\n")
	if c := n.dial().send(request("GET", "/none")); !strings.Contains(c.readHead(), "\r\nConnection: close\r\n") {
		t.Error("a draining node keeps its connections")
	}
	check("/_/healthz", 200, "ok\n")
	n.SetDraining(false)
	ready.Store(nil)
	check("/_/readyz", 200, "ok\n")
}

func TestMetrics(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/"))
	n.get("/a")
	n.get("/none")
	n.get("/_/healthz")
	n.dial().send(request("GET", "ftp://h/a")).readHead()
	problems, err := testutil.CollectAndLint(n)
	if err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
	want := `
# HELP turnout_redirect_requests_total Answers to visitors, by kind of click (none: not recorded) and status.
# TYPE turnout_redirect_requests_total counter
turnout_redirect_requests_total{kind="click",status="302"} 1
turnout_redirect_requests_total{kind="miss",status="404"} 1
turnout_redirect_requests_total{kind="none",status="200"} 1
turnout_redirect_requests_total{kind="none",status="400"} 1
`
	if err := testutil.CollectAndCompare(n, strings.NewReader(want), "turnout_redirect_requests_total"); err != nil {
		t.Error(err)
	}
	if got := n.metric("turnout_redirect_bad_requests_total", "target"); got != 1 {
		t.Errorf("%v bad targets were counted, want 1", got)
	}
	if got := n.metric("turnout_redirect_connections_total"); got != 4 {
		t.Errorf("%v connections were counted, want 4", got)
	}
	testwait.True(t, "connections are closed", func() bool { return n.metric("turnout_redirect_open_connections") == 0 })
}

// metric returns the value of the counter or gauge with the given name and label values, or 0 if
// there is none.
func (n *node) metric(name string, labels ...string) float64 {
	n.t.Helper()
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(n.Server)
	families, err := r.Gather()
	if err != nil {
		n.t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
	metrics:
		for _, m := range f.Metric {
			for i, want := range labels {
				if m.Label[i].GetValue() != want {
					continue metrics
				}
			}
			return m.GetCounter().GetValue() + m.GetGauge().GetValue() + float64(m.GetHistogram().GetSampleCount())
		}
	}
	return 0
}

func TestOptionsAreChecked(t *testing.T) {
	for name, o := range map[string]redirect.Options{
		"on log failure": {Policy: 9},
		"ip privacy":     {IPPrivacy: 9},
		"a key":          {IPPrivacy: 2},
		"read buffer":    {ReadBufferSize: 10},
		"read timeout":   {ReadTimeout: -1},
		"PROXY protocol": {ProxyProtocol: true},
		"cf-ipcountry":   {CountryHeader: "CF-IPCountry"},
		"cf country":     {CountryHeader: "CF Country", TrustedProxies: loopback},
		"miss budget":    {MissBudget: 1 << 30},
	} {
		if _, err := redirect.New(o, table.New(), &memoryLog{}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, p := range []redirect.Policy{redirect.PolicyServe, redirect.PolicyRefuse} {
		if got, err := redirect.ParsePolicy(p.String()); err != nil || got != p {
			t.Errorf("ParsePolicy(%q) = %v, %v", p.String(), got, err)
		}
	}
	if _, err := redirect.ParsePolicy("drop"); err == nil {
		t.Error("an unknown policy was taken")
	}
}
