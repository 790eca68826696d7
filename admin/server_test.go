package admin_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
)

// newCert returns a certificate for 127.0.0.1 and a pool that trusts it.
func newCert(t *testing.T) (*tls.Certificate, *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(leaf)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, pool
}

// One server can serve several listeners, including a Unix socket and TLS.
func TestListeners(t *testing.T) {
	a := newTestServer(t)
	cert, pool := newCert(t)
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(t.TempDir(), "admin.sock")
	unix, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 2)
	go func() {
		served <- a.server.ServeTLS(tcp, func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert, nil })
	}()
	go func() { served <- a.server.Serve(unix) }()

	transports := map[string]*http.Transport{
		"https://" + tcp.Addr().String(): {TLSClientConfig: &tls.Config{RootCAs: pool}, ForceAttemptHTTP2: true},
		"http://unix": {DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		}},
	}
	for base, transport := range transports {
		a.base, a.client = base, &http.Client{Transport: transport}
		a.put("/v1/links/a", jsonLink)
		a.get("/v1/links/a").want(t, 200, "")
		a.do(call{method: "GET", path: "/v1/links/a", token: "wrong"}).want(t, 401, "unauthorized")
		transport.CloseIdleConnections()
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if err := a.server.Shutdown(ctx); err != nil {
		t.Error(err)
	}
	for range transports {
		if err := <-served; err != nil {
			t.Error(err)
		}
	}
}

// HTTP/2 is not negotiated, because its deadlines do not apply to single reads and writes.
func TestTLSDisablesHTTP2(t *testing.T) {
	a := newTestServer(t)
	cert, pool := newCert(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() {
		served <- a.server.ServeTLS(ln, func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert, nil })
	}()
	conn, err := tls.Dial("tcp", ln.Addr().String(), &tls.Config{RootCAs: pool, NextProtos: []string{"h2", "http/1.1"}})
	if err != nil {
		t.Fatal(err)
	}
	if got := conn.ConnectionState().NegotiatedProtocol; got != "http/1.1" {
		t.Errorf("the server chose %q", got)
	}
	conn.Close()
	if err := errors.Join(a.server.Shutdown(t.Context()), <-served); err != nil {
		t.Error(err)
	}
}

// Shutdown closes connections and returns an error when its context expires.
func TestShutdownGivesUp(t *testing.T) {
	a := newTestServer(t)
	entered, leave := make(chan struct{}), make(chan struct{})
	a.store.beforePut = func() { close(entered); <-leave }
	done := make(chan struct{})
	go func() {
		defer close(done)
		res, err := a.client.Do(a.request(t.Context(), call{method: "PUT", path: "/v1/links/a", body: jsonLink}))
		if err == nil {
			res.Body.Close()
		}
	}()
	<-entered
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := a.server.Shutdown(ctx); err == nil {
		t.Error("got no error")
	}
	<-done // the client's connection was closed
	close(leave)
}

// A panic affects only its own request.
func TestPanics(t *testing.T) {
	mid := false
	a := newTestServer(t, func(o *options) {
		o.Metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if mid {
				w.Header().Set("Content-Length", "100")
				io.WriteString(w, "half")
			}
			panic("boom")
		})
	})
	a.get("/metrics").want(t, 500, "internal")
	if log := a.log.String(); !strings.Contains(log, "boom") || !strings.Contains(log, "server_test.go") {
		t.Errorf("the log does not tell what happened: %s", log)
	}
	mid = true
	res, err := a.client.Do(a.request(t.Context(), call{method: "GET", path: "/metrics"}))
	if err == nil {
		_, err = io.ReadAll(res.Body)
		res.Body.Close()
	}
	if err == nil {
		t.Error("half an answer was taken for the whole")
	}
	a.get("/livez").want(t, 200, "")
}

// Writes are logged with their caller.
func TestWritesAreLogged(t *testing.T) {
	a := newTestServer(t)
	token := a.token("links:write")
	id := strings.Split(token, "_")[1]
	a.do(call{method: "PUT", path: "/v1/links/mine", body: jsonLink, token: token}).want(t, 201, "")
	a.do(call{method: "PUT", path: "/v1/settings", body: `{}`, token: token}).want(t, 403, "forbidden")
	a.get("/v1/links").want(t, 200, "")
	testwait.True(t, "the requests are logged", func() bool { // the line is logged after the response is sent
		log := a.log.String()
		return strings.Contains(log, "path=/v1/links/mine by="+id+" status=201") && strings.Contains(log, "path=/v1/settings by="+id+" status=403")
	})
	if strings.Contains(a.log.String(), "method=GET") {
		t.Errorf("reads are logged: %s", a.log.String())
	}
}
