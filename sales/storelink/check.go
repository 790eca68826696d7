package storelink

import (
	"context"
	"slices"

	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/salesapi"
	"turnout/sales/state/partners"
	"turnout/sales/state/stores"
)

// maxListed limits the links that [List] returns.
const maxListed = 2000

// Store is the subset of raftstore.Store that [List] uses.
type Store interface {
	Scan(ctx context.Context, q raftstore.ListQuery, fn func(*link.Outline) error) error
}

// List returns the links that a partner selects by slug or tag, and that don't work with a store of the given kind.
func List(ctx context.Context, store Store, known map[string]partners.Entry, kind string) (salesapi.StoreLinks, error) {
	tags, slugs := map[string]bool{}, map[string]bool{}
	for _, p := range known {
		for _, tag := range p.Value.Tags {
			tags[tag] = true
		}
		for _, slug := range p.Value.Links {
			slugs[slug] = true
		}
	}
	found := salesapi.StoreLinks{Links: []salesapi.StoreLink{}}
	err := store.Scan(ctx, raftstore.ListQuery{}, func(o *link.Outline) error {
		if !slugs[string(o.Slug)] && !slices.ContainsFunc(o.Tags, func(tag []byte) bool { return tags[string(tag)] }) {
			return nil
		}
		l, err := link.DecodeBinary(o.Encoded())
		if err != nil {
			return err
		}
		if problem := Check(l, kind); problem != nil {
			found.Total++
			if len(found.Links) < maxListed {
				found.Links = append(found.Links, *problem)
			}
		}
		return nil
	})
	return found, err
}

var problems = map[string]string{
	stores.WooCommerce: "it has no UTM parameter, so WooCommerce keeps the landing page of the buyer's earlier visit",
	stores.Shopify:     "its click ID can come after the first 255 characters, which is all that Shopify keeps",
}

// Check returns why a store of the given kind would miss the click ID of l, and how to correct that. It returns nil if
// all destinations of l work.
func Check(l *link.Link, kind string) *salesapi.StoreLink {
	result := &salesapi.StoreLink{Domain: l.Domain, Slug: l.Slug, Match: l.Match, Revision: l.Revision, Problem: problems[kind]}
	c := salesapi.LinkCorrection{Target: l.Target, Rules: slices.Clone(l.Rules), Split: slices.Clone(l.Split)}
	targets := []*string{&c.Target}
	for i := range c.Rules {
		targets = append(targets, &c.Rules[i].Target)
	}
	for i := range c.Split {
		targets = append(targets, &c.Split[i].Target)
	}
	for _, target := range targets {
		if Works(*target, kind) {
			continue
		}
		result.Target = *target
		if fitted := Fit(*target, kind); Works(fitted, kind) {
			*target = fitted
			result.Correction = &c
		}
	}
	if result.Target == "" {
		return nil
	}
	if result.Correction == nil {
		result.Problem = "its path is so long that Shopify, which keeps 255 characters, cuts the click ID off; shorten it, or add the shop script"
	}
	return result
}
