package raftstore

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"turnout/internal/record"
)

// A registry is the replicated information about nodes: which nodes were admitted with which keys,
// the join tokens, and the trusted certificate authorities. It also has a copy of Raft's
// configuration as of the last applied entry, so that admission depends only on the log. A registry
// is immutable once published.
type registry struct {
	configuration configuration
	nodes         map[string]nodeRecord
	joinTokens    map[string]JoinToken
	trust         [][]byte
	trustRevision uint64
}

// A configuration is a Raft configuration with the index of its log entry.
type configuration struct {
	index   uint64 // 0 if the state machine has not seen a configuration entry
	servers []raft.Server
}

// A nodeRecord holds the details of a node that Raft's configuration does not store. The record is
// kept after the node is removed, so that neither its ID nor its key can be used again.
type nodeRecord struct {
	wanted  Role // role that the node should have, or "" to keep its current role
	key     [32]byte
	joined  uint64 // index of the entry that admitted the node
	removed uint64 // index of the entry that removed the node, or 0
	version string
	level   uint64
	address string
	token   string // ID of the join token that admitted the node
}

func newRegistry() *registry {
	return &registry{nodes: map[string]nodeRecord{}, joinTokens: map[string]JoinToken{}}
}

func (r *registry) clone() *registry {
	c := *r
	c.nodes, c.joinTokens = maps.Clone(r.nodes), maps.Clone(r.joinTokens)
	return &c
}

// member combines a server from Raft's configuration with its registry record.
func (r *registry) member(server raft.Server) Member {
	n := r.nodes[string(server.ID)]
	m := Member{
		ID: string(server.ID), Address: string(server.Address), Role: roleOf(server.Suffrage),
		Wanted: n.wanted, Key: n.key, Joined: n.joined, Version: n.version, Level: n.level,
	}
	if m.Wanted == "" {
		m.Wanted = m.Role
	}
	return m
}

