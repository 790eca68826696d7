package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"time"

	"turnout/api"
	"turnout/raftstore"
)

// A Server serves the admin API.
type Server struct {
	opts        Options
	metrics     *metrics
	propagation propagationStats
	http        *http.Server

	// stopping is canceled by Shutdown. It ends long-running requests, such as live click streams
	// and the resending of dead letters.
	stopping context.Context
	stop     context.CancelFunc

	throttle    authThrottle
	spools      spoolDir
	importSlot  chan struct{} // semaphore for imports and restores
	importWait  atomic.Int64  // set by tests to replace importSlotTimeout
	exportSlots chan struct{} // semaphore for exports and backups
	drainSlots  chan struct{} // semaphore for draining the bodies of unauthenticated requests
}

// New returns a Server. Call [Server.Serve] to accept connections.
func New(o Options) *Server {
	s := &Server{
		opts:        o.withDefaults(),
		metrics:     newMetrics(),
		spools:      newSpoolDir(o.SpoolDir),
		importSlot:  make(chan struct{}, 1),
		exportSlots: make(chan struct{}, maxExports),
		drainSlots:  make(chan struct{}, maxDraining),
	}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.http = &http.Server{
		Handler:           s,
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),

		DisableGeneralOptionsHandler: true, // net/http would respond to OPTIONS * with 200
	}
	return s
}

// Serve accepts connections on ln until [Server.Shutdown] is called, and then returns nil. It
// always closes ln. Serve may be called concurrently for several listeners.
func (s *Server) Serve(ln net.Listener) error {
	if err := s.http.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve admin API: %w", err)
	}
	return nil
}

// ServeTLS is like Serve, but uses TLS with the certificate that choose returns for each
// connection. HTTP/2 is disabled, because its deadlines end a request even while the server is not
// reading or writing. That would abort idle click streams, as well as imports that take more than a
// minute.
func (s *Server) ServeTLS(ln net.Listener, choose func(*tls.ClientHelloInfo) (*tls.Certificate, error)) error {
	return s.Serve(tls.NewListener(ln, &tls.Config{GetCertificate: choose, NextProtos: []string{"http/1.1"}}))
}

// Shutdown closes the listeners, ends all live click streams, and waits for active requests to
// finish. If ctx is done first, it closes their connections and returns an error that wraps ctx's
// error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stop()
	err := s.http.Shutdown(ctx)
	if err != nil {
		return errors.Join(fmt.Errorf("stop admin API: %w", err), s.http.Close())
	}
	return nil
}

// ServeHTTP serves a request from a client.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.serve(w, r, false) }

// Peer returns the handler for requests forwarded by other nodes. It trusts the headers that
// identify the caller, so it must be reachable only by members of the cluster.
func (s *Server) Peer() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, true) })
}

func (s *Server) serve(hw http.ResponseWriter, hr *http.Request, forwarded bool) {
	began := s.opts.Now()
	w, r := &response{ResponseWriter: hw}, &request{Request: hr, forwarded: forwarded}
	defer func() {
		abort := s.recoverPanic(w, hr, recover())
		s.logRequest(w, r, s.opts.Now().Sub(began))
		if abort {
			panic(http.ErrAbortHandler)
		}
		s.drainBody(w, r)
	}()
	if hr.ContentLength != 0 {
		// Streamed uploads extend this deadline on every read.
		_ = http.NewResponseController(hw).SetReadDeadline(time.Now().Add(bodyReadTimeout)) // if this fails, so does the read
		// A previous response on this connection may have left an expired write deadline, which
		// would prevent sending 100 Continue.
		w.extendWriteDeadline()
	}
	w.raiseIndex(s.opts.Store.AppliedIndex())
	var err error
	if r.route, r.param, err = findRoute(hr); err == nil {
		err = s.dispatch(w, r)
	}
	if err != nil {
		s.writeError(w, hr, err)
	}
}

// dispatch authenticates and validates a routed request, and then serves or forwards it.
func (s *Server) dispatch(w *response, r *request) error {
	t := r.route
	if !t.public {
		var err error
		if r.caller, err = s.identify(r); err != nil {
			return err
		}
		if err := s.authorize(t, r.caller); err != nil {
			return err
		}
		if t.method != http.MethodGet {
			r.Request = r.WithContext(raftstore.WithAuthor(r.Context(), s.author(r)))
		}
	}
	// Forwarded requests are exempt, because a node that assembles a report may send a GET with a
	// body.
	if t.body == noBody && r.ContentLength != 0 && r.caller.forwardedBy == "" && !r.discardEmptyBody(w) {
		w.Header().Set("Connection", "close") // avoid reading the rest of the body
		return api.NewProblem(api.KindUnexpectedBody, "%s %s takes no body", r.Method, t.pattern)
	}
	if err := r.parseQuery(); err != nil {
		return err
	}
	if err := s.awaitTurn(r); err != nil {
		return err
	}
	to, err := s.destination(r)
	if err != nil {
		return err
	}
	if to != s.opts.NodeID {
		return s.forward(w, r, to)
	}
	if err := s.applyWaitParam(w, r); err != nil {
		return err
	}
	err = s.handle(w, r)
	if to := s.retryLeader(w, r, err); to != "" {
		return s.forward(w, r, to)
	}
	return r.conflictProblem(err)
}

