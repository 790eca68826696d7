// Package config loads and validates a node's settings. They come from command-line flags,
// environment variables and a TOML file, in that order of precedence.
package config

import (
	"net/netip"
	"time"

	"github.com/spf13/pflag"

	"turnout/redirect"
)

// Options are the settings of a node. Each field is named after its flag and documented by the
// flag's help text in [Options.Register]. After the flags are parsed, call [Options.Load] and then
// [Options.Check].
type Options struct {
	config string

	Listen          string
	ListenTLS       string
	HTTP3           bool
	tlsCert         []string
	tlsKey          []string
	DNSCommand      string
	trustedProxy    []string
	ownAddress      []string
	ProxyProtocol   bool
	FastPath        bool
	CheapHandshakes bool
	GeoIP           string
	ASN             string
	CountryHeader   string

	Admin     string
	AdminCert string
	AdminKey  string
	AdminTLS  string

	AdminTokenFile string
	adminToken     string // from the environment

	clusterOptions
	peerOptions

	DataDir string
	NodeID  string

	sink           []string
	clickSync      string
	RingDir        string
	clickKeep      string
	clickDisk      string
	reportDisk     string
	OnLogFailure   string
	IPPrivacy      string
	DropParameters []string

	BackupTo      string
	backupEvery   string
	BackupKeep    int
	BackupReports bool

	DrainDelay  time.Duration
	StopTimeout time.Duration
	LogFormat   string
	LogLevel    string

	// DemoClock is the clock for the changes and sales of "turnout demo". No flag, variable or file sets
	// it, so it is nil for every other node.
	DemoClock func() time.Time

	InTerminal bool // a person reads the log as it is written, and it isn't stored

	Tuning  Tuning
	Parsed  Parsed
	sources map[string]string // source of each flag that wasn't set on the command line
}

// Parsed holds the settings that need more parsing than the flag package provides. It is set by
// [Options.Check].
type Parsed struct {
	TrustedProxies []netip.Prefix
	OwnAddresses   []netip.Prefix
	AdminTokens    []string // from the environment
	Sinks          []Sink
	SyncAlways     bool          // whether --click-sync is "always"
	SyncInterval   time.Duration // unused if SyncAlways is set
	ClickKeep      time.Duration
	// ClickDisk is the size limit of the click log in bytes. If it is 0, the limit is half of the
	// space that was free at the first start.
	ClickDisk   int64
	ReportDisk  int64 // size limit of the column files in bytes, or 0 for the default
	BackupEvery time.Duration
}

// A Sink is the parsed value of a --sink flag: a name and the URL that clicks are shipped to.
type Sink struct{ Name, URL string }

