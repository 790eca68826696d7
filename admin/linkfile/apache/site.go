package apache

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/raftstore/link"
)

// A site is a server together with the domains that get its links.
type site struct {
	*server
	domains []string
}

// A patternContext determines which part of the path the pattern of a RewriteRule is matched with.
type patternContext uint8

const (
	// unknownContext is for a file that may be an .htaccess file or a part of a server's
	// configuration. Patterns may or may not start with a slash.
	unknownContext patternContext = iota
	// serverContext matches the whole path.
	serverContext
	// directoryContext matches the part of the path that follows the directory and its slash.
	directoryContext
)

// A step is a directive at its position in the order in which Apache evaluates a site's requests.
type step struct {
	*directive
	scope   *scope
	context patternContext
	dir     string // URL path of the scope's directory, with a trailing slash
	// hidden lists the subdirectories whose own rules replace those of this scope.
	hidden []exception
	gone   *directive // the ErrorDocument for status 410, or nil
	err    error      // non-nil if the directive can't be converted at this position
}

// findSites decides which server provides the links of each domain. Links are the same for HTTP and
// HTTPS, so if a name has a virtual host for each, the one for HTTPS is used unless it has no
// redirects.
func (a *htaccessDecoder) findSites() []site {
	if len(a.config.hosts) == 0 {
		return []site{{&a.config.main, []string{a.Opts.DefaultDomain()}}}
	}
	hosts := slices.Clone(a.config.hosts)
	rank := func(s *server) int {
		if s.tls && len(s.ownDirectives()) > 0 {
			return 0
		}
		return map[bool]int{false: 1, true: 2}[s.tls]
	}
	slices.SortStableFunc(hosts, func(x, y *server) int { return cmp.Compare(rank(x), rank(y)) })
	only := a.Opts.Domain
	serves := func(s *server) bool {
		return slices.ContainsFunc(s.domains(), func(d string) bool { return d != link.AnyDomain && entry.DomainCovers(d, only) })
	}
	selects := only != "" && slices.ContainsFunc(hosts, serves)
	owners := map[string]*server{}
	var sites []site
	for _, s := range hosts {
		domains := s.domains()
		if selects && !serves(s) {
			s.skipAll("it is in a virtual host for other domains than "+only, nil)
			continue
		} else if only != "" {
			domains = []string{only}
		}
		skipped := false
		domains = slices.DeleteFunc(domains, func(domain string) bool {
			owner := owners[domain]
			if owner == nil {
				owners[domain] = s
			} else if !skipped {
				skipped = true
				s.skipAll(fmt.Sprintf("the links of %s come from the virtual host in line %d, for both http and https", domain, owner.line), owner)
			}
			return owner != nil
		})
		if len(domains) > 0 {
			sites = append(sites, site{s, domains})
		}
	}
	slices.SortFunc(sites, func(x, y site) int { return cmp.Compare(x.line, y.line) })
	return sites
}

// domains returns the valid names of s as domains, or the domain "*" if there are none.
func (s *server) domains() []string {
	var domains []string
	for _, name := range s.names {
		if _, host, ok := strings.Cut(name, "://"); ok {
			name = host
		}
		name, _, _ = strings.Cut(name, ":")
		if domain, err := link.CanonicalHost(name); err == nil {
			domains = append(domains, domain)
		}
	}
	if domains == nil {
		return []string{link.AnyDomain}
	}
	slices.Sort(domains)
	return slices.Compact(domains)
}

// ownDirectives returns the rules, redirects and redirecting error documents of s and its
// directories.
func (s *server) ownDirectives() []*directive {
	var all []*directive
	for _, sc := range append([]*scope{&s.scope}, s.directories...) {
		all = append(append(all, sc.rules...), sc.redirects...)
		for _, d := range sc.errorDocs {
			if isURL(d.args[1]) {
				all = append(all, d)
			}
		}
	}
	return all
}

// skipAll records why the directives of s aren't converted. Those that the server owner also has
// need no notice. The owner may be nil.
func (s *server) skipAll(reason string, owner *server) {
	text := func(d *directive) string { return fmt.Sprintf("%s %q %v", d.name, d.args, d.conds) }
	same := map[string]bool{}
	if owner != nil {
		for _, d := range owner.ownDirectives() {
			same[text(d)] = true
		}
	}
	for _, d := range s.ownDirectives() {
		d.skipped, d.used = reason, d.used || same[text(d)]
	}
}

