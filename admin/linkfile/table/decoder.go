package table

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/raftstore/link"
)

// zeroDate is what MySQL stores for a missing date.
const zeroDate = "0000-00-00"

// A tableDecoder reads one link from each row after the header row.
type tableDecoder struct {
	*sheet.Table
	text *entry.Text // receives notices
	o    entry.Options
	// columns lists the file's columns in order, with nil for each unknown column. The slice is nil
	// until the header has been read.
	columns    []*column
	target     int // index of the target in columns, or -1
	keepStored entry.KeepFunc
	samples    []sample       // set if the names of the columns aren't enough to find the slug, the target and the status
	unnamed    bool           // the table has no header row
	hasMatch   bool           // the table has a column for the kind of match, as Turnout's exports do
	query      link.QueryMode // for rows that don't specify one
}

// NewCSVDecoder returns a decoder for the links of the CSV file t.
func NewCSVDecoder(o entry.Options, t *entry.Text) entry.Decoder {
	return &tableDecoder{Table: sheet.StreamCSV(t, CountNames), text: t, o: o}
}

// NewXLSXDecoder spools the workbook src and returns a decoder for its links. Notices are added to t.
func NewXLSXDecoder(src io.Reader, o entry.Options, t *entry.Text) (entry.Decoder, error) {
	rows, err := sheet.StreamXLSX(sheet.Source{Body: src, Spool: o.Spool}, t)
	if err != nil {
		return nil, err
	}
	return &tableDecoder{Table: rows, text: t, o: o}, nil
}

// DecodeRow returns the item for a single row with the given column names and cells. The item has
// no link if the names or the cells are invalid.
func DecodeRow(names, cells []string, o entry.Options, t *entry.Text, line int) entry.Item {
	r := tableDecoder{text: t, o: o}
	if err := r.setColumns(names, line); err != nil {
		return entry.Item{}
	}
	c := sheet.NewRecord(cells)
	return r.decodeRow(c, line, c.Hash())
}

// readHeader reads up to and including the header row, and reports the mapping of its columns.
func (r *tableDecoder) readHeader() error {
	err := r.FindHeader(func(names []string) (known int, complete bool) {
		h, _, err := r.matchColumns(names)
		return len(slices.DeleteFunc(h.columns, func(c *column) bool { return c == nil })), err == nil
	})
	if err != nil {
		return err
	}
	r.unnamed = r.Unnamed
	h, _, _ := r.matchColumns(r.Names) // setColumns reports the error
	if r.Unnamed || !h.has("slug") || !h.has("target") || h.mayHaveOtherStatus() {
		r.samples = sampleColumns(r.Preview(), len(r.Names))
	}
	if err = r.setColumns(r.Names, r.Line); err == nil {
		err = r.checkReplacement()
	}
	for i := 0; r.Unnamed && i < len(r.Names); i++ {
		r.Names[i] = sheet.Position(i)
	}
	if err != nil {
		return textfile.NewFormatError(r.Line, err).WithHeader(r.Names)
	}
	if len(r.Titles) > 0 {
		r.text.Note(1, "", "rows above the column names were skipped")
	}
	r.NoteSheets()
	for i, c := range r.columns {
		if c != nil {
			r.text.Columns = append(r.text.Columns, entry.Column{Name: r.Names[i], Field: c.name})
		} else if r.Names[i] != "" {
			r.text.Columns = append(r.text.Columns, entry.Column{Name: r.Names[i]})
		}
	}
	return nil
}

// checkReplacement returns an error if a table without column names would replace all links, unless
// the user has given the positions of its slugs and targets. The names are the only evidence that a
// file is a table of links, and that its start isn't missing.
func (r *tableDecoder) checkReplacement() error {
	if !r.o.Replaces || !r.unnamed || r.o.Columns["slug"] != "" && r.o.Columns["target"] != "" {
		return nil
	}
	m := advice.Newf("the table has no column names, so it may be the wrong file or lack its start").InText("; to replace all links with it, set")
	for i, field := range []string{"slug", "target"} {
		at := sheet.Position(slices.IndexFunc(r.columns, func(c *column) bool { return c != nil && c.name == field }))
		m.InText("%s column=%s='%s'", strings.Repeat(" and", i), field, at).Offer(advice.Column(field, at))
	}
	return m.WithCode(advice.MissingColumn)
}

