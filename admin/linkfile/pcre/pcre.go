// Package pcre checks and analyzes regular expressions written for PCRE, as used by nginx, Apache
// and HAProxy. It accepts only expressions that have the same meaning in RE2, which regex links
// use.
package pcre

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"turnout/raftstore/link"
)

// A Regexp is a PCRE expression that has the same meaning in RE2.
type Regexp struct {
	Expr   string // RE2 source, for use as the slug of a regex link
	Groups []string
	Tree   *syntax.Regexp
}

// Parse parses a PCRE expression, which ignores case if fold is set. It fails if RE2 doesn't
// support the expression or would match differently.
func Parse(expr string, fold bool) (Regexp, error) {
	if err := checkEscapes(expr); err != nil {
		return Regexp{}, err
	}
	x := Regexp{Expr: expr}
	if fold {
		x.Expr = "(?i)" + expr
	}
	re, err := link.CompileRegex(x.Expr)
	if err != nil {
		return Regexp{}, fmt.Errorf("%w (look-around, back-references, atomic groups and possessive repetitions only work in PCRE)", err)
	}
	x.Groups = re.SubexpNames()[1:]
	x.Tree, err = syntax.Parse(x.Expr, syntax.Perl)
	if err != nil {
		return Regexp{}, err
	}
	return x, checkBytes(x.Tree)
}

// checkEscapes rejects escapes that RE2 lacks or interprets differently, and non-ASCII characters
// in classes. The RE2 parser would catch only the escapes it lacks.
func checkEscapes(expr string) error {
	var err error
	scan(expr, func(_ int, c byte, escaped, class bool, depth int) {
		switch {
		case escaped && IsWordByte(c) && strings.IndexByte("dDwWsSbBAzntrf_", c) < 0:
			err = fmt.Errorf(`the expression has \%c, which RE2 doesn't support or reads differently than PCRE`, c)
		case class && c >= utf8.RuneSelf:
			err = errNonASCII
		}
	})
	return err
}

// scan calls visit for each byte of expr with its offset and context: whether it follows a
// backslash, whether it is in a character class, and how many groups are open before it. A "^" or
// literal "]" at the start of a class is skipped.
func scan(expr string, visit func(at int, c byte, escaped, class bool, depth int)) {
	depth := 0
	class := false
	escaped := false
	for i := 0; i < len(expr); i++ {
		c := expr[i]
		visit(i, c, escaped, class, depth)
		switch {
		case escaped:
			escaped = false
		case c == '\\':
			escaped = true
		case class:
			class = c != ']'
		case c == '[':
			class = true
			if strings.HasPrefix(expr[i+1:], "^") {
				i++
			}
			if strings.HasPrefix(expr[i+1:], "]") { // a leading "]" is literal
				i++
			}
		case c == '(':
			depth++
		case c == ')':
			depth--
		}
	}
}

var errNonASCII = errors.New("the expression repeats, lists or ignores the case of non-ASCII characters, which nginx and HAProxy treat as single bytes")

// checkBytes rejects expressions whose meaning changes because PCRE matches bytes and RE2 matches
// characters. The two agree on literal text, and on classes that contain either all non-ASCII
// characters or none.
func checkBytes(re *syntax.Regexp) error {
	nonASCII := func(r rune) bool { return r > unicode.MaxASCII }
	switch re.Op {
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase != 0 && slices.ContainsFunc(re.Rune, nonASCII) {
			return errNonASCII
		}
	case syntax.OpCharClass:
		if n := countNonASCII(re.Rune); n != 0 && n != countNonASCII([]rune{0, unicode.MaxRune}) {
			return errNonASCII
		}
	case syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpRepeat:
		if sub := re.Sub[0]; sub.Op == syntax.OpLiteral && slices.ContainsFunc(sub.Rune, nonASCII) {
			return errNonASCII
		}
	}
	for _, sub := range re.Sub {
		if err := checkBytes(sub); err != nil {
			return err
		}
	}
	return nil
}

// countNonASCII returns the number of non-ASCII characters in a class. It ignores the long s and
// the Kelvin sign, which case folding adds to a class that contains s or k.
func countNonASCII(class []rune) int {
	n := 0
	for i := 0; i < len(class); i += 2 {
		lo, hi := max(class[i], utf8.RuneSelf), class[i+1]
		if lo > hi {
			continue
		}
		n += int(hi-lo) + 1
		for _, r := range [...]rune{'ſ', '\u212a'} { // long s and Kelvin sign
			if lo <= r && r <= hi {
				n--
			}
		}
	}
	return n
}

// CheckRawPath checks an expression that the original system matches against the raw request URI.
// It returns an error if the expression depends on the query or on percent-encoding, because links
// match only the decoded path.
func (x *Regexp) CheckRawPath() error {
	if requiresRune(x.Tree, '?') {
		return errors.New("the expression needs a question mark, but a link only matches the path; write an entry for each query, such as /page?id=1")
	}
	if requiresRune(x.Tree, '%') || matchesOnlyEncoded(x.Tree) {
		return errors.New(`the expression matches escapes such as %20, but a link matches the decoded characters; [^/]+ matches both`)
	}
	return nil
}

// requiresRune reports whether every match of re contains c.
func requiresRune(re *syntax.Regexp, c rune) bool {
	requires := func(sub *syntax.Regexp) bool { return requiresRune(sub, c) }
	switch re.Op {
	case syntax.OpLiteral:
		return slices.Contains(re.Rune, c)
	case syntax.OpCharClass:
		return len(re.Rune) == 2 && re.Rune[0] == c && re.Rune[1] == c
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		return slices.ContainsFunc(re.Sub, requires)
	case syntax.OpRepeat:
		return re.Min > 0 && requires(re.Sub[0])
	case syntax.OpAlternate:
		return !slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return !requires(sub) })
	}
	return false
}

// matchesOnlyEncoded reports whether re has a class, such as \S, that matches a percent sign but
// not all the characters that clients encode. Such a class can match an encoded path but fail to
// match the same path once it is decoded.
func matchesOnlyEncoded(re *syntax.Regexp) bool {
	if re.Op == syntax.OpCharClass {
		has := func(c rune) bool {
			for i := 0; i < len(re.Rune); i += 2 {
				if re.Rune[i] <= c && c <= re.Rune[i+1] {
					return true
				}
			}
			return false
		}
		return has('%') && !(has(' ') && has('"') && countNonASCII(re.Rune) > 0)
	}
	return slices.ContainsFunc(re.Sub, matchesOnlyEncoded)
}

// IsWordByte reports whether c matches \w: an ASCII letter, a digit or an underscore.
func IsWordByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_'
}
