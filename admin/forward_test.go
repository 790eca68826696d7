package admin_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"turnout/admin/route"
	"turnout/internal/testwait"
	"turnout/raftstore"
)

// A fenced node knows no leader, and reports its disk error rather than no-leader.
func TestWriteOnFencedNode(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	c.setLeader("b", "")
	c.members["b"].fenced = fmt.Errorf("%w: the disk is read-only", raftstore.ErrFenced)
	got := c.do("b", call{method: "PUT", path: "/v1/links/x", body: jsonLink})
	got.wantRetry(t, "fenced")
	if !strings.Contains(got.body, "the disk is read-only") {
		t.Errorf("got %s", got.body)
	}
}

// A replica can forward changes to links, but not changes to permissions.
func TestReplicaCannotChangePermissions(t *testing.T) {
	a := newTestServer(t)
	forward := func(from, method, path string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, path, nil)
		r.Header.Set("Turnout-Forwarded", from)
		r.Header.Set("Turnout-Principal", "root admin")
		w := httptest.NewRecorder()
		a.server.Peer().ServeHTTP(w, r)
		return w
	}
	const voter, replica = "a", "removed"
	for _, pattern := range []string{
		"POST /v1/tokens", "DELETE /v1/tokens/x", "POST /v1/sign-in-links", "POST /v1/restore", "POST /v1/click-keys/rotate",
		"POST /v1/cluster/join-tokens", "POST /v1/cluster/nodes/c/promote", "DELETE /v1/cluster/nodes/c",
	} {
		method, path, _ := strings.Cut(pattern, " ")
		if w := forward(replica, method, path); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "make the call on a voter") {
			t.Errorf("%s from a replica: got %d %s, want a refusal that names the remedy", pattern, w.Code, w.Body)
		}
		if w := forward(voter, method, path); w.Code == http.StatusForbidden {
			t.Errorf("%s from a voter: got %d %s", pattern, w.Code, w.Body)
		}
	}
	for _, pattern := range []string{"GET /v1/cluster", "GET /v1/tokens", "DELETE /v1/links/tokens"} {
		method, path, _ := strings.Cut(pattern, " ")
		if w := forward(replica, method, path); w.Code == http.StatusForbidden {
			t.Errorf("%s from a replica: got %d %s", pattern, w.Code, w.Body)
		}
	}
}

// The leader serves all writes to replicated data, and the reads that only it can serve.
func TestRoutesOfTheLeader(t *testing.T) {
	for _, r := range allRoutes() {
		want := r.Method != "GET" && !strings.HasPrefix(r.Pattern, "/v1/sinks/") && !strings.HasPrefix(r.Pattern, "/v1/postbacks/") &&
			r.Pattern != "/v1/cluster/join" && !strings.HasPrefix(r.Pattern, "/v1/clicks/") && r.Pattern != "/v1/explain" && !strings.HasPrefix(r.Pattern, "/v1/session") ||
			r.Pattern == "/v1/cluster/everywhere"
		if got := servedByLeader(r.Method, r.Pattern); got != want {
			t.Errorf("%s %s: done by the leader: %v, want %v", r.Method, r.Pattern, got, want)
		}
	}
}

// wantRetry is like want for a 503 with a Retry-After header.
func (a result) wantRetry(t testing.TB, problem string) {
	t.Helper()
	a.want(t, 503, problem)
	if a.header.Get("Retry-After") == "" {
		t.Errorf("%s has no Retry-After", problem)
	}
}

func TestForwardedWrite(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	got := c.do("b", call{method: "PUT", path: "/v1/links/go%2Fdeal?domain=go.example.com", body: jsonLink}).want(t, 201, "")
	if got.header.Get("Turnout-Served-By") != "a" || got.header.Get("ETag") == "" || got.header.Get("Location") == "" {
		t.Errorf("got the headers %v", got.header)
	}
	if got.header.Get("Turnout-Index") != strings.Trim(got.header.Get("ETag"), `"`) {
		t.Errorf("Turnout-Index is %s and the link's revision %s", got.header.Get("Turnout-Index"), got.header.Get("ETag"))
	}
	c.do("b", call{method: "GET", path: "/v1/links/go/deal?domain=go.example.com"}).want(t, 200, "")
	c.do("b", call{method: "PUT", path: "/v1/links/go/deal?domain=go.example.com", body: jsonLink, header: map[string]string{"If-Match": `"1"`}}).want(t, 412, "precondition-failed")
	testwait.True(t, "both nodes have logged the request", func() bool { // a line is written behind the answer
		return strings.Contains(c.nodes["a"].log.String(), "by=root status=201 via=b") &&
			strings.Contains(c.nodes["b"].log.String(), "by=root status=201 to=a")
	})
	for _, r := range c.calls() {
		if r.Header.Get("Authorization") != "" {
			t.Error("a token left the node that took it")
		}
	}
}

