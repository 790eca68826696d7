package browser

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"turnout/scripts/mockstore"
)

// storeSecret is the secret with which the tests' stores sign their events.
const storeSecret = "the-secret-of-the-test-store"

// connectStore connects a Shopify store through the console, and stays on the store's page.
func (p *page) connectStore(name string) {
	p.t.Helper()
	p.visit("sources")
	p.click("Connect a store")
	p.fill("Name", name)
	p.click("Continue")
	p.fill("Signing secret", storeSecret)
	p.click("Save secret")
	p.waitText("Secret saved.")
}

// A shopifyOrder is an order whose number is # followed by its ID. Its amounts are in US cents.
type shopifyOrder struct {
	ID, Subtotal, Refunded int64
	Coupon, ClickID        string
}

// events returns the events of paying o or, if it has a refund, those of the refund.
func (o shopifyOrder) events() []mockstore.Event {
	now := time.Now().Add(time.Second) // Shopify's times have whole seconds, and the order must follow its click.
	// The mock store adds 1000 to the ID to get the order number.
	order := &mockstore.Order{ID: o.ID - 1000, Customer: o.ID, Time: now, Currency: "USD", Goods: o.Subtotal, Coupon: o.Coupon, Reference: o.ClickID}
	if o.Refunded == 0 {
		return mockstore.Shopify{}.Paid(order)
	}
	order.Refunds = []mockstore.Refund{{Time: now.Add(time.Second), Goods: o.Refunded}}
	return mockstore.Shopify{}.Refunded(order)
}

// sendOrder sends the signed events of o to the named store, and waits until they are processed.
func (n *node) sendOrder(store string, o shopifyOrder) {
	n.t.Helper()
	for _, e := range o.events() {
		if err := e.Send(http.DefaultClient, n.visitor+"/_/stores/"+store, storeSecret, time.Now()); err != nil {
			n.t.Fatal(err)
		}
	}
	wait.NoError(n.t, "the events are booked", func() error {
		var list struct{ Waiting int }
		n.get("/v1/stores/"+store+"/events?limit=1", &list)
		if list.Waiting > 0 {
			return fmt.Errorf("%d events are waiting", list.Waiting)
		}
		return nil
	})
}

// callPostback calls a postback URL, and checks the status of the response.
func (n *node) callPostback(url string, status int) {
	n.t.Helper()
	res, err := http.Get(url)
	if err != nil {
		n.t.Fatal(err)
	}
	defer res.Body.Close()
	if body, _ := io.ReadAll(res.Body); res.StatusCode != status {
		n.t.Fatalf("GET %s: %s: %s, want status %d", url, res.Status, body, status)
	}
}

