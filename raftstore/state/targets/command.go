package targets

import (
	"maps"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// Mark is the command that marks a URL as broken, or removes the mark.
type Mark struct {
	url    string
	reason string // empty to remove the mark
}

// AppendBody implements [module.Command].
func (c Mark) AppendBody(dst []byte) []byte {
	return record.AppendString(record.AppendString(dst, c.url), c.reason)
}

// DecodeMark decodes a command written by [Mark.AppendBody].
func DecodeMark(d *record.Decoder) (Mark, error) {
	c := Mark{url: d.String("place"), reason: d.String("reason")}
	if c.url == "" || len(c.url) > 2*link.MaxTarget {
		d.Fail("place")
	}
	if len(c.reason) > maxReason {
		d.Fail("reason")
	}
	return c, d.Done()
}

// Apply stores or removes the mark. A URL that is already marked keeps its original Since time. A
// new mark is ignored if maxBroken is reached.
func (c Mark) Apply(store *Targets, tx *module.Tx, at module.Stamp) (module.Result, error) {
	r := module.Result{Index: at.Index}
	bucket := tx.Bolt.Bucket([]byte(Bucket))
	key := []byte(c.url)
	if c.reason == "" {
		tx.AfterCommit(func() { store.update(func(known map[string]Broken) { delete(known, c.url) }) })
		return r, bucket.Delete(key)
	}
	b := Broken{URL: c.url, Reason: c.reason, Since: at.Time}
	if v := bucket.Get(key); v != nil {
		body, err := record.Unseal(key, v)
		if err != nil {
			return r, err
		}
		old, err := decode(key, body)
		if err != nil {
			return r, err
		}
		b.Since = old.Since
	} else if isFull(bucket) {
		return r, nil
	}
	tx.AfterCommit(func() { store.update(func(known map[string]Broken) { known[c.url] = b }) })
	return r, tx.Put(bucket, key, b.append(nil))
}

// isFull reports whether bucket holds at least maxBroken records. It counts with a cursor because
// bbolt's statistics omit the writes of the current transaction. Nodes batch commands into
// transactions differently, so the statistics would make them diverge.
func isFull(bucket *bbolt.Bucket) bool {
	n, c := 0, bucket.Cursor()
	for key, _ := c.First(); key != nil; key, _ = c.Next() {
		n++
	}
	return n >= maxBroken
}

// Clear removes all marks. It is called when target checks are disabled, since the marks would no
// longer be updated.
func Clear(store *Targets, tx *module.Tx) error {
	bucket := tx.Bolt.Bucket([]byte(Bucket))
	c := bucket.Cursor()
	first, _ := c.First()
	if first == nil {
		return nil
	}
	tx.AfterCommit(func() { store.broken.Store(&map[string]Broken{}) })
	if err := tx.Bolt.DeleteBucket([]byte(Bucket)); err != nil {
		return err
	}
	_, err := tx.Bolt.CreateBucket([]byte(Bucket))
	return err
}

func (t *Targets) update(fn func(known map[string]Broken)) {
	known := maps.Clone(*t.broken.Load())
	fn(known)
	t.broken.Store(&known)
}
