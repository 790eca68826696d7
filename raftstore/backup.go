package raftstore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/boltcheck"
	"turnout/internal/record"
	"turnout/raftstore/link"
)

// backupBuckets returns the buckets that are written to a backup, in order, after the settings.
func backupBuckets() []bucket {
	return slices.DeleteFunc(slices.Clone(buckets().all), func(b bucket) bool {
		return b != bucketLinks && b != bucketDomains && b != bucketTokens && b.info().Check == nil
	})
}

// Backup writes a copy of the cluster's data to w, and returns the Raft index that the copy
// reflects. Reads and writes continue meanwhile. The backup contains sensitive data: targets, token
// hashes and the cluster's keys. Backup stops at the first error from w, when ctx is done, or with
// [ErrClosed].
//
// The backup runs in a single read transaction (see [Store.Export]), so w should not be a slow
// network connection.
func (s *Store) Backup(ctx context.Context, w io.Writer) (index uint64, err error) {
	err = s.linksDB.view(func(tx *bbolt.Tx) error {
		if err := boltcheck.Check(tx); err != nil {
			return err
		}
		st, err := readState(tx)
		if err != nil {
			return err
		}
		index = st.applied
		return s.writeBackup(ctx, w, tx, &st)
	})
	if err != nil {
		return 0, fmt.Errorf("write backup: %w", err)
	}
	return index, nil
}

func (s *Store) writeBackup(ctx context.Context, to io.Writer, tx *bbolt.Tx, st *state) error {
	key := []byte(keyState)
	own := state{applied: st.applied, term: st.term, nextNumber: st.nextNumber, level: st.level}
	settings := bucketMeta.of(tx).Get([]byte(keySettings))

	h := streamHeader{applied: st.applied, term: st.term}
	h.counts[bucketMeta] = 1
	if settings != nil {
		h.counts[bucketMeta]++
	}
	dated := st.level >= levelCredit // Earlier versions reject the record.
	if dated {
		h.counts[bucketMeta]++
	}
	for _, b := range backupBuckets() {
		h.counts[b] = uint64(st.bucket(tx, b).Stats().KeyN)
	}
	w, err := newStreamWriter(to, backupMagic, &h)
	if err != nil {
		return err
	}
	if settings != nil {
		if err := w.record(bucketMeta, []byte(keySettings), settings); err != nil {
			return err
		}
	}
	if err := w.record(bucketMeta, key, record.Seal(nil, key, own.append(nil))); err != nil {
		return err
	}
	if key := []byte(keyTaken); dated {
		if err := w.record(bucketMeta, key, record.Seal(nil, key, record.AppendTime(nil, s.options.Now()))); err != nil {
			return err
		}
	}
	n := 0
	for _, b := range backupBuckets() {
		if err := st.bucket(tx, b).ForEach(func(k, v []byte) error {
			n++
			return errors.Join(s.checkReadContext(ctx, n), w.record(b, k, v))
		}); err != nil {
			return err
		}
	}
	return w.end()
}

// A backupReader reads and validates a backup. Every record that it accepts can be applied on every
// node.
type backupReader struct {
	*streamReader
	// settings is used to validate links and domains. It holds the backup's settings, without the
	// list of allowed target hosts.
	settings   link.Settings
	nextNumber uint64
	level      uint64 // the command level that the backup's cluster used
	// taken is when the backup was written. Unless dated is set, it is the latest time in the records so far.
	taken time.Time
	dated bool

	bucket bucket // bucket of the previous record
	key    []byte // key of the previous record
}

func newBackupReader(src io.Reader) (*backupReader, error) {
	sr, err := newStreamReader(backupMagic, src)
	return &backupReader{streamReader: sr, settings: link.DefaultSettings()}, err
}

// A backupItem is a decoded backup record. It holds either a link or a command that restores a
// record of another type. Both fields are nil if the record needs no restoring.
type backupItem struct {
	link    *link.Link
	command command
}

// next returns the next item. It returns io.EOF after the whole backup has been read and verified.
func (r *backupReader) next() (item backupItem, err error) {
	b, key, value, err := r.streamReader.next()
	if err != nil {
		return item, err
	}
	if b < r.bucket || b == r.bucket && bytes.Compare(key, r.key) <= 0 {
		return item, fmt.Errorf("%w: record %q is out of order", ErrCorrupt, key)
	}
	r.bucket, r.key = b, append(r.key[:0], key...)
	switch b {
	case bucketMeta:
		item.command, err = r.meta(key, value)
	case bucketLinks:
		item.link, err = r.link(key, value)
	case bucketDomains:
		item.command, err = r.domain(key, value)
	case bucketTokens:
		item.command, err = r.token(key, value)
	default:
		item.command, err = r.rawRecord(b, key, value)
	}
	if err != nil {
		return item, fmt.Errorf("record %q: %w", key, err)
	}
	return item, nil
}

