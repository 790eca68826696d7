// Package history defines the records of the change history, which holds the author and the
// previous state for each change to links, settings, domains, tokens and the objects of modules.
// It also lists the imports of modules, which keep the previous state themselves.
//
// A [Change] corresponds to one API call or one import, regardless of how many links it affects.
// The previous state of each affected link is stored separately as a version. Versions are sorted
// by link key, so that a link's history can be read in a single scan. The state after a change is
// the link's next version, or the current link. Creating a link stores no version, which keeps
// imports cheap; instead, the link refers to the change that created it.
package history

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"turnout/internal/record"
	"turnout/raftstore/link"
)

// Names of the buckets in links.db.
const (
	// Bucket maps a change ID (u64, big endian) to a [Change].
	Bucket = "changes"
	// VersionsBucket holds each link as it was before a change. Its keys are written by
	// [AppendVersionKey]. Old data may contain an empty body, which means that the link did not
	// exist.
	VersionsBucket = "versions"
)

// Values of [Author.How].
const (
	Call    = "call"
	Import  = "import"
	Console = "console"
	Bulk    = "bulk"
)

// An Author describes who made a change, and by what means.
type Author struct {
	Name    string // name of the token, or a description such as "admin on a"
	Address string // client address; empty if unknown
	How     string
	// ChangeID is the ID of the existing change that the write belongs to. If it is 0, the write
	// starts a new change.
	ChangeID uint64
	Undoes   uint64 // ID of the change that is being undone, or 0
}

// Append appends the encoding of a to dst.
func (a *Author) Append(dst []byte) []byte {
	dst = record.AppendString(record.AppendString(record.AppendString(dst, a.Name), a.Address), a.How)
	return binary.AppendUvarint(binary.AppendUvarint(dst, a.ChangeID), a.Undoes)
}

// DecodeAuthor reads a value written by [Author.Append].
func DecodeAuthor(d *record.Decoder) Author {
	return Author{
		Name: d.String("author"), Address: d.String("author's address"), How: d.String("how a change was made"),
		ChangeID: d.Uvarint("change"), Undoes: d.Uvarint("change that is taken back"),
	}
}

// MaxLinks is the maximum number of link keys in [Change.Links]. A larger change keeps only the
// first sampleLinks keys, and its other links have to be found by scanning.
const (
	MaxLinks    = 1000
	sampleLinks = 20
)

// A Change is one entry in the history.
type Change struct {
	ID   uint64 // increases over time; 0 if the change is not recorded
	Time time.Time
	Author
	UndoneBy uint64 // ID of the change that undid this change, or 0
	// Pending is true if the change replaces links in bulk and has not been committed yet.
	Pending bool

	Created, Updated, Deleted uint64   // numbers of links
	Links                     [][]byte // encoded keys of the affected links; see [MaxLinks]

	Objects []ObjectDiff

	// Records counts the records that an import, or the undo of one, has written.
	Records Records
}

// Records counts the records that a change affects.
type Records struct {
	Kind   string // empty unless the change is an import, or the undo of one
	Source string // where the records are from, if the module has a name for that

	Created, Updated, Deleted uint64
}

// Size returns the number of affected records.
func (r *Records) Size() uint64 { return r.Created + r.Updated + r.Deleted }

// Count adds one write, given whether the record exists before and after it.
func (r *Records) Count(before, after bool) {
	switch {
	case before && after:
		r.Updated++
	case before:
		r.Deleted++
	case after:
		r.Created++
	}
}

// AddObject records a modification of an object other than a link. The before and after arguments
// are JSON objects, and are empty if the object does not exist.
func (c *Change) AddObject(kind, name string, before, after []byte) error {
	was, is, err := Diff(before, after)
	if err == nil {
		c.Objects = append(c.Objects, ObjectDiff{Kind: kind, Name: name, Before: was, After: is})
	}
	return err
}

// Size returns the number of links that c affects.
func (c *Change) Size() uint64 { return c.Created + c.Updated + c.Deleted }

// ListsAllLinks reports whether c.Links includes every affected link.
func (c *Change) ListsAllLinks() bool { return c.Size() <= MaxLinks }

// AddLink adds key to c.Links, subject to [MaxLinks]. The caller must already have counted the link
// in Created, Updated or Deleted.
func (c *Change) AddLink(key []byte) {
	switch size := c.Size(); {
	case size > MaxLinks:
		c.Links = c.Links[:min(len(c.Links), sampleLinks)]
	case size > uint64(len(c.Links)):
		c.Links = append(c.Links, bytes.Clone(key))
	}
}

// An ObjectDiff describes a change to an object other than a link.
type ObjectDiff struct {
	Kind string // "settings", "domain", "token", or a kind that a module defines
	Name string // name of the object; empty for the settings

	// Before and After are JSON objects that hold the fields that changed. Before is empty if the
	// object was created, and After is empty if it was deleted.
	Before, After []byte
}

// Revert takes the JSON object in current, resets the fields listed in o to their earlier
// values, and decodes the result into next. It returns false if one of those fields was modified
// later, unless force is set.
func (o *ObjectDiff) Revert(current []byte, force bool, next any) (ok bool, err error) {
	fields := map[string]json.RawMessage{}
	before := map[string]json.RawMessage{}
	after := map[string]json.RawMessage{}
	for _, part := range []struct {
		text []byte
		into *map[string]json.RawMessage
	}{{current, &fields}, {o.Before, &before}, {o.After, &after}} {
		if len(part.text) > 0 {
			if err := json.Unmarshal(part.text, part.into); err != nil {
				return false, err
			}
		}
	}
	// The object was deleted, so restore it entirely from the history.
	if len(o.After) == 0 {
		clear(fields)
	}
	for name, value := range after {
		if string(fields[name]) != string(value) && !force {
			return false, nil
		}
		delete(fields, name)
	}
	for name, value := range before {
		fields[name] = value
	}
	text, err := json.Marshal(fields)
	if err != nil {
		return false, err
	}
	return true, json.Unmarshal(text, next)
}

