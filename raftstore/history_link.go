package raftstore

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/state/history"
)

// changeTimes looks up and caches the times at which changes took effect.
type changeTimes struct {
	tx    *bbolt.Tx
	cache map[uint64]time.Time // zero if the change never took effect
}

// lookup returns the time of a change, or the zero time if the change is pending, aborted or
// pruned.
func (t *changeTimes) lookup(id uint64) (time.Time, error) {
	at, known := t.cache[id]
	if known {
		return at, nil
	}
	c, err := readChange(t.tx, id)
	if err != nil {
		return at, err
	}
	if c != nil && !c.Pending {
		at = c.Time
	}
	t.cache[id] = at
	return at, nil
}

// A linkVersion is the state that a link had just before a change modified it.
type linkVersion struct {
	change uint64
	at     time.Time // time of the change
	// key and value are the stored version record. They are nil if the link did not exist.
	key, value []byte
}

// before reports whether v's change precedes the change with the given time and ID.
func (v *linkVersion) before(at time.Time, change uint64) bool {
	return v.at.Before(at) || v.at.Equal(at) && v.change < change
}

// link decodes the version. It returns nil if the link did not exist.
func (v *linkVersion) link() (*link.Link, error) {
	if v.value == nil {
		return nil, nil
	}
	return history.DecodeVersion(v.key, v.value)
}

// A linkHistory holds the current link and all earlier versions for one key.
type linkHistory struct {
	key, current []byte // current is the stored link, or nil if there is none
	versions     []linkVersion
}

// indexOf returns the index of the version saved by the given change, or -1 if there is none.
func (h *linkHistory) indexOf(change uint64) int {
	return slices.IndexFunc(h.versions, func(v linkVersion) bool { return v.change == change })
}

// A historyCursor iterates in key order over the histories of all existing and deleted links. It
// merges the links bucket with the versions bucket.
type historyCursor struct {
	times    *changeTimes
	links    *bbolt.Cursor
	versions *bbolt.Cursor

	key, value               []byte // next record in links
	versionKey, versionValue []byte // next record in versions
	linkKey                  []byte // link key within versionKey, or nil after the last version

	// These buffers are reused by each call to next.
	creators    []uint64
	versionsBuf []linkVersion
	link        link.Link
}

func newHistoryCursor(tx *bbolt.Tx, links *bbolt.Bucket) *historyCursor {
	times := &changeTimes{tx: tx, cache: map[uint64]time.Time{}}
	return &historyCursor{times: times, links: links.Cursor(), versions: bucketVersions.of(tx).Cursor()}
}

func (c *historyCursor) setVersion(key, value []byte) (err error) {
	c.versionKey = key
	c.versionValue = value
	c.linkKey = nil
	if key != nil {
		c.linkKey, _, err = history.SplitVersionKey(key)
	}
	return err
}

// seek moves to the first link whose key is greater than or equal to key.
func (c *historyCursor) seek(key []byte) error {
	c.key, c.value = c.links.Seek(key)
	err := c.setVersion(c.versions.Seek(key))
	// Version keys end with a change ID, so versions of a smaller link key can sort after key.
	for err == nil && c.linkKey != nil && bytes.Compare(c.linkKey, key) < 0 {
		err = c.setVersion(c.versions.Next())
	}
	return err
}

// next returns the history of the next link and advances the cursor. After the last link, it
// returns a history with a nil key. The versions are valid until the next call.
func (c *historyCursor) next() (h linkHistory, err error) {
	if h.key = c.linkKey; h.key == nil || c.key != nil && bytes.Compare(c.key, h.key) <= 0 {
		h.key, h.current = c.key, c.value
		c.key, c.value = c.links.Next()
	}
	if h.key == nil {
		return h, nil
	}
	c.creators, h.versions = c.creators[:0], c.versionsBuf[:0]
	if h.current != nil {
		err = c.recordCreator(h.key, h.current)
	}
	for err == nil && bytes.Equal(c.linkKey, h.key) {
		_, id, _ := history.SplitVersionKey(c.versionKey)
		err = errors.Join(c.recordCreator(c.versionKey, c.versionValue), c.add(&h, linkVersion{change: id, key: c.versionKey, value: c.versionValue}), c.setVersion(c.versions.Next()))
	}
	for _, id := range c.creators {
		if err == nil && h.indexOf(id) < 0 {
			err = c.add(&h, linkVersion{change: id})
		}
	}
	c.versionsBuf = h.versions
	return h, err
}

// recordCreator finds the change that created a stored link, and adds its ID to c.creators. No
// version is saved when a link is created, so next adds an empty version for each of these changes.
func (c *historyCursor) recordCreator(key, stored []byte) error {
	body, err := record.Unseal(key, stored)
	if err != nil || len(body) == 0 {
		return err
	}
	if err := c.link.UnmarshalBinary(body); err != nil {
		return err
	}
	if change := c.link.Change; change != 0 && !slices.Contains(c.creators, change) {
		c.creators = append(c.creators, change)
	}
	return nil
}

