package redirect_test

import (
	"bufio"
	"crypto/tls"
	"net"
	"strings"
	"testing"

	"turnout/internal/testwait"
	"turnout/redirect"
)

func TestConnectionLimits(t *testing.T) {
	for reason, o := range map[string]redirect.Options{"limit": {MaxConns: 2}, "per_ip": {MaxConnsPerIP: 2}} {
		t.Run(reason, func(t *testing.T) {
			n := start(t, o, newLink("a", "https://t.example/"))
			first, second := n.dial().send("GET "), n.dial().send("GET ")
			third := n.dial().send(request("GET", "/a"))
			if head := third.readHead(); !strings.HasPrefix(head, "HTTP/1.1 503 ") {
				t.Errorf("one too many is answered with\n%s", head)
			}
			third.expectClosed()
			if got := n.metric("turnout_redirect_rejected_connections_total", reason); got != 1 {
				t.Errorf("%v rejections were counted, want 1", got)
			}
			second.send(strings.TrimPrefix(request("GET", "/a"), "GET ")).readHead()
			first.Close()
			testwait.True(t, "only one connection is open", func() bool { return n.metric("turnout_redirect_open_connections") == 1 })
			if res := n.get("/a"); res.StatusCode != 302 {
				t.Errorf("in its place: %d", res.StatusCode)
			}
		})
	}
}

// At a connection limit, the longest-idle connection is closed to admit a new one. Connections with
// a request in progress stay open.
func TestIdleConnectionsAreEvicted(t *testing.T) {
	for limit, o := range map[string]redirect.Options{"all": {MaxConns: 3}, "one address": {MaxConnsPerIP: 3}} {
		t.Run(limit, func(t *testing.T) { testIdleConnectionsAreEvicted(t, o) })
	}
}

func testIdleConnectionsAreEvicted(t *testing.T, o redirect.Options) {
	n := start(t, o, newLink("a", "https://t.example/"))
	oldest, newer, active := n.dial(), n.dial(), n.dial()
	for _, c := range []*client{oldest, newer} {
		c.send(request("GET", "/a")).readHead()
	}
	active.send("GET /a HTTP/1.1\r\n")
	testwait.True(t, "two are idle", func() bool { return n.IdleConns() == 2 })
	if head := n.dial().send(request("GET", "/a")).readHead(); !strings.HasPrefix(head, "HTTP/1.1 302 ") {
		t.Errorf("one more is answered with\n%s", head)
	}
	oldest.expectClosed()
	newer.send(request("GET", "/a")).readHead()
	active.send("Host: go.example.com\r\n\r\n").readHead()
	if got := n.metric("turnout_redirect_displaced_connections_total"); got != 1 {
		t.Errorf("%v connections were displaced, want 1", got)
	}
}

// A pausingConn closes reached at its second Write, and blocks that call until release is closed.
type pausingConn struct {
	net.Conn
	writes           int
	reached, release chan struct{}
}

func (c *pausingConn) Write(b []byte) (int, error) {
	c.writes++
	if c.writes == 2 {
		close(c.reached)
		<-c.release
	}
	return c.Conn.Write(b)
}

// A connection in the middle of its TLS handshake has exchanged data but is not idle, so it must
// not be evicted.
func TestHandshakesAreNotEvicted(t *testing.T) {
	certs := openCertificates(t, -1, writePair(t, t.TempDir(), "a", "a", ecdsaKey(t), "go.example.com"))
	n := start(t, redirect.Options{MaxConns: 2}, newLink("a", "https://t.example/"))
	addr := n.serve(func(ln net.Listener) error { return n.ServeTLS(ln, certs) })
	socket, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	held := &pausingConn{Conn: socket, reached: make(chan struct{}), release: make(chan struct{})}
	secure := tls.Client(held, &tls.Config{InsecureSkipVerify: true}) // the certificate is self-signed
	defer secure.Close()
	handshakeErr := make(chan error, 1)
	go func() { handshakeErr <- secure.Handshake() }()
	<-held.reached
	idle := n.dial().send(request("GET", "/a"))
	idle.readHead()
	testwait.True(t, "one is idle", func() bool { return n.IdleConns() == 1 })
	if head := n.dial().send(request("GET", "/a")).readHead(); !strings.HasPrefix(head, "HTTP/1.1 302 ") {
		t.Errorf("one more is answered with\n%s", head)
	}
	close(held.release)
	if err := <-handshakeErr; err != nil {
		t.Error(err)
	}
	idle.expectClosed()
	c := &client{Conn: secure, t: t, r: bufio.NewReader(secure)}
	if head := c.send(request("GET", "/a")).readHead(); !strings.HasPrefix(head, "HTTP/1.1 302 ") {
		t.Errorf("the visitor over TLS gets\n%s", head)
	}
}
