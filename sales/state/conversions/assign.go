package conversions

import (
	"cmp"
	"context"
	"encoding/binary"
	"time"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// The kinds of decisions that the history lists, each under the order number of its conversion.
const (
	CreditKind = "credit"
	ReviewKind = "review"
	SaleKind   = "sale" // a conversion was added or corrected by hand
)

// label returns the name of e in the history. It has nothing that an erasure would have to remove.
func (e *Entry) label() string { return cmp.Or(e.Order.Number, e.OrderNumber(), "without a number") }

// Assign is the command that credits a conversion to a partner by a person's decision, which no later lookup or
// event undoes. The conversion gets a new version with the same status and amount, so that sinks learn of it.
type Assign struct {
	ID      EntryID
	Partner string // empty to credit no partner
	By      string

	AfterOffset uint64 // see [Conversion]
	node        string // ID of the node whose outbox receives the version
}

// AssignConversion replicates c, and returns the index of the write. It must be called on the leader. It fails
// with [module.ErrNotFound], raftstore.ErrUpgrade or a common write error (see raftstore.Store.Put).
func (s *Conversions) AssignConversion(ctx context.Context, c Assign) (uint64, error) {
	c.node = s.log.NodeID()
	r, err := s.log.Propose(ctx, c)
	return r.Index, err
}

// AppendBody implements [module.Command].
func (c Assign) AppendBody(dst []byte) []byte {
	dst = record.AppendString(record.AppendString(append(dst, c.ID[:]...), c.Partner), c.By)
	return record.AppendString(binary.AppendUvarint(dst, c.AfterOffset), c.node)
}

// DecodeAssign decodes a command written by [Assign.AppendBody].
func DecodeAssign(d *record.Decoder) (c Assign, err error) {
	copy(c.ID[:], d.Take(len(c.ID), "entry id"))
	c.Partner = d.String("partner")
	c.By = d.String("author")
	c.AfterOffset = d.Uvarint("offset")
	c.node = ReadNodeID(d)
	return c, d.Done()
}

// Apply assigns the conversion. It refuses with [module.ErrNotFound].
func (c Assign) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t, err := BeginOrders(store, tx, c.node, c.AfterOffset)
	var e *Entry
	if t != nil {
		e, err = t.c.ledger.entry(c.ID)
	}
	if err != nil {
		return module.Result{}, err
	}
	if e == nil || e.Current().Withdrawn {
		return module.Result{Refusal: module.ErrNotFound}, nil
	}
	if err := t.Assign(e, c.Partner, c.By, at.Time); err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index}, t.Finish()
}

// Assign credits the stored entry old to a partner, and records that in the history. The partner who had it gets
// a negative line.
func (t *OrderTx) Assign(old *Entry, partner, by string, at time.Time) error {
	declined := old.Commission != nil && old.Commission.Decision == Declined
	if old.Assigned && old.Partner == partner && !declined {
		return nil
	}
	prev, _, e, err := t.edit(&Conversion{ClickID: old.ClickID, TxID: old.TxID})
	if err != nil {
		return err
	}
	if err := RecordCredit(t.c.Tx, e, old.Partner, partner); err != nil {
		return err
	}
	e.Assigned, e.Doubts = true, e.Doubts&orderDoubts
	if e.Partner == partner {
		if declined {
			e.Commission = &Commission{Terms: old.Commission.Terms}
		}
		return t.c.ledger.store(old, e, prev)
	}
	e.Partner, e.ByCoupon = partner, partner != "" && !IsCouponID(e.ClickID)

	// The version keeps its source, on which the handling of later reports depends.
	v := *e.Current()
	v.Seq++
	v.Time = at
	v.Author = by
	v.Estimated = false
	v.Import = 0
	v.RefundID = ""
	if v.Refund != "" && v.Status != Rejected {
		v.Refund = "0" // See [Entry.beforeRefunds].
	}
	c := Conversion{
		ClickID: e.ClickID, TxID: e.TxID, Status: v.Status, Payout: v.Payout, Currency: v.Currency, Reported: at, Domain: e.Domain, Slug: e.Slug,
	}
	return t.publishVersion(&Pending{Conversion: c, Former: old.Partner}, v, prev, old, e)
}

// RecordCredit adds the decision to move e from one partner to another to the history.
func RecordCredit(tx *module.Tx, e *Entry, from, to string) error {
	decision := map[string]string{"partner": to, "amount": string(e.Current().Payout) + " " + e.Current().Currency}
	if from != "" && from != to {
		decision["previous_partner"] = from
	}
	return tx.Record(CreditKind, e.label(), nil, decision)
}

// recordByHand adds the version that a person has entered to the history. prev is the version before it, or nil.
func (c *conversionTx) recordByHand(p *Pending, prev *storedVersion) error {
	stored, err := c.current(&p.Conversion)
	if stored == nil || err != nil {
		return err
	}
	e, err := c.ledger.entry(stored.entry)
	if e == nil || err != nil {
		return err
	}
	describe := func(v *Version) map[string]string {
		return map[string]string{"status": v.Status.String(), "amount": string(v.Payout) + " " + v.Currency, "partner": e.Partner}
	}
	var before any
	if prev != nil {
		before = describe(&prev.Version)
	}
	return c.Record(SaleKind, e.label(), before, describe(&stored.Version))
}
