package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"turnout/raftstore"
	"turnout/sales/salesapi"
)

// fakePostbacks lists three postbacks for a node, one minute apart.
type fakePostbacks struct{ node string }

func (p *fakePostbacks) List(f salesapi.PostbackFilter) (list []salesapi.PostbackRecord, err error) {
	for i := range min(3, f.Limit) {
		at := testTime.Add(-time.Duration(i) * time.Minute)
		list = append(list, salesapi.PostbackRecord{ID: fmt.Sprintf("%s.%d", p.node, i), Node: p.node, Time: at, Result: "refused", ClickID: f.ClickID})
	}
	return list, nil
}

func (*fakePostbacks) HandOver(context.Context, string) error { return nil }

func (p *fakePostbacks) Retry(id string) (salesapi.PostbackRecord, error) {
	if strings.HasSuffix(id, ".9") {
		return salesapi.PostbackRecord{}, fmt.Errorf("%w: there is none", salesapi.ErrNotRetryable)
	}
	return salesapi.PostbackRecord{ID: p.node + ".4", Node: p.node, Time: testTime, Result: "booked", RetryOf: id}, nil
}

func TestPostbacksOfAllNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b", "c")
	ask := func(query string) string {
		var v struct {
			Postbacks []salesapi.PostbackRecord
			Missing   []string `json:"missing_nodes"`
		}
		c.do("a", call{method: "GET", path: "/v1/postbacks" + query}).want(t, 200, "").json(t, &v)
		var ids []string
		for _, p := range v.Postbacks {
			ids = append(ids, p.ID)
		}
		return fmt.Sprint(ids, v.Missing)
	}
	for query, want := range map[string]string{
		"?limit=4": "[a.0 b.0 c.0 a.1] []", "?node=all&limit=1": "[a.0] []", "?node=b": "[b.0 b.1 b.2] []", "?node=a&since=7d": "[a.0 a.1 a.2] []",
	} {
		if got := ask(query); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
	if got := c.do("a", call{method: "GET", path: "/v1/postbacks?limit=9&click_id=" + knownID}).want(t, 200, ""); strings.Count(got.body, `"link":{"domain":"*","match":"prefix","slug":"go/*"}`) != 9 {
		t.Errorf("not each names the link of its click: %s", got.body)
	}
	retry := call{method: "POST", path: "/v1/postbacks/c.1/retry"}
	if got := c.do("a", retry).want(t, 200, ""); !strings.Contains(got.body, `"id":"c.4"`) {
		t.Errorf("what c has is sent again by another node: %s", got.body)
	}
	c.do("a", call{method: "POST", path: "/v1/postbacks/c.9/retry"}).want(t, 404, "not-found")
	c.do("a", call{method: "POST", path: "/v1/postbacks/d.1/retry"}).want(t, 404, "not-found")
	c.do("a", call{method: "GET", path: "/v1/postbacks?result=lost"}).want(t, 400, "bad-parameter")
	c.fail("b", raftstore.ErrNoLeader)
	if got := ask("?limit=2"); got != "[a.0 c.0] [b]" {
		t.Errorf("without b: %s", got)
	}
}
