package services

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/raftstore/link"
)

// An haproxyDecoder reads an HAProxy map file.
type haproxyDecoder struct{ entry.Queue }

// NewHAProxyDecoder returns a decoder for an HAProxy map file.
func NewHAProxyDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	return newHAProxyDecoder(o, file)
}

func newHAProxyDecoder(o entry.Options, file *entry.Text) *haproxyDecoder {
	return &haproxyDecoder{entry.NewQueue(o, file, entry.PathCaseSettings(o.Fold))}
}

func (h *haproxyDecoder) Next() (entry.Item, error) {
	return entry.Decode(&h.Queue, h.Text.ReadLine, h.parseLine)
}

// splitMapLine splits a line into key and value as HAProxy does. The key is empty for blank lines
// and for comments, which must start in the first column.
func splitMapLine(line []byte) (key, value string) {
	if len(line) > 0 && line[0] == '#' {
		return "", ""
	}
	const blanks = " \t"
	if i := bytes.IndexByte(line, '\r'); i >= 0 {
		line = line[:i]
	}
	line = bytes.Trim(line, blanks)
	if i := bytes.IndexAny(line, blanks); i >= 0 {
		return string(line[:i]), string(bytes.TrimLeft(line[i:], blanks))
	}
	return string(line), ""
}

func (h *haproxyDecoder) parseLine(at *entry.Item, line []byte) error {
	key, value := splitMapLine(line)
	if key == "" {
		return nil
	}
	at.Slug = entry.Clip(key)
	l, err := h.link(key, value)
	if err != nil {
		return err
	}
	if l.Match == link.Regex {
		h.Prioritize(l)
	}
	return h.Add(*at, l, key, errors.New("the key is a duplicate, which HAProxy never finds; the first entry is used"))
}

// link converts a key and value to a link. The priority is not set.
func (h *haproxyDecoder) link(key, value string) (*link.Link, error) {
	switch {
	case !utf8.ValidString(key) || !utf8.ValidString(value):
		return nil, entry.ErrInvalidUTF8
	case value == "":
		return nil, errors.New("the line has only a key, want a key, a space and the target")
	case strings.HasSuffix(value, ";"):
		return nil, errors.New("the value ends in a semicolon, like entries of nginx; if it belongs to the target, write %3B")
	}
	l := link.New()
	l.Domain = h.Opts.DefaultDomain()
	l.Status = h.Opts.DefaultStatus()
	l.Query = h.Opts.Query
	source := h.source(key)
	if source == "host" {
		domain, err := exactHost(key)
		if err != nil {
			return nil, err
		}
		l.Domain = domain
		l.Match = link.Prefix
		l.Slug = h.Opts.Prefix + "*"
		if h.Opts.Prefix == "" {
			l.Slug = "/*"
		}
	}
	value, err := h.Opts.AbsoluteTarget(value, entry.SingleHost(l.Domain))
	if err != nil {
		return nil, err
	}
	l.Target = entry.EscapeBraces(value)
	if source == "host" {
		return l, nil
	}
	if h.Opts.Type == "reg" {
		return l, h.setRegex(l, key)
	}
	path := key
	if source == "base" {
		i := strings.IndexByte(key, '/')
		if i <= 0 {
			return nil, fmt.Errorf("the key %q has no host before its path, which source=base requires", entry.Clip(key))
		}
		domain, err := exactHost(key[:i])
		if err != nil {
			return nil, err
		}
		l.Domain, path = domain, key[i:]
	}
	plain, err := entry.DecodePath(path)
	if err == nil && h.Opts.Fold {
		err = entry.CheckLowerCase(key, plain)
	}
	if err == nil {
		err = h.Opts.CheckEncoding(path, plain)
	}
	if err != nil {
		return nil, err
	}
	if l.Slug, err = entry.PathToSlug(plain); err != nil {
		return nil, err
	}
	if h.Opts.Type == "beg" {
		err = makePrefixLink(l)
	}
	if err != nil {
		return nil, err
	}
	return l, h.Opts.CheckPrefix(l.Slug, h.Opts.Fold)
}

// source returns the part of the request that key is compared with: "path", "base" or "host". If
// the options don't specify it, it is inferred from the key.
func (h *haproxyDecoder) source(key string) string {
	slash := strings.IndexByte(key, '/')
	switch {
	case h.Opts.Source != "":
		return h.Opts.Source
	case h.Opts.Type != "" && h.Opts.Type != "str" || slash == 0:
		return "path"
	case slash < 0 && strings.Contains(key, "."):
		return "host"
	case slash > 0 && strings.Contains(key[:slash], "."):
		return "base"
	}
	return "path"
}

