//go:build e2e

// This file records and replays the "payouts" data set: a single node with partners' details, a paid,
// a canceled and a pending payout, earnings without click IDs, and sessions. It has repaired its reports.

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
)

// TestReleasedPayouts opens the data directory, restores its backup, and runs commands on the data.
func TestReleasedPayouts(t *testing.T) {
	forReleases(t, since(fourthRelease), func(t *testing.T, rel *release) {
		t.Run("data", func(t *testing.T) {
			r, n := openPayouts(t, rel, "payouts")
			r.script(n, "payouts.sessions")
			r.script(n, "payouts.calls")
			n.stop()
			r.finish()
		})
		t.Run("backup", func(t *testing.T) {
			r := newReplay(t, rel, "payouts_backup", "payouts")
			r.index = 0 // The new cluster assigns its own revisions.
			n := r.start(filepath.Join(t.TempDir(), "data"), "--node-id", "fresh")
			r.command("restore", rel.file("payouts.backup"), "--admin", n.admin, "--data-dir", n.dir)
			waitBooked(n, payoutSales)
			r.script(n, "payouts.calls")
			n.stop()
			r.finish()
		})
		t.Run("commands", func(t *testing.T) {
			r, n := openPayouts(t, rel, "payouts_commands")
			r.settle = func(n *node, _ string) { waitBooked(n, len(n.ledgerEntries())) }
			n.stop()
			r.script(n, "stopped.commands")
			n.start()
			waitBooked(n, payoutSales)
			r.script(n, "payouts.commands")
			n.stop()
			r.finish()
		})
	})
}

// payoutSales is the number of sales in the data set.
const payoutSales = 4

// openPayouts starts a node on the data set, for a replay of the file name.answers.
func openPayouts(t *testing.T, rel *release, name string) (*replay, *node) {
	t.Helper()
	r := newReplay(t, rel, name, "payouts")
	n := r.start(unpackDir(t, rel.file("payouts.tar.zst")))
	waitBooked(n, payoutSales)
	return r, n
}

// recordPayouts records payouts.tar.zst and payouts.backup, and returns the values that the data
// set's scripts refer to.
func recordPayouts(t *testing.T, rel *release) scriptValues {
	made := scriptValues{}
	n := releasedNode(t, rel.program(t), filepath.Join(t.TempDir(), "data"), recordTime.AddDate(0, 0, -30), "--node-id", "payouts")
	n.start()
	n.call(200, "PATCH", "/v1/settings", `{"program_name":"Tent friends","conversions":{"default_currency":"EUR","window_days":60}}`)
	for i, p := range []struct{ name, details string }{
		{"mia", `"display_name":"Mia Müller","email":"mia@example.com","note":"Met at the fair","payout":{"method":"paypal","email":"pay@mia.example"}`},
		{"li", `"display_name":"李娜","payout":{"method":"wise","email":"li@example.com"}`},
		{"leo", `"email":"leo@example.com"`},
		{"ada", `"note":"paid by hand"`},
	} {
		n.call(201, "PUT", "/v1/partners/"+p.name, fmt.Sprintf(`{"tags":[%q],"commission":{"percent":"10"},%s}`, p.name, p.details))
		n.call(201, "PUT", "/v1/links/"+p.name, fmt.Sprintf(`{"target":"https://store.example/?cid={click_id}","tags":[%q]}`, p.name))
		click := clickIDOf(t, n.visitFrom("/"+p.name+"?utm_campaign=autumn", fmt.Sprintf("100.64.%d.1", i), "DE", desktop))
		n.call(201, "POST", "/v1/conversions", fmt.Sprintf(`{"click_id":%q,"txid":"order-%s","payout":"%d25.50"}`, click, p.name, i+1))
		made["click_"+p.name] = click
	}
	waitBooked(n, payoutSales)
	n.stop()

	n.ahead = time.Until(recordTime)
	n.start()
	n.visitFrom("/mia", "100.64.9.1", "FR", iphone)
	waitBooked(n, payoutSales)
	made["payout_canceled"] = createPayout(n, "paypal")
	n.call(200, "POST", "/v1/payouts/"+made["payout_canceled"]+"/cancel", nil)
	made["payout_paid"] = createPayout(n, "paypal")
	n.call(200, "POST", "/v1/payouts/"+made["payout_paid"]+"/pay", `{"reference":"batch 4711"}`)
	made["payout_pending"] = createPayout(n, "wise")
	n.call(200, "POST", "/v1/import/earnings?source=amazon", "Date,Tracking ID,Earnings,Currency\n2026-12-01,mia,12.34,EUR\n2026-12-02,leo,5.00,EUR\n")
	made["token_manager"], made["id_manager"] = n.createToken(`{"name":"manager","scopes":["manage"]}`)
	made["session_admin"] = signInForSession(n, n.token())
	made["session_manager"] = signInForSession(n, made["token_manager"])
	made["session_ended"] = signInForSession(n, made["token_manager"])
	sessionRequest(n, "DELETE", made["session_ended"], "")
	n.stop()

	damageReports(t, n.dir)
	n.start()
	repaired := regexp.MustCompile(`(?m)^turnout_copies_repairs_total [1-9]`)
	testwait.True(t, "the reports are repaired", func() bool { return repaired.Match(n.call(200, "GET", "/metrics", nil)) })
	waitBooked(n, payoutSales)
	try(t, os.WriteFile(rel.file("payouts.backup"), n.call(200, "GET", "/v1/backup?reports=true", nil), 0o644))
	made["index"] = n.appliedIndex()
	n.stop()
	packDir(t, n.dir, rel.file("payouts.tar.zst"))
	return made
}

// createPayout creates a payout through service, and returns its ID.
func createPayout(n *node, service string) string {
	n.t.Helper()
	var payout struct{ ID string }
	try(n.t, json.Unmarshal(n.call(201, "POST", "/v1/payouts", map[string]string{"service": service}), &payout))
	return payout.ID
}

// signInForSession signs in with token, and returns the secret of the new session.
func signInForSession(n *node, token string) string {
	n.t.Helper()
	cookies := sessionRequest(n, "POST", "", fmt.Sprintf(`{"token":%q,"remember":true}`, token))
	if len(cookies) != 1 || cookies[0].Value == token {
		n.t.Fatalf("signing in has started no session: %v", cookies)
	}
	return cookies[0].Value
}

// sessionRequest calls /v1/session as a browser with the given session, if any, and returns the new cookies.
func sessionRequest(n *node, method, secret, body string) []*http.Cookie {
	n.t.Helper()
	req, err := http.NewRequest(method, "http://"+n.admin+"/v1/session", strings.NewReader(body))
	try(n.t, err)
	if secret != "" {
		req.AddCookie(&http.Cookie{Name: "turnout_session", Value: secret})
	}
	res, err := adminClient.Do(req)
	try(n.t, err)
	res.Body.Close()
	return res.Cookies()
}

// damageReports flips a bit in each file of report data in the data directory of a stopped node.
func damageReports(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "columns", "*.columns"))
	if err != nil || len(files) == 0 {
		t.Fatalf("found the report files %q: %v", files, err)
	}
	for _, file := range files {
		b, err := os.ReadFile(file)
		try(t, err)
		b[len(b)/2] ^= 1
		try(t, os.WriteFile(file, b, 0o600))
	}
}
