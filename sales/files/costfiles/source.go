package costfiles

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"turnout/internal/advice"
	"turnout/internal/ascii"
	"turnout/internal/money"
	"turnout/internal/textfile"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

// A file replaces the stored costs that have the same days and source. The source is the name that
// the user gives. Most imports have none, and must not delete the costs of another ad account, even
// one with the same filter. So the file is compared with each earlier import for its days, and
// refused if the comparison is inconclusive. See [booking.compare].

// A layout describes the columns of a file.
type layout struct {
	header    []string
	selectors map[string]int // the index in header of the column for each condition
}

// sourceField is the condition that identifies an ad platform.
const sourceField = "utm_source"

// sourceOf returns the source of a file. Its name is empty if the options don't specify one.
func sourceOf(l layout, o *salesapi.CostTableOptions) costs.Source {
	var filter, mapping []string
	for _, c := range o.Filters {
		filter = append(filter, c.Name+":"+ascii.ToLower(c.Value))
	}
	slices.Sort(filter)
	for name, column := range l.selectors {
		mapping = append(mapping, name+"="+l.header[column])
	}
	return costs.Source{Name: o.Source, Named: o.Source != "", Filter: strings.Join(filter, ","), Layout: hashSet(l.header), Mapping: hashSet(mapping)}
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
	sameKey  bool // the file has a row for the day and clicks of one of the costs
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
	matches := 0 // imports that have a cost for the same day and clicks as the file
	for _, e := range imports {
		e.sameKey = slices.ContainsFunc(e.list, func(c *costs.Cost) bool { return b.byClicks[c.Clicks()] != nil })
		if e.sameKey {
			matches++
		}
	}
	for _, e := range imports {
		e.relation = b.compare(e, source, matches)
	}
	if err := b.resolveRivals(imports); err != nil {
		return nil, err
	}
	for _, e := range imports {
		switch e.relation {
		case similar:
			b.out.Advise(0, advice.Newf("the %s of the source %q for the same days were kept; if the file replaces them, undo this import and repeat it with source=%s", b.opts.Kind(), e.Name, e.Name).
				WithSummary("the file adds to the %s that the %s %q has for the same days", b.opts.Kind(), b.sourceTerm(), e.Name).Offer(advice.Set("source", e.Name)))
		case corrected:
			differs := slices.ContainsFunc(e.list, func(c *costs.Cost) bool { s := b.byClicks[c.Clicks()]; return s != nil && !c.SameCharge(&s.Cost) })
			if differs && e.Layout != 0 {
				b.out.Advise(0, advice.Newf("the file replaces costs for the same days and clicks from a file with other columns or campaigns").
					InText("; if the two are from different platforms or accounts, undo this import and repeat it with source=NAME").Offer(advice.Ask("source")))
			} else if differs && source.Named {
				b.out.Note(0, "the file replaces costs for the same days and clicks that an earlier release imported; if they are from another account, import its file again under its own name")
			}
			replaced = append(replaced, slices.DeleteFunc(e.list, func(c *costs.Cost) bool { return b.byClicks[c.Clicks()] == nil })...)
		case ambiguous:
			return nil, textfile.NewFormatError(0, b.aboutSources("the %s %q already has %s of %s for these days, which may be for the same clicks", e.Name, b.opts.Kind(), totalOf(e.list)).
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
		if s.Name == "" {
			s = legacySource(c)
		}
		if isCalled(&s, source.Name) {
			s.Name = source.Name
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

// isCalled reports whether name refers to s. A filter refers to all sources that have it, unless the
// user has named them.
func isCalled(s *costs.Source, name string) bool {
	return name != "" && (s.Name == name || !s.Named && s.Filter == name)
}

// legacySource returns a source for a cost that an earlier release stored without one. Its layout is
// 0, and it may cover several accounts.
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

// compare decides how the file relates to an earlier import for the same days. matches is the number
// of earlier imports for which sameKey is set.
func (b *booking) compare(e *earlierImport, source *costs.Source, matches int) relation {
	switch {
	case e.Name == source.Name:
		return sameName
	case e.Named && source.Named:
		return unrelated
	case b.opts.Earnings:
		return b.compareEarnings(e, source)
	}
	sameLayout, sameFilter := e.Layout == source.Layout, e.Filter == source.Filter
	sameKey := e.sameKey
	samePlatform := sameFilter && slices.ContainsFunc(b.opts.Filters, func(c costs.Condition) bool { return c.Name == sourceField })
	overlap, sameFields := b.overlaps(e, samePlatform)
	overlap = overlap || sameKey
	differing := b.daysWithOtherTotals(e)
	sameTotals := differing == 0
	// Renaming a campaign changes no total, whereas a platform still corrects the latest days.
	renamed := sameFilter && sameFields && 2*differing < len(e.days) && !e.Named && !source.Named && (sameKey || matches == 0)
	newMapping := sameLayout && e.Mapping != source.Mapping
	sameReport := sameLayout && overlap || sameFilter && overlap || newMapping && (sameFilter || e.Filter == "" || source.Filter == "")
	newMapping = newMapping && sameFilter
	switch {
	case sameTotals && (sameReport || samePlatform && !sameFields), renamed && samePlatform:
		return recognized
	case sameKey && e.Layout == 0:
		return corrected // as in the release that stored these costs
	case source.Named && (overlap || newMapping || samePlatform):
		return similar // A new name means another account, unless the amounts prove otherwise.
	case source.Named:
		return unrelated
	case samePlatform && sameKey && sameFields && b.mostlyDiffers(e):
		return corrected // another account, which has a few campaigns with the same names
	case sameLayout && sameKey, newMapping && overlap:
		return recognized
	case newMapping:
		return remapped
	case sameKey:
		return corrected
	case samePlatform && e.Layout != 0 && !sameFields && overlap:
		return recognized
	case sameFilter && !sameLayout && !sameFields && (overlap || sameTotals), renamed && sameLayout:
		return ambiguous
	case overlap || sameLayout && sameFilter || samePlatform:
		return similar
	}
	return unrelated
}

// compareEarnings is the part of [booking.compare] for earnings. Accounts have different tracking IDs,
// whereas the link or tag of an ID can change between two versions of a report.
func (b *booking) compareEarnings(e *earlierImport, source *costs.Source) relation {
	ids := map[string]bool{}
	for _, c := range e.list {
		ids[valueOf(c, trackingField)] = true
	}
	sameID := slices.ContainsFunc(b.sums, func(s *costSum) bool { return ids[valueOf(&s.Cost, trackingField)] })
	sameLayout, hasNoIDs := e.Layout == source.Layout, source.Mapping == hashSet(nil)
	sameTotals := b.daysWithOtherTotals(e) == 0
	switch {
	case (sameID || sameLayout && e.Mapping != source.Mapping) && sameTotals, sameID && sameLayout && !source.Named:
		return recognized
	case !source.Named && (sameID || sameLayout && (hasNoIDs || sameTotals)):
		return ambiguous
	case sameID || sameLayout:
		return similar
	}
	return unrelated
}

// mostlyDiffers reports whether the file and e have fewer than half of their costs in common, both
// counted on the days that they share.
func (b *booking) mostlyDiffers(e *earlierImport) bool {
	var common, inFile int
	for _, c := range e.list {
		if b.byClicks[c.Clicks()] != nil {
			common++
		}
	}
	for _, s := range b.sums {
		if e.days[s.Date] {
			inFile++
		}
	}
	return 2*common < min(len(e.list), inFile)
}

// resolveRivals handles earlier imports that share a day and both match the file. The better match
// wins. Equal matches are an error, unless both were recognized and neither has a name.
func (b *booking) resolveRivals(imports []*earlierImport) error {
	for _, level := range []relation{sameName, recognized, remapped, corrected} {
		for _, x := range imports {
			for _, y := range imports {
				switch {
				case x == y || x.relation != level || y.relation < similar || y.relation > level || !x.sharesDay(y):
				case y.relation == level && (level == remapped || x.Named && y.Named):
					return textfile.NewFormatError(0, b.aboutSources("the file could replace the %[2]s of the %[1]s %[3]q (%s) or those of %q (%s)", b.opts.Kind(), x.Name, totalOf(x.list), y.Name, totalOf(y.list)).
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
// sides have the same fields. If ignoreFilter is set, the fields of the filter count only if one side
// has no others.
func (b *booking) overlaps(e *earlierImport, ignoreFilter bool) (overlap, sameFields bool) {
	inFile := make([]*costs.Cost, len(b.sums))
	for i, s := range b.sums {
		inFile[i] = &s.Cost
	}
	old, fields := commonFields(e.list), commonFields(inFile)
	sameFields = slices.Equal(old, fields)
	ignoreFilter = ignoreFilter && min(len(old), len(fields)) > len(b.opts.Filters)
	fields = slices.DeleteFunc(fields, func(name string) bool {
		return !slices.Contains(old, name) || ignoreFilter && slices.ContainsFunc(b.opts.Filters, func(c costs.Condition) bool { return c.Name == name })
	})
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
func valueOf(c *costs.Cost, name string) string { return ascii.ToLower(c.Value(name)) }

// daysWithOtherTotals returns the number of e's days on which the file has another total than e.
func (b *booking) daysWithOtherTotals(e *earlierImport) int {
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
	days := map[time.Time]bool{}
	for k, d := range difference {
		if !d.IsZero() {
			days[k.date] = true
		}
	}
	return len(days)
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
// [booking.sourceTerm] instead.
func (b *booking) aboutSources(format string, args ...any) *advice.Message {
	return advice.Newf(format, append([]any{"source"}, args...)...).WithSummary(format, append([]any{b.sourceTerm()}, args...)...)
}

// sourceTerm returns what the console calls a source.
func (b *booking) sourceTerm() string {
	if b.opts.Earnings {
		return "account"
	}
	return "ad account"
}
