package services

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"turnout/admin/linkfile/entry"
	"turnout/internal/textfile"
)

// This file reads the literals of JavaScript. That includes JSON, with the comments and trailing
// commas that people add to configuration files. Nothing is executed.

// Limits on a script.
const (
	maxScriptTokens = 1 << 20
	maxScriptDepth  = 64
	maxRegexLiteral = 512 // bytes
)

// A scriptToken is a string, a word, a number or punctuation, as written in the file.
type scriptToken struct {
	text string
	line int
}

var (
	nextToken = regexp.MustCompile(`^(?:\s+|//.*|/\*(?s:.*?)\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|` + "`(?s:\\\\.|[^`\\\\])*`" + `|[\w$]+|=>|\.\.\.|.)`)
	// regexLiteral matches a regex such as /\.svg$/, which may contain quotes and brackets.
	regexLiteral = regexp.MustCompile(`^/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\[\n])+/`)
)

// beforeRegex lists the tokens after which a slash starts a regex, and is not a division.
var beforeRegex = strings.Fields("( , = : [ ! & | ? => return")

// tokenize splits text into tokens, leaving out whitespace and comments.
func tokenize(text string) ([]scriptToken, error) {
	var tokens []scriptToken
	for line := 1; text != ""; {
		token := nextToken.FindString(text)
		switch {
		case len(tokens) == maxScriptTokens:
			return nil, &entry.FormatError{Line: line, Problem: "the file has too many values; import it in parts"}
		case token == `"` || token == "'" || token == "`" || token == "/" && strings.HasPrefix(text, "/*"):
			return nil, &entry.FormatError{Line: line, Problem: "a string or comment that starts here is never closed"}
		case token == "/" && len(tokens) > 0 && slices.Contains(beforeRegex, tokens[len(tokens)-1].text):
			if literal := regexLiteral.FindString(text[:min(len(text), maxRegexLiteral)]); literal != "" {
				token = literal
			}
		}
		if strings.TrimSpace(token) != "" && !strings.HasPrefix(token, "//") && !strings.HasPrefix(token, "/*") {
			tokens = append(tokens, scriptToken{token, line})
		}
		line, text = line+strings.Count(token, "\n"), text[len(token):]
	}
	return tokens, nil
}

// A valueKind is the type of a scriptValue.
type valueKind uint8

const (
	computedValue valueKind = iota // an expression whose value is known only by running it
	stringValue
	wordValue // a number, true, false, null or undefined
	arrayValue
	objectValue
)

// A scriptValue is a literal, or an expression in the place of one.
type scriptValue struct {
	kind  valueKind
	line  int
	key   string // name of the property, if the value is part of an object
	text  string // for a string or a word
	items []*scriptValue
}

// get returns the last property of v with the given name. It returns nil if there is none, if its
// value is null, or if v is nil.
func (v *scriptValue) get(key string) (found *scriptValue) {
	if v == nil || v.kind != objectValue {
		return nil
	}
	for _, item := range v.items {
		if item.key == key {
			found = item
		}
	}
	if found.isWord("null") || found.isWord("undefined") {
		return nil
	}
	return found
}

// string returns the value of a string, or "" if v is nil or of another kind.
func (v *scriptValue) string() string {
	if v == nil || v.kind != stringValue {
		return ""
	}
	return v.text
}

func (v *scriptValue) isWord(word string) bool {
	return v != nil && v.kind == wordValue && v.text == word
}

// isLiteral reports whether v and everything in it is known without running the script.
func (v *scriptValue) isLiteral() bool {
	for _, item := range v.items {
		if !item.isLiteral() {
			return false
		}
	}
	return v.kind != computedValue
}

// A scriptParser parses values from a list of tokens.
type scriptParser struct {
	tokens []scriptToken
	pos    int
}

// peek returns the text of the token at the given offset from the current one, or "" at the end.
func (p *scriptParser) peek(offset int) string {
	if p.pos+offset >= len(p.tokens) {
		return ""
	}
	return p.tokens[p.pos+offset].text
}

// accept consumes the current token if it has the given text, and reports whether it did.
func (p *scriptParser) accept(text string) bool {
	if p.peek(0) != text {
		return false
	}
	p.pos++
	return true
}

// errorf returns an error for the line of the current token.
func (p *scriptParser) errorf(format string, args ...any) error {
	line := 1
	if len(p.tokens) > 0 {
		line = p.tokens[min(p.pos, len(p.tokens)-1)].line
	}
	return textfile.NewFormatError(line, fmt.Errorf(format, args...))
}

var wordLiteral = regexp.MustCompile(`^(\d+|true|false|null|undefined)$`)

