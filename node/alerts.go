package node

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"

	"turnout/api"
	"turnout/clicklog/ship"
	"turnout/internal/background"
	"turnout/internal/outbound"
	"turnout/node/alerts"
	"turnout/node/alerts/traffic"
	"turnout/node/alerts/webhook"
	"turnout/node/copies"
	"turnout/raftstore/link"
	"turnout/raftstore/state/targets"
	"turnout/sales/state/conversions"
)

// alertsService is the name under which the monitors reach each other on the cluster port.
const alertsService = "alerts"

// openAlerts creates the monitor that detects and posts problems, and the detector of unusual
// traffic.
func (n *Node) openAlerts() error {
	logger := n.logger.With("component", "alerts")
	// The stats come from the admin API, which is opened later.
	n.traffic = &traffic.Detector{Store: n.store, ListConversions: conversions.Of(n.store).ListConversions, Logger: logger, Active: func() bool {
		// Reading stats would start the ledger, after which an upgrade can't be rolled back.
		return n.isLeader() && conversions.Of(n.store).LedgerState() == conversions.LedgerComplete
	}}
	registry, err := newRegistry(n.componentCollectors())
	if err != nil {
		return err
	}
	dialer := &outbound.Dialer{Allowed: func() []netip.Prefix {
		settings := n.store.Settings()
		return settings.Networks()
	}}
	n.alerts, err = alerts.New(alerts.Options{
		NodeID:        n.id,
		Health:        n.health,
		CheckClickLog: n.clicks.Health,
		Metrics:       registry,
		Probes:        n.probes(),
		CPUTime:       cpuTime,
		Cores:         float64(usableCores()),
		Settings: func() link.Alerts {
			settings := n.store.Settings()
			return settings.AlertSettings()
		},
		Decrypt: n.secrets.DecryptSetting,
		Post:    webhook.NewClient(dialer.Transport(http.ProxyFromEnvironment), n.version).Post,
		Call: func(ctx context.Context, node string, body []byte) (*http.Response, error) {
			return n.network.CallService(ctx, node, alertsService, "/", body)
		},
		JournalFile: n.dir.File("alerts.json"),
		Logger:      logger,
	})
	if err == nil {
		n.network.OnService(alertsService, n.alerts)
	}
	return err
}

// probes returns the functions that detect the conditions of [alerts.Conditions] that need more than
// the node's metrics. They run every few seconds.
func (n *Node) probes() map[string]alerts.Probe {
	return map[string]alerts.Probe{
		"TurnoutSinkDown":           n.failingSinks,
		"TurnoutDataLost":           n.lostData,
		"TurnoutStoreFailing":       n.failingStores,
		"TurnoutTargetsBroken":      n.brokenTargets,
		"TurnoutPeersDisagree":      n.disagreeingPeers,
		"TurnoutNodeReverted":       n.copies.RevertedNodes,
		"TurnoutNodeCloned":         n.clonedNodes,
		"TurnoutCertificateFailing": n.acme.Problems,
		"TurnoutTrafficSpike":       n.traffic.Spikes,
		"TurnoutStoppedConverting":  n.traffic.Breakages,

		"TurnoutCopyFailing":           func() []api.Alert { return alertAbout(strings.Join(n.copies.Warnings(), "; ")) },
		"TurnoutUntrustedProxy":        func() []api.Alert { return alertAbout(n.redirect.Warning(time.Now())) },
		"TurnoutPrivateAddressBanned":  func() []api.Alert { return alertAbout(n.bans.Warning(time.Now())) },
		"TurnoutAdminTokenFileInvalid": func() []api.Alert { return alertAbout(n.adminTokens.Warning()) },
		"TurnoutErasureOverdue":        func() []api.Alert { return alertAbout(n.erasure.Warning()) },

		"TurnoutGeoIPUpdateFailing": func() []api.Alert {
			if !n.geoip.DownloadFailed() {
				return nil
			}
			return alertAbout(n.geoip.Warning())
		},
		"TurnoutGeoIPCopyFailing": func() []api.Alert {
			if warning := n.geoip.Warning(); warning != "" && !n.geoip.DownloadFailed() {
				return alertAbout("on node " + n.id + ", " + warning)
			}
			return nil
		},
		"TurnoutPartnerNotTold": func() []api.Alert {
			failing, _ := n.partners.Problems()
			return failing
		},
		"TurnoutPartnerRefused": func() []api.Alert {
			_, refused := n.partners.Problems()
			return refused
		},
		"TurnoutBackupFailed": func() []api.Alert {
			if n.backups == nil {
				return nil
			}
			return withAction(alertAbout(n.backups.Failure()), "fix this, and the node retries within 5 minutes")
		},
		"TurnoutBackupIncomplete": func() []api.Alert {
			if n.backups == nil {
				return nil
			}
			return withAction(alertAbout(n.backups.Incomplete()), "fix this before the next one; the last complete backup is kept")
		},
		"TurnoutRotationUnfinished": func() []api.Alert {
			if !n.network.Rotating() {
				return nil
			}
			return withAction(alertAbout("a rotation of the cluster's CA is unfinished"),
				"if none is under way, call it again: "+n.adminAPI.Curl("POST", "/v1/cluster/rotate-ca", ""))
		},
		"TurnoutNoTLSListener": func() []api.Alert {
			if !n.acme.LacksTLSListener() {
				return nil
			}
			return alertAbout(fmt.Sprintf("node %s lacks the start option --listen-tls, so it can't be reached over https", n.id))
		},
	}
}

