package link

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"turnout/internal/ascii"
)

// checkTarget validates a target. For a valid target, net/url and browsers agree on the scheme and
// host, and no macro can change either.
func checkTarget(target string, macros bool, sc macroScope, s *Settings) error {
	if target == "" {
		return errors.New("is missing; it must be an absolute URL")
	}
	if len(target) > MaxTarget {
		return fmt.Errorf("is %d bytes long; at most %d are allowed", len(target), MaxTarget)
	}
	if err := checkTargetURL(target, macros, sc, s); err != nil {
		return fmt.Errorf("%s %w", quote(target), err)
	}
	return nil
}

func checkTargetURL(target string, macros bool, sc macroScope, s *Settings) error {
	if err := checkTargetBytes(target); err != nil {
		return err
	}
	var parts []segment
	plain, macroAt := target, -1
	if !isLiteral(target, macros) {
		var err error
		if parts, err = parseTemplate(target, macros, sc); err != nil {
			return err
		}
		plain, macroAt = substituteMacros(parts)
	}
	u, err := parseTargetURL(plain)
	if err != nil {
		return err
	}
	if macroAt >= 0 && macroAt < u.originEnd {
		return fmt.Errorf("has a macro in its scheme or host; macros are only allowed after %s", u.macroBoundary())
	}
	if u.scheme == "intent" && slices.ContainsFunc(parts, func(p segment) bool { return p.raw }) {
		return errors.New("has a raw macro, which could change the scheme inside an intent; leave out the +")
	}
	if err := u.check(s); err != nil {
		return err
	}
	return u.checkParsed()
}

func checkTargetBytes(target string) error {
	if !utf8.ValidString(target) {
		return errors.New("is not valid UTF-8")
	}
	for i := range len(target) {
		switch c := target[i]; {
		case c < 0x20 || c == 0x7f:
			return fmt.Errorf("has the control byte 0x%02x", c)
		case c == ' ':
			return errors.New("has a space; write %20, or leave it out of the host")
		case c == '\\':
			return errors.New("has a backslash; write / or %5C")
		}
	}
	return nil
}

// substituteMacros returns the target with each macro replaced by "x". It also returns the offset
// of the first macro, or -1 if there is none. The letter x is not a URL delimiter or a hex digit,
// so it doesn't change the URL's structure.
func substituteMacros(parts []segment) (plain string, macroAt int) {
	var b strings.Builder
	macroAt = -1
	for _, p := range parts {
		if p.op == opLiteral {
			b.WriteString(p.text)
			continue
		}
		if macroAt < 0 {
			macroAt = b.Len()
		}
		b.WriteByte('x')
	}
	return b.String(), macroAt
}

// A targetURL is a target split into the components that validation needs.
type targetURL struct {
	raw          string
	scheme       string // lower case
	hasAuthority bool   // whether "//" follows the scheme
	authority    string
	originEnd    int // offset in raw before which macros are not allowed
}

func parseTargetURL(plain string) (targetURL, error) {
	u := targetURL{raw: plain}
	scheme, rest, ok := strings.Cut(plain, ":")
	if !ok || !ascii.IsScheme(scheme) {
		return u, errors.New("is not absolute; begin with a scheme, as in https://example.com/")
	}
	u.scheme = strings.ToLower(scheme)
	start, stops := len(scheme)+1, "?#"
	if strings.HasPrefix(rest, "//") {
		u.hasAuthority = true
		start, stops = start+2, "/?#"
	}
	u.originEnd = len(plain)
	if i := strings.IndexAny(plain[start:], stops); i >= 0 {
		u.originEnd = start + i
	}
	if u.hasAuthority {
		u.authority = plain[start:u.originEnd]
	}
	return u, nil
}

// macroBoundary describes where macros are allowed, for an error message. If the URL has no
// authority, macros must be in the query or fragment, because a macro in the path could expand to
// an authority.
func (u *targetURL) macroBoundary() string {
	if u.hasAuthority {
		return `the first "/", "?" or "#" after the host`
	}
	return `the first "?" or "#"`
}

