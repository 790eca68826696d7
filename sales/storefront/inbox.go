package storefront

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/boltcheck"
	"turnout/internal/localdb"
	"turnout/raftstore/boltfile"
	"turnout/sales/salesapi"
	"turnout/sales/state/stores"
)

// The buckets of the inbox. Their names end in the version of the format. Keys are sequence numbers
// (u64, big endian), and values are JSON with a checksum.
var (
	waitingBucket = []byte("waiting.1") // holds items
	recentBucket  = []byte("recent.1")  // holds a bucket of api.StoreEvent for each store
)

const (
	// maxWaiting limits the events that wait for a leader. Each takes about 1 KiB on disk.
	maxWaiting = 500_000
	// maxRecent is the number of finished events that are kept for each store.
	maxRecent = 1000
)

var errInboxFull = fmt.Errorf("%d events are waiting on this node, which is the maximum; the node's status shows why it can't book them", maxWaiting)

// An item is an event in the inbox. The fields other than Event are set only while it waits.
type item struct {
	Event    salesapi.StoreEvent `json:"event"`
	Update   stores.Update       `json:"update"`
	Test     bool                `json:"test,omitempty"`
	ClickIDs []string            `json:"click_ids,omitempty"`
	Coupons  []string            `json:"coupons,omitempty"`
	PlacedBy time.Time           `json:"placed_by,omitzero"` // see [storeformat.Event]

	encoded    []byte // value in waitingBucket; set only by add
	seq        uint64 // key in waitingBucket
	renumbered bool   // whether a rebuild removed that key while the item was being booked
}

func (it *item) waiting() bool { return it.Event.Outcome == salesapi.StoreEventWaiting }

// An inbox holds this node's waiting and recent events. Concurrent writes share one transaction, and
// so one pair of syncs.
type inbox struct {
	path   string
	logger *slog.Logger
	added  chan struct{} // receives a value when an item starts to wait
	cache  itemCache

	commitMu sync.Mutex // held while the file is written or rebuilt; acquired before mu

	mu       sync.Mutex  // guards the following fields
	db       *localdb.DB // nil until the file exists
	closed   bool
	note     inboxNote
	batch    *writeBatch                         // the writes that the next commit will include
	waiting  map[string]int                      // number of waiting items by store
	total    int                                 // number of waiting items
	outcomes map[uint64]chan salesapi.StoreEvent // by sequence number of a waiting item
}

type writeBatch struct {
	added, finished []*item
	outcomes        []chan salesapi.StoreEvent // one for each added item; nil unless the item waits
	done            chan struct{}              // closed after err is set
	err             error
}

// openInbox opens the inbox at path if the file should exist. It never fails, because the inbox must not
// keep the node from serving visitors.
func openInbox(path string, logger *slog.Logger) *inbox {
	in := &inbox{
		path: path, logger: logger, note: readNote(path),
		added: make(chan struct{}, 1), waiting: map[string]int{}, outcomes: map[uint64]chan salesapi.StoreEvent{},
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) && in.note.Waiting == 0 {
		return in
	}
	if _, err := in.writable(); err != nil {
		// The disk may be read-only. The next write tries again.
		logger.Error("can't open the inbox of stores' events", "error", err)
	}
	return in
}

// load opens and verifies the file, and counts the waiting items. The caller must hold in.mu.
func (in *inbox) load() error {
	in.db = nil
	in.waiting = map[string]int{}
	in.total = 0
	db, err := localdb.Open(in.path, false)
	if err != nil {
		return err
	}
	waiting, total := map[string]int{}, 0
	count := func(tx *bbolt.Tx) error {
		if err := checkBuckets(tx); err != nil {
			return err
		}
		return tx.Bucket(waitingBucket).ForEach(func(k, v []byte) error {
			it, err := decodeItem(k, v)
			if err == nil {
				waiting[it.Event.Store]++
				total++
			}
			return err
		})
	}
	if err = in.verify(db); err == nil {
		err = db.View(count)
	}
	if err != nil {
		return errors.Join(err, db.Close())
	}
	in.db = db
	in.waiting = waiting
	in.total = total
	return nil
}

// checkBuckets returns an error if a bucket is missing, or if the next item would overwrite another.
func checkBuckets(tx *bbolt.Tx) error {
	waiting, recent := tx.Bucket(waitingBucket), tx.Bucket(recentBucket)
	if first, _ := tx.Cursor().First(); first != nil && waiting == nil && recent == nil {
		return errors.New("the inbox has the format of another version")
	}
	if waiting == nil || recent == nil {
		return fmt.Errorf("%w: a bucket is missing", boltcheck.ErrDamaged)
	}
	if last, _ := waiting.Cursor().Last(); last != nil && boltcheck.Uint64Key(last) > waiting.Sequence() {
		return fmt.Errorf("%w: the events are misnumbered", boltcheck.ErrDamaged)
	}
	return nil
}

