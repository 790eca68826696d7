package geoip

import (
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"turnout/internal/excerpt"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

const (
	// recordName is the name of the record in the store. It is kept among the encrypted records, but
	// isn't secret and is stored in plain text.
	recordName = "geoip"

	checkInterval = 24 * time.Hour
	// After a failure, the delay doubles from firstRetry to maxRetry. That stays far below MaxMind's
	// limit of 30 downloads a day.
	firstRetry = 5 * time.Minute
	maxRetry   = 6 * time.Hour

	// responseTimeout limits the wait for the header of a response.
	responseTimeout = time.Minute
	saveTimeout     = 10 * time.Second
)

// A record describes the cluster's download and the last attempt to update it.
type record struct {
	Hash string `json:"hash,omitempty"` // SHA-256 of the file; empty before the first success
	// Version identifies the file at its provider: DB-IP's URL, or the MD5 hash for MaxMind.
	Version    string    `json:"version,omitempty"`
	Provider   string    `json:"provider,omitempty"`
	Downloaded time.Time `json:"downloaded,omitzero"`

	Settings string    `json:"settings"` // fingerprint of the setting at the last attempt
	Checked  time.Time `json:"checked"`
	Failures int       `json:"failures,omitempty"` // number of consecutive failed attempts
	Error    string    `json:"error,omitempty"`
}

// record returns the cluster's record, or the zero record if there is none.
func (m *Manager) record() (r record) {
	if json.Unmarshal(m.opts.Store.EncryptedRecords()[recordName].Value, &r) != nil || r.Hash != "" && !hashPattern.MatchString(r.Hash) {
		return record{}
	}
	return r
}

// save replaces the cluster's record, or deletes it if r is nil.
func (m *Manager) save(ctx context.Context, r *record) error {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	var value []byte
	if r != nil {
		value, _ = json.Marshal(r) // can't fail for this type
	}
	_, err := m.opts.Store.PutEncrypted(ctx, recordName, value, raftstore.Precondition{})
	return err
}

// nextCheck returns the time of the next request to the provider.
func (r *record) nextCheck() time.Time {
	if r.Failures == 0 {
		return r.Checked.Add(checkInterval)
	}
	return r.Checked.Add(min(firstRetry<<min(r.Failures-1, 10), maxRetry))
}

func fingerprint(settings *link.GeoIP) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%#v", *settings)))
}

// RequestUpdate makes the leader contact the provider now, instead of at the next check.
func (m *Manager) RequestUpdate() { m.updateRequested.Store(true) }

// updateIsDue reports whether the leader must contact the provider.
func (m *Manager) updateIsDue(settings *link.GeoIP) bool {
	r, now := m.record(), m.opts.Now()
	requested := m.updateRequested.Swap(false)
	wrongClock := r.Checked.After(now.Add(checkInterval))
	due := requested || wrongClock || r.Settings != fingerprint(settings) || !now.Before(r.nextCheck())
	if r.Hash == "" || r.Hash == m.current {
		return due
	}
	// This leader lacks the cluster's file. It downloads the file only if no member provides it.
	if m.missingSince.IsZero() {
		m.updateRequested.CompareAndSwap(false, requested)
		return false
	}
	return due || r.Failures == 0 && now.Sub(m.missingSince) >= lostFileTimeout
}

