package access

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"turnout/admin/route"
	"turnout/admin/session"
	"turnout/api"
	"turnout/raftstore/module"
	"turnout/sales/salesapi"
	"turnout/sales/state/stores"
	"turnout/sales/storelink"
)

// sessionCookie is the name of the cookie that holds a console user's token or session. It is HttpOnly
// and SameSite=Strict, so scripts cannot read it and other sites cannot cause it to be sent.
const sessionCookie = "turnout_session"

// partnerSessionLifetime is how long a partner stays signed in to the public partner page.
const partnerSessionLifetime = 90 * 24 * time.Hour

// maxCookieAge is the longest time, in seconds, for which browsers keep a cookie. The nodes decide when a session ends.
const maxCookieAge = 400 * 24 * 60 * 60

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

	CouponWins bool     `json:"coupon_wins,omitempty"` // the setting of that name
	StoreKinds []string `json:"store_kinds,omitempty"` // of the connected stores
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
	DryRun   bool   `json:"dry_run,omitempty"`  // only describe who would be signed in
}

// dryRunKey is the context key of a bool that is true if a token is only inspected, which doesn't count as its use.
type dryRunKey struct{}

// signIn verifies a token or sign-in link, and sets the session cookie. On the admin port, the cookie holds the
// token itself if no session can be started, so that people can sign in to a cluster that has no leader.
// A dry run only describes who would be signed in.
func (a *API) signIn(w *route.Response, r *route.Request) error {
	if r.Forwarded {
		return a.startForwardedSession(w, r)
	}
	if err := crossOrigin.Check(r.Request); err != nil {
		return api.NewProblem(api.KindForbidden, "a page of another origin made this call")
	}
	var in signInRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+in.Token)
	by, err := a.authenticate(r.WithContext(context.WithValue(r.Context(), dryRunKey{}, in.DryRun)), toSignIn)
	if err != nil {
		return err
	}
	r.Caller = by
	if in.DryRun {
		return a.describeCaller(w, r)
	}
	// Merely signing in must not end the time in which an upgrade can be rolled back.
	wanted := in.Remember && !route.OnPartnerPage(r.Request) && a.Store.LevelInUse() >= module.LevelCredit
	if needed := by.SessionID != "" || route.OnPublicConsole(r.Request); needed || wanted {
		if secret, err := a.startSession(w, r, in.Token); err == nil {
			a.endCookieSession(r)
			a.setLastingCookie(w, r, secret)
			return a.describeCaller(w, r)
		} else if needed {
			return err
		}
	}
	c := a.sessionCookieFor(r, in.Token)
	if t, ok := a.Store.TokenByID(by.ID); ok && !t.ExpiresAt.IsZero() {
		c.Expires = t.ExpiresAt
	} else if route.OnPartnerPage(r.Request) {
		c.Expires = a.Router.Now().Add(partnerSessionLifetime)
	}
	http.SetCookie(w, c)
	return a.describeCaller(w, r)
}

// A startedSession is the leader's response to a forwarded sign-in.
type startedSession struct {
	Secret string `json:"secret"`
	Index  uint64 `json:"index"`
}

// startSession has the leader start a session for the caller, who has presented token, and returns its secret.
func (a *API) startSession(w *route.Response, r *route.Request, token string) (secret string, err error) {
	leader, ok := a.Store.Leader()
	if !ok {
		return "", api.NewProblem(api.KindNoLeader, "no leader is known").Retry(time.Second)
	}
	var started startedSession
	if leader.ID == a.Router.NodeID {
		started, err = a.startLocalSession(r, r.Caller)
	} else {
		started, err = a.requestSession(r, leader.ID, token)
	}
	w.RaiseIndex(started.Index)
	return started.Secret, err
}

func (a *API) startLocalSession(r *route.Request, by route.Caller) (started startedSession, err error) {
	started.Secret, started.Index, err = a.Sessions.Start(by.Owner, by.SessionID, r.UserAgent())
	if errors.Is(err, session.ErrUsed) {
		err = api.NewProblem(api.KindUnauthorized, "%v", err)
	}
	return started, err
}

