package conversions

import (
	"slices"
	"strings"
)

// A PartnerSet is a sorted list of partners' names, separated by spaces. Unlike a slice, it is comparable.
type PartnerSet string

// With returns the union of s and the given names.
func (s PartnerSet) With(names ...string) PartnerSet {
	all := append(s.Names(), names...)
	slices.Sort(all)
	return PartnerSet(strings.Join(slices.Compact(all), " "))
}

// Names returns the elements of s.
func (s PartnerSet) Names() []string { return strings.Fields(string(s)) }

// checkSelfReferral sets or clears the doubt SelfReferral. It runs for each write of e, because an order can get
// its partner long after it was booked.
func (e *Entry) checkSelfReferral() {
	e.Doubts &^= SelfReferral
	if slices.Contains(e.Order.BoughtBy.Names(), e.Partner) {
		e.Doubts |= SelfReferral
	}
}