// sawTime notes that the backup was taken no earlier than t.
func (r *backupReader) sawTime(t time.Time) {
	if !r.dated && t.After(r.taken) {
		r.taken = t
	}
}

func (r *backupReader) meta(key, value []byte) (command, error) {
	switch string(key) {
	case keySettings:
		var set link.Settings
		if _, err := decodeWithRevision(key, value, &set); err != nil {
			return nil, err
		}
		r.settings = set
		r.settings.AllowedTargetHosts = nil
		return putSettings{settings: set}, set.Validate()
	case keyState:
		body, err := record.Unseal(key, value)
		if err != nil {
			return nil, err
		}
		st, err := decodeState(body)
		r.nextNumber, r.level = st.nextNumber, st.level
		return nil, err
	case keyTaken:
		body, err := record.Unseal(key, value)
		d := newDecoder(body)
		r.taken, r.dated = d.Time("time of the backup"), true
		return nil, cmp.Or(err, d.Done())
	}
	return nil, fmt.Errorf("%w: unknown", ErrCorrupt)
}

func (r *backupReader) link(key, value []byte) (*link.Link, error) {
	l, err := decodeLink(key, value)
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(link.AppendKey(nil, l.Key()), key) || l.Number == 0 || l.Number >= r.nextNumber {
		return nil, fmt.Errorf("%w: it is link %d %v, and the next number is %d", ErrCorrupt, l.Number, l.Key(), r.nextNumber)
	}
	r.sawTime(l.UpdatedAt)
	return l, r.validateLeniently(l.Validate, l.Targets())
}

func (r *backupReader) domain(key, value []byte) (command, error) {
	c := putDomain{host: string(key)}
	if _, err := decodeWithRevision(key, value, &c.settings); err != nil {
		return nil, err
	}
	if host, err := link.CanonicalHost(c.host); err != nil || host != c.host {
		return nil, fmt.Errorf("%w: no host in canonical form", ErrCorrupt)
	}
	var targets []string
	if t := c.settings.DefaultTarget; t != nil {
		targets = append(targets, *t)
	}
	return c, r.validateLeniently(c.settings.Validate, targets)
}

func (r *backupReader) token(key, value []byte) (command, error) {
	body, err := record.Unseal(key, value)
	if err != nil {
		return nil, err
	}
	d := newDecoder(body)
	c := restoreToken{token: d.token()}
	if err := d.Done(); err != nil {
		return nil, err
	}
	if c.token.ID != string(key) {
		return nil, fmt.Errorf("%w: it is token %q", ErrCorrupt, c.token.ID)
	}
	return c, nil
}

// rawRecord validates a record of a bucket that is restored with restoreRecords.
func (r *backupReader) rawRecord(b bucket, key, value []byte) (command, error) {
	if b.info().Check == nil {
		return nil, fmt.Errorf("%w: record of bucket %d", ErrCorrupt, b)
	}
	if b == bucketChanges && len(key) == 8 {
		r.sawTime(time.UnixMicro(int64(binary.BigEndian.Uint64(key))).UTC())
	}
	c := restoreRecords{bucket: b, records: []record.Sealed{{Key: bytes.Clone(key), Value: bytes.Clone(value)}}}
	return c, checkRecord(b, key, value)
}

// validateLeniently calls validate with the backup's settings. If that fails, it also allows the
// URL schemes that targets use and tries again, because the settings may have been tightened after
// the targets were written.
func (r *backupReader) validateLeniently(validate func(*link.Settings) error, targets []string) error {
	err := validate(&r.settings)
	if err == nil {
		return nil
	}
	lax := r.settings
	lax.AllowedSchemes = []string{"http", "https"}
	for _, t := range targets {
		scheme, _, ok := strings.Cut(strings.ToLower(t), ":")
		if ok && !slices.Contains(lax.AllowedSchemes, scheme) {
			lax.AllowedSchemes = append(lax.AllowedSchemes, scheme)
		}
	}
	if lax.Validate() != nil {
		return err
	}
	return validate(&lax)
}
