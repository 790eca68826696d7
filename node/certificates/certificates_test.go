package certificates

import (
	"context"
	"errors"
	"log/slog"
	"math/big"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"crypto/rand"
	"crypto/tls"
	"crypto/x509"

	"golang.org/x/crypto/acme"

	"turnout/node/secrets"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/redirect"
)

// A fakeStore is an in-memory Store.
type fakeStore struct {
	mu       sync.Mutex
	records  map[string]raftstore.EncryptedRecord
	revision uint64
	settings link.Settings
	domains  []raftstore.DomainEntry
	writeErr error // returned by PutEncrypted
}

func (s *fakeStore) Domains() []raftstore.DomainEntry { return s.domains }
func (s *fakeStore) SettingsWithRevision() (link.Settings, uint64) {
	return s.settings, 1
}
func (s *fakeStore) Leader() (raftstore.Member, bool) { return raftstore.Member{ID: "a"}, true }
func (s *fakeStore) Members() []raftstore.Member      { return []raftstore.Member{{ID: "a"}} }

func (s *fakeStore) EncryptedRevision() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.revision
}

func (s *fakeStore) EncryptedRecords() map[string]raftstore.EncryptedRecord {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := map[string]raftstore.EncryptedRecord{}
	for name, r := range s.records {
		all[name] = r
	}
	return all
}

func (s *fakeStore) PutEncrypted(_ context.Context, name string, value []byte, p raftstore.Precondition) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.records[name].Revision; p.IfAbsent && old != 0 || p.IfRevision != 0 && p.IfRevision != old {
		return 0, raftstore.ErrConflict
	}
	if s.writeErr != nil {
		return 0, s.writeErr
	}
	s.revision++
	s.records[name] = raftstore.EncryptedRecord{Value: value, Revision: s.revision}
	return s.revision, nil
}

// newManager returns a manager and the certificates that it publishes. The manager fetches keys
// from other, which may be nil.
func newManager(t *testing.T, s *fakeStore, other *Manager) (*Manager, *redirect.ACMECertificates) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	keys, err := secrets.Open(secrets.Options{
		File: filepath.Join(t.TempDir(), "key"), Store: s, Logger: logger,
		FetchKeys: func(_ context.Context, accept func([][]byte) bool) error {
			if other != nil && accept(other.opts.Keys.Export()) {
				return nil
			}
			return errors.New("nobody has it")
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	published := &redirect.ACMECertificates{}
	return New(Options{
		NodeID: "a", Store: s, Keys: keys, Publish: func(o *redirect.ACMECertificates) { *published = *o }, HTTP: true, TLS: true,
		CurlCommand: func(method, path, _ string) string { return method + " " + path },
		Logger:      logger,
	}), published
}

// enableHTTPS configures automatic certificates for the hosts.
func (s *fakeStore) enableHTTPS(hosts ...string) {
	auto := link.HTTPSAuto
	for _, host := range hosts {
		s.domains = append(s.domains, raftstore.DomainEntry{Host: host, Settings: link.DomainSettings{HTTPS: &auto}})
	}
}

func newStore() *fakeStore { return &fakeStore{records: map[string]raftstore.EncryptedRecord{}} }

// newIssuedDomain returns a domain record with a certificate of the given age and lifetime.
func newIssuedDomain(t *testing.T, host string, age, life time.Duration) *domain {
	t.Helper()
	der, err := newPrivateKey()
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.ParseECPrivateKey(der)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now().Add(-age)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{host}, NotBefore: began, NotAfter: began.Add(life)}
	leaf, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	d := &domain{Chain: [][]byte{leaf}, Key: der}
	if d.certificate, err = parseCertificate(d.Chain, d.Key); err != nil {
		t.Fatal(err)
	}
	return d
}

// Records that aren't related to certificates are ignored without an error.
func TestOtherRecords(t *testing.T) {
	s := newStore()
	m, _ := newManager(t, s, nil)
	var log strings.Builder
	m.opts.Logger = slog.New(slog.NewTextHandler(&log, nil))
	for _, name := range []string{"last-backup", "go.example.com"} {
		if _, err := s.PutEncrypted(t.Context(), name, []byte("as it is"), raftstore.Precondition{}); err != nil {
			t.Fatal(err)
		}
	}
	m.refresh()
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "name=go.example.com") {
		t.Errorf("the log has %q, want one error, of the domain", got)
	}
}

