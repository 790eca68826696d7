//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"turnout/scripts/testsize"
)

// importProblem holds the fields of an import's error response that the tests check.
type importProblem struct {
	Type   string
	Line   int
	Detail string
	Import struct {
		Rejected int
		Errors   []struct {
			Line  int
			Error string
		}
	}
}

// refuseImport sends an import and checks that it is rejected, either with 422 for invalid lines or
// with 400 for a file in the wrong format.
func (n *node) refuseImport(query string, body io.Reader) importProblem {
	n.t.Helper()
	var p importProblem
	out, status := n.try("POST", "/v1/import?"+query, body)
	if err := json.Unmarshal(out, &p); err != nil || status != 400 && status != 422 || p.Line < 1 && p.Type != "urn:turnout:problem:empty-set" {
		n.t.Errorf("%s: status %d, want 400 or 422 and a line: %.500s", query, status, out)
	}
	return p
}

// badFiles lists files with invalid lines, and the line numbers that the response must report.
var badFiles = []struct {
	format, text string
	lines        []int
}{
	{"ndjson", "{\"slug\":\"a\",\"target\":\"https://x.example/\"}\n{\"slug\":\"b\"\n\n{\"slug\":\"c\",\"target\":\"https://x.example/\",\"colour\":1}\n{\"slug\":\"../d\",\"target\":\"https://x.example/\"}\n{\"slug\":\"e\",\"target\":\"https://x.example/\"}\n", []int{2, 4, 5}},
	{"csv", "slug,target,status\na,https://x.example/,302\nb,https://x.example/,200\n\"c\nd\",https://x.example/,\ne,javascript:alert(1),\nf\n", []int{3, 4, 6, 7}},
	{"nginx-map", "/a https://x.example/a;\n/b $nonsense;\n/c;\n/A https://x.example/twice;\n~^/(?=x) https://x.example/x;\n/d /relative;\ninclude /etc/passwd;\n", []int{2, 3, 4, 5, 6, 7}},
	{"nginx-map", "map $uri $to {\n  /a https://x.example/a;\n  /b https://x.example/$1;\n}\nserver {\n  return 301 $to;\n}\n", []int{3, 6}},
	{"workers-kv", "[\n{\"key\":\"a\",\"value\":\"https://x.example/\"},\n{\"key\":1,\"value\":\"https://x.example/\"},\n{\"key\":\"b\"},\n{\"key\":\"c\",\"value\":\"!!\",\"base64\":true},\n{\"key\":\"d\",\"value\":\"https://x.example/\",\"expiration\":\"soon\"}\n]\n", []int{3, 4, 5, 6}},
	{"haproxy-map", "# links\n/a https://x.example/a\n/b\nc https://x.example/c\n/d /relative\n/a https://x.example/twice\n", []int{3, 4, 5, 6}},
	{"cloudflare-bulk", "x.example/a,https://y.example/a\nx.example/b,https://y.example/b,200\n*.x.example/c,https://y.example/c\nx.example/d?q=1,https://y.example/d\nx.example/e\n", []int{2, 3, 4, 5}},
}

// TestBadImports sends many kinds of invalid files as all-or-nothing imports. Each must change
// nothing and report its errors, and memory use must stay bounded.
func TestBadImports(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "128MiB") // measure live memory, not garbage awaiting collection
	n := startNode(t)
	n.call(200, "POST", "/v1/import?format=ndjson", linkSet(0, 1000, "kept"))
	n.call(200, "PATCH", "/v1/settings", `{"default_target":"https://kept.example/"}`)
	n.call(201, "PUT", "/v1/domains/*", `{"case":"exact"}`) // some files would otherwise be rejected for needing this setting
	before, said, memory := n.exportHash(), n.allSettings(), n.memory("VmHWM")

	refuseBadLines(t, n)
	refuseOtherFiles(n)
	refuseHugeFiles(t, n)
	if n.exportHash() != before {
		t.Error("an import that was refused changed something")
	}
	if now := n.allSettings(); now != said {
		t.Errorf("an import that was refused changed settings to %s", now)
	}
	if grown := n.memory("VmHWM") - memory; grown > 160<<20 {
		t.Errorf("bad imports took %d MiB of memory", grown>>20)
	} else {
		t.Logf("bad imports took %d MiB of memory at most", grown>>20)
	}
	n.stop()
}

