package nginx

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"turnout/admin/linkfile/entry"
)

// maxWordLen is the length of the longest word that nginx accepts, in bytes as written in the file.
// nginx reads words into a 4,096-byte buffer, which must also hold the character that ends the
// word.
const maxWordLen = 4095

// Limits on the number of words kept per statement. The limit for map entries is low, because a
// valid entry has two words. Elsewhere, server_name can have many.
const (
	maxStrictWords = 8
	maxWords       = 1000
)

// A word is a directive name or parameter, with quotes and escapes removed.
type word struct {
	text string
	line int // line on which the word starts
}

// A statement is a directive, a map entry, or the start or end of a block. If it has a syntax
// error, err is set and the other fields are filled in as far as possible.
type statement struct {
	words []word
	line  int  // line of the first word, or of the terminator if there are no words
	end   byte // terminator: ';', '{' or '}'
	err   error
}

// A lexer splits nginx configuration into statements.
//
// Unlike nginx, it continues after a syntax error, so that one bad entry doesn't affect the others.
// In strict mode, which is used inside maps, an entry that is malformed or lacks its semicolon ends
// at the end of its line.
type lexer struct {
	src    *bufio.Reader
	line   int // line of the next byte
	strict bool

	queue   []statement // statements to return before reading more input
	words   []word
	buf     []byte
	wordLen int               // length of the current word in the source
	tooLong entry.SyntaxError // set if a word of the current statement exceeds maxWordLen
}

// next returns the next statement. Syntax errors are reported in the statement. The error result is
// [io.EOF] or a read error.
func (x *lexer) next() (statement, error) {
	if len(x.queue) > 0 {
		s := x.queue[0]
		x.queue = x.queue[1:]
		return s, nil
	}
	x.words, x.tooLong = make([]word, 0, 2), ""
	for {
		c, err := x.skipSpace()
		switch {
		case errors.Is(err, io.EOF) && len(x.words) > 0:
			return x.badStatement(`the file ends inside this entry, want ";"`), nil
		case err != nil:
			return statement{}, err
		case (c == ';' || c == '{') && len(x.words) == 0:
			return statement{line: x.line, err: entry.SyntaxError(fmt.Sprintf("there is nothing before this %q", c))}, nil
		case c == ';' || c == '{':
			return x.finish(c), nil
		case c == '}' && len(x.words) > 0:
			x.unread()
			return x.badStatement(`the entry has no ";" at its end`), nil
		case c == '}':
			return statement{line: x.line, end: c}, nil
		}
		// A map entry has at most two words, so a third word on a new line means that the previous
		// entry lacks its semicolon.
		if n := len(x.words); x.strict && n >= 2 && x.words[n-1].line < x.line {
			x.unread()
			return x.badStatement(`the entry has no ";" at its end`), nil
		}
		end, err := x.scanWord(c)
		if err != nil {
			return x.recoverFrom(err)
		}
		if end == ';' || end == '{' {
			return x.finish(end), nil
		}
	}
}

func (x *lexer) read() (byte, error) {
	c, err := x.src.ReadByte()
	if c == '\n' && err == nil {
		x.line++
	}
	return c, err
}

// unread pushes back the last byte read, which must not be a newline.
func (x *lexer) unread() { _ = x.src.UnreadByte() }

// skipSpace skips whitespace and comments and returns the next byte.
func (x *lexer) skipSpace() (byte, error) {
	comment := false
	for {
		c, err := x.read()
		switch {
		case err != nil:
			return 0, err
		case c == '\n':
			comment = false
		case comment, c == ' ', c == '\t', c == '\r':
		case c == '#':
			comment = true
		default:
			return c, nil
		}
	}
}

const errLineBreakInWord = entry.SyntaxError("a word continues after the end of its line; is a quote missing?")

// scanWord reads the word that starts with c and appends it to x.words. It returns the ';' or '{'
// that ended the word, or 0. After a syntax error, the rest of the statement is left unread.
func (x *lexer) scanWord(c byte) (end byte, err error) {
	line := x.line
	x.buf, x.wordLen = x.buf[:0], 0
	if c == '"' || c == '\'' {
		err = x.scanQuoted(c)
	} else {
		end, err = x.scanUnquoted(c)
	}
	if err != nil && !errors.As(err, new(entry.SyntaxError)) {
		return 0, err
	}
	if x.wordLen > maxWordLen {
		x.buf = x.buf[:64]
		x.tooLong = entry.SyntaxError(fmt.Sprintf("the parameter %q is longer than %d bytes, which nginx rejects", string(x.buf)+"…", maxWordLen))
	}
	if len(x.words) < maxStrictWords || !x.strict && len(x.words) < maxWords {
		x.words = append(x.words, word{string(x.buf), line})
	} else {
		x.words[len(x.words)-1].line = line
	}
	if err == nil && (c == '"' || c == '\'') {
		end, err = x.afterQuote()
	}
	return end, err
}