// failingStores returns an alert for each store whose orders this node can't accept or book.
func (n *Node) failingStores() (list []api.Alert) {
	for _, p := range n.storeEvents.Problems() {
		list = append(list, api.Alert{Subject: p.Store, Since: p.Since, Message: fmt.Sprintf("node %s can't book the orders of store %s: %s", n.id, p.Store, p.Reason)})
	}
	return list
}

// lostData returns the alerts about what this node has recently lost to damage.
func (n *Node) lostData() []api.Alert {
	list := n.copies.Losses()
	if at := n.storeEvents.LostEvents(); time.Since(at).Abs() < copies.LossAlertDuration {
		list = append(list, api.Alert{
			Subject: "store-events.db", Action: "Check the node's disk, and resend the latest events from the stores.",
			Message: fmt.Sprintf("node %s may have lost events that stores sent before %s, because its inbox was damaged", n.id, at.Format(time.RFC3339)),
		})
	}
	return list
}

// alertAbout returns one alert with the given message, or none if the message is empty.
func alertAbout(message string) []api.Alert {
	if message == "" {
		return nil
	}
	return []api.Alert{{Message: message}}
}

// withAction sets the action of each alert in list, and returns list.
func withAction(list []api.Alert, action string) []api.Alert {
	for i := range list {
		list[i].Action = action
	}
	return list
}

func (n *Node) failingSinks() (list []api.Alert) {
	counts := n.clicks.Ledger()
	for _, shipper := range n.shippers {
		if s := shipper.Status(counts); s.State == ship.Retrying {
			list = append(list, api.Alert{Subject: s.Name, Message: fmt.Sprintf("sink %s is down on node %s: %s", s.Name, n.id, s.LastError)})
		}
	}
	return withAction(list, "Fix the receiving system. Meanwhile, clicks wait on disk.")
}

// disagreeingPeers reports nodes that should form one cluster, but don't.
func (n *Node) disagreeingPeers() (list []api.Alert) {
	warnings := n.network.Warnings()
	if err := n.checkNotExpectedElsewhere(); err != nil {
		warnings = append(warnings, err.Error())
	}
	for _, warning := range warnings {
		problem, advice, _ := strings.Cut(warning, ". ")
		list = append(list, api.Alert{Subject: problem, Message: problem, Action: advice})
	}
	return list
}

// clonedNodes reports the clones that call this node, or that this node is one.
func (n *Node) clonedNodes() (list []api.Alert) {
	if err := n.network.CloneError(); err != nil {
		return alertAbout(err.Error())
	}
	for _, clone := range n.network.Clones() {
		list = append(list, api.Alert{Subject: clone, Message: "a clone is refused: " + clone})
	}
	return list
}

func (n *Node) brokenTargets() (list []api.Alert) {
	for _, b := range targets.Of(n.store).BrokenTargets() {
		list = append(list, api.Alert{Subject: b.URL, Since: b.Since, Message: "the destination " + b.URL + " is broken: " + b.Reason})
	}
	return withAction(list, "`turnout links list --broken` lists the links that use it.")
}

// usableCores returns the number of cores that the process may use. Go derives GOMAXPROCS from the
// cgroup's limit, and main adds spare processors unless the environment sets it.
func usableCores() int {
	procs := runtime.GOMAXPROCS(0)
	if os.Getenv("GOMAXPROCS") == "" {
		procs -= background.Processors(0)
	}
	return min(runtime.NumCPU(), max(1, procs))
}

// cpuTime returns the user and system time that the process has used.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// prepareSettings checks the parts of s that the store can't, and encrypts the secrets in s.
func (n *Node) prepareSettings(ctx context.Context, s *link.Settings) error {
	if err := alerts.CheckMuted(s.AlertSettings().Mute); err != nil {
		return err
	}
	if err := n.checkDemoSettings(s); err != nil {
		return err
	}
	// The store can't validate a secret once it is encrypted.
	if err := s.Validate(); err != nil {
		return err
	}
	return n.secrets.EncryptSettings(ctx, s)
}
