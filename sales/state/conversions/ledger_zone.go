package conversions

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"maps"
	"slices"

	"turnout/internal/record"
)

// A zone summarizes a range of consecutive entries, so that a search can skip the ranges that have
// no match. Zones take the place of an index for each field. An index of order numbers would write a
// random page for every sale, whereas all new sales share the last zone.
//
// The counts are exact. The sets may have elements that no entry has any longer.
type zone struct {
	first, last EntryID // bounds of the IDs of the entries
	states      [Rejected + 1]int64
	unassigned  int64 // number of entries without a partner

	links  []uint64 // sorted
	labels []uint32 // sorted hashes of the tags, partners and stores, and reviewLabel
	orders []uint32 // hashes of the transaction IDs and aliases
}

// These sizes affect how commands are applied, so they must never change.
const (
	zoneSize = 512 // number of entries at which the last zone is closed
	// maxZoneSize is the size at which a zone is split. A zone grows beyond zoneSize only if entries
	// are added out of order.
	maxZoneSize = 4 * zoneSize
)

// lastZone is the key of the zone that receives new entries.
var lastZone = EntryID(bytes.Repeat([]byte{0xff}, len(EntryID{})))

func hashText(s string) uint32 { return crc32.Checksum([]byte(s), record.Castagnoli) }

func tagLabel(tag string) uint32 { return hashText(tag) }

func partnerLabel(name string) uint32 { return ^hashText(name) }

func storeLabel(name string) uint32 { return hashText("\x00" + name) }

// reviewLabel marks a zone that has had an entry in review.
const reviewLabel = 1

func (z *zone) size() (n int64) {
	for _, count := range z.states {
		n += count
	}
	return n
}

func (z *zone) count(e *Entry, n int64) {
	z.states[e.Current().state()] += n
	if e.Partner == "" {
		z.unassigned += n
	}
}

// add adds e to z in place of old, which is nil if e is new to z.
func (z *zone) add(old, e *Entry) {
	if z.first.isZero() || e.ID.compare(z.first) < 0 {
		z.first = e.ID
	}
	if e.ID.compare(z.last) > 0 {
		z.last = e.ID
	}
	z.count(e, 1)
	if old != nil {
		z.count(old, -1)
	} else if e.TxID != "" {
		z.orders = append(z.orders, hashText(e.TxID))
	}
	for _, id := range e.Aliases {
		if old == nil || !slices.Contains(old.Aliases, id) {
			z.orders = append(z.orders, hashText(id))
		}
	}
	z.links = insertSorted(z.links, e.Link)
	for _, tag := range e.Tags {
		z.labels = insertSorted(z.labels, tagLabel(tag))
	}
	if e.Partner != "" {
		z.labels = insertSorted(z.labels, partnerLabel(e.Partner))
	}
	if e.Order.Store != "" {
		z.labels = insertSorted(z.labels, storeLabel(e.Order.Store))
	}
	if e.InReview() {
		z.labels = insertSorted(z.labels, reviewLabel)
	}
}

func insertSorted[T uint32 | uint64](set []T, v T) []T {
	if i, found := slices.BinarySearch(set, v); !found {
		return slices.Insert(set, i, v)
	}
	return set
}

func (z *zone) hasLabel(label uint32) bool {
	_, found := slices.BinarySearch(z.labels, label)
	return found
}

func (z *zone) append(dst []byte) []byte {
	dst = append(append(dst, z.first[:]...), z.last[:]...)
	for _, n := range z.states {
		dst = binary.AppendVarint(dst, n)
	}
	dst = binary.AppendUvarint(binary.AppendVarint(dst, z.unassigned), uint64(len(z.links)))
	previous := uint64(0)
	for _, link := range z.links {
		dst, previous = binary.AppendUvarint(dst, link-previous), link
	}
	for _, hashes := range [][]uint32{z.labels, z.orders} {
		dst = binary.AppendUvarint(dst, uint64(len(hashes)))
		for _, h := range hashes {
			dst = binary.LittleEndian.AppendUint32(dst, h)
		}
	}
	return dst
}

