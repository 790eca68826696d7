package sheet

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"time"

	"turnout/internal/textfile"
)

// A sheetCursor is the position of an xlsxReader in its current sheet.
type sheetCursor struct {
	xml  *xmlScanner
	row  int
	done bool
	cell rawCell
	// size counts what has been returned, which merged ranges and hyperlinks can make much larger
	// than the sheet.
	size tableSize

	nextMerge, nextHyperlink int            // indexes of the first ranges that haven't started
	columns                  []columnRanges // the ranges that started last in each column

	sharedLinks map[string]*linkFormula // HYPERLINK formulas that several cells share, by index
	rowLinks    []*linkFormula          // HYPERLINK formulas in the current row
	unmerged    Record                  // scratch space for fillMerged
}

// columnRanges holds the merged range and the hyperlink that apply to a column.
type columnRanges struct {
	mergedUntil int // last row of the merged range
	text        string
	properties  CellProperties
	hyperlink   *hyperlink
}

// A rawCell is a cell as it is stored in a sheet.
type rawCell struct {
	cellContent
	column, style int
	kind          storedKind
}

// A storedKind is the type of the value that a sheet stores for a cell.
type storedKind uint8

const (
	storedNumber storedKind = iota
	sharedString
	storedText
	storedBool
	storedError
)

// read reads the cell whose start tag s has just read. Unless the tag specifies a column, the cell
// follows the previous one.
func (c *rawCell) read(s *xmlScanner) error {
	c.column++
	c.style = 0
	c.kind = storedNumber
	for name, value, rest := nextAttribute(s.attrs); name != nil; name, value, rest = nextAttribute(rest) {
		switch string(name) {
		case "r":
			column, _ := parseReference(value)
			c.column = max(c.column, column)
		case "s":
			c.style = atoi(value)
		case "t":
			switch string(value) {
			case "n":
			case "s":
				c.kind = sharedString
			case "b":
				c.kind = storedBool
			case "e":
				c.kind = storedError
			default:
				c.kind = storedText
			}
		}
	}
	return c.cellContent.read(s, "c")
}

func (c *rawCell) isEmpty() bool { return len(c.value) == 0 && !c.hasFormula }

// Read implements [rowReader].
func (x *xlsxReader) Read() (*Record, int, error) {
	for !x.cursor.done {
		if err := x.readRow(); err != nil {
			return nil, 0, damaged(err, max(x.cursor.row, 1))
		}
		if !x.cursor.done && !x.record.isBlank() {
			return &x.record, x.cursor.row, x.finishRow()
		}
	}
	return nil, 0, io.EOF
}

func (x *xlsxReader) readRow() error {
	at := &x.cursor
	x.record.reset()
	at.rowLinks, at.cell.column = at.rowLinks[:0], -1
	for {
		token, err := at.xml.next()
		switch {
		case err != nil:
			return unexpectedEOF(err)
		case token == xmlStart && at.xml.is("c"):
			if err := x.readCell(); err != nil {
				return err
			}
		case token == xmlStart && at.xml.is("row"):
			at.row++
			if n := atoi([]byte(at.xml.attribute("r"))); n > 0 {
				at.row = n
			}
		case token == xmlEnd && (at.xml.is("row") || at.xml.is("sheetData")):
			at.done = at.xml.is("sheetData")
			return nil
		}
	}
}

// readCell appends the next cell to the current row. Workbooks omit empty cells, so it first pads
// the row up to the cell's column.
func (x *xlsxReader) readCell() (err error) {
	cell, c := &x.cursor.cell, &x.record
	if err := cell.read(x.cursor.xml); err != nil || cell.isEmpty() || c.err != nil {
		return err
	}
	c.padTo(cell.column)
	var p CellProperties
	text := cell.value
	link := x.linkFormula(cell)
	switch {
	case x.lacksValue(cell):
		text = append([]byte("="), cell.formula...)
		p.Err = fmt.Errorf("the cell %q has a formula without a stored value; open the file in a spreadsheet, recalculate it and save it", x.cellName(cell.column))
	case len(text) == 0:
	case cell.kind == sharedString:
		if text, err = x.strings.get(atoi(text)); err != nil {
			return err
		}
	case cell.kind == storedBool:
		text = strconv.AppendBool(text[:0], string(text) == "1")
	case cell.kind == storedError:
		p.Err = fmt.Errorf("the cell %q has the error %q", x.cellName(cell.column), textfile.Clip(string(text)))
	case cell.kind == storedNumber:
		text = x.formatNumber(cell, &p)
	}
	c.addCell(text, p)
	if link != nil && c.err == nil {
		x.cursor.rowLinks = append(x.cursor.rowLinks, link)
	}
	return nil
}

