// Package publicsite serves the partner page and the public console on the visitors' ports. It passes their
// requests from package redirect to a handler of the admin API, which decides what the caller may do.
// Anyone can send such requests, so this package limits their rate, concurrency, duration and size.
package publicsite

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"turnout/api"
	"turnout/internal/ratelimit"
	"turnout/raftstore/link"
	"turnout/redirect"
)

// These limits apply to each node. docs/partners.md lists them.
const (
	// maxRequests is the number of requests that may be in progress, including the waiting queries.
	maxRequests = 256
	// requestTimeout includes the time that a query waits for its turn.
	requestTimeout = 30 * time.Second
	maxResponse    = 8 << 20 // in bytes
)

// Each client has a budget of time that refills continuously, and each request uses up a part of it.
const (
	budget    = 30 * time.Second
	fileCost  = 50 * time.Millisecond  // 20 a second, after a burst of 600
	queryCost = 200 * time.Millisecond // 5 a second, after a burst of 150
)

// Store is the subset of raftstore.Store that a [Server] uses.
type Store interface {
	PartnerPageHost() string
	Settings() link.Settings
}

// A Server implements [redirect.Site].
type Server struct {
	// Handler serves the requests that are within the limits. It must be set before the first request.
	// A query must wait for its turn as soon as its caller is known.
	Handler func(w http.ResponseWriter, r *http.Request, base string, turn api.Turn)

	store    Store
	now      func() time.Time
	limiter  ratelimit.Limiter[netip.Prefix]
	requests atomic.Int64 // number of requests in progress
	queries  *scheduler   // for the requests that read links, reports or sales
}

// New returns a Server for the pages that the settings in store publish.
func New(store Store) *Server {
	return &Server{store: store, now: time.Now, queries: newScheduler(max(1, runtime.GOMAXPROCS(0)/4))}
}

// Host implements [redirect.Site].
func (s *Server) Host() string { return s.store.PartnerPageHost() }

// Publishes implements [redirect.Site].
func (s *Server) Publishes(host []byte, base string) bool {
	settings := s.store.Settings()
	if !(base == link.ConsolePath && settings.PublicConsole || base == link.PartnerPagePath && settings.PublicPartnerPage) {
		return false
	}
	u, err := url.Parse(settings.PublicURL)
	return err == nil && u.Hostname() == strings.Trim(string(host), "[]")
}

// Serve implements [redirect.Site].
func (s *Server) Serve(r *redirect.SiteRequest) redirect.SiteResponse {
	t := &turn{scheduler: s.queries}
	w := s.respond(r, t)
	if w.tooLarge {
		w = refusal(api.KindTooLarge, "the result is larger than 8 MiB; select less, or have the file exported on the admin port")
	}
	if !t.admitResponse(w.body.Cap()) {
		w = retryLater(time.Second, busy)
	}
	w.header.Del("Content-Length") // It is derived from the body.
	if r.Base == "" {              // A host with links has its own setting for this.
		w.header.Set("Strict-Transport-Security", "max-age=31536000")
	}
	w.header.Set("X-Content-Type-Options", "nosniff")
	w.header.Set("Cross-Origin-Resource-Policy", "same-origin")
	if w.header.Get("Content-Security-Policy") == "" {
		w.header.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	}
	if w.header.Get("Cache-Control") == "" {
		w.header.Set("Cache-Control", "no-store")
	}
	t.finish(w.body.Cap())
	return redirect.SiteResponse{
		Status: w.status, Header: w.header, Body: w.body.Bytes(), Done: sync.OnceFunc(t.end), SignedIn: r.Base == link.ConsolePath && t.caller != "",
	}
}

// Status implements [redirect.Site]. It isn't rate-limited, because only users of the admin API cause it.
func (s *Server) Status(base, target string) int {
	u, refused := locate(base, target)
	switch {
	case refused != nil:
		return refused.status
	case strings.HasPrefix(u.Path, "/v1/"):
		return 0
	}
	r := &http.Request{Method: http.MethodGet, URL: u, RequestURI: target, Header: http.Header{}, Body: http.NoBody}
	return s.run(r, base, &turn{scheduler: s.queries}).status
}

