package importer

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"turnout/admin/linkfile"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// A breakingChange is a settings change that can make existing links unreachable. Its hides
// function reports whether a given link is affected.
type breakingChange struct {
	description string
	hides       func(*link.Link) bool
}

// breakingChanges compares want with the domain's current settings, and returns the changes that
// could make existing links unreachable.
func (in *Importer) breakingChanges(domain string, want *link.DomainSettings) (out []breakingChange) {
	cluster, _ := in.cfg.Store.SettingsWithRevision()
	own, _, _ := in.cfg.Store.DomainWithRevision(domain)
	if from := cmp.Or(own.SlugFrom, &cluster.SlugFrom); want.SlugFrom != nil && *want.SlugFrom != *from {
		out = append(out, breakingChange{"slug_from to " + want.SlugFrom.String(), func(l *link.Link) bool {
			return l.Match == link.Exact && l.Slug != link.RootSlug && (*from == link.SlugFromLastSegment || strings.Contains(l.Slug, "/"))
		}})
	}
	if current := cmp.Or(own.Case, &cluster.Case); want.Case != nil && *want.Case == link.CaseExact && *current == link.CaseFold {
		// Slugs that contain upper-case letters are unaffected, because they never matched other
		// spellings.
		out = append(out, breakingChange{"case to exact", func(l *link.Link) bool {
			return l.Match != link.Regex && l.Slug == strings.ToLower(l.Slug) && l.Slug != strings.ToUpper(l.Slug)
		}})
	}
	return out
}

// hiddenLinksWarning returns a warning if the settings in want could make existing links of the
// domain unreachable. It ignores links that the import replaces. The warning names one example per
// setting.
func (in *Importer) hiddenLinksWarning(domain string, want *link.DomainSettings) (warning, err error) {
	for _, c := range in.breakingChanges(domain, want) {
		l, err := in.findRemainingLink(domain, c.hides)
		if err != nil {
			return nil, err
		}
		if l != nil {
			warning = errors.Join(warning, fmt.Errorf("the file's links need the domain %s to change %s, which could hide existing links such as %q from visitors; "+
				"import into a separate domain, or change the setting first if you want that", domain, c.description, api.Clip(l.Slug)))
		}
	}
	return warning, nil
}

// findRemainingLink returns the domain's first link that satisfies match and is not replaced by the
// import, or nil if there is none.
func (in *Importer) findRemainingLink(domain string, match func(*link.Link) bool) (first *link.Link, err error) {
	errFound := errors.New("found")
	_, err = in.cfg.Store.Export(in.ctx, raftstore.ExportQuery{Domain: domain}, func(l *link.Link) error {
		if in.replaces(l) || !match(l) {
			return nil
		}
		first = l
		return errFound
	})
	if errors.Is(err, errFound) {
		err = nil
	}
	return first, err
}

// catchAllSlug is the slug of a prefix link that matches every path. Requests for a domain with
// such a link never reach the links of less specific domains.
const catchAllSlug = "/*"

// shadowCandidates holds two imported links for noticeShadowedLinks to check. A catch-all link
// ("/*") in a specific domain can shadow the links of the domain "*", so the first imported link of
// each kind is kept.
type shadowCandidates struct {
	anyDomain linkfile.Item // first link in the domain "*" that is not a catch-all link
	catchAll  linkfile.Item // first catch-all link in a domain other than "*"
}

func (c *shadowCandidates) add(it linkfile.Item) {
	switch l := it.Link; {
	case l.Domain == link.AnyDomain && l.Slug != catchAllSlug && c.anyDomain.Link == nil:
		c.anyDomain = it
	case l.Domain != link.AnyDomain && l.Slug == catchAllSlug && c.catchAll.Link == nil:
		c.catchAll = it
	}
}

// noticeShadowedLinks adds a notice if a stored catch-all link shadows an imported link of the
// domain "*", or if an imported catch-all link shadows a stored link of "*". It looks for one
// example of each, and checks at most 100 stored links.
func (in *Importer) noticeShadowedLinks() error {
	if it := in.shadowing.anyDomain; it.Link != nil {
		page, err := in.cfg.Store.List(raftstore.ListQuery{Prefix: catchAllSlug, Limit: 100, Bound: in.cfg.Binding})
		if err != nil {
			return err
		}
		for _, l := range page.Links {
			if l.Slug == catchAllSlug && l.Domain != link.AnyDomain && in.catchAllShadows(l.Domain, it.Link) && !in.replaces(l) {
				in.addNotice(it, "visitors of %s don't reach links of the domain * such as this one: the link %s of %[1]s matches all of its paths", l.Domain, catchAllSlug)
				break
			}
		}
	}
	if it := in.shadowing.catchAll; it.Link != nil {
		page, err := in.cfg.Store.List(raftstore.ListQuery{Domain: link.AnyDomain, Limit: 100, Bound: in.cfg.Binding})
		if err != nil {
			return err
		}
		for _, l := range page.Links {
			if l.Slug != catchAllSlug && in.catchAllShadows(it.Link.Domain, l) && !in.replaces(l) {
				in.addNotice(it, "this link matches all paths of %s, so its visitors don't reach links of the domain * such as %s", it.Link.Domain, api.Clip(l.Slug))
				break
			}
		}
	}
	return nil
}

// checkServed remembers the first link on a domain that neither the cluster nor the user has named.
// A cluster without a public address doesn't know which hosts lead to it.
func (in *Importer) checkServed(it linkfile.Item) {
	domain := it.Link.Domain
	if in.unserved.Link != nil || in.settings.PublicURL == "" || strings.HasPrefix(domain, "*") || domain == in.opts.File.Domain {
		return
	}
	if !in.serves(domain) {
		in.unserved = it
	}
}

// catchAllShadows reports whether a catch-all link in domain would keep visitors from reaching l,
// which belongs to the domain "*". It returns false if domain has its own link with the same slug,
// or never uses the links of "*".
func (in *Importer) catchAllShadows(domain string, l *link.Link) bool {
	key := l.Key()
	key.Domain = domain
	if _, err := in.cfg.Store.Get(key); !errors.Is(err, raftstore.ErrNotFound) {
		return false
	}
	own, _, _ := in.cfg.Store.DomainWithRevision(domain)
	// The setting has not been written yet in a dry run or a replacement.
	if want := in.required.byDomain[domain]; want != nil && want.OwnLinksOnly != nil {
		own.OwnLinksOnly = want.OwnLinksOnly
	}
	return own.OwnLinksOnly == nil || !*own.OwnLinksOnly
}

// replaces reports whether the import is a replacement whose scope includes the stored link l. If
// so, l will be deleted or overwritten.
func (in *Importer) replaces(l *link.Link) bool {
	return in.opts.Replace && in.opts.Scope.Contains(l.Key())
}

func (in *Importer) addNotice(it linkfile.Item, format string, args ...any) {
	n := api.Notice{Line: it.Line, Slug: api.Clip(strings.TrimSpace(it.Slug)), Notice: fmt.Sprintf(format, args...), Times: 1}
	in.result.Notices = append(in.result.Notices, n)
}
