// Package statements replicates what each partner has earned, and which of it has been paid.
//
// A statement consists of the lines of one partner in one calendar month. The ledger of
// conversions calls [Book] in the transaction that changes a sale, and Book adds a line for the
// difference. Lines don't refer to the ledger or to the partner's settings, and are never pruned, so
// they outlive both.
//
// # Invariants
//
//  1. The lines of a sale add up to its current revenue and commission. The amounts of a line never
//     change, and no line is ever deleted.
//  2. Each line is on exactly one statement.
//  3. A paid statement has only the lines that were paid, and nothing changes it except [Reopen]. A
//     line that belongs in a paid month goes to the next month that is open.
//  4. A partner is in at most one pending [Payout], and no statement can be marked as paid meanwhile. Marking
//     the payout as paid records exactly its amounts, as a [Transfer] each, and moves no line. A payout
//     from before [module.LevelAccounts] pays the lines that it has reserved instead.
//  5. In each currency, what is payable equals the lines that aren't held, minus the payments of
//     statements and the transfers.
//
// Together, they ensure that no commission is lost or paid twice.
package statements

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// Bucket is the name of the bucket in links.db.
const Bucket = "statements"

// Each key consists of a kind, the partner's name, a zero byte and the fields in the comment. Months
// and numbers are u32, and times are Unix microseconds as u64, all big endian.
const (
	keyLine     = 'l' // month · sale number · line number → Line
	keyPayment  = 'p' // month → Payment
	keyReopened = 'r' // month → list of the Payments that were taken back
	keyTerms    = 't' // time → the partner's terms until that time; empty if there were none
	keyReserved = 'x' // nothing → the partner's lines in a pending payout
	keyTransfer = 'm' // number → Transfer
	keyPayout   = 'o' // nothing, and an ID in place of the partner → Payout
)

func partnerKey(kind byte, partner string) []byte {
	return append(append(append(make([]byte, 0, len(partner)+14), kind), partner...), 0)
}

func monthKey(kind byte, partner string, m Month) []byte {
	return binary.BigEndian.AppendUint32(partnerKey(kind, partner), uint32(m))
}

func monthIn(fields []byte) Month { return Month(binary.BigEndian.Uint32(fields)) }

// A Month is a calendar month, as the number of months since the year 0.
type Month uint32

// MonthOf returns the month in UTC that contains t. See also [Statements.MonthAt].
func MonthOf(t time.Time) Month {
	year, month, _ := t.UTC().Date()
	return Month(year*12 + int(month) - 1)
}

// ParseMonth parses a month such as "2026-12".
func ParseMonth(text string) (Month, error) {
	t, err := time.Parse("2006-01", text)
	if err != nil {
		return 0, fmt.Errorf("%.40q is not a month; want one like 2026-12", text)
	}
	return MonthOf(t), nil
}

func (m Month) String() string { return fmt.Sprintf("%04d-%02d", uint32(m/12), uint32(m%12+1)) }

// Statements gives a node access to the cluster's statements. It is safe for concurrent use.
type Statements struct {
	log      module.Log
	payLines int64 // maxPayLines, except in tests
}

// New returns a Statements that replicates through log.
func New(log module.Log) *Statements { return &Statements{log, maxPayLines} }

// A view reads Bucket in one transaction.
type view struct{ *bbolt.Bucket }

func viewOf(tx *bbolt.Tx) view { return view{tx.Bucket([]byte(Bucket))} }

func (v view) isPaid(partner string, m Month) bool {
	return v.Get(monthKey(keyPayment, partner, m)) != nil
}

// firstOpen returns the partner's first month that is not paid and not before m.
func (v view) firstOpen(partner string, m Month) Month {
	for v.isPaid(partner, m) {
		m++
	}
	return m
}

// months returns the months in which the partner has lines, in order.
func (v view) months(partner string) (months []Month) {
	prefix, c := partnerKey(keyLine, partner), v.Cursor()
	for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix); {
		m := monthIn(k[len(prefix):])
		months = append(months, m)
		k, _ = c.Seek(monthKey(keyLine, partner, m+1))
	}
	return months
}

// has reports whether any key starts with prefix.
func (v view) has(prefix []byte) bool {
	k, _ := v.Cursor().Seek(prefix)
	return bytes.HasPrefix(k, prefix)
}

// Check returns an error if key and body are not a valid record of Bucket.
func Check(key, body []byte) (err error) {
	_, fields, _ := bytes.Cut(key, []byte{0})
	switch kind, n := key[0], len(fields); {
	case kind == keyLine && n == 12:
		_, err = decodeLine(key, body)
	case kind == keyPayment && n == 4:
		err = decodeJSON(body, new(Payment))
	case kind == keyTransfer && n == 4:
		err = decodeJSON(body, new(Transfer))
	case kind == keyReopened && n == 4:
		err = decodeJSON(body, new([]Payment))
	case kind == keyTerms && n == 8:
		_, err = decodeFormerTerms(body)
	case kind == keyReserved && n == 0:
		_, err = decodeReservation(body)
	case kind == keyPayout && n == 0:
		err = decodeJSON(body, new(Payout))
	case bytes.Equal(key, keyRestore):
		err = decodeJSON(body, new(Restore))
	case bytes.Equal(key, keyCalendar):
		_, err = DecodeSetCalendar(new(record.Decode(body)))
	default:
		err = fmt.Errorf("%w: key %q of a statement", record.ErrCorrupt, key)
	}
	return err
}
