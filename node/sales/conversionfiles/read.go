package conversionfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"turnout/admin/api"
	"turnout/admin/linkfile/entry"
	"turnout/admin/linkfile/sheet"
	"turnout/clicklog/click"
	"turnout/internal/advice"
	"turnout/node/sales/moneytable"
	"turnout/redirect/postback"
)

// Import reads the file src and books its rows, counting them in out. Importing the same file again
// has no effect. If the file is refused, nothing is booked. After other errors, some of the rows
// may have been booked.
func (im *Importer) Import(ctx context.Context, src sheet.Source, o api.ConversionTableOptions, out *api.TableImportResult) error {
	settings := im.store.Settings()
	f, err := Open(src, o.TableMapping, settings.ConversionSettings().DefaultCurrency, out)
	if err != nil {
		return err
	}
	defer f.Close()
	return im.book(ctx, f.Sales(), o, out)
}

// FieldName returns the name of the field that key refers to in a mapping of columns.
func FieldName(key string) (string, error) { return spec.FieldName(key) }

// A File is a network's file that has been checked and can be read without guessing.
type File struct {
	table    *moneytable.Table
	statuses map[string]string // the mapping's status words, folded

	clicks, ids  []*moneytable.Column
	status, item *moneytable.Column // nil if the file has no such column
	// codedIDs is set if the IDs contain digits and no spaces, which sets them apart from labels.
	codedIDs bool
}

// Open reads and checks the file src. It describes the file in out, and counts the rows that
// [File.Sales] omits. If the file could be misread, the error is an [*entry.FormatError]. The caller
// must close the File.
func Open(src sheet.Source, m api.TableMapping, defaultCurrency string, out *api.TableImportResult) (*File, error) {
	t, err := moneytable.Open(src, &spec, m, defaultCurrency)
	if err != nil {
		return nil, err
	}
	f := &File{table: t, statuses: map[string]string{}}
	for word, status := range m.Statuses {
		f.statuses[statusKey(word)] = status
	}
	if err = f.checkColumns(); err == nil {
		err = f.describe(out)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Close removes the temporary files of f.
func (f *File) Close() error { return f.table.Close() }

// describe adds the mapping and the totals of f to out.
func (f *File) describe(out *api.TableImportResult) error {
	var totals moneytable.Totals
	for r, err := range f.table.Rows() {
		if err != nil {
			return err
		}
		if r.Skipped {
			out.Ignored++
			continue
		}
		s := f.parseRow(r)
		if s.Status == api.StatusIgnore {
			out.Ignored++
		}
		switch {
		case s.Err != nil:
		case s.HasPayout:
			totals.Add(s.Currency, s.Status, s.Payout)
		case f.table.Field(postback.Payout) != nil && s.Status != api.StatusIgnore && s.Status != postback.Rejected:
			out.Advise(r.Line, advice.Newf("some rows have no payout, so they add nothing to a new conversion and leave a known payout as it is").
				WithSummary("some rows have no revenue, so they add nothing to a new sale and leave a known sale's revenue as it is"))
		}
	}
	f.table.Describe(out)
	out.Totals = totals.List()
	return nil
}

// Sales returns the rows of f.
func (f *File) Sales() Sales {
	return func(yield func(Sale, error) bool) {
		for r, err := range f.table.Rows() {
			if err != nil {
				yield(Sale{}, err)
			} else if !r.Skipped {
				if s := f.parseRow(r); s.Status != api.StatusIgnore && !yield(s, nil) {
					return
				}
			}
		}
	}
}

// parseRow converts r. The status of the result can also be [api.StatusIgnore].
func (f *File) parseRow(r *moneytable.Row) Sale {
	s := Sale{Line: r.Line, Hash: r.Hash, Payout: r.Amount, HasPayout: r.HasAmount, Currency: r.Currency, Err: r.Err}
	// Strings are cloned because the caller keeps them, and they would keep the whole row in memory.
	s.ClickID = strings.Clone(f.clickID(r.Cells))
	for _, c := range f.ids {
		id, err := parseID(&r.Cells[c.Index])
		switch {
		case err != nil:
			s.Err = cmp.Or(s.Err, advice.InField(postback.TxID, err))
		case id != "" && id != s.ClickID && !slices.Contains(s.IDs, id):
			s.IDs = append(s.IDs, strings.Clone(id))
		}
	}
	if f.item != nil && !r.Cells[f.item.Index].IsEmpty() {
		s.Item = strings.Clone(r.Cells[f.item.Index].Displayed())
	}
	var err error
	s.Status, err = f.parseStatus(r.Cells)
	s.Err = cmp.Or(s.Err, err)
	return s
}

// clickID returns the first well-formed click ID in the row, or "". Networks have several columns
// for sub-IDs, and the others hold unrelated values.
func (f *File) clickID(cells []sheet.Cell) string {
	for _, c := range f.clicks {
		if text := cells[c.Index].Text; isClickID(text) {
			return text
		}
	}
	if len(f.clicks) > 0 && postback.IsTest(cells[f.clicks[0].Index].Text) {
		return cells[f.clicks[0].Index].Text
	}
	return ""
}

func isClickID(text string) bool {
	if len(text) != click.IDLen && len(text) != click.UnsignedLen {
		return false
	}
	_, err := click.ParseID([]byte(text))
	return err == nil
}

// parseID returns the order number or transaction ID in cell, or "" if it is empty.
func parseID(cell *sheet.Cell) (string, error) {
	if cell.IsEmpty() {
		return "", nil
	}
	id, err := cell.Identifier()
	switch {
	case err != nil:
		return "", err
	case len(id) > click.MaxTxID || strings.ContainsFunc(id, unicode.IsControl):
		return "", fmt.Errorf("%q has a control character, or more than %d bytes", entry.Clip(id), click.MaxTxID)
	case postback.IsMacro(id):
		return "", fmt.Errorf("is %q, a macro that was not filled in", entry.Clip(id))
	}
	// Programs that take a column of IDs for numbers add decimals.
	if whole, fraction, ok := strings.Cut(id, "."); ok && fraction != "" && strings.Trim(fraction, "0") == "" && strings.Trim(whole, "0123456789") == "" {
		id = whole
	}
	return id, nil
}

// parseStatus returns the status of a row, or "" if it has none.
func (f *File) parseStatus(cells []sheet.Cell) (string, error) {
	if f.status == nil || cells[f.status.Index].Text == "" {
		return "", nil
	}
	cell := &cells[f.status.Index]
	switch status := f.statusOf(cell.Text); {
	case cell.Err != nil:
		return "", advice.InField(postback.Status, cell.Err)
	case status != "" || cell.IsEmpty():
		return status, nil
	}
	m := advice.Newf("%q is not a known status", entry.Clip(cell.Text)).
		InText("; set its meaning with sale_status=%s, lead_status=%[1]s, rejected_status=%[1]s or ignore_status=%[1]s", moneytable.Argument(cell.Text))
	for _, parameter := range []string{"sale_status", "lead_status", "rejected_status", "ignore_status"} {
		m.Offer(advice.Set(parameter, cell.Text))
	}
	return "", advice.InField(postback.Status, m)
}

// statusOf returns the status that word means, or "" if it is unknown.
func (f *File) statusOf(word string) string {
	if len(f.statuses) > 0 {
		if status, ok := f.statuses[statusKey(word)]; ok {
			return status
		}
	}
	return knownStatuses[sheet.Fold(word)]
}

// statusKey returns the key for a word of the mapping. Unlike folding, it keeps the difference
// between codes such as 1 and -1.
func statusKey(word string) string { return strings.ToLower(entry.Trim(word)) }
