package sheet

import (
	"cmp"
	"errors"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"turnout/internal/textfile"
)

// MaxTitleRows is the maximum number of non-blank rows above the header row.
const MaxTitleRows = 20

// A HeaderFunc judges whether a row is the header row of a table. It returns the number of names
// that it recognizes, and whether they are all that the table needs.
type HeaderFunc func(names []string) (known int, complete bool)

// A Header is the header row of a table.
type Header struct {
	Names  []string
	Line   int
	Titles []string // the non-empty cells above the header row
	// Unnamed is set if the table has no header row. Names are then empty, and Line is that of the
	// first row of data.
	Unnamed bool

	sheet int
	skip  int // number of rows above the data
	hash  uint64
}

// Position returns the name by which users refer to the column with index i, such as "#1".
func Position(i int) string { return "#" + strconv.Itoa(i+1) }

// A candidate is a row that may be the header row.
type candidate struct {
	Header
	known     int // number of names that are recognized by their text, not by their position
	texts     int // number of other cells than values
	hasValues bool
}

// compare returns a positive number if c is more likely to be the header row than other. A header
// row has several cells and no values. Of such rows, the one with the most known names is the best,
// and then the widest.
func (c *candidate) compare(other *candidate) int {
	if c.isPlausible() != other.isPlausible() {
		if c.isPlausible() {
			return 1
		}
		return -1
	}
	return cmp.Or(c.known-other.known, c.texts-other.texts)
}

func (c *candidate) isPlausible() bool { return c.texts > 1 && !c.hasValues }

// FindHeader sets t.Header, and positions t at the first row below it. See [Open].
func (t *Table) FindHeader(match HeaderFunc) error {
	workbook, _ := t.rows.(*xlsxReader)
	var best, data *candidate // data is the first row that has values
	var malformed error
	for sheet := 0; sheet == 0 || workbook != nil && sheet < len(workbook.sheets); sheet++ {
		if sheet > 0 {
			t.ahead = nil
			if err := workbook.openSheet(sheet); err != nil {
				return err
			}
		}
		var titles []string
		for i := range MaxTitleRows + 1 {
			row := t.peek(i)
			if errors.Is(row.err, io.EOF) {
				break
			}
			if row.err != nil {
				return row.err
			}
			if err := row.record.err; err != nil {
				if malformed == nil && data == nil {
					malformed = &textfile.FormatError{Line: row.line, Problem: "header row: " + err.Error()}
				}
				continue
			}
			c, complete := newCandidate(row.record, match)
			c.Line = row.line
			c.Titles = titles
			c.sheet = sheet
			c.skip = i + 1
			if data == nil && c.hasValues && c.known < 2 && len(c.Names) > 1 {
				data = c
			}
			// Any row is complete if the user has given the positions of the columns.
			if complete && (c.known > 1 || !c.hasValues && (c.known > 0 || !data.precedes(c))) {
				return t.useHeader(c.Header)
			}
			if best == nil || c.compare(best) > 0 {
				best = c
			}
			titles = append(titles, slices.DeleteFunc(slices.Clone(c.Names), func(s string) bool { return s == "" })...)
		}
	}
	switch {
	case malformed != nil && (best == nil || best.known == 0):
		return malformed
	case best == nil:
		return &textfile.FormatError{Line: 1, Problem: "the file is empty, want a row of column names"}
	case data != nil && (!best.isPlausible() && best.known < 2 || best.known == 0 && data.precedes(best)):
		return t.useNoHeader(data.Header)
	}
	return t.useHeader(best.Header)
}

// newCandidate describes the row c, and reports whether match considers it complete.
func newCandidate(row *Record, match HeaderFunc) (c *candidate, complete bool) {
	c = &candidate{Header: Header{Names: row.Strings(), hash: row.Hash()}}
	c.known, complete = match(c.Names)
	byPosition, _ := match(make([]string, len(c.Names)))
	c.known -= byPosition
	if !complete && row.StartsComment() {
		return c, false
	}
	for i := range row.Len() {
		if cell := row.Cell(i); cell.isValue() {
			c.hasValues = true
		} else if cell.Text != "" {
			c.texts++
		}
	}
	return c, complete
}

