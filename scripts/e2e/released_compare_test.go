//go:build e2e

package e2e

import (
	"bytes"
	"encoding/base32"
	"encoding/binary"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
)

// A responseDiff describes a value in a recorded response that is missing or different in the
// current one.
type responseDiff struct{ path, old, current string }

// diffResponses compares two decoded JSON values and returns the parts of old that are missing or
// different in current. Additional object fields in current are not differences. path is the
// location of the values within the response.
func diffResponses(path string, old, current any) (all []responseDiff) {
	brief := func(v any) string {
		// Marshal can't fail, because v was decoded from JSON.
		b, _ := json.Marshal(v)
		return strings.ToValidUTF8(string(b[:min(len(b), 1000)]), "")
	}
	differs := func() []responseDiff { return []responseDiff{{path, brief(old), brief(current)}} }
	switch old := old.(type) {
	case map[string]any:
		current, ok := current.(map[string]any)
		if !ok {
			return differs()
		}
		for _, k := range slices.Sorted(maps.Keys(old)) {
			if v, ok := current[k]; ok && k == "schema" && fmt.Sprint(old[k]) < fmt.Sprint(v) {
				// The schema version of click records may increase.
				continue
			} else if ok {
				all = append(all, diffResponses(path+"."+k, old[k], v)...)
			} else {
				all = append(all, responseDiff{path + "." + k, brief(old[k]), "gone"})
			}
		}
		return all
	case []any:
		current, ok := current.([]any)
		if !ok || len(current) != len(old) {
			return differs()
		}
		for i := range old {
			all = append(all, diffResponses(fmt.Sprintf("%s[%d]", path, i), old[i], current[i])...)
		}
		return all
	case string:
		// In a CSV export, a split is a cell with JSON, whose variants may have additional fields.
		var before, after any
		cell, _ := current.(string)
		if strings.HasSuffix(path, ".split") && json.Unmarshal([]byte(old), &before) == nil && json.Unmarshal([]byte(cell), &after) == nil {
			return diffResponses(path, before, after)
		}
		// A line of a CSV file or of a printed table may have additional columns at its end.
		if linePath.MatchString(path) && old != "" && (strings.HasPrefix(cell, old+",") && !strings.HasPrefix(cell, old+", ") || strings.HasPrefix(cell, old+"  ")) {
			return nil
		}
	}
	if old != current {
		return differs()
	}
	return nil
}

// linePath matches the path of a line in a response's body or a command's output.
var linePath = regexp.MustCompile(`^\.(body|out)\[\d+\]$`)

// masked replaces a value that must be present but may differ.
const masked = "…"

// proseFields lists the JSON fields with text for people, which may be reworded.
var proseFields = []string{"detail", "title", "why", "hint", "last_error", "error", "warnings"}

// volatileFields lists the JSON fields whose values depend on timing or on the build.
var volatileFields = []string{"last_error_at", "lag_seconds", "last_contact_ms", "term", "lag", "applied_index", "version", "as_of", "log", "bytes"}

// mask replaces the parts of v that differ from run to run with placeholders, and returns the
// result. key is the name of the field that holds v. Maps and slices are modified in place.
func (r *replay) mask(key string, v any) any {
	switch v := v.(type) {
	case map[string]any:
		for k := range v {
			v[k] = r.mask(k, v[k])
		}
		// Nodes lease the clicks of a limited link in the background.
		if _, limit := v["leased"]; limit {
			v["leased"], v["left"] = masked, masked
		}
	case []any:
		for i := range v {
			v[i] = r.mask(key, v[i])
		}
	case json.Number:
		if slices.Contains(volatileFields, key) {
			return masked
		}
		n, err := strconv.ParseUint(string(v), 10, 64)
		if err == nil && (key == "revision" || strings.HasSuffix(key, "index")) && n > r.index {
			return "new"
		}
		if key == "seconds_since_click" && n > 3600 {
			// The conversion was reported during the replay.
			return masked
		}
	case string:
		if v != "" && (slices.Contains(volatileFields, key) || slices.Contains(proseFields, key)) {
			return masked
		}
		return r.maskText(v)
	}
	return v
}

