package command

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"turnout/internal/testwait"
	"turnout/sales/salesapi"
	"turnout/sales/state/statements"
	"turnout/scripts/testnode/inprocess"
)

// browse visits a path like a browser, and returns the click ID. Visits with the same user agent number
// count as the same visitor.
func (n *salesNode) browse(path string, agent int) (id string) {
	n.t.Helper()
	r, err := http.NewRequest("GET", n.base+path, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	r.Header = http.Header{
		"User-Agent":      {fmt.Sprint("Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.", agent)},
		"Accept-Language": {"en"},
	}
	res, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		n.t.Fatal(err)
	}
	res.Body.Close()
	_, id, _ = strings.Cut(res.Header.Get("Location"), "cid=")
	return id
}

// waitOutput runs a command until its output contains want, and returns the output.
func (n *salesNode) waitOutput(want string, args ...string) (out string) {
	n.t.Helper()
	testwait.NoError(n.t, fmt.Sprintf("turnout %q prints %q", args, want), func() error {
		if out = n.run(args...).Want(n.t, exitOK).Out; !strings.Contains(out, want) {
			return fmt.Errorf("it printed\n%s", out)
		}
		return nil
	})
	return out
}

// monthOf waits until an order's click is known, and returns the month of the order and the next one.
func (n *salesNode) monthOf(order string) (month, next string) {
	n.t.Helper()
	var c salesapi.Conversion
	if err := json.Unmarshal([]byte(n.waitOutput(`"click":{`, "conversions", "show", "--txid", order, "--json")), &c); err != nil {
		n.t.Fatal(err)
	}
	return statements.MonthOf(c.Time).String(), (statements.MonthOf(c.Time) + 1).String()
}

func TestCommissionsAndCouponsOfPartners(t *testing.T) {
	n := startSalesNode(t)
	set := func(args ...string) inprocess.Result {
		t.Helper()
		return n.run(append([]string{"partners", "set"}, args...)...)
	}
	set("mia", "--coupons", "MIA10, mia10,Ünï", "--payout-share", "70").Want(t, exitOK, "MIA10, Ünï\n")
	set("mia", "--hold-days", "3").Want(t, exitUsage, "add --commission")
	set("mia", "--commission", "10").Want(t, exitUsage, "want a percentage such as 10%")
	set("mia", "--commission", "10%", "--hold-days", "30", "--renewal-months", "0").Want(t, exitOK, `{"percent":"10","hold_days":30,"renewal_months":0}`, "payout_share  100")
	set("mia", "--commission", "5 eur", "--renewal-months", "").Want(t, exitOK, `{"amount":"5.00","currency":"EUR","hold_days":30}`)
	set("mia", "--payout-share", "70").Want(t, exitUsage, "there is also a commission")
	set("noa", "--coupons", "NOA,üNÏ").Want(t, exitUsage, `"üNÏ" already belongs to the partner mia`)
	n.run("partners", "get", "noa").Want(t, exitFailure, "there is no partner")
	n.run("partners", "test", "mia").Want(t, exitFailure, "has no URL")
	if got := n.call(201, "PUT", "/v1/partners/noa", `{"coupons":["NOA"],"commission":{"amount":"2"}}`); !strings.Contains(got, `{"amount":"2.00","currency":"USD"}`) {
		t.Errorf("a fixed amount without a currency is stored as %s", got)
	}

	// Partners that have only coupons are not credited with clicks.
	n.run("links", "set", "shoes", salesTarget).Want(t, exitOK)
	n.postback(n.browse("/shoes", 0), "txid=1&payout=10")
	n.monthOf("1")
	n.run("conversions", "show", "--txid", "1", "--json").Want(t, exitOK, `"partner":""`, `"commission":""`)
	n.waitOutput(`"partner":"(none)","clicks":1`, "report", "--by", "partner", "--json")
}

