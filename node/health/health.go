// Package health monitors the members of the cluster and suggests remedies for unhealthy members.
package health

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/peer"
)

const (
	pollInterval = time.Second
	pollTimeout  = 2 * time.Second

	// gracePeriod is how long a member may be unreachable or without a leader before it is reported
	// as unhealthy. A restart takes less time and shouldn't trigger an alert.
	gracePeriod = 3 * time.Second
)

// Options configure a [Watcher].
type Options struct {
	NodeID    string
	Version   string // this program's version
	ClusterID string
	Store     *raftstore.Store
	Network   *peer.Network
	// Declared is true if this node was started with --peers, so that empty nodes join by themselves.
	Declared bool
	// CheckClickLog returns an error if this node can't sync its click log.
	CheckClickLog func() error
	// CurlCommand returns a shell command that calls this node's admin API, for use in hints.
	CurlCommand func(method, path, body string) string
	Logger      *slog.Logger
}

// A Watcher polls the status of every cluster member once a second and tracks how long each has
// been unhealthy.
type Watcher struct {
	options Options
	removed atomic.Pointer[string] // set to a message once this node learns that it was removed

	mu      sync.Mutex
	members map[string]*memberStatus // by node ID; guarded by mu
}

// A memberStatus holds the results of polling one member.
type memberStatus struct {
	status peer.Status // last successful response
	// lastResponse is the time of the last successful poll. It is initially the time of the first
	// poll.
	lastResponse time.Time
	// lastLeader is the last time that the member reported having a leader. It is initially the
	// time of the first poll.
	lastLeader     time.Time
	err            error         // error of the last poll
	skew           time.Duration // minimum offset of the member's clock from the local clock
	unhealthySince time.Time     // zero while the member is healthy
}

// New returns a Watcher. Call [Watcher.Run] to start polling.
func New(o Options) *Watcher {
	return &Watcher{options: o, members: map[string]*memberStatus{}}
}

// Run polls the members until ctx is done.
func (w *Watcher) Run(ctx context.Context) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		w.poll(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

// poll queries all members concurrently and discards the state of nodes that have left the cluster.
func (w *Watcher) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	members := w.options.Store.Members()
	var wg sync.WaitGroup
	for _, m := range members {
		wg.Go(func() {
			start := time.Now()
			status, err := w.options.Network.Status(ctx, m)
			w.record(m, status, err, start)
		})
	}
	wg.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	for id := range w.members {
		if !slices.ContainsFunc(members, func(m raftstore.Member) bool { return m.ID == id }) {
			delete(w.members, id)
		}
	}
}

// record stores the result of a poll of m that began at start.
func (w *Watcher) record(m raftstore.Member, status peer.Status, err error, start time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.members[m.ID]
	if s == nil {
		s = newMemberStatus(start)
		w.members[m.ID] = s
	}
	now := time.Now()
	s.err = err
	if err == nil {
		s.status = status
		s.lastResponse = now
		s.skew = minSkew(status.Time, start, now)
		if status.Raft.Leader != "" {
			s.lastLeader = now
		}
	}
	switch {
	case s.healthy(now):
		s.unhealthySince = time.Time{}
	case s.unhealthySince.IsZero() && err != nil:
		s.unhealthySince = s.lastResponse
	case s.unhealthySince.IsZero():
		s.unhealthySince = now
	}
	if errors.Is(err, peer.ErrRemoved) {
		w.markRemoved(err)
	}
}

// minSkew returns the minimum offset between a remote clock and the local clock. at is a reading of
// the remote clock that was taken at some point between the local times from and to.
func minSkew(at, from, to time.Time) time.Duration {
	switch {
	case at.Before(from):
		return at.Sub(from)
	case at.After(to):
		return at.Sub(to)
	}
	return 0
}

func newMemberStatus(start time.Time) *memberStatus {
	return &memberStatus{lastResponse: start, lastLeader: start}
}

// healthy reports whether the member is considered healthy. A member that is unreachable or has no
// leader remains healthy for gracePeriod, and a member that hasn't been polled yet is assumed to be
// healthy.
func (s *memberStatus) healthy(now time.Time) bool {
	return !s.unreachable(now) && !s.leaderless(now) && (s.status.Healthy || s.neverResponded() && s.err == nil)
}

// unreachable reports whether the last poll failed and the member hasn't responded for gracePeriod.
// Requiring a failed poll avoids blaming the member when this node itself was paused.
func (s *memberStatus) unreachable(now time.Time) bool {
	return s.err != nil && now.Sub(s.lastResponse) >= gracePeriod
}

