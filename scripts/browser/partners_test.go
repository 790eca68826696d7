package browser

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// followLink opens a link as a buyer, and returns the click ID that it passes on.
func (n *node) followLink(slug, address string) (clickID string) {
	n.t.Helper()
	_, clickID, found := strings.Cut(n.visit("/"+slug, "DE", address, buyerAgent), "cid=")
	if !found {
		n.t.Fatalf("the link %s didn't redirect with a click ID", slug)
	}
	return clickID
}

// wantBalance waits until the page shows the payable, held and paid amounts.
func (p *page) wantBalance(payable, held, paid string) {
	p.t.Helper()
	wait.NoError(p.t, "the page shows the balance", func() error {
		if got, want := [3]string{p.term("Payable"), p.term("Held"), p.term("Paid")}, [3]string{payable, held, paid}; got != want {
			return fmt.Errorf("payable, held and paid are %q, want %q", got, want)
		}
		return nil
	})
}

// createInvitation clicks the button that creates an invitation, and returns its link.
func (p *page) createInvitation(button string) string {
	p.t.Helper()
	p.click(button)
	p.waitText("It won't be shown again.")
	link := p.run(`return document.querySelector("dialog code").textContent`)
	p.click("Done")
	return link
}

func TestPartnerWithPostbacks(t *testing.T) {
	waitOutMonthEnd()
	var accept atomic.Bool
	var received atomic.Value
	tracker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if !accept.Load() {
			http.Error(w, xssPayload, http.StatusBadRequest)
			return
		}
		received.Store(fmt.Sprint(r.Header.Get("X-Key"), " ", string(body), " ", r.Header.Get("Webhook-Signature") != ""))
	}))
	defer tracker.Close()
	n := startNode(t)
	n.call("PATCH", "/v1/settings", `{"private_networks":["127.0.0.1"]}`)
	p := openPage(t)
	p.signIn(n)

	p.visit("partners", "No partners yet.")
	p.click("Add partner")
	n.call("PUT", "/v1/links/taken", `{"target":"https://other.example/"}`)
	p.fill("Percentage", "110")
	p.fill("Name", "Taken")
	p.fill("Destination URL", "ftp://store.example/shoes")
	p.click("Add partner")
	p.waitFor(`find.control("Destination URL").ariaInvalid === "true"`)
	p.fill("Destination URL", "store.example/shoes")
	p.click("Add partner")
	p.waitText("already has this name")
	p.fill("Name", "Mia Berg")
	p.fill("Coupons", "MIA10, "+xssPayload)
	p.click("Add partner")
	p.waitFor(`find.control("Percentage").ariaInvalid === "true"`)
	p.checkAccessibility("partner-dialog")
	for range 2 {
		p.do(chromedp.KeyEvent(kb.Escape))
		p.waitText("Discard unsaved changes?")
		p.do(chromedp.KeyEvent(kb.Escape))
		p.waitGone("Discard unsaved changes?")
	}
	p.click("Close")
	p.click("Keep editing")
	p.fill("Percentage", "12,5")
	p.click("Add partner")
	p.waitText("Earns 12.5% of each sale.", "/mia-berg", xssPayload)

	p.click("Postbacks")
	p.click("Set up postbacks")
	p.fill("Postback URL", tracker.URL)
	p.fill("Request", "POST with JSON")
	p.fill("JSON body", `{"sum":{payout}}`)
	p.click("Authentication")
	p.click("Add header")
	p.fill("Header 1", "X-Key")
	p.fill("Value 1", "hidden")
	p.click("Sign the postbacks")
	p.checkAccessibility("partner-postback-dialog")
	p.click("Save")
	p.click("Send a test")
	p.waitText("didn't accept the test, with status 400", xssPayload)
	p.click("Close")
	n.call("POST", "/v1/conversions", fmt.Sprintf(`{"click_id":%q,"txid":%q,"payout":"80"}`, n.followLink("mia-berg", "203.0.113.1"), xssPayload))
	p.waitText("Refused postbacks", xssPayload)
	p.checkAccessibility("partner-postbacks")

	// Saving the form again keeps the secrets, which it doesn't know.
	p.click("Edit postbacks")
	p.click("Save")
	p.waitGone("Postback URL")
	p.waitLoaded()
	accept.Store(true)
	p.click("Resend all")
	wait.NoError(t, "the postback is resent", func() error {
		if got, want := received.Load(), `hidden {"sum":10.00} true`; got != want {
			return fmt.Errorf("the tracker received %v, want %s", got, want)
		}
		return nil
	})

	p.click("Edit")
	p.fill("Commission", "Fixed amount per sale")
	p.fill("Amount", "5")
	p.fill("Currency", "eur")
	p.fill("Holding period in days", "30")
	p.fill("Subscriptions", "Pay for the first order only")
	p.click("Save")
	p.waitText("Earns 5.00 EUR for each sale, payable after 30 days. Subscription renewals earn no commission.")

	// The figures of one period must not appear under the name of another.
	p.visit("partners")
	p.wantColumn("Partners", "Sales", "1")
	p.holdRequests()
	p.fill("Period", "Last month")
	p.waitFor(`!document.querySelector("table[aria-label=Partners]").innerText.includes("80.00")`)
	p.run(`releaseRequests()`)
	p.wantColumn("Partners", "Sales", "0")

	// A payment is refused if the amount has changed since it was shown.
	p.visit("statement?partner=mia-berg", xssPayload, "a month in UTC")
	p.click("Mark as paid")
	n.call("PATCH", "/v1/conversions/"+p.run(`return new URLSearchParams(document.querySelector("main td a").hash.split("?")[1]).get("click_id")`), `{"payout":"40"}`)
	p.click("Mark as paid")
	p.waitText("These amounts have changed")
	p.click("Cancel")
	p.wantBalance("5.00 USD", "–", "–")
	p.click("Mark as paid")
	p.fill("Reference", xssPayload)
	p.click("Mark as paid")
	p.wantBalance("–", "–", "5.00 USD")
	p.checkAccessibility("statement")
	p.click("Reopen")
	p.click("Reopen statement")
	p.wantBalance("5.00 USD", "–", "–")
	p.waitText("the statement was reopened by admin")

	// Without a public host, an invitation opens the partner page on the admin port, until the partner is deleted.
	p.visit("partner?name=mia-berg", "no public address yet")
	partner := openPage(t)
	partner.followLink(p.createInvitation("Create invitation link"))
	partner.waitText("You earn 5.00 EUR for each sale")
	partner.click("Links")
	partner.waitText(xssPayload)
	partner.waitLoaded()
	p.click("Delete")
	p.click("Delete partner")
	p.waitText("No partners yet.")
	partner.click("Sales")
	partner.waitText("Sign in")
}

