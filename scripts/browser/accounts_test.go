package browser

import (
	"strings"
	"testing"
)

func TestManagerPaysByBank(t *testing.T) {
	waitOutMonthEnd()
	n := startNode(t)
	n.call("PUT", "/v1/stores/shop", `{"kind":"shopify","secret":"`+storeSecret+`"}`)
	n.call("PUT", "/v1/partners/mia", `{"coupons":["MIA10"],"commission":{"percent":"10"},"payout":{"method":"other","details":"DE02 1203"}}`)
	n.sendOrder("shop", shopifyOrder{ID: 1001, Subtotal: 110000, Coupon: "MIA10"})
	n.call("POST", "/v1/statements/mia/adjustments", `{"amount":"30","currency":"EUR","note":"Travel"}`)
	p := openPage(t)
	p.signInAs(n, n.createToken(`{"scopes":["manage"],"name":"Max"}`))
	p.click("Statements")
	p.click("Pay by bank")
	p.click("Create payout")
	p.click("USD file")
	if got, want := string(p.download().Content), "mia,mia,DE02 1203,110.00,USD,"; !strings.Contains(got, want) {
		t.Errorf("the list is %q, want a row %q", got, want)
	}

	// A sale between the export and the payment stays owed, and so does the transfer that comes back.
	n.sendOrder("shop", shopifyOrder{ID: 1002, Subtotal: 30000, Coupon: "MIA10"})
	p.click("Mark as paid")
	p.fill("Reference", "batch 7")
	p.click("Mark as paid")
	p.click("Mark EUR as returned")
	p.click("Mark as returned")
	p.waitText("EUR returned")

	p.click("Statements")
	p.click("mia")
	p.click("Add bonus")
	p.fill("Amount", "50")
	p.fill("Currency", "USD")
	p.fill("Note", "Fee for a post")
	p.click("Add to statement")
	p.waitText("Fee for a post", "80.00 USD")
	p.checkAccessibility("statement-payments")

	var st struct{ Month string }
	n.get("/v1/statements/mia", &st)
	partner := openPage(t)
	partner.signInAs(n, n.createToken(`{"partner":"mia"}`))
	partner.click("Statements")
	partner.waitLoaded()
	partner.run(`location.hash += "?month=` + st.Month + `"; return ""`)
	partner.waitText("Fee for a post", "batch 7", "80.00 USD")
	partner.wantColumn("Payments", "Type", "Payment", "Payment", "Returned transfer")
}
