package node

import (
	"context"
	"errors"
	"math"
	"strings"

	"turnout/admin/links"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/table"
	"turnout/redirect"
	"turnout/redirect/explain"
)

// An explainer implements [links.Explainer], which backs GET /v1/explain.
type explainer struct{ n *Node }

// Explain describes how this node would respond to the request q if the overrides t were in effect.
func (e explainer) Explain(_ context.Context, q explain.Input, t links.Overrides) (explain.Explanation, error) {
	overrides := redirect.Overrides{Fraud: t.Fraud, HideBans: t.HideBans}
	if t.Link != nil {
		current, err := e.n.redirect.Explain(q, redirect.Overrides{})
		if err != nil {
			return current, err
		}
		if overrides.Lookup, overrides.Unstored, err = e.previewTable(t.Link, &current.Lookup); err != nil {
			return current, err
		}
	}
	return e.n.redirect.Explain(q, overrides)
}

// previewTable returns a link table for previewing l without storing it. The table contains l and
// the link that currently matches the request. If l is a regex, the table also contains the
// domain's other regex links, since they may take precedence. isNew is true if no link with l's key
// is stored yet.
func (e explainer) previewTable(l *link.Link, current *explain.Lookup) (t *table.Table, isNew bool, err error) {
	t = table.New()
	t.SetSettings(e.n.store.Settings())
	for _, name := range current.Domains {
		// A wildcard domain may have links but no settings. It still shadows shorter wildcards.
		if strings.HasPrefix(name, "*.") {
			t.SetDomain(name, &link.DomainSettings{})
		}
	}
	for _, d := range e.n.store.Domains() {
		t.SetDomain(d.Host, &d.Settings)
	}
	if current.Slug != "" {
		key, err := link.ParseKey(current.Domain, current.Match, current.Slug)
		if err != nil {
			return nil, false, err
		}
		matched, err := e.n.store.Get(key)
		if err == nil {
			t.Put(matched)
		} else if !errors.Is(err, raftstore.ErrNotFound) { // the link may have been deleted since the lookup
			return nil, false, err
		}
	}
	if l.Match == link.Regex { // another matching regex may take precedence
		page, err := e.n.store.List(raftstore.ListQuery{Domain: l.Domain, Regexes: true, Limit: link.MaxRegexPerHost})
		if err != nil {
			return nil, false, err
		}
		for _, other := range page.Links {
			t.Put(other)
		}
	}
	preview := *l
	preview.Number = math.MaxUint32 // a new link is tried last among regexes of equal priority
	stored, err := e.n.store.Get(l.Key())
	switch {
	case err == nil:
		preview.Number = stored.Number
	case !errors.Is(err, raftstore.ErrNotFound):
		return nil, false, err
	}
	t.Put(preview.AssignVariantIDs(stored))
	return t, stored == nil, nil
}
