package access

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"turnout/admin/console"
	"turnout/admin/route"
	"turnout/admin/sso"
	"turnout/api"
	"turnout/raftstore/link"
)

const (
	// ssoPath starts a sign-in. It is also the path of attemptCookie.
	ssoPath = "/v1/session/sso"
	// attemptCookie holds a sign-in in progress. It is SameSite=Lax, because the browser must send it
	// when it returns from the provider's site.
	attemptCookie = "turnout_sign_in"

	// maxPage is the maximum length in bytes of the console page to open after a sign-in.
	maxPage = 1000
)

// ssoSettings returns the sso setting, or nil if single sign-on is off.
func (a *API) ssoSettings() *link.SSO {
	settings, _ := a.Store.SettingsWithRevision()
	return settings.SSO
}

func (a *API) listSignInMethods(w *route.Response, _ *route.Request) error {
	var out api.SignInMethods
	if settings := a.ssoSettings(); settings != nil {
		out.SSO = &api.SSOMethod{Label: cmp.Or(settings.Label, "SSO"), URL: settings.ConsoleURL + ssoPath}
	}
	return w.JSON(http.StatusOK, out)
}

// beginSSO sends the browser to the provider.
func (a *API) beginSSO(w *route.Response, r *route.Request) error {
	// The page becomes the fragment of the console's URL, so it can't lead to another site.
	page := strings.TrimPrefix(r.Query.Get("page"), "#")
	if len(page) > maxPage || strings.ContainsFunc(page, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"<>\`, r) }) {
		page = ""
	}
	location, cookie, err := a.SSO.Begin(r.Context(), page)
	if err != nil {
		return a.refuseSignIn(w, r, err)
	}
	return a.sendToProvider(w, r, location, cookie)
}

func (a *API) sendToProvider(w *route.Response, r *route.Request, location, attempt string) error {
	http.SetCookie(w, a.attemptCookieFor(r, attempt, int(sso.AttemptLifetime.Seconds())))
	return redirectBrowser(w, location)
}

// finishSSO receives the provider's response, and sends the browser to the console.
func (a *API) finishSSO(w *route.Response, r *route.Request) error {
	var attempt string
	if c, err := r.Cookie(attemptCookie); err == nil {
		attempt = c.Value
	}
	done, err := a.SSO.Finish(r.Context(), attempt, r.Query)
	if retry, ok := errors.AsType[*sso.RetryError](err); ok {
		return a.sendToProvider(w, r, retry.Location, retry.Cookie)
	}
	if err != nil {
		return a.refuseSignIn(w, r, err)
	}
	a.Router.Logger.Info("signed in", "person", done.Session.Author(), "subject", done.Session.Subject, "client", r.RemoteAddr)
	c := a.sessionCookieFor(r, done.Cookie)
	c.MaxAge = int(done.Session.Expires.Sub(done.Session.Started).Seconds())
	http.SetCookie(w, c)
	http.SetCookie(w, a.attemptCookieFor(r, "", -1))
	return redirectBrowser(w, route.BasePath(r.Request)+strings.TrimSuffix("/#"+done.Page, "#"))
}

func (a *API) attemptCookieFor(r *route.Request, value string, maxAge int) *http.Cookie {
	return &http.Cookie{Name: attemptCookie, Value: value, Path: route.BasePath(r.Request) + ssoPath, MaxAge: maxAge, HttpOnly: true, Secure: a.usesHTTPS(r), SameSite: http.SameSiteLaxMode}
}

// usesHTTPS reports whether the browser has sent r over HTTPS, possibly to a load balancer that
// terminates TLS for the console's URL.
func (a *API) usesHTTPS(r *route.Request) bool {
	if route.IsPublic(r.Request) {
		return true
	}
	if settings := a.ssoSettings(); settings != nil && r.TLS == nil {
		u, err := url.Parse(settings.ConsoleURL)
		// A balancer may rewrite the Host header, but sign-ins always happen at the console's URL.
		return err == nil && u.Scheme == "https" && (strings.EqualFold(u.Host, r.Host) || strings.HasPrefix(r.URL.Path, ssoPath))
	}
	return r.TLS != nil
}