// A certificate saved by one node is served by another once it has fetched the key, which isn't in
// the Raft log.
func TestCertificatesReachOtherNodes(t *testing.T) {
	s := newStore()
	a, _ := newManager(t, s, nil)
	d := newIssuedDomain(t, "go.example.com", 0, time.Hour)
	d.Order = &order{Type: typeHTTP, Token: "token"}
	key, err := newPrivateKey()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.save(t.Context(), accountRecord, 0, &account{Key: key}); err != nil {
		t.Fatal(err)
	}
	if _, err := a.save(t.Context(), "go.example.com", 0, d); err != nil {
		t.Fatal(err)
	}
	for name, r := range s.records {
		if strings.Contains(string(r.Value), string(d.Key)) || strings.Contains(string(r.Value), "token") {
			t.Errorf("the record %q can be read without the key", name)
		}
	}

	b, published := newManager(t, s, a)
	if len(published.Certificates) > 0 {
		t.Error("a node without the key reads certificates")
	}
	if alone, _ := newManager(t, s, nil); alone.Sync(t.Context()) == nil {
		t.Error("Sync succeeds although no member has provided the key")
	}
	if err := b.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	if c := published.Certificates["go.example.com"]; c == nil || !strings.HasPrefix(published.HTTP01["token"], "token.") {
		t.Errorf("published: %+v", published)
	}
	settings := link.Settings{ACME: &link.ACME{ExternalAccount: &link.ExternalAccount{KeyID: "k", HMACKey: "c2VjcmV0"}}}
	if err := a.opts.Keys.EncryptSettings(t.Context(), &settings); err != nil {
		t.Fatal(err)
	}
	external := settings.ACME.ExternalAccount
	if secret, err := b.externalKey(external); strings.Contains(external.HMACKey, "c2VjcmV0") || string(secret) != "secret" {
		t.Errorf("%q is read as %q, %v", external.HMACKey, secret, err)
	}
}

// A new leader that hasn't seen its predecessor's order yet doesn't overwrite it.
func TestSaveDoesNotOverwriteNewerRecord(t *testing.T) {
	s := newStore()
	before, _ := newManager(t, s, nil)
	const host = "go.example.com"
	revision, err := before.save(t.Context(), host, 0, &domain{Order: &order{URL: "https://ca.example/order/1"}})
	if err != nil {
		t.Fatal(err)
	}
	next, _ := newManager(t, s, before)
	if _, err := next.save(t.Context(), host, 0, &domain{Order: &order{}}); !errors.Is(err, raftstore.ErrConflict) || s.records[host].Revision != revision {
		t.Errorf("the order of the leader before is forgotten: %v", err)
	}
}

func TestDue(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	change := func(d *domain, f func(*domain)) *domain { f(d); return d }
	failed := func(next time.Duration, wait bool) func(*domain) {
		return func(d *domain) { d.Failure = &failure{RetryAt: now.Add(next), RateLimited: wait, SettingsRevision: 7} }
	}
	for name, tt := range map[string]struct {
		d        *domain
		revision uint64
		want     bool
	}{
		"nothing is known":                {nil, 7, true},
		"fresh":                           {newIssuedDomain(t, "x", day, 90*day), 7, false},
		"two thirds of its life":          {newIssuedDomain(t, "x", 61*day, 90*day), 7, true},
		"six days, young":                 {newIssuedDomain(t, "x", 3*day, 6*day), 7, false},
		"six days, old":                   {newIssuedDomain(t, "x", 4*day+time.Hour, 6*day), 7, true},
		"the authority wants it back":     {change(newIssuedDomain(t, "x", day, 90*day), func(d *domain) { d.RenewAt = now.Add(-time.Hour) }), 7, true},
		"the authority has time":          {change(newIssuedDomain(t, "x", 61*day, 90*day), func(d *domain) { d.RenewAt = now.Add(day) }), 7, false},
		"the authority asks for too late": {change(newIssuedDomain(t, "x", 61*day, 90*day), func(d *domain) { d.RenewAt = now.Add(60 * day) }), 7, true},
		"an order is under way":           {change(newIssuedDomain(t, "x", day, 90*day), func(d *domain) { d.Order = &order{} }), 7, true},
		"it failed a moment ago":          {change(&domain{}, failed(time.Minute, false)), 7, false},
		"it failed a while ago":           {change(&domain{}, failed(-time.Minute, false)), 7, true},
		"this clock is days behind": {change(&domain{}, func(d *domain) {
			d.Failure = &failure{At: now.Add(48 * time.Hour), RetryAt: now.Add(49 * time.Hour), SettingsRevision: 7}
		}), 7, true},
		"the domain was changed since":      {change(&domain{}, failed(time.Minute, false)), 8, true},
		"likewise, and the authority waits": {change(&domain{}, failed(time.Minute, true)), 8, false},
	} {
		if got := tt.d.due(now, tt.revision, ""); got != tt.want {
			t.Errorf("%s: due is %v", name, got)
		}
	}
}

