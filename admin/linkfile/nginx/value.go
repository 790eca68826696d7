package nginx

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// variableMacros maps nginx variables to the equivalent target macros. The macros are raw because
// nginx inserts values without encoding them. Characters that would break the header or the URL are
// still percent-encoded.
var variableMacros = map[string]string{
	"uri": "{+uri}", "document_uri": "{+uri}", "request_uri": "{+request_uri}",
	"args": "{+query}", "query_string": "{+query}", "is_args": "{is_args}",
	"host": "{+domain}", "scheme": "{scheme}",
}

const supportedVariables = "$1 to $9 and named captures (after a ~), $uri, $request_uri, $args, $is_args, $arg_NAME, $host, $scheme"

// A segment is a part of a value: literal text, a variable or a numbered capture.
type segment struct {
	text     string // the literal text, or the variable's name without "$"
	variable bool
	// capture is the group number for $1 to $9, and 0 otherwise. nginx treats ${1} as an ordinary
	// variable, not as a capture.
	capture int
}

// splitValue splits v into literal text and variables. It fails if a variable reference is
// malformed.
func splitValue(v string) ([]segment, error) {
	var segments []segment
	for v != "" {
		i := strings.IndexByte(v, '$')
		if i < 0 {
			return append(segments, segment{text: v}), nil
		}
		if i > 0 {
			segments = append(segments, segment{text: v[:i]})
		}
		v = v[i+1:]
		if v != "" && '1' <= v[0] && v[0] <= '9' { // a capture has one digit, so $10 is $1 followed by "0"
			segments, v = append(segments, segment{text: v[:1], variable: true, capture: int(v[0] - '0')}), v[1:]
			continue
		}
		name, braced := strings.CutPrefix(v, "{")
		n := 0
		for n < len(name) && pcre.IsWordByte(name[n]) {
			n++
		}
		name, v = name[:n], name[n:]
		if braced {
			var closed bool
			if v, closed = strings.CutPrefix(v, "}"); !closed {
				return nil, fmt.Errorf(`the closing bracket of "${%s" is missing`, entry.Clip(name))
			}
		}
		if name == "" {
			return nil, errors.New(`a "$" isn't followed by a variable, and nginx has no way to write a literal one`)
		}
		segments = append(segments, segment{text: name, variable: true})
	}
	return segments, nil
}

// A valueContext describes where a value is used, which determines the variables it may contain.
type valueContext struct {
	host          string   // the request's host if only one is possible, otherwise ""
	groups        []string // names of the regex's capture groups; nil if there is no regex
	domainDefault bool     // the value becomes a domain's default target, which has no query mode
}

// translateValue converts an nginx value to a link's target and query mode. It fails if the value
// uses an unsupported variable, or a variable that could change the host.
func translateValue(o *entry.Options, value string, vc valueContext) (target string, query link.QueryMode, err error) {
	if value, err = o.AbsoluteTarget(value, vc.host); err != nil {
		return "", 0, err
	}
	segments, err := splitValue(value)
	if err == nil && o.Query == link.QueryAppend {
		segments, err = decodeSegments(segments)
	}
	if err != nil {
		return "", 0, err
	}
	segments, query, err = stripArgs(o, segments, vc)
	if err != nil {
		return "", 0, err
	}
	var b strings.Builder
	for _, p := range segments {
		if !p.variable {
			b.WriteString(entry.EscapeBraces(p.text))
			continue
		}
		text, err := translateVariable(o, p, vc, b.String())
		if err != nil {
			return "", 0, err
		}
		b.WriteString(text)
	}
	return b.String(), query, nil
}

// decodeSegments returns a copy of segments with decodeRewriteEscapes applied to the literal text.
func decodeSegments(segments []segment) (_ []segment, err error) {
	segments = slices.Clone(segments)
	for i := range segments {
		if p := &segments[i]; !p.variable && err == nil {
			p.text, err = decodeRewriteEscapes(p.text)
		}
	}
	return segments, err
}

// decodeRewriteEscapes decodes the percent escapes that nginx's rewrite directive decodes in the
// path of a target, which are %26 to %7E. It fails on a malformed escape.
func decodeRewriteEscapes(text string) (string, error) {
	var b strings.Builder
	for {
		before, rest, escaped := strings.Cut(text, "%")
		b.WriteString(before)
		if !escaped {
			return b.String(), nil
		}
		c, err := hex.DecodeString(rest[:min(2, len(rest))])
		switch {
		case err != nil || len(c) == 0:
			return "", errors.New(`the value has a "%" that isn't part of an escape, and nginx's rewrite removes it`)
		case '%' < c[0] && c[0] < 0x7f:
			b.Write(c)
		default:
			b.WriteString("%" + rest[:2])
		}
		text = rest[2:]
	}
}

