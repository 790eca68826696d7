package browser

import (
	"fmt"
	"testing"
)

func TestOrdersAreCreditedByHand(t *testing.T) {
	waitOutMonthEnd()
	n := startNode(t)
	n.call("PUT", "/v1/partners/mia", `{"coupons":["MIA10"],"commission":{"percent":"10"}}`)
	n.call("PUT", "/v1/partners/leo", `{"coupons":["LEO20"],"commission":{"percent":"20"}}`)
	n.call("PUT", "/v1/stores/shop", `{"kind":"shopify","secret":"`+storeSecret+`"}`)
	n.sendOrder("shop", shopifyOrder{ID: 1007, Subtotal: 8000})
	n.sendOrder("shop", shopifyOrder{ID: 1008, Subtotal: 3000})
	p := openPage(t)
	p.signInAs(n, n.createToken(`{"scopes":["admin"],"name":"Ann"}`))

	// An order that no partner got is credited from its event.
	p.visit("store?name=shop")
	p.click("Credit to…", "#1007")
	p.fill("Credit to", "mia")
	p.waitText("No partner has it now.", "mia gets this sale, and earns 10% on it")
	p.click("Credit order")
	p.waitText("Order #1007 is credited to mia.", "Credited by hand")
	n.waitForCommissions("8.00")
	n.payMonth("mia")

	// It is moved after its commission was paid.
	p.click("#1007")
	p.click("Credit to…")
	p.fill("Credit to", "leo")
	p.waitText("mia loses the commission of 8.00 USD. If you have already paid it, their next statement gets a negative line.")
	p.checkAccessibility("credit")
	p.click("Credit order")
	p.wantTerms(map[string]string{"Partner": "leo", "Commission": "16.00 USD", "Credited": "By hand"})
	p.visit("statements", "reduced by the negative balance of mia")

	// Any order can be credited by its number, and the dialog finds out who has it.
	p.visit("store?name=shop")
	p.click("Credit an order…")
	p.fill("Order number", "9999")
	p.fill("Credit to", "No partner")
	p.click("Credit order")
	p.waitFor(`find.control("Order number").ariaInvalid === "true"`)
	p.fill("Order number", "1007")
	p.waitText("No partner will earn a commission on this sale.", "leo loses the commission of 16.00 USD.")
	p.click("Credit order")
	p.waitText("Order #1007 is credited to no partner.")

	// A sale that is added with the number of a store's order is that order.
	p.visit("sales")
	p.click("Add a sale")
	p.fill("Order number", "#1008")
	p.fill("Revenue", "35")
	p.click("Choose a partner")
	p.click("leo (LEO20)")
	p.waitText("Change")
	p.click("Add sale")
	p.waitText("This is order #1008 of the store shop", "30.00 USD")

	p.visit("changes", "Ann credited order #1007 to mia", "Ann moved order #1007 from mia to leo", "Ann moved order #1007 from leo to no partner",
		"marked mia's statement for "+monthName(0)+" as paid", "Amount: 8.00 USD")
}

func TestSaleFromALinkThatWasAssignedLaterIsHeld(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/partners/leo", `{"tags":["leo"],"commission":{"percent":"10"}}`)
	clickID := n.saleClick("newsletter", "203.0.113.1")
	p := openPage(t)
	p.signInAs(n, n.createToken(`{"scopes":["admin"],"name":"Ann"}`))

	p.visit("links", "newsletter")
	p.click("Select all")
	p.click("Edit tags")
	p.fill("Add tags", "leo,")
	p.click("Preview")
	const given = "This gives 1 existing link to the partner leo, who then earns on its sales: newsletter."
	p.waitText(given)
	p.click("Update 1 link")
	p.waitText("1 link updated. " + given)

	n.call("POST", "/v1/conversions", fmt.Sprintf(`{"click_id":%q,"txid":"1001","payout":"80"}`, clickID))
	n.waitForAttribution()
	p.visit("sales?review=held")
	p.wantColumn("Sales", "Status", "Sale Held for review Link or coupon assigned later")

	// The partner learns that the sale is held, but not why.
	partner := openPage(t)
	partner.signInAs(n, n.createToken(`{"partner":"leo"}`))
	partner.click("Sales")
	partner.wantColumn("Sales", "Status", "Sale Held for review")

	p.click("1001")
	p.waitText("The link or coupon belonged to no partner when the buyer used it. It was given to leo later.")
	p.click("Reject commission")
	p.click("Reject")
	p.waitText("The commission was rejected by Ann")
	n.call("PATCH", "/v1/conversions/"+clickID, `{"payout":"70"}`)
	p.visit("changes", "Ann rejected leo's commission on order 1001", "added order 1001", "corrected order 1001", "Revenue: 80.00 USD → 70.00 USD")
}

func TestGivingLinksToAPartnerIsAnnounced(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/partners/leo", `{"tags":["leo"],"commission":{"percent":"10"}}`)
	n.call("POST", "/v1/import?format=csv", "slug,target,tags\nhats,https://shop.example/,\nnewsletter,https://shop.example/,summer\n")
	p := openPage(t)
	p.signIn(n)

	const given = "This gives 1 existing link to the partner leo, who then earns on its sales: hats."
	p.visit("import")
	p.upload("File", "links.csv", "slug,target,tags\nhats,https://shop.example/,leo\n")
	p.waitText("Nothing has changed yet.", given)
	p.click("Import 1 link")
	p.waitText("Import complete", given)

	p.visit("partner-import")
	p.upload("Spreadsheet", "creators.csv", "Name,Coupon,Commission\nSummer,SUMMER10,10%\n")
	p.waitText("1 row can't be imported", "the tag summer (newsletter)")

	p.visit("partner?name=leo")
	p.click("Edit")
	p.fill("Link tags", "leo, summer")
	p.click("Save")
	p.waitText("Changes saved. This gives 1 existing link to the partner leo, who then earns on its sales: newsletter.")
}

func TestStoreWarnsOfASharedSecret(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/stores/first", `{"kind":"shopify","secret":"`+storeSecret+`"}`)
	p := openPage(t)
	p.signIn(n)
	p.connectStore("second")
	p.waitText("The store first has the same secret", "disputes/update, if you use Shopify Payments")
}
