package entry

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"turnout/internal/advice"
	"turnout/raftstore/link"
)

// Options configures how a file is read or written. Options that the format doesn't support must be
// zero. A file written with some Options reads back with the same Options.
type Options struct {
	Defaults

	// FileName is the name of the file without its directory, or empty if it is unknown. It helps
	// to detect the format.
	FileName string

	// Replaces specifies that the file replaces all links under Prefix. Its slugs must already
	// include the prefix.
	Replaces bool

	// Strict specifies that entries for pages, such as a rewrite in a _redirects file, are rejected
	// instead of skipped with a notice.
	Strict bool

	// Columns maps link field names to the column names used in a CSV or XLSX file. It overrides
	// the built-in aliases.
	Columns map[string]string

	// SkipColumns names the columns of a CSV or XLSX file that are not read, even if their names
	// match a field.
	SkipColumns []string

	// Absent specifies what happens to the fields of a stored link that the file doesn't mention:
	// "keep" preserves them, and "reset" restores their defaults. If empty, it is "keep" for XLSX
	// and for detected formats, and "reset" otherwise.
	Absent string

	// Query is the query mode for entries that don't specify one. The default is drop, which
	// corresponds to nginx's return directive, while append corresponds to its rewrite directive.
	// Query applies to the formats nginx-map, haproxy-map, workers-kv and sink. Only workers-kv and
	// sink allow the mode override.
	Query link.QueryMode

	// Source is the part of the request that keys are compared with.
	//
	// For nginx-map it is "$uri" (the default), "$request_uri", "$host$uri" or "$host", and must
	// agree with the map block if the file has one. For haproxy-map it is "path", "base" (host and
	// path) or "host", and by default it is inferred from each key.
	Source string

	// Map selects the map to import if an nginx-map file has several. It is the name of the map's
	// variable, with or without the "$".
	Map string

	// AsUsed applies when an nginx map is flattened. If it is set, Status and Query are taken from
	// the directive that uses the map. Otherwise the directive is checked against them.
	AsUsed bool

	// Scheme is the original server's scheme, "http" or "https". It replaces variables such as
	// $scheme, and completes targets that are only a path. If it is empty, such targets are
	// rejected.
	Scheme string

	// Include opens the files that an nginx-map file includes. If it is nil, include directives are
	// rejected.
	Include Includer

	// DefaultTarget, if non-nil, is written as the default entry of an nginx-map file.
	DefaultTarget *string

	// Type is the match method of an haproxy-map file: "str" (the default), "beg" or "reg".
	Type string

	// KeyPrefix is removed from the keys of a workers-kv file when reading, and added when writing.
	// Keys without it are skipped.
	KeyPrefix string

	// Value locates the target in a workers-kv value: "url" (the default) for the whole value, or
	// "json:FIELD" for a string field of a JSON object.
	Value string

	// AsOf is the time at which a workers-kv file is uploaded to the service. When reading,
	// expiration_ttl counts from it, and entries with a TTL are rejected if it is zero. When
	// writing, expirations must be at least a minute after it, and zero means now.
	AsOf time.Time

	// LastSegment specifies that the Cloudflare Worker that serves a workers-kv file looks up only
	// the last path segment. The import then sets slug_from=last_segment on the domain.
	LastSegment bool

	// Fold specifies that the original system lower-cases the path before the lookup. The domain
	// becomes case-insensitive, and keys with upper-case letters are rejected because they could
	// never match. If Fold is false, the domain becomes case-sensitive. It applies to workers-kv
	// and haproxy-map.
	Fold bool

	// DropLabels omits tags and notes when writing a foreign format. Otherwise a link is rejected
	// if it has tags or a note that the format can't represent.
	DropLabels bool

	// DropRevisions omits the fields revision, created_at and updated_at when writing. Foreign
	// formats never have them.
	DropRevisions bool

	// Spool creates temporary files for the formats that can't be decoded in one pass, xlsx and
	// nginx.
	Spool func() (Spool, error)

	// Validate checks a link against the cluster's settings. It lets a reader find the faulty entry
	// among several that form one link. If it is nil, the default settings apply.
	Validate func(*link.Link) error

	// Stored returns the stored link with the given key, or nil if there is none. Like Validate, it lets a
	// reader blame a single entry. It may be nil.
	Stored func(link.Key) (*link.Link, error)

	// Serves reports whether the cluster's settings name a host as one of its own. It may be nil.
	Serves func(host string) bool

	// Detected is set by the Reader if it detected the format. Callers must leave it false.
	Detected bool
}

