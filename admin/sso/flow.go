package sso

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"turnout/internal/excerpt"
)

const (
	// AttemptLifetime is how long a person may take to sign in at the provider.
	AttemptLifetime = 15 * time.Minute

	attemptKind = "attempt"
)

// An attempt is a sign-in in progress.
type attempt struct {
	State    string    `json:"state"`
	Nonce    string    `json:"nonce"`
	Verifier string    `json:"verifier"` // for PKCE
	Page     string    `json:"page"`
	Expires  time.Time `json:"expires"`

	WithoutGroups bool `json:"without_groups,omitempty"` // see RetryError
}

// Begin starts a sign-in. It returns the provider's URL to which the browser must go, and a cookie that
// the browser must present to [Service.Finish], which will return page.
func (s *Service) Begin(ctx context.Context, page string) (location, cookie string, err error) {
	c, err := s.client()
	if err != nil {
		return "", "", err
	}
	return s.begin(ctx, c, attempt{Page: page})
}

// begin completes a, and returns the results of [Service.Begin] for it.
func (s *Service) begin(ctx context.Context, c *client, a attempt) (location, cookie string, err error) {
	p, err := s.provider(ctx, c.Issuer)
	if err != nil {
		return "", "", err
	}
	a.State = rand.Text()
	a.Nonce = rand.Text()
	a.Verifier = oauth2.GenerateVerifier()
	a.Expires = s.opts.Now().Add(AttemptLifetime)
	cookie, err = c.seal(attemptKind, a)
	return c.oauth(p, a.WithoutGroups).AuthCodeURL(a.State, oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier)), cookie, err
}

// A SignIn is the result of a successful sign-in.
type SignIn struct {
	Session *Session
	Cookie  string // contains the session; see Service.Open
	Page    string // the argument of Service.Begin
}

// A RetryError means that the provider has refused a scope, and that the browser must try once more,
// without the scope "groups". Keycloak, for example, lists that scope if any client has it. The fields
// are like the results of [Service.Begin].
type RetryError struct{ Location, Cookie string }

func (*RetryError) Error() string { return "the provider has refused a scope" }

var errReplayed = fmt.Errorf("%w: it has already been completed; start again", ErrRejected)

// Finish completes a sign-in. cookie is the result of [Service.Begin], and query is the provider's
// response. The error may be a *[RetryError].
func (s *Service) Finish(ctx context.Context, cookie string, query url.Values) (*SignIn, error) {
	c, err := s.client()
	if err != nil {
		return nil, err
	}
	a, err := s.checkResponse(c, cookie, query)
	if err != nil {
		return nil, err
	}
	if query.Get("error") == "invalid_scope" && c.usesGroups() && !a.WithoutGroups {
		var retry RetryError
		if retry.Location, retry.Cookie, err = s.begin(ctx, c, attempt{Page: a.Page, WithoutGroups: true}); err != nil {
			return nil, err
		}
		return nil, &retry
	}
	if query.Has("error") || query.Get("code") == "" {
		return nil, fmt.Errorf("%w by the provider: %s %s", ErrRejected, excerpt.Quote(query.Get("error"), 100), excerpt.Clip(query.Get("error_description"), 400))
	}
	who, err := s.redeem(oidc.ClientContext(ctx, httpClient), c, a, query.Get("code"))
	if err != nil {
		return nil, err
	}
	session := who.session(c.SSO, s.opts.Now())
	if len(session.scopes(c.Grants)) == 0 {
		s.opts.Logger.Warn("sign-in refused: no grant matches", "person", session.Author(), "verified_email", session.Email,
			"groups", excerpt.Clip(fmt.Sprintf("%q", who.groups), 2000))
		return nil, fmt.Errorf("%w: %s", ErrNoAccess, who.explainRefusal(c, session))
	}
	if cookie, err = c.seal(sessionKind, session); err != nil {
		return nil, err
	}
	// Only successful sign-ins are recorded, so strangers can't fill the set.
	if !s.opts.Spent.Set(a.State, a.Expires) {
		return nil, errReplayed
	}
	s.opts.Spent.Flush(ctx)
	return &SignIn{Session: session, Cookie: CookiePrefix + cookie, Page: a.Page}, nil
}

