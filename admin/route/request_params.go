package route

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/api"
	"turnout/internal/calendar"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// PrefixParam returns the prefix parameter. It rejects a leading slash, except in the slugs "/" and
// "/*", because such a prefix would silently match nothing.
func PrefixParam(r *Request) (string, error) {
	v := r.Query.Get("prefix")
	if !strings.HasPrefix(v, "/") || v == link.RootSlug || v == "/*" {
		return v, nil
	}
	return "", api.NewProblem(api.KindBadParameter, "prefix: %q starts with a slash, but slugs don't; write %s", api.Clip(v), cmp.Or(api.Clip(strings.TrimLeft(v, "/")), "/")).At("prefix", v)
}

// maxSlugParams limits how often the parameter slug can be repeated.
const maxSlugParams = 200

// SlugParams returns the values of the repeatable parameter slug that are not empty.
func SlugParams(r *Request) ([]string, error) {
	slugs := slices.DeleteFunc(slices.Clone(r.Query["slug"]), func(slug string) bool { return slug == "" })
	if len(slugs) > maxSlugParams {
		return nil, api.NewProblem(api.KindBadParameter, "slug: is given %d times; want at most %d", len(slugs), maxSlugParams).At("slug", slugs[maxSlugParams])
	}
	return slugs, nil
}

// ZoneParam returns the time zone named by the tz parameter. The default is UTC.
func ZoneParam(r *Request) (*time.Location, error) { return ParseZone(r.Query.Get("tz")) }

// ParseZone parses the value of a tz parameter.
func ParseZone(name string) (*time.Location, error) {
	zone, err := time.LoadLocation(name) // an empty name means UTC
	if err != nil || name == "Local" {
		return nil, api.NewProblem(api.KindBadParameter, "tz: want a time zone such as Europe/Berlin").At("tz", name)
	}
	return zone, nil
}

// ReportTime parses the since or until parameter. The value is a time, a duration before now, or a
// date, which stands for its start in zone. ReportTime returns the zero time if the parameter is
// absent or if until is in the future.
func ReportTime(r *Request, name string, zone *time.Location, now time.Time) (time.Time, error) {
	text := r.Query.Get(name)
	t, err := time.Parse(time.DateOnly, text)
	if err == nil {
		t = calendar.StartOfDay(t.Year(), t.Month(), t.Day(), zone)
	} else {
		t, err = time.Parse(time.RFC3339, text)
	}
	switch {
	case err != nil || t.After(now) && name == "since":
		return r.TimeOrAge(name, now)
	case t.After(now):
		return time.Time{}, nil
	}
	return t, nil
}

// Bool parses a parameter that is "true" or "false". It returns false if the parameter is absent.
func (r *Request) Bool(name string) (bool, error) {
	switch v := r.Query.Get(name); v {
	case "true":
		return true, nil
	case "false", "":
		return false, nil
	default:
		return false, api.NewProblem(api.KindBadParameter, "%s: want true or false", name).At(name, v)
	}
}

// Number parses an integer parameter in the range [low, high]. It returns fallback if the parameter
// is absent.
func (r *Request) Number(name string, low, high, fallback uint64) (uint64, error) {
	v := r.Query.Get(name)
	if v == "" {
		return fallback, nil
	}
	n, err := strconv.ParseUint(v, 10, 64)
	if err != nil || n < low || n > high {
		return 0, api.NewProblem(api.KindBadParameter, "%s: want a whole number from %d to %d", name, low, high).At(name, v)
	}
	return n, nil
}

// Key returns the link key given by the path and the "domain" and "match" parameters.
func (r *Request) Key() (link.Key, error) {
	k, err := link.ParseKey(r.Query.Get("domain"), r.Query.Get("match"), r.Param)
	var fieldErr *link.FieldError
	if errors.As(err, &fieldErr) {
		value := r.Query.Get(fieldErr.Field)
		if fieldErr.Field == "slug" {
			value = r.Param
		}
		return k, api.NewProblem(api.KindBadParameter, "%s", err).At(fieldErr.Field, value)
	}
	return k, err
}

// ResolveKey returns the key of the link named in the URL. It trims white space from the slug
// unless a link with the untrimmed slug exists. Earlier versions allowed such slugs.
func (rt *Router) ResolveKey(r *Request) (link.Key, error) {
	literal, err := r.Key()
	clean := link.CleanSlug(r.Param, literal.Match)
	if clean == r.Param {
		return literal, err
	}
	if err == nil {
		if _, err := rt.store.Get(literal); !errors.Is(err, raftstore.ErrNotFound) {
			return literal, err
		}
	}
	r.Param = clean
	return r.Key()
}

// Domain returns the "domain" parameter in canonical form, or "" if it is absent.
func (r *Request) Domain() (string, error) {
	v := r.Query.Get("domain")
	if v == "" {
		return "", nil
	}
	return canonicalHost("domain", v)
}

func canonicalHost(field, v string) (string, error) {
	host, err := link.CanonicalHost(v)
	if err != nil {
		return "", api.NewProblem(api.KindBadParameter, "%s: %s", field, err).At(field, v)
	}
	return host, nil
}

// HostParam returns the domain named in the path, in canonical form.
func (r *Request) HostParam() (string, error) { return canonicalHost("host", r.Param) }

// TimeOrAge parses a parameter with [api.ParseSince]. It returns the zero time if the parameter is
// absent.
func (r *Request) TimeOrAge(name string, now time.Time) (time.Time, error) {
	text := r.Query.Get(name)
	if text == "" {
		return time.Time{}, nil
	}
	t, err := api.ParseSince(text, now)
	var p *api.Problem
	if errors.As(err, &p) {
		p.Field, p.Detail = name, name+strings.TrimPrefix(p.Detail, "since")
	}
	return t, err
}

// Columns parses the column parameters into a map from field names to the file's column names.
func (r *Request) Columns() (map[string]string, error) {
	names := map[string]string{}
	for _, v := range r.Query["column"] {
		field, name, ok := strings.Cut(v, "=")
		if !ok || strings.TrimSpace(name) == "" {
			return nil, api.NewProblem(api.KindBadParameter, "column: want a field and the name of its column, such as slug=Keyword").At("column", v)
		}
		names[field] = name
	}
	return names, nil
}
