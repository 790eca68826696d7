package admin_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/clicklog/stats"
	"turnout/raftstore"
)

func TestStatsRange(t *testing.T) {
	a := newTestServer(t)
	a.addLink("go/deal", "https://e.com/")
	hour := testTime.Truncate(time.Hour)
	day := testTime.Truncate(24 * time.Hour)
	at := func(t time.Time) string { return t.Format("2006-01-02T15:04:05Z07:00") }
	for query, want := range map[string]string{
		"":                                   at(hour.AddDate(0, 0, -400)) + " by total",
		"step=total":                         at(hour.AddDate(0, 0, -400)) + " by total",
		"step=hour":                          at(hour.Add(-24*time.Hour)) + " by hour",
		"step=day":                           at(day.AddDate(0, 0, -30)) + " by day",
		"since=36h":                          at(hour.Add(-36*time.Hour)) + " by total",
		"since=7d&step=day":                  at(day.AddDate(0, 0, -7)) + " by day",
		"since=9999d":                        at(hour.AddDate(0, 0, -400)) + " by total",
		"since=" + at(day) + "&step=day":     at(day) + " by day",
		"since=" + day.Format(time.DateOnly): at(day) + " by total",
		"since=" + day.Add(-time.Hour).Format("2006-01-02+15:04"):                                                            at(day.Add(-time.Hour)) + " by total",
		"since=" + strings.ReplaceAll(day.Add(90*time.Minute).In(time.FixedZone("", 3600)).Format(time.RFC3339), "+", "%2B"): at(day.Add(time.Hour)) + " by total",
	} {
		a.stats.queries = nil
		a.do(call{method: "GET", path: "/v1/stats/links/go/deal?" + query}).want(t, 200, "")
		if got := fmt.Sprint(a.stats.queries); got != "[go/deal since "+want+"]" {
			t.Errorf("%q: got %s, want since %s", query, got, want)
		}
	}
	for query, value := range map[string]string{
		"step=week":                            "week",
		"step=hour&since=42d":                  "42d",
		"since=-1h":                            "-1h",
		"since=0d":                             "0d",
		"since=yesterday":                      "yesterday",
		"since=2026-11-31":                     "2026-11-31",
		"since=2999-11-20":                     "2999-11-20",
		"since=99999999d":                      "99999999d",
		"since=" + at(testTime.Add(time.Hour)): at(testTime.Add(time.Hour)),
	} {
		got := a.do(call{method: "GET", path: "/v1/stats/links/go/deal?" + query}).want(t, 400, "bad-parameter")
		var p struct{ Value string }
		got.json(t, &p)
		if p.Value != value {
			t.Errorf("%q: the problem names %q: %s", query, p.Value, got.body)
		}
	}
	a.do(call{method: "GET", path: "/v1/stats/links/nothing"}).want(t, 404, "not-found")
}

// The stats of a deleted link can be read by its number, which no other link reuses.
func TestStatsOfALinkThatIsGone(t *testing.T) {
	a := newTestServer(t)
	live := a.addLink("go/deal", "https://e.com/")
	live.Number = 5
	if _, err := a.store.Put(t.Context(), live, raftstore.Precondition{}); err != nil {
		t.Fatal(err)
	}
	var v api.LinkStats
	a.do(call{method: "GET", path: "/v1/stats/links/go/deal?number=5"}).want(t, 200, "").json(t, &v)
	if v.Number != 5 || len(a.stats.links) != 1 || a.stats.links[0].NamedSince.After(testTime) {
		t.Errorf("one that is there: got %+v, asked about %+v", v, a.stats.links)
	}
	for _, path := range []string{"go/gone", "go/deal"} { // another link may have taken the slug
		a.stats.links = nil
		a.do(call{method: "GET", path: "/v1/stats/links/" + path + "?number=77"}).want(t, 200, "").json(t, &v)
		if v.Number != 77 || v.Slug != path || len(a.stats.links) != 1 || a.stats.links[0].Number != 77 || !a.stats.links[0].NamedSince.After(testTime) {
			t.Errorf("%s: got %+v, asked about %+v", path, v, a.stats.links)
		}
	}
	for _, text := range []string{"0", "-1", "x", "18446744073709551616"} {
		a.do(call{method: "GET", path: "/v1/stats/links/go/deal?number=" + text}).want(t, 400, "bad-parameter")
	}
}

func TestStatsOfAllNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b", "c")
	c.nodes["a"].addLink("go/deal", "https://e.com/")
	ask := func() (v api.LinkStats) {
		t.Helper()
		c.do("b", call{method: "GET", path: "/v1/stats/links/go/deal?step=hour&since=2h"}).want(t, 200, "").json(t, &v)
		return v
	}
	v := ask()
	if v.Total.Clicks != 9 || len(v.Nodes) != 3 || len(v.Steps) != 1 || len(v.MissingNodes) != 0 || v.Slug != "go/deal" {
		t.Errorf("got %+v", v)
	}
	if a, b := c.nodes["a"].stats.queries, c.nodes["b"].stats.queries; len(a) != 1 || fmt.Sprint(a) != fmt.Sprint(b) {
		t.Errorf("one node was asked %v, the other %v", a, b)
	}
	c.fail("a", errors.New("gone"))
	c.nodes["c"].stats.result = &stats.Result{Format: 9}
	if v = ask(); v.Total.Clicks != 3 || fmt.Sprint(v.MissingNodes) != "[a c]" {
		t.Errorf("got %+v", v)
	}
	c.fail("a", nil)
	c.nodes["c"].stats.fail = errors.New("damaged page")
	if v = ask(); v.Total.Clicks != 6 || fmt.Sprint(v.MissingNodes) != "[c]" {
		t.Errorf("got %+v", v)
	}
	c.nodes["b"].stats.fail = errors.New("damaged page")
	c.do("b", call{method: "GET", path: "/v1/stats/links/go/deal"}).want(t, 500, "internal")
}
