//go:build slow

package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"turnout/api"
	"turnout/node/datadir"
	"turnout/raftstore/peer"
	"turnout/scripts/testnode/inprocess"
)

// No acknowledged write is lost during a join, even one at the last moment: either the join fails
// or the write is rejected.
func TestJoinLosesNoWrite(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	token := a.JoinToken(20)
	for round := range 5 {
		f := turnout.Start(t, "--node-id", fmt.Sprintf("f%d", round))
		joined := make(chan struct{})
		go func() {
			defer close(joined)
			f.Try("POST", "/v1/cluster/join", fmt.Sprintf(`{"address":%q,"token":%q,"role":"replica"}`, a.Cluster, token))
		}()
		a.WaitCluster("admission", func(c api.Cluster) bool { return strings.Contains(inprocess.Roles(c), f.ID) })
		var written []string
		for after := 0; after < 100; {
			select {
			case <-joined:
				after++
			default:
			}
			slug := fmt.Sprintf("r%d/%d", round, len(written))
			if status, _ := f.Try("PUT", "/v1/links/"+slug, `{"target":"https://x.example/`+slug+`"}`); status == http.StatusCreated {
				written = append(written, slug)
			}
		}
		for _, slug := range written {
			f.WaitFor(slug, func() bool { return f.Redirects(slug) })
		}
		f.Stop()
	}
}

