package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"turnout/scripts/testnode"
)

// A consolePage is a page whose loading time is measured.
type consolePage struct {
	title, address string
	asPartner      bool
}

// consolePages returns the pages for a ledger from fillLedger. sale is the query that identifies one of its sales.
func consolePages(sale string) []consolePage {
	return []consolePage{
		{title: "Overview"},
		{title: "Overview of 30 days", address: "?since=30d"},
		{title: "Links", address: "links"},
		{title: "Links, newest first", address: "links?sort=newest"},
		{title: "Links, most clicks first", address: "links?sort=clicks"},
		{title: "Links with a tag", address: "links?tag=shop-3"},
		{title: "Links with a text that all have", address: "links?text=store"},
		{title: "Links with a text that none has", address: "links?text=nowhere"},
		{title: "One link", address: "link?slug=" + url.QueryEscape(slug(0))},
		{title: "New link", address: "link"},
		{title: "Report of 30 days by day", address: "reports?since=30d&by=day"},
		{title: "Report of 30 days by link", address: "reports?since=30d&by=link"},
		{title: "Report of 30 days by link and day", address: "reports?since=30d&by=link,day"},
		{title: "Live clicks, until its stream starts", address: "clicks"},
		{title: "Sales", address: "sales"},
		{title: "Sales of one partner", address: "sales?partner=acme"},
		{title: "Sales with an order number", address: "sales?search=order-0"},
		{title: "One sale", address: "sale?" + sale},
		{title: "Stores and networks", address: "sources"},
		{title: "Costs", address: "costs"},
		{title: "Partners", address: "partners"},
		{title: "One partner", address: "partner?name=" + taggedPartner},
		{title: "Statements", address: "statements"},
		{title: "One statement", address: "statement?partner=acme"},
		{title: "Status", address: "status"},
		{title: "History", address: "changes"},
		{title: "Bans", address: "bans"},
		{title: "Team", address: "tokens"},
		{title: "Settings", address: "settings"},
		{title: "Partner page: Earnings", asPartner: true},
		{title: "Partner page: Links", address: "links", asPartner: true},
		{title: "Partner page: Clicks", address: "clicks", asPartner: true},
		{title: "Partner page: Orders", address: "orders", asPartner: true},
		{title: "Partner page: Statements", address: "statements", asPartner: true},
	}
}

// printConsole measures how long the console's pages take to load from a node with many links and
// conversions. The control is a node with few.
func (s *settings) printConsole() error {
	w, err := newCampaign(s.dir)
	if err != nil {
		return err
	}
	t := table{header: []string{"page"}}
	for _, page := range consolePages("") {
		t.add(page.title)
	}
	for _, size := range []struct{ links, conversions int }{{w.n, minConversions}, {max(s.importSize, w.n), s.conversions}} {
		column, err := s.measureConsole(w, size.links, size.conversions)
		if err != nil {
			return fmt.Errorf("with %d links and %d conversions: %w", size.links, size.conversions, err)
		}
		t.header = append(t.header, fmt.Sprintf("%s links, %s sales", thousands(size.links), thousands(size.conversions)))
		for i, cell := range column {
			t.rows[i] = append(t.rows[i], cell)
		}
	}
	fmt.Printf("### Loading the console's pages\n\nFrom the start of the navigation in Chromium until the page has all its numbers. The browser and the node "+
		"share all cores. Medians of %d loads, and in parentheses the first one.\n\n", s.rounds)
	t.print()
	return nil
}

// measureConsole starts a node with the given amount of data, and returns its column of the table.
func (s *settings) measureConsole(w *workload, links, conversions int) (column []string, err error) {
	node := &turnoutServer{bin: s.turnout, args: campaignArgs, anyCore: true}
	defer node.stop()
	if err := s.startConsoleNode(node, w, links, conversions); err != nil {
		return nil, err
	}
	var ledger struct {
		Conversions []struct {
			ClickID string `json:"click_id"`
			TxID    string
		}
	}
	var invitation struct{ Token string }
	adminToken, err := testnode.ReadToken(node.Dir)
	if err := errors.Join(err, callJSON(node, http.MethodGet, "/v1/conversions?limit=1", "", &ledger),
		callJSON(node, http.MethodPost, "/v1/tokens", `{"partner":"`+taggedPartner+`","scopes":["links:read","reports:read"]}`, &invitation)); err != nil {
		return nil, err
	}
	if len(ledger.Conversions) == 0 {
		return nil, errors.New("the ledger is empty")
	}
	browser, err := startChromium(startProcessGroup, filepath.Join(s.dir, fmt.Sprint("profile-", conversions)), "--window-size=1280,900")
	if err != nil {
		return nil, err
	}
	defer browser.close()
	if err := browser.call("Network.disable", nil, new(struct{})); err != nil { // Its events would slow the pages down.
		return nil, err
	}
	console, signedIn := "http://"+node.Admin+"/", ""
	for _, page := range consolePages(url.Values{"click_id": {ledger.Conversions[0].ClickID}, "txid": {ledger.Conversions[0].TxID}}.Encode()) {
		token := adminToken
		if page.asPartner {
			token = invitation.Token
		}
		if token != signedIn {
			if err := signInToConsole(browser, console, token); err != nil {
				return nil, fmt.Errorf("sign in: %w", err)
			}
			signedIn = token
		}
		seconds := make([]float64, 1+s.rounds)
		for i := range seconds {
			if seconds[i], err = loadConsole(browser, console, "#/"+page.address); err != nil {
				return nil, fmt.Errorf("%s: %w", page.title, err)
			}
		}
		column = append(column, fmt.Sprintf("%.2f s (%.2f)", median(seconds[1:], identity), seconds[0]))
	}
	return column, nil
}

