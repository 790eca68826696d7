package linkfile_test

import (
	"strings"
	"testing"

	"turnout/admin/linkfile"
)

func TestNetlifyTOML(t *testing.T) {
	for _, tt := range []noticeTest{
		{"tables", `[build]
  command = """
[[redirects]]
"""

[[redirects]]
  from = "/tents"
  to = "https://e.com/tents"

[[redirects]] # with conditions
  from = "/item"
  to = "https://e.com/p/:id"
  status = 302
  force = true
  query = {id = ":id"}
  [redirects.conditions]
    Country = ["de", "at"]

[[redirects]]
  from = "/news/*"
  to = "https://e.com/:splat"
  status = 307

[[redirects]]
  from = "/*"
  to = "/index.html"
  status = 200

[[redirects]]
  from = "/x"
  to = "https://e.com/"
  staus = 302

[[redirects]]
  from = "/y"
`, `
6 tents -> https://e.com/tents append 301
19 prefix news/* -> https://e.com/{+path} append 307
19 news -> https://e.com/ append 307
29 refused: the key "staus" isn't supported…
34 refused: want a path and a target…
10 item ->  append country [DE AT] query id=* -> https://e.com/p/{query.id}
24 note: line 24 was skipped: status 200 shows the page…
`, opts()},
		{"no redirects", "[build]\n", "0 note: the file has no redirects\n", opts()},
		{"invalid", "[[redirects]]\nfrom = /a\n", "end: line 2: the file isn't valid TOML…\n", opts()},
		{"deep nesting", "a = " + strings.Repeat(`["]",`, 100), "end: line 1: values are nested more than 32 deep\n", opts()},
	} {
		tt.run(t, linkfile.NetlifyTOML)
	}
}

func TestVercel(t *testing.T) {
	for _, tt := range []noticeTest{
		{"patterns", `{"cleanUrls": true, "redirects": [
{"source": "/blog", "destination": "https://e.com/?from=blog"},
{"source": "/blog/:path*", "destination": "https://e.com/b/:path*", "permanent": false},
{"source": "/docs/(.*)", "destination": "https://e.com/$1", "statusCode": 301},
{"source": "/p/:id(\\d{1,})/:lang?", "destination": "https://e.com/:lang?id=:id"},
{"source": "/f/:parts+", "destination": "https://e.com/:parts+"},
{"source": "/caf\u00e9\\(1\\)", "destination": "https://e.com/"},
{"source": "/:path((?!uk/).*)", "destination": "https://e.com/"},
{"source": "/star/*", "destination": "https://e.com/"},
{"source": "/a", "destination": "https://e.com/", "permanent": "false"},
{"source": "/b", "destination": "https://e.com/", "preserveQueryParams": true}
]}`, `
2 blog -> https://e.com/?from=blog append 308
3 prefix blog/* -> https://e.com/b/{+path} append 307
4 prefix docs/* -> https://e.com/{+path} append 301
5 1 regex ^/p/(\d{1,})(?:/([^/]+))?$ -> https://e.com/{+2}?id={+1} append 308
6 2 regex ^/f/((?:[^/]+)(?:/(?:[^/]+))*)$ -> https://e.com/{+1} append 308
7 café(1) -> https://e.com/ append 308
8 refused: …look-around…
9 refused: '*' isn't supported at this place…
10 refused: permanent is "false", want true or false without quotes
11 refused: the property "preserveQueryParams" isn't supported…
1 note: cleanUrls was skipped…
3 note: line 3 doesn't get other spellings of the path in line 2, /blog,…
`, opts()},
		{"conditions", `{"redirects": [
{"source": "/a", "destination": "https://e.com/uk", "has": [{"type": "header", "key": "x-vercel-ip-country", "value": "(GB|IE)"}]},
{"source": "/a", "destination": "https://e.com/:n", "has": [{"type": "query", "key": "id", "value": "(?<n>.*)"}]},
{"source": "/a", "destination": "https://e.com/"},
{"source": "/:path*", "destination": "https://e.com/:path*", "has": [{"type": "host", "value": "old.example"}]},
{"source": "/c", "destination": "https://e.com/", "has": [{"type": "cookie", "key": "beta"}]},
{"source": "/d", "destination": "https://e.com/", "has": [{"type": "query", "key": "id", "value": "\\d+"}]},
{"source": "/e", "destination": "https://e.com/", "missing": [{"type": "query", "key": "id", "value": "1"}]}
]}`, `
4 a -> https://e.com/ append 308 country [GB IE] -> https://e.com/uk, query id=* -> https://e.com/{query.id}
5 prefix old.example /* -> https://e.com/{+path} append 308
6 refused: the condition on the cookie beta isn't supported…
7 refused: the condition on the query id isn't supported…
8 refused: the condition on the query id isn't supported…
5 note: on old.example, this entry takes precedence…
`, opts()},
		{"truncated", `{"redirects": [{"source": "/a", "destination": "https://e.com/"},`, "end: line 1: the file ends before…\n", opts()},
		{"missing comma", "{\"redirects\": [{\"source\": \"/a\"}\n{\"source\": \"/b\"}]}", "end: line 2: a comma is missing before {\n", opts()},
		{"deep nesting", strings.Repeat("[", 100), "end: line 1: values are nested more than 64 deep\n", opts()},
	} {
		tt.run(t, linkfile.Vercel)
	}
	if got := summarize(t, open(t, linkfile.Vercel, strings.Repeat(" ", 4<<20)+"[]", opts())); !strings.Contains(got, "larger than 4 MiB") {
		t.Errorf("a large file is read as %s", got)
	}
}

