package columns

import (
	"bytes"
	"net/url"
	"strings"

	"turnout/clicklog/dimension"
)

// Cost is the name of the column that holds each click's "cost" query parameter. Reports sum this
// column and can't group by it.
var Cost = dimension.Cost.Name()

// parameterDimension returns the dimension for the named query parameter, ignoring case, and
// reports whether there is one.
func parameterDimension(name []byte) (dimension.ID, bool) {
	return dimension.OfParameter(trimAmp(name))
}

// trimAmp removes the "amp;" that precedes a parameter name if a page escaped "&" twice.
func trimAmp(name []byte) []byte { return bytes.TrimPrefix(name, []byte("amp;")) }

// ParametersOf calls fn with each dimension that has a value in query. Like [Builder], it uses the
// first occurrence of a repeated parameter.
func ParametersOf(query []byte, fn func(name, value string)) {
	var seen [dimension.Count]bool
	for pair := range bytes.SplitSeq(query, []byte("&")) {
		name, value, _ := bytes.Cut(pair, []byte("="))
		d, ok := parameterDimension(name)
		if !ok || d == dimension.Cost || seen[d] {
			continue
		}
		seen[d] = true
		if len(value) > 0 {
			fn(d.Name(), string(unescape(value)))
		}
	}
}

// ParameterColumn returns the name of the column for a query parameter. If the parameter is not a
// standard dimension, a part has this column only if the name was passed to
// [Builder.TrackParameters].
func ParameterColumn(name string) string {
	if d, ok := parameterDimension([]byte(name)); ok {
		return d.Name()
	}
	return trackedPrefix + strings.ToLower(name)
}

// unescape decodes a query parameter's value. It returns raw unchanged if raw has an invalid
// escape.
func unescape(raw []byte) []byte {
	if bytes.IndexByte(raw, '%') < 0 && bytes.IndexByte(raw, '+') < 0 {
		return raw
	}
	if text, err := url.QueryUnescape(string(raw)); err == nil {
		return []byte(text)
	}
	return raw
}

// referrerHost returns the lowercase host of a referrer URL without a leading "www.". The result is
// empty if the URL has no host or is invalid.
func referrerHost(referrer []byte) []byte {
	_, rest, ok := bytes.Cut(referrer, []byte("://"))
	end := 0
	for end < len(rest) && ('a' <= rest[end] && rest[end] <= 'z' || '0' <= rest[end] && rest[end] <= '9' || rest[end] == '.' || rest[end] == '-') {
		end++
	}
	host := rest[:end]
	if !ok || end < len(rest) && rest[end] != '/' {
		u, err := url.Parse(string(referrer))
		if err != nil {
			return nil
		}
		host = []byte(strings.ToLower(u.Hostname()))
	}
	return bytes.TrimPrefix(host, []byte("www."))
}
