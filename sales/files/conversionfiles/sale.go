// Package conversionfiles books the conversions in a file exported by an affiliate network.
package conversionfiles

import (
	"iter"

	"turnout/internal/money"
)

// A Sale is one row of a network's file. Several rows can belong to one order, as its items or
// corrections. An empty field means that the file doesn't specify it.
type Sale struct {
	Line int
	// ClickID is a well-formed click ID, or the ID of a test. Its signature has not been verified.
	ClickID string
	// IDs lists the row's order and transaction IDs without duplicates. The first is the one under
	// which a new conversion is booked.
	IDs []string
	// Order is the element of IDs that is the order number, if the first one is another ID.
	Order string
	// SpareIDs lists the values of skipped columns that could be transaction IDs.
	SpareIDs []SpareID
	// Item identifies an item of an order, for example by its SKU.
	Item string
	// Status is [postback.Lead], [postback.Sale] or [postback.Rejected].
	Status string
	// Payout is negative for a correction. It is meaningful only if HasPayout is set.
	Payout    money.Decimal
	HasPayout bool
	// Currency comes from the file or from the import's options, never from the cluster's default.
	Currency string
	// Hash is a hash of all cells, including skipped ones. Identical rows have the same hash.
	Hash uint64
	// Err is the reason why the row is rejected. The other fields are then set as far as they
	// could be read.
	Err error
}

// A SpareID is a value in a skipped column.
type SpareID struct{ Column, Value string }

// Sales iterates over the rows of a file in order, without titles, totals and rows with an ignored
// status. Each iteration reads the file from disk again. An error ends the iteration.
type Sales = iter.Seq2[Sale, error]
