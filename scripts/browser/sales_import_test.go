package browser

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// wantNoParameters checks that the page names none of the API's parameters, such as decimal=point.
func (p *page) wantNoParameters() {
	p.t.Helper()
	if text := p.run(`return document.querySelector("main").innerText.match(/.*(column|currency|decimal|dates|status|label|totals|source)=.*/) ?? ""`); text != "" {
		p.t.Errorf("the page names a parameter: %s", text)
	}
}

// answer waits for a question about a file, and clicks one of its choices.
func (p *page) answer(question, choice string) {
	p.t.Helper()
	p.waitText(question)
	p.waitLoaded()
	p.wantNoParameters()
	p.click(choice, question)
	p.waitGone(question)
}

func TestImportSales(t *testing.T) {
	n := startNode(t)
	id := n.saleClick("shoes", "203.0.113.1")
	file := strings.ReplaceAll("Sub ID\tOrder ID\tCommission\tPartner's fee\tStatus\n"+
		"CLICK\tA-1\t1,234\t2,500\tapproved\n"+
		"CLICK\tA-2\t2,500\t3,125\tit's due\n"+
		"CLICK\tA-3\tmuch\t1,100\tapproved\n", "CLICK", id)
	p := openPage(t)
	p.signIn(n)
	p.visit("sales")
	p.click("Import")
	p.click("Sales")
	p.upload("File", xssPayload+".csv", file)
	p.waitText("could both be the revenue", "decimals or thousands", "is not a known status")
	p.answer("could both be the revenue", "Use “Commission” as Revenue")
	p.waitText("decimals or thousands")
	p.checkAccessibility("import-sales")
	p.click("Decimal comma, as in 1.234,56")
	p.answer("is not a known status", "A lead")
	p.fill("Currency of the amounts", "EUR")
	p.waitText("1.234 EUR")
	want := []map[string]string{
		{"Currency": "EUR", "Status": "Lead", "Rows": "1", "Total": "2.50 EUR"},
		{"Currency": "EUR", "Status": "Sale", "Rows": "1", "Total": "1.234 EUR"},
	}
	if got := p.table("Totals in the file"); !slices.EqualFunc(got, want, maps.Equal) {
		t.Errorf("the totals are %q, want %q", got, want)
	}
	p.fill("Save this mapping as", "Our network")
	p.click("Import 2 rows")
	p.waitText(xssPayload + ".csv was imported, except for 1 row.")
	if got := string(n.call("GET", "/v1/conversions?totals=true", "")); !strings.Contains(got, `"revenue":{"EUR":"3.734"}`) {
		t.Errorf("the ledger after the import is %s", got)
	}
	p.click("Undo")
	p.waitText("The import was undone.")
	if got := string(n.call("GET", "/v1/conversions", "")); strings.Contains(got, "A-1") {
		t.Errorf("the ledger after the undo is %s", got)
	}

	// The saved mapping has all the answers.
	p.click("Import another file")
	p.fill("Saved mapping", "Our-network")
	p.upload("File", "next.csv", file)
	p.waitText("Import 2 rows", "1.234 EUR")
	p.fill("Revenue", "Partner's fee")
	p.waitText("Import 3 rows", "3.125 EUR")

	p.fill("Saved mapping", "None")
	p.upload("File", "short.csv", "Order ID,Click ID,Payout (USD)\nB-1,"+id+",10.00\nB-2,"+id+",5.50\nTotal,,99.00\n")
	p.answer("check that the file is complete", "Import the rows anyway")
	p.waitText("15.50 USD")
}

func TestImportCosts(t *testing.T) {
	n := startNode(t)
	id := n.saleClick("shoes", "203.0.113.1", "utm_campaign=winter", "utm_source=google")
	n.call("POST", "/v1/conversions", `{"click_id":"`+id+`","payout":"100"}`)
	n.waitForTotals(1, 1)
	day := n.clickDay()
	p := openPage(t)
	p.signIn(n)
	p.visit("costs", "No costs in this period.")
	p.click("Import costs")
	p.upload("File", "ambiguous.csv", "Day,Campaign,Cost (USD)\n3/4/2026,winter,1.00\n")
	p.answer("is ambiguous", "Day first, as in 31/12")

	p.upload("File", "ads.csv", "Day,Promotion,Cost (USD)\n"+day+",winter,40.00\n")
	p.waitText("choose it under Columns")
	p.wantNoParameters()
	p.fill("UTM campaign", "Promotion")
	p.fill("Ad account", "Main account")
	p.waitText("40.00 USD")
	p.waitLoaded()
	p.checkAccessibility("import-costs")
	p.click("Import 1 row")
	p.waitText("ads.csv was imported.")

	p.click("Import another file")
	p.upload("File", "detailed.csv", "Day,Campaign,utm_content,Cost (USD)\n"+day+",winter,video,30.00\n")
	p.answer("already has costs", "Replace the costs of “Main account”")
	p.wantTerms(map[string]string{"Earlier costs removed": "1"})

	p.visit("costs")
	for tab, name := range map[string]string{"Campaign": "winter", "Source": "google"} {
		p.click(tab)
		p.waitText(name)
		if row := p.table("Costs")[0]; row[tab] != name || row["Ad costs"] != "40.00 USD" || row["After ad costs"] != "60.00 USD" || row["ROI"] != "150%" {
			t.Errorf("the first row by %s is %q", tab, row)
		}
	}
	p.checkAccessibility("costs")
}

func TestImportEarnings(t *testing.T) {
	n := startNode(t)
	n.saleClick("shoes", "203.0.113.1")
	n.waitForTotals(1, 0)
	p := openPage(t)
	p.signIn(n)
	p.visit("sales")
	p.click("Import")
	p.click("Earnings without click IDs")
	p.upload("File", "fees.csv", "Date Shipped,Tracking ID,Ad Fees($)\n"+time.Now().UTC().AddDate(0, 0, -2).Format(time.DateOnly)+",blog-20,4.50\n")
	p.waitText("belong to no link or tag")
	p.wantNoParameters()
	p.fill("Tracking IDs", "blog-20=shoes")
	p.waitText("4.50 USD")
	p.waitLoaded()
	p.checkAccessibility("import-earnings")
	p.click("Import 1 row")
	p.waitText("fees.csv was imported.")
	p.click("View reports")
	p.waitText("shoes")
	p.waitText("4.50")
}