func TestImportPartnersWithUnknownColumns(t *testing.T) {
	n := startNode(t)
	p := openPage(t)
	p.signIn(n)
	p.visit("partner-import")
	p.upload("Spreadsheet", "creators.csv", "Who;Promo code;Deal;E-mail\nMia;MIA10;10;\nLeo;LEO10;;leo@example.com\n")
	p.waitText("Choose the column that has the partners' names.")
	p.fill("Name", "Who")
	p.waitText("2 partners would earn no commission.")
	p.fill("Commission", "Deal")
	p.waitText("1 row can't be imported", `The commission "10" is unclear`)
	p.fill("Commission", "Not in the file")
	p.click("Values for empty cells")
	p.fill("Default commission", "7%")
	p.wantColumn("Partners to import", "Commission", "7%", "7%")
	p.click("Import 2 partners")
	p.waitText("2 partners imported.")
	p.click("Download invitations")
	file := p.download()
	if !strings.Contains(string(file.Content), ",Leo,leo@example.com") {
		t.Errorf("%s lacks Leo's name and email address:\n%s", file.Name, file.Content)
	}
	if !strings.Contains(string(file.Content), "leo,,LEO10,"+n.console+"/#invite=") {
		t.Errorf("%s lacks an invitation for leo:\n%s", file.Name, file.Content)
	}
}
