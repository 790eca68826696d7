package route

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"turnout/api"
	"turnout/raftstore"
)

// entityTags is a parsed If-Match or If-None-Match header.
type entityTags struct {
	present   bool
	any       bool     // the value is *
	revisions []uint64 // the numeric tags; other tags never match
}

// parseEntityTags parses the named header. Weak tags are ignored unless weak is true.
func parseEntityTags(h http.Header, name string, weak bool) (entityTags, error) {
	v := strings.TrimSpace(strings.Join(h.Values(name), ","))
	switch {
	case len(h.Values(name)) == 0:
		return entityTags{}, nil
	case v == "*":
		return entityTags{present: true, any: true}, nil
	}
	t := entityTags{present: true}
	for part := range strings.SplitSeq(v, ",") {
		tag := strings.TrimSpace(part)
		strong, isWeak := strings.CutPrefix(tag, "W/")
		text, opened := strings.CutPrefix(strong, `"`)
		text, closed := strings.CutSuffix(text, `"`)
		if !opened || !closed {
			return t, api.NewProblem(api.KindBadParameter, `%s: want * or entity tags like "42", in quotes`, name).At(name, v)
		}
		if n, err := strconv.ParseUint(text, 10, 64); err == nil && (weak || !isWeak) {
			t.revisions = append(t.revisions, n)
		}
	}
	return t, nil
}

func (t entityTags) match(revision uint64) bool {
	return t.any || slices.Contains(t.revisions, revision)
}

// NotModified reports whether r's If-None-Match header matches revision.
func NotModified(r *Request, revision uint64) (bool, error) {
	t, err := parseEntityTags(r.Header, "If-None-Match", true)
	return err == nil && t.match(revision), err
}

// Precondition converts the If-Match and If-None-Match headers of a write to a precondition for the
// store. current must return the resource's current revision. It is needed when If-Match does not
// name a single nonzero revision, and is also saved for conflictProblem.
func (r *Request) Precondition(current func() (uint64, error)) (raftstore.Precondition, error) {
	r.currentRevision = current
	var p raftstore.Precondition
	none, err := parseEntityTags(r.Header, "If-None-Match", true)
	if err != nil {
		return p, err
	}
	if none.present && !none.any {
		return p, api.NewProblem(api.KindBadParameter, "If-None-Match: want * on a write").At("If-None-Match", r.Header.Get("If-None-Match"))
	}
	match, err := parseEntityTags(r.Header, "If-Match", false)
	if err != nil {
		return p, err
	}
	if none.present && match.present {
		return p, api.NewProblem(api.KindBadParameter, "If-Match and If-None-Match can't be used together").At("If-None-Match", "*")
	}
	p.IfAbsent, p.IfPresent = none.any, match.any
	if !match.present || match.any {
		return p, nil
	}
	if p.IfRevision, err = match.selectRevision(current); err != nil {
		return p, err
	}
	// Settings that were never written have revision 0. The store treats IfRevision 0 as no
	// condition, so require absence instead.
	p.IfAbsent = p.IfRevision == 0
	return p, nil
}

// conflictProblem converts [raftstore.ErrConflict] to a problem that names the failed header and
// the current revision. That revision may be newer than the one that caused the conflict. Other
// errors are returned unchanged.
func (r *Request) conflictProblem(err error) error {
	if r.currentRevision == nil || !errors.Is(err, raftstore.ErrConflict) {
		return err
	}
	name := "If-Match"
	if r.Header.Get(name) == "" {
		name = "If-None-Match"
	}
	v := r.Header.Get(name)
	if v == "" {
		return err // the precondition did not come from the client
	}
	p := api.NewProblem(api.KindPreconditionFailed, "%s: the resource doesn't exist, so it has no revision", name).At(name, v)
	now, lookup := r.currentRevision()
	if lookup != nil && !errors.Is(lookup, raftstore.ErrNotFound) {
		return err
	}
	p.Revision = now
	if now != 0 {
		p.Detail = fmt.Sprintf(`%s: the revision is "%d" now`, name, now)
	}
	return p
}

// selectRevision returns the single revision that the store should require. It returns
// [raftstore.ErrConflict] if it can already tell that no tag matches.
func (t entityTags) selectRevision(current func() (uint64, error)) (uint64, error) {
	if len(t.revisions) == 1 && t.revisions[0] != 0 {
		return t.revisions[0], nil
	}
	now, err := current()
	if err != nil || !t.match(now) {
		return 0, raftstore.ErrConflict
	}
	return now, nil
}
