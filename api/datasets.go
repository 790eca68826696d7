package api

import "errors"

// ErrHandOver indicates that a node's click data has not been handed over to other nodes yet.
var ErrHandOver = errors.New("the node's click data is not on other nodes yet")

// ClickData describes where the clicks and counts of a [Cluster] are stored.
type ClickData struct {
	// Protected is true if all data that still exists has two reachable, current copies.
	Protected bool      `json:"protected"`
	Datasets  []Dataset `json:"datasets"`
}

// The states of a [Dataset].
const (
	DatasetCopied     = "copied"      // there are two reachable, current copies
	DatasetCopying    = "copying"     // the second copy is being made
	DatasetSingle     = "single"      // there is only one reachable, current copy
	DatasetTakingOver = "taking-over" // the owner was removed, and only the copy is left
	DatasetLost       = "lost"        // no member has the data
	DatasetGone       = "gone"        // the data has expired or had no clicks, but has gaps
)

// A Dataset describes the clicks that one current or former node served, and their counts.
type Dataset struct {
	ID     string `json:"id"`
	Node   string `json:"node"`  // the node that served the clicks
	Owner  string `json:"owner"` // the member that has the original; empty if there is none
	Copy   string `json:"copy"`  // the member that has the copy; empty if there is none
	State  string `json:"state"`
	Detail string `json:"detail"` // the reason for the state; may be empty
	// Gaps lists the periods that are missing for good. From is zero if the start is unknown.
	Gaps      []ReportGap        `json:"gaps"`
	Unshipped []UnshippedRecords `json:"unshipped,omitempty"`
}

// HasOneCopy reports whether the failure of one more node could lose the data.
func (d *Dataset) HasOneCopy() bool {
	return d.State == DatasetCopying || d.State == DatasetSingle || d.State == DatasetTakingOver
}

// UnshippedRecords is the number of a removed node's records that a sink has yet to receive.
type UnshippedRecords struct {
	Sink    string `json:"sink"`
	Records uint64 `json:"records"`
}
