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
	"turnout/sales/state/commission"
)

// Names of the ledger's buckets in links.db. LedgerBucket maps an [EntryID] to its [Entry], so it is
// sorted by the time at which conversions were first reported. IndexBucket holds everything else.
const (
	LedgerBucket = "ledger"
	IndexBucket  = "ledger_index"
)

// The first byte of a key in IndexBucket identifies the kind of record. The comments show the rest
// of the key, and the value. Times are Unix microseconds, and numbers are u64, big endian.
const (
	keyAlias       = 'a' // click ID · 0x00 · alias → transaction ID
	keyCarryover   = 'c' // time · number · node ID → Carryover
	keyByHand      = 'h' // order number without "#" → click ID · 0x00 · transaction ID of a sale that was added by hand
	keyCarriedLink = 'l' // link number → end of the link's latest Carryover
	keyLedgerMeta  = 'm' // → ledgerMeta
	keyFresh       = 'n' // EntryID of an entry whose click has not been looked up → empty
	keyRevision    = 'r' // time of a later version · EntryID → empty
	keyWaiting     = 'w' // EntryID of an entry whose click was not found → Unattributed.MissingSince
	keyZone        = 'z' // highest EntryID that the zone can hold → zone
)

func idKey(kind byte, id EntryID) []byte { return append([]byte{kind}, id[:]...) }

func numberKey(kind byte, n uint64) []byte { return binary.BigEndian.AppendUint64([]byte{kind}, n) }

func timeKey(kind byte, at time.Time) []byte { return numberKey(kind, uint64(max(at.UnixMicro(), 0))) }

func aliasKey(clickID, alias string) []byte {
	return append([]byte{keyAlias}, versionKey(clickID, alias)...)
}

// A LedgerState specifies whether the ledger can be used.
type LedgerState uint8

// The values of LedgerState are stored on disk, and must not change.
const (
	// LedgerOff means that there is no ledger, because a member runs an older version.
	LedgerOff LedgerState = iota
	// LedgerMigrating means that new conversions enter the ledger, but earlier ones may be missing.
	LedgerMigrating
	// LedgerComplete means that the ledger holds all conversions.
	LedgerComplete
)

// ledgerMeta holds the cluster-wide state of the ledger.
type ledgerMeta struct {
	state  LedgerState
	serial uint64 // number of entries ever created

	// These fields track the migration.
	submitted []string // IDs of the nodes that have submitted their history
	sweepFrom []byte   // key in Bucket at which the next Sweep continues
}

func (m *ledgerMeta) append(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(m.state)), m.serial)
	return record.AppendBytes(appendStrings(dst, m.submitted), m.sweepFrom)
}

func decodeLedgerMeta(body []byte) (ledgerMeta, error) {
	d := record.Decode(body)
	state := d.Uvarint("state of the ledger")
	if state > uint64(LedgerComplete) {
		d.Fail("state of the ledger")
	}
	m := ledgerMeta{state: LedgerState(state), serial: d.Uvarint("serial number")}
	m.submitted, m.sweepFrom = decodeStrings(d.Bytes("nodes")), bytes.Clone(d.Bytes("key"))
	return m, d.Done()
}

// A ledgerView reads the ledger in one transaction.
type ledgerView struct {
	versions, entries, index, blocks *bbolt.Bucket
	noAliases                        bool // saves a lookup for each new conversion if there are known to be no aliases
}

func viewLedger(tx *bbolt.Tx) ledgerView {
	return ledgerView{
		versions: tx.Bucket([]byte(Bucket)), entries: tx.Bucket([]byte(LedgerBucket)), index: tx.Bucket([]byte(IndexBucket)),
		blocks: tx.Bucket([]byte(BlockBucket)),
	}
}

// has reports whether IndexBucket has a record of the given kind.
func (l ledgerView) has(kind byte) bool {
	key, _ := l.index.Cursor().Seek([]byte{kind})
	return key != nil && key[0] == kind
}

