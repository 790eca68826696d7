package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"turnout/internal/retry"
	"turnout/node/config"
	"turnout/node/datadir"
)

// openNode opens all components of a node without running them. When it returns, the ports are
// bound and the stored links are loaded, so they are available to the first request. On error, it
// closes everything that it has opened.
func openNode(ctx context.Context, o *config.Options, version string, logger *slog.Logger) (_ *Node, err error) {
	n := &Node{options: o, version: version, logger: logger, ctx: ctx, reloadDone: make(chan struct{})}
	defer func() {
		if err != nil {
			err = errors.Join(err, n.close())
		}
	}()
	steps := []func() error{
		// This comes first, so that a hung disk blocks the node before visitors can connect.
		n.openDataDir,
		// The listeners precede the identity, because joining needs the cluster port's address.
		n.openListeners,
		n.openClicks,
		// If the node is joining a cluster, this blocks until the node is admitted.
		n.openIdentity,
		// The network precedes the store, because Raft uses it as soon as the store is open.
		n.openNetwork,
		n.openStore,
		n.openSecrets,
		n.openAccess,
		n.openClickIDs,
		// Attribution precedes the stats, because the stats counter passes clicks on to it.
		n.openAttribution,
		// The stats precede the sinks, because openSinks allows the log to delete old clicks.
		n.openStats,
		n.openSinks,
		n.openGeoDatabases,
		n.openFraud,
		n.openBans,
		n.openHealth,
		n.openCopies,
		n.openConversions,
		n.openLedger,
		n.openCertificates,
		n.openStores,
		n.openRedirect,
		n.openSenders,
		n.openHTTP3,
		n.openBackups,
		n.openTargetCheck,
		n.openPartners,
		n.openErasure,
		// The alerts follow the components that they watch.
		n.openAlerts,
		// The admin API comes last, because it exposes all other components and their metrics.
		n.openAdmin,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return n, nil
}

// openDataDir locks the data directory and loads or creates the admin token and the node ID.
func (n *Node) openDataDir() error {
	dir, err := datadir.Open(n.options.DataDir)
	if err != nil {
		return err
	}
	n.dir = dir
	dir.OpenRetention(n.logger.With("component", "retention"))
	n.cleanups = append(n.cleanups, func() error {
		if dir.Unclean {
			return dir.Close() // keep the unclean-shutdown marker for the next start
		}
		return errors.Join(dir.MarkStopped(), dir.Close())
	})
	if dir.Unclean {
		n.logger.Warn("the last process on this data directory did not shut down cleanly")
	}
	if dir.MarkErr != nil {
		n.logger.Warn("can't mark the data directory as in use; after a crash, the next start won't detect it", "error", dir.MarkErr)
	}
	if dir.ReadOnly {
		n.readOnly = fmt.Errorf("the disk of %s is read-only: visitors are answered, but nothing can be written; mount it writable "+
			"(if the kernel has found a fault in it, its log says so: check the file system first), and this node recovers automatically", dir.Path)
	}
	// Create the token early, so that it exists while the node waits to be admitted to a cluster.
	if _, err = dir.AdminToken(); err != nil {
		return err
	}
	if err := dir.InstallReplacement(); err != nil {
		return fmt.Errorf("install the clicks from this node's copy: %w", err)
	}
	if err := n.setAsideUnusedCluster(); err != nil {
		return err
	}
	n.id, err = n.loadNodeID()
	return err
}

// writablePollInterval is how often a node checks whether its read-only disk has become writable.
const writablePollInterval = 2 * time.Second

// restartWhenWritable restarts the node once its read-only disk accepts writes again. It returns
// when ctx is done.
func (n *Node) restartWhenWritable(ctx context.Context) error {
	for retry.Sleep(ctx, writablePollInterval) {
		if n.dir.Writable() {
			n.logger.Info("the disk is writable again: restarting this node")
			n.requestRestart()
			break
		}
	}
	<-ctx.Done()
	return nil
}

// closeDataDir records a clean shutdown and unlocks the data directory.
func (n *Node) closeDataDir(context.Context) error {
	if err := n.dir.MarkStopped(); err != nil {
		return err
	}
	return n.dir.Close()
}
