package redirect

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/internal/filewatch"
)

// A CertificatePair holds the paths of the PEM files with a certificate chain and its private key.
type CertificatePair struct {
	Cert, Key string
}

// CertificateOptions configures [Certificates].
type CertificateOptions struct {
	// Pairs lists the certificates to load. The first pair is used for clients that send no known
	// server name.
	Pairs []CertificatePair
	// Port is the value of the "port" label in metrics. The default is "visitors".
	Port string
	// Poll is how often the files are checked for changes. The default is 5 seconds. A negative
	// value disables polling.
	Poll   time.Duration
	Logger *slog.Logger // if nil, messages are discarded
}

// Certificates holds the certificates of a TLS listener and reloads them when their files change.
// If a changed file is invalid, the previous certificate stays in use. Certificates implements
// [prometheus.Collector] and is safe for concurrent use.
type Certificates struct {
	logger   *slog.Logger
	current  atomic.Pointer[certificateSet]
	acme     atomic.Pointer[ACMECertificates] // nil until SetACME is called
	failures atomic.Uint64

	descNotAfter, descFailures *prometheus.Desc

	mu    sync.Mutex // guards pairs
	pairs []*pairFiles

	stop func() // stops polling the files
}

// pairFiles is a certificate pair together with the state of its files.
type pairFiles struct {
	CertificatePair
	seen   filewatch.Snapshot // state of the files at the last load attempt
	loaded *tls.Certificate   // result of the last successful load
}

// OpenCertificates loads all pairs and watches their files until Close is called. It returns an
// error if any pair is invalid.
func OpenCertificates(o CertificateOptions) (*Certificates, error) {
	port := prometheus.Labels{"port": cmp.Or(o.Port, "visitors")}
	c := &Certificates{
		logger: o.Logger,
		descNotAfter: prometheus.NewDesc("turnout_redirect_certificate_not_after_timestamp_seconds",
			"Unix time when a TLS port's certificate expires.", []string{"file"}, port),
		descFailures: prometheus.NewDesc("turnout_redirect_certificate_reload_failures_total",
			"Changed certificate files that could not be used.", nil, port),
	}
	if c.logger == nil {
		c.logger = slog.New(slog.DiscardHandler)
	}
	var errs []error
	for _, p := range o.Pairs {
		f := &pairFiles{CertificatePair: p}
		c.pairs = append(c.pairs, f)
		errs = append(errs, f.load())
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("open certificates: %w", err)
	}
	c.publishLocked()
	c.stop = filewatch.Poll(o.Poll, func() { _ = c.refresh(false) }) // refresh logs its errors
	return c, nil
}

// Close stops watching the files. The certificates remain usable.
func (c *Certificates) Close() error {
	c.stop()
	return nil
}

// Reload loads all pairs again, even if their files appear unchanged. It returns the errors of all
// pairs that could not be loaded.
func (c *Certificates) Reload() error { return c.refresh(true) }

// refresh loads the pairs whose files have changed, or every pair if all is set, and publishes the
// result. An error is logged once per change of the files.
func (c *Certificates) refresh(all bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var errs []error
	for _, p := range c.pairs {
		if !all && p.seen.Equal(p.look()) {
			continue
		}
		if err := p.load(); err != nil {
			c.failures.Add(1)
			c.logger.Error("a new certificate can't be used; the old one stays in use", "cert", p.Cert, "error", err)
			errs = append(errs, err)
			continue
		}
		c.logger.Info("certificate loaded", "cert", p.Cert, "names", p.loaded.Leaf.DNSNames, "not_after", p.loaded.Leaf.NotAfter)
	}
	c.publishLocked()
	return errors.Join(errs...)
}

func (p *pairFiles) look() filewatch.Snapshot { return filewatch.Stat(p.Cert, p.Key) }

// load reads the pair's files. On error, it keeps the previous certificate.
func (p *pairFiles) load() error {
	p.seen = p.look()
	pair, err := tls.LoadX509KeyPair(p.Cert, p.Key)
	if err != nil {
		return fmt.Errorf("load certificate %s with key %s: %w", p.Cert, p.Key, err)
	}
	p.loaded = &pair
	return nil
}

// A certificateSet is an immutable snapshot of the loaded certificates.
type certificateSet struct {
	all    []*tls.Certificate
	byName map[string][]*tls.Certificate // by lower-case DNS name; "*.example.com" for wildcards
}

