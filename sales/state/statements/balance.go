package statements

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
)

// A LineID identifies one of a partner's lines, whichever statement it is on. The number of the sale is in the low
// half, so that sorted IDs are close together.
type LineID uint64

func lineID(key []byte) LineID {
	numbers := key[len(key)-8:]
	return LineID(binary.BigEndian.Uint32(numbers[4:]))<<32 | LineID(binary.BigEndian.Uint32(numbers))
}

// appendLineIDs encodes ids as the differences between them in sorted order.
func appendLineIDs(dst []byte, ids []LineID) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(ids)))
	var last LineID
	for _, id := range slices.Sorted(slices.Values(ids)) {
		dst, last = binary.AppendUvarint(dst, uint64(id-last)), id
	}
	return dst
}

// readLineIDs returns the IDs that appendLineIDs has encoded, in sorted order.
func readLineIDs(d *record.Decoder) (ids []LineID) {
	var id LineID
	for range d.Count("number of lines") {
		id += LineID(d.Uvarint("line"))
		ids = append(ids, id)
	}
	return ids
}

func hasLine(sorted []LineID, key []byte) bool {
	_, found := slices.BinarySearch(sorted, lineID(key))
	return found
}

// A reservation lists the lines of one partner in a pending payout.
type reservation struct {
	payout string // empty if the partner isn't in a pending payout
	lines  []LineID
}

func (r reservation) append(dst []byte) []byte {
	return appendLineIDs(record.AppendString(dst, r.payout), r.lines)
}

func decodeReservation(body []byte) (reservation, error) {
	d := record.Decode(body)
	r := reservation{payout: d.String("payout"), lines: readLineIDs(&d)}
	if err := d.Done(); err != nil {
		return r, fmt.Errorf("decode the lines of a payout: %w", err)
	}
	return r, nil
}

func (v view) reservation(partner string) (reservation, error) {
	body, err := module.Get(v.Bucket, partnerKey(keyReserved, partner))
	if body == nil || err != nil {
		return reservation{}, err
	}
	return decodeReservation(body)
}

// sumOpenLines adds up the commissions of the partner's unpaid lines for which selects returns true. It omits the months
// without such lines.
func (v view) sumOpenLines(partner string, selects func(key []byte, p *packedLine) bool) (byMonth map[Month]Money, total Money, err error) {
	byMonth = map[Month]Money{}
	for _, m := range v.months(partner) {
		if v.isPaid(partner, m) {
			continue
		}
		var commission accumulator
		prefix := monthKey(keyLine, partner, m)
		if err := v.scan(prefix, prefix, func(key, _ []byte, p *packedLine) (bool, error) {
			if selects(key, p) {
				commission.add(&p.commission)
			}
			return true, nil
		}); err != nil {
			return nil, nil, err
		}
		if sum := commission.sum(); len(sum) > 0 {
			byMonth[m], total = sum, total.Add(sum)
		}
	}
	return byMonth, total, nil
}

// lastSent returns when the partner's payout details were last used: the time of the latest payment of any money, or
// of its export if it had one. It returns the zero time if there is no such payment.
func (v view) lastSent(partner string) (last time.Time, err error) {
	for _, m := range v.months(partner) {
		var p Payment
		if err := v.getJSON(monthKey(keyPayment, partner, m), &p); err != nil {
			return last, err
		}
		sent := p.At
		if p.Payout != "" {
			sent = p.ExportedAt
		}
		for _, text := range p.Amount {
			if amount, _ := money.ParseDecimal(text); amount.IsPositive() && sent.After(last) {
				last = sent
			}
		}
	}
	transfers, err := v.transfers(partner)
	for _, t := range transfers {
		if t.ExportedAt.After(last) {
			last = t.ExportedAt
		}
	}
	return last, err
}

// A Balance is what a partner is owed across all months.
type Balance struct {
	Partner       string
	Payable, Held Money
	Later         Money     // what would be payable too, but for the cut-off
	Payout        string    // ID of the pending payout that includes the partner, if any
	LastSent      time.Time // as in [Owed]
	Restore       *Restore  // as in [Statement]

	// These fields are set unless [Statements.PaysByAmount].
	Lines     map[string][]LineID // the payable lines, by the currency of their commission
	OpenLines int                 // includes the held lines
}

// PaysByAmount reports whether new payouts must have [Payout.ByAmount] set, which they do once all members support it.
func (s *Statements) PaysByAmount() bool { return s.log.Supports(module.LevelAccounts) }

// Balances returns the balances that aren't settled, as they are at the given time, sorted by partner. Unless cutoff is
// zero, what was earned from then on isn't payable, but refunds and deductions count whenever they came.
func (s *Statements) Balances(now, cutoff time.Time) (list []Balance, err error) {
	byAmount := s.PaysByAmount()
	err = s.log.View(func(tx *bbolt.Tx) error {
		v := viewOf(tx)
		for _, partner := range slices.Sorted(maps.Keys(v.partners())) {
			b, err := v.balance(partner, now)
			if err == nil && !cutoff.IsZero() {
				err = v.postpone(&b, now, cutoff)
			}
			if err == nil && !byAmount {
				err = v.listLines(&b, now)
			}
			if err != nil {
				return err
			}
			if len(b.Payable)+len(b.Held) > 0 {
				list = append(list, b)
			}
		}
		return nil
	})
	return list, err
}

func (v view) balance(partner string, now time.Time) (Balance, error) {
	all, err := v.books(partner, 0, now)
	if err != nil {
		return Balance{}, err
	}
	reserved, err := v.reservation(partner)
	if err != nil {
		return Balance{}, err
	}
	owed := all.owed()
	b := Balance{Partner: partner, Payable: owed.Payable, Held: owed.Held, Payout: reserved.payout}
	if i := slices.IndexFunc(owed.Months, func(m Month) bool { return len(all.totals[m].Payable) > 0 }); i >= 0 {
		if b.Restore, err = v.restoreSince(partner, owed.Months[i]); err != nil {
			return b, err
		}
	}
	b.LastSent, err = v.lastSent(partner)
	return b, err
}

// postpone moves what was earned from cutoff on from b.Payable to b.Later.
func (v view) postpone(b *Balance, now, cutoff time.Time) error {
	type sale struct {
		number   uint32
		currency string
	}
	changes := map[sale]money.Decimal{}
	for _, m := range v.months(b.Partner) {
		if v.isPaid(b.Partner, m) {
			continue
		}
		lines, err := v.appendLines(nil, monthKey(keyLine, b.Partner, m))
		if err != nil {
			return err
		}
		for _, l := range lines {
			if l.HeldFor(now) == NotHeld && !l.Time.Before(cutoff) {
				key := sale{l.sale, l.CommissionCurrency}
				changes[key] = changes[key].Add(l.Commission)
			}
		}
	}
	b.Later = Money{}
	for key, amount := range changes {
		if payable := b.Payable[key.currency]; amount.GreaterThan(payable) {
			amount = payable
		}
		if amount.IsPositive() {
			b.Later.Add(Money{key.currency: amount})
			b.Payable.Sub(Money{key.currency: amount})
		}
	}
	return nil
}

// listLines sets b.Lines and b.OpenLines.
func (v view) listLines(b *Balance, now time.Time) error {
	b.Lines = map[string][]LineID{}
	_, _, err := v.sumOpenLines(b.Partner, func(key []byte, p *packedLine) bool {
		b.OpenLines++
		if heldFor(p.hold, p.due, now) == NotHeld {
			currency := string(p.commission.currency[:])
			b.Lines[currency] = append(b.Lines[currency], lineID(key))
		}
		return false
	})
	return err
}
