package admin_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"time"
	"turnout/admin/clicks"

	"turnout/internal/testwait"
	"turnout/raftstore"
)

// offsetsOf returns the offsets of each node's records, in the order of the response.
func offsetsOf(t *testing.T, body string) map[string][]uint64 {
	t.Helper()
	got := map[string][]uint64{}
	d := json.NewDecoder(strings.NewReader(body))
	for {
		var line struct {
			Node   string
			Offset uint64
		}
		if err := d.Decode(&line); errors.Is(err, io.EOF) {
			return got
		} else if err != nil {
			t.Fatalf("%v in %s", err, body)
		}
		got[line.Node] = append(got[line.Node], line.Offset)
	}
}

func TestClicksOfOtherNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b", "c")
	for query, want := range map[string]string{
		"":                               "map[a:[1 2 3]]",
		"?node=a":                        "map[a:[1 2 3]]",
		"?node=b&after=1":                "map[b:[2 3]]",
		"?node=b&after=3":                "map[]",
		"?node=all":                      "map[a:[1 2 3] b:[1 2 3] c:[1 2 3]]",
		"?node=all&limit=1":              "map[a:[1] b:[1] c:[1]]",
		"?node=all&after=":               "map[a:[1 2 3] b:[1 2 3] c:[1 2 3]]",
		"?node=all&after=b:2":            "map[a:[1 2 3] b:[3] c:[1 2 3]]",
		"?node=all&after=c:3,a:1,b:2":    "map[a:[2 3] b:[3]]",
		"?node=all&after=a:3,b:3,c:3":    "map[]",
		"?node=all&after=a:3,b:3&limit=": "map[c:[1 2 3]]",
	} {
		got := c.do("a", call{method: "GET", path: "/v1/clicks" + query}).want(t, 200, "")
		if offsets := fmt.Sprint(offsetsOf(t, got.body)); offsets != want || got.header.Get("Content-Type") != "application/x-ndjson" {
			t.Errorf("%s: got %s, want %s", query, offsets, want)
		}
	}
	for _, query := range []string{"node=d", "node=all&after=3", "node=all&after=d:1", "node=all&after=a:1,a:2", "node=all&after=a:", "node=all&after=a:-1", "node=all&limit=0", "node=b&after=a:1", "node=b&limit=0"} {
		c.do("a", call{method: "GET", path: "/v1/clicks?" + query}).want(t, 400, "bad-parameter")
	}
}

// An offset beyond the end of a log, as after a node has rejoined, is reported instead of silently
// skipping records.
func TestOffsetsOfAnotherLog(t *testing.T) {
	c := newFakeCluster(t, "a", "b", "c")
	for _, path := range []string{"/v1/clicks?node=b&after=4", "/v1/clicks/tail?after=4", "/v1/clicks/tail?node=b&after=4"} {
		if got := c.do("a", call{method: "GET", path: path}).want(t, 400, "bad-parameter"); !strings.Contains(got.body, "ends at 3") {
			t.Errorf("%s: %s does not say how far the log is", path, got.body)
		}
	}
	for _, node := range []string{"a", "b"} {
		got := c.do("a", call{method: "GET", path: "/v1/clicks?node=all&after=" + node + ":4"}).want(t, 200, "")
		if missing := got.header.Get("Turnout-Missing-Nodes"); missing != node {
			t.Errorf("%s is at another log's offset, and missing are %q", node, missing)
		}
	}
}

