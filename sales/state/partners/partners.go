// Package partners replicates the partners that are credited with conversions or notified of them,
// and their queues of outgoing postbacks.
//
// Each version of a conversion passes through three replicated steps:
//
//  1. Queueing. If any partner exists, the command that stores the version also queues it for
//     routing.
//  2. Routing. The leader looks up the version's click, and creates a postback for each matching
//     partner. If the node that served the click stays unavailable, the version is deferred for the
//     partners that filter by click parameters.
//  3. Delivery. The leader calls the partner, and records that the postback was sent or abandoned.
//
// A new leader therefore continues where its predecessor stopped, and repeats only the calls whose
// outcomes were not recorded. A postback has the same increasing number as its version. The queues
// are kept only on disk; the partners are also cached in memory.
//
// Routing queues at most [MaxWaiting] postbacks per partner, and defers at most MaxWaiting
// versions. Any excess is dropped and counted as refused. Of the postbacks abandoned during
// delivery, the latest [MaxRefused] per partner are stored and can be resent.
package partners

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/collection"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
)

// Names of the buckets in links.db.
const (
	Bucket           = "partners"   // partner name → revision and settings
	DeliveriesBucket = "deliveries" // queues and counts; see the key prefixes in records.go
)

// Limits on postbacks. They affect how commands are applied, so they must never change.
const (
	MaxWaiting  = 100_000
	MaxRefused  = 1000
	MaxResponse = 300 // in bytes
	maxOrigin   = 4 << 10
	maxItems    = 1000 // per command
)

// An Entry is a stored partner.
type Entry = collection.Entry[Partner]

// HistoryKind identifies partners in the history.
const HistoryKind = "partner"

// A deleted partner that an undo restores lacks its pending postbacks and its private fields.
var partnerType = &collection.Type[Partner]{
	Noun: HistoryKind, Plural: "partners", Max: MaxPartners,
	Bucket:      module.Bucket{Number: 22, Name: Bucket, Level: module.LevelHistory},
	Validate:    func(name string, p *Partner) error { return cmp.Or(CheckName(name), p.Validate()) },
	CheckStored: (*Partner).validateCommission, RecordUnchanged: true, Private: privateFields,
}

// Partners gives a node access to the cluster's partners and postbacks. It is safe for concurrent
// use.
type Partners struct {
	log     module.Log
	all     *collection.Collection[Partner]
	summary atomic.Pointer[summary]

	// changedIn is the transaction, if any, that has changed partners but is not reflected in all
	// yet. Only the state machine uses it.
	changedIn *module.Tx
	watch     *linkWatch // cached for one transaction; only the state machine uses it

	mu sync.Mutex
	// postbacksChanged is closed on the next change. It is nil if no one is waiting.
	postbacksChanged chan struct{}
}

// New returns an empty Partners that replicates through log.
func New(log module.Log) *Partners {
	p := &Partners{log: log}
	p.all = partnerType.New(log, p.summarize)
	return p
}

// Partners returns all partners, indexed by name. The caller must not modify the map.
func (p *Partners) Partners() map[string]Entry { return p.all.All() }

// PutPartner creates or replaces a partner; see [collection.Collection.Put].
func (p *Partners) PutPartner(ctx context.Context, name string, v Partner, pre module.Precondition) (created bool, index uint64, err error) {
	// An upgraded node may have postponed the level from which the timeline is written.
	if err := p.log.UseLevel(ctx, module.LevelCredit); err != nil {
		return false, 0, err
	}
	return p.all.Put(ctx, name, v, pre)
}

// DeletePartner deletes a partner and its pending postbacks; see [collection.Collection.Delete].
func (p *Partners) DeletePartner(ctx context.Context, name string, pre module.Precondition) (index uint64, err error) {
	return p.all.Delete(ctx, name, pre)
}

// summarize updates what is derived from the partners.
func (p *Partners) summarize(entries map[string]Entry) {
	names := map[string]struct{}{}
	for _, e := range entries {
		for name := range e.Value.Params {
			names[name] = struct{}{}
		}
	}
	p.summary.Store(&summary{
		ranked: Ranked(entries), paramNames: slices.Sorted(maps.Keys(names)), anyURL: anyURL(entries),
		addresses: sync.OnceValue(func() *addressIndex { return newAddressIndex(entries) }),
	})
	p.notify()
}

func anyURL(entries map[string]Entry) bool {
	for _, e := range entries {
		if e.Value.URL != "" {
			return true
		}
	}
	return false
}

// PartnerParameters returns the sorted names of the click parameters that any partner filters by.
// The caller must not modify the slice.
func (p *Partners) PartnerParameters() []string { return p.summary.Load().paramNames }

// PostbacksChanged returns a channel that is closed when the partners or their queues next change.
func (p *Partners) PostbacksChanged() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.postbacksChanged == nil {
		p.postbacksChanged = make(chan struct{})
	}
	return p.postbacksChanged
}

func (p *Partners) notify() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.postbacksChanged != nil {
		close(p.postbacksChanged)
		p.postbacksChanged = nil
	}
}

// An Unrouted is a version of a conversion for which the leader has yet to choose the partners to
// notify.
type Unrouted struct {
	conversions.Pending
	// Deferred is true if the version was already routed once, and is waiting for the details of
	// its click.
	Deferred bool
}

