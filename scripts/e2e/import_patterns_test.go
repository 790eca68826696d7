//go:build e2e

package e2e

import (
	"strings"
	"testing"
)

// TestPatternsInTables checks where visitors land after the import of rows that become regex links.
func TestPatternsInTables(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	n.call(200, "POST", "/v1/import?domain=127.0.0.1&scheme=https&strict=true", `old,new
/blog,/blog/
/cv/,/cv
/About,/about
/news-*,/all
/*/feed,/rss/$1
/old-*/,/new/$1/
/tag/{term}/,/find?q={term}&a=1
/p/:year/[name].html,/posts/[name]/:year
/docs/:rest*,/help/:rest*
/shop/,/store
^/shop/(.*),/store?item=$1
`)
	for path, want := range map[string]string{
		"/blog": "/blog/", "/blog/": "",
		"/cv/": "/cv", "/cv": "",
		"/About": "/about", "/about": "",
		"/News-2026/a": "/all", "/news": "",
		"/a/b/feed/": "/rss/a/b",
		"/old-a/":    "/new/a/",
		"/tag/x&a=2": "/find?q=x%26a%3D2&a=1", "/tag/x/y": "",
		"/p/2026/a%20b.html": "/posts/a%20b/2026", "/p/2026/a-html": "",
		"/docs": "/help/", "/docs/a/b/": "/help/a/b/", "/docsy": "",
		"/shop/": "/store", "/shop/a&b": "/store?item=a%26b",
	} {
		if got := strings.TrimPrefix(n.follow(path).Header.Get("Location"), "https://127.0.0.1"); got != want {
			t.Errorf("%s leads to %q, want %q", path, got, want)
		}
	}
}

func TestQueriesInTables(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	const route = "/v1/import?domain=127.0.0.1&scheme=https&strict=true"
	n.call(200, "POST", route, "old,new\n/p?id=1,/one\n/p,/all\n/p?id=1&lang=de,/eins\n/?p=a+b,/post\n/q,/kept\n")
	n.call(200, "POST", route, "old,new\n/p?id=1,/uno\n/p?id=2,/two\n/q?x=,/empty\n")
	for path, want := range map[string]string{
		"/p?id=1": "/uno", "/p?lang=de&id=1": "/eins", "/p?id=2&utm_source=a": "/two", "/p?id=3": "/all", "/p": "/all",
		"/?p=a%20b": "/post", "/?p=c": "",
		"/q?x=": "/empty", "/q": "/kept",
	} {
		if got := strings.TrimPrefix(n.follow(path).Header.Get("Location"), "https://127.0.0.1"); got != want {
			t.Errorf("%s leads to %q, want %q", path, got, want)
		}
	}
}

func TestQueriesInTablesHideNoStoredLink(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	const route = "/v1/import?domain=127.0.0.1&scheme=https"
	n.call(200, "PATCH", "/v1/settings", `{"default_target":"https://shop.example/"}`)
	n.call(201, "PUT", "/v1/links/any", `{"target":"https://shop.example/any"}`)
	n.call(200, "POST", route, "old,new\n/a,/1\n/blog/*,/2\n/c-*,/3\n")
	for _, path := range []string{"/", "/index.php", "/any", "/A/", "/blog", "/blog/x", "/c-d"} {
		if got, want := string(n.call(200, "POST", route, "old,new\n"+path+"?id=1,/x\n")), "add a row for https://127.0.0.1"+path+" itself"; !strings.Contains(got, want) {
			t.Errorf("the import responds with %s, want %q", got, want)
		}
	}
}

func TestQueriesThatWouldMisleadVisitorsAreRejected(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	const head = "slug,target,query,expires_at\n"
	for _, tt := range []struct{ other, row, want string }{
		{"/a,https://f.test/", "https://e.test/a?id=1,https://f.test/1", "add a row for https://e.test/a itself"},
		{"/b/*,https://f.test/", "https://e.test/b/x?id=1,https://f.test/1", "add a row for https://e.test/b/x itself"},
		{"/c?id=1,https://f.test/", "https://e.test/c?id=2,https://f.test/1", "repeat the rows"},
		{"https://e.test/d,https://f.test/,append", "https://e.test/d?id=1,https://e.test/d?item=1", "redirects to itself"},
		{"/e,https://f.test/,,2020-01-01", "/e?id=1,https://f.test/1", "has expired"},
		{"https://e.test/f?id=1,https://f.test/", "https://e.test/f,https://e.test/f?id=0", "redirects to itself"},
		{"https://e.test/h?id=1,https://f.test/", "https://e.test/h,https://e.test/h?c={click_id}", "redirects to itself"},
	} {
		together := n.call(200, "POST", "/v1/import?dry_run=true", head+tt.other+"\n"+tt.row+"\n")
		n.call(200, "POST", "/v1/import?strict=true", head+tt.other+"\n")
		for how, got := range map[string][]byte{"with": together, "after": n.call(200, "POST", "/v1/import", head+tt.row+"\n")} {
			if !strings.Contains(string(got), tt.want) {
				t.Errorf("%s %s %s gives %s, want %q", tt.row, how, tt.other, got, tt.want)
			}
		}
	}
	n.call(200, "POST", "/v1/import?strict=true", head+"https://e.test/g,https://e.test/g?id=1;2\nhttps://e.test/g?id=1;2,https://f.test/\n")
	// The expiry of e stays, unless the import resets it.
	if got := n.call(200, "POST", "/v1/import", "old,new\n/e,https://f.test/\n/e?id=1,https://f.test/1\n"); !strings.Contains(string(got), `"rejected":1,"errors":[{"line":3`) {
		t.Errorf("the import responds with %s, want only line 3 rejected", got)
	}
	n.call(200, "POST", "/v1/import?strict=true&absent=reset", "old,new\n/e?id=1,https://f.test/1\n")
}

func TestQueriesKeepTheStatusOfOtherRules(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	for _, tt := range []struct {
		row  string
		want int
	}{{"/p?id=1,https://f.test/,307", 307}, {"/p?id=1,https://f.test/,301", 301}, {"/p?id=2,https://f.test/,302", 301}} {
		n.call(200, "POST", "/v1/import?strict=true", "old,new,status\n"+tt.row+"\n")
		if got := n.follow("/p?id=1").StatusCode; got != tt.want {
			t.Errorf("after %s, /p?id=1 has the status %d, want %d", tt.row, got, tt.want)
		}
	}
}
