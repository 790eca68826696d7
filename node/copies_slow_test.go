//go:build slow

package node_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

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
