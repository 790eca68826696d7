package admin

import (
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"
)

// A kind is a class of problems. Its name is the stable end of the problem's type;
// a name never gets another meaning.
type kind struct {
	name   string
	status int
	title  string
}

// typePrefix stands in front of a kind's name in a problem's type.
const typePrefix = "urn:turnout:problem:"

// All kinds of problems.
var (
	kindMalformedJSON       = kind{"malformed-json", http.StatusBadRequest, "The body is not one JSON object"}
	kindInvalid             = kind{"invalid", http.StatusBadRequest, "A field of the body is not valid"}
	kindBadParameter        = kind{"bad-parameter", http.StatusBadRequest, "A parameter or header is not valid"}
	kindUnknownParameter    = kind{"unknown-parameter", http.StatusBadRequest, "Unknown parameter"}
	kindDisagreement        = kind{"disagreement", http.StatusBadRequest, "The body and the URL don't match"}
	kindUnexpectedBody      = kind{"unexpected-body", http.StatusBadRequest, "This call takes no body"}
	kindNotSupported        = kind{"not-supported", http.StatusBadRequest, "This version cannot do that"}
	kindBadFile             = kind{"bad-file", http.StatusBadRequest, "The file isn't in the given format"}
	kindIncompleteBody      = kind{"incomplete-body", http.StatusBadRequest, "The body is incomplete"}
	kindUnauthorized        = kind{"unauthorized", http.StatusUnauthorized, "A valid token is needed"}
	kindBadToken            = kind{"bad-token", http.StatusForbidden, "The cluster rejected the join token"}
	kindForbidden           = kind{"forbidden", http.StatusForbidden, "The token doesn't allow this"}
	kindNotFound            = kind{"not-found", http.StatusNotFound, "Not found"}
	kindNoSuchPath          = kind{"no-such-path", http.StatusNotFound, "Path not found"}
	kindMethodNotAllowed    = kind{"method-not-allowed", http.StatusMethodNotAllowed, "The path does not allow this method"}
	kindExists              = kind{"exists", http.StatusConflict, "It already exists"}
	kindUndone              = kind{"undone", http.StatusConflict, "The change was already undone"}
	kindNoHistory           = kind{"no-history", http.StatusConflict, "The cluster doesn't keep history yet"}
	kindBusy                = kind{"busy", http.StatusConflict, "Busy, try again later"}
	kindTooManyRegexes      = kind{"too-many-regexes", http.StatusConflict, "The domain has the maximum number of regex links"}
	kindTooManyBans         = kind{"too-many-bans", http.StatusConflict, "Too many bans"}
	kindNewerLinks          = kind{"newer-links", http.StatusConflict, "Links were written while they were being replaced; nothing was replaced"}
	kindNewerSettings       = kind{"newer-settings", http.StatusConflict, "Settings were written while links were being replaced; nothing was replaced"}
	kindNotFresh            = kind{"not-fresh", http.StatusConflict, "This requires a node or cluster without data"}
	kindKnownNode           = kind{"known-node", http.StatusConflict, "The cluster already has a node with that name"}
	kindAddressRefused      = kind{"address-refused", http.StatusConflict, "The cluster can't use the node's address"}
	kindTooOld              = kind{"too-old", http.StatusConflict, "The node runs a version that is too old for the cluster"}
	kindCannotJoin          = kind{"cannot-join", http.StatusConflict, "This node cannot join that cluster"}
	kindLastVoter           = kind{"last-voter", http.StatusConflict, "The cluster would be left without a voter"}
	kindTooManyVoters       = kind{"too-many-voters", http.StatusConflict, "The cluster has the maximum number of voters"}
	kindTooManyKeys         = kind{"too-many-keys", http.StatusConflict, "The cluster has the maximum number of keys"}
	kindUpgradePending      = kind{"upgrade-pending", http.StatusConflict, "Not all nodes run a version that supports this"}
	kindMissingMember       = kind{"missing-member", http.StatusConflict, "Members are missing"}
	kindSinkState           = kind{"sink-state", http.StatusConflict, "The sink cannot do this now"}
	kindPreconditionFailed  = kind{"precondition-failed", http.StatusPreconditionFailed, "It has changed, or does not meet the condition"}
	kindTooLarge            = kind{"too-large", http.StatusRequestEntityTooLarge, "The body is too large"}
	kindUnsupportedEncoding = kind{"unsupported-encoding", http.StatusUnsupportedMediaType, "The body must not be compressed"}
	kindRejectedLines       = kind{"rejected-lines", http.StatusUnprocessableEntity, "The file has invalid lines; nothing was applied"}
	kindEmptySet            = kind{"empty-set", http.StatusUnprocessableEntity, "The new set of links is empty, and nothing was replaced"}
	kindCannotHold          = kind{"cannot-hold", http.StatusUnprocessableEntity, "The format can't hold all of the links"}
	kindIdempotencyMismatch = kind{"idempotency-mismatch", http.StatusUnprocessableEntity, "The idempotency key was used for another request"}
	kindTooManyFailures     = kind{"too-many-failures", http.StatusTooManyRequests, "Too many attempts without a valid token"}
	kindInternal            = kind{"internal", http.StatusInternalServerError, "The node could not do this; its log says why"}
	kindNoLeader            = kind{"no-leader", http.StatusServiceUnavailable, "No leader is reachable; nothing was changed"}
	kindNoAnswer            = kind{"no-answer", http.StatusServiceUnavailable, "The requested node doesn't respond; nothing was changed"}
	kindFenced              = kind{"fenced", http.StatusServiceUnavailable, "This node's storage is stuck or has failed; nothing was changed"}
	kindOutcomeUnknown      = kind{"outcome-unknown", http.StatusServiceUnavailable, "The write may or may not have happened"}
	kindStale               = kind{"stale", http.StatusServiceUnavailable, "This node has not applied the index yet"}
	kindGivenUp             = kind{"given-up", http.StatusServiceUnavailable, "The replacement was canceled; nothing was replaced"}
	kindNotReady            = kind{"not-ready", http.StatusServiceUnavailable, "This node isn't ready for visitors"}
	kindStopping            = kind{"stopping", http.StatusServiceUnavailable, "This node is shutting down"}
	kindNoSpace             = kind{"no-space", http.StatusInsufficientStorage, "This node is out of space"}
)

