//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"turnout/internal/testwait"
)

// TestUpgradeKeepsPayouts upgrades three nodes from each release that has payouts, one at a time. After every step,
// each node must show the same payouts, partners' details, earnings and sessions.
func TestUpgradeKeepsPayouts(t *testing.T) {
	forReleases(t, since(fourthRelease), testUpgradeKeepsPayouts)
}

func testUpgradeKeepsPayouts(t *testing.T, rel *release) {
	nodes := startReleasedCluster(t, rel)
	first := nodes[0]
	first.call(200, "PATCH", "/v1/settings", `{"fraud":{"enabled":false}}`)
	for name, method := range map[string]string{"mia": "paypal", "li": "wise"} {
		first.call(201, "PUT", "/v1/partners/"+name,
			fmt.Sprintf(`{"tags":[%q],"commission":{"percent":"10"},"payout":{"method":%q,"email":"pay@%[1]s.example"}}`, name, method))
		first.call(201, "PUT", "/v1/links/"+name, fmt.Sprintf(`{"target":"https://store.example/?cid={click_id}","tags":[%q]}`, name))
		first.call(201, "POST", "/v1/conversions", fmt.Sprintf(`{"click_id":%q,"txid":%q,"payout":"250.00","currency":"EUR"}`, first.buyerClick("/"+name), name))
	}
	waitBooked(first, 2)
	paid, pending := createPayout(first, "paypal"), createPayout(first, "wise")
	first.call(200, "POST", "/v1/payouts/"+paid+"/pay", `{"reference":"batch 4711"}`)
	first.call(200, "POST", "/v1/import/earnings?source=amazon", "Date,Tracking ID,Earnings,Currency\n2026-12-01,mia,12.34,EUR\n")
	var manager struct{ Token string }
	try(t, json.Unmarshal(first.call(201, "POST", "/v1/tokens", `{"scopes":["manage"],"name":"Anna"}`), &manager))
	session := signInForSession(first, manager.Token)

	verify := func(when, pendingStatus string) {
		t.Helper()
		for _, n := range nodes {
			for path, want := range map[string][]string{
				"/v1/payouts/" + paid + "?":                             {`"status":"paid"`, "batch 4711", `"EUR":"25.00"`},
				"/v1/payouts/" + pending + "?":                          {`"status":"` + pendingStatus + `"`, `"EUR":"25.00"`},
				"/v1/partners/li?":                                      {"pay@li.example"},
				"/v1/reports?since=2026-11-30&until=2026-12-03&by=day&": {"12.34"},
			} {
				got := string(n.call(200, "GET", path+"consistent=true", nil))
				for _, text := range want {
					if !strings.Contains(got, text) {
						t.Errorf("%s, %s on node %s lacks %s: %s", when, path, n.id(), text, got)
					}
				}
			}
			testwait.Equal(t, fmt.Sprintf("the session works on node %s %s", n.id(), when), 200, func() int { return sessionStatus(t, n, session) })
		}
	}
	verify("before the upgrade", "pending")
	for i, n := range nodes {
		if i == len(nodes)-1 {
			// An upgraded node takes the request, while the cluster still has the old command level.
			first.call(200, "POST", "/v1/payouts/"+pending+"/pay", `{"reference":"batch 4712"}`)
		}
		n.stop()
		n.program = []string{turnoutBin}
		n.start()
		waitVoters(t, nodes)
		if i < len(nodes)-1 {
			verify("after the upgrade of "+n.id(), "pending")
		}
	}
	verify("after the upgrade", "paid")
}

// sessionStatus returns the status with which n describes the session that has the given secret.
func sessionStatus(t *testing.T, n *node, secret string) int {
	req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+n.admin+"/v1/session", nil)
	try(t, err)
	req.Header.Set("Cookie", "turnout_session="+secret)
	res, err := adminClient.Do(req)
	try(t, err)
	res.Body.Close()
	return res.StatusCode
}
