package admin_test

import (
	"fmt"
	"strings"
	"testing"

	"turnout/raftstore/link"
)

// By default, an import changes only the fields that the file contains.
func TestImportKeepsWhatTheFileDoesNotName(t *testing.T) {
	const rows = "slug,target\ndeal,https://shop.example/new\nfresh,https://shop.example/fresh\n"
	for query, kept := range map[string]bool{
		"": true, "?format=auto": true, "?strict=true": true, "?format=csv&absent=keep": true,
		"?format=csv": false, "?absent=reset": false, "?mode=replace": false,
	} {
		t.Run(query, func(t *testing.T) {
			a := newTestServer(t)
			body := `{"target":"https://shop.example/old","status":301,"expires_at":"2030-01-01T00:00:00Z","tags":["q4"],
				"rules":[{"when":{"country":["DE"]},"target":"https://shop.example/de"}]}`
			a.do(call{method: "PUT", path: "/v1/links/deal", body: body}).want(t, 201, "")
			got := a.post("/v1/import"+query, rows).want(t, 200, "")
			if n, _ := got.counts(t); n[0] != 1 || n[1] != 1 {
				t.Errorf("got %+v: %s", n, got.body)
			}
			l, err := a.store.Get(link.Key{Domain: link.AnyDomain, Slug: "deal"})
			if err != nil {
				t.Fatal(err)
			}
			whole := l.Status == 301 && l.ExpiresAt != nil && len(l.Tags) == 1 && len(l.Rules) == 1
			if l.Target != "https://shop.example/new" || whole != kept {
				t.Errorf("got %+v, want the rest of it kept: %v", l, kept)
			}
			if said := strings.Contains(got.body, "absent=keep"); said != (query == "?format=csv" || query == "?absent=reset") {
				t.Errorf("%s says that fields are lost: %v", got.body, said)
			}
			if said := strings.Contains(got.body, "existing links lose their values"); said == kept {
				t.Errorf("%s says that fields are lost: %v", got.body, said)
			}
		})
	}
}

// Formats other than tables also preserve the fields that they cannot express.
func TestImportKeepsWhatAFormatCannotName(t *testing.T) {
	for _, tt := range []struct {
		file, query string
		kept        bool
	}{
		{`{"slug":"deal","target":"https://shop.example/new"}`, "", true},
		{`{"slug":"deal","target":"https://shop.example/new"}` + "\n" + `{"slug":"a","target":"https://shop.example/a","revision":7}`, "", true},
		{`{"slug":"deal","target":"https://shop.example/new"}`, "?format=ndjson", false},
		{`{"slug":"deal","target":"https://shop.example/new"}`, "?format=ndjson&absent=keep", true},
		{`{"slug":"deal","target":"https://shop.example/new","tags":[]}`, "", false},
		{"/deal https://shop.example/new;\n", "", true},
		{"/deal https://shop.example/new;\n", "?format=nginx-map", false},
		{"Redirect /deal https://shop.example/new\n", "", true},
		{`[{"key":"deal","value":"https://shop.example/new"}]`, "", true},
		{`{"links":[{"slug":"deal","url":"https://shop.example/new","tags":[]}]}`, "", false}, // the Sink format includes tags
	} {
		a := newTestServer(t)
		a.do(call{method: "PUT", path: "/v1/links/deal", body: `{"target":"https://shop.example/old","tags":["q4"],"max_clicks":5}`}).want(t, 201, "")
		a.post("/v1/import"+tt.query, tt.file+"\n").want(t, 200, "")
		l, err := a.store.Get(link.Key{Domain: link.AnyDomain, Slug: "deal"})
		if err != nil || l.Target != "https://shop.example/new" || (len(l.Tags) == 1) != tt.kept {
			t.Errorf("%s%s made %+v, %v, want its tags kept: %v", tt.query, tt.file, l, err, tt.kept)
		}
	}
}

