package browser

import (
	"encoding/json"
	"net"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"
)

// openLink opens an address in a new page that accepts any certificate.
func openLink(t *testing.T, address string) *page {
	t.Helper()
	p := openPage(t)
	if _, err := chromedp.Call(p.ctx, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true}); err != nil {
		t.Fatal(err)
	}
	p.do(chromedp.Navigate(address))
	return p
}

// inviteEditor follows the checklist to invite a colleague, and returns the link.
func (p *page) inviteEditor(name string) string {
	p.t.Helper()
	p.click("Invite")
	p.fill("Name", name)
	p.fill("Role", "Editor")
	return p.createInvitation("Create invitation")
}

func TestPublicConsole(t *testing.T) {
	waitOutMonthEnd()
	dir := t.TempDir()
	writeCertificate(t, dir)
	n := startNode(t, "--listen-tls", "127.0.0.1:0", "--tls-cert", filepath.Join(dir, "cert.pem"), "--tls-key", filepath.Join(dir, "key.pem"))
	_, port, _ := net.SplitHostPort(n.proc.ListenTLS)
	n.call("PATCH", "/v1/settings", `{"public_url":"https://go.example:`+port+`","public_console":true}`)
	var link struct{ URL string }
	if err := json.Unmarshal(n.call("POST", "/v1/sign-in-links", ""), &link); err != nil {
		t.Fatal(err)
	}
	scanner := openLink(t, link.URL)
	scanner.waitText("Sign in as admin")
	if got := scanner.run(`return String((await fetch("v1/session")).status)`); got != "401" {
		t.Errorf("before a click, the session has the status %s, want 401", got)
	}
	owner := openLink(t, link.URL)
	owner.acceptLink()
	scanner.acceptLink()
	scanner.waitText("This sign-in link has been used or has expired.")
	owner.waitText("1 of ")
	owner.waitFor(`location.hash === "#/"`)
	guest := openLink(t, link.URL)
	guest.waitText("This sign-in link has been used or has expired.")
	guest.screenshot("public-sign-in")

	guest.followLink(owner.inviteEditor("Ann"))
	guest.waitText("Ann", "Editor")
	guest.visit("import", "Drop a file here")
	guest.upload("File", "links.csv", "slug,target\nhats,https://shop.example/hats\n")
	guest.click("Import 1 link")
	guest.waitText("Import complete")

	n.visit("/hats", "FR", "203.0.113.1", windowsChrome)
	owner.visit("clicks", "France")
	n.visit("/hats", "IT", "203.0.113.2", windowsChrome)
	owner.waitText("Italy")
	if rows := owner.table("Live clicks"); len(rows) != 2 {
		t.Errorf("the live clicks are %q, want two", rows)
	}

	owner.click("Your devices")
	owner.click("Add a device")
	owner.waitText("Scan the code")
	owner.screenshot("add-device")
	guest.followLink(owner.run(`return document.querySelector("dialog code").textContent`))
	guest.waitText("Get started")
	owner.click("Done")
	owner.waitText("This device", "Sign out all others")
	owner.checkAccessibility("devices")
	owner.click("Sign out all others")
	owner.waitText("Sign out all other devices?")
	owner.click("Sign out")
	owner.waitGone("Sign out all others")
	guest.do(chromedp.Reload())
	guest.waitText("Access token")

	n.call("PUT", "/v1/partners/mia", `{"tags":["mia"],"commission":{"percent":"10"}}`)
	owner.visit("partner?name=mia")
	owner.click("Publish it")
	owner.waitGone("isn't published yet")
	guest.followLink(owner.createInvitation("Create invitation link"))
	guest.waitText("You earn 10% of each sale.")
	guest.waitFor(`location.pathname === "/_/partner/"`)
	guest.screenshot("public-partner-page")

	owner.visit("sales")
	owner.waitFor(`(await fetch(document.querySelector("a[download='sales.csv']").href)).ok`)
	owner.click("Help")
	owner.waitText("From the first link to the first payment")
}
