//go:build slow

package moneytable_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/clicklog/click"
	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/internal/sheet/sheettest"
	"turnout/internal/textfile"
	"turnout/sales/files/conversionfiles"
	"turnout/sales/files/costfiles"
	"turnout/sales/salesapi"
)

var numLayouts = flag.Int("layouts", 300, "`number` of random layouts for each of sales and costs")

var today = time.Date(2025, 12, 24, 0, 0, 0, 0, time.UTC)

// totals maps a description of rows, such as their currency and status, to the sum of their amounts.
type totals map[string]money.Decimal

func (t totals) add(amount money.Decimal, key ...any) {
	t[fmt.Sprintln(key...)] = t[fmt.Sprintln(key...)].Add(amount)
}

// A reader reads a file. It returns the errors of the rejected rows, or the one that refuses the file.
type reader func(file string, m salesapi.TableMapping) (totals, []error)

// follow changes m as the first suggestion of err says, and reports whether there is one. Where only
// the user can know the answer, which is the name of a missing column or the meaning of a word, it is
// taken from s.
func (s *style) follow(err error, m *salesapi.TableMapping) bool {
	a := advice.Of(err)
	if refusal, ok := errors.AsType[*textfile.FormatError](err); ok {
		for _, other := range refusal.Others {
			s.follow(other, m)
		}
		a = refusal.Advice()
	}
	if a == nil || len(a.Choices) == 0 {
		return false
	}
	switch c := a.Choices[0]; c.Parameter {
	case "column":
		m.Columns[c.Field] = c.Value
		if c.Value == "" {
			m.Columns[c.Field] = s.columns[c.Field]
		}
	case "skip_column":
		m.SkipColumns = append(m.SkipColumns, c.Value)
	case "currency":
		m.Currency = c.Value
		if c.Value == "" {
			m.Currency = s.money.code
		}
	case "decimal":
		m.Decimal = c.Value
	case "dates":
		m.Dates = c.Value
	case "total_label":
		m.TotalLabels = append(m.TotalLabels, c.Value)
	case "ignore_totals":
		m.IgnoreTotals = true
	case "sale_status":
		if i := slices.Index(s.statuses[:], c.Value); i >= 0 {
			m.Statuses[c.Value] = []string{"lead", "sale", "rejected"}[i]
		}
	default:
		return false
	}
	return true
}

// checkLayouts reads each generated file, and follows the first suggestions until it is accepted. It
// checks that the totals are right, and that at least nine in ten files need no option. If generate
// returns no totals, the file must never be accepted.
func checkLayouts(t *testing.T, generate func(*style) (file string, want totals), read reader) {
	const maxRuns = 3
	var filesByRuns [maxRuns + 1]int
	for seed := range uint64(*numLayouts) {
		s := newStyle(rand.New(rand.NewPCG(seed, 1)))
		file, want := generate(s)
		m := salesapi.TableMapping{Columns: map[string]string{}, Statuses: map[string]string{}}
		got, errs := read(file, m)
		runs, said := 1, slices.Clone(errs)
		for ; len(errs) > 0 && runs < maxRuns; runs++ {
			if unresolved := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return s.follow(err, &m) }); len(unresolved) == len(errs) {
				break
			}
			got, errs = read(file, m)
			said = append(said, errs...)
		}
		if strings.HasPrefix(file, "PK") {
			file = "(a workbook)"
		}
		switch diff := cmp.Diff(want, got); {
		case want == nil && len(got) == 0:
			continue
		case len(errs) > 0 && want != nil:
			t.Errorf("seed %d: with %+v, the file is still refused: %v\n%s", seed, m, errors.Join(said...), file)
		case diff != "":
			t.Errorf("seed %d: with %+v, wrong totals (-want +got):\n%s\n%v\n%s", seed, m, diff, errors.Join(said...), file)
		}
		filesByRuns[runs]++
	}
	atOnce, others := filesByRuns[1], filesByRuns[2]+filesByRuns[3]
	t.Logf("files that need 1, 2 and 3 runs: %v", filesByRuns[1:])
	if atOnce < 9*others {
		t.Errorf("%d files need an option and %d don't, want at most one in ten", others, atOnce)
	}
}

