package conversionfiles

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"turnout/admin/linkfile/sheet"
	"turnout/clicklog/click"
	"turnout/internal/advice"
	"turnout/node/sales/moneytable"
	"turnout/redirect/postback"
)

// checkColumns completes the mapping of the columns. It returns an error if a column is missing, or
// if one that would be skipped could change what is booked.
func (f *File) checkColumns() error {
	t := f.table
	f.adjustByValues()
	f.clicks, f.ids = t.All(postback.ClickID), t.All(postback.TxID)
	f.status, f.item = t.Field(postback.Status), t.Field(itemField)
	if len(f.clicks)+len(f.ids) == 0 {
		return t.RefuseMissing(advice.Newf("there is no column with click IDs or order numbers"), postback.TxID)
	}
	// A file without payouts can still approve or reject known conversions.
	if t.Field(postback.Payout) == nil && (f.status == nil || t.HasUnusedAmounts()) {
		return t.RefuseMissing(advice.Newf("there is no column with the payout").WithSummary("there is no column with the revenue"), postback.Payout)
	}
	for _, c := range t.Undecided() {
		switch {
		case f.looksLikeStatuses(c):
			return t.RefuseSkipped(c, "statuses", postback.Status)
		case f.looksLikeIDs(c):
			return t.RefuseSkipped(c, "transaction IDs", postback.TxID)
		}
	}
	f.codedIDs = slices.ContainsFunc(f.ids, func(c *moneytable.Column) bool { return c.Most(isCode) })
	return t.Check(moneytable.Layout{
		Keys:       slices.Concat(f.ids, f.clicks, []*moneytable.Column{f.item}),
		Attributes: []*moneytable.Column{f.status},
		Identify:   f.identify,
		Status: func(cells []sheet.Cell) string {
			status, _ := f.parseStatus(cells) // the error is reported with the row
			return status
		},
		IsHeading: func(text string) bool { return f.statusOf(text) != "" },
	})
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

// maxStatuses is the number of distinct values beyond which a column of unknown words is not taken
// for statuses.
const maxStatuses = 6

// looksLikeStatuses reports whether the unused column c could turn sales into leads or rejections.
func (f *File) looksLikeStatuses(c *moneytable.Column) bool {
	var telling, rejections int
	for _, value := range c.Values {
		status := f.statusOf(value)
		if status != "" && !vagueStatuses.Has(sheet.Fold(value)) {
			telling++
		}
		if status == postback.Rejected || status == "" && reversalWords.Has(sheet.Fold(value)) {
			rejections++
		}
	}
	isFlag := !slices.ContainsFunc(c.Values, func(value string) bool { _, err := sheet.ParseBool(value); return err != nil })
	isSet := slices.ContainsFunc(c.Values, func(value string) bool { yes, _ := sheet.ParseBool(value); return yes })
	few := len(c.Values) <= 2*maxStatuses
	isUnknown := func(value string) bool { return f.statusOf(value) == "" && !progressWords.Has(sheet.Fold(value)) }
	hasOtherStatuses := few && !isFlag && !c.HasDates() && statusStems.In(c.Title) && salePartStems.In(c.Title) && slices.ContainsFunc(c.Values, isUnknown)
	if f.status != nil {
		// A date of cancellation adds nothing if the column of statuses reports rejections too.
		marksRejections := isFlag && isSet ||
			c.HasDates() && !slices.ContainsFunc(f.status.Values, func(value string) bool { return f.statusOf(value) == postback.Rejected })
		return !f.status.Explicit && (rejections > 0 && few || hasOtherStatuses || marksRejections && rejectionStems.In(c.Title))
	}
	switch {
	case telling+rejections > 0 && few, hasOtherStatuses:
		return true
	case c.HasAmounts():
		return false // the table checks it as an amount
	case rejectionStems.In(c.Title):
		return isSet || !isFlag
	case descriptiveStems.In(c.Title) || c.HasDates() || len(c.Values) > maxStatuses:
		return false
	case statusStems.In(c.Title):
		return true
	}
	// Statuses in an unknown language are a few short words, or small codes that include 0 or -1.
	isWord := func(value string) bool {
		return len(strings.Fields(value)) <= 3 && !strings.ContainsFunc(value, func(r rune) bool {
			return !unicode.IsLetter(r) && !unicode.IsMark(r) && !strings.ContainsRune(" _-", r)
		}) &&
			(len(value) > 3 || isFlag || value != strings.ToUpper(value) || len(value) == 1)
	}
	isSmall := func(value string) bool { n, err := strconv.Atoi(value); return err == nil && n >= -9 && n <= 9 }
	hasCodes := c.Most(isSmall) && (slices.Contains(c.Values, "0") || slices.Contains(c.Values, "-1"))
	return len(c.Values) > 1 && (hasCodes || c.Most(isWord)) && !spec.UnrelatedStems.In(c.Title)
}

// looksLikeIDs reports whether the unused column c could tell orders apart, or match them to the
// conversions that postbacks have booked.
func (f *File) looksLikeIDs(c *moneytable.Column) bool {
	if c.HasDates() || c.HasAmounts() && !c.Most(sheet.IsRounded) || descriptiveStems.In(c.Title) || numbersRows(c) {
		return false
	}
	if (spec.UnrelatedStems.In(c.Title) || spec.AmountStems.In(c.Title)) && !idStems.In(c.Title) && c.HasNumbers() {
		return false
	}
	isID := func(value string) bool {
		return isCode(value) && (len(value) >= 3 || idStems.In(c.Title)) && !strings.ContainsAny(value, ":@%") && strings.Count(value, ".") < 3
	}
	// The rows of one order share its ID, so allow for some repetition.
	mostlyDistinct := len(c.Values) == moneytable.MaxValues || 3*len(c.Values) > c.Count
	return mostlyDistinct && c.Most(isID)
}
