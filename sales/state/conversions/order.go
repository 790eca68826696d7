package conversions

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// An Order describes the order of a store that a conversion was booked from. It is zero for other
// conversions.
type Order struct {
	Store  string // name of the store
	Number string // the order number that people see; may be empty
	Coupon string // a partner's coupon that the buyer used; may be empty
	// BoughtBy has the partners whose email address the buyer gave. It is set only from [module.LevelCredit] on.
	BoughtBy PartnerSet
	// Placed is when the order was placed, in Unix microseconds. It is set only from [module.LevelAccounts] on.
	Placed int64
}

func (o *Order) placedAt() time.Time { return time.UnixMicro(o.Placed).UTC() }

func (o *Order) append(dst []byte) []byte {
	dst = record.AppendString(record.AppendString(record.AppendString(dst, o.Store), o.Number), o.Coupon)
	if o.BoughtBy != "" || o.Placed != 0 {
		dst = record.AppendString(dst, string(o.BoughtBy))
	}
	if o.Placed != 0 {
		dst = binary.AppendVarint(dst, o.Placed)
	}
	return dst
}

// readOrder reads an Order, which must be the end of its record.
func readOrder(d *record.Decoder) Order {
	o := Order{Store: d.String("store"), Number: d.String("order number"), Coupon: d.String("coupon")}
	if len(d.Rest()) > 0 {
		o.BoughtBy = PartnerSet(d.String("partners"))
	}
	if len(d.Rest()) > 0 {
		o.Placed = d.Varint("time of the order")
	}
	return o
}

// A placeholder click ID consists of couponPrefix and a hash. It is valid base32hex, but no real click
// ID has its length.
const (
	couponPrefix = "coupon"
	couponIDLen  = len(couponPrefix) + 16
)

// CouponID returns the placeholder that serves as the click ID of an order that has a coupon but no
// click. With an empty store, it is the placeholder for a sale that was added by hand without a click.
func CouponID(store, orderID string) string {
	sum := sha256.Sum256([]byte(store + "\x00" + orderID))
	return couponPrefix + clickIDEncoding.EncodeToString(sum[:10])
}

// IsCouponID reports whether clickID is a result of [CouponID].
func IsCouponID(clickID string) bool {
	return len(clickID) == couponIDLen && strings.HasPrefix(clickID, couponPrefix)
}

// CreditedCoupon returns the coupon for which e was credited to its partner, or "". If the order went to
// the partner of its click instead, e.Order.Coupon may be another partner's.
func (e *Entry) CreditedCoupon() string {
	if !e.Assigned && (e.ByCoupon || IsCouponID(e.ClickID)) {
		return e.Order.Coupon
	}
	return ""
}

// Check returns an error if a field of c is malformed or out of range.
func (c *Conversion) Check() error { return c.validate() }

// AppendAttribution appends the encoding of a to dst.
func AppendAttribution(dst []byte, a *Attribution) []byte { return appendHead(dst, 0, 0, nil, a) }

// ReadAttribution reads a value written by [AppendAttribution].
func ReadAttribution(d *record.Decoder) Attribution {
	var h head
	h.read(d)
	return h.attribution(d)
}

// ReadNodeID reads the ID of a node that can own an outbox.
func ReadNodeID(d *record.Decoder) string { return (&decoder{d}).nodeName() }

// An OrderReport is the computed state of a store's order. Unlike a postback, it is taken literally,
// and the conversion window does not apply.
type OrderReport struct {
	Conversion
	Order         Order
	Attribution   Attribution // of the click; zero if it was not looked up or not found
	CouponPartner string      // gets the order if the click has no partner
	FirstOrder    time.Time   // see [Entry]
	Rejection     Rejection   // zero unless the order is rejected
	// Repeated is true if the same status and amount were reported before. They then don't replace a
	// correction that was made since.
	Repeated bool

	// The remaining fields are set only from [module.LevelCredit] on.

	Doubts Doubts // BeforeConnection and SameNumber count only for a new conversion
	// FollowsCoupon lets the coupon replace another coupon's partner, or one that had no claim at the click.
	FollowsCoupon bool
	// LateCoupon is true if CouponPartner got the coupon only after the order was placed.
	LateCoupon bool
	// Inherits is true if the order has the credit of its subscription, even though it is no renewal.
	Inherits bool
	// Assigned is true if a person has credited the order to CouponPartner.
	Assigned bool

	// CouponWins is the setting of that name. It can be set from [module.LevelAccounts] on.
	CouponWins bool
}

// An OrderTx books the orders of stores while one command is applied. The command must end with a call
// to Finish.
type OrderTx struct {
	c           *conversionTx
	node        string
	afterOffset uint64
	booked      uint64
}

