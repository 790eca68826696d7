package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"turnout/admin/sso/ssotest"
)

// TestSingleSignOn sets up a provider on another site, signs in through it, and arrives at the page
// that was requested at first.
func TestSingleSignOn(t *testing.T) {
	n := startNode(t)
	provider := ssotest.Start(t, ssotest.Behavior{})
	n.console = strings.Replace(n.console, "127.0.0.1", "localhost", 1)
	p := openPage(t)
	p.signIn(n)
	p.visit("settings?section=sign-in")
	p.click("Set up single sign-on")
	p.waitText(n.console + "/v1/session/sso/callback")
	p.fill("Issuer URL", provider.URL)
	p.fill("Client ID", ssotest.ClientID)
	p.fill("Client secret", ssotest.ClientSecret)
	p.fill("Name on the button", "Example ID")
	p.fill("Match by", "Group")
	p.fill("Group", "staff")
	p.fill("Role", "Editor")
	p.click("Save")
	p.waitText("Single sign-on: saved.")
	if got := p.value("Client secret"); got != "" {
		t.Errorf("the form shows the secret %q", got)
	}
	p.click("Sign out")
	p.waitText("Sign in with Example ID")
	p.checkAccessibility("sign-in-sso")

	signIn := func() {
		t.Helper()
		p.do(chromedp.Navigate(n.console + "/#/changes"))
		p.waitFor(`document.querySelector("a.primary")?.href.includes("changes")`)
		p.click("Sign in with Example ID")
	}
	signIn()
	p.waitText("Sign-in failed", "You have no access")

	provider.Set(ssotest.Behavior{IDToken: ssotest.Claims{"groups": "staff", "name": xssPayload}})
	signIn()
	p.waitText("Who may sign in: None → staff: Editor", "Client secret: None → Hidden")
	if got, want := p.run(`return document.querySelector(".account-name").innerText`), xssPayload+"\nEditor"; got != want {
		t.Errorf("the navigation shows %q, want %q", got, want)
	}
	p.click("Sign out")
	p.waitText("Sign in with Example ID")

	p.signIn(n)
	p.visit("settings?section=sign-in")
	p.fill("Match by", "Email address")
	p.fill("Address", "Ann@example.com")
	p.click("Save")
	p.waitText("Single sign-on: saved.")
	if got := p.value("Address"); got != "ann@example.com" {
		t.Errorf("the form shows the address %q, want ann@example.com", got)
	}
	p.click("Turn off")
	p.waitText("Turn off single sign-on?")
	p.click("Turn off")
	p.waitText("Single sign-on is off.")
}

// TestInvitation invites a person with access to one tag, follows their link, and revokes it.
func TestInvitation(t *testing.T) {
	n := startNode(t)
	n.createToken(`{"name":"Network","scopes":["postback"],"postback":{"tags":["summer"],"max_payout":{"USD":"100"}}}`)
	admin := openPage(t)
	admin.signIn(n)
	admin.visit("tokens?invite=1", "No one has been invited yet.")
	admin.fill("Name", xssPayload)
	admin.fill("Only links with these tags", "summer, winter")
	admin.fill("Access expires", "In 7 days")
	admin.checkAccessibility("invite")
	admin.click("Create invitation")
	admin.waitText("The invitation is ready", "works only on your own computer")
	link := admin.run(`return document.querySelector("dialog code").textContent`)
	admin.checkAccessibility("invitation")
	admin.click("Done")

	// Opening the link neither uses it nor ends the current session.
	admin.do(chromedp.Navigate(link))
	admin.waitText("Sign in as "+xssPayload, "with the role Viewer", "That ends your session as admin")
	admin.checkAccessibility("link-prompt")
	admin.click(admin.run(`return document.querySelector(".link-prompt button:not(.primary)").textContent`))
	admin.visit("tokens", "Not yet")

	guest := openPage(t)
	guest.followLink(link)
	guest.waitText(xssPayload, "Viewer")
	if got := guest.run("return location.href"); strings.Contains(got, "invite") {
		t.Errorf("the address bar still has the token: %s", got)
	}

	admin.do(chromedp.Reload())
	rows := admin.table("Team")
	if got := fmt.Sprint(len(rows), rows[0]["Name"], rows[0]["Role"], rows[0]["Access to"]); got != "1"+xssPayload+"ViewerLinks tagged summer or winter" {
		t.Errorf("the team is %q", rows)
	}
	if rows[0]["Last used"] == "Not yet" || rows[0]["Expires"] == "Never" {
		t.Errorf("the last use or the expiry is missing: %q", rows[0])
	}
	admin.waitText("statements with their orders and rates")
	admin.checkAccessibility("team")
	admin.click("Revoke", xssPayload)
	admin.click("Revoke access")
	admin.waitText("No one has been invited yet.")
	// The guest's open page keeps sending the revoked token, until the node throttles it.
	guest.waitFor(`(await Promise.all(Array.from({ length: 10 }, () => fetch("/v1/session")))).some(({ status }) => status === 429)`)
	guest.do(chromedp.Navigate(link)) // Only the fragment changes, so the page is not loaded again.
	guest.waitText("This invitation has expired or was revoked.", "Access token")

	// A deleted token can't be restored, and its creation has nothing left to undo.
	admin.visit("changes", "revoked the access of "+xssPayload, "gave access to "+xssPayload)
	if got := admin.run(`return [...document.querySelectorAll(".entry")].map((e) => Boolean(e.querySelector("button")))`); got != "false,false,true" {
		t.Errorf("the entries offer an undo: %s, want it only for the network's token", got)
	}

	// The next user doesn't arrive at a page that their role can't open.
	guest.do(chromedp.Navigate(n.console + "/#/tokens"))
	guest.fill("Access token", n.createToken(`{"scopes":["reports:read"]}`))
	guest.click("Sign in")
	guest.waitFor(`document.querySelector("#main") && location.hash === "#/"`)

	// Under a host name, the link works for others.
	n.console = strings.Replace(n.console, "127.0.0.1", "console.example", 1)
	admin.signIn(n)
	admin.visit("tokens?invite=1")
	admin.fill("Name", "Reports")
	admin.fill("Role", "Custom")
	admin.click("See single clicks and sales")
	admin.click("Create invitation")
	admin.waitText(n.console+"/#invite=", "Reports\tSee single clicks and sales")
	admin.waitGone("your own computer")
}
