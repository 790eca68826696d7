package link

import (
	"cmp"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"turnout/internal/strictjson"
)

// The public console and the partner page are at these paths of the public address. No link can have them.
const (
	ConsolePath     = "/_/console"
	PartnerPagePath = "/_/partner"
)

// ConsoleURL returns the address of the public console, or "" if it is off.
func (s *Settings) ConsoleURL() string {
	if !s.PublicConsole {
		return ""
	}
	return s.PublicURL + ConsolePath + "/"
}

// checkPublicPages checks that pages where people sign in are published only over HTTPS.
func (s *Settings) checkPublicPages() error {
	if (s.PublicConsole || s.PublicPartnerPage) && !strings.HasPrefix(s.PublicURL, "https://") {
		return strictjson.Errorf("public_url", "is %s, but publishing the console or the partner page needs an address such as https://go.example.com", quote(s.PublicURL))
	}
	return nil
}

// checkProgram checks the texts that the partner page shows about the program.
func (s *Settings) checkProgram() error {
	return cmp.Or(checkTextLine("program_name", s.ProgramName, 100), checkTextLine("program_payment_terms", s.ProgramPaymentTerms, 500))
}

// checkTextLine checks that the value of a field is one line of at most limit characters.
func checkTextLine(field, text string, limit int) error {
	if n := utf8.RuneCountInString(text); n > limit {
		return strictjson.Errorf(field, "has %d characters; want at most %d", n, limit)
	}
	if strings.ContainsFunc(text, unicode.IsControl) {
		return strictjson.Errorf(field, "%s has a line break or a control character; want one line of text", quote(text))
	}
	return nil
}

// canonicalizePartnerPage converts PartnerPageHost to canonical form. It also accepts a URL without a
// port or path, since that is what people copy.
func (s *Settings) canonicalizePartnerPage() error {
	text := strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(s.PartnerPageHost), "https://"), "/")
	if text == "" {
		s.PartnerPageHost = ""
		return nil
	}
	host, err := CanonicalHost(text)
	if err != nil {
		return s.badPartnerPage()
	}
	s.PartnerPageHost = host
	return nil
}

func (s *Settings) checkPartnerPage() error {
	if s.PartnerPageHost == "" {
		return nil
	}
	if host, err := CanonicalHost(s.PartnerPageHost); err != nil || host != s.PartnerPageHost || strings.HasPrefix(host, "*") || isIP(host) {
		return s.badPartnerPage()
	}
	if u, err := url.Parse(s.PublicURL); err == nil && u.Hostname() == s.PartnerPageHost {
		return strictjson.Errorf("partner_page_host", "%s is also the public address of the links, which would stop working; use a separate host name", quote(s.PartnerPageHost))
	}
	return nil
}

func (s *Settings) badPartnerPage() error {
	return strictjson.Errorf("partner_page_host", "%s is not a host name such as partners.example.com, without a port or path", quote(s.PartnerPageHost))
}
