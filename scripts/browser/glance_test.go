package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestConsoleReadsAtAGlance uses one shop for all its checks, because loading the console takes most of the time.
func TestConsoleReadsAtAGlance(t *testing.T) {
	n := startNode(t)
	n.call("PATCH", "/v1/settings", `{"public_url":"https://go.example","conversions":{"exchange_rates":{"EUR":"1.5"}}}`)
	n.call("PUT", "/v1/partners/mia", `{"coupons":["SUN10"],"commission":{"percent":"10"}}`)
	n.call("PUT", "/v1/stores/shop", `{"kind":"shopify","secret":"`+storeSecret+`"}`)
	for i, sale := range []struct{ slug, query, payout, currency string }{
		{"shoes", "utm_campaign=Winter", "20", "EUR"}, // has an imported cost
		{"shoes", "sub3=story", "1000", "USD"},
		{"hats", "utm_campaign=hats&cost=2.51", "40", "USD"},
		{"hats", "utm_campaign=newsletter", "2000", "USD"},
		{"socks", "", "20.02", "USD"}, // has an imported cost
	} {
		id := n.saleClick(sale.slug, fmt.Sprint("203.0.113.", i+1), sale.query)
		n.call("POST", "/v1/conversions", fmt.Sprintf(`{"click_id":%q,"txid":"A-%d","payout":%q,"currency":%q}`, id, i, sale.payout, sale.currency))
		if i == 0 {
			n.call("POST", "/v1/import/costs?source=search", "day,utm_campaign,cost\n"+n.clickDay()+",winter,40\n")
		}
	}
	n.call("POST", "/v1/import/costs?source=banner", "day,link,cost\n"+n.clickDay()+",socks,2.50\n")
	for _, order := range []shopifyOrder{{ID: 1003}, {ID: 1003, Refunded: 5000}, {ID: 1004}, {ID: 1004, Refunded: 1000}} {
		order.Subtotal, order.Coupon = 5000, "SUN10"
		n.sendOrder("shop", order)
	}
	for _, slug := range []string{"bags", "belts", "coats"} {
		n.call("PUT", "/v1/links/"+slug, `{"target":"https://store.example/collections/winter/`+slug+`","tags":["winter"]}`)
	}
	n.visit("/bags", "", "203.0.113.9", windowsChrome)
	n.waitForTotals(6, 6)
	p := openPage(t)
	p.useEveningZone()
	p.signIn(n)

	checkOverviewHeadlines(p)
	checkCostsCountPaidTraffic(p)
	p.visit("reports")
	if got := p.run(`return find.control("Group by").innerText.match(/Sub ID \d+/g)`); got != "Sub ID 3" {
		t.Errorf("Group by offers %s, want only Sub ID 3", got)
	}
	p.visit("clicks", "Order #1004", "Refund: 50.00 USD → 40.00 USD", "Refunded or canceled: 50.00 USD")
	checkPhoneShowsSixRows(p)
	checkSearch(p)
}

func checkOverviewHeadlines(p *page) {
	p.waitFigure("revenue", "≈ 3,130.02 USD")
	p.click("Amounts by currency")
	p.waitText("Revenue: 20.00 EUR, 3,100.02 USD", "After ads and commission", "before cost of goods",
		"Not listed: 1 sale without a known click.", "Countries are unknown without a country database.")
	text := p.run(`return document.querySelector("main").innerText`)
	for _, unwanted := range []string{"ROI", "Net profit", "Conversions", "Coupon (no click)"} {
		if strings.Contains(text, unwanted) {
			p.t.Errorf("Overview shows %q", unwanted)
		}
	}
	if height := p.number(`Math.max(...[...document.querySelectorAll(".stat-value")].map((e) => e.offsetHeight))`); height > 35 {
		p.t.Errorf("a headline is %v pixels high, want one line", height)
	}
}

func checkCostsCountPaidTraffic(p *page) {
	p.visit("costs?by=link")
	p.waitFigure("revenue", "≈ 90.02 USD")
	p.waitFigure("cost_per_sale", "15.00 USD") // 45.01 / 3
	p.waitFigure("roi", "100%")
	p.wantColumn("Costs", "Revenue", "≈ 30.00 USD", "40.00 USD", "20.02 USD", "≈ 90.02 USD")
}

func checkPhoneShowsSixRows(p *page) {
	const screenHeight = 780
	defer p.resize(p.width)
	p.resize(phoneWidth)
	for _, address := range []string{"links", "sales"} {
		p.visit(address)
		if bottom := p.number(`document.querySelector("tbody").rows[5].getBoundingClientRect().bottom`); bottom > screenHeight {
			p.t.Errorf("the sixth row of %s ends at %v pixels, want at most %d", address, bottom, screenHeight)
		}
	}
}

func checkSearch(p *page) {
	const field = "Pages, links, partners, order numbers"
	p.run(`find.control("Order number or click ID").focus()`)
	p.do(chromedp.KeyEvent("/"))
	p.waitFor(`find.value("Order number or click ID") === "/" && !document.querySelector("dialog")`)
	p.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(kb.ModifierCtrl)))
	p.fill(field, "1004")
	p.waitText("Sale, 40.00 USD")
	p.checkAccessibility("search")
	p.click("#1004 Sale, 40.00 USD")
	p.waitText("Order #1004")
	for _, search := range []struct{ text, heading string }{{"sun1", "mia"}, {"winter/belts", "belts"}, {"bans", "Bans"}} {
		p.do(chromedp.KeyEvent("/"))
		p.fill(field, search.text)
		p.waitFor(`document.querySelectorAll("[role=option]").length === 1`)
		p.do(chromedp.KeyEvent(kb.Enter))
		p.waitFor(`document.querySelector("h1")?.innerText.endsWith(` + quoted(search.heading) + `)`)
	}
}
