package peer

import "errors"

// The errors of this package. What the cluster decides comes as an error of raftstore
// (ErrBadToken, ErrKnownNode, ErrAddress, ErrLevel, ErrNoLeader, ErrOutcomeUnknown), also from
// another node.
var (
	// ErrToken: the text is no join token.
	ErrToken = errors.New("bad join token")
	// ErrForeign: the other side does not belong to this cluster, or not to the one
	// that the join token is for, and nothing was sent to it; or, with ErrRefused, it
	// says that this node belongs to another one.
	ErrForeign = errors.New("other side is not part of this cluster")
	// ErrNotClusterPort: what listens at the address to join through is no cluster port,
	// or is this node itself. Nothing was sent to it.
	ErrNotClusterPort = errors.New("not a cluster port")
	// ErrUnreachable: nobody answers at the address to join through.
	ErrUnreachable = errors.New("no response")
	// ErrRefused: the other side took the connection and then refused this node;
	// the text says why.
	ErrRefused = errors.New("refused by the other node")
	// ErrRemoved: it did so because this node was removed from the cluster. It comes
	// together with ErrRefused.
	ErrRemoved = errors.New("this node was removed from the cluster")
	// ErrNoCAKey: the node asked does not hold the key of the cluster's CA.
	ErrNoCAKey = errors.New("node does not hold the key of the cluster's CA")
	// ErrClosed: the network is shut down.
	ErrClosed = errors.New("cluster port is closed")
)
