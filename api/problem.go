package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"turnout/internal/advice"
	"turnout/internal/excerpt"
)

// A Kind is a class of problems. Its name is the last part of [Problem.Type]. Clients depend on the
// names, so a name is never reused with a different meaning.
type Kind struct {
	name   string
	status int
	title  string
}

// typePrefix precedes the name of the kind in [Problem.Type].
const typePrefix = "urn:turnout:problem:"

// The kinds of problems. openapi.yaml must list them in the same order.
var (
	KindMalformedJSON       = Kind{"malformed-json", http.StatusBadRequest, "The body is not one JSON object"}
	KindInvalid             = Kind{"invalid", http.StatusBadRequest, "A field of the body is not valid"}
	KindBadParameter        = Kind{"bad-parameter", http.StatusBadRequest, "A parameter or header is not valid"}
	KindUnknownParameter    = Kind{"unknown-parameter", http.StatusBadRequest, "Unknown parameter"}
	KindDisagreement        = Kind{"disagreement", http.StatusBadRequest, "The body and the URL don't match"}
	KindUnexpectedBody      = Kind{"unexpected-body", http.StatusBadRequest, "This call takes no body"}
	KindNotSupported        = Kind{"not-supported", http.StatusBadRequest, "This version cannot do that"}
	KindBadFile             = Kind{"bad-file", http.StatusBadRequest, "The file isn't in the given format"}
	KindIncompleteBody      = Kind{"incomplete-body", http.StatusBadRequest, "The body is incomplete"}
	KindUnauthorized        = Kind{"unauthorized", http.StatusUnauthorized, "A valid token is needed"}
	KindBadToken            = Kind{"bad-token", http.StatusForbidden, "The cluster rejected the join token"}
	KindForbidden           = Kind{"forbidden", http.StatusForbidden, "The token doesn't allow this"}
	KindNotFound            = Kind{"not-found", http.StatusNotFound, "Not found"}
	KindNoSuchPath          = Kind{"no-such-path", http.StatusNotFound, "Path not found"}
	KindMethodNotAllowed    = Kind{"method-not-allowed", http.StatusMethodNotAllowed, "The path does not allow this method"}
	KindExists              = Kind{"exists", http.StatusConflict, "It already exists"}
	KindUndone              = Kind{"undone", http.StatusConflict, "The change was already undone"}
	KindIrreversible        = Kind{"irreversible", http.StatusConflict, "The change can't be undone"}
	KindNoHistory           = Kind{"no-history", http.StatusConflict, "The cluster doesn't keep history yet"}
	KindBusy                = Kind{"busy", http.StatusConflict, "Busy, try again later"}
	KindTooManyRegexes      = Kind{"too-many-regexes", http.StatusConflict, "The domain has the maximum number of regex links"}
	KindTooManyBans         = Kind{"too-many-bans", http.StatusConflict, "Too many bans"}
	KindNewerLinks          = Kind{"newer-links", http.StatusConflict, "Links were written while they were being replaced; nothing was replaced"}
	KindNewerSettings       = Kind{"newer-settings", http.StatusConflict, "Settings were written while links were being replaced; nothing was replaced"}
	KindNotFresh            = Kind{"not-fresh", http.StatusConflict, "This requires a node or cluster without data"}
	KindKnownNode           = Kind{"known-node", http.StatusConflict, "The cluster already has a node with that name"}
	KindAddressRefused      = Kind{"address-refused", http.StatusConflict, "The cluster can't use the node's address"}
	KindTooOld              = Kind{"too-old", http.StatusConflict, "The node runs a version that is too old for the cluster"}
	KindCannotJoin          = Kind{"cannot-join", http.StatusConflict, "This node cannot join that cluster"}
	KindLastVoter           = Kind{"last-voter", http.StatusConflict, "The cluster would be left without a voter"}
	KindTooManyVoters       = Kind{"too-many-voters", http.StatusConflict, "The cluster has the maximum number of voters"}
	KindTooManyKeys         = Kind{"too-many-keys", http.StatusConflict, "The cluster has the maximum number of keys"}
	KindUpgradePending      = Kind{"upgrade-pending", http.StatusConflict, "Not all nodes run a version that supports this"}
	KindMissingMember       = Kind{"missing-member", http.StatusConflict, "Members are missing"}
	KindSinkState           = Kind{"sink-state", http.StatusConflict, "The sink cannot do this now"}
	KindStatementState      = Kind{"statement-state", http.StatusConflict, "The statement or commission does not allow this; nothing was changed"}
	KindPreconditionFailed  = Kind{"precondition-failed", http.StatusPreconditionFailed, "It has changed, or does not meet the condition"}
	KindTooLarge            = Kind{"too-large", http.StatusRequestEntityTooLarge, "The body is too large"}
	KindUnsupportedEncoding = Kind{"unsupported-encoding", http.StatusUnsupportedMediaType, "The body must not be compressed"}
	KindRejectedLines       = Kind{"rejected-lines", http.StatusUnprocessableEntity, "The file has invalid lines; nothing was applied"}
	KindRejectedLinks       = Kind{"rejected-links", http.StatusUnprocessableEntity, "Some of the links can't be edited; nothing was changed"}
	KindEmptySet            = Kind{"empty-set", http.StatusUnprocessableEntity, "The new set of links is empty, and nothing was replaced"}
	KindCannotHold          = Kind{"cannot-hold", http.StatusUnprocessableEntity, "The format can't hold all of the links"}
	KindIdempotencyMismatch = Kind{"idempotency-mismatch", http.StatusUnprocessableEntity, "The idempotency key was used for another request"}
	KindTooManyFailures     = Kind{"too-many-failures", http.StatusTooManyRequests, "Too many attempts without a valid token"}
	KindTooManyRequests     = Kind{"too-many-requests", http.StatusTooManyRequests, "Too many requests to the partner page"}
	KindInternal            = Kind{"internal", http.StatusInternalServerError, "The node could not do this; its log says why"}
	KindNoLeader            = Kind{"no-leader", http.StatusServiceUnavailable, "No leader is reachable; nothing was changed"}
	KindNoAnswer            = Kind{"no-answer", http.StatusServiceUnavailable, "The requested node doesn't respond; nothing was changed"}
	KindFenced              = Kind{"fenced", http.StatusServiceUnavailable, "This node's storage is stuck or has failed; nothing was changed"}
	KindOutcomeUnknown      = Kind{"outcome-unknown", http.StatusServiceUnavailable, "The write may or may not have happened"}
	KindStale               = Kind{"stale", http.StatusServiceUnavailable, "This node has not applied the index yet"}
	KindGivenUp             = Kind{"given-up", http.StatusServiceUnavailable, "The replacement was canceled; nothing was replaced"}
	KindNotReady            = Kind{"not-ready", http.StatusServiceUnavailable, "This node isn't ready for visitors"}
	KindSSOUnavailable      = Kind{"sso-unavailable", http.StatusServiceUnavailable, "Single sign-on is unavailable; tokens still work"}
	KindStopping            = Kind{"stopping", http.StatusServiceUnavailable, "This node is shutting down"}
	KindNoSpace             = Kind{"no-space", http.StatusInsufficientStorage, "This node is out of space"}
)

