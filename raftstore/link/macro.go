package link

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"turnout/internal/ascii"
)

// MaxMacros is the maximum number of macros in a target. Without a limit, one request could make a
// node copy the request's URL a thousand times.
const MaxMacros = 64

// maxSubs is the largest N in the macro {subN}.
const maxSubs = 20

// An op is the opcode of a Program instruction.
type op uint8

const (
	opLiteral op = iota + 1 // followed by the text
	opClickID
	opSlug
	opDomain
	opTimestamp
	opURI
	opPath
	opQuery
	opParam   // followed by the name of the query parameter
	opCapture // followed by the number of the capture group
	opReferrerHost
	opLanguage
	opRequestURI
	opIsArgs
	opScheme
	opURITail     // opURI without its leading slash; see terminateHost
	opRequestTail // opRequestURI without its leading slash
	opCountry
	opDevice
	opOS
	opBrowser
	opVariant
	opTrimmedPath // opPath without its trailing slash
)

var macroOps = map[string]op{
	"click_id": opClickID, "clickid": opClickID, "clickId": opClickID,
	"slug": opSlug, "domain": opDomain, "timestamp": opTimestamp,
	"uri": opURI, "path": opPath, "trimmed_path": opTrimmedPath, "query": opQuery,
	"referrer_host": opReferrerHost, "language": opLanguage,
	"request_uri": opRequestURI, "is_args": opIsArgs, "scheme": opScheme,
	"country": opCountry, "device": opDevice, "os": opOS, "browser": opBrowser,
	"variant": opVariant,
}

const knownMacros = "click_id, slug, domain, scheme, timestamp, uri, request_uri, path, trimmed_path, query, query.NAME, is_args, " +
	"sub1 to sub20, aff_sub, aff_sub2 to aff_sub5, aff_click_id, subId1 to subId3, SharedId, external_id, externalid, source, cost, " +
	"referrer_host, country, device, os, browser, language, variant, 1 to 9 and the named groups of a regex"

// paramMacros are the names that other tracking systems use for sub-IDs. Like sub1 to sub20, each
// expands to the query parameter of the same name.
var paramMacros = []string{
	"aff_sub", "aff_sub2", "aff_sub3", "aff_sub4", "aff_sub5", "aff_click_id",
	"subId1", "subId2", "subId3", "SharedId", "external_id", "externalid", "source", "cost",
}

// A segment is either literal text or a macro in a target.
type segment struct {
	op    op
	raw   bool
	text  string // text of opLiteral, or parameter name of opParam
	group int    // capture group of opCapture, starting at 1
}

// A macroScope describes which link-specific macros are available to a target.
type macroScope struct {
	path   bool     // whether {path} is available, as it is in prefix links
	groups []string // names of the capture groups 1…n; nil unless the link is a regex
}

// UsesTrimmedPath reports whether a target of l has the macro {trimmed_path}, which the first three
// releases can't expand.
func (l *Link) UsesTrimmedPath() (found bool) {
	if l.Match == Prefix && l.Macros {
		l.EachTarget(func(target string) {
			if strings.Contains(target, "trimmed_path}") {
				parts, _ := parseTemplate(target, true, macroScope{path: true}) // an invalid target has no parts
				found = found || slices.ContainsFunc(parts, func(p segment) bool { return p.op == opTrimmedPath })
			}
		})
	}
	return found
}

// isLiteral reports whether target needs no macro processing.
func isLiteral(target string, macros bool) bool {
	return !macros || strings.IndexByte(target, '{') < 0 && strings.IndexByte(target, '}') < 0
}

// parseTemplate splits a target into literal text and macros. Adjacent literals are joined, so a
// target without macros has a single segment.
func parseTemplate(target string, macros bool, sc macroScope) ([]segment, error) {
	if isLiteral(target, macros) {
		return []segment{{op: opLiteral, text: target}}, nil
	}
	parts := make([]segment, 0, 4) // enough for most targets
	// literal is the text since the last macro. It is a substring of target unless it contains an
	// escaped brace.
	literal := ""
	flush := func() {
		if literal != "" {
			parts = append(parts, segment{op: opLiteral, text: literal})
			literal = ""
		}
	}
	count := 0
	for rest := target; rest != ""; {
		i := indexBrace(rest)
		if i < 0 {
			literal += rest
			break
		}
		literal += rest[:i]
		brace := rest[i]
		rest = rest[i+1:]
		if rest != "" && rest[0] == brace {
			literal += string(brace)
			rest = rest[1:]
			continue
		}
		end := indexBrace(rest)
		if brace == '}' || end < 0 || rest[end] == '{' {
			return nil, fmt.Errorf("has a lone %q; a literal brace is written twice, or set macros to false", brace)
		}
		count++
		if count > MaxMacros {
			return nil, fmt.Errorf("has more than %d macros", MaxMacros)
		}
		flush()
		p, err := parseMacro(rest[:end], sc)
		if err != nil {
			return nil, err
		}
		parts = append(parts, p)
		rest = rest[end+1:]
	}
	flush()
	return terminateHost(parts), nil
}

