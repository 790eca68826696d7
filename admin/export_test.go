package admin

import (
	"io"
	"net/http"
	"net/netip"
	"time"

	"turnout/admin/importer"
	"turnout/api"
)

// RouteInfo exposes a route to the tests.
type RouteInfo struct {
	Method, Pattern string
	Scopes          []api.Scope
	Open, TakesBody bool
	Query           []string
}

// Routes returns all routes.
func Routes() []RouteInfo {
	var out []RouteInfo
	for i := range routes {
		t := &routes[i]
		out = append(out, RouteInfo{t.method, t.pattern, t.scopes, t.public, t.body != noBody, t.parameters()})
	}
	return out
}

// FindRoute returns the pattern that matches r and the value of its wildcard.
func FindRoute(r *http.Request) (pattern, param string, err error) {
	t, param, err := findRoute(r)
	if err != nil {
		return "", "", err
	}
	return t.pattern, param, nil
}

// OpenAPI is the embedded openapi.yaml.
var OpenAPI = openapiYAML

// ParseObject exposes parseObject, returning the raw values as strings.
func ParseObject(b []byte) (map[string]string, error) {
	o, err := parseObject(b)
	out := map[string]string{}
	for k, v := range o {
		out[k] = string(v)
	}
	return out, err
}

// MergePatch exposes mergePatch.
func MergePatch(target, patch []byte) ([]byte, error) { return mergePatch(target, patch) }

// Limits exposed to the tests.
const (
	BodyLimit  = bodyLimit
	MaxListed  = api.MaxListed
	BatchLinks = importer.MaxBatchLinks
)

// LimitSpools limits spooled bodies to most bytes, and makes s call free to get the free disk
// space.
func LimitSpools(s *Server, most int64, free func() uint64) {
	s.spools.maxBody = most
	s.spools.space = func(string) (uint64, uint64, error) { return free(), 1 << 40, nil }
}

// SetImportWait sets how long an import waits for the previous one.
func SetImportWait(s *Server, d time.Duration) { s.importWait.Store(int64(d)) }

// Disk space constants exposed to the tests.
const (
	ReservedSpace      = reservedSpace
	SpaceCheckInterval = spaceCheckInterval
)

// MaxThrottledClients exposes maxThrottledClients.
const MaxThrottledClients = maxThrottledClients

// ThrottleSizeAfter returns the size of an authThrottle after failures from n different addresses.
func ThrottleSizeAfter(n int, now time.Time) int {
	var f authThrottle
	for i := range n {
		addr := netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
		f.add(netip.PrefixFrom(addr, 32), now)
	}
	return len(f.clearAt)
}

// ParsePrincipal parses a principal and encodes it again.
func ParsePrincipal(text string) (again string, ok bool) {
	p, ok := parsePrincipal(text)
	return p.String(), ok
}

// CopyLines exposes copyLines.
func CopyLines(to io.Writer, from io.Reader) error { return copyLines(to, from) }

// ServedByLeader reports whether requests for a route are forwarded to the leader.
func ServedByLeader(method, pattern string) bool {
	for i := range routes {
		if t := &routes[i]; t.method == method && t.pattern == pattern {
			return t.leader
		}
	}
	return false
}

// MaxLineSize exposes maxLineSize.
const MaxLineSize = maxLineSize