// server returns the server with the given ID, and reports whether it is in the configuration.
func (c *configuration) server(id string) (raft.Server, bool) {
	for _, s := range c.servers {
		if string(s.ID) == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

func (c *configuration) voters() (n int) {
	for _, s := range c.servers {
		if s.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}

// isRemoved reports whether the node is neither a member nor in the process of joining.
func (r *registry) isRemoved(id string) bool {
	n, known := r.nodes[id]
	_, member := r.configuration.server(id)
	return !member && (known && n.removed != 0 || !known && r.configuration.index != 0)
}

// RemovedNodes returns the sorted IDs of the nodes whose removal has been committed.
func (s *Store) RemovedNodes() (ids []string) {
	reg := s.control.Load().registry
	for id := range reg.nodes {
		if reg.isRemoved(id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// editRegistry returns a copy of the registry that this transaction may modify.
func (tx *applyTx) editRegistry() *registry {
	c := tx.editControl()
	if !tx.registryCloned {
		c.registry, tx.registryCloned = c.registry.clone(), true
	}
	return c.registry
}

// nodeIDs returns the sorted IDs of all nodes that have been admitted and not removed.
func (r *registry) nodeIDs() []string {
	var ids []string
	for id, n := range r.nodes {
		if n.removed == 0 {
			ids = append(ids, id)
		}
	}
	for _, s := range r.configuration.servers {
		if _, known := r.nodes[string(s.ID)]; !known {
			ids = append(ids, string(s.ID))
		}
	}
	slices.Sort(ids)
	return ids
}

// putNode stores the record of a node. Once the cluster has keys, putNode also assigns the node the
// number that identifies it in click IDs, unless it already has one.
func (tx *applyTx) putNode(id string, n nodeRecord) error {
	tx.editRegistry().nodes[id] = n
	if tx.control.secrets.set != nil && n.removed == 0 {
		if err := tx.ensureNodeNumber(id); err != nil {
			return err
		}
	}
	return tx.Put(bucketNodes.of(tx.Bolt), []byte(id), n.append(nil))
}

// applyConfiguration records a committed Raft configuration. Nodes that are no longer in it are
// marked as removed.
func (tx *applyTx) applyConfiguration(index uint64, servers []raft.Server) error {
	before := tx.control.registry.configuration
	next := configuration{index: index, servers: servers}
	for _, s := range before.servers {
		if _, stays := next.server(string(s.ID)); stays {
			continue
		}
		n := tx.control.registry.nodes[string(s.ID)]
		n.removed, n.address = index, string(s.Address)
		if err := tx.putNode(string(s.ID), n); err != nil {
			return err
		}
	}
	for _, s := range servers {
		n, known := tx.control.registry.nodes[string(s.ID)]
		if !known || n.address == string(s.Address) {
			continue
		}
		n.address = string(s.Address)
		if err := tx.putNode(string(s.ID), n); err != nil {
			return err
		}
	}
	tx.editRegistry().configuration = next
	return tx.Put(bucketMeta.of(tx.Bolt), []byte(keyConfiguration), next.append(nil))
}

func (c *configuration) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, c.index)
	dst = binary.AppendUvarint(dst, uint64(len(c.servers)))
	for _, s := range c.servers {
		dst = appendRole(dst, roleOf(s.Suffrage))
		dst = record.AppendString(record.AppendString(dst, string(s.ID)), string(s.Address))
	}
	return dst
}

func decodeConfiguration(b []byte) (c configuration, err error) {
	d := newDecoder(b)
	c.index = d.Uvarint("configuration index")
	for range d.Count("number of members") {
		s := raft.Server{Suffrage: raft.Nonvoter}
		if d.role("role") == Voter {
			s.Suffrage = raft.Voter
		}
		s.ID, s.Address = raft.ServerID(d.Name("node id")), raft.ServerAddress(d.String("address"))
		c.servers = append(c.servers, s)
	}
	return c, d.Done()
}

func (n *nodeRecord) append(dst []byte) []byte {
	dst = append(appendRole(dst, n.wanted), n.key[:]...)
	for _, v := range []uint64{n.joined, n.removed, n.level} {
		dst = binary.AppendUvarint(dst, v)
	}
	return record.AppendString(record.AppendString(record.AppendString(dst, n.version), n.address), n.token)
}

func decodeNode(b []byte) (n nodeRecord, err error) {
	d := newDecoder(b)
	n.wanted, n.key = d.role("wanted role"), d.Hash("key")
	n.joined = d.Uvarint("joined index")
	n.removed = d.Uvarint("removed index")
	n.level = d.Uvarint("level")
	n.version = d.String("version")
	n.address = d.String("address")
	n.token = d.String("join token id")
	return n, d.Done()
}

// roles lists the roles by their stored number, which must never change. Number 0 means no role.
var roles = [...]Role{"", Voter, Replica}

func appendRole(dst []byte, r Role) []byte {
	for i, known := range roles {
		if r == known {
			return append(dst, byte(i))
		}
	}
	panic(fmt.Sprintf("BUG: encode role %q", r))
}

func (d *decoder) role(what string) Role {
	b := d.Take(1, what)
	if b == nil || int(b[0]) >= len(roles) {
		d.Fail(what)
		return ""
	}
	return roles[b[0]]
}

// loadRegistry reads the registry from links.db.
func loadRegistry(tx *bbolt.Tx) (*registry, error) {
	r := newRegistry()
	meta := bucketMeta.of(tx)
	if err := loadSealed(meta.Get([]byte(keyConfiguration)), keyConfiguration, func(b []byte) (err error) {
		r.configuration, err = decodeConfiguration(b)
		return err
	}); err != nil {
		return nil, err
	}
	if err := loadSealed(meta.Get([]byte(keyTrust)), keyTrust, func(b []byte) (err error) {
		r.trust, r.trustRevision, err = decodeTrust(b)
		return err
	}); err != nil {
		return nil, err
	}
	if err := bucketNodes.of(tx).ForEach(func(k, v []byte) error {
		return loadSealed(v, string(k), func(b []byte) (err error) {
			r.nodes[string(k)], err = decodeNode(b)
			return err
		})
	}); err != nil {
		return nil, err
	}
	return r, bucketJoinTokens.of(tx).ForEach(func(k, v []byte) error {
		return loadSealed(v, string(k), func(b []byte) error {
			d := newDecoder(b)
			r.joinTokens[string(k)] = d.joinToken()
			return d.Done()
		})
	})
}

// loadSealed verifies the checksum of value and passes its body to read. It does nothing if value
// is nil.
func loadSealed(value []byte, key string, read func([]byte) error) error {
	if value == nil {
		return nil
	}
	body, err := record.Unseal([]byte(key), value)
	if err == nil {
		err = read(body)
	}
	if err != nil {
		return fmt.Errorf("read %q: %w", key, err)
	}
	return nil
}
