package node_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// openShop lets n's cluster accept postbacks without a token, and creates the link "deal" with the tag
// "anna".
func openShop(n *inprocess.Node) {
	n.Call(200, "PATCH", "/v1/settings", `{"conversions":{"allowed_sources":["127.0.0.0/8"]}}`)
	n.Call(201, "PUT", "/v1/links/deal", `{"target":"https://x.example/?cid={click_id}","tags":["anna"]}`)
}

// visit sends a browser's request for path to n.
func visit(n *inprocess.Node, path string) (res *http.Response, body string) {
	n.T.Helper()
	r, err := http.NewRequest("GET", "http://"+n.Listen+path, nil)
	if err != nil {
		n.T.Fatal(err)
	}
	r.Header.Set("User-Agent", "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36")
	r.Header.Set("Accept-Language", "de")
	if res, err = http.DefaultTransport.RoundTrip(r); err != nil {
		n.T.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		n.T.Fatal(err)
	}
	return res, string(b)
}

// clickDeal follows the link "deal" on n, and returns the click ID.
func clickDeal(n *inprocess.Node, query string) (id string) {
	n.T.Helper()
	n.WaitFor("a signed click ID", func() bool {
		res, _ := visit(n, "/deal?"+query)
		_, id, _ = strings.Cut(res.Header.Get("Location"), "cid=")
		id, _, _ = strings.Cut(id, "&")
		return len(id) == 40
	})
	return id
}

// postBack reports a conversion to n, retrying while n responds with 503, and returns the response.
func postBack(n *inprocess.Node, id, query string) (body string) {
	n.T.Helper()
	n.WaitFor("a response to "+query, func() bool {
		var res *http.Response
		res, body = visit(n, "/_/postback?click_id="+id+"&"+query)
		return res.StatusCode != http.StatusServiceUnavailable
	})
	return body
}

// waitRevenue waits until the rows of a report that have revenue are as described by want, such as
// "anna:100/40" for a revenue of 100 USD of which 40 are pending. token may be empty.
func waitRevenue(n *inprocess.Node, token, by, more, want string) {
	n.T.Helper()
	got, path := "", "/v1/reports?sort=name&by="+by+more
	defer func() {
		if got != want {
			n.T.Logf("%s has %q", path, got)
		}
	}()
	n.WaitFor(want+" in "+path, func() bool {
		_, text := n.Try("GET", path, "")
		if token != "" {
			_, text = callAs(n, token, "GET", path, "")
		}
		var names struct{ Rows []map[string]any }
		var counts struct{ Rows []api.ReportCounts }
		if json.Unmarshal([]byte(text), &names) != nil || json.Unmarshal([]byte(text), &counts) != nil {
			n.T.Fatalf("%s: %s", path, text)
		}
		var rows []string
		for i, c := range counts.Rows {
			if len(c.Revenue) > 0 {
				rows = append(rows, strings.TrimSuffix(fmt.Sprintf("%v:%s/%s", names.Rows[i][by], c.Revenue["USD"], c.PendingRevenue["USD"]), "/"))
			}
		}
		got = strings.Join(rows, " ")
		return got == want
	})
}

func TestReportsShowRefundsAndPendingRevenue(t *testing.T) {
	t.Parallel()
	n := turnout.Start(t)
	openShop(n)
	first, second := clickDeal(n, "sub1=a"), clickDeal(n, "sub1=b")
	for _, tt := range []struct{ id, query, want string }{
		{first, "txid=1&payout=200", "booked"},
		{first, "txid=1&status=refund&payout=-20", "booked"},
		{first, "txid=1&status=refund&payout=-20", "duplicate"},
		{first, "txid=1&status=refund&payout=5&currency=EUR", "another currency"},
		{second, "txid=2&payout=80", "booked"},
		{second, "txid=3&payout=40&status=pending", "booked"},
		{second, "txid=4&payout=30", "booked"},
		{second, "txid=4&payout=10&status=declined", "booked"},
	} {
		if got := postBack(n, tt.id, tt.query); !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s, want %s", tt.query, got, tt.want)
		}
	}
	waitRevenue(n, "", "sub1", "", "a:180 b:120/40")
	waitRevenue(n, "", "link", "&filter=sub1:B,browser:chrome", "deal:120/40")
	waitRevenue(n, "", "tag", "&tag=none", "")
	csv := strings.Split(n.Call(200, "GET", "/v1/reports?by=link&format=csv", ""), "\n")
	if !strings.HasSuffix(csv[0], ",pending_revenue_usd,conversion_rate,earnings_per_click_usd") || !strings.HasSuffix(csv[1], ",300,300,40,1.5,150.00") {
		t.Errorf("the CSV file is %q", csv)
	}
	turnout.Run(t, append([]string{"report"}, n.Flags()...)...).Want(t, exitOK, "PENDING IN REVENUE", "40 USD")
	if got := n.Call(200, "GET", "/v1/stats/links/deal", ""); !strings.Contains(got, `"conversions":3,"leads":1,"sales":2,"rejected":1,"revenue":{"USD":"300"}`) {
		t.Errorf("the link's stats are %s", got)
	}
}

func TestPartnerSeesOnlyItsOwnRevenue(t *testing.T) {
	t.Parallel()
	n := turnout.Start(t)
	openShop(n)
	tokens := map[string]string{}
	for _, name := range []string{"anna", "ben"} {
		n.Call(201, "PUT", "/v1/partners/"+name, `{"url":"https://partner.example/","statuses":["rejected"],"tags":["`+name+`"]}`)
		args := append([]string{"tokens", "create", "--scope", "reports:read", "--scope", "clicks:read", "--tag", name}, n.Flags()...)
		tokens[name] = strings.TrimSpace(turnout.Run(t, args...).Want(t, exitOK).Out)
	}
	postBack(n, clickDeal(n, ""), "payout=100")
	n.Call(200, "PATCH", "/v1/links/deal", `{"tags":["ben"]}`)
	postBack(n, clickDeal(n, ""), "payout=7")

	waitRevenue(n, "", "partner", "", "anna:100 ben:7")
	waitRevenue(n, tokens["ben"], "partner", "", "ben:7")
	waitRevenue(n, tokens["anna"], "tag", "", "anna:100")
	if _, got := callAs(n, tokens["ben"], "GET", "/v1/stats/links/deal", ""); !strings.Contains(got, `"revenue":{"USD":"7"}`) {
		t.Errorf("ben's stats of the link are %s", got)
	}
	n.WaitFor("both postbacks in the log", func() bool {
		all := n.Call(200, "GET", "/v1/postbacks", "")
		return strings.Contains(all, "payout=100") && strings.Contains(all, "payout=7")
	})
	if _, got := callAs(n, tokens["ben"], "GET", "/v1/postbacks", ""); !strings.Contains(got, "payout=7") || strings.Contains(got, "payout=100") {
		t.Errorf("ben's postbacks are %s", got)
	}
	n.WaitFor("both conversions in the click log", func() bool {
		return strings.Count(n.Call(200, "GET", "/v1/clicks", ""), `"payout"`) == 2
	})
	if _, got := callAs(n, tokens["ben"], "GET", "/v1/clicks", ""); !strings.Contains(got, `"payout":"7"`) || strings.Count(got, `"payout"`) != 1 {
		t.Errorf("ben's click log is %s", got)
	}
}
