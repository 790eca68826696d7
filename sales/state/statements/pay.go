package statements

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
)

// A Payment records that a statement was marked as paid. It is stored as JSON.
type Payment struct {
	Amount    map[string]string `json:"amount"` // by currency
	By        string            `json:"by"`
	At        time.Time         `json:"at"`
	Reference string            `json:"reference"` // free text, such as the number of a bank transfer
	// Covered is the part of the statement that transfers had paid before. The lines add up to Amount + Covered.
	Covered map[string]string `json:"covered,omitempty"`

	// These fields are set if the payment was part of a [Payout].
	Payout     string    `json:"payout,omitempty"`
	ExportedAt time.Time `json:"exported_at,omitzero"`

	// These fields are set if the payment was taken back.
	ReopenedBy string    `json:"reopened_by,omitempty"`
	ReopenedAt time.Time `json:"reopened_at,omitzero"`
}

// PaymentKind identifies payments in the history, under the name of their partner. Reopening a statement deletes
// its payment.
const PaymentKind = "payment"

// decision returns p as the history lists it.
func (p *Payment) decision(m Month) map[string]any {
	return map[string]any{"month": m.String(), "amount": p.Amount, "reference": p.Reference}
}

const (
	MaxReference = 200 // in bytes
	// maxReopened is the number of reopened payments that a statement keeps. It affects how commands
	// are applied, so it must never change.
	maxReopened = 100
)

// A ConflictError is returned if the state of a statement doesn't allow a command. The command
// changed nothing.
type ConflictError struct {
	Partner string
	Month   Month
	Problem string
}

func (e *ConflictError) Error() string {
	return fmt.Sprintf("the statement of %s for %v %s", e.Partner, e.Month, e.Problem)
}

func conflict(partner string, m Month, format string, args ...any) error {
	return &ConflictError{partner, m, fmt.Sprintf(format, args...)}
}

// String formats m like "1.50 EUR, 2.00 USD", or as "nothing".
func (m Money) String() string {
	var parts []string
	for _, currency := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, money.Format(m[currency])+" "+currency)
	}
	if parts == nil {
		return "nothing"
	}
	return strings.Join(parts, ", ")
}

// Pay is the command that marks the statements of a month as paid, either all or none of them.
//
// Lines that are still held move to the next open month. So do the lines of a currency whose payable
// sum is negative, so that the partner's later earnings make up for them.
type Pay struct {
	Month Month
	// Payable has the amounts that the payer saw, for each partner to pay. The command is refused if
	// they have changed.
	Payable       map[string]Money
	By, Reference string
}

// AppendBody implements [module.Command].
func (c Pay) AppendBody(dst []byte) []byte {
	dst = record.AppendString(record.AppendString(binary.AppendUvarint(dst, uint64(c.Month)), c.By), c.Reference)
	dst = binary.AppendUvarint(dst, uint64(len(c.Payable)))
	for _, partner := range slices.Sorted(maps.Keys(c.Payable)) {
		amounts := c.Payable[partner]
		dst = binary.AppendUvarint(record.AppendString(dst, partner), uint64(len(amounts)))
		for _, currency := range slices.Sorted(maps.Keys(amounts)) {
			dst = record.AppendString(record.AppendString(dst, currency), money.Format(amounts[currency]))
		}
	}
	return dst
}

// DecodePay decodes a command written by [Pay.AppendBody].
func DecodePay(d *record.Decoder) (Pay, error) {
	c := Pay{Month: Month(d.Uvarint("month")), By: d.String("author"), Reference: d.String("reference"), Payable: map[string]Money{}}
	for range d.Count("number of partners") {
		partner, amounts := d.String("partner"), Money{}
		for range d.Count("number of currencies") {
			currency := d.String("currency")
			amount, ok := money.ParseDecimal(d.String("amount"))
			amounts[currency] = amount
			if !ok {
				d.Fail("amount")
			}
		}
		c.Payable[partner] = amounts
	}
	return c, d.Done()
}

