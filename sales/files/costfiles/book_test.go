package costfiles

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/money"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

func (s *fakeStore) LockImports(context.Context) (func(), error) { return func() {}, nil }

func (s *fakeStore) CostsOn(date time.Time) (list []costs.Cost, err error) {
	for _, c := range s.booked {
		if c.Date.Equal(date) {
			list = append(list, c)
		}
	}
	return list, nil
}

// ImportCosts stores each cost under its day, its conditions and the name of a named source.
func (s *fakeStore) ImportCosts(_ context.Context, _ string, list []costs.Cost, dryRun bool) (uint64, error) {
	for _, c := range list {
		if err := c.Validate(); err != nil || dryRun {
			return 0, err
		}
		key := keyOf(&c)
		if c.Source.Named {
			key += " from " + c.Source.Name
		}
		if old, ok := s.booked[key]; ok && old.Source.Name != c.Source.Name {
			return 0, fmt.Errorf("the sources %q and %q both have %s", old.Source.Name, c.Source.Name, key)
		}
		s.booked[key] = c
		if c.Amount.IsZero() {
			delete(s.booked, key)
		}
	}
	return 0, nil
}

// A testFile describes a file of costs without going through the reader.
type testFile struct {
	header string // column names, separated by commas
	// mapping lists the columns that become conditions, as in "utm_campaign=Campaign".
	mapping string
	// rows have a day in December, a value for each entry of mapping, and an amount. The amount "?"
	// makes the row invalid.
	rows           []string
	source, filter string
	legacy         bool // store the costs as an earlier release did
}

func (s *fakeStore) bookFile(f testFile, o salesapi.CostTableOptions) (out salesapi.CostImportResult, err error) {
	o.Source = f.source
	if o.Zone == nil {
		o.Zone = time.UTC
	}
	if name, value, ok := strings.Cut(f.filter, ":"); ok {
		o.Filters = []costs.Condition{{Name: name, Value: value}}
	}
	l := layout{header: strings.Split(f.header, ","), selectors: map[string]int{}}
	var fields []string
	for pair := range strings.FieldsSeq(f.mapping) {
		field, column, _ := strings.Cut(pair, "=")
		fields, l.selectors[field] = append(fields, field), slices.Index(l.header, column)
	}
	im := NewImporter(s, s, s, s)
	im.now = func() time.Time { return time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC) }
	err = im.book(context.Background(), func(yield func(Row, error) bool) {
		for i, text := range f.rows {
			cells := strings.Fields(text)
			r := Row{Line: i + 2, Currency: "EUR", Conditions: slices.Clone(o.Filters)}
			r.Date, r.Err = time.Parse("2006-01-2", "2026-12-"+cells[0])
			for j, field := range fields {
				r.Conditions = append(r.Conditions, costs.Condition{Name: field, Value: cells[j+1]})
			}
			slices.SortFunc(r.Conditions, func(a, b costs.Condition) int { return strings.Compare(a.Name, b.Name) })
			var ok bool
			if r.Amount, ok = money.ParseDecimal(cells[len(cells)-1]); !ok {
				r.Err = fmt.Errorf("bad amount")
			}
			if !yield(r, nil) {
				return
			}
		}
	}, l, o, &out)
	if f.legacy {
		for key, c := range s.booked {
			c.Source = costs.Source{}
			s.booked[key] = c
		}
	}
	return out, err
}

func (s *fakeStore) total() string {
	t := totals{}
	for _, c := range s.booked {
		t.add(&c)
	}
	return t.String()
}

// with returns a copy of f with other rows.
func (f testFile) with(rows ...string) testFile { f.rows = rows; return f }

func (f testFile) named(source string) testFile { f.source = source; return f }

func (f testFile) filtered(filter string) testFile { f.filter = filter; return f }

