//go:build slow

package node_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// A bound token sees its own links and their data, and nothing about other links, on every route
// and node.
func TestBoundTokens(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	b := turnout.Start(t, "--node-id", "b", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	a.WaitCluster("both", func(s api.Cluster) bool { return len(s.Nodes) == 2 && inprocess.Healthy(s) })
	b.WaitFor("readiness", b.Ready) // until then, its click IDs may lack the link number
	on := func(args ...string) inprocess.Result {
		t.Helper()
		return turnout.Run(t, append(args, a.Flags()...)...)
	}

	a.Call(200, "PATCH", "/v1/settings", `{"conversions":{"allowed_sources":["127.0.0.0/8"]},"default_target":"https://zebra.example/"}`)
	a.Call(201, "PUT", "/v1/domains/go.zebra.example", `{"default_target":"https://zebra.example/"}`)
	a.Call(201, "PUT", "/v1/links/mine", `{"target":"https://x.example/mine?cid={click_id}","tags":["partner-7"],"note":"Zebra pays 40 %, see zebra"}`)
	a.Call(201, "PUT", "/v1/links/zebra", `{"target":"https://x.example/zebra?cid={click_id}","tags":["stripes-zebra"],"note":"zebra"}`)
	a.Call(201, "PUT", "/v1/links/zebra?domain=go.zebra.example", `{"target":"https://x.example/zebra"}`)
	a.Call(201, "PUT", "/v1/links/a-zebra", `{"target":"https://x.example/zebra"}`)
	a.Call(201, "POST", "/v1/bans", `{"prefix":"192.0.2.7","reason":"zebra"}`)
	a.Call(204, "DELETE", "/v1/links/a-zebra", "")

	ids := map[string]string{}
	for _, n := range []*inprocess.Node{a, b} {
		for _, slug := range []string{"mine", "zebra", "zebra"} {
			var answer *http.Response
			n.WaitFor(slug, func() bool {
				r, err := http.NewRequest("GET", "http://"+n.Listen+"/"+slug+"?sub1="+slug, nil)
				if err != nil {
					t.Fatal(err)
				}
				r.Header.Set("User-Agent", "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36")
				r.Header.Set("Accept-Language", "de")
				answer, err = http.DefaultTransport.RoundTrip(r)
				if err != nil {
					return false
				}
				answer.Body.Close()
				return strings.Contains(answer.Header.Get("Location"), "x.example/"+slug)
			})
			_, ids[slug], _ = strings.Cut(answer.Header.Get("Location"), "cid=")
			n.Redirects("_/postback?click_id=" + ids[slug] + "&payout=1&txid=" + slug + n.ID)
			n.Redirects("_/postback?click_id=" + ids[slug] + "&payout=x&txid=" + slug + n.ID) // refused
		}
	}
	var other struct{ LinkNumber uint64 }
	if err := json.Unmarshal([]byte(strings.Replace(a.Call(200, "GET", "/v1/clicks/id/"+ids["zebra"], ""), "link_number", "LinkNumber", 1)), &other); err != nil || other.LinkNumber == 0 {
		t.Fatal(err)
	}

	spec, err := openapi3.NewLoader().LoadFromData([]byte(a.Call(200, "GET", "/openapi.yaml", "")))
	if err != nil {
		t.Fatal(err)
	}
	values := map[string][]string{
		"slug": {"mine", "zebra", "a-zebra", "none"}, "id": {ids["mine"], ids["zebra"], "1"}, "host": {"go.zebra.example"}, "prefix": {"a", "zebra", "192.0.2.7"},
		"domain": {"go.zebra.example", "*"}, "tag": {"stripes-zebra"}, "text": {"zebra"}, "number": {fmt.Sprint(other.LinkNumber)},
		"node": {"a", "b", "all"}, "click_id": {ids["zebra"]}, "result": {"refused", "booked"}, "limit": {"1", "100"}, "at": {"1ms"},
		"by": {"link", "tag", "domain", "day", "sub1", "link,sub1"}, "filter": {"sub1:zebra"}, "compare": {"previous"},
		"format": {"csv", "xlsx", "ndjson", "json", "nginx-map", "workers-kv"}, "url": {"http://go.zebra.example/zebra"}, "cluster": {"true"}, "step": {"day"},
	}
	scopes := []string{"--scope", "links:read", "--scope", "clicks:read", "--scope", "reports:read"}
	create := func(more ...string) string {
		t.Helper()
		return strings.TrimSpace(on(append(append([]string{"tokens", "create"}, scopes...), more...)...).Want(t, exitOK).Out)
	}
	free, bound := create(), create("--tag", "partner-7", "--tag", "partner-8", "--domain", "*")
	for _, n := range []*inprocess.Node{a, b} {
		if leaks := leakingRoutes(n, bound, spec, values); len(leaks) > 0 {
			t.Errorf("node %s shows others to a bound token: %v", n.ID, leaks)
		}
	}
	if leaks := strings.Join(leakingRoutes(a, free, spec, values), "\n"); strings.Count(leaks, "\n") < 10 || !strings.Contains(leaks, "GET /v1/reports") {
		t.Errorf("the test would see leaks on these routes alone:\n%s", leaks)
	}

	// The data of the bound links is complete.
	for path, want := range map[string]string{
		"/v1/links": `"slug":"mine"`, "/v1/links/mine": `"slug":"mine"`, "/v1/export": `"slug":"mine"`, "/v1/export?format=xlsx": `partner-7`,
		"/v1/reports?by=link": `"total":{"clicks":2,`, "/v1/reports?by=sub1": `"rows":[{"sub1":"mine","clicks":2,`,
		"/v1/stats/links/mine": `"clicks":2`, "/v1/clicks?node=all": `"slug":"mine"`, "/v1/clicks/id/" + ids["mine"]: `"slug":"mine"`,
		"/v1/postbacks?result=refused": `"txid":"minea"`, "/v1/session": `"tags":["partner-7","partner-8"],"domains":["*"]`,
	} {
		a.WaitFor(want+" on "+path, func() bool {
			status, text := callAs(a, bound, "GET", path, "")
			return status == 200 && strings.Contains(text, want)
		})
	}
	for text, want := range map[string]string{"pays": `"links":[]`, "MINE": `"note":""`} { // searching must not reveal the hidden note
		if _, got := callAs(a, bound, "GET", "/v1/links?text="+text, ""); !strings.Contains(got, want) {
			t.Errorf("a search for %s finds %s", text, got)
		}
	}
	if _, got := callAs(a, bound, "GET", "/v1/export?text=pays", ""); got != "" {
		t.Errorf("a search in their note exports %s", got)
	}
	if _, text := callAs(a, bound, "GET", "/v1/clicks?limit=2", ""); strings.Count(text, "\n") != 2 {
		t.Errorf("two records are wanted, there are more than that behind others':\n%s", text)
	}
	if status, text := callAs(a, bound, "GET", "/v1/changes", ""); status != 403 || !strings.Contains(text, "bound to tags or domains") {
		t.Errorf("%d %s", status, text)
	}
	elsewhere := create("--domain", "go.partner.example")
	if _, text := callAs(b, elsewhere, "GET", "/v1/reports", ""); !strings.Contains(text, `"total":{"clicks":0,`) {
		t.Errorf("a token of another domain sees %s", text)
	}
	wantBoundTail(a, bound)

	on("tokens", "list").Want(t, exitOK, "partner-7, partner-8, *")
	on("tokens", "create", "--scope", "reports:read", "--tag", "").Want(t, exitUsage, "--tag: is empty")
	on("tokens", "create", "--scope", "links:write", "--tag", "x").Want(t, exitUsage, "--tag: a token that is bound to links may have the scopes links:read, clicks:read, reports:read, not links:write")
	on("tokens", "create", "--scope", "reports:read", "--domain", "a b").Want(t, exitUsage, "--domain: ")
}

// wantBoundTail checks that a tail with a bound token streams only the clicks of its links.
func wantBoundTail(n *inprocess.Node, token string) {
	n.T.Helper()
	ctx, cancel := context.WithCancel(n.T.Context())
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, "GET", "http://"+n.Admin+"/v1/clicks/tail?node=all", nil)
	if err != nil {
		n.T.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+token)
	res, err := http.DefaultTransport.RoundTrip(r)
	if err != nil || res.StatusCode != 200 {
		n.T.Fatal(res, err)
	}
	defer res.Body.Close()
	lines := bufio.NewScanner(res.Body)
	for range 3 {
		for _, slug := range []string{"zebra", "nowhere", "mine"} {
			n.Redirects(slug)
		}
		if !lines.Scan() || !strings.Contains(lines.Text(), `"slug":"mine"`) {
			n.T.Fatalf("the tail says %q, %v", lines.Text(), lines.Err())
		}
	}
}