// Defaults holds values for the fields that an entry doesn't specify.
type Defaults struct {
	Domain string // empty means link.AnyDomain
	// Prefix is prepended to slugs. In Turnout's own formats, a slug that already starts with the
	// prefix is unchanged, and regex links are rejected. In formats whose keys are whole paths, the
	// prefix is not prepended. Instead, only keys that start with it are imported.
	Prefix string
	Status int // 0 means the format's usual status
}

// An Includer provides the files that a configuration includes.
type Includer interface {
	// Glob returns the names of the files that match pattern, in the order in which to read them.
	// If pattern has no wildcards, the file must exist. Otherwise its directory must exist.
	Glob(pattern string) ([]string, error)

	// Open opens a file whose name Glob returned.
	Open(name string) (io.ReadCloser, error)
}

// DefaultStatus returns o.Status, or 302 if that is zero.
func (o *Options) DefaultStatus() int { return cmp.Or(o.Status, 302) }

// DefaultDomain returns o.Domain, or [link.AnyDomain] if that is empty.
func (o *Options) DefaultDomain() string { return cmp.Or(o.Domain, link.AnyDomain) }

// Explicit records which fields an entry set itself. A decoded link doesn't show this, because it
// has defaults for the missing fields.
type Explicit struct {
	Domain, Status bool
	LiteralSlug    bool // the slug must not be passed through CleanSlug
	ShortLink      bool // the slug is a short link, whose host may be that of a shortening service
	Located        bool // LocateLink has been called
}

// Complete finishes a link that was read from one of Turnout's own formats. It applies the
// defaults, cleans up the slug, adds the prefix and canonicalizes the link. It also sets the item's
// Slug, and adds a notice to t for each change that the user may not expect. If the item needs a
// KeepStored function, the caller must set it first.
func (o *Options) Complete(it *Item, explicit Explicit, t *Text, line int) error {
	l := it.Link
	if !explicit.Status && o.Status != 0 {
		l.Status = o.Status
	}
	if l.Status == 410 { // a disabled link responds with 410
		l.Enabled, l.Status = false, 302
	}
	if !explicit.Located {
		if err := o.LocateLink(l, explicit, t, line); err != nil {
			return err
		}
	}
	if p := o.Prefix; p != "" && l.Slug != "" && !o.Replaces {
		switch {
		case l.Match == link.Regex:
			return &link.FieldError{Field: "slug", Problem: fmt.Sprintf("a regex link can't be put under the prefix %q", p)}
		case strings.HasPrefix(l.Slug, p):
			t.Note(line, l.Slug, "slugs that already start with %s didn't get it again", p)
		default:
			l.Slug = p + strings.TrimPrefix(l.Slug, link.RootSlug)
		}
	}
	if err := checkNoPlaceholder(l); err != nil && !explicit.LiteralSlug {
		return err
	}
	if strings.HasPrefix(l.Target, "/") && !strings.HasPrefix(l.Target, "//") {
		target, err := o.AbsoluteTarget(l.Target, SingleHost(l.Domain))
		if err != nil {
			return err
		}
		l.Target = target
	}
	original := *l
	if err := l.Canonicalize(); err != nil {
		return err
	}
	it.Slug = l.Slug
	NoteRepairs(t, line, l, &original)
	if it.KeepStored == nil || l.Repairs(&original) == nil {
		return nil
	}
	// Canonicalize may have escaped braces in a target, because macros are on. If the link later
	// inherits macros=false from the stored link, it needs the unescaped target instead.
	literal, keep := original, it.KeepStored
	literal.Macros = false
	if literal.Canonicalize() == nil && l.Repairs(&literal) != nil {
		it.KeepStored = func(l, stored *link.Link) {
			keep(l, stored)
			if !l.Macros {
				*l = literal
				keep(l, stored)
			}
		}
	}
	return nil
}

