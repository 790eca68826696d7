// Package credit decides which partner a click belongs to, and whether a person has to confirm that.
//
// A click belongs to the partner that selected it when it happened, according to the slug and tags that its link
// had then. Later edits make no difference, with one exception: if the click had no partner then and would have
// one now, that partner is credited, and the commission is held for review.
//
// The decision is made before a command is proposed, so these rules can change without a new command level.
package credit

import (
	"slices"
	"time"

	"turnout/clicklog/click"
	"turnout/clicklog/dimension"
	"turnout/clicklog/reports/columns"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

// Store is the subset of raftstore.Store that [Rules] use.
type Store interface {
	LinkByNumber(number uint64) (*link.Link, error)
	LevelInUse() uint64
}

// Partners is the subset of [partners.Partners] that [Rules] use.
type Partners interface {
	Partners() map[string]partners.Entry
	InOrder() []partners.Entry
	PartnerParameters() []string
	At(number uint64, at time.Time) (partners.Past, error)
}

// Rules attribute a batch of clicks. They cache links, and are not safe for concurrent use.
type Rules struct {
	store      Store
	partners   Partners
	doubts     bool // whether commands can carry doubts yet
	dimensions []string
	links      map[uint64]*link.Link
}

// New returns the Rules for one batch.
func New(store Store, known Partners) *Rules {
	return &Rules{
		store: store, partners: known, doubts: store.LevelInUse() >= module.LevelCredit, dimensions: dimension.Names(), links: map[uint64]*link.Link{},
	}
}

// Parameters returns the names of the query parameters that the partners use.
func (r *Rules) Parameters() []string { return r.partners.PartnerParameters() }

// Link returns the current link with the given number, or an empty link if it was deleted.
func (r *Rules) Link(number uint64) *link.Link {
	l := r.links[number]
	if l == nil {
		var err error
		if l, err = r.store.LinkByNumber(number); err != nil {
			l = &link.Link{}
		}
		r.links[number] = l
	}
	return l
}

// Details holds what is known about the visitor's request. The zero value means that the click was not found.
type Details struct {
	State   conversions.ClickState
	Values  []columns.Value
	Invalid bool
}

// Details returns the details in o, which may be nil.
func (r *Rules) Details(o *click.Origin) Details {
	if o == nil {
		return Details{}
	}
	d := Details{State: conversions.ClickKnown, Values: columns.ValuesOf(o, r.partners.PartnerParameters()), Invalid: o.Verdict == click.Invalid}
	if o.Short {
		d.State = conversions.ClickShort
	}
	return d
}

// A Click is a click that has led to a conversion.
type Click struct {
	Link uint64
	Time time.Time
	// Slug and Tags are those that the link had at any time since the click.
	Slug string
	Tags []string
	Details
	Lost bool // the details will never be found
}

// Attribute returns the attribution of c. If its details are unknown, the result has a partner only
// if no parameter could change the choice.
func (r *Rules) Attribute(c *Click) (conversions.Attribution, error) {
	a := r.describe(&c.Details)
	past, found, err := r.candidatesAt(c, c.Time)
	if len(found) == 0 && past.Changed && err == nil {
		// The time of a click is rounded down to a millisecond, so the change may have come first.
		if _, found, err = r.candidatesAt(c, c.Time.Add(time.Millisecond)); len(found) == 0 {
			if found = candidates(r.partners.InOrder(), r.Link(c.Link), &c.Details); len(found) > 0 {
				a.Doubts |= conversions.LatePartner
			}
		}
	}
	a.Partner = certain(found, &c.Details)
	if c.Lost && r.doubts && r.anyEarns(found) {
		a.Doubts |= conversions.ClickLost
	}
	if past.Unsure && a.Partner != "" {
		a.Doubts |= conversions.UnknownEdits
	}
	if a.Partner == "" {
		a.Doubts &^= conversions.LatePartner
	}
	if !r.doubts {
		a.Doubts = 0
	}
	return a, err
}

// AttributeNow returns the attribution that a click on l would have now. It is for conversions from before the
// ledger, which earn no commission.
func (r *Rules) AttributeNow(l *link.Link, d Details) conversions.Attribution {
	a := r.describe(&d)
	a.Partner = certain(candidates(r.partners.InOrder(), l, &d), &d)
	return a
}

// describe returns an attribution without a partner.
func (r *Rules) describe(d *Details) conversions.Attribution {
	a := conversions.Attribution{Click: d.State, Invalid: d.Invalid, Dimensions: make([]conversions.Dimension, 0, len(d.Values))}
	for _, v := range d.Values {
		if slices.Contains(r.dimensions, v.Column) {
			a.Dimensions = append(a.Dimensions, conversions.Dimension{Name: v.Column, Value: v.Text})
		}
	}
	return a
}

// candidatesAt is like candidates for the link and the partners at the given time.
func (r *Rules) candidatesAt(c *Click, at time.Time) (partners.Past, []*partners.Entry, error) {
	past, err := r.partners.At(c.Link, at)
	l := past.Link
	if l == nil {
		l = &link.Link{Slug: c.Slug, Tags: c.Tags}
	}
	return past, candidates(past.Partners, l, &c.Details), err
}

// candidates returns the partners that a click on l can belong to, by the same rules as reports use for clicks.
// There are several only if the click's parameters are unknown.
func candidates(ranked []partners.Entry, l *link.Link, d *Details) (found []*partners.Entry) {
	for i := range ranked {
		switch p := &ranked[i].Value; {
		case !p.MatchesLink(l):
		case d.State == conversions.ClickUnknown && len(p.Params) > 0:
			found = append(found, &ranked[i])
		case columns.HasParameters(d.Values, p.Params):
			return append(found, &ranked[i])
		}
	}
	return found
}

// certain returns the name of the candidate that the click is known to belong to, or "".
func certain(found []*partners.Entry, d *Details) string {
	if len(found) == 0 || d.State == conversions.ClickUnknown && len(found[0].Value.Params) > 0 {
		return ""
	}
	return found[0].Name
}

// anyEarns reports whether any of the partners has a commission.
func (r *Rules) anyEarns(found []*partners.Entry) bool {
	current := r.partners.Partners()
	return slices.ContainsFunc(found, func(e *partners.Entry) bool {
		p := current[e.Name].Value
		return p.Terms() != nil
	})
}
