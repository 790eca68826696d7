package costfiles

import (
	"slices"
	"strings"
	"time"

	"turnout/admin/api"
	"turnout/admin/linkfile/sheet"
	"turnout/clicklog/reports/columns"
	"turnout/internal/advice"
	"turnout/node/sales/moneytable"
	"turnout/raftstore/state/costs"
)

// These are the fields other than selectorFields and the currency.
const (
	dayField   = "day"
	endField   = "end" // last day of a period that starts on dayField
	costField  = "cost"
	clickField = "click_id" // used by files with one row per click, which need no day
)

// selectorFields lists the fields that can select the clicks to which a cost applies.
var selectorFields = append([]string{costs.Link}, columns.Dimensions()...)

// isDefaultSelector reports whether a column selects clicks without being mapped explicitly.
// Columns such as country and device do not, because ad platforms use them only to break down a
// campaign's cost.
func isDefaultSelector(name string) bool {
	return name == costs.Link || strings.HasPrefix(name, "utm_") || strings.HasPrefix(name, "sub")
}

// specFor returns the description of a table of costs. If the mapping names any selector column,
// no others are detected. If there are filters, the file needs no selector column.
func specFor(o *api.CostTableOptions) *moneytable.Spec {
	spec := baseSpec
	spec.Fields = slices.Clone(spec.Fields)
	first := len(spec.Fields)
	for _, name := range selectorFields {
		spec.Fields = append(spec.Fields, moneytable.Field{Name: name, Names: sheet.NewWords(name, selectorNames[name]), ExplicitOnly: !isDefaultSelector(name)})
	}
	for key := range o.Columns {
		if f := spec.Lookup(key); f != nil && slices.Contains(selectorFields, f.Name) {
			for i := first; i < len(spec.Fields); i++ {
				spec.Fields[i].ExplicitOnly = true
			}
		}
	}
	spec.Required = [][]string{{dayField, clickField}, {costField}}
	if len(o.Filters) == 0 {
		spec.Required = append(spec.Required, append([]string{clickField}, selectorFields...))
	}
	return &spec
}

// FieldName returns the name of the field that key refers to in a mapping of columns.
func FieldName(key string) (string, error) { return specFor(&api.CostTableOptions{}).FieldName(key) }

// exportByDay tells the user how to get a file that can be imported.
const exportByDay = "export the report with a row for each day (in Google Ads: Segment, Time, Day; in Meta: Breakdown, Day)"

// checkColumns completes the mapping of the columns. It returns an error if a column is missing, or
// if one that would be skipped could change what is booked.
func (f *File) checkColumns() error {
	t := f.table
	f.day, f.end, f.click = t.Field(dayField), t.Field(endField), t.Field(clickField)
	keys := []*moneytable.Column{f.day, f.click}
	for _, name := range selectorFields {
		if c := t.Field(name); c != nil {
			f.selectors, keys = append(f.selectors, selector{name, c}), append(keys, c)
		}
	}
	switch {
	case f.day == nil && f.click == nil:
		return t.RefuseMissing(advice.Newf("there is no column with the day; %s", exportByDay), dayField)
	case t.Field(costField) == nil:
		return t.RefuseMissing(advice.Newf("there is no column with the cost"), costField)
	case len(f.selectors) == 0 && f.click == nil && len(f.opts.Filters) == 0:
		return t.RefuseMissing(advice.Newf("there is no column that identifies the clicks, such as campaign, link or sub1"), "campaign")
	}
	if err := f.checkDays(); err != nil {
		return err
	}
	keys = slices.DeleteFunc(keys, func(c *moneytable.Column) bool { return c == nil })
	slices.SortFunc(keys, func(a, b *moneytable.Column) int { return a.Index - b.Index })
	return t.Check(moneytable.Layout{Keys: keys, Attributes: []*moneytable.Column{f.end}, Identify: f.identify, Period: f.period})
}

// checkDays determines the order of day and month. It returns an error if the column of days may
// hold the starts of longer periods.
func (f *File) checkDays() error {
	// Next to a column of days, an end date is that of the campaign.
	if f.end != nil && (f.day == nil || !f.end.Explicit && dayNames.Has(sheet.Fold(f.day.Title))) {
		f.table.Skip(f.end)
		f.end = nil
	}
	if f.day == nil {
		return nil
	}
	switch f.dateOrder = f.day.Order; f.opts.Dates {
	case "day-first":
		f.dateOrder = sheet.DayFirst
	case "month-first":
		f.dateOrder = sheet.MonthFirst
	}
	if f.end != nil || f.day.Explicit || dayNames.Has(sheet.Fold(f.day.Title)) && !f.hasPeriodicDays() || f.hasConsecutiveDays() {
		return nil
	}
	return f.table.Refuse(advice.Newf("the column %s may hold the start of a longer period; %s", f.day.Quoted(), exportByDay).
		InText(", or set column=day=%s if each row is one day", moneytable.Argument(f.day.Name)).InSummary(", or use this column if each row is one day").
		Offer(advice.Column(dayField, f.day.Name)))
}

// hasPeriodicDays reports whether the dates in the column of days look like those of a report by
// month or by week.
func (f *File) hasPeriodicDays() bool {
	days, weekdays, startMonths := map[time.Time]bool{}, map[time.Weekday]bool{}, true
	for _, value := range f.day.Values {
		if day := f.parseDay(value); day.err == nil {
			days[day.date], weekdays[day.date.Weekday()] = true, true
			startMonths = startMonths && day.date.Day() == 1
		}
	}
	return len(days) >= 2 && startMonths || len(days) >= 3 && len(weekdays) == 1
}

// hasConsecutiveDays reports whether most dates in the column of days are next to another one.
func (f *File) hasConsecutiveDays() bool {
	days := map[int64]bool{}
	for _, value := range f.day.Values {
		days[f.parseDay(value).date.Unix()] = true
	}
	return f.day.Most(func(value string) bool {
		date := f.parseDay(value).date
		return days[date.AddDate(0, 0, 1).Unix()] || days[date.AddDate(0, 0, -1).Unix()]
	})
}

// identify implements [moneytable.Layout.Identify].
func (f *File) identify(cells []sheet.Cell) moneytable.Identity {
	if f.click != nil && !cells[f.click.Index].IsEmpty() {
		return moneytable.Complete
	}
	selects := len(f.selectors) == 0 || slices.ContainsFunc(f.selectors, func(s selector) bool { return !cells[s.Index].IsEmpty() })
	if f.day == nil || !selects {
		return moneytable.Incomplete
	}
	// A mistyped day is rejected later. It must not be taken for the label of a total.
	if day := cells[f.day.Index].Text; f.parseDay(day).err == nil || day != "" && day[0] >= '0' && day[0] <= '9' && len(f.selectors) > 0 && !sheet.MentionsTotal(day) {
		return moneytable.Complete
	}
	return moneytable.Incomplete
}

// period implements [moneytable.Layout.Period].
func (f *File) period(cells []sheet.Cell) string {
	if f.day == nil || f.coversSeveralDays(cells) {
		return ""
	}
	return f.parseDay(cells[f.day.Index].Text).period
}

// layout describes the columns of f for recognizing a repeated import.
func (f *File) layout() layout {
	l := layout{selectors: map[string]int{}}
	for _, c := range f.table.Columns {
		l.header = append(l.header, c.Name)
	}
	for _, s := range f.selectors {
		l.selectors[s.name] = s.Index
	}
	return l
}
