package statements

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"
	"time"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
)

// A Transfer is money that was sent to a partner, or that came back. It is stored as JSON, and never changes.
type Transfer struct {
	Amount    string    `json:"amount"` // negative if the money came back
	Currency  string    `json:"currency"`
	Date      time.Time `json:"date"` // when the money was sent
	Reference string    `json:"reference"`
	By        string    `json:"by"`
	At        time.Time `json:"at"` // when it was recorded
	Payout    string    `json:"payout,omitempty"`
	// Returned means that this takes back a transfer of the payout.
	Returned bool `json:"returned,omitempty"`
	// ExportedAt is when the payout was created.
	ExportedAt time.Time `json:"exported_at,omitzero"`
}

func (t *Transfer) money() Money { return parseMoney(map[string]string{t.Currency: t.Amount}) }

// AccountKind identifies transfers, bonuses and deductions in the history, under the name of their partner.
const AccountKind = "account"

// recordEntry adds an entry of a partner's account to the history. text is its reference or note.
func recordEntry(tx *module.Tx, partner, entry string, amount Money, text string) error {
	return tx.Record(AccountKind, partner, nil, map[string]any{"entry": entry, "amount": amount.Strings(), "reference": text})
}

// transfers returns the partner's transfers in the order in which they were recorded.
func (v view) transfers(partner string) (list []Transfer, err error) {
	prefix, c := partnerKey(keyTransfer, partner), v.Cursor()
	for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = c.Next() {
		var t Transfer
		if err := v.getJSON(k, &t); err != nil {
			return nil, err
		}
		list = append(list, t)
	}
	return list, nil
}

func (v view) addTransfer(tx *module.Tx, partner string, t Transfer) error {
	earlier, err := v.transfers(partner)
	if err != nil {
		return err
	}
	if err := v.putJSON(tx, binary.BigEndian.AppendUint32(partnerKey(keyTransfer, partner), uint32(len(earlier))), t); err != nil {
		return err
	}
	switch {
	case t.Returned:
		return recordEntry(tx, partner, "returned transfer", t.money(), t.Reference)
	case t.Payout == "":
		return recordEntry(tx, partner, "payment", t.money(), t.Reference)
	}
	return nil // The history has one payment for all currencies; see payItem.
}

// hasTransfer reports whether any transfer to the partner matches.
func (v view) hasTransfer(partner string, matches func(Transfer) bool) (bool, error) {
	list, err := v.transfers(partner)
	return slices.ContainsFunc(list, matches), err
}

// appendJSON appends the body of a command whose fields can all be encoded as JSON.
func appendJSON(dst []byte, c any) []byte {
	text, _ := json.Marshal(c)
	return record.AppendString(dst, string(text))
}

// decodeCommand decodes a command written by appendJSON.
func decodeCommand[C any](d *record.Decoder) (c C, err error) {
	if json.Unmarshal(d.Bytes("command"), &c) != nil {
		d.Fail("command")
	}
	return c, d.Done()
}

// RecordPayment is the command that records a payment of any amount. A difference to what was owed stays in the balance.
type RecordPayment struct {
	Partner       string
	Amount        money.Decimal
	Currency      string
	Date          time.Time // zero for the time of the command
	By, Reference string
}

// AppendBody implements [module.Command].
func (c RecordPayment) AppendBody(dst []byte) []byte { return appendJSON(dst, c) }

// Apply stores the payment.
func (c RecordPayment) Apply(_ *Statements, tx *module.Tx, at module.Stamp) (module.Result, error) {
	t := Transfer{Amount: money.Format(inMinorUnits(c.Amount, c.Currency)), Currency: c.Currency, Date: c.Date, Reference: c.Reference, By: c.By, At: at.Time}
	if t.Date.IsZero() {
		t.Date = at.Time
	}
	return module.Result{Index: at.Index}, viewOf(tx.Bolt).addTransfer(tx, c.Partner, t)
}

// ReturnTransfer is the command that records that one transfer of a paid payout has come back, so that its amount is
// owed again. Repeating it changes nothing.
type ReturnTransfer struct {
	Payout, Partner, Currency string
	By, Reference             string
}

// AppendBody implements [module.Command].
func (c ReturnTransfer) AppendBody(dst []byte) []byte { return appendJSON(dst, c) }

