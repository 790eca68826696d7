//go:build slow

package command

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"turnout/api"
	"turnout/raftstore/peer"
	"turnout/scripts/testnode/inprocess"
)

// TestRecover turns the last of three nodes into a new cluster. It keeps its data, rejects an old
// member and accepts a new one.
func TestRecover(t *testing.T) {
	a := turnout.Start(t, "--node-id", "a")
	token := a.JoinToken(2)
	b := turnout.Start(t, "--node-id", "b", "--join", a.Cluster, "--join-token", token)
	c := turnout.Start(t, "--node-id", "c", "--join", a.Cluster, "--join-token", token)
	a.WaitCluster("three voters", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, b voter, c voter" })
	c.Call(http.StatusCreated, "PUT", "/v1/links/kept", `{"target":"https://x.example/kept"}`)
	c.WaitCluster("two copies of all click data", func(s api.Cluster) bool { return s.ClickData.Protected && len(s.ClickData.Datasets) == 3 })
	c.Stop()
	b.Stop()
	setStdin(t, "no\n")
	turnout.Run(t, "recover", "--data-dir", c.Dir).Want(t, exitFailure, "a  "+a.Cluster+"  voter\n    careful: something answers at that address; if it is node a,")
	a.Stop()

	setStdin(t, "b\n")
	turnout.Run(t, "recover", "--data-dir", c.Dir).Want(t, exitFailure, `"b" is not "c": nothing was changed`, "a  127.0.0.1:")
	setStdin(t, "c\n")
	turnout.Run(t, "recover", "--data-dir", c.Dir).Want(t, exitOK, "node c is the only voter")

	turnout.Run(t, "recover", "--data-dir", c.Dir).Want(t, exitFailure, "the only member")

	c = turnout.StartIn(t, c.Dir)
	c.WantLink("kept")
	c.Call(http.StatusCreated, "PUT", "/v1/links/after", `{"target":"https://x.example/after"}`)
	old := turnout.StartIn(t, b.Dir, "--cluster", b.Cluster)
	old.WaitCluster("it is refused", func(s api.Cluster) bool {
		return slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.ID == "c" && !n.Healthy })
	})
	c.WaitCluster("it is alone", func(s api.Cluster) bool { return inprocess.Roles(s) == "c voter" && inprocess.Healthy(s) })
	d := turnout.Start(t, "--node-id", "d", "--join", c.Cluster, "--join-token", c.JoinToken(1))
	d.WaitFor("all links", func() bool { return d.Redirects("kept") && d.Redirects("after") })

	// The click data keeps its identity, so the survivor's own doesn't count as lost.
	var datasets []api.Dataset
	d.WaitCluster("two copies of the remaining click data", func(s api.Cluster) bool {
		datasets = s.ClickData.Datasets
		return s.ClickData.Protected
	})
	seen := map[string]bool{}
	for _, v := range datasets {
		if seen[v.Node] {
			t.Errorf("node %s has a second dataset, %s", v.Node, v.ID)
		}
		seen[v.Node] = true
		if v.Node == "c" && len(v.Gaps) > 0 {
			t.Errorf("dataset %s has the gaps %v, want none", v.ID, v.Gaps)
		}
	}
}

// If recovery cannot save the old files, as on a full disk, the node remains a member of its
// cluster, whose other nodes may still return.
func TestRecoverThatFails(t *testing.T) {
	a := turnout.Start(t, "--node-id", "a")
	b := turnout.Start(t, "--node-id", "b", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	b.WaitFor("its cluster", b.Ready)
	a.Stop()
	b.Stop()
	cluster := func() string {
		id, err := peer.Open(filepath.Join(b.Dir, "cluster"))
		if err != nil {
			t.Fatal(err)
		}
		return id.ClusterID()
	}
	before, fault := cluster(), filepath.Join(b.Dir, "store", "raft", "fault")
	if err := os.Symlink("nowhere", fault); err != nil {
		t.Fatal(err)
	}
	setStdin(t, "b\n")
	turnout.Run(t, "recover", "--data-dir", b.Dir).Want(t, exitFailure, "keep files")
	if after := cluster(); after != before {
		t.Errorf("it was of cluster %s and is of %s", before, after)
	}
	if err := os.Remove(fault); err != nil {
		t.Fatal(err)
	}
	setStdin(t, "b\n")
	turnout.Run(t, "recover", "--data-dir", b.Dir).Want(t, exitOK, "node b is the only voter")
	if after := cluster(); after == before {
		t.Error("it is recovered, and of the cluster that it was of")
	}
}

// The only voter is lost, along with the copy of r's clicks. Node r has the copy of the voter's.
func TestSurvivorRejoinsWithItsClickData(t *testing.T) {
	join := func(member *inprocess.Node, dir, id string) *inprocess.Node {
		n := turnout.StartIn(t, dir, "--node-id", id, "--role", "replica", "--join", member.Cluster, "--join-token", member.JoinToken(1))
		n.WaitFor("readiness", n.Ready)
		return n
	}
	waitCopies := func(n *inprocess.Node, count int) {
		n.WaitCluster("two copies of all click data", func(c api.Cluster) bool {
			copied := slices.DeleteFunc(c.ClickData.Datasets, func(d api.Dataset) bool { return d.State != api.DatasetCopied })
			return len(copied) == count
		})
	}
	a := turnout.Start(t, "--node-id", "a")
	a.Call(http.StatusCreated, "PUT", "/v1/links/kept", `{"target":"https://x.example/kept"}`)
	a.WantLink("kept")
	r := join(a, inprocess.NewDir(t), "r")
	waitCopies(r, 2)
	s := join(a, inprocess.NewDir(t), "s")
	waitCopies(s, 3)
	a.Stop()
	r.WantLink("kept")
	r.WantLink("kept")
	r.Stop()
	s.Stop()

	setStdin(t, "s\n")
	turnout.Run(t, "recover", "--data-dir", s.Dir).Want(t, exitOK, "--rejoin")
	turnout.Run(t, "recover", "--rejoin", "--data-dir", s.Dir).Want(t, exitFailure, "the only member")
	setStdin(t, "s\n")
	turnout.Run(t, "recover", "--rejoin", "--data-dir", r.Dir).Want(t, exitFailure, "nothing was changed")
	setStdin(t, "r\n")
	turnout.Run(t, "recover", "--rejoin", "--data-dir", r.Dir).Want(t, exitOK, "done")

	s = turnout.StartIn(t, s.Dir)
	join(s, r.Dir, "r2")
	waitCopies(s, 4)
	s.WaitFor("all three visits", func() bool {
		var stats api.LinkStats
		if err := json.Unmarshal([]byte(s.Call(http.StatusOK, "GET", "/v1/stats/links/kept", "")), &stats); err != nil {
			t.Fatal(err)
		}
		return stats.Total.Clicks+stats.Total.Invalid+stats.Total.Bots == 3
	})
}
