package stores

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
)

// A KnownOrder is an order that a store has reported, with or without a credit.
type KnownOrder struct {
	Store, ID, Number string
	// ClickID and TxID identify the order's conversion. They are empty if it has none.
	ClickID, TxID string
}

// FindOrders returns the orders that have the given ID or number, with or without a leading "#". If store is not
// empty, it searches only that store. It reads all orders, so it is meant for a person's requests.
func (r *Registry) FindOrders(store, number string) (found []KnownOrder, err error) {
	bare, prefix := strings.TrimPrefix(number, "#"), []byte{keyOrder}
	if store != "" {
		prefix = recordKey(keyOrder, store, "")
	}
	if bare == "" {
		return nil, nil
	}
	err = r.log.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket([]byte(OrdersBucket)).Cursor()
		for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
			name, id, _ := bytes.Cut(k[1:], []byte{0})
			if string(id) != bare && !bytes.Contains(v, []byte(bare)) {
				continue
			}
			var o order
			body, err := record.Unseal(k, v)
			if err = cmp.Or(err, decodeValue(k, body, &o)); err != nil {
				return err
			}
			_, connected := r.Stores()[string(name)]
			if connected && o.snapshot.Status != 0 && !o.isInstallment() && (string(id) == bare || strings.TrimPrefix(o.snapshot.Number, "#") == bare) {
				found = append(found, KnownOrder{Store: string(name), ID: string(id), Number: o.snapshot.Number, ClickID: o.clickID, TxID: o.txID})
			}
		}
		return nil
	})
	return found, err
}

// Assign is the command that credits an order to a partner by a person's decision. The order keeps following its
// store's events, but none of them changes its partner.
type Assign struct {
	Store, Order string
	Partner      string // empty to credit no partner
	By           string
	// Link, if not nil, becomes the link of an order that has no conversion yet. Only its number, domain, slug and
	// tags are used.
	Link *link.Link

	AfterOffset uint64 // see [conversions.Conversion]
	node        string // ID of the node whose outbox receives the version
}

// AssignOrder replicates c. It must be called on the leader. The outcome is [Incomplete] or [TooOld] if the order
// can't be booked. Otherwise the order has a conversion, which [Registry.FindOrders] identifies. AssignOrder fails
// with [module.ErrNotFound], raftstore.ErrUpgrade or a common write error (see raftstore.Store.Put).
func (r *Registry) AssignOrder(ctx context.Context, c Assign) (result Result, index uint64, err error) {
	c.node = r.log.NodeID()
	applied, err := r.log.Propose(ctx, c)
	if err != nil {
		return result, 0, err
	}
	d := record.Decode(applied.Reply)
	result = readResult(&d)
	return result, applied.Index, d.Done()
}

// AppendBody implements [module.Command].
func (c Assign) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(appendTexts(dst, c.Store, c.Order, c.Partner, c.By, c.node), c.AfterOffset)
	if c.Link == nil {
		return dst
	}
	return appendList(appendTexts(binary.AppendUvarint(dst, c.Link.Number), c.Link.Domain, c.Link.Slug), c.Link.Tags)
}

// DecodeAssign decodes a command written by [Assign.AppendBody].
func DecodeAssign(d *record.Decoder) (Assign, error) {
	c := Assign{
		Store: d.Name("store"), Order: d.Name("order"), Partner: d.String("partner"), By: d.String("author"),
		node: conversions.ReadNodeID(d), AfterOffset: d.Uvarint("offset"),
	}
	if d.Err() == nil && len(d.Rest()) > 0 {
		c.Link = &link.Link{Number: d.Uvarint("link number"), Domain: d.Name("domain"), Slug: d.String("slug"), Tags: readList(d, "tags")}
		if len(c.Link.Slug) > 2*link.MaxSlug {
			d.Fail("slug")
		}
	}
	return c, d.Done()
}

// Apply books the order for the partner, and replies with an encoded [Result]. It refuses with [module.ErrNotFound].
func (c Assign) Apply(r *Registry, tx *module.Tx, at module.Stamp) (module.Result, error) {
	m, err := r.beginMerge(tx, at, c.node, c.AfterOffset)
	if err == nil && m != nil {
		m.store, err = storeType.Read(tx.Bolt, c.Store)
	}
	if err != nil {
		return module.Result{}, err
	}
	if m == nil || m.store == nil || m.bucket.Get(m.key(keyOrder, c.Order)) == nil {
		return module.Result{Refusal: module.ErrNotFound}, nil
	}
	m.update, m.assign = &Update{Store: c.Store, Order: c.Order, Received: at.Time}, &c
	result, err := m.settle(c.Order)
	if err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index, Reply: result.append(nil)}, m.ledger.Finish()
}

// decidedEntry returns the conversion that o must keep or take instead of a new one for the given click ID, because
// a person has decided about it or it is the same sale. See [merger.sameSale] for the doubts.
func (m *merger) decidedEntry(o *order, r *Result, clickID string) (*conversions.Entry, conversions.Doubts, error) {
	switch o.clickID {
	case "":
		return m.sameSale(o, r, clickID)
	case clickID:
		return nil, 0, nil
	}
	e, err := m.ledger.Entry(o.clickID, o.txID)
	if e == nil || !e.Decided() {
		return nil, 0, err
	}
	return e, 0, nil
}

// sameSale returns the sale that was booked with the number of o after it was placed, by hand or for the given click,
// or nil. If that sale may just as well be another store's order, it returns a doubt instead.
func (m *merger) sameSale(o *order, r *Result, clickID string) (_ *conversions.Entry, doubts conversions.Doubts, _ error) {
	for _, number := range slices.Compact([]string{cmp.Or(r.Number, r.Order), r.Order}) {
		found, err := m.ledger.Unclaimed(number, clickID)
		if err != nil {
			return nil, 0, err
		}
		for _, e := range found {
			if o.placed.Sub(e.Time()) >= time.Minute {
				continue
			}
			v, s := e.Current(), &o.snapshot
			sameAmount := v.Currency == s.Currency && (v.Payout.Compare(s.Revenue) == 0 || v.Payout.Compare(s.Total) == 0)
			if all, err := storeType.ReadAll(m.tx.Bolt); err != nil || len(all) == 1 || sameAmount || e.ClickID == clickID {
				return e, 0, err
			}
			doubts = conversions.SameNumber
		}
	}
	return nil, doubts, nil
}
