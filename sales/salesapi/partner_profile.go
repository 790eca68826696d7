package salesapi

import (
	"turnout/sales/state/commission"
	"turnout/sales/state/partners"
)

// A PartnerProfile holds the settings of a partner that the partner's own tokens may see.
type PartnerProfile struct {
	Name   string            `json:"name"`
	Tags   []string          `json:"tags"`
	Links  []string          `json:"links"`
	Params map[string]string `json:"params"`

	Coupons    []string          `json:"coupons"`
	Commission *commission.Terms `json:"commission"` // nil if the partner earns none

	DisplayName string `json:"display_name,omitempty"`
}

// ProfileOf returns the profile of a partner. It omits the settings of outgoing postbacks, which can
// contain secrets, and the email address, payout details and note.
func ProfileOf(e *partners.Entry) *PartnerProfile {
	p := &e.Value
	return &PartnerProfile{
		Name: e.Name, DisplayName: p.DisplayName, Tags: p.Tags, Links: p.Links, Params: p.Params,
		Coupons: append([]string{}, p.Coupons...), Commission: p.Terms(),
	}
}
