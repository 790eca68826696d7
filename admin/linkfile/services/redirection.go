package services

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"turnout/admin/linkfile/apache"
	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/pcre"
	"turnout/admin/linkfile/table"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// A redirectionDecoder reads a CSV export of the WordPress plugin Redirection. The first matching
// row wins.
type redirectionDecoder struct {
	entry.Queue
	rows    *sheet.CSVReader
	columns map[string]int // column index by name; nil until the header row is found
}

// IsRedirection reports whether one of the first rows of a file is the header of a Redirection
// export, or the first row with several cells is an entry with the plugin's regex flag.
func IsRedirection(h *entry.Head) bool {
	titles, first := 0, true
	for row := range sheet.HeadRows(h, table.CountNames) {
		if redirectionColumns(row) != nil {
			return true
		}
		if first && isRedirectionEntry(row) && len(row) > 2 {
			flag, _ := sheet.NormalizeInt(row[2], ',') // anything else isn't a flag
			return flag == "0" || flag == "1"
		}
		if first, titles = first && len(row) < 2, titles+1; titles > sheet.MaxTitleRows {
			break
		}
	}
	return false
}

// isRedirectionEntry reports whether row starts with a source and a target, as the rows of a file
// without a header do.
func isRedirectionEntry(row []string) bool {
	return len(row) > 1 && (isTarget(row[0]) || strings.HasPrefix(row[0], "^")) && !strings.Contains(row[0], " /") && (isTarget(row[1]) || row[1] == "" && len(row) > 3)
}

// positionalColumns holds the column indexes of a file without a header.
var positionalColumns = map[string]int{"source": 0, "target": 1, "regex": 2, "code": 3, "type": 4, "title": 6, "status": 7}

// redirectionColumns returns the column indexes by name if row is the header of a Redirection
// export, and nil otherwise.
func redirectionColumns(row []string) map[string]int {
	columns := map[string]int{}
	for i, name := range row {
		// The plugin's documentation has "source URL", "target URL" and "http code".
		columns[strings.TrimPrefix(strings.TrimSuffix(sheet.NormalizeName(name), "url"), "http")] = i
	}
	for _, name := range []string{"source", "target", "regex", "code"} {
		if _, ok := columns[name]; !ok {
			return nil
		}
	}
	return columns
}

// NewRedirectionDecoder returns a decoder for a CSV export of the WordPress plugin Redirection.
func NewRedirectionDecoder(o entry.Options, file *entry.Text) entry.Decoder {
	return &redirectionDecoder{Queue: entry.NewQueue(o, file, entry.PathSettings()), rows: sheet.NewCSVReader(file, table.CountNames)}
}

func (r *redirectionDecoder) Next() (entry.Item, error) {
	it, err := entry.Decode(&r.Queue, r.rows.Read, r.parseRow)
	if errors.Is(err, io.EOF) && r.columns == nil {
		err = &entry.FormatError{Line: 1, Problem: "there is no row with the columns source, target, regex and code, as exports of Redirection have them"}
	}
	return it, err
}

func (r *redirectionDecoder) parseRow(at *entry.Item, c *sheet.Record) error {
	if r.columns == nil {
		row := c.Strings()
		if !isRedirectionEntry(row) {
			r.columns = redirectionColumns(row)
			return nil
		}
		r.columns = positionalColumns
	}
	if err := c.Check(); err != nil {
		return err
	}
	columns := r.columns
	if _, err := strconv.Atoi(c.Field(columns["match"])); err == nil && columns["match"] == 5 {
		columns = positionalColumns // versions from 5.3.3 until 5.4 name the column match, but have no cell for it
	}
	cell := func(name string) string {
		if i, ok := columns[name]; ok {
			return c.Field(i)
		}
		return ""
	}
	source, target := cell("source"), cell("target")
	at.Slug = entry.Clip(source)
	if cell("status") == "disabled" {
		r.Text.Note(at.Line, at.Slug, "disabled entries were skipped")
		return nil
	}
	if match := strings.ToLower(cmp.Or(cell("match"), "url")); match != "url" && match != "error" {
		return fmt.Errorf("it also depends on %q; add a rule for that", entry.Clip(match))
	}
	l := link.New()
	l.Domain, l.Note = r.Opts.DefaultDomain(), cell("title")
	l.Status = cmp.Or(r.Opts.Status, 301)
	if code := cell("code"); code != "" {
		digits, err := sheet.NormalizeInt(code, c.Separator)
		if err == nil {
			l.Status, err = strconv.Atoi(digits)
		}
		if err != nil {
			return fmt.Errorf("the code is %q, want a status such as 301", entry.Clip(code))
		}
	}
	switch kind := strings.ToLower(cmp.Or(cell("type"), "url")); {
	case l.Status == 410:
		l.Status = 302
		l.Enabled = false
		target = ""
	case kind != "url":
		return fmt.Errorf("its type is %q with the code %d, but a link can only redirect or return 410", entry.Clip(kind), l.Status)
	}
	var err error
	if target, err = r.Opts.AbsoluteTarget(target, ""); err != nil {
		return err
	}
	regex, err := sheet.NormalizeInt(cell("regex"), c.Separator)
	// For a row without the flag, the plugin looks for these characters.
	if err == nil && regex == "1" || len(c.Strings()) == 2 && strings.ContainsAny(source, "()[]$^*") {
		return r.addRegex(at, l, source, target)
	}
	l.Target = entry.EscapeBraces(target)
	return r.addPath(at, l, source)
}

func (r *redirectionDecoder) addRegex(at *entry.Item, l *link.Link, expr, target string) error {
	x, err := pcre.Parse(expr, false)
	if err == nil {
		err = cmp.Or(x.CheckRawPath(), r.Opts.CheckRegexPrefix(x.Expr))
	}
	if err == nil {
		l.Target, err = apache.TranslateTarget(target, &x)
	}
	if err != nil {
		return err
	}
	l.Match, l.Slug = link.Regex, x.Expr
	return r.AddOrdered(*at, l, nil)
}

// addPath adds l for a source that isn't a regex. A query in the source becomes a rule.
func (r *redirectionDecoder) addPath(at *entry.Item, l *link.Link, source string) error {
	path, query, hasQuery := strings.Cut(source, "?")
	if strings.Contains(path, "://") {
		var err error
		if l.Domain, path, err = splitSource(strings.Replace(path, "http://", "https://", 1)); err != nil {
			return err
		}
	}
	path, err := entry.DecodePath(path)
	if err == nil {
		l.Slug, err = entry.PathToSlug(path)
	}
	if err == nil {
		err = r.Opts.CheckPrefix(l.Slug, false)
	}
	if err != nil {
		return err
	}
	if !hasQuery {
		return r.AddOrdered(*at, l, nil)
	}
	when, err := entry.QueryRule(query)
	if err != nil {
		return err
	}
	return r.AddOrdered(*at, l, &when)
}
