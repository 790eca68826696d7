package admin

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"time"

	"turnout/admin/session"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/module"
	"turnout/sales/salesapi"
)

// sessionCookie is the name of the cookie that holds a console user's token or session. It is HttpOnly
// and SameSite=Strict, so scripts cannot read it and other sites cannot cause it to be sent.
const sessionCookie = "turnout_session"

// partnerSessionLifetime is how long a partner stays signed in to the public partner page.
const partnerSessionLifetime = 90 * 24 * time.Hour

// maxCookieAge is the longest time, in seconds, for which browsers keep a cookie. The nodes decide when a session ends.
const maxCookieAge = 400 * 24 * 60 * 60

// consoleHeader marks a forwarded request that was made from the console.
const consoleHeader = "Turnout-Console"

// crossOrigin detects cross-site request forgery against a signed-in user.
var crossOrigin = http.NewCrossOriginProtection()

// cookieAuthorization returns the session cookie's token in the form of an Authorization header, or
// "" if there is no cookie. It returns a problem for a cross-origin request.
func cookieAuthorization(r *http.Request) (authorization string, err error) {
	c, err := r.Cookie(sessionCookie)
	if err != nil {
		return "", nil // the caller reports the missing token
	}
	site := r.Header.Get("Sec-Fetch-Site")
	if err := crossOrigin.Check(r); err != nil || site != "" && site != "same-origin" && site != "none" {
		return "", api.NewProblem(api.KindForbidden, "a page of another origin made this call; send the token in an Authorization header instead")
	}
	token, _ := url.PathUnescape(c.Value) // after an error, the token is empty and therefore unknown
	return "Bearer " + token, nil
}

// A sessionResponse describes the signed-in user.
type sessionResponse struct {
	By     string   `json:"by"`
	Scopes []string `json:"scopes"`

	PublicURL  string `json:"public_url,omitempty"`  // the setting of that name
	ConsoleURL string `json:"console_url,omitempty"` // the public console, if it is on

	ProgramName         string `json:"program_name,omitempty"`          // the setting of that name
	ProgramPaymentTerms string `json:"program_payment_terms,omitempty"` // the setting of that name
	CouponLinks         bool   `json:"coupon_links,omitempty"`          // a connected store lets links apply coupons

	// Person is nil unless the user has signed in through single sign-on.
	Person    *sessionPerson `json:"person,omitempty"`
	ExpiresAt time.Time      `json:"expires_at,omitzero"` // zero for a token that never expires

	// Tags and Domains restrict the links that the user can see. Both are empty if there is no
	// restriction.
	Tags    []string `json:"tags,omitempty"`
	Domains []string `json:"domains,omitempty"`

	Partner *salesapi.PartnerProfile `json:"partner,omitempty"` // nil unless the token is bound to a partner
}

// A sessionPerson describes a user as the provider has reported them.
type sessionPerson struct {
	Name  string `json:"name"`
	Email string `json:"email"` // empty unless verified
}

// A signInRequest is the body of POST /v1/session.
type signInRequest struct {
	Token    string `json:"token"`
	Remember bool   `json:"remember,omitempty"` // start a session if possible
}

// signIn verifies a token or sign-in link, and sets the session cookie. On the admin port, the cookie holds the
// token itself if no session can be started, so that people can sign in to a cluster that has no leader.
func (s *Server) signIn(w *response, r *request) error {
	if r.forwarded {
		return s.startForwardedSession(w, r)
	}
	if err := crossOrigin.Check(r.Request); err != nil {
		return api.NewProblem(api.KindForbidden, "a page of another origin made this call")
	}
	var in signInRequest
	if err := r.decode(w, &in); err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+in.Token)
	by, err := s.authenticate(r.Request, toSignIn)
	if err != nil {
		return err
	}
	r.caller = by
	// Merely signing in must not end the time in which an upgrade can be rolled back.
	wanted := in.Remember && !onPartnerPage(r.Request) && s.opts.Store.LevelInUse() >= module.LevelCredit
	if needed := by.sessionID != "" || onPublicConsole(r.Request); needed || wanted {
		if secret, err := s.startSession(w, r, in.Token); err == nil {
			s.endCookieSession(r)
			s.setLastingCookie(w, r, secret)
			return s.describeCaller(w, r)
		} else if needed {
			return err
		}
	}
	c := s.sessionCookieFor(r, in.Token)
	if t, ok := s.opts.Store.TokenByID(by.id); ok && !t.ExpiresAt.IsZero() {
		c.Expires = t.ExpiresAt
	} else if onPartnerPage(r.Request) {
		c.Expires = s.opts.Now().Add(partnerSessionLifetime)
	}
	http.SetCookie(w, c)
	return s.describeCaller(w, r)
}

// A startedSession is the leader's response to a forwarded sign-in.
type startedSession struct {
	Secret string `json:"secret"`
	Index  uint64 `json:"index"`
}

// startSession has the leader start a session for the caller, who has presented token, and returns its secret.
func (s *Server) startSession(w *response, r *request, token string) (secret string, err error) {
	leader, ok := s.opts.Store.Leader()
	if !ok {
		return "", api.NewProblem(api.KindNoLeader, "no leader is known").Retry(time.Second)
	}
	var started startedSession
	if leader.ID == s.opts.NodeID {
		started, err = s.startLocalSession(r, r.caller)
	} else {
		started, err = s.requestSession(r, leader.ID, token)
	}
	w.raiseIndex(started.Index)
	return started.Secret, err
}

