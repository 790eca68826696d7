package links

import (
	"errors"
	"math"
	"mime"
	"net/http"
	"strconv"
	"time"

	"turnout/admin/linkfile"
	"turnout/admin/links/importer"
	"turnout/admin/route"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// importQuery lists the query parameters of a link import.
var importQuery = []string{
	"format", "mode", "dry_run", "strict", "allow_empty", "overwrite_newer", "domain", "prefix", "status",
	"column", "skip_column", "absent", "query", "source", "map", "scheme", "type", "key_prefix", "value", "as_of", "slug_from", "case",
}

// parseImportOptions parses the parameters of a link import. Without a format parameter, the format is
// taken from the Content-Type header or detected automatically.
func parseImportOptions(r *route.Request, now time.Time) (o importer.Options, err error) {
	defaultFormat := "auto"
	switch t, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); t {
	case "application/x-ndjson":
		defaultFormat = "ndjson"
	case "text/csv":
		defaultFormat = "csv"
	}
	if o.Format, err = formatParam(r, defaultFormat); err != nil {
		return o, err
	}
	if err := parseImportMode(r, &o); err != nil {
		return o, err
	}
	if o.File, err = parseFileOptions(r); err != nil {
		return o, err
	}
	if o.File.AsOf, err = timeParam(r, "as_of"); err != nil {
		return o, err
	}
	if o.File.AsOf.IsZero() && (o.Format == linkfile.WorkersKV || o.Format == linkfile.Auto) {
		o.File.AsOf = now
	}
	o.File.Map, o.File.Scheme = r.Query.Get("map"), r.Query.Get("scheme")
	o.File.Absent = r.Query.Get("absent")
	if _, params, err := mime.ParseMediaType(r.Header.Get("Content-Disposition")); err == nil {
		o.File.FileName = params["filename"]
	}
	if o.File.Columns, err = r.Columns(); err != nil {
		return o, err
	}
	o.File.SkipColumns = r.Query["skip_column"]
	o.File.Strict = o.Strict
	if o.Replace {
		if o.File.Absent == "keep" {
			return o, api.NewProblem(api.KindBadParameter, "absent: keep is only for a merge; a replacement resets fields that the file doesn't have").At("absent", "keep")
		}
		o.Scope, o.File.Replaces = raftstore.Scope{Domain: o.File.Domain, Prefix: o.File.Prefix}, true
	}
	return o, checkOptions(r, o.Format, o.File)
}

// checkOptions validates o for format f before any file is read or written. A parameter that the
// format does not support is an error even if it specifies the default value.
func checkOptions(r *route.Request, f linkfile.Format, o linkfile.Options) error {
	explicit := linkfile.Options{Fold: r.Query.Has("case"), LastSegment: r.Query.Has("slug_from")}
	if r.Query.Has("query") {
		explicit.Query = link.QueryAppend
	}
	_, err := linkfile.Open(f, http.NoBody, explicit)
	if err == nil {
		_, err = linkfile.Open(f, http.NoBody, o)
	}
	var optErr *linkfile.OptionError
	if errors.As(err, &optErr) {
		return badOption(optErr, r.Query.Get(optErr.Option))
	}
	return err
}

func badOption(err *linkfile.OptionError, value string) *api.Problem {
	return api.NewProblem(api.KindBadParameter, "%s", err).At(err.Option, value)
}

// parseImportMode parses the parameters that control how the file is applied.
func parseImportMode(r *route.Request, o *importer.Options) (err error) {
	if o.Replace, err = choiceParam(r, "mode", "merge", "replace"); err != nil {
		return err
	}
	for name, to := range map[string]*bool{
		"dry_run": &o.DryRun, "strict": &o.Strict, "allow_empty": &o.AllowEmpty, "overwrite_newer": &o.OverwriteNewer,
	} {
		if *to, err = r.Bool(name); err != nil {
			return err
		}
	}
	if o.Replace {
		o.Strict = true
		return nil
	}
	for _, name := range []string{"allow_empty", "overwrite_newer"} {
		if r.Query.Has(name) {
			return api.NewProblem(api.KindBadParameter, "%s: only for mode=replace; leave it out", name).At(name, r.Query.Get(name))
		}
	}
	return nil
}

// parseFileOptions parses the parameters that imports and exports share.
func parseFileOptions(r *route.Request) (o linkfile.Options, err error) {
	if o.Domain, err = r.Domain(); err != nil {
		return o, err
	}
	if o.Prefix, err = route.PrefixParam(r); err != nil {
		return o, err
	}
	if len(o.Prefix) > link.MaxSlug {
		return o, api.NewProblem(api.KindBadParameter, "prefix: want at most %d bytes", link.MaxSlug).At("prefix", o.Prefix)
	}
	status, err := r.Number("status", 301, 308, 0)
	if status >= 304 && status <= 306 || err != nil {
		return o, api.NewProblem(api.KindBadParameter, "status: want 301, 302, 303, 307 or 308").At("status", r.Query.Get("status"))
	}
	o.Status = int(status)
	if o.Fold, err = choiceParam(r, "case", "exact", "fold"); err != nil {
		return o, err
	}
	if o.LastSegment, err = choiceParam(r, "slug_from", "path", "last_segment"); err != nil {
		return o, err
	}
	if v := r.Query.Get("query"); v != "" && o.Query.UnmarshalText([]byte(v)) != nil {
		return o, api.NewProblem(api.KindBadParameter, "query: want drop, append or override").At("query", v)
	}
	o.Source, o.Type = r.Query.Get("source"), r.Query.Get("type")
	o.KeyPrefix, o.Value = r.Query.Get("key_prefix"), r.Query.Get("value")
	return o, err
}

// formatParam returns the file format named by the format parameter. If the parameter is absent, it uses
// the name fallback.
func formatParam(r *route.Request, fallback string) (linkfile.Format, error) {
	name := r.Query.Get("format")
	if name == "" {
		name = fallback
	}
	f, err := linkfile.ParseFormat(name)
	if err != nil {
		return 0, api.NewProblem(api.KindNotSupported, "%s", err).At("format", name)
	}
	return f, nil
}

// choiceParam parses a parameter that must equal first or second, and reports whether it equals second.
// It returns false if the parameter is absent.
func choiceParam(r *route.Request, name, first, second string) (bool, error) {
	switch v := r.Query.Get(name); v {
	case second:
		return true, nil
	case first, "":
		return false, nil
	default:
		return false, api.NewProblem(api.KindBadParameter, "%s: want %s or %s", name, first, second).At(name, v)
	}
}

// timeParam parses a parameter as an RFC 3339 time or as Unix seconds. It returns the zero time if the
// parameter is absent.
func timeParam(r *route.Request, name string) (time.Time, error) {
	v := r.Query.Get(name)
	if v == "" {
		return time.Time{}, nil
	}
	if t, err := time.Parse(time.RFC3339, v); err == nil {
		return t, nil
	}
	seconds, err := strconv.ParseInt(v, 10, 64)
	if err != nil || seconds < 0 || seconds > math.MaxUint32 {
		return time.Time{}, api.NewProblem(api.KindBadParameter, "%s: want an RFC 3339 time like 2026-11-27T00:00:00Z, or Unix seconds", name).At(name, v)
	}
	return time.Unix(seconds, 0).UTC(), nil
}
