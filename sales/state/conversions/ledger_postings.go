package conversions

import (
	"bytes"
	"encoding/binary"
	"iter"
	"time"

	"turnout/internal/record"
)

// A posting is one change to the counts and money in reports. Each version of a conversion has a
// posting that adds it and, unless it is the first, one that subtracts the version before it. Both
// count at the time of the new version. A commission has postings of its own.
type posting struct {
	at    int64 // Unix microseconds
	kind  postingKind
	units uint64 // the amount is units / 10^kind.scale
}

// A postingKind holds the fields of a posting that have few distinct values.
type postingKind struct {
	status   Status
	subtract bool
	measure  measure
	scale    uint8
	currency [3]byte
}

// A measure specifies which totals a posting changes. Without a flag, it changes the counts, the revenue
// and the pending revenue.
type measure uint8

// The flags of a measure are stored on disk, and must not change.
const (
	// measureCarried means that a [Carryover] includes the change. Reports take only the pending revenue from
	// such a posting, because a Carryover has none.
	measureCarried measure = 1 << iota
	// measureCommission means that the amount is a commission, which changes no other total.
	measureCommission
	measureEnd
)

// inReports reports whether postings of kind k change any number in a report.
func (k *postingKind) inReports() bool {
	return k.measure&measureCarried == 0 || k.measure == measureCarried && k.status == Lead
}

func (k *postingKind) append(dst []byte) []byte {
	dst = record.AppendBool(append(dst, byte(k.status)), k.subtract)
	return append(append(dst, byte(k.measure), k.scale), k.currency[:]...)
}

func (k *postingKind) decode(b []byte) error {
	d := record.Decode(b)
	k.status = Status(d.Uvarint("status"))
	k.subtract = d.Bool("sign")
	k.measure = measure(d.Uvarint("measure"))
	k.scale = uint8(d.Uvarint("scale"))
	copy(k.currency[:], d.Take(len(k.currency), "currency"))
	if !k.status.valid() || k.measure >= measureEnd {
		d.Fail("kind of posting")
	}
	return d.Done()
}

// appendPostings appends the postings of e to dst, oldest first.
func (e *packedEntry) appendPostings(dst []posting) ([]posting, error) {
	var previous, v packedVersion
	for d := record.Decode(e.versions); len(d.Rest()) > 0; previous = v {
		v.read(&d)
		if d.Err() != nil {
			return nil, e.wrap(d.Err())
		}
		// A withdrawal also removes the versions before it from their periods.
		if previous.flags == 0 && len(d.Rest()) > 0 && skipWithdrawn(&d) {
			v = packedVersion{}
			continue
		}
		at, m := e.id.micros()+int64(v.offset), measure(0)
		if e.flags&flagCarried != 0 && v.flags&flagEstimated != 0 {
			m = measureCarried
		}
		dst = previous.appendPostings(v.appendPostings(dst, at, false, m), at, true, m)
	}
	return dst, nil
}

// appendPostings appends the postings that add or subtract v. m is 0 or measureCarried.
func (v *packedVersion) appendPostings(dst []posting, at int64, subtract bool, m measure) []posting {
	status := v.state()
	if status == 0 {
		return dst
	}
	dst = append(dst, posting{at, postingKind{status, subtract, m, v.scale, v.currency}, v.units})
	if c := &v.commission; c.units != 0 {
		dst = append(dst, posting{at, postingKind{status, subtract, m | measureCommission, c.scale, c.currency}, c.units})
	}
	return dst
}

// skipWithdrawn advances d past the last withdrawn version that it holds, and reports whether there
// is one.
func skipWithdrawn(d *record.Decoder) (found bool) {
	var v packedVersion
	for ahead := *d; len(ahead.Rest()) > 0; {
		v.read(&ahead)
		if ahead.Err() != nil {
			break // The caller gets the error when it reads that version.
		}
		if v.flags&flagWithdrawn != 0 {
			*d, found = ahead, true
		}
	}
	return found
}

// A position orders postings. It consists of their time in Unix microseconds, big endian, and the ID
// of their entry. The ID is needed because an import can book any number of versions at one time.
type position [8 + len(EntryID{})]byte

func newPosition(micros int64, id EntryID) (p position) {
	binary.BigEndian.PutUint64(p[:], uint64(max(micros, 0)))
	copy(p[8:], id[:])
	return p
}

// firstPosition returns the lowest position at the given time.
func firstPosition(at time.Time) position { return newPosition(at.UnixMicro(), EntryID{}) }

func (p position) micros() int64 { return int64(binary.BigEndian.Uint64(p[:])) }

func (p position) entry() EntryID { return EntryID(p[8:]) }

func (p position) before(q position) bool { return bytes.Compare(p[:], q[:]) < 0 }

// positions iterates in order over the positions in the range [from, to) at which an entry has a
// version. For the entry's first position, it also yields the entry's record; otherwise it yields nil.
func (l ledgerView) positions(from, to position) iter.Seq2[position, []byte] {
	// Both functions return to at the end of their keys.
	ofEntry := func(key, value []byte) (position, []byte) {
		if key == nil {
			return to, nil
		}
		var id EntryID
		copy(id[:], key) // A key of another length fails the record's checksum.
		return newPosition(id.micros(), id), value
	}
	ofRevision := func(key, _ []byte) position {
		if len(key) != 1+len(to) || key[0] != keyRevision {
			return to
		}
		return position(key[1:])
	}
	return func(yield func(position, []byte) bool) {
		firstID := from.entry()
		if firstID.micros() != from.micros() {
			firstID = newEntryID(time.UnixMicro(from.micros()), 0)
		}
		entries, revisions := l.entries.Cursor(), l.index.Cursor()
		entry, value := ofEntry(entries.Seek(firstID[:]))
		revision := ofRevision(revisions.Seek(append([]byte{keyRevision}, from[:]...)))
		for {
			if entry.before(revision) {
				if !entry.before(to) || !yield(entry, value) {
					return
				}
				entry, value = ofEntry(entries.Next())
				continue
			}
			if !revision.before(to) || !yield(revision, nil) {
				return
			}
			revision = ofRevision(revisions.Next())
		}
	}
}