// A leader from before variant IDs refuses the fields id and name as unknown.
func TestVariantIDsAreNotForwardedToAnOldLeader(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	c.members["b"].peerLevel = 4
	var received atomic.Value
	c.ports["a"] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received.Store(strings.TrimSpace(string(body)))
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		c.nodes["a"].server.Peer().ServeHTTP(w, r)
	}))
	defer c.ports["a"].Close()
	split := func(first, second string) string {
		return `{"split":[{` + first + `"target":"https://a.example/","weight":1},{` + second + `"target":"https://b.example/","weight":2}]}`
	}
	send := func(method, path, body, want string) {
		t.Helper()
		received.Store("nothing")
		c.do("b", call{method: method, path: path, body: body})
		if got := received.Load(); got != want {
			t.Errorf("%s: the leader received %s, want %s", method, got, want)
		}
	}
	for method, path := range map[string]string{"POST": "/v1/links", "PUT": "/v1/links/x", "PATCH": "/v1/links/x"} {
		send(method, path, split(`"id": 0 ,`, `"id":null,`), split("", ""))
	}
	send("PUT", "/v1/links/x", `{"split":1}`, `{"split":1}`)
	reordered := split(`"id":1,`, `"id":0,`)
	for _, body := range []string{reordered, split(`"name":"blue",`, "")} {
		c.do("b", call{method: "PATCH", path: "/v1/links/x", body: body}).want(t, 409, "upgrade-pending")
	}
	c.members["b"].peerLevel = 0
	send("PATCH", "/v1/links/x", reordered, reordered)
}

// The forwarding headers are ignored on the admin port.
func TestForgedPrincipal(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	token := c.nodes["a"].tokenAs(rootOf("a"), "links:write")
	forged := map[string]string{"Turnout-Principal": "root admin", "Turnout-Forwarded": "a"}
	for _, node := range []string{"a", "b"} {
		c.do(node, call{method: "GET", path: "/v1/links", token: "-", header: forged}).want(t, 401, "unauthorized")
		c.do(node, call{method: "PUT", path: "/v1/links/x", body: jsonLink, token: "-", header: forged}).want(t, 401, "unauthorized")
		c.do(node, call{method: "PUT", path: "/v1/settings", body: `{}`, token: token, header: forged}).want(t, 403, "forbidden")
		c.do(node, call{method: "PUT", path: "/v1/links/" + node, body: jsonLink, token: token, header: forged}).want(t, 201, "")
	}
	id := strings.Split(token, "_")[1]
	for _, r := range c.calls() {
		if got := r.Header.Get("Turnout-Principal"); got != id+" links:write" || r.Header.Get("Turnout-Forwarded") != "b" {
			t.Errorf("forwarded for %q by %q", got, r.Header.Get("Turnout-Forwarded"))
		}
	}
	if n := len(c.calls()); n != 1 {
		t.Errorf("%d calls were forwarded, want 1", n)
	}
}

// The node that receives a forwarded request checks the scopes again.
func TestPeerAuthorizes(t *testing.T) {
	a := newTestServer(t)
	if _, err := a.store.CreateToken(t.Context(), raftstore.Token{ID: "x"}); err != nil {
		t.Fatal(err)
	}
	tests := []struct {
		principal, forwarded string
		status               int
	}{
		{"x links:write", "b", 201},
		{"root admin", "b", 200},
		{"x links:read", "b", 403},
		{"deleted links:write", "b", 401}, // node b has not applied the deletion yet
		{"x later:scope", "b", 403},
		{"x", "b", 401},
		{"", "b", 401},
		{"x  links:write", "b", 401},
		{" links:write", "b", 401},
		{"x links:write", "", 401},
	}
	for _, tt := range tests {
		w := httptest.NewRecorder()
		r := httptest.NewRequest("PUT", "/v1/links/a", strings.NewReader(jsonLink))
		r.Header.Set("Authorization", "Bearer "+rootToken) // ignored on the cluster port
		r.Header.Set("Turnout-Principal", tt.principal)
		r.Header.Set("Turnout-Forwarded", tt.forwarded)
		a.server.Peer().ServeHTTP(w, r)
		if w.Code != tt.status {
			t.Errorf("%q by %q: got %d, want %d: %s", tt.principal, tt.forwarded, w.Code, tt.status, w.Body)
		}
	}
}

// A stalledStore never applies new entries.
type stalledStore struct{ wholeStore }

func (l stalledStore) AppliedIndex() uint64 { return 5 }
func (l stalledStore) WaitApplied(context.Context, uint64) error {
	return fmt.Errorf("wait: %w", context.DeadlineExceeded)
}

