package node_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/admin/api"
	"turnout/scripts/testnode/inprocess"
)

// joinNode starts a node that joins the cluster of member, and waits until it has its role.
func joinNode(member *inprocess.Node, id, role string, more ...string) *inprocess.Node {
	member.T.Helper()
	args := []string{"--node-id", id, "--role", role, "--join", member.Cluster, "--join-token", member.JoinToken(1)}
	n := turnout.Start(member.T, append(args, more...)...)
	member.WaitCluster(id+" as a "+role, func(c api.Cluster) bool { return strings.Contains(inprocess.Roles(c), id+" "+role) })
	n.WaitFor("readiness", n.Ready) // Until then, visitors may get a 503.
	return n
}

// clickFrom makes count clicks on n with the node's ID as sub1, and returns their IDs.
func clickFrom(n *inprocess.Node, count int) (ids []string) {
	n.T.Helper()
	n.WaitFor("the link", func() bool {
		status, _ := n.Try("GET", "/v1/links/deal?consistent=true", "")
		return status == 200
	})
	for range count {
		ids = append(ids, clickDeal(n, "utm_campaign=x&sub1="+n.ID))
	}
	return ids
}

// waitProtected waits until n reports two copies of the click data of exactly the given nodes.
func waitProtected(n *inprocess.Node, nodes ...string) {
	n.T.Helper()
	n.WaitCluster("two copies of all click data", func(c api.Cluster) bool {
		var got []string
		for _, d := range c.ClickData.Datasets {
			got = append(got, d.Node)
		}
		slices.Sort(got)
		return c.ClickData.Protected && slices.Equal(got, nodes)
	})
}

// stopWithCompleteCopy stops n after it has brought its copy up to date. A stopping node waits only briefly
// for that, which may not be enough on a busy machine, so it starts n again until an attempt succeeds.
func stopWithCompleteCopy(n *inprocess.Node) {
	n.T.Helper()
	n.WaitFor("a shutdown with a complete copy", func() bool {
		if strings.Contains(n.StopAndReadLog(), "the copy has all clicks") {
			return true
		}
		n = turnout.StartIn(n.T, n.Dir, "--cluster", n.Cluster)
		n.WaitCluster("healthy nodes", inprocess.Healthy)
		return false
	})
}

// A clickReport is a report by sub1.
type clickReport struct {
	Rows []struct {
		Sub1                  string
		Clicks, Invalid, Bots int64
		Cost                  map[string]string
	}
	Gaps     []api.ReportGap
	Warnings []string
}

// String returns the rows in the form "a:3 b:4/1.50", where 1.50 is a cost.
func (r clickReport) String() string {
	var rows []string
	for _, row := range r.Rows {
		rows = append(rows, strings.TrimSuffix(fmt.Sprintf("%s:%d/%s", row.Sub1, row.Clicks+row.Invalid+row.Bots, row.Cost["USD"]), "/"))
	}
	return strings.Join(rows, " ")
}

// waitClicks waits until the report by sub1 has the given rows and number of warnings.
func waitClicks(n *inprocess.Node, want string, warnings int) (r clickReport) {
	n.T.Helper()
	defer func() {
		if n.T.Failed() {
			n.T.Logf("the last report has %q and the warnings %q", r, r.Warnings)
		}
	}()
	n.WaitFor(fmt.Sprintf("the report %q with %d warnings", want, warnings), func() bool {
		r = clickReport{}
		if err := json.Unmarshal([]byte(n.Call(200, "GET", "/v1/reports?by=sub1&sort=name", "")), &r); err != nil {
			n.T.Fatal(err)
		}
		return r.String() == want && len(r.Warnings) == warnings
	})
	return r
}

// waitStatus waits until "turnout status" succeeds and prints text. It fails for a moment while a
// node joins.
func waitStatus(t *testing.T, n *inprocess.Node, text string) {
	t.Helper()
	n.WaitFor(fmt.Sprintf("a healthy status with %q", text), func() bool {
		r := runOn(n, "status")
		return r.Status == exitOK && strings.Contains(r.Out, text)
	})
}

