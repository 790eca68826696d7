package erasures

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/module/moduletest"
)

// A cluster applies commands for the nodes "a" and "b", after encoding and decoding them.
type cluster struct {
	*Erasures
	t      *testing.T
	state  *moduletest.State
	now    time.Time
	erased []string // click IDs of the last call of the erase function

	unmatched []uint64 // fingerprints that have been erased
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, state: moduletest.New(t, Bucket), now: time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)}
	c.state.Members = []string{"a", "b"}
	c.Erasures = New(c.state, func(_ *module.Tx, ids []string) error { c.erased = ids; return nil },
		func(_ *module.Tx, _ uint64, fingerprints []uint64) error {
			c.unmatched = append(c.unmatched, fingerprints...)
			return nil
		})
	return c
}

func apply[C interface {
	module.Command
	Apply(*Erasures, *module.Tx, module.Stamp) (module.Result, error)
}](c *cluster, command C, decode func(*record.Decoder) (C, error)) error {
	c.t.Helper()
	d := record.Decode(command.AppendBody(nil))
	decoded, err := decode(&d)
	if err != nil {
		c.t.Fatal(err)
	}
	return c.state.Apply(c.now, func(tx *module.Tx, at module.Stamp) (module.Result, error) {
		return decoded.Apply(c.Erasures, tx, at)
	}).Refusal
}

func (c *cluster) create(id string) {
	c.t.Helper()
	if err := apply(c, Create{node: "a", id: id, subject: Subject{Visitors: []string{"secret-visitor"}}, clickIDs: []string{"secret-1"}}, DecodeCreate); err != nil {
		c.t.Fatal(err)
	}
}

// finish reports that the nodes have finished the current stage of an order, and checks the stage
// that follows. more is added to each node's counts.
func (c *cluster) finish(id string, more Counts, want Stage, nodes ...string) *Order {
	c.t.Helper()
	o := c.order(id)
	for _, node := range nodes {
		p := o.Nodes[node]
		p.Round = o.Round
		if o.Stage == Purging {
			p.Purged = o.Index
		}
		p.Add(more)
		if err := apply(c, Report{node: node, id: id, progress: p}, DecodeReport); err != nil {
			c.t.Fatal(err)
		}
	}
	if o = c.order(id); o.Stage != want {
		c.t.Fatalf("after %v have finished, the stage is %s, want %s", nodes, o.Stage, want)
	}
	return o
}

func (c *cluster) order(id string) *Order {
	c.t.Helper()
	o, err := c.ErasureOrder(id)
	if err != nil {
		c.t.Fatal(err)
	}
	return o
}

func (c *cluster) records() (list []record.Sealed) {
	c.t.Helper()
	if err := c.state.View(func(tx *bbolt.Tx) error {
		return bucketOf(tx).ForEach(func(k, v []byte) error {
			list = append(list, record.Sealed{Key: bytes.Clone(k), Value: bytes.Clone(v)})
			return Check(k, v[4:])
		})
	}); err != nil {
		c.t.Fatal(err)
	}
	return list
}

func TestOrderWaitsForEveryMemberAndForgetsThePerson(t *testing.T) {
	c := newCluster(t)
	c.create("1")
	c.finish("1", Counts{Clicks: 1}, Erasing, "a")

	// Node b finds another click, so node a must look for that click's conversions.
	if err := apply(c, AddClicks{node: "b", id: "1", clicks: []Click{{ID: "secret-2", Node: "b", Visitor: 9}}}, DecodeAddClicks); err != nil {
		t.Fatal(err)
	}
	c.finish("1", Counts{}, Erasing, "b")
	if diff := cmp.Diff([]string{"secret-1", "secret-2"}, c.erased); diff != "" {
		t.Errorf("clicks erased from the replicated state (-want +got):\n%s", diff)
	}
	if got, err := c.ClicksBeingErased([]string{"secret", "secret-2", "other"}); err != nil || !cmp.Equal(got, []string{"secret-2"}) {
		t.Errorf("ClicksBeingErased = %q, %v; want secret-2", got, err)
	}
	c.finish("1", Counts{}, Verifying, "a")

	// A round in which something turns up is repeated, and a new member must take part.
	c.finish("1", Counts{Copied: 1}, Verifying, "a", "b")
	c.state.Members = []string{"a", "b", "c"}
	c.finish("1", Counts{}, Verifying, "a", "b")
	c.finish("1", Counts{}, Purging, "c")
	for _, r := range c.records() {
		if bytes.Contains(append(r.Key, r.Value...), []byte("secret")) {
			t.Errorf("record %q still identifies the person: %q", r.Key, r.Value)
		}
	}

	// A removed node is no longer waited for.
	c.finish("1", Counts{}, Purging, "a", "c")
	c.state.Members = []string{"a", "c"}
	o := c.finish("1", Counts{}, Complete, "a")
	if want := (Counts{Clicks: 1, Copied: 1}); o.Nodes["a"].Counts != want || o.Finished("b") {
		t.Errorf("the receipt has %+v, want %+v for a, and b unfinished", o.Nodes, want)
	}
	if open, err := c.ErasureOrders(false); err != nil || len(open) != 0 {
		t.Errorf("open orders: %+v, %v; want none", open, err)
	}

	c.now = c.now.Add(ReceiptRetention + time.Hour)
	c.create("2")
	if _, err := c.ErasureOrder("1"); !errors.Is(err, module.ErrNotFound) {
		t.Errorf("the expired receipt: got %v, want ErrNotFound", err)
	}
}

func TestRestoredOrderStartsOver(t *testing.T) {
	old, restored := newCluster(t), newCluster(t)
	old.create("1")
	old.finish("1", Counts{}, Verifying, "a", "b")
	restored.state.Apply(old.now, func(tx *module.Tx, at module.Stamp) (module.Result, error) {
		return module.Result{}, Restore(restored.Erasures, tx, old.records(), at)
	})
	if o := restored.order("1"); o.Stage != Erasing || o.Finished("a") || len(o.Visitors) != 1 {
		t.Errorf("got %+v, want the order at its start", o)
	}
	if clicks, err := restored.ErasureClicks("1"); err != nil || len(clicks) != 1 {
		t.Errorf("ErasureClicks = %v, %v; want one", clicks, err)
	}
}

func TestOnlyRecordsThatNoNodeMatchesAreErased(t *testing.T) {
	c := newCluster(t)
	c.create("x")
	for node, unmatched := range map[string][]uint64{"a": {1, 2, 4}, "b": {2, 3, 4}} {
		if len(c.unmatched) > 0 {
			t.Errorf("the records %v were erased before all nodes had reported", c.unmatched)
		}
		if err := apply(c, Report{node: node, id: "x", progress: Progress{Round: 1, Unmatched: unmatched}}, DecodeReport); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff([]uint64{2, 4}, c.unmatched); diff != "" {
		t.Errorf("erased records (-want +got):\n%s", diff)
	}
	for node, p := range c.order("x").Nodes {
		if len(p.Unmatched) > 0 {
			t.Errorf("the order still has the fingerprints of node %s", node)
		}
	}
}
