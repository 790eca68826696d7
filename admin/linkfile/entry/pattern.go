package entry

import (
	"regexp"
	"strings"

	"turnout/admin/linkfile/pcre"
	"turnout/raftstore/link"
)

// PathRegex returns an RE2 expression for the paths that the key of l describes.
func PathRegex(l *link.Link) string {
	switch l.Match {
	case link.Exact:
		return "^/" + regexp.QuoteMeta(Stem(l)) + "$"
	case link.Prefix:
		return "^/" + regexp.QuoteMeta(Stem(l))
	}
	return l.Slug
}

// ExamplePath returns a typical path that l matches, or "" if it matches none.
func ExamplePath(l *link.Link) string {
	switch l.Match {
	case link.Exact:
		return "/" + Stem(l)
	case link.Prefix:
		return "/" + Stem(l) + "x"
	}
	path, _ := pcre.Example(l.Slug, "")
	return path
}

// Describe returns l as a row of a sample, as in "go.example.com/tent → https://shop.example/a".
func Describe(l *link.Link) string {
	address := "/" + strings.TrimPrefix(l.Slug, "/")
	if l.Match == link.Regex {
		address = " " + l.Slug
	}
	if l.Domain != link.AnyDomain {
		address = l.Domain + address
	}
	target := Clip(l.Target)
	switch {
	case !l.Enabled:
		target = "(disabled)"
	case len(l.Rules)+len(l.Split) > 0 && target == "":
		target = "(several targets)"
	case target == "":
		target = "(no target in the file)"
	}
	return Clip(strings.TrimSpace(address)) + " → " + target
}

// SplitWebURL splits an HTTP or HTTPS target into its host and the rest, and reports whether it is
// one. A macro ends the host, and the port is kept unless it is 80 or 443.
func SplitWebURL(target string) (host, rest string, ok bool) {
	scheme, host, _ := strings.Cut(target, "://")
	if !strings.EqualFold(scheme, "https") && !strings.EqualFold(scheme, "http") {
		return "", "", false
	}
	if i := strings.IndexAny(host, "/?#{"); i >= 0 {
		host, rest = host[:i], host[i:]
	}
	return LowerASCII(strings.TrimSuffix(strings.TrimSuffix(host, ":443"), ":80")), rest, true
}

// DomainCovers reports whether the links of domain can apply to requests for other, which is a
// host or another domain.
func DomainCovers(domain, other string) bool {
	parent, wild := strings.CutPrefix(domain, "*")
	return domain == other || wild && strings.HasSuffix(other, parent)
}
