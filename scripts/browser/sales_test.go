package browser

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// saleClick creates a link that has its slug as a tag, and returns the ID of a click from the given address.
// query is appended to the visited path.
func (n *node) saleClick(slug, address string, query ...string) string {
	n.t.Helper()
	const agent = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"
	n.call("PUT", "/v1/links/"+slug, `{"target":"https://store.example/?cid={click_id}","tags":["`+slug+`"]}`)
	_, id, found := strings.Cut(n.visit("/"+slug+"?"+strings.Join(query, "&"), "DE", address, agent), "cid=")
	if !found {
		n.t.Fatalf("the link %s didn't redirect with a click ID", slug)
	}
	return id
}

// wantTerms waits until the page's figures have the given values.
func (p *page) wantTerms(want map[string]string) {
	p.t.Helper()
	wait.NoError(p.t, "the page shows the figures", func() error {
		got := map[string]string{}
		for label := range want {
			got[label] = p.term(label)
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("the figures are %q, want %q", got, want)
		}
		return nil
	})
}

func TestSalesAreFilteredAndExported(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/partners/mia", `{"tags":["shoes"],"commission":{"percent":"10"}}`)
	shoes, hats := n.saleClick("shoes", "203.0.113.1"), n.saleClick("hats", "203.0.113.2")
	var file strings.Builder
	file.WriteString("click_id,txid,payout,currency,status\n")
	for i := range 64 {
		fmt.Fprintf(&file, "%s,shoes-%d,12.50,EUR,sale\n", shoes, i)
	}
	for i := range 1200 {
		fmt.Fprintf(&file, "%s,hats-%d,0.10,USD,%s\n", hats, i, []string{"sale", "lead", "rejected"}[i%3])
	}
	n.call("POST", "/v1/import/conversions", file.String())
	n.waitForAttribution()
	p := openPage(t)
	p.signIn(n)
	exportedRows := func() string {
		return p.run(`return (await (await fetch(document.querySelector("a[download='sales.csv']").href)).text()).trim().split("\n").length - 1`)
	}
	p.visit("sales")
	p.wantTerms(map[string]string{"Sales": "464", "Leads": "400", "Refunded or rejected": "400", "Revenue": "800.00 EUR +1 more", "Commission": "80.00 EUR"})
	if got := exportedRows(); got != "1264" {
		t.Errorf("the export of all sales has %s rows, want 1264", got)
	}

	for _, filter := range [][2]string{{"Link", "shoes"}, {"Partner", "mia"}} {
		p.click("Filter by " + strings.ToLower(filter[0]))
		p.click(filter[1])
		p.wantTerms(map[string]string{"Sales": "64", "Leads": "0", "Revenue": "800.00 EUR"})
		if got := exportedRows(); got != "64" {
			t.Errorf("the export for %s has %s rows, want 64", filter, got)
		}
		p.click("Next")
		p.waitFor(`find.table("Sales").length === 14`)
		if filter[0] == "Partner" {
			p.checkAccessibility("sales")
		}
		p.click("Remove the filter " + filter[0])
		p.wantTerms(map[string]string{"Sales": "464"})
	}
	p.visit("sales?tag=hats")
	p.fill("Status", "Leads")
	p.wantTerms(map[string]string{"Sales": "0", "Leads": "400", "Pending revenue": "40.00 USD"})
	p.fill("Period", "Last month")
	p.click("Clear filters")
	p.fill("Order number or click ID", strings.ToUpper(shoes))
	p.wantTerms(map[string]string{"Sales": "64"})
	p.fill("Order number or click ID", " shoes-7")
	p.wantTerms(map[string]string{"Sales": "1"})

	viewer := openPage(t)
	viewer.signInAs(n, n.createToken(`{"scopes":["clicks:read"]}`))
	viewer.visit("conversions?txid=shoes-7")
	viewer.waitGone("Add a sale")
	viewer.click("shoes-7")
	viewer.waitText("Order shoes-7", "Germany", "File import")
	viewer.waitGone("Correct")
}

