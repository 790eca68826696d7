package link

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"turnout/internal/ascii"
	"turnout/internal/strictjson"
)

// Limits of [SSO].
const (
	MaxSSOGrants        = 100
	MaxSessionHours     = 30 * 24
	defaultSessionHours = 12

	maxSettingText = 1000 // length of a URL, a name or a secret, in bytes
)

// ScopeManage is the scope of the role Manager. Unlike the other scopes, it needs a command level, because earlier
// versions don't know it.
const ScopeManage = "manage"

// SSOScopes lists the scopes that an [SSOGrant] can contain.
var SSOScopes = []string{"admin", ScopeManage, "links:write", "links:read", "clicks:read", "reports:read"}

// SSO configures sign-in to the console through an OpenID Connect provider.
type SSO struct {
	Issuer       string `json:"issuer"`
	ClientID     string `json:"client_id"`
	ClientSecret string `json:"client_secret"` // encrypted once stored; see EncryptedSecret
	// ConsoleURL is the address at which people open the console. A node can't derive it, because it
	// may be behind a load balancer.
	ConsoleURL string `json:"console_url"`

	Label        string   `json:"label,omitempty"`        // name of the provider on the sign-in button
	GroupsClaim  string   `json:"groups_claim"`           // claim that lists a person's groups
	ExtraScopes  []string `json:"extra_scopes,omitempty"` // additional OAuth scopes to request
	SessionHours int      `json:"session_hours"`

	// Grants determines who may sign in. A person has the scopes of all grants that match.
	Grants []SSOGrant `json:"grants"`
}

// An SSOGrant gives scopes to the members of a group, to the owner of a verified email address, or to
// the owners of all verified addresses in a domain. Exactly one of Group, Email and EmailDomain is set.
type SSOGrant struct {
	Group       string   `json:"group,omitempty"`
	Email       string   `json:"email,omitempty"` // see CanonicalEmail
	EmailDomain string   `json:"email_domain,omitempty"`
	Scopes      []string `json:"scopes"`
}

// decodeSSO decodes, canonicalizes and validates the sso setting. It must be validated this early,
// because an encrypted secret can no longer be checked.
func decodeSSO(v value, s *SSO) error {
	s.SessionHours = defaultSessionHours
	err := decoder.Object(v, "sso", func(key string, v value) (known bool, err error) {
		switch key {
		case "issuer":
			err = decodeTrimmed(v, &s.Issuer)
		case "client_id":
			err = decodeTrimmed(v, &s.ClientID)
		case "client_secret":
			err = decodeTrimmed(v, &s.ClientSecret)
		case "console_url":
			err = decodeTrimmed(v, &s.ConsoleURL)
		case "label":
			err = decodeTrimmed(v, &s.Label)
		case "groups_claim":
			err = decodeTrimmed(v, &s.GroupsClaim)
		case "extra_scopes":
			err = v.DecodeStrings(&s.ExtraScopes)
		case "session_hours":
			err = v.DecodeInt(&s.SessionHours)
		case "grants":
			s.Grants, err = strictjson.List(v, "grants", decodeSSOGrant)
		default:
			return false, nil
		}
		return true, err
	})
	if err != nil {
		return err
	}
	s.Issuer = strings.TrimSuffix(s.Issuer, "/.well-known/openid-configuration")
	s.ConsoleURL = strings.TrimRight(s.ConsoleURL, "/#")
	s.GroupsClaim = cmp.Or(s.GroupsClaim, "groups")
	if s.Grants == nil {
		s.Grants = []SSOGrant{}
	}
	return s.validate()
}

func decodeSSOGrant(v value, g *SSOGrant) error {
	err := decoder.Object(v, "a grant", func(key string, v value) (known bool, err error) {
		switch key {
		case "group":
			err = decodeTrimmed(v, &g.Group)
		case "email":
			err = decodeTrimmed(v, &g.Email)
		case "email_domain":
			err = decodeTrimmed(v, &g.EmailDomain)
		case "scopes":
			err = v.DecodeStrings(&g.Scopes)
		default:
			return false, nil
		}
		return true, err
	})
	if email, _ := CanonicalEmail(g.Email); email != "" {
		g.Email = email
	}
	if err == nil && g.EmailDomain != "" {
		g.EmailDomain, err = CanonicalHost(strings.TrimPrefix(g.EmailDomain, "@"))
		err = strictjson.InField("email_domain", err)
	}
	return err
}

// CanonicalEmail returns the form in which email addresses are compared, and its domain. Both are empty
// if text is not an address.
func CanonicalEmail(text string) (email, domain string) {
	at := strings.LastIndexByte(text, '@')
	domain, err := CanonicalHost(text[at+1:])
	if at <= 0 || err != nil || domain == "" {
		return "", ""
	}
	// Unicode's case folding would equate different mailboxes, such as those with "k" and a Kelvin sign.
	return ascii.ToLower(text[:at]) + "@" + domain, domain
}

