package browser

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"
)

// In these stories, only visitors and the store talk to the node directly. The people use nothing but
// their browsers, and the tests call the API only to check the results.

// importPartners pastes rows into the import of partners, and imports them all.
func (p *page) importPartners(rows string, count int) {
	p.t.Helper()
	p.click("Partners")
	p.click("Import partners")
	p.fill("Or paste rows from a spreadsheet", rows)
	p.click(fmt.Sprintf("Import %d partners", count))
	p.click("View partners")
}

func TestManagerWorksThroughAMonth(t *testing.T) {
	waitOutMonthEnd()
	n := startNode(t)
	p := openPage(t)
	p.signIn(n)

	// The manager imports twenty influencers.
	rows := "Influencer\tDiscount code\tCommission\tLanding page\n"
	for i := 1; i <= 20; i++ {
		rows += fmt.Sprintf("Creator %02d\tCODE%d\t%d%%\thttps://old.example/p/%d\n", i, i, 9+i, i)
	}
	p.click("Partners")
	p.click("Import partners")
	p.fill("Or paste rows from a spreadsheet", rows)
	p.waitText("https://old.example/p/20?cid={click_id}")
	p.checkAccessibility("partner-import")
	p.click("Import 20 partners")
	p.waitText("20 partners imported.")

	// They connect a store, which reports three orders and a refund.
	p.connectStore("shop")
	refunded := shopifyOrder{ID: 1001, Subtotal: 20000, ClickID: n.followLink("creator-01", "203.0.113.1")}
	n.sendOrder("shop", refunded)
	n.sendOrder("shop", shopifyOrder{ID: 1002, Subtotal: 4999, ClickID: n.followLink("creator-02", "203.0.113.2")})
	n.sendOrder("shop", shopifyOrder{ID: 1003, Subtotal: 10000, Coupon: "code20"})
	refunded.Refunded = 5000
	n.sendOrder("shop", refunded)
	n.waitForCommissions("49.50")
	p.click("Sales")
	p.wantColumn("Sales", "Revenue", "100.00 USD", "49.99 USD", "150.00 USD 200.00 USD")
	p.wantColumn("Sales", "Partner", "Creator 20", "Creator 02", "Creator 01")
	p.click("Partners")
	if rows := p.table("Partners"); len(rows) != 20 || rows[0]["Revenue"] != "150.00 USD" || rows[19]["Commission"] != "29.00 USD" {
		t.Errorf("the partners are %q", rows)
	}
	p.checkAccessibility("partners")

	// They move all twenty links to another host, and undo that.
	wantHost := func(host string) {
		t.Helper()
		for i := 1; i <= 20; i++ {
			if got := n.visit(fmt.Sprintf("/creator-%02d", i), "DE", fmt.Sprint("198.51.100.", i), buyerAgent); !strings.HasPrefix(got, fmt.Sprintf("https://%s/p/%d?cid=", host, i)) {
				t.Fatalf("link %d leads to %s, want %s", i, got, host)
			}
		}
	}
	p.click("Links")
	p.waitText("40 links")
	p.click("Select all")
	p.click("Find and replace")
	p.fill("Find", "old.example")
	p.fill("Replace with", "new.example")
	p.click("Preview")
	p.click("Update 40 links")
	p.waitText("40 links updated.")
	wantHost("new.example")
	p.click("Undo")
	p.confirmUndo()
	p.waitText("old.example/p/20")
	wantHost("old.example")

	// They check a statement, and mark the month as paid.
	p.click("Statements")
	p.wantTerms(map[string]string{"Payable": "49.50 USD", "Held": "–", "Not paid yet": monthName(0)})
	if got := p.table("Statements")[2]["Partner"]; got != "Creator 20" {
		t.Errorf("the third statement belongs to %s, want the partners with sales first", got)
	}
	p.checkAccessibility("statements")
	p.click("Creator 01")
	p.wantColumn("Sales and refunds", "Order", "#1001", "#1001")
	p.wantColumn("Sales and refunds", "Commission", "20.00 USD", "-5.00 USD")
	p.click("Statements")
	p.click("Mark all as paid")
	p.wantColumn("Amounts to pay", "Amount", "15.00 USD", "5.50 USD", "29.00 USD", "49.50 USD")
	p.checkAccessibility("statements-pay")
	p.click("Mark as paid")
	p.wantTerms(map[string]string{"Payable": "–", "Held": "–", "Not paid yet": "–"})
	if total := p.table("Statements")[20]; total["Paid"] != "49.50 USD" {
		t.Errorf("the month's total is %q, want 49.50 USD paid", total)
	}
	var list struct {
		Total struct{ Paid map[string]string }
	}
	n.get("/v1/statements", &list)
	if list.Total.Paid["USD"] != "49.50" {
		t.Errorf("the API has %v as paid", list.Total.Paid)
	}
	p.click("Export")
	p.click("CSV")
	if file := p.download(); !strings.Contains(string(file.Content), ",paid,USD,1,49.99,5.50,") {
		t.Errorf("%s lacks a paid statement:\n%s", file.Name, file.Content)
	}
}

