// Package access is the area of the admin API for tokens, sessions, sign-in links and single sign-on.
package access

import (
	"context"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/admin/route"
	"turnout/admin/session"
	"turnout/admin/sso"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/stores"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
// It is also the router's [route.Gate].
type API struct {
	Router      *route.Router
	Store       Store
	Partners    reporting.Partners
	Stores      Stores
	AdminTokens AdminTokens
	TokenUse    TokenUse
	Sessions    *session.Service
	SSO         *sso.Service

	throttle authThrottle
}

// Store is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type Store interface {
	CreateToken(ctx context.Context, t raftstore.Token) (uint64, error)
	DeleteToken(ctx context.Context, id string) (uint64, error)
	Leader() (raftstore.Member, bool)
	LevelInUse() uint64
	SettingsWithRevision() (link.Settings, uint64)
	TokenByID(id string) (raftstore.Token, bool)
	Tokens() []raftstore.Token
	WaitApplied(ctx context.Context, index uint64) error
}

// Stores lists the connected stores.
type Stores interface {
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
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern: "GET /v1/tokens",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listTokens,
	}, {
		Pattern: "POST /v1/tokens",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Runs:    route.OnLeader,
		Body:    route.JSON(route.MiB),
		Handle:  a.createToken,
	}, {
		Pattern:   "DELETE /v1/tokens/{id}",
		Needs:     route.Manage,
		Reach:     route.PublicConsole,
		Runs:      route.OnLeader,
		Linearize: true,
		Handle:    a.deleteToken,
	}, {
		Pattern:    "POST /v1/session",
		Needs:      route.Anyone,
		Reach:      route.PartnerPage,
		ViaReplica: true,
		Body:       route.JSON(route.MaxOpenBody),
		Handle:     a.signIn,
	}, {
		Pattern:      "GET /v1/session",
		Needs:        route.AnyToken,
		Bound:        true,
		PartnerNeeds: route.ReadAny,
		Reach:        route.PartnerPage,
		Handle:       a.getSession,
	}, {
		Pattern: "DELETE /v1/session",
		Needs:   route.Anyone,
		Reach:   route.PartnerPage,
		Handle:  a.signOut,
	}, {
		Pattern: "GET /v1/sessions",
		Needs:   route.AnyToken,
		Bound:   true,
		Reach:   route.PublicConsole,
		Handle:  a.listSessions,
	}, {
		Pattern: "DELETE /v1/sessions",
		Needs:   route.AnyToken,
		Bound:   true,
		Reach:   route.PublicConsole,
		Handle:  a.endSessions,
	}, {
		Pattern: "DELETE /v1/sessions/{id}",
		Needs:   route.AnyToken,
		Bound:   true,
		Reach:   route.PublicConsole,
		Handle:  a.endSessions,
	}, {
		Pattern: "POST /v1/sign-in-links",
		Needs:   route.AnyToken,
		Bound:   true,
		Reach:   route.PublicConsole,
		Runs:    route.OnLeader,
		Handle:  a.createSignInLink,
	}, {
		Pattern: "GET /v1/session/methods",
		Needs:   route.Anyone,
		Reach:   route.PublicConsole,
		Handle:  a.listSignInMethods,
	}, {
		Pattern: "GET " + ssoPath,
		Needs:   route.Anyone,
		Reach:   route.PublicConsole,
		Params:  []string{"page"},
		Handle:  a.beginSSO,
	}, {
		Pattern:  "GET " + sso.CallbackPath,
		Needs:    route.Anyone,
		Reach:    route.PublicConsole,
		AnyQuery: true,
		Handle:   a.finishSSO,
	}}
}
