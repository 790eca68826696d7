// Package links is the area of the admin API for links, tags, bulk edits, explanations, imports and exports.
package links

import (
	"context"
	"time"

	"turnout/admin/links/bulk"
	"turnout/admin/links/importer"
	"turnout/admin/links/linklist"
	"turnout/admin/route"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/state/limits"
	"turnout/raftstore/state/targets"
	"turnout/sales/state/partners"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
type API struct {
	Router    *route.Router
	Store     Store
	Node      Node
	Partners  Partners
	Limits    Limits
	Targets   Targets
	Explainer Explainer
}

// Store is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type Store interface {
	bulk.Store
	importer.Store
	linklist.Store
	Create(ctx context.Context, l *link.Link, idempotencyKey string, requestHash [32]byte) (raftstore.PutResult, error)
	ExportAt(ctx context.Context, q raftstore.ExportQuery, at time.Time, fn func(*link.Link) error) (index uint64, err error)
	GetAt(k link.Key, at time.Time) (l *link.Link, err error)
	Put(ctx context.Context, l *link.Link, p raftstore.Precondition) (raftstore.PutResult, error)
	Rename(ctx context.Context, old *link.Link, slug string, keepOld bool) (raftstore.PutResult, error)
	RestoreLink(ctx context.Context, k link.Key) (raftstore.PutResult, error)
	WaitForTable(ctx context.Context) error
}

// Node is what the handlers of links need from the node that runs them.
type Node interface {
	// Replace starts an atomic replacement of links. See [raftstore.Store.Replace].
	Replace(ctx context.Context, o raftstore.ReplaceOptions) (importer.Replacement, error)
	// SpareMemory returns the number of bytes that are still available for links on this node.
	SpareMemory() int64
	// MissingFields returns the visitor properties, such as "country", that rules can use but this
	// node cannot determine. Each value describes how to enable the property.
	MissingFields() map[string]string
}

// Partners lists the partners that links can belong to.
type Partners interface {
	Partners() map[string]partners.Entry
}

// Limits reports how much of a link's click limit is left.
type Limits interface {
	LimitState(number uint64) (limits.LimitState, bool, error)
}

// Targets reports which targets of a link are broken.
type Targets interface {
	BrokenOf(l *link.Link) []targets.Broken
}

// keyParams are the query parameters that, together with the slug, identify a link.
var keyParams = []string{"domain", "match"}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern:      "GET /v1/links",
		Needs:        route.ReadLinks,
		Bound:        true,
		PartnerNeeds: route.ReadLinks,
		Reach:        route.PartnerPage,
		Read:         true,
		Params:       linkListParams,
		Repeatable:   "slug",
		Handle:       a.listLinks,
	}, {
		Pattern:    "POST /v1/links",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       route.JSON(route.MiB),
		WritesLink: true,
		Handle:     a.createLink,
	}, {
		Pattern:      "GET /v1/links/{slug...}",
		Needs:        route.ReadLinks,
		Bound:        true,
		PartnerNeeds: route.ReadLinks,
		Reach:        route.PartnerPage,
		Read:         true,
		Params:       append([]string{"at"}, keyParams...),
		Handle:       a.getLink,
	}, {
		Pattern:    "PUT /v1/links/{slug...}",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       route.JSON(route.MiB),
		WritesLink: true,
		Params:     keyParams,
		Handle:     a.putLink,
	}, {
		Pattern:    "PATCH /v1/links/{slug...}",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		WritesLink: true,
		Params:     keyParams,
		Handle:     a.patchLink,
	}, {
		Pattern:    "DELETE /v1/links/{slug...}",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Params:     keyParams,
		Handle:     a.deleteLink,
	}, {
		Pattern:    "POST /v1/links/{slug...}/rename",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Params:     keyParams,
		Handle:     a.renameLink,
	}, {
		Pattern:    "POST /v1/links/{slug...}/restore",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Params:     keyParams,
		Handle:     a.restoreLink,
	}, {
		Pattern:    "POST /v1/bulk/links",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Body:       route.JSON(bulkBodyLimit),
		Params:     []string{"dry_run"},
		Timeout:    bulkTimeout,
		Handle:     a.editLinks,
	}, {
		Pattern: "GET /v1/tags",
		Needs:   route.ReadLinks,
		Bound:   true,
		Reach:   route.PublicConsole,
		Read:    true,
		Params:  []string{"text", "limit"},
		Handle:  a.listTags,
	}, {
		Pattern:    "POST /v1/import",
		Needs:      route.WriteLinks,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       route.Upload,
		Params:     importQuery,
		Repeatable: "column skip_column",
		Handle:     a.importLinks,
	}, {
		Pattern:      "GET /v1/export",
		Needs:        route.ReadLinks,
		Bound:        true,
		PartnerNeeds: route.ReadLinks,
		Reach:        route.PartnerPage,
		Read:         true,
		Params:       exportParams,
		Handle:       a.exportLinks,
	}, {
		Pattern:    "GET /v1/explain",
		Needs:      route.ReadLinks,
		Reach:      route.PublicConsole,
		Read:       true,
		Params:     explainParams,
		Repeatable: "header",
		Handle:     a.explain,
	}, {
		Pattern:    "POST /v1/explain",
		Needs:      route.ReadLinks,
		Reach:      route.PublicConsole,
		Read:       true,
		Body:       route.JSON(route.MiB),
		Params:     explainParams,
		Repeatable: "header",
		Handle:     a.explainOverrides,
	}}
}
