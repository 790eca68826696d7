//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"turnout/internal/testwait"
	"turnout/scripts/freeport"
)

// storeURL is the target of the link "a" on a node from startTLSNode.
const storeURL = "https://store.example/a"

// tlsArgs returns the flags for a TLS port with a self-signed certificate, followed by extra.
func tlsArgs(t *testing.T, extra ...string) []string {
	t.Helper()
	cert, key := writeKeyPair(t)
	return append([]string{"--listen-tls", freeport.Address(), "--tls-cert", cert, "--tls-key", key}, extra...)
}

// startTLSNode starts a node with a TLS port and a link "a" to storeURL.
func startTLSNode(t *testing.T, args ...string) *node {
	t.Helper()
	n := startNode(t, tlsArgs(t, args...)...)
	n.putLink("a", storeURL)
	return n
}

// http3Config returns a client configuration for HTTP/3 that accepts any certificate.
func http3Config(host string) *tls.Config {
	return &tls.Config{ServerName: host, InsecureSkipVerify: true, NextProtos: []string{http3.NextProtoH3}}
}

// dialHTTP3 opens a QUIC connection to addr. Keep-alives hold it open until the test ends.
func dialHTTP3(t *testing.T, addr, host string) *quic.Conn {
	t.Helper()
	conn, err := quic.DialAddr(t.Context(), addr, http3Config(host), &quic.Config{KeepAlivePeriod: time.Second})
	try(t, err)
	t.Cleanup(func() { conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "") })
	return conn
}

// wantHTTP3Redirect checks that address redirects to target. It must be called only once per connection.
func wantHTTP3Redirect(t *testing.T, conn *quic.Conn, address, target string) {
	t.Helper()
	client := &http.Client{Transport: new(http3.Transport).NewClientConn(conn), CheckRedirect: visitor.CheckRedirect, Timeout: visitor.Timeout}
	res, err := client.Get(address)
	try(t, err)
	res.Body.Close()
	if got := res.Header.Get("Location"); res.StatusCode != http.StatusFound || got != target {
		t.Errorf("HTTP/3: status %d to %q, want 302 to %q", res.StatusCode, got, target)
	}
}

// altSvc requests the link "a" over TLS on TCP, checks the redirect, and returns its Alt-Svc header.
// It sends a PROXY header if the node requires one.
func (n *node) altSvc() string {
	n.t.Helper()
	client := clientFrom("127.0.0.1")
	if slices.Contains(n.args, "--proxy-protocol") {
		client.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true, DialContext: dialWithProxyHeader}
	}
	res, err := client.Get("https://" + n.tls + "/a")
	try(n.t, err)
	res.Body.Close()
	if got := res.Header.Get("Location"); got != storeURL {
		n.t.Errorf("HTTPS: status %d to %q, want a redirect to %q", res.StatusCode, got, storeURL)
	}
	return res.Header.Get("Alt-Svc")
}

