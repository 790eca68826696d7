package importer

import (
	"cmp"
	"errors"
	"net/url"
	"regexp"
	"strings"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/api"
	"turnout/internal/advice"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

const (
	// maxLoopHops is the number of times that a link must match its own target to count as a loop.
	// A regex may legitimately do so a few times, for example to remove one extension after another.
	maxLoopHops = 8
	// maxSuspects limits the number of links that wait for the end of the file. Any further link
	// that matches its own target is rejected at once.
	maxSuspects = 1 << 16
)

// A suspect is an item whose link, or default target, matches the address that it redirects to.
// That is a loop unless another link takes precedence for the address, as "/home" does when "/*"
// redirects to it. The other link may come later in the file, so suspects are decided at the end.
type suspect struct {
	item       linkfile.Item
	link       *link.Link // for a default target, an equivalent link
	host, path string     // the address that the link redirects to
}

func (s *suspect) loopError() error {
	const format = "it redirects to itself: its %s %s leads to this entry again; change the %[1]s, or add a link for that address"
	return advice.Newf(format, "target", api.Clip(s.host+s.path)).WithSummary(format, "destination", api.Clip(s.host+s.path))
}

// findSuspect returns the suspect for a valid item, or nil if the item can't redirect to itself.
func (in *Importer) findSuspect(it linkfile.Item) *suspect {
	l := it.Link
	if l == nil {
		if it.Settings.DefaultTarget == nil {
			return nil
		}
		l = link.New()
		l.Domain = it.Domain
		l.Match = link.Prefix
		l.Slug = catchAllSlug
		l.Target = *it.Settings.DefaultTarget
	}
	if !l.Enabled {
		return nil
	}
	var host, path string
	l.EachTarget(func(target string) {
		if path == "" {
			host, path = in.followTarget(l, target)
		}
	})
	if path == "" {
		return nil
	}
	return &suspect{it, l, host, path}
}

// followTarget returns the host and path that target leads to, if l matches them again and again.
// Otherwise the path is empty.
func (in *Importer) followTarget(l *link.Link, target string) (host, path string) {
	host, rest, ok := entry.SplitWebURL(target)
	switch {
	case !ok || !entry.DomainCovers(l.Domain, host):
		return "", ""
	case l.Match == link.Exact && !strings.ContainsAny(rest, "{%") && !samePath(targetPath(rest), l.Slug):
		return "", "" // fast path for large imports
	case changesRule(l, target), l.Domain != host && !in.inheritsLinks(host):
		return "", ""
	}
	var expr *regexp.Regexp
	var groups []string
	if l.Match == link.Regex {
		var err error
		if expr, err = link.CompileRegex(l.Slug); err != nil {
			return "", ""
		}
		groups = expr.SubexpNames()[1:]
	}
	program, err := link.Compile(target, l.Macros, groups)
	if err != nil {
		return "", ""
	}
	next := entry.ExamplePath(l)
	for range maxLoopHops {
		vars, ok := matchPath(l, expr, next)
		if !ok {
			return "", ""
		}
		_, rest, _ = entry.SplitWebURL(string(program.Append(nil, &vars)))
		if next, err = url.PathUnescape(targetPath(rest)); err != nil {
			return "", ""
		}
		path = cmp.Or(path, next)
	}
	return host, path
}

// targetPath returns the path in rest, which is the part of a URL that follows the host.
func targetPath(rest string) string {
	if i := strings.IndexAny(rest, "?#"); i >= 0 {
		rest = rest[:i]
	}
	return cmp.Or(rest, "/")
}

// samePath reports whether a request for path can find the exact link with the given slug. Lookups
// tolerate a different case and a trailing slash.
func samePath(path, slug string) bool {
	return strings.EqualFold(strings.Trim(path, "/"), strings.Trim(slug, "/"))
}

// matchPath reports whether l matches path, and returns the macro values for such a request. For a
// regex link, expr is its compiled slug.
func matchPath(l *link.Link, expr *regexp.Regexp, path string) (link.Vars, bool) {
	vars := link.Vars{URI: []byte(path), RequestURI: []byte(path), Slug: []byte(l.Slug), Variant: -1}
	switch l.Match {
	case link.Exact:
		return vars, samePath(path, l.Slug)
	case link.Prefix:
		rest, ok := strings.CutPrefix(path, "/"+entry.Stem(l))
		vars.Rest = []byte(rest)
		return vars, ok
	}
	captures := expr.FindSubmatch(vars.URI)
	if captures == nil {
		return vars, false
	}
	vars.Captures = captures[1:]
	return vars, true
}

// mayMatchQuery reports whether the query of target can satisfy the condition of r, whatever its macros give.
func mayMatchQuery(r link.Rule, target string) bool {
	query := entry.TargetQuery(target)
	for name, values := range query {
		if strings.Contains(name, "{") || r.When.Query[name] != nil && strings.Contains(strings.Join(values, ""), "{") {
			return true
		}
	}
	return strings.Contains(target, "{+") || entry.MatchesQuery(r, query)
}

// changesRule reports whether a visitor who is sent to target may get another target from l the
// next time. That is possible if rules test the query and the redirect changes it.
func changesRule(l *link.Link, target string) bool {
	for _, r := range l.Rules {
		// The link's own target is chosen again, unless its query matches a rule.
		testsQuery := r.When.Query != nil && (target != l.Target || mayMatchQuery(r, target)) || r.When.Not != nil && r.When.Not.Query != nil
		if testsQuery && (strings.Contains(target, "?") || r.Target == target && l.Query == link.QueryDrop) {
			return true
		}
	}
	return false
}

// serves reports whether host is a domain of the cluster, or that of its public address. Other hosts
// are assumed to be other servers.
func (in *Importer) serves(host string) bool {
	publicHost, _, _ := entry.SplitWebURL(in.settings.PublicURL)
	_, _, known := in.cfg.Store.DomainWithRevision(host)
	return known || publicHost != "" && host == publicHost
}

// inheritsLinks reports whether the cluster serves host, and its visitors also get the links of less
// specific domains.
func (in *Importer) inheritsLinks(host string) bool {
	own, _, _ := in.cfg.Store.DomainWithRevision(host)
	return in.serves(host) && (own.OwnLinksOnly == nil || !*own.OwnLinksOnly)
}

// holdSuspect keeps s until the end of the file, or rejects it if no other link could take
// precedence.
func (in *Importer) holdSuspect(s *suspect) {
	l := s.link
	if l.Match == link.Exact && l.Domain == s.host && s.path == "/"+entry.Stem(l) || len(in.suspects) == maxSuspects {
		in.reject(s.item, s.loopError())
		return
	}
	in.suspects = append(in.suspects, s)
}

// resolveSuspects imports the suspects whose targets belong to another link or are respellings, and rejects the rest.
// It must be called after the last item of the file.
func (in *Importer) resolveSuspects() error {
	suspects := in.suspects
	in.suspects = nil
	if len(suspects) == 0 {
		return nil
	}
	if err := in.completeTally(); err != nil {
		return err
	}
	compiled := map[string]*regexp.Regexp{}
	var exact []*suspect
	for _, s := range suspects {
		taken, err := in.isTakenByPath(s)
		switch {
		case err != nil:
		case taken || in.isTakenByRegex(s, compiled):
			err = in.acceptItem(s.item)
		case s.link.Match == link.Exact:
			exact = append(exact, s)
		default:
			in.reject(s.item, s.loopError())
		}
		if err != nil {
			return err
		}
	}
	// A prefix link that was just accepted can hide a respelling.
	if err := in.completeTally(); err != nil {
		return err
	}
	for _, s := range exact {
		if err := in.acceptRespelling(s); err != nil {
			return err
		}
	}
	return nil
}

// completeTally writes the accepted links, which are tallied only after that.
func (in *Importer) completeTally() error {
	if err := in.flush(); err != nil {
		return err
	}
	return in.awaitBatch()
}

// lookupKeys returns the keys of the exact and prefix links that match path, in the order of a lookup and without a domain.
func lookupKeys(path string) []link.Key {
	slug := cmp.Or(path[1:], link.RootSlug)
	keys := []link.Key{{Slug: slug}, {Slug: strings.TrimSuffix(slug, "/")}}
	for n := len(slug); n > 1; n-- {
		if slug[n-1] == '/' {
			keys = append(keys, link.Key{Match: link.Prefix, Slug: slug[:n] + "*"})
		}
	}
	return append(keys, link.Key{Match: link.Prefix, Slug: catchAllSlug})
}

// isTakenByPath reports whether an exact or prefix link, in the file or in the store, takes
// precedence over the suspect for its address.
func (in *Importer) isTakenByPath(s *suspect) (bool, error) {
	keys := lookupKeys(s.path)
	for _, domain := range []string{s.host, s.link.Domain} {
		for _, k := range keys {
			k.Domain = domain
			if domain == s.link.Domain && (k == s.link.Key() || s.link.Match == link.Exact && k.Match != link.Exact) {
				break
			}
			if in.tally.has(k) {
				return true, nil
			}
			l, err := in.cfg.Store.Get(k)
			if err != nil && !errors.Is(err, raftstore.ErrNotFound) {
				return false, err
			}
			// Once the tally is full, a link that is being replaced may be in the file too.
			if err == nil && (!in.replaces(l) || len(in.tally.entries) == maxTallyKeys) {
				return true, nil
			}
		}
	}
	return false, nil
}

// isTakenByRegex is like isTakenByPath for the regex links of the file. It caches their expressions
// in compiled.
func (in *Importer) isTakenByRegex(s *suspect, compiled map[string]*regexp.Regexp) bool {
	for _, e := range in.regexes.list {
		precedes := e.key.Domain == s.host
		if e.key.Domain == s.link.Domain {
			precedes = s.item.Link == nil || s.link.Match == link.Regex && e.priority < s.link.Priority
		}
		if !precedes {
			continue
		}
		if compiled[e.key.Slug] == nil {
			compiled[e.key.Slug], _ = link.CompileRegex(e.key.Slug) // the link has been validated
		}
		if compiled[e.key.Slug].MatchString(s.path) {
			return true
		}
	}
	return false
}
