package apache

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// A rewriteCond is a parsed RewriteCond directive.
type rewriteCond struct {
	subject  string // the test string as written
	variable string // the subject's name in upper case, if it is a server variable
	pattern  string // without the "!" that negates it

	negated, fold, or bool
}

// parseRewriteCond parses the arguments of a RewriteCond. A missing argument is left empty.
func parseRewriteCond(args []string) (c rewriteCond) {
	if len(args) < 2 {
		c.subject = strings.Join(args, "")
		return c
	}
	c.subject, c.variable = args[0], strings.ToUpper(strings.Trim(args[0], "%{}"))
	c.pattern, c.negated = strings.CutPrefix(args[1], "!")
	if text, ok := strings.CutPrefix(c.pattern, "="); ok {
		c.pattern = "^" + regexp.QuoteMeta(text) + "$"
	}
	for flag := range strings.SplitSeq(strings.ToLower(strings.Trim(strings.Join(args[2:], ""), "[]")), ",") {
		c.or = c.or || flag == "or" || flag == "ornext"
		c.fold = c.fold || flag == "nc" || flag == "nocase"
	}
	return c
}

func (c rewriteCond) String() string {
	if c.negated {
		return entry.Clip(c.subject) + " !" + entry.Clip(c.pattern)
	}
	return entry.Clip(c.subject) + " " + entry.Clip(c.pattern)
}

func (c rewriteCond) testsHost() bool {
	return c.variable == "HTTP_HOST" || c.variable == "SERVER_NAME"
}

// testsHost reports whether any of conds tests the host.
func testsHost(conds []rewriteCond) bool { return slices.ContainsFunc(conds, rewriteCond.testsHost) }

// namedHosts returns the domains that conds require the host to be one of.
func namedHosts(conds []rewriteCond) []string {
	var domains []string
	for _, c := range conds {
		if !c.testsHost() || c.negated {
			continue
		}
		for _, name := range matchedHosts(c.pattern) {
			if domain, err := link.CanonicalHost(name); err == nil {
				domains = append(domains, domain)
			}
		}
	}
	return domains
}

// A condResult is what the conditions of a rule mean for the requests to one domain.
type condResult struct {
	never string // if not empty, why the conditions hold for no request
	err   error  // non-nil if links can't express the conditions

	query    *link.Rule // condition on the query, or nil
	path     string     // regex on the path
	foldPath bool
	// captures holds the text or macros that replace %1, %2 and so on in the rule's target. They
	// refer to the groups of the last condition that matched.
	captures []string
}

// evalConds evaluates conds for domain. Conditions on the host, the scheme and files are known to
// be true or false. The others depend on the request, and must become a part of the link.
func (a *htaccessDecoder) evalConds(conds []rewriteCond, domain string) (r condResult) {
	for len(conds) > 0 {
		n := 1
		for n < len(conds) && conds[n-1].or {
			n++
		}
		var open []rewriteCond // alternatives that depend on the request
		holds := slices.ContainsFunc(conds[:n], func(c rewriteCond) bool {
			holds, known := a.evalCond(c, domain, &r)
			if !known {
				open = append(open, c)
			}
			return holds && known
		})
		switch {
		case holds:
		case len(open) == 0:
			return condResult{never: falseReason(conds[0], domain)}
		case len(open) > 1:
			r.err = cmp.Or(r.err, errors.New("it has alternative conditions; write a rule for each"))
		default:
			r.err = cmp.Or(r.err, r.require(open[0]))
		}
		conds = conds[n:]
	}
	return r
}

// falseReason explains why c is false for all requests to domain.
func falseReason(c rewriteCond, domain string) string {
	switch {
	case c.testsHost():
		return fmt.Sprintf("its condition %v doesn't hold for %s", c, domain)
	case isFileTest(c.pattern):
		return "it applies only to files, and Turnout serves none"
	}
	return fmt.Sprintf("its condition %v is for the other of http and https, and links are the same for both", c)
}

func isFileTest(pattern string) bool {
	return slices.Contains([]string{"-f", "-d", "-l", "-L", "-h", "-s", "-x", "-F"}, pattern)
}

// matchesOnlyWellKnown reports whether pattern names the directory .well-known, and has no alternative
// to it.
func matchesOnlyWellKnown(pattern string) bool {
	before, _, ok := strings.Cut(strings.TrimPrefix(pattern, "(^|/)"), ".well-known")
	return ok && (!strings.Contains(pattern, "|") || !strings.Contains(before, "(") && !pcre.HasAlternation(pattern))
}

// schemeVariables holds the values of the variables that reveal the scheme, for HTTP and for HTTPS.
var schemeVariables = map[string][2]string{
	"HTTPS": {"off", "on"}, "SERVER_PORT": {"80", "443"}, "REQUEST_SCHEME": {"http", "https"},
	"HTTP:X-FORWARDED-PROTO": {"http", "https"},
}

