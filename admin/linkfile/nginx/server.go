package nginx

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// maxRedirects limits the number of redirects in a server block. A configDecoder also uses it to
// limit the number of return and rewrite directives in the whole file.
const maxRedirects = 1 << 17

// A serverDecoder converts the return and rewrite directives of server blocks and their locations
// to links. It collects the redirects of a server and queues them when the server's block ends.
type serverDecoder struct {
	entry.Queue
	lexer        lexer
	blocks       []*block
	mapVariables map[string]bool // variables set by the maps seen so far, including "$"
	serverNames  []string        // server_name values of the current server
	redirects    []redirect
	isDump       bool // the input is the output of nginx -T
	eof          bool
}

// A block describes a configuration block, such as a server, location or if.
type block struct {
	kind     string // name of the directive that opens the block
	modifier string // for a location: "", "=", "^~", "~" or "~*"
	path     string // for a location: the path, regex or @name
	test     string // for an if: the condition, without parentheses
	line     int
	returned bool // a return has been seen, so later directives are unreachable
}

// Ranks order redirects as nginx evaluates them. The lowest rank that matches a request wins.
const (
	rankServer = iota // rewrite or return outside any location
	rankExact
	rankPriorityPrefix // location ^~, which takes precedence over regex locations
	rankRegex
	rankPrefix
	rankFallback // named location that a server-level error_page or try_files refers to
)

// A redirect is a link, or a map lookup that yields links. It is held until all names and redirects
// of its server are known.
type redirect struct {
	at   entry.Item
	rank int
	link *link.Link

	pathLen int // length of the location's path, for ordering prefixes
	// overridable marks an exact link that was derived from a prefix location. It is dropped if
	// there is already a link for the same path.
	overridable bool
	// If lookup is non-nil, the links come from a map, and the link field is nil.
	lookup *mapLookup
}

// httpsRedirect matches the target of a redirect from HTTP to the same URL over HTTPS. A link with
// such a target would redirect to itself.
var httpsRedirect = regexp.MustCompile(`^https?://\$\{?(host|http_host|server_name)\}?(:\d+)?/?\$\{?(request_uri|uri|1)\}?(\$is_args\$args)?$`)

const noticeInternalRewrite = "rewrites to another path of the same server were skipped"

// NewServerDecoder returns a decoder for the redirects of server blocks. It skips redirects that use a map.
func NewServerDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	return newServerDecoder(o, file)
}

func newServerDecoder(o entry.Options, file *entry.Text) *serverDecoder {
	d := &serverDecoder{Queue: entry.NewQueue(o, file, entry.PathSettings()), lexer: lexer{src: file.Reader, line: 1}, mapVariables: map[string]bool{}}
	d.HostFirst = true
	begin, _ := file.Peek(4 << 10) // a shorter file is returned whole
	d.isDump = dumpStart.Match(begin)
	return d
}

func (d *serverDecoder) Next() (entry.Item, error) { return d.read(d.handleStatement, d.endServer) }

// read returns the next queued item. While the queue is empty, it passes statements to handle, and
// at the end of the file it calls atEOF once.
func (d *serverDecoder) read(handle func(statement) error, atEOF func()) (entry.Item, error) {
	for {
		if it, ok := d.Pop(); ok {
			return it, nil
		}
		if d.eof {
			return entry.Item{}, io.EOF
		}
		s, err := d.lexer.next()
		switch {
		case errors.Is(err, io.EOF) && len(d.blocks) > 0:
			return entry.Item{}, &entry.FormatError{Line: d.lexer.line, Problem: `the file ends inside a block, want "}"`}
		case errors.Is(err, io.EOF):
			atEOF()
			d.eof = true
		case err != nil:
			return entry.Item{}, fmt.Errorf("read links: %w", err)
		default:
			if err := handle(s); err != nil {
				return entry.Item{}, err
			}
		}
	}
}

