package admin

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"turnout/api"
)

// A handler serves one route. If it returns an error, the server writes the error response.
type handler func(s *Server, w *response, r *request) error

// A bodyKind specifies how a route reads the request body.
type bodyKind uint8

const (
	noBody       bodyKind = iota // a body is rejected
	bufferedBody                 // read into memory, up to the route's limit
	streamedBody                 // read incrementally, of any size
)

// A route describes one operation of the API.
type route struct {
	method string
	// pattern is a literal path with at most one wildcard: {name} matches within one segment, and
	// {name...} also matches slashes.
	pattern string
	// scopes lists the scopes that grant access. The caller needs only one of them. If the list is
	// empty, any valid token is accepted.
	scopes []api.Scope
	public bool // needs no token
	// adminPort means that the public console doesn't have the route.
	adminPort bool
	// allowBound admits tokens that are restricted to certain links. The handler must hide all
	// other links.
	allowBound bool
	// partnerScopes admits tokens that are bound to a partner, if they have one of these scopes. The
	// route is closed to them if it is empty. The handler must hide everything that isn't the
	// partner's own.
	partnerScopes []api.Scope
	read          bool // accepts the parameters min_index and consistent
	// leader means that only the leader serves the route. Other nodes forward requests to it.
	leader    bool
	allowWait bool // accepts wait=everywhere
	// writesLink means that the body is a link or a patch for one.
	writesLink bool
	// noRetry prevents a request from being retried on the new leader after a leadership change.
	noRetry bool
	// linearize makes the node catch up first, for handlers that read before they write.
	linearize bool
	// owner, if not nil, returns the ID of the node that must serve a request with the given path
	// parameter.
	owner func(param string) (node string)
	// removesNode marks the route that removes the node named in the path. That node may never
	// apply its own removal, so it responds without waiting.
	removesNode bool
	body        bodyKind
	// maxBody is the maximum size in bytes of a buffered body. If it is 0, bodyLimit is used.
	maxBody int64
	// wholeBody means that the handler changes nothing until the whole streamed body has arrived.
	wholeBody bool
	// params lists the accepted query parameters, apart from those that read and allowWait add.
	params     []string
	repeatable string // the parameters that may be repeated, separated by spaces
	anyQuery   bool   // accepts any parameter, because another package parses the query
	endless    bool   // streams until the client disconnects or the server shuts down
	// timeout is the time limit for a write. If it is 0, writeTimeout is used.
	timeout time.Duration
	handle  handler
}

// writeTimeout returns the time after which the outcome of a write is reported as unknown.
func (t *route) writeTimeout() time.Duration { return cmp.Or(t.timeout, writeTimeout) }

// bodyLimit returns the maximum size in bytes of a buffered body.
func (t *route) bodyLimit() int64 { return cmp.Or(t.maxBody, bodyLimit) }

// parameters returns the names of all query parameters that the route accepts.
func (t *route) parameters() []string {
	switch {
	case t.read:
		return append(slices.Clone(t.params), "min_index", "consistent")
	case t.allowWait:
		return append(slices.Clone(t.params), "wait")
	}
	return t.params
}

// match reports whether an escaped path matches the pattern, and returns the value of the wildcard.
// A wildcard never matches the empty string.
func (t *route) match(path string) (param string, ok bool) {
	before, rest, hasParam := strings.Cut(t.pattern, "{")
	if !hasParam {
		return "", path == t.pattern
	}
	name, after, _ := strings.Cut(rest, "}")
	param, ok = strings.CutPrefix(path, before)
	if !ok {
		return "", false
	}
	if param, ok = strings.CutSuffix(param, after); !ok || param == "" {
		return "", false
	}
	return param, strings.HasSuffix(name, "...") || !strings.Contains(param, "/")
}

// findRoute returns the route for r and the unescaped value of its wildcard. The path is not
// cleaned.
func findRoute(r *http.Request) (*route, string, error) {
	path, method := r.URL.EscapedPath(), r.Method
	if method == http.MethodHead {
		method = http.MethodGet // net/http discards the body
	}
	var allow []string
	for i := range routes {
		t := &routes[i]
		param, ok := t.match(path)
		if !ok {
			continue
		}
		if t.method != method {
			allow = append(allow, t.method)
			continue
		}
		param, err := url.PathUnescape(param)
		if err != nil {
			return nil, "", api.NewProblem(api.KindBadParameter, "the path can't be decoded: %s", err)
		}
		return t, param, nil
	}
	if allow == nil {
		return nil, "", api.NewProblem(api.KindNoSuchPath, "path %q not found; /openapi.yaml lists all paths", api.Clip(path))
	}
	if slices.Contains(allow, http.MethodGet) {
		allow = append(allow, http.MethodHead)
	}
	p := api.NewProblem(api.KindMethodNotAllowed, "%s is not allowed on this path; allowed methods: %s", api.Clip(r.Method), api.OneOf(allow))
	p.Allow = strings.Join(allow, ", ")
	return nil, "", p
}
