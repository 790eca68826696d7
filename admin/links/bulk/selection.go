package bulk

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// A selection is the set of links that an edit applies to: either a list or a search.
type selection struct {
	store Store
	keys  []link.Key // in the order of the request; nil for a search
	// revisions holds the required revision for each of the keys, or 0 if any is accepted.
	revisions map[link.Key]uint64
	search    raftstore.ListQuery
}

// newSelection validates the selection in e.
func newSelection(store Store, e *api.BulkEdit) (*selection, error) {
	s := &selection{store: store}
	switch {
	case (e.Links == nil) == (e.Search == nil):
		return nil, invalid("links", `want either a list of links or a search; "search": {} selects all links`)
	case e.Search != nil:
		return s, s.setSearch(e.Search)
	case len(e.Links) == 0 || len(e.Links) > api.MaxSelectedLinks:
		return nil, invalid("links", "has %d entries; want 1 to %d, or a search", len(e.Links), api.MaxSelectedLinks)
	}
	s.revisions = make(map[link.Key]uint64, len(e.Links))
	for i, l := range e.Links {
		k, err := link.ParseKey(l.Domain, l.Match, l.Slug)
		if err != nil {
			return nil, invalid(fmt.Sprintf("links[%d]", i), "%v", err)
		}
		if _, repeated := s.revisions[k]; !repeated {
			s.keys = append(s.keys, k)
		}
		s.revisions[k] = max(s.revisions[k], l.Revision)
	}
	return s, nil
}

func (s *selection) setSearch(q *api.LinkSearch) (err error) {
	s.search = raftstore.ListQuery{Prefix: q.Prefix, Tag: q.Tag, Text: q.Text, Broken: q.Broken}
	if strings.HasPrefix(q.Prefix, "/") && q.Prefix != link.RootSlug && q.Prefix != "/*" {
		return invalid("search.prefix", "%q starts with a slash, but slugs don't", api.Clip(q.Prefix))
	}
	if q.Domain != "" {
		if s.search.Domain, err = link.CanonicalHost(q.Domain); err != nil {
			return invalid("search.domain", "%v", err)
		}
	}
	return nil
}

// contains reports whether l is selected.
func (s *selection) contains(l *link.Link) bool {
	if s.keys == nil {
		return s.store.Matches(&s.search, l)
	}
	_, listed := s.revisions[l.Key()]
	return listed
}

// each calls found for each selected link, and missing for each listed key that has no link. found
// must not keep its argument.
func (s *selection) each(ctx context.Context, found func(*link.Link), missing func(link.Key)) error {
	if s.keys == nil {
		var l link.Link
		return s.store.Scan(ctx, s.search, func(o *link.Outline) error {
			err := l.UnmarshalBinary(o.Encoded())
			if err == nil {
				found(&l)
			}
			return err
		})
	}
	for _, k := range s.keys {
		switch l, err := s.store.Get(k); {
		case errors.Is(err, raftstore.ErrNotFound):
			missing(k)
		case err != nil:
			return err
		default:
			found(l)
		}
	}
	return nil
}
