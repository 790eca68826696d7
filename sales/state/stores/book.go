package stores

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
)

const (
	// MaxUpdates is the number of updates in one command. It must never change.
	MaxUpdates = 512
	// maxCommandSize limits the size of a command in bytes. Larger entries would delay Raft heartbeats.
	maxCommandSize = 192 << 10
)

// An Outcome describes what an [Update] did to its order.
type Outcome uint8

// The values of Outcome are sent between nodes, and must not change. If an update names no order but
// affects several, the lowest outcome is reported.
const (
	Booked       Outcome = iota + 1 // the order's conversion has a new version
	Unchanged                       // the conversion already reflects the update
	Overridden                      // a person has corrected the conversion, and the correction stays
	TooOld                          // the order was placed too long ago
	Uncredited                      // the order has no click or coupon so far
	Incomplete                      // the order's amount is not known so far, or it awaits its payment
	UnknownStore                    // the store has been deleted
)

// A Result describes an order after an [Update].
type Result struct {
	Outcome       Outcome
	Order, Number string
	// Version is the computed state of the order. It is zero if the amount is not known.
	conversions.Version
	ClickID, Coupon, Partner string
	Renewal                  bool
	Refunded                 bool // the conversion's current version is the result of a partial refund
	InReview                 bool // see [conversions.Entry.InReview]; always false before [module.LevelCredit]
}

func (r *Result) append(dst []byte) []byte {
	dst = appendTexts(append(dst, byte(r.Outcome), byte(r.Status)), r.Order, r.Number, string(r.Payout), r.Currency, r.ClickID, r.Coupon, r.Partner)
	flags := record.AppendBool(record.AppendBool(dst, r.Renewal), r.Refunded)
	if r.InReview {
		flags[len(flags)-1] |= resultInReview
	}
	return flags
}

// resultInReview is a flag in the last byte of an encoded [Result].
const resultInReview = 2

func readResult(d *record.Decoder) (r Result) {
	r.Outcome, r.Status = Outcome(readByte(d, "outcome")), conversions.Status(readByte(d, "status"))
	r.Order = d.String("order")
	r.Number = d.String("order number")
	r.Payout = money.Amount(d.String("revenue"))
	r.Currency = d.String("currency")
	r.ClickID = d.String("click id")
	r.Coupon = d.String("coupon")
	r.Partner = d.String("partner")
	r.Renewal = d.Bool("renewal")
	flags := readByte(d, "refund")
	r.Refunded, r.InReview = flags&1 != 0, flags&resultInReview != 0
	return r
}

// BookOrders replicates the updates and returns the result of each. It can be called on any node, and
// does not wait until this node has applied them. afterOffset is as in [conversions.Conversion].
//
// BookOrders returns an error if an update is invalid. It can also fail with
// [conversions.ErrNoLedger] or a common write error (see raftstore.Store.Put). Some updates may have
// been applied then, but it is always safe to repeat them.
func (r *Registry) BookOrders(ctx context.Context, updates []Update, afterOffset uint64) (results []Result, err error) {
	if r.log.LevelInUse() < module.LevelAccounts {
		updates = slices.Clone(updates)
		detailed := r.log.Supports(module.LevelCredit)
		for i := range updates {
			updates[i] = updates[i].withoutExtension()
			if !detailed {
				updates[i] = updates[i].withoutDetails()
			}
		}
	}
	var scratch []byte
	for len(updates) > 0 {
		n := 0
		for size := 0; n < min(len(updates), MaxUpdates) && size < maxCommandSize; n++ {
			if err := updates[n].Check(); err != nil {
				return nil, fmt.Errorf("book an order: %w", err)
			}
			scratch = updates[n].appendDetails(updates[n].append(scratch[:0]))
			size += len(scratch)
		}
		reply, _, err := r.log.Replicate(ctx, Book{by: r.log.NodeID(), afterOffset: afterOffset, updates: updates[:n]})
		if err != nil {
			return nil, err
		}
		d := record.Decode(reply)
		for range n {
			results = append(results, readResult(&d))
		}
		if err := d.Done(); err != nil {
			return nil, fmt.Errorf("read the results of orders: %w", err)
		}
		updates = updates[n:]
	}
	return results, nil
}

// Book is the command that merges a batch of updates and books the orders that they change.
type Book struct {
	by          string // ID of the node whose outbox receives the new versions
	afterOffset uint64
	updates     []Update
}

// Proposer implements [module.MemberCommand].
func (c Book) Proposer() string { return c.by }

// AppendBody implements [module.Command].
func (c Book) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.AppendUvarint(record.AppendString(dst, c.by), c.afterOffset), uint64(len(c.updates)))
	for i := range c.updates {
		dst = c.updates[i].append(dst)
	}
	if c.Level() >= module.LevelCredit {
		for i := range c.updates {
			dst = c.updates[i].appendDetails(dst)
		}
	}
	return dst
}

// Level implements the optional method of [module.Command].
func (c Book) Level() uint64 {
	need := uint64(module.LevelLedger)
	for i := range c.updates {
		need = max(need, c.updates[i].level())
	}
	return need
}

// DecodeBook decodes and validates a command written by [Book.AppendBody].
func DecodeBook(d *record.Decoder) (Book, error) {
	c := Book{by: conversions.ReadNodeID(d), afterOffset: d.Uvarint("offset")}
	n := d.Count("number of events")
	if n > MaxUpdates {
		d.Fail("number of events")
	}
	c.updates = slices.Grow(c.updates, min(n, MaxUpdates))
	for ; n > 0 && d.Err() == nil; n-- {
		c.updates = append(c.updates, readUpdate(d))
	}
	detailed := len(d.Rest()) > 0
	for i := 0; i < len(c.updates) && d.Err() == nil; i++ {
		if detailed {
			c.updates[i].readDetails(d)
		}
		if d.Err() == nil && c.updates[i].Check() != nil {
			d.Fail("event of a store")
		}
	}
	return c, d.Done()
}

// Apply prunes expired records, applies the updates, and replies with one encoded [Result] for each.
// It refuses with [conversions.ErrNoLedger] if there is no ledger.
func (c Book) Apply(r *Registry, tx *module.Tx, at module.Stamp) (module.Result, error) {
	m, err := r.beginMerge(tx, at, c.by, c.afterOffset)
	if err != nil {
		return module.Result{}, err
	}
	if m == nil {
		return module.Result{Refusal: conversions.ErrNoLedger}, nil
	}
	if err := m.prune(at.RetentionTime()); err != nil {
		return module.Result{}, err
	}
	var reply []byte
	for i := range c.updates {
		result, err := m.apply(&c.updates[i])
		if err != nil {
			return module.Result{}, err
		}
		reply = result.append(reply)
	}
	return module.Result{Index: at.Index, Reply: reply}, m.ledger.Finish()
}