// exactHost returns the domain for a host that HAProxy compares literally. It fails if the host is
// not in canonical form or has a wildcard, because HAProxy would never match such a host.
func exactHost(host string) (string, error) {
	domain, err := link.CanonicalHost(host)
	switch {
	case err != nil:
		return "", entry.HostError(err)
	case domain != host || strings.HasPrefix(domain, link.AnyDomain):
		return "", fmt.Errorf("the host %q never matches; requests have %q", entry.Clip(host), strings.TrimLeft(domain, "*."))
	}
	return domain, nil
}

// makePrefixLink turns l into a prefix link, for a map of type beg. It fails unless the slug ends
// in a slash, because prefix links match only whole segments.
func makePrefixLink(l *link.Link) error {
	switch {
	case l.Slug == link.RootSlug:
		l.Slug = "/*"
	case strings.HasSuffix(l.Slug, "/"):
		l.Slug += "*"
	default:
		return fmt.Errorf("/%s would also match longer names, which a prefix link can't; end the key with a slash", entry.Clip(l.Slug))
	}
	l.Match = link.Prefix
	return nil
}

func (h *haproxyDecoder) setRegex(l *link.Link, expr string) error {
	if h.Opts.Source == "base" {
		return errors.New("a link can't have an expression for host and path; import the paths of each host separately")
	}
	if strings.Contains(expr, "%") {
		return fmt.Errorf("the expression matches percent-encoding, but links match the decoded path")
	}
	x, err := pcre.Parse(expr, h.Opts.Fold)
	if err != nil {
		return err
	}
	if err := x.CheckRawPath(); err != nil {
		return err
	}
	l.Slug, l.Match = x.Expr, link.Regex
	err = h.Opts.CheckRegexPrefix(x.Expr)
	if err != nil && h.Opts.Fold {
		return fmt.Errorf("the expression also matches the prefix %s in upper case, which is outside of it; import without prefix", h.Opts.Prefix)
	}
	return err
}

// IsHAProxyMap reports whether a file looks like a map whose keys start with a host. A map whose
// keys are paths fits other formats too.
func IsHAProxyMap(h *entry.Head) bool {
	return entry.HasHostKey(h) && !lineWithStatus.Match(h.Data)
}

// An haproxyEncoder writes an HAProxy map file.
type haproxyEncoder struct {
	decoder *haproxyDecoder // reads each entry back to verify it
	regexes []regexLine
}

// A regexLine is the line of a regex link, held back until all priorities are known.
type regexLine struct {
	priority int
	line     []byte
}

// NewHAProxyEncoder returns an encoder for HAProxy map files.
func NewHAProxyEncoder(o entry.Options) entry.Encoder {
	return &haproxyEncoder{decoder: newHAProxyDecoder(o, nil)}
}

func (w *haproxyEncoder) Append(dst []byte, l *link.Link) ([]byte, error) {
	target, err := literalTarget(l)
	if err != nil {
		return dst, err
	}
	key, err := w.key(l)
	if err != nil {
		return dst, err
	}
	line := fmt.Appendf(nil, "%s %s\n", key, target)
	if key[0] == '#' { // indent the line, or it would be a comment
		line = append([]byte{' '}, line...)
	}
	if back, value := splitMapLine(bytes.TrimSuffix(line, []byte("\n"))); back != key || value != target {
		return dst, errors.New("its line would be read back differently")
	}
	read, err := w.decoder.link(key, target)
	if err := entry.CheckRoundTrip(l, read, err, &w.decoder.Opts); err != nil {
		return dst, err
	}
	if l.Match == link.Regex {
		w.regexes = append(w.regexes, regexLine{l.Priority, line})
		return dst, nil
	}
	return append(dst, line...), nil
}

func (w *haproxyEncoder) key(l *link.Link) (string, error) {
	o := &w.decoder.Opts
	if o.Source == "host" {
		return l.Domain, nil
	}
	kind := cmp.Or(o.Type, "str")
	if want := map[link.Match]string{link.Exact: "str", link.Prefix: "beg", link.Regex: "reg"}[l.Match]; want != kind {
		return "", fmt.Errorf("the map is of type %s, and it needs one of type %s", kind, want)
	}
	if l.Match == link.Regex {
		if o.Fold {
			return strings.TrimPrefix(l.Slug, "(?i)"), nil
		}
		return l.Slug, nil
	}
	key := "/" + o.EncodeKey(entry.Stem(l))
	if o.Source == "base" {
		key = l.Domain + key
	}
	return key, nil
}

func (w *haproxyEncoder) Settings() link.DomainSettings { return w.decoder.Settings }

func (w *haproxyEncoder) Finish(dst []byte) ([]byte, error) {
	slices.SortStableFunc(w.regexes, func(a, b regexLine) int { return cmp.Compare(a.priority, b.priority) })
	for _, r := range w.regexes {
		dst = append(dst, r.line...)
	}
	return dst, nil
}
