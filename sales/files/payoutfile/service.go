// Package payoutfile selects the amounts payable through PayPal Payouts Wise's batch payments or a bank, and writes the files that
// those services read.
//
// The formats follow PayPal's pages "Payouts Web" and "Currency codes", and Wise's help articles 2663302 (batch
// templates) and 2932105 (sending to an email address). Each currency of a payout has one file. A cluster has no more
// partners than either service allows rows, so no file has to be split.
package payoutfile

import (
	"cmp"
	"encoding/csv"
	"io"
	"maps"
	"slices"
	"strings"

	"turnout/api"
	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/sales/salesapi"
	"turnout/sales/state/commission"
	"turnout/sales/state/partners"
	"turnout/sales/state/statements"
)

// A Service is a payment service, with its file format and limits.
type Service struct {
	Name  string // as in a partner's payout details
	Title string
	// DecimalComma means that the service expects a decimal comma from the accounts of some countries.
	DecimalComma bool

	currencies []string                // nil for all
	whole      []string                // the currencies that can't have decimals
	maxAmount  map[string]money.Amount // by currency
	header     []string
	warn       func(p *salesapi.Payee, amount money.Decimal, currency string) []string // optional
	row        func(t transfer) []string
}

// A transfer is a row of a file.
type transfer struct {
	*salesapi.Payee
	payout, partner, amount, currency string
}

// Bank is the name of the service that pays the partners who use neither PayPal nor Wise.
const Bank = "bank"

// Services has the supported services by name.
var Services = map[string]*Service{
	partners.PayPal: {
		Name: partners.PayPal, Title: "PayPal", DecimalComma: true,
		currencies: strings.Fields("AUD BRL CAD CHF CNY CZK DKK EUR GBP HKD HUF ILS JPY MXN MYR NOK NZD PHP PLN RUB SEK SGD THB TWD USD"),
		whole:      []string{"HUF", "JPY", "TWD"},
		row:        payPalRow,
		warn:       payPalWarnings,
	},
	partners.Wise: {
		Name: partners.Wise, Title: "Wise",
		currencies: strings.Fields("AUD CAD CHF CZK DKK EUR GBP HKD HUF IDR ILS JPY MYR NOK NZD PHP PLN RON SEK SGD THB TRY USD"),
		whole:      []string{"HUF", "IDR", "JPY"},
		maxAmount:  map[string]money.Amount{"JPY": "1000000"},
		header:     strings.Fields("name recipientEmail paymentReference receiverType amountCurrency amount sourceCurrency targetCurrency type"),
		row:        wiseRow,
		warn:       wiseWarnings,
	},
	Bank: {
		Name: Bank, Title: "the bank", DecimalComma: true,
		header: strings.Fields("partner account_holder account amount currency reference"),
		row:    bankRow,
		warn:   bankWarnings,
	},
}

// maxCustomerID is the maximum length of the optional ID of a recipient in PayPal's file.
const maxCustomerID = 30

func payPalRow(t transfer) []string {
	id := sheet.EscapeFormula(t.partner)
	if len(id) > maxCustomerID {
		id = "" // A shortened name might not be unique.
	}
	return []string{t.Account, t.amount, t.currency, id, "Commission " + t.payout, "PAYPAL"}
}

// wiseRow fixes the amount that arrives, so that the sender pays the fee.
func wiseRow(t transfer) []string {
	receiver := "PERSON"
	if t.Business {
		receiver = "INSTITUTION"
	}
	name := sheet.EscapeFormula(cmp.Or(t.Holder, t.Name))
	return []string{name, t.Account, t.payout, receiver, "target", t.amount, t.currency, t.currency, "EMAIL"}
}

func bankRow(t transfer) []string {
	holder := sheet.EscapeFormula(cmp.Or(t.Holder, t.Name))
	return []string{sheet.EscapeFormula(t.partner), holder, sheet.EscapeFormula(t.Account), t.amount, t.currency, "Commission " + t.payout}
}

// payPalLimit is the most that PayPal sends in one transfer in USD, unless it has raised the account's limit.
const payPalLimit money.Amount = "20000"

func payPalWarnings(_ *salesapi.Payee, amount money.Decimal, currency string) []string {
	if currency == "USD" && amount.GreaterThan(payPalLimit.Decimal()) {
		return []string{"PayPal sends at most 20,000 USD in one transfer, unless it has raised your limit"}
	}
	return nil
}

func bankWarnings(p *salesapi.Payee, _ money.Decimal, _ string) []string {
	if p.Account == "" {
		return []string{"The list has no account for these partners, but marking the payout as paid records their payments too"}
	}
	return nil
}

func wiseWarnings(p *salesapi.Payee, _ money.Decimal, currency string) (warnings []string) {
	if name := cmp.Or(p.Holder, p.Name); p.Holder == "" && !p.Business && !strings.Contains(name, " ") {
		warnings = append(warnings, "Wise needs a full name; add the account holder to the payout details")
	}
	if currency == "USD" {
		warnings = append(warnings, "Wise can send USD by email only to a bank in the US")
	}
	return warnings
}

// serviceFor returns the service that pays partners with the given payout method, which may be empty.
func serviceFor(method string) *Service { return cmp.Or(Services[method], Services[Bank]) }

func (s *Service) decimals(currency string) int32 {
	if s.currencies == nil {
		return int32(commission.MinorDigits(currency))
	}
	if slices.Contains(s.whole, currency) {
		return 0
	}
	return 2
}

// Write writes the file for one currency of p. It returns a problem and writes nothing if p has no such file, isn't
// pending, or has a partner whose payout details are no longer those that were exported.
func Write(w io.Writer, p *salesapi.Payout, currency string, decimalComma bool) error {
	s := Services[p.Service]
	switch {
	case p.Status != statements.PayoutPending:
		return api.NewProblem(api.KindStatementState, "the payout %s is %s, so its files must not be sent any more", p.ID, p.Status)
	case p.Total[currency] == "":
		currencies := api.OneOf(slices.Sorted(maps.Keys(p.Total)))
		return api.NewProblem(api.KindBadParameter, "currency: is %q, want one of the payout's: %s", api.Clip(currency), currencies).At("currency", currency)
	case decimalComma && !s.DecimalComma:
		return api.NewProblem(api.KindBadParameter, "decimal_comma: the files for %s have a decimal point; leave it out", s.Title).At("decimal_comma", "true")
	}
	var rows [][]string
	if s.header != nil {
		rows = append(rows, s.header)
	}
	for _, it := range p.Items {
		amount, ok := money.ParseDecimal(it.Amount[currency])
		if !ok {
			continue
		}
		if it.Payee == nil {
			return api.NewProblem(api.KindStatementState,
				"the payout details of %s have changed since the export; if you haven't sent any of its files, cancel the payout and create another", it.Partner)
		}
		text := amount.StringFixed(s.decimals(currency))
		if decimalComma {
			text = strings.Replace(text, ".", ",", 1)
		}
		rows = append(rows, s.row(transfer{it.Payee, p.ID, it.Partner, text, currency}))
	}
	out := csv.NewWriter(w)
	out.UseCRLF = true
	return out.WriteAll(rows)
}

// Name returns the name of the file for one currency of p, without an extension.
func Name(p *salesapi.Payout, currency string) string { return p.Service + "-" + p.ID + "-" + currency }