func TestImportReplacesCostsOfSameDaysAndSource(t *testing.T) {
	const header = "Day,Campaign,Placement,Cost"
	campaigns := testFile{header: header, mapping: "utm_campaign=Campaign", rows: []string{"1 a 10", "1 b 5", "2 a 1"}}
	placements := testFile{header: header, mapping: "sub1=Placement", rows: []string{"1 x 12", "1 y 3", "2 x 1"}}
	both := testFile{header: header + ",Clicks", mapping: "utm_campaign=Campaign sub1=Placement", rows: []string{"1 a x 10", "1 b x 2", "1 b y 3", "2 a x 1"}}
	other := testFile{header: "Date,Name,Spend", mapping: "utm_campaign=Name"}
	legacy := campaigns
	legacy.legacy = true
	const google, meta = "utm_source:google", "utm_source:meta"

	for name, test := range map[string]struct {
		files         []testFile
		total         string
		note, refusal string // about the last file
	}{
		"the same file":                  {files: []testFile{campaigns, campaigns}, total: "16"},
		"another mapping":                {files: []testFile{campaigns, placements}, total: "16", note: "removes 3 other costs of 16 EUR"},
		"another mapping and back":       {files: []testFile{campaigns, placements, campaigns}, total: "16", note: "replaces"},
		"another mapping and amounts":    {files: []testFile{campaigns, placements.with("1 x 20")}, total: "21", note: "replaces"},
		"a campaign is dropped":          {files: []testFile{campaigns, campaigns.with("1 a 11")}, total: "12", note: "removes 1 other"},
		"other days":                     {files: []testFile{campaigns, placements.with("3 x 100")}, total: "116"},
		"two weeks and then the month":   {files: []testFile{campaigns.with("1 a 10"), campaigns.with("2 b 1"), placements}, total: "16", note: "replaces"},
		"an export with more columns":    {files: []testFile{campaigns, both}, total: "16", note: "replaces"},
		"a filter is added":              {files: []testFile{campaigns, campaigns.filtered(google)}, total: "16", note: "replaces"},
		"a filter and mapping are added": {files: []testFile{campaigns, placements.filtered(google)}, total: "16", note: "replaces"},
		"a name is added":                {files: []testFile{campaigns, campaigns.named("ads")}, total: "16"},
		"the name is forgotten":          {files: []testFile{campaigns.named("ads"), placements}, total: "16", note: "replaces"},
		"the same name":                  {files: []testFile{campaigns.named("ads"), other.with("1 c 7").named("ads")}, total: "8", note: "replaces"},

		"another platform":              {files: []testFile{campaigns, other.with("1 c 7")}, total: "23"},
		"a correction by hand":          {files: []testFile{campaigns, other.with("1 a 7")}, total: "13", note: "from a file with other columns"},
		"the same cost by hand":         {files: []testFile{campaigns, other.with("1 a 10")}, total: "16"},
		"another account":               {files: []testFile{campaigns, campaigns.with("1 c 7")}, total: "23", note: "were kept"},
		"another filter":                {files: []testFile{campaigns.filtered(google), campaigns.filtered(meta)}, total: "32"},
		"another filter and mapping":    {files: []testFile{campaigns.filtered(google), placements.filtered(meta)}, total: "32"},
		"another name":                  {files: []testFile{campaigns.named("one"), campaigns.named("two")}, total: "32"},
		"one of two accounts again":     {files: []testFile{campaigns, campaigns.with("1 c 7"), campaigns.with("1 c 8")}, total: "24"},
		"one of two accounts remapped":  {files: []testFile{campaigns, campaigns.with("1 c 7"), placements}, total: "23", note: "replaces"},
		"a correction after an upgrade": {files: []testFile{legacy, campaigns.with("1 a 11")}, total: "17"},
		"a credit":                      {files: []testFile{campaigns.with("1 a 10", "1 a -3", "1 b -2.50")}, total: "4.50"},

		"either of two accounts":           {files: []testFile{campaigns, campaigns.with("1 c 7"), placements.with("1 x 9")}, total: "23", refusal: "could replace"},
		"either of two names":              {files: []testFile{campaigns.named("one"), campaigns.named("two"), campaigns}, total: "32", refusal: "could replace"},
		"more columns and other amounts":   {files: []testFile{campaigns, both.with("1 a x 11")}, total: "16", refusal: "may be for the same clicks"},
		"another mapping after an upgrade": {files: []testFile{legacy, placements}, total: "16", refusal: "source=by-utm_campaign"},
		"the suggested source":             {files: []testFile{legacy, placements.named("by-utm_campaign")}, total: "16", note: "replaces"},
		"renamed campaigns":                {files: []testFile{campaigns, campaigns.with("1 y 10", "1 z 5", "2 y 1")}, total: "16", refusal: "may be for the same clicks"},
		"a rejected row":                   {files: []testFile{campaigns, campaigns.with("1 a 11", "1 b ?")}, total: "16", refusal: "nothing was changed"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &fakeStore{booked: map[string]costs.Cost{}}
			last := test.files[len(test.files)-1]
			for _, f := range test.files[:len(test.files)-1] {
				if _, err := s.bookFile(f, salesapi.CostTableOptions{}); err != nil {
					t.Fatal(err)
				}
			}
			predicted, _ := s.bookFile(last, salesapi.CostTableOptions{DryRun: true})
			out, err := s.bookFile(last, salesapi.CostTableOptions{})
			if diff := cmp.Diff(predicted, out); diff != "" {
				t.Errorf("result (-dry run +import):\n%s", diff)
			}
			if (err != nil) != (test.refusal != "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
				t.Errorf("error %v, want %q", err, test.refusal)
			}
			if notes := fmt.Sprint(out.Notices); (len(out.Notices) > 0) != (test.note != "") || !strings.Contains(notes, test.note) {
				t.Errorf("notes %s, want %q", notes, test.note)
			}
			if got := s.total(); got != test.total+" EUR" {
				t.Errorf("total %s, want %s EUR", got, test.total)
			}
			if again, _ := s.bookFile(last, salesapi.CostTableOptions{}); again.Booked+again.Changed+again.Removed > 0 {
				t.Errorf("importing the file again changed something: %+v", again)
			}
		})
	}
}

