package access

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"

	"turnout/admin/route"
	"turnout/api"
	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// A bindingRequest is the "postback" member of an [api.TokenRequest].
type bindingRequest struct {
	Tags      []string     `json:"tags"`
	Domains   []string     `json:"domains"`
	MaxPayout route.Object `json:"max_payout"` // maps currencies to decimal strings
	Sources   []string     `json:"sources"`
}

func describeBinding(b *raftstore.PostbackBinding) *api.PostbackBinding {
	if b.Empty() {
		return nil
	}
	return &api.PostbackBinding{Tags: b.Tags, Domains: b.Domains, MaxPayout: b.MaxPayout, Sources: b.Sources}
}

// readPostbackBinding parses and validates the "postback" member of a token request. It returns nil
// if o is nil. Empty objects and lists are rejected, because they are almost certainly mistakes and
// would leave the token unrestricted.
func readPostbackBinding(o route.Object) (*raftstore.PostbackBinding, error) {
	if o == nil {
		return nil, nil
	}
	if len(o) == 0 {
		return nil, api.NewProblem(api.KindInvalid, "postback: is empty; leave it out for a token without restrictions").At("postback", "{}")
	}
	var in bindingRequest
	if err := o.DecodeMember("postback", &in); err != nil {
		return nil, err
	}
	sizes := map[string]int{"tags": len(in.Tags), "domains": len(in.Domains), "max_payout": len(in.MaxPayout), "sources": len(in.Sources)}
	for _, field := range slices.Sorted(maps.Keys(o)) {
		switch n := sizes[field]; {
		case n == 0:
			return nil, badBinding(field, "is empty; leave it out if you don't want this restriction")
		case n > raftstore.MaxBoundNames:
			return nil, badBinding(field, "has %d entries, want at most %d", n, raftstore.MaxBoundNames)
		}
	}
	return in.binding()
}

// binding validates the fields of in and converts them to their stored form.
func (in *bindingRequest) binding() (*raftstore.PostbackBinding, error) {
	b := &raftstore.PostbackBinding{}
	var err error
	if b.Tags, err = parseBindingTags("postback.tags", in.Tags); err != nil {
		return nil, err
	}
	if b.Domains, err = parseBindingDomains("postback.domains", in.Domains); err != nil {
		return nil, err
	}
	if err := in.payouts(b); err != nil {
		return nil, err
	}
	for _, text := range in.Sources {
		p, err := link.ParseNetwork(text)
		if err != nil {
			return nil, badBinding("sources", "%v", err)
		}
		b.Sources = append(b.Sources, p)
	}
	slices.SortFunc(b.Sources, netip.Prefix.Compare)
	b.Sources = slices.Compact(b.Sources)
	return b, nil
}

func parseBindingTags(field string, names []string) (tags []string, err error) {
	for _, tag := range names {
		if len(tag) == 0 || len(tag) > link.MaxTag || slices.Contains(tags, tag) {
			return nil, api.NewProblem(api.KindInvalid, "%s: %q is empty, longer than %d bytes or there twice", field, api.Clip(tag), link.MaxTag).At(field, "")
		}
		tags = append(tags, tag)
	}
	return tags, nil
}

