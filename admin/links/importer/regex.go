package importer

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"turnout/admin/linkfile"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// maxTrackedRegexes limits the number of links in a regexSet, so that their slugs take at most
// about 50 MiB. Regex links beyond the limit are imported but not checked for conflicts.
const maxTrackedRegexes = 100 * link.MaxRegexPerHost

// A regexSet holds the regex links of a file in file order. A duplicate replaces the earlier link
// but keeps its position.
type regexSet struct {
	list  []regexEntry
	index map[link.Key]int // position in list
}

// A regexEntry identifies a regex link and its position in the file.
type regexEntry struct {
	key      link.Key
	priority int
	item     linkfile.Item
}

func (s *regexSet) add(l *link.Link, it linkfile.Item) {
	if l.Match != link.Regex {
		return
	}
	e := regexEntry{l.Key(), l.Priority, linkfile.Item{File: it.File, Line: it.Line, Slug: l.Slug}}
	if i, ok := s.index[e.key]; ok {
		s.list[i] = e
		return
	}
	if len(s.list) == maxTrackedRegexes {
		return
	}
	if s.index == nil {
		s.index = map[link.Key]int{}
	}
	s.index[e.key] = len(s.list)
	s.list = append(s.list, e)
}

func (s *regexSet) has(k link.Key) bool {
	_, ok := s.index[k]
	return ok
}

// warnPriorityConflicts warns about imported regex links that have the same priority as another
// link already in their domain. Among equal priorities the oldest link is tried first, regardless
// of the order in the file.
func (in *Importer) warnPriorityConflicts() error {
	others := map[string]map[int]string{} // slugs by domain and priority
	for _, e := range in.regexes.list {
		slugs, cached := others[e.key.Domain]
		if !cached {
			var err error
			if slugs, err = in.otherRegexesByPriority(e.key.Domain); err != nil {
				return err
			}
			others[e.key.Domain] = slugs
		}
		if other, ok := slugs[e.priority]; ok {
			in.warn(e.item, fmt.Errorf(
				"the expression has the priority %d, like %q, which is already in the domain %s; with equal priorities, the oldest is tried first",
				e.priority, other, e.key.Domain))
		}
	}
	return in.warnRegexOrder()
}

// otherRegexesByPriority returns the slugs of the domain's stored regex links that are not in the
// file, keyed by priority. If several links have the same priority, the first is used.
func (in *Importer) otherRegexesByPriority(domain string) (map[int]string, error) {
	list, err := in.storedRegexes(domain)
	out := map[int]string{}
	for _, l := range slices.Backward(list) {
		if !in.regexes.has(l.Key()) {
			out[l.Priority] = l.Slug
		}
	}
	return out, err
}

// warnRegexOrder warns if regex links with equal priority will be tried in a different order than
// the file suggests. This happens when a later line refers to a link that was created earlier.
func (in *Importer) warnRegexOrder() error {
	type rank struct {
		domain   string
		priority int
	}
	type created struct {
		number uint64
		slug   string
	}
	latest := map[rank]created{}
	for _, e := range in.regexes.list {
		number := uint64(math.MaxUint64) // a link that does not exist yet will be the newest
		switch l, err := in.cfg.Store.Get(e.key); {
		case err == nil:
			number = l.Number
		case !errors.Is(err, raftstore.ErrNotFound):
			return err
		}
		it := rank{e.key.Domain, e.priority}
		if last := latest[it]; number < last.number {
			in.warn(e.item, fmt.Errorf("the expression is tried before %q, which comes earlier in the file and also has the priority %d: "+
				"with equal priorities, the oldest is tried first; give them different priorities", api.Clip(last.slug), e.priority))
			continue
		}
		latest[it] = created{number, e.key.Slug}
	}
	return nil
}

// reserveRegex reports whether the link fits within its domain's limit on regex links, and rejects
// the link if not. The store enforces the same limit, but by then other links from the file would
// already have been written.
func (in *Importer) reserveRegex(it linkfile.Item) (bool, error) {
	l := it.Link
	if l.Match != link.Regex || in.regexes.has(l.Key()) || len(in.regexes.list) == maxTrackedRegexes {
		return true, nil
	}
	if _, err := in.cfg.Store.Get(l.Key()); !errors.Is(err, raftstore.ErrNotFound) {
		return err == nil, err
	}
	capacity, counted := in.regexCapacity[l.Domain]
	if !counted {
		stored, err := in.storedRegexes(l.Domain)
		if err != nil {
			return false, err
		}
		capacity = link.MaxRegexPerHost - len(stored)
	}
	if capacity <= 0 {
		in.reject(it, raftstore.ErrTooManyRegexes)
	}
	in.regexCapacity[l.Domain] = max(0, capacity-1)
	return capacity > 0, nil
}

// storedRegexes returns all stored regex links of a domain.
func (in *Importer) storedRegexes(domain string) (list []*link.Link, err error) {
	q := raftstore.ListQuery{Domain: domain, Regexes: true, Limit: link.MaxRegexPerHost}
	for {
		page, err := in.cfg.Store.List(q)
		if err != nil {
			return nil, err
		}
		list = append(list, page.Links...)
		if q.Cursor = page.NextCursor; q.Cursor == "" {
			return list, nil
		}
	}
}