func TestNextJS(t *testing.T) {
	const entry = "{source: '/a', destination: 'https://e.com/', permanent: true}"
	const link, computed = "1 a -> https://e.com/ append 308\n", "end: line 1: the list of redirects is computed by code…\n"
	for _, tt := range []noticeTest{
		{"a configuration", `/** @type {import('next').NextConfig} */
module.exports = {
  basePath: '/site',
  webpack(config) { config.module.rules.push({ test: /['"]\.svg$/ }); return config },
  async rewrites() { return [] },
  async redirects() {
    return [
      // the old blog's posts
      { source: '/blog/:slug*', destination: '/news/:slug*', permanent: true, },
      { source: "/p/:id", destination: ` + "`https://e.com/:id`" + `, basePath: false, permanent: false },
      { source: '/env', destination: process.env.URL + '/x', permanent: false },
      ...more(1, 2),
    ]
  },
}
`, `
9 prefix a.example site/blog/* -> https://a.example/site/news/{+trimmed_path} append 308
9 a.example site/blog -> https://a.example/site/news append 308
10 1 regex a.example (?i)^/p/([^/]+)/?$ -> https://e.com/{+1} append 307
11 refused: the entry is computed by code…
12 refused: the entry is computed by code…
5 note: rewrites was skipped…
`, opts(domain("a.example"), scheme("https"))},
		{"arrow function", "export default {redirects: async () => [" + entry + "]}", link, opts()},
		{"TypeScript", "const moved: Redirect[] = [" + entry + "]; export default {async redirects(): Promise<Redirect[]> { return moved }}", link, opts()},
		{"JSON", `[{"source": "/a", "destination": "https://e.com/", "permanent": true}]`, link, opts()},
		{"a condition", "export default {redirects() { if (live) return [" + entry + "]; return [] }}", computed, opts()},
		{"a method call", "export default {redirects() { return [" + entry + "].filter(keep) }}", computed, opts()},
		{"a changed constant", "const l = [" + entry + "]; l.pop(); export default {redirects() { return l }}", computed, opts()},
		{"an import", "import redirects from './moved'; export default {redirects}", computed, opts()},
		{"a computed base path", "export default {basePath: base, redirects: () => []}", "end: line 1: basePath is computed…\n", opts()},
	} {
		tt.run(t, linkfile.NextJS)
	}
}

