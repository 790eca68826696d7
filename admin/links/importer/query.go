package importer

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// findStored implements [entry.Options.Stored].
func (in *Importer) findStored(k link.Key) (*link.Link, error) {
	l, err := in.cfg.Store.Get(k)
	if errors.Is(err, raftstore.ErrNotFound) {
		return nil, nil
	}
	return l, err
}

var homePage = regexp.MustCompile(`(?i)^/((index|default)\.\w+)?$`)

// checkOtherVisitors checks a link that has only the rules for a table's queries. Such a link responds to
// other visitors with 404, so it fails if they get a redirect today.
func (in *Importer) checkOtherVisitors(l *link.Link) error {
	path := "/" + entry.Stem(l)
	dir := strings.TrimSuffix(path, "/") + "/"
	keys := slices.Concat([]link.Key{l.Key()}, lookupKeys(dir), lookupKeys(strings.ToLower(dir)))
	for _, domain := range []string{l.Domain, link.AnyDomain} {
		for _, k := range keys {
			k.Domain = domain
			switch stored, err := in.cfg.Store.Get(k); {
			case errors.Is(err, raftstore.ErrNotFound):
			case err != nil:
				return err
			case in.replaces(stored):
			case k == l.Key():
				return nil
			case !stored.RulesOnly() || domain != l.Domain: // Another spelling of the path keeps its own visitors.
				return entry.HidingError(l, "the link "+api.Clip(stored.Slug), len(stored.Rules) > 0)
			}
		}
		slugs, err := in.storedSpellings(domain)
		if err != nil {
			return err
		}
		if slug, ok := slugs[entry.FoldPath(path)]; ok {
			return entry.HidingError(l, "the link "+api.Clip(slug), false)
		}
		exprs, err := in.storedExpressions(domain)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(exprs, func(re *regexp.Regexp) bool { return re.MatchString(path) }); i >= 0 {
			return entry.HidingError(l, "the link "+api.Clip(exprs[i].String()), false)
		}
		// For other paths, the default target is only a friendlier 404.
		if own, _, _ := in.cfg.Store.DomainWithRevision(domain); homePage.MatchString(path) && (own.DefaultTarget != nil || in.settings.DefaultTarget != nil) {
			return entry.HidingError(l, "the default target", false)
		}
	}
	return nil
}

// storedSpellings returns the slugs with capitals of the domain's stored exact links, by their folded
// paths. Such links also get the visitors of other spellings. It leaves out those that the import replaces.
func (in *Importer) storedSpellings(domain string) (map[string]string, error) {
	slugs, ok := in.spellings[domain]
	if ok {
		return slugs, nil
	}
	slugs = map[string]string{}
	_, err := in.findRemainingLink(domain, func(l *link.Link) bool {
		if l.Match == link.Exact && l.Slug != strings.ToLower(l.Slug) && !l.RulesOnly() {
			slugs[entry.FoldPath("/"+l.Slug)] = l.Slug
		}
		return false
	})
	if in.spellings == nil {
		in.spellings = map[string]map[string]string{}
	}
	in.spellings[domain] = slugs
	return slugs, err
}

// storedExpressions returns the expressions of the stored regex links of domain that the import keeps.
func (in *Importer) storedExpressions(domain string) ([]*regexp.Regexp, error) {
	exprs, ok := in.expressions[domain]
	if ok {
		return exprs, nil
	}
	links, err := in.storedRegexes(domain)
	if err != nil {
		return nil, err
	}
	for _, l := range slices.DeleteFunc(links, in.replaces) {
		re, err := link.CompileRegex(l.Slug)
		if err != nil {
			return nil, err
		}
		exprs = append(exprs, re)
	}
	if in.expressions == nil {
		in.expressions = map[string][]*regexp.Regexp{}
	}
	in.expressions[domain] = exprs
	return exprs, nil
}
