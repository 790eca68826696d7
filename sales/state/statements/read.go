package statements

import (
	"bytes"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/raftstore/module"
)

// A Statement summarizes the lines of one partner in one month.
type Statement struct {
	Partner string
	Month   Month
	Totals
	Payment  *Payment  // nil unless the statement is paid
	Reopened []Payment // the payments that were taken back, oldest first
	// Unpaid lists the partner's earlier months that have lines and are not paid.
	Unpaid []Month
	// Opening and Closing are the partner's balance, including what is held, before and after the month.
	Opening, Closing Money
	// Transfers lists the money that was sent or came back in the month, whichever lines it paid.
	Transfers []Transfer
	// Owed covers all months.
	Owed Owed
	// Restore is not nil if the statement may have been paid, and a restore has forgotten that.
	Restore *Restore
	// PendingPayout is the ID of the pending payout that includes the partner. It is empty for a paid statement.
	PendingPayout string
}

func (v view) statement(partner string, m Month, now time.Time) (Statement, error) {
	b, err := v.books(partner, m, now)
	if err != nil {
		return Statement{}, err
	}
	return v.statementIn(&b, partner, m)
}

// statementIn returns the statement for month m, whose totals b must have.
func (v view) statementIn(b *books, partner string, m Month) (st Statement, err error) {
	st = Statement{Partner: partner, Month: m, Totals: *b.totals[m], Owed: b.owed()}
	if p, paid := b.payments[m]; paid {
		st.Payment = &p
	}
	if err := v.getJSON(monthKey(keyReopened, partner, m), &st.Reopened); err != nil {
		return st, err
	}
	st.Unpaid = slices.DeleteFunc(slices.Clone(st.Owed.Months), func(other Month) bool { return other >= m })
	if st.Owed.LastSent, err = v.lastSent(partner); err != nil {
		return st, err
	}
	c, err := v.calendar()
	if err != nil {
		return st, err
	}
	b.setBalances(&st, c)
	if st.Payment == nil {
		reserved, err := v.reservation(partner)
		if err != nil {
			return st, err
		}
		st.PendingPayout = reserved.payout
	}
	st.Restore, err = v.restoreOf(&st)
	return st, err
}

// Owed adds up the partner's open statements, and lists their months.
type Owed struct {
	Totals
	Months []Month
	// LastSent is when the partner's payout details were last used for a payment. It is zero before the first one.
	LastSent time.Time
}

// partners returns the names of the partners that have ever had a line or a transfer.
func (v view) partners() map[string]bool {
	names, c := map[string]bool{}, v.Cursor()
	for _, kind := range []byte{keyLine, keyTransfer} {
		for k, _ := c.Seek([]byte{kind}); k != nil && k[0] == kind; {
			name, _, _ := bytes.Cut(k, []byte{0})
			names[string(name[1:])] = true
			k, _ = c.Seek(append(bytes.Clone(name), 1))
		}
	}
	return names
}

// HasStatements reports whether the named partner, which may have been deleted, has ever had a line or a transfer.
func (s *Statements) HasStatements(partner string) (found bool, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		found = viewOf(tx).has(partnerKey(keyLine, partner)) || viewOf(tx).has(partnerKey(keyTransfer, partner))
		return nil
	})
	return found, err
}

// StatementsOf returns the statements of a month as they are at the given time, sorted by partner. It
// omits a statement that has no lines, payment or other open months, unless its partner is in
// always.
func (s *Statements) StatementsOf(m Month, now time.Time, always []string) (list []Statement, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		v := viewOf(tx)
		names := v.partners()
		for _, name := range always {
			names[name] = true
		}
		for _, name := range slices.Sorted(maps.Keys(names)) {
			st, err := v.statement(name, m, now)
			if err != nil {
				return err
			}
			isOwed := len(st.Owed.Months) > 0 || len(st.Owed.Payable) > 0
			if st.Lines > 0 || st.Payment != nil || len(st.Transfers) > 0 || isOwed || slices.Contains(always, name) {
				list = append(list, st)
			}
		}
		return nil
	})
	return list, err
}