func indexBrace(s string) int {
	for i := range len(s) {
		if s[i] == '{' || s[i] == '}' {
			return i
		}
	}
	return -1
}

// terminateHost handles a raw path macro that directly follows the host, as in
// "https://example.com{+uri}". It moves the path's leading slash into the literal text. The host
// then always ends at that slash, even if the macro's value is omitted for being too long.
func terminateHost(parts []segment) []segment {
	if len(parts) < 2 || parts[0].op != opLiteral || !parts[1].raw {
		return parts
	}
	u, err := parseTargetURL(parts[0].text)
	if err != nil || u.authority == "" || u.originEnd != len(u.raw) {
		return parts
	}
	switch parts[1].op {
	case opURI:
		parts[1].op = opURITail
	case opRequestURI:
		parts[1].op = opRequestTail
	default:
		return parts
	}
	parts[0].text += "/"
	return parts
}

// parseMacro parses the text between a pair of braces.
func parseMacro(text string, sc macroScope) (segment, error) {
	name, raw := strings.CutPrefix(text, "+")
	p := segment{raw: raw}
	if ascii.IsDigits(name) {
		if n, err := strconv.Atoi(name); err == nil {
			p.op, p.group = opCapture, n
			return p, checkGroup(text, n, sc)
		}
	}
	// The link's own capture groups take precedence, so that adding a built-in macro in a later
	// version can't change the meaning of a stored link.
	if i := slices.Index(sc.groups, name); i >= 0 && name != "" {
		p.op, p.group = opCapture, i+1
		return p, nil
	}
	if o, ok := macroOps[name]; ok {
		p.op = o
		if (o == opPath || o == opTrimmedPath) && !sc.path {
			return p, fmt.Errorf("has the macro {%s}, which only a prefix link has a value for", text)
		}
		return p, nil
	}
	if param, ok := strings.CutPrefix(name, "query."); ok && param != "" {
		p.op, p.text = opParam, param
		return p, nil
	}
	if slices.Contains(paramMacros, name) {
		p.op, p.text = opParam, name
		return p, nil
	}
	if digits, ok := strings.CutPrefix(name, "sub"); ok && ascii.IsDigits(digits) && digits[0] != '0' {
		if n, err := strconv.Atoi(digits); err == nil && n <= maxSubs {
			p.op, p.text = opParam, name
			return p, nil
		}
	}
	return p, unknownMacroError(text)
}

// An unknownMacroError holds text between braces that is not the name of a macro.
type unknownMacroError string

func (m unknownMacroError) Error() string {
	return fmt.Sprintf("has the unknown macro %s; valid macros are %s; write %s for the braces themselves",
		quote("{"+string(m)+"}"), knownMacros, quote("{{"+string(m)+"}}"))
}

// isForeignMacro reports whether word is probably another system's placeholder rather than a
// misspelled Turnout macro. err is the error that parseMacro returned for word.
func isForeignMacro(word string, err error) bool {
	_, unknown := err.(unknownMacroError)
	return unknown && !resemblesMacro(word)
}

// resemblesMacro reports whether word is the name of a macro when case and punctuation are ignored.
func resemblesMacro(word string) bool {
	fold := func(name string) string {
		return strings.ToLower(strings.Map(func(r rune) rune {
			if strings.ContainsRune("+-_. ", r) {
				return -1
			}
			return r
		}, name))
	}
	name := fold(word)
	if digits, ok := strings.CutPrefix(name, "sub"); ok && ascii.IsDigits(digits) {
		return true
	}
	for known := range macroOps {
		if name == fold(known) {
			return true
		}
	}
	return slices.ContainsFunc(paramMacros, func(known string) bool { return name == fold(known) })
}

func checkGroup(word string, n int, sc macroScope) error {
	switch {
	case sc.groups == nil:
		return fmt.Errorf("has the macro {%s}, which only a regex link has a value for", word)
	case n < 1 || n > 9:
		return fmt.Errorf("has the macro {%s}; groups are numbered {1} to {9}, name the others", word)
	case n > len(sc.groups):
		return fmt.Errorf("has the macro {%s}, but the expression has only %d groups", word, len(sc.groups))
	}
	return nil
}
