package sso

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"turnout/internal/excerpt"
	"turnout/raftstore/link"
)

const (
	// requestTimeout limits each request to the provider.
	requestTimeout = 15 * time.Second
	maxResponse    = 1 << 20 // in bytes

	// The provider's metadata and keys are cached for discoveryLifetime. A failure is cached for
	// failureLifetime, because anyone can trigger a discovery.
	discoveryLifetime = time.Hour
	failureLifetime   = 2 * time.Second
)

// httpClient makes all requests to providers. Sign-ins are rare, so it keeps no idle connections.
var httpClient = &http.Client{
	Timeout:   requestTimeout,
	Transport: secureTransport{&http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxConnsPerHost: 32}},
}

// A secureTransport refuses unencrypted requests, which the provider's metadata or a redirect could
// ask for, and limits the size of responses.
type secureTransport struct{ http.RoundTripper }

func (t secureTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !link.IsSecureURL(r.URL) {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, fmt.Errorf("the provider's endpoint %s doesn't use https", r.URL.Redacted())
	}
	resp, err := t.RoundTripper.RoundTrip(r)
	if err == nil {
		resp.Body = http.MaxBytesReader(nil, resp.Body, maxResponse)
	}
	return resp, err
}

// A discovery caches the result of fetching an issuer's metadata.
type discovery struct {
	mu       sync.Mutex // held during the fetch, so that concurrent sign-ins share its result
	issuer   string
	until    time.Time
	provider *oidc.Provider
	err      error
}

// provider returns the metadata of issuer.
func (s *Service) provider(ctx context.Context, issuer string) (*oidc.Provider, error) {
	d := &s.discovery
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.issuer == issuer && s.opts.Now().Before(d.until) {
		return d.provider, d.err
	}
	// The result is shared, so it must not depend on whether this client disconnects.
	ctx = oidc.ClientContext(context.WithoutCancel(ctx), httpClient)
	p, err := oidc.NewProvider(ctx, issuer)
	if mismatch, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok && sameIssuer(mismatch.Discovered, issuer) {
		p, err = oidc.NewProvider(ctx, mismatch.Discovered)
	}
	if err == nil {
		if u, parseErr := url.Parse(p.Endpoint().AuthURL); parseErr != nil || !link.IsSecureURL(u) {
			err = fmt.Errorf("its authorization_endpoint %q is not an https URL", p.Endpoint().AuthURL)
		}
	}
	lifetime := discoveryLifetime
	if err != nil {
		lifetime, err = failureLifetime, fmt.Errorf("%w: the configuration of %s can't be loaded: %s", ErrUnavailable, issuer, brief(err))
	}
	d.issuer = issuer
	d.until = s.opts.Now().Add(lifetime)
	d.provider = p
	d.err = err
	return p, err
}

// sameIssuer reports whether two issuers differ at most in a final slash. Such issuers have the same
// discovery URL, so someone who pastes that URL can't tell which of them is right.
func sameIssuer(a, b string) bool { return strings.TrimSuffix(a, "/") == strings.TrimSuffix(b, "/") }

// brief returns the start of err's message, which may contain a whole response of the provider.
func brief(err error) string { return excerpt.Clip(err.Error(), 400) }

// oauth returns the configuration of the OAuth client for p. Unless withoutGroups is set, it requests the
// scope "groups" if that seems useful.
func (c *client) oauth(p *oidc.Provider, withoutGroups bool) *oauth2.Config {
	var metadata struct {
		Scopes      []string `json:"scopes_supported"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
	_ = p.Claims(&metadata) // both fields are optional
	scopes := []string{oidc.ScopeOpenID, oidc.ScopeProfile, oidc.ScopeEmail}
	// Some providers send groups only with this scope, and others reject it.
	if !withoutGroups && c.usesGroups() && slices.Contains(metadata.Scopes, "groups") {
		scopes = append(scopes, "groups")
	}
	for _, scope := range c.ExtraScopes {
		if !slices.Contains(scopes, scope) {
			scopes = append(scopes, scope)
		}
	}
	endpoint := p.Endpoint() // by default, oauth2 tries both ways of sending the secret
	if slices.Contains(metadata.AuthMethods, "client_secret_post") && !slices.Contains(metadata.AuthMethods, "client_secret_basic") {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return &oauth2.Config{ClientID: c.ClientID, ClientSecret: c.secret, Endpoint: endpoint, RedirectURL: c.ConsoleURL + CallbackPath, Scopes: scopes}
}

func (c *client) usesGroups() bool {
	return slices.ContainsFunc(c.Grants, func(g link.SSOGrant) bool { return g.Group != "" })
}
