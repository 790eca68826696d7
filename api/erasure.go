package api

import "time"

// An EraseRequest is the body of POST /v1/clicks/erase. It selects the clicks that have any of the
// given click IDs, visitors or IP keys. The values must be in the form used in click records.
type EraseRequest struct {
	ClickIDs    []string  `json:"click_ids"`
	Visitors    []string  `json:"visitors"`
	AddressKeys []string  `json:"ip_keys"`
	Since       time.Time `json:"since"` // if not zero, older clicks need not be searched
}

// An EraseResult counts the records that one node has erased.
type EraseResult struct {
	Node        string   `json:"node"`
	Clicks      int      `json:"clicks"`
	Conversions int      `json:"conversions"`
	DeadLetters int      `json:"dead_letters"`
	ClickIDs    []string `json:"click_ids"` // IDs of the erased clicks
	// Left lists the files that may still contain matching records, each with the reason.
	Left []string `json:"left"`

	Postbacks int `json:"postbacks,omitempty"` // entries of the postback log
	Copied    int `json:"copied,omitempty"`    // records in copies of other nodes' click logs
}

// Add merges the result of a later search into e. The Left field is replaced rather than extended,
// because the later search covered the same files.
func (e *EraseResult) Add(more EraseResult) {
	e.Clicks += more.Clicks
	e.Conversions += more.Conversions
	e.DeadLetters += more.DeadLetters
	e.Postbacks, e.Copied = e.Postbacks+more.Postbacks, e.Copied+more.Copied
	e.ClickIDs, e.Left = append(e.ClickIDs, more.ClickIDs...), more.Left
}

// Values of [EraseReceipt.State].
const (
	ErasurePending  = "pending"  // some nodes have not erased the clicks yet
	ErasureErased   = "erased"   // no node serves the data, but files still have traces of it
	ErasureComplete = "complete" // the traces are gone too
	ErasurePartial  = "partial"  // no order was stored, because some members are too old
)

// Values of [ErasureTask.Task].
const (
	TaskErase = "erase" // erase the clicks, and then purge
	TaskPurge = "purge" // search once more, and clear the Raft log, snapshots and free pages
)

// An ErasureTask is work that a node has yet to do for an erasure.
type ErasureTask struct {
	Node    string `json:"node"`
	Task    string `json:"task"`
	Problem string `json:"problem,omitempty"` // why the node's last attempt failed
}

// An EraseReceipt describes the progress of an erasure. It is the response to POST /v1/clicks/erase
// and GET /v1/erasures/{id}.
type EraseReceipt struct {
	ID    string    `json:"id,omitempty"` // empty if State is ErasurePartial
	State string    `json:"state"`
	Time  time.Time `json:"time"`
	By    string    `json:"by,omitempty"`

	// Due is the time by which the pending tasks are done on the nodes that are up.
	Due       *time.Time `json:"due,omitempty"`
	Completed *time.Time `json:"completed,omitempty"`

	// ClickIDs lists all clicks of the erasure. It is empty once the order has dropped them.
	ClickIDs     []string      `json:"click_ids"`
	Nodes        []EraseResult `json:"nodes"`
	MissingNodes []string      `json:"missing_nodes"` // nodes that have not erased the clicks yet
	Pending      []ErasureTask `json:"pending"`

	Kept       []string `json:"kept"`        // what an erasure leaves on purpose
	NotReached []string `json:"not_reached"` // places outside the cluster that may have the data
}

// NewEraseReceipt returns a receipt with the statements that apply to every erasure.
func NewEraseReceipt(at time.Time) EraseReceipt {
	return EraseReceipt{
		Time: at, ClickIDs: []string{}, Nodes: []EraseResult{}, MissingNodes: []string{}, Pending: []ErasureTask{},
		Kept: []string{
			"of each click: its time, link, country, device, system, browser, verdict, cost and partner, and a hash of its visitor for counting unique visitors",
			"of each sale: its click ID, order number and amounts",
			"of imported costs and of sales from before the ledger: the amounts, and the values that other clicks share or that a file of costs named itself",
		},
		NotReached: []string{
			"backups and exports from before the erasure was complete, and the disks of former nodes",
			"what link targets and partners have received",
		},
	}
}

// A ClickSearch is the body of POST /v1/clicks/search. A click must match all fields that are set.
type ClickSearch struct {
	Text    string    `json:"text"`  // occurs in the query, referrer, path or target, ignoring case
	Order   string    `json:"order"` // order number of one of the click's conversions
	IP      string    `json:"ip"`    // the address, of which a record may have only the network
	ClickID string    `json:"click_id"`
	Visitor string    `json:"visitor"`
	Since   time.Time `json:"since"`
	Limit   int       `json:"limit"`
}

// A FoundClick holds the fields of a click that help to recognize a person. If the click's record
// has expired, only ID and Time are set.
type FoundClick struct {
	ID         string    `json:"id"`
	Time       time.Time `json:"time"`
	Node       string    `json:"node"`
	Domain     string    `json:"domain"`
	Slug       string    `json:"slug"`
	Visitor    string    `json:"visitor"`
	AddressKey string    `json:"ip_key"`
	IP         string    `json:"ip"`
	UserAgent  string    `json:"user_agent"`
	Referrer   string    `json:"referrer"`
	Query      string    `json:"query"`
}

// FoundClicks is the response to POST /v1/clicks/search.
type FoundClicks struct {
	Clicks       []FoundClick `json:"clicks"` // newest first
	More         bool         `json:"more"`   // more clicks match than the limit allows
	MissingNodes []string     `json:"missing_nodes"`
}
