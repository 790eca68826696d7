package moneytable

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// newColumns returns the columns of a header row.
func newColumns(names []string) []*Column {
	columns := make([]*Column, len(names))
	seen := map[string]bool{"": true}
	for i, name := range names {
		c := &Column{Index: i, Name: name, Title: name}
		if seen[name] {
			c.Name = sheet.Position(i)
		}
		seen[name] = true
		if len(name) <= maxNameLen {
			c.Title, c.currencies = CutCurrency(name)
			c.Title, c.shift = cutUnit(c.Title)
		}
		columns[i] = c
	}
	return columns
}

// maxNameLen is the length in bytes beyond which a name or title isn't searched for a currency.
const maxNameLen = 300

// unitInName matches the units in which APIs report amounts as integers.
var unitInName = regexp.MustCompile(`(?i)(?:[ _(]in)?[ _(.](cents|micros)\b`)

// cutUnit removes a unit such as "cents" from a column name, and returns its power of ten.
func cutUnit(name string) (rest string, shift int32) {
	m := unitInName.FindStringSubmatch(name)
	if m == nil {
		return name, 0
	}
	shift = -2
	if strings.EqualFold(m[1], "micros") {
		shift = -6
	}
	return strings.Replace(name, m[0], " ", 1), shift
}

// matchHeader is a [sheet.HeaderFunc].
func (t *Table) matchHeader(names []string) (known int, complete bool) {
	columns := newColumns(names)
	byField, err := t.assign(columns)
	for _, c := range columns {
		if c.fields != nil || c.Explicit {
			known++
		}
	}
	lacks := func(fields []string) bool {
		return !slices.ContainsFunc(fields, func(name string) bool { return len(byField[name]) > 0 })
	}
	return known, err == nil && !slices.ContainsFunc(t.spec.Required, lacks)
}

// assign matches columns to fields, first by the mapping and then by their names. If the mapping is
// invalid, it returns an error together with the columns that it could match.
func (t *Table) assign(columns []*Column) (byField map[string][]*Column, err error) {
	byField = map[string][]*Column{}
	use := func(c *Column, field string) {
		byField[field], c.fields = append(byField[field], c), append(c.fields, field)
	}
	for _, key := range slices.Sorted(maps.Keys(t.mapping.Columns)) {
		name := t.mapping.Columns[key]
		switch f, c := t.spec.Lookup(key), findColumn(columns, name); {
		case f == nil:
			err = fmt.Errorf("column: %q is unknown, want %s", textfile.Clip(key), t.spec.FieldList)
		case c == nil && err == nil:
			err = fmt.Errorf("there is no column %q for %s", textfile.Clip(name), key)
		case c != nil && byField[f.Name] == nil:
			use(c, f.Name)
			c.Explicit = true
		}
	}
	// A column to skip may be absent, so that one mapping fits the variations of a report.
	for _, name := range t.mapping.SkipColumns {
		if c := findColumn(columns, name); c != nil {
			c.Explicit = true
		}
	}
	titles := make([]string, len(columns))
	for i, c := range columns {
		titles[i] = sheet.Fold(c.Title)
	}
	for _, f := range t.spec.fields() {
		var found []*Column
		for i, c := range columns {
			if !f.ExplicitOnly && !c.Explicit && c.fields == nil && f.Names.Has(titles[i]) {
				found = append(found, c)
			}
		}
		slices.SortStableFunc(found, func(a, b *Column) int { return f.Names[titles[a.Index]] - f.Names[titles[b.Index]] })
		for _, c := range found {
			if f.Repeatable || byField[f.Name] == nil {
				use(c, f.Name)
			}
		}
	}
	return byField, err
}

// FindColumn returns the index of the column that the user calls name, given the names in the header
// row. It returns -1 if there is none.
func FindColumn(names []string, name string) int {
	if c := findColumn(newColumns(names), name); c != nil {
		return c.Index
	}
	return -1
}

// findColumn returns the column that the user calls name, or nil. An exact match is preferred,
// because names such as "Cost ($)" and "Cost (€)" are equal once they are folded.
func findColumn(columns []*Column, name string) *Column {
	name = textfile.Trim(name)
	folded := sheet.Fold(name)
	for _, matches := range []func(*Column) bool{
		func(c *Column) bool { return c.Name == name },
		func(c *Column) bool { return sheet.Position(c.Index) == name },
		func(c *Column) bool { return folded != "" && sheet.Fold(c.Name) == folded },
		func(c *Column) bool { return folded != "" && sheet.Fold(c.Title) == folded },
	} {
		if i := slices.IndexFunc(columns, matches); i >= 0 {
			return columns[i]
		}
	}
	return nil
}
