// Package address parses the elements that sink URLs have in common: lists of hosts, query
// parameters, and TLS settings.
//
// Parsing never connects or opens a file. Errors never include a value that may be secret. They
// name the parameter and describe the valid values instead.
package address

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/clicklog/sink/sinkerr"
	"turnout/internal/ascii"
	"turnout/internal/units"
)

// An Address is a URL whose authority may list several hosts.
type Address struct {
	*url.URL // Host is the first element of Hosts
	// Hosts lists the hosts as written in the URL, in the form HOST or HOST:PORT. It is empty if
	// the URL has no host.
	Hosts []string
}

// errMalformed replaces the errors of url.Parse, which quote the URL including its password.
var errMalformed = errors.New("not a URL; special characters in a user name, password or path must be percent-encoded")

// Parse parses a URL of the form
// SCHEME://[USER[:PASSWORD]@]HOST[:PORT][,HOST[:PORT]…][/PATH][?QUERY]. After the hosts, an
// unescaped "@" is only allowed in the value of a parameter.
func Parse(raw string) (Address, error) {
	scheme, rest, ok := strings.Cut(raw, "://")
	if !ok {
		u, err := url.Parse(raw)
		if err != nil {
			return Address{}, errMalformed
		}
		return Address{URL: u}, nil
	}
	if !ascii.IsScheme(scheme) {
		return Address{}, errMalformed
	}
	end := strings.IndexAny(rest, "/?#")
	if end < 0 {
		end = len(rest)
	}
	at := strings.LastIndexByte(rest[:end], '@') + 1
	hosts := strings.Split(rest[at:end], ",")
	for _, h := range hosts {
		u, err := url.Parse("any://" + h)
		colons := strings.Count(h, ":") > 1 && h[0] != '['
		if err != nil || u.Host != h || colons || h == "" && len(hosts) > 1 {
			return Address{}, errMalformed
		}
	}
	if hosts[0] != "" && hasStrayAt(rest[end:]) {
		return Address{}, errMalformed
	}
	u, err := url.Parse(scheme + "://" + rest[:at] + hosts[0] + rest[end:])
	if err != nil || u.Host != hosts[0] {
		return Address{}, errMalformed
	}
	a := Address{URL: u, Hosts: hosts}
	if hosts[0] == "" {
		a.Hosts = nil
	}
	return a, nil
}

// hasStrayAt reports whether tail, the text after the authority, has an "@" outside of a parameter
// value. Such an "@" probably ends a password that contains an unescaped "/", "?" or "#". Accepting
// the URL would expose that password as a host or path.
func hasStrayAt(tail string) bool {
	tail, fragment, _ := strings.Cut(tail, "#")
	path, query, _ := strings.Cut(tail, "?")
	stray := strings.Contains(path+fragment, "@")
	for part := range strings.SplitSeq(query, "&") {
		name, _, _ := strings.Cut(part, "=")
		stray = stray || strings.Contains(name, "@")
	}
	return stray
}

// Targets returns the hosts in the form HOST:PORT, using defaultPort where a host has no port. It
// returns an error if there are no hosts or a host is invalid.
func (a Address) Targets(defaultPort int) ([]string, error) {
	if len(a.Hosts) == 0 {
		return nil, errors.New("want a host")
	}
	var targets []string
	for _, h := range a.Hosts {
		u := url.URL{Host: h}
		port := u.Port()
		if port == "" {
			port = strconv.Itoa(defaultPort)
		}
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 || u.Hostname() == "" {
			return nil, fmt.Errorf("host %q: want HOST or HOST:PORT", h)
		}
		targets = append(targets, net.JoinHostPort(u.Hostname(), port))
	}
	return targets, nil
}

// Redacted returns the URL with the user name and password replaced by "***".
func (a Address) Redacted() string {
	text := strings.ToLower(a.Scheme) + "://"
	if a.User != nil {
		text += "***@"
	}
	text += strings.Join(a.Hosts, ",") + a.EscapedPath()
	if a.RawQuery != "" {
		text += "?" + a.RawQuery
	}
	return text
}