// parseValue parses the literal that starts at the current token. If no literal does, it consumes
// nothing and returns a computed value.
func (p *scriptParser) parseValue(depth int) (*scriptValue, error) {
	text := p.peek(0)
	if text == "" {
		return nil, p.errorf("the file ends before its last value does")
	}
	v := &scriptValue{line: p.tokens[p.pos].line}
	switch {
	case depth > maxScriptDepth:
		return nil, p.errorf("values are nested more than %d deep", maxScriptDepth)
	case p.accept("["):
		v.kind = arrayValue
		return v, p.parseItems(v, "]", depth)
	case p.accept("{"):
		v.kind = objectValue
		return v, p.parseItems(v, "}", depth)
	case isString(text):
		v.kind, v.text = stringValue, unquote(text)
		p.pos++
	case wordLiteral.MatchString(text):
		v.kind, v.text = wordValue, text
		p.pos++
	}
	return v, nil
}

// parseItems parses the elements or properties of v, up to and including the token end.
func (p *scriptParser) parseItems(v *scriptValue, end string, depth int) error {
	for !p.accept(end) {
		key, hasKey := "", v.kind == objectValue && p.peek(1) == ":"
		if hasKey {
			key = unquote(p.peek(0))
			p.pos += 2
		}
		item, err := p.parseValue(depth + 1)
		if err != nil {
			return err
		}
		next := p.peek(0)
		if item.kind != computedValue && (next == "{" || isString(next) || p.peek(1) == ":") && next != "," && next != end {
			return p.errorf("a comma is missing before %s", entry.Clip(next))
		}
		if next != "," && next != end || v.kind == objectValue && !hasKey {
			item = &scriptValue{line: item.line}
			if err := p.skipExpression(end); err != nil {
				return err
			}
		}
		item.key, v.items = key, append(v.items, item)
		p.accept(",")
	}
	return nil
}

// skipExpression advances to the comma or the token end that follows the current expression.
func (p *scriptParser) skipExpression(end string) error {
	for depth := 0; ; p.pos++ {
		switch text := p.peek(0); {
		case text == "":
			return p.errorf("the file ends before its last value does, want %q", end)
		case depth == 0 && (text == "," || text == end):
			return nil
		case text == "(" || text == "[" || text == "{":
			depth++
		case text == ")" || text == "]" || text == "}":
			depth--
			if depth < 0 {
				return p.errorf("found %q, want %q", text, end)
			}
		}
	}
}

// isString reports whether a token is a string without substitutions.
func isString(token string) bool {
	return token != "" && (token[0] == '"' || token[0] == '\'' || token[0] == '`' && !strings.Contains(token, "${"))
}

var stringEscape = regexp.MustCompile(`(?:\\u[[:xdigit:]]{4})+|\\u\{[[:xdigit:]]{1,6}\}|\\x[[:xdigit:]]{2}|\\(?s:.)`)

// unquote returns the value of a string token. Other tokens are returned unchanged.
func unquote(token string) string {
	if !isString(token) {
		return token
	}
	return stringEscape.ReplaceAllStringFunc(token[1:len(token)-1], func(escape string) string {
		if i := strings.IndexByte("nrt", escape[1]); i >= 0 {
			return "\n\r\t"[i : i+1]
		}
		if len(escape) == 2 || escape[1] != 'u' && escape[1] != 'x' {
			return escape[1:]
		}
		if escape[2] == '{' {
			code, _ := strconv.ParseInt(strings.Trim(escape[2:], "{}"), 16, 32) // stringEscape has checked the digits
			return string(rune(code))
		}
		var units []uint16
		for digits := range strings.SplitSeq(escape[2:], `\u`) {
			unit, _ := strconv.ParseUint(digits, 16, 16) // stringEscape has checked the digits
			units = append(units, uint16(unit))
		}
		return string(utf16.Decode(units))
	})
}

// parseJSON parses a file that consists of one object or array.
func parseJSON(text string) (*scriptValue, error) {
	tokens, err := tokenize(text)
	if err != nil {
		return nil, err
	}
	p := scriptParser{tokens: tokens}
	if first := p.peek(0); first != "{" && first != "[" {
		return nil, p.errorf("the file begins with %q, want a JSON object or array", entry.Clip(first))
	}
	v, err := p.parseValue(0)
	if err == nil && p.peek(0) != "" {
		err = p.errorf("%q comes after the end of the JSON value", entry.Clip(p.peek(0)))
	}
	return v, err
}

// equal reports whether v and o are the same value, with their items in the same order.
func (v *scriptValue) equal(o *scriptValue) bool {
	return v.kind == o.kind && v.key == o.key && v.text == o.text && slices.EqualFunc(v.items, o.items, (*scriptValue).equal)
}