// UnroutedConversions returns up to limit queued conversions whose numbers are greater than after,
// in ascending order. If deferred is true, it reads the deferred queue instead of the queue of new
// conversions.
func (p *Partners) UnroutedConversions(deferred bool, after uint64, limit int) (list []Unrouted, err error) {
	prefix := unroutedPrefix(deferred)
	err = p.scan(prefix, after, limit, func(key, body []byte) error {
		v, err := decodeUnrouted(key, body)
		list = append(list, v)
		return err
	})
	return list, err
}

// A Postback is a version of a conversion that is to be sent to one partner.
type Postback struct {
	conversions.Pending
	Origin []byte    // encoded details of the click; nil if unknown or erased
	Since  time.Time // when the postback was queued
}

// WaitingPostbacks returns up to limit of the partner's queued postbacks with numbers greater than
// after, in ascending order.
func (p *Partners) WaitingPostbacks(partner string, after uint64, limit int) (list []Postback, err error) {
	err = p.scan(partnerPrefix(keyWaiting, partner), after, limit, func(key, body []byte) error {
		v, err := decodePostback(key, body)
		list = append(list, v)
		return err
	})
	return list, err
}

// A Refusal is a postback whose delivery was abandoned.
type Refusal struct {
	Postback
	At       time.Time
	Response string // the partner's last response, or the error that prevented a response
}

// RefusedPostbacks returns the partner's abandoned postbacks that are still stored, in order of
// Number.
func (p *Partners) RefusedPostbacks(partner string) (list []Refusal, err error) {
	err = p.scan(partnerPrefix(keyRefused, partner), 0, MaxRefused, func(key, body []byte) error {
		v, err := decodeRefusal(key, body)
		list = append(list, v)
		return err
	})
	return list, err
}

// scan calls fn for up to limit records that have the given prefix and a number greater than after.
func (p *Partners) scan(prefix []byte, after uint64, limit int, fn func(key, body []byte) error) error {
	return p.log.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket([]byte(DeliveriesBucket)).Cursor()
		for k, v := c.Seek(numberKey(prefix, after+1)); limit > 0 && bytes.HasPrefix(k, prefix); k, v = c.Next() {
			body, err := record.Unseal(k, v)
			if err == nil {
				err = fn(k, body)
			}
			if err != nil {
				return err
			}
			limit--
		}
		return nil
	})
}

// Counts holds the delivery statistics of one partner.
type Counts struct {
	Waiting uint64
	Sent    uint64
	Refused uint64 // postbacks that were abandoned or dropped
	Kept    uint64 // abandoned postbacks that are stored and can be resent

	RefusedAt time.Time // time of the latest refusal
	Problem   string    // why deliveries are currently failing; empty if they are not
	Since     time.Time // when Problem began or was cleared
}

// PostbackCounts returns the counts for each partner that has had a postback, indexed by name. The
// entry for "" counts conversion versions instead of postbacks. Its Waiting field is the number of
// deferred versions, and its Refused field is the number of versions that may have missed a
// partner.
func (p *Partners) PostbackCounts() (map[string]Counts, error) {
	all := map[string]Counts{}
	err := p.log.View(func(tx *bbolt.Tx) error {
		prefix, c := []byte{keyCounts}, tx.Bucket([]byte(DeliveriesBucket)).Cursor()
		for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			body, err := record.Unseal(k, v)
			if err != nil {
				return err
			}
			if all[string(k[1:])], err = decodeCounts(body); err != nil {
				return err
			}
		}
		return nil
	})
	return all, err
}

// RouteConversions replicates routing decisions, in as many commands as necessary. It must be
// called on the leader. It fails with a common write error (see raftstore.Store.Put).
func (p *Partners) RouteConversions(ctx context.Context, list []Routing) error {
	for len(list) > 0 {
		n, size := 0, 0
		for n < min(len(list), maxItems) && size < maxCommandSize {
			size += len(list[n].Origin) + 64*len(list[n].To) + 16
			n++
		}
		if _, err := p.log.Propose(ctx, Route{items: list[:n]}); err != nil {
			return err
		}
		list = list[n:]
	}
	return nil
}

// maxCommandSize is the approximate maximum size of a Route command, in bytes. Larger entries would
// delay Raft heartbeats.
const maxCommandSize = 192 << 10

// RecordPostbackOutcomes replicates the outcomes of postbacks, and sets [Counts.Problem] for each
// partner in problems. It must be called on the leader.
func (p *Partners) RecordPostbackOutcomes(ctx context.Context, list []Outcome, problems map[string]string) error {
	for len(list) > 0 || len(problems) > 0 {
		n := min(len(list), maxItems/4)
		if _, err := p.log.Propose(ctx, RecordOutcomes{items: list[:n], problems: problems}); err != nil {
			return err
		}
		list, problems = list[n:], nil
	}
	return nil
}

// ResendPostbacks queues the partner's abandoned postbacks for delivery again (see [Resend]), and
// returns the index of the write. It must be called on the leader.
func (p *Partners) ResendPostbacks(ctx context.Context, partner string) (uint64, error) {
	r, err := p.log.Propose(ctx, Resend{partner: partner})
	return r.Index, err
}
