package raftstore

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/secret"
)

// Limits on the size of a key set. Larger sets are never created, and are rejected when decoding.
const (
	maxClickKeys = 64
	maxDayKeys   = 16
)

// keySecrets is the key of the key set in bucketSecrets. The other records in that bucket are node
// numbers, which have 4-byte keys.
const keySecrets = "set"

// secrets holds the cluster's keys and the numbers of its nodes. It is immutable once published.
type secrets struct {
	set      *secret.Set // nil until the first keys are created
	revision uint64      // Raft index of the last write
	numbers  map[string]uint32
	names    map[uint32]string
	last     uint32 // highest node number assigned
}

func newSecrets() *secrets {
	return &secrets{numbers: map[string]uint32{}, names: map[uint32]string{}}
}

func (s *secrets) clone() *secrets {
	c := newSecrets()
	c.set = s.set
	c.revision = s.revision
	c.last = s.last
	for number, id := range s.names {
		c.add(number, id)
	}
	return c
}

// add records that number belongs to the node with the given ID. If a node has several numbers, the
// highest is its current one.
func (s *secrets) add(number uint32, id string) {
	s.names[number] = id
	s.numbers[id] = max(s.numbers[id], number)
	s.last = max(s.last, number)
}

// setSecrets replaces the cluster's keys. The first such command also assigns numbers to the
// existing nodes; later nodes get theirs when they are admitted.
type setSecrets struct {
	pre    Precondition
	leader string // ID of the proposing node
	set    secret.Set
}

func (c setSecrets) AppendBody(dst []byte) []byte {
	return appendSecretSet(record.AppendString(c.pre.Append(dst), c.leader), &c.set)
}

func decodeSetSecrets(d *decoder) (setSecrets, error) {
	c := setSecrets{pre: d.precondition(), leader: d.Name("node id")}
	c.set = d.secretSet()
	return c, d.Done()
}

func (c setSecrets) apply(tx *applyTx, at stamp) (result, error) {
	if !c.pre.Holds(tx.control.secrets.revision) {
		return result{rejection: ErrConflict}, nil
	}
	if err := tx.putSecretSet(&c.set, at.Index); err != nil {
		return result{}, err
	}
	if err := tx.ensureNodeNumber(c.leader); err != nil {
		return result{}, err
	}
	return result{index: at.Index}, tx.ensureNodeNumbers()
}

// editSecrets returns a copy of the secrets that this transaction may modify.
func (tx *applyTx) editSecrets() *secrets {
	ctl := tx.editControl()
	if !tx.secretsCloned {
		ctl.secrets, tx.secretsCloned = ctl.secrets.clone(), true
	}
	return ctl.secrets
}

func (tx *applyTx) putSecretSet(set *secret.Set, revision uint64) error {
	s := tx.editSecrets()
	s.set, s.revision = set, revision
	body := appendSecretSet(binary.AppendUvarint(nil, revision), set)
	return tx.Put(bucketSecrets.of(tx.Bolt), []byte(keySecrets), body)
}

// ensureNodeNumbers assigns a number to each node that has none, in the order of their IDs.
func (tx *applyTx) ensureNodeNumbers() error {
	for _, id := range tx.control.registry.nodeIDs() {
		if err := tx.ensureNodeNumber(id); err != nil {
			return err
		}
	}
	return nil
}

// ensureNodeNumber assigns a number to the node if it has none.
func (tx *applyTx) ensureNodeNumber(id string) error {
	if _, has := tx.control.secrets.numbers[id]; has {
		return nil
	}
	return tx.assignNodeNumber(id)
}

// assignNodeNumber assigns the node a number that has never been used.
func (tx *applyTx) assignNodeNumber(id string) error {
	s := tx.editSecrets()
	number := s.last + 1
	s.add(number, id)
	return tx.Put(bucketSecrets.of(tx.Bolt), nodeNumberKey(number), []byte(id))
}

func nodeNumberKey(number uint32) []byte { return binary.BigEndian.AppendUint32(nil, number) }

