package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"turnout/internal/background"
	"turnout/internal/retry"
	"turnout/node/config"
	"turnout/node/gctuner"
	"turnout/node/logqueue"
	"turnout/raftstore/state/limits"
	"turnout/redirect"
)

// A process holds the state that survives an in-process restart of the node.
type process struct {
	version string
	log     io.Writer // for output that bypasses logger
	logger  *slog.Logger
	hangup  chan os.Signal
}

// Serve runs a node until ctx is done or a component fails. It writes the node's log to log.
func Serve(ctx context.Context, o *config.Options, version string, log io.Writer) error {
	// Keep running if the terminal or the process that reads the log goes away. SIGHUP is caught
	// even if there is nothing to reload, because by default it terminates the process.
	signal.Ignore(syscall.SIGPIPE)
	p := process{version: version, hangup: make(chan os.Signal, 1)}
	signal.Notify(p.hangup, syscall.SIGHUP)
	defer signal.Stop(p.hangup)
	queue := logqueue.New(log, func(lines int64) {
		p.logger.Warn("log lines were dropped because nothing was reading them", "lines", lines)
	})
	defer queue.Close()
	p.log, p.logger = queue, newLogger(o, queue)

	gctuner.LimitMemory(p.logger)
	var tuner sync.WaitGroup
	defer tuner.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tuner.Go(func() { gctuner.Run(ctx) })
	for {
		restart, err := serveOnce(ctx, o, &p)
		switch {
		case err != nil:
			return err
		case !restart:
			p.logger.Info("stopped")
			return nil
		}
	}
}

// serveOnce opens, runs and closes a node. It reports whether the node should be restarted, which
// happens when it has joined another cluster, its disk has become writable again, or it has fetched
// clicks that it had forgotten.
func serveOnce(ctx context.Context, o *config.Options, p *process) (restart bool, err error) {
	n, err := openNode(ctx, o, p.version, p.logger)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		return false, nil // shut down while waiting for admission
	}
	if err != nil {
		return false, err
	}
	ctx, n.cancelRun = context.WithCancelCause(ctx)
	defer n.cancelRun(nil)
	g := n.components(p.hangup)
	n.logReady(p.log)
	var join sync.WaitGroup
	join.Go(func() { n.joinIfAlone(ctx) })
	err = g.run(ctx, o.StopTimeout)
	if restart = errors.Is(context.Cause(ctx), errRestart); restart {
		n.pinAddresses()
	}
	n.cancelRun(nil)
	join.Wait()
	return restart, err
}

func newLogger(o *config.Options, w io.Writer) *slog.Logger {
	var level slog.LevelVar
	_ = level.UnmarshalText([]byte(o.LogLevel)) // already validated
	handlerOptions := &slog.HandlerOptions{Level: &level}
	if o.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, handlerOptions))
	}
	return slog.New(slog.NewTextHandler(w, handlerOptions))
}

