package redirect_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"turnout/internal/testwait"
	"turnout/raftstore/link"
	"turnout/redirect"
	"turnout/redirect/h3"
)

// A secureNode is a server under test that also serves HTTPS and HTTP/3.
type secureNode struct {
	*node
	tlsAddr, quicAddr string
	http3             *h3.Server
	stopHTTP3         func()
}

// serveSecure makes n serve HTTPS and HTTP/3 until the test ends. The certificate is for
// go.example.com and the given names.
func serveSecure(t *testing.T, n *node, names ...string) *secureNode {
	t.Helper()
	certs := openCertificates(t, -1, writePair(t, t.TempDir(), "a", "a", ecdsaKey(t), append(names, "go.example.com")...))
	s := &secureNode{node: n, tlsAddr: n.serve(func(ln net.Listener) error { return n.ServeTLS(ln, certs) })}
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	if s.http3, err = h3.New(socket, n.Server, certs, "secret"); err != nil {
		t.Fatal(err)
	}
	s.quicAddr = socket.LocalAddr().String()
	served := make(chan error, 1)
	go func() { served <- s.http3.Serve() }()
	s.stopHTTP3 = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := errors.Join(s.http3.Shutdown(ctx), <-served); err != nil {
			t.Errorf("stop HTTP/3: %v", err)
		}
	})
	t.Cleanup(s.stopHTTP3)
	return s
}

func insecureConfig(protocol string) *tls.Config {
	return &tls.Config{ServerName: "go.example.com", InsecureSkipVerify: true, NextProtos: []string{protocol}}
}

// overTLS starts a TLS session on conn, which is closed when the test ends.
func overTLS(t *testing.T, conn net.Conn) *client {
	secure := tls.Client(conn, insecureConfig("http/1.1"))
	return &client{Conn: secure, t: t, r: bufio.NewReader(secure)}
}

func (n *secureNode) dialTLS() *client { return overTLS(n.t.(*testing.T), dial(n.t, n.tlsAddr).Conn) }

// dialQUIC opens an HTTP/3 connection, which is closed when the test ends.
func (n *secureNode) dialQUIC(config *tls.Config) (*quic.Conn, *http3.ClientConn) {
	n.t.Helper()
	conn, err := quic.DialAddrEarly(n.t.Context(), n.quicAddr, config, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "") })
	return conn, (&http3.Transport{DisableCompression: true}).NewClientConn(conn)
}

func (n *secureNode) http3Client() *http3.ClientConn {
	_, c := n.dialQUIC(insecureConfig("h3"))
	return c
}