func (s *Server) startLocalSession(r *request, by principal) (started startedSession, err error) {
	started.Secret, started.Index, err = s.opts.Sessions.Start(by.owner, by.sessionID, r.UserAgent())
	if errors.Is(err, session.ErrUsed) {
		err = api.NewProblem(api.KindUnauthorized, "%v", err)
	}
	return started, err
}

// requestSession forwards a sign-in to the leader, and waits until this node has the new session.
func (s *Server) requestSession(r *request, leader, token string) (started startedSession, err error) {
	if r.caller.adminToken != "" {
		token = ""
	}
	r.forwardTo, r.raw = leader, api.Encode(signInRequest{Token: token})
	ctx, cancel := r.writeContext()
	defer cancel()
	res, err := s.roundTrip(ctx, r, nil)
	switch {
	case err != nil:
		return started, s.forwardFailed(r, err)
	case res.status == http.StatusUnauthorized:
		return started, api.NewProblem(api.KindUnauthorized, "the link or token has been used, revoked or refused")
	case res.status != http.StatusOK || json.Unmarshal(res.body, &started) != nil || started.Secret == "":
		return started, api.NewProblem(api.KindNoLeader, "node %q could not start a session (status %d)", leader, res.status).Retry(time.Second)
	}
	if s.opts.Store.WaitApplied(ctx, started.Index) != nil {
		started.Index = 0 // The link is used up, so go on. The first use of the session catches up.
	}
	return started, nil
}

// startForwardedSession serves requestSession on the leader. It verifies the token again, because a replica must
// not be able to grant rights. An admin token can't be verified here, so only voters may vouch for one.
func (s *Server) startForwardedSession(w *response, r *request) error {
	var in signInRequest
	if err := r.decode(w, &in); err != nil {
		return err
	}
	by, err := forwardedCaller(r.Header)
	if err != nil {
		return err
	}
	if m, ok := s.opts.Store.Member(by.forwardedBy); !ok || m.Role != raftstore.Voter || in.Token != "" {
		s.syncWithLeader(r.Context()) // A new leader may not have applied the token yet.
		var reason string
		if by, reason = s.verifyToken(r.Request, in.Token, toSignIn); reason != "" {
			return api.NewProblem(api.KindUnauthorized, "the token is %s", reason)
		}
	}
	started, err := s.startLocalSession(r, by)
	if err != nil {
		return err
	}
	return w.json(http.StatusOK, started)
}

func (s *Server) sessionCookieFor(r *request, value string) *http.Cookie {
	return &http.Cookie{Name: sessionCookie, Value: url.PathEscape(value), Path: basePath(r.Request) + "/v1/", HttpOnly: true, Secure: s.usesHTTPS(r), SameSite: http.SameSiteStrictMode}
}

func (s *Server) setLastingCookie(w *response, r *request, secret string) {
	c := s.sessionCookieFor(r, secret)
	c.MaxAge = maxCookieAge
	http.SetCookie(w, c)
}

func (s *Server) getSession(w *response, r *request) error {
	if c, err := r.Cookie(sessionCookie); err == nil && r.caller.sessionID != "" {
		s.setLastingCookie(w, r, c.Value)
	}
	return s.describeCaller(w, r)
}

func (s *Server) describeCaller(w *response, r *request) error {
	settings, _ := s.opts.Store.SettingsWithRevision()
	it := sessionResponse{By: s.author(r).Name, Scopes: toStrings(r.caller.scopes), PublicURL: settings.PublicURL}
	it.ProgramName, it.ProgramPaymentTerms = settings.ProgramName, settings.ProgramPaymentTerms
	it.CouponLinks = s.hasShopifyStore()
	if r.caller.partner() == "" {
		it.ConsoleURL = settings.ConsoleURL()
	}
	if b := r.caller.binding; b != nil {
		it.Tags, it.Domains = b.Tags, b.Domains
	}
	if e, ok := s.opts.Partners.Partners()[r.caller.partner()]; ok {
		it.Partner = salesapi.ProfileOf(&e)
	}
	if session := r.caller.session; session != nil {
		it.Person = &sessionPerson{Name: session.Name, Email: session.Email}
		_, it.ExpiresAt, _ = s.opts.SSO.Check(session) // authenticate has handled the error
	} else if t, ok := s.opts.Store.TokenByID(r.caller.id); ok {
		it.ExpiresAt = t.ExpiresAt
	}
	return w.json(http.StatusOK, it)
}

// endCookieSession ends the session in the request's cookie, if there is one.
func (s *Server) endCookieSession(r *request) {
	c, err := r.Cookie(sessionCookie)
	if err != nil || onPartnerPage(r.Request) {
		return
	}
	s.opts.SSO.SignOut(r.Context(), c.Value)
	if v, ok := s.opts.Sessions.Open(r.Context(), c.Value); ok {
		s.opts.Sessions.End(r.Context(), v.ID)
	}
}

func (s *Server) signOut(w *response, r *request) error {
	if _, err := cookieAuthorization(r.Request); err != nil {
		return err
	}
	s.endCookieSession(r)
	c := s.sessionCookieFor(r, "")
	c.MaxAge = -1
	http.SetCookie(w, c)
	return w.empty(http.StatusNoContent)
}
