package link

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"turnout/internal/ascii"
)

// An Outline holds the fields of an encoded link by which links are searched, sorted and counted.
// Reading it is several times faster than decoding the link, and doesn't allocate once the Outline has
// been used. Its slices alias the encoding.
type Outline struct {
	Domain, Slug []byte
	Match        Match
	Tags         [][]byte
	// CreatedAt and UpdatedAt are in Unix microseconds.
	CreatedAt, UpdatedAt int64

	note    []byte
	targets [][]byte // the targets that are fields of their own
	routing [][]byte // the encoded rules, split and fraud action, which contain more targets
	encoded []byte
}

var (
	anyDomain = []byte(AnyDomain)
	zeroTime  = time.Time{}.UnixMicro()
)

// Read sets o to the outline of a link that was encoded by [Link.AppendBinary]. It detects fewer kinds of
// damage than [DecodeBinary]. An error wraps [ErrVersion] or [ErrCorrupt].
func (o *Outline) Read(b []byte) error {
	if _, err := lastFieldOf(b); err != nil {
		return err
	}
	o.Domain = anyDomain
	o.Slug = nil
	o.Match = Exact
	o.note = nil
	o.CreatedAt = zeroTime
	o.encoded = b
	o.Tags = o.Tags[:0]
	o.targets = o.targets[:0]
	o.routing = o.routing[:0]
	var updated int64
	for rest := b[1:]; len(rest) > 0; {
		id := rest[0] // All field numbers take one byte.
		var value []byte
		if len(rest) > 1 && rest[1] < 0x80 && int(rest[1]) <= len(rest)-2 { // Most lengths take one byte too.
			value, rest = rest[2:][:rest[1]], rest[2:][rest[1]:]
		} else {
			value, rest = cutBytes(rest[1:])
		}
		switch id {
		case fieldDomain:
			o.Domain = value
		case fieldSlug:
			o.Slug = value
		case fieldMatch:
			match, _ := binary.Uvarint(value)
			o.Match = Match(match)
		case fieldTarget, fieldExpiredTarget, fieldOverTarget, fieldFallback:
			o.targets = append(o.targets, value)
		case fieldRules, fieldSplit, fieldFraud:
			o.routing = append(o.routing, value)
		case fieldTags:
			for len(value) > 0 {
				var tag []byte
				tag, value = cutBytes(value)
				o.Tags = append(o.Tags, tag)
			}
		case fieldNote:
			o.note = value
		case fieldCreatedAt:
			o.CreatedAt, _ = binary.Varint(value)
		case fieldUpdatedAt:
			updated, _ = binary.Varint(value)
		}
		if value == nil {
			return fmt.Errorf("%w: value of field %d", ErrCorrupt, id)
		}
	}
	o.UpdatedAt = o.CreatedAt + updated
	return nil
}

// Encoded returns the encoding that o was read from.
func (o *Outline) Encoded() []byte { return o.encoded }

// HasTag reports whether the link has the given tag.
func (o *Outline) HasTag(tag string) bool {
	for _, t := range o.Tags {
		if string(t) == tag {
			return true
		}
	}
	return false
}

// MayHaveTarget reports whether accepts is true for a target of the link. It also returns true if the
// link has targets that are known only after decoding it.
func (o *Outline) MayHaveTarget(accepts func(target []byte) bool) bool {
	for _, target := range o.targets {
		if accepts(target) {
			return true
		}
	}
	return len(o.routing) > 0
}

// A TextSearch finds text in outlines, as [Link.MatchesSearch] does in links. It is not safe for
// concurrent use.
type TextSearch struct {
	text  []byte // in lower case
	lower []byte // scratch space
}

// NewTextSearch returns a search for text, which ignores case.
func NewTextSearch(text string) *TextSearch { return &TextSearch{text: []byte(strings.ToLower(text))} }

// Match reports whether the link contains the text. If certain is false, only the decoded link can show that.
func (s *TextSearch) Match(o *Outline) (found, certain bool) {
	if len(s.text) == 0 || s.in(o.Slug) || s.inAny(o.targets) || s.inAny(o.Tags) || s.in(o.note) {
		return true, true
	}
	for _, encoded := range o.routing {
		// The rules are JSON, in which the text may be escaped.
		if s.in(encoded) || bytes.IndexByte(encoded, '\\') >= 0 {
			return false, false
		}
	}
	return false, true
}

func (s *TextSearch) inAny(list [][]byte) bool {
	for _, b := range list {
		if s.in(b) {
			return true
		}
	}
	return false
}

func (s *TextSearch) in(b []byte) bool {
	if !isLowerASCII(b) {
		b = s.toLower(b)
	}
	return bytes.Contains(b, s.text)
}

// toLower is like [bytes.ToLower], but doesn't allocate for ASCII. The result is valid until the next call.
func (s *TextSearch) toLower(b []byte) []byte {
	s.lower = append(s.lower[:0], b...)
	for i, c := range b {
		if c >= utf8.RuneSelf {
			return bytes.ToLower(b)
		}
		s.lower[i] = ascii.Lower(c)
	}
	return s.lower
}

// isLowerASCII reports whether b is ASCII without capital letters. It tests eight bytes at a time.
func isLowerASCII(b []byte) bool {
	const ones = 0x0101010101010101
	var found uint64
	for ; len(b) >= 8; b = b[8:] {
		// The high bit of each sum is set if the byte is at least 'A', or greater than 'Z'.
		w := binary.LittleEndian.Uint64(b)
		found |= w | (w+ones*(0x80-'A'))&^(w+ones*(0x7f-'Z'))
	}
	for _, c := range b {
		if c >= utf8.RuneSelf || ascii.Lower(c) != c {
			return false
		}
	}
	return found&(ones*0x80) == 0
}