// Apply marks the statements as paid. It refuses with a *[ConflictError] if one of them is already
// paid, has no lines, has other payable amounts, or belongs to a partner in a pending payout.
func (c Pay) Apply(_ *Statements, tx *module.Tx, at module.Stamp) (module.Result, error) {
	v, partners := viewOf(tx.Bolt), slices.Sorted(maps.Keys(c.Payable))
	totals := make([]Totals, len(partners))
	for i, partner := range partners {
		st, err := v.statement(partner, c.Month, at.Time)
		if err != nil {
			return module.Result{}, err
		}
		if refusal := c.check(&st); refusal != nil {
			return module.Result{Refusal: refusal}, nil
		}
		totals[i] = st.Totals
	}
	for i, partner := range partners {
		paid, covered := totals[i].Payable, totals[i].Paid
		maps.DeleteFunc(paid, func(_ string, amount money.Decimal) bool { return amount.IsNegative() })
		payment := Payment{Amount: paid.Strings(), By: c.By, At: at.Time, Reference: c.Reference}
		if len(covered) > 0 {
			payment.Covered = covered.Strings()
		}
		if err := v.freeze(tx, partner, c.Month, payment, func(_ []byte, p *packedLine) bool {
			_, isPaid := paid[string(p.commission.currency[:])]
			_, isCovered := covered[string(p.commission.currency[:])]
			return (isPaid || isCovered) && heldFor(p.hold, p.due, at.Time) == NotHeld
		}); err != nil {
			return module.Result{}, err
		}
	}
	return module.Result{Index: at.Index}, nil
}

// freeze stores the payment of a statement, and moves the lines that it doesn't cover to the next open month.
func (v view) freeze(tx *module.Tx, partner string, m Month, payment Payment, covers func(key []byte, p *packedLine) bool) error {
	if err := v.move(tx, partner, m, v.firstOpen(partner, m+1), func(key, _ []byte, p *packedLine) (bool, error) {
		return !covers(key, p), nil
	}); err != nil {
		return err
	}
	if err := v.putJSON(tx, monthKey(keyPayment, partner, m), payment); err != nil {
		return err
	}
	return tx.Record(PaymentKind, partner, nil, payment.decision(m))
}

// check returns a *[ConflictError] if c can't mark st as paid.
func (c Pay) check(st *Statement) error {
	switch seen := c.Payable[st.Partner]; {
	case st.Payment != nil:
		return conflict(st.Partner, c.Month, "was already marked as paid by %s at %s", st.Payment.By, st.Payment.At.Format(time.RFC3339))
	case st.PendingPayout != "":
		return conflict(st.Partner, c.Month, "waits for the payout %s; mark that as paid, or cancel it", st.PendingPayout)
	case st.Lines == 0:
		return conflict(st.Partner, c.Month, "has no lines, so there is nothing to pay")
	case !st.Payable.Equal(seen):
		return conflict(st.Partner, c.Month, "has %v payable now, not %v; check it, and mark it as paid again", st.Payable, seen)
	}
	return nil
}

// move moves the partner's lines for which selects returns true from one month to another.
func (v view) move(tx *module.Tx, partner string, from, to Month, selects func(key, body []byte, p *packedLine) (bool, error)) error {
	var keys, bodies [][]byte // A bucket can't be changed while it is scanned.
	prefix, target := monthKey(keyLine, partner, from), monthKey(keyLine, partner, to)
	if err := v.scan(prefix, prefix, func(key, body []byte, p *packedLine) (bool, error) {
		selected, err := selects(key, body, p)
		if selected {
			keys, bodies = append(keys, bytes.Clone(key)), append(bodies, bytes.Clone(body))
		}
		return true, err
	}); err != nil {
		return err
	}
	for i, key := range keys {
		if err := v.Delete(key); err != nil {
			return err
		}
		if err := tx.Put(v.Bucket, slices.Concat(target, key[len(prefix):]), bodies[i]); err != nil {
			return err
		}
	}
	return nil
}

// Reopen is the command that takes back a payment that was marked by mistake. The statement's lines
// become payable again, and the unpaid lines that went to later months because of the payment return.
type Reopen struct {
	Partner string
	Month   Month
	By      string
}

// AppendBody implements [module.Command].
func (c Reopen) AppendBody(dst []byte) []byte {
	return record.AppendString(binary.AppendUvarint(record.AppendString(dst, c.Partner), uint64(c.Month)), c.By)
}

// DecodeReopen decodes a command written by [Reopen.AppendBody].
func DecodeReopen(d *record.Decoder) (Reopen, error) {
	c := Reopen{Partner: d.String("partner"), Month: Month(d.Uvarint("month")), By: d.String("author")}
	return c, d.Done()
}

