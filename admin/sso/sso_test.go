package sso

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/admin/sso/ssotest"
	"turnout/api"
	"turnout/raftstore/link"
)

type (
	behavior = ssotest.Behavior
	values   = ssotest.Claims
)

// fakeKeys encodes instead of encrypting, but checks the purpose.
type fakeKeys struct{}

func (fakeKeys) DecryptSetting(text string) (string, error) { return text, nil }

func (fakeKeys) Seal(purpose string, plain []byte) (string, error) {
	return purpose + base64.RawURLEncoding.EncodeToString(plain), nil
}

func (fakeKeys) Unseal(purpose, sealed string) ([]byte, error) {
	encoded, ok := strings.CutPrefix(sealed, purpose)
	if !ok {
		return nil, errors.New("wrong purpose")
	}
	return base64.RawURLEncoding.DecodeString(encoded)
}

type fakeSpent map[string]time.Time

func (f fakeSpent) Flush(context.Context) {}

func (f fakeSpent) Get(id string) (time.Time, bool) {
	until, ok := f[id]
	return until, ok
}

func (f fakeSpent) Set(id string, until time.Time) bool {
	_, exists := f[id]
	f[id] = until
	return !exists
}

// A fixture is a Service with its provider. Tests may change settings and now.
type fixture struct {
	*Service
	t        *testing.T
	provider *ssotest.Provider
	settings *link.SSO
	now      time.Time
}

var admin = values{"name": "Test User", "groups": []string{"other", "admins"}}

func newFixture(t *testing.T, b behavior) *fixture {
	f := &fixture{t: t, provider: ssotest.Start(t, b), now: time.Now()}
	f.settings = &link.SSO{
		Issuer: f.provider.URL, ClientID: ssotest.ClientID, ClientSecret: ssotest.ClientSecret,
		ConsoleURL: "https://console.example", GroupsClaim: "groups", SessionHours: 12,
		Grants: []link.SSOGrant{
			{Group: "admins", Scopes: []string{"admin"}},
			{EmailDomain: "example.com", Scopes: []string{"links:read"}},
		},
	}
	f.Service = New(Options{
		Settings: func() *link.SSO { return f.settings }, Keys: fakeKeys{}, Spent: fakeSpent{},
		Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return f.now },
	})
	return f
}

func (f *fixture) begin() (location, cookie string) {
	f.t.Helper()
	location, cookie, err := f.Begin(f.t.Context(), "/links")
	if err != nil {
		f.t.Fatal(err)
	}
	return location, cookie
}

// authorize visits the provider and returns the query of its redirect.
func (f *fixture) authorize(location string) url.Values {
	f.t.Helper()
	r, err := http.NewRequestWithContext(f.t.Context(), "GET", location, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	resp, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		f.t.Fatal(err)
	}
	resp.Body.Close()
	back, err := resp.Location()
	if err != nil {
		f.t.Fatal(err)
	}
	return back.Query()
}

func (f *fixture) signIn() (*SignIn, error) {
	f.t.Helper()
	location, cookie := f.begin()
	done, err := f.Finish(f.t.Context(), cookie, f.authorize(location))
	if retry, ok := errors.AsType[*RetryError](err); ok {
		return f.Finish(f.t.Context(), retry.Cookie, f.authorize(retry.Location))
	}
	return done, err
}

func (f *fixture) mustSignIn() *SignIn {
	f.t.Helper()
	done, err := f.signIn()
	if err != nil {
		f.t.Fatal(err)
	}
	return done
}

func (f *fixture) scopes(cookie string) ([]string, error) {
	session, err := f.Open(cookie)
	if err != nil {
		return nil, err
	}
	scopes, _, err := f.Check(session)
	return scopes, err
}

func wantError(t *testing.T, err, kind error, text string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Errorf("error %v, want %q with %q", err, kind, text)
	}
}

func TestClaimsDetermineScopesAndName(t *testing.T) {
	for name, tt := range map[string]struct {
		provider    behavior
		groupsClaim string
		want        []string
		author      string
	}{
		"group":             {provider: behavior{IDToken: admin}, want: []string{"admin"}, author: "Test User (user-1)"},
		"group as a string": {provider: behavior{IDToken: values{"groups": "admins"}}, want: []string{"admin"}, author: "user-1"},
		"nested claim":      {behavior{IDToken: values{"realm": values{"roles": []string{"admins"}}}}, "realm.roles", []string{"admin"}, "user-1"},
		"URL as the claim":  {behavior{IDToken: values{"https://a.example/g": []string{"admins"}}}, "https://a.example/g", []string{"admin"}, "user-1"},
		"email":             {provider: behavior{IDToken: values{"email": "a@EXAMPLE.com", "email_verified": "true"}}, want: []string{"links:read"}, author: "a@EXAMPLE.com"},
		"both, in the userinfo": {
			provider: behavior{UserInfo: values{"name": "Test\n\u202eUser", "groups": []string{"admins"}, "email": "a@example.com", "email_verified": true}},
			want:     []string{"admin", "links:read"}, author: "TestUser (a@example.com)",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, tt.provider)
			if tt.groupsClaim != "" {
				f.settings.GroupsClaim = tt.groupsClaim
			}
			done := f.mustSignIn()
			got, err := f.scopes(done.Cookie)
			if diff := cmp.Diff(tt.want, got); err != nil || diff != "" {
				t.Errorf("error %v, scopes (-want +got):\n%s", err, diff)
			}
			if got := done.Session.Author(); got != tt.author {
				t.Errorf("author %q, want %q", got, tt.author)
			}
		})
	}
}

