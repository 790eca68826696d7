package link

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"turnout/internal/ascii"
	"turnout/internal/strictjson"
	"turnout/internal/urlencoded"
)

// Targets are often pasted from emails, spreadsheets and address bars. This file repairs targets
// that can't be sent as they are but have an unambiguous meaning. A valid ASCII target is never
// changed. Problems that can't be repaired are left for checkTarget to reject.

// CleanSlug trims white space and invisible characters from both ends of a slug. A regex is
// returned unchanged, because those characters may be part of the pattern.
func CleanSlug(slug string, m Match) string {
	if m == Regex {
		return slug
	}
	return strings.TrimFunc(slug, isBlank)
}

// isBlank reports whether r is white space or an invisible format character such as U+FEFF.
func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// isStrayFormatChar reports whether r is an invisible format character that doesn't belong in a
// URL. Joiners and tag characters are allowed, because some scripts and emoji need them.
func isStrayFormatChar(r rune) bool {
	const nonJoiner, joiner, tags = 0x200c, 0x200d, 0xe0000
	return unicode.Is(unicode.Cf, r) && r != nonJoiner && r != joiner && r < tags
}

// Repairs returns a description of each target that [Link.Canonicalize] changed in l. The given
// argument is a copy of l that was made before canonicalization.
func (l *Link) Repairs(given *Link) []*FieldError {
	if l.Target == given.Target && l.hasOneTarget() { // fast path for large imports
		return nil
	}
	var repairs []*FieldError
	before := given.targets()
	for i, t := range l.targets() {
		if t.url != before[i].url {
			repairs = append(repairs, &FieldError{Field: t.field, Problem: fmt.Sprintf("%s was changed to %s", quote(before[i].url), quote(t.url))})
		}
	}
	return repairs
}

// Warning returns an error that describes a likely mistake in a valid link, or nil.
func (l *Link) Warning() error {
	if l.hasOneTarget() && !strings.Contains(l.Target, "&amp;") {
		return nil
	}
	for _, t := range l.targets() {
		if strings.Contains(t.url, "&amp;") {
			return strictjson.Errorf(t.field, `%s has "&amp;", which is how HTML writes "&"; a URL has "&" alone`, quote(t.url))
		}
	}
	return nil
}

// EachTarget calls fn for each URL that [Link.Targets] returns. It doesn't allocate for a link with
// a single target.
func (l *Link) EachTarget(fn func(target string)) {
	if l.hasOneTarget() {
		fn(l.Target)
		return
	}
	for _, t := range l.targets() {
		fn(t.url)
	}
}

func (l *Link) hasOneTarget() bool {
	return l.ExpiredTarget == nil && l.Rules == nil && l.Split == nil && l.OverTarget == nil && l.Fraud == nil && l.Fallback == nil
}

// repairTargets repairs all targets of l.
func (l *Link) repairTargets() {
	sc, err := l.macroScope()
	if err != nil || l.hasOneTarget() && needsNoRepair(l.Target, l.Macros, sc) {
		return // If err is set, Validate will report it.
	}
	l.MapTargets(func(target string) string { return repairTarget(target, l.Macros, sc) })
}

// MapTargets replaces each URL that [Link.Targets] returns with the result of fn. It doesn't modify
// memory that l shares with a link that it was copied from.
func (l *Link) MapTargets(fn func(target string) string) {
	optional := func(target *string) *string {
		if target == nil {
			return nil
		}
		return new(fn(*target))
	}
	l.Target = fn(l.Target)
	l.ExpiredTarget, l.OverTarget, l.Fallback = optional(l.ExpiredTarget), optional(l.OverTarget), optional(l.Fallback)
	l.Rules, l.Split = slices.Clone(l.Rules), slices.Clone(l.Split)
	for i := range l.Rules {
		l.Rules[i].Target = fn(l.Rules[i].Target)
	}
	for i := range l.Split {
		l.Split[i].Target = fn(l.Split[i].Target)
	}
	if l.Fraud != nil {
		l.Fraud = &FraudAction{l.Fraud.Action, optional(l.Fraud.Target)}
	}
}

// RepairDefault fixes copy-and-paste mistakes in a default target, as [Link.Canonicalize] does for
// the targets of a link.
func RepairDefault(target string) string { return repairTarget(target, true, macroScope{}) }

