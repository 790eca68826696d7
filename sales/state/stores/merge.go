package stores

import (
	"cmp"
	"slices"
	"time"

	"turnout/internal/money"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
)

// A merger applies the updates of one command.
type merger struct {
	*recordTx
	ledger *conversions.OrderTx
	window time.Duration // the conversion window
	// couponWins is the setting of that name.
	couponWins bool
	// detailed is true if the rules of [module.LevelCredit] apply; see revenue.go.
	detailed bool
	// corrected is true if the rules of [module.LevelAccounts] apply.
	corrected bool
	assign    *Assign // nil unless that is the command

	// These fields describe the current update.
	update   *Update
	store    *Store
	affected []string // IDs of the orders whose results may have changed
}

// beginMerge returns a merger that adds new versions to the outbox of node, or nil if there is no ledger.
func (r *Registry) beginMerge(tx *module.Tx, at module.Stamp, node string, afterOffset uint64) (*merger, error) {
	ledger, err := conversions.BeginOrders(r.conversions, tx, node, afterOffset)
	if ledger == nil || err != nil {
		return nil, err
	}
	settings := tx.State.Settings()
	rules := settings.ConversionSettings()
	level := tx.State.Level()
	return &merger{
		recordTx: beginRecords(tx, at.Time), ledger: ledger, window: rules.Window(), couponWins: rules.CouponWins,
		detailed: level >= module.LevelCredit, corrected: level >= module.LevelAccounts,
	}, nil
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
		if m.store, err = storeType.Read(m.tx.Bolt, u.Store); m.store == nil || err != nil {
			return Result{Outcome: UnknownStore}, err
		}
	}
	m.update, m.affected = u, m.affected[:0]
	if u.Part {
		if r, err := m.dropPart(u.Order); u.Parent == "" || err != nil {
			return r, err
		}
	}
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
	if m.corrected {
		o.extend()
		o.mergeExchange(u)
	}
	if u.Parent != "" {
		if err := m.linkInstallment(&o); err != nil {
			return err
		}
	}
	if m.detailed {
		o.mergeDetails(u)
		o.boughtBy = o.boughtBy.With(u.BoughtBy.Names()...)
	}
	o.own.merge(&u.Credit)
	if u.Snapshot.compare(&o.snapshot) > 0 {
		o.snapshot = u.Snapshot
	}
	if o.snapshot.Stage != 0 && m.store.Value.Kind != Stripe { // Stripe's events list only some of the coupons.
		o.chooseCoupon()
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
	p.merge(&u.Payment)
	if u.Order != "" {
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
	if o.isInstallment() {
		id, o = o.extension.parent, order{}
		if _, err := m.get(m.key(keyOrder, id), &o); err != nil {
			return Result{}, err
		}
	}
	kept, err := m.deduplicate(id, &o)
	if err != nil {
		return Result{}, err
	}
	id, o = kept.id, kept.order
	credit := o.credit()
	r := Result{Outcome: Incomplete, Order: id, Number: o.snapshot.Number, ClickID: credit.Click.ID, Coupon: credit.Coupon, Renewal: o.isRenewal()}
	if o.snapshot.Status == 0 {
		return r, nil
	}
	compute := m.compute
	if m.detailed {
		o.mergeDetails(&Update{})
		compute = m.computeFromMoney
	}
	if m.corrected {
		o.extend()
		compute = m.computePurchase
	}
	var reason conversions.Reason
	if r.Version, reason, err = compute(&o); err != nil || r.Status == 0 {
		return r, err
	}
	if tooOld, err := m.isTooOld(&o, &r); tooOld || err != nil {
		r.Outcome = TooOld
		return r, err
	}
	if err := m.book(&o, &r, reason); err != nil {
		return r, err
	}
	return r, m.put(m.key(keyOrder, id), &o)
}

// isTooOld reports whether o can't be booked because of its age. An old order that is edited or shipped after the
// store was connected is not a new sale, unless a person has credited it or the ledger has it already.
func (m *merger) isTooOld(o *order, r *Result) (bool, error) {
	switch {
	case m.update.Received.Sub(o.placed) > MaxOrderAge:
		return true, nil
	case o.clickID != "" || m.assign != nil || m.store.Created.Sub(o.placed) <= m.window:
		return false, nil
	case !m.detailed:
		return true, nil
	}
	e, _, err := m.sameSale(o, r, r.ClickID)
	return e == nil, err
}

// hasLateCoupon reports whether the partner of the order's own coupon got it only after the order was placed, and
// the store connected.
func (m *merger) hasLateCoupon(o *order) (bool, error) {
	if o.own.Coupon == "" || o.isRenewal() {
		return false, nil
	}
	return partners.GotCouponAfter(m.tx, o.own.Partner, o.own.Coupon, later(o.placed, m.store.Created).Add(connectionGrace))
}

// compute returns the status and revenue of o, after the refunds and disputes of its payments. If the
// order is rejected, compute also returns why. These are the rules of [module.LevelLedger].
func (m *merger) compute(o *order) (conversions.Version, conversions.Reason, error) {
	s := &o.snapshot
	status := s.Status
	reason := s.Reason
	total := s.Total.Decimal()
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
		status = conversions.Rejected
		reason = conversions.ReasonRefunded
		revenue = money.Decimal{}
	case refunded.IsPositive():
		revenue = revenue.Mul(total.Sub(refunded)).DivRound(total, scale)
	}
	return conversions.Version{Status: status, Payout: money.Amount(revenue.StringFixed(scale)), Currency: s.Currency}, reason, nil
}

