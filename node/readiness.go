package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"turnout/internal/durable"
	"turnout/internal/retry"
	"turnout/node/datadir"
	"turnout/raftstore"
	"turnout/raftstore/state/limits"
)

const (
	// initialSyncTimeout is how long a restarted node tries to catch up before it may report ready
	// anyway. Catching up requires a leader, but serving redirects does not.
	initialSyncTimeout = 5 * time.Second

	// voterStatusTimeout is how long such a node then waits for the voters to say whether there is a leader.
	voterStatusTimeout = 2 * time.Second

	initialSyncRetryInterval = 50 * time.Millisecond
)

// beginInitialSync determines whether the node has joined a cluster but not yet received all of its
// links. That state is recorded in a marker file, because the node may be stopped partway through
// the transfer.
func (n *Node) beginInitialSync() (err error) {
	marker := n.dir.File("arriving")
	if n.identity.Joined() && n.store.AppliedIndex() == 0 {
		err = durable.Write(marker, nil)
	}
	if err == nil {
		n.neverSynced, err = datadir.Exists(marker)
	}
	// The sole member of a cluster is always up to date. The member count alone isn't enough,
	// because a node that has just joined may also know of only one member.
	if n.neverSynced || len(n.store.Members()) != 1 {
		n.syncErr.Store(&errCatchingUp)
	}
	// A loopback address is the default for a single node, which shouldn't have to wait.
	n.awaitsStrangers.Store(n.mayHaveLostCluster() && !raftstore.IsLoopback(n.advertise))
	n.gate = newVisitorGate()
	if !n.neverSynced && !n.awaitsStrangers.Load() {
		n.gate.open()
	}
	return err
}

var errCatchingUp = errors.New("catching up with the other nodes")

// runInitialSync marks the node as synced once it has caught up with the leader, and then blocks
// until ctx is done. A node that has never had all links waits indefinitely, because it would
// return 404 for links that exist.
func (n *Node) runInitialSync(ctx context.Context) error {
	if n.neverSynced {
		n.runFirstSync(ctx)
	} else {
		n.runRestartSync(ctx)
	}
	<-ctx.Done()
	return nil
}

// runRestartSync waits until a restarted node has caught up, or until ctx is done. After
// initialSyncTimeout, the node is ready meanwhile unless the others are working without it, as they
// do while its DNS record is stale. Otherwise its existing links are the best that there are.
func (n *Node) runRestartSync(ctx context.Context) {
	for caughtUp := false; !caughtUp && ctx.Err() == nil; {
		syncCtx, cancel := context.WithTimeout(ctx, initialSyncTimeout)
		if caughtUp = n.waitFor(syncCtx, func() error { return n.catchUp(syncCtx) }); caughtUp {
			_ = n.acme.Sync(syncCtx) // the manager keeps trying, and logs a failure
		}
		cancel()
		n.signer.UpdateKey()
		if !caughtUp && n.isLeftBehind(ctx) {
			n.syncErr.Store(&errCatchingUp)
		} else {
			n.syncErr.Store(nil)
		}
	}
}

// isLeftBehind reports whether a voter responds that it has a leader other than this node. A node
// whose disk keeps it from catching up doesn't count as left behind, because waiting wouldn't help.
func (n *Node) isLeftBehind(ctx context.Context) bool {
	if own := n.store.Status(); own.Fenced != "" || own.DiskFull {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, voterStatusTimeout)
	defer cancel()
	var behind atomic.Bool
	var calls sync.WaitGroup
	for _, m := range n.store.Members() {
		if m.Role == raftstore.Voter && m.ID != n.id {
			calls.Go(func() {
				if s, err := n.network.Status(ctx, m); err == nil && s.Raft.Leader != "" && s.Raft.Leader != n.id {
					behind.Store(true)
					cancel()
				}
			})
		}
	}
	calls.Wait()
	return behind.Load()
}

// certificateSyncTimeout is how long a new node tries to get the key of the automatic certificates.
// If no member has the key, the leader replaces it after a similar time and orders new certificates.
const certificateSyncTimeout = time.Minute

// copyTimeout is how long a new node waits for click data to be copied before it reports ready
// anyway, because a copy may never succeed. The alert TurnoutClicksHaveOneCopy fires at that time.
const copyTimeout = 15 * time.Minute