// repairDefaultPtr is like RepairDefault for an optional target.
func repairDefaultPtr(target *string) *string {
	if target == nil {
		return nil
	}
	repaired := RepairDefault(*target)
	return &repaired
}

// needsNoRepair is a fast check that returns true only if target needs no repair. Nearly all
// targets pass it, which speeds up large imports.
func needsNoRepair(target string, macros bool, sc macroScope) bool {
	if !strings.HasPrefix(target, "https://") && !strings.HasPrefix(target, "http://") || strings.Contains(target[len("http://"):], "://") {
		return false
	}
	for i := 0; i < len(target); i++ {
		switch c := target[i]; {
		case c <= ' ' || c >= 0x7f || c == '%':
			return false
		case macros && c == '}':
			return false
		case macros && c == '{':
			end := strings.IndexByte(target[i:], '}')
			if end < 0 {
				return false
			}
			if _, err := parseMacro(target[i+1:i+end], sc); err != nil {
				return false
			}
			i += end
		}
	}
	return true
}

// repairTarget repairs target as far as possible. The result may still be invalid.
func repairTarget(target string, macros bool, sc macroScope) string {
	if needsNoRepair(target, macros, sc) || len(target) > MaxTarget || !utf8.ValidString(target) {
		return target
	}
	t := strings.TrimFunc(target, isBlank)
	t = strings.TrimFunc(trimQuotes(t), isBlank)
	if !ascii.Is(t) {
		t = strings.Map(func(r rune) rune {
			if isStrayFormatChar(r) {
				return -1
			}
			return r
		}, t)
	}
	t = withScheme(t)
	scheme, rest, ok := strings.Cut(t, ":")
	if !ok || !ascii.IsScheme(scheme) {
		return t
	}
	w := targetRewriter{macros: macros, scope: sc, web: isWebScheme(strings.ToLower(scheme))}
	w.Grow(len(t) + 16)
	w.WriteString(t[:len(scheme)+1])
	if after, ok := strings.CutPrefix(rest, "//"); ok {
		end := hostEnd(after)
		w.WriteString("//" + asciiAuthority(after[:end]))
		rest = after[end:]
	}
	w.write(rest)
	return w.String()
}

// hostEnd returns the length of the host at the start of s. A macro also ends the host.
func hostEnd(s string) int {
	if i := strings.IndexAny(s, "/?#{"); i >= 0 {
		return i
	}
	return len(s)
}

const quotes = "\"'“”„‟‘’‚‛«»‹›"

// trimQuotes removes the quotes or angle brackets around a pasted target.
func trimQuotes(t string) string {
	if inner := strings.TrimLeft(t, quotes+"<"); inner != t {
		return strings.TrimRight(inner, quotes+">")
	}
	// Without an opening quote, remove only typographic quotes. An ASCII quote could be part of the
	// URL.
	typographic := quotes[len("\"'"):]
	if i := strings.IndexAny(t, typographic); i >= 0 && strings.Trim(t[i:], typographic) == "" {
		return t[:i]
	}
	return t
}

// withScheme prepends "https://" to a target that starts with a host. It also removes a duplicate
// scheme, which results from pasting a URL into a form field that already contains one.
func withScheme(t string) string {
	scheme, rest, _ := strings.Cut(t, "://")
	for isHTTP(scheme) {
		inner, after, ok := strings.Cut(rest, "://")
		if !ok || !isHTTP(inner) {
			return t
		}
		t = rest
		scheme = inner
		rest = after
	}
	if bare := strings.TrimPrefix(t, "//"); LooksLikeHost(bare[:hostEnd(bare)]) {
		return "https://" + bare
	}
	return t
}

func isHTTP(scheme string) bool {
	return strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "http")
}

// LooksLikeHost reports whether s is probably a host name rather than a word, a number or a file
// name.
func LooksLikeHost(s string) bool {
	if strings.Contains(s, ":") || !strings.Contains(s, ".") {
		// Return early in the common case that s starts with a scheme, to avoid allocating an
		// error.
		return false
	}
	name, err := canonicalName(s)
	dot := strings.LastIndexByte(name, '.')
	if err != nil || dot < 0 || isIP(name) {
		return false
	}
	return !slices.Contains([]string{"asp", "aspx", "cgi", "htm", "html", "jsp", "pdf", "php"}, name[dot+1:])
}

