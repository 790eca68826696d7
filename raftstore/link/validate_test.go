package link

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func ptr[T any](v T) *T { return &v }

// plainLink returns a minimal valid link.
func plainLink() *Link {
	l := New()
	l.Slug, l.Target = "go/x", "https://example.com/"
	return l
}

// fullLink returns a valid link that sets nearly all the optional fields of version 1.
func fullLink() *Link {
	return &Link{
		Domain: "*.example.com", Slug: `^/p/(?P<id>\d+)$`, Match: Regex, Priority: -7,
		Target: "https://store.example/{id}?c={click_id}", Macros: true, Status: 301, Enabled: false,
		StartsAt:      ptr(time.Date(2026, 11, 27, 0, 0, 0, 1000, time.UTC)),
		ExpiresAt:     ptr(time.Date(9999, 12, 31, 23, 59, 59, 999999000, time.UTC)),
		ExpiredTarget: ptr("https://store.example/over/{1}"),
		Query:         QueryOverride, ReferrerPolicy: ptr("no-referrer"), MaxAge: ptr(0), Sticky: true,
		Tags: []string{"ä", "influencer"}, Note: "line one\nline two",
		CreatedAt: time.Date(2026, 11, 20, 6, 5, 39, 123456000, time.UTC),
		UpdatedAt: time.Date(2026, 11, 21, 6, 5, 39, 0, time.UTC),
		Revision:  1 << 40, Number: 77,
	}
}

func TestCanonicalize(t *testing.T) {
	cet := time.FixedZone("CET", 3600)
	starts := time.Date(2026, 11, 27, 1, 0, 0, 123456789, cet)
	given := []string{"b", "a", "b", "a"}
	l := plainLink()
	l.Domain, l.Slug, l.StartsAt, l.Tags = "München.DE", "shop/*", &starts, given
	if err := l.Canonicalize(); err != nil {
		t.Fatal(err)
	}
	if want := (Key{"xn--mnchen-3ya.de", Prefix, "shop/*"}); l.Key() != want {
		t.Errorf("key %v, want %v", l.Key(), want)
	}
	if want := time.Date(2026, 11, 27, 0, 0, 0, 123456000, time.UTC); *l.StartsAt != want {
		t.Errorf("starts_at %v, want %v", l.StartsAt, want)
	}
	if !slices.Equal(l.Tags, []string{"b", "a"}) {
		t.Errorf("tags %q", l.Tags)
	}
	if starts.Location() != cet || !slices.Equal(given, []string{"b", "a", "b", "a"}) {
		t.Error("wrote through what the caller still holds")
	}
	once := *l
	if err := l.Canonicalize(); err != nil || !l.Same(&once) {
		t.Errorf("not stable: %+v, %v", l, err)
	}
	if err := l.Validate(nil); err != nil {
		t.Error(err)
	}

	bare := &Link{Slug: "x"}
	if err := bare.Canonicalize(); err != nil || bare.Domain != AnyDomain || bare.Tags == nil {
		t.Errorf("%+v, %v", bare, err)
	}
	for i := range 1000 {
		l.Tags = append(l.Tags, strings.Repeat("t", i))
	}
	if err := l.Canonicalize(); err != nil || l.Validate(nil) == nil {
		t.Errorf("%d tags: %v", len(l.Tags), err)
	}
	l.Domain = "a b"
	var fe *FieldError
	if err := l.Canonicalize(); !errors.As(err, &fe) || fe.Field != "domain" {
		t.Errorf("got %v", err)
	}
}

func TestValidateAccepts(t *testing.T) {
	for _, l := range []*Link{plainLink(), fullLink()} {
		if err := l.Validate(nil); err != nil {
			t.Error(err)
		}
	}
}

func TestOptionalTarget(t *testing.T) {
	l := plainLink()
	l.Target, l.Enabled = "", false
	if err := l.Validate(nil); err != nil {
		t.Error(err)
	}
	l.Rules, l.Enabled = []Rule{{Target: "https://example.com/"}}, true
	if err := l.Validate(nil); err != nil {
		t.Errorf("for those alone whom a rule names: %v", err)
	}
	l.Rules = nil
	if l.Validate(nil) == nil {
		t.Error("a link that leads nowhere can be enabled")
	}
}

