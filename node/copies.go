package node

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"turnout/admin/clicks"
	"turnout/api"
	"turnout/clicklog"
	"turnout/clicklog/reports"
	"turnout/node/copies"
	"turnout/node/datadir"
	"turnout/raftstore/state/datasets"
	"turnout/raftstore/state/erasures"
	"turnout/sales/state/conversions"
)

// copiedLogShare is the divisor of --click-disk that gives the disk space for the logs of all other
// nodes' datasets together.
const copiedLogShare = 4

// openCopies creates the manager that copies click data between this node and the others.
func (n *Node) openCopies() error {
	budget, err := n.diskBudget()
	if err != nil {
		return err
	}
	n.copies = copies.New(copies.Options{
		NodeID:    n.id,
		ClusterID: n.identity.ClusterID(),
		Dir:       n.dir.File(datadir.DatasetsDir),
		Own: &copies.Data{
			Dir: n.dir.Path, Log: n.clicks, Counter: n.stats, Columns: n.columns, Reports: n.reports, Attribution: n.attribution, Shippers: n.shippers,
		},
		Store:          n.store,
		Registry:       datasets.Of(n.store),
		LacksHistoryOf: conversions.Of(n.store).LacksHistoryOf,
		ErasureOrders:  erasures.Of(n.store).ErasureOrders,
		Restart:        n.requestRestart,
		Open:           n.openDataset,
		Call: func(ctx context.Context, node, path string, body []byte) (*http.Response, error) {
			return n.network.CallService(ctx, node, "datasets", path, body)
		},
		Peer:      n.health.Peer,
		Retention: clicklog.Retention{Keep: n.options.Parsed.ClickKeep, Now: n.dir.Retention.Now, MaxBytes: budget / copiedLogShare},
		Logger:    n.logger.With("component", "copies"),

		FinalSyncTimeout: n.options.Tuning.FinalSyncTimeout,
		VerifyInterval:   n.options.Tuning.VerifyInterval,
	})
	n.clicks.ExpectRepairs(n.copies.HasCopy)
	n.network.OnService("datasets", n.copies.Handler())
	return nil
}

// openDataset opens the files in dir that are derived from the click log of another node. They get
// the same limits as this node's own.
func (n *Node) openDataset(dir string, log *clicklog.Log, logger *slog.Logger) (d *copies.Data, err error) {
	d = &copies.Data{Dir: dir, Log: log}
	if d.Attribution, err = n.newRecorder(dir, log, logger); err != nil {
		return nil, err
	}
	if d.Counter, d.Columns, err = n.openCounter(dir, log, d.Attribution, logger); err != nil {
		return nil, err
	}
	d.Reports = reports.NewEngine(d.Counter.DB, d.Columns, logger)
	return d, nil
}

// adminDatasets implements [clicks.Datasets].
type adminDatasets struct{ *copies.Manager }

func (a adminDatasets) Use(name string, fn func(clicks.LocalDataset) error) error {
	return a.Manager.Use(name, func(d *copies.Data, missingSince time.Time, gaps []api.ReportGap) error {
		return fn(clicks.LocalDataset{Stats: d.Counter.DB.Link, Reports: d.Reports, MissingSince: missingSince, Gaps: gaps})
	})
}

// clusterStatus returns the response to GET /v1/cluster.
func (n *Node) clusterStatus() api.Cluster {
	n.alerts.Refresh(n.ctx)
	c, clickData := n.health.Cluster(), n.copies.Status()
	c.ClickData = &clickData
	n.alerts.AddTo(&c)
	return c
}
