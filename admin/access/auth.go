package access

import (
	"context"
	"net/http"
	"regexp"
	"strings"

	"turnout/admin/route"
	"turnout/admin/session"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/raftstore"
)

// Identify returns the caller of r. For a forwarded request, the caller is the client of the
// forwarding node. The client's token is looked up again, because the forwarding node may not know
// yet that the token was deleted. If the token is missing here, it may just have been created, so
// Identify catches up with the leader and retries.
func (a *API) Identify(r *route.Request) (route.Caller, error) {
	if !r.Forwarded {
		return a.authenticate(r.Request, asBearer)
	}
	by, err := forwardedCaller(r.Header)
	if err != nil {
		return by, err
	}
	t, lookupErr := a.lookupToken(by)
	if lookupErr != nil && a.Router.SyncWithLeader(r.Context()) {
		t, lookupErr = a.lookupToken(by)
	}
	by.Binding = t.Links.Resolve(a.Partners)
	return by, lookupErr
}

// forwardedCaller returns the caller that the forwarding node has put in the headers.
func forwardedCaller(h http.Header) (route.Caller, error) {
	by, ok := route.ParseCaller(h.Get(route.CallerHeader))
	by.ForwardedBy, by.Owner = h.Get(route.ForwardedHeader), session.Owner(h.Get(route.OwnerHeader))
	if !ok || by.ForwardedBy == "" {
		return route.Caller{}, api.NewProblem(api.KindUnauthorized, "a call between nodes needs the headers %s and %s, which name the caller and the forwarding node", route.CallerHeader, route.ForwardedHeader)
	}
	return by, nil
}

// A presentation is the way in which a token was presented. It determines which kinds of tokens are accepted.
type presentation uint8

const (
	asBearer presentation = iota
	asCookie
	toSignIn
)

// authenticate returns the caller identified by r's bearer token or session cookie. If there is no
// valid token, it records the failure and returns a problem. how applies to the Authorization header.
func (a *API) authenticate(r *http.Request, how presentation) (route.Caller, error) {
	header := r.Header.Get("Authorization")
	inConsole := header == ""
	if inConsole {
		how = asCookie
		var err error
		if header, err = cookieAuthorization(r); err != nil {
			a.recordAuthFailure(r, "foreign")
			return route.Caller{}, err
		}
	}
	if route.OnPartnerPage(r) {
		return a.authenticatePartner(r, header)
	}
	if header == "" {
		a.recordAuthFailure(r, "missing")
		return route.Caller{}, api.NewProblem(api.KindUnauthorized, "the Authorization header is missing, want: Bearer <token>")
	}
	scheme, token, _ := strings.Cut(header, " ")
	token = strings.TrimSpace(token)
	if inConsole && strings.HasPrefix(token, sso.CookiePrefix) && !a.isAdminToken(r, token) {
		return a.authenticateSession(r, token)
	}
	by, reason := route.Caller{}, "malformed"
	if strings.EqualFold(scheme, "Bearer") {
		by, reason = a.verifyToken(r, token, how)
	}
	if reason == "" {
		by.Console = inConsole
		return by, nil
	}
	// Only failures are throttled. Valid tokens are too long to guess, so accepting them during an
	// attack is safe, and an attacker cannot lock out the operators.
	wait := a.throttle.add(route.ClientNetwork(r), a.Router.Now())
	if wait == 0 && reason == "unknown" && a.refreshTokens(r.Context(), token) {
		if by, reason = a.verifyToken(r, token, how); reason == "" {
			a.throttle.refund(route.ClientNetwork(r))
			by.Console = inConsole
			return by, nil
		}
	}
	a.recordAuthFailure(r, reason)
	if wait > 0 {
		return by, api.NewProblem(api.KindTooManyFailures, "at most %d failed attempts per minute and address", failuresPerMinute).Retry(wait)
	}
	if route.OnPublicConsole(r) {
		return by, api.NewProblem(api.KindUnauthorized, "this address accepts only people who have signed in with a valid link or invitation; tokens work on the admin port")
	}
	if reason == "unknown" && adminTokenPattern.MatchString(token) {
		return by, api.NewProblem(api.KindUnauthorized, "the token is the admin.token of another node, or an old one of this node %s: each is valid on its own node only", a.Router.NodeID)
	}
	return by, api.NewProblem(api.KindUnauthorized, "the token is %s", reason)
}

