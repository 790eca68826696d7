package costfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"turnout/clicklog/click"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/files/moneytable"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

// Import reads the file src and books its rows, counting them in out. Importing the same file again
// has no effect. If the file is refused, nothing is booked. After other errors, some costs may have
// been booked.
func (im *Importer) Import(ctx context.Context, src sheet.Source, o salesapi.CostTableOptions, out *salesapi.CostImportResult) error {
	settings := im.store.Settings()
	env := Environment{DefaultCurrency: settings.ConversionSettings().DefaultCurrency, Now: im.now(), GetLink: im.store.Get}
	env.Tags = func() (map[string]bool, error) { return im.tags(ctx) }
	f, err := Open(src, o, env, &out.TableImportResult)
	if err != nil {
		return err
	}
	defer f.Close()
	return im.book(ctx, f.Rows(), f.layout(), o, out)
}

// An Environment holds what reading a file needs to know about the cluster.
type Environment struct {
	DefaultCurrency string
	Now             time.Time
	GetLink         func(link.Key) (*link.Link, error) // returns raftstore.ErrNotFound if there is none
	Tags            func() (map[string]bool, error)    // returns the tags of all links; needed only for earnings
}

// A File is an ad platform's file that has been checked and can be read without guessing.
type File struct {
	table *moneytable.Table
	opts  salesapi.CostTableOptions
	env   Environment

	day, end, click *moneytable.Column // nil if the file has no such column
	selectors       []selector
	dateOrder       sheet.DateOrder
	likelyOrder     sheet.DateOrder // suggested for the dates that dateOrder doesn't resolve
	strayOrder      sheet.DateOrder // set if a single date has this order, and the others the opposite one

	earnings *earningsReader // nil for a file of costs

	days        map[string]parsedDay // cache for parseDay
	linkNumbers map[string]string    // cache for resolveLink
}

// A selector is a column that selects the clicks to which a cost applies.
type selector struct {
	name string
	*moneytable.Column
}

// value returns the text of s in a row.
func (s selector) value(cells []sheet.Cell) (string, error) {
	value, err := cells[s.Index].Identifier()
	switch {
	case err != nil:
		return "", advice.InField(s.name, err)
	case len(value) > costs.MaxValue || strings.ContainsFunc(value, unicode.IsControl):
		return "", fmt.Errorf("%.40q has a control character, or more than %d bytes", value, costs.MaxValue)
	}
	return value, nil
}

// maxCached is the maximum number of entries in each cache of a File.
const maxCached = 10_000