func parseBindingDomains(field string, names []string) (hosts []string, err error) {
	for _, name := range names {
		host, err := link.CanonicalHost(name)
		if err != nil {
			return nil, api.NewProblem(api.KindInvalid, "%s: %v", field, err).At(field, "")
		}
		if !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts, nil
}

// bindableScopes are the only scopes allowed for a token that is bound to certain links or to a
// partner.
var bindableScopes = route.ReadAny.Scopes

// readLinkBinding validates the tags, domains and partner of a token request. It returns nil if the
// token is not restricted to certain links.
func (a *API) readLinkBinding(r *route.Request, in *api.TokenRequest) (*raftstore.LinkBinding, error) {
	field, boundTo := "", "links"
	switch {
	case in.Partner != nil:
		field, boundTo = "partner", "a partner"
	case in.Tags != nil:
		field = "tags"
	case in.Domains != nil:
		field = "domains"
	default:
		return nil, nil
	}
	for _, v := range in.Scopes {
		if !slices.Contains(bindableScopes, api.Scope(v)) {
			text := "%s: a token that is bound to %s may have the scopes %s, not %s"
			if api.Scope(v) == api.ScopePostback {
				text += "; to restrict postbacks, create a separate token with the field postback"
			}
			return nil, api.NewProblem(api.KindInvalid, text, field, boundTo, api.OneOf(route.ToStrings(bindableScopes)), v).At(field, "")
		}
	}
	if in.Partner != nil {
		return a.readPartnerBinding(r, in)
	}
	for i, list := range [][]string{in.Tags, in.Domains} {
		if field := []string{"tags", "domains"}[i]; list != nil && (len(list) == 0 || len(list) > raftstore.MaxBoundNames) {
			return nil, api.NewProblem(api.KindInvalid, "%s: has %d entries, want 1 to %d; leave it out if you don't want this restriction", field, len(list), raftstore.MaxBoundNames).At(field, "")
		}
	}
	b := &raftstore.LinkBinding{}
	var err error
	if b.Tags, err = parseBindingTags("tags", in.Tags); err != nil {
		return nil, err
	}
	b.Domains, err = parseBindingDomains("domains", in.Domains)
	return b, err
}

// readPartnerBinding is the part of readLinkBinding for a request that names a partner.
func (a *API) readPartnerBinding(r *route.Request, in *api.TokenRequest) (*raftstore.LinkBinding, error) {
	name := *in.Partner
	if in.Tags != nil || in.Domains != nil {
		return nil, api.NewProblem(api.KindInvalid, "partner: can't be combined with tags or domains, because the partner's settings select the links").At("partner", name)
	}
	exists := func() bool { _, ok := a.Partners.Partners()[name]; return ok }
	// A new leader may not have applied the creation of the partner yet.
	if !exists() && (!a.Router.SyncWithLeader(r.Context()) || !exists()) {
		return nil, api.NewProblem(api.KindInvalid, "partner: there is no partner %q; want the name of an existing one", api.Clip(name)).At("partner", api.Clip(name))
	}
	return &raftstore.LinkBinding{Partner: name}, nil
}

// authorizePartner returns a problem if route t is closed to tokens that are bound to a partner, or if
// the partner of p has been removed.
func (a *API) authorizePartner(t *route.Route, p route.Caller) error {
	if t.PartnerNeeds.IsZero() {
		return api.NewProblem(api.KindForbidden, "the token is bound to a partner, and can only read that partner's links, clicks, reports, orders and statements")
	}
	if _, ok := a.Partners.Partners()[p.Partner()]; !ok {
		return api.NewProblem(api.KindForbidden, "the token is bound to the partner %s, which has been removed", p.Partner())
	}
	return nil
}

func (in *bindingRequest) payouts(b *raftstore.PostbackBinding) error {
	for _, name := range slices.Sorted(maps.Keys(in.MaxPayout)) {
		currency, err := iso4217.Parse(name)
		if err != nil {
			return badBinding("max_payout", "%v", err)
		}
		if _, twice := b.MaxPayout[currency]; twice {
			return badBinding("max_payout", "%q is there twice", currency)
		}
		var text string
		if json.Unmarshal(in.MaxPayout[name], &text) != nil {
			return badBinding("max_payout."+name, `want a decimal string such as "100.00"`)
		}
		limit, err := money.ParseAmount(text)
		if err != nil {
			return badBinding("max_payout."+name, "%v", err)
		}
		if b.MaxPayout == nil {
			b.MaxPayout = map[string]money.Amount{}
		}
		b.MaxPayout[currency] = limit
	}
	return nil
}

func badBinding(field, format string, args ...any) error {
	return api.NewProblem(api.KindInvalid, "postback."+field+": "+format, args...).At("postback."+field, "")
}
