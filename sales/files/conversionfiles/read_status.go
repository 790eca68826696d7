package conversionfiles

import (
	"slices"
	"strconv"
	"strings"
	"unicode"

	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/internal/textfile"
	"turnout/redirect/postback"
	"turnout/sales/files/moneytable"
	"turnout/sales/salesapi"
)

// Statuses reads the statuses in a network's table.
type Statuses struct {
	table      *moneytable.Table
	words      map[string]string  // the mapping's status words, by [statusKey]
	column     *moneytable.Column // nil if the table has no statuses
	rejections []rejectionColumn
}

// NewStatuses returns the Statuses of t. words is [api.TableMapping.Statuses].
func NewStatuses(t *moneytable.Table, words map[string]string) *Statuses {
	st := &Statuses{table: t, words: map[string]string{}}
	for word, status := range words {
		st.words[statusKey(word)] = status
	}
	return st
}

// A rejectionColumn is an unused column that marks some rows as taken back, such as "Refunded".
type rejectionColumn struct {
	*moneytable.Column
	marks []string // the values that do; in a column of dates, any value does
}

// Check finds the column of statuses, and the other columns that can contradict it. It must be called
// once the other fields have their columns, and before [Statuses.Layout] and [Statuses.Of]. It
// ignores the columns in counts.
func (st *Statuses) Check(counts ...*moneytable.Column) {
	t := st.table
	candidates := func() []*moneytable.Column {
		return slices.DeleteFunc(t.Undecided(), func(c *moneytable.Column) bool { return slices.Contains(counts, c) })
	}
	if found := slices.DeleteFunc(candidates(), func(c *moneytable.Column) bool { return !st.looksLikeStatuses(c) }); t.Field(postback.Status) == nil && len(found) > 0 {
		hasWords := func(c *moneytable.Column) bool { return !c.HasNumbers() && !isFlag(c) }
		t.DoubtSkipped(likeliest(found, st.hasKnownStatuses, hasWords), "statuses", postback.Status, true)
	}
	if st.column = t.Field(postback.Status); st.column != nil && st.column.Explicit {
		return
	}
	for _, c := range candidates() {
		switch marks := slices.DeleteFunc(slices.Clone(c.Values), func(value string) bool { return !st.marksRejection(c, value) }); {
		case len(marks) > 0:
			st.rejections = append(st.rejections, rejectionColumn{c, marks})
		case st.hasOtherStatuses(c):
			t.DoubtSkipped(c, "statuses", postback.Status, false)
		}
	}
}

// Layout returns l with what [moneytable.Table.Check] needs to know about the statuses.
func (st *Statuses) Layout(l moneytable.Layout) moneytable.Layout {
	l.Attributes = append(l.Attributes, st.column)
	l.IsHeading = func(text string) bool { return st.statusOf(text) != "" }
	l.Status = func(cells []sheet.Cell) string {
		status, _ := st.parseStatus(cells) // the error is reported with the row
		return status
	}
	return l
}

// Of returns the status of r, which can also be [salesapi.StatusIgnore], or "" if it has none.
func (st *Statuses) Of(r *moneytable.Row) (string, error) {
	status, err := st.parseStatus(r.Cells)
	if err != nil {
		return "", err
	}
	return st.applyRejections(status, r)
}

// maxStatuses is the number of distinct values beyond which a column of unknown words is not taken
// for statuses.
const maxStatuses = 6

func hasFewValues(c *moneytable.Column) bool { return len(c.Values) <= 2*maxStatuses }

func isFlag(c *moneytable.Column) bool {
	return !slices.ContainsFunc(c.Values, func(value string) bool { _, err := sheet.ParseBool(value); return err != nil })
}

// marksRejection reports whether a value in the unused column c says that its row was taken back.
func (st *Statuses) marksRejection(c *moneytable.Column, value string) bool {
	if status := st.statusOf(value); status != "" || reversalWords.Has(sheet.Fold(value)) {
		return hasFewValues(c) && status != postback.Sale && status != postback.Lead
	}
	isSet, err := sheet.ParseBool(value)
	return (isSet && isFlag(c) || err != nil && c.HasDates()) && rejectionStems.In(c.Title)
}

// hasKnownStatuses reports whether c has a word that can only be a status.
func (st *Statuses) hasKnownStatuses(c *moneytable.Column) bool {
	return hasFewValues(c) && slices.ContainsFunc(c.Values, func(value string) bool { return st.statusOf(value) != "" && !vagueStatuses.Has(sheet.Fold(value)) })
}

