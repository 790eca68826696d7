package nginx

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/raftstore/link"
)

// resultVariable is the variable that an exported map sets.
const resultVariable = "$turnout_target"

var errDollar = errors.New(`its target has a "$", which nginx has no way to write`)

// A mapEncoder writes links as a map block.
type mapEncoder struct {
	o          entry.Options
	decoder    *mapDecoder // reads each entry back to verify it
	started    bool
	regexes    []regexEntry // entries for regex links, which Finish writes in priority order
	hasDefault bool         // a prefix link has been written as the default
	// defaultRegex is the regex link that represents the map's default, if any (see
	// isDefaultRegex). Finish writes it last.
	defaultRegex *regexEntry
	defaultValue string // map value of defaultRegex
	seen         entry.KeySet
}

// A regexEntry is the formatted entry for a regex link.
type regexEntry struct {
	priority int
	domain   string
	line     []byte
}

// NewMapEncoder returns an encoder that writes links as a map block, which sets the variable
// $turnout_target.
func NewMapEncoder(o entry.Options) entry.Encoder {
	return &mapEncoder{o: o, decoder: newMapDecoder(o, new(entry.Text))}
}

func (w *mapEncoder) Append(dst []byte, l *link.Link) ([]byte, error) {
	value, err := formatValue(l)
	if err != nil {
		return dst, err
	}
	isDefault := l.Match == link.Prefix && w.o.Prefix != "" && l.Slug == w.decoder.Opts.Prefix+"*"
	key, read := "default", (*link.Link)(nil)
	if isDefault {
		read, err = w.readDefault(l, value)
	} else if key, err = w.key(l); err == nil {
		read, err = w.readEntry(key, value)
	}
	if err != nil {
		return dst, err
	}
	if err := entry.CheckRoundTrip(l, read, nil, &w.o); err != nil {
		return dst, err
	}
	if err := w.checkOrder(l, isDefault); err != nil {
		return dst, err
	}
	line, err := appendEntry(nil, key, value)
	if err != nil {
		return dst, err
	}
	if added, err := w.seen.Add(l.Key()); err != nil || !added {
		return dst, cmp.Or(err, errors.New("it is there already"))
	}
	switch re := (regexEntry{l.Priority, l.Domain, line}); {
	case w.isDefaultRegex(l):
		w.defaultRegex, w.defaultValue = &re, value
		return dst, nil
	case l.Match == link.Regex:
		w.regexes = append(w.regexes, re)
		return dst, nil
	}
	w.hasDefault = w.hasDefault || isDefault
	return append(w.appendHeader(dst), line...), nil
}

// isDefaultRegex reports whether l is a regex link that represents a map's default. An import
// creates such a link if it has a prefix and the map has regex keys.
func (w *mapEncoder) isDefaultRegex(l *link.Link) bool {
	m := w.decoder
	return m.Opts.Prefix != "" && l.Priority == math.MaxInt32 && l.Key() == m.defaultRegexKey()
}

// checkOrder returns an error if nginx would try l and the earlier links in a different order than
// Turnout does.
func (w *mapEncoder) checkOrder(l *link.Link, isDefault bool) error {
	switch {
	case isDefault && (w.defaultRegex != nil || len(w.regexes) > 0), l.Match == link.Regex && w.hasDefault:
		return fmt.Errorf("the link for everything under %s is tried before expressions here, but a map would try it after them", w.o.Prefix)
	case l.Match == link.Regex && l.Priority == math.MaxInt32 && !w.isDefaultRegex(l) && w.o.Prefix != "":
		return errors.New("it has the same priority as the map's default, which is tried last")
	}
	if w.decoder.source == "$host$uri" {
		return w.decoder.CheckHost(l)
	}
	return nil
}

func (w *mapEncoder) readEntry(key, value string) (*link.Link, error) {
	links, err := w.decoder.entryLinks(key, value)
	if err != nil {
		return nil, fmt.Errorf("its entry would be rejected: %w", err)
	}
	return links[0], nil
}

func (w *mapEncoder) readDefault(l *link.Link, value string) (*link.Link, error) {
	domain := w.decoder.Opts.DefaultDomain()
	read, err := w.decoder.newLink(domain, l.Slug, value, valueContext{host: entry.SingleHost(domain)})
	if err != nil {
		return nil, fmt.Errorf("its entry would be rejected: %w", err)
	}
	read.Match = link.Prefix
	return read, nil
}

