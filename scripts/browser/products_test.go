package browser

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"turnout/scripts/mockstore"
)

// waitProductLink waits until the partner page shows the given product link.
func (p *page) waitProductLink(want string) {
	p.t.Helper()
	awaitText(p.t, "the product link", want, func() string { return p.run(`return document.querySelector("output")?.textContent ?? ""`) })
}

func TestSaleThroughProductLinkAppearsUnderItsLabel(t *testing.T) {
	n := startNode(t)
	n.call("PATCH", "/v1/settings", fmt.Sprintf(`{"fraud":{"enabled":false},"public_url":%q,
		"program_name":"Hats & <b>Friends</b>","program_payment_terms":"We pay on the 5th."}`, n.visitor))
	shop := startShop(n, mockstore.Shopify{}, "")
	// The second import gives product links to the existing partner, and the third changes nothing.
	for _, allow := range []string{"false", "true", "true"} {
		n.call("POST", "/v1/import/partners?product_links="+allow, "Name,Coupon,Commission,URL\nMia,MIA10,10%,"+shop.url+"/sale\n")
	}
	n.call("PUT", "/v1/partners/mia", `{"display_name":"Mia Müller","tags":["mia"],"coupons":["MIA10"],"commission":{"percent":"10"}}`)
	p := openPage(t)
	p.signInAs(n, n.createToken(`{"partner":"mia","scopes":["links:read","reports:read"]}`))
	p.waitText("Hats & <b>Friends</b>", "Mia Müller", "We pay on the 5th.")
	p.click("Get your links")

	host, prefix := strings.TrimPrefix(shop.url, "http://"), n.visitor+"/mia/"
	for _, test := range []struct{ pasted, want string }{
		{"SHOP", ""},
		{" WWW.SHOP/a?variant=7&amp;utm_source=x&fbclid=1&sub1=old&cost=9#reviews ", "a?variant=7#reviews"},
		{"Look at this (https://m.SHOP/b).", "b"},
		{"“SHOP/größe_(m)”\u200b", "gr%C3%B6%C3%9Fe_(m)"},
		{"/c?cid=7&x=" + strings.Repeat("a", 40), "c?cid=7"},
		{"SHOP/d?next=https://other.example/&to=%2F%5Cother.example", "d"},
		{"SHOP/discount/LEO?redirect=%2Fe%3Fvariant%3D1", "e?variant=1"},
		{"SHOP//other.example/../f", "f"},
		{"SHOP/discount/LEO?redirect=//other.example", "other.example"},
	} {
		p.fill("Product URL", strings.Replace(test.pasted, "SHOP", host, 1))
		p.waitProductLink(prefix + test.want)
	}
	for _, pasted := range []string{"a hat", "javascript:alert(1)", "//other.example/a", "https://" + host + "@other.example/", "x" + host, "other.example/" + host} {
		p.fill("Product URL", host)
		p.waitProductLink(prefix)
		p.fill("Product URL", pasted)
		p.waitProductLink("")
	}
	p.waitText("This page of other.example isn't part of the shop.")

	p.fill("Product URL", "www."+host+"/products/帽?variant=7")
	p.fill("Label", "Story 3")
	plain := prefix + "products/%E5%B8%BD?variant=7&sub1=story-3"
	p.waitProductLink(plain)
	p.click("Save QR code")
	if got := p.scanQRCode(); got != plain {
		t.Errorf("the QR code contains %q, want %q", got, plain)
	}
	p.click("Close")
	p.fill("Label", "reel")
	p.fill("Coupon", "Apply MIA10 at checkout")
	withCoupon := prefix + "discount/MIA10?variant=7&redirect=%2Fproducts%2F%25E5%25B8%25BD&sub1=reel"
	p.waitProductLink(withCoupon)

	buyer := openPage(t)
	if _, err := chromedp.Call(buyer.ctx, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: buyerAgent}); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{withCoupon, plain} {
		buyer.do(chromedp.Navigate(address))
		if got := buyer.run("return decodeURI(location.href)"); !strings.HasPrefix(got, shop.url+"/products/帽?cid=") || !strings.Contains(got, "&variant=7") {
			t.Fatalf("%s leads to %s", address, got)
		}
		awaitText(t, "the cart", buyer.run(`return new URLSearchParams(location.search).get("cid")`), shop.getCart)
	}
	buyer.waitFor(`document.cookie.includes("discount_code=MIA10")`)
	buyer.do(chromedp.Click(chromedp.CSS("#buy")))
	awaitText(t, "the report", "map[reel:1 0  story-3:1 1 8.00]", func() string {
		var report struct {
			Rows []struct {
				Sub1          string
				Clicks, Sales int
				Commission    map[string]string
			}
		}
		n.get("/v1/reports?by=sub1&filter=partner:mia", &report)
		rows := map[string]string{}
		for _, row := range report.Rows {
			rows[row.Sub1] = fmt.Sprint(row.Clicks, row.Sales, " ", row.Commission["USD"])
		}
		return fmt.Sprint(rows)
	})

	p.click("Earnings")
	p.click("Get your links")
	results := map[string]string{}
	for _, row := range p.table("Labels") {
		results[row["Label"]] = row["Clicks"] + " " + row["Sales"] + " " + row["Commission"]
	}
	if got, want := fmt.Sprint(results), "map[reel:1 0 – story-3:1 1 8.00 USD]"; got != want {
		t.Errorf("the labels are %s, want %s", got, want)
	}
	p.fill("Product URL", host+"/products/straw-hat")
	p.fill("Label", "story-4")
	p.checkAccessibility("portal-product-link")
}

