package node_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/sales/salesapi"
	"turnout/scripts/testnode/inprocess"
)

const (
	storeSecret = "the secret of the store"
	buyerEmail  = "buyer@mail.example"
)

// wooEvent sends a WooCommerce order to the store "shop" on n, and returns the status and outcome. The
// order has a revenue of 100 USD, and the given further fields.
func wooEvent(n *inprocess.Node, secret string, id int, fields string) string {
	n.T.Helper()
	body := fmt.Sprintf(`{"id":%d,"number":"W-%[1]d","status":"processing","currency":"USD","total":"120.00","total_tax":"10.00","shipping_total":"10.00",
		"billing":{"email":%q},%s}`, id, buyerEmail, fields)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(body))
	r, err := http.NewRequest("POST", "http://"+n.Listen+"/_/stores/shop", strings.NewReader(body))
	if err != nil {
		n.T.Fatal(err)
	}
	r.Close = true
	r.Header.Set("X-WC-Webhook-Topic", "order.updated")
	r.Header.Set("X-WC-Webhook-Signature", base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		n.T.Fatal(err)
	}
	defer res.Body.Close()
	var reply struct{ Outcome string }
	if text, err := io.ReadAll(res.Body); err != nil || json.Unmarshal(text, &reply) != nil {
		n.T.Fatalf("the response is %q, %v", text, err)
	}
	return fmt.Sprint(res.StatusCode, " ", reply.Outcome)
}

// sendWooEvent repeats an event until n accepts it.
func sendWooEvent(n *inprocess.Node, id int, fields string) {
	n.T.Helper()
	n.WaitFor("an accepted event", func() bool { return strings.HasPrefix(wooEvent(n, storeSecret, id, fields), "200") })
}

// waitForOrders waits until n lists the wanted conversions of stores, newest first.
func waitForOrders(n *inprocess.Node, want ...string) {
	n.T.Helper()
	var got []string
	defer func() {
		if n.T.Failed() {
			n.T.Logf("orders (-want +got):\n%s", cmp.Diff(want, got))
		}
	}()
	n.WaitFor("the orders", func() bool {
		var page salesapi.ConversionPage
		_, text := n.Try("GET", "/v1/conversions", "")
		got = nil
		if json.Unmarshal([]byte(text), &page) != nil {
			return false
		}
		for _, c := range page.Conversions {
			if c.Source == "store" {
				got = append(got, strings.Join([]string{c.Store, c.OrderNumber, c.Status, c.Payout, c.Slug, c.Coupon, c.Partner, c.Commission}, "|"))
			}
		}
		return cmp.Equal(want, got)
	})
}

// conversionsByRow waits until a report with one dimension has the given number of clicks. It returns the
// conversions of each row, those by coupon and those from clicks, and the ratios of the total.
func conversionsByRow(n *inprocess.Node, query string, clicks int64) string {
	n.T.Helper()
	var report struct {
		By    []string
		Rows  []map[string]any
		Total api.ReportCounts
	}
	n.WaitFor("the clicks", func() bool {
		report.Rows = nil
		return json.Unmarshal([]byte(n.Call(200, "GET", "/v1/reports?sort=name&"+query, "")), &report) == nil && report.Total.Clicks == clicks
	})
	var rows []string
	for _, row := range report.Rows {
		rows = append(rows, fmt.Sprint(row[report.By[0]], " ", row["conversions"], row["coupon_conversions"], row["click_conversions"]))
	}
	slices.Sort(rows)
	total := &report.Total
	return fmt.Sprintf("%s, total %d %d %d rate %v epc %s", strings.Join(rows, ", "),
		total.Conversions, total.CouponConversions, total.ClickConversions, *total.ConversionRate, total.EarningsPerClick["USD"])
}

