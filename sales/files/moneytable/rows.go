package moneytable

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// A Layout tells a Table how to distinguish the rows that have data from totals and notes.
type Layout struct {
	// Keys lists the columns that identify a row, outermost group first. A grouped table writes the
	// leading keys only in the first row of each group.
	Keys []*Column
	// Attributes lists other columns that a grouped table may write only once.
	Attributes []*Column
	// Identify reports how well the keys identify a row.
	Identify func(cells []sheet.Cell) Identity
	// Period returns the period of a row, such as its day, or "" if it has none. A table may have a
	// total for each period. Period is nil if rows have no periods.
	Period func(cells []sheet.Cell) string
	// Status returns the status of a row, which must be one of a few values. A total may cover only
	// some statuses. Status is nil if rows have none.
	Status func(cells []sheet.Cell) string
	// IsHeading, if non-nil, reports whether a text on a line of its own changes the meaning of the
	// following rows.
	IsHeading func(text string) bool
}

// An Identity is the degree to which the keys of a row identify it.
type Identity uint8

// The degrees of identity.
const (
	Incomplete Identity = iota // a necessary key is missing or invalid
	Complete                   // the row has all keys, but one of them may be the label of a total
	Certain                    // the row can't be a total
)

// A Row is a row of a table that is neither a total nor a note.
type Row struct {
	sheet.Row // Err is also set if the amount or the currency is invalid
	Amount    money.Decimal
	HasAmount bool
	// Currency is empty if neither the file nor the mapping specifies one.
	Currency string
	// Skipped is set, and the other fields are undefined, for a total or a note. Such rows are
	// returned only so that the caller can count them.
	Skipped bool

	kind      rowKind
	inherited bool // the row continues a group
}

type rowKind uint8

const (
	dataRow       rowKind = iota
	incompleteRow         // data, unless its amount shows that it is a total
	totalRow
	noteRow
)

// Check prepares t for reading rows. It records a doubt if the file could be misread. The caller must
// pass any error to [Table.Refusal].
func (t *Table) Check(l Layout) error {
	l.Keys = slices.DeleteFunc(slices.Clone(l.Keys), func(c *Column) bool { return c == nil || c.Count == 0 })
	t.amount, t.currency = t.Field(t.spec.Amount), t.Field(Currency)
	if t.amount != nil {
		t.checkOtherAmounts()
		t.findCurrency()
		t.findDecimalMark()
	}
	l.Attributes = slices.DeleteFunc(append(slices.Clone(l.Attributes), t.currency), func(c *Column) bool { return c == nil })
	// Without its keys, every row would look like a total.
	t.layout = l
	if !t.lacksColumn {
		if err := t.checkTotals(); err != nil {
			return err
		}
	}
	for _, n := range t.sheet.Notices() {
		t.note(n.Line, n.Times, "%s", n.Text)
	}
	return nil
}

// Rows iterates over the rows below the header row. A row is valid until the next one is read. An
// error ends the iteration. Only one iteration can be in progress at a time.
func (t *Table) Rows() iter.Seq2[*Row, error] {
	return func(yield func(*Row, error) bool) {
		err := t.sheet.Rewind()
		group := make([]sheet.Cell, len(t.Columns)) // the cells of the previous row
		var r Row
		for err == nil {
			var next *sheet.Row
			if next, err = t.sheet.Next(); err != nil {
				break
			}
			r = Row{Row: *next}
			if err = t.classify(&r, group); err != nil {
				break
			}
			r.Skipped = r.kind == totalRow || r.kind == noteRow || t.totalLines[r.Line]
			if !yield(&r, nil) {
				return
			}
		}
		if !errors.Is(err, io.EOF) {
			yield(nil, err)
		}
	}
}

// classify sets the kind and the amount of r. If r continues a group, it fills in the cells that
// the file omits.
func (t *Table) classify(r *Row, group []sheet.Cell) error {
	if r.Err != nil {
		return nil
	}
	switch identity := t.layout.Identify(r.Cells); {
	case identity == Certain:
	case identity == Complete:
		if slices.ContainsFunc(t.layout.Keys, func(c *Column) bool { return t.isTotalLabel(r.Cells[c.Index].Text) }) {
			r.kind = totalRow
		}
	case t.hasStatisticLabel(r):
		r.kind = noteRow
	case t.hasTotalLabel(r, group):
		r.kind = totalRow
	case t.inherit(r, group):
	case slices.ContainsFunc(r.Cells, isStatisticLabel) && !slices.ContainsFunc(t.layout.Keys, func(c *Column) bool { return !r.Cells[c.Index].IsEmpty() }):
		r.kind = noteRow
	default:
		r.kind = incompleteRow
	}
	if r.kind == dataRow || r.kind == incompleteRow {
		copy(group, r.Cells)
	}
	r.Err = t.readAmount(r)
	if r.kind != incompleteRow || r.HasAmount {
		return nil
	}
	return t.classifyText(r)
}

