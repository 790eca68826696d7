package conversions

import (
	"bytes"
	"context"
	"encoding/binary"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// An Attributor returns the attribution of each conversion in a batch that is about to be proposed, or
// nil if it cannot do so quickly. It must not modify items. A conversion whose click remains unknown
// is attributed later, which costs a second write.
type Attributor func(ctx context.Context, items []Conversion) []Attribution

// SetAttributor sets the function that attributes the conversions that this node receives.
func (s *Conversions) SetAttributor(fn Attributor) { s.attributor.Store(&fn) }

// attributeBatch sets the attribution of the items whose clicks the [Attributor] finds.
func (s *Conversions) attributeBatch(ctx context.Context, items []Conversion) {
	attribute := s.attributor.Load()
	if attribute == nil {
		return
	}
	// The dimensions are chosen by visitors, so they could make the command too large.
	size := 0
	for i, a := range (*attribute)(ctx, items) {
		size += len(a.Partner) + 8
		for _, d := range a.Dimensions {
			size += len(d.Name) + len(d.Value) + 4
		}
		if size > maxCommandSize {
			return
		}
		if !IsCouponID(items[i].ClickID) { // See [Conversion.Credit].
			items[i].attribution = a
		}
	}
}

// An Unattributed is an entry that waits for the details of its click.
type Unattributed struct {
	*Entry
	// MissingSince is when a lookup first found that no node has the click. It is zero if that has
	// not happened.
	MissingSince time.Time
}

// UnattributedConversions returns up to limit entries that wait for attribution and have an ID above
// after, in order. If waiting is false, it returns the entries whose clicks have not been looked up
// yet. Otherwise it returns those for which a lookup has failed.
func (s *Conversions) UnattributedConversions(waiting bool, after EntryID, limit int) (list []Unattributed, err error) {
	kind := byte(keyFresh)
	if waiting {
		kind = keyWaiting
	}
	err = s.log.View(func(tx *bbolt.Tx) error {
		l := viewLedger(tx)
		c := l.index.Cursor()
		for k, v := c.Seek(append(idKey(kind, after), 0)); len(list) < limit && k != nil && k[0] == kind; k, v = c.Next() {
			var u Unattributed
			body, err := record.Unseal(k, v)
			if err == nil && waiting {
				u.MissingSince, err = decodeTime(body)
			}
			if err == nil {
				u.Entry, err = l.entry(EntryID(k[1:]))
			}
			if err != nil {
				return err
			}
			if u.Entry != nil {
				list = append(list, u)
			}
		}
		return nil
	})
	return list, err
}

// A Lookup is the result of looking up the click of an entry.
type Lookup struct {
	ID EntryID
	Attribution
	// Tags, if not empty, are stored in an entry that has none. The tags of an entry are unknown if it
	// is older than the ledger.
	Tags []string

	// Retry keeps the entry waiting, if Click is ClickUnknown. MissingSince is stored with it.
	Retry        bool
	MissingSince time.Time
}

// Attribute is the command that stores the results of looking up clicks.
type Attribute struct{ lookups []Lookup }

func (v *Lookup) append(dst []byte) []byte {
	dst = appendHead(append(dst, v.ID[:]...), 0, 0, v.Tags, &v.Attribution)
	return record.AppendTime(record.AppendBool(dst, v.Retry), v.MissingSince)
}

// AppendBody implements [module.Command].
func (c Attribute) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(c.lookups)))
	for i := range c.lookups {
		dst = c.lookups[i].append(dst)
	}
	return dst
}

// Level implements the optional method of [module.Command].
func (c Attribute) Level() (need uint64) {
	for i := range c.lookups {
		need = max(need, c.lookups[i].level())
	}
	return need
}

// DecodeAttribute decodes a command written by [Attribute.AppendBody].
func DecodeAttribute(d *record.Decoder) (Attribute, error) {
	var c Attribute
	for n := d.Count("number of conversions"); n > 0 && d.Err() == nil; n-- {
		var v Lookup
		var h head
		copy(v.ID[:], d.Take(len(v.ID), "entry id"))
		h.read(d)
		v.Attribution, v.Tags = h.attribution(d), decodeStrings(h.tags)
		v.Retry, v.MissingSince = d.Bool("retry"), d.Time("time")
		c.lookups = append(c.lookups, v)
	}
	return c, d.Done()
}

