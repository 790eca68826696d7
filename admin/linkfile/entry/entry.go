// Package entry provides the types and helpers that all link file formats share.
//
// A format implements [Decoder], which reads a [Text] and returns an [Item] for each result, and
// optionally [Encoder]. Decoders for other systems' formats add their links to a [Queue], which
// detects duplicates and differences in matching order, and emits the domain settings that the
// links require.
package entry

import (
	"cmp"
	"fmt"

	"turnout/internal/advice"
	"turnout/internal/excerpt"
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

// A FormatError reports that a file is truncated or in the wrong format, so that decoding can't
// continue.
type FormatError struct {
	Line    int // 1 if the problem concerns the whole file
	Problem string
	Header  []string // the column names of a table, if the problem concerns its columns

	advice *advice.Advice
}

// NewFormatError returns a FormatError with the text and the advice of err.
func NewFormatError(line int, err error) *FormatError {
	return &FormatError{Line: line, Problem: err.Error(), advice: advice.Of(err)}
}

// WithHeader sets e.Header and returns e.
func (e *FormatError) WithHeader(names []string) *FormatError {
	e.Header = names
	return e
}

// Advice returns the structured form of the problem. It is never nil.
func (e *FormatError) Advice() *advice.Advice {
	return cmp.Or(e.advice, &advice.Advice{Summary: e.Problem})
}

func (e *FormatError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Problem) }

// A SyntaxError reports a malformed entry. Unlike a [FormatError] or a read error, it lets decoding
// continue with the next entry.
type SyntaxError string

func (f SyntaxError) Error() string { return string(f) }

// HostError converts an error about an entry's host to a [*link.FieldError] for the domain field.
func HostError(err error) error { return &link.FieldError{Field: "domain", Problem: err.Error()} }

// MaxNotices is the maximum number of distinct notices kept for a file.
const MaxNotices = 100

// A Notice tells the user that part of a file was interpreted in a way they may not expect. It is
// not an error, and doesn't fail a strict import.
type Notice struct {
	Line  int    // line of the first affected entry, or 0 for the whole file
	Slug  string // slug of the first affected entry
	Text  string
	Times int // number of affected entries

	Advice *advice.Advice // nil if Text can be shown as it is
}

// A Column is a column of a table and the field that it was read as.
type Column struct {
	Name  string // as in the header row
	Field string // empty if the column was skipped
}

// Clip shortens a value that is quoted in an error message.
func Clip(s string) string { return excerpt.Clip(s, 64) }
