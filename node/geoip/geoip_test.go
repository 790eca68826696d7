package geoip

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/redirect/visitor/geo"
	"turnout/redirect/visitor/geo/geotest"
)

const (
	december = "/dbip-country-lite-2026-12.mmdb.gz"
	january  = "/dbip-country-lite-2027-01.mmdb.gz"
	maxMind  = "/geoip/databases/GeoLite2-Country/update"
)

func database(t *testing.T, field mmdbtype.String, value mmdbtype.DataType) []byte {
	return geotest.Build(t, mmdbwriter.Options{BuildEpoch: 1}, map[string]mmdbtype.DataType{"192.0.2.0/24": mmdbtype.Map{field: value}})
}

func countries(t *testing.T, code string) []byte {
	return database(t, "country_code", mmdbtype.String(code))
}

func compress(b []byte) []byte {
	var out bytes.Buffer
	z := gzip.NewWriter(&out)
	z.Write(b)
	z.Close()
	return out.Bytes()
}

func writeFile(t *testing.T, path string, content []byte) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

// A cluster is a replicated store, a provider, and nodes whose steps the test runs one at a time.
type cluster struct {
	t        *testing.T
	dir      string
	bundled  string
	now      time.Time
	leader   string
	nodes    map[string]*Manager
	settings *link.GeoIP
	records  map[string]raftstore.EncryptedRecord
	writeErr error

	url      string
	mu       sync.Mutex
	handlers map[string]http.HandlerFunc
	requests []string
}

// newCluster returns a cluster that is set up for DB-IP, with a bundled database that reports AQ.
func newCluster(t *testing.T) *cluster {
	c := &cluster{
		t: t, dir: t.TempDir(), now: time.Date(2027, 1, 1, 3, 0, 0, 0, time.UTC), leader: "a",
		nodes: map[string]*Manager{}, records: map[string]raftstore.EncryptedRecord{}, handlers: map[string]http.HandlerFunc{},
	}
	c.bundled = writeFile(t, filepath.Join(c.dir, "country.mmdb"), countries(t, "AQ"))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.requests = append(c.requests, r.URL.Path)
		if h := c.handlers[r.URL.Path]; h != nil {
			h(w, r)
			return
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(server.Close)
	c.url, c.settings = server.URL, &link.GeoIP{Provider: link.ProviderDBIP, URL: server.URL}
	return c
}

func (c *cluster) Settings() link.Settings { return link.Settings{GeoIP: c.settings} }

func (c *cluster) EncryptedRecords() map[string]raftstore.EncryptedRecord { return c.records }

func (c *cluster) PutEncrypted(_ context.Context, name string, value []byte, _ raftstore.Precondition) (uint64, error) {
	if c.writeErr == nil {
		c.records[name] = raftstore.EncryptedRecord{Value: value}
	}
	return 0, c.writeErr
}

func (c *cluster) handle(path string, h http.HandlerFunc) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handlers[path] = h
}

func (c *cluster) publish(path string, body []byte) {
	c.handle(path, func(w http.ResponseWriter, _ *http.Request) { w.Write(body) })
}

// start opens the node id. own is the file of --geoip, if any.
func (c *cluster) start(id, own string) *Manager {
	databases, err := geo.Open(geo.Options{Places: own, AllowEmpty: true, Poll: -1})
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[id] = Open(Options{
		Dir: filepath.Join(c.dir, id), Databases: databases, Fixed: own != "", Bundled: c.bundled, Store: c,
		IsLeader: func() bool { return c.leader == id },
		Decrypt:  func(text string) (string, error) { return strings.TrimPrefix(text, link.EncryptedSecret), nil },
		Peers: func() (ids []string) {
			for other := range c.nodes {
				if other != id {
					ids = append(ids, other)
				}
			}
			return ids
		},
		Call: func(_ context.Context, node, path string) (*http.Response, error) {
			w := httptest.NewRecorder()
			c.nodes[node].ServeHTTP(w, httptest.NewRequest("POST", path, nil))
			return w.Result(), nil
		},
		Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return c.now },
	})
	return c.nodes[id]
}

