//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"turnout/api"
	"turnout/internal/testwait"
)

// statsCounts holds a link's counts for one period.
type statsCounts struct {
	Time    string
	Clicks  int64
	Invalid int64
	Bots    int64
	Uniques uint64
	Revenue map[string]string

	Conversions, Rejected int64
}

type statsResponse struct {
	Total      statsCounts
	Steps      []statsCounts
	Incomplete []struct{ Node string }
	Nodes      []struct {
		Node    string
		Counted uint64
		Behind  uint64
	}
	Missing []string `json:"missing_nodes"`
}

// stats returns the hourly statistics of a link. It waits until all reachable nodes have counted
// their clicks and exactly the nodes in missing are reported as missing.
func (n *node) stats(slug string, missing ...string) (v statsResponse) {
	n.t.Helper()
	testwait.True(n.t, "everything is counted", func() bool {
		v = statsResponse{}
		if err := json.Unmarshal(n.call(200, "GET", "/v1/stats/links/"+slug+"?step=hour", nil), &v); err != nil {
			n.t.Fatal(err)
		}
		for _, node := range v.Nodes {
			if node.Behind > 0 {
				return false
			}
		}
		return slices.Equal(v.Missing, missing)
	})
	// Drop empty hours, because their number depends on the current time.
	v.Steps = slices.DeleteFunc(v.Steps, func(s statsCounts) bool { return cmp.Equal(s, statsCounts{Time: s.Time}, cmpopts.EquateEmpty()) })
	return v
}

// recount runs "clicks recount" on the stopped node and checks that the result matches the stored
// statistics.
func (n *node) recount() {
	n.t.Helper()
	out, err := exec.Command(turnoutBin, "clicks", "recount", n.dir).CombinedOutput()
	if err != nil {
		n.t.Errorf("clicks recount: %v\n%s", err, out)
	}
	if !strings.Contains(string(out), " 0 different") {
		n.t.Errorf("a recount says: %s", out)
	}
	n.t.Logf("recount: %s", out)
}

// TestStatsOverKills repeatedly kills a node under load. Its statistics must match its log before
// and after each kill, and in a recount.
func TestStatsOverKills(t *testing.T) {
	n := startNode(t)
	n.putLink("go/summer-deal", "https://store.example/p/123?cid={click_id}")
	l := startLoad(t, n.visitor, "-path", "/go/summer-deal", "-conns", "16", "-rate", "2000", "-duration", "24h")
	for range 3 {
		time.Sleep(200*time.Millisecond + rand.N(800*time.Millisecond)) // crash at a random time
		n.stats("go/summer-deal")                                       // must work while clicks are being counted
		n.kill()
		n.recount()
		n.start()
	}
	if summary := l.stop(); summary.Answers < 100 {
		t.Fatalf("void: only %d answers, last error %s", summary.Answers, summary.LastError)
	}
	before := n.stats("go/summer-deal")
	if logged := n.ledger().Logged; uint64(before.Total.Clicks+before.Total.Invalid) != logged || len(before.Incomplete) != 0 {
		t.Errorf("%d answers are logged, and counted are %+v", logged, before)
	}
	n.kill()
	n.recount()
	n.start()
	if diff := cmp.Diff(before, n.stats("go/summer-deal")); diff != "" {
		t.Errorf("after a kill (-before +after):\n%s", diff)
	}
	n.stop()
	n.recount()
}

const phone = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 Mobile/15E148 Safari/604.1"

// clickAs requests /go/deal with addr in X-Forwarded-For and returns the click ID.
func (n *node) clickAs(addr, agent string) (id string) {
	n.t.Helper()
	req, err := http.NewRequest("GET", "http://"+n.visitor+"/go/deal", nil)
	if err != nil {
		n.t.Fatal(err)
	}
	req.Header.Set("User-Agent", agent)
	req.Header.Set("Accept-Language", "en")
	req.Header.Set("X-Forwarded-For", addr)
	res, err := visitor.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	res.Body.Close()
	if res.StatusCode != 302 {
		n.t.Fatalf("GET /go/deal: %s", res.Status)
	}
	_, id, _ = strings.Cut(res.Header.Get("Location"), "cid=")
	return id
}

