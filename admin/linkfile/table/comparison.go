package table

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/apache"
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
	asWritten: sheet.NewWords("exact, exact match, equals, plain, literal, static, wildcard, glob, pattern"),
	byStart:   sheet.NewWords("prefix, start, starts with, begins with"),
	byPart:    sheet.NewWords("contains"),
	byEnd:     sheet.NewWords("suffix, end, ends with"),
	byRegex:   sheet.NewWords("regex, regexp, regular expression"),
}

// comparisonNames lists the names of columns that hold comparisons if their values are comparisonWords.
var comparisonNames = sheet.NewWords("matching, match type, comparison, format, type, kind, rule type")

// comparisonColumn stands for such a column in a header. The decoder reads its cells itself.
var comparisonColumn = &column{name: "match"}

func parseComparison(text string) (comparison, error) {
	word := sheet.Fold(text)
	if i := slices.IndexFunc(comparisonWords, func(w sheet.Words) bool { return w.Has(word) }); i >= 0 {
		return comparison(i), nil
	}
	return asWritten, fmt.Errorf("%q is unknown; write exact, prefix, contains, suffix or regex", entry.Clip(text))
}

// addComparison finds the column of comparisons in a table that has no column for the match.
func (h *header) addComparison(samples []sample) {
	isComparison := func(text string) bool {
		_, err := parseComparison(text)
		return err == nil
	}
	for _, i := range h.findUnused(samples, func(s sample) bool { return s.most(isComparison) }) {
		if !h.has("match") && comparisonNames.Has(sheet.Fold(h.names[i])) {
			h.columns[i] = comparisonColumn
		}
	}
}

// convertSlug turns the link of it into a prefix or regex link if the comparison or the slug itself
// says that it stands for several paths.
func (r *tableDecoder) convertSlug(it *entry.Item, how comparison, explicit *entry.Explicit, line int) error {
	l := it.Link
	switch {
	case l.Slug == "":
		return nil
	case how == byRegex || strings.HasPrefix(l.Slug, "^/"):
		return r.convertRegex(it, line)
	case how == asWritten || strings.Contains(l.Slug, "*"):
		return r.convertPattern(it, explicit, line)
	}
	startsSegment := strings.HasPrefix(l.Slug, "/")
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
	if how == byEnd {
		expr = strings.TrimSuffix(expr, "/") + "/?$"
	} else {
		path += "x" // An exact link for the text itself doesn't hide the longer paths.
	}
	l.Match, l.Slug, it.Pattern = link.Regex, "(?i)"+expr, path
	return nil
}

// convertRegex handles a slug that is a PCRE expression, to whose groups the target refers as $1 to $9.
func (r *tableDecoder) convertRegex(it *entry.Item, line int) error {
	l := it.Link
	x, err := pcre.Parse(l.Slug, false)
	if err == nil {
		err = x.CheckRawPath()
	}
	if err != nil {
		return &link.FieldError{Field: "slug", Problem: err.Error()}
	}
	// Some systems leave out the first slash, and others include the host or the query.
	if !strings.HasPrefix(strings.TrimPrefix(l.Slug, "^"), "/") || strings.Contains(l.Slug, `\?`) {
		const format = "the expression %q must describe only the path, from its first slash, as in ^/blog/(.*)"
		return &link.FieldError{Field: "slug", Problem: fmt.Sprintf(format, entry.Clip(l.Slug))}
	}
	if l.Target, err = apache.TranslateTarget(l.Target, &x); err != nil {
		return &link.FieldError{Field: "target", Problem: err.Error()}
	}
	r.text.Note(line, l.Slug, "regular expressions became regex links")
	l.Match, l.Macros = link.Regex, true
	it.Pattern = entry.ExamplePath(l)
	return nil
}
