package statements

import (
	"errors"
	"fmt"
	"math/big"
	"math/rand/v2"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/money"
	"turnout/internal/record"
	"turnout/raftstore/module"
	"turnout/raftstore/module/moduletest"
)

// applyEncoded applies c after a round trip through its encoding, and returns its refusal.
func applyEncoded[C interface {
	module.Command
	Apply(*Statements, *module.Tx, module.Stamp) (module.Result, error)
}](log *moduletest.State, c C, decode func(*record.Decoder) (C, error)) error {
	return log.Apply(log.Now(), func(tx *module.Tx, at module.Stamp) (module.Result, error) {
		c, err := decode(new(record.Decode(c.AppendBody(nil))))
		if err != nil {
			return module.Result{}, err
		}
		return c.Apply(nil, tx, at)
	}).Refusal
}

// Sales in three months and two currencies are added, changed and held before and after each export.
func TestPayoutPaysExactlyWhatWasExported(t *testing.T) {
	log, rnd := moduletest.New(t, Bucket), rand.New(rand.NewPCG(1, 2))
	log.InUse = module.LevelCredit
	s := New(log)
	want := func(what string, got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Fatalf("%s: got the error %v, want %v", what, got, want)
		}
	}
	earned, sent := map[uint32]Money{}, Money{}
	changeSales := func() {
		log.Apply(log.Now(), func(tx *module.Tx, _ module.Stamp) (r module.Result, err error) {
			for range 12 {
				number, amount := rnd.Uint32N(40), money.New(big.NewInt(rnd.Int64N(5000)), 2)
				currency := []string{"USD", "EUR"}[number%2]
				earned[number] = Money{currency: amount}
				err = errors.Join(err, Book(tx, &Sale{
					Partner: "mia", Number: number, Sold: log.Now().AddDate(0, -int(number%3), 0), Changed: log.Now(), Hold: Hold(rnd.IntN(4) / 3),
					Amounts: Amounts{Sales: 1, Revenue: amount, Currency: currency, Commission: amount, CommissionCurrency: currency},
				}))
			}
			return r, err
		})
	}
	for round := range 12 {
		changeSales()
		balances, err := s.Balances(log.Now(), time.Time{})
		want("balances", err, nil)
		currency := []string{"USD", "EUR"}[round%2]
		amount := Money{currency: balances[0].Payable[currency]}
		create := CreatePayout{Payout{PayoutHeader: PayoutHeader{ID: fmt.Sprint(round)}, Items: []PayoutItem{{Partner: "mia", Amount: amount.Strings(), Lines: balances[0].Lines[currency]}}}}
		duplicate := create
		duplicate.ID = "duplicate"
		changeSales()
		want("export", applyEncoded(log, create, DecodeCreatePayout), nil)
		want("second export", applyEncoded(log, duplicate, DecodeCreatePayout), ErrPayoutState)
		changeSales()
		want("stored records", log.View(func(tx *bbolt.Tx) error {
			return viewOf(tx).ForEach(func(key, value []byte) error {
				body, err := record.Unseal(key, value)
				return errors.Join(err, Check(key, body))
			})
		}), nil)
		history, err := s.StatementHistory("mia", log.Now())
		want("history", err, nil)
		if applyEncoded(log, Pay{Month: history[0].Month, Payable: map[string]Money{"mia": history[0].Payable}}, DecodePay) == nil {
			t.Fatal("a statement was paid during a pending payout")
		}

		status, other := PayoutPaid, PayoutCanceled
		if round%5 == 4 {
			status, other = other, status
		}
		for range 2 {
			want(status, applyEncoded(log, ClosePayout{ID: create.ID, Status: status}, DecodeClosePayout), nil)
		}
		want(other, applyEncoded(log, ClosePayout{ID: create.ID, Status: other}, DecodeClosePayout), ErrPayoutState)
		if status == PayoutPaid {
			sent.Add(amount)
			want("export of paid lines", applyEncoded(log, duplicate, DecodeCreatePayout), ErrPayoutState)
		}

		history, err = s.StatementHistory("mia", log.Now())
		want("history", err, nil)
		var total Totals
		for _, st := range history {
			total.Add(&st.Totals)
			if st.Payment != nil && fmt.Sprint(st.Payment.Amount) != fmt.Sprint(st.Paid.Strings()) {
				t.Fatalf("round %d: the payment of %v is %v, but its lines add up to %v", round, st.Month, st.Payment.Amount, st.Paid)
			}
		}
		commission := Money{}
		for _, amount := range earned {
			commission.Add(amount)
		}
		if !total.Paid.Equal(sent) || !total.Commission.Equal(commission) {
			t.Fatalf("round %d: %v of %v is paid, want %v of %v", round, total.Paid, total.Commission, sent, commission)
		}
	}
}

func TestRestoreWarnsOfStatementsAheadOfTheCalendar(t *testing.T) {
	log, now := moduletest.New(t, Bucket), time.Date(2026, 12, 10, 0, 0, 0, 0, time.UTC)
	log.Clock = func() time.Time { return now }
	amount := money.Amount("5").Decimal()
	// Each round pays one more month. Only the third follows a restore.
	for round, restored := range []bool{false, false, true, false} {
		log.Apply(now, func(tx *module.Tx, _ module.Stamp) (module.Result, error) {
			err := Book(tx, &Sale{
				Partner: "mia", Number: uint32(round), Sold: now,
				Amounts: Amounts{Sales: 1, Revenue: amount, Currency: "USD", Commission: amount, CommissionCurrency: "USD"},
			})
			if restored {
				err = errors.Join(err, afterRestore(tx, module.Restore{Restored: now}))
			}
			return module.Result{}, err
		})
		balances, err := New(log).Balances(now, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if got := balances[0].Restore != nil; got != restored {
			t.Errorf("round %d: the balance has a warning: %t, want %t", round, got, restored)
		}
		now = now.Add(time.Hour)
		pay := Pay{Month: MonthOf(now) + Month(round), Payable: map[string]Money{"mia": balances[0].Payable}}
		if err := applyEncoded(log, pay, DecodePay); err != nil {
			t.Fatal(err)
		}
	}
}
