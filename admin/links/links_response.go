package links

import (
	"bytes"
	"encoding/json"
	"slices"

	"turnout/admin/links/linkowner"
	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore/link"
	"turnout/redirect/explain"
)

// withLimit adds the state of the click limit to l's JSON, if l has a limit.
func (a *API) withLimit(l *link.Link) (json.Marshaler, error) {
	if l.MaxClicks == nil {
		return l, nil
	}
	state, ok, err := a.Limits.LimitState(l.Number)
	if err != nil || !ok {
		return l, err
	}
	state.Nodes = route.NonNil(state.Nodes)
	return extendedLink{l, "limit", state}, nil
}

// An extendedLink is a link with one additional JSON member that is not stored.
type extendedLink struct {
	link   json.Marshaler
	member string
	value  any
}

// MarshalJSON encodes the link's fields followed by the additional member.
func (l extendedLink) MarshalJSON() ([]byte, error) {
	b, err := l.link.MarshalJSON()
	if err != nil {
		return nil, err
	}
	value, err := json.Marshal(l.value)
	if err != nil {
		return nil, err
	}
	b = append(bytes.TrimSuffix(b, []byte("}")), `,"`+l.member+`":`...)
	return append(append(b, value...), '}'), nil
}

// withNotices adds notices to l's JSON, if there are any.
func withNotices(l json.Marshaler, notices []string) json.Marshaler {
	if len(notices) == 0 {
		return l
	}
	return extendedLink{l, "notices", notices}
}

// givenNotices returns a notice for each partner that gains a link when it changes from old to l, or when l takes over
// visitors from served; see [linkowner.Serving]. Both old and served may be nil.
func (a *API) givenNotices(old, served, l *link.Link) (notices []string) {
	if served == nil && (old == nil || old.Slug == l.Slug && slices.Equal(old.Tags, l.Tags)) {
		return nil
	}
	t := linkowner.NewTally(a.Partners.Partners())
	t.Add(old, l)
	t.AddTaken(served, l)
	for _, g := range t.Given() {
		notices = append(notices, g.Notice())
	}
	return notices
}

// withBroken adds the broken targets of l, if there are any, to its JSON form encoded.
func (a *API) withBroken(encoded json.Marshaler, l *link.Link) json.Marshaler {
	var list []api.BrokenTarget
	for _, b := range a.Targets.BrokenOf(l) {
		list = append(list, api.BrokenTarget{Target: b.URL, Reason: b.Reason, Since: b.Since})
	}
	if len(list) == 0 {
		return encoded
	}
	return extendedLink{encoded, "broken", list}
}

// locationFields are the rule conditions on a visitor's location. A node can evaluate them only if
// it has a database or a header that provides them.
var locationFields = []struct{ field, singular, plural string }{
	{"country", "country", "countries"}, {"region", "region", "regions"}, {"city", "city", "cities"}, {"asn", "network", "networks"},
}

// missingFieldNotices returns a notice for each location field that l's rules use but this node
// cannot determine.
func (a *API) missingFieldNotices(l *link.Link) (notices []string) {
	if len(l.Rules) == 0 {
		return nil
	}
	missing := a.Node.MissingFields()
	for _, w := range locationFields {
		remedy, unknown := missing[w.field]
		if !unknown {
			continue
		}
		used, unmatchable := false, 0 // unmatchable counts the rules that can never match
		for i := range l.Rules {
			c := &l.Rules[i].When
			if c.UsesGeoField(w.field) {
				unmatchable++
			}
			used = used || c.UsesGeoField(w.field) || c.Not != nil && c.Not.UsesGeoField(w.field)
		}
		if !used {
			continue
		}
		effect := "rules by " + w.singular + " don't work"
		if unmatchable == len(l.Rules) && len(l.Split) == 0 && l.Target != "" {
			effect = "none of this link's rules can match"
		}
		notices = append(notices, "Turnout can't detect visitors' "+w.plural+", so "+effect+": "+remedy)
	}
	return notices
}

// explainNotices returns the missingFieldNotices for the link that an explanation found. Without
// them the explanation could mislead, because its input can specify a country even if the node
// cannot determine the country of real visitors.
func (a *API) explainNotices(found *explain.Lookup, override *link.Link) []string {
	key, err := link.ParseKey(found.Domain, found.Match, found.Slug)
	if found.Slug == "" || err != nil {
		return []string{} // no link matched
	}
	if override != nil && override.Key() == key {
		return route.NonNil(a.missingFieldNotices(override))
	}
	l, err := a.Store.Get(key)
	if err != nil {
		return []string{} // deleted in the meantime
	}
	return route.NonNil(a.missingFieldNotices(l))
}