func dialWithProxyHeader(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	if _, err := fmt.Fprint(conn, "PROXY TCP4 198.51.100.1 192.0.2.1 40000 443\r\n"); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func TestHTTP3IsOnByDefault(t *testing.T) {
	n := startTLSNode(t)
	if got, want := n.altSvc(), fmt.Sprintf(`h3=":%s"; ma=86400`, port(n.tls)); got != want {
		t.Errorf("Alt-Svc = %q, want %q", got, want)
	}
	wantHTTP3Redirect(t, dialHTTP3(t, n.tls, "go.example"), "https://go.example/a", storeURL)
	if got := n.ledger().Served; got != 2 {
		t.Errorf("the ledger has %d clicks, want one for each protocol", got)
	}
	n.stop()
}

func TestHTTP3IsOff(t *testing.T) {
	for name, args := range map[string][]string{
		"flag":           {"--http3=false"},
		"proxy protocol": {"--proxy-protocol", "--trusted-proxy", "127.0.0.1"},
	} {
		t.Run(name, func(t *testing.T) {
			n := startTLSNode(t, args...)
			if got := n.altSvc(); got != "" {
				t.Errorf("Alt-Svc = %q, want none", got)
			}
			socket, err := net.ListenPacket("udp", n.tls)
			if err != nil {
				t.Fatalf("the UDP port is not free: %v", err)
			}
			socket.Close()
			n.stop()
		})
	}
}

func TestHTTP3PortInUse(t *testing.T) {
	addr := freeport.Address()
	socket, err := net.ListenPacket("udp", addr)
	try(t, err)
	defer socket.Close()
	n := startTLSNode(t, "--listen-tls", addr)
	if log := n.log.String(); !strings.Contains(log, `"level":"WARN","msg":"can't open the UDP port for HTTP/3`) {
		t.Errorf("the log has no warning about the UDP port:\n%s", log)
	}
	if got := n.altSvc(); got != "" {
		t.Errorf("Alt-Svc = %q, want none", got)
	}
	n.stop()
}

// TestStopWithIdleHTTP3Connection checks that a node neither waits for an idle client to disconnect,
// nor leaves it to find out by a timeout that the connection is gone.
func TestStopWithIdleHTTP3Connection(t *testing.T) {
	n := startTLSNode(t)
	used := dialHTTP3(t, n.tls, "go.example")
	wantHTTP3Redirect(t, used, "https://go.example/a", storeURL)
	// This connection has no HTTP/3 client that would close it in response to GOAWAY.
	silent := dialHTTP3(t, n.tls, "go.example")
	_, err := silent.AcceptUniStream(t.Context()) // the control stream, which shows that the node has accepted it
	try(t, err)

	if err := n.proc.Stop(4 * time.Second); err != nil {
		t.Fatalf("stop: %v\n%s", err, n.log)
	}
	for name, conn := range map[string]*quic.Conn{"used": used, "silent": silent} {
		<-conn.Context().Done() // at the latest after the idle timeout
		cause := context.Cause(conn.Context())
		if closed, ok := errors.AsType[*quic.ApplicationError](cause); !ok || closed.ErrorCode != quic.ApplicationErrorCode(http3.ErrCodeNoError) {
			t.Errorf("the %s connection ended with %q, want H3_NO_ERROR", name, cause)
		}
	}
}

// TestHTTP3ResetAfterACrash checks that the process after a crash sends the stateless reset that the clients of
// the previous one recognize.
func TestHTTP3ResetAfterACrash(t *testing.T) {
	n := startTLSNode(t)
	resetToken := func() []byte {
		conn, err := net.Dial("udp", n.tls)
		try(t, err)
		defer conn.Close()
		try(t, conn.SetDeadline(time.Now().Add(visitor.Timeout)))
		packet := bytes.Repeat([]byte{0x40}, 100) // a short header, with an unknown connection ID
		_, err = conn.Write(packet)
		try(t, err)
		size, err := conn.Read(packet)
		try(t, err)
		return packet[size-16 : size]
	}
	before := resetToken()
	n.kill()
	n.start()
	if after := resetToken(); !bytes.Equal(before, after) {
		t.Errorf("the reset token changed from %x to %x", before, after)
	}
	n.stop()
}

// TestHTTP3EarlyDataTicket brings a node a 0-RTT ticket from another QUIC server, and then one of the
// node's own tickets. The node must serve the visitor both times, and never accept early data.
func TestHTTP3EarlyDataTicket(t *testing.T) {
	config := http3Config("go.example")
	tickets := &ticketCache{ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	config.ClientSessionCache = tickets
	// dial connects to addr, with 0-RTT if the ticket allows it, and waits for a new ticket.
	dial := func(addr string) *quic.Conn {
		t.Helper()
		before := tickets.stored.Load()
		conn, err := quic.DialAddrEarly(t.Context(), addr, config, nil)
		try(t, err)
		t.Cleanup(func() { conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "") })
		testwait.True(t, "the client receives a session ticket", func() bool {
			try(t, context.Cause(conn.Context()))
			return tickets.stored.Load() > before
		})
		return conn
	}

	server := &tls.Config{Certificates: []tls.Certificate{*selfSigned(t)}, NextProtos: config.NextProtos}
	old, err := quic.ListenAddrEarly("127.0.0.1:0", server, &quic.Config{Allow0RTT: true})
	try(t, err)
	defer old.Close()
	dial(old.Addr().String())
	if !dial(old.Addr().String()).ConnectionState().Used0RTT {
		t.Fatal("the old server's tickets do not allow 0-RTT")
	}

	// The client finds its ticket by the server name, so the address may differ.
	n := startTLSNode(t)
	conn := dial(n.tls)
	if _, err := conn.OpenStream(); !errors.Is(err, quic.Err0RTTRejected) {
		t.Fatalf("with the old server's ticket: error %v, want %v", err, quic.Err0RTTRejected)
	}
	conn, err = conn.NextConnection(t.Context())
	try(t, err)
	wantHTTP3Redirect(t, conn, "https://go.example/a", storeURL)

	conn = dial(n.tls)
	if state := conn.ConnectionState(); !state.TLS.DidResume || state.Used0RTT {
		t.Errorf("with the node's ticket: resumed %t, 0-RTT %t; want resumption without 0-RTT", state.TLS.DidResume, state.Used0RTT)
	}
	wantHTTP3Redirect(t, conn, "https://go.example/a", storeURL)
	n.stop()
}

// A ticketCache is a session cache that counts the tickets stored in it.
type ticketCache struct {
	tls.ClientSessionCache
	stored atomic.Int64
}

func (c *ticketCache) Put(key string, session *tls.ClientSessionState) {
	c.ClientSessionCache.Put(key, session)
	if session != nil {
		c.stored.Add(1)
	}
}