// evalCond reports whether c holds, if that is the same for all requests to domain. If the pattern
// matches, it stores the captures in r.
func (a *htaccessDecoder) evalCond(c rewriteCond, domain string, r *condResult) (holds, known bool) {
	values, testsScheme := schemeVariables[c.variable]
	var value string
	switch {
	case isFileTest(c.pattern):
		return c.negated, true
	case c.variable == "REQUEST_URI" && c.negated && matchesOnlyWellKnown(c.pattern):
		return true, true // such paths never reach a link
	case c.testsHost() && entry.SingleHost(domain) == "":
		// Hosts that the pattern names get their own links, so it is false for the rest of a wildcard.
		named := namedHosts([]rewriteCond{c})
		if holds = slices.ContainsFunc(named, func(d string) bool { return entry.DomainCovers(d, domain) }); holds {
			r.captures = nil
		}
		return holds, named != nil
	case c.testsHost():
		value = domain
	case testsScheme && a.Opts.Scheme == "http":
		value = values[0]
	case testsScheme:
		value = values[1]
	default:
		return false, false
	}
	re := a.compileCond(c)
	if re == nil {
		return false, false
	}
	captures := re.FindStringSubmatch(value)
	if captures != nil && !c.negated {
		r.captures = captures[1:]
	}
	return (captures != nil) != c.negated, true
}

// compileCond returns the pattern of c as a regex, or nil if it is another kind of test or RE2
// doesn't support it. The pattern ignores case, because hosts do.
func (a *htaccessDecoder) compileCond(c rewriteCond) *regexp.Regexp {
	re, ok := a.regexes[c.pattern]
	if !ok && strings.IndexAny(c.pattern, "<>-") != 0 {
		if len(a.regexes) == maxCachedRegexes {
			clear(a.regexes)
		}
		re, _ = link.CompileRegex("(?i)" + c.pattern) // the caller reports the condition as unsupported
		a.regexes[c.pattern] = re
	}
	return re
}

// maxCachedRegexes is the size at which the cache of compileCond is cleared.
const maxCachedRegexes = 1000

// require makes c, a condition that depends on the request, a part of the link.
func (r *condResult) require(c rewriteCond) error {
	switch {
	case c.pattern == "":
		return errors.New("a RewriteCond lacks its pattern")
	case c.testsHost():
		return advice.Newf(`the condition on the host, %v, names no host; write it as ^www\.example\.com$`, c).InText(", or set domain=HOST").Offer(advice.Ask("domain"))
	case c.negated:
	case c.variable == "QUERY_STRING" && r.query == nil:
		return r.requireQuery(c.pattern)
	case c.variable == "REQUEST_URI" && r.path == "" && strings.HasPrefix(c.pattern, "^/") && !pcre.HasAlternation(c.pattern):
		r.path = c.pattern
		r.foldPath = c.fold
		r.captures = nil
		return nil
	}
	return fmt.Errorf("the condition %v isn't supported, want one that the host, the path or a parameter must match", c)
}

// matchedHosts returns the domains that pattern matches. If the pattern isn't anchored at the start
// of the host, the result includes wildcard domains. Unescaped dots are treated as literal dots,
// which is almost always the intent.
func matchedHosts(pattern string) []string {
	subdomains := !strings.HasPrefix(pattern, "^")
	pattern = strings.TrimSuffix(strings.TrimPrefix(pattern, "^"), "$")
	for _, wildcard := range []string{`(.*\.)?`, `(.+\.)?`, `.*`} {
		if rest, ok := strings.CutPrefix(pattern, wildcard); ok {
			subdomains, pattern = true, rest
		}
	}
	pattern = strings.ReplaceAll(strings.ReplaceAll(pattern, `\.`, "."), ".", `\.`)
	tree, err := syntax.Parse("^"+strings.ToLower(pattern)+"$", syntax.Perl)
	if err != nil {
		return nil
	}
	hosts := pcre.Enumerate(tree)
	if subdomains {
		for _, h := range hosts {
			hosts = append(hosts, "*."+h)
		}
	}
	return hosts
}

// queryCondition matches a pattern that tests one query parameter. Group 1 is the parameter's name.
// The value is in group 2 if it is literal, and in group 3 if the pattern captures it with a regex.
var queryCondition = regexp.MustCompile(`^(?:\^|\(\^\|&\)|\(\?:\^\|&\)|&)?([A-Za-z0-9_.\[\]-]+)=(?:([A-Za-z0-9_%+:/~-]*)|\(([^()]+)\))(?:\$|\(&\|\$\)|\(\$\|&\)|\(\?:&\|\$\)|&|\.\*|)$`)

// requireQuery processes a condition on the query string.
func (r *condResult) requireQuery(pattern string) error {
	m := queryCondition.FindStringSubmatch(pattern)
	if m == nil {
		return fmt.Errorf("the condition on the query, %s, isn't for one parameter, such as ^id=7$ or ^id=([0-9]+)$", entry.Clip(pattern))
	}
	name, value := m[1], m[2]
	if text, err := url.QueryUnescape(value); err == nil {
		value = text
	}
	r.captures = nil
	if m[3] != "" {
		value, r.captures = "*", []string{"{+query." + name + "}"}
		if strings.HasPrefix(pattern, "(^") {
			r.captures = append([]string{""}, r.captures...)
		}
	}
	r.query = new(link.Rule)
	r.query.When.Query = map[string][]string{name: {value}}
	return nil
}
