// Package partners is the area of the admin API for partners, statements and payouts.
package partners

import (
	"context"

	"turnout/admin/links/linkowner"
	"turnout/admin/route"
	"turnout/admin/sales"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/files/partnerfile"
	"turnout/sales/salesapi"
	"turnout/sales/state/partners"
)

// API has the dependencies of the handlers. All fields are required unless their comment states otherwise.
type API struct {
	Router      *route.Router
	Store       Store
	Node        Node
	Partners    Partners
	Statements  Statements
	Conversions sales.Conversions
	Secrets     sales.Secrets
	Stores      sales.Stores
}

// Store is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type Store interface {
	partnerfile.Store
	linkowner.Store
	Linearize(ctx context.Context) error
}

// Node is what the handlers of partners need from the node that runs them.
type Node interface {
	// TryPartner sends a test sale to a partner. Nothing is counted or stored.
	TryPartner(ctx context.Context, p partners.Partner) salesapi.PartnerTestResult
}

// Partners is the subset of [partners.Partners] that this package uses.
type Partners interface {
	Partners() map[string]partners.Entry
	Claim(name string) link.Claim
	PutPartner(ctx context.Context, name string, v partners.Partner, p raftstore.Precondition) (created bool, index uint64, err error)
	DeletePartner(ctx context.Context, name string, p raftstore.Precondition) (uint64, error)
	PostbackCounts() (map[string]partners.Counts, error)
	RefusedPostbacks(partner string) ([]partners.Refusal, error)
	ResendPostbacks(ctx context.Context, partner string) (uint64, error)
}

// Routes returns the routes of this package. They must agree with openapi.yaml.
func (a *API) Routes() []route.Route {
	return []route.Route{{
		Pattern: "GET /v1/partners",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listPartners,
	}, {
		Pattern: "GET /v1/partners/{name}",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.getPartner,
	}, {
		Pattern:    "PUT /v1/partners/{name}",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       route.JSON(route.MiB),
		Handle:     a.putPartner,
	}, {
		Pattern:    "DELETE /v1/partners/{name}",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Wait:       true,
		Linearize:  true,
		Handle:     a.deletePartner,
	}, {
		Pattern: "GET /v1/partners/{name}/refused",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listRefusedPostbacks,
	}, {
		Pattern:    "POST /v1/partners/{name}/resend",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Handle:     a.resendPostbacks,
	}, {
		Pattern:    "POST /v1/partners/{name}/test",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Timeout:    partnerTestTimeout,
		Handle:     a.testPartner,
	}, {
		Pattern:    "POST /v1/import/partners",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.WholeUpload,
		Params:     partnerImportParams,
		Repeatable: "column skip_column",
		Handle:     a.importPartners,
	}, {
		Pattern: "GET /v1/statements",
		Needs:   route.ReadReports,
		Reach:   route.PublicConsole,
		Read:    true,
		Params:  []string{"month", "format"},
		Handle:  a.listStatements,
	}, {
		Pattern:    "POST /v1/statements/pay",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Handle:     a.payStatements,
	}, {
		Pattern:      "GET /v1/statements/{partner}",
		Needs:        route.ReadReports,
		PartnerNeeds: route.ReadReports,
		Reach:        route.PartnerPage,
		Read:         true,
		Params:       []string{"month", "held_for", "limit", "cursor", "format"},
		Handle:       a.getStatement,
	}, {
		Pattern:      "GET /v1/statements/{partner}/months",
		Needs:        route.ReadReports,
		PartnerNeeds: route.ReadReports,
		Reach:        route.PartnerPage,
		Read:         true,
		Handle:       a.listStatementMonths,
	}, {
		Pattern:    "POST /v1/statements/{partner}/pay",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Handle:     a.payStatement,
	}, {
		Pattern:    "POST /v1/statements/{partner}/reopen",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Handle:     a.reopenStatement,
	}, {
		Pattern: "GET /v1/payouts",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.listPayouts,
	}, {
		Pattern:    "POST /v1/payouts",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       route.JSON(route.MiB),
		Params:     []string{"dry_run"},
		Handle:     a.createPayout,
	}, {
		Pattern: "GET /v1/payouts/{id}",
		Needs:   route.Manage,
		Reach:   route.PublicConsole,
		Read:    true,
		Handle:  a.getPayout,
	}, {
		Pattern:   "GET /v1/payouts/{id}/file",
		Needs:     route.Manage,
		Reach:     route.PublicConsole,
		Linearize: true,
		Params:    []string{"currency", "decimal_comma"},
		Handle:    a.getPayoutFile,
	}, {
		Pattern:    "POST /v1/payouts/{id}/pay",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.JSON(route.MiB),
		Handle:     a.payPayout,
	}, {
		Pattern:    "POST /v1/payouts/{id}/cancel",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Handle:     a.cancelPayout,
	}, {
		Pattern:    "POST /v1/payouts/{id}/return",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.JSON(route.MiB),
		Handle:     a.returnTransfer,
	}, {
		Pattern:    "POST /v1/statements/{partner}/payments",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.JSON(route.MiB),
		Handle:     a.recordPayment,
	}, {
		Pattern:    "POST /v1/statements/{partner}/adjustments",
		Needs:      route.Manage,
		Reach:      route.PublicConsole,
		Runs:       route.OnLeader,
		ViaReplica: true,
		Body:       route.JSON(route.MiB),
		Handle:     a.adjustAccount,
	}}
}
