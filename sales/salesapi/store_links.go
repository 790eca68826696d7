package salesapi

import "turnout/raftstore/link"

// StoreLinks is the response of GET /v1/stores/{name}/links.
type StoreLinks struct {
	Links []StoreLink `json:"links"`
	Total int         `json:"total"` // can be more than Links has
}

// A StoreLink is a partner's link whose click ID a store would miss without the shop script.
type StoreLink struct {
	Domain   string     `json:"domain"`
	Slug     string     `json:"slug"`
	Match    link.Match `json:"match"`
	Revision uint64     `json:"revision"`
	Target   string     `json:"target"` // a destination that has the problem
	Problem  string     `json:"problem"`
	// Correction is nil if no change of the parameters helps.
	Correction *LinkCorrection `json:"correction,omitempty"`
}

// A LinkCorrection is the body of a PATCH request that corrects a link.
type LinkCorrection struct {
	Target string         `json:"target,omitempty"`
	Rules  []link.Rule    `json:"rules,omitempty"`
	Split  []link.Variant `json:"split,omitempty"`
}
