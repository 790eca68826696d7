package click

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"turnout/internal/urlencoded"
)

// An Eraser removes personal data from the records of specific visitors. It is not safe for
// concurrent use.
type Eraser struct {
	ids, visitors, ipKeys map[string]bool
	found                 map[string]bool // IDs of the clicks matched so far

	// Keep lists the query parameters that remain in erased records.
	Keep KeptParameters
	// HashVisitor returns the hash under which a click is counted among the unique visitors. The
	// erased record retains that hash; see [Remainder]. If HashVisitor is nil, the hash is 0.
	HashVisitor func(*Click) uint32

	Clicks, Conversions int // numbers of records erased

	click Click
}

// NewEraser returns an Eraser for the clicks whose ID, Visitor or IPKey is in the corresponding
// list, and for the conversions of those clicks.
func NewEraser(ids, visitors, ipKeys []string) *Eraser {
	set := func(list []string) map[string]bool {
		m := make(map[string]bool, len(list))
		for _, s := range list {
			m[s] = true
		}
		return m
	}
	return &Eraser{ids: set(ids), visitors: set(visitors), ipKeys: set(ipKeys), found: map[string]bool{}}
}

// ClickIDs returns the sorted IDs of the clicks matched so far.
func (e *Eraser) ClickIDs() []string { return slices.Sorted(maps.Keys(e.found)) }

// Matches reports whether the encoded record should be erased. It remembers the ID of a matching
// click, so that the click's conversions match later.
func (e *Eraser) Matches(payload []byte) bool {
	switch RecordType(payload) {
	case TypeClick:
		c := &e.click
		if c.Decode(payload) != nil || !e.ids[string(c.ID)] && !e.visitors[string(c.Visitor)] && !e.ipKeys[string(c.IPKey)] {
			return false
		}
		if len(c.ID) > 0 {
			e.ids[string(c.ID)], e.found[string(c.ID)] = true, true
		}
		return true
	case TypeConversion:
		c, err := DecodeConversion(payload)
		return err == nil && c.ClickID != "" && e.ids[c.ClickID]
	}
	return false
}

// Erase removes personal data from the encoded record in place if the record matches, and reports
// whether it did. The fields needed for statistics are kept, including the time, link and verdict,
// and a conversion's payout and transaction ID. The record is padded with zeros to its original
// length, and ends with its [Remainder].
func (e *Eraser) Erase(payload []byte) bool {
	if !e.Matches(payload) {
		return false
	}
	var kept []byte
	link, visitor := LinkOf(payload), uint32(0)
	if RecordType(payload) == TypeClick {
		c := &e.click
		if e.HashVisitor != nil {
			visitor = e.HashVisitor(c)
		}
		erased := Click{
			Time: c.Time, Domain: c.Domain, Slug: c.Slug, Revision: c.Revision, Rule: c.Rule, Variant: c.Variant, Status: c.Status,
			Kind: c.Kind, Verdict: c.Verdict, Score: c.Score, Reasons: c.Reasons, Country: c.Country, Device: c.Device, OS: c.OS,
			Browser: c.Browser, Count: c.Count, Query: e.Keep.filter(c.Query),
		}
		if c.Kind == KindMiss {
			erased.Slug = nil // The slug of a miss is the path that the visitor requested.
		}
		kept = erased.AppendBinary(nil)
		binary.LittleEndian.PutUint32(kept[bitmapAt:], binary.LittleEndian.Uint32(kept[bitmapAt:])|wasErased)
		e.Clicks++
	} else {
		c, _ := DecodeConversion(payload) // Matches has already decoded it successfully
		c.ClickID = ""
		if c.Origin != nil {
			*c.Origin = c.Origin.Erased(e.Keep)
		}
		kept = AppendConversion(nil, &c)
		binary.LittleEndian.PutUint32(kept[headSize:], binary.LittleEndian.Uint32(kept[headSize:])|conversionErased)
		e.Conversions++
	}
	padding := payload[copy(payload, kept):]
	clear(padding)
	if len(padding) >= remainderSize {
		end := padding[len(padding)-remainderSize:]
		binary.LittleEndian.PutUint64(end, link)
		binary.LittleEndian.PutUint32(end[5:], visitor)
	}
	return true
}

