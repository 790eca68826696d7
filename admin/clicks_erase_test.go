package admin_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"turnout/api"
	"turnout/raftstore"
)

// Order simulates a cluster with an old member, unless the visitor "upgraded" is requested.
func (c *fakeClicks) Order(_ context.Context, e api.EraseRequest, _ string) (api.EraseReceipt, error) {
	if !slices.Contains(e.Visitors, "upgraded") {
		return api.EraseReceipt{}, raftstore.ErrUpgrade
	}
	return c.Receipt(knownErasure)
}

const knownErasure = "20261120-abcdefgh"

func (c *fakeClicks) Receipt(id string) (api.EraseReceipt, error) {
	if id != knownErasure {
		return api.EraseReceipt{}, raftstore.ErrNotFound
	}
	r := api.NewEraseReceipt(time.Unix(1e9, 0).UTC())
	r.ID, r.State, r.By, r.Due = id, api.ErasurePending, "admin on a", &r.Time
	r.Pending = []api.ErasureTask{{Node: "b", Task: api.TaskErase, Problem: "the disk is full"}}
	return r, nil
}

func (c *fakeClicks) Receipts() ([]api.EraseReceipt, error) {
	r, err := c.Receipt(knownErasure)
	return []api.EraseReceipt{r}, err
}

// Find simulates a click on each node, and a click of node b that node a knows only from its sale.
func (c *fakeClicks) Find(context.Context, api.ClickSearch) ([]api.FoundClick, error) {
	if c.node == "a" {
		return []api.FoundClick{{ID: "old", Node: "a", Time: time.Unix(1, 0)}, {ID: "new", Time: time.Unix(2, 0)}}, nil
	}
	return []api.FoundClick{{ID: "new", Node: c.node, Time: time.Unix(2, 0)}}, nil
}

func TestSearchMergesTheClicksOfAllNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	search := func(body string) string {
		var found api.FoundClicks
		if err := json.Unmarshal([]byte(c.do("a", call{method: "POST", path: "/v1/clicks/search", body: body}).want(t, 200, "").body), &found); err != nil {
			t.Fatal(err)
		}
		text := ""
		for _, click := range found.Clicks {
			text += click.ID + "@" + click.Node + " "
		}
		return fmt.Sprint(text, found.More, found.MissingNodes)
	}
	if got, want := search(`{"text":"me@example.com"}`), "new@b old@a false []"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := search(`{"order":"1","limit":1}`), "new@b true []"; got != want {
		t.Errorf("with a limit: got %q, want %q", got, want)
	}
	c.fail("b", raftstore.ErrNoLeader)
	if got, want := search(`{"ip":"203.0.113.7"}`), "new@ old@a false [b]"; got != want {
		t.Errorf("without b: got %q, want %q", got, want)
	}
	for _, body := range []string{`{}`, `{"text":"me"}`, `{"ip":"203.0.113"}`, `{"order":"1","limit":1001}`} {
		c.do("a", call{method: "POST", path: "/v1/clicks/search", body: body}).want(t, 400, "invalid")
	}
}

// EraseLocal simulates a visitor whose click is on node b and who has a conversion on each node, and a
// second visitor with 30,000 clicks on node a.
func (c *fakeClicks) EraseLocal(_ context.Context, e api.EraseRequest) (done api.EraseResult, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Contains(e.Visitors, "somebody") && c.node == "b" {
		done.Clicks, done.ClickIDs = 1, []string{"click-of-b"}
	}
	if slices.Contains(e.Visitors, "a big office") && c.node == "a" {
		for n := range 30_000 {
			done.ClickIDs = append(done.ClickIDs, fmt.Sprintf("%040d", n))
		}
	}
	if len(e.ClickIDs) == 30_000 {
		done.Conversions = 1
	}
	if slices.Contains(e.ClickIDs, "click-of-b") {
		done.Conversions++
	}
	return done, nil
}
