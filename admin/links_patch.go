package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// patchLink applies a JSON merge patch (RFC 7396) to a link; null resets a field to its default.
// Without If-Match, it retries if the link is modified concurrently.
func (s *Server) patchLink(w *response, r *request) error {
	key, err := s.resolveKey(r)
	if err != nil {
		return err
	}
	patch, err := r.object(w)
	if err != nil {
		return err
	}
	for _, field := range []string{"domain", "match", "slug"} {
		if _, there := patch[field]; there && !patch.has(field) {
			return api.NewProblem(api.KindInvalid, "%s: is part of the link's key, which a patch cannot change", field).At(field, "null")
		}
	}
	p, err := r.precondition(s.revisionOf(key))
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	for {
		now, err := s.opts.Store.Get(key)
		if err != nil && (p.IfPresent || p.IfRevision != 0) && errors.Is(err, raftstore.ErrNotFound) {
			return raftstore.ErrConflict
		}
		if err != nil {
			return linkNotFound(err, key)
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
		res, err := s.opts.Store.Put(ctx, l, raftstore.Precondition{IfRevision: now.Revision})
		if errors.Is(err, raftstore.ErrConflict) {
			if err = checkRetryDeadline(ctx); err == nil {
				continue // read again and recheck the client's precondition
			}
		}
		if err != nil {
			return body.annotate(err)
		}
		return s.respondWithLink(w, r, res, append(notices, s.givenNotices(now, res.Link)...))
	}
}

// checkRetryDeadline returns a problem if there is no time left to retry after a conflict. The
// number of retries needs no limit, because each conflict means that another write succeeded.
func checkRetryDeadline(ctx context.Context) error {
	if ctx.Err() == nil {
		return nil
	}
	return api.NewProblem(api.KindBusy, "it kept changing in the meantime; nothing was changed").Retry(time.Second)
}

// applyPatch returns the JSON of l with patch applied.
func applyPatch(l *link.Link, patch object) (object, error) {
	b, err := l.MarshalJSON() // json.Marshal would HTML-escape the values quoted in problems
	if err != nil {
		return nil, err
	}
	return mergeObject(b, patch)
}

// mergeObject applies patch to the JSON object target and parses the result.
func mergeObject(target json.RawMessage, patch object) (object, error) {
	b, err := mergePatch(target, patch.bytes())
	if err != nil {
		return nil, err
	}
	return parseObject(b)
}

// mergePatch implements the MergePatch function of RFC 7396.
func mergePatch(target, patch json.RawMessage) (json.RawMessage, error) {
	var changes object
	if !isObject(patch) {
		return patch, nil
	}
	if err := json.Unmarshal(patch, &changes); err != nil {
		return nil, err
	}
	merged := object{}
	if isObject(target) {
		if err := json.Unmarshal(target, &merged); err != nil {
			return nil, err
		}
	}
	for name, change := range changes {
		if !changes.has(name) {
			delete(merged, name)
			continue
		}
		v, err := mergePatch(merged[name], change)
		if err != nil {
			return nil, err
		}
		merged[name] = v
	}
	return merged.bytes(), nil
}

func isObject(v json.RawMessage) bool {
	return bytes.HasPrefix(bytes.TrimLeft(v, " \t\r\n"), []byte("{"))
}

// A renameRequest is the body of POST /v1/links/{slug}/rename.
type renameRequest struct {
	Slug    string `json:"slug"`
	KeepOld bool   `json:"keep_old"`
}

// renameLink changes a link's slug. Without If-Match, it retries if the link is modified
// concurrently.
func (s *Server) renameLink(w *response, r *request) error {
	key, err := r.key()
	if err != nil {
		return err
	}
	var in renameRequest
	if err := r.decode(w, &in); err != nil {
		return err
	}
	want, err := r.precondition(s.revisionOf(key))
	if err != nil {
		return err
	}
	ctx, cancel := r.writeContext()
	defer cancel()
	for {
		old, err := s.opts.Store.Get(key)
		if err != nil && (want == raftstore.Precondition{} || !errors.Is(err, raftstore.ErrNotFound)) {
			return linkNotFound(err, key)
		}
		if err != nil || !want.Holds(old.Revision) {
			return raftstore.ErrConflict
		}
		slug := link.CleanSlug(in.Slug, old.Match)
		if slug == old.Slug {
			return api.NewProblem(api.KindExists, "the link already has the slug %q", api.Clip(slug)).At("slug", in.Slug)
		}
		res, err := s.opts.Store.Rename(ctx, old, slug, in.KeepOld)
		switch {
		case errors.Is(err, raftstore.ErrConflict):
			if err := checkRetryDeadline(ctx); err != nil {
				return err
			}
			continue // read again and recheck the client's precondition
		case errors.Is(err, raftstore.ErrExists):
			return api.NewProblem(api.KindExists, "the %s link %q is on the domain %q already; delete it first, or choose another slug", old.Match, api.Clip(in.Slug), old.Domain).At("slug", in.Slug)
		case err != nil:
			return err
		}
		return s.respondWithLink(w, r, res, s.givenNotices(old, res.Link))
	}
}
