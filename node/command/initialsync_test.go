package command

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"turnout/scripts/freeport"
)

// TestReadyHasAllLinks: a node that joins, or was away, is not ready before it answers what
// was written without it.
func TestReadyHasAllLinks(t *testing.T) {
	t.Setenv("TURNOUT_TOKEN", "")
	a := startNodeIn(t, newDir(t), "--node-id", "a")
	join := []string{"--node-id", "r", "--join", a.Cluster, "--join-token", a.joinToken(1), "--role", "replica"}
	dir := newDir(t)
	for round := range 4 {
		last := fmt.Sprintf("late-%d", round)
		a.call(http.StatusCreated, "PUT", "/v1/links/"+last, `{"target":"https://x.example/`+last+`"}`)
		r := startNodeIn(t, dir, join...)
		r.waitFor("readiness", r.ready)
		r.wantLink(last)
		r.stop()
	}
}

// TestStoppedOnItsWay: a node that was stopped while it got its first links is not ready
// with a part of them, however long nobody gives it the others.
func TestStoppedOnItsWay(t *testing.T) {
	t.Setenv("TURNOUT_TOKEN", "")
	a := startNodeIn(t, newDir(t), "--node-id", "a")
	var links strings.Builder
	for i := range 8000 {
		fmt.Fprintf(&links, `{"slug":"l%d","target":"https://x.example/l%[1]d","note":%q}`+"\n", i, strings.Repeat("y", 900))
	}
	a.call(http.StatusOK, "POST", "/v1/import", links.String())
	w := newWire(t, 5<<20) // the first request has 64 entries of the log, each with up to 64 KiB of links
	r := startNodeIn(t, newDir(t), "--node-id", "r", "--cluster", w.to, "--advertise", w.at(), "--join", a.Cluster, "--join-token", a.joinToken(1), "--role", "replica")
	r.waitFor("a part of the links", func() bool { return w.spent() && r.answers("l0") })
	r.stop()
	a.stop()
	r = startNodeIn(t, r.dir, "--cluster", w.to, "--advertise", w.at())
	if got := r.call(http.StatusServiceUnavailable, "GET", "/readyz?max_stale=1h", ""); !strings.Contains(got, "no contact with a leader since this node started") {
		t.Errorf("readiness of a node that has not heard of a leader: %s", got)
	}
	// A member that comes back waits for 5 s at most; one that has never had all links waits on.
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for began := time.Now(); time.Since(began) < 6*time.Second; <-look.C {
		if r.ready() {
			t.Fatalf("it is ready after %s, with nobody to say what there is", time.Since(began))
		}
	}
	w.left.Store(1 << 40)
	startNodeIn(t, a.dir, "--cluster", a.Cluster)
	r.waitFor("readiness", r.ready)
	r.wantLink("l7999")
}

// A wire leads to an address, and carries only so many bytes there.
type wire struct {
	net.Listener
	to   string
	left atomic.Int64
}

func newWire(t *testing.T, bytes int64) *wire {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &wire{Listener: l, to: freeport.Address()}
	t.Cleanup(func() { w.Close() })
	w.left.Store(bytes)
	go func() {
		for {
			from, err := w.Accept()
			if err != nil {
				return
			}
			go w.carry(from)
		}
	}()
	return w
}

func (w *wire) at() string  { return w.Addr().String() }
func (w *wire) spent() bool { return w.left.Load() < 0 }

func (w *wire) carry(from net.Conn) {
	defer from.Close()
	to, err := net.Dial("tcp", w.to)
	if err != nil {
		return
	}
	defer to.Close()
	go func() { _, _ = io.Copy(from, to) }()
	for b := make([]byte, 4<<10); ; {
		n, err := from.Read(b)
		if err != nil || w.left.Add(-int64(n)) < 0 {
			return
		}
		if _, err := to.Write(b[:n]); err != nil {
			return
		}
	}
}

// ready says whether the node wants visitors.
func (n *realNode) ready() bool {
	answer, err := http.Get("http://" + n.Listen + "/_/readyz")
	if err != nil {
		return false
	}
	answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}
