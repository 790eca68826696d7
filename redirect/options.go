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

// Lookup finds links. It must answer from memory and be safe for concurrent use.
type Lookup interface {
	// Find sets m to what answers path on host, or reports that nothing does; it
	// then sets m.Settings all the same.
	Find(host, path []byte, m *table.Match) bool

	// Expect is told what Find will probably be asked next, and may get ready for it.
	Expect(guesses []table.Guess)

	// FindNear sets m to the link that was probably meant by a path that leads nowhere, or
	// reports that there is none.
	FindNear(host, path []byte, m *table.Match) bool

	// File returns the text that host answers a reserved path with, or "".
	File(host, path []byte) string
}

// Appender keeps clicks. It must be safe for concurrent use.
type Appender interface {
	// Append keeps c, of which it copies what it needs before it returns. It returns
	// [click.ErrUnsynced] for a click that is kept, but not synced in time.
	Append(c *click.Click) error
	// CountUnlogged is told how many answers go out whose clicks were not kept.
	CountUnlogged(n uint64)
}

// Atlas says where addresses are. It must answer from memory and be safe for
// concurrent use.
type Atlas interface {
	// Locate sets p to what is known of a, which may be invalid.
	Locate(a netip.Addr, p *geo.Place)
}

// Policy says what a visitor gets whose click cannot be kept.
type Policy uint8

const (
	PolicyServe  Policy = iota // the redirect; the click is counted as unlogged
	PolicyRefuse               // 503
)

var policyNames = [...]string{PolicyServe: "serve", PolicyRefuse: "refuse"}

// ParsePolicy reads the word for a [Policy].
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

// Defaults of [Options], and limits that are no options.
const (
	DefaultReadBufferSize = 16 << 10
	DefaultReadTimeout    = 5 * time.Second
	DefaultWriteTimeout   = 5 * time.Second
	DefaultIdleTimeout    = 75 * time.Second // balancers close theirs after 60, and must be the first
	DefaultMaxConnsPerIP  = 512
	DefaultMissBudget     = 1000

	// MaxLocation is the longest Location in bytes. Every target fits, so only the
	// visitor's own query and headers can make one longer.
	MaxLocation = 8 << 10

	// maxConns bounds the default of MaxConns.
	maxConns = 100_000

	// maxRequestsPerConn spreads long-lived connections over nodes again.
	maxRequestsPerConn = 10_000

	// maxBody is the smallest limit that fasthttp takes for one. What exceeds it is
	// refused before it is read; only a postback has a body, which is read here.
	maxBody = 1
)

// Options configure a [Server]. The zero value is ready to use.
type Options struct {
	Logger *slog.Logger     // default: discard
	Now    func() time.Time // the time of a request; default: when its head was read

	Policy    Policy
	IPPrivacy visitor.Privacy
	// OwnAddresses are the operator's. Clicks from there are logged as invalid, so that nobody counts
	// them, and answered like any other.
	OwnAddresses []netip.Prefix

	// DropParameters are names, in lower case, of visitors' parameters that no click has.
	DropParameters []string
	IPHashKey      []byte // for visitor.Hash until there are Secrets, at least visitor.MinHashKey bytes

	// Secrets returns the keys that the nodes share, nil while there are none. It is
	// called for every request. Default: there are none, and clicks have no visitor and
	// no ip_key.
	Secrets func() *secret.Set

	// IDs make the ids of clicks. Default: ids without a signature.
	IDs *click.IDs

	// TrustedProxies may name the visitor whose request they pass on: by X-Forwarded-For, and
	// with ProxyProtocol by that. Default: none.
	TrustedProxies []netip.Prefix
	// ProxyProtocol demands a PROXY header, version 1 or 2, at the beginning of every
	// connection. Only trusted proxies can then connect.
	ProxyProtocol bool

	// Atlas says where visitors are and whose networks they use. Default: unknown.
	Atlas Atlas
	// CountryHeader names a header field in which a trusted proxy says in which
	// country the visitor is, such as CF-IPCountry. It goes before the Atlas. Default:
	// none.
	CountryHeader string

	// Fraud judges visits. Default: all are valid.
	Fraud *fraud.Engine
	// Limits keep count of the clicks of links that may have only so many. Default: links have no
	// limits.
	Limits Limits

	// Broken says why the URL of a target is broken, "" if it is not known to be. The first host
	// bytes are its scheme and host, see Sample of package link. It is only asked for links with a
	// fallback, and answers from memory. Default: nothing is ever broken.
	Broken func(url []byte, host int) string

	// Postbacks book what is reported at /_/postback. Default: that path is answered with 404.
	Postbacks Postbacks

	// PostbackLog gets each of them with its answer. Default: nobody does.
	PostbackLog PostbackLog

	// Certificates answer the challenges of authorities. Where TLSPort is set, they also say for
	// which hosts visitors without TLS are sent there. Default: there are none.
	Certificates *Certificates
	TLSPort      string // of this server, for visitors who name the port of a plain one

	// NoFastPath leaves every request to fasthttp, and must be set if the Appender may wait. Default:
	// plain ones are read and answered without it, which costs less; see loop_linux.go.
	NoFastPath bool

	// Ready returns why this node should get no visitors, or nil. Only /_/readyz calls it.
	// Default: nil.
	Ready func() error
	// Stale returns an error if the last word from a leader is older than limit, for
	// /_/readyz?max_stale=. Default: nil.
	Stale func(limit time.Duration) error
	// Stalled reports that the log has not been synced for so long that
	// PolicyRefuse must not answer. It is called for every request. Default: never.
	Stalled func() bool

	ReadBufferSize int           // bytes; a longer head is 431; default 16 KiB
	ReadTimeout    time.Duration // for the whole of a head; default 5 s
	WriteTimeout   time.Duration // for an answer; default 5 s
	IdleTimeout    time.Duration // between requests; default 75 s
	MaxConns       int           // over all listeners; default 0.8 of the file descriptors, at most 100,000
	MaxConnsPerIP  int           // per IPv4 address or IPv6 /64; negative: no limit; default 512, none with TrustedProxies
	MissBudget     int           // misses per second with a record each; negative: none; default 1,000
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

// isFieldName reports whether s is empty or could name a header field.
func isFieldName(s string) bool {
	for i := range len(s) {
		if tokenBytes[s[i]] == 0 {
			return false
		}
	}
	return true
}

// validate names all that is wrong with o at once.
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
