package conversions

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/money"
	"turnout/sales/state/commission"
	"turnout/sales/state/statements"
)

// A commissionModel calculates statements in integer minor units, from the rules in the manual.
type commissionModel struct {
	terms map[string]modelTerms
	sales []*modelSale
	paid  map[modelStatement]map[string]int64 // the amounts of the paid statements
}

type modelStatement struct {
	partner string
	month   statements.Month
}

// modelTerms specify either a rate or a fixed amount in cents of USD.
type modelTerms struct{ perMille, fixed, holdDays int64 }

type modelSale struct {
	Conversion
	partner             string
	attributed, invalid bool
	decision            Decision
	status              Status
	revenue             int64
	sold                time.Time
	terms               modelTerms
	lines               []*modelLine
}

type modelLine struct {
	month               statements.Month
	at                  time.Time
	revenue, commission int64
}

func (s *modelSale) commissionCurrency() string {
	if s.terms.fixed > 0 {
		return "USD"
	}
	return s.Currency
}

// earnings returns what the partner is owed for s in total.
func (s *modelSale) earnings() (revenue, commission int64) {
	switch {
	case !s.attributed || s.status != Sale:
		return 0, 0
	case s.decision == Declined:
		return s.revenue, 0
	}
	return s.revenue, s.terms.fixed + (s.revenue*s.terms.perMille+500)/1000
}

func (s *modelSale) isHeld(now time.Time) bool {
	_, earned := s.earnings()
	return s.invalid && s.decision == Undecided && earned != 0 || now.Before(s.sold.AddDate(0, 0, int(s.terms.holdDays)))
}

func (m *commissionModel) firstOpen(partner string, month statements.Month) statements.Month {
	for m.paid[modelStatement{partner, month}] != nil {
		month++
	}
	return month
}

// update adds a line to s if its earnings have changed.
func (m *commissionModel) update(s *modelSale, now time.Time) {
	next := &modelLine{at: now}
	next.revenue, next.commission = s.earnings()
	if len(s.lines) == 0 {
		next.at = s.sold
	}
	next.month = statements.MonthOf(next.at)
	var unpaid []statements.Month
	for _, l := range s.lines {
		next.revenue, next.commission, next.month = next.revenue-l.revenue, next.commission-l.commission, max(next.month, l.month)
		if m.paid[modelStatement{s.partner, l.month}] == nil {
			unpaid = append(unpaid, l.month)
		}
	}
	next.month = m.firstOpen(s.partner, next.month)
	if unpaid != nil {
		next.month = slices.Max(unpaid)
	}
	if next.revenue != 0 || next.commission != 0 {
		s.lines = append(s.lines, next)
	}
}

func (m *commissionModel) eachLine(st modelStatement, fn func(*modelSale, *modelLine)) {
	for _, s := range m.sales {
		for _, l := range s.lines {
			if s.partner == st.partner && l.month == st.month {
				fn(s, l)
			}
		}
	}
}

// totals returns the nonzero sums of a statement, with keys such as "held USD".
func (m *commissionModel) totals(st modelStatement, now time.Time) map[string]int64 {
	sums := map[string]int64{}
	m.eachLine(st, func(s *modelSale, l *modelLine) {
		sums["lines"]++
		sums["revenue "+s.Currency] += l.revenue
		switch {
		case m.paid[st] != nil:
		case s.isHeld(now):
			sums["held "+s.commissionCurrency()] += l.commission
		default:
			sums["payable "+s.commissionCurrency()] += l.commission
		}
	})
	for currency, amount := range m.paid[st] {
		sums["paid "+currency] = amount
	}
	maps.DeleteFunc(sums, func(_ string, sum int64) bool { return sum == 0 })
	return sums
}

