// Package moneytable reads tables of amounts, such as a network's sales or an ad platform's costs.
// It either reads the amounts correctly or refuses, and never guesses.
//
// A file is read several times, and only a bounded summary of it is kept in memory:
//
//  1. [Open] matches the column names to fields, and builds a [Profile] of each column's values.
//     The caller uses the profiles to check the columns that only it understands.
//  2. [Table.Check] records a doubt if a skipped column could change the amounts or their
//     currency. It then finds the total rows, and compares them with the other rows.
//  3. [Table.Rows] returns the other rows, as often as the caller wants.
//
// A problem with one row is reported in that row. [Table.Refusal] returns the problems with the
// whole file. Each names the import parameter that resolves it, if there is one.
package moneytable

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"turnout/api"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/sales/salesapi"
)

// Currency is the name of the field for a column of currencies, which every table can have.
const Currency = "currency"

// A Spec describes a kind of table.
type Spec struct {
	// Fields lists the fields other than Currency. A column belongs to the first field that has its
	// name.
	Fields []Field
	// FieldList names the fields in an error message.
	FieldList string
	// Required is used to recognize the header row, which has at least one field of each list.
	Required [][]string

	// Amount is the name of the field that holds the amount.
	Amount string
	// AmountNoun is what the summaries of messages call the amount.
	AmountNoun string
	// EnglishAmounts holds the English names of that field. They suggest a decimal point.
	EnglishAmounts sheet.Words
	// VagueAmounts holds the names of that field that are also used for other amounts.
	VagueAmounts sheet.Words
	// PlatformAmounts holds the names of that field by which a platform means all that it pays or
	// charges. The other columns of such a report are parts of that amount, or unrelated to it.
	PlatformAmounts sheet.Words
	// PassedOnAmounts holds the names of that field that a network also uses for the part of its
	// revenue that it passes on.
	PassedOnAmounts sheet.Words
	// HasRates is set if the amount is often a percentage of another amount, as a commission is.
	HasRates bool
	// Goods holds the names of columns that describe what was sold: its price, quantity or product.
	Goods sheet.Words
	// AmountStems occur in the names of columns that could be the amount, PartStems in the names of
	// those that could add to it, and UnrelatedStems in the names of other numeric columns.
	AmountStems, PartStems, UnrelatedStems Stems
}

// A Field is a meaning that a column can have.
type Field struct {
	Name string
	// Names holds the column names that are recognized as this field, preferred ones first.
	Names sheet.Words
	// Repeatable is set if all columns with such a name are used, not only the preferred one.
	Repeatable bool
	// ExplicitOnly is set if the field is used only when the mapping names its column.
	ExplicitOnly bool
}

// Lookup returns the field that a key of [api.TableMapping.Columns] refers to, or nil.
func (s *Spec) Lookup(key string) *Field {
	fields := s.fields()
	i := slices.IndexFunc(fields, func(f Field) bool { return sheet.Fold(f.Name) == sheet.Fold(key) })
	if i < 0 {
		i = slices.IndexFunc(fields, func(f Field) bool { return f.Names.Has(sheet.Fold(key)) })
	}
	if i < 0 {
		return nil
	}
	return &fields[i]
}

// FieldName returns the name of the field that key refers to, or an error if there is none.
func (s *Spec) FieldName(key string) (string, error) {
	if f := s.Lookup(key); f != nil {
		return f.Name, nil
	}
	return "", fmt.Errorf("%q is unknown, want %s", textfile.Clip(key), s.FieldList)
}

func (s *Spec) fields() []Field {
	return append(slices.Clip(s.Fields), Field{Name: Currency, Names: currencyNames})
}

// A Column is a column of a table.
type Column struct {
	Index int
	// Name is the name in the header row. If that is empty or not unique, Name is the column's
	// position, as in "#3".
	Name string
	// Title is the name in the header row, without any currency or unit.
	Title string
	// Explicit is set if the mapping names the column, as a field or as one to skip.
	Explicit bool
	Profile

	fields     []string
	currencies []string // the currencies that the name mentions
	shift      int32    // the power of ten that the name's unit stands for, such as -2 for cents
}

// A Table is an open table of amounts. It is not safe for concurrent use.
type Table struct {
	Columns []*Column

	sheet           *sheet.Table
	spec            *Spec
	mapping         salesapi.TableMapping
	defaultCurrency string
	byField         map[string][]*Column
	footnotes       []string // the first texts below the header row that have a row to themselves
	doubts          []*textfile.FormatError
	rowDoubts       []rowDoubt
	lacksColumn     bool // a required column is missing

	// The remaining fields are set by Check.
	layout           Layout
	amount, currency *Column // nil if the table has no such column
	format           amountFormat
	totalLabels      sheet.Words
	totalLines       map[int]bool // unlabeled rows that turned out to be totals
	headerCells      int          // number of cells that were tested for being column names
	notices          []api.Notice
}

