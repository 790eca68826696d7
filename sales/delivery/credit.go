package delivery

import (
	"context"

	"turnout/clicklog/click"
	"turnout/raftstore/link"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

// sendAsBooked is like send, but calculates the partner's share as the ledger does: with the terms
// that the partner had at the time of the sale.
func (s *Sender) sendAsBooked(ctx context.Context, name string, p partners.Partner, b *partners.Postback) result {
	e, err := s.ConversionEntry(b.ClickID, b.TxID)
	if err != nil {
		return result{message: err.Error()}
	}
	if e != nil && (e.Assigned || e.ByCoupon && s.hasPartner(e, b.Origin)) && !selectsClick(&p, e, b.Origin) { // The click may be another partner's.
		b = new(*b)
		b.Origin = nil
		b.Domain = ""
		b.Slug = ""
	}
	return s.send(ctx, new(p.AsBooked(name, e, &b.Pending)), b)
}

// hasPartner reports whether any partner with a commission selects the click of e.
func (s *Sender) hasPartner(e *conversions.Entry, origin []byte) bool {
	for _, p := range s.Partners.Partners() {
		if p.Value.Terms() != nil && selectsClick(&p.Value, e, origin) {
			return true
		}
	}
	return false
}

// selectsClick reports whether p selects the click of e, which has the given encoded origin.
func selectsClick(p *partners.Partner, e *conversions.Entry, origin []byte) bool {
	if conversions.IsCouponID(e.ClickID) {
		return true // There is no click, and a person has chosen the link.
	}
	return p.MatchesLink(&link.Link{Slug: e.Slug, Tags: e.Tags}) && matchesParams(parametersOf(origin), p.Params)
}

// parametersOf returns the query parameters in an encoded origin, which may be nil.
func parametersOf(origin []byte) map[string]string {
	params := map[string]string{}
	if o, err := click.DecodeOrigin(origin); err == nil {
		o.Parameters(func(name, value string) { params[name] = value })
	}
	return params
}

// isContested reports whether a click on the link of e can belong to another partner than the named one, depending
// on its parameters.
func (s *Sender) isContested(name string, e *conversions.Entry) bool {
	claim, l := partners.ClaimOf(s.Partners.Partners(), name), &link.Link{Slug: e.Slug, Tags: e.Tags}
	withoutParameters := func(params map[string]string) bool { return len(params) == 0 }
	return claim != nil && claim.OwnsClick(l, withoutParameters) && !claim.OwnsAllClicks(l)
}
