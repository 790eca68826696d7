package link

import (
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"turnout/internal/ascii"
	"turnout/internal/excerpt"
	"turnout/internal/strictjson"
)

// MaxMaxAge is the maximum max_age in seconds, which is one year.
const MaxMaxAge = 31536000

var (
	statuses         = []int{301, 302, 303, 307, 308}
	referrerPolicies = []string{
		"no-referrer", "no-referrer-when-downgrade", "origin", "origin-when-cross-origin",
		"same-origin", "strict-origin", "strict-origin-when-cross-origin", "unsafe-url",
	}
)

// Canonicalize converts l to canonical form. It applies [CanonicalHost] to the domain (empty means
// [AnyDomain]), infers a prefix match from a slug that ends in "/*", converts times to UTC and
// whole microseconds, removes duplicate tags, and repairs the targets (see [Link.Repairs]).
//
// Canonicalize never writes through l's pointers and slices, so l may be a shallow copy of a shared
// link. The error is a *[FieldError].
func (l *Link) Canonicalize() error {
	if err := l.canonicalizeKey(); err != nil {
		return err
	}
	l.StartsAt, l.ExpiresAt = canonicalTimePtr(l.StartsAt), canonicalTimePtr(l.ExpiresAt)
	l.CreatedAt, l.UpdatedAt = canonicalTime(l.CreatedAt), canonicalTime(l.UpdatedAt)
	l.Tags = canonicalTags(l.Tags)
	if err := l.canonicalizeRouting(); err != nil {
		return err
	}
	l.repairTargets()
	return nil
}

func (l *Link) canonicalizeKey() error {
	if l.Domain == "" {
		l.Domain = AnyDomain
	}
	host, err := CanonicalHost(l.Domain)
	if err != nil {
		return strictjson.InField("domain", err)
	}
	l.Domain = host
	if l.Match == Exact && strings.HasSuffix(l.Slug, prefixMark) {
		l.Match = Prefix
	}
	return nil
}

func canonicalTime(t time.Time) time.Time {
	if t.IsZero() {
		return time.Time{}
	}
	return t.UTC().Truncate(time.Microsecond)
}

func canonicalTimePtr(t *time.Time) *time.Time {
	if t == nil {
		return nil
	}
	c := canonicalTime(*t)
	return &c
}

// canonicalTags returns tags without duplicates, in their original order.
func canonicalTags(tags []string) []string {
	out := make([]string, 0, min(len(tags), MaxTags+1))
	for _, t := range tags {
		if len(out) > MaxTags {
			break // There are already too many tags, so Validate will fail anyway.
		}
		if !slices.Contains(out, t) {
			out = append(out, t)
		}
	}
	return out
}

// Validate checks a canonical link against the cluster's settings. If s is nil, it uses
// [DefaultSettings]. The error is a *[FieldError].
func (l *Link) Validate(s *Settings) error { return l.ValidateUpdate(nil, s) }

// ValidateUpdate is like [Link.Validate] for a link that replaces old, which may be nil. Unchanged
// targets are not checked against the allowed schemes and hosts in s. This way, a link can still be
// disabled after those lists have been restricted.
func (l *Link) ValidateUpdate(old *Link, s *Settings) error {
	if host, err := CanonicalHost(l.Domain); err != nil {
		return strictjson.InField("domain", err)
	} else if host != l.Domain {
		return strictjson.Errorf("domain", "%s is not in canonical form; write %s", quote(l.Domain), quote(host))
	}
	if err := checkEnum("match", l.Match, matchNames); err != nil {
		return err
	}
	if err := checkExplicitMatch(l); err != nil {
		return err
	}
	if err := checkSlug(l.Slug, l.Match); err != nil {
		return strictjson.InField("slug", err)
	}
	if err := l.checkRouting(); err != nil {
		return err
	}
	if err := l.checkTargets(old, s); err != nil {
		return err
	}
	if err := l.checkResponse(); err != nil {
		return err
	}
	if err := l.checkTimes(); err != nil {
		return err
	}
	return l.checkLabels()
}

// checkTargets validates every URL that l can redirect to.
func (l *Link) checkTargets(old *Link, s *Settings) error {
	sc, err := l.macroScope()
	if err != nil {
		return err
	}
	if l.ExpiredTarget != nil && l.ExpiresAt == nil {
		return strictjson.Errorf("expired_target", "is set, but the link never expires; set expires_at too")
	}
	if old == nil && l.hasOneTarget() && l.Target != "" { // fast path for large imports
		return strictjson.InField("target", checkTarget(l.Target, l.Macros, sc, s))
	}
	var existing []fieldTargetURL
	if old != nil {
		canonical := *old // an earlier version may have stored unrepaired targets
		if err := canonical.Canonicalize(); err != nil {
			return err
		}
		existing = canonical.targets()
	}
	for _, t := range l.targets() {
		if t.field == "target" && t.url == "" && (!l.Enabled || l.RulesOnly()) {
			continue
		}
		settings := s
		if slices.ContainsFunc(existing, t.sameAs) {
			settings = settingsAllowing(t.url)
		}
		if err := checkTarget(t.url, l.Macros, sc, settings); err != nil {
			return strictjson.InField(t.field, err)
		}
	}
	return nil
}