func TestNoAccessWithoutMatchingGrant(t *testing.T) {
	verified := func(email string) behavior { return behavior{IDToken: values{"email": email, "email_verified": true}} }
	for name, b := range map[string]behavior{
		"no claims":           {},
		"other group":         {IDToken: values{"groups": []string{"Admins", "admins2"}}},
		"unverified email":    {IDToken: values{"email": "a@example.com", "email_verified": false}},
		"no email_verified":   {IDToken: values{"email": "a@example.com"}},
		"another is verified": {IDToken: values{"email": "a@example.com"}, UserInfo: values{"email": "a@other.example", "email_verified": true}},
		"another's userinfo":  {UserInfo: values{"sub": "user-2", "groups": []string{"admins"}}},
		"subdomain":           verified("a@sub.example.com"),
		"suffix":              verified("a@notexample.com"),
		"domain in the name":  verified(`"a@example.com"@other.example`),
		"only a domain":       verified("example.com"),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := newFixture(t, b).signIn()
			wantError(t, err, ErrNoAccess, "no grant")
		})
	}
	f := newFixture(t, behavior{IDToken: admin})
	f.settings.Grants = nil
	_, err := f.signIn()
	wantError(t, err, ErrNoAccess, "no grant")
}

func TestOnlyWorkspaceAccountsHaveVerifiedEmailAtGoogle(t *testing.T) {
	for hd, want := range map[string]string{"": "", "example.com": "a@example.com"} {
		var who identity
		who.add(claims{"email": "a@example.com", "email_verified": true, "hd": hd}, &link.SSO{Issuer: googleIssuer + "/"})
		if who.email != want {
			t.Errorf("hd %q: email %q, want %q", hd, who.email, want)
		}
	}
}

func TestInvalidIDTokenIsRejected(t *testing.T) {
	for want, b := range map[string]behavior{
		"different provider": {IDToken: values{"iss": "https://other.example"}},
		"expected audience":  {IDToken: values{"aud": "other"}},
		"issued to":          {IDToken: values{"aud": []string{ssotest.ClientID, "other"}, "azp": "other"}},
		"expired":            {IDToken: values{"exp": time.Now().Add(-time.Hour).Unix()}},
		"nonce":              {IDToken: values{"nonce": "other"}},
		"no subject":         {IDToken: values{"sub": ""}},
		"signature":          {IDToken: values{}, WrongKey: true},
	} {
		t.Run(want, func(t *testing.T) {
			b.IDToken["groups"] = "admins"
			_, err := newFixture(t, b).signIn()
			wantError(t, err, ErrRejected, want)
		})
	}
}

func TestResponseMustMatchItsAttempt(t *testing.T) {
	f := newFixture(t, behavior{IDToken: admin})
	location, cookie := f.begin()
	otherLocation, otherCookie := f.begin()
	finish := func(cookie string, changes url.Values) error {
		q := f.authorize(location)
		for name, v := range changes {
			q[name] = v
		}
		_, err := f.Finish(t.Context(), cookie, q)
		return err
	}
	wantError(t, finish("", nil), ErrRejected, "didn't start it")
	wantError(t, finish(otherCookie, nil), ErrRejected, "didn't start it")
	wantError(t, finish(cookie, url.Values{"code": f.authorize(otherLocation)["code"]}), ErrRejected, "invalid_grant")
	wantError(t, finish(cookie, url.Values{"iss": {"https://other.example"}}), ErrRejected, "other.example")
	wantError(t, finish(cookie, url.Values{"error": {"access_denied"}}), ErrRejected, "access_denied")
	if _, err := f.Open(CookiePrefix + cookie); err == nil {
		t.Error("the cookie of an attempt was accepted as a session")
	}
	if err := finish(cookie, nil); err != nil {
		t.Fatal(err)
	}
	wantError(t, finish(cookie, nil), ErrRejected, "already been completed") // with a new, valid code

	location, cookie = f.begin()
	f.now = f.now.Add(AttemptLifetime)
	wantError(t, finish(cookie, nil), ErrRejected, "15 minutes")
}