// authenticatePartner is the part of authenticate for the public partner page. It accepts only tokens
// that are bound to a partner. All other tokens are treated alike, whether or not they are valid
// elsewhere, so that the page can't be used to test them.
func (a *API) authenticatePartner(r *http.Request, authorization string) (route.Caller, error) {
	refusal := api.NewProblem(api.KindUnauthorized, "this invitation is not valid, or no longer; ask your contact for a new link")
	if authorization == "" {
		return route.Caller{}, refusal
	}
	scheme, token, _ := strings.Cut(authorization, " ")
	verify := func() (route.Caller, bool) {
		t, reason := api.FindToken(a.Store, strings.TrimSpace(token), a.Router.Now())
		if _, exists := a.Partners.Partners()[t.Links.PartnerName()]; reason != "" || !exists || !strings.EqualFold(scheme, "Bearer") {
			return route.Caller{}, false
		}
		return a.useToken(r.Context(), t), true
	}
	if by, ok := verify(); ok {
		return by, nil
	}
	wait := a.throttle.add(route.ClientNetwork(r), a.Router.Now())
	// An invitation may be opened before this node knows it. Only signing in waits for the leader.
	if wait == 0 && r.Method == http.MethodPost && a.Router.SyncWithLeader(r.Context()) {
		if by, ok := verify(); ok {
			a.throttle.refund(route.ClientNetwork(r))
			return by, nil
		}
	}
	a.recordAuthFailure(r, "unknown")
	if wait > 0 {
		refusal = api.NewProblem(api.KindTooManyFailures, "at most %d failed attempts per minute and address", failuresPerMinute).Retry(wait)
	}
	return route.Caller{}, refusal
}

// refreshTokens updates the source of an unknown token, which may have just been created through
// another node or written to a file. It reports whether the token should be verified again.
func (a *API) refreshTokens(ctx context.Context, token string) bool {
	if strings.HasPrefix(token, api.TokenPrefix+"_") {
		return a.Router.SyncWithLeader(ctx)
	}
	a.AdminTokens.Refresh()
	return true
}

// adminTokenPattern matches the contents of a node's admin.token file.
var adminTokenPattern = regexp.MustCompile(`^[A-Z2-7]{52}$`)

// recordAuthFailure counts a request without a valid token. It logs at most one such request per
// failureLogInterval.
func (a *API) recordAuthFailure(r *http.Request, reason string) {
	a.Router.CountAuthFailure(reason)
	if unlogged, ok := a.throttle.shouldLog(a.Router.Now()); ok {
		a.Router.Logger.Warn("admin call rejected: no valid token", "token", reason, "client", r.RemoteAddr,
			"method", api.Clip(r.Method), "path", api.Clip(r.URL.EscapedPath()), "unlogged_before", unlogged)
	}
}

// verifyToken returns the caller for a plaintext token. If the token is invalid, reason is
// "unknown" or "expired".
//
// The public console accepts only sessions, and the links and invitations that start them. It treats all other
// tokens as unknown, so that it can't be used to test them.
func (a *API) verifyToken(r *http.Request, token string, how presentation) (by route.Caller, reason string) {
	if a.isAdminToken(r, token) {
		return route.Caller{ID: route.RootID, Scopes: route.Admin.Scopes, AdminToken: token, Owner: session.AdminOwner(a.Router.NodeID, token)}, ""
	}
	if t, reason := api.FindToken(a.Store, token, a.Router.Now()); reason == "" && (how == toSignIn || !route.OnPublicConsole(r)) {
		by = a.useToken(r.Context(), t)
	} else if reason == "expired" {
		return route.Caller{}, reason
	} else if how != asBearer {
		by = a.verifySession(r.Context(), token, how == toSignIn)
	}
	if by.ID == "" || route.OnPublicConsole(r) && !usesConsole(by) {
		return route.Caller{}, "unknown"
	}
	return by, ""
}

