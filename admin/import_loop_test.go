package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestImportRejectsRedirectsToThemselves(t *testing.T) {
	const header = "slug,target,match\n"
	for _, tt := range []struct {
		name, query, file string
		want              []int // lines that are rejected
	}{
		{"same address", "", header + "a,https://go.example/a\nb,http://GO.example:80/b?x=1\nc,/c\n", []int{2, 3, 4}},
		{"other addresses", "", header + "a,https://go.example/b\nb,https://shop.example/b\nc,https://go.example:8443/c\n", nil},
		{"another spelling", "", header + "a,https://go.example/a/\nB,https://go.example/b\n", nil},
		{"spellings that lead to each other", "", header + "aB,/Ab\nAb,/aB\n", []int{3}},
		{"another spelling under a prefix", "", header + "a/b,/a/b/\na/*,https://e.com/\n", []int{2}},
		{"another spelling with a loop in its fallback", "", "slug,target,fallback\na,/a/,https://go.example/a\n", []int{2}},
		{"pattern", "", "slug,target\n/a-*,/a-new\n/b-*,/c\n", []int{2}},
		{"another spelling that has a link", "", header + "a,https://go.example/a/\nB,https://go.example/b\na/,https://e.com/\nb,https://e.com/\n", nil},
		{"prefix", "", header + "old/*,https://go.example/old/new/{+path}\n/*,https://go.example/home\n", []int{2, 3}},
		{"prefix whose target has a link", "", header + "old/*,https://go.example/old/new/{+path}\n/*,https://go.example/home\nhome,https://e.com/\nold/new/*,https://e.com/\n", nil},
		{"regex", "", header + "^/(.*)$,https://go.example/en/{+1},regex\n", []int{2}},
		{"regex that stops matching", "", header + `^/(.*)\.html$,https://go.example/{+1},regex` + "\n", nil},
		{"regex after one for its target", "&format=htaccess", "RewriteRule ^en/(.*)$ https://e.com/$1 [R,L]\nRewriteRule ^(.*)$ /en/$1 [R,L]\n", nil},
		{"fallback", "", "slug,target,fallback\na,https://e.com/,https://go.example/a\n", []int{2}},
		{"disabled link", "", "slug,target,enabled\na,https://go.example/a,false\n", nil},
		{"rule that changes the query", "&format=redirects-file", "/p id=1 /p?id=2 302\n", nil},
		{"rule on the country", "&format=redirects-file", "/p /p 302 Country=de\n", []int{1}},
		{"JSON", "", `{"slug":"a","target":"https://go.example/a"}` + "\n", []int{1}},
		{"nginx", "&format=nginx-map", "/a https://go.example/a;\ndefault https://go.example/missing;\n", []int{1, 2}},
		{"default whose target has a link", "&format=nginx-map", "/home https://e.com/;\ndefault https://go.example/home;\n", nil},
		{"HAProxy", "&format=haproxy-map", "/a /a\n", []int{1}},
		{"Vercel", "&format=vercel", `[{"source":"/:path*","destination":"/en/:path*"}]`, []int{1}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for _, mode := range []string{"&dry_run=true", "&strict=true", "&mode=replace", ""} {
				status, problem := 200, ""
				if tt.want != nil && (mode == "&strict=true" || mode == "&mode=replace") {
					status, problem = 422, "rejected-lines"
				}
				got := newTestServer(t).post("/v1/import?domain=go.example&scheme=https"+tt.query+mode, tt.file).want(t, status, problem)
				if status != 200 {
					continue
				}
				var lines []int
				_, result := got.counts(t)
				for _, e := range result.Errors {
					lines = append(lines, e.Line)
					if !strings.Contains(e.Error, "redirects to itself") {
						t.Errorf("%q: line %d: %s", mode, e.Line, e.Error)
					}
				}
				if diff := cmp.Diff(tt.want, lines); diff != "" {
					t.Errorf("%q: rejected lines (-want +got):\n%s", mode, diff)
				}
			}
		})
	}
}

