package admin_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"turnout/raftstore"
	"turnout/raftstore/link"
)

// If the leader transfers its leadership before writing, as it does before being removed, the
// forwarding node retries on the new leader, which may be itself.
func TestForwardedToTheSuccessor(t *testing.T) {
	for _, next := range []string{"b", "c"} {
		t.Run(next+" leads then", func(t *testing.T) {
			c := newFakeCluster(t, "a", "b", "c")
			store := c.nodes["a"].store
			store.beforePut = func() {
				store.beforePut = func() { store.writeErr = nil }
				store.writeErr = raftstore.ErrNoLeader
				c.setLeader("c", next)
				time.AfterFunc(20*time.Millisecond, func() { c.setLeader("b", next) }) // b learns of the new leader later
			}
			got := c.do("b", call{method: "PUT", path: "/v1/links/x", body: jsonLink}).want(t, 201, "")
			if by := got.header.Get("Turnout-Served-By"); next != "b" && by != next || next == "b" && by != "" {
				t.Errorf("served by %q, want %s", by, next)
			}
		})
	}
}

// A leadership transfer is not retried on the new leader.
func TestTransferIsNotMadeTwice(t *testing.T) {
	for _, node := range []string{"a", "b"} {
		t.Run("asked of "+node, func(t *testing.T) {
			c := newFakeCluster(t, "a", "b", "c")
			a := c.members["a"]
			a.err = raftstore.ErrNoLeader
			a.before = func() {
				for _, id := range c.ids {
					c.setLeader(id, "c")
				}
			}
			c.do(node, call{method: "POST", path: "/v1/cluster/transfer"}).wantRetry(t, "no-leader")
			if calls := c.members["c"].calls; len(calls) > 0 {
				t.Errorf("the new leader was asked for %q", calls)
			}
		})
	}
}

// A deadlineRecorder records the context deadline of each step of a write.
type deadlineRecorder struct {
	wholeStore
	deadlines *[]time.Time
}

func (c deadlineRecorder) record(ctx context.Context) {
	t, _ := ctx.Deadline()
	*c.deadlines = append(*c.deadlines, t)
}

func (c deadlineRecorder) Linearize(ctx context.Context) error {
	c.record(ctx)
	return c.wholeStore.Linearize(ctx)
}

func (c deadlineRecorder) Put(ctx context.Context, l *link.Link, p raftstore.Precondition) (raftstore.PutResult, error) {
	c.record(ctx)
	return c.wholeStore.Put(ctx, l, p)
}

// All steps and retries of a write share one deadline.
func TestOneDeadline(t *testing.T) {
	for _, first := range []string{"a", "b"} {
		t.Run(first+" leads first", func(t *testing.T) {
			c := newFakeCluster(t, "a", "b")
			store := c.nodes["a"].store
			var until []time.Time
			b := newTestServer(t, func(o *options) {
				c.join(o.Store.(*fakeNode), "b")
				by := deadlineRecorder{o.Store, &until}
				o.NodeID, o.AdminTokens, o.Store = "b", fixedAdminTokens{rootOf("b")}, by
				o.Forward = func(ctx context.Context, to raftstore.Member, r *http.Request) (*http.Response, error) {
					by.record(ctx)
					return c.forward(ctx, to, r)
				}
			})
			b.store, c.nodes["b"] = store, b
			path := "/v1/links/x?domain=go.example.com"
			c.do("a", call{method: "PUT", path: path, body: jsonLink}).want(t, 201, "")
			c.setLeader("b", first)
			store.beforePut = func() { // the first node has just lost its leadership
				next := map[string]string{"a": "b", "b": "a"}[first]
				c.setLeader("a", next)
				c.setLeader("b", next)
				store.writeErr = raftstore.ErrNoLeader
				store.beforePut = func() { store.writeErr = nil }
			}
			c.do("b", call{method: "PATCH", path: path, body: `{"target":"https://example.com/new"}`}).want(t, 200, "")
			if len(until) != 3 {
				t.Fatalf("%d steps had a deadline, want those of a call to another node and of two steps here", len(until))
			}
			for _, at := range until {
				if !at.Equal(until[0]) {
					t.Errorf("the steps may take until %v, want one deadline for all", until)
				}
			}
		})
	}
}
