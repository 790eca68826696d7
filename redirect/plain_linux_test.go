package redirect_test

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/internal/testwait"
	"turnout/raftstore/link"
	"turnout/raftstore/table"
	"turnout/redirect"
)

func TestPlainRequestsBypassFasthttp(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/"))
	c := n.dial()
	get := request("GET", "/a")
	for _, requests := range []string{get, get + get + get, request("GET", "/none"), get} {
		c.send(requests)
		for range strings.Count(requests, "GET ") {
			c.readHead()
		}
	}
	if left := n.FasthttpConns(); left > 0 && !*noFastPath {
		t.Errorf("%d connections are left to fasthttp, want none", left)
	}
	c.Close()
	for _, other := range []string{
		request("HEAD", "/a"), request("GET", "/_/healthz"), "GET /a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
		"\r\n" + get, "GET http://h/a HTTP/1.1\r\nHost: h\r\n\r\n", strings.Replace(get, "\r\n", "\n", 1),
	} {
		c := n.dial().send(get + other + get)
		c.readHead()
		c.readResponse(other[:4])
		if n.FasthttpConns() != 1 {
			t.Errorf("%q is not left to fasthttp", other)
		}
		c.readResponse("GET") // the response to the third request
		c.Close()
		testwait.True(t, "fasthttp releases the connection", func() bool { return n.FasthttpConns() == 0 })
	}
}

func TestHeadInPieces(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/{query.q}"))
	whole := request("GET", "/a?q=1") + request("GET", "/a?q=2")
	for cut := 1; cut < len(whole); cut += 7 {
		c := n.dial().send(whole[:cut])
		testwait.True(t, "the beginning is read", func() bool { return n.metric("turnout_redirect_open_connections") == 1 })
		c.send(whole[cut:])
		for i := range 2 {
			if res, _ := c.readResponse("GET"); res.Header.Get("Location") != fmt.Sprintf("https://t.example/%d", i+1) {
				t.Fatalf("cut at %d: answer %d is %v", cut, i, res.Header)
			}
		}
		c.Close()
		testwait.True(t, "the connection is closed", func() bool { return n.metric("turnout_redirect_open_connections") == 0 })
	}
}

func TestIdlePlainConnectionsTimeOut(t *testing.T) {
	n := start(t, redirect.Options{ReadTimeout: time.Minute, IdleTimeout: 200 * time.Millisecond}, newLink("a", "https://t.example/"))
	c := n.dial()
	c.send(strings.Repeat(request("GET", "/a"), 3)) // in one write, so that a delay cannot cause a timeout
	for range 3 {
		c.readHead()
	}
	c.expectCleanClose()
	if got := n.metric("turnout_redirect_bad_requests_total", "timeout"); got != 0 {
		t.Errorf("%v silent connections are called faults", got)
	}
}

func TestMaxRequestsPerConnection(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/"))
	c := n.dial()
	many := strings.Repeat(request("GET", "/a"), 50)
	responses := 0
	for last := false; !last; responses++ {
		if responses%50 == 0 {
			_ = c.SetDeadline(time.Now().Add(testTimeout))
			c.send(many)
		}
		last = strings.Contains(c.readHead(), "\r\nConnection: close\r\n")
	}
	c.expectClosed()
	if responses != 10_000 {
		t.Errorf("the connection ended after %d answers, want 10,000", responses)
	}
}

// Load balancer probes connect and close without sending a request. They must not be counted as
// faults.
func TestEmptyProbesAreNotFaults(t *testing.T) {
	n := start(t, redirect.Options{}, newLink("a", "https://t.example/"))
	for range 3 {
		n.dial().Close()
	}
	testwait.True(t, "they are gone", func() bool {
		return n.metric("turnout_redirect_connections_total") == 3 && n.metric("turnout_redirect_open_connections") == 0
	})
	if got := n.metric("turnout_redirect_bad_requests_total", "io"); got != 0 {
		t.Errorf("%v of them are called faults", got)
	}
}

// A client that does not read its responses must be disconnected, and must not delay other clients.
func TestClientThatDoesNotRead(t *testing.T) {
	n := start(t, redirect.Options{WriteTimeout: 200 * time.Millisecond}, newLink("a", "https://t.example/"+strings.Repeat("x", 2000)))
	c := n.dial()
	flood := []byte(strings.Repeat(request("GET", "/a"), 40))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			if _, err := c.Write(flood); err != nil {
				return
			}
		}
	}()
	testwait.True(t, "the connection is closed", func() bool {
		if res := n.get("/a"); res.StatusCode != 302 {
			t.Errorf("another visitor gets %d", res.StatusCode)
		}
		select {
		case <-ended:
			return true
		default:
			return false
		}
	})
}

// startBothPaths starts two servers with the same links. The first serves plain requests in loops,
// and the second uses only fasthttp.
func startBothPaths(t testing.TB) (fast, slow *node) {
	past := time.Now().Add(-time.Hour)
	links := []*link.Link{
		newLink("a", "https://t.example/?q={query.q}&l={language}&r={referrer_host}&b={browser}"),
		newLink("add", "https://t.example/#f", func(l *link.Link) { l.Query = link.QueryAppend }),
		newLink("moved", "https://t.example/", func(l *link.Link) { l.Status = 301; l.MaxAge = ptr(60) }),
		newLink("kept", "https://t.example/", func(l *link.Link) { l.Status = 308 }),
		newLink("quiet", "https://t.example/", func(l *link.Link) { l.ReferrerPolicy = ptr("no-referrer") }),
		newLink("gone", "https://t.example/", func(l *link.Link) { l.ExpiresAt = &past }),
		newLink("shop/*", "https://t.example/{+path}"),
	}
	now, shared := time.Now(), &node{t: t, table: table.New()}
	for _, l := range links {
		shared.put(l)
	}
	for i, n := range []**node{&fast, &slow} {
		*n = &node{t: t, table: shared.table, log: &memoryLog{}}
		(*n).startWith(redirect.Options{
			NoFastPath: i == 1, TrustedProxies: loopback, Locator: testAtlas, CountryHeader: "CF-IPCountry", MissBudget: 1 << 20,
			IdleTimeout: time.Second, Now: func() time.Time { return now },
		}, (*n).table, (*n).log)
	}
	return fast, slow
}

