package conversions

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// Before the ledger existed, Bucket had only the current version of recent conversions, and each
// node counted the versions in its own click log. The migration combines the two:
//
//  1. The leader proposes [Start] once all members support it. From then on, every new version enters
//     the ledger.
//  2. Each node submits its [History] with [Migrate] commands. A version that is still in its click
//     log joins its entry, with its time and click. What else the node has counted becomes
//     carryovers.
//  3. When all nodes have done so, the leader walks through Bucket with [Sweep] commands. A version
//     that no log had is added with an estimated time. It counts in reports only if no carryover can
//     include it, as after a backup was restored.
//
// Every step can be repeated without effect. Reports use the nodes' own counts until the last Sweep.

var errBadSequence = errors.New("the version's number does not fit its previous version")

// Start is the command that creates the ledger.
type Start struct{}

// AppendBody implements [module.Command].
func (Start) AppendBody(dst []byte) []byte { return dst }

// DecodeStart decodes a command written by [Start.AppendBody].
func DecodeStart(d *record.Decoder) (Start, error) { return Start{}, d.Done() }

// Apply creates the ledger, unless it exists. A cluster that has never had a conversion needs no
// migration.
func (Start) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t, err := store.begin(tx)
	if err != nil || t.ledger.meta.state != LedgerOff {
		return module.Result{Index: at.Index}, err
	}
	t.ledger.meta.state = LedgerMigrating
	if t.next == 1 {
		t.ledger.meta.state = LedgerComplete
	}
	// The versions in the outboxes may reach a click log only after its node has read it.
	c := t.outbox.Cursor()
	for k, v := c.Seek([]byte{1}); k != nil; k, v = c.Next() {
		p, err := decodePending(k, v)
		if err == nil {
			err = t.ledger.merge(&LoggedVersion{Pending: p})
		}
		if err != nil {
			return module.Result{}, err
		}
	}
	tx.AfterCommit(store.notify)
	return module.Result{Index: at.Index}, t.ledger.flush()
}

// StartLedger creates the ledger, unless it exists. It must be called on the leader. It fails with
// raftstore.ErrUpgrade if a member is too old, or with a common write error (see
// raftstore.Store.Put).
func (s *Conversions) StartLedger(ctx context.Context) error {
	if s.LedgerState() != LedgerOff {
		return nil
	}
	_, err := s.log.Propose(ctx, Start{})
	return err
}

// demandLedger starts the ledger if this node can, and returns its state. An upgraded single node
// postpones the start until the ledger is needed, because it cannot be rolled back afterwards.
func (s *Conversions) demandLedger(ctx context.Context) LedgerState {
	if state := s.LedgerState(); state != LedgerOff || !s.log.IsLeader() {
		return state
	}
	_ = s.StartLedger(ctx) // The caller carries on without a ledger.
	return s.LedgerState()
}

// Restore copies records from a backup into Bucket. The backup may be older than the ledger, so
// Restore begins a new migration. A newer backup overwrites that with the state of its own ledger.
func Restore(_ *Conversions, tx *module.Tx, records []record.Sealed, _ module.Stamp) error {
	l, err := beginLedger(tx)
	if err != nil {
		return err
	}
	tx.Reload = true
	// The backup's entries are stored verbatim, so they would not invalidate any block.
	if err := l.dropAllBlocks(); err != nil {
		return err
	}
	for _, r := range records {
		if err := tx.PutSealed(l.versions, r.Key, r.Value); err != nil {
			return err
		}
	}
	if l.meta.state != LedgerOff {
		l.meta = ledgerMeta{state: LedgerMigrating, serial: l.meta.serial}
	}
	return l.flush()
}

// Migrate is the command that adds a batch of a node's history to the ledger.
type Migrate struct {
	node    string
	history History
	last    bool
}

// Proposer implements [module.MemberCommand].
func (c Migrate) Proposer() string { return c.node }

// AppendBody implements [module.Command].
func (c Migrate) AppendBody(dst []byte) []byte {
	return c.history.Append(record.AppendBool(record.AppendString(dst, c.node), c.last))
}

// DecodeMigrate decodes a command written by [Migrate.AppendBody].
func DecodeMigrate(d *record.Decoder) (Migrate, error) {
	c := Migrate{node: d.Name("node id"), last: d.Bool("end"), history: ReadHistory(d)}
	return c, d.Done()
}

// awaits reports whether the migration still needs the history of the given node.
func (m *ledgerMeta) awaits(node string) bool {
	return m.state == LedgerMigrating && len(m.sweepFrom) == 0 && !slices.Contains(m.submitted, node)
}

// Apply stores the history. It does nothing if the node has already submitted its last batch.
func (c Migrate) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	l, err := beginLedger(tx)
	if err != nil || !l.meta.awaits(c.node) {
		return module.Result{Index: at.Index}, err
	}
	for i := range c.history.Versions {
		if err := l.merge(&c.history.Versions[i]); err != nil {
			return module.Result{}, err
		}
	}
	for i := range c.history.Carryovers {
		if err := l.putCarryover(c.node, &c.history.Carryovers[i]); err != nil {
			return module.Result{}, err
		}
	}
	if c.last {
		l.meta.submitted = append(l.meta.submitted, c.node)
	}
	tx.AfterCommit(store.notify)
	return module.Result{Index: at.Index}, l.flush()
}

