package route

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// Store is the subset of [raftstore.Store] that the router uses; the methods are documented there. It is an
// interface so that tests can inject failures and concurrent writes.
type Store interface {
	AppliedIndex() uint64
	WaitApplied(ctx context.Context, index uint64) error
	Linearize(ctx context.Context) error
	Fenced() error
	Leader() (raftstore.Member, bool)
	Members() []raftstore.Member
	Member(id string) (raftstore.Member, bool)
	TokenByID(id string) (raftstore.Token, bool)
	Get(k link.Key) (l *link.Link, err error)
	LinkByNumber(number uint64) (*link.Link, error)
}

// A Gate decides who the caller of a request is, and which routes the caller may use.
type Gate interface {
	// Identify returns the caller of r, or a problem if r has no valid credential.
	Identify(r *Request) (Caller, error)
	// Authorize returns a problem if p may not call t.
	Authorize(t *Route, p Caller) error
	// Recheck returns a problem if p's credential has become invalid since the request began.
	Recheck(p Caller) error
}

// A Network reaches the other members.
type Network interface {
	// Forward sends r to the [Router.Peer] handler of another member and returns the response,
	// whatever its status. Canceling ctx also interrupts reading the response body. An error that
	// wraps [raftstore.ErrNoLeader] means that nothing was sent; after any other error, the request
	// may have been served.
	Forward(ctx context.Context, to raftstore.Member, r *http.Request) (*http.Response, error)
}

// Leases reserves this node's share of the clicks of links that have a limit.
type Leases interface {
	AwaitLeases(ctx context.Context)
}

// Options configure a [Router]. All fields but Now are required.
type Options struct {
	NodeID   string
	Store    Store
	Network  Network
	Leases   Leases
	SpoolDir string // directory for temporary files
	Logger   *slog.Logger
	Now      func() time.Time // if nil, time.Now is used
}

// A Router serves the routes that are mounted on it, and sends each request to the node that it belongs to.
type Router struct {
	NodeID string
	Logger *slog.Logger
	Now    func() time.Time

	store   Store
	network Network
	leases  Leases
	gate    Gate
	routes  []Route

	metrics     *metrics
	propagation propagationStats
	http        *http.Server

	// Stopping is canceled by Shutdown. It ends long-running requests, such as live click streams
	// and the resending of dead letters.
	Stopping context.Context
	stop     context.CancelFunc

	Spools      SpoolDir
	importSlot  chan struct{} // semaphore for imports and restores
	ImportWait  atomic.Int64  // if not 0, replaces importSlotTimeout
	exportSlots chan struct{} // semaphore for exports and backups
	drainSlots  chan struct{} // semaphore for draining the bodies of unauthenticated requests
}

// New returns a Router. Call [Router.Mount], and then [Router.Serve] to accept connections.
func New(o Options) *Router {
	if o.Now == nil {
		o.Now = time.Now
	}
	rt := &Router{
		NodeID:      o.NodeID,
		Logger:      o.Logger,
		Now:         o.Now,
		store:       o.Store,
		network:     o.Network,
		leases:      o.Leases,
		metrics:     newMetrics(),
		Spools:      newSpoolDir(o.SpoolDir),
		importSlot:  make(chan struct{}, 1),
		exportSlots: make(chan struct{}, maxExports),
		drainSlots:  make(chan struct{}, maxDraining),
	}
	rt.Stopping, rt.stop = context.WithCancel(context.Background())
	rt.http = &http.Server{
		Handler:           rt,
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),

		DisableGeneralOptionsHandler: true, // net/http would respond to OPTIONS * with 200
	}
	return rt
}

// Mount sets the routes, and the gate that guards them. It must be called once, before the router serves. It fails
// if a route is incomplete, or if two have the same pattern.
func (rt *Router) Mount(gate Gate, routes []Route) error {
	seen := map[string]bool{}
	for i := range routes {
		t := &routes[i]
		if err := t.validate(); err != nil {
			return fmt.Errorf("route %q: %w", t.Pattern, err)
		}
		if seen[t.Pattern] {
			return fmt.Errorf("route %q is listed twice", t.Pattern)
		}
		seen[t.Pattern] = true
	}
	rt.gate = gate
	rt.routes = routes
	return nil
}

// Routes returns the routes that are mounted.
func (rt *Router) Routes() []Route { return slices.Clone(rt.routes) }

// Recheck returns an error if p's token has expired or been deleted since the request began.
func (rt *Router) Recheck(p Caller) error { return rt.gate.Recheck(p) }

