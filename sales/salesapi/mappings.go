package salesapi

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Values of [Mapping.Kind].
const (
	MappingOfConversions = "conversions"
	MappingOfCosts       = "costs"
	MappingOfEarnings    = "earnings"
)

// A Mapping holds the options for importing the files of one network or ad account. It can be saved
// under a name.
type Mapping struct {
	Kind string `json:"kind"`
	TableMapping

	// The following fields apply only to costs or earnings, and have the form of the import's parameters.
	Zone   string   `json:"tz,omitempty"`
	Filter string   `json:"filter,omitempty"`
	Source string   `json:"source,omitempty"`
	Assign []string `json:"assign,omitempty"`
}

// AddAssignments adds assignments of the form ID=TARGET to m. They replace those for the same IDs.
func (m *Mapping) AddAssignments(list []string) {
	idOf := func(text string) string { id, _, _ := strings.Cut(text, "="); return strings.TrimSpace(id) }
	m.Assign = append(slices.DeleteFunc(m.Assign, func(old string) bool {
		return slices.ContainsFunc(list, func(text string) bool { return strings.EqualFold(idOf(text), idOf(old)) })
	}), list...)
}

// A NamedMapping is a saved mapping in a list.
type NamedMapping struct {
	Name string `json:"name"`
	Mapping
}

// A MappingList is the response to GET /v1/mappings.
type MappingList struct {
	Mappings []NamedMapping `json:"mappings"`
}

// Override adds the settings in other to m. They take precedence over the settings of m for the
// same field, column or status word.
func (m *TableMapping) Override(other *TableMapping) {
	mentioned := slices.AppendSeq(slices.Clone(other.SkipColumns), maps.Values(other.Columns))
	isMentioned := func(column string) bool {
		return slices.ContainsFunc(mentioned, func(name string) bool { return strings.EqualFold(name, column) })
	}
	maps.DeleteFunc(m.Columns, func(_, column string) bool { return isMentioned(column) })
	m.SkipColumns = append(slices.DeleteFunc(m.SkipColumns, isMentioned), other.SkipColumns...)
	m.Columns, m.Statuses = overrideKeys(m.Columns, other.Columns), overrideKeys(m.Statuses, other.Statuses)
	m.Currency = cmp.Or(other.Currency, m.Currency)
	m.Dates = cmp.Or(other.Dates, m.Dates)
	m.Decimal = cmp.Or(other.Decimal, m.Decimal)
	m.IgnoreTotals = m.IgnoreTotals || other.IgnoreTotals
	if len(other.TotalLabels) > 0 {
		m.TotalLabels = other.TotalLabels
	}
}

// overrideKeys adds the entries of other to m, replacing keys that differ only in case. It returns
// the result, which is other if m is empty.
func overrideKeys(m, other map[string]string) map[string]string {
	if len(m) == 0 {
		return other
	}
	for key := range other {
		maps.DeleteFunc(m, func(old, _ string) bool { return strings.EqualFold(old, key) })
	}
	maps.Copy(m, other)
	return m
}
