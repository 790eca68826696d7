package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

const (
	exampleMap = `map $uri $affiliate_url {
    /go/summer-deal https://store.com/p/123?ref=aff_01;
    /go/tech-resolve https://store.com/p/456?ref=darian_v;
    default https://store.com/;
}
`
	kvFile = `[{"key":"Deal","value":"https://e.com/"}]`
)

// importFile posts body as a file to import, with the given query string.
func (a *testServer) importFile(query, body string) result {
	a.t.Helper()
	return a.do(call{method: "POST", path: "/v1/import?" + query, body: body, header: octets})
}

// An import applies the domain settings that its links require.
func TestImportChangesSettings(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, query, body string
		cluster           string // expected default target, case and slug_from
		domains           string
		told              string // domains listed in the response
	}{
		{"default", "format=nginx-map", exampleMap, "- fold path", "* https://store.com/ 0 - -", "*"},
		{"default of a domain", "format=nginx-map&domain=x.com", exampleMap, "- fold path", "x.com https://store.com/ 0 - -", "x.com"},
		{"default under a prefix", "format=nginx-map&prefix=go/", exampleMap, "- fold path", "", ""},
		{"case", "format=workers-kv", kvFile, "- fold path", "* - 0 exact -", "*"},
		{"case of a domain", "format=workers-kv&domain=x.com", kvFile, "- fold path", "x.com - 0 exact -", "x.com"},
		{"nothing new", "format=workers-kv&case=fold&domain=x.com", strings.ToLower(kvFile), "- fold path", "", ""},
		{"last segment", "format=workers-kv&slug_from=last_segment&domain=x.com", kvFile, "- fold path", "x.com - 0 exact last_segment", "x.com"},
		{"two domains", "format=haproxy-map&source=base&case=fold", "x.com/a https://e.com/\ny.com/a https://e.com/\n", "- fold path", "", ""},
		{"two domains that say so", "format=haproxy-map&source=base", "x.com/a https://e.com/\ny.com/a https://e.com/\n", "- fold path", "x.com - 0 exact - y.com - 0 exact -", "x.com y.com"},
	}
	for _, tt := range tests {
		for _, mode := range []string{"", "&strict=true", "&mode=replace"} {
			t.Run(tt.name+mode, func(t *testing.T) {
				a := newTestServer(t)
				_, dry := a.importFile(tt.query+mode+"&dry_run=true", tt.body).want(t, 200, "").counts(t)
				if got := a.settingsSummary(); got != "- fold path/" || len(a.store.links) > 0 {
					t.Fatalf("a dry run left %s and %d links", got, len(a.store.links))
				}
				_, r := a.importFile(tt.query+mode, tt.body).want(t, 200, "").counts(t)
				if got := a.settingsSummary(); got != tt.cluster+"/"+tt.domains {
					t.Errorf("got %s, want %s/%s", got, tt.cluster, tt.domains)
				}
				for _, list := range [][]string{domainsOf(r.Settings), domainsOf(dry.Settings)} {
					if got := strings.Join(list, " "); got != tt.told {
						t.Errorf("told of %q, want %q", got, tt.told)
					}
				}
				if r.Created == 0 || r.Created != dry.Created {
					t.Errorf("created %d, foresaw %d", r.Created, dry.Created)
				}
				_, r = a.importFile(tt.query+mode, tt.body).want(t, 200, "").counts(t)
				if len(r.Settings) > 0 || r.Created+r.Updated > 0 {
					t.Errorf("a repeat changed %+v", r)
				}
			})
		}
	}
}

// A map with a default handled every path of its host, so the host must not fall back to the links
// of the domain "*".
func TestImportOfDefaultKeepsOtherLinksOut(t *testing.T) {
	for _, tt := range []struct {
		name, query, body, domain string
		want                      bool
	}{
		{"into a domain", "&domain=go.example.com", exampleMap, "go.example.com", true},
		{"into all domains", "", exampleMap, "*", false},
		{"under a prefix", "&domain=go.example.com&prefix=go/", exampleMap, "go.example.com", false},
		{"without a default", "&domain=go.example.com", "/a https://e.com/;\n", "go.example.com", false},
	} {
		for _, mode := range []string{"", "&strict=true", "&mode=replace"} {
			a := newTestServer(t)
			a.importFile("format=nginx-map"+tt.query+mode, tt.body).want(t, 200, "")
			own := a.store.domains[tt.domain].Settings.OwnLinksOnly
			if got := own != nil && *own; got != tt.want {
				t.Errorf("%s%s: own_links_only is %t, want %t", tt.name, mode, got, tt.want)
			}
		}
	}
}