// roundTrip sends a request in HTTP/1.1 syntax over HTTP/3.
func roundTrip(c *http3.ClientConn, raw string) (*http.Response, string, error) {
	req, err := http.ReadRequest(bufio.NewReader(strings.NewReader(raw)))
	if err != nil {
		return nil, "", err
	}
	req.RequestURI, req.URL.Scheme, req.URL.Host = "", "https", req.Host
	res, err := c.RoundTrip(req)
	if err != nil {
		return nil, "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return res, string(body), err
}

func TestTransportsGiveTheSameResponses(t *testing.T) {
	type outcome struct {
		Status int
		Header http.Header
		Body   string
		Clicks []string
	}
	outcomeOf := func(n *secureNode, res *http.Response, body string) outcome {
		for _, name := range []string{"Date", "Connection", "Alt-Svc"} {
			res.Header.Del(name)
		}
		o := outcome{Status: res.StatusCode, Header: res.Header, Body: body}
		for _, c := range n.log.take() {
			o.Clicks = append(o.Clicks, fmt.Sprintf("%v %s %s %s %s %s %s %s", c.Kind, c.Host, c.Path, c.Query, c.Target, c.IP, c.UserAgent, c.Referrer))
		}
		return o
	}
	newNode := func(o redirect.Options) *secureNode {
		n, _ := startWithPostbacks(t, o)
		n.put(newLink("b", "https://t.example/?s={scheme}"))
		age := 3600
		n.enableHTTPS("go.example.com", func(d *link.DomainSettings) { d.HSTSMaxAge = &age })
		return serveSecure(t, n)
	}
	reference, loops, blocking := newNode(redirect.Options{NoFastPath: true}), newNode(redirect.Options{}), newNode(redirect.Options{AppendBlocks: true})

	const form = "Content-Type: application/x-www-form-urlencoded"
	for _, raw := range []string{
		request("GET", "/b?x=1%202", "Referer: https://social.example/"),
		request("GET", "//b/."),
		request("HEAD", "/b"),
		request("GET", "/missing"),
		request("GET", "/robots.txt"),
		request("GET", "/_/healthz"),
		request("GET", "/b", "Sec-Purpose: prefetch"),
		request("DELETE", "/b"),
		request("GET", "/b", "Cookie: "+strings.Repeat("x", 20<<10)),
		formPost("", "click_id=abc&payout=12.50", form),
		formPost("", "click_id=abc&payout=many", form),
		formPost("", strings.Repeat("x", 65<<10), form),
	} {
		method, name := strings.Fields(raw)[0], raw[:min(len(raw), 30)]
		res, body := reference.dialTLS().send(raw).readResponse(method)
		want := outcomeOf(reference, res, body)
		for transport, n := range map[string]*secureNode{"loops": loops, "loops with a blocking log": blocking} {
			res, body := n.dialTLS().send(raw).readResponse(method)
			if diff := cmp.Diff(want, outcomeOf(n, res, body)); diff != "" {
				t.Errorf("%q with %s (-fasthttp +got):\n%s", name, transport, diff)
			}
		}
		res, body, err := roundTrip(loops.http3Client(), raw)
		if err != nil {
			t.Errorf("%q over HTTP/3: %v", name, err)
		} else if diff := cmp.Diff(want, outcomeOf(loops, res, body)); diff != "" {
			t.Errorf("%q over HTTP/3 (-fasthttp +got):\n%s", name, diff)
		}
	}
}

func TestHSTSBelongsToTheRequestedHost(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{}, newLink("a/", "https://t.example/", func(l *link.Link) { l.Domain = "go.example.com" })))
	age := 3600
	n.enableHTTPS("*.example.com", func(d *link.DomainSettings) { d.HSTSMaxAge = &age })
	c := n.dialTLS()
	for _, step := range []struct{ path, host, want string }{
		{"/a/", "go.example.com", "max-age=3600"},
		{"/a", "go.example.com", "max-age=3600"}, // a near match
		{"/_/unknown", "other.example.org", ""},
		{"/a/", "go.example.com", "max-age=3600"},
		{"/robots.txt", "other.example.org", ""},
	} {
		res, _ := c.send(request("GET", step.path, "Host: "+step.host)).readResponse("GET")
		if got := res.Header.Get("Strict-Transport-Security"); got != step.want {
			t.Errorf("%s%s has HSTS %q, want %q", step.host, step.path, got, step.want)
		}
	}
}

// Closing a socket with unread input resets the connection, which can destroy the response.
func TestCloseWithUnreadInputIsClean(t *testing.T) {
	redirect.SetLingerTime(t, time.Minute) // On a busy machine, sending the input can take long.
	n := serveSecure(t, start(t, redirect.Options{}, newLink("a", "https://t.example/")))
	for _, tt := range []struct {
		name, path string
		connect    func() *client
	}{{"event loop", "/a", n.dial}, {"TLS", "/a", n.dialTLS}, {"fasthttp", "/robots.txt", n.dial}} {
		c := tt.connect().send(request("GET", tt.path, "Connection: close") + strings.Repeat("x", 100<<10))
		if res, _ := c.readResponse("GET"); res.StatusCode >= 400 {
			t.Errorf("%s: status %d", tt.name, res.StatusCode)
		}
		if _, err := io.ReadAll(c.Conn); err != nil {
			t.Errorf("%s: reading until the end: %v", tt.name, err)
		}
		// After a reset, which may follow the end of the stream, writing fails.
		if _, err := c.Conn.Write([]byte("x")); err != nil {
			t.Errorf("%s: writing after the end: %v", tt.name, err)
		}
		c.Close()
	}
}

