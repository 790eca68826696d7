package conversions

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// newLedger returns a testConversions with an empty, complete ledger.
func newLedger(t testing.TB) *testConversions {
	t.Helper()
	s := newConversions(t)
	s.apply(epoch, Start{})
	return s
}

// ledgerSale returns a sale of 200 USD for click number n on the given link. It is reported an hour
// after epoch.
func ledgerSale(n int, link uint64) Conversion {
	var id [25]byte
	binary.BigEndian.PutUint32(id[3:], uint32(n))
	binary.BigEndian.PutUint64(id[11:], link<<24)
	return Conversion{
		ClickID: clickIDEncoding.EncodeToString(id[:]), Clicked: epoch, TxID: fmt.Sprint("order-", n), Status: Sale, Payout: "200", Currency: "USD",
		Reported: epoch.Add(time.Hour), Domain: "*", Slug: "deal", Details: Details{Source: SourcePostback},
	}
}

// roundTrip returns c after encoding and decoding it.
func roundTrip[C command](t testing.TB, c C, decode func(*record.Decoder) (C, error)) C {
	t.Helper()
	d := record.Decode(c.AppendBody(nil))
	c, err := decode(&d)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (s *testConversions) book(t testing.TB, items ...Conversion) []Result {
	t.Helper()
	results, err := decodeResults(s.apply(items[0].Reported, roundTrip(t, Book{Convert{By: "a", Items: items}}, DecodeBook)).Reply, len(items))
	if err != nil {
		t.Fatal(err)
	}
	return results
}

func (s *testConversions) attribute(t testing.TB, lookups ...Lookup) {
	t.Helper()
	s.apply(epoch, roundTrip(t, Attribute{lookups}, DecodeAttribute))
}

func (s *testConversions) entryOf(t testing.TB, c Conversion) *Entry {
	t.Helper()
	e, err := s.ConversionEntry(c.ClickID, c.TxID)
	if err != nil || e == nil {
		t.Fatalf("ConversionEntry(%q) = %v, %v", c.TxID, e, err)
	}
	return e
}

// orders returns the order numbers of all entries that match f, reading limit at a time.
func (s *testConversions) orders(t testing.TB, f Filter, limit int) (orders []string) {
	t.Helper()
	for cursor, more := "", true; more; more = cursor != "" {
		page, next, err := s.ListConversions(t.Context(), f, cursor, limit)
		if err != nil || next != "" && len(page) != limit {
			t.Fatalf("ListConversions returned %d entries, cursor %q and error %v", len(page), next, err)
		}
		for i := range page {
			orders = append(orders, page[i].OrderNumber())
		}
		cursor = next
	}
	return orders
}

func describeTotals(leads, sales, rejected int64, revenue, pending map[string]money.Decimal) string {
	text := func(amounts map[string]money.Decimal) (list []string) {
		for _, currency := range slices.Sorted(maps.Keys(amounts)) {
			if !amounts[currency].IsZero() {
				list = append(list, amounts[currency].String()+" "+currency)
			}
		}
		return list
	}
	return fmt.Sprintf("%d/%d/%d %v pending %v", leads, sales, rejected, text(revenue), text(pending))
}

// totals describes the postings in a period as "leads/sales/rejected [revenue] pending [revenue]".
func (s *testConversions) totals(t testing.TB, since, until time.Time) string {
	t.Helper()
	var sum Totals
	all := func(dst []*Totals, _ *Group) []*Totals { return append(dst, &sum) }
	if err := s.SumPostings(t.Context(), PostingQuery{Since: since, Until: until}, all); err != nil {
		t.Fatal(err)
	}
	return describeTotals(sum.Count(Lead), sum.Count(Sale), sum.Count(Rejected), sum.Revenue(), sum.Pending())
}

func (s *testConversions) wantTotals(t testing.TB, want string) {
	t.Helper()
	if got := s.totals(t, time.Time{}, epoch.AddDate(10, 0, 0)); got != want {
		t.Errorf("the totals are %s, want %s", got, want)
	}
}

// checkRecords checks that a restore would accept every record, and returns their number.
func (s *testConversions) checkRecords(t testing.TB) (n int) {
	t.Helper()
	for name, check := range map[string]func(key, body []byte) error{Bucket: Check, LedgerBucket: CheckEntry, IndexBucket: CheckIndex} {
		if err := s.state.View(func(tx *bbolt.Tx) error {
			return tx.Bucket([]byte(name)).ForEach(func(k, v []byte) error {
				n++
				body, err := record.Unseal(k, v)
				return errors.Join(err, check(k, body))
			})
		}); err != nil {
			t.Errorf("bucket %s: %v", name, err)
		}
	}
	return n
}

func TestEntryKeepsVersionsAndAttribution(t *testing.T) {
	s := newLedger(t)
	lead := ledgerSale(1, 7)
	lead.Status, lead.Payout, lead.Tags, lead.Aliases = Lead, "0.050", []string{"summer"}, []string{"action-1"}
	fix := ledgerSale(1, 7)
	fix.TxID, fix.Reported, fix.Source, fix.Author = "action-1", epoch.AddDate(0, 0, 200), SourceManual, "mia" // after the window
	s.book(t, lead)
	s.book(t, fix)
	id := s.entryOf(t, lead).ID
	a := Attribution{Click: ClickKnown, Partner: "acme", Dimensions: []Dimension{{"country", "DE"}, {"sub17", "x"}}}
	s.attribute(t, Lookup{ID: id, Attribution: a})
	s.attribute(t, Lookup{ID: id, Attribution: Attribution{Click: ClickKnown, Partner: "other"}})
	want := &Entry{
		ID: id, ClickID: lead.ClickID, Clicked: epoch, TxID: "order-1", Aliases: []string{"action-1"}, Link: 7, Domain: "*", Slug: "deal",
		Tags: []string{"summer"}, Attribution: a, Versions: []EntryVersion{
			{Version: Version{Lead, "0.050", "USD"}, Seq: 1, Time: lead.Reported, Source: SourcePostback},
			{Version: Version{Sale, "200", "USD"}, Seq: 2, Time: fix.Reported, Source: SourceManual, Author: "mia"},
		},
	}
	if diff := cmp.Diff(want, s.entryOf(t, fix), cmp.AllowUnexported(Entry{})); diff != "" {
		t.Errorf("entry (-want +got):\n%s", diff)
	}
	q := PostingQuery{Since: epoch, Until: epoch.AddDate(1, 0, 0), Step: startOfHour, Dimensions: []string{PartnerDimension, "country", "sub17"}}
	wantRows := map[string]string{
		"2026-11-20T07 click 2 [acme DE x]": "1/0/0 [0.05 USD] pending [0.05 USD]",
		"2027-06-08T06 click 2 [acme DE x]": "-1/1/0 [199.95 USD] pending [-0.05 USD]",
	}
	if diff := cmp.Diff(wantRows, s.rows(t, q)); diff != "" {
		t.Errorf("both versions should be attributed (-want +got):\n%s", diff)
	}
	fix.Source, fix.Payout = SourcePostback, "1"
	if s.book(t, fix)[0].Outcome != Expired {
		t.Error("a postback after the conversion window was accepted")
	}
}

// The reports arrive out of order, so that zones are closed and split.
func TestLedgerEqualsAModel(t *testing.T) {
	const clicks, minutes = 5000, 600
	rng := rand.New(rand.NewPCG(1, 2))
	s := newLedger(t)
	histories := map[int][]Conversion{}
	for batch := range 16 {
		var items []Conversion
		var numbers []int
		for i := range 500 {
			n := rng.IntN(clicks)
			c := ledgerSale(n, uint64(1+n%40))
			c.Status, c.Payout, c.Currency = Status(1+rng.IntN(3)), money.Amount([]string{"1", "2.50", "999999999999999999"}[rng.IntN(3)]), []string{"USD", "EUR"}[n%2]
			c.Reported = epoch.Add(time.Duration(rng.IntN(minutes))*time.Minute + time.Duration(batch*500+i)*time.Microsecond)
			items, numbers = append(items, c), append(numbers, n)
		}
		for i, r := range s.book(t, items...) {
			if c, earlier := items[i], histories[numbers[i]]; r.Outcome == Booked {
				if len(earlier) > 0 && c.Reported.Before(earlier[len(earlier)-1].Reported) {
					c.Reported = earlier[len(earlier)-1].Reported
				}
				histories[numbers[i]] = append(earlier, c)
			}
		}
	}
	partnerOf := func(n int) string { return []string{"", "acme", "acme", "rare"}[n%3+max(0, 1-n%997)] }
	var lookups []Lookup
	for n, h := range histories {
		lookups = append(lookups, Lookup{ID: s.entryOf(t, h[0]).ID, Attribution: Attribution{Click: ClickKnown, Partner: partnerOf(n)}})
	}
	s.attribute(t, lookups...)
	if left, err := s.UnattributedConversions(false, EntryID{}, 1); len(left) > 0 || err != nil {
		t.Errorf("UnattributedConversions = %v, %v after all were attributed", left, err)
	}
	s.checkRecords(t)

	newestFirst := slices.SortedFunc(maps.Keys(histories), func(a, b int) int { return histories[b][0].Reported.Compare(histories[a][0].Reported) })
	some := histories[newestFirst[1234]][0]
	since, until := epoch.Add(100*time.Minute), epoch.Add(333*time.Minute)
	for name, f := range map[string]Filter{
		"all": {}, "period": {Since: since, Until: until}, "status": {Status: Lead}, "partner": {Partner: "rare"}, "no partner": {NoPartner: true},
		"order": {Order: some.TxID}, "click": {ClickID: some.ClickID}, "link": {Links: func(number uint64) bool { return number == 7 }, Since: since},
	} {
		var want []string
		for _, n := range newestFirst {
			first, last := histories[n][0], histories[n][len(histories[n])-1]
			if !first.Reported.Before(f.Since) && (f.Until.IsZero() || first.Reported.Before(f.Until)) && (f.Status == 0 || last.Status == f.Status) &&
				(f.Partner == "" || partnerOf(n) == f.Partner) && (!f.NoPartner || partnerOf(n) == "") && (f.Order == "" || first.TxID == f.Order) &&
				(f.ClickID == "" || first.ClickID == f.ClickID) && (f.Links == nil || f.Links(uint64(1+n%40))) {
				want = append(want, first.TxID)
			}
		}
		if got := s.orders(t, f, 97); len(want) == 0 || !slices.Equal(got, want) {
			t.Errorf("filter %q lists %d entries, want %d, or their order differs", name, len(got), len(want))
		}
	}
	found, err := s.ConversionsByOrder(map[string]bool{some.TxID: true, "none": true})
	if err != nil || len(found) != 1 || len(found[some.TxID]) != 1 || found[some.TxID][0].ClickID != some.ClickID {
		t.Errorf("ConversionsByOrder = %v, %v", found, err)
	}

	for range 10 {
		since := epoch.Add(time.Duration(rng.IntN(minutes)) * time.Minute)
		until := since.Add(time.Duration(rng.IntN(minutes)) * time.Minute)
		var counts [Rejected + 1]int64
		revenue, pending := map[string]money.Decimal{}, map[string]money.Decimal{}
		add := func(c *Conversion, sign int64, amount money.Decimal) {
			counts[c.Status] += sign
			if c.Status != Rejected {
				revenue[c.Currency] = revenue[c.Currency].Add(amount)
			}
			if c.Status == Lead {
				pending[c.Currency] = pending[c.Currency].Add(amount)
			}
		}
		for _, h := range histories {
			for i := range h {
				if h[i].Reported.Before(since) || !h[i].Reported.Before(until) {
					continue
				}
				add(&h[i], 1, h[i].Payout.Decimal())
				if i > 0 {
					add(&h[i-1], -1, h[i-1].Payout.Decimal().Neg())
				}
			}
		}
		if got, want := s.totals(t, since, until), describeTotals(counts[Lead], counts[Sale], counts[Rejected], revenue, pending); got != want {
			t.Errorf("from %v to %v, the totals are %s, want %s", since, until, got, want)
		}
	}
}

func TestMalformedCursorIsRefused(t *testing.T) {
	for _, cursor := range []string{"x", "abcd"} {
		if _, _, err := newLedger(t).ListConversions(t.Context(), Filter{}, cursor, 1); !errors.Is(err, module.ErrBadCursor) {
			t.Errorf("cursor %q: %v, want %v", cursor, err, module.ErrBadCursor)
		}
	}
}

func TestPartialRefunds(t *testing.T) {
	// Each report is a status or "refund", an amount, and optionally a currency or a refund's ID.
	for _, tt := range []struct{ name, reports, want string }{
		{"reduces the sale", "sale 200, refund 20", "0/1/0 [180 USD] pending []"},
		{"is counted once", "sale 200, refund 20, refund 30, refund 20.00, refund 30", "0/1/0 [150 USD] pending []"},
		{"larger than the rest, repeated", "sale 200, refund 150, refund 150", "0/1/0 [50 USD] pending []"},
		{"equal amounts with IDs", "sale 200, refund 20 a, refund 20 b, refund 20 a", "0/1/0 [160 USD] pending []"},
		{"survives a repeated sale", "sale 200, refund 20, sale 200", "0/1/0 [180 USD] pending []"},
		{"survives the approval of a lead", "lead 200, refund 20, sale 200, sale 200", "0/1/0 [180 USD] pending []"},
		{"of a lead", "lead 200, refund 20", "1/0/0 [180 USD] pending [180 USD]"},
		{"followed by a correction", "sale 200, refund 20, sale 250, refund 20", "0/1/0 [250 USD] pending []"},
		{"of the rest", "sale 200, refund 20, refund 180, refund 20", "0/0/1 [] pending []"},
		{"in full, twice", "sale 200, refund 200, sale 200, refund 200", "0/0/1 [] pending []"},
		{"rejection with an amount", "sale 200, rejected 20", "0/0/1 [] pending []"},
		{"takes the sale's currency", "sale 200 EUR, refund 20", "0/1/0 [180 EUR] pending []"},
		{"in another currency", "sale 200 EUR, refund 20 GBP", "0/1/0 [200 EUR] pending []"},
		{"larger number in another currency", "sale 200 EUR, refund 3000 JPY", "0/1/0 [200 EUR] pending []"},
		{"same number in another currency", "sale 200, refund 200 EUR", "0/0/1 [] pending []"},
		{"of an unpaid lead in another currency", "lead 0, refund 20 EUR", "0/0/1 [] pending []"},
		{"before its sale", "refund 20, sale 200", "0/1/0 [180 USD] pending []"},
		{"before its sale, all repeated", "refund 20, refund 30, refund 20, sale 200, refund 30, sale 200", "0/1/0 [150 USD] pending []"},
		{"before its sale, and another after it", "refund 20, sale 200, refund 30, sale 200", "0/1/0 [150 USD] pending []"},
		{"in full before a sale", "refund 200, sale 200", "0/1/0 [200 USD] pending []"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newLedger(t)
			for report := range strings.SplitSeq(tt.reports, ", ") {
				c, words := ledgerSale(1, 1), append(strings.Fields(report), "")
				c.Status, _ = ParseStatus(words[0])
				if words[0] == "refund" {
					c.Status, c.Refund, c.DefaultCurrency = Rejected, true, len(words[2]) != 3
				}
				c.Payout = money.Amount(words[1])
				if len(words[2]) == 3 {
					c.Currency = words[2]
				} else {
					c.RefundID = words[2]
				}
				s.book(t, c)
			}
			s.wantTotals(t, tt.want)
			outbox := mustOutbox(t, s)
			last, current := outbox[len(outbox)-1], s.entryOf(t, ledgerSale(1, 1)).Current()
			if got := (Version{last.Status, last.Payout, last.Currency}); got != current.Version || last.Seq != current.Seq {
				t.Errorf("sinks get version %d, %v, but the ledger has %+v", last.Seq, got, current)
			}
		})
	}
}

