package admin_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/clicklog/reports"
	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

// fakeImportCosts takes each row's result from its second column. It has capacity for three costs.
func fakeImportCosts(_ context.Context, src sheet.Source, o salesapi.CostTableOptions, out *salesapi.CostImportResult) error {
	if err := fakeImport(src, o.TableMapping, fmt.Errorf("%v %v %s", o.Zone, o.Filters, o.Currency), &out.TableImportResult); err != nil {
		return err
	}
	out.Sums, out.Notices = map[string]money.Amount{"EUR": "1.50"}, []api.Notice{{Notice: "a total", Times: 2}}
	if out.Booked+out.Changed+out.Duplicates > 3 {
		return costs.ErrFull
	}
	return nil
}

func TestImportCosts(t *testing.T) {
	a := newTestServer(t)
	post := func(query, body string) result {
		return a.do(call{method: "POST", path: "/v1/import/costs" + query, body: body, header: map[string]string{"Content-Type": "text/csv"}})
	}
	want := `{"booked":1,"changed":1,"duplicates":1,"ignored":0,"rejected":1,"errors":[{"line":5,"slug":"","error":"Europe/Berlin [{utm_source google}] EUR"}],` +
		`"notices":[{"notice":"a total","times":2}],"sums":{"EUR":"1.50"}}`
	got := post("?tz=Europe/Berlin&filter=utm_source:google&currency=eur", "id,what\n1,booked\n2,changed\n3,duplicate\n4,refused\n").want(t, 200, "")
	if strings.TrimSpace(got.body) != want {
		t.Errorf("got  %s\nwant %s", got.body, want)
	}
	post("", "id,what\n1,booked\n2,changed\n3,duplicate\n4,booked\n").want(t, 413, "too-large")
	for _, query := range []string{"tz=Berlin", "tz=Local", "filter=utm_source", "filter=day:x", "filter=partner:x", "currency=euro", "dates=mdy", "remove=x"} {
		post("?"+query, "").want(t, 400, "bad-parameter")
	}

	// What the other nodes have booked must be known, but for a dry run.
	a.store.linearize = raftstore.ErrNoLeader
	post("", "id,what\n1,booked\n").want(t, 503, "no-leader")
	post("?dry_run=true", "id,what\n1,booked\n").want(t, 200, "")
}

// A cost without clicks is reported under the values of its own conditions, if it passes the
// report's filters.
func TestReportOfCostsWithoutClicks(t *testing.T) {
	a := newTestServer(t)
	a.addLink("go/deal", "https://e.com/")
	number := a.store.links[link.Key{Domain: link.AnyDomain, Slug: "go/deal"}].Number
	cost := func(day int, amount money.Amount, of ...costs.Condition) costs.Cost {
		from := testTime.Truncate(24*time.Hour).AddDate(0, 0, -day)
		return costs.Cost{Date: from, From: from, To: from.AddDate(0, 0, 1), Conditions: of, Amount: amount, Currency: "EUR"}
	}
	a.store.costs = []costs.Cost{
		cost(0, "1", costs.Condition{Name: "utm_campaign", Value: "a"}), cost(1, "2.5", costs.Condition{Name: "utm_campaign", Value: "a"}),
		cost(1, "4", costs.Condition{Name: costs.Link, Value: fmt.Sprint(number)}), cost(1, "10", costs.Condition{Name: "sub1", Value: "three"}),
		cost(9, "100", costs.Condition{Name: "utm_campaign", Value: "a"}),
	}
	a.stats.report = func(q reports.Query) string {
		if len(q.Costs) != 1 || q.Costs[0].Amount.String() != "10"+strings.Repeat("0", reports.CostScale) {
			t.Errorf("a node is to spread %+v, want what has clicks", q.Costs)
		}
		return threeClicksReport
	}
	for query, want := range map[string]string{
		"by=country": "(unknown) 7.50, total 7.50", "by=utm_campaign": "(unknown) 4.00, a 3.50, total 7.50",
		"by=link": "(unknown) 3.50, go/deal 4.00, total 7.50", "by=utm_campaign&slug=go/deal": "(unknown) 4.00, total 4.00",
		"by=country&filter=utm_campaign:A": "(unknown) 3.50, total 3.50", "by=country&filter=country:DE": "total ",
		"by=day": testTime.AddDate(0, 0, -1).Format(time.DateOnly) + " 6.50, " + testTime.Format(time.DateOnly) + " 1.00, total 7.50",
	} {
		var v struct {
			By    []string
			Rows  []map[string]any
			Total struct{ Cost, Profit map[string]string }
		}
		a.do(call{method: "GET", path: "/v1/reports?since=3d&sort=name&" + query}).want(t, 200, "").json(t, &v)
		var got strings.Builder
		for _, row := range v.Rows {
			fmt.Fprintf(&got, "%v %v, ", row[v.By[0]], row["cost"].(map[string]any)["EUR"])
		}
		fmt.Fprintf(&got, "total %s", v.Total.Cost["EUR"])
		if got.String() != want {
			t.Errorf("%s: got %s, want %s", query, &got, want)
		}
	}
}