func TestAltSvc(t *testing.T) {
	altSvc := func(c *client, host string) string {
		res, _ := c.send(request("GET", "/a", "Host: "+host)).readResponse("GET")
		return res.Header.Get("Alt-Svc")
	}
	n := serveSecure(t, start(t, redirect.Options{}, newLink("a", "https://t.example/")))
	for host, want := range map[string]string{
		"go.example.com":      `h3=":443"; ma=86400`,
		"go.example.com:":     `h3=":443"; ma=86400`,
		"go.example.com:8443": `h3=":8443"; ma=86400`,
		"[2001:db8::1]":       `h3=":443"; ma=86400`,
	} {
		if got := altSvc(n.dialTLS(), host); got != want {
			t.Errorf("Alt-Svc for %s is %q, want %q", host, got, want)
		}
	}
	if got := altSvc(n.dial(), "go.example.com"); got != "" {
		t.Errorf("Alt-Svc without TLS is %q", got)
	}
	n.stopHTTP3()
	if got := altSvc(n.dialTLS(), "go.example.com"); got != "" {
		t.Errorf("Alt-Svc after HTTP/3 has stopped is %q", got)
	}

	o := redirect.Options{TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}
	if got := altSvc(serveSecure(t, start(t, o, newLink("a", "https://t.example/"))).dialTLS(), "go.example.com"); got != "" {
		t.Errorf("Alt-Svc for a proxy is %q", got)
	}
}

// A fragmentingConn sends each byte in its own packet.
type fragmentingConn struct{ net.Conn }

func (c fragmentingConn) Write(b []byte) (int, error) {
	for i := range b {
		if _, err := c.Conn.Write(b[i : i+1]); err != nil {
			return i, err
		}
	}
	return len(b), nil
}

func TestTLSInFragments(t *testing.T) {
	for _, proxyHeader := range []string{"", "PROXY TCP4 203.0.113.9 192.0.2.1 40000 443\r\n"} {
		o, wantIP := redirect.Options{}, "127.0.0.0"
		if proxyHeader != "" {
			o.ProxyProtocol, o.TrustedProxies, wantIP = true, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, "203.0.113.0"
		}
		n := serveSecure(t, start(t, o, newLink("a", "https://t.example/")))
		conn := fragmentingConn{dial(t, n.tlsAddr).Conn}
		if _, err := io.WriteString(conn, proxyHeader); err != nil {
			t.Fatal(err)
		}
		c, raw := overTLS(t, conn), request("GET", "/a")
		// One request per record, two in one record, and one that spans two records.
		c.send(raw).send(raw + raw).send(raw[:20]).send(raw[20:]).send(raw)
		for i := range 5 {
			if res, _ := c.readResponse("GET"); res.StatusCode != 302 {
				t.Fatalf("response %d has status %d", i, res.StatusCode)
			}
		}
		if clicks := n.log.take(); len(clicks) != 5 || str(clicks[4].IP) != wantIP {
			t.Errorf("got %d clicks, want 5 from %s: %+v", len(clicks), wantIP, clicks)
		}
	}
}

func TestTLSClientThatReadsLate(t *testing.T) {
	const requests = 2000
	target := "https://t.example/" + strings.Repeat("x", 7000)
	n := serveSecure(t, start(t, redirect.Options{WriteTimeout: testTimeout}, newLink("a", target)))
	c := n.dialTLS()
	sent := make(chan error, 1)
	go func() {
		_, err := io.WriteString(c.Conn, strings.Repeat(request("GET", "/a"), requests))
		sent <- err
	}()
	testwait.True(t, "the socket buffers are full", func() bool { return n.log.len() > 300 })
	for i := range requests {
		if res, _ := c.readResponse("GET"); res.Header.Get("Location") != target {
			t.Fatalf("response %d has status %d and the wrong Location", i, res.StatusCode)
		}
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
}

func TestTLSEndsWithCloseNotify(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{}, newLink("a", "https://t.example/")))
	var received strings.Builder
	conn := dial(t, n.tlsAddr).Conn
	config := insecureConfig("http/1.1")
	config.MaxVersion = tls.VersionTLS12 // record types are not encrypted in this version
	secure := tls.Client(struct {
		io.Reader
		writeOnlyConn
	}{io.TeeReader(conn, &received), writeOnlyConn{conn}}, config)
	c := &client{Conn: secure, t: t, r: bufio.NewReader(secure)}
	c.send(request("GET", "/a", "Connection: close")).readHead()
	c.expectClosed()
	const alertRecord = 21
	lastType := byte(0)
	for rest := received.String(); len(rest) >= 5; rest = rest[5+int(rest[3])<<8+int(rest[4]):] {
		lastType = rest[0]
	}
	if lastType != alertRecord {
		t.Errorf("the last record has type %d, want an alert", lastType)
	}
}