// startConsoleNode starts node on a copy of a filled ledger, and adds links until it has the given number.
func (s *settings) startConsoleNode(node *turnoutServer, w *workload, links, conversions int) error {
	filled, dir := filepath.Join(cmp.Or(s.keepDir, s.dir), fmt.Sprint("ledger-", conversions)), filepath.Join(s.dir, fmt.Sprint("console-", conversions))
	if err := prepareLedger(node, filled, w, conversions); err != nil {
		return err
	}
	if node.ahead != 0 {
		return fmt.Errorf("%s was filled on an earlier day, but the browser asks for recent days; remove it and %[1]s.filled", filled)
	}
	more := filepath.Join(s.dir, "more.ndjson")
	if err := errors.Join(exec.Command("cp", "-a", filled, dir).Run(), writeFile(more, func(out *bufio.Writer) {
		for i := w.n; i < links; i++ {
			fmt.Fprintf(out, `{"slug":%q,"target":%q,"tags":["catalog-%d"]}`+"\n", slug(i), target(i)+"&cid={click_id}", i%100)
		}
	})); err != nil {
		return err
	}
	if err := node.serve(dir); err != nil {
		return err
	}
	if links > w.n {
		if err := node.importLinks(more, "merge", links-w.n); err != nil {
			return err
		}
	}
	return waitQuiet(node)
}

func callJSON(node *turnoutServer, method, path, body string, result any) error {
	b, err := node.Call(method, path, strings.NewReader(body))
	if err != nil {
		return fmt.Errorf("%s %s: %w", method, path, err)
	}
	return json.Unmarshal(b, result)
}

// waitForPage is a script that returns the time at which the console finished loading, in seconds since the
// start of the navigation. It waits for a further 300 ms, in case the page starts another request.
const waitForPage = `new Promise((resolve, reject) => {
  let loadedAt, timer;
  const check = () => {
    const loaded = document.querySelector("main[aria-busy=false] h1");
    if (!loaded) loadedAt = clearTimeout(timer);
    if (!loaded || loadedAt) return;
    loadedAt = performance.now();
    timer = setTimeout(() => {
      const problem = document.querySelector(".notice.bad");
      problem ? reject(problem.textContent) : resolve(loadedAt / 1000);
    }, 300);
  };
  new MutationObserver(check).observe(document, { subtree: true, childList: true, attributeFilter: ["aria-busy"] });
  check();
})`

// signInToConsole gives the browser a session for token.
func signInToConsole(c *chromium, console, token string) error {
	script := fmt.Sprintf(`fetch("/v1/session", { method: "POST", headers: { "Content-Type": "application/json" },
  body: JSON.stringify({ token: %q, remember: true }) }).then((response) => response.status)`, token)
	var result struct{ Result struct{ Value int } }
	err := errors.Join(c.replies.SetReadDeadline(time.Now().Add(chromiumTimeout)),
		c.call("Page.navigate", map[string]any{"url": console}, new(struct{})),
		c.call("Runtime.evaluate", map[string]any{"expression": script, "awaitPromise": true}, &result))
	if err == nil && result.Result.Value != http.StatusOK {
		return fmt.Errorf("status %d", result.Result.Value)
	}
	return err
}

// loadConsole opens a page of the console in a new document, and returns how many seconds that took. It
// fails if the page shows an error. The preceding document has the same origin, as it does for a reload, so
// that the time doesn't include starting another process of the browser.
func loadConsole(c *chromium, console, fragment string) (seconds float64, err error) {
	c.events = nil
	var result struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails json.RawMessage
	}
	if err := errors.Join(c.replies.SetReadDeadline(time.Now().Add(chromiumTimeout)),
		c.call("Page.navigate", map[string]any{"url": console + "readyz"}, new(struct{})),
		c.call("Runtime.evaluate", map[string]any{"expression": "new Promise((resolve) => requestIdleCallback(resolve))", "awaitPromise": true}, new(struct{})),
		c.call("Page.navigate", map[string]any{"url": console + fragment}, new(struct{})),
		c.call("Runtime.evaluate", map[string]any{"expression": waitForPage, "awaitPromise": true}, &result)); err != nil {
		return 0, err
	}
	if result.ExceptionDetails != nil {
		return 0, fmt.Errorf("the page shows an error: %s", result.Result.Value)
	}
	err = json.Unmarshal(result.Result.Value, &seconds)
	return seconds, err
}
