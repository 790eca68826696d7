package nginx

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/raftstore/link"
)

// A configDecoder converts a whole configuration, including the maps that its servers use.
//
// It works in two passes, because a map may follow the servers that use it, and server_name may
// follow a server's locations. The first pass saves each server's directives and writes the map
// entries to a temporary file. The second pass, in the items method, converts each server once per
// domain.
type configDecoder struct {
	serverDecoder
	maps            mapStore
	openMapDecoder  *mapDecoder // parses the current map block; nil outside maps
	server          serverBlock // the server being read in the first pass
	servers         []*serverBlock
	numDirectives   int                       // number of directives saved for all servers
	domainOrder     []string                  // keys of serversByDomain, in file order
	serversByDomain map[string][]*serverBlock // filled by assignDomains

	onlyDomain, prefix string // the import's domain and prefix options

	// nextItem returns the next item of the second pass. It is nil during the first pass.
	nextItem func() (entry.Item, bool)
	stop     func()
	err      error        // error that stopped the second pass
	emitted  entry.KeySet // servers, links and errors already seen, to suppress duplicates

	// The fields below describe the server that convertServer is working on. The maps are keyed by
	// location, with nil for the server level.
	current      *serverBlock
	returns      map[*block]finalReturn
	rewriteLines map[*block]int // line of an internal rewrite that changed the path
}

// A finalReturn is an unconditional return directive, which makes the later directives of its block
// unreachable. The zero value means that there is none.
type finalReturn struct {
	line      int
	redirects bool
	// hostSpecific is set if the return is inside an if block that tests the host. Requests for
	// other domains still reach the later directives.
	hostSpecific bool
}

// A serverBlock holds the parts of a server that affect redirects. Directives outside any server
// are collected in a serverBlock of their own.
type serverBlock struct {
	line       int
	domains    []string // domains that get the server's links
	directives []savedDirective
	locations  []*block
	// namedUsers maps each @name to the locations that refer to it in error_page or try_files. A
	// nil location means the server level.
	namedUsers map[string][]*block
	// tls is set if the server has a TLS listener, and plain if it has a listener without TLS.
	tls, plain   bool
	hasRedirects bool // the server has a redirect other than HTTP to HTTPS

	finder *locationFinder
}

// A savedDirective is a return or rewrite directive, saved for the second pass.
type savedDirective struct {
	statement
	blocks []*block // enclosing blocks, outermost first
}

// NewConfigDecoder returns a decoder for a whole configuration: its servers and the maps they use.
// The decoder implements [io.Closer], to remove its spool file.
func NewConfigDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	d := &configDecoder{serverDecoder: *newServerDecoder(o, file), onlyDomain: o.Domain, prefix: o.Prefix}
	d.maps.spool = o.Spool
	d.Opts.Prefix = ""
	return d
}

func (d *configDecoder) Close() error {
	if d.stop != nil {
		d.stop()
	}
	return d.maps.close()
}

func (d *configDecoder) Next() (entry.Item, error) {
	if d.nextItem == nil {
		it, err := d.read(d.handleStatement, d.endServer)
		if !errors.Is(err, io.EOF) {
			return it, err
		}
		d.nextItem, d.stop = iter.Pull(d.items)
	}
	if it, ok := d.nextItem(); ok {
		return it, nil
	}
	if err := errors.Join(d.err, d.maps.close()); err != nil {
		return entry.Item{}, fmt.Errorf("read links: %w", err)
	}
	return entry.Item{}, io.EOF
}

// handleStatement processes a statement in the first pass.
func (d *configDecoder) handleStatement(s statement) error {
	if d.openMapDecoder != nil {
		return d.handleInsideMap(s)
	}
	name := ""
	if s.err == nil && len(s.words) > 0 {
		name = s.words[0].text
	}
	switch {
	case d.within("map", "types", "geo", "split_clients"): // these blocks contain data, not directives
	case s.end == '}' && d.within("server"), s.end == '{' && name == "server":
		d.endServer()
	case s.end == ';' && len(s.words) > 1 && slices.Contains([]string{"return", "rewrite", "error_page", "try_files", "listen"}, name):
		return d.saveDirective(s)
	}
	if err := d.serverDecoder.handleStatement(s); err != nil {
		return err
	}
	switch last := len(d.blocks) - 1; {
	case s.end != '{':
	case name == "location":
		d.server.locations = append(d.server.locations, d.blocks[last])
	case name == "map" && len(s.words) == 3:
		return d.openMap(s)
	}
	return nil
}

