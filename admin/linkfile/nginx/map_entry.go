package nginx

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/raftstore/link"
)

var errDuplicateKey = errors.New("the key is a duplicate, regardless of case, and nginx wouldn't start; the first entry is used")

var errSecondDefault = errors.New("there is already a default, and nginx wouldn't start; the first one is used")

// A defaultEntry is a map's default. It is converted at the end of the map, because its form
// depends on whether the map has regex keys.
type defaultEntry struct {
	at    entry.Item
	value string
}

// handleInsideMap processes a statement inside the map. A bad entry is queued as a rejected item.
// An error is returned only if decoding can't continue.
func (m *mapDecoder) handleInsideMap(s statement) error {
	at := m.position(s)
	var err error
	switch {
	case s.end == '}' && m.inMap && len(m.files) == 1:
		m.inMap = false
		m.files[0].lexer.strict = false
		return m.finishMap()
	case s.end == '}':
		err = errors.New(`there is no block that this "}" could end`)
	case s.err != nil:
		err = s.err
	case s.end == '{' && s.words[0].text == "map":
		return m.fatalf(s.line, "a map block starts inside a map or after entries without a block; want one or the other")
	case s.end == '{':
		m.Reject(at, errors.New(`a "{" starts a block here; quote words that contain braces`))
		return m.files[len(m.files)-1].lexer.skipStatement()
	case len(s.words) == 1 && s.words[0].text == "volatile": // only affects nginx's cache
	case len(s.words) == 1 && s.words[0].text == "hostnames" && m.flat != nil:
		m.flat.write(at, "hostnames;")
	case len(s.words) == 1 && s.words[0].text == "hostnames":
		err = m.useHostnames()
	case len(s.words) != 2:
		err = fmt.Errorf(`the entry has %s, want a key and a value before the ";"`, formatWordCount(len(s.words)))
	case s.words[0].text == "include":
		return m.include(s)
	default:
		err = m.dispatchEntry(at, s.words[0].text, s.words[1].text)
	}
	if err != nil {
		m.Reject(at, err)
	}
	return nil
}

func formatWordCount(words int) string {
	switch {
	case words == 1:
		return "one word"
	case words >= maxStrictWords:
		return fmt.Sprintf("%d words or more", maxStrictWords)
	}
	return fmt.Sprintf("%d words", words)
}

func (m *mapDecoder) useHostnames() error {
	m.hostnames = true
	if strings.HasPrefix(m.source, "$host") {
		return nil
	}
	return fmt.Errorf("hostnames is for maps of $host$uri or $host; in a map of %s, keys would lose a trailing dot", m.source)
}

// dispatchEntry passes an entry to flat or onEntry if either is set, and otherwise converts it.
func (m *mapDecoder) dispatchEntry(at entry.Item, key, value string) error {
	if m.firstEscaped.Line == 0 && changedByRewrite(value) {
		m.firstEscaped = at
	}
	if m.flat != nil {
		m.flat.writeEntry(at, key, value)
		return nil
	}
	if m.onEntry != nil {
		return m.onEntry(at, key, value)
	}
	return m.addEntry(at, key, value)
}

// addEntry converts an entry and queues its links. The default entry is saved for finishMap.
func (m *mapDecoder) addEntry(at entry.Item, key, value string) error {
	if key == "default" {
		if m.defaultEntry != nil {
			return errSecondDefault
		}
		m.defaultEntry = &defaultEntry{at, value}
		return nil
	}
	if !utf8.ValidString(key) || !utf8.ValidString(value) {
		return entry.ErrInvalidUTF8
	}
	if isNoRedirect(value) {
		return fmt.Errorf("the value %q means that the key isn't redirected, but a link always leads somewhere", value)
	}
	if path, query, ok := strings.Cut(key, "?"); ok && m.source == "$request_uri" && key[0] != '~' {
		return m.addQueryEntry(at, path, query, value)
	}
	links, err := m.entryLinks(key, value)
	if err != nil {
		return err
	}
	for _, l := range links {
		err = errors.Join(err, m.addLink(at, l, entry.LowerASCII(key)))
	}
	return err
}

// addQueryEntry handles a $request_uri key that has a query. The entry becomes a rule on the link
// for the key's path.
func (m *mapDecoder) addQueryEntry(at entry.Item, path, query, value string) error {
	when, err := entry.QueryRule(query)
	if err != nil {
		return err
	}
	links, err := m.entryLinks(path, value)
	if err != nil {
		return err
	}
	return m.AddRule(at, links[0], when)
}

// isNoRedirect reports whether value is a conventional placeholder for "don't redirect".
func isNoRedirect(value string) bool { return value == "" || value == "0" || value == "none" }

func (m *mapDecoder) addLink(at entry.Item, l *link.Link, key string) error {
	errDuplicate := errDuplicateKey
	if l.Match == link.Regex {
		m.Prioritize(l)
		errDuplicate = errors.New("the expression is a duplicate, and the first entry always wins")
	}
	if m.source == "$host$uri" {
		if err := m.CheckHost(l); err != nil {
			return err
		}
	}
	return m.Add(at, l, key, errDuplicate)
}