// Register defines the flags of the serve command in f.
func (o *Options) Register(f *pflag.FlagSet) {
	f.StringVar(&o.config, "config", "", "TOML `file` with settings named like these flags")
	f.StringVar(&o.Listen, "listen", ":8080", "`address` for visitors and load balancers, plain HTTP")
	f.StringVar(&o.ListenTLS, "listen-tls", "", "`address` for visitors over TLS, with certificates from --tls-cert and automatic ones, see docs/https.md")
	f.BoolVar(&o.HTTP3, "http3", true, "also serve HTTP/3 on the UDP port of --listen-tls; has no effect with --proxy-protocol")
	f.StringArrayVar(&o.tlsCert, "tls-cert", nil, "PEM `file` with a certificate and its chain; repeatable, chosen by server name, reloaded when it changes")
	f.StringArrayVar(&o.tlsKey, "tls-key", nil, "PEM `file` with the key of the --tls-cert in the same position")
	f.StringVar(&o.DNSCommand, "dns-command", "", "`program` that sets DNS records, for certificates of domains such as *.example.com, see docs/https.md")
	f.StringArrayVar(&o.trustedProxy, "trusted-proxy", nil, "`CIDR` of proxies whose X-Forwarded-For or PROXY header is trusted; repeatable")
	f.StringArrayVar(&o.ownAddress, "own-address", nil, "`CIDR` of your own network: clicks from there are logged as invalid and not counted; repeatable")
	f.BoolVar(&o.ProxyProtocol, "proxy-protocol", false, "expect a PROXY header, version 1 or 2, on every visitor's connection; needs --trusted-proxy")
	f.BoolVar(&o.CheapHandshakes, "cheap-handshakes", true, "while overloaded, send visitors from HTTP/3 to TCP, and leave out the post-quantum key exchange on hosts where no one signs in")
	f.BoolVar(&o.FastPath, "fast-path", true, "serve TCP connections in event loops, which are faster and handle overload (Linux only); false uses the full HTTP server for all")
	f.StringVar(&o.GeoIP, "geoip", "", "mmdb `file` that maps addresses to countries, and optionally regions and cities; reloaded when it changes (default: the cluster's download, or the bundled database)")
	f.StringVar(&o.ASN, "asn", "", "mmdb `file` that maps addresses to networks (autonomous systems); reloaded when it changes")
	f.StringVar(&o.CountryHeader, "country-header", "", "`name` of the header with the visitor's country from trusted proxies, such as CF-IPCountry; overrides --geoip")
	f.StringVar(&o.Admin, "admin", "127.0.0.1:8081", "`address` of the admin API: host:port or unix:/path; needs --admin-cert and --admin-key if it isn't on loopback")
	f.StringVar(&o.AdminCert, "admin-cert", "", "PEM `file` with the admin API's certificate and its chain; reloaded when it changes")
	f.StringVar(&o.AdminKey, "admin-key", "", "PEM `file` with the key of --admin-cert")
	f.StringVar(&o.AdminTLS, "admin-tls", "", "another `address` of the admin API, for other machines, over TLS with the visitors' certificates")
	f.StringVar(&o.AdminTokenFile, "admin-token-file", "", "`file` with tokens that allow everything, one per line, reloaded when it changes; or put a token into TURNOUT_ADMIN_TOKEN")
	o.clusterOptions.register(f)
	o.peerOptions.register(f)
	f.StringVar(&o.DataDir, "data-dir", "turnout-data", "`directory` for this node's data; if other users can read it, like the root of a volume, its subdirectory turnout")
	f.StringVar(&o.NodeID, "node-id", "", "permanent `name` of this node; with --peers, its ID also has a suffix for each data directory (default: generated on the first start)")
	f.StringArrayVar(&o.sink, "sink", nil, "`NAME=URL` to ship clicks to, with the scheme file, http(s), kafka, amqp(s), nats, tls or s3, see docs/sinks.md; NAME defaults to the scheme; repeatable")
	f.StringVar(&o.clickSync, "click-sync", "200ms", "how often to sync clicks to disk, a `duration`, or \"always\" to sync before each response")
	f.StringVar(&o.RingDir, "ring-dir", "", "`directory` on a tmpfs that outlives the process, to buffer clicks for the disk (default: /dev/shm; none as process 1 of a container)")
	f.StringVar(&o.clickKeep, "click-keep", "7d", "how long to keep clicks on this node, within --click-disk, a `duration` such as 36h or 7d")
	f.StringVar(&o.clickDisk, "click-disk", "", "maximum `size` of the click log, such as 20GiB (default: half of what is free at the first start)")
	f.StringVar(&o.reportDisk, "report-disk", "", "maximum `size` of the click data for reports, such as 20GiB (default: a fifth of the disk)")
	f.StringVar(&o.OnLogFailure, "on-log-failure", "serve", "what to do when a click can't be logged: `serve` (redirect and count it as unlogged) or refuse (503)")
	f.StringVar(&o.IPPrivacy, "ip-privacy", "truncate", "how to store visitors' addresses in clicks: `truncate` (to /24 or /48), full, hash or none")
	f.StringArrayVar(&o.DropParameters, "drop-parameter", nil, "`name` of a visitor's parameter to keep out of clicks, such as email; repeatable")
	f.StringVar(&o.BackupTo, "backup-to", "", "`directory` or s3://BUCKET/PREFIX (see docs/sinks.md) for scheduled backups; set it on all nodes, and the leader makes them")
	f.StringVar(&o.backupEvery, "backup-every", "1d", "time between backups, a `duration` such as 6h or 1d")
	f.IntVar(&o.BackupKeep, "backup-keep", 7, "`number` of scheduled backups to keep")
	f.BoolVar(&o.BackupReports, "backup-reports", true, "include the data for reports, stats and attribution in scheduled backups; only what has changed is stored again")
	f.DurationVar(&o.DrainDelay, "drain-delay", 5*time.Second, "how long to keep answering after reporting \"not ready\", so that load balancers notice")
	f.DurationVar(&o.StopTimeout, "stop-timeout", 30*time.Second, "maximum time for a clean shutdown, including the drain delay")
	f.StringVar(&o.LogFormat, "log-format", "text", "format of the log on standard error: `text` or json")
	f.StringVar(&o.LogLevel, "log-level", "info", "lowest level to log: debug, `info`, warn or error")
}

// CertificatePairs pairs each --tls-cert with the --tls-key in the same position.
func (o *Options) CertificatePairs() []redirect.CertificatePair {
	pairs := make([]redirect.CertificatePair, len(o.tlsCert))
	for i := range pairs {
		pairs[i] = redirect.CertificatePair{Cert: o.tlsCert[i], Key: o.tlsKey[i]}
	}
	return pairs
}
