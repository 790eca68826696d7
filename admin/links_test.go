package admin_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/admin/route"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

func TestLifeOfALink(t *testing.T) {
	a := newTestServer(t)
	created := a.put("/v1/links/go/deal", `{"target":"https://store.example/?a=1&b=2","tags":["x"]}`).want(t, 201, "")
	tag := created.header.Get("ETag")
	if created.header.Get("Location") != "/v1/links/go%2Fdeal" || tag != `"101"` || created.header.Get("Turnout-Index") != "101" {
		t.Errorf("got headers %v", created.header)
	}
	if !strings.Contains(created.body, `"target":"https://store.example/?a=1&b=2"`) {
		t.Errorf("the target is escaped: %s", created.body)
	}
	got := a.get("/v1/links/go/deal").want(t, 200, "")
	if got.body != created.body || got.header.Get("ETag") != tag {
		t.Errorf("read %s with %s, wrote %s with %s", got.body, got.header.Get("ETag"), created.body, tag)
	}
	for _, have := range []string{tag, "W/" + tag, `"1", ` + tag, "*"} {
		a.do(call{method: "GET", path: "/v1/links/go/deal", header: map[string]string{"If-None-Match": have}}).want(t, 304, "")
	}
	// What was read can be written.
	replaced := a.do(call{method: "PUT", path: "/v1/links/go/deal", body: got.body, header: map[string]string{"If-Match": tag}}).want(t, 200, "")
	a.do(call{method: "PUT", path: "/v1/links/go/deal", body: got.body, header: map[string]string{"If-Match": tag}}).want(t, 412, "precondition-failed")
	a.do(call{method: "DELETE", path: "/v1/links/go/deal", header: map[string]string{"If-Match": replaced.header.Get("ETag")}}).want(t, 204, "")
	a.get("/v1/links/go/deal").want(t, 404, "not-found")
	a.do(call{method: "DELETE", path: "/v1/links/go/deal"}).want(t, 404, "not-found")
}

func TestPreconditions(t *testing.T) {
	tests := []struct {
		name, match, none string
		missing, there    string // problems where there is no link, and where there is one
	}{
		{name: "none"},
		{name: "any", match: "*", missing: "precondition-failed"},
		{name: "the one", match: `"101"`, missing: "precondition-failed"},
		{name: "one of several", match: `"7", "101"`, missing: "precondition-failed"},
		{name: "none of several", match: `"7", "8"`, missing: "precondition-failed", there: "precondition-failed"},
		{name: "weak", match: `W/"101"`, missing: "precondition-failed", there: "precondition-failed"},
		{name: "zero", match: `"0"`, missing: "precondition-failed", there: "precondition-failed"},
		{name: "another's tag", match: `"abc"`, missing: "precondition-failed", there: "precondition-failed"},
		{name: "absent", none: "*", there: "precondition-failed"},
		{name: "no quotes", match: "101", missing: "bad-parameter", there: "bad-parameter"},
		{name: "none match on a write", none: `"101"`, missing: "bad-parameter", there: "bad-parameter"},
		{name: "both", match: "*", none: "*", missing: "bad-parameter", there: "bad-parameter"},
	}
	for _, tt := range tests {
		for _, there := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/%v", tt.name, there), func(t *testing.T) {
				a := newTestServer(t)
				want := tt.missing
				if there {
					a.addLink("a", "https://e.com/")
					want = tt.there
				}
				c := call{method: "PUT", path: "/v1/links/a", body: jsonLink, header: map[string]string{}}
				if tt.match != "" {
					c.header["If-Match"] = tt.match
				}
				if tt.none != "" {
					c.header["If-None-Match"] = tt.none
				}
				if got := a.do(c); got.problem() != want {
					t.Errorf("got %d %s, want problem %q", got.status, got.body, want)
				}
			})
		}
	}
}