func (m *commissionModel) pay(st modelStatement, now time.Time) (ok bool) {
	before := m.totals(st, now)
	if m.paid[st] != nil || before["lines"] == 0 {
		return false
	}
	m.paid[st] = map[string]int64{}
	m.eachLine(st, func(s *modelSale, l *modelLine) {
		if s.isHeld(now) || before["payable "+s.commissionCurrency()] < 0 {
			l.month = m.firstOpen(st.partner, st.month)
		} else {
			m.paid[st][s.commissionCurrency()] += l.commission
		}
	})
	return true
}

func (m *commissionModel) reopen(st modelStatement) (ok bool) {
	ok = m.paid[st] != nil
	delete(m.paid, st)
	for _, s := range m.sales {
		belongs := slices.ContainsFunc(s.lines, func(l *modelLine) bool { return l.month == st.month })
		for _, l := range s.lines {
			later := ok && s.partner == st.partner && l.month > st.month && m.paid[modelStatement{s.partner, l.month}] == nil
			if later && (belongs || statements.MonthOf(l.at) <= st.month) {
				l.month, belongs = st.month, true
			}
		}
	}
	return ok
}

func majorUnits(n int64, currency string) money.Amount {
	if currency == "JPY" {
		return money.Amount(fmt.Sprint(n))
	}
	return money.Amount(fmt.Sprintf("%d.%02d", n/100, n%100))
}

// addMinorUnits adds the nonzero amounts to sums, like [commissionModel.totals].
func addMinorUnits(sums map[string]int64, name string, amounts map[string]money.Decimal) {
	for currency, amount := range amounts {
		if currency != "JPY" {
			amount = amount.Shift(2)
		}
		if sums[name+" "+currency] += amount.IntPart(); sums[name+" "+currency] == 0 {
			delete(sums, name+" "+currency)
		}
	}
}

// A commissionGame applies the same random events to a ledger and to the model.
type commissionGame struct {
	*payroll
	*rand.Rand
	model commissionModel
	now   time.Time
}

var modelPartners = []string{"mia", "mia2"}

func (g *commissionGame) changeTerms(partner string) {
	v := modelTerms{perMille: 1 + g.Int64N(1000), holdDays: g.Int64N(2) * g.Int64N(40)}
	terms := &commission.Terms{Percent: money.Amount(fmt.Sprintf("%d.%d", v.perMille/10, v.perMille%10)), HoldDays: int(v.holdDays)}
	if g.IntN(3) == 0 {
		v.perMille, v.fixed = 0, 1+g.Int64N(2000)
		terms.Percent, terms.Amount, terms.Currency = "", majorUnits(v.fixed, "USD"), "USD"
	}
	g.model.terms[partner] = v
	g.setTerms(g.now, partner, terms)
}

// report books a new version of s with the given status and revenue.
func (g *commissionGame) report(s *modelSale, status Status, revenue int64) {
	c := s.Conversion
	c.Status, c.Payout, c.Reported, c.Source = status, majorUnits(revenue, c.Currency), g.now, SourceManual
	if status == Sale && s.status == Sale && revenue < s.revenue {
		c = refundOf(c, majorUnits(s.revenue-revenue, c.Currency), g.now)
	}
	g.book(g.t, c, c) // The repetition must have no effect.
	s.status, s.revenue = status, revenue
	if status == Sale && s.sold.IsZero() {
		s.sold, s.terms = g.now, g.model.terms[s.partner]
	}
	g.model.update(s, g.now)
}