// A writeOnlyConn embeds a connection one level deeper, so that another Read method takes
// precedence.
type writeOnlyConn struct{ net.Conn }

// A stallingConn sends its first write, and blocks in later writes and all reads until the test
// ends.
type stallingConn struct {
	net.Conn
	t     *testing.T
	limit int // bytes of the first write to send
	wrote chan<- struct{}
}

func (c stallingConn) Write(b []byte) (int, error) {
	_, err := c.Conn.Write(b[:min(c.limit, len(b))])
	c.wrote <- struct{}{}
	<-c.t.Context().Done()
	return 0, errors.Join(err, net.ErrClosed)
}

func TestHTTP3AppliesConnectionLimits(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{MaxConnsPerIP: 1}, newLink("a", "https://t.example/")))
	first, c := n.dialQUIC(insecureConfig("h3"))
	testwait.True(t, "the first connection is admitted", func() bool { return n.metric("turnout_redirect_open_connections") == 1 })
	if _, _, err := roundTrip(n.http3Client(), request("GET", "/a")); err == nil {
		t.Error("a second connection was served while the first had not sent its request")
	}
	if _, _, err := roundTrip(c, request("GET", "/a")); err != nil {
		t.Fatal(err)
	}
	testwait.True(t, "the first connection is idle", func() bool { return n.IdleConns() == 1 })
	if _, _, err := roundTrip(n.http3Client(), request("GET", "/a")); err != nil {
		t.Errorf("a new connection did not displace the idle one: %v", err)
	}
	testwait.True(t, "the idle connection is closed", func() bool { return first.Context().Err() != nil })
	if got := n.metric("turnout_redirect_displaced_connections_total"); got != 1 {
		t.Errorf("%v connections were displaced, want 1", got)
	}
}

func TestHTTP3ResumesWithoutEarlyData(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{}, newLink("a", "https://t.example/")))
	config := insecureConfig("h3")
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	testwait.True(t, "a session is resumed", func() bool {
		conn, c := n.dialQUIC(config)
		if _, _, err := roundTrip(c, request("GET", "/a")); err != nil {
			t.Fatal(err)
		}
		if conn.ConnectionState().Used0RTT {
			t.Fatal("the server accepted 0-RTT")
		}
		return conn.ConnectionState().TLS.DidResume
	})
}

func TestHTTP3ConcurrentRequests(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{}, newLink("a", "https://t.example/?{query}")))
	c := n.http3Client()
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			res, _, err := roundTrip(c, request("GET", fmt.Sprintf("/a?i=%d", i)))
			if err != nil {
				t.Error(err)
			} else if got := res.Header.Get("Location"); !strings.HasSuffix(got, fmt.Sprintf("i%%3D%d", i)) {
				t.Errorf("request %d was redirected to %s", i, got)
			}
		})
	}
	wg.Wait()
	if got := n.log.len(); got != 50 {
		t.Errorf("got %d clicks, want 50", got)
	}
}

func TestFirstResponseIsTimedOncePerConnection(t *testing.T) {
	n := serveSecure(t, start(t, redirect.Options{}, newLink("a", "https://t.example/")))
	plain, secure, quic := n.dial(), n.dialTLS(), n.http3Client()
	for range 3 {
		plain.send(request("GET", "/a")).readHead()
		secure.send(request("GET", "/a")).readHead()
		if _, _, err := roundTrip(quic, request("GET", "/a")); err != nil {
			t.Fatal(err)
		}
	}
	for _, protocol := range []string{"http", "https", "http3"} {
		if got := n.metric("turnout_redirect_first_response_seconds", protocol); got != 1 {
			t.Errorf("%v responses over %s were timed, want 1", got, protocol)
		}
	}
}
