package table

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// A row whose old address has a query, such as /index.php?id=7, becomes a rule of the link for its path.
// The rows for one path can be anywhere in the table, so the decoder reads ahead, within these limits.
const (
	maxAheadRows  = 20_000
	maxAheadBytes = 8 << 20
)

var errLongTable = fmt.Errorf("an old address can have a query only in a table of up to %d rows and %d MiB; import these rows in a file of their own, after the others",
	maxAheadRows, maxAheadBytes>>20)

// A row is the item for one row of a table.
type row struct {
	entry.Item
	query string // of the old address; the link has only its path
}

// literalQuery matches a query that has a value, and neither placeholders nor a fragment.
var literalQuery = regexp.MustCompile(`^[^*{}()<>$#?\\]+=[^*{}()<>$#?\\]*$`)

// cutQuery removes the query from the slug of l and returns it, if the slug is the address of a single page.
func cutQuery(l *link.Link) string {
	path, query, found := strings.Cut(l.Slug, "?")
	if !found || !literalQuery.MatchString(query) || strings.Contains(query, "=:") || strings.Contains(query, "=[") || placeholder.MatchString(path) {
		return ""
	}
	if path = cmp.Or(path, "/"); !sheet.IsAddress(path) && !isRelativePath(path) {
		return ""
	}
	l.Slug = path
	return strings.ReplaceAll(query, "&amp;", "&") // as copied from a page or a sitemap
}

// readAhead fills r.ahead, and turns the queries into rules if that is the whole table.
func (r *tableDecoder) readAhead() {
	for len(r.ahead) <= maxAheadRows && r.bytesRead <= maxAheadBytes {
		var next row
		if next, r.aheadErr = r.nextRow(); r.aheadErr != nil {
			break
		}
		r.ahead = append(r.ahead, next)
	}
	if errors.Is(r.aheadErr, io.EOF) && slices.ContainsFunc(r.ahead, func(x row) bool { return x.query != "" }) {
		r.mergeQueries()
	}
}

// mergeQueries turns each row in r.ahead that has a query into a rule, or rejects it.
func (r *tableDecoder) mergeQueries() {
	owners := map[link.Key]*row{}                           // the row whose link gets the rules for a path
	plain, shared := rowIndex{}, rowIndex{hasQueries: true} // rows without a query; rows with a query for any domain
	for i := range r.ahead {
		if x := &r.ahead[i]; x.query == "" && x.Link != nil && r.validate(x.Link) == nil {
			owners[x.Link.Key()] = x
			plain.add(x)
		} else if x.query != "" && x.Link.Domain == link.AnyDomain && r.validate(x.Link) == nil {
			shared.add(x)
		}
	}
	for i := range r.ahead {
		x := &r.ahead[i]
		if x.query == "" {
			continue
		}
		owner := cmp.Or(owners[x.Link.Key()], x)
		rule, err := r.queryRule(x)
		if err == nil && owner == x {
			err = plain.checkNotHidden(x.Link, x.Link.Domain)
			if x.Link.Domain != link.AnyDomain {
				err = cmp.Or(err, shared.checkNotHidden(x.Link, link.AnyDomain), plain.checkNotHidden(x.Link, link.AnyDomain))
			}
		}
		if err == nil {
			err = cmp.Or(entry.CheckQueryRule(owner.Link, rule), r.checkStored(owner, rule))
		}
		if err == nil {
			err = owner.addRule(rule, x.Link.Status)
		}
		switch {
		case err != nil:
			*x = row{Item: entry.Item{Line: x.Line, Slug: x.Slug + "?" + x.query, Err: err}}
			continue
		case owner == x:
			r.text.Note(x.Line, x.Slug, "paths that only have rows with a query respond with 404 to other visitors, unless they already have a link, which keeps its target and status; add a row for the path itself")
			owners[x.Link.Key()] = x
			x.Link.Target = ""
			x.query = ""
		default:
			owner.Merged = append(owner.Merged, entry.Item{Line: x.Line, Slug: x.Slug})
		}
		r.text.Note(x.Line, x.Slug, "old addresses with a query became rules of the link for their path")
		owner.HasQueries = true
	}
	for _, owner := range owners {
		if owner.HasQueries {
			owner.finishRules()
		}
	}
	r.ahead = slices.DeleteFunc(r.ahead, func(x row) bool { return x.query != "" })
}

// validate checks l on its own, so that a faulty row doesn't invalidate the link that it would share with others.
func (r *tableDecoder) validate(l *link.Link) error {
	if r.o.Validate == nil {
		return l.Validate(nil)
	}
	return r.o.Validate(l)
}

// queryRule returns the rule for a row that has a query.
func (r *tableDecoder) queryRule(x *row) (link.Rule, error) {
	l := *x.Link
	rule, err := entry.QueryRule(strings.Trim(x.query, "&"))
	if err = cmp.Or(err, r.validate(&l)); err != nil {
		return rule, err
	}
	if text, _ := url.QueryUnescape(x.query); !utf8.ValidString(text) { // QueryRule has checked the escapes.
		return rule, fmt.Errorf("the query %q isn't in UTF-8, so no rule can match it; write a row for the path alone", entry.Clip(x.query))
	}
	if !l.Enabled || l.StartsAt != nil || l.ExpiresAt != nil || l.MaxClicks != nil || len(l.Rules)+len(l.Split) > 0 {
		return rule, errors.New("a row with a query becomes a rule, which can only have a target; it can't be gone, disabled, limited or split")
	}
	rule.Target = l.Target
	l.Rules = []link.Rule{rule}
	return rule, r.validate(&l)
}

