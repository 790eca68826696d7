package raftstore

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"turnout/internal/background"
	"turnout/internal/boltcheck"
	"turnout/raftstore/fence"
	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
	"turnout/raftstore/table"
)

// fsm is the store's state machine. Raft calls it through an [applyQueue]. Its methods never run
// concurrently.
type fsm struct{ s *Store }

func (f fsm) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies committed entries. It decodes them all, writes them in one transaction,
// publishes the changes in memory, and then wakes any waiters. It returns a result for each entry,
// or nil for an entry that was already applied. Slow batches run at a low priority so that they do
// not delay redirects.
func (f fsm) ApplyBatch(logs []*raft.Log) (results []any) {
	f.s.applyMu.Lock()
	defer f.s.applyMu.Unlock()
	if !isSlowBatch(logs) {
		return f.applyBatch(logs)
	}
	background.Run(func() { results = f.applyBatch(logs) })
	return results
}

// slowBatchBytes is the size at which a batch takes several milliseconds to apply.
const slowBatchBytes = 32 << 10

// isSlowBatch estimates whether applying logs would take long enough to delay redirects.
func isSlowBatch(logs []*raft.Log) bool {
	bytes := 0
	for _, l := range logs {
		bytes += len(l.Data)
		if l.Type != raft.LogCommand || len(l.Data) < envelopeHead {
			continue
		}
		if k := kindByNumber(l.Data[1]); k != nil && k.has(module.Slow) {
			return true
		}
	}
	return bytes >= slowBatchBytes
}

func (f fsm) applyBatch(logs []*raft.Log) []any {
	results, err := f.tryBatch(logs)
	if err != nil {
		panic("FATAL: " + err.Error())
	}
	return results
}

