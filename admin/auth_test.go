package admin_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"turnout/raftstore"
)

func TestTokens(t *testing.T) {
	now := testTime
	a := newTestServer(t, func(o *options) { o.Now = func() time.Time { return now } })
	var made struct {
		ID, Token, Note string
		Scopes          []string
		ExpiresAt       *time.Time `json:"expires_at"`
	}
	got := a.post("/v1/tokens", `{"scopes":["links:read"],"note":"ci","expires_at":"2026-11-20T08:30:00+01:00"}`)
	got.want(t, 400, "invalid") // that is now
	got = a.post("/v1/tokens", `{"scopes":["links:read"],"note":"ci","expires_at":"2026-11-20T09:30:00+01:00"}`).want(t, 201, "")
	got.json(t, &made)
	if parts := strings.Split(made.Token, "_"); len(parts) != 3 || parts[0] != "al" || parts[1] != made.ID || len(parts[2]) != 52 {
		t.Errorf("the token is %q", made.Token)
	}
	if list := a.get("/v1/tokens"); strings.Contains(list.body, strings.Split(made.Token, "_")[2]) || !strings.Contains(list.body, made.ID) {
		t.Errorf("the list is %s", list.body)
	}
	c := call{method: "GET", path: "/v1/links", token: made.Token}
	a.do(c).want(t, 200, "")
	c.token = made.Token[:len(made.Token)-1] + "x"
	a.do(c).want(t, 401, "unauthorized")
	c.token = made.Token
	now = now.Add(time.Hour)
	if got := a.do(c).want(t, 401, "unauthorized"); !strings.Contains(got.body, "expired") {
		t.Errorf("%s does not say that the token has expired", got.body)
	}
	a.do(call{method: "DELETE", path: "/v1/tokens/" + made.ID}).want(t, 204, "")
	a.do(call{method: "DELETE", path: "/v1/tokens/" + made.ID}).want(t, 404, "not-found")
	if log := a.log.String(); strings.Contains(log, made.Token) || strings.Contains(log, rootToken) {
		t.Errorf("a token is in the log: %s", log)
	}
	for _, body := range []string{`{}`, `{"scopes":["admin","admin"]}`, `{"scopes":["admin"],"id":"x"}`, `{"scopes":["admin"],"note":"` + strings.Repeat("x", 257) + `"}`, `{"scopes":["admin"],"expires_at":"soon"}`} {
		a.post("/v1/tokens", body).want(t, 400, "invalid")
	}
}

// A laggingStore learns of a token only when it catches up with the leader.
type laggingStore struct {
	wholeStore
	token raftstore.Token
}

func (l *laggingStore) Linearize(ctx context.Context) error {
	_, err := l.CreateToken(ctx, l.token)
	return err
}

// A new token is valid on every node as soon as the response that creates it has been sent.
func TestTokenOfAnotherNode(t *testing.T) {
	l := &laggingStore{token: raftstore.Token{ID: "new", Hash: sha256.Sum256([]byte("secret")), Scopes: []string{"links:read"}}}
	a := newTestServer(t, func(o *options) {
		l.wholeStore = o.Store
		o.Store = l
	})
	a.do(call{method: "GET", path: "/v1/links", token: "al_new_other"}).want(t, 401, "unauthorized")
	for range 20 { // these must not count as failed attempts
		delete(a.store.tokens, "new")
		a.do(call{method: "GET", path: "/v1/links", token: "al_new_secret"}).want(t, 200, "")
	}
}

func TestAuthorizationHeader(t *testing.T) {
	a := newTestServer(t)
	for header, status := range map[string]int{
		"Bearer " + rootToken:       200,
		"bearer  " + rootToken:      200,
		"Basic " + rootToken:        401,
		rootToken:                   401,
		"Bearer":                    401,
		"Bearer al_":                401,
		"Bearer al__":               401,
		"Bearer " + rootToken + "x": 401,
	} {
		got := a.do(call{method: "GET", path: "/v1/links", token: "-", header: map[string]string{"Authorization": header}})
		if got.status != status {
			t.Errorf("%q: got %d, want %d", header, got.status, status)
		}
		if status == 401 && !strings.HasPrefix(got.header.Get("WWW-Authenticate"), "Bearer") {
			t.Errorf("%q: WWW-Authenticate is %q", header, got.header.Get("WWW-Authenticate"))
		}
	}
}

