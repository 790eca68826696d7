package nginx

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/raftstore/link"
)

// A mapLookup is a redirect that depends on a map, because its target contains the map's variable
// or because it is inside an if on that variable.
type mapLookup struct {
	table        *storedMap
	loc          *block         // location that contains the directive, or nil at server level
	expr         *regexp.Regexp // regex of a server-level rewrite, or nil to match all paths
	value        string         // the directive's target, before substitution
	status       int
	appendsQuery bool // nginx appends the request's query
	isRewrite    bool // the directive is a rewrite, which decodes escapes
	conditional  bool // the directive runs only if the map has a value
}

// addLookup handles a directive that uses the map m. It appends a placeholder redirect, which
// convertLookup later expands into links for the map's entries. It then appends the redirects for
// the map's default. For a rewrite, expr is the regex that simplifyRewrite returned.
func (d *configDecoder) addLookup(at entry.Item, loc *block, m *storedMap, lookup mapLookup, expr string) error {
	lookup.table, lookup.loc = m, loc
	m.uses++
	switch {
	case m.source == "":
		return fmt.Errorf("the map of %s uses %q, which isn't the path: want $uri, $request_uri, $host$uri or $host", entry.Clip(m.name), entry.Clip(m.rawSource))
	case d.rewriteLines[loc] > 0:
		return fmt.Errorf("the rewrite in line %d comes first and changes the path, so the map doesn't get the path that visitors send", d.rewriteLines[loc])
	case expr != "" && loc != nil:
		return errRewriteInLocation
	case lookup.isRewrite && lookup.appendsQuery && strings.Contains(lookup.value, "?"):
		return errSecondQuery
	case expr != "":
		x, err := pcre.Parse(expr, true)
		if err != nil {
			return err
		}
		lookup.expr = regexp.MustCompile(x.Expr)
		lookup.loc = &block{kind: "location", modifier: "~", path: expr}
	}
	rank, _, err := locationMatchers(lookup.loc)
	if err != nil {
		return err
	}
	d.redirects = append(d.redirects, redirect{at: at, rank: rank, lookup: &lookup})
	if m.defaultEntry == nil || isNoRedirect(m.defaultEntry.Value) {
		return nil
	}
	value, err := lookup.substitute(m.defaultEntry.Value)
	if err == nil && lookup.isRewrite && lookup.appendsQuery && strings.Contains(value, "?") {
		err = errSecondQuery
	}
	if err == nil {
		at.Line = m.defaultEntry.Line
		err = d.addLocation(at, lookup.loc, value, lookup.status, lookup.isRewrite, lookup.appendsQuery)
	}
	return err
}

var errRewriteInLocation = errors.New("the map is used by a rewrite with an expression, which links can't combine with its location; use return in a separate location")

var errSecondQuery = errors.New(`the target has a "?", and nginx's rewrite would add another one; use return instead`)

// substitute returns the directive's target with value in place of the map's variable.
func (l *mapLookup) substitute(value string) (string, error) {
	segments, err := splitValue(l.value)
	if err != nil {
		return "", err
	}
	inner, err := splitValue(value)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, p := range segments {
		if p.is(l.table.name[1:]) {
			writeSegments(&b, inner)
		} else {
			writeSegments(&b, []segment{p})
		}
	}
	return b.String(), nil
}

// writeSegments writes segments in nginx syntax. Variables get braces, so that the text after them
// can't extend their names.
func writeSegments(b *strings.Builder, segments []segment) {
	for _, p := range segments {
		switch {
		case p.capture > 0:
			b.WriteString("$" + p.text)
		case p.variable:
			b.WriteString("${" + p.text + "}")
		default:
			b.WriteString(p.text)
		}
	}
}

// convertLookup reads the map's entries from the spool and queues their links, calling flush after
// each entry. It reports whether the second pass should continue.
func (d *configDecoder) convertLookup(lookup *mapLookup, flush func() bool) (more bool) {
	// conv only translates entries. The links go to d's queue.
	conv := &mapDecoder{Queue: entry.NewQueue(d.Opts, d.Text, d.Settings), source: lookup.table.source, hostnames: lookup.table.hostnames}
	conv.Opts.Status = lookup.status
	if lookup.status == 410 {
		conv.Opts.Status = 302
	}
	if lookup.isRewrite && lookup.appendsQuery {
		conv.Opts.Query = link.QueryAppend
	}
	more = true
	for pass, has := range []bool{passQuery: lookup.table.hasQueries, passKey: true, passRegex: lookup.table.hasRegexes} {
		if !has {
			continue
		}
		err := d.maps.each(lookup.table, func(n int, e mapEntry) bool {
			if e.pass(lookup.table) != pass {
				return true
			}
			at := entry.Item{Line: e.Line, Slug: entry.Clip(e.Key)}
			used, err := d.convertEntry(lookup, conv, at, e)
			if err != nil {
				d.Reject(at, err)
			}
			lookup.table.used[n] = lookup.table.used[n] || used
			more = flush()
			return more
		})
		if err != nil {
			d.err = err
		}
		if !more || err != nil {
			return false
		}
	}
	d.finishLookup(lookup, conv)
	return true
}

// finishLookup queues the links that so far have only query rules, and gives them the map's default
// as their target. If the map has no default, the links remain pending.
func (d *configDecoder) finishLookup(lookup *mapLookup, conv *mapDecoder) {
	d.SortRules()
	if def := lookup.table.defaultEntry; def != nil && !isNoRedirect(def.Value) {
		if value, err := lookup.substitute(def.Value); err == nil { // addLookup has already reported an error
			fallback, _, _ := translateValue(&conv.Opts, value, valueContext{host: entry.SingleHost(d.Opts.Domain), domainDefault: true})
			d.FlushRules(fallback)
		}
	}
}

