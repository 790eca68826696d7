// Package erasure finds and erases a person's data on one node.
//
// An erasure is a replicated order; package [turnout/raftstore/state/erasures] describes its
// stages. Each node runs a [Service], which does the node's part of every open order and reports
// the progress to the cluster.
//
// Within a dataset, the click log is erased last, because its records are needed to find the
// person's rows in the other files. The IDs of the clicks are added to the order before anything is
// erased. A node that crashes at any point therefore repeats the round with the same result.
package erasure

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
	"turnout/internal/retry"
	"turnout/raftstore"
	"turnout/raftstore/state/erasures"
	"turnout/sales/postbacklog"
	"turnout/sales/state/conversions"
)

const (
	// Deadline is the time in which an order is complete if all nodes are up.
	Deadline = 24 * time.Hour

	// interimPurgeDelay is the age at which a node purges its store even though the order is still
	// waiting for other nodes.
	interimPurgeDelay = Deadline / 2

	// followerDelay is how long a node waits before it purges, so that the other nodes can receive
	// the log entries that it is about to delete.
	followerDelay = time.Second

	// purgeTimeout limits one attempt to purge, which has to wait for long reads such as backups.
	// Other orders can't advance meanwhile.
	purgeTimeout = 15 * time.Minute

	pollInterval = time.Second // how often the clock and the members are checked
	maxBackoff   = time.Minute

	// quietFailures is the number of failed attempts that are not yet reported as a problem.
	quietFailures = 2
)

// Options configures a Service. All fields are required.
type Options struct {
	NodeID    string
	Store     *raftstore.Store
	Postbacks *postbacklog.Log
	Logger    *slog.Logger

	// Datasets calls fn for each dataset on this node, starting with the node's own. It fails if it
	// can't include them all.
	Datasets func(ctx context.Context, fn func(*Dataset) error) error
	// Cluster returns the health of the members.
	Cluster func() api.Cluster
}

// A Service creates erasure orders, carries them out on this node, and describes their progress. It
// is safe for concurrent use.
type Service struct {
	opts Options
	busy chan struct{} // semaphore that is held while datasets are being erased

	jobs map[string]*job // by order ID; used only by Run

	openDesc *prometheus.Desc
}

// A job is this node's work on one order.
type job struct {
	progress erasures.Progress // may be ahead of the replicated progress
	failures int               // consecutive failed attempts
	retryAt  time.Time
}

// New returns a Service. Call [Service.Run] to carry out orders.
func New(o Options) *Service {
	return &Service{
		opts: o, busy: make(chan struct{}, 1), jobs: map[string]*job{},
		openDesc: prometheus.NewDesc("turnout_erasures_open", "Erasures that are not complete yet, on all nodes.", nil, nil),
	}
}

// Run carries out orders until ctx is done. Errors are logged and retried, so Run always returns
// nil.
func (s *Service) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		changed := erasures.Of(s.opts.Store).ErasuresChanged()
		if orders, err := erasures.Of(s.opts.Store).ErasureOrders(false); err == nil { // The store reports its own errors.
			s.advanceAll(ctx, orders)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(pollInterval):
		}
	}
	return nil
}

// advanceAll does the work that is due for the given orders, which must be all the open ones.
func (s *Service) advanceAll(ctx context.Context, orders []erasures.Order) {
	jobs := make(map[string]*job, len(orders))
	var purged purge
	for i := range orders {
		o := &orders[i]
		j := s.jobs[o.ID]
		if j == nil {
			j = &job{progress: o.Nodes[s.opts.NodeID]}
		}
		jobs[o.ID] = j
		if ctx.Err() != nil || time.Now().Before(j.retryAt) {
			continue
		}
		if err := s.advance(ctx, o, j, orders, &purged); err == nil {
			j.failures = 0
		} else if ctx.Err() == nil {
			s.fail(ctx, o, j, err)
		}
	}
	s.jobs = jobs
}