func createBuckets(tx *bbolt.Tx) error {
	_, err1 := tx.CreateBucket(waitingBucket)
	_, err2 := tx.CreateBucket(recentBucket)
	return errors.Join(err1, err2)
}

func createInbox(path string) error {
	db, err := localdb.Open(path, false)
	if err != nil {
		return err
	}
	return errors.Join(db.Update(createBuckets), db.Close())
}

// writable returns the database, and creates or rebuilds it if necessary. The caller must hold
// in.commitMu or be the only user.
func (in *inbox) writable() (_ *localdb.DB, err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.closed {
		return nil, fs.ErrClosed
	}
	if in.db != nil {
		err = in.db.Damage()
	} else if err = boltfile.CreateIfMissing(in.path, createInbox); err == nil {
		err = in.load()
	}
	if boltcheck.IsDamaged(err) {
		err = in.rebuild(err)
		in.signalAdded()
	}
	return in.db, err
}

func (in *inbox) signalAdded() {
	select {
	case in.added <- struct{}{}:
	default:
	}
}

func (in *inbox) close() error {
	in.checkpoint()
	in.mu.Lock()
	db := in.db
	in.db, in.closed = nil, true
	in.mu.Unlock()
	if db == nil {
		return nil
	}
	return db.Close()
}

// view calls fn in a read transaction, unless the inbox has no file. If it finds damage, it
// rebuilds the file for the next call.
func (in *inbox) view(fn func(*bbolt.Tx) error) error {
	in.mu.Lock()
	db := in.db
	in.mu.Unlock()
	if db == nil {
		return nil
	}
	err := db.View(fn)
	if db.Damage() != nil {
		in.commitMu.Lock()
		defer in.commitMu.Unlock()
		_, rebuildErr := in.writable()
		return errors.Join(err, rebuildErr)
	}
	return err
}

// update calls fn in a write transaction. If the file turns out to be damaged, it rebuilds the file and
// calls fn again. The caller must hold in.commitMu.
func (in *inbox) update(fn func(*bbolt.Tx) error) error {
	for attempt := 0; ; attempt++ {
		db, err := in.writable()
		if err == nil {
			err = db.Update(fn)
		}
		if attempt > 0 || !boltcheck.IsDamaged(err) {
			return err
		}
	}
}

func seqKey(seq uint64) []byte { return binary.BigEndian.AppendUint64(nil, seq) }

func decodeItem(key, value []byte) (*item, error) {
	it := &item{seq: boltcheck.Uint64Key(key)}
	if err := decodeValue(value, it); err != nil {
		return nil, fmt.Errorf("event %d: %w", it.seq, err)
	}
	return it, nil
}

// add stores an item durably. If the item waits, the returned channel receives its final event.
func (in *inbox) add(it *item) (outcome chan salesapi.StoreEvent, err error) {
	if it.waiting() {
		if total, _ := in.count(""); total >= maxWaiting {
			return nil, errInboxFull
		}
		if it.encoded, err = encodeValue(it); err != nil {
			return nil, err
		}
		in.cache.add(*it)
		outcome = make(chan salesapi.StoreEvent, 1)
	}
	return outcome, in.write(func(b *writeBatch) { b.added, b.outcomes = append(b.added, it), append(b.outcomes, outcome) })
}

// finish moves items that have their outcomes to the recent events.
func (in *inbox) finish(items []*item) error {
	return in.write(func(b *writeBatch) { b.finished = append(b.finished, items...) })
}

// write adds to the next batch, and waits until that is committed. The caller that starts a batch
// commits it, once the previous commit has ended.
func (in *inbox) write(add func(*writeBatch)) error {
	in.mu.Lock()
	if in.batch == nil {
		in.batch = &writeBatch{done: make(chan struct{})}
	}
	b := in.batch
	first := len(b.added)+len(b.finished) == 0
	add(b)
	in.mu.Unlock()
	if first {
		in.commitMu.Lock()
		in.mu.Lock()
		in.batch = nil
		in.mu.Unlock()
		b.err = in.commit(b)
		in.commitMu.Unlock()
		close(b.done)
	}
	<-b.done
	return b.err
}