// A failed join explains what to do, and leaves no state that prevents another attempt.
func TestJoinIsRefused(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	other := turnout.Start(t, "--node-id", "other")
	dir := inprocess.NewDir(t)
	join := func(args ...string) inprocess.Result {
		t.Helper()
		return turnout.FailedStart(t, dir, append([]string{"--node-id", "b"}, args...)...)
	}
	join("--join", a.Cluster).Want(t, exitUsage, "--join-token")
	join("--join", a.Cluster, "--join-token", "nonsense").Want(t, exitFailure, "tj_")
	join("--join", a.Cluster, "--join-token", other.JoinToken(1)).Want(t, exitFailure, "not part of this cluster")
	join("--join", a.Cluster, "--join-token", a.JoinToken(1), "--advertise", "192.0.2.7:8082").Want(t, exitFailure, "address cannot be used", "start that one with --advertise")
	join("--join", "127.0.0.1", "--join-token", "x").Want(t, exitUsage, "--join", "host:port")
	// The node was never admitted, so it may still change its ID.
	b := turnout.StartIn(t, dir, "--node-id", "b2", "--join", a.Cluster, "--join-token", a.JoinToken(1))
	b.WaitCluster("it is a voter", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, b2 voter" })
}

// Until a CA rotation completes, the cluster status has a warning with the command that finishes
// it.
func TestRotationCutShort(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	join := []string{"--node-id", "r", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica"}
	r := turnout.Start(t, join...)
	a.WaitCluster("a replica", func(c api.Cluster) bool { return inprocess.Roles(c) == "a voter, r replica" && !rotating(c) })
	r.Stop()

	ended := make(chan int, 1)
	go func() {
		status, _ := a.Try("POST", "/v1/cluster/rotate-ca", "")
		ended <- status
	}()
	a.WaitCluster("that a rotation is not at its end", rotating)
	r = turnout.StartIn(t, r.Dir, join...)
	if status := <-ended; status != http.StatusNoContent {
		t.Errorf("rotate: status %d, want 204", status)
	}
	for _, n := range []*inprocess.Node{a, r} {
		n.WaitCluster("that the rotation is at its end", func(c api.Cluster) bool { return len(c.Nodes) == 2 && !rotating(c) })
	}
}

// A running node can join a cluster, but only if it has no data to lose.
func TestJoinWhileRunning(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	a.Call(http.StatusCreated, "PUT", "/v1/links/x", `{"target":"https://x.example/x"}`)
	f := turnout.Start(t, "--node-id", "f")
	body := fmt.Sprintf(`{"address":%q,"token":%q,"role":"replica"}`, a.Cluster, a.JoinToken(1))

	f.Call(http.StatusCreated, "PUT", "/v1/links/own", `{"target":"https://x.example/own"}`)
	if text := f.Call(http.StatusConflict, "POST", "/v1/cluster/join", body); !strings.Contains(text, "1 links") {
		t.Errorf("the refusal does not say what would be lost: %s", text)
	}
	f.Call(http.StatusNoContent, "DELETE", "/v1/links/own", "")
	f.Call(http.StatusOK, "POST", "/v1/cluster/join", body)
	f.WaitFor("the links of the cluster", func() bool { return f.Redirects("x") })
	f.WaitCluster("it is a replica", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, f replica" })
	f.Call(http.StatusConflict, "POST", "/v1/cluster/join", body)
}

// A link written while a node waits for admission has been acknowledged, so the join must fail.
func TestJoinLosesNothing(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	f := turnout.Start(t, "--node-id", "f")
	slow, asked, release := gatedProxy(t, a.Cluster)
	body := fmt.Sprintf(`{"address":%q,"token":%q,"role":"replica"}`, slow, a.JoinToken(1))
	status := make(chan int, 1)
	go func() {
		got, _ := f.Try("POST", "/v1/cluster/join", body)
		status <- got
	}()
	<-asked
	f.Call(http.StatusCreated, "PUT", "/v1/links/own", `{"target":"https://x.example/own"}`)
	close(release)
	if got := <-status; got != http.StatusConflict {
		t.Errorf("join: %d, want 409", got)
	}
	f.WantLink("own")
	f.Stop()
	f = turnout.StartIn(t, f.Dir)
	f.WantLink("own")
}

// A removed node reports its removal and is no longer ready.
func TestRemovedNode(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	r := turnout.Start(t, "--node-id", "r", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	r.WaitCluster("it is a replica", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, r replica" })
	a.Call(http.StatusNoContent, "DELETE", "/v1/cluster/nodes/r", "")
	r.WaitCluster("it knows", func(s api.Cluster) bool {
		knows := slices.ContainsFunc(s.Warnings, func(w string) bool { return strings.Contains(w, "node r was removed") })
		if knows && s.Leader != "" {
			t.Errorf("it was removed, and says that node %s leads it", s.Leader)
		}
		return knows
	})
	for _, url := range []string{"http://" + r.Listen + "/_/readyz", "http://" + r.Admin + "/readyz"} {
		answer, err := http.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("%s: %d, want 503", url, answer.StatusCode)
		}
	}
}

// A write acknowledged during a join survives if the node dies before it has checked for such
// writes.
func TestWrittenWhileJoining(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	node := turnout.StartIn(t, dir)
	links := filepath.Join(t.TempDir(), "links.ndjson")
	if err := os.WriteFile(links, []byte(`{"slug":"a","target":"https://x.example/a"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	turnout.Run(t, append([]string{"import", "--format", "ndjson", links}, node.Flags()...)...).Want(t, exitOK, "1 created")
	node.Stop()
	staged := filepath.Join(dir, "cluster.joining")
	if _, err := peer.Create(peer.CreateOptions{Dir: staged, NodeID: node.ID}); err != nil {
		t.Fatal(err)
	}
	for range 2 { // restart twice
		node = turnout.StartIn(t, dir)
		turnout.Run(t, append([]string{"export"}, node.Flags()...)...).Want(t, exitOK, "https://x.example/a")
		node.Stop()
	}
	if had, err := datadir.Exists(staged); had || err != nil {
		t.Errorf("%s is still there, %v", staged, err)
	}
}

// After a write with wait=everywhere, every node serves the link immediately.
func TestWaitEverywhere(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	b := turnout.Start(t, "--node-id", "b", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	a.WaitCluster("a replica", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, b replica" })
	b.WaitFor("readiness", b.Ready)
	for _, slug := range []string{"x", "y", "z"} {
		a.Call(http.StatusCreated, "PUT", "/v1/links/"+slug+"?wait=everywhere", `{"target":"https://x.example/`+slug+`"}`)
		if !b.Redirects(slug) {
			t.Errorf("b does not answer %s yet", slug)
		}
	}
	a.Call(http.StatusBadRequest, "PUT", "/v1/links/x?wait=here", `{"target":"https://x.example/"}`)
	a.WaitFor("what edits take", func() bool {
		a.Call(http.StatusOK, "PUT", "/v1/links/x", `{"target":"https://x.example/"}`)
		return strings.Contains(turnout.Run(t, append([]string{"status"}, b.Flags()...)...).Out, "edits are live on all nodes after")
	})
}

// TestCluster follows a cluster through its life: nodes join, serve writes, restart and are
// removed.
func TestCluster(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	token := a.JoinToken(3)
	b := turnout.Start(t, "--node-id", "b", "--join", a.Cluster, "--join-token", token)
	c := turnout.Start(t, "--node-id", "c", "--join", b.Cluster, "--join-token", token) // joins through a follower
	r := turnout.Start(t, "--node-id", "r", "--join", a.Cluster, "--join-token", token, "--role", "replica")
	all := []*inprocess.Node{a, b, c, r}
	a.WaitCluster("three voters and a replica", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, b voter, c voter, r replica" })

	// A node has applied a write by the time it responds.
	for i, n := range all {
		n.WaitFor("readiness", n.Ready)
		slug := fmt.Sprintf("from-%d", i)
		n.Call(http.StatusCreated, "PUT", "/v1/links/"+slug, `{"target":"https://x.example/`+slug+`"}`)
		n.WantLink(slug)
		n.Call(http.StatusOK, "POST", "/v1/import?format=ndjson&mode=replace&prefix=nothing/&allow_empty=true", "")
	}
	for _, n := range all {
		n.WaitFor("all links", func() bool {
			for i := range all {
				if !n.Redirects(fmt.Sprintf("from-%d", i)) {
					return false
				}
			}
			return true
		})
		n.WaitCluster("everybody healthy", inprocess.Healthy)
	}

	// A leader transfers its leadership when it stops, and restarts with the same command line.
	a.Stop()
	b.WaitCluster("another leader", func(s api.Cluster) bool { return s.Leader == "b" || s.Leader == "c" })
	b.Call(http.StatusCreated, "PUT", "/v1/links/meanwhile", `{"target":"https://x.example/meanwhile"}`)
	a = turnout.StartIn(t, a.Dir, "--node-id", "a", "--join", b.Cluster, "--join-token", "ignored")
	a.WaitFor("what it missed", func() bool { return a.Redirects("meanwhile") })

	// The ID of a removed node cannot be reused with an empty data directory.
	c.Stop()
	b.Call(http.StatusNoContent, "DELETE", "/v1/cluster/nodes/c", "")
	token = a.JoinToken(1)
	turnout.FailedStart(t, inprocess.NewDir(t), "--node-id", "c", "--join", a.Cluster, "--join-token", token).Want(t, exitFailure, `"c"`, "--node-id")
}
