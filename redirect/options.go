package redirect

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"time"

	"turnout/clicklog/click"
	"turnout/raftstore/secret"
	"turnout/raftstore/table"
	"turnout/redirect/fraud"
	"turnout/redirect/visitor"
	"turnout/redirect/visitor/geo"
)

// Lookup finds links. Implementations must not block and must be safe for concurrent use.
type Lookup interface {
	// Find sets m to the link or default target for path on host, and reports whether there is one.
	// It sets m.Settings in either case.
	Find(host, path []byte, m *table.Match) bool

	// Preload announces the likely arguments of upcoming Find calls, so that their data can be
	// prefetched.
	Preload(guesses []table.Hint)

	// FindNear is used when path has no match. It sets m to the link that the visitor probably
	// meant, and reports whether there is one.
	FindNear(host, path []byte, m *table.Match) bool

	// File returns the content that host serves at a reserved path, or "" if there is none.
	File(host, path []byte) string
}

// Appender stores clicks. Implementations must be safe for concurrent use.
type Appender interface {
	// Append stores c and does not retain it. It returns [click.ErrUnsynced] if the click was
	// stored but not synced to disk in time.
	Append(c *click.Click) error
	// CountUnlogged records that n responses were sent without their clicks being stored.
	CountUnlogged(n uint64)
}

// Locator maps IP addresses to locations. Implementations must not block and must be safe for
// concurrent use.
type Locator interface {
	// Locate sets p to the location of a. The address may be invalid.
	Locate(a netip.Addr, p *geo.Place)
}

// Policy specifies the response to a visitor whose click cannot be logged.
type Policy uint8

const (
	PolicyServe  Policy = iota // redirect, and count the click as unlogged
	PolicyRefuse               // respond with 503
)

var policyNames = [...]string{PolicyServe: "serve", PolicyRefuse: "refuse"}

// ParsePolicy returns the [Policy] with the given name.
func ParsePolicy(word string) (Policy, error) {
	for p, name := range policyNames {
		if word == name {
			return Policy(p), nil
		}
	}
	return 0, fmt.Errorf("on log failure %q is not one of %q", word, policyNames)
}

func (p Policy) String() string {
	if int(p) < len(policyNames) {
		return policyNames[p]
	}
	return fmt.Sprintf("unknown(%d)", uint8(p))
}

// Default values of [Options], and fixed limits.
const (
	DefaultReadBufferSize = 16 << 10
	DefaultReadTimeout    = 5 * time.Second
	DefaultWriteTimeout   = 5 * time.Second
	// DefaultIdleTimeout exceeds the 60 seconds that load balancers typically use, so that the load
	// balancer closes an idle connection first.
	DefaultIdleTimeout   = 75 * time.Second
	DefaultMaxConnsPerIP = 512
	DefaultMissBudget    = 1000

	// MaxLocation is the maximum length of a Location header, in bytes. Every stored target fits,
	// so only the visitor's query and headers can cause it to be exceeded.
	MaxLocation = 8 << 10

	// maxConns is the upper bound for the default of MaxConns.
	maxConns = 100_000

	// maxRequestsPerConn limits the requests per connection, so that long-lived connections are
	// rebalanced across nodes.
	maxRequestsPerConn = 10_000

	// maxBody is the smallest body size limit that fasthttp supports. Larger bodies are rejected
	// without being read. configureRequest raises the limit for postbacks and stores.
	maxBody = 1
)

