package command

import (
	"net/url"
	"strings"

	"github.com/spf13/pflag"
)

// registerFormatOptions adds the flags about other systems' formats that import and export share.
func registerFormatOptions(params *pflag.FlagSet) {
	params.String("status", "", "`status` of links that don't specify one: 301, 302, 303, 307 or 308 (default: 302)")
	params.String("query", "", "what happens to visitors' parameters, unless the file says: `drop`, append or override")
	params.String("source", "", "what keys are compared with; nginx-map: `$uri`, $request_uri, $host$uri or $host; haproxy-map: path, base or host")
	params.String("type", "", "haproxy-map: how HAProxy searches it: `str`, beg or reg")
	params.String("key-prefix", "", "workers-kv: prefix of the keys, which slugs don't include; other keys are skipped")
	params.String("value", "", "workers-kv: where the target is in a value: `url` or json:FIELD")
	params.String("slug-from", "", "which part of a path a worker looks up in its KV store: `path` or last_segment")
	params.String("case", "", "workers-kv and haproxy-map: `exact`, or fold if keys are looked up in lowercase")
}

// parameters returns the flags that were given, as parameters of a call.
func parameters(flags *pflag.FlagSet) url.Values {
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
