package linkfile_test

import (
	"strings"
	"testing"

	"turnout/admin/linkfile"
)

func TestHAProxyMap(t *testing.T) {
	kind := func(s string) func(*linkfile.Options) { return func(o *linkfile.Options) { o.Type = s } }
	fold := func(o *linkfile.Options) { o.Fold = true }
	for _, tt := range []readTest{
		{"lines", "# comment\n/a https://e.com/\r\n\n \t /B \t https://e.com/{x} \t\n/c\thttps://e.com/", "2 a -> https://e.com/\n4 B -> https://e.com/{{x}}\n5 c -> https://e.com/\n", opts()},
		{"a comment begins in the first column", " # https://e.com/\n/a#b https://e.com/#c\n", "1 refused: the key \"#\" has a '#'…\n2 refused: the key \"/a#b\" has a '#'…\n", opts()},
		{"the value is the rest of the line", "/a https://e.com/ x\n", "1 a -> https://e.com/%20x\n", opts()},
		{"no value", "/a\n/b https://e.com/\n", "1 refused: the line has only a key…\n2 b -> https://e.com/\n", opts()},
		{"a path alone as value", "/a /b\n", "1 refused: the target \"/b\" is only a path…\n", opts()},
		{"a path alone as value, of a host that is known", "/a /b\n", "1 go.example a -> https://go.example/b\n", opts(domain("go.example"), scheme("https"))},
		{"keys show what they are compared with", "old.example https://www.old.example\nb.example/x https://e.com/\n/y https://e.com/\n", "1 prefix old.example /* -> https://www.old.example\n2 b.example x -> https://e.com/\n3 y -> https://e.com/\n", opts()},
		{"a path is compared as it was received", "/caf%C3%A9 https://e.com/\n/a%2fb https://e.com/\n/c?d https://e.com/\n/é https://e.com/\n", "1 café -> https://e.com/\n2 refused: the key \"/a%2fb\" has an encoded slash…\n3 refused: the key \"/c?d\" has a '?'…\n4 refused: the key \"/é\" never matches, because visitors send \"/%C3%A9\"…\n", opts()},
		{"the spelling that visitors send", "/grün https://dead.com/\n/gr%C3%BCn https://e.com/\n/%67o https://dead.com/\n/go https://e.com/\n", "1 refused: the key…never matches, because visitors send…\n2 grün -> https://e.com/\n3 refused: the key \"/%67o\" never matches, because visitors send \"/go\"…\n4 go -> https://e.com/\n", opts()},
		{"two spellings that visitors send", "/a%28b/ https://1.com/\n/a(b/ https://2.com/\n/a%28b/ https://3.com/\n/a(c/ https://1.com/\n/a%28c/ https://2.com/\n",
			"1 prefix a(b/* -> https://1.com/\n2 refused: the path of the key \"/a(b/\" is a duplicate in another spelling…browsers send \"/a(b/\")\n3 refused: the key is a duplicate, which HAProxy never…\n4 prefix a(c/* -> https://1.com/\n5 refused: the path of the key \"/a%28c/\" is a duplicate in another spelling…\n", opts(kind("beg"))},
		{"a key without a slash", "a https://e.com/\n", "1 refused: the key \"a\" never matches, because it doesn't start with a slash…\n", opts()},
		{"the first one wins", "/a https://1.com/\n/A https://2.com/\n/a https://3.com/\n", "1 a -> https://1.com/\n2 A -> https://2.com/\n3 refused: the key is a duplicate, which HAProxy never finds…\n", opts()},
		{"scope", "/go/a https://e.com/\n/Go/b https://e.com/\n", "1 go/a -> https://e.com/ append 301\n2 refused: /Go/b is outside the prefix go/\n", opts(prefix("go/"), status(301), appending)},
		{"a lookup in lower case", "/a https://e.com/\n/B https://e.com/\n", "1 a -> https://e.com/\n2 refused: the key \"/B\" has upper-case letters…\n", opts(fold)},
		{"what is encoded, in lower case", "/%41 https://e.com/\n/caf%c3%a9 https://e.com/\n/caf%C3%A8 https://e.com/\n", "1 refused: the key \"/%41\" has encoded upper-case letters…\n2 café -> https://e.com/\n3 refused: the key \"/caf%C3%A8\" has upper-case letters…\n", opts(fold)},
		{"host and path", "a.com/x https://e.com/\nA.com/x https://e.com/\na.com:80/x https://e.com/\n/x https://e.com/\na.com https://e.com/\n*.a.com/x https://e.com/\n", `
1 a.com x -> https://e.com/
2 refused: the host "A.com" never matches; requests have "a.com"
3 refused: domain: "a.com:80" is not a host…
4 refused: the key "/x" has no host before its path, which source=base requires
5 refused: the key "a.com" has no host…
6 refused: the host "*.a.com" never matches…
`, opts(source("base"))},
		{"beginnings", "/shop/ https://e.com/\n/ https://f.com/\n/sho https://e.com/\n", "1 prefix shop/* -> https://e.com/\n2 prefix /* -> https://f.com/\n3 refused: /sho would also match longer names…\n", opts(kind("beg"))},
		{"expressions", "^/p/[0-9]+$ https://e.com/\n^/q/(.*) https://f.com/\n^/r/(?!x) https://f.com/\n^/%20 https://g.com/\n^/p/[0-9]+$ https://h.com/\n", `
1 1 regex ^/p/[0-9]+$ -> https://e.com/
2 2 regex ^/q/(.*) -> https://f.com/
3 refused: "^/r/(?!x)" is not an RE2 expression…
4 refused: the expression matches percent-encoding…
5 refused: the key is a duplicate…
`, opts(kind("reg"))},
		{"expressions and a scope", "^/go/a https://e.com/\n/b https://e.com/\n", "1 1 regex ^/go/a -> https://e.com/\n2 refused: the expression could match paths outside the prefix go/; start it with ^/go/\n", opts(kind("reg"), prefix("go/"))},
		{"expressions in lower case and a scope", "^/go/a https://e.com/\n", "1 refused: the expression also matches the prefix go/ in upper case…\n", opts(kind("reg"), fold, prefix("go/"))},
		{"expressions in lower case", "^/go/a https://e.com/\n", "1 1 regex (?i)^/go/a -> https://e.com/\n", opts(kind("reg"), fold)},
		{"expressions that see the encoding", "^/w/\\S+$ https://e.com/\n^/s/[^/]+$ https://e.com/\n^/n/.{1,4}$ https://e.com/\n^/o/.$ https://e.com/\n^/a/.+/[\\w.-]+(/.*)?$ https://e.com/\n",
			"1 refused: the expression matches escapes such as %20, but a link matches the decoded characters…\n2 1 regex ^/s/[^/]+$ -> https://e.com/\n3 2 regex ^/n/.{1,4}$ -> https://e.com/\n4 3 regex ^/o/.$ -> https://e.com/\n5 4 regex ^/a/.+/[\\w.-]+(/.*)?$ -> https://e.com/\n", opts(kind("reg"))},
		{"expressions on host and path", "^a.com/x https://e.com/\n", "1 refused: a link can't have an expression for host and path…\n", opts(kind("reg"), source("base"))},
		{"a star is a character", "/a/* https://e.com/\n", "1 refused: slug: \"a/*\" ends in \"/*\"…\n", opts()},
		{"a long line", "/a " + strings.Repeat("x", 1<<18) + "\n/b https://e.com/\n", "1 refused: line is longer than 262144 bytes\n2 b -> https://e.com/\n", opts()},
		{"not UTF-8", "/\x81 https://e.com/\n", "1 refused: line is not valid UTF-8\n", opts()},
		{"a map of nginx", "# x\n/a https://e.com/;\n", "2 refused: the value ends in a semicolon, like entries of nginx…\n", opts()},
		{"JSON", "[]", "end: line 1: the file is JSON…\n", opts()},
		{"gzip", "\x1f\x8b\x08", "end: line 1: the file is compressed with gzip…\n", opts()},
		{"nothing", "", "", opts()},
	} {
		tt.run(t, linkfile.HAProxyMap)
	}
}

