package apache

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// rewriteFlags holds the flags of a RewriteRule that affect a link.
type rewriteFlags struct {
	status      int // 0 if there is no R or G flag
	fold        bool
	appendQuery bool
	dropQuery   bool
	last        bool // no further rules are tried
	responds    bool // the rule responds with something other than a redirect or 410
}

// parseRewriteFlags parses the flags of a RewriteRule. If one is unsupported, it returns the others
// along with the error.
func parseRewriteFlags(text string) (f rewriteFlags, err error) {
	text, opened := strings.CutPrefix(text, "[")
	text, closed := strings.CutSuffix(text, "]")
	if text != "" && !(opened && closed) {
		return f, errors.New("the flags must be in brackets, as in [R=301,L]")
	}
	for flag := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(flag), "=")
		switch strings.ToLower(name) {
		case "r", "redirect":
			f.status = 302
			if value != "" {
				f.status = redirectStatus(value)
			}
			if f.status < 300 || f.status > 399 && f.status != 410 {
				f.responds = true
				err = cmp.Or(err, fmt.Errorf("it returns %s, but a link can only redirect or return 410", entry.Clip(value)))
			}
		case "f", "forbidden":
			f.responds = true
			err = cmp.Or(err, errors.New("it returns 403, but a link can only redirect or return 410"))
		case "p", "proxy":
			f.responds = true
			err = cmp.Or(err, errors.New("it proxies the request, but a link can only redirect"))
		case "g", "gone":
			f.status = 410
		case "l", "last", "end", "pt", "passthrough":
			f.last = true
		case "nc", "nocase":
			f.fold = true
		case "qsa", "qsappend":
			f.appendQuery = true
		case "qsd", "qsdiscard":
			f.dropQuery = true
		case "", "ne", "noescape", "e", "env", "ns", "nosubreq", "dpi", "discardpath", "b", "bnp":
		default:
			err = cmp.Or(err, fmt.Errorf("the flag %s isn't supported", entry.Clip(flag)))
		}
	}
	return f, err
}

// rewriteRule converts a RewriteRule for one host. A rule that ends the rewriting without a
// redirect becomes an exception from the directives that follow.
func (a *htaccessDecoder) rewriteRule(at entry.Item, s *step, h *host) error {
	if len(s.args) < 2 || len(s.args) > 3 {
		return errors.New("want a pattern, a target and flags, as in RewriteRule ^old$ https://example.com/new [R=301,L]")
	}
	if isHTTPSRedirect(s.directive, []string{h.domain}) {
		return skipReason(entry.NoticeHTTPS)
	}
	target := unescapeTarget(s.args[1])
	f, err := parseRewriteFlags(strings.Join(s.args[2:], ""))
	conds := a.evalConds(s.conds, h.domain)
	redirects := f.status == 410 || target != "-" && (f.status != 0 || hasScheme.MatchString(target))
	switch {
	case conds.never != "" && target == "-" && !redirects:
		return nil
	case conds.never != "":
		return skipReason(conds.never)
	case f.responds, f.last && !redirects:
		h.addException(s, &f, &conds)
	}
	switch {
	case err != nil:
		return err
	case target == "-" && !redirects:
		return nil // the rule leaves the request unchanged
	case !redirects:
		return errors.New("it rewrites inside the server and doesn't redirect; if it should, add the flag [R]")
	case conds.err != nil:
		return conds.err
	}
	return a.rewriteRedirect(at, s, h, target, &f, &conds)
}

