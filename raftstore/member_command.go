package raftstore

import (
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"

	"turnout/internal/record"
)

// admit adds a node to the registry, using a join token. A separate entry then adds the node to
// Raft's configuration.
type admit struct{ Admission }

func (c admit) AppendBody(dst []byte) []byte {
	dst = append(record.AppendString(dst, c.Token), c.Secret[:]...)
	dst = appendRole(record.AppendString(record.AppendString(dst, c.ID), c.Address), c.Role)
	dst = append(dst, c.Key[:]...)
	return binary.AppendUvarint(record.AppendString(dst, c.Version), c.Level)
}

func decodeAdmit(d *decoder) (admit, error) {
	c := admit{Admission{
		Token: d.Name("join token id"), Secret: d.Hash("secret"),
		ID: d.Name("node id"), Address: d.String("address"), Role: d.role("role"),
		Key: d.Hash("key"), Version: d.String("version"), Level: d.Uvarint("level"),
	}}
	return c, d.Done()
}

func (c admit) apply(tx *applyTx, at stamp) (result, error) {
	reg := tx.control.registry
	token, known := reg.joinTokens[c.Token]
	if rejection := token.checkSecret(known, c.Secret); rejection != nil {
		return result{rejection: rejection}, nil
	}
	n, readmission := reg.nodes[c.ID]
	readmission = readmission && n.key == c.Key && n.removed == 0
	consumesToken := !readmission || n.token != c.Token
	if rejection := reg.checkAdmission(&c.Admission, readmission, tx.level); rejection != nil {
		return result{rejection: rejection}, nil
	}
	if consumesToken {
		if rejection := token.checkUsable(at.Time); rejection != nil {
			return result{rejection: rejection}, nil
		}
		token.Used++
		if err := tx.putJoinToken(token); err != nil {
			return result{}, err
		}
	}
	if !readmission {
		n = nodeRecord{wanted: c.Role, key: c.Key, joined: at.Index}
	}
	n.token = c.Token
	n.version = c.Version
	n.level = c.Level
	if _, member := reg.configuration.server(c.ID); !member {
		n.address, n.wanted = c.Address, c.Role
	}
	return result{index: at.Index}, tx.putNode(c.ID, n)
}

// checkAdmission returns an error if the node described by a must not be admitted, even with a
// valid token. The readmission argument is true if the same node was admitted before.
func (r *registry) checkAdmission(a *Admission, readmission bool, inUse uint64) error {
	if !readmission {
		if err := r.checkNewNode(a); err != nil {
			return err
		}
		if a.Role == Voter && r.wantedVoters() >= MaxVoters {
			return fmt.Errorf("%w: the cluster has %d, which is the maximum; join as a replica", ErrTooManyVoters, MaxVoters)
		}
	}
	if err := checkJoiningLevel(a.Level, inUse); err != nil {
		return err
	}
	return r.checkNodeAddress(a.ID, a.Address)
}

// checkJoiningLevel returns an error if a node with the given level is too old to join.
func checkJoiningLevel(level, inUse uint64) error {
	if level < inUse {
		return fmt.Errorf("%w: it knows commands up to level %d, the cluster makes use of level %d; install the version that its members run",
			ErrLevel, level, inUse)
	}
	return nil
}

// checkNewNode returns an error if the joining node's ID or key belongs to a current or removed
// node.
func (r *registry) checkNewNode(a *Admission) error {
	if n, known := r.nodes[a.ID]; known && n.removed > 0 {
		return fmt.Errorf("%w: %q was removed from this cluster, and an id is never given again; empty the data directory and start with another --node-id",
			ErrKnownNode, a.ID)
	}
	_, member := r.configuration.server(a.ID)
	if _, known := r.nodes[a.ID]; known || member {
		return fmt.Errorf("%w: %q is the id of another data directory; if that one is lost, run DELETE /v1/cluster/nodes/%s, and start this node with another --node-id",
			ErrKnownNode, a.ID, a.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(r.nodes)) {
		switch n := r.nodes[id]; {
		case n.key != a.Key || n.key == [32]byte{}:
		case n.removed > 0:
			return fmt.Errorf("%w: its data directory is that of %q, which was removed; empty it", ErrKnownNode, id)
		default:
			return fmt.Errorf("%w: its data directory is that of %q; start it with --node-id %s, or empty it", ErrKnownNode, id, id)
		}
	}
	return nil
}

// wantedVoters returns the number of nodes that are voters or are waiting for promotion.
func (r *registry) wantedVoters() (n int) {
	n = r.configuration.voters()
	for id, node := range r.nodes {
		s, member := r.configuration.server(id)
		if node.wanted == Voter && node.removed == 0 && !(member && s.Suffrage == raft.Voter) {
			n++
		}
	}
	return n
}

// checkNodeAddress returns an error if address belongs to another node, or if it would mix loopback
// and non-loopback addresses in the cluster.
func (r *registry) checkNodeAddress(id, address string) error {
	for _, s := range r.configuration.servers {
		if err := checkAddressPair(id, address, string(s.ID), string(s.Address)); err != nil {
			return err
		}
	}
	for _, other := range slices.Sorted(maps.Keys(r.nodes)) {
		n := r.nodes[other]
		if _, member := r.configuration.server(other); member || n.removed > 0 {
			continue
		}
		if err := checkAddressPair(id, address, other, n.address); err != nil {
			return err
		}
	}
	return nil
}

func checkAddressPair(id, address, other, otherAddress string) error {
	switch {
	case id == other:
		return nil
	case address == otherAddress:
		return fmt.Errorf("%w: %s belongs to node %q; if that one is gone for good, run DELETE /v1/cluster/nodes/%s first", ErrAddress, address, other, other)
	case IsLoopback(address) && !IsLoopback(otherAddress):
		return fmt.Errorf("%w: %s can't be reached from node %q, which is at %s; start with --advertise and an address that the others can reach",
			ErrAddress, address, other, otherAddress)
	case !IsLoopback(address) && IsLoopback(otherAddress):
		return fmt.Errorf("%w: node %q advertises %s, which %s cannot reach; start that one with --advertise and an address that others can reach",
			ErrAddress, other, otherAddress, address)
	}
	return nil
}

// IsLoopback reports whether address is a loopback IP address or a localhost name. It makes no DNS
// lookup, because all nodes must get the same result.
func IsLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	host = strings.TrimSuffix(strings.ToLower(host), ".")
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// CheckAddress returns an error that wraps [ErrAddress] if address is not a host:port that other
// nodes can dial.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%w: %q: want host:port", ErrAddress, address)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("%w: %q: want a port from 1 to 65535", ErrAddress, address)
	}
	ip, err := netip.ParseAddr(host)
	switch {
	case host == "", strings.ContainsAny(host, "@/ \t\r\n"), len(address) > record.MaxName:
		return fmt.Errorf("%w: %q: want a host name or an IP address", ErrAddress, address)
	case err == nil && (ip.IsUnspecified() || ip.IsMulticast()):
		return fmt.Errorf("%w: %q: others cannot dial it; want an address of this machine", ErrAddress, address)
	}
	return nil
}