func TestStoreOrdersReachTheLedgerReportsAndPartners(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	postbacks := map[string]bool{}
	partner := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		postbacks[r.URL.RawQuery] = true
	}))
	defer partner.Close()
	a := turnout.Start(t, "--node-id", "a")
	b := turnout.Start(t, "--node-id", "b", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	a.WaitCluster("both", func(s api.Cluster) bool { return len(s.Nodes) == 2 && inprocess.Healthy(s) })
	b.WaitFor("readiness", b.Ready)
	on := func(args ...string) inprocess.Result {
		t.Helper()
		return turnout.Run(t, append(args, a.Flags()...)...)
	}
	a.Call(200, "PATCH", "/v1/settings", `{"private_networks":["127.0.0.0/8"]}`)
	a.Call(201, "PUT", "/v1/partners/mia", `{"tags":["mia"],"commission":{"percent":"10"}}`)
	a.Call(201, "PUT", "/v1/partners/bob", `{"url":"`+partner.URL+`/?order={txid}","coupons":["BOB10"],"commission":{"percent":"20"}}`)
	a.Call(201, "PUT", "/v1/links/mia", `{"target":"https://shop.example/?cid={click_id}","tags":["mia"]}`)
	a.Call(201, "PUT", "/v1/links/ad", `{"target":"https://shop.example/?cid={click_id}"}`)
	landing := func(path string) string {
		return `"meta_data":[{"key":"_wc_order_attribution_session_entry","value":"https://shop.example/?cid=` + clickAndBuy(a, path, "manual", "0") + `"}],`
	}
	const coupon = `"coupon_lines":[{"code":"bob10"}]`

	on("stores", "set", "shop").Want(t, exitUsage, "--kind")
	on("stores", "set", "shop", "--kind", "woocommerce", "--host", "go.example.com").Want(t, exitOK, "https://go.example.com/_/stores/shop", "order.updated", "--secret")
	on("stores", "set", "shop", "--secret", storeSecret).Want(t, exitOK, "https://YOUR-HOST/_/stores/shop")
	a.Call(200, "PUT", "/v1/stores/shop", `{"kind":"woocommerce"}`) // keeps the secret
	if got := wooEvent(a, "wrong", 9, coupon); got != "401 refused" {
		t.Errorf("with a wrong secret, got %s", got)
	}
	on("stores").Want(t, exitOK, "refused", "the signature doesn't match")
	if metrics := a.Call(200, "GET", "/metrics", ""); !strings.Contains(metrics, `turnout_store_failing{store="shop"} 1`) {
		t.Error("the metrics don't show that the store is failing")
	}
	a.WaitFor("the alert", func() bool { return strings.Contains(a.Call(200, "GET", "/v1/alerts", ""), `"TurnoutStoreFailing"`) })

	sendWooEvent(b, 1, landing("/mia")+coupon)
	sendWooEvent(a, 2, landing("/ad")+coupon)
	sendWooEvent(b, 3, coupon+`,"refunds":[{"total":"-30.00"}]`)
	sendWooEvent(a, 3, coupon)
	sendWooEvent(b, 4, `"coupon_lines":[{"code":"other"}]`)
	sendWooEvent(b, 5, coupon+`,"meta_data":[{"key":"_wcpay_mode","value":"test"}]`)
	orders := []string{"shop|W-3|sale|75.00||BOB10|bob|15.00", "shop|W-2|sale|100.00|ad|BOB10|bob|20.00", "shop|W-1|sale|100.00|mia|BOB10|mia|10.00"}
	waitForOrders(a, orders...)
	a.WaitFor("all outcomes", func() bool {
		return strings.Contains(a.Call(200, "GET", "/v1/stores/shop/events", ""), `"waiting":0,"missing_nodes":[]`)
	})
	on("stores", "shop", "--order", "W-4").Want(t, exitOK, "unattributed", `no partner has the coupon "other"`)
	on("stores", "--outcome", "test").Want(t, exitOK, "W-5", "100.00 USD", "bob")
	if got := a.Call(200, "GET", "/v1/reports?by=partner", ""); !strings.Contains(got, `"revenue":{"USD":"175.00"}`) || !strings.Contains(got, `"revenue":{"USD":"275.00"}`) {
		t.Errorf("the report lacks the revenue of bob or the total: %s", got)
	}
	for _, by := range []string{"link", "country", "tag", "day"} {
		if got := a.Call(200, "GET", "/v1/reports?by="+by, ""); !strings.Contains(got, `"revenue":{"USD":"275.00"}`) {
			t.Errorf("the report by %s lacks the total: %s", by, got)
		}
	}
	// The two clicks have also led to a sale by hand each. Bob has no click. W-3 has his coupon and no click.
	a.WaitFor("the clicks of the sales by hand", func() bool {
		return !strings.Contains(a.Call(200, "GET", "/v1/reports?by=referrer", ""), "(unknown)")
	})
	for query, want := range map[string]string{
		"by=referrer":                        "(coupon) 1 1 0, (none) 4 1 4, total 5 2 4 rate 2 epc 100.00",
		"by=link":                            "(coupon) 1 1 0, ad 2 1 2, mia 2 0 2, total 5 2 4 rate 2 epc 100.00",
		"by=partner":                         "(none) 1 0 1, bob 2 2 0, mia 2 0 2, total 5 2 4 rate 2 epc 100.00",
		"by=referrer&filter=referrer:(none)": "(none) 4 1 4, total 4 1 4 rate 2 epc 100.00",
	} {
		if got := conversionsByRow(a, query, 2); got != want {
			t.Errorf("the report with %s is\n%s, want\n%s", query, got, want)
		}
	}
	on("report", "--by", "link").Want(t, exitOK, "(coupon)", "BY COUPON")
	a.WaitFor("the postbacks to the coupon's partner", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return postbacks["order=2"] && postbacks["order=3"]
	})
	a.WaitFor("the coupon's order in the click log", func() bool {
		records := a.Call(200, "GET", "/v1/clicks?node=all", "")
		return strings.Contains(records, `"click_id":"coupon`) &&
			strings.Contains(records, `"store":"shop","order_number":"W-3","coupon":"BOB10","commission":"15.00","commission_currency":"USD"`)
	})

	on("conversions").Want(t, exitOK, "W-3")
	var found salesapi.ConversionPage
	if err := json.Unmarshal([]byte(a.Call(200, "GET", "/v1/conversions?txid=W-3", "")), &found); err != nil || len(found.Conversions) != 1 {
		t.Fatalf("searching by order number: %v, %v", found, err)
	}
	placeholder := found.Conversions[0].ClickID
	on("clicks", "find", "--order", "W-3").Want(t, exitOK, placeholder)
	a.Call(200, "POST", "/v1/clicks/erase", `{"click_ids":["`+placeholder+`"]}`)
	backup := a.Call(200, "GET", "/v1/backup", "")

	// A replica acknowledges events while there is no leader, and keeps them across a restart.
	a.Stop()
	if got := wooEvent(b, storeSecret, 6, coupon); got != "200 waiting" {
		t.Errorf("without a leader, got %s", got)
	}
	b.Stop()
	for _, dir := range []string{a.Dir, b.Dir} {
		if err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".db") {
				return err
			}
			data, err := os.ReadFile(path)
			if bytes.Contains(data, []byte(buyerEmail)) || bytes.Contains(data, []byte(storeSecret)) {
				t.Errorf("%s has the buyer's address or the secret", path)
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	a = turnout.StartIn(t, a.Dir, "--cluster", a.Cluster)
	b = turnout.StartIn(t, b.Dir, "--cluster", b.Cluster)
	waitForOrders(b, append([]string{"shop|W-6|sale|100.00||BOB10|bob|20.00"}, orders...)...)

	// An undo brings a removed store back with its secret.
	on("stores", "rm", "shop").Want(t, exitOK)
	if got := wooEvent(a, storeSecret, 1, coupon); got != "404 refused" {
		t.Errorf("after the removal, got %s", got)
	}
	var changes struct {
		Changes []struct{ ID json.RawMessage }
	}
	if err := json.Unmarshal([]byte(a.Call(200, "GET", "/v1/changes?limit=1", "")), &changes); err != nil {
		t.Fatal(err)
	}
	a.Call(200, "POST", "/v1/changes/"+strings.Trim(string(changes.Changes[0].ID), `"`)+"/undo", "")
	sendWooEvent(a, 3, coupon)

	// A backup has the store and the state of its orders, but not the key of its secret.
	file, c := filepath.Join(t.TempDir(), "backup"), turnout.Start(t)
	if err := os.WriteFile(file, []byte(backup), 0o600); err != nil {
		t.Fatal(err)
	}
	turnout.Run(t, append([]string{"restore", file}, c.Flags()...)...).Want(t, exitOK)
	if got := wooEvent(c, storeSecret, 3, coupon); got != "503 refused" {
		t.Errorf("without the key, got %s", got)
	}
	c.Call(200, "PUT", "/v1/stores/shop", `{"kind":"woocommerce","secret":"`+storeSecret+`"}`)
	sendWooEvent(c, 3, coupon)
	c.WaitFor("the outcome", func() bool {
		return strings.Contains(c.Call(200, "GET", "/v1/stores/shop/events", ""), `"outcome":"duplicate"`)
	})
	waitForOrders(c, orders...)
}

