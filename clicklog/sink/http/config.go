package http

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"turnout/clicklog/sink/address"
	"turnout/clicklog/sink/sinkerr"
)

// A config holds the settings from a sink's URL.
type config struct {
	target     string // request URL, without credentials or the sink's own parameters
	redacted   string // the URL without secrets
	user       *url.Userinfo
	bearerFile string
	compress   string
	timeout    time.Duration
	expect     expectation
	tls        address.TLS
	secrets    []string // values to redact from the collector's responses
}

// minTimeout is the smallest valid value of the timeout parameter.
const minTimeout = time.Millisecond

func parse(u *url.URL) (config, error) {
	secure := strings.EqualFold(u.Scheme, "https")
	c := config{compress: "gzip", timeout: 30 * time.Second, tls: address.TLS{On: secure}, user: u.User}
	if u.Hostname() == "" {
		return c, errors.New("want a host")
	}
	if _, err := (address.Address{Hosts: []string{u.Host}}).Targets(80); err != nil {
		return c, err
	}
	known := map[string]func(string) error{
		"compress":    address.Choice(&c.compress, "gzip", "zstd", "none"),
		"timeout":     address.Duration(&c.timeout, minTimeout),
		"bearer_file": address.Text(&c.bearerFile),
		"ca_file":     address.Text(&c.tls.CAFile),
		"cert_file":   address.Text(&c.tls.CertFile),
		"key_file":    address.Text(&c.tls.KeyFile),

		paramPrefix + "expect": c.expect.parse,
	}
	var forwarded, shown []string
	seen := map[string]bool{}
	for part := range strings.SplitSeq(u.RawQuery, "&") {
		name, raw, named := strings.Cut(part, "=")
		value, err := url.QueryUnescape(raw)
		if err != nil {
			return c, fmt.Errorf("parameter %q is not percent-encoded", name)
		}
		read, ours := known[name]
		switch {
		case part == "":
		case ours && seen[name]:
			return c, fmt.Errorf("%s is given twice, want one", name)
		case ours:
			seen[name] = true
			if err := read(value); err != nil {
				return c, fmt.Errorf("%s: %w", name, err)
			}
			shown = append(shown, part)
		case strings.HasPrefix(name, paramPrefix):
			return c, fmt.Errorf("unknown parameter %q, want %[2]sexpect or %[2]stype", name, paramPrefix)
		case !named: // A parameter without a value may be a token.
			forwarded, shown = append(forwarded, part), append(shown, "***")
			c.addSecrets(part)
		default:
			forwarded, shown = append(forwarded, part), append(shown, name+"=***")
			c.addSecrets(value, raw)
		}
	}
	err := c.finish(u, forwarded, shown)
	return c, err
}

// finish runs the checks that involve several parameters, and builds c.target and c.redacted.
func (c *config) finish(u *url.URL, forwarded, shown []string) error {
	if err := c.tls.Check(); err != nil {
		return err
	}
	switch {
	case c.tls.On && !strings.EqualFold(u.Scheme, "https"):
		return errors.New("a TLS file is set: want https instead of http")
	case c.user != nil && c.bearerFile != "":
		return errors.New("want either a user or bearer_file, not both")
	}
	if password, ok := c.user.Password(); ok {
		c.addSecrets(password, url.QueryEscape(password))
	}
	c.addSecrets(c.user.Username()) // Some collectors take a token as the user name.
	c.target = compose(u, forwarded, nil)
	c.redacted = compose(u, shown, c.user)
	return nil
}

// addSecrets adds values to c.secrets. It skips values shorter than four bytes, because redacting
// them would garble the surrounding text.
func (c *config) addSecrets(values ...string) {
	for _, v := range values {
		if len(v) >= 4 {
			c.secrets = append(c.secrets, v)
		}
	}
}

// compose returns u with the given query parameters and without credentials or fragment. If user is
// not nil, "***" takes the place of the credentials.
func compose(u *url.URL, query []string, user *url.Userinfo) string {
	plain := *u
	plain.User = nil
	plain.RawQuery = strings.Join(query, "&")
	plain.ForceQuery = false
	plain.Fragment = ""
	plain.RawFragment = ""
	text := plain.String()
	if user != nil {
		text = strings.Replace(text, "://", "://***@", 1)
	}
	return text
}

// paramPrefix is added to the names of sink parameters that could clash with a collector's own
// parameters.
const paramPrefix = "turnout."

// An expectation is an additional condition that a 2xx response must meet to count as a success. It
// guards against responses that don't come from the collector.
type expectation struct {
	status int    // required status, or 0 for any 2xx
	text   string // text that the body must contain, if not empty
}

// parse sets the expected status if value is a number, and the expected text otherwise.
func (e *expectation) parse(value string) error {
	code, err := strconv.Atoi(value)
	switch {
	case value == "":
		return errors.New("empty, want a status such as 202, or text that the response must contain")
	case err != nil:
		e.text = value
	case code/100 != 2:
		return fmt.Errorf("%q, want a status from 200 to 299, or text that the response must contain", value)
	default:
		e.status = code
	}
	return nil
}

// check returns an error if a 2xx response doesn't meet the expectation. If no text is expected, it
// also returns an error for an HTML page.
func (e *expectation) check(status int, body []byte) error {
	switch {
	case e.status != 0 && status != e.status:
		return fmt.Errorf("turnout.expect wants %d", e.status)
	case e.text != "" && !bytes.Contains(body, []byte(e.text)):
		return fmt.Errorf("turnout.expect wants %q", e.text)
	case e.text == "" && sinkerr.IsWebPage(body):
		return errors.New("got a web page, not a collector's response")
	}
	return nil
}
