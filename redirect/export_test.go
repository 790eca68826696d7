package redirect

import (
	"context"
	"crypto/tls"
	"net/netip"
	"testing"
	"time"

	"turnout/internal/retry"
	"turnout/redirect/overload"
)

// SetHeadGrace sets headGrace until the test ends.
func SetHeadGrace(t testing.TB, d time.Duration) {
	before := headGrace
	headGrace = d
	t.Cleanup(func() { headGrace = before })
}

// SetLingerTime sets lingerTime until the test ends.
func SetLingerTime(t testing.TB, d time.Duration) {
	before := lingerTime
	lingerTime = d
	t.Cleanup(func() { lingerTime = before })
}

// Config returns the TLS configuration of a listener that uses c.
func (c *Certificates) Config() *tls.Config { return c.config(func(string) bool { return false }) }

// FasthttpConns returns the number of connections that fasthttp is serving.
func (s *Server) FasthttpConns() int { return int(s.http.GetCurrentConcurrency()) }

// IdleConns returns the number of connections that are idle after a response.
func (s *Server) IdleConns() (n int) {
	s.conns.mu.Lock()
	defer s.conns.mu.Unlock()
	for c := range s.conns.open {
		if c.lastResponse.Load() != 0 && c.state.Load() == connIdle {
			n++
		}
	}
	return n
}

// HasPriority reports whether addr has priority under overload on the port of an open connection.
func (s *Server) HasPriority(addr string) bool {
	s.conns.mu.Lock()
	defer s.conns.mu.Unlock()
	for c := range s.conns.open {
		if c.listener.port.HasPriority(netip.MustParseAddr(addr), time.Now()) {
			return true
		}
	}
	return false
}

// RepairedPath returns the path that repairTarget extracts from raw.
func RepairedPath(raw string) (string, bool) {
	t, ok := repairTarget([]byte(raw))
	return string(t.path), ok
}

// ParsedPath returns the path that parseTarget extracts from raw.
func ParsedPath(raw string) (string, error) {
	t, _, err := parseTarget([]byte(raw), nil)
	return string(t.path), err
}

// ParsePlainHead parses a request head as a loop does.
func ParsePlainHead(b []byte) (size int, target, host, agent []byte) {
	var w plainBuffers
	size = w.parseHead(b, "")
	return size, w.target.raw, w.headers.host, w.headers.userAgent
}

// RawTarget returns the path and query of a request target, repaired if necessary.
func RawTarget(target, host []byte) []byte {
	var r request
	r.parseLocation(target, host)
	return r.target.raw
}

// AppendHash exports appendHash for tests.
var AppendHash = appendHash

// GuessTarget exports guessTarget for tests.
var GuessTarget = guessTarget

// CountControls exports countControls for tests.
var CountControls = countControls

// Overwhelm makes the server believe that it keeps turning visitors away, until ctx is done.
func (s *Server) Overwhelm(ctx context.Context) {
	for port := s.overload.AddPort(overload.HTTPS, nil); retry.Sleep(ctx, 10*time.Millisecond); {
		port.Rejected()
	}
}

// DelayDeadlineChecks keeps the event loops from waking up to check deadlines. It must be called before Serve.
func (s *Server) DelayDeadlineChecks() { s.conns.slack = time.Hour }