// Open reads and checks the file src. It describes the file in out, and counts the rows that
// [File.Rows] omits. If the file could be misread, the error is a [*textfile.FormatError]. The caller
// must close the File.
func Open(src sheet.Source, o salesapi.CostTableOptions, env Environment, out *salesapi.TableImportResult) (*File, error) {
	t, err := moneytable.Open(src, specFor(&o), o.TableMapping, env.DefaultCurrency)
	if err != nil {
		return nil, err
	}
	f := &File{table: t, opts: o, env: env, days: map[string]parsedDay{}, linkNumbers: map[string]string{}}
	check := f.checkColumns
	if o.Earnings {
		f.earnings = newEarningsReader(f)
		check = f.earnings.checkColumns
	}
	if err = check(); err == nil {
		err = f.describe(out)
	}
	if err = t.Refusal(err); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Close removes the temporary files of f.
func (f *File) Close() error { return f.table.Close() }

// describe adds the mapping and the totals of f to out. It fails if most rows cover several
// days.
func (f *File) describe(out *salesapi.TableImportResult) error {
	var totals moneytable.Totals
	var days, periods int // numbers of rows
	var firstPeriod error
	for r, err := range f.table.Rows() {
		if err != nil {
			return err
		}
		row, ok := f.parseRow(r)
		switch {
		case !ok:
			out.Ignored++
			if !r.Skipped && !r.HasAmount {
				out.Note(r.Line, "rows without an amount were skipped")
			}
		case r.Err == nil && f.coversSeveralDays(r.Cells):
			periods++
			if firstPeriod == nil {
				firstPeriod = textfile.NewFormatError(r.Line, f.periodError(r.Cells))
			}
		case row.Err == nil && row.Void:
			days++
			out.Note(r.Line, "rows whose status is rejected were skipped")
		case row.Err == nil:
			days++
			totals.Add(cmp.Or(row.Currency, f.env.DefaultCurrency), "", row.Amount)
		}
	}
	if f.earnings != nil {
		f.earnings.doubtUnassigned()
	}
	if periods > 0 && periods >= days {
		return firstPeriod
	}
	f.table.Describe(out)
	out.Totals = totals.List()
	return nil
}

// Rows returns the rows of f.
func (f *File) Rows() Rows {
	return func(yield func(Row, error) bool) {
		for r, err := range f.table.Rows() {
			if err != nil {
				yield(Row{}, err)
			} else if row, ok := f.parseRow(r); ok && !yield(row, nil) {
				return
			}
		}
	}
}

// parseRow converts r. It returns false if r is to be ignored.
func (f *File) parseRow(r *moneytable.Row) (row Row, ok bool) {
	if r.Skipped || r.Err == nil && (!r.HasAmount || r.Amount.IsZero() && f.identify(r.Cells) == moneytable.Incomplete) {
		return row, false
	}
	row = Row{Line: r.Line, Amount: r.Amount, Currency: r.Currency}
	if f.earnings != nil {
		ok = f.earnings.parseRow(r, &row)
		return row, ok
	}
	var dayErr, conditionsErr error
	if f.click != nil && !r.Cells[f.click.Index].IsEmpty() {
		row.ClickID = strings.ToLower(r.Cells[f.click.Index].Text)
		row.Date, dayErr = f.dayOfClick(r.Cells[f.click.Index].Text)
	} else {
		row.Date, dayErr = f.dayOfRow(r.Cells)
		row.Conditions, conditionsErr = f.conditions(r.Cells)
	}
	row.Err = f.table.RowError(r.Line, r.Err, dayErr, conditionsErr)
	return row, true
}

// dayOfClick returns the date of a click in the ad account's time zone, given its click ID.
func (f *File) dayOfClick(text string) (time.Time, error) {
	id, err := click.ParseID([]byte(text))
	if err != nil || !id.Signed {
		return time.Time{}, fmt.Errorf("%.60q is not a click ID of this cluster", text)
	}
	year, month, day := id.Time.In(f.opts.Zone).Date()
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC), nil
}

// dayOfRow returns the date in the row's column of days.
func (f *File) dayOfRow(cells []sheet.Cell) (time.Time, error) {
	switch {
	case f.day == nil:
		return time.Time{}, errors.New("the row has an amount, but no click ID")
	case cells[f.day.Index].Err != nil:
		return time.Time{}, cells[f.day.Index].Err
	case cells[f.day.Index].IsEmpty():
		return time.Time{}, errors.New("the row has an amount, but no day, and it isn't the total of other rows")
	}
	text := cells[f.day.Index].Text
	day := f.parseDay(text)
	switch {
	case f.coversSeveralDays(cells):
		return time.Time{}, f.periodError(cells)
	case day.err == nil && f.isFuture(day.date):
		return time.Time{}, fmt.Errorf("%s is in the future", text)
	}
	return day.date, day.err
}

// A parsedDay is the result of parsing a day.
type parsedDay struct {
	date   time.Time
	period string // the date in a canonical form, the likelier one if it is ambiguous; empty on other errors
	err    error
}