// A Problem is an error response in the format of RFC 9457.
type Problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail,omitempty"`

	// These fields locate the error in the request, if possible.
	Field  string `json:"field,omitempty"`
	Value  string `json:"value,omitempty"`
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"`

	// Header lists the column names of a table that was refused because of its columns.
	Header []string `json:"header,omitempty"`

	// Advice is the structured form of Detail, for a problem with an imported file.
	Advice *advice.Advice `json:"advice,omitempty"`

	// Others lists further problems with the same imported file.
	Others []LineError `json:"others,omitempty"`

	// Doubts lists the problems with an imported file that the user can resolve by choosing an answer.
	Doubts []Doubt `json:"doubts,omitempty"`

	// Revision is the resource's current revision after a failed precondition. It is 0 if the
	// resource doesn't exist.
	Revision uint64 `json:"revision,omitempty"`

	Scopes []string      `json:"scopes,omitempty"` // scopes that would allow the request
	Import *ImportResult `json:"import,omitempty"` // what the import had done before it failed

	Links []LinkName `json:"links,omitempty"` // first MaxListed links that caused the problem
	Total int        `json:"total,omitempty"` // total number of links that caused the problem

	RetryAfter time.Duration `json:"-"` // sent as the Retry-After header, unless 0
	Allow      string        `json:"-"` // sent as the Allow header, for method-not-allowed
	Cause      error         `json:"-"` // logged, but never sent to the client
}

func (p *Problem) Error() string { return p.Title + ": " + p.Detail }
func (p *Problem) Unwrap() error { return p.Cause }

// NewProblem returns a problem of kind k, with the detail formatted as by [fmt.Sprintf].
func NewProblem(k Kind, format string, args ...any) *Problem {
	return &Problem{Type: typePrefix + k.name, Title: k.title, Status: k.status, Detail: fmt.Sprintf(format, args...)}
}

// HasKind reports whether p is of kind k.
func (p *Problem) HasKind(k Kind) bool { return p.Type == typePrefix+k.name }

// WithCause records the underlying error for the log, and returns p.
func (p *Problem) WithCause(err error) *Problem {
	p.Cause = err
	return p
}

// At records the invalid field or parameter and its value, and returns p.
func (p *Problem) At(field, value string) *Problem {
	p.Field, p.Value = field, Clip(value)
	return p
}

// LogLevel returns the level at which to log p's cause: error for unexpected failures, warning for
// conditions that an operator should look at, and info for temporary conditions.
func (p *Problem) LogLevel() slog.Level {
	switch strings.TrimPrefix(p.Type, typePrefix) {
	case KindInternal.name:
		return slog.LevelError
	case KindOutcomeUnknown.name, KindFenced.name, KindNoSpace.name, KindGivenUp.name:
		return slog.LevelWarn
	}
	return slog.LevelInfo
}

// Retry sets the delay after which the client should retry, and returns p.
func (p *Problem) Retry(after time.Duration) *Problem {
	p.RetryAfter = after
	return p
}

// Clip truncates s to 256 bytes for use in a response, adding an ellipsis if s was longer.
func Clip(s string) string { return excerpt.Clip(s, 256) }

// OneOf formats a list of valid values for an error message.
func OneOf(words []string) string {
	if len(words) == 0 {
		return "none"
	}
	return strings.Join(words, ", ")
}

// JSONString returns s encoded as a JSON string.
func JSONString(s string) json.RawMessage {
	b, err := json.Marshal(s)
	if err != nil {
		panic("BUG: encode string: " + err.Error())
	}
	return b
}

// Encode returns v as JSON in the form that the API sends it: without HTML escaping, and followed
// by a newline. It panics on error, because all response types can be encoded.
func Encode(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false) // keep the ampersands in URLs readable
	if err := enc.Encode(v); err != nil {
		panic("BUG: encode answer: " + err.Error())
	}
	return b.Bytes()
}
