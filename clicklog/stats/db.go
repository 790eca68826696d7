package stats

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"turnout/clicklog"
	"turnout/internal/retry"
)

// A DB holds the hourly counts of all links. It combines the counts saved in stats.db with the
// unsaved counts in memory. A [Counter] adds to the DB and saves it. The exported methods are safe
// for concurrent use.
type DB struct {
	o       Options
	metrics *metrics
	closed  chan struct{} // closed after the file is closed

	// mu guards the next five fields. Only the Counter's goroutine writes them, so it may read
	// them without the lock. The lock is held while a batch is counted, but not during disk I/O.
	mu       sync.Mutex
	file     *file
	pending  *pending
	recent   recentClicks
	advanced chan struct{} // closed and replaced after each batch
	saveErr  error         // result of the last save

	// The remaining fields are only used by the Counter's goroutine.
	// savedAt is the time of the last attempt to save. It is initially zero, so the first save
	// happens immediately.
	savedAt  time.Time
	failures int       // consecutive failed saves
	retryAt  time.Time // when to retry a failed save
	pruned   day       // days before this one have already been deleted
}

func openDB(o Options, m *metrics) (*DB, error) {
	db := &DB{o: o, metrics: m, closed: make(chan struct{}), advanced: make(chan struct{})}
	err := db.load()
	// Column files are only written next to a stats.db.
	if err == nil && db.pending.cursor.next == 1 && o.Columns.State().Next > 1 && o.Log.Retained() > 1 {
		err = fmt.Errorf("%w: the file was missing or empty", ErrCorrupt)
	}
	if isDamaged(err) {
		err = db.rebuild(err)
	}
	if err != nil && db.file != nil {
		err = errors.Join(err, db.file.close())
	}
	return db, err
}

