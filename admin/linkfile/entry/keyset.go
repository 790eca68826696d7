package entry

import (
	"fmt"
	"hash/maphash"
	"strings"

	"turnout/raftstore/link"
)

// maxKeys limits the number of distinct keys in a file. It is more than twice the number that nginx
// can load with its default settings.
const maxKeys = 8 << 20

var errManyKeys = fmt.Errorf("the file has more than %d different keys; import it in parts", maxKeys)

// A KeySet is a set of link keys that stores only a 64-bit hash of each. At its maximum of eight
// million keys it takes 128 MiB, and mistakes fewer than one new key in 10¹² for a duplicate. The
// zero KeySet is empty and ready to use.
type KeySet struct {
	seed  maphash.Seed
	slots []uint64 // open-addressing hash table; 0 marks a free slot
	used  int
}

// Add adds k and reports whether it was new. It fails if the set is full.
func (s *KeySet) Add(k link.Key) (added bool, err error) {
	if s.slots == nil {
		s.seed, s.slots = maphash.MakeSeed(), make([]uint64, 1<<10)
	}
	sum := s.hash(k)
	slot := s.find(sum)
	if *slot == sum {
		return false, nil
	}
	if s.used == maxKeys {
		return false, errManyKeys
	}
	*slot = sum
	s.used++
	if s.used > len(s.slots)/4*3 {
		s.grow()
	}
	return true, nil
}

func (s *KeySet) hash(k link.Key) uint64 {
	var h maphash.Hash
	h.SetSeed(s.seed)
	h.WriteString(k.Domain)
	h.WriteByte(0)
	h.WriteByte(byte(k.Match))
	h.WriteString(k.Slug)
	return max(h.Sum64(), 1)
}

func (s *KeySet) find(sum uint64) *uint64 {
	mask := uint64(len(s.slots) - 1)
	for i := sum & mask; ; i = (i + 1) & mask {
		if p := &s.slots[i]; *p == sum || *p == 0 {
			return p
		}
	}
}

func (s *KeySet) grow() {
	old := s.slots
	s.slots = make([]uint64, 2*len(old))
	for _, sum := range old {
		if sum != 0 {
			*s.find(sum) = sum
		}
	}
}

// Has reports whether k is in the set.
func (s *KeySet) Has(k link.Key) bool {
	return s.slots != nil && *s.find(s.hash(k)) != 0
}

// A spellingSet is a set of link keys that also remembers how keys with percent escapes were
// written.
type spellingSet struct {
	paths KeySet
	// escaped holds each spelling that contains escapes. It also holds the link's key if the first
	// spelling of that key contained escapes.
	escaped KeySet
}

// add adds the key k, which appears in the file as spelling. The result added reports whether k is
// new. If it isn't, respelled reports whether k was spelled differently before.
func (s *spellingSet) add(k link.Key, spelling string) (added, respelled bool, err error) {
	added, err = s.paths.Add(k)
	if err != nil || !strings.Contains(spelling, "%") {
		return added, !added && s.escaped.Has(k), err
	}
	newSpelling, err := s.escaped.Add(link.Key{Domain: k.Domain, Match: k.Match, Slug: "\x00" + spelling}) // no real slug starts with NUL
	if added && err == nil {
		_, err = s.escaped.Add(k)
	}
	return added, !added && newSpelling, err
}
