//go:build slow

package node_test

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/raftstore"
	"turnout/scripts/freeport"
	"turnout/scripts/testnode/inprocess"
)

// declared returns the flags of the node at address in a cluster with one voter.
func declared(name, address string, peers ...string) []string {
	return []string{
		"--node-id", name, "--cluster", address, "--peers", strings.Join(peers, ","), "--voters", "1",
		"--cluster-secret", "a secret of no less than 32 bytes",
	}
}

// wantMembers waits until n knows exactly the given members and roles.
func wantMembers(n *inprocess.Node, want string) {
	n.T.Helper()
	n.WaitCluster("the members "+want, func(c api.Cluster) bool { return inprocess.Roles(c) == want })
}

func TestPeersCanBeAddedToExistingNodes(t *testing.T) {
	t.Parallel()
	a, b := turnout.Start(t, "--node-id", "a"), turnout.Start(t, "--node-id", "b")
	a.Call(http.StatusCreated, "PUT", "/v1/links/kept", `{"target":"https://x.example/kept"}`)
	a.Stop()
	b.Stop()

	// The node with a link keeps its ID and cluster, and the unused one counts as empty.
	peers := []string{a.Cluster, b.Cluster}
	a = turnout.StartIn(t, a.Dir, declared("a", a.Cluster, peers...)...)
	b = turnout.StartIn(t, b.Dir, declared("b", b.Cluster, peers...)...)
	b.WaitFor("readiness", b.Ready)
	b.WantLink("kept")
	if b.ID == "b" || !raftstore.HasName(b.ID, "b") {
		t.Errorf("the new member has the ID %q, want b with a suffix", b.ID)
	}
	wantMembers(a, "a voter, "+b.ID+" replica")

	// Join tokens still work.
	c := turnout.Start(t, "--node-id", "c", "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	wantMembers(a, "a voter, "+b.ID+" replica, c replica")

	// A restart keeps the ID. An empty node replaces the member of its name, at any address.
	b.Stop()
	c.Stop()
	b = turnout.StartIn(t, b.Dir, declared("b", b.Cluster, peers...)...)
	c = turnout.Start(t, declared("c", freeport.Address(), peers...)...)
	wantMembers(a, "a voter, "+b.ID+" replica, "+c.ID+" replica")
}

// Without --peers, an empty node can't know that it had a cluster, until the members call it.
// Their calls aren't authenticated, so they don't stop the node, and don't affect one that is in use.
func TestWipedNodeWithoutPeersIsUnreadyWhileItsClusterCalls(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	joinNode(a, "b", "replica")
	a.Stop()
	a = turnout.Start(t, "--node-id", "a", "--cluster", a.Cluster)
	a.WaitFor("the reason for being unready", func() bool {
		status, text := a.Try("GET", "/readyz", "")
		return status == http.StatusServiceUnavailable && strings.Contains(text, "expect a member of their cluster")
	})
	a.WaitFor("the alert", func() bool {
		return strings.Contains(a.Call(http.StatusOK, "GET", "/v1/alerts", ""), "expect a member")
	})
	a.Call(http.StatusCreated, "PUT", "/v1/stores/shop", `{"kind":"shopify"}`)
	a.Stop()

	// One handshake is enough to look like a member of another cluster.
	a = turnout.StartIn(t, a.Dir, "--node-id", "a", "--cluster", a.Cluster)
	raw, err := net.Dial("tcp", a.Cluster)
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	if err := tls.Client(raw, &tls.Config{ServerName: "a", NextProtos: []string{"turnout-rpc"}}).Handshake(); err == nil {
		t.Fatal("the node's certificate was accepted")
	}
	io.Copy(io.Discard, raw) // The node closes the connection after it has noted the call.
	a.WaitFor("readiness", a.Ready)
}

// A rollout replaces the next disk as soon as a node is ready, so no click data may have a single
// copy by then.
func TestSuccessorIsReadyOnceClicksHaveTwoCopies(t *testing.T) {
	t.Parallel()
	peers := []string{freeport.Address(), freeport.Address()}
	a := turnout.Start(t, "--node-id", "a", "--cluster", peers[0])
	a.Call(http.StatusCreated, "PUT", "/v1/links/deal", `{"target":"https://x.example/?cid={click_id}"}`)
	a.Stop()
	a = turnout.StartIn(t, a.Dir, declared("a", peers[0], peers...)...)
	old := turnout.Start(t, declared("b", peers[1], peers...)...)
	old.WaitFor("readiness", old.Ready)
	clickFrom(a, 1)
	clickFrom(old, 1)
	waitProtected(a, "a", old.ID)
	old.Stop()
	a.WaitFor("the advice to restart or replace the node", func() bool {
		return strings.Contains(a.Call(http.StatusOK, "GET", "/v1/cluster", ""), "start it again, or replace its machine")
	})

	b := turnout.Start(t, declared("b", peers[1], peers...)...)
	b.WaitFor("readiness", b.Ready)
	var c api.Cluster
	if err := json.Unmarshal([]byte(b.Call(http.StatusOK, "GET", "/v1/cluster", "")), &c); err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, d := range c.ClickData.Datasets {
		if d.Node != b.ID {
			got[d.Node] = d.Owner + " and " + d.Copy
		}
	}
	if diff := cmp.Diff(map[string]string{"a": "a and " + b.ID, old.ID: "a and " + b.ID}, got); diff != "" {
		t.Errorf("nodes that have the click data (-want +got):\n%s", diff)
	}
}