func TestSaleIsAddedRefundedAndCorrected(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/partners/mia", `{"coupons":["MIA10"],"commission":{"percent":"10"}}`)
	p := openPage(t)
	p.signInAs(n, n.createToken(`{"scopes":["admin"],"name":"Accounting"}`))
	p.visit("sales", "No sales yet.")
	p.click("Add a sale")
	p.fill("Order number", xssPayload)
	p.fill("Revenue", "200")
	p.click("Add sale") // This first asks for the partner.
	p.click("mia (MIA10)")
	p.waitText("Change")
	p.checkAccessibility("add-sale")
	p.click("Add sale")
	p.click(xssPayload)
	p.wantTerms(map[string]string{"Revenue": "200.00 USD", "Commission": "20.00 USD", "Partner": "mia"})

	// Two refunds of the same amount both count.
	for _, left := range []string{"180.00 USD", "160.00 USD"} {
		p.click("Refund")
		p.fill("Refund", "Partial refund")
		p.fill("Amount in USD", "201")
		p.click("Record refund")
		p.waitText("Enter more than 0, and at most")
		if left == "180.00 USD" {
			p.checkAccessibility("refund")
		}
		p.fill("Amount in USD", "20")
		p.click("Record refund")
		p.wantTerms(map[string]string{"Revenue": left + " 200.00 USD"})
	}
	p.click("Correct")
	p.fill("Revenue", "150")
	p.checkAccessibility("correct-sale")
	p.click("Save")
	p.wantTerms(map[string]string{"Revenue": "150.00 USD", "Commission": "15.00 USD"})
	p.click("Refund")
	p.click("Record refund")
	p.waitText("Refunded")
	p.wantTerms(map[string]string{"Revenue": "150.00 USD"})
	var got []string
	for _, row := range p.table("History") {
		got = append(got, strings.Join([]string{row["Status"], row["By"], row["Refund"]}, ","))
	}
	want := []string{"Refunded,Accounting,150.00 USD", "Sale,Accounting,", "Sale,Accounting,20.00 USD", "Sale,Accounting,20.00 USD", "Sale,Accounting,"}
	if !slices.Equal(got, want) {
		t.Errorf("the history is %q, want %q", got, want)
	}

	// The partner sees the reason for a rejection, but not who gave it.
	n.call("POST", "/v1/conversions", `{"partner":"mia","txid":"1002","payout":"80"}`)
	p.visit("sales")
	p.click("1002")
	p.click("Correct")
	p.fill("Status", "Rejected")
	p.waitText("mia will see this reason")
	p.fill("Reason", "Duplicate")
	p.click("Save")
	p.waitText("This sale was already counted.")
	n.call("PUT", "/v1/stores/shop", `{"kind":"shopify","secret":"`+storeSecret+`"}`)
	order := shopifyOrder{ID: 1003, Subtotal: 5000, Coupon: "MIA10"}
	n.sendOrder("shop", order)
	order.Refunded = order.Subtotal
	n.sendOrder("shop", order)
	order = shopifyOrder{ID: 1004, Subtotal: 7000, Coupon: "MIA10"}
	n.sendOrder("shop", order)
	n.waitForAttribution()
	p = openPage(t)
	p.signInAs(n, n.createToken(`{"partner":"mia"}`))
	p.click("Sales")
	p.wantColumn("Sales", "Status", "Sale", "Refunded", "Duplicate This sale was already counted.", "Refunded")
	p.wantColumn("Sales", "Revenue", "70.00 USD", "50.00 USD", "80.00 USD", "150.00 USD")
	p.checkAccessibility("portal-rejected")
	p.click("Clicks")
	p.waitText("without a known click")
	p.waitGone("Direct")
}

func TestHeldCommissionIsReviewed(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/partners/mia", `{"tags":["shoes"],"commission":{"percent":"10"}}`)
	valid := n.saleClick("shoes", "203.0.113.1")
	_, invalid, _ := strings.Cut(n.visit("/shoes?utm_campaign=winter&sub1=story", "DE", "203.0.113.9", "Go-http-client/1.1"), "cid=")
	for order, id := range map[string]string{"1001": valid, "1002": invalid} {
		n.call("POST", "/v1/conversions", `{"click_id":"`+id+`","txid":"`+order+`","payout":"80"}`)
	}
	n.waitForAttribution()
	p := openPage(t)
	p.signIn(n)
	p.visit("sales")
	p.click("Review")
	p.wantTerms(map[string]string{"Sales": "1"})
	p.click("1002")
	p.waitText("held until it is reviewed")
	p.checkAccessibility("sale")
	p.click("Reject commission")
	p.click("Reject")
	p.waitText("The commission was rejected by admin")
	p.click("Approve commission")
	p.click("Approve")
	p.waitText("The commission was approved by admin")
	p.wantTerms(map[string]string{"Commission": "8.00 USD"})
	p.visit("sales?review=held", "No sales match.")
}
