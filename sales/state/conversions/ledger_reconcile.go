package conversions

import (
	"context"
	"math/big"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
)

// The migration assumes that a link's carryovers include all of its conversions up to their time. They don't if a
// node was removed before the migration, because that node's counts left with it. The entries then add up to more
// than the carryovers, and a further carryover supplies the difference. It has the Number 0, which no node uses.

// Reconcile is the command that stores such carryovers. Repeating it changes nothing.
type Reconcile struct{ history History }

// AppendBody implements [module.Command].
func (c Reconcile) AppendBody(dst []byte) []byte { return c.history.Append(dst) }

// DecodeReconcile decodes a command written by [Reconcile.AppendBody].
func DecodeReconcile(d *record.Decoder) (Reconcile, error) {
	c := Reconcile{ReadHistory(d)}
	if len(c.history.Versions) > 0 {
		d.Fail("number of conversions")
	}
	return c, d.Done()
}

// Apply stores the carryovers.
func (c Reconcile) Apply(_ *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	index := viewLedger(tx.Bolt).index
	for i := range c.history.Carryovers {
		v := &c.history.Carryovers[i]
		if err := tx.Put(index, v.key(string(numberKey(0, v.Link))), v.append(nil)); err != nil {
			return module.Result{}, err
		}
	}
	return module.Result{Index: at.Index}, nil
}

// ReconcileCarryovers makes reports count the conversions that a node took with it when it was removed before the
// migration. It must be called on the leader, once the ledger is complete. It reads all entries from before the
// ledger. It fails with raftstore.ErrUpgrade or a common write error (see raftstore.Store.Put).
func (s *Conversions) ReconcileCarryovers(ctx context.Context) error {
	missing, err := s.missingCarryovers(ctx)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(missing, 64) {
		if _, err := s.log.Propose(ctx, Reconcile{History{Carryovers: batch}}); err != nil {
			return err
		}
	}
	return nil
}

// missingCarryovers returns, for each link, what its carried entries have and its carryovers lack. It skips a link
// whose carryovers count more conversions than its entries, because then some entries are gone.
func (s *Conversions) missingCarryovers(ctx context.Context) (missing []Carryover, err error) {
	links := map[uint64]*Carryover{}
	reconciled := map[uint64]bool{}
	end := time.Time{}
	if err := s.log.View(func(tx *bbolt.Tx) error {
		return viewLedger(tx).eachCarryover(func(_ []byte, c *Carryover) {
			if links[c.Link] == nil {
				links[c.Link] = &Carryover{Link: c.Link, Revenue: map[string]money.Decimal{}}
			}
			links[c.Link].subtract(c)
			reconciled[c.Link], end = reconciled[c.Link] || c.Number == 0, c.Time.Add(time.Hour)
		})
	}); err != nil || len(links) == 0 {
		return nil, err
	}
	var seen []*Carryover
	last := newEntryID(end, 0)
	if err := s.scanRecords(ctx, LedgerBucket, []byte{0}, last[:], func(key, body []byte) error {
		var p packedEntry
		if err := p.parse(key, body); err != nil || p.flags&flagCarried == 0 || links[p.link] == nil || reconciled[p.link] {
			return err
		}
		c := links[p.link]
		if c.Time.IsZero() {
			seen, c.Partner = append(seen, c), string(p.partner)
		} else if c.Partner != string(p.partner) {
			c.Partner = ""
		}
		c.Time, c.Tags = time.UnixMicro(p.id.micros()), decodeStrings(p.tags)
		return c.addCarried(&p)
	}); err != nil {
		return nil, err
	}
	for _, c := range seen {
		for currency, amount := range c.Revenue {
			if amount.IsZero() {
				delete(c.Revenue, currency)
			}
		}
		if c.Leads+c.Sales+c.Rejected >= 0 && (c.Leads != 0 || c.Sales != 0 || c.Rejected != 0 || len(c.Revenue) > 0) {
			missing = append(missing, *c)
		}
	}
	return missing, nil
}

// subtract subtracts the counts and revenue of o from c.
func (c *Carryover) subtract(o *Carryover) {
	c.Leads -= o.Leads
	c.Sales -= o.Sales
	c.Rejected -= o.Rejected
	for currency, amount := range o.Revenue {
		c.Revenue[currency] = c.Revenue[currency].Sub(amount)
	}
}

// addCarried adds the postings of e that reports expect to find in a carryover.
func (c *Carryover) addCarried(e *packedEntry) error {
	postings, err := e.appendPostings(nil)
	for _, p := range postings {
		if p.kind.measure != measureCarried {
			continue
		}
		sign := int64(1)
		if p.kind.subtract {
			sign = -1
		}
		switch p.kind.status {
		case Lead:
			c.Leads += sign
		case Sale:
			c.Sales += sign
		case Rejected:
			c.Rejected += sign
			continue
		}
		if currency := string(p.kind.currency[:]); p.units != 0 {
			c.Revenue[currency] = c.Revenue[currency].Add(money.New(big.NewInt(sign*int64(p.units)), int(p.kind.scale)))
		}
	}
	return err
}