// asciiAuthority converts the host in authority to punycode. It returns authority unchanged if that
// fails.
func asciiAuthority(authority string) string {
	if ascii.Is(authority) {
		return authority
	}
	host, port := authority, ""
	if i := strings.LastIndexByte(authority, ':'); i >= 0 {
		host, port = authority[:i], authority[i:]
	}
	name, err := asciiName(strings.TrimSuffix(host, "."))
	if err != nil {
		return authority
	}
	return name + port
}

// A targetRewriter repairs the path, query and fragment of a target.
type targetRewriter struct {
	strings.Builder
	macros bool
	scope  macroScope
	web    bool

	// query and fragment track which URL component is being written, because a lone '%' is valid
	// only in a query.
	query, fragment bool
}

// write appends s. Braces that don't belong to a macro are doubled, so that they appear literally
// in the redirect. Braces of a misspelled macro are left for checkTarget to reject.
func (w *targetRewriter) write(s string) {
	for s != "" {
		i := indexBrace(s)
		if i < 0 || !w.macros {
			w.writeLiteral(s)
			return
		}
		before := s[:i]
		w.writeLiteral(before)
		brace, rest := s[i:i+1], s[i+1:]
		if strings.HasPrefix(rest, brace) {
			w.WriteString(brace + brace)
			s = rest[1:]
			continue
		}
		end := indexBrace(rest)
		if brace == "{" && end >= 0 && rest[end] == '}' {
			w.writeMacro(rest[:end])
			s = rest[end+1:]
			continue
		}
		w.WriteString(brace)
		if !adjacentToMacro(before, brace, rest) {
			w.WriteString(brace)
		}
		s = rest
	}
}

// writeMacro appends s in braces. If s is another system's placeholder, the braces are doubled so
// that they appear literally.
func (w *targetRewriter) writeMacro(s string) {
	if _, err := parseMacro(s, w.scope); err == nil || !isForeignMacro(s, err) {
		w.WriteString("{" + s + "}")
		return
	}
	w.WriteString("{{")
	w.writeLiteral(s)
	w.WriteString("}}")
}

// adjacentToMacro reports whether an unmatched brace is next to the name of a macro, which suggests
// that the other brace was forgotten.
func adjacentToMacro(before, brace, after string) bool {
	other := func(r rune) bool { return !isNameRune(r) }
	if brace == "{" {
		if i := strings.IndexFunc(after, other); i >= 0 {
			after = after[:i]
		}
		return resemblesMacro(after)
	}
	return resemblesMacro(before[strings.LastIndexFunc(before, other)+1:])
}

func isNameRune(r rune) bool {
	return r == '_' || r == '-' || r == '+' || r == '.' || unicode.IsLetter(r) || unicode.IsDigit(r)
}

// writeLiteral appends s, percent-encoding spaces, non-ASCII characters and stray percent signs.
func (w *targetRewriter) writeLiteral(s string) {
	written := 0
	for i, r := range s {
		escaped := ""
		switch {
		case r == '?' || r == '#':
			w.query = r == '?' && !w.fragment
			w.fragment = w.fragment || r == '#'
			continue
		case r == '%' && w.web && !w.query && !isEscape(s[i:]):
			escaped = "%25"
		case r == ' ' || r >= utf8.RuneSelf && unicode.IsSpace(r):
			escaped = "%20"
		case r >= utf8.RuneSelf:
			escaped = escapeNonASCII(string(r))
		default:
			continue
		}
		w.WriteString(s[written:i])
		w.WriteString(escaped)
		written = i + utf8.RuneLen(r)
	}
	w.WriteString(s[written:])
}

// escapeNonASCII percent-encodes the non-ASCII bytes in text, which earlier versions of Turnout
// stored unescaped. If the result would exceed MaxTarget, it returns text unchanged, so that the
// redirect stays the same as in those versions.
func escapeNonASCII(text string) string {
	if ascii.Is(text) {
		return text
	}
	b := make([]byte, 0, 2*len(text))
	for i := range len(text) {
		if c := text[i]; c < utf8.RuneSelf {
			b = append(b, c)
		} else {
			b = appendEscapedByte(b, c)
		}
	}
	if len(b) > MaxTarget {
		return text
	}
	return string(b)
}

func isEscape(s string) bool {
	return len(s) > 2 && urlencoded.HexValue(s[1]) < 16 && urlencoded.HexValue(s[2]) < 16
}
