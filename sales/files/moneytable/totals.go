package moneytable

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"turnout/internal/advice"
	"turnout/internal/iso4217"
	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// Limits on what is remembered for comparing totals. Further periods count only toward the total of
// the file. Further labeled totals are skipped without a comparison, and unlabeled ones are treated
// as invalid rows.
const (
	maxPeriods   = 10_000
	maxSummaries = 50_000
)

// A sum adds up amounts that may each have been rounded.
type sum struct {
	amount money.Decimal
	rows   int
	// maxError is the sum of the amounts' maximum rounding errors, and squaredError the sum of
	// their squares.
	maxError, squaredError float64
}

func (s sum) plus(o sum) sum {
	return sum{s.amount.Add(o.amount), s.rows + o.rows, s.maxError + o.maxError, s.squaredError + o.squaredError}
}

// matches reports whether s and total differ by no more than rounding explains. Platforms compute
// their totals before they round the rows.
func (s sum) matches(total sum) bool {
	// Rounding errors mostly cancel out. Three times this root is five standard deviations.
	tolerance := min(s.maxError, 3*math.Sqrt(s.squaredError)) + total.maxError
	return s.rows > 0 && s.amount.Sub(total.amount).Abs().InexactFloat64() <= tolerance
}

// sumOf returns the sum that consists of r alone.
func (t *Table) sumOf(r *Row) sum {
	digits := max(money.Scale(r.Amount), iso4217.MinorDigits(cmp.Or(r.Currency, t.defaultCurrency)))
	maxError := math.Pow10(-digits) / 2
	return sum{r.Amount, 1, maxError, maxError * maxError}
}

// A scope adds up the data rows of one period, or of the whole file.
type scope struct {
	all        sum
	parts      map[part]sum
	incomplete sum // the incomplete rows that are not known to be totals
	largest    largestRow
	totals     []sum // cache for possibleTotals
}

type part struct{ currency, status string }

func (s *scope) add(amount sum, p part) {
	if s.parts == nil {
		s.parts = map[part]sum{}
	}
	s.all, s.parts[p] = s.all.plus(amount), s.parts[p].plus(amount)
}

// possibleTotals returns what a total of the scope could be: the sum of any set of statuses, in one
// currency or in all of them.
func (s *scope) possibleTotals() []sum {
	if s.totals != nil {
		return s.totals
	}
	currencies, statuses := map[string]bool{"*": true}, map[string]int{}
	for p := range s.parts {
		currencies[p.currency] = true
		if statuses[p.status] == 0 {
			statuses[p.status] = 1 << len(statuses)
		}
	}
	for currency := range currencies {
		for set := 1; set < 1<<len(statuses); set++ {
			var total sum
			for p, amount := range s.parts {
				if set&statuses[p.status] != 0 && (currency == "*" || currency == p.currency) {
					total = total.plus(amount)
				}
			}
			s.totals = append(s.totals, total)
		}
	}
	return s.totals
}

// addsUpTo reports whether row is a total of s.
func (s *scope) addsUpTo(row *summary) bool {
	if s == nil || s.all.rows == 0 {
		return false
	}
	// The total includes any invalid rows, but not itself.
	whole := s.all.plus(s.incomplete)
	if !row.labeled {
		whole.amount = whole.amount.Sub(row.amount)
	}
	return whole.matches(row.sum) || slices.ContainsFunc(s.possibleTotals(), func(total sum) bool { return total.matches(row.sum) })
}

// A summary is a row that is or may be a total.
type summary struct {
	sum
	line             int
	period, currency string
	labeled          bool
	keyless          bool // all keys are empty
	isSubtotal       bool // it is the sum of the adjacent data rows
}

// A tally adds up the rows of a file, to compare them with its totals.
type tally struct {
	file      scope
	periods   map[string]*scope
	summaries []summary
	block     sum // the data rows since the last summary

	firstLine, lastLine   int // of the rows that have an amount
	unreadable, inherited int // numbers of rows
	totals                int // number of labeled totals
}

