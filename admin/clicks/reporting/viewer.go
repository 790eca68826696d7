package reporting

import (
	"maps"
	"slices"

	"turnout/clicklog/click"
	"turnout/clicklog/reports/columns"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

// Partners is the subset of [partners.Partners] that decides what a token may see.
type Partners interface {
	Partners() map[string]partners.Entry
	Claim(name string) link.Claim
}

// NewViewer returns the Viewer for a token with the given binding, or nil if the token is not bound
// to links.
func NewViewer(store Store, known Partners, binding *raftstore.LinkBinding) *conversions.Viewer {
	if binding.Empty() {
		return nil
	}
	return &conversions.Viewer{
		Tags: binding.Tags, Domains: binding.Domains, Partners: ownPartners(known, binding), Partner: binding.Partner,
		Link: func(number uint64) *link.Link {
			l, err := store.LinkByNumber(number)
			if err != nil {
				return nil
			}
			return l
		},
	}
}

// ownPartners returns the names of the partners that select links by one of the tags in binding. A
// token with such tags belongs to those partners, and sees nothing of others.
func ownPartners(known Partners, binding *raftstore.LinkBinding) (names []string) {
	if binding.Empty() {
		return nil
	}
	if binding.Partner != "" {
		return []string{binding.Partner}
	}
	for name, e := range known.Partners() {
		if slices.ContainsFunc(e.Value.Tags, func(tag string) bool { return slices.Contains(binding.Tags, tag) }) {
			names = append(names, name)
		}
	}
	return names
}

// An EntryFinder looks up the conversions of a click in the ledger.
type EntryFinder interface {
	ConversionsOfClick(clickID string) ([]conversions.Entry, error)
}

// seesConversion reports whether viewer may see a conversion record of one of its links. A record whose
// click ID was erased is hidden, because its owner can't be determined. A conversion that is not in the
// ledger is shown, as it is in reports until there is a ledger.
func seesConversion(viewer *conversions.Viewer, ledger EntryFinder, payload []byte) bool {
	c, err := click.DecodeConversion(payload)
	if err != nil || c.ClickID == "" {
		return false
	}
	entries, err := ledger.ConversionsOfClick(c.ClickID)
	return err == nil && !slices.ContainsFunc(entries, func(e conversions.Entry) bool {
		return e.TxID == c.TxID && !viewer.Sees(e.Link, e.Tags, e.Partner)
	})
}

// RecordFilter returns a function that reports whether a token with the given binding may see a
// record of the click log. The function caches links and partners, and is not safe for concurrent use.
//
// A partner sees only its own clicks. It sees no records of conversions, because they don't name the
// partner that was credited. Any other token sees the records of its links, except for the
// conversions that [conversions.Viewer] hides.
func RecordFilter(store Store, known Partners, ledger EntryFinder, binding *raftstore.LinkBinding) func(payload []byte) bool {
	binding = binding.Resolve(known)
	links := map[uint64]*link.Link{}
	linkOf := func(payload []byte) *link.Link {
		number := click.LinkOf(payload)
		if _, known := links[number]; !known && number != 0 {
			l, err := store.LinkByNumber(number)
			links[number] = l
			if err != nil {
				links[number] = nil
			}
		}
		return links[number]
	}
	if binding.Partner == "" {
		viewer := NewViewer(store, known, binding)
		return func(payload []byte) bool {
			return binding.Allows(linkOf(payload)) &&
				(len(binding.Tags) == 0 || click.RecordType(payload) != click.TypeConversion || seesConversion(viewer, ledger, payload))
		}
	}
	var c click.Click
	return func(payload []byte) bool {
		l := linkOf(payload)
		if l == nil || c.Decode(payload) != nil {
			return false
		}
		return binding.OwnsClick(l, func(params map[string]string) bool {
			return len(params) == 0 || columns.HasParameters(columns.ValuesOf(new(c.Origin()), slices.Collect(maps.Keys(params))), params)
		})
	}
}
