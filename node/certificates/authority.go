package certificates

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/crypto/acme"

	"turnout/raftstore/link"
)

const (
	requestTimeout = 30 * time.Second

	// defaultARIInterval is how often a certificate's renewal information is fetched if the CA
	// sends no Retry-After header. The header's value is clamped to the range from minARIInterval
	// to maxARIInterval.
	defaultARIInterval = 6 * time.Hour
	minARIInterval     = time.Minute
	maxARIInterval     = 24 * time.Hour

	// maxSkew is how far the local clock may differ from the CA's. Beyond that, the CA's clock is
	// used.
	maxSkew = time.Minute
)

// now returns the current time, corrected to the CA's clock if the local clock is off by more than
// maxSkew. With a wrong clock, the manager would either keep renewing every certificate or let them
// all expire.
func (m *Manager) now() time.Time {
	now := time.Now()
	if skew := time.Duration(m.skew.Load()); skew.Abs() > maxSkew {
		return now.Add(skew)
	}
	return now
}

// RoundTrip implements [http.RoundTripper] for requests to the CA. It measures the clock skew from
// the Date header of each response.
func (m *Manager) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if at, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		m.skew.Store(int64(time.Until(at)))
	}
	return res, nil
}

func (m *Manager) httpClient() *http.Client {
	return &http.Client{Transport: m, Timeout: requestTimeout}
}

// retryBackoff implements [acme.Client.RetryBackoff]. It retries transient failures up to three
// times. It doesn't retry a request that was rate-limited or has a Retry-After header. Instead, the
// manager reports the failure to the operator and tries again at the time that the CA specifies.
func retryBackoff(n int, _ *http.Request, res *http.Response) time.Duration {
	if res.StatusCode == http.StatusTooManyRequests || res.StatusCode >= 500 && res.Header.Get("Retry-After") != "" || n > 3 {
		return 0
	}
	return time.Duration(n) * time.Second / 2
}

// acmeClient returns a client for the cluster's account at the configured CA, registering the
// account if necessary. If that fails, it records the failure and returns errAccount until the next
// attempt is due.
func (m *Manager) acmeClient(ctx context.Context) (*acme.Client, error) {
	m.accountMu.Lock()
	defer m.accountMu.Unlock()
	settings, revision := m.opts.Store.SettingsWithRevision()
	authority := settings.ACMESettings()
	a := m.state.Load().account
	if a != nil && a.Failure.blocksRetry(m.now(), revision, authority.Directory) {
		return nil, errAccount
	}
	client, err := m.prepareAccount(ctx, a, &authority)
	if err == nil || !isReportable(ctx, err) {
		return client, err
	}
	a = m.state.Load().account
	if a == nil { // not even the account key could be saved
		return nil, err
	}
	failed := *a
	failed.Failure = m.newFailure(a.Failure, err, "", revision)
	m.opts.Logger.Warn("can't get an account from the certificate authority", "problem", failed.Failure.Problem, "action", failed.Failure.Action, "next", failed.Failure.RetryAt)
	if _, err := m.save(ctx, accountRecord, a.revision, &failed); err != nil {
		return nil, err
	}
	return nil, errAccount
}

// errAccount indicates that the account is unavailable. The cause is stored in the account record.
var errAccount = errors.New("there is no account at the authority")

// prepareAccount returns a client for the account a. It creates a new account if a is nil or
// belongs to a different CA, and registers the account if it is new or its settings have changed.
// The caller must hold m.accountMu.
func (m *Manager) prepareAccount(ctx context.Context, a *account, authority *link.ACME) (*acme.Client, error) {
	if a == nil || a.Directory != authority.Directory {
		key, err := newPrivateKey()
		if err != nil {
			return nil, err
		}
		fresh := &account{Directory: authority.Directory, Key: key}
		var revision uint64
		if a != nil {
			revision = a.revision
		}
		// Save the key before registering it, so that the next leader registers the same account.
		if fresh.revision, err = m.save(ctx, accountRecord, revision, fresh); err != nil {
			return nil, err
		}
		a = fresh
	}
	key, err := x509.ParseECPrivateKey(a.Key)
	if err != nil {
		return nil, err
	}
	external := ""
	if authority.ExternalAccount != nil {
		external = authority.ExternalAccount.KeyID
	}
	id := string(a.Key) + a.URL
	if m.client == nil || m.clientID != id {
		m.client = &acme.Client{
			Key: key, DirectoryURL: a.Directory, KID: acme.KeyID(a.URL),
			HTTPClient: m.httpClient(), RetryBackoff: retryBackoff, UserAgent: "turnout/" + m.opts.Version,
		}
		m.clientID = id
	}
	if a.URL != "" && a.Contact == authority.Contact && a.ExternalKeyID == external && a.Failure == nil {
		return m.client, nil
	}
	return m.client, m.register(ctx, a, authority, external)
}

