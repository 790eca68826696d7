package costfiles

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"turnout/admin/api"
	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/ascii"
	"turnout/internal/money"
	"turnout/raftstore/state/costs"
	"turnout/raftstore/state/record"
)

// A file replaces the stored costs that have the same days and source. The source is the name that
// the user gives, or else the filter if it includes utm_source. Most imports have neither, and must
// not delete the costs of another ad account. So the file is compared with each earlier import for
// its days, and refused if the comparison is inconclusive. See [booking.compare].

// A layout describes the columns of a file.
type layout struct {
	header    []string
	selectors map[string]int // the index in header of the column for each condition
}

// sourceField is the condition that identifies an ad platform.
const sourceField = "utm_source"

// sourceOf returns the source of a file. Its name is empty if the options don't specify one.
func sourceOf(l layout, o *api.CostTableOptions) costs.Source {
	var filter, mapping []string
	for _, c := range o.Filters {
		filter = append(filter, c.Name+":"+ascii.ToLower(c.Value))
	}
	slices.Sort(filter)
	for name, column := range l.selectors {
		mapping = append(mapping, name+"="+l.header[column])
	}
	s := costs.Source{Name: o.Source, Named: o.Source != "", Filter: strings.Join(filter, ","), Layout: hashSet(l.header), Mapping: hashSet(mapping)}
	if !s.Named && slices.ContainsFunc(o.Filters, func(c costs.Condition) bool { return c.Name == sourceField }) {
		if s.Name = s.Filter; len(s.Name) > record.MaxName {
			s.Name = fmt.Sprintf("filter-%08x", hashSet(filter))
		}
	}
	return s
}

// hashSet returns a hash of words that ignores their order and case. It is stored, so it must not
// change. It is never 0, which is the layout of a cost from an earlier release.
func hashSet(words []string) uint32 {
	lower := make([]string, len(words))
	for i, w := range words {
		lower[i] = strings.ToLower(strings.TrimSpace(w))
	}
	slices.Sort(lower)
	return max(crc32.ChecksumIEEE([]byte(strings.Join(lower, "\x00"))), 1)
}

// An earlierImport holds the stored costs of one source on the days of the file.
type earlierImport struct {
	costs.Source
	list     []*costs.Cost
	days     map[time.Time]bool
	relation relation
}

// A relation is the result of comparing a file with an earlier import.
type relation uint8

const (
	unrelated  relation = iota // the costs add up
	similar                    // the costs add up, but the user is notified
	corrected                  // the file replaces only the costs for the same day and clicks
	ambiguous                  // the user has to name the source
	remapped                   // the file replaces all costs, unless it matches another import better
	recognized                 // the file replaces all costs
	sameName                   // the file replaces all costs, because it has the same source
)

// findReplaced returns the stored costs that the file replaces. If source has no name, it gets the
// name of the replaced import or a new one.
func (b *booking) findReplaced(stored []costs.Cost, source *costs.Source) (replaced []*costs.Cost, err error) {
	imports := b.groupBySource(stored, source)
	for _, e := range imports {
		e.relation = b.compare(e, source)
	}
	if err := resolveRivals(imports); err != nil {
		return nil, err
	}
	for _, e := range imports {
		switch e.relation {
		case similar:
			b.out.Advise(0, advice.Newf("the costs of the source %q for the same days were kept; if the file replaces them, undo this import and repeat it with source=%s", e.Name, e.Name).
				WithSummary("the file adds to the costs that the ad account %q has for the same days", e.Name).Offer(advice.Set("source", e.Name)))
		case corrected:
			if e.Layout != 0 && slices.ContainsFunc(e.list, func(c *costs.Cost) bool { s := b.byClicks[c.Clicks()]; return s != nil && !c.SameCharge(&s.Cost) }) {
				b.out.Advise(0, advice.Newf("the file replaces costs for the same days and clicks from a file with other columns").
					InText("; if the two are from different platforms or accounts, undo this import and repeat it with source=NAME").Offer(advice.Ask("source")))
			}
			replaced = append(replaced, slices.DeleteFunc(e.list, func(c *costs.Cost) bool { return b.byClicks[c.Clicks()] == nil })...)
		case ambiguous:
			return nil, entry.NewFormatError(0, aboutSources("the %s %q already has costs of %s for these days, which may be for the same clicks", e.Name, totalOf(e.list)).
				InText("; to replace them, set source=%s; to add to them, choose another name with source=NAME", e.Name).Offer(advice.Set("source", e.Name), advice.Ask("source")))
		case remapped, recognized, sameName:
			replaced = append(replaced, e.list...)
			if source.Name == "" && e.Layout != 0 && e.Name != e.Filter {
				source.Name, source.Named = e.Name, e.Named
			}
		}
	}
	if source.Name == "" && len(b.sums) > 0 {
		source.Name = fmt.Sprintf("file-%08x", hashSet([]string{fmt.Sprint(*source), b.sums[0].Clicks()}))
	}
	return replaced, nil
}

