package admin

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// resolveKey returns the key of the link named in the URL. It trims white space from the slug
// unless a link with the untrimmed slug exists. Earlier versions allowed such slugs.
func (s *Server) resolveKey(r *request) (link.Key, error) {
	literal, err := r.key()
	clean := link.CleanSlug(r.param, literal.Match)
	if clean == r.param {
		return literal, err
	}
	if err == nil {
		if _, err := s.opts.Store.Get(literal); !errors.Is(err, raftstore.ErrNotFound) {
			return literal, err
		}
	}
	r.param = clean
	return r.key()
}

func (s *Server) getLink(w *response, r *request) error {
	key, err := s.resolveKey(r)
	if err != nil {
		return err
	}
	at, err := s.parseAt(r)
	if err != nil {
		return err
	}
	if !at.IsZero() {
		l, err := r.visibleLink(s.opts.Store.GetAt(key, at))
		if err != nil {
			return linkNotFound(err, key)
		}
		return w.json(http.StatusOK, l)
	}
	l, err := r.visibleLink(s.opts.Store.Get(key))
	// A client that sees the link, or its absence, expects visitors of this node to see the same.
	if err := s.opts.Store.WaitForTable(r.Context()); err != nil {
		return err
	}
	if err != nil {
		return linkNotFound(err, key)
	}
	w.setRevision(l.Revision)
	same, err := notModified(r, l.Revision)
	if err != nil {
		return err
	}
	// A link with a click limit is always sent, because its remaining clicks change without a new
	// revision.
	if same && l.MaxClicks == nil {
		return w.empty(http.StatusNotModified)
	}
	body, err := s.withLimit(l)
	if err != nil {
		return err
	}
	return w.json(http.StatusOK, withNotices(s.withBroken(body, l), s.missingFieldNotices(l)))
}

// linkNotFound converts [raftstore.ErrNotFound] to a problem that names the link. It returns other
// errors unchanged.
func linkNotFound(err error, k link.Key) error {
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "there is no %s link %q on the domain %q", k.Match, api.Clip(k.Slug), k.Domain).At("slug", k.Slug)
	}
	return err
}

// revisionOf returns a function that looks up the current revision of a link.
func (s *Server) revisionOf(k link.Key) func() (uint64, error) {
	return func() (uint64, error) {
		l, err := s.opts.Store.Get(k)
		if err != nil {
			return 0, err
		}
		return l.Revision, nil
	}
}

func (s *Server) putLink(w *response, r *request) error {
	key, err := s.resolveKey(r)
	if err != nil {
		return err
	}
	body, err := r.object(w)
	if err != nil {
		return err
	}
	l, notices, err := readLink(body, &key)
	if err != nil {
		return err
	}
	p, err := r.precondition(s.revisionOf(key))
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	old, _ := s.opts.Store.Get(key) // A link that is missing or unreadable can still be written.
	res, err := s.opts.Store.Put(ctx, l, p)
	if err != nil {
		return body.annotate(err)
	}
	return s.respondWithLink(w, r, res, append(notices, s.givenNotices(old, res.Link)...))
}

// respondWithLink responds with the link that was written. If the link has a click limit,
// respondWithLink first waits until this node has reserved a share of the clicks, so that the link
// works here immediately.
func (s *Server) respondWithLink(w *response, r *request, res raftstore.PutResult, notices []string) error {
	if res.Link.MaxClicks != nil {
		s.awaitLeases(r)
	}
	return w.link(res, append(notices, s.missingFieldNotices(res.Link)...))
}

// link responds with the link that was written, its ETag and any notices.
func (w *response) link(res raftstore.PutResult, notices []string) error {
	w.raiseIndex(res.Index)
	w.setRevision(res.Link.Revision)
	body := withNotices(res.Link, notices)
	if !res.Created {
		return w.json(http.StatusOK, body)
	}
	w.Header().Set("Location", linkPath(res.Link.Key()))
	return w.json(http.StatusCreated, body)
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
func readLink(body object, want *link.Key) (l *link.Link, notices []string, err error) {
	if want != nil {
		body.setDefault("domain", want.Domain)
		body.setDefault("match", want.Match.String())
		body.setDefault("slug", want.Slug)
	}
	if l, err = link.DecodeJSON(body.bytes()); err != nil {
		return nil, nil, body.annotate(err)
	}
	if want == nil || l.Slug != want.Slug {
		l.Slug = link.CleanSlug(l.Slug, l.Match)
	}
	given := *l
	if err := l.Canonicalize(); err != nil {
		return nil, nil, body.annotate(err)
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

func (s *Server) createLink(w *response, r *request) error {
	idempotencyKey := r.Header.Get("Idempotency-Key")
	if len(idempotencyKey) > 255 {
		return api.NewProblem(api.KindBadParameter, "Idempotency-Key: want at most 255 bytes").At("Idempotency-Key", idempotencyKey)
	}
	raw, err := r.body(w)
	if err != nil {
		return err
	}
	body, err := parseObject(raw)
	if err != nil {
		return err
	}
	random := !body.has("slug")
	if random {
		if err := checkRandomSlugAllowed(body); err != nil {
			return err
		}
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	for try := 1; ; try++ {
		if random {
			body["slug"] = api.JSONString(link.RandomSlug())
		}
		l, notices, err := readLink(body, nil)
		if err != nil {
			return err
		}
		res, err := s.opts.Store.Create(ctx, l, idempotencyKey, sha256.Sum256(raw))
		if errors.Is(err, raftstore.ErrExists) {
			if random && try < maxRandomSlugAttempts {
				continue
			}
			return api.NewProblem(api.KindExists, "the %s link %q is on the domain %q already; PUT replaces it", l.Match, l.Slug, l.Domain).At("slug", l.Slug)
		}
		if err != nil {
			return body.annotate(err)
		}
		return s.respondWithLink(w, r, res, notices)
	}
}

// checkRandomSlugAllowed returns a problem if the body's match type requires an explicit slug. An
// invalid match type is reported later, when the link is decoded.
func checkRandomSlugAllowed(body object) error {
	var m link.Match
	if body.has("match") && json.Unmarshal(body["match"], &m) == nil && m != link.Exact {
		return api.NewProblem(api.KindInvalid, "slug: a %s link needs one, only exact links get a random slug", m).At("slug", "")
	}
	return nil
}

func (s *Server) deleteLink(w *response, r *request) error {
	key, err := s.resolveKey(r)
	if err != nil {
		return err
	}
	p, err := r.precondition(s.revisionOf(key))
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	index, err := s.opts.Store.Delete(ctx, key, p)
	if err != nil {
		return linkNotFound(err, key)
	}
	return w.noContent(index)
}
