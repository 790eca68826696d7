package route

import (
	"cmp"
	"context"
	"net/http"

	"turnout/api"
	"turnout/raftstore/link"
)

// A publicVisit describes a request that was received by [Router.ServePublic].
type publicVisit struct {
	base string
	turn api.Turn
}

type publicVisitKey struct{}

// ServePublic serves a request for the public console or the partner page. base is the part that the caller has
// removed from the start of the path: [link.ConsolePath], [link.PartnerPagePath], or nothing on the partner page's
// own host. The caller must ensure that the request was made over HTTPS.
//
// Each has only the routes whose Reach includes it.
func (rt *Router) ServePublic(w http.ResponseWriter, r *http.Request, base string, turn api.Turn) {
	t, _, err := rt.Find(r)
	if base != link.ConsolePath && (err != nil || t.Reach < PartnerPage) {
		err = ErrNotOnPartnerPage()
	} else if err == nil && t.Reach < PublicConsole {
		err = api.NewProblem(api.KindNoSuchPath, "%s is available only on the admin port", t.Pattern)
	}
	if err != nil {
		rt.writeError(&Response{ResponseWriter: w}, r, err)
		return
	}
	rt.serve(w, r.WithContext(context.WithValue(r.Context(), publicVisitKey{}, &publicVisit{base, turn})), false)
}

// visitOf returns nil for a request on the admin port or from another node.
func visitOf(r *http.Request) *publicVisit {
	v, _ := r.Context().Value(publicVisitKey{}).(*publicVisit)
	return v
}

// BasePath returns the path below which the browser sees the routes, without a final slash.
func BasePath(r *http.Request) string {
	if v := visitOf(r); v != nil {
		return v.base
	}
	return ""
}

// IsPublic reports whether r was made on the visitors' ports.
func IsPublic(r *http.Request) bool { return visitOf(r) != nil }

// OnPublicConsole reports whether r was made to the console on the visitors' ports.
func OnPublicConsole(r *http.Request) bool { return BasePath(r) == link.ConsolePath }

// OnPartnerPage reports whether r was made to the partner page on the visitors' ports.
func OnPartnerPage(r *http.Request) bool { return visitOf(r) != nil && !OnPublicConsole(r) }

// awaitTurn waits until a request from the visitors' ports may run. It does nothing for other requests.
func (rt *Router) awaitTurn(r *Request) error {
	v := visitOf(r.Request)
	if v == nil || r.Route.Needs.open || r.Route.path() == "/v1/session" {
		return nil
	}
	caller := cmp.Or(r.Caller.Partner(), "person "+r.Caller.ID)
	if r.Route.method() != http.MethodGet && !r.Route.Read {
		// A write mostly waits for the cluster, so no query waits for it.
		return v.turn.Enqueue(r.Context(), caller+" writing")
	}
	if err := v.turn.Enqueue(r.Context(), caller); err != nil {
		return err
	}
	// The caller chooses how long this takes, so other callers must not have to wait for it.
	if err := rt.catchUp(r); err != nil {
		return err
	}
	r.Query.Del("consistent")
	return v.turn.Begin(r.Context())
}

// ErrNotOnPartnerPage returns the problem for a path that the partner page doesn't have.
func ErrNotOnPartnerPage() error {
	return api.NewProblem(api.KindNoSuchPath, "this host serves only the partner page")
}