func (u *targetURL) check(s *Settings) error {
	if !s.allowsScheme(u.scheme) {
		if port := u.raw[len(u.scheme)+1:]; LooksLikeHost(u.scheme) && port != "" && ascii.IsDigits(port[:1]) {
			return fmt.Errorf("has no scheme; write %s", quote("https://"+u.raw))
		}
		return fmt.Errorf("has the scheme %q; the allowed schemes are %s", u.scheme, strings.Join(s.schemes(), ", "))
	}
	if !isWebScheme(u.scheme) {
		return u.checkApp()
	}
	if u.authority == "" {
		return fmt.Errorf("has no host; write %s://example.com/", u.scheme)
	}
	host, err := checkAuthority(u.authority)
	if err != nil {
		return err
	}
	if err := checkWebHost(host, u.authority); err != nil {
		return err
	}
	if !s.allowsHost(host) {
		return fmt.Errorf("has the host %q, which is not among the allowed domains; an admin can add it in the settings (allowed_target_hosts)", host)
	}
	return nil
}

// checkApp validates a URL with an application's scheme. Such a URL needs no host.
func (u *targetURL) checkApp() error {
	if strings.TrimPrefix(u.raw[len(u.scheme)+1:], "//") == "" {
		return errors.New("has nothing after its scheme")
	}
	if u.authority == "" {
		return nil
	}
	_, err := checkAuthority(u.authority)
	return err
}

// checkAuthority validates the host and port, and returns the canonical host.
func checkAuthority(authority string) (string, error) {
	if strings.Contains(authority, "@") {
		return "", fmt.Errorf("has a user or password in %s; leave out what is before the @", quote(authority))
	}
	host := authority
	port := ""
	hasPort := false
	if i := strings.LastIndexByte(authority, ':'); i > strings.LastIndexByte(authority, ']') {
		host = authority[:i]
		port = authority[i+1:]
		hasPort = true
	}
	if hasPort {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || !ascii.IsDigits(port) {
			return "", fmt.Errorf("has the port %s; it must be 1 to 65535", quote(port))
		}
	}
	if strings.HasPrefix(host, "[") {
		v6, ok := parseIPv6(host)
		if !ok {
			return "", fmt.Errorf("has the host %s, which is not an IPv6 address in brackets", quote(host))
		}
		return v6, nil
	}
	if host == "" {
		return "", fmt.Errorf("has no host in %s", quote(authority))
	}
	return checkTargetName(host)
}

// checkWebHost rejects IP address notations that clients interpret differently.
func checkWebHost(host, authority string) error {
	if err := checkNumeric(host); err != nil {
		return fmt.Errorf("has a bad host: %w", err)
	}
	if isIP(host) && strings.HasPrefix(authority, host+".") {
		return fmt.Errorf("has the host %s; leave out the final dot", quote(host+"."))
	}
	return nil
}

// checkTargetName validates a target's host name and returns its canonical form.
func checkTargetName(host string) (string, error) {
	name, err := asciiName(strings.TrimSuffix(host, ".")) // a trailing dot only marks the name as fully qualified
	if err != nil {
		return "", fmt.Errorf("has a bad host: %w", err)
	}
	if !ascii.Is(host) || !strings.EqualFold(name, strings.TrimSuffix(host, ".")) {
		return "", fmt.Errorf("has the host %s; write its ASCII form %s", quote(host), quote(name))
	}
	if err := checkName(name); err != nil {
		return "", fmt.Errorf("has a bad host: %w", err)
	}
	return name, nil
}

// checkParsed verifies that net/url parses the same scheme and host as parseTargetURL.
func (u *targetURL) checkParsed() error {
	if u.isSimple() {
		return nil
	}
	p, err := url.Parse(u.raw)
	if err != nil {
		return errors.New("is not a URL; a % that isn't part of a %XX must be written %25")
	}
	if p.Scheme != u.scheme || p.Host != u.authority || p.User != nil {
		return errors.New("is read in different ways by different programs")
	}
	return nil
}

// isSimple reports whether net/url is certain to agree with parseTargetURL, so that parsing again
// can be skipped. That is the case if the URL has no percent sign and its authority has only
// lower-case letters, digits, dots and hyphens.
func (u *targetURL) isSimple() bool {
	if u.authority == "" || strings.Contains(u.raw, "%") {
		return false
	}
	for i := range len(u.authority) {
		if c := u.authority[i]; !('a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '.' || c == '-') {
			return false
		}
	}
	return true
}

// isWebScheme reports whether s is a scheme for which browsers parse the host as a domain name or
// IP address. For other schemes, they treat the host as an opaque string.
func isWebScheme(s string) bool {
	switch s {
	case "http", "https", "ftp", "ws", "wss":
		return true
	}
	return false
}
