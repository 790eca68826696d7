package raftstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Errors from membership changes. Except for [ErrMissingMember], they mean that nothing was
// changed. The wrapping error's message suggests a remedy.
var (
	// ErrBadToken is returned when a join token is unknown, expired or used up.
	ErrBadToken = errors.New("join token is not valid")
	// ErrKnownNode is returned when a node's ID or data directory belongs to another node.
	ErrKnownNode = errors.New("node is known already")
	// ErrAddress is returned when a node's address is malformed, belongs to another node, or is
	// unreachable from the other nodes.
	ErrAddress = errors.New("address cannot be used")
	// ErrLevel is returned when a node runs a version that is too old for the commands that the
	// cluster uses.
	ErrLevel = errors.New("program is too old")
	// ErrUpgrade is returned when some members run a version that does not support the operation.
	ErrUpgrade = errors.New("members must be upgraded first")
	// ErrMissingMember is returned when an operation needs members that do not respond. The message
	// states whether anything was changed.
	ErrMissingMember = errors.New("members are missing")
	// ErrNotMember is returned when a node is not in the cluster.
	ErrNotMember = errors.New("no such node in the cluster")
	// ErrLastVoter is returned when an operation would leave the cluster without a voter.
	ErrLastVoter = errors.New("no other voter")
	// ErrTooManyVoters is returned when the cluster already has the maximum of seven voters.
	ErrTooManyVoters = errors.New("too many voters")
	// ErrRotating is returned when another rotation of the cluster's CA is in progress.
	ErrRotating = errors.New("a rotation of the CA is under way")
)

// A Role is the voting status of a member.
type Role string

// The roles of members.
const (
	Voter   Role = "voter"   // counts toward the majority and can become leader
	Replica Role = "replica" // replicates the state and serves redirects, but does not vote
)

// A Member is a node in the cluster.
type Member struct {
	ID      string
	Address string   // host:port
	Role    Role     // current role in Raft's configuration
	Wanted  Role     // role that the member should have; a future voter joins as a replica
	Key     [32]byte // SHA-256 of the node's public key (SPKI); zero if unknown
	Joined  uint64   // Raft index of the admission; 0 for the founding node
	Version string   // program version that the node announced
	Level   uint64   // command level that the node announced; 0 if none yet
}