// steps returns the directives that apply to s in the order in which Apache tries them: the
// server's rules and then its redirects, followed by the rules and then the redirects of the
// directories, from the deepest to the document root. Within each group, the first match wins.
func (a *htaccessDecoder) steps(s *server) []step {
	main := &a.config.main
	var steps []step
	add := func(list []*directive, at step) {
		for _, at.directive = range list {
			steps = append(steps, at)
		}
	}
	// A file without virtual hosts may be an excerpt that leaves RewriteEngine out.
	engine := cmp.Or(s.engine, main.engine, map[bool]string{true: "on", false: "off"}[s == main])
	addRules := func(list []*directive, engine string, at step) {
		if engine == "on" {
			add(list, at)
			return
		}
		for _, d := range list {
			d.skipped = "RewriteEngine is off"
		}
	}

	top := step{scope: &s.scope, context: a.topContext(s), dir: "/", gone: cmp.Or(s.errorDocs["410"], main.errorDocs["410"])}
	if top.context == directoryContext && s.base != "" {
		top.dir = s.base
	} else if a.isInPrefix(s) {
		top.dir = "/" + a.Opts.Prefix
		top.context = directoryContext
		s.base = "/" + a.Opts.Prefix
		a.Text.Note(s.rules[0].line, "", "no rule names %s, so the file was read as the .htaccess of that directory; if it is another one's, add a line such as RewriteBase /", a.Opts.Prefix)
	}
	rules := s.rules
	switch s.inherit {
	case "inherit":
		rules = slices.Concat(s.rules, main.rules)
	case "inheritbefore":
		rules = slices.Concat(main.rules, s.rules)
	}
	addRules(rules, engine, top)
	add(s.redirects, top)
	if s != main {
		add(main.redirects, top)
		for _, d := range main.rules {
			d.skipped = "virtual hosts don't inherit rules without RewriteOptions Inherit"
		}
	}

	dirs := a.directories(s)
	var hidden []exception
	for i := range dirs {
		at, dirEngine := &dirs[i], engine
		at.gone = top.gone
		for _, outer := range slices.Backward(dirs[i:]) {
			if strings.HasPrefix(at.dir, outer.dir) {
				dirEngine, at.gone = cmp.Or(outer.scope.engine, dirEngine), cmp.Or(outer.scope.errorDocs["410"], at.gone)
			}
		}
		at.hidden = hidden
		addRules(at.scope.rules, dirEngine, *at)
		if len(at.scope.rules) > 0 {
			hidden = append(hidden, directoryException(at.dir, at.scope.rules[0].line))
		}
	}
	for _, at := range dirs {
		at.err = nil // redirects match whole paths, wherever their directory is
		add(at.scope.redirects, at)
	}

	dirs = append(dirs, top, step{scope: &main.scope, dir: top.dir})
	seen := map[string]bool{}
	for _, at := range dirs {
		if d := at.scope.errorDocs["404"]; d != nil && !seen[at.dir] {
			seen[at.dir], at.err = true, nil
			add([]*directive{d}, at)
		}
	}
	return steps
}

// isInPrefix reports whether s is the .htaccess file of the directory that the import's prefix names.
// That is assumed if the file has only rules, no RewriteBase, and no pattern or condition with that
// name. Otherwise, the prefix selects some of the directives.
func (a *htaccessDecoder) isInPrefix(s *server) bool {
	dir, ok := strings.CutSuffix(a.Opts.Prefix, "/")
	if !ok || a.topContext(s) == serverContext || len(s.rules) == 0 || len(s.redirects) > 0 {
		return false
	}
	// A pattern that requires a leading slash is from a server's configuration.
	whole, err := regexp.Compile(`(?i)^\^/[^?]|(^|[\^/?(|:])` + regexp.QuoteMeta(dir) + `[/$|() ]`)
	return err == nil && !slices.ContainsFunc(s.rules, func(d *directive) bool {
		return len(d.args) > 0 && whole.MatchString(strings.ReplaceAll(fmt.Sprint(d.args[0], " ", d.conds), `\`, ""))
	})
}

// topContext returns the context of the rules at the top level of s.
func (a *htaccessDecoder) topContext(s *server) patternContext {
	switch {
	case s != &a.config.main || s.root != "":
		return serverContext
	case s.base != "" || strings.EqualFold(a.Opts.FileName, ".htaccess"):
		return directoryContext
	}
	return unknownContext
}

// directories returns a step without a directive for each Directory section that applies to the
// document root of s or to a directory below it. Deeper directories come first, and of two sections
// for one directory, the later.
func (a *htaccessDecoder) directories(s *server) []step {
	scopes := s.directories
	if main := &a.config.main; s != main {
		scopes = slices.Concat(main.directories, scopes)
	}
	withSlash := func(dir string) string { return strings.TrimSuffix(dir, "/") + "/" }
	root := cmp.Or(s.root, a.config.main.root)
	var dirs []step
	for _, sc := range slices.Backward(scopes) {
		if len(sc.rules)+len(sc.redirects)+len(sc.errorDocs) == 0 && sc.engine == "" {
			continue
		}
		at := step{scope: sc, context: directoryContext, dir: "/"}
		below, isBelow := strings.CutPrefix(withSlash(sc.directory), withSlash(root))
		switch {
		case root == "":
			at.dir = cmp.Or(sc.base, "/")
		case isBelow:
			at.dir = "/" + below
		case strings.HasPrefix(withSlash(root), withSlash(sc.directory)):
			at.err = fmt.Errorf("its directory %s is above the document root; move it into a section for %s", entry.Clip(sc.directory), entry.Clip(root))
		default:
			for _, d := range slices.Concat(sc.rules, sc.redirects) {
				d.skipped = "its directory isn't below the document root"
			}
			continue
		}
		dirs = append(dirs, at)
	}
	slices.SortStableFunc(dirs, func(x, y step) int { return cmp.Compare(len(y.scope.directory), len(x.scope.directory)) })
	return dirs
}
