package browser

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"testing"

	"turnout/scripts/mockstore"
)

// An influencer is a row of the import, and what the test expects them to be owed.
type influencer struct {
	name, email, coupon, service string
	percent, cents               int64
}

// earn adds the commission for a sale of the given number of cents, rounded half up.
func (f *influencer) earn(subtotal int64) { f.cents += (subtotal*f.percent + 50) / 100 }

func dollars(cents int64) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }

// twentyInfluencers returns the influencers, and a spreadsheet of them. The last one has no payout details, and the
// seventh has the address of the mock store's buyer.
func twentyInfluencers() (list []*influencer, sheet string) {
	names := []string{
		"Mia Müller", "李娜", "Анна Иванова", "=1+1 <b>Bo</b>", "José Núñez", "O'Neil, Pat", "王芳", "Олег Петров", "Zoë Adams", "张伟",
		"Ирина Белова", "Søren Holm", "陈静", "Юлия Орлова", "Leo Park", "刘洋", "Иван Козлов", "Ada King", "赵敏", "Noa Levi",
	}
	sheet = "Name\tCoupon\tCommission\tEmail\tPayPal\tWise\n"
	for i, name := range names {
		f := &influencer{name: name, email: fmt.Sprintf("creator%d@example.com", i), coupon: fmt.Sprint("CODE", i), percent: int64(5 + i)}
		if i < len(names)-1 {
			f.service = []string{"PayPal", "Wise"}[i%2]
		}
		if i == 6 {
			f.email = mockstore.BuyerEmail
		}
		account := map[string]string{f.service: f.email}
		sheet += fmt.Sprintf("%s\t%s\t%d%%\t%s\t%s\t%s\n", name, f.coupon, f.percent, f.email, account["PayPal"], account["Wise"])
		list = append(list, f)
	}
	return list, sheet
}

// partnersByCoupon returns the names by which the API knows the partners.
func (n *node) partnersByCoupon() map[string]string {
	var list struct {
		Partners []struct {
			Name     string
			Settings struct{ Coupons []string }
		}
	}
	n.get("/v1/partners", &list)
	names := map[string]string{}
	for _, partner := range list.Partners {
		names[partner.Settings.Coupons[0]] = partner.Name
	}
	return names
}

func TestManagerPaysAMonthOnAPhone(t *testing.T) {
	waitOutMonthEnd()
	n := startNode(t)
	n.call("PUT", "/v1/stores/shop", `{"kind":"shopify","secret":"`+storeSecret+`"}`)
	p := openPage(t)
	p.resize(phoneWidth)
	p.signInAs(n, n.createToken(`{"scopes":["manage"],"name":"Max"}`))
	open := func(name string) {
		t.Helper()
		p.click("Menu")
		p.click(name)
		p.waitLoaded()
	}
	influencers, sheet := twentyInfluencers()
	p.click("Menu")
	p.waitText("Max", "Manager")
	p.waitGone("Team")
	p.importPartners(sheet, 20)
	names := n.partnersByCoupon()
	for i, f := range influencers {
		subtotal := int64(4999 + 137*i)
		n.sendOrder("shop", shopifyOrder{ID: int64(1001 + i), Subtotal: subtotal, Coupon: f.coupon})
		f.earn(subtotal)
	}
	mia, li := influencers[0], influencers[1]

	// An order without a coupon is credited by hand.
	n.sendOrder("shop", shopifyOrder{ID: 1021, Subtotal: 8000})
	open("Stores and networks")
	p.click("shop")
	p.click("Credit to…", "#1021")
	p.fill("Credit to", mia.name)
	p.click("Credit order")
	p.waitText("Order #1021 is credited to")
	mia.earn(8000)

	// A partner has used her own coupon.
	open("Sales")
	p.click("Review")
	p.wantTerms(map[string]string{"Sales": "1"})
	p.click("#1007")
	p.waitText("own email address")
	p.click("Approve commission")
	p.click("Approve")
	p.waitText("The commission was approved by Max")

	// One partner has a new account.
	mia.email = "mia@new.example"
	n.call("PUT", "/v1/partners/"+names[mia.coupon], `{"coupons":["CODE0"],"commission":{"percent":"5"},"payout":{"method":"paypal","email":"`+mia.email+`"}}`)

	slices.SortFunc(influencers, func(a, b *influencer) int { return strings.Compare(names[a.coupon], names[b.coupon]) })
	var paid int64
	for i, service := range []string{"PayPal", "Wise"} {
		open("Statements")
		p.click("Pay with " + service)
		p.click("Set a minimum")
		p.fill("Minimum in USD", "4")
		p.click("Apply")
		p.waitText("Noa Levi", "No payout details", "=1+1 <b>Bo</b>")
		if service == "PayPal" {
			p.waitText("Below the minimum of 4 USD", "Payout details have changed.", "Mia Müller: mia@new.example")
			p.checkAccessibility("payout-new")
		}
		p.waitGone("Minimum amount")
		p.waitLoaded()
		p.click("Create payout")
		p.click("USD file")
		file, id := p.download(), p.run(`return location.hash.split("id=")[1]`)

		var rows [][]string
		if service == "Wise" {
			rows = append(rows, strings.Fields("name recipientEmail paymentReference receiverType amountCurrency amount sourceCurrency targetCurrency type"))
		}
		for _, f := range influencers {
			if f.service != service || f.cents < 400 {
				continue
			}
			row := []string{f.email, dollars(f.cents), "USD", names[f.coupon], "Commission " + id, "PAYPAL"}
			if service == "Wise" {
				row = []string{strings.Replace(f.name, "=", "'=", 1), f.email, id, "PERSON", "target", dollars(f.cents), "USD", "USD", "EMAIL"}
			}
			rows, paid, f.cents = append(rows, row), paid+f.cents, 0
		}
		if got, err := csv.NewReader(strings.NewReader(string(file.Content))).ReadAll(); err != nil || !slices.EqualFunc(got, rows, slices.Equal) {
			t.Errorf("%s has (%v)\n%q, want\n%q", file.Name, err, got, rows)
		}

		// A sale after the export stays owed.
		late := []*influencer{mia, li}[i]
		n.sendOrder("shop", shopifyOrder{ID: int64(1030 + i), Subtotal: 2000, Coupon: late.coupon})
		late.earn(2000)
		if service == "PayPal" {
			p.checkAccessibility("payout")
		}
		p.click("Mark as paid")
		p.fill("Reference", "batch 7")
		p.click("Mark as paid")
		p.waitText("by Max. Reference: batch 7")
	}

	var owed int64
	for _, f := range influencers {
		owed += f.cents
	}
	open("Statements")
	p.wantColumn("Payouts", "Status", "Paid", "Paid")
	p.wantTerms(map[string]string{"Payable": dollars(owed) + " USD"})
	p.waitText(dollars(paid) + " USD")
	p.screenshot("statements-payouts")
	open("History")
	p.waitText("created the payout", "marked 9 statements", "Søren Holm 10.41 USD")
}
