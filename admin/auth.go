package admin

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/session"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/raftstore"
)

// identify returns the caller of r. For a forwarded request, the caller is the client of the
// forwarding node. The client's token is looked up again, because the forwarding node may not know
// yet that the token was deleted. If the token is missing here, it may just have been created, so
// identify catches up with the leader and retries.
func (s *Server) identify(r *request) (principal, error) {
	if !r.forwarded {
		return s.authenticate(r.Request, asBearer)
	}
	by, err := forwardedCaller(r.Header)
	if err != nil {
		return by, err
	}
	t, lookupErr := s.lookupToken(by)
	if lookupErr != nil && s.syncWithLeader(r.Context()) {
		t, lookupErr = s.lookupToken(by)
	}
	by.binding = t.Links.Resolve(s.opts.Partners)
	return by, lookupErr
}

// forwardedCaller returns the caller that the forwarding node has put in the headers.
func forwardedCaller(h http.Header) (principal, error) {
	by, ok := parsePrincipal(h.Get(principalHeader))
	by.forwardedBy, by.owner = h.Get(forwardedHeader), session.Owner(h.Get(ownerHeader))
	if !ok || by.forwardedBy == "" {
		return principal{}, api.NewProblem(api.KindUnauthorized, "a call between nodes needs the headers %s and %s, which name the caller and the forwarding node", principalHeader, forwardedHeader)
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
func (s *Server) authenticate(r *http.Request, how presentation) (principal, error) {
	header := r.Header.Get("Authorization")
	inConsole := header == ""
	if inConsole {
		how = asCookie
		var err error
		if header, err = cookieAuthorization(r); err != nil {
			s.recordAuthFailure(r, "foreign")
			return principal{}, err
		}
	}
	if onPartnerPage(r) {
		return s.authenticatePartner(r, header)
	}
	if header == "" {
		s.recordAuthFailure(r, "missing")
		return principal{}, api.NewProblem(api.KindUnauthorized, "the Authorization header is missing, want: Bearer <token>")
	}
	scheme, token, _ := strings.Cut(header, " ")
	token = strings.TrimSpace(token)
	if inConsole && strings.HasPrefix(token, sso.CookiePrefix) && !s.isAdminToken(r, token) {
		return s.authenticateSession(r, token)
	}
	by, reason := principal{}, "malformed"
	if strings.EqualFold(scheme, "Bearer") {
		by, reason = s.verifyToken(r, token, how)
	}
	if reason == "" {
		by.console = inConsole
		return by, nil
	}
	// Only failures are throttled. Valid tokens are too long to guess, so accepting them during an
	// attack is safe, and an attacker cannot lock out the operators.
	wait := s.throttle.add(clientNetwork(r), s.opts.Now())
	if wait == 0 && reason == "unknown" && s.refreshTokens(r.Context(), token) {
		if by, reason = s.verifyToken(r, token, how); reason == "" {
			s.throttle.refund(clientNetwork(r))
			by.console = inConsole
			return by, nil
		}
	}
	s.recordAuthFailure(r, reason)
	if wait > 0 {
		return by, api.NewProblem(api.KindTooManyFailures, "at most %d failed attempts per minute and address", failuresPerMinute).Retry(wait)
	}
	if onPublicConsole(r) {
		return by, api.NewProblem(api.KindUnauthorized, "this address accepts only people who have signed in with a valid link or invitation; tokens work on the admin port")
	}
	if reason == "unknown" && adminTokenPattern.MatchString(token) {
		return by, api.NewProblem(api.KindUnauthorized, "the token is the admin.token of another node, or an old one of this node %s: each is valid on its own node only", s.opts.NodeID)
	}
	return by, api.NewProblem(api.KindUnauthorized, "the token is %s", reason)
}

// authenticatePartner is the part of authenticate for the public partner page. It accepts only tokens
// that are bound to a partner. All other tokens are treated alike, whether or not they are valid
// elsewhere, so that the page can't be used to test them.
func (s *Server) authenticatePartner(r *http.Request, authorization string) (principal, error) {
	refusal := api.NewProblem(api.KindUnauthorized, "this invitation is not valid, or no longer; ask your contact for a new link")
	if authorization == "" {
		return principal{}, refusal
	}
	scheme, token, _ := strings.Cut(authorization, " ")
	verify := func() (principal, bool) {
		t, reason := api.FindToken(s.opts.Store, strings.TrimSpace(token), s.opts.Now())
		if _, exists := s.opts.Partners.Partners()[t.Links.PartnerName()]; reason != "" || !exists || !strings.EqualFold(scheme, "Bearer") {
			return principal{}, false
		}
		return s.useToken(t), true
	}
	if by, ok := verify(); ok {
		return by, nil
	}
	wait := s.throttle.add(clientNetwork(r), s.opts.Now())
	// An invitation may be opened before this node knows it. Only signing in waits for the leader.
	if wait == 0 && r.Method == http.MethodPost && s.syncWithLeader(r.Context()) {
		if by, ok := verify(); ok {
			s.throttle.refund(clientNetwork(r))
			return by, nil
		}
	}
	s.recordAuthFailure(r, "unknown")
	if wait > 0 {
		refusal = api.NewProblem(api.KindTooManyFailures, "at most %d failed attempts per minute and address", failuresPerMinute).Retry(wait)
	}
	return principal{}, refusal
}

// refreshTokens updates the source of an unknown token, which may have just been created through
// another node or written to a file. It reports whether the token should be verified again.
func (s *Server) refreshTokens(ctx context.Context, token string) bool {
	if strings.HasPrefix(token, api.TokenPrefix+"_") {
		return s.syncWithLeader(ctx)
	}
	s.opts.AdminTokens.Refresh()
	return true
}

// adminTokenPattern matches the contents of a node's admin.token file.
var adminTokenPattern = regexp.MustCompile(`^[A-Z2-7]{52}$`)

// recordAuthFailure counts a request without a valid token. It logs at most one such request per
// failureLogInterval.
func (s *Server) recordAuthFailure(r *http.Request, reason string) {
	s.metrics.authFailures.WithLabelValues(reason).Inc()
	if unlogged, ok := s.throttle.shouldLog(s.opts.Now()); ok {
		s.opts.Logger.Warn("admin call rejected: no valid token", "token", reason, "client", r.RemoteAddr,
			"method", api.Clip(r.Method), "path", api.Clip(r.URL.EscapedPath()), "unlogged_before", unlogged)
	}
}

// syncWithLeader waits until this node has applied all committed writes, and reports whether it
// succeeded within writeTimeout.
func (s *Server) syncWithLeader(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	return s.opts.Store.Linearize(ctx) == nil
}

// verifyToken returns the principal for a plaintext token. If the token is invalid, reason is
// "unknown" or "expired".
//
// The public console accepts only sessions, and the links and invitations that start them. It treats all other
// tokens as unknown, so that it can't be used to test them.
func (s *Server) verifyToken(r *http.Request, token string, how presentation) (by principal, reason string) {
	if s.isAdminToken(r, token) {
		return principal{id: rootID, scopes: adminOnly, adminToken: token, owner: session.AdminOwner(s.opts.NodeID, token)}, ""
	}
	if t, reason := api.FindToken(s.opts.Store, token, s.opts.Now()); reason == "" && (how == toSignIn || !onPublicConsole(r)) {
		by = s.useToken(t)
	} else if reason == "expired" {
		return principal{}, reason
	} else if how != asBearer {
		by = s.verifySession(r.Context(), token, how == toSignIn)
	}
	if by.id == "" || onPublicConsole(r) && by.partner() != "" {
		return principal{}, "unknown"
	}
	return by, ""
}

func (s *Server) isAdminToken(r *http.Request, token string) bool {
	return !onPublicConsole(r) && s.opts.AdminTokens.Contains(token)
}

// verifySession returns the principal for the secret of a session, or of a sign-in link if isLink is true. It
// returns the zero principal if the secret is invalid.
func (s *Server) verifySession(ctx context.Context, secret string, isLink bool) principal {
	v, ok := s.opts.Sessions.Open(ctx, secret)
	if !ok || v.IsLink != isLink {
		return principal{}
	}
	by := principal{id: rootID, scopes: adminOnly}
	if !v.Owner.IsAdmin() {
		t, err := s.lookupToken(principal{id: string(v.Owner)})
		if err != nil {
			return principal{}
		}
		by = s.useToken(t)
	}
	by.owner, by.sessionID = v.Owner, v.ID
	return by
}

// useToken records the use of a valid stored token, and returns its principal.
func (s *Server) useToken(t raftstore.Token) (by principal) {
	s.opts.TokenUse.Set(t.ID, s.opts.Now())
	by.id = t.ID
	by.owner = session.Owner(t.ID)
	by.binding = t.Links.Resolve(s.opts.Partners)
	for _, v := range t.Scopes {
		by.scopes = append(by.scopes, api.Scope(v))
	}
	return by
}

// recheckToken returns an error if p's token has expired or been deleted since the request began.
func (s *Server) recheckToken(p principal) error {
	_, err := s.lookupToken(p)
	return err
}

// lookupToken returns p's stored token, or a problem if the token has expired or been deleted. A
// node's admin token and a person's session are not stored, so lookupToken returns the zero Token
// for them.
func (s *Server) lookupToken(p principal) (t raftstore.Token, err error) {
	if p.session != nil {
		return t, s.recheckSession(p)
	}
	if p.sessionID != "" && !s.opts.Sessions.Valid(p.sessionID) {
		return t, api.NewProblem(api.KindUnauthorized, "the session has ended")
	}
	if p.id == rootID {
		if p.adminToken != "" && !s.opts.AdminTokens.Contains(p.adminToken) {
			return t, api.NewProblem(api.KindUnauthorized, "the admin token has been replaced")
		}
		return t, nil
	}
	t, ok := s.opts.Store.TokenByID(p.id)
	if !ok || !t.ExpiresAt.IsZero() && !s.opts.Now().Before(t.ExpiresAt) {
		return t, api.NewProblem(api.KindUnauthorized, "the token has been deleted or has expired")
	}
	return t, nil
}

// authorize returns a problem if p lacks the scope for route t. It also returns a problem if p's
// token is bound to certain links or to a partner, and t does not accept such tokens.
func (s *Server) authorize(t *route, p principal) error {
	scopes := t.scopes
	if p.partner() != "" {
		if err := s.authorizePartner(t, p); err != nil {
			s.metrics.authFailures.WithLabelValues("scope").Inc()
			return err
		}
		scopes = t.partnerScopes
	}
	if p.hasAnyScope(scopes) {
		if p.binding.Empty() || t.allowBound || p.partner() != "" {
			return nil
		}
		s.metrics.authFailures.WithLabelValues("scope").Inc()
		return api.NewProblem(api.KindForbidden, "the token is bound to tags or domains, and this call isn't limited to their links")
	}
	s.metrics.authFailures.WithLabelValues("scope").Inc()
	want := toStrings(scopes)
	problem := api.NewProblem(api.KindForbidden, "this needs a token with the scope %s, yours has %s", strings.Join(want, " or "), api.OneOf(toStrings(p.scopes)))
	problem.Scopes = want
	return problem
}

// rootID is the principal ID of a node's admin tokens. It cannot collide with the ID of a stored
// token.
const rootID = "root"

// A principal is the authenticated caller of a request.
type principal struct {
	id          string // token ID, rootID, or personPrefix and a person's account
	scopes      []api.Scope
	forwardedBy string // ID of the forwarding node; empty for a direct request

	binding *raftstore.LinkBinding // restricts the visible links; nil if unrestricted

	console bool // authenticated by the console's session cookie

	adminToken string       // the admin token that a direct request presented, if any
	session    *sso.Session // nil unless the caller has used single sign-on

	owner     session.Owner // whose sessions are the caller's own; empty after single sign-on
	sessionID string        // the session or sign-in link that a direct request presented, if any
}

// partner returns the name of the partner that p's token is bound to, or "" if there is none.
func (p principal) partner() string { return p.binding.PartnerName() }

// String encodes p's ID and scopes for a forwarded request. See parsePrincipal.
func (p principal) String() string {
	id := p.id
	if p.session != nil {
		id = personPrefix + p.session.Encode()
	}
	return strings.Join(append([]string{id}, toStrings(p.scopes)...), " ")
}

// parsePrincipal parses the result of [principal.String]. Scopes that this version does not know
// are accepted, but grant nothing.
func parsePrincipal(text string) (p principal, ok bool) {
	fields := strings.Split(text, " ")
	if len(fields) < 2 || slices.Contains(fields, "") {
		return principal{}, false
	}
	p.id = fields[0]
	if encoded, isPerson := strings.CutPrefix(p.id, personPrefix); isPerson {
		if p.session, ok = sso.Decode(encoded); !ok {
			return principal{}, false
		}
		p.id = personPrefix + p.session.Account()
	}
	for _, v := range fields[1:] {
		p.scopes = append(p.scopes, api.Scope(v))
	}
	return p, true
}

// hasAnyScope reports whether p has at least one of the scopes in want. It returns true if want is
// empty.
func (p principal) hasAnyScope(want []api.Scope) bool {
	if len(want) == 0 {
		return true
	}
	return slices.ContainsFunc(want, func(w api.Scope) bool {
		return slices.ContainsFunc(p.scopes, func(s api.Scope) bool { return s.Grants(w) })
	})
}

func toStrings[T ~string](list []T) []string {
	out := make([]string, len(list))
	for i, v := range list {
		out[i] = string(v)
	}
	return out
}