// LocateLink is the step of [Options.Complete] that sets the domain of l and cleans up its slug.
func (o *Options) LocateLink(l *link.Link, explicit Explicit, t *Text, line int) error {
	if !explicit.Domain && o.Domain != "" {
		l.Domain = o.Domain
	}
	if !explicit.LiteralSlug {
		before := l.Slug
		if !explicit.Domain && o.Domain != "" && useRelatedHost(l, explicit) {
			t.Note(line, Clip(before), "addresses on other hosts of the site became links on those hosts, not on %s", o.Domain)
		}
		if err := CleanSlug(l, explicit.Domain || o.Domain != ""); err != nil {
			return err
		}
		if before != l.Slug {
			t.Note(line, l.Slug, "slugs were cleaned up: spaces, host, percent-encoding and leading slash removed")
		}
	}
	return nil
}

// checkNoPlaceholder returns an error if l was written for a system in which ":name" stands for a
// part of the path. As a link, it would only match that text itself.
func checkNoPlaceholder(l *link.Link) error {
	if l.Match == link.Regex || !strings.ContainsAny(l.Slug, ":*") {
		return nil
	}
	for segment := range strings.SplitSeq(l.Slug, "/") {
		name := strings.TrimRight(segment, "*+")
		if segment == "*" {
			name = ":splat"
		}
		if len(name) > 1 && name[0] == ':' && strings.Contains(l.Target, name) {
			return &link.FieldError{Field: "slug", Problem: fmt.Sprintf("%s is another system's placeholder; write a prefix such as blog/* with {+path} in the target, "+
				"or import that system's own file", Clip(name))}
		}
	}
	return nil
}

// AbsoluteTarget turns a target that is only a path into a URL, using o.Scheme and host. If host is
// empty, the import's domain is used. It fails if the scheme or host is unknown. Other targets are
// returned unchanged.
func (o *Options) AbsoluteTarget(target, host string) (string, error) {
	if !strings.HasPrefix(target, "/") {
		return target, nil
	}
	if host == "" {
		host = SingleHost(o.DefaultDomain())
	}
	if host == "" || o.Scheme == "" {
		return "", advice.Newf("the target %q is only a path; set the old server's address, as in domain=go.example.com and scheme=https, or write the full URL", Clip(target)).
			WithSummary("the destination %q is only a path, and needs the address of its site", Clip(target)).Offer(advice.Ask("scheme"))
	}
	return o.Scheme + "://" + host + target, nil
}

// CheckPrefix returns an error if slug doesn't start with o.Prefix. If fold is set, the comparison
// ignores case.
func (o *Options) CheckPrefix(slug string, fold bool) error {
	inside := strings.HasPrefix(slug, o.Prefix)
	if fold {
		inside = len(slug) >= len(o.Prefix) && strings.EqualFold(slug[:len(o.Prefix)], o.Prefix)
	}
	if !inside {
		return fmt.Errorf("/%s is outside the prefix %s", Clip(slug), o.Prefix)
	}
	return nil
}

// CheckRegexPrefix returns an error unless the regex slug provably matches only paths under
// o.Prefix.
func (o *Options) CheckRegexPrefix(slug string) error {
	if (link.Key{Match: link.Regex, Slug: slug}).Within(o.Prefix) {
		return nil
	}
	anchor := "^/" + regexp.QuoteMeta(o.Prefix)
	if strings.HasPrefix(slug, "(?i)") {
		return fmt.Errorf("the expression could match paths outside the prefix %s, at least in upper case; "+
			"ignore case only after it, as in %s(?i)", o.Prefix, anchor)
	}
	return fmt.Errorf("the expression could match paths outside the prefix %s; start it with %s", o.Prefix, anchor)
}