func domainsOf(list []api.SettingsChange) []string {
	var out []string
	for _, c := range list {
		out = append(out, c.Domain)
	}
	return out
}

// settingsSummary formats the settings of the cluster and the test domains for comparison.
func (a *testServer) settingsSummary() string {
	target, status := func(p *string) string {
		if p == nil {
			return "-"
		}
		return *p
	}, func(p *int) int {
		if p == nil {
			return 0
		}
		return *p
	}
	var domains []string
	for _, host := range []string{"*", "x.com", "y.com"} {
		d, ok := a.store.domains[host]
		if !ok {
			continue
		}
		words := []string{host, target(d.Settings.DefaultTarget), fmt.Sprint(status(d.Settings.DefaultStatus)), "-", "-"}
		if c := d.Settings.Case; c != nil {
			words[3] = c.String()
		}
		if f := d.Settings.SlugFrom; f != nil {
			words[4] = f.String()
		}
		domains = append(domains, words...)
	}
	s := a.store.settings
	return fmt.Sprintf("%s %s %s/%s", target(s.DefaultTarget), s.Case, s.SlugFrom, strings.Join(domains, " "))
}

// Importing full paths switches slug_from back to path after an earlier import set it to
// last_segment.
func TestImportResetsSlugFrom(t *testing.T) {
	for format, body := range map[string]string{
		"nginx-map": "/go/x https://e.com/;", "haproxy-map": "/go/x https://e.com/", "workers-kv": `[{"key":"go/x","value":"https://e.com/"}]`,
		"cloudflare-bulk": "x.com/go/x,https://e.com/",
	} {
		a := newTestServer(t)
		a.importFile("format=workers-kv&slug_from=last_segment&domain=x.com", kvFile).want(t, 200, "")
		_, r := a.importFile("domain=x.com&format="+format, body).want(t, 200, "").counts(t)
		if from := a.store.domains["x.com"].Settings.SlugFrom; *from != link.SlugFromPath || r.Warned != 1 {
			t.Errorf("%s: slug_from is %s, warned of %+v", format, from, r.Warnings)
		}
	}
}

// Rejected lines do not change a domain's settings.
func TestRejectedLinesChangeNoSettings(t *testing.T) {
	for query, body := range map[string]string{
		"format=cloudflare-bulk":         "x.com,TARGET\ny.com/a,https://e.com/\n",
		"format=haproxy-map&source=base": "x.com/a ftp://e.com/\ny.com/b ftp://e.com/\ny.com/a https://e.com/\n",
	} {
		for _, dry := range []string{"&dry_run=true", ""} {
			a := newTestServer(t)
			_, r := a.importFile(query+dry, body).want(t, 200, "").counts(t)
			if got := strings.Join(domainsOf(r.Settings), " "); got != "y.com" || r.Created != 1 {
				t.Errorf("%s: created %d, settings of %q", query+dry, r.Created, got)
			}
			if _, changed := a.store.domains["x.com"]; changed {
				t.Errorf("%s: settings are %s", query+dry, a.settingsSummary())
			}
		}
	}
}

// An import into "*" changes that domain's own settings, not the cluster's.
func TestImportIntoAnyDomain(t *testing.T) {
	a := newTestServer(t)
	fold := link.CaseFold
	a.store.domains["*"] = raftstore.DomainEntry{Host: "*", Settings: link.DomainSettings{Case: &fold}, Revision: 7}
	a.importFile("format=workers-kv", kvFile).want(t, 200, "")
	if got := a.settingsSummary(); got != "- fold path/* - 0 exact -" {
		t.Errorf("got %s", got)
	}
}

