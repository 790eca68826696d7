package linkfile_test

import (
	"fmt"
	"strings"
	"testing"

	"turnout/admin/linkfile"
)

// Spreadsheets pad a title row with separators. With semicolons, the row must not be mistaken for
// an nginx map entry.
func TestTitleAboveATable(t *testing.T) {
	for text, want := range map[string]linkfile.Format{
		"Links for spring;;\n;;\nslug;target;note\na;https://x.example/a;\n": linkfile.CSV,
		"/a https://x.example/a;\n/b \"https://x.example/b\";\n":             linkfile.NginxMap,
		"default \"\";\n/a https://x.example/a;\n":                           linkfile.NginxMap,
	} {
		if got := linkfile.Detect("", strings.NewReader(text)); got != want {
			t.Errorf("%q is taken for %v, want %v", text, got, want)
		}
	}
}

func TestDetectByNameAndContent(t *testing.T) {
	const plain = "/tents https://shop.example/tents\n"
	const bareList = `[{"source": "/blog/:post", "destination": "https://blog.example/:post"%s}]`
	for _, tt := range []struct {
		name, text string
		want       linkfile.Format
	}{
		{"_redirects", plain, linkfile.RedirectsFile},
		{"links.map", plain, linkfile.HAProxyMap},
		{"HAProxy-links.txt", "/a /b\n", linkfile.HAProxyMap},
		{"links.map", "/a https://e.com/;\n", linkfile.NginxMap},
		{"links.txt", plain, linkfile.Auto},
		{"", "/a /b\n", linkfile.Auto},
		{"", plain + "/news/* https://blog.example/:splat\n", linkfile.RedirectsFile},
		{"", "https://old.example/a https://e.com/\n", linkfile.RedirectsFile},
		{"", "old.example https://e.com/\n", linkfile.HAProxyMap},
		{"links.txt", "##\n## short links\n##\n\ntents https://shop.example/tents   # since May\n", linkfile.RewriteMap},
		{"", "prices.html https://shop.example/prices\n", linkfile.RewriteMap},
		{"", "Redirect from,Redirect to\n/a,https://e.com/\n", linkfile.CSV},
		{"links.csv", "note,slug,target\nRedirect /a later,a,https://e.com/\n", linkfile.CSV},
		{"links.csv", "/a,https://e.com/,0,301\n", linkfile.Redirection},
		{"links.csv", "Old links,,,\n/a,https://e.com/,0.0,301\n", linkfile.Redirection},
		{"links.csv", "slug,target,priority\n/a,https://e.com/,0\n", linkfile.CSV},
		{"links.csv", `{"slug":"a","target":"https://e.com/"}`, linkfile.NDJSON},
		{"links.csv", "http://g.co/a,https://e.com/1\nhttp://g.co/b,https://e.com/2\n", linkfile.CSV},
		{"links.csv", "http://g.co/a,https://e.com/1\ng.co/b,https://e.com/2\n", linkfile.CloudflareBulk},
		{"links.csv", "tents.html,https://e.com/tents\n", linkfile.CSV},
		{".htaccess", "Options -Indexes\n", linkfile.Htaccess},
		{"", "ErrorDocument 404 https://e.com/\n", linkfile.Htaccess},
		{"", "[build]\n[[redirects]]\nfrom = \"/a\"\n", linkfile.NetlifyTOML},
		{"", `{"redirects": [{"source": "/a", "destination": "/b"}]}`, linkfile.Vercel},
		{"", `{"hosting": {"redirects": [{"source": "/a", "destination": "/b"}]}}`, linkfile.Firebase},
		{"", "module.exports = {\n  async redirects() {\n", linkfile.NextJS},
		{"next.config.mjs", "export default {}\n", linkfile.NextJS},
		{"", fmt.Sprintf(bareList, `, "permanent": false`), linkfile.NextJS},
		{"", fmt.Sprintf(bareList, `, "type": 302`), linkfile.Firebase},
		{"", fmt.Sprintf(bareList, ""), linkfile.Auto},
		{"", `[{"source": "/a", "destination": "https://e.com/"}]`, linkfile.NDJSON},
	} {
		if got := linkfile.Detect(tt.name, strings.NewReader(tt.text)); got != tt.want {
			t.Errorf("Detect(%q, %q) = %v, want %v", tt.name, tt.text, got, tt.want)
		}
	}
}

func TestAmbiguousFileNeedsAFormat(t *testing.T) {
	const plain = "/tents https://shop.example/tents\n"
	for _, tt := range []readTest{
		{"several formats fit", plain, "end: line 1: the file fits several formats…set format=haproxy-map or format=rewrite-map or format=redirects-file\n", opts()},
		{"only one format has the option", plain, "1 tents -> https://shop.example/tents append\n", opts(appending)},
		{"full addresses need no scheme", "https://g.co/a,https://e.com/\n", "1 g.co a -> https://e.com/ 301\n", linkfile.Options{Scheme: "https"}},
		{"only tables have columns", "Old,New\nRedirect /a,https://e.com/\n", "2 Redirect /a -> https://e.com/\n", linkfile.Options{Columns: map[string]string{"slug": "Old", "target": "New"}}},
	} {
		tt.run(t, linkfile.Auto)
	}
}
