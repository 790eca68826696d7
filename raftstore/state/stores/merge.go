package stores

import (
	"cmp"
	"slices"
	"time"

	"turnout/internal/money"
	"turnout/raftstore/state/conversions"
)

// A merger applies the updates of one command.
type merger struct {
	*recordTx
	ledger *conversions.OrderTx
	window time.Duration // the conversion window

	// These fields describe the current update.
	update   *Update
	store    *Store
	affected []string // IDs of the orders whose results may have changed
}

func (m *merger) key(kind byte, id string) []byte { return recordKey(kind, m.store.Name, id) }

func (m *merger) affect(orderIDs ...string) {
	for _, id := range orderIDs {
		if !slices.Contains(m.affected, id) {
			m.affected = append(m.affected, id)
		}
	}
}

// apply merges u into the records, and books the orders that it affects.
func (m *merger) apply(u *Update) (result Result, err error) {
	if m.store == nil || m.store.Name != u.Store {
		if m.store, err = readStore(m.tx.Bolt, u.Store); m.store == nil || err != nil {
			return Result{Outcome: UnknownStore}, err
		}
	}
	m.update, m.affected = u, m.affected[:0]
	if err := m.mergeOrder(); err != nil {
		return result, err
	}
	if err := m.mergePayment(); err != nil {
		return result, err
	}
	result.Outcome = Incomplete
	for i, id := range m.affected {
		r, err := m.settle(id)
		if err != nil {
			return result, err
		}
		if i == 0 || r.Outcome < result.Outcome && u.Order == "" {
			result = r
		}
	}
	return result, nil
}

// mergeOrder merges the update into its order, and into the subscriptions of that order.
func (m *merger) mergeOrder() error {
	u := m.update
	var o order
	if u.Order != "" {
		m.affect(u.Order)
		if _, err := m.get(m.key(keyOrder, u.Order), &o); err != nil {
			return err
		}
	}
	o.placed = earlier(o.placed, u.Placed)
	o.own.merge(&u.Credit)
	if u.Snapshot.compare(&o.snapshot) > 0 {
		o.snapshot = u.Snapshot
	}
	if u.Payment.ID != "" {
		o.payments = addLinked(o.payments, u.Payment.ID)
	}
	// Stores keep sending an order after its buyer was erased, which must not link the buyer again.
	subscription := u.Subscription
	if subscription != "" || len(o.parentOf) > 0 {
		if erased, err := m.isErased(&o); err != nil {
			return err
		} else if erased {
			subscription, o.parentOf = "", nil
		}
	}
	if subscription != "" && u.Role == RoleParent {
		o.parentOf = addLinked(o.parentOf, subscription)
	}
	o.renewal = o.renewal || u.Role == RoleRenewal
	if u.Order != "" {
		if err := m.put(m.key(keyOrder, u.Order), &o); err != nil {
			return err
		}
	}
	for _, id := range o.parentOf {
		if err := m.mergeSubscription(id, RoleParent, &o); err != nil {
			return err
		}
	}
	if subscription == "" || u.Role == RoleParent {
		return nil
	}
	return m.mergeSubscription(subscription, u.Role, &o)
}

