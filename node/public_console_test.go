package node_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

const publish = `{"public_url":"https://go.example","public_console":true,"public_partner_page":true}`

var publicRequests atomic.Uint32

// callPublic sends a request for go.example as a proxy that ends TLS would. header has pairs of names and values.
// Each request comes from another address, so that no rate limit applies if the node trusts the proxy.
func callPublic(n *inprocess.Node, method, path, body string, header ...string) (*http.Response, string) {
	n.T.Helper()
	r, err := http.NewRequest(method, "http://"+n.Listen+path, strings.NewReader(body))
	if err != nil {
		n.T.Fatal(err)
	}
	count := publicRequests.Add(1)
	r.Header.Set("X-Forwarded-For", netip.AddrFrom4([4]byte{198, 18, byte(count >> 8), byte(count)}).String())
	r.Header.Set("X-Forwarded-Proto", "https")
	r.Header.Set("User-Agent", "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0")
	r.Header.Set("Host", "go.example")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	r.Host = r.Header.Get("Host")
	res, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		n.T.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		n.T.Fatal(err)
	}
	return res, string(b)
}

func wantPublic(n *inprocess.Node, want int, method, path, body string, header ...string) string {
	n.T.Helper()
	res, text := callPublic(n, method, path, body, header...)
	if res.StatusCode != want {
		n.T.Errorf("%s %s on node %s: got %d %.200s, want %d", method, path, n.ID, res.StatusCode, text, want)
	}
	return text
}

// signIn signs in to the page at base, and returns the Cookie header.
func signIn(n *inprocess.Node, base, token string) string {
	n.T.Helper()
	res, text := callPublic(n, "POST", base+"/v1/session", `{"token":"`+token+`"}`)
	if res.StatusCode != 200 {
		n.T.Fatalf("signing in on node %s: got %d %s", n.ID, res.StatusCode, text)
	}
	c := res.Cookies()[0]
	if !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != base+"/v1/" || c.MaxAge <= 0 && c.Expires.IsZero() {
		n.T.Errorf("the cookie is %s", c)
	}
	return c.Name + "=" + c.Value
}

// createSecret returns the field token of a new token or sign-in link.
func createSecret(n *inprocess.Node, path, body string) string {
	n.T.Helper()
	var made api.SignInLink
	if err := json.Unmarshal([]byte(n.Call(201, "POST", path, body)), &made); err != nil {
		n.T.Fatal(err)
	}
	return made.Token
}

func readAdminToken(n *inprocess.Node) string {
	n.T.Helper()
	b, err := os.ReadFile(filepath.Join(n.Dir, "admin.token"))
	if err != nil {
		n.T.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

func TestPagesArePublicOnlyOnRequest(t *testing.T) {
	t.Parallel()
	n := turnout.Start(t)
	n.Call(400, "PATCH", "/v1/settings", `{"public_url":"http://go.example","public_console":true}`)
	n.Call(200, "PATCH", "/v1/settings", `{"public_url":"https://go.example"}`)
	for _, base := range []string{"/_/console", "/_/partner"} {
		wantPublic(n, 404, "GET", base+"/", "")
		wantPublic(n, 405, "POST", base+"/v1/session", "{}")
	}
	n.Call(200, "PATCH", "/v1/settings", publish)
	for base, script := range map[string]string{"/_/console": "/app.js", "/_/partner": "/portal/main.js"} {
		if page := wantPublic(n, 200, "GET", base+"/?utm_source=mail", ""); !strings.Contains(page, script) {
			t.Errorf("%s/ is %s", base, page)
		}
		wantPublic(n, 308, "GET", base, "")
		wantPublic(n, 308, "GET", base+"/", "", "X-Forwarded-Proto", "http")
		wantPublic(n, 404, "GET", base+"/", "", "Host", "other.example")
	}

	link := strings.TrimSpace(turnout.Run(t, append([]string{"login"}, n.Flags()...)...).Want(t, exitOK).Out)
	token, ok := strings.CutPrefix(link, "https://go.example/_/console/#login=")
	if !ok {
		t.Fatalf("the link is %s", link)
	}
	cookie := signIn(n, "/_/console", token)
	rows := "slug,target\n" + strings.Repeat("\n", 200_000) + "deal,https://x.example/\n"
	wantPublic(n, 200, "POST", "/_/console/v1/import?format=csv", rows, "Cookie", cookie)
	wantPublic(n, 302, "GET", "/deal", "")
	for _, path := range []string{"/v1/tokens", "/v1/changes"} {
		if text := n.Call(200, "GET", path, ""); strings.Contains(text, "session") || strings.Contains(text, "sign-in") {
			t.Errorf("%s has %s", path, text)
		}
	}
	if log := n.StopAndReadLog(); strings.Contains(log, token) || strings.Contains(log, "#login=") {
		t.Errorf("the log has a sign-in link:\n%s", log)
	}
}

func TestSessionsNeitherPreventARestoreNorAreRestored(t *testing.T) {
	t.Parallel()
	a, b := turnout.Start(t), turnout.Start(t)
	a.Call(200, "PATCH", "/v1/settings", publish)
	cookie := signIn(a, "/_/console", createSecret(a, "/v1/sign-in-links", ""))
	createSecret(b, "/v1/sign-in-links", "")
	if result := b.Call(200, "POST", "/v1/restore", a.Call(200, "GET", "/v1/backup", "")); !strings.Contains(result, `"tokens":0`) {
		t.Errorf("the result is %s, want no tokens", result)
	}
	wantPublic(b, 401, "GET", "/_/console/v1/links", "", "Cookie", cookie)
}
