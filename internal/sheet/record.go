package sheet

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"regexp"
	"slices"
	"unicode/utf8"

	"turnout/internal/textfile"
)

// maxCells is the maximum number of cells in a row.
const maxCells = 4096

// Syntax errors in a CSV row.
var (
	errAfterQuote = errors.New("there is text after the closing quote of a cell, want a comma or the end of the line")
	errCells      = fmt.Errorf("row has more than %d cells", maxCells)
	errStrayQuote = errors.New("a quote starts a cell here and is not closed; remove it, or close it")
	errOpenQuote  = errors.New("a quote starts a cell here and is never closed, so the rest of the file is in that cell")
)

// A Record is one row of a table. It stores the cells in a single buffer, with their end offsets.
type Record struct {
	buf  []byte
	ends []int
	// properties is parallel to ends in a workbook, and empty in a CSV file.
	properties []CellProperties
	Separator  byte // cell separator of a CSV file; 0 for a workbook
	// err is the first error in the row. Once it is set, the rest of the row is discarded.
	err error
	// shared is a copy of buf that the cells' strings point into. It is empty unless share has set
	// it.
	shared string
}

// NewRecord returns a row of a comma-separated file that has the given cells.
func NewRecord(cells []string) *Record {
	c := &Record{Separator: separators[0]}
	for _, cell := range cells {
		c.buf = append(c.buf, cell...)
		c.endCell()
	}
	return c
}

func (c *Record) clone() *Record {
	return &Record{buf: slices.Clone(c.buf), ends: slices.Clone(c.ends), properties: slices.Clone(c.properties), Separator: c.Separator, err: c.err}
}

func (c *Record) reset() {
	*c = Record{buf: c.buf[:0], ends: c.ends[:0], properties: c.properties[:0], Separator: c.Separator}
}

// IsMalformed reports whether the row has a syntax error.
func (c *Record) IsMalformed() bool { return c.err != nil }

// Check returns the row's syntax error, or an error if the row is not valid UTF-8.
func (c *Record) Check() error {
	if c.err == nil && !utf8.Valid(c.buf) {
		return textfile.ErrInvalidUTF8
	}
	return c.err
}

func (c *Record) add(b byte) {
	if c.err != nil {
		return
	}
	if len(c.buf) == textfile.MaxLine {
		c.err = textfile.ErrLongLine
		return
	}
	c.buf = append(c.buf, b)
}

func (c *Record) endCell() {
	if len(c.ends) == maxCells { // MaxLine doesn't limit empty cells, which take no bytes
		c.err = errCells
	}
	if c.err == nil {
		c.ends = append(c.ends, len(c.buf))
	}
}

// addCell appends a cell of a workbook.
func (c *Record) addCell(text []byte, p CellProperties) {
	if c.err == nil && len(c.buf)+len(text) > textfile.MaxLine {
		c.err = textfile.ErrLongLine
	}
	if c.err == nil {
		c.buf = append(c.buf, text...)
	}
	c.endCell()
	if c.err == nil {
		c.properties = append(c.properties, p)
	}
}

// padTo appends empty cells to a row of a workbook until it has n cells.
func (c *Record) padTo(n int) {
	for c.Len() < n && c.err == nil {
		c.addCell(nil, CellProperties{})
	}
}

// dropLeadingSpace reports whether the current cell holds only spaces and tabs so far, and if so
// discards them.
func (c *Record) dropLeadingSpace() bool {
	start := c.start(len(c.ends))
	if len(bytes.TrimLeft(c.buf[start:], " \t")) > 0 {
		return false
	}
	c.buf = c.buf[:start]
	return true
}

// dropCR removes the CR of a CRLF line ending from the current cell.
func (c *Record) dropCR() {
	start := c.start(len(c.ends))
	if n := len(c.buf); n > start && c.buf[n-1] == '\r' {
		c.buf = c.buf[:n-1]
	}
}

// Len returns the number of cells.
func (c *Record) Len() int { return len(c.ends) }

