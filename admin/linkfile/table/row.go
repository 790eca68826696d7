package table

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"turnout/admin/linkfile/entry"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/raftstore/link"
)

// zeroDate is what MySQL stores for a missing date.
const zeroDate = "0000-00-00"

// rowHints holds the values of a row that determine how its slug, target and status are read.
type rowHints struct {
	comparison comparison
	permanence int  // 301 or 302, if the row has a flag for permanent redirects
	hasCode    bool // a status such as 308 takes precedence over that flag
	stays      bool // the status marks a page that keeps its address
}

// readHint adds the non-empty text of column i to h, and reports whether the column has no other use.
func (r *tableDecoder) readHint(h *rowHints, i int, text string, line int) bool {
	var known, permanent bool
	switch col := r.columns[i]; col {
	case comparisonColumn:
		var how comparison
		how, known = parseComparison(r.Names[i], text)
		h.comparison = max(h.comparison, how) // The table may have both kinds of column.
	case permanentColumn:
		if permanent, known = parseFlag(text); permanent {
			h.permanence = 301
		} else if known {
			h.permanence = 302
		}
	default:
		if col.name == "status" {
			h.stays = h.stays || saysPageStays(text)
			h.hasCode = h.hasCode || strings.ContainsAny(text, "34") || strings.EqualFold(text, "permanent") || strings.EqualFold(text, "temporary")
		}
		return false
	}
	if !known {
		r.text.Note(line, "", "unknown values of the column %q were skipped", entry.Clip(r.Names[i]))
	}
	return true
}

// cleanTarget rewrites a target that was written for people or for another system.
func (r *tableDecoder) cleanTarget(l *link.Link, stays bool, line int) {
	switch {
	case (stays || l.Status == 410) && !strings.Contains(l.Target, ":") && !sheet.IsAddress(l.Target):
		l.Target = "" // a remark such as "n/a" or "(gone)"
	case r.fromRoot && (isRelativePath(l.Target) || r.wordsArePaths && pathSegment.MatchString(l.Target)) && !sheet.IsAddress(l.Slug):
		r.text.Note(line, l.Slug, "targets without a leading slash were read as paths from the root of the site, like their slugs")
		l.Target = "/" + l.Target
	}
}

func (r *tableDecoder) decodeRow(c *sheet.Record, line int, hash uint64) row {
	if err := c.Check(); err != nil {
		return row{Item: entry.Item{Err: err}}
	}
	l := link.New()
	l.Query = r.query
	l.Status = cmp.Or(r.o.Status, l.Status) // for a status such as "live"
	explicit := entry.Explicit{ShortLink: r.shortLinks}
	var rowErr, statusErr error
	var hints rowHints
	var cell sheet.Cell
	for i, col := range r.columns[:min(len(r.columns), c.Len())] {
		if col == nil || c.IsEmpty(i) {
			continue
		}
		c.LoadCell(&cell, i, col.guarded())
		if cell.Text == "" || !col.text && (sheet.IsNullWord(cell.Text) || strings.HasPrefix(cell.Text, zeroDate)) {
			continue
		}
		if r.readHint(&hints, i, cell.Text, line) {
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
			explicit.Status = true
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
		case col.name == "created_at" && r.Table != nil && !r.hasMatch && !r.o.Strict: // Visitors aren't affected.
			r.text.Note(line, "", "creation times that are ambiguous or invalid were skipped; write them as in 2026-12-31")
		case col.name == "status":
			statusErr = col.fieldError(err)
		default:
			rowErr = errors.Join(rowErr, col.fieldError(err))
		}
	}
	if err := c.CheckWidth(len(r.columns)); err != nil && !r.extendNote(l, c) {
		rowErr, statusErr = err, nil
	}
	if hints.permanence != 0 && !hints.hasCode {
		l.Status, explicit.Status = hints.permanence, true
	}
	r.cleanTarget(l, hints.stays, line)
	if rowErr == nil && !explicit.Domain && r.isNotMoved(l, hints.stays) {
		rowErr = errNotMoved
	} else if statusErr != nil {
		rowErr = errors.Join(statusErr, rowErr)
	}
	it := row{Item: entry.Item{Link: l, KeepStored: r.keepStored, Row: hash}}
	if rowErr == nil {
		rowErr = r.completeRow(&it, hints.comparison, explicit, line)
	}
	if rowErr != nil {
		return row{Item: entry.Item{Slug: l.Slug, Err: rowErr}}
	}
	if it.Pattern == "" {
		noteMacros(l, r.text, line)
	}
	return it
}

// completeRow converts what the link of it has in other systems' syntax, and applies the options.
func (r *tableDecoder) completeRow(it *row, how comparison, explicit entry.Explicit, line int) (err error) {
	l, isTable := it.Link, r.Table != nil
	if l.Match == link.Regex && isTable && !r.hasMacros && strings.Contains(l.Slug, "(") {
		err = convertGroupReferences(l)
	}
	if !r.hasMatch && !explicit.LiteralSlug {
		if isTable && how == asWritten {
			it.query = cutQuery(l)
		}
		err = r.convertSlug(&it.Item, how, &explicit, line)
		if isTable && l.Match != link.Regex {
			l.Priority = 0 // Other systems give every row one.
		}
	}
	if err != nil {
		return err
	}
	return r.o.Complete(&it.Item, explicit, r.text, line)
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
	if r.fromRoot && l.Target == "/"+l.Slug {
		return true
	}
	if l.Target == "" || !strings.HasSuffix(l.Slug, l.Target) {
		return false
	}
	host, path, isURL := entry.SplitWebURL(l.Slug)
	return isURL && (l.Target == l.Slug || entry.EqualButWWW(host, r.o.Domain) && path == l.Target)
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