// checkTotals finds the total rows, and records a doubt if they don't match the other rows.
func (t *Table) checkTotals() error {
	t.totalLines = map[int]bool{}
	y, doubt, err := t.tallyRows()
	if err != nil {
		return err
	}
	mismatch := y.compare(t.totalLines)
	t.note(0, y.totals+len(t.totalLines), "total rows were skipped")
	t.note(0, y.inherited, "empty cells at the start of a row were read as repeating the row above, as in a pivot table")
	hasTotal := slices.ContainsFunc(y.summaries, func(row summary) bool { return row.labeled || t.totalLines[row.line] })
	// A hidden total comes first, because it also explains a mismatch.
	switch hidden := y.checkHiddenTotals(mismatch == nil && hasTotal); {
	case hidden != nil && !t.mapping.IgnoreTotals:
		t.doubts = append(t.doubts, hidden)
	case doubt != nil:
		t.doubts = append(t.doubts, doubt)
	case mismatch != nil && t.mapping.IgnoreTotals:
		t.note(mismatch.line, 1, "%s", y.describe(mismatch))
	case mismatch != nil && y.unreadable > 0:
		t.note(mismatch.line, 1, "%s without the rejected ones", y.describe(mismatch))
	case mismatch != nil:
		t.doubtAt(mismatch.line, advice.Newf("%s; check that the file is complete and unfiltered", y.describe(mismatch)).
			InText(", or set ignore_totals=true to import the rows anyway").Offer(ignoreTotals))
	}
	return nil
}

// tallyRows adds up the rows, without the subtotals that look like data. It adds those to
// t.totalLines. The result doubt is the reason to refuse the file if other rows may be subtotals.
func (t *Table) tallyRows() (y *tally, doubt *textfile.FormatError, err error) {
	for level := 0; ; level++ {
		y = &tally{periods: map[string]*scope{}}
		breakdowns := t.newBreakdowns()
		for r, err := range t.Rows() {
			if err != nil {
				return nil, nil, err
			}
			if !t.totalLines[r.Line] {
				y.add(t, r)
				t.addMarked(r, breakdowns)
			}
		}
		y.endBlock()
		lines, doubt, err := t.findSubtotals(breakdowns)
		if lines == nil {
			return y, doubt, err
		}
		if level == maxLevels {
			return nil, nil, &textfile.FormatError{Line: slices.Min(lines), Problem: fmt.Sprintf("the file has more than %d levels of subtotals; export it without them", maxLevels)}
		}
		for _, line := range lines {
			t.totalLines[line] = true
		}
	}
}

func (y *tally) add(t *Table, r *Row) {
	switch {
	case r.kind == totalRow:
		y.totals++
	case r.Err != nil:
		y.unreadable++
	case r.inherited:
		y.inherited++
	}
	if !r.HasAmount || r.kind == noteRow {
		return
	}
	y.firstLine, y.lastLine = cmp.Or(y.firstLine, r.Line), r.Line
	amount, period := t.sumOf(r), ""
	if t.layout.Period != nil {
		period = t.layout.Period(r.Cells)
	}
	if period != "" && y.periods[period] == nil && len(y.periods) < maxPeriods {
		y.periods[period] = &scope{}
	}
	if r.kind != dataRow {
		y.endBlock()
		if len(y.summaries) < maxSummaries {
			keyless := !slices.ContainsFunc(t.layout.Keys, func(c *Column) bool { return !r.Cells[c.Index].IsEmpty() })
			y.summaries = append(y.summaries, summary{amount, r.Line, period, r.Currency, r.kind == totalRow, keyless, y.block.matches(amount)})
		}
		y.block = sum{}
		return
	}
	p := part{currency: r.Currency}
	if t.layout.Status != nil {
		p.status = t.layout.Status(r.Cells)
	}
	y.block = y.block.plus(amount)
	for _, s := range []*scope{&y.file, y.periods[period]} {
		if s != nil {
			s.add(amount, p)
			if period != "" {
				s.largest.add(r, t.layout.Keys)
			}
		}
	}
}

// endBlock checks whether the last summary is a subtotal above its rows.
func (y *tally) endBlock() {
	if n := len(y.summaries); n > 0 && y.block.matches(y.summaries[n-1].sum) {
		y.summaries[n-1].isSubtotal = true
	}
}

// compare adds the lines of the unlabeled totals to lines. It returns the first total that doesn't
// match the rows, or nil.
//
// A file can have several totals of which only one covers exactly its rows, such as one for the
// filtered campaigns and one for the account. So a total is accepted if another one matches.
func (y *tally) compare(lines map[int]bool) (mismatch *summary) {
	for _, row := range y.summaries {
		for _, s := range []*scope{&y.file, y.periods[row.period]} {
			if s != nil && !row.labeled && !row.isSubtotal {
				s.incomplete = s.incomplete.plus(row.sum)
			}
		}
	}
	type coverage struct{ period, currency string }
	confirmed := map[coverage]bool{}
	var unmatched []*summary
	for i := range y.summaries {
		row := &y.summaries[i]
		switch {
		case y.file.addsUpTo(row):
			confirmed[coverage{"", row.currency}] = true
		case y.periods[row.period].addsUpTo(row):
			confirmed[coverage{row.period, row.currency}] = true
		case row.isSubtotal:
		case row.labeled || row.keyless && !row.amount.IsZero() && (row.line == y.firstLine || row.line == y.lastLine):
			unmatched = append(unmatched, row)
			continue
		default:
			continue // an invalid row, which the caller rejects
		}
		if !row.labeled {
			lines[row.line] = true
		}
	}
	for _, row := range unmatched {
		if !confirmed[coverage{"", row.currency}] && !confirmed[coverage{row.period, row.currency}] && (y.file.all.rows > 0 || row.labeled && !row.amount.IsZero()) {
			return row
		}
	}
	return nil
}

