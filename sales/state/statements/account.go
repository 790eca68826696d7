package statements

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"turnout/internal/money"
)

// An account holds the money that was sent to a partner. Transfers belong to no statement, so which lines they have
// paid is worked out when they are read.
type account struct {
	transfers []Transfer // in the order in which they were recorded
	payments  map[Month]Payment
	// credit is the part of the transfers that no paid statement has used. It has each currency that was ever sent, even if
	// nothing is left, because a refund in that currency may be in a later month than its sale.
	credit Money
}

func (v view) account(partner string) (a account, err error) {
	if a.transfers, err = v.transfers(partner); err != nil {
		return a, err
	}
	a.credit, a.payments = Money{}, map[Month]Payment{}
	for _, t := range a.transfers {
		a.credit.Add(t.money())
	}
	prefix, c := partnerKey(keyPayment, partner), v.Cursor()
	for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = c.Next() {
		var p Payment
		if err := v.getJSON(k, &p); err != nil {
			return a, err
		}
		a.payments[monthIn(k[len(prefix):])] = p
		a.credit.Sub(parseMoney(p.Covered))
	}
	return a, nil
}

// books holds all statements of a partner at one time.
type books struct {
	account
	months []Month // those that have lines, in order
	totals map[Month]*Totals
	// rest is the credit that no payable line has used. It is negative if a returned transfer had paid statements that
	// are still marked as paid.
	rest Money
}

// books adds up the partner's statements, and spends the credit on their payable amounts, oldest first. Of the paid
// statements, it reads the lines of only the one for month m.
func (v view) books(partner string, m Month, now time.Time) (b books, err error) {
	if b.account, err = v.account(partner); err != nil {
		return b, err
	}
	b.months = v.months(partner)
	b.totals = map[Month]*Totals{m: {}}
	for _, month := range b.months {
		if p, paid := b.payments[month]; paid && month != m {
			b.totals[month] = &Totals{Commission: parseMoney(p.Amount).Add(parseMoney(p.Covered))}
			continue
		}
		t, err := v.totals(partner, month, now)
		if err != nil {
			return b, err
		}
		b.totals[month] = &t
	}
	b.rest = maps.Clone(b.credit)
	for currency := range b.credit {
		// A payout deducts the negative months, so they go first.
		for _, month := range b.months {
			if amount := b.totals[month].Payable[currency]; amount.IsNegative() {
				b.cover(month, currency, amount)
			}
		}
		for _, month := range b.months {
			amount, left := b.totals[month].Payable[currency], b.rest[currency]
			if amount.GreaterThan(left) {
				amount = left
			}
			if amount.IsPositive() {
				b.cover(month, currency, amount)
			}
		}
	}
	b.rest.dropZeros()
	return b, nil
}

// cover spends credit on an amount that is payable in month m.
func (b *books) cover(m Month, currency string, amount money.Decimal) {
	t, part := b.totals[m], Money{currency: amount}
	t.Paid = t.Paid.Add(part)
	t.Payable.Sub(part)
	if t.Payable[currency].IsZero() {
		delete(t.Payable, currency)
	}
	b.rest.Sub(part)
}

// isOpen reports whether month m has lines that remain to be paid.
func (b *books) isOpen(m Month) bool {
	_, paid := b.payments[m]
	t := b.totals[m]
	return !paid && len(t.Payable)+len(t.Held) > 0
}

// owed adds up the open statements, and the difference between the transfers and the lines that they have paid.
func (b *books) owed() (o Owed) {
	for _, m := range b.months {
		if b.isOpen(m) {
			o.Add(b.totals[m])
			o.Months = append(o.Months, m)
		}
	}
	if len(b.rest) > 0 {
		o.Payable = o.Payable.Sub(b.rest)
		o.Paid = o.Paid.Add(b.rest)
	}
	return o
}

// allTransfers returns the transfers and the payments of statements, oldest first.
func (a *account) allTransfers() []Transfer {
	list := slices.Clone(a.transfers)
	for _, m := range slices.Sorted(maps.Keys(a.payments)) {
		p := a.payments[m]
		for _, currency := range slices.Sorted(maps.Keys(p.Amount)) {
			t := Transfer{Amount: p.Amount[currency], Currency: currency, Date: p.At, Reference: p.Reference, By: p.By, At: p.At, Payout: p.Payout}
			if !t.money()[currency].IsZero() {
				list = append(list, t)
			}
		}
	}
	slices.SortStableFunc(list, func(a, b Transfer) int { return a.Date.Compare(b.Date) })
	return list
}

// setBalances sets the opening balance, the transfers and the closing balance of st.
func (b *books) setBalances(st *Statement, c calendar) {
	st.Opening = Money{}
	for _, m := range b.months {
		if m < st.Month {
			st.Opening.Add(b.totals[m].Commission)
		}
	}
	sent := Money{}
	for _, t := range b.allTransfers() {
		switch m := c.monthOf(t.Date); {
		case m < st.Month:
			st.Opening.Sub(t.money())
		case m == st.Month:
			st.Transfers = append(st.Transfers, t)
			sent.Add(t.money())
		}
	}
	st.Opening.dropZeros()
	st.Closing = maps.Clone(st.Opening).Add(st.Commission).Sub(sent)
	st.Closing.dropZeros()
}

// markCovered marks the lines of a page that transfers have paid. They pay the lines of a month in order.
func (v view) markCovered(q Query, lines []Line) error {
	if len(lines) == 0 || !v.has(partnerKey(keyTransfer, q.Partner)) {
		return nil
	}
	b, err := v.books(q.Partner, q.Month, q.Now)
	if err != nil {
		return err
	}
	t := b.totals[q.Month]
	left, last := maps.Clone(t.Paid), map[string][]byte{}
	prefix := monthKey(keyLine, q.Partner, q.Month)
	err = v.scan(prefix, prefix, func(key, _ []byte, p *packedLine) (bool, error) {
		currency := string(p.commission.currency[:])
		if _, covered := left[currency]; covered && heldFor(p.hold, p.due, q.Now) == NotHeld {
			amount, _ := money.ParseDecimal(string(p.commission.text))
			left[currency] = left[currency].Sub(amount)
			if !left[currency].IsNegative() {
				last[currency] = key
			}
		}
		return true, nil
	})
	for i := range lines {
		l := &lines[i]
		l.Covered = l.HeldFor(q.Now) == NotHeld && bytes.Compare(l.key(q.Partner), last[l.CommissionCurrency]) <= 0
	}
	return err
}
