package targetcheck

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"turnout/internal/outbound"
)

const (
	probeTimeout = 10 * time.Second
	maxRedirects = 5
)

// A probeResult describes the outcome of requesting a URL.
type probeResult struct {
	verdict       verdict
	reason        string // human-readable cause, if the verdict is broken
	hostDown      bool   // the whole host is broken, not just this URL
	maybeBotBlock bool   // the failure may affect only bots
	// redirectedTo is the lower-case name of the last host, if the target redirected to another one.
	redirectedTo string
	// responded is true if any server responded, which shows that the local network works.
	responded bool
	// private is true if the host is in a private network that the operator has allowed.
	private bool
}

type verdict uint8

const (
	unknown verdict = iota
	healthy
	broken
)

var verdictNames = [...]string{unknown: "unknown", healthy: "fine", broken: "broken"}

// A prober sends HTTP requests to targets.
type prober struct {
	client    http.Client
	userAgent string
}

func newProber(version string, dialer *outbound.Dialer) *prober {
	return &prober{
		userAgent: "Turnout/" + version + " (+link check)",
		client: http.Client{
			Timeout: probeTimeout,
			Transport: &http.Transport{
				DialContext:            recordFirstAddr(dialer.DialContext),
				DisableKeepAlives:      true,
				MaxResponseHeaderBytes: 64 << 10,
			},
			CheckRedirect: func(next *http.Request, via []*http.Request) error {
				if len(via) > maxRedirects || next.URL.Scheme != "http" && next.URL.Scheme != "https" {
					return http.ErrUseLastResponse // judge the redirect response itself
				}
				return nil
			},
		},
	}
}

// probe requests rawURL, following redirects, and classifies the outcome. It doesn't read the
// response body.
func (p *prober) probe(ctx context.Context, rawURL string) probeResult {
	var first atomic.Value // atomic because a dial may outlive the request
	ctx = context.WithValue(ctx, firstAddrKey{}, &first)
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, rawURL, nil)
	if err != nil {
		return probeResult{}
	}
	r.Header.Set("User-Agent", p.userAgent)
	r.Header.Set("Accept", "*/*")
	var f probeResult
	last := r.URL.String()
	if res, err := p.client.Do(r); err != nil {
		f = classifyError(err, r.URL.Host)
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			last = urlErr.URL
		}
	} else {
		res.Body.Close()
		f, last = classifyStatus(res.StatusCode), res.Request.URL.String()
	}
	if u, err := url.Parse(last); err == nil && !strings.EqualFold(u.Hostname(), r.URL.Hostname()) {
		f.redirectedTo = strings.ToLower(u.Hostname())
	}
	addr, dialed := first.Load().(netip.Addr)
	f.private = dialed && !outbound.IsPublic(addr)
	return f
}

// firstAddrKey is the context key for an [atomic.Value] that receives the first IP address dialed.
type firstAddrKey struct{}

// recordFirstAddr wraps dial so that the first dialed address is stored in the context value for
// firstAddrKey. Package httptrace can't be used for this, because it also reports connections to
// DNS servers.
func recordFirstAddr(dial func(ctx context.Context, network, address string) (net.Conn, error)) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		var addr net.Addr
		if err == nil {
			addr = conn.RemoteAddr()
		} else if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
			addr = op.Addr
		}
		first, wanted := ctx.Value(firstAddrKey{}).(*atomic.Value)
		if tcp, ok := addr.(*net.TCPAddr); ok && wanted {
			first.CompareAndSwap(nil, tcp.AddrPort().Addr())
		}
		return conn, err
	}
}

// classifyStatus returns the result for an HTTP status code.
func classifyStatus(status int) probeResult {
	f := probeResult{verdict: healthy, responded: true}
	switch {
	case status == http.StatusTooManyRequests, status >= 600: // some sites send 999 to bots
		f.verdict = unknown
	case status == http.StatusNotFound, status == http.StatusGone, status >= 500:
		f.verdict, f.reason = broken, fmt.Sprint(status)
		f.maybeBotBlock = status == http.StatusServiceUnavailable
	}
	return f
}

// classifyError returns the result for a request that got no response. host is the host of the
// original request, before any redirects.
func classifyError(err error, host string) probeResult {
	f := probeResult{verdict: broken, hostDown: true}
	certErr, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	_, isWrongHost := errors.AsType[x509.HostnameError](err)
	dns, isDNS := errors.AsType[*net.DNSError](err)
	op, isOp := errors.AsType[*net.OpError](err)
	dialing := isOp && op.Op == "dial"
	urlErr, isURL := errors.AsType[*url.Error](err)
	switch {
	case errors.Is(err, context.Canceled), errors.Is(err, outbound.ErrNotPublic), errors.Is(err, syscall.ENETUNREACH):
		return probeResult{}
	case isInvalid && certErr.Reason == x509.Expired:
		f.reason, f.responded = "its certificate has expired", true
	case isWrongHost:
		f.reason, f.responded = "its certificate is for another name", true
	case isDNS && dns.IsNotFound:
		f.reason = "no such host"
	case isDNS:
		f.reason = "its name can't be resolved"
	case errors.Is(err, syscall.ECONNREFUSED):
		f.reason = "connection refused"
	case isURL && urlErr.Timeout():
		f.reason, f.maybeBotBlock = "no answer in time", !dialing
	case dialing:
		f.reason = "no connection"
	default: // some servers drop the connections of bots
		return probeResult{responded: true}
	}
	if !isURL {
		return f
	}
	if u, err := url.Parse(urlErr.URL); err == nil && !strings.EqualFold(u.Host, host) { // the error occurred after a redirect
		f.reason = "leads to " + u.Host + ": " + f.reason
		f.hostDown = false
		f.responded = true
	}
	return f
}
