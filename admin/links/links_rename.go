package links

import (
	"errors"

	"turnout/admin/links/linkowner"
	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// A renameRequest is the body of POST /v1/links/{slug}/rename.
type renameRequest struct {
	Slug    string `json:"slug"`
	KeepOld bool   `json:"keep_old"`
}

// renameLink changes a link's slug. Without If-Match, it retries if the link is modified
// concurrently.
func (a *API) renameLink(w *route.Response, r *route.Request) error {
	key, err := r.Key()
	if err != nil {
		return err
	}
	var in renameRequest
	if err := r.Decode(w, &in); err != nil {
		return err
	}
	want, err := r.Precondition(a.revisionOf(key))
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	for {
		old, err := a.Store.Get(key)
		if err != nil && (want == raftstore.Precondition{} || !errors.Is(err, raftstore.ErrNotFound)) {
			return route.LinkNotFound(err, key)
		}
		if err != nil || !want.Holds(old.Revision) {
			return raftstore.ErrConflict
		}
		slug := link.CleanSlug(in.Slug, old.Match)
		if slug == old.Slug {
			return api.NewProblem(api.KindExists, "the link already has the slug %q", api.Clip(slug)).At("slug", in.Slug)
		}
		served := linkowner.Serving(a.Store, link.Key{Domain: old.Domain, Match: old.Match, Slug: slug})
		res, err := a.Store.Rename(ctx, old, slug, in.KeepOld)
		switch {
		case errors.Is(err, raftstore.ErrConflict):
			if err := route.CheckRetryDeadline(ctx); err != nil {
				return err
			}
			continue // read again and recheck the client's precondition
		case errors.Is(err, raftstore.ErrExists):
			return api.NewProblem(api.KindExists, "the %s link %q is on the domain %q already; delete it first, or choose another slug", old.Match, api.Clip(in.Slug), old.Domain).At("slug", in.Slug)
		case err != nil:
			return err
		}
		return a.respondWithLink(w, r, res, a.givenNotices(old, served, res.Link))
	}
}
