package sheet

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"turnout/internal/textfile"
)

// A Source is an uploaded CSV file or workbook.
type Source struct {
	Body  io.Reader
	Spool func() (textfile.Spool, error) // creates a temporary file
}

// A rowReader reads the rows of a CSV file or workbook.
type rowReader interface {
	// Read returns the next non-blank row and its line or row number. The row is valid until the
	// next call. Errors within the row are reported by Record.Check.
	Read() (*Record, int, error)
	close() error
}

// A Table reads the rows below the header row of a CSV file or workbook.
type Table struct {
	rows rowReader
	text *textfile.Text // receives notices
	Header
	ahead []aheadRow // rows that have been read from rows, but not returned yet

	// file holds a CSV file that can be read again. It is nil for a workbook and for a stream.
	file textfile.Spool
	size tableSize
	row  Row // reused by Next
}

// A Row is one row of a [Table].
type Row struct {
	Line int
	// Cells has one element per column. Cells missing from a short row are empty.
	Cells []Cell
	Hash  uint64 // of all cells; differs between processes
	Err   error  // non-nil if the row is malformed
}

// Open copies src to a temporary file, checks its size and finds its header row. That is the first
// row that match considers complete, in any visible sheet, or else the row that looks most like a
// header row. If none does, the table starts at the first row with values; see [Header.Unnamed].
//
// The error is a [*textfile.FormatError] or a read error. The caller must close the Table.
func Open(src Source, match HeaderFunc) (_ *Table, err error) {
	t := &Table{text: new(textfile.Text)}
	defer func() {
		if err != nil {
			err = errors.Join(err, t.Close())
		}
	}()
	if body := textfile.Buffer(src.Body); IsZip(body) {
		x, err := openXLSX(body, src.Spool)
		if err != nil {
			return nil, err
		}
		t.rows = x
	} else {
		if err := t.spoolCSV(body, src.Spool); err != nil {
			return nil, err
		}
		if err := t.openCSV(func(names []string) int { known, _ := match(names); return known }); err != nil {
			return nil, err
		}
	}
	if err := t.FindHeader(match); err != nil {
		return nil, err
	}
	if x, ok := t.rows.(*xlsxReader); ok {
		// A workbook has no separators to misplace, so cells beyond the header row are unnamed columns.
		t.Names = append(t.Names, make([]string, max(x.layout.width-len(t.Names), 0))...)
		t.size.rows = x.layout.size.rows
	}
	t.NoteSheets()
	if t.size.rows*int64(len(t.Names)) > maxTableCells {
		return nil, errManyCells
	}
	t.row.Cells = make([]Cell, len(t.Names))
	return t, nil
}

// StreamCSV returns a Table that reads the CSV file text once, without a temporary file or limits.
// The argument known is passed to [NewCSVReader]. The caller must call [Table.FindHeader] and then
// [Table.NextRecord].
func StreamCSV(text *textfile.Text, known func(names []string) int) *Table {
	return &Table{rows: NewCSVReader(text, known), text: text}
}

// StreamXLSX is like [StreamCSV] for a workbook, which it copies to a temporary file. Notices are
// added to text. The caller must close the Table.
func StreamXLSX(src Source, text *textfile.Text) (*Table, error) {
	rows, err := openXLSX(src.Body, src.Spool)
	if err != nil {
		return nil, err
	}
	return &Table{rows: rows, text: text}, nil
}

// NoteSheets adds a notice that says which sheet is read, if the file has several.
func (t *Table) NoteSheets() {
	if x, ok := t.rows.(*xlsxReader); ok {
		x.noteSheets(t.text)
	}
}

func (t *Table) spoolCSV(body io.Reader, spool func() (textfile.Spool, error)) error {
	file, err := spool()
	if err != nil {
		return err
	}
	counter := &csvCounter{dst: file}
	_, err = io.Copy(counter, body)
	t.file, t.size = file, counter.size
	return err
}

// openCSV positions t at the start of its CSV file.
func (t *Table) openCSV(known func(names []string) int) error {
	text, _, err := textfile.NewText(textfile.Buffer(io.NewSectionReader(t.file, 0, t.size.text)))
	if err == nil {
		t.text, t.rows = text, NewCSVReader(text, known)
	}
	return err
}

// Rewind positions t at the first row below the header row.
func (t *Table) Rewind() (err error) {
	switch r := t.rows.(type) {
	case *xlsxReader:
		err = r.openSheet(t.sheet)
	case *CSVReader:
		if err = t.openCSV(func([]string) int { return 0 }); err == nil {
			t.rows.(*CSVReader).record.Separator = r.record.Separator
		}
	}
	t.ahead = nil
	for i := 0; err == nil && i < t.skip; i++ {
		_, _, err = t.rows.Read()
	}
	return err
}

// Separator returns the cell separator of a CSV file, or 0 for a workbook.
func (t *Table) Separator() byte {
	if r, ok := t.rows.(*CSVReader); ok {
		return r.record.Separator
	}
	return 0
}

// NextRecord returns the next row and its hash. It skips copies of the header row, which result
// from joining files.
func (t *Table) NextRecord() (c *Record, line int, hash uint64, err error) {
	for {
		if c, line, err = t.read(); err != nil {
			return nil, 0, 0, err
		}
		if hash = c.Hash(); hash != t.hash || c.err != nil {
			return c, line, hash, nil
		}
	}
}

// CheckWidth returns an error if a row of a CSV file has text beyond the header row's n columns.
func (c *Record) CheckWidth(n int) error {
	for i := n; i < c.Len() && c.Separator != 0; i++ {
		if c.Field(i) != "" {
			return fmt.Errorf("the row has %d cells, but the header row has %d; quote cells that contain a separator", c.Len(), n)
		}
	}
	return nil
}

// Next returns the next non-blank row, or [io.EOF] after the last one. The row is valid until the
// next call, but the strings in it remain valid.
func (t *Table) Next() (*Row, error) {
	c, line, hash, err := t.NextRecord()
	if err != nil {
		return nil, err
	}
	r := &t.row
	r.Line = line
	r.Hash = hash
	r.Err = cmp.Or(c.Check(), c.CheckWidth(len(r.Cells)))
	clear(r.Cells)
	for i := range min(c.Len(), len(r.Cells)) {
		c.LoadCell(&r.Cells[i], i, nil)
	}
	return r, nil
}

// Notices returns the notices for the part of the file that has been read since the last call to
// Rewind.
func (t *Table) Notices() []textfile.Notice { return slices.Clone(t.text.Notices) }

// Close removes the temporary files.
func (t *Table) Close() (err error) {
	if t.rows != nil {
		err = t.rows.close()
	}
	if t.file != nil {
		err = errors.Join(err, t.file.Close())
		t.file = nil
	}
	return err
}
