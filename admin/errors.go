package admin

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"syscall"
	"time"

	"turnout/raftstore"
	"turnout/raftstore/link"
)

// toProblem says in the client's words what err means. It is the only place that
// knows how errors of the packages below become HTTP.
func toProblem(err error) *problem {
	var p *problem
	if errors.As(err, &p) {
		return p
	}
	var fault *link.FieldError
	var size *http.MaxBytesError
	var newer *raftstore.ConflictError
	switch {
	case errors.As(err, &fault):
		return newProblem(kindInvalid, "%s", err).at(fault.Field, "")
	case errors.As(err, &size):
		return newProblem(kindTooLarge, "the body is larger than %d bytes", size.Limit)
	case errors.As(err, &newer):
		p := newProblem(kindNewerLinks, "links in scope that were written since the import began: %d; overwrite_newer=true overwrites them", newer.Total)
		p.Links, p.Total = namesOf(newer.Keys), newer.Total
		return p
	case errors.Is(err, raftstore.ErrSettingsChanged):
		return newProblem(kindNewerSettings, "settings that the file's links need have changed since the import read them; repeat the import")
	case errors.Is(err, raftstore.ErrEmptyReplacement):
		return newProblem(kindEmptySet, "the file has no links; to replace anyway, set allow_empty=true")
	case errors.Is(err, raftstore.ErrNotFresh):
		return newProblem(kindNotFresh, "this cluster already has links, tokens, domains, settings or conversions; nothing was changed")
	case errors.Is(err, raftstore.ErrReplacing):
		return newProblem(kindBusy, "%s", err).retry(5 * time.Second)
	case errors.Is(err, raftstore.ErrNotFound):
		return newProblem(kindNotFound, "not found")
	case errors.Is(err, raftstore.ErrConflict):
		return newProblem(kindPreconditionFailed, "the condition was no longer true when the write was applied")
	case errors.Is(err, raftstore.ErrUndone):
		return newProblem(kindUndone, "another change undid it; undo that one to get it back, or use force to undo what was skipped")
	case errors.Is(err, raftstore.ErrNoHistory):
		return newProblem(kindNoHistory, "in an upgraded cluster, history starts a day after the last node was upgraded, or once history_days is set")
	case errors.Is(err, raftstore.ErrExists):
		return newProblem(kindExists, "already exists")
	case errors.Is(err, raftstore.ErrIdempotencyMismatch):
		return newProblem(kindIdempotencyMismatch, "use a new key for a new request")
	case errors.Is(err, raftstore.ErrTooManyRegexes):
		return newProblem(kindTooManyRegexes, "a domain may have %d regex links", link.MaxRegexPerHost)
	case errors.Is(err, raftstore.ErrTooLarge):
		return newProblem(kindTooLarge, "%s", err)
	case errors.Is(err, raftstore.ErrBadCursor):
		return newProblem(kindBadParameter, "%s", err).at("cursor", "")
	case errors.Is(err, ErrSinkState):
		return newProblem(kindSinkState, "%s", err)
	case errors.Is(err, ErrUnknownSink):
		return newProblem(kindNotFound, "%s", err)
	}
	if p := toRefusal(err); p != nil {
		return p
	}
	return toUnavailable(err)
}

// toRefusal is toProblem for what the cluster says of its members; nil: err is none
// of that. The text of these errors is for the operator, and says what to do.
func toRefusal(err error) *problem {
	for _, v := range []struct {
		err error
		kind
	}{
		{raftstore.ErrBadToken, kindBadToken},
		{raftstore.ErrKnownNode, kindKnownNode},
		{raftstore.ErrAddress, kindAddressRefused},
		{raftstore.ErrLevel, kindTooOld},
		{raftstore.ErrNotMember, kindNotFound},
		{raftstore.ErrLastVoter, kindLastVoter},
		{raftstore.ErrTooManyVoters, kindTooManyVoters},
		{raftstore.ErrRotating, kindBusy},
		{raftstore.ErrTooManyClickKeys, kindTooManyKeys},
		{raftstore.ErrUpgrade, kindUpgradePending},
		{raftstore.ErrMissingMember, kindMissingMember},
		{ErrCannotJoin, kindCannotJoin},
	} {
		if errors.Is(err, v.err) {
			return newProblem(v.kind, "%s", err)
		}
	}
	return nil
}

// toUnavailable is toProblem for errors that are not the client's doing.
func toUnavailable(err error) *problem {
	var p *problem
	var space *spaceError
	switch {
	case errors.As(err, &space):
		p = newProblem(kindNoSpace, "%s", space)
	case errors.Is(err, raftstore.ErrReplacementGone):
		p = newProblem(kindGivenUp, "this node lost its leadership, or the outcome of a step is unknown").retry(time.Second)
	// The order matters: an unknown outcome may wrap the deadline that ended the wait.
	case errors.Is(err, raftstore.ErrOutcomeUnknown):
		p = newProblem(kindOutcomeUnknown, "the write was proposed, but its outcome is unknown; read before you retry")
	case errors.Is(err, raftstore.ErrFenced) && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)):
		p = newProblem(kindNoSpace, "%s", err).retry(5 * time.Second)
	case errors.Is(err, raftstore.ErrFenced):
		p = newProblem(kindFenced, "%s", err).retry(5 * time.Second)
	case errors.Is(err, raftstore.ErrNoLeader):
		p = newProblem(kindNoLeader, "no leader is reachable").retry(time.Second)
	case errors.Is(err, raftstore.ErrClosed):
		p = newProblem(kindStopping, "the node is shutting down").retry(5 * time.Second)
	case errors.Is(err, context.DeadlineExceeded):
		p = newProblem(kindStale, "the wait timed out").retry(time.Second)
	default:
		p = newProblem(kindInternal, "see the node's log for details")
	}
	p.cause = err
	return p
}

// fail answers with err, or cuts the answer off if it has begun.
func (s *Server) fail(w *reply, r *http.Request, err error) {
	p := toProblem(err)
	// A client that went away is the end of many calls and no fault.
	if p.cause != nil && r.Context().Err() == nil {
		s.o.Logger.Log(r.Context(), p.level(), "admin call failed", "method", r.Method, "path", r.URL.EscapedPath(), "error", p.cause)
	}
	if w.status != 0 {
		panic(http.ErrAbortHandler)
	}
	h := w.Header()
	if p.retryAfter > 0 {
		// Rounded up: coming back too early is worse than waiting a second longer.
		h.Set("Retry-After", strconv.FormatInt(int64((p.retryAfter+time.Second-1)/time.Second), 10))
	}
	if p.allow != "" {
		h.Set("Allow", p.allow)
	}
	if p.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", `Bearer realm="turnout"`)
	}
	h.Del("ETag")
	w.encode(p.Status, "application/problem+json", p)
}