// handle serves r on this node, after catching up with the leader if necessary.
func (s *Server) handle(w *response, r *request) error {
	if r.route.read {
		if err := s.catchUp(r); err != nil {
			return err
		}
		w.raiseIndex(s.opts.Store.AppliedIndex())
	}
	if r.route.linearize {
		if _, err := r.body(w); err != nil { // upload time doesn't count toward the write timeout
			return err
		}
		ctx, cancel := r.writeContext()
		defer cancel()
		if err := s.opts.Store.Linearize(ctx); err != nil {
			return syncProblem(err)
		}
	}
	return r.route.handle(s, w, r)
}

// logRequest updates the metrics, and logs every authenticated request other than a GET, whether or
// not it succeeded.
func (s *Server) logRequest(w *response, r *request, took time.Duration) {
	pattern := "other"
	if r.route != nil {
		pattern = r.route.pattern
	}
	s.metrics.observe(pattern, w.status, took)
	if r.caller.id != "" && r.route.method != http.MethodGet {
		attrs := []any{"method", r.Method, "path", r.URL.EscapedPath(), "by", r.caller.id, "status", w.status}
		if r.caller.forwardedBy != "" {
			attrs = append(attrs, "via", r.caller.forwardedBy)
		}
		if r.forwardTo != "" {
			attrs = append(attrs, "to", r.forwardTo)
		}
		s.opts.Logger.Info("admin call", attrs...)
	}
}

// recoverPanic handles v, the result of recover. If there was a panic, it logs the panic and
// responds with 500 if possible. It reports whether the connection must be aborted because the
// response had already started.
func (s *Server) recoverPanic(w *response, r *http.Request, v any) (abort bool) {
	if v == nil {
		return false
	}
	if v == http.ErrAbortHandler {
		return true
	}
	s.opts.Logger.Error("admin call panicked", "method", r.Method, "path", r.URL.EscapedPath(), "panic", v, "stack", string(debug.Stack()))
	if w.status != 0 {
		return true
	}
	s.writeError(w, r, api.NewProblem(api.KindInternal, "see the node's log for details"))
	return false
}

// Limits for draining the body of a rejected request.
const (
	drainLimit       = 1 << 30
	drainTimeout     = 2 * time.Minute
	drainIdleTimeout = 5 * time.Second // maximum time between reads

	// maxDraining is the maximum number of unauthenticated requests that are drained concurrently.
	maxDraining = 32
)

// drainBody discards the rest of the request body after an error response. Many clients read the
// response only after sending the whole body, so they would miss the response if the connection
// were closed first.
func (s *Server) drainBody(w *response, r *request) {
	rc := http.NewResponseController(w)
	// Flush sends the response. If the remaining body is small, net/http reads it first.
	if w.status < 400 || r.ContentLength == 0 || rc.Flush() != nil {
		return
	}
	if r.caller.id == "" {
		select {
		case s.drainSlots <- struct{}{}:
			defer func() { <-s.drainSlots }()
		default:
			return
		}
	}
	u := &drainReader{body: r.Body, rc: rc, deadline: time.Now().Add(drainTimeout), stopping: s.stopping}
	defer context.AfterFunc(s.stopping, u.interrupt)()
	_, _ = io.CopyN(io.Discard, u, drainLimit) // the response has been sent, so errors don't matter
}

// A drainReader reads the rest of a request body, with an idle timeout and an overall deadline.
type drainReader struct {
	body     io.Reader
	rc       *http.ResponseController
	deadline time.Time
	stopping context.Context
}

func (u *drainReader) Read(b []byte) (int, error) {
	deadline := time.Now().Add(drainIdleTimeout)
	if deadline.After(u.deadline) {
		deadline = u.deadline
	}
	_ = u.rc.SetReadDeadline(deadline) // if this fails, so does the read
	if err := u.stopping.Err(); err != nil {
		return 0, err
	}
	return u.body.Read(b)
}

// interrupt makes a blocked Read return.
func (u *drainReader) interrupt() { _ = u.rc.SetReadDeadline(time.Unix(1, 0)) }