// entryLinks returns the links for an entry, without queuing them. A key such as ".example.com/a"
// yields links in two domains.
func (m *mapDecoder) entryLinks(key, value string) ([]*link.Link, error) {
	if expr, ok := strings.CutPrefix(key, "~"); ok {
		l, err := m.regexLink(expr, value)
		return []*link.Link{l}, err
	}
	domains, slug, err := m.parseKey(key)
	if err != nil {
		return nil, err
	}
	var links []*link.Link
	for _, domain := range domains {
		l, err := m.newLink(domain, slug, value, valueContext{host: entry.SingleHost(domain)})
		if err != nil {
			return nil, err
		}
		if m.source == "$host" {
			l.Match = link.Prefix
		}
		links = append(links, l)
	}
	return links, nil
}

// parseKey returns the domains and the slug for a plain (non-regex) key.
func (m *mapDecoder) parseKey(key string) (domains []string, slug string, err error) {
	domains, path, err := m.splitKey(entry.LowerASCII(strings.TrimPrefix(key, `\`)))
	switch {
	case err != nil:
		return nil, "", err
	case m.source != "$host":
		slug, err = m.pathSlug(path)
	case m.Opts.Prefix == "":
		slug = "/*"
	default:
		slug = m.Opts.Prefix + "*"
	}
	return domains, slug, err
}

// pathSlug returns the slug for the path of a key. Keys of $request_uri are percent-encoded, while
// those of $uri are not.
func (m *mapDecoder) pathSlug(path string) (string, error) {
	var err error
	if m.source == "$request_uri" {
		plain, err := entry.DecodePath(path)
		if err == nil {
			err = m.Opts.CheckEncoding(path, plain)
		}
		if err != nil {
			return "", err
		}
		path = plain
	}
	slug, err := entry.PathToSlug(path)
	if err != nil {
		return "", err
	}
	return slug, m.Opts.CheckPrefix(slug, true)
}

// splitKey splits a lower-case key into domains and a path. If the source doesn't include $host,
// the domain is that of the import.
func (m *mapDecoder) splitKey(key string) (domains []string, path string, err error) {
	if m.hostnames && (strings.Contains(key, "..") || strings.Contains(strings.TrimPrefix(key, "*."), "*")) {
		return nil, "", fmt.Errorf("the key %q isn't a valid host; a wildcard can only be *. at the start", entry.Clip(key))
	}
	if !strings.HasPrefix(m.source, "$host") {
		return []string{m.Opts.DefaultDomain()}, key, nil
	}
	host, path := key, ""
	if i := strings.IndexByte(key, '/'); i >= 0 {
		host, path = key[:i], key[i:]
	}
	if m.source == "$host" && path != "" {
		return nil, "", fmt.Errorf("the key %q has a path, but the map only uses $host", entry.Clip(key))
	}
	if m.hostnames {
		if bare, ok := strings.CutPrefix(host, "."); ok {
			domains = []string{bare, "*." + bare}
		} else if strings.HasPrefix(host, "*.") {
			domains = []string{host}
		}
	} else if strings.HasPrefix(host, "*.") || host == link.AnyDomain {
		return nil, "", fmt.Errorf("the key %q has a wildcard, which only works after the entry hostnames", entry.Clip(key))
	}
	if domains == nil {
		domains = []string{host}
	}
	for _, d := range domains {
		if canonical, err := link.CanonicalHost(d); err != nil {
			return nil, "", entry.HostError(err)
		} else if canonical != d {
			return nil, "", fmt.Errorf("the host %q never matches; requests have %q", entry.Clip(d), canonical)
		}
	}
	return domains, path, nil
}

// regexLink returns the link for a regex key, given without its "~". The priority is not set.
func (m *mapDecoder) regexLink(expr, value string) (*link.Link, error) {
	expr, fold := strings.CutPrefix(expr, "*")
	domain := m.Opts.DefaultDomain()
	switch m.source {
	case "$host":
		return nil, errors.New("links can't match hosts by expression; list the hosts")
	case "$host$uri":
		host, path, err := splitHostRegex(expr)
		if err != nil {
			return nil, err
		}
		if !fold && host != entry.LowerASCII(host) {
			return nil, fmt.Errorf("the host %q never matches, because $host is in lower case", entry.Clip(host))
		}
		if domain, err = link.CanonicalHost(entry.LowerASCII(host)); err != nil {
			return nil, entry.HostError(err)
		}
		expr = path
	}
	expr, value = pcre.HoistSlash(expr, value)
	x, err := pcre.Parse(expr, fold)
	if err != nil {
		return nil, err
	}
	if m.source == "$request_uri" {
		if err := x.CheckRawPath(); err != nil {
			return nil, err
		}
	}
	if err := m.Opts.CheckRegexPrefix(x.Expr); err != nil {
		return nil, err
	}
	l, err := m.newLink(domain, x.Expr, value, valueContext{host: entry.SingleHost(domain), groups: x.Groups})
	if err != nil {
		return nil, err
	}
	l.Match = link.Regex
	if m.source == "$request_uri" && endsInTailGroup(l.Target, &x) && !strings.Contains(l.Target, "?") {
		l.Query = link.QueryAppend // on $request_uri, the trailing capture includes the query
	}
	return l, nil
}

// endsInTailGroup reports whether target ends in the group of x that captures the rest of the
// input, by its number or its name.
func endsInTailGroup(target string, x *pcre.Regexp) bool {
	n := x.TailGroup()
	return n > 0 && (strings.HasSuffix(target, fmt.Sprintf("{+%d}", n)) || strings.HasSuffix(target, "{+"+x.Groups[n-1]+"}"))
}

// newLink returns a link whose target is translated from the nginx value. The link gets the
// import's default status.
func (m *mapDecoder) newLink(domain, slug, value string, vc valueContext) (*link.Link, error) {
	target, query, err := translateValue(&m.Opts, value, vc)
	if err != nil {
		return nil, err
	}
	l := link.New()
	l.Domain = domain
	l.Slug = slug
	l.Target = target
	l.Query = query
	l.Status = m.Opts.DefaultStatus()
	return l, nil
}

// finishMap runs after the last entry. It checks the directives that came before the map, queues
// the links that have only rules, and converts the default entry.
func (m *mapDecoder) finishMap() error {
	if m.mapDone {
		return nil // already called at the map's closing brace
	}
	d := m.defaultEntry
	m.defaultEntry, m.mapDone = nil, true
	for _, use := range m.pendingUses {
		m.checkUse(use)
	}
	noDefault := d == nil || isNoRedirect(d.value)
	m.SortRules()
	fallback := ""
	if !noDefault {
		fallback, _, _ = translateValue(&m.Opts, d.value, valueContext{host: entry.SingleHost(m.Opts.DefaultDomain()), domainDefault: true})
	}
	m.FlushRules(fallback)
	if noDefault {
		m.noDefault = m.Opts.Prefix == ""
		return nil
	}
	if err := m.addDefault(d); err != nil {
		m.Reject(d.at, err)
	}
	return nil
}

// addDefault queues the map's default entry. Normally it becomes the domain's default target. If
// the import has a prefix, it becomes a link for all paths under that prefix.
func (m *mapDecoder) addDefault(d *defaultEntry) error {
	domain := m.Opts.DefaultDomain()
	domainDefault := m.Opts.Prefix == ""
	l, err := m.newLink(domain, m.Opts.Prefix+"*", d.value, valueContext{host: entry.SingleHost(domain), domainDefault: domainDefault})
	if err != nil {
		return err
	}
	l.Match = link.Prefix
	if domainDefault {
		original := *l
		l.Target = link.RepairDefault(l.Target)
		entry.NoteRepairs(m.Text, d.at.Line, l, &original)
		s := d.at
		s.Domain, s.Settings = domain, &link.DomainSettings{DefaultTarget: &l.Target, DefaultStatus: &l.Status}
		if domain != link.AnyDomain {
			// Unmatched paths must go to the default, not to the links of less specific domains.
			ownLinksOnly := true
			s.Settings.OwnLinksOnly = &ownLinksOnly
		}
		m.Items = append(m.Items, s)
		return nil
	}
	// Turnout tries prefix links before regex links. If the map has regex keys, the default must
	// therefore be a regex link with the last priority.
	other := m.defaultRegexKey()
	if m.HasRegex(domain) {
		other, l.Match, l.Slug, l.Priority = l.Key(), other.Match, other.Slug, math.MaxInt32
	}
	at := d.at
	at.Displaces = &other
	return m.Add(at, l, "default", errDuplicateKey)
}

// defaultRegexKey returns the key of a regex link that matches all paths under the import's prefix.
// The map's default becomes this link if the map has regex keys.
func (m *mapDecoder) defaultRegexKey() link.Key {
	return link.Key{Domain: m.Opts.DefaultDomain(), Match: link.Regex, Slug: "^/" + regexp.QuoteMeta(m.Opts.Prefix)}
}

// splitHostRegex splits a regex on $host$uri into a host and a regex on the path. The regex must
// start with "^", a literal host and a slash.
func splitHostRegex(expr string) (host, path string, err error) {
	rest, ok := strings.CutPrefix(expr, "^")
	var b strings.Builder
	for i := 0; ok && i < len(rest); i++ {
		switch c := rest[i]; {
		case c == '/':
			if pcre.HasAlternation(rest[i:]) {
				return "", "", errors.New(`the expression has alternatives with different hosts; write an entry for each`)
			}
			return b.String(), "^" + rest[i:], nil
		case c == '\\' && i+1 < len(rest) && (rest[i+1] == '.' || rest[i+1] == '-'):
			i++
			b.WriteByte(rest[i])
		case pcre.IsWordByte(c) || c == '-':
			b.WriteByte(c)
		default:
			ok = false
		}
	}
	return "", "", errors.New(`an expression on $host$uri must begin with ^, a host and a slash, as in ~^go\.example\.com/x`)
}
