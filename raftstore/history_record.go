package raftstore

import (
	"bytes"
	"encoding/binary"

	"turnout/raftstore/link"
	"turnout/raftstore/state/history"
)

// startHistoryEntry sets tx.change to the history record for the next command. If by.ChangeID is
// set, it loads that change. Otherwise it starts a new change. If by is nil, the command is not
// recorded.
func (tx *applyTx) startHistoryEntry(by *history.Author, at stamp) (err error) {
	tx.change = nil
	tx.changeDirty = false
	tx.multiCommand = false
	if by == nil {
		return nil
	}
	if tx.multiCommand = by.ChangeID != 0; tx.multiCommand {
		tx.change, err = readChange(tx.Bolt, by.ChangeID)
		return err
	}
	id := uint64(at.Time.UnixMicro())
	if last, _ := bucketChanges.of(tx.Bolt).Cursor().Last(); last != nil {
		id = max(id, binary.BigEndian.Uint64(last)+1)
	}
	tx.change = &history.Change{ID: id, Time: at.Time, Author: *by}
	return nil
}

// endHistoryEntry stores the current change if the command modified it.
func (tx *applyTx) endHistoryEntry() error {
	c := tx.change
	if c == nil || !tx.changeDirty {
		return nil
	}
	if c.Undoes != 0 && !c.Pending {
		if err := tx.markUndone(c); err != nil {
			return err
		}
	}
	return tx.putChange(c)
}

func (tx *applyTx) putChange(c *history.Change) error {
	changes := bucketChanges.of(tx.Bolt)
	changes.FillPercent = 0.9 // Keys are inserted in order.
	return tx.Put(changes, history.Key(c.ID), c.Append(nil))
}

// markUndone records that c has undone another change. If the undone change was itself an undo, its
// own target takes effect again, so markUndone follows the whole chain and updates each change.
func (tx *applyTx) markUndone(c *history.Change) error {
	for id, by := c.Undoes, c.ID; id != 0; {
		undone, err := readChange(tx.Bolt, id)
		if undone == nil || err != nil || undone.UndoneBy == by {
			return err
		}
		undone.UndoneBy = by
		if err := tx.putChange(undone); err != nil {
			return err
		}
		id = undone.Undoes
		if by == 0 {
			by = undone.ID
		} else {
			by = 0
		}
	}
	return nil
}

// recordLinkChange records a write to a link in the current change, and saves the link's previous
// version. The before argument is nil for a new link, and after is nil for a deletion. No version
// is saved for a new link, because the link's Change field identifies the change that created it.
func (tx *applyTx) recordLinkChange(key []byte, before, after *link.Link) error {
	c := tx.change
	if after != nil {
		switch after.Change = 0; {
		case before != nil:
			after.Change = before.Change
		case c != nil:
			after.Change = c.ID
		}
	}
	if c == nil || before == nil && after == nil {
		return nil
	}
	tx.changeDirty = true
	if tx.multiCommand && tx.alreadyRecorded(c, key, before) {
		return nil // Keep the version that was saved by the first write.
	}
	switch {
	case before == nil:
		c.Created++
	case after == nil:
		c.Deleted++
	default:
		c.Updated++
	}
	c.AddLink(key)
	if before == nil {
		return nil
	}
	return tx.putVersion(c.ID, key, before)
}

// alreadyRecorded reports whether an earlier command of the change c wrote the link.
func (tx *applyTx) alreadyRecorded(c *history.Change, key []byte, current *link.Link) bool {
	if current != nil && current.Change == c.ID {
		return true
	}
	tx.versionKeyBuf = history.AppendVersionKey(tx.versionKeyBuf[:0], key, c.ID)
	k, _ := tx.versionCursor.Seek(tx.versionKeyBuf)
	return bytes.Equal(k, tx.versionKeyBuf)
}

// putVersion saves the state of a link before the given change.
func (tx *applyTx) putVersion(change uint64, key []byte, before *link.Link) error {
	tx.versionBuf = before.AppendBinary(tx.versionBuf[:0])
	tx.versionKeyBuf = history.AppendVersionKey(tx.versionKeyBuf[:0], key, change)
	return tx.Put(bucketVersions.of(tx.Bolt), tx.versionKeyBuf, tx.versionBuf)
}

// dropVersion deletes a version saved by putVersion.
func (tx *applyTx) dropVersion(change uint64, key []byte) error {
	tx.versionKeyBuf = history.AppendVersionKey(tx.versionKeyBuf[:0], key, change)
	return bucketVersions.of(tx.Bolt).Delete(tx.versionKeyBuf)
}

// activateStagedChange is called when a replacement commits. It loads the replacement's history
// record into tx.change, clears its Pending flag, and sets its time to the time of the commit.
func (tx *applyTx) activateStagedChange(at stamp) (err error) {
	if tx.staging.change == 0 {
		return nil
	}
	if tx.change, err = readChange(tx.Bolt, tx.staging.change); tx.change != nil {
		tx.change.Pending, tx.change.Time = false, at.Time
	}
	return err
}

// recordSwappedLink adds a link that a replacement created, updated or deleted to the current
// change. The link's previous version was already saved while the replacement was being prepared.
func (tx *applyTx) recordSwappedLink(d diffKind, key []byte) {
	c := tx.change
	switch {
	case c == nil || d == diffNone:
		return
	case d == diffCreated:
		c.Created++
	case d == diffUpdated:
		c.Updated++
	case d == diffDeleted:
		c.Deleted++
	}
	c.AddLink(key)
}

// deleteStagedChange deletes the pending change of an aborted replacement. Its saved link versions
// are deleted later by [pruneChanges].
func (tx *applyTx) deleteStagedChange() error {
	if tx.staging == nil || tx.staging.change == 0 {
		return nil
	}
	return bucketChanges.of(tx.Bolt).Delete(history.Key(tx.staging.change))
}

// recordConfigChange adds a modification of the settings, a domain or a token to the
// current history record. The before argument is nil if the object was created, and after is nil if
// it was deleted.
func (tx *applyTx) recordConfigChange(kind, name string, before, after any) error {
	if tx.change == nil {
		return nil
	}
	tx.changeDirty = true
	return tx.change.AddObject(kind, name, jsonOf(before), jsonOf(after))
}

func jsonOf(v any) []byte {
	if v == nil {
		return nil
	}
	return mustJSON(v)
}

// A tokenRecord is the form of a token that is stored in the history. It omits the hash of the
// secret.
type tokenRecord struct {
	Name      string   `json:"name,omitempty"`
	Note      string   `json:"note,omitempty"`
	Scopes    []string `json:"scopes"`
	ExpiresAt string   `json:"expires_at,omitempty"`
	Tags      []string `json:"tags,omitempty"`
	Domains   []string `json:"domains,omitempty"`
	Partner   string   `json:"partner,omitempty"`
}

func recordOf(t *Token) tokenRecord {
	r := tokenRecord{Name: t.Name, Note: t.Note, Scopes: t.Scopes}
	if t.Links != nil {
		r.Tags = t.Links.Tags
		r.Domains = t.Links.Domains
		r.Partner = t.Links.Partner
	}
	if !t.ExpiresAt.IsZero() {
		r.ExpiresAt = t.ExpiresAt.Format("2006-01-02T15:04:05Z")
	}
	return r
}