func (g *commissionGame) step() {
	partner := modelPartners[g.IntN(len(modelPartners))]
	st := modelStatement{partner, statements.MonthOf(g.now) - statements.Month(g.IntN(3))}
	event := g.IntN(20)
	if event < 5 || len(g.model.sales) == 0 {
		s := &modelSale{Conversion: ledgerSale(len(g.model.sales), 1), partner: partner, attributed: g.IntN(4) > 0, invalid: g.IntN(4) == 0}
		s.Clicked, s.Currency = g.now, []string{"USD", "USD", "JPY"}[g.IntN(3)]
		if s.attributed {
			s.attribution = Attribution{Click: ClickKnown, Invalid: s.invalid, Partner: partner}
		}
		g.model.sales = append(g.model.sales, s)
		g.report(s, []Status{Sale, Sale, Sale, Lead}[g.IntN(4)], 2+g.Int64N(50_000))
		return
	}
	switch s := g.model.sales[g.IntN(len(g.model.sales))]; {
	case event < 9:
		g.report(s, Sale, 1+g.Int64N(s.revenue+s.revenue/4))
	case event < 11:
		g.report(s, Rejected, s.revenue)
	case event < 13:
		g.attribute(g.t, Lookup{ID: g.entryOf(g.t, s.Conversion).ID, Attribution: Attribution{Click: ClickKnown, Invalid: s.invalid, Partner: s.partner}})
		s.attributed = true
		g.model.update(s, g.now)
	case event < 15:
		decision := Approved + Decision(g.IntN(2))
		refusal := g.apply(g.now, Review{ID: g.entryOf(g.t, s.Conversion).ID, Decision: decision}).Refusal
		if want := s.invalid && s.attributed && !s.sold.IsZero(); want != (refusal == nil) {
			g.t.Fatalf("review of %s: %v, want success: %v", s.TxID, refusal, want)
		} else if want {
			s.decision = decision
			g.model.update(s, g.now)
		}
	case event < 16:
		g.changeTerms(partner)
	case event < 19:
		if refusal, want := g.pay(partner, st.month, g.now), g.model.pay(st, g.now); want != (refusal == nil) {
			g.t.Fatalf("payment of %v: %v, want success: %v", st, refusal, want)
		}
	default:
		refusal := settle(g.payroll, g.now, statements.Reopen{Partner: partner, Month: st.month}, statements.DecodeReopen)
		if want := g.model.reopen(st); want != (refusal == nil) {
			g.t.Fatalf("reopening of %v: %v, want success: %v", st, refusal, want)
		}
	}
}

// check compares all statements with the model. It also checks that they add up to what the sales have
// earned, and to the commission in reports.
func (g *commissionGame) check() {
	onStatements, earned, inReports := map[string]int64{}, map[string]int64{}, map[string]int64{}
	for _, partner := range modelPartners {
		for month := november; month <= statements.MonthOf(g.now)+1; month++ {
			st, lines := g.statement(partner, month, g.now)
			got := map[string]int64{}
			if len(lines) > 0 {
				got["lines"] = int64(len(lines))
			}
			for name, amounts := range map[string]statements.Money{"revenue": st.Revenue, "held": st.Held, "payable": st.Payable, "paid": st.Paid} {
				addMinorUnits(got, name, amounts)
			}
			if diff := cmp.Diff(g.model.totals(modelStatement{partner, month}, g.now), got); diff != "" {
				g.t.Fatalf("at %v, the statement of %s for %v differs (-want +got):\n%s", g.now, partner, month, diff)
			}
			if st.Payment != nil && !cmp.Equal(st.Payment.Amount, st.Paid.Strings()) {
				g.t.Fatalf("%v was paid, but the statement has %v", st.Payment.Amount, st.Paid)
			}
			addMinorUnits(onStatements, "commission", st.Commission)
		}
	}
	for _, s := range g.model.sales {
		if _, amount := s.earnings(); amount != 0 {
			earned["commission "+s.commissionCurrency()] += amount
		}
	}
	var sum Totals
	all := func(dst []*Totals, _ *Group) []*Totals { return append(dst, &sum) }
	if err := g.SumPostings(g.t.Context(), PostingQuery{Since: epoch, Until: g.now.Add(time.Hour)}, all); err != nil {
		g.t.Fatal(err)
	}
	addMinorUnits(inReports, "commission", sum.Commission())
	if !cmp.Equal(earned, onStatements) || !cmp.Equal(earned, inReports) {
		g.t.Fatalf("the sales have earned %v, but statements have %v and reports %v", earned, onStatements, inReports)
	}
}