// locate returns the part of target that follows base, or else the response to the request.
func locate(base, target string) (*url.URL, *buffer) {
	rest, found := strings.CutPrefix(target, base)
	if found && base != "" && (rest == "" || rest[0] == '?') {
		// The page refers to its files by relative paths.
		return nil, &buffer{status: http.StatusPermanentRedirect, header: http.Header{"Location": {base + "/"}}}
	}
	u, err := url.ParseRequestURI(rest)
	if !found || err != nil {
		return nil, refusal(api.KindNoSuchPath, "the path is malformed")
	}
	if u.Path == "/" {
		u.RawQuery = "" // Mail and chat programs add their own parameters to links.
	}
	return u, nil
}

func (s *Server) respond(in *redirect.SiteRequest, t *turn) *buffer {
	target, refused := locate(in.Base, in.Target)
	if refused != nil {
		return refused
	}
	cost := fileCost
	if strings.HasPrefix(target.Path, "/v1/") && target.Path != "/v1/session" {
		cost = queryCost
	}
	if wait := s.limiter.Take(ratelimit.Client(in.Client), cost, budget, s.now()); wait > 0 {
		return retryLater(wait, "there are too many requests from your address; try again in a moment")
	}
	defer s.requests.Add(-1)
	if s.requests.Add(1) > maxRequests {
		return retryLater(time.Second, busy)
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	r := &http.Request{
		Method: in.Method, URL: target, RequestURI: in.Target, Host: in.Host, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{},
		Body: io.NopCloser(bytes.NewReader(in.Body)), ContentLength: int64(len(in.Body)), RemoteAddr: netip.AddrPortFrom(in.Client, 0).String(),
	}
	if r.Method == http.MethodHead {
		r.Method = http.MethodGet // The caller needs the body for its length, and doesn't send it.
	}
	for name, value := range in.Header {
		r.Header.Add(string(name), string(value))
	}
	return s.run(r.WithContext(ctx), in.Base, t)
}

// run calls the handler. It replaces a response that the handler has aborted, since none of it has been
// sent.
func (s *Server) run(r *http.Request, base string, t *turn) (w *buffer) {
	w = &buffer{header: http.Header{}}
	defer func() {
		if v := recover(); v != nil && v != http.ErrAbortHandler {
			t.end()
			panic(v)
		} else if v != nil && !w.tooLarge {
			w = refusal(api.KindInternal, "the result is incomplete; try again")
		}
	}()
	s.Handler(w, r, base, t)
	w.WriteHeader(http.StatusOK)
	return w
}

// A buffer is an [http.ResponseWriter] that keeps the response in memory, so that a slow client doesn't
// delay the queries of others.
type buffer struct {
	status   int
	header   http.Header
	body     bytes.Buffer
	tooLarge bool
}

func (w *buffer) Header() http.Header { return w.header }
func (w *buffer) Flush()              {}

// The request and the response are in memory, so the deadlines of an [http.ResponseController] have no effect.
func (w *buffer) SetReadDeadline(time.Time) error  { return nil }
func (w *buffer) SetWriteDeadline(time.Time) error { return nil }

func (w *buffer) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
	}
}

func (w *buffer) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if w.tooLarge = w.tooLarge || w.body.Len()+len(b) > maxResponse; w.tooLarge {
		return 0, errors.New("the response is too large for a public page")
	}
	return w.body.Write(b)
}

func refusal(kind api.Kind, detail string) *buffer {
	p := api.NewProblem(kind, "%s", detail)
	w := &buffer{status: p.Status, header: http.Header{"Content-Type": {"application/problem+json"}}}
	w.body.Write(api.Encode(p))
	return w
}

func retryLater(wait time.Duration, detail string) *buffer {
	w := refusal(api.KindTooManyRequests, detail)
	w.header.Set("Retry-After", strconv.Itoa(int((wait+time.Second-1)/time.Second)))
	return w
}
