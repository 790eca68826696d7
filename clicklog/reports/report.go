package reports

import (
	"context"
	"math"
	"math/big"
	"slices"
	"strings"
	"sync"
	"time"

	"turnout/clicklog/reports/columns"
	"turnout/clicklog/stats"
	"turnout/internal/money"
)

// A report holds the state of a query while it is computed. Each goroutine that scans parts works
// on its own copy, called a fork.
type report struct {
	q        Query
	mu       sync.Mutex // guards labels, gaps and the caches in partners
	labels   map[uint64][]string
	partners *partnerRules
	rows     map[rowKey]*rowTally
	total    rowTally
	subIDs   uint32 // see Result.SubIDs

	denseRows // click counts that have not been merged into rows yet
	// ranking is nil until the report has too many rows. From then on, it tracks only the sizes of
	// the rows.
	ranking     *ranking
	selected    cellSet      // rows to count in the second pass, or nil to count all rows
	countBuffer []uint32     // reused by addCounts
	gaps        []stats.Span // time ranges of damaged parts
}

type rowKey struct {
	label string
	step  int64
}

// clone returns a copy of k whose label doesn't keep a column's whole dictionary in memory.
func (k rowKey) clone() rowKey { return rowKey{strings.Clone(k.label), k.step} }

// A rowTally holds the counts, visitors and costs of one report row.
type rowTally struct {
	stats.Tally
	cost         big.Int // sum of cost parameters, in billionths
	paid         map[string]*big.Int
	pending      map[string]money.Decimal // see ConversionRow
	commission   map[string]money.Decimal
	subtotals    Subtotals
	visitorSet   stats.VisitorSet // holds the visitors until they are moved to Tally.Visitors
	sample       int              // sampling rate of the visitors; 16 means one in 16
	extraUniques uint64           // estimated visitors from nodes with a different sampling rate
}

// addAmounts adds amounts to sums, which may be nil, and returns the result.
func addAmounts(sums, amounts map[string]money.Decimal) map[string]money.Decimal {
	for currency, amount := range amounts {
		if sums == nil {
			sums = map[string]money.Decimal{}
		}
		sums[currency] = sums[currency].Add(amount)
	}
	return sums
}

// merge adds o to t. If their visitors were sampled at different rates, the sets can't be merged,
// so merge adds o's estimated number of visitors to t.extraUniques.
func (t *rowTally) merge(o *rowTally) {
	if t.sample == 0 {
		t.sample = o.sample
	}
	t.addCosts(o)
	t.pending, t.commission = addAmounts(t.pending, o.pending), addAmounts(t.commission, o.commission)
	t.subtotals.add(&o.subtotals)
	t.extraUniques += o.extraUniques
	if t.sample == o.sample && t.Visitors.Size()+o.Visitors.Size() == 0 {
		t.visitorSet.Merge(&o.visitorSet)
	} else {
		t.visitorSet.MoveTo(&t.Visitors)
		o.visitorSet.MoveTo(&o.Visitors)
	}
	if t.sample == o.sample {
		t.Merge(&o.Tally)
		return
	}
	n, _ := o.Visitors.Estimate()
	t.extraUniques += n * uint64(o.sample)
	rest := o.Tally
	rest.Visitors = stats.Sketch{}
	t.Merge(&rest)
}

// addCosts adds the cost parameters and the imported costs of o to t.
func (t *rowTally) addCosts(o *rowTally) {
	t.cost.Add(&t.cost, &o.cost)
	for currency, amount := range o.paid {
		t.addPaid(currency, amount)
	}
}

// summary returns the summary of t, with the unique visitors scaled up from the sample.
func (t *rowTally) summary() stats.Summary {
	s := t.Summary()
	if t.Visitors.Size() == 0 {
		s.Uniques, s.UniquesError = t.visitorSet.Estimate()
	}
	if t.sample > 1 && s.Uniques > 0 {
		s.UniquesError = math.Hypot(s.UniquesError, math.Sqrt((1-1/float64(t.sample))/float64(s.Uniques)))
		s.Uniques *= uint64(t.sample)
	}
	s.Uniques += t.extraUniques
	s.ClampUniques()
	return s
}

