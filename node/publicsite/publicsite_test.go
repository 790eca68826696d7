package publicsite

import (
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"turnout/api"
	"turnout/redirect"
)

// request returns a response that hasn't been sent yet.
func request(s *Server, client netip.Addr, target string) redirect.SiteResponse {
	return s.Serve(&redirect.SiteRequest{Method: "GET", Target: target, Client: client, Header: func(func([]byte, []byte) bool) {}})
}

func get(s *Server, client netip.Addr, target string) redirect.SiteResponse {
	response := request(s, client, target)
	response.Done()
	return response
}

// newServer returns a Server with one slot, which takes each address for another partner.
func newServer(handler http.HandlerFunc) *Server {
	s := New(nil)
	s.queries = newScheduler(1)
	s.Handler = func(w http.ResponseWriter, r *http.Request, _ string, turn api.Turn) {
		if turn.Enqueue(r.Context(), r.RemoteAddr) != nil || turn.Begin(r.Context()) != nil {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		handler(w, r)
	}
	return s
}

func partner(i int) netip.Addr { return netip.AddrFrom4([4]byte{203, 0, 113, byte(i)}) }

func TestPartnersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(func(http.ResponseWriter, *http.Request) { <-time.After(time.Second) })
		var wg sync.WaitGroup
		for range maxPerCaller {
			wg.Go(func() { get(s, partner(1), "/v1/reports") })
		}
		synctest.Wait()
		start := time.Now()
		if got := get(s, partner(1), "/v1/reports").Status; got != 429 {
			t.Errorf("one query too many got %d, want 429", got)
		}
		if got := get(s, partner(2), "/v1/reports").Status; got != 200 {
			t.Errorf("another partner got %d", got)
		}
		if took := time.Since(start); took != 2*time.Second {
			t.Errorf("another partner's query took %s, want the time of two queries", took)
		}
		wg.Wait()
		if len(s.queries.queues) > 0 {
			t.Errorf("queues remain: %v", s.queries.queues)
		}
	})
}

func TestUnsentResponsesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		result := make([]byte, maxResponse)
		s := newServer(func(w http.ResponseWriter, _ *http.Request) { w.Write(result) })
		first := request(s, partner(0), "/v1/clicks")
		if got := get(s, partner(0), "/v1/clicks").Status; got != 429 {
			t.Errorf("a partner that doesn't read got %d for a second query, want 429", got)
		}
		unsent := 1
		for unsent < 20 && request(s, partner(unsent), "/v1/clicks").Status == 200 {
			unsent++
		}
		if want := maxUnsent/maxResponse + 1; unsent != want {
			t.Errorf("%d responses are in memory, want %d", unsent, want)
		}
		first.Done()
		if got := get(s, partner(0), "/v1/clicks").Status; got != 200 {
			t.Errorf("after reading, the partner got %d", got)
		}
	})
}

func TestUnsentFilesAreLimited(t *testing.T) {
	const size = 1 << 20
	files := map[string][]byte{"/openapi.yaml": make([]byte, size), "/": make([]byte, 2000), "/v1/clicks": make([]byte, size)}
	s := New(nil)
	s.Handler = func(w http.ResponseWriter, r *http.Request, _ string, turn api.Turn) {
		if r.URL.Path == "/v1/clicks" && (turn.Enqueue(r.Context(), "mia") != nil || turn.Begin(r.Context()) != nil) {
			w.WriteHeader(http.StatusTooManyRequests)
		}
		w.Write(files[r.URL.Path])
	}
	var unread []redirect.SiteResponse
	for i := range 100 {
		if response := request(s, partner(i), "/openapi.yaml"); response.Status == 200 {
			unread = append(unread, response)
		}
	}
	if want := maxUnsentToStrangers / size; len(unread) != want {
		t.Errorf("%d files are in memory, want %d", len(unread), want)
	}
	for _, target := range []string{"/", "/v1/clicks"} {
		if got := get(s, partner(200), target).Status; got != 200 {
			t.Errorf("while strangers don't read, %s got %d", target, got)
		}
	}
	unread[0].Done()
	if got := get(s, partner(200), "/openapi.yaml").Status; got != 200 {
		t.Errorf("after a file has been read, the next one got %d", got)
	}
}

func TestRateIsLimitedPerNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(func(http.ResponseWriter, *http.Request) {})
		client, served := netip.MustParseAddr("2001:db8::1"), 0
		for ; served < 1000 && get(s, client, "/v1/reports").Status == 200; client = client.Next() {
			served++
		}
		if served != 150 {
			t.Errorf("served %d queries of one network at once, want 150", served)
		}
		if got := get(s, netip.MustParseAddr("2001:db8:1::1"), "/v1/reports").Status; got != 200 {
			t.Errorf("another network got %d", got)
		}
		time.Sleep(time.Second)
		if got := get(s, client, "/v1/reports").Status; got != 200 {
			t.Errorf("the client got %d after waiting", got)
		}
	})
}

func TestConcurrencyIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		running, release := make(chan struct{}, maxRequests+1), make(chan struct{})
		s := newServer(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/reports" {
				running <- struct{}{}
				<-release
			}
		})
		var wg sync.WaitGroup
		for i := range maxRequests {
			wg.Go(func() { get(s, partner(i), "/v1/reports") })
		}
		synctest.Wait()
		if len(running) != cap(s.queries.slots) {
			t.Errorf("%d queries are running, want %d", len(running), cap(s.queries.slots))
		}
		if got := get(s, netip.Addr{}, "/"); got.Status != 429 || got.Header["Retry-After"] == nil {
			t.Errorf("a further request got %d with %v, want 429 with Retry-After", got.Status, got.Header)
		}
		close(release)
		wg.Wait()
		if got := get(s, netip.Addr{}, "/v1/reports").Status; got != 200 {
			t.Errorf("a later request got %d", got)
		}
	})
}

func TestPartialResultsAreNotSent(t *testing.T) {
	for size, want := range map[int]int{10: 500, maxResponse + 1: 413} {
		s := newServer(func(w http.ResponseWriter, _ *http.Request) {
			w.Write([]byte(strings.Repeat("x", size)))
			panic(http.ErrAbortHandler)
		})
		if got := get(s, netip.Addr{}, "/v1/export"); got.Status != want || strings.Contains(string(got.Body), "xxx") {
			t.Errorf("after %d bytes, the response is %d %.100s, want the problem %d", size, got.Status, got.Body, want)
		}
	}
}

func TestOnlyKnownCallersOfTheConsoleAreSignedIn(t *testing.T) {
	signedIn := func(s *Server, base string) bool {
		response := s.Serve(&redirect.SiteRequest{Method: "GET", Base: base, Target: base + "/v1/links", Client: partner(1), Header: func(func([]byte, []byte) bool) {}})
		response.Done()
		return response.SignedIn
	}
	s := newServer(func(http.ResponseWriter, *http.Request) {})
	if !signedIn(s, "/_/console") {
		t.Error("a user of the console isn't signed in")
	}
	if signedIn(s, "/_/partner") {
		t.Error("a partner is signed in to the console")
	}
	s.Handler = func(w http.ResponseWriter, _ *http.Request, _ string, _ api.Turn) { w.WriteHeader(401) }
	if signedIn(s, "/_/console") {
		t.Error("a stranger is signed in")
	}
}
