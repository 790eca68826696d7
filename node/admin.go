package node

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"turnout/admin"
	"turnout/admin/importer"
	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/ship"
	"turnout/node/clickids"
	"turnout/node/gctuner"
	"turnout/raftstore"
	"turnout/raftstore/peer"
	"turnout/raftstore/state/bans"
	"turnout/raftstore/state/limits"
	"turnout/raftstore/state/targets"
	"turnout/redirect"
	"turnout/sales/files/conversionfiles"
	"turnout/sales/files/costfiles"
	"turnout/sales/intake"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
	"turnout/sales/state/costs"
	"turnout/sales/state/mappings"
	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
	"turnout/sales/state/stores"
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
	n.admin = admin.New(admin.Options{
		NodeID:   n.id,
		Store:    n.store,
		Mappings: mappings.Of(n.store),
		Bans:     bans.Of(n.store),
		Limits:   limits.Of(n.store),
		Partners: partners.Of(n.store),
		BrokenOf: targets.Of(n.store).BrokenOf,
		Replace: func(ctx context.Context, o raftstore.ReplaceOptions) (importer.Replacement, error) {
			return n.store.Replace(ctx, o)
		},
		Clicks:    clickReader{log: n.clicks},
		Sinks:     sinkController{n},
		Stats:     n.stats.DB.Link,
		Reports:   n.reports,
		Datasets:  adminDatasets{n.copies},
		Ledger:    n.ledger,
		Archives:  archives{n},
		Explainer: explainer{n},
		Postbacks: n.postbackLog,

		RecentClicks: n.stats.DB.Recent,
		Stores:       stores.Of(n.store),
		StoreEvents:  n.storeEvents,

		Conversions: conversions.Of(n.store),
		Postings:    conversions.Of(n.store),
		Costs:       costs.Of(n.store).Costs,
		Earnings:    costs.Of(n.store).Earnings().Costs,
		Statements:  statements.Of(n.store),
		Networks:    intake.Networks(),
		BookByHand:  n.postbackHandler.BookByHand,

		ImportConversions: conversionfiles.NewImporter(n.postbackHandler, n.store, conversions.Of(n.store)).Import,
		ImportCosts:       costfiles.NewImporter(n.store, costs.Of(n.store), costs.Of(n.store).Earnings(), n.origins).Import,
		ImportFields: map[string]func(string) (string, error){
			salesapi.MappingOfConversions: conversionfiles.FieldName, salesapi.MappingOfCosts: costfiles.FieldName, salesapi.MappingOfEarnings: costfiles.EarningsFieldName,
		},

		TryPartner: func(ctx context.Context, p partners.Partner) salesapi.PartnerTestResult {
			return salesapi.PartnerTestResult(n.partners.Try(ctx, p))
		},
		Erasures:    n.erasure,
		ReadClickID: clickids.Reader{Store: n.store}.Read,
		Cluster:     n.clusterStatus,
		Alerts:      n.alerts,
		Forward:     n.network.Forward,
		Join: func(ctx context.Context, j api.JoinRequest) (api.JoinResult, error) {
			return n.joinWhileRunning(ctx, j, joinDialTimeout)
		},
		NewJoinToken: func() (string, raftstore.JoinToken, error) { return peer.NewJoinToken(n.identity.CAHash()) },
		RotateCA:     n.network.RotateCA,

		Certificates:     n.acme.List,
		RenewCertificate: n.acme.Renew,
		CheckOrder:       n.acme.CheckOrder,
		EncryptSecrets:   n.prepareSettings,
		EncryptSecret:    n.secrets.EncryptSecret,
		DecryptSecret:    n.secrets.DecryptSecret,

		Metrics:       metricsHandler(registry, n.logger),
		Ready:         n.checkReady,
		SpareMemory:   gctuner.AvailableMemory,
		MissingFields: n.missingGeoFields,
		GeoIP:         n.geoip,
		AdminTokens:   n.adminTokens,
		TokenUse:      n.tokenUse,
		Sessions:      n.sessions,
		SSO:           n.newSSO(),
		SpoolDir:      n.dir.Path,
		Demo:          n.isDemo(),
		Now:           n.options.DemoClock,
		Logger:        n.logger.With("component", "admin"),
	})
	n.traffic.Stats = n.admin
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
