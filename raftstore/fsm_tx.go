package raftstore

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
)

// A result is the outcome of applying a command on this node.
type result struct {
	rejection error // why the command was rejected without effect; nil on success
	index     uint64
	link      *link.Link
	created   bool
	outcomes  []Outcome
	replaced  ReplaceResult
	// change is the ID of the history record that the command started, or 0 if it started none.
	change uint64
	more   bool // the work is incomplete and needs another command
	// reply is returned to the node that proposed the command. See Store.submit.
	reply []byte
}

// A tableUpdate is a change to the in-memory table that is made after the transaction commits. It
// stores a link, deletes a link, or marks the start or end of a replacement.
type tableUpdate struct {
	put     *link.Link
	deleted *link.Key
	// staged selects the table of the replacement in progress instead of the active table.
	staged bool
	stage  stageChange
}

// An applyTx applies one batch of log entries. It writes to links.db in a single transaction, and
// collects the in-memory changes to publish after the commit. Only the state machine's goroutine
// uses it.
type applyTx struct {
	state
	links, domains, tokens  *bbolt.Bucket
	requests, requestsByAge *bbolt.Bucket
	// These buckets hold the data of a replacement in progress. See the staging type.
	staged, dirtyKeys, stagedCommandBucket *bbolt.Bucket
	linkCursor, versionCursor              *bbolt.Cursor // on links and their versions; reused because Bucket.Get allocates
	module.Tx
	s *Store

	staging *staging // nil unless a replacement is in progress

	tableUpdates   []tableUpdate
	changedHosts   []string     // domains whose settings changed
	control        *controlData // the published data, or a private copy if controlCloned is set
	controlCloned  bool
	registryCloned bool // control.registry is a private copy
	secretsCloned  bool // control.secrets is a private copy

	// The following fields track how the current command is recorded in the history. They are reset
	// by startHistoryEntry.
	change                    *history.Change // nil if the command is not recorded
	changeDirty               bool            // whether the change must be stored when the command ends
	multiCommand              bool            // whether the change spans several commands
	versionKeyBuf, versionBuf []byte          // reusable buffers

	scratch []byte
}

func (s *Store) newApplyTx(tx *bbolt.Tx) (*applyTx, error) {
	st, err := readState(tx)
	if err != nil {
		return nil, err
	}
	g, err := readStaging(tx)
	a := &applyTx{
		state:         st,
		domains:       bucketDomains.of(tx),
		tokens:        bucketTokens.of(tx),
		requests:      bucketRequests.of(tx),
		requestsByAge: bucketRequestsByAge.of(tx),
		s:             s,
		staging:       g,
		control:       s.control.Load(),
	}
	a.Tx = module.Tx{Bolt: tx, State: a}
	a.openBuckets()
	return a, err
}

// openBuckets looks up the buckets that are exchanged or recreated when a replacement ends.
func (tx *applyTx) openBuckets() {
	tx.links, tx.staged = tx.bucket(tx.Bolt, bucketLinks), tx.bucket(tx.Bolt, bucketStaged)
	tx.linkCursor, tx.versionCursor = tx.links.Cursor(), bucketVersions.of(tx.Bolt).Cursor()
	tx.staged.FillPercent = 0.9 // Keys mostly arrive in order.
	tx.dirtyKeys, tx.stagedCommandBucket = bucketDirtyKeys.of(tx.Bolt), bucketStagedCommands.of(tx.Bolt)
}

// editControl returns a copy of the [controlData] that this transaction may modify.
func (tx *applyTx) editControl() *controlData {
	if !tx.controlCloned {
		c := *tx.control
		c.domains, c.tokens = maps.Clone(c.domains), maps.Clone(c.tokens)
		tx.control, tx.controlCloned = &c, true
	}
	return tx.control
}

// Settings implements [module.State].
func (tx *applyTx) Settings() link.Settings { return tx.control.settings }

// Nodes implements [module.State].
func (tx *applyTx) Nodes() []string { return tx.control.registry.nodeIDs() }

// IsRemoved implements [module.State].
func (tx *applyTx) IsRemoved(id string) bool { return tx.control.registry.isRemoved(id) }

// Link returns the active link with the given encoded key, or nil if there is none.
func (tx *applyTx) Link(key []byte) (*link.Link, error) {
	k, v := tx.linkCursor.Seek(key)
	if !bytes.Equal(k, key) {
		return nil, nil
	}
	return decodeLink(k, v)
}

// controlData is the part of the replicated state that is small enough to copy on every write:
// settings, domains, tokens, the node registry and secrets. It is immutable once published.
type controlData struct {
	settings         link.Settings
	settingsRevision uint64
	domains          map[string]DomainEntry
	tokens           map[string]Token
	registry         *registry
	secrets          *secrets
	encrypted        encryptedRecords
}

// loadControl reads the settings, domains, tokens, node registry and secrets from links.db.
func loadControl(tx *bbolt.Tx) (*controlData, error) {
	c := &controlData{settings: link.DefaultSettings(), domains: map[string]DomainEntry{}, tokens: map[string]Token{}}
	if v := bucketMeta.of(tx).Get([]byte(keySettings)); v != nil {
		revision, err := decodeWithRevision([]byte(keySettings), v, &c.settings)
		if err != nil {
			return nil, fmt.Errorf("decode settings: %w", err)
		}
		c.settingsRevision = revision
	}
	if err := bucketDomains.of(tx).ForEach(func(k, v []byte) error {
		e := DomainEntry{Host: string(k)}
		revision, err := decodeWithRevision(k, v, &e.Settings)
		e.Revision = revision
		c.domains[e.Host] = e
		return err
	}); err != nil {
		return nil, fmt.Errorf("decode domain settings: %w", err)
	}
	if err := bucketTokens.of(tx).ForEach(func(k, v []byte) error {
		body, err := record.Unseal(k, v)
		if err != nil {
			return err
		}
		d := newDecoder(body)
		t := d.token()
		c.tokens[t.ID] = t
		return d.Done()
	}); err != nil {
		return nil, fmt.Errorf("decode token: %w", err)
	}
	var err error
	if c.registry, err = loadRegistry(tx); err != nil {
		return nil, fmt.Errorf("decode register of nodes: %w", err)
	}
	if c.secrets, err = loadSecrets(tx); err != nil {
		return nil, fmt.Errorf("decode secrets: %w", err)
	}
	if c.encrypted, err = loadEncrypted(tx); err != nil {
		return nil, fmt.Errorf("decode encrypted records: %w", err)
	}
	return c, nil
}

// valuesByKey returns the values of m, sorted by key. The result is never nil.
func valuesByKey[V any](m map[string]V) []V {
	values := make([]V, 0, len(m))
	for _, key := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[key])
	}
	return values
}

// fillsNewPages reports whether the sorted links are many, and have few stored links between them, as
// when a sorted file is imported.
func (tx *applyTx) fillsNewPages(links []*link.Link) bool {
	const minLinks = 256
	if len(links) < minLinks {
		return false
	}
	k, _ := tx.linkCursor.Seek(link.AppendKey(nil, links[0].Key()))
	for i := 0; i < len(links)/4 && k != nil; i++ {
		k, _ = tx.linkCursor.Next()
	}
	return k == nil || bytes.Compare(k, link.AppendKey(nil, links[len(links)-1].Key())) > 0
}
