package payoutfile

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"turnout/internal/money"
	"turnout/internal/sheet"
	"turnout/sales/salesapi"
	"turnout/sales/state/statements"
)

// NewID returns a random ID for a payout. It is short enough for the reference of a bank transfer, and begins with a
// letter so that spreadsheets leave it alone.
func NewID() string { return "P" + rand.Text()[:7] }

// A Plan is a payout that hasn't been stored.
type Plan struct {
	statements.Payout
	LeftOut  []salesapi.LeftOut
	Restore  *statements.Restore // of one of the included balances
	Warnings []string            // about included transfers that the service may refuse
}

// Plan divides the balances into the amounts that s can pay, and those that are left out. payees has all existing
// partners, and minimum the least amount to pay in some currencies. No amount is rounded or converted.
func (s *Service) Plan(balances []statements.Balance, payees map[string]salesapi.Payee, minimum statements.Money) Plan {
	p, room := Plan{LeftOut: []salesapi.LeftOut{}}, statements.MaxPayoutLines
	p.Service = s.Name
	warned := map[string][]string{} // the names of partners, by warning
	for _, b := range balances {
		payee, exists := payees[b.Partner]
		item := statements.PayoutItem{Partner: b.Partner, Amount: map[string]string{}, DetailsAt: payee.SetAt, DetailsChanged: payee.Since(b.LastSent).Changed}
		for _, currency := range slices.Sorted(maps.Keys(statements.Money{}.Add(b.Payable).Add(b.Held))) {
			amount := b.Payable[currency]
			why := cmp.Or(s.checkPartner(&b, payee, exists), s.checkAmount(amount, minimum[currency], currency), checkSize(b.OpenLines, room))
			if amount.IsZero() {
				amount, why = b.Held[currency], reason{"held", "Still held"}
			}
			if later := b.Later[currency]; later.IsPositive() {
				p.LeftOut = append(p.LeftOut, salesapi.LeftOut{
					Partner: b.Partner, Name: cmp.Or(payee.Name, b.Partner), Amount: money.Format(later), Currency: currency,
					Reason: "after_cutoff", Detail: "Earned after the cut-off date",
				})
			}
			if why == (reason{}) && s.warn != nil {
				for _, warning := range s.warn(&payee, amount, currency) {
					warned[warning] = append(warned[warning], payee.Name)
				}
			}
			if why == (reason{}) {
				item.Amount[currency], item.Lines = money.Format(amount), append(item.Lines, b.Lines[currency]...)
			} else if !amount.IsZero() {
				p.LeftOut = append(p.LeftOut, salesapi.LeftOut{
					Partner: b.Partner, Name: cmp.Or(payee.Name, b.Partner), Amount: money.Format(amount), Currency: currency, Reason: why.code, Detail: why.text,
				})
			}
		}
		if len(item.Amount) > 0 {
			p.Items, p.Restore = append(p.Items, item), cmp.Or(p.Restore, b.Restore)
			room -= b.OpenLines
		}
	}
	for _, warning := range slices.Sorted(maps.Keys(warned)) {
		p.Warnings = append(p.Warnings, warning+": "+strings.Join(slices.Compact(warned[warning]), ", "))
	}
	return p
}

// A reason explains why an amount is left out. The zero value means that it isn't.
type reason struct{ code, text string }

func (s *Service) checkPartner(b *statements.Balance, payee salesapi.Payee, exists bool) reason {
	switch other := Services[payee.Method]; {
	case b.Payout != "" && (other == s || other == nil):
		return reason{"pending_payout", fmt.Sprintf("In the payout %s, which isn't marked as paid yet", b.Payout)}
	case !exists:
		return reason{"deleted", "The partner was deleted"}
	case s.Name == Bank && other == nil:
		return reason{}
	case payee.Method == "":
		return reason{"no_details", "No payout details"}
	case other == nil:
		return reason{"other_method", "Uses another payout method"}
	case other != s:
		return reason{"other_method", "Uses " + other.Title}
	case sheet.EscapeFormula(payee.Account) != payee.Account: // An escaped address would be someone else's.
		return reason{"unsafe_address", "A spreadsheet would read the email address as a formula"}
	}
	return reason{}
}

func (s *Service) checkAmount(amount, minimum money.Decimal, currency string) reason {
	switch limit := s.maxAmount[currency]; {
	case amount.IsNegative():
		return reason{"negative", "Refunds exceed earnings"}
	case s.currencies != nil && !slices.Contains(s.currencies, currency):
		return reason{"currency", fmt.Sprintf("%s isn't supported in files for %s", currency, s.Title)}
	case amount.LessThan(minimum):
		return reason{"below_minimum", fmt.Sprintf("Below the minimum of %s %s", money.Format(minimum), currency)}
	case !amount.Equal(amount.Truncate(s.decimals(currency))):
		return reason{"decimals", fmt.Sprintf("%s allows %d decimals in %s", s.Title, s.decimals(currency), currency)}
	case limit != "" && amount.GreaterThan(limit.Decimal()):
		return reason{"above_maximum", fmt.Sprintf("%s sends at most %s %s to an email address", s.Title, limit, currency)}
	}
	return reason{}
}

func checkSize(lines, room int) reason {
	switch {
	case lines > statements.MaxPayoutLines:
		return reason{"too_many_lines", "Too many sales for a payout; pay the statements by hand"}
	case lines > room:
		return reason{"full", "This payout is full; create another one afterwards"}
	}
	return reason{}
}

// Summarize converts p to its form in the API's list.
func Summarize(p *statements.Payout) salesapi.PayoutSummary {
	return salesapi.PayoutSummary{PayoutHeader: p.PayoutHeader, Partners: len(p.Items), Total: p.Total().Strings()}
}

// Describe converts p to its API form.
func Describe(p *statements.Payout, payees map[string]salesapi.Payee) salesapi.Payout {
	v := salesapi.Payout{PayoutSummary: Summarize(p), Items: make([]salesapi.PayoutItem, len(p.Items))}
	for i, it := range p.Items {
		v.Items[i] = salesapi.PayoutItem{Partner: it.Partner, Amount: it.Amount, Returned: it.Returned}
		if payee, exists := payees[it.Partner]; exists && serviceFor(payee.Method).Name == p.Service && payee.SetAt.Equal(it.DetailsAt) {
			payee.Changed = it.DetailsChanged
			v.Items[i].Payee = &payee
		}
	}
	return v
}