// classifyText examines an incomplete row without an amount, which is a note, a heading, or the
// header row of another table.
func (t *Table) classifyText(r *Row) error {
	var texts []string
	for i := range r.Cells {
		if !r.Cells[i].IsEmpty() {
			texts = append(texts, r.Cells[i].Text)
		}
	}
	if len(texts) == 1 && (isCurrency(texts[0]) || t.layout.IsHeading != nil && t.layout.IsHeading(texts[0])) {
		return &textfile.FormatError{Line: r.Line, Problem: fmt.Sprintf("the heading %q seems to apply to the rows below it; put it into a column, in each of those rows", textfile.Clip(texts[0]))}
	}
	if len(texts) <= 1 && (r.Err == nil || !slices.ContainsFunc(texts, startsAmount)) {
		r.kind, r.Err = noteRow, nil
	} else if r.Err != nil && t.headerCells < maxHeaderCells {
		t.headerCells += len(texts)
		if _, complete := t.matchHeader(texts); complete {
			return &textfile.FormatError{Line: r.Line, Problem: "another table with other columns starts here; import each table as a file of its own"}
		}
	}
	return nil
}

// maxHeaderCells bounds the time spent on searching for a second header row in a file of invalid
// rows.
const maxHeaderCells = 100_000

// startsAmount reports whether text is an amount or a formula, as opposed to a note that happens to
// be in the column of amounts.
func startsAmount(text string) bool {
	_, ok := (&sheet.Cell{Text: text}).Amount()
	return ok || text[0] == '=' || text[0] == '#'
}

// isTotalLabel reports whether text marks a total even in a row that has all keys. Labels in the
// mapping replace the built-in ones.
func (t *Table) isTotalLabel(text string) bool {
	if len(t.totalLabels) > 0 {
		return text != "" && len(text) <= maxNameLen && t.totalLabels.Has(sheet.Fold(text))
	}
	// Most keys are dates and IDs, which are not worth folding.
	return text != "" && (text[0] < '0' || text[0] > '9') && sheet.IsTotalLabel(text)
}

func isStatisticLabel(c sheet.Cell) bool { return statisticLabels.Has(sheet.Fold(c.Text)) }

// hasStatisticLabel reports whether r starts with a word such as "Average", or has one as a key.
// Elsewhere, such a word may be a value, as in Meta's quality rankings.
func (t *Table) hasStatisticLabel(r *Row) bool {
	first := slices.IndexFunc(r.Cells, func(c sheet.Cell) bool { return !c.IsEmpty() })
	isLabel := func(c *Column) bool { return isStatisticLabel(r.Cells[c.Index]) }
	return first >= 0 && isLabel(t.Columns[first]) || slices.ContainsFunc(t.layout.Keys, isLabel)
}

// hasTotalLabel reports whether the incomplete row r is labeled as a total. A name such as "Total
// Fitness" in a row that continues a group is not a label.
func (t *Table) hasTotalLabel(r *Row, group []sheet.Cell) bool {
	continues := t.omittedKeys(r, group) != nil
	for i := range r.Cells {
		text := r.Cells[i].Text
		if t.isTotalLabel(text) || text != "" && !continues && sheet.MentionsTotal(text) {
			return true
		}
	}
	return false
}

// omittedKeys returns the leading keys that r omits because they are the same as in the previous
// row. It returns nil if r doesn't continue a group.
func (t *Table) omittedKeys(r *Row, group []sheet.Cell) []*Column {
	keys := t.layout.Keys
	n := slices.IndexFunc(keys, func(c *Column) bool { return r.Cells[c.Index].Text != "" })
	// A grouped table writes each value of its outermost key only once.
	if n <= 0 || keys[0].Repeats > 0 || group[keys[0].Index].IsEmpty() {
		return nil
	}
	return keys[:n]
}

// inherit fills in the cells that r shares with its group, and reports whether r continues one.
func (t *Table) inherit(r *Row, group []sheet.Cell) bool {
	omitted := t.omittedKeys(r, group)
	if omitted == nil || t.amount == nil || r.Cells[t.amount.Index].IsEmpty() || countValues(r.Cells) == 1 {
		return false
	}
	own := slices.Clone(r.Cells)
	for _, c := range slices.Concat(omitted, t.layout.Attributes) {
		if r.Cells[c.Index].Text == "" {
			r.Cells[c.Index] = group[c.Index]
		}
	}
	// The rows of a group differ in their other keys. If r doesn't, its first key is simply missing.
	differs := slices.ContainsFunc(t.layout.Keys, func(c *Column) bool { return r.Cells[c.Index].Text != group[c.Index].Text })
	if r.inherited = differs && t.layout.Identify(r.Cells) != Incomplete; !r.inherited {
		copy(r.Cells, own)
	}
	return r.inherited
}