var dateLine = regexp.MustCompile(`(?m)^Date: [A-Z][a-z]{2}, [0-9]{2} [A-Z][a-z]{2} [0-9]{4} [0-9:]{8} GMT\r$`)

// exchange sends input on a new connection, closes the writing side, and returns the responses and
// the clicks. Date headers are replaced with a constant.
func (n *node) exchange(input []byte) (responses string, clicks []click.Click) {
	n.t.Helper()
	c := n.dial()
	defer c.Close()
	if _, err := c.Write(input); err == nil {
		_ = c.Conn.(*net.TCPConn).CloseWrite() // fails if the server has already closed
	}
	b, err := io.ReadAll(c)
	if err != nil {
		n.t.Fatalf("%q is answered with %q and %v", input, b, err)
	}
	return dateLine.ReplaceAllString(string(b), "Date: then\r"), n.log.take()
}

// FuzzPlain checks that loops and fasthttp produce identical responses and clicks for any input.
func FuzzPlain(f *testing.F) {
	get := request("GET", "/a?q=1", "Accept-Language: de-AT", "Referer: https://www.example.org/x")
	for _, seed := range []string{
		get, get + get, get + "GET /a HT", get[:len(get)-1], "\r\n" + get, "\n" + get, get + "\r\n" + get, get + "x",
		request("HEAD", "/a"), get + request("HEAD", "/a") + get, request("GET", "/none"), request("GET", "/_/healthz"),
		request("GET", "/robots.txt"), request("GET", "/_/readyz?max_stale=1s"), request("POST", "/_/postback", "Content-Length: 0"),
		request("GET", "/moved"), request("GET", "/kept"), request("GET", "/quiet"), request("GET", "/gone"),
		request("GET", "/shop/a%20b/%c3%a4"), request("GET", "/add?x=1&x=2#f"), request("GET", "//a"), request("GET", "/a://b"),
		request("GET", "//u@h/a://x"), request("GET", "/%2e%2e/a"), request("GET", "/a%ff"), request("GET", "/"),
		request("GET", "http://h/a"), request("GET", "*"), request("GET", "/a", "Connection: close") + get,
		request("GET", "/a", "Connection: keep-alive") + get, request("GET", "/a", "Connection: x, CLOSE") + get,
		request("GET", "/a", "Connection: close", "Connection: keep-alive") + get,
		request("GET", "/a", "Content-Length: 0") + get, request("GET", "/a", "Content-Length: 5") + "hello" + get,
		request("GET", "/a", "Transfer-Encoding: chunked") + "0\r\n\r\n", request("GET", "/a", "Expect: 100-continue"),
		request("GET", "/a", "Expect: x"), request("GET", "/a", "X: y\r\n z"), request("GET", "/a", "X : y"),
		request("GET", "/a", "X: a\rb"), request("GET", "/a", "X: a\x00b"), request("GET", "/a", "X Y: b"), request("GET", "/a", "X"),
		request("GET", "/a", "Trailer: Host"), request("GET", "/a", "Upgrade: h2c", "Connection: Upgrade"),
		request("GET", "/a", "Purpose: prefetch"), request("GET", "/a", "X-Forwarded-For: 203.0.113.7", "CF-IPCountry: FR"),
		request("GET", "/a", "Host: h\r\nHost: i"), request("GET", "/a", "Host: "), request("GET", "/a", "Host: [::1]:80"),
		request("GET", "/a", "Host: h:99999"), request("GET", "/a", "Host: h:x"), request("GET", "/a", "Host: u@h"),
		request("GET", "/a", "Host: h%20"), strings.ReplaceAll(get, "\r\n", "\n"), strings.Replace(get, "\r\n", "\n", 1),
		strings.Replace(get, "HTTP/1.1", "HTTP/1.0", 1), strings.Replace(get, "HTTP/1.1", "HTTP/1.2", 1),
		strings.Replace(get, "GET ", "GET  ", 1), strings.Replace(get, " HTTP", "  HTTP", 1), "GET /a\r\n\r\n",
	} {
		f.Add([]byte(seed))
	}
	fast, slow := startBothPaths(f)
	f.Fuzz(func(t *testing.T, input []byte) {
		if len(input) > 8<<10 {
			return // might need more than one read
		}
		fast.t, slow.t = t, t
		got, gotClicks := fast.exchange(input)
		want, wantClicks := slow.exchange(input)
		if got != want {
			t.Errorf("%q is answered with\n%q, and by fasthttp with\n%q", input, got, want)
		}
		if len(gotClicks) != len(wantClicks) {
			t.Fatalf("%q leaves %d clicks, and with fasthttp %d", input, len(gotClicks), len(wantClicks))
		}
		for i := range gotClicks {
			gotClicks[i].ID, wantClicks[i].ID = nil, nil
			if got, want := fmt.Sprintf("%+v", gotClicks[i]), fmt.Sprintf("%+v", wantClicks[i]); got != want {
				t.Errorf("%q leaves the click\n%s, and with fasthttp\n%s", input, got, want)
			}
		}
	})
}