// StartsComment reports whether the row is "#" or begins with "# ", as comments in hand-written files do.
func (c *Record) StartsComment() bool {
	return c.Len() > 0 && !c.IsMalformed() && (strings.HasPrefix(c.Field(0), "# ") || c.Len() == 1 && c.Field(0) == "#")
}

// precedes reports whether the row of data c, which may be nil, starts a table that includes other.
func (c *candidate) precedes(other *candidate) bool {
	return c != nil && c.sheet == other.sheet && c.skip < other.skip && len(c.Names) >= len(other.Names)
}

// isValue reports whether c holds a number, a date or an address, which a column name doesn't.
func (c *Cell) isValue() bool {
	if _, ok := c.Amount(); ok || c.HasHyperlink() || c.Type == TimeCell || IsAddress(c.Text) || emailAddress.MatchString(c.Text) {
		return true
	}
	_, err := ParseDay(c.Text, DayFirst)
	return err == nil
}

var address = regexp.MustCompile(`(?i)^(?:[a-z][a-z0-9+.-]*://|www\.\w|/(?:$|[^\s/])|[\w.-]+\.[a-z]{2,}/|[\w.-]+\.(?:com|net|org|io)$)`)

var emailAddress = regexp.MustCompile(`^\S+@\S+\.\w+$`)

// IsAddress reports whether text looks like a URL, with or without a scheme, or like a path.
func IsAddress(text string) bool { return strings.ContainsAny(text, "./") && address.MatchString(text) }

// useHeader makes h the header, and positions t below it.
func (t *Table) useHeader(h Header) error {
	t.Header = h
	if x, ok := t.rows.(*xlsxReader); ok && x.sheetIndex != h.sheet {
		return t.Rewind()
	}
	t.ahead = t.ahead[h.skip:]
	return nil
}

// useNoHeader makes the row h the first row of a table that has no header row.
func (t *Table) useNoHeader(h Header) error {
	h.Unnamed = true
	h.skip--
	h.hash = 0
	if err := t.useHeader(h); err != nil {
		return err
	}
	// The median isn't affected by a row that has a stray separator.
	var widths []int
	for _, row := range t.Preview() {
		widths = append(widths, row.Len())
	}
	slices.Sort(widths)
	width := widths[(len(widths)-1)/2]
	if x, ok := t.rows.(*xlsxReader); ok {
		width = max(width, x.layout.width)
	}
	t.Names = make([]string, width)
	return nil
}

// An aheadRow is the result of reading a row before it is needed.
type aheadRow struct {
	record *Record
	line   int
	err    error
}

// peek returns the row that follows the next i rows, or the error that precedes it.
func (t *Table) peek(i int) aheadRow {
	for n := len(t.ahead); n <= i && (n == 0 || t.ahead[n-1].err == nil); n++ {
		c, line, err := t.rows.Read()
		if err == nil {
			c = c.clone()
		}
		t.ahead = append(t.ahead, aheadRow{c, line, err})
	}
	return t.ahead[min(i, len(t.ahead)-1)]
}

// read is like [rowReader.Read], but first returns the rows that peek has read.
func (t *Table) read() (*Record, int, error) {
	if len(t.ahead) == 0 {
		return t.rows.Read()
	}
	row := t.ahead[0]
	t.ahead = t.ahead[1:]
	return row.record, row.line, row.err
}

// Preview returns the well-formed rows among the next few, without consuming them.
func (t *Table) Preview() (rows []*Record) {
	for i := 0; i < MaxTitleRows && t.peek(i).err == nil; i++ {
		if c := t.peek(i).record; c.err == nil {
			rows = append(rows, c)
		}
	}
	return rows
}