// Diff returns the JSON objects before and after without the top-level fields that are equal in
// both. If either input is empty, it returns both unchanged.
func Diff(before, after []byte) (oldFields, newFields []byte, err error) {
	if len(before) == 0 || len(after) == 0 {
		return before, after, nil
	}
	var a, b map[string]json.RawMessage
	if err := json.Unmarshal(before, &a); err != nil {
		return nil, nil, err
	}
	if err := json.Unmarshal(after, &b); err != nil {
		return nil, nil, err
	}
	for name, value := range a {
		if other, ok := b[name]; ok && bytes.Equal(value, other) {
			delete(a, name)
			delete(b, name)
		}
	}
	if oldFields, err = json.Marshal(a); err != nil {
		return nil, nil, err
	}
	newFields, err = json.Marshal(b)
	return oldFields, newFields, err
}

// Append appends the encoding of c to dst. It omits ID, which is stored in the record's key.
func (c *Change) Append(dst []byte) []byte {
	dst = c.Author.Append(record.AppendTime(dst, c.Time))
	dst = record.AppendBool(binary.AppendUvarint(dst, c.UndoneBy), c.Pending)
	for _, n := range []uint64{c.Created, c.Updated, c.Deleted, uint64(len(c.Links))} {
		dst = binary.AppendUvarint(dst, n)
	}
	for _, key := range c.Links {
		dst = record.AppendBytes(dst, key)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Objects)))
	for _, o := range c.Objects {
		dst = record.AppendString(record.AppendString(dst, o.Kind), o.Name)
		dst = record.AppendBytes(record.AppendBytes(dst, o.Before), o.After)
	}
	// Other changes keep the format of earlier releases.
	if r := &c.Records; r.Kind != "" {
		dst = record.AppendString(record.AppendString(dst, r.Kind), r.Source)
		dst = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(dst, r.Created), r.Updated), r.Deleted)
	}
	return dst
}

// Decode decodes a record of Bucket.
func Decode(key, body []byte) (*Change, error) {
	if len(key) != 8 {
		return nil, fmt.Errorf("%w: %x is not a change", record.ErrCorrupt, key)
	}
	d := record.Decode(body)
	c := &Change{ID: binary.BigEndian.Uint64(key), Time: d.Time("time of change"), Author: DecodeAuthor(&d)}
	c.UndoneBy, c.Pending = d.Uvarint("change"), d.Bool("whether a change is pending")
	c.Created = d.Uvarint("links")
	c.Updated = d.Uvarint("links")
	c.Deleted = d.Uvarint("links")
	for range d.Count("number of links") {
		c.Links = append(c.Links, bytes.Clone(d.Bytes("link key")))
	}
	for range d.Count("number of settings") {
		c.Objects = append(c.Objects, ObjectDiff{
			Kind: d.String("kind of settings"), Name: d.String("name of settings"),
			Before: slices.Clone(d.Bytes("settings")), After: slices.Clone(d.Bytes("settings")),
		})
	}
	if len(d.Rest()) > 0 {
		c.Records = Records{
			Kind: d.Name("kind of records"), Source: d.String("source"),
			Created: d.Uvarint("records"), Updated: d.Uvarint("records"), Deleted: d.Uvarint("records"),
		}
	}
	return c, d.Done()
}

// Key returns the key of the change with the given ID.
func Key(id uint64) []byte { return binary.BigEndian.AppendUint64(nil, id) }

// AppendVersionKey appends a key of VersionsBucket to dst. The key identifies the state of a link
// before the given change:
//
//	link key · 0x00 · change ID u64 big endian
func AppendVersionKey(dst, linkKey []byte, change uint64) []byte {
	return binary.BigEndian.AppendUint64(append(append(dst, linkKey...), 0), change)
}

// versionSuffixLen is the number of bytes that follow the link key in a version's key.
const versionSuffixLen = 1 + 8

// SplitVersionKey splits a key written by [AppendVersionKey]. The returned linkKey aliases key.
func SplitVersionKey(key []byte) (linkKey []byte, change uint64, err error) {
	at := len(key) - versionSuffixLen
	if at <= 0 || key[at] != 0 {
		return nil, 0, fmt.Errorf("%w: %q is not a version of a link", record.ErrCorrupt, key)
	}
	return key[:at], binary.BigEndian.Uint64(key[at+1:]), nil
}

// DecodeVersion verifies and decodes a record of VersionsBucket. It returns nil if the link did not
// exist before the change.
func DecodeVersion(key, value []byte) (*link.Link, error) {
	body, err := record.Unseal(key, value)
	if err != nil || len(body) == 0 {
		return nil, err
	}
	return link.DecodeBinary(body)
}

// Check returns an error if key and body are not a valid record of Bucket.
func Check(key, body []byte) error {
	_, err := Decode(key, body)
	return err
}

// CheckVersion returns an error if key and body are not a valid record of VersionsBucket.
func CheckVersion(key, body []byte) error {
	linkKey, _, err := SplitVersionKey(key)
	if err != nil {
		return err
	}
	if _, err := link.DecodeKey(linkKey); err != nil || len(body) == 0 {
		return err
	}
	_, err = link.DecodeBinary(body)
	return err
}
