// Package keeper runs the background work for the replicated ledger of conversions, which is stored by
// package [turnout/sales/state/conversions].
//
// Each node attributes the conversions that it receives to their clicks and partners. The leader
// starts the ledger, attributes the conversions whose clicks were not found at once, packs them for
// reports, prunes old ones, and keeps the months of statements in their time zone.
package keeper

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"turnout/internal/retry"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/sales/attribution"
	"turnout/sales/credit"
	"turnout/sales/state/conversions"
)

// Store is the subset of [raftstore.Store] that a Keeper uses.
type Store interface {
	credit.Store
	Settings() link.Settings
	UseLevel(ctx context.Context, level uint64) error
}

// Ledger is the subset of [conversions.Conversions] that a Keeper uses.
type Ledger interface {
	LedgerState() conversions.LedgerState
	StartLedger(ctx context.Context) error
	OutboxChanged() <-chan struct{}
	UnattributedConversions(waiting bool, after conversions.EntryID, limit int) ([]conversions.Unattributed, error)
	AttributeConversions(ctx context.Context, lookups []conversions.Lookup) error
	PackLedger(ctx context.Context) error
	PruneLedger(ctx context.Context) error
	FinishMigration(ctx context.Context) error
	ReconcileCarryovers(ctx context.Context) error
}

// Partners is the subset of [partners.Partners] that a Keeper uses.
type Partners interface {
	credit.Partners
	CouponOwner(code string, at time.Time) (string, error)
}

// A Keeper does a node's share of the work for the ledger. All exported fields are required.
type Keeper struct {
	Store    Store
	Ledger   Ledger
	Partners Partners
	Origins  attribution.Source
	IsLeader func() bool
	Now      func() time.Time
	Logger   *slog.Logger
	// Postpone reports whether the given command level should not be used until it is needed.
	Postpone func(level uint64) bool
	// SubmitHistory does what upgrade.Submitter.Submit does.
	SubmitHistory func(context.Context) error
	// UseTimeZone does what statements.Statements.UseTimeZone does.
	UseTimeZone func(context.Context, *time.Location) error

	lookingUp  atomic.Bool // whether a lookup that Attribute started is in progress
	retryAt    time.Time   // when to look up the clicks of the waiting conversions again
	packAt     time.Time
	zone       *time.Location // of statements
	pruneAt    time.Time
	reconciled bool
}

const (
	batchInterval = 100 * time.Millisecond // lets many conversions share one lookup and one Raft entry
	idleInterval  = 250 * time.Millisecond
	retryInterval = time.Second
	packInterval  = 2 * time.Second
	pruneInterval = time.Hour
)

// Run works until ctx is done. Errors are logged and retried, so Run always returns nil.
func (k *Keeper) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() {
		k.repeat(ctx, "can't add this node's earlier conversions to the ledger yet; retrying", k.SubmitHistory)
	})
	wg.Go(func() {
		k.repeat(ctx, "can't pack the ledger of conversions, so reports may be slow; retrying", k.pack)
	})
	wg.Go(func() {
		k.repeat(ctx, "can't change the time zone of statements; retrying", k.followTimeZone)
	})
	wg.Go(func() {
		k.repeat(ctx, "can't add a removed node's earlier conversions to reports; retrying", k.reconcile)
	})
	k.repeat(ctx, "can't update the ledger of conversions; retrying", k.lead)
	wg.Wait()
	return nil
}

// repeat calls step whenever conversions change, and periodically, until ctx is done. It logs message
// when step starts to fail for another reason than the state of the cluster.
func (k *Keeper) repeat(ctx context.Context, message string, step func(context.Context) error) {
	for failing := false; ctx.Err() == nil; {
		changed, start := k.Ledger.OutboxChanged(), time.Now()
		err := step(ctx)
		switch {
		case ctx.Err() != nil:
		case err == nil, errors.Is(err, raftstore.ErrUpgrade), errors.Is(err, raftstore.ErrNoLeader):
			failing = false
		default:
			if !failing {
				k.Logger.Warn(message, "error", err)
			}
			failing = true
			retry.Sleep(ctx, retryInterval)
		}
		select {
		case <-ctx.Done():
		case <-time.After(idleInterval):
		case <-changed:
			retry.Sleep(ctx, batchInterval-time.Since(start))
		}
	}
}

// lead does the leader's work. It does nothing on other nodes.
func (k *Keeper) lead(ctx context.Context) error {
	if !k.IsLeader() || k.Ledger.LedgerState() == conversions.LedgerOff && k.Postpone(module.LevelLedger) {
		return nil
	}
	if err := k.Ledger.StartLedger(ctx); err != nil {
		return err
	}
	if err := k.Ledger.FinishMigration(ctx); err != nil {
		return err
	}
	for level := uint64(module.LevelCredit); level <= module.LatestLevel; level++ {
		if k.Postpone(level) {
			break
		}
		if err := k.Store.UseLevel(ctx, level); err != nil {
			return err
		}
	}
	if err := k.attributeAll(ctx); err != nil || time.Now().Before(k.pruneAt) {
		return err
	}
	k.pruneAt = time.Now().Add(pruneInterval)
	return k.Ledger.PruneLedger(ctx)
}

// reconcile reconciles the carryovers once, if this node is the leader.
func (k *Keeper) reconcile(ctx context.Context) error {
	if k.reconciled || !k.IsLeader() || k.Ledger.LedgerState() != conversions.LedgerComplete ||
		k.Store.LevelInUse() < module.LevelCredit && !k.Postpone(module.LevelCredit) { // An older member would refuse the result.
		return nil
	}
	err := k.Ledger.ReconcileCarryovers(ctx)
	k.reconciled = err == nil
	return err
}

// followTimeZone makes the months of statements follow the setting, if this node is the leader.
func (k *Keeper) followTimeZone(ctx context.Context) (err error) {
	if !k.IsLeader() {
		return nil
	}
	settings := k.Store.Settings()
	if k.zone == nil || k.zone.String() != cmp.Or(settings.StatementTimeZone, "UTC") {
		if k.zone, err = settings.StatementZone(); err != nil {
			return err
		}
	}
	return k.UseTimeZone(ctx, k.zone)
}

// pack packs the ledger if this node is the leader and that is due. An import can invalidate the same
// blocks again and again, so a long pass is followed by a long pause.
func (k *Keeper) pack(ctx context.Context) error {
	start := time.Now()
	if !k.IsLeader() || start.Before(k.packAt) {
		return nil
	}
	err := k.Ledger.PackLedger(ctx)
	k.packAt = time.Now().Add(max(retryPause*time.Since(start), packInterval))
	return err
}
