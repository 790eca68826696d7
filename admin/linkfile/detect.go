package linkfile

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/services"
	"turnout/admin/linkfile/table"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
)

// Detect returns the format of a text file, or [Auto] if it isn't recognized or is ambiguous. The
// name of the file may be empty. Detect consumes the start of the file.
func Detect(name string, file io.Reader) Format {
	_, h, err := textfile.NewText(textfile.Buffer(file))
	if err != nil {
		return Auto
	}
	f, _ := detect(h, &Options{FileName: name}) // f is Auto on error
	return f
}

// detect returns the format of the file that starts with h.
//
// A name that belongs to one system, such as _redirects, decides by itself. Otherwise the content
// decides. If it fits several formats, the extension and the options in o must rule out all but
// one, because each would give different redirects.
func detect(h *entry.Head, o *Options) (Format, error) {
	if len(bytes.TrimSpace(h.Data)) == 0 {
		return Auto, &entry.FormatError{Line: 1, Problem: "the file is empty"}
	}
	name := strings.ToLower(o.FileName)
	for f, d := range formats {
		if matchesName(name, d.fileNames) {
			return Format(f), nil
		}
	}
	if !h.IsJSON() && sheet.IsCSV(h, table.CountNames) {
		if len(o.Columns) > 0 {
			return CSV, nil
		}
		if matchesName(name, []string{"*.csv", "*.tsv"}) {
			if f := firstMatch(h, func(d *definition) bool { return strings.HasPrefix(d.contentType, "text/csv") }); f != Auto {
				return f, nil
			}
			if entry.MapKey(h) == nil { // a map may be separated by tabs
				return CSV, nil
			}
		}
	}
	switch f := firstMatch(h, func(*definition) bool { return true }); {
	case f == RedirectsFile && entry.MapKey(h) != nil && matchesName(name, []string{"*.map", "*haproxy*"}):
		// A star is text in a map.
		return chooseFormat(o, "in the default status and in the meaning of a star", HAProxyMap, RedirectsFile)
	case f != Auto:
		return f, nil
	}
	switch key := entry.MapKey(h); {
	case key != nil && key[0] == '/' && matchesName(name, []string{"*.map", "*haproxy*"}):
		return HAProxyMap, nil
	case key != nil && key[0] == '/':
		return chooseFormat(o, "in the default status and in passing on the visitor's parameters", HAProxyMap, RewriteMap, RedirectsFile)
	case services.IsPatternList(h):
		return chooseFormat(o, "in the default status and in the meaning of patterns", Vercel, NextJS, Firebase)
	// Fall back to NDJSON or CSV, whose decoders report the specific problem.
	case h.IsJSON():
		return NDJSON, nil
	case len(h.FirstLine()) > 0 && sheet.IsCSV(h, table.CountNames):
		return CSV, nil
	}
	return Auto, &entry.FormatError{Line: 1, Problem: "this doesn't look like a file of links; if it is one, set its format: " + FormatNames()}
}

// matchesName reports whether a file name matches one of the patterns of [path.Match].
func matchesName(name string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		ok, _ := path.Match(pattern, name) // the patterns are constants
		return ok
	})
}

// firstMatch returns the first eligible format whose detect function accepts h, or [Auto].
func firstMatch(h *entry.Head, eligible func(*definition) bool) Format {
	for f := range formats {
		if d := &formats[f]; d.detect != nil && eligible(d) && d.detect(h) {
			return Format(f)
		}
	}
	return Auto
}

// chooseFormat returns the only candidate that supports the options in o. If there are several, the
// error asks for the format and explains how they differ.
func chooseFormat(o *Options, difference string, candidates ...Format) (Format, error) {
	var names []string
	var choices []advice.Choice
	chosen := candidates[0] // if no candidate supports the options, the caller reports that for this one
	for _, f := range candidates {
		if options := f.withoutUnusedTime(*o); f.checkOptions(&options) == nil {
			chosen, names = f, append(names, "format="+f.String())
			choices = append(choices, advice.Set("format", f.String()))
		}
	}
	if len(names) <= 1 {
		return chosen, nil
	}
	return Auto, textfile.NewFormatError(1, advice.Newf("the file fits several formats, which differ %s", difference).InText("; set %s", strings.Join(names, " or ")).Offer(choices...))
}

// checkFormat returns an error if the file clearly isn't in format f. One such error is more useful
// than an error for every line.
func checkFormat(f Format, h *entry.Head) error {
	text := bytes.TrimLeft(h.Data, " \t\r\n")
	if len(text) == 0 {
		return nil
	}
	json := text[0] == '{' || text[0] == '['
	switch {
	case f == XLSX:
		return &entry.FormatError{Line: 1, Problem: "the file isn't a spreadsheet; leave format out"}
	case f == WorkersKV && text[0] == '{':
		return &entry.FormatError{Line: 1, Problem: "the file is a JSON object, want an array of them as wrangler kv bulk put takes it"}
	case f == WorkersKV && text[0] != '[':
		return &entry.FormatError{Line: 1, Problem: fmt.Sprintf("the file begins with %q, want [ and an array of objects", text[0])}
	case (f == NginxMap || f == HAProxyMap || f == CloudflareBulk) && json:
		return &entry.FormatError{Line: 1, Problem: fmt.Sprintf("the file is JSON, want a file of the format %v", f)}
	case f == NDJSON && text[0] != '{' && text[0] != '[':
		return &entry.FormatError{Line: 1, Problem: fmt.Sprintf("the file begins with %q, want { and one JSON object per line", text[0])}
	case f == CSV && json:
		return &entry.FormatError{Line: 1, Problem: "the file is JSON, want a header row of column names"}
	}
	return nil
}