// announce records a member's program version, level and key.
type announce struct {
	id      string
	key     [32]byte // zero to keep the stored key
	version string
	level   uint64
}

func (c announce) AppendBody(dst []byte) []byte {
	dst = append(record.AppendString(dst, c.id), c.key[:]...)
	return binary.AppendUvarint(record.AppendString(dst, c.version), c.level)
}

func decodeAnnounce(d *decoder) (announce, error) {
	c := announce{id: d.Name("node id"), key: d.Hash("key"), version: d.String("version"), level: d.Uvarint("level")}
	return c, d.Done()
}

func (c announce) apply(tx *applyTx, at stamp) (result, error) {
	reg := tx.control.registry
	n, known := reg.nodes[c.id]
	s, member := reg.configuration.server(c.id)
	switch {
	case n.removed > 0, !known && !member:
		return result{rejection: fmt.Errorf("%w: %q", ErrNotMember, c.id)}, nil
	case c.level < tx.level:
		return result{rejection: fmt.Errorf("%w: %q knows commands up to level %d, the cluster makes use of level %d; install the version that its other members run",
			ErrLevel, c.id, c.level, tx.level)}, nil
	case c.key != [32]byte{} && n.key != [32]byte{} && c.key != n.key:
		return result{rejection: fmt.Errorf("%w: %q has another key", ErrKnownNode, c.id)}, nil
	}
	if !known {
		n.address = string(s.Address)
	}
	if c.key != [32]byte{} {
		n.key = c.key
	}
	n.version, n.level = c.version, c.level
	return result{index: at.Index}, tx.putNode(c.id, n)
}

// setWanted sets a member's target role.
type setWanted struct {
	id   string
	role Role
}

func (c setWanted) AppendBody(dst []byte) []byte {
	return appendRole(record.AppendString(dst, c.id), c.role)
}

func decodeSetWanted(d *decoder) (setWanted, error) {
	c := setWanted{id: d.Name("node id"), role: d.role("role")}
	return c, d.Done()
}

func (c setWanted) apply(tx *applyTx, at stamp) (result, error) {
	reg := tx.control.registry
	s, member := reg.configuration.server(c.id)
	if !member {
		return result{rejection: fmt.Errorf("%w: %q", ErrNotMember, c.id)}, nil
	}
	n, known := reg.nodes[c.id]
	if c.role == Voter && n.wanted != Voter && s.Suffrage != raft.Voter && reg.wantedVoters() >= MaxVoters {
		return result{rejection: fmt.Errorf("%w: the cluster has %d; demote another first", ErrTooManyVoters, MaxVoters)}, nil
	}
	if !known {
		n.address = string(s.Address)
	}
	n.wanted = c.role
	return result{index: at.Index}, tx.putNode(c.id, n)
}

// forgetNode removes a node that was admitted but never added to Raft's configuration. Members are
// removed by a configuration entry instead; see applyConfiguration.
type forgetNode struct{ id string }

func (c forgetNode) AppendBody(dst []byte) []byte { return record.AppendString(dst, c.id) }

func decodeForgetNode(d *decoder) (forgetNode, error) {
	c := forgetNode{id: d.Name("node id")}
	return c, d.Done()
}

func (c forgetNode) apply(tx *applyTx, at stamp) (result, error) {
	reg := tx.control.registry
	n, known := reg.nodes[c.id]
	if _, member := reg.configuration.server(c.id); member || !known || n.removed > 0 {
		return result{rejection: fmt.Errorf("%w: %q", ErrNotMember, c.id)}, nil
	}
	n.removed = at.Index
	return result{index: at.Index}, tx.putNode(c.id, n)
}