func newReport(q Query) *report {
	return &report{q: q, labels: map[uint64][]string{}, partners: newPartnerRules(&q.Partners), rows: map[rowKey]*rowTally{},
		denseRows: denseRows{registry: newRowRegistry()}}
}

// labelsOf returns the labels of the link with the given number, and caches them.
func (r *report) labelsOf(number uint64) []string {
	if r.q.Labels == nil {
		return []string{""}
	}
	labels, known := r.labels[number]
	if !known {
		labels = r.q.Labels(number)
		r.labels[number] = labels
	}
	return labels
}

// stepOf returns the start of the time step that contains the given time, in Unix seconds. It
// returns 0 if the query has no steps.
func (r *report) stepOf(at time.Time) int64 {
	if r.q.Step == nil {
		return 0
	}
	return r.q.Step(at).Unix()
}

// row returns the row for k, creating it if necessary.
func (r *report) row(k rowKey) *rowTally {
	t, ok := r.rows[k]
	if !ok {
		t = &rowTally{}
		r.rows[k.clone()] = t
	}
	return t
}

// visibleRow returns the row for k. If that row is too small to be listed, it returns the Other row
// for the same time step.
func (r *report) visibleRow(k rowKey) *rowTally {
	if r.selected != nil && !r.selected.has(hashKey(k)) {
		k.label = Other
	}
	return r.row(k)
}

func (r *report) inRange(at time.Time) bool { return !at.Before(r.q.Since) && at.Before(r.q.Until) }

// fork returns an empty report for the same query, so that several goroutines can count parts
// without sharing rows. The new report shares r.registry and r.selected.
func (r *report) fork() *report {
	f := newReport(r.q)
	f.registry, f.selected = r.registry, r.selected
	return f
}

// eachPart calls fn concurrently for each part of s. Each call has exclusive use of a separate
// report created by r.fork. At the end, eachPart merges those reports into r.
func (r *report) eachPart(ctx context.Context, s *snapshot, fn func(fork *report, name columns.PartName) error) error {
	forks := make(chan *report, parallelism())
	for range cap(forks) {
		forks <- r.fork()
	}
	err := s.each(ctx, func(name columns.PartName) error {
		f := <-forks
		defer func() { forks <- f }()
		return fn(f, name)
	})
	for range cap(forks) {
		r.merge(<-forks)
	}
	return err
}

// merge adds the counts of f, which was created by r.fork, to r. It must be called only after all
// scanning goroutines have finished.
func (r *report) merge(f *report) {
	f.visitorBuffer.close(r.registry)
	for k, number := range r.registry.numbers {
		row := r.row(k)
		if int(number) < len(f.counts) {
			for i, n := range f.counts[number] {
				row.Counts[i] += n
			}
		}
		if int(number) < len(f.costs) {
			row.cost.Add(&row.cost, f.costs[number].bigInt())
		}
	}
	for k, t := range f.rows {
		if existing := r.rows[k]; existing != nil {
			existing.merge(t)
		} else {
			r.rows[k] = t
		}
	}
	r.total.merge(&f.total)
	r.subIDs |= f.subIDs
	switch {
	case r.ranking == nil:
		r.ranking = f.ranking
	case f.ranking != nil:
		r.ranking.merge(f.ranking)
	}
}

// collectVisitors moves the visitor sets from the registry to the rows, and adds their union to the
// total.
func (r *report) collectVisitors() {
	for k, number := range r.registry.numbers {
		row := r.row(k)
		row.visitorSet = r.registry.visitors[number]
		r.total.visitorSet.Merge(&row.visitorSet)
	}
	r.registry = newRowRegistry()
}

// markDamaged adds the time range of a damaged part to the report's gaps.
func (r *report) markDamaged(name columns.PartName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if gap := (stats.Span{From: name.First.Time(), To: name.End()}); !slices.Contains(r.gaps, gap) {
		r.gaps = append(r.gaps, gap)
	}
}