// waitForCommissions waits until the sales are attributed, and this month's payable commissions add up to usd.
func (n *node) waitForCommissions(usd string) {
	n.t.Helper()
	wait.NoError(n.t, "the commissions are payable", func() error {
		var list struct {
			Total struct{ Payable map[string]string }
		}
		n.get("/v1/statements", &list)
		if list.Total.Payable["USD"] != usd {
			return fmt.Errorf("%v is payable, want %s USD", list.Total.Payable, usd)
		}
		return nil
	})
}

// Everything that belongs to the other influencer contains zebra or 777.
func TestInfluencerSeesOnlyTheirOwnNumbers(t *testing.T) {
	waitOutMonthEnd()
	dir := t.TempDir()
	writeCertificate(t, dir)
	n := startNode(t, "--listen-tls", "127.0.0.1:0", "--tls-cert", filepath.Join(dir, "cert.pem"), "--tls-key", filepath.Join(dir, "key.pem"))
	manager := openPage(t)
	manager.signIn(n)
	manager.importPartners("Mia\tMIA10\t10%\thttps://store.example/shoes\nZebra\tZEBRA\t10%\thttps://store.example/zebra\n", 2)
	manager.connectStore("shop")
	n.followLink("mia", "203.0.113.1")
	n.sendOrder("shop", shopifyOrder{ID: 1001, Subtotal: 12000, ClickID: n.followLink("mia", "203.0.113.2")})
	n.sendOrder("shop", shopifyOrder{ID: 1002, Subtotal: 4550, Coupon: "MIA10"})
	n.sendOrder("shop", shopifyOrder{ID: 7770, Subtotal: 77700, ClickID: n.followLink("zebra", "203.0.113.3")})
	n.waitForCommissions("94.25")
	n.waitForTotals(3, 3)

	manager.click("Partners")
	manager.click("Mia")
	manager.click("Set public address")
	manager.fill("Public address", "go.example")
	manager.click("Save")
	manager.click("Set address")
	manager.fill("Host name", "go.example")
	manager.click("Save")
	manager.waitText("also the public address of the links")
	manager.fill("Host name", "partners.example")
	manager.click("Save")
	manager.waitGone("no public address yet")
	manager.checkAccessibility("partner")
	_, port, _ := net.SplitHostPort(n.proc.ListenTLS)
	withPort := strings.NewReplacer("https://partners.example/", "https://partners.example:"+port+"/").Replace
	invitation := withPort(manager.createInvitation("Create invitation link"))

	p := openPage(t)
	p.resize(phoneWidth)
	if _, err := chromedp.Call(p.ctx, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true}); err != nil {
		t.Fatal(err)
	}
	p.followLink(invitation)
	p.waitText("You earn 10% of each sale.")
	if address := p.run("return location.href"); strings.Contains(address, "invite") {
		t.Errorf("the address bar still shows %s", address)
	}
	checkView := func(name string) {
		t.Helper()
		p.checkAccessibility("portal-" + name)
		if text := strings.ToLower(p.run("return document.body.innerText")); strings.Contains(text, "zebra") || strings.Contains(text, "777") || strings.Contains(text, "77.7") {
			t.Errorf("the view %s shows another influencer's data:\n%s", name, text)
		}
	}
	p.wantBalance("16.55 USD", "–", "–")
	p.waitFigure("revenue", "165.50 USD")
	checkView("earnings")

	p.click("Links")
	p.waitText("go.example/mia", "MIA10", "Results by label")
	checkView("links")
	p.click("QR code")
	p.waitFor(`document.activeElement.textContent === "Download PNG"`) // A text field would open the keyboard.
	if got := p.scanQRCode(); got != "https://go.example/mia" {
		t.Errorf("the QR code contains %q", got)
	}
	p.click("Close")
	p.click("Clicks")
	p.waitFigure("clicks", "2")
	p.waitText("Germany")
	checkView("clicks")
	p.click("Sales")
	p.wantColumn("Sales", "Order", "#1002", "#1001")
	checkView("orders")
	p.click("Statements")
	month := p.table("Statements")[0]["Month"]
	checkView("statements")
	p.click(month)
	p.wantColumn("Sales and refunds", "Commission", "12.00 USD", "4.55 USD")
	checkView("statement")
	p.click("Export")
	p.click("CSV")
	if file := p.download(); strings.Count(string(file.Content), "\nmia,") != 2 || strings.Contains(string(file.Content), "zebra") {
		t.Errorf("%s has\n%s", file.Name, file.Content)
	}

	// Renewing the invitation ends the session, and only the new link works.
	manager.click("Renew")
	renewed := withPort(manager.createInvitation("Renew invitation"))
	p.click("Sales")
	p.waitText("open the invitation link")
	p.run("location.href = " + quoted(invitation))
	p.waitText("was revoked")
	p.run("location.href = " + quoted(renewed))
	p.acceptLink()
	p.wantBalance("16.55 USD", "–", "–")
}
