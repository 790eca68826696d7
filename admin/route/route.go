package route

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"turnout/api"
)

// A Route describes one operation of the API. The zero value of each field allows the least, so that a route
// can't be exposed by forgetting something.
type Route struct {
	// Pattern is a method, a space, and a literal path with at most one wildcard: {name} matches within one
	// segment, and {name...} also matches slashes.
	Pattern string
	// Needs says who may call the route. It is required.
	Needs Need
	// Bound admits tokens that are restricted to certain links. The handler must hide all other links.
	Bound bool
	// PartnerNeeds admits tokens that are bound to a partner, if they have one of these scopes. The handler must
	// hide everything that isn't the partner's own.
	PartnerNeeds Need
	Reach        Reach

	Runs Place
	// Owner returns the ID of the node that must serve a request with the given path parameter. It is optional.
	Owner func(param string) (node string)
	// ViaReplica lets a replica forward the route's writes. A route that grants rights must not set it.
	ViaReplica bool
	// NoRetry prevents a request from being retried on the new leader after a leadership change.
	NoRetry bool
	// RemovesNode marks the route that removes the node named in the path. That node may never apply its own
	// removal, so it responds without waiting.
	RemovesNode bool

	Read bool // accepts the parameters min_index and consistent
	Wait bool // accepts wait=everywhere
	// Linearize makes the node catch up first, for handlers that read before they write.
	Linearize bool

	Body Body
	// WritesLink means that the body is a link or a patch for one.
	WritesLink bool

	// Params lists the accepted query parameters, apart from those that Read and Wait add.
	Params     []string
	Repeatable string // the parameters that may be repeated, separated by spaces
	AnyQuery   bool   // accepts any parameter, because another package parses the query

	Endless bool // streams until the client disconnects or the server shuts down
	// Timeout is the time limit for a write. If it is 0, WriteTimeout is used.
	Timeout time.Duration

	// Handle serves the request. If it returns an error, the router writes the error response.
	Handle func(w *Response, r *Request) error
}

// A Need says which callers a route admits. The zero value admits none.
type Need struct {
	// Scopes lists the scopes that grant access. A caller needs only one of them.
	Scopes []api.Scope

	anyToken bool
	open     bool
}

// These are the needs of routes.
var (
	Anyone   = Need{open: true}     // admits requests without a credential
	AnyToken = Need{anyToken: true} // admits every valid token, whatever its scopes

	ReadLinks   = scopes(api.ScopeLinksRead)
	ReadClicks  = scopes(api.ScopeClicksRead)
	ReadReports = scopes(api.ScopeReportsRead)
	ReadNode    = scopes(api.ScopeLinksRead, api.ScopeClicksRead)
	ReadAny     = scopes(api.ScopeLinksRead, api.ScopeClicksRead, api.ScopeReportsRead)
	WriteLinks  = scopes(api.ScopeLinksWrite)
	Manage      = scopes(api.ScopeManage)
	Admin       = scopes(api.ScopeAdmin)
)

func scopes(list ...api.Scope) Need { return Need{Scopes: list} }

// IsZero reports whether n admits no caller.
func (n Need) IsZero() bool { return len(n.Scopes) == 0 && !n.anyToken && !n.open }

// IsOpen reports whether n admits requests without a credential.
func (n Need) IsOpen() bool { return n.open }

// A Reach says where a route is served. Each value includes the ones before it.
type Reach uint8

const (
	AdminPort     Reach = iota // only the admin port, and requests that other nodes forward
	PublicConsole              // also the console on the visitors' ports
	PartnerPage                // also the partner page on the visitors' ports
)

// A Place says which node serves a route.
type Place uint8

const (
	Here     Place = iota // the node that receives the request, or the one that its parameter "node" names
	OnLeader              // the leader, to which other nodes forward the request
)

// A Body says how a route reads the request body. The zero value rejects a body.
type Body struct {
	kind  bodyKind
	limit int64 // of a buffered body, in bytes
	whole bool  // the handler changes nothing until all of a streamed body has arrived
}

type bodyKind uint8

const (
	noBody bodyKind = iota
	bufferedBody
	streamedBody
)

// MiB is the limit of most JSON bodies.
const MiB = 1 << 20

// MaxOpenBody is the limit for the body of a route that needs no credential. Parsing JSON takes many times its
// size in memory. A token can't be longer than this, because it must fit in a header too.
const MaxOpenBody = 16 << 10

// JSON describes a body of at most limit bytes, which is read into memory.
func JSON(limit int64) Body { return Body{kind: bufferedBody, limit: limit} }

// These describe bodies of any size, which are read incrementally.
var (
	Upload      = Body{kind: streamedBody}              // the handler may apply the start of a truncated body
	WholeUpload = Body{kind: streamedBody, whole: true} // the handler changes nothing if the body is truncated
)

// validate returns an error if t is incomplete or contradicts itself.
func (t *Route) validate() error {
	switch {
	case !strings.HasPrefix(t.path(), "/"):
		return errors.New("the pattern must be a method, a space and a path")
	case t.Needs.IsZero():
		return errors.New("the field Needs is required")
	case t.Handle == nil:
		return errors.New("the field Handle is required")
	case t.Needs.open && (t.Body.kind == streamedBody || t.Body.limit > MaxOpenBody):
		return errors.New("a route that needs no credential may take at most MaxOpenBody bytes")
	case t.Endless && t.Reach != AdminPort:
		return errors.New("only the admin port has endless streams")
	case t.Reach == PartnerPage && !t.Needs.open && (t.PartnerNeeds.IsZero() || t.method() != http.MethodGet):
		return errors.New("the partner page has only the reads that admit partners, and routes that are open")
	}
	return nil
}

func (t *Route) method() string {
	method, _, _ := strings.Cut(t.Pattern, " ")
	return method
}

func (t *Route) path() string {
	_, path, _ := strings.Cut(t.Pattern, " ")
	return path
}

// TimeLimit returns the time after which the outcome of a write is reported as unknown.
func (t *Route) TimeLimit() time.Duration { return cmp.Or(t.Timeout, WriteTimeout) }

// Parameters returns the names of all query parameters that the route accepts.
func (t *Route) Parameters() []string {
	switch {
	case t.Read:
		return append(slices.Clone(t.Params), "min_index", "consistent")
	case t.Wait:
		return append(slices.Clone(t.Params), "wait")
	}
	return t.Params
}

// match reports whether an escaped path matches the pattern, and returns the value of the wildcard.
// A wildcard never matches the empty string.
func (t *Route) match(path string) (param string, ok bool) {
	before, rest, hasParam := strings.Cut(t.path(), "{")
	if !hasParam {
		return "", path == t.path()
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