// decodeTrimmed decodes a string and removes the white space that often surrounds pasted values.
func decodeTrimmed(v value, dst *string) error {
	err := v.DecodeString(dst)
	*dst = strings.TrimSpace(*dst)
	return err
}

func (s *SSO) validate() error {
	if s == nil {
		return nil
	}
	if _, ok := parseSecureURL(s.Issuer); !ok {
		return strictjson.Errorf("issuer", "%s is not the https URL of an OpenID Connect issuer, such as https://accounts.google.com", quote(s.Issuer))
	}
	if s.ClientID == "" || len(s.ClientID) > maxSettingText {
		return strictjson.Errorf("client_id", "is empty or longer than %d bytes; the provider shows it when you register the application", maxSettingText)
	}
	if !validSecret(s.ClientSecret) {
		return strictjson.Errorf("client_secret", "is empty or longer than %d bytes; the provider shows it with the client ID", maxSettingText)
	}
	if u, ok := parseSecureURL(s.ConsoleURL); !ok || u.Path != "" && u.Path != ConsolePath {
		return strictjson.Errorf("console_url", "%s is not the https URL of the console, such as https://go.example.com/_/console or, without a path, https://go.example.com:8443", quote(s.ConsoleURL))
	}
	if len(s.Label) > 64 {
		return strictjson.Errorf("label", "has %d bytes; at most 64 are allowed", len(s.Label))
	}
	if len(s.GroupsClaim) > maxSettingText {
		return strictjson.Errorf("groups_claim", "has %d bytes; at most %d are allowed", len(s.GroupsClaim), maxSettingText)
	}
	if len(s.ExtraScopes) > 20 {
		return tooManyEntries("extra_scopes", len(s.ExtraScopes), 20)
	}
	for _, scope := range s.ExtraScopes {
		if scope == "" || len(scope) > maxSettingText || strings.ContainsFunc(scope, unicode.IsSpace) {
			return strictjson.Errorf("extra_scopes", "%s is not the name of one OAuth scope, such as \"groups\"", quote(scope))
		}
	}
	if s.SessionHours < 1 || s.SessionHours > MaxSessionHours {
		return strictjson.Errorf("session_hours", "is %d; it must be 1 to %d", s.SessionHours, MaxSessionHours)
	}
	if len(s.Grants) > MaxSSOGrants {
		return tooManyEntries("grants", len(s.Grants), MaxSSOGrants)
	}
	for i, g := range s.Grants {
		if err := g.validate(); err != nil {
			return strictjson.InField(fmt.Sprintf("grants[%d]", i), err)
		}
	}
	return nil
}

func (g *SSOGrant) validate() error {
	email, _ := CanonicalEmail(g.Email)
	switch {
	case len(slices.DeleteFunc([]string{g.Group, g.Email, g.EmailDomain}, func(s string) bool { return s == "" })) != 1:
		return strictjson.Errorf("group", "a grant needs exactly one of group, email and email_domain")
	case g.Email != email || len(email) > maxSettingText || strings.ContainsAny(email, "*,;<> "):
		return strictjson.Errorf("email", "%s is not one email address, such as ann@example.com", quote(g.Email))
	case len(g.Group) > maxSettingText:
		return strictjson.Errorf("group", "has %d bytes; at most %d are allowed", len(g.Group), maxSettingText)
	case strings.Contains(g.EmailDomain, "*"):
		return strictjson.Errorf("email_domain", "%s is a pattern; name each domain, such as example.com", quote(g.EmailDomain))
	case len(g.Scopes) == 0 || len(g.Scopes) > len(SSOScopes):
		return strictjson.Errorf("scopes", "has %d entries; want one or more of %s", len(g.Scopes), strings.Join(SSOScopes, ", "))
	}
	for _, scope := range g.Scopes {
		if !slices.Contains(SSOScopes, scope) {
			return strictjson.Errorf("scopes", "%s is not one of %s", quote(scope), strings.Join(SSOScopes, ", "))
		}
	}
	return nil
}

// parseBaseURL parses an http or https URL that has no credentials, query or fragment.
func parseBaseURL(text string) (u *url.URL, ok bool) {
	u, err := url.Parse(text)
	return u, err == nil && len(text) <= maxSettingText && (u.Scheme == "https" || u.Scheme == "http") &&
		u.Hostname() != "" && u.User == nil && !strings.ContainsAny(text, "?#")
}

// parseSecureURL is like parseBaseURL, but also requires [IsSecureURL].
func parseSecureURL(text string) (u *url.URL, ok bool) {
	u, ok = parseBaseURL(text)
	return u, ok && IsSecureURL(u)
}

// IsSecureURL reports whether secrets may be sent to u, because it uses https or stays on this
// machine.
func IsSecureURL(u *url.URL) bool {
	return u.Scheme == "https" || u.Scheme == "http" && isLoopback(u.Hostname())
}

// validSecret reports whether secret has a valid length, either in plain text or encrypted.
func validSecret(secret string) bool {
	if strings.HasPrefix(secret, EncryptedSecret) {
		return len(secret) <= 2*maxSettingText
	}
	return secret != "" && len(secret) <= maxSettingText
}
