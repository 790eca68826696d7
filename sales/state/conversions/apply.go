package conversions

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// Names of the buckets in links.db. Their records are:
//
//	Bucket:       click ID · 0x00 · transaction ID → storedVersion
//	OutboxBucket: node ID · 0x00 · number u64 big endian → Pending
//	              0x00 → metadata
//	              0x00 · node ID → nodeCounts
//
// Click IDs start with a timestamp, so Bucket is sorted by the time of the click.
const (
	Bucket       = "conversions"
	OutboxBucket = "outbox"
)

// keyMeta is the key of the metadata record in OutboxBucket.
var keyMeta = []byte{0}

func versionKey(clickID, txID string) []byte {
	return append(append(append(make([]byte, 0, len(clickID)+1+len(txID)), clickID...), 0), txID...)
}

func outboxPrefix(node string) []byte { return append([]byte(node), 0) }

func outboxKey(node string, number uint64) []byte {
	return binary.BigEndian.AppendUint64(append(append(make([]byte, 0, len(node)+1+8), node...), 0), number)
}

func splitOutboxKey(key []byte) (node string, number uint64, err error) {
	at := bytes.IndexByte(key, 0)
	if at <= 0 || len(key) != at+1+8 {
		return "", 0, fmt.Errorf("%w: key %q of a conversion in the outbox", record.ErrCorrupt, key)
	}
	return string(key[:at]), binary.BigEndian.Uint64(key[at+1:]), nil
}

func countsKey(node string) []byte { return append([]byte{0}, node...) }

// metadata holds the cluster-wide state of the conversion buckets.
type metadata struct {
	next uint64 // number of the next outbox entry
	// prunedThrough is the time of the latest click whose conversions were pruned. It is zero if
	// nothing has been pruned.
	prunedThrough time.Time
}

func (s *metadata) append(dst []byte) []byte {
	return record.AppendTime(binary.AppendUvarint(dst, s.next), s.prunedThrough)
}

func decodeMetadata(b []byte) (metadata, error) {
	d := newDecoder(b)
	s := metadata{next: d.Uvarint("next number"), prunedThrough: d.Time("time of a click")}
	return s, d.Done()
}

// nodeCounts counts the conversion versions that a node has accepted, and the versions that it has
// written to its click log.
type nodeCounts struct{ accepted, logged uint64 }

func (t *nodeCounts) append(dst []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, t.accepted), t.logged)
}

func decodeCounts(b []byte) (nodeCounts, error) {
	d := newDecoder(b)
	t := nodeCounts{accepted: d.Uvarint("number of conversions"), logged: d.Uvarint("number of conversions")}
	if t.logged > t.accepted {
		d.Fail("number of conversions")
	}
	return t, d.Done()
}

func readCounts(outbox *bbolt.Bucket, node string) (nodeCounts, error) {
	body, err := module.Get(outbox, countsKey(node))
	if body == nil || err != nil {
		return nodeCounts{}, err
	}
	return decodeCounts(body)
}

// A conversionTx holds the state needed to apply one command.
type conversionTx struct {
	*module.Tx
	metadata
	store            *Conversions
	versions, outbox *bbolt.Bucket
	ledger           *ledgerTx

	buf   []byte
	addUp bool // whether to sum a click's sales that have no transaction ID
}

func (s *Conversions) begin(tx *module.Tx) (*conversionTx, error) {
	c := &conversionTx{Tx: tx, store: s, versions: tx.Bolt.Bucket([]byte(Bucket)), outbox: tx.Bolt.Bucket([]byte(OutboxBucket))}
	c.next = 1
	c.outbox.FillPercent = 1 // Entries are only appended to each outbox.
	body, err := module.Get(c.outbox, keyMeta)
	if body != nil {
		c.metadata, err = decodeMetadata(body)
	}
	if err == nil {
		c.ledger, err = beginLedger(tx)
	}
	return c, err
}

// finish stores the metadata, and arranges for outbox readers to be notified after the commit.
func (c *conversionTx) finish() error {
	c.AfterCommit(c.store.notify)
	if err := c.ledger.flush(); err != nil {
		return err
	}
	return c.Put(c.outbox, keyMeta, c.metadata.append(nil))
}

// updateCounts applies change to the stored counts of node.
func (c *conversionTx) updateCounts(node string, change func(*nodeCounts)) error {
	t, err := readCounts(c.outbox, node)
	if err != nil {
		return err
	}
	change(&t)
	return c.Put(c.outbox, countsKey(node), t.append(nil))
}

