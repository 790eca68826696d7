//go:build slow

package redirect_test

import (
	"context"
	"flag"
	"math/rand/v2"
	"net"
	"runtime"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/raftstore/table"
	"turnout/redirect"
)

// A loop without connections sets no timer, but must still enforce the deadline of its next
// connection.
func TestEmptyLoopsAreIdle(t *testing.T) {
	n := start(t, redirect.Options{ReadTimeout: 50 * time.Millisecond}, newLink("a", "https://t.example/"))
	testwait.True(t, "the new loops are idle", func() bool { return n.LoopsIdle() })
	n.dial().expectClosed()
	testwait.True(t, "the loops are idle again", func() bool { return n.LoopsIdle() })
}

// Requests that arrive during shutdown must be served, even if the loop is too busy to read them
// before the grace period ends.
func TestShutdownWithBusyLoop(t *testing.T) {
	grace := time.Nanosecond // expires while the loop is blocked
	if *noFastPath {
		grace = testTimeout // without loops, no connection waits for another
	}
	redirect.SetHeadGrace(t, grace)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // a single loop serves all connections
	n := &node{t: t, log: &memoryLog{}}
	entered, release := make(chan struct{}), make(chan struct{})
	n.startWith(redirect.Options{}, blockingLookup(entered, release), n.log)
	c := n.dial().send(request("GET", "/first"))
	c.readResponse("GET")
	var fresh []*client
	for range 4 {
		fresh = append(fresh, n.dial())
	}
	testwait.True(t, "all connections are accepted", func() bool {
		return n.metric("turnout_redirect_connections_total") == float64(1+len(fresh)) && n.IdleConns() == 1
	})
	c.send(request("GET", "/a"))
	<-entered
	done := make(chan error, 1)
	go func() { done <- n.Shutdown(context.Background()) }()
	testwait.True(t, "the listener is closed", func() bool { return !isListening(n.addr) })
	for _, c := range fresh {
		c.send(request("GET", "/b"))
	}
	close(release)
	for _, c := range append(fresh, c) {
		if res, _ := c.readResponse("GET"); res.StatusCode != 404 {
			t.Errorf("a visitor gets %s", res.Status)
		}
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

var bursts = flag.Int("bursts", 20_000, "number of bursts in TestNoRequestWaitsForAWakeUp")

// Three requests make a loop turn its notifications off. A fourth, which arrives just as the loop turns them on
// again, must be served although nothing else wakes the loop.
func TestNoRequestWaitsForAWakeUp(t *testing.T) {
	n := &node{t: t, table: table.New()}
	n.put(newLink("a", "https://t.example/"))
	var err error
	if n.Server, err = redirect.New(redirect.Options{}, n.table, &discardLog{}); err != nil {
		t.Fatal(err)
	}
	n.DelayDeadlineChecks()
	n.addr = n.serve(n.Serve)
	get := []byte(request("GET", "/a"))
	response := make([]byte, 4096)
	random := rand.New(rand.NewPCG(1, 2))
	var conns [4]net.Conn
	for burst := range *bursts {
		if burst%5000 == 0 { // before the server's limit of requests for a connection
			for i := range conns {
				if conns[i], err = net.Dial("tcp", n.addr); err != nil {
					t.Fatal(err)
				}
				defer conns[i].Close()
			}
		}
		for i, conn := range conns {
			if i == len(conns)-1 {
				for until := time.Now().Add(time.Duration(random.Int64N(60_000))); time.Now().Before(until); {
				}
			}
			if _, err := conn.Write(get); err != nil {
				t.Fatal(err)
			}
		}
		for i, conn := range conns {
			conn.SetReadDeadline(time.Now().Add(testTimeout))
			if _, err := conn.Read(response); err != nil {
				t.Fatalf("burst %d, request %d: %v", burst+1, i+1, err)
			}
		}
	}
}
