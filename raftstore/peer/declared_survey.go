package peer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
)

// A phase is a node's progress toward membership.
type phase string

const (
	phaseEmpty    phase = "empty"
	phaseFounding phase = "founding" // it may create a cluster at any moment
	phaseJoining  phase = "joining"  // it may have been admitted to a cluster
	phaseMember   phase = "member"
)

// A peerState is the request and response body of POST /declared/state. It describes the sender.
type peerState struct {
	Phase   phase  `json:"phase"`
	Node    string `json:"node"`
	Name    string `json:"name,omitempty"`
	Key     []byte `json:"key"` // hash of the public key
	Address string `json:"address"`
	Replica bool   `json:"replica,omitempty"` // whether the node refuses to vote
	// Founders lists the addresses of the nodes that have recently called the sender while they were
	// in phaseFounding.
	Founders []string `json:"founders,omitempty"`

	// The remaining fields are set only by members.
	Cluster       string `json:"cluster,omitempty"`
	Leader        string `json:"leader,omitempty"`
	LeaderAddress string `json:"leader_address,omitempty"`
}

// A peerReply is the result of asking one address for its state.
type peerReply struct {
	peerState
	dialed string
	err    error
}

// A survey holds the states of a node's peers. It is not an atomic snapshot.
type survey struct {
	declaration *Declaration
	self        peerState
	// replies starts with the declared addresses in their order, including this node's own.
	replies    []peerReply
	declared   int // number of replies from declared addresses
	resolveErr error
}

// takeSurvey asks the declared peers for their state, and then any other nodes that are known to
// have tried to found a cluster.
func takeSurvey(ctx context.Context, d *Declaration, self peerState) *survey {
	s := &survey{declaration: d, self: self}
	var addresses []string
	addresses, s.resolveErr = d.addresses(ctx)
	s.declared = len(addresses)
	s.ask(ctx, addresses)
	founders := slices.Clone(self.Founders)
	for _, r := range s.replies {
		founders = append(founders, r.Founders...)
	}
	slices.Sort(founders)
	s.ask(ctx, slices.DeleteFunc(slices.Compact(founders), func(address string) bool {
		return slices.ContainsFunc(s.replies, func(r peerReply) bool { return r.dialed == address || r.Address == address })
	}))
	return s
}

// ask queries the addresses concurrently, and appends the replies.
func (s *survey) ask(ctx context.Context, addresses []string) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	replies := make([]peerReply, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		r := &replies[i]
		r.dialed = address
		if address == s.self.Address {
			r.peerState = s.self // behind NAT, a node may be unable to reach its own address
			continue
		}
		wg.Go(func() {
			if r.err = s.declaration.call(ctx, address, declaredStatePath, s.self, &r.peerState); r.err != nil {
				r.peerState = peerState{}
			}
		})
	}
	wg.Wait()
	s.replies = append(s.replies, replies...)
}

// addresses returns the current addresses of the declared nodes. After an error, the result may be
// partial.
func (d *Declaration) addresses(ctx context.Context) ([]string, error) {
	if !d.Discover {
		return d.Peers, nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resolve := d.Resolve
	if resolve == nil {
		resolve = lookUpAddresses
	}
	var all []string
	var errs []error
	for _, entry := range d.Peers {
		found, err := resolve(ctx, entry)
		all, errs = append(all, found...), append(errs, err)
	}
	slices.Sort(all)
	return slices.Compact(all), errors.Join(errs...)
}

// lookUpAddresses returns one host:port for each IP address of the host in address.
func lookUpAddresses(ctx context.Context, address string) ([]string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	for i, ip := range ips {
		ips[i] = net.JoinHostPort(ip, port)
	}
	return ips, err
}

func (s *survey) isSelf(r peerReply) bool { return bytes.Equal(r.Key, s.self.Key) }

// members returns the replies of the peers that belong to a cluster.
func (s *survey) members() []peerReply {
	return slices.DeleteFunc(slices.Clone(s.replies), func(r peerReply) bool { return r.Phase != phaseMember })
}

// voterReplies returns the replies from the addresses at which voters are declared.
func (s *survey) voterReplies() []peerReply {
	if s.declaration.Discover {
		return s.replies[:s.declared]
	}
	return s.replies[:s.declaration.Voters]
}

// mayVote reports whether this node may be one of the declared voters. A host name that doesn't
// respond may be this node's own, whose DNS record is not up to date yet.
func (s *survey) mayVote() bool {
	return s.declaration.Discover || slices.ContainsFunc(s.voterReplies(), func(r peerReply) bool {
		_, notIP := netip.ParseAddrPort(r.dialed)
		return s.isSelf(r) || r.err != nil && notIP != nil
	})
}

// candidates returns the distinct nodes that could be voters, sorted by key.
func (s *survey) candidates() []peerReply {
	all := slices.DeleteFunc(slices.Clone(s.voterReplies()), func(r peerReply) bool { return r.err != nil || r.Replica })
	slices.SortFunc(all, func(a, b peerReply) int { return bytes.Compare(a.Key, b.Key) })
	return slices.CompactFunc(all, func(a, b peerReply) bool { return bytes.Equal(a.Key, b.Key) })
}

// founder returns the node that should found the cluster. It must be called only if checkFounding
// returns nil. Safety doesn't depend on this choice, which only keeps nodes from obstructing each
// other.
func (s *survey) founder() peerReply { return s.candidates()[0] }

// checkFounding returns an error unless all peers are reachable and empty, and include this node
// and the declared number of voters (D1).
func (s *survey) checkFounding() error {
	var obstacles []string
	if s.resolveErr != nil {
		obstacles = append(obstacles, s.resolveErr.Error())
	}
	for i, r := range s.replies {
		sameName := func(other peerReply) bool { return r.Name != "" && other.Name == r.Name && other.Node != r.Node }
		switch {
		case r.err != nil:
			obstacles = append(obstacles, fmt.Sprintf("%s: %s", r.dialed, describeCallError(r.err)))
		case r.Phase != phaseEmpty && !s.isSelf(r):
			obstacles = append(obstacles, fmt.Sprintf("%s is in the phase %q", r.dialed, r.Phase))
		case slices.ContainsFunc(s.replies[:i], sameName):
			obstacles = append(obstacles, fmt.Sprintf("two nodes have the name %q: give each its own --node-id", r.Name))
		}
	}
	if len(obstacles) == 0 {
		if found := len(s.candidates()); found < s.declaration.Voters {
			obstacles = append(obstacles, fmt.Sprintf("--peers leads to %d of %d voters", found, s.declaration.Voters))
		} else if !slices.ContainsFunc(s.replies[:s.declared], s.isSelf) {
			obstacles = append(obstacles, "this node is not among the peers, so one of them has to found it")
		}
	}
	if len(obstacles) > 0 {
		return fmt.Errorf("no peer is known to be a member, and a new cluster is founded only when all peers are reachable and empty: %s", strings.Join(obstacles, "; "))
	}
	return nil
}

// describeCallError returns the message of err without the local port, which differs in each attempt.
func describeCallError(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Err.Error()
	}
	return err.Error()
}
