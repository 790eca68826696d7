package node

import (
	"context"
	"log/slog"
	"net/http"
	"path/filepath"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/reports"
	"turnout/node/datadir"
	"turnout/node/erasure"
	"turnout/raftstore/module"
	"turnout/raftstore/peer"
	"turnout/sales/attribution"
	"turnout/sales/credit"
	"turnout/sales/delivery"
	"turnout/sales/intake"
	"turnout/sales/keeper"
	"turnout/sales/outbox"
	"turnout/sales/postbacklog"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
	"turnout/sales/state/stores"
	"turnout/sales/storefront"
	"turnout/sales/upgrade"
)

// openAttribution creates the recorder that stores each click's origin, so that a later conversion
// can be attributed to the click.
func (n *Node) openAttribution() (err error) {
	n.attribution, err = n.newRecorder(n.dir.Path, n.clicks, n.logger.With("component", "conversions"))
	return err
}

// newRecorder returns a recorder for the clicks of log. Its database in dir is limited to a tenth of
// the click log's disk budget.
func (n *Node) newRecorder(dir string, log *clicklog.Log, logger *slog.Logger) (*attribution.Recorder, error) {
	budget, err := n.diskBudget()
	if err != nil {
		return nil, err
	}
	// Every version that writes column files also records origins.
	existed, err := datadir.Exists(filepath.Join(dir, datadir.ColumnsDir))
	if err != nil {
		return nil, err
	}
	return attribution.New(attribution.Options{
		Existed:  existed,
		Path:     filepath.Join(dir, datadir.AttributionFile),
		Log:      log,
		MaxBytes: budget / 10,
		Window: func() time.Duration {
			settings := n.store.Settings()
			rules := settings.ConversionSettings()
			return rules.Window()
		},
		Now:           n.options.DemoClock,
		RetentionTime: n.demoClockOr(n.dir.Retention.Now),
		Logger:        logger,
	}), nil
}

// openConversions creates the postback handler, the postback log and the outbox. The outbox appends
// accepted conversions to the click log, after looking up the click's origin on this node or a
// peer.
func (n *Node) openConversions() (err error) {
	logger := n.logger.With("component", "conversions")
	n.network.OnClickOrigins(n.attribution.Find)
	finder := &attribution.Finder{NodeID: n.id, Cluster: n.store, Local: n.attribution, Remote: n.network.ClickOrigins, Copies: n.copies, BatchSize: peer.MaxClickOrigins}
	n.origins = erasure.Origins{Source: finder, Store: n.store}
	n.postbackHandler = intake.NewHandler(n.store, conversions.Of(n.store), partners.Of(n.store), n.fraud, n.clicks, logger)
	n.postbackHandler.OnTokenUse = func(id string, at time.Time) { n.tokenUse.Set(id, at) }
	state := outbox.State{Ledger: conversions.Of(n.store), Partners: partners.Of(n.store).Partners, Stores: stores.Of(n.store).Stores}
	n.outbox = outbox.New(state, n.clicks, n.origins, n.health.Removed, logger)
	n.postbackLog, err = postbacklog.Open(n.dir.File("postbacks"), n.id, n.postbackHandler, n.dir.Retention.Now, logger)
	if err != nil {
		return err
	}
	n.postbackLog.Peers = postbacklog.Peers{
		Reachable: func() (ids []string) {
			for _, m := range n.store.Members() {
				if m.ID != n.id && !n.health.Peer(m.ID).Unreachable {
					ids = append(ids, m.ID)
				}
			}
			return ids
		},
		Call: func(ctx context.Context, node, path string, body []byte) (*http.Response, error) {
			return n.network.CallService(ctx, node, "postbacks", path, body)
		},
	}
	n.network.OnService("postbacks", n.postbackLog.Handler())
	return nil
}

// rollbackWindow is how long an upgraded single node waits before it uses a new command level, unless it needs the
// level earlier. Until then, the previous version can open its data.
const rollbackWindow = 24 * time.Hour

// openLedger creates the background job for the ledger of conversions. A new node starts the ledger
// at once.
func (n *Node) openLedger() error {
	opened := time.Now()
	ledger := conversions.Of(n.store)
	known := partners.Of(n.store)
	logger := n.logger.With("component", "conversions")
	history := &upgrade.Submitter{
		Ledger: ledger, Rules: func() *credit.Rules { return credit.New(n.store, known) }, Logger: logger,
		HistoryPath: n.dir.File("ledger-history"),
		Export: func(ctx context.Context, parameters []string, sink reports.ConversionSink) error {
			return n.reports.ExportConversions(ctx, n.clicks, parameters, sink)
		},
	}
	n.ledgerKeeper = &keeper.Keeper{
		Store: n.store, Ledger: ledger, Partners: known, Origins: n.origins, IsLeader: n.isLeader, Now: time.Now, Logger: logger,
		SubmitHistory: history.Submit, UseTimeZone: statements.Of(n.store).UseTimeZone,
		Postpone: func(level uint64) bool {
			// With partners, any edit of a link could move a sale, so the timeline is needed.
			needed := level == module.LevelCredit && len(known.Partners()) > 0
			return !needed && len(n.store.Members()) == 1 && n.store.LevelInUse() < level && time.Since(opened) < rollbackWindow
		},
	}
	ledger.SetAttributor(n.ledgerKeeper.Attribute)
	if n.isLeader() && n.store.Status().Links == 0 {
		_ = ledger.StartLedger(n.ctx)                   // The first conversion tries again.
		_ = n.store.UseLevel(n.ctx, module.LatestLevel) // So does the keeper.
	}
	return nil
}

// openStores creates the receiver of stores' webhook events.
func (n *Node) openStores() (err error) {
	n.storeEvents, err = storefront.Open(storefront.Options{
		Path: n.dir.File("store-events.db"), NodeID: n.id, Orders: stores.Of(n.store), CouponOwner: partners.Of(n.store).CouponOwner, Clicks: n.postbackHandler,
		PartnersWithAddress: partners.Of(n.store).WithAddress,
		Attribute:           n.ledgerKeeper.AttributeOrders, Decrypt: n.secrets.FetchAndDecryptSecret,
		LogOffset: func() uint64 { return uint64(n.clicks.Durable()) }, Logger: n.logger.With("component", "stores"),
	})
	if err == nil {
		n.cleanups = append(n.cleanups, n.storeEvents.Close)
	}
	return err
}

// openPartners creates the sender of outgoing postbacks.
func (n *Node) openPartners() error {
	n.partners = delivery.New(delivery.Options{
		Store: n.store, Partners: partners.Of(n.store), Stores: stores.Of(n.store).Stores, ConversionEntry: conversions.Of(n.store).ConversionEntry,
		Origins: n.origins, IsLeader: n.isLeader, Decrypt: n.secrets.DecryptSecret, Version: n.version, RetentionTime: n.dir.Retention.Now,
		Transport: n.partnerTransport(),
	})
	return nil
}