// scanUnquoted reads an unquoted word whose first byte is c.
func (x *lexer) scanUnquoted(c byte) (end byte, err error) {
	afterDollar := false // the "{" of "${name}" doesn't open a block
	for {
		switch {
		case c == '\\':
			if err := x.scanEscape(); err != nil {
				return 0, err
			}
			afterDollar = false
		case c == '{' && afterDollar:
			x.add(c)
		default:
			afterDollar = c == '$'
			x.add(c)
		}
		if c, err = x.read(); err != nil {
			return 0, err
		}
		switch c {
		case ' ', '\t', '\r', '\n':
			return 0, nil
		case ';':
			return c, nil
		case '{':
			if !afterDollar {
				return c, nil
			}
		}
	}
}

// scanQuoted reads the rest of a quoted word, including the closing quote.
func (x *lexer) scanQuoted(quote byte) error {
	for {
		c, err := x.read()
		switch {
		case err != nil:
			return err
		case c == quote:
			return nil
		case c == '\n' && x.strict:
			return errLineBreakInWord
		case c == '\\':
			if err := x.scanEscape(); err != nil {
				return err
			}
		default:
			x.add(c)
		}
	}
}

// scanEscape reads the byte after a backslash.
func (x *lexer) scanEscape() error {
	c, err := x.read()
	if err != nil {
		return err
	}
	x.wordLen++ // count the backslash; add counts the other byte
	switch c {
	case '"', '\'', '\\':
		x.add(c)
	case 't':
		x.add('\t')
	case 'r':
		x.add('\r')
	case 'n':
		x.add('\n')
	case '\n':
		if x.strict {
			return errLineBreakInWord
		}
		fallthrough
	default: // keep the backslash, as regular expressions need it
		x.add('\\')
		x.add(c)
		x.wordLen--
	}
	return nil
}

// add appends c to the current word. Bytes beyond maxWordLen are counted but not stored.
func (x *lexer) add(c byte) {
	x.wordLen++
	if x.wordLen <= maxWordLen {
		x.buf = append(x.buf, c)
	}
}

// afterQuote reads the byte after a closing quote and returns it if it ends the statement. It fails
// unless that byte is whitespace, ';', '{' or ')'.
func (x *lexer) afterQuote() (end byte, err error) {
	c, err := x.read()
	switch {
	case errors.Is(err, io.EOF):
		return 0, nil // the next read returns EOF again
	case err != nil:
		return 0, err
	case c == ';', c == '{':
		return c, nil
	case c == ')':
		x.unread()
		return 0, nil
	case c == ' ', c == '\t', c == '\r', c == '\n':
		return 0, nil
	}
	x.unread()
	return 0, entry.SyntaxError(fmt.Sprintf("%q comes after a closing quote, want a space or \";\"", c))
}

// recoverFrom handles an error from scanWord. For a syntax error or EOF, it skips the rest of the
// statement and returns a statement that carries the error. Read errors are returned as they are.
func (x *lexer) recoverFrom(err error) (statement, error) {
	var f entry.SyntaxError
	switch {
	case errors.Is(err, io.EOF):
		if len(x.words) == 0 {
			x.words = []word{{string(x.buf[:min(len(x.buf), 64)]), x.line}}
		}
		return x.badStatement(`the file ends inside this entry, want ";"`), nil
	case !errors.As(err, &f):
		return statement{}, err
	}
	s := x.badStatement(f)
	if f == errLineBreakInWord {
		return s, nil // the newline has already been consumed
	}
	return s, x.skipStatement()
}

// skipStatement discards input through the next semicolon. In strict mode it also stops at the end
// of the line.
func (x *lexer) skipStatement() error {
	for {
		c, err := x.read()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case c == ';', c == '\n' && x.strict:
			return nil
		}
	}
}

// badStatement returns the words read so far as a statement with the error f.
func (x *lexer) badStatement(f entry.SyntaxError) statement {
	return statement{words: x.words, line: x.words[0].line, err: f}
}

// finish returns the current statement, whose terminator is end.
//
// In strict mode, a statement that spans lines and has more than two words is split in two. The
// words on the earlier lines are returned as an entry that lacks its semicolon. The words on the
// last line are queued as the next statement.
func (x *lexer) finish(end byte) statement {
	s := statement{words: x.words, line: x.words[0].line, end: end}
	if x.tooLong != "" {
		s.err = x.tooLong
	}
	last := len(s.words) - 1
	if !x.strict || last < 2 {
		return s
	}
	first := last
	for first > 0 && s.words[first-1].line == s.words[last].line {
		first--
	}
	if first == 0 || len(s.words) == maxStrictWords {
		return s
	}
	x.queue = append(x.queue, statement{words: s.words[first:], line: s.words[first].line, end: end, err: s.err})
	return statement{words: s.words[:first], line: s.line, err: entry.SyntaxError(`the entry has no ";" at its end`)}
}