func TestCloudflareBulk(t *testing.T) {
	for _, tt := range []readTest{
		{"the example of its documentation", "example.com/contacts,https://example.net/contact-us,301,,,,\nexample.com/about,https://example.net/about-us,,FALSE,TRUE,,\nexample.com/docs,https://example.com/draft-docs,302,,TRUE\n", `
1 example.com contacts -> https://example.net/contact-us 301
2 example.com about -> https://example.net/about-us 301
2 *.example.com about -> https://example.net/about-us 301
3 example.com docs -> https://example.com/draft-docs
3 *.example.com docs -> https://example.com/draft-docs
`, opts()},
		{"two cells", "Example.com/A,https://e.com/{x}\n", "1 example.com A -> https://e.com/{{x}} 301\n", opts()},
		{"another default status", "a.com/x,https://e.com/\na.com/y,https://e.com/,308\n", "1 a.com x -> https://e.com/ 307\n2 a.com y -> https://e.com/ 308\n", opts(status(307))},
		{"quotes", "\"a.com/x,y\",\"https://e.com/?\"\"\"\n", "1 a.com x,y -> https://e.com/?\" 301\n", opts()},
		{"schemes", "https://a.com/x,https://e.com/\nhttp://a.com/y,https://e.com/\nftp://a.com/z,https://e.com/\na.com/x,https://f.com/\n", `
1 a.com x -> https://e.com/ 301
2 refused: the source is only for http://…
3 refused: the source "ftp://a.com/z" has a scheme that is not https
`, opts()},
		{"a source with a scheme wins", "a.com/x,https://e.com/\nhttps://a.com/x,https://f.com/\na.com/x,https://g.com/\nhttps://a.com/x,https://h.com/\n", `
1 a.com x -> https://e.com/ 301
2 a.com x -> https://f.com/ 301
4 refused: the source is a duplicate…
`, opts()},
		{"sources that are none", "a.com:80/x,https://e.com/\na.com/x?y,https://e.com/\n*.a.com/x,https://e.com/\n/x,https://e.com/\nu@a.com/x,https://e.com/\na.com/x%2Fy,https://e.com/\n", `
1 refused: domain: "a.com:80" is not a host…
2 refused: the key "/x?y" has a '?'…
3 refused: the source "*.a.com/x" has a wildcard…
4 refused: domain: is empty…
5 refused: domain: "u@a.com" is not…
6 refused: the key "/x%2Fy" has an encoded slash…
`, opts()},
		{"a host alone, and an encoded path", "a.com,https://e.com/\na.com/caf%C3%A9,https://e.com/\n", "1 a.com / -> https://e.com/ 301\n2 a.com café -> https://e.com/ 301\n", opts()},
		{"the visitor's query", "a.com/x,https://e.com/#f,,TRUE\na.com/y,https://e.com/?z,,true\n", "1 a.com x -> https://e.com/#f append 301\n2 refused: the target can't have a query if the visitor's is preserved…\n", opts()},
		{"paths below", "a.com/x,https://e.com/y,,,,TRUE\na.com/z/,https://e.com/y,,,,TRUE\nb.com,https://e.com/y,,,,TRUE\n", `
1 a.com x -> https://e.com/y 301
1 prefix a.com x/* -> https://e.com/y 301
2 prefix a.com z/* -> https://e.com/y 301
3 prefix b.com /* -> https://e.com/y 301
`, opts()},
		{"paths below, with their rest", "a.com/x,https://e.com/y,,,,TRUE,TRUE\na.com/z/,https://e.com/y/,,,,TRUE,TRUE\nb.com,https://e.com,,,,TRUE,TRUE\n", `
1 a.com x -> https://e.com/y 301
1 a.com x/ -> https://e.com/y/ 301
1 prefix a.com x/* -> https://e.com/y/{+path} 301
2 prefix a.com z/* -> https://e.com/y/{+path} 301
3 prefix b.com /* -> https://e.com/{+path} 301
`, opts()},
		{"a rest is joined with one slash", "a.com/x,https://e.com/y/,,,,TRUE,TRUE\na.com/y/,https://e.com/y,,,,TRUE,TRUE\na.com/z/,https://e.com/y/?q#z,,,,TRUE,TRUE\n", `
1 a.com x -> https://e.com/y/ 301
1 a.com x/ -> https://e.com/y/ 301
1 prefix a.com x/* -> https://e.com/y/{+path} 301
2 a.com y/ -> https://e.com/y 301
2 prefix a.com y/* -> https://e.com/y/{+path} 301
3 prefix a.com z/* -> https://e.com/y/{+path}?q#z 301
`, opts()},
		{"a status that Cloudflare has not got", "a.com/x,https://e.com/,303\n", "1 refused: the status is \"303\"…\n", opts()},
		{"a rest of nothing", "a.com/x,https://e.com/,,,,,TRUE\n", "1 a.com x -> https://e.com/ 301\n", opts()},
		{"hosts in each other's way", "www.a.com/,https://1.com/,,,,TRUE\na.com/x,https://2.com/,,,TRUE\nb.c.com/x,https://3.com/,,,TRUE\nc.com/y,https://4.com/,,,TRUE\n", `
1 prefix www.a.com /* -> https://1.com/ 301
2 refused: a more specific host has its own patterns, which would be tried before *.a.com; repeat this entry for that host…
3 b.c.com x -> https://3.com/ 301
3 *.b.c.com x -> https://3.com/ 301
4 refused: a more specific host has…
`, opts()},
		{"words for cells", "a.com/x,https://e.com/,abc\na.com/y,https://e.com/,,maybe\na.com/z\na.com,b,,,,,,,x\n", "1 refused: the status is \"abc\", want…\n2 refused: cell 4 is \"maybe\", want TRUE or FALSE\n3 refused: the row has 1 cells, want 2 to 7…\n4 refused: the row has 9 cells…\n", opts()},
		{"a header", "SOURCE_URL,TARGET_URL,STATUS\na.com/x,https://e.com/\n", "1 refused: the status is \"STATUS\"…\n2 a.com x -> https://e.com/ 301\n", opts()},
		{"a scope", "a.com/go/x,https://e.com/\na.com/y,https://e.com/\n", "1 a.com go/x -> https://e.com/ 301\n2 refused: /y is outside the prefix go/\n", opts(prefix("go/"))},
		{"a star is a character", "a.com/x/*,https://e.com/\na.com/y/*,https://e.com/,,,,TRUE\n", "1 refused: slug: \"x/*\" ends…\n2 refused: \"y/*\" ends in \"/*\"…\n", opts()},
		{"an open quote", "\"a.com/x,https://e.com/\nb.com/y,https://e.com/\n", "1 refused: a quote starts a cell here and is never closed…\n", opts()},
		{"a long row", "a.com/x," + strings.Repeat("x", 1<<18) + "\nb.com/y,https://e.com/\n", "1 refused: line is longer…\n2 b.com y -> https://e.com/ 301\n", opts()},
		{"not UTF-8", "a.com/\x81,https://e.com/\n", "1 refused: line is not valid UTF-8\n", opts()},
		{"nothing", "", "", opts()},
	} {
		tt.run(t, linkfile.CloudflareBulk)
	}
}