func TestFullRefundTakesTheCurrencyOfItsSale(t *testing.T) {
	s := newLedger(t)
	sale, refund := ledgerSale(1, 1), ledgerSale(1, 1)
	sale.Currency = "EUR"
	refund.Status, refund.Refund, refund.DefaultCurrency = Rejected, true, true
	s.book(t, sale, refund)
	if got, want := s.entryOf(t, sale).Current().Version, (Version{Rejected, "200", "EUR"}); got != want {
		t.Errorf("the current version is %v, want %v", got, want)
	}
}

func TestWithdrawnConversionLeavesEarlierPeriods(t *testing.T) {
	s := newLedger(t)
	day := func(n int) time.Time { return epoch.AddDate(0, 0, n) }
	wantDays := func(want ...string) {
		t.Helper()
		for n := range want {
			if got := s.totals(t, day(n), day(n+1)); got != want[n] {
				t.Errorf("the totals of day %d are %s, want %s", n, got, want[n])
			}
		}
	}
	const nothing = "0/0/0 [] pending []"
	sale, withdrawal := ledgerSale(1, 1), ledgerSale(1, 1)
	withdrawal.Status, withdrawal.Payout, withdrawal.Withdrawn, withdrawal.Reported = Rejected, "0", true, day(1)
	s.book(t, sale, withdrawal)
	wantDays(nothing, nothing)

	sale.Payout, sale.Reported = "50", day(2)
	s.book(t, sale)
	wantDays(nothing, nothing, "0/1/0 [50 USD] pending []")
}

