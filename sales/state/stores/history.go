package stores

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/shopspring/decimal"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/sales/state/conversions"
)

// orderDetails holds what an order's events have shown about its money, beyond the latest snapshot.
type orderDetails struct {
	states []state // sorted by their first ranks
	// promised is true if the order has counted as a sale without an event that shows its payment.
	promised bool
	waited   bool // an event has shown the order before its payment

	// paid is true if any snapshot shows a payment. paidAt and paidCoupons are those of the earliest one.
	paid        bool
	paidAt      int64 // in Unix microseconds
	paidCoupons string
	coupons     []ownedCoupon // the partners' coupons that the order has had at any time

	trashed, restored time.Time // when the latest such events were received
	firstPayment      bool      // the order is the first paid one of a subscription that began free
	lateCoupon        bool      // the order renews a subscription that had no credit when it was first paid for
}

// A state holds the amounts that an order has had at some time since its payment. Most events of an order repeat them.
type state struct {
	Snapshot       // with the lowest rank that had these amounts, and without the number and coupons
	last     int64 // the highest such rank
}

// maxStates limits the states of an order. It affects how commands are applied, so it must never change.
const maxStates = 64

// An ownedCoupon is a coupon code and the partner that has it.
type ownedCoupon struct{ code, partner string }

// mergeDetails merges the snapshot, the coupon and the move to the trash in u into o.
func (o *order) mergeDetails(u *Update) {
	if o.details == nil {
		o.details = &orderDetails{}
		o.details.note(&o.snapshot)
		o.details.noteCoupon(&o.own)
		if s := &o.snapshot; s.Stage == 0 && s.Status == conversions.Sale && o.own.Coupon != "" {
			// The order was sold before the upgrade, and keeps that coupon.
			o.details.paid = true
			o.details.paidAt = s.Rank
			o.details.paidCoupons = HashCoupons(o.own.Coupon)
		}
	}
	o.details.note(&u.Snapshot)
	o.details.noteCoupon(&u.Credit)
	switch u.Trash {
	case Trashed:
		o.details.trashed = later(o.details.trashed, u.Received)
	case Restored:
		o.details.restored = later(o.details.restored, u.Received)
	}
}

// note merges what s shows about payments.
func (o *orderDetails) note(s *Snapshot) {
	if s.Stage < Unsettled {
		o.promised = o.promised || s.Status == conversions.Sale && s.Stage != Awaiting
		o.waited = o.waited || s.Stage == Unpaid
		return
	}
	if at := cmp.Or(s.PaidAt, s.Rank); !o.paid || cmp.Or(cmp.Compare(at, o.paidAt), cmp.Compare(s.Coupons, o.paidCoupons)) < 0 {
		o.paid = true
		o.paidAt = at
		o.paidCoupons = s.Coupons
	}
	if s.Status != conversions.Rejected && s.PaidAt == 0 {
		o.addState(*s)
	}
}

func (o *orderDetails) addState(s Snapshot) {
	s.Number, s.Coupons = "", ""
	i := slices.IndexFunc(o.states, func(known state) bool {
		known.Rank = s.Rank
		return known.Snapshot == s
	})
	if i < 0 {
		o.states = append(o.states, state{s, s.Rank})
	} else {
		o.states[i].Rank, o.states[i].last = min(o.states[i].Rank, s.Rank), max(o.states[i].last, s.Rank)
	}
	slices.SortFunc(o.states, func(a, b state) int { return a.compare(&b.Snapshot) })
	if len(o.states) > maxStates {
		o.states = slices.Delete(o.states, 1, 2) // The first state shows the payment.
	}
}

// timeline returns the snapshots that the revenue of o follows from, oldest first. It leaves out those with a refund
// that has failed or was deleted later.
func (o *order) timeline() []Snapshot {
	var list []Snapshot
	repeatsLatest := false
	for _, s := range o.details.states {
		list = append(list, s.Snapshot)
		if s.last != s.Rank {
			s.Rank = s.last
			list = append(list, s.Snapshot)
		}
		s.Number, s.Coupons = o.snapshot.Number, o.snapshot.Coupons
		repeatsLatest = repeatsLatest || s.Snapshot == o.snapshot
	}
	slices.SortFunc(list, func(a, b Snapshot) int { return a.compare(&b) })
	if len(list) == 0 || !repeatsLatest && (o.snapshot.Stage != 0 || o.snapshot.Status == conversions.Sale) {
		list = append(list, o.snapshot)
	}
	for i := len(list) - 2; i >= 0; i-- {
		if list[i].Refunded.Compare(list[i+1].Refunded) > 0 {
			list = slices.Delete(list, i, i+1)
		} else if list[i].Withheld == "" && list[i].Refunded == list[i+1].Refunded {
			list[i].Withheld = list[i+1].Withheld // The snapshot is older than that field.
		}
	}
	deductExchanges(list)
	return list
}

