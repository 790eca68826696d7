package stores

import (
	"cmp"
	"slices"
	"time"

	"turnout/internal/record"
	"turnout/sales/state/conversions"
)

// A subscription holds the credit that renewals inherit.
type subscription struct {
	credit Credit    // the credit of the earliest order that has one
	since  time.Time // when that order was placed
	// clickID is the click ID of that order's conversion, which may be a placeholder. It is indexed under
	// keyClick.
	clickID string

	firstRenewal time.Time // when the earliest renewal was placed
	lastOrder    time.Time // when the latest order was placed
	members      []string  // IDs of the orders that inherit the credit

	// These fields are set from [module.LevelCredit] on.
	detailed  bool      // the record has these fields
	sincePaid time.Time // when the order that has given the credit was paid for
	waited    bool      // that order was seen before its payment, so sincePaid is not just the time of a later event
	started   bool      // the first order is known
	freeStart bool      // the first order was free, as in a trial
	firstPaid time.Time // when the earliest payment was made
}

// offer merges the credit of an order into s, and reports whether that has changed s.credit.
func (s *subscription) offer(c *Credit, placed time.Time) (changed bool) {
	switch {
	case c.IsZero():
		return false
	case s.credit.IsZero() || placed.Before(s.since):
		s.credit, s.since = *c, placed
		return true
	}
	return placed.Equal(s.since) && s.credit.merge(c)
}

// passTo sets the inherited credit of the member o. A subscription that was renewed before its
// credited order was placed was not started by that order, so its members inherit nothing.
func (s *subscription) passTo(o *order) {
	switch {
	case s.credit.IsZero(): // The credit may have been erased, which must not change earlier orders.
	case !s.firstRenewal.IsZero() && s.firstRenewal.Before(s.since):
		o.inherited, o.firstOrder = Credit{}, time.Time{}
	default:
		o.inherited, o.firstOrder = s.credit, s.since
	}
}

func (s *subscription) append(dst []byte) []byte {
	dst = record.AppendString(record.AppendTime(s.credit.append(dst), s.since), s.clickID)
	dst = appendList(record.AppendTime(record.AppendTime(dst, s.firstRenewal), s.lastOrder), s.members)
	if !s.detailed {
		return dst
	}
	dst = record.AppendBool(record.AppendBool(record.AppendBool(dst, s.waited), s.started), s.freeStart)
	return record.AppendTime(record.AppendTime(dst, s.firstPaid), s.sincePaid)
}

func (s *subscription) read(d *record.Decoder) {
	*s = subscription{
		credit: readCredit(d), since: d.Time("time of the first order"), clickID: d.String("click id"),
		firstRenewal: d.Time("time of a renewal"), lastOrder: d.Time("time of an order"), members: readList(d, "orders"),
	}
	if s.detailed = len(d.Rest()) > 0; s.detailed {
		s.waited = d.Bool("late payment")
		s.started = d.Bool("start")
		s.freeStart = d.Bool("free trial")
		s.firstPaid, s.sincePaid = d.Time("time of a payment"), d.Time("time of a payment")
	}
}

