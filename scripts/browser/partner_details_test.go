package browser

import "testing"

func TestPartnerDetails(t *testing.T) {
	n := startNode(t)
	p := openPage(t)
	p.signIn(n)
	p.visit("partners", "No partners yet.")
	p.click("Add partner")
	p.fill("Name", "李娜")
	p.fill("Coupons", "LINA10")
	p.fill("Percentage", "10")
	p.fill("Payout method", "PayPal")
	p.fill("PayPal address", "paypal.me/li")
	p.fill("Note", xssPayload)
	p.click("Add partner")
	p.waitFor(`find.control("PayPal address").ariaInvalid === "true"`)
	p.fill("PayPal address", "li@x.example")
	p.click("Add partner")
	p.waitText("李娜", "lina10", "PayPal: li@x.example", xssPayload)
	p.checkAccessibility("partner-details")

	p.visit("partner-import", "Import partners")
	p.fill("Or paste rows from a spreadsheet", "Name\tWise\tFollowers\n李娜\tna@x.example\t9\n")
	p.waitText("Not imported: Followers", "payout details of 李娜")
	p.click("Import 1 partner")
	p.click("View partners")
	p.click("李娜")
	p.waitText("Wise: na@x.example", "Payout details changed")

	p.click("Edit")
	p.fill("Name", "<b>Li</b>")
	p.click("Save")
	p.waitText("Changes saved.", "<b>Li</b>", "Wise: na@x.example")
	p.click("History")
	p.waitText("the partner <b>Li</b>", "Payout details", "Replaced")

	// Whoever pays must be able to tell namesakes apart, also if someone else has just added one.
	n.call("PUT", "/v1/partners/li", `{"display_name":"<b>Li</b>","coupons":["LI5"],"commission":{"percent":"5"}}`)
	p.visit("statements", "<b>Li</b> (li)", "<b>Li</b> (lina10)")
}

func TestImportAsksAboutFeesAndProfiles(t *testing.T) {
	n := startNode(t)
	p := openPage(t)
	p.signIn(n)
	p.visit("partner-import", "Import partners")
	p.fill("Or paste rows from a spreadsheet", "Name\tRate\tURL\tCode\tAnteil\nMia\t$400\thttps://www.instagram.com/mia.example\tMIA10\t12%\n")
	p.waitText("may be a fee", "social profile", "Mia: 400")
	p.click(`Skip the column "URL"`)
	p.click(`Read "Anteil" as the commission`)
	p.waitText("Not imported: Rate, URL", "12%")
	p.click("Import 1 partner")
	p.waitText("1 partner imported.")
}

func TestDisplayNamesFollowAnImportWhosePageWasLeft(t *testing.T) {
	n := startNode(t)
	p := openPage(t)
	p.signIn(n)
	p.visit("partner-import", "Import partners")
	p.fill("Or paste rows from a spreadsheet", "Name\tCoupon\nLeo Lang\tLEO10\n")
	p.waitText("Import 1 partner")
	p.run(`const send = fetch;
		const released = new Promise((resolve) => { globalThis.releaseRequests = resolve; });
		globalThis.fetch = (path, options) => (path === "/v1/partners" ? released.then(() => send(path, options)) : send(path, options))`)
	p.click("Import 1 partner")
	p.waitText("1 partner imported.")
	p.run(`(await find.module("lib/router.js")).navigate("#/sales?partner=leo-lang")`)
	p.waitText("leo-lang")
	p.run(`releaseRequests()`)
	p.waitText("Leo Lang")
}
