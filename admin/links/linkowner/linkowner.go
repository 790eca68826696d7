// Package linkowner finds the existing links that an edit gives to partners.
//
// A partner selects links by tag or slug, so an edit of either a link or a partner can change who earns on a
// link without naming anyone. The result of such an edit has to say so.
package linkowner

import (
	"context"
	"maps"
	"slices"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/partners"
)

// An index finds the partners of a link without trying each partner.
type index struct {
	ranked []partners.Entry
	// These fields hold positions in ranked. A partner that selects by both slug and tag is listed by slug.
	byTag, bySlug map[string][]int
	anyLink       []int // the partners that get all clicks
}

func newIndex(entries map[string]partners.Entry) *index {
	x := &index{ranked: partners.Ranked(entries), byTag: map[string][]int{}, bySlug: map[string][]int{}}
	for i := range x.ranked {
		switch p := &x.ranked[i].Value; {
		case len(p.Links) > 0:
			for _, slug := range p.Links {
				x.bySlug[slug] = append(x.bySlug[slug], i)
			}
		case len(p.Tags) > 0:
			for _, tag := range p.Tags {
				x.byTag[tag] = append(x.byTag[tag], i)
			}
		case len(p.Params) == 0 && p.SelectsClicks():
			x.anyLink = append(x.anyLink, i)
		}
	}
	return x
}

// owners returns the names of the partners that can get clicks on l, other than by parameters alone.
func (x *index) owners(l *link.Link) (names []string) {
	candidates := slices.Concat(x.anyLink, x.bySlug[l.Slug])
	for _, tag := range l.Tags {
		candidates = append(candidates, x.byTag[tag]...)
	}
	slices.Sort(candidates)
	for _, i := range slices.Compact(candidates) {
		if e := &x.ranked[i]; e.Value.MatchesLink(l) {
			names = append(names, e.Name)
			if len(e.Value.Params) == 0 {
				break // No click is left for the others.
			}
		}
	}
	return names
}

// A Tally counts the links that partners gain. It is not safe for concurrent use.
type Tally struct {
	before, after *index
	given         map[string]*api.GivenLinks
	counted       map[link.Key]bool
}

// NewTally returns a Tally for edits of links while the partners are the given ones.
func NewTally(entries map[string]partners.Entry) *Tally {
	x := newIndex(entries)
	return &Tally{before: x, after: x, given: map[string]*api.GivenLinks{}, counted: map[link.Key]bool{}}
}

// Selects reports whether a partner names the slug or a tag of l. It lets an import skip most lookups of stored links.
func (t *Tally) Selects(l *link.Link) bool {
	return t.after.bySlug[l.Slug] != nil || slices.ContainsFunc(l.Tags, func(tag string) bool { return t.after.byTag[tag] != nil })
}

// Add counts the edit that turns old into l. Either is nil if there is no such link. A link counts only once.
func (t *Tally) Add(old, l *link.Link) {
	if old == nil || l == nil || t.before == t.after && old.Slug == l.Slug && slices.Equal(old.Tags, l.Tags) || t.counted[l.Key()] {
		return
	}
	had := t.before.owners(old)
	for _, name := range t.after.owners(l) {
		if slices.Contains(had, name) {
			continue
		}
		if t.given[name] == nil {
			t.given[name] = &api.GivenLinks{Partner: name}
		}
		t.given[name].Add(l.Domain, l.Slug)
		if len(t.counted) < maxCounted {
			t.counted[l.Key()] = true
		}
	}
}

// maxCounted limits the memory for recognizing links that a file has twice. Beyond it, they can count twice.
const maxCounted = 100_000

// Given returns the links that each partner has gained, sorted by partner. It returns nil if there are none.
func (t *Tally) Given() (list []api.GivenLinks) {
	for _, name := range slices.Sorted(maps.Keys(t.given)) {
		list = append(list, *t.given[name])
	}
	return list
}

// Store is the subset of [raftstore.Store] that [OfPartner] uses.
type Store interface {
	Scan(ctx context.Context, q raftstore.ListQuery, fn func(*link.Outline) error) error
}

// OfPartner returns the links that partners gain if the named one is set to p. That includes the links that it
// leaves to others. It reads all links, unless the partner's selection stays the same.
func OfPartner(ctx context.Context, store Store, entries map[string]partners.Entry, name string, p partners.Partner) ([]api.GivenLinks, error) {
	old := entries[name].Value
	if old.SelectsClicks() == p.SelectsClicks() && slices.Equal(old.Tags, p.Tags) && slices.Equal(old.Links, p.Links) && maps.Equal(old.Params, p.Params) {
		return nil, nil
	}
	edited := map[string]partners.Entry{}
	maps.Copy(edited, entries)
	edited[name] = partners.Entry{Name: name, Value: p}
	t := NewTally(entries)
	t.after = newIndex(edited)

	// Only the links that the partner selects, before or after, can change hands.
	x := newIndex(map[string]partners.Entry{"old": {Value: old}, "new": {Value: p}})
	err := store.Scan(ctx, raftstore.ListQuery{}, func(o *link.Outline) error {
		if x.anyLink != nil || x.bySlug[string(o.Slug)] != nil || slices.ContainsFunc(o.Tags, func(tag []byte) bool { return x.byTag[string(tag)] != nil }) {
			l := link.Link{Domain: string(o.Domain), Match: o.Match, Slug: string(o.Slug)}
			for _, tag := range o.Tags {
				l.Tags = append(l.Tags, string(tag))
			}
			t.Add(&l, &l)
		}
		return nil
	})
	return t.Given(), err
}