func TestValidateRefuses(t *testing.T) {
	early, late := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	manyTags := make([]string, MaxTags+1)
	for i := range manyTags {
		manyTags[i] = strings.Repeat("t", i+1)
	}
	for _, c := range []struct {
		change func(l *Link)
		want   string
	}{
		{func(l *Link) { l.Domain = "" }, "domain: is empty"},
		{func(l *Link) { l.Domain = "Example.com" }, `domain: "Example.com" is not in canonical form; write "example.com"`},
		{func(l *Link) { l.Slug = "" }, "slug: is missing"},
		{func(l *Link) { l.Slug = "_/x" }, `slug: "_/x" begins with "_/"`},
		{func(l *Link) { l.Slug = "x/*" }, `match: is "exact", but`},
		{func(l *Link) { l.Match = 3 }, "match: unknown(3) is not one of"},
		{func(l *Link) { l.Match = Prefix }, `slug: "go/x" does not end in "/*"`},
		{func(l *Link) { l.Match, l.Slug = Regex, "(" }, "slug: "},
		{func(l *Link) { l.Target = "" }, "target: is missing"},
		{func(l *Link) { l.Target = "javascript:alert(1)" }, `target: "javascript:alert(1)" has the scheme`},
		{func(l *Link) { l.Target += "{path}" }, "target: "},
		{func(l *Link) { l.Match, l.Slug = Regex, "x"; l.Target += "{1}" }, "only 0 groups"},
		{func(l *Link) { l.Status = 0 }, "status: is 0; it must be 301, 302, 303, 307 or 308"},
		{func(l *Link) { l.Status = 304 }, "status: is 304"},
		{func(l *Link) { l.Query = 9 }, "query: unknown(9)"},
		{func(l *Link) { l.Priority = 1 }, "priority: is 1, but only regex"},
		{func(l *Link) { l.Match, l.Slug, l.Priority = Regex, "x", 1<<31 }, "priority: 2147483648 is not between"},
		{func(l *Link) { l.ExpiresAt = &late; l.ExpiredTarget = ptr("nope") }, `expired_target: "nope" is not absolute`},
		{func(l *Link) { l.ExpiredTarget = ptr("https://example.com/") }, "expired_target: is set, but the link never expires"},
		{func(l *Link) { l.StartsAt, l.ExpiresAt = &late, &early }, "expires_at: 2026-01-01T00:00:00Z is not after"},
		{func(l *Link) { l.StartsAt, l.ExpiresAt = &late, &late }, "expires_at: "},
		{func(l *Link) { l.StartsAt = new(time.Time) }, "starts_at: is in the year 1"},
		{func(l *Link) { l.ExpiresAt = ptr(time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)) }, "expires_at: is in the year 10000"},
		{func(l *Link) { l.CreatedAt = time.Unix(-1, 0) }, "created_at: is in the year 1969"},
		{func(l *Link) { l.ReferrerPolicy = ptr("") }, `referrer_policy: "" is not one of no-referrer, `},
		{func(l *Link) { l.MaxAge = ptr(60) }, "max_age: is set, but only the statuses 301 and 308"},
		{func(l *Link) { l.MaxAge, l.Status = ptr(-1), 301 }, "max_age: is -1; it must be 0 to 31536000"},
		{func(l *Link) { l.MaxAge, l.Status = ptr(MaxMaxAge+1), 308 }, "max_age: is 31536001"},
		{func(l *Link) { l.Tags = manyTags }, "tags: has more than 32"},
		{func(l *Link) { l.Tags = []string{"ok", ""} }, `tags: "" is not a tag`},
		{func(l *Link) { l.Tags = []string{strings.Repeat("t", MaxTag+1)} }, "tags: "},
		{func(l *Link) { l.Tags = []string{"a\nb"} }, `tags: "a\nb" is not a tag`},
		{func(l *Link) { l.Tags = []string{"\xff"} }, "tags: "},
		{func(l *Link) { l.Note = strings.Repeat("n", MaxNote+1) }, "note: is 4097 bytes long; at most 4096"},
		{func(l *Link) { l.Note = "\xff" }, "note: is not valid UTF-8"},
	} {
		l := plainLink()
		c.change(l)
		err := l.Validate(nil)
		var fe *FieldError
		if !errors.As(err, &fe) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want …%s…", err, c.want)
		}
	}
}

