package storefront

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/boltcheck"
	"turnout/internal/durable"
	"turnout/internal/localdb"
	"turnout/sales/salesapi"
)

// checksumField starts the last field of a stored value, which is the CRC-32 of what precedes it. Older
// versions neither write nor read it.
const checksumField = `,"crc":`

// withChecksum completes a JSON object that lacks its closing brace.
func withChecksum(open []byte) []byte {
	return fmt.Appendf(slices.Clip(open), "%s%d}", checksumField, crc32.ChecksumIEEE(open))
}

// encodeValue returns the struct v as JSON with a checksum.
func encodeValue(v any) ([]byte, error) {
	value, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return withChecksum(value[:len(value)-1]), nil
}

// decodeValue verifies and decodes a stored value.
func decodeValue(value []byte, v any) error {
	if i := bytes.LastIndex(value, []byte(checksumField)); i >= 0 && !bytes.Equal(value, withChecksum(value[:i])) {
		return fmt.Errorf("%w: the checksum of an event doesn't match", boltcheck.ErrDamaged)
	}
	if err := json.Unmarshal(value, v); err != nil {
		return fmt.Errorf("%w: %w", boltcheck.ErrDamaged, err)
	}
	return nil
}

// An inboxNote is kept in a file next to the inbox, so that it outlives damage to the inbox.
type inboxNote struct {
	// Waiting is the sequence number of the newest event, if events were waiting when the node stopped or
	// failed to book them. It reveals an inbox that was deleted or replaced with an older one.
	Waiting uint64    `json:"waiting,omitempty"`
	Lost    time.Time `json:"lost,omitzero"` // when waiting events may last have been lost
}

const noteSuffix = ".json"

func readNote(path string) (note inboxNote) {
	if b, err := os.ReadFile(path + noteSuffix); err != nil || decodeValue(b, &note) != nil {
		return inboxNote{}
	}
	return note
}

// setNote replaces the note. The caller must hold in.mu.
func (in *inbox) setNote(note inboxNote) {
	if note == in.note {
		return
	}
	in.note = note
	b, err := json.Marshal(note)
	if note == (inboxNote{}) {
		err = durable.Remove(in.path + noteSuffix)
	} else if err == nil {
		err = durable.Write(in.path+noteSuffix, withChecksum(b[:len(b)-1]))
	}
	if err != nil {
		in.logger.Warn("can't record the state of the inbox of stores' events", "error", err)
	}
}

// LostEvents returns the time at which damage to the inbox may last have lost events that were accepted
// but not booked. It is zero if that has never happened.
func (r *Receiver) LostEvents() time.Time {
	r.inbox.mu.Lock()
	defer r.inbox.mu.Unlock()
	return r.inbox.note.Lost
}

// checkpoint records in the note whether events are waiting.
func (in *inbox) checkpoint() {
	_ = in.view(func(tx *bbolt.Tx) error { // If the inbox can't be read, the note must stay as it is.
		newest := tx.Bucket(waitingBucket).Sequence()
		in.mu.Lock()
		defer in.mu.Unlock()
		if in.total <= 0 {
			newest = 0
		}
		in.setNote(inboxNote{newest, in.note.Lost})
		return nil
	})
}

// verify checks a database that has just been opened.
func (in *inbox) verify(db *localdb.DB) error {
	remains := db.Remains()
	if remains.Outdated || remains.Root.Bucket(waitingBucket).Sequence < in.note.Waiting {
		return fmt.Errorf("%w: the last changes are missing", boltcheck.ErrDamaged)
	}
	return db.Verify(context.Background())
}

// rebuild sets the damaged inbox aside, and opens a new one with the events that can still be read. The
// caller must hold in.commitMu and in.mu, or be the only user.
func (in *inbox) rebuild(cause error) error {
	aside := in.path + ".damaged"
	err := localdb.Rebuild(in.path, aside, in.db, func(old localdb.Remains, fresh *localdb.DB) error {
		return fresh.Update(func(tx *bbolt.Tx) error {
			if err := createBuckets(tx); err != nil {
				return err
			}
			return in.salvage(old, tx)
		})
	})
	if err != nil {
		return err
	}
	in.logger.Error("the inbox of stores' events is damaged; keeping the events that can be read", "moved_to", aside, "error", cause)
	if in.db != nil {
		go in.db.Close() // It waits for readers, which may be waiting for in.mu.
	}
	return in.load()
}

// salvage copies the intact events of old to tx.
func (in *inbox) salvage(old localdb.Remains, tx *bbolt.Tx) error {
	known := map[string]bool{}
	isNew := func(e *salesapi.StoreEvent) bool {
		id := fmt.Sprint(e.Store, "/", e.EventID, "/", e.Time.UnixNano())
		defer func() { known[id] = true }()
		return !known[id]
	}
	// The recent events are only for display, so it doesn't matter if some are missing.
	_ = old.Root.Bucket(recentBucket).Each(nil, func(b localdb.Bucket) error {
		return b.Each(func(_, value []byte) error {
			var e salesapi.StoreEvent
			if decodeValue(value, &e) != nil || !isNew(&e) {
				return nil
			}
			return addRecent(tx, &e)
		}, nil)
	})
	from := old.Root.Bucket(waitingBucket)
	to := tx.Bucket(waitingBucket)
	items := map[uint64][]byte{}
	err := from.Each(func(key, value []byte) error {
		if len(key) != 8 || binary.BigEndian.Uint64(key) > from.Sequence {
			return boltcheck.ErrDamaged
		}
		items[binary.BigEndian.Uint64(key)] = value
		return decodeValue(value, new(item))
	}, nil)
	if err == nil && !old.Outdated && from.Sequence >= in.note.Waiting && len(items) >= in.total {
		for _, seq := range slices.Sorted(maps.Keys(items)) {
			err = errors.Join(err, to.Put(seqKey(seq), items[seq]))
		}
		return errors.Join(err, to.SetSequence(from.Sequence))
	}
	// This may also find events that were booked long ago. Booking one again changes nothing.
	found := slices.DeleteFunc(searchItems(old.Raw), func(it *item) bool { return !isNew(&it.Event) })
	in.setNote(inboxNote{Lost: time.Now().UTC()})
	err = to.SetSequence(uint64(time.Now().UnixNano())) // The old numbers may still be in use.
	for i := 0; err == nil && i < len(found); i++ {
		_, err = appendJSON(to, found[i])
	}
	return err
}

// searchItems returns the intact items that are anywhere in a file, oldest first. It may repeat some.
func searchItems(file *io.SectionReader) (items []*item) {
	const start, step = `{"event":{`, 4096
	window := make([]byte, step+len(start)-1)
	for at := int64(0); at < file.Size(); at += step {
		n, _ := file.ReadAt(window, at) // An unreadable page is skipped.
		for i := range min(n, step) {
			if !bytes.HasPrefix(window[i:n], []byte(start)) {
				continue
			}
			var value json.RawMessage
			it, rest := new(item), io.NewSectionReader(file, at+int64(i), file.Size())
			if json.NewDecoder(rest).Decode(&value) == nil && decodeValue(value, it) == nil && it.waiting() {
				items = append(items, it)
			}
		}
	}
	slices.SortStableFunc(items, func(a, b *item) int { return a.Event.Time.Compare(b.Event.Time) })
	return items
}