// update contacts the provider, stores a newer database if there is one, and returns the new record.
func (m *Manager) update(ctx context.Context, settings *link.GeoIP) *record {
	r := m.record()
	have := r.Version
	if r.Hash != m.current {
		have = ""
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	download := m.downloadDBIP
	if settings.Provider == link.ProviderMaxMind {
		download = m.downloadMaxMind
	}
	hash, version, err := download(ctx, settings, have)

	if r.Settings != fingerprint(settings) {
		r.Settings, r.Failures = fingerprint(settings), 0
	}
	r.Checked = m.opts.Now().UTC().Truncate(time.Second)
	if err != nil {
		r.Failures, r.Error = r.Failures+1, excerpt.Clip(err.Error(), 500)
		m.failures.Add(1)
		m.opts.Logger.Warn("the country database can't be updated; the previous one stays in use", "error", err, "next_attempt", r.nextCheck())
		return &r
	}
	r.Failures, r.Error = 0, ""
	if hash != "" {
		r.Hash = hash
		r.Version = version
		r.Provider = settings.Provider
		r.Downloaded = r.Checked
		m.opts.Logger.Info("country database downloaded", "provider", settings.Provider, "sha256", hash)
	}
	return &r
}

// downloadDBIP stores this month's database, or last month's if DB-IP hasn't published it yet. It
// returns an empty hash if that is the version have.
func (m *Manager) downloadDBIP(ctx context.Context, settings *link.GeoIP, have string) (hash, version string, err error) {
	now := m.opts.Now().UTC()
	for age := range time.Month(2) {
		month := time.Date(now.Year(), now.Month()-age, 1, 0, 0, 0, 0, time.UTC).Format("2006-01")
		address := fmt.Sprintf("%s/%s-%s.mmdb.gz", cmp.Or(settings.URL, "https://download.db-ip.com/free"), cmp.Or(settings.Edition, "dbip-country-lite"), month)
		if address == have {
			return "", "", nil
		}
		var sums checksums
		if sums, err = m.fetch(ctx, address, nil); err == nil {
			return sums.sha256, address, nil
		}
		if !isMissing(err) {
			break
		}
	}
	return "", "", err
}

// A statusError is the status code of a response that isn't 200.
type statusError int

func (e statusError) Error() string {
	return fmt.Sprintf("status %d %s", int(e), http.StatusText(int(e)))
}

// isMissing reports whether err means that the server has no such file. Object stores respond with
// 403 for that.
func isMissing(err error) bool {
	status, _ := errors.AsType[statusError](err)
	return status == http.StatusNotFound || status == http.StatusForbidden || status == http.StatusGone
}

// httpClient makes the requests to providers.
var httpClient = &http.Client{
	// Without DisableCompression, a mirror's Content-Encoding would unpack the file too early.
	Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, DisableCompression: true,
		TLSHandshakeTimeout: responseTimeout, ResponseHeaderTimeout: responseTimeout,
	},
	CheckRedirect: func(r *http.Request, via []*http.Request) error {
		if link.IsSecureURL(via[0].URL) && !link.IsSecureURL(r.URL) {
			return errors.New("redirected to a URL without https")
		}
		if len(via) >= 10 {
			return errors.New("too many redirects")
		}
		return nil
	},
}

// fetch downloads a compressed database and stores it. credentials may be nil.
func (m *Manager) fetch(ctx context.Context, address string, credentials *url.Userinfo) (sums checksums, err error) {
	err = m.get(ctx, address, credentials, func(resp *http.Response) error {
		content, err := m.decompress(resp.Body)
		if err == nil {
			sums, err = m.store(content, checksums{md5: resp.Header.Get("X-Database-MD5")})
		}
		return err
	})
	return sums, err
}

// decompress returns the content of a gzip file.
func (m *Manager) decompress(file io.Reader) (io.Reader, error) {
	// The compressed size is limited too, because a gzip stream can be endless without producing data.
	content, err := gzip.NewReader(io.LimitReader(file, 2*m.maxSize))
	if err != nil {
		return nil, fmt.Errorf("the response is not a gzip file: %w", err)
	}
	return content, nil
}

// get requests address, and passes the response to read if its status is 200. credentials may be nil.
func (m *Manager) get(ctx context.Context, address string, credentials *url.Userinfo, read func(*http.Response) error) (err error) {
	defer func() {
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			err = urlErr.Err // after a redirect, its URL may contain a signature
		}
		if err != nil {
			withoutQuery, _, _ := strings.Cut(address, "?")
			err = fmt.Errorf("%s: %w", withoutQuery, err)
		}
	}()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", "Turnout/"+m.opts.Version)
	if password, ok := credentials.Password(); ok {
		req.SetBasicAuth(credentials.Username(), password)
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return statusError(resp.StatusCode)
	}
	return read(resp)
}