// groupBySource groups the stored costs by source, and returns the groups sorted by name.
func (b *booking) groupBySource(stored []costs.Cost, source *costs.Source) []*earlierImport {
	byName := map[string]*earlierImport{}
	for i := range stored {
		c := &stored[i]
		s := c.Source
		switch {
		case source.Name != "" && !source.Named && !s.Named && (s.Name == "" || s.Name != s.Filter) && hasAll(c, b.opts.Filters):
			s.Name = source.Name // The cost's own conditions name the source.
		case s.Name == "":
			s = legacySource(c)
		}
		e := byName[s.Name]
		if e == nil {
			e = &earlierImport{Source: s, days: map[time.Time]bool{}}
			byName[s.Name] = e
		}
		e.list, e.days[c.Date] = append(e.list, c), true
	}
	return slices.SortedFunc(maps.Values(byName), func(x, y *earlierImport) int { return cmp.Compare(x.Name, y.Name) })
}

// legacySource returns a source for a cost that an earlier release stored without one.
func legacySource(c *costs.Cost) costs.Source {
	if value := valueOf(c, sourceField); value != "" {
		filter := sourceField + ":" + value
		return costs.Source{Name: filter, Filter: filter}
	}
	name := "by"
	for _, cond := range c.Conditions {
		name += "-" + cond.Name
	}
	return costs.Source{Name: name}
}

// compare decides how the file relates to an earlier import for the same days.
func (b *booking) compare(e *earlierImport, source *costs.Source) relation {
	switch {
	case e.Name == source.Name:
		return sameName
	case e.Named && source.Named:
		return unrelated
	}
	sameLayout, sameFilter := e.Layout == source.Layout, e.Filter == source.Filter
	sameKey := slices.ContainsFunc(e.list, func(c *costs.Cost) bool { return b.byClicks[c.Clicks()] != nil })
	overlap, sameFields := b.overlaps(e)
	overlap = overlap || sameKey
	sameTotals := b.sameDailyTotals(e)
	newMapping := sameLayout && e.Mapping != source.Mapping
	sameReport := sameLayout && overlap || sameFilter && overlap || newMapping && (sameFilter || e.Filter == "" || source.Filter == "")
	newMapping = newMapping && sameFilter
	switch {
	case sameTotals && sameReport:
		return recognized
	case source.Named && (overlap || newMapping):
		return similar // A new name means another account, unless the amounts prove otherwise.
	case source.Named:
		return unrelated
	case sameLayout && sameKey, newMapping && overlap:
		return recognized
	case newMapping:
		return remapped
	case sameKey:
		return corrected
	case sameFilter && !sameLayout && !sameFields && (overlap || sameTotals):
		return ambiguous
	case overlap || sameLayout && sameFilter:
		return similar
	}
	return unrelated
}

// resolveRivals handles earlier imports that share a day and both match the file. The better match
// wins. Equal matches are an error, unless both were recognized and neither has a name.
func resolveRivals(imports []*earlierImport) error {
	for _, level := range []relation{sameName, recognized, remapped, corrected} {
		for _, x := range imports {
			for _, y := range imports {
				switch {
				case x == y || x.relation != level || y.relation < similar || y.relation > level || !x.sharesDay(y):
				case y.relation == level && (level == remapped || x.Named && y.Named):
					return entry.NewFormatError(0, aboutSources("the file could replace the costs of the %s %q (%s) or those of %q (%s)", x.Name, totalOf(x.list), y.Name, totalOf(y.list)).
						InText("; choose one, or a new name, with source=NAME").Offer(advice.Set("source", x.Name), advice.Set("source", y.Name), advice.Ask("source")))
				case y.relation < level && y.relation != recognized && (y.relation != corrected || y.Named) && level != corrected:
					y.relation = unrelated
				}
			}
		}
	}
	return nil
}