// An empty root token matches no request.
func TestNoRootToken(t *testing.T) {
	a := newTestServer(t, func(o *options) { o.AdminTokens = fixedAdminTokens{} })
	for _, header := range []string{"Bearer ", "Bearer", "Bearer al__"} {
		a.do(call{method: "GET", path: "/v1/links", token: "-", header: map[string]string{"Authorization": header}}).want(t, 401, "unauthorized")
	}
}

func TestFailedAttemptsAreLimited(t *testing.T) {
	now := testTime
	a := newTestServer(t, func(o *options) { o.Now = func() time.Time { return now } })
	try := func(remote, token string) result {
		t.Helper()
		req := a.request(t.Context(), call{method: "GET", path: "/v1/links", token: token})
		req.RemoteAddr = remote
		rec := httptest.NewRecorder()
		a.server.ServeHTTP(rec, req)
		return result{rec.Code, rec.Header(), rec.Body.String()}
	}
	const client = "192.0.2.1:1000"
	for range 10 {
		try(client, "wrong").want(t, 401, "unauthorized")
	}
	limited := try(client, "wrong").want(t, 429, "too-many-failures")
	if limited.header.Get("Retry-After") != "6" {
		t.Errorf("Retry-After is %q, want 6", limited.header.Get("Retry-After"))
	}
	try(client, "-").want(t, 401, "unauthorized") // no guess
	try(client, "").want(t, 200, "")              // nobody is locked out
	try("192.0.2.2:1000", "wrong").want(t, 401, "unauthorized")
	now = now.Add(6 * time.Second)
	try(client, "wrong").want(t, 401, "unauthorized")
	try(client, "wrong").want(t, 429, "too-many-failures")

	for i := range 10 {
		try(fmt.Sprintf("[2001:db8::%x]:1", i), "wrong").want(t, 401, "unauthorized")
	}
	try("[2001:db8::ffff]:1", "wrong").want(t, 429, "too-many-failures") // the same /64
	try("@", "wrong").want(t, 401, "unauthorized")                       // a unix socket
}

// A client that sends its header slowly does not block other clients.
func TestSlowHeadsDoNotMatter(t *testing.T) {
	a := newTestServer(t)
	conn := a.dial()
	fmt.Fprint(conn, "GET /livez HTTP/1.1\r\nHost: x\r\n")
	a.get("/livez").want(t, 200, "")
	fmt.Fprint(conn, "\r\n")
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil || !strings.Contains(line, "200") {
		t.Errorf("got %q and %v", line, err)
	}
}

// Authentication failures are logged at most once a second, and never with the token.
func TestFailedLoginsAreLogged(t *testing.T) {
	now := testTime
	a := newTestServer(t, func(o *options) { o.Now = func() time.Time { return now } })
	for range 5 {
		a.do(call{method: "GET", path: "/v1/links", token: "guessed"}).want(t, 401, "unauthorized")
	}
	now = now.Add(time.Second)
	a.do(call{method: "GET", path: "/v1/tokens", token: "-"}).want(t, 401, "unauthorized")
	log := a.log.String()
	if n := strings.Count(log, "admin call rejected"); n != 2 || strings.Contains(log, "guessed") {
		t.Errorf("%d lines, want 2 without the token:\n%s", n, log)
	}
	for _, want := range []string{"token=unknown client=127.0.0.1:", "path=/v1/links unlogged_before=0", "token=missing", "path=/v1/tokens unlogged_before=4"} {
		if !strings.Contains(log, want) {
			t.Errorf("%q is not in:\n%s", want, log)
		}
	}
}

func TestAdminTokenOfAnotherNode(t *testing.T) {
	a := newTestServer(t)
	token := rand.Text() + rand.Text() // as package datadir makes them
	if got := a.do(call{method: "GET", path: "/v1/links", token: token}).want(t, 401, "unauthorized"); !strings.Contains(got.body, "admin.token of another node") {
		t.Errorf("%s does not say whose token it is", got.body)
	}
}