func TestOneOfTwoRacersWins(t *testing.T) {
	a := newTestServer(t)
	a.addLink("a", "https://e.com/")
	var group sync.WaitGroup
	status := make([]int, 2)
	for i := range status {
		group.Go(func() {
			req := a.request(t.Context(), call{method: "PUT", path: "/v1/links/a", body: jsonLink, header: map[string]string{"If-Match": `"101"`}})
			res, err := a.client.Do(req)
			if err != nil {
				t.Error(err)
				return
			}
			res.Body.Close()
			status[i] = res.StatusCode
		})
	}
	group.Wait()
	if status[0]+status[1] != 200+412 {
		t.Errorf("got %v, want one 200 and one 412", status)
	}
}

func TestBodyAndAddressMustAgree(t *testing.T) {
	a := newTestServer(t)
	tests := []struct{ path, body, problem, field string }{
		{"/v1/links/a", `{"slug":"a","domain":"*","match":"exact","target":"https://e.com/"}`, "", ""},
		{"/v1/links/a?domain=Go.Example.com", `{"domain":"go.example.COM","target":"https://e.com/"}`, "", ""},
		{"/v1/links/a", `{"slug":"b","target":"https://e.com/"}`, "disagreement", "slug"},
		{"/v1/links/a", `{"domain":"go.example.com","target":"https://e.com/"}`, "disagreement", "domain"},
		{"/v1/links/a", `{"match":"regex","target":"https://e.com/"}`, "disagreement", "match"},
		{"/v1/links/a?match=exact&domain=bad%20host", `{"target":"https://e.com/"}`, "bad-parameter", "domain"},
		{"/v1/links/a?match=glob", `{"target":"https://e.com/"}`, "bad-parameter", "match"},
		{"/v1/links/a?domain=x.com&domain=y.com", `{"target":"https://e.com/"}`, "bad-parameter", "domain"},
	}
	for _, tt := range tests {
		got := a.put(tt.path, tt.body)
		var p struct{ Field string }
		got.json(t, &p)
		if got.problem() != tt.problem || p.Field != tt.field {
			t.Errorf("PUT %s %s: got %d %s, want %q on %q", tt.path, tt.body, got.status, got.body, tt.problem, tt.field)
		}
	}
}

func TestPatch(t *testing.T) {
	a := newTestServer(t)
	a.put("/v1/links/a", `{"target":"https://e.com/","status":307,"tags":["x","y"],"note":"n","expires_at":"2027-01-01T00:00:00Z"}`).want(t, 201, "")
	var l link.Link
	a.do(call{method: "PATCH", path: "/v1/links/a", body: `{"status":null,"tags":["z"],"expires_at":null}`}).want(t, 200, "").json(t, &l)
	if l.Status != 302 || len(l.Tags) != 1 || l.Tags[0] != "z" || l.ExpiresAt != nil || l.Note != "n" || l.Target != "https://e.com/" {
		t.Errorf("got %+v", l)
	}
	for body, want := range map[string]string{
		`{"slug":"b"}`:     "disagreement",
		`{"slug":null}`:    "invalid",
		`{"domain":null}`:  "invalid",
		`{"target":null}`:  "invalid",
		`{"targets":"x"}`:  "invalid",
		`[]`:               "malformed-json",
		`{"status":"302"}`: "invalid",
	} {
		a.do(call{method: "PATCH", path: "/v1/links/a", body: body}).want(t, 400, want)
	}
	a.do(call{method: "PATCH", path: "/v1/links/b", body: `{}`}).want(t, 404, "not-found")
	a.do(call{method: "PATCH", path: "/v1/links/b", body: `{}`, header: map[string]string{"If-Match": "*"}}).want(t, 412, "precondition-failed")
}

// A problem quotes a value without HTML escaping, even if the value was already stored.
func TestPatchShowsValuesAsSent(t *testing.T) {
	a := newTestServer(t)
	a.addLink("a", "https://e.com/?a=1&b=<2>")
	a.addLink("b", "https://e.com/").Target = "https://e.com/?a=1&b={Slug}" // invalid, so no write could store it
	for _, c := range []call{
		{path: "/v1/links/a", body: `{"target":"https://e.com/?a=1&b={Slug}"}`},
		{path: "/v1/links/b", body: `{"note":"x"}`},
		{path: "/v1/settings", body: `{"default_target":"https://e.com/?a=1&b={Slug}"}`},
	} {
		c.method = "PATCH"
		var p struct{ Value string }
		a.do(c).want(t, 400, "invalid").json(t, &p)
		if p.Value != `"https://e.com/?a=1&b={Slug}"` {
			t.Errorf("%s %s: the problem shows %s", c.path, c.body, p.Value)
		}
	}
}

