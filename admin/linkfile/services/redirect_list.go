package services

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"strings"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/ascii"
	"turnout/raftstore/link"
)

// A service describes how a hosting service matches its patterns and builds its targets.
type service struct {
	// reference matches a reference to a parameter in a target. Its first non-empty group is the
	// parameter's name or number. If it is nil, any text may follow a name, as in ":os_:arch".
	reference *regexp.Regexp

	slash          slashMode
	ignoresCase    bool
	firstTakesMost bool // in ":a-:b", the second parameter can't contain the separator
	dropsSlash     bool // an absent parameter also removes the slash before it from the target
	alwaysAppend   bool // the visitor's query is forwarded even if the target has its own
	ownParamsWin   bool // the target's parameters replace the visitor's, which no query mode can express
}

// withSlash returns a copy of s with another slash mode.
func (s service) withSlash(mode slashMode) *service {
	s.slash = mode
	return &s
}

// A slashMode is a way to treat the trailing slash of a path.
type slashMode uint8

const (
	slashIgnored     slashMode = iota // a source matches with and without it, but a wildcard captures it
	slashRemoved                      // like slashIgnored, but nothing captures it
	slashAllowed                      // a path may have it even if the source doesn't
	slashSignificant                  // a path must end as the source does
)

// references returns the regex for references to the given parameters.
func (s *service) references(macros map[string]string) *regexp.Regexp {
	if s.reference != nil {
		return s.reference
	}
	var names []string
	for name := range macros {
		if name != "" && !ascii.IsDigits(name) {
			names = append(names, regexp.QuoteMeta(name))
		}
	}
	if names == nil {
		return placeholder
	}
	re := regexp.MustCompile(":(" + strings.Join(names, "|") + ")")
	re.Longest()
	return re
}

// A listedRedirect is one entry in the redirect list of a hosting service.
type listedRedirect struct {
	domain  string // empty for the import's domain
	pattern pathPattern
	matcher *pathMatcher // used instead of pattern if the source is a regex
	target  string
	status  int
	when    link.Rule
	macros  map[string]string // macros for the values that conditions capture, by name
}

// requireParam adds a condition on a query parameter. The value "*" allows any value, and nil
// values require the parameter to be absent.
func (r *listedRedirect) requireParam(name string, values []string) error {
	when := &r.when.When
	if _, twice := when.Query[name]; twice {
		return fmt.Errorf("the parameter %q is there twice, but a rule can only check it once", entry.Clip(name))
	}
	if when.Query == nil {
		when.Query = map[string][]string{}
	}
	when.Query[name] = values
	return nil
}

// captureParam lets the target refer to the value of a query parameter by the given name.
func (r *listedRedirect) captureParam(name, param string) {
	if r.macros == nil {
		r.macros = map[string]string{}
	}
	r.macros[name] = "{query." + param + "}"
}

// A redirectList converts the entries of a hosting service's list, in which the first match wins.
type redirectList struct {
	entry.Queue
	service      *service
	hasAnyDomain bool         // an entry for the domain "*" has been added
	hasRevived   bool         // an entry that the service never matched applies now, and may hide others
	urlSources   entry.KeySet // entries whose source is a URL, without its scheme
	spellings    spellings
}

func newRedirectList(o entry.Options, file *entry.Text, s *service) redirectList {
	return redirectList{Queue: entry.NewQueue(o, file, entry.PathSettings()), service: s}
}

