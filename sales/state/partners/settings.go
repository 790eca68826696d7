package partners

import (
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"turnout/internal/money"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/sales/state/commission"
	"turnout/sales/state/conversions"
)

// A Partner selects the conversions of an influencer or traffic source, and specifies its commission
// and the destination of its outgoing postbacks. A click must pass all of the filters Tags, Links and
// Params. A postback is sent only for the given Statuses.
type Partner struct {
	URL      string            `json:"url"`          // may contain [Macros]; empty for no postbacks
	Method   string            `json:"method"`       // GET, or POST to send the URL's query as a form
	Statuses []string          `json:"statuses"`     // conversion statuses to send
	Tags     []string          `json:"tags"`         // if not empty, the link must have one of these tags
	Links    []string          `json:"links"`        // if not empty, the link must have one of these slugs
	Params   map[string]string `json:"params"`       // parameters that the click must have
	Share    money.Amount      `json:"payout_share"` // the partner's percentage of the payout
	Secret   string            `json:"secret"`       // key for signing postbacks; empty for unsigned

	// These fields are omitted when empty, because older versions reject them.
	Coupons    []string          `json:"coupons,omitempty"` // codes that credit an order to the partner
	Commission *commission.Terms `json:"commission,omitempty"`
	Body       BodyTemplate      `json:"body,omitempty"`    // if not empty, is posted instead of the form
	Headers    map[string]string `json:"headers,omitempty"` // extra request headers, with encrypted values
	Person
}

// Limits on the number of partners and on their fields.
const (
	MaxPartners = 1000
	maxURL      = 2 << 10
	maxNames    = 100
	maxName     = 64
	maxParam    = 256

	secretPrefix = "whsec_"
)

// Default returns a Partner with the default value of each field.
func Default() Partner {
	return Partner{
		Method: "GET", Statuses: []string{conversions.Sale.String()}, Tags: []string{}, Links: []string{}, Params: map[string]string{}, Share: "100",
	}
}

// CheckName returns a *[link.FieldError] if name is not a valid partner name.
func CheckName(name string) error {
	if name == "" || len(name) > maxName || strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.") != "" {
		return fieldError("name", "%q is not 1 to %d letters, digits, dots, dashes and underscores", name, maxName)
	}
	return nil
}

func fieldError(field, format string, args ...any) error {
	return &link.FieldError{Field: field, Problem: fmt.Sprintf(format, args...)}
}

// Validate returns a *[link.FieldError] if p is invalid. It also normalizes Method, Share, Coupons,
// Commission and Person.
func (p *Partner) Validate() error {
	if _, err := ParseURL(p.URL); err != nil && p.URL != "" {
		return err
	}
	if p.URL == "" && !p.SelectsClicks() && len(p.Coupons) == 0 && p.Commission == nil {
		return fieldError("url", `"" is not absolute; want a URL to notify, or else tags, links, params or coupons that select the partner's sales`)
	}
	if p.Method = strings.ToUpper(p.Method); p.Method != "GET" && p.Method != "POST" {
		return fieldError("method", "%q is neither GET nor POST", p.Method)
	}
	if err := p.validateRequest(); err != nil {
		return err
	}
	if len(p.Statuses) == 0 {
		return fieldError("statuses", "is empty, so the partner would never be notified; want one or more of lead, sale and rejected")
	}
	for _, s := range p.Statuses {
		if _, err := conversions.ParseStatus(s); err != nil {
			return fieldError("statuses", "%q is not lead, sale or rejected", s)
		}
	}
	for field, names := range map[string][]string{"tags": p.Tags, "links": p.Links, "params": slices.Sorted(maps.Keys(p.Params))} {
		if len(names) > maxNames {
			return fieldError(field, "has %d entries, want at most %d", len(names), maxNames)
		}
		for _, name := range names {
			if name == "" || len(name) > 2*link.MaxSlug || len(p.Params[name]) > maxParam {
				return fieldError(field, "%.40q is empty or too long", name)
			}
		}
	}
	if err := p.validateCommission(); err != nil {
		return err
	}
	if err := p.Person.validate(); err != nil {
		return err
	}
	_, err := p.Key()
	return err
}

// Level returns the command level that is needed to store p.
func (p *Partner) Level() uint64 {
	if p.Person != (Person{}) {
		return module.LevelCredit
	}
	if p.URL == "" || len(p.Coupons) > 0 || p.Commission != nil || p.Body != "" || len(p.Headers) > 0 {
		return module.LevelLedger
	}
	return module.LevelHistory
}

