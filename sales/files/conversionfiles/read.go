package conversionfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"turnout/clicklog/click"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/redirect/postback"
	"turnout/sales/files/moneytable"
	"turnout/sales/salesapi"
)

// Import reads the file src and books its rows, counting them in out. Importing the same file again
// has no effect. If the file is refused, nothing is booked. After other errors, some of the rows
// may have been booked.
func (im *Importer) Import(ctx context.Context, src sheet.Source, o salesapi.ConversionTableOptions, out *salesapi.TableImportResult) error {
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

// PayoutSpec returns the description of a network's table that has only payouts and statuses. amount is
// the name for the field of payouts.
func PayoutSpec(amount string) moneytable.Spec {
	s := spec
	s.Amount, s.Fields = amount, []moneytable.Field{{Name: amount, Names: spec.Lookup(postback.Payout).Names}, *spec.Lookup(postback.Status)}
	return s
}

// A File is a network's file that has been checked and can be read without guessing.
type File struct {
	table    *moneytable.Table
	statuses *Statuses

	clicks, ids []*moneytable.Column
	item, order *moneytable.Column   // nil if the file has no such column
	spare       []*moneytable.Column // unused columns that could hold transaction IDs
	// codedIDs is set if the IDs contain digits and no spaces, which sets them apart from labels.
	codedIDs bool
}

// Open reads and checks the file src. It describes the file in out, and counts the rows that
// [File.Sales] omits. If the file could be misread, the error is a [*textfile.FormatError]. The caller
// must close the File.
func Open(src sheet.Source, m salesapi.TableMapping, defaultCurrency string, out *salesapi.TableImportResult) (*File, error) {
	t, err := moneytable.Open(src, &spec, m, defaultCurrency)
	if err != nil {
		return nil, err
	}
	f := &File{table: t, statuses: NewStatuses(t, m.Statuses)}
	if err = f.checkColumns(); err == nil {
		err = f.describe(out)
	}
	if err = t.Refusal(err); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Close removes the temporary files of f.
func (f *File) Close() error { return f.table.Close() }

// describe adds the mapping and the totals of f to out.
func (f *File) describe(out *salesapi.TableImportResult) error {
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
		if s.Status == salesapi.StatusIgnore {
			out.Ignored++
		}
		switch {
		case s.Err != nil:
		case s.HasPayout:
			totals.Add(s.Currency, s.Status, s.Payout)
		case f.table.Field(postback.Payout) != nil && s.Status != salesapi.StatusIgnore && s.Status != postback.Rejected:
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
				if s := f.parseRow(r); s.Status != salesapi.StatusIgnore && !yield(s, nil) {
					return
				}
			}
		}
	}
}

// parseRow converts r. The status of the result can also be [salesapi.StatusIgnore].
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
			if c == f.order && len(s.IDs) > 1 {
				s.Order = id
			}
		}
	}
	if f.item != nil && !r.Cells[f.item.Index].IsEmpty() {
		s.Item = strings.Clone(r.Cells[f.item.Index].Displayed())
	}
	for _, c := range f.spare {
		if id, _ := parseID(&r.Cells[c.Index]); id != "" {
			s.SpareIDs = append(s.SpareIDs, SpareID{c.Name, id})
		}
	}
	var err error
	s.Status, err = f.statuses.Of(r)
	s.Err = f.table.RowError(r.Line, s.Err, err)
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
		return "", fmt.Errorf("%q has a control character, or more than %d bytes", textfile.Clip(id), click.MaxTxID)
	case postback.IsMacro(id):
		return "", fmt.Errorf("is %q, a macro that was not filled in", textfile.Clip(id))
	}
	// Programs that take a column of IDs for numbers add decimals.
	if whole, fraction, ok := strings.Cut(id, "."); ok && fraction != "" && strings.Trim(fraction, "0") == "" && strings.Trim(whole, "0123456789") == "" {
		id = whole
	}
	return id, nil
}