var (
	postbackIDPattern = regexp.MustCompile(`^(\w+)\.([0-9a-z]{10})$`) // node ID, Unix microseconds in base 36
	changeIDPattern   = regexp.MustCompile(`\b\d{16}\b`)              // Unix microseconds
	clickIDPattern    = regexp.MustCompile(`\b[0-9a-v]{40}\b`)
	tokenPattern      = regexp.MustCompile(`\b(al|tj)_[a-z0-9]+_[a-z0-9_]+`)
	fileStampPattern  = regexp.MustCompile(`\b\d{8}T\d{6}Z(-\d+)?`) // time and perhaps Raft index in a file name
	timePattern       = regexp.MustCompile(`\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z`)
)

// maskText replaces the IDs, tokens and times in s that were generated during the replay, and the
// strings passed to hide. Values that come from the recorded data are kept.
func (r *replay) maskText(s string) string {
	s = clickIDPattern.ReplaceAllStringFunc(s, func(id string) string {
		if r.ahead != 0 && id < firstClickID(replayTime) {
			return id
		}
		return "CLICK"
	})
	s = tokenPattern.ReplaceAllStringFunc(s, func(token string) string {
		for _, made := range r.values {
			if token == made {
				return token
			}
		}
		return "TOKEN"
	})
	start := replayTime.Add(-time.Second).UnixMicro()
	s = changeIDPattern.ReplaceAllStringFunc(s, func(id string) string {
		if id < strconv.FormatInt(start, 10) {
			return id
		}
		return "CHANGE"
	})
	if m := postbackIDPattern.FindStringSubmatch(s); m != nil && m[2] >= strconv.FormatInt(start, 36) {
		return m[1] + ".POSTBACK"
	}
	s = strings.NewReplacer(r.hidden...).Replace(fileStampPattern.ReplaceAllString(s, "STAMP"))
	// The replay starts 90 minutes after the recording. A time generated during the replay, or a
	// whole number of hours later, therefore falls within the first minutes of an hour counted from
	// replayTime, while the recorded times fall on the half hour.
	return timePattern.ReplaceAllStringFunc(s, func(old string) string {
		at, err := time.Parse(time.RFC3339Nano, old)
		since := at.Sub(replayTime)
		if err != nil || r.ahead != 0 && (since < -time.Second || since%time.Hour > 15*time.Minute) {
			return old
		}
		if r.ahead == 0 {
			return "TIME"
		}
		return "TIME+" + since.Truncate(time.Hour).String()
	})
}

// firstClickID returns a string that sorts before all click IDs created at or after the given time.
// A click ID starts with its time in milliseconds, in the top 43 of 56 bits, so IDs sort by time.
func firstClickID(at time.Time) string {
	tick := binary.BigEndian.AppendUint64(nil, uint64(at.UnixMilli())<<13)
	return strings.ToLower(base32.HexEncoding.EncodeToString(tick[1:])[:11])
}

// comparedHeaders returns the response headers that clients may rely on. The values of headers that
// vary between runs are masked.
func comparedHeaders(h http.Header) map[string]string {
	all := map[string]string{}
	for _, name := range []string{"Allow", "Cache-Control", "Content-Disposition", "Content-Type", "Location", "Referrer-Policy", "Turnout-Skipped", "Turnout-Missing-Nodes", "Www-Authenticate", "X-Robots-Tag"} {
		if v, ok := h[name]; ok {
			all[name] = strings.Join(v, ", ")
		}
	}
	for _, name := range []string{"Etag", "Retry-After", "Turnout-Index", "Turnout-Served-By"} {
		if h.Get(name) != "" {
			all[name] = masked
		}
	}
	return all
}

