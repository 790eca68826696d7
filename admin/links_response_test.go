package admin_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/raftstore/state/limits"
	"turnout/redirect/explain"
)

// fakeLimits returns the same state for every link.
type fakeLimits struct {
	unknown bool
	state   limits.LimitState
	awaited atomic.Int64
	block   bool // AwaitLeases blocks until its context is done
}

func (l *fakeLimits) LimitState(uint64) (limits.LimitState, bool, error) {
	return l.state, !l.unknown, nil
}

func (l *fakeLimits) AwaitLeases(ctx context.Context) {
	l.awaited.Add(1)
	if l.block {
		<-ctx.Done()
	}
}

func TestLimitOfALink(t *testing.T) {
	a := newTestServer(t)
	a.limits.state = limits.LimitState{
		Max: 10, Used: 3, Leased: 2, Forfeited: 1, Left: 4,
		Nodes: []limits.LeaseState{{Node: "a", Used: 3, Leased: 2}},
	}
	a.put("/v1/links/plain", `{"target":"https://example.com/"}`).want(t, 201, "")
	if n := a.limits.awaited.Load(); n != 0 {
		t.Errorf("for a link without a limit, leases were waited for %d times", n)
	}
	a.put("/v1/links/x", `{"target":"https://example.com/","max_clicks":10}`).want(t, 201, "")
	a.post("/v1/links", `{"slug":"y","target":"https://example.com/","max_clicks":10}`).want(t, 201, "")
	a.do(call{method: "PATCH", path: "/v1/links/plain", body: `{"max_clicks":10,"limit":{"used":99}}`}).want(t, 200, "")
	if n := a.limits.awaited.Load(); n != 3 {
		t.Errorf("leases were waited for %d times, want once for each limit that was written", n)
	}
	got := a.get("/v1/links/x").want(t, 200, "")
	const limit = `"limit":{"used":3,"leased":2,"forfeited":1,"left":4,"nodes":[{"node":"a","used":3,"leased":2}]}}`
	if !strings.HasSuffix(strings.TrimSpace(got.body), limit) {
		t.Errorf("read as %s, want …%s", got.body, limit)
	}

	// What was read can be written, and what is counted is no part of the revision.
	a.put("/v1/links/x", got.body).want(t, 200, "")
	newer := map[string]string{"If-None-Match": "*"}
	a.do(call{method: "GET", path: "/v1/links/x", header: newer}).want(t, 200, "")
	a.put("/v1/links/plain", `{"target":"https://example.com/"}`).want(t, 200, "")
	a.do(call{method: "GET", path: "/v1/links/plain", header: newer}).want(t, 304, "")
	a.limits.unknown = true
	if got := a.get("/v1/links/x").want(t, 200, ""); strings.Contains(got.body, `"limit"`) {
		t.Errorf("an unknown limit is answered: %s", got.body)
	}
}

// Imported click limits are usable immediately on the node that received the import.
func TestImportAwaitsLeases(t *testing.T) {
	const file = `{"slug":"x","target":"https://example.com/","max_clicks":10,"limit":{"used":3}}`
	for query, want := range map[string]int64{"": 1, "&strict=true": 1, "&mode=replace": 1, "&dry_run=true": 0} {
		a := newTestServer(t)
		a.importFile("format=ndjson"+query, file).want(t, 200, "")
		if n := a.limits.awaited.Load(); n != want {
			t.Errorf("%q: leases were waited for %d times, want %d", query, n, want)
		}
	}
	c := newFakeCluster(t, "a", "b")
	got, err := c.nodes["b"].sendAs(rootOf("b"), "/v1/import?format=ndjson", strings.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	got.want(t, 200, "")
	if a, b := c.nodes["a"].limits.awaited.Load(), c.nodes["b"].limits.awaited.Load(); a != 0 || b != 1 {
		t.Errorf("called on b, a waited for leases %d times and b %d times", a, b)
	}
}

// A node that cannot determine countries adds a notice to links whose rules use them, on writes,
// reads and explanations.
func TestMissingFieldNotices(t *testing.T) {
	a := newTestServer(t, func(o *options) {
		o.MissingFields = func() map[string]string {
			return map[string]string{"country": "choose a database", "asn": "add a database"}
		}
	})
	const end = ": choose a database"
	for _, tt := range []struct {
		name, link string
		want       []string
	}{
		{"no rules", ``, nil},
		{"a rule by device", `,"rules":[{"when":{"device":["mobile"]},"target":"https://m.example/"}]`, nil},
		{"a rule by region", `,"rules":[{"when":{"region":["US-CA"]},"target":"https://m.example/"}]`, nil},
		{"a rule by country", `,"max_clicks":10,"rules":[{"when":{"country":["DE"]},"target":"https://de.example/"}]`,
			[]string{"Turnout can't detect visitors' countries, so none of this link's rules can match" + end}},
		{"also one by device", `,"rules":[{"when":{"country":["DE"]},"target":"https://de.example/"},{"when":{"device":["mobile"]},"target":"https://m.example/"}]`,
			[]string{"Turnout can't detect visitors' countries, so rules by country don't work" + end}},
		{"one from elsewhere", `,"rules":[{"when":{"not":{"country":["DE"]}},"target":"https://world.example/"}]`,
			[]string{"Turnout can't detect visitors' countries, so rules by country don't work" + end}},
		{"a split", `,"rules":[{"when":{"asn":[3320]},"target":"https://t.example/"}],"split":[{"target":"https://a.example/","weight":1},{"target":"https://b.example/","weight":1}]`,
			[]string{"Turnout can't detect visitors' networks, so rules by network don't work: add a database"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			body := `{"slug":"a","target":"https://e.example/"` + tt.link + `}`
			written := a.put("/v1/links/a", body)
			for how, res := range map[string]result{"written": written, "read": a.get("/v1/links/a")} {
				var got struct{ Notices []string }
				res.json(t, &got)
				if diff := cmp.Diff(tt.want, got.Notices); diff != "" {
					t.Errorf("%s (-want +got):\n%s", how, diff)
				}
			}
			a.put("/v1/links/a", written.body).want(t, 200, "")
			want := append([]string{}, tt.want...)
			var got explain.Explanation
			a.get("/v1/explain?url=https://go.example.com/a&country=DE").want(t, 200, "").json(t, &got)
			if diff := cmp.Diff(want, got.Notices); diff != "" {
				t.Errorf("explained (-want +got):\n%s", diff)
			}
			a.put("/v1/links/a", `{"target":"https://e.example/"}`).want(t, 200, "")
			a.post("/v1/explain?url=https://go.example.com/a&country=DE", `{"link":`+body+`}`).want(t, 200, "").json(t, &got)
			if diff := cmp.Diff(want, got.Notices); diff != "" {
				t.Errorf("tried (-want +got):\n%s", diff)
			}
		})
	}
	if body := newTestServer(t).put("/v1/links/a", `{"target":"https://e.example/","rules":[{"when":{"country":["DE"]},"target":"https://de.example/"}]}`).body; strings.Contains(body, "notices") {
		t.Errorf("a node that tells countries answers %s", body)
	}
}
