//go:build linux

package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"golang.org/x/sys/unix"
)

// browserHeaders are the headers of a navigation in Chrome on Android.
var browserHeaders = [][2]string{
	{"User-Agent", "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Mobile Safari/537.36"},
	{"Accept", "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8"},
	{"Accept-Encoding", "gzip, deflate, br, zstd"},
	{"Accept-Language", "en-US,en;q=0.9"},
	{"Referer", "https://social.example/"},
	{"Sec-Ch-Ua", `"Chromium";v="143", "Not A(Brand";v="24"`},
	{"Sec-Fetch-Mode", "navigate"},
}

// A visitor holds the settings that all simulated visitors share.
type visitor struct {
	addr, protocol, host, path, source string
	client                             string
	status                             int
	quicTenths                         uint
	proxy, classic, resume             bool
	timeout, linger                    time.Duration

	// Set by prepare.
	server  netip.AddrPort
	from    netip.Addr // invalid if source is empty
	request []byte
	tls     *tls.Config // nil for plain HTTP
	quicTLS *tls.Config
}

// A redirect is the result of a successful visit.
type redirect struct {
	location string
	at       time.Time
	resumed  bool
}

func (v *visitor) prepare() (err error) {
	if v.server, err = netip.ParseAddrPort(v.addr); err != nil {
		return fmt.Errorf("-addr %q is not an IP address and port: %w", v.addr, err)
	}
	if v.from, err = netip.ParseAddr(v.source); err != nil && v.source != "" {
		return fmt.Errorf("-source %q is not an IP address: %w", v.source, err)
	}
	v.request = fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: %s\r\n", v.path, v.host)
	for _, h := range browserHeaders {
		v.request = fmt.Appendf(v.request, "%s: %s\r\n", h[0], h[1])
	}
	v.request = append(v.request, "\r\n"...)

	// The servers under test have self-signed certificates.
	v.tls = &tls.Config{ServerName: v.host, InsecureSkipVerify: true, MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"}}
	v.tls.CurvePreferences = []tls.CurveID{tls.X25519MLKEM768, tls.X25519}
	if v.classic {
		v.tls.CurvePreferences = []tls.CurveID{tls.X25519}
	}
	v.tls.ClientSessionCache = discardSessions{}
	if v.resume {
		v.tls.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	}
	v.quicTLS = v.tls.Clone()
	v.quicTLS.NextProtos = []string{http3.NextProtoH3}
	switch v.protocol {
	case "http":
		v.tls = nil
	case "https", "http3":
	default:
		return fmt.Errorf("-protocol %q is not http, https or http3", v.protocol)
	}
	return nil
}

// discardSessions makes the client ask for session tickets, as browsers do, without ever using them.
type discardSessions struct{}

func (discardSessions) Get(string) (*tls.ClientSessionState, bool) { return nil, false }
func (discardSessions) Put(string, *tls.ClientSessionState)        {}

// sourceOf returns the source address of visitor number n, or nil to let the kernel choose.
func (v *visitor) sourceOf(n uint32) net.IP {
	if !v.from.IsValid() && v.server.Addr().Is4() && v.server.Addr().IsLoopback() {
		return net.IPv4(127, 64|byte(n>>16&63), byte(n>>8), byte(n))
	}
	return v.from.AsSlice()
}

// visit runs visitor number n, who arrives at due.
func (v *visitor) visit(n uint32, due time.Time) (redirect, error) {
	ctx, cancel := context.WithDeadline(context.Background(), due.Add(v.timeout))
	defer cancel()
	always := func() bool { return true }
	switch {
	case v.protocol == "http3":
		return v.visitQUIC(ctx, n, always)
	case v.protocol == "https" && uint(n%10) < v.quicTenths:
		return v.race(ctx, n)
	}
	return v.visitTCP(ctx, n, always)
}

// headStart is how long Chromium waits for HTTP/3 before it also tries TCP, if it doesn't know the round-trip time.
const headStart = 300 * time.Millisecond

var errLostRace = errors.New("another connection was faster")

// race tries HTTP/3 and then TCP, and sends the request on the connection that is ready first.
func (v *visitor) race(ctx context.Context, n uint32) (redirect, error) {
	var (
		claimed  atomic.Bool
		overQUIC redirect
		quicErr  error
		done     = make(chan struct{})
	)
	claim := func() bool { return !claimed.Swap(true) }
	go func() {
		defer close(done)
		overQUIC, quicErr = v.visitQUIC(ctx, n, claim)
	}()
	select {
	case <-done:
	case <-time.After(headStart):
	}
	if !claimed.Load() {
		if r, err := v.visitTCP(ctx, n, claim); err == nil {
			return r, nil
		}
	}
	<-done
	return overQUIC, quicErr
}

// visitTCP connects over TCP, and sends the request if claim then returns true.
func (v *visitor) visitTCP(ctx context.Context, n uint32, claim func() bool) (redirect, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: v.sourceOf(n)}, KeepAlive: -1, Control: deferPortChoice}
	conn, err := dialer.DialContext(ctx, "tcp", v.addr)
	if err != nil {
		return redirect{}, err
	}
	defer func() { conn.Close() }()
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return redirect{}, err
	}
	if v.proxy {
		// The default is in 198.18.0.0/15, which is reserved for benchmarks.
		client := cmp.Or(v.client, fmt.Sprintf("198.%d.%d.%d", 18+n>>16&1, byte(n>>8), byte(n)))
		if _, err := fmt.Fprintf(conn, "PROXY TCP4 %s 192.0.2.1 40000 443\r\n", client); err != nil {
			return redirect{}, err
		}
	}
	if v.tls != nil {
		secure := tls.Client(conn, v.tls)
		if err := secure.Handshake(); err != nil {
			return redirect{}, err
		}
		conn = secure
	}
	if !claim() {
		return redirect{}, errLostRace
	}
	if _, err := conn.Write(v.request); err != nil {
		return redirect{}, err
	}
	resp, err := http.ReadResponse(bufio.NewReaderSize(conn, 1024), nil)
	if err != nil {
		return redirect{}, err
	}
	secure, ok := conn.(*tls.Conn)
	return v.finish(resp, ok && secure.ConnectionState().DidResume)
}