func TestSalesInAnyLayout(t *testing.T) {
	ids := click.NewIDs(click.IDOptions{})
	ids.Sign(1, click.Key{ID: 1})
	generate := func(s *style) (string, totals) {
		if s.oneIn(100) {
			s.commission = "Amount"
		}
		payout, basket := s.amountName(s.commission), s.amountName(s.basket)
		s.columns = map[string]string{"payout": payout, "txid": s.order}
		harmless := s.pick(harmlessForSales)
		r := &report{names: []string{s.order, s.click, s.status, payout}}
		for _, extra := range []string{basket, s.advertiser, s.day} {
			if s.oneIn(2) {
				r.names = append(r.names, extra)
			}
		}
		want, sum := totals{}, int64(0)
		for i := range 3 + s.IntN(10) {
			units, status, order := s.amount(), (i+2)%3, fmt.Sprint(70100+7*i)
			clickID := string(ids.Append(nil, today, 1))
			r.rows = append(r.rows, map[string]sheettest.Cell{
				s.order: {Text: order}, s.click: {Text: clickID}, s.status: {Text: s.statuses[status]}, payout: s.amountCell(units),
				basket: s.amountCell(12 * units), s.advertiser: {Text: []string{"Acme", "Total Tea", "Pots; Pans"}[s.IntN(3)]}, s.day: s.dayCell(today),
			})
			s.fill(r, harmless, units)
			want.add(s.decimalOf(units), order, s.money.code, []string{"lead", "sale", "rejected"}[status])
			sum += units
		}
		s.addTotal(r, s.order, payout, sum)
		return s.write(r), want
	}
	checkLayouts(t, generate, func(file string, m salesapi.TableMapping) (got totals, errs []error) {
		f, err := conversionfiles.Open(sheettest.Source(file), m, "USD", &salesapi.TableImportResult{})
		if err != nil {
			return nil, []error{err}
		}
		defer f.Close()
		got = totals{}
		for s, err := range f.Sales() {
			if err != nil {
				return nil, []error{err}
			}
			if s.Err != nil {
				errs = append(errs, s.Err)
				continue
			}
			got.add(s.Payout, strings.Join(s.IDs, " "), s.Currency, s.Status)
		}
		return got, errs
	})
}

func TestCostsInAnyLayout(t *testing.T) {
	generate := func(s *style) (string, totals) {
		// A report by period must be refused, also if the names of its dates are unknown.
		byPeriod := s.oneIn(20)
		if byPeriod && s.oneIn(2) || s.oneIn(70) {
			s.day = icelandic.day
		} else if byPeriod {
			s.day = "Reporting starts"
		}
		cost := s.amountName(s.cost)
		s.columns = map[string]string{"cost": cost, "day": s.day}
		harmless := s.pick(harmlessForCosts)
		r := &report{names: []string{s.day, s.campaign, cost}}
		for _, extra := range []string{s.clicks, s.cpc} {
			if s.oneIn(2) {
				r.names = append(r.names, extra)
			}
		}
		want, sum, dailyTotals := totals{}, int64(0), s.oneIn(5)
		campaigns := []string{"Brand", "Total Tea", "Pots, pans", "2026 sale"}[:2+s.IntN(3)]
		last, step := today.AddDate(0, 0, -s.IntN(12)), 1
		if s.oneIn(20) {
			last = last.AddDate(0, 0, -12) // Day and month can then be swapped.
		}
		if byPeriod {
			last, step = last.AddDate(0, 0, -28), []int{7, 28}[s.IntN(2)]
			r.end = "Lok tímabils"
		}
		for i := range 1 + s.IntN(5) {
			day, daySum := last.AddDate(0, 0, -i*step), int64(0)
			for _, campaign := range campaigns {
				units := s.amount()
				r.rows = append(r.rows, map[string]sheettest.Cell{
					s.day: s.dayCell(day), s.campaign: {Text: campaign}, cost: s.amountCell(units),
					s.clicks: {Text: fmt.Sprint(s.IntN(900))}, s.cpc: s.amountCell(1 + units/40), r.end: s.dayCell(day.AddDate(0, 0, step-1)),
				})
				s.fill(r, harmless, units)
				want.add(s.decimalOf(units), day, campaign, s.money.code)
				daySum += units
			}
			sum += daySum
			if dailyTotals {
				r.rows = append(r.rows, map[string]sheettest.Cell{s.day: s.dayCell(day), s.campaign: {Text: s.total + ": Account"}, cost: s.amountCell(daySum)})
			}
		}
		s.addTotal(r, []string{s.day, s.campaign}[s.IntN(2)], cost, sum)
		if byPeriod {
			want = nil
		}
		return s.write(r), want
	}
	checkLayouts(t, generate, func(file string, m salesapi.TableMapping) (got totals, errs []error) {
		env := costfiles.Environment{DefaultCurrency: "USD", Now: today}
		f, err := costfiles.Open(sheettest.Source(file), salesapi.CostTableOptions{TableMapping: m, Zone: time.UTC}, env, &salesapi.TableImportResult{})
		if err != nil {
			return nil, []error{err}
		}
		defer f.Close()
		got = totals{}
		for r, err := range f.Rows() {
			if err != nil {
				return nil, []error{err}
			}
			if r.Err != nil {
				errs = append(errs, r.Err)
				continue
			}
			got.add(r.Amount, r.Date, r.Conditions[0].Value, r.Currency)
		}
		return got, errs
	})
}
