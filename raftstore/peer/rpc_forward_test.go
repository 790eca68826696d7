package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/raftstore"
)

// principalHeader is set by the admin API and must pass through Forward unchanged.
const principalHeader = "Turnout-Principal"

// adminRequest returns a request like those that the admin API passes to Forward.
func adminRequest(method, uri string, body io.Reader) *http.Request {
	r := must(http.NewRequest(method, "http://admin"+uri, body))
	r.Header.Set(principalHeader, "token-1 links:write")
	r.Header.Set(forwardedHeader, "somebody else")
	r.Header.Set("Connection", "close")
	return r
}

func TestForward(t *testing.T) {
	admin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Turnout-Index", "42")
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, "%s %s by %q via %q: %s", r.Method, r.RequestURI, r.Header.Get(principalHeader), r.Header.Get(forwardedHeader), body)
	})
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	resp, err := b.Forward(t.Context(), a.member(), adminRequest(http.MethodPut, "/v1/links/go%2Fa//b/..?x=%20y", strings.NewReader("{}")))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	got := string(must(io.ReadAll(resp.Body)))
	want := `PUT /v1/links/go%2Fa//b/..?x=%20y by "token-1 links:write" via "b": {}`
	if resp.StatusCode != http.StatusCreated || resp.Header.Get("Turnout-Index") != "42" || got != want {
		t.Errorf("answer %d %q, want %q", resp.StatusCode, got, want)
	}
}

// The node ID and address survive being encoded as the host by which net/http pools connections.
func TestClientHost(t *testing.T) {
	for _, address := range []string{"10.0.0.1:8082", "[2001:db8::1]:8082", "[fe80::1%eth0]:8082", "Node-1.example.com:80"} {
		dialed := ""
		client := &http.Transport{DialContext: func(_ context.Context, _, host string) (net.Conn, error) {
			dialed = host
			return nil, errors.New("no network here")
		}}
		_, err := roundTrip(t.Context(), client, raftstore.Member{ID: "node-1.a", Address: address}, adminRequest(http.MethodGet, "/status", nil))
		if strings.Contains(err.Error(), "leader") {
			t.Errorf("the error %q blames the leader", err)
		}
		if id, at := splitMemberHost(dialed); id != "node-1.a" || at != address || !errors.Is(err, raftstore.ErrNoLeader) {
			t.Errorf("%s: node %q at %q is dialed: %v", address, id, at, err)
		}
	}
}

// Concurrent requests reuse pooled connections, since a handshake costs several times as much as a
// write.
func TestForwardKeepsItsConnections(t *testing.T) {
	var (
		mu   sync.Mutex // guards from
		from = make(map[string]bool)
	)
	came, answer := make(chan struct{}), make(chan struct{})
	admin := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		from[r.RemoteAddr] = true
		mu.Unlock()
		came <- struct{}{}
		<-answer
	})
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	for range 3 {
		var calls sync.WaitGroup
		for range maxForwardConns {
			calls.Go(func() {
				resp, err := b.Forward(t.Context(), a.member(), adminRequest(http.MethodGet, "/v1/links", nil))
				for errors.Is(err, raftstore.ErrNoLeader) { // the handshakes may time out on a busy machine
					resp, err = b.Forward(t.Context(), a.member(), adminRequest(http.MethodGet, "/v1/links", nil))
				}
				if err != nil {
					t.Error(err)
					return
				}
				_, _ = io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
			})
		}
		for range maxForwardConns { // wait until all requests are in flight
			<-came
		}
		for range maxForwardConns {
			answer <- struct{}{}
		}
		calls.Wait()
	}
	if len(from) != maxForwardConns {
		t.Errorf("%d connections were made for %d calls at a time", len(from), maxForwardConns)
	}
}

// A slowBody yields left zero bytes, counts them in sent, and calls tick once per MiB.
type slowBody struct {
	left int
	tick func()
	sent *atomic.Int64
}

func (s *slowBody) Read(b []byte) (int, error) {
	if s.left == 0 {
		return 0, io.EOF
	}
	if s.left%(1<<20) == 0 {
		s.tick()
	}
	n := min(s.left, len(b), 16<<10)
	clear(b[:n])
	s.left -= n
	s.sent.Add(int64(n))
	return n, nil
}

// The error shows whether a request was sent, and so whether a retry is safe.
func TestForwardDistinguishesLostFromUnsent(t *testing.T) {
	began := make(chan struct{}, 1)
	admin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began <- struct{}{}
		panic(http.ErrAbortHandler)
	})
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	_, err := b.Forward(t.Context(), a.member(), adminRequest(http.MethodPut, "/v1/links/x", strings.NewReader("{}")))
	if !errors.Is(err, raftstore.ErrOutcomeUnknown) || errors.Is(err, raftstore.ErrNoLeader) {
		t.Errorf("cut off in the middle: %v", err)
	}
	<-began
	if err := a.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	_, err = b.Forward(t.Context(), a.member(), adminRequest(http.MethodPut, "/v1/links/x", strings.NewReader("{}")))
	if !errors.Is(err, raftstore.ErrNoLeader) || errors.Is(err, raftstore.ErrOutcomeUnknown) {
		t.Errorf("nobody there: %v", err)
	}
	if got := b.counter(t, "turnout_peer_call_errors_total", "forward"); got != 2 {
		t.Errorf("%v errors are counted, want 2", got)
	}
}

