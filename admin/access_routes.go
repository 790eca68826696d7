package admin

import (
	"context"
	"time"

	"turnout/admin/reporting"
	"turnout/admin/session"
	"turnout/admin/sso"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/stores"
)

// AccessAPI serves tokens, sessions, sign-in links and single sign-on. It is also the router's gate.
type AccessAPI struct {
	Router      *Router
	Store       AccessStore
	Partners    reporting.Partners
	Stores      AccessStores
	AdminTokens AdminTokens
	TokenUse    TokenUse
	Sessions    *session.Service
	SSO         *sso.Service

	throttle authThrottle
}

// AccessStore is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type AccessStore interface {
	CreateToken(ctx context.Context, t raftstore.Token) (uint64, error)
	DeleteToken(ctx context.Context, id string) (uint64, error)
	Leader() (raftstore.Member, bool)
	LevelInUse() uint64
	SettingsWithRevision() (link.Settings, uint64)
	TokenByID(id string) (raftstore.Token, bool)
	Tokens() []raftstore.Token
	WaitApplied(ctx context.Context, index uint64) error
}

// AccessStores lists the connected stores.
type AccessStores interface {
	Stores() map[string]stores.Store
}

// AdminTokens holds this node's admin tokens, which have all scopes and are not replicated.
type AdminTokens interface {
	Contains(token string) bool
	// Refresh picks up tokens that have just been rotated. It may access the disk.
	Refresh()
}

// TokenUse records when each replicated token was last used, by token ID.
type TokenUse interface {
	Set(id string, t time.Time) (added bool)
	Get(id string) (t time.Time, ok bool)
	// Sync fetches the other nodes' records, and returns the nodes that failed to send them.
	Sync(ctx context.Context) (missing []string)
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *AccessAPI) Routes() []Route {
	return []Route{{
		Pattern: "GET /v1/tokens",
		Needs:   Manage,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.listTokens,
	}, {
		Pattern: "POST /v1/tokens",
		Needs:   Manage,
		Reach:   PublicConsole,
		Runs:    OnLeader,
		Body:    JSON(MiB),
		Handle:  a.createToken,
	}, {
		Pattern:   "DELETE /v1/tokens/{id}",
		Needs:     Manage,
		Reach:     PublicConsole,
		Runs:      OnLeader,
		Linearize: true,
		Handle:    a.deleteToken,
	}, {
		Pattern:    "POST /v1/session",
		Needs:      Anyone,
		Reach:      PartnerPage,
		ViaReplica: true,
		Body:       JSON(MiB),
		Handle:     a.signIn,
	}, {
		Pattern:      "GET /v1/session",
		Needs:        AnyToken,
		Bound:        true,
		PartnerNeeds: ReadAny,
		Reach:        PartnerPage,
		Handle:       a.getSession,
	}, {
		Pattern: "DELETE /v1/session",
		Needs:   Anyone,
		Reach:   PartnerPage,
		Handle:  a.signOut,
	}, {
		Pattern: "GET /v1/sessions",
		Needs:   AnyToken,
		Bound:   true,
		Reach:   PublicConsole,
		Handle:  a.listSessions,
	}, {
		Pattern: "DELETE /v1/sessions",
		Needs:   AnyToken,
		Bound:   true,
		Reach:   PublicConsole,
		Handle:  a.endSessions,
	}, {
		Pattern: "DELETE /v1/sessions/{id}",
		Needs:   AnyToken,
		Bound:   true,
		Reach:   PublicConsole,
		Handle:  a.endSessions,
	}, {
		Pattern: "POST /v1/sign-in-links",
		Needs:   AnyToken,
		Bound:   true,
		Reach:   PublicConsole,
		Runs:    OnLeader,
		Handle:  a.createSignInLink,
	}, {
		Pattern: "GET /v1/session/methods",
		Needs:   Anyone,
		Reach:   PublicConsole,
		Handle:  a.listSignInMethods,
	}, {
		Pattern: "GET " + ssoPath,
		Needs:   Anyone,
		Reach:   PublicConsole,
		Params:  []string{"page"},
		Handle:  a.beginSSO,
	}, {
		Pattern:  "GET " + sso.CallbackPath,
		Needs:    Anyone,
		Reach:    PublicConsole,
		AnyQuery: true,
		Handle:   a.finishSSO,
	}}
}
