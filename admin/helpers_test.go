package admin_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"turnout/admin"
	"turnout/admin/route"
	"turnout/admin/session"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/clicklog"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/targets"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
	"turnout/sales/state/partners"
	"turnout/scripts/testsize"
)

var update = flag.Bool("update", false, "write the golden files anew")

func TestMain(m *testing.M) {
	for _, t := range []string{"application/x-ndjson", "text/csv", "text/html", "text/javascript", "application/octet-stream", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"} {
		openapi3filter.RegisterBodyDecoder(t, openapi3filter.PlainBodyDecoder)
	}
	testsize.RaiseParallelism()
	goleak.VerifyTestMain(m)
}

const rootToken = "root-token-for-tests"

// testTime is the fixed current time of the test servers.
var testTime = time.Date(2026, 11, 20, 7, 30, 0, 0, time.UTC)

// A testServer is a server backed by fakes, and a client that validates every exchange against
// openapi.yaml.
type testServer struct {
	t      testing.TB
	store  *fakeStore
	clicks *fakeClicks
	sinks  *fakeSinks
	stats  *fakeStats
	limits *fakeLimits
	node   *fakeNode
	ready  error
	server *route.Router
	areas  admin.Options
	base   string
	spool  string
	log    *safeBuffer
	client *http.Client
	spec   *openapi3.T
	begun  chan struct{} // receives a non-blocking send when a real store begins a replacement

	explainer *fakeExplainer
}

func newTestServer(t testing.TB, change ...func(*options)) *testServer {
	t.Helper()
	now := func() time.Time { return testTime }
	a := &testServer{
		t: t, store: newFakeStore(now), clicks: newFakeClicks(3), sinks: &fakeSinks{}, stats: &fakeStats{}, limits: &fakeLimits{},
		explainer: &fakeExplainer{}, spool: t.TempDir(), log: &safeBuffer{}, spec: loadSpec(t), begun: make(chan struct{}, 1),
	}
	a.node = &fakeNode{a.store, &fakeBans{at: 12}, &fakeKeys{}, a.limits, &fakeMembers{id: "a"}}
	o := options{
		NodeID: "a", Store: a.node, Replace: a.store.Replace, Clicks: a.clicks, Sinks: a.sinks, Stats: a.stats.link, Reports: a.stats,
		Explainer: a.explainer, Postbacks: &fakePostbacks{node: "a"}, ReadClickID: readClickID,
		Mappings: a.node, Bans: a.node, Limits: a.node, Partners: a.node, Postings: a.node,
		// The node gets another store when it joins a cluster.
		BrokenOf:          func(l *link.Link) []targets.Broken { return a.node.BrokenOf(l) },
		Costs:             func(since, until time.Time) ([]costs.Cost, error) { return a.node.Costs(since, until) },
		Statements:        fakeStatements{},
		Stores:            fakeStores{},
		StoreEvents:       fakeStores{},
		Erasures:          a.clicks,
		ImportConversions: fakeImportConversions,
		Earnings:          func(time.Time, time.Time) ([]costs.Cost, error) { return nil, nil },
		ImportCosts:       fakeImportCosts,
		Join:              a.node.Join, NewJoinToken: newJoinToken, RotateCA: a.node.RotateCA,
		Ledger: func() api.Ledger {
			return api.Ledger{Node: "a", Counts: clicklog.Counts{AsOf: 3, Served: 4, Logged: 3, Unlogged: 1}, Sinks: a.sinks.Sinks()}
		},
		Cluster: func() api.Cluster {
			return api.Cluster{ID: "c", Leader: "a", Term: 2, Nodes: []api.Node{{ID: "a", Role: "voter", State: "leader", Healthy: true}}}
		},
		Alerts:       fakeAlerts{},
		RecentClicks: fakeRecentClicks,
		Metrics: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain; version=0.0.4")
			io.WriteString(w, "turnout_up 1\n")
		}),
		RenewCertificate: func(context.Context, string) (uint64, error) { return 1, nil },
		TryPartner: func(_ context.Context, p partners.Partner) salesapi.PartnerTestResult {
			return salesapi.PartnerTestResult{Method: p.Method, URL: p.URL, Status: 204}
		},

		Ready:       func(time.Duration) error { return a.ready },
		AdminTokens: fixedAdminTokens{rootToken},
		TokenUse:    &fakeTokenUse{},
		GeoIP:       fakeGeoIP{},
		Sessions:    &session.Service{Store: a.node, Used: &fakeTokenUse{}, Ended: &fakeTokenUse{}, Now: now},
		SSO:         sso.New(sso.Options{Settings: func() *link.SSO { return nil }}),
		SpoolDir:    a.spool,
		Logger:      slog.New(slog.NewTextHandler(a.log, nil)),
		Now:         now,
	}
	newFakeLedger("1").install(&o)
	for _, f := range change {
		f(&o)
	}
	a.areas = o.areas()
	var err error
	if a.server, err = admin.New(a.areas); err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	a.base = "http://" + ln.Addr().String()
	served := make(chan error, 1)
	go func() { served <- a.server.Serve(ln) }()
	transport := &http.Transport{}
	a.client = &http.Client{Transport: transport}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := a.server.Shutdown(ctx); err != nil {
			t.Error(err)
		}
		if err := <-served; err != nil {
			t.Error(err)
		}
		if left, err := os.ReadDir(a.spool); err != nil || len(left) > 0 {
			t.Errorf("spool holds %v (%v), want nothing", left, err)
		}
	})
	return a
}