func TestRenewalsDoNotDecideASplit(t *testing.T) {
	t.Parallel()
	n := turnout.Start(t)
	const variant = `{"target":"https://shop.example/?cid={click_id}","weight":1}`
	n.Call(201, "PUT", "/v1/links/deal", `{"target":"https://shop.example/","split":[`+variant+`,`+variant+`]}`)
	n.Call(201, "PUT", "/v1/stores/shop", `{"kind":"woocommerce","secret":"`+storeSecret+`"}`)
	meta := `"meta_data":[{"key":"cid","value":"` + followLink(n, "/deal") + `"}`
	sendWooEvent(n, 1, meta+`]`)
	sendWooEvent(n, 2, meta+`,{"key":"_subscription_renewal","value":"7"}]`)
	var report struct {
		Total  api.ReportCounts
		Splits []api.SplitResult
	}
	n.WaitFor("both orders", func() bool {
		text := n.Call(200, "GET", "/v1/reports?by=variant&slug=deal", "")
		return json.Unmarshal([]byte(text), &report) == nil && report.Total.Clicks == 1 && report.Total.Sales == 2 && !strings.Contains(text, "(unknown)")
	})
	if variants := report.Splits[0].Variants; variants[0].Sales+variants[1].Sales != 1 {
		t.Errorf("the variants are %+v, want one sale", variants)
	}
	if total := &report.Total; *total.ConversionRate != 1 || total.EarningsPerClick["USD"] != "200.00" {
		t.Errorf("the conversion rate is %v, and the earnings per click are %v; want 1 and 200.00 USD", *total.ConversionRate, total.EarningsPerClick)
	}
}
