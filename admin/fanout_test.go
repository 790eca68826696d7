package admin_test

import (
	"errors"
	"fmt"
	"testing"

	"turnout/api"
	"turnout/raftstore"
)

func TestClusterLedger(t *testing.T) {
	c := newFakeCluster(t, "c", "a", "b")
	type ledger struct {
		Nodes []api.Ledger
		Total struct {
			Served, Logged, Unlogged uint64
			Uncertain                [2]uint64
		}
		Missing []string `json:"missing_nodes"`
	}
	var got ledger
	c.do("c", call{method: "GET", path: "/v1/ledger?cluster=true"}).want(t, 200, "").json(t, &got)
	if len(got.Nodes) != 3 || got.Nodes[0].Node != "a" || got.Nodes[2].Node != "c" || got.Total.Served != 12 || got.Total.Logged != 9 || got.Total.Unlogged != 3 || len(got.Missing) != 0 {
		t.Errorf("got %+v", got)
	}
	c.fail("a", errors.New("gone"))
	got = ledger{}
	c.do("c", call{method: "GET", path: "/v1/ledger?cluster=true"}).want(t, 200, "").json(t, &got)
	if len(got.Nodes) != 2 || got.Total.Served != 8 || fmt.Sprint(got.Missing) != "[a]" {
		t.Errorf("got %+v", got)
	}
}

func TestSinksOfOtherNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	var one struct{ Node string }
	c.do("a", call{method: "GET", path: "/v1/sinks?node=b"}).want(t, 200, "").json(t, &one)
	if one.Node != "b" {
		t.Errorf("got the sinks of %q", one.Node)
	}
	var all struct {
		Nodes   []struct{ Node string }
		Missing []string `json:"missing_nodes"`
	}
	c.do("b", call{method: "GET", path: "/v1/sinks?node=all"}).want(t, 200, "").json(t, &all)
	if fmt.Sprint(all.Nodes) != "[{a} {b}]" || len(all.Missing) != 0 {
		t.Errorf("got %+v", all)
	}
	c.do("a", call{method: "GET", path: "/v1/sinks?node=c"}).want(t, 400, "bad-parameter")
	c.fail("b", errors.New("gone"))
	c.do("a", call{method: "GET", path: "/v1/sinks?node=b"}).wantRetry(t, "no-answer")
	c.do("a", call{method: "GET", path: "/v1/sinks?node=all"}).want(t, 200, "").json(t, &all)
	if fmt.Sprint(all.Missing) != "[b]" {
		t.Errorf("got %+v", all)
	}
}

// sinkResultsJSON is the response to a sink operation with node=all.
type sinkResultsJSON struct {
	Nodes   []struct{ Node string }
	Refused []struct {
		Node    string
		Problem struct{ Type string }
	}
	Missing []string `json:"missing_nodes"`
}

func TestChangeSinksOnOtherNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	a, b := c.nodes["a"].sinks, c.nodes["b"].sinks
	tell := func(query, body string) result {
		t.Helper()
		path := "/v1/sinks/warehouse/pause?" + query
		if body != "" {
			path = "/v1/sinks/warehouse/rewind?" + query
		}
		return c.do("a", call{method: "POST", path: path, body: body})
	}
	tell("node=b", "").want(t, 200, "")
	tell("node=b", `{"offset":7}`).want(t, 200, "")
	if got := fmt.Sprint(a.calls, b.calls); got != "[] [pause rewind 7 0001-01-01T00:00:00Z]" {
		t.Errorf("got %s", got)
	}
	tell("node=all", `{"offset":7}`).want(t, 400, "invalid")
	tell("node=all", `{"time":"2026-11-20T00:00:00Z"}`).want(t, 200, "")
	if want := "rewind 0 2026-11-20T00:00:00Z"; len(a.calls)+len(b.calls) != 4 || a.calls[0] != want || b.calls[2] != want {
		t.Errorf("got %v and %v", a.calls, b.calls)
	}
	var got sinkResultsJSON
	b.state = fmt.Errorf("%w: detached", api.ErrSinkState)
	tell("node=all", "").want(t, 200, "").json(t, &got)
	if fmt.Sprint(got) != "{[{a}] [{b {urn:turnout:problem:sink-state}}] []}" {
		t.Errorf("got %v", got)
	}
	a.state = b.state
	tell("node=all", "").want(t, 409, "sink-state")
	tell("node=b", "").want(t, 409, "sink-state")
	c.fail("b", errors.New("gone"))
	tell("node=b", "").want(t, 503, "outcome-unknown")
	got = sinkResultsJSON{}
	tell("node=all", "").want(t, 200, "").json(t, &got)
	if fmt.Sprint(got) != "{[] [{a {urn:turnout:problem:sink-state}}] [b]}" {
		t.Errorf("got %v", got)
	}
	c.fail("b", fmt.Errorf("%w: refused", raftstore.ErrNoLeader))
	tell("node=b", "").wantRetry(t, "no-answer")
}