// step advances the clock, runs two steps of m, and checks the requests that the provider has received.
func (c *cluster) step(m *Manager, after time.Duration, requests ...string) {
	c.t.Helper()
	c.now = c.now.Add(after)
	m.step(c.t.Context())
	m.step(c.t.Context())
	c.mu.Lock()
	defer c.mu.Unlock()
	if diff := cmp.Diff(requests, c.requests); diff != "" {
		c.t.Errorf("requests (-want +got):\n%s", diff)
	}
	c.requests = nil
}

// want checks the country that m finds, and a part of its warning.
func (c *cluster) want(m *Manager, country, warning string) {
	c.t.Helper()
	var p geo.Place
	m.opts.Databases.Locate(netip.MustParseAddr("192.0.2.1"), &p)
	if p.Country != country {
		c.t.Errorf("country %q, want %q", p.Country, country)
	}
	if got := m.Warning(); (got == "") != (warning == "") || !strings.Contains(got, warning) {
		c.t.Errorf("warning %q, want %q", got, warning)
	}
}

func (c *cluster) wantFiles(m *Manager, want int) {
	c.t.Helper()
	if files, _ := os.ReadDir(m.opts.Dir); len(files) != want {
		c.t.Errorf("stored files %v, want %d", files, want)
	}
}

func TestNothingIsFetchedWithoutTheSetting(t *testing.T) {
	c := newCluster(t)
	c.settings = nil
	a := c.start("a", "")
	a.RequestUpdate()
	c.step(a, checkInterval)
	c.want(a, "AQ", "")
	if s := a.Status(); s.Source != sourceBundled || s.Credit == nil || *s.Credit != creditDBIP || s.Update != nil {
		t.Errorf("status %+v, want the bundled database with its credit", s)
	}

	writeFile(t, c.bundled, []byte("damaged"))
	a = c.start("a", "")
	c.want(a, "", "")
	if s := a.Status(); s.Source != sourceNone || s.Credit != nil {
		t.Errorf("status %+v, want no database", s)
	}
}

