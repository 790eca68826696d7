package admin_test

import (
	"archive/zip"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
)

// A fakeLedger holds conversions in memory, newest first. It ignores filters, which the tests of
// the command line cover with a real node.
type fakeLedger struct {
	mu      sync.Mutex
	state   conversions.LedgerState
	entries []conversions.Entry
	failAt  string // cursor at which listing fails, if not empty
}

func newFakeLedger(orders ...string) *fakeLedger {
	l := &fakeLedger{state: conversions.LedgerComplete}
	for _, order := range orders {
		l.entries = append(l.entries, conversions.Entry{
			ClickID: knownID, Clicked: testTime, TxID: order, Domain: "*", Slug: "deal",
			Attribution: conversions.Attribution{Click: conversions.ClickKnown, Dimensions: []conversions.Dimension{{Name: "sub1", Value: "@sub"}}},
			Versions:    []conversions.EntryVersion{{Version: conversions.Version{Status: conversions.Sale, Payout: "12.50", Currency: "EUR"}, Seq: 1, Time: testTime}},
		})
	}
	return l
}

func (l *fakeLedger) install(o *options) { o.Conversions, o.BookByHand = l, l.book }

func (l *fakeLedger) AwaitLedger(context.Context) (conversions.LedgerState, error) {
	return l.state, nil
}

func (l *fakeLedger) ListConversions(_ context.Context, _ conversions.Filter, cursor string, limit int) ([]conversions.Entry, string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if cursor != "" && cursor == l.failAt {
		return nil, "", errors.New("the disk failed")
	}
	from, _ := strconv.Atoi(cursor)
	if from+limit >= len(l.entries) {
		return slices.Clone(l.entries[from:]), "", nil
	}
	return slices.Clone(l.entries[from : from+limit]), strconv.Itoa(from + limit), nil
}

func (l *fakeLedger) SumConversions(context.Context, conversions.Filter) (*conversions.Totals, error) {
	return new(conversions.Totals), nil
}

func (l *fakeLedger) ConversionsOfClick(id string) ([]conversions.Entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.entries), func(e conversions.Entry) bool { return e.ClickID != id }), nil
}

func (l *fakeLedger) book(_ context.Context, m salesapi.ManualConversion) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	version := conversions.EntryVersion{Version: m.Version, Seq: 1, Time: testTime, Source: conversions.SourceManual, Author: m.Author}
	l.entries = slices.Insert(l.entries, 0, conversions.Entry{ClickID: m.ClickID, TxID: m.TxID, Versions: []conversions.EntryVersion{version}})
	return nil
}

// manyOrders returns order numbers for more than two pages. The first one looks like a formula.
func manyOrders() []string {
	orders := []string{"=1+1"}
	for i := range 2100 {
		orders = append(orders, fmt.Sprintf("%05d", i))
	}
	return orders
}

func TestConversionExportsHaveNoCap(t *testing.T) {
	orders := manyOrders()
	a := newTestServer(t, newFakeLedger(orders...).install)

	rows, err := csv.NewReader(strings.NewReader(a.get("/v1/conversions?format=csv").want(t, 200, "").body)).ReadAll()
	if err != nil || len(rows) != 1+len(orders) {
		t.Fatalf("the CSV file has %d rows (%v), want %d", len(rows), err, 1+len(orders))
	}
	if diff := cmp.Diff([]string{knownID, "'=1+1", "sale", "12.50", "EUR"}, rows[1][:5]); diff != "" {
		t.Errorf("first row (-want +got):\n%s", diff)
	}
	if got := rows[len(orders)][slices.Index(rows[0], "sub1")]; got != "'@sub" {
		t.Errorf("sub1 of the last row is %q, want it escaped", got)
	}

	book := a.get("/v1/conversions?format=xlsx").want(t, 200, "").body
	z, err := zip.NewReader(strings.NewReader(book), int64(len(book)))
	if err != nil {
		t.Fatal(err)
	}
	sheet, err := fs.ReadFile(z, "xl/worksheets/sheet1.xml")
	if err != nil {
		t.Fatal(err)
	}
	// Without a commission, the net profit equals the payout.
	for text, want := range map[string]int{"<v>12.50</v>": 2 * len(orders), ">00007</t>": 1, ">=1+1</t>": 1, "<f>": 0} {
		if got := strings.Count(string(sheet), text); got != want {
			t.Errorf("the sheet has %s %d times, want %d", text, got, want)
		}
	}

	for query, want := range map[string]int{"": len(orders), "&limit=1500": 1500} {
		if got := strings.Count(a.get("/v1/conversions?format=ndjson"+query).want(t, 200, "").body, "\n"); got != want {
			t.Errorf("ndjson%s has %d lines, want %d", query, got, want)
		}
	}
}

func TestFailedConversionExportIsCutOff(t *testing.T) {
	ledger := newFakeLedger(manyOrders()...)
	ledger.failAt = "2000"
	a := newTestServer(t, ledger.install)
	r, err := http.NewRequest("GET", a.base+"/v1/conversions?format=csv", nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+rootToken)
	res, err := a.client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if n, err := io.Copy(io.Discard, res.Body); err == nil {
		t.Errorf("the download ended after %d bytes without an error", n)
	}
}

func TestIncompleteLedgerIsNotListed(t *testing.T) {
	for state, want := range map[conversions.LedgerState]struct {
		status  int
		problem string
	}{conversions.LedgerOff: {409, "upgrade-pending"}, conversions.LedgerMigrating: {503, "stale"}} {
		ledger := newFakeLedger("1")
		ledger.state = state
		a := newTestServer(t, ledger.install)
		for _, path := range []string{"", "?format=csv", "/" + knownID} {
			a.get("/v1/conversions"+path).want(t, want.status, want.problem)
		}
	}
}

func TestInvalidConversionRequests(t *testing.T) {
	a := newTestServer(t, newFakeLedger("1", "2").install)
	for _, query := range []string{"?status=paid", "?limit=0", "?limit=1001", "?format=pdf", "?since=soon", "?since=1h&until=2h", "?tz=Mars",
		"?held=maybe", "?totals=true&format=csv", "?search=1&txid=2", "/" + knownID} {
		a.get("/v1/conversions"+query).want(t, 400, "bad-parameter")
	}
	a.get("/v1/conversions/"+knownID+"?txid=3").want(t, 404, "not-found")
	add := func(fields string) call {
		return call{method: "POST", path: "/v1/conversions", body: `{"click_id":"` + knownID + `",` + fields + `}`}
	}
	for _, fields := range []string{
		`"txid":"3"`, `"payout":"-1"`, `"payout":"1,50"`, `"payout":1e3`, `"payout":true`, `"payout":1,"currency":"euro"`, `"payout":1,"status":"paid"`, `"payout":1,"txid":"a\nb"`,
		`"payout":1,"txid":"3","partner":"mia"`,
	} {
		a.do(add(fields)).want(t, 400, "invalid")
	}
	a.do(add(`"txid":"1","payout":13,"currency":"EUR"`)).want(t, 409, "exists")
	a.do(add(`"txid":"1","payout":12.5,"currency":"EUR"`)).want(t, 200, "")
	for _, body := range []string{`{}`, `{"txid":"4","payout":1}`, `{"refund":0}`, `{"refund":"12.51"}`, `{"refund":1,"payout":1}`, `{"refund_id":"a"}`} {
		a.do(call{method: "PATCH", path: "/v1/conversions/" + knownID + "?txid=1", body: body}).want(t, 400, "invalid")
	}
}
