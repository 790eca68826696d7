package alerts

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
	"turnout/node/alerts/webhook"
	"turnout/node/health"
	"turnout/raftstore/link"
)

// A fakeCluster runs the monitors of several nodes in a synctest bubble.
type fakeCluster struct {
	t   *testing.T
	dir string

	mu       sync.Mutex // guards the following fields
	members  []string
	leader   string
	isolated string // a node that reaches no other
	starting string // a node that has not yet found itself healthy
	running  map[string]*fakeNode
	problems map[[2]string][]api.Alert // by node, or "" for all nodes, and by condition
	settings link.Alerts
	postErr  error
	attempts int
	posts    []string
}

type fakeNode struct {
	*Monitor
	c        *fakeCluster
	id       string
	registry *prometheus.Registry
	stop     func()
}

// inCluster runs test with the nodes a, b and c, of which b is the leader.
func inCluster(t *testing.T, test func(*testing.T, *fakeCluster)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{
			t: t, dir: dir, members: []string{"a", "b", "c"}, leader: "b", running: map[string]*fakeNode{},
			problems: map[[2]string][]api.Alert{}, settings: link.Alerts{Webhook: "https://hooks.example/secret"},
		}
		c.start("a", "b", "c")
		defer c.stop("a", "b", "c")
		c.wantPosts(time.Minute)
		test(t, c)
	})
}

func (c *fakeCluster) with(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *fakeCluster) start(ids ...string) {
	for _, id := range ids {
		n := &fakeNode{c: c, id: id, registry: prometheus.NewRegistry()}
		probes := map[string]Probe{}
		for _, kind := range Conditions {
			if kind.check == nil && kind.observe == nil {
				probes[kind.Name] = func() (list []api.Alert) {
					c.with(func() {
						list = slices.Concat(c.problems[[2]string{id, kind.Name}], c.problems[[2]string{"", kind.Name}])
					})
					return list
				}
			}
		}
		var err error
		n.Monitor, err = New(Options{
			NodeID: id, Health: n, CheckClickLog: func() error { return nil }, Metrics: n.registry, Probes: probes,
			CPUTime: func() time.Duration { return time.Duration(time.Now().UnixNano() / 2) }, Cores: 4,
			Settings: func() (s link.Alerts) {
				c.with(func() { s = c.settings })
				return s
			},
			Decrypt: func(secret string) (string, error) { return secret, nil },
			Post:    c.post, Call: n.call, JournalFile: filepath.Join(c.dir, id), Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			c.t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(c.t.Context())
		var done sync.WaitGroup
		n.stop = func() { cancel(); done.Wait() }
		c.with(func() { c.running[id] = n })
		done.Go(func() { n.Run(ctx) })
		advanceClock(700 * time.Millisecond) // The nodes' rounds don't coincide.
	}
}

func (c *fakeCluster) stop(ids ...string) {
	for _, id := range ids {
		var n *fakeNode
		c.with(func() { n = c.running[id]; delete(c.running, id) })
		if n != nil {
			n.stop()
		}
	}
}

func (c *fakeCluster) elect(leader string) { c.with(func() { c.leader = leader }) }

// set makes a condition's probe report the subjects on one node, or on all nodes if node is "".
func (c *fakeCluster) set(node, name string, subjects ...string) {
	var list []api.Alert
	for _, subject := range subjects {
		list = append(list, api.Alert{Subject: subject, Message: subject + " fails"})
	}
	c.with(func() { c.problems[[2]string{node, name}] = list })
}

func (c *fakeCluster) post(_ context.Context, _, _ string, m *webhook.Message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.attempts++
	if c.postErr != nil {
		return c.postErr
	}
	for _, e := range m.Alerts {
		c.posts = append(c.posts, strings.Join(strings.Fields(m.Sender+": "+e.Status+" "+e.Name+" "+e.Node+" "+e.Subject), " "))
	}
	return nil
}

// wantPosts lets the given time pass, and checks what was posted since the previous call.
func (c *fakeCluster) wantPosts(wait time.Duration, want ...string) {
	c.t.Helper()
	advanceClock(wait)
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	if diff := cmp.Diff(want, c.posts); diff != "" {
		c.t.Errorf("posts (-want +got):\n%s", diff)
	}
	c.posts = nil
}

// alerts returns the name, node and subject of the alerts that a node lists.
func (c *fakeCluster) alerts(node string) (list []string) {
	for _, a := range c.running[node].List(c.t.Context()).Alerts {
		text := strings.Join(strings.Fields(a.Name+" "+a.Node+" "+a.Subject), " ")
		if !a.Fails() {
			text = "(" + text + ")"
		}
		list = append(list, text)
	}
	return list
}

func (c *fakeCluster) wantAlerts(node string, want ...string) {
	c.t.Helper()
	if diff := cmp.Diff(want, c.alerts(node)); diff != "" {
		c.t.Errorf("alerts of node %s (-want +got):\n%s", node, diff)
	}
}

// reach returns another node if n can reach it. The caller must hold n.c.mu.
func (n *fakeNode) reach(id string) *fakeNode {
	if id == n.id {
		return n
	}
	if n.c.isolated == id || n.c.isolated == n.id {
		return nil
	}
	return n.c.running[id]
}

func (n *fakeNode) Cluster() (view api.Cluster) {
	n.c.with(func() {
		if n.reach(n.c.leader) != nil {
			view.Leader = n.c.leader
		}
		for _, id := range n.c.members {
			node := api.Node{ID: id, Role: "voter", Healthy: id != n.id || id != n.c.starting}
			if n.reach(id) == nil {
				node.Healthy, node.State = false, "unreachable"
			}
			view.Nodes = append(view.Nodes, node)
		}
	})
	return view
}

func (n *fakeNode) Peer(string) health.Peer { return health.Peer{} }

func (n *fakeNode) Removed() error { return nil }

func (n *fakeNode) call(_ context.Context, id string, body []byte) (*http.Response, error) {
	var other *fakeNode
	n.c.with(func() { other = n.reach(id) })
	if other == nil {
		return nil, errors.New("unreachable")
	}
	w := httptest.NewRecorder()
	other.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(body)))
	return w.Result(), nil
}

// advanceClock moves the fake clock of the synctest bubble forward. No real time passes.
func advanceClock(d time.Duration) { time.Sleep(d) }