// add queues the links for r. It is enough if visitors can reach one of them.
func (q *redirectList) add(at *entry.Item, r *listedRedirect) (err error) {
	var matchers []pathMatcher
	if r.matcher != nil {
		matchers = []pathMatcher{*r.matcher}
	} else if matchers, err = r.pattern.matchers(q.service, q.Opts.Prefix, r.target); err != nil {
		return err
	}
	first, err := q.newLink(r, matchers[0])
	if err != nil {
		return err
	}
	if isHTTPSRedirect(first) && r.domain != "" {
		q.Text.Note(at.Line, "", entry.NoticeHTTPS)
		return nil
	}
	reached := false
	var unreachable error
	for i, m := range matchers {
		l := first
		if i > 0 {
			// The path without its optional part may be outside the import's prefix.
			if l, err = q.newLink(r, m); err != nil || q.isNeedless(l, first) {
				continue
			}
		}
		switch err := q.addLink(at, r, l, m.precise); {
		case err == nil:
			reached = true
		case errors.As(err, new(entry.UnreachableError)):
			unreachable = cmp.Or(unreachable, err)
		default:
			return err
		}
	}
	// Only Firebase mixes sources that ignore case with patterns that don't.
	if reached && q.service == &firebaseParams && unreachable != nil && unreachable != entry.ErrSamePath {
		q.Text.Note(at.Line, at.Slug, "line %d doesn't get other spellings of a path that an earlier pattern matches, such as in upper case", at.Line)
	}
	switch {
	case reached:
		q.rememberPattern(at, r, first)
	case unreachable == entry.ErrSamePath:
		q.Text.Note(at.Line, at.Slug, "entries were skipped because an earlier one matches the same paths, and the first one is used")
	case first.Match == link.Exact && q.service.slash != slashAllowed && !q.hasRevived:
		// No visitor loses a redirect. Wildcards and Firebase's sources are rejected instead, because
		// they may have had spellings that the earlier entry didn't match.
		q.Text.Note(at.Line, at.Slug, "%v", unreachable)
	default:
		return unreachable
	}
	return nil
}

// isNeedless reports whether l, the link for an entry without its optional part, can be left out.
// That is so if it redirects to itself, as for "/blog/* /blog", or if it is for the root path and
// first, the entry's other link, already treats that path as the service does.
func (q *redirectList) isNeedless(l, first *link.Link) bool {
	if l.Slug == link.RootSlug && (!q.service.dropsSlash || first.Slug == "/*" && l.Target == pathMacros.Replace(first.Target)) {
		return true
	}
	host, path, _ := entry.SplitWebURL(l.Target)
	return l.Match == link.Exact && host == l.Domain && strings.Trim(path, "/") == strings.Trim(l.Slug, "/")
}

// pathMacros removes the macros for the rest of the path from a target.
var pathMacros = strings.NewReplacer("{+path}", "", "{+trimmed_path}", "")

// newLink returns the link that redirects the paths of m as r does.
func (q *redirectList) newLink(r *listedRedirect, m pathMatcher) (l *link.Link, err error) {
	l = link.New()
	l.Domain = cmp.Or(r.domain, q.Opts.DefaultDomain())
	l.Match = m.match
	l.Slug = m.slug
	if m.match == link.Regex {
		err = q.Opts.CheckRegexPrefix(m.slug)
	} else {
		err = q.Opts.CheckPrefix(m.slug, false)
	}
	if err != nil {
		return nil, err
	}
	if r.status == 410 {
		l.Enabled = false
		return l, nil
	}
	return l, q.setTarget(l, r, m)
}

// addLink queues l, one of the links for r. The argument precise is as in [pathMatcher].
func (q *redirectList) addLink(at *entry.Item, r *listedRedirect, l *link.Link, precise *pathMatcher) (err error) {
	if l.Domain == link.AnyDomain {
		q.hasAnyDomain = true
	} else if q.hasAnyDomain && l.Match != link.Exact {
		q.Text.Advise(at.Line, at.Slug, advice.Newf("on %s, this entry takes precedence over the earlier entries without a host", l.Domain).
			InText("; set domain=%s to keep their order", l.Domain).Offer(advice.Set("domain", l.Domain)))
	}
	var when *link.Rule
	if !r.when.When.Empty() {
		when = &r.when
	}
	var regex *link.Link
	if precise != nil {
		if regex, err = q.newLink(r, *precise); err != nil {
			return err
		}
	}
	q.respell(l)
	if err = q.AddApproximated(*at, l, when, regex); err == nil {
		q.rememberLink(at, l, when != nil)
	}
	return err
}

