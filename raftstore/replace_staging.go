package raftstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/state/limits"
)

// A staging is the replicated state of a replacement in progress. There is at most one. The new
// links are staged, that is, written to a separate bucket and table, by any number of entries. A
// final entry then swaps the staged links with the active links.
//
//   - A new link gets its number, timestamps and revision when it is staged, based on the active
//     link with the same key. The swap therefore does not have to rewrite any link.
//   - A write to a link in the scope marks its key as dirty, because the swap would undo the write.
//     By default, the swap is then rejected. With overwriteNewer, a later entry stages the link
//     again. Doing so in the same entry would give two different links the same revision.
//   - Links outside the scope are copied in key order. Once a link has been copied, every write to
//     it also updates the copy.
//
// The staging is the same on all nodes, survives restarts, and is included in snapshots.
type staging struct {
	id      uint64    // index of the entry that began the replacement
	begunAt time.Time // time at which the replacement began
	scope   Scope

	overwriteNewer bool // overwrite links that are written during the replacement
	// keepNewer preserves links that are written during the replacement. It is used by undo, so
	// restored links also keep their numbers.
	keepNewer bool
	// restore is set when a backup is being restored. The links then keep their numbers and
	// timestamps.
	restore bool

	copied   bool   // all links outside the scope have been copied
	copiedTo []byte // last key that copyOutOfScope examined, until it finishes
	commands uint64 // number of commands in bucketStagedCommands

	change uint64 // ID of the replacement's history record, or 0 if it has none
}

func (g *staging) append(dst []byte) []byte {
	dst = record.AppendTime(binary.AppendUvarint(dst, g.id), g.begunAt)
	dst = record.AppendString(record.AppendString(dst, g.scope.Domain), g.scope.Prefix)
	dst = record.AppendBool(record.AppendBool(dst, g.overwriteNewer), g.restore)
	dst = record.AppendBytes(record.AppendBool(dst, g.copied), g.copiedTo)
	dst = binary.AppendUvarint(dst, g.commands)
	dst = binary.AppendUvarint(dst, stageRules)
	if g.change == 0 {
		return dst
	}
	return record.AppendBool(binary.AppendUvarint(dst, g.change), g.keepNewer)
}

func decodeStaging(b []byte) (*staging, error) {
	d := newDecoder(b)
	g := &staging{
		id:             d.Uvarint("replacement"),
		begunAt:        d.Time("time of replacement"),
		scope:          Scope{Domain: d.String("domain"), Prefix: d.String("prefix")},
		overwriteNewer: d.Bool("overwrite newer"),
		restore:        d.Bool("restore"),
		copied:         d.Bool("copied"),
		copiedTo:       append([]byte(nil), d.Bytes("copied to")...),
		commands:       d.Uvarint("number of commands"),
	}
	rules := d.Uvarint("rules")
	if rules == 0 {
		d.Fail("rules")
	}
	if len(d.Rest()) > 0 {
		g.change, g.keepNewer = d.Uvarint("change"), d.Bool("keep newer")
	}
	if err := d.Done(); err != nil {
		return nil, err
	}
	if rules > stageRules {
		return nil, fmt.Errorf("%w: a replacement uses rules version %d, but this program supports up to %d", ErrNewerFormat, rules, stageRules)
	}
	return g, nil
}

// selection returns the selection of links that are being replaced.
func (g *staging) selection() selection {
	return selection{Scope: g.scope}
}

// readStaging returns the state of the replacement in progress, or nil if there is none.
func readStaging(tx *bbolt.Tx) (*staging, error) {
	v := bucketMeta.of(tx).Get([]byte(keyStaging))
	if v == nil {
		return nil, nil
	}
	body, err := record.Unseal([]byte(keyStaging), v)
	if err != nil {
		return nil, err
	}
	g, err := decodeStaging(body)
	if err != nil {
		return nil, fmt.Errorf("decode replacement: %w", err)
	}
	return g, nil
}

