package admin_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/raftstore"
)

// keys lists the stored links, each followed by its target if that is not the default test target.
func (a *testServer) keys() string {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	var keys []string
	for _, l := range a.store.sorted("", "") {
		key := strings.TrimPrefix(l.Domain+"/"+l.Slug, "*/")
		if l.Target != "https://e.com/" {
			key += "=" + strings.TrimPrefix(l.Target, "https://e.com/")
		}
		keys = append(keys, key)
	}
	return strings.Join(keys, " ")
}

// replace runs a replacement and checks that no staged links are left behind.
func (a *testServer) replace(query, body string) result {
	a.t.Helper()
	got := a.do(call{method: "POST", path: "/v1/import?format=ndjson&mode=replace" + query, body: body, header: ndjson})
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	if a.store.replacing != nil {
		a.t.Errorf("%s: a replacement was left behind", query)
	}
	return got
}

// line returns an NDJSON line for a name of the form "slug", "domain/slug" or "slug=target path".
func line(name string) string {
	name, target, _ := strings.Cut(name, "=")
	domain := ""
	if host, slug, ok := strings.Cut(name, "/"); ok && strings.Contains(host, ".") {
		domain, name = fmt.Sprintf(`"domain":%q,`, host), slug
	}
	return fmt.Sprintf(`{%s"slug":%q,"target":"https://e.com/%s"}`+"\n", domain, name, target)
}

func lines(names ...string) string {
	var b strings.Builder
	for _, name := range names {
		b.WriteString(line(name))
	}
	return b.String()
}

func TestReplace(t *testing.T) {
	const before = "a=old go/x go/y x.com/go/x"
	bad := `{"slug":"c","target":"javascript:alert(1)"}` + "\n"
	tests := []struct {
		name, query, body string
		status            int
		problem           string
		want              [5]int // created, updated, unchanged, deleted, rejected
		links             string // "": those of before
	}{
		{"all", "", lines("a", "b", "go/x"), 200, "", [5]int{1, 1, 1, 2, 0}, "a b go/x"},
		{"the same", "", lines("a=old", "go/x", "go/y", "x.com/go/x"), 200, "", [5]int{0, 0, 4, 0, 0}, ""},
		{"domain", "&domain=X.com", lines("n", "x.com/m"), 200, "", [5]int{2, 0, 0, 1, 0}, "a=old go/x go/y x.com/m x.com/n"},
		{"prefix", "&prefix=go/", lines("go/x=new", "x.com/go/z"), 200, "", [5]int{1, 1, 0, 2, 0}, "a=old go/x=new x.com/go/z"},
		{"both", "&domain=x.com&prefix=go/", lines("go/n"), 200, "", [5]int{1, 0, 0, 1, 0}, "a=old go/x go/y x.com/go/n"},
		{"out of the domain", "&domain=x.com", lines("x.com/m", "y.com/m"), 422, "rejected-lines", [5]int{4: 1}, ""},
		{"out of the prefix", "&prefix=go/", lines("go/x", "x"), 422, "rejected-lines", [5]int{4: 1}, ""},
		{"a bad line", "", lines("a", "b") + bad, 422, "rejected-lines", [5]int{4: 1}, ""},
		{"strict is no choice", "&strict=false", lines("a") + bad + bad, 422, "rejected-lines", [5]int{4: 2}, ""},
		{"a key twice", "", lines("a", "b", "a"), 422, "rejected-lines", [5]int{4: 1}, ""},
		{"a domain without room", "", lines("b", "full", "a", "full"), 422, "rejected-lines", [5]int{4: 1}, ""},
		{"empty", "", "", 422, "empty-set", [5]int{}, ""},
		{"empty on purpose", "&allow_empty=true&prefix=go/", "", 200, "", [5]int{3: 3}, "a=old"},
		{"dry run", "&dry_run=true", lines("a", "b", "go/x"), 200, "", [5]int{1, 1, 1, 2, 0}, ""},
		{"dry run with a bad line", "&dry_run=true", bad, 422, "rejected-lines", [5]int{4: 1}, ""},
		{"dry run of nothing", "&dry_run=true", "", 422, "empty-set", [5]int{}, ""},
		{"no file", "", "go/x go/y\n", 400, "bad-file", [5]int{}, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a := newTestServer(t)
			a.store.rejectSlug = "full"
			a.do(call{method: "POST", path: "/v1/import?format=ndjson", body: lines(strings.Fields(before)...), header: ndjson}).want(t, 200, "")
			got := a.replace(tt.query, tt.body).want(t, tt.status, tt.problem)
			_, r := got.counts(t)
			if n := [5]int{r.Created, r.Updated, r.Unchanged, r.Deleted, r.Rejected}; n != tt.want {
				t.Errorf("got %v, want %v: %s", n, tt.want, got.body)
			}
			want := tt.links
			if want == "" {
				want = before
			}
			if links := a.keys(); links != want {
				t.Errorf("links are %q, want %q", links, want)
			}
			if tt.status == 200 && got.header.Get("Turnout-Index") != fmt.Sprint(r.Index) {
				t.Errorf("index is %d, Turnout-Index %s", r.Index, got.header.Get("Turnout-Index"))
			}
		})
	}
}

