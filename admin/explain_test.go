package admin_test

import (
	"context"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"turnout/admin/links"
	"turnout/raftstore/policy"
	"turnout/redirect/explain"
)

// fakeExplainer records its arguments and returns an explanation with every part set.
type fakeExplainer struct {
	mu        sync.Mutex // guards the fields below
	question  explain.Input
	overrides links.Overrides
	fail      error
}

func (e *fakeExplainer) Explain(_ context.Context, q explain.Input, t links.Overrides) (explain.Explanation, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.question, e.overrides = q, t
	one, target := 1, "https://b.example/"
	return explain.Explanation{
		At:      testTime,
		Request: explain.Request{Method: "GET", Host: "go.example.com", Path: "/a", Headers: []string{"Accept: */*"}},
		Visitor: explain.Visitor{IP: "203.0.113.7", Agent: "person", Kind: "click", Pseudonym: "v1", IPKey: "k1"},
		Lookup:  explain.Lookup{Domains: []string{"go.example.com", "*"}, By: explain.ByExact, Domain: "*", Match: "exact", Slug: "a", Revision: 7},
		Steps:   []explain.Step{{Step: "lookup", Result: explain.Passed, Why: "found"}, {Step: "split", Result: explain.Decided}},
		Fraud: &explain.Fraud{Verdict: "valid", Reasons: []string{}, Action: "flag", Signals: []explain.Signal{
			{Signal: "rate_ip", Points: 60, Count: &one, Over: &one, Within: "1m0s"}, {Signal: "asn", Points: 100},
		}},
		Limit:  &explain.Limit{MaxClicks: 10, LeftHere: 3, Counts: true},
		Rules:  []explain.Rule{{Rule: 0, Checks: []explain.Check{{Field: "country", Wanted: "US", Got: "DE"}, {Field: "not", Not: []explain.Check{{Field: "os"}}}}}},
		Split:  &explain.Split{Sticky: true, Hash: "00", Variant: 1},
		Result: explain.Result{Status: 302, Target: &target, Kind: "click", Verdict: "valid", Reasons: []string{}, Variant: &one, Counts: true},
	}, e.fail
}

// lastCall returns the arguments of the last call to Explain.
func (e *fakeExplainer) lastCall() (explain.Input, links.Overrides) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.question, e.overrides
}

func TestExplain(t *testing.T) {
	a := newTestServer(t)
	q := url.Values{
		"url": {"https://go.example.com/a?b=c"}, "method": {"HEAD"}, "ip": {"203.0.113.7"}, "country": {"US"}, "ua": {"curl/8"}, "lang": {"de"},
		"referrer": {"https://t.co/"}, "header": {"X-Plan: gold", "X-Empty:"}, "bare": {"true"}, "at": {"2026-11-27T09:00:00Z"}, "node": {"a"},
	}
	var got explain.Explanation
	a.get("/v1/explain?"+q.Encode()).want(t, 200, "").json(t, &got)
	asked, overrides := a.explainer.lastCall()
	want := explain.Input{
		URL: "https://go.example.com/a?b=c", Head: true, IP: netip.MustParseAddr("203.0.113.7"), Country: "US", Bare: true,
		At: time.Date(2026, 11, 27, 9, 0, 0, 0, time.UTC),
		Headers: []explain.Header{
			{Name: "User-Agent", Value: "curl/8"}, {Name: "Accept-Language", Value: "de"}, {Name: "Referer", Value: "https://t.co/"},
			{Name: "X-Plan", Value: "gold"}, {Name: "X-Empty"},
		},
	}
	if diff := cmp.Diff(want, asked, cmpopts.EquateComparable(netip.Addr{})); diff != "" {
		t.Errorf("asked (-want +got):\n%s", diff)
	}
	if overrides.Link != nil || overrides.Fraud != nil || got.DryRun || got.Node != "a" || got.Lookup.Slug != "a" || *got.Result.Variant != 1 {
		t.Errorf("tried %+v, got %+v", overrides, got)
	}
	a.get("/v1/explain?url=https://go.example.com/a").want(t, 200, "")
	if asked, _ := a.explainer.lastCall(); len(asked.Headers) > 0 || asked.Head || asked.IP.IsValid() || !asked.At.IsZero() {
		t.Errorf("asked %+v", asked)
	}
}

