package certificates

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"turnout/raftstore"
	"turnout/raftstore/link"
)

// A fakeAuthority implements ACME up to the creation of an order, and counts requests.
type fakeAuthority struct {
	mu             sync.Mutex
	calls          map[string]int // by first path element
	rejectAccounts bool
	renewal        string // body of the renewal information response
	unavailable    bool   // respond to orders with 503 and Retry-After
	refuseReplaces bool
	staleNonces    int      // number of orders to refuse because of their nonce
	payloads       []string // of signed requests
}

func startFakeAuthority(t *testing.T, s *fakeStore) *fakeAuthority {
	t.Helper()
	a := &fakeAuthority{calls: map[string]int{}}
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	s.settings.ACME = &link.ACME{AcceptTerms: true, Directory: server.URL + "/directory"}
	return a
}

func (a *fakeAuthority) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	path, _, _ := strings.Cut(r.URL.Path[1:], "/")
	a.calls[path]++
	base := "http://" + r.Host
	w.Header().Set("Replay-Nonce", "nonce")
	answer := func(status int, v any) {
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(v)
	}
	var signed struct{ Payload string }
	json.NewDecoder(r.Body).Decode(&signed)
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	if len(payload) > 0 {
		a.payloads = append(a.payloads, string(payload))
	}
	switch path {
	case "directory":
		answer(200, map[string]string{"newNonce": base + "/nonce", "newAccount": base + "/account", "newOrder": base + "/order", "renewalInfo": base + "/renewal"})
	case "account":
		if a.rejectAccounts {
			answer(403, map[string]string{"type": "urn:ietf:params:acme:error:unauthorized", "detail": "not you"})
			return
		}
		if r.URL.Path == "/account/1" {
			answer(200, map[string]string{"status": "valid"})
			return
		}
		w.Header().Set("Location", base+"/account/1")
		answer(201, map[string]string{"status": "valid"})
	case "order":
		switch {
		case a.staleNonces > 0:
			a.staleNonces--
			answer(400, map[string]string{"type": "urn:ietf:params:acme:error:badNonce"})
			return
		case a.unavailable:
			w.Header().Set("Retry-After", "600")
			answer(503, map[string]string{"type": "urn:ietf:params:acme:error:serverInternal", "detail": "busy"})
			return
		case a.refuseReplaces && strings.Contains(string(payload), "replaces"):
			answer(409, map[string]string{"type": "urn:ietf:params:acme:error:alreadyReplaced"})
			return
		}
		w.Header().Set("Location", base+"/order/1")
		answer(201, map[string]any{"status": "pending", "authorizations": []string{base + "/authorization"}})
	case "renewal":
		w.Write([]byte(a.renewal))
	}
}

func (a *fakeAuthority) called(path string) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.calls[path]
}

func (a *fakeAuthority) lastPayload() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.payloads[len(a.payloads)-1]
}