// leaderless reports whether the member has had no leader for gracePeriod.
func (s *memberStatus) leaderless(now time.Time) bool {
	return s.status.Raft.Leader == "" && now.Sub(s.lastLeader) >= gracePeriod
}

// neverResponded reports whether no poll of the member has succeeded yet.
func (s *memberStatus) neverResponded() bool { return s.status.Version == "" }

// A Peer is the result of polling one member.
type Peer struct {
	Status       peer.Status   // last successful response
	Unreachable  bool          // whether the last poll failed
	UnhealthyFor time.Duration // 0 while the member is healthy
	Skew         time.Duration // minimum offset of the member's clock from the local clock
}

// Peer returns what is known about a member. The result is zero if the member has not been polled.
func (w *Watcher) Peer(id string) (p Peer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.members[id]; s != nil {
		p = (Peer{Status: s.status, Unreachable: s.err != nil, Skew: s.skew})
		if !s.unhealthySince.IsZero() {
			p.UnhealthyFor = time.Since(s.unhealthySince)
		}
	}
	return p
}

// Cluster returns the leader and the health of the members, as this node sees them.
func (w *Watcher) Cluster() api.Cluster {
	local := w.options.Store.Status()
	c := api.Cluster{ID: w.options.ClusterID, Leader: local.Leader, Term: local.Term}
	if w.removed.Load() != nil {
		c.Leader = "" // a removed node has no leader
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	c.Nodes = w.describeAll(w.options.Store.Members(), local)
	return c
}

// describeAll returns the API representation of the members. local is this node's current status.
// The caller must hold w.mu.
//
// The other members' lag is measured against the commit indexes from the last poll. Measured
// against the current index, even an up-to-date member would appear to be a second behind.
func (w *Watcher) describeAll(members []raftstore.Member, local raftstore.Status) (nodes []api.Node) {
	var maxCommit uint64
	for _, s := range w.members {
		maxCommit = max(maxCommit, indexToReach(s.status.Raft))
	}
	for _, m := range members {
		s := w.members[m.ID]
		if s == nil {
			s = newMemberStatus(time.Now())
		}
		if m.ID != w.options.NodeID {
			nodes = append(nodes, w.describe(m, s, maxCommit))
			continue
		}
		self := *s
		self.status.Raft = local
		self.status.Version = w.options.Version
		self.lastResponse = time.Now()
		nodes = append(nodes, w.describe(m, &self, max(maxCommit, indexToReach(local))))
	}
	// A former leader may still claim the role: its last response is old, or its disk has failed.
	for i, n := range nodes {
		if n.State == "leader" && n.ID != local.Leader && (local.Leader != "" || n.ID == w.options.NodeID && len(nodes) > 1) {
			nodes[i].State = "unknown"
		}
	}
	return nodes
}

// indexToReach returns the applied index of a member that has everything that r knows to be committed.
// After an election, the commit index is higher than that until the next write.
func indexToReach(r raftstore.Status) uint64 {
	if r.CaughtUp {
		return r.AppliedIndex
	}
	return r.CommitIndex
}

// describe returns the API representation of a member. Its lag is measured against maxCommit, the
// highest commit index of any member.
func (w *Watcher) describe(m raftstore.Member, s *memberStatus, maxCommit uint64) api.Node {
	r := s.status.Raft
	n := api.Node{
		ID:                m.ID,
		Address:           m.Address,
		Role:              string(m.Role),
		State:             r.State,
		AppliedIndex:      r.AppliedIndex,
		Lag:               maxCommit - min(maxCommit, r.AppliedIndex),
		LastContactMillis: r.LastContactMillis,
		Version:           cmp.Or(s.status.Version, m.Version), // the member record may predate an upgrade
		Healthy:           s.healthy(time.Now()),
	}
	if s.unreachable(time.Now()) {
		n.State, n.LastContactMillis = "unreachable", time.Since(s.lastResponse).Milliseconds()
	} else if r.State == "" { // no response yet
		n.State, n.Lag = "unknown", 0
	}
	n.Hint = w.hint(m, s)
	if m.ID == w.options.NodeID && n.Healthy {
		if err := w.options.CheckClickLog(); err != nil {
			n.Healthy, n.Hint = false, "clicks are not synced: "+err.Error()
		}
	}
	if since := s.unhealthySince; !n.Healthy && !since.IsZero() {
		n.UnhealthySince = &since
	}
	return n
}