func TestConnectStore(t *testing.T) {
	waitOutMonthEnd()
	n := startNode(t)
	n.call("PUT", "/v1/partners/mia", `{"coupons":["MIA10"],"commission":{"percent":"10"}}`)
	p := openPage(t)
	p.signIn(n)
	p.connectStore("My shop")
	p.click("Set public address")
	p.fill("Public address", n.visitor)
	p.click("Save")
	p.waitText(n.visitor+"/_/stores/My-shop", `<script src="`+n.visitor+`/_/shop.js" defer></script>`, "orders/cancelled", "Waiting for the first event")

	// The page shows each event without being reloaded.
	order := shopifyOrder{ID: 1042, Subtotal: 8000, Coupon: "mia10"}
	if err := order.events()[0].Send(http.DefaultClient, n.visitor+"/_/stores/My-shop", "wrong", time.Now()); err == nil {
		t.Error("an event with a wrong signature was accepted")
	}
	p.waitText("Failing", "aren't being tracked", "signature")
	n.sendOrder("My-shop", order)
	n.sendOrder("My-shop", shopifyOrder{ID: 1043, Subtotal: 500, Coupon: xssPayload})
	order.Refunded = 2000
	n.sendOrder("My-shop", order)
	p.waitText("Connected", "60.00")
	n.waitForCommissions("6.00")
	var events []map[string]string
	wait.NoError(t, "the page lists the refund", func() error {
		events = p.table("Events")
		if got := events[0]; got["Partner"] != "mia" || got["Revenue"] != "60.00 USD" || !strings.HasPrefix(got["Result"], "Processed") {
			return fmt.Errorf("the refund is shown as %q", got)
		}
		return nil
	})
	if got := events[1]["Result"]; !strings.HasPrefix(got, "Not credited ") {
		t.Errorf("an order without a partner's coupon has the result %q, want a reason", got)
	}
	p.checkAccessibility("store")

	n.call("POST", "/v1/conversions", `{"partner":"mia","txid":"phone-1","payout":"5"}`)
	p.click("View sales")
	p.waitFor(`document.querySelector(".chip")?.textContent === "Store My-shop"`)
	if rows := p.table("Sales"); len(rows) != 1 || rows[0]["Link"] != "Coupon MIA10" || rows[0]["Commission"] != "6.00 USD" {
		t.Errorf("the store's sales are %q", rows)
	}
	p.visit("sales?search=1042", "#1042")

	p.visit("sources")
	p.click("Connect a store")
	p.fill("Platform", "Stripe")
	p.fill("Name", "My-shop")
	p.click("Continue")
	p.waitText("There is already a store named My-shop.")
	p.checkAccessibility("store-dialog")
	p.click("Cancel")
	p.click("My-shop")
	p.click("Disconnect")
	p.click("Disconnect store")
	p.waitText("No stores connected yet.")
}

func TestConnectNetworkAndResubmitPostbacks(t *testing.T) {
	n := startNode(t)
	clickID := n.saleClick("summer", "203.0.113.1")
	p := openPage(t)
	p.signIn(n)
	p.visit("sources")
	p.click("Connect a network")
	p.fill("Public address", n.visitor)
	p.click("Save")
	p.fill("Network", "Everflow")
	p.fill("Name", xssPayload)
	p.fill("Currency", "EUR")
	p.click("Create postback URL")
	p.waitText("sub1={click_id}")
	p.checkAccessibility("network-dialog")
	template := p.run(`return document.querySelector("dialog code").textContent`)
	n.callPostback(p.run(`return document.querySelector("dialog a").href`), 200)
	n.callPostback(strings.NewReplacer("{sub1}", clickID, "{conversion_id}", "4710", "{payout_amount}", "3").Replace(template), 200)
	p.click("Done")
	p.waitText(xssPayload)
	p.checkAccessibility("sources")

	for _, order := range []string{"4711", "4712", "4713"} {
		n.callPostback(n.visitor+"/_/postback?payout=12.50&currency=EUR&txid="+order+"&click_id="+clickID, 403)
	}
	p.visit("sales", "3 postbacks were refused", "3.00")
	p.visit("conversions?result=refused", "There is no token", "12.50 EUR", "4711")
	p.click("Export")
	if file := p.download(); !strings.Contains(string(file.Content), ",4711,"+clickID+`,summer,sale,12.50,EUR,refused,"there is no token`) {
		t.Errorf("%s lacks the refused order:\n%s", file.Name, file.Content)
	}
	p.click("Resubmit", "4711")
	p.waitText("Refused again: there is no token")
	p.fill("Result", "Any result")
	p.waitText("4710")
	if rows := p.table("Postbacks"); len(rows) != 5 || rows[3]["Sender"] != xssPayload || rows[4]["Result"] != "Test" {
		t.Errorf("want one row for each order and one for the test, got %q", rows)
	}
	p.checkAccessibility("postbacks")

	n.call("PATCH", "/v1/settings", `{"conversions":{"allowed_sources":["127.0.0.0/8"]}}`)
	p.click("Resubmit all 3")
	p.waitText("3 postbacks were accepted.")
	p.waitGone("There is no token")
	p.visit("sales", "4711")
	if got := p.term("Revenue"); got != "40.50 EUR" {
		t.Errorf("the revenue is %s, want 40.50 EUR", got)
	}
	p.waitGone("refused")

	p.visit("sources")
	p.click("Disconnect")
	p.click("Disconnect network")
	p.waitText("No network is connected.")
}