// A node that does not respond is listed as missing, and one that fails later aborts the response.
func TestClicksOfMissingNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b", "c")
	c.fail("b", fmt.Errorf("%w: connection refused", raftstore.ErrNoLeader))
	got := c.do("a", call{method: "GET", path: "/v1/clicks?node=all"}).want(t, 200, "")
	if offsets := fmt.Sprint(offsetsOf(t, got.body)); offsets != "map[a:[1 2 3] c:[1 2 3]]" || got.header.Get("Turnout-Missing-Nodes") != "b" {
		t.Errorf("got %s without %q", offsets, got.header.Get("Turnout-Missing-Nodes"))
	}
	c.do("a", call{method: "GET", path: "/v1/clicks?node=b"}).wantRetry(t, "no-answer")
	for _, fails := range []string{"a", "c"} {
		c := newFakeCluster(t, "a", "b", "c")
		log := c.nodes[fails].clicks
		log.fail = errors.New("disk on fire")
		if fails == "c" { // long enough that the response starts before the error
			log.pad(clicks.MaxLineSize - 100)
		}
		req := c.nodes["a"].request(t.Context(), call{method: "GET", path: "/v1/clicks?node=all", token: rootOf("a")})
		res, err := c.nodes["a"].client.Do(req)
		if err == nil {
			_, err = io.ReadAll(res.Body)
			res.Body.Close()
		}
		if err == nil {
			t.Errorf("%s fails: the client saw a complete answer", fails)
		}
	}
}

// tail starts a tail on node a and returns its lines and a function that closes it.
func (c *fakeCluster) tail(ctx context.Context, query string) (*bufio.Scanner, func()) {
	c.t.Helper()
	res, err := c.nodes["a"].client.Do(c.nodes["a"].request(ctx, call{method: "GET", path: "/v1/clicks/tail?" + query, token: rootOf("a")}))
	if err != nil {
		c.t.Fatal(err)
	}
	if res.StatusCode != 200 {
		c.t.Fatalf("got %s", res.Status)
	}
	return bufio.NewScanner(res.Body), func() { res.Body.Close() }
}

func TestTailOfAllNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b", "c")
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	lines, done := c.tail(ctx, "node=all&after=a:2")
	defer done()
	var got []string
	read := func(n int) {
		for range n {
			if !lines.Scan() {
				t.Fatalf("the tail ended with %v", lines.Err())
			}
			got = append(got, lines.Text())
		}
	}
	read(1)
	for _, id := range []string{"b", "c", "b", "a"} {
		c.nodes[id].clicks.add()
		read(1)
	}
	want := []string{`{"node":"a","offset":3}`, `{"node":"b","offset":4}`, `{"node":"c","offset":4}`, `{"node":"b","offset":5}`, `{"node":"a","offset":4}`}
	if !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
	leave()
	for _, id := range c.ids { // everybody hears that the client left
		testwait.True(t, "node "+id+" has counted the request", func() bool {
			return strings.Contains(metricsOf(t, c.nodes[id].server), `route="/v1/clicks/tail"`)
		})
	}
}

// A tail of several nodes ends cleanly when one of them shuts down.
func TestShutdownEndsTailsOfAllNodes(t *testing.T) {
	for _, stops := range []string{"a", "b"} {
		for _, query := range []string{"node=all&after=a:0,b:0", "node=b&after=0"} {
			c := newFakeCluster(t, "a", "b")
			lines, done := c.tail(t.Context(), query)
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			read := 0
			for read < 3 && lines.Scan() {
				read++
			}
			if err := c.nodes[stops].server.Shutdown(ctx); err != nil {
				t.Fatal(err)
			}
			for lines.Scan() {
				read++
			}
			if lines.Err() != nil || read < 3 {
				t.Errorf("%s stops, %s: got %d lines and %v", stops, query, read, lines.Err())
			}
			cancel()
			done()
		}
	}
}

// A tail of several nodes is aborted if the connection to one of them breaks.
func TestFailureCutsTailsOfAllNodes(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	lines, done := c.tail(t.Context(), "node=all&after=b:2")
	defer done()
	if !lines.Scan() {
		t.Fatal(lines.Err())
	}
	c.ports["b"].CloseClientConnections()
	for lines.Scan() {
	}
	if lines.Err() == nil {
		t.Error("the tail ended in good order")
	}
}

func TestHeadOfTails(t *testing.T) {
	c := newFakeCluster(t, "a", "b")
	for _, node := range []string{"b", "all"} {
		if got := c.do("a", call{method: "HEAD", path: "/v1/clicks/tail?node=" + node}); got.status != 200 || got.body != "" {
			t.Errorf("node=%s: got %d %q", node, got.status, got.body)
		}
	}
}