func TestWrongClientSecretIsNotShown(t *testing.T) {
	f := newFixture(t, behavior{IDToken: admin})
	f.settings.ClientSecret = "mistyped"
	_, err := f.signIn()
	wantError(t, err, ErrRejected, "invalid_client")
	if strings.Contains(fmt.Sprint(err), "mistyped") {
		t.Errorf("the error contains the secret: %v", err)
	}
}

func TestUnusableProviderIsReported(t *testing.T) {
	for want, b := range map[string]behavior{
		"503":                    {Down: true},
		"https://other.example":  {Metadata: values{"issuer": "https://other.example"}},
		"authorization_endpoint": {Metadata: values{"authorization_endpoint": "javascript:void(0)"}},
		"too large":              {Metadata: values{"padding": strings.Repeat("x", maxResponse)}},
	} {
		t.Run(want, func(t *testing.T) {
			f := newFixture(t, b)
			_, _, err := f.Begin(t.Context(), "")
			wantError(t, err, ErrUnavailable, want)
			f.provider.Set(behavior{IDToken: admin})
			f.now = f.now.Add(failureLifetime)
			f.mustSignIn()
		})
	}
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestSecretIsNotSentWithoutHTTPS(t *testing.T) {
	transport := secureTransport{transportFunc(func(*http.Request) (*http.Response, error) { return nil, errors.New("sent") })}
	_, err := transport.RoundTrip(&http.Request{URL: &url.URL{Scheme: "http", Host: "login.example"}})
	if !strings.Contains(fmt.Sprint(err), "doesn't use https") {
		t.Errorf("error %v, want a refusal", err)
	}
}

func TestOutageDuringSignInKeepsSessions(t *testing.T) {
	f := newFixture(t, behavior{IDToken: admin})
	done := f.mustSignIn()
	location, cookie := f.begin()
	query := f.authorize(location)
	f.provider.Set(behavior{Down: true})
	_, err := f.Finish(t.Context(), cookie, query)
	wantError(t, err, ErrUnavailable, "503")
	if _, err := f.scopes(done.Cookie); err != nil {
		t.Error(err)
	}
}

func TestRequestedScopes(t *testing.T) {
	for want, supported := range map[string][]string{"openid profile email roles": nil, "openid profile email groups roles": {"groups"}} {
		f := newFixture(t, behavior{Metadata: values{"scopes_supported": supported}})
		f.settings.ExtraScopes = []string{"email", "roles"}
		if location, _ := f.begin(); !strings.Contains(location, "scope="+url.QueryEscape(want)+"&") {
			t.Errorf("location %s, want the scopes %s", location, want)
		}
	}
}

func TestSessionEnds(t *testing.T) {
	for name, end := range map[string]func(f *fixture, cookie string){
		"expiry":                        func(f *fixture, _ string) { f.now = f.now.Add(12 * time.Hour) },
		"expiry despite a higher limit": func(f *fixture, _ string) { f.settings.SessionHours, f.now = 24, f.now.Add(12*time.Hour) },
		"lower limit":                   func(f *fixture, _ string) { f.settings.SessionHours = 1 },
		"grant removed":                 func(f *fixture, _ string) { f.settings.Grants = f.settings.Grants[1:] },
		"secret rotated":                func(f *fixture, _ string) { f.settings.ClientSecret = "next" },
		"issuer changed":                func(f *fixture, _ string) { f.settings.Issuer = "https://other.example" },
		"signed out":                    func(f *fixture, cookie string) { f.SignOut(f.t.Context(), cookie) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, behavior{IDToken: admin})
			cookie := f.mustSignIn().Cookie
			f.now = f.now.Add(11 * time.Hour)
			if _, err := f.scopes(cookie); err != nil {
				t.Fatal(err)
			}
			end(f, cookie)
			_, err := f.scopes(cookie)
			wantError(t, err, ErrSessionEnded, "")
		})
	}
}

func TestLargestSessionFitsIntoCookie(t *testing.T) {
	f := newFixture(t, behavior{})
	var groups []string
	f.settings.Grants = nil
	for i := range 1000 {
		groups = append(groups, fmt.Sprintf("%0100d", i))
		if i < link.MaxSSOGrants {
			f.settings.Grants = append(f.settings.Grants, link.SSOGrant{Group: groups[i], Scopes: []string{"admin"}})
		}
	}
	long := strings.Repeat("x", 240)
	f.provider.Set(behavior{IDToken: values{"groups": groups, "name": long, "sub": long, "email": long + "@example.com", "email_verified": true}})
	if size := len(f.mustSignIn().Cookie); size > 4000 {
		t.Errorf("the cookie has %d bytes, but browsers keep about 4,000", size)
	}
}

func TestGrantsOfferAllScopesExceptPostback(t *testing.T) {
	var want []string
	for _, scope := range api.Scopes {
		want = append(want, string(scope))
	}
	want = slices.DeleteFunc(want, func(s string) bool { return s == string(api.ScopePostback) })
	if diff := cmp.Diff(want, link.SSOScopes); diff != "" {
		t.Errorf("scopes (-want +got):\n%s", diff)
	}
}
