package route

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"syscall"
	"time"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// ToProblem converts err to the problem that the client receives. It is the central mapping from
// the errors of lower packages to HTTP statuses.
func ToProblem(err error) *api.Problem {
	var p *api.Problem
	if errors.As(err, &p) {
		return p
	}
	var fieldErr *link.FieldError
	var size *http.MaxBytesError
	var conflict *raftstore.ConflictError
	switch {
	case errors.As(err, &fieldErr):
		return api.NewProblem(api.KindInvalid, "%s", err).At(fieldErr.Field, "")
	case errors.As(err, &size):
		return api.NewProblem(api.KindTooLarge, "the body is larger than %d bytes", size.Limit)
	case errors.As(err, &conflict):
		p := api.NewProblem(api.KindNewerLinks, "links in scope that were written since the import began: %d; overwrite_newer=true overwrites them", conflict.Total)
		p.Links, p.Total = api.NamesOf(conflict.Keys), conflict.Total
		return p
	case errors.Is(err, raftstore.ErrSettingsChanged):
		return api.NewProblem(api.KindNewerSettings, "settings that the file's links need have changed since the import read them; repeat the import")
	case errors.Is(err, raftstore.ErrEmptyReplacement):
		return api.NewProblem(api.KindEmptySet, "the file has no links; to replace anyway, set allow_empty=true")
	case errors.Is(err, raftstore.ErrNotFresh):
		return api.NewProblem(api.KindNotFresh, "this cluster already has links, tokens, domains, settings or conversions; nothing was changed")
	case errors.Is(err, raftstore.ErrReplacing):
		return api.NewProblem(api.KindBusy, "%s", err).Retry(5 * time.Second)
	case errors.Is(err, raftstore.ErrNotFound):
		return api.NewProblem(api.KindNotFound, "not found")
	case errors.Is(err, raftstore.ErrConflict):
		return api.NewProblem(api.KindPreconditionFailed, "the condition was no longer true when the write was applied")
	case errors.Is(err, raftstore.ErrUndone):
		return api.NewProblem(api.KindUndone, "another change undid it; undo that one to get it back, or use force to undo what was skipped")
	case errors.Is(err, raftstore.ErrNoHistory):
		return api.NewProblem(api.KindNoHistory, "in an upgraded cluster, history starts a day after the last node was upgraded, or once history_days is set")
	case errors.Is(err, raftstore.ErrExists):
		return api.NewProblem(api.KindExists, "already exists")
	case errors.Is(err, raftstore.ErrIdempotencyMismatch):
		return api.NewProblem(api.KindIdempotencyMismatch, "use a new key for a new request")
	case errors.Is(err, raftstore.ErrTooManyRegexes):
		return api.NewProblem(api.KindTooManyRegexes, "a domain may have %d regex links", link.MaxRegexPerHost)
	case errors.Is(err, raftstore.ErrTooLarge):
		return api.NewProblem(api.KindTooLarge, "%s", err)
	case errors.Is(err, raftstore.ErrBadCursor):
		return api.NewProblem(api.KindBadParameter, "%s", err).At("cursor", "")
	case errors.Is(err, api.ErrSinkState):
		return api.NewProblem(api.KindSinkState, "%s", err)
	case errors.Is(err, api.ErrUnknownSink):
		return api.NewProblem(api.KindNotFound, "%s", err)
	}
	if p := toMembershipProblem(err); p != nil {
		return p
	}
	return toServerProblem(err)
}

// toMembershipProblem converts an error about cluster membership, keys or versions to a problem. It
// returns nil for any other error. These errors are written for operators, so their text is used as
// the problem's detail.
func toMembershipProblem(err error) *api.Problem {
	for _, v := range []struct {
		err error
		api.Kind
	}{
		{raftstore.ErrBadToken, api.KindBadToken},
		{raftstore.ErrKnownNode, api.KindKnownNode},
		{raftstore.ErrAddress, api.KindAddressRefused},
		{raftstore.ErrLevel, api.KindTooOld},
		{raftstore.ErrNotMember, api.KindNotFound},
		{raftstore.ErrLastVoter, api.KindLastVoter},
		{raftstore.ErrTooManyVoters, api.KindTooManyVoters},
		{raftstore.ErrRotating, api.KindBusy},
		{raftstore.ErrTooManyClickKeys, api.KindTooManyKeys},
		{raftstore.ErrUpgrade, api.KindUpgradePending},
		{raftstore.ErrMissingMember, api.KindMissingMember},
		{api.ErrCannotJoin, api.KindCannotJoin},
	} {
		if errors.Is(err, v.err) {
			return api.NewProblem(v.Kind, "%s", err)
		}
	}
	return nil
}