func appendSecretSet(dst []byte, s *secret.Set) []byte {
	dst = append(dst, s.Split[:]...)
	dst = binary.AppendUvarint(dst, uint64(len(s.Clicks)))
	for i := range s.Clicks {
		k := &s.Clicks[i]
		dst = record.AppendTime(append(append(dst, k.ID), k.Key[:]...), k.Created)
	}
	dst = binary.AppendUvarint(dst, uint64(len(s.Days)))
	for i := range s.Days {
		dst = append(binary.AppendVarint(dst, int64(s.Days[i].Day)), s.Days[i].Key[:]...)
	}
	return dst
}

// secretSet decodes a key set. The set must have at least one click key, and no duplicate keys.
func (d *decoder) secretSet() (s secret.Set) {
	s.Split = d.secretKey("split key")
	n := d.Count("number of click keys")
	if n == 0 || n > maxClickKeys {
		d.Fail("number of click keys")
	}
	for range n {
		id := d.Take(1, "id of a click key")
		if id == nil {
			return s
		}
		if _, twice := s.Click(id[0]); twice {
			d.Fail("id of a click key")
		}
		s.Clicks = append(s.Clicks, secret.ClickKey{ID: id[0], Key: d.secretKey("click key"), Created: d.Time("time of a click key")})
	}
	if n = d.Count("number of day keys"); n > maxDayKeys {
		d.Fail("number of day keys")
	}
	for range n {
		day := d.Varint("day")
		if day != int64(int32(day)) || len(s.Days) > 0 && int64(s.Days[len(s.Days)-1].Day) >= day {
			d.Fail("day")
		}
		s.Days = append(s.Days, secret.DayKey{Day: int32(day), Key: d.secretKey("day key")})
		if d.Err() != nil {
			return s
		}
	}
	return s
}

func (d *decoder) secretKey(what string) (k secret.Key) {
	copy(k[:], d.Take(len(k), what))
	return k
}

// loadSecrets reads the keys and node numbers from links.db.
func loadSecrets(tx *bbolt.Tx) (*secrets, error) {
	s := newSecrets()
	return s, bucketSecrets.of(tx).ForEach(func(k, v []byte) error {
		body, err := record.Unseal(k, v)
		if err != nil {
			return err
		}
		return s.decodeRecord(k, body)
	})
}

// checkSecret returns an error if a record of bucketSecrets cannot be decoded.
func checkSecret(key, body []byte) error { return newSecrets().decodeRecord(key, body) }

// decodeRecord decodes a record of bucketSecrets into s.
func (s *secrets) decodeRecord(key, body []byte) error {
	d := newDecoder(body)
	switch {
	case string(key) == keySecrets:
		revision := d.Uvarint("revision")
		set := d.secretSet()
		s.set, s.revision = &set, revision
		return d.Done()
	case len(key) == 4 && len(body) > 0 && len(body) <= record.MaxName:
		s.add(binary.BigEndian.Uint32(key), string(body))
		return nil
	}
	return fmt.Errorf("%w: unknown record %q among the secrets", ErrCorrupt, key)
}

// Secrets returns the cluster's keys, or nil if the leader has not created them yet. It takes no
// lock. The result is shared and must not be modified.
func (s *Store) Secrets() *secret.Set { return s.control.Load().secrets.set }

// OnSecrets makes the store call fn as soon as [Store.Secrets] has a new result, before the write that caused it
// returns. fn must not block.
func (s *Store) OnSecrets(fn func()) { s.onSecrets.Store(&fn) }

// publishControl makes c the control data that readers see.
func (s *Store) publishControl(c *controlData) {
	old := s.control.Swap(c)
	if fn := s.onSecrets.Load(); fn != nil && old.secrets.set != c.secrets.set {
		(*fn)()
	}
}

// NodeNumber returns the number that identifies a node in click IDs, and reports whether the node
// has one yet. Numbers are never reused, so a node gets a new one when a backup is restored.
func (s *Store) NodeNumber(id string) (uint32, bool) {
	n, ok := s.control.Load().secrets.numbers[id]
	return n, ok
}

// NodeByNumber returns the ID of the node that has or had the given number.
func (s *Store) NodeByNumber(number uint32) (id string, ok bool) {
	id, ok = s.control.Load().secrets.names[number]
	return id, ok
}
