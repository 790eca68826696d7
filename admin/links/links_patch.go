package links

import (
	"errors"

	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// patchLink applies a JSON merge patch (RFC 7396) to a link; null resets a field to its default.
// Without If-Match, it retries if the link is modified concurrently.
func (a *API) patchLink(w *route.Response, r *route.Request) error {
	key, err := a.Router.ResolveKey(r)
	if err != nil {
		return err
	}
	patch, err := r.Object(w)
	if err != nil {
		return err
	}
	for _, field := range []string{"domain", "match", "slug"} {
		if _, there := patch[field]; there && !patch.Has(field) {
			return api.NewProblem(api.KindInvalid, "%s: is part of the link's key, which a patch cannot change", field).At(field, "null")
		}
	}
	p, err := r.Precondition(a.revisionOf(key))
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	for {
		now, err := a.Store.Get(key)
		if err != nil && (p.IfPresent || p.IfRevision != 0) && errors.Is(err, raftstore.ErrNotFound) {
			return raftstore.ErrConflict
		}
		if err != nil {
			return route.LinkNotFound(err, key)
		}
		if p.IfAbsent || p.IfRevision != 0 && p.IfRevision != now.Revision {
			return raftstore.ErrConflict
		}
		body, err := applyPatch(now, patch)
		if err != nil {
			return err
		}
		l, notices, err := readLink(body, &key)
		if err != nil {
			return err
		}
		res, err := a.Store.Put(ctx, l, raftstore.Precondition{IfRevision: now.Revision})
		if errors.Is(err, raftstore.ErrConflict) {
			if err = route.CheckRetryDeadline(ctx); err == nil {
				continue // read again and recheck the client's precondition
			}
		}
		if err != nil {
			return body.Annotate(err)
		}
		return a.respondWithLink(w, r, res, append(notices, a.givenNotices(now, res.Link)...))
	}
}

// applyPatch returns the JSON of l with patch applied.
func applyPatch(l *link.Link, patch route.Object) (route.Object, error) {
	b, err := l.MarshalJSON() // json.Marshal would HTML-escape the values quoted in problems
	if err != nil {
		return nil, err
	}
	return route.MergeObject(b, patch)
}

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
		return a.respondWithLink(w, r, res, a.givenNotices(old, res.Link))
	}
}