func (c *Certificates) publishLocked() {
	set := &certificateSet{byName: make(map[string][]*tls.Certificate)}
	for _, p := range c.pairs {
		set.all = append(set.all, p.loaded)
		for _, name := range p.loaded.Leaf.DNSNames {
			name = strings.ToLower(name)
			set.byName[name] = append(set.byName[name], p.loaded)
		}
	}
	c.current.Store(set)
}

// Choose returns the certificate for a client, for use as [tls.Config.GetCertificate]. In order of
// preference, it returns an exact match from the files, a wildcard match from the files, an ACME
// certificate, or the first certificate from the files. A valid certificate is always preferred to
// an expired one. If several match, such as an ECDSA and an RSA certificate, Choose returns the
// first one supported by the client.
func (c *Certificates) Choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	set := c.current.Load()
	name := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	if len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == alpnACME {
		return c.tlsALPN01(name)
	}
	now := time.Now()
	cert := set.choose(hello, name, now)
	if expired(cert, now) {
		if issued := c.acme.Load().certificate([]byte(name), now); cert == nil || !expired(issued, now) {
			cert = issued
		}
	}
	if cert != nil {
		return cert, nil
	}
	if len(set.all) == 0 {
		return nil, errNoCertificate
	}
	return set.all[0], nil
}

// choose returns the best certificate for a name, or nil.
func (s *certificateSet) choose(hello *tls.ClientHelloInfo, name string, now time.Time) (best *tls.Certificate) {
	candidates := s.byName[name]
	if _, parent, ok := strings.Cut(name, "."); ok {
		candidates = slices.Concat(candidates, s.byName["*."+parent])
	}
	if len(candidates) == 1 {
		return candidates[0]
	}
	for _, cert := range candidates {
		switch {
		case hello.SupportsCertificate(cert) != nil:
		case !expired(cert, now):
			return cert
		case best == nil:
			best = cert
		}
	}
	if best == nil && len(candidates) > 0 {
		return candidates[0]
	}
	return best
}

// expired reports whether cert is nil or has expired.
func expired(cert *tls.Certificate, now time.Time) bool {
	return cert == nil || now.After(cert.Leaf.NotAfter)
}

// extensionEarlyData is the TLS extension with which a client announces 0-RTT data (RFC 8446).
const extensionEarlyData = 42

// config returns the TLS configuration of a listener. cheap reports whether a handshake for a server name
// should use X25519 alone.
func (c *Certificates) config(cheap func(name string) bool) *tls.Config {
	config := &tls.Config{
		GetCertificate: c.Choose,
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"http/1.1", "http/1.0", alpnACME},
	}
	// A browser may hold a session ticket that allows 0-RTT, issued by a server or CDN that this
	// node has replaced. Package tls fails such a handshake with an alert, and the visitor gets an
	// error page. If the server chooses TLS 1.2 instead, browsers retry without the ticket (RFC
	// 8446, appendix D.3).
	tls12 := config.Clone()
	tls12.MaxVersion = tls.VersionTLS12
	// A ticket adds 5% to a browser's handshake, and few visitors come back to use it. Clients without
	// ML-KEM keep their tickets, which save a round trip with TLS 1.2.
	browser := config.Clone()
	browser.SessionTicketsDisabled = true
	classic := browser.Clone()
	classic.CurvePreferences = []tls.CurveID{tls.X25519} // Browsers send a key share for it, too.
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case slices.Contains(hello.Extensions, extensionEarlyData):
			return tls12, nil
		case !slices.Contains(hello.SupportedCurves, tls.X25519MLKEM768):
			return nil, nil
		case cheap(hello.ServerName) && slices.Contains(hello.SupportedCurves, tls.X25519):
			return classic, nil
		}
		return browser, nil
	}
	return config
}

// Describe implements [prometheus.Collector].
func (c *Certificates) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.descNotAfter
	ch <- c.descFailures
}

// Collect implements [prometheus.Collector].
func (c *Certificates) Collect(ch chan<- prometheus.Metric) {
	c.mu.Lock()
	ends := make(map[string]time.Time, len(c.pairs))
	for _, p := range c.pairs {
		ends[p.Cert] = p.loaded.Leaf.NotAfter
	}
	c.mu.Unlock()
	for file, end := range ends {
		ch <- prometheus.MustNewConstMetric(c.descNotAfter, prometheus.GaugeValue, float64(end.Unix()), file)
	}
	ch <- prometheus.MustNewConstMetric(c.descFailures, prometheus.CounterValue, float64(c.failures.Load()))
}
