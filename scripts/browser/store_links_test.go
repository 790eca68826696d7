package browser

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"turnout/scripts/mockstore"
)

var sourcebuster = flag.String("sourcebuster", "", "`file` of the library with which WooCommerce records the landing page, sourcebuster.min.js")

// startPlainWooShop starts a WooCommerce shop without the shop script, and returns its URL. Its order attribution is
// the real library, with WooCommerce's options.
func startPlainWooShop(n *node) string {
	const secret = "secret of the mock shop"
	library, err := os.ReadFile(*sourcebuster)
	if err != nil {
		n.t.Fatalf("-sourcebuster must name sourcebuster.min.js; scripts/test console does it: %v", err)
	}
	n.call("PUT", "/v1/stores/shop", fmt.Sprintf(`{"kind":"woocommerce","secret":%q}`, secret))
	var orders atomic.Int64
	mux := http.NewServeMux()
	mux.HandleFunc("GET /", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><form action="/order"><input name="entry"><button id="buy">Buy</button></form><script>%s</script>
			<script>sbjs.init({ lifetime: 0.00001, session_length: 30, timezone_offset: "0" }); document.forms[0].entry.value = sbjs.get.current_add.ep</script>`,
			library)
	})
	mux.HandleFunc("GET /order", func(w http.ResponseWriter, r *http.Request) {
		order := &mockstore.Order{ID: orders.Add(1), Customer: 1, Time: time.Now(), Currency: "USD", Goods: 8000, Landing: r.FormValue("entry")}
		for _, e := range (mockstore.WooCommerce{}).Paid(order) {
			if err := e.Send(http.DefaultClient, n.visitor+"/_/stores/shop", secret, time.Now()); err != nil {
				n.t.Error(err)
			}
		}
		fmt.Fprint(w, "Thank you")
	})
	server := httptest.NewServer(mux)
	n.t.Cleanup(server.Close)
	return strings.Replace(server.URL, "127.0.0.1", "woocommerce.shop.example", 1)
}

// A buyer follows Leo's link and then Mia's, in one session of the browser.
func TestWooCommerceCreditsTheLatestLinkWithoutTheScript(t *testing.T) {
	n := startNode(t)
	n.call("PATCH", "/v1/settings", `{"fraud":{"enabled":false}}`) // the browser is automated
	shop := startPlainWooShop(n)
	for _, name := range []string{"leo", "mia"} {
		n.call("PUT", "/v1/partners/"+name, fmt.Sprintf(`{"tags":[%q],"commission":{"percent":"10"}}`, name))
		n.call("PUT", "/v1/links/"+name, fmt.Sprintf(`{"target":"%s/?cid={click_id}","tags":[%q]}`, shop, name))
	}
	p := openPage(t)
	if _, err := chromedp.Call(p.ctx, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: buyerAgent}); err != nil {
		t.Fatal(err)
	}
	orders := 0
	buy := func(slug, want string) {
		t.Helper()
		p.do(chromedp.Navigate(n.visitor+"/leo"), chromedp.Navigate(n.visitor+"/"+slug), chromedp.Click(chromedp.CSS("#buy")))
		orders++
		awaitText(t, "the partner after /"+slug, fmt.Sprint([]struct{ Partner string }{{want}}), func() string {
			var list struct{ Conversions []struct{ Partner string } }
			n.get(fmt.Sprint("/v1/conversions?txid=", orders), &list)
			return fmt.Sprint(list.Conversions)
		})
		p.waitText("Thank you")
	}
	buy("mia", "leo")

	p.signIn(n)
	p.visit("store?name=shop", "2 partner links can lose sales")
	p.checkAccessibility("store-links")
	p.click("Correct links…")
	p.click("Correct links")
	p.waitGone("can lose sales")
	p.visit("partners")
	p.click("Add partner")
	p.fill("Name", "Kai")
	p.fill("Destination URL", shop)
	p.fill("Percentage", "10")
	p.click("Add partner")
	p.waitText("Any page of")
	p.click("Add link")
	p.fill("Destination URL", shop+"/hat")
	p.click("Create link")
	p.waitText("/kai-hat")
	for slug, partner := range map[string]string{"mia": "mia", "kai": "kai", "kai/cap": "kai", "kai-hat": "kai"} {
		buy(slug, partner)
	}
}

func TestLinksThatShopifyWouldCutOffAreCorrectedOrNamed(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/stores/shop", `{"kind":"shopify","secret":"secret"}`)
	n.call("PUT", "/v1/partners/mia", `{"tags":["mia"]}`)
	campaign, handle := "utm_campaign="+strings.Repeat("a", 220), "/products/"+strings.Repeat("帽", 23)
	for slug, page := range map[string]string{"form": "/?" + campaign + "&", "command": "/?" + campaign + "&", "long": handle + "?"} {
		n.call("PUT", "/v1/links/"+slug, `{"target":"https://store.example`+page+`cid={click_id}","tags":["mia"]}`)
	}
	p := openPage(t)
	p.signIn(n)
	p.visit("link?slug=long&edit=1", "Shopify keeps only 255 characters")
	p.visit("store?name=shop", "3 partner links can lose sales", "Its path is so long")
	p.visit("link?slug=form&edit=1", "Shopify keeps only 255 characters")
	p.click("Correct destination")
	p.click("Save")
	p.waitText("Statistics")

	command := exec.Command(*turnout, "stores", "links", "shop", "--correct", "--admin", n.admin)
	command.Env = append(os.Environ(), "TURNOUT_TOKEN="+n.token)
	out, err := command.CombinedOutput()
	if err != nil || strings.Count(string(out), ": corrected") != 1 || !strings.Contains(string(out), "its path is so long") {
		t.Errorf("stores links --correct: error %v, output:\n%s", err, out)
	}
	for _, slug := range []string{"/form", "/command"} {
		if got := n.visit(slug, "DE", "203.0.113.1", buyerAgent); !strings.HasPrefix(got, "https://store.example/?cid=") {
			t.Errorf("%s leads to %s, want the click ID first", slug, got)
		}
	}
}

func TestFirstCouponAsksForTheRuleThatPartnersSee(t *testing.T) {
	const question = "If a buyer follows one partner's link and uses another's code"
	n, p := startNode(t), openPage(t)
	p.signIn(n)
	p.visit("partners")
	p.click("Add partner")
	p.fill("Name", "Leo")
	p.fill("Coupons", "LEO10")
	p.fill("Percentage", "10")
	p.fill(question, "The partner with the coupon gets the sale")
	p.waitText("The rule was saved")
	p.click("Add partner")
	p.waitText("Leo was added")

	partner := openPage(t)
	partner.signInAs(n, n.createToken(`{"partner":"leo","scopes":["links:read","reports:read"]}`))
	partner.visit("links", "unless the buyer uses another partner's coupon")
	n.call("PATCH", "/v1/settings", `{"conversions":{"coupon_wins":false}}`)
	partner.do(chromedp.Reload())
	partner.waitText("unless the buyer came through another partner's link")
}