// Options configures a [Server]. The zero value is ready to use.
type Options struct {
	Logger *slog.Logger // if nil, messages are discarded
	// Now returns the time to record for a request. If nil, the time at which the request head was
	// read is used.
	Now func() time.Time

	Policy    Policy
	IPPrivacy visitor.Privacy
	// OwnAddresses lists the operator's own networks. Requests from them are served normally, but
	// their clicks are logged as invalid so that they are not counted.
	OwnAddresses []netip.Prefix

	// DropParameters lists the lower-case names of query parameters to remove from click records.
	DropParameters []string
	// IPHashKey is the key for visitor.Hash until Secrets provides one. It must have at least
	// visitor.MinHashKey bytes.
	IPHashKey []byte

	// Secrets returns the keys shared by the cluster, or nil if there are none yet. It is called
	// for every request. Without keys, clicks have no visitor and ip_key fields.
	Secrets func() *secret.Set

	// IDs generates click IDs. If nil, the IDs are not signed.
	IDs *click.IDs

	// TrustedProxies lists the networks that may supply the visitor's address, in X-Forwarded-For
	// or, if ProxyProtocol is set, in a PROXY header.
	TrustedProxies []netip.Prefix
	// ProxyProtocol requires every connection to start with a PROXY header of version 1 or 2. Only
	// trusted proxies can then connect.
	ProxyProtocol bool

	// Locator provides the location and autonomous system of visitors. If nil, they are unknown.
	Locator Locator
	// CountryHeader optionally names a header, such as CF-IPCountry, in which a trusted proxy sends
	// the visitor's country. It takes precedence over Locator.
	CountryHeader string

	// Fraud scores visits. If nil, all visits are valid.
	Fraud *fraud.Engine
	// Limits enforces the click limits of links. If nil, limits are ignored.
	Limits Limits

	// Broken returns the reason why a target URL is broken, or "" if it is not known to be broken.
	// The prefix url[:host] holds the scheme and host; see [link.Program.Sample]. Broken is called
	// only for links with a fallback URL, and must not block. If nil, no target is considered
	// broken.
	Broken func(url []byte, host int) string

	// Postbacks books the conversions reported at /_/postback. If nil, that path returns 404.
	Postbacks Postbacks

	// PostbackLog, if not nil, receives every postback and its response.
	PostbackLog PostbackLog

	// Stores receives the events that are sent to PathStores. If nil, those paths return 404.
	Stores Stores

	// Site, if not nil, serves the requests for its host instead of the links.
	Site Site

	// Certificates, if not nil, provides the responses to ACME challenges. If TLSPort is set, plain
	// HTTP requests for hosts with an ACME certificate are redirected to HTTPS.
	Certificates *Certificates
	// TLSPort is this server's HTTPS port. It appears in redirects to HTTPS if the visitor used a
	// non-standard HTTP port.
	TLSPort string

	// NoFastPath makes fasthttp serve every connection instead of the event loops in loop_linux.go.
	// The server then has no protection against overload on TCP.
	NoFastPath bool
	// CheapHandshakes lets an overloaded server send visitors from HTTP/3 to TCP, and leave out the
	// post-quantum key exchange.
	CheapHandshakes bool
	// AppendBlocks must be set if the Appender may block. The loops then only admit connections and
	// run their handshakes, and leave every request to fasthttp.
	AppendBlocks bool

	// Ready, if not nil, returns an error when this node should not receive visitors. It is called
	// only for /_/readyz.
	Ready func() error
	// Stale, if not nil, returns an error when the last contact with a leader is older than limit.
	// It is called for /_/readyz?max_stale=.
	Stale func(limit time.Duration) error
	// Stalled, if not nil, reports whether the log has gone unsynced for so long that PolicyRefuse
	// must refuse visitors. Under that policy, it is called for every request.
	Stalled func() bool

	// ReadBufferSize is the maximum size of a request head, in bytes. The default is 16 KiB.
	ReadBufferSize int
	// ReadTimeout limits the time to read a complete request head. The default is 5 seconds.
	ReadTimeout time.Duration
	// WriteTimeout limits the time to write a response. The default is 5 seconds.
	WriteTimeout time.Duration
	// IdleTimeout limits the time to wait for the next request. The default is 75 seconds.
	IdleTimeout time.Duration
	// MaxConns limits the open connections across all listeners. The default is 80% of the file
	// descriptor limit, but at most 100,000.
	MaxConns int
	// MaxConnsPerIP limits the connections per IPv4 address or IPv6 /64. A negative value means no
	// limit. The default is 512, or no limit if there are TrustedProxies.
	MaxConnsPerIP int
	// MissBudget is the number of misses per second that are recorded individually. Further misses
	// are only counted. The default is 1,000. If it is negative, no miss is recorded individually.
	MissBudget int
}

// withDefaults returns o with its defaults filled in.
func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.IDs == nil {
		o.IDs = click.NewIDs(click.IDOptions{})
	}
	o.CountryHeader = strings.ToLower(o.CountryHeader)
	o.ReadBufferSize = orDefault(o.ReadBufferSize, DefaultReadBufferSize)
	o.ReadTimeout = orDefault(o.ReadTimeout, DefaultReadTimeout)
	o.WriteTimeout = orDefault(o.WriteTimeout, DefaultWriteTimeout)
	o.IdleTimeout = orDefault(o.IdleTimeout, DefaultIdleTimeout)
	o.MaxConns = orDefault(o.MaxConns, min(maxConns, fileLimit()/5*4))
	o.MissBudget = orDefault(o.MissBudget, DefaultMissBudget)
	if o.MaxConnsPerIP == 0 && len(o.TrustedProxies) == 0 {
		o.MaxConnsPerIP = DefaultMaxConnsPerIP
	}
	return o
}

func orDefault[T comparable](v, def T) T {
	var zero T
	if v == zero {
		return def
	}
	return v
}

// isFieldName reports whether s is empty or a valid header name.
func isFieldName(s string) bool {
	for i := range len(s) {
		if tokenBytes[s[i]] == 0 {
			return false
		}
	}
	return true
}

// validate returns an error that lists every invalid option.
func (o Options) validate() error {
	var errs []error
	wrong := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	wrong(int(o.Policy) >= len(policyNames), "on log failure %s is not one of %q", o.Policy, policyNames)
	wrong(o.ReadBufferSize < 1<<10, "read buffer size %d is not at least 1024 bytes", o.ReadBufferSize)
	wrong(o.ReadTimeout < 0, "read timeout %v is negative", o.ReadTimeout)
	wrong(o.WriteTimeout < 0, "write timeout %v is negative", o.WriteTimeout)
	wrong(o.IdleTimeout < 0, "idle timeout %v is negative", o.IdleTimeout)
	wrong(o.MaxConns < 0, "connection limit %d is negative", o.MaxConns)
	wrong(o.MissBudget > maxMissBudget, "miss budget %d is more than %d", o.MissBudget, maxMissBudget)
	wrong(o.ProxyProtocol && len(o.TrustedProxies) == 0,
		"PROXY protocol needs a trusted proxy, but none is configured")
	wrong(o.CountryHeader != "" && len(o.TrustedProxies) == 0,
		"country header %q needs a trusted proxy, but none is configured", o.CountryHeader)
	wrong(!isFieldName(o.CountryHeader), "country header %q is not a valid header name", o.CountryHeader)
	for _, p := range o.TrustedProxies {
		wrong(!p.IsValid(), "trusted proxy %v is not a network", p)
	}
	return errors.Join(errs...)
}