// matchColumns matches names to link fields, and also returns the quoted unknown names. It fails if
// a required column is missing, or a name is duplicated or misspelled. The header is never nil.
func (r *tableDecoder) matchColumns(names []string) (h *header, unknown []string, err error) {
	if h, err = parseHeader(names, r.o.Columns, r.o.SkipColumns); err != nil {
		return h, nil, err
	}
	if r.unnamed {
		h.addByContent(r.samples)
	} else if r.samples != nil {
		h.addLastResorts(r.samples, r.o.Columns)
		if r.o.Columns["status"] == "" {
			h.addVagueStatus(r.samples)
		}
	}
	if !h.has("slug") || !h.has("target") && (!r.keepsMissing() || r.unnamed && len(r.o.Columns) == 0) {
		return h, nil, r.missingColumns(h)
	}
	// Only regex links have a priority, so without a column for the match, it is another system's.
	if i := h.indexOf("priority"); i >= 0 && r.samples != nil && !h.has("match") && r.o.Columns["priority"] == "" {
		h.columns[i], h.skipped = nil, append(h.skipped, "priority")
	}
	unknown, err = h.unknown()
	return h, unknown, err
}

// missingColumns returns the error for a header that lacks the slug, the target or both.
func (r *tableDecoder) missingColumns(h *header) error {
	missing := slices.DeleteFunc([]string{"slug", "target"}, h.has)
	m, placeholder := advice.Newf("there is no column %q", missing[0]).InText(", want at least slug and target; if it has another name, set"), "NAME"
	if r.unnamed {
		m, placeholder = advice.Newf("the table has no column names, and its values don't show which column is the %s", missing[0]).InText("; give the position, counting from 1:"), "'#N'"
	}
	for i, field := range missing {
		m.InText("%s column=%s=%s", strings.Repeat(" and", i), field, placeholder).Offer(advice.Column(field, ""))
	}
	if unused, _ := h.unknown(); len(unused) > 0 {
		const maxNames = 30
		m.InText(" (unused columns: %s)", strings.Join(unused[:min(len(unused), maxNames)], ", "))
	}
	return m.WithCode(advice.MissingColumn)
}

// setColumns uses names as the header row.
func (r *tableDecoder) setColumns(names []string, line int) error {
	h, unknown, err := r.matchColumns(names)
	if err != nil {
		return err
	}
	if len(unknown) > 0 {
		r.text.Advise(line, "", h.addSuggestions(advice.Newf("unknown columns were skipped: %s", strings.Join(unknown, ", ")).WithCode(advice.SkippedColumns)))
	}
	if h.isShlinkExport() {
		r.query = link.QueryOverride
		r.text.Note(line, "", "new links pass on the visitor's parameters, as Shlink does by default; to change that, add a column query with drop")
	}
	r.columns, r.hasMatch = h.columns, h.has("match")
	r.target = h.indexOf("target")
	r.findMissing(line)
	return nil
}

func (r *tableDecoder) keepsMissing() bool { return r.o.Absent == "keep" }

const missingSummary = "existing links lose the values of all fields for which the file has no column"

// findMissing handles the link fields for which the file has no column. Depending on the options,
// it either preserves their stored values or adds a notice that the values will be lost.
func (r *tableDecoder) findMissing(line int) {
	missing := FindMissing(&r.o, func(name string) bool {
		return slices.ContainsFunc(r.columns, func(have *column) bool { return have != nil && have.name == name })
	})
	switch {
	case len(missing) == 0:
	case r.o.Replaces:
		r.text.Advise(line, "", advice.Newf("the file has no column for %s, so existing links lose their values", missing).WithSummary(missingSummary))
	case r.keepsMissing():
		r.keepStored = missing.Keep
	default:
		r.text.Advise(line, "", advice.Newf("the file has no column for %s, so existing links lose their values", missing).
			InText("; to keep them, set absent=keep").WithSummary(missingSummary).Offer(advice.Set("absent", "keep")))
	}
}