// requestSession forwards a sign-in to the leader, and waits until this node has the new session.
func (a *API) requestSession(r *route.Request, leader, token string) (started startedSession, err error) {
	if r.Caller.AdminToken != "" {
		token = ""
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	res, err := a.Router.ForwardWithBody(ctx, r, leader, api.Encode(signInRequest{Token: token}))
	switch {
	case err != nil:
		return started, err
	case res.Status == http.StatusUnauthorized:
		return started, api.NewProblem(api.KindUnauthorized, "the link or token has been used, revoked or refused")
	case res.Status == http.StatusTooManyRequests:
		return started, api.NewProblem(api.KindTooManyRequests, "this token has started too many sessions; try again in a few minutes").Retry(time.Minute)
	case res.Status != http.StatusOK || json.Unmarshal(res.Body, &started) != nil || started.Secret == "":
		return started, api.NewProblem(api.KindNoLeader, "node %q could not start a session (status %d)", leader, res.Status).Retry(time.Second)
	}
	if a.Store.WaitApplied(ctx, started.Index) != nil {
		started.Index = 0 // The link is used up, so go on. The first use of the session catches up.
	}
	return started, nil
}

// startForwardedSession serves requestSession on the leader. It verifies the token again, because a replica must
// not be able to grant rights. An admin token can't be verified here, so only voters may vouch for one.
func (a *API) startForwardedSession(w *route.Response, r *route.Request) error {
	var in signInRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	by, err := forwardedCaller(r.Header)
	if err != nil {
		return err
	}
	if !a.Router.IsVoter(by.ForwardedBy) || in.Token != "" {
		a.Router.SyncWithLeader(r.Context()) // A new leader may not have applied the token yet.
		var reason string
		if by, reason = a.verifyToken(r.Request, in.Token, toSignIn); reason != "" {
			return api.NewProblem(api.KindUnauthorized, "the token is %s", reason)
		}
	}
	started, err := a.startLocalSession(r, by)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, started)
}

func (a *API) sessionCookieFor(r *route.Request, value string) *http.Cookie {
	return &http.Cookie{Name: sessionCookie, Value: url.PathEscape(value), Path: route.BasePath(r.Request) + "/v1/", HttpOnly: true, Secure: a.usesHTTPS(r), SameSite: http.SameSiteStrictMode}
}

func (a *API) setLastingCookie(w *route.Response, r *route.Request, secret string) {
	c := a.sessionCookieFor(r, secret)
	c.MaxAge = maxCookieAge
	http.SetCookie(w, c)
}

func (a *API) getSession(w *route.Response, r *route.Request) error {
	if c, err := r.Cookie(sessionCookie); err == nil && r.Caller.SessionID != "" {
		a.setLastingCookie(w, r, c.Value)
	}
	return a.describeCaller(w, r)
}

func (a *API) describeCaller(w *route.Response, r *route.Request) error {
	settings, _ := a.Store.SettingsWithRevision()
	it := sessionResponse{By: a.Router.Author(r).Name, Scopes: route.ToStrings(r.Caller.Scopes), PublicURL: settings.PublicURL}
	it.ProgramName, it.ProgramPaymentTerms = settings.ProgramName, settings.ProgramPaymentTerms
	it.CouponWins = settings.ConversionSettings().CouponWins
	it.StoreKinds = storelink.Kinds(a.Stores.Stores())
	it.CouponLinks = slices.Contains(it.StoreKinds, stores.Shopify)
	if r.Caller.Partner() == "" {
		it.ConsoleURL = settings.ConsoleURL()
	}
	if b := r.Caller.Binding; b != nil {
		it.Tags, it.Domains = b.Tags, b.Domains
	}
	if e, ok := a.Partners.Partners()[r.Caller.Partner()]; ok {
		it.Partner = salesapi.ProfileOf(&e)
	}
	if session := r.Caller.Session; session != nil {
		it.Person = &sessionPerson{Name: session.Name, Email: session.Email}
		_, it.ExpiresAt, _ = a.SSO.Check(session) // authenticate has handled the error
	} else if t, ok := a.Store.TokenByID(r.Caller.ID); ok {
		it.ExpiresAt = t.ExpiresAt
	}
	return w.JSON(http.StatusOK, it)
}

// endCookieSession ends the session in the request's cookie, if there is one.
func (a *API) endCookieSession(r *route.Request) {
	c, err := r.Cookie(sessionCookie)
	if err != nil || route.OnPartnerPage(r.Request) {
		return
	}
	a.SSO.SignOut(r.Context(), c.Value)
	if v, ok := a.Sessions.Open(r.Context(), c.Value); ok {
		a.Sessions.End(r.Context(), v.ID)
	}
}

func (a *API) signOut(w *route.Response, r *route.Request) error {
	if _, err := cookieAuthorization(r.Request); err != nil {
		return err
	}
	a.endCookieSession(r)
	c := a.sessionCookieFor(r, "")
	c.MaxAge = -1
	http.SetCookie(w, c)
	return w.Empty(http.StatusNoContent)
}
