package condition

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"turnout/internal/strictjson"
)

// A HostFunc returns the canonical form of a host, a wildcard such as "*.example.com", or "*". It
// returns an error if host is invalid.
type HostFunc func(host string) (string, error)

// Canonicalize converts c to canonical form. It normalizes each entry, removes duplicates, and sets
// empty lists and an empty Not to nil. It never writes through c's slices, maps and pointers. The
// error is a *[strictjson.FieldError].
func (c *Condition) Canonicalize(host HostFunc) error {
	for _, l := range c.lists(host) {
		if err := l.canonicalize(); err != nil {
			return err
		}
	}
	if len(c.ASN) > MaxList {
		return tooManyEntries("asn", len(c.ASN))
	}
	c.ASN = unique(c.ASN)
	var err error
	if c.Query, err = canonicalValueMap("query", c.Query, normalizeQueryName, normalizeQueryValue); err != nil {
		return err
	}
	if c.Header, err = canonicalValueMap("header", c.Header, normalizeHeaderName, normalizeHeaderValue); err != nil {
		return err
	}
	if w := c.Between; w != nil {
		c.Between = &Window{canonicalTime(w.From), canonicalTime(w.To)}
	}
	if c.Not == nil {
		return nil
	}
	if c.Not.Not != nil {
		return strictjson.Errorf("not.not", "is a double negation; remove both")
	}
	not := *c.Not
	if err := not.Canonicalize(host); err != nil {
		return strictjson.InField("not", err)
	}
	c.Not = &not
	if not.Empty() {
		c.Not = nil
	}
	return nil
}

// A listField describes a field of a Condition that is a list of strings.
type listField struct {
	name      string
	entries   *[]string
	normalize func(string) (string, error) // returns an entry's canonical form, or an error if it is invalid
}

// lists returns the fields of c that are lists of strings.
func (c *Condition) lists(host HostFunc) []listField {
	return []listField{
		{"country", &c.Country, Country},
		{"region", &c.Region, normalizeRegion},
		{"city", &c.City, normalizeText},
		{"device", &c.Device, enumNormalizer("a device", devices)},
		{"os", &c.OS, enumNormalizer("an operating system", systems)},
		{"browser", &c.Browser, enumNormalizer("a browser", browsers)},
		{"language", &c.Language, normalizeLanguage},
		{"cidr", &c.CIDR, normalizePrefix},
		{"referrer_host", &c.ReferrerHost, func(s string) (string, error) { return normalizeReferrer(s, host) }},
		{"weekday", &c.Weekday, normalizeWeekday},
		{"hours", &c.Hours, normalizeHours},
	}
}

func (l *listField) canonicalize() error {
	if len(*l.entries) > MaxList {
		return tooManyEntries(l.name, len(*l.entries))
	}
	out := make([]string, 0, len(*l.entries))
	for i, entry := range *l.entries {
		s, err := l.normalize(entry)
		if err != nil {
			return strictjson.InField(fmt.Sprintf("%s[%d]", l.name, i), err)
		}
		out = append(out, s)
	}
	*l.entries = unique(out)
	return nil
}

// validate checks that the list's entries are valid and in canonical form.
func (l *listField) validate() error {
	if len(*l.entries) > MaxList {
		return tooManyEntries(l.name, len(*l.entries))
	}
	for i, entry := range *l.entries {
		s, err := l.normalize(entry)
		if err == nil && s != entry {
			err = fmt.Errorf("%s is not in canonical form; write %s", quote(entry), quote(s))
		}
		if err != nil {
			return strictjson.InField(fmt.Sprintf("%s[%d]", l.name, i), err)
		}
	}
	return nil
}

func tooManyEntries(name string, n int) error {
	return strictjson.Errorf(name, "has %d entries; at most %d are allowed", n, MaxList)
}

// unique returns entries without duplicates, in their original order. It returns nil for an empty
// list.
func unique[T comparable](entries []T) []T {
	seen := make(map[T]struct{}, len(entries))
	var out []T
	for _, e := range entries {
		if _, ok := seen[e]; !ok {
			seen[e] = struct{}{}
			out = append(out, e)
		}
	}
	return out
}

// canonicalValueMap returns a copy of m with canonical names and values. Nil values are preserved.
func canonicalValueMap(field string, m map[string][]string, normalizeName, normalizeValue func(string) (string, error)) (map[string][]string, error) {
	if len(m) == 0 {
		return nil, nil
	}
	if len(m) > MaxList {
		return nil, tooManyEntries(field, len(m))
	}
	out := make(map[string][]string, len(m))
	for _, given := range slices.Sorted(maps.Keys(m)) {
		name, err := normalizeName(given)
		path := field + "." + given
		if err != nil {
			return nil, strictjson.InField(field, err)
		}
		if _, twice := out[name]; twice {
			return nil, strictjson.Errorf(path, "is given twice, in different spellings")
		}
		l := listField{name: path, entries: new([]string), normalize: normalizeValue}
		*l.entries = m[given]
		if err := l.canonicalize(); err != nil {
			return nil, err
		}
		if m[given] != nil && len(*l.entries) == 0 {
			return nil, emptyValuesError(path)
		}
		if slices.Contains(*l.entries, anyValue) {
			*l.entries = []string{anyValue}
		}
		out[name] = *l.entries
	}
	return out, nil
}

func emptyValuesError(path string) error {
	return strictjson.Errorf(path, `is an empty list; write ["*"] for any value, and null where it must be absent`)
}

func canonicalTime(t *time.Time) *time.Time {
	if t == nil {
		return nil
	}
	c := t.UTC().Truncate(time.Microsecond)
	return &c
}
