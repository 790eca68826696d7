package raftstore

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
)

// formatVersion is the format version of links.db, snapshots and backups. It is incremented for
// every change that older programs cannot read.
//
// Version 3 can still be read. The first release used it only for about a second, until a new
// cluster had created its keys. In snapshots and backups of version 3, the last bucket is
// bucketJoinTokens.
const (
	formatVersion    = 4
	formatBeforeKeys = 3
)

// A bucket identifies a bucket in links.db. The numbers are stored in snapshots and must never
// change. In the comments below, "sealed" means prefixed with a checksum; see [record.Seal].
type bucket uint8

const (
	bucketMeta           bucket = 1  // "state", "settings", "staging", "configuration", "trust" and encrypted records
	bucketLinks          bucket = 2  // link key → sealed link
	bucketDomains        bucket = 3  // host → sealed revision and settings
	bucketTokens         bucket = 4  // token ID → sealed token
	bucketRequests       bucket = 5  // idempotency key → sealed request
	bucketRequestsByAge  bucket = 6  // request time (u64, big endian) · idempotency key → empty
	bucketStaged         bucket = 7  // the new contents of bucketLinks during a replacement
	bucketDirtyKeys      bucket = 8  // key of a link written during a replacement → empty
	bucketStagedCommands bucket = 9  // sequence (u64, big endian) → sealed command that runs when a replacement commits
	bucketNodes          bucket = 10 // node ID → sealed nodeRecord
	bucketJoinTokens     bucket = 11 // join token ID → sealed join token
	bucketSecrets        bucket = 12 // "set" → sealed keys; node number (u32, big endian) → sealed node ID
	bucketChanges        bucket = 20
	bucketVersions       bucket = 21

	// The other numbers belong to modules.

	lastFirstReleaseBucket bucket = 18
)

// ownBuckets returns the store's own buckets. Backups have the links, domains, tokens and settings in a
// form of their own. They omit what is specific to one cluster: idempotency records, a replacement in
// progress, members and join tokens.
func ownBuckets() []module.Bucket {
	restoreSecrets := func(tx *module.Tx, records []record.Sealed, at stamp) error {
		return tx.State.(*applyTx).restoreSecrets(records, at)
	}
	return []module.Bucket{
		{Number: uint8(bucketMeta), Name: "meta"},
		{Number: uint8(bucketLinks), Name: "links"},
		{Number: uint8(bucketDomains), Name: "domains"},
		{Number: uint8(bucketTokens), Name: "tokens"},
		{Number: uint8(bucketRequests), Name: "requests"},
		{Number: uint8(bucketRequestsByAge), Name: "requests_by_age"},
		{Number: uint8(bucketStaged), Name: "links2"},
		{Number: uint8(bucketDirtyKeys), Name: "touched"},
		{Number: uint8(bucketStagedCommands), Name: "commands"},
		{Number: uint8(bucketNodes), Name: "nodes"},
		{Number: uint8(bucketJoinTokens), Name: "join_tokens"},
		{Number: uint8(bucketSecrets), Name: "secrets", Level: levelTracking, Check: checkSecret, Restore: restoreSecrets},
		{Number: uint8(bucketChanges), Name: history.Bucket, Level: levelHistory, Check: history.Check},
		{Number: uint8(bucketVersions), Name: history.VersionsBucket, Level: levelHistory, Check: history.CheckVersion},
	}
}

// A bucketTable describes all buckets, of the store itself and of its modules.
type bucketTable struct {
	byNumber [256]module.Bucket // the name is empty if there is no such bucket
	all      []bucket           // in ascending order
}

// buckets returns the table of all buckets. It is built on first use, when all modules have registered.
var buckets func() *bucketTable

func init() { buckets = sync.OnceValue(newBucketTable) } // An initializer would refer to itself.

func newBucketTable() *bucketTable {
	list := ownBuckets()
	for _, m := range module.Registered() {
		list = append(list, m.Buckets...)
	}
	t, names := &bucketTable{}, map[string]bool{}
	for _, b := range list {
		if t.byNumber[b.Number].Name != "" || names[b.Name] {
			panic(fmt.Sprintf("BUG: the number or name of bucket %d (%s) is registered twice", b.Number, b.Name))
		}
		names[b.Name] = true
		t.all = append(t.all, bucket(b.Number))
		t.byNumber[b.Number] = b
	}
	slices.Sort(t.all)
	return t
}