// Apply prunes old conversions and stores the new conversions. It replies with one encoded [Result]
// for each item in c.
func (c Convert) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t, err := store.begin(tx)
	if err != nil {
		return module.Result{}, err
	}
	settings := tx.State.Settings()
	rules := settings.ConversionSettings()
	t.addUp = rules.AddUp
	oldest := at.RetentionTime().Add(-rules.Window())
	if err := t.prune(oldest); err != nil {
		return module.Result{}, err
	}
	var reply []byte
	booked := uint64(0)
	for i := range c.Items {
		result, err := t.book(c.By, &c.Items[i], oldest)
		if err != nil {
			return module.Result{}, err
		}
		if result.Outcome == Booked {
			booked++
		}
		reply = appendResult(reply, result)
	}
	if err := t.updateCounts(c.By, func(n *nodeCounts) { n.accepted += booked }); err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index, Reply: reply}, t.finish()
}

// book stores item as a new version and adds it to node's outbox, unless it duplicates the current
// version. The outcome is [Expired] if the click happened before oldest. It is also Expired if the
// click's conversions may have been pruned, because duplicates can then no longer be detected. A
// conversion in the ledger can be corrected by hand at any time.
func (c *conversionTx) book(node string, item *Conversion, oldest time.Time) (Result, error) {
	hasLedger := c.ledger.meta.state != LedgerOff
	p := Pending{Conversion: *item}
	prev, err := c.ledger.resolve(&p.Conversion)
	if err != nil {
		return Result{}, err
	}
	manual := item.Source == SourceManual
	if (item.Clicked.Before(oldest) || !item.Clicked.After(c.prunedThrough)) && (!manual || prev == nil) {
		return Result{Outcome: Expired}, nil
	}
	var recent []recentSale
	if c.addUp && item.TxID == "" && item.Status == Sale && !manual {
		if prev, recent, err = c.addSale(&p.Conversion, prev); err != nil {
			return Result{}, err
		}
	}
	var r Result
	if hasLedger {
		r, err = c.ledger.book(&p, prev, recent)
	} else {
		r, err = c.replaceVersion(&p, prev, recent)
	}
	if err != nil || r.Outcome != Booked {
		return r, err
	}
	p.Seq = r.Seq
	if c.Change != nil {
		if err := c.recordByHand(&p, prev); err != nil {
			return r, err
		}
	}
	return r, c.publish(node, &p, prev)
}

// publish queues the new version p for node's click log and for partners. prev is the version that
// p replaces, or nil.
func (c *conversionTx) publish(node string, p *Pending, prev *storedVersion) error {
	p.Number = c.next
	if prev != nil {
		p.Previous = &prev.Version
	}
	if err := c.addToOutbox(node, p); err != nil {
		return err
	}
	return partnersOf(c.Tx).Enqueue(c.Tx, p)
}

// replaceVersion is the counterpart of [ledgerTx.book] for a cluster that has no ledger yet. It must
// do exactly what older members do.
func (c *conversionTx) replaceVersion(p *Pending, prev *storedVersion, recent []recentSale) (Result, error) {
	next := storedVersion{clicked: p.Clicked, seq: 1, Version: Version{Status: p.Status, Payout: p.Payout, Currency: p.Currency}, recent: recent}
	if prev != nil {
		if prev.Equal(&next.Version) {
			return Result{Outcome: Duplicate, Seq: prev.seq}, nil
		}
		next.seq = prev.seq + 1
	}
	return Result{Outcome: Booked, Seq: next.seq}, c.Put(c.versions, versionKey(p.ClickID, p.TxID), next.append(nil))
}

// current returns the stored version that item would replace, or nil if there is none.
func (c *conversionTx) current(item *Conversion) (*storedVersion, error) {
	return readCurrent(c.versions, item.ClickID, item.TxID)
}

func readCurrent(conversions *bbolt.Bucket, clickID, txID string) (*storedVersion, error) {
	key := versionKey(clickID, txID)
	value := conversions.Get(key)
	if value == nil {
		return nil, nil
	}
	stored, err := unsealStoredVersion(key, value)
	if err != nil {
		return nil, err
	}
	return &stored, nil
}

