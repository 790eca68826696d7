package peer

import (
	"context"
	"errors"
	"net/http"
	"time"

	"turnout/raftstore"
)

// A Status is a member's report of its own state.
type Status struct {
	Raft    raftstore.Status `json:"raft"`
	Version string           `json:"version"`
	Level   uint64           `json:"level"`  // highest supported command level
	CAKey   bool             `json:"ca_key"` // whether the member has the signing CA's key
	// Healthy is false if the member has stopped taking part in Raft, is unreachable, or has a full
	// disk.
	Healthy bool      `json:"healthy"`
	Hint    string    `json:"hint"`    // the reason if Healthy is false
	Expires time.Time `json:"expires"` // when the member's certificate expires
	Time    time.Time `json:"time"`    // the member's clock at the time of the response
	Address string    `json:"address"` // the member's advertised address

	// Overload describes the visitors that the node is turning away. It is empty if there are none.
	Overload string `json:"overload,omitempty"`

	// Copies describes the click data of other nodes that the member stores, by dataset ID. Data
	// that needs no attention is omitted.
	Copies map[string]CopyStatus `json:"copies,omitempty"`
}

// A CopyStatus describes a member's copy of click data.
type CopyStatus struct {
	// Behind is the time since the copy was last up to date. It is 0 while the copy keeps up.
	Behind time.Duration `json:"behind,omitempty"`
	// Error is the reason why the last attempt to update the copy failed.
	Error string `json:"error,omitempty"`
	// Ahead is true if the reason is that the owner has forgotten records of the copy.
	Ahead bool `json:"ahead,omitempty"`
	// FailingFor is how long the attempts have been failing although the owner responds.
	FailingFor time.Duration `json:"failing_for,omitempty"`
	// Unshipped is the number of records that wait for each sink, if the member has taken the data
	// over.
	Unshipped map[string]uint64 `json:"unshipped,omitempty"`
	// Warnings describes problems that need an operator.
	Warnings []string `json:"warnings,omitempty"`
	// Unrepaired is the reason why damage to the files has not been repaired from another copy yet.
	Unrepaired string `json:"unrepaired,omitempty"`
}

// Status returns the status of m and records its clock skew. If m is this node, Status waits until
// Serve has been called.
func (n *Network) Status(ctx context.Context, m raftstore.Member) (Status, error) {
	if m.ID == n.id.node {
		select {
		case <-n.serving:
			return n.localStatus(), nil
		case <-ctx.Done():
			return Status{}, errors.New("cluster port is not ready yet")
		}
	}
	var s Status
	start := n.options.Now()
	err := n.call(ctx, m, http.MethodGet, "/status", nil, &s)
	if err != nil {
		n.clockSkews.Delete(m.ID)
		return s, err
	}
	n.clones.confirm(m.ID, s.Address, n.options.Now())
	// Assume that the member read its clock halfway through the round trip.
	n.clockSkews.Store(m.ID, s.Time.Sub(start.Add(n.options.Now().Sub(start)/2)))
	return s, nil
}

// Earliest returns the current time according to the slowest known clock. It considers this node
// and every member whose last Status call succeeded. It is meant for raftstore.Options.Earliest.
//
// If there are other voters but none of the members' clocks is known yet, Earliest returns the zero
// time. This node's clock could be years ahead, and a leader measures the other clocks soon.
func (n *Network) Earliest() time.Time {
	if !n.hasStore() {
		return n.options.Now()
	}
	minSkew := time.Duration(0)
	measured := false
	otherVoters := false
	for _, m := range n.store().Members() {
		if skew, ok := n.clockSkews.Load(m.ID); ok {
			minSkew, measured = min(minSkew, skew.(time.Duration)), true
		}
		otherVoters = otherVoters || m.Role == raftstore.Voter && m.ID != n.id.node
	}
	if otherVoters && !measured {
		return time.Time{}
	}
	return n.options.Now().Add(minSkew)
}

func (n *Network) serveStatus(*http.Request) (any, error) { return n.localStatus(), nil }

func (n *Network) localStatus() Status {
	s := Status{
		Raft:    n.store().Status(),
		Version: n.options.Version,
		Level:   n.options.Level,
		CAKey:   n.id.HasCAKey(),
		Healthy: true,
		Expires: n.id.current.Load().leaf.NotAfter,
		Time:    n.options.Now(),
		Address: n.options.Advertise,
	}
	if n.options.Overload != nil {
		s.Overload = n.options.Overload()
	}
	if n.options.Copies != nil {
		s.Copies = n.options.Copies()
	}
	switch err := n.store().Fenced(); {
	case err != nil:
		s.Healthy, s.Hint = false, err.Error()
	case s.Raft.DiskFull:
		s.Healthy, s.Hint = false, "a write waits because the disk is full"
	default:
		if err := n.ReachabilityError(); err != nil {
			s.Healthy, s.Hint = false, err.Error()
		}
	}
	return s
}

// Progress returns the Raft index that m has applied. It returns an error if m is unreachable or
// unhealthy. It is meant for raftstore.Options.Progress.
func (n *Network) Progress(ctx context.Context, m raftstore.Member) (applied uint64, err error) {
	s, err := n.Status(ctx, m)
	if err == nil && !s.Healthy {
		err = errors.New(s.Hint)
	}
	return s.Raft.AppliedIndex, err
}