func TestAnOrderIsGivenUpAfterADay(t *testing.T) {
	now := time.Now()
	if o := (&order{Started: now.Add(-23 * time.Hour)}); o.isStale(now, "") || !o.isStale(now.Add(2*time.Hour), "") || !o.isStale(now, "https://other.example") || (*order)(nil).isStale(now, "") {
		t.Error("an order is given up too early or too late")
	}
}

func TestFailureRemedies(t *testing.T) {
	m, _ := newManager(t, newStore(), nil)
	refused := func(kind string, header http.Header) error {
		return &acme.AuthorizationError{Errors: []error{&acme.Error{StatusCode: 403, ProblemType: "urn:ietf:params:acme:error:" + kind, Detail: "No\nreason", Header: header}}}
	}
	later := http.Header{"Retry-After": {"7200"}}
	for _, tt := range []struct {
		err    error
		action string
		wait   time.Duration
	}{
		{refused("dns", nil), "A and AAAA records of go.example.com", time.Minute},
		{refused("connection", nil), "ports 80 and 443", time.Minute},
		{refused("unauthorized", nil), "another server answers", time.Minute},
		{refused("caa", nil), "CAA", time.Minute},
		{refused("rateLimited", later), "wait", 2 * time.Hour},
		{refused("rateLimited", nil), "wait", time.Hour},
		{&acme.Error{StatusCode: 429, ProblemType: "urn:ietf:params:acme:error:rateLimited", Detail: "Your account is temporarily prevented from requesting " +
			"certificates. Please visit: https://ca.example/sfe/v1/unpause?jwt=a.b-c."}, "then open https://ca.example/sfe/v1/unpause?jwt=a.b-c", time.Hour},
		{&tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.Expired}}, "set the clock of node a", time.Minute},
		{&tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}}, "ca-certificates", time.Minute},
		{errors.New("dial tcp: refused"), "node a can reach the authority", time.Minute},
	} {
		f := m.newFailure(nil, tt.err, "go.example.com", 1)
		if !strings.Contains(f.Action, tt.action) || strings.Contains(f.Problem, "\n") || f.RetryAt.Sub(f.At).Round(time.Minute) != tt.wait {
			t.Errorf("%v: %+v", tt.err, f)
		}
	}
	first := m.newFailure(nil, refused("dns", nil), "go.example.com", 1)
	if again := m.newFailure(first, refused("dns", nil), "go.example.com", 1); again.Attempts != 2 || again.RetryAt.Sub(again.At).Round(time.Minute) != 5*time.Minute {
		t.Errorf("the second failure: %+v", again)
	}
}

func TestStatusNamesWhatIsMissing(t *testing.T) {
	s := newStore()
	s.enableHTTPS("go.example.com", "*.example.com")
	m, _ := newManager(t, s, nil)
	if w := m.Warnings(); len(w) != 1 || !strings.Contains(w[0], "accept them: PATCH /v1/settings") {
		t.Errorf("before the terms are accepted: %q", w)
	}
	s.settings.ACME = &link.ACME{AcceptTerms: true}
	if w := m.Warnings(); len(w) != 1 || !strings.Contains(w[0], "certificate of *.example.com") || !strings.Contains(w[0], "--dns-command") {
		t.Errorf("a wildcard without a program for DNS: %q", w)
	}
}

