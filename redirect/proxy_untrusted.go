package redirect

import (
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"turnout/redirect/fraud"
	"turnout/redirect/visitor"
)

// cloudflare lists Cloudflare's networks, as published at www.cloudflare.com/ips.
var cloudflare = []string{
	"173.245.48.0/20", "103.21.244.0/22", "103.22.200.0/22", "103.31.4.0/22", "141.101.64.0/18", "108.162.192.0/18", "190.93.240.0/20",
	"188.114.96.0/20", "197.234.240.0/22", "198.41.128.0/17", "162.158.0.0/15", "104.16.0.0/13", "104.24.0.0/14", "172.64.0.0/13",
	"131.0.72.0/22", "2400:cb00::/32", "2606:4700::/32", "2803:f800::/32", "2405:b500::/32", "2405:8100::/32", "2a06:98c0::/29", "2c0f:f248::/32",
}

// trustedProxySetting returns the configuration line that trusts the proxy at address a. If the
// address belongs to a known CDN, the line lists all networks of that CDN.
func trustedProxySetting(a netip.Addr) string {
	networks := []string{a.String()}
	for _, n := range cloudflare {
		if netip.MustParsePrefix(n).Contains(a) {
			networks = cloudflare
		}
	}
	return `trusted-proxy = ["` + strings.Join(networks, `", "`) + `"]`
}

// isRelay reports whether client claims to forward a request from another public address. CDNs do
// that, even in front of the operator's own proxy, whereas visitors' local proxies forward private
// addresses.
func isRelay(client netip.Addr, forwarded [][]byte) bool {
	if len(forwarded) == 0 {
		return false
	}
	first, ok := visitor.FirstForwarded(forwarded[0])
	return ok && first != client && !fraud.IsInternal(first)
}

// An untrustedProxy tracks requests forwarded by proxies that are not trusted. Such a proxy is
// recorded as the visitor, although it may serve many visitors.
type untrustedProxy struct {
	mu          sync.Mutex
	warnedAt    time.Time
	all, merged uint64 // the results of metrics.totals at warnedAt

	// sender is the proxy that sent most of these requests, found with the Boyer-Moore majority
	// vote. A load balancer outvotes visitors' local proxies.
	sender netip.Addr
	votes  int
}

// maxVotes caps the vote count, so that a new majority takes over within this many requests.
const maxVotes = 1000

// vote counts a request from sender.
func (p *untrustedProxy) vote(sender netip.Addr) {
	if !p.mu.TryLock() {
		return // a sample is enough, and visitors must not wait for the lock
	}
	defer p.mu.Unlock()
	switch {
	case sender == p.sender:
		p.votes = min(p.votes+1, maxVotes)
	case p.votes == 0:
		p.sender, p.votes = sender, 1
	default:
		p.votes--
	}
}

// The operator is warned if at least minMerged requests come through untrusted proxies and they
// make up at least 1/mergedRatio of all requests. Smaller numbers may be due to visitors' local
// proxies.
const (
	mergedRatio = 10
	minMerged   = 20
)

// warnProxyVisitor counts a request in which an untrusted proxy is recorded as the visitor. It
// periodically logs a warning with the setting needed to trust the proxy.
func (s *Server) warnProxyVisitor(c *conn, r *request) {
	c.shard.merged.Add(1)
	s.untrusted.vote(r.client)
	if !s.forwardWarning.allow(r.now.UnixNano(), forwardWarningInterval) {
		return
	}
	s.untrusted.mu.Lock()
	s.untrusted.warnedAt = r.now
	s.untrusted.all, s.untrusted.merged = s.metrics.totals()
	s.untrusted.mu.Unlock()
	s.options.Logger.Warn("a request was passed on by a proxy that is not trusted: "+
		"the proxy counts as the visitor; if it is your balancer or CDN, add it to the node's start option --trusted-proxy",
		"sender", r.client.String(), "setting", trustedProxySetting(r.client), "quiet", forwardWarningInterval)
}

// Warning returns advice for the operator if many requests come through an untrusted proxy, and ""
// otherwise.
func (s *Server) Warning(now time.Time) string {
	proxy := &s.untrusted
	proxy.mu.Lock()
	defer proxy.mu.Unlock()
	if now.Sub(proxy.warnedAt) > forwardWarningInterval {
		return ""
	}
	all, merged := s.metrics.totals()
	all, merged = all-proxy.all, merged-proxy.merged
	if merged < minMerged || merged < all/mergedRatio {
		return ""
	}
	return fmt.Sprintf("%d of %d requests came through a proxy that counts as one visitor: if it is your balancer or CDN, "+
		"add %s to the configuration of this node, and restart it", merged, all, trustedProxySetting(proxy.sender))
}
