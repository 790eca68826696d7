package linkfile_test

import (
	"strings"
	"testing"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/raftstore/link"
)

func TestResultsOfTablesAreChecked(t *testing.T) {
	keep := linkfile.Options{Absent: "keep"}
	site := linkfile.Options{Absent: "keep", Scheme: "https", Defaults: entry.Defaults{Domain: "e.com"}}
	served := linkfile.Options{Absent: "keep", Serves: func(host string) bool { return host == "e.com" }}
	stored := linkfile.Options{Absent: "keep", Stored: func(link.Key) (*link.Link, error) { return &link.Link{Target: "https://f.com/1"}, nil }}
	const tags = "Slug,Full URL,Tags\na,https://e.com/a,summer\n"
	for _, tt := range []struct {
		name, file string
		options    linkfile.Options
		want       string // a prefix if it ends in "…"
	}{
		{"own addresses on a known host", tags, served, "a  302"},
		{"own addresses on an unknown host", tags, stored, `line 1: the column "Full URL" would replace the targets of existing links…`},
		{"published addresses", "Source,Target,Short URL\nmail,https://f.com/,https://e.com/a\n", site,
			`line 1: the addresses in the column "Short URL" would not redirect, such as https://e.com/a; to read "Short URL" as the slug, set column=slug='Short URL'…`},
		{"a prefix", "Slug,Target,Cloaked\na,https://f.com/,https://e.com/go/a/\n", keep,
			`line 1: the addresses in the column "Cloaked" would not redirect, such as https://e.com/go/a/; to put the links under /go/, set prefix=go/…`},
		{"other sites' home pages", "Name,URL,Affiliate URL\na,https://g.com,https://f.com/1\n", keep, `line 1: the column "URL" would make links on domains that the cluster doesn't know…`},
		{"a link checker", "Slug,Target,Response\na,/1,200\nb,/2,301\n", site, "a https://e.com/1 302 | b https://e.com/2 302"},
		{"kinds of jobs", "Slug,Target,Type\na,/1,Permanent\nb,/2,Permanent\nc,/3,Contract\n", site, "a https://e.com/1 302 | b https://e.com/2 302 | c https://e.com/3 302"},
		{"statuses with a point", "old,new,Type\n/a,/1,301.0\n", site, "a https://e.com/1 301"},
		{"a published link", "short_url,target_url,link_status\na,/1,publish\n", site, "a https://e.com/1 302"},
		{"paths of one word", "Old Path,New Path\nold/a,b\n", linkfile.Options{Scheme: "https", Defaults: site.Defaults, Columns: map[string]string{"target": "New Path"}}, "old/a https://e.com/b 302"},
		{"a reference before an underscore", "old,new\n/a/*/*,/$1_$2\n", site, "(?i)^/a/(.*)/(.*)/?$ https://e.com/{+1}_{+2} 302"},
		{"a macro beside a placeholder", "slug,target\n/p/{id},/{id}?c={click_id}\n", site, "(?i)^/p/([^/]+)/?$ https://e.com/{+1}?c={click_id} 302"},
		{"a price", "slug,target\ngifts(2),/s?k=$5\n", site, "gifts(2) https://e.com/s?k=$5 302"},
		{"a rating", "slug,target\ngo/5*hotel,/1\n", site, "go/5*hotel https://e.com/1 302"},
		{"a wildcard in a full address", "old,new\nhttps://e.com/sale*,/1\n", site, "(?i)^/sale(.*)/?$ https://e.com/1 302"},
	} {
		got := describeLinks(t, tt.file, tt.options)
		prefix, ok := strings.CutSuffix(tt.want, "…")
		if got != tt.want && (!ok || !strings.HasPrefix(got, prefix)) {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestScriptsAreReadAsJavaScriptDoes(t *testing.T) {
	const file = "const half = n / 2 // it's half\n" +
		`module.exports = { redirects: async () => [{ source: '/a', destination: 'https://e.com/caf\u{e9}', permanent: false }] }`
	if got, want := summarize(t, open(t, linkfile.NextJS, file, linkfile.Options{})), "-> https://e.com/caf%C3%A9"; !strings.Contains(got, want) {
		t.Errorf("got %s, want a link with %s", got, want)
	}
}

func TestMapWithAStarNeedsAFormat(t *testing.T) {
	_, err := readItems(open(t, linkfile.Auto, "/deal https://e.com/1\n/hotels/5* https://e.com/2\n", linkfile.Options{FileName: "links.map"}))
	if err == nil || !strings.Contains(err.Error(), "format=haproxy-map") {
		t.Errorf("got the error %v, want one that offers haproxy-map", err)
	}
}
