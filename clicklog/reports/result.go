package reports

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"time"

	"turnout/clicklog/dimension"
	"turnout/clicklog/reports/columns"
	"turnout/clicklog/stats"
	"turnout/internal/money"
)

// A Result is one node's contribution to a report. Nodes exchange results as JSON; call
// [Result.Encode] before marshaling.
type Result struct {
	Format int         `json:"format"`
	Rows   []resultRow `json:"rows"`
	Total  resultRow   `json:"total"`  // counts each click once, even if it is in several rows
	Sample int         `json:"sample"` // the Query.Sample that was used
	// From is the time at which the data starts. It is zero unless earlier clicks are missing.
	From   time.Time    `json:"from,omitzero"`
	Gaps   []stats.Span `json:"gaps,omitempty"` // time ranges in which records are missing
	Behind uint64       `json:"behind"`         // number of records in the log not yet counted
	// CostsFrom is the time before which the clicks are counted but their cost parameters are
	// missing. It is zero if none are missing.
	CostsFrom time.Time `json:"costs_from,omitzero"`
	// SubIDs has bit i set if a scanned column file has values for the dimension Sub1 + i.
	SubIDs uint32 `json:"sub_ids,omitempty"`
}

// HasCostParameters reports whether any of the counted clicks has its cost from the parameter cost.
func (s *Result) HasCostParameters() bool {
	total, err := s.Total.decode()
	return err == nil && total.cost.Sign() > 0
}

// SubIDs returns the names of the sub-IDs that occur in the column files from which the results were computed.
func SubIDs(results []*Result) (names []string) {
	for id := dimension.Sub1; id <= dimension.LastSub; id++ {
		if slices.ContainsFunc(results, func(s *Result) bool { return s.SubIDs&(1<<(id-dimension.Sub1)) != 0 }) {
			names = append(names, id.Name())
		}
	}
	return names
}

type resultRow struct {
	decoded *rowTally // if not nil, replaces Tally, Cost and Paid

	Label string `json:"label,omitempty"`
	Step  int64  `json:"step,omitempty"` // start of the step as Unix time
	Tally []byte `json:"tally"`
	Cost  string `json:"cost,omitempty"` // sum of cost parameters, in billionths

	Paid map[string]*big.Int `json:"paid,omitempty"` // the row's share of Query.Costs by currency, at CostScale
}

// result truncates r to MaxRows rows and returns it as a Result.
func (r *report) result() *Result {
	r.truncate(MaxRows)
	total := r.total
	s := &Result{Format: resultFormat, Sample: 1, SubIDs: r.subIDs, Rows: make([]resultRow, 0, len(r.rows)), Total: resultRow{decoded: &total}}
	for k, t := range r.rows {
		s.Rows = append(s.Rows, resultRow{Label: k.label, Step: k.step, decoded: t})
	}
	return s
}

// resultFormat is the version of a Result's JSON encoding.
const resultFormat = 2

// Limits on the amounts in a result from another node.
const (
	maxCostDigits = 40
	maxPaidBits   = 1024
	maxCurrency   = 16 // in bytes
)

// Encode prepares s for marshaling as JSON, and returns s. A result that is merged on the same node
// should not be encoded, because the visitor sketches of a long report can take tens of megabytes.
func (s *Result) Encode() *Result {
	for i := range s.Rows {
		s.Rows[i].encode()
	}
	s.Total.encode()
	return s
}

func (row *resultRow) encode() {
	t := row.decoded
	if t == nil {
		return
	}
	t.visitorSet.MoveTo(&t.Visitors)
	row.decoded = nil
	row.Tally = t.Append(nil)
	row.Paid = t.paid
	if t.cost.Sign() != 0 {
		row.Cost = t.cost.String()
	}
}