func writeStaging(tx *bbolt.Tx, g *staging) error {
	if g == nil {
		return bucketMeta.of(tx).Delete([]byte(keyStaging))
	}
	key := []byte(keyStaging)
	return bucketMeta.of(tx).Put(key, record.Seal(nil, key, g.append(nil)))
}

// isCopied reports whether copyOutOfScope has already reached key, which must be outside the scope.
// If so, writes to that key must also update the staged bucket.
func (g *staging) isCopied(key []byte) bool {
	return g.copied || len(g.copiedTo) > 0 && string(key) <= string(g.copiedTo)
}

// A stageChange signals the start or end of a replacement, so that the in-memory tables can be
// updated to match.
type stageChange uint8

const (
	stageUnchanged stageChange = iota
	stageBegun                 // a replacement was started
	stageAborted               // the replacement was aborted
	stageSwapped               // the replacement was committed, and its links are now active
)

// hasSwap reports whether tx commits a replacement.
func (tx *applyTx) hasSwap() bool {
	return slices.ContainsFunc(tx.tableUpdates, func(c tableUpdate) bool { return c.stage == stageSwapped })
}

// stagingByID returns the replacement in progress if it has the given ID, and nil otherwise.
func (tx *applyTx) stagingByID(id uint64) *staging {
	if tx.staging == nil || tx.staging.id != id {
		return nil
	}
	return tx.staging
}

// stageLink adds l to the new set of links. The live argument is the active link with the same key,
// or nil. If it exists, l inherits its number and creation time. If the two links are equal, the
// active record is copied unchanged.
func (tx *applyTx) stageLink(key []byte, l, live *link.Link, at stamp) error {
	g := tx.staging
	if g.change != 0 && live != nil && !l.Same(live) {
		if err := tx.putVersion(g.change, key, live); err != nil {
			return err
		}
	}
	switch {
	case g.restore:
	case live == nil:
		if !g.keepNewer || l.Number == 0 {
			l.Number = tx.nextNumber
			tx.nextNumber++
		}
		if l.CreatedAt.IsZero() {
			l.CreatedAt = at.Time
		}
		l.UpdatedAt, l.Change = at.Time, g.change
	case l.Same(live):
		tx.tableUpdates = append(tx.tableUpdates, tableUpdate{put: live, staged: true})
		return tx.PutSealed(tx.staged, key, tx.links.Get(key))
	default:
		l.Number = live.Number
		l.CreatedAt = live.CreatedAt
		l.UpdatedAt = at.Time
		l.Change = live.Change
		tx.reserveVariantIDs(l, live)
	}
	l.Revision = at.Index
	tx.scratch = l.AppendBinary(tx.scratch[:0])
	tx.tableUpdates = append(tx.tableUpdates, tableUpdate{put: l, staged: true})
	if err := limits.LinkStaged(&tx.Tx, key, l); err != nil {
		return err
	}
	return tx.Put(tx.staged, key, tx.scratch)
}

// trackWrite keeps a replacement in progress consistent with the active links, and must be called
// after every write to one of them. If the link is in the replacement's scope, its key is marked as
// dirty. Otherwise the replacement's copy of the link is updated. The live argument is the link as
// written, or nil if it was deleted.
func (tx *applyTx) trackWrite(key []byte, k link.Key, live *link.Link) error {
	g := tx.staging
	switch {
	case g == nil:
		return nil
	case g.selection().contains(key):
		return tx.dirtyKeys.Put(key, nil)
	case !g.isCopied(key):
		return nil
	case live == nil:
		tx.tableUpdates = append(tx.tableUpdates, tableUpdate{deleted: new(k), staged: true})
		return tx.staged.Delete(key)
	default:
		tx.tableUpdates = append(tx.tableUpdates, tableUpdate{put: live, staged: true})
		return tx.PutSealed(tx.staged, key, tx.links.Get(key))
	}
}

