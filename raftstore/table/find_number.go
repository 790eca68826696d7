package table

import (
	"sync"
	"sync/atomic"

	"turnout/raftstore/link"
)

// FindNumber returns the key of the link with number n, and reports whether there is one. It is
// safe for concurrent use.
//
// The first call builds an index of all links, which takes a few hundred milliseconds per million
// links. From then on, the table uses eight more bytes per number.
func (t *Table) FindNumber(n uint64) (link.Key, bool) {
	t.numbers.once.Do(func() { t.numbers.build(t) })
	v := t.numbers.get(n)
	switch {
	case v == noLocation:
		return link.Key{}, false
	case v&regexLocation != 0:
		return t.regexByNumber(v&^regexLocation, n)
	}
	return t.recordByNumber(int(v>>32), uint32(v), n)
}

// A numberIndex maps link numbers to locations in the table. An entry changes only when its link is
// renamed. Entries are not removed on deletion, so a lookup must confirm that the link still
// exists. Lookups never wait for the writer, which may run on a low-priority thread.
type numberIndex struct {
	once sync.Once
	// enabled reports whether put should update the index. It is set before the initial scan
	// starts.
	enabled atomic.Bool
	pages   sync.Map // maps number/numbersPerPage to *numberPage
}

type numberPage [numbersPerPage]atomic.Uint64

const (
	numbersPerPage = 4096

	// A location identifies where a link is stored. It is shardIndex<<32 | hash for an exact or
	// prefix link, and regexLocation | domainID for a regex link.
	noLocation    = uint64(0)
	regexLocation = uint64(1) << 63
)

func recordLocation(index int, hash uint32) uint64 { return uint64(index)<<32 | uint64(hash) }

func (n *numberIndex) get(number uint64) uint64 {
	page, ok := n.pages.Load(number / numbersPerPage)
	if !ok {
		return noLocation
	}
	return page.(*numberPage)[number%numbersPerPage].Load()
}

// put records the location of a link that was just stored, if the index is enabled.
func (n *numberIndex) put(number, loc uint64) {
	if n.enabled.Load() {
		n.entry(number).Store(loc)
	}
}

// putIfAbsent records a location found by the initial scan, unless the writer has already recorded
// a newer one.
func (n *numberIndex) putIfAbsent(number, loc uint64) {
	n.entry(number).CompareAndSwap(noLocation, loc)
}

func (n *numberIndex) entry(number uint64) *atomic.Uint64 {
	page, ok := n.pages.Load(number / numbersPerPage)
	if !ok {
		page, _ = n.pages.LoadOrStore(number/numbersPerPage, new(numberPage))
	}
	return &page.(*numberPage)[number%numbersPerPage]
}

// build enables the index and then scans all links. A concurrent Put publishes its link before it
// checks whether the index is enabled, so the link is either seen by the scan or recorded by the
// writer.
func (n *numberIndex) build(t *Table) {
	n.enabled.Store(true)
	for index := range t.shards {
		if s := t.shards[index].Load(); s != nil {
			n.addShard(s, index)
		}
	}
	for d := range t.domains.Load().all() {
		if v := d.state.Load(); v != nil {
			n.addRegexes(d, v)
		}
	}
}

func (n *numberIndex) addShard(s *shard, index int) {
	var e Entry
	for i := range s.slots {
		if v := atomic.LoadUint64(&s.slots[i]); v != emptySlot && v != tombstone {
			e.decode(s.data[uint32(v):])
			n.putIfAbsent(e.Number, recordLocation(index, uint32(v>>32)))
		}
	}
}

func (n *numberIndex) addRegexes(d *domain, v *domainState) {
	for _, r := range v.regexes {
		n.putIfAbsent(r.entry.Number, regexLocation|d.id)
	}
}

// recordByNumber returns the key of the record with the given shard index, hash and link number.
func (t *Table) recordByNumber(index int, hash uint32, number uint64) (link.Key, bool) {
	s := t.shards[index].Load()
	if s == nil {
		return link.Key{}, false
	}
	var e Entry
	for i := s.home(hash); ; i = s.next(i) {
		v := atomic.LoadUint64(&s.slots[i])
		if v == emptySlot {
			return link.Key{}, false
		}
		if uint32(v>>32) != hash {
			continue
		}
		r := s.data[uint32(v):]
		e.decode(r)
		if e.Number == number {
			d := t.domains.Load().byID(recordDomain(r))
			if d == nil {
				return link.Key{}, false
			}
			return link.Key{Domain: d.name, Match: e.Match, Slug: string(e.Slug)}, true
		}
	}
}

// regexByNumber returns the key of the regex link with the given domain ID and link number.
func (t *Table) regexByNumber(domain, number uint64) (link.Key, bool) {
	d := t.domains.Load().byID(domain)
	if d == nil {
		return link.Key{}, false
	}
	if v := d.state.Load(); v != nil {
		for _, r := range v.regexes {
			if r.entry.Number == number {
				return link.Key{Domain: d.name, Match: link.Regex, Slug: string(r.entry.Slug)}, true
			}
		}
	}
	return link.Key{}, false
}
