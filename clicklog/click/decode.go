package click

import (
	"encoding/binary"
	"math"
	"time"
)

// Decode decodes the binary form of a click into c. The byte slices in c alias b, while strings are
// copied. Decode reuses the backing array of c.Reasons and any strings in c that already have the
// right value, so decoding many clicks into the same Click rarely allocates.
//
// Any error wraps [ErrCorrupt] and leaves c in an undefined state.
func (c *Click) Decode(b []byte) error {
	at, err := decodeHead(b, TypeClick, clickSize)
	if err != nil {
		return err
	}
	has := binary.LittleEndian.Uint32(b[bitmapAt:])
	kind, verdict := Kind(b[bitmapAt+4]), Verdict(b[bitmapAt+5])
	if int(kind) >= len(kindNames) || int(verdict) >= len(verdictNames) {
		return corrupt("kind %d, verdict %d", kind, verdict)
	}
	c.Time = at
	c.Kind = kind
	c.Verdict = verdict
	c.Status = int(binary.LittleEndian.Uint16(b[bitmapAt+6:]))

	d := decoder{rest: b[clickSize:], has: has}
	c.ID = d.bytes(hasID)
	c.Domain = d.string(hasDomain, c.Domain)
	c.Slug = d.bytes(hasSlug)
	c.Revision = d.uint(hasRevision, math.MaxUint64)
	c.Rule = d.index(hasRule)
	c.Variant = d.index(hasVariant)
	c.Target = d.bytes(hasTarget)
	c.Score = int(d.uint(hasScore, math.MaxInt))
	c.Reasons = d.reasons(c.Reasons)
	c.IP = d.bytes(hasIP)
	c.IPKey = d.bytes(hasIPKey)
	c.Country = d.string(hasCountry, c.Country)
	c.ASN = uint32(d.uint(hasASN, math.MaxUint32))
	c.UserAgent = d.bytes(hasUserAgent)
	c.Device = d.string(hasDevice, c.Device)
	c.OS = d.string(hasOS, c.OS)
	c.Browser = d.string(hasBrowser, c.Browser)
	c.Language = d.bytes(hasLanguage)
	c.Referrer = d.bytes(hasReferrer)
	c.Query = d.bytes(hasQuery)
	c.Visitor = d.bytes(hasVisitor)
	c.GPC = has&hasGPC != 0
	c.Count = d.uint(hasCount, math.MaxUint64)
	c.Truncated = Fields(d.uint(hasTruncated, uint64(originalFields)))
	c.Host = d.string(hasHost, c.Host)
	c.Path = d.bytes(hasPath)
	c.Truncated |= Fields(d.uint(hasTruncatedExt, 1<<len(fieldNames)-1))
	if has&hostIsDomain != 0 {
		c.Host = c.Domain
	}
	if has&pathIsSlug != 0 {
		c.Path = c.Slug
	}
	return d.end()
}

// decodeHead validates the common header of a record and returns its time. The record must have
// type want and be at least size bytes long.
func decodeHead(b []byte, want Type, size int) (time.Time, error) {
	switch {
	case len(b) < size || len(b) > MaxRecord:
		return time.Time{}, corrupt("%d bytes", len(b))
	case Type(b[0]) != want:
		return time.Time{}, corrupt("type %d, want %d", b[0], want)
	case b[1] != version:
		return time.Time{}, corrupt("version %d, want %d", b[1], version)
	}
	at, ok := RecordTime(b)
	if !ok {
		return at, corrupt("time out of range")
	}
	return at, nil
}

// A decoder reads fields from the front of rest. Errors are sticky: bad stays set after the first
// failure.
type decoder struct {
	rest []byte
	has  uint32
	bad  bool
}

func (d *decoder) bytes(bit uint32) []byte {
	if d.has&bit == 0 {
		return nil
	}
	if r := d.rest; len(r) > 0 && r[0] < 0x80 && int(r[0]) < len(r) { // fast path for a one-byte length
		n := 1 + int(r[0])
		d.rest = r[n:]
		return r[1:n:n]
	}
	return d.take(d.uvarint())
}

func (d *decoder) string(bit uint32, old string) string {
	return reuseString(old, d.bytes(bit))
}

// reuseString returns b as a string. It returns old, without allocating, if the contents are equal.
func reuseString(old string, b []byte) string {
	if old == string(b) {
		return old
	}
	return string(b)
}

func (d *decoder) uint(bit uint32, limit uint64) uint64 {
	if d.has&bit == 0 {
		return 0
	}
	v := d.uvarint()
	if v > limit {
		d.bad = true
		return 0
	}
	return v
}

func (d *decoder) index(bit uint32) int {
	if d.has&bit == 0 {
		return -1
	}
	return int(d.uint(bit, math.MaxInt))
}

func (d *decoder) reasons(old []string) []string {
	list := old[:0]
	if d.has&hasReasons == 0 {
		return list
	}
	n := d.byte()
	for i := 0; i < n && !d.bad; i++ {
		s := d.take(uint64(d.byte()))
		if i < cap(old) {
			list = list[:i+1]
			list[i] = reuseString(list[i], s)
		} else {
			list = append(list, string(s))
		}
	}
	return list
}

func (d *decoder) take(n uint64) []byte {
	if d.bad || n > uint64(len(d.rest)) {
		d.bad = true
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) byte() int {
	b := d.take(1)
	if d.bad {
		return 0
	}
	return int(b[0])
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		d.bad = true
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

// end returns an error if decoding failed or there are unexpected trailing bytes. Trailing bytes
// are allowed if the bitmap has bits from a newer version, or if the record was erased.
func (d *decoder) end() error {
	if d.bad {
		return corrupt("a field is longer than its record or out of range")
	}
	if len(d.rest) > 0 && d.has&^knownFields == 0 && d.has&wasErased == 0 {
		return corrupt("%d bytes too many", len(d.rest))
	}
	return nil
}

// LinkOf returns the link number in the click ID of an encoded click or conversion. For an
// erased record, it returns the number that the ID had. It returns 0 for other records, and if the
// ID is missing or has no link number.
func LinkOf(payload []byte) uint64 {
	var d decoder
	switch t := RecordType(payload); {
	case t == TypeClick && len(payload) >= clickSize:
		d = decoder{rest: payload[clickSize:], has: uint32(payload[bitmapAt]) & hasID}
	case t == TypeConversion && len(payload) >= conversionSize:
		d = decoder{rest: payload[conversionSize:], has: hasID}
		d.bytes(hasID) // skip the conversion ID, which precedes the click ID
	}
	id, err := ParseID(d.bytes(hasID))
	if err != nil {
		link, _ := Remainder(payload)
		return link
	}
	return id.Link
}