// Open reads the header row of src and profiles its columns. defaultCurrency is the currency that
// the caller uses for rows without one. The caller must close the Table.
func Open(src sheet.Source, spec *Spec, m salesapi.TableMapping, defaultCurrency string) (*Table, error) {
	t := &Table{spec: spec, mapping: m, defaultCurrency: defaultCurrency, totalLabels: sheet.Words{}}
	for _, label := range m.TotalLabels {
		t.totalLabels[sheet.Fold(label)] = 0
	}
	var err error
	if t.sheet, err = sheet.Open(src, t.matchHeader); err != nil {
		return nil, err
	}
	t.Columns = newColumns(t.sheet.Names)
	if t.byField, err = t.assign(t.Columns); err != nil {
		t.Doubt(err)
		err = t.Refusal(nil)
	} else {
		err = t.profile()
	}
	if err != nil {
		_ = t.Close() // only removes temporary files
		return nil, err
	}
	t.chooseAmount()
	t.UseByContent(Currency, func(c *Column) bool { return c.Most(isCurrency) })
	return t, nil
}

// Close removes the table's temporary files.
func (t *Table) Close() error { return t.sheet.Close() }

// Titles returns the non-empty cells above the header row.
func (t *Table) Titles() []string { return t.sheet.Titles }

// Field returns the preferred column for the named field, or nil if there is none.
func (t *Table) Field(name string) *Column {
	if list := t.byField[name]; len(list) > 0 {
		return list[0]
	}
	return nil
}

// All returns the columns for the named field, preferred ones first.
func (t *Table) All(name string) []*Column { return t.byField[name] }

// Use adds c to the columns of the named field.
func (t *Table) Use(c *Column, field string) {
	t.byField[field], c.fields = append(t.byField[field], c), append(c.fields, field)
}

// UseByContent finds the column of a field in a table without column names. It uses the only
// undecided column that fits, and does nothing if there are several.
func (t *Table) UseByContent(field string, fits func(*Column) bool) {
	if !t.sheet.Unnamed || t.Field(field) != nil {
		return
	}
	if found := slices.DeleteFunc(t.Undecided(), func(c *Column) bool { return !fits(c) }); len(found) == 1 {
		t.Use(found[0], field)
	}
}

// Skip removes c from the columns of its fields.
func (t *Table) Skip(c *Column) {
	for _, field := range c.fields {
		t.byField[field] = slices.DeleteFunc(slices.Clone(t.byField[field]), func(other *Column) bool { return other == c })
	}
	c.fields = nil
}

// Undecided returns the columns that have values, are not used, and are not skipped explicitly. It
// omits copies of used columns.
func (t *Table) Undecided() []*Column {
	used := map[uint64]bool{}
	for _, c := range t.Columns {
		used[c.hash] = used[c.hash] || c.fields != nil
	}
	return slices.DeleteFunc(slices.Clone(t.Columns), func(c *Column) bool { return c.Explicit || c.Count == 0 || used[c.hash] })
}

// Quoted returns the name of c for a message.
func (c *Column) Quoted() string { return strconv.Quote(textfile.Clip(c.Name)) }

// Argument formats text as the value of a parameter in a message. Messages are also shown with
// command-line flags, so it quotes text as a shell requires.
func Argument(text string) string {
	if text = textfile.Clip(text); text != "" && sheet.NormalizeName(text) == strings.ToLower(strings.ReplaceAll(text, "_", "")) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Describe adds the mapping of the columns and the notices about the file to out. It must be called
// after Check.
func (t *Table) Describe(out *salesapi.TableImportResult) {
	for _, c := range t.Columns {
		for _, field := range c.fields {
			out.AddColumn(c.Name, field)
		}
		if c.fields == nil && (c.Count > 0 || t.sheet.Names[c.Index] != "") {
			out.AddColumn(c.Name, "")
		}
	}
	out.Notices = append(out.Notices, t.notices...)
	for _, d := range t.rowDoubts {
		if d.hidden {
			out.Notices = append(out.Notices, api.Notice{Line: d.Line, Notice: d.Problem, Times: 1, Advice: d.Advice()})
		}
	}
}

// Note adds a notice about the whole file.
func (t *Table) Note(format string, args ...any) { t.note(0, 1, format, args...) }

func (t *Table) note(line, times int, format string, args ...any) {
	if times > 0 {
		t.notices = append(t.notices, api.Notice{Line: line, Notice: fmt.Sprintf(format, args...), Times: times})
	}
}
