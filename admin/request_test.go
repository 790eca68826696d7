package admin_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"turnout/admin/route"
)

// badBodies are invalid links, with the problems that they cause.
var badBodies = []struct {
	name, body    string
	status        int
	problem       string
	field, detail string
}{
	{"empty object", `{}`, 400, "invalid", "target", ""},
	{"not JSON", `target=https://e.com/`, 400, "malformed-json", "", "line 1, column 2"},
	{"array", `[{"target":"https://e.com/"}]`, 400, "malformed-json", "", "not a JSON object"},
	{"string", `"x"`, 400, "malformed-json", "", "not a JSON object"},
	{"null", `null`, 400, "malformed-json", "", "not a JSON object"},
	{"cut off", `{"target":"https://e.com/`, 400, "malformed-json", "", "ends within"},
	{"trailing garbage", "{\"target\":\"https://e.com/\"}\n}", 400, "malformed-json", "", "line 2, column 1: unexpected data"},
	{"two objects", `{"target":"https://e.com/"} {}`, 400, "malformed-json", "", "unexpected data"},
	{"syntax on line 2", "{\"target\":\"https://e.com/\",\n  nope}", 400, "malformed-json", "", "line 2, column 3"},
	{"name twice", `{"target":"https://e.com/","target":"https://evil.example/"}`, 400, "malformed-json", "", `"target" is there twice`},
	{"invalid UTF-8", "{\"target\":\"https://e.com/\xff\"}", 400, "malformed-json", "", "not valid UTF-8"},
	{"deep", strings.Repeat(`{"a":`, 40) + "1" + strings.Repeat("}", 40), 400, "malformed-json", "", "nested deeper than 32"},
	{"deep arrays", strings.Repeat("[", 100000), 400, "malformed-json", "", "nested deeper than 32"},
	{"unknown field", `{"target":"https://e.com/","targets":[]}`, 400, "invalid", "targets", ""},
	{"field of a later version", `{"target":"https://e.com/","rulers":[]}`, 400, "invalid", "rulers", ""},
	{"misspelt field", `{"targt":"https://e.com/"}`, 400, "invalid", "targt", `did you mean "target"?`},
	{"misspelt field of a condition", `{"target":"https://e.com/","rules":[{"when":{"countrys":["US"]},"target":"https://e.com/"}]}`, 400, "invalid", "rules[0].when.countrys", `did you mean "country"?`},
	{"other case", `{"Target":"https://e.com/"}`, 400, "invalid", "Target", ""},
	{"wrong type", `{"target":["https://e.com/"]}`, 400, "invalid", "target", ""},
	{"number as text", `{"target":"https://e.com/","status":"302"}`, 400, "invalid", "status", ""},
	{"huge number", `{"target":"https://e.com/","status":1e999}`, 400, "invalid", "status", ""},
	{"fraction", `{"target":"https://e.com/","status":302.5}`, 400, "invalid", "status", ""},
	{"status", `{"target":"https://e.com/","status":200}`, 400, "invalid", "status", ""},
	{"time", `{"target":"https://e.com/","expires_at":"tomorrow"}`, 400, "invalid", "expires_at", ""},
	{"CR and LF", `{"target":"https://e.com/\r\nSet-Cookie: a=b"}`, 400, "invalid", "target", ""},
	{"NUL", `{"target":"https://e.com/\u0000"}`, 400, "invalid", "target", ""},
	{"javascript", `{"target":"javascript:alert(1)"}`, 400, "invalid", "target", ""},
	{"data", `{"target":"data:text/html,x"}`, 400, "invalid", "target", ""},
	{"userinfo", `{"target":"https://user:pw@e.com/"}`, 400, "invalid", "target", ""},
	{"space", `{"target":"https://e. com/"}`, 400, "invalid", "target", ""},
	{"backslash", `{"target":"https://e.com\\@evil.example/"}`, 400, "invalid", "target", ""},
	{"no host", `{"target":"https:///path"}`, 400, "invalid", "target", ""},
	{"relative", `{"target":"/path"}`, 400, "invalid", "target", ""},
	{"long target", `{"target":"https://e.com/` + strings.Repeat("x", 8000) + `"}`, 400, "invalid", "target", ""},
	{"misspelt macro", `{"target":"https://e.com/{ClickID_}"}`, 400, "invalid", "target", ""},
	{"rule", `{"target":"https://e.com/","rules":[{"when":{},"target":"https://e.com/"},{"when":{"cidr":["::/0","10.0.0.1/8"]},"target":"https://e.com/"}]}`, 400, "invalid", "rules[1].when.cidr[1]", "write 10.0.0.0/8"},
	{"condition", `{"target":"https://e.com/","rules":[{"when":{"contry":["US"]},"target":"https://e.com/"}]}`, 400, "invalid", "rules[0].when.contry", "is not a field of a condition"},
	{"weights", `{"target":"https://e.com/","split":[{"target":"https://e.com/","weight":0},{"target":"https://e.com/","weight":0}]}`, 400, "invalid", "split", "no weight above 0"},
	{"time zone", `{"target":"https://e.com/","rules":[{"when":{"hours":["09:00-17:00"],"tz":"Mars/Phobos"},"target":"https://e.com/"}]}`, 400, "invalid", "rules[0].when.tz", "IANA"},
	{"fraud", `{"target":"https://e.com/","fraud":{"action":"reroute"}}`, 400, "invalid", "fraud.target", "reroute needs one"},
	{"huge", `{"target":"https://e.com/","note":"` + strings.Repeat("x", route.MiB) + `"}`, 413, "too-large", "", "1048576"},
}

