// Package localdb manages the bbolt databases that a node keeps for itself: stats.db,
// attribution.db and store-events.db. Damage to one of them must never stop the node:
//
//   - Transactions are guarded, so a damaged page causes an error, which [DB.Damage] remembers.
//   - [DB.Verify] finds the damage that bbolt doesn't notice.
//   - [Rebuild] replaces a damaged file with what can still be read from it, and [Receive] with the
//     file of another node.
//
// # Checksums
//
// After [DB.EnableChecksums], the sequence number of each bucket is the sum of the hashes of its name
// and its records. [Put], [Delete] and [CreateBucket] maintain it. The sequence number of the bucket
// "checksums" is the ID of the last transaction that did so. If an older version has written to the
// file since, the checksums are ignored until Verify has computed them again.
package localdb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"turnout/internal/boltcheck"
)

// lockTimeout limits how long to wait for another process to release the file lock.
const lockTimeout = time.Second

// A DB is an open database. It is safe for concurrent use.
type DB struct {
	bolt      *bbolt.DB
	path      string
	raw       *os.File // the same file, which stays readable if it is deleted
	pageSize  int64
	checksums bool

	committed atomic.Int64 // ID of a transaction that is known to be in the file
	damage    atomic.Pointer[error]
	// These are set if bbolt may have panicked while it held a lock, so that such a transaction could
	// block forever.
	writesStuck, readsStuck atomic.Bool
}

// Open opens the database at path. It creates the file unless readOnly is true.
func Open(path string, readOnly bool) (*DB, error) {
	bolt, err := boltcheck.Open(path, &bbolt.Options{Timeout: lockTimeout, ReadOnly: readOnly, FreelistType: bbolt.FreelistMapType})
	if err != nil {
		return nil, Diagnose(path, fmt.Errorf("open %s: %w", path, err))
	}
	db := &DB{bolt: bolt, path: path, pageSize: int64(bolt.Info().PageSize)}
	if db.raw, err = os.Open(path); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	if !readOnly {
		// Erasures would miss the files that a crash has left. Usually there are none.
		_, _ = os.Remove(path+rebuiltSuffix), os.Remove(path+receivedSuffix)
	}
	return db, nil
}

// Diagnose returns err, which is a failure to open the database at path. If the file is damaged, the
// result also wraps [boltcheck.ErrDamaged]. A flipped bit can otherwise look like any other problem,
// such as an unknown format version.
func Diagnose(path string, err error) error {
	if boltcheck.IsDamaged(err) || errors.Is(err, bolterrors.ErrTimeout) {
		return err
	}
	f, openErr := os.Open(path)
	if openErr != nil {
		return err
	}
	defer f.Close()
	if found := readRemains(f).Root.Verify(context.Background()); boltcheck.IsDamaged(found) {
		return fmt.Errorf("%w: %w", err, found)
	}
	return err
}

// View calls fn in a read transaction. A damaged file causes an error that wraps
// [boltcheck.ErrDamaged].
func (db *DB) View(fn func(*bbolt.Tx) error) error { return db.transact(false, fn) }

// Update is like [DB.View] for a write transaction, which is committed if fn returns nil.
func (db *DB) Update(fn func(*bbolt.Tx) error) error {
	return db.transact(true, func(tx *bbolt.Tx) error {
		if first, _ := tx.Cursor().First(); db.checksums && (first == nil || hasChecksums(tx)) {
			if err := markChecksums(tx); err != nil {
				return err
			}
		}
		return fn(tx)
	})
}

func (db *DB) transact(write bool, fn func(*bbolt.Tx) error) error {
	if db.readsStuck.Load() || write && db.writesStuck.Load() {
		return db.Damage()
	}
	run := db.bolt.View
	if write {
		run = db.bolt.Update
	}
	id := 0
	returned := false
	committed := db.committed.Load()
	err := boltcheck.Guard(func() error {
		err := db.checkFile(write)
		if err == nil {
			err = run(func(tx *bbolt.Tx) error {
				id = tx.ID()
				if int64(lastCommit(tx)) < committed {
					return damagedf("the file has gone back to transaction %d from %d", lastCommit(tx), committed)
				}
				return fn(tx)
			})
		}
		returned = true
		return err
	})
	switch {
	case err == nil:
		db.committed.CompareAndSwap(committed, int64(id))
	case boltcheck.IsDamaged(err):
		db.MarkDamaged(err)
		if !returned && (write || id == 0) {
			db.writesStuck.Store(true)
			db.readsStuck.CompareAndSwap(false, id == 0)
		}
	}
	return err
}

// lastCommit returns the ID of the last transaction that was committed before tx began.
func lastCommit(tx *bbolt.Tx) int {
	if tx.Writable() {
		return tx.ID() - 1
	}
	return tx.ID()
}

// checkFile returns an error if the file has been cut off since it was opened. A file that has been
// deleted or replaced is damaged too, but can still be read.
func (db *DB) checkFile(write bool) error {
	opened, err := db.raw.Stat()
	if err != nil {
		return nil // bbolt reports that it is closed.
	}
	if opened.Size() < minPages*db.pageSize {
		return damagedf("%s was cut off", db.path)
	}
	if info, err := os.Stat(db.path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(info, opened) {
		db.MarkDamaged(damagedf("%s was deleted or replaced", db.path))
		if write {
			return db.Damage()
		}
	}
	return nil
}

// minPages is the number of pages of an empty database.
const minPages = 4

func damagedf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", boltcheck.ErrDamaged, fmt.Sprintf(format, args...))
}

// MarkDamaged records damage that the caller has found, such as a value that can't be decoded.
func (db *DB) MarkDamaged(err error) {
	if !boltcheck.IsDamaged(err) {
		err = damagedf("%v", err)
	}
	db.damage.CompareAndSwap(nil, &err)
}

// Damage returns the first damage that was found since the file was opened, or nil.
func (db *DB) Damage() error {
	if err := db.damage.Load(); err != nil {
		return *err
	}
	return nil
}

// ZeroFreePages overwrites the unused pages with zeros; see [boltcheck.ZeroFreePages].
func (db *DB) ZeroFreePages(ctx context.Context) error {
	if err := errors.Join(db.Damage(), db.checkFile(true)); err != nil {
		return err
	}
	raw, err := os.OpenFile(db.path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(boltcheck.ZeroFreePages(ctx, db.bolt, raw), raw.Close())
}

// Close waits for the open transactions, and closes the file.
func (db *DB) Close() error {
	defer db.raw.Close()
	if db.writesStuck.Load() {
		go func() { _ = boltcheck.Guard(db.bolt.Close) }() // The damage has been reported.
		return nil
	}
	if err := db.bolt.Close(); err != nil {
		return fmt.Errorf("close %s: %w", db.path, err)
	}
	return nil
}
