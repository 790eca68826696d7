package erasures

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// Bucket is the name of the bucket in links.db.
const Bucket = "erasures"

// The first byte of a key identifies the kind of record. The comments show the rest of the key, and
// the value.
const (
	keyClick    = 'c' // click ID · 0x00 · order ID → node and visitor of the Click
	keyOpen     = 'o' // order ID → Order, as JSON
	keyComplete = 'r' // order ID → Order, as JSON
)

func bucketOf(tx *bbolt.Tx) *bbolt.Bucket { return tx.Bucket([]byte(Bucket)) }

func orderKey(prefix byte, id string) []byte { return append([]byte{prefix}, id...) }

func clickKey(clickID, orderID string) []byte {
	return append(append(orderKey(keyClick, clickID), 0), orderID...)
}

// appendJSON appends the JSON encoding of an Order or one of its fields.
func appendJSON(dst []byte, v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("BUG: encode erasure: %v", err))
	}
	return append(dst, b...)
}

func decodeJSON(b []byte, v any) error {
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%w: erasure: %w", record.ErrCorrupt, err)
	}
	return nil
}

func decodeOrder(body []byte) (*Order, error) {
	o := &Order{}
	err := decodeJSON(body, o)
	if err == nil && (o.ID == "" || len(o.ID) > record.MaxName || o.Nodes == nil) {
		err = fmt.Errorf("%w: erasure %q is incomplete", record.ErrCorrupt, o.ID)
	}
	return o, err
}

// readOrder returns the order that is stored under the given prefix and ID, or nil if there is none.
func readOrder(b *bbolt.Bucket, prefix byte, id string) (*Order, error) {
	body, err := module.Get(b, orderKey(prefix, id))
	if body == nil || err != nil {
		return nil, err
	}
	return decodeOrder(body)
}

// appendDetails appends the fields of c other than its ID.
func (c *Click) appendDetails(dst []byte) []byte {
	return binary.AppendUvarint(record.AppendString(dst, c.Node), uint64(c.Visitor))
}

func (c *Click) readDetails(d *record.Decoder) {
	c.Node = d.String("node id")
	visitor := d.Uvarint("visitor")
	c.Visitor = uint32(visitor)
	if visitor > math.MaxUint32 {
		d.Fail("visitor")
	}
}

// readClicks returns the clicks of the order with the given ID.
func readClicks(b *bbolt.Bucket, id string) (clicks []Click, err error) {
	suffix, cursor := append([]byte{0}, id...), b.Cursor()
	for k, v := cursor.Seek([]byte{keyClick}); k != nil && k[0] == keyClick; k, v = cursor.Next() {
		clickID, ok := bytes.CutSuffix(k[1:], suffix)
		if !ok {
			continue
		}
		body, err := record.Unseal(k, v)
		if err != nil {
			return nil, err
		}
		c, d := Click{ID: string(clickID)}, record.Decode(body)
		c.readDetails(&d)
		if d.Done() != nil {
			return nil, d.Err()
		}
		clicks = append(clicks, c)
	}
	return clicks, nil
}

// Check returns an error if key and body are not a valid record of Bucket.
func Check(key, body []byte) error {
	switch key[0] {
	case keyClick:
		d := record.Decode(body)
		new(Click).readDetails(&d)
		return d.Done()
	case keyOpen, keyComplete:
		_, err := decodeOrder(body)
		return err
	}
	return fmt.Errorf("%w: key %q of an erasure", record.ErrCorrupt, key)
}

// Restore stores records from a backup. An order that was not complete starts over, because the
// backup's data is now on other nodes.
func Restore(e *Erasures, tx *module.Tx, records []record.Sealed, at module.Stamp) error {
	tx.AfterCommit(e.notify)
	b := bucketOf(tx.Bolt)
	for _, r := range records {
		body, err := record.Unseal(r.Key, r.Value)
		if err != nil {
			return err
		}
		if r.Key[0] == keyOpen {
			o, err := decodeOrder(body)
			if err != nil {
				return err
			}
			o.start(tx.State.Nodes(), at)
			body = appendJSON(nil, o)
		}
		if err := tx.Put(b, r.Key, body); err != nil {
			return err
		}
	}
	return nil
}