func (d *serverDecoder) handleStatement(s statement) error {
	at := entry.Item{Line: s.line}
	switch {
	case s.end == '}' && len(d.blocks) == 0:
		return &entry.FormatError{Line: s.line, Problem: `there is no block that this "}" could end`}
	case s.end == '}':
		last := d.blocks[len(d.blocks)-1]
		d.blocks = d.blocks[:len(d.blocks)-1]
		if last.kind == "server" {
			d.endServer()
		}
	case s.err != nil:
		d.Reject(at, s.err)
	case s.end == '{':
		if len(d.blocks) == maxBlocks {
			return &entry.FormatError{Line: s.line, Problem: fmt.Sprintf("blocks are nested more than %d deep", maxBlocks)}
		}
		if s.words[0].text == "server" {
			d.endServer() // flush redirects that appeared outside any server
		}
		d.blocks = append(d.blocks, newBlock(s))
		if s.words[0].text == "map" && len(s.words) == 3 {
			d.mapVariables[variableName(s.words[2].text)] = true
		}
	case s.words[0].text == "server_name":
		for _, w := range s.words[1:] {
			if strings.HasPrefix(w.text, "~") && d.Opts.Domain == "" {
				d.Text.Advise(at.Line, "", advice.Newf("links can't express which hosts %s matches, so they answer on all", entry.Clip(w.text)).
					InText("; to choose one, set domain=HOST").Offer(advice.Ask("domain")))
			}
			d.serverNames = append(d.serverNames, w.text)
		}
	case s.words[0].text == "include" && !d.isDump && !d.within("map", "types"):
		d.Text.Note(at.Line, "", "included files weren't read: import with the command line, or import what nginx -T prints")
	case s.words[0].text == "return" || s.words[0].text == "rewrite":
		if err := d.handleAction(&at, s); err != nil {
			d.Reject(at, err)
		}
	default:
		d.noteOtherRedirect(s)
	}
	return nil
}

// noteOtherRedirect adds a notice if s is a directive other than return and rewrite that redirects
// visitors, and is being skipped.
func (d *serverDecoder) noteOtherRedirect(s statement) {
	if len(s.words) < 3 {
		return
	}
	name := s.words[0].text
	first := s.words[1].text
	last := s.words[len(s.words)-1].text
	if name == "error_page" && strings.Contains(last, "://") || name == "add_header" && (strings.EqualFold(first, "location") || strings.EqualFold(first, "refresh")) {
		d.Text.Note(s.line, "", "the redirect of %s %s was skipped", name, entry.Clip(first))
	}
}

// within reports whether the innermost open block is of one of the given kinds.
func (d *serverDecoder) within(kinds ...string) bool {
	return len(d.blocks) > 0 && slices.Contains(kinds, d.blocks[len(d.blocks)-1].kind)
}

// newBlock returns the block that s opens.
func newBlock(s statement) *block {
	b := &block{kind: s.words[0].text, line: s.line}
	if b.kind == "if" {
		b.test = ifCondition(s.words[1:])
	}
	if b.kind != "location" || len(s.words) < 2 {
		return b
	}
	b.path = s.words[len(s.words)-1].text
	if len(s.words) > 2 {
		b.modifier = s.words[1].text
		return b
	}
	// nginx doesn't require a space between the modifier and the path.
	for _, m := range []string{"=", "^~", "~*", "~"} {
		if path, ok := strings.CutPrefix(b.path, m); ok {
			b.modifier, b.path = m, path
			break
		}
	}
	return b
}

// handleAction converts a return or rewrite directive. It ignores directives that neither redirect
// nor return 410.
func (d *serverDecoder) handleAction(at *entry.Item, s statement) error {
	value, status, appendsQuery := parseAction(s)
	if s.words[0].text == "rewrite" && status == 0 {
		d.Text.Note(at.Line, "", noticeInternalRewrite)
	}
	if status != 410 && (status < 301 || status > 308) {
		return nil
	}
	if name, ok := strings.CutPrefix(value, "$"); ok && d.mapVariables[variableName(name)] {
		d.Text.Advise(at.Line, "", advice.Newf("this redirect uses the map of %s, and was skipped", entry.Clip(value)).
			InText("; to include it, set format=nginx").Offer(advice.Set("format", "nginx")))
		return nil
	}
	if httpsRedirect.MatchString(value) {
		d.Text.Note(at.Line, "", entry.NoticeHTTPS)
		return nil
	}
	if d.isDump && !slices.ContainsFunc(d.blocks, func(b *block) bool { return b.kind == "server" }) {
		return errors.New("a server includes it, but included files aren't read here: import with the command line")
	}
	var loc *block
	for i := range d.blocks {
		switch b := d.blocks[i]; b.kind {
		case "location":
			loc = b
		case "if", "limit_except":
			at.Slug = entry.Clip(value)
			return fmt.Errorf("it is inside %s, a condition that links don't support", b.kind)
		}
	}
	if loc != nil {
		at.Slug = entry.Clip(loc.path)
		if loc.returned {
			return errors.New("an earlier return answers first")
		}
	}
	if s.words[0].text == "rewrite" {
		at.Slug = entry.Clip(s.words[1].text)
		return d.addRewrite(*at, loc, s.words[1].text, value, status, appendsQuery)
	}
	if loc != nil {
		loc.returned = true
	}
	return d.addReturn(*at, loc, value, status)
}