func TestRenewalNamesTheReplacedCertificate(t *testing.T) {
	const host, ordinary = "go.example.com", `{"identifiers":[{"type":"dns","value":"go.example.com"}]`
	for refused, want := range map[bool]string{false: ordinary + `,"replaces":".AQ"}`, true: ordinary + "}"} {
		s := newStore()
		a := startFakeAuthority(t, s)
		a.refuseReplaces, a.staleNonces = refused, 1
		m, _ := newManager(t, s, nil)
		client, err := m.acmeClient(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		o, err := m.requestOrder(t.Context(), client, host, newIssuedDomain(t, host, time.Hour, 2*time.Hour))
		if err != nil || !strings.HasSuffix(o.URI, "/order/1") || len(o.AuthzURLs) != 1 {
			t.Fatalf("refused=%v: order %+v, error %v", refused, o, err)
		}
		if got := a.lastPayload(); got != want {
			t.Errorf("refused=%v: the last order is %s, want %s", refused, got, want)
		}
	}
}

func TestUnavailableAuthorityIsAskedOnce(t *testing.T) {
	s := newStore()
	a := startFakeAuthority(t, s)
	a.unavailable = true
	s.enableHTTPS("go.example.com")
	m, _ := newManager(t, s, nil)
	runSchedule(t, m)
	f := m.state.Load().domains["go.example.com"].Failure
	if a.called("order") != 1 || f.RetryAt.Sub(f.At).Round(time.Minute) != 10*time.Minute {
		t.Errorf("%d orders, and the failure %+v; want one order and a retry after 10 minutes", a.called("order"), f)
	}
}

func TestContactIsRemoved(t *testing.T) {
	s := newStore()
	a := startFakeAuthority(t, s)
	m, _ := newManager(t, s, nil)
	for _, contact := range []string{"ops@example.com", ""} {
		s.settings.ACME.Contact = contact
		if _, err := m.acmeClient(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if got := a.lastPayload(); got != `{"contact":[]}` {
		t.Errorf("the last request is %s, want an empty list of contacts", got)
	}
}

func TestNoRenewalInfoForAnExpiredCertificate(t *testing.T) {
	const host = "go.example.com"
	s := newStore()
	a := startFakeAuthority(t, s)
	m, _ := newManager(t, s, nil)
	if _, err := m.save(t.Context(), host, 0, newIssuedDomain(t, host, 2*time.Hour, time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := m.checkRenewalInfo(t.Context(), host); err != nil || a.called("renewal") != 0 {
		t.Errorf("%d requests for renewal information, error %v", a.called("renewal"), err)
	}
}

// A CA that requests the immediate renewal of every certificate doesn't cause an order loop.
func TestEarlyRenewalDoesNotLoop(t *testing.T) {
	s := newStore()
	a := startFakeAuthority(t, s)
	a.renewal = `{"suggestedWindow":{"start":"2020-01-01T00:00:00Z","end":"2020-01-02T00:00:00Z"}}`
	m, _ := newManager(t, s, nil)
	const host = "go.example.com"
	s.enableHTTPS(host)
	const day = 24 * time.Hour

	// serve stores next as the domain's certificate and fetches its renewal information.
	serve := func(next *domain) *domain {
		t.Helper()
		if _, err := m.save(t.Context(), host, s.records[host].Revision, next); err != nil {
			t.Fatal(err)
		}
		if _, err := m.checkRenewalInfo(t.Context(), host); err != nil {
			t.Fatal(err)
		}
		return m.state.Load().domains[host]
	}
	now := time.Now()
	first := serve(newIssuedDomain(t, host, 10*day, 90*day))
	if !first.due(now, 1, "") {
		t.Error("an authority that wants a certificate back is not heard")
	}
	fresh := newIssuedDomain(t, host, 0, 90*day)
	second := serve(first.replacedBy(fresh.Chain, fresh.Key, now))
	if second.due(now.Add(day), 1, "") || !second.due(now.Add(3*day), 1, "") {
		t.Errorf("the certificate after that is due at %s", second.renewalTime())
	}
	if _, err := m.Renew(t.Context(), host); err != nil {
		t.Fatal(err)
	}
	if !m.state.Load().domains[host].due(time.Now(), 1, "") {
		t.Error("an operator who wants another certificate is not heard")
	}
	third := serve(second.replacedBy(fresh.Chain, fresh.Key, now.Add(70*day)))
	if !third.due(now, 1, "") {
		t.Error("an authority is not heard after a renewal in time")
	}
}

// runSchedule calls m.schedule and waits for the jobs that it starts.
func runSchedule(t *testing.T, m *Manager) {
	t.Helper()
	var wg sync.WaitGroup
	m.schedule(t.Context(), &wg)
	wg.Wait()
}

// A rejected account registration isn't retried before its delay has passed.
func TestRejectedAccountBacksOff(t *testing.T) {
	s := newStore()
	a := startFakeAuthority(t, s)
	a.rejectAccounts = true
	s.enableHTTPS("a.example.com", "b.example.com", "c.example.com")
	m, _ := newManager(t, s, nil)
	runSchedule(t, m)
	before := a.called("directory")
	for range 10 {
		runSchedule(t, m)
	}
	if a.called("account") != 1 || a.called("directory") != before {
		t.Errorf("%d calls for an account, and %d more for the directory", a.called("account"), a.called("directory")-before)
	}
	if w := m.Warnings(); len(w) != 1 || !strings.Contains(w[0], "certificates of a.example.com and 2 more: the authority says: not you") {
		t.Errorf("warnings: %q", w)
	}

	a.rejectAccounts = false
	if _, err := m.Renew(t.Context(), "b.example.com"); err != nil {
		t.Fatal(err)
	}
	runSchedule(t, m)
	if a.called("account") != 2 || a.called("order") != 3 {
		t.Errorf("an operator who wants to try again causes %d calls for an account and %d orders", a.called("account")-1, a.called("order"))
	}
	if _, err := m.Renew(t.Context(), "d.example.com"); !errors.Is(err, raftstore.ErrNotFound) {
		t.Errorf("a domain that wants no certificate: %v", err)
	}
}

// No order is created while records can't be saved, as on a full disk.
func TestNoOrderThatCannotBeSaved(t *testing.T) {
	s := newStore()
	a := startFakeAuthority(t, s)
	m, _ := newManager(t, s, nil)
	client, err := m.acmeClient(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.writeErr = errors.New("no room")
	if err := m.order(t.Context(), client, "go.example.com"); !errors.Is(err, s.writeErr) || a.called("order") != 0 {
		t.Errorf("%d orders, and %v", a.called("order"), err)
	}
}

// A failure at one CA doesn't delay the first attempt at another.
func TestAnotherAuthorityIsTriedAtOnce(t *testing.T) {
	s := newStore()
	s.enableHTTPS("go.example.com")
	first := startFakeAuthority(t, s)
	first.rejectAccounts = true
	m, _ := newManager(t, s, nil)
	runSchedule(t, m)
	second := startFakeAuthority(t, s)
	runSchedule(t, m)
	if first.called("account") != 1 || second.called("order") != 1 {
		t.Fatalf("%d calls for an account at the first authority, %d orders at the second", first.called("account"), second.called("order"))
	}
	third := startFakeAuthority(t, s)
	runSchedule(t, m)
	if third.called("order") != 1 {
		t.Errorf("%d orders at the third authority", third.called("order"))
	}
}

// After a restore, the external account's secret can't be decrypted, and the operator gets a
// warning.
func TestSecretOfALostKey(t *testing.T) {
	before, _ := newManager(t, newStore(), nil)
	s := newStore()
	s.enableHTTPS("go.example.com")
	startFakeAuthority(t, s)
	s.settings.ACME.ExternalAccount = &link.ExternalAccount{KeyID: "k", HMACKey: "c2VjcmV0"}
	if err := before.opts.Keys.EncryptSettings(t.Context(), &s.settings); err != nil {
		t.Fatal(err)
	}
	m, _ := newManager(t, s, nil)
	if _, err := m.acmeClient(t.Context()); !errors.Is(err, errAccount) {
		t.Error(err)
	}
	if w := m.Warnings(); len(w) != 1 || !strings.Contains(w[0], "set acme.external_account in the settings again") {
		t.Errorf("warnings: %q", w)
	}
}
