package redirect

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"turnout/redirect/overload"
	"turnout/redirect/visitor"
)

// ErrClosed is returned by Serve after Shutdown.
var ErrClosed = errors.New("redirect server closed")

// A Server serves visitors on any number of listeners. It implements [prometheus.Collector].
type Server struct {
	options               Options
	lookup                Lookup
	log                   Appender
	trusted               visitor.Trusted
	own                   visitor.Trusted // the set of networks in Options.OwnAddresses
	masker                *visitor.Masker
	classifier            *visitor.Classifier
	http                  *fasthttp.Server
	conns                 *registry
	overload              *overload.Monitor
	metrics               *metrics
	largeBodies           bodyBudget
	misses                missBudget
	proxyWarning          throttle
	forwardWarning        throttle
	untrusted             untrustedProxy
	untrustedPeerWarning  throttle
	missingVisitorWarning throttle
	requests              sync.Pool // pool of *request
	date                  dateCache
	http3                 atomic.Bool // an HTTP/3 endpoint is open, so HTTPS responses advertise it
	draining              atomic.Bool

	mu        sync.Mutex // guards the following fields
	listeners map[*listener]struct{}
	// accepting counts the running listeners. It is not incremented after closed is set.
	accepting sync.WaitGroup
	closed    bool
	// Closing stop ends the flushMisses goroutine. It is nil until Serve is first called.
	stop    chan struct{}
	flusher sync.WaitGroup
	loops   []*loop // the event loops of all listeners
	looping sync.WaitGroup
}

// New returns a Server that finds links in lookup and appends clicks to log. It starts no
// goroutines. If any options are invalid, the error lists each of them.
func New(o Options, lookup Lookup, log Appender) (*Server, error) {
	o = o.withDefaults()
	masker, err := visitor.NewMasker(o.IPPrivacy, o.IPHashKey)
	if err := errors.Join(o.validate(), err); err != nil {
		return nil, fmt.Errorf("configure redirects: %w", err)
	}
	s := &Server{
		options:    o,
		lookup:     lookup,
		log:        log,
		trusted:    visitor.NewTrusted(o.TrustedProxies),
		own:        visitor.NewTrusted(o.OwnAddresses),
		masker:     masker,
		classifier: visitor.NewClassifier(),
		conns:      newRegistry(o),
		overload:   overload.NewMonitor(o.Logger, o.CheapHandshakes),
		metrics:    newMetrics(),
		misses:     missBudget{perSecond: uint64(max(o.MissBudget, 0))},
		listeners:  make(map[*listener]struct{}),
	}
	s.requests.New = func() any { return new(request) }
	s.http = &fasthttp.Server{
		Handler:                      s.handle,
		ErrorHandler:                 s.handleError,
		ExpectHandler:                s.handleExpect,
		HeaderReceived:               s.configureRequest,
		Logger:                       debugLogger{o.Logger},
		Concurrency:                  math.MaxInt32, // the registry limits connections
		ReadBufferSize:               o.ReadBufferSize,
		ReadTimeout:                  o.ReadTimeout,
		WriteTimeout:                 o.WriteTimeout,
		IdleTimeout:                  o.IdleTimeout,
		MaxRequestsPerConn:           maxRequestsPerConn,
		MaxRequestBodySize:           maxBody,
		DisablePreParseMultipartForm: true,
		SecureErrorLogMessage:        true,
		NoDefaultServerHeader:        true,
		NoDefaultContentType:         true,
		CloseOnShutdown:              true,
	}
	return s, nil
}

// Serve serves the connections accepted from ln until Shutdown is called, and then closes ln and
// returns nil. It returns [ErrClosed] if the server was already shut down.
func (s *Server) Serve(ln net.Listener) error { return s.serve(ln, nil) }

// ServeTLS is like Serve, but uses TLS with the certificates in certs.
func (s *Server) ServeTLS(ln net.Listener, certs *Certificates) error {
	return s.serve(ln, certs.config(s.prefersCheapHandshake))
}