// Members returns the members of the cluster, sorted by ID. It uses this node's latest Raft
// configuration, which may not be committed yet.
func (s *Store) Members() []Member {
	reg := s.control.Load().registry
	servers := s.servers()
	out := make([]Member, 0, len(servers))
	for _, server := range servers {
		out = append(out, reg.member(server))
	}
	slices.SortFunc(out, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Member returns the member with the given ID. It takes no lock, so it can be called for every
// connection.
//
// A node remains a member until its removal is committed, because the removal may never commit. If
// this node refused the other node's connections too early, it could miss entries that the rest of
// the cluster commits.
func (s *Store) Member(id string) (Member, bool) {
	latest := s.latestConfiguration()
	reg := s.control.Load().registry
	server, ok := latest.server(id)
	if !ok {
		server, ok = reg.configuration.server(id)
	}
	if !ok {
		return Member{}, false
	}
	return reg.member(server), true
}

// Leader returns the current leader as known to this node, which may be this node itself. It
// reports false if no leader is known.
func (s *Store) Leader() (Member, bool) {
	_, id := s.raft.LeaderWithID()
	return s.Member(string(id))
}

// ConfigurationIndex returns the Raft index of the latest committed configuration that this node
// has applied, or 0 if there is none yet. The index never decreases. [Store.Members] may already
// reflect the next configuration.
func (s *Store) ConfigurationIndex() uint64 {
	return s.control.Load().registry.configuration.index
}

// servers returns the servers of the latest configuration, whether or not it is committed. The
// result must not be modified.
func (s *Store) servers() []raft.Server {
	return s.raft.GetConfiguration().Configuration().Servers
}

// latestConfiguration returns the latest Raft configuration, whether or not it is committed. Its
// index field is not set.
func (s *Store) latestConfiguration() *configuration { return &configuration{servers: s.servers()} }

func roleOf(suffrage raft.ServerSuffrage) Role {
	if suffrage == raft.Voter {
		return Voter
	}
	return Replica
}

// MembersChanged returns a channel that is closed when the result of [Store.Members] next changes.
// The notification can take up to a second. Call MembersChanged again to wait for a further change.
func (s *Store) MembersChanged() <-chan struct{} {
	s.members.mu.Lock()
	defer s.members.mu.Unlock()
	if s.members.changed == nil {
		s.members.changed = make(chan struct{})
	}
	return s.members.changed
}

// A memberWatch detects membership changes. Raft reports a configuration only once it is committed,
// and its observers can drop events, so the watch also polls every memberPollInterval.
type memberWatch struct {
	wake chan struct{} // signaled when the members may have changed

	mu       sync.Mutex
	changed  chan struct{} // nil if there are no waiters
	servers  []raft.Server // servers and registry hold the last values seen
	registry *registry
}

const memberPollInterval = time.Second

// notify triggers an immediate check for changes. It does not block.
func (w *memberWatch) notify() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// watchMembers checks for membership changes until stop is closed.
func (s *Store) watchMembers(stop <-chan struct{}) {
	ticker := time.NewTicker(memberPollInterval)
	defer ticker.Stop()
	for {
		s.members.update(s.servers(), s.control.Load().registry)
		select {
		case <-stop:
			return
		case <-ticker.C:
		case <-s.members.wake:
		}
	}
}

func (w *memberWatch) update(servers []raft.Server, reg *registry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.registry == reg && slices.Equal(w.servers, servers) {
		return
	}
	w.servers, w.registry = servers, reg
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}

const (
	// defaultReconcileInterval is how often the leader checks for replicas to promote.
	defaultReconcileInterval = time.Second

	// maxPromotionLag is the lag, in entries, below which a node counts as caught up. Writes may
	// need a new voter's acknowledgment to reach a majority, so a small lag keeps them from waiting
	// long.
	maxPromotionLag = 250

	// promotionChecks is the number of consecutive checks that a replica must pass before it is
	// promoted. Requiring several shows that the replica keeps pace, and did not just catch up
	// during a quiet moment.
	promotionChecks = 4

	// twoVoterWarningChecks is the number of consecutive checks that must find exactly two voters
	// before a warning is logged. The delay avoids a warning while a cluster is growing to three
	// voters.
	twoVoterWarningChecks = 60
)

// reconcileMembers runs the leader's periodic membership tasks until stop is closed. The leader
// announces its own version and promotes replicas that are waiting to become voters. It makes no
// other membership changes on its own.
func (s *Store) reconcileMembers(stop <-chan struct{}) {
	p := &promoter{s: s}
	ticker := time.NewTicker(s.options.reconcileInterval)
	defer ticker.Stop()
	for {
		if s.raft.State() == raft.Leader {
			p.reconcile()
		} else {
			p.caughtUp, p.twoVoterChecks = nil, 0
		}
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
	}
}

// A promoter holds the state of reconcileMembers. Only that goroutine uses it.
type promoter struct {
	s              *Store
	caughtUp       map[string]int // consecutive successful checks, by node ID
	lastWarning    string         // used to avoid repeating a warning
	twoVoterChecks int            // consecutive checks with exactly two current or future voters
}

func (p *promoter) reconcile() {
	err := p.announceSelf()
	members := p.s.Members()
	if p.shouldWarnTwoVoters(members) {
		p.s.logger.Warn("the cluster has two voters: if either fails, writes stop; add a third")
	}
	for _, m := range members {
		if m.Role == Replica && m.Wanted == Voter {
			if promote := p.promote(m); promote != nil {
				err = errors.Join(err, fmt.Errorf("node %q is not a voter yet: %w", m.ID, promote))
			}
		}
	}
	p.warn(err)
}

// shouldWarnTwoVoters reports whether the cluster has had exactly two voters for long enough to log
// a warning. It returns true only once, until the number of voters changes.
func (p *promoter) shouldWarnTwoVoters(members []Member) bool {
	voters := 0
	for _, m := range members {
		if m.Role == Voter || m.Wanted == Voter {
			voters++
		}
	}
	if voters != 2 {
		p.twoVoterChecks = 0
		return false
	}
	p.twoVoterChecks++
	return p.twoVoterChecks == twoVoterWarningChecks
}

// warn logs err unless it repeats the previous warning. Losing leadership and closing the store are
// not logged.
func (p *promoter) warn(err error) {
	if err == nil || errors.Is(err, ErrNoLeader) || errors.Is(err, ErrClosed) {
		p.lastWarning = ""
		return
	}
	if err.Error() != p.lastWarning {
		p.lastWarning = err.Error()
		p.s.logger.Warn("reconcile members", "error", err)
	}
}

// announceSelf records the leader's key, version and level in the registry. It does nothing for a
// single node without a key.
func (p *promoter) announceSelf() error {
	s := p.s
	ctx, cancel := context.WithTimeout(s.ctx, writeTimeout)
	defer cancel()
	self, member := s.Member(s.options.NodeID)
	if !member {
		return nil
	}
	if s.options.Key == [32]byte{} && len(s.servers()) == 1 {
		return nil
	}
	_, err := s.announce(ctx, announce{id: self.ID, key: s.options.Key, version: s.options.Version, level: CommandLevel})
	return err
}

// promote makes m a voter if it has been caught up for promotionChecks consecutive checks.
func (p *promoter) promote(m Member) error {
	s := p.s
	ctx, cancel := context.WithTimeout(s.ctx, writeTimeout)
	defer cancel()
	if s.options.Progress == nil {
		return errors.New("this node cannot tell whether it has caught up")
	}
	leaderApplied := s.applied.Load()
	replicaApplied, err := s.options.Progress(ctx, m)
	if p.caughtUp == nil {
		p.caughtUp = map[string]int{}
	}
	if err != nil || replicaApplied+maxPromotionLag <= leaderApplied {
		p.caughtUp[m.ID] = 0
		return err
	}
	p.caughtUp[m.ID]++
	if p.caughtUp[m.ID] < promotionChecks {
		return nil
	}
	if err := s.options.BeforePromote(ctx, m); err != nil {
		return fmt.Errorf("prepare it: %w", err)
	}
	_, err = s.changeMembership(ctx, "promote", m.ID, func(c *configuration) (reconfiguration, error) {
		at, member := c.server(m.ID)
		switch {
		case !member || at.Suffrage == raft.Voter || s.control.Load().registry.nodes[m.ID].wanted != Voter:
			return nil, nil // The member or its target role changed in the meantime.
		case c.voters() >= MaxVoters:
			return nil, ErrTooManyVoters
		}
		return func(prev uint64) raft.IndexFuture {
			return s.raft.AddVoter(at.ID, at.Address, prev, enqueueTimeout)
		}, nil
	})
	if err == nil {
		s.logger.Info("a replica has caught up and is a voter now", "node", m.ID)
	}
	return err
}
