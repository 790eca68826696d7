package moneytable

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"turnout/internal/advice"
	"turnout/internal/textfile"
)

// A doubt is a reason to refuse a file. Its message lists the likeliest remedy first. The checks
// continue as if the user had chosen that remedy, so that one refusal has all that needs an answer.

// maxDoubts is the maximum number of doubts about a file, and also about its rows, that are reported.
const maxDoubts = 20

// Doubt records a problem with the table's columns.
func (t *Table) Doubt(problem error) { t.doubtAt(t.sheet.Line, problem) }

func (t *Table) doubtAt(line int, problem error) {
	if len(t.doubts) < maxDoubts {
		t.doubts = append(t.doubts, textfile.NewFormatError(line, problem))
	}
}

// DoubtMissing records that a column is missing. The problem is followed by the parameter that names
// a column for the field, and by the names of the unused columns.
func (t *Table) DoubtMissing(problem *advice.Message, field string) {
	const maxNames = 30
	var names []string
	for _, c := range t.Columns {
		if c.fields == nil && len(names) < maxNames {
			names = append(names, c.Quoted())
		}
	}
	switch {
	case t.sheet.Unnamed:
		problem.InText("; the table has no column names, so give its position, counting from 1: column=%s='#N'", field)
	case len(names) > 0 && !t.lacksColumn:
		problem.InText("; if it has another name, set column=%s=NAME (unused columns: %s)", field, strings.Join(names, ", "))
	default:
		problem.InText("; if it has another name, set column=%s=NAME", field)
	}
	t.lacksColumn = true
	t.Doubt(problem.WithCode(advice.MissingColumn).Offer(advice.Column(field, "")))
}

// DoubtSkipped records that the values of an unused column look like the named field. If likely is
// set, the column is used from then on.
func (t *Table) DoubtSkipped(c *Column, looksLike, field string, likely bool) {
	m := advice.Newf("the column %s would be skipped, but its values look like %s, such as %s", c.Quoted(), looksLike, c.Examples())
	use, skip := advice.Column(field, c.Name), advice.Set("skip_column", c.Name)
	c.Explicit = true
	if likely {
		t.Doubt(m.InText("; to use it, set column=%s=%s, or else skip_column=%[2]s", field, Argument(c.Name)).Offer(use, skip))
		t.replace(c, field)
	} else {
		t.Doubt(m.InText("; set skip_column=%[2]s, or to use it, column=%[1]s=%[2]s", field, Argument(c.Name)).Offer(skip, use))
	}
}

// replace makes c the only column of the named field.
func (t *Table) replace(c *Column, field string) {
	for _, old := range t.All(field) {
		t.Skip(old)
	}
	t.Use(c, field)
}

// A rowDoubt is an error in a row that a parameter can resolve.
type rowDoubt struct {
	*textfile.FormatError
	remedy advice.Choice
	hidden bool // the row was rejected for another error
}

// RowError returns the first of the errors in a row that is not nil. It remembers one error for each
// remedy, to report them together with the doubts about the file.
func (t *Table) RowError(line int, errs ...error) (first error) {
	for _, err := range errs {
		if err == nil {
			continue
		}
		if m, ok := errors.AsType[*advice.Message](err); ok && len(m.Choices) > 0 && len(t.rowDoubts) < maxDoubts &&
			!slices.ContainsFunc(t.rowDoubts, func(d rowDoubt) bool { return d.remedy == m.Choices[0] }) {
			t.rowDoubts = append(t.rowDoubts, rowDoubt{textfile.NewFormatError(line, err), m.Choices[0], first != nil})
		}
		first = cmp.Or(first, err)
	}
	return first
}

// Refusal returns a [*textfile.FormatError] with all doubts about the file, or nil if there are none.
// The argument is the error that ended the checks, if any.
func (t *Table) Refusal(err error) error {
	doubts := slices.Clone(t.doubts)
	if last, ok := errors.AsType[*textfile.FormatError](err); ok {
		doubts = append(doubts, last)
	} else if err != nil || len(doubts) == 0 {
		return err
	}
	first := *doubts[0]
	first.Others = doubts[1:]
	for _, d := range t.rowDoubts {
		first.Others = append(first.Others, d.FormatError)
	}
	for _, c := range t.Columns {
		first.Header = append(first.Header, c.Name)
	}
	return &first
}