// Apply records the return. It refuses with [ErrNoPayout], or with [ErrPayoutState] if no such transfer is recorded as paid.
func (c ReturnTransfer) Apply(_ *Statements, tx *module.Tx, at module.Stamp) (module.Result, error) {
	v := viewOf(tx.Bolt)
	var p *Payout
	if err := v.getJSON(payoutKey(c.Payout), &p); err != nil {
		return module.Result{}, err
	}
	if p == nil {
		return module.Result{Refusal: ErrNoPayout}, nil
	}
	i := slices.IndexFunc(p.Items, func(it PayoutItem) bool { return it.Partner == c.Partner && it.Amount[c.Currency] != "" })
	switch {
	case i < 0:
		return refusePayout("the payout %s has no transfer in %s to %.40q", p.ID, c.Currency, c.Partner)
	case p.Status != PayoutPaid:
		return refusePayout("the payout %s is %s, and only a paid one can have a returned transfer", p.ID, p.Status)
	case slices.Contains(p.Items[i].Returned, c.Currency):
		return module.Result{Index: at.Index}, nil
	}
	a, err := v.account(c.Partner)
	if err != nil {
		return module.Result{}, err
	}
	sent := Money{}
	for _, t := range a.allTransfers() {
		if t.Payout == p.ID {
			sent.Add(t.money())
		}
	}
	amount := p.Items[i].money()[c.Currency]
	if !sent[c.Currency].Equal(amount) {
		return refusePayout("a statement of %s that the payout %s had paid was reopened, so its amount is owed already", c.Partner, p.ID)
	}
	t := Transfer{Amount: money.Format(amount.Neg()), Currency: c.Currency, Date: at.Time, Reference: c.Reference, By: c.By, At: at.Time, Payout: p.ID, Returned: true}
	if err := v.addTransfer(tx, c.Partner, t); err != nil {
		return module.Result{}, err
	}
	p.Items[i].Returned = append(p.Items[i].Returned, c.Currency)
	return module.Result{Index: at.Index}, v.putJSON(tx, payoutKey(p.ID), p)
}

// Adjust is the command that adds a bonus, or a deduction if its amount is negative. It is a line without a sale, and is
// payable at once.
type Adjust struct {
	Partner        string
	Amount         money.Decimal
	Currency, Note string
}

// firstAdjustment is the lowest sale number of a bonus or deduction. Their numbers count down from the highest.
const firstAdjustment = 1 << 31

// AppendBody implements [module.Command].
func (c Adjust) AppendBody(dst []byte) []byte { return appendJSON(dst, c) }

// Apply adds the line to the partner's first open statement from the current month on.
func (c Adjust) Apply(_ *Statements, tx *module.Tx, at module.Stamp) (module.Result, error) {
	v := viewOf(tx.Bolt)
	months, err := v.calendar()
	if err != nil {
		return module.Result{}, err
	}
	l := Line{
		Amounts: Amounts{Currency: c.Currency, Commission: inMinorUnits(c.Amount, c.Currency), CommissionCurrency: c.Currency},
		Kind:    KindBonus, Time: at.Time, Note: c.Note, month: v.firstOpen(c.Partner, months.monthOf(at.Time)), sale: math.MaxUint32,
	}
	if c.Amount.IsNegative() {
		l.Kind = KindDeduction
	}
	for _, m := range v.months(c.Partner) {
		prefix := monthKey(keyLine, c.Partner, m)
		if k, _ := v.Cursor().Seek(saleKey(c.Partner, m, firstAdjustment)); bytes.HasPrefix(k, prefix) {
			l.sale = min(l.sale, binary.BigEndian.Uint32(k[len(prefix):])-1)
		}
	}
	if err := tx.Put(v.Bucket, l.key(c.Partner), l.append(nil)); err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index}, recordEntry(tx, c.Partner, l.Kind.String(), Money{c.Currency: l.Commission}, c.Note)
}

// ChangeAccount replicates a [RecordPayment], [ReturnTransfer] or [Adjust], and returns the index of the write. It must be
// called on the leader. It fails with a refusal of c or a common write error (see raftstore.Store.Put).
func (s *Statements) ChangeAccount(ctx context.Context, c module.Command) (uint64, error) {
	r, err := s.log.Propose(ctx, c)
	return r.Index, err
}
