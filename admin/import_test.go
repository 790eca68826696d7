package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"turnout/api"
	"turnout/raftstore"
)

// counts holds the numbers of created, updated, unchanged and rejected links.
type counts [4]int

func (a result) counts(t testing.TB) (counts, api.ImportResult) {
	t.Helper()
	var r api.ImportResult
	if a.status >= 400 {
		var p struct{ Import api.ImportResult }
		a.json(t, &p)
		r = p.Import
	} else {
		a.json(t, &r)
	}
	return counts{r.Created, r.Updated, r.Unchanged, r.Rejected}, r
}

func TestImport(t *testing.T) {
	const (
		good = `{"slug":"a","target":"https://e.com/"}` + "\n"
		more = `{"slug":"b","target":"https://e.com/2","domain":"x.com","status":301}` + "\n"
		bad  = `{"slug":"c","target":"javascript:alert(1)"}` + "\n"
	)
	tests := []struct {
		name, query, body string
		status            int
		problem           string
		want              counts
		links             string // after it, "a" being there before with another target
	}{
		{"merge", "", good + more, 200, "", counts{1, 1, 0, 0}, "*/a *x.com/b"},
		{"again", "", good + good, 200, "", counts{0, 1, 0, 0}, "*/a"},
		{"nothing", "", "", 200, "", counts{}, "*/a"},
		{"a bad line is passed over", "", bad + more + "nope\n", 200, "", counts{1, 0, 0, 2}, "*/a *x.com/b"},
		{"strict", "&strict=true", good + more, 200, "", counts{1, 1, 0, 0}, "*/a *x.com/b"},
		{"strict with a bad line", "&strict=true", more + bad, 422, "rejected-lines", counts{0, 0, 0, 1}, "*/a"},
		{"dry run", "&dry_run=true", good + more + more + bad, 200, "", counts{1, 1, 0, 1}, "*/a"},
		{"strict dry run", "&dry_run=true&strict=true", more + bad, 422, "rejected-lines", counts{1, 0, 0, 1}, "*/a"},
		{"defaults", "&domain=Y.com&prefix=go/&status=308", good + more, 200, "", counts{2, 0, 0, 0}, "*/a *x.com/go/b *y.com/go/a"},
		{"bad mode", "&mode=sync", good, 400, "bad-parameter", counts{}, "*/a"},
		{"of a replacement", "&allow_empty=true", good, 400, "bad-parameter", counts{}, "*/a"},
		{"keeping of a replacement", "&format=csv&mode=replace&absent=keep", "slug,target\na,https://e.com/\n", 400, "bad-parameter", counts{}, "*/a"},
		{"of another format", "&map=target", good, 400, "bad-parameter", counts{}, "*/a"},
		{"a default of another format", "&case=exact", good, 400, "bad-parameter", counts{}, "*/a"},
		{"bad status", "&status=304", good, 400, "bad-parameter", counts{}, "*/a"},
		{"bad domain", "&domain=a..b", good, 400, "bad-parameter", counts{}, "*/a"},
		{"bad flag", "&strict=1", good, 400, "bad-parameter", counts{}, "*/a"},
		{"wrong format", "", "slug,target\n", 400, "bad-file", counts{}, "*/a"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a := newTestServer(t)
			a.addLink("a", "https://old.example/")
			got := a.do(call{method: "POST", path: "/v1/import?format=ndjson" + tt.query, body: tt.body, header: ndjson}).want(t, tt.status, tt.problem)
			n, r := got.counts(t)
			if n != tt.want {
				t.Errorf("got %v, want %v: %s", n, tt.want, got.body)
			}
			if tt.status == 200 && (r.Index == 0 || got.header.Get("Turnout-Index") != fmt.Sprint(r.Index)) {
				t.Errorf("index is %d, Turnout-Index %s", r.Index, got.header.Get("Turnout-Index"))
			}
			var keys []string
			for _, l := range a.store.sorted("", "") {
				keys = append(keys, strings.TrimSuffix("*"+l.Domain, "*")+"/"+l.Slug)
			}
			if links := strings.Join(keys, " "); links != tt.links {
				t.Errorf("links are %q, want %q", links, tt.links)
			}
		})
	}
}

// When memory is short, an import writes smaller batches.
func TestImportWithLittleMemory(t *testing.T) {
	lines := strings.Repeat(`{"slug":"a","target":"https://e.com/"}`+"\n", 5000)
	for spare, want := range map[int64]int{1 << 30: 1, 1 << 20: 2} {
		a := newTestServer(t, func(o *options) { o.SpareMemory = func() int64 { return spare } })
		a.post("/v1/import?format=ndjson", lines).want(t, 200, "")
		if a.store.batches != want {
			t.Errorf("with %d bytes to spare the links were written in %d parts, want %d", spare, a.store.batches, want)
		}
	}
}