func TestPartialRefundWaitsForTheLedger(t *testing.T) {
	s := newConversions(t)
	c := ledgerSale(1, 1)
	convertAt(t, s, epoch, c)
	c.Status, c.Refund, c.Payout = Rejected, true, "20"
	if _, err := s.Convert(t.Context(), c); !errors.Is(err, ErrNoLedger) {
		t.Errorf("Convert of a partial refund: %v, want %v", err, ErrNoLedger)
	}
	c.Payout = "200"
	if _, err := s.Convert(t.Context(), c); errors.Is(err, ErrNoLedger) {
		t.Errorf("Convert of a full refund: %v", err)
	}
}

func TestViewerSeesOnlyItsOwnConversions(t *testing.T) {
	s := newLedger(t)
	links := map[uint64]*link.Link{1: {Tags: []string{"ben"}}, 2: {Tags: []string{"summer", "ben"}}, 3: {Tags: []string{"shared"}}}
	for n, sale := range []struct {
		link         uint64
		tag, partner string
	}{
		{1, "anna", "anna"}, {1, "ben", "ben"}, // The link has passed from anna to ben.
		{1, "anna", ""},                             // The same, without partners.
		{2, "summer", ""},                           // The link has gained a tag.
		{3, "shared", "anna"}, {3, "shared", "ben"}, // The tag has passed from anna to ben.
		{4, "ben", "ben"}, // The link was deleted.
	} {
		c := ledgerSale(n, sale.link)
		c.Tags = []string{sale.tag}
		s.book(t, c)
		s.attribute(t, Lookup{ID: s.entryOf(t, c).ID, Attribution: Attribution{Click: ClickKnown, Partner: sale.partner}})
	}
	for _, tt := range []struct{ tag, partner, want string }{
		{"anna", "anna", "order-2 order-0"}, {"ben", "ben", "order-3 order-1"}, {"shared", "ben", "order-5"},
	} {
		v := &Viewer{Tags: []string{tt.tag}, Partners: []string{tt.partner}, Link: func(number uint64) *link.Link { return links[number] }}
		if got := strings.Join(s.orders(t, Filter{Viewer: v}, 10), " "); got != tt.want {
			t.Errorf("a token for the tag %s sees %s, want %s", tt.tag, got, tt.want)
		}
	}
}

