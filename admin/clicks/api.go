// Package clicks is the area of the admin API for clicks, stats, reports, bans, erasures and sinks.
package clicks

import (
	"context"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/admin/route"
	"turnout/api"
	"turnout/clicklog/stats"
	"turnout/raftstore"
	"turnout/sales/state/costs"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
type API struct {
	Router   *route.Router
	Store    Store
	Node     Node
	Log      Log
	Sinks    Sinks
	Bans     Bans
	Erasures Erasures
	ClickIDs ClickIDs

	Counts   Counts
	Reports  reporting.Engine // computes this node's part of a report
	Datasets Datasets

	Partners    reporting.Partners
	Conversions reporting.EntryFinder
	Postings    reporting.Ledger // the conversions in the form that reports read
	Costs       Amounts
	Earnings    Amounts // the earnings without click IDs
}

// Store is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type Store interface {
	reporting.Store
	ClickKeys() []raftstore.ClickKey
	RotateClickKey(ctx context.Context) (id uint8, index uint64, err error)
}

// Node is what the handlers of clicks need from the node that runs them.
type Node interface {
	// Ledger accounts for this node's clicks.
	Ledger() api.Ledger
}

// ClickIDs reads click IDs.
type ClickIDs interface {
	// Read decodes and verifies a click ID. If text is malformed, ok is false and why describes the error.
	Read(text string) (id api.ClickID, why string, ok bool)
}

// Counts holds the counts of this node's clicks.
type Counts interface {
	// Link returns the counts for one link.
	Link(ctx context.Context, q stats.Query) (*stats.Result, error)
	// Recent returns the clicks of the last minute.
	Recent(ctx context.Context) (*stats.Recent, error)
}

// Amounts holds costs or earnings by day.
type Amounts interface {
	Costs(since, until time.Time) ([]costs.Cost, error)
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern: "GET /v1/bans",
		Needs:   route.ReadClicks,
		Reach:   route.PublicConsole,
		Read:    true,
		Params:  []string{"prefix", "limit", "cursor"},
		Handle:  a.listBans,
	}, {
		Pattern:    "POST /v1/bans",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.JSON(route.MiB),
		Handle:     a.createBan,
	}, {
		Pattern:    "DELETE /v1/bans/{prefix...}",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Params:     []string{"grace"},
		Handle:     a.liftBan,
	}, {
		Pattern: "GET /v1/top",
		Needs:   route.ReadReports,
		Bound:   true,
		Reach:   route.PublicConsole,
		Params:  []string{"limit"},
		Handle:  a.topLinks,
	}, {
		Pattern:      "GET /v1/clicks",
		Needs:        route.ReadClicks,
		Bound:        true,
		PartnerNeeds: route.ReadClicks,
		Reach:        route.PartnerPage,
		Params:       []string{"after", "limit", "node"},
		Handle:       a.readClicks,
	}, {
		Pattern: "GET /v1/clicks/id/{id}",
		Needs:   route.ReadClicks,
		Bound:   true,
		Reach:   route.PublicConsole,
		Handle:  a.readClickID,
	}, {
		Pattern:    "POST /v1/clicks/erase",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		ViaReplica: true,
		Body:       route.JSON(eraseBodyLimit),
		Timeout:    eraseTimeout,
		Handle:     a.eraseClicks,
	}, {
		Pattern:    "POST /v1/clicks/search",
		Needs:      route.ReadClicks,
		Reach:      route.PublicConsole,
		ViaReplica: true,
		Body:       route.JSON(route.MiB),
		Timeout:    eraseTimeout,
		Handle:     a.searchClicks,
	}, {
		Pattern: "GET /v1/erasures",
		Needs:   route.Admin,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listErasures,
	}, {
		Pattern: "GET /v1/erasures/{id}",
		Needs:   route.Admin,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.getErasure,
	}, {
		Pattern: "GET /v1/click-keys",
		Needs:   route.Admin,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listClickKeys,
	}, {
		Pattern: "POST /v1/click-keys/rotate",
		Needs:   route.Admin,
		Reach:   route.PublicConsole,
		Runs:    route.OnLeader,
		Handle:  a.rotateClickKey,
	}, {
		Pattern:      "GET /v1/clicks/tail",
		Needs:        route.ReadClicks,
		Bound:        true,
		PartnerNeeds: route.ReadClicks,
		Params:       []string{"after", "node"},
		Endless:      true,
		Handle:       a.tailClicks,
	}, {
		Pattern:      "GET /v1/stats/links/{slug...}",
		Needs:        route.ReadReports,
		Bound:        true,
		PartnerNeeds: route.ReadReports,
		Reach:        route.PartnerPage,
		Read:         true,
		Params:       []string{"domain", "match", "number", "since", "step"},
		Handle:       a.linkStats,
	}, {
		Pattern:      "GET /v1/reports",
		Needs:        route.ReadReports,
		Bound:        true,
		PartnerNeeds: route.ReadReports,
		Reach:        route.PartnerPage,
		Read:         true,
		Params:       reportQuery,
		Repeatable:   "slug",
		Handle:       a.report,
	}, {
		Pattern: "GET /v1/ledger",
		Needs:   route.ReadClicks,
		Reach:   route.PublicConsole,
		Params:  []string{"cluster"},
		Handle:  a.getLedger,
	}, {
		Pattern: "GET /v1/sinks",
		Needs:   route.ReadClicks,
		Reach:   route.PublicConsole,
		Params:  []string{"node"},
		Handle:  a.listSinks,
	}, {
		Pattern:    "DELETE /v1/sinks/{name}",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		ViaReplica: true,
		Params:     []string{"node"},
		Handle:     a.forgetSink,
	}, {
		Pattern:    "POST /v1/sinks/{name}/pause",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		ViaReplica: true,
		Params:     []string{"node"},
		Handle:     a.pauseSink,
	}, {
		Pattern:    "POST /v1/sinks/{name}/resume",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		ViaReplica: true,
		Params:     []string{"node"},
		Handle:     a.resumeSink,
	}, {
		Pattern:    "POST /v1/sinks/{name}/rewind",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		ViaReplica: true,
		Body:       route.JSON(route.MiB),
		Params:     []string{"node"},
		Handle:     a.rewindSink,
	}, {
		Pattern:    "POST /v1/sinks/{name}/redrive",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		ViaReplica: true,
		Params:     []string{"node"},
		Timeout:    redriveTimeout,
		Handle:     a.redriveSink,
	}}
}