// checkResponse returns the attempt in cookie if query is a response to it.
func (s *Service) checkResponse(c *client, cookie string, query url.Values) (a attempt, err error) {
	if !c.unseal(attemptKind, cookie, &a) || a.State != query.Get("state") {
		return a, fmt.Errorf("%w: this browser didn't start it, or has started another one since; start again at %s", ErrRejected, c.ConsoleURL)
	}
	if !s.opts.Now().Before(a.Expires) {
		return a, fmt.Errorf("%w: it took more than %.0f minutes; start again", ErrRejected, AttemptLifetime.Minutes())
	}
	if _, spent := s.opts.Spent.Get(a.State); spent {
		return a, errReplayed
	}
	if issuer := query.Get("iss"); issuer != "" && !sameIssuer(issuer, c.Issuer) { // RFC 9207
		return a, fmt.Errorf("%w: the response is from the issuer %s, want %q", ErrRejected, excerpt.Quote(issuer, 200), c.Issuer)
	}
	return a, nil
}

// redeem exchanges an authorization code for the person's identity.
func (s *Service) redeem(ctx context.Context, c *client, a attempt, code string) (*identity, error) {
	p, err := s.provider(ctx, c.Issuer)
	if err != nil {
		return nil, err
	}
	token, err := c.oauth(p, a.WithoutGroups).Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		// The body isn't shown, because it might repeat the request, including the client secret.
		reason := ErrRejected
		if refusal.Response.StatusCode >= 500 {
			reason = ErrUnavailable
		}
		return nil, fmt.Errorf("%w: the provider's token endpoint responded with status %d and the error %s", reason, refusal.Response.StatusCode, excerpt.Quote(refusal.ErrorCode, 100))
	} else if err != nil {
		return nil, fmt.Errorf("%w: %s", ErrUnavailable, brief(err))
	}
	raw, _ := token.Extra("id_token").(string)
	if raw == "" {
		return nil, fmt.Errorf("%w: the provider sent no ID token", ErrRejected)
	}
	id, err := p.Verifier(&oidc.Config{ClientID: c.ClientID, Now: s.opts.Now}).Verify(ctx, raw)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", ErrRejected, brief(err))
	}
	var all claims
	switch err := id.Claims(&all); {
	case err != nil || id.Subject == "":
		return nil, fmt.Errorf("%w: the ID token has no subject", ErrRejected)
	case id.Nonce != a.Nonce:
		return nil, fmt.Errorf("%w: the ID token's nonce belongs to another sign-in", ErrRejected)
	case all.text("azp") != "" && all.text("azp") != c.ClientID:
		return nil, fmt.Errorf("%w: the ID token was issued to the client %s", ErrRejected, excerpt.Quote(all.text("azp"), 200))
	}
	who := &identity{subject: id.Subject}
	who.add(all, c.SSO)
	// Some providers leave these claims out of the ID token.
	if p.UserInfoEndpoint() != "" && (who.name == "" || who.email == "" || c.usesGroups() && who.groups == nil) {
		if err := who.addUserInfo(ctx, p, token, c.SSO); err != nil {
			s.opts.Logger.Warn("the provider's userinfo can't be used; relying on the ID token", "error", brief(err))
			who.incomplete = true
		}
	}
	if c.usesGroups() && who.groups == nil {
		// The audience of an access token is the APIs that it is for.
		who.addAccessToken(ctx, p.Verifier(&oidc.Config{SkipClientIDCheck: true, Now: s.opts.Now}), token, c.SSO)
	}
	return who, nil
}