// A forwarded write that this node has not applied in time is reported as outcome-unknown.
func TestForwardedWriteNotAppliedLocally(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	behind := newTestServer(t, func(o *options) {
		c.join(o.Store.(*fakeNode), "b")
		o.NodeID, o.AdminTokens, o.Store, o.Forward = "b", fixedAdminTokens{rootOf("b")}, stalledStore{o.Store}, c.forward
	})
	behind.store = c.nodes["a"].store
	c.nodes["b"] = behind
	got := c.do("b", call{method: "PUT", path: "/v1/links/x", body: jsonLink}).want(t, 503, "outcome-unknown")
	if !strings.Contains(got.body, "min_index=101") || got.header.Get("Turnout-Index") != "5" {
		t.Errorf("index %s: %s", got.header.Get("Turnout-Index"), got.body)
	}
	c.do("b", call{method: "PUT", path: "/v1/links/x", body: `{`}).want(t, 400, "malformed-json")
	// A removed node never applies its own removal.
	c.do("b", call{method: "DELETE", path: "/v1/cluster/nodes/b"}).want(t, 204, "")
	c.do("b", call{method: "DELETE", path: "/v1/cluster/nodes/c"}).want(t, 503, "outcome-unknown")
}

// A truncated response from the leader is not passed on.
func TestLostAnswer(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	c.ports["a"].Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, "{")
		panic(http.ErrAbortHandler)
	})
	c.do("b", call{method: "PUT", path: "/v1/links/x", body: jsonLink}).want(t, 503, "outcome-unknown")
	if got := metricsOf(t, c.nodes["b"].server); !strings.Contains(got, `turnout_admin_forwarded_total{outcome="lost",} 1`) {
		t.Errorf("it is not counted: %s", got)
	}
}

// An empty body counts as complete although it is never read. Treating it as truncated would close
// the connection while the request still waits for this node to apply the write.
func TestForwardedImportOfNothing(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	c.nodes["b"].addLink("go/x", "https://e.com/")
	w := httptest.NewRecorder() // a real client would hide the Connection header
	c.nodes["b"].server.ServeHTTP(w, c.nodes["b"].request(t.Context(), call{
		method: "POST", path: "/v1/import?format=ndjson&mode=replace&prefix=go/&allow_empty=true", token: rootOf("b"),
	}))
	result{w.Code, w.Header(), w.Body.String()}.want(t, 200, "")
	if w.Header().Get("Connection") != "" {
		t.Error("the body counts as cut off")
	}
	if n := len(c.nodes["a"].store.links); n != 0 {
		t.Errorf("%d links are left", n)
	}
}

// A client that stops sending still receives the leader's response promptly.
func TestForwardedImportStalls(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	c.ports["a"].Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body.Read(make([]byte, 1))
		w.WriteHeader(http.StatusTeapot)
	})
	body, file := io.Pipe()
	defer file.Close()
	go io.WriteString(file, "[")
	began := time.Now()
	got, err := c.nodes["b"].sendAs(rootOf("b"), "/v1/import?format=ndjson", body)
	if err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); got.status != http.StatusTeapot || took > 15*time.Second {
		t.Errorf("got %d after %s, as long as a client may be silent", got.status, took)
	}
}

// If an upload to a follower is truncated, the leader's copy is too, and the follower reports the
// possible effects. An immediate retry succeeds.
func TestForwardedImportCutOff(t *testing.T) {
	const none, some = "nothing was changed", "the part that was received may have been applied"
	for path, want := range map[string]string{
		"/v1/import?format=ndjson":                           some,
		"/v1/import?format=ndjson&mode=merge&strict=false":   some,
		"/v1/import?format=ndjson&mode=replace":              none,
		"/v1/import?format=ndjson&strict=true":               none,
		"/v1/import?format=ndjson&dry_run=true":              none,
		"/v1/import?format=ndjson&mode=replace&dry_run=true": none,
		"/v1/restore": none,
	} {
		t.Run(path, func(t *testing.T) {
			c := newFakeCluster(t, "a", "b")
			got := c.sendTruncated("b", path).want(t, 400, "incomplete-body")
			if !strings.Contains(got.body, want) {
				t.Errorf("got %s, want %q", got.body, want)
			}
			if want == none && len(c.nodes["a"].store.links) != 0 {
				t.Error("links came of half a file")
			}
			if again, ok := strings.CutPrefix(path, "/v1/import"); ok {
				c.do("b", call{method: "POST", path: "/v1/import" + again, body: fileLine}).want(t, 200, "")
			}
		})
	}
}

// sendTruncated sends a request whose body ends after the first line.
func (c *fakeCluster) sendTruncated(node, path string) result {
	t := c.t
	t.Helper()
	conn := c.nodes[node].dial().(*net.TCPConn)
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: 1000\r\n\r\n%s", path, rootOf(node), fileLine)
	if err := conn.CloseWrite(); err != nil {
		t.Fatal(err)
	}
	res, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return result{res.StatusCode, res.Header, string(b)}
}

func FuzzCaller(f *testing.F) {
	for _, v := range []string{"root admin", "abc links:read clicks:read", "x", "", " ", "x  y", "x y "} {
		f.Add(v)
	}
	f.Fuzz(func(t *testing.T, text string) {
		caller, ok := route.ParseCaller(text)
		if again := caller.String(); ok && again != text {
			t.Errorf("%q is written as %q", text, again)
		}
		if ok && (strings.HasPrefix(text, " ") || !strings.Contains(text, " ")) {
			t.Errorf("%q names nobody, or no scope", text)
		}
	})
}
