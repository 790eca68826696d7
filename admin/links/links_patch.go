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
		return a.respondWithLink(w, r, res, append(notices, a.givenNotices(now, nil, res.Link)...))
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