// tryBatch applies logs. It can return an error only while the store is opening or links.db is
// being rebuilt. At other times, write errors are handled by [fence.Fence.Write].
func (f fsm) tryBatch(logs []*raft.Log) ([]any, error) {
	start := time.Now()
	results := make([]any, len(logs))
	pending := decodeEntries(logs, f.s.applied.Load())
	if len(pending) == 0 {
		return results, nil
	}
	tx, err := f.s.commit(f.s.applyTimeout(pending), func(tx *applyTx) error {
		for _, e := range pending {
			r, err := e.apply(tx)
			if err != nil {
				return fmt.Errorf("apply entry %d: %w", e.log.Index, err)
			}
			results[e.position] = r
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("store entries %d to %d: %w", pending[0].log.Index, logs[len(logs)-1].Index, err)
	}
	f.s.publish(tx)
	f.s.metrics.apply.Observe(time.Since(start).Seconds())
	return results, nil
}

// An entry is a decoded log entry that is committed but not yet applied.
type entry struct {
	log      *raft.Log
	position int
	command  command         // nil for Raft's own entries, which still advance the applied index
	author   *history.Author // nil if the change is not recorded in the history
	at       stamp
}

func (e *entry) apply(tx *applyTx) (r result, err error) {
	switch {
	case e.command != nil:
		tx.level = max(tx.level, requiredLevel(e.command))
		r, err = e.applyCommand(tx, e.at)
	case e.log.Type == raft.LogConfiguration:
		err = tx.applyConfiguration(e.log.Index, raft.DecodeConfiguration(e.log.Data).Servers)
	}
	tx.applied, tx.term = e.log.Index, e.log.Term
	return r, err
}

// applyCommand applies the entry's command and records it in the history.
func (e *entry) applyCommand(tx *applyTx, at stamp) (r result, err error) {
	if err := tx.startHistoryEntry(e.author, at); err != nil {
		return r, err
	}
	if r, err = applyCommand(tx, e.command, at); err != nil {
		return r, err
	}
	return r, tx.endHistoryEntry()
}

// decodeEntries decodes the entries with an index above applied. It panics if an entry cannot be
// decoded (invariant I5).
func decodeEntries(logs []*raft.Log, applied uint64) []entry {
	pending := make([]entry, 0, len(logs))
	for i, l := range logs {
		if l.Index <= applied {
			continue
		}
		e := entry{log: l, position: i}
		if l.Type == raft.LogCommand {
			var err error
			if e.command, e.author, e.at, err = decodeEntry(l.Data, false); err != nil {
				panic(fmt.Sprintf("FATAL: entry %d: %v", l.Index, err))
			}
			e.at.Index = l.Index
		}
		pending = append(pending, e)
	}
	return pending
}

// commit runs fn in a write transaction on links.db. If the disk is full or links.db has to be
// rebuilt, fn runs again in a new transaction. commit can return an error only while the store is
// opening or is replaying the log for a rebuild. At other times, write errors are handled by
// [fence.Fence.Write].
func (s *Store) commit(timeout time.Duration, fn func(*applyTx) error) (*applyTx, error) {
	var tx *applyTx
	update := func() error {
		return s.linksDB.current().Update(func(btx *bbolt.Tx) (err error) {
			limitFreeList(btx.DB())
			if tx, err = s.newApplyTx(btx); err != nil {
				return err
			}
			if err = fn(tx); err != nil {
				return err
			}
			if err = writeStaging(btx, tx.staging); err != nil {
				return err
			}
			if tx.Reload {
				publishers, err := loadModules(btx)
				if err != nil {
					return err
				}
				for _, publish := range publishers {
					tx.AfterCommit(func() { publish(s) })
				}
			}
			return writeState(btx, &tx.state)
		})
	}
	err := s.fence.WriteWithin("links.db", timeout, func() error {
		err := boltcheck.Guard(update)
		if !isDamage(err) || !s.fence.Armed() {
			return err
		}
		if err := s.rebuildWithCooldown(err); err != nil {
			return err
		}
		return boltcheck.Guard(update)
	})
	return tx, err
}

// publish makes the changes of a committed transaction visible to readers.
func (s *Store) publish(tx *applyTx) {
	t := s.table.Load()
	// If a replacement was committed, applyStageChange copies the settings to the new table
	// instead.
	if tx.controlCloned && !tx.hasSwap() {
		t.SetSettings(tx.control.settings)
		for _, host := range tx.changedHosts {
			setDomain(t, tx.control, host)
		}
	}
	for _, c := range tx.tableUpdates {
		to := s.table.Load()
		if c.staged {
			to = s.staged
		}
		switch {
		case c.stage != stageUnchanged:
			s.applyStageChange(c.stage, tx.control)
		case c.put != nil:
			to.Put(c.put)
		default:
			to.Delete(*c.deleted)
		}
	}
	s.publishControl(tx.control)
	s.levelInUse.Store(tx.level)
	tx.RunAfterCommit()
	if tx.registryCloned {
		s.members.notify()
	}
	s.setApplied(tx.applied)
}

// applyStageChange creates, discards or activates the table that holds the new links of a
// replacement.
func (s *Store) applyStageChange(c stageChange, ctl *controlData) {
	switch c {
	case stageBegun:
		s.staged = table.New()
	case stageAborted:
		s.staged = nil
	case stageSwapped:
		setControl(s.staged, ctl)
		s.table.Store(s.staged)
		s.staged = nil
	}
}

// setControl copies the cluster and domain settings to t, which must not have any settings yet.
func setControl(t *table.Table, c *controlData) {
	t.SetSettings(c.settings)
	for host := range c.domains {
		setDomain(t, c, host)
	}
}

func setDomain(t *table.Table, c *controlData, host string) {
	if e, ok := c.domains[host]; ok {
		t.SetDomain(host, &e.Settings)
	} else {
		t.SetDomain(host, nil)
	}
}

// Snapshot opens a read transaction, which takes constant time. Persist then streams from that
// transaction while later entries are applied.
func (f fsm) Snapshot() (raft.FSMSnapshot, error) {
	f.s.applyMu.Lock()
	defer f.s.applyMu.Unlock()
	tx, err := f.s.linksDB.current().Begin(false)
	if err != nil {
		return nil, fmt.Errorf("open snapshot: %w", err)
	}
	return &snapshot{tx: tx, links: f.s.table.Load().Len(), onDamage: f.s.rebuildAfterDamage}, nil
}

// Restore replaces the whole state with the snapshot in r. Readers see the old state until the new
// one is complete on disk and in memory, and keep seeing it if Restore fails.
func (f fsm) Restore(r io.ReadCloser) (err error) {
	defer func() { err = errors.Join(err, r.Close()) }()
	f.s.applyMu.Lock()
	defer f.s.applyMu.Unlock()
	var img *image
	background.Run(func() { img, err = stageSnapshot(r, f.s.linksPath()) })
	// If Restore returned the error, the leader would resend the snapshot forever.
	if errors.Is(err, ErrNewerFormat) {
		panic(fmt.Sprintf("FATAL: take in a snapshot of another node: %v", err))
	}
	if err != nil {
		if fence.IsDiskError(err) {
			f.s.fence.Fail("links.db", err) // Otherwise the leader would keep sending snapshots.
		}
		return fmt.Errorf("restore snapshot: %w", err)
	}
	var db *bbolt.DB
	if err := f.s.fence.Write("links.db", func() (err error) {
		db, err = installSnapshot(f.s.linksPath())
		return err
	}); err != nil {
		return fmt.Errorf("restore snapshot of index %d: %w", img.applied, err)
	}
	f.s.linksDB.replace(db)
	f.s.publishImage(img)
	f.s.members.notify()
	return nil
}