func (row *resultRow) decode() (*rowTally, error) {
	if row.decoded != nil {
		return row.decoded, nil
	}
	t := &rowTally{}
	if err := t.Decode(row.Tally); err != nil {
		return nil, err
	}
	if _, ok := t.cost.SetString(cmp.Or(row.Cost, "0"), 10); !ok || len(row.Cost) > maxCostDigits {
		return nil, fmt.Errorf("%w: cost %q of a report", stats.ErrCorrupt, row.Cost)
	}
	for currency, amount := range row.Paid {
		if amount == nil || amount.BitLen() > maxPaidBits || len(currency) > maxCurrency {
			return nil, fmt.Errorf("%w: cost in %q of a report", stats.ErrCorrupt, currency)
		}
		t.addPaid(currency, amount)
	}
	return t, nil
}

// ParseResult parses and validates the JSON encoding of a [Result] from another node. Errors wrap
// [stats.ErrCorrupt].
func ParseResult(b []byte) (*Result, error) {
	var s Result
	if err := json.Unmarshal(b, &s); err != nil {
		return nil, fmt.Errorf("%w: a report: %w", stats.ErrCorrupt, err)
	}
	if s.Format != resultFormat {
		return nil, fmt.Errorf("%w: a report of format %d", stats.ErrCorrupt, s.Format)
	}
	if s.Sample < 1 || s.Sample > columns.Samples[0] {
		return nil, fmt.Errorf("%w: a report of one in %d visitors", stats.ErrCorrupt, s.Sample)
	}
	for _, row := range append(s.Rows, s.Total) {
		if _, err := row.decode(); err != nil {
			return nil, err
		}
	}
	return &s, nil
}

// A Row is the merged data for one label in one time step.
type Row struct {
	Label string
	Step  time.Time // start of the step, or zero if the report has no steps
	stats.Summary
	Cost money.Decimal            // sum of the clicks' cost parameters
	Paid map[string]money.Decimal // share of the query's Costs, by currency
	// Pending is the revenue from leads, and Commission is what partners earn, both by currency. Only
	// [ReplaceConversions] supplies them, and the subtotals.
	Pending, Commission map[string]money.Decimal
	Subtotals

	tally *rowTally
}

func newRow(k rowKey, t *rowTally) Row {
	row := Row{Label: k.label, Summary: t.summary(), Cost: money.New(&t.cost, 9), Pending: t.pending, Commission: t.commission, Subtotals: t.subtotals, tally: t}
	if k.step != 0 {
		row.Step = time.Unix(k.step, 0).UTC()
	}
	row.Paid = make(map[string]money.Decimal, len(t.paid))
	for currency, amount := range t.paid {
		row.Paid[currency] = money.New(amount, CostScale)
	}
	return row
}

// SumRows merges rows into one row labeled [Other]. A visitor who appears in several rows is
// counted once.
func SumRows(rows []Row) Row {
	sum := &rowTally{}
	for _, row := range rows {
		sum.merge(row.tally)
	}
	return newRow(rowKey{label: Other}, sum)
}

// Merge combines the results of several nodes, and returns the rows in no particular order along
// with their total. The results must come from [Engine.Report], [ParseResult] or [ResultOfCosts].
// They must not be used afterwards, because Merge reuses their memory instead of copying the visitors.
func Merge(results []*Result) (rows []Row, total Row) {
	all, merged := &rowTally{}, map[rowKey]*rowTally{}
	add := func(sum *rowTally, row *resultRow, sample int) *rowTally {
		t, err := row.decode()
		if err != nil {
			panic("BUG: a report with a row that can't be read")
		}
		t.sample = sample
		if sum == nil {
			return t
		}
		sum.merge(t)
		return sum
	}
	for _, s := range results {
		all = add(all, &s.Total, s.Sample)
		for i := range s.Rows {
			k := rowKey{s.Rows[i].Label, s.Rows[i].Step}
			merged[k] = add(merged[k], &s.Rows[i], s.Sample)
		}
	}
	rows = slices.Grow(rows, len(merged))
	for k, t := range merged {
		rows = append(rows, newRow(k, t))
	}
	return rows, newRow(rowKey{}, all)
}
