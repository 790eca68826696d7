package services

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/raftstore/link"
)

const (
	// maxParams is the number of capture groups that a target can refer to by number.
	maxParams = 9
	// maxVariants limits the number of links for the optional parameters of one entry.
	maxVariants = 16
)

// A pathMatcher is the key of a link, along with the values that its target can use.
type pathMatcher struct {
	match link.Match
	slug  string
	// macros maps each parameter's name and number to its macro. The macro is empty if the
	// parameter is absent from the paths that this key matches.
	macros map[string]string
	// precise is set for a prefix link. It is the regex for the paths that the service matched.
	precise *pathMatcher
}

// matchers returns the keys of the links that together match p, in the order in which the service
// tries them. It prefers exact and prefix links to a regex, because they are faster and their number
// is unlimited.
func (p pathPattern) matchers(s *service, prefix, target string) ([]pathMatcher, error) {
	if _, tail := p.head(); len(tail) == 0 { // a single path has no parameters or variants
		m, err := p.matcher(s, prefix, nil)
		return []pathMatcher{m}, err
	}
	absent, params := map[string]string{}, 0
	for i := range p {
		if p[i].param {
			params++
			absent[strconv.Itoa(params)] = ""
			absent[p[i].name] = ""
			p[i].number = params
		}
	}
	if params > maxParams {
		return nil, errors.New("the path has more than nine placeholders")
	}
	variants := []pathPattern{nil}
	for i, t := range p {
		// An optional parameter needs a link for each case if one is a prefix link, or if its slash
		// disappears from the target along with it.
		split := t.modifier == '*' || t.modifier == '?'
		split = split && (i == len(p)-1 && p.isPrefix() || s.dropsSlash && t.text != "" && t.name != "" && strings.Contains(target, "/:"+t.name))
		// Next.js also merges the slashes around an empty value, which only the root path has.
		split = split || s.dropsSlash && p.isPrefix() && p[0].text == "/" && t.name != "" && strings.Contains(target, "/:"+t.name+"/")
		var next []pathPattern
		for _, v := range variants {
			t.present = split
			next = append(next, v.with(t))
			if split {
				next = append(next, v)
			}
		}
		if variants = next; len(variants) > maxVariants {
			return nil, errors.New("the path has more than four optional placeholders")
		}
	}
	matchers := make([]pathMatcher, len(variants))
	for i, v := range variants {
		var err error
		if matchers[i], err = v.matcher(s, prefix, absent); err != nil {
			return nil, err
		}
	}
	return matchers, nil
}

// with returns a copy of p that ends in t. Adjacent text is joined.
func (p pathPattern) with(t pathToken) pathPattern {
	if n := len(p) - 1; n >= 0 && p[n].expr == "" && t.expr == "" {
		p, t.text = p[:n], p[n].text+t.text
	}
	return append(slices.Clip(p), t)
}

// head returns the literal text at the start of p, and the tokens that follow it.
func (p pathPattern) head() (string, pathPattern) {
	if len(p) > 0 && p[0].expr == "" {
		return p[0].text, p[1:]
	}
	return "", p
}

// isPrefix reports whether p consists of a directory and a wildcard for everything below it.
func (p pathPattern) isPrefix() bool {
	head, tail := p.head()
	if len(tail) != 1 || !strings.HasSuffix(head+tail[0].text, "/") {
		return false
	}
	t := tail[0]
	return t.expr == segmentExpr && t.modifier == '*' && t.text == "/" || t.expr == restExpr && (t.modifier == 0 || t.modifier == '?')
}

// matcher returns the key of one link for p. The map absent has an empty macro for each parameter of
// the entry.
func (p pathPattern) matcher(s *service, prefix string, absent map[string]string) (m pathMatcher, err error) {
	head, tail := p.head()
	if len(p) == 0 {
		head = "/"
	}
	if len(tail) == 0 {
		m.match, m.macros = link.Exact, absent
		m.slug, err = entry.PathToSlug(head)
		return m, err
	}
	t := tail[0]
	slug, err := entry.PathToSlug(head + t.text)
	regex := p.regexMatcher(s, prefix, absent)
	if err != nil || !p.isPrefix() {
		return regex, err
	}
	macros, macro := maps.Clone(absent), "{+path}"
	if s.slash == slashRemoved || s.slash != slashSignificant && t.expr == segmentExpr {
		macro = "{+trimmed_path}"
	}
	if t.param {
		macros[t.name], macros[strconv.Itoa(t.number)] = macro, macro
	}
	return pathMatcher{link.Prefix, slug + "*", macros, &regex}, nil
}

// regexMatcher returns a regex link for p. If the service ignores case, the regex does so after the
// import's prefix.
func (p pathPattern) regexMatcher(s *service, prefix string, absent map[string]string) pathMatcher {
	m := pathMatcher{match: link.Regex, slug: "^", macros: maps.Clone(absent)}
	groups, last := 0, p[len(p)-1]
	for i, t := range p {
		text, group := regexp.QuoteMeta(t.text), t.expr
		if i == len(p)-1 && s.slash == slashRemoved {
			group = withoutLastSlash(group, strings.HasSuffix(m.slug+text, "/") && (m.slug+text != "^/" || t.present))
		}
		if !t.param {
			m.slug += text + group
			continue
		}
		groups++
		macro := "{+" + strconv.Itoa(groups) + "}"
		m.macros[strconv.Itoa(t.number)], m.macros[t.name] = macro, macro
		if t.modifier == '*' || t.modifier == '+' {
			group = fmt.Sprintf("(?:%s)(?:%s(?:%[1]s))*", group, text)
		}
		group = text + "(" + group + ")"
		if !t.present && (t.modifier == '*' || t.modifier == '?') {
			group = "(?:" + group + ")?"
		}
		m.slug += group
	}
	switch {
	case last.expr == restExpr && (last.modifier == 0 || last.present) && s.slash != slashRemoved:
	case s.slash == slashSignificant, s.slash == slashAllowed && strings.HasSuffix(m.slug, "/"):
		m.slug += "$"
	default:
		m.slug = strings.TrimSuffix(m.slug, "/") + "/?$"
	}
	if anchor := "^/" + regexp.QuoteMeta(prefix); s.ignoresCase && prefix != "" && strings.HasPrefix(m.slug, anchor) {
		m.slug = anchor + "(?i)" + m.slug[len(anchor):]
	} else if s.ignoresCase {
		m.slug = "(?i)" + m.slug
	}
	return m
}

// withoutLastSlash adapts expr, which ends a pattern, to a service that removes the trailing slash
// before it matches a path. If afterSlash is set, an empty match would leave such a slash.
func withoutLastSlash(expr string, afterSlash bool) string {
	switch {
	case expr == restExpr && afterSlash:
		return ".+?"
	case !strings.HasSuffix(expr, segmentExpr) && endsInRepetition.MatchString(expr):
		return expr + "?"
	}
	return expr
}

var endsInRepetition = regexp.MustCompile(`[.\])][*+]$`)
