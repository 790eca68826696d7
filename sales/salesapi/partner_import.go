package salesapi

import (
	"turnout/api"
	"turnout/sales/state/commission"
	"turnout/sales/state/partners"
)

// A PartnerImportResult is the response to POST /v1/import/partners.
type PartnerImportResult struct {
	Created   int `json:"created"`           // number of new partners; in a dry run, those that would be created
	Unchanged int `json:"unchanged"`         // number of partners that already exist as their rows describe them
	Updated   int `json:"updated,omitempty"` // number of existing partners whose details change
	Rejected  int `json:"rejected"`

	Partners []ImportedPartner `json:"partners"` // the valid rows
	Errors   []api.LineError   `json:"errors"`   // the rejected rows
	Notices  []api.Notice      `json:"notices"`

	// GivesLinks lists the existing links that partners gain.
	GivesLinks []api.GivenLinks `json:"gives_links,omitempty"`

	Header []string `json:"header"` // names of all columns
	api.TableColumns
}

// An ImportedPartner is a valid row of a table of partners.
type ImportedPartner struct {
	Line       int               `json:"line"`
	Name       string            `json:"name"`  // also the tag of the link
	Label      string            `json:"label"` // the name as the file spells it
	Email      string            `json:"email"`
	Coupons    []string          `json:"coupons"`
	Commission *commission.Terms `json:"commission"` // nil if the partner earns none
	Slug       string            `json:"slug"`       // empty, like Target, if the partner gets no link
	Target     string            `json:"target"`
	Unchanged  bool              `json:"unchanged"`

	Updated bool             `json:"updated,omitempty"`
	Payout  *partners.Payout `json:"payout,omitempty"`
	Note    string           `json:"note,omitempty"`
}