// convertEntry queues the links for a map entry, using conv to translate it. It reports whether the
// entry counts as used. An entry is used if requests for its key reach the lookup's directive, or
// if it is rejected with an error.
func (d *configDecoder) convertEntry(lookup *mapLookup, conv *mapDecoder, at entry.Item, e mapEntry) (used bool, err error) {
	var when *link.Rule
	key := e.Key
	if path, query, _ := strings.Cut(key, "?"); e.pass(lookup.table) == passQuery {
		rule, err := entry.QueryRule(query)
		if err != nil {
			return true, err
		}
		key, when = path, &rule
	}
	if used, err = d.reachesKey(lookup, conv, key); !used || err != nil {
		return used, err
	}
	if isNoRedirect(e.Value) {
		if def := lookup.table.defaultEntry; lookup.conditional && !lookup.table.hasRegexes && (def == nil || isNoRedirect(def.Value)) {
			return true, nil // nginx continues with the next directive, as if the entry didn't exist
		}
		return true, fmt.Errorf("the value %q means that the key isn't redirected, but a link always leads somewhere", e.Value)
	}
	value, err := lookup.substitute(e.Value)
	switch {
	case err != nil:
		return true, err
	case lookup.isRewrite && lookup.appendsQuery && strings.Contains(value, "?"):
		return true, errSecondQuery
	case lookup.isRewrite && !lookup.appendsQuery:
		path, query, hasQuery := strings.Cut(value, "?")
		if value, err = decodeRewriteEscapes(path); err != nil {
			return true, err
		}
		if hasQuery {
			value += "?" + query
		}
	case lookup.status == 410:
		value = "https://gone.invalid/" // placeholder, cleared below
	}
	links, err := conv.entryLinks(key, value)
	if err != nil {
		return true, err
	}
	for _, l := range links {
		domain, ok := d.effectiveDomain(l.Domain)
		if !ok {
			continue
		}
		l.Domain = domain
		if lookup.status == 410 {
			l.Enabled, l.Target = false, ""
		}
		if conv.source == "$host$uri" {
			err = errors.Join(err, d.CheckHost(l))
		}
		if err == nil {
			err = d.addLink(at, l, when)
		}
	}
	return true, err
}

// effectiveDomain intersects the domain of a map key with the domain being converted, and returns
// the more specific of the two. It returns false if they don't overlap, or if the key's domain is
// more specific and has its own server.
func (d *configDecoder) effectiveDomain(domain string) (string, bool) {
	if entry.DomainCovers(domain, d.Opts.Domain) {
		return d.Opts.Domain, true
	}
	return domain, entry.DomainCovers(d.Opts.Domain, domain) && d.serversByDomain[domain] == nil
}

// reachesKey reports whether a request that matches the map key would reach the directive of
// lookup.
func (d *configDecoder) reachesKey(lookup *mapLookup, conv *mapDecoder, key string) (bool, error) {
	if strings.HasPrefix(key, "~") {
		return d.reachesRegex(lookup, conv, key[1:])
	}
	conv.Opts.Prefix = ""
	if prefix, all := locationPrefix(lookup.loc); conv.source == "$host" {
		if !all || !strings.HasSuffix(prefix, "/") {
			return true, fmt.Errorf("the map of %s only uses $host, but the location %s that uses it isn't a directory", entry.Clip(lookup.table.name), entry.Clip(lookup.loc.path))
		}
		conv.Opts.Prefix = prefix[1:]
	}
	domains, slug, err := conv.parseKey(key)
	if err != nil {
		return true, err
	}
	if !slices.ContainsFunc(domains, func(domain string) bool { _, ok := d.effectiveDomain(domain); return ok }) {
		return false, nil
	}
	path := "/" + strings.TrimPrefix(slug, "/")
	switch {
	case conv.source == "$host", lookup.loc == nil:
		return true, nil
	case lookup.expr != nil:
		return lookup.expr.MatchString(path), nil
	}
	return d.current.locate(path) == lookup.loc, nil
}

// reachesRegex is like reachesKey, but for a regex key. It fails unless it can prove that the
// location matches either all or none of the paths that the regex matches.
func (d *configDecoder) reachesRegex(lookup *mapLookup, conv *mapDecoder, expr string) (bool, error) {
	l, err := conv.regexLink(expr, "https://example.com/")
	if err != nil {
		return true, err
	}
	slug := strings.TrimPrefix(l.Slug, "(?i)") // the domain is case-insensitive, so compare prefixes without the flag
	prefix, all := locationPrefix(lookup.loc)
	switch literal := pcre.LiteralPrefix(slug); {
	case all && (link.Key{Match: link.Regex, Slug: slug}).Within(prefix[1:]):
		return true, nil
	case literal != "" && !strings.HasPrefix(literal, prefix) && !strings.HasPrefix(prefix, literal):
		return false, nil
	case !all:
		return true, fmt.Errorf("the location %s uses the map, and links can't combine its expression with this one; write the location without one, such as /go/", entry.Clip(lookup.loc.path))
	}
	return true, fmt.Errorf("the expression could also match paths outside the location %s, which uses the map; start it with ^%s", entry.Clip(lookup.loc.path), regexp.QuoteMeta(prefix))
}
