package link

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// Errors returned by [DecodeBinary].
var (
	// ErrVersion means that the link was encoded by a later version of Turnout.
	ErrVersion = errors.New("link was written by a later version")
	// ErrCorrupt means that the bytes are not an encoded link.
	ErrCorrupt = errors.New("link is damaged")
)

// The first byte of an encoded link is its format version. A new field that older nodes must not
// ignore needs a new version. A link is encoded with the lowest version that has all its fields, so
// the encoding of existing links never changes.
const (
	versionPlain    = 1
	versionRouting  = 2 // adds rules, splits, click limits, fraud actions and honeypots
	versionFallback = 3 // adds fieldFallback and fieldChange
	versionVariants = 4 // adds fieldVariants
)

// After the version byte, the fields follow in ascending order, each as a number (uvarint), a
// length (uvarint) and a value. Slug and target are always present; other fields are omitted if
// they have their default value. Field numbers are never reused.
const (
	fieldDomain   = 1
	fieldSlug     = 2
	fieldMatch    = 3 // uvarint
	fieldPriority = 4 // zigzag varint
	fieldTarget   = 5
	fieldNoMacros = 6 // no value
	fieldStatus   = 7 // uvarint
	fieldDisabled = 8 // no value
	// Absolute times are stored as zigzag varints, in Unix microseconds.
	fieldStartsAt       = 9
	fieldExpiresAt      = 10
	fieldExpiredTarget  = 11
	fieldQuery          = 12 // uvarint
	fieldReferrerPolicy = 13
	fieldMaxAge         = 14 // uvarint
	fieldTags           = 15 // for each tag: uvarint length, bytes
	fieldNote           = 16
	fieldCreatedAt      = 17
	fieldUpdatedAt      = 18 // microseconds after fieldCreatedAt, as a zigzag varint
	fieldRevision       = 19 // uvarint
	fieldNumber         = 20 // uvarint
	fieldRules          = 21 // JSON; see rulesJSON
	fieldSplit          = 22 // for each variant: uvarint weight, uvarint length, target
	fieldNotSticky      = 23 // no value
	fieldMaxClicks      = 24 // uvarint
	fieldOverTarget     = 25
	fieldFraud          = 26 // uvarint action, then optionally uvarint length and target
	fieldHoneypot       = 27 // no value
	fieldFallback       = 28
	fieldChange         = 29 // microseconds after fieldCreatedAt, as a zigzag varint
	// fieldVariants holds NextVariantID as a uvarint, and for each variant: uvarint ID, uvarint
	// length, name. Without it, the variants have no names, and their IDs are their positions.
	fieldVariants = 30

	lastPlain    = fieldNumber
	lastRouting  = fieldHoneypot
	lastFallback = fieldChange
	lastField    = fieldVariants
)

// AppendBinary appends the binary encoding of l to dst. l must be valid. Equal links have equal
// encodings. Times are truncated to microseconds.
func (l *Link) AppendBinary(dst []byte) []byte {
	dst = append(dst, l.version())
	if l.Domain != AnyDomain {
		dst = appendText(dst, fieldDomain, l.Domain)
	}
	dst = appendText(dst, fieldSlug, l.Slug)
	dst = appendNonDefault(dst, fieldMatch, uint64(l.Match), uint64(Exact))
	dst = appendNonDefault(dst, fieldPriority, zigzag(int64(l.Priority)), 0)
	dst = appendText(dst, fieldTarget, l.Target)
	if !l.Macros {
		dst = append(dst, fieldNoMacros, 0)
	}
	dst = appendNonDefault(dst, fieldStatus, uint64(l.Status), 302)
	if !l.Enabled {
		dst = append(dst, fieldDisabled, 0)
	}
	dst = appendTimePtr(dst, fieldStartsAt, l.StartsAt)
	dst = appendTimePtr(dst, fieldExpiresAt, l.ExpiresAt)
	dst = appendTextPtr(dst, fieldExpiredTarget, l.ExpiredTarget)
	dst = appendNonDefault(dst, fieldQuery, uint64(l.Query), uint64(QueryDrop))
	dst = appendTextPtr(dst, fieldReferrerPolicy, l.ReferrerPolicy)
	if l.MaxAge != nil {
		dst = appendUint(dst, fieldMaxAge, uint64(*l.MaxAge))
	}
	dst = appendTags(dst, l.Tags)
	if l.Note != "" {
		dst = appendText(dst, fieldNote, l.Note)
	}
	created := l.CreatedAt.UnixMicro()
	dst = appendNonDefault(dst, fieldCreatedAt, zigzag(created), zigzag(time.Time{}.UnixMicro()))
	dst = appendNonDefault(dst, fieldUpdatedAt, zigzag(l.UpdatedAt.UnixMicro()-created), 0)
	dst = appendNonDefault(dst, fieldRevision, l.Revision, 0)
	dst = appendNonDefault(dst, fieldNumber, l.Number, 0)
	dst = l.appendRouting(dst)
	if l.Change != 0 {
		dst = appendUint(dst, fieldChange, zigzag(int64(l.Change)-created))
	}
	return l.appendVariantIdentities(dst)
}

