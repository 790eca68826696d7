package entry

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"turnout/raftstore/link"
)

// FoldPath returns path without the differences that a lookup tolerates: case and a trailing slash.
func FoldPath(path string) string { return strings.ToLower(strings.Trim(path, "/")) }

// TargetQuery returns the parameters of target, as a rule would see them.
func TargetQuery(target string) url.Values {
	target, _, _ = strings.Cut(target, "#")
	_, text, _ := strings.Cut(target, "?")
	query, _ := url.ParseQuery(strings.ReplaceAll(text, ";", "%3B")) // Malformed parameters are left out.
	return query
}

// MatchesQuery reports whether query satisfies the condition that rule has for parameters.
func MatchesQuery(rule link.Rule, query url.Values) bool {
	for name, values := range rule.When.Query {
		isWanted := func(v string) bool {
			return values == nil || slices.Contains(values, v) || slices.Contains(values, "*")
		}
		if slices.ContainsFunc(query[name], isWanted) != (values != nil) {
			return false
		}
	}
	return true
}

// CheckQueryRule returns an error if requests that match a [QueryRule] wouldn't reach its target
// once it is a rule of l.
func CheckQueryRule(l *link.Link, rule link.Rule) error {
	switch u, err := url.Parse(rule.Target); {
	case !l.Enabled:
		return fmt.Errorf("the link for %s is disabled or gone, so its rules don't apply; enable it first", address(l))
	case l.ExpiresAt != nil && l.ExpiresAt.Before(time.Now()):
		return fmt.Errorf("the link for %s has expired, so its rules don't apply; remove its expiry first", address(l))
	case err == nil && u.Host == l.Domain && FoldPath(u.Path) == FoldPath(l.Slug) && (l.Query != link.QueryDrop || MatchesQuery(rule, TargetQuery(rule.Target))):
		return errors.New("it redirects to itself, because its target has the same path, and has or gets the same parameters; change the target")
	}
	return nil
}

// HidingError returns the error for a link that has only rules for queries, and would take the other visitors
// of its path from the named link or line. hasQueries is set if that has rules for queries too.
func HidingError(l *link.Link, other string, hasQueries bool) error {
	remedy := "add a row for " + address(l) + " itself"
	if hasQueries {
		remedy += ", and repeat the rows for the other queries with that address"
	}
	return fmt.Errorf("visitors without this query would no longer reach %s; %s", other, remedy)
}

// address returns the old address that a row needs for the exact link l.
func address(l *link.Link) string {
	if strings.HasPrefix(l.Domain, "*") {
		return Clip("/" + Stem(l))
	}
	return "https://" + l.Domain + Clip("/"+Stem(l))
}
