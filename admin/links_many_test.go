package admin_test

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// The fake store supports only what the tests of all routes need. The tests below use a real store.

func (s *fakeStore) Scan(ctx context.Context, q raftstore.ListQuery, fn func(*link.Outline) error) error {
	page, err := s.List(raftstore.ListQuery{Domain: q.Domain, Prefix: q.Prefix, Tag: q.Tag, Limit: 1000})
	for _, l := range page.Links {
		var o link.Outline
		err = errors.Join(err, o.Read(l.AppendBinary(nil)), fn(&o))
	}
	return err
}

func (s *fakeStore) LinkCount() int                                { return 0 }
func (s *fakeStore) Matches(*raftstore.ListQuery, *link.Link) bool { return true }

func (s *fakeStore) EditLinks(_ context.Context, edits []raftstore.LinkEdit) (raftstore.EditResult, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return raftstore.EditResult{Updated: len(edits), Index: s.index}, s.writeErr
}

func (s *fakeStore) RewriteLinks(context.Context, string, func(*link.Link) *link.Link, func() error) (raftstore.EditResult, error) {
	return raftstore.EditResult{}, errors.ErrUnsupported
}

// listSlugs returns the slugs on all pages of a list of links, with "|" between the pages.
func (a *testServer) listSlugs(t *testing.T, query string) string {
	t.Helper()
	var slugs []string
	for cursor := ""; ; {
		var page api.LinkPage[api.LinkName]
		a.get("/v1/links?"+query+"&cursor="+url.QueryEscape(cursor)).want(t, 200, "").json(t, &page)
		for _, l := range page.Links {
			slugs = append(slugs, l.Slug)
		}
		if page.NextCursor == nil {
			return strings.Join(slugs, " ")
		}
		slugs, cursor = append(slugs, "|"), *page.NextCursor
	}
}

func TestSortAndCountLinks(t *testing.T) {
	a := newStoreAPI(t)
	a.do(call{method: "POST", path: "/v1/import", header: ndjson, body: `
{"slug":"a","target":"https://e.com/","created_at":"2020-01-03T00:00:00Z","tags":["Summer","shop"]}
{"slug":"ab","target":"https://e.com/","created_at":"2020-01-01T00:00:00Z","tags":["shop"]}
{"slug":"c","target":"https://e.com/","created_at":"2020-01-05T00:00:00Z"}
{"slug":"d","target":"https://e.com/","created_at":"2020-01-03T00:00:00Z","tags":["shop"]}
{"slug":"a","domain":"x.com","target":"https://e.com/","created_at":"2020-01-04T00:00:00Z","tags":["x"]}`}).want(t, 200, "")
	a.do(call{method: "PATCH", path: "/v1/links/d", body: `{"note":"new"}`}).want(t, 200, "")
	for query, want := range map[string]string{
		"sort=name&limit=2":                 "a ab | c d | a",
		"sort=name&limit=2&tag=shop":        "a ab | d",
		"sort=newest&limit=3":               "c a a | d ab",
		"sort=newest&limit=1&tag=shop":      "a | d | ab",
		"sort=edited&limit=5":               "d a ab c a",
		"slug=d&slug=a&slug=d&slug=nothing": "a d a",
		"slug=a&domain=x.com":               "a",
	} {
		if got := a.listSlugs(t, query); got != want {
			t.Errorf("%s lists %q, want %q", query, got, want)
		}
	}
	var bound api.Token
	a.post("/v1/tokens", `{"scopes":["links:read"],"tags":["x"]}`).want(t, 201, "").json(t, &bound)
	for _, tt := range []struct {
		query, token string
		want         int
	}{{"", "", 5}, {"&tag=shop", "", 3}, {"&sort=newest&text=NEW", "", 1}, {"&text=nothing", "", 0}, {"", bound.Token, 1}} {
		var page api.LinkPage[any]
		got := a.do(call{method: "GET", path: "/v1/links?count=true&limit=1" + tt.query, token: tt.token}).want(t, 200, "")
		got.json(t, &page)
		if page.Total == nil || *page.Total != tt.want {
			t.Errorf("count of %q: got %s, want a total of %d", tt.query, got.body, tt.want)
		}
	}
	for _, query := range []string{"sort=clicks", "sort=newest&cursor=KgAAYQ", "slug=a&prefix=a", strings.Repeat("slug=a&", 201)} {
		a.get("/v1/links?"+query).want(t, 400, "bad-parameter")
	}

	for _, tt := range []struct{ query, token, want string }{
		{"limit=2", "", `{"tags":[{"tag":"shop","links":3},{"tag":"Summer","links":1}],"truncated":true}`},
		{"text=sUM", "", `{"tags":[{"tag":"Summer","links":1}],"truncated":false}`},
		{"", bound.Token, `{"tags":[{"tag":"x","links":1}],"truncated":false}`},
	} {
		if got := a.do(call{method: "GET", path: "/v1/tags?" + tt.query, token: tt.token}).want(t, 200, ""); strings.TrimSpace(got.body) != tt.want {
			t.Errorf("tags with %q: got %s, want %s", tt.query, got.body, tt.want)
		}
	}
}