// decode sets z to the zone in body, reusing the memory of z.
func (z *zone) decode(body []byte) error {
	d := record.Decode(body)
	copy(z.first[:], d.Take(len(z.first), "entry id"))
	copy(z.last[:], d.Take(len(z.last), "entry id"))
	for i := range z.states {
		z.states[i] = d.Varint("number of entries")
	}
	z.unassigned, z.links = d.Varint("number of entries"), z.links[:0]
	link := uint64(0)
	for range d.Count("number of links") {
		link += d.Uvarint("link number")
		z.links = append(z.links, link)
	}
	z.labels, z.orders = readHashes(&d, z.labels[:0]), readHashes(&d, z.orders[:0])
	return d.Done()
}

func readHashes(d *record.Decoder, dst []uint32) []uint32 {
	for b := d.Take(4*d.Count("number of hashes"), "hashes"); len(b) >= 4; b = b[4:] {
		dst = append(dst, binary.LittleEndian.Uint32(b))
	}
	return dst
}

func (z *zone) unseal(key, value []byte) error {
	body, err := record.Unseal(key, value)
	if err != nil {
		return err
	}
	return z.decode(body)
}

// zoneFor returns the zone to which id belongs, and its key. Changes to the zone are stored by
// flushZones.
func (l *ledgerTx) zoneFor(id EntryID) (z *zone, key EntryID, err error) {
	if z := l.zones[l.recentZone]; z != nil && z.size() > 0 && z.first.compare(id) <= 0 && id.compare(l.recentZone) <= 0 {
		return z, l.recentZone, nil
	}
	k, v := l.index.Cursor().Seek(idKey(keyZone, id)) // No other kind of key sorts after the zones.
	key = lastZone
	if k != nil {
		key = EntryID(k[1:])
	}
	if l.recentZone, z = key, l.zones[key]; z != nil {
		return z, key, nil
	}
	z = new(zone)
	if k != nil {
		err = z.unseal(k, v)
	}
	l.zones[key] = z
	return z, key, err
}

// updateZone records in its zone that e has replaced old, which may be nil. e must already be stored.
func (l *ledgerTx) updateZone(old, e *Entry) error {
	z, key, err := l.zoneFor(e.ID)
	if err != nil {
		return err
	}
	if z.size() >= zoneSize && e.ID.compare(z.last) > 0 {
		if err := l.closeZone(z); err != nil {
			return err
		}
	}
	z.add(old, e)
	if z.size() < maxZoneSize {
		return nil
	}
	return l.splitZone(z, key)
}

// closeZone stores the contents of z as a separate zone, and empties z.
func (l *ledgerTx) closeZone(z *zone) error {
	err := l.tx.Put(l.index, idKey(keyZone, z.last), z.append(nil))
	*z = zone{}
	return err
}

// splitZone rebuilds z from its entries, as zones of the normal size. The last one keeps the key.
func (l *ledgerTx) splitZone(z *zone, key EntryID) error {
	first := z.first
	*z = zone{}
	c := l.entries.Cursor()
	for k, v := c.Seek(first[:]); k != nil && bytes.Compare(k, key[:]) <= 0; k, v = c.Next() {
		var p packedEntry
		if err := p.unseal(k, v); err != nil {
			return err
		}
		e, err := p.unpack()
		if err == nil && z.size() == zoneSize {
			err = l.closeZone(z)
		}
		if err != nil {
			return err
		}
		z.add(nil, e)
	}
	return nil
}

// flushZones stores the changed zones, and deletes the empty zones.
func (l *ledgerTx) flushZones() (err error) {
	for _, key := range slices.SortedFunc(maps.Keys(l.zones), EntryID.compare) {
		if z := l.zones[key]; z.size() == 0 {
			err = l.index.Delete(idKey(keyZone, key))
		} else {
			l.buf = z.append(l.buf[:0])
			err = l.tx.Put(l.index, idKey(keyZone, key), l.buf)
		}
		if err != nil {
			return err
		}
	}
	clear(l.zones)
	return nil
}