func unsealStoredVersion(key, value []byte) (storedVersion, error) {
	body, err := record.Unseal(key, value)
	if err != nil {
		return storedVersion{}, err
	}
	stored, err := decodeStoredVersion(body)
	if err != nil {
		return stored, fmt.Errorf("decode conversion %q: %w", key, err)
	}
	return stored, nil
}

// Equal reports whether v and w have the same status, currency and payout. Payouts are compared
// numerically, so 1.5 equals 1.50.
func (v *Version) Equal(w *Version) bool {
	return v.Status == w.Status && v.Currency == w.Currency && v.Payout.Compare(w.Payout) == 0
}

// addToOutbox stores p in node's outbox under the next entry number.
func (c *conversionTx) addToOutbox(node string, p *Pending) error {
	key := outboxKey(node, c.next)
	c.next++
	c.buf = AppendPending(c.buf[:0], p)
	return c.Put(c.outbox, key, c.buf)
}

// prune removes up to maxPrune conversions whose clicks happened before oldest. Once there is a
// ledger, conversions are kept as long as their entries, and [Prune] removes both.
func (c *conversionTx) prune(oldest time.Time) error {
	if c.ledger.meta.state != LedgerOff {
		return nil
	}
	for range maxPrune {
		key, v := c.versions.Cursor().First()
		if key == nil {
			return nil
		}
		r, err := unsealStoredVersion(key, v)
		if err != nil {
			return err
		}
		if !r.clicked.Before(oldest) {
			return nil
		}
		if r.clicked.After(c.prunedThrough) {
			c.prunedThrough = r.clicked
		}
		// The key is cloned because Delete can move the underlying memory.
		if err := c.versions.Delete(bytes.Clone(key)); err != nil {
			return err
		}
	}
	return nil
}

// Apply removes the entries from the node's outbox and counts them as logged.
func (c MarkLogged) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t, err := store.begin(tx)
	if err != nil {
		return module.Result{}, err
	}
	logged := uint64(0)
	cursor := t.outbox.Cursor()
	// Deleting the first record of a page moves all others, so start with the last.
	for _, n := range slices.Backward(c.numbers) {
		key := outboxKey(c.node, n)
		if found, _ := cursor.Seek(key); !bytes.Equal(found, key) {
			continue // already marked as logged
		}
		if err := cursor.Delete(); err != nil {
			return module.Result{}, err
		}
		logged++
	}
	if err := t.updateCounts(c.node, func(n *nodeCounts) { n.logged += logged }); err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index}, t.finish()
}

// Apply moves the outbox entries and renumbers them. It refuses with [module.ErrConflict] if
// the source node is still in the cluster or is the same as the destination.
func (c Adopt) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	if c.from == c.to || !tx.State.IsRemoved(c.from) {
		return module.Result{Refusal: module.ErrConflict}, nil
	}
	t, err := store.begin(tx)
	if err != nil {
		return module.Result{}, err
	}
	moved := uint64(0)
	prefix := outboxPrefix(c.from)
	for range maxAdopt {
		key, v := t.outbox.Cursor().Seek(prefix)
		if !bytes.HasPrefix(key, prefix) {
			break
		}
		p, err := decodePending(key, v)
		if err != nil {
			return module.Result{}, err
		}
		if err := t.outbox.Delete(bytes.Clone(key)); err != nil {
			return module.Result{}, err
		}
		p.AfterOffset = c.after
		if err := t.addToOutbox(c.to, &p); err != nil {
			return module.Result{}, err
		}
		moved++
	}
	if err := t.updateCounts(c.from, func(n *nodeCounts) { n.accepted -= moved }); err != nil {
		return module.Result{}, err
	}
	if err := t.updateCounts(c.to, func(n *nodeCounts) { n.accepted += moved }); err != nil {
		return module.Result{}, err
	}
	left, _ := t.outbox.Cursor().Seek(prefix)
	return module.Result{Index: at.Index, More: bytes.HasPrefix(left, prefix)}, t.finish()
}

// Check returns an error if body is not a valid record of Bucket.
func Check(_, body []byte) error {
	_, err := decodeStoredVersion(body)
	return err
}

// CheckOutbox returns an error if key and body are not a valid record of OutboxBucket.
func CheckOutbox(key, body []byte) (err error) {
	switch {
	case bytes.Equal(key, keyMeta):
		_, err = decodeMetadata(body)
	case key[0] == 0:
		_, err = decodeCounts(body)
	default:
		_, err = decodePending(key, record.Seal(nil, key, body))
	}
	return err
}
