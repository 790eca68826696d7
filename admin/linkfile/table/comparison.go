package table

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// A comparison is the way in which another system compares a request with the old address of a row.
type comparison int

const (
	asWritten comparison = iota // the whole path, which may have wildcards
	byStart
	byPart
	byEnd
	byRegex
)

// comparisonWords lists the words for each comparison.
var comparisonWords = []sheet.Words{
	asWritten: sheet.NewWords("exact, exact match, equals, plain, literal, wildcard, glob, pattern"),
	byStart:   sheet.NewWords("prefix, start, starts with, begins with"),
	byPart:    sheet.NewWords("contains"),
	byEnd:     sheet.NewWords("suffix, end, ends with"),
	byRegex:   sheet.NewWords("regex, regexp, regex match, regular expression"),
}

// comparisonNames lists the names of columns that hold comparisons if their values are comparisonWords.
var comparisonNames = sheet.NewWords("matching, match type, comparison, format, type, kind, rule type")

// regexFlagNames lists the names of columns that indicate whether a row has a regular expression.
var regexFlagNames = sheet.NewWords("regex, regexp, is regex, is regexp, enable regex")

// comparisonColumn marks a column of comparisons or regex flags in a header. The decoder reads its cells itself.
var comparisonColumn = &column{name: "match"}

// parseComparison returns the comparison in a cell of the named column, and reports whether it is known.
func parseComparison(name, text string) (comparison, bool) {
	if regexFlagNames.Has(sheet.Fold(name)) {
		isRegex, ok := parseFlag(text)
		if isRegex {
			return byRegex, true
		}
		return asWritten, ok
	}
	word := sheet.Fold(text)
	i := slices.IndexFunc(comparisonWords, func(w sheet.Words) bool { return w.Has(word) })
	return comparison(max(i, 0)), i >= 0
}

func isComparisonName(name string) bool {
	return comparisonNames.Has(sheet.Fold(name)) || regexFlagNames.Has(sheet.Fold(name))
}

// addComparison finds the columns of comparisons. The column for the match is one if it has other words than Turnout's.
func (h *header) addComparison(samples []sample) {
	for i, name := range h.names {
		isKnown := func(text string) bool {
			_, ok := parseComparison(name, text)
			return ok
		}
		isForeign := func(text string) bool { return isKnown(text) && columnNamed("match").set(link.New(), text) != nil }
		isFree := h.columns[i] == nil && !h.hasOwnMatch() && !h.skips(name)
		if isFree && isComparisonName(name) && samples[i].most(isKnown) || h.indexOf("match") == i && slices.ContainsFunc(samples[i], isForeign) {
			h.columns[i] = comparisonColumn
		}
	}
}

// convertSlug turns the link of it into a prefix or regex link if the comparison or the slug itself
// indicates that it matches several paths.
func (r *tableDecoder) convertSlug(it *entry.Item, how comparison, explicit *entry.Explicit, line int) error {
	l := it.Link
	switch {
	case l.Slug == "":
		return nil
	case how == byRegex || isAnchored(l.Slug):
		return r.convertRegex(it, line)
	case how == asWritten || strings.Contains(l.Slug, "*"):
		return r.convertPattern(it, explicit, line)
	}
	startsSegment := sheet.IsAddress(l.Slug)
	if err := r.o.LocateLink(l, *explicit, r.text, line); err != nil {
		return err
	}
	explicit.Located = true
	if _, unknown := (slugPattern{}).convertTarget(l.Target); unknown != "" {
		return placeholderError("target", unknown)
	}
	r.text.Note(line, l.Slug, "rows that match a part of the path became prefix or regex links, which don't add the rest of the path to their targets")
	if how == byStart && strings.HasSuffix(l.Slug, "/") {
		l.Slug += "*"
		return nil
	}
	path := "/" + strings.TrimPrefix(l.Slug, "/")
	expr := regexp.QuoteMeta(path)
	if how == byStart {
		expr = "^" + expr
	} else if !startsSegment {
		expr = expr[1:]
	}
	if how == byEnd && path == "/" {
		expr = "/$"
	} else if how == byEnd {
		expr = strings.TrimSuffix(expr, "/") + "/?$"
	} else {
		path += "x" // An exact link for the text itself doesn't hide the longer paths.
	}
	l.Match = link.Regex
	l.Slug = "(?i)" + expr
	it.Pattern = path
	return nil
}