// lacksValue reports whether cell has a formula that has never been calculated.
func (x *xlsxReader) lacksValue(cell *rawCell) bool {
	switch {
	case !cell.hasFormula:
		return false
	case len(cell.value) == 0:
		return cell.kind != storedText || !cell.hasValue
	}
	return x.uncalculated && cell.kind == storedNumber && string(cell.value) == "0"
}

// formatNumber returns the text of a numeric cell, and sets its type and format in p.
func (x *xlsxReader) formatNumber(cell *rawCell, p *CellProperties) []byte {
	n, err := strconv.ParseFloat(string(cell.value), 64)
	if err != nil {
		return cell.value
	}
	p.Type = NumberCell
	if cell.style >= 0 && cell.style < len(x.formats) {
		p.format = x.formats[cell.style]
	}
	switch {
	case p.format != nil && p.format.date:
		p.Type = TimeCell
		return append(cell.value[:0], x.formatDate(n)...)
	case math.Abs(n) >= 1e15:
		// The number has lost digits. Format it so that roundedNumber detects it.
		return strconv.AppendFloat(cell.value[:0], n, 'E', -1, 64)
	}
	return strconv.AppendFloat(cell.value[:0], n, 'f', -1, 64)
}

// formatDate formats a serial date as a date, a time of day, or both.
func (x *xlsxReader) formatDate(days float64) string {
	t, day := spreadsheetTime(x.epoch, days)
	switch {
	case day:
		return t.Format(time.DateOnly)
	case days > 0 && days < 1:
		return t.Format(time.TimeOnly)
	}
	return t.Format(time.DateTime)
}

// cellName returns the reference of a cell in the current row, such as "AB7".
func (x *xlsxReader) cellName(column int) string {
	name := strconv.Itoa(x.cursor.row)
	for n := column + 1; n > 0; n = (n - 1) / 26 {
		name = string(rune('A'+(n-1)%26)) + name
	}
	return name
}

// finishRow applies the hyperlinks and merged ranges to the current row.
func (x *xlsxReader) finishRow() error {
	at, c := &x.cursor, &x.record
	if c.err != nil {
		return nil
	}
	for _, f := range at.rowLinks {
		p := &c.properties[f.column]
		url, ok := f.evaluate(c)
		switch {
		case ok:
			p.url, p.urlErr = url, nil
		case f.showsURL && p.Err == nil:
		default:
			p.urlErr = fmt.Errorf("the cell %q calculates its hyperlink, and the file doesn't store the result; put the address into a column of its own", x.cellName(f.column))
		}
		at.size.text += int64(len(url))
	}
	if len(x.layout.merges)+len(x.layout.hyperlinks) > 0 {
		if at.columns == nil {
			at.columns = make([]columnRanges, x.layout.width)
		}
		if err := x.applyHyperlinks(); err != nil {
			return err
		}
		x.fillMerged()
	}
	at.size.cells += int64(max(c.Len(), len(at.columns)))
	at.size.text += int64(len(c.buf))
	return at.size.check(x.size)
}

func (x *xlsxReader) applyHyperlinks() (err error) {
	at := &x.cursor
	c := &x.record
	list := x.layout.hyperlinks
	for ; at.nextHyperlink < len(list) && int(list[at.nextHyperlink].top) <= at.row; at.nextHyperlink++ {
		h := &list[at.nextHyperlink]
		for i := int(h.left); i <= int(h.right) && i < len(at.columns); i++ {
			at.columns[i].hyperlink = h
		}
	}
	for i := range min(c.Len(), len(at.columns)) {
		if h := at.columns[i].hyperlink; h != nil && at.row <= int(h.bottom) && !c.IsEmpty(i) && c.properties[i].url == "" {
			if c.properties[i].url, err = x.layout.url(h); err != nil {
				return err
			}
			at.size.text += int64(len(c.properties[i].url))
			if at.size.check(x.size) != nil {
				break // finishRow reports it
			}
		}
	}
	return nil
}

// fillMerged repeats the value of a merged range in each of its rows, in its first column.
func (x *xlsxReader) fillMerged() {
	at := &x.cursor
	c := &x.record
	list := x.layout.merges
	from := &at.unmerged
	*from, *c = *c, *from
	c.reset()
	for i, column := range at.columns {
		switch {
		case i < from.Len() && !from.IsEmpty(i):
			c.padTo(i)
			c.addCell(from.buf[from.start(i):from.ends[i]], from.properties[i])
		case at.row <= column.mergedUntil:
			c.padTo(i)
			c.addCell([]byte(column.text), column.properties)
		}
	}
	for ; at.nextMerge < len(list) && int(list[at.nextMerge].top) <= at.row; at.nextMerge++ {
		if m, i := list[at.nextMerge], int(list[at.nextMerge].left); int(m.top) == at.row && i < c.Len() {
			column := &at.columns[i]
			column.mergedUntil = int(m.bottom)
			column.text = c.cell(i)
			column.properties = c.properties[i]
			column.properties.Merged = true
		}
	}
}