// A patch is reapplied after a concurrent change, unless the request has If-Match.
func TestPatchOnAChangingLink(t *testing.T) {
	a := newTestServer(t)
	a.addLink("a", "https://e.com/")
	once := sync.OnceFunc(func() {
		l := *a.store.links[link.Key{Domain: "*", Slug: "a"}]
		l.Note = "by another"
		a.store.mu.Lock()
		defer a.store.mu.Unlock()
		if _, err := a.store.put(&l, raftstore.Precondition{}); err != nil {
			t.Error(err)
		}
	})
	a.store.beforePut = once
	var l link.Link
	a.do(call{method: "PATCH", path: "/v1/links/a", body: `{"status":301}`}).want(t, 200, "").json(t, &l)
	if l.Note != "by another" || l.Status != 301 {
		t.Errorf("got %+v, want both changes", l)
	}
	tag := fmt.Sprintf(`"%d"`, l.Revision)
	a.store.beforePut = sync.OnceFunc(func() {
		l := *a.store.links[link.Key{Domain: "*", Slug: "a"}]
		a.store.mu.Lock()
		defer a.store.mu.Unlock()
		if _, err := a.store.put(&l, raftstore.Precondition{}); err != nil {
			t.Error(err)
		}
	})
	a.do(call{method: "PATCH", path: "/v1/links/a", body: `{"status":307}`, header: map[string]string{"If-Match": tag}}).want(t, 412, "precondition-failed")
}

func TestMergePatch(t *testing.T) {
	// The examples of RFC 7396, appendix A.
	tests := [][3]string{
		{`{"a":"b"}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":"b"}`, `{"b":"c"}`, `{"a":"b","b":"c"}`},
		{`{"a":"b"}`, `{"a":null}`, `{}`},
		{`{"a":"b","b":"c"}`, `{"a":null}`, `{"b":"c"}`},
		{`{"a":["b"]}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":"c"}`, `{"a":["b"]}`, `{"a":["b"]}`},
		{`{"a":{"b":"c"}}`, `{"a":{"b":"d","c":null}}`, `{"a":{"b":"d"}}`},
		{`{"a":[{"b":"c"}]}`, `{"a":[1]}`, `{"a":[1]}`},
		{`["a","b"]`, `["c","d"]`, `["c","d"]`},
		{`{"a":"b"}`, `["c"]`, `["c"]`},
		{`{"a":"foo"}`, `null`, `null`},
		{`{"a":"foo"}`, `"bar"`, `"bar"`},
		{`{"e":null}`, `{"a":1}`, `{"a":1,"e":null}`},
		{`[1,2]`, `{"a":"b","c":null}`, `{"a":"b"}`},
		{`{}`, `{"a":{"bb":{"ccc":null}}}`, `{"a":{"bb":{}}}`},
	}
	for _, tt := range tests {
		got, err := route.MergePatch([]byte(tt[0]), []byte(tt[1]))
		if err != nil || string(got) != tt[2] {
			t.Errorf("%s patched with %s: got %s and %v, want %s", tt[0], tt[1], got, err, tt[2])
		}
	}
}

func TestCreate(t *testing.T) {
	a := newTestServer(t)
	var first, second link.Link
	a.post("/v1/links", jsonLink).want(t, 201, "").json(t, &first)
	a.post("/v1/links", jsonLink).want(t, 201, "").json(t, &second)
	if len(first.Slug) != 8 || first.Slug == second.Slug {
		t.Errorf("got slugs %q and %q, want two of 8 characters", first.Slug, second.Slug)
	}
	a.post("/v1/links", `{"slug":"mine","target":"https://e.com/"}`).want(t, 201, "")
	a.post("/v1/links", `{"slug":"mine","target":"https://e.com/"}`).want(t, 409, "exists")
	a.post("/v1/links", `{"match":"regex","target":"https://e.com/"}`).want(t, 400, "invalid")
}