func TestFirebase(t *testing.T) {
	for _, tt := range []noticeTest{
		{"patterns", `{"hosting": {"redirects": [ // Firebase allows comments
{"source": "team+us", "destination": "https://e.com/team", "type": 302},
{"source": "/docs/**", "destination": "https://e.com/docs", "type": 301},
{"source": "/blog/:post*", "destination": "https://e.com/:post", "type": 301},
{"source": "/old{,/**}", "destination": "https://e.com/", "type": 301},
{"source": "/img/*.@(jpg|png)", "destination": "https://e.com/", "type": 301},
{"regex": "/u/(\\d+)/(?P<tab>.+)", "destination": "https://e.com:8443/:1/:tab", "type": 301},
{"source": "!/app/**", "destination": "https://e.com/", "type": 301}
], "rewrites": []}}`, `
2 team+us -> https://e.com/team append
3 prefix docs/* -> https://e.com/docs append 301
4 prefix blog/* -> https://e.com/{+trimmed_path} append 301
4 blog -> https://e.com/ append 301
5 1 regex ^/old(?:|/.*)/?$ -> https://e.com/ append 301
6 2 regex ^/img/[^/]*\.(?:jpg|png)/?$ -> https://e.com/ append 301
7 3 regex ^(?:/u/(\d+)/(?P<tab>.+))$ -> https://e.com:8443/{+1}/{+tab} append 301
8 refused: it matches all paths except some…
9 note: rewrites was skipped…
`, opts()},
		{"one of several sites", `{"hosting": [{"target": "app"}, {"redirects": [{"source": "/a", "destination": "https://e.com/"}]}]}`, "1 a -> https://e.com/ append 301\n", opts()},
		{"several sites", "{\"hosting\": [{\"redirects\": [{}]},\n{\"redirects\": [{}, {}]}]}", "end: line 2: this site has redirects, and so has the one in line 1…\n", opts()},
	} {
		tt.run(t, linkfile.Firebase)
	}
}

// No configuration makes a decoder panic or return a malformed item.
func FuzzReadConfiguration(f *testing.F) {
	formats := []linkfile.Format{linkfile.Htaccess, linkfile.RedirectsFile, linkfile.NetlifyTOML, linkfile.Vercel, linkfile.NextJS, linkfile.Firebase}
	for i, seed := range []string{
		"<VirtualHost *:443>\nServerName a.example\nRewriteEngine on\n<Directory /a>\nRewriteCond %{HTTP_HOST} !^(a)$ [OR]\nRewriteRule ^a - [L]\nRewriteRule (.*) /b/$1 [R]\n</Directory>\nErrorDocument 404 https://e.com/\nRedirect /a /b\n</VirtualHost>\n",
		"/a/:b/* c=:d /:b/:splat 301 Country=de\nhttp://a.example/* /x\n",
		"[[redirects]]\nfrom = \"/a/*\"\nto = \"/:splat\"\nquery = {a = \":a\"}\n",
		`{"redirects": [{"source": "/a/:b(\\d+)/:c*", "destination": "/:c*/$1", "has": [{"type": "query", "key": "a", "value": "b"}]}]}`,
		"const a = [{source: '/:a?', destination: `/\\u0041`, missing: [{type: 'header', key: 'a'}]}]; x = {basePath: '/b', redirects: () => a, t: /a/}",
		`{"hosting": [{"redirects": [{"source": "**/{a,@(b|[!c])}", "destination": "/"}, {"regex": "(a)", "destination": "/:1"}]}]}`,
	} {
		f.Add(seed, uint8(i))
	}
	f.Fuzz(func(t *testing.T, text string, format uint8) {
		items, _ := readItems(open(t, formats[int(format)%len(formats)], text, opts(domain("a.example"), scheme("https"))))
		for _, it := range items {
			checkItem(t, it)
		}
	})
}

