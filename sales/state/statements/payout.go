package statements

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// A Payout is a set of amounts that were exported for a payment service. It is stored as JSON. It has no payout
// details, so that those are deleted with their partner.
type Payout struct {
	PayoutHeader
	Items []PayoutItem `json:"items"` // sorted by partner
	// ByAmount means that the payout reserves no lines, and is paid by transfers. It needs [module.LevelAccounts].
	ByAmount bool `json:"by_amount,omitempty"`
}

// A PayoutHeader is the part of a [Payout] that doesn't depend on its partners.
type PayoutHeader struct {
	ID        string    `json:"id,omitempty"`
	Service   string    `json:"service"`
	Status    string    `json:"status,omitempty"`
	CreatedBy string    `json:"created_by,omitempty"`
	CreatedAt time.Time `json:"created_at,omitzero"`
	ClosedBy  string    `json:"closed_by,omitempty"`
	ClosedAt  time.Time `json:"closed_at,omitzero"`
	Reference string    `json:"reference,omitempty"`
	Through   string    `json:"through,omitempty"` // the cut-off date, such as 2026-11-30
}

// The values of [PayoutHeader.Status].
const (
	PayoutPending  = "pending"
	PayoutPaid     = "paid"
	PayoutCanceled = "canceled"
)

// A PayoutItem is what one partner gets in a payout.
type PayoutItem struct {
	Partner string            `json:"partner"`
	Amount  map[string]string `json:"amount"` // by currency
	// DetailsAt is when the payout details that were exported had been set. DetailsChanged means that they
	// had replaced others since the partner's previous payment.
	DetailsAt      time.Time `json:"details_at,omitzero"`
	DetailsChanged bool      `json:"details_changed,omitempty"`
	Returned       []string  `json:"returned,omitempty"` // the currencies whose transfers came back

	Lines []LineID `json:"-"` // set only in a [CreatePayout]
}

func (it *PayoutItem) money() Money { return parseMoney(it.Amount) }

// Total adds up the items of p.
func (p *Payout) Total() (total Money) {
	for i := range p.Items {
		total = total.Add(p.Items[i].money())
	}
	return total
}

// PayoutKind identifies the export and the cancellation of a payout in the history, under its ID. Marking it as paid
// is recorded as a payment to each partner.
const PayoutKind = "payout"

func (p *Payout) record(tx *module.Tx) error {
	return tx.Record(PayoutKind, p.ID, nil, map[string]any{"service": p.Service, "status": p.Status, "amount": p.Total().Strings()})
}

// MaxPayoutLines is the number of unpaid lines that the partners of a payout may have together, if it reserves lines.
const MaxPayoutLines = maxPayLines

var (
	// ErrNoPayout is returned if no payout has the given ID.
	ErrNoPayout = errors.New("there is no such payout")
	// ErrPayoutState is wrapped by the error for an action that the state of a payout or its partners doesn't allow.
	ErrPayoutState = errors.New("nothing was changed")
)

func refusePayout(format string, args ...any) (module.Result, error) {
	return module.Result{Refusal: fmt.Errorf("%s; %w", fmt.Sprintf(format, args...), ErrPayoutState)}, nil
}

func payoutKey(id string) []byte { return partnerKey(keyPayout, id) }

// CreatePayout is the command that stores a pending payout.
type CreatePayout struct{ Payout }

// Level returns the command level that c needs.
func (c CreatePayout) Level() uint64 {
	if c.ByAmount || c.Through != "" {
		return module.LevelAccounts
	}
	return module.LevelCredit
}

// AppendBody implements [module.Command].
func (c CreatePayout) AppendBody(dst []byte) []byte {
	text, _ := json.Marshal(c.Payout) // All its fields can be encoded.
	dst = record.AppendString(dst, string(text))
	for _, it := range c.Items {
		dst = appendLineIDs(dst, it.Lines)
	}
	return dst
}

// DecodeCreatePayout decodes a command written by [CreatePayout.AppendBody].
func DecodeCreatePayout(d *record.Decoder) (c CreatePayout, err error) {
	if json.Unmarshal(d.Bytes("payout"), &c.Payout) != nil {
		d.Fail("payout")
	}
	for i := range c.Items {
		c.Items[i].Lines = readLineIDs(d)
	}
	return c, d.Done()
}