func TestPruneKeepsWhatReportsCover(t *testing.T) {
	s := newLedger(t)
	empty := s.checkRecords(t)
	at := func(n, day int) Conversion {
		c := ledgerSale(n, 1)
		c.Clicked, c.Reported, c.Aliases = epoch.AddDate(0, 0, day), epoch.AddDate(0, 0, day), []string{"alias"}
		return c
	}
	for batch := range 3 {
		var items []Conversion
		for n := range maxReports {
			items = append(items, at(10+batch*maxReports+n, 0))
		}
		s.book(t, items...)
	}
	changed := at(1, 0)
	s.book(t, changed)
	changed.Payout, changed.Reported = "150", epoch.AddDate(0, 0, 30)
	s.book(t, changed)
	prune := func(now time.Time) {
		for c, more := (Prune{}), true; more; {
			r := s.apply(now, roundTrip(t, c, DecodePrune))
			c, more = Prune{EntryID(r.Reply)}, r.More
		}
	}
	prune(epoch.AddDate(50, 0, 0))
	if n := len(s.orders(t, Filter{}, 1000)); n != 3*maxReports+1 {
		t.Errorf("a clock that is far ahead left %d entries", n)
	}
	s.book(t, at(2, 410))
	prune(epoch.AddDate(0, 0, 410))
	if got, want := s.orders(t, Filter{}, 10), []string{"order-2", "order-1"}; !slices.Equal(got, want) {
		t.Errorf("pruning left %v, want %v", got, want)
	}
	// Each entry has up to six records: itself, its current version, an alias, a queue entry, a later
	// version and a zone.
	if n := s.checkRecords(t) - empty; n > 12 {
		t.Errorf("two entries have %d records", n)
	}
}

func TestPruningAMisdatedClickRefusesNoLaterSale(t *testing.T) {
	s, later := newLedger(t), epoch.AddDate(2, 0, 0)
	sell := func(n int, clicked, reported time.Time) {
		c := ledgerSale(n, 1)
		c.Clicked, c.Reported = clicked, reported
		s.book(t, c)
		s.entryOf(t, c)
	}
	sell(1, epoch.AddDate(10, 0, 0), epoch)
	sell(2, later, later)
	s.apply(later, Prune{})
	sell(3, later, later)
}