func TestCreateIsRepeatable(t *testing.T) {
	a := newTestServer(t)
	c := call{method: "POST", path: "/v1/links", body: jsonLink, header: map[string]string{"Idempotency-Key": "k1"}}
	first := a.do(c).want(t, 201, "")
	again := a.do(c).want(t, 201, "")
	if first.body != again.body || len(a.store.links) != 1 {
		t.Errorf("got %s, then %s, and %d links", first.body, again.body, len(a.store.links))
	}
	c.body = `{"target":"https://other.example/"}`
	a.do(c).want(t, 422, "idempotency-mismatch")
	c.header = map[string]string{"Idempotency-Key": strings.Repeat("k", 256)}
	a.do(c).want(t, 400, "bad-parameter")
}

func TestList(t *testing.T) {
	a := newTestServer(t)
	for i := range 5 {
		a.put(fmt.Sprintf("/v1/links/a%d", i), `{"target":"https://e.com/","tags":["odd"]}`)
	}
	a.put("/v1/links/b?domain=go.example.com", jsonLink)
	var slugs []string
	path := "/v1/links?limit=2&prefix=a&tag=odd&domain=*"
	for pages := 0; path != ""; pages++ {
		var page struct {
			Links []link.Link
			Next  *string `json:"next_cursor"`
		}
		a.get(path).want(t, 200, "").json(t, &page)
		for _, l := range page.Links {
			slugs = append(slugs, l.Slug)
		}
		path = ""
		if page.Next != nil {
			path = "/v1/links?limit=2&prefix=a&cursor=" + url.QueryEscape(*page.Next)
		}
		if pages > 5 {
			t.Fatal("the list does not end")
		}
	}
	if diff := cmp.Diff([]string{"a0", "a1", "a2", "a3", "a4"}, slugs); diff != "" {
		t.Error(diff)
	}
	if got := a.get("/v1/links?domain=none.example.com"); got.body != "{\"links\":[],\"next_cursor\":null}\n" {
		t.Errorf("an empty page is %s", got.body)
	}
	for _, q := range []string{"limit=0", "limit=1001", "limit=-1", "limit=x", "cursor=nonsense", "domain=a..b", "consistent=yes", "min_index=-1", "min_index=9223372036854775808", "limit=%ZZ"} {
		a.get("/v1/links?"+q).want(t, 400, "bad-parameter")
	}
}

func TestBrokenLinks(t *testing.T) {
	a := newTestServer(t)
	a.put("/v1/links/a", jsonLink)
	a.put("/v1/links/b", `{"target":"https://gone.example/{slug}","fallback":"https://e.com/"}`)
	var page struct{ Links []json.RawMessage }
	a.get("/v1/links?broken=true").want(t, 200, "").json(t, &page)
	want := `"broken":[{"target":"https://gone.example/{slug}","reason":"404","since":"1970-01-01T00:00:01Z"}]`
	if len(page.Links) != 1 || !strings.Contains(string(page.Links[0]), want) {
		t.Fatalf("got %s", page.Links)
	}
	for _, path := range []string{"/v1/links", "/v1/links/b"} {
		var body json.RawMessage
		a.get(path).want(t, 200, "").json(t, &body)
		if !strings.Contains(string(body), want) || strings.Count(string(body), `"broken"`) != 1 {
			t.Errorf("GET %s returned %s, want only b to have %s", path, body, want)
		}
	}
	a.put("/v1/links/b", string(page.Links[0]))
	if a.get("/v1/links/b").want(t, 200, "").header.Get("ETag") == "" {
		t.Error("a link can't be written as it was listed")
	}
	a.get("/v1/links?broken=maybe").want(t, 400, "bad-parameter")
}

