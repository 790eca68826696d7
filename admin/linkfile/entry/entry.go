// Package entry provides the types and helpers that all link file formats share.
//
// A format implements [Decoder], which reads a [Text] and returns an [Item] for each result, and
// optionally [Encoder]. Decoders for other systems' formats add their links to a [Queue], which
// detects duplicates and differences in matching order, and emits the domain settings that the
// links require.
package entry

import (
	"turnout/raftstore/link"
)

// An Item is one result of decoding a file. Exactly one of Link, Settings and Err is set. A single
// entry can produce several items.
type Item struct {
	File string // included file that contains the entry; empty for the main file
	Line int    // line on which the entry starts, counting from 1
	Slug string // identifies the entry in messages; may be incomplete or empty

	Link *link.Link // canonicalized, but not yet validated

	// Displaces, if non-nil, is another key under which an earlier import may have stored the same
	// entry. For example, the default of an nginx map becomes either a prefix link or a regex link,
	// depending on the other entries. The link with that key must be deleted when Link is written,
	// or both would match the same paths.
	Displaces *link.Key

	// Pattern is the path with placeholders, such as /posts/{id}, from which a table's regex link was made.
	// The item must be rejected if another link takes precedence for that path.
	Pattern string

	// HasQueries is set if Link has rules that were made from a table's queries. If it has nothing else, the
	// item must be rejected if it would take the other visitors of its path from a stored link.
	HasQueries bool

	// Merged holds the other entries that became rules of Link. They share its fate.
	Merged []Item

	// KeepStored, if non-nil, must be applied when Link updates a stored link, to preserve the
	// fields that the file doesn't specify.
	KeepStored KeepFunc

	// Settings holds the settings that Domain needs for the links to behave as they did in the
	// original system. Settings that are nil are left unchanged. The item is returned before the
	// first link that needs it, unless it sets a default target.
	Settings *link.DomainSettings
	Domain   string // domain to which Settings applies

	// Warning describes a problem that doesn't prevent importing the entry. A strict import treats
	// it as an error.
	Warning error

	// Row is a hash of all cells of a CSV or XLSX row, for recognizing identical rows. It is 0 for
	// other entries.
	Row uint64

	Err error // reason why the entry was rejected
}

// A KeepFunc preserves the fields that a file doesn't specify, by copying them from stored to l.
type KeepFunc func(l, stored *link.Link)

// A Decoder reads the items of a file in one format. Next returns [io.EOF] after the last item. A
// Decoder that holds resources also implements [io.Closer].
type Decoder interface {
	Next() (Item, error)
}

// An Encoder converts links to the bytes of one format.
type Encoder interface {
	// Append appends the entry for l to dst. It returns an error if the format can't represent l.
	// An Encoder may hold an entry back until Finish.
	Append(dst []byte, l *link.Link) ([]byte, error)
	// Settings returns the domain settings under which Turnout behaves like the system that the
	// file is written for.
	Settings() link.DomainSettings
	// Finish appends the end of the file to dst. The result is a valid file even if Append was
	// never called.
	Finish(dst []byte) ([]byte, error)
}

// HostError converts an error about an entry's host to a [*link.FieldError] for the domain field.
func HostError(err error) error { return &link.FieldError{Field: "domain", Problem: err.Error()} }
