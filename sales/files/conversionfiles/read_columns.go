package conversionfiles

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"turnout/clicklog/click"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/redirect/postback"
	"turnout/sales/files/moneytable"
)

// checkColumns completes the mapping of the columns. It records a doubt if a column is missing, or
// if one that would be skipped could change what is booked.
func (f *File) checkColumns() error {
	t := f.table
	f.adjustByValues()
	f.clicks = t.All(postback.ClickID)
	t.UseByContent(postback.Status, func(c *moneytable.Column) bool {
		return c.Most(func(value string) bool { return f.statuses.statusOf(value) != "" })
	})
	t.UseByContent(postback.TxID, f.looksLikeIDs)
	f.checkIDs()
	// A file without payouts can still approve or reject known conversions.
	if t.Field(postback.Payout) == nil && (t.Field(postback.Status) == nil || t.HasUnusedAmounts()) {
		t.DoubtMissing(advice.Newf("there is no column with the payout").WithSummary("there is no column with the revenue"), postback.Payout)
	}
	f.statuses.Check()
	f.item = t.Field(itemField)
	f.codedIDs = slices.ContainsFunc(f.ids, func(c *moneytable.Column) bool { return c.Most(isCode) })
	return t.Check(f.statuses.Layout(moneytable.Layout{Keys: slices.Concat(f.ids, f.clicks, []*moneytable.Column{f.item}), Identify: f.identify}))
}

// checkIDs sets the columns of IDs. An unused column that looks like one matters only if there is no
// other, or if postbacks have used its values.
func (f *File) checkIDs() {
	t := f.table
	f.spare = slices.DeleteFunc(t.Undecided(), func(c *moneytable.Column) bool { return !f.looksLikeIDs(c) })
	switch {
	case t.Field(postback.TxID) != nil:
	case len(f.clicks) == 0:
		t.DoubtMissing(advice.Newf("there is no column with click IDs or order numbers; a report without them can be imported as earnings"), postback.TxID)
	case len(f.spare) > 0:
		hasIDName := func(c *moneytable.Column) bool { return idStems.In(c.Title) }
		t.DoubtSkipped(likeliest(f.spare, hasIDName), "transaction IDs", postback.TxID, true)
	}
	f.ids = t.All(postback.TxID)
	if i := slices.IndexFunc(f.ids, func(c *moneytable.Column) bool { return spec.UnrelatedStems.In(c.Title) }); i > 0 && !f.ids[0].Explicit {
		f.order = f.ids[i]
	}
}

// likeliest returns the first column that has the earliest of the signs, or else the first column.
func likeliest(columns []*moneytable.Column, signs ...func(*moneytable.Column) bool) *moneytable.Column {
	for _, has := range signs {
		if i := slices.IndexFunc(columns, has); i >= 0 {
			return columns[i]
		}
	}
	return columns[0]
}

// adjustByValues uses the columns that hold click IDs, whatever their names, and skips a column of
// IDs that only numbers the rows.
func (f *File) adjustByValues() {
	t := f.table
	for _, c := range t.Columns {
		if c.Explicit || slices.Contains(t.All(postback.ClickID), c) {
			continue
		}
		isID := slices.Contains(t.All(postback.TxID), c)
		switch {
		case isID && len(t.All(postback.TxID)) > 1 && sheet.Fold(c.Title) == "id" && numbersRows(c):
			t.Skip(c)
		case isID && sheet.Fold(c.Title) != "transactionid":
			// Only that name is used for both, and a shop's order numbers could resemble click IDs.
		case slices.ContainsFunc(c.Values, isRecentClickID):
			if c.Most(isClickID) {
				t.Skip(c)
			}
			t.Use(c, postback.ClickID)
		}
	}
}

// isRecentClickID reports whether text is a signed click ID with a plausible time. The time sets it
// apart from a hash of the same length.
func isRecentClickID(text string) bool {
	id, err := click.ParseID([]byte(text))
	return err == nil && id.Signed && strings.Trim(strings.ToLower(text), "0123456789abcdef") != "" && id.Time.Before(time.Now().AddDate(1, 0, 0))
}

// numbersRows reports whether the values of c are 1, 2, 3 and so on.
func numbersRows(c *moneytable.Column) bool {
	for i, value := range c.Values {
		if value != strconv.Itoa(i+1) {
			return false
		}
	}
	return c.Repeats == 0
}

// identify implements [moneytable.Layout.Identify].
func (f *File) identify(cells []sheet.Cell) moneytable.Identity {
	if f.clickID(cells) != "" {
		return moneytable.Certain
	}
	for _, c := range f.ids {
		if cell := &cells[c.Index]; !cell.IsEmpty() && (!f.codedIDs || isCode(cell.Text)) {
			return moneytable.Complete
		}
	}
	if slices.ContainsFunc(f.clicks, func(c *moneytable.Column) bool { return isCode(cells[c.Index].Text) }) {
		return moneytable.Complete // someone else's sub-ID
	}
	return moneytable.Incomplete
}

// isCode reports whether text has a digit and no space, as IDs do.
func isCode(text string) bool {
	return strings.ContainsAny(text, "0123456789") && !strings.Contains(text, " ")
}

// looksLikeIDs reports whether the unused column c could tell orders apart, or match them to the
// conversions that postbacks have booked.
func (f *File) looksLikeIDs(c *moneytable.Column) bool {
	if c.HasDates() || c.HasAmounts() && !c.Most(sheet.IsRounded) || descriptiveStems.In(c.Title) || numbersRows(c) {
		return false
	}
	hasIDName := idStems.In(c.Title)
	if !hasIDName && c.HasNumbers() {
		// Unlike counts and prices, numeric IDs are long, and all about as long.
		isAsLong := func(value string) bool {
			return len(value) >= 4 && c.Most(func(other string) bool { return len(other) == len(value) || len(other) == len(value)+1 })
		}
		if f.table.IsMetric(c) || !slices.ContainsFunc(c.Values, isAsLong) {
			return false
		}
	}
	// An order has only one click, so a value that several clicks share is that of a product.
	if c.Repeats > 0 && slices.ContainsFunc(f.clicks, func(clicks *moneytable.Column) bool { return clicks.Repeats == 0 && clicks.Count >= c.Count }) {
		return false
	}
	isID := func(value string) bool {
		return isCode(value) && (len(value) >= 3 || hasIDName) && !strings.ContainsAny(value, ":@%") && strings.Count(value, ".") < 3
	}
	// The rows of one order share its ID, so allow for some repetition.
	mostlyDistinct := len(c.Values) == moneytable.MaxValues || 3*len(c.Values) > c.Count
	return mostlyDistinct && c.Most(isID)
}