// rewriteRedirect queues the links for a RewriteRule that redirects or returns 410.
func (a *htaccessDecoder) rewriteRedirect(at entry.Item, s *step, h *host, target string, f *rewriteFlags, conds *condResult) error {
	switch {
	case f.status == 410:
		target = ""
	case hasScheme.MatchString(target), strings.HasPrefix(target, "/"), strings.HasPrefix(target, "%{"), strings.HasPrefix(target, "${"):
	case s.scope.base == "":
		return fmt.Errorf("the target %q is relative to the server's directory; write the full path", entry.Clip(target))
	default:
		target = s.scope.base + target
	}
	expr, err := pathRegex(s, conds)
	if err != nil {
		return err
	}
	expr, target = pcre.HoistSlash(expr, target)
	x, err := pcre.Parse(expr, f.fold && conds.path == "" || conds.foldPath)
	if err != nil {
		return err
	}
	target, dropQuery := strings.CutSuffix(target, "?")
	if target, err = a.Opts.AbsoluteTarget(target, ""); err == nil {
		target, err = substitute(&a.Opts, target, &x, conds)
	}
	if err != nil {
		return err
	}
	l := a.newLink(s, cmp.Or(f.status, 302), target)
	switch {
	case f.status == 410:
	case f.appendQuery && !f.dropQuery:
		l.Query = link.QueryAppend
	case dropQuery || f.dropQuery:
		l.Query = link.QueryDrop
	}
	err = a.addRegex(at, s, h, &x, l, conds.query)
	if !f.last && f.status != 410 {
		h.addUnfinished(s.line, target)
	}
	return err
}

// unescapeTarget removes needless backslashes from a rule's target. Control panels such as cPanel
// put one before every punctuation mark.
var unescapeTarget = strings.NewReplacer(`\\`, `\\`, `\:`, ":", `\/`, "/", `\.`, ".", `\?`, "?", `\-`, "-").Replace

var (
	// matchesAllPaths matches the patterns that are commonly used to match every path.
	matchesAllPaths = regexp.MustCompile(`^(\^|\.\??|\^?(/\??)?(\.\*|\(/?\.\*\))\$?|\^/\??)$`)
	// hasScheme matches a target that is a URL, as opposed to a path with a URL in it. The scheme may
	// contain variables.
	hasScheme = regexp.MustCompile(`^[^/?]*://`)
	// leadingSlash matches a slash at the start of a pattern, with the "?" that makes it optional.
	leadingSlash = regexp.MustCompile(`^\\?/\??`)
	// leadingWildcard matches the start of a pattern that begins by matching any text.
	leadingWildcard = regexp.MustCompile(`^\(?\.[*+]`)
	// capturesSlash matches a target in which the first capture directly follows the host.
	capturesSlash = regexp.MustCompile(`://[^/]+\$1`)
)

// captureSlash rewrites a regex on the whole path that starts with "(.*)", so that the group
// visibly contains the path's leading slash. [pcre.HoistSlash] can then move the slash.
func captureSlash(expr string) string {
	if rest, ok := strings.CutPrefix(strings.TrimPrefix(expr, "^"), "(.*)"); ok && (rest == "" || rest == "$") {
		return "^(/.*)" + rest
	}
	return expr
}

// pathRegex converts the pattern of a RewriteRule to a regex on the whole path.
func pathRegex(s *step, conds *condResult) (string, error) {
	pattern := s.args[0]
	dir := "^" + regexp.QuoteMeta(s.dir)
	switch all := slices.Contains([]string{"^", ".*", "^.*", "^.*$", ".?"}, pattern); {
	case strings.HasPrefix(pattern, "!"):
		return "", errors.New("it matches all paths except one, which a link can't")
	case conds.path != "" && (all || pattern == ".") && strings.HasPrefix(pcre.LiteralPrefix(conds.path), s.dir):
		return conds.path, nil
	case conds.path != "":
		return "", errors.New("it matches the path twice, in the rule and in a RewriteCond; do it in one place")
	case all:
		return dir, nil
	}
	context := s.context
	if context == unknownContext && capturesSlash.MatchString(s.args[1]) && captureSlash(pattern) != pattern {
		context = serverContext
	}
	if context == serverContext {
		if _, ok := pcre.Example(pattern, ""); !ok && !strings.Contains(pattern, "(?") && strings.HasPrefix(pattern, "^") {
			return "", errors.New("it never matches, because paths start with a slash outside .htaccess files and Directory sections; write ^/")
		}
		if rest, ok := strings.CutPrefix(pattern, "^/?"); ok {
			return "^/" + rest, nil
		}
		return captureSlash(pattern), nil
	}
	rest, anchored := strings.CutPrefix(pattern, "^")
	if !anchored && !leadingWildcard.MatchString(rest) {
		if slash := leadingSlash.FindString(rest); s.dir == "/" && pattern != "." && (context == unknownContext || slash == "" || strings.HasSuffix(slash, "?")) {
			return pattern, nil
		}
		return dir + ".*?(?:" + pattern + ")", nil
	}
	if pcre.HasAlternation(rest) {
		return "", errors.New("the expression has alternatives outside parentheses; write a rule for each")
	}
	slash := leadingSlash.FindString(rest)
	if context == directoryContext && slash != "" && !strings.HasSuffix(slash, "?") {
		return "", errors.New("it never matches, because paths have no leading slash in .htaccess files and Directory sections; remove the slash")
	}
	return dir + rest[len(slash):], nil
}

