package admin_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/partners"
)

const (
	jsonLink = `{"target":"https://e.com/"}`
	fileLine = `{"slug":"b","target":"https://e.com/"}` + "\n"
)

// ndjson is the header for an NDJSON body.
var ndjson = map[string]string{"Content-Type": "application/x-ndjson"}

// csvFile is the header for a CSV body.
var csvFile = map[string]string{"Content-Type": "text/csv"}

// octets is the header for a binary body.
var octets = map[string]string{"Content-Type": "application/octet-stream"}

// routeCases has a valid request for every route, with the expected status and variations that must
// fail.
var routeCases = []struct {
	call
	status int
	scope  string // a scope that is not sufficient

	badBody    string // a body that is rejected with 400 and badProblem
	badProblem string

	conflict map[string]string // a header that causes a 412
}{
	{call: call{method: "GET", path: "/v1/links"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/links", body: jsonLink}, status: 201, scope: "links:read", badBody: `{"target":1}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/links/a"}, status: 200, scope: "postback"},
	{call: call{method: "PUT", path: "/v1/links/a", body: jsonLink}, status: 200, scope: "links:read", badBody: `{`, badProblem: "malformed-json", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "PATCH", path: "/v1/links/a", body: `{"note":"x"}`}, status: 200, scope: "links:read", badBody: `{"note":[]}`, badProblem: "invalid", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "DELETE", path: "/v1/links/a"}, status: 204, scope: "links:read", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "POST", path: "/v1/links/a/rename", body: `{"slug":"b"}`}, status: 200, scope: "links:read", badBody: `{"slug":1}`, badProblem: "invalid", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "POST", path: "/v1/links/deleted/restore"}, status: 404, scope: "links:read"}, // the fake has no history
	{call: call{method: "POST", path: "/v1/bulk/links", body: `{"search":{},"enabled":false}`}, status: 200, scope: "links:read", badBody: `{"search":{}}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/tags"}, status: 200, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/changes"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/changes/7/undo"}, status: 409, scope: "links:read"},
	{call: call{method: "POST", path: "/v1/import", body: fileLine, header: ndjson}, status: 200, scope: "links:read", badBody: "[", badProblem: "bad-file"},
	{call: call{method: "POST", path: "/v1/import/costs", body: "id,result\n1,booked\n", header: csvFile}, status: 200, scope: "clicks:read", badBody: "order,result\n1,booked\n", badProblem: "bad-file"},
	{call: call{method: "POST", path: "/v1/import/earnings", body: "id,result\n1,booked\n", header: csvFile}, status: 200, scope: "clicks:read", badBody: "order,result\n1,booked\n", badProblem: "bad-file"},
	{call: call{method: "POST", path: "/v1/import/conversions", body: "id,result\n1,booked\n", header: csvFile}, status: 200, scope: "clicks:read", badBody: "order,result\n1,booked\n", badProblem: "bad-file"},
	{call: call{method: "GET", path: "/v1/export"}, status: 200, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/backup"}, status: 200, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/restore", body: "[]", header: octets}, status: 409, scope: "links:write", badBody: "{", badProblem: "bad-file"}, // the store is not empty
	{call: call{method: "GET", path: "/v1/settings"}, status: 200, scope: "clicks:read"},
	{call: call{method: "PUT", path: "/v1/settings", body: `{"case":"exact"}`}, status: 200, scope: "links:write", badBody: `{"case":"both"}`, badProblem: "invalid", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "PATCH", path: "/v1/settings", body: `{"case":"exact"}`}, status: 200, scope: "links:write", badBody: `{"case":"both"}`, badProblem: "invalid", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "GET", path: "/v1/domains"}, status: 200, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/domains/go.example.com"}, status: 200, scope: "clicks:read"},
	{call: call{method: "PUT", path: "/v1/domains/go.example.com", body: `{"case":"exact"}`}, status: 200, scope: "links:write", badBody: `{"hosts":[]}`, badProblem: "invalid", conflict: map[string]string{"If-None-Match": "*"}},
	{call: call{method: "PATCH", path: "/v1/domains/go.example.com", body: `{"case":"exact"}`}, status: 200, scope: "links:write", badBody: `{"hosts":[]}`, badProblem: "invalid", conflict: map[string]string{"If-None-Match": "*"}},
	{call: call{method: "DELETE", path: "/v1/domains/go.example.com"}, status: 204, scope: "links:write", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "POST", path: "/v1/import/partners?dry_run=true", body: "name,coupon\nMia,MIA10\n", header: csvFile}, status: 200, scope: "links:write", badBody: "a,b\nc,d\n", badProblem: "bad-file"},
	{call: call{method: "GET", path: "/v1/statements/acme/months"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/partners"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/partners/acme"}, status: 200, scope: "links:write"},
	{call: call{method: "PUT", path: "/v1/partners/acme", body: `{"url":"https://acme.example/?c={sub1}"}`}, status: 200, scope: "links:write", badBody: `{"urls":[]}`, badProblem: "invalid", conflict: map[string]string{"If-None-Match": "*"}},
	{call: call{method: "GET", path: "/v1/partners/acme/refused"}, status: 200, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/partners/acme/resend"}, status: 204, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/partners/acme/test"}, status: 200, scope: "links:write"},
	{call: call{method: "DELETE", path: "/v1/partners/acme"}, status: 204, scope: "links:write", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "GET", path: "/v1/stores"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/stores/shop"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/stores/shop/links"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/stores/shop/events"}, status: 200, scope: "clicks:read"},
	{call: call{method: "PUT", path: "/v1/stores/shop", body: `{"kind":"shopify","secret":"s"}`}, status: 200, scope: "links:write", badBody: `{"kind":"etsy"}`, badProblem: "invalid", conflict: map[string]string{"If-None-Match": "*"}},
	{call: call{method: "DELETE", path: "/v1/stores/shop"}, status: 204, scope: "links:write", conflict: map[string]string{"If-Match": `"1"`}},
	{call: call{method: "GET", path: "/v1/mappings"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/mappings/shop"}, status: 200, scope: "links:write"},
	{call: call{method: "PUT", path: "/v1/mappings/shop", body: `{"kind":"costs","columns":{"cost":"Kosten"}}`}, status: 200, scope: "links:write", badBody: `{"kind":"links"}`, badProblem: "invalid"},
	{call: call{method: "DELETE", path: "/v1/mappings/shop"}, status: 204, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/tokens"}, status: 200, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/tokens", body: `{"scopes":["postback"]}`}, status: 201, scope: "links:write", badBody: `{"scopes":[]}`, badProblem: "invalid"},
	{call: call{method: "DELETE", path: "/v1/tokens/known"}, status: 204, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/alerts"}, status: 200, scope: "postback"},
	{call: call{method: "GET", path: "/v1/alerts/conditions"}, status: 200, scope: "postback"},
	{call: call{method: "POST", path: "/v1/alerts/test"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/top"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/cluster"}, status: 200, scope: "postback"},
	{call: call{method: "GET", path: "/v1/cluster/everywhere"}, status: 200, scope: "postback"},
	{call: call{method: "POST", path: "/v1/cluster/join-tokens", body: `{"uses":3,"ttl":"1h"}`}, status: 201, scope: "links:write", badBody: `{"uses":0}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/cluster/join", body: `{"address":"a:8082","token":"tj_a_b_c"}`}, status: 200, scope: "links:write", badBody: `{"address":"a"}`, badProblem: "invalid"},
	{call: call{method: "DELETE", path: "/v1/cluster/nodes/c"}, status: 204, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/cluster/nodes/c/promote"}, status: 204, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/cluster/nodes/c/demote"}, status: 204, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/cluster/transfer", body: `{"to":"b"}`}, status: 204, scope: "links:write", badBody: `{"to":1}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/cluster/rotate-ca"}, status: 204, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/clicks"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/stats/links/a"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/reports"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/clicks/id/" + knownID}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/certificates"}, status: 200, scope: "postback"},
	{call: call{method: "POST", path: "/v1/certificates/go.example.com/renew"}, status: 204, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/clicks/erase", body: `{"visitors":["somebody"]}`}, status: 200, scope: "clicks:read", badBody: `{"visitors":["me"]}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/clicks/search", body: `{"text":"somebody"}`}, status: 200, scope: "links:write", badBody: `{"text":"me"}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/erasures"}, status: 200, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/erasures/" + knownErasure}, status: 200, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/click-keys"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/click-keys/rotate"}, status: 201, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/bans"}, status: 200, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/bans", body: `{"prefix":"192.0.2.8","reason":"scraper"}`}, status: 201, scope: "clicks:read", badBody: `{"prefix":"192.0.2.0/24"}`, badProblem: "invalid"},
	{call: call{method: "DELETE", path: "/v1/bans/192.0.2.7"}, status: 204, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/ledger"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/explain?url=https://go.example.com/a"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/explain?url=https://go.example.com/a", body: `{"policy":{}}`}, status: 200, scope: "clicks:read", badBody: `{"links":{}}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/conversions"}, status: 200, scope: "reports:read"},
	{call: call{method: "GET", path: "/v1/conversions/" + knownID + "?txid=1"}, status: 200, scope: "reports:read"},
	{call: call{method: "POST", path: "/v1/conversions", body: `{"click_id":"` + knownID + `","txid":"2","payout":"5"}`}, status: 201, scope: "clicks:read", badBody: `{"payout":"5"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/conversions/" + knownID + "/review?txid=1", body: `{"decision":"approved"}`}, status: 200, scope: "clicks:read", badBody: `{"decision":"yes"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/conversions/" + knownID + "/credit?txid=1", body: `{"partner":"acme"}`}, status: 200, scope: "clicks:read", badBody: `{"partner":"nobody"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/stores/shop/credit", body: `{"order":"#1007","partner":"acme"}`}, status: 200, scope: "links:write", badBody: `{"partner":"acme"}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/statements"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/v1/statements/acme?month=2026-11"}, status: 200, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/statements/pay", body: `{"month":"2026-11","payable":{"acme":{"USD":"1.25"}}}`}, status: 200, scope: "clicks:read", badBody: `{"month":"2026-11"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/statements/acme/pay", body: `{"month":"2026-11","payable":{"USD":"1.25"}}`}, status: 200, scope: "clicks:read", badBody: `{"month":"2026-11"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/statements/acme/reopen", body: `{"month":"2026-11"}`}, status: 200, scope: "clicks:read", badBody: `{"month":"November"}`, badProblem: "invalid"},
	{call: call{method: "PATCH", path: "/v1/conversions/" + knownID + "?txid=1", body: `{"payout":"5"}`}, status: 200, scope: "clicks:read", badBody: `{"status":1}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/payouts"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/payouts", body: `{"service":"wise"}`}, status: 200, scope: "clicks:read", badBody: `{"service":"cash"}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/payouts/P1"}, status: 200, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/payouts/P1/file?currency=USD"}, status: 409, scope: "clicks:read"}, // the fake's payout is paid
	{call: call{method: "POST", path: "/v1/payouts/P1/pay", body: `{}`}, status: 200, scope: "clicks:read", badBody: `{"reference":"\n"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/payouts/P1/cancel"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/payouts/P1/return", body: `{"partner":"mia","currency":"USD"}`}, status: 200, scope: "clicks:read", badBody: `{"currency":"$"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/statements/acme/payments", body: `{"amount":"1.50","currency":"USD"}`}, status: 200, scope: "clicks:read", badBody: `{"amount":"1.505","currency":"USD"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/statements/acme/adjustments", body: `{"amount":"5","currency":"USD","note":"a post"}`}, status: 200, scope: "clicks:read", badBody: `{"amount":"5","currency":"USD"}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/networks"}, status: 200, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/postbacks"}, status: 200, scope: "links:write"},
	{call: call{method: "POST", path: "/v1/postbacks/a.1/retry"}, status: 200, scope: "clicks:read"},
	{call: call{method: "GET", path: "/v1/sinks"}, status: 200, scope: "links:write"},
	{call: call{method: "DELETE", path: "/v1/sinks/warehouse"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/sinks/warehouse/pause"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/sinks/warehouse/resume"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/sinks/warehouse/rewind", body: `{"offset":1}`}, status: 200, scope: "clicks:read", badBody: `{"offset":"1"}`, badProblem: "invalid"},
	{call: call{method: "POST", path: "/v1/sinks/warehouse/redrive"}, status: 200, scope: "clicks:read"},
	{call: call{method: "POST", path: "/v1/session", body: `{"token":"` + rootToken + `"}`}, status: 200, badBody: `{"token":1}`, badProblem: "invalid"},
	{call: call{method: "GET", path: "/v1/session"}, status: 200},
	{call: call{method: "DELETE", path: "/v1/session"}, status: 204},
	{call: call{method: "GET", path: "/v1/geoip"}, status: 200},
	{call: call{method: "POST", path: "/v1/geoip/update"}, status: 404, scope: "links:write"}, // no provider is set
	{call: call{method: "GET", path: "/v1/sessions"}, status: 200},
	{call: call{method: "DELETE", path: "/v1/sessions"}, status: 204},
	{call: call{method: "DELETE", path: "/v1/sessions/phone"}, status: 204},
	{call: call{method: "POST", path: "/v1/sign-in-links"}, status: 201},
	{call: call{method: "GET", path: "/v1/session/methods"}, status: 200},
	{call: call{method: "GET", path: "/v1/session/sso"}, status: 404}, // the tests in package node have a provider
	{call: call{method: "GET", path: "/v1/session/sso/callback"}, status: 404},
	{call: call{method: "GET", path: "/"}, status: 200},
	{call: call{method: "GET", path: "/console/app.js"}, status: 200},
	{call: call{method: "GET", path: "/livez"}, status: 200},
	{call: call{method: "GET", path: "/readyz"}, status: 200},
	{call: call{method: "GET", path: "/metrics"}, status: 200, scope: "postback"},
	{call: call{method: "GET", path: "/docs"}, status: 200},
	{call: call{method: "GET", path: "/openapi.yaml"}, status: 200},
	{call: call{method: "GET", path: "/debug/pprof/"}, status: 200, scope: "links:write"},
	{call: call{method: "GET", path: "/debug/pprof/goroutine?debug=1"}, status: 200, scope: "links:write"},
}

// newRouteAPI returns a server with the resources that routeCases refer to.
func newRouteAPI(t *testing.T) *testServer {
	a := newTestServer(t)
	a.addFixtures()
	return a
}

// addFixtures adds the resources that routeCases refer to.
func (a *testServer) addFixtures() {
	a.addLink("a", "https://e.com/")
	a.store.domains["go.example.com"] = raftstore.DomainEntry{Host: "go.example.com", Revision: 7}
	acme := partners.Default()
	acme.URL = "https://acme.example/postback"
	a.store.partners["acme"] = partners.Entry{Name: "acme", Value: acme, Revision: 7}
	a.store.mappings["shop"] = []byte(`{"kind":"conversions","currency":"EUR"}`)
	a.store.tokens["phone"] = raftstore.Token{ID: "phone", Name: "admin:a:0", Scopes: []string{raftstore.ScopeSession}, CreatedAt: testTime}
	a.store.tokens["known"] = raftstore.Token{ID: "known", Scopes: []string{"postback"}}
}

// isOpen reports whether the route of c needs no token.
func isOpen(t *testing.T, c call) bool {
	r, err := http.NewRequest(c.method, "http://x"+c.path, nil)
	if err != nil {
		t.Fatal(err)
	}
	pattern, _, err := findRoute(r)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(allRoutes(), func(r routeInfo) bool {
		return r.Method == c.method && r.Pattern == pattern && r.Open
	})
}

// Every route has an entry in routeCases, except the tail, which has its own tests.
func TestEveryRouteHasACase(t *testing.T) {
	tried := map[string]bool{"GET /v1/clicks/tail": true}
	for _, tt := range routeCases {
		r, err := http.NewRequest(tt.method, "http://x"+tt.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		pattern, _, err := findRoute(r)
		if err != nil {
			t.Fatal(err)
		}
		tried[tt.method+" "+pattern] = true
	}
	for _, r := range allRoutes() {
		if !tried[r.Method+" "+r.Pattern] {
			t.Errorf("%s %s has no case", r.Method, r.Pattern)
		}
	}
}

// A token's scopes determine which routes it may use.
func TestScopes(t *testing.T) {
	a := newRouteAPI(t)
	tests := []struct {
		scope, method, path, body string
		ok                        bool
	}{
		{"admin", "GET", "/v1/links", "", true},
		{"admin", "GET", "/v1/clicks", "", true},
		{"admin", "GET", "/v1/tokens", "", true},
		{"links:write", "GET", "/v1/links", "", true},
		{"links:write", "PUT", "/v1/links/x", jsonLink, true},
		{"links:write", "GET", "/v1/clicks", "", false},
		{"links:read", "GET", "/v1/links", "", true},
		{"links:read", "GET", "/metrics", "", true},
		{"clicks:read", "GET", "/v1/clicks", "", true},
		{"clicks:read", "GET", "/metrics", "", true},
		{"clicks:read", "GET", "/v1/links", "", false},
		{"postback", "GET", "/openapi.yaml", "", true},
		{"postback", "GET", "/metrics", "", false},
	}
	for _, tt := range tests {
		got := a.do(call{method: tt.method, path: tt.path, body: tt.body, token: a.token(tt.scope)})
		if ok := got.status < 300; ok != tt.ok || !ok && got.status != 403 {
			t.Errorf("%s: %s %s is %d, want allowed %v", tt.scope, tt.method, tt.path, got.status, tt.ok)
		}
	}
}

// A token that is bound to a partner can call only the routes listed here. Before adding one, make sure
// that it hides what isn't the partner's; see TestPartnerTokens in package node.
func TestRoutesOfPartnerTokens(t *testing.T) {
	want := []string{
		"GET /v1/clicks", "GET /v1/clicks/tail", "GET /v1/conversions", "GET /v1/conversions/{click_id}", "GET /v1/export", "GET /v1/geoip", "GET /v1/links",
		"GET /v1/links/{slug...}", "GET /v1/reports", "GET /v1/session", "GET /v1/statements/{partner}", "GET /v1/statements/{partner}/months",
		"GET /v1/stats/links/{slug...}",
	}
	a := newRouteAPI(t)
	a.put("/v1/partners/mia", `{"url":"https://mia.example/","tags":["mia"]}`).want(t, 201, "")
	var made api.Token
	a.post("/v1/tokens", `{"partner":"mia"}`).want(t, 201, "").json(t, &made)
	var open []string
	for _, r := range allRoutes() {
		if r.Open {
			continue
		}
		method := r.Method
		if r.Pattern == "/v1/clicks/tail" {
			method = http.MethodHead // the body never ends
		}
		req := a.request(t.Context(), call{method: method, path: wildcard.ReplaceAllString(r.Pattern, "mia"), token: made.Token})
		res, err := http.DefaultTransport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if res.StatusCode != http.StatusForbidden {
			open = append(open, r.Method+" "+r.Pattern)
		}
	}
	slices.Sort(open)
	if diff := cmp.Diff(want, open); diff != "" {
		t.Errorf("routes that admit a partner's token (-want +got):\n%s", diff)
	}
}

// wildcard matches the wildcard in the pattern of a route.
var wildcard = regexp.MustCompile(`\{.*\}`)

// Paths are matched exactly as they were sent.
func TestPathsAreNotCleaned(t *testing.T) {
	tests := []struct {
		path, slug, problem string
	}{
		{"/v1/links/go/deal", "go/deal", ""},
		{"/v1/links/go%2Fdeal", "go/deal", ""},
		{"/v1/links/go/deal/", "go/deal/", ""},
		{"/v1/links/%2F", "/", ""},
		{"/v1/links//", "/", ""},
		{"/v1/links/a%252Fb", "a%2Fb", ""},
		{"/v1/links/a%20b+c", "a b+c", ""},
		{"/v1/links/caf%C3%A9", "café", ""},
		{"/v1/links/a%3Fb%23c", "a?b#c", ""},
		{"/v1/links/shop/*", "shop/*", ""},
		{"/v1/links/shop%2F*", "shop/*", ""},
		{"/v1/links/%5E/p/(%5Cd+)$?match=regex", `^/p/(\d+)$`, ""},
		{"/v1/links/a%5Eb", "a^b", ""},
		{"/v1/links/a//b", "", "bad-parameter"},
		{"/v1/links/a/../b", "", "bad-parameter"},
		{"/v1/links/a/%2E%2E/b", "", "bad-parameter"},
		{"/v1/links/a%00b", "", "bad-parameter"},
		{"/v1/links/a%0D%0Ab", "", "bad-parameter"},
		{"/v1/links/%FF", "", "bad-parameter"},
		{"/v1/links/_/x", "", "bad-parameter"},
		{"/v1/links/", "", "no-such-path"},
		{"/v1//links/a", "", "no-such-path"},
		{"/v1/../v1/links/a", "", "no-such-path"},
		{"//v1/links/a", "", "no-such-path"},
		{"/v1%2Flinks/a", "", "no-such-path"},
		{"/v1/linksa", "", "no-such-path"},
		{"/v1/tokens/a/b", "", "no-such-path"},
		{"/", "", "method-not-allowed"}, // the console serves GET /
	}
	a := newTestServer(t)
	for _, tt := range tests {
		got := a.do(call{method: "PUT", path: tt.path, body: jsonLink})
		if tt.problem != "" {
			if got.problem() != tt.problem {
				t.Errorf("%s: got %d %s, want %s", tt.path, got.status, got.body, tt.problem)
			}
			continue
		}
		var l link.Link
		got.json(t, &l)
		if got.status >= 300 || l.Slug != tt.slug {
			t.Errorf("%s: got %d with slug %q, want %q: %s", tt.path, got.status, l.Slug, tt.slug, got.body)
			continue
		}
		path := strings.Replace(tt.path, "?match=regex", "?match=regex&consistent=true", 1)
		if again := a.get(path); again.status != 200 {
			t.Errorf("GET %s: %d %s", path, again.status, again.body)
		}
		if at := got.header.Get("Location"); at != "" && a.get(at).status != 200 {
			t.Errorf("Location %s of %s is not there", at, tt.path)
		}
	}
}

func TestWrongMethod(t *testing.T) {
	a := newTestServer(t)
	for path, allow := range map[string]string{
		"/v1/links":                "GET, POST, HEAD",
		"/v1/links/a":              "GET, PUT, PATCH, DELETE, HEAD",
		"/v1/import":               "POST",
		"/v1/sinks/x/pause":        "POST",
		"/debug/pprof/heap":        "GET, HEAD",
		"/v1/domains/example.com":  "GET, PUT, PATCH, DELETE, HEAD",
		"/v1/tokens/abc":           "DELETE",
		"/v1/cluster/join-tokens":  "POST",
		"/v1/cluster/nodes/b":      "DELETE",
		"/v1/stats/links/whatever": "GET, HEAD",
		"/v1/explain":              "GET, POST, HEAD",
		"/v1/explain/a":            "",
		"/v1/backup":               "GET, HEAD",
		"/v1/restore":              "POST",
	} {
		got := a.do(call{method: "OPTIONS", path: path})
		if allow == "" {
			got.want(t, 404, "no-such-path")
			continue
		}
		got.want(t, 405, "method-not-allowed")
		if got.header.Get("Allow") != allow {
			t.Errorf("%s: Allow is %q, want %q", path, got.header.Get("Allow"), allow)
		}
	}
}

func TestHeadIsGetWithoutBody(t *testing.T) {
	a := newRouteAPI(t)
	for _, path := range []string{"/v1/links/a", "/v1/links", "/v1/export", "/v1/clicks", "/v1/clicks/tail", "/livez"} {
		if got := a.do(call{method: "HEAD", path: path}); got.status != 200 || got.body != "" {
			t.Errorf("HEAD %s: got %d %q", path, got.status, got.body)
		}
	}
}
