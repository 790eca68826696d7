package reports

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/reports/columns"
	"turnout/clicklog/stats"
)

// A Query specifies a report over many links.
type Query struct {
	Since, Until time.Time // time range, excluding Until

	// By is the dimension to group by. It is one of dimension.Names or ByPartner, or empty for
	// no grouping.
	By      string
	Filters []Filter // a click must match all filters

	// Sample is the sampling rate for estimating unique visitors; for example, 16 means one in 16.
	// It must be one of [columns.Samples], or 0 or 1 to use all visitors.
	Sample int

	// SkipConversions allows the Engine to omit conversions, which saves time if the caller is going
	// to call [ReplaceConversions].
	SkipConversions bool

	Partners Partners // rules for the ByPartner dimension

	// Costs are spread over the clicks that they match, and override those clicks' "cost" query
	// parameters.
	Costs []Cost

	// Labels returns the labels under which the link with the given number is counted. A link
	// without labels is excluded. If Labels is nil, all links are counted together. Labels may be
	// called concurrently.
	Labels func(number uint64) []string

	// Step returns the start of the time step that contains the given time. If Step is nil, the
	// whole range is one step.
	Step func(time.Time) time.Time
}

// A Filter matches clicks whose Dimension has the given Value, ignoring case. Dimension is one of
// [dimension.Names] or [ByPartner].
type Filter struct{ Dimension, Value string }

// MaxRows limits the number of rows in one node's result. The smallest rows beyond the limit are
// merged into [Other].
const MaxRows = 10_000

// Other is the label of the row that sums up all rows that are too small to be listed.
const Other = columns.Other

// Unknown is the dimension value of conversions whose click is no longer known.
const Unknown = "\x01unknown"

// None replaces an empty dimension value in a joined label. Without it, the joined label of a link
// named "other" would equal [Other].
const None = "\x01none"

// JoinLabel returns the row label for a click's dimension value and its link's label.
func JoinLabel(value, label string) string {
	if label == "" {
		return value
	}
	return cmp.Or(value, None) + "\x00" + label
}

// An Engine computes this node's reports. Its methods are safe for concurrent use.
type Engine struct {
	db     *stats.DB
	writer *Writer
	logger *slog.Logger
	paid   paidCache
}

// NewEngine returns an Engine that reads the column files of w and the hourly counts in db. Both
// must receive their records from the same [stats.Counter].
func NewEngine(db *stats.DB, w *Writer, logger *slog.Logger) *Engine {
	return &Engine{db: db, writer: w, logger: logger}
}

// Report returns this node's result for q. Like [stats.DB.Link], it first waits up to a second for
// the records in the log to be counted.
//
// If the column files don't cover the query's time range, Report falls back to the hourly counts in
// stats.db. This is possible only if the query doesn't group or filter by a dimension.
func (e *Engine) Report(ctx context.Context, q Query) (*Result, error) {
	if err := e.db.CatchUp(ctx, func() clicklog.Offset { return min(e.db.Next(), e.writer.State().Next) }); err != nil {
		return nil, err
	}
	counted := e.db.Next()
	s, err := e.writer.snapshot()
	if err != nil {
		return nil, fmt.Errorf("read reports: %w", err)
	}
	// After an upgrade, the column files lag behind the hourly counts for a while.
	if q.By == "" && len(q.Filters) == 0 && (s.next < counted || s.from.After(q.Since)) {
		return e.fromTallies(ctx, q, s)
	}
	behind := e.db.Behind(s.next) // Clicks that arrive during the scan aren't missing.
	result, err := e.fromParts(ctx, q, s)
	if err != nil {
		return nil, fmt.Errorf("read reports: %w", err)
	}
	for _, d := range e.defects() {
		if !d.Damaged {
			result.addGap(q, d.period)
		}
	}
	result.Behind = behind
	return result, nil
}

