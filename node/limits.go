package node

import (
	"context"
	"errors"
	"time"
)

const (
	// leasePatience is how long a node that has just started waits for leases before it is ready
	// all the same. It needs a leader to get them, and visitors can be answered without one.
	leasePatience = 2 * time.Second

	// returnPatience is how long a stopping node tries to return its leases.
	returnPatience = 2 * time.Second
)

// checkLeases returns an error while this node has just started and holds no leases yet. It would
// answer that limited links are used up.
func (n *Node) checkLeases() error {
	if time.Since(n.opened) < leasePatience && n.store.Leases().Starting() {
		return errors.New("limits: this node hasn't leased clicks for limited links yet")
	}
	return nil
}

// returnLeases gives back the clicks of limited links that were leased to this node and not used.
func (n *Node) returnLeases(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, returnPatience)
	defer cancel()
	if err := n.store.Leases().Return(ctx); err != nil {
		n.logger.Warn("clicks of limited links that were leased to this node are forfeited", "error", err)
	}
	return nil
}
