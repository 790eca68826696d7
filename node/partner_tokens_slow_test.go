//go:build slow

package node_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"turnout/api"
	"turnout/sales/salesapi"
	"turnout/scripts/mockstore"
	"turnout/scripts/testnode/inprocess"
)

// A token that is bound to a partner sees that partner's data, and nothing else, on every route and
// node. Everything that it must not see contains zebra.
func TestPartnerTokens(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	b := turnout.Start(t, "--node-id", "b", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	a.WaitCluster("both", func(s api.Cluster) bool { return len(s.Nodes) == 2 && inprocess.Healthy(s) })
	b.WaitFor("readiness", b.Ready)
	on := func(args ...string) inprocess.Result {
		t.Helper()
		return turnout.Run(t, append(args, a.Flags()...)...)
	}

	const postback = `"url":"https://partner.example/?key=zebra","statuses":["rejected"]`
	const person = `,"display_name":"Mia Müller","email":"zebra@x.example","note":"zebra","payout":{"method":"wise","email":"zebra@x.example","holder":"zebra"}`
	a.Call(201, "PUT", "/v1/partners/mia", `{`+postback+person+`,"tags":["mia"],"coupons":["MIA10"],"commission":{"percent":"10"}}`)
	a.Call(201, "PUT", "/v1/partners/MIA", `{`+postback+`,"tags":["zebra"],"coupons":["zebra"],"display_name":"zebra","payout_share":"20"}`)
	// This partner takes precedence for some clicks on a link of mia's.
	a.Call(201, "PUT", "/v1/partners/zebra", `{`+postback+`,"links":["shared"],"params":{"sub1":"zebra"},"payout_share":"30"}`)
	for slug, tags := range map[string]string{"mine": `"mia","rate-zebra"`, "shared": `"mia"`, "moved": `"mia"`, "zebra": `"zebra"`, "house-zebra": ""} {
		a.Call(201, "PUT", "/v1/links/"+slug, `{"target":"https://x.example/?cid={click_id}","note":"zebra","tags":[`+tags+`]}`)
	}
	own := clickAndBuy(a, "/mine?sub1=reel&cost=0.25", "order-1", "100")
	clickAndBuy(b, "/shared?sub1=story", "order-2", "20")
	clickAndBuy(a, "/moved", "order-3", "3")
	others := []string{
		clickAndBuy(b, "/shared?sub1=zebra", "zebra-1", "4000"),
		clickAndBuy(a, "/zebra?sub1=zebra", "zebra-2", "4000"),
		clickAndBuy(b, "/house-zebra?sub1=zebra", "zebra-3", "4000"),
	}
	// Mia gets an order for her coupon alone, one for her coupon after a click that has no partner, and
	// one for her link although it has another partner's coupon.
	a.Call(201, "PUT", "/v1/stores/shop", `{"kind":"shopify","secret":"the-secret-of-the-zebra"}`)
	buyer := followLink(b, "/house-zebra?sub1=zebra")
	for i, o := range []mockstore.Order{
		{Coupon: "MIA10"},
		{Coupon: "MIA10", Reference: buyer},
		{Coupon: "zebra", Reference: followLink(a, "/mine")},
	} {
		o.ID, o.Customer, o.Time, o.Currency, o.Goods = int64(i+1), int64(i+1), time.Now(), "EUR", 1000
		if err := (mockstore.Shopify{}).Paid(&o)[0].Send(http.DefaultClient, "http://"+a.Listen+"/_/stores/shop", "the-secret-of-the-zebra", o.Time); err != nil {
			t.Fatal(err)
		}
	}
	a.WaitFor("the partners of the sales", func() bool {
		return strings.Count(a.Call(200, "GET", "/v1/conversions", ""), `"click":{`) == 8
	})
	a.Call(200, "PATCH", "/v1/links/moved", `{"tags":["zebra"]}`)
	others = append(others, clickAndBuy(a, "/moved?sub1=zebra", "zebra-4", "4000"))

	token := strings.TrimSpace(on("tokens", "create", "--partner", "mia").Want(t, exitOK).Out)
	for _, n := range []*inprocess.Node{a, b} {
		for path, want := range map[string]string{
			"/v1/session":                       `"scopes":["links:read","clicks:read","reports:read"],"coupon_links":true,"partner":{"name":"mia","tags":["mia"],"links":[],"params":{},"coupons":["MIA10"],"commission":{"percent":"10"},"display_name":"Mia Müller"}`,
			"/v1/links/mine":                    `"tags":["mia"],"note":""`,
			"/v1/export":                        `"slug":"shared"`,
			"/v1/clicks?node=all":               `"query":{"sub1":"story"}`,
			"/v1/reports":                       `"total":{"clicks":3,`,
			"/v1/reports?by=partner":            `"revenue":{"EUR":"30.00","USD":"123"},"cost":null,"profit":null`,
			"/v1/reports?by=link":               `"link":"moved"`,
			"/v1/stats/links/mine":              `"revenue":{"EUR":"10.00","USD":"100"}`,
			"/v1/conversions":                   `"txid":"order-3"`,
			"/v1/conversions?partner=mia":       `"txid":"order-2"`,
			"/v1/conversions?tag=rate-zebra":    `"conversions":[]`,
			"/v1/conversions?slug=house-zebra":  `"conversions":[]`,
			"/v1/reports?slug=house-zebra":      `"rows":[]`,
			"/v1/statements/mia":                `"partner":"mia"`,
			"/v1/links?tag=rate-zebra":          `"links":[]`,
			"/v1/reports?tag=rate-zebra":        `"total":{"clicks":0,`,
			"/v1/reports?filter=partner:zebra":  `"rows":[]`,
			"/v1/conversions/" + own:            `"payout":"100"`,
			"/v1/reports?by=link&format=ndjson": `"cost":null,"profit":null`,
		} {
			n.WaitFor(want+" on "+path, func() bool {
				status, text := callAs(n, token, "GET", path, "")
				return status == 200 && strings.Contains(text, want)
			})
		}
	}

	checkClickIsHidden(a, token, buyer)

	spec, err := openapi3.NewLoader().LoadFromData([]byte(a.Call(200, "GET", "/openapi.yaml", "")))
	if err != nil {
		t.Fatal(err)
	}
	values := map[string][]string{
		"slug": {"mine", "shared", "moved", "zebra"}, "id": others, "click_id": others, "name": {"mia", "zebra"}, "partner": {"mia", "MIA", "zebra", "(none)"},
		"tag": {"zebra"}, "text": {"zebra"}, "node": {"a", "b", "all"}, "txid": {"zebra-1"}, "limit": {"1"}, "at": {"1ms"},
		"by": {"link", "tag", "partner", "sub1", "link,sub1"}, "filter": {"sub1:zebra", "partner:MIA"}, "compare": {"previous"},
		"format": {"csv", "xlsx", "ndjson", "nginx-map"}, "month": {time.Now().UTC().Format("2006-01")},
	}
	for _, n := range []*inprocess.Node{a, b} {
		if leaks := leakingRoutes(n, token, spec, values); len(leaks) > 0 {
			t.Errorf("node %s shows other data to a partner's token: %v", n.ID, leaks)
		}
	}
	for _, path := range []string{"/v1/stats/links/shared", "/v1/reports?sort=profit", "/v1/reports?sort=cost"} {
		if status, text := callAs(a, token, "GET", path, ""); status != 403 {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
	if _, text := callAs(a, token, "GET", "/v1/reports?by=link&format=csv", ""); strings.Contains(text, "cost") || strings.Contains(text, "profit") || !strings.Contains(text, "revenue_usd") {
		t.Errorf("the partner's report is\n%s", text)
	}
	for _, path := range []string{"/v1/reports?compare=previous", "/v1/conversions"} {
		if _, text := callAs(a, token, "GET", path, ""); costOrProfit.MatchString(text) {
			t.Errorf("%s shows %s", path, costOrProfit.FindString(text))
		}
	}
	if _, text := callAs(a, token, "GET", "/v1/clicks?node=all", ""); strings.Contains(text, `"type":"conversion"`) {
		t.Errorf("the partner's clicks are\n%s", text)
	}

	// A partner that is defined by a parameter sees only the clicks with that parameter.
	var made api.Token
	if err := json.Unmarshal([]byte(a.Call(201, "POST", "/v1/tokens", `{"partner":"zebra"}`)), &made); err != nil || made.Partner != "zebra" {
		t.Fatalf("created %+v, %v", made, err)
	}
	if _, text := callAs(a, made.Token, "GET", "/v1/clicks?node=all", ""); strings.Count(text, `"type":"click"`) != 1 || !strings.Contains(text, others[0]) {
		t.Errorf("the clicks of a partner with a parameter are\n%s", text)
	}
	a.Call(204, "DELETE", "/v1/partners/zebra", "")
	if tokens := a.Call(200, "GET", "/v1/tokens", ""); strings.Contains(tokens, made.ID) {
		t.Errorf("the token of a removed partner is still among %s", tokens)
	}
	a.Call(201, "PUT", "/v1/partners/zebra", `{"tags":["other"],"commission":{"percent":"10"}}`)
	if status, text := callAs(a, made.Token, "GET", "/v1/conversions", ""); status != 401 {
		t.Errorf("the token of a removed partner gets %d %s", status, text)
	}

	reportsOnly := strings.TrimSpace(on("tokens", "create", "--partner", "mia", "--scope", "reports:read").Want(t, exitOK).Out)
	for path, want := range map[string]int{"/v1/conversions": 200, "/v1/clicks": 403, "/v1/links": 403} {
		if status, text := callAs(a, reportsOnly, "GET", path, ""); status != want {
			t.Errorf("%s with the scope reports:read: %d %s, want %d", path, status, text, want)
		}
	}
	on("tokens", "list").Want(t, exitOK, "partner mia")
	on("tokens", "create", "--partner", "").Want(t, exitUsage, "--partner: is empty")
	on("tokens", "create", "--partner", "nobody").Want(t, exitUsage, `--partner: there is no partner "nobody"`)
	on("tokens", "create", "--partner", "mia", "--tag", "x").Want(t, exitUsage, "--partner: can't be combined")
	on("tokens", "create", "--partner", "mia", "--scope", "links:write").Want(t, exitUsage, "--partner: a token that is bound to a partner may have the scopes")
}

// checkClickIsHidden checks that Mia's token shows nothing of the click with the given ID, whose order she
// got for her coupon.
func checkClickIsHidden(n *inprocess.Node, token, clickID string) {
	t := n.T
	for _, path := range []string{"/v1/conversions", "/v1/conversions?format=csv", "/v1/statements/mia", "/v1/statements/mia?format=csv"} {
		if text := n.Call(200, "GET", path, ""); !strings.Contains(text, clickID) {
			t.Errorf("%s doesn't show the buyer's click ID to an admin: %s", path, text)
		}
		if _, text := callAs(n, token, "GET", path, ""); strings.Contains(text, clickID) {
			t.Errorf("%s shows the buyer's click ID to the partner", path)
		}
	}
	var order salesapi.Conversion
	if err := json.Unmarshal([]byte(n.Call(200, "GET", "/v1/conversions/"+clickID, "")), &order); err != nil {
		t.Fatal(err)
	}
	var page salesapi.ConversionPage
	if _, text := callAs(n, token, "GET", "/v1/conversions", ""); json.Unmarshal([]byte(text), &page) != nil || len(page.Conversions) == 0 {
		t.Fatalf("the partner's orders are %s", text)
	}
	_, statement := callAs(n, token, "GET", "/v1/statements/mia", "")
	for _, c := range page.Conversions {
		if c.TxID == order.TxID && !c.ClickedAt.Equal(c.Time) {
			t.Errorf("order %s has the time of its click, %s", c.TxID, c.ClickedAt)
		}
		if status, text := callAs(n, token, "GET", "/v1/conversions/"+c.ClickID+"?txid="+c.TxID, ""); status != 200 {
			t.Errorf("order %s can't be read under its listed ID: %d %s", c.TxID, status, text)
		}
		if !strings.Contains(statement, c.ClickID) {
			t.Errorf("order %s has another ID than %s on the statement", c.TxID, c.ClickID)
		}
	}
}