// Tightened settings apply only to targets that the old link didn't have.
func TestValidateUpdate(t *testing.T) {
	narrow := &Settings{AllowedTargetHosts: []string{"allowed.example"}}
	const web, app = "https://example.com/", "MyApp://open"
	tests := []struct {
		name              string
		target, expired   string
		before, beforeExp string // targets of the old link; empty if there is none
		field             string // the field that the error should name
	}{
		{"new", web, "", "", "", "target"},
		{"as before", web, "", web, "", ""},
		{"an app as before", app, "", app, "", ""},
		{"another path", web + "x", "", web, "", "target"},
		{"another app", "other://open", "", app, "", "target"},
		{"both as before", web, app, web, app, ""},
		{"new expired target", web, app, web, "", "expired_target"},
		{"other expired target", web, web, web, app, "expired_target"},
		{"changed places", app, web, web, app, "target"},
		{"allowed and as before", "https://allowed.example/", web, app, web, ""},
		{"no URL", "https://", "", "https://", "", "target"},
	}
	linkTo := func(target, expired string) *Link {
		l := plainLink()
		l.Target = target
		if expired != "" {
			l.ExpiresAt, l.ExpiredTarget = ptr(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)), &expired
		}
		return l
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var old *Link
			if tt.before != "" {
				old = linkTo(tt.before, tt.beforeExp)
			}
			err := linkTo(tt.target, tt.expired).ValidateUpdate(old, narrow)
			var fault *FieldError
			errors.As(err, &fault)
			if (fault == nil) != (tt.field == "") || fault != nil && fault.Field != tt.field {
				t.Errorf("got %v, want a fault of %q", err, tt.field)
			}
		})
	}
}

func TestSame(t *testing.T) {
	a, b := fullLink(), fullLink()
	b.CreatedAt, b.UpdatedAt, b.Revision, b.Number = time.Time{}, time.Time{}, 0, 0
	if !a.Same(b) || !b.Same(a) {
		t.Error("what the store sets makes a difference")
	}
	b.Tags, a.Tags = nil, []string{}
	if !a.Same(b) {
		t.Error("no tags differ from no tags")
	}
	for name, change := range map[string]func(l *Link){
		"domain":             func(l *Link) { l.Domain = "*" },
		"slug":               func(l *Link) { l.Slug = "x" },
		"match":              func(l *Link) { l.Match = Exact },
		"priority":           func(l *Link) { l.Priority++ },
		"target":             func(l *Link) { l.Target += "x" },
		"macros":             func(l *Link) { l.Macros = false },
		"status":             func(l *Link) { l.Status = 308 },
		"enabled":            func(l *Link) { l.Enabled = true },
		"starts_at":          func(l *Link) { l.StartsAt = ptr(l.StartsAt.Add(1)) },
		"no starts_at":       func(l *Link) { l.StartsAt = nil },
		"expires_at":         func(l *Link) { l.ExpiresAt = nil },
		"expired_target":     func(l *Link) { l.ExpiredTarget = ptr("x") },
		"no expired_target":  func(l *Link) { l.ExpiredTarget = nil },
		"query":              func(l *Link) { l.Query = QueryDrop },
		"referrer_policy":    func(l *Link) { l.ReferrerPolicy = ptr("origin") },
		"no referrer_policy": func(l *Link) { l.ReferrerPolicy = nil },
		"max_age":            func(l *Link) { l.MaxAge = ptr(1) },
		"no max_age":         func(l *Link) { l.MaxAge = nil },
		"tags":               func(l *Link) { l.Tags = []string{"influencer", "ä"} },
		"note":               func(l *Link) { l.Note = "" },
	} {
		a, b := fullLink(), fullLink()
		change(b)
		if a.Same(b) || b.Same(a) {
			t.Errorf("%s makes no difference", name)
		}
	}
}
