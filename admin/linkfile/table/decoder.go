package table

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/raftstore/link"
)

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
	samples    []sample       // set if the names of the columns aren't enough to find their fields
	unnamed    bool           // the table has no header row
	hasMatch   bool           // the table has a column for the kind of match, as Turnout's exports do
	hasMacros  bool           // the table has a column for macros, so its targets are written for Turnout
	shortLinks bool           // the name of a column shows that the table is from a link shortener
	fromRoot   bool           // the targets are paths without their leading slash
	query      link.QueryMode // for rows that don't specify one

	wordsArePaths bool // with fromRoot, a single word is such a path too, and not a remark

	ahead     []row // rows that have been read, but not returned yet
	aheadErr  error // the error that follows them
	bytesRead int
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
	return r.decodeRow(c, line, c.Hash()).Item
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
	if r.Unnamed || !h.has("slug") || !h.has("target") || h.hasVagueName() {
		r.samples = sampleColumns(r.Preview(), len(r.Names))
	}
	if err = r.setColumns(r.Names, r.Line); err == nil {
		err = r.checkReplacement()
	}
	for i := 0; r.Unnamed && i < len(r.Names); i++ {
		r.Names[i] = sheet.Position(i)
	}
	if err == nil && r.o.Scheme != "" && r.target >= 0 {
		targets := sampleColumns(r.Preview(), r.target+1)[r.target]
		r.wordsArePaths = strings.HasSuffix(sheet.Fold(r.Names[r.target]), "path") && targets.most(pathSegment.MatchString)
		r.fromRoot = r.wordsArePaths || targets.hasRelativePaths()
	}
	if err == nil && !r.hasMacros { // Turnout's exports need no guessing.
		err = r.confirmColumns()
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
		h.addLastResorts(r.samples, r.o.Columns, r.o.Domain)
		if r.o.Columns["status"] == "" {
			h.addVagueStatus(r.samples)
		}
		h.addPermanent(r.samples)
		h.addComparison(r.samples)
	}
	if !h.has("slug") || !h.has("target") && (!r.keepsMissing() || r.unnamed && len(r.o.Columns) == 0) {
		return h, nil, r.missingColumns(h)
	}
	// A priority such as "high" is that of the work on a row, and not the order of regex links.
	isWord := func(text string) bool { return strings.Trim(text, "-0123456789") != "" }
	if i := h.indexOf("priority"); i >= 0 && r.samples != nil && slices.ContainsFunc(r.samples[i], isWord) && !h.hasOwnMatch() && r.o.Columns["priority"] == "" {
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
		r.text.Advise(line, "", h.addSuggestions(advice.Newf("unknown columns were skipped: %s", strings.Join(unknown, ", ")).WithCode(advice.SkippedColumns), r.samples))
	}
	if h.isShlinkExport() {
		r.query = link.QueryOverride
		r.text.Note(line, "", "new links pass on the visitor's parameters, as Shlink does by default; to change that, add a column query with drop")
	}
	r.columns = h.columns
	r.hasMatch = h.hasOwnMatch()
	r.hasMacros = h.has("macros")
	r.target = h.indexOf("target")
	r.shortLinks = slices.ContainsFunc([]int{h.indexOf("slug"), r.target}, func(i int) bool { return i >= 0 && shortenerName.MatchString(names[i]) })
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
		if !r.hasMatch {
			r.readAhead()
		}
	}
	next, err := row{}, r.aheadErr
	if len(r.ahead) > 0 {
		next, err = r.ahead[0], nil
		r.ahead[0], r.ahead = row{}, r.ahead[1:]
	} else if err == nil {
		next, err = r.nextRow()
	}
	if next.query != "" {
		return entry.Item{Line: next.Line, Slug: next.Slug, Err: cmp.Or(r.aheadErr, errLongTable)}, nil
	}
	return next.Item, err
}

// nextRow reads the next row that isn't skipped.
func (r *tableDecoder) nextRow() (row, error) {
	for {
		c, line, hash, err := r.NextRecord()
		if err != nil {
			return row{}, err
		}
		r.bytesRead += c.Size()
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
		if it.Link != nil && c.Separator == 0 {
			r.bytesRead += len(it.Link.Target) // It may come from a hyperlink.
		}
		return it, nil
	}
}

// isComment reports whether c is a comment. A row that has a target is not, even if it starts like one.
func (r *tableDecoder) isComment(c *sheet.Record) bool {
	if r.target <= 0 || r.target < c.Len() && !c.IsEmpty(r.target) || c.IsMalformed() {
		return false
	}
	startsWithSlug := r.columns[0] != nil && r.columns[0].name == "slug" // In another column, #7 may be a number.
	return c.StartsComment() || startsWithSlug && strings.HasPrefix(c.Field(0), "#") && c.Cell(0).Err == nil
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
