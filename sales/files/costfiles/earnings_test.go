package costfiles

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

func (s *fakeStore) Scan(_ context.Context, _ raftstore.ListQuery, fn func(*link.Outline) error) error {
	return fn(&link.Outline{Tags: [][]byte{[]byte("books"), []byte("toys")}})
}

// An earningsFile is a file with the options of its import.
type earningsFile struct {
	text, source string
	assigned     map[string]string
}

// importEarnings imports the files into a new store. It returns the earnings as "day link-or-tag amount",
// followed by the errors of the last file.
func importEarnings(files ...earningsFile) (result []string) {
	s := &fakeStore{booked: map[string]costs.Cost{}}
	var errs []string
	for _, f := range files {
		var err error
		if _, errs, err = s.importFile(f.text, salesapi.CostTableOptions{Earnings: true, Source: f.source, Assigned: f.assigned}); err != nil {
			errs = []string{"refused: " + err.Error()}
		}
	}
	for _, c := range s.booked {
		result = append(result, fmt.Sprintf("%d %s %s %s", c.Date.Day(), c.Value(costs.Link)+c.Value(costs.Tag), c.Signed(), c.Currency))
	}
	slices.Sort(result)
	return append(result, errs...)
}

// hasPrefix lets an expected text end in "…".
var hasPrefix = cmp.Comparer(func(a, b string) bool {
	matches := func(pattern, text string) bool {
		prefix, ok := strings.CutSuffix(pattern, "…")
		return ok && strings.HasPrefix(text, prefix)
	}
	return a == b || matches(a, b) || matches(b, a)
})

