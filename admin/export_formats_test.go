package admin_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"turnout/api"
)

// A linksProblem holds the fields of a problem that list links.
type linksProblem struct {
	Links []struct{ Domain, Match, Slug, Error string }
	Total int
}

func (a *testServer) importLines(names ...string) {
	a.t.Helper()
	a.do(call{method: "POST", path: "/v1/import?format=ndjson&strict=true", body: lines(names...), header: ndjson}).want(a.t, 200, "")
}

// Links exported in another system's format are unchanged when imported again.
func TestExportForOtherSystems(t *testing.T) {
	for query, contentType := range map[string]string{
		"format=nginx-map":                               "text/plain; charset=utf-8",
		"format=nginx-map&prefix=go/":                    "text/plain; charset=utf-8",
		"format=workers-kv&prefix=go/&value=json:url":    "application/json",
		"format=workers-kv&key_prefix=link:&case=fold":   "application/json",
		"format=haproxy-map":                             "text/plain; charset=utf-8",
		"format=haproxy-map&source=base&domain=x.com":    "text/plain; charset=utf-8",
		"format=cloudflare-bulk&domain=x.com":            "text/csv; charset=utf-8",
		"format=nginx-map&domain=x.com&source=$host$uri": "text/plain; charset=utf-8",
		"format=nginx-map&domain=x.com&status=302":       "text/plain; charset=utf-8",
	} {
		t.Run(query, func(t *testing.T) {
			from, to := newTestServer(t), newTestServer(t)
			names := []string{"go/a=1", "go/b=2?x=1", "go/c#=3"}
			if strings.Contains(query, "x.com") {
				names = []string{"x.com/go/a=1", "x.com/b=2?x=1"}
			}
			from.importLines(names...)
			file := from.get("/v1/export?"+query).want(t, 200, "")
			if got := file.header.Get("Content-Type"); got != contentType {
				t.Errorf("Content-Type is %q, want %q", got, contentType)
			}
			if got := file.header.Get("Turnout-Skipped"); got != "0" {
				t.Errorf("Turnout-Skipped is %q", got)
			}
			to.importFile(query+"&mode=replace", file.body).want(t, 200, "")
			if got, want := to.keys(), from.keys(); got != want {
				t.Errorf("got %s, want %s, by\n%s", got, want, file.body)
			}
		})
	}
}

// Links that a format cannot represent are listed, and omitted only with skip=true.
func TestExportOfWhatCannotBeHeld(t *testing.T) {
	a := newTestServer(t)
	a.importLines("a", "b", "x.com/c")
	a.put("/v1/links/d", `{"target":"https://e.com/","tags":["x"],"note":"y"}`).want(t, 201, "")
	a.put("/v1/links/e", `{"target":"https://e.com/","status":301}`).want(t, 201, "")
	got := a.get("/v1/export?format=haproxy-map").want(t, 422, "cannot-hold")
	var p linksProblem
	got.json(t, &p)
	if p.Total != 3 || len(p.Links) != 3 || p.Links[0].Slug != "d" || !strings.Contains(p.Links[0].Error, "drop_labels=true") ||
		!strings.Contains(p.Links[1].Error, "status=301") || p.Links[2].Domain != "x.com" {
		t.Errorf("got %s", got.body)
	}
	got = a.get("/v1/export?format=haproxy-map&skip=true").want(t, 200, "")
	if got.body != "/a https://e.com/\n/b https://e.com/\n" || got.header.Get("Turnout-Skipped") != "3" {
		t.Errorf("got %q and %s skipped", got.body, got.header.Get("Turnout-Skipped"))
	}
	got = a.get("/v1/export?format=haproxy-map&skip=true&drop_labels=true").want(t, 200, "")
	if !strings.Contains(got.body, "/d ") || got.header.Get("Turnout-Skipped") != "2" {
		t.Errorf("got %q and %s skipped", got.body, got.header.Get("Turnout-Skipped"))
	}
	for query, field := range map[string]string{
		"format=ndjson&skip=true": "skip", "format=csv&status=301": "status", "format=csv&drop_labels=true": "drop_labels",
		"format=ndjson&source=$uri": "source", "format=haproxy-map&case=none": "case", "format=nginx-map&skip=yes": "skip",
	} {
		var p struct{ Field string }
		a.get("/v1/export?"+query).want(t, 400, "bad-parameter").json(t, &p)
		if p.Field != field {
			t.Errorf("%s: field %q", query, p.Field)
		}
	}
}

func TestExportNamesTheFirstLinks(t *testing.T) {
	a := newTestServer(t)
	var names []string
	for i := range api.MaxListed + 2 {
		names = append(names, fmt.Sprintf("x.com/%d", i))
	}
	a.importLines(names...)
	var p linksProblem
	a.get("/v1/export?format=haproxy-map").want(t, 422, "cannot-hold").json(t, &p)
	if p.Total != api.MaxListed+2 || len(p.Links) != api.MaxListed {
		t.Errorf("got %d of %d", len(p.Links), p.Total)
	}
}

// Exports accept the same search filters as lists.
func TestExportOfASearch(t *testing.T) {
	a := newTestServer(t)
	a.put("/v1/links/hats", `{"target":"https://shop.example/Hats","tags":["summer"]}`).want(t, 201, "")
	a.put("/v1/links/caps", `{"target":"https://shop.example/caps","tags":["summer"],"note":"no hat"}`).want(t, 201, "")
	a.put("/v1/links/scarfs", `{"target":"https://shop.example/scarfs","note":"no hat"}`).want(t, 201, "")
	for query, want := range map[string]int{"": 3, "tag=summer": 2, "text=HAT": 3, "tag=summer&text=hats": 1, "tag=winter": 0} {
		got := a.get("/v1/export?"+query).want(t, 200, "").body
		if strings.Count(got, "\n") != want {
			t.Errorf("%s: want %d links, got\n%s", query, want, got)
		}
	}
}

