package partnerfile

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/salesapi"
	"turnout/sales/state/stores"
	"turnout/sales/storelink"
)

// webAddress matches a canonical target, and captures its origin and its query.
var webAddress = regexp.MustCompile(`^(https?://[^/?#{]+)[^?#]*\?([^#]*)`)

// shopSlug returns the slug of the shop link that goes with a partner's link.
func shopSlug(slug string) string { return strings.TrimSuffix(slug, "/") + "/*" }

// ShopLink returns the prefix link below slug that leads to any page of target's host. The partner page
// builds product links on it. Of target's parameters, it keeps those for tracking. ShopLink returns nil
// unless target is a web site with a click ID in its query, other than a payment link.
func ShopLink(slug, target string) *link.Link {
	parts := webAddress.FindStringSubmatch(target)
	if parts == nil {
		return nil
	}
	origin, query := parts[1], parts[2]
	if origin == "https://buy.stripe.com" || !strings.Contains(query, "{click_id}") {
		return nil
	}
	tracking := slices.DeleteFunc(strings.Split(query, "&"), func(pair string) bool {
		return !strings.HasPrefix(pair, "utm_") && !strings.Contains(pair, "{click_id}")
	})
	l := link.New()
	l.Slug = shopSlug(slug)
	l.Match = link.Prefix
	l.Query = link.QueryAppend
	l.Target = origin + "/{+path}?" + strings.Join(tracking, "&")
	return l
}

// newShopLink returns the shop link to create for v. It returns nil if v gets none, or has it already.
func (p *Plan) newShopLink(v *salesapi.ImportedPartner) (*link.Link, error) {
	l := ShopLink(v.Slug, v.Target)
	if l == nil || !p.options.ProductLinks {
		return nil, nil
	}
	l.Tags = []string{v.Name}
	if err := l.Canonicalize(); err != nil {
		return nil, err
	}
	if err := l.Validate(&p.settings); err != nil {
		return nil, err
	}
	switch old, err := p.store.Get(l.Key()); {
	case errors.Is(err, raftstore.ErrNotFound):
		return l, nil
	case err != nil:
		return nil, err
	case !slices.Contains(old.Tags, v.Name):
		return nil, advice.Newf("the link /%s, which product links need, already exists with another tag; choose another name, or add a column for the slug", api.Clip(l.Slug)).WithCode(advice.NameTaken)
	}
	return nil, nil
}

// warnIfCutOff adds a notice if the path of v's destination leaves no room for the click ID in a Shopify order.
func (p *Plan) warnIfCutOff(v *salesapi.ImportedPartner) {
	if slices.Contains(p.options.StoreKinds, stores.Shopify) && !storelink.Works(v.Target, stores.Shopify) {
		const notice = "the destination is so long that Shopify cuts the click ID off; shorten it, or add the shop script"
		p.Notices = append(p.Notices, api.Notice{Line: v.Line, Notice: notice, Times: 1})
	}
}
