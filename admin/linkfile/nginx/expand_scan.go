package nginx

import (
	"bytes"
	"regexp"
	"strings"
)

var (
	includeDirective = regexp.MustCompile(`^include\s+("[^"]+"|'[^']+'|[^\s;"']+)\s*;$`)
	dataBlockStart   = regexp.MustCompile(`^(map|types|geo|split_clients)\b`) // blocks that contain data, not directives
)

// maxStatement is the number of bytes of a statement that a statementScanner keeps. It is enough
// for any include directive.
const maxStatement = 8 << 10

// A statementScanner finds statement boundaries in the lines of a configuration. Unlike lexer, it
// reports offsets and leaves the text as it is, so that the caller can copy the lines verbatim.
type statementScanner struct {
	statement []byte // current statement so far, without comments
	start     int    // offset of the statement in the line, or -1 if it began on an earlier line
	quote     byte   // open quote character, or 0
	inWord    bool
	inMap     bool // inside a block that matches dataBlockStart
}

// next scans line, starting at the given offset. It returns the next statement that ends in the
// line, including its terminator, and the offset after the statement. If no statement ends in the
// line, it returns nil and len(line). The statement is valid until the next call.
func (c *statementScanner) next(line string, from int) (statement []byte, end int) {
	c.start = -1
	if len(c.statement) == 0 {
		c.start = from
	}
	for i := from; i < len(line); i++ {
		b := line[i]
		space := b == ' ' || b == '\t' || b == '\r'
		switch {
		case b == '\\' && i+1 < len(line):
			c.inWord = true
			c.add(b)
			i++
			b = line[i]
		case c.quote != 0:
			if b == c.quote {
				c.quote, c.inWord = 0, false
			}
		case space && len(c.statement) == 0:
			c.start = i + 1
			continue
		case space:
			c.inWord = false
		case b == ';' || b == '{' && !bytes.HasSuffix(c.statement, []byte("$")) || b == '}' && !c.inWord:
			c.add(b)
			statement = c.statement
			c.statement = c.statement[:0]
			c.inWord = false
			return statement, i + 1
		case c.inWord:
		case b == '#':
			i = len(line)
			continue
		case b == '"' || b == '\'':
			c.quote = b
		default:
			c.inWord = true
		}
		c.add(b)
	}
	if len(c.statement) > 0 {
		c.add('\n')
	}
	c.inWord = false
	if c.inMap {
		c.quote = 0 // an unclosed quote in a map entry ends with its line
	}
	return nil, len(line)
}

func (c *statementScanner) add(b byte) {
	if len(c.statement) < maxStatement || b == ';' || b == '{' || b == '}' {
		c.statement = append(c.statement, b)
	}
}

// trackBlock updates c.inMap for the statement s, and reports whether s opens a block. Only a
// statement that starts with a directive name counts, because a map key can also contain a brace.
func (c *statementScanner) trackBlock(s []byte) bool {
	switch {
	case bytes.HasSuffix(s, []byte("}")):
		c.inMap = false
	case !c.inMap && bytes.HasSuffix(s, []byte("{")):
		c.inMap = dataBlockStart.Match(s)
		return 'a' <= s[0] && s[0] <= 'z'
	}
	return false
}

// includePattern returns the file pattern of an include directive, or "" if s is another statement.
func includePattern(s []byte) string {
	if !bytes.HasPrefix(s, []byte("include")) {
		return ""
	}
	if found := includeDirective.FindSubmatch(s); found != nil {
		return strings.Trim(string(found[1]), `"'`)
	}
	return ""
}
