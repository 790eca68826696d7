package table

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

const bracketedName = `\{\pL[\pL\w-]*\}|\[\pL[\pL\w-]*\]|<\pL[\pL\w-]*>`

var (
	// placeholder matches what other systems and people write in a slug for a part of the path.
	placeholder = regexp.MustCompile(bracketedName + `|\B:[A-Za-z]\w*[*+]?|\(\.[*+]\)|\B\*[A-Za-z][\w-]*$|\.?\*+`)
	// reference matches what they write in a target for that part.
	reference = regexp.MustCompile(bracketedName + `|\B:[A-Za-z]\w*[*+]?|\$(?:\d+|\{\d\})|\B\*$`)
	// starRating matches a slug without a leading slash whose only star follows a digit, as in go/5*hotel.
	starRating = regexp.MustCompile(`^[^/*][^*]*\d\*\pL[^*]*$`)
	// starAfterWord matches a wildcard as in sale* or news-*, but not the star of 5*.
	starAfterWord = regexp.MustCompile(`[\pL-]\*`)
	// namedSegment matches a whole segment such as :id.
	namedSegment = regexp.MustCompile(`/:[A-Za-z]\w*[*+]?(?:/|$)`)
	// foreignSyntax matches the placeholders that are never meant as text: a segment such as {id}, and a
	// named group of a regular expression.
	foreignSyntax = regexp.MustCompile(`/\{\w+\}(?:/|$)|\(\?P?<\w+>[^)]*\)`)
)

// maxPlaceholders is the number of groups that a target can refer to.
const maxPlaceholders = 9

// A slugPattern is a slug that has placeholders, such as posts/{id} or news-*.
type slugPattern struct {
	placeholders []string
	texts        []string // the text before each placeholder, and after the last
}

func parseSlugPattern(slug string) slugPattern {
	return slugPattern{placeholder.FindAllString(slug, -1), placeholder.Split(slug, -1)}
}

// placeholderName returns the name or number in a placeholder or reference. It is empty for a wildcard.
func placeholderName(s string) string { return strings.Trim(s, "{}[]<>():$.*+") }

func hasName(s string) bool { return placeholderName(s) != "" }

// isPrefix reports whether the only placeholder is a final wildcard after a slash, as in docs/*.
func (p slugPattern) isPrefix() bool {
	if len(p.placeholders) != 1 || p.texts[1] != "" || !strings.HasSuffix(p.texts[0], "/") {
		return false
	}
	return p.placeholders[0][0] != ':' && strings.Contains(p.placeholders[0], "*")
}

// regex returns an expression with a group for each placeholder. Like an exact link, it ignores case
// and a trailing slash.
func (p slugPattern) regex() string {
	expr := "(?i)^"
	for i, s := range p.placeholders {
		expr += regexp.QuoteMeta(p.texts[i])
		switch {
		case s[0] == ':' && strings.HasSuffix(s, "*") && strings.HasSuffix(expr, "/"):
			expr = strings.TrimSuffix(expr, "/") + "(?:/(.*))?"
		case strings.Contains(s, "*"):
			expr += "(.*)"
		case strings.Contains(s, "+"):
			expr += "(.+)"
		default:
			expr += "([^/]+)"
		}
	}
	end := p.texts[len(p.placeholders)]
	if end == "/" && strings.HasSuffix(expr, ")") && !strings.HasSuffix(expr, "([^/]+)") {
		expr = strings.TrimSuffix(expr, ")") + "?)" // The wildcard must not capture that slash.
	}
	return expr + regexp.QuoteMeta(strings.TrimSuffix(end, "/")) + "/?$"
}

// indexOf returns the index of the placeholder that ref refers to, or -1 if there isn't exactly one.
func (p slugPattern) indexOf(ref string) int {
	name := placeholderName(ref)
	if n, err := strconv.Atoi(name); err == nil && n <= len(p.placeholders) {
		return n - 1
	}
	fits := func(s string) bool { return placeholderName(s) == name || ref == ":splat" && !hasName(s) }
	i := slices.IndexFunc(p.placeholders, fits)
	if slices.ContainsFunc(p.placeholders[i+1:], fits) {
		return -1
	}
	return i
}

// convertTarget replaces the references in target with macros. It also returns the first reference that
// has no placeholder. In the target of a plain wildcard, a name in brackets is a macro or text instead.
func (p slugPattern) convertTarget(target string) (converted, unknown string) {
	converted = reference.ReplaceAllStringFunc(target, func(ref string) string {
		switch i := p.indexOf(ref); {
		case ref == "*" && !strings.HasSuffix(target, "/*") && (p.isPrefix() || !strings.HasSuffix(target, "-*")):
		case len(ref) > len("$1") && ref[0] == '$' && ref[1] != '{': // a price
		case i < 0 && isOwnMacro(ref):
		case i >= 0 && p.isPrefix():
			return "{+path}"
		case i >= 0:
			return fmt.Sprintf("{+%d}", i+1)
		case ref[0] == '$' || ref == "*" || ref == ":splat" || slices.ContainsFunc(p.placeholders, hasName):
			unknown = cmp.Or(unknown, ref)
		}
		return ref
	})
	if path, _, _ := strings.Cut(converted, "?"); strings.Contains(path, "*") && !p.isPrefix() {
		unknown = cmp.Or(unknown, "*")
	}
	for _, s := range p.placeholders {
		if s[0] == ':' && strings.Contains(converted, s) { // It follows a letter, as in v:id.
			unknown = cmp.Or(unknown, s)
		}
	}
	return converted, unknown
}

