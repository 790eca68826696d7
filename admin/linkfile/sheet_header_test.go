package linkfile_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/internal/sheet/sheettest"
)

// The notice about skipped columns suggests a matching field, unless the file already has that
// field.
func TestSkippedColumnsSuggestFields(t *testing.T) {
	for _, tt := range []struct{ names, want string }{
		{"slug,target,Agentur", `unknown columns were skipped: "Agentur"`},
		{"slug,target,Campaign", `unknown columns were skipped: "Campaign"; to import "Campaign" as tags, rename the column to tags or set column=tags=campaign`},
		{"slug,target,Campaigns,Group", `unknown columns were skipped: "Campaigns", "Group"; to import "Campaigns" as tags, rename the column to tags or set column=tags=campaigns`},
		{"slug,target,Labels,Campaign", `unknown columns were skipped: "Campaign"`},
		{"slug,target,End date,Is active", `unknown columns were skipped: "End date", "Is active"; ` +
			`to import "End date" as expires_at, rename the column to expires_at or set column=expires_at=enddate; ` +
			`to import "Is active" as enabled, rename the column to enabled or set column=enabled=isactive`},
		{"slug,target,Labels", ""},
	} {
		r := open(t, linkfile.CSV, tt.names+"\na,https://e.com\n", linkfile.Options{Absent: "keep"})
		var err error
		for err == nil {
			_, err = r.Next()
		}
		got := ""
		for _, n := range r.Notices() {
			got += n.Text
		}
		if !errors.Is(err, io.EOF) || got != tt.want {
			t.Errorf("%s: got the notice\n%s, want\n%s (%v)", tt.names, got, tt.want, err)
		}
	}
}

// The column option that the notice suggests imports the column.
func TestSuggestedColumn(t *testing.T) {
	r := open(t, linkfile.CSV, "slug,target,Campaign name\na,https://e.com,Summer sale\n", linkfile.Options{Columns: map[string]string{"tags": "campaignname"}})
	it, err := r.Next()
	if err != nil || it.Err != nil {
		t.Fatal(err, it.Err)
	}
	if !slices.Equal(it.Link.Tags, []string{"Summer sale"}) {
		t.Errorf("got the tags %q, want the campaign", it.Link.Tags)
	}
}

// A column that is mapped or skipped is no longer matched by its name, nor taken for a misspelling.
func TestMappedAndSkippedColumnsOverrideAliases(t *testing.T) {
	options := linkfile.Options{Columns: map[string]string{"slug": "Code", "target": "Link"}, SkipColumns: []string{"Title", "Tagz", "Paused"}}
	r := open(t, linkfile.CSV, "Code,Link,Title,Tagz,Paused\na,https://e.com/,Summer,x,true\n", options)
	it, err := r.Next()
	if err != nil || it.Err != nil {
		t.Fatal(err, it.Err)
	}
	if it.Link.Slug != "a" || it.Link.Target != "https://e.com/" {
		t.Errorf("got the slug %q and the target %q, want the mapped columns", it.Link.Slug, it.Link.Target)
	}
	if it.Link.Note != "" {
		t.Errorf("got the note %q from a skipped column", it.Link.Note)
	}
	if it.Link.Enabled {
		t.Error("skipping a column has enabled a paused link")
	}
}

// describeLinks returns the slugs, targets and statuses of a table, and its errors.
func describeLinks(t *testing.T, file string, o linkfile.Options) string {
	format := linkfile.CSV
	if strings.HasPrefix(file, "PK") {
		format, o.Spool = linkfile.XLSX, sheettest.Spool
	}
	r := open(t, format, file, o)
	defer r.Close()
	var rows []string
	for {
		switch it, err := r.Next(); {
		case errors.Is(err, io.EOF):
			return strings.Join(rows, " | ")
		case err != nil:
			return err.Error()
		case it.Err != nil:
			rows = append(rows, fmt.Sprintf("line %d: %v", it.Line, it.Err))
		default:
			rows = append(rows, fmt.Sprint(it.Link.Slug, " ", it.Link.Target, " ", it.Link.Status))
		}
	}
}