// Bodies with a byte order mark or in UTF-16, as Windows editors save them, are accepted.
func TestBodiesAsEditorsSaveThem(t *testing.T) {
	const body = "{\r\n\"note\": \"Gr\u00f6\u00dfe\"}\r\n"
	for name, encoder := range map[string]*encoding.Encoder{"UTF-8": unicode.UTF8BOM.NewEncoder(), "UTF-16": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()} {
		file, err := encoder.Bytes([]byte(body))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := route.ParseObject(file); err != nil || string(got["note"]) != "\"Gr\u00f6\u00dfe\"" {
			t.Errorf("%s: got %s, %v", name, got, err)
		}
	}
}

func TestBodiesThatAreNotTaken(t *testing.T) {
	a := newTestServer(t)
	a.do(call{method: "GET", path: "/v1/links", body: `{"a":1}`}).want(t, 400, "unexpected-body")
	for _, empty := range []string{"{}", "{ }\n", "null", " "} {
		if got := a.do(call{method: "GET", path: "/v1/links", body: empty}); got.status != 200 {
			t.Errorf("the body %q got status %d, want 200", empty, got.status)
		}
	}
	a.do(call{method: "GET", path: "/livez", body: strings.Repeat("x", 1<<20)}).want(t, 400, "unexpected-body")
	a.do(call{method: "PUT", path: "/v1/links/a", body: jsonLink, header: map[string]string{"Content-Encoding": "gzip"}}).want(t, 415, "unsupported-encoding")
	a.do(call{method: "POST", path: "/v1/import?format=ndjson", body: "x", header: map[string]string{"Content-Encoding": "gzip"}}).want(t, 415, "unsupported-encoding")
}

// TestProblemsGolden compares complete problem responses with a golden file.
func TestProblemsGolden(t *testing.T) {
	a := newRouteAPI(t)
	var b strings.Builder
	for _, c := range []call{
		{method: "GET", path: "/nowhere"},
		{method: "POST", path: "/v1/settings", body: "{}"},
		{method: "GET", path: "/v1/links", token: "-"},
		{method: "GET", path: "/v1/links", token: "al_x_y"},
		{method: "GET", path: "/v1/tokens", token: a.token("links:read", "clicks:read")},
		{method: "GET", path: "/v1/links?page=2"},
		{method: "GET", path: "/v1/links?limit=0"},
		{method: "GET", path: "/v1/links/nothing%20here?domain=go.example.com"},
		{method: "PUT", path: "/v1/links/a", body: "{\"target\":\n\"https://e.com/\",}"},
		{method: "PUT", path: "/v1/links/a", body: `{"target":"javascript:alert(1)"}`},
		{method: "PUT", path: "/v1/links/a", body: `{"target":"https://e.com/","colour":"red"}`},
		{method: "PUT", path: "/v1/links/a", body: `{"slug":"b","target":"https://e.com/"}`},
		{method: "PUT", path: "/v1/links/a", body: jsonLink, header: map[string]string{"If-Match": `"7"`}},
		{method: "POST", path: "/v1/links", body: `{"slug":"a","target":"https://e.com/"}`},
		{method: "POST", path: "/v1/tokens", body: `{"scopes":["root"]}`},
		{method: "POST", path: "/v1/tokens", body: `{"scopes":"admin"}`},
		{method: "POST", path: "/v1/import?mode=replace&format=ndjson&prefix=c", body: fileLine},
		{method: "POST", path: "/v1/import?format=nginx-map", body: fileLine},
		{method: "POST", path: "/v1/import?format=csv", body: "slug,goal\n"},
		{method: "POST", path: "/v1/import?format=ndjson&strict=true", body: `{"slug":"c","target":"x:y"}`},
		{method: "GET", path: "/v1/clicks?node=b"},
		{method: "POST", path: "/v1/sinks/lake/pause"},
		{method: "GET", path: "/debug/pprof/cmdline"},
	} {
		got := a.do(c)
		fmt.Fprintf(&b, "%s %s\n%d %s\n%s\n", c.method, c.path, got.status, got.header.Get("Content-Type"), got.body)
	}
	golden(t, "problems.golden", b.String())
}

func FuzzParseObject(f *testing.F) {
	for _, s := range []string{`{}`, `{"a":{"b":[1,2.5e3,null,true,"\u0000"]}}`, `{"a":1,"a":2}`, `[`, "{\"a\":\xff}", `{} x`, strings.Repeat("[", 40)} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		o, err := route.ParseObject(b)
		if (o == nil) != (err != nil) && err != nil && len(o) > 0 {
			t.Fatalf("got %v and %v", o, err)
		}
		if err == nil {
			return
		}
		var p interface{ Error() string }
		if !errors.As(err, &p) || p.Error() == "" {
			t.Fatalf("got %v, want words", err)
		}
	})
}

func FuzzMergePatch(f *testing.F) {
	f.Add([]byte(`{"a":{"b":1}}`), []byte(`{"a":{"b":null,"c":[{}]}}`))
	f.Add([]byte(`[]`), []byte(`{"a":null}`))
	f.Fuzz(func(t *testing.T, target, patch []byte) {
		if _, err := route.ParseObject(target); err != nil {
			return
		}
		if _, err := route.ParseObject(patch); err != nil {
			return
		}
		got, err := route.MergePatch(target, patch)
		if err != nil {
			t.Fatal(err)
		}
		once, err := route.ParseObject(got)
		if err != nil {
			t.Fatalf("%s patched with %s is %s: %v", target, patch, got, err)
		}
		again, err := route.MergePatch(got, patch)
		if err != nil || string(again) != string(got) {
			t.Fatalf("%s patched with %s again is %s and %v, want %v", got, patch, again, err, once)
		}
	})
}