// A problem is an error as the client gets to see it, in the shape of RFC 9457.
type problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail,omitempty"`

	// What is at fault, as far as it can be told.
	Field  string `json:"field,omitempty"`
	Value  string `json:"value,omitempty"`
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"`

	Revision uint64 `json:"revision,omitempty"` // of what is there, for precondition-failed; 0: nothing is

	Scopes []string      `json:"scopes,omitempty"` // of which one is needed
	Import *ImportResult `json:"import,omitempty"` // what the import did before it ended

	Links []linkName `json:"links,omitempty"` // the first maxTold of those at fault
	Total int        `json:"total,omitempty"` // how many are at fault

	retryAfter time.Duration // 0: no word on it
	allow      string        // methods, for method-not-allowed
	cause      error         // for the log only
}

func (p *problem) Error() string { return p.Title + ": " + p.Detail }
func (p *problem) Unwrap() error { return p.cause }

// newProblem returns a problem of a kind, with its detail.
func newProblem(k kind, format string, args ...any) *problem {
	return &problem{Type: typePrefix + k.name, Title: k.title, Status: k.status, Detail: fmt.Sprintf(format, args...)}
}

// at adds which field or parameter is at fault, and its value.
func (p *problem) at(field, value string) *problem {
	p.Field, p.Value = field, clip(value)
	return p
}

// level is how loud the log is about the problem's cause: an error is what nobody
// foresaw, a warning what somebody should look at, and the rest ends by itself.
func (p *problem) level() slog.Level {
	switch strings.TrimPrefix(p.Type, typePrefix) {
	case kindInternal.name:
		return slog.LevelError
	case kindOutcomeUnknown.name, kindFenced.name, kindNoSpace.name, kindGivenUp.name:
		return slog.LevelWarn
	}
	return slog.LevelInfo
}

func (p *problem) retry(after time.Duration) *problem {
	p.retryAfter = after
	return p
}

// clip keeps a value that is shown in an answer short.
func clip(s string) string {
	const most = 256
	if len(s) > most {
		return s[:most] + "…"
	}
	return s
}
