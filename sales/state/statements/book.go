package statements

import (
	"slices"
	"time"

	"turnout/internal/money"
	"turnout/raftstore/module"
)

// A Sale is the current state of a conversion, as far as it matters to one partner.
type Sale struct {
	Partner string
	Number  uint32 // identifies the conversion; lines are listed in this order
	New     bool   // the conversion is known to have no lines, which saves looking for them

	Order
	// Amounts are what the partner is credited with in total. They are zero for a conversion that is
	// not a sale, or no longer belongs to the partner.
	Amounts
	Sold    time.Time // when the conversion became a sale
	Renewal bool
	Due     time.Time // end of the holding period; zero if there is none
	Hold    Hold      // NotHeld, HoldReview or HoldClick

	// Changed and Reason describe the latest change, for a sale that already has lines.
	Changed time.Time
	Reason  Kind
}

// Book adds lines for the difference between s and the lines that it already has, and updates the
// holds of its lines. It must be called while a command is applied.
//
// A new line joins the sale's unpaid lines, so that a sale and its refund cancel out before either is
// paid. If there are none, or a transfer may have paid them, it goes to the first open month from its own time.
func Book(tx *module.Tx, s *Sale) (err error) {
	v := viewOf(tx.Bolt)
	v.FillPercent = 0.9 // Most lines are appended to their statement.
	var lines []Line
	if !s.New {
		for _, m := range v.months(s.Partner) {
			if lines, err = v.appendLines(lines, saleKey(s.Partner, m, s.Number)); err != nil {
				return err
			}
		}
	}
	unpaidHold := s.Hold
	if unpaidHold != NotHeld && tx.State.Level() >= module.LevelCredit && v.isPaidInFull(s, lines) {
		unpaidHold = NotHeld // The unpaid lines are a deduction, which no review can undo.
	}
	next := Line{Order: s.Order, Kind: s.Reason, Time: s.Changed, Due: s.Due, hold: unpaidHold, sale: s.Number, number: uint32(len(lines))}
	if len(lines) == 0 {
		next.Kind, next.Time = KindSale, s.Sold
		if s.Renewal {
			next.Kind = KindRenewal
		}
	}
	months, err := v.calendar()
	if err != nil {
		return err
	}
	next.month = months.monthOf(next.Time)
	transferred := false
	if len(lines) > 0 {
		first := lines[0]
		mayHavePaid := func(t Transfer) bool { return t.Currency == first.CommissionCurrency && !t.At.Before(first.Time) }
		if transferred, err = v.hasTransfer(s.Partner, mayHavePaid); err != nil {
			return err
		}
	}
	ownMonth := next.month
	joined := false
	for i := range lines {
		l := &lines[i]
		due, hold := l.Due, s.Hold
		if !v.isPaid(s.Partner, l.month) {
			next.month = l.month
			joined = true
			due = s.Due
			hold = unpaidHold
		} else if !joined {
			next.month = max(next.month, l.month)
		}
		// The hold of a paid line has no effect unless its statement is reopened.
		if l.hold == hold && l.Due.Equal(due) {
			continue
		}
		l.hold, l.Due = hold, due
		if err := tx.Put(v.Bucket, l.key(s.Partner), l.append(nil)); err != nil {
			return err
		}
	}
	if transferred {
		next.month = max(next.month, ownMonth)
	}
	next.month = v.firstOpen(s.Partner, next.month)
	changes := differences(lines, s.Amounts)
	if next.Kind == KindRefund && (len(changes) != 1 || changes[0].Sales >= 0 && !changes[0].Revenue.IsNegative()) {
		next.Kind = KindCorrection
	}
	for _, next.Amounts = range changes {
		if err := tx.Put(v.Bucket, next.key(s.Partner), next.append(make([]byte, 0, 128))); err != nil {
			return err
		}
		next.number++
	}
	return nil
}

// isPaidInFull reports whether the paid ones among the lines of s add up to more than its commission.
func (v view) isPaidInFull(s *Sale, lines []Line) bool {
	var paid money.Decimal
	for i := range lines {
		if l := &lines[i]; v.isPaid(s.Partner, l.month) && l.CommissionCurrency == s.CommissionCurrency {
			paid = paid.Add(l.Commission)
		}
	}
	return paid.Cmp(s.Commission) > 0
}

// differences returns the amounts that must be added to lines so that they add up to total. There is
// more than one result only if the sale's currency has changed.
func differences(lines []Line, total Amounts) []Amounts {
	list := []Amounts{total}
	for _, l := range lines {
		i := slices.IndexFunc(list, func(a Amounts) bool { return a.Currency == l.Currency && a.CommissionCurrency == l.CommissionCurrency })
		if i < 0 {
			i, list = 0, slices.Insert(list, 0, Amounts{Currency: l.Currency, CommissionCurrency: l.CommissionCurrency})
		}
		a := &list[i]
		a.Sales -= l.Sales
		a.Revenue = a.Revenue.Sub(l.Revenue)
		a.Commission = a.Commission.Sub(l.Commission)
	}
	return slices.DeleteFunc(list, func(a Amounts) bool { return a.Sales == 0 && a.Revenue.IsZero() && a.Commission.IsZero() })
}