// Apply stores the payout. It refuses with [ErrPayoutState] if a partner is in another pending payout, or if one of the
// amounts is no longer payable.
func (c CreatePayout) Apply(_ *Statements, tx *module.Tx, at module.Stamp) (module.Result, error) {
	v := viewOf(tx.Bolt)
	if v.Get(payoutKey(c.ID)) != nil {
		return refusePayout("the payout %s exists already", c.ID)
	}
	for _, it := range c.Items {
		payable, err := v.isPayable(&it, c.ByAmount, at.Time)
		if err != nil {
			return module.Result{}, err
		}
		if v.Get(partnerKey(keyReserved, it.Partner)) != nil || !payable {
			return refusePayout("%s has just been paid, or included in another payout", it.Partner)
		}
	}
	for _, it := range c.Items {
		if err := tx.Put(v.Bucket, partnerKey(keyReserved, it.Partner), reservation{c.ID, it.Lines}.append(nil)); err != nil {
			return module.Result{}, err
		}
	}
	c.Status, c.CreatedAt = PayoutPending, at.Time
	if err := c.record(tx); err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index}, v.putJSON(tx, payoutKey(c.ID), c.Payout)
}

// isPayable reports whether the amounts of an item are still owed. Unless byAmount is set, its lines must be unpaid too.
func (v view) isPayable(it *PayoutItem, byAmount bool, now time.Time) (bool, error) {
	if byAmount {
		b, err := v.books(it.Partner, 0, now)
		if err != nil {
			return false, err
		}
		payable := b.owed().Payable
		for currency, amount := range it.money() {
			if amount.GreaterThan(payable[currency]) {
				return false, nil
			}
		}
		return true, nil
	}
	lines, found := slices.Sorted(slices.Values(it.Lines)), 0
	_, total, err := v.sumOpenLines(it.Partner, func(key []byte, _ *packedLine) bool {
		selected := hasLine(lines, key)
		if selected {
			found++
		}
		return selected
	})
	return found == len(lines) && total.Equal(it.money()) && !v.has(partnerKey(keyTransfer, it.Partner)), err
}

// ClosePayout is the command that marks a pending payout as paid, or cancels it. Repeating it changes nothing.
type ClosePayout struct {
	ID            string
	Status        string // PayoutPaid or PayoutCanceled
	By, Reference string
}

// AppendBody implements [module.Command].
func (c ClosePayout) AppendBody(dst []byte) []byte {
	for _, text := range []string{c.ID, c.Status, c.By, c.Reference} {
		dst = record.AppendString(dst, text)
	}
	return dst
}

// DecodeClosePayout decodes a command written by [ClosePayout.AppendBody].
func DecodeClosePayout(d *record.Decoder) (ClosePayout, error) {
	c := ClosePayout{ID: d.String("payout"), Status: d.String("status"), By: d.String("author"), Reference: d.String("reference")}
	return c, d.Done()
}

// Apply closes the payout. It refuses with [ErrNoPayout], or with [ErrPayoutState] if the payout was closed in the
// other way.
func (c ClosePayout) Apply(_ *Statements, tx *module.Tx, at module.Stamp) (module.Result, error) {
	v := viewOf(tx.Bolt)
	var p *Payout
	switch err := v.getJSON(payoutKey(c.ID), &p); {
	case err != nil:
		return module.Result{}, err
	case p == nil:
		return module.Result{Refusal: ErrNoPayout}, nil
	case p.Status == c.Status:
		return module.Result{Index: at.Index}, nil
	case p.Status != PayoutPending:
		return refusePayout("the payout %s was marked as %s by %s at %s", p.ID, p.Status, p.ClosedBy, p.ClosedAt.Format(time.RFC3339))
	}
	p.Status = c.Status
	p.ClosedBy = c.By
	p.ClosedAt = at.Time
	p.Reference = c.Reference
	for _, it := range p.Items {
		if p.Status == PayoutPaid {
			if err := v.payItem(tx, &it, p); err != nil {
				return module.Result{}, err
			}
		}
		if err := v.Delete(partnerKey(keyReserved, it.Partner)); err != nil {
			return module.Result{}, err
		}
	}
	if p.Status == PayoutCanceled {
		if err := p.record(tx); err != nil {
			return module.Result{}, err
		}
	}
	return module.Result{Index: at.Index}, v.putJSON(tx, payoutKey(p.ID), p)
}