func TestRedirectsFile(t *testing.T) {
	for _, tt := range []readTest{
		{"paths, splats and placeholders", `
# short links
/deal      https://shop.example/p/1?ref=aff_01  302
/news/*    https://blog.example/:splat          301!
/p/:year/:slug https://blog.example/:slug-:year  # no status
/a/:b/*    https://blog.example/:b?rest=:splat 307
http://old.example/x https://new.example/x
`, `
3 deal -> https://shop.example/p/1?ref=aff_01
4 prefix news/* -> https://blog.example/{+path} append 301
4 news -> https://blog.example/ append 301
5 1 regex ^/p/([^/]+)/([^/]+)/?$ -> https://blog.example/{+2}-{+1} append 301
6 2 regex ^/a/([^/]+)(?:/(.*))?/?$ -> https://blog.example/{+1}?rest={+2} 307
7 old.example x -> https://new.example/x append 301
`, opts()},
		{"nine placeholders", "/:a/:b/:c/:d/:e/:f/:g/:h/:i https://e.com/:i\n/x/:a/:b/:c/:d/:e/:f/:g/:h/:i/* https://e.com/:splat\n", `
1 1 regex ^/… -> https://e.com/{+9} append 301
2 refused: the path has more than nine placeholders
`, opts()},
		{"a line for each scheme", `
http://a.example/* https://a.example/:splat 301!
https://a.example/x https://e.com/x
http://b.example/* https://e.com/:splat 301!
https://b.example/* https://e.com/:splat 301!
`, `
3 a.example x -> https://e.com/x append 301
4 prefix b.example /* -> https://e.com/{+path} append 301
`, opts()},
		{"a condition on a pattern hides no other pattern", "/p/:id https://e.com/de 302 Country=de\n/* https://e.com/ 302\n", `
2 2 regex ^/(.*) -> https://e.com/ append
1 refused: line 2 matches the other visitors of this path…
`, opts()},
		{"conditions become rules", `
/store id=:id kind=shoe https://shop.example/p/:id  301
/store id=:id https://shop.example/q/:id  301
/store https://shop.example/ 301
/ https://e.com/de 302 Country=de,at
/ https://e.com/fr 302 Language=fr
`, `
4 store -> https://shop.example/ append 301 query id=* kind=shoe -> https://shop.example/p/{query.id}, query id=* -> https://shop.example/q/{query.id}
5 / ->  append country [DE AT] -> https://e.com/de, language [fr] -> https://e.com/fr
`, opts()},
		{"what links don't know", "/a /b 200\n/c https://e.com/ 302 Role=admin\n/d\n/* /404.html 404\n/home / 301\n/* https://e.com/\n", `
2 refused: the condition Role=admin isn't supported…
3 refused: the line has no target…
5 refused: the target "/" is only a path…
6 prefix /* -> https://e.com/ append 301
`, opts()},
	} {
		tt.run(t, linkfile.RedirectsFile)
	}
}

// A default target applies to all paths, so it can't replace the error page of one directory.
func TestErrorPageOfDirectoryIsNoDefaultTarget(t *testing.T) {
	noticeTest{"", "/ja/* /ja/404.html 404\n/* /404.html 404\n", `
1 refused: status 404 shows a page for missing paths, but a link can only redirect
2 refused: status 404 shows a page for missing paths; set the domain's default_target for that
`, linkfile.Options{Strict: true}}.run(t, linkfile.RedirectsFile)
}