func TestReviewASaleFromAnInvalidClick(t *testing.T) {
	n := startSalesNode(t)
	n.run("links", "set", "shoes", salesTarget).Want(t, exitOK)
	n.run("partners", "set", "mia", "--links", "shoes", "--payout-share", "70").Want(t, exitOK)
	n.postback(n.click("go.example.com", "/shoes"), "txid=1&payout=19.99") // An HTTP library's click is invalid.
	month, _ := n.monthOf("1")
	n.run("statements", "mia", "--month", month, "--held-for", "review").Want(t, exitOK, "13.99 EUR of mia waits for a review", "held for review of click ")
	n.run("conversions", "reject", "--txid", "1").Want(t, exitOK, "0.00 EUR (review rejected)", "by admin on ")
	n.run("conversions", "approve", "--txid", "1").Want(t, exitOK, "13.99 EUR (review approved)")
	n.run("statements", "--month", month, "--json").Want(t, exitOK, `"held":{},"in_review":{},"payable":{"EUR":"13.99"}`)

	n.postback(n.browse("/shoes", 0), "txid=2&payout=10")
	n.monthOf("2")
	n.run("conversions", "reject", "--txid", "2").Want(t, exitFailure, "only a sale that was held for review")

	// A ban holds the commissions of later clicks, but not those of earlier ones.
	before := n.browse("/shoes", 1)
	n.call(201, "POST", "/v1/bans", `{"prefix":"127.0.0.1","ttl":"1d"}`)
	n.waitOutput("banned", "explain", "http://go.example.com/shoes", "--ip", "127.0.0.1")
	n.postback(before, "txid=3&payout=10")
	n.postback(n.browse("/shoes", 2), "txid=4&payout=10")
	for order, review := range map[string]string{"3": "", "4": "pending"} {
		n.monthOf(order)
		n.run("conversions", "show", "--txid", order, "--json").Want(t, exitOK, `"commission":"7.00"`, `"review":"`+review+`"`)
	}
	// Only orders 2 and 3 come from clicks that count.
	n.waitOutput(`"click_conversions":2,"conversion_rate":1,"earnings_per_click":{"EUR":"10.00"}`, "report", "--by", "link", "--json")

	n.run("conversions", "correct", "--txid", "3", "--rejection-reason", "duplicate").Want(t, exitUsage, "only a rejected conversion has a reason")
	n.run("conversions", "correct", "--txid", "3", "--status", "rejected", "--rejection-reason", "fraud").Want(t, exitUsage, `is "fraud", want one of refunded,`)
	n.run("conversions", "correct", "--txid", "3", "--status", "rejected").Want(t, exitOK, "manual")
	n.run("conversions", "correct", "--txid", "3", "--rejection-reason", "duplicate").Want(t, exitOK)
	n.run("conversions", "correct", "--txid", "3", "--payout", "0").Want(t, exitOK)
	n.run("conversions", "correct", "--txid", "2", "--refund", "4").Want(t, exitOK, "originally")
	n.run("conversions", "correct", "--txid", "2", "--refund", "6").Want(t, exitOK)
	n.postback(before, "txid=5&payout=10")
	n.postback(before, "txid=5&status=rejected")
	for order, reason := range map[string]string{"2": "refunded", "3": "duplicate", "5": "declined"} {
		n.run("conversions", "show", "--txid", order, "--json").Want(t, exitOK, `"currency":"EUR","rejection_reason":"`+reason+`","original_payout":"10","time"`)
	}
}

func TestReportComparesTheVariantsOfASplit(t *testing.T) {
	n := startSalesNode(t)
	n.call(201, "PUT", "/v1/links/go/deal", `{"target":"https://store.example/","split":[`+
		`{"name":"red","target":"https://store.example/?cid=r{click_id}","weight":1},{"name":"blue","target":"https://store.example/?cid=b{click_id}","weight":1}],"sticky":false}`)
	clicks := map[byte]string{}
	for i := 0; len(clicks) < 2; i++ {
		id := n.browse("/go/deal", i)
		clicks[id[0]] = id[1:]
		if i == 200 {
			t.Fatal("all visitors get the same variant")
		}
	}
	n.postback(clicks['b'], "txid=1&payout=10")
	for _, flags := range [][]string{{"--by", "link,variant"}, {"--by", "day,variant", "--slug", "/go/deal"}} {
		out := n.waitOutput("blue leads, but that may be chance", append([]string{"report"}, flags...)...)
		if !strings.Contains(out, "Split of go/deal:\nVARIANT  NAME  CLICKS  SALES  SALES/CLICK\n0        red ") {
			t.Errorf("with %q, the report is\n%s", flags, out)
		}
	}
}
