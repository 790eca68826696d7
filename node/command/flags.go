package command

import (
	"encoding"
	"encoding/json"
	"errors"
	"net/url"
	"reflect"
	"strings"

	"github.com/spf13/pflag"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/usage"
)

// A patch is a JSON merge patch built from flags, keyed by field name. A nil value resets the field
// to its default.
type patch map[string]any

// fieldFlags defines a flag for each JSON field of the struct v, except for the fields listed in
// without. Setting a flag updates p. usage maps field names to help texts, and fields without an
// entry get a generic text.
func (p patch) fieldFlags(f *pflag.FlagSet, v any, usage map[string]string, without ...string) {
	skip := map[string]bool{"": true, "-": true}
	for _, name := range without {
		skip[name] = true
	}
	for field := range reflect.TypeOf(v).Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if skip[name] {
			continue
		}
		text, known := usage[name]
		if !known {
			text = "`value` of " + name + ", as the admin API takes it"
		}
		f.Func(flagName(name), text, func(s string) error { p.set(name, field.Type, s); return nil })
	}
}

// flagName returns the name of the flag for a JSON field. Flags for lists are repeatable, so their
// names are singular.
func flagName(field string) string {
	switch field {
	case "tags", "scopes", "domains", "files", "headers":
		return strings.TrimSuffix(field, "s")
	}
	return strings.ReplaceAll(field, "_", "-")
}

// set converts the flag value s to JSON and stores it in p under field, whose Go type is t.
// Validation is left to the node.
func (p patch) set(field string, t reflect.Type, s string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	list, _ := p[field].([]string)
	switch {
	case s == "":
		p[field] = nil
	case t == reflect.TypeFor[[]string]():
		p[field] = append(list, s)
	case isText(t) || !json.Valid([]byte(s)):
		p[field] = s
	default:
		p[field] = json.RawMessage(s)
	}
}

// isText reports whether values of type t are encoded as JSON strings.
func isText(t reflect.Type) bool {
	return t.Kind() == reflect.String || reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// withFlagNames converts a problem about a field to a usage error. The error names the
// corresponding flag, or the positional argument in capitals. For a not-found or exists problem, it
// returns just the problem's detail. Other errors are returned unchanged.
func withFlagNames(err error) error {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return err
	}
	field, _, _ := strings.Cut(p.Field, "[")
	field, _, _ = strings.Cut(field, ".")
	name := "--" + flagName(field)
	switch field {
	case "slug", "target", "host", "id", "address", "token":
		name = strings.ToUpper(field)
	}
	switch {
	case client.HasKind(p, api.KindInvalid, api.KindBadParameter):
		return usage.Errorf("%s: %s", name, strings.TrimPrefix(p.Detail, field+": "))
	case client.HasKind(p, api.KindNotFound, api.KindExists):
		return errors.New(p.Detail)
	}
	return err
}

// registerFormatFlags defines the format flags that import and export share.
func registerFormatFlags(params *pflag.FlagSet) {
	params.String("status", "", "`status` of links that don't specify one: 301, 302, 303, 307 or 308 (default: 302)")
	params.String("query", "", "what happens to visitors' parameters, unless the file says: `drop`, append or override")
	params.String("source", "", "what keys are compared with; nginx-map: `$uri`, $request_uri, $host$uri or $host; haproxy-map: path, base or host")
	params.String("type", "", "haproxy-map: how HAProxy searches it: `str`, beg or reg")
	params.String("key-prefix", "", "workers-kv: prefix of the keys, which slugs don't include; other keys are skipped")
	params.String("value", "", "workers-kv: where the target is in a value: `url` or json:FIELD")
	params.String("slug-from", "", "which part of a path a worker looks up in its KV store: `path` or last_segment")
	params.String("case", "", "workers-kv and haproxy-map: `exact`, or fold if keys are looked up in lowercase")
}

// queryFromFlags converts the flags that the user has set to query parameters, replacing dashes in
// names with underscores.
func queryFromFlags(flags *pflag.FlagSet) url.Values {
	q := url.Values{}
	flags.VisitAll(func(f *pflag.Flag) {
		if list, ok := f.Value.(pflag.SliceValue); ok && f.Changed {
			q[strings.ReplaceAll(f.Name, "-", "_")] = list.GetSlice()
		} else if f.Changed {
			q.Set(strings.ReplaceAll(f.Name, "-", "_"), f.Value.String())
		}
	})
	return q
}

// slugOfPath removes the leading slash that users often type before a slug. The slugs "/" and "/*"
// are returned unchanged.
func slugOfPath(path string) string {
	if path == "/" || path == "/*" {
		return path
	}
	return strings.TrimPrefix(path, "/")
}
