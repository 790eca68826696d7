package link

import (
	"fmt"
	"slices"
	"strings"

	"turnout/internal/ascii"
	"turnout/internal/strictjson"
	"turnout/raftstore/policy"
)

// Maximum lengths of the lists in [Settings].
const (
	MaxAllowedSchemes = 32
	MaxAllowedHosts   = 1000
)

// Settings holds the cluster-wide settings. [DomainSettings] can override some of them.
type Settings struct {
	DefaultTarget      *string  `json:"default_target"` // target for paths that match no link; nil means 404
	DefaultStatus      int      `json:"default_status"` // status of redirects to DefaultTarget
	Case               Case     `json:"case"`
	SlugFrom           SlugFrom `json:"slug_from"`
	Prefetch           Prefetch `json:"prefetch"`
	AllowedSchemes     []string `json:"allowed_schemes"`      // lower case; always includes http and https
	AllowedTargetHosts []string `json:"allowed_target_hosts"` // hosts or "*.suffix" patterns; empty allows all

	// PublicURL is the address at which visitors open links, such as "https://go.example.com". It is
	// used only to show addresses to users. It is omitted when unset because older versions reject it.
	PublicURL string `json:"public_url,omitempty"`

	// StatementTimeZone is the IANA time zone in which the months of partners' statements begin. It is omitted
	// for UTC, because older versions reject it.
	StatementTimeZone string `json:"statement_time_zone,omitempty"`

	Conversions *Conversions  `json:"conversions,omitempty"` // nil means defaults; see ConversionSettings
	Fraud       *policy.Fraud `json:"fraud,omitempty"`       // nil means defaults; see FraudPolicy
	ACME        *ACME         `json:"acme,omitempty"`        // nil means defaults; see ACMESettings

	SSO   *SSO   `json:"sso,omitempty"`   // nil turns single sign-on off
	GeoIP *GeoIP `json:"geoip,omitempty"` // nil means that no database is downloaded

	// CheckTargets is the interval at which the leader checks that targets respond, such as "24h".
	// Nil turns the checks off. PrivateNetworks lists the non-public networks that target checks
	// and outgoing postbacks may connect to. Both are omitted when unset because older versions
	// reject them.
	CheckTargets    *string  `json:"check_targets,omitempty"`
	PrivateNetworks []string `json:"private_networks,omitempty"`

	// HistoryDays is the number of days for which changes are kept. Nil means the default. It is
	// omitted when unset because older versions reject it.
	HistoryDays *int `json:"history_days,omitempty"`

	// CopyClicks specifies whether each node's click data has a copy on another node. Nil means
	// true. It is omitted when unset because older versions reject it.
	CopyClicks *bool `json:"copy_clicks,omitempty"`

	Alerts *Alerts `json:"alerts,omitempty"` // nil means defaults; see AlertSettings

	// PartnerPageHost is the host name on which the visitors' ports serve the partners' own page instead
	// of links. It is omitted when empty because older versions reject it.
	PartnerPageHost string `json:"partner_page_host,omitempty"`

	// PublicConsole and PublicPartnerPage make the visitors' ports serve those pages below PublicURL. They
	// are omitted when false because older versions reject them.
	PublicConsole     bool `json:"public_console,omitempty"`
	PublicPartnerPage bool `json:"public_partner_page,omitempty"`

	// ProgramName and ProgramPaymentTerms are the partner program's name and a sentence about when it pays,
	// which the partner page shows. They are omitted when empty because older versions reject them.
	ProgramName         string `json:"program_name,omitempty"`
	ProgramPaymentTerms string `json:"program_payment_terms,omitempty"`
}

// CopiesClicks reports whether each node's click data should have a copy on another node.
func (s *Settings) CopiesClicks() bool { return s.CopyClicks == nil || *s.CopyClicks }

// MaxHistoryDays is the maximum value of [Settings.HistoryDays].
const MaxHistoryDays = 3650

// HistoryDaysOr returns s.HistoryDays, or fallback if that is nil.
func (s *Settings) HistoryDaysOr(fallback int) int {
	if s.HistoryDays == nil {
		return fallback
	}
	return *s.HistoryDays
}

