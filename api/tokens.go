package api

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base32"
	"encoding/json"
	"net/netip"
	"strings"
	"time"

	"turnout/internal/money"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// A Scope is a permission that a token can have.
type Scope string

// Grants reports whether s includes the scope want.
func (s Scope) Grants(want Scope) bool {
	if s == ScopeManage {
		return s == want || ScopeLinksWrite.Grants(want) || ScopeClicksRead.Grants(want)
	}
	return s == want || s == ScopeAdmin || s == ScopeLinksWrite && want == ScopeLinksRead || s == ScopeClicksRead && want == ScopeReportsRead
}

const (
	ScopeAdmin Scope = "admin" // includes all other scopes
	// ScopeManage grants access to partners and their tokens, sales, costs and statements. It includes links:write
	// and clicks:read.
	ScopeManage     Scope = link.ScopeManage
	ScopeLinksWrite Scope = "links:write" // includes links:read
	ScopeLinksRead  Scope = "links:read"
	// ScopeClicksRead grants access to click records, postbacks, bans and sinks. It includes
	// reports:read.
	ScopeClicksRead  Scope = "clicks:read"
	ScopeReportsRead Scope = "reports:read" // aggregated stats and reports
	ScopePostback    Scope = "postback"     // allows reporting conversions on the visitors' port
)

// Scopes lists all valid scopes.
var Scopes = []Scope{ScopeAdmin, ScopeManage, ScopeLinksWrite, ScopeLinksRead, ScopeClicksRead, ScopeReportsRead, ScopePostback}

// TokenPrefix is the prefix of every replicated token, which has the form al_<id>_<secret>. Neither
// the ID nor the secret contains an underscore.
const TokenPrefix = "al"

// A TokenFinder looks up replicated tokens.
type TokenFinder interface {
	TokenByID(id string) (raftstore.Token, bool)
}

// FindToken verifies a plaintext token and returns its stored record. If the token is invalid,
// reason is "unknown" or "expired".
func FindToken(finder TokenFinder, token string, now time.Time) (t raftstore.Token, reason string) {
	rest, ok := strings.CutPrefix(token, TokenPrefix+"_")
	id, secret, found := strings.Cut(rest, "_")
	if !ok || !found {
		return t, "unknown"
	}
	return FindHashedToken(finder, id, sha256.Sum256([]byte(secret)), now)
}

// FindHashedToken is like [FindToken], but takes the token's ID and the SHA-256 hash of its secret.
func FindHashedToken(finder TokenFinder, id string, hash [sha256.Size]byte, now time.Time) (t raftstore.Token, reason string) {
	t, ok := finder.TokenByID(id)
	if !ok || t.IsSession() || subtle.ConstantTimeCompare(hash[:], t.Hash[:]) != 1 {
		return raftstore.Token{}, "unknown"
	}
	if !t.ExpiresAt.IsZero() && !now.Before(t.ExpiresAt) {
		return raftstore.Token{}, "expired"
	}
	return t, ""
}

// tokenEncoding encodes token IDs and secrets with characters that need no quoting in a shell.
var tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// NewToken generates a random token. It returns the record to store, which holds only a hash of the
// secret, and the plaintext, which is shown to the client once.
func NewToken() (t raftstore.Token, plaintext string) {
	var id [5]byte
	var secret [32]byte
	rand.Read(id[:])
	rand.Read(secret[:])
	t.ID = tokenEncoding.EncodeToString(id[:])
	text := tokenEncoding.EncodeToString(secret[:])
	t.Hash = sha256.Sum256([]byte(text))
	return t, strings.Join([]string{TokenPrefix, t.ID, text}, "_")
}

// FindSession is like [FindToken] for a session or a sign-in link, but doesn't check whether it has expired.
func FindSession(finder TokenFinder, token string) (t raftstore.Token, ok bool) {
	id, secret, _ := strings.Cut(strings.TrimPrefix(token, TokenPrefix+"_"), "_")
	hash := sha256.Sum256([]byte(secret))
	t, ok = finder.TokenByID(id)
	return t, ok && t.IsSession() && subtle.ConstantTimeCompare(hash[:], t.Hash[:]) == 1
}

// A Token describes an API token.
type Token struct {
	ID        string     `json:"id"`
	Token     string     `json:"token,omitempty"` // plaintext; set only in the response that creates it
	Name      string     `json:"name,omitempty"`  // shown as the author in the history of changes
	Scopes    []string   `json:"scopes"`
	Note      string     `json:"note"`
	CreatedAt *time.Time `json:"created_at,omitempty"`
	ExpiresAt *time.Time `json:"expires_at"` // nil if the token never expires
	// LastUsedAt is when any node last accepted the token. It is nil if no use is known.
	LastUsedAt *time.Time `json:"last_used_at,omitempty"`

	// Tags and Domains restrict the links that the token can see.
	Tags     []string         `json:"tags,omitempty"`
	Domains  []string         `json:"domains,omitempty"`
	Postback *PostbackBinding `json:"postback,omitempty"` // nil if postbacks are unrestricted

	Partner string `json:"partner,omitempty"` // name of the partner whose data alone the token can see
}

// A PostbackBinding restricts the conversions that a token may report. Empty fields are omitted
// from the JSON, because a request must not contain them.
type PostbackBinding struct {
	Tags      []string                `json:"tags,omitempty"`
	Domains   []string                `json:"domains,omitempty"`
	MaxPayout map[string]money.Amount `json:"max_payout,omitempty"`
	Sources   []netip.Prefix          `json:"sources,omitempty"`
}

// A TokenList is the response to GET /v1/tokens.
type TokenList struct {
	Tokens []Token `json:"tokens"`
	// MissingNodes lists the nodes whose latest uses of tokens may be missing.
	MissingNodes []string `json:"missing_nodes,omitempty"`
}

// A TokenRequest is the body of POST /v1/tokens.
type TokenRequest struct {
	Name      string     `json:"name"`
	Scopes    []string   `json:"scopes"`
	Note      string     `json:"note"`
	ExpiresAt *time.Time `json:"expires_at"`

	// Tags and Domains restrict the links that the token can see. Both are nil if there is no
	// restriction.
	Tags     []string                   `json:"tags"`
	Domains  []string                   `json:"domains"`
	Postback map[string]json.RawMessage `json:"postback"` // has the members of a PostbackBinding

	// Partner binds the token to the partner with this name. It is nil if there is no such
	// restriction. If it is set, Scopes may be omitted.
	Partner *string `json:"partner"`
}

// SignInMethods is the response to GET /v1/session/methods. Signing in with a token is always possible.
type SignInMethods struct {
	SSO *SSOMethod `json:"sso"` // nil if single sign-on is off
}

// An SSOMethod describes the button for single sign-on.
type SSOMethod struct {
	Label string `json:"label"` // name of the provider
	URL   string `json:"url"`   // where the browser starts the sign-in
}