// Size returns the number of bytes in the cells.
func (c *Record) Size() int { return len(c.buf) }

func (c *Record) cell(i int) string {
	if c.shared != "" {
		return c.shared[c.start(i):c.ends[i]]
	}
	return string(c.buf[c.start(i):c.ends[i]])
}

var rowSeed = maphash.MakeSeed()

// Hash returns a hash of the row's contents and cell boundaries.
func (c *Record) Hash() uint64 {
	sum := maphash.Bytes(rowSeed, c.buf)
	for _, end := range c.ends {
		sum = (sum ^ uint64(end)) * 0x9e3779b97f4a7c15
	}
	return sum
}

// share copies a short row into one string, so that its cells can be returned as substrings without
// an allocation each. Long rows aren't shared, because a stored cell would keep the whole row in
// memory.
func (c *Record) share() {
	if c.shared == "" && len(c.buf) < maxSharedLen {
		c.shared = string(c.buf)
	}
}

// maxSharedLen is about the size in bytes of a stored object without its strings.
const maxSharedLen = 400

// Strings returns all cells, without surrounding whitespace.
func (c *Record) Strings() []string {
	texts := make([]string, c.Len())
	for i := range texts {
		texts[i] = c.Field(i)
	}
	return texts
}

// Field returns cell i without surrounding whitespace, or "" if the row has no such cell.
func (c *Record) Field(i int) string {
	if i >= c.Len() {
		return ""
	}
	c.share()
	return textfile.Trim(c.cell(i))
}

// Cell returns cell i, which must exist.
func (c *Record) Cell(i int) Cell {
	var cell Cell
	c.LoadCell(&cell, i, nil)
	return cell
}

// LoadCell sets cell to cell i, which must exist. The argument guarded is passed to [Unguard].
func (c *Record) LoadCell(cell *Cell, i int, guarded func(text string) bool) {
	c.share()
	cell.Text, cell.Literal = Unguard(c.cell(i), guarded)
	if len(c.properties) > 0 {
		cell.CellProperties = c.properties[i]
		return
	}
	cell.CellProperties = CellProperties{}
	if cell.Text != "" && !cell.Literal && (cell.Text[0] == '=' || cell.Text[0] == '#') {
		cell.parseFormula()
	}
}

var (
	// quotedText matches a formula such as ="007", with which CSV files keep text from being
	// converted.
	quotedText = regexp.MustCompile(`^="([^"]*)"$`)
	errorValue = regexp.MustCompile(`^(?:#(?:DIV/0|REF|VALUE|NUM|NULL|SPILL|ERROR|WERT|BEZUG|VALEUR)!|#N/A|#NV|#NAME\?|#{5,})$`)
)

// parseFormula interprets the formulas and error values that spreadsheets leave in CSV files.
func (c *Cell) parseFormula() {
	if m := quotedText.FindStringSubmatch(c.Text); m != nil {
		c.Text, c.Literal = textfile.Trim(m[1]), true
	} else if errorValue.MatchString(c.Text) {
		c.Err = fmt.Errorf("a cell has the error %q", textfile.Clip(c.Text))
	} else if f := parseLinkFormula(c.Text[1:], 0, 0); f != nil {
		c.url, _ = f.evaluate(&Record{})
	}
}

// IsEmpty reports whether cell i, which must exist, has no bytes.
func (c *Record) IsEmpty(i int) bool { return c.start(i) == c.ends[i] }

// start returns the offset of cell i in c.buf.
func (c *Record) start(i int) int {
	if i == 0 {
		return 0
	}
	return c.ends[i-1]
}

// isBlank reports whether the row has no content. Besides empty lines, that covers rows of empty
// cells, and the rulers and code fences of Markdown tables.
func (c *Record) isBlank() bool {
	return c.err == nil && (len(c.buf) == 0 || (c.buf[0] <= ' ' || c.buf[0] == '-' || c.buf[0] == '`' || c.buf[0] == ':') && len(bytes.Trim(c.buf, " \t\r\n-`:")) == 0)
}