// scanParts counts the column files in s. A report with more than MaxRows rows may not fit in
// memory. In that case, one pass finds the largest rows and a second pass counts them.
func (e *Engine) scanParts(ctx context.Context, q Query, s *snapshot) (*report, error) {
	r := newReport(q)
	addPart := func(fork *report, name columns.PartName) error {
		if !overlaps(name, q.Since, q.Until) {
			return nil
		}
		err := s.read(name, fork.addPart)
		if errors.Is(err, columns.ErrCorrupt) {
			// Report the damaged part as a gap, and count the other parts.
			r.markDamaged(name)
			e.logger.Error("click data for reports is damaged; reports show the affected times", "error", err)
			return nil
		}
		return err
	}
	err := r.eachPart(ctx, s, addPart)
	if err == nil && (r.ranking != nil || len(r.rows) > MaxRows) {
		r.selectRows()
		err = r.eachPart(ctx, s, addPart)
	}
	if err != nil {
		return nil, err
	}
	r.collectVisitors()
	return r, e.addCosts(ctx, r, s)
}

// fromParts computes a report from the column files in s.
func (e *Engine) fromParts(ctx context.Context, q Query, s *snapshot) (*Result, error) {
	r, err := e.scanParts(ctx, q, s)
	if err != nil {
		return nil, err
	}
	result := r.result()
	result.Sample = max(q.Sample, 1)
	result.From = s.from
	result.Gaps = r.gaps
	for i, name := range s.parts {
		if i > 0 && name.Gap > 0 {
			result.addGap(q, gapBetween(s.parts[i-1], name))
		}
	}
	return result, nil
}

// addGap adds a period in which records are missing, if it matters to q.
func (s *Result) addGap(q Query, gap stats.Span) {
	if gap.From.Before(q.Until) && gap.To.After(q.Since) && !slices.Contains(s.Gaps, gap) {
		s.Gaps = append(s.Gaps, gap)
	}
}

// fromTallies computes a report from the hourly counts in stats.db. It reads the column files in s
// only to compute costs.
func (e *Engine) fromTallies(ctx context.Context, q Query, s *snapshot) (*Result, error) {
	t := &tallyScanner{newReport(q)}
	behind := e.db.Behind(e.db.Next())
	next, from, err := e.db.Scan(ctx, q.Since, t)
	if err != nil {
		return nil, err
	}
	q.Sample = columns.Samples[0] // The visitors aren't needed.
	parts, err := e.scanParts(ctx, q, s)
	if err != nil {
		return nil, fmt.Errorf("read what clicks cost: %w", err)
	}
	for k, row := range parts.rows {
		if row.cost.Sign() != 0 || len(row.paid) > 0 {
			t.row(k).addCosts(row)
		}
	}
	t.total.addCosts(&parts.total)
	t.subIDs = parts.subIDs
	result := t.result()
	result.From, result.Behind = from, min(behind, e.db.Behind(next))
	if s.from.After(q.Since) && t.total.cost.Sign() != 0 {
		result.CostsFrom = s.from
	}
	lost, err := e.db.Lost()
	for _, gap := range append(lost, parts.gaps...) {
		result.addGap(q, gap)
	}
	return result, err
}

// A tallyScanner adds the hourly counts from stats.db to a report. It implements [stats.Scanner].
type tallyScanner struct{ *report }

func (t *tallyScanner) Reset() { t.report = newReport(t.q) }

func (t *tallyScanner) Wants(hour time.Time, link uint64) bool {
	return t.inRange(hour) && len(t.labelsOf(link)) > 0
}

func (t *tallyScanner) Add(hour time.Time, link uint64, tally *stats.Tally) {
	for _, label := range t.labelsOf(link) {
		t.row(rowKey{label, t.stepOf(hour)}).Merge(tally)
	}
	t.total.Merge(tally)
}

// SampleFor returns the [Query.Sample] to use for a report over the range [since, until). The more
// clicks the range has, the smaller the sample of visitors, so that large reports stay fast.
func (e *Engine) SampleFor(since, until time.Time) int {
	rows := 0
	for _, name := range e.writer.store.Parts() {
		if overlaps(name, since, until) {
			rows += columns.MaxRows
		}
	}
	switch {
	case rows > 32_000_000:
		return columns.Samples[0]
	case rows > 8_000_000:
		return columns.Samples[1]
	}
	return 1
}
