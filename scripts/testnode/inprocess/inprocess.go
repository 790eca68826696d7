// Package inprocess runs nodes and commands inside the test process. It is faster than package
// testnode, which starts a binary, and lets the race detector watch the node.
package inprocess

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"turnout/api"
	"turnout/internal/testwait"
	"turnout/node/config"
	"turnout/scripts/freeport"
)

// A Program runs one command line and returns its exit status. It is always command.Run; this
// package cannot import that function, because the tests of package command import this package.
type Program func(ctx context.Context, version string, args []string, stdout, stderr io.Writer) int

// A Result holds the exit status and the output of a command.
type Result struct {
	Status      int
	Out, ErrOut string
}

// Run runs one command line.
func (p Program) Run(t *testing.T, args ...string) Result {
	t.Helper()
	var out, errOut bytes.Buffer
	status := p(t.Context(), "test", args, &out, &errOut)
	return Result{status, out.String(), errOut.String()}
}

// Want fails the test unless the command exited with status and printed each of the texts to
// standard output or standard error.
func (r Result) Want(t *testing.T, status int, texts ...string) Result {
	t.Helper()
	if r.Status != status {
		t.Errorf("exit status %d, want %d", r.Status, status)
	}
	for _, text := range texts {
		if !strings.Contains(r.Out+r.ErrOut, text) {
			t.Errorf("does not say %q", text)
		}
	}
	if t.Failed() {
		t.Fatalf("standard output:\n%s\nstandard error:\n%s", r.Out, r.ErrOut)
	}
	return r
}

// A Node is a node that runs in this process.
type Node struct {
	T    *testing.T
	Dir  string // data directory
	Stop func() // shuts the node down gracefully; may be called more than once
	// StopAndReadLog calls Stop, and returns everything that the node has logged.
	StopAndReadLog func() string

	ID, Listen, Admin, Cluster string // from the node's "ready" log line
}

// Tuning applies to the nodes that this package starts. Allocating a ring of the default size would take
// longer than the rest of a start, and a busy machine can miss the default deadline for the last copy.
var Tuning = config.Tuning{RingBytes: 4 << 20, FinalSyncTimeout: 20 * time.Second}

// NewDir returns the path of a data directory that does not exist yet.
func NewDir(t *testing.T) string { return filepath.Join(t.TempDir(), "data") }

// Start is like [Program.StartIn], with a new data directory.
func (p Program) Start(t *testing.T, more ...string) *Node {
	t.Helper()
	return p.StartIn(t, NewDir(t), more...)
}

// StartIn starts a node on loopback ports, with additional flags, and waits until it is ready. The
// node is stopped when the test ends.
func (p Program) StartIn(t *testing.T, dir string, more ...string) *Node {
	t.Helper()
	n, err := p.TryStartIn(t, dir, more...)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TryStartIn is like [Program.StartIn], but returns an error with the node's log if it exits instead.
func (p Program) TryStartIn(t *testing.T, dir string, more ...string) (*Node, error) {
	ctx, cancel := context.WithCancel(config.WithTuning(context.Background(), Tuning))
	r, w := io.Pipe()
	ended := make(chan int, 1)
	args := append([]string{"serve", "--data-dir", dir, "--listen", freeport.Address(), "--admin", freeport.Address(), "--cluster", freeport.Address(),
		"--log-format", "json", "--drain-delay", "0s", "--ring-dir", t.TempDir()}, more...)
	go func() {
		ended <- p(ctx, "test", args, io.Discard, w)
		w.Close()
	}()
	ready := make(chan *Node, 16) // a node logs "ready" again after joining a cluster
	var log bytes.Buffer
	read := make(chan struct{})
	go func() {
		defer close(read)
		defer close(ready)
		lines := json.NewDecoder(io.TeeReader(r, &log))
		for {
			var line map[string]any
			if lines.Decode(&line) != nil {
				_, _ = io.Copy(io.Discard, io.TeeReader(r, &log)) // keep the node from blocking on its log
				return
			}
			if line["msg"] == "ready" {
				text := func(key string) string { s, _ := line[key].(string); return s }
				ready <- &Node{ID: text("node"), Listen: text("listen"), Admin: text("admin"), Cluster: text("cluster")}
			}
		}
	}()
	stop := sync.OnceFunc(func() {
		cancel()
		status := <-ended
		<-read
		if status != 0 {
			t.Errorf("serve ended with %d:\n%s", status, log.String())
		}
	})
	n, ok := <-ready
	if !ok {
		cancel()
		return nil, fmt.Errorf("the node did not start:\n%s", log.String())
	}
	t.Cleanup(stop)
	n.T, n.Dir, n.Stop = t, dir, stop
	n.StopAndReadLog = func() string {
		stop()
		return log.String()
	}
	return n, nil
}

// FailedStart runs a node that is expected to exit on its own, and returns its result.
func (p Program) FailedStart(t *testing.T, dir string, args ...string) Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(config.WithTuning(t.Context(), Tuning), time.Minute)
	defer cancel()
	var out, errOut bytes.Buffer
	status := p(ctx, "test", append([]string{"serve", "--data-dir", dir, "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--cluster", "127.0.0.1:0",
		"--drain-delay", "0s"}, args...), &out, &errOut)
	return Result{status, out.String(), errOut.String()}
}

