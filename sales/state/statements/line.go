package statements

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
)

// A Kind is the reason for a line.
type Kind uint8

// The values of Kind are stored on disk, and must not change.
const (
	KindSale       Kind = iota
	KindRenewal         // a sale that renews a subscription
	KindRefund          // a sale was refunded, in part or in full, or canceled
	KindCorrection      // a sale changed in another way
	KindReview          // a reviewer rejected the commission, or approved it after all
	KindBonus           // added by a person, without a sale
	KindDeduction       // a negative bonus
)

var kindNames = [...]string{"sale", "renewal", "refund", "correction", "review", "bonus", "deduction"}

func (k Kind) String() string { return kindNames[k] }

// A Hold is the reason why a line can't be paid yet.
type Hold uint8

// The values of Hold are stored on disk, and must not change.
const (
	NotHeld    Hold = iota
	HoldReview      // the sale needs a review, for example because its click was invalid
	HoldClick       // the click has not been found yet, so it may be invalid
	HoldPeriod      // the holding period has not ended; this value is never stored
)

var holdNames = [...]string{"", "review", "click", "period"}

func (h Hold) String() string { return holdNames[h] }

// ParseHold returns the Hold with the given name. The name of NotHeld is empty.
func ParseHold(name string) (Hold, error) {
	for h, known := range holdNames {
		if name == known {
			return Hold(h), nil
		}
	}
	return 0, fmt.Errorf("is %.40q, want review, click or period", name)
}

// Amounts holds the revenue and commission of a sale, or a change to them.
type Amounts struct {
	Sales              int64 // number of sales: -1, 0 or 1
	Revenue            money.Decimal
	Currency           string
	Commission         money.Decimal
	CommissionCurrency string
}

// An Order describes a sale on its lines.
type Order struct {
	ClickID, TxID  string
	Number, Coupon string // the order number that people see and the coupon, if a store reported them
	Link           string // name of the clicked link at the time
	Rate           string // see [commission.Terms.Rate]
}

// A Line is one change to what a partner has earned for a sale.
type Line struct {
	Amounts
	Order
	Kind Kind
	Time time.Time
	Due  time.Time // end of the holding period; zero if there is none
	Note string    // only for a bonus or deduction
	// Covered means that transfers have paid the line, although its statement is open. It isn't stored.
	Covered bool

	hold         Hold
	month        Month
	sale, number uint32
}

// HeldFor returns why l can't be paid at the given time, or NotHeld. The result is meaningless if l
// is on a paid statement.
func (l *Line) HeldFor(now time.Time) Hold { return heldFor(l.hold, l.Due, now) }

func heldFor(stored Hold, due, now time.Time) Hold {
	if stored == NotHeld && due.After(now) {
		return HoldPeriod
	}
	return stored
}

func saleKey(partner string, m Month, sale uint32) []byte {
	return binary.BigEndian.AppendUint32(monthKey(keyLine, partner, m), sale)
}

func (l *Line) key(partner string) []byte {
	return binary.BigEndian.AppendUint32(saleKey(partner, l.month, l.sale), l.number)
}

// append encodes l. The fields that totals need come first; see packedLine.
func (l *Line) append(dst []byte) []byte {
	dst = binary.AppendVarint(record.AppendTime(append(dst, byte(l.hold)), l.Due), l.Sales)
	dst = record.AppendString(append(dst, l.Currency...), money.Format(l.Revenue))
	dst = record.AppendString(append(dst, l.CommissionCurrency...), money.Format(l.Commission))
	dst = record.AppendTime(append(dst, byte(l.Kind)), l.Time)
	for _, text := range [...]string{l.ClickID, l.TxID, l.Number, l.Coupon, l.Link, l.Rate} {
		dst = record.AppendString(dst, text)
	}
	if l.Kind >= KindBonus {
		dst = record.AppendString(dst, l.Note)
	}
	return dst
}

// A packedLine is the start of an encoded line. Its slices alias the record.
type packedLine struct {
	hold                Hold
	due                 time.Time
	sales               int64
	revenue, commission packedAmount
}

type packedAmount struct {
	currency [3]byte
	text     []byte
}

func (a *packedAmount) read(d *record.Decoder) {
	copy(a.currency[:], d.Take(len(a.currency), "currency"))
	a.text = d.Bytes("amount")
}

func (a *packedAmount) unpack(d *record.Decoder) (amount money.Decimal, currency string) {
	amount, ok := money.ParseDecimal(string(a.text))
	if !ok {
		d.Fail("amount")
	}
	return amount, string(a.currency[:])
}

func (p *packedLine) read(d *record.Decoder) {
	if p.hold = Hold(d.Uvarint("hold")); p.hold >= HoldPeriod {
		d.Fail("hold")
	}
	p.due, p.sales = d.Time("end of the holding period"), d.Varint("number of sales")
	p.revenue.read(d)
	p.commission.read(d)
}

func decodeLine(key, body []byte) (Line, error) {
	var p packedLine
	d, id := record.Decode(body), key[len(key)-12:]
	p.read(&d)
	l := Line{
		Amounts: Amounts{Sales: p.sales}, Due: p.due, hold: p.hold,
		month: Month(binary.BigEndian.Uint32(id)), sale: binary.BigEndian.Uint32(id[4:]), number: binary.BigEndian.Uint32(id[8:]),
	}
	l.Revenue, l.Currency = p.revenue.unpack(&d)
	l.Commission, l.CommissionCurrency = p.commission.unpack(&d)
	if l.Kind, l.Time = Kind(d.Uvarint("kind")), d.Time("time"); l.Kind > KindDeduction {
		d.Fail("kind")
	}
	l.Order = Order{
		ClickID: d.String("click id"), TxID: d.String("transaction"), Number: d.String("order number"), Coupon: d.String("coupon"),
		Link: d.String("link"), Rate: d.String("rate"),
	}
	if l.Kind >= KindBonus {
		l.Note = d.String("note")
	}
	if err := d.Done(); err != nil {
		return l, fmt.Errorf("decode line %q of a statement: %w", key, err)
	}
	return l, nil
}

// scan calls fn for each line whose key has the given prefix and is not less than from, until fn
// returns false. The arguments of fn are valid only during the call, and fn must not change the
// bucket.
func (v view) scan(prefix, from []byte, fn func(key, body []byte, p *packedLine) (more bool, err error)) error {
	var p packedLine
	c := v.Cursor()
	for k, value := c.Seek(from); bytes.HasPrefix(k, prefix); k, value = c.Next() {
		body, err := record.Unseal(k, value)
		if err != nil {
			return err
		}
		d := record.Decode(body)
		p.read(&d)
		if d.Err() != nil {
			return fmt.Errorf("decode line %q of a statement: %w", k, d.Err())
		}
		if more, err := fn(k, body, &p); !more || err != nil {
			return err
		}
	}
	return nil
}

// appendLines appends the lines whose keys have the given prefix to list.
func (v view) appendLines(list []Line, prefix []byte) ([]Line, error) {
	err := v.scan(prefix, prefix, func(key, body []byte, _ *packedLine) (bool, error) {
		l, err := decodeLine(key, body)
		list = append(list, l)
		return true, err
	})
	return list, err
}
