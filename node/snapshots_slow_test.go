//go:build slow

package node_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"turnout/api"
	"turnout/scripts/testnode/inprocess"
)

// snapshotNode stops n and copies its data directory. It returns the restarted node and the copy.
func snapshotNode(n *inprocess.Node, flags ...string) (*inprocess.Node, string) {
	n.T.Helper()
	n.Stop()
	dir := inprocess.NewDir(n.T)
	if out, err := exec.Command("cp", "-a", n.Dir, dir).CombinedOutput(); err != nil {
		n.T.Fatalf("cp: %v: %s", err, out)
	}
	return startFrom(n, n.Dir, flags...), dir
}

// startFrom starts a node from dir at the cluster address of the stopped node n.
func startFrom(n *inprocess.Node, dir string, flags ...string) *inprocess.Node {
	n.T.Helper()
	return turnout.StartIn(n.T, dir, append([]string{"--cluster", n.Cluster}, flags...)...)
}

// reportsAlert reports whether the status of n has the named alert.
func reportsAlert(n *inprocess.Node, name string) bool {
	_, text := n.Try("GET", "/v1/cluster", "")
	return strings.Contains(text, name)
}

// waitShippedOnce waits until the file has count clicks, and checks that none has two offsets.
func waitShippedOnce(n *inprocess.Node, file string, count int) {
	n.T.Helper()
	n.WaitFor("the clicks in the sink", func() bool {
		offsets := map[string]uint64{}
		b, _ := os.ReadFile(file) // a missing file is empty
		for line := range bytes.Lines(b) {
			var r struct {
				Type, ID string
				Offset   uint64
			}
			if json.Unmarshal(line, &r) != nil || r.Type != "click" {
				continue
			}
			if old, ok := offsets[r.ID]; ok && old != r.Offset {
				n.T.Fatalf("click %s was shipped with the offsets %d and %d", r.ID, old, r.Offset)
			}
			offsets[r.ID] = r.Offset
		}
		return len(offsets) == count
	})
}

func TestRevertedNodeGetsItsClicksBack(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "clicks.ndjson")
	sink := []string{"--sink", "out=file://" + file}
	a := turnout.Start(t, "--node-id", "a")
	openShop(a)
	r := joinNode(a, "r", "replica", sink...)
	clickFrom(r, 2)
	waitProtected(r, "a", "r")
	r, snapshot := snapshotNode(r, sink...)
	forgotten := clickFrom(r, 3)
	waitShippedOnce(r, file, 5)
	r.Call(200, "POST", "/v1/sinks/out/pause", "")
	clickFrom(r, 2)
	waitProtected(a, "a", "r")
	if reportsAlert(a, "TurnoutNodeReverted") {
		t.Error("a restart was taken for a revert")
	}
	stopWithCompleteCopy(r)

	// The node serves and ships more than it has forgotten before anyone can notice.
	a.Stop()
	r = startFrom(r, snapshot, sink...)
	for range 8 {
		clickDeal(r, "sub1=new")
	}
	waitShippedOnce(r, file, 13)
	a = startFrom(a, a.Dir)
	waitClicks(a, "new:8 r:7", 0)
	a.WaitFor("the alert", func() bool { return reportsAlert(a, "TurnoutNodeReverted") })
	clickFrom(r, 1)
	waitShippedOnce(r, file, 16)
	postBack(a, forgotten[0], "txid=1&payout=10")
	waitRevenue(a, "", "sub1", "", "r:10")

	// The copy continues, and also replaces a log that is deleted.
	waitProtected(a, "a", "r")
	stopWithCompleteCopy(r)
	waitClicks(a, "new:8 r:8", 0)
	if err := os.RemoveAll(filepath.Join(r.Dir, "clicks")); err != nil {
		t.Fatal(err)
	}
	r = startFrom(r, r.Dir, sink...)
	r.WaitFor("its former log", func() bool {
		_, text := r.Try("GET", "/v1/ledger", "")
		return strings.Contains(text, `"logged":16`)
	})
	waitClicks(r, "new:8 r:8", 0)
}

func TestCloneIsRefusedByAMemberThatDoesNotLead(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	m := joinNode(a, "m", "replica")
	r := joinNode(a, "r", "replica")
	m.WaitCluster("all members", func(c api.Cluster) bool { return len(c.Nodes) == 3 })
	a.Stop()
	r, snapshot := snapshotNode(r)
	clone := turnout.StartIn(t, snapshot)
	for _, n := range []*inprocess.Node{m, clone} {
		n.WaitFor("the alert", func() bool { return reportsAlert(n, "TurnoutNodeCloned") })
	}
	clone.WaitFor("that it is refused", func() bool {
		status, text := clone.Try("GET", "/readyz", "")
		return status == 503 && strings.Contains(text, "also runs at "+r.Cluster)
	})
	r.WaitFor("readiness", r.Ready)
}

func TestFinishedDataSurvivesARevertAndIsClosedWhenIdle(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	openShop(a)
	b, r := joinNode(a, "b", "replica"), joinNode(a, "r", "replica")
	clickFrom(r, 2)
	waitProtected(a, "a", "b", "r")
	a, snapshot := snapshotNode(a)
	ids := clickFrom(r, 3)
	waitProtected(a, "a", "b", "r")
	stopWithCompleteCopy(r)
	a.Call(204, "DELETE", "/v1/cluster/nodes/r", "")
	waitProtected(a, "a", "b", "r")

	a.Stop()
	stored := filepath.Join(a.Dir, "datasets")
	if err := errors.Join(os.RemoveAll(stored), os.Rename(filepath.Join(snapshot, "datasets"), stored)); err != nil {
		t.Fatal(err)
	}
	a = startFrom(a, a.Dir)
	waitClicks(a, "r:5", 0)

	for _, n := range []*inprocess.Node{a, b} {
		n.WaitFor("no open files of the removed node", func() bool {
			files, _ := filepath.Glob("/proc/self/fd/*") // the pattern is valid
			return !slices.ContainsFunc(files, func(fd string) bool {
				path, _ := os.Readlink(fd) // the file may have been closed
				return strings.HasPrefix(path, filepath.Join(n.Dir, "datasets", "r@"))
			})
		})
	}
	b.Stop()
	postBack(a, ids[2], "txid=1&payout=10")
	waitRevenue(a, "", "sub1", "", "r:10")
}
