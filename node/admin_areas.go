package node

import (
	"context"
	"net/http"
	"time"

	"turnout/admin"
	"turnout/admin/access"
	"turnout/admin/clicks"
	"turnout/admin/cluster"
	"turnout/admin/console"
	"turnout/admin/history"
	"turnout/admin/links"
	"turnout/admin/links/importer"
	partnersapi "turnout/admin/partners"
	"turnout/admin/route"
	"turnout/admin/sales"
	"turnout/admin/settings"
	"turnout/api"
	"turnout/node/clickids"
	"turnout/node/gctuner"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/peer"
	"turnout/raftstore/state/bans"
	"turnout/raftstore/state/limits"
	"turnout/raftstore/state/targets"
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

// adminOptions connects each area of the admin API to the components that it needs.
func (n *Node) adminOptions(metrics http.Handler) admin.Options {
	self := adminNode{n}
	log := clickReader{log: n.clicks}
	clickIDs := clickids.Reader{Store: n.store}
	singleSignOn := n.newSSO()
	knownPartners := partners.Of(n.store)
	ledger := conversions.Of(n.store)
	spending := costs.Of(n.store)
	return admin.Options{
		Router: route.Options{
			NodeID:   n.id,
			Store:    n.store,
			Network:  n.network,
			Leases:   limits.Of(n.store),
			SpoolDir: n.dir.Path,
			Logger:   n.logger.With("component", "admin"),
			Now:      n.options.DemoClock,
		},
		Access: &access.API{
			Store:       n.store,
			Partners:    knownPartners,
			Stores:      stores.Of(n.store),
			AdminTokens: n.adminTokens,
			TokenUse:    n.tokenUse,
			Sessions:    n.sessions,
			SSO:         singleSignOn,
		},
		Links: &links.API{
			Store:     n.store,
			Node:      self,
			Partners:  knownPartners,
			Limits:    limits.Of(n.store),
			Targets:   targets.Of(n.store),
			Explainer: explainer{n},
		},
		History: &history.API{Store: n.store, Log: log, Partners: knownPartners},
		Clicks: &clicks.API{
			Store:       n.store,
			Node:        self,
			Log:         log,
			Sinks:       sinkController{n},
			Bans:        bans.Of(n.store),
			Erasures:    n.erasure,
			ClickIDs:    clickIDs,
			Counts:      n.stats.DB,
			Reports:     n.reports,
			Datasets:    adminDatasets{n.copies},
			Partners:    knownPartners,
			Conversions: ledger,
			Postings:    ledger,
			Costs:       spending,
			Earnings:    spending.Earnings(),
		},
		Sales: &sales.API{
			Store:           n.store,
			Partners:        knownPartners,
			Conversions:     ledger,
			Intake:          n.postbackHandler,
			Postbacks:       n.postbackLog,
			Networks:        intake.Networks(),
			ClickIDs:        clickIDs,
			Log:             log,
			Stores:          stores.Of(n.store),
			StoreEvents:     n.storeEvents,
			Secrets:         n.secrets,
			Mappings:        mappings.Of(n.store),
			ConversionFiles: conversionfiles.NewImporter(n.postbackHandler, n.store, ledger),
			CostFiles:       costfiles.NewImporter(n.store, spending, spending.Earnings(), n.origins),
		},
		Partners: &partnersapi.API{
			Store:       n.store,
			Node:        self,
			Partners:    knownPartners,
			Statements:  statements.Of(n.store),
			Conversions: ledger,
			Secrets:     n.secrets,
			Stores:      stores.Of(n.store),
		},
		Settings: &settings.API{
			Store:        n.store,
			Node:         self,
			Certificates: n.acme,
			GeoIP:        n.geoip,
			SSO:          singleSignOn,
		},
		Cluster: &cluster.API{
			Store:     n.store,
			Node:      self,
			Alerts:    n.alerts,
			Metrics:   metrics,
			Archives:  archives{n},
			Datasets:  n.copies,
			Postbacks: n.postbackLog,
		},
		Console: &console.API{Demo: n.isDemo()},
	}
}

// An adminNode implements the Node interface of each area of the admin API.
type adminNode struct{ n *Node }

func (a adminNode) Replace(ctx context.Context, o raftstore.ReplaceOptions) (importer.Replacement, error) {
	return a.n.store.Replace(ctx, o)
}

func (a adminNode) SpareMemory() int64 { return gctuner.AvailableMemory() }

func (a adminNode) MissingFields() map[string]string { return a.n.missingGeoFields() }

func (a adminNode) Ledger() api.Ledger { return a.n.ledger() }

func (a adminNode) TryPartner(ctx context.Context, p partners.Partner) salesapi.PartnerTestResult {
	return salesapi.PartnerTestResult(a.n.partners.Try(ctx, p))
}

func (a adminNode) PrepareSettings(ctx context.Context, v *link.Settings) error {
	return a.n.prepareSettings(ctx, v)
}

func (a adminNode) Status() api.Cluster { return a.n.clusterStatus() }

func (a adminNode) Ready(maxStale time.Duration) error { return a.n.checkReady(maxStale) }

func (a adminNode) Join(ctx context.Context, j api.JoinRequest) (api.JoinResult, error) {
	return a.n.joinWhileRunning(ctx, j, joinDialTimeout)
}

func (a adminNode) NewJoinToken() (string, raftstore.JoinToken, error) {
	return peer.NewJoinToken(a.n.identity.CAHash())
}

func (a adminNode) RotateCA(ctx context.Context) error { return a.n.network.RotateCA(ctx) }
