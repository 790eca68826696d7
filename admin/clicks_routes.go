package admin

import (
	"context"
	"time"

	"turnout/admin/reporting"
	"turnout/api"
	"turnout/clicklog/stats"
	"turnout/raftstore"
	"turnout/sales/state/costs"
)

// ClicksAPI serves clicks, stats, reports, bans, erasures and sinks.
type ClicksAPI struct {
	Router   *Router
	Store    ClicksStore
	Node     ClicksNode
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

// ClicksStore is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type ClicksStore interface {
	reporting.Store
	ClickKeys() []raftstore.ClickKey
	RotateClickKey(ctx context.Context) (id uint8, index uint64, err error)
}

// ClicksNode is what the handlers of clicks need from the node that runs them.
type ClicksNode interface {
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
func (a *ClicksAPI) Routes() []Route {
	return []Route{{
		Pattern: "GET /v1/bans",
		Needs:   ReadClicks,
		Reach:   PublicConsole,
		Read:    true,
		Params:  []string{"prefix", "limit", "cursor"},
		Handle:  a.listBans,
	}, {
		Pattern:    "POST /v1/bans",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Body:       JSON(MiB),
		Handle:     a.createBan,
	}, {
		Pattern:    "DELETE /v1/bans/{prefix...}",
		Needs:      Admin,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Params:     []string{"grace"},
		Handle:     a.liftBan,
	}, {
		Pattern: "GET /v1/top",
		Needs:   ReadReports,
		Bound:   true,
		Reach:   PublicConsole,
		Params:  []string{"limit"},
		Handle:  a.topLinks,
	}, {
		Pattern:      "GET /v1/clicks",
		Needs:        ReadClicks,
		Bound:        true,
		PartnerNeeds: ReadClicks,
		Reach:        PartnerPage,
		Params:       []string{"after", "limit", "node"},
		Handle:       a.readClicks,
	}, {
		Pattern: "GET /v1/clicks/id/{id}",
		Needs:   ReadClicks,
		Bound:   true,
		Reach:   PublicConsole,
		Handle:  a.readClickID,
	}, {
		Pattern:    "POST /v1/clicks/erase",
		Needs:      Admin,
		Reach:      PublicConsole,
		ViaReplica: true,
		Body:       JSON(eraseBodyLimit),
		Timeout:    eraseTimeout,
		Handle:     a.eraseClicks,
	}, {
		Pattern:    "POST /v1/clicks/search",
		Needs:      ReadClicks,
		Reach:      PublicConsole,
		ViaReplica: true,
		Body:       JSON(MiB),
		Timeout:    eraseTimeout,
		Handle:     a.searchClicks,
	}, {
		Pattern: "GET /v1/erasures",
		Needs:   Admin,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.listErasures,
	}, {
		Pattern: "GET /v1/erasures/{id}",
		Needs:   Admin,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.getErasure,
	}, {
		Pattern: "GET /v1/click-keys",
		Needs:   Admin,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.listClickKeys,
	}, {
		Pattern: "POST /v1/click-keys/rotate",
		Needs:   Admin,
		Reach:   PublicConsole,
		Runs:    OnLeader,
		Handle:  a.rotateClickKey,
	}, {
		Pattern:      "GET /v1/clicks/tail",
		Needs:        ReadClicks,
		Bound:        true,
		PartnerNeeds: ReadClicks,
		Params:       []string{"after", "node"},
		Endless:      true,
		Handle:       a.tailClicks,
	}, {
		Pattern:      "GET /v1/stats/links/{slug...}",
		Needs:        ReadReports,
		Bound:        true,
		PartnerNeeds: ReadReports,
		Reach:        PartnerPage,
		Read:         true,
		Params:       []string{"domain", "match", "number", "since", "step"},
		Handle:       a.linkStats,
	}, {
		Pattern:      "GET /v1/reports",
		Needs:        ReadReports,
		Bound:        true,
		PartnerNeeds: ReadReports,
		Reach:        PartnerPage,
		Read:         true,
		Params:       reportQuery,
		Repeatable:   "slug",
		Handle:       a.report,
	}, {
		Pattern: "GET /v1/ledger",
		Needs:   ReadClicks,
		Reach:   PublicConsole,
		Params:  []string{"cluster"},
		Handle:  a.getLedger,
	}, {
		Pattern: "GET /v1/sinks",
		Needs:   ReadClicks,
		Reach:   PublicConsole,
		Params:  []string{"node"},
		Handle:  a.listSinks,
	}, {
		Pattern:    "DELETE /v1/sinks/{name}",
		Needs:      Admin,
		Reach:      PublicConsole,
		ViaReplica: true,
		Params:     []string{"node"},
		Handle:     a.forgetSink,
	}, {
		Pattern:    "POST /v1/sinks/{name}/pause",
		Needs:      Admin,
		Reach:      PublicConsole,
		ViaReplica: true,
		Params:     []string{"node"},
		Handle:     a.pauseSink,
	}, {
		Pattern:    "POST /v1/sinks/{name}/resume",
		Needs:      Admin,
		Reach:      PublicConsole,
		ViaReplica: true,
		Params:     []string{"node"},
		Handle:     a.resumeSink,
	}, {
		Pattern:    "POST /v1/sinks/{name}/rewind",
		Needs:      Admin,
		Reach:      PublicConsole,
		ViaReplica: true,
		Body:       JSON(MiB),
		Params:     []string{"node"},
		Handle:     a.rewindSink,
	}, {
		Pattern:    "POST /v1/sinks/{name}/redrive",
		Needs:      Admin,
		Reach:      PublicConsole,
		ViaReplica: true,
		Params:     []string{"node"},
		Timeout:    redriveTimeout,
		Handle:     a.redriveSink,
	}}
}
