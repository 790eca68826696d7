package redirect

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"

	"turnout/internal/urlencoded"
	"turnout/raftstore/link"
)

// URLs are often damaged when people, chat programs or old browsers copy them. The code in this
// file repairs malformed request targets and looks for the intended link when a path matches none.
// It does not run for a well-formed path that matches a specific link.

// repairTarget parses a target that [parseTarget] rejects. It handles invalid escapes, Latin-1 and
// encoded line breaks, and it resolves "." and ".." segments as nginx does. The resulting path is
// valid for lookups and for use in macros. Unencoded control bytes are still rejected, since no
// browser sends them.
func repairTarget(raw []byte) (target, bool) {
	var t target
	if len(raw) > 0 && raw[0] != '/' {
		var ok bool
		if t.authority, raw, ok = cutAuthority(raw); !ok {
			return t, false
		}
	}
	raw, _, _ = bytes.Cut(raw, []byte("#"))
	path, query, hasQuery := bytes.Cut(raw, []byte("?"))
	if len(path) == 0 || path[0] != '/' || slices.ContainsFunc(raw, isControl) {
		return t, false
	}
	t.original = decodeLoosely(path)
	t.path, t.query = appendClean(nil, t.original), query
	t.raw = link.AppendPath(nil, t.path)
	if hasQuery {
		t.raw = append(append(t.raw, '?'), query...)
	}
	return t, true
}

func isControl(c byte) bool { return c < ' ' || c == 0x7f }

// decodeLoosely percent-decodes a path once and converts it to UTF-8. It keeps invalid escapes as
// they are and drops control bytes. Bytes that are not valid UTF-8 are decoded as Windows-1252,
// which is how browsers interpret Latin-1.
func decodeLoosely(path []byte) []byte {
	text := make([]byte, 0, len(path))
	for i := 0; i < len(path); i++ {
		c, ok := urlencoded.DecodePercent(path, i)
		if !ok {
			c = path[i]
		} else {
			i += 2
		}
		if !isControl(c) {
			text = append(text, c)
		}
	}
	if utf8.Valid(text) {
		return text
	}
	repaired := make([]byte, 0, 2*len(text))
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			r = charmap.Windows1252.DecodeByte(text[0])
		}
		repaired, text = utf8.AppendRune(repaired, r), text[size:]
	}
	return repaired
}

// appendClean appends path to dst, resolving empty, "." and ".." segments but keeping a trailing
// slash. The path must begin with a slash.
func appendClean(dst, path []byte) []byte {
	start := len(dst)
	for rest, last := path[1:], false; !last; {
		end := bytes.IndexByte(rest, '/')
		if last = end < 0; last {
			end = len(rest)
		}
		segment := rest[:end]
		rest = rest[min(end+1, len(rest)):]
		switch string(segment) {
		case "..":
			dst = dst[:start+max(bytes.LastIndexByte(dst[start:], '/'), 0)]
			fallthrough
		case "", ".":
			if last {
				dst = append(dst, '/')
			}
		default:
			dst = append(append(dst, '/'), segment...)
		}
	}
	return dst
}

var slashes = []byte("//")

// findNear looks for the link that the visitor probably meant, when the path has no specific match.
// If it finds one, it stores the link in r.match and returns true.
func (s *Server) findNear(r *request) bool {
	links, m := s.linksFor(r), &r.nearMatch
	path := r.target.path
	if bytes.Contains(path, slashes) {
		r.cleanPath = appendClean(r.cleanPath[:0], path)
		path = r.cleanPath
		if !reserved(path) && links.Find(r.host, path, m) && !m.Default {
			r.takeNear()
			if !r.match.CatchAll() {
				return true
			}
		}
	}
	found := func(path []byte) bool {
		switch {
		case reserved(path):
			return false
		case links.FindNear(r.host, path, m) && (r.match.Match != link.Regex || m.Domain == r.match.Domain):
			return true
		}
		// A regex link may match the repaired path, unless a catch-all link takes precedence over
		// it.
		return r.match.Match != link.Prefix && links.Find(r.host, path, m) && !m.Default && !m.CatchAll()
	}
	if found(path) || findCleaned(path, r.match.Settings.Case == link.CaseFold, found) {
		r.takeNear()
	}
	return r.near
}

func (r *request) takeNear() {
	r.nearMatch.Settings.Secure = r.match.Settings.Secure // FindNear does not inherit it from a wildcard domain
	r.match, r.nearMatch = r.nearMatch, r.match
	r.near = true
}

// maxTrailing is the maximum number of trailing punctuation characters that findCleaned removes.
const maxTrailing = 8

// findCleaned calls found with cleaned forms of path until found returns true. It undoes double
// encoding, removes invisible characters and trailing punctuation, and applies Unicode
// normalization. If fold is set, it also tries the path in lower case.
func findCleaned(path []byte, fold bool, found func([]byte) bool) bool {
	cleaned := path
	if bytes.IndexByte(path, '%') >= 0 {
		cleaned = appendClean(nil, decodeLoosely(path))
	}
	ascii := !slices.ContainsFunc(cleaned, func(c byte) bool { return c >= utf8.RuneSelf })
	if !ascii {
		cleaned = bytes.Map(visible, cleaned)
	}
	if len(cleaned) < len(path) && found(cleaned) {
		return true
	}
	rest := cleaned
	for range maxTrailing {
		last, size := utf8.DecodeLastRune(rest)
		if !isTrailingPunct(last) {
			break
		}
		if rest = rest[:len(rest)-size]; len(rest) > 1 && found(rest) {
			return true
		}
	}
	if ascii {
		return false
	}
	composed := norm.NFC.Bytes(cleaned)
	return found(composed) || fold && found(bytes.ToLower(composed))
}

// visible is a mapping function for [bytes.Map] that drops the invisible characters which phones
// and chat programs add. It keeps joiners, which emoji and some languages need.
func visible(r rune) rune {
	const nonJoiner, joiner, object = 0x200c, 0x200d, 0xfffc
	if r == object || unicode.Is(unicode.Cf, r) && r != nonJoiner && r != joiner {
		return -1
	}
	return r
}

// isTrailingPunct reports whether r often follows a URL in text but is rarely the URL's last
// character.
func isTrailingPunct(r rune) bool {
	if r >= utf8.RuneSelf {
		return unicode.IsPunct(r) || unicode.IsSpace(r)
	}
	return strings.ContainsRune(".,;:!?)]}>'\"*_`|\\ ", r)
}
