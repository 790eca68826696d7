//go:build slow

package node_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// The documented cron line discards standard output, so each problem must reach standard error.
func TestStatusReportsProblemsOnStandardError(t *testing.T) {
	t.Parallel()
	gone := httptest.NewServer(http.NotFoundHandler())
	defer gone.Close()
	backups := filepath.Join(t.TempDir(), "backups")
	if err := os.Mkdir(backups, 0o700); err != nil {
		t.Fatal(err)
	}
	n := turnout.Start(t, "--backup-to", backups, "--backup-every", "1s")
	n.Call(200, "PATCH", "/v1/settings", `{"check_targets":"1s","private_networks":["127.0.0.1"]}`)
	n.Call(201, "PUT", "/v1/links/deal", `{"target":"`+gone.URL+`/deal"}`)
	if err := os.Rename(backups, backups+".moved"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(backups, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"scheduled backups to " + backups + " have failed", "the destination " + gone.URL + "/deal is broken: 404"} {
		n.WaitFor("status reports that "+want, func() bool {
			r := runOn(n, "status")
			return r.Status == exitFailure && strings.Contains(r.ErrOut, want)
		})
	}
	runOn(n, "alerts").Want(t, exitOK, "TurnoutTargetsBroken", "turnout links list --broken")
	runOn(n, "alerts", "mute", "TurnoutBackupFailed", "TurnoutBackupOld", "TurnoutTargetsBroken").Want(t, exitOK)
	n.WaitFor("muted alerts don't fail the status", func() bool {
		r := runOn(n, "status")
		return r.Status == exitOK && r.ErrOut == ""
	})
}

func TestTopLinksOfCluster(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	for _, slug := range []string{"mine", "theirs"} {
		a.Call(201, "PUT", "/v1/links/"+slug, `{"target":"https://x.example/`+slug+`","tags":["`+slug+`"]}`)
	}
	var bound api.Token
	if err := json.Unmarshal([]byte(a.Call(201, "POST", "/v1/tokens", `{"scopes":["reports:read"],"tags":["mine"]}`)), &bound); err != nil {
		t.Fatal(err)
	}
	b := joinNode(a, "b", "replica")
	b.Call(200, "GET", "/v1/links/theirs?consistent=true", "")
	click := func(n *inprocess.Node, slug, agent string) {
		r, _ := http.NewRequest("GET", "http://"+n.Listen+"/"+slug, nil)
		r.Header = http.Header{"User-Agent": {agent}, "Accept-Language": {"en"}, "Sec-Fetch-Mode": {"navigate"}}
		res, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		res.Body.Close()
	}
	const browser = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
	click(a, "mine", browser)
	click(b, "mine", browser)
	click(b, "mine", "Googlebot/2.1")
	click(a, "theirs", browser)
	click(b, "theirs", browser)
	click(b, "theirs", browser)

	top := func(token string) (clicks map[string]uint64, top api.TopLinks) {
		_, body := a.Try("GET", "/v1/top", "")
		if token != "" {
			_, body = callAs(a, token, "GET", "/v1/top", "")
		}
		if err := json.Unmarshal([]byte(body), &top); err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		clicks = map[string]uint64{"total": top.Clicks}
		for _, l := range top.Links {
			clicks[l.Slug] = l.Clicks
		}
		return clicks, top
	}
	for token, want := range map[string]map[string]uint64{"": {"total": 5, "theirs": 3, "mine": 2}, bound.Token: {"total": 2, "mine": 2}} {
		a.WaitFor("the clicks of both nodes are listed", func() bool {
			got, list := top(token)
			return list.Complete && cmp.Equal(got, want)
		})
	}
	b.Stop()
	if _, list := top(""); list.Complete || !slices.Equal(list.MissingNodes, []string{"b"}) {
		t.Errorf("with a node down, got %+v, want it to be missing", list)
	}
	runOn(a, "top").Want(t, exitOK, "at least ", "node b did not respond")
}

func TestStatusReportsPartnerThatIsNotNotified(t *testing.T) {
	t.Parallel()
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) }))
	defer partner.Close()
	n := turnout.Start(t)
	n.Call(200, "PATCH", "/v1/settings", `{"private_networks":["127.0.0.1"],"conversions":{"allowed_sources":["127.0.0.0/8"]}}`)
	n.Call(201, "PUT", "/v1/partners/acme", `{"url":"`+partner.URL+`/postback"}`)
	n.Call(201, "PUT", "/v1/links/deal", `{"target":"https://x.example/?cid={click_id}"}`)
	postBack(n, clickDeal(n, ""), "payout=5")
	n.WaitFor("status reports the partner", func() bool {
		r := runOn(n, "status")
		return r.Status == exitFailure && strings.Contains(r.ErrOut, "partner acme")
	})
}