// book enters r.Version into the ledger, and completes r. If the order's credit has moved to another
// click, book first withdraws the conversion of the previous click.
func (m *merger) book(o *order, r *Result, reason conversions.Reason) error {
	report, err := m.reportOf(o, r)
	if err != nil {
		return err
	}
	if o.clickID != "" && o.clickID != report.ClickID {
		if err := m.withdraw(o); err != nil {
			return err
		}
		report.TxID = r.Order
	}
	if report.ClickID == "" {
		r.Outcome = Uncredited
		return nil
	}
	report.Repeated = o.booked.Equal(&r.Version)
	if reason != 0 {
		revenue, _ := o.inStoreCurrency(cmp.Or(o.snapshot.Revenue, "0"))
		report.Rejection = conversions.Rejection{Reason: reason, Revenue: revenue}
	}
	e, changed, err := m.ledger.Book(&report)
	if err != nil {
		return err
	}
	o.clickID = e.ClickID
	o.txID = e.TxID
	o.booked = r.Version
	switch current := e.Current(); {
	case changed:
		r.Outcome = Booked
	case current.Source == conversions.SourceManual && !current.Equal(&r.Version):
		r.Outcome = Overridden
	default:
		r.Outcome = Unchanged
	}
	r.Partner = e.Partner
	r.Refunded = !e.Current().Refund.IsZero()
	r.InReview = m.detailed && e.InReview()
	switch a := m.assign; {
	case a == nil:
		return nil
	case report.Assigned && e.Partner == a.Partner:
		return conversions.RecordCredit(m.tx, e, "", a.Partner)
	}
	r.Partner = m.assign.Partner
	return m.ledger.Assign(e, m.assign.Partner, m.assign.By, m.update.Received)
}

// reportOf returns the report that credits r.Version to the click, coupon or partner of o. Its click ID is empty
// if there is none.
func (m *merger) reportOf(o *order, r *Result) (report conversions.OrderReport, err error) {
	credit, u := o.credit(), m.update
	click, txID := credit.Click, cmp.Or(o.txID, r.Order)
	placeholder := func() Click { return Click{ID: conversions.CouponID(m.store.Name, r.Order), Time: u.Received} }
	if click.ID == "" && credit.Coupon != "" {
		click = placeholder()
	}
	report.Order, report.CouponPartner = conversions.Order{Store: m.store.Name, Number: r.Number, Coupon: credit.Coupon, BoughtBy: o.boughtBy}, credit.Partner
	if m.corrected {
		report.Order.Placed = o.placed.UnixMicro()
		report.CouponWins = m.couponWins
	}
	var decided *conversions.Entry
	if m.detailed {
		report.Doubts = m.doubtsOf(o, &r.Version)
		report.FollowsCoupon = true
		report.Inherits = o.renewal
		if report.LateCoupon, err = m.hasLateCoupon(o); err == nil {
			var doubts conversions.Doubts
			decided, doubts, err = m.decidedEntry(o, r, click.ID)
			report.Doubts |= doubts
		}
	}
	switch {
	case decided != nil && decided.ClickID == click.ID:
		txID = decided.TxID
	case decided != nil:
		if o.clickID == "" { // The author of the sale chose its partner.
			report.Assigned, report.CouponPartner = !decided.Assigned, decided.Partner
		}
		click, txID = Click{ID: decided.ClickID, Time: decided.Clicked, Domain: decided.Domain, Slug: decided.Slug}, decided.TxID
	case click.ID == "" && m.assign != nil:
		click = placeholder()
		report.Assigned = true
		report.CouponPartner = m.assign.Partner
	}
	report.Conversion = click.conversion(txID, r.Version)
	report.Reported = u.Received
	if report.Assigned && decided == nil {
		report.Credit(m.assign.Partner, m.assign.Link)
	}
	if click.ID == u.Credit.Click.ID {
		report.Attribution = u.Attribution
	}
	if o.isRenewal() {
		report.FirstOrder = cmp.Or(o.firstOrder, o.placed)
	}
	if m.corrected && o.isRenewal() && o.inherited.IsZero() && credit.Click.ID != "" && err == nil {
		var first time.Time
		first, err = m.ledger.FirstOrderOf(credit.Click.ID)
		report.FirstOrder = cmp.Or(first, report.FirstOrder)
	}
	return report, err
}