// toServerProblem converts an error that the client did not cause to a problem. The problem wraps
// err, so that it can be logged.
func toServerProblem(err error) *api.Problem {
	var p *api.Problem
	var space *spaceError
	switch {
	case errors.As(err, &space):
		p = api.NewProblem(api.KindNoSpace, "%s", space)
	case errors.Is(err, raftstore.ErrReplacementGone):
		p = api.NewProblem(api.KindGivenUp, "this node lost its leadership, or the outcome of a step is unknown").Retry(time.Second)
	// This case must precede DeadlineExceeded, because an unknown outcome may wrap that error.
	case errors.Is(err, raftstore.ErrOutcomeUnknown):
		p = api.NewProblem(api.KindOutcomeUnknown, "the write was proposed, but its outcome is unknown; read before you retry")
	case errors.Is(err, raftstore.ErrFenced) && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)):
		p = api.NewProblem(api.KindNoSpace, "%s", err).Retry(5 * time.Second)
	case errors.Is(err, raftstore.ErrFenced):
		p = api.NewProblem(api.KindFenced, "%s", err).Retry(5 * time.Second)
	case errors.Is(err, raftstore.ErrNoLeader):
		p = api.NewProblem(api.KindNoLeader, "no leader is reachable").Retry(time.Second)
	case errors.Is(err, raftstore.ErrClosed):
		p = api.NewProblem(api.KindStopping, "the node is shutting down").Retry(5 * time.Second)
	case errors.Is(err, context.DeadlineExceeded):
		p = api.NewProblem(api.KindStale, "the wait timed out").Retry(time.Second)
	default:
		p = api.NewProblem(api.KindInternal, "see the node's log for details")
	}
	return p.WithCause(err)
}

// writeError responds with the problem for err. If the response has already started, it aborts the
// connection instead.
func (rt *Router) writeError(w *Response, r *http.Request, err error) {
	p := ToProblem(err)
	// Errors caused by a client that disconnected are common and not worth logging.
	if p.Cause != nil && r.Context().Err() == nil {
		rt.Logger.Log(r.Context(), p.LogLevel(), "admin call failed", "method", r.Method, "path", r.URL.EscapedPath(), "error", p.Cause)
	}
	if w.Status != 0 {
		panic(http.ErrAbortHandler)
	}
	h := w.Header()
	if p.RetryAfter > 0 {
		// Round up, so that the client does not retry too early.
		h.Set("Retry-After", strconv.FormatInt(int64((p.RetryAfter+time.Second-1)/time.Second), 10))
	}
	if p.Allow != "" {
		h.Set("Allow", p.Allow)
	}
	if p.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Bearer realm="turnout"`)
	}
	h.Del("ETag")
	w.encode(p.Status, "application/problem+json", p)
}

// LinkNotFound converts [raftstore.ErrNotFound] to a problem that names the link. It returns other
// errors unchanged.
func LinkNotFound(err error, k link.Key) error {
	if errors.Is(err, raftstore.ErrNotFound) {
		return api.NewProblem(api.KindNotFound, "there is no %s link %q on the domain %q", k.Match, api.Clip(k.Slug), k.Domain).At("slug", k.Slug)
	}
	return err
}

// MarkOutcomeUnknown wraps a timeout in [raftstore.ErrOutcomeUnknown]. Otherwise ToProblem would
// report a write that timed out as a stale read.
func MarkOutcomeUnknown(err error) error {
	if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, api.ErrCannotJoin) {
		return fmt.Errorf("%w: %w", raftstore.ErrOutcomeUnknown, err)
	}
	return err
}