func TestReplaceDryRunNamesLinks(t *testing.T) {
	a := newTestServer(t)
	a.do(call{method: "POST", path: "/v1/import?format=ndjson", body: lines("a=old", "gone"), header: ndjson}).want(t, 200, "")
	_, r := a.replace("&dry_run=true", lines("a", "x.com/n")).want(t, 200, "").counts(t)
	if got := fmt.Sprint(r.Differences.Created, r.Differences.Updated, r.Differences.Deleted); got != "[{x.com exact n }] [{* exact a }] [{* exact gone }]" {
		t.Errorf("got %s", got)
	}
	var many strings.Builder
	for i := range api.MaxListed + 1 {
		many.WriteString(line(fmt.Sprint(i)))
	}
	if _, r = a.replace("&dry_run=true", many.String()).want(t, 200, "").counts(t); len(r.Differences.Created) != api.MaxListed || r.Created != api.MaxListed+1 {
		t.Errorf("got %d of %d links", len(r.Differences.Created), r.Created)
	}
	if _, r = a.replace("", lines("a")).want(t, 200, "").counts(t); r.Differences != nil {
		t.Error("a replacement names links")
	}
}

// A replacement does not silently overwrite links that were written while it ran.
func TestReplaceConflict(t *testing.T) {
	a := newTestServer(t)
	a.addLink("a", "https://e.com/")
	a.store.beforeCommit = func() { a.addLink("b/c", "https://e.com/meanwhile") }
	got := a.replace("", lines("n")).want(t, 409, "newer-links")
	var p struct {
		Links []struct{ Domain, Match, Slug string }
		Total int
	}
	got.json(t, &p)
	if p.Total != 1 || fmt.Sprint(p.Links) != "[{* exact b/c}]" {
		t.Errorf("got %s", got.body)
	}
	if links := a.keys(); links != "a b/c=meanwhile" {
		t.Errorf("links are %s", links)
	}
	a.replace("&overwrite_newer=true", lines("n")).want(t, 200, "")
	if links := a.keys(); links != "n" {
		t.Errorf("links are %s", links)
	}
}

func TestReplaceThatTheStoreRefuses(t *testing.T) {
	a := newTestServer(t)
	for err, problem := range map[error]string{
		raftstore.ErrNoLeader: "no-leader", raftstore.ErrReplacementGone: "given-up", raftstore.ErrOutcomeUnknown: "outcome-unknown",
		errors.New("disk on fire"): "internal",
	} {
		status := 503
		if problem == "internal" {
			status = 500
		}
		a.store.stageErr = err
		a.replace("", fileLine).want(t, status, problem)
		a.store.stageErr = nil
		a.store.beforeCommit = func() { a.store.writeErr = err }
		a.replace("", fileLine).want(t, status, problem)
		a.replace("", fileLine).want(t, status, problem) // from the beginning
		a.store.writeErr, a.store.beforeCommit = nil, nil
	}
	if _, err := a.store.Replace(t.Context(), raftstore.ReplaceOptions{}); err != nil {
		t.Fatal(err)
	}
	got := a.do(call{method: "POST", path: "/v1/import?format=ndjson&mode=replace", body: fileLine, header: ndjson}).want(t, 409, "busy")
	if got.header.Get("Retry-After") == "" {
		t.Error("there is no Retry-After")
	}
}