// addReturn adds the redirects for a return directive in loc, or at server level if loc is nil.
func (d *serverDecoder) addReturn(at entry.Item, loc *block, value string, status int) error {
	loc, value = loc.hoistSlash(value)
	rank, matchers, err := locationMatchers(loc)
	for _, m := range matchers {
		err = cmp.Or(err, d.appendRedirect(at, rank, status, value, m))
	}
	return err
}

// A matcher is the part of a link that selects paths.
type matcher struct {
	slug   string
	match  link.Match
	groups []string // capture group names, for a regex
}

// locationMatchers returns the rank of loc and the matchers that cover its paths. A nil loc means
// the whole server. A prefix without a trailing slash, such as /a, yields two matchers: one for /a
// and one for /a/*.
func locationMatchers(loc *block) (rank int, matchers []matcher, err error) {
	if loc == nil {
		return rankServer, []matcher{{"/*", link.Prefix, nil}}, nil
	}
	rank = map[string]int{"=": rankExact, "^~": rankPriorityPrefix, "~": rankRegex, "~*": rankRegex}[loc.modifier]
	if loc.modifier == "" {
		rank = rankPrefix
	}
	if rank == rankRegex {
		x, err := pcre.Parse(loc.path, loc.modifier == "~*")
		if err != nil {
			return 0, nil, err
		}
		return rank, []matcher{{x.Expr, link.Regex, x.Groups}}, nil
	}
	slug, err := entry.PathToSlug(loc.path)
	switch {
	case err != nil:
		return 0, nil, err
	case rank == rankExact:
		return rank, []matcher{{slug, link.Exact, nil}}, nil
	case slug == link.RootSlug:
		return rank, []matcher{{"/*", link.Prefix, nil}}, nil
	case strings.HasSuffix(slug, "/"):
		return rank, []matcher{{slug + "*", link.Prefix, nil}}, nil
	}
	return rank, []matcher{{slug, link.Exact, nil}, {slug + "/*", link.Prefix, nil}}, nil
}

// addRewrite adds the redirects for a rewrite directive with the regex expr. If expr matches only a
// few fixed paths and the target has no variables, they become exact links.
func (d *serverDecoder) addRewrite(at entry.Item, loc *block, expr, value string, status int, appendsQuery bool) error {
	expr, value = pcre.HoistSlash(expr, value)
	x, err := pcre.Parse(expr, false)
	if err != nil {
		return err
	}
	rank := rankServer
	if loc != nil {
		rank = rankRegex
		if loc.modifier == "=" {
			if !regexp.MustCompile(x.Expr).MatchString(loc.path) || len(x.Groups) > 0 {
				return errors.New("the expression doesn't match its location, or captures a part of it; write the path and target without one")
			}
			slug, err := entry.PathToSlug(loc.path)
			if err != nil {
				return err
			}
			return d.appendRewrite(at, rankExact, status, value, appendsQuery, matcher{slug, link.Exact, nil})
		}
	}
	if paths := entry.ExactSlugs(&x); paths != nil && !strings.Contains(value, "$") {
		for _, slug := range paths {
			err = errors.Join(err, d.appendRewrite(at, rank, status, value, appendsQuery, matcher{slug, link.Exact, nil}))
		}
		return err
	}
	return d.appendRewrite(at, rank, status, value, appendsQuery, matcher{x.Expr, link.Regex, x.Groups})
}