func TestEarningsAreCreditedToLinksAndTags(t *testing.T) {
	const amazon = `Fee-Earnings reports from 12-01-2026 to 12-20-2026
Category,Name,ASIN,Seller,Tracking ID,Date Shipped,Price($),Items Shipped,Returns,Revenue($),Ad Fees($),Device Type Group,Direct
Toys,"Kite, red",B0TEST0001,Amazon.com,Blog-20,2026-12-03 05:23:14,18.50,1,0,18.50,0.74,DESKTOP,N
Toys,"Kite, red",B0TEST0001,Amazon.com,Blog-20,2026-12-03 05:23:14,18.50,1,0,18.50,0.74,DESKTOP,N
Books,Atlas,B0TEST0002,3rd Party,news-20,2026-12-03 09:00:00,9.99,2,0,19.98,0.60,PHONE,Y
Books,Atlas,B0TEST0002,3rd Party,news-20,2026-12-15 11:00:00,9.99,0,1,-9.99,-0.30,PHONE,Y
Books,Sample,B0TEST0003,Amazon.com,idle-20,2026-12-16 11:00:00,0.00,1,0,0.00,0.00,TABLET,N
`
	for name, test := range map[string]struct {
		file     string
		assigned map[string]string
		want     []string
	}{
		"assigned IDs":       {amazon, map[string]string{"blog-20": "go/deal", "news-20": "tag:books"}, []string{"15 books -0.3 USD", "3 7 1.48 USD", "3 books 0.6 USD"}},
		"all others":         {amazon, map[string]string{"blog-20": "go/deal", "*": "tag:toys"}, []string{"15 toys -0.3 USD", "3 7 1.48 USD", "3 toys 0.6 USD"}},
		"unassigned IDs":     {amazon, nil, []string{`refused: line 2: these tracking IDs belong to no link or tag: "Blog-20", "news-20"; assign…`}},
		"an unknown target":  {amazon, map[string]string{"*": "tag:tois"}, []string{`refused: line 2: earnings can't be assigned to "tag:tois": no link has the tag "tois"`}},
		"IDs that are names": {"Date,Sub ID,Commission\n2026-12-03,go/deal,1\n2026-12-03,toys,2\n", nil, []string{"3 7 1 USD", "3 toys 2 USD"}},
		"one returned item":  {"Date,Tag,Earnings,Items Returned\n2026-12-03,toys,4,0\n2026-12-04,toys,2,1\n", nil, []string{"3 toys 4 USD", "4 toys 2 USD"}},
		"returned items":     {"Date,Tag,Earnings,Returned items\n2026-12-03,toys,4,3\n", nil, []string{"3 toys 4 USD"}},
		"returned revenue":   {"Date,Tag,Earnings,Items Returned Revenue\n2026-12-03,toys,4,0.0\n", nil, []string{"3 toys 4 USD"}},
		"Amazon's orders":    {"Name,Date,Qty,Price($),Tag\nTent,2026-12-02,1,120.00,toys\n", nil, []string{`refused: line 1: the column "Price($)" may not be the earnings…`}},
		"a returned sale":    {"Date,Tag,Earnings,Returned\n2026-12-03,toys,4,yes\n", nil, []string{"2: the row would count as revenue…"}},
		"links and tags": {
			"Date,Link,Tag,Earnings,Currency\n2026-12-03,https://go.example.com/deal,toys,1,EUR\n2026-12-03,,toys,2,EUR\n2026-12-03,,toys,4,GBP\n2026-12-04,gone,,8,EUR\nTotal,,,15,\n",
			nil, []string{"3 8 1 EUR", "3 toys 2 EUR", "3 toys 4 GBP", `5: link "gone" not found`},
		},
		"a day in German":              {"Tag;Link;Provision (EUR)\n03.12.2026;go/deal;1,50\n", nil, []string{"3 7 1.5 EUR"}},
		"no column for IDs":            {"Date,Earnings\n2026-12-03,1\n2026-12-04,2\nTotal,3\n", map[string]string{"*": "go/deal"}, []string{"3 7 1 USD", "4 7 2 USD"}},
		"nothing to credit":            {"Date,Earnings\n2026-12-03,1\n", nil, []string{"refused: line 1: there is no column with a link, tag or tracking ID…"}},
		"no days":                      {"Tracking ID,Clicks,Ad Fees\ntoys,5,1.20\n", nil, []string{"refused: line 1: there is no column with the day…"}},
		"a rival for amount":           {"Date,Link,Commission,Bonus\n2026-12-03,go/deal,1.20,0.50\n", nil, []string{`refused: line 1: the columns "Commission" and "Bonus"…`}},
		"an assigned ID beside a link": {"Date,Link,Tracking ID,Commission\n2026-12-03,https://shop.example/p/1,blog-20,5\n", map[string]string{"blog-20": "go/deal", "*": "tag:toys"}, []string{"3 7 5 USD"}},
		"an ID that ends in a slug":    {"Date,Sub ID,Commission\n2026-12-03,youtube/go/deal,1\n", map[string]string{"*": "tag:toys"}, []string{"3 toys 1 USD"}},
		"Amazon Japan":                 {"日付,注文数,紹介料,トラッキングID,通貨\n2026-12-03,1,450,toys,JPY\n", nil, []string{"3 toys 450 JPY"}},
		"a description that is also a status": {
			"Date,Name,Tag,Ad Fees\n2026-12-03,Kite,toys,1\n2026-12-03,Ball,toys,8\n2026-12-03,Cancelled,toys,-2\n2026-12-04,Cancelled,toys,4\n",
			nil, []string{"3 toys 7 USD", `5: the row would count as revenue, but the column "Name" has "Cancelled"…`},
		},
		"rejected rows of both signs": {
			"Date,Link,Status,Commission\n2026-12-03,go/deal,reversed,4\n2026-12-05,go/deal,reversed,-4\n",
			nil, []string{`refused: line 1: "go/deal" has rejected rows with both positive and negative amounts…`},
		},
		"statuses": {
			"Date,Link,Status,Commission\n2026-12-03,go/deal,approved,1\n2026-12-03,go/deal,pending,2\n2026-12-03,go/deal,declined,4\n2026-12-03,go/deal,odd,8\n",
			nil, []string{"3 7 3 USD", `5: status: "odd" is not a known status…`},
		},
	} {
		if diff := cmp.Diff(test.want, importEarnings(earningsFile{text: test.file, assigned: test.assigned}), hasPrefix); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestEarningsReplaceTheirPeriod(t *testing.T) {
	file := func(header, target, source string, rows ...string) earningsFile {
		return earningsFile{header + "\n2026-12-" + strings.Join(rows, "\n2026-12-") + "\n", source, map[string]string{"*": target}}
	}
	const header, other = "Date,Tracking ID,Ad Fees", "Day,Channel,Commission"
	first := file(header, "go/deal", "", "01,a,1", "02,a,2", "03,a,4", "04,a,8")
	kept := []string{"1 7 1 USD", "2 7 2 USD", "3 7 4 USD", "4 7 8 USD"}
	for name, test := range map[string]struct {
		second earningsFile
		want   []string
	}{
		"the same file":        {first, kept},
		"a day without rows":   {file(header, "go/deal", "", "01,a,10", "03,a,4"), []string{"1 7 10 USD", "3 7 4 USD", "4 7 8 USD"}},
		"another assignment":   {file(header, "tag:toys", "", "01,a,10", "04,a,8"), []string{"1 toys 10 USD", "4 toys 8 USD"}},
		"other tracking IDs":   {file(header, "go/deal", "", "04,b,9"), slices.Concat(kept, []string{"4 7 9 USD"})},
		"another source":       {file(header, "go/deal", "uk", "04,a,9"), slices.Concat(kept, []string{"4 7 9 USD"})},
		"another layout":       {file(other, "go/deal", "", "04,a,9"), slices.Concat(kept, []string{`refused: line 0: the source "file-…`})},
		"the same totals":      {file(other, "tag:toys", "", "04,a,8"), slices.Concat(kept[:3], []string{"4 toys 8 USD"})},
		"a row that is broken": {file(header, "go/deal", "", "01,a,1.00", "02,a,x", "03,a,4"), slices.Concat(kept, []string{"refused: line 3: …"})},
	} {
		if diff := cmp.Diff(test.want, importEarnings(first, test.second), hasPrefix); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	month, late := file(header, "go/deal", "", "01,a,1", "05,a,2"), file(header, "go/deal", "", "01,a,-1", "15,a,4")
	if diff := cmp.Diff([]string{"1 7 1 USD", "5 7 2 USD", "refused: line 0: the file has no rows between 2026-12-01 and 2026-12-15, where the source…"}, importEarnings(month, late), hasPrefix); diff != "" {
		t.Errorf("a late row for an old order (-want +got):\n%s", diff)
	}
	const noIDs = "Date,Earnings"
	if diff := cmp.Diff([]string{"3 7 1 USD", `refused: line 0: the source "file-…`}, importEarnings(file(noIDs, "go/deal", "", "03,1"), file(noIDs, "tag:books", "", "03,2")), hasPrefix); diff != "" {
		t.Errorf("another assignment of a file without IDs (-want +got):\n%s", diff)
	}
	const statuses = "Date,Tracking ID,Status,Commission"
	if got := importEarnings(file(statuses, "go/deal", "", "01,a,pending,1"), file(statuses, "go/deal", "", "01,a,declined,1")); got != nil {
		t.Errorf("after the only row was declined: %q", got)
	}
}
