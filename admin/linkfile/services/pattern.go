package services

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
)

// A pathToken is a piece of a source pattern: literal text, a parameter that the target can refer
// to, or a wildcard.
type pathToken struct {
	// text is the decoded literal text. For a parameter, it is the delimiter before the parameter,
	// which is optional or repeated along with it.
	text     string
	expr     string // regex for the parameter or wildcard; empty for literal text
	param    bool
	name     string // name of the parameter, if it has one
	number   int    // position among the parameters, counting from 1; set by matchers
	modifier byte   // '?', '*', '+' or 0
	present  bool   // the parameter is required, although its modifier makes it optional
}

const (
	segmentExpr = "[^/]+"
	restExpr    = ".*"
)

// A pathPattern is a parsed source pattern of a hosting service.
type pathPattern []pathToken

// appendText appends literal text, which may be percent-encoded.
func (p *pathPattern) appendText(text string) error {
	text, err := entry.UnescapeKey(text)
	switch n := len(*p); {
	case text == "":
	case n > 0 && (*p)[n-1].expr == "":
		(*p)[n-1].text += text
	default:
		*p = append(*p, pathToken{text: text})
	}
	return err
}

// placeholder matches a named path segment such as ":id".
var placeholder = regexp.MustCompile(`:([A-Za-z]\w*)`)

// unsupportedName matches a segment that is a placeholder on Netlify, but text on Cloudflare Pages.
var unsupportedName = regexp.MustCompile(`/:[\d_]\w*`)

// parseSplatPattern parses a path in the syntax of _redirects, in which ":name" matches a segment
// and "*", the splat, matches any number of them. The path must be percent-encoded.
//
// On Netlify, a placeholder is a whole segment. Cloudflare Pages also has them within a segment. They
// are read that way only if target refers to them, which partial reports.
func parseSplatPattern(path, target string) (p pathPattern, partial bool, err error) {
	if _, err := entry.DecodePath(path); err != nil {
		return nil, false, err
	}
	if !strings.ContainsAny(path, ":*") { // most lines of a large file
		err = p.appendText(path)
		return p, false, err
	}
	if name := unsupportedName.FindString(path); name != "" {
		return nil, false, fmt.Errorf("the placeholder %s must start with a letter, as in :id", entry.Clip(name[1:]))
	}
	stem, tail, splat := strings.Cut(path, "*")
	if last := stem[strings.LastIndexByte(stem, '/')+1:]; splat && strings.HasPrefix(last, ":") && strings.Contains(target, last+"*") {
		// The star in ":path*" is part of the name.
		stem = path
		tail = ""
		splat = false
	}
	if strings.Contains(tail, "*") || tail != "" && (tail[0] != '/' || !strings.HasSuffix(stem, "/")) {
		return nil, false, errors.New("a path can have one star, which must be a whole segment or be at the end")
	}
	appendSegments := func(path string) {
		for segment := range strings.SplitAfterSeq(path, "/") {
			end := 0
			for _, at := range placeholder.FindAllStringIndex(segment, -1) {
				whole := strings.TrimSuffix(segment, "/")
				switch used := strings.Contains(target, segment[at[0]:at[1]]); {
				case at[0] < end:
					continue
				case at[0] == 0 && (!used || strings.Contains(target, whole) && strings.Count(whole, ":") == 1):
					at[1] = len(whole)
				case !used:
					continue
				default:
					partial = true
				}
				err = cmp.Or(err, p.appendText(segment[end:at[0]]))
				t := pathToken{expr: segmentExpr, param: true, name: segment[at[0]+1 : at[1]]}
				if slices.Contains(p, t) {
					t.name = "" // the target gets the first value
				}
				p, end = append(p, t), at[1]
			}
			err = cmp.Or(err, p.appendText(segment[end:]))
		}
	}
	rest := pathToken{expr: restExpr, param: true, name: "splat"}
	switch bare, slash := strings.CutSuffix(stem, "/"); {
	case !splat:
		appendSegments(stem)
	case slash: // "/a/*" also matches "/a", and "/a/*/b" matches "/a/b"
		appendSegments(bare)
		rest.text, rest.modifier = "/", '?'
		p = append(p, rest)
		appendSegments(tail)
	default:
		appendSegments(stem)
		if joinedSplat.MatchString(target) {
			partial = true
		} else {
			p = append(p, pathToken{expr: "/?"})
		}
		p = append(p, rest)
	}
	return p, partial, err
}