// BeginOrders returns an OrderTx that adds new versions to the outbox of node, with the given
// [Conversion.AfterOffset]. It returns nil if there is no ledger.
func BeginOrders(s *Conversions, tx *module.Tx, node string, afterOffset uint64) (*OrderTx, error) {
	c, err := s.begin(tx)
	if err != nil || c.ledger.meta.state == LedgerOff {
		return nil, err
	}
	return &OrderTx{c: c, node: node, afterOffset: afterOffset}, nil
}

// Finish stores the counts and the metadata.
func (t *OrderTx) Finish() error {
	if err := t.c.updateCounts(t.node, func(n *nodeCounts) { n.accepted += t.booked }); err != nil {
		return err
	}
	return t.c.finish()
}

// Book enters r into the ledger. It returns the entry, and whether the entry has a new version or a
// new partner. An order that a person has rejected stays rejected. If the click has an order with the
// same ID from another store, the transaction ID is prefixed with the name of the store.
func (t *OrderTx) Book(r *OrderReport) (e *Entry, changed bool, err error) {
	prev, old, e, err := t.edit(&r.Conversion)
	if err == nil && e.Order.Store != "" && e.Order.Store != r.Order.Store {
		id := r.Order.Store + ":" + r.TxID
		r.TxID = strings.ToValidUTF8(id[:min(len(id), MaxTxID)], "")
		prev, old, e, err = t.edit(&r.Conversion)
	}
	if err == nil && prev == nil {
		err = t.attribute(e, r)
	}
	if err != nil {
		return nil, false, err
	}
	if r.Order.Coupon != e.Order.Coupon && e.yieldsTo(r) {
		former := e.Partner
		if err := t.followCoupon(e, r); err != nil {
			return nil, false, err
		}
		changed = e.Partner != former
	}
	doubts := e.Doubts&^NotRefunded | r.Doubts&NotRefunded
	if prev == nil || old != nil && old.Current().Withdrawn {
		doubts |= r.Doubts
	}
	if r.Assigned {
		e.Partner = r.CouponPartner
		e.Assigned = true
		doubts = doubts & orderDoubts
	}
	edited := e.addAliases([]string{r.Order.Number}) || r.Assigned || e.Order != r.Order || !e.FirstOrder.Equal(r.FirstOrder) || doubts != e.Doubts
	e.Order = r.Order
	e.FirstOrder = r.FirstOrder
	e.Doubts = doubts
	v := r.entryVersion()
	v.Rejection = r.Rejection
	if prev != nil {
		current := e.Current()
		if r.Repeated || !current.Withdrawn && (current.Equal(&v.Version) || current.rejectedByHand()) {
			// A refunded order may be canceled afterwards, which is no new version.
			if current.Source == SourceStore && current.state() == Rejected && v.Status == Rejected && current.Rejection != v.Rejection {
				current.Rejection, edited = v.Rejection, true
			}
			if edited {
				err = t.c.ledger.store(old, e, prev)
			}
			return e, changed, err
		}
		if current.Status == Sale && v.Status == Sale && current.Currency == v.Currency && v.Payout.Compare(current.Payout) < 0 {
			v.Refund = current.Payout.Sub(v.Payout)
		}
	}
	return e, true, t.addVersion(&r.Conversion, v, prev, old, e)
}

// followCoupon gives e to the partner of the coupon in r. From [module.LevelAccounts] on, an order that has lost
// its coupon returns to the partner of its click.
func (t *OrderTx) followCoupon(e *Entry, r *OrderReport) error {
	if r.CouponPartner == "" && e.ByCoupon && t.corrected() {
		doubts := e.Doubts &^ clickDoubts
		e.Attribution = r.Attribution
		e.Doubts |= doubts
		if e.Click != ClickUnknown || e.ID.isZero() {
			return nil
		}
		return t.c.Put(t.c.ledger.index, idKey(keyFresh, e.ID), nil)
	}
	e.Partner = r.CouponPartner
	e.ByCoupon = e.Partner != "" && !IsCouponID(e.ClickID)
	e.Doubts &^= LatePartner
	if r.LateCoupon {
		e.Doubts |= LatePartner
	}
	return nil
}

// corrected reports whether the rules of [module.LevelAccounts] apply.
func (t *OrderTx) corrected() bool { return t.c.State.Level() >= module.LevelAccounts }

// yieldsTo reports whether the coupon in r decides the partner of e.
func (e *Entry) yieldsTo(r *OrderReport) bool {
	switch {
	case e.Assigned, r.FollowsCoupon && e.Decided():
		return false
	case IsCouponID(e.ClickID):
		return true
	case r.CouponWins && !r.LateCoupon && r.CouponPartner != "" && r.CouponPartner != e.Partner:
		return true
	case e.Partner == "":
		return e.Click != ClickUnknown // Otherwise the click may yet turn out to have a partner; see package sales/keeper.
	}
	return r.FollowsCoupon && (e.ByCoupon || e.Doubts&LatePartner != 0 && r.CouponPartner != "")
}