// restageDirty calls restageLink for up to limit links that were written during the replacement. It
// returns limit minus the number of links processed.
func (tx *applyTx) restageDirty(limit uint64, at stamp) (uint64, error) {
	g := tx.staging
	if !g.overwriteNewer && !g.keepNewer {
		return limit, nil // The keys stay dirty, and are reported as conflicts.
	}
	for ; limit > 0; limit-- {
		key, _ := tx.dirtyKeys.Cursor().First()
		if key == nil {
			break
		}
		key = bytes.Clone(key) // Deleting invalidates memory returned by bbolt.
		if err := tx.dirtyKeys.Delete(key); err != nil {
			return 0, err
		}
		if err := tx.restageLink(key, at); err != nil {
			return 0, err
		}
	}
	return limit, nil
}

// restageLink updates the new set after another client has written a link in the replacement's
// scope.
func (tx *applyTx) restageLink(key []byte, at stamp) error {
	g := tx.staging
	l, err := linkIn(tx.staged, key)
	if err != nil {
		return err
	}
	live, err := tx.Link(key)
	if err != nil {
		return err
	}
	// The version saved in the history is outdated, because the link has been written since.
	if g.change != 0 {
		if err := tx.dropVersion(g.change, key); err != nil {
			return err
		}
	}
	switch {
	case g.keepNewer && live != nil:
		tx.tableUpdates = append(tx.tableUpdates, tableUpdate{put: live, staged: true})
		return tx.PutSealed(tx.staged, key, tx.links.Get(key))
	case g.keepNewer && l != nil:
		tx.tableUpdates = append(tx.tableUpdates, tableUpdate{deleted: new(l.Key()), staged: true})
		return tx.staged.Delete(key)
	case l != nil:
		return tx.stageLink(key, l, live, at)
	case live != nil && g.change != 0: // Committing the replacement will delete this link.
		return tx.putVersion(g.change, key, live)
	}
	return nil
}

// hasDirtyKeys reports whether restageDirty has more work to do.
func (tx *applyTx) hasDirtyKeys() bool {
	key, _ := tx.dirtyKeys.Cursor().First()
	return key != nil && (tx.staging.overwriteNewer || tx.staging.keepNewer)
}

// copyOutOfScope copies the links outside the scope to the staged bucket, continuing where the
// previous call stopped. It also saves a history version of each link that the replacement will
// delete. It examines at most limit links.
func (tx *applyTx) copyOutOfScope(limit uint64) error {
	g := tx.staging
	c := tx.links.Cursor()
	k, v := c.Seek(g.copiedTo)
	if k != nil && string(k) == string(g.copiedTo) {
		k, v = c.Next()
	}
	for ; k != nil && limit > 0; limit-- {
		g.copiedTo = append(g.copiedTo[:0], k...)
		if !g.selection().contains(k) {
			l, err := decodeLink(k, v)
			if err != nil {
				return err
			}
			tx.tableUpdates = append(tx.tableUpdates, tableUpdate{put: l, staged: true})
			if err := tx.PutSealed(tx.staged, k, v); err != nil {
				return err
			}
		} else if g.change != 0 && tx.staged.Get(k) == nil {
			l, err := decodeLink(k, v)
			if err == nil {
				err = tx.putVersion(g.change, k, l)
			}
			if err != nil {
				return err
			}
		}
		k, v = c.Next()
	}
	if k == nil {
		g.copied, g.copiedTo = true, nil
	}
	return nil
}

// dropStaging ends the replacement in progress and deletes its temporary data. It deletes whole
// buckets, which frees their pages without decoding or copying them. Dropping a million links takes
// a fraction of a second and little memory.
func (tx *applyTx) dropStaging() error {
	tx.staging = nil
	for _, b := range []bucket{tx.physicalBucket(bucketStaged), bucketDirtyKeys, bucketStagedCommands} {
		name := []byte(b.info().Name)
		if err := tx.Bolt.DeleteBucket(name); err != nil {
			return err
		}
		if _, err := tx.Bolt.CreateBucket(name); err != nil {
			return err
		}
	}
	tx.openBuckets()
	return limits.ClearStaged(&tx.Tx)
}

// These constants extend the disk timeout for the transaction that commits a replacement. They are
// several times the durations measured on a busy machine.
const (
	swapTimePerLink    = 5 * time.Microsecond
	swapTimePerCommand = 15 * time.Millisecond // one command can hold thousands of records
)