// allSettings returns the settings of the cluster and of all domains, as JSON.
func (n *node) allSettings() string {
	n.t.Helper()
	return string(n.call(200, "GET", "/v1/settings", nil)) + string(n.call(200, "GET", "/v1/domains", nil))
}

// refuseBadLines imports each of badFiles and checks the reported line numbers.
func refuseBadLines(t *testing.T, n *node) {
	for _, f := range badFiles {
		for _, mode := range []string{"&strict=true", "&mode=replace", "&strict=true&dry_run=true"} {
			p := n.refuseImport("format="+f.format+mode, strings.NewReader(f.text))
			var lines []int
			for _, e := range p.Import.Errors {
				lines = append(lines, e.Line)
			}
			slices.Sort(lines)
			if !slices.Equal(slices.Compact(lines), f.lines) {
				t.Errorf("%s%s: lines %v are named, want %v: %+v", f.format, mode, lines, f.lines, p.Import.Errors)
			}
		}
	}
}

// refuseOtherFiles imports files that are truncated or not in the declared format.
func refuseOtherFiles(n *node) {
	noise := rand.NewChaCha8([32]byte{1})
	for _, format := range formats {
		for _, body := range map[string]io.Reader{
			"binary":    io.LimitReader(noise, 1<<20),
			"empty":     strings.NewReader(""),
			"cut off":   strings.NewReader(truncatedFiles[format]),
			"a picture": strings.NewReader("\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR\x00\x00\x00\x01"),
		} {
			n.refuseImport("mode=replace&format="+format, body)
		}
		for other, text := range goodFiles {
			if other != format {
				n.refuseImport("mode=replace&format="+format, strings.NewReader(text))
			}
		}
	}
}

// refuseHugeFiles imports files with a single endless line, and a file that repeats one link
// many times.
func refuseHugeFiles(t *testing.T, n *node) {
	for _, format := range formats {
		size := int64(testsize.Choose(16, 64)) << 20
		if format == "ndjson" {
			size = int64(testsize.Choose(256, 1024)) << 20 // more than the memory that the test allows
		}
		begin := map[string]string{"ndjson": `{"slug":"`, "csv": "slug,target\n", "nginx-map": "/x ", "workers-kv": `[{"key":"`}[format]
		p := n.refuseImport("mode=replace&format="+format, io.MultiReader(strings.NewReader(begin), io.LimitReader(endlessLine{}, size)))
		if p.Line < 1 || p.Line > 2 {
			t.Errorf("%d bytes without a line end, %s: line %d is named", size, format, p.Line)
		}
	}
	duplicates := *linksFlag
	same := repeatedLine{line: `{"slug":"go/same","target":"https://x.example/"}` + "\n"}
	p := n.refuseImport("mode=replace&format=ndjson", io.LimitReader(&same, int64(len(same.line)*duplicates)))
	if p.Import.Rejected != duplicates-1 || len(p.Import.Errors) != 1000 || p.Import.Errors[0].Line != 2 {
		t.Errorf("%d duplicates: %d are rejected, %d told of", duplicates, p.Import.Rejected, len(p.Import.Errors))
	}
}

var formats = []string{"ndjson", "csv", "nginx-map", "workers-kv", "haproxy-map", "cloudflare-bulk"}

var goodFiles = map[string]string{
	"ndjson":          `{"slug":"a","target":"https://x.example/"}` + "\n",
	"csv":             "slug,target\na,https://x.example/\n",
	"nginx-map":       "map $uri $to {\n  /a https://x.example/a;\n}\n",
	"workers-kv":      `[{"key":"a","value":"https://x.example/"}]`,
	"haproxy-map":     "/a https://x.example/a\n",
	"cloudflare-bulk": "x.example/a,https://y.example/a\n",
}

