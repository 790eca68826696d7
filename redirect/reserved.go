package redirect

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/valyala/fasthttp"

	"turnout/internal/units"
	"turnout/redirect/overload"
	"turnout/redirect/shopscript"
)

// Bodies of the fixed responses.
var (
	bodyOK = []byte("ok\n")
	// The default robots.txt allows crawling. X-Robots-Tag keeps links out of search engines, but a
	// crawler sees that header only if it may fetch the link. Messaging apps also need to fetch a
	// link to show its preview.
	bodyRobots = []byte("User-agent: *\nDisallow:\n")
)

// serveReserved serves the paths that need no link, and reports whether the path is one of them.
// These requests are not recorded.
func (s *Server) serveReserved(ctx *fasthttp.RequestCtx, c *conn, r *request) bool {
	status, body := s.fixedResponse(&r.target)
	kind := valueText
	if text := s.fileFor(r); text != "" {
		status = 200
		body = []byte(text)
		kind = contentType(r.target.path, text)
	}
	if status == 0 {
		return reserved(r.target.path) && (s.servePostback(ctx, c, r) || s.serveStore(ctx, c, r))
	}
	isScript := string(r.target.path) == shopscript.Path
	if inSegment(r.target.path, "/_") && !isScript {
		c.prioritize(overload.HealthChecker)
	}
	s.metrics.count(c.shard, kindNone, status)
	r.status, r.location = status, nil
	r.write(ctx)
	if isScript {
		kind = valueJavaScript
		ctx.Response.Header.SetCanonical(keyCacheControl, valueScriptMaxAge)
	}
	if body != nil {
		ctx.Response.Header.SetCanonical(keyContentType, kind)
		ctx.Response.SetBodyRaw(body)
	}
	return true
}

// fileFor returns the content of the file or ACME challenge at the request's host and path, or ""
// if there is none.
func (s *Server) fileFor(r *request) string {
	if path := r.target.path; string(path) == "/robots.txt" || inSegment(path, "/.well-known") {
		if proof := s.options.Certificates.http01(path); proof != "" {
			return proof
		}
		return s.linksFor(r).File(r.host, path)
	}
	return ""
}

// contentType returns the Content-Type of a file. Some JSON files, such as
// apple-app-site-association, have no extension.
func contentType(path []byte, text string) []byte {
	name := path[bytes.LastIndexByte(path, '/')+1:]
	if bytes.HasSuffix(name, []byte(".json")) || bytes.IndexByte(name, '.') < 0 && json.Valid([]byte(text)) {
		return valueJSON
	}
	return valueText
}

// fixedResponse returns the response for a path that is the same on every host. For other paths,
// the status is 0.
func (s *Server) fixedResponse(t *target) (status int, body []byte) {
	switch string(t.path) {
	case "/_/healthz":
		return 200, bodyOK
	case "/_/readyz":
		return s.readiness(t.query)
	case shopscript.Path:
		return 200, shopscript.Script
	case "/robots.txt":
		return 200, bodyRobots
	case "/favicon.ico":
		return 404, nil
	}
	return 0, nil
}

// reserved reports whether path is excluded from link lookups, even for catch-all links.
func reserved(path []byte) bool {
	return len(path) > 1 && (path[1] == '_' && inSegment(path, "/_") || path[1] == '.' && inSegment(path, "/.well-known"))
}

// inSegment reports whether path is equal to or below segment, which begins with a slash.
func inSegment(path []byte, segment string) bool {
	return len(path) >= len(segment) && string(path[:len(segment)]) == segment &&
		(len(path) == len(segment) || path[len(segment)] == '/')
}

// readiness returns the response to /_/readyz. If the node is not ready, the body contains the
// reason.
func (s *Server) readiness(query []byte) (status int, body []byte) {
	if s.draining.Load() {
		return 503, []byte("draining\n")
	}
	if s.options.Ready != nil {
		if err := s.options.Ready(); err != nil {
			return 503, fmt.Appendf(nil, "%v\n", err)
		}
	}
	word, ok := parameter(query, "max_stale")
	if !ok {
		return 200, bodyOK
	}
	limit, err := units.ParseDuration(string(word))
	if err != nil || limit < 0 {
		return 400, fmt.Appendf(nil, "max_stale %q is not a duration such as 30s\n", word)
	}
	if s.options.Stale != nil {
		if err := s.options.Stale(limit); err != nil {
			return 503, fmt.Appendf(nil, "%v\n", err)
		}
	}
	return 200, bodyOK
}

// parameter returns the raw value of the first query parameter with the given name.
func parameter(query []byte, name string) (value []byte, ok bool) {
	for len(query) > 0 {
		var pair []byte
		pair, query, _ = bytes.Cut(query, []byte("&"))
		if key, value, _ := bytes.Cut(pair, []byte("=")); string(key) == name {
			return value, true
		}
	}
	return nil, false
}