func TestNextJSLocales(t *testing.T) {
	const locales = `i18n: {locales: ["en", "de"], defaultLocale: "en", localeDetection: false}`
	const skipped = "1 e.com a -> https://e.com/b append 308\n1 note: i18n was skipped…\n"
	const moved = `source: "/a", destination: "/b"`
	config := func(settings, redirect string) string {
		return "module.exports = {" + settings + ", redirects: () => [{" + redirect + "}]}\n"
	}
	site := opts()
	site.Domain, site.Scheme = "e.com", "https"
	for _, tt := range []noticeTest{
		{"a path", config(locales, moved), `
1 e.com a -> https://e.com/b append 308
1 e.com en/a -> https://e.com/b append 308
1 e.com de/a -> https://e.com/de/b append 308
`, site},
		{"a base path and another site", config(locales+`, basePath: "/x"`, `source: "/", destination: "https://f.com/"`), `
1 e.com x -> https://f.com/ append 308
1 e.com x/en -> https://f.com/ append 308
1 e.com x/de -> https://f.com/ append 308
`, site},
		{"a variable", config("i18n", moved), skipped, site},
		{"computed locales", config(`i18n: {locales: all, defaultLocale: "en"}`, moved), skipped, site},
		{"domains", config(`i18n: {locales: ["en"], defaultLocale: "en", domains: []}`, moved), skipped, site},
		{"an entry that opts out", config(locales, moved+", locale: false"), skipped, site},
	} {
		tt.run(t, linkfile.NextJS)
	}
}

func TestCommentsInEntriesAreSkipped(t *testing.T) {
	const file = `{"hosting": {"redirects": [{"//": "Old", "_why": "Print", "source": "/a", "destination": "https://e.com/"}]}}`
	if it, err := open(t, linkfile.Firebase, file, linkfile.Options{}).Next(); err != nil || it.Err != nil {
		t.Errorf("the file gives the error %v, and its entry %v", err, it.Err)
	}
}

func TestStringConstantsInNextJS(t *testing.T) {
	for _, tt := range []struct{ declaration, destination, want string }{
		{"const SITE = 'https://f.com/';", "SITE", "https://f.com/"},
		{"const SITE: string = 'https://f.com'", "`${SITE}/b`", "https://f.com/b"},
		{"const SITE = 'https://f.com' + path;", "SITE", ""},
		{"const SITE = 'https://f.com';", "SITE + path", ""},
		{"const SITE = 'https://f.com';", "`${SITE}/${path}`", ""},
		{"const SITE = 'https://f.com' as const;", "`${ SITE }/b`", "https://f.com/b"},
		{"const BASE = '', SITE = 'https://f.com'\nif (dev) {}", "`${SITE}${BASE}/b`", "https://f.com/b"},
		{"const SITE = 'https://f.com' as const + path;", "SITE", ""},
		{"let n = 1, SITE = host; { const SITE = 'https://f.com'; }", "SITE", ""},
		{"const SITE = 'https://f.com/'; env.SITE = SITE === other;", "SITE", "https://f.com/"},
		{"let SITE = 'https://f.com';", "SITE", ""},
		{"const SITE = host; { const SITE = 'https://f.com'; }", "SITE", ""},
	} {
		file := tt.declaration + "\nexport default { redirects: () => [{ source: '/a', destination: " + tt.destination + ", permanent: true }] }"
		r, got := open(t, linkfile.NextJS, file, linkfile.Options{}), ""
		for it, err := r.Next(); err == nil; it, err = r.Next() {
			if it.Link != nil {
				got = it.Link.Target
			}
		}
		if got != tt.want {
			t.Errorf("%s\nleads to %q, want %q", file, got, tt.want)
		}
	}
}

func TestOtherSpellingsOfRedirectLists(t *testing.T) {
	const entry = `{"source": "/a", "destination": "https://f.com/", "has": [{"type": "host", "value": {"eq": "www.e.com"}}]}`
	for _, file := range []string{"[" + entry + "]", "export default { redirects: async () => ([" + entry + "]) }"} {
		r, domain := open(t, linkfile.NextJS, file, linkfile.Options{}), ""
		for it, err := r.Next(); err == nil; it, err = r.Next() {
			if it.Link != nil {
				domain = it.Link.Domain
			}
		}
		if domain != "www.e.com" {
			t.Errorf("%s\ngives a link on %q, want www.e.com", file, domain)
		}
	}
}

func TestAStarIsNotAnyValue(t *testing.T) {
	for _, value := range []string{`{"eq": "*"}`, `"\\*"`} {
		file := `[{"source": "/a", "destination": "https://f.com/", "has": [{"type": "query", "key": "k", "value": ` + value + `}]}]`
		if it, err := open(t, linkfile.NextJS, file, linkfile.Options{}).Next(); err != nil || it.Err == nil {
			t.Errorf("%s gives %+v, %v; want a rejected entry", value, it, err)
		}
	}
}