// register creates or updates the account at the CA, and saves the result.
func (m *Manager) register(ctx context.Context, a *account, authority *link.ACME, external string) error {
	acct := &acme.Account{Contact: []string{}}
	if authority.Contact != "" {
		acct.Contact = []string{"mailto:" + authority.Contact}
	}
	var err error
	if a.URL != "" && a.ExternalKeyID == external {
		// Client.UpdateReg omits an empty list, which the CA takes to mean "no change".
		_, err = post(ctx, m.client, a.URL, map[string]any{"contact": acct.Contact})
	} else {
		if e := authority.ExternalAccount; e != nil {
			secret, err := m.externalKey(e)
			if err != nil {
				// Don't wrap err: it may be secrets.ErrMissingKey, which would keep the failure from
				// being reported.
				return fmt.Errorf("%w: %v", errExternalKey, err)
			}
			acct.ExternalAccountBinding = &acme.ExternalAccountBinding{KID: e.KeyID, Key: secret}
		}
		if _, err = m.client.Discover(ctx); err == nil {
			_, err = m.client.Register(ctx, acct, acme.AcceptTOS)
		}
	}
	if err != nil && !errors.Is(err, acme.ErrAccountAlreadyExists) {
		return err
	}
	registered := *a
	registered.URL = string(m.client.KID)
	registered.Contact = authority.Contact
	registered.ExternalKeyID = external
	registered.Failure = nil
	m.clientID = string(registered.Key) + registered.URL
	_, err = m.save(ctx, accountRecord, a.revision, &registered)
	return err
}

// resetAccount marks the account as unregistered after the CA has reported that it doesn't exist.
// The next order registers it again.
func (m *Manager) resetAccount(ctx context.Context) {
	m.accountMu.Lock()
	defer m.accountMu.Unlock()
	if a := m.state.Load().account; a != nil {
		reset := *a
		reset.URL = ""
		// If saving fails, the next failed order resets the account again.
		_, _ = m.save(ctx, accountRecord, a.revision, &reset)
	}
}

var errExternalKey = errors.New("the secret of the external account can't be read")

// A renewalInfo is an ACME Renewal Information (ARI) response, as defined in RFC 9773.
type renewalInfo struct {
	Window struct {
		Start time.Time `json:"start"`
		End   time.Time `json:"end"`
	} `json:"suggestedWindow"`
	Explanation string `json:"explanationURL"`
}

// checkRenewalInfo fetches the CA's suggested renewal window for a domain's certificate. If the
// window has changed, it picks a random renewal time within the window and saves it. It returns the
// delay until the next check.
func (m *Manager) checkRenewalInfo(ctx context.Context, host string) (delay time.Duration, err error) {
	d := m.state.Load().domains[host]
	// There is no certificate, or the operator has already requested a renewal.
	if d == nil || d.certificate == nil || !d.RenewAt.IsZero() && d.WindowEnd.IsZero() {
		return defaultARIInterval, nil
	}
	if m.now().After(d.certificate.Leaf.NotAfter) { // RFC 9773, section 4.3
		return defaultARIInterval, nil
	}
	settings, _ := m.opts.Store.SettingsWithRevision()
	url, err := m.renewalInfoURL(ctx, settings.ACMESettings().Directory)
	if err != nil || url == "" {
		return defaultARIInterval, err
	}
	var info renewalInfo
	delay, err = m.getJSON(ctx, url+"/"+certificateID(d.certificate.Leaf), &info)
	window := info.Window
	if err != nil || !window.End.After(window.Start) || window.End.Equal(d.WindowEnd) {
		return delay, err
	}
	next := d.clone()
	next.WindowEnd, next.Explanation = window.End, info.Explanation
	next.RenewAt = window.Start.Add(rand.N(window.End.Sub(window.Start)))
	_, err = m.save(ctx, host, d.revision, next)
	return delay, err
}

// renewalInfoURL returns the base URL of renewal information at the CA with the given directory, or
// "" if the CA doesn't support ARI.
func (m *Manager) renewalInfoURL(ctx context.Context, directoryURL string) (string, error) {
	var directory struct {
		RenewalInfo string `json:"renewalInfo"`
	}
	_, err := m.getJSON(ctx, directoryURL, &directory)
	return directory.RenewalInfo, err
}

// certificateID returns the identifier of a certificate in ARI.
func certificateID(leaf *x509.Certificate) string {
	serial := leaf.SerialNumber.Bytes()
	if len(serial) == 0 || serial[0] >= 0x80 {
		serial = append([]byte{0}, serial...) // DER needs a leading zero to keep the integer positive
	}
	return base64.RawURLEncoding.EncodeToString(leaf.AuthorityKeyId) + "." + base64.RawURLEncoding.EncodeToString(serial)
}

// getJSON fetches a public JSON resource from the CA and decodes it into v. It returns the delay
// before the resource should be fetched again, even on error.
func (m *Manager) getJSON(ctx context.Context, url string, v any) (delay time.Duration, err error) {
	delay = defaultARIInterval
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return delay, err
	}
	res, err := m.httpClient().Do(r)
	if err != nil {
		return delay, err
	}
	defer res.Body.Close()
	if after, err := strconv.Atoi(res.Header.Get("Retry-After")); err == nil {
		delay = min(max(time.Duration(after)*time.Second, minARIInterval), maxARIInterval)
	}
	if res.StatusCode != http.StatusOK {
		return delay, fmt.Errorf("GET %s: %s", url, res.Status)
	}
	return delay, json.NewDecoder(io.LimitReader(res.Body, maxResponse)).Decode(v)
}

// externalKey returns the HMAC key of an external account, decrypting it if necessary.
func (m *Manager) externalKey(e *link.ExternalAccount) ([]byte, error) {
	if !strings.HasPrefix(e.HMACKey, link.EncryptedSecret) {
		return e.Key()
	}
	plain, err := m.opts.Keys.DecryptSetting(e.HMACKey)
	if err != nil {
		return nil, err
	}
	return (&link.ExternalAccount{HMACKey: plain}).Key()
}
