package pcre

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

// TailGroup returns the number of the group that captures the rest of the input, as in "^/a/(.*)$",
// or 0 if the expression doesn't end in such a group.
func (x *Regexp) TailGroup() int {
	if x.Tree.Op != syntax.OpConcat {
		return 0
	}
	last := x.Tree.Sub[len(x.Tree.Sub)-1]
	if last.Op == syntax.OpEndText && len(x.Tree.Sub) > 1 {
		last = x.Tree.Sub[len(x.Tree.Sub)-2]
	}
	if last.Op != syntax.OpCapture || last.Sub[0].Op != syntax.OpStar && last.Sub[0].Op != syntax.OpPlus {
		return 0
	}
	if op := last.Sub[0].Sub[0].Op; op != syntax.OpAnyChar && op != syntax.OpAnyCharNotNL {
		return 0
	}
	return last.Cap
}

// HasAlternation reports whether expr has a "|" outside all groups and classes.
func HasAlternation(expr string) (found bool) {
	scan(expr, func(_ int, c byte, escaped, class bool, depth int) {
		found = found || c == '|' && !escaped && !class && depth == 0
	})
	return found
}

// LiteralPrefix returns the case-sensitive literal text that follows a leading "^" in expr, or ""
// if there is none. Every matching string starts with it.
func LiteralPrefix(expr string) string {
	tree, err := syntax.Parse(expr, syntax.Perl)
	if err != nil || tree.Op != syntax.OpConcat || tree.Sub[0].Op != syntax.OpBeginText {
		return ""
	}
	if text := tree.Sub[1]; text.Op == syntax.OpLiteral && text.Flags&syntax.FoldCase == 0 {
		return string(text.Rune)
	}
	return ""
}

// Enumerate returns all strings that tree matches. It returns nil unless the expression is anchored
// at both ends, is case-sensitive, and matches at most 16 strings.
func Enumerate(tree *syntax.Regexp) []string {
	if tree.Op != syntax.OpConcat || len(tree.Sub) < 2 ||
		tree.Sub[0].Op != syntax.OpBeginText || tree.Sub[len(tree.Sub)-1].Op != syntax.OpEndText {
		return nil
	}
	return enumerateConcat(tree.Sub[1 : len(tree.Sub)-1]...)
}

const maxEnumerated = 16

// enumerateConcat returns all strings that the concatenation of seq matches, or nil if they can't
// be enumerated.
func enumerateConcat(seq ...*syntax.Regexp) []string {
	all := []string{""}
	for _, re := range seq {
		var next []string
		switch re.Op {
		case syntax.OpEmptyMatch:
			continue
		case syntax.OpLiteral:
			if re.Flags&syntax.FoldCase != 0 {
				return nil
			}
			next = []string{string(re.Rune)}
		case syntax.OpCharClass:
			for i := 0; i < len(re.Rune); i += 2 {
				for r := re.Rune[i]; r <= re.Rune[i+1]; r++ {
					if next = append(next, string(r)); len(next) > maxEnumerated {
						return nil
					}
				}
			}
		case syntax.OpCapture, syntax.OpConcat:
			next = enumerateConcat(re.Sub...)
		case syntax.OpQuest:
			if next = enumerateConcat(re.Sub...); next != nil {
				next = append(next, "")
			}
		case syntax.OpAlternate:
			for _, sub := range re.Sub {
				texts := enumerateConcat(sub)
				if texts == nil {
					return nil
				}
				next = append(next, texts...)
			}
		}
		if next == nil || len(all)*len(next) > maxEnumerated {
			return nil
		}
		var longer []string
		for _, a := range all {
			for _, b := range next {
				longer = append(longer, a+b)
			}
		}
		all = longer
	}
	return all
}

// captureAfterHost matches a target in which a capture directly follows the host.
var captureAfterHost = regexp.MustCompile(`^[^/?#]*://[^/?#]+?\$([1-9])(.*)$`)

// HoistSlash rewrites a redirect whose target has a capture directly after the host, by moving the
// leading slash from the capture group to the target. For example, "^/a(/.*)$" and
// "https://e.com$1" become "^/a/(.*)$" and "https://e.com/$1". The redirect behaves as before, but
// the capture clearly can't change the host. In all other cases, expr and value are returned
// unchanged.
func HoistSlash(expr, value string) (string, string) {
	m := captureAfterHost.FindStringSubmatch(value)
	if m == nil || HasAlternation(expr) {
		return expr, value
	}
	capture, rest := "$"+m[1], m[2]
	begin := -1
	end := -1
	n := 0
	scan(expr, func(at int, c byte, escaped, class bool, depth int) {
		switch {
		case escaped || class || end >= 0:
		case c == '(' && begin < 0 && (!strings.HasPrefix(expr[at+1:], "?") || strings.HasPrefix(expr[at+1:], "?<") || strings.HasPrefix(expr[at+1:], "?P<")):
			n++
			if n == int(capture[1]-'0') && depth == 0 {
				begin = at
			}
		case c == ')' && begin >= 0 && depth == 1:
			end = at
		}
	})
	if end < 0 {
		return expr, value
	}
	path, rooted := strings.CutPrefix(strings.TrimPrefix(expr[begin+1:end], `\`), "/")
	after := expr[end+1:]
	switch {
	case !rooted || HasAlternation(path) || strings.IndexAny(path, "*+?{") == 0 || strings.IndexAny(after, "*+{") == 0:
		return expr, value
	case !strings.HasPrefix(after, "?"):
		expr = expr[:begin] + "/(" + path + ")" + after
	case strings.IndexAny(after[1:], "?+") == 0 || rest != "" && rest[0] != '?' && !strings.HasPrefix(rest, "$is_args") || strings.Contains(rest, capture):
		// If the optional group doesn't match, the added slash could change the target's path.
		return expr, value
	default:
		expr = expr[:begin] + "(?:/(" + path + "))" + after
	}
	return expr, strings.ReplaceAll(value, capture, "/"+capture)
}