// isDescription reports whether c is a column such as "Name" or "Note" whose only statuses are a few
// rejections. Those raise a doubt about their own rows, not about the file.
func (st *Statuses) isDescription(c *moneytable.Column) bool {
	isText := func(value string) bool { return st.statusOf(value) == "" }
	counts := func(value string) bool { return !isText(value) && st.statusOf(value) != postback.Rejected }
	return descriptiveStems.In(c.Title) && !statusStems.In(c.Title) && c.Most(isText) && !slices.ContainsFunc(c.Values, counts)
}

// hasOtherStatuses reports whether c has unknown statuses of the payment or of an item.
func (st *Statuses) hasOtherStatuses(c *moneytable.Column) bool {
	isUnknown := func(value string) bool { return st.statusOf(value) == "" && !progressWords.Has(sheet.Fold(value)) }
	return hasFewValues(c) && !isFlag(c) && !c.HasDates() && statusStems.In(c.Title) && salePartStems.In(c.Title) && slices.ContainsFunc(c.Values, isUnknown)
}

// looksLikeStatuses reports whether the unused column c could be the column of statuses.
func (st *Statuses) looksLikeStatuses(c *moneytable.Column) bool {
	isFlag := isFlag(c)
	switch {
	case rejectionStems.In(c.Title) && (isFlag || c.HasDates()):
		return false // see marksRejection
	case st.hasKnownStatuses(c) && !st.isDescription(c), st.hasOtherStatuses(c):
		return true
	case c.HasAmounts():
		return false // the table checks it as an amount
	case rejectionStems.In(c.Title):
		return !c.HasNumbers() || !st.table.NamesAmount(c)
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
	return len(c.Values) > 1 && (hasCodes || c.Most(isWord)) && !st.table.IsMetric(c)
}

// parseStatus returns the status of a row, or "" if it has none.
func (st *Statuses) parseStatus(cells []sheet.Cell) (string, error) {
	if st.column == nil || cells[st.column.Index].Text == "" {
		return "", nil
	}
	cell := &cells[st.column.Index]
	switch status := st.statusOf(cell.Text); {
	case cell.Err != nil:
		return "", advice.InField(postback.Status, cell.Err)
	case status != "" || cell.IsEmpty():
		return status, nil
	}
	m := advice.Newf("%q is not a known status", textfile.Clip(cell.Text)).
		InText("; set its meaning with sale_status=%s, lead_status=%[1]s, rejected_status=%[1]s or ignore_status=%[1]s", moneytable.Argument(cell.Text))
	for _, parameter := range []string{"sale_status", "lead_status", "rejected_status", "ignore_status"} {
		m.Offer(advice.Set(parameter, cell.Text))
	}
	return "", advice.InField(postback.Status, m)
}

// statusOf returns the status that word means, or "" if it is unknown.
func (st *Statuses) statusOf(word string) string {
	if len(st.words) > 0 {
		if status, ok := st.words[statusKey(word)]; ok {
			return status
		}
	}
	return knownStatuses[sheet.Fold(word)]
}

// statusKey returns the key for a word of the mapping. Unlike folding, it keeps the difference
// between codes such as 1 and -1.
func statusKey(word string) string { return strings.ToLower(textfile.Trim(word)) }

// applyRejections handles a sale that an unused column marks as taken back. It fails unless the
// status or a negative amount agrees, or the mapping says what the mark means.
func (st *Statuses) applyRejections(status string, r *moneytable.Row) (string, error) {
	for _, c := range st.rejections {
		cell := &r.Cells[c.Index]
		if status == postback.Rejected || status == salesapi.StatusIgnore || r.HasAmount && !r.Amount.IsPositive() ||
			cell.IsEmpty() || !c.HasDates() && !slices.Contains(c.marks, cell.Text) {
			continue
		}
		if meaning, ok := st.words[statusKey(cell.Text)]; ok {
			status = meaning
			continue
		}
		m := advice.Newf("the row would count as revenue, but the column %s has %q", c.Quoted(), textfile.Clip(cell.Text))
		if c.HasDates() {
			const remedy = "; if the sale was taken back, give it the status rejected"
			return status, m.InText(remedy).InSummary(remedy).InText(", or else set skip_column=%s", moneytable.Argument(c.Name)).Offer(advice.Set("skip_column", c.Name))
		}
		return status, m.InText("; if the sale was taken back, set rejected_status=%s, or else skip_column=%s", moneytable.Argument(cell.Text), moneytable.Argument(c.Name)).
			Offer(advice.Set("rejected_status", cell.Text), advice.Set("skip_column", c.Name))
	}
	return status, nil
}
