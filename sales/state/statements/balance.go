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
	return last, nil
}

// A Balance is what a partner is owed across all open statements.
type Balance struct {
	Partner       string
	Payable, Held Money
	Lines         map[string][]LineID // the payable lines, by the currency of their commission
	OpenLines     int                 // includes the held lines
	Payout        string              // ID of the pending payout that includes the partner, if any
	LastSent      time.Time           // as in [Owed]
	Restore       *Restore            // as in [Statement]
}

// Balances returns the balances of the partners that have unpaid lines, as they are at the given time, sorted by
// partner.
func (s *Statements) Balances(now time.Time) (list []Balance, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		v := viewOf(tx)
		for _, partner := range slices.Sorted(maps.Keys(v.partners())) {
			b, err := v.balance(partner, now)
			if err != nil {
				return err
			}
			if b.OpenLines > 0 {
				list = append(list, b)
			}
		}
		return nil
	})
	return list, err
}

func (v view) balance(partner string, now time.Time) (Balance, error) {
	b := Balance{Partner: partner, Lines: map[string][]LineID{}}
	var held accumulator
	months, payable, err := v.sumOpenLines(partner, func(key []byte, p *packedLine) bool {
		b.OpenLines++
		if heldFor(p.hold, p.due, now) != NotHeld {
			held.add(&p.commission)
			return false
		}
		currency := string(p.commission.currency[:])
		b.Lines[currency] = append(b.Lines[currency], lineID(key))
		return true
	})
	if err != nil {
		return b, err
	}
	reserved, err := v.reservation(partner)
	if err != nil {
		return b, err
	}
	b.Payable = payable
	b.Held = held.sum()
	b.Payout = reserved.payout
	if len(months) > 0 {
		if b.Restore, err = v.restoreSince(partner, slices.Min(slices.Collect(maps.Keys(months)))); err != nil {
			return b, err
		}
	}
	b.LastSent, err = v.lastSent(partner)
	return b, err
}