// Braces in the targets of a link without macros are literal, and a merge must not change them.
func TestImportKeepsLiteralBraces(t *testing.T) {
	const double, single = "https://shop.example/?q={{x}}", "https://shop.example/?q={x}"
	for _, tt := range []struct{ name, file, target, fallback string }{
		{"stored targets", "slug,note\ndeal,new\n", double, double},
		{"row that is valid without a target", "slug,enabled\ndeal,false\n", double, double},
		{"object that is valid without a target", `{"slug":"deal","enabled":false}`, double, double},
		{"single braces", "slug,target\ndeal," + single + "\n", single, double},
		{"double braces", "slug,target\ndeal," + double + "2\n", double + "2", double},
		{"repaired target", "slug,target\ndeal,shop.example/?q={{x}}&r={y}\n", double + "&r={y}", double},
		{"fallback", "slug,fallback\ndeal," + single + "\n", double, single},
		{"fallback in JSON", `{"slug":"deal","fallback":"` + single + `"}`, double, single},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := newTestServer(t)
			a.do(call{method: "PUT", path: "/v1/links/deal", body: `{"macros":false,"target":"` + double + `","fallback":"` + double + `"}`}).want(t, 201, "")
			a.post("/v1/import?strict=true", tt.file).want(t, 200, "")
			l, err := a.store.Get(link.Key{Domain: link.AnyDomain, Slug: "deal"})
			if err != nil {
				t.Fatal(err)
			}
			if l.Macros {
				t.Error("macros were turned on")
			}
			if l.Target != tt.target {
				t.Errorf("target = %q, want %q", l.Target, tt.target)
			}
			if *l.Fallback != tt.fallback {
				t.Errorf("fallback = %q, want %q", *l.Fallback, tt.fallback)
			}
		})
	}
}

// A row may be valid only in combination with the fields of the stored link.
func TestImportPartialLinks(t *testing.T) {
	a := newTestServer(t)
	a.do(call{method: "PUT", path: "/v1/links/deal", body: `{"target":"https://shop.example/old","status":301}`}).want(t, 201, "")
	got := a.post("/v1/import", "slug,max_age\ndeal,60\nother,60\n").want(t, 200, "")
	if n, r := got.counts(t); n[1] != 1 || len(r.Errors) != 1 || !strings.Contains(r.Errors[0].Error, "target") {
		t.Errorf("got %s, want one link changed, and one refused for its target", got.body)
	}
}

func TestImportOfALinkTwice(t *testing.T) {
	a := newTestServer(t)
	const rows = "slug,target\na,https://shop.example/1\nb,https://shop.example/\na,https://shop.example/2\n"
	for _, query := range []string{"?strict=true", "?dry_run=true", ""} {
		status, problem, kind := 200, "", "warnings"
		if strings.Contains(query, "strict") {
			status, problem, kind = 422, "rejected-lines", "errors"
		}
		got := a.post("/v1/import"+query, rows).want(t, status, problem)
		if want := `"` + kind + `":[{"line":4,"slug":"a","error":"the link is on line 2 too`; !strings.Contains(got.body, want) {
			t.Errorf("%q: got %s, want %s", query, got.body, want)
		}
	}
	if l, err := a.store.Get(link.Key{Domain: link.AnyDomain, Slug: "a"}); err != nil || l.Target != "https://shop.example/2" {
		t.Errorf("got %+v, %v, want the last row", l, err)
	}
}

// Identical rows are accepted in every import mode.
func TestImportOfARowTwice(t *testing.T) {
	const rows = "slug,target\na,https://shop.example/1\nb,https://shop.example/\na,https://shop.example/1\n"
	for _, query := range []string{"?strict=true", "?dry_run=true", "", "?mode=replace", "?format=csv"} {
		got := newTestServer(t).post("/v1/import"+query, rows).want(t, 200, "")
		if _, r := got.counts(t); r.Created != 2 || r.Warned != 0 || !strings.Contains(got.body, `{"line":4,"slug":"a","notice":"the same row is also on line 2, and counts once","times":1}`) {
			t.Errorf("%q: got %s, want two links and a notice", query, got.body)
		}
	}
}

