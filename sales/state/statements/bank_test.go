package statements

import (
	"errors"
	"flag"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/module/moduletest"
)

var histories = flag.Int("histories", 20, "`number` of simulated years in TestBooksEqualTheBank")

// A bankModel keeps one partner's earnings and the bank's transfers, independently of the statements.
type bankModel struct {
	*testing.T
	log *moduletest.State
	rnd *rand.Rand
	now time.Time

	sales         []*Sale
	bonuses, sent Money
	pending       *Payout
	paid          []Payout // whose transfers can still come back
}

func (b *bankModel) check(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bankModel) amount() (money.Decimal, string) {
	return money.New(big.NewInt(1+b.rnd.Int64N(9000)), 2), []string{"USD", "EUR"}[b.rnd.IntN(2)]
}

func (b *bankModel) book(s *Sale) {
	b.log.Apply(b.now, func(tx *module.Tx, _ module.Stamp) (module.Result, error) { return module.Result{}, Book(tx, s) })
}

func (b *bankModel) sell() {
	amount, currency := b.amount()
	s := &Sale{
		Partner: "mia", Number: uint32(len(b.sales)), Sold: b.now, Due: b.now.AddDate(0, 0, b.rnd.IntN(2)*14), Hold: Hold(b.rnd.IntN(5) / 4),
		Amounts: Amounts{Sales: 1, Revenue: amount, Currency: currency, Commission: amount, CommissionCurrency: currency},
	}
	b.sales = append(b.sales, s)
	b.book(s)
}

// change releases a sale from its review, or refunds half of it.
func (b *bankModel) change() {
	s := b.sales[b.rnd.IntN(len(b.sales))]
	if s.Hold == NotHeld {
		s.Commission = s.Commission.Div(money.Amount("2").Decimal()).Round(2)
	}
	s.Hold, s.Changed = NotHeld, b.now
	b.book(s)
}

func (b *bankModel) adjust() {
	amount, currency := b.amount()
	if b.rnd.IntN(3) == 0 {
		amount = amount.Neg()
	}
	b.check(applyEncoded(b.log, Adjust{Partner: "mia", Amount: amount, Currency: currency, Note: "a post"}, decodeCommand[Adjust]))
	b.bonuses.Add(Money{currency: amount})
}

func (b *bankModel) payAnyAmount() {
	amount, currency := b.amount()
	c := RecordPayment{Partner: "mia", Amount: amount, Currency: currency, Date: b.now.AddDate(0, 0, -b.rnd.IntN(40))}
	b.check(applyEncoded(b.log, c, decodeCommand[RecordPayment]))
	b.sent.Add(Money{currency: amount})
}

func (b *bankModel) payMonth() {
	st, _, err := New(b.log).Statement(Query{Partner: "mia", Month: MonthOf(b.now) - 1, Now: b.now})
	b.check(err)
	if st.Payment != nil || st.Lines == 0 || b.pending != nil {
		return
	}
	b.check(applyEncoded(b.log, Pay{Month: st.Month, Payable: map[string]Money{"mia": st.Payable}}, DecodePay))
	for currency, amount := range st.Payable {
		if amount.IsPositive() {
			b.sent.Add(Money{currency: amount})
		}
	}
}

// payout exports a payout, or marks the one that was exported some days ago as paid.
func (b *bankModel) payout() {
	if p := b.pending; p != nil {
		b.check(applyEncoded(b.log, ClosePayout{ID: p.ID, Status: PayoutPaid}, DecodeClosePayout))
		b.sent.Add(p.Total())
		b.paid, b.pending = append(b.paid, *p), nil
		return
	}
	cutoff := []time.Time{{}, b.now.AddDate(0, 0, -b.now.Day())}[b.rnd.IntN(2)]
	balances, err := New(b.log).Balances(b.now, cutoff)
	b.check(err)
	amounts := Money{}
	for _, balance := range balances {
		for currency, amount := range balance.Payable {
			if amount.IsPositive() {
				amounts[currency] = amount
			}
		}
	}
	if len(amounts) > 0 {
		b.pending = &Payout{PayoutHeader: PayoutHeader{ID: b.now.String()}, Items: []PayoutItem{{Partner: "mia", Amount: amounts.Strings()}}, ByAmount: true}
		b.check(applyEncoded(b.log, CreatePayout{*b.pending}, DecodeCreatePayout))
	}
}

func (b *bankModel) returnTransfer() {
	if len(b.paid) == 0 {
		return
	}
	p := b.paid[0]
	b.paid = b.paid[1:]
	_, currency := b.amount()
	amount, found := p.Total()[currency]
	for range 2 {
		err := applyEncoded(b.log, ReturnTransfer{Payout: p.ID, Partner: "mia", Currency: currency}, decodeCommand[ReturnTransfer])
		if errors.Is(err, ErrPayoutState) == found {
			b.Fatalf("returning %s of %v: got the error %v", currency, p.Total(), err)
		}
	}
	b.sent.Sub(Money{currency: amount})
}

// compare checks the statements against the model.
func (b *bankModel) compare() {
	payable, held := Money{}.Add(b.bonuses).Sub(b.sent), Money{}
	for _, s := range b.sales {
		if heldFor(s.Hold, s.Due, b.now) == NotHeld {
			payable.Add(Money{s.Currency: s.Commission})
		} else {
			held.Add(Money{s.Currency: s.Commission})
		}
	}
	history, err := New(b.log).StatementHistory("mia", b.now)
	b.check(err)
	if owed := history[0].Owed; !owed.Payable.Equal(payable) || !owed.Held.Equal(held) {
		b.Fatalf("on %v, %v is payable and %v held, want %v and %v", b.now, owed.Payable, owed.Held, payable, held)
	}
	if history[0].Month > MonthOf(b.now) {
		b.Fatalf("on %v, there is a statement for %v", b.now, history[0].Month)
	}
	var closing Money
	for m := history[len(history)-1].Month; m <= MonthOf(b.now); m++ {
		st, _, err := New(b.log).Statement(Query{Partner: "mia", Month: m, Now: b.now})
		b.check(err)
		if closing != nil && !st.Opening.Equal(closing) {
			b.Fatalf("%v opens with %v, want %v", m, st.Opening, closing)
		}
		closing = st.Closing
	}
	if want := payable.Add(held); !closing.Equal(want) {
		b.Fatalf("on %v, the closing balance is %v, want %v", b.now, closing, want)
	}
}

func TestBooksEqualTheBank(t *testing.T) {
	for seed := range *histories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			b := &bankModel{
				T: t, log: moduletest.New(t, Bucket), rnd: rand.New(rand.NewPCG(uint64(seed), 1)),
				now: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), bonuses: Money{}, sent: Money{},
			}
			b.log.Clock = func() time.Time { return b.now }
			actions := slices.Concat(
				slices.Repeat([]func(){b.sell}, 5), slices.Repeat([]func(){b.change, b.payout}, 3),
				[]func(){b.adjust, b.payAnyAmount, b.payMonth, b.returnTransfer},
			)
			b.sell()
			for step := 1; b.now.Year() == 2027; step++ {
				b.now = b.now.AddDate(0, 0, 1+b.rnd.IntN(4))
				actions[b.rnd.IntN(len(actions))]()
				if step%40 == 0 {
					b.compare()
				}
			}
			b.compare()
			b.check(b.log.DB.View(func(tx *bbolt.Tx) error {
				return viewOf(tx).ForEach(func(key, value []byte) error {
					body, err := record.Unseal(key, value)
					return errors.Join(err, Check(key, body))
				})
			}))
		})
	}
}