// DefaultSettings returns the settings of a new cluster.
func DefaultSettings() Settings {
	return Settings{DefaultStatus: 302, AllowedSchemes: []string{"http", "https"}, AllowedTargetHosts: []string{}}
}

// DomainSettings overrides the cluster's settings for one domain. A nil field inherits the
// cluster's value. If DefaultTarget is nil, the lookup falls back to a less specific domain, such
// as "*".
type DomainSettings struct {
	DefaultTarget *string   `json:"default_target"`
	DefaultStatus *int      `json:"default_status"`
	Case          *Case     `json:"case"`
	SlugFrom      *SlugFrom `json:"slug_from"`
	Prefetch      *Prefetch `json:"prefetch"`

	// OwnLinksOnly hides the links of less specific domains, such as "*". It is omitted when unset
	// because older versions reject it.
	OwnLinksOnly *bool `json:"own_links_only,omitempty"`

	// Files holds the text files that the domain serves, indexed by path without the leading slash.
	// A path must be "robots.txt" or start with ".well-known/". A host also serves the files of
	// less specific domains.
	Files map[string]string `json:"files,omitempty"`

	HTTPS *HTTPS `json:"https,omitempty"` // whether to order certificates; nil means off
	HTTP  *HTTP  `json:"http,omitempty"`  // handling of plain HTTP; nil means redirect
	// HSTSMaxAge is the max-age of the Strict-Transport-Security header, in seconds. If it is nil,
	// the header is omitted.
	HSTSMaxAge *int `json:"hsts_max_age,omitempty"`
}

// Canonicalize converts s to canonical form: hosts are in punycode, lists have no duplicates, and
// the schemes include http and https. The error is a *[FieldError].
func (s *Settings) Canonicalize() error {
	if err := s.checkLengths(); err != nil {
		return err
	}
	schemes := []string{"http", "https"}
	for _, name := range s.AllowedSchemes {
		if !slices.Contains(schemes, name) {
			schemes = append(schemes, name)
		}
	}
	hosts := make([]string, 0, len(s.AllowedTargetHosts))
	for _, h := range s.AllowedTargetHosts {
		name, err := CanonicalHost(h)
		if err != nil {
			return strictjson.InField("allowed_target_hosts", err)
		}
		if !slices.Contains(hosts, name) {
			hosts = append(hosts, name)
		}
	}
	s.AllowedSchemes, s.AllowedTargetHosts = schemes, hosts
	s.ProgramName, s.ProgramPaymentTerms = strings.TrimSpace(s.ProgramName), strings.TrimSpace(s.ProgramPaymentTerms)
	if err := s.canonicalizePublicURL(); err != nil {
		return err
	}
	if err := s.canonicalizeNetworks(); err != nil {
		return err
	}
	if err := s.canonicalizePartnerPage(); err != nil {
		return err
	}
	if s.ACME = s.ACME.canonical(); s.ACME != nil {
		if err := s.ACME.validate(); err != nil {
			return err
		}
	}
	return s.Conversions.canonicalize()
}

// Validate checks settings that are in canonical form. The error is a *[FieldError].
func (s *Settings) Validate() error {
	if err := s.checkLengths(); err != nil {
		return err
	}
	if err := checkEnum("case", s.Case, caseNames); err != nil {
		return err
	}
	if err := checkEnum("slug_from", s.SlugFrom, slugFromNames); err != nil {
		return err
	}
	if err := checkEnum("prefetch", s.Prefetch, prefetchNames); err != nil {
		return err
	}
	if err := strictjson.InField("allowed_schemes", checkSchemes(s.AllowedSchemes)); err != nil {
		return err
	}
	if err := strictjson.InField("allowed_target_hosts", checkAllowedHosts(s.AllowedTargetHosts)); err != nil {
		return err
	}
	if err := s.checkPublicURL(); err != nil {
		return err
	}
	if _, err := s.StatementZone(); err != nil {
		return err
	}
	if err := s.Conversions.validate(); err != nil {
		return err
	}
	if err := strictjson.InField("sso", s.SSO.validate()); err != nil {
		return err
	}
	if err := strictjson.InField("geoip", s.GeoIP.validate()); err != nil {
		return err
	}
	if err := s.checkFraud(); err != nil {
		return err
	}
	if err := s.checkTargetChecks(); err != nil {
		return err
	}
	if err := s.ACME.validate(); err != nil {
		return err
	}
	if err := s.Alerts.validate(); err != nil {
		return err
	}
	if err := s.checkPublicPages(); err != nil {
		return err
	}
	if err := s.checkPartnerPage(); err != nil {
		return err
	}
	if err := s.checkProgram(); err != nil {
		return err
	}
	if days := s.HistoryDaysOr(0); days < 0 || days > MaxHistoryDays {
		return strictjson.Errorf("history_days", "is %d; it must be 0 to %d, 0 for none", days, MaxHistoryDays)
	}
	return checkDefault(s.DefaultTarget, s.DefaultStatus, s)
}