// deferPortChoice lets connect choose the source port instead of bind, which is far slower when many
// ports are in use.
func deferPortChoice(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1) // only an optimization
	})
}

// visitQUIC is like visitTCP, for HTTP/3.
func (v *visitor) visitQUIC(ctx context.Context, n uint32, claim func() bool) (redirect, error) {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: v.sourceOf(n)})
	if err != nil {
		return redirect{}, err
	}
	defer socket.Close()
	conn, err := quic.Dial(ctx, socket, net.UDPAddrFromAddrPort(v.server), v.quicTLS, &quic.Config{DisablePathMTUDiscovery: true})
	if err != nil {
		return redirect{}, err
	}
	defer conn.CloseWithError(quic.ApplicationErrorCode(http3.ErrCodeNoError), "")
	if !claim() {
		return redirect{}, errLostRace
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+v.host+v.path, nil)
	if err != nil {
		return redirect{}, err
	}
	for _, h := range browserHeaders {
		req.Header.Set(h[0], h[1])
	}
	resp, err := new(http3.Transport).NewClientConn(conn).RoundTrip(req)
	if err != nil {
		return redirect{}, err
	}
	return v.finish(resp, conn.ConnectionState().TLS.DidResume)
}

// finish checks the response, and then keeps the connection open for v.linger.
func (v *visitor) finish(resp *http.Response, resumed bool) (redirect, error) {
	r := redirect{resp.Header.Get("Location"), time.Now(), resumed}
	if v.status != 0 && resp.StatusCode != v.status {
		return redirect{}, fmt.Errorf("status %d is not %d", resp.StatusCode, v.status)
	}
	if v.status == 0 && (resp.StatusCode/100 != 3 || r.location == "") {
		return redirect{}, fmt.Errorf("status %d is not a redirect", resp.StatusCode)
	}
	time.Sleep(v.linger)
	return r, nil
}
