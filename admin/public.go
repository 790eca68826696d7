package admin

import (
	"cmp"
	"context"
	"net/http"

	"turnout/api"
	"turnout/raftstore/link"
)

// A publicVisit describes a request that was received by [Server.ServePublic].
type publicVisit struct {
	base string
	turn api.Turn
}

type publicVisitKey struct{}

// ServePublic serves a request for the public console or the partner page. base is the part that the caller has
// removed from the start of the path: [link.ConsolePath], [link.PartnerPagePath], or nothing on the partner page's
// own host. The caller must ensure that the request was made over HTTPS.
//
// The partner page has its files, its session, and the routes that are open to the tokens of partners. The console
// has all routes that aren't reserved for the admin port. Neither has endless streams.
func (s *Server) ServePublic(w http.ResponseWriter, r *http.Request, base string, turn api.Turn) {
	t, _, err := findRoute(r)
	if base != link.ConsolePath && (err != nil || !t.isOnPartnerPage()) {
		err = errNotOnPartnerPage()
	} else if err == nil && (t.adminPort || t.endless) {
		err = api.NewProblem(api.KindNoSuchPath, "%s %s is available only on the admin port", t.method, t.pattern)
	}
	if err != nil {
		s.writeError(&response{ResponseWriter: w}, r, err)
		return
	}
	s.serve(w, r.WithContext(context.WithValue(r.Context(), publicVisitKey{}, &publicVisit{base, turn})), false)
}

func (t *route) isOnPartnerPage() bool {
	return t.pattern == "/" || t.pattern == "/console/{file...}" || t.pattern == "/v1/session" ||
		t.method == http.MethodGet && len(t.partnerScopes) > 0 && !t.endless
}

// visitOf returns nil for a request on the admin port or from another node.
func visitOf(r *http.Request) *publicVisit {
	v, _ := r.Context().Value(publicVisitKey{}).(*publicVisit)
	return v
}

// basePath returns the path below which the browser sees the routes, without a final slash.
func basePath(r *http.Request) string {
	if v := visitOf(r); v != nil {
		return v.base
	}
	return ""
}

func onPublicConsole(r *http.Request) bool { return basePath(r) == link.ConsolePath }
func onPartnerPage(r *http.Request) bool   { return visitOf(r) != nil && !onPublicConsole(r) }

// awaitTurn waits until a request from the visitors' ports may run. It does nothing for other requests.
func (s *Server) awaitTurn(r *request) error {
	v := visitOf(r.Request)
	if v == nil || r.route.public || r.route.pattern == "/v1/session" {
		return nil
	}
	caller := cmp.Or(r.caller.partner(), "person "+r.caller.id)
	if r.route.method != http.MethodGet && !r.route.read {
		// A write mostly waits for the cluster, so no query waits for it.
		return v.turn.Enqueue(r.Context(), caller+" writing")
	}
	if err := v.turn.Enqueue(r.Context(), caller); err != nil {
		return err
	}
	// The caller chooses how long this takes, so other callers must not have to wait for it.
	if err := s.catchUp(r); err != nil {
		return err
	}
	r.query.Del("consistent")
	return v.turn.Begin(r.Context())
}