// isHTTPSRedirect reports whether l sends all paths of its domain to the same address with HTTPS.
func isHTTPSRedirect(l *link.Link) bool {
	return l.Slug == "/*" && (l.Target == "https://"+l.Domain+"/{+path}" || l.Target == "https://"+l.Domain+"/{+trimmed_path}")
}

// setTarget sets the target, status and query mode of l, replacing references to parameters with
// their macros.
func (q *redirectList) setTarget(l *link.Link, r *listedRedirect, m pathMatcher) (err error) {
	to := r.target
	if strings.HasPrefix(to, "//") {
		to = cmp.Or(q.Opts.Scheme, "https") + ":" + to
	}
	if to, err = q.Opts.AbsoluteTarget(to, entry.SingleHost(l.Domain)); err != nil {
		return err
	}
	macros := map[string]string{}
	maps.Copy(macros, m.macros)
	maps.Copy(macros, r.macros)
	l.Target, l.Status = q.service.replaceReferences(entry.EscapeBraces(to), macros), r.status
	if q.service.alwaysAppend || !strings.Contains(l.Target, "?") {
		l.Query = link.QueryAppend
	}
	return nil
}

// replaceReferences replaces the references to parameters in the target to with their macros.
func (s *service) replaceReferences(to string, macros map[string]string) string {
	if len(macros) == 0 {
		return to
	}
	var target string
	end := 0
	references := s.references(macros)
	for _, at := range references.FindAllStringSubmatchIndex(to, -1) {
		macro, ok := macros[string(references.ExpandString(nil, "$1$2", to, at))]
		if !ok {
			continue
		}
		target += to[end:at[0]]
		if macro == "" && s.dropsSlash && (strings.Count(target, "/") > len("///") || strings.HasPrefix(to[at[1]:], "/")) {
			target = strings.TrimSuffix(target, "/")
		}
		if target, end = target+macro, at[1]; len(target) > link.MaxTarget {
			break // the link is invalid
		}
	}
	return target + to[end:]
}

// maxConfigSize is the size limit for the configuration files that are read into memory as a whole.
// It is enough for about 30,000 redirects.
const maxConfigSize = 4 << 20

// readConfig returns the whole content of a configuration file.
func readConfig(file *entry.Text) (string, error) {
	data, err := io.ReadAll(io.LimitReader(file, maxConfigSize+1))
	switch {
	case err != nil:
		return "", fmt.Errorf("read links: %w", err)
	case len(data) > maxConfigSize:
		return "", &entry.FormatError{Line: 1, Problem: fmt.Sprintf("the file is larger than %d MiB; import it in parts", maxConfigSize>>20)}
	case !utf8.Valid(data):
		return "", &entry.FormatError{Line: 1, Problem: "the file is not valid UTF-8"}
	}
	return string(data), nil
}

// A configDecoder reads a configuration file as a whole, and then converts its entries of type T.
type configDecoder[T any] struct {
	redirectList
	// load parses the file and returns its entries. It may add notices.
	load    func(text string) ([]configEntry[T], error)
	convert func(at *entry.Item, v T) error

	loaded  bool
	entries []configEntry[T]
}

// A configEntry is an entry of a configuration file and the line on which it starts.
type configEntry[T any] struct {
	line  int
	value T
}

func (d *configDecoder[T]) Next() (entry.Item, error) {
	return d.pass(entry.Decode(&d.Queue, d.read, d.convert))
}

// read returns the next entry and its line number.
func (d *configDecoder[T]) read() (v T, line int, err error) {
	if !d.loaded {
		text, err := readConfig(d.Text)
		if err == nil {
			d.entries, err = d.load(text)
		}
		if err != nil {
			return v, 0, err
		}
		d.loaded = true
		if len(d.entries) == 0 {
			d.Text.Note(0, "", "the file has no redirects")
		}
	}
	if len(d.entries) == 0 {
		return v, 0, io.EOF
	}
	e := d.entries[0]
	d.entries = d.entries[1:]
	return e.value, e.line, nil
}
