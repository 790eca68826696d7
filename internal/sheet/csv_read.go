package sheet

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"turnout/internal/textfile"
)

// A CSVReader splits a CSV file into rows. Unlike encoding/csv, it bounds the size of a row.
type CSVReader struct {
	text   *textfile.Text
	record Record // reused for each row

	width       int // number of cells in the last well-formed row
	strayQuotes int // number of rows that were rejected because of a quote that isn't closed
}

// NewCSVReader returns a reader for the rows of t. It detects the separator from the first lines,
// in which known counts the column names that it recognizes.
func NewCSVReader(t *textfile.Text, known func(names []string) int) *CSVReader {
	head, _ := t.Peek(textfile.HeadSize) // the next read returns any error again
	r := &CSVReader{text: t, record: Record{Separator: detectSeparator(&textfile.Head{Data: head}, known)}}
	r.skipSepLine()
	return r
}

func (r *CSVReader) close() error { return nil }

// Read returns the next non-blank row and the line on which it starts. The row is valid until the
// next call. Syntax errors are reported by [Record.Check].
func (r *CSVReader) Read() (c *Record, line int, err error) {
	c = &r.record
	for {
		c.reset()
		line = r.text.Line
		if !r.scanUnquoted(c) {
			if err := r.scan(c); err != nil {
				return nil, 0, err
			}
		}
		if !c.isBlank() {
			if c.err == nil {
				r.width = c.Len()
			}
			return c, line, nil
		}
	}
}

// scanUnquoted is the fast path for the common case of a row that has no quotes and is already in
// the buffer. For any other row, it consumes nothing and returns false.
func (r *CSVReader) scanUnquoted(c *Record) bool {
	b, _ := r.text.Peek(r.text.Buffered()) // can't fail for buffered bytes
	end := bytes.IndexByte(b, '\n')
	if end < 0 || end > textfile.MaxLine || bytes.IndexByte(b[:end], '"') >= 0 || bytes.Count(b[:end], []byte{c.Separator}) >= maxCells {
		return false
	}
	for rest := bytes.TrimSuffix(b[:end], []byte("\r")); ; {
		i := bytes.IndexByte(rest, c.Separator)
		if i < 0 {
			c.buf = append(c.buf, rest...)
			c.endCell()
			break
		}
		c.buf = append(c.buf, rest[:i]...)
		c.endCell()
		rest = rest[i+1:]
	}
	r.text.Line++
	_, _ = r.text.Discard(end + 1) // can't fail for buffered bytes
	return true
}

// scan reads one row byte by byte, handling quotes.
func (r *CSVReader) scan(c *Record) error {
	state := atStart
	first := true
	firstLine := r.text.Line
	for {
		b, err := r.text.ReadByte()
		if errors.Is(err, io.EOF) {
			if first {
				return io.EOF
			}
			if state == inQuotes {
				c.err = errOpenQuote
			}
			c.endRecord(state)
			r.text.NoteMissingNewline(r.text.Line)
			return nil
		}
		if err != nil {
			return fmt.Errorf("read table: %w", err)
		}
		first = false
		if b == '\n' {
			if state == inQuotes && r.text.Line == firstLine && r.hasStrayQuote(c) {
				r.strayQuotes++
				state = c.fail(errStrayQuote)
			}
			r.text.Line++
			if state != inQuotes {
				c.endRecord(state)
				return nil
			}
		}
		state = c.step(state, b)
	}
}

// maxStrayQuotes bounds the time spent on looking ahead in a file that is full of unclosed quotes.
const maxStrayQuotes = 1000

// hasStrayQuote reports whether the quote that is open at the end of the first line of c is a
// mistake, as opposed to the start of a cell with several lines. That is the case if the next line
// is a row of its own, and c would otherwise be malformed.
func (r *CSVReader) hasStrayQuote(c *Record) bool {
	if r.strayQuotes == maxStrayQuotes || r.width < 2 {
		return false
	}
	next := Record{Separator: c.Separator}
	if !r.lookAhead(&next, atStart, true) || next.err != nil || next.Len() != r.width {
		return false
	}
	whole := c.clone()
	return r.lookAhead(whole, inQuotes, false) && (whole.err != nil || whole.Len() != r.width)
}

// lookAhead continues the row c in the given state, without consuming any input. If oneLine is set,
// the row ends with the line even inside quotes. The result is false after a read error.
func (r *CSVReader) lookAhead(c *Record, state cellState, oneLine bool) bool {
	var ahead []byte
	for i := 0; c.err == nil; i++ {
		if i == len(ahead) {
			var err error
			// Asking for more than is needed would move the whole buffer for each row.
			if ahead, err = r.text.Peek(max(r.text.Buffered(), i+1)); errors.Is(err, bufio.ErrBufferFull) {
				c.err = textfile.ErrLongLine
				break
			} else if err != nil && !errors.Is(err, io.EOF) {
				return false
			}
		}
		if i == len(ahead) || ahead[i] == '\n' && (oneLine || state != inQuotes) {
			if state == inQuotes {
				c.err = errOpenQuote
			}
			c.endRecord(state)
			break
		}
		state = c.step(state, ahead[i])
	}
	return true
}