func appendText(dst []byte, field byte, s string) []byte {
	dst = append(dst, field)
	dst = binary.AppendUvarint(dst, uint64(len(s)))
	return append(dst, s...)
}

func appendTextPtr(dst []byte, field byte, s *string) []byte {
	if s == nil {
		return dst
	}
	return appendText(dst, field, *s)
}

func appendTimePtr(dst []byte, field byte, t *time.Time) []byte {
	if t == nil {
		return dst
	}
	return appendUint(dst, field, zigzag(t.UnixMicro()))
}

// appendNonDefault appends the field unless v equals the default value def.
func appendNonDefault(dst []byte, field byte, v, def uint64) []byte {
	if v == def {
		return dst
	}
	return appendUint(dst, field, v)
}

func appendUint(dst []byte, field byte, v uint64) []byte {
	dst = append(dst, field, byte(uvarintLen(v)))
	return binary.AppendUvarint(dst, v)
}

// zigzag maps signed to unsigned integers so that small negative numbers have short varints.
func zigzag(v int64) uint64 { return uint64(v)<<1 ^ uint64(v>>63) }

func appendTags(dst []byte, tags []string) []byte {
	if len(tags) == 0 {
		return dst
	}
	size := 0
	for _, t := range tags {
		size += uvarintLen(uint64(len(t))) + len(t)
	}
	dst = append(dst, fieldTags)
	dst = binary.AppendUvarint(dst, uint64(size))
	for _, t := range tags {
		dst = binary.AppendUvarint(dst, uint64(len(t)))
		dst = append(dst, t...)
	}
	return dst
}

func uvarintLen(v uint64) int {
	n := 1
	for ; v >= 0x80; v >>= 7 {
		n++
	}
	return n
}

// DecodeBinary decodes a link encoded by [Link.AppendBinary], without validating it. The link does
// not share memory with b. An error wraps [ErrVersion] or [ErrCorrupt].
func DecodeBinary(b []byte) (*Link, error) {
	l := new(Link)
	if err := l.UnmarshalBinary(b); err != nil {
		return nil, err
	}
	return l, nil
}

// UnmarshalBinary is like [DecodeBinary] but overwrites l. After an error, the contents of l are
// undefined.
func (l *Link) UnmarshalBinary(b []byte) error {
	last, err := lastFieldOf(b)
	if err != nil {
		return err
	}
	*l = *New()
	r := reader{rest: string(b[1:])} // all strings of the link share this copy
	updated, missing := int64(0), 2  // slug and target are required
	for prev := uint64(0); r.rest != ""; {
		id := r.uint()
		v := reader{rest: r.text()}
		if r.failed || id <= prev || id > last {
			return fmt.Errorf("%w: field %d after field %d", ErrCorrupt, id, prev)
		}
		switch id {
		case fieldUpdatedAt:
			updated = v.int()
		case fieldSlug, fieldTarget:
			missing--
			fallthrough
		default:
			l.decodeField(id, &v)
		}
		if v.failed || v.rest != "" {
			return fmt.Errorf("%w: value of field %d", ErrCorrupt, id)
		}
		prev = id
	}
	if missing > 0 {
		return fmt.Errorf("%w: no slug or no target", ErrCorrupt)
	}
	if b[0] != l.version() {
		return fmt.Errorf("%w: format %d without a field of it", ErrCorrupt, b[0])
	}
	l.UpdatedAt = time.UnixMicro(l.CreatedAt.UnixMicro() + updated).UTC()
	return nil
}

