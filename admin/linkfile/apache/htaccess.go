// Package apache converts Apache redirects to links. It reads the directives of mod_alias and
// mod_rewrite, and the text files of RewriteMap.
//
// Apache doesn't try directives in file order, so a configuration is converted in two passes. The
// first reads the whole file into servers and their scopes (parse.go and section.go). The second
// puts the directives of each virtual host into the order in which Apache evaluates them (site.go),
// and converts that list for each of the host's domains. In the list, the first match wins.
//
// Every directive that can redirect is either converted, rejected, or named in a notice that
// explains why it has no effect.
package apache

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/raftstore/link"
)

// maxConversions limits the work for a file. It counts each directive once for each domain, and
// each comparison of a link with an exception.
const maxConversions = 5_000_000

// An htaccessDecoder reads redirect directives from an .htaccess file or a server configuration.
type htaccessDecoder struct {
	entry.Queue
	config parser
	parsed bool
	scheme string // the import's scheme option

	sites       []site // sites that haven't been started yet
	hasFallback bool   // one of the sites has links for the domain "*"
	conversions int
	regexes     map[string]*regexp.Regexp // compiled patterns of conditions

	// The remaining fields describe the site that is being converted.
	pending []step
	hosts   []*host
}

// A host is a domain for which a site's directives are converted.
type host struct {
	domain string
	// lastRule is set for a host that only conditions name. It is the last rule that does. The
	// site's other directives are copied to the host up to that rule, so that they keep their
	// precedence. For later directives, the host falls back to the site's domain.
	lastRule *directive
	copying  bool // lastRule hasn't been reached yet

	exceptions []exception
	unfinished []unfinishedRedirect
}

var redirectDirective = regexp.MustCompile(`(?mi)^[ \t]*(redirect(permanent|temp)?[ \t]+(\w+[ \t]+)?["']?/|redirectmatch[ \t]|` +
	`rewrite(engine|rule|cond|base)[ \t]|errordocument[ \t]+\d{3}[ \t]|<virtualhost[ \t])`)

// IsHtaccess reports whether a file has Redirect, Rewrite or ErrorDocument directives, or a virtual
// host.
func IsHtaccess(h *entry.Head) bool { return redirectDirective.Match(h.Data) }

// NewHtaccessDecoder returns a decoder for an .htaccess file or a server configuration.
func NewHtaccessDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	a := &htaccessDecoder{Queue: entry.NewQueue(o, file, entry.PathSettings()), scheme: o.Scheme, regexes: map[string]*regexp.Regexp{}}
	a.HostFirst = true
	a.config = parser{text: file, reject: a.Reject}
	return a
}

func (a *htaccessDecoder) Next() (entry.Item, error) {
	if !a.parsed {
		if err := a.config.parse(); err != nil {
			return entry.Item{}, err
		}
		a.parsed, a.sites = true, a.findSites()
		a.hasFallback = slices.ContainsFunc(a.sites, func(s site) bool {
			return slices.Contains(s.domains, link.AnyDomain) && len(s.ownDirectives()) > 0
		})
	}
	return entry.Decode(&a.Queue, a.nextStep, a.convertStep)
}

// nextStep returns the next step and its line number. After the last step of the last site, it adds
// notices for the unused directives and returns [io.EOF].
func (a *htaccessDecoder) nextStep() (*step, int, error) {
	for len(a.pending) == 0 {
		a.Finish()
		if len(a.sites) == 0 {
			a.noteUnused()
			return nil, 0, io.EOF
		}
		a.startSite(a.sites[0])
		a.sites = a.sites[1:]
	}
	s := &a.pending[0]
	a.pending = a.pending[1:]
	if a.conversions += len(a.hosts); a.conversions > maxConversions {
		return nil, 0, &entry.FormatError{Line: s.line, Problem: "the file has too many combinations of hosts, redirects and exceptions; import it in parts"}
	}
	return s, s.line, nil
}

// startSite prepares the conversion of s.
func (a *htaccessDecoder) startSite(s site) {
	a.ResetPatterns()
	a.pending, a.hosts = a.steps(s.server), nil
	switch {
	case a.scheme != "":
	case s.tls:
		a.Opts.Scheme = "https"
	case s.port80:
		a.Opts.Scheme = "http"
	default:
		a.Opts.Scheme = ""
	}
	byDomain := map[string]*host{}
	for _, domain := range s.domains {
		byDomain[domain] = &host{domain: domain}
		a.hosts = append(a.hosts, byDomain[domain])
	}
	for _, st := range a.pending {
		for _, domain := range namedHosts(st.conds) {
			reachable := s.server == &a.config.main || slices.ContainsFunc(s.domains, func(d string) bool { return entry.DomainCovers(d, domain) })
			if byDomain[domain] == nil && reachable {
				byDomain[domain] = &host{domain: domain, copying: true}
				a.hosts = append(a.hosts, byDomain[domain])
			}
			if h := byDomain[domain]; h != nil && h.copying {
				h.lastRule = st.directive
			}
		}
	}
}