// mergeSubscription offers the credit of o, the update's order, to a subscription. It passes the
// resulting credit on to the members that don't have it yet.
func (m *merger) mergeSubscription(id string, role Role, o *order) error {
	member := role >= RoleFirst && m.update.Order != ""
	if !member && o.own.IsZero() {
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
	oldClick, oldRenewal := s.clickID, s.firstRenewal
	changed := s.offer(&o.own, o.placed)
	if changed {
		s.clickID = cmp.Or(s.credit.Click.ID, conversions.CouponID(m.store.Name, m.update.Order))
	}
	s.lastOrder = later(s.lastOrder, o.placed)
	if role == RoleRenewal {
		s.firstRenewal = earlier(s.firstRenewal, o.placed)
	}
	var stale []string
	if member {
		s.members, stale = addLinked(s.members, m.update.Order), []string{m.update.Order}
	}
	if changed || !s.firstRenewal.Equal(oldRenewal) {
		stale = s.members
	}
	if err := m.put(key, &s); err != nil {
		return err
	}
	if err := m.indexClick(key, oldClick, s.clickID); err != nil {
		return err
	}
	for _, orderID := range stale {
		var o order
		found, err := m.get(m.key(keyOrder, orderID), &o)
		if found && err == nil {
			s.passTo(&o)
			m.affect(orderID)
			err = m.put(m.key(keyOrder, orderID), &o)
		}
		if err != nil {
			return err
		}
	}
	return nil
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

func (m *merger) mergePayment() error {
	u := m.update
	if u.Payment.ID == "" {
		return nil
	}
	var p payment
	key := m.key(keyPayment, u.Payment.ID)
	if _, err := m.get(key, &p); err != nil {
		return err
	}
	if p.merge(&u.Payment); u.Order != "" {
		p.orders = addLinked(p.orders, u.Order)
	}
	m.affect(p.orders...)
	return m.put(key, &p)
}

// settle computes the result of an order, and books it if it has changed.
func (m *merger) settle(id string) (Result, error) {
	var o order
	if found, err := m.get(m.key(keyOrder, id), &o); !found || err != nil {
		return Result{Outcome: Uncredited, Order: id}, err // The record had no credit, and has expired.
	}
	kept, err := m.deduplicate(id, &o)
	if err != nil {
		return Result{}, err
	}
	id, o = kept.id, kept.order
	credit := o.credit()
	r := Result{Order: id, Number: o.snapshot.Number, ClickID: credit.Click.ID, Coupon: credit.Coupon, Renewal: o.renewal}
	if o.snapshot.Status == 0 {
		r.Outcome = Incomplete
		return r, nil
	}
	var reason conversions.Reason
	if r.Version, reason, err = m.compute(&o); err != nil {
		return r, err
	}
	// An old order that is edited or shipped after the store was connected is not a new sale.
	if m.update.Received.Sub(o.placed) > MaxOrderAge || o.clickID == "" && m.store.Created.Sub(o.placed) > m.window {
		r.Outcome = TooOld
		return r, nil
	}
	if err := m.book(&o, &r, reason); err != nil {
		return r, err
	}
	return r, m.put(m.key(keyOrder, id), &o)
}

// compute returns the status and revenue of o, after the refunds and disputes of its payments. If the
// order is rejected, compute also returns why.
func (m *merger) compute(o *order) (conversions.Version, conversions.Reason, error) {
	s := &o.snapshot
	status, reason, total := s.Status, s.Reason, s.Total.Decimal()
	var refunded money.Decimal
	for _, id := range o.payments {
		var p payment
		if _, err := m.get(m.key(keyPayment, id), &p); err != nil {
			return conversions.Version{}, 0, err
		}
		switch {
		case p.Lost:
			status, reason = conversions.Rejected, conversions.ReasonDisputed
		case p.Currency == s.Currency:
			refunded = refunded.Add(p.Refunded.Decimal())
		case !p.Charged.IsZero(): // The buyer paid in another currency, so only the fraction is known.
			refunded = refunded.Add(total.Mul(p.Refunded.Decimal()).DivRound(p.Charged.Decimal(), 18))
		}
	}
	revenue := s.Revenue.Decimal()
	scale := int32(money.Scale(revenue))
	switch {
	case status == conversions.Rejected:
		revenue = money.Decimal{}
	case refunded.IsPositive() && refunded.Cmp(total) >= 0:
		status, reason, revenue = conversions.Rejected, conversions.ReasonRefunded, money.Decimal{}
	case refunded.IsPositive():
		revenue = revenue.Mul(total.Sub(refunded)).DivRound(total, scale)
	}
	return conversions.Version{Status: status, Payout: money.Amount(revenue.StringFixed(scale)), Currency: s.Currency}, reason, nil
}

// book enters r.Version into the ledger, and completes r. If the order's credit has moved to another
// click, book first withdraws the conversion of the previous click.
func (m *merger) book(o *order, r *Result, reason conversions.Reason) error {
	credit, u := o.credit(), m.update
	click := credit.Click
	if click.ID == "" && credit.Coupon != "" {
		click = Click{ID: conversions.CouponID(m.store.Name, r.Order), Time: u.Received}
	}
	if o.clickID != "" && o.clickID != click.ID {
		if err := m.withdraw(o); err != nil {
			return err
		}
	}
	if click.ID == "" {
		r.Outcome = Uncredited
		return nil
	}
	report := conversions.OrderReport{
		Conversion:    click.conversion(cmp.Or(o.txID, r.Order), r.Version),
		Order:         conversions.Order{Store: m.store.Name, Number: r.Number, Coupon: credit.Coupon},
		CouponPartner: credit.Partner,
		Repeated:      o.booked.Equal(&r.Version),
	}
	report.Reported = u.Received
	if reason != 0 {
		report.Rejection = conversions.Rejection{Reason: reason, Revenue: cmp.Or(o.snapshot.Revenue, "0")}
	}
	if click.ID == u.Credit.Click.ID {
		report.Attribution = u.Attribution
	}
	if o.renewal {
		report.FirstOrder = cmp.Or(o.firstOrder, o.placed)
	}
	e, changed, err := m.ledger.Book(&report)
	if err != nil {
		return err
	}
	o.clickID, o.txID, o.booked = e.ClickID, e.TxID, r.Version
	switch current := e.Current(); {
	case changed:
		r.Outcome = Booked
	case current.Source == conversions.SourceManual && !current.Equal(&r.Version):
		r.Outcome = Overridden
	default:
		r.Outcome = Unchanged
	}
	r.Partner, r.Refunded = e.Partner, !e.Current().Refund.IsZero()
	return nil
}