func (l ledgerView) readMeta() (ledgerMeta, error) {
	body, err := module.Get(l.index, []byte{keyLedgerMeta})
	if body == nil || err != nil {
		return ledgerMeta{}, err
	}
	return decodeLedgerMeta(body)
}

// entry returns the entry with the given ID, or nil if there is none.
func (l ledgerView) entry(id EntryID) (*Entry, error) {
	value := l.entries.Get(id[:])
	if value == nil {
		return nil, nil
	}
	var p packedEntry
	if err := p.unseal(id[:], value); err != nil {
		return nil, err
	}
	return p.unpack()
}

// lookUp returns the current version of the conversion of a click that has the given transaction ID
// or alias, and the conversion's own transaction ID. If there is none, it returns nil and id.
func (l ledgerView) lookUp(clickID, id string) (stored *storedVersion, txID string, err error) {
	if stored, err = readCurrent(l.versions, clickID, id); stored != nil || err != nil || l.noAliases {
		return stored, id, err
	}
	body, err := module.Get(l.index, aliasKey(clickID, id))
	if body == nil || err != nil {
		return nil, id, err
	}
	stored, err = readCurrent(l.versions, clickID, string(body))
	return stored, string(body), err
}

// A ledgerTx changes the ledger while one command is applied. The command must end with a call to
// flush.
type ledgerTx struct {
	ledgerView
	tx         *module.Tx
	meta       ledgerMeta
	zones      map[EntryID]*zone            // the zones that were changed, by key
	recentZone EntryID                      // key of the zone that was used last
	terms      map[string]*commission.Terms // caches the partners' current terms
	buf        []byte

	unpackedFrom position // if not zero, a position after which no block ends
}

func beginLedger(tx *module.Tx) (l *ledgerTx, err error) {
	l = &ledgerTx{ledgerView: viewLedger(tx.Bolt), tx: tx, zones: map[EntryID]*zone{}}
	l.entries.FillPercent = 0.9 // Most entries are appended, and never change.
	l.noAliases = !l.has(keyAlias)
	l.meta, err = l.readMeta()
	return l, err
}

// flush stores the metadata and the changed zones. It writes nothing while the ledger is off,
// because older members must be able to read this node's snapshots.
func (l *ledgerTx) flush() error {
	if l.meta.state == LedgerOff {
		return nil
	}
	if err := l.flushZones(); err != nil {
		return err
	}
	return l.tx.Put(l.index, []byte{keyLedgerMeta}, l.meta.append(nil))
}

// put stores e in place of old, which is nil for a new entry, and updates IndexBucket and the
// statements. It sets e.ID and the commissions. If that changes the ID, the caller must update the
// conversion's record in Bucket.
func (l *ledgerTx) put(old, e *Entry) error {
	e.checkSelfReferral()
	if err := l.checkRestore(old, e); err != nil {
		return err
	}
	if err := l.setCommission(old, e); err != nil {
		return err
	}
	if err := l.putEntry(old, e); err != nil {
		return err
	}
	return l.updateStatements(old, e)
}

func (l *ledgerTx) putEntry(old, e *Entry) error {
	if old == nil {
		l.meta.serial++
		e.ID = newEntryID(e.Time(), uint32(l.meta.serial))
	} else if e.ID = newEntryID(e.Time(), old.ID.serial()); e.ID != old.ID {
		if err := l.remove(old); err != nil {
			return err
		}
		old = nil
	}
	if err := l.countRewrite(old, e); err != nil {
		return err
	}
	l.buf = e.append(l.buf[:0])
	if err := l.dropStaleBlocks(e.ID, l.buf); err != nil {
		return err
	}
	if err := l.tx.Put(l.entries, e.ID[:], l.buf); err != nil {
		return err
	}
	if err := l.updateRevisions(old, e); err != nil {
		return err
	}
	for _, alias := range e.Aliases {
		l.noAliases = false
		// If several conversions of a click have the same alias, it refers to the first one.
		if key := aliasKey(e.ClickID, alias); l.index.Get(key) == nil {
			if err := l.tx.Put(l.index, key, []byte(e.TxID)); err != nil {
				return err
			}
		}
	}
	if key := e.byHandKey(); old == nil && key != nil && l.tx.State.Level() >= module.LevelCredit {
		if err := l.tx.Put(l.index, key, versionKey(e.ClickID, e.TxID)); err != nil {
			return err
		}
	}
	// Each new version is a reason to look for a click that has not been found so far.
	if e.Click == ClickUnknown && (old == nil || old.Current().Seq != e.Current().Seq) {
		if err := l.tx.Put(l.index, idKey(keyFresh, e.ID), nil); err != nil {
			return err
		}
	}
	return l.updateZone(old, e)
}

