package stores

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"strings"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/sales/state/conversions"
)

// The types in this file describe an order's money. They were added in [module.LevelCredit], so they are encoded
// after the older fields of commands and records, and only if they are set.

// A Stage specifies how far an order has been paid.
type Stage uint8

// The values of Stage are stored on disk, and must not change. The zero value marks a snapshot without details.
const (
	Awaiting  Stage = iota + 1 // the order is a sale once one of its payments is captured, and is not booked until then
	Unpaid                     // the event shows no payment
	Promised                   // the order counts as a sale, but will be paid on delivery
	Unsettled                  // something has been paid, but the buyer or the store owes money, or the event omits the balance
	Settled                    // the payments and refunds match the order, which may be free
)

// Details describe the money of a [Snapshot]. The amounts, and the snapshot's Total, are in TotalCurrency if that
// is set.
type Details struct {
	Stage         Stage  `json:"stage"`
	TotalCurrency string `json:"total_currency,omitempty"`
	// Rate is the price of one unit of the snapshot's currency. It is empty if that is 1.
	Rate money.Amount `json:"rate,omitempty"`
	// Due is what the buyer has yet to pay or, if Overpaid is true, what the store has yet to refund. It is empty if
	// the event doesn't show that.
	Due      money.Amount `json:"due,omitempty"`
	Overpaid bool         `json:"overpaid,omitempty"`
	Refunded money.Amount `json:"refunded,omitempty"` // all money that went back, other than through a [Payment]
	// Unexplained is the part of Refunded that is not for anything that has left the order.
	Unexplained money.Amount `json:"unexplained,omitempty"`
	// Withheld is the value of returned items that their refunds have not paid back. Total includes it. It is set
	// from [module.LevelAccounts] on.
	Withheld money.Amount `json:"withheld,omitempty"`
	// Returned is set if the store doesn't itemize its refunds. It is the price of the goods that they are
	// taken to be for, which the snapshot's Revenue excludes.
	Returned money.Amount `json:"returned,omitempty"`
	Canceled bool         `json:"canceled,omitempty"`
	Coupons  string       `json:"coupons,omitempty"` // a result of [HashCoupons]
	// PaidAt is the time of the payment in Unix microseconds. It is set only if the snapshot's Rank is not a time, in
	// which case the snapshot replaces those of a lower rank instead of following them.
	PaidAt int64 `json:"paid_at,omitempty"`
}

// couponHashLen is the length of the hash of one coupon code.
const couponHashLen = 8

// HashCoupons returns the form in which an order's list of coupon codes is kept. A code can name its buyer.
func HashCoupons(codes ...string) (hashes string) {
	for _, code := range codes {
		sum := sha256.Sum256([]byte(strings.ToUpper(code)))
		hashes += hex.EncodeToString(sum[:couponHashLen/2])
	}
	return hashes
}

// flagWithheld is set in the first byte of encoded [Details], which has the stage, if Withheld follows.
const flagWithheld = 0x80

func (v *Details) append(dst []byte) []byte {
	if v.Withheld == "" {
		dst = append(dst, byte(v.Stage))
	} else {
		dst = record.AppendString(append(dst, byte(v.Stage)|flagWithheld), string(v.Withheld))
	}
	if v.Stage == 0 {
		return dst
	}
	dst = appendTexts(dst, v.TotalCurrency, string(v.Rate), string(v.Due), string(v.Refunded), string(v.Unexplained), string(v.Returned), v.Coupons)
	return binary.AppendVarint(record.AppendBool(record.AppendBool(dst, v.Overpaid), v.Canceled), v.PaidAt)
}

func readDetails(d *record.Decoder) Details {
	stage := Stage(readByte(d, "stage"))
	if stage == 0 {
		return Details{}
	}
	amount := func(what string) money.Amount { return money.Amount(d.String(what)) }
	var withheld money.Amount
	if stage&flagWithheld != 0 {
		withheld = amount("withheld amount")
	}
	return Details{
		Stage: stage &^ flagWithheld, Withheld: withheld,
		TotalCurrency: d.String("currency"), Rate: amount("exchange rate"), Due: amount("balance"), Refunded: amount("refunds"),
		Unexplained: amount("refunds"), Returned: amount("returns"), Coupons: d.String("coupons"), Overpaid: d.Bool("balance"),
		Canceled: d.Bool("cancellation"), PaidAt: d.Varint("time of payment"),
	}
}