func TestColumnsOfLinksAreFound(t *testing.T) {
	const both = "a https://e.com/one 302 | b https://f.com/two 302"
	byPosition := linkfile.Options{Columns: map[string]string{"slug": "#2", "target": "#1"}}
	keep := linkfile.Options{Absent: "keep"}
	site := linkfile.Options{Absent: "keep", Scheme: "https", Defaults: entry.Defaults{Domain: "e.com"}}
	workbook := sheettest.Workbook{Rows: [][]sheettest.Cell{
		sheettest.Texts("Our links"), {{Number: "1"}, {Text: "a"}, {Text: "Shop", Hyperlink: "https://e.com/one"}}, {{Number: "2"}, {Text: "b"}, {Text: "https://f.com/two"}},
	}}
	for _, tt := range []struct {
		name, file string
		options    linkfile.Options
		want       string // a prefix if it ends in "…"
	}{
		{"no names", "a,https://e.com/one\nb,https://f.com/two\n", keep, both},
		{"no names in a replacement", "1,a,https://e.com/one\n", linkfile.Options{Replaces: true},
			"line 1: the table has no column names, so it may be the wrong file or lack its start; to replace all links with it, set column=slug='#2' and column=target='#3'"},
		{"positions in a replacement", "https://e.com/one,a\nhttps://f.com/two,b\n", linkfile.Options{Replaces: true, Columns: byPosition.Columns}, both},
		{"no names in a workbook", workbook.String(), keep, both},
		{"a slug that is also a name", "a,https://e.com/one,301\nlink,https://e.com/,301\n", keep, "a https://e.com/one 301 | link https://e.com/ 301"},
		{"short links come second", "https://e.com/one,https://g.co/a\nhttps://f.com/two,https://g.co/b\n", keep, both},
		{"either could be short", "https://go.example.com/deal,https://shop.example/1\n", keep, "line 1: the table has no column names…"},
		{"two could be slugs", "a,summer,https://e.com/one\n", keep, "line 1: the table has no column names, and its values don't show which column is the slug…"},
		{"by position", "https://e.com/one,a,x\nhttps://f.com/two,b,y\n", byPosition, both},
		{"by position below names", "Ziel,Kürzel\nhttps://e.com/one,a\nhttps://f.com/two,b\n", byPosition, both},
		{"old and new", "Old URL,New URL\n/a,https://e.com/one\n/b,https://f.com/two\n", keep, both},
		{"the only other addresses", "old_path,replacement,status\n/a,https://e.com/one,publish\n/b,https://f.com/two,publish\n", keep, both},
		{"paths in another script", "old_path,new_path\n/a,/\n/b,/é\n", linkfile.Options{Scheme: "https", Defaults: entry.Defaults{Domain: "e.com"}},
			"a https://e.com/ 302 | b https://e.com/%C3%A9 302"},
		{"a named segment", "slug,target\nposts/{id},https://e.com/{id}\n", keep, "(?i)^/posts/([^/]+)/?$ https://e.com/{+1} 302"},
		{"a segment that the target doesn't use", "slug,target\nposts/{id},https://e.com/\n", keep, "(?i)^/posts/([^/]+)/?$ https://e.com/ 302"},
		{"a name that the slug doesn't have", "slug,target\nposts/{id},https://e.com/{slug}-{id}\n", keep, "line 2: target: {slug} is another system's placeholder…"},
		{"stars that stay in the target", "slug,target\n/*/feed,https://e.com/*/rss\n", keep, "line 2: target: * is…"},
		{"a name within a word", "slug,target\n/p/:a/:id,https://e.com/:a/v:id\n", keep, "line 2: target: :id is…"},
		{"a star in a full short link", "slug,target\nhttps://g.co/5*,https://e.com/\n", keep, "5* https://e.com/ 302"},
		{"a star in a query", "slug,target\na/*,https://e.com/?i=logs-*\n", keep, "a/* https://e.com/?i=logs-* 302"},
		{"no macros", "slug,target,macros\na/*,https://e.com/$1,false\n", keep, "a/* https://e.com/$1 302"},
		{"a word and a default status", "slug,target,status\na,https://e.com/,moved\n", linkfile.Options{Defaults: entry.Defaults{Status: 301}}, "a https://e.com/ 301"},
		{"one name twice", "slug,target\n/{a}/{a}/{b},https://e.com/{b}/{a}\n", keep, "line 2: target: {a} is…"},
		{"an expression with alternatives", "slug,target\n/(a|b)/(.*),https://e.com/$1\n", keep, "line 2: slug: (.*) is…"},
		{"text that looks like a pattern", "slug,target\n5*,https://e.com/\n/a/[slug],https://e.com/\n", keep, "5* https://e.com/ 302 | a/[slug] https://e.com/ 302"},
		{"a macro after a wildcard", "slug,target\n/a/*,https://e.com/$1?c={click_id}&q=*\n", keep, "a/* https://e.com/{+path}?c={click_id}&q=* 302"},
		{"words in names", "Preview,New Shopify URL,Old Wix URL\n/x,https://e.com/one,/a\n/y,https://f.com/two,/b\n", keep, both},
		{"Portuguese names", "origem,destino,código\n/a,https://e.com/,301\n", keep, "a https://e.com/ 301"},
		{"two old addresses", "Old EN,Old DE,New URL\n/a,/b,https://e.com/\n", keep,
			`line 1: there is no column "slug", want at least slug and target; if it has another name, set column=slug=NAME (unused columns: "Old EN", "Old DE")`},
		{"statuses with their names", "slug,target,type\na,https://e.com/,301 Moved Permanently\nb,https://e.com/,Temporary (307)\nc,https://e.com/,301 or 410\n", keep,
			`a https://e.com/ 301 | b https://e.com/ 307 | line 4: status: "301 or 410" is not…`},
		{"a code beside a review", "slug,target,status,redirect_type\na,https://e.com/,live,301\nb,https://e.com/,draft,301\n", keep, `a https://e.com/ 301 | line 3: status: "draft"…`},
		{"most pages stay", "old,new,type\n/a,/a,keep\n/b,,200\n/c,https://e.com/,301\n/d,https://e.com/,keep\n", keep, `c https://e.com/ 301 | line 5: status: "keep"…`},
		{"a comma in the last note", "slug,target,status,note\na,https://e.com/,301,old, but used\nb,https://e.com/1,2,301,old\n", keep, "a https://e.com/ 301 | line 3: the row has 5 cells…"},
		{"two rows on one line", "slug,target,status,note\na,https://e.com/,301,b,https://e.com/,301,\n", keep, "line 2: the row has 7 cells…"},
		{"a URL and its redirect", "URL,Redirect\n/a,https://e.com/one\n/b,https://f.com/two\n", keep, both},
		{"a name and a link", "Name,Link\na,https://e.com/one\nb,https://f.com/two\n", keep, both},
		{"a slug and its short link", "Slug,Link\na,https://g.co/a\n", keep, "a  302"},
		{"a short link beside a target", "Slug,Affiliate URL,Affiliate target\na,https://g.co/a,https://e.com/one\nb,https://g.co/b,https://f.com/two\n", keep, both},
		{"German names", "neu,alt\nhttps://e.com/one,/a\nhttps://f.com/two,/b\n", keep, both},
		{"comments", "slug,target\n# Generated.\n#\na,https://e.com/one\n\"# Old, but in use\",\nb,https://f.com/two\n", keep, both},
		{"comments and no names", "# Old URL, new URL. One pair per line.\n# For example: /x,/y\na,https://e.com/one\nb,https://f.com/two\n", keep, both},
		{"titles are no slugs", "Name,URL\nOur shop,https://e.com/\n", keep, `line 1: there is no column "slug"…`},
		{"a cloaked link", "slug,url,redirect_type\na,https://e.com/,cloak\nb,https://e.com/,pixel\n", keep,
			`a https://e.com/ 302 | line 3: status: "pixel" is not the status of a redirect; write 301, 302, 303, 307 or 308`},
		{"statuses as types", "old_url,new_url,type\n/a,https://e.com/,301\n/b,https://e.com/,307\n", keep, "a https://e.com/ 301 | b https://e.com/ 307"},
		{"statuses beside known names", "slug,target,Response code\na,https://e.com/,308\n", keep, "a https://e.com/ 308"},
		{"statuses as words", "slug,target,Redirect\na,https://e.com/,Permanent\n", keep, "a https://e.com/ 301"},
		{"other types and numbers", "slug,target,type,clicks\na,https://e.com/,page,301\n", keep, "a https://e.com/ 302"},
		{"a type beside a status", "slug,target,type,status\na,https://e.com/,301,307\n", keep, "a https://e.com/ 307"},
		{"skipped types", "slug,target,type\na,https://e.com/,301\n", linkfile.Options{SkipColumns: []string{"type"}}, "a https://e.com/ 302"},
		{"the status of a review", "slug,target,Status\na,https://e.com/,proposed\n", keep,
			`line 2: status: "proposed" is not the status of a redirect; write 301, 302, 303, 307 or 308; to import all rows whatever their status, set skip_column=status`},
		{"a finished review", "slug,target,Status\na,https://e.com/one,Approved\nb,https://f.com/two,done\n", keep, both},
		{"an original that redirects", "Original URL,Redirect to,Redirect type,Redirect style\n/a,https://e.com/,STANDARD,301\n", keep, "a https://e.com/ 301"},
		{"an original that was shortened", "Short URL,Original URL\nhttps://g.co/a,https://e.com/\n", keep, "a https://e.com/ 302"},
		{"another system's priority", "Old URL,New URL,Priority\n/a,https://e.com/one,high\n/b,https://f.com/two,7\n", keep, both},
		{"a named wildcard", "slug,target\na/*rest,https://e.com/{rest}\n", keep, "a/* https://e.com/{+path} 302"},
		{"a named group", "slug,target\na/(?P<x>.*),https://e.com/{x}\n", keep, "line 2: slug: (?P<x>.*) is another system's placeholder…"},
		{"wildcards", "slug,target\n/a/*,https://e.com/$1\nb/*,https://e.com/*\nc,https://e.com/$1\n", keep,
			"a/* https://e.com/{+path} 302 | b/* https://e.com/{+path} 302 | c https://e.com/$1 302"},
		{"a regular expression", "slug,target\n/a/(.*),https://e.com/$1\n", keep, "a/* https://e.com/{+path} 302"},
		{"comparisons", "source,matching,destination\na,exact,/1\nb,start,/2\nc/,prefix,/3\nd.,contains,/4\n/e/,end,/5\nf,fuzzy,/6\n", site,
			`a https://e.com/1 302 | (?i)^/b https://e.com/2 302 | c/* https://e.com/3 302 | (?i)d\. https://e.com/4 302 | (?i)/e/?$ https://e.com/5 302 | f https://e.com/6 302`},
		{"a prefix has no groups", "slug,target,match_type\n/a/,/$1,prefix\n", site, "line 2: target: $1 is…"},
		{"expressions beside paths", "Origin,Target,Type,Format\n/a,/1,301,plain\n/b/([0-9]+),/2/$1,307,regex\n^https://e.com/c,/3,301,regex\n", site,
			`a https://e.com/1 301 | /b/([0-9]+) https://e.com/2/{+1} 307 | line 4: slug: the expression "^https://e.com/c" must describe only the path…`},
		{"an anchored expression", "old,new\n/a,/1\n/b,/1\n^/c/(x|y)$,/$1\n", site, "a https://e.com/1 302 | b https://e.com/1 302 | ^/c/(x|y)$ https://e.com/{+1} 302"},
		{"permanent or not", "source,destination,permanent\n/a,/1,true\n/b,/2,no\n", site, "a https://e.com/1 301 | b https://e.com/2 302"},
		{"permanent beside a status", "source,destination,status,permanent\n/a,/1,308,true\n", site, "a https://e.com/1 308"},
		{"paths without slashes", "request_path,target_path\na.html,one.html\nb,x/two\nc,f.com/3\nd,x/4\n", site,
			"a.html https://e.com/one.html 302 | b https://e.com/x/two 302 | c https://f.com/3 302 | d https://e.com/x/4 302"},
		{"targets that may be no paths from the root", "slug,target\n/x/a,one.html\nb,n/a\nc,tbd\nd,A/b\ne,A/c\n", site,
			"x/a one.html 302 | b n/a 302 | c tbd 302 | d https://e.com/A/b 302 | e https://e.com/A/c 302"},
		{"remarks instead of targets", "old,new,status\n/a,-,410\n/b,n/a,keep\n/c,/1,301\n", site, "a  302 | c https://e.com/1 301"},
		{"current and proposed", "Proposed URL,Current URL\nhttps://e.com/one,/a\nhttps://f.com/two,/b\n", keep, both},
		{"old and current", "Current URL,Old Wix URL\nhttps://e.com/one,/a\nhttps://f.com/two,/b\n", keep, both},
		{"a priority beside known names", "source,target,priority\n/a,/1,high\n", site, "a https://e.com/1 302"},
		{"an ambiguous creation time", "slug,target,created,expires\na,/1,03/04/2026,\nb,/1,,03/04/2026\n", site, "a https://e.com/1 302 | line 3: expires_at:…"},
		{"a typo among URLs", "slug,target\na,https://f.com/\nb,amzn/x\n", site, "a https://f.com/ 302 | b amzn/x 302"},
		{"pages that stay in other spellings", "old,new\nx/a,x/a\nb.html,c.html\nhttps://www.e.com/d,/d\n", site, "b.html https://e.com/c.html 302"},
		{"a flag for expressions", "source,target,is_regex\n/a,/1,f\n/b/\\d+,/2,t\n", site, `a https://e.com/1 302 | /b/\d+ https://e.com/2 302`},
		{"other references", "slug,target\n^a/(.*),/\\1/${1}/{R:1}\n^/b,/$1\n", site, "^/a/(.*) https://e.com/{+1}/{+1}/{+1} 302 | line 3: target: $1 can't be filled…"},
		{"a reference beside a match", "slug,target,match\n^/a/(.*),/$1,regex\n", site, "^/a/(.*) https://e.com/{+1} 302"},
		{"no reference in an export", "slug,target,match,macros\n^/a/(.*),/$1,regex,true\n", site, "^/a/(.*) https://e.com/$1 302"},
		{"other words for the match", "slug,target,match\n/a/*,/1,wildcard\n/b/,/2,prefix\n", site, "a/* https://e.com/1 302 | b/* https://e.com/2 302"},
		{"permanent beside a word", "slug,target,status,permanent\na,/1,active,t\n", site, "a https://e.com/1 301"},
		{"permanent beside an expiry", "slug,target,expires,permanent\na,/1,,true\n", site, "a https://e.com/1 302"},
		{"original and new", "Original URL,New URL\n/a,https://e.com/one\n/b,https://f.com/two\n", keep, both},
		{"a current target", "Page,Current redirect,Proposed redirect\n/a,/b,/c\n", site, `line 1: there is no column "slug"…`},
		{"pages that go", "old,new,action\n/a,/1,301\n/b,,delete\n", site, `a https://e.com/1 301 | line 3: status: "delete"…`},
		{"a source and a live address", "Redirect source,Live URL\n/a,/1\n", site, "a https://e.com/1 302"},
		{"a new short link", "Original URL,New short URL\nhttps://e.com/tents,https://e.com/a\n", site, `line 1: there is no column "slug"…`},
		{"the page that has the link", "Name,Page URL,Target\na,https://e.com/post,/1\n", site, `line 1: the addresses in the column "Page URL" would not redirect…`},
		{"codes of a crawler", "slug,target,response code\na,/1,404\nb,/2,301\n", site, "a https://e.com/1 302 | b https://e.com/2 302"},
		{"anchors", "slug,target,match\na,/1,plain\n[^x]\\.pdf$,/2,regex\n^b$|^c$,/3,regex\n", site, `a https://e.com/1 302 | [^x]\.pdf$ https://e.com/2 302 | line 4: slug: the expression…`},
		{"a flag beside a comparison", "source,target,regex,match type\n/a/,/1,false,prefix\n", site, "a/* https://e.com/1 302"},
		{"a missing group beside a match", "slug,target,match\n^/a/(.*),/$2,regex\n", site, "line 2: target: $2 can't be filled…"},
		{"segments that the target doesn't use", "slug,target\n/feed/:path*,/\n", site, "(?i)^/feed(?:/(.*))?/?$ https://e.com/ 302"},
		{"an address and its alias", "address,alias\n/one.html,a\n", site, "a https://e.com/one.html 302"},
		{"two stars", "slug,target\n/a/**,/b/**\n", site, "a/* https://e.com/b/{+path} 302"},
		{"a leading group and a host", "slug,target,regex\n(.*)/amp,/$1,1\ne.com/(.*),/,1\n", site, "^/(.*)/amp https://e.com/{+1} 302 | line 3: slug: the expression…"},
		{"a price beside a macro", "slug,target,match\n^/a/(.*),/{1}?p=$5,regex\n", site, "^/a/(.*) https://e.com/{1}?p=$5 302"},
		{"the host of a shortener", "Short URL,Long URL\nhttps://bit.ly/a,https://e.com/1\n", site, `line 2: slug: "https://bit.ly/a" has another domain…`},
		{"the same statuses twice", "old,new,action,http\n/a,/a,keep,200\n/b,/1,301,301\n", site, "b https://e.com/1 301"},
		{"a comment without a space", "slug,target\n#Shop\na,/1\n", site, "a https://e.com/1 302"},
		{"the same statuses in other words", "old,new,action,http\n/a,/1,301 Redirect,301\n/b,/2,permanent,301\n/c,,delete,410\n", site, "a https://e.com/1 301 | b https://e.com/2 301 | line 4: status…"},
		{"the same statuses three times", "old,new,action,http,type\n/a,/1,301,301,301\n", site, "a https://e.com/1 301"},
		{"the status that an old page has now", "old,new,http,action\n/a,/1,301,301\n/b,/2,301,301\n/c,/3,410,redirect\n", site, "a https://e.com/1 301 | b https://e.com/2 301 | c https://e.com/3 302"},
		{"targets that end in their slugs", "Slug,Link\na,https://f.com/p/a/\nb,https://f.com/b?ref=me\n", site, "a https://f.com/p/a/ 302 | b https://f.com/b?ref=me 302"},
		{"paths as sources and addresses", "Source,Address\n/a,/1\n", site, "a https://e.com/1 302"},
		{"addresses in one shop", "Slug,Address\na,https://f.com/1\nb,https://f.com/2\n", keep, "a https://f.com/1 302 | b https://f.com/2 302"},
		{"an error that starts like a comment", "slug,target\n#REF!,\na,/1\n", site, "line 2: …"},
		{"the links of a shortener", "link,destination\nhttps://bit.ly/a,https://e.com/1\n", site, `line 2: slug: "https://bit.ly/a" has another domain…`},
		{"a former domain", "old,new,Belongs to\nhttps://e.net/a,https://e.com/1,x\n", site, "a https://e.com/1 302"},
		{"other references to a leading group", "slug,target,regex\n(.*)/a,/${1},1\n(.*)/b,/\\1,1\n", site, "^/(.*)/a https://e.com/{+1} 302 | ^/(.*)/b https://e.com/{+1} 302"},
		{"a page that resembles a host", "slug,target,regex\nindex\\.php/(.*),/$1,1\n", site, `index\.php/(.*) https://e.com/{+1} 302`},
		{"a slash as the end", "slug,target,matching\n/,/1,end\n", site, "(?i)/$ https://e.com/1 302"},
		{"a dollar sign in an export", "slug,match,target\na/*,prefix,https://e.com/$1\n", keep, "a/* https://e.com/$1 302"},
	} {
		got := describeLinks(t, tt.file, tt.options)
		if prefix, ok := strings.CutSuffix(tt.want, "…"); got != tt.want && (!ok || !strings.HasPrefix(got, prefix)) {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestTableWithSeveralHostsOfOneSite(t *testing.T) {
	noticeTest{"", `slug,target
https://www.e.com/a,https://f.com/1
https://e.com/a,https://f.com/2
https://blog.e.com/a,/3
https://bit.ly/a,https://f.com/4
e.com/b,/5
blog.e.com/b,/6
go.dev/b,https://f.com/7
https://e.net/c,https://e.com/8
`, `
2 www.e.com a -> https://f.com/1
3 e.com a -> https://f.com/2
4 refused: slug: "https://blog.e.com/a" has another domain than www.e.com…
5 refused: slug: "https://bit.ly/a" has another domain than www.e.com; for a link on bit.ly, leave out the domain…
6 e.com b -> https://e.com/5
7 refused: slug: "blog.e.com/b" has another domain than www.e.com…
8 www.e.com go.dev/b -> https://f.com/7
9 e.net c -> https://e.com/8
2 note: slugs were cleaned up…
3 note: addresses on other hosts of the site became links on those hosts, not on www.e.com…
`, linkfile.Options{Scheme: "https", Absent: "keep", Defaults: entry.Defaults{Domain: "www.e.com"}}}.run(t, linkfile.CSV)
}

func TestPagesThatDoNotMoveAreSkipped(t *testing.T) {
	site := linkfile.Options{Scheme: "https", Absent: "keep", Defaults: entry.Defaults{Domain: "e.com"}}
	noticeTest{"", `old,new,status
/,/,301
https://e.com/a,/a,200
/b,https://e.com/b,
https://e.com/c,https://e.com/c,
/d,https://f.com/d,
https://e.com/old/e,/e,
`, `
6 e.com d -> https://f.com/d
7 e.com old/e -> https://e.com/e
2 note: rows whose old and new address are the same were skipped…
6 note: slugs were cleaned up…
`, site}.run(t, linkfile.CSV)
}

func TestOnlyUnusedAddressesAreSuggestedAsTargets(t *testing.T) {
	r := open(t, linkfile.CSV, "slug,Picture\na,https://e.com/a.jpg\n", linkfile.Options{Absent: "keep"})
	if _, err := r.Next(); err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(r.Notices()), "column=target=picture"; !strings.Contains(got, want) {
		t.Errorf("the notices are %s, want one with %q", got, want)
	}
}

func TestOnlyTheRowWithABadQueryIsRejected(t *testing.T) {
	site := linkfile.Options{Absent: "keep", Scheme: "https", Defaults: entry.Defaults{Domain: "e.com"}}
	const head = "old,new,status\n/p?id=1,/1,301\n/a/*,/2,301\n/b/,/3,301\n/c-*,/4,301\n"
	for row, want := range map[string]string{
		"/p?id=2,/x,302":          "line 2 for the same path has another status",
		"/p?id=1,/x,301":          "an earlier row has the same address",
		"/p?id=2,ftp://x,301":     "target:",
		"/p?id=2,,410":            "a row with a query becomes a rule",
		"/p?id=2,/p?a=&id=2,301":  "it redirects to itself",
		"/p?id=:id,/x/:id,301":    "slug:",
		"deal?utm_source=a,/,301": "slug:",
		"/a/x?id=2,/x,301":        "visitors without this query would no longer reach line 3",
		"/a?id=2,/x,301":          "visitors without this query would no longer reach line 3",
		"/p?id=%E9,/x,301":        `the query "id=%E9" isn't in UTF-8`,
		"/b?id=2,/x,301":          "visitors without this query would no longer reach line 4",
		"/c-d?id=2,/x,301":        "visitors without this query would no longer reach line 5",
	} {
		want = describeLinks(t, head, site) + " | line 6: " + want
		if got := describeLinks(t, head+row+"\n", site); !strings.HasPrefix(got, want) {
			t.Errorf("%s:\n got %s\nwant %s…", row, got, want)
		}
	}
	long := head + strings.Repeat("/p,/x,301\n", 20_000)
	if got, want := describeLinks(t, long, site), "line 2: an old address can have a query only in a table of up to"; !strings.HasPrefix(got, want) {
		t.Errorf("a long table gives %.100s, want %s…", got, want)
	}
}

func TestAddressesOfLinksAreNotTheirTargets(t *testing.T) {
	for _, file := range []string{
		"address,slug\nhttps://e.com/a/,a\nhttps://e.com/b?qr=1,b\n",
		"link,slug\nhttps://e.com/a/,a\nhttps://e.com/b?qr=1,b\n",
		"address,slug\nhttps://e.com/a/,a\nhttps://www.e.com/b/,b\n",
		"link,slug\nhttps://e.com/go/a/,a\n",
		"address,slug\nhttps://e.com/go/a?qr=1,a\n",
		"Address,Path,Moved to\nhttps://e.com/a/,/a,https://f.com/1\n",
		"Address,Source,Title\nhttps://e.com/a,sitemap,A\n",
	} {
		if got := describeLinks(t, file, linkfile.Options{Absent: "keep"}); strings.Contains(got, " https://e.com/") {
			t.Errorf("%sgives %s, want no target on e.com", file, got)
		}
	}
}