// convertStep converts a directive for each host of the current site. It returns the first error,
// unless the directive has been rejected for an earlier site.
func (a *htaccessDecoder) convertStep(at *entry.Item, s *step) error {
	at.Slug = s.label()
	var first error
	for _, h := range a.hosts {
		isCopy := h.lastRule != nil && !testsHost(s.conds)
		if isCopy && !h.copying {
			continue
		}
		h.copying = h.copying && s.directive != h.lastRule
		a.Opts.Domain, a.Settings.OwnLinksOnly = h.domain, nil
		if a.hasFallback && len(a.config.hosts) > 0 && h.lastRule == nil && h.domain != link.AnyDomain {
			a.Settings.OwnLinksOnly = new(true) // Apache uses only one virtual host for a request
		}
		err := a.convert(*at, s, h)
		if skip, ok := errors.AsType[skipReason](err); ok {
			s.skipped = string(skip)
			continue
		}
		s.used = true
		if !isCopy {
			first = cmp.Or(first, err)
		}
	}
	if first == nil || s.rejected {
		return nil
	}
	s.rejected = true
	return first
}

// A skipReason is returned in place of an error for a directive that has no effect on a host.
type skipReason string

func (r skipReason) Error() string { return string(r) }

// convert queues the links of a directive for one host.
func (a *htaccessDecoder) convert(at entry.Item, s *step, h *host) error {
	switch err := cmp.Or(s.directive.err, s.err); {
	case err != nil:
		return err
	case s.name == "rewriterule":
		return a.rewriteRule(at, s, h)
	case s.name == "errordocument":
		return a.errorDocument(at, s)
	case s.name == "redirectmatch":
		return a.redirectMatch(at, s, h)
	}
	return a.redirect(at, s, h)
}

// noteUnused adds a notice for each directive that was neither converted nor rejected.
func (a *htaccessDecoder) noteUnused() {
	for _, d := range a.config.directives {
		switch {
		case d.used:
		case d.skipped == entry.NoticeHTTPS, isHTTPSRedirect(d, d.server.names):
			a.Text.Note(d.line, "", entry.NoticeHTTPS)
		default:
			a.Text.Note(d.line, d.label(), "line %d was skipped, because %s", d.line, cmp.Or(d.skipped, "it applies to no virtual host"))
		}
	}
	a.config.directives = nil
}

// toSamePath matches the part of a target that follows the host, if it repeats the request's path.
var toSamePath = regexp.MustCompile(`^(:443)?(%\{REQUEST_URI\}|/?\$1)$`)

// isHTTPSRedirect reports whether d sends every request to the same path with HTTPS, on the host of
// the request or one of the given hosts.
func isHTTPSRedirect(d *directive, hosts []string) bool {
	var pattern, target string
	if d.name == "rewriterule" && len(d.args) >= 2 {
		pattern, target = d.args[0], unescapeTarget(d.args[1])
	} else if strings.HasPrefix(d.name, "redirect") {
		_, pattern, target, _ = parseRedirectArgs(d.name, d.args) // an invalid directive has no target
	}
	for _, name := range append([]string{"%{HTTP_HOST}", "%{SERVER_NAME}"}, hosts...) {
		rest, ok := strings.CutPrefix(target, "https://"+name)
		switch {
		case !ok:
		case d.name == "rewriterule" || d.name == "redirectmatch":
			if matchesAllPaths.MatchString(pattern) && toSamePath.MatchString(rest) {
				return true
			}
		case pattern == "/" && strings.TrimSuffix(strings.TrimPrefix(rest, ":443"), "/") == "":
			return true
		}
	}
	return false
}

// newLink returns a link for s without a slug. Like Apache, it forwards the visitor's query unless
// the target has its own. Status 410 yields a disabled link, unless an ErrorDocument redirects.
func (a *htaccessDecoder) newLink(s *step, status int, target string) *link.Link {
	l := link.New()
	l.Domain = a.Opts.Domain
	if status == 410 {
		if l.Enabled = s.gone != nil && isURL(s.gone.args[1]); l.Enabled {
			l.Target, s.gone.used = entry.EscapeBraces(s.gone.args[1]), true
		}
		return l
	}
	l.Status, l.Target = status, target
	if !strings.Contains(target, "?") {
		l.Query = link.QueryAppend
	}
	return l
}

// add queues l, the link of step s for host h, unless earlier directives take all of its visitors.
// If when is non-nil, the link applies only under that condition.
func (a *htaccessDecoder) add(at entry.Item, s *step, h *host, l *link.Link, when *link.Rule) error {
	var err error
	if at.Warning, err = a.checkExceptions(s, h, l); err == nil {
		err = a.AddOrdered(at, l, when)
	}
	if errors.As(err, new(entry.UnreachableError)) && s.name != "rewriterule" && len(s.scope.rules) > 0 {
		return fmt.Errorf("%w; Apache tries every RewriteRule before any Redirect, wherever it is in the file", err)
	}
	return err
}

// errorDocument converts ErrorDocument 404 with a URL. It becomes the domain's default target, or a
// prefix link if it applies only to a directory or the import has a prefix.
func (a *htaccessDecoder) errorDocument(at entry.Item, s *step) error {
	if !isURL(s.args[1]) {
		return nil
	}
	l := link.New()
	l.Domain, l.Target = a.Opts.Domain, entry.EscapeBraces(s.args[1])
	stem := s.dir[1:]
	if strings.HasPrefix(a.Opts.Prefix, stem) {
		stem = a.Opts.Prefix
	}
	if stem == "" {
		l.Target = link.RepairDefault(l.Target)
		at.Domain, at.Settings = l.Domain, &link.DomainSettings{DefaultTarget: &l.Target, DefaultStatus: &l.Status}
		a.Items = append(a.Items, at)
		return nil
	}
	if err := a.Opts.CheckPrefix(stem, false); err != nil {
		return err
	}
	l.Match, l.Slug = link.Prefix, stem+"*"
	return a.AddOrdered(at, l, nil)
}