func redirectBrowser(w *route.Response, location string) error {
	h := w.Header()
	h.Set("Location", location)
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "no-referrer")
	return w.Empty(http.StatusSeeOther)
}

// signInErrorPage is the page that a browser gets for a failed sign-in. Its arguments are the reason and
// the path of the console.
const signInErrorPage = `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>Sign-in failed</title>
<link rel="stylesheet" href="%[2]s/console/style/base.css">
<link rel="stylesheet" href="%[2]s/console/style/components.css">
<link rel="stylesheet" href="%[2]s/console/style/shell.css">
<main class="centered"><div class="card"><h1>Sign-in failed</h1><p>%[1]s.</p><p><a href="%[2]s/">Back to the console</a></p></div></main></html>
`

// refuseSignIn reports a failed step of a sign-in: to a browser as a page, and otherwise as a problem.
func (a *API) refuseSignIn(w *route.Response, r *route.Request, err error) error {
	kind := api.KindUnauthorized
	switch {
	case errors.Is(err, sso.ErrNotConfigured):
		kind = api.KindNotFound
	case errors.Is(err, sso.ErrNoAccess):
		kind = api.KindForbidden
	case errors.Is(err, sso.ErrUnavailable):
		kind = api.KindSSOUnavailable
	}
	a.Router.CountAuthFailure("sso")
	if unlogged, ok := a.throttle.shouldLog(a.Router.Now()); ok {
		a.Router.Logger.Warn("sign-in failed", "error", err, "client", r.RemoteAddr, "unlogged_before", unlogged)
	}
	p := api.NewProblem(kind, "%s", err)
	if !strings.Contains(r.Header.Get("Accept"), "text/html") {
		return p
	}
	page := w.Stream("text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", console.SecurityPolicy)
	w.Header().Set("Referrer-Policy", "no-referrer")
	w.WriteHeader(p.Status)
	_, err = fmt.Fprintf(page, signInErrorPage, html.EscapeString(strings.ToUpper(p.Detail[:1])+p.Detail[1:]), route.BasePath(r.Request))
	return err
}

// authenticateSession returns the person whose session is in cookie.
func (a *API) authenticateSession(r *http.Request, cookie string) (route.Caller, error) {
	verify := func() (route.Caller, error) {
		session, err := a.SSO.Open(cookie)
		if err != nil {
			return route.Caller{}, err
		}
		return a.withCurrentScopes(route.Caller{ID: route.PersonPrefix + session.Account(), Session: session, Console: true})
	}
	by, err := verify()
	// The setting may have just been changed through another node.
	if err != nil && a.throttle.add(route.ClientNetwork(r), a.Router.Now()) == 0 && a.Router.SyncWithLeader(r.Context()) {
		if by, err = verify(); err == nil {
			a.throttle.refund(route.ClientNetwork(r))
		}
	}
	switch {
	case err == nil:
		return by, nil
	case errors.Is(err, sso.ErrUnavailable):
		return route.Caller{}, api.NewProblem(api.KindSSOUnavailable, "%s", err)
	}
	a.recordAuthFailure(r, "sso")
	return route.Caller{}, api.NewProblem(api.KindUnauthorized, "%s", err)
}

// withCurrentScopes returns p with the scopes that its session has now, or an error if it has ended.
func (a *API) withCurrentScopes(p route.Caller) (route.Caller, error) {
	scopes, _, err := a.SSO.Check(p.Session)
	p.Scopes = nil
	for _, scope := range scopes {
		p.Scopes = append(p.Scopes, api.Scope(scope))
	}
	return p, err
}

// recheckSession returns a problem if p's session has ended or lost a scope since it was authenticated.
func (a *API) recheckSession(p route.Caller) error {
	now, err := a.withCurrentScopes(p)
	if err != nil {
		return api.NewProblem(api.KindUnauthorized, "%s", err)
	}
	if slices.ContainsFunc(p.Scopes, func(scope api.Scope) bool { return !now.HasScope(scope) }) {
		return api.NewProblem(api.KindForbidden, "your scopes have just changed; try again")
	}
	return nil
}