// joinedSplat matches a target such as "/new:splat", which needs the slash that follows "/old" in
// "/old*". Netlify leaves that slash out of the splat.
var joinedSplat = regexp.MustCompile(`\w:splat`)

// leadingName matches a parameter's name at the start of a string.
var leadingName = regexp.MustCompile(`^:\w+`)

// parseRoutePattern parses a path in the syntax of the library path-to-regexp, which Vercel, Next.js
// and Firebase use. A parameter is ":name", "(regex)" or ":name(regex)", and may be followed by "?",
// "*" or "+". A backslash makes the next character literal.
func parseRoutePattern(source string, s *service) (p pathPattern, err error) {
	var text []byte
	for rest := source; rest != ""; {
		name := leadingName.FindString(rest)
		switch c := rest[0]; {
		case c == '\\' && len(rest) > 1:
			text, rest = append(text, rest[1]), rest[2:]
			continue
		case strings.HasPrefix(rest, "{/}?"):
			err = cmp.Or(err, p.appendText(string(text)))
			p = append(p, pathToken{expr: "/?"})
			text = nil
			rest = rest[len("{/}?"):]
			continue
		case strings.IndexByte("*+?{}#", c) >= 0:
			return nil, fmt.Errorf(`%q isn't supported at this place in the source; write :name* for the rest of the path, and use "has" for a query`, c)
		case name == "" && c != '(':
			text, rest = append(text, c), rest[1:]
			continue
		}
		t := pathToken{expr: segmentExpr, param: true, name: strings.TrimPrefix(name, ":")}
		if rest = rest[len(name):]; strings.HasPrefix(rest, "(") {
			var errGroup error
			if t.expr, rest, errGroup = cutGroup(rest); errGroup != nil {
				return nil, errGroup
			}
		}
		if rest != "" && strings.IndexByte("*+?", rest[0]) >= 0 {
			t.modifier, rest = rest[0], rest[1:]
			if n := len(text) - 1; n >= 0 && (text[n] == '/' || text[n] == '.') {
				t.text, text = string(text[n:]), text[:n]
			}
		}
		if t.expr == segmentExpr {
			if s.firstTakesMost && len(p) > 0 {
				splitAtLast(string(text)+t.text, &p[len(p)-1], &t)
			}
			if t.modifier == 0 && rest != "" && rest[0] != '/' {
				t.expr += "?"
			}
		}
		err = cmp.Or(err, p.appendText(string(text)))
		p, text = append(p, t), nil
	}
	err = cmp.Or(err, p.appendText(string(text)))
	return p, err
}

// splitAtLast makes two parameters in one segment divide it at the last occurrence of separator.
func splitAtLast(separator string, first, second *pathToken) {
	switch {
	case !first.param || separator == "" || strings.Contains(separator, "/"):
	case len(separator) == 1:
		second.expr = "[^/" + regexp.QuoteMeta(separator) + "]+"
	case first.expr == segmentExpr+"?":
		first.expr = segmentExpr
	}
}

// cutGroup splits s, which starts with "(", into the regex between the parentheses and the rest.
func cutGroup(s string) (expr, rest string, err error) {
	depth := 0
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '(':
			depth++
		case ')':
			depth--
			if depth > 0 {
				continue
			}
			x, err := pcre.Parse(s[1:i], false)
			if err == nil && (i == 1 || len(x.Groups) > 0) {
				err = fmt.Errorf("the group %s is empty or has a group that captures; write (?:…) inside it", entry.Clip(s[:i+1]))
			}
			return s[1:i], s[i+1:], err
		}
	}
	return "", "", errors.New(`a "(" in the source is never closed; write \\( for the character itself`)
}

