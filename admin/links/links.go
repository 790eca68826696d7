package links

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"turnout/admin/links/linkowner"
	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

func (a *API) getLink(w *route.Response, r *route.Request) error {
	key, err := a.Router.ResolveKey(r)
	if err != nil {
		return err
	}
	at, err := a.parseAt(r)
	if err != nil {
		return err
	}
	if !at.IsZero() {
		l, err := r.VisibleLink(a.Store.GetAt(key, at))
		if err != nil {
			return route.LinkNotFound(err, key)
		}
		return w.JSON(http.StatusOK, l)
	}
	l, err := r.VisibleLink(a.Store.Get(key))
	// A client that sees the link, or its absence, expects visitors of this node to see the same.
	if err := a.Store.WaitForTable(r.Context()); err != nil {
		return err
	}
	if err != nil {
		return route.LinkNotFound(err, key)
	}
	w.SetRevision(l.Revision)
	same, err := route.NotModified(r, l.Revision)
	if err != nil {
		return err
	}
	// A link with a click limit is always sent, because its remaining clicks change without a new
	// revision.
	if same && l.MaxClicks == nil {
		return w.Empty(http.StatusNotModified)
	}
	body, err := a.withLimit(l)
	if err != nil {
		return err
	}
	return w.JSON(http.StatusOK, withNotices(a.withBroken(body, l), a.missingFieldNotices(l)))
}

// revisionOf returns a function that looks up the current revision of a link.
func (a *API) revisionOf(k link.Key) func() (uint64, error) {
	return func() (uint64, error) {
		l, err := a.Store.Get(k)
		if err != nil {
			return 0, err
		}
		return l.Revision, nil
	}
}

func (a *API) putLink(w *route.Response, r *route.Request) error {
	key, err := a.Router.ResolveKey(r)
	if err != nil {
		return err
	}
	body, err := r.Object(w)
	if err != nil {
		return err
	}
	l, notices, err := readLink(body, &key)
	if err != nil {
		return err
	}
	p, err := r.Precondition(a.revisionOf(key))
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	old, _ := a.Store.Get(key) // A link that is missing or unreadable can still be written.
	served := linkowner.Serving(a.Store, key)
	res, err := a.Store.Put(ctx, l, p)
	if err != nil {
		return body.Annotate(err)
	}
	return a.respondWithLink(w, r, res, append(notices, a.givenNotices(old, served, res.Link)...))
}

// respondWithLink responds with the link that was written. If the link has a click limit,
// respondWithLink first waits until this node has reserved a share of the clicks, so that the link
// works here immediately.
func (a *API) respondWithLink(w *route.Response, r *route.Request, res raftstore.PutResult, notices []string) error {
	if res.Link.MaxClicks != nil {
		a.Router.AwaitLeases(r)
	}
	return writeLink(w, res, append(notices, a.missingFieldNotices(res.Link)...))
}

// writeLink responds with the link that was written, its ETag and any notices.
func writeLink(w *route.Response, res raftstore.PutResult, notices []string) error {
	w.RaiseIndex(res.Index)
	w.SetRevision(res.Link.Revision)
	body := withNotices(res.Link, notices)
	if !res.Created {
		return w.JSON(http.StatusOK, body)
	}
	w.Header().Set("Location", linkPath(res.Link.Key()))
	return w.JSON(http.StatusCreated, body)
}

// linkPath returns the path and query of a link's URL in this API.
func linkPath(k link.Key) string {
	q := url.Values{}
	if k.Domain != link.AnyDomain {
		q.Set("domain", k.Domain)
	}
	if k.Match == link.Regex {
		q.Set("match", k.Match.String())
	}
	path := "/v1/links/" + url.PathEscape(k.Slug)
	if len(q) > 0 {
		path += "?" + q.Encode()
	}
	return path
}