// A filter selects the clicks of a platform, where a user can have several accounts.
func TestAccountsWithTheSameFilter(t *testing.T) {
	const google = "utm_source:google"
	one := testFile{header: "Day,Campaign,Placement,Cost", mapping: "utm_campaign=Campaign", filter: google, rows: []string{"1 a 60", "1 b 40"}}
	two := one.with("1 c 40")
	byAd := testFile{header: "Date,Ad,Spend", mapping: "sub1=Ad", filter: google, rows: []string{"1 x 40"}}
	detailed := testFile{header: "Date,Campaign,Ad,Spend", mapping: "utm_campaign=Campaign sub1=Ad", filter: google, rows: []string{"1 a x 101"}}
	account := testFile{header: "Day,Spent", filter: google, rows: []string{"1 101"}}
	remapped := one.with("1 x 101")
	remapped.mapping = "sub1=Placement"
	for name, test := range map[string]struct {
		// The costs in before are stored side by side. Those without a name have no source, as in an
		// earlier release.
		before, after []testFile
		want          string
	}{
		"two accounts":                   {after: []testFile{one, two}, want: "140"},
		"the next run":                   {after: []testFile{one, two, one.with("1 a 61", "2 a 1"), two.with("1 c 40", "2 c 1")}, want: "103"},
		"each account comes first once":  {after: []testFile{one, two, two.with("2 c 1"), one.with("1 a 100", "2 a 1")}, want: "142"},
		"accounts with other columns":    {after: []testFile{one, byAd}, want: "140"},
		"an unchanged script":            {before: []testFile{one, two}, after: []testFile{one, two}, want: "140"},
		"with corrected amounts":         {before: []testFile{one, two}, after: []testFile{one.with("1 a 61", "1 b 40"), two.with("1 c 41")}, want: "142"},
		"with other columns":             {before: []testFile{one, byAd}, after: []testFile{one, byAd}, want: "140"},
		"a script that gets names":       {before: []testFile{one, two}, after: []testFile{one.named("one"), two.named("two")}, want: "140"},
		"names and corrected amounts":    {before: []testFile{one, two}, after: []testFile{one.with("1 a 61", "1 b 40").named("one"), two.named("two")}, want: "141"},
		"names after a run without them": {after: []testFile{one, two, one.named("one"), two.named("two")}, want: "140"},
		"costs that were counted twice":  {before: []testFile{one, two, one.named("one"), two.named("two")}, after: []testFile{one.named("one"), two.named("two")}, want: "140"},
		"one campaign name in common":    {after: []testFile{one.with("1 a 60", "1 b 40", "1 brand 2"), two.with("1 c 30", "1 d 10", "1 brand 1")}, want: "141"},
		"a renamed campaign":             {after: []testFile{one.with("1 a 50", "2 a 50"), one.with("1 z 50", "2 z 50", "3 z 50")}, want: "150"},
		"and a corrected last day":       {after: []testFile{one.with("1 a 50", "2 a 50", "3 a 20"), one.with("1 z 50", "2 z 50", "3 z 50")}, want: "150"},
		"and another account":            {after: []testFile{one, two, one.with("1 y 60", "1 z 40")}, want: "140"},
		"named accounts with one total":  {after: []testFile{one, one.with("1 z 100").named("two")}, want: "200"},
		"one account in more detail":     {after: []testFile{one, two, detailed}, want: "141"},
		"the same total by ad":           {after: []testFile{one, byAd.with("1 x 100")}, want: "100"},
		"the same after an upgrade":      {before: []testFile{one}, after: []testFile{byAd.with("1 x 100")}, want: "100"},
		"another mapping":                {after: []testFile{one, remapped}, want: "101"},
		"the total of the account":       {after: []testFile{one, account}, want: "101"},
		"the filter as the source":       {after: []testFile{one, two, byAd.named(google)}, want: "40"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &fakeStore{booked: map[string]costs.Cost{}}
			for i, f := range slices.Concat(test.before, test.after, test.after[len(test.after)-1:]) {
				if i < len(test.before) {
					f.legacy = f.source == ""
					earlier := &fakeStore{booked: map[string]costs.Cost{}}
					if _, err := earlier.bookFile(f, salesapi.CostTableOptions{}); err != nil {
						t.Fatal(err)
					}
					maps.Copy(s.booked, earlier.booked)
				} else if _, err := s.bookFile(f, salesapi.CostTableOptions{}); err != nil {
					t.Fatal(err)
				}
			}
			if got := s.total(); got != test.want+" EUR" {
				t.Errorf("total %s, want %s EUR", got, test.want)
			}
		})
	}
}

