package payoutfile

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/money"
	"turnout/sales/salesapi"
	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
)

// amountOf parses an amount such as "1.50 USD".
func amountOf(text string) statements.Money {
	number, currency, _ := strings.Cut(text, " ")
	amount, _ := money.ParseDecimal(number)
	return statements.Money{currency: amount}
}

func TestAmountsThatAreLeftOutHaveAReason(t *testing.T) {
	for _, tt := range []struct {
		service, payable, reason string
		change                   func(*statements.Balance, *salesapi.Payee)
	}{
		{"paypal", "25.00 USD", "", nil},
		{"paypal", "24.99 USD", "below_minimum", nil},
		{"paypal", "0.01 EUR", "", nil},
		{"paypal", "-3.00 EUR", "negative", nil},
		{"paypal", "300.00 TWD", "", nil},
		{"paypal", "300.50 TWD", "decimals", nil},
		{"paypal", "30.00 RON", "currency", nil},
		{"wise", "30.00 BRL", "currency", nil},
		{"wise", "1000000 JPY", "", nil},
		{"wise", "1000001 JPY", "above_maximum", nil},
		{"wise", "0 EUR", "held", func(b *statements.Balance, _ *salesapi.Payee) { b.Held = amountOf("5 EUR") }},
		{"wise", "5 EUR", "pending_payout", func(b *statements.Balance, _ *salesapi.Payee) { b.Payout = "P1" }},
		{"wise", "5 EUR", "deleted", func(b *statements.Balance, _ *salesapi.Payee) { b.Partner = "gone" }},
		{"wise", "5 EUR", "full", func(b *statements.Balance, _ *salesapi.Payee) { b.OpenLines = statements.MaxPayoutLines }},
		{"wise", "5 EUR", "too_many_lines", func(b *statements.Balance, _ *salesapi.Payee) { b.OpenLines = statements.MaxPayoutLines + 1 }},
		{"wise", "5 EUR", "no_details", func(_ *statements.Balance, p *salesapi.Payee) { p.Method = "" }},
		{"wise", "5 EUR", "other_method", func(_ *statements.Balance, p *salesapi.Payee) { p.Method = "paypal" }},
		{"wise", "5 EUR", "unsafe_address", func(_ *statements.Balance, p *salesapi.Payee) { p.Account = "=1+1@example.com" }},
	} {
		balance, payee := statements.Balance{Partner: "mia", Payable: amountOf(tt.payable)}, salesapi.Payee{Method: tt.service, Account: "a@example.com"}
		payees := map[string]salesapi.Payee{"ada": payee}
		if tt.change != nil {
			tt.change(&balance, &payee)
		}
		payees["mia"] = payee
		plan := Services[tt.service].Plan([]statements.Balance{{Partner: "ada", Payable: amountOf("1 EUR"), OpenLines: 1}, balance}, payees, amountOf("25 USD"))
		got := ""
		for _, left := range plan.LeftOut {
			got += left.Reason
		}
		if got != tt.reason || len(plan.Items)+len(plan.LeftOut) != 2 {
			t.Errorf("%s with %s: got the reason %q and %d items, want %q", tt.payable, tt.service, got, len(plan.Items), tt.reason)
		}
	}
}

func TestFiles(t *testing.T) {
	const header = "name,recipientEmail,paymentReference,receiverType,amountCurrency,amount,sourceCurrency,targetCurrency,type\r\n"
	p := salesapi.Payout{Items: []salesapi.PayoutItem{
		{Partner: "mia", Payee: &salesapi.Payee{Name: `=SUM(1,"2")`, Account: "mia@example.com"}, Amount: map[string]string{"EUR": "1234.5"}},
		{Partner: strings.Repeat("a", 31), Payee: &salesapi.Payee{Name: "Li", Holder: "李娜", Business: true, Account: "li@example.com"}, Amount: map[string]string{"JPY": "900.00"}},
	}}
	p.ID, p.Status, p.Total = "P1", statements.PayoutPending, map[string]string{"EUR": "1234.5", "JPY": "900.00"}
	for _, tt := range []struct {
		service, currency string
		comma             bool
		want              string // empty if the file is refused
	}{
		{"paypal", "EUR", false, "mia@example.com,1234.50,EUR,mia,Commission P1,PAYPAL\r\n"},
		{"paypal", "EUR", true, `mia@example.com,"1234,50",EUR,mia,Commission P1,PAYPAL` + "\r\n"},
		{"paypal", "JPY", false, "li@example.com,900,JPY,,Commission P1,PAYPAL\r\n"},
		{"paypal", "USD", false, ""},
		{"wise", "EUR", false, header + `"'=SUM(1,""2"")",mia@example.com,P1,PERSON,target,1234.50,EUR,EUR,EMAIL` + "\r\n"},
		{"wise", "JPY", false, header + "李娜,li@example.com,P1,INSTITUTION,target,900,JPY,JPY,EMAIL\r\n"},
		{"wise", "EUR", true, ""},
	} {
		var got strings.Builder
		p.Service = tt.service
		err := Write(&got, &p, tt.currency, tt.comma)
		if diff := cmp.Diff(tt.want, got.String()); diff != "" || (err != nil) != (tt.want == "") {
			t.Errorf("%s in %s: error %v (-want +got):\n%s", tt.service, tt.currency, err, diff)
		}
	}
}

func TestAllPartnersFitInOneFile(t *testing.T) {
	for service, rows := range map[string]int{"PayPal": 5000, "Wise": 1000} {
		if partners.MaxPartners > rows {
			t.Errorf("%s allows %d rows, so Plan must limit a payout of %d partners", service, rows, partners.MaxPartners)
		}
	}
}
