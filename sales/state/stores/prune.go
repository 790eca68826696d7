package stores

import (
	"bytes"
	"context"
	"time"

	"go.etcd.io/bbolt"
)

const day = 24 * time.Hour

// These limits affect how commands are applied, so they must never change.
const (
	// minRetention is how long every record is kept. It covers the time for which stores retry an
	// event or let a person resend it.
	minRetention = 30 * day
	// MaxOrderAge is how long after it was placed an order can be booked or changed. The ledger keeps
	// a conversion for longer, so an order is never booked twice. The record of an order is kept for
	// this time, so that a person can still credit it. Before [module.LevelCredit], it needed a credit.
	MaxOrderAge = 400 * day
	// A subscription is kept for creditedRetention after its latest order, which is enough for
	// renewals every two years. Without a credit, it is kept for uncreditedRetention.
	creditedRetention   = 800 * day
	uncreditedRetention = 100 * day

	// maxPrune is the number of records that one command examines. An update creates at most three
	// records, and each is examined about twice, so pruning keeps up.
	maxPrune = 8 * MaxUpdates
)

// expiryLen is the length of the part of an expiry key that precedes the key of the record.
const expiryLen = 1 + 8

// dueKey returns the first expiry key whose time is before now, or nil.
func dueKey(b *bbolt.Bucket, now time.Time) []byte {
	key, _ := b.Cursor().Seek([]byte{keyExpiry}) // No other kind of key sorts after these.
	if key == nil || bytes.Compare(key, expiryKey(now, nil)) >= 0 {
		return nil
	}
	return bytes.Clone(key)
}

// prune examines up to maxPrune records that are due. It deletes each record, or schedules it again
// if it is still needed. That way, changing a record never has to move its expiry key.
func (t *recordTx) prune(now time.Time) error {
	for range maxPrune {
		due := dueKey(t.bucket, now)
		if due == nil {
			return nil
		}
		key := due[expiryLen:]
		until, err := t.neededUntil(key)
		if err == nil {
			err = t.bucket.Delete(due)
		}
		switch {
		case err != nil:
		case until.After(now):
			err = t.tx.Put(t.bucket, expiryKey(until.Add(time.Second), key), nil)
		case key[0] == keySubscription:
			err = t.deleteSubscription(key)
		default:
			err = t.bucket.Delete(key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// neededUntil returns the time until which the record with the given key must be kept.
func (t *recordTx) neededUntil(key []byte) (until time.Time, err error) {
	switch key[0] {
	case keyOrder:
		var o order
		_, err = t.get(key, &o)
		if !o.credit().IsZero() || o.clickID != "" || o.snapshot.Stage != 0 {
			until = o.placed.Add(MaxOrderAge)
		}
	case keySubscription:
		var s subscription
		_, err = t.get(key, &s)
		if s.credit.IsZero() {
			return s.lastOrder.Add(uncreditedRetention), err
		}
		until = s.lastOrder.Add(creditedRetention)
	case keyPayment:
		var p payment
		_, err = t.get(key, &p)
		store, _, _ := bytes.Cut(key[1:], []byte{0})
		for i := 0; i < len(p.orders) && err == nil; i++ {
			var needed time.Time
			needed, err = t.neededUntil(recordKey(keyOrder, string(store), p.orders[i]))
			until = later(until, needed)
		}
	}
	return until, err
}

func (t *recordTx) deleteSubscription(key []byte) error {
	var s subscription
	if _, err := t.get(key, &s); err != nil {
		return err
	}
	if err := t.bucket.Delete(clickKey(s.clickID, key)); err != nil {
		return err
	}
	return t.bucket.Delete(key)
}

// PruneOrders deletes the records that have expired. Booking orders does that too, so PruneOrders
// matters only for stores that have stopped sending events. It does nothing unless this node is the
// leader. It fails with a common write error (see raftstore.Store.Put).
func (r *Registry) PruneOrders(ctx context.Context) error {
	for previous := []byte(nil); r.log.IsLeader(); {
		var due []byte
		if err := r.log.View(func(tx *bbolt.Tx) error {
			due = dueKey(tx.Bucket([]byte(OrdersBucket)), r.log.RetentionTime())
			return nil
		}); err != nil || due == nil || bytes.Equal(due, previous) { // The command's retention time may differ.
			return err
		}
		if _, err := r.log.Propose(ctx, Book{by: r.log.NodeID()}); err != nil {
			return err
		}
		previous = due
	}
	return nil
}

// earlier returns the earlier of two times. It ignores a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
