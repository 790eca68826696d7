// Package sales is the area of the admin API for conversions, stores, postbacks, costs, earnings and mappings.
package sales

import (
	"context"

	"turnout/admin/clicks/reporting"
	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/sheet"
	"turnout/sales/salesapi"
	"turnout/sales/storelink"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
type API struct {
	Router      *route.Router
	Store       Store
	Partners    reporting.Partners
	Conversions Conversions
	Intake      Intake
	Postbacks   Postbacks
	Networks    []salesapi.Network // the networks whose postback macros are known
	ClickIDs    ClickIDs
	Log         Log

	Stores      Stores
	StoreEvents StoreEvents
	Secrets     Secrets

	Mappings        Mappings
	ConversionFiles ConversionFiles
	CostFiles       CostFiles
}

// Store is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type Store interface {
	reporting.Store
	storelink.Store
	AppliedIndex() uint64
	Linearize(ctx context.Context) error
}

// Intake books conversions.
type Intake interface {
	// BookByHand books a conversion or a correction that a person has entered.
	BookByHand(ctx context.Context, c salesapi.ManualConversion) error
}

// ClickIDs reads click IDs.
type ClickIDs interface {
	Read(text string) (id api.ClickID, why string, ok bool)
}

// Log is this node's click log.
type Log interface {
	// Last returns the offset of the newest readable record, or 0 if there is none.
	Last() uint64
}

// Secrets protects the secrets of partners and stores.
type Secrets interface {
	EncryptSecret(ctx context.Context, secret string) (string, error)
	DecryptSecret(encrypted string) (string, error)
}

// ConversionFiles imports files from affiliate networks.
type ConversionFiles interface {
	// Import records the conversions in a file, and counts its rows in n. After an error, some rows may
	// already have been recorded.
	Import(ctx context.Context, file sheet.Source, o salesapi.ConversionTableOptions, n *salesapi.TableImportResult) error
}

// CostFiles imports files of amounts by day.
type CostFiles interface {
	// Import is like [ConversionFiles.Import], for costs or earnings.
	Import(ctx context.Context, file sheet.Source, o salesapi.CostTableOptions, n *salesapi.CostImportResult) error
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern: "GET /v1/mappings",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listMappings,
	}, {
		Pattern: "GET /v1/mappings/{name}",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.getMapping,
	}, {
		Pattern:    "PUT /v1/mappings/{name}",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.JSON(route.MiB),
		Handle:     a.putMapping,
	}, {
		Pattern:    "DELETE /v1/mappings/{name}",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Handle:     a.deleteMapping,
	}, {
		Pattern:    "POST /v1/import/conversions",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.WholeUpload,
		Params:     conversionImportParams,
		Repeatable: repeatableTableParams,
		Handle:     a.importConversions,
	}, {
		Pattern:    "POST /v1/import/costs",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.WholeUpload,
		Params:     costImportParams,
		Repeatable: repeatableTableParams,
		Handle:     a.importCosts,
	}, {
		Pattern:    "POST /v1/import/earnings",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.WholeUpload,
		Params:     earningImportParams,
		Repeatable: repeatableTableParams,
		Handle:     a.importEarnings,
	}, {
		Pattern:      "GET /v1/conversions",
		Needs:        route.ReadClicks,
		Bound:        true,
		PartnerNeeds: route.ReadReports,
		Reach:        route.PartnerPage,
		Read:         true,
		Params:       conversionParams,
		Handle:       a.listConversions,
	}, {
		Pattern:    "POST /v1/conversions",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Handle:     a.addConversion,
	}, {
		Pattern:      "GET /v1/conversions/{click_id}",
		Needs:        route.ReadClicks,
		Bound:        true,
		PartnerNeeds: route.ReadReports,
		Reach:        route.PartnerPage,
		Read:         true,
		Params:       []string{"txid"},
		Handle:       a.getConversion,
	}, {
		Pattern:    "PATCH /v1/conversions/{click_id}",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Params:     []string{"txid"},
		Handle:     a.correctConversion,
	}, {
		Pattern:    "POST /v1/conversions/{click_id}/review",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Params:     []string{"txid"},
		Handle:     a.reviewConversion,
	}, {
		Pattern:    "POST /v1/conversions/{click_id}/credit",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Params:     []string{"txid"},
		Handle:     a.creditConversion,
	}, {
		Pattern: "GET /v1/stores",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Handle:  a.listStores,
	}, {
		Pattern: "GET /v1/stores/{name}",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.getStore,
	}, {
		Pattern:    "PUT /v1/stores/{name}",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       route.JSON(route.MiB),
		Handle:     a.putStore,
	}, {
		Pattern:    "DELETE /v1/stores/{name}",
		Needs:      route.Admin,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Handle:     a.deleteStore,
	}, {
		Pattern: "GET /v1/stores/{name}/links",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listStoreLinks,
	}, {
		Pattern: "GET /v1/stores/{name}/events",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Params:  []string{"outcome", "order", "limit"},
		Handle:  a.listStoreEvents,
	}, {
		Pattern:    "POST /v1/stores/{name}/credit",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Handle:     a.creditOrder,
	}, {
		Pattern: "GET /v1/networks",
		Needs:   route.Admin,
		Reach:   route.PublicConsole,
		Handle:  a.listNetworks,
	}, {
		Pattern: "GET /v1/postbacks",
		Needs:   route.ReadClicks,
		Bound:   true,
		Reach:   route.PublicConsole,
		Params:  []string{"result", "click_id", "since", "limit", "node"},
		Handle:  a.listPostbacks,
	}, {
		Pattern:    "POST /v1/postbacks/{id}/retry",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Owner:      postbackNode,
		ViaReplica: true,
		Handle:     a.retryPostback,
	}}
}
