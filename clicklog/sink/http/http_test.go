package http_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"

	"turnout/clicklog"
	"turnout/clicklog/sink"
	"turnout/clicklog/sink/sinkerr"
	"turnout/clicklog/sink/sinktest"
)

func TestConformance(t *testing.T) {
	for _, compress := range []string{"gzip", "zstd", "none"} {
		t.Run(compress, func(t *testing.T) {
			sinktest.Run(t, func(t *testing.T) sinktest.Destination {
				c := newCollector(t)
				return sinktest.Destination{
					Open: func() sink.Sink {
						return open(t, c.address("annabel:pa%20ss-word@", "/in?token=s3cr3t-value&compress="+compress))
					},
					Lines: c.got,
					Break: func() func() {
						c.play(func(w http.ResponseWriter, _ []string) bool {
							w.WriteHeader(http.StatusServiceUnavailable)
							io.WriteString(w, "you said annabel, pa ss-word and s3cr3t-value and YW5uYWJlbDpwYSBzcy13b3Jk")
							return true
						})
						return func() { c.play(nil) }
					},
					Busy: func() (time.Duration, func()) {
						c.play(func(w http.ResponseWriter, _ []string) bool {
							w.Header().Set("Retry-After", "7")
							w.WriteHeader(http.StatusTooManyRequests)
							return true
						})
						return 7 * time.Second, func() { c.play(nil) }
					},
					Secrets: []string{"annabel", "pa ss-word", "pa%20ss-word", "s3cr3t-value", "YW5uYWJlbDpwYSBzcy13b3Jk"},
				}
			})
		})
	}
}