// A safeBuffer is a log buffer that is safe for concurrent use.
type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *safeBuffer) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(b)
}

func (s *safeBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// A call describes a request.
type call struct {
	method, path, body string
	token              string // empty for the root token, "-" for no token
	header             map[string]string
}

// A result is a fully read response.
type result struct {
	status int
	header http.Header
	body   string
}

// problem returns the kind of the problem in the body, or "" if there is none.
func (a result) problem() string {
	var p struct{ Type string }
	_ = json.Unmarshal([]byte(a.body), &p)
	return strings.TrimPrefix(p.Type, "urn:turnout:problem:")
}

func (a result) json(t testing.TB, v any) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.body), v); err != nil {
		t.Fatalf("%v in %s", err, a.body)
	}
}

func (a *testServer) request(ctx context.Context, c call) *http.Request {
	a.t.Helper()
	var body io.Reader
	if c.body != "" {
		body = strings.NewReader(c.body)
	}
	req, err := http.NewRequestWithContext(ctx, c.method, a.base+c.path, body)
	if err != nil {
		a.t.Fatal(err)
	}
	switch c.token {
	case "":
		req.Header.Set("Authorization", "Bearer "+rootToken)
	case "-":
	default:
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	if c.body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	for k, v := range c.header {
		req.Header.Set(k, v)
	}
	return req
}

// do sends a request and validates the exchange against the specification.
func (a *testServer) do(c call) result {
	a.t.Helper()
	req := a.request(a.t.Context(), c)
	res, err := a.client.Do(req)
	if err != nil {
		a.t.Fatalf("%s %s: %v", c.method, c.path, err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		a.t.Fatalf("%s %s: %v", c.method, c.path, err)
	}
	got := result{res.StatusCode, res.Header, string(body)}
	a.checkSpec(c, got)
	return got
}

// send posts a body of unknown length, without validating the exchange.
func (a *testServer) send(path string, body io.Reader) (result, error) {
	a.t.Helper()
	return a.sendAs(rootToken, path, body)
}

func (a *testServer) sendAs(token, path string, body io.Reader) (result, error) {
	a.t.Helper()
	req, err := http.NewRequestWithContext(a.t.Context(), "POST", a.base+path, io.NopCloser(body))
	if err != nil {
		a.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	res, err := a.client.Do(req)
	if err != nil {
		return result{}, err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	return result{res.StatusCode, res.Header, string(b)}, err
}

// get, put and post are shorthands for do.
func (a *testServer) get(path string) result {
	a.t.Helper()
	return a.do(call{method: "GET", path: path})
}
func (a *testServer) put(path, body string) result {
	a.t.Helper()
	return a.do(call{method: "PUT", path: path, body: body})
}

func (a *testServer) post(path, body string) result {
	a.t.Helper()
	return a.do(call{method: "POST", path: path, body: body})
}

// want fails the test unless the response has the given status and kind of problem.
func (a result) want(t testing.TB, status int, problem string) result {
	t.Helper()
	if a.status != status || a.problem() != problem {
		t.Fatalf("got %d %q, want %d %q: %s", a.status, a.problem(), status, problem, a.body)
	}
	return a
}

// dial opens a raw connection to the server.
func (a *testServer) dial() net.Conn {
	a.t.Helper()
	conn, err := net.Dial("tcp", strings.TrimPrefix(a.base, "http://"))
	if err != nil {
		a.t.Fatal(err)
	}
	a.t.Cleanup(func() { conn.Close() })
	return conn
}

// token creates a token with the given scopes.
func (a *testServer) token(scopes ...string) string {
	a.t.Helper()
	return a.tokenAs("", scopes...)
}

// tokenAs is like token, but authenticates with the given admin token.
func (a *testServer) tokenAs(admin string, scopes ...string) string {
	a.t.Helper()
	body, err := json.Marshal(map[string]any{"scopes": scopes})
	if err != nil {
		a.t.Fatal(err)
	}
	var out struct{ Token string }
	a.do(call{method: "POST", path: "/v1/tokens", body: string(body), token: admin}).want(a.t, 201, "").json(a.t, &out)
	return out.Token
}

// addLink stores a link directly, bypassing the API.
func (a *testServer) addLink(slug, target string) *link.Link {
	a.t.Helper()
	l := link.New()
	l.Slug, l.Target = slug, target
	if err := l.Canonicalize(); err != nil {
		a.t.Fatal(err)
	}
	res, err := a.store.Put(context.Background(), l, raftstore.Precondition{})
	if err != nil {
		a.t.Fatal(err)
	}
	return res.Link
}

// golden compares got with a file in testdata.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got), -update writes it anew:\n%s", path, diff)
	}
}
