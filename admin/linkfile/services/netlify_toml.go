package services

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"

	"turnout/admin/linkfile/entry"
)

// maxTOMLDepth limits the nesting of arrays, tables and dotted keys. The TOML parser has no limit
// of its own.
const maxTOMLDepth = 32

var (
	redirectsTable = regexp.MustCompile(`(?m)^[ \t]*\[\[[ \t]*redirects[ \t]*\]\]`)
	// tomlText matches a string or a comment.
	tomlText = regexp.MustCompile(`"""(?s:\\.|[^\\])*?"{3,5}|'''(?s:.*?)'{3,5}|"(?:\\.|[^"\\\n])*"|'[^'\n]*'|#.*`)
)

// IsNetlifyTOML reports whether a file has a [[redirects]] table.
func IsNetlifyTOML(h *entry.Head) bool { return redirectsTable.Match(h.Data) }

// A netlifyDecoder reads the redirects of a netlify.toml.
type netlifyDecoder struct{ configDecoder[map[string]any] }

// NewNetlifyTOMLDecoder returns a decoder for the redirects of a netlify.toml.
func NewNetlifyTOMLDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	d := new(netlifyDecoder)
	d.redirectList, d.load, d.convert = newRedirectList(o, file, &netlify), d.loadTables, d.convertTable
	return d
}

// loadTables returns the redirects tables of the file.
func (d *netlifyDecoder) loadTables(text string) ([]configEntry[map[string]any], error) {
	lines, err := scanTOML(text)
	if err != nil {
		return nil, err
	}
	var config struct {
		Redirects     []map[string]any
		EdgeFunctions any `toml:"edge_functions"`
	}
	if _, err := toml.Decode(text, &config); err != nil {
		if parse, ok := errors.AsType[toml.ParseError](err); ok {
			return nil, &entry.FormatError{Line: parse.Position.Line, Problem: "the file isn't valid TOML: " + parse.Message}
		}
		return nil, &entry.FormatError{Line: 1, Problem: "redirects isn't a list of tables; start each with [[redirects]]"}
	}
	if config.EdgeFunctions != nil {
		d.Text.Note(0, "", "edge_functions was skipped; redirects that they make weren't imported")
	}
	entries := make([]configEntry[map[string]any], len(config.Redirects))
	for i, table := range config.Redirects {
		entries[i].value, entries[i].line = table, 1
		if i < len(lines) { // an inline array has no headers
			entries[i].line = lines[i]
		}
	}
	return entries, nil
}

// scanTOML returns the line numbers of the [[redirects]] headers in text, which the TOML parser
// doesn't provide. It fails if values are nested too deeply.
func scanTOML(text string) (headers []int, err error) {
	bare := tomlText.ReplaceAllStringFunc(text, func(s string) string { return strings.Repeat("\n", strings.Count(s, "\n")) })
	number, depth := 0, 0
	for line := range strings.Lines(bare) {
		number++
		if redirectsTable.MatchString(line) {
			headers = append(headers, number)
		}
		dots := 0
		for _, c := range line {
			switch c {
			case '[', '{':
				depth++
			case ']', '}':
				depth = max(0, depth-1)
			case '.':
				dots++
			case ',':
				dots = 0
			}
			if depth+dots > maxTOMLDepth {
				return nil, &entry.FormatError{Line: number, Problem: fmt.Sprintf("values are nested more than %d deep", maxTOMLDepth)}
			}
		}
	}
	return headers, nil
}

// convertTable converts a table to the equivalent line of a _redirects file.
func (d *netlifyDecoder) convertTable(at *entry.Item, table map[string]any) (err error) {
	l := redirectLine{status: cmp.Or(d.Opts.Status, 301)}
	l.from, _ = table["from"].(string)
	l.to, _ = table["to"].(string)
	at.Slug = entry.Clip(l.from)
	if l.from == "" || !isTarget(l.to) {
		return errors.New(`want a path and a target, as in from = "/old" and to = "https://example.com/new"`)
	}
	for _, key := range slices.Sorted(maps.Keys(table)) {
		switch value := table[key]; key {
		case "from", "to", "force", "headers", "signed": // the last three concern only files and proxies
		case "status":
			if l.status, err = strconv.Atoi(fmt.Sprint(value)); err != nil {
				err = fmt.Errorf("the status is %q, want a number as in 301", entry.Clip(fmt.Sprint(value)))
			}
		case "query":
			l.params, err = formatPairs(key, value)
		case "conditions":
			l.conditions, err = formatPairs(key, value)
		default:
			err = fmt.Errorf("the key %q isn't supported, want from, to, status, force, query or conditions", entry.Clip(key))
		}
		if err != nil {
			return err
		}
	}
	return d.addNetlifyRedirect(at, &l)
}

// formatPairs formats the table under key as NAME=VALUE pairs, with commas between the items of an
// array.
func formatPairs(key string, value any) (pairs []string, err error) {
	table, ok := value.(map[string]any)
	if !ok {
		return nil, fmt.Errorf(`%s isn't a table, want one like %[1]s = {name = "value"}`, key)
	}
	for _, name := range slices.Sorted(maps.Keys(table)) {
		items, ok := table[name].([]any)
		if !ok {
			items = []any{table[name]}
		}
		texts := make([]string, len(items))
		for i, item := range items {
			texts[i] = fmt.Sprint(item)
		}
		pairs = append(pairs, name+"="+strings.Join(texts, ","))
	}
	return pairs, nil
}
