package table

import (
	"bytes"
	"math"
	"slices"
	"sync/atomic"
)

// A shard is an open-addressed hash table over an append-only array of records. Neither array
// contains pointers.
//
// An occupied slot holds hash<<32 | offset, where offset locates the record in data. Any other slot
// holds emptySlot or tombstone. A probe stops at an empty slot, but continues past a tombstone. The
// hash is always odd, so an occupied slot cannot be confused with those two values. A slot's
// position depends only on the stored hash, so a rebuild needs no rehashing.
type shard struct {
	slots []uint64 // stored and loaded atomically once the shard is published
	// data holds the records. Its length equals its capacity. The first byte is unused, so that no
	// record has offset 0.
	data []byte

	// The remaining fields are accessed only by the writer.
	used       int // bytes of data written
	garbage    int // bytes of replaced or deleted records
	live       int // slots that point to a record
	tombstones int // slots of deleted records
}

const (
	emptySlot = uint64(0)
	tombstone = uint64(1)

	noSlot = -1
)

// newShard returns an empty shard for n records with the given total size. It leaves an eighth of
// that size for growth, plus 128 bytes so that small shards can grow too. The margin is kept small
// because it takes up memory even if it is never used.
func newShard(n, bytes int) *shard {
	capacity := 1 + bytes + bytes/8 + 128
	if capacity > math.MaxUint32 {
		panic("BUG: a shard of the link table has outgrown 4 GiB")
	}
	data := slices.Grow([]byte(nil), capacity) // rounds up to the allocator's size class
	return &shard{
		slots: make([]uint64, n+n/2+4), // starts 2/3 full, and is rebuilt when 3/4 full
		data:  data[:cap(data)],
		used:  1,
	}
}

// find returns the part of s.data that starts with the record for k, or nil if k is absent.
func (s *shard) find(hash uint32, k key) []byte {
	for i := s.home(hash); ; i = s.next(i) {
		v := atomic.LoadUint64(&s.slots[i])
		if v == emptySlot {
			return nil
		}
		if uint32(v>>32) == hash {
			if r := s.data[uint32(v):]; k.matches(r) {
				return r
			}
		}
	}
}

// findFolded is like find, but ignores ASCII case. k.stem must be in lower case. It returns nil if
// more than one record matches.
func (s *shard) findFolded(hash uint32, k key) (found []byte) {
	for i := s.home(hash); ; i = s.next(i) {
		v := atomic.LoadUint64(&s.slots[i])
		if v == emptySlot {
			return found
		}
		if uint32(v>>32) == hash {
			if r := s.data[uint32(v):]; k.matchesFold(r) {
				if found != nil {
					return nil
				}
				found = r
			}
		}
	}
}

// locate returns the index of the slot that holds k, or noSlot if k is absent. It also returns the
// index of the slot in which a new record for k should be stored.
func (s *shard) locate(hash uint32, k key) (slot, free int) {
	free = noSlot
	for i := s.home(hash); ; i = s.next(i) {
		switch v := s.slots[i]; {
		case v == emptySlot:
			if free == noSlot {
				free = i
			}
			return noSlot, free
		case v == tombstone:
			if free == noSlot {
				free = i
			}
		case uint32(v>>32) == hash && k.matches(s.data[uint32(v):]):
			return i, i
		}
	}
}

// fits reports whether a record of n bytes can be added without a rebuild. A quarter of the slots
// must stay empty, so that probes terminate quickly.
func (s *shard) fits(n int) bool {
	return s.used+n <= len(s.data) && (s.live+s.tombstones+1)*4 <= len(s.slots)*3
}

// put appends rec and then points k's slot to it. The record must fit. put reports whether k is
// new.
func (s *shard) put(hash uint32, k key, rec []byte) bool {
	slot, free := s.locate(hash, k)
	offset := s.used
	s.used += copy(s.data[offset:], rec)
	old := s.slots[free]
	atomic.StoreUint64(&s.slots[free], uint64(hash)<<32|uint64(offset))
	if slot != noSlot {
		s.garbage += recordSize(s.data[uint32(old):])
		return false
	}
	if old == tombstone {
		s.tombstones--
	}
	s.live++
	return true
}

// remove deletes k and reports whether it was present.
func (s *shard) remove(hash uint32, k key) bool {
	slot, _ := s.locate(hash, k)
	if slot == noSlot {
		return false
	}
	s.garbage += recordSize(s.data[uint32(s.slots[slot]):])
	atomic.StoreUint64(&s.slots[slot], tombstone)
	s.live--
	s.tombstones++
	return true
}

// needsCompaction reports whether more than a quarter of s.data is garbage.
func (s *shard) needsCompaction() bool { return s.garbage*4 > len(s.data) }

// oversized reports whether s has considerably more spare capacity than a rebuild would leave.
func (s *shard) oversized() bool { return len(s.data) > s.used+s.used/4+256 }

// rebuilt returns a copy of s without garbage and with capacity for n more records of the given
// total size. It does not modify s, so concurrent readers are unaffected.
func (s *shard) rebuilt(n, bytes int) *shard {
	c := newShard(s.live+n, s.used-s.garbage+bytes)
	if s.garbage == 0 { // This is common during imports, and one bulk copy is much faster.
		c.used = copy(c.data, s.data[:s.used])
	}
	for _, v := range s.slots {
		if v == emptySlot || v == tombstone {
			continue
		}
		if s.garbage > 0 {
			r := s.data[uint32(v):]
			v = v>>32<<32 | uint64(c.used)
			c.used += copy(c.data[c.used:], r[:recordSize(r)])
		}
		c.insertSlot(v)
		c.live++
	}
	return c
}

// insertSlot stores the slot value v at the first empty position for its hash. Its key must not be
// in s yet, and s must not be published.
func (s *shard) insertSlot(v uint64) {
	i := s.home(uint32(v >> 32))
	for s.slots[i] != emptySlot {
		i = s.next(i)
	}
	s.slots[i] = v
}

// home returns the index of the first slot to probe for hash.
func (s *shard) home(hash uint32) int {
	return int(uint64(hash) * uint64(len(s.slots)) >> 32) // works for any length, not only powers of two
}

func (s *shard) next(i int) int {
	i++
	if i < len(s.slots) {
		return i
	}
	return 0
}

// memory returns the number of bytes allocated for s, or 0 if s is nil.
func (s *shard) memory() int64 {
	if s == nil {
		return 0
	}
	return int64(cap(s.data)) + 8*int64(cap(s.slots))
}

// A key identifies a record. Its stem is the link's slug, without the trailing star of a prefix
// link.
type key struct {
	domain uint64
	prefix bool
	stem   []byte
}

// matches reports whether the record at the start of r has the key k.
func (k key) matches(r []byte) bool {
	stem, ok := k.stemOf(r)
	return ok && bytes.Equal(stem, k.stem)
}

// matchesFold is like matches, but ignores ASCII case in the record's stem. k.stem must be in lower
// case.
func (k key) matchesFold(r []byte) bool {
	stem, ok := k.stemOf(r)
	return ok && equalFold(stem, k.stem)
}

// stemOf returns the stem of the record at the start of r, and reports whether the record has the
// same domain and match type as k.
func (k key) stemOf(r []byte) (stem []byte, ok bool) {
	_, r = uvarint(r)
	prefix := r[0]&flagPrefix != 0
	domain, r := uvarint(r[1:])
	n, r := uvarint(r)
	if prefix {
		n--
	}
	return r[:n], prefix == k.prefix && domain == k.domain
}