// Apply attributes the entries, and dequeues each entry whose lookup needs no retry. It
// leaves an entry unchanged if its click is already known.
func (c Attribute) Apply(store *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	l, err := beginLedger(tx)
	queues := []byte{keyFresh}
	if l.has(keyWaiting) {
		queues = append(queues, keyWaiting)
	}
	for i := 0; i < len(c.lookups) && err == nil; i++ {
		err = l.attribute(&c.lookups[i], queues)
	}
	if err != nil {
		return module.Result{}, err
	}
	tx.AfterCommit(store.notify)
	return module.Result{Index: at.Index}, l.flush()
}

func (l *ledgerTx) attribute(v *Lookup, queues []byte) error {
	for _, kind := range queues {
		if err := l.index.Delete(idKey(kind, v.ID)); err != nil {
			return err
		}
	}
	old, err := l.entry(v.ID)
	if old == nil || err != nil || old.Click != ClickUnknown {
		return err
	}
	e := *old
	e.Attribution = v.Attribution
	guessed := old.Doubts&ClickLost != 0 && v.Click != ClickUnknown && (old.Commission == nil || old.Commission.Decision == Undecided)
	switch {
	case old.Assigned:
		e.Partner = old.Partner
		e.ByCoupon = old.ByCoupon
		e.Assigned = true
		e.Doubts = old.Doubts
	case old.ByCoupon && l.tx.State.Level() >= module.LevelAccounts: // The coupon has won, whichever partner the click has.
		e.Partner = old.Partner
		e.ByCoupon = v.Partner != old.Partner || v.ByCoupon
		e.Doubts = old.Doubts | v.Doubts&ClickLost
		if v.Click != ClickUnknown {
			e.Doubts &^= ClickLost
		}
	case old.Partner != "" && !guessed:
		e.Partner, e.ByCoupon = old.Partner, old.ByCoupon // The partner was certain even without the click.
		e.Doubts = old.Doubts | v.Doubts&ClickLost
	default:
		e.Doubts |= old.Doubts &^ clickDoubts
	}
	if len(e.Tags) == 0 {
		e.Tags = v.Tags
	}
	// The entry is queued first, because put holds its commission while it is waiting.
	if v.Retry && e.Click == ClickUnknown {
		if err := l.tx.Put(l.index, idKey(keyWaiting, v.ID), record.AppendTime(nil, v.MissingSince)); err != nil {
			return err
		}
	}
	return l.put(old, &e)
}

// AttributeConversions replicates the results of lookups. It must be called on the leader. It fails
// with a common write error (see raftstore.Store.Put).
func (s *Conversions) AttributeConversions(ctx context.Context, lookups []Lookup) error {
	var scratch []byte
	for len(lookups) > 0 {
		n := 0
		for size := 0; n < len(lookups) && size < maxCommandSize; n++ {
			scratch = lookups[n].append(scratch[:0])
			size += len(scratch)
		}
		if _, err := s.log.Propose(ctx, Attribute{lookups[:n]}); err != nil {
			return err
		}
		lookups = lookups[n:]
	}
	return nil
}

// awaitTimeout limits how long [Conversions.AwaitLedger] waits.
const awaitTimeout = 2 * time.Second

// AwaitLedger waits until the clicks of the conversions booked so far have been looked up, and until
// any migration has ended. It gives up after two seconds, and returns the state of the ledger. On the
// leader, it first starts the ledger if that is possible.
func (s *Conversions) AwaitLedger(ctx context.Context) (LedgerState, error) {
	s.demandLedger(ctx)
	timeout := time.NewTimer(awaitTimeout)
	defer timeout.Stop()
	var newest []byte // key of the last entry to wait for
	for {
		changed := s.OutboxChanged()
		var m ledgerMeta
		settled := false
		if err := s.log.View(func(tx *bbolt.Tx) (err error) {
			l := viewLedger(tx)
			c := l.index.Cursor()
			oldest, _ := c.Seek([]byte{keyFresh})
			if newest == nil && oldest != nil && oldest[0] == keyFresh {
				c.Seek([]byte{keyFresh + 1})
				last, _ := c.Prev()
				newest = bytes.Clone(last)
			}
			m, err = l.readMeta()
			settled = m.state != LedgerMigrating && (oldest == nil || bytes.Compare(oldest, newest) > 0)
			return err
		}); err != nil || settled {
			return m.state, err
		}
		select {
		case <-changed:
		case <-timeout.C:
			return m.state, nil
		case <-ctx.Done():
			return m.state, ctx.Err()
		}
	}
}
