package costfiles

import (
	"slices"
	"strings"

	"turnout/clicklog/dimension"
	"turnout/internal/advice"
	"turnout/internal/sheet"
	"turnout/sales/files/moneytable"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

// These are the fields other than selectorFields and the currency.
const (
	dayField   = "day"
	endField   = "end" // last day of a period that starts on dayField
	costField  = "cost"
	clickField = "click_id" // used by files with one row per click, which need no day
)

const campaignField = "utm_campaign"

// selectorFields lists the fields that can select the clicks to which a cost applies.
var selectorFields = append([]string{costs.Link}, dimension.Names()...)

// isDefaultSelector reports whether a column selects clicks without being mapped explicitly.
// Columns such as country and device do not, because ad platforms use them only to break down a
// campaign's cost.
func isDefaultSelector(name string) bool {
	return name == costs.Link || strings.HasPrefix(name, "utm_") || strings.HasPrefix(name, "sub")
}

// specFor returns the description of a table of costs. If there are filters, the file needs no selector
// column.
func specFor(o *salesapi.CostTableOptions) *moneytable.Spec {
	if o.Earnings {
		return earningsSpec(o)
	}
	spec := baseSpec
	spec.Fields = slices.Clone(spec.Fields)
	for _, name := range selectorFields {
		spec.Fields = append(spec.Fields, moneytable.Field{Name: name, Names: sheet.NewWords(name, selectorNames[name]), ExplicitOnly: !isDefaultSelector(name)})
	}
	preferExplicit(&spec, o, selectorFields)
	spec.Required = [][]string{{dayField, clickField}, {costField}}
	if len(o.Filters) == 0 {
		spec.Required = append(spec.Required, append([]string{clickField}, selectorFields...))
	}
	return &spec
}

// preferExplicit turns off the detection of the given fields if the mapping names a column for one of them.
func preferExplicit(spec *moneytable.Spec, o *salesapi.CostTableOptions, fields []string) {
	for key := range o.Columns {
		if f := spec.Lookup(key); f != nil && slices.Contains(fields, f.Name) {
			for i := range spec.Fields {
				spec.Fields[i].ExplicitOnly = spec.Fields[i].ExplicitOnly || slices.Contains(fields, spec.Fields[i].Name)
			}
		}
	}
}

// FieldName returns the name of the field that key refers to in a mapping of columns.
func FieldName(key string) (string, error) {
	return specFor(&salesapi.CostTableOptions{}).FieldName(key)
}

// checkColumns completes the mapping of the columns. It records a doubt if a column is missing, or
// if one that would be skipped could change what is booked.
func (f *File) checkColumns() error {
	t := f.table
	if !slices.ContainsFunc(selectorFields, func(name string) bool { return t.Field(name) != nil }) && t.Field(clickField) == nil {
		f.inferSelector()
	}
	f.day = t.Field(dayField)
	f.end = t.Field(endField)
	f.click = t.Field(clickField)
	f.findSelectors(selectorFields)
	f.checkDays()
	if t.Field(costField) == nil {
		t.DoubtMissing(advice.Newf("there is no column with the cost"), costField)
	}
	if len(f.selectors) == 0 && f.click == nil && len(f.opts.Filters) == 0 {
		t.DoubtMissing(advice.Newf("there is no column that identifies the clicks, such as campaign, link or sub1"), "campaign")
	}
	return t.Check(f.tableLayout())
}

// inferSelector looks for a column that selects clicks, in a table where none has the name of a selector.
func (f *File) inferSelector() {
	t := f.table
	t.UseByContent(campaignField, func(c *moneytable.Column) bool { return !c.HasNumbers() && !c.HasDates() })
	if len(f.opts.Filters) > 0 {
		return
	}
	// Any other column about the campaign could hold its name, which links are more likely to have.
	campaigns := slices.DeleteFunc(t.Undecided(), func(c *moneytable.Column) bool {
		return !campaignNames.Mentioned(c.Title) || campaignSettings.Mentioned(c.Title)
	})
	if len(campaigns) == 1 && sheet.Fold(campaigns[0].Title) == "campaignid" {
		t.Use(campaigns[0], campaignField)
		t.Note("the costs apply to clicks whose utm_campaign is the ID in the column %s, not the campaign's name", campaigns[0].Quoted())
		return
	}
	unused := t.Undecided()
	if i := slices.IndexFunc(unused, func(c *moneytable.Column) bool { return platformNames.Has(sheet.Fold(c.Title)) }); i >= 0 {
		t.DoubtSkipped(unused[i], "ad platforms", sourceField, true)
	}
}

// findSelectors sets the selectors to the columns of the given fields.
func (f *File) findSelectors(fields []string) {
	for _, name := range fields {
		if c := f.table.Field(name); c != nil {
			f.selectors = append(f.selectors, selector{name, c})
		}
	}
}

// tableLayout tells the table how to recognize totals.
func (f *File) tableLayout() moneytable.Layout {
	keys := slices.DeleteFunc([]*moneytable.Column{f.day, f.click}, func(c *moneytable.Column) bool { return c == nil })
	for _, s := range f.selectors {
		keys = append(keys, s.Column)
	}
	slices.SortFunc(keys, func(a, b *moneytable.Column) int { return a.Index - b.Index })
	return moneytable.Layout{Keys: keys, Attributes: []*moneytable.Column{f.end}, Identify: f.identify, Period: f.period}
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