// appendRewrite is like appendRedirect, but applies the behaviour of the rewrite directive: it
// decodes escapes in the target's path and, if appendsQuery is set, forwards the request's query.
func (d *serverDecoder) appendRewrite(at entry.Item, rank, status int, value string, appendsQuery bool, m matcher) error {
	path, rest, hasQuery := strings.Cut(value, "?")
	path, err := decodeRewriteEscapes(path)
	if err != nil {
		return err
	}
	if hasQuery {
		path += "?" + rest
	}
	if err := d.appendRedirect(at, rank, status, path, m); err != nil {
		return err
	}
	if appendsQuery {
		d.redirects[len(d.redirects)-1].link.Query = link.QueryAppend
	}
	return nil
}

// appendRedirect builds a link without a domain and appends it to d.redirects. Status 410 yields a
// disabled link.
func (d *serverDecoder) appendRedirect(at entry.Item, rank, status int, value string, m matcher) error {
	if len(d.redirects) == maxRedirects {
		return fmt.Errorf("the server has more than %d redirects; import it in parts", maxRedirects)
	}
	if m.match == link.Regex {
		if err := d.Opts.CheckRegexPrefix(m.slug); err != nil {
			return err
		}
	} else if err := d.Opts.CheckPrefix(m.slug, false); err != nil {
		return err
	}
	l := link.New()
	l.Slug, l.Match = m.slug, m.match
	if status == 410 {
		l.Enabled = false
	} else {
		host := entry.SingleHost(d.Opts.DefaultDomain())
		if domains := d.domains(); len(domains) == 1 && host == "" {
			host = entry.SingleHost(domains[0])
		}
		value, err := d.Opts.AbsoluteTarget(value, host)
		if err != nil {
			return err
		}
		if l.Target, l.Query, err = translateValue(&d.Opts, value, valueContext{host: host, groups: m.groups}); err != nil {
			return err
		}
		l.Status = status
	}
	d.redirects = append(d.redirects, redirect{at: at, rank: rank, link: l})
	return nil
}

// endServer queues the collected redirects in nginx's order of evaluation, once for each of the
// server's domains.
func (d *serverDecoder) endServer() {
	slices.SortStableFunc(d.redirects, func(a, b redirect) int {
		if a.rank == b.rank && (a.rank == rankPriorityPrefix || a.rank == rankPrefix) { // the longest prefix wins
			return cmp.Compare(len(b.link.Slug), len(a.link.Slug))
		}
		return cmp.Compare(a.rank, b.rank)
	})
	domains := d.domains()
	if len(domains) > 2 && len(d.redirects) > 0 {
		d.Text.Note(d.redirects[0].at.Line, "", noticeManyNames, len(domains))
	}
	for _, r := range d.redirects {
		for _, domain := range domains {
			l := *r.link
			l.Domain = domain
			if rest, ok := strings.CutPrefix(l.Target, "https://"+domain+"{+"); ok && slices.Contains([]string{"/*", "^", "^/"}, l.Slug) && (rest == "request_uri}" || rest == "uri}") {
				d.Text.Note(r.at.Line, "", entry.NoticeHTTPS)
				continue
			}
			if err := d.AddOrdered(r.at, &l, nil); err != nil {
				d.Reject(r.at, err)
			}
		}
	}
	d.redirects, d.serverNames = nil, nil
}

// domains returns the domains for the links of the current server. These are the server's names,
// unless the import specifies a domain. A missing name, or a placeholder such as "_", maps to
// [link.AnyDomain].
func (d *serverDecoder) domains() []string {
	if d.Opts.Domain != "" {
		return []string{d.Opts.Domain}
	}
	var domains []string
	for _, name := range d.serverNames {
		names := []string{name}
		if bare, ok := strings.CutPrefix(name, "."); ok {
			names = []string{bare, "*." + bare}
		}
		for _, name := range names {
			domain, err := link.CanonicalHost(name)
			if err != nil || name == "_" || name == "localhost" {
				domain = link.AnyDomain
			}
			if !slices.Contains(domains, domain) {
				domains = append(domains, domain)
			}
		}
	}
	if domains == nil {
		return []string{link.AnyDomain}
	}
	return domains
}

// hoistSlash applies [pcre.HoistSlash] to a regex location and its target, and returns a modified
// copy of b. Other locations are returned unchanged.
func (b *block) hoistSlash(value string) (*block, string) {
	if b == nil || !strings.HasPrefix(b.modifier, "~") {
		return b, value
	}
	hoisted := *b
	hoisted.path, value = pcre.HoistSlash(b.path, value)
	return &hoisted, value
}