// A token that may only change links cannot change settings through an import.
func TestImportOfSettingsNeedsAdmin(t *testing.T) {
	for _, mode := range []string{"", "&strict=true", "&mode=replace"} {
		a := newTestServer(t)
		token := a.token("links:write")
		c := call{method: "POST", path: "/v1/import?format=workers-kv&domain=x.com" + mode, body: kvFile, header: octets, token: token}
		got := a.do(c).want(t, 403, "forbidden")
		if !strings.Contains(got.body, `"scopes":["admin"]`) || !strings.Contains(got.body, "x.com") {
			t.Errorf("got %s", got.body)
		}
		if links := a.keys(); links != "" || a.settingsSummary() != "- fold path/" {
			t.Errorf("%s: links are %q, domains %s", mode, links, a.settingsSummary())
		}
		a.put("/v1/domains/x.com", `{"case":"exact"}`).want(t, 201, "")
		a.do(c).want(t, 200, "")
	}
}

// An import preserves concurrent changes to the settings.
func TestImportKeepsConcurrentSettingsChange(t *testing.T) {
	a := newTestServer(t)
	times := 0
	a.store.beforePut = func() {
		times++
		if times == 1 {
			a.store.beforePut = nil
			serve := link.PrefetchServe
			if _, _, err := a.store.PutDomain(context.Background(), "*", link.DomainSettings{Prefetch: &serve}, raftstore.Precondition{}); err != nil {
				t.Error(err)
			}
		}
	}
	a.importFile("format=workers-kv", kvFile).want(t, 200, "")
	if s := a.store.domains["*"].Settings; *s.Case != link.CaseExact || *s.Prefetch != link.PrefetchServe || times != 1 {
		t.Errorf("settings are %+v after %d tries", s, times)
	}
}

// A strict import changes no settings if a link or the default target is invalid.
func TestStrictImportOfSettings(t *testing.T) {
	bad := strings.Replace(exampleMap, "https://store.com/p/456", "javascript:alert(1)", 1)
	far := strings.Replace(exampleMap, "default https:", "default ftp:", 1)
	for _, body := range []string{bad, far} {
		for _, mode := range []string{"&strict=true", "&mode=replace"} {
			a := newTestServer(t)
			_, r := a.importFile("format=nginx-map"+mode, body).want(t, 422, "rejected-lines").counts(t)
			if a.settingsSummary() != "- fold path/" || a.keys() != "" || r.Rejected != 1 {
				t.Errorf("%s: links are %q, settings %s: %+v", mode, a.keys(), a.settingsSummary(), r)
			}
		}
	}
}

// A replacement changes its settings together with its links, or not at all.
func TestReplaceThatIsRefusedChangesNoSettings(t *testing.T) {
	for problem, meanwhile := range map[string]func(*testServer){
		"newer-links":    func(a *testServer) { a.addLink("b", "https://e.com/meanwhile") },
		"newer-settings": func(a *testServer) { a.put("/v1/domains/*", `{}`) },
	} {
		a := newTestServer(t)
		a.store.beforeCommit = func() { meanwhile(a) }
		got := a.importFile("format=nginx-map&mode=replace", exampleMap).want(t, 409, problem)
		if _, r := got.counts(t); len(r.Settings) != 0 || strings.Contains(a.settingsSummary(), "store.com") || strings.Contains(a.keys(), "go/") {
			t.Errorf("links are %s, settings %s: %s", a.keys(), a.settingsSummary(), got.body)
		}
	}
}

// A file with only a default target counts as an empty replacement.
func TestReplaceByADefaultAlone(t *testing.T) {
	a := newTestServer(t)
	const file = "default https://store.com/;"
	a.importFile("format=nginx-map&mode=replace", file).want(t, 422, "empty-set")
	if got := a.settingsSummary(); got != "- fold path/" {
		t.Errorf("got %s", got)
	}
	a.importFile("format=nginx-map&mode=replace&allow_empty=true", file).want(t, 200, "")
	if got := a.settingsSummary(); got != "- fold path/* https://store.com/ 0 - -" {
		t.Errorf("got %s", got)
	}
}