func (s *Server) serve(ln net.Listener, config *tls.Config) error {
	l := &listener{Listener: ln, server: s, tls: config, done: make(chan struct{})}
	if config != nil {
		l.protocol = overload.HTTPS
	}
	var raw syscall.RawConn // nil unless loops serve the listener
	if !s.options.NoFastPath {
		var err error
		if l.Listener, raw, err = loopListener(ln); err != nil {
			return fmt.Errorf("serve visitors on %s: %w", ln.Addr(), errors.Join(err, ln.Close()))
		}
	}
	l.port = s.overload.AddPort(l.protocol, raw)
	if !s.open(l) {
		_ = l.Close() // ErrClosed is the more useful error
		return ErrClosed
	}
	defer func() {
		_ = l.Close() // usually closed already
		s.mu.Lock()
		delete(s.listeners, l)
		s.mu.Unlock()
		s.accepting.Done()
	}()
	if raw != nil {
		return s.serveLoops(l)
	}
	if err := s.http.Serve(l); err != nil {
		return fmt.Errorf("serve visitors on %s: %w", ln.Addr(), err)
	}
	return nil
}

// open registers l. For the first listener, it also starts the flushMisses goroutine. It returns
// false if the server is closed.
func (s *Server) open(l *listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	s.listeners[l] = struct{}{}
	s.accepting.Add(1)
	if s.stop == nil {
		stop := make(chan struct{})
		s.stop = stop
		s.flusher.Go(func() { s.flushMisses(stop) })
	}
	return true
}

// headGrace is how long after Shutdown a client may take to finish sending a request head. Browsers
// open connections that they never use, so most shutdowns take this long, and new connections are
// refused meanwhile. It is a variable so that tests can extend it on a busy machine.
var headGrace = 250 * time.Millisecond

// Shutdown stops the server gracefully. It serves the connections in the accept queues, closes the
// listeners and idle connections, and waits for active requests. Partially received requests have
// headGrace to arrive.
//
// If ctx is done first, Shutdown closes the remaining connections and returns the context's error.
// After Shutdown returns nil, no more clicks are appended. Later calls do nothing.
func (s *Server) Shutdown(ctx context.Context) error {
	s.draining.Store(true)
	s.mu.Lock()
	again := s.closed
	s.closed = true
	var errs []error
	for l := range s.listeners {
		errs = append(errs, l.closeWhenIdle())
	}
	stop := s.stop
	s.mu.Unlock()
	if again {
		return nil
	}
	err := waitFor(ctx, &s.accepting)
	s.mu.Lock()
	loops := s.loops
	s.mu.Unlock()
	s.conns.drain(time.Now().Add(headGrace))
	for _, l := range loops {
		l.wake()
	}
	for _, wait := range []func(context.Context) error{s.http.ShutdownWithContext, s.conns.wait} {
		if err == nil {
			err = wait(ctx)
		}
	}
	if err != nil {
		s.conns.closeAll()
	}
	for _, l := range loops {
		l.stop()
	}
	if err == nil {
		err = waitFor(ctx, &s.looping)
	}
	errs = append(errs, err)
	s.overload.Close()
	if stop != nil {
		close(stop)
		s.flusher.Wait()
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("stop answering visitors: %w", err)
	}
	return nil
}

// waitFor waits until group is done or ctx is done.
func waitFor(ctx context.Context, group *sync.WaitGroup) error {
	done := make(chan struct{})
	go func() {
		group.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// SetDraining sets whether the node is about to stop. A draining server still serves requests, but
// it reports that it is not ready and closes each connection after its response, so that clients
// move to other nodes.
func (s *Server) SetDraining(draining bool) {
	s.draining.Store(draining)
	if !draining {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for l := range s.listeners {
		l.disableDeferAccept()
	}
}

// Overload returns the monitor of the server's ports.
func (s *Server) Overload() *overload.Monitor { return s.overload }

// prefersCheapHandshake reports whether a TLS connection for the server name should save CPU time. That is never
// the case for a host on which people sign in, nor without a name, since the host is then unknown.
func (s *Server) prefersCheapHandshake(name string) bool {
	if !s.overload.CheapHandshakes() || name == "" {
		return false
	}
	return !s.hasSignIn(strings.ToLower(name))
}

// clock returns the current time, using Options.Now if it is set.
func (s *Server) clock() time.Time {
	if s.options.Now != nil {
		return s.options.Now()
	}
	return time.Now()
}

// debugLogger logs fasthttp's messages, which concern client errors, at debug level.
type debugLogger struct{ *slog.Logger }

func (l debugLogger) Printf(format string, args ...any) {
	if l.Enabled(context.Background(), slog.LevelDebug) {
		l.Debug("serve connection", "message", fmt.Sprintf(format, args...))
	}
}