// add appends v to h, unless the change that saved v is pending, aborted or pruned.
func (c *historyCursor) add(h *linkHistory, v linkVersion) (err error) {
	if v.at, err = c.times.lookup(v.change); err == nil && !v.at.IsZero() {
		h.versions = append(h.versions, v)
	}
	return err
}

// historyOf returns the history of the link with key k.
func historyOf(tx *bbolt.Tx, k link.Key) (linkHistory, error) {
	st, err := readState(tx)
	if err != nil {
		return linkHistory{}, err
	}
	return newHistoryCursor(tx, st.bucket(tx, bucketLinks)).find(link.AppendKey(nil, k))
}

// find returns the history of the link with the given encoded key. The history is empty if the link
// never existed.
func (c *historyCursor) find(key []byte) (linkHistory, error) {
	if err := c.seek(key); err != nil {
		return linkHistory{}, err
	}
	h, err := c.next()
	if !bytes.Equal(h.key, key) {
		return linkHistory{key: key}, err
	}
	return h, err
}

// A linkCursor iterates over links in key order, like a [bbolt.Cursor]. Values include their
// checksums.
type linkCursor interface {
	Seek(key []byte) (k, v []byte)
	Next() (k, v []byte)
}

// A versionCursor is a linkCursor that yields one version of each link. The choose function returns
// the index of the version to use, or -1 for the link's current state.
type versionCursor struct {
	choose    func(*linkHistory) int
	histories *historyCursor
	err       error // the first error, which ends the iteration
}

func newVersionCursor(tx *bbolt.Tx, links *bbolt.Bucket, choose func(*linkHistory) int) *versionCursor {
	return &versionCursor{choose: choose, histories: newHistoryCursor(tx, links)}
}

func (c *versionCursor) Seek(key []byte) (k, v []byte) {
	c.err = c.histories.seek(key)
	return c.Next()
}

// Next returns the next link. Seek must be called first.
func (c *versionCursor) Next() (k, v []byte) {
	for c.err == nil {
		var h linkHistory
		if h, c.err = c.histories.next(); c.err != nil || h.key == nil {
			break
		}
		if v = c.chosenValue(&h); v != nil && c.err == nil {
			return h.key, v
		}
	}
	return nil, nil
}

// chosenValue returns the encoded link for the version that c.choose selects. It returns nil if the
// link did not exist at that point.
func (c *versionCursor) chosenValue(h *linkHistory) []byte {
	i := c.choose(h)
	switch {
	case i < 0:
		return h.current
	case h.versions[i].value == nil:
		return nil
	}
	var body []byte
	if body, c.err = record.Unseal(h.versions[i].key, h.versions[i].value); len(body) == 0 {
		return nil
	}
	return record.Seal(nil, h.key, body) // The checksum covers the key, so recompute it for the link's key.
}

// asOf returns a choose function for a versionCursor that selects the state of each link at the
// given time. That state was saved by the first change after that time.
func asOf(at time.Time) func(*linkHistory) int {
	return func(h *linkHistory) int {
		first := -1
		for i := range h.versions {
			if v := &h.versions[i]; v.at.After(at) && (first < 0 || v.before(h.versions[first].at, h.versions[first].change)) {
				first = i
			}
		}
		return first
	}
}

// linksAt is a view of the links at a point in time. The zero time selects the current links.
type linksAt struct {
	tx    *bbolt.Tx
	links *bbolt.Bucket
	at    time.Time
	last  *versionCursor
}

func (l *linksAt) cursor() linkCursor {
	if l.at.IsZero() {
		return l.links.Cursor()
	}
	l.last = newVersionCursor(l.tx, l.links, asOf(l.at))
	return l.last
}

// err returns the error of the most recently created cursor.
func (l *linksAt) err() error {
	if l.last == nil {
		return nil
	}
	return l.last.err
}

func (l *linksAt) get(key []byte) []byte {
	if l.at.IsZero() {
		return l.links.Get(key)
	}
	if k, v := newVersionCursor(l.tx, l.links, asOf(l.at)).Seek(key); bytes.Equal(k, key) {
		return v
	}
	return nil
}

// viewAt calls fn in a read transaction with the links as they were at the given time.
func (s *Store) viewAt(at time.Time, fn func(st *state, links *linksAt) error) error {
	if !at.IsZero() && !s.historyEnabled() {
		return ErrNoHistory
	}
	return s.linksDB.view(func(tx *bbolt.Tx) error {
		st, err := readState(tx)
		if err != nil {
			return err
		}
		links := &linksAt{tx: tx, links: st.bucket(tx, bucketLinks), at: at}
		return errors.Join(fn(&st, links), links.err())
	})
}

// GetAt returns the link with key k as it was at the given time, as far back as the history
// reaches. It returns [ErrNotFound] if the link did not exist then, and [ErrNoHistory] if history
// is disabled.
func (s *Store) GetAt(k link.Key, at time.Time) (l *link.Link, err error) {
	key := link.AppendKey(nil, k)
	err = s.viewAt(at, func(_ *state, links *linksAt) error {
		v := links.get(key)
		if v == nil {
			return ErrNotFound
		}
		l, err = decodeLink(key, v)
		return err
	})
	return l, err
}