// maxGlobDepth limits the nesting of alternatives in a glob.
const maxGlobDepth = 16

// partialGlobstar matches "**" in a segment with other text, where it means the same as "*".
var partialGlobstar = regexp.MustCompile(`([\w.-])\*\*|\*\*([\w.-])`)

// unsupportedGlob matches a range such as "{1..3}", or an escaped character.
var unsupportedGlob = regexp.MustCompile(`\{\w+\.\.[\w.]+\}|\\.`)

// parseGlob parses a path in the glob syntax of Firebase: "*", "**", "?", "[a-z]", "{a,b}", and the
// lists "@(a|b)", "?(a|b)", "*(a|b)" and "+(a|b)".
func parseGlob(glob string) (p pathPattern, err error) {
	if part := unsupportedGlob.FindString(glob); part != "" {
		return nil, fmt.Errorf("%s isn't supported in a source; use a regex instead", entry.Clip(part))
	}
	glob = partialGlobstar.ReplaceAllString(glob, "$1*$2")
	for rest := glob; rest != ""; {
		if i := strings.IndexAny(rest+"*", "*?[{@+!"); i > 0 {
			err, rest = cmp.Or(err, p.appendText(rest[:i])), rest[i:]
			continue
		}
		expr, n, errWildcard := translateWildcard(rest, 0)
		switch {
		case errWildcard != nil:
			return nil, errWildcard
		case rest[:n] == "*" && strings.HasSuffix(glob[:len(glob)-len(rest)], "/") && (rest == "*" || rest[1] == '/'):
			p = append(p, pathToken{expr: segmentExpr})
		case expr == regexp.QuoteMeta(rest[:n]):
			err = cmp.Or(err, p.appendText(rest[:n]))
		default:
			p = append(p, pathToken{expr: expr})
		}
		rest = rest[n:]
	}
	return p, err
}

// translateWildcard returns a regex for the wildcard or character at the start of glob, and its
// length in bytes.
func translateWildcard(glob string, depth int) (expr string, n int, err error) {
	switch c := glob[0]; {
	case depth > maxGlobDepth:
		return "", 0, fmt.Errorf("the alternatives in the source are nested more than %d deep", maxGlobDepth)
	case strings.HasPrefix(glob, "!("):
		return "", 0, errors.New("it matches all paths except some, which a link can't")
	case c == '{':
		return translateAlternatives(glob, 1, ',', '}', depth)
	case strings.IndexByte("@?*+", c) >= 0 && strings.HasPrefix(glob[1:], "("):
		expr, n, err = translateAlternatives(glob, 2, '|', ')', depth)
		return expr + strings.TrimPrefix(glob[:1], "@"), n, err
	case strings.HasPrefix(glob, "**/"):
		return "(?:.*/)?", 3, nil
	case strings.HasPrefix(glob, "**"):
		return restExpr, 2, nil
	case c == '*':
		return "[^/]*", 1, nil
	case c == '?':
		return "[^/]", 1, nil
	case c == '[' && strings.Contains(glob, "]"):
		n = strings.IndexByte(glob, ']') + 1
		return strings.Replace(glob[:n], "[!", "[^", 1), n, nil
	}
	return regexp.QuoteMeta(glob[:1]), 1, nil
}

// translateAlternatives is like translateWildcard for a list whose first item starts at glob[n].
func translateAlternatives(glob string, n int, separator, end byte, depth int) (string, int, error) {
	var b strings.Builder
	for n < len(glob) {
		expr, length, err := translateWildcard(glob[n:], depth+1)
		switch {
		case err != nil:
			return "", 0, err
		case glob[n] == end:
			return "(?:" + b.String() + ")", n + 1, nil
		case glob[n] == separator:
			expr = "|"
		}
		b.WriteString(expr)
		n += length
	}
	return "", 0, fmt.Errorf("the source lacks a %q", end)
}