// isAnchored reports whether slug is a regular expression for the start of a path, and not text such as ^_^.
func isAnchored(slug string) bool {
	return strings.HasPrefix(strings.TrimPrefix(slug, "(?i)"), "^") && strings.ContainsAny(slug, "/$")
}

var (
	// omittedSlash matches the start of an expression from a system that leaves out the first slash of a path.
	omittedSlash = regexp.MustCompile(`^((?:\(\?i\))?\^)([\w-]+(?:[/$(]|\\/|$))`)
	// notOnlyPath matches an expression that has a scheme or a query, or is anchored before something other than a slash.
	notOnlyPath     = regexp.MustCompile(`(?:^|[^[\\])\^(?:[^/\\]|\\[^/])|\\\?|:\\?/\\?/`)
	leadingHost     = regexp.MustCompile(`^[\w\\.-]+\.[a-z]+\\?/`)
	leadingWildcard = regexp.MustCompile(`^\^?\(\.[*+]\??\)`)
	// groupReference matches what other systems write in a target for a group of an expression.
	groupReference       = regexp.MustCompile(`[$\\]\d|\$\{\d\}|\{R:\d\}`)
	firstGroupAfterSlash = regexp.MustCompile(`/([$\\]1|\$\{1\}|\{R:1\})`)
	groupMacro           = regexp.MustCompile(`[^$]\{\+?\d\}`)
)

// convertRegex handles a slug that is a PCRE expression.
func (r *tableDecoder) convertRegex(it *entry.Item, line int) error {
	l := it.Link
	expr := omittedSlash.ReplaceAllString(l.Slug, "$1/$2")
	if leadingWildcard.MatchString(expr) && firstGroupAfterSlash.MatchString(l.Target) {
		expr = "^/" + strings.TrimPrefix(expr, "^") // The group must not capture the first slash.
	}
	x, err := pcre.Parse(expr, false)
	if err == nil {
		err = x.CheckRawPath()
	}
	if err != nil {
		return &link.FieldError{Field: "slug", Problem: err.Error()}
	}
	if notOnlyPath.MatchString(x.Expr) || leadingHost.MatchString(x.Expr) && !entry.IsPageName(strings.ReplaceAll(x.Expr, `\`, "")) {
		const format = "the expression %q must describe only the path, from its first slash, as in ^/blog/(.*)"
		return &link.FieldError{Field: "slug", Problem: fmt.Sprintf(format, entry.Clip(l.Slug))}
	}
	l.Match, l.Slug = link.Regex, x.Expr
	if err := convertGroupReferences(l); err != nil {
		return err
	}
	r.text.Note(line, l.Slug, "regular expressions became regex links")
	it.Pattern = entry.ExamplePath(l)
	if longer, _ := regexp.MatchString(x.Expr, it.Pattern+"x"); longer { // The expression has been parsed.
		it.Pattern += "x" // An exact link for /blog/ doesn't hide ^/blog/(.*).
	}
	return nil
}

// convertGroupReferences replaces references such as $1 in the target of the regex link l with macros. It
// fails if the expression lacks one of those groups.
func convertGroupReferences(l *link.Link) (missing error) {
	re, err := link.CompileRegex(l.Slug)
	if err != nil || !l.Macros || groupMacro.MatchString(l.Target) {
		return nil // Validation reports the error, or the target was written for Turnout.
	}
	l.Target = groupReference.ReplaceAllStringFunc(l.Target, func(ref string) string {
		if n := int(strings.Trim(ref, `$\{}R:`)[0] - '0'); n > 0 && n <= re.NumSubexp() {
			return fmt.Sprintf("{+%d}", n)
		}
		missing = &link.FieldError{Field: "target", Problem: fmt.Sprintf("%s can't be filled, because the expression has no such group; as text, write $ as %%24", ref)}
		return ref
	})
	return missing
}