// A cellState is the state of the CSV scanner within a cell.
type cellState uint8

const (
	atStart    cellState = iota // before the first byte of a cell
	inUnquoted                  // in an unquoted cell
	inQuotes                    // in a quoted cell
	atQuote                     // after a quote that either closes the cell or escapes another quote
	atCR                        // after a closing quote and a CR
	inSkipped                   // after an error, skipping to the end of the line
)

func (c *Record) endRecord(s cellState) {
	if s == inUnquoted {
		c.dropCR()
	}
	c.endCell()
}

// step processes the byte b in state s and returns the next state. The caller handles the newline
// that ends the row.
func (c *Record) step(s cellState, b byte) cellState {
	switch s {
	case atStart, inUnquoted:
		switch {
		case b == c.Separator:
			c.endCell()
			return atStart
		case b == '"' && (s == atStart || c.dropLeadingSpace()):
			return inQuotes
		}
		c.add(b)
		return inUnquoted
	case inQuotes:
		if b == '"' {
			return atQuote
		}
		c.add(b)
		return inQuotes
	case atQuote:
		switch b {
		case '"':
			c.add(b)
			return inQuotes
		case c.Separator:
			c.endCell()
			return atStart
		case '\r':
			return atCR
		case ' ':
			return atQuote
		}
		return c.fail(errAfterQuote)
	case atCR:
		return c.fail(errAfterQuote)
	}
	return inSkipped
}

func (c *Record) fail(err error) cellState {
	if c.err == nil {
		c.err = err
	}
	return inSkipped
}

// separators lists the cell separators that are detected. Spreadsheets use semicolons in locales
// with a decimal comma.
var separators = []byte(",;\t|")

// detectSeparator returns the cell separator of a file. It prefers the separator that yields a
// header row with several known names. Otherwise it picks the one that occurs in the most lines,
// outside quotes.
func detectSeparator(h *textfile.Head, known func(names []string) int) byte {
	if best, words := headerSeparator(h, known); words > 1 {
		return best
	}
	// A line that starts with # is not always a comment. It can be the header row.
	if best, words := headerSeparator(&textfile.Head{Data: bytes.ReplaceAll(h.Data, []byte("#"), nil)}, known); words > 1 {
		return best
	}
	var lines, total [256]int
	for line := range h.Lines() {
		line = quotedString.ReplaceAll(line, nil)
		for _, sep := range separators {
			n := bytes.Count(line, []byte{sep})
			lines[sep], total[sep] = lines[sep]+min(n, 1), total[sep]+n
		}
	}
	return slices.MaxFunc(separators, func(a, b byte) int { return cmp.Or(lines[a]-lines[b], total[a]-total[b]) })
}

// headerSeparator tries each separator on the first few lines of h. It returns the separator that
// yields the most known column names in one line, and the number of those names.
func headerSeparator(h *textfile.Head, known func(names []string) int) (best byte, count int) {
	best = separators[0]
	rows := 0
	for line := range h.Lines() {
		for _, sep := range separators {
			if bytes.IndexByte(line, sep) < 0 {
				continue
			}
			if n := known(splitLine(line, sep)); n > count {
				best, count = sep, n
			}
		}
		rows++
		if rows > MaxTitleRows {
			break
		}
	}
	return best, count
}

// splitLine splits a line into trimmed, unquoted cells, and drops empty cells at its end. It also
// splits inside quotes.
func splitLine(line []byte, sep byte) []string {
	cells := strings.Split(strings.TrimRight(string(line), string(sep)+" "), string(sep))
	for i := range cells {
		cells[i] = strings.Trim(textfile.Trim(cells[i]), `"`)
	}
	return cells
}

// skipSepLine consumes a first line such as "sep=;" and uses its separator. Excel understands such
// a line, but never writes it.
func (r *CSVReader) skipSepLine() {
	if line, _ := r.text.Peek(7); len(line) > 5 && bytes.EqualFold(line[:4], []byte("sep=")) {
		r.record.Separator = line[4]
		_, _, _ = r.text.ReadLine() // the next read returns any error again
	}
}

// IsCSV reports whether a file could be a table: its first line has a separator, or it has a header
// row below a title. The check is lenient so that the decoder can report errors in the header.
func IsCSV(h *textfile.Head, known func(names []string) int) bool {
	_, words := headerSeparator(h, known)
	return words > 1 || bytes.ContainsAny(h.FirstLine(), ",;\t|")
}

// HeadRows splits the lines of h into trimmed, unquoted cells, and drops empty cells at the end of
// each line. It is only suitable for format detection, because it also splits inside quotes.
func HeadRows(h *textfile.Head, known func(names []string) int) iter.Seq[[]string] {
	sep := detectSeparator(h, known)
	return func(yield func([]string) bool) {
		for line := range h.Lines() {
			if !yield(splitLine(line, sep)) {
				return
			}
		}
	}
}