// A relative expiration counts from as_of, which defaults to the current time.
func TestImportAsOf(t *testing.T) {
	const file = `[{"key":"a","value":"https://e.com/","expiration_ttl":3600}]`
	for query, want := range map[string]string{
		"":                                   "2026-11-20T08:30:00Z",
		"&as_of=2026-01-01T00:00:00Z":        "2026-01-01T01:00:00Z",
		"&as_of=1767225600":                  "2026-01-01T01:00:00Z",
		"&as_of=2026-01-01T01:00:00%2B01:00": "2026-01-01T01:00:00Z",
	} {
		a := newTestServer(t)
		if n, _ := a.importFile("format=workers-kv"+query, file).want(t, 200, "").counts(t); n[0] != 1 {
			t.Errorf("%s: got %v", query, n)
		}
		for _, l := range a.store.links {
			if got := l.ExpiresAt.UTC().Format("2006-01-02T15:04:05Z"); got != want {
				t.Errorf("%s: expires at %s, want %s", query, got, want)
			}
		}
	}
}

// A prefix with a leading slash is rejected, because no slug could match it.
func TestPrefixWithASlash(t *testing.T) {
	a := newTestServer(t)
	a.addLink("/", "https://e.com/")
	for _, c := range []call{
		{method: "GET", path: "/v1/links?"}, {method: "GET", path: "/v1/export?"},
		{method: "POST", path: "/v1/import?format=ndjson&mode=replace&dry_run=true&allow_empty=true&"},
	} {
		path := c.path
		c.path = path + "prefix=/go/"
		if got := a.do(c).want(t, 400, "bad-parameter"); !strings.Contains(got.body, `\"/go/\"`) || !strings.Contains(got.body, "write go/") {
			t.Errorf("%s: got %s", c.path, got.body)
		}
		for _, root := range []string{"/", "/*"} {
			c.path = path + "prefix=" + root
			a.do(c).want(t, 200, "")
		}
	}
}

// An invalid parameter, or a parameter for another format, is reported before the file is read.
func TestImportParameters(t *testing.T) {
	a := newTestServer(t)
	for query, field := range map[string]string{
		"format=workers-kv&as_of=yesterday":                   "as_of",
		"format=workers-kv&as_of=-1":                          "as_of",
		"format=nginx-map&as_of=1":                            "as_of",
		"format=nginx-map&case=fold":                          "case",
		"format=nginx-map&case=exact":                         "case",
		"format=workers-kv&case=both":                         "case",
		"format=nginx-map&slug_from=path":                     "slug_from",
		"format=workers-kv&slug_from=first":                   "slug_from",
		"format=workers-kv&slug_from=last_segment&prefix=go/": "prefix",
		"format=cloudflare-bulk&query=drop":                   "query",
		"format=nginx-map&query=override":                     "query",
		"format=nginx-map&source=$args":                       "source",
		"format=haproxy-map&source=$uri":                      "source",
		"format=haproxy-map&type=dir":                         "type",
		"format=nginx-map&scheme=ftp":                         "scheme",
		"format=workers-kv&scheme=https":                      "scheme",
		"format=workers-kv&value=json":                        "value",
		"format=ndjson&value=url":                             "value",
		"format=csv&key_prefix=link:":                         "key_prefix",
		"format=haproxy-map&map=x":                            "map",
		"format=nginx-map&prefix=/go/":                        "prefix",
		"format=ndjson&prefix=" + strings.Repeat("x", 513):    "prefix",
		"format=nginx-map&overwrite_newer=true":               "overwrite_newer",
		"format=nginx-map&include=x":                          "include",
		"format=nginx-map&status=200":                         "status",
	} {
		got := a.importFile(query, exampleMap)
		var p struct{ Field string }
		got.json(t, &p)
		if got.status != 400 || p.Field != field {
			t.Errorf("%s: got %s, want the field %s", query, got.body, field)
		}
	}
}

// The API does not follow include directives, which would read files on the server.
func TestImportIncludesNothing(t *testing.T) {
	a := newTestServer(t)
	got := a.importFile("format=nginx-map&mode=replace", "include /etc/passwd;\n/a https://e.com/;\n").want(t, 422, "rejected-lines")
	if !strings.Contains(got.body, "command line") {
		t.Errorf("got %s", got.body)
	}
}