// checkStored returns an error if rule wouldn't work with the fields that the link of owner keeps from a stored link.
func (r *tableDecoder) checkStored(owner *row, rule link.Rule) error {
	if r.o.Stored == nil || owner.KeepStored == nil {
		return nil
	}
	stored, err := r.o.Stored(owner.Link.Key())
	if stored == nil {
		return err
	}
	merged := *stored
	if owner.query == "" && !owner.Link.RulesOnly() { // The path has a row of its own.
		merged = *owner.Link
		owner.KeepStored(&merged, stored)
	}
	return entry.CheckQueryRule(&merged, rule)
}

// indexCondition returns the index of the first rule with the condition of rule, or -1.
func indexCondition(rules []link.Rule, rule link.Rule) int {
	return slices.IndexFunc(rules, func(other link.Rule) bool { return reflect.DeepEqual(other.When, rule.When) })
}

// addRule adds the rule of a row with the given status to the link of x.
func (x *row) addRule(rule link.Rule, status int) error {
	l := x.Link
	switch i := indexCondition(l.Rules, rule); {
	case l.Status != status:
		return fmt.Errorf("line %d for the same path has another status than %d; a link can have only one", x.Line, status)
	case i >= 0 && l.Rules[i].Target != rule.Target:
		return errors.New("an earlier row has the same address and another target; remove one of them")
	case i >= 0:
	case len(l.Rules) == link.MaxRules:
		return fmt.Errorf("its path would have more than the %d rules that a link can have", link.MaxRules)
	default:
		l.Rules = append(l.Rules, rule)
	}
	return nil
}

// finishRules orders the rules of x, and makes them add to those of a stored link.
func (x *row) finishRules() {
	// A rule ignores further parameters, so rules with more parameters come first.
	byParameters := func(a, b link.Rule) int { return len(b.When.Query) - len(a.When.Query) }
	slices.SortStableFunc(x.Link.Rules, byParameters)
	keep := x.KeepStored
	rules := x.Link.Rules
	rulesOnly := x.Link.RulesOnly()
	if keep == nil {
		return
	}
	x.KeepStored = func(l, stored *link.Link) {
		isUnlisted := func(rule link.Rule) bool { return indexCondition(rules, rule) < 0 }
		keep(l, stored)
		if rulesOnly && (stored.Target != "" || slices.ContainsFunc(stored.Rules, isUnlisted)) {
			*l = *stored // Nothing changes for the visitors that the table has no row for.
		}
		l.Rules = slices.Clone(stored.Rules)
		for _, rule := range rules {
			if i := indexCondition(l.Rules, rule); i >= 0 {
				l.Rules[i] = rule
			} else if i := slices.IndexFunc(l.Rules, func(other link.Rule) bool { return byParameters(rule, other) < 0 }); i >= 0 {
				l.Rules = slices.Insert(l.Rules, i, rule)
			} else {
				l.Rules = append(l.Rules, rule)
			}
		}
	}
}

// maxCheckedPatterns limits the number of regex links that each path with a query is compared with.
const maxCheckedPatterns = 1000

// A rowIndex finds the rows that match a path.
type rowIndex struct {
	lines      map[link.Key]int // of exact and prefix links, with folded paths as slugs
	regexes    map[*row]*regexp.Regexp
	hasQueries bool
}

func (o *rowIndex) add(x *row) {
	if o.lines == nil {
		o.lines, o.regexes = map[link.Key]int{}, map[*row]*regexp.Regexp{}
	}
	if l := x.Link; l.Match != link.Regex {
		o.lines[link.Key{Domain: l.Domain, Match: l.Match, Slug: entry.FoldPath(entry.Stem(l))}] = x.Line
	} else if len(o.regexes) < maxCheckedPatterns {
		o.regexes[x], _ = link.CompileRegex(l.Slug) // The link has been validated.
	}
}

// checkNotHidden returns an error if one of the rows for domain matches the path of l. With only rules, l would
// take that row's visitors.
func (o *rowIndex) checkNotHidden(l *link.Link, domain string) error {
	path := "/" + entry.Stem(l)
	line := o.lines[link.Key{Domain: domain, Slug: entry.FoldPath(path)}]
	for i := range len(path) + 1 {
		if i == len(path) || path[i] == '/' {
			line = max(line, o.lines[link.Key{Domain: domain, Match: link.Prefix, Slug: entry.FoldPath(path[:i])}])
		}
	}
	for x, re := range o.regexes {
		if x.Link.Domain == domain && re.MatchString(path) {
			line = max(line, x.Line)
		}
	}
	if line > 0 {
		return entry.HidingError(l, fmt.Sprint("line ", line), o.hasQueries)
	}
	return nil
}