// loopbackListen matches loopback and Unix socket addresses.
var loopbackListen = regexp.MustCompile(`^(127\.|localhost|\[::1\]|unix:)`)

// notFoundStatus matches the statuses for which an error_page acts as a fallback redirect. These
// are 404, 410 and the unusual codes that configurations use to jump to a named location. Other
// statuses indicate temporary failures or denied access.
var notFoundStatus = regexp.MustCompile(`^4(04|10|18|19|20|[5-8]\d)$`)

// saveDirective records a listen, error_page, try_files, return or rewrite directive in the current
// server.
func (d *configDecoder) saveDirective(s statement) error {
	last := s.words[len(s.words)-1].text
	switch s.words[0].text {
	case "listen":
		if loopbackListen.MatchString(s.words[1].text) {
			// The server is behind a proxy, so this doesn't reveal the scheme that visitors use.
			return nil
		}
		tls := slices.ContainsFunc(s.words, func(arg word) bool { return arg.text == "ssl" || arg.text == "quic" })
		d.server.tls, d.server.plain = d.server.tls || tls, d.server.plain || !tls
	case "error_page", "try_files":
		if s.words[0].text == "error_page" && !slices.ContainsFunc(s.words, func(arg word) bool { return notFoundStatus.MatchString(arg.text) }) {
			d.noteOtherRedirect(s)
			return nil
		}
		if !strings.HasPrefix(last, "@") && strings.Contains(last, "://") {
			return d.saveErrorPageURL(s, last)
		}
		if strings.HasPrefix(last, "@") {
			if d.server.namedUsers == nil {
				d.server.namedUsers = map[string][]*block{}
			}
			d.server.namedUsers[last] = append(d.server.namedUsers[last], innermostLocation(d.blocks))
		}
	default:
		d.numDirectives++
		if d.numDirectives > maxRedirects {
			return &entry.FormatError{Line: s.line, Problem: fmt.Sprintf("the file has more than %d directives that may redirect; import it in parts", maxRedirects)}
		}
		d.server.directives = append(d.server.directives, savedDirective{s, slices.Clone(d.blocks)})
	}
	return nil
}

// saveErrorPageURL records an error_page whose target is a URL, by synthesizing a named location
// that redirects to the URL.
func (d *configDecoder) saveErrorPageURL(s statement, url string) error {
	status := "302"
	if code, ok := strings.CutPrefix(s.words[len(s.words)-2].text, "="); ok && slices.Contains([]string{"301", "303", "307", "308"}, code) {
		status = code
	}
	name := "@" + url
	if err := d.saveDirective(statement{words: []word{{text: "error_page"}, {text: "404"}, {text: name}}, line: s.line}); err != nil {
		return err
	}
	d.blocks = append(d.blocks, &block{kind: "location", path: name, line: s.line})
	err := d.saveDirective(statement{words: []word{{text: "return"}, {text: status}, {text: url}}, line: s.line})
	d.blocks = d.blocks[:len(d.blocks)-1]
	return err
}

// innermostLocation returns the last location in blocks, or nil if there is none.
func innermostLocation(blocks []*block) *block {
	for _, b := range slices.Backward(blocks) {
		if b.kind == "location" {
			return b
		}
	}
	return nil
}

// endServer adds the current server to d.servers if it has any saved directives, and starts a new
// server. It is also called when a server block opens, to collect the directives that appeared
// outside any server.
func (d *configDecoder) endServer() {
	s := d.server
	d.Opts.Domain = ""
	s.domains = d.domains()
	d.Opts.Domain = d.onlyDomain
	d.server, d.serverNames = serverBlock{}, nil
	if len(s.directives) == 0 {
		return
	}
	s.line = s.directives[0].line
	s.hasRedirects = slices.ContainsFunc(s.directives, func(h savedDirective) bool {
		value, _, _ := parseAction(h.statement)
		return isRedirect(h.statement) && !httpsRedirect.MatchString(value)
	})
	fingerprint := s.fingerprint()
	s.domains = slices.DeleteFunc(s.domains, func(domain string) bool {
		added, err := d.emitted.Add(link.Key{Domain: domain, Slug: fingerprint})
		return !added && err == nil // an identical server has this domain, typically for the other scheme
	})
	if len(s.domains) > 0 {
		d.servers = append(d.servers, &s)
	}
}