func (a *testServer) bulk(t *testing.T, query, body string) (r api.BulkResult) {
	t.Helper()
	a.post("/v1/bulk/links?"+query, body).want(t, 200, "").json(t, &r)
	return r
}

func TestBulkEditChangesAllTargetsAndIsUndoneAtOnce(t *testing.T) {
	a := newStoreAPI(t)
	a.put("/v1/settings", `{"history_days":30}`).want(t, 200, "")
	a.put("/v1/links/a", `{"target":"https://old.example/","tags":["x","y"],"fallback":"https://old.example/f",
		"rules":[{"when":{"country":["DE"]},"target":"https://old.example/de"}],
		"split":[{"name":"one","target":"https://old.example/1","weight":1},{"target":"https://old.example/2","weight":1}]}`).want(t, 201, "")
	a.put("/v1/links/b", `{"target":"https://other.example/","tags":["x"]}`).want(t, 201, "")
	a.put("/v1/links/c", `{"target":"https://old.example/"}`).want(t, 201, "")
	const edit = `{"search":{"tag":"x"},"replace":{"find":"old.","with":"new."},"remove_tags":["y"]`

	preview := a.bulk(t, "dry_run=true", edit+"}")
	var fields []string
	for _, f := range preview.Differences.Fields {
		fields = append(fields, f.Slug+"."+f.Field)
	}
	if diff := cmp.Diff([]string{"a.fallback", "a.rules", "a.split", "a.tags", "a.target"}, fields); diff != "" {
		t.Errorf("fields in the dry run (-want +got):\n%s", diff)
	}
	if got := a.listSlugs(t, "text=new.example"); got != "" {
		t.Errorf("the dry run changed %s", got)
	}
	a.post("/v1/bulk/links", edit+`,"if_plan":"0"}`).want(t, 412, "precondition-failed")
	done := a.bulk(t, "", edit+`,"if_plan":"`+preview.Plan+`"}`)
	if done.Matched != 2 || done.Updated != 1 || done.Unchanged != 1 {
		t.Errorf("got %+v, want one updated and one unchanged link", done)
	}
	if got := a.get("/v1/links/a").body; strings.Contains(got, "old.") || !strings.Contains(got, `"tags":["x"]`) || !strings.Contains(got, `"name":"one"`) {
		t.Errorf("the edited link is %s", got)
	}
	a.post("/v1/changes/"+done.Change+"/undo", "").want(t, 200, "")
	if got := a.listSlugs(t, "text=new.example") + a.listSlugs(t, "tag=y"); got != "a" {
		t.Errorf("after the undo, got %q, want the old link a", got)
	}

	deleted := a.bulk(t, "", `{"links":[{"slug":"a"},{"slug":"c"},{"slug":"a"}],"delete":true}`)
	if got := a.listSlugs(t, ""); got != "b" || deleted.Deleted != 2 {
		t.Errorf("after deleting %d links, got %q, want b", deleted.Deleted, got)
	}
	a.post("/v1/changes/"+deleted.Change+"/undo", "").want(t, 200, "")
	if got := a.listSlugs(t, ""); got != "a b c" {
		t.Errorf("after the undo, got %q", got)
	}
}

