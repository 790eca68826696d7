package linkowner

import (
	"strings"

	"turnout/raftstore/link"
	"turnout/raftstore/table"
)

// A Finder is the subset of [raftstore.Store] that [Serving] uses.
type Finder interface {
	Find(host, path []byte, m *table.Match) bool
	Get(k link.Key) (*link.Link, error)
}

// anyName replaces a wildcard to form an address that no more specific link or domain has.
const anyName = "\x01"

// Serving returns the link that now gets the visitors whom a link with the key k would get. That is the link with
// that key, or else a more general one, such as mia/* for mia/products/*. It returns nil if there is none, or if it
// can't be read. For a regex, whose addresses are unknown, only the link with the same key counts.
func Serving(store Finder, k link.Key) *link.Link {
	if l, err := store.Get(k); err == nil {
		return l
	}
	if k.Match == link.Regex {
		return nil
	}
	host := strings.Replace(k.Domain, "*", anyName, 1)
	path := "/" + strings.TrimPrefix(k.Slug, "/")
	if k.Match == link.Prefix {
		path = strings.TrimSuffix(path, "*") + anyName
	}
	var m table.Match
	if !store.Find([]byte(host), []byte(path), &m) || m.Default {
		return nil
	}
	l, err := store.Get(link.Key{Domain: m.Domain, Match: m.Match, Slug: string(m.Slug)})
	if err != nil {
		return nil
	}
	return l
}

// AddTaken counts l if it takes visitors from a partner's link. served is the result of [Serving] for the key of l
// before l was written. Visitors who earned for no partner don't count, because a catch-all link would otherwise make
// every new link of a partner count.
func (t *Tally) AddTaken(served, l *link.Link) {
	if served != nil && len(t.before.owners(served)) > 0 {
		t.Add(served, l)
	}
}