// deductExchanges corrects the totals of a timeline. What a refund withholds looks like a fee that the buyer has paid
// in addition to the order. As far as the buyer owed money for other items at that time, it has paid for those instead.
func deductExchanges(timeline []Snapshot) {
	var exchanged, paidBefore, withheld money.Decimal
	for i := range timeline {
		s := &timeline[i]
		// paid is what the buyer has paid if nothing was exchanged, not counting any refunds.
		paid := s.Total.Decimal().Add(s.Refunded.Decimal()).Sub(s.Unexplained.Decimal())
		if s.Overpaid {
			paid = paid.Add(s.Due.Decimal())
		} else {
			paid = paid.Sub(s.Due.Decimal())
		}
		if part := decimal.Min(s.Withheld.Decimal().Sub(withheld), paid.Sub(paidBefore)); i > 0 && part.IsPositive() {
			exchanged = exchanged.Add(part)
		}
		paidBefore, withheld = paid, s.Withheld.Decimal()
		if exchanged.IsPositive() {
			s.Total = money.Amount(decimal.Max(s.Total.Decimal().Sub(exchanged), decimal.Zero).String())
		}
	}
}

func (o *orderDetails) noteCoupon(c *Credit) {
	if c.Coupon != "" && len(o.coupons) < maxLinked && !slices.ContainsFunc(o.coupons, func(known ownedCoupon) bool { return known.code == c.Coupon }) {
		o.coupons = append(o.coupons, ownedCoupon{c.Coupon, c.Partner})
	}
}

// chooseCoupon credits o to the first partner's coupon that it had when it was paid, or that it has now if it is
// unpaid. Its latest snapshot must list its coupons.
func (o *order) chooseCoupon() {
	hashes := o.snapshot.Coupons
	if o.details.paid {
		hashes = o.details.paidCoupons
	}
	o.own.Coupon, o.own.Partner = "", ""
	for hash := range slices.Chunk([]byte(hashes), couponHashLen) {
		if i := slices.IndexFunc(o.details.coupons, func(c ownedCoupon) bool { return HashCoupons(c.code) == string(hash) }); i >= 0 {
			o.own.Coupon, o.own.Partner = o.details.coupons[i].code, o.details.coupons[i].partner
			return
		}
	}
}

// completed reports whether o has ever been a sale, or needed no payment.
func (o *order) completed() bool { return o.details != nil && (o.details.paid || o.details.promised) }

// free reports whether the completed order o needed no payment at first.
func (o *order) free() bool {
	if states := o.details.states; len(states) > 0 {
		return states[0].Status == conversions.Lead
	}
	return o.details.paid && o.snapshot.Status == conversions.Lead
}

// paidAt returns the earliest time from which the completed order o is known to count.
func (o *order) paidAt() time.Time {
	if o.details.promised {
		return o.placed
	}
	return later(o.placed, time.UnixMicro(o.details.paidAt).UTC())
}

// lostCredit reports whether o has had a partner's coupon, but turned out to have no credit.
func (o *order) lostCredit() bool {
	return o.own.IsZero() && o.details != nil && len(o.details.coupons) > 0
}

func (o *orderDetails) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(o.states)))
	for i := range o.states {
		s := &o.states[i]
		dst = binary.AppendVarint(s.Details.append(s.append(dst)), s.last-s.Rank)
	}
	for _, flag := range []bool{o.promised, o.waited, o.paid, o.firstPayment, o.lateCoupon} {
		dst = record.AppendBool(dst, flag)
	}
	dst = record.AppendString(binary.AppendVarint(dst, o.paidAt), o.paidCoupons)
	dst = binary.AppendUvarint(record.AppendTime(record.AppendTime(dst, o.trashed), o.restored), uint64(len(o.coupons)))
	for _, c := range o.coupons {
		dst = appendTexts(dst, c.code, c.partner)
	}
	return dst
}

func (o *orderDetails) read(d *record.Decoder) {
	for range d.Count("number of states") {
		s := readSnapshot(d)
		s.Details = readDetails(d)
		o.states = append(o.states, state{s, s.Rank + d.Varint("rank")})
	}
	o.promised = d.Bool("promise")
	o.waited = d.Bool("late payment")
	o.paid = d.Bool("payment")
	o.firstPayment, o.lateCoupon = d.Bool("first payment"), d.Bool("late coupon")
	o.paidAt = d.Varint("time of payment")
	o.paidCoupons = d.String("coupons")
	o.trashed = d.Time("time")
	o.restored = d.Time("time")
	for range d.Count("number of coupons") {
		o.coupons = append(o.coupons, ownedCoupon{d.String("coupon"), d.String("partner")})
	}
}