func TestReadsWaitForAnIndex(t *testing.T) {
	a := newTestServer(t)
	a.get("/v1/links?min_index=100").want(t, 200, "")
	a.store.linearize = raftstore.ErrNoLeader
	got := a.get("/v1/links?consistent=true").want(t, 503, "no-leader")
	if got.header.Get("Retry-After") == "" {
		t.Error("there is no Retry-After")
	}
	a.store.linearize = fmt.Errorf("linearize: %w", raftstore.ErrOutcomeUnknown)
	a.get("/v1/links?consistent=true").want(t, 503, "no-leader")
	// The leader was just removed: there is no such node, which says nothing of links.
	a.store.linearize = fmt.Errorf("%w: call node: %w", raftstore.ErrNoLeader, raftstore.ErrNotMember)
	a.get("/v1/links/go/deal?consistent=true").want(t, 503, "no-leader")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	rec := httptest.NewRecorder()
	req := a.request(ctx, call{method: "GET", path: "/v1/links?min_index=101"})
	a.server.ServeHTTP(rec, req)
	got = result{rec.Code, rec.Header(), rec.Body.String()}.want(t, 503, "stale")
	if !strings.Contains(got.body, "index 101 was requested, but this node has only applied 100") || got.header.Get("Retry-After") == "" {
		t.Errorf("got %s", got.body)
	}
}

// Each store error maps to one kind of problem.
func TestWhatTheStoreRefuses(t *testing.T) {
	tests := []struct {
		err     error
		status  int
		problem string
		retry   bool
	}{
		{raftstore.ErrNoLeader, 503, "no-leader", true},
		{raftstore.ErrOutcomeUnknown, 503, "outcome-unknown", false},
		{fmt.Errorf("%w: %w", raftstore.ErrOutcomeUnknown, t.Context().Err()), 503, "outcome-unknown", false},
		{raftstore.ErrClosed, 503, "stopping", true},
		{raftstore.ErrTooLarge, 413, "too-large", false},
		{raftstore.ErrTooManyRegexes, 409, "too-many-regexes", false},
		{raftstore.ErrConflict, 412, "precondition-failed", false},
		{&link.FieldError{Field: "note", Problem: "is bad"}, 400, "invalid", false},
		{errors.New("disk on fire at /var/lib/secret"), 500, "internal", false},
	}
	for _, tt := range tests {
		a := newTestServer(t)
		a.store.writeErr = tt.err
		for _, c := range []call{
			{method: "PUT", path: "/v1/links/a", body: jsonLink},
			{method: "POST", path: "/v1/links", body: `{"slug":"a","target":"https://e.com/"}`},
			{method: "PUT", path: "/v1/settings", body: `{}`},
			{method: "PUT", path: "/v1/domains/x.com", body: `{}`},
			{method: "POST", path: "/v1/tokens", body: `{"scopes":["admin"]}`},
			{method: "GET", path: "/v1/export"},
		} {
			if c.path == "/v1/links" && tt.err == raftstore.ErrConflict {
				continue // Create returns ErrExists instead
			}
			got := a.do(c).want(t, tt.status, tt.problem)
			if (got.header.Get("Retry-After") != "") != tt.retry {
				t.Errorf("%v: Retry-After is %q", tt.err, got.header.Get("Retry-After"))
			}
			if strings.Contains(got.body, "secret") {
				t.Errorf("the answer tells what only the log should: %s", got.body)
			}
		}
		if tt.status == 500 && !strings.Contains(a.log.String(), "disk on fire") {
			t.Error("the log does not tell what failed")
		}
		for level, due := range map[string]bool{"ERROR": tt.status == 500, "WARN": tt.problem == "outcome-unknown"} {
			if got := strings.Contains(a.log.String(), "level="+level+" msg=\"admin call failed\""); got != due {
				t.Errorf("%v: logged at %s: %v, want %v", tt.err, level, got, due)
			}
		}
	}
}

// Only exact links get a random slug. For other links the problem says that the slug is missing.
func TestSlugThatCannotBeRandom(t *testing.T) {
	a := newTestServer(t)
	for _, match := range []string{"prefix", "regex"} {
		got := a.post("/v1/links", `{"match":"`+match+`","target":"https://e.com/"}`).want(t, 400, "invalid")
		var p struct{ Detail, Field, Value string }
		got.json(t, &p)
		if want := "slug: a " + match + " link needs one"; !strings.HasPrefix(p.Detail, want) || p.Field != "slug" || p.Value != "" {
			t.Errorf("got %s, want %q", got.body, want)
		}
	}
	a.post("/v1/links", `{"match":"exact","target":"https://e.com/"}`).want(t, 201, "")
	a.post("/v1/links", `{"match":null,"target":"https://e.com/"}`).want(t, 201, "")
	a.post("/v1/links", `{"match":"glob","target":"https://e.com/"}`).want(t, 400, "invalid")
}

