package node_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"turnout/api"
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

// stopWithCompleteCopy stops n, and fails the test unless n has brought its copy up to date.
func stopWithCompleteCopy(n *inprocess.Node) {
	n.T.Helper()
	if log := n.StopAndReadLog(); !strings.Contains(log, "the copy has all clicks") {
		n.T.Fatalf("node %s stopped without a complete copy:\n%s", n.ID, log)
	}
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