// Every import is logged with its counts, whether or not it succeeds.
func TestImportIsLogged(t *testing.T) {
	a := newTestServer(t)
	const lines = `{"slug":"a","target":"https://e.com/"}` + "\n" + `{"slug":"b","target":"ftp://e.com/"}` + "\n"
	a.post("/v1/import?format=ndjson", lines).want(t, 200, "")
	a.post("/v1/import?format=ndjson&mode=replace&domain=*", lines).want(t, 422, "rejected-lines")
	for _, want := range []string{
		"msg=import by=root format=ndjson replace=false dry_run=false created=1 updated=0 unchanged=0 deleted=0 rejected=1",
		"replace=true dry_run=false created=0 updated=0 unchanged=0 deleted=0 rejected=1",
	} {
		if log := a.log.String(); !strings.Contains(log, want) {
			t.Errorf("%q is not in:\n%s", want, log)
		}
	}
}

func TestImportNamesTheFormat(t *testing.T) {
	a := newTestServer(t)
	const rows = "slug,target\na,https://e.com/\n"
	a.do(call{method: "POST", path: "/v1/import", body: rows, header: map[string]string{"Content-Type": "text/csv; charset=utf-8"}}).want(t, 200, "")
	if got := a.post("/v1/import", rows).want(t, 200, ""); !strings.Contains(got.body, `"format":"csv"`) {
		t.Errorf("%s does not say what the file is", got.body)
	}
	if got := a.post("/v1/import?domain=e.com&type=beg", rows).want(t, 400, "bad-parameter"); !strings.Contains(got.body, "type: can't be used with format csv") {
		t.Errorf("%s does not say what is wrong", got.body)
	}
	got := a.post("/v1/import?format=xml", rows).want(t, 400, "not-supported")
	if !strings.Contains(got.body, "ndjson, csv, nginx-map") {
		t.Errorf("%s does not say what there is", got.body)
	}
}

// All rejected lines are counted, but only the first 1,000 are listed.
func TestImportListsFirstErrors(t *testing.T) {
	a := newTestServer(t)
	got := a.do(call{method: "POST", path: "/v1/import", body: strings.Repeat("{}\n", api.MaxListed+5), header: ndjson}).want(t, 200, "")
	n, r := got.counts(t)
	if n[3] != api.MaxListed+5 || len(r.Errors) != api.MaxListed || r.Errors[999].Line != 1000 {
		t.Errorf("got %v and %d errors", n, len(r.Errors))
	}
}

// A non-strict merge detects a full domain only when it writes the links.
func TestImportIntoAFullDomain(t *testing.T) {
	a := newTestServer(t)
	a.store.rejectSlug = "b"
	body := `{"slug":"a","target":"https://e.com/"}` + "\n" + fileLine
	n, r := a.do(call{method: "POST", path: "/v1/import", body: body, header: ndjson}).want(t, 200, "").counts(t)
	if n != (counts{1, 0, 0, 1}) || r.Errors[0].Line != 2 || r.Errors[0].Slug != "b" {
		t.Errorf("got %v and %v", n, r.Errors)
	}
	a.addLink("c", "https://e.com/")
	a.do(call{method: "POST", path: "/v1/import?strict=true", body: body, header: ndjson}).want(t, 409, "too-many-regexes")
}

// If the store fails during an import, the response reports the progress so far.
func TestImportWithoutALeader(t *testing.T) {
	a := newTestServer(t)
	a.store.writeErr = raftstore.ErrNoLeader
	a.do(call{method: "POST", path: "/v1/import", body: fileLine, header: ndjson}).want(t, 503, "no-leader").counts(t)
	a.do(call{method: "GET", path: "/v1/export"}).want(t, 503, "no-leader")
}

func TestEmptyExport(t *testing.T) {
	a := newTestServer(t)
	if got := a.get("/v1/export").want(t, 200, ""); got.body != "" {
		t.Errorf("got %q", got.body)
	}
	if got := a.get("/v1/export?format=csv").want(t, 200, ""); strings.Count(got.body, "\n") != 1 {
		t.Errorf("got %q, want the header row", got.body)
	}
	a.get("/v1/export?format=yaml").want(t, 400, "not-supported")
}

// Some targets legitimately contain &amp;, so even a strict import only warns, and only once.
func TestImportWarnsOfEntities(t *testing.T) {
	a := newTestServer(t)
	for _, query := range []string{"format=ndjson", "format=ndjson&strict=true", "format=ndjson&mode=replace"} {
		var got api.ImportResult
		a.post("/v1/import?"+query, `{"slug":"a","target":"https://e.com/?a=1&amp;b=2"}`+"\n").want(t, 200, "").json(t, &got)
		if got.Rejected != 0 || got.Warned != 1 || len(got.Warnings) != 1 || got.Warnings[0].Line != 1 {
			t.Errorf("%s: %+v", query, got)
		}
	}
}
