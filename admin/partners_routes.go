package admin

import (
	"context"

	"turnout/admin/linkowner"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/files/partnerfile"
	"turnout/sales/salesapi"
	"turnout/sales/state/partners"
)

// PartnersAPI serves partners, statements and payouts.
type PartnersAPI struct {
	Router      *Router
	Store       PartnersStore
	Node        PartnersNode
	Partners    Partners
	Statements  Statements
	Conversions Conversions
	Secrets     Secrets
}

// PartnersStore is the subset of [raftstore.Store] that this package uses; the methods are documented there.
type PartnersStore interface {
	partnerfile.Store
	linkowner.Store
	Linearize(ctx context.Context) error
}

// PartnersNode is what the handlers of partners need from the node that runs them.
type PartnersNode interface {
	// TryPartner sends a test sale to a partner. Nothing is counted or stored.
	TryPartner(ctx context.Context, p partners.Partner) salesapi.PartnerTestResult
}

// Partners is the subset of [partners.Partners] that the server uses.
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
func (a *PartnersAPI) Routes() []Route {
	return []Route{{
		Pattern: "GET /v1/partners",
		Needs:   Manage,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.listPartners,
	}, {
		Pattern: "GET /v1/partners/{name}",
		Needs:   Manage,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.getPartner,
	}, {
		Pattern:    "PUT /v1/partners/{name}",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Wait:       true,
		Body:       JSON(MiB),
		Handle:     a.putPartner,
	}, {
		Pattern:    "DELETE /v1/partners/{name}",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Wait:       true,
		Handle:     a.deletePartner,
	}, {
		Pattern: "GET /v1/partners/{name}/refused",
		Needs:   Manage,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.listRefusedPostbacks,
	}, {
		Pattern:    "POST /v1/partners/{name}/resend",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Handle:     a.resendPostbacks,
	}, {
		Pattern:    "POST /v1/partners/{name}/test",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Timeout:    partnerTestTimeout,
		Handle:     a.testPartner,
	}, {
		Pattern:    "POST /v1/import/partners",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Body:       WholeUpload,
		Params:     partnerImportParams,
		Repeatable: "column skip_column",
		Handle:     a.importPartners,
	}, {
		Pattern: "GET /v1/statements",
		Needs:   ReadReports,
		Reach:   PublicConsole,
		Read:    true,
		Params:  []string{"month", "format"},
		Handle:  a.listStatements,
	}, {
		Pattern:    "POST /v1/statements/pay",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       JSON(MiB),
		Handle:     a.payStatements,
	}, {
		Pattern:      "GET /v1/statements/{partner}",
		Needs:        ReadReports,
		PartnerNeeds: ReadReports,
		Reach:        PartnerPage,
		Read:         true,
		Params:       []string{"month", "held_for", "limit", "cursor", "format"},
		Handle:       a.getStatement,
	}, {
		Pattern:      "GET /v1/statements/{partner}/months",
		Needs:        ReadReports,
		PartnerNeeds: ReadReports,
		Reach:        PartnerPage,
		Read:         true,
		Handle:       a.listStatementMonths,
	}, {
		Pattern:    "POST /v1/statements/{partner}/pay",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       JSON(MiB),
		Handle:     a.payStatement,
	}, {
		Pattern:    "POST /v1/statements/{partner}/reopen",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       JSON(MiB),
		Handle:     a.reopenStatement,
	}, {
		Pattern: "GET /v1/payouts",
		Needs:   Manage,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.listPayouts,
	}, {
		Pattern:    "POST /v1/payouts",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Linearize:  true,
		Body:       JSON(MiB),
		Params:     []string{"dry_run"},
		Handle:     a.createPayout,
	}, {
		Pattern: "GET /v1/payouts/{id}",
		Needs:   Manage,
		Reach:   PublicConsole,
		Read:    true,
		Handle:  a.getPayout,
	}, {
		Pattern:   "GET /v1/payouts/{id}/file",
		Needs:     Manage,
		Reach:     PublicConsole,
		Linearize: true,
		Params:    []string{"currency", "decimal_comma"},
		Handle:    a.getPayoutFile,
	}, {
		Pattern:    "POST /v1/payouts/{id}/pay",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Body:       JSON(MiB),
		Handle:     a.payPayout,
	}, {
		Pattern:    "POST /v1/payouts/{id}/cancel",
		Needs:      Manage,
		Reach:      PublicConsole,
		Runs:       OnLeader,
		ViaReplica: true,
		Handle:     a.cancelPayout,
	}}
}
