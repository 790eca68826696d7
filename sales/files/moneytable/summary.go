package moneytable

import (
	"cmp"
	"slices"

	"turnout/internal/money"
	"turnout/sales/salesapi"
)

// Totals adds up the amounts of a file by currency and status. The zero value is empty.
type Totals struct{ sums map[part]sum }

// Add adds the amount of one row.
func (t *Totals) Add(currency, status string, amount money.Decimal) {
	if t.sums == nil {
		t.sums = map[part]sum{}
	}
	p := part{currency, status}
	t.sums[p] = t.sums[p].plus(sum{amount: amount, rows: 1})
}

// List returns the totals, sorted by currency and status.
func (t *Totals) List() []salesapi.TableTotal {
	var list []salesapi.TableTotal
	for p, s := range t.sums {
		list = append(list, salesapi.TableTotal{Currency: p.currency, Status: p.status, Amount: money.Format(s.amount), Rows: s.rows})
	}
	slices.SortFunc(list, func(a, b salesapi.TableTotal) int {
		return cmp.Or(cmp.Compare(a.Currency, b.Currency), cmp.Compare(a.Status, b.Status))
	})
	return list
}