// runFirstSync waits until a new node has the links, the click ID keys, the automatic certificates
// and its role, and until its predecessor's click data is safe, or until ctx is done.
func (n *Node) runFirstSync(ctx context.Context) {
	if !n.waitFor(ctx, func() error { return n.catchUp(ctx) }) || !n.waitFor(ctx, n.checkSigning) {
		return
	}
	certCtx, cancel := context.WithTimeout(ctx, certificateSyncTimeout)
	defer cancel()
	n.waitFor(certCtx, func() error { return n.acme.Sync(certCtx) })
	if ctx.Err() != nil {
		return
	}
	n.gate.open()
	if !n.waitFor(ctx, n.checkVotersComplete) {
		return
	}
	copyCtx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	if !n.waitFor(copyCtx, n.checkCopiesRestored) && ctx.Err() != nil {
		return
	}
	if err := durable.Remove(n.dir.File("arriving")); err != nil {
		n.logger.Warn("can't save that this node has all links; after a restart, it will wait for the other nodes", "error", err)
	}
	n.syncErr.Store(nil)
}

// waitFor calls check until it succeeds or ctx is done, and reports whether it succeeded. Meanwhile,
// its error is the reason why a node that is not synced isn't ready.
func (n *Node) waitFor(ctx context.Context, check func() error) bool {
	for {
		err := check()
		if err == nil {
			return true
		}
		if n.syncErr.Load() != nil {
			n.syncErr.Store(&err)
		}
		if !retry.Sleep(ctx, initialSyncRetryInterval) {
			return false
		}
	}
}

// catchUp returns an error unless this node has applied all writes that were acknowledged so far.
func (n *Node) catchUp(ctx context.Context) error {
	if n.store.Linearize(ctx) != nil {
		return errCatchingUp
	}
	return nil
}

// checkSigning returns an error unless the node signs its click IDs. An unsigned ID has no link
// number, so its click would be missing from reports and could not convert.
func (n *Node) checkSigning() error {
	if !n.signer.UpdateKey() {
		return errors.New("waiting for the keys of click IDs")
	}
	return nil
}

// checkSynced returns an error if the node may lack links that other nodes have, because it is
// still catching up or because its link database is damaged.
func (n *Node) checkSynced() error {
	if err := n.syncErr.Load(); err != nil {
		return *err
	}
	if n.store.Partial() && len(n.store.Members()) > 1 {
		return errors.New("links are missing until links.db is rebuilt, and the other nodes have them")
	}
	return nil
}

// leaseWaitTimeout is how long a starting node waits for its leases (its share of each link's click
// limit) before it reports ready anyway. Leasing requires a leader, but serving redirects does not.
const leaseWaitTimeout = 2 * time.Second

// checkLeases returns an error while a starting node is waiting for its first leases. A lease is
// the node's share of a link's click limit. Without one, the node would treat the limit as
// exhausted.
func (n *Node) checkLeases() error {
	if time.Since(n.storeOpenedAt) < leaseWaitTimeout && limits.Of(n.store).Leases().Starting() {
		return errors.New("limits: this node hasn't leased clicks for limited links yet")
	}
	return nil
}

// checkLeaderContact returns an error if the node has had no contact with a leader for longer than
// limit.
func (n *Node) checkLeaderContact(limit time.Duration) error {
	age := n.store.SinceLeader()
	dialErr := n.network.ReachabilityError()
	switch {
	case age <= limit:
		return nil
	case dialErr != nil:
		return fmt.Errorf("no contact with a leader: %w", dialErr)
	case age == math.MaxInt64:
		return errors.New("no contact with a leader since this node started")
	default:
		return fmt.Errorf("no contact with a leader for %s", age.Round(time.Millisecond))
	}
}

// checkVisitorsReady returns an error if load balancers should not send visitors to this node. That
// is the case if the node was removed from the cluster, is a clone, or is still waiting for links or
// for its share of their click limits. If --on-log-failure is "refuse", it is also the case while
// the node can't log clicks.
func (n *Node) checkVisitorsReady() error {
	if err := errors.Join(n.health.Removed(), n.network.CloneError(), n.checkSynced(), n.checkLeases(), n.checkNotExpectedElsewhere(), n.checkListenedForStrangers()); err != nil {
		return err
	}
	if n.options.OnLogFailure == "serve" {
		return nil
	}
	return n.clicks.Health()
}

// checkReady implements the admin API's /readyz. If maxStale is positive, it also requires contact
// with a leader within that time.
func (n *Node) checkReady(maxStale time.Duration) error {
	if n.draining.Load() {
		return errors.New("draining")
	}
	if maxStale > 0 {
		if err := n.checkLeaderContact(maxStale); err != nil {
			return err
		}
	}
	return n.checkVisitorsReady()
}