func (r *tableDecoder) Next() (entry.Item, error) {
	if r.columns == nil {
		if err := r.readHeader(); err != nil {
			return entry.Item{}, err
		}
	}
	for {
		c, line, hash, err := r.NextRecord()
		if err != nil {
			return entry.Item{}, err
		}
		if r.isTotal(c) {
			r.text.Note(line, "", "total rows were skipped")
			continue
		}
		if r.isComment(c) {
			r.text.Note(line, "", "comments were skipped")
			continue
		}
		it := r.decodeRow(c, line, hash)
		if it.Err == errNotMoved {
			r.text.Note(line, it.Slug, "rows whose old and new address are the same were skipped")
			continue
		}
		it.Line = line
		return it, nil
	}
}

// isComment reports whether c is a comment. A row that has a target is not, even if it starts like one.
func (r *tableDecoder) isComment(c *sheet.Record) bool {
	return r.target > 0 && (r.target >= c.Len() || c.IsEmpty(r.target)) && c.StartsComment()
}

// isTotal reports whether c is a total row. Such a row has an empty target, and its only values for
// a link are a label such as "Total" and sums of click limits.
func (r *tableDecoder) isTotal(c *sheet.Record) bool {
	if r.target < 0 || r.target < c.Len() && !c.IsEmpty(r.target) || c.IsMalformed() {
		return false
	}
	label := -1
	for i, col := range r.columns[:min(len(r.columns), c.Len())] {
		if col != nil && col.name != "max_clicks" && !c.IsEmpty(i) {
			if label >= 0 {
				return false
			}
			label = i
		}
	}
	return sheet.IsTotalLabel(c.Field(max(label, 0)))
}

func (r *tableDecoder) decodeRow(c *sheet.Record, line int, hash uint64) entry.Item {
	if err := c.Check(); err != nil {
		return entry.Item{Err: err}
	}
	l := link.New()
	l.Query = r.query
	l.Status = cmp.Or(r.o.Status, l.Status) // for a status such as "live"
	var explicit entry.Explicit
	var rowErr, statusErr error
	stays := false
	var cell sheet.Cell
	for i, col := range r.columns[:min(len(r.columns), c.Len())] {
		if col == nil || c.IsEmpty(i) {
			continue
		}
		c.LoadCell(&cell, i, col.guarded())
		if cell.Text == "" || !col.text && (sheet.IsNullWord(cell.Text) || strings.HasPrefix(cell.Text, zeroDate)) {
			continue
		}
		switch col.name {
		case "domain":
			explicit.Domain = true
		case "status":
			if isForwardingPage(cell.Text) {
				r.text.Note(line, "", "links that were cloaked or forwarded by a page, such as with the type %q, became ordinary redirects", strings.ToLower(cell.Text))
				continue
			}
			explicit.Status, stays = true, stays || saysPageStays(cell.Text)
		case "slug":
			explicit.LiteralSlug = cell.Literal
		case "starts_at", "expires_at":
			if !sheet.HasZone(cell.Text) {
				r.text.Note(line, "", "times without a time zone are in UTC, and a link that expires on a day works until the end of it")
			}
		}
		text, err := r.cellText(col, &cell, c.Separator, line)
		if err == nil {
			err = col.set(l, text)
		}
		switch {
		case err == nil:
		case errors.Is(err, cell.Err): // it already names the cell
			rowErr = errors.Join(rowErr, err)
		case r.isOtherStatus(i, text):
			m := advice.Newf("%v", err).InText("; to import all rows whatever their status, set skip_column=status")
			statusErr = advice.InField(col.name, m.Offer(advice.Set("skip_column", r.Names[i])))
		case col.name == "status":
			statusErr = col.fieldError(err)
		default:
			rowErr = errors.Join(rowErr, col.fieldError(err))
		}
	}
	if err := c.CheckWidth(len(r.columns)); err != nil && !r.extendNote(l, c) {
		rowErr, statusErr = err, nil
	}
	if rowErr == nil && !explicit.Domain && r.isNotMoved(l, stays) {
		rowErr = errNotMoved
	} else if statusErr != nil {
		rowErr = errors.Join(statusErr, rowErr)
	}
	it := entry.Item{Link: l, KeepStored: r.keepStored, Row: hash}
	if rowErr == nil && !r.hasMatch && !explicit.LiteralSlug {
		rowErr = r.convertPattern(&it, &explicit, line)
	}
	if rowErr == nil {
		rowErr = r.o.Complete(&it, explicit, r.text, line)
	}
	if rowErr != nil {
		return entry.Item{Slug: l.Slug, Err: rowErr}
	}
	if it.Pattern == "" {
		noteMacros(l, r.text, line)
	}
	return it
}

