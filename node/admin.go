package node

import (
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"turnout/admin"
	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/ship"
	"turnout/redirect"
	"turnout/sales/state/conversions"
)

// openAdmin creates the admin API server and connects it to the other components.
func (n *Node) openAdmin() (err error) {
	if o := n.options; o.AdminCert != "" {
		if n.adminCertificates, err = n.openCertificateFiles("admin", []redirect.CertificatePair{{Cert: o.AdminCert, Key: o.AdminKey}}); err != nil {
			return err
		}
	}
	registry, err := n.metricsRegistry()
	if err != nil {
		return err
	}
	o := n.adminOptions(metricsHandler(registry, n.logger))
	if n.admin, err = admin.New(o); err != nil {
		return err
	}
	n.traffic.Stats = o.Clicks
	n.publicSite.Handler = n.admin.ServePublic
	return registry.Register(n.admin)
}

// serveAdminTLS serves the admin API on --admin-tls, using the visitors' certificates.
func (n *Node) serveAdminTLS() error {
	return n.admin.ServeTLS(n.adminTLSListener, n.certificates.Choose)
}

// serveAdmin serves the admin API on --admin, over TLS if --admin-cert is set.
func (n *Node) serveAdmin() error {
	if n.adminCertificates != nil {
		return n.admin.ServeTLS(n.adminListener, n.adminCertificates.Choose)
	}
	return n.admin.Serve(n.adminListener)
}

// ledger returns the node's click accounting: the counts of the click log, the sinks and the
// conversions.
func (n *Node) ledger() api.Ledger {
	c, statuses := n.clickStatus()
	counts, err := conversions.Of(n.store).ConversionCounts()
	if err != nil {
		n.logger.Warn("conversions can't be counted", "error", err)
	}
	return api.Ledger{Node: n.id, Counts: c, Sinks: statuses, Conversions: api.ConversionCounts(counts)}
}

// clickStatus returns the click log's counts and the status of each sink. All numbers refer to the
// same point in the log. Detached sinks, which are no longer configured, are listed last.
func (n *Node) clickStatus() (clicklog.Counts, []clicklog.SinkStatus) {
	counts := n.clicks.Ledger()
	names := make([]string, len(n.shippers))
	statuses := make([]clicklog.SinkStatus, len(n.shippers))
	for i, s := range n.shippers {
		names[i] = s.Name()
		statuses[i] = s.Status(counts)
	}
	r := n.clicks.NewReader(0)
	defer r.Close()
	detached, err := ship.DetachedSinks(n.clicks, r, n.dir.File("clicks"), names, counts)
	if err != nil {
		n.logger.Warn("detached sinks can't be listed", "error", err)
	}
	return counts, append(statuses, detached...)
}

// metricsHandler returns the handler for /metrics. It skips collectors that fail, so that one
// damaged file doesn't hide all other metrics.
func metricsHandler(registry *prometheus.Registry, logger *slog.Logger) http.Handler {
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorHandling: promhttp.ContinueOnError,
		ErrorLog:      slog.NewLogLogger(logger.Handler(), slog.LevelWarn),
	})
}