// White space around a slug is removed. A link that an earlier version stored with such a slug
// remains addressable.
func TestSlugsAreTrimmed(t *testing.T) {
	a := newTestServer(t)
	a.addLink("old ", "https://e.com/old")
	for _, c := range []call{
		{method: "PUT", path: "/v1/links/%20go%2Fa%C2%A0", body: `{"target":"https://e.com/"}`},
		{method: "PUT", path: "/v1/links/go/b", body: `{"slug":"\ufeffgo/b\t","target":"https://e.com/"}`},
		{method: "POST", path: "/v1/links", body: `{"slug":" go/c\u200b","target":"https://e.com/"}`},
	} {
		a.do(c).want(t, 201, "")
	}
	for _, slug := range []string{"go/a", "go/b", "go/c", "go/c%20"} {
		a.get("/v1/links/"+slug).want(t, 200, "")
	}
	a.do(call{method: "PATCH", path: "/v1/links/old%20", body: `{"enabled":false}`}).want(t, 200, "")
	a.do(call{method: "DELETE", path: "/v1/links/old%20"}).want(t, 204, "")
	a.get("/v1/links/old%20").want(t, 404, "not-found")
	a.put("/v1/links/%20", `{"target":"https://e.com/"}`).want(t, 400, "bad-parameter")
}

// A corrected target is reported in a notice, and the response can be sent back unchanged.
func TestRepairedTargetHasNotice(t *testing.T) {
	a := newTestServer(t)
	got := a.put("/v1/links/a", `{"target":"bücher.example/?a=1&amp;b=2"}`).want(t, 201, "")
	for _, want := range []string{
		`"target":"https://xn--bcher-kva.example/?a=1&amp;b=2"`,
		`"notices":["target: \"bücher.example/?a=1&amp;b=2\" was changed to \"https://xn--bcher-kva.example/?a=1&amp;b=2\"","target: `,
	} {
		if !strings.Contains(strings.ReplaceAll(got.body, `\u0026`, "&"), want) {
			t.Errorf("%s is not in %s", want, got.body)
		}
	}
	a.put("/v1/links/a", got.body).want(t, 200, "")
	if got := a.put("/v1/links/a", `{"target":"https://e.com/"}`).want(t, 200, ""); strings.Contains(got.body, "notices") {
		t.Errorf("a plain link has notices: %s", got.body)
	}
}

// Renaming a link to its current slug must not suggest deleting it.
func TestRenameToTheSameSlug(t *testing.T) {
	a := newTestServer(t)
	a.addLink("a", "https://e.com/")
	got := a.do(call{method: "POST", path: "/v1/links/a/rename", body: `{"slug":" a"}`}).want(t, 409, "exists")
	if !strings.Contains(got.body, "has the slug") || strings.Contains(got.body, "delete") {
		t.Error(got.body)
	}
}

// A laggingTable is a store whose table receives a link only when someone waits for it.
type laggingTable struct {
	wholeStore
	caughtUp *atomic.Bool
}

func (s laggingTable) Get(k link.Key) (*link.Link, error) {
	s.caughtUp.Store(false)
	return s.wholeStore.Get(k)
}

func (s laggingTable) List(q raftstore.ListQuery) (raftstore.ListPage, error) {
	s.caughtUp.Store(false)
	return s.wholeStore.List(q)
}

func (s laggingTable) WaitForTable(context.Context) error {
	s.caughtUp.Store(true)
	return nil
}

func TestReadsOfLinksWaitForTheTable(t *testing.T) {
	var caughtUp atomic.Bool
	a := newTestServer(t, func(o *options) { o.Store = laggingTable{o.Store, &caughtUp} })
	a.put("/v1/links/a", jsonLink).want(t, 201, "")
	for _, path := range []string{"/v1/links/a", "/v1/links/deleted", "/v1/links"} {
		a.get(path)
		if !caughtUp.Load() {
			t.Errorf("GET %s responds before visitors get the same link", path)
		}
	}
}
