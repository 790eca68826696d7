package peer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"turnout/raftstore"
)

// Members' addresses are normally updated through the leader. If so many members move at once that
// no leader can be elected, they exchange addresses directly. Each member tries the registered
// addresses, the addresses given by the operator (seedAddresses) and the addresses learned from other
// members. Raft can then reach the voters and elect a leader, which commits the new addresses.

// An introduction is the request and response body of POST /introduce. It contains the sender's
// address and the new addresses that it has learned for other members.
type introduction struct {
	Node    string            `json:"node"`
	Address string            `json:"address"`
	Moved   map[string]string `json:"moved,omitempty"` // node ID to new address
}

// An addressBook holds the current addresses of members whose registered address is out of date.
type addressBook struct {
	mu    sync.Mutex
	moved map[string]addressChange // keyed by node ID
}

type addressChange struct{ from, to string }

// resolve returns the address to dial for a member with the given registered address.
func (b *addressBook) resolve(id, registered string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if m, ok := b.moved[id]; ok && m.from == registered {
		return m.to
	}
	return registered
}

// record stores an address change. indirect means that the change was reported by a member other
// than the one that moved. Such a report does not replace an existing entry for the same registered
// address.
func (b *addressBook) record(id string, m addressChange, indirect bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if old, ok := b.moved[id]; indirect && ok && old.from == m.from {
		return
	}
	if b.moved == nil {
		b.moved = map[string]addressChange{}
	}
	b.moved[id] = m
}

// forget removes a member's entry, so that its registered address is dialed again.
func (b *addressBook) forget(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.moved, id)
}

func (n *Network) introduction() introduction {
	i := introduction{Node: n.id.node, Address: n.options.Advertise, Moved: map[string]string{}}
	n.addresses.mu.Lock()
	defer n.addresses.mu.Unlock()
	for id, m := range n.addresses.moved {
		i.Moved[id] = m.to
	}
	return i
}

// recordIntroduction adds the addresses in i to the address book. Unless a clone runs there, a wrong
// address is harmless, because every connection verifies the member's identity.
func (n *Network) recordIntroduction(i introduction) {
	record := func(id, address string, indirect bool) {
		if m, ok := n.store().Member(id); ok && id != n.id.node && raftstore.CheckAddress(address) == nil && !n.hasCloneAt(id, address) {
			n.addresses.record(id, addressChange{m.Address, address}, indirect)
		}
	}
	record(i.Node, i.Address, false)
	for id, address := range i.Moved {
		record(id, address, true)
	}
}

// introduce exchanges addresses with the other members. Every node does this while there is no
// leader, and the leader does it once per term. If no member can reach the leader, the leader
// transfers leadership, because the members would be unable to forward writes to it.
func (n *Network) introduce(ctx context.Context) error {
	term, leads := n.store().Status().Term, n.isLeader()
	if _, hasLeader := n.store().Leader(); hasLeader && (!leads || n.introducedTerm == term) {
		if m, _ := n.store().Member(n.id.node); m.Address == n.options.Advertise {
			n.reachErr.Store(nil) // the leader has reached this node at that address
		}
		return nil
	}
	reached, err := n.introduceToAll(ctx)
	switch {
	case reached:
		n.reachErr.Store(nil)
	case err != nil:
		n.reachErr.Store(&err)
	}
	if !leads {
		return nil // Status reports the problem
	}
	if err != nil && !reached {
		return errors.Join(err, n.store().Transfer(ctx, ""))
	}
	n.introducedTerm = term
	return nil
}

// introduceToAll sends an introduction to all other members concurrently. reached reports whether
// any member could connect back to this node. If a member could not connect, reachErr is that
// member's error.
func (n *Network) introduceToAll(ctx context.Context) (reached bool, reachErr error) {
	targets := n.otherMembers(false)
	if _, hasLeader := n.store().Leader(); !hasLeader {
		for _, address := range n.seedAddresses(ctx) {
			targets = append(targets, raftstore.Member{Address: address}) // an empty ID accepts any member
		}
	}
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, m := range targets {
		wg.Go(func() {
			var i introduction
			err := n.call(ctx, m, http.MethodPost, "/introduce", n.introduction(), &i)
			if err == nil {
				n.recordIntroduction(i)
			}
			mu.Lock()
			defer mu.Unlock()
			reached = reached || err == nil
			if errors.Is(err, raftstore.ErrAddress) {
				reachErr = err
			}
		})
	}
	wg.Wait()
	return reached, reachErr
}

// seedAddresses returns the addresses of other nodes that the operator has provided.
func (n *Network) seedAddresses(ctx context.Context) (seeds []string) {
	if n.options.Seed != "" {
		seeds = append(seeds, n.options.Seed)
	}
	if d := n.options.Declaration; d != nil {
		declared, _ := d.addresses(ctx) // on failure, the registered addresses are still tried
		seeds = append(seeds, declared...)
	}
	return slices.DeleteFunc(seeds, func(address string) bool { return address == n.options.Advertise })
}

// serveIntroduction records the calling member's address, provided that the member is reachable
// there and is not a clone, and responds with this node's introduction.
func (n *Network) serveIntroduction(r *http.Request) (any, error) {
	var i introduction
	if err := decodeRequest(r, &i); err != nil {
		return nil, err
	}
	if i.Node = caller(r).node; i.Node == n.id.node {
		return nil, badRequestf("node %q introduces itself to itself", i.Node)
	}
	if err := n.probeMember(i.Node, i.Address); err != nil {
		return nil, err
	}
	if err := n.checkDuplicateNode(caller(r), i.Address); err != nil {
		return nil, err
	}
	n.recordIntroduction(i)
	return n.introduction(), nil
}

// probeMember returns an error if the member with the given ID cannot be reached at address.
func (n *Network) probeMember(id, address string) error {
	if err := raftstore.CheckAddress(address); err != nil {
		return err
	}
	c, err := n.connect(kindRPC, id, address, dialTimeout)
	if err == nil {
		c.abort()
	} else if !errors.Is(err, ErrRefused) { // a refusal still proves that the member is reachable
		return unreachableError(n.id.node, address, err)
	}
	return nil
}

// ReachabilityError returns an error if other members have reported that they cannot reach this
// node, and nil otherwise.
func (n *Network) ReachabilityError() error {
	if err := n.reachErr.Load(); err != nil {
		return fmt.Errorf("the other nodes can't reach this one: %w", *err)
	}
	return nil
}