// ParseParams calls the parser for each query parameter with the parameter's value. It returns an
// error if a parameter is unknown, repeated or invalid.
func (a Address) ParseParams(parsers map[string]func(value string) error) error {
	seen := map[string]bool{}
	for part := range strings.SplitSeq(a.RawQuery, "&") {
		if part == "" {
			continue
		}
		name, raw, _ := strings.Cut(part, "=")
		value, err := url.QueryUnescape(raw)
		if err != nil {
			return fmt.Errorf("parameter %q is not percent-encoded", name)
		}
		read, ok := parsers[name]
		switch {
		case !ok:
			return fmt.Errorf("unknown parameter %q, want %s", name, joinOr(slices.Sorted(maps.Keys(parsers))))
		case seen[name]:
			return fmt.Errorf("%s is given twice, want one", name)
		}
		seen[name] = true
		if err := read(value); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// Text returns a parameter parser that stores any non-empty value in *to.
func Text(to *string) func(string) error {
	return func(value string) error {
		if value == "" {
			return errors.New("empty, want a value")
		}
		*to = value
		return nil
	}
}

// Choice returns a parameter parser that stores the value in *to if it is one of words.
func Choice(to *string, words ...string) func(string) error {
	return func(value string) error {
		if !slices.Contains(words, value) {
			return fmt.Errorf("%q, want %s", value, joinOr(words))
		}
		*to = value
		return nil
	}
}

// onOff returns a parameter parser that accepts "on" and "off".
func onOff(to *bool) func(string) error {
	return func(value string) error {
		var word string
		if err := Choice(&word, "on", "off")(value); err != nil {
			return err
		}
		*to = word == "on"
		return nil
	}
}

// Duration returns a parameter parser that stores a duration of at least minimum in *to.
func Duration(to *time.Duration, minimum time.Duration) func(string) error {
	return func(value string) error {
		d, err := units.ParseDuration(value)
		if err != nil || d < minimum {
			return fmt.Errorf("%q, want a duration such as 30s, at least %v", value, minimum)
		}
		*to = d
		return nil
	}
}

// Size returns a parameter parser that stores a size from minimum to maximum bytes in *to. See
// [units.ParseSize] for the syntax.
func Size(to *int64, minimum, maximum int64) func(string) error {
	return func(value string) error {
		n, err := units.ParseSize(value)
		if err == nil && (n < minimum || n > maximum) {
			err = fmt.Errorf("%q, want %d to %d bytes", value, minimum, maximum)
		}
		if err == nil {
			*to = n
		}
		return err
	}
}

// joinOr joins words in the form "a, b or c".
func joinOr(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	last := len(words) - 1
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// Redact returns err with the user name and password in its message replaced by "***", in case the
// destination echoed them. It also replaces their percent-encoded forms. Values shorter than four
// bytes are left alone, because replacing them would garble the message.
func (a Address) Redact(err error) error {
	if err == nil || a.User == nil {
		return err
	}
	password, _ := a.User.Password()
	text := err.Error()
	for _, secret := range []string{password, a.User.Username()} {
		for _, form := range []string{secret, url.QueryEscape(secret), url.PathEscape(secret)} {
			if len(form) >= 4 {
				text = strings.ReplaceAll(text, form, "***")
			}
		}
	}
	if text == err.Error() {
		return err
	}
	return &redactedError{err, text}
}

// Classify prepares err to be returned from a sink's Send method. It redacts the credentials in
// err. If fault is true or err is a TLS fault (see [IsTLSFault]), it also marks err with
// [sinkerr.Fault].
func (a Address) Classify(err error, fault bool) error {
	fault = fault || IsTLSFault(err)
	err = a.Redact(err)
	if fault {
		return sinkerr.Fault(err)
	}
	return err
}

// A redactedError wraps an error and replaces its message with a redacted version.
type redactedError struct {
	error
	text string
}

func (h *redactedError) Error() string { return h.text }
func (h *redactedError) Unwrap() error { return h.error }