// A leader without a DNS command doesn't order wildcard certificates. Nodes that have one report
// the leader's problem, and order immediately when they become the leader.
func TestAllNodesReportMissingDNSCommand(t *testing.T) {
	s := newStore()
	a := startFakeAuthority(t, s)
	s.enableHTTPS("*.example.com")
	leader, _ := newManager(t, s, nil)
	runSchedule(t, leader)
	revision := s.revision
	runSchedule(t, leader)
	if s.revision != revision {
		t.Error("the leader writes the same again")
	}
	other, _ := newManager(t, s, leader)
	other.opts.DNSCommand = "/bin/false"
	if err := other.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	if w := other.Warnings(); len(w) != 1 || !strings.Contains(w[0], "give node a, the leader, the start option --dns-command") || strings.Contains(w[0], "next try") {
		t.Errorf("%q", w)
	}
	runSchedule(t, other)
	if a.called("order") != 1 {
		t.Errorf("the next leader orders %d times", a.called("order"))
	}
}

func TestStatusReportsExpiringCertificates(t *testing.T) {
	const day = 24 * time.Hour
	s := newStore()
	s.enableHTTPS("go.example.com")
	s.settings.ACME = &link.ACME{AcceptTerms: true}
	m, _ := newManager(t, s, nil)
	var revision uint64
	for age, want := range map[time.Duration]int{70 * day: 0, 76 * day: 1, 91 * day: 1} {
		var err error
		if revision, err = m.save(t.Context(), "go.example.com", revision, newIssuedDomain(t, "go.example.com", age, 90*day)); err != nil {
			t.Fatal(err)
		}
		if w := m.Warnings(); len(w) != want || want == 1 && !strings.Contains(w[0], "it has not been renewed, and expires at 20") {
			t.Errorf("after %s: %q", age, w)
		}
	}
}

// A delay imposed by the CA still applies after the settings change, and remains in the status.
func TestStatusReportsRateLimit(t *testing.T) {
	s := newStore()
	s.enableHTTPS("go.example.com")
	s.settings.ACME = &link.ACME{AcceptTerms: true, Directory: "https://ca.example/dir"}
	m, _ := newManager(t, s, nil)
	now := time.Now()
	d := &domain{Failure: &failure{Problem: "too many", At: now, RetryAt: now.Add(time.Hour), RateLimited: true, SettingsRevision: 7, Directory: "https://ca.example/dir"}}
	if _, err := m.save(t.Context(), "go.example.com", 0, d); err != nil {
		t.Fatal(err)
	}
	if w := m.Warnings(); len(w) != 1 || !strings.Contains(w[0], "too many") {
		t.Errorf("%q", w)
	}
	s.settings.ACME.Directory = "https://other.example/dir"
	if w := m.Warnings(); len(w) != 0 {
		t.Errorf("at another authority: %q", w)
	}
}

func TestPartnerPageGetsCertificate(t *testing.T) {
	const host = "partners.example.com"
	s := newStore()
	m, _ := newManager(t, s, nil)
	check := func(when string, want bool) {
		t.Helper()
		if got := slices.ContainsFunc(m.wantedDomains(), func(e raftstore.DomainEntry) bool { return e.Host == host }); got != want {
			t.Errorf("%s, a certificate is wanted: %t, want %t", when, got, want)
		}
	}
	m.opts.TLS, s.settings.PartnerPageHost, s.settings.ACME = true, host, nil
	check("before the terms are accepted", false)
	s.settings.ACME = &link.ACME{AcceptTerms: true}
	check("after they are accepted", true)
	m.opts.TLS = false
	check("without a TLS port", false)
	m.opts.TLS, s.domains = true, []raftstore.DomainEntry{{Host: host, Settings: link.DomainSettings{HTTPS: new(link.HTTPSOff)}}}
	check("with https off", false)
	s.domains = nil
	s.enableHTTPS("*.example.com")
	check("with a wildcard certificate", false)
}