// Canceling the context aborts a forwarded request.
func TestForwardEndsWithContext(t *testing.T) {
	began := make(chan struct{})
	admin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the server detects a disconnect only after the body is read
		close(began)
		<-r.Context().Done()
		panic(http.ErrAbortHandler) // returning could send a response before the client gives up
	})
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { <-began; cancel() }()
	_, err := b.Forward(ctx, a.member(), adminRequest(http.MethodPut, "/v1/links/x", strings.NewReader("{}")))
	if !errors.Is(err, context.Canceled) || !errors.Is(err, raftstore.ErrOutcomeUnknown) {
		t.Errorf("%v", err)
	}
}

// Long-running forwarded reads, such as tails of clicks, block neither RPCs nor forwarded writes.
func TestForwardedStreamsDoNotBlockOtherCalls(t *testing.T) {
	admin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			return
		}
		_ = http.NewResponseController(w).Flush() // start a response that never ends
		<-r.Context().Done()
	})
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	// Retry, because some attempts may time out on a busy machine.
	for range maxForwardConns {
		testwait.True(t, "a stream begins", func() bool {
			resp, err := b.Forward(ctx, a.member(), adminRequest(http.MethodGet, "/v1/clicks/tail", nil))
			if err == nil {
				t.Cleanup(func() { resp.Body.Close() })
			}
			return err == nil
		})
	}
	testwait.True(t, "it says how it is", func() bool { _, err := b.Status(t.Context(), a.member()); return err == nil })
	testwait.True(t, "it says an index", func() bool { _, err := b.ReadIndex(t.Context(), a.member()); return err == nil })
	testwait.True(t, "it takes a link", func() bool {
		soon, stop := context.WithTimeout(t.Context(), 10*time.Second)
		defer stop()
		resp, err := b.Forward(soon, a.member(), adminRequest(http.MethodPut, "/v1/links/x", strings.NewReader("{}")))
		if err == nil {
			resp.Body.Close()
		}
		return err == nil
	})
}

// With "Expect: 100-continue", the body is not read unless the server requests it.
func TestForwardExpectsContinue(t *testing.T) {
	admin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusConflict) })
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	body := &slowBody{left: 1 << 20, tick: func() {}, sent: new(atomic.Int64)}
	r := adminRequest(http.MethodPost, "/v1/import", body)
	r.ContentLength = -1
	r.Header.Set("Expect", "100-continue")
	resp, err := b.Forward(t.Context(), a.member(), r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusConflict || body.sent.Load() != 0 {
		t.Errorf("status %d, and %d bytes were read", resp.StatusCode, body.sent.Load())
	}
}

// Only paths under /v1/ reach the admin handler.
func TestOnlyAPIPathsAreForwarded(t *testing.T) {
	admin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { t.Errorf("admin got %s", r.URL) })
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	for _, uri := range []string{"/", "/metrics", "/debug/pprof/", "/v2/links", "/join/../v1/links", "//v1/links"} {
		resp, err := b.Forward(t.Context(), a.member(), adminRequest(http.MethodGet, uri, nil))
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusBadRequest {
			t.Errorf("%s: %d", uri, resp.StatusCode)
		}
	}
}

// Shutdown aborts requests that are still running when its context is done.
func TestShutdownAbortsCalls(t *testing.T) {
	began := make(chan struct{})
	admin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // the body is unread, so the server misses the disconnect
		close(began)
		<-r.Context().Done()
		panic(http.ErrAbortHandler) // returning could send a response before the connection closes
	})
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	go func() { <-began; a.shutdownNow() }()
	if _, err := b.Forward(t.Context(), a.member(), adminRequest(http.MethodPut, "/v1/links/x", strings.NewReader("{}"))); !errors.Is(err, raftstore.ErrOutcomeUnknown) {
		t.Errorf("%v", err)
	}
}

// Shutdown waits for requests in progress.
func TestShutdownWaitsForCalls(t *testing.T) {
	began, finish := make(chan struct{}), make(chan struct{})
	admin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		close(began)
		<-finish
		io.WriteString(w, "done")
	})
	a := newCluster(t, newFakeCluster(), "a", admin)
	b := a.addNode(t, "b", nil)
	answer := make(chan string, 1)
	go func() {
		resp, err := b.Forward(t.Context(), a.member(), adminRequest(http.MethodGet, "/v1/links", nil))
		if err != nil {
			answer <- err.Error()
			return
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		answer <- string(text)
	}()
	<-began
	stopped := make(chan error, 1)
	go func() { stopped <- a.Shutdown(t.Context()) }()
	testwait.True(t, "it lets nobody in", func() bool {
		_, err := b.connect(kindRPC, "a", a.at, time.Second)
		return err != nil
	})
	close(finish)
	if got := <-answer; got != "done" {
		t.Errorf("answer %q", got)
	}
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}
