package moneytable

import (
	"cmp"
	"slices"
	"strings"

	"turnout/internal/advice"
	"turnout/internal/sheet"
)

// A nameKind is what the name of a column says about whether it holds the amount.
type nameKind uint8

// The kinds of names, from the likeliest to the least likely, with examples for sales.
const (
	platformName  nameKind = iota // Ad Fees
	exactName                     // Commission
	qualifiedName                 // Estimated commission
	relatedName                   // Seller commission
	vagueName                     // Revenue
	unknownName
	partName      // Bonus
	unrelatedName // Sale amount
	derivedName   // Commission rate, or Cumulative commission
)

func (t *Table) kindOf(c *Column) nameKind {
	s, title := t.spec, sheet.Fold(c.Title)
	names := s.Lookup(s.Amount).Names
	core := sheet.Fold(strings.Join(slices.DeleteFunc(sheet.SplitWords(c.Title), func(word string) bool { return qualifiers.Has(sheet.Fold(word)) }), ""))
	switch {
	case strings.Contains(c.Title, "%") && !s.VagueAmounts.Has(title):
		return derivedName
	case s.PlatformAmounts.Has(title):
		return platformName
	case s.VagueAmounts.Has(title):
		return vagueName
	case names.Has(title):
		return exactName
	case isRate(c) || derivedStems.In(c.Title):
		return derivedName
	case names.Has(core) && !s.VagueAmounts.Has(core) && !strings.ContainsAny(c.Title, "0123456789"):
		return qualifiedName
	case s.PartStems.In(c.Title):
		return partName
	case s.AmountStems.In(c.Title):
		return relatedName
	case s.UnrelatedStems.In(c.Title):
		return unrelatedName
	}
	return unknownName
}

func isRate(c *Column) bool { return rateStems.In(c.Title) || strings.ContainsAny(c.Title, "/%") }

// isRelated reports whether the name of c mentions the amount or a part of it.
func (t *Table) isRelated(c *Column) bool {
	return t.spec.AmountStems.In(c.Title) || t.spec.PartStems.In(c.Title)
}

// chooseAmount makes the column with the most telling name the amount, unless the mapping names one.
func (t *Table) chooseAmount() {
	t.UseByContent(t.spec.Amount, func(c *Column) bool { return c.HasAmounts() && !c.HasDates() })
	for _, c := range t.Undecided() {
		best, kind := t.Field(t.spec.Amount), t.kindOf(c)
		if kind <= qualifiedName && c.HasNumbers() && (best == nil || !best.Explicit && kind < t.kindOf(best)) {
			t.replace(c, t.spec.Amount)
		}
	}
}

// isRival reports whether the unused column c could be the amount, or a part of it.
func (t *Table) isRival(c *Column) bool {
	chosen, kind := t.kindOf(t.amount), t.kindOf(c)
	vague := chosen > qualifiedName
	switch {
	case !c.nonZero || c.HasDates() || kind == derivedName:
		return false
	case kind <= exactName:
		return c.HasNumbers() || vague
	case !c.HasNumbers() || chosen == platformName || c.Most(sheet.IsRounded):
		return false
	case kind == qualifiedName || kind == relatedName || kind == partName:
		return c.HasAmounts() || !countStems.In(c.Title)
	case kind == unrelatedName:
		return vague && t.spec.HasRates && c.HasAmounts()
	case kind == vagueName:
		return vague || !t.amount.nonZero || !t.isPrice(c)
	case vague:
		return !countStems.In(c.Title) || c.hasDecimals
	}
	// Next to a name such as "Cost", an unknown column matters only if it is certain to hold money.
	return (c.currencies != nil || c.signs != nil) && !t.isPrice(c)
}

// isPrice reports whether c holds the prices from which the amounts were calculated.
func (t *Table) isPrice(c *Column) bool {
	factor := 1.0
	if t.spec.PassedOnAmounts.Has(sheet.Fold(t.amount.Title)) {
		factor = 2 // A network passes on most of its revenue.
	}
	return t.spec.HasRates && (t.spec.UnrelatedStems.In(c.Title) || c.mean(&t.amount.Profile) > factor*t.amount.mean(&c.Profile))
}