// load opens stats.db in place of the current file, if any, and continues counting at its cursor.
func (db *DB) load() error {
	o := &db.o
	f, err := openFile(o.Path, false)
	if err != nil {
		return err
	}
	at, err := f.cursor()
	if err != nil {
		return errors.Join(err, f.close())
	}
	p := newPending(at)
	switch end := o.Log.Durable() + 1; {
	case at.next > end:
		// A log that ends before the cursor is a different log or an older copy. Its next records
		// will reuse offsets that were already counted, so move the cursor back to its end.
		o.Logger.Error("the click log ends before the last counted click, so it may be another log or an old copy; counting continues at its end",
			"counted", at.next-1, "end", end-1)
		p.markLost(at.lastHour, hourOf(o.Now()))
		p.cursor.next, p.cursor.first = end, min(at.first, end-1)
	case at.first > 0 && at.next < end && o.Log.Retained() == end:
		// The log is empty, so no record will reveal that others are missing.
		p.markLost(at.lastHour, hourOf(o.Now()))
		p.cursor.next = end
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.file != nil {
		go db.file.close() // It waits for the queries that still read the file.
	}
	db.file = f
	db.pending = p
	db.recent = recentClicks{}
	db.saveErr = nil
	if at.next > 1 {
		db.recent.from = o.Now()
	}
	return nil
}

// Next returns the offset of the first record that has not been counted.
func (db *DB) Next() clicklog.Offset {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.pending.cursor.next
}

// Behind returns the number of durable records in the log at offset next or later.
func (db *DB) Behind(next clicklog.Offset) uint64 {
	return uint64(max(db.o.Log.Durable()+1, next) - next)
}

// catchUpTimeout limits how long a query waits for the Counter to catch up with the log.
const catchUpTimeout = time.Second

// CatchUp syncs the log and waits until a consumer has processed the records that are in the log
// now. next returns the consumer's position. CatchUp gives up after a second and returns nil. It
// returns an error if ctx is done or the Counter stops first.
func (db *DB) CatchUp(ctx context.Context, next func() clicklog.Offset) error {
	wait, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if err := db.o.Log.Sync(wait); err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	end := db.o.Log.Durable()
	for {
		db.mu.Lock()
		advanced := db.advanced
		db.mu.Unlock()
		if next() > end {
			return nil
		}
		select {
		case <-advanced:
		case <-wait.Done():
			return ctx.Err()
		case <-db.closed:
			return fmt.Errorf("read stats: %w", errStopped)
		}
	}
}

// view reads a consistent snapshot of the counts. It calls fromFile with a read transaction. It
// then calls fromMemory with the unsaved counts, unless the transaction already included them.
// Together, the two calls cover each record before the returned cursor exactly once.
//
// If a save or a replacement of the file makes the calls inconsistent, view starts over. It calls
// reset before each attempt, so that the caller can discard partial results.
func (db *DB) view(ctx context.Context, reset func(), fromFile func(*bbolt.Tx) error, fromMemory func(*pending)) (cursor, error) {
	for {
		reset()
		at, ok, err := db.tryView(fromFile, fromMemory)
		if err != nil {
			return at, fmt.Errorf("read stats: %w", err)
		}
		if ok {
			return at, nil
		}
		if err := ctx.Err(); err != nil {
			return at, err
		}
	}
}

// tryView makes one attempt for view, and reports whether the two calls saw a consistent state.
func (db *DB) tryView(fromFile func(*bbolt.Tx) error, fromMemory func(*pending)) (at cursor, ok bool, err error) {
	db.mu.Lock()
	f, before := db.file, db.pending
	db.mu.Unlock()
	err = f.view(func(tx *bbolt.Tx) (err error) {
		if at, err = readCursor(tx); err != nil {
			return err
		}
		return fromFile(tx)
	})
	db.mu.Lock()
	defer db.mu.Unlock()
	p := db.pending
	switch {
	case f != db.file:
		return at, false, nil
	case err != nil:
		return at, false, err
	case at.next == p.from:
		fromMemory(p)
	case at.next != p.cursor.next && p == before:
		// No save has intervened, so another attempt would find the same.
		return at, false, fmt.Errorf("the file continues with record %d, want %d", at.next, p.from)
	case at.next != p.cursor.next:
		return at, false, nil
	}
	// If at.next == p.cursor.next, a save has committed p but has not returned yet.
	return p.cursor, true, nil
}

// full reports whether the unsaved counts have reached their memory limit.
func (db *DB) full() bool { return db.pending.bytes >= db.o.MaxPending }

// saveDue returns the time of the next save.
func (db *DB) saveDue(now time.Time) time.Time {
	switch {
	case db.saveErr != nil:
		return db.retryAt
	case db.full():
		return now
	case db.pending.empty():
		return now.Add(idleTimeout)
	}
	return db.savedAt.Add(db.o.SaveEvery)
}

// save adds the unsaved counts to the file and records the result in db.saveErr. If it fails, it
// logs the error and schedules a retry.
func (db *DB) save() {
	p, now := db.pending, db.o.Now()
	db.savedAt = now
	// After a failure, save even if nothing is pending: the last commit may not be durable.
	if p.empty() && db.saveErr == nil {
		return
	}
	// A query compacts each visitor sketch that it reads. Compact the sketches now, under the lock,
	// so that no query modifies them during the save.
	db.mu.Lock()
	for _, t := range p.tallies {
		t.Visitors.compact()
	}
	db.mu.Unlock()

	at := p.cursor
	var damaged map[hour]struct{}
	err := checkDiskSpace(db.o.Log)
	if err == nil {
		damaged, err = db.file.save(p)
	}
	db.metrics.saveSeconds.Observe(db.o.Now().Sub(now).Seconds())
	if isDamaged(err) {
		// The pending records are counted again along with the rest of the log.
		if err = db.rebuild(err); err == nil {
			db.metrics.saveErrors.Inc()
			return
		}
	}
	if err != nil {
		db.saveFailed(err)
		return
	}
	for h := range damaged {
		db.o.Logger.Error("an hour's stats were damaged and start from zero", "hour", h.time())
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.saveErr != nil {
		db.o.Logger.Info("saving stats works again")
	}
	db.pending = newPending(at)
	db.saveErr = nil
	db.failures = 0
}

// saveFailed records a failed save and schedules the retry.
func (db *DB) saveFailed(err error) {
	db.metrics.saveErrors.Inc()
	db.retryAt = db.o.Now().Add(retry.Backoff(db.o.MinBackoff, db.o.MaxBackoff, db.failures))
	db.failures++
	saved, cursorErr := db.file.cursor()
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.saveErr == nil {
		db.o.Logger.Error("can't save stats; retrying. After a crash, clicks that have since been deleted from the log won't be counted", "error", err)
	}
	db.saveErr = err
	// If only the final sync failed, the counts are already in the file. Drop them from memory, or
	// the next save would add them again.
	if at := db.pending.cursor; cursorErr == nil && saved.next == at.next {
		db.pending = newPending(at)
	}
}

// checkDiskSpace returns an error if the free disk space is less than twice the log's reserve. The
// remaining space is left for links and clicks, which matter more than stats.
func checkDiskSpace(log Log) error {
	s := log.Status()
	if s.DiskFree > 0 && s.DiskFree < 2*s.DiskReserve {
		return fmt.Errorf("%w: %d bytes are free, of which links and clicks may need %d", clicklog.ErrLowDisk, s.DiskFree, 2*s.DiskReserve)
	}
	return nil
}

// prune deletes expired days. Once it has succeeded, it does nothing until the next day.
func (db *DB) prune() error {
	for oldest := oldestRetainedDay(db.o.RetentionTime()); oldest != db.pruned; {
		more, err := db.file.prune(oldest)
		if err != nil {
			return err
		}
		if !more {
			db.pruned = oldest
		}
	}
	return nil
}