// remove deletes e and its records in IndexBucket. It leaves the record in Bucket.
func (l *ledgerTx) remove(e *Entry) error {
	keys := append(revisionKeys(e), idKey(keyFresh, e.ID), idKey(keyWaiting, e.ID))
	for _, alias := range e.Aliases {
		key := aliasKey(e.ClickID, alias)
		txID, err := module.Get(l.index, key)
		if err != nil {
			return err
		}
		if string(txID) == e.TxID {
			keys = append(keys, key)
		}
	}
	if key := e.byHandKey(); key != nil {
		if owner, err := module.Get(l.index, key); err != nil {
			return err
		} else if bytes.Equal(owner, versionKey(e.ClickID, e.TxID)) {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		if err := l.index.Delete(key); err != nil {
			return err
		}
	}
	z, _, err := l.zoneFor(e.ID)
	if err != nil {
		return err
	}
	z.count(e, -1)
	if err := l.countRewrite(e, nil); err != nil {
		return err
	}
	if err := l.dropStaleBlocks(e.ID, nil); err != nil {
		return err
	}
	return l.entries.Delete(e.ID[:])
}

// revisionKeys returns the sorted keys under which reports find the versions of e that were reported
// after e.Time(). e may be nil.
func revisionKeys(e *Entry) (keys [][]byte) {
	if e == nil {
		return nil
	}
	for i := 1; i < len(e.Versions); i++ {
		if at := e.Versions[i].Time; at.UnixMicro() != e.Versions[i-1].Time.UnixMicro() {
			keys = append(keys, append(timeKey(keyRevision, at), e.ID[:]...))
		}
	}
	return keys
}

func (l *ledgerTx) updateRevisions(old, e *Entry) error {
	before, after := revisionKeys(old), revisionKeys(e)
	for _, key := range before {
		if _, kept := slices.BinarySearchFunc(after, key, bytes.Compare); !kept {
			if err := l.index.Delete(key); err != nil {
				return err
			}
		}
	}
	for _, key := range after {
		if _, stored := slices.BinarySearchFunc(before, key, bytes.Compare); !stored {
			if err := l.tx.Put(l.index, key, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckIndex returns an error if key and body are not a valid record of IndexBucket.
func CheckIndex(key, body []byte) (err error) {
	const idLen = len(EntryID{})
	switch kind, n := key[0], len(key)-1; {
	case kind == keyAlias, kind == keyByHand, kind == keyFresh && n == idLen, kind == keyRevision && n == 8+idLen:
	case kind == keyCarriedLink && n == 8, kind == keyWaiting && n == idLen:
		_, err = decodeTime(body)
	case kind == keyCarryover && n > 16:
		d := record.Decode(body)
		readCarryover(&d)
		err = d.Done()
	case kind == keyLedgerMeta && n == 0:
		_, err = decodeLedgerMeta(body)
	case kind == keyZone && n == idLen:
		err = new(zone).decode(body)
	default:
		err = fmt.Errorf("%w: key %q in the ledger's index", record.ErrCorrupt, key)
	}
	return err
}

func decodeTime(body []byte) (time.Time, error) {
	d := record.Decode(body)
	at := d.Time("time")
	return at, d.Done()
}
