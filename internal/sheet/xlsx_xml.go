package sheet

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strconv"
	"unicode/utf8"

	"turnout/internal/textfile"
)

// An xmlScanner splits an XML document into tags and text without allocating. It doesn't check that
// tags are nested properly. A sheet is read at least twice, for which encoding/xml is too slow.
type xmlScanner struct {
	src   *bufio.Reader
	inTag bool // the "<" of the next token has been consumed
	empty bool // the last token was an empty-element tag, whose end tag is still to be returned

	// These fields describe the last token, and are valid until the next call to next.
	name  []byte // local name of a tag
	attrs []byte // unparsed attributes of a start tag
	text  []byte // character data, with entities replaced

	tag, unescaped []byte // scratch space
}

// An xmlToken is the kind of token that an xmlScanner has read.
type xmlToken uint8

const (
	xmlStart xmlToken = iota
	xmlEnd
	xmlText
)

// maxXMLToken is the maximum size of a tag, or of the text between two tags, in bytes.
const maxXMLToken = 2 * textfile.MaxLine

var errXMLSyntax = errors.New("invalid XML")

// newXMLScanner returns a scanner for a document of at most size bytes.
func newXMLScanner(src io.Reader, size uint64) *xmlScanner {
	return &xmlScanner{src: bufio.NewReaderSize(src, int(min(size+1, maxXMLToken)))}
}

// next reads the next token. It skips comments and declarations, and returns [io.EOF] at the end of
// the document.
func (s *xmlScanner) next() (xmlToken, error) {
	if s.empty {
		s.empty = false
		return xmlEnd, nil
	}
	for {
		if !s.inTag {
			text, err := s.readThrough('<')
			if err != nil {
				return 0, err
			}
			s.inTag = true
			if len(text) > 1 {
				s.text, err = s.unescape(text[:len(text)-1])
				return xmlText, err
			}
		}
		s.inTag = false
		tag, err := s.readTag()
		switch {
		case err != nil:
			return 0, err
		case len(tag) == 0:
			return 0, errXMLSyntax
		case tag[0] == '/':
			s.setName(tag[1:])
			return xmlEnd, nil
		case tag[0] != '!' && tag[0] != '?':
			tag, s.empty = bytes.CutSuffix(tag, []byte("/"))
			s.setName(tag)
			return xmlStart, nil
		case bytes.HasPrefix(tag, cdataStart):
			s.text = tag[len(cdataStart) : len(tag)-len("]]")]
			return xmlText, nil
		}
	}
}

var cdataStart = []byte("![CDATA[")

func (s *xmlScanner) readThrough(delimiter byte) ([]byte, error) {
	b, err := s.src.ReadSlice(delimiter)
	if err != nil && errors.Is(err, bufio.ErrBufferFull) {
		err = errLongCell
	}
	return b, err
}

// readTag returns the bytes up to the ">" that ends the current tag. That character can also occur
// in an attribute value, a comment or a CDATA section.
func (s *xmlScanner) readTag() ([]byte, error) {
	s.tag = s.tag[:0]
	var quote byte // the quote that opened the current attribute value, if any
	for {
		b, err := s.readThrough('>')
		if err != nil {
			return nil, unexpectedEOF(err)
		}
		for _, c := range b {
			if c == quote {
				quote = 0
			} else if quote == 0 && (c == '"' || c == '\'') {
				quote = c
			}
		}
		if quote == 0 && len(s.tag) == 0 && b[0] != '!' {
			return b[:len(b)-1], nil
		}
		if s.tag = append(s.tag, b...); len(s.tag) > maxXMLToken {
			return nil, errLongCell
		}
		complete := quote == 0
		if bytes.HasPrefix(s.tag, cdataStart) {
			complete = bytes.HasSuffix(s.tag, []byte("]]>"))
		} else if bytes.HasPrefix(s.tag, []byte("!--")) {
			complete = bytes.HasSuffix(s.tag, []byte("-->"))
		}
		if complete {
			return s.tag[:len(s.tag)-1], nil
		}
	}
}

// unexpectedEOF converts [io.EOF] to [io.ErrUnexpectedEOF].
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (s *xmlScanner) setName(tag []byte) {
	start, end := 0, 0
	for ; end < len(tag) && tag[end] > ' '; end++ {
		if tag[end] == ':' {
			start = end + 1
		}
	}
	s.name, s.attrs = tag[start:end], tag[end:]
}

// is reports whether the last tag has the given local name.
func (s *xmlScanner) is(name string) bool { return string(s.name) == name }

// nextAttribute splits off the first attribute of attrs. It returns its local name and its value,
// in which entities are not yet replaced. The name is nil if there are no more attributes.
func nextAttribute(attrs []byte) (name, value, rest []byte) {
	start, end := 0, 0
	for i, c := range attrs {
		switch {
		case c == '"' || c == '\'':
			n := bytes.IndexByte(attrs[i+1:], c)
			if n < 0 {
				return nil, nil, nil
			}
			return attrs[start:end], attrs[i+1 : i+1+n], attrs[i+n+2:]
		case c > ' ' && c != '=' && c != ':':
			if end != i {
				start = i
			}
			end = i + 1
		}
	}
	return nil, nil, nil
}

// attribute returns the value of the last start tag's attribute with the given local name, or "" if
// there is no valid one.
func (s *xmlScanner) attribute(want string) string {
	for name, value, rest := nextAttribute(s.attrs); name != nil; name, value, rest = nextAttribute(rest) {
		if string(name) == want {
			text, _ := s.unescape(value) // nil on error
			return string(text)
		}
	}
	return ""
}

var xmlEntities = map[string]byte{"amp": '&', "lt": '<', "gt": '>', "quot": '"', "apos": '\''}

// unescape replaces entities and normalizes line endings. The result is valid until the next call.
func (s *xmlScanner) unescape(b []byte) ([]byte, error) {
	if bytes.IndexByte(b, '\r') >= 0 {
		b = bytes.ReplaceAll(bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	if bytes.IndexByte(b, '&') < 0 {
		return b, nil
	}
	s.unescaped = s.unescaped[:0]
	for {
		before, after, found := bytes.Cut(b, []byte("&"))
		s.unescaped = append(s.unescaped, before...)
		if !found {
			return s.unescaped, nil
		}
		name, rest, found := bytes.Cut(after, []byte(";"))
		b = rest
		if c, ok := xmlEntities[string(name)]; ok && found {
			s.unescaped = append(s.unescaped, c)
			continue
		}
		digits, numeric := bytes.CutPrefix(name, []byte("#"))
		base := 10
		if hex, ok := bytes.CutPrefix(digits, []byte("x")); ok {
			digits, base = hex, 16
		}
		r, err := strconv.ParseUint(string(digits), base, 21)
		if err != nil || !numeric || !found {
			return nil, errXMLSyntax
		}
		s.unescaped = utf8.AppendRune(s.unescaped, rune(r))
	}
}