func (v *EntryVersion) rejectedByHand() bool { return v.Source == SourceManual && v.Status == Rejected }

// Entry returns the given conversion, or nil if there is none.
func (t *OrderTx) Entry(clickID, txID string) (*Entry, error) {
	_, old, _, err := t.edit(&Conversion{ClickID: clickID, TxID: txID})
	return old, err
}

// FirstOrderOf returns when the first order of a click was placed, or the zero time if the ledger doesn't show it.
func (t *OrderTx) FirstOrderOf(clickID string) (first time.Time, err error) {
	entries, err := t.c.ledger.entriesOfClick(clickID)
	for i := range entries {
		if entries[i].FirstOrder.IsZero() {
			return entries[i].orderTime(), err
		}
		first = entries[i].FirstOrder // The first order itself may have expired.
	}
	return first, err
}

// RejectedByHand reports whether a person has rejected e.
func (e *Entry) RejectedByHand() bool { return e.Current().rejectedByHand() }

// Decided reports whether a person has assigned, reviewed or rejected e, so that it must stay with its partner.
func (e *Entry) Decided() bool {
	return e.Assigned || e.reviewed() || len(e.Versions) > 0 && e.RejectedByHand()
}

// Withdraw takes back the conversion of an order that turned out to belong to another click, or to
// be a duplicate.
func (t *OrderTx) Withdraw(clickID, txID string, at time.Time) error {
	c := Conversion{ClickID: clickID, TxID: txID, Status: Rejected, Payout: "0", Reported: at, Details: Details{Withdrawn: true}}
	prev, old, e, err := t.edit(&c)
	if old == nil || err != nil || old.Current().Withdrawn {
		return err
	}
	c.Currency = prev.Currency
	c.Domain = e.Domain
	c.Slug = e.Slug
	return t.addVersion(&c, c.entryVersion(), prev, old, e)
}

// edit returns the record of c in Bucket, or nil, and the results of [ledgerTx.edit].
func (t *OrderTx) edit(c *Conversion) (prev *storedVersion, old, e *Entry, err error) {
	if prev, err = t.c.current(c); err == nil {
		old, e, err = t.c.ledger.edit(c, prev)
	}
	return prev, old, e, err
}

// attribute sets the attribution of the new entry e. A renewal copies it from the earliest order of
// its click, because the click's data may have expired, and its link may have passed to another partner.
func (t *OrderTx) attribute(e *Entry, r *OrderReport) error {
	e.Attribution = r.Attribution
	if IsCouponID(e.ClickID) {
		e.Attribution = Attribution{Click: ClickKnown} // There is nothing to look up.
		return nil
	}
	if r.FirstOrder.IsZero() && !r.Inherits {
		return nil
	}
	earlier, err := t.c.ledger.entriesOfClick(e.ClickID)
	earlier = slices.DeleteFunc(earlier, func(o Entry) bool { return o.Assigned || o.Click == ClickUnknown && o.Partner == "" })
	i := slices.IndexFunc(earlier, func(o Entry) bool { return o.Order.Coupon == r.Order.Coupon })
	if i >= 0 && t.corrected() {
		r.CouponWins = false // That order has chosen between this click and this coupon.
	} else {
		i = 0
	}
	if len(earlier) > 0 {
		e.Attribution, e.Erased = earlier[i].Attribution, earlier[i].Erased
		e.Doubts &= clickDoubts
		if earlier[i].Commission != nil && earlier[i].Commission.Decision == Approved {
			e.Doubts = 0
		}
	}
	return err
}

// addVersion stores v as the next version of e, and publishes it.
func (t *OrderTx) addVersion(c *Conversion, v EntryVersion, prev *storedVersion, old, e *Entry) error {
	v.Seq, v.Source = 1, SourceStore
	if prev != nil {
		v.Seq = prev.seq + 1
	}
	return t.publishVersion(&Pending{Conversion: *c}, v, prev, old, e)
}

// publishVersion is like addVersion for a version that has its number and source.
func (t *OrderTx) publishVersion(p *Pending, v EntryVersion, prev *storedVersion, old, e *Entry) error {
	e.setVersion(v)
	if err := t.c.ledger.store(old, e, prev); err != nil {
		return err
	}
	t.booked++
	p.Seq = v.Seq
	p.Clicked = e.Clicked
	p.AfterOffset = t.afterOffset
	return t.c.publish(t.node, p, prev)
}