// merge adds a version from before the ledger to its entry, creating the entry if necessary.
func (l *ledgerTx) merge(v *LoggedVersion) error {
	stored, err := readCurrent(l.versions, v.ClickID, v.TxID)
	if err != nil {
		return err
	}
	old, e, err := l.edit(&v.Conversion, stored)
	if err != nil {
		return err
	}
	if v.Previous != nil {
		e.setVersion(EntryVersion{Version: *v.Previous, Seq: v.Seq - 1, Estimated: true})
	}
	e.setVersion(EntryVersion{Version: Version{Status: v.Status, Payout: v.Payout, Currency: v.Currency}, Seq: v.Seq, Time: v.Reported})
	if e.Click < v.Click {
		partner := e.Partner
		e.Attribution = v.Attribution
		if partner != "" {
			e.Partner = partner
		}
	}
	if e.Slug == "" {
		e.Domain, e.Slug = v.Domain, v.Slug
	}
	if len(e.Tags) == 0 && e.Versions[0].Source == SourceUnknown {
		e.Tags = v.Tags
	}
	return l.store(old, e, stored)
}

func (l *ledgerTx) putCarryover(node string, c *Carryover) error {
	if err := l.tx.Put(l.index, c.key(node), c.append(nil)); err != nil {
		return err
	}
	end := c.Time.Add(time.Hour)
	latest, err := l.carriedUntil(c.Link)
	if err != nil || !end.After(latest) {
		return err
	}
	return l.tx.Put(l.index, numberKey(keyCarriedLink, c.Link), record.AppendTime(nil, end))
}

// carriedUntil returns the end of the latest carryover of a link, or the zero time if it has none.
func (l ledgerView) carriedUntil(link uint64) (time.Time, error) {
	body, err := module.Get(l.index, numberKey(keyCarriedLink, link))
	if body == nil || err != nil {
		return time.Time{}, err
	}
	return decodeTime(body)
}

// NeedsHistory reports whether the migration is waiting for this node's history.
func (s *Conversions) NeedsHistory() (bool, error) {
	m, err := s.ledgerMeta()
	return m.awaits(s.log.NodeID()), err
}

// LacksHistoryOf reports whether the ledger has yet to receive the history of the given node. If the
// node is removed before that, reports lose the conversions that only it has counted.
func (s *Conversions) LacksHistoryOf(node string) bool {
	m, _ := s.ledgerMeta()
	return m.state == LedgerOff || m.awaits(node)
}

// SubmitHistory replicates a batch of this node's history. last marks the final batch. The encoding
// of h must fit in a Raft entry. SubmitHistory can be called on any node, and is idempotent. It fails
// with a common write error (see raftstore.Store.Put).
func (s *Conversions) SubmitHistory(ctx context.Context, h History, last bool) (err error) {
	c := Migrate{node: s.log.NodeID(), history: h, last: last}
	if last {
		_, _, err = s.log.Submit(ctx, c)
	} else {
		_, _, err = s.log.Replicate(ctx, c)
	}
	return err
}

// Sweep is the command that completes the entries of up to maxPrune records in Bucket. The result's
// More field is set if records remain.
type Sweep struct{}

// AppendBody implements [module.Command].
func (Sweep) AppendBody(dst []byte) []byte { return dst }

// DecodeSweep decodes a command written by [Sweep.AppendBody].
func DecodeSweep(d *record.Decoder) (Sweep, error) { return Sweep{}, d.Done() }

// canSweep reports whether a migration is in progress and has the histories of all nodes.
func (m *ledgerMeta) canSweep(nodes []string) bool {
	return m.state == LedgerMigrating && !slices.ContainsFunc(nodes, m.awaits)
}

// Apply continues the sweep, and marks the ledger as complete at the end of Bucket. It does nothing
// while a node has yet to submit its history.
func (Sweep) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	l, err := beginLedger(tx)
	if err != nil || !l.meta.canSweep(tx.State.Nodes()) {
		return module.Result{Index: at.Index}, err
	}
	for range maxPrune {
		key, value := l.versions.Cursor().Seek(l.meta.sweepFrom)
		if key == nil {
			l.meta = ledgerMeta{state: LedgerComplete, serial: l.meta.serial}
			break
		}
		l.meta.sweepFrom = append(bytes.Clone(key), 0)
		if err := l.sweep(key, value); err != nil {
			return module.Result{}, err
		}
	}
	tx.AfterCommit(store.notify)
	return module.Result{Index: at.Index, More: l.meta.state != LedgerComplete}, l.flush()
}

// sweep creates the entry for a record of Bucket if it has none, and decides whether reports count
// the entry's estimated versions.
func (l *ledgerTx) sweep(key, value []byte) error {
	stored, err := unsealStoredVersion(key, value)
	if err != nil {
		return err
	}
	clickID, txID, _ := bytes.Cut(key, []byte{0})
	old, e, err := l.edit(&Conversion{ClickID: string(clickID), Clicked: stored.clicked, TxID: string(txID)}, &stored)
	if err != nil || !slices.ContainsFunc(e.Versions, func(v EntryVersion) bool { return v.Estimated }) {
		return err
	}
	until, err := l.carriedUntil(e.Link)
	if err != nil {
		return err
	}
	e.carried = until.After(e.Clicked)
	return l.store(old, e, &stored)
}

// FinishMigration completes the ledger if all nodes have submitted their history, and otherwise does
// nothing. It must be called on the leader. It fails with a common write error (see
// raftstore.Store.Put).
func (s *Conversions) FinishMigration(ctx context.Context) error {
	m, err := s.ledgerMeta()
	for more := m.canSweep(s.log.Nodes()); more && err == nil; {
		var r module.Result
		r, err = s.log.Propose(ctx, Sweep{})
		more = r.More
	}
	return err
}
