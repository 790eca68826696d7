package redirect_test

import (
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"turnout/internal/testwait"
	"turnout/raftstore/table"
	"turnout/redirect"
)

// startPausable starts a server with a single loop. The returned pause function blocks the loop
// while it calls send, so that the loop then finds all the requests ready at once.
func startPausable(t *testing.T) (n *node, pause func(send func())) {
	procs := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(procs) })
	n = &node{t: t, table: table.New(), log: &memoryLog{}}
	n.put(newLink("a", "https://t.example/{query.q}?"+strings.Repeat("x", 300)))
	n.put(newLink("hold", "https://t.example/"))
	entered, release := make(chan struct{}), make(chan struct{})
	n.startWith(redirect.Options{}, panickingLookup{func(host, path []byte, m *table.Match) bool {
		switch string(path) {
		case "/hold":
			entered <- struct{}{}
			<-release
		case "/panic":
			panic("planted")
		}
		return n.table.Find(host, path, m)
	}}, n.log)
	holder := n.dialLoop()
	return n, func(send func()) {
		holder.send(request("GET", "/hold"))
		<-entered
		send()
		release <- struct{}{}
		holder.readHead()
	}
}

// A panickingLookup panics when it is asked to prefetch /panic.
type panickingLookup struct{ lookupFunc }

func (panickingLookup) Preload(guesses []table.Hint) {
	for _, g := range guesses {
		if string(g.Path) == "/panic" {
			panic("planted")
		}
	}
}

// dialLoop returns a connection that is registered with a loop.
func (n *node) dialLoop() *client {
	c := n.dial()
	for range 2 { // the accepting goroutine may serve the first
		c.send(request("GET", "/a")).readHead()
	}
	return c
}

// Each client must get its own responses, in order, regardless of the other requests in the batch.
func TestBatchKeepsResponsesSeparate(t *testing.T) {
	n, pause := startPausable(t)
	const visitors = 70 // more than two batches
	var clients [visitors]*client
	for i := range clients {
		clients[i] = n.dialLoop()
	}
	// The responses to 60 requests exceed flushThreshold.
	requests := func(visitor int) int { return []int{1, 150, 2, 60, 1}[visitor%5] }
	pause(func() {
		for i, c := range clients {
			var all strings.Builder
			for k := range requests(i) {
				all.WriteString(request("GET", fmt.Sprintf("/a?q=%d-%d", i, k)))
			}
			switch i % 7 {
			case 1:
				all.WriteString(request("HEAD", "/a?q=odd"))
			case 2:
				all.WriteString(request("GET", "/panic"))
			}
			c.send(all.String())
			if i%3 == 0 {
				if err := c.Conn.(*net.TCPConn).CloseWrite(); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
	for i, c := range clients {
		var want []string
		for k := range requests(i) {
			want = append(want, fmt.Sprintf("\r\nLocation: https://t.example/%d-%d?", i, k))
		}
		switch i % 7 {
		case 1:
			want = append(want, "\r\nLocation: https://t.example/odd?")
		case 2:
			want = append(want, "HTTP/1.1 500 ")
		}
		for _, want := range want {
			if head := c.readHead(); !strings.Contains(head, want) {
				t.Fatalf("visitor %d gets %.150q, want %q in it", i, head, want)
			}
		}
		if i%3 == 0 {
			c.expectClosed()
		}
	}
}

// A panic while prefetching must not affect the other requests of the batch.
func TestPanicInPrefetch(t *testing.T) {
	n, pause := startPausable(t)
	bad, good := n.dialLoop(), n.dialLoop()
	pause(func() {
		bad.send(request("GET", "/panic"))
		good.send(request("GET", "/a"))
	})
	if bad, good := bad.readHead(), good.readHead(); !strings.HasPrefix(bad, "HTTP/1.1 500 ") || !strings.HasPrefix(good, "HTTP/1.1 302 ") {
		t.Errorf("the visitors get %.20q and %.20q", bad, good)
	}
}

// A closed socket that is still open in another process causes a stale event for the connection
// that reuses its slot. That connection must still be served correctly.
func TestTwoEventsForOneSlot(t *testing.T) {
	n, pause := startPausable(t)
	gone := n.dialLoop()
	defer unix.Close(dupServerSocket(t, gone))
	gone.send(request("GET", "/a", "Connection: close")).readHead()
	testwait.True(t, "the connection is closed", func() bool { return n.metric("turnout_redirect_open_connections") == 1 })
	successor := n.dialLoop()
	pause(func() {
		gone.Close()
		if err := successor.send(request("GET", "/a?q=heir")).Conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
	})
	if head := successor.readHead(); !strings.Contains(head, "https://t.example/heir?") {
		t.Errorf("the visitor gets %q", head)
	}
}
