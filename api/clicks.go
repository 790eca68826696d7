package api

import (
	"time"

	"turnout/clicklog"
)

// A ClickID is the decoded content of a click ID, and the result of verifying it.
type ClickID struct {
	ID     string `json:"id"`     // normalized to lower case
	State  string `json:"state"`  // valid, too_old, forged, unknown_key or unsigned
	Detail string `json:"detail"` // explains State in a sentence

	Time       time.Time `json:"time"` // time of the click
	Node       string    `json:"node"` // ID of the node that issued it; empty if unknown
	NodeNumber uint32    `json:"node_number"`
	LinkNumber uint64    `json:"link_number"` // 0 if the click had no link
	KeyID      uint8     `json:"key_id"`

	// Link is the current name of the clicked link, or nil if the link no longer exists.
	Link *LinkName `json:"link"`
}

// A Ledger accounts for all of a node's clicks up to one offset in its log: how many were served,
// logged and delivered to each sink.
type Ledger struct {
	Node string `json:"node"`
	clicklog.Counts
	Sinks       []clicklog.SinkStatus `json:"sinks"`
	Conversions ConversionCounts      `json:"conversions"`
}

// ConversionCounts are the versions of conversions that a node has accepted, written to its click log, and not
// written yet.
type ConversionCounts struct {
	Accepted uint64 `json:"accepted"`
	Logged   uint64 `json:"booked"`
	Waiting  uint64 `json:"waiting"`
}