// TestStatsOfACluster checks that each of three nodes reports the same combined statistics for a
// link.
func TestStatsOfACluster(t *testing.T) {
	t.Parallel()
	nodes := []*node{startMember(t, "a", "", "", "--trusted-proxy", "127.0.0.0/8")}
	token := nodes[0].joinToken(2)
	for _, id := range []string{"b", "c"} {
		nodes = append(nodes, startMember(t, id, nodes[0].cluster(), token, "--trusted-proxy", "127.0.0.0/8"))
	}
	waitVoters(t, nodes)
	nodes[0].putLink("go/deal", "https://store.example/?cid={click_id}")
	for i, n := range nodes {
		testwait.True(t, "the link is on every node", func() bool { return n.follow("/go/deal").StatusCode == 302 })
		for v := range 4 {
			n.clickAs(fmt.Sprintf("198.51.%d.7", 100+v+i), phone) // the nodes' sets of visitors overlap
		}
	}
	// The requests made with follow count as bots.
	want := nodes[0].stats("go/deal")
	if want.Total.Clicks != 12 || want.Total.Bots < 3 || want.Total.Uniques != 6 || len(want.Nodes) != 3 || len(want.Incomplete) != 0 {
		t.Errorf("got %+v", want)
	}
	for _, n := range nodes[1:] {
		if diff := cmp.Diff(want, n.stats("go/deal")); diff != "" {
			t.Errorf("node %s says something else than a (-a +%s):\n%s", n.id(), n.id(), diff)
		}
	}
	// Report two sales on one node, and reject one of them on another node.
	token = nodes[0].postbackToken("null")
	id := nodes[1].clickAs("198.51.101.7", phone) // another click by a known visitor
	report := func(n *node, txid, status string) {
		n.wantPostback(200, status, url.Values{
			"click_id": {id}, "txid": {txid}, "status": {status}, "payout": {"12.50"}, "currency": {"EUR"}, "token": {token},
		})
	}
	report(nodes[0], "kept", "sale")
	report(nodes[0], "rejected", "sale")
	report(nodes[1], "rejected", "rejected")
	testwait.True(t, "conversions are counted", func() bool {
		want = nodes[0].stats("go/deal")
		return want.Total.Conversions == 1 && want.Total.Revenue["EUR"] == "12.50"
	})
	if want.Total.Clicks != 13 || want.Total.Uniques != 6 || want.Total.Rejected != 1 {
		t.Errorf("got %+v", want)
	}
	c := nodes[2]
	// The offsets in the stats are final once each node has logged the conversions that it accepted.
	for _, n := range nodes {
		testwait.True(t, "the conversions are logged", func() bool {
			var ledger api.Ledger
			return json.Unmarshal(n.call(200, "GET", "/v1/ledger", nil), &ledger) == nil && ledger.Conversions.Waiting == 0
		})
	}
	want = nodes[0].stats("go/deal")
	waitCopied(c, nodes)
	c.kill()
	if got := nodes[0].stats("go/deal"); !cmp.Equal(got.Total, want.Total) || len(got.Incomplete) != 1 || got.Incomplete[0].Node != "c" {
		t.Errorf("with the copy of c: %+v", got)
	}
	c.start()
	testwait.True(t, "copies are turned off", func() bool {
		nodes[0].try("PATCH", "/v1/settings", `{"copy_clicks":false}`)
		return !slices.ContainsFunc(nodes[0].clickData().Datasets, func(d api.Dataset) bool { return d.Copy != "" })
	})
	c.kill()
	if got := nodes[0].stats("go/deal", "c"); got.Total.Clicks != 9 || got.Total.Uniques != 5 {
		t.Errorf("without c and its copy: %+v", got)
	}
	c.start()
	if diff := cmp.Diff(want, nodes[0].stats("go/deal")); diff != "" {
		t.Errorf("with c again:\n%s", diff)
	}

	// A recreated link starts with empty statistics.
	nodes[0].call(204, "DELETE", "/v1/links/go/deal", nil)
	nodes[0].call(404, "GET", "/v1/stats/links/go/deal", nil)
	nodes[0].putLink("go/deal", "https://store.example/")
	if got := nodes[0].stats("go/deal"); got.Total.Clicks != 0 || got.Total.Bots != 0 {
		t.Errorf("a new link has %+v", got.Total)
	}
}

// TestStatsCommand checks the stats command's table and its errors for invalid arguments.
func TestStatsCommand(t *testing.T) {
	n := startNode(t)
	n.putLink("go/deal", "https://store.example/")
	n.follow("/go/deal")
	run := func(args ...string) (string, error) {
		cmd := exec.Command(turnoutBin, append([]string{"stats", "--admin", n.admin, "--data-dir", n.dir}, args...)...)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := run("/go/deal", "--step", "hour")
	if lines := strings.Split(strings.TrimSpace(out), "\n"); err != nil || len(lines) != 3 || !strings.HasPrefix(lines[0], "TIME") || !strings.HasPrefix(lines[2], "since ") {
		t.Errorf("%v: %s", err, out)
	}
	for _, args := range [][]string{{"go/deal", "--step", "week"}, {"go/deal", "--since", "tomorrow"}, {}, {"a", "b"}, {"go/other"}} {
		out, err := run(args...)
		if err == nil || len(args) > 2 && !strings.Contains(out, args[len(args)-1]) && !strings.Contains(out, args[1]+":") {
			t.Errorf("%v: %v: %s", args, err, out)
		}
	}
}