// A Trash is a move of an order into or out of the store's trash.
type Trash uint8

// The values of Trash are stored on disk, and must not change.
const (
	Trashed Trash = iota + 1
	Restored
)

func (u *Update) hasDetails() bool {
	return u.Snapshot.Stage != 0 || u.Payment.hasDetails() || u.Trash != 0 || u.Part || u.BoughtBy != ""
}

// level returns the command level that is needed to book all of u.
func (u *Update) level() uint64 {
	switch {
	case u.isExtended() || u.Snapshot.Withheld != "":
		return module.LevelAccounts
	case u.hasDetails() || u.Attribution.Doubts != 0:
		return module.LevelCredit
	}
	return module.LevelLedger
}

func (u *Update) isExtended() bool { return u.Parent != "" || u.Exchange != Exchange{} }

// Flags in the details of an encoded [Update].
const (
	flagPart = 1 << iota
	flagBoughtBy
	flagExtended
	updateFlagsEnd
)

func (u *Update) appendDetails(dst []byte) []byte {
	dst = append(u.Payment.appendDetails(u.Snapshot.Details.append(dst)), byte(u.Trash))
	var flags byte
	if u.Part {
		flags = flagPart
	}
	var fields []byte
	if u.BoughtBy != "" {
		flags |= flagBoughtBy
		fields = record.AppendString(fields, string(u.BoughtBy))
	}
	if u.isExtended() {
		flags |= flagExtended
		fields = u.Exchange.append(record.AppendString(fields, u.Parent))
	}
	return append(append(dst, flags), fields...)
}

func (u *Update) readDetails(d *record.Decoder) {
	u.Snapshot.Details = readDetails(d)
	u.Payment.readDetails(d)
	u.Trash = Trash(readByte(d, "trash"))
	flags := readByte(d, "flags")
	if flags >= updateFlagsEnd {
		d.Fail("flags")
	}
	u.Part = flags&flagPart != 0
	if flags&flagBoughtBy != 0 {
		u.BoughtBy = conversions.PartnerSet(d.String("partners"))
	}
	if flags&flagExtended != 0 {
		u.Parent = d.String("order")
		u.Exchange = readExchange(d)
	}
}

// checkDetails returns an error if the details of u are malformed.
func (u *Update) checkDetails() error {
	s := &u.Snapshot
	if s.Stage > Settled || u.Trash > Restored || len(s.TotalCurrency) > 3 || len(s.Coupons)%couponHashLen != 0 || len(s.Coupons) > 1<<10 ||
		s.Rate != "" && s.Rate.IsZero() || !u.Exchange.valid() || u.Parent != "" && (u.Order == "" || u.Parent == u.Order) {
		return errors.New("the details of the order are malformed")
	}
	return cmp.Or(checkAmounts(s.Rate, s.Due, s.Refunded, s.Unexplained, s.Returned, s.Withheld), u.Payment.checkDetails())
}

// withoutExtension returns u as far as [module.LevelCredit] can book it.
func (u Update) withoutExtension() Update {
	if u.Parent != "" {
		u.Snapshot = Snapshot{}
	}
	u.Parent = ""
	u.Exchange = Exchange{}
	u.Snapshot.Withheld = ""
	return u
}

// withoutDetails returns u as far as the third release can book it. That release has no place for an order that
// awaits its payment, can't hold a canceled order for review, and takes a dispute to be about the whole payment.
func (u Update) withoutDetails() Update {
	switch s := &u.Snapshot; {
	case s.Stage == Awaiting:
		*s = Snapshot{}
	case s.Canceled:
		s.Status, s.Reason = conversions.Rejected, conversions.ReasonCanceled
	case s.Stage != 0 && s.Status == conversions.Sale:
		var a account
		a.advance(s)
		s.Revenue = a.revenue(s.Revenue)
	}
	p := &u.Payment
	u.Payment = Payment{ID: p.ID, Charged: p.Charged, Refunded: p.Refunded, Currency: p.Currency, Lost: p.Lost || len(p.Disputes) > 0}
	u.Snapshot.Details = Details{}
	u.Trash = 0
	u.Part = false
	u.BoughtBy = ""
	return u
}
