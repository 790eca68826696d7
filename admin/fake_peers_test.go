package admin_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"turnout/api"
	"turnout/raftstore"
)

// A fakeCluster is a set of servers that share one store and are connected by a fake network.
type fakeCluster struct {
	t       *testing.T
	ids     []string
	store   *fakeStore // shared by all nodes
	nodes   map[string]*testServer
	ports   map[string]*httptest.Server // each node's cluster port
	members map[string]*fakeMembers

	transport *http.Transport

	mu      sync.Mutex
	leader  map[string]string // each node's view of the leader; empty if none
	sendErr map[string]error  // error returned instead of sending a request to the node
	seen    []*http.Request   // requests between nodes
}

// newFakeCluster starts nodes with the given IDs. The first is the leader. Their root tokens are
// root-of-a and so on.
func newFakeCluster(t *testing.T, ids ...string) *fakeCluster {
	t.Helper()
	return newFakeClusterWith(t, func(*options) {}, ids...)
}

func newFakeClusterWith(t *testing.T, configure func(*options), ids ...string) *fakeCluster {
	t.Helper()
	c := &fakeCluster{
		t: t, ids: ids, nodes: map[string]*testServer{}, ports: map[string]*httptest.Server{}, members: map[string]*fakeMembers{},
		transport: &http.Transport{ExpectContinueTimeout: time.Minute, DisableCompression: true},
		leader:    map[string]string{}, sendErr: map[string]error{},
	}
	t.Cleanup(c.transport.CloseIdleConnections)
	c.store = newFakeStore(func() time.Time { return testTime })
	for _, id := range ids {
		c.leader[id] = ids[0]
		c.nodes[id] = newTestServer(t, func(o *options) {
			o.NodeID, o.AdminTokens = id, fixedAdminTokens{rootOf(id)}
			o.Postbacks = &fakePostbacks{id}
			c.join(o.Store.(*fakeNode), id)
			o.Replace, o.Forward = c.store.Replace, c.forward
			ledger := o.Ledger
			o.Ledger = func() api.Ledger {
				l := ledger()
				l.Node = id
				return l
			}
			configure(o)
		})
		c.nodes[id].store = c.store
		c.nodes[id].clicks.setNode(id)
		peer := c.nodes[id].server.Peer()
		c.ports[id] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c.mu.Lock()
			c.seen = append(c.seen, r)
			c.mu.Unlock()
			peer.ServeHTTP(w, r)
		}))
		t.Cleanup(c.ports[id].Close)
	}
	return c
}

func rootOf(id string) string { return "root-of-" + id }

// do sends a request to node. The token defaults to that node's root token.
func (c *fakeCluster) do(node string, call call) result {
	c.t.Helper()
	if call.token == "" {
		call.token = rootOf(node)
	}
	return c.nodes[node].do(call)
}

// setLeader sets node's view of the leader.
func (c *fakeCluster) setLeader(node, leader string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leader[node] = leader
}

// fail makes requests to node fail with err. A nil err makes the node reachable again.
func (c *fakeCluster) fail(node string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sendErr[node] = err
}

// calls returns the requests between nodes so far.
func (c *fakeCluster) calls() []*http.Request {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.seen)
}

// join adds n to the cluster under the given ID.
func (c *fakeCluster) join(n *fakeNode, id string) {
	n.fakeStore = c.store
	n.fakeMembers.id, n.fakeMembers.c = id, c
	c.members[id] = n.fakeMembers
}

// forward sends a request to another node, like package peer.
func (c *fakeCluster) forward(ctx context.Context, to raftstore.Member, r *http.Request) (*http.Response, error) {
	c.mu.Lock()
	err := c.sendErr[to.ID]
	c.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if r.ContentLength == 0 {
		r.Body = http.NoBody
	}
	r.URL.Scheme, r.URL.Host = "http", c.ports[to.ID].Listener.Addr().String()
	return c.transport.RoundTrip(r.WithContext(ctx))
}

// A fakeNode is one node's view of the store.
type fakeNode struct {
	*fakeStore
	*fakeBans
	*fakeKeys
	*fakeLimits
	*fakeMembers
}

// fakeMembers is one node's view of the membership. Changes are only recorded, and return err.
type fakeMembers struct {
	peerLevel uint64 // command level that Member reports; 0 for the current one

	id     string
	c      *fakeCluster // nil for a single node
	before func()       // if not nil, called before each change, without the lock

	fenced error

	mu    sync.Mutex
	calls []string
	err   error
}

func (m *fakeMembers) Fenced() error { return m.fenced }

func (m *fakeMembers) Leader() (raftstore.Member, bool) {
	if m.c == nil {
		return raftstore.Member{ID: m.id}, true
	}
	m.c.mu.Lock()
	defer m.c.mu.Unlock()
	id := m.c.leader[m.id]
	return raftstore.Member{ID: id}, id != ""
}

func (m *fakeMembers) Members() []raftstore.Member {
	if m.c == nil {
		return []raftstore.Member{{ID: m.id}}
	}
	var all []raftstore.Member
	for _, id := range m.c.ids {
		all = append(all, raftstore.Member{ID: id})
	}
	return all
}

func (m *fakeMembers) Member(id string) (raftstore.Member, bool) {
	all := m.Members()
	i := slices.IndexFunc(all, func(m raftstore.Member) bool { return m.ID == id })
	return raftstore.Member{ID: id, Role: raftstore.Voter, Level: cmp.Or(m.peerLevel, raftstore.CommandLevel)}, i >= 0
}

func (m *fakeMembers) call(format string, args ...any) error {
	if m.before != nil {
		m.before()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls = append(m.calls, fmt.Sprintf(format, args...))
	return m.err
}

func newJoinToken() (string, raftstore.JoinToken, error) {
	return "tj_a_b_c", raftstore.JoinToken{ID: "a"}, nil
}

func (m *fakeMembers) CreateJoinToken(_ context.Context, t raftstore.JoinToken) (uint64, error) {
	return 7, m.call("token %s %d %s", t.ID, t.Uses, t.ExpiresAt.Sub(testTime))
}

func (m *fakeMembers) Join(_ context.Context, j api.JoinRequest) (api.JoinResult, error) {
	return api.JoinResult{Cluster: "c", Node: "a", Role: j.Role}, m.call("join %s %s %s", j.Address, j.Token, j.Role)
}

func (m *fakeMembers) Remove(_ context.Context, id string) (uint64, error) {
	return 8, m.call("remove %s", id)
}

func (m *fakeMembers) Promote(_ context.Context, id string) (uint64, error) {
	return 8, m.call("promote %s", id)
}

func (m *fakeMembers) Demote(_ context.Context, id string) (uint64, error) {
	return 8, m.call("demote %s", id)
}

func (m *fakeMembers) Transfer(_ context.Context, to string) error { return m.call("transfer %q", to) }

func (m *fakeMembers) RotateCA(context.Context) error { return m.call("rotate") }