// SelectsClicks reports whether any click can belong to p. A partner without filters gets all clicks,
// as a tracker would, but only if it has a URL and no coupons.
func (p *Partner) SelectsClicks() bool {
	return len(p.Tags)+len(p.Links)+len(p.Params) > 0 || p.URL != "" && len(p.Coupons) == 0
}

// MatchesLink reports whether p selects clicks, and l passes its Links and Tags filters.
func (p *Partner) MatchesLink(l *link.Link) bool {
	return p.SelectsClicks() && (len(p.Links) == 0 || slices.Contains(p.Links, l.Slug)) &&
		(len(p.Tags) == 0 || slices.ContainsFunc(p.Tags, func(tag string) bool { return slices.Contains(l.Tags, tag) }))
}

// Encrypted reports whether p.Secret is encrypted with the key that cluster members hold.
func (p *Partner) Encrypted() bool { return strings.HasPrefix(p.Secret, link.EncryptedSecret) }

// Key decodes p.Secret and returns the signing key. It returns nil if the secret is empty or
// encrypted, and an error if the secret is malformed.
func (p *Partner) Key() ([]byte, error) {
	if p.Secret == "" || p.Encrypted() && len(p.Secret) < 1000 {
		return nil, nil
	}
	text, ok := strings.CutPrefix(p.Secret, secretPrefix)
	key, err := base64.StdEncoding.DecodeString(text)
	if !ok || err != nil || len(key) < 24 || len(key) > 64 {
		return nil, fieldError("secret", "is not %s and 24 to 64 bytes in base64, as `echo %s$(openssl rand -base64 32)` prints", secretPrefix, secretPrefix)
	}
	return key, nil
}

// Macros lists the names that may appear in braces in a partner's URL and body. In addition, sub1 to
// sub20 and query.NAME expand to the parameters of the click.
var Macros = []string{
	"id", "click_id", "txid", "status", "payout", "currency", "seq", "timestamp", "seconds_since_click",
	"slug", "domain", "country", "variant", "verdict", "incomplete",
}

// A URL is a parsed partner URL. Its parts alternate between literal text and macro names.
type URL struct{ parts []string }

// ParseURL parses and validates a partner's URL. Macros are allowed only in the query. Any error is
// a *[link.FieldError].
func ParseURL(text string) (*URL, error) {
	bad := func(format string, args ...any) (*URL, error) { return nil, fieldError("url", format, args...) }
	if len(text) > maxURL {
		return bad("has %d bytes, want at most %d", len(text), maxURL)
	}
	u := &URL{}
	for rest := text; ; {
		literal, tail, more := strings.Cut(rest, "{")
		u.parts = append(u.parts, literal)
		if strings.Contains(literal, "}") {
			return bad("has a lone }; write %%7D for the character itself")
		}
		if !more {
			break
		}
		name, after, closed := strings.Cut(tail, "}")
		if !closed {
			return bad("has a lone {; write %%7B for the character itself")
		}
		if !slices.Contains(Macros, name) && Param(name) == "" {
			return bad("has the unknown macro {%.40s}; valid macros are %s, sub1 to sub20 and query.NAME", name, strings.Join(Macros, ", "))
		}
		u.parts, rest = append(u.parts, name), after
	}
	base, err := url.Parse(u.parts[0])
	switch {
	case err != nil || base.Scheme != "http" && base.Scheme != "https" || base.Host == "":
		return bad("%.100q is not absolute; want one like https://partner.example/postback?cid={sub1}", text)
	case base.User != nil:
		return bad("has a user name in it; put credentials in the query instead")
	case strings.Contains(text, "#"):
		return bad("has a #, and nothing after it would be sent; write %%23 for the character itself")
	case len(u.parts) > 1 && !strings.Contains(u.parts[0], "?"):
		return bad("has the macro {%s} before the ?; macros are only allowed in the query, where they can't change the destination", u.parts[1])
	}
	return u, nil
}

// Param returns the name of the click parameter that macro refers to, or "" if it is not a
// parameter macro.
func Param(macro string) string {
	if name, ok := strings.CutPrefix(macro, "query."); ok {
		return name
	}
	if n, ok := strings.CutPrefix(macro, "sub"); ok {
		for i := 1; i <= 20; i++ {
			if n == fmt.Sprint(i) {
				return macro
			}
		}
	}
	return ""
}

// Expand returns the URL with each macro replaced by value(macro). The values are escaped, so they
// cannot alter the structure of the query.
func (u *URL) Expand(value func(macro string) string) string {
	var b strings.Builder
	for i, part := range u.parts {
		if i%2 == 1 {
			part = strings.ReplaceAll(url.QueryEscape(value(part)), "+", "%20")
		}
		b.WriteString(part)
	}
	return b.String()
}