// last returns the highest bucket number.
func (t *bucketTable) last() bucket { return t.all[len(t.all)-1] }

// info returns the description of b, which is zero if there is no such bucket.
func (b bucket) info() *module.Bucket { return &buckets().byNumber[b] }

// of returns the bucket in tx. For bucketLinks and bucketStaged, use state.bucket instead.
func (b bucket) of(tx *bbolt.Tx) *bbolt.Bucket { return tx.Bucket([]byte(b.info().Name)) }

const (
	keyState         = "state"
	keySettings      = "settings"
	keyStaging       = "staging"
	keyConfiguration = "configuration"
	keyTrust         = "trust"
	keyTaken         = "taken" // only in backups
)

// state is the state machine's bookkeeping record. It is written in every transaction.
type state struct {
	// format is the format version that the record was read in. Records are always written in
	// formatVersion.
	format     uint64
	applied    uint64 // index of the last applied entry
	term       uint64 // term of the last applied entry
	nextNumber uint64 // number for the next new link, starting at 1
	requests   uint64 // number of stored idempotency keys
	swaps      uint64 // number of committed replacements
	level      uint64 // highest level of any applied command; see CommandLevel
}

// physicalBucket returns the bucket that currently holds the contents of b. bbolt cannot rename
// buckets, so bucketLinks and bucketStaged exchange roles each time a replacement is committed.
func (s *state) physicalBucket(b bucket) bucket {
	switch {
	case s.swaps%2 == 1 && b == bucketLinks:
		return bucketStaged
	case s.swaps%2 == 1 && b == bucketStaged:
		return bucketLinks
	}
	return b
}

func (s *state) bucket(tx *bbolt.Tx, b bucket) *bbolt.Bucket { return s.physicalBucket(b).of(tx) }

func (s *state) append(dst []byte) []byte {
	for _, v := range []uint64{formatVersion, s.applied, s.term, s.nextNumber, s.requests, s.swaps, s.level} {
		dst = binary.AppendUvarint(dst, v)
	}
	return dst
}

// decodeState decodes a state record. It checks the format version first, because a later version
// may have changed the other fields.
func decodeState(b []byte) (s state, err error) {
	d := newDecoder(b)
	s.format = d.Uvarint("format version")
	if err := checkFormat(s.format); d.Err() == nil && err != nil {
		return s, err
	}
	s.applied, s.term = d.Uvarint("applied index"), d.Uvarint("term")
	s.nextNumber, s.requests = d.Uvarint("next link number"), d.Uvarint("number of requests")
	s.swaps, s.level = d.Uvarint("number of replacements"), d.Uvarint("command level")
	if err := d.Done(); err != nil {
		return s, err
	}
	return s, checkLevel(s.level)
}

func checkFormat(v uint64) error {
	switch {
	case v > formatVersion:
		return fmt.Errorf("%w: version %d, this program reads up to version %d", ErrNewerFormat, v, formatVersion)
	case v < formatBeforeKeys:
		return fmt.Errorf("%w: format version %d, which no release wrote", ErrCorrupt, v)
	}
	return nil
}

func readState(tx *bbolt.Tx) (state, error) {
	b := bucketMeta.of(tx)
	if b == nil {
		return state{}, fmt.Errorf("%w: no meta bucket", ErrCorrupt)
	}
	body, err := record.Unseal([]byte(keyState), b.Get([]byte(keyState)))
	if err != nil {
		return state{}, err
	}
	return decodeState(body)
}

func writeState(tx *bbolt.Tx, s *state) error {
	key := []byte(keyState)
	return bucketMeta.of(tx).Put(key, record.Seal(nil, key, s.append(nil)))
}

// initLinks creates the buckets and the state record of a new links.db.
func initLinks(tx *bbolt.Tx) error {
	if err := makeBuckets(tx); err != nil {
		return err
	}
	return writeState(tx, &state{nextNumber: 1})
}

// makeBuckets creates any missing buckets.
func makeBuckets(tx *bbolt.Tx) error {
	for _, b := range buckets().all {
		if _, err := tx.CreateBucketIfNotExists([]byte(b.info().Name)); err != nil {
			return err
		}
	}
	return nil
}