// changedByRewrite reports whether nginx's rewrite directive would alter the escapes in the path of
// value.
func changedByRewrite(value string) bool {
	path, _, _ := strings.Cut(value, "?")
	text, err := decodeRewriteEscapes(path)
	return err != nil || text != path
}

// stripArgs determines the query mode for a value. If the value ends in $is_args$args, that suffix
// is removed and the mode is append.
//
// A domain's default target has no query mode, so it keeps the suffix. If the import has
// query=append, the suffix is added to such a target.
func stripArgs(o *entry.Options, segments []segment, vc valueContext) ([]segment, link.QueryMode, error) {
	args := []segment{{text: "is_args", variable: true}, {text: "args", variable: true}}
	if o.Query == link.QueryAppend {
		switch {
		case slices.ContainsFunc(segments, segment.mayEndPath):
			return nil, 0, advice.Newf(`the value has parameters or a fragment, and nginx's rewrite adds another "?" after them`).
				InText("; import it without query=append").Offer(advice.Set("query", "drop"))
		case vc.domainDefault:
			return append(slices.Clone(segments), args...), link.QueryDrop, nil
		}
		return segments, link.QueryAppend, nil
	}
	n := len(segments)
	if n > 0 && !segments[n-1].variable && strings.HasPrefix(segments[n-1].text, "#") {
		// A fragment follows the query both in nginx's value and in Turnout's redirect.
		n--
	}
	if vc.domainDefault || n < 2 || !segments[n-2].is("is_args") || !segments[n-1].is("args") && !segments[n-1].is("query_string") ||
		slices.ContainsFunc(segments[:n-2], segment.mayEndPath) {
		return segments, link.QueryDrop, nil
	}
	return slices.Delete(slices.Clone(segments), n-2, n), link.QueryAppend, nil
}

// is reports whether p is the variable with the given name.
func (p segment) is(name string) bool { return p.variable && strings.EqualFold(p.text, name) }

// mayEndPath reports whether p can start or contain a URL's query or fragment.
func (p segment) mayEndPath() bool {
	if p.variable {
		return p.is("request_uri") || p.is("is_args") || p.is("args") || p.is("query_string") ||
			strings.HasPrefix(strings.ToLower(p.text), "arg_")
	}
	return strings.ContainsAny(p.text, "?#")
}

// translateVariable translates the variable p for use in a link's target. The argument before is
// the part of the target that precedes p. It fails if the variable could change the scheme or host.
func translateVariable(o *entry.Options, p segment, vc valueContext, before string) (string, error) {
	text, err := macroFor(o, p, vc)
	if err != nil || !strings.HasPrefix(text, "{") {
		return text, err
	}
	_, host, ok := strings.Cut(before, "://")
	switch {
	case ok && strings.ContainsAny(host, "/?#"):
	case ok && host != "" && (text == "{+uri}" || text == "{+request_uri}"): // a path starts with "/", so it can't extend the host
	case p.is("scheme"):
		return "", errors.New("the scheme depends on the visitor; write http:// or https://, or set scheme=https")
	case p.is("host"):
		return "", advice.Newf("$host would redirect to any host that a visitor names; write the host").InText(", or set domain=HOST for a map of one host").Offer(advice.Ask("domain"))
	default:
		return "", fmt.Errorf("$%s could change the host; put a slash between the host and it", entry.Clip(p.text))
	}
	return text, nil
}

// macroFor returns the macro for the variable p, or literal text if its value is known at import
// time.
func macroFor(o *entry.Options, p segment, vc valueContext) (string, error) {
	name, n := p.text, p.capture
	switch {
	case n > 0 && vc.groups == nil:
		return "", fmt.Errorf("$%d was captured by another directive; only entries that start with ~ have captures here", n)
	case n > len(vc.groups):
		return "", fmt.Errorf("$%d doesn't exist; the expression has %d captures", n, len(vc.groups))
	case n > 0:
		return "{+" + name + "}", nil
	}
	// Variable names are case-insensitive in nginx.
	for _, g := range vc.groups {
		if g != "" && strings.EqualFold(g, name) {
			return "{+" + g + "}", nil
		}
	}
	lower := strings.ToLower(name)
	switch {
	case len(name) == 1 && '1' <= name[0] && name[0] <= '9': // written as ${1}, since $1 was handled above
		return "", fmt.Errorf("${%s} is a variable in nginx, not a capture; write $%s without braces for that", name, name)
	case lower == "host" && vc.host != "":
		return vc.host, nil
	case lower == "scheme" && o.Scheme != "":
		return o.Scheme, nil
	case strings.HasPrefix(lower, "arg_") && len(lower) > len("arg_"):
		return "{+query." + name[len("arg_"):] + "}", nil
	}
	if macro, ok := variableMacros[lower]; ok {
		return macro, nil
	}
	return "", fmt.Errorf("the variable $%s isn't supported, want %s", entry.Clip(name), supportedVariables)
}
