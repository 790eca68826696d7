//go:build slow

package admin_test

import (
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"turnout/admin/links/importer"
	"turnout/api"
	"turnout/internal/testwait"
	"turnout/raftstore"
)

// Every route works on a follower and gives the same status as on the leader.
func TestEveryRouteOnAFollower(t *testing.T) {
	for _, tt := range routeCases {
		t.Run(tt.method+" "+tt.path, func(t *testing.T) {
			c := newFakeCluster(t, "a", "b")
			c.nodes["b"].addFixtures()
			tt.body = strings.Replace(tt.body, rootToken, rootOf("b"), 1)
			if got := c.do("b", tt.call); got.status != tt.status {
				t.Fatalf("got %d, want %d: %s", got.status, tt.status, got.body)
			}
			pattern, _, err := findRoute(httptest.NewRequest(tt.method, tt.path, nil))
			if err != nil {
				t.Fatal(err)
			}
			if len(c.calls()) == 0 || tt.method == "GET" || !servedByLeader(tt.method, pattern) {
				return // some requests go to all nodes, or to the node that holds a postback
			}
			c.setLeader("b", "")
			c.do("b", tt.call).wantRetry(t, "no-leader")
			c.setLeader("b", "a")
			c.fail("a", fmt.Errorf("%w: connection refused", raftstore.ErrNoLeader))
			c.do("b", tt.call).wantRetry(t, "no-leader")
			c.fail("a", errors.New("connection reset"))
			c.do("b", tt.call).want(t, 503, "outcome-unknown")
		})
	}
}

// A follower streams an upload to the leader without buffering it.
func TestForwardedImportStreams(t *testing.T) {
	t.Parallel()
	c := newFakeCluster(t, "a", "b")
	store := c.nodes["a"].store
	body, file := io.Pipe()
	go func() {
		for i := range importer.MaxBatchLinks {
			fmt.Fprintf(file, `{"slug":"s%d","target":"https://e.com/"}`+"\n", i)
		}
		testwait.True(t, "the leader has written a batch", func() bool { return store.AppliedIndex() > 100 }) // send the rest only after the leader has written a batch
		io.WriteString(file, fileLine)
		file.Close()
	}()
	got, err := c.nodes["b"].sendAs(rootOf("b"), "/v1/import?format=ndjson", body)
	if err != nil {
		t.Fatal(err)
	}
	var res api.ImportResult
	got.want(t, 200, "").json(t, &res)
	if res.Created != importer.MaxBatchLinks+1 || got.header.Get("Turnout-Served-By") != "a" {
		t.Errorf("created %d links on %q", res.Created, got.header.Get("Turnout-Served-By"))
	}
}

// The leader's rejection reaches the client while the client is still sending.
func TestForwardedImportRefused(t *testing.T) {
	t.Parallel()
	c := newFakeCluster(t, "a", "b")
	first, file := io.Pipe()
	done := make(chan error, 1)
	go func() {
		_, err := c.nodes["a"].sendAs(rootOf("a"), "/v1/import?format=ndjson", first)
		done <- err
	}()
	io.WriteString(file, fileLine)
	testwait.True(t, "a second import is refused", func() bool {
		got, err := c.nodes["a"].sendAs(rootOf("a"), "/v1/import?format=ndjson", strings.NewReader(fileLine))
		return err == nil && got.problem() == "busy"
	})
	second, more := io.Pipe()
	defer more.Close()
	got, err := c.nodes["b"].sendAs(rootOf("b"), "/v1/import?format=ndjson", second)
	if err != nil {
		t.Fatal(err)
	}
	got.want(t, 409, "busy")
	file.Close()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// A request does not loop between two nodes that each consider the other the leader.
func TestForwardedOnce(t *testing.T) {
	t.Parallel()
	c := newFakeCluster(t, "a", "b")
	c.setLeader("a", "b")
	c.setLeader("b", "a")
	for _, node := range c.ids {
		before := len(c.calls())
		c.do(node, call{method: "PUT", path: "/v1/links/x", body: jsonLink}).wantRetry(t, "no-leader")
		if n := len(c.calls()) - before; n != 1 {
			t.Errorf("the call was forwarded %d times", n)
		}
	}
}