// payItem records that an item of p was paid.
func (v view) payItem(tx *module.Tx, it *PayoutItem, p *Payout) error {
	if !p.ByAmount {
		return v.payReserved(tx, it.Partner, p)
	}
	for _, currency := range slices.Sorted(maps.Keys(it.Amount)) {
		if err := v.addTransfer(tx, it.Partner, Transfer{
			Amount: it.Amount[currency], Currency: currency, Date: p.ClosedAt, Reference: p.Reference,
			By: p.ClosedBy, At: p.ClosedAt, Payout: p.ID, ExportedAt: p.CreatedAt,
		}); err != nil {
			return err
		}
	}
	months, err := v.calendar()
	if err != nil {
		return err
	}
	payment := Payment{Amount: it.Amount, Reference: p.Reference}
	return tx.Record(PaymentKind, it.Partner, nil, payment.decision(months.monthOf(p.ClosedAt)))
}

// payReserved marks the statements that have reserved lines of the partner as paid. The money has been sent, so a line
// is paid even if it has been held since. A statement's amount is negative if it was deducted from the others.
func (v view) payReserved(tx *module.Tx, partner string, p *Payout) error {
	reserved, err := v.reservation(partner)
	if err != nil {
		return err
	}
	isReserved := func(key []byte, _ *packedLine) bool { return hasLine(reserved.lines, key) }
	amounts, _, err := v.sumOpenLines(partner, isReserved)
	if err != nil {
		return err
	}
	// Beginning with the latest month moves each remaining line only once.
	for _, m := range slices.Backward(slices.Sorted(maps.Keys(amounts))) {
		payment := Payment{Amount: amounts[m].Strings(), By: p.ClosedBy, At: p.ClosedAt, Reference: p.Reference, Payout: p.ID, ExportedAt: p.CreatedAt}
		if err := v.freeze(tx, partner, m, payment, isReserved); err != nil {
			return err
		}
	}
	return nil
}

// CreatePayout replicates c, and returns the index of the write. It must be called on the leader. It fails with a
// refusal of c or a common write error (see raftstore.Store.Put).
func (s *Statements) CreatePayout(ctx context.Context, c CreatePayout) (uint64, error) {
	r, err := s.log.Propose(ctx, c)
	return r.Index, err
}

// ClosePayout is like [Statements.CreatePayout] for a [ClosePayout] command.
func (s *Statements) ClosePayout(ctx context.Context, c ClosePayout) (uint64, error) {
	r, err := s.log.Propose(ctx, c)
	return r.Index, err
}

// Payout returns the payout with the given ID, or [ErrNoPayout]. If the payout is pending and comes from a backup, it may
// have been paid since, and the restore is returned too.
func (s *Statements) Payout(id string) (p Payout, r *Restore, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		return errors.Join(viewOf(tx).getJSON(payoutKey(id), &p), viewOf(tx).getJSON(keyRestore, &r))
	})
	if err == nil && p.ID == "" {
		err = ErrNoPayout
	}
	if r != nil && (p.Status != PayoutPending || p.CreatedAt.After(r.RestoredAt)) {
		r = nil
	}
	return p, r, err
}

// Payouts returns all payouts, newest first.
func (s *Statements) Payouts() (list []Payout, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		v, prefix := viewOf(tx), []byte{keyPayout}
		c := v.Cursor()
		for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = c.Next() {
			var p Payout
			if err := v.getJSON(k, &p); err != nil {
				return err
			}
			list = append(list, p)
		}
		return nil
	})
	slices.SortStableFunc(list, func(a, b Payout) int { return b.CreatedAt.Compare(a.CreatedAt) })
	return list, err
}