// key returns the unquoted map key for l.
func (w *mapEncoder) key(l *link.Link) (string, error) {
	host := ""
	if w.decoder.source == "$host$uri" {
		if host = entry.SingleHost(l.Domain); host == "" {
			return "", errors.New("a map of $host$uri needs a host for each link")
		}
	}
	switch {
	case l.Match == link.Regex:
		return regexKey(host, l.Slug)
	case w.decoder.source == "$host":
		if host = entry.SingleHost(l.Domain); host == "" || l.Match != link.Prefix {
			return "", errors.New("a map of $host has hosts and no paths")
		}
		if host == "default" || host == "include" {
			return `\` + host, nil // the backslash keeps nginx from reading it as a keyword
		}
		return host, nil
	case l.Match == link.Prefix:
		return "", fmt.Errorf("a map can only hold a prefix link as its default; to do that, export with prefix=%s", strings.TrimSuffix(l.Slug, "*"))
	case l.Slug == link.RootSlug:
		return host + "/", nil
	case w.decoder.source == "$request_uri":
		return "/" + entry.EncodePath(l.Slug), nil
	}
	return host + "/" + l.Slug, nil
}

func regexKey(host, expr string) (string, error) {
	mark := "~"
	if rest, fold := strings.CutPrefix(expr, "(?i)"); fold {
		mark, expr = "~*", rest
	}
	if host == "" {
		return mark + expr, nil
	}
	path, ok := strings.CutPrefix(expr, "^/")
	if !ok {
		return "", errors.New("its expression does not begin with ^/, so it cannot follow a host")
	}
	return mark + "^" + strings.ReplaceAll(host, ".", `\.`) + "/" + path, nil
}

// formatValue returns the unquoted map value for the target and query mode of l. It fails if nginx
// can't express them.
func formatValue(l *link.Link) (string, error) {
	var b strings.Builder
	for _, p := range entry.SplitTarget(l) {
		text := p.Text
		if p.Macro {
			var ok bool
			if text, ok = variableFor(p.Text); !ok {
				return "", fmt.Errorf("its target has the macro {%s}, for which nginx has no variable", p.Text)
			}
		} else if strings.Contains(text, "$") {
			return "", errDollar
		}
		b.WriteString(text)
	}
	value := b.String()
	if l.Query != link.QueryAppend {
		return value, nil
	}
	if strings.Contains(value, "?") {
		return "", errors.New("it appends parameters to those of its target, and nginx cannot tell whether there are any")
	}
	value, fragment, ok := strings.Cut(value, "#")
	value += "${is_args}${args}"
	if ok {
		value += "#" + fragment
	}
	return value, nil
}

// variableFor returns the nginx variable for a macro, and reports whether there is one.
func variableFor(macro string) (string, bool) {
	if macro == "is_args" || macro == "scheme" {
		return "${" + macro + "}", true
	}
	name, raw := strings.CutPrefix(macro, "+")
	if !raw || name == "" {
		return "", false // nginx has no encoded form of variables
	}
	switch name {
	case "query":
		name = "args"
	case "domain":
		name = "host"
	}
	if len(name) == 1 && '1' <= name[0] && name[0] <= '9' {
		return "$" + name, true
	}
	if param, ok := strings.CutPrefix(name, "query."); ok {
		name = "arg_" + param
	}
	for i := range len(name) {
		if !pcre.IsWordByte(name[i]) {
			return "", false
		}
	}
	return "${" + name + "}", true
}

// appendHeader appends the opening line of the map block, unless it has already been written.
func (w *mapEncoder) appendHeader(dst []byte) []byte {
	if w.started {
		return dst
	}
	w.started = true
	return fmt.Appendf(dst, "map %s %s {\n", w.decoder.source, resultVariable)
}

func (w *mapEncoder) Settings() link.DomainSettings { return w.decoder.Settings }

func (w *mapEncoder) Finish(dst []byte) ([]byte, error) {
	dst = w.appendHeader(dst)
	slices.SortStableFunc(w.regexes, func(a, b regexEntry) int { return cmp.Compare(a.priority, b.priority) })
	for _, r := range w.regexes {
		dst = append(dst, r.line...)
	}
	if w.defaultRegex != nil {
		var err error
		if dst, err = w.appendDefaultRegex(dst); err != nil {
			return dst, err
		}
	}
	if w.o.DefaultTarget != nil {
		value, err := formatValue(&link.Link{Target: *w.o.DefaultTarget, Macros: true})
		if err != nil {
			return dst, fmt.Errorf("default_target: %w", err)
		}
		domain := w.decoder.Opts.DefaultDomain()
		if read, _, err := translateValue(&w.decoder.Opts, value, valueContext{host: entry.SingleHost(domain), domainDefault: true}); err != nil || read != *w.o.DefaultTarget {
			return dst, cmp.Or(err, fmt.Errorf("default_target: %q would be read as %q", entry.Clip(*w.o.DefaultTarget), entry.Clip(read)))
		}
		if dst, err = appendEntry(dst, "default", value); err != nil {
			return dst, fmt.Errorf("default_target: %w", err)
		}
	}
	return append(dst, "}\n"...), nil
}

// appendDefaultRegex appends w.defaultRegex. If its domain has other regex keys, it is written as
// the default entry, which reads back as the same link. Otherwise it is written as a regex key.
func (w *mapEncoder) appendDefaultRegex(dst []byte) ([]byte, error) {
	if slices.ContainsFunc(w.regexes, func(r regexEntry) bool { return r.domain == w.defaultRegex.domain }) {
		return appendEntry(dst, "default", w.defaultValue)
	}
	return append(dst, w.defaultRegex.line...), nil
}

var quoteEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// appendEntry appends a quoted key and value to dst. It fails if either is too long for nginx.
func appendEntry(dst []byte, key, value string) ([]byte, error) {
	key, value = quoteEscaper.Replace(key), quoteEscaper.Replace(value)
	// nginx's buffer must also hold the closing quote and the characters up to the next word.
	if limit := maxWordLen - 2; len(key) > limit || len(value) > limit {
		return dst, fmt.Errorf("its entry has a parameter longer than %d bytes", limit)
	}
	if key == "default" {
		return fmt.Appendf(dst, "    default \"%s\";\n", value), nil
	}
	return fmt.Appendf(dst, "    \"%s\" \"%s\";\n", key, value), nil
}