// An nginx map includes the default target of its domain.
func TestExportOfADefault(t *testing.T) {
	a := newTestServer(t)
	a.importLines("a", "x.com/a")
	a.put("/v1/settings", `{"default_target":"https://all.example/"}`).want(t, 200, "")
	a.put("/v1/domains/x.com", `{"default_target":"https://one.example/","default_status":301}`).want(t, 201, "")
	for query, want := range map[string]string{
		"skip=true":          `default "https://all.example/"`,
		"domain=*":           `default "https://all.example/"`,
		"domain=*&prefix=a/": "",
		"domain=*&text=a":    "",
		"skip=true&tag=a":    "",
		"domain=y.com":       "",
		"domain=x.com&skip=true&drop_labels=true": "",
	} {
		got := a.get("/v1/export?format=nginx-map&"+query).want(t, 200, "").body
		if want == "" && strings.Contains(got, "default") || !strings.Contains(got, want) {
			t.Errorf("%s: got\n%s", query, got)
		}
	}
	var p linksProblem
	a.get("/v1/export?format=nginx-map&domain=x.com").want(t, 422, "cannot-hold").json(t, &p)
	if p.Total != 1 || p.Links[0].Domain != "x.com" || p.Links[0].Slug != "" || !strings.Contains(p.Links[0].Error, "301") {
		t.Errorf("got %+v", p)
	}
	a.put("/v1/domains/x.com", `{"default_target":"https://one.example/$"}`).want(t, 200, "")
	a.get("/v1/export?format=nginx-map&domain=x.com").want(t, 422, "cannot-hold").json(t, &p)
	if p.Total != 1 || !strings.Contains(p.Links[0].Error, "$") {
		t.Errorf("got %+v", p)
	}
}

// Domain settings that the format cannot represent are listed like links.
func TestExportNamesSettings(t *testing.T) {
	for _, tt := range []struct{ settings, query, want string }{
		{`{"case":"exact"}`, "format=nginx-map", "case is exact, but the file would be used with fold"},
		{`{"case":"exact"}`, "format=haproxy-map", ""},
		{`{"case":"fold"}`, "format=haproxy-map", "its case is fold, but the file would be used with exact; export with case=fold"},
		{`{"case":"fold"}`, "format=haproxy-map&case=fold", ""},
		{`{"case":"fold"}`, "format=cloudflare-bulk", "its case is fold, but the file would be used with exact"},
		{`{"slug_from":"last_segment"}`, "format=haproxy-map", "its slug_from is last_segment, but the file would be used with path"},
		{`{"slug_from":"last_segment"}`, "format=workers-kv", "export with slug_from=last_segment"},
		{`{"slug_from":"last_segment"}`, "format=workers-kv&slug_from=last_segment", ""},
		{`{"default_target":"https://d.com/"}`, "format=workers-kv", "its default_target is https://d.com/, which the file can't hold"},
		{`{"default_target":"https://d.com/"}`, "format=workers-kv&prefix=a", ""},
		{`{"default_target":"https://d.com/"}`, "format=nginx-map", ""},
		{`{"default_target":"https://d.com/","case":"exact"}`, "format=ndjson", ""},
	} {
		a := newTestServer(t)
		a.importLines("x.com/ab", "x.com/ac")
		a.put("/v1/domains/x.com", tt.settings).want(t, 201, "")
		got := a.get("/v1/export?domain=x.com&" + tt.query)
		if tt.want == "" {
			got.want(t, 200, "")
			continue
		}
		var p linksProblem
		got.want(t, 422, "cannot-hold").json(t, &p)
		if p.Total != 1 || p.Links[0].Domain != "x.com" || p.Links[0].Slug != "" || !strings.HasSuffix(p.Links[0].Error, tt.want) {
			t.Errorf("%s of %s: got %+v, want %q", tt.query, tt.settings, p, tt.want)
		}
	}
}

func TestBackupAndRestore(t *testing.T) {
	from, to := newTestServer(t), newTestServer(t)
	from.importLines("a=1", "x.com/b=2")
	file := from.get("/v1/backup").want(t, 200, "")
	if got := file.header.Get("Content-Disposition"); got != `attachment; filename="turnout-20261120T073000Z-102.backup"` {
		t.Errorf("Content-Disposition is %s", got)
	}
	if got := file.header.Get("Turnout-Index"); got != "102" {
		t.Errorf("Turnout-Index is %s", got)
	}
	c := call{method: "POST", path: "/v1/restore", body: file.body, header: octets}
	got := to.do(c).want(t, 200, "")
	var r map[string]int
	if err := json.Unmarshal([]byte(got.body), &r); err != nil || r["links"] != 2 || r["tokens"] != 1 || r["backup_index"] != 7 {
		t.Errorf("got %s", got.body)
	}
	if got.header.Get("Turnout-Index") != fmt.Sprint(r["index"]) || to.keys() != from.keys() {
		t.Errorf("got %s as of %s", to.keys(), got.header.Get("Turnout-Index"))
	}
	to.do(c).want(t, 409, "not-fresh")
	c.body = "not a backup"
	to.do(c).want(t, 400, "bad-file")
	c.header = map[string]string{"Content-Encoding": "gzip"}
	to.do(c).want(t, 415, "unsupported-encoding")
}
