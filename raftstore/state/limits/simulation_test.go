package limits

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"turnout/raftstore/link"
	"turnout/raftstore/state/limits/leases"
)

// A simulation connects real lease managers to real accounts through a fake log, which has latency
// and may lose, delay or duplicate statements. It must run in a synctest bubble. Only one goroutine
// may start and kill nodes.
type simulation struct {
	*limitModel
	mu      sync.Mutex
	commit  time.Duration // delay until the leader, which is the first node, applies an entry
	timeout time.Duration // delay until followers apply an entry, if no other entry follows
	faults  *rand.Rand    // source of random faults; nil disables them
	nodes   []*simNode
	entries int
	run     sync.WaitGroup
}

// A simNode is a node of a simulation, which can be killed and restarted.
type simNode struct {
	sim         *simulation
	id          string
	partitioned bool
	unhealthy   bool            // clicks cannot be logged
	manager     *leases.Manager // nil while the node is down
	stop        context.CancelFunc
	used        uint64   // clicks served, across restarts
	updates     []update // committed but not yet applied on this node
}

// An update is one node's view of the state after an entry.
type update struct {
	session uint64
	view    leases.Account
}

// simLink is the number that the managers use for the only limited link. Its account has the number
// 0.
const simLink = 1

// newSimulation starts a cluster, and waits until the nodes hold their idle shares.
func newSimulation(t *testing.T, members int, limit uint64, commit time.Duration) *simulation {
	r := &simulation{limitModel: newLimitModel(), commit: commit, timeout: 75 * time.Millisecond}
	r.current.members = members
	r.accounts[0] = &account{key: link.AppendKey(nil, link.Key{Domain: "*", Slug: "x"})}
	for i := range members {
		n := &simNode{sim: r, id: string(rune('a' + i))}
		r.nodes = append(r.nodes, n)
		n.start()
	}
	t.Cleanup(func() {
		for _, n := range r.nodes {
			n.kill()
		}
		r.run.Wait()
	})
	r.setLimit(limit)
	time.Sleep(time.Second)
	return r
}

// setLimit changes the link's limit.
func (r *simulation) setLimit(limit uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now.Time = time.Now()
	r.setLinkLimit(0, limit)
	r.publish()
}

// apply commits a report, and returns the total grant for each item. The caller must hold r.mu.
func (r *simulation) apply(c Report) (granted []uint64) {
	r.entries++
	r.now.Time = time.Now()
	granted = r.deliver(c)
	r.publish()
	return granted
}

// publish passes the current state to the leader immediately. Followers receive it with the next
// entry, or after r.timeout.
func (r *simulation) publish() {
	for i, n := range r.nodes {
		if n.manager == nil || n.partitioned {
			continue
		}
		n.updates = append(n.updates, update{r.current.current[n.id], n.view()})
		if i == 0 {
			n.applyUpdates()
			continue
		}
		r.run.Go(func() {
			time.Sleep(r.timeout)
			r.mu.Lock()
			defer r.mu.Unlock()
			n.applyUpdates()
		})
	}
}

// flush applies the pending updates on all nodes.
func (r *simulation) flush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.nodes {
		n.applyUpdates()
	}
}

// setFaults enables random loss and delay of statements, or disables them if faults is nil.
func (r *simulation) setFaults(faults *rand.Rand) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults = faults
}

// injectFault returns true with a probability of 1/times if faults are enabled.
func (r *simulation) injectFault(times int) bool { return r.faults != nil && r.faults.IntN(times) == 0 }

// state returns the current state of the account.
func (r *simulation) state(t *testing.T) LimitState {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	a, err := decodeAccount(r.accounts[0].append(nil))
	if err != nil {
		t.Fatal(err)
	}
	return a.state(&r.current)
}

// entryCount returns the number of committed reports.
func (r *simulation) entryCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.entries
}

// used returns the number of clicks that all nodes have served.
func (r *simulation) used() (n uint64) {
	for _, node := range r.nodes {
		n += node.used
	}
	return n
}

// start starts n if it is down.
func (n *simNode) start() {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	if n.manager != nil {
		return
	}
	manager := leases.New()
	ctx, stop := context.WithCancel(context.Background())
	n.manager, n.stop = manager, stop
	n.sim.run.Go(func() { manager.Run(ctx, simReporter{n, manager}) })
	n.load()
}

// kill stops n without returning its leases, as in a power failure.
func (n *simNode) kill() {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	if n.manager != nil {
		n.stop()
		n.manager, n.updates = nil, nil
	}
}

// isolate partitions n from the cluster, or heals the partition.
func (n *simNode) isolate(cut bool) {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	n.partitioned = cut
	n.updates = nil
	if !cut && n.manager != nil {
		n.load()
	}
}

// setUnhealthy sets whether n's click log is failing.
func (n *simNode) setUnhealthy(unhealthy bool) {
	n.sim.mu.Lock()
	defer n.sim.mu.Unlock()
	n.unhealthy = unhealthy
}

// load passes the complete state to n, as if it had installed a snapshot.
func (n *simNode) load() {
	n.manager.Load(n.sim.current.current[n.id], []leases.Account{n.view()})
}

func (n *simNode) view() leases.Account {
	return n.sim.accounts[0].view(simLink, n.id, &n.sim.current, time.Now())
}

func (n *simNode) applyUpdates() {
	for _, x := range n.updates {
		n.manager.SetKnownSession(x.session)
		n.manager.Set(x.view)
	}
	n.updates = nil
}

// visit sends a visitor to n, and reports whether the visitor was admitted.
func (n *simNode) visit() bool {
	if n.manager == nil || !n.manager.Take(simLink, 1, 0) {
		return false
	}
	n.used++
	return true
}

// A simReporter is the [leases.Reporter] of one process in a simulation.
type simReporter struct {
	n       *simNode
	manager *leases.Manager
}

var (
	errLost      = errors.New("lost")
	errUnhealthy = errors.New("unhealthy")
)

// Healthy implements [leases.Reporter].
func (w simReporter) Healthy() error {
	w.n.sim.mu.Lock()
	defer w.n.sim.mu.Unlock()
	if w.n.unhealthy {
		return errUnhealthy
	}
	return nil
}

// Report implements [leases.Reporter].
func (w simReporter) Report(_ context.Context, s leases.Statement) ([]uint64, error) {
	s.Items = slices.Clone(s.Items)
	for i := range s.Items {
		s.Items[i].Link = 0
	}
	r := w.n.sim
	time.Sleep(r.commit / 2)
	r.flush()
	time.Sleep(r.commit / 2)
	granted, err := w.send(Report{w.n.id, s})
	if err != nil || s.Session == s.Replaces {
		return granted, err
	}
	for w.lagging() {
		time.Sleep(time.Millisecond)
	}
	return nil, nil
}

// send commits a report. If faults are enabled, it may lose the report or its reply.
func (w simReporter) send(c Report) (granted []uint64, err error) {
	r := w.n.sim
	r.mu.Lock()
	defer r.mu.Unlock()
	if w.n.partitioned || r.injectFault(5) {
		r.sent = append(r.sent, c) // The report may still be delivered later.
		return nil, errLost
	}
	granted = r.apply(c)
	if r.injectFault(5) {
		return nil, errLost
	}
	return granted, nil
}

// lagging reports whether the process has updates that it has not applied.
func (w simReporter) lagging() bool {
	w.n.sim.mu.Lock()
	defer w.n.sim.mu.Unlock()
	return w.n.manager == w.manager && len(w.n.updates) > 0
}