// readLink decodes and canonicalizes a link, leaving validation to the store. If want is not nil,
// the link must have that key, and any key fields missing from the body are taken from want. The
// notices describe automatic corrections and likely mistakes.
func readLink(body route.Object, want *link.Key) (l *link.Link, notices []string, err error) {
	if want != nil {
		body.SetDefault("domain", want.Domain)
		body.SetDefault("match", want.Match.String())
		body.SetDefault("slug", want.Slug)
	}
	if l, err = link.DecodeJSON(body.Bytes()); err != nil {
		return nil, nil, body.Annotate(err)
	}
	if want == nil || l.Slug != want.Slug {
		l.Slug = link.CleanSlug(l.Slug, l.Match)
	}
	given := *l
	if err := l.Canonicalize(); err != nil {
		return nil, nil, body.Annotate(err)
	}
	if want != nil && l.Key() != *want {
		return nil, nil, keyMismatch(l.Key(), *want)
	}
	for _, repair := range l.Repairs(&given) {
		notices = append(notices, repair.Error())
	}
	if doubt := l.Warning(); doubt != nil {
		notices = append(notices, doubt.Error())
	}
	return l, notices, nil
}

// keyMismatch returns the problem for a link whose key differs between the body and the URL. The
// problem names the field that differs.
func keyMismatch(body, address link.Key) error {
	field := "slug"
	in := body.Slug
	at := address.Slug
	switch {
	case body.Domain != address.Domain:
		field = "domain"
		in = body.Domain
		at = address.Domain
	case body.Match != address.Match:
		field = "match"
		in = body.Match.String()
		at = address.Match.String()
	}
	return api.NewProblem(api.KindDisagreement, "%s is %q in the body and %q in the address", field, api.Clip(in), api.Clip(at)).At(field, in)
}

// maxRandomSlugAttempts limits the retries after a random slug collides with an existing one.
// Random slugs have 8 characters, so even a second collision is very unlikely.
const maxRandomSlugAttempts = 10

func (a *API) createLink(w *route.Response, r *route.Request) error {
	idempotencyKey := r.Header.Get("Idempotency-Key")
	if len(idempotencyKey) > 255 {
		return api.NewProblem(api.KindBadParameter, "Idempotency-Key: want at most 255 bytes").At("Idempotency-Key", idempotencyKey)
	}
	raw, err := r.ReadBody(w)
	if err != nil {
		return err
	}
	body, err := route.ParseObject(raw)
	if err != nil {
		return err
	}
	random := !body.Has("slug")
	if random {
		if err := checkRandomSlugAllowed(body); err != nil {
			return err
		}
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	for try := 1; ; try++ {
		if random {
			body["slug"] = api.JSONString(link.RandomSlug())
		}
		l, notices, err := readLink(body, nil)
		if err != nil {
			return err
		}
		served := linkowner.Serving(a.Store, l.Key())
		res, err := a.Store.Create(ctx, l, idempotencyKey, sha256.Sum256(raw))
		if errors.Is(err, raftstore.ErrExists) {
			if random && try < maxRandomSlugAttempts {
				continue
			}
			return api.NewProblem(api.KindExists, "the %s link %q is on the domain %q already; PUT replaces it", l.Match, l.Slug, l.Domain).At("slug", l.Slug)
		}
		if err != nil {
			return body.Annotate(err)
		}
		return a.respondWithLink(w, r, res, append(notices, a.givenNotices(nil, served, res.Link)...))
	}
}

// checkRandomSlugAllowed returns a problem if the body's match type requires an explicit slug. An
// invalid match type is reported later, when the link is decoded.
func checkRandomSlugAllowed(body route.Object) error {
	var m link.Match
	if body.Has("match") && json.Unmarshal(body["match"], &m) == nil && m != link.Exact {
		return api.NewProblem(api.KindInvalid, "slug: a %s link needs one, only exact links get a random slug", m).At("slug", "")
	}
	return nil
}

func (a *API) deleteLink(w *route.Response, r *route.Request) error {
	key, err := a.Router.ResolveKey(r)
	if err != nil {
		return err
	}
	p, err := r.Precondition(a.revisionOf(key))
	if err != nil {
		return err
	}
	ctx, cancel := r.WriteContext()
	defer cancel()
	index, err := a.Store.Delete(ctx, key, p)
	if err != nil {
		return route.LinkNotFound(err, key)
	}
	return w.NoContent(index)
}
