package stats

import (
	"time"

	"turnout/internal/money"
)

// Conversions holds the counts and revenue of the conversions in a [Tally].
type Conversions struct {
	Leads, Sales, Rejected int64
	Revenue                map[string]money.Decimal // by currency
}

// Subtract subtracts o from c.
func (c *Conversions) Subtract(o Conversions) {
	c.Leads -= o.Leads
	c.Sales -= o.Sales
	c.Rejected -= o.Rejected
	for currency, amount := range o.Revenue {
		c.Revenue[currency] = c.Revenue[currency].Sub(amount)
	}
}

// Conversions returns a copy of the conversions in t. Its Revenue is never nil.
func (t *Tally) Conversions() Conversions {
	c := Conversions{Leads: t.Counts[Leads], Sales: t.Counts[Sales], Rejected: t.Counts[Rejected], Revenue: make(map[string]money.Decimal, len(t.revenue))}
	for _, a := range t.revenue {
		c.Revenue[a.currency] = a.value
	}
	return c
}

// HasConversions reports whether a conversion has changed t.
func (t *Tally) HasConversions() bool {
	return len(t.revenue) > 0 || [numCounts - Leads]int64(t.Counts[Leads:]) != [numCounts - Leads]int64{}
}

// SetConversions replaces the conversions in t with c.
func (t *Tally) SetConversions(c Conversions) {
	t.Counts[Leads] = c.Leads
	t.Counts[Sales] = c.Sales
	t.Counts[Rejected] = c.Rejected
	t.Counts[otherStatus] = 0
	t.revenue = nil
	for currency, value := range c.Revenue {
		t.revenue.add(&amount{currency, value})
	}
}

// ReplaceConversions removes the conversions from results, which must come from [DB.Link] or
// [ParseResult]. It returns results with an additional element that holds the conversions in steps,
// which is keyed by the start of the step.
func ReplaceConversions(results []*Result, steps map[time.Time]Conversions) []*Result {
	var t Tally
	for _, r := range results {
		kept := r.Steps[:0]
		for _, step := range r.Steps {
			if t.Decode(step.Tally) != nil {
				panic("BUG: a result with a tally that can't be read")
			}
			t.SetConversions(Conversions{})
			if *t.ClickCounts() != (ClickCounts{}) {
				kept = append(kept, resultStep{step.Hour, t.Append(nil)})
			}
		}
		r.Steps = kept
	}
	added := &Result{Format: resultFormat}
	for start, c := range steps {
		t = Tally{}
		t.SetConversions(c)
		added.Steps = append(added.Steps, resultStep{hourOf(start), t.Append(nil)})
	}
	return append(results, added)
}
