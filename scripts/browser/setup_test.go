//go:build setup

// These tests are the steps of scripts/package/test-setup that need a browser.

package browser

import (
	"context"
	"flag"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

var (
	consoleLink = flag.String("link", "", "`URL` to open")
	profiles    = flag.String("profiles", "", "`directory` for the browsers' profiles")
	issuerKey   = flag.String("issuer-key", "", "SHA-256 `hash` of the public key of the certificate's issuer, in base64")
)

// startBrowser opens an address in a new Chromium process with a person's profile. It quits when the test ends.
func startBrowser(t *testing.T, person, address string) *page {
	allocator, stop := chromedp.NewExecAllocator(context.Background(), append(chromiumOptions(),
		chromedp.UserDataDir(filepath.Join(*profiles, person)), chromedp.Flag("ignore-certificate-errors-spki-list", *issuerKey))...)
	t.Cleanup(stop)
	ctx, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}
	p := newPage(ctx, t, func() {
		if err := chromedp.Cancel(ctx); err != nil { // Unlike cancel, it lets the browser save its cookies.
			t.Error(err)
		}
	})
	p.do(chromedp.Navigate(address))
	return p
}

func TestAfterSetup(t *testing.T) {
	owner := startBrowser(t, "owner", *consoleLink)
	owner.acceptLink()
	owner.waitText("Get started")
	owner.screenshot("owner-after-setup")
	colleague := startBrowser(t, "colleague", owner.inviteEditor("Ann"))
	colleague.acceptLink()
	colleague.waitText("Ann", "Editor")
	colleague.screenshot("colleague-after-setup")
	colleague.click("Links")
	colleague.click("New link")
	colleague.fill("Destination URL", "https://shop.example/hats")
	colleague.click("Create link")
	colleague.waitText("Link created.", "go.example.com/hats")
}

func TestAfterRestart(t *testing.T) {
	startBrowser(t, "owner", *consoleLink+"#/tokens").waitText("Admin", "Ann")
	startBrowser(t, "colleague", *consoleLink+"#/links").waitText("Ann", "Editor", "shop.example/hats")
}