func TestRemoveDeletesOnlyTheCostsInTheFile(t *testing.T) {
	s := &fakeStore{booked: map[string]costs.Cost{}}
	f := testFile{header: "Day,Campaign,Cost", mapping: "utm_campaign=Campaign", rows: []string{"1 a 10", "1 b 5"}}
	for _, source := range []string{"one", "two"} {
		if _, err := s.bookFile(f.named(source), salesapi.CostTableOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.bookFile(f, salesapi.CostTableOptions{Remove: true}); err == nil || !strings.Contains(err.Error(), "source=NAME") {
		t.Errorf("removing a cost that two sources have: %v", err)
	}
	if _, err := s.bookFile(f.with("1 a 10").named("two"), salesapi.CostTableOptions{Remove: true}); err != nil || s.total() != "20 EUR" {
		t.Errorf("total %s and error %v, want 20 EUR", s.total(), err)
	}
}

func TestCostOnDayWithoutMidnight(t *testing.T) {
	zone, err := time.LoadLocation("America/Santiago")
	if err != nil {
		t.Fatal(err)
	}
	b := &booking{opts: salesapi.CostTableOptions{Zone: zone}, byClicks: map[string]*costSum{}}
	if err := b.add(&Row{Date: time.Date(2026, 9, 6, 0, 0, 0, 0, time.UTC)}); err != nil {
		t.Fatal(err)
	}
	if got := b.sums[0].From.In(zone).Format(time.DateTime); got != "2026-09-06 01:00:00" {
		t.Errorf("the day starts at %s, want 01:00 on the 6th", got)
	}
}
