//go:build slow

package node_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"turnout/admin/sso/ssotest"
	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

func TestSingleSignOnBehindBalancer(t *testing.T) {
	t.Parallel()
	editor := ssotest.Behavior{IDToken: ssotest.Claims{"name": "Test User", "email": "user@example.com", "email_verified": true, "groups": []string{"editors"}}}
	provider := ssotest.Start(t, editor)
	a := turnout.Start(t, "--node-id", "a")
	b := joinNode(a, "b", "replica")
	console := startBalancer(t, a, b)
	wantContains(t, newBrowser(t).want(200, "GET", console+"/v1/session/methods", ""), `"sso":null`)

	setting := fmt.Sprintf(`{"sso":{"issuer":%q,"client_id":%q,"client_secret":%q,"console_url":%q,"grants":[`+
		`{"group":"editors","scopes":["links:write"]},{"email_domain":"example.com","scopes":["links:read"]}]}}`,
		provider.URL, ssotest.ClientID, ssotest.ClientSecret, console)
	wantContains(t, b.Call(403, "PATCH", "/v1/settings", setting), "make the call on a voter")
	a.Call(200, "PATCH", "/v1/settings", setting)
	b.Call(200, "PATCH", "/v1/settings", `{"default_status":301}`)
	for _, path := range []string{"/v1/settings", "/v1/changes"} {
		if text := a.Call(200, "GET", path, ""); strings.Contains(text, ssotest.ClientSecret) {
			t.Errorf("%s shows the client secret: %s", path, text)
		}
	}
	b.WaitFor("the encryption key", func() bool {
		status, _ := callAs(b, "", "GET", "/v1/session/sso", "")
		return status == http.StatusSeeOther
	})

	// Each step of a sign-in goes to another node.
	signIn := func() *browser {
		t.Helper()
		user := newBrowser(t)
		res, err := user.Get(console + "/v1/session/sso?page=%23/links")
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
		if got := res.Request.URL.String(); res.StatusCode != 200 || got != console+"/#/links" {
			t.Fatalf("the sign-in ended with status %d at %s", res.StatusCode, got)
		}
		return user
	}
	user, leaver := signIn(), signIn()
	provider.Set(ssotest.Behavior{Down: true})
	for _, n := range []*inprocess.Node{a, b} { // cookies don't depend on the port
		base := "http://" + n.Admin
		wantContains(t, user.want(200, "GET", base+"/v1/session", ""), `"person":{"name":"Test User","email":"user@example.com"}`, `"expires_at"`)
		user.want(201, "PUT", base+"/v1/links/"+n.ID, `{"target":"https://x.example/"}`)
		user.want(403, "GET", base+"/v1/tokens", "")
		wantContains(t, a.Call(200, "GET", "/v1/changes?limit=1", ""), `"by":"Test User (user@example.com)"`)
	}

	// A copy of the cookie is useless after signing out.
	sessionURL, err := url.Parse(console + "/v1/session")
	if err != nil {
		t.Fatal(err)
	}
	copied := newBrowser(t)
	copied.Jar.SetCookies(sessionURL, leaver.Jar.Cookies(sessionURL))
	copied.want(200, "GET", "http://"+b.Admin+"/v1/session", "")
	leaver.want(204, "DELETE", "http://"+a.Admin+"/v1/session", "")
	b.WaitFor("the sign-out", func() bool {
		status, _ := copied.try("GET", "http://"+b.Admin+"/v1/session", "")
		return status == 401
	})

	// A browser gets a refusal as a page, in which the provider's text stays text.
	provider.Set(ssotest.Behavior{IDToken: ssotest.Claims{"name": "<b>", "email": "user@example.com"}})
	r, err := http.NewRequest("GET", console+"/v1/session/sso", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/html")
	res, err := newBrowser(t).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	page, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != 403 {
		t.Errorf("status %d and error %v, want 403", res.StatusCode, err)
	}
	wantContains(t, string(page), "<h1>Sign-in failed", "&lt;b&gt;", "no verified email")
	for _, href := range regexp.MustCompile(`href="([^"]+)"`).FindAllStringSubmatch(string(page), -1) {
		user.want(200, "GET", console+href[1], "")
	}

	a.Call(200, "PATCH", "/v1/settings", `{"sso":{"grants":[{"email_domain":"example.com","scopes":["links:read"]}]}}`)
	user.want(403, "DELETE", "http://"+b.Admin+"/v1/links/b", "") // whether or not b has the change yet
	user.want(200, "GET", "http://"+a.Admin+"/v1/links/b", "")
	a.Call(200, "PATCH", "/v1/settings", `{"sso":{"grants":[]}}`)
	wantContains(t, user.want(401, "GET", "http://"+a.Admin+"/v1/links", ""), "access has been removed")

	// An undo can't restore the grants through a replica either.
	var changes api.ChangePage
	if err := json.Unmarshal([]byte(a.Call(200, "GET", "/v1/changes?limit=1", "")), &changes); err != nil {
		t.Fatal(err)
	}
	undo := "/v1/changes/" + changes.Changes[0].ID + "/undo"
	wantContains(t, b.Call(403, "POST", undo, ""), "make the call on a voter")
	a.Call(200, "POST", undo, "")
	user.want(200, "GET", "http://"+a.Admin+"/v1/links", "")
}

func TestEndedSessionsStayEnded(t *testing.T) {
	t.Parallel()
	n, setting := startWithSSO(t, `{"email_domain":"example.com","scopes":["links:read"]}`, ssotest.Behavior{})
	console := "http://" + n.Admin
	for _, change := range []string{`{"sso":null}`, `{"sso":{"client_secret":"next"}}`, `{"sso":{"client_id":"other"}}`} {
		for name, revert := range map[string]func(before string){
			"the same patch":   func(string) { n.Call(200, "PATCH", "/v1/settings", setting) },
			"the old settings": func(before string) { n.Call(200, "PUT", "/v1/settings", before) },
			"an undo": func(string) {
				var changes api.ChangePage
				if err := json.Unmarshal([]byte(n.Call(200, "GET", "/v1/changes?limit=1", "")), &changes); err != nil {
					t.Fatal(err)
				}
				n.Call(200, "POST", "/v1/changes/"+changes.Changes[0].ID+"/undo", "")
			},
		} {
			user := newBrowser(t)
			user.want(200, "GET", console+"/v1/session/sso", "")
			n.Call(200, "PATCH", "/v1/settings", setting) // changes nothing
			user.want(200, "GET", console+"/v1/links", "")
			before := n.Call(200, "GET", "/v1/settings", "")
			n.Call(200, "PATCH", "/v1/settings", change)
			revert(before)
			if status, _ := user.try("GET", console+"/v1/links", ""); status != 401 {
				t.Errorf("after %s and %s, the old session got %d, want 401", change, name, status)
			}
		}
	}
}