// applyTimeout returns how long the pending entries may take to apply before the disk is considered
// hung. Committing a replacement gets extra time, because it reads all links and applies all staged
// commands in one transaction.
func (s *Store) applyTimeout(pending []entry) time.Duration {
	swaps := slices.ContainsFunc(pending, func(e entry) bool { _, ok := e.command.(stageCommit); return ok })
	if !swaps {
		return s.fence.Timeout
	}
	var g *staging
	err := s.linksDB.view(func(tx *bbolt.Tx) (err error) { g, err = readStaging(tx); return err })
	// Either no replacement is in progress, or the error will be reported when the entry is
	// applied.
	if err != nil || g == nil || s.staged == nil {
		return s.fence.Timeout
	}
	links := s.table.Load().Len() + s.staged.Len()
	return s.fence.Timeout + time.Duration(links)*swapTimePerLink + time.Duration(g.commands)*swapTimePerCommand
}

// swapLinks makes the staged links active and deletes the old ones.
func (tx *applyTx) swapLinks() error {
	tx.swaps++
	return tx.dropStaging()
}

// conflict returns an error that lists the links in the scope that were written during the
// replacement, or nil if there are none.
func (tx *applyTx) conflict() (*ConflictError, error) {
	e := &ConflictError{}
	c := tx.dirtyKeys.Cursor()
	for b, _ := c.First(); b != nil; b, _ = c.Next() {
		e.Total++
		if e.Total > maxConflicts {
			continue
		}
		k, err := link.DecodeKey(b)
		if err != nil {
			return nil, err
		}
		e.Keys = append(e.Keys, k)
	}
	if e.Total == 0 {
		return nil, nil
	}
	return e, nil
}

// overRegexLimit returns a domain with too many regex links in staged, or "" if there is none.
func overRegexLimit(staged *bbolt.Bucket) (string, error) {
	c := staged.Cursor()
	for k, _ := c.First(); k != nil; {
		domain, _, _, err := link.SplitKey(k)
		if err != nil {
			return "", err
		}
		host := string(domain)
		if countRegexes(staged, host) > link.MaxRegexPerHost {
			return host, nil
		}
		k, _ = c.Seek(domainPrefix(host, link.Regex+1))
	}
	return "", nil
}

// isFresh reports whether a backup may be restored into this cluster. The cluster must have no links,
// settings, domains or tokens, and nothing in a bucket that blocks a restore.
func (tx *applyTx) isFresh() bool {
	c := tx.control
	return countTokens(c.tokens) == 0 && len(c.domains) == 0 && c.settingsRevision == 0 && isEmpty(tx.links) &&
		!slices.ContainsFunc(buckets().all, func(b bucket) bool { return b.info().BlocksRestore && !isEmpty(b.of(tx.Bolt)) })
}

func isEmpty(b *bbolt.Bucket) bool {
	first, _ := b.Cursor().First()
	return first == nil
}

// runCommands applies the commands that were deferred until the replacement commits.
func (tx *applyTx) runCommands(commands []command, at stamp) error {
	for _, c := range commands {
		if _, err := applyCommand(tx, c, at); err != nil {
			return err
		}
	}
	return nil
}

// settingsChanged reports whether any putSettings or putDomain command in commands has a
// precondition that no longer holds.
func (tx *applyTx) settingsChanged(commands []command) bool {
	for _, c := range commands {
		switch c := c.(type) {
		case putSettings:
			if !c.pre.Holds(tx.control.settingsRevision) {
				return true
			}
		case putDomain:
			if !c.pre.Holds(tx.control.domains[c.host].Revision) {
				return true
			}
		}
	}
	return false
}

// stagedCommands decodes the commands that were deferred until the replacement commits.
func (tx *applyTx) stagedCommands() (out []command, err error) {
	err = tx.stagedCommandBucket.ForEach(func(k, v []byte) error {
		body, err := record.Unseal(k, v)
		if err != nil {
			return err
		}
		c, err := decodeStagedCommand(body)
		out = append(out, c)
		return err
	})
	return out, err
}