// components returns the node's components in the order in which they are stopped.
func (n *Node) components(hangup <-chan os.Signal) *group {
	var g group
	// First, get load balancers to stop sending visitors.
	g.add("drain", nil, n.drain)
	// Alerts stop early, so that they don't report the effects of the shutdown.
	g.addLoop("alerts", n.alerts.Run)
	g.addLoop("traffic alerts", n.traffic.Run)
	// Let another node take over writes.
	g.add("leadership", nil, n.stepDown)
	// Once the admin API has stopped, no API call writes links or reads clicks. Its shutdown waits
	// for calls in progress, such as an import, so it happens while visitors are still being
	// served.
	g.add("admin API", n.serveAdmin, withThreeQuartersOfDeadline(n.admin.Shutdown))
	if n.adminTLSListener != nil {
		g.add("admin API over TLS", n.serveAdminTLS, noStop)
	}
	// Browsers that are refused here fall back to TCP, which is still served.
	gate := n.gate
	if n.http3 != nil {
		g.add("visitors over HTTP/3", gate.then(nil, n.http3.Serve), gate.stopThen(n.http3.Shutdown))
	}
	// Once these listeners have stopped, no new clicks arrive. During a restart, the next process
	// should respond within a second of this point, so later stages must not wait long for other
	// machines.
	if n.plainListener != nil {
		g.add("visitors", gate.then(n.plainListener, func() error { return ignoreError(n.redirect.Serve(n.plainListener), redirect.ErrClosed) }), noStop)
	}
	if n.tlsListener != nil {
		g.add("visitors over TLS", gate.then(n.tlsListener, func() error {
			return ignoreError(n.redirect.ServeTLS(n.tlsListener, n.certificates), redirect.ErrClosed)
		}), noStop)
	}
	g.add("redirects", nil, gate.stopThen(n.redirect.Shutdown))
	// Return this node's unused share of each link's click limit, so that other nodes can use it.
	g.add("leases", nil, n.returnLeases)
	// Erasures stop before the components whose files they rewrite.
	g.addLoop("erasures", n.erasure.Run)
	g.addLoop("sessions", n.sessions.Run)
	g.addLoop("use of tokens", n.tokenUse.Run)
	g.addLoop("sign-outs", n.signOuts.Run)
	g.addLoop("senders of orders", n.shareSenders)
	g.addLoop("retention time", n.dir.Retention.Run)
	g.addLoop("click ids", n.signer.Run)
	g.addLoop("log of postbacks", n.postbackLog.Run)
	// Events that haven't been booked yet remain in the inbox until the next start.
	g.addLoop("events of stores", n.storeEvents.Run)
	g.add("inbox of stores", nil, func(context.Context) error { return n.storeEvents.Close() })
	// Conversions that haven't been logged yet remain in the outbox until the next start.
	g.addLoop("conversions", n.outbox.Run)
	g.addLoop("ledger", n.ledgerKeeper.Run)
	// Sync the log, because only synced clicks can be shipped.
	g.add("sync of the click log", nil, withThreeQuartersOfDeadline(n.clicks.Sync))
	// The shippers send as much as the sinks accept without delay, and then save their cursors.
	g.addStage(n.shipperComponents()...)
	// The copy of this node's clicks is updated once more, now that the log and the sinks' cursors
	// are final.
	g.addStage(component{"copies", n.copies.Run, n.copies.Stop}, component{"stats", func() error {
		background.Demote() // redirects take priority
		return n.stats.Run(context.Background())
	}, n.stats.Stop})
	// Attribution stops after the stats counter, which passes clicks on to it.
	g.addLoop("attribution", n.attribution.Run)
	g.add("certificates and databases", func() error { return n.reloadOn(hangup) }, n.closeReloadables)
	g.add("click log", nil, n.copies.CloseLog)
	if n.backups != nil {
		g.addLoop("backups", n.backups.Run)
	}
	g.addLoop("bans and counts", n.bans.Run)
	g.addLoop("fraud policy", n.policy.run)
	g.addLoop("ordered certificates", n.acme.Run)
	g.addLoop("encryption keys", n.secrets.Run)
	g.addLoop("health of the members", n.health.Run)
	g.addLoop("country database", n.geoip.Run)
	g.addLoop("checks of targets", n.targets.Run)
	g.addLoop("postbacks to partners", n.partners.Run)
	g.addLoop("edit propagation", n.admin.MeasurePropagation)
	g.addLoop("initial sync", n.runInitialSync)
	g.addLoop("check for a former cluster", n.watchForStrangers)
	if n.readOnly != nil {
		g.addLoop("disk", n.restartWhenWritable)
	}
	g.add("store", nil, func(context.Context) error { return n.store.Close() })
	// The cluster port closes after the store, which needs its peers until it is closed.
	g.add("cluster port", func() error { return n.network.Serve(n.store, n.admin.Peer()) }, n.network.Shutdown)
	// This must be last, because it records a clean shutdown.
	g.add("data directory", nil, n.closeDataDir)
	return &g
}

// drain marks the node as not ready and waits for --drain-delay, so that load balancers can notice.
// It doesn't wait during an in-process restart.
func (n *Node) drain(ctx context.Context) error {
	n.draining.Store(true)
	n.redirect.SetDraining(true)
	if n.restarting.Load() {
		return nil
	}
	n.logger.Info("draining", "delay", n.options.DrainDelay)
	notifySystemd(n.logger, daemon.SdNotifyStopping)
	retry.Sleep(ctx, n.options.DrainDelay)
	return nil
}

// noStop is the stop function of a component that exits when another component is stopped.
func noStop(context.Context) error { return nil }

// logReady logs the node's addresses and notifies systemd that the node is ready. On a new
// standalone node without links, it also prints a sign-in link in a terminal, and elsewhere a command that
// creates a first link, unless the log format is JSON.
func (n *Node) logReady(log io.Writer) {
	attrs := []any{"node", n.id}
	if n.plainListener != nil {
		attrs = append(attrs, "listen", listenerAddress(n.plainListener))
	}
	if n.tlsListener != nil {
		attrs = append(attrs, "listen_tls", listenerAddress(n.tlsListener))
	}
	if n.http3 != nil {
		attrs = append(attrs, "http3", true)
	}
	admin := listenerAddress(n.adminListener)
	n.logger.Info("ready", append(attrs, "admin", admin, "cluster", n.advertise, "data_dir", n.dir.Path)...)
	notifySystemd(n.logger, daemon.SdNotifyReady)
	if n.options.LogFormat == "text" && !n.identity.Joined() && !n.options.Declared() && n.store.Status().Links == 0 {
		if n.options.InTerminal && n.adminAPI.Socket == "" && n.printSignInLink(log) == nil {
			return
		}
		fmt.Fprintf(log, "\nCreate the first link with:\n  %s\n\n", n.adminAPI.Curl("PUT", "/v1/links/hello", `{"target":"https://example.com/"}`))
	}
}

// notifySystemd sends state to the service manager if NOTIFY_SOCKET is set, as it is for systemd
// units with Type=notify.
func notifySystemd(logger *slog.Logger, state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		logger.Warn("can't notify the service manager", "state", state, "error", err)
	}
}

// leaseReturnTimeout is how long a stopping node tries to return its unused share of the links'
// click limits.
const leaseReturnTimeout = 2 * time.Second

// returnLeases gives this node's unused share of each link's click limit back to the cluster. A
// failure is logged and doesn't fail the shutdown.
func (n *Node) returnLeases(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaseReturnTimeout)
	defer cancel()
	if err := limits.Of(n.store).Leases().Return(ctx); err != nil {
		n.logger.Warn("clicks of limited links that were leased to this node are forfeited", "error", err)
	}
	return nil
}
