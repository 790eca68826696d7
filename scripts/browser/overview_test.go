package browser

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const windowsChrome = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/143.0.0.0 Safari/537.36"

// useEveningZone moves the browser to a time zone in which it is about 8 p.m., so that "today" doesn't
// end during the test. It returns the name of the zone.
func (p *page) useEveningZone() string {
	p.t.Helper()
	east := 20 - time.Now().UTC().Hour()
	if east > 14 {
		east -= 24
	}
	zone := fmt.Sprintf("Etc/GMT%+d", -east) // The sign is inverted in these names.
	p.do(chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: zone})
		return err
	}))
	return zone
}

// waitFigure waits until the total of a measure, such as "clicks", shows the text.
func (p *page) waitFigure(measure, text string) {
	p.t.Helper()
	p.waitFor(`document.querySelector("[data-measure=` + measure + `] .stat-value")?.innerText.replace(/\s+/g, " ").trim() === ` + quoted(text))
}

func TestOverviewGuidesTheFirstRun(t *testing.T) {
	n := startNode(t)
	p := openPage(t)
	p.useEveningZone()
	p.signIn(n)
	p.waitText("0 of 5 steps done", "No clicks in this period.")
	p.checkAccessibilityWithNavigation("overview-empty")

	p.click("Set address")
	p.fill("Public address", "https://go.example/path")
	p.click("Save")
	p.waitFor(`find.control("Public address").ariaInvalid === "true"`)
	p.checkAccessibility("public-address-dialog")
	for address, problem := range map[string]string{
		strings.TrimPrefix(n.console, "http://"): "is the address of this console",
		strings.TrimPrefix(n.visitor, "http://"): "Enter " + n.visitor,
	} {
		p.fill("Public address", address)
		p.click("Save")
		p.waitText(problem)
	}
	p.fill("Public address", "go.example")
	p.click("Save")
	p.waitText("1 of 5 steps done")
	var settings struct {
		PublicURL string `json:"public_url"`
	}
	n.get("/v1/settings", &settings)
	if settings.PublicURL != "https://go.example" {
		t.Errorf("the public address is %q", settings.PublicURL)
	}

	// The first clicks are counted while the page is open.
	n.call("PUT", "/v1/links/go/summer?domain=127.0.0.1", `{"target":"https://store.example/"}`)
	n.call("PUT", "/v1/links/v1.2/notes", `{"target":"https://store.example/"}`)
	n.visit("/go/summer", "DE", "203.0.113.1", windowsChrome)
	p.waitFigure("clicks", "1")
	n.visit("/v1.2/notes", "IT", "203.0.113.2", windowsChrome)
	p.waitFigure("clicks", "2")
	p.waitFigure("visitors", "~2")
	p.waitText("Italy, Desktop", "estimated")

	p.run(`document.querySelector(".plot").focus()`)
	p.waitText("(so far)")
	p.do(chromedp.KeyEvent(kb.Home + kb.ArrowRight))
	p.waitFor(`/ 01:00, Clicks: 0$/.test(document.querySelector(".plot").ariaValueText)`)

	// A name can start with a domain, or with a part of the slug that looks like one.
	for name, address := range map[string]string{"127.0.0.1/go/summer": "slug=go%2Fsummer&domain=127.0.0.1", "v1.2/notes": "slug=v1.2%2Fnotes"} {
		p.visit("", name)
		p.do(chromedp.Click(chromedp.CSS(`.bar-list td[title="`+name+`"] a`), chromedp.NodeVisible)) // fails if the bar covers the link
		p.waitFor(`location.hash === "#/link?` + address + `&since=today"`)
	}

	n.createToken(`{"name":"Network","scopes":["postback"]}`)
	n.call("PUT", "/v1/partners/mia", `{"tags":["mia"]}`)
	n.createToken(`{"partner":"mia"}`) // A partner's invitation is not a colleague's.
	p.visit("", "4 of 5 steps done")
	p.click("Dismiss the checklist")
	p.do(chromedp.Reload())
	p.waitFigure("clicks", "2")
	p.waitLoaded()
	p.waitGone("Get started")
}

func TestOverviewMarksBrokenTargets(t *testing.T) {
	store := httptest.NewServer(http.NotFoundHandler())
	defer store.Close()
	n := startNode(t)
	n.call("POST", "/v1/links", `{"slug":`+quoted("deal"+xssPayload)+`,"tags":["deals"],"target":"`+store.URL+`/gone"}`)
	n.call("PATCH", "/v1/settings", `{"check_targets":"1s","private_networks":["127.0.0.0/8"]}`)

	// A token that is bound to links can't read alerts, and must still see the problem.
	for _, token := range []string{n.token, n.createToken(`{"scopes":["links:read","reports:read"],"tags":["deals"]}`)} {
		p := openPage(t)
		p.signInAs(n, token)
		p.waitText("1 link has a broken destination: deal" + xssPayload)
		if got, want := strings.Contains(p.run("return document.body.innerText"), "Get started"), token == n.token; got != want {
			t.Errorf("the checklist is shown: %t, want %t", got, want)
		}
	}
}
