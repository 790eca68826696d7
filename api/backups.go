package api

import "turnout/raftstore"

// RestoreResult is the response to POST /v1/restore.
type RestoreResult struct {
	raftstore.RestoreResult
	// Resumed is true if an earlier, interrupted restore of the same backup had already restored
	// everything but click data. The counts of links, domains and tokens are then zero.
	Resumed bool `json:"resumed,omitempty"`
	// ReportNodes lists the nodes whose click data was restored.
	ReportNodes []string `json:"report_nodes,omitempty"`
	// MissingNodes lists the nodes whose click data is not in the backup.
	MissingNodes []string `json:"missing_nodes,omitempty"`
}