// Flags returns the flags that point other commands at the node.
func (n *Node) Flags() []string { return []string{"--admin", n.Admin, "--data-dir", n.Dir} }

// Call calls the admin API, fails the test unless the status is want, and returns the body. It
// retries while there is no leader, because a busy machine can cause an election at any time.
func (n *Node) Call(want int, method, path, body string) string {
	n.T.Helper()
	var status int
	var text string
	n.WaitFor("a leader", func() bool {
		status, text = n.Try(method, path, body)
		return status != http.StatusServiceUnavailable || !strings.Contains(text, "urn:turnout:problem:no-leader")
	})
	if status != want {
		n.T.Fatalf("node %s: %s %s: status %d, want %d: %s", n.ID, method, path, status, want, text)
	}
	return text
}

// Try calls the admin API once. If the request fails, it returns 0 and the error's text.
func (n *Node) Try(method, path, body string) (status int, text string) {
	n.T.Helper()
	token, err := os.ReadFile(filepath.Join(n.Dir, "admin.token"))
	if err != nil {
		n.T.Fatal(err)
	}
	r, err := http.NewRequest(method, "http://"+n.Admin+path, strings.NewReader(body))
	if err != nil {
		n.T.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(b)
}

// JoinToken creates a join token for the given number of nodes.
func (n *Node) JoinToken(uses int) string {
	n.T.Helper()
	var t struct{ Token string }
	if err := json.Unmarshal([]byte(n.Call(http.StatusCreated, "POST", "/v1/cluster/join-tokens", fmt.Sprintf(`{"uses":%d}`, uses))), &t); err != nil {
		n.T.Fatal(err)
	}
	return t.Token
}

// Redirects reports whether the node redirects slug to https://x.example/slug.
func (n *Node) Redirects(slug string) bool {
	c := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := c.Get("http://" + n.Listen + "/" + slug)
	if err != nil {
		return false
	}
	answer.Body.Close()
	return answer.Header.Get("Location") == "https://x.example/"+slug
}

// WantLink fails the test unless the node redirects slug as described for [Node.Redirects].
func (n *Node) WantLink(slug string) {
	n.T.Helper()
	if !n.Redirects(slug) {
		n.T.Errorf("node %s took the write of %s and does not answer it", n.ID, slug)
	}
}

// Ready reports whether the readiness check on the visitors' port succeeds.
func (n *Node) Ready() bool {
	answer, err := http.Get("http://" + n.Listen + "/_/readyz")
	if err != nil {
		return false
	}
	answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

// WaitFor is like [testwait.True], but a failure also shows the node's view of the cluster.
func (n *Node) WaitFor(what string, condition func() bool) {
	n.T.Helper()
	met := false
	defer func() {
		if !met {
			_, text := n.Try("GET", "/v1/cluster", "")
			n.T.Logf("the cluster of node %s: %s", n.ID, text)
		}
	}()
	testwait.True(n.T, "node "+n.ID+" shows "+what, condition)
	met = true
}

// WaitCluster is like [Node.WaitFor], for a condition on the node's view of the cluster.
func (n *Node) WaitCluster(what string, condition func(api.Cluster) bool) {
	n.T.Helper()
	n.WaitFor(what, func() bool {
		var c api.Cluster
		status, text := n.Try("GET", "/v1/cluster", "")
		return status == http.StatusOK && json.Unmarshal([]byte(text), &c) == nil && condition(c)
	})
}

// Roles returns the members of c in the form "a voter, b replica".
func Roles(c api.Cluster) string {
	var out []string
	for _, n := range c.Nodes {
		out = append(out, n.ID+" "+n.Role)
	}
	return strings.Join(out, ", ")
}

// Healthy reports whether all members of c are healthy.
func Healthy(c api.Cluster) bool {
	return !slices.ContainsFunc(c.Nodes, func(n api.Node) bool { return !n.Healthy })
}