// truncatedFiles holds a truncated file for each format.
var truncatedFiles = map[string]string{
	"ndjson":          `{"slug":"a","target":"https://x.example/"}` + "\n" + `{"slug":"b","tar`,
	"csv":             "slug,target\na,https://x.example/\n\"b",
	"nginx-map":       "map $uri $to {\n  /a https://x.example/a;\n",
	"workers-kv":      `[{"key":"a","value":"https://x.example/"},`,
	"haproxy-map":     "/a https://x.example/a\n/b",
	"cloudflare-bulk": "x.example/a,https://y.example/a\nx.exam",
}

// endlessLine is an io.Reader that returns letters forever.
type endlessLine struct{}

func (endlessLine) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'x'
	}
	return len(p), nil
}

// repeatedLine is an io.Reader that repeats one line forever.
type repeatedLine struct {
	line string
	at   int
}

func (r *repeatedLine) Read(p []byte) (n int, _ error) {
	for n < len(p) {
		c := copy(p[n:], r.line[r.at:])
		r.at = (r.at + c) % len(r.line)
		n += c
	}
	return n, nil
}

// TestIncludes checks how the import command resolves nginx include directives. Files outside the
// root must not be read, and recursive or exponential includes must fail with bounded memory.
func TestIncludes(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		writeFile(t, path, text)
		return path
	}
	write("conf/links/a.map", "/a https://x.example/a;\n")
	write("conf/links/b.map", "/b https://x.example/b;\n/c $nonsense;\n")
	write("conf/self.map", "/s https://x.example/s;\ninclude self.map;\n")
	for i := range 8 {
		write(fmt.Sprintf("conf/bomb%d.map", i), strings.Repeat(fmt.Sprintf("include bomb%d.map;\n", i+1), 100))
	}
	write("conf/bomb8.map", "/end https://x.example/end;\n")
	write("secret", "/secret https://x.example/secret;\n")

	n := startNode(t)
	n.putLink("kept", "https://x.example/kept")
	before := n.exportHash()
	for _, test := range []struct {
		name, text string
		want       []string
	}{
		{"a bad line in an included file", "/x https://x.example/x;\ninclude links/*.map;\n", []string{"links/b.map", "2", "$nonsense"}},
		{"a file that includes itself", "include self.map;\n", []string{"self.map", "deep"}},
		{"a bomb", "include bomb0.map;\n", []string{"1000 files"}},
		{"a file outside of the root", "include ../secret;\n", []string{"1", "outside"}},
		{"an absolute name", "\ninclude " + filepath.Join(dir, "secret") + ";\n", []string{"2"}},
		{"a file that is not there", "include none.map;\n", []string{"none.map"}},
		{"a device", "include /dev/zero;\n", []string{"1"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			n.t = t
			file := write("conf/nginx.map", test.text)
			for _, mode := range [][]string{{"--strict"}, {"--mode", "replace"}} {
				r := n.command(append([]string{"import", "--format", "nginx-map", "--root", filepath.Join(dir, "conf"), file}, mode...)...)
				r.want(t, 1, test.want...)
				if r.peak == 0 || r.peak > 96<<20 {
					t.Errorf("took %d MiB of memory", r.peak>>20)
				}
			}
			if n.exportHash() != before {
				t.Error("something changed")
			}
		})
	}
	n.t = t
	file := write("conf/nginx.map", "/x https://x.example/x;\ninclude links/a.map;\n")
	n.command("import", "--format", "nginx-map", "--mode", "replace", file).want(t, 0, "2 created", "1 deleted")
	n.command("import", "--format", "nginx-map", "--strict", "--root", filepath.Join(dir, "conf", "links"), file).want(t, 1, "2")
	n.call(422, "POST", "/v1/import?format=nginx-map&strict=true&"+url.Values{"prefix": {""}}.Encode(), "include links/a.map;\n")
	n.stop()
}