func TestRequest(t *testing.T) {
	c := newCollector(t)
	must(t, open(t, c.address("ann:secret@", "/in?b=2&compress=gzip&a=%20&timeout=5s")).Send(t.Context(), sinktest.Batch(3, 9)))
	sum := xxhash.Sum64String(strings.Join(c.got(), ""))
	want := request{"/in", "b=2&a=%20", fmt.Sprintf("a-3-9-7-%016x", sum), "Basic YW5uOnNlY3JldA==", "application/x-ndjson", "gzip", "turnout/test", 7}
	if got := c.received(); len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// A resent batch has the same key. A batch with the same offsets from a different log, as after the
// data directory was replaced, has a different key.
func TestIdempotencyKey(t *testing.T) {
	c := newCollector(t)
	again, other := sinktest.Batch(1, 5), sinktest.Batch(1, 5)
	other.Records[2] = clicklog.Record{Offset: 3, Payload: sinktest.Batch(33, 33).Records[0].Payload}
	for _, b := range []clicklog.Batch{sinktest.Batch(1, 5), again, other} {
		must(t, open(t, c.URL).Send(t.Context(), b))
	}
	if got := c.received(); len(got) != 3 || got[0].key != got[1].key || got[0].key == got[2].key {
		t.Errorf("got %+v, want one key for two times the same, and another one for others", got)
	}
}

func TestBearerFileIsReadForEachRequest(t *testing.T) {
	c, token := newCollector(t), filepath.Join(t.TempDir(), "token")
	s := open(t, c.address("", "/?bearer_file="+url.QueryEscape(token)))
	if err := s.Send(t.Context(), sinktest.Batch(1, 1)); !sinkerr.IsFault(err) {
		t.Errorf("without the file: got %v, want a fault", err)
	}
	for _, secret := range []string{"first-token", "second-token"} {
		must(t, os.WriteFile(token, []byte(secret+"\n"), 0o600))
		must(t, s.Send(t.Context(), sinktest.Batch(1, 1)))
		if got := c.received(); got[len(got)-1].auth != "Bearer "+secret {
			t.Errorf("got %q, want %q", got[len(got)-1].auth, "Bearer "+secret)
		}
	}
	c.play(func(w http.ResponseWriter, _ []string) bool {
		http.Error(w, "second-token is revoked", http.StatusUnauthorized)
		return true
	})
	if err := s.Send(t.Context(), sinktest.Batch(1, 1)); !sinkerr.IsFault(err) || strings.Contains(err.Error(), "second-token") ||
		!strings.Contains(err.Error(), "*** is revoked") {
		t.Errorf("got %v, want a fault without the token", err)
	}
}

func TestClassesOfAnswers(t *testing.T) {
	for code, class := range map[int]string{
		200: "done", 201: "done", 202: "done", 204: "done", 299: "done",
		301: "fault", 302: "fault", 304: "fault", 307: "fault",
		401: "fault", 403: "fault", 404: "fault", 405: "fault", 409: "fault", 415: "fault", 451: "fault",
		408: "later", 425: "later", 429: "later", 500: "later", 501: "later", 502: "later", 503: "later", 504: "later",
		400: "dead", 413: "dead", 422: "dead",
	} {
		c := newCollector(t)
		c.status(code)
		err := open(t, c.URL).Send(t.Context(), sinktest.Batch(1, 1))
		var p *sinkerr.Partial
		got := "later"
		switch {
		case err == nil:
			got = "done"
		case errors.As(err, &p) && len(p.Dead) == 1 && p.Settled == 1 && p.Err == nil:
			got = "dead"
		case sinkerr.IsFault(err):
			got = "fault"
		}
		if got != class || sinkerr.IsPermanent(err) {
			t.Errorf("%d: got %s (%v), want %s", code, got, err, class)
		}
		if n := len(c.received()); n != 1 {
			t.Errorf("%d: %d requests, want 1", code, n)
		}
	}
}

func TestRetryAfter(t *testing.T) {
	for header, want := range map[string][2]time.Duration{
		"":           {0, 0},
		"0":          {0, 0},
		"-5":         {0, 0},
		"soon":       {0, 0},
		"12":         {12 * time.Second, 12 * time.Second},
		"86400":      {5 * time.Minute, 5 * time.Minute},
		"9999999999": {5 * time.Minute, 5 * time.Minute},
		time.Now().Add(time.Minute).UTC().Format(http.TimeFormat):  {50 * time.Second, time.Minute},
		time.Now().Add(-time.Minute).UTC().Format(http.TimeFormat): {0, 0},
	} {
		c := newCollector(t)
		c.play(func(w http.ResponseWriter, _ []string) bool {
			w.Header().Set("Retry-After", header)
			w.WriteHeader(http.StatusServiceUnavailable)
			return true
		})
		if got := sinkerr.RetryDelay(open(t, c.URL).Send(t.Context(), sinktest.Batch(1, 1))); got < want[0] || got > want[1] {
			t.Errorf("%q: got a pause of %v, want %v", header, got, want)
		}
	}
}

// refuse returns a script that responds with code to any request that contains one of the offsets.
func refuse(code int, offsets ...clicklog.Offset) func(http.ResponseWriter, []string) bool {
	return func(w http.ResponseWriter, lines []string) bool {
		for _, o := range offsets {
			if slices.ContainsFunc(lines, func(l string) bool { return strings.Contains(l, fmt.Sprintf(`"offset":%d,`, o)) }) {
				http.Error(w, "bad record", code)
				return true
			}
		}
		return false
	}
}

func TestBadRecordsDieAlone(t *testing.T) {
	for name, bad := range map[string][]clicklog.Offset{"one": {700}, "the first": {1}, "the last": {1000}, "three": {5, 6, 998}} {
		t.Run(name, func(t *testing.T) {
			c := newCollector(t)
			c.play(refuse(http.StatusUnprocessableEntity, bad...))
			b := sinktest.Batch(1, 1000)
			b.Records[498].Payload = nil
			err := open(t, c.URL).Send(t.Context(), b)
			var p *sinkerr.Partial
			if !errors.As(err, &p) || p.Settled != 1000 || p.Err != nil {
				t.Fatalf("got %#v, want all of it settled", err)
			}
			var dead []clicklog.Offset
			for _, d := range p.Dead {
				dead = append(dead, d.Offset)
				if d.Offset != 499 && d.Reason != `answer 422 Unprocessable Entity: "bad record"` {
					t.Errorf("got reason %q", d.Reason)
				}
			}
			want := slices.Sorted(slices.Values(append(bad, 499)))
			if !slices.Equal(dead, want) {
				t.Errorf("got dead %v, want %v", dead, want)
			}
			got := sinktest.Offsets(t, c.got())
			if len(got) != 1000-len(want) || !slices.IsSorted(got) || len(slices.Compact(got)) != 1000-len(want) {
				t.Errorf("%d records arrived, want %d once and in order", len(got), 1000-len(want))
			}
			if n, most := len(c.received()), 2*11*len(bad); n > most {
				t.Errorf("it took %d requests, want at most %d", n, most)
			}
		})
	}
}

func TestWhatWasAcceptedBeforeAnOutageStays(t *testing.T) {
	c, requests := newCollector(t), 0
	c.play(func(w http.ResponseWriter, lines []string) bool {
		requests++
		if requests > 3 {
			w.WriteHeader(http.StatusBadGateway)
			return true
		}
		return refuse(http.StatusBadRequest, 8)(w, lines) // 1-8, 1-4, 5-8, and then 5-6 meets the outage
	})
	b := sinktest.Batch(1, 8)
	b.Records[2].Payload, b.Records[6].Payload = nil, nil
	err := open(t, c.URL).Send(t.Context(), b)
	var p *sinkerr.Partial
	if !errors.As(err, &p) || p.Settled != 4 || p.Err == nil || sinkerr.IsFault(err) || len(p.Dead) != 1 || p.Dead[0].Offset != 3 {
		t.Fatalf("got %#v, want 1 to 4 settled and 3 dead", err)
	}
	if got := sinktest.Offsets(t, c.got()); !slices.Equal(got, []clicklog.Offset{1, 2, 4}) {
		t.Errorf("got offsets %v, want 1, 2 and 4", got)
	}
}

func TestTooLargeIsHalvedAndRemembered(t *testing.T) {
	c := newCollector(t)
	c.play(func(w http.ResponseWriter, lines []string) bool {
		if len(lines) > 30 {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return true
		}
		return false
	})
	s := open(t, c.URL)
	must(t, s.Send(t.Context(), sinktest.Batch(101, 200)))
	first := len(c.received())
	must(t, s.Send(t.Context(), sinktest.Batch(201, 300)))
	if first != 7 || len(c.received())-first != 4 {
		t.Errorf("it took %d and %d requests, want 7 and 4", first, len(c.received())-first)
	}
	if got := sinktest.Offsets(t, c.got()); len(got) != 200 || !slices.IsSorted(got) {
		t.Errorf("%d records arrived, want 200 in order", len(got))
	}
}

func TestBrokenAnswersAreForLater(t *testing.T) {
	reset := func(conn net.Conn) { conn.(*net.TCPConn).SetLinger(0) }
	head := func(conn net.Conn) { io.ReadFull(conn, make([]byte, 100)) }
	for name, answerTo := range map[string]func(net.Conn){
		"reset at once":       reset,
		"reset in the middle": func(conn net.Conn) { head(conn); reset(conn) },
		"no HTTP":             func(conn net.Conn) { head(conn); io.WriteString(conn, "220 mail ready\r\n") },
		"half a head":         func(conn net.Conn) { head(conn); io.WriteString(conn, "HTTP/1.1 200 O") },
		"half an answer": func(conn net.Conn) {
			head(conn)
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf")
		},
		"an endless head": func(conn net.Conn) {
			head(conn)
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nX: "+strings.Repeat("x", 1<<20))
		},
	} {
		t.Run(name, func(t *testing.T) {
			err := open(t, flaky(t, answerTo)).Send(t.Context(), sinktest.Batch(1, 9))
			var p *sinkerr.Partial
			if err == nil || sinkerr.IsPermanent(err) || sinkerr.IsFault(err) || errors.As(err, &p) || strings.Contains(err.Error(), "secret") {
				t.Errorf("got %v, want an error that is for later, without secrets", err)
			}
		})
	}
}

func TestRefusedConnectionIsForLater(t *testing.T) {
	c := newCollector(t)
	c.Close()
	if err := open(t, c.URL).Send(t.Context(), sinktest.Batch(1, 1)); err == nil || sinkerr.IsFault(err) {
		t.Errorf("got %v, want an error that is for later", err)
	}
}

func TestSlowCollector(t *testing.T) {
	hang := func(conn net.Conn) { io.Copy(io.Discard, conn) }
	err := open(t, flaky(t, hang)+"&timeout=50ms").Send(t.Context(), sinktest.Batch(1, 1))
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "no answer within 50ms") {
		t.Errorf("got %v, want a timeout", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	began := time.Now()
	err = open(t, flaky(t, hang)).Send(ctx, sinktest.Batch(1, 1))
	if !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > 10*time.Second {
		t.Errorf("got %v after %v, want the end of the context", err, time.Since(began))
	}
}

func TestAnEndlessAnswerIsNotReadToItsEnd(t *testing.T) {
	c := newCollector(t)
	c.play(func(w http.ResponseWriter, _ []string) bool {
		for block := bytes.Repeat([]byte("x"), 64<<10); ; {
			if _, err := w.Write(block); err != nil {
				return true
			}
		}
	})
	must(t, open(t, c.URL+"?timeout=5s").Send(t.Context(), sinktest.Batch(1, 1)))
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	elsewhere, c := newCollector(t), newCollector(t)
	c.play(func(w http.ResponseWriter, _ []string) bool {
		w.Header().Set("Location", elsewhere.URL)
		w.WriteHeader(http.StatusTemporaryRedirect)
		return true
	})
	if err := open(t, c.URL).Send(t.Context(), sinktest.Batch(1, 1)); !sinkerr.IsFault(err) {
		t.Errorf("got %v, want a fault", err)
	}
	if got := elsewhere.received(); len(got) > 0 {
		t.Errorf("the redirect was followed: %+v", got)
	}
}

func TestQuoteIsShortAndOneLine(t *testing.T) {
	c := newCollector(t)
	c.play(func(w http.ResponseWriter, _ []string) bool {
		http.Error(w, "a\n\tb \x1b[31m\xff "+strings.Repeat("é", 1000), http.StatusInternalServerError)
		return true
	})
	err := open(t, c.URL).Send(t.Context(), sinktest.Batch(1, 1))
	if err == nil || strings.ContainsAny(err.Error(), "\n\x1b") || !utf8.ValidString(err.Error()) || len(err.Error()) > 300 ||
		!strings.Contains(err.Error(), `answer 500 Internal Server Error: "a b`) {
		t.Errorf("got %q", err)
	}
}

// A 413 with Retry-After is temporary, so the batch is retried instead of split.
func Test413WithRetryAfterIsWaitedOut(t *testing.T) {
	requests := 0
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests++
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	}))
	defer srv.Close()
	err := open(t, srv.URL).Send(t.Context(), sinktest.Batch(1, 10))
	if sinkerr.RetryDelay(err) != 7*time.Second || sinkerr.IsPermanent(err) || requests != 1 {
		t.Errorf("got %v after %d requests, want a pause of 7 s after one", err, requests)
	}
}
