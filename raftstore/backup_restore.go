package raftstore

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// RestoreResult describes a restored backup.
type RestoreResult struct {
	Links   int `json:"links"`
	Domains int `json:"domains"` // domains with their own settings
	Tokens  int `json:"tokens"`

	BackupIndex uint64 `json:"backup_index"` // Raft index of the backup in the source cluster
	Index       uint64 `json:"index"`        // Raft index of the restore in this cluster

	// BackupTime is when the backup was taken. If BackupTimeEstimated is set, the backup is from a version that
	// didn't record that, and may be more recent. It is zero if nothing is known.
	BackupTime          time.Time `json:"backup_time,omitzero"`
	BackupTimeEstimated bool      `json:"backup_time_estimated,omitempty"`
}

// A restore buffers links and commands, and proposes them as soon as either of these limits is
// reached.
const (
	restoreBatchLinks = 4096
	restoreBatchBytes = 32 << 10
)

// Restore loads a backup into a fresh cluster. It returns [ErrNotFresh] if the cluster already has
// data of its own. The backup is read twice. The first pass only
// validates it, so a backup that is damaged ([ErrCorrupt]) or from a later version
// ([ErrNewerFormat]) changes nothing. All restored data becomes visible at a single Raft index.
//
// Links keep their numbers and timestamps but get new revisions, and no number that the backup's
// cluster has used, before or after the backup, is used again. Tokens keep their timestamps. Other errors are as for
// [Store.Replace] and [Replacement.Commit].
func (s *Store) Restore(ctx context.Context, r io.ReadSeeker) (res RestoreResult, err error) {
	if res, err = s.restoreBackup(ctx, r); err != nil {
		return RestoreResult{}, fmt.Errorf("restore backup: %w", err)
	}
	return res, nil
}

func (s *Store) restoreBackup(ctx context.Context, r io.ReadSeeker) (res RestoreResult, err error) {
	start, err := r.Seek(0, io.SeekCurrent)
	if err != nil {
		return res, err
	}
	checked, err := s.readBackup(ctx, r, func(backupItem) error { return nil })
	if err != nil {
		return res, err
	}
	// Records in older buckets can have fields that an older member can't decode.
	if checked.level >= levelLedger {
		if err := s.checkMemberLevels(checked.level); err != nil {
			return res, err
		}
	}
	if _, err := r.Seek(start, io.SeekStart); err != nil {
		return res, err
	}
	in := &restorer{replacement: &Replacement{s: s}, ctx: ctx}
	if err := in.replacement.begin(ctx, stageBegin{restore: true}); err != nil {
		return res, err
	}
	defer func() { err = errors.Join(err, in.replacement.Abort()) }()
	br, err := s.readBackup(ctx, r, in.add)
	if err == nil && s.checkMemberLevels(levelCredit) == nil {
		in.addCommand(markRestore{taken: br.taken, estimated: !br.dated})
	}
	if err == nil {
		err = in.flush()
	}
	if err != nil {
		return res, err
	}
	done, err := in.replacement.commit(ctx, stageCommit{allowEmpty: true, nextNumber: numberAfterRestore(br.nextNumber, s.options.Now())})
	h := &br.header
	return RestoreResult{
		Links: int(h.counts[bucketLinks]), Domains: int(h.counts[bucketDomains]), Tokens: countTokens(s.control.Load().tokens),
		BackupIndex: h.applied, Index: done.Index, BackupTime: br.taken, BackupTimeEstimated: !br.dated,
	}, err
}