// Apply reopens the statement. It refuses with a *[ConflictError] if the statement is not paid.
func (c Reopen) Apply(_ *Statements, tx *module.Tx, at module.Stamp) (module.Result, error) {
	v := viewOf(tx.Bolt)
	st, err := v.statement(c.Partner, c.Month, at.Time)
	if err != nil {
		return module.Result{}, err
	}
	if st.Payment == nil {
		return module.Result{Refusal: conflict(c.Partner, c.Month, "is not marked as paid")}, nil
	}
	transfers, err := v.transfers(c.Partner)
	if err != nil {
		return module.Result{}, err
	}
	if slices.ContainsFunc(transfers, func(t Transfer) bool { return t.Returned && t.Payout == st.Payment.Payout }) {
		return module.Result{Refusal: conflict(c.Partner, c.Month, "was paid by the payout %s, whose returned transfer is owed again already", st.Payment.Payout)}, nil
	}
	st.Payment.ReopenedBy, st.Payment.ReopenedAt = c.By, at.Time
	reopened := append(st.Reopened[max(len(st.Reopened)+1-maxReopened, 0):], *st.Payment)
	if err := v.putJSON(tx, monthKey(keyReopened, c.Partner, c.Month), reopened); err != nil {
		return module.Result{}, err
	}
	if err := v.Delete(monthKey(keyPayment, c.Partner, c.Month)); err != nil {
		return module.Result{}, err
	}
	if err := tx.Record(PaymentKind, c.Partner, st.Payment.decision(c.Month), nil); err != nil {
		return module.Result{}, err
	}
	months, err := v.calendar()
	if err != nil {
		return module.Result{}, err
	}
	months.starts = bytes.Clone(months.starts) // Moving lines can move the underlying memory.
	for _, m := range v.months(c.Partner) {
		if m <= c.Month || v.isPaid(c.Partner, m) {
			continue
		}
		// The lines of a sale are adjacent, and those after a returning line return with it.
		var returning []byte
		if err := v.move(tx, c.Partner, m, c.Month, func(key, body []byte, _ *packedLine) (bool, error) {
			l, err := decodeLine(key, body)
			sale := saleKey(c.Partner, c.Month, l.sale)
			if months.monthOf(l.Time) <= c.Month || v.has(sale) {
				returning = sale
			}
			return bytes.Equal(sale, returning), err
		}); err != nil {
			return module.Result{}, err
		}
	}
	return module.Result{Index: at.Index}, nil
}

// maxPayLines is the number of lines beyond which the statements of several partners are paid in
// separate commands. A command may have to move every line, and holds up all other writes meanwhile.
const maxPayLines = 100_000

// PayStatements replicates c, and returns the index of the last write. It must be called on the leader.
// It fails with a *[ConflictError] or a common write error (see raftstore.Store.Put). If it has split c
// and fails after the first part, the error names the last partner that was paid.
func (s *Statements) PayStatements(ctx context.Context, c Pay) (index uint64, err error) {
	parts, err := s.split(c, s.payLines)
	if err != nil {
		return 0, err
	}
	for i, part := range parts {
		r, err := s.log.Propose(ctx, part)
		index = max(index, r.Index)
		if err == nil {
			continue
		}
		if i > 0 {
			last := slices.Max(slices.Collect(maps.Keys(parts[i-1].Payable)))
			err = fmt.Errorf("the partners up to %s were marked as paid, but then: %w", last, err)
		}
		return index, err
	}
	return index, nil
}

// split divides c by partner, in the order of their names, into commands that have at most maxLines
// lines or a single partner. If that takes several commands, it fails if any of them would be refused now.
func (s *Statements) split(c Pay, maxLines int64) (parts []Pay, err error) {
	if len(c.Payable) <= 1 {
		return []Pay{c}, nil
	}
	var lines int64
	var refusal error
	for _, partner := range slices.Sorted(maps.Keys(c.Payable)) {
		st, _, err := s.Statement(Query{Partner: partner, Month: c.Month, Now: s.log.Now()})
		if err != nil {
			return nil, err
		}
		if lines += st.Lines; parts == nil || lines > maxLines {
			part := c
			part.Payable = map[string]Money{}
			parts, lines = append(parts, part), st.Lines
		}
		parts[len(parts)-1].Payable[partner] = c.Payable[partner]
		refusal = cmp.Or(refusal, c.check(&st))
	}
	if len(parts) > 1 && refusal != nil {
		return nil, refusal
	}
	return parts, nil
}

// ReopenStatement is like [Statements.PayStatements] for a [Reopen] command.
func (s *Statements) ReopenStatement(ctx context.Context, c Reopen) (uint64, error) {
	r, err := s.log.Propose(ctx, c)
	return r.Index, err
}

// getJSON decodes the record with the given key into value. It does nothing if there is none.
func (v view) getJSON(key []byte, value any) error {
	body, err := module.Get(v.Bucket, key)
	if body == nil || err != nil {
		return err
	}
	return decodeJSON(body, value)
}

func decodeJSON(body []byte, value any) error {
	if err := json.Unmarshal(body, value); err != nil {
		return fmt.Errorf("%w: payment of a statement: %w", record.ErrCorrupt, err)
	}
	return nil
}

func (v view) putJSON(tx *module.Tx, key []byte, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return tx.Put(v.Bucket, key, body)
}