// A purge is the result of [raftstore.Store.Purge].
type purge struct {
	index uint64 // 0 if there was no purge
	kept  []string
}

// advance does this node's next step for o, if one is due, and reports it. If it purges the store,
// it does so for all orders and records that in last.
func (s *Service) advance(ctx context.Context, o *erasures.Order, j *job, all []erasures.Order, last *purge) error {
	p, store := &j.progress, s.opts.Store
	// The migration into the ledger copies click data, so it must end before the last search. That search
	// also needs a leader, because what it finds starts another round, and would be forgotten in a restart.
	_, hasLeader := store.Leader()
	searching := o.Stage == erasures.Erasing ||
		o.Stage == erasures.Verifying && hasLeader && isDue(o.VerifyAt) && conversions.Of(store).LedgerState() != conversions.LedgerMigrating
	purging := o.Stage == erasures.Purging || isDue(o.Created.Add(interimPurgeDelay))
	if o.Stage == erasures.Purging {
		p.Unmatched = nil // The fingerprints must not enter the Raft log again.
	}
	switch {
	case searching && p.Round < o.Round:
		if err := s.carryOut(ctx, o, p); err != nil {
			return err
		}
	case purging && p.Purged < o.Index:
		if last.index == 0 {
			var index uint64
			for i := range all {
				index = max(index, all[i].Index)
			}
			retry.Sleep(ctx, followerDelay)
			purgeCtx, cancel := context.WithTimeout(ctx, purgeTimeout)
			kept, err := store.Purge(purgeCtx, index)
			cancel()
			if err != nil {
				return err
			}
			*last = purge{index, kept}
		}
		p.Purged = last.index
		for _, name := range last.kept {
			if note := name + ": it is a copy of the store from before a recovery; delete it"; !slices.Contains(p.Left, note) {
				p.Left = append(p.Left, note)
			}
		}
	case j.failures == 0 && !o.FinishedByAll(erasures.Of(store).ErasureNodes()):
		// If all have finished, the order was waiting for a node that has been removed since.
		return nil
	}
	p.Problem = ""
	return s.report(ctx, o, j)
}

// isDue reports whether t has passed. A time that is further ahead than any order takes comes from
// a wrong clock, and counts as passed too.
func isDue(t time.Time) bool {
	wait := time.Until(t)
	return wait <= 0 || wait > Deadline
}

func (s *Service) report(ctx context.Context, o *erasures.Order, j *job) error {
	err := erasures.Of(s.opts.Store).ReportErasure(ctx, o.ID, j.progress)
	if errors.Is(err, raftstore.ErrNotFound) {
		return nil // This node has yet to learn that the order is complete.
	}
	return err
}

// fail schedules another attempt after err, and reports err to the cluster if it persists.
func (s *Service) fail(ctx context.Context, o *erasures.Order, j *job, err error) {
	j.retryAt = time.Now().Add(retry.Backoff(pollInterval, maxBackoff, min(j.failures, 16)))
	j.failures++
	if j.failures <= quietFailures || j.progress.Problem == err.Error() {
		return
	}
	s.opts.Logger.Warn("can't carry out an erasure yet; retrying", "erasure", o.ID, "error", err)
	j.progress.Problem = err.Error()
	_ = s.report(ctx, o, j) // If this fails, the node is still listed as pending.
}

// Describe implements [prometheus.Collector].
func (s *Service) Describe(ch chan<- *prometheus.Desc) { ch <- s.openDesc }

// Collect implements [prometheus.Collector].
func (s *Service) Collect(ch chan<- prometheus.Metric) {
	orders, err := erasures.Of(s.opts.Store).ErasureOrders(false)
	if err != nil {
		ch <- prometheus.NewInvalidMetric(s.openDesc, err)
		return
	}
	ch <- prometheus.MustNewConstMetric(s.openDesc, prometheus.GaugeValue, float64(len(orders)))
}