// Validate checks a domain's settings under the cluster's settings s. The error is a *[FieldError].
func (d *DomainSettings) Validate(s *Settings) error {
	if d.Case != nil {
		if err := checkEnum("case", *d.Case, caseNames); err != nil {
			return err
		}
	}
	if d.SlugFrom != nil {
		if err := checkEnum("slug_from", *d.SlugFrom, slugFromNames); err != nil {
			return err
		}
	}
	if d.Prefetch != nil {
		if err := checkEnum("prefetch", *d.Prefetch, prefetchNames); err != nil {
			return err
		}
	}
	if err := checkFiles(d.Files); err != nil {
		return err
	}
	if err := d.checkHTTPS(); err != nil {
		return err
	}
	status := 302
	if d.DefaultStatus != nil {
		status = *d.DefaultStatus
	}
	return checkDefault(d.DefaultTarget, status, s)
}

func checkDefault(target *string, status int, s *Settings) error {
	if err := checkStatus("default_status", status); err != nil {
		return err
	}
	if target == nil {
		return nil
	}
	return strictjson.InField("default_target", checkTarget(*target, true, macroScope{}, s))
}

func (s *Settings) checkLengths() error {
	if n := len(s.AllowedSchemes); n > MaxAllowedSchemes {
		return tooManyEntries("allowed_schemes", n, MaxAllowedSchemes)
	}
	if n := len(s.AllowedTargetHosts); n > MaxAllowedHosts {
		return tooManyEntries("allowed_target_hosts", n, MaxAllowedHosts)
	}
	return nil
}

func checkSchemes(schemes []string) error {
	for _, name := range schemes {
		if !ascii.IsScheme(name) || name != strings.ToLower(name) {
			return fmt.Errorf("%s is not the lower-case name of a scheme, such as \"myapp\"", quote(name))
		}
		switch name {
		case "javascript", "data", "vbscript", "file", "blob", "about", "filesystem", "view-source":
			return fmt.Errorf("%q can never be allowed: such URLs run code or show content instead of leading to a host", name)
		}
	}
	return nil
}

func checkAllowedHosts(hosts []string) error {
	for _, h := range hosts {
		if h == AnyDomain {
			return fmt.Errorf("%q is not a host; leave the list empty to allow every host", h)
		}
		name, err := CanonicalHost(h)
		if err != nil {
			return err
		}
		if name != h {
			return fmt.Errorf("%s is not in canonical form; write %s", quote(h), quote(name))
		}
	}
	return nil
}

// schemes returns the allowed target schemes. s may be nil.
func (s *Settings) schemes() []string {
	if s == nil || len(s.AllowedSchemes) == 0 {
		return []string{"http", "https"}
	}
	return s.AllowedSchemes
}

// settingsAllowing returns settings that allow the scheme and host of target.
func settingsAllowing(target string) *Settings {
	scheme, _, _ := strings.Cut(target, ":")
	return &Settings{AllowedSchemes: []string{strings.ToLower(scheme)}}
}

func (s *Settings) allowsScheme(name string) bool {
	return name == "http" || name == "https" || slices.Contains(s.schemes(), name)
}

func (s *Settings) allowsHost(host string) bool {
	if s == nil || len(s.AllowedTargetHosts) == 0 {
		return true
	}
	for _, allowed := range s.AllowedTargetHosts {
		if suffix, ok := strings.CutPrefix(allowed, "*"); ok {
			if strings.HasSuffix(host, suffix) {
				return true
			}
		} else if host == allowed {
			return true
		}
	}
	return false
}