// Find returns the route for r and the unescaped value of its wildcard. The path is not
// cleaned.
func (rt *Router) Find(r *http.Request) (*Route, string, error) {
	path, method := r.URL.EscapedPath(), r.Method
	if method == http.MethodHead {
		method = http.MethodGet // net/http discards the body
	}
	var allow []string
	for i := range rt.routes {
		t := &rt.routes[i]
		param, ok := t.match(path)
		if !ok {
			continue
		}
		if t.method() != method {
			allow = append(allow, t.method())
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

// ServeHTTP serves a request from a client.
func (rt *Router) ServeHTTP(w http.ResponseWriter, r *http.Request) { rt.serve(w, r, false) }

// Peer returns the handler for requests forwarded by other nodes. It trusts the headers that
// identify the caller, so it must be reachable only by members of the cluster.
func (rt *Router) Peer() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { rt.serve(w, r, true) })
}

func (rt *Router) serve(hw http.ResponseWriter, hr *http.Request, forwarded bool) {
	began := rt.Now()
	w, r := &Response{ResponseWriter: hw}, &Request{Request: hr, Forwarded: forwarded}
	defer func() {
		abort := rt.recoverPanic(w, hr, recover())
		rt.logRequest(w, r, rt.Now().Sub(began))
		if abort {
			panic(http.ErrAbortHandler)
		}
		rt.drainBody(w, r)
	}()
	if hr.ContentLength != 0 {
		// Streamed uploads extend this deadline on every read.
		_ = http.NewResponseController(hw).SetReadDeadline(time.Now().Add(bodyReadTimeout)) // if this fails, so does the read
		// A previous response on this connection may have left an expired write deadline, which
		// would prevent sending 100 Continue.
		w.extendWriteDeadline()
	}
	w.RaiseIndex(rt.store.AppliedIndex())
	var err error
	if r.Route, r.Param, err = rt.Find(hr); err == nil {
		err = rt.dispatch(w, r)
	}
	if err != nil {
		rt.writeError(w, hr, err)
	}
}

// dispatch authenticates and validates a routed request, and then serves or forwards it.
func (rt *Router) dispatch(w *Response, r *Request) error {
	t := r.Route
	if err := rt.checkForwarder(r); err != nil {
		return err
	}
	if !t.Needs.open {
		var err error
		if r.Caller, err = rt.gate.Identify(r); err != nil {
			return err
		}
		if err := rt.gate.Authorize(t, r.Caller); err != nil {
			return err
		}
		if t.method() != http.MethodGet {
			r.Request = r.WithContext(raftstore.WithAuthor(r.Context(), rt.Author(r)))
		}
	}
	// Forwarded requests are exempt, because a node that assembles a report may send a GET with a
	// body.
	if t.Body.kind == noBody && r.ContentLength != 0 && r.Caller.ForwardedBy == "" && !r.discardEmptyBody(w) {
		w.Header().Set("Connection", "close") // avoid reading the rest of the body
		return api.NewProblem(api.KindUnexpectedBody, "%s %s takes no body", r.Method, t.path())
	}
	if err := r.parseQuery(); err != nil {
		return err
	}
	if err := rt.awaitTurn(r); err != nil {
		return err
	}
	to, err := rt.destination(r)
	if err != nil {
		return err
	}
	if to != rt.NodeID {
		return rt.forward(w, r, to)
	}
	if err := rt.applyWaitParam(w, r); err != nil {
		return err
	}
	err = rt.handle(w, r)
	if to := rt.retryLeader(w, r, err); to != "" {
		return rt.forward(w, r, to)
	}
	return r.conflictProblem(err)
}

// handle serves r on this node, after catching up with the leader if necessary.
func (rt *Router) handle(w *Response, r *Request) error {
	if r.Route.Read {
		if err := rt.catchUp(r); err != nil {
			return err
		}
		w.RaiseIndex(rt.store.AppliedIndex())
	}
	if r.Route.Linearize {
		if _, err := r.ReadBody(w); err != nil { // upload time doesn't count toward the write timeout
			return err
		}
		ctx, cancel := r.WriteContext()
		defer cancel()
		if err := rt.store.Linearize(ctx); err != nil {
			return SyncProblem(err)
		}
	}
	return r.Route.Handle(w, r)
}

// logRequest updates the metrics, and logs every authenticated request other than a GET, whether or
// not it succeeded.
func (rt *Router) logRequest(w *Response, r *Request, took time.Duration) {
	pattern := "other"
	if r.Route != nil {
		pattern = r.Route.path()
	}
	rt.metrics.observe(pattern, w.Status, took)
	if r.Caller.ID != "" && r.Route.method() != http.MethodGet {
		attrs := []any{"method", r.Method, "path", r.URL.EscapedPath(), "by", r.Caller.ID, "status", w.Status}
		if r.Caller.ForwardedBy != "" {
			attrs = append(attrs, "via", r.Caller.ForwardedBy)
		}
		if r.forwardTo != "" {
			attrs = append(attrs, "to", r.forwardTo)
		}
		rt.Logger.Info("admin call", attrs...)
	}
}

// recoverPanic handles v, the result of recover. If there was a panic, it logs the panic and
// responds with 500 if possible. It reports whether the connection must be aborted because the
// response had already started.
func (rt *Router) recoverPanic(w *Response, r *http.Request, v any) (abort bool) {
	if v == nil {
		return false
	}
	if v == http.ErrAbortHandler {
		return true
	}
	rt.Logger.Error("admin call panicked", "method", r.Method, "path", r.URL.EscapedPath(), "panic", v, "stack", string(debug.Stack()))
	if w.Status != 0 {
		return true
	}
	rt.writeError(w, r, api.NewProblem(api.KindInternal, "see the node's log for details"))
	return false
}