// mergeSubscription offers the credit of o, the update's order, to a subscription. It passes the
// resulting credit on to the members that don't have it yet.
func (m *merger) mergeSubscription(id string, role Role, o *order) error {
	member := role >= RoleFirst && m.update.Order != ""
	if !member && (o.own.IsZero() && !o.lostCredit() || m.detailed && m.update.Order != "" && !o.completed()) {
		return nil
	}
	var s subscription
	key := m.key(keySubscription, id)
	if _, err := m.get(key, &s); err != nil {
		return err
	}
	if member && !o.inherited.IsZero() && !slices.Contains(s.members, m.update.Order) {
		return nil // The subscription that o inherited from has been erased.
	}
	before := s
	if m.detailed && !s.detailed {
		if err := m.addDetails(&s); err != nil {
			return err
		}
	}
	retracted := o.lostCredit() && s.credit.Click.ID == "" && !s.credit.IsZero() && o.placed.Equal(s.since)
	if !member && o.own.IsZero() && !retracted {
		return nil
	}
	changed := retracted || m.offer(&s, role, o)
	if retracted {
		s.credit, s.clickID = Credit{}, ""
	} else if changed {
		s.clickID = cmp.Or(s.credit.Click.ID, conversions.CouponID(m.store.Name, m.update.Order))
	}
	s.lastOrder = later(s.lastOrder, o.placed)
	if role == RoleRenewal {
		s.firstRenewal = earlier(s.firstRenewal, o.placed)
	}
	if m.detailed && m.update.Order != "" {
		s.notePayment(role, o)
	}
	var stale []string
	if member {
		s.members, stale = addLinked(s.members, m.update.Order), []string{m.update.Order}
	}
	if changed || !s.firstRenewal.Equal(before.firstRenewal) || !s.firstPaid.Equal(before.firstPaid) ||
		s.started != before.started || s.freeStart != before.freeStart {
		stale = s.members
	}
	if err := m.put(key, &s); err != nil {
		return err
	}
	if err := m.indexClick(key, before.clickID, s.clickID); err != nil {
		return err
	}
	for _, orderID := range stale {
		var o order
		found, err := m.get(m.key(keyOrder, orderID), &o)
		if found && err == nil {
			m.passTo(&s, &o)
			if retracted {
				o.inherited, o.firstOrder = Credit{}, time.Time{}
			}
			m.affect(orderID)
			err = m.put(m.key(keyOrder, orderID), &o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// addDetails fills in what a record from before [module.LevelCredit] shows about the payments of s.
func (m *merger) addDetails(s *subscription) error {
	s.detailed, s.firstPaid = true, s.firstRenewal
	if len(s.members) == 0 || !s.firstRenewal.IsZero() {
		return nil
	}
	var first order
	_, err := m.get(m.key(keyOrder, s.members[0]), &first)
	s.freeStart = first.snapshot.Status == conversions.Lead // The trial has not ended yet.
	return err
}

// indexClick updates the index by which an erasure finds the subscription with the given key.
func (m *merger) indexClick(key []byte, oldClick, newClick string) error {
	if oldClick == newClick {
		return nil
	}
	if err := m.bucket.Delete(clickKey(oldClick, key)); err != nil || newClick == "" {
		return err
	}
	return m.tx.Put(m.bucket, clickKey(newClick, key), nil)
}

// sameStart is how far apart the times of the events that start a subscription in Stripe can be. It affects how
// commands are applied, so it must never change.
const sameStart = time.Minute

// offer is like [subscription.offer] for the update's order o, with the rules of the current level.
func (m *merger) offer(s *subscription, role Role, o *order) (changed bool) {
	switch kind := m.store.Value.Kind; {
	case !m.detailed || o.own.IsZero():
	case kind == Shopify:
		return s.offerPaid(o)
	case s.credit.IsZero():
	case kind == Stripe && role != RoleRenewal && !o.placed.Equal(s.since) && s.since.Sub(o.placed).Abs() <= sameStart:
		// The discount and the first invoice each have a part of the credit.
		before, late := s.credit, o.own
		if changed = o.placed.Before(s.since); changed {
			s.credit = o.own
			s.since = o.placed
			late = before
		}
		if s.credit.Coupon != "" {
			late.Coupon = ""
		}
		return s.credit.merge(&late) || changed
	case kind == WooCommerce && role == RoleParent && o.placed.Equal(s.since) && o.own.Coupon != s.credit.Coupon:
		s.credit = o.own // An earlier event has shown which coupon the order had when it was paid.
		return true
	}
	return s.offer(&o.own, o.placed)
}

// offerPaid gives s, which represents a customer, the credit of o if that is the first credited order to be paid for.
func (s *subscription) offerPaid(o *order) (changed bool) {
	paid := o.paidAt()
	switch same := o.placed.Equal(s.since); {
	case !o.completed():
		return false
	case s.credit.IsZero(), !same && paid.Before(cmp.Or(s.sincePaid, s.since)), same && o.own.Coupon != s.credit.Coupon:
		s.credit = o.own
		s.since = o.placed
		s.sincePaid = paid
		s.waited = o.details.waited
		return true
	case same:
		changed = o.details.waited && (!s.waited || paid.Before(s.sincePaid))
		s.sincePaid, s.waited = earlier(s.sincePaid, paid), o.details.waited
		return s.credit.merge(&o.own) || changed
	}
	return false
}

// notePayment records whether and when the order o, which has the given role in s, was paid for.
func (s *subscription) notePayment(role Role, o *order) {
	if !o.completed() {
		return
	}
	if role == RoleFirst || role == RoleParent || role == RoleOrigin && o.placed.Equal(s.since) {
		s.started, s.freeStart = true, o.free()
	}
	if !o.free() {
		s.firstPaid = earlier(s.firstPaid, o.paidAt())
	}
}

// passTo is like [subscription.passTo], with the rules of the current level.
func (m *merger) passTo(s *subscription, o *order) {
	s.passTo(o)
	if !m.detailed {
		return
	}
	if o.details == nil {
		o.mergeDetails(&Update{})
	}
	kind := m.store.Value.Kind
	// A coupon that a paying customer adds has not brought that customer.
	late := kind == Stripe && s.started && !s.firstPaid.IsZero() && s.since.After(s.firstPaid) && s.credit.Click.ID == ""
	switch o.details.lateCoupon = late && o.details.paid; {
	case s.credit.IsZero():
	case late, s.since.Sub(o.placed) > sameStart && s.credit.Click.ID == "": // The coupon was added after this order.
		o.inherited, o.firstOrder = Credit{}, time.Time{}
	case s.waited && !s.firstRenewal.IsZero() && s.firstRenewal.Before(s.sincePaid): // An unpaid order is not renewed.
		o.inherited, o.firstOrder = Credit{}, time.Time{}
	case kind == Shopify && m.corrected && o.own.Click.ID > s.credit.Click.ID: // Click IDs sort by time.
		o.inherited = Credit{} // The renewal repeats the click of a later order, which has started the subscription.
		o.details.firstPayment = false
		return
	case kind == Shopify && o.own.Coupon != "" && o.own.Coupon != s.credit.Coupon:
		o.inherited = Credit{} // The customer's first order was for something else.
	}
	o.details.firstPayment = s.freeStart && o.completed() && o.paidAt().Equal(s.firstPaid)
	if s.freeStart && !s.firstPaid.IsZero() {
		o.firstOrder = s.firstPaid
	}
}

// isRenewal reports whether o follows the first real payment of its subscription.
func (o *order) isRenewal() bool { return o.renewal && (o.details == nil || !o.details.firstPayment) }

// BookedClick returns the click with the given ID if the ledger has an order of the store for it, and it has not been
// erased. A renewal can repeat the ID long after the key that signed it has expired.
func (r *Registry) BookedClick(store, clickID string) (*conversions.Conversion, error) {
	entries, err := r.conversions.ConversionsOfClick(clickID)
	i := slices.IndexFunc(entries, func(e conversions.Entry) bool { return e.Order.Store == store && !e.Assigned })
	if i < 0 || slices.ContainsFunc(entries, func(e conversions.Entry) bool { return e.Erased }) {
		return nil, err
	}
	e := &entries[i]
	return &conversions.Conversion{ClickID: e.ClickID, Clicked: e.Clicked, Domain: e.Domain, Slug: e.Slug, Details: conversions.Details{Tags: e.Tags}}, err
}