// A link for all domains loops only if its target's host is served by the cluster, and has no link
// of its own for the path.
func TestImportRejectsLoopsThroughAnotherDomain(t *testing.T) {
	a := newTestServer(t)
	a.do(call{method: "PUT", path: "/v1/domains/go.example", body: `{"case":"fold"}`}).want(t, 201, "")
	a.do(call{method: "PUT", path: "/v1/links/own?domain=go.example", body: `{"target":"https://e.com/"}`}).want(t, 201, "")
	got := a.post("/v1/import", "slug,target\nloop,https://go.example/loop\nown,https://go.example/own\nshop,https://shop.example/shop\n").want(t, 200, "")
	if _, r := got.counts(t); r.Created != 2 || len(r.Errors) != 1 || r.Errors[0].Slug != "loop" {
		t.Errorf("got %s, want only the link loop rejected", got.body)
	}
}

func TestImportDetectsTheFormatByFileName(t *testing.T) {
	const file = "/tents https://shop.example/tents\n"
	a := newTestServer(t)
	a.post("/v1/import", file).want(t, 400, "bad-file")
	got := a.do(call{method: "POST", path: "/v1/import", body: file, header: map[string]string{"Content-Disposition": `attachment; filename="_redirects"`}}).want(t, 200, "")
	if !strings.Contains(got.body, `"format":"redirects-file"`) {
		t.Errorf("got %s, want the format redirects-file", got.body)
	}
}

func TestOnlyStrictImportsRejectPages(t *testing.T) {
	a := newTestServer(t)
	const path = "/v1/import?domain=go.example&scheme=https&format="
	for format, file := range map[string]string{
		"csv":            "old,new\n/a,/b\n/c,/c\n",
		"redirects-file": "/a /b\n/de/* /de/404.html 404\n/* /index.html 200\n",
	} {
		a.post(path+format+"&strict=true", file).want(t, 422, "rejected-lines")
		a.post(path+format+"&mode=replace", file).want(t, 422, "rejected-lines")
		if _, result := a.post(path+format, file).want(t, 200, "").counts(t); len(result.Errors) > 0 {
			t.Errorf("%s: got errors %v, want none", format, result.Errors)
		}
	}
	// Lines must not disappear among notices that aren't listed.
	if _, result := a.post(path+"redirects-file", strings.Repeat("/a /b 200\n", 120)).want(t, 200, "").counts(t); result.Rejected != 70 {
		t.Errorf("got %d of 120 rewrites rejected, want 70", result.Rejected)
	}
}

func TestImportLimitsRespellings(t *testing.T) {
	file := "old,new\n"
	for i := range 103 {
		file += fmt.Sprintf("/p%d,/p%[1]d/\n", i)
	}
	got := newTestServer(t).post("/v1/import?domain=go.example&scheme=https", file).want(t, 200, "")
	if _, r := got.counts(t); r.Created != 100 || r.Rejected != 3 {
		t.Errorf("got %s, want 100 links created and 3 rejected", got.body)
	}
}

func TestImportRejectsPatternsThatAPrefixHides(t *testing.T) {
	const file = "old,new\n/a/{id},/x/{id}\n/b/{id},/y/{id}\n/a/*,/z\n"
	for _, mode := range []string{"", "&dry_run=true"} {
		got := newTestServer(t).post("/v1/import?domain=go.example&scheme=https"+mode, file).want(t, 200, "")
		if _, r := got.counts(t); r.Created != 2 || len(r.Errors) != 1 || r.Errors[0].Line != 2 {
			t.Errorf("%q: got %s, want only line 2 rejected", mode, got.body)
		}
	}
}

func TestImportRejectsTheOppositeOfAStoredRespelling(t *testing.T) {
	const url = "/v1/import?domain=go.example&scheme=https"
	s := newTestServer(t)
	s.post(url, "old,new\n/a,/a/\n").want(t, 200, "")
	got := s.post(url, "old,new\n/a/,/a\n").want(t, 200, "")
	if _, r := got.counts(t); r.Rejected != 1 {
		t.Errorf("got %s, want the row rejected", got.body)
	}
}