// fingerprint encodes the saved directives of s as a string, for detecting identical servers.
func (s *serverBlock) fingerprint() string {
	var b strings.Builder
	for _, h := range s.directives {
		for _, outer := range h.blocks {
			fmt.Fprintf(&b, "%q%q%q%q", outer.kind, outer.modifier, outer.path, outer.test)
		}
		for _, word := range h.words {
			fmt.Fprintf(&b, "%q", word.text)
		}
	}
	return b.String()
}

// items is the second pass. It yields the items of all servers, grouped by domain. An error that
// recurs for several domains is yielded once.
func (d *configDecoder) items(yield func(entry.Item) bool) {
	d.assignDomains()
	flush := func() bool {
		for it, ok := d.Pop(); ok; it, ok = d.Pop() {
			if it.Err != nil {
				added, err := d.emitted.Add(link.Key{Domain: fmt.Sprint(it.Line), Slug: it.Err.Error()})
				if !added && err == nil {
					continue
				}
			}
			if !yield(it) {
				return false
			}
		}
		return d.err == nil
	}
	notices := d.Text
	for _, domain := range d.domainOrder {
		d.ResetPatterns()
		for _, s := range d.serversByDomain[domain] {
			d.Text = notices
			if domain != s.domains[0] {
				d.Text = new(entry.Text) // discard notices, which repeat for each name of the server
			}
			if !d.convertServer(s, domain, flush) {
				return
			}
		}
	}
	d.Text = notices
	d.noteUnusedEntries()
}

// assignDomains groups the servers by domain. If the import is restricted to one domain, only the
// servers with that name are used. If no server has the name, all servers are used.
func (d *configDecoder) assignDomains() {
	if d.onlyDomain != "" {
		hasName := func(s *serverBlock) bool { return slices.Contains(s.domains, d.onlyDomain) }
		if slices.ContainsFunc(d.servers, hasName) {
			d.servers = slices.DeleteFunc(d.servers, func(s *serverBlock) bool { return !hasName(s) })
		}
		for _, s := range d.servers {
			s.domains = []string{d.onlyDomain}
		}
	}
	d.serversByDomain = map[string][]*serverBlock{}
	for _, s := range d.servers {
		for _, domain := range s.domains {
			if d.serversByDomain[domain] == nil {
				d.domainOrder = append(d.domainOrder, domain)
			}
			d.serversByDomain[domain] = append(d.serversByDomain[domain], s)
		}
	}
	if len(d.servers) == 1 && len(d.servers[0].domains) > 2 {
		d.Text.Note(d.servers[0].line, "", noticeManyNames, len(d.servers[0].domains))
	}
}

const noticeManyNames = "each link is created once for each of the %d names of its server; to create it once for all domains, set domain=*"

// convertServer queues the links of s for one of its domains, and calls flush to yield them. It
// reports whether the second pass should continue.
func (d *configDecoder) convertServer(s *serverBlock, domain string, flush func() bool) bool {
	d.current = s
	d.returns = map[*block]finalReturn{}
	d.rewriteLines = map[*block]int{}
	d.updateSettings(domain)
	scheme := d.Opts.Scheme
	if scheme == "" && s.tls != s.plain {
		d.Opts.Scheme = map[bool]string{true: "https", false: "http"}[s.tls]
	}
	d.Opts.Domain = domain
	redirecting := map[*block]bool{}
	for i := range s.directives {
		d.convertDirective(&s.directives[i], redirecting)
	}
	d.sortRedirects()
	redirects := d.redirects
	d.redirects = nil
	for _, r := range redirects {
		if r.lookup != nil {
			if !d.convertLookup(r.lookup, flush) {
				return false
			}
			continue
		}
		r.link.Domain = domain
		if r.overridable && d.Has(r.link.Key()) {
			continue
		}
		if err := d.addLink(r.at, r.link, nil); err != nil {
			d.Reject(r.at, err)
		}
		if ret := d.returns[nil]; ret.hostSpecific && ret.line == r.at.Line {
			// This domain always returns here, so the remaining redirects apply only to the
			// server's other names.
			break
		}
	}
	d.Finish()
	d.noteSkippedLocations(redirecting)
	d.Opts.Domain, d.Opts.Scheme = "", scheme
	return flush()
}