// remainderSize is the size of an erased record's [Remainder]: a link number of 40 bits and a
// visitor hash of 32 bits. Removing the ID or the visitor always frees at least that much space.
const remainderSize = 5 + 4

// IsErased reports whether the encoded record has been erased.
func IsErased(payload []byte) bool {
	switch t := RecordType(payload); {
	case t == TypeClick && len(payload) >= clickSize+remainderSize:
		return binary.LittleEndian.Uint32(payload[bitmapAt:])&wasErased != 0
	case t == TypeConversion && len(payload) >= conversionSize+remainderSize:
		return binary.LittleEndian.Uint32(payload[headSize:])&conversionErased != 0
	}
	return false
}

// Remainder returns the values that an erased record retains so that it can still be counted: the
// link number from its click ID, and the hash of a click's visitor. Both are 0 if the record is not
// erased, or was erased by a version that didn't retain them.
func Remainder(payload []byte) (link uint64, visitor uint32) {
	if !IsErased(payload) {
		return 0, 0
	}
	end := payload[len(payload)-remainderSize:]
	return binary.LittleEndian.Uint64(end) & maxLink, binary.LittleEndian.Uint32(end[5:])
}

// A Parameter is a query parameter with its decoded value.
type Parameter struct{ Name, Value string }

// KeptParameters lists the query parameters that an erasure keeps, because they identify a partner
// rather than a person. A "cost" parameter with a numeric value is always kept.
type KeptParameters []Parameter

// Contains reports whether the parameter is kept. The case of its name is ignored.
func (k KeptParameters) Contains(name, value string) bool {
	if strings.EqualFold(name, "cost") {
		return strings.Trim(value, "0123456789.,eE- ") == "" && strings.ContainsAny(value, "0123456789")
	}
	return slices.ContainsFunc(k, func(p Parameter) bool { return p.Value == value && strings.EqualFold(p.Name, name) })
}

// filter returns a copy of query with only the kept parameters, or nil if there are none. As in
// reports, only the first occurrence of a parameter counts.
func (k KeptParameters) filter(query []byte) (kept []byte) {
	seen := map[string]bool{}
	for pair := range bytes.SplitSeq(query, []byte("&")) {
		rawName, value, _ := bytes.Cut(pair, []byte("="))
		name := strings.ToLower(strings.TrimPrefix(string(urlencoded.AppendDecoded(nil, rawName)), "amp;"))
		if !seen[name] && k.Contains(name, string(urlencoded.AppendDecoded(nil, value))) {
			if len(kept) > 0 {
				kept = append(kept, '&')
			}
			kept = append(kept, pair...)
		}
		seen[name] = true
	}
	return kept
}

// Erased returns o without its language, its referrer and all query parameters other than the kept
// ones.
func (o Origin) Erased(keep KeptParameters) Origin {
	o.Language = nil
	o.Referrer = nil
	o.Query = keep.filter(o.Query)
	return o
}

// EraseOrigin is like [Origin.Erased] for the binary form of an origin. It returns nil if encoded
// is not a valid origin.
func EraseOrigin(encoded []byte, keep KeptParameters) []byte {
	o, err := DecodeOrigin(encoded)
	if err != nil {
		return nil
	}
	o = o.Erased(keep)
	return o.Append(nil)
}

// Mentions reports whether text contains any of the click IDs, visitor pseudonyms or IP keys to be
// erased. It is intended for data that can't be decoded as a record.
func (e *Eraser) Mentions(text []byte) bool {
	for _, set := range []map[string]bool{e.ids, e.visitors, e.ipKeys} {
		for s := range set {
			if s != "" && bytes.Contains(text, []byte(s)) {
				return true
			}
		}
	}
	return false
}