// storedCopies returns the names in the directory of n that holds other nodes' click data.
func storedCopies(n *inprocess.Node) (names []string) {
	entries, _ := os.ReadDir(filepath.Join(n.Dir, "datasets")) // a missing directory is empty
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func TestCopyStandsInForANodeAndIsTakenOver(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	openShop(a)
	clickFrom(a, 2) // before there is a node to copy to
	b, c := joinNode(a, "b", "voter"), joinNode(a, "c", "voter")
	clickFrom(b, 3)
	waitProtected(a, "a", "b", "c")
	waitStatus(t, a, "all click data has two copies")
	ids := clickFrom(c, 5)
	const all = "a:2 b:3 c:5"

	stopWithCompleteCopy(c)
	for _, n := range []*inprocess.Node{a, b} {
		waitClicks(n, all, 0)
		var stats api.LinkStats
		if err := json.Unmarshal([]byte(n.Call(200, "GET", "/v1/stats/links/deal", "")), &stats); err != nil {
			t.Fatal(err)
		}
		if got := stats.Total.Clicks + stats.Total.Invalid + stats.Total.Bots; got != 10 || len(stats.MissingNodes) > 0 {
			t.Errorf("node %s: stats have %d clicks and lack the nodes %q, want 10 and none", n.ID, got, stats.MissingNodes)
		}
	}
	postBack(b, ids[0], "txid=1&payout=10")
	waitRevenue(b, "", "sub1", "", "c:10")
	a.WaitFor("the status of the single copy", func() bool {
		return strings.Contains(turnout.Run(t, append([]string{"status"}, a.Flags()...)...).Out, "the click data of c has only one copy: node c does not respond")
	})

	// Nothing is counted twice when the node returns.
	c = turnout.StartIn(t, c.Dir, "--cluster", c.Cluster)
	clickFrom(c, 1)
	waitProtected(a, "a", "b", "c")
	for _, n := range []*inprocess.Node{a, b, c} {
		waitClicks(n, "a:2 b:3 c:6", 0)
	}

	stopWithCompleteCopy(c)
	a.Call(204, "DELETE", "/v1/cluster/nodes/c", "")
	waitProtected(a, "a", "b", "c")
	for i, n := range []*inprocess.Node{a, b} {
		waitClicks(n, "a:2 b:3 c:6", 0)
		postBack(n, ids[i+1], "txid=2&payout=10")
	}
	waitRevenue(a, "", "sub1", "", "c:30")
}

func TestReplacingEveryNodeKeepsAllClicks(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	openShop(a)
	b, r := joinNode(a, "b", "voter"), joinNode(a, "r", "replica")
	first := clickFrom(a, 1)[0]
	clickFrom(b, 2)
	clickFrom(r, 3)
	// Each node is removed right away, whether or not its copies are complete.
	remove := func(through, n *inprocess.Node) {
		through.Call(204, "DELETE", "/v1/cluster/nodes/"+n.ID, "")
		n.Stop()
		waitClicks(through, "a:1 b:2 r:3", 0)
	}
	remove(a, r)
	d := joinNode(a, "d", "voter")
	remove(d, a)
	remove(d, b)
	postBack(d, first, "txid=1&payout=10")
	waitRevenue(d, "", "sub1", "", "a:10")

	d.Stop()
	d = turnout.StartIn(t, d.Dir, "--cluster", d.Cluster)
	waitClicks(d, "a:1 b:2 r:3", 0)
}

func TestClicksWithoutACopyAreNamedAsMissing(t *testing.T) {
	t.Parallel()
	began := time.Now()
	a := turnout.Start(t, "--node-id", "a")
	openShop(a)
	lost, leaving := joinNode(a, "lost", "replica"), joinNode(a, "leaving", "replica")
	clickFrom(a, 1)
	clickFrom(lost, 2)
	clickFrom(leaving, 3)
	waitProtected(a, "a", "leaving", "lost")

	a.Call(200, "PATCH", "/v1/settings", `{"copy_clicks":false}`)
	for _, n := range []*inprocess.Node{a, lost, leaving} {
		n.WaitFor("the deletion of the copies", func() bool { return len(storedCopies(n)) == 0 })
	}
	waitStatus(t, a, "the click data of lost has only one copy: the setting copy_clicks is false")

	// A node that responds hands its data over even so.
	a.Call(204, "DELETE", "/v1/cluster/nodes/leaving", "")
	leaving.Stop()
	waitClicks(a, "a:1 leaving:3 lost:2", 0)

	lost.Stop()
	a.Call(204, "DELETE", "/v1/cluster/nodes/lost", "")
	a.WaitCluster("the loss", func(c api.Cluster) bool {
		return slices.ContainsFunc(c.ClickData.Datasets, func(d api.Dataset) bool { return d.State == api.DatasetLost })
	})
	a.Stop()
	a = turnout.StartIn(t, a.Dir, "--cluster", a.Cluster)
	r := waitClicks(a, "a:1 leaving:3", 1)
	if len(r.Gaps) != 1 || r.Gaps[0].Node != "lost" || r.Gaps[0].From.Before(began.Add(-time.Hour)) || r.Gaps[0].To.Before(began) {
		t.Errorf("gaps = %+v, want one for the lifetime of the node \"lost\"", r.Gaps)
	}
	waitStatus(t, a, "clicks of lost are missing from ")
}
