package entry

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"golang.org/x/net/publicsuffix"
	"golang.org/x/text/unicode/norm"

	"turnout/raftstore/link"
)

// CleanSlug normalizes a slug that a person typed. It removes surrounding whitespace and leading
// slashes, and decodes percent escapes. It fails if the slug has a query or fragment.
//
// The slug may also be a whole short URL. If hasDomain is false, the URL's host becomes l.Domain.
// Otherwise the host must equal l.Domain if the URL has a scheme.
func CleanSlug(l *link.Link, hasDomain bool) error {
	if l.Match == link.Regex || IsPlainSlug(l.Slug) {
		return nil
	}
	slug := Trim(l.Slug)
	if host, path, ok := splitURL(slug); ok {
		switch {
		case !hasDomain:
			l.Domain, slug = host, path
		case strings.EqualFold(host, l.Domain):
			slug = path
		case strings.Contains(slug, "://") || isSameSite(host, l.Domain):
			const format = "%q has another domain than %s; for a link on %s, leave out the domain, or else write only the path"
			return &link.FieldError{Field: "slug", Problem: fmt.Sprintf(format, Clip(slug), l.Domain, Clip(host))}
		}
	}
	if slug != "" && strings.Trim(slug, "?") == "" {
		return &link.FieldError{Field: "slug", Problem: fmt.Sprintf("%q has lost letters that a program couldn't save; save the file as UTF-8", Clip(slug))}
	}
	if i := strings.IndexAny(slug, "?#"); i >= 0 {
		problem := fmt.Sprintf("%q has a query, but a slug ends before that; for visitors with a parameter, use %s and give the link a rule on query", Clip(slug), Clip(slug[:i]))
		if i == 0 {
			problem = fmt.Sprintf("%q starts with %q, but no path does; remove it", Clip(slug), slug[i])
		} else if slug[i] == '#' {
			problem = fmt.Sprintf("%q has a part after #, which browsers don't send; remove the row, or write %s to redirect that whole page", Clip(slug), Clip(slug[:i]))
		}
		return &link.FieldError{Field: "slug", Problem: problem}
	}
	if rest := strings.TrimLeft(slug, "/"); rest != "" && rest != "*" {
		slug = rest
	} else if slug != "" {
		slug = "/" + rest
	}
	if plain, err := url.PathUnescape(slug); err == nil {
		slug = plain
	}
	l.Slug = norm.NFC.String(slug) // browsers send composed characters, but macOS may save decomposed ones
	return nil
}

// useRelatedHost changes the domain of l if its slug is a URL on another host of the same site, such
// as blog.example.com for example.com, or on a domain that redirects to that of l. It reports whether it
// did. A target that is a path could belong to either host, so the hosts may then differ only by "www.".
func useRelatedHost(l *link.Link, explicit Explicit) bool {
	if l.Match == link.Regex || IsPlainSlug(l.Slug) {
		return false
	}
	host, _, ok := splitURL(Trim(l.Slug))
	if !ok || strings.EqualFold(host, l.Domain) {
		return false
	}
	to, _, _ := SplitWebURL(l.Target)
	if isAlias := !explicit.ShortLink && strings.Contains(l.Slug, "://") && EqualButWWW(to, l.Domain); !isAlias && !isSameSite(host, l.Domain) {
		return false
	}
	if strings.HasPrefix(l.Target, "/") && !EqualButWWW(strings.ToLower(host), l.Domain) {
		return false
	}
	l.Domain = host
	return true
}

// EqualButWWW reports whether two hosts are equal apart from a leading "www.".
func EqualButWWW(a, b string) bool {
	return strings.TrimPrefix(a, "www.") == strings.TrimPrefix(b, "www.")
}

// isSameSite reports whether host and domain belong to one registered domain.
func isSameSite(host, domain string) bool {
	site, err := publicsuffix.EffectiveTLDPlusOne(strings.ToLower(host))
	return err == nil && strings.HasSuffix("."+domain, "."+site)
}

var pageName = regexp.MustCompile(`(?i)^[^/:]+\.(?:aspx?|cfm|cgi|s?html?|jsp|pdf|php)(?:$|[/?#])`)

// IsPageName reports whether s starts with the name of a file such as index.php, which resembles a host.
func IsPageName(s string) bool { return pageName.MatchString(s) }

// IsPlainSlug reports whether slug has none of the characters that [CleanSlug] acts on. It is a
// fast check that may return false for a slug that is already clean.
func IsPlainSlug(slug string) bool {
	for i := range len(slug) {
		switch c := slug[i]; {
		case c <= ' ', c >= 0x7f, c == '%', c == '?', c == '#', c == ':', c == '.', c == '/' && i == 0:
			return false
		}
	}
	return true
}

// splitURL splits an HTTP or HTTPS URL into host and path, and reports whether s is one. The scheme
// may be omitted if s has a public host name followed by a slash.
func splitURL(s string) (host, path string, ok bool) {
	_, rest, hasScheme := strings.Cut(s, "://")
	if scheme := strings.ToLower(s[:len(s)-len(rest)]); hasScheme && scheme != "http://" && scheme != "https://" {
		return "", "", false
	}
	if !hasScheme {
		rest = s
	}
	host, path, hasPath := strings.Cut(rest, "/")
	if !hasScheme && (!hasPath || !isPublicHost(host)) {
		return "", "", false
	}
	if path == "" {
		path = link.RootSlug
	}
	return host, path, host != ""
}

// isPublicHost reports whether host is a name under an ICANN public suffix. This distinguishes
// "example.com/a" from a path such as "v1.2/a".
func isPublicHost(host string) bool {
	host = strings.ToLower(host)
	if _, err := link.CanonicalHost(host); err != nil || !strings.Contains(host, ".") || strings.HasPrefix(host, "*") {
		return false
	}
	suffix, known := publicsuffix.PublicSuffix(host)
	return known && suffix != host
}
