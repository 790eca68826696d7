package stats

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/bbolt"

	"turnout/internal/localdb"
)

// A saver merges counts into stats.db within one transaction.
type saver struct {
	tx     *bbolt.Tx
	kind   keyKind
	day    day
	bucket *bbolt.Bucket // open bucket for kind and day, or nil

	old     Tally
	key     []byte
	arena   []byte // encoded values, which must not change until bbolt commits
	damaged map[hour]struct{}
}

// arenaBytes is the allocation size of a saver's arena.
const arenaBytes = 1 << 20

// save adds the counts in p to the file and advances the stored cursor. If a stored value can't be
// decoded, save overwrites it with the new counts and marks its hour as incomplete. It returns the
// hours in which this happened.
func (f *file) save(p *pending) (damaged map[hour]struct{}, err error) {
	s := &saver{damaged: map[hour]struct{}{}}
	err = f.update(func(tx *bbolt.Tx) error {
		s.tx = tx
		for _, k := range slices.Sorted(maps.Keys(p.tallies)) {
			if err := s.add(key(k), p.tallies[k]); err != nil {
				return err
			}
		}
		if err := errors.Join(markHours(tx, p.incomplete, nil), markHours(tx, p.lost, lostMark), markHours(tx, s.damaged, lostMark)); err != nil {
			return err
		}
		return localdb.Put(tx.Bucket(bucketMeta), keyCursor, p.cursor.append(nil))
	})
	if err != nil {
		return nil, fmt.Errorf("save stats: %w", err)
	}
	return s.damaged, nil
}

// add adds t to the counts stored under key k.
func (s *saver) add(k key, t *Tally) error {
	if err := s.openDay(k.kind(), k.hour().day()); err != nil {
		return err
	}
	s.key = k.appendStored(s.key[:0])
	if old := s.bucket.Get(s.key); old != nil {
		if err := s.old.Decode(old); err != nil {
			s.damaged[k.hour()] = struct{}{}
			s.old = Tally{}
		}
		s.old.Merge(t)
		t = &s.old
	}
	if cap(s.arena)-len(s.arena) < maxTallyBytes {
		s.arena = make([]byte, 0, arenaBytes)
	}
	start := len(s.arena)
	s.arena = t.Append(s.arena)
	if err := localdb.Put(s.bucket, s.key, s.arena[start:]); err != nil {
		return fmt.Errorf("put tally: %w", err)
	}
	return nil
}

// maxTallyBytes is the buffer space reserved for encoding one Tally, which is nearly always enough.
// For a larger Tally, append allocates a new buffer, and earlier values remain intact.
const maxTallyBytes = 8 << 10

// openDay sets s.bucket to the bucket for kind f and day d, creating it if necessary.
func (s *saver) openDay(f keyKind, d day) error {
	if s.bucket != nil && s.kind == f && s.day == d {
		return nil
	}
	b, err := localdb.CreateBucket(s.tx.Bucket(f.bucket()), d.bytes())
	if err != nil {
		return fmt.Errorf("make bucket of a day: %w", err)
	}
	s.bucket = b
	s.kind = f
	s.day = d
	return nil
}

// lostMark is the value of an incomplete hour whose records were logged.
var lostMark = []byte{1}

// markHours adds hours to the incomplete ones. An hour that is marked as lost stays so.
func markHours(tx *bbolt.Tx, hours map[hour]struct{}, mark []byte) error {
	b := tx.Bucket(bucketIncomplete)
	for _, h := range slices.Sorted(maps.Keys(hours)) {
		if len(b.Get(h.bytes())) > 0 {
			continue
		}
		if err := localdb.Put(b, h.bytes(), mark); err != nil {
			return fmt.Errorf("mark hour: %w", err)
		}
	}
	return nil
}

// prune deletes the bucket of one day that is before oldest, and reports whether it found such a
// bucket. A bucket can be large, so each is deleted in its own transaction. prune also removes
// expired hours from the list of incomplete hours.
//
// The newest RetentionDays days in the file are always kept, because oldest is derived from a clock
// that may be years ahead.
func (f *file) prune(oldest day) (more bool, err error) {
	err = f.update(func(tx *bbolt.Tx) error {
		newest, err := oldestProtectedDay(tx)
		if err != nil {
			return err
		}
		oldest := min(oldest, newest)
		hours := tx.Bucket(bucketIncomplete)
		var old [][]byte
		c := hours.Cursor()
		for k, _ := c.First(); len(k) == 4 && hour(binary.BigEndian.Uint32(k)).day() < oldest; k, _ = c.Next() {
			old = append(old, bytes.Clone(k))
		}
		for _, k := range old {
			if err := localdb.Delete(hours, k); err != nil {
				return err
			}
		}
		for _, name := range [][]byte{bucketLinks, bucketNames} {
			b := tx.Bucket(name)
			first, _ := b.Cursor().First()
			if len(first) == 4 && day(binary.BigEndian.Uint32(first)) < oldest {
				more = true
				return b.DeleteBucket(bytes.Clone(first))
			}
		}
		return nil
	})
	if err != nil {
		return false, fmt.Errorf("throw away old stats: %w", err)
	}
	return more, nil
}

// oldestProtectedDay returns the first day that must be kept so that RetentionDays days with data
// remain in the file. It returns 0 if the file has RetentionDays days or fewer.
func oldestProtectedDay(tx *bbolt.Tx) (day, error) {
	found := map[day]struct{}{}
	for _, f := range []keyKind{byNumber, byName} {
		if err := eachDay(tx, f, 0, func(d day, _ *bbolt.Bucket) error {
			found[d] = struct{}{}
			return nil
		}); err != nil {
			return 0, err
		}
	}
	if len(found) <= RetentionDays {
		return 0, nil
	}
	return slices.Sorted(maps.Keys(found))[len(found)-RetentionDays], nil
}

// eachDay calls fn with the bucket of each day, in order, starting at first.
func eachDay(tx *bbolt.Tx, f keyKind, first day, fn func(d day, b *bbolt.Bucket) error) error {
	all := tx.Bucket(f.bucket())
	c := all.Cursor()
	for k, _ := c.Seek(first.bytes()); k != nil; k, _ = c.Next() {
		b := all.Bucket(k)
		if len(k) != 4 || b == nil {
			return fmt.Errorf("%w: day %x", ErrCorrupt, k)
		}
		if err := fn(day(binary.BigEndian.Uint32(k)), b); err != nil {
			return err
		}
	}
	return nil
}

// eachIncompleteHour calls fn with each hour that is marked incomplete, starting at first.
func eachIncompleteHour(tx *bbolt.Tx, first hour, fn func(h hour)) {
	c := tx.Bucket(bucketIncomplete).Cursor()
	for k, _ := c.Seek(first.bytes()); len(k) == 4; k, _ = c.Next() {
		fn(hour(binary.BigEndian.Uint32(k)))
	}
}