// lastFieldOf returns the highest field number that the format version of an encoded link allows.
func lastFieldOf(b []byte) (uint64, error) {
	if len(b) == 0 {
		return 0, fmt.Errorf("%w: it is empty", ErrCorrupt)
	}
	switch b[0] {
	case versionPlain:
		return lastPlain, nil
	case versionRouting:
		return lastRouting, nil
	case versionFallback:
		return lastFallback, nil
	case versionVariants:
		return lastField, nil
	}
	return 0, fmt.Errorf("%w: format %d, want %d to %d", ErrVersion, b[0], versionPlain, versionVariants)
}

func (l *Link) decodeField(id uint64, v *reader) {
	switch id {
	case fieldDomain:
		l.Domain = v.remaining()
	case fieldSlug:
		l.Slug = v.remaining()
	case fieldMatch:
		l.Match = Match(v.uintBelow(uint64(len(matchNames))))
	case fieldPriority:
		l.Priority = v.int32()
	case fieldTarget:
		l.Target = v.remaining()
	case fieldNoMacros:
		l.Macros = false
	case fieldStatus:
		l.Status = int(v.uintBelow(1000))
	case fieldDisabled:
		l.Enabled = false
	case fieldStartsAt:
		l.StartsAt = v.timePtr()
	case fieldExpiresAt:
		l.ExpiresAt = v.timePtr()
	case fieldExpiredTarget:
		l.ExpiredTarget = v.textPtr()
	case fieldQuery:
		l.Query = QueryMode(v.uintBelow(uint64(len(queryNames))))
	case fieldReferrerPolicy:
		l.ReferrerPolicy = v.textPtr()
	case fieldMaxAge:
		age := int(v.uintBelow(MaxMaxAge + 1))
		l.MaxAge = &age
	case fieldTags:
		l.Tags = v.tags()
	case fieldNote:
		l.Note = v.remaining()
	case fieldCreatedAt:
		l.CreatedAt = v.time()
	case fieldRevision:
		l.Revision = v.uint()
	case fieldNumber:
		l.Number = v.uint()
	case fieldChange:
		l.Change = uint64(v.int() + l.CreatedAt.UnixMicro())
		v.failed = v.failed || l.Change == 0
	case fieldVariants:
		l.decodeVariantIdentities(v)
	default:
		l.decodeRouting(id, v)
	}
}

// A reader consumes values from the front of rest. Malformed input sets failed, which is never
// reset, so the caller needs to check it only once.
type reader struct {
	rest   string
	failed bool
}

func (r *reader) uint() uint64 {
	var v uint64
	for i := 0; i < len(r.rest) && i < binary.MaxVarintLen64; i++ {
		c := r.rest[i]
		if i == binary.MaxVarintLen64-1 && c > 1 {
			break // overflows 64 bits
		}
		v |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			r.rest = r.rest[i+1:]
			return v
		}
	}
	r.failed, r.rest = true, ""
	return 0
}

func (r *reader) uintBelow(limit uint64) uint64 {
	v := r.uint()
	if v >= limit {
		r.failed = true
		return 0
	}
	return v
}

func (r *reader) int() int64 {
	v := r.uint()
	return int64(v>>1) ^ -int64(v&1)
}

func (r *reader) int32() int {
	v := r.int()
	r.failed = r.failed || v != int64(int32(v))
	return int(v)
}

// text consumes a length-prefixed string.
func (r *reader) text() string {
	n := r.uint()
	if n > uint64(len(r.rest)) {
		r.failed, r.rest = true, ""
		return ""
	}
	s := r.rest[:n]
	r.rest = r.rest[n:]
	return s
}

func (r *reader) remaining() string {
	s := r.rest
	r.rest = ""
	return s
}

func (r *reader) textPtr() *string {
	s := r.remaining()
	return &s
}

func (r *reader) time() time.Time { return time.UnixMicro(r.int()).UTC() }

func (r *reader) timePtr() *time.Time {
	t := r.time()
	return &t
}

func (r *reader) tags() []string {
	n := 0
	for ahead := *r; ahead.rest != ""; n++ {
		ahead.text()
	}
	tags := make([]string, 0, n)
	for r.rest != "" {
		tags = append(tags, r.text())
	}
	return tags
}