// macroScope returns the link-specific macros that are available to the targets of l.
func (l *Link) macroScope() (macroScope, error) {
	sc := macroScope{path: l.Match == Prefix}
	if l.Match == Regex {
		re, err := CompileRegex(l.Slug)
		if err != nil {
			return sc, strictjson.InField("slug", err)
		}
		sc.groups = re.SubexpNames()[1:]
	}
	return sc, nil
}

// RulesOnly reports whether l redirects only the requests that match one of its rules. That is the
// case if it is enabled and has rules but no Target.
func (l *Link) RulesOnly() bool { return l.Enabled && l.Target == "" && len(l.Rules) > 0 }

// checkResponse validates the priority and the fields that affect the response, other than the
// target.
func (l *Link) checkResponse() error {
	if err := checkStatus("status", l.Status); err != nil {
		return err
	}
	if err := checkEnum("query", l.Query, queryNames); err != nil {
		return err
	}
	if l.Priority != 0 && l.Match != Regex {
		return strictjson.Errorf("priority", "is %d, but only regex links have an order; leave it out", l.Priority)
	}
	if l.Priority < math.MinInt32 || l.Priority > math.MaxInt32 {
		return strictjson.Errorf("priority", "%d is not between %d and %d", l.Priority, math.MinInt32, math.MaxInt32)
	}
	if p := l.ReferrerPolicy; p != nil && !slices.Contains(referrerPolicies, *p) {
		return strictjson.Errorf("referrer_policy", "%s is not one of %s", quote(*p), strings.Join(referrerPolicies, ", "))
	}
	if l.MaxAge == nil {
		return nil
	}
	if *l.MaxAge < 0 || *l.MaxAge > MaxMaxAge {
		return strictjson.Errorf("max_age", "is %d; it must be 0 to %d seconds", *l.MaxAge, MaxMaxAge)
	}
	if l.Status != 301 && l.Status != 308 {
		return strictjson.Errorf("max_age", "is set, but only the statuses 301 and 308 are cached; the status is %d", l.Status)
	}
	return nil
}

func (l *Link) checkTimes() error {
	if err := checkYear("starts_at", l.StartsAt); err != nil {
		return err
	}
	if err := checkYear("expires_at", l.ExpiresAt); err != nil {
		return err
	}
	if !l.CreatedAt.IsZero() { // zero until the store sets it
		if err := checkYear("created_at", &l.CreatedAt); err != nil {
			return err
		}
	}
	if l.StartsAt != nil && l.ExpiresAt != nil && !l.StartsAt.Before(*l.ExpiresAt) {
		return strictjson.Errorf("expires_at", "%s is not after the start, %s",
			l.ExpiresAt.Format(time.RFC3339), l.StartsAt.Format(time.RFC3339))
	}
	return nil
}

// checkYear limits t to the years that all formats and indexes can represent. t may be nil.
func checkYear(field string, t *time.Time) error {
	if t == nil {
		return nil
	}
	if y := t.UTC().Year(); y < 1970 || y > 9999 {
		return strictjson.Errorf(field, "is in the year %d; it must be 1970 to 9999", y)
	}
	return nil
}

func (l *Link) checkLabels() error {
	if len(l.Tags) > MaxTags {
		return strictjson.Errorf("tags", "has more than %d entries", MaxTags)
	}
	for _, t := range l.Tags {
		if t == "" || len(t) > MaxTag || !utf8.ValidString(t) || ascii.IndexControl(t) >= 0 {
			return strictjson.Errorf("tags", "%s is not a tag: 1 to %d bytes of UTF-8 without control bytes", quote(t), MaxTag)
		}
	}
	if len(l.Note) > MaxNote {
		return strictjson.Errorf("note", "is %d bytes long; at most %d are allowed", len(l.Note), MaxNote)
	}
	if !utf8.ValidString(l.Note) {
		return strictjson.Errorf("note", "is not valid UTF-8")
	}
	return nil
}

func checkStatus(field string, status int) error {
	if !slices.Contains(statuses, status) {
		return strictjson.Errorf(field, "is %d; it must be 301, 302, 303, 307 or 308", status)
	}
	return nil
}

func checkEnum[T ~uint8](field string, v T, names []string) error {
	if int(v) >= len(names) {
		return strictjson.Errorf(field, "%s is not one of %q", enumName(names, uint8(v)), names)
	}
	return nil
}

// A FieldError describes an invalid field of a link or of the settings.
type FieldError = strictjson.FieldError

// quote quotes a value for an error message, shortening it if necessary.
func quote(s string) string { return excerpt.Quote(s, 120) }

func tooManyEntries(field string, n, limit int) error {
	return strictjson.Errorf(field, "has %d entries; at most %d are allowed", n, limit)
}