// updateSettings computes the settings that domain needs to behave like the nginx server. The
// domain must ignore case if the file has a map, because map keys do. It must use only its own
// links if the file has redirects for less specific domains, because nginx never falls through to
// another server.
func (d *configDecoder) updateSettings(domain string) {
	d.Settings.OwnLinksOnly = nil
	if d.maps.hasPathMap() {
		fold := link.CaseFold
		d.Settings.Case = &fold
	}
	redirects := func(domain string) bool {
		return slices.ContainsFunc(d.serversByDomain[domain], func(s *serverBlock) bool { return s.hasRedirects })
	}
	ownLinksOnly := domain != link.AnyDomain && redirects(link.AnyDomain)
	for parent := range entry.ParentDomains(strings.TrimPrefix(domain, "*.")) {
		ownLinksOnly = ownLinksOnly || redirects("*."+parent)
	}
	if ownLinksOnly {
		d.Settings.OwnLinksOnly = &ownLinksOnly
	}
}

// sortRedirects sorts d.redirects in nginx's order of evaluation, with longer prefixes first. The
// ^~ modifier is ignored if there are no regex locations. Fallback redirects are dropped if another
// redirect matches all paths, since they would be unreachable.
func (d *configDecoder) sortRedirects() {
	catchAll := func(r redirect) bool { return r.rank != rankFallback && r.link != nil && r.link.Slug == "/*" }
	if slices.ContainsFunc(d.redirects, catchAll) {
		d.redirects = slices.DeleteFunc(d.redirects, func(r redirect) bool { return r.rank == rankFallback })
	}
	regexes := slices.ContainsFunc(d.redirects, func(r redirect) bool { return r.rank == rankRegex })
	for i := range d.redirects {
		if r := &d.redirects[i]; r.rank == rankPriorityPrefix && !regexes {
			r.rank = rankPrefix
		}
	}
	slices.SortStableFunc(d.redirects, func(a, b redirect) int {
		if a.rank == b.rank && (a.rank == rankPriorityPrefix || a.rank == rankPrefix) {
			return cmp.Compare(b.pathLen, a.pathLen)
		}
		return cmp.Compare(a.rank, b.rank)
	})
}

// addLink queues l. If when is non-nil, the link applies only under that condition. If the import
// has a prefix, a link outside the prefix is skipped with a notice, and a broader prefix link is
// narrowed to match only the import's prefix.
func (d *configDecoder) addLink(at entry.Item, l *link.Link, when *link.Rule) error {
	if p := d.prefix; p != "" {
		slugStem := entry.Stem(l)
		switch {
		case l.Match == link.Regex && l.Key().Within(p), l.Match != link.Regex && len(slugStem) >= len(p) && strings.EqualFold(slugStem[:len(p)], p):
		case l.Match == link.Prefix && strings.HasPrefix(p, slugStem):
			l.Slug = p + "*"
			if d.Has(l.Key()) {
				return nil // a more specific location already covers the prefix
			}
		default:
			d.Text.Note(at.Line, l.Slug, "redirects outside the prefix %s were skipped", p)
			return nil
		}
	}
	if when == nil && len(d.serversByDomain[l.Domain]) > 1 {
		same := link.Key{Domain: l.Domain, Match: l.Match, Slug: fmt.Sprintf("%q %q %d %d %t", l.Slug, l.Target, l.Status, l.Query, l.Enabled)}
		if added, err := d.emitted.Add(same); !added && err == nil {
			return nil // another server for the domain has the same link
		}
	}
	return d.AddOrdered(at, l, when)
}

// noteSkippedLocations adds a notice for each location that doesn't redirect. If an imported link
// now matches the location's path, the notice names that link's line.
func (d *configDecoder) noteSkippedLocations(redirecting map[*block]bool) {
	for _, b := range d.current.locations {
		if redirecting[b] || b.path == "/favicon.ico" || b.path == "/robots.txt" || strings.HasPrefix(b.path, "/.well-known") || strings.HasPrefix(b.path, "@") {
			continue
		}
		if line, ok := d.PatternLine(d.Opts.Domain, b.path); ok && !strings.HasPrefix(b.modifier, "~") {
			d.Text.Note(b.line, "", "the location %s isn't a redirect and was skipped, so Turnout redirects its visitors as line %d says", entry.Clip(b.path), line)
		} else {
			d.Text.Note(b.line, "", "locations that aren't redirects were skipped")
		}
	}
}