func (in *inbox) commit(b *writeBatch) error {
	if err := in.update(b.apply); err != nil {
		return err
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	for i, it := range b.added {
		if b.outcomes[i] != nil {
			in.outcomes[it.seq] = b.outcomes[i]
			in.waiting[it.Event.Store]++
			in.total++
			in.signalAdded()
		}
	}
	for _, it := range b.finished {
		if outcome := in.outcomes[it.seq]; outcome != nil {
			outcome <- it.Event
		}
		delete(in.outcomes, it.seq)
		if !it.renumbered {
			in.waiting[it.Event.Store]--
			in.total--
		}
	}
	if in.total == 0 {
		in.setNote(inboxNote{Lost: in.note.Lost})
	}
	return nil
}

func (b *writeBatch) apply(tx *bbolt.Tx) (err error) {
	if err := checkBuckets(tx); err != nil {
		return err
	}
	waiting := tx.Bucket(waitingBucket)
	waiting.FillPercent = 1 // Items are only appended.
	for _, it := range b.finished {
		it.renumbered = waiting.Get(seqKey(it.seq)) == nil
		if err := errors.Join(waiting.Delete(seqKey(it.seq)), addRecent(tx, &it.Event)); err != nil {
			return err
		}
	}
	for _, it := range b.added {
		if it.waiting() {
			it.seq, err = appendValue(waiting, it.encoded)
		} else {
			err = addRecent(tx, &it.Event)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// appendJSON stores v under the bucket's next sequence number.
func appendJSON(b *bbolt.Bucket, v any) (seq uint64, err error) {
	value, err := encodeValue(v)
	if err != nil {
		return 0, err
	}
	return appendValue(b, value)
}

// appendValue is like appendJSON, for a result of encodeValue.
func appendValue(b *bbolt.Bucket, value []byte) (seq uint64, err error) {
	if seq, err = b.NextSequence(); err != nil {
		return 0, err
	}
	return seq, b.Put(seqKey(seq), value)
}

func addRecent(tx *bbolt.Tx, e *salesapi.StoreEvent) error {
	b, err := tx.Bucket(recentBucket).CreateBucketIfNotExists([]byte(e.Store))
	if err != nil {
		return fmt.Errorf("%w: %w", boltcheck.ErrDamaged, err)
	}
	b.FillPercent = 1
	seq, err := appendJSON(b, e)
	if err != nil || seq <= maxRecent {
		return err
	}
	return b.Delete(seqKey(seq - maxRecent))
}

// count returns the number of waiting items of all stores, and of the named store.
func (in *inbox) count(store string) (total, ofStore int) {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.total, in.waiting[store]
}

// oldest returns up to limit waiting items, oldest first.
func (in *inbox) oldest(limit int) (items []*item, err error) {
	err = in.view(func(tx *bbolt.Tx) error {
		c := tx.Bucket(waitingBucket).Cursor()
		for k, v := c.First(); k != nil && len(items) < limit; k, v = c.Next() {
			it, err := in.cache.decode(k, v)
			if err != nil {
				return err
			}
			items = append(items, it)
		}
		return nil
	})
	return items, err
}

// maxListedWaiting limits how many waiting items a listing examines.
const maxListedWaiting = 10_000

// eachEvent calls fn with the waiting and then the recent events of a store, each newest first, until
// fn returns false.
func (in *inbox) eachEvent(store string, fn func(*salesapi.StoreEvent) bool) error {
	return in.view(func(tx *bbolt.Tx) error {
		c, n := tx.Bucket(waitingBucket).Cursor(), 0
		_, waiting := in.count(store)
		for k, v := c.Last(); k != nil && waiting > 0 && n < maxListedWaiting; k, v = c.Prev() {
			n++
			if it, err := decodeItem(k, v); err != nil || it.Event.Store == store && !fn(&it.Event) {
				return err
			}
		}
		recent := tx.Bucket(recentBucket).Bucket([]byte(store))
		if recent == nil {
			return nil
		}
		c = recent.Cursor()
		for k, v := c.Last(); k != nil; k, v = c.Prev() {
			var e salesapi.StoreEvent
			if err := decodeValue(v, &e); err != nil || !fn(&e) {
				return err
			}
		}
		return nil
	})
}

// dropRecent deletes the recent events of the stores that are not in existing.
func (in *inbox) dropRecent(existing map[string]stores.Store) error {
	var names []string
	if err := in.view(func(tx *bbolt.Tx) error {
		return tx.Bucket(recentBucket).ForEachBucket(func(name []byte) error {
			if _, exists := existing[string(name)]; !exists {
				names = append(names, string(name))
			}
			return nil
		})
	}); err != nil || len(names) == 0 {
		return err
	}
	in.commitMu.Lock()
	defer in.commitMu.Unlock()
	return in.update(func(tx *bbolt.Tx) (err error) {
		for _, name := range names {
			err = errors.Join(err, tx.Bucket(recentBucket).DeleteBucket([]byte(name)))
		}
		return err
	})
}
