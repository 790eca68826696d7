package command

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"turnout/clicklog/click"
	"turnout/scripts/freeport"
)

// startNode runs a node until the test ends and returns the flags with which the
// other commands find it.
func startNode(t *testing.T) []string {
	t.Helper()
	return startNodeIn(t, filepath.Join(t.TempDir(), "data")).flags()
}

// A realNode is a node that runs in this process.
type realNode struct {
	t    *testing.T
	dir  string
	stop func() // in order; may be called again

	Node, Listen, Admin, Cluster string // of its ready line
}

// flags are those with which other commands find the node.
func (n *realNode) flags() []string { return []string{"--admin", n.Admin, "--data-dir", n.dir} }

// startNodeIn runs a node on a data directory, at most until the test ends.
func startNodeIn(t *testing.T, dir string, more ...string) *realNode {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	r, w := io.Pipe()
	ended := make(chan int, 1)
	args := append([]string{"serve", "--data-dir", dir, "--listen", freeport.Address(), "--admin", freeport.Address(), "--cluster", freeport.Address(),
		"--log-format", "json", "--drain-delay", "0s", "--ring-dir", t.TempDir()}, more...)
	go func() {
		ended <- Run(ctx, "test", args, io.Discard, w)
		w.Close()
	}()
	ready := make(chan *realNode, 16) // more than once if it starts anew
	var log bytes.Buffer
	read := make(chan struct{})
	go func() {
		defer close(read)
		defer close(ready)
		lines := json.NewDecoder(io.TeeReader(r, &log))
		for {
			var line map[string]any
			if lines.Decode(&line) != nil {
				_, _ = io.Copy(io.Discard, io.TeeReader(r, &log)) // the node must not wait for a reader
				return
			}
			if line["msg"] == "ready" {
				text := func(key string) string { s, _ := line[key].(string); return s }
				ready <- &realNode{Node: text("node"), Listen: text("listen"), Admin: text("admin"), Cluster: text("cluster")}
			}
		}
	}()
	stop := sync.OnceFunc(func() {
		cancel()
		status := <-ended
		<-read
		if status != exitOK {
			t.Errorf("serve ended with %d:\n%s", status, log.String())
		}
	})
	t.Cleanup(stop)
	n, ok := <-ready
	if !ok {
		t.Fatalf("the node did not start:\n%s", log.String())
	}
	n.t, n.dir, n.stop = t, dir, stop
	return n
}

// result is what a command line came to.
type result struct {
	status      int
	out, errOut string
}

// command runs one command line.
func command(t *testing.T, args ...string) result {
	t.Helper()
	var out, errOut bytes.Buffer
	status := Run(t.Context(), "test", args, &out, &errOut)
	return result{status, out.String(), errOut.String()}
}

// want fails the test unless the command ended with a status and printed all of the
// given texts, to whichever stream.
func (r result) want(t *testing.T, status int, texts ...string) result {
	t.Helper()
	if r.status != status {
		t.Errorf("exit status %d, want %d", r.status, status)
	}
	for _, text := range texts {
		if !strings.Contains(r.out+r.errOut, text) {
			t.Errorf("does not say %q", text)
		}
	}
	if t.Failed() {
		t.Fatalf("standard output:\n%s\nstandard error:\n%s", r.out, r.errOut)
	}
	return r
}

// stdin makes a text the standard input of the commands of a test.
func stdin(t *testing.T, text string) {
	t.Helper()
	f, err := os.Open(file(t, text))
	if err != nil {
		t.Fatal(err)
	}
	before := os.Stdin
	os.Stdin = f
	t.Cleanup(func() {
		os.Stdin = before
		f.Close()
	})
}

// files writes files below a new directory and returns it.
func files(t *testing.T, text map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, b := range text {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(b), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestFilesOfARealNode(t *testing.T) {
	t.Setenv("TURNOUT_TOKEN", "") // that of the data directory
	node := startNode(t)
	on := func(args ...string) result { t.Helper(); return command(t, append(args, node...)...) }
	dir := files(t, map[string]string{
		"links.ndjson": `{"slug":"go/a","target":"https://x.example/a"}
{"slug":"go/b","target":"nonsense"}
{"slug":"other","target":"https://x.example/other","tags":["x"]}
`,
	})
	in := func(name string) string { return filepath.Join(dir, name) }

	// A merge, bad line and all.
	on("import", "--format", "ndjson", "--strict", in("links.ndjson")).
		want(t, exitFailure, in("links.ndjson")+":2: go/b: ", "lines rejected: 1; nothing was changed")
	on("import", "--format", "ndjson", "--dry-run", in("links.ndjson")).want(t, exitFailure, "nothing was changed; it would be: 2 created")
	on("import", "--format", "ndjson", in("links.ndjson")).want(t, exitFailure, ":2: go/b: ", "2 created", "lines rejected: 1")

	// What is wrong with all of a long file is heard before it was sent.
	long := file(t, "\x1f\x8b"+strings.Repeat("x", 8<<20))
	on("import", "--format", "ndjson", long).want(t, exitFailure, "compressed with gzip")
	on("import", "--format", "ndjson", "--status", "999", long).want(t, exitUsage, `turnout: --status "999": want 301`)

	// What comes out goes in, and formats that cannot hold it say so.
	on("export", "--format", "csv", "-o", in("out.csv")).want(t, exitOK)
	on("import", "--format", "csv", in("out.csv")).want(t, exitOK, "0 created, 0 updated, 2 unchanged, 0 deleted")
	on("export", "--format", "haproxy-map", "-o", in("out.map")).want(t, exitFailure, "other: it has tags", "--skip")
	on("export", "--format", "haproxy-map", "--skip").want(t, exitOK, "/go/a https://x.example/a\n", "left out, as the format cannot hold them: 1")
	on("export", "--format", "haproxy-map", "--drop-labels").want(t, exitOK, "/other https://x.example/other\n")
	on("export", "--format", "csv", "--skip").want(t, exitUsage, "--skip: has no effect with format csv")
}

// A node that has just joined is not ready before it signs: nobody could report a
// conversion of its first clicks.
func TestReadyNodeSignsClickIDs(t *testing.T) {
	t.Setenv("TURNOUT_TOKEN", "")
	a := startNodeIn(t, newDir(t), "--node-id", "a")
	a.call(http.StatusCreated, "PUT", "/v1/links/id", `{"target":"https://x.example/{click_id}"}`)
	r := startNodeIn(t, newDir(t), "--node-id", "r", "--join", a.Cluster, "--join-token", a.joinToken(1), "--role", "replica")
	visitor := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	visit := func(path string) (status int, location string) {
		answer, err := visitor.Get("http://" + r.Listen + path)
		if err != nil {
			return 0, ""
		}
		answer.Body.Close()
		return answer.StatusCode, answer.Header.Get("Location")
	}
	for deadline := time.Now().Add(time.Minute); ; {
		if status, _ := visit("/_/readyz"); status == http.StatusOK {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the node is not ready within a minute")
		}
	}
	_, location := visit("/id")
	if id, err := click.ParseID([]byte(strings.TrimPrefix(location, "https://x.example/"))); !id.Signed {
		t.Errorf("the first click goes to %q: %+v, %v", location, id, err)
	}
}

func file(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