func (f *File) parseDay(text string) parsedDay {
	day, ok := f.days[text]
	if ok {
		return day
	}
	switch date, err := sheet.ParseDay(text, f.dateOrder); {
	case errors.Is(err, sheet.ErrAmbiguousDate):
		// The totals are checked as if the user had chosen the first remedy.
		if likely, err := sheet.ParseDay(text, f.likelyOrder); err == nil {
			day.period = likely.Format(time.DateOnly)
		}
		first, second := orderNames[f.likelyOrder], orderNames[otherOrder(f.likelyOrder)]
		day.err = advice.Newf("%q is ambiguous", textfile.Clip(text)).InText("; set dates=%s or dates=%s", first, second).
			Offer(advice.Set("dates", first), advice.Set("dates", second))
	case f.strayOrder != 0 && sheet.OrderOf(text) == f.strayOrder:
		day.err = fmt.Errorf("%q has day and month in another order than the other dates", textfile.Clip(text))
	case err != nil:
		day.err = fmt.Errorf("%q is not a day such as 2026-12-24", textfile.Clip(text))
	default:
		day.date, day.period = date, date.Format(time.DateOnly)
	}
	if len(f.days) < maxCached && len(text) <= costs.MaxValue {
		f.days[strings.Clone(text)] = day
	}
	return day
}

// coversSeveralDays reports whether the row has a period that doesn't end on its first day.
func (f *File) coversSeveralDays(cells []sheet.Cell) bool {
	if f.end == nil {
		return false
	}
	first := f.parseDay(cells[f.day.Index].Text)
	return first.err == nil && first.period != f.parseDay(cells[f.end.Index].Text).period
}

// periodError returns the error for a row that covers several days.
func (f *File) periodError(cells []sheet.Cell) error {
	return fmt.Errorf("the row covers all days from %s to %s; %s",
		textfile.Clip(cells[f.day.Index].Text), cmp.Or(textfile.Clip(cells[f.end.Index].Text), "an unknown end"), f.exportByDay())
}

// conditions returns the conditions that select the clicks of a row.
func (f *File) conditions(cells []sheet.Cell) ([]costs.Condition, error) {
	var conds []costs.Condition
	for _, s := range f.selectors {
		if cells[s.Index].IsEmpty() {
			continue
		}
		value, err := s.value(cells)
		if err == nil && s.name == costs.Link {
			value, err = f.resolveLink(value)
		}
		if err != nil {
			return nil, err
		}
		conds = append(conds, costs.Condition{Name: s.name, Value: strings.Clone(value)})
	}
	if len(conds) == 0 && (len(f.selectors) > 0 || len(f.opts.Filters) == 0) {
		return nil, errors.New("the row has an amount, but no campaign, link or the like, and it isn't the total of other rows")
	}
	for _, filter := range f.opts.Filters {
		if slices.ContainsFunc(conds, func(c costs.Condition) bool { return c.Name == filter.Name }) {
			return nil, fmt.Errorf("the file has a column for %s, and so has the filter; use only one", filter.Name)
		}
		conds = append(conds, filter)
	}
	if len(conds) > costs.MaxConditions {
		return nil, fmt.Errorf("%d columns identify the clicks, want at most %d", len(conds), costs.MaxConditions)
	}
	slices.SortFunc(conds, func(a, b costs.Condition) int { return strings.Compare(a.Name, b.Name) })
	return conds, nil
}

// resolveLink returns the number of the link that text refers to, in decimal. text is a slug, a
// host and slug, or a URL.
func (f *File) resolveLink(text string) (string, error) {
	if number, ok := f.linkNumbers[text]; ok {
		return number, nil
	}
	name := text
	if u, err := url.Parse(text); err == nil && u.Host != "" {
		name = u.Host + u.Path
	}
	host, slug, _ := strings.Cut(name, "/")
	for _, k := range [][2]string{{"", name}, {host, slug}, {"", slug}} {
		key, err := link.ParseKey(k[0], "", k[1])
		if err != nil {
			continue
		}
		l, err := f.env.GetLink(key)
		if err == nil {
			number := strconv.FormatUint(l.Number, 10)
			if len(f.linkNumbers) < maxCached {
				f.linkNumbers[strings.Clone(text)] = number
			}
			return number, nil
		}
		if !errors.Is(err, raftstore.ErrNotFound) {
			return "", err
		}
	}
	return "", fmt.Errorf("link %.100q not found", text)
}