// substitute converts the target of a RewriteRule to a link's target. $N refers to a group of x, %N
// to a group of the last condition, and %{NAME} to a server variable. If conds is nil, as for
// RedirectMatch, percent signs are literal and o is unused.
func substitute(o *entry.Options, target string, x *pcre.Regexp, conds *condResult) (string, error) {
	var b strings.Builder
	for i := 0; i < len(target); i++ {
		c, next := target[i], byte(0)
		if i+1 < len(target) {
			next = target[i+1]
		}
		switch {
		case c == '\\' && next != 0:
			i++
			b.WriteString(entry.EscapeBraces(target[i : i+1]))
		case c == '$' && '0' <= next && next <= '9':
			i++
			if int(next-'0') > len(x.Groups) || next == '0' {
				return "", fmt.Errorf("$%c doesn't exist; the expression has %d groups", next, len(x.Groups))
			}
			b.WriteString("{+" + string(next) + "}")
		case c == '$' && next == '{':
			if name, _, _ := strings.Cut(target[i:], "}"); !strings.Contains(name, ":") {
				return "", fmt.Errorf("the file doesn't define %s}; add a Define line", entry.Clip(name))
			}
			return "", advice.Newf("it gets the target from a RewriteMap; import that file with format=rewrite-map").
				WithSummary("it gets the destination from a RewriteMap; import that file separately")
		case conds != nil && c == '%' && next == '{':
			name, rest, ok := strings.Cut(target[i+2:], "}")
			text, err := translateServerVariable(o, name, b.String())
			if !ok || err != nil {
				return "", cmp.Or(err, errors.New("a %{ is never closed"))
			}
			b.WriteString(text)
			i = len(target) - len(rest) - 1
		case conds != nil && c == '%' && '0' <= next && next <= '9':
			i++
			n := int(next - '1')
			if next == '0' || n >= len(conds.captures) {
				return "", fmt.Errorf(`%%%c needs a RewriteCond that captures something; if it starts an escape, write \%%%c`, next, next)
			}
			b.WriteString(conds.captures[n])
		case c == ' ':
			b.WriteString("%20")
		default:
			b.WriteString(entry.EscapeBraces(target[i : i+1]))
		}
	}
	return b.String(), nil
}

// TranslateTarget translates the target of a RedirectMatch directive, in which $1 to $9 refer to the
// groups of x. It fails if the target refers to a missing group or to a RewriteMap.
func TranslateTarget(target string, x *pcre.Regexp) (string, error) {
	return substitute(nil, target, x, nil)
}

// translateServerVariable translates a mod_rewrite variable for use in a link's target. The
// argument before is the part of the target that precedes the variable. It fails if the variable is
// unsupported or could change the host.
func translateServerVariable(o *entry.Options, name, before string) (string, error) {
	_, host, _ := strings.Cut(before, "://")
	afterHost := strings.Contains(host, "/")
	switch {
	case name == "REQUEST_URI" && host != "":
		return "{+uri}", nil
	case name == "QUERY_STRING" && afterHost:
		return "{+query}", nil
	case (name == "HTTP_HOST" || name == "SERVER_NAME") && afterHost:
		return "{domain}", nil
	case (name == "HTTP_HOST" || name == "SERVER_NAME") && entry.SingleHost(o.Domain) != "":
		return o.Domain, nil
	case name == "HTTP_HOST" || name == "SERVER_NAME":
		return "", advice.Newf("%%{HTTP_HOST} would redirect to any host that a visitor names; write the host").InText(", or set domain=HOST").Offer(advice.Ask("domain"))
	case name == "REQUEST_SCHEME" && o.Scheme != "":
		return o.Scheme, nil
	}
	return "", fmt.Errorf("the variable %%{%s} isn't supported, or could change the host", entry.Clip(name))
}