// extendNote handles a row with too many cells. If the last column is a note that follows a valid status, the
// other cells are in their places, so it adds the rest of the row to the note. It reports whether it did.
func (r *tableDecoder) extendNote(l *link.Link, c *sheet.Record) bool {
	n := len(r.columns)
	is := func(i int, field string) bool { return i >= 0 && r.columns[i] != nil && r.columns[i].name == field }
	if !is(n-1, "note") || !is(n-2, "status") || !redirectStatus.MatchString(c.Field(n-2)) {
		return false
	}
	rest := c.Strings()[n:]
	// Another status suggests two rows that have lost the line break between them.
	if slices.ContainsFunc(rest, redirectStatus.MatchString) {
		return false
	}
	l.Note = strings.Join(append([]string{l.Note}, rest...), string(c.Separator)+" ")
	return true
}

// errNotMoved marks a row that is skipped because it needs no link.
var errNotMoved = errors.New("the old and the new address are the same")

// isNotMoved reports whether l, as written in its row, has one address as its slug and its only target.
// The plan for a site's move lists the pages that stay in this way, or without a target and with a status
// such as "keep", for which stays is set. In a strict import, such a row is left to be rejected.
func (r *tableDecoder) isNotMoved(l *link.Link, stays bool) bool {
	if r.Table == nil || r.hasMatch || r.o.Strict || r.o.Prefix != "" || !l.Enabled || l.Status == 410 || len(l.Rules)+len(l.Split) > 0 {
		return false
	}
	if stays && l.Target == "" && r.target >= 0 {
		return true
	}
	if strings.HasPrefix(l.Slug, "/") {
		host, path, isURL := entry.SplitWebURL(l.Target)
		return l.Target == l.Slug || isURL && host == r.o.Domain && path == l.Slug
	}
	if l.Target == "" || !strings.HasSuffix(l.Slug, l.Target) {
		return false
	}
	host, path, isURL := entry.SplitWebURL(l.Slug)
	return isURL && (l.Target == l.Slug || host == r.o.Domain && path == l.Target)
}

// isOtherStatus reports whether text, an invalid value of column i, may be the status of something
// other than a redirect, such as "proposed" in the plan for a site's move.
func (r *tableDecoder) isOtherStatus(i int, text string) bool {
	return r.Table != nil && r.columns[i].name == "status" && sheet.NormalizeName(r.Names[i]) == "status" && !strings.ContainsAny(text, "0123456789")
}

// cellText returns the text that col takes from a non-empty cell.
func (r *tableDecoder) cellText(col *column, cell *sheet.Cell, separator byte, line int) (string, error) {
	switch col.name {
	case "slug":
		return cell.Identifier()
	case "target", "expired_target", "over_target", "fallback":
		if cell.HasHyperlink() {
			address, err := cell.Address()
			if err == nil && address != cell.Text {
				const rest = " were taken from the hyperlinks of their cells, not from the text that the cells show"
				r.text.Advise(line, "", advice.Newf("targets"+rest).WithSummary("destinations"+rest))
			}
			return address, err
		}
	case "note", "tags":
		// In a CSV file, text that looks like an error value may be meant as it is.
		if separator != 0 {
			return cell.Text, nil
		}
	}
	switch {
	case cell.Err != nil:
		return "", cell.Err
	case col.integer:
		return sheet.NormalizeInt(cell.Text, separator)
	case !col.text || cell.Type == sheet.TextCell:
		return cell.Text, nil
	case cell.Type == sheet.TimeCell && col.name != "note":
		return cell.Identifier() // fails, and explains why
	}
	return cell.Displayed(), nil
}

// noteMacros adds a notice for each macro in the target of l. Files from other systems may use
// braces to mean something else.
func noteMacros(l *link.Link, t *entry.Text, line int) {
	if !l.Macros || !strings.Contains(l.Target, "{") {
		return
	}
	for _, p := range entry.SplitTarget(l) {
		if p.Macro {
			t.Note(line, l.Slug, "the macro {%s} will be filled for each visitor; to keep it as text, set macros to false", entry.Clip(p.Text))
		}
	}
}