func (e *earlierImport) sharesDay(other *earlierImport) bool {
	for date := range e.days {
		if other.days[date] {
			return true
		}
	}
	return false
}

// overlaps reports whether a cost of e and a cost of the file agree in their day and in the fields
// that all of them have, so that they may apply to the same clicks. It also reports whether both
// sides have the same fields.
func (b *booking) overlaps(e *earlierImport) (overlap, sameFields bool) {
	inFile := make([]*costs.Cost, len(b.sums))
	for i, s := range b.sums {
		inFile[i] = &s.Cost
	}
	old, fields := commonFields(e.list), commonFields(inFile)
	sameFields = slices.Equal(old, fields)
	fields = slices.DeleteFunc(fields, func(name string) bool { return !slices.Contains(old, name) })
	if len(fields) == 0 {
		return false, sameFields
	}
	project := func(c *costs.Cost) string {
		p := costs.Cost{Date: c.Date}
		for _, name := range fields {
			p.Conditions = append(p.Conditions, costs.Condition{Name: name, Value: valueOf(c, name)})
		}
		return p.Clicks()
	}
	seen := make(map[string]bool, len(e.list))
	for _, c := range e.list {
		seen[project(c)] = true
	}
	return slices.ContainsFunc(inFile, func(c *costs.Cost) bool { return e.days[c.Date] && seen[project(c)] }), sameFields
}

// commonFields returns the sorted names of the conditions that every cost in list has.
func commonFields(list []*costs.Cost) (names []string) {
	for _, cond := range list[0].Conditions {
		if !slices.ContainsFunc(list, func(c *costs.Cost) bool { return valueOf(c, cond.Name) == "" }) {
			names = append(names, cond.Name)
		}
	}
	return names
}

// valueOf returns the value of a condition of c in lower case, or "" if c doesn't have it.
func valueOf(c *costs.Cost, name string) string {
	for _, cond := range c.Conditions {
		if cond.Name == name {
			return ascii.ToLower(cond.Value)
		}
	}
	return ""
}

// hasAll reports whether c has all the given conditions.
func hasAll(c *costs.Cost, conditions []costs.Condition) bool {
	return !slices.ContainsFunc(conditions, func(f costs.Condition) bool { return valueOf(c, f.Name) != ascii.ToLower(f.Value) })
}

// sameDailyTotals reports whether the file has the same total as e on each of e's days.
func (b *booking) sameDailyTotals(e *earlierImport) bool {
	type key struct {
		date     time.Time
		currency string
	}
	difference := map[key]money.Decimal{}
	for _, c := range e.list {
		k := key{c.Date, c.Currency}
		difference[k] = difference[k].Add(c.Signed())
	}
	for _, s := range b.sums {
		if k := (key{s.Date, s.Currency}); e.days[s.Date] {
			difference[k] = difference[k].Sub(s.total)
		}
	}
	for _, d := range difference {
		if !d.IsZero() {
			return false
		}
	}
	return true
}

// totals holds the sum of some costs by currency.
type totals map[string]money.Decimal

func totalOf(list []*costs.Cost) totals {
	t := totals{}
	for _, c := range list {
		t.add(c)
	}
	return t
}

func (t totals) add(c *costs.Cost) { t[c.Currency] = t[c.Currency].Add(c.Signed()) }

func (t totals) amounts() map[string]money.Amount {
	m := map[string]money.Amount{}
	for currency, sum := range t {
		m[currency] = money.Amount(money.Format(sum))
	}
	return m
}

func (t totals) String() string {
	var parts []string
	for _, currency := range slices.Sorted(maps.Keys(t)) {
		parts = append(parts, money.Format(t[currency])+" "+currency)
	}
	return strings.Join(parts, " and ")
}

// aboutSources formats a message with the word "source" as its first argument. The summary has
// "ad account" instead, which is the console's term.
func aboutSources(format string, args ...any) *advice.Message {
	return advice.Newf(format, append([]any{"source"}, args...)...).WithSummary(format, append([]any{"ad account"}, args...)...)
}
