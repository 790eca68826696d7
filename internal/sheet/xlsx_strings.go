package sheet

import (
	"bufio"
	"bytes"
	"regexp"
	"strconv"

	"turnout/internal/textfile"
)

// A stringTable is an append-only list of strings, such as the shared strings that a workbook's
// cells refer to by index. The first strings, which tend to be used most, are kept in memory, and
// the others in a temporary file.
type stringTable struct {
	spool func() (textfile.Spool, error)
	ends  []uint32 // end offset of each string in the concatenation of head and file
	head  []byte

	file     textfile.Spool // nil until head is full
	out      *bufio.Writer
	window   []byte // the bytes that were last read from file
	windowAt int    // offset of window in file
}

const (
	stringsInMemory  = 2 << 20 // maximum size of stringTable.head, in bytes
	stringWindowSize = 4 << 10
)

var errNoString = &textfile.FormatError{Line: 1, Problem: "the spreadsheet is damaged: a cell has no text"}

func (t *stringTable) add(text []byte) (err error) {
	if len(t.ends) == maxStrings {
		return errTooLarge
	}
	t.ends = append(t.ends, uint32(t.start(len(t.ends))+len(text))) // maxUnpackedSize prevents overflow
	if t.file == nil && len(t.head)+len(text) <= stringsInMemory {
		t.head = append(t.head, text...)
		return nil
	}
	if t.file == nil {
		file, err := t.spool()
		if err != nil {
			return err
		}
		t.file, t.out = file, bufio.NewWriterSize(file, 64<<10)
	}
	_, err = t.out.Write(text)
	return err
}

func (t *stringTable) start(i int) int {
	if i == 0 {
		return 0
	}
	return int(t.ends[i-1])
}

// size returns the length of string i.
func (t *stringTable) size(i int) (int, error) {
	if i < 0 || i >= len(t.ends) {
		return 0, errNoString
	}
	return int(t.ends[i]) - t.start(i), nil
}

// get returns string i. The result is valid until the next call.
func (t *stringTable) get(i int) ([]byte, error) {
	size, err := t.size(i)
	if size == 0 {
		return nil, err
	}
	start := t.start(i)
	if start < len(t.head) {
		return t.head[start : start+size], nil
	}
	if start -= len(t.head); start < t.windowAt || start+size > t.windowAt+len(t.window) {
		if err := t.out.Flush(); err != nil {
			return nil, err
		}
		want := max(size, stringWindowSize)
		if cap(t.window) < want {
			t.window = make([]byte, want)
		}
		n, err := t.file.ReadAt(t.window[:want], int64(start))
		t.window, t.windowAt = t.window[:n], start
		if n < size {
			return nil, unexpectedEOF(err)
		}
	}
	return t.window[start-t.windowAt:][:size], nil
}

func (t *stringTable) close() error {
	file := t.file
	*t = (stringTable{spool: t.spool})
	if file == nil {
		return nil
	}
	return file.Close()
}

func (x *xlsxReader) readStrings() error {
	var item cellContent
	return x.eachElement("xl/sharedStrings.xml", func(s *xmlScanner) error {
		if !s.is("si") {
			return nil
		}
		if err := item.read(s, "si"); err != nil {
			return err
		}
		return x.strings.add(item.value)
	})
}

// A cellContent holds the children of a cell or of a shared string.
type cellContent struct {
	value      []byte
	formula    []byte
	hasValue   bool // there is a value element, which may be empty
	hasFormula bool
	sharedAs   string // index of the shared formula that the cell defines or uses, if any
}

// read reads to the end of the current element, which has the given name. It skips phonetic runs
// (<rPh>).
func (c *cellContent) read(s *xmlScanner, name string) error {
	*c = cellContent{value: c.value[:0], formula: c.formula[:0]}
	var into *[]byte
	phonetic := false
	for {
		token, err := s.next()
		if err != nil {
			return unexpectedEOF(err)
		}
		switch {
		case token == xmlText:
			if into == nil {
				continue
			}
			if *into = append(*into, s.text...); len(*into) > textfile.MaxLine {
				return errLongCell
			}
		case s.is("rPh"):
			into, phonetic = nil, token == xmlStart
		case token == xmlEnd:
			into = nil
			if s.is(name) {
				c.value = unescapeXLSX(c.value)
				return nil
			}
		case (s.is("v") || s.is("t")) && !phonetic:
			into, c.hasValue = &c.value, true
		case s.is("f"):
			into = &c.formula
			c.hasFormula = true
			c.sharedAs = s.attribute("si")
		}
	}
}

// escapedXLSX matches the escape that workbooks use for control characters, such as _x001B_.
var escapedXLSX = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

func unescapeXLSX(b []byte) []byte {
	if !bytes.Contains(b, []byte("_x")) {
		return b
	}
	return escapedXLSX.ReplaceAllFunc(b, func(e []byte) []byte {
		n, _ := strconv.ParseUint(string(e[2:6]), 16, 16)
		return []byte(string(rune(n)))
	})
}
