package console

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"turnout/admin/route"
	"turnout/api"
	"turnout/docs"
)

//go:embed *.html *.js *.svg */*
var consoleFiles embed.FS

// readFile returns the embedded file with the given name, which begins with "console/" as its address does.
func readFile(name string) ([]byte, error) {
	return consoleFiles.ReadFile(strings.TrimPrefix(name, "console/"))
}

// SecurityPolicy is the console's Content-Security-Policy. It allows only resources from this node.
const SecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// console serves the console's page and static files.
func (a *API) console(w *route.Response, r *route.Request) error {
	// A request for another version gets the current file, so that response must not be cached for good.
	file, versioned := strings.CutPrefix(r.Param, consoleVersion()+"/")
	if !versioned && strings.HasPrefix(file, "@") {
		_, file, _ = strings.Cut(file, "/")
	}
	name := path.Join("console", path.Clean("/"+file))
	if r.Param == "" {
		name = "console/index.html"
	}
	if route.OnPartnerPage(r.Request) {
		if r.Param == "" {
			name = partnerPageIndex
		}
		if !partnerPageFiles()[name] {
			return route.ErrNotOnPartnerPage()
		}
	}
	return a.serveConsoleFile(w, r, name, versioned)
}

// reference serves the page of the API reference, which renders openapi.yaml.
func (a *API) reference(w *route.Response, r *route.Request) error {
	return a.serveConsoleFile(w, r, "console/reference/index.html", false)
}

// consoleVersion returns a path element that changes with any file of the console. Pages load their
// files from below it, so that browsers can keep them without revalidating each module on every visit.
var consoleVersion = sync.OnceValue(func() string {
	h := sha256.New()
	err := fs.WalkDir(consoleFiles, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := readFile(name)
		fmt.Fprintf(h, "%q %d %s", name, len(b), b)
		return err
	})
	if err != nil {
		panic(fmt.Sprintf("BUG: read the embedded console: %v", err))
	}
	return fmt.Sprintf("@%x", h.Sum(nil)[:8])
})

// demoNotice is added to every page of a demo.
const demoNotice = `<aside class="demo-notice" aria-label="Demo">Demo: all data is fictional</aside>`

// serveConsoleFile responds with an embedded file. versioned specifies that its URL has the current version.
func (a *API) serveConsoleFile(w *route.Response, r *route.Request, name string, versioned bool) error {
	b, err := readFile(name)
	if page, ok := strings.CutPrefix(name, "console/manual/"); ok {
		b, err = fs.ReadFile(docs.Manual, page)
		versioned = false // The console's version doesn't cover the manual.
	}
	if err != nil {
		return api.NewProblem(api.KindNoSuchPath, "the console has no file %q", api.Clip(r.Param))
	}
	if path.Ext(name) == ".html" {
		b = bytes.ReplaceAll(b, []byte(`="console/`), []byte(`="console/`+consoleVersion()+"/"))
		if a.Demo {
			b = bytes.Replace(b, []byte("</html>"), []byte(demoNotice+"</html>"), 1)
		}
	}
	h := w.Header()
	h.Set("Content-Security-Policy", SecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-cache") // revalidate with the ETag
	if versioned {
		h.Set("Cache-Control", "max-age=31536000, immutable")
	}
	if ext := path.Ext(name); ext == ".js" || ext == ".css" {
		h.Add("Vary", "Accept-Encoding")
		if acceptsGzip.MatchString(r.Header.Get("Accept-Encoding")) {
			h.Set("Content-Encoding", "gzip")
			b = compressConsoleFile(name, b)
		}
	}
	h.Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(b)))
	http.ServeContent(w, r.Request, name, time.Time{}, bytes.NewReader(b))
	return nil
}

// acceptsGzip matches an Accept-Encoding header that lists gzip without a weight, as browsers do.
var acceptsGzip = regexp.MustCompile(`(?:^|,) *gzip *(?:,|$)`)

// compressedFiles caches the results of compressConsoleFile by name.
var compressedFiles sync.Map

// compressConsoleFile returns the content of the named file, compressed with gzip.
func compressConsoleFile(name string, content []byte) []byte {
	if b, ok := compressedFiles.Load(name); ok {
		return b.([]byte)
	}
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write(content) // Writes to a buffer don't fail.
	w.Close()
	compressedFiles.Store(name, b.Bytes())
	return b.Bytes()
}

const partnerPageIndex = "console/portal/index.html"

// fileReference matches an import of a module, or a reference to a file in a page or an element.
var fileReference = regexp.MustCompile(`\bfrom ?"(\.[^"]+)"|(?:href|src)="(console/[^"]+)"`)

// partnerPageFiles returns the set of the files that the partner page loads, directly or indirectly.
var partnerPageFiles = sync.OnceValue(func() map[string]bool {
	files := map[string]bool{}
	var add func(name string)
	add = func(name string) {
		b, err := readFile(name)
		if err != nil || files[name] {
			return
		}
		files[name] = true
		for _, m := range fileReference.FindAllStringSubmatch(string(b), -1) {
			add(cmp.Or(m[2], path.Join(path.Dir(name), m[1])))
		}
	}
	add(partnerPageIndex)
	return files
})

func (a *API) openapi(w *route.Response, r *route.Request) error {
	h := w.Header()
	h.Set("Content-Type", "application/yaml")
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		h.Set("Content-Type", "text/plain; charset=utf-8") // browsers would download YAML
	}
	h.Set("Vary", "Accept")
	h.Set("Content-Length", strconv.Itoa(len(a.Spec)))
	_, err := w.Write(a.Spec)
	return err
}