func TestExplainWhatIsNotStored(t *testing.T) {
	a := newTestServer(t)
	var got explain.Explanation
	a.post("/v1/explain?url=https://go.example.com/a", `{"link":{"slug":"a","target":"https://t.example/","split":null},"policy":{"suspect":10}}`).want(t, 200, "").json(t, &got)
	_, overrides := a.explainer.lastCall()
	if !got.DryRun || overrides.Link == nil || overrides.Link.Target != "https://t.example/" || overrides.Fraud == nil || overrides.Fraud.Suspect != 10 ||
		overrides.Fraud.Invalid != policy.Default().Invalid {
		t.Errorf("tried %+v, dry run %v", overrides, got.DryRun)
	}
	a.post("/v1/explain?url=https://go.example.com/a", `{"link":null}`).want(t, 200, "").json(t, &got)
	if _, overrides := a.explainer.lastCall(); got.DryRun || overrides.Link != nil || overrides.Fraud != nil {
		t.Errorf("tried %+v, dry run %v", overrides, got.DryRun)
	}
	a.get("/v1/links/a").want(t, 404, "not-found")
}

// A token without clicks:read sees neither bans nor the pseudonyms of an address.
func TestExplainHidesWhoVisited(t *testing.T) {
	a := newTestServer(t)
	for _, tt := range []struct {
		scopes []string
		hidden bool
	}{{[]string{"links:read"}, true}, {[]string{"links:write"}, true}, {[]string{"links:read", "clicks:read"}, false}, {[]string{"admin"}, false}} {
		var got explain.Explanation
		a.do(call{method: "GET", path: "/v1/explain?url=https://go.example.com/a", token: a.token(tt.scopes...)}).want(t, 200, "").json(t, &got)
		_, overrides := a.explainer.lastCall()
		if v := got.Visitor; overrides.HideBans != tt.hidden || (v.Pseudonym == "") != tt.hidden || (v.IPKey == "") != tt.hidden || got.DryRun {
			t.Errorf("%v: bans are hidden: %t, visitor %q, ip_key %q, dry run %t", tt.scopes, overrides.HideBans, v.Pseudonym, v.IPKey, got.DryRun)
		}
	}
}

func TestExplainRefuses(t *testing.T) {
	a := newTestServer(t)
	const ok = "/v1/explain?url=https://go.example.com/a"
	tests := []struct{ name, path, body, field, says string }{
		{"no URL", "/v1/explain", "", "url", "absolute URL"},
		{"a method", ok + "&method=POST", "", "method", "GET or HEAD"},
		{"an address", ok + "&ip=203.0.113.0/24", "", "ip", "203.0.113.7"},
		{"a time", ok + "&at=tomorrow", "", "at", "2026-11-27T09:00:00Z"},
		{"a header", ok + "&header=X-Plan", "", "header", "Name:value"},
		{"bare", ok + "&bare=maybe", "", "bare", "true or false"},
		{"two URLs", ok + "&url=https://go.example.com/b", "", "url", "2 times"},
		{"all nodes", ok + "&node=all", "", "node", "one node"},
		{"another member", ok, `{"links":{}}`, "links", "unknown field"},
		{"a link that is none", ok, `{"link":[]}`, "link", "want an object"},
		{"a link without a target", ok, `{"link":{"slug":"a"}}`, "link.target", "link.target"},
		{"a rule", ok, `{"link":{"slug":"a","target":"https://t.example/","rules":[{"when":{"country":["Utopia"]},"target":"https://t.example/"}]}}`, "link.rules[0].when.country[0]", "Utopia"},
		{"a policy", ok, `{"policy":{"suspect":1000}}`, "policy.suspect", "1000"},
		{"the target of a policy", ok, `{"policy":{"action":"reroute","target":"javascript:alert(1)"}}`, "policy.target", "javascript"},
		{"a member of a policy", ok, `{"policy":{"signals":{"rate_ip":{"ovr":1}}}}`, "policy.signals.rate_ip.ovr", "not a known field"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c, kind := call{method: "GET", path: tt.path}, "bad-parameter"
			if tt.body != "" {
				c.method, c.body, kind = "POST", tt.body, "invalid"
			}
			var p struct{ Detail, Field string }
			a.do(c).want(t, 400, kind).json(t, &p)
			if p.Field != tt.field || !strings.Contains(p.Detail, tt.says) {
				t.Errorf("field %q, %q", p.Field, p.Detail)
			}
		})
	}
	a.explainer.fail = &explain.InputError{Field: "url", Value: "x", Want: "a host"}
	var p struct{ Detail, Field string }
	a.get(ok).want(t, 400, "bad-parameter").json(t, &p)
	if p.Field != "url" || p.Detail != "url: want a host" {
		t.Errorf("field %q, %q", p.Field, p.Detail)
	}
}
