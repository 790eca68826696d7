package admin

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"turnout/admin/sso"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

const (
	// ssoPath starts a sign-in. It is also the path of attemptCookie.
	ssoPath = "/v1/session/sso"
	// attemptCookie holds a sign-in in progress. It is SameSite=Lax, because the browser must send it
	// when it returns from the provider's site.
	attemptCookie = "turnout_sign_in"

	// personPrefix starts the principal ID of a person who has signed in through the provider.
	personPrefix = "sso:"
	// maxPage is the maximum length in bytes of the console page to open after a sign-in.
	maxPage = 1000
)

// ssoSettings returns the sso setting, or nil if single sign-on is off.
func (s *Server) ssoSettings() *link.SSO {
	settings, _ := s.opts.Store.SettingsWithRevision()
	return settings.SSO
}

func (s *Server) listSignInMethods(w *response, _ *request) error {
	var out api.SignInMethods
	if settings := s.ssoSettings(); settings != nil {
		out.SSO = &api.SSOMethod{Label: cmp.Or(settings.Label, "SSO"), URL: settings.ConsoleURL + ssoPath}
	}
	return w.json(http.StatusOK, out)
}

// beginSSO sends the browser to the provider.
func (s *Server) beginSSO(w *response, r *request) error {
	// The page becomes the fragment of the console's URL, so it can't lead to another site.
	page := strings.TrimPrefix(r.query.Get("page"), "#")
	if len(page) > maxPage || strings.ContainsFunc(page, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"<>\`, r) }) {
		page = ""
	}
	location, cookie, err := s.opts.SSO.Begin(r.Context(), page)
	if err != nil {
		return s.refuseSignIn(w, r, err)
	}
	return s.sendToProvider(w, r, location, cookie)
}

func (s *Server) sendToProvider(w *response, r *request, location, attempt string) error {
	http.SetCookie(w, s.attemptCookieFor(r, attempt, int(sso.AttemptLifetime.Seconds())))
	return redirectBrowser(w, location)
}

// finishSSO receives the provider's response, and sends the browser to the console.
func (s *Server) finishSSO(w *response, r *request) error {
	var attempt string
	if c, err := r.Cookie(attemptCookie); err == nil {
		attempt = c.Value
	}
	done, err := s.opts.SSO.Finish(r.Context(), attempt, r.query)
	if retry, ok := errors.AsType[*sso.RetryError](err); ok {
		return s.sendToProvider(w, r, retry.Location, retry.Cookie)
	}
	if err != nil {
		return s.refuseSignIn(w, r, err)
	}
	s.opts.Logger.Info("signed in", "person", done.Session.Author(), "subject", done.Session.Subject, "client", r.RemoteAddr)
	c := s.sessionCookieFor(r, done.Cookie)
	c.MaxAge = int(done.Session.Expires.Sub(done.Session.Started).Seconds())
	http.SetCookie(w, c)
	http.SetCookie(w, s.attemptCookieFor(r, "", -1))
	return redirectBrowser(w, basePath(r.Request)+strings.TrimSuffix("/#"+done.Page, "#"))
}

func (s *Server) attemptCookieFor(r *request, value string, maxAge int) *http.Cookie {
	return &http.Cookie{Name: attemptCookie, Value: value, Path: basePath(r.Request) + ssoPath, MaxAge: maxAge, HttpOnly: true, Secure: s.usesHTTPS(r), SameSite: http.SameSiteLaxMode}
}

// usesHTTPS reports whether the browser has sent r over HTTPS, possibly to a load balancer that
// terminates TLS for the console's URL.
func (s *Server) usesHTTPS(r *request) bool {
	if visitOf(r.Request) != nil {
		return true
	}
	if settings := s.ssoSettings(); settings != nil && r.TLS == nil {
		u, err := url.Parse(settings.ConsoleURL)
		// A balancer may rewrite the Host header, but sign-ins always happen at the console's URL.
		return err == nil && u.Scheme == "https" && (strings.EqualFold(u.Host, r.Host) || strings.HasPrefix(r.URL.Path, ssoPath))
	}
	return r.TLS != nil
}

