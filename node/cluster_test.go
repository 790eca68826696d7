package node_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"turnout/api"
	"turnout/node/command"
	"turnout/scripts/freeport"
	"turnout/scripts/testnode/inprocess"
	"turnout/scripts/testsize"
)

// turnout runs commands and nodes in this process.
var turnout = inprocess.Program(command.Run)

func TestMain(m *testing.M) {
	// Commands must use the token in the data directory. Tests that run in parallel cannot call
	// t.Setenv to ensure that.
	os.Unsetenv("TURNOUT_TOKEN")
	testsize.RaiseParallelism()
	m.Run()
}

// Exit statuses of the program.
const (
	exitOK      = 0
	exitFailure = 1
	exitUsage   = 2
)

// gatedProxy starts a TCP proxy that forwards nothing until release is closed. It closes asked when
// the first connection arrives.
func gatedProxy(t *testing.T, to string) (addr string, asked <-chan struct{}, release chan struct{}) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	came := make(chan struct{})
	release = make(chan struct{})
	go func() {
		for first := true; ; first = false {
			in, err := ln.Accept()
			if err != nil {
				return
			}
			if first {
				close(came)
			}
			<-release
			out, err := net.Dial("tcp", to)
			if err != nil {
				in.Close()
				continue
			}
			go func() { _, _ = io.Copy(out, in); out.Close() }() // either side may close first
			go func() { _, _ = io.Copy(in, out); in.Close() }()
		}
	}()
	return ln.Addr().String(), came, release
}

// A member that has lost its store refuses to start.
func TestLostStore(t *testing.T) {
	n := turnout.Start(t, "--node-id", "a")
	n.Stop()
	if err := os.RemoveAll(filepath.Join(n.Dir, "store")); err != nil {
		t.Fatal(err)
	}
	turnout.FailedStart(t, n.Dir).Want(t, exitFailure, "the store of node \"a\" is gone", "DELETE /v1/cluster/nodes/a")
}

// A node that is waiting to join is live but not ready, and shuts down cleanly.
func TestWaitingToJoin(t *testing.T) {
	a := turnout.Start(t, "--node-id", "a")
	token, gone := a.JoinToken(1), a.Cluster
	a.Stop()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	visitors := freeport.Address()
	ended := make(chan inprocess.Result, 1)
	go func() {
		var out, errOut bytes.Buffer
		status := command.Run(ctx, "test", []string{"serve", "--data-dir", inprocess.NewDir(t), "--listen", visitors, "--admin", "127.0.0.1:0", "--cluster", "127.0.0.1:0",
			"--node-id", "b", "--join", gone, "--join-token", token}, &out, &errOut)
		ended <- inprocess.Result{Status: status, Out: out.String(), ErrOut: errOut.String()}
	}()
	status := func(path string) int {
		answer, err := http.Get("http://" + visitors + path)
		if err != nil {
			return 0
		}
		answer.Body.Close()
		return answer.StatusCode
	}
	b := &inprocess.Node{T: t, ID: "b"}
	b.WaitFor("an answer", func() bool { return status("/_/healthz") == http.StatusOK })
	if got := status("/_/readyz"); got != http.StatusServiceUnavailable {
		t.Errorf("readyz: %d, want 503", got)
	}
	cancel()
	if r := <-ended; r.Status != exitOK {
		r.Want(t, exitOK)
	}
}

// --join also works for a node that ran alone before, as long as it has no data. A logged miss does
// not count as data.
func TestJoinLate(t *testing.T) {
	a := turnout.Start(t, "--node-id", "a")
	a.Call(http.StatusCreated, "PUT", "/v1/links/x", `{"target":"https://x.example/x"}`)
	f := turnout.Start(t, "--node-id", "f")
	if f.Redirects("x") {
		t.Fatal("node f answers a link that it cannot have")
	}
	f.Stop()
	f = turnout.StartIn(t, f.Dir, "--listen", freeport.Address(), "--admin", freeport.Address(), "--join", a.Cluster, "--join-token", a.JoinToken(1), "--role", "replica")
	f.WaitFor("the links of the cluster", func() bool { return f.Redirects("x") })
	f.WaitCluster("it is a replica", func(s api.Cluster) bool { return inprocess.Roles(s) == "a voter, f replica" })
}

// rotating reports whether c has the warning about an incomplete CA rotation.
func rotating(c api.Cluster) bool {
	return slices.ContainsFunc(c.Warnings, func(w string) bool {
		return strings.Contains(w, "rotation of the cluster's CA") && strings.Contains(w, "-X POST http://") && strings.Contains(w, "/v1/cluster/rotate-ca")
	})
}