func TestLinksAreGivenToPartnersWithoutTags(t *testing.T) {
	n := startNode(t)
	n.call("PUT", "/v1/stores/shop", `{"kind":"shopify","secret":"secret-of-the-mock-shop"}`)
	n.call("PUT", "/v1/partners/mia", `{"tags":["mia"],"coupons":["MIA10"]}`)
	n.call("PUT", "/v1/partners/leo", `{"coupons":["LEO10"]}`)
	wantRedirect := func(path, want string) {
		t.Helper()
		if got := regexp.MustCompile(`\w{40}`).ReplaceAllString(n.visit(path, "DE", "203.0.113.1", buyerAgent), "ID"); got != want {
			t.Errorf("%s leads to %s, want %s", path, got, want)
		}
	}
	p := openPage(t)
	p.signIn(n)
	p.visit("partner?name=mia")
	p.click("Add link")
	p.fill("Destination URL", "store.example/products/hat?variant=7")
	p.fill("Coupon", "Apply MIA10 at checkout")
	p.screenshot("link-form-partner")
	p.click("Create link")
	p.waitText("store.example/products/hat with MIA10")
	p.screenshot("partner-add-link")
	wantRedirect("/mia-hat?gclid=1", "https://store.example/discount/MIA10?cid=ID&variant=7&redirect=%2Fproducts%2Fhat&gclid=1")

	// Leo has no tag. He gets the link, but not Mia's coupon.
	p.visit("link?slug=mia-hat&edit=1", "No partner")
	if got := p.value("Partner"); got != "mia" {
		t.Errorf("the link's partner is %q, want mia", got)
	}
	p.fill("Partner", "leo")
	p.click("Save")
	p.waitText("Statistics")
	wantRedirect("/mia-hat", "https://store.example/products/hat?cid=ID&variant=7")
	var link struct{ Tags []string }
	n.get("/v1/links/mia-hat", &link)
	if len(link.Tags) > 0 {
		t.Errorf("the link still has the tags %q", link.Tags)
	}
	p.visit("partner?name=leo", "/mia-hat")
	p.click("Allow product links")
	p.checkAccessibility("partner-allow-product-links")
	p.click("Allow")
	p.waitText("Any page of store.example")
	wantRedirect("/leo/a/b?sub1=x", "https://store.example/a/b?cid=ID&sub1=x")

	p.visit("partners")
	p.click("Add partner")
	p.fill("Name", "Kai")
	p.fill("Destination URL", "store.example/sale?utm_source=kai&page=2")
	p.fill("Percentage", "10")
	p.click("Add partner")
	p.waitText("Any page of store.example")
	wantRedirect("/kai?gclid=1", "https://store.example/sale?cid=ID&utm_source=kai&page=2&gclid=1")
	wantRedirect("/kai/hat", "https://store.example/hat?cid=ID&utm_source=kai")
}