func TestInvalidBulkEditChangesNothing(t *testing.T) {
	a := newStoreAPI(t)
	a.put("/v1/links/a", `{"target":"https://e.com/shop"}`).want(t, 201, "")
	a.put("/v1/links/b", `{"target":"https://shop/"}`).want(t, 201, "")
	before := a.get("/v1/links").body
	for _, body := range []string{
		`{"search":{},"replace":{"find":"shop","with":"a b["}}`,
		`{"links":[{"slug":"a"},{"slug":"missing"}],"enabled":false}`,
		`{"links":[{"slug":"a"},{"slug":"b","revision":1}],"delete":true}`,
	} {
		if r := a.bulk(t, "dry_run=true", body); r.Rejected != 1 || len(r.Errors) != 1 {
			t.Errorf("dry run of %s: got %+v, want one rejected link", body, r)
		}
		a.post("/v1/bulk/links", body).want(t, 422, "rejected-links")
	}
	for _, body := range []string{
		`{"delete":true}`, `{"links":[],"delete":true}`, `{"search":null,"delete":true}`, `{"search":{"tags":"x"},"delete":true}`,
		`{"links":[{"slug":"a"}],"search":{},"delete":true}`, `{"search":{}}`, `{"search":{},"delete":true,"enabled":true}`,
		`{"search":{},"replace":{"find":"shop"}}`, `{"search":{},"replace":{"find":"","with":"x"}}`, `{"search":{},"add_tags":[""]}`,
	} {
		a.post("/v1/bulk/links", body).want(t, 400, "invalid")
	}
	if after := a.get("/v1/links").body; after != before {
		t.Errorf("the links changed from %s to %s", before, after)
	}
}

// A racingStore calls race once, after a bulk edit has read the links and before it writes them.
type racingStore struct {
	wholeStore
	race chan func()
}

func (s *racingStore) runRace() {
	select {
	case race := <-s.race:
		race()
	default:
	}
}

func (s *racingStore) EditLinks(ctx context.Context, edits []raftstore.LinkEdit) (raftstore.EditResult, error) {
	s.runRace()
	return s.wholeStore.EditLinks(ctx, edits)
}

func (s *racingStore) RewriteLinks(ctx context.Context, domain string, edit func(*link.Link) *link.Link, check func() error) (raftstore.EditResult, error) {
	return s.wholeStore.RewriteLinks(ctx, domain, edit, func() error {
		s.runRace()
		return check()
	})
}

func TestPublicURL(t *testing.T) {
	a := newStoreAPI(t)
	var bound api.Token
	a.post("/v1/tokens", `{"scopes":["reports:read"],"tags":["x"]}`).want(t, 201, "").json(t, &bound)
	for given, want := range map[string]string{
		`" Go.Example.com "`: "https://go.example.com", `"HTTPS://bücher.example:443/"`: "https://xn--bcher-kva.example",
		`"http://[::1]:8080"`: "http://[::1]:8080", `null`: "",
	} {
		a.do(call{method: "PATCH", path: "/v1/settings", body: `{"public_url":` + given + `}`}).want(t, 200, "")
		var session map[string]any
		a.do(call{method: "GET", path: "/v1/session", token: bound.Token}).want(t, 200, "").json(t, &session)
		if got, _ := session["public_url"].(string); got != want {
			t.Errorf("public_url %s: the session has %q, want %q", given, got, want)
		}
	}
	for _, bad := range []string{"ftp://e.com", "https://e.com/go", "https://e.com?a=1", "https://me@e.com", "*.e.com", "e.com:0", "e.com:70000", "a b", "https://"} {
		a.do(call{method: "PATCH", path: "/v1/settings", body: `{"public_url":"` + bad + `"}`}).want(t, 400, "invalid")
	}
}

func TestSessionDescribesTheProgram(t *testing.T) {
	a := newStoreAPI(t)
	a.do(call{method: "PATCH", path: "/v1/settings", body: `{"program_name":" 海辺 Friends ","program_payment_terms":"We pay monthly."}`}).want(t, 200, "")
	for _, bad := range []string{`{"program_name":"a\nb"}`, `{"program_payment_terms":"` + strings.Repeat("a", 501) + `"}`} {
		a.do(call{method: "PATCH", path: "/v1/settings", body: bad}).want(t, 400, "invalid")
	}
	r := a.do(call{method: "GET", path: "/v1/session"})
	if want := `"program_name":"海辺 Friends","program_payment_terms":"We pay monthly."`; !strings.Contains(r.body, want) {
		t.Errorf("got %s, want %s", r.body, want)
	}
}

func TestHugeBulkEditIsRefusedBeforeItIsDecoded(t *testing.T) {
	r := newStoreAPI(t).post("/v1/bulk/links", `{"delete":true,"links":[`+strings.Repeat(`{"slug":"a,:["},`, 100_000)+`{"unknown":1}]}`)
	r.want(t, 400, "invalid")
	if want := "the body has 200004 values"; !strings.Contains(r.body, want) {
		t.Errorf("got %s, want %q", r.body, want)
	}
}