// usesConsole reports whether the public console is meant for p. Partners have their own page, and a token that
// can only report conversions belongs to a program.
func usesConsole(p route.Caller) bool { return p.Partner() == "" && p.Meets(route.ReadAny) }

func (a *API) isAdminToken(r *http.Request, token string) bool {
	return !route.OnPublicConsole(r) && a.AdminTokens.Contains(token)
}

// verifySession returns the caller for the secret of a session, or of a sign-in link if isLink is true. It
// returns the zero Caller if the secret is invalid.
func (a *API) verifySession(ctx context.Context, secret string, isLink bool) route.Caller {
	v, ok := a.Sessions.Open(ctx, secret)
	if !ok || v.IsLink != isLink {
		return route.Caller{}
	}
	by := route.Caller{ID: route.RootID, Scopes: route.Admin.Scopes}
	if !v.Owner.IsAdmin() {
		t, err := a.lookupToken(route.Caller{ID: string(v.Owner)})
		if err != nil {
			return route.Caller{}
		}
		by = a.useToken(ctx, t)
	}
	by.Owner, by.SessionID = v.Owner, v.ID
	return by
}

// useToken records the use of a valid stored token, and returns its caller.
func (a *API) useToken(ctx context.Context, t raftstore.Token) (by route.Caller) {
	if dryRun, _ := ctx.Value(dryRunKey{}).(bool); !dryRun {
		a.TokenUse.Set(t.ID, a.Router.Now())
	}
	by.ID = t.ID
	by.Owner = session.Owner(t.ID)
	by.Binding = t.Links.Resolve(a.Partners)
	for _, v := range t.Scopes {
		by.Scopes = append(by.Scopes, api.Scope(v))
	}
	return by
}

// Recheck returns an error if p's token has expired or been deleted since the request began.
func (a *API) Recheck(p route.Caller) error {
	_, err := a.lookupToken(p)
	return err
}

// lookupToken returns p's stored token, or a problem if the token has expired or been deleted. A
// node's admin token and a person's session are not stored, so lookupToken returns the zero Token
// for them.
func (a *API) lookupToken(p route.Caller) (t raftstore.Token, err error) {
	if p.Session != nil {
		return t, a.recheckSession(p)
	}
	if p.SessionID != "" && !a.Sessions.Valid(p.SessionID) {
		return t, api.NewProblem(api.KindUnauthorized, "the session has ended")
	}
	if p.ID == route.RootID {
		if p.AdminToken != "" && !a.AdminTokens.Contains(p.AdminToken) {
			return t, api.NewProblem(api.KindUnauthorized, "the admin token has been replaced")
		}
		return t, nil
	}
	t, ok := a.Store.TokenByID(p.ID)
	if !ok || !t.ExpiresAt.IsZero() && !a.Router.Now().Before(t.ExpiresAt) {
		return t, api.NewProblem(api.KindUnauthorized, "the token has been deleted or has expired")
	}
	return t, nil
}

// Authorize returns a problem if p lacks the scope for route t. It also returns a problem if p's
// token is bound to certain links or to a partner, and t does not accept such tokens.
func (a *API) Authorize(t *route.Route, p route.Caller) error {
	need := t.Needs
	if p.Partner() != "" {
		if err := a.authorizePartner(t, p); err != nil {
			a.Router.CountAuthFailure("scope")
			return err
		}
		need = t.PartnerNeeds
	}
	if p.Meets(need) {
		if p.Binding.Empty() || t.Bound || p.Partner() != "" {
			return nil
		}
		a.Router.CountAuthFailure("scope")
		return api.NewProblem(api.KindForbidden, "the token is bound to tags or domains, and this call isn't limited to their links")
	}
	a.Router.CountAuthFailure("scope")
	want := route.ToStrings(need.Scopes)
	problem := api.NewProblem(api.KindForbidden, "this needs a token with the scope %s, yours has %s", strings.Join(want, " or "), api.OneOf(route.ToStrings(p.Scopes)))
	problem.Scopes = want
	return problem
}
