package admin_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// A conditional request for an unchanged console file gets a 304.
func TestConsoleETag(t *testing.T) {
	a := newTestServer(t)
	script := call{method: "GET", path: "/console/app.js", token: "-"}
	first := a.do(script)
	script.header = map[string]string{"If-None-Match": first.header.Get("ETag")}
	if again := a.do(script); first.status != 200 || again.status != 304 || again.body != "" {
		t.Errorf("answered %d, and then %d with %d bytes", first.status, again.status, len(again.body))
	}
}

func TestOnlyTheCurrentVersionOfTheConsoleIsCached(t *testing.T) {
	a := newTestServer(t)
	script := regexp.MustCompile(`src="(console/@\w+/app.js)"`).FindStringSubmatch(a.do(call{method: "GET", path: "/", token: "-"}).body)
	if script == nil {
		t.Fatal("the page has no script with a version")
	}
	for path, want := range map[string]string{
		"/": "no-cache", "/console/app.js": "no-cache", "/console/@0123/app.js": "no-cache", "/" + script[1]: "max-age=31536000, immutable",
	} {
		if res := a.do(call{method: "GET", path: path, token: "-"}); res.status != 200 || res.header.Get("Cache-Control") != want {
			t.Errorf("GET %s: status %d and Cache-Control %q, want 200 and %q", path, res.status, res.header.Get("Cache-Control"), want)
		}
	}
}

func TestConsoleScriptsAreCompressed(t *testing.T) {
	a := newTestServer(t)
	script := call{method: "GET", path: "/console/app.js", token: "-", header: map[string]string{"Accept-Encoding": "br, gzip;q=0"}}
	plain := a.do(script)
	script.header["Accept-Encoding"] = "gzip, deflate, br"
	compressed := a.do(script)
	for name, want := range map[string]string{"Content-Encoding": "gzip", "Vary": "Accept-Encoding", "Content-Type": plain.header.Get("Content-Type")} {
		if got := compressed.header.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	r, err := gzip.NewReader(strings.NewReader(compressed.body))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(r); err != nil || string(got) != plain.body {
		t.Errorf("the script decompresses to %q with the error %v, want %q", got, err, plain.body)
	}
}

// The size is that of each file after compression, so that comments and clear names cost little.
func TestConsoleStaysSmall(t *testing.T) {
	const maxSize = 400_000
	var compressed bytes.Buffer
	files, w := os.DirFS("console"), gzip.NewWriter(nil)
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasSuffix(name, ".go") {
			return err
		}
		b, readErr := fs.ReadFile(files, name)
		w.Reset(&compressed)
		_, err = w.Write(b)
		return errors.Join(readErr, err, w.Close())
	})
	if err != nil {
		t.Fatal(err)
	}
	if compressed.Len() > maxSize {
		t.Errorf("the console's files have %d bytes with gzip, want at most %d", compressed.Len(), maxSize)
	}
}
