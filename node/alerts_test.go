package node_test

import (
	"encoding/json"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/admin/api"
	"turnout/scripts/testnode/inprocess"
)

func runOn(n *inprocess.Node, args ...string) inprocess.Result {
	return turnout.Run(n.T, append(args, n.Flags()...)...)
}

func TestWebhookSetting(t *testing.T) {
	t.Parallel()
	bodies := make(chan string, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- r.URL.Path + " " + string(body)
	}))
	defer hook.Close()
	const secret = "/hooks/s3cret-path"
	n := turnout.Start(t)
	runOn(n, "alerts", "test").Want(t, exitFailure, "there is no webhook")
	runOn(n, "alerts", "webhook", "hooks.example"+secret).Want(t, exitFailure, "is not an http or https URL")
	runOn(n, "alerts", "webhook", hook.URL, "--format", "irc").Want(t, exitFailure, `"irc"`, "slack")
	runOn(n, "alerts", "mute", "TurnoutTwoVoter").Want(t, exitFailure, `did you mean "TurnoutTwoVoters"`)

	runOn(n, "alerts", "webhook", hook.URL+secret, "--format", "discord").Want(t, exitOK)
	runOn(n, "alerts", "test").Want(t, exitFailure, "private_networks")
	if len(bodies) > 0 {
		t.Errorf("a private address was called: %s", <-bodies)
	}
	n.Call(200, "PATCH", "/v1/settings", `{"private_networks":["127.0.0.1"]}`)
	runOn(n, "alerts", "mute", "TurnoutTwoVoters").Want(t, exitOK)
	n.Call(200, "PUT", "/v1/settings", n.Call(200, "GET", "/v1/settings", ""))
	runOn(n, "alerts", "test").Want(t, exitOK, "in the format discord")
	if got := <-bodies; !strings.HasPrefix(got, secret+" ") || !strings.Contains(got, `"embeds"`) {
		t.Errorf("the webhook got %s, want a message for Discord at %s", got, secret)
	}

	for _, path := range []string{"/v1/settings", "/v1/changes", "/v1/alerts", "/v1/backup"} {
		if strings.Contains(n.Call(200, "GET", path, ""), secret) {
			t.Errorf("GET %s shows the webhook's URL", path)
		}
	}
	runOn(n, "alerts", "webhook", "off").Want(t, exitOK)
	runOn(n, "alerts").Want(t, exitOK, "alerts are not posted")
	n.Stop()
	err := filepath.WalkDir(filepath.Join(n.Dir, "store"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if strings.Contains(string(data), secret) {
			t.Errorf("%s contains the webhook's URL", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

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
