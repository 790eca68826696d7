package admin_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"turnout/admin/links/importer"
	"turnout/internal/testwait"
	_ "turnout/node/modules" // The store has the modules that a node has.
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/bans"
	"turnout/raftstore/state/limits"
	"turnout/raftstore/state/targets"
	"turnout/sales/state/conversions"
	"turnout/sales/state/costs"
	"turnout/sales/state/mappings"
	"turnout/sales/state/partners"
)

// newStoreAPI returns a server backed by a real store.
func newStoreAPI(t *testing.T, change ...func(*options)) *testServer {
	t.Helper()
	store, err := raftstore.Open(raftstore.Options{Dir: t.TempDir(), NodeID: "a", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
	var a *testServer
	a = newTestServer(t, func(o *options) {
		o.Store, o.Mappings, o.Bans, o.Limits = store, mappings.Of(store), bans.Of(store), limits.Of(store)
		o.Postings = conversions.Of(store)
		o.Partners, o.BrokenOf, o.Costs = partners.Of(store), targets.Of(store).BrokenOf, costs.Of(store).Costs
		o.Replace = func(ctx context.Context, o raftstore.ReplaceOptions) (importer.Replacement, error) {
			r, err := store.Replace(ctx, o)
			select {
			case a.begun <- struct{}{}:
			default:
			}
			return r, err
		}
		for _, fn := range change {
			fn(o)
		}
	})
	testwait.True(t, "the store has a leader", func() bool { return store.Linearize(t.Context()) == nil })
	return a
}

// TestOverARealStore runs the basic operations against a real store.
func TestOverARealStore(t *testing.T) {
	a := newStoreAPI(t)
	created := a.put("/v1/links/go/deal", `{"target":"https://e.com/"}`).want(t, 201, "")
	tag, index := created.header.Get("ETag"), created.header.Get("Turnout-Index")
	if tag != `"`+index+`"` {
		t.Errorf("ETag is %s at the index %s", tag, index)
	}
	a.get("/v1/links/go/deal?min_index="+index+"&consistent=true").want(t, 200, "")
	a.do(call{method: "PUT", path: "/v1/links/go/deal", body: jsonLink, header: map[string]string{"If-None-Match": "*"}}).want(t, 412, "precondition-failed")
	var l link.Link
	a.do(call{method: "PATCH", path: "/v1/links/go/deal", body: `{"tags":["x"]}`, header: map[string]string{"If-Match": tag}}).want(t, 200, "").json(t, &l)
	a.do(call{method: "DELETE", path: "/v1/links/go/deal", header: map[string]string{"If-Match": tag}}).want(t, 412, "precondition-failed")
	a.do(call{method: "DELETE", path: "/v1/links/go/deal"}).want(t, 204, "")
	a.do(call{method: "DELETE", path: "/v1/links/go/deal"}).want(t, 404, "not-found")

	c := call{method: "POST", path: "/v1/links", body: jsonLink, header: map[string]string{"Idempotency-Key": "once"}}
	first := a.do(c).want(t, 201, "")
	if again := a.do(c).want(t, 201, ""); again.body != first.body {
		t.Errorf("got %s, then %s", first.body, again.body)
	}
	c.body = `{"target":"https://e.com/other"}`
	a.do(c).want(t, 422, "idempotency-mismatch")
	a.post("/v1/links", `{"slug":"mine","target":"https://e.com/"}`).want(t, 201, "")
	a.post("/v1/links", `{"slug":"mine","target":"https://e.com/"}`).want(t, 409, "exists")

	zero := map[string]string{"If-Match": `"0"`}
	a.do(call{method: "PUT", path: "/v1/settings", body: `{"case":"exact"}`, header: zero}).want(t, 200, "")
	a.do(call{method: "PUT", path: "/v1/settings", body: `{}`, header: zero}).want(t, 412, "precondition-failed")
	a.put("/v1/domains/x.com", `{"case":"fold"}`).want(t, 201, "")
	a.put("/v1/domains/x.com", `{}`).want(t, 200, "")
	a.do(call{method: "DELETE", path: "/v1/domains/x.com"}).want(t, 204, "")
	a.get("/v1/links?cursor=nonsense").want(t, 400, "bad-parameter")
	a.do(call{method: "GET", path: "/v1/links", token: a.token("links:read")}).want(t, 200, "")
}

func TestReplaceConflictOverARealStore(t *testing.T) {
	a := newStoreAPI(t)
	a.put("/v1/links/a", jsonLink).want(t, 201, "")
	for _, overwrite := range []bool{false, true} {
		r, w := io.Pipe()
		done := make(chan result, 1)
		go func() {
			got, err := a.send(fmt.Sprintf("/v1/import?mode=replace&format=ndjson&overwrite_newer=%v", overwrite), r)
			if err != nil {
				got.body = err.Error()
			}
			done <- got
		}()
		if _, err := io.WriteString(w, line("b")); err != nil {
			t.Fatal(err)
		}
		<-a.begun
		a.put("/v1/links/a", `{"target":"https://e.com/newer"}`).want(t, 200, "")
		w.Close()
		got := <-done
		if overwrite {
			got.want(t, 200, "")
			a.get("/v1/links/a").want(t, 404, "not-found")
			continue
		}
		got.want(t, 409, "newer-links")
		if !strings.Contains(got.body, `"links":[{"domain":"*","match":"exact","slug":"a"}]`) {
			t.Errorf("got %s", got.body)
		}
		a.get("/v1/links/b").want(t, 404, "not-found")
	}
}

// A typical nginx map is imported with a single request.
func TestExampleMapOverARealStore(t *testing.T) {
	a := newStoreAPI(t)
	for _, mode := range []string{"&dry_run=true", "", "&mode=replace"} {
		_, r := a.importFile("format=nginx-map"+mode, exampleMap).want(t, 200, "").counts(t)
		if mode != "&mode=replace" && (r.Created != 2 || len(r.Settings) != 1 || *r.Settings[0].Settings.DefaultTarget != "https://store.com/") {
			t.Errorf("%s: got %+v", mode, r)
		}
	}
	var l link.Link
	a.get("/v1/links/go/summer-deal").want(t, 200, "").json(t, &l)
	if l.Target != "https://store.com/p/123?ref=aff_01" || l.Status != 302 {
		t.Errorf("got %+v", l)
	}
	if got := a.get("/v1/domains/*").body; !strings.Contains(got, `"default_target":"https://store.com/"`) {
		t.Errorf("got %s", got)
	}
	b := newStoreAPI(t)
	b.importFile("format=nginx-map&mode=replace", a.get("/v1/export?format=nginx-map").want(t, 200, "").body).want(t, 200, "")
	if got, want := withoutTimes(b), withoutTimes(a); withoutRevisions(got) != withoutRevisions(want) {
		t.Errorf("got %s, want %s", got, want)
	}
	// With a prefix, the map's default becomes a prefix link.
	_, r := b.importFile("format=nginx-map&mode=replace&prefix=go/", exampleMap).want(t, 200, "").counts(t)
	if r.Created != 1 || r.Unchanged != 2 || len(r.Settings) != 0 {
		t.Errorf("got %+v", r)
	}
	b.get("/v1/links/go/*").want(t, 200, "").json(t, &l)
	if l.Target != "https://store.com/" || l.Match != link.Prefix {
		t.Errorf("got %+v", l)
	}
}

// withoutTimes returns the links and settings of a, omitting the fields that the store assigns.
func withoutTimes(a *testServer) string {
	var b strings.Builder
	for row := range strings.Lines(a.get("/v1/export").body) {
		var l link.Link
		result{body: row}.json(a.t, &l)
		fmt.Fprintln(&b, l.Domain, l.Match, l.Slug, l.Target, l.Status, l.Tags, l.Note)
	}
	return b.String() + a.get("/v1/settings").body + a.get("/v1/domains").body
}

func withoutRevisions(s string) string { return revision.ReplaceAllString(s, "") }

var revision = regexp.MustCompile(`"revision":\d+`)

// Stricter settings apply only to new targets, not to those already stored.
func TestNarrowedSettingsOverARealStore(t *testing.T) {
	a := newStoreAPI(t)
	a.put("/v1/settings", `{"allowed_schemes":["myapp"]}`).want(t, 200, "")
	a.put("/v1/links/web", `{"target":"https://q.com/","expires_at":"2030-01-01T00:00:00Z","expired_target":"myapp://gone"}`).want(t, 201, "")
	a.put("/v1/links/app", `{"target":"myapp://open"}`).want(t, 201, "")
	a.put("/v1/settings", `{"allowed_target_hosts":["e.com"]}`).want(t, 200, "")

	for _, path := range []string{"/v1/links/web", "/v1/links/app"} {
		stored := a.get(path).want(t, 200, "")
		a.do(call{method: "PATCH", path: path, body: `{"enabled":false}`}).want(t, 200, "")
		a.do(call{method: "PATCH", path: path, body: `{"note":"x"}`}).want(t, 200, "")
		a.put(path, stored.body).want(t, 200, "")
		a.do(call{method: "PATCH", path: path, body: `{"target":"https://e.com/"}`}).want(t, 200, "")
		a.put(path, stored.body).want(t, 400, "invalid")
	}
	for _, patch := range []string{`{"target":"https://q.com/other"}`, `{"target":"https://q.com/"}`, `{"expired_target":"myapp://other"}`, `{"expired_target":"https://q.com/"}`} {
		a.do(call{method: "PATCH", path: "/v1/links/web", body: patch}).want(t, 400, "invalid")
	}
	a.put("/v1/links/new", `{"target":"https://q.com/"}`).want(t, 400, "invalid")
	a.post("/v1/links", `{"target":"https://q.com/"}`).want(t, 400, "invalid")
}

// Stricter settings do not prevent reimporting targets that are already stored.
func TestImportUnderNarrowedSettings(t *testing.T) {
	a := newStoreAPI(t)
	a.put("/v1/links/a", `{"target":"https://q.com/"}`).want(t, 201, "")
	a.put("/v1/settings", `{"allowed_target_hosts":["e.com"]}`).want(t, 200, "")
	const line = `{"slug":"a","target":"https://q.com/","note":"%s"}` + "\n"
	for _, query := range []string{"mode=merge", "mode=merge&strict=true", "mode=merge&dry_run=true", "mode=replace", "mode=replace&dry_run=true"} {
		c := call{method: "POST", path: "/v1/import?" + query, body: fmt.Sprintf(line, query), header: ndjson}
		if got, _ := a.do(c).want(t, 200, "").counts(t); got != (counts{0, 1, 0, 0}) {
			t.Errorf("%s: got %v", query, got)
		}
	}
	bad := call{method: "POST", path: "/v1/import?strict=true", header: ndjson, body: `{"slug":"a","target":"https://q.com/2"}` + "\n"}
	a.do(bad).want(t, 422, "rejected-lines")
	bad.body = `{"slug":"b","target":"https://q.com/"}` + "\n"
	a.do(bad).want(t, 422, "rejected-lines")
}
