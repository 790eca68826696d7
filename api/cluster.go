package api

import (
	"crypto/x509"
	"errors"
	"time"
)

// ErrCannotJoin indicates that an attempt to join a cluster has failed. It is wrapped in an error
// whose text tells the operator what to do.
var ErrCannotJoin = errors.New("cannot join")

// A JoinRequest specifies the cluster that a node should join, and its role there.
type JoinRequest struct {
	Address string // host:port of a member's cluster port
	Token   string
	Role    string // voter or replica
}

// A JoinResult is the response to POST /v1/cluster/join.
type JoinResult struct {
	Cluster string `json:"cluster"` // ID of the cluster
	Node    string `json:"node"`    // ID of the node that joined
	Role    string `json:"role"`    // role of the node once it has caught up
}

// A JoinToken is the response to POST /v1/cluster/join-tokens.
type JoinToken struct {
	Token     string    `json:"token"`
	Uses      int       `json:"uses"`
	ExpiresAt time.Time `json:"expires_at"`
}

// A Cluster is one node's view of the cluster, and the response to GET /v1/cluster.
type Cluster struct {
	ID     string `json:"id"`
	Leader string `json:"leader"` // ID of the leader; empty if none is known
	Term   uint64 `json:"term"`
	Nodes  []Node `json:"nodes"`

	// Alerts is nil in the responses of versions without alerts.
	Alerts []Alert `json:"alerts"`
	// Warnings holds the text of the alerts, except for those that Leader and Nodes already show.
	Warnings []string `json:"warnings"`

	// ClickData is nil in the responses of versions that don't copy click data.
	ClickData *ClickData `json:"click_data,omitempty"`
}

// A Node describes one member of a [Cluster].
type Node struct {
	ID           string `json:"id"`
	Address      string `json:"address"`
	Role         string `json:"role"` // voter or replica
	State        string `json:"state"`
	AppliedIndex uint64 `json:"applied_index"`
	// Lag is the number of Raft entries that the node was behind the leader when it was last
	// polled.
	Lag               uint64 `json:"lag"`
	LastContactMillis int64  `json:"last_contact_ms"`
	Version           string `json:"version"`
	Healthy           bool   `json:"healthy"`

	UnhealthySince *time.Time `json:"unhealthy_since"` // nil if the node is healthy

	// Hint suggests what the operator could do, including the exact command. It may be empty.
	Hint string `json:"hint"`
}

// Propagation summarizes how long recent edits took to be applied on all nodes, as measured by the
// leader. It is the response to GET /v1/cluster/everywhere. An unreachable node is listed in
// Missing.
type Propagation struct {
	P50Millis float64  `json:"p50_ms"`
	P99Millis float64  `json:"p99_ms"`
	Edits     int      `json:"edits"`   // number of edits measured
	Missing   []string `json:"missing"` // nodes that did not apply the last measured edit in time
}

// Values of [Certificate.State].
const (
	CertificateOrdered = "ordered" // the first certificate has not been issued yet
	CertificateFailed  = "failed"  // the first order failed; see Problem
	CertificateValid   = "valid"   // in use; any Problem is about its renewal
	CertificateExpired = "expired"
	CertificateKept    = "kept" // no longer renewed, but in use until it expires
)

// A Certificate describes a TLS certificate that the cluster obtains automatically.
type Certificate struct {
	Domain    string     `json:"domain"`
	State     string     `json:"state"`
	Issuer    string     `json:"issuer,omitempty"`
	Serial    string     `json:"serial,omitempty"` // hexadecimal
	NotBefore *time.Time `json:"not_before,omitempty"`
	NotAfter  *time.Time `json:"not_after,omitempty"`
	RenewAt   *time.Time `json:"renew_at,omitempty"`

	Problem string     `json:"problem,omitempty"`
	Action  string     `json:"action,omitempty"` // what the operator can do about Problem
	NextTry *time.Time `json:"next_try,omitempty"`

	// NeedsTerms is true if the problem is that the authority's terms have not been accepted.
	NeedsTerms bool `json:"needs_terms,omitempty"`
}

// Describe sets the issuer, serial number and validity period from leaf.
func (c *Certificate) Describe(leaf *x509.Certificate) {
	c.Issuer, c.Serial = leaf.Issuer.CommonName, leaf.SerialNumber.Text(16)
	c.NotBefore, c.NotAfter = &leaf.NotBefore, &leaf.NotAfter
}

// A CertificateList is the response to GET /v1/certificates.
type CertificateList struct {
	Certificates []Certificate `json:"certificates"`
}