// parseBody converts a response body with the content type kind to a value that diffResponses can
// compare field by field.
func (r *replay) parseBody(kind string, body []byte) any {
	r.t.Helper()
	switch kind, _, _ = strings.Cut(kind, ";"); kind {
	case "application/json", "application/problem+json", "application/x-ndjson", "text/csv":
		return parseOutput(body)
	case "application/yaml":
		return r.parseOpenAPI(body)
	case "application/octet-stream":
		return masked
	}
	if bytes.HasPrefix(body, []byte("# HELP")) {
		return metricNames(string(body))
	}
	return string(body)
}

// parseOutput parses text as a JSON value, as a CSV export of links, or else as a list of lines,
// each of which may be JSON.
func parseOutput(text []byte) any {
	if json.Valid(text) {
		return json.RawMessage(text)
	}
	if rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll(); err == nil && len(rows) > 0 && rows[0][0] == "domain" {
		var links []map[string]any
		for _, row := range rows[1:] {
			link := map[string]any{}
			for i, name := range rows[0] {
				link[name] = row[i]
			}
			link["revision"] = json.Number(row[slices.Index(rows[0], "revision")])
			links = append(links, link)
		}
		return links
	}
	lines := []any{}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimRight(line, "\r\n"); json.Valid([]byte(line)) {
			lines = append(lines, json.RawMessage(line))
		} else {
			lines = append(lines, line)
		}
	}
	return lines
}

// jsonShape returns v with all values masked, so that only field names are compared. Of an array,
// it keeps only the first element.
func jsonShape(v any) any {
	switch v := v.(type) {
	case json.RawMessage:
		var plain any
		if json.Unmarshal(v, &plain) == nil {
			return jsonShape(plain)
		}
	case map[string]any:
		for k := range v {
			v[k] = jsonShape(v[k])
		}
		return v
	case []any:
		if len(v) > 0 {
			return []any{jsonShape(v[0])}
		}
	}
	return masked
}

// metricNames returns the type of each turnout_ metric in a Prometheus page, and the labels of each
// sample. It ignores other metrics, which depend on the Go runtime.
func metricNames(page string) map[string]any {
	all := map[string]any{}
	for line := range strings.Lines(page) {
		if f := strings.Fields(line); len(f) == 4 && f[1] == "TYPE" && strings.HasPrefix(f[2], "turnout_") {
			all[f[2]] = f[3]
		} else if strings.HasPrefix(line, "turnout_") {
			sample := line[:strings.LastIndexByte(line, ' ')]
			all[regexp.MustCompile(`(le|version|goversion|commit|leader|url)="[^"]*"`).ReplaceAllString(sample, `$1="…"`)] = masked
		}
	}
	return all
}

// parseOpenAPI parses an OpenAPI document and removes its descriptions and examples. It converts
// lists to maps keyed by name, so that added or reordered entries are not differences.
func (r *replay) parseOpenAPI(document []byte) any {
	r.t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData(document)
	try(r.t, err)
	b, err := doc.MarshalJSON()
	try(r.t, err)
	var v any
	try(r.t, json.Unmarshal(b, &v))
	var sort func(any) any
	sort = func(v any) any {
		switch v := v.(type) {
		case map[string]any:
			for k := range v {
				if _, text := v[k].(string); text && slices.Contains([]string{"description", "summary", "title"}, k) || k == "example" {
					delete(v, k)
				} else {
					v[k] = sort(v[k])
				}
			}
		case []any:
			named := map[string]any{}
			for _, e := range v {
				name := fmt.Sprint(e)
				if e, ok := e.(map[string]any); ok {
					if name, ok = e["name"].(string); !ok {
						name, _ = e["$ref"].(string)
					}
				}
				named[name] = sort(e)
			}
			if len(named) == len(v) {
				return named
			}
			for i := range v {
				v[i] = sort(v[i])
			}
		}
		return v
	}
	return sort(v)
}