func redirectBrowser(w *response, location string) error {
	h := w.Header()
	h.Set("Location", location)
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "no-referrer")
	return w.empty(http.StatusSeeOther)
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
func (s *Server) refuseSignIn(w *response, r *request, err error) error {
	kind := api.KindUnauthorized
	switch {
	case errors.Is(err, sso.ErrNotConfigured):
		kind = api.KindNotFound
	case errors.Is(err, sso.ErrNoAccess):
		kind = api.KindForbidden
	case errors.Is(err, sso.ErrUnavailable):
		kind = api.KindSSOUnavailable
	}
	s.metrics.authFailures.WithLabelValues("sso").Inc()
	if unlogged, ok := s.throttle.shouldLog(s.opts.Now()); ok {
		s.opts.Logger.Warn("sign-in failed", "error", err, "client", r.RemoteAddr, "unlogged_before", unlogged)
	}
	p := api.NewProblem(kind, "%s", err)
	if !strings.Contains(r.Header.Get("Accept"), "text/html") {
		return p
	}
	page := w.stream("text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", consoleCSP)
	w.Header().Set("Referrer-Policy", "no-referrer")
	w.WriteHeader(p.Status)
	_, err = fmt.Fprintf(page, signInErrorPage, html.EscapeString(strings.ToUpper(p.Detail[:1])+p.Detail[1:]), basePath(r.Request))
	return err
}

// authenticateSession returns the person whose session is in cookie.
func (s *Server) authenticateSession(r *http.Request, cookie string) (principal, error) {
	verify := func() (principal, error) {
		session, err := s.opts.SSO.Open(cookie)
		if err != nil {
			return principal{}, err
		}
		return s.withCurrentScopes(principal{id: personPrefix + session.Account(), session: session, console: true})
	}
	by, err := verify()
	// The setting may have just been changed through another node.
	if err != nil && s.throttle.add(clientNetwork(r), s.opts.Now()) == 0 && s.syncWithLeader(r.Context()) {
		if by, err = verify(); err == nil {
			s.throttle.refund(clientNetwork(r))
		}
	}
	switch {
	case err == nil:
		return by, nil
	case errors.Is(err, sso.ErrUnavailable):
		return principal{}, api.NewProblem(api.KindSSOUnavailable, "%s", err)
	}
	s.recordAuthFailure(r, "sso")
	return principal{}, api.NewProblem(api.KindUnauthorized, "%s", err)
}

// withCurrentScopes returns p with the scopes that its session has now, or an error if it has ended.
func (s *Server) withCurrentScopes(p principal) (principal, error) {
	scopes, _, err := s.opts.SSO.Check(p.session)
	p.scopes = nil
	for _, scope := range scopes {
		p.scopes = append(p.scopes, api.Scope(scope))
	}
	return p, err
}

// recheckSession returns a problem if p's session has ended or lost a scope since it was authenticated.
func (s *Server) recheckSession(p principal) error {
	now, err := s.withCurrentScopes(p)
	if err != nil {
		return api.NewProblem(api.KindUnauthorized, "%s", err)
	}
	if slices.ContainsFunc(p.scopes, func(scope api.Scope) bool { return !now.hasAnyScope([]api.Scope{scope}) }) {
		return api.NewProblem(api.KindForbidden, "your scopes have just changed; try again")
	}
	return nil
}

// checkSSOChange returns a problem if a replica has forwarded a change of the sso setting. Like a new
// token, such a change could grant rights that outlast the replica's membership.
func (s *Server) checkSSOChange(r *request, next *link.SSO) error {
	from := r.caller.forwardedBy
	if m, ok := s.opts.Store.Member(from); from == "" || ok && m.Role == raftstore.Voter || reflect.DeepEqual(next, s.ssoSettings()) {
		return nil
	}
	return api.NewProblem(api.KindForbidden, "the setting sso changes permissions, and node %q is a replica: make the call on a voter", from)
}