// numberAfterRestore returns the number of the first link that is created after a restore. next is the backup's
// own next number.
//
// The backup doesn't know the numbers that were given out after it, but click IDs and reports still have them.
// The same goes for an earlier restore of the same backup. So the number is derived from the time, which
// advances faster than a cluster creates links in the long run. The 40 bits of a click ID last for over a century.
func numberAfterRestore(next uint64, now time.Time) uint64 {
	const perSecond, minGap, limit = 256, 1 << 24, 1 << 39
	elapsed := now.Sub(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	return max(next+minGap, min(uint64(max(elapsed, 0)/(time.Second/perSecond)), limit))
}

// markRestore is the command that tells the modules about a restore. It is staged after the backup's records.
type markRestore struct {
	taken     time.Time
	estimated bool
}

func (c markRestore) AppendBody(dst []byte) []byte {
	return record.AppendBool(record.AppendTime(dst, c.taken), c.estimated)
}

func decodeMarkRestore(d *decoder) (markRestore, error) {
	c := markRestore{taken: d.Time("time of the backup"), estimated: d.Bool("estimate")}
	return c, d.Done()
}

func (c markRestore) apply(tx *applyTx, at stamp) (result, error) {
	for _, m := range module.Registered() {
		if m.AfterRestore == nil {
			continue
		}
		if err := m.AfterRestore(&tx.Tx, module.Restore{Taken: c.taken, Restored: at.Time, Estimated: c.estimated}); err != nil {
			return result{}, err
		}
	}
	return result{index: at.Index}, nil
}

// readBackup calls fn for each record in the backup.
func (s *Store) readBackup(ctx context.Context, src io.Reader, fn func(backupItem) error) (*backupReader, error) {
	r, err := newBackupReader(src)
	if err != nil {
		return nil, err
	}
	for n := 0; ; n++ {
		if err := s.checkReadContext(ctx, n); err != nil {
			return nil, err
		}
		item, err := r.next()
		if errors.Is(err, io.EOF) {
			return r, nil
		}
		if err == nil {
			err = fn(item)
		}
		if err != nil {
			return nil, err
		}
	}
}

// A restorer buffers the items of a backup and adds them to a [Replacement], which makes them all
// visible at once when it is committed.
type restorer struct {
	replacement *Replacement
	ctx         context.Context
	links       []*link.Link
	commands    []command
	bytes       int // encoded size of commands
}

func (rs *restorer) add(item backupItem) error {
	if item.link != nil {
		rs.links = append(rs.links, item.link)
	}
	if item.command != nil {
		rs.addCommand(item.command)
		rs.bytes += len(item.command.AppendBody(nil))
	}
	if len(rs.links) < restoreBatchLinks && rs.bytes < restoreBatchBytes {
		return nil
	}
	return rs.flush()
}

// addCommand buffers c. Consecutive records of the same bucket are merged into one command.
func (rs *restorer) addCommand(c command) {
	if more, ok := c.(restoreRecords); ok && len(rs.commands) > 0 {
		if last, ok := rs.commands[len(rs.commands)-1].(restoreRecords); ok && last.bucket == more.bucket {
			last.records = append(last.records, more.records...)
			rs.commands[len(rs.commands)-1] = last
			return
		}
	}
	rs.commands = append(rs.commands, c)
}

func (rs *restorer) flush() error {
	r := rs.replacement
	if len(rs.links) > 0 {
		res, err := r.stage(rs.ctx, rs.links)
		if err == nil && res.Refused > 0 {
			err = ErrTooManyRegexes
		}
		if err != nil {
			return stagingError(err)
		}
	}
	if len(rs.commands) > 0 {
		if _, err := r.s.propose(rs.ctx, stageCommands{id: r.id, commands: rs.commands}); err != nil {
			return stagingError(err)
		}
	}
	rs.links = rs.links[:0]
	rs.commands = nil
	rs.bytes = 0
	return nil
}

// restoreRecords is a command that restores raw records from a backup into one bucket. It is used
// for the buckets that were added in levelTracking or later.
type restoreRecords struct {
	bucket  bucket
	records []record.Sealed
}

func (c restoreRecords) AppendBody(dst []byte) []byte {
	dst = append(dst, byte(c.bucket))
	dst = binary.AppendUvarint(dst, uint64(len(c.records)))
	for _, r := range c.records {
		dst = record.AppendBytes(record.AppendBytes(dst, r.Key), r.Value)
	}
	return dst
}

func decodeRestoreRecords(d *decoder) (restoreRecords, error) {
	c := restoreRecords{}
	if b := d.Take(1, "bucket"); b != nil {
		c.bucket = bucket(b[0])
	}
	if c.bucket.info().Check == nil {
		d.Fail("bucket")
	}
	for range d.Count("number of records") {
		key, value := d.Bytes("key"), d.Bytes("record")
		if d.Err() != nil {
			return c, d.Err()
		}
		if err := checkRecord(c.bucket, key, value); err != nil {
			return c, err
		}
		c.records = append(c.records, record.Sealed{Key: bytes.Clone(key), Value: bytes.Clone(value)})
	}
	return c, d.Done()
}

// checkRecord returns an error if a backup record is damaged or cannot be decoded.
func checkRecord(b bucket, key, value []byte) error {
	if len(key) == 0 || len(key) > bbolt.MaxKeySize {
		return fmt.Errorf("%w: key of %d bytes", ErrCorrupt, len(key))
	}
	body, err := record.Unseal(key, value)
	if err != nil {
		return err
	}
	return b.info().Check(key, body)
}

func (c restoreRecords) apply(tx *applyTx, at stamp) (result, error) {
	if restore := c.bucket.info().Restore; restore != nil {
		return result{index: at.Index}, restore(&tx.Tx, c.records, at)
	}
	tx.Reload = true
	for _, r := range c.records {
		if err := tx.PutSealed(c.bucket.of(tx.Bolt), r.Key, r.Value); err != nil {
			return result{}, err
		}
	}
	return result{index: at.Index}, nil
}

// restoreSecrets restores a backup's keys and node numbers, so that existing click IDs can still be
// verified and traced to their node. The nodes of this cluster are distinct from those in the
// backup even if they have the same IDs, so they are given new, unused numbers.
func (tx *applyTx) restoreSecrets(records []record.Sealed, at stamp) error {
	var ownNodes []string
	for _, id := range tx.control.registry.nodeIDs() {
		if _, numbered := tx.control.secrets.numbers[id]; numbered {
			ownNodes = append(ownNodes, id)
		}
	}
	for _, r := range records {
		body, err := record.Unseal(r.Key, r.Value)
		if err != nil {
			return err
		}
		restored := newSecrets()
		if err := restored.decodeRecord(r.Key, body); err != nil {
			return err
		}
		if restored.set != nil {
			if err := tx.putSecretSet(restored.set, at.Index); err != nil {
				return err
			}
		}
		for number, id := range restored.names {
			tx.editSecrets().add(number, id)
			if err := tx.Put(bucketSecrets.of(tx.Bolt), r.Key, []byte(id)); err != nil {
				return err
			}
		}
	}
	for _, id := range ownNodes {
		if err := tx.assignNodeNumber(id); err != nil {
			return err
		}
	}
	return nil
}
