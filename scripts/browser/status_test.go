package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"
)

func TestStatus(t *testing.T) {
	shop := httptest.NewServer(http.NotFoundHandler())
	defer shop.Close()
	var rejecting atomic.Bool
	warehouse := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if rejecting.Load() {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	defer warehouse.Close()
	n := startNode(t, "--node-id", "a", "--sink", "warehouse="+warehouse.URL)
	n.call("PATCH", "/v1/settings", `{"check_targets":"1s","private_networks":["127.0.0.1"]}`)
	n.muteMachineAlerts()
	n.call("POST", "/v1/links", fmt.Sprintf(`{"slug":%s,"target":"%s/deal"}`, quoted("deal"+xssPayload), shop.URL))
	n.call("PUT", "/v1/links/busy", `{"target":"`+shop.URL+`/deal"}`)
	n.call("PATCH", "/v1/domains/go.example.com", `{"https":"auto"}`) // This fails, because the terms have not been accepted.
	p := openPage(t)
	p.signIn(n)
	p.visit("cluster", "Only one copy", "Accept the certificate authority's terms")
	if rows := p.table("Nodes"); len(rows) != 1 || rows[0]["Role"] != "" || rows[0]["Health"] != "Healthy" {
		t.Errorf("the nodes are %q", rows)
	}
	if rows := p.table("Certificates"); len(rows) != 1 || rows[0]["Status"] != "Failed" || rows[0]["Actions"] != "Open settings" {
		t.Errorf("the certificates are %q", rows)
	}

	// Clicks drop out of this list after a minute, so a slow run needs new ones.
	wait.NoError(t, "the link is busy", func() error {
		var top struct{ Clicks int }
		n.get("/v1/top", &top)
		if top.Clicks < 3 {
			n.visit("/busy", "DE", fmt.Sprint("203.0.113.", top.Clicks+1), windowsChrome)
			return fmt.Errorf("the API has %d clicks in the last minute, want at least 3", top.Clicks)
		}
		want := fmt.Sprintf(`[{"Link":"busy","Clicks":"%d"}]`, top.Clicks)
		got, err := p.evaluate(fmt.Sprintf(`return find.missing(["%d clicks in the last minute"]).join() || JSON.stringify(find.table("Link"))`, top.Clicks))
		if err == nil && got != want {
			err = fmt.Errorf("the busiest links aren't %s: %s", want, got)
		}
		return err
	})

	// The alerts about the certificate are still pending, so only the broken target counts.
	p.waitText("A destination is broken", "Correct the destination", "1 alert", "Pending", "deal"+xssPayload, "Error 404", "requests per second")
	p.checkAccessibilityWithNavigation("status") // Its indicator shows a warning.
	p.click("Mute", "A destination is broken")
	p.click("Mute alert")
	p.waitText("Muted", "2 pending alerts")
	p.click("Unmute", "A destination is broken")
	p.waitText("1 alert")

	authority := httptest.NewTLSServer(http.NotFoundHandler())
	defer authority.Close()
	n.call("PATCH", "/v1/settings", `{"acme":{"accept_terms":true,"directory":"`+authority.URL+`"}}`)
	wait.NoError(t, "the certificate order fails", func() error {
		if got := string(n.call("GET", "/v1/certificates", "")); !strings.Contains(got, "next_try") {
			return fmt.Errorf("the order has not failed yet: %s", got)
		}
		return nil
	})
	rejecting.Store(true)
	n.visit("/busy", "DE", "198.51.100.1", windowsChrome)
	wait.NoError(t, "the sink has a dead letter", func() error {
		var list struct{ Sinks []struct{ Dead, Waiting int } }
		n.get("/v1/sinks", &list)
		if list.Sinks[0].Dead == 0 || list.Sinks[0].Waiting > 0 {
			return fmt.Errorf("the sink has not rejected the click yet: %+v", list.Sinks)
		}
		return nil
	})
	rejecting.Store(false)
	p.do(chromedp.Reload())
	p.click("Try now")
	p.waitText("requesting a certificate for go.example.com")

	p.waitFor(`find.table("Sinks")[0].Actions.includes("Retry")`)
	p.click("Pause")
	p.waitText("Paused")
	if got := string(n.call("GET", "/v1/sinks", "")); !strings.Contains(got, `"paused"`) {
		t.Errorf("the sink is not paused: %s", got)
	}
	p.waitFor(`!find.table("Sinks")[0].Actions.includes("Retry")`) // A paused sink refuses that.
	p.click("Resume")
	p.click("Retry rejected")
	p.waitFor(`find.table("Sinks")[0].Rejected === "0"`)
}
