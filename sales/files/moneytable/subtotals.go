package moneytable

import (
	"hash/maphash"
	"slices"
	"strings"

	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// A subtotal can have all the keys of a data row. For example, a campaign's cost for a day is
// followed by those of its ad sets, and differs from them only in that its ad set is "All" or
// empty. Such rows are found by comparing them with the other rows that have the same keys.

const (
	maxBreakdowns = 16     // number of columns that are searched for subtotals
	maxMarkers    = 10_000 // number of texts in a column whose markers are cached
	maxLevels     = 3      // number of nested levels of subtotals
)

// A marker is the degree to which a cell suggests that its row is a subtotal.
type marker uint8

const (
	noMarker    marker = iota
	nameMarker         // a text that could also be a name, such as "Daily total" or "All products"
	emptyMarker        // an empty cell
	allMarker          // the word "All", or "Tea Total" in a column that also has "Tea"
	totalMarker        // the label of a total
)

// A breakdown is a column that may split the amount of a group of rows into parts.
type breakdown struct {
	*Column
	groups  map[uint64]*rowGroup // by the hash of the other keys; only groups with a marked row
	marked  int                  // number of marked rows, which can exceed the number in groups
	markers map[string]marker    // cache for markerOf
}

// A rowGroup holds the data rows that agree in all keys other than the breakdown.
type rowGroup struct {
	marked, parts sum
	lines         []int  // of the marked rows
	weakest       marker // of the marked rows
	name          string // the text in the first marked row, if it is a nameMarker
}

// newBreakdowns returns the columns in which a subtotal could be marked.
func (t *Table) newBreakdowns() (list []*breakdown) {
	for _, c := range t.Columns {
		isKey := slices.Contains(t.layout.Keys, c)
		// A skipped column of numbers is a metric, unless its name shows that it holds IDs.
		isText := c.fields == nil && c.Count > 0 && c.percentages == 0 && (!c.HasNumbers() || slices.Contains(sheet.SplitWords(strings.ToLower(c.Title)), "id"))
		if (isKey || isText) && !c.HasDates() && len(list) < maxBreakdowns {
			list = append(list, &breakdown{Column: c, groups: map[uint64]*rowGroup{}, markers: map[string]marker{}})
		}
	}
	return list
}

// markerOf returns the marker in the cell of r that belongs to b.
func (t *Table) markerOf(r *Row, b *breakdown) marker {
	cell := &r.Cells[b.Index]
	if cell.IsEmpty() {
		return emptyMarker
	}
	if len(cell.Text) > maxValueLen || !strings.Contains(cell.Text, " ") && strings.ContainsAny(cell.Text, "0123456789") {
		return noMarker
	}
	m, ok := b.markers[cell.Text]
	if ok {
		return m
	}
	switch first, _, isPhrase := strings.Cut(cell.Text, " "); {
	case t.isTotalLabel(cell.Text):
		m = totalMarker
	case !isPhrase && allWords.Has(sheet.Fold(first)), b.isTotalOfValue(cell.Text):
		m = allMarker
	case allWords.Has(sheet.Fold(first)) || sheet.MentionsTotal(cell.Text):
		m = nameMarker
	}
	if len(b.markers) < maxMarkers {
		b.markers[strings.Clone(cell.Text)] = m
	}
	return m
}

// isTotalOfValue reports whether text is another value of the column followed by a word for "total".
func (b *breakdown) isTotalOfValue(text string) bool {
	i := strings.LastIndexByte(text, ' ')
	return i > 0 && b.seen[text[:i]] && sheet.IsTotalLabel(text[i+1:])
}

// groupOf returns a hash of the currency, keys and attributes of r, except for the column b.
func (t *Table) groupOf(r *Row, b *breakdown) uint64 {
	hash := maphash.String(profileSeed, r.Currency)
	for _, columns := range [][]*Column{t.layout.Keys, t.layout.Attributes} {
		for _, c := range columns {
			if c != b.Column {
				hash = (hash ^ maphash.String(profileSeed, r.Cells[c.Index].Text)) * 0x9e3779b97f4a7c15
			}
		}
	}
	return hash
}

// isAmountRow reports whether r is a data row that contributes to the sums.
func isAmountRow(r *Row) bool {
	return r.kind == dataRow && !r.Skipped && r.HasAmount && !r.Amount.IsZero()
}

// addMarked adds r to the breakdowns in which it is marked.
func (t *Table) addMarked(r *Row, breakdowns []*breakdown) {
	if !isAmountRow(r) {
		return
	}
	for _, b := range breakdowns {
		m := t.markerOf(r, b)
		if m == noMarker {
			continue
		}
		b.marked++
		if b.marked > maxSummaries {
			continue
		}
		key := t.groupOf(r, b)
		g := b.groups[key]
		if g == nil {
			g = &rowGroup{weakest: m}
			b.groups[key] = g
			if m == nameMarker {
				g.name = strings.Clone(r.Cells[b.Index].Text)
			}
		}
		g.marked = g.marked.plus(t.sumOf(r))
		g.lines = append(g.lines, r.Line)
		g.weakest = min(g.weakest, m)
	}
}

// findSubtotals compares the marked rows with the other rows of their groups. It returns the lines
// of the subtotals in one of the columns, or a doubt if rows may or may not be subtotals.
func (t *Table) findSubtotals(breakdowns []*breakdown) (lines []int, doubt *textfile.FormatError, err error) {
	if breakdowns = slices.DeleteFunc(breakdowns, func(b *breakdown) bool { return b.marked == 0 }); len(breakdowns) == 0 {
		return nil, nil, nil
	}
	for r, err := range t.Rows() {
		if err != nil {
			return nil, nil, err
		}
		if !isAmountRow(r) {
			continue
		}
		for _, b := range breakdowns {
			if g := b.groups[t.groupOf(r, b)]; g != nil && t.markerOf(r, b) == noMarker {
				g.parts = g.parts.plus(t.sumOf(r))
			}
		}
	}
	for _, b := range breakdowns {
		lines, suspect := b.subtotals()
		if lines != nil {
			return lines, nil, nil
		}
		if suspect == nil || doubt != nil || t.mapping.IgnoreTotals {
			continue
		}
		m := advice.Newf("the row may be a subtotal of the rows that differ from it in the column %s; if it is, remove such rows", b.Quoted())
		if suspect.name != "" {
			m.InText(" or set total_label=%s", Argument(suspect.name)).Offer(advice.Set("total_label", suspect.name))
		}
		doubt = textfile.NewFormatError(suspect.lines[0], m.InText(", or else set ignore_totals=true").Offer(ignoreTotals))
	}
	return nil, doubt, nil
}

// addsUp reports whether the marked rows are the total of the parts, once for each level.
func (g *rowGroup) addsUp() bool {
	var parts sum
	for range min(g.marked.rows, maxLevels) {
		if parts = parts.plus(g.parts); parts.matches(g.marked) {
			return true
		}
	}
	return false
}

// subtotals returns the lines of the marked rows if they are certain to be subtotals. Otherwise it
// returns the first group that may have a subtotal, or nil if the marked rows are data.
func (b *breakdown) subtotals() (lines []int, suspect *rowGroup) {
	var matching, differing int
	var conclusive, hasSeveralParts, isLabeled bool
	weakest := totalMarker
	for _, g := range b.groups {
		switch {
		case g.parts.rows == 0:
			continue
		case g.addsUp():
			matching++
			lines, weakest = append(lines, g.lines...), min(weakest, g.weakest)
			hasSeveralParts = hasSeveralParts || g.parts.rows > 1
			conclusive = conclusive || g.weakest >= allMarker || g.parts.rows > 1 && isSignificant(g.parts.amount)
		case g.weakest == totalMarker:
			differing++
			isLabeled = true
		default:
			differing++
			continue
		}
		if suspect == nil || g.lines[0] < suspect.lines[0] {
			suspect = g
		}
	}
	switch {
	case conclusive && differing == 0 && weakest > nameMarker && b.marked <= maxSummaries:
		return lines, nil
	case isLabeled || matching > differing && (conclusive || hasSeveralParts || matching > 1):
		return nil, suspect
	}
	return nil, nil
}

// isSignificant reports whether amount is unlikely to equal the sum of other amounts by chance.
func isSignificant(amount money.Decimal) bool {
	return len(strings.Trim(strings.ReplaceAll(amount.Abs().String(), ".", ""), "0")) >= minSignificant
}