// Lines with the same key must not cause one write each, which could keep the cluster busy until
// the import times out.
func TestImportOfALinkOnManyLines(t *testing.T) {
	a := newTestServer(t)
	rows := "slug,target\n"
	for i := range 100 {
		rows += fmt.Sprintf("a,https://shop.example/%d\n", i)
	}
	for _, want := range []counts{{1, 0, 0, 0}, {0, 0, 1, 0}} {
		a.store.merges = 0
		if n, r := a.post("/v1/import", rows).want(t, 200, "").counts(t); n != want || r.Warned != 99 || a.store.merges > 2 {
			t.Errorf("got %v with %d warnings in %d writes, want %v", n, r.Warned, a.store.merges, want)
		}
	}
	if l, err := a.store.Get(link.Key{Domain: link.AnyDomain, Slug: "a"}); err != nil || l.Target != "https://shop.example/99" {
		t.Errorf("got %+v, %v, want the last row", l, err)
	}
}

func TestImportColumnMapping(t *testing.T) {
	a := newTestServer(t)
	got := a.post("/v1/import?column=slug=Kurz&column=target=Ziel%20(URL)", "Kurz;Ziel (URL);Agentur\na;https://shop.example/;x\n").want(t, 200, "")
	if n, _ := got.counts(t); n[0] != 1 || !strings.Contains(got.body, `\"Agentur\"`) {
		t.Errorf("got %s, want one link, and the column named that means nothing", got.body)
	}
	a.post("/v1/import?column=kurz", "x").want(t, 400, "bad-parameter")
	a.post("/v1/import?format=csv&column=kurz=slug", "x").want(t, 400, "bad-parameter")
}

// Foreign formats turn macros on. The targets that a merge keeps must still lead to the same URLs.
func TestForeignMergeKeepsLiteralBraces(t *testing.T) {
	const literal, escaped = "https://shop.example/?q={slug}", "https://shop.example/?q={{slug}}"
	a := newTestServer(t)
	a.do(call{method: "PUT", path: "/v1/links/deal", body: `{"macros":false,"target":"https://shop.example/","fallback":"` + literal +
		`","rules":[{"when":{"country":["DE"]},"target":"` + literal + `"}]}`}).want(t, 201, "")
	for range 2 {
		a.post("/v1/import", `[{"key":"deal","value":"https://shop.example/new"}]`).want(t, 200, "")
		l, err := a.store.Get(link.Key{Domain: link.AnyDomain, Slug: "deal"})
		if err != nil {
			t.Fatal(err)
		}
		if !l.Macros || *l.Fallback != escaped || l.Rules[0].Target != escaped {
			t.Errorf("macros = %v, fallback = %q, rule = %q, want macros and %q", l.Macros, *l.Fallback, l.Rules[0].Target, escaped)
		}
	}
}

func TestReplacementCountsIdenticalRowsOnceAcrossBatches(t *testing.T) {
	var rows strings.Builder
	rows.WriteString("slug,target\n")
	for i := range 3000 { // more than a batch, with this little memory
		fmt.Fprintf(&rows, "s%d,https://shop.example/\n", i)
	}
	a := newTestServer(t, func(o *options) { o.SpareMemory = func() int64 { return 1 << 20 } })
	a.post("/v1/import?mode=replace", rows.String()+"s0,https://shop.example/other\n").want(t, 422, "rejected-lines")
	got := a.post("/v1/import?mode=replace", rows.String()+"s0,https://shop.example/\n").want(t, 200, "")
	if want := "the same row is also on line 2, and counts once"; !strings.Contains(got.body, want) {
		t.Errorf("got %s, want %q", got.body, want)
	}
}