// compareRivals returns a negative number if a is more likely to be the amount than b.
func (t *Table) compareRivals(a, b *Column) int {
	likelihood := func(c *Column) nameKind {
		kind := t.kindOf(c)
		// Between a vague and an unknown name, the values decide: a commission is smaller than a price.
		if kind == unknownName && t.spec.HasRates && (c.HasAmounts() || !t.amount.HasAmounts()) {
			return vagueName
		}
		return kind
	}
	x, y := likelihood(a), likelihood(b)
	if x == vagueName && y == vagueName {
		return cmp.Compare(a.mean(&b.Profile), b.mean(&a.Profile))
	}
	return cmp.Compare(x, y)
}

// checkOtherAmounts records a doubt if an unused column could be the amount, or a part of it.
func (t *Table) checkOtherAmounts() {
	if t.amount.Explicit {
		return
	}
	const maxChoices = 4
	list := append([]*Column{t.amount}, slices.DeleteFunc(t.Undecided(), func(c *Column) bool { return !t.isRival(c) })...)
	slices.SortStableFunc(list, t.compareRivals)
	if list = list[:min(len(list), maxChoices)]; t.isOrderValue(list[0]) || len(list) == 1 {
		return
	}
	var names, parameters []string
	var choices []advice.Choice
	for _, c := range list {
		names, parameters = append(names, c.Quoted()), append(parameters, "column="+t.spec.Amount+"="+Argument(c.Name))
		choices = append(choices, advice.Column(t.spec.Amount, c.Name))
	}
	last, quantifier := len(names)-1, "both"
	if last > 1 {
		quantifier = "each"
	}
	const format = "the columns %s and %s could %s be the %s"
	others := strings.Join(names[:last], ", ")
	m := advice.Newf(format, others, names[last], quantifier, t.spec.Amount).WithSummary(format, others, names[last], quantifier, t.spec.AmountNoun).
		InText("; choose one with %s", strings.Join(parameters, " or ")).Offer(choices...).Offer(advice.Column(t.spec.Amount, ""))
	if slices.ContainsFunc(list, func(c *Column) bool { return t.kindOf(c) == partName }) {
		const sum = "; if they add up, first add a column with their sum"
		m.InText(sum).InSummary(sum)
	}
	t.Doubt(m)
	t.replace(list[0], t.spec.Amount)
	t.amount = list[0]
}

// isOrderValue reports whether c has a vague name, and may hold what the buyers paid. That is so for a
// price, and for "Revenue" next to a rate, a quantity or a product. If so, it records a doubt.
func (t *Table) isOrderValue(c *Column) bool {
	if !t.spec.HasRates || t.kindOf(c) != vagueName {
		return false
	}
	undecided := t.Undecided()
	i := slices.IndexFunc(t.Columns, func(other *Column) bool {
		if !slices.Contains(undecided, other) && other.fields == nil {
			return false
		}
		return t.spec.Goods.Has(sheet.Fold(other.Title)) ||
			other.nonZero && (isRate(other) && t.isRelated(other) || other.percentages > 0 && !t.spec.UnrelatedStems.In(other.Title))
	})
	if i < 0 {
		return false
	}
	reason := "there is also a column " + t.Columns[i].Quoted()
	if t.spec.Goods.Has(sheet.Fold(c.Title)) {
		reason = "a price is what the buyer paid"
	}
	const format = "the column %s may not be the %s, because %s"
	t.Doubt(advice.Newf(format, c.Quoted(), t.spec.Amount, reason).WithSummary(format, c.Quoted(), t.spec.AmountNoun, reason).
		InText("; use a report that has what you earn, or name that column with column=%s=NAME; to book the amounts as they are, set column=%[1]s=%s", t.spec.Amount, Argument(c.Name)).
		Offer(advice.Column(t.spec.Amount, ""), advice.Column(t.spec.Amount, c.Name)))
	return true
}

// NamesAmount reports whether the name of c mentions the amount, as "Returned revenue" does.
func (t *Table) NamesAmount(c *Column) bool {
	return t.spec.AmountStems.In(c.Title) || t.spec.VagueAmounts.Mentioned(c.Title)
}

// HasUnusedAmounts reports whether an undecided column could hold amounts.
func (t *Table) HasUnusedAmounts() bool {
	return slices.ContainsFunc(t.Undecided(), func(c *Column) bool {
		return c.nonZero && c.HasNumbers() && !c.HasDates() && (c.HasAmounts() || !countStems.In(c.Title))
	})
}

// IsMetric reports whether the name of c shows that its numbers are amounts, counts or ratios, as
// opposed to versions or codes.
func (t *Table) IsMetric(c *Column) bool {
	return t.isRelated(c) || t.spec.UnrelatedStems.In(c.Title) || rateStems.In(c.Title)
}
