package fraud

import (
	"math"
	"math/bits"
	"sync/atomic"
)

// A distinctTable counts the visits per key in a fixed window, and estimates the number of distinct
// values seen with the key by linear counting. Because the counts are reset in each window, a key
// that meets the trigger condition stays triggered until the end of the next window. The table
// also remembers whether a key had at least crowdAgents values in the previous window.
//
// A slot is two words, so a line has four slots. The fields, with their widths in bits, are:
//
//	tag 24 | epoch 12 | triggered in previous epoch 1 | triggered 1 | varied in previous epoch 1 | count 25
//	bitmap of value hashes 64
//
// The two words are not updated atomically, so concurrent visits at the start of a window can lose
// a bit. That is acceptable for an estimate with a standard error of about 10%.
type distinctTable struct {
	growingTable
	window   uint32
	triggers func(count, distinct uint32, over int) bool
}

const (
	maxKeyCount     = 1<<25 - 1
	variedBefore    = 1 << 25
	triggeredNow    = 1 << 26
	triggeredBefore = 1 << 27
)

func newDistinctTable(window uint32, maxLines int, triggers func(count, distinct uint32, over int) bool) *distinctTable {
	s := &distinctTable{window: window, triggers: triggers}
	s.init(maxLines)
	return s
}

// valueBit returns the bit that represents a value with the given hash in a bitmap.
func valueBit(hash uint64) uint64 { return 1 << (hash >> 58) }

// A distinctResult is the state of one key in a distinctTable.
type distinctResult struct {
	count, distinct uint32
	triggered       bool
	varied          bool // whether this window or the previous one has at least crowdAgents values
}

// add counts n visits for key, merges bitmap into the key's bitmap of values, and returns the new
// state. The over argument is the limit that is passed to the trigger condition.
func (s *distinctTable) add(key uint64, sec, n uint32, bitmap uint64, over int) distinctResult {
	sl := s.current.Load()
	epoch := sec / s.window
	tag := tagOf(key)
	l := sl.line(key)
	for {
		head, bitmapWord, word := findPair(l, tag, epoch)
		next, fresh := word, false
		if word>>tagShift == tag {
			next, fresh = rollDistinct(word, bitmapWord, epoch)
		} else {
			if live(word, epoch) {
				s.noteEviction(sl, sec)
			}
			next, fresh = tag<<tagShift|uint64(epoch&epochMask)<<epochShift, true
			oldWord, oldBitmap := s.fromOlderSlabs(sl, key, sec)
			next, bitmap = next|oldWord&(1<<epochShift-1), bitmap|oldBitmap
		}
		next += min(uint64(n), maxKeyCount-next&maxKeyCount)
		if !head.CompareAndSwap(word, next) {
			continue
		}
		if fresh {
			bitmapWord.Store(bitmap)
		} else if old := bitmapWord.Load(); old|bitmap != old {
			bitmap = bitmapWord.Or(bitmap) | bitmap
		} else {
			bitmap = old
		}
		t := s.result(next, bitmap, over)
		if t.triggered && next&triggeredNow == 0 && s.triggers(t.count, t.distinct, over) {
			head.CompareAndSwap(next, next|triggeredNow) // if this fails, another visit sets the flag
		}
		return t
	}
}

// get returns the state of key without changing it.
func (s *distinctTable) get(key uint64, sec uint32, over int) distinctResult {
	sl := s.current.Load()
	word, bitmap := sl.distinctWords(key, sec/s.window)
	if word == 0 {
		word, bitmap = s.fromOlderSlabs(sl, key, sec)
	}
	return s.result(word, bitmap, over)
}

// fromOlderSlabs looks up key in the slabs that sl replaced. It returns the two words of the key's
// slot, or zeros if the key is not found.
func (s *distinctTable) fromOlderSlabs(sl *slab, key uint64, sec uint32) (word, bitmap uint64) {
	for sl = sl.previous(sec, s.window); sl != nil && word == 0; sl = sl.previous(sec, s.window) {
		word, bitmap = sl.distinctWords(key, sec/s.window)
	}
	return word, bitmap
}

// distinctWords returns the two words of the slot for key, adjusted to the given epoch. It returns
// zeros if the key is not found.
func (s *slab) distinctWords(key uint64, epoch uint32) (word, bitmap uint64) {
	tag := tagOf(key)
	_, bitmapWord, word := findPair(s.line(key), tag, epoch)
	if word>>tagShift != tag {
		return 0, 0
	}
	word, fresh := rollDistinct(word, bitmapWord, epoch)
	if fresh {
		return word, 0
	}
	return word, bitmapWord.Load()
}

func (s *distinctTable) result(word, bitmap uint64, over int) distinctResult {
	t := distinctResult{count: uint32(word & maxKeyCount), distinct: estimateDistinct(bitmap)}
	t.varied = word&variedBefore != 0 || t.distinct >= crowdAgents
	t.triggered = word&(triggeredNow|triggeredBefore) != 0 || s.triggers(t.count, t.distinct, over)
	return t
}

// estimateDistinct returns the estimated number of distinct values in a bitmap.
func estimateDistinct(bitmap uint64) uint32 { return distinctEstimates[bits.OnesCount64(bitmap)] }

// saturatedEstimate is the estimate for a full bitmap. The true number is a few hundred or more.
const saturatedEstimate = 400

// distinctEstimates maps the number of set bits in a bitmap to the estimated number of distinct
// values.
var distinctEstimates = func() (d [65]uint32) {
	for n := range 64 {
		d[n] = uint32(math.Round(-64 * math.Log(1-float64(n)/64)))
	}
	d[64] = saturatedEstimate
	return d
}()

// findPair is like find, for two-word slots.
func findPair(l *line, tag uint64, epoch uint32) (head, bitmapWord *atomic.Uint64, word uint64) {
	var oldest uint32
	for i := 0; i < len(l); i += 2 {
		w := l[i].Load()
		if w>>tagShift == tag {
			return &l[i], &l[i+1], w
		}
		age := uint32(epochMask + 1)
		if w != 0 {
			age = (epoch - uint32(w>>epochShift)) & epochMask
		}
		if head == nil || age > oldest {
			head = &l[i]
			bitmapWord = &l[i+1]
			word = w
			oldest = age
		}
	}
	return head, bitmapWord, word
}

// rollDistinct adjusts the first word of a slot to the given epoch. The fresh result reports
// whether the slot was from another epoch, in which case the caller must clear the bitmap.
func rollDistinct(word uint64, bitmap *atomic.Uint64, epoch uint32) (next uint64, fresh bool) {
	age := (epoch - uint32(word>>epochShift)) & epochMask
	if age == 0 {
		return word, false
	}
	next = word>>tagShift<<tagShift | uint64(epoch&epochMask)<<epochShift
	switch {
	case age == 1 && word&triggeredNow != 0:
		next |= triggeredBefore
	case age == ageFuture && word&triggeredBefore != 0:
		next |= triggeredNow
	}
	if age == 1 && estimateDistinct(bitmap.Load()) >= crowdAgents {
		next |= variedBefore
	}
	return next, true
}
