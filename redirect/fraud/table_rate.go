package fraud

import (
	"math/bits"
	"sync/atomic"
)

// A rateTable counts the visits per key in a sliding window. Time is divided into fixed epochs of
// the window's length. The estimate is the count of the current epoch plus that of the previous
// epoch, weighted by how much of it the sliding window still covers.
//
// A slot is a single word, so that it can be updated with one compare-and-swap. Its fields, with
// their widths in bits, are:
//
//	tag 24 | epoch 12 | current count 14 | previous count 14
//
// The line and the tag come from different bits of the key, which is a keyed hash. Two keys in the
// same line have the same tag with a probability of 1 in 16 million.
type rateTable struct {
	growingTable
	window uint32 // in seconds
}

const (
	countBits    = 14
	maxRateCount = 1<<countBits - 1
	epochMask    = 1<<12 - 1
	tagMask      = 1<<24 - 1
	tagShift     = 40
	epochShift   = 2 * countBits

	// ageFuture is the age of a slot that was written in the next epoch. That happens if the clock
	// was set back, or if a concurrent visit read the clock slightly later.
	ageFuture = epochMask
)

func newRateTable(window uint32, maxLines int) *rateTable {
	c := &rateTable{window: window}
	c.init(maxLines)
	return c
}

// add adds n visits for key and returns its count in the window that ends at sec.
func (c *rateTable) add(key uint64, sec, n uint32) uint32 {
	s := c.current.Load()
	epoch, elapsed := sec/c.window, sec%c.window
	tag := tagOf(key)
	l := s.line(key)
	for {
		slot, word := find(l, tag, epoch)
		next := word
		if word>>tagShift == tag {
			next = roll(word, epoch)
		} else {
			if live(word, epoch) {
				c.noteEviction(s, sec)
			}
			next = tag<<tagShift | uint64(epoch&epochMask)<<epochShift
			next |= c.fromOlderSlabs(s, key, sec)
		}
		count := next >> countBits & maxRateCount
		next += min(uint64(n), maxRateCount-count) << countBits
		if slot.CompareAndSwap(word, next) {
			return c.rate(next, elapsed)
		}
	}
}

// get returns the count of key in the window that ends at sec.
func (c *rateTable) get(key uint64, sec uint32) uint32 {
	s := c.current.Load()
	word := s.rateCounts(key, sec/c.window)
	if word == 0 {
		word = c.fromOlderSlabs(s, key, sec)
	}
	return c.rate(word, sec%c.window)
}

// fromOlderSlabs looks up key in the slabs that s replaced. It returns the key's current and
// previous counts, or 0 if the key is not found.
func (c *rateTable) fromOlderSlabs(s *slab, key uint64, sec uint32) uint64 {
	for s = s.previous(sec, c.window); s != nil; s = s.previous(sec, c.window) {
		if word := s.rateCounts(key, sec/c.window); word != 0 {
			return word
		}
	}
	return 0
}

// rateCounts returns the count fields of the slot for key, adjusted to the given epoch. It returns
// 0 if the key is not found.
func (s *slab) rateCounts(key uint64, epoch uint32) uint64 {
	tag := tagOf(key)
	_, word := find(s.line(key), tag, epoch)
	if word>>tagShift != tag {
		return 0
	}
	return roll(word, epoch) & (1<<epochShift - 1)
}

// rate estimates the number of visits in the sliding window from a slot's counts. The elapsed
// argument is the number of seconds since the current epoch began.
func (c *rateTable) rate(word uint64, elapsed uint32) uint32 {
	n := uint32(word >> countBits & maxRateCount)
	if previous := uint32(word & maxRateCount); previous > 0 {
		n += previous * (c.window - elapsed) / c.window
	}
	return n
}

// tagOf returns the tag that identifies key within its line. It is never 0, which marks an empty
// slot.
func tagOf(key uint64) uint64 { return max(1, key&tagMask) }

// find returns the slot with the given tag and its contents. If there is none, it returns the slot
// to replace.
func find(l *line, tag uint64, epoch uint32) (*atomic.Uint64, uint64) {
	// The position of the match is unpredictable, so compare all slots without branching. The XOR
	// of two tags, minus one, has its top bit set only if they are equal.
	var hits uint64
	for i := range l {
		hits = hits>>1 | ((l[i].Load()>>tagShift^tag)-1)&(1<<63)
	}
	if hits != 0 {
		slot := &l[bits.TrailingZeros64(hits)-56]
		if word := slot.Load(); word>>tagShift == tag {
			return slot, word
		}
	}
	return victim(l, epoch)
}

// victim returns the first empty slot in l, or else the least recently used one.
func victim(l *line, epoch uint32) (slot *atomic.Uint64, word uint64) {
	var oldest uint32
	for i := range l {
		w := l[i].Load()
		if w == 0 {
			return &l[i], 0
		}
		if age := (epoch - uint32(w>>epochShift)) & epochMask; slot == nil || age > oldest {
			slot = &l[i]
			word = w
			oldest = age
		}
	}
	return slot, word
}

// roll returns a slot's contents adjusted to epoch. It drops counts from later epochs, which were
// made with a wrong clock.
func roll(word uint64, epoch uint32) uint64 {
	age := (epoch - uint32(word>>epochShift)) & epochMask
	if age == 0 {
		return word
	}
	next := word>>tagShift<<tagShift | uint64(epoch&epochMask)<<epochShift
	switch age {
	case 1:
		next |= word >> countBits & maxRateCount
	case ageFuture:
		next |= word & maxRateCount << countBits
	}
	return next
}

// live reports whether a slot is recent enough to affect the counts in epoch.
func live(word uint64, epoch uint32) bool {
	age := (epoch - uint32(word>>epochShift)) & epochMask
	return word != 0 && (age <= 1 || age == ageFuture)
}