// A replacement is aborted if its client disconnects.
func TestReplaceThatIsAbandoned(t *testing.T) {
	a := newTestServer(t)
	a.addLink("a", "https://e.com/")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, w := io.Pipe()
	req, err := http.NewRequestWithContext(ctx, "POST", a.base+"/v1/import?format=ndjson&mode=replace", r)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+rootToken)
	done := make(chan error, 1)
	go func() {
		res, err := a.client.Do(req)
		if err == nil {
			res.Body.Close()
		}
		done <- err
	}()
	if _, err := io.WriteString(w, fileLine); err != nil {
		t.Fatal(err)
	}
	replacing := func() bool {
		a.store.mu.Lock()
		defer a.store.mu.Unlock()
		return a.store.replacing != nil
	}
	testwait.True(t, "the replacement has begun", replacing)
	cancel()
	w.CloseWithError(context.Canceled)
	if err := <-done; err == nil {
		t.Error("the client got an answer")
	}
	testwait.True(t, "the replacement has ended", func() bool { return !replacing() })
	if links := a.keys(); links != "a" {
		t.Errorf("links are %s", links)
	}
}

// hostileBodies are request bodies that are malformed or truncated.
var hostileBodies = map[string]string{
	"binary":            "\x7fELF\x00\x01\x02\xff\xfe" + strings.Repeat("\x00\xff", 5000),
	"binary further on": lines("a") + strings.Repeat("\x00\xff\n", 5000),
	"gzip":              "\x1f\x8b\x08\x00\x00\x00\x00\x00",
	"UTF-16":            "\xff\xfe{\x00",
	"spreadsheet":       "PK\x03\x04",
	"long line":         lines("n") + `{"slug":"` + strings.Repeat("x", 1<<20),
	"half a line":       lines("n") + `{"slug":"m","targ`,
	"deep":              lines("n") + strings.Repeat(`{"a":`, 10_000) + "\n",
	"duplicates":        strings.Repeat(line("n"), 20_000),
	"another format":    "map $uri $x { /a https://e.com/;",
	"half an array":     "[" + strings.TrimSpace(line("n")) + ",\n",
	"nothing":           "\n\n",
}

// An endless is a reader that yields letters without a line break.
type endless struct{ left int }

func (e *endless) Read(b []byte) (int, error) {
	if e.left <= 0 {
		return 0, io.EOF
	}
	n := min(len(b), e.left)
	for i := range b[:n] {
		b[i] = 'x'
	}
	e.left -= n
	return n, nil
}

// An unterminated line does not use more memory than the maximum line length.
func TestReplaceWithoutALineEnd(t *testing.T) {
	const size = 32 << 20
	a := newTestServer(t)
	a.addLink("a", "https://e.com/")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got, err := a.send("/v1/import?format=ndjson&mode=replace", io.MultiReader(strings.NewReader(line("n")+"{"), &endless{size}))
	runtime.ReadMemStats(&after)
	if err != nil {
		t.Fatal(err)
	}
	if n := after.TotalAlloc - before.TotalAlloc; n > 8<<20 {
		t.Errorf("%d bytes were allocated", n)
	}
	got.want(t, 422, "rejected-lines")
	if !strings.Contains(got.body, `"line":2`) {
		t.Errorf("got %s", got.body)
	}
	if links := a.keys(); links != "a" {
		t.Errorf("links are %s", links)
	}
}
