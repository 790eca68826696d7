package conversions

import (
	"math/big"
	"slices"

	"turnout/internal/money"
)

// Totals is a sum of postings. The zero value is empty. The numbers can be negative if a conversion
// was changed by a posting in the sum, but its first posting is outside the sum.
type Totals struct {
	counts           [Rejected + 1]int64 // by status; index 0 is unused
	revenue, pending sums
	commission       sums
}

// A tally is a sum of postings of one kind.
type tally struct {
	count, units int64
}

// maxTallyUnits is the sum at which a tally must take no more postings. A posting has less than 2^60 units, so a
// tally stays below 2^62.
const maxTallyUnits = 1 << 61

// add adds postings of kind k. They must not be carried, unless [postingKind.inReports] is true.
func (t *Totals) add(k *postingKind, p tally) {
	if k.subtract {
		p = tally{-p.count, -p.units}
	}
	if k.measure == measureCommission {
		t.commission.add(k, p)
		return
	}
	if k.status == Lead {
		t.pending.add(k, p)
	}
	if k.measure == measureCarried {
		return
	}
	t.counts[k.status] += p.count
	if k.status != Rejected {
		t.revenue.add(k, p)
	}
}

// dropReplaced removes the currencies that occur only in versions that were both added and subtracted.
func (t *Totals) dropReplaced() {
	for _, list := range []*sums{&t.revenue, &t.pending, &t.commission} {
		*list = slices.DeleteFunc(*list, func(s sum) bool { return s.versions == 0 })
	}
}

func (t *Totals) addCarryover(c *Carryover) {
	t.counts[Lead] += c.Leads
	t.counts[Sale] += c.Sales
	t.counts[Rejected] += c.Rejected
	for currency, amount := range c.Revenue {
		s := t.revenue.find([3]byte([]byte(currency)), 0)
		s.large = s.large.Add(amount)
	}
}

// Count returns the number of conversions with the given status.
func (t *Totals) Count(s Status) int64 { return t.counts[s] }

// Revenue returns the payouts of the leads and sales by currency.
func (t *Totals) Revenue() map[string]money.Decimal { return t.revenue.decimals() }

// Pending returns the payouts of the leads by currency.
func (t *Totals) Pending() map[string]money.Decimal { return t.pending.decimals() }

// Commission returns the partners' commissions by currency.
func (t *Totals) Commission() map[string]money.Decimal { return t.commission.decimals() }

// A sum adds up the amounts that have one currency and scale. Its value is large + units/10^scale.
// Most additions change only units, because arithmetic with decimals allocates.
type sum struct {
	currency [3]byte
	scale    uint8
	versions int64 // number of amounts added, less those subtracted
	units    int64
	large    money.Decimal
}

type sums []sum

func (list *sums) find(currency [3]byte, scale uint8) *sum {
	for i := range *list {
		if s := &(*list)[i]; s.currency == currency && s.scale == scale {
			return s
		}
	}
	*list = append(*list, sum{currency: currency, scale: scale})
	return &(*list)[len(*list)-1]
}

func (list *sums) add(k *postingKind, p tally) {
	const limit = 1 << 62 // A tally is less than this, so the next addition cannot overflow.
	s := list.find(k.currency, k.scale)
	s.versions += p.count
	if s.units += p.units; s.units > limit || s.units < -limit {
		s.large, s.units = s.value(), 0
	}
}

func (s *sum) value() money.Decimal { return s.large.Add(money.New(big.NewInt(s.units), int(s.scale))) }

func (list sums) decimals() map[string]money.Decimal {
	amounts := make(map[string]money.Decimal, len(list))
	for i := range list {
		currency := string(list[i].currency[:])
		amounts[currency] = amounts[currency].Add(list[i].value())
	}
	return amounts
}
