// Package browser tests the console and the shop script in Chromium. It is a separate module, so that
// Turnout does not depend on the browser automation libraries. Run the tests with "scripts/test console".
package browser

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/scripts/testnode"
)

var (
	turnout = flag.String("turnout", "", "the `binary` whose console is tested")
	sources = flag.String("sources", "", "`directory` to serve the console from instead, so that a change needs no new binary")
)

// xssPayload runs a script if it is inserted into a page without escaping.
const xssPayload = `"><img src=x onerror=alert(1)><script>alert(2)</script>`

// A node is a Turnout node that runs until the test ends.
type node struct {
	t              *testing.T
	proc           *testnode.Node
	admin, visitor string // base URLs
	console        string // base URL for the browser
	token          string
}

func startNode(t *testing.T, flags ...string) *node {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	if *turnout == "" {
		t.Fatal("-turnout must name the binary; scripts/test console does it")
	}
	args := append(testnode.LoopbackArgs("--trusted-proxy", "127.0.0.1", "--country-header", "X-Country"), flags...)
	proc, err := testnode.Start(testnode.Config{Command: []string{*turnout}, Dir: dir, Args: args})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { proc.Stop(0) })
	if err := proc.WaitReady(time.Minute); err != nil {
		t.Fatal(err)
	}
	token, err := testnode.ReadToken(dir)
	if err != nil {
		t.Fatal(err)
	}
	n := &node{t: t, proc: proc, admin: "http://" + proc.Admin, visitor: "http://" + proc.Listen, token: token}
	n.console = n.admin
	if *sources != "" {
		n.console = serveSources(t, proc.Admin)
	}
	return n
}

// serveSources starts a proxy for the admin address that serves the console's files from -sources,
// and returns its URL.
func serveSources(t *testing.T, admin string) string {
	files := http.FileServer(http.Dir(*sources))
	mux := http.NewServeMux()
	mux.Handle("/{$}", files)
	mux.HandleFunc("/docs", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, filepath.Join(*sources, "reference", "index.html"))
	})
	mux.Handle("/console/", http.StripPrefix("/console", files))
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: admin}))
	server := httptest.NewServer(mux)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

// call sends a request to the admin API and returns the response body. It fails the test unless the
// status is 2xx.
func (n *node) call(method, path, body string) []byte {
	n.t.Helper()
	b, err := n.proc.Call(method, path, strings.NewReader(body))
	if err != nil {
		n.t.Fatalf("%s %s: %v", method, path, err)
	}
	return b
}

// get decodes the response to a GET request into result.
func (n *node) get(path string, result any) {
	n.t.Helper()
	if err := json.Unmarshal(n.call("GET", path, ""), result); err != nil {
		n.t.Fatalf("GET %s: %v", path, err)
	}
}

// createToken creates a token with the given JSON properties and returns it.
func (n *node) createToken(properties string) string {
	n.t.Helper()
	var created struct{ Token string }
	if err := json.Unmarshal(n.call("POST", "/v1/tokens", properties), &created); err != nil {
		n.t.Fatal(err)
	}
	return created.Token
}

// visit requests path as a visitor and returns the Location header.
func (n *node) visit(path, country, address, agent string) (location string) {
	n.t.Helper()
	r, err := http.NewRequest("GET", n.visitor+path, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	for name, value := range map[string]string{"X-Country": country, "X-Forwarded-For": address, "User-Agent": agent, "Accept-Language": "de", "Sec-Fetch-Mode": "navigate", "Referer": "https://news.example/"} {
		r.Header.Set(name, value)
	}
	res, err := http.DefaultTransport.RoundTrip(r)
	if err != nil {
		n.t.Fatal(err)
	}
	res.Body.Close()
	return res.Header.Get("Location")
}

// muteMachineAlerts mutes the alerts that a busy machine or a full disk can raise, so that a test can
// count the others.
func (n *node) muteMachineAlerts() {
	n.t.Helper()
	n.call("PATCH", "/v1/settings", `{"alerts":{"mute":["TurnoutClicksUnsynced","TurnoutDiskNearlyFull","TurnoutOverloaded"]}}`)
}

// waitForAttribution waits until every sale with a click ID has the details of its click. A busy node
// books a sale first, and adds its partner, variant and campaign later.
func (n *node) waitForAttribution() {
	n.t.Helper()
	wait.NoError(n.t, "all sales are attributed", func() error {
		for cursor := ""; ; {
			var list struct {
				Conversions []struct {
					ClickID string `json:"click_id"`
					Click   map[string]string
				}
				NextCursor string `json:"next_cursor"`
			}
			n.get("/v1/conversions?limit=1000"+cursor, &list)
			for _, c := range list.Conversions {
				if c.Click == nil && !strings.HasPrefix(c.ClickID, "coupon") {
					return fmt.Errorf("the click %s is still unknown", c.ClickID)
				}
			}
			if list.NextCursor == "" {
				return nil
			}
			cursor = "&cursor=" + list.NextCursor
		}
	})
}

// wait waits for conditions, for as long as the flag -wait allows.
var wait = (*testwait.Within)(flag.Duration("wait", 2*time.Minute, "how long to wait for a condition"))

// waitOutMonthEnd returns once at least five minutes of the month are left in UTC. Tests of statements
// call it first, because the console shows the current month.
func waitOutMonthEnd() {
	now := time.Now().UTC()
	if left := time.Until(time.Date(now.Year(), now.Month()+1, 1, 0, 0, 0, 0, time.UTC)); left < 5*time.Minute {
		<-time.After(left + time.Second)
	}
}