// StatementHistory returns a partner's statements that have lines or transfers, newest first, as they are at the
// given time.
func (s *Statements) StatementHistory(partner string, now time.Time) (list []Statement, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		v := viewOf(tx)
		b, err := v.books(partner, 0, now)
		if err != nil {
			return err
		}
		c, err := v.calendar()
		if err != nil {
			return err
		}
		months := slices.Clone(b.months)
		for _, t := range b.transfers {
			months = append(months, c.monthOf(t.Date))
		}
		slices.Sort(months)
		for _, m := range slices.Backward(slices.Compact(months)) {
			if b.totals[m] == nil || v.isPaid(partner, m) {
				t, err := v.totals(partner, m, now)
				if err != nil {
					return err
				}
				b.totals[m] = &t
			}
			st, err := v.statementIn(&b, partner, m)
			if err != nil {
				return err
			}
			list = append(list, st)
		}
		return nil
	})
	return list, err
}

// A Query selects a page of the lines of a statement.
type Query struct {
	Partner string
	Month   Month
	Now     time.Time // decides whose holding periods have ended
	HeldFor Hold      // if not NotHeld, only the lines that are held for this reason are selected
	Cursor  string    // [Page.Next] of the preceding page; empty for the first page
	Limit   int
}

// A Page holds lines in the order in which their sales were booked.
type Page struct {
	Lines []Line
	Paid  bool
	Next  string // empty after the last page
}

// ErrStaleCursor is returned if a statement was paid or reopened after the preceding page was read.
var ErrStaleCursor = errors.New("the statement was paid or reopened after the preceding page was read; start again")

// Statement returns a statement and a page of its lines, as they are at one moment. It fails with
// [module.ErrBadCursor] or [ErrStaleCursor].
func (s *Statements) Statement(q Query) (st Statement, page Page, err error) {
	err = s.log.View(func(tx *bbolt.Tx) (err error) {
		if page, err = viewOf(tx).page(q); err == nil {
			st, err = viewOf(tx).statement(q.Partner, q.Month, q.Now)
		}
		return err
	})
	return st, page, err
}

// StatementLines is like [Statements.Statement], but reads only the page.
func (s *Statements) StatementLines(q Query) (page Page, err error) {
	err = s.log.View(func(tx *bbolt.Tx) (err error) {
		page, err = viewOf(tx).page(q)
		return err
	})
	return page, err
}

func (v view) page(q Query) (page Page, err error) {
	// A cursor consists of the sale and line numbers of the next line, and whether the statement is paid.
	prefix, state := monthKey(keyLine, q.Partner, q.Month), byte(0)
	if page.Paid = v.isPaid(q.Partner, q.Month); page.Paid {
		state = 1
	}
	from := prefix
	if q.Cursor != "" {
		b, err := hex.DecodeString(q.Cursor)
		switch {
		case err != nil || len(b) != 9:
			return page, module.ErrBadCursor
		case b[8] != state:
			return page, ErrStaleCursor
		}
		from = slices.Concat(prefix, b[:8])
	}
	err = v.scan(prefix, from, func(key, body []byte, p *packedLine) (bool, error) {
		switch {
		case q.HeldFor != NotHeld && (page.Paid || heldFor(p.hold, p.due, q.Now) != q.HeldFor):
			return true, nil
		case len(page.Lines) >= q.Limit:
			page.Next = hex.EncodeToString(append(bytes.Clone(key[len(prefix):]), state))
			return false, nil
		}
		l, err := decodeLine(key, body)
		page.Lines = append(page.Lines, l)
		return true, err
	})
	if err != nil || page.Paid {
		return page, err
	}
	return page, v.markCovered(q, page.Lines)
}