func TestBundledDatabaseIsFoundFromTheExecutable(t *testing.T) {
	for _, place := range []string{"bin/country.mmdb", "share/turnout/country.mmdb"} {
		dir, err := filepath.EvalSymlinks(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		want, symlink := writeFile(t, filepath.Join(dir, place), nil), filepath.Join(t.TempDir(), "turnout")
		if err := os.Symlink(writeFile(t, filepath.Join(dir, "bin/turnout"), nil), symlink); err != nil {
			t.Fatal(err)
		}
		if got := FindBundled(symlink); got != want {
			t.Errorf("found %q, want %q", got, want)
		}
	}
}

func TestDBIPIsDownloadedOnceAMonth(t *testing.T) {
	c := newCluster(t)
	c.publish(december, compress(countries(t, "DE")))
	a, b := c.start("a", ""), c.start("b", "")
	c.step(b, 0)
	c.step(a, 0, january, december)
	c.step(b, 0)
	c.want(b, "DE", "")
	c.step(a, checkInterval-time.Second)
	c.step(a, time.Second, january)
	c.want(a, "DE", "")

	c.publish(january, compress(countries(t, "JP")))
	c.leader = "b"
	c.step(b, 0)
	c.step(b, checkInterval, january)
	c.step(b, checkInterval)
	c.want(c.start("a", ""), "DE", "") // restarted before it has copied the new file
	a = c.nodes["a"]
	c.step(a, 0)
	c.want(a, "JP", "")
	c.wantFiles(a, 1)

	c.settings = nil
	c.step(a, 0)
	c.want(a, "AQ", "")
	c.wantFiles(a, 0)
}

func TestMirrorOfMaxMindsOlderProtocol(t *testing.T) {
	c := newCluster(t)
	file := countries(t, "DE")
	sum := fmt.Sprintf("%x", md5.Sum(file))
	c.publish("/storage", compress(file))
	c.handle(maxMind, func(w http.ResponseWriter, r *http.Request) {
		switch account, key, _ := r.BasicAuth(); {
		case account != "7" || key != "key":
			w.WriteHeader(http.StatusUnauthorized)
		case r.FormValue("db_md5") == sum:
			w.WriteHeader(http.StatusNotModified)
		default:
			http.Redirect(w, r, "/storage", http.StatusFound)
		}
	})
	c.settings = &link.GeoIP{Provider: link.ProviderMaxMind, URL: c.url, AccountID: 7, LicenseKey: "encrypted:wrong"}
	a := c.start("a", "")
	c.step(a, 0, maxMind)
	c.want(a, "AQ", "check account_id and license_key")
	c.settings.LicenseKey = "encrypted:key"
	c.step(a, 0, maxMind, "/storage")
	c.step(a, checkInterval, maxMind)
	c.want(a, "DE", "")
}

func TestBadDownloadKeepsTheOldFile(t *testing.T) {
	good := countries(t, "JP")
	packed := compress(good)
	flipped := bytes.Clone(packed)
	flipped[len(flipped)-6] ^= 1
	send := func(b []byte, header ...string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			if len(header) > 0 {
				w.Header().Set(header[0], header[1])
			}
			w.Write(b)
		}
	}
	for name, tt := range map[string]struct {
		handler http.HandlerFunc
		want    string
	}{
		"truncated":       {send(packed[:len(packed)/2]), "truncated"},
		"connection lost": {send(packed[:len(packed)/2], "Content-Length", "100000"), "truncated"},
		"empty":           {send(nil), "not a gzip file"},
		"not gzip":        {send(good), "not a gzip file"},
		"flipped bit":     {send(flipped), "invalid checksum"},
		"wrong MD5":       {send(packed, "X-Database-MD5", strings.Repeat("0", 32)), "doesn't match its checksum"},
		"too large":       {send(compress(make([]byte, 1<<20+1))), "larger than 1048576 bytes"},
		"not a database":  {send(compress([]byte("<html>"))), "invalid MaxMind DB"},
		"damaged":         {send(compress(append(make([]byte, 64), good[64:]...))), "search tree"},
		"wrong kind":      {send(compress(database(t, "asn", mmdbtype.Uint32(64500)))), "has no countries"},
		"outage":          {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }, "status 503"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.publish(december, compress(countries(t, "DE")))
			a, b := c.start("a", ""), c.start("b", "")
			a.maxSize = 1 << 20
			c.step(a, 0, january, december)
			c.handle(january, tt.handler)
			c.step(a, checkInterval, january)
			c.step(b, 0)
			c.want(a, "DE", tt.want)
			c.want(b, "DE", tt.want)
			c.wantFiles(a, 1)
			if got := a.failures.Load(); got != 1 {
				t.Errorf("%d failures, want 1", got)
			}
		})
	}
}

func TestFailuresBackOff(t *testing.T) {
	c := newCluster(t)
	a := c.start("a", "")
	c.step(a, 0, january, december)
	c.step(a, firstRetry, january, december)
	c.step(a, firstRetry)
	c.want(a, "AQ", "status 404")

	// The download isn't repeated while its record can't be written.
	c.publish(january, compress(countries(t, "JP")))
	c.writeErr = raftstore.ErrNoLeader
	c.step(a, firstRetry, january)
	c.writeErr = nil
	c.step(a, 0)
	c.want(a, "JP", "")
}

func TestLeaderWithOwnFileStillServesTheOthers(t *testing.T) {
	c := newCluster(t)
	c.publish(january, compress(countries(t, "JP")))
	a, b := c.start("a", writeFile(t, filepath.Join(c.dir, "own.mmdb"), countries(t, "FR"))), c.start("b", "")
	c.step(a, 0, january)
	c.step(b, 0)
	c.want(a, "FR", "")
	c.want(b, "JP", "")
}

func TestDamagedCopyIsReplaced(t *testing.T) {
	c := newCluster(t)
	c.publish(january, compress(countries(t, "JP")))
	a, b := c.start("a", ""), c.start("b", "")
	c.step(a, 0, january)

	// The only copy is damaged, so it must be downloaded again.
	writeFile(t, a.path(a.current), countries(t, "XK"))
	c.step(b, 0)
	c.want(b, "AQ", "doesn't have the file")
	c.step(a, 0)
	c.step(a, lostFileTimeout, january)
	c.step(b, 0)
	c.want(b, "JP", "")

	// Another node has an intact copy.
	writeFile(t, a.path(a.current), countries(t, "XK"))
	a = c.start("a", "")
	c.want(a, "AQ", "")
	c.step(a, 0)
	c.want(a, "JP", "")
}
