package stores

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/sales/state/conversions"
)

// A Payment describes what has happened to a payment since it was made.
type Payment struct {
	ID       string       `json:"id"`
	Charged  money.Amount `json:"charged,omitempty"`
	Refunded money.Amount `json:"refunded,omitempty"` // the highest sum of all refunds so far
	Currency string       `json:"currency,omitempty"`
	Lost     bool         `json:"lost,omitempty"` // the store has lost a dispute of an unknown amount

	// The remaining fields are set from [module.LevelCredit] on.

	Captured bool `json:"captured,omitempty"`
	// Latest is the sum of all refunds at the time LatestAt, in Unix seconds. It falls when a refund fails.
	Latest   money.Amount   `json:"latest,omitempty"`
	LatestAt int64          `json:"latest_at,omitempty"`
	Disputes []Dispute      `json:"disputes,omitempty"` // sorted by ID
	Failed   []FailedRefund `json:"failed,omitempty"`   // sorted by ID
}

// A Dispute is a lost dispute about a payment.
type Dispute struct {
	ID       string       `json:"id"`
	Amount   money.Amount `json:"amount"`
	Currency string       `json:"currency"`
}

// A FailedRefund is a refund whose money has returned to the store. The sum of the payment's refunds included it from
// Created until Failed, which are in Unix seconds.
type FailedRefund struct {
	ID      string       `json:"id"`
	Amount  money.Amount `json:"amount"`
	Created int64        `json:"created"`
	Failed  int64        `json:"failed"`
}

// maxReversals limits the disputes and the failed refunds of a payment. It affects how commands are applied, so it
// must never change.
const maxReversals = 16

// merge adds what q knows about the payment to p.
func (p *Payment) merge(q *Payment) {
	if q.Refunded.Compare(p.Refunded) > 0 {
		p.Charged = q.Charged
		p.Refunded = q.Refunded
		p.Currency = q.Currency
	}
	p.Lost, p.Captured = p.Lost || q.Lost, p.Captured || q.Captured
	if p.Charged == "" && q.Captured {
		p.Charged, p.Currency = q.Charged, q.Currency
	}
	if cmp.Or(cmp.Compare(q.LatestAt, p.LatestAt), q.Latest.Compare(p.Latest)) > 0 {
		p.Latest, p.LatestAt = q.Latest, q.LatestAt
	}
	for _, v := range q.Disputes {
		i, known := slices.BinarySearchFunc(p.Disputes, v.ID, func(v Dispute, id string) int { return cmp.Compare(v.ID, id) })
		if !known && len(p.Disputes) < maxReversals {
			p.Disputes = slices.Insert(p.Disputes, i, v)
		}
	}
	for _, v := range q.Failed {
		i, known := slices.BinarySearchFunc(p.Failed, v.ID, func(v FailedRefund, id string) int { return cmp.Compare(v.ID, id) })
		if known {
			p.Failed[i].Failed = min(p.Failed[i].Failed, v.Failed)
		} else if len(p.Failed) < maxReversals {
			p.Failed = slices.Insert(p.Failed, i, v)
		}
	}
}

// netRefunded returns the sum of the refunds that have not failed.
func (p *Payment) netRefunded() money.Amount {
	if len(p.Failed) == 0 {
		return p.Refunded
	}
	sum := cmp.Or(p.Latest, p.Refunded)
	for _, v := range p.Failed {
		if p.LatestAt != 0 && (p.LatestAt < v.Created || p.LatestAt > v.Failed) {
			continue
		}
		if sum.Compare(v.Amount) <= 0 {
			return "0"
		}
		sum = sum.Sub(v.Amount)
	}
	return sum
}

// append appends p without its ID and details.
func (p *Payment) append(dst []byte) []byte {
	return record.AppendBool(appendTexts(dst, string(p.Charged), string(p.Refunded), p.Currency), p.Lost)
}

func readPayment(d *record.Decoder, id string) Payment {
	return Payment{
		ID: id, Charged: money.Amount(d.String("charge")), Refunded: money.Amount(d.String("refund")), Currency: d.String("currency"), Lost: d.Bool("dispute"),
	}
}

func (p *Payment) hasDetails() bool {
	return p.Captured || p.Latest != "" || p.LatestAt != 0 || len(p.Disputes)+len(p.Failed) > 0
}

func (p *Payment) appendDetails(dst []byte) []byte {
	dst = binary.AppendVarint(record.AppendString(record.AppendBool(dst, p.Captured), string(p.Latest)), p.LatestAt)
	dst = binary.AppendUvarint(dst, uint64(len(p.Disputes)))
	for _, v := range p.Disputes {
		dst = appendTexts(dst, v.ID, string(v.Amount), v.Currency)
	}
	dst = binary.AppendUvarint(dst, uint64(len(p.Failed)))
	for _, v := range p.Failed {
		dst = binary.AppendVarint(binary.AppendVarint(appendTexts(dst, v.ID, string(v.Amount)), v.Created), v.Failed)
	}
	return dst
}

func (p *Payment) readDetails(d *record.Decoder) {
	p.Captured = d.Bool("capture")
	p.Latest = money.Amount(d.String("refunds"))
	p.LatestAt = d.Varint("time of the refunds")
	for range d.Count("number of disputes") {
		p.Disputes = append(p.Disputes, Dispute{ID: d.String("dispute"), Amount: money.Amount(d.String("amount")), Currency: d.String("currency")})
	}
	for range d.Count("number of failed refunds") {
		p.Failed = append(p.Failed, FailedRefund{ID: d.String("refund"), Amount: money.Amount(d.String("amount")), Created: d.Varint("time"), Failed: d.Varint("time")})
	}
}

// checkDetails returns an error if the details of p are malformed.
func (p *Payment) checkDetails() error {
	amounts := []money.Amount{p.Latest}
	for _, v := range p.Disputes {
		amounts = append(amounts, v.Amount)
		if conversions.CheckTxID(v.ID) != nil || len(v.Currency) > 3 {
			return errors.New("the dispute is malformed")
		}
	}
	for _, v := range p.Failed {
		amounts = append(amounts, v.Amount)
		if conversions.CheckTxID(v.ID) != nil {
			return errors.New("the refund is malformed")
		}
	}
	return checkAmounts(amounts...)
}
