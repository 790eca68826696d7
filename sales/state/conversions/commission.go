package conversions

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/sales/state/commission"
	"turnout/sales/state/statements"
)

// A Commission holds the terms that a conversion's partner had when it became a sale. The amounts
// are in [EntryVersion.Commission].
type Commission struct {
	commission.Terms

	// Decision is the result of reviewing the sale; see [Entry.InReview].
	Decision Decision
	Reviewer string
	Reviewed time.Time
}

// A Decision is the result of a review.
type Decision uint8

// The values of Decision are stored on disk, and must not change.
const (
	Undecided Decision = iota
	Approved
	Declined // the sale keeps its revenue, but earns no commission
)

// appendCommission appends the fields of e that flagCommission marks.
func (e *Entry) appendCommission(dst []byte) []byte {
	c := e.Commission
	dst = record.AppendBool(record.AppendTime(dst, e.FirstOrder), c != nil)
	if c == nil {
		return dst
	}
	dst = append(statements.AppendTerms(dst, &c.Terms), byte(c.Decision))
	if c.Decision == Undecided {
		return dst
	}
	return record.AppendTime(record.AppendString(dst, c.Reviewer), c.Reviewed)
}

func (e *Entry) readCommission(d *record.Decoder) {
	e.FirstOrder = d.Time("time of the first order")
	if !d.Bool("commission") {
		return
	}
	c := &Commission{Terms: statements.ReadTerms(d), Decision: readDecision(d)}
	e.Commission = c
	if c.Decision != Undecided {
		c.Reviewer, c.Reviewed = d.String("reviewer"), d.Time("time of the review")
	}
}

func readDecision(d *record.Decoder) Decision {
	decision := d.Uvarint("decision")
	if decision > uint64(Declined) {
		d.Fail("decision")
	}
	return Decision(decision)
}

// firstSale returns the first version of e that is a sale, or nil if there is none. e may be nil.
func (e *Entry) firstSale() *EntryVersion {
	if e == nil {
		return nil
	}
	if i := slices.IndexFunc(e.Versions, func(v EntryVersion) bool { return v.state() == Sale }); i >= 0 {
		return &e.Versions[i]
	}
	return nil
}

// orderTime returns when the order of e was placed, or else when e became a sale. The payment of a renewal can arrive
// weeks after its period has begun.
func (e *Entry) orderTime() time.Time {
	if e.Order.Placed != 0 {
		return e.Order.placedAt()
	}
	if sale := e.firstSale(); sale != nil {
		return sale.Time
	}
	return e.Time()
}

// setCommission sets e.Commission if e has just become a sale or got its partner, and calculates the
// commission of each version. old is the stored entry, or nil.
func (l *ledgerTx) setCommission(old, e *Entry) error {
	sale := e.firstSale()
	switch {
	case old != nil && old.Partner == e.Partner && old.firstSale() != nil && (old.Commission != nil || old.Assigned == e.Assigned):
		if e.Commission == nil {
			e.Commission = old.Commission
		}
		if c := e.Commission; c != nil && c.Decision == Approved && e.Doubts&^old.Doubts != 0 {
			e.Commission = &Commission{Terms: c.Terms} // The reviewer didn't know of the new doubt.
		}
	case e.Partner == "" || sale == nil || sale.Source == SourceUnknown && !e.Assigned:
		e.Commission = nil // The terms of a sale from before the ledger are unknown.
	default:
		terms, err := l.termsAt(e.Partner, sale.Time)
		if terms == nil && err == nil && e.Assigned {
			terms, err = partnersOf(l.tx).Commission(l.tx, e.Partner)
		}
		if err != nil {
			return err
		}
		e.Commission = nil
		if terms != nil {
			e.Commission = &Commission{Terms: *terms}
		}
	}
	c := e.Commission
	if c == nil && (old == nil || old.Commission == nil) {
		return nil
	}
	earns := c != nil && sale != nil && c.Decision != Declined && (e.FirstOrder.IsZero() || c.CoversRenewal(e.FirstOrder, e.orderTime()))
	e.Versions = slices.Clone(e.Versions) // e may share them with old.
	hadRevenue := false
	for i := range e.Versions {
		v := &e.Versions[i]
		v.Commission, v.CommissionCurrency = "", ""
		if !earns || v.state() != Sale {
			continue
		}
		// A sale that is reduced to nothing loses even a fixed amount.
		if !hadRevenue || !v.Payout.IsZero() {
			v.Commission, v.CommissionCurrency = c.Of(v.Payout, v.Currency), c.CurrencyFor(v.Currency)
		}
		hadRevenue = hadRevenue || !v.Payout.IsZero()
	}
	return nil
}

// termsAt returns the terms that a partner had at the given time, or nil if it had no commission.
func (l *ledgerTx) termsAt(partner string, at time.Time) (*commission.Terms, error) {
	terms, changed, err := statements.FormerTerms(l.tx, partner, at)
	if changed || err != nil {
		return terms, err
	}
	if terms, cached := l.terms[partner]; cached {
		return terms, nil
	}
	if l.terms == nil {
		l.terms = map[string]*commission.Terms{}
	}
	l.terms[partner], err = partnersOf(l.tx).Commission(l.tx, partner)
	return l.terms[partner], err
}

