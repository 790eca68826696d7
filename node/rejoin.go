package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"turnout/api"
	"turnout/internal/durable"
	"turnout/node/datadir"
	"turnout/raftstore"
	"turnout/raftstore/peer"
)

// errRestart is the cancellation cause that makes [Serve] reopen the node instead of returning.
var errRestart = errors.New("node is restarting")

// requestRestart stops the node's components so that [Serve] reopens them on the same ports.
func (n *Node) requestRestart() {
	n.restarting.Store(true)
	n.cancelRun(errRestart)
}

// joinDialTimeout is how long a join through the admin API keeps dialing a member that doesn't
// respond. Including the final attempt, the caller gets an error within 5 seconds.
const joinDialTimeout = 2500 * time.Millisecond

// joinWhileRunning makes this node a member of another cluster. The node must be the only member of
// its own cluster and have no data. On success, the other cluster has admitted the node, which then
// restarts in-process and keeps its ports, ID and click log.
//
// dialTimeout limits how long an unresponsive address is retried. If it is zero, the address is
// retried until ctx is done.
func (n *Node) joinWhileRunning(ctx context.Context, j api.JoinRequest, dialTimeout time.Duration) (api.JoinResult, error) {
	if !n.joining.TryLock() {
		return api.JoinResult{}, fmt.Errorf("%w: this node is joining already", api.ErrCannotJoin)
	}
	defer n.joining.Unlock()
	if err := n.checkCanJoin(); err != nil {
		return api.JoinResult{}, err
	}
	n.advertise = n.options.AdvertiseAddress(n.clusterListener, j.Address)
	o := n.joinOptions(n.stagedIdentityDir(), j.Address, j.Token, raftstore.Role(j.Role))
	o.ConnectTimeout = dialTimeout
	id, err := peer.Join(ctx, o)
	if err != nil {
		return api.JoinResult{}, fmt.Errorf("%w: %w", api.ErrCannotJoin, err)
	}
	// The node may have acknowledged writes while it was joining, so pause writes and check again
	// that the store is empty. Use the node's context, not the caller's: the other cluster has
	// already admitted the node, so the join must complete even if the caller has disconnected.
	resume, err := n.store.PauseWrites(n.ctx)
	if err == nil {
		if err = n.checkStoreEmpty(); err != nil {
			resume()
			err = fmt.Errorf("data was written while the node was joining: %w", err)
		}
	}
	if err != nil {
		return api.JoinResult{}, errors.Join(fmt.Errorf("take node %s out of cluster %s: %w", n.id, id.ClusterID(), err), os.RemoveAll(n.stagedIdentityDir()))
	}
	n.logger.Info("restarting as a member of another cluster")
	n.requestRestart()
	return api.JoinResult{Cluster: id.ClusterID(), Node: n.id, Role: j.Role}, nil
}

// checkCanJoin returns an error if joining another cluster would lose data or leave other members
// behind.
func (n *Node) checkCanJoin() error {
	if members := len(n.store.Members()); members > 1 {
		return fmt.Errorf("%w: this node is one of %d members of cluster %s", raftstore.ErrNotFresh, members, n.identity.ClusterID())
	}
	if err := n.checkStoreEmpty(); err != nil {
		return err
	}
	// A node that never had a link has only returned 404s, mostly to scanners. Those clicks don't
	// prevent a join.
	hadLinks, err := n.store.HadLinks()
	if err != nil {
		return err
	}
	if clicks := n.clicks.Ledger().Served; hadLinks && clicks > 0 {
		return fmt.Errorf("%w: this node has answered %d visitors, and their clicks refer to its own links", raftstore.ErrNotFresh, clicks)
	}
	return nil
}

// checkStoreEmpty returns an error if the store contains links, tokens or settings, which would be
// lost by joining another cluster.
func (n *Node) checkStoreEmpty() error {
	if s := n.store.Status(); s.Links+s.Tokens+s.DomainsWithSettings > 0 || s.SettingsRevision > 0 {
		return fmt.Errorf("%w: this node has %d links, %d tokens and %d domains with settings of its own", raftstore.ErrNotFresh, s.Links, s.Tokens, s.DomainsWithSettings)
	}
	return nil
}

// joinIfAlone applies --join to a node that is already running as its own cluster. If the node
// can't join, for example because it has data, joinIfAlone logs the reason and leaves the node as
// it is.
func (n *Node) joinIfAlone(ctx context.Context) {
	o := n.options
	if o.Join == "" || n.identity.Joined() {
		return
	}
	if o.JoinToken == "" {
		if len(n.store.Members()) > 1 {
			// Here --join only helps to locate the other members. See peer.Options.Seed.
			return
		}
		n.logger.Warn("--join is ignored: this node has its own cluster, and --join-token is missing")
		return
	}
	_, err := n.joinWhileRunning(ctx, api.JoinRequest{Address: o.Join, Token: o.JoinToken, Role: o.Role}, 0)
	switch {
	case err == nil, ctx.Err() != nil:
	case errors.Is(err, raftstore.ErrNotFresh):
		n.logger.Warn("--join is ignored; to join another cluster, start with an empty data directory and another --node-id", "error", err)
	default:
		n.logger.Error("this node did not join and continues as its own cluster", "error", err)
	}
}

// pinAddresses stores the listeners' actual addresses in the options, so that a restart binds the
// same ports even if port 0 was configured. It also stores the advertised address, because the new
// cluster has registered the node at that address.
func (n *Node) pinAddresses() {
	n.options.Advertise = n.advertise
	for _, p := range []struct {
		addr *string
		ln   net.Listener
	}{{&n.options.Listen, n.plainListener}, {&n.options.ListenTLS, n.tlsListener}, {&n.options.Admin, n.adminListener}, {&n.options.AdminTLS, n.adminTLSListener}, {&n.options.Cluster, n.clusterListener}} {
		if p.ln != nil {
			*p.addr = listenerAddress(p.ln)
		}
	}
}

// finishJoin completes a join that joinWhileRunning started. It moves the node's empty store aside
// and installs the new identity from stagedIdentityDir. It does nothing if that directory holds no
// identity. If the process crashes partway, the next start resumes from that point.
//
// A store that isn't empty means that the process crashed before joinWhileRunning could check it.
// In that case the node keeps its store and abandons the join.
func (n *Node) finishJoin() error {
	staged, current := n.stagedIdentityDir(), n.dir.File("cluster")
	id, err := peer.Open(staged)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	store := n.dir.File("store")
	empty, err := raftstore.IsEmpty(store)
	if err != nil {
		return err
	}
	if !empty {
		n.logger.Error("this node did not join and remains its own cluster, because it has new data; remove it from the other cluster", "node", n.id, "other", id.ClusterID())
		return os.RemoveAll(staged)
	}
	exists, err := datadir.Exists(store)
	if err != nil {
		return err
	}
	if exists {
		if err := errors.Join(durable.Remove(n.dir.File("store.made")), os.Rename(store, standaloneStorePath(store))); err != nil {
			return err
		}
	}
	_, err = peer.Adopt(current, staged)
	return err
}

// stagedIdentityDir returns the directory that holds the node's identity in the new cluster until
// the restart.
func (n *Node) stagedIdentityDir() string { return n.dir.File("cluster.joining") }

// standaloneStorePath returns path with a timestamp suffix. The node's old store is moved there
// when the node joins another cluster.
func standaloneStorePath(path string) string {
	return path + ".alone-" + time.Now().UTC().Format("20060102T150405.000000000")
}