// describe states how a total differs from the rows.
func (y *tally) describe(total *summary) string {
	s := cmp.Or(y.periods[total.period], &y.file)
	var rows sum
	for p, amount := range s.parts {
		if p.currency == total.currency || total.currency == "" {
			rows = rows.plus(amount)
		}
	}
	return fmt.Sprintf("the file's total is %s, but its rows add up to %s", money.Format(total.amount), money.Format(rows.amount))
}

// A largestRow tracks the data rows with the largest amount in a scope. A total whose label is in
// an unknown language looks like data, and would be such a row.
type largestRow struct {
	amount money.Decimal
	rows   int // number of rows with that amount
	line   int
	label  string
	// marked is set if the row has something in common with totals: an omitted key, or a label with
	// a colon or a word for "total". allMarked counts the rows with such a label, of any amount.
	marked, inherited bool
	allMarked         int
}

func (l *largestRow) add(r *Row, keys []*Column) {
	label, marked := "", false
	for _, c := range keys {
		if text := r.Cells[c.Index].Text; text != "" && !c.HasDates() {
			label, marked = text, marked || strings.Contains(text, ": ")
		}
	}
	if marked {
		l.allMarked++
	}
	switch order := r.Amount.Cmp(l.amount); {
	case order > 0 || l.rows == 0:
		l.amount, l.rows = r.Amount, 1
	case order == 0:
		l.rows++
		if l.marked {
			return
		}
	default:
		return
	}
	l.line = r.Line
	l.label = label
	l.inherited = r.inherited
	l.marked = marked || r.inherited
}

// minSignificant is the number of significant digits from which an amount is unlikely to equal the
// sum of the others by chance.
const minSignificant = 4

// hidesTotal reports whether the largest amount of s equals the sum of the others, and whether that
// is unlikely to be a coincidence.
func (s *scope) hidesTotal() (equal, significant bool) {
	l := &s.largest
	if !l.amount.IsPositive() {
		return false, false
	}
	marked := l.inherited || l.marked && l.allMarked < s.all.rows || sheet.MentionsTotal(l.label)
	if s.all.rows == 2 {
		return l.rows == 2, marked
	}
	others := s.all
	for range min(l.rows, 3) { // a platform writes at most a few equal totals
		others.amount, others.rows = others.amount.Sub(l.amount), others.rows-1
	}
	if l.rows > 3 || others.rows < 2 {
		return false, false
	}
	if marked {
		return others.matches(sum{amount: l.amount}), true
	}
	return others.amount.Equal(l.amount), isSignificant(l.amount)
}

// checkHiddenTotals returns an error if a data row seems to be the total of the file, or if every
// period seems to have such a row. confirmed is set if the file's own totals count all rows as data.
func (y *tally) checkHiddenTotals(confirmed bool) *textfile.FormatError {
	var suspect *largestRow
	if equal, significant := y.file.hidesTotal(); equal && significant {
		suspect = &y.file.largest
	} else {
		var first *largestRow
		for _, period := range slices.Sorted(maps.Keys(y.periods)) {
			s := y.periods[period]
			if s.all.rows < 2 || s.all.amount.IsZero() {
				continue
			}
			equal, significant := s.hidesTotal()
			if !equal {
				return nil
			}
			// Equal sums on several days can be fixed budgets, but different ones are no coincidence.
			if first = cmp.Or(first, &s.largest); significant || s.all.rows > 2 && !first.amount.Equal(s.largest.amount) && first.label == s.largest.label {
				suspect = cmp.Or(suspect, &s.largest)
			}
		}
	}
	if suspect == nil {
		return nil
	}
	m := advice.Newf("the amount %s is the sum of other rows, so the row may be a total", money.Format(suspect.amount))
	if label := advice.Set("total_label", suspect.label); confirmed {
		m.InText("; if it isn't, set ignore_totals=true, or else remove it or set total_label=%s", Argument(suspect.label)).Offer(ignoreTotals, label)
	} else {
		m.InText("; if it is, remove it or set total_label=%s, or else set ignore_totals=true", Argument(suspect.label)).Offer(label, ignoreTotals)
	}
	return textfile.NewFormatError(suspect.line, m)
}

// ignoreTotals is the choice to import the rows even if they don't add up to the file's totals.
var ignoreTotals = advice.Set("ignore_totals", "true")