// isOwnMacro reports whether ref is one of Turnout's macros, such as {click_id}. Beside placeholders,
// {slug} and {path} are more likely to be misspelled references.
func isOwnMacro(ref string) bool {
	_, err := link.Compile("https://example.com/?a="+ref, true, nil)
	return ref[0] == '{' && ref != "{slug}" && ref != "{path}" && err == nil
}

// convertPattern turns the link of it into a prefix or regex link if its slug has placeholders. It fails if
// the slug is a pattern that can't be converted.
func (r *tableDecoder) convertPattern(it *entry.Item, explicit *entry.Explicit, line int) error {
	l := it.Link
	if !strings.ContainsAny(l.Slug, "*({[<") && !strings.Contains(l.Slug, "/:") {
		return nil
	}
	if !l.Macros || strings.Contains(strings.ToUpper(l.Slug), "%2A") { // Both are meant as text.
		return nil
	}
	foreign := strings.Trim(foreignSyntax.FindString(l.Slug), "/")
	if strings.HasPrefix(foreign, "(") {
		return placeholderError("slug", foreign)
	}
	hasSegment := foreign != "" || sheet.IsAddress(l.Slug) && namedSegment.MatchString(l.Slug)
	isPath := strings.Contains(l.Slug, "/") && !starRating.MatchString(l.Slug)
	if _, path, isURL := entry.SplitWebURL(l.Slug); isURL {
		isPath = strings.Count(path, "/") > 1 || starAfterWord.MatchString(path)
	}
	if err := r.o.LocateLink(l, *explicit, r.text, line); err != nil {
		return err
	}
	explicit.Located = true
	path := "/" + strings.TrimPrefix(l.Slug, "/")
	p := parseSlugPattern(path)
	if p.isPrefix() && strings.HasSuffix(l.Target, "/**") {
		l.Target = strings.TrimSuffix(l.Target, "*")
	}
	target, unknown := p.convertTarget(l.Target)
	isUsed := target != l.Target
	if n, err := strconv.Atoi(placeholderName(unknown)); err == nil && len(p.placeholders) == 0 && n > strings.Count(path, "(") {
		unknown = "" // The slug has no such group, so this is a price.
	}
	// Lists of broken links have addresses such as /blog/[slug], so a name is a placeholder only if the
	// target uses one, or in /{id} and /:id. A star in a short link such as 5* is text.
	isPattern := isUsed || len(p.placeholders) > 0 && (isPath && !slices.ContainsFunc(p.placeholders, hasName) || hasSegment)
	// "/(a|b)/.*" is a regular expression, and the dot in "/index.*" may or may not be text.
	isClear := len(p.placeholders) <= maxPlaceholders && !strings.ContainsAny(strings.Join(p.texts, ""), `^$\|()[]{}`) &&
		(p.isPrefix() || !slices.Contains(p.placeholders, ".*"))
	switch {
	case unknown != "" && (isUsed || unknown[0] == '$' || isPattern):
		return placeholderError("target", unknown)
	case isUsed && !isClear:
		return placeholderError("slug", p.placeholders[0])
	case isPattern && isClear && p.isPrefix():
		l.Slug, l.Target = cmp.Or(p.texts[0][1:], "/")+"*", target
		if isUsed {
			r.text.Note(line, "", "$1 or * in the target of a slug that ends in * became {+path}, the rest of the path")
		}
	case isPattern && isClear:
		r.text.Note(line, l.Slug, "slugs with placeholders or wildcards became regex links")
		l.Match = link.Regex
		l.Slug = p.regex()
		l.Target = target
		it.Pattern = path
	case foreign != "":
		return placeholderError("slug", foreign)
	case isPath && len(p.placeholders) > 0 && !(p.isPrefix() && p.placeholders[0] == "*"):
		r.text.Note(line, l.Slug, "slugs that look like patterns match only that very text; for a part of the path that varies, write *")
	}
	return nil
}

func placeholderError(field, text string) error {
	const format = "%s is another system's placeholder; write a prefix such as blog/* with {+path} in the target, or add a column match with regex and write {1}"
	return &link.FieldError{Field: field, Problem: fmt.Sprintf(format, entry.Clip(text))}
}