// updateStatements books the change from old, which may be nil, to e on the partners' statements.
func (l *ledgerTx) updateStatements(old, e *Entry) error {
	if old != nil && old.Commission != nil && (old.Partner != e.Partner || e.Commission == nil) {
		s := old.statementSale()
		s.Changed = e.Current().Time
		if err := statements.Book(l.tx, &s); err != nil {
			return err
		}
	}
	c, current := e.Commission, e.Current()
	if c == nil {
		return nil
	}
	s := e.statementSale()
	s.New = old == nil
	if sale := e.firstSale(); sale != nil {
		s.Sold, s.Due = sale.Time, c.Due(sale.Time)
	}
	if current.state() == Sale {
		currency := c.CurrencyFor(current.Currency)
		s.Amounts = statements.Amounts{
			Sales: 1, Revenue: current.Payout.Decimal(), Currency: current.Currency, Commission: current.Commission.Decimal(), CommissionCurrency: currency,
		}
		if current.Commission == "" {
			s.Commission = money.Decimal{}.Round(int32(commission.MinorDigits(currency)))
		}
	}
	s.Hold = l.hold(e)
	switch {
	case old != nil && old.Commission != nil && old.Commission.Decision != c.Decision && c.Decision != Undecided:
		s.Reason, s.Changed = statements.KindReview, c.Reviewed
	case old != nil && old.Partner != e.Partner && e.Assigned:
	case current.state() == Rejected || current.state() == Sale && (current.Source != SourceManual || current.Refund != ""):
		s.Reason = statements.KindRefund // Book checks that the revenue has decreased.
	}
	return statements.Book(l.tx, &s)
}

// hold returns why the commission of e is held, apart from its holding period.
func (l ledgerView) hold(e *Entry) statements.Hold {
	switch {
	case e.Commission != nil && e.InReview():
		return statements.HoldReview
	case e.Commission != nil && !e.Assigned && e.Click == ClickUnknown && l.index.Get(idKey(keyWaiting, e.ID)) != nil:
		return statements.HoldClick
	}
	return statements.NotHeld
}

// statementSale describes e, which must have a commission, as a correction to zero amounts.
func (e *Entry) statementSale() statements.Sale {
	link := e.Slug
	switch {
	case e.ByCoupon:
		link = "" // The link is not the partner's.
	case e.Domain != "*" && e.Slug != "":
		link = e.Domain + "/" + e.Slug
	}
	return statements.Sale{
		Partner: e.Partner, Number: e.ID.serial(), Renewal: !e.FirstOrder.IsZero(), Changed: e.Current().Time, Reason: statements.KindCorrection,
		Order: statements.Order{ClickID: e.ClickID, TxID: e.OrderNumber(), Number: e.Order.Number, Coupon: e.CreditedCoupon(), Link: link, Rate: e.Commission.Rate()},
	}
}

// ChangeTerms records a change of a partner's commission; see [statements.ChangeTerms]. It does
// nothing while there is no ledger, because older members must be able to read this node's snapshots.
func ChangeTerms(tx *module.Tx, partner string, from, to *commission.Terms, at time.Time) error {
	if m, err := viewLedger(tx.Bolt).readMeta(); err != nil || m.state == LedgerOff {
		return err
	}
	return statements.ChangeTerms(tx, partner, from, to, at)
}

// ErrNothingToReview is returned for the review of a conversion that needs none.
var ErrNothingToReview = errors.New("only a sale that was held for review can be reviewed")

// Review is the command that approves or declines a commission that is held for review. A later review
// replaces an earlier one. For a sale that lacks its partner, either decision leaves it without one.
type Review struct {
	ID       EntryID
	Decision Decision
	By       string
}

// AppendBody implements [module.Command].
func (c Review) AppendBody(dst []byte) []byte {
	return record.AppendString(binary.AppendUvarint(append(dst, c.ID[:]...), uint64(c.Decision)), c.By)
}

// DecodeReview decodes a command written by [Review.AppendBody].
func DecodeReview(d *record.Decoder) (c Review, err error) {
	copy(c.ID[:], d.Take(len(c.ID), "entry id"))
	if c.Decision, c.By = readDecision(d), d.String("reviewer"); c.Decision == Undecided {
		d.Fail("decision")
	}
	return c, d.Done()
}

// Apply stores the decision. It refuses with [module.ErrNotFound] or [ErrNothingToReview].
func (c Review) Apply(_ *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	l, err := beginLedger(tx)
	if err != nil {
		return module.Result{}, err
	}
	old, err := l.entry(c.ID)
	switch {
	case err != nil:
		return module.Result{}, err
	case old == nil:
		return module.Result{Refusal: module.ErrNotFound}, nil
	case !old.lacksPartner() && (old.Commission == nil || !old.doubted() && !old.reviewed()):
		return module.Result{Refusal: ErrNothingToReview}, nil
	case old.Commission != nil && old.Commission.Decision == c.Decision:
		return module.Result{Index: at.Index}, nil
	}
	e := old.clone()
	decision := map[string]string{"decision": "rejected", "partner": e.Partner}
	if c.Decision == Approved {
		decision["decision"] = "approved"
	}
	if e.lacksPartner() {
		e.Assigned, e.Doubts = true, 0
	} else {
		e.Commission = &Commission{Terms: old.Commission.Terms, Decision: c.Decision, Reviewer: c.By, Reviewed: at.Time}
	}
	if err := cmp.Or(tx.Record(ReviewKind, e.label(), nil, decision), l.put(old, e)); err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index}, l.flush()
}

// ReviewConversion replicates c, and returns the index of the write. It must be called on the leader.
// It fails like [Review.Apply], or with a common write error (see raftstore.Store.Put).
func (s *Conversions) ReviewConversion(ctx context.Context, c Review) (uint64, error) {
	r, err := s.log.Propose(ctx, c)
	return r.Index, err
}
