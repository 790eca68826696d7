package costfiles

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"turnout/internal/advice"
	"turnout/internal/calendar"
	"turnout/internal/money"
	"turnout/internal/textfile"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/attribution"
	"turnout/sales/salesapi"
	"turnout/sales/state/costs"
)

// Store is the subset of [raftstore.Store] that an Importer uses.
type Store interface {
	Get(k link.Key) (*link.Link, error)
	Settings() link.Settings
	Scan(ctx context.Context, q raftstore.ListQuery, fn func(*link.Outline) error) error
	LockImports(ctx context.Context) (unlock func(), err error)
}

// Costs is the subset of [costs.Costs] that an Importer uses.
type Costs interface {
	CostsOn(date time.Time) ([]costs.Cost, error)
	ImportCosts(ctx context.Context, source string, list []costs.Cost, dryRun bool) (change uint64, err error)
}

// An Importer imports files of costs and of earnings. It must be used on the leader, and is safe for concurrent use.
type Importer struct {
	store    Store
	costs    Costs
	earnings Costs
	origins  attribution.Source
	now      func() time.Time
}

// NewImporter returns an Importer. It uses origins for files that have one row per click.
func NewImporter(store Store, costs, earnings Costs, origins attribution.Source) *Importer {
	return &Importer{store: store, costs: costs, earnings: earnings, origins: origins, now: time.Now}
}

// maxSums limits the number of distinct costs in a file, since they are all kept in memory.
const maxSums = 500_000

// A costSum is the total cost for one day and set of conditions.
type costSum struct {
	costs.Cost
	total      money.Decimal // the signed sum, from which Amount and Credit are set at the end
	line, rows int           // the first line that contributes to the sum, and the number of such lines
}

// A booking holds the state of booking one file.
type booking struct {
	*Importer
	target          Costs // the store of costs or that of earnings
	opts            salesapi.CostTableOptions
	out             *salesapi.CostImportResult
	defaultCurrency string
	oldest          time.Time // earlier days are too old for reports

	sums     []*costSum
	byClicks map[string]*costSum // keyed by [costs.Cost.Clicks]
	perClick []Row               // rows for single clicks that have not been looked up yet
}

// book adds up the rows for the same day and clicks, and stores the sums in place of the earlier
// costs for the same days and source. It counts each row once in out, and writes nothing until it
// has read all rows.
func (im *Importer) book(ctx context.Context, rows Rows, l layout, o salesapi.CostTableOptions, out *salesapi.CostImportResult) error {
	settings := im.store.Settings()
	b := &booking{
		Importer: im, target: im.costs, opts: o, out: out, byClicks: map[string]*costSum{},
		defaultCurrency: settings.ConversionSettings().DefaultCurrency, oldest: im.now().AddDate(0, 0, -costs.RetentionDays),
	}
	if o.Earnings {
		b.target = im.earnings
	}
	for r, err := range rows {
		switch {
		case err != nil:
		case r.Err == nil && r.ClickID != "":
			if b.perClick = append(b.perClick, r); len(b.perClick) == clickBatchSize {
				err = b.addClicks(ctx)
			}
		default:
			err = b.add(&r)
		}
		if err != nil {
			return err
		}
	}
	if err := b.addClicks(ctx); err != nil {
		return err
	}
	if err := b.finishSums(); err != nil {
		return err
	}
	return b.write(ctx, sourceOf(l, &o))
}

// add adds r to the sum for its day and clicks, or counts it as rejected or ignored.
func (b *booking) add(r *Row) error {
	if r.Err != nil {
		b.out.Reject(r.Line, r.Err)
		return nil
	}
	if r.Date.Before(b.oldest) {
		b.out.Note(0, "days that are too old for reports were skipped")
		b.out.Ignored++
		return nil
	}
	c := costs.Cost{Date: r.Date, Conditions: r.Conditions, Currency: cmp.Or(r.Currency, b.defaultCurrency)}
	key := c.Clicks()
	s := b.byClicks[key]
	if s == nil {
		if len(b.sums) == maxSums {
			return &textfile.FormatError{Line: r.Line, Problem: "the file has more than 500,000 different rows; import it in parts"}
		}
		year, month, day := r.Date.Date()
		c.From, c.To = calendar.StartOfDay(year, month, day, b.opts.Zone).UTC(), calendar.StartOfDay(year, month, day+1, b.opts.Zone).UTC()
		s = &costSum{Cost: c, line: r.Line}
		b.byClicks[key], b.sums = s, append(b.sums, s)
	}
	if s.Currency != c.Currency {
		b.out.Reject(r.Line, advice.Newf("the row is in %s, and line %d in %s for the same day and clicks; import them separately", c.Currency, s.line, s.Currency).
			InText(", with a filter such as utm_source:google").InSummary(", each for the clicks of one UTM source").Offer(advice.Ask("filter")))
		return nil
	}
	if r.Void {
		b.out.Ignored++
		return nil
	}
	s.total = s.total.Add(r.Amount)
	s.rows++
	return nil
}

// finishSums sets the amount of each cost from its total.
func (b *booking) finishSums() error {
	for _, s := range b.sums {
		// Add shortens a fraction that has too many digits, and ignores an amount that is too large.
		s.Amount, s.Credit = money.Amount("0").Add(money.Amount(money.Format(s.total.Abs()))), s.total.IsNegative()
		if s.Amount.IsZero() && !s.total.Truncate(0).IsZero() {
			return &textfile.FormatError{Line: s.line, Problem: fmt.Sprintf("the %s for this day and these clicks add up to %s, which has more than 18 digits", b.opts.Kind(), money.Format(s.total))}
		}
	}
	return nil
}

// write compares the sums with the stored costs of their days, and stores the difference.
func (b *booking) write(ctx context.Context, source costs.Source) error {
	unlock, err := b.store.LockImports(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	var stored []costs.Cost
	for _, date := range b.days() {
		list, err := b.target.CostsOn(date)
		if err != nil {
			return err
		}
		stored = append(stored, list...)
	}
	var writes []costs.Cost
	if b.opts.Remove {
		writes, err = b.planRemoval(stored)
	} else {
		writes, err = b.planReplacement(stored, &source)
	}
	if err != nil {
		return err
	}
	// Write day by day, so that an interrupted import leaves at most one day incomplete. Removals
	// come first, so that no cost is ever counted twice.
	slices.SortStableFunc(writes, func(x, y costs.Cost) int { return x.Date.Compare(y.Date) })
	change, err := b.target.ImportCosts(ctx, source.Name, writes, b.opts.DryRun)
	if change != 0 {
		b.out.Change = strconv.FormatUint(change, 10)
	}
	return err
}

// days returns the dates for which the file replaces earlier imports, in order. A report of earnings has
// no row for a day without any, so it covers all days from its first to its last.
func (b *booking) days() []time.Time {
	days := map[time.Time]bool{}
	for _, s := range b.sums {
		days[s.Date] = true
	}
	list := slices.SortedFunc(maps.Keys(days), time.Time.Compare)
	if !b.opts.Earnings || len(list) == 0 {
		return list
	}
	var period []time.Time
	for date := list[0]; !date.After(list[len(list)-1]); date = date.AddDate(0, 0, 1) {
		period = append(period, date)
	}
	return period
}

// maxGapDays is the longest run of days without rows on which a file of earnings removes any, unless it has a source.
const maxGapDays = 7

// checkGaps refuses to remove earnings far from any row of the file. A late row for an old order doesn't make a
// report cover all days since.
func (b *booking) checkGaps(removals []costs.Cost) error {
	if !b.opts.Earnings || b.opts.Source != "" || len(removals) == 0 {
		return nil
	}
	var days []time.Time
	for _, s := range b.sums {
		days = append(days, s.Date)
	}
	slices.SortFunc(days, time.Time.Compare)
	for _, c := range removals {
		i, found := slices.BinarySearchFunc(days, c.Date, time.Time.Compare)
		if !found && days[i].After(days[i-1].AddDate(0, 0, maxGapDays+1)) {
			return textfile.NewFormatError(0, b.aboutSources("the file has no rows between %[2]s and %[3]s, where the %[1]s %[4]q has earnings", days[i-1].Format(time.DateOnly), days[i].Format(time.DateOnly), c.Source.Name).
				InText("; to add the file to them, choose a new name with source=NAME; to replace them, set source=%s", c.Source.Name).Offer(advice.Ask("source"), advice.Set("source", c.Source.Name)))
		}
	}
	return nil
}

// planRemoval returns the writes that delete the stored costs for the file's days and clicks.
func (b *booking) planRemoval(stored []costs.Cost) (writes []costs.Cost, err error) {
	found := map[*costSum]*costs.Cost{}
	for i := range stored {
		c := &stored[i]
		s := b.byClicks[c.Clicks()]
		if s == nil || b.opts.Source != "" && !isCalled(&c.Source, b.opts.Source) {
			continue
		}
		if other := found[s]; other != nil && other.Source.Name != c.Source.Name {
			return nil, textfile.NewFormatError(s.line, b.aboutSources("the %ss %q and %q both have this row; choose one", other.Source.Name, c.Source.Name).
				InText(" with source=NAME").Offer(advice.Set("source", other.Source.Name), advice.Set("source", c.Source.Name)))
		}
		found[s], writes = c, append(writes, c.Removal())
	}
	for _, s := range b.sums {
		if found[s] != nil {
			b.out.Count(salesapi.RowChanged, s.rows)
		} else {
			b.out.Count(salesapi.RowIgnored, s.rows)
		}
	}
	return writes, nil
}

// planReplacement returns the writes that replace the earlier costs of the file's source with the
// sums, with all removals first. If source has no name, planReplacement sets one.
func (b *booking) planReplacement(stored []costs.Cost, source *costs.Source) ([]costs.Cost, error) {
	replaced, err := b.findReplaced(stored, source)
	if err != nil {
		return nil, err
	}
	var removals, additions []costs.Cost
	previous, removed := map[*costSum]*costs.Cost{}, totals{}
	for _, c := range replaced {
		if s := b.byClicks[c.Clicks()]; s != nil && previous[s] == nil {
			previous[s] = c
			continue
		}
		removals = append(removals, c.Removal())
		removed.add(c)
	}
	if err := b.checkGaps(removals); err != nil {
		return nil, err
	}
	if len(removals) > 0 {
		// The earlier cost of a rejected row would be removed without a replacement.
		if b.out.Rejected > 0 {
			first := b.out.Errors[0]
			m := advice.Newf("%s", first.Error)
			if first.Advice != nil {
				m.Advice = *first.Advice
			}
			return nil, textfile.NewFormatError(first.Line, fmt.Errorf("%w; nothing was changed, because the file would replace earlier %s for its days, and %d of its rows can't be read", m, b.opts.Kind(), b.out.Rejected))
		}
		b.out.Removed = len(removals)
		b.out.Advise(0, advice.Newf("the file replaces an earlier import for the same days, which removes %d other %s of %s", len(removals), b.opts.Kind(), removed).
			InText("; if the two are from different accounts, give each its own source=NAME").Offer(advice.Ask("source")))
	}
	inFile := totals{}
	for _, s := range b.sums {
		s.Source = *source
		before := previous[s]
		result := salesapi.RowChanged
		switch {
		case before == nil && s.Amount.IsZero():
			result = salesapi.RowIgnored
		case before == nil:
			result, additions = salesapi.RowBooked, append(additions, s.Cost)
		case before.SameCharge(&s.Cost) && (!source.Named || before.Source.Name == source.Name):
			result = salesapi.RowDuplicate
		case s.Amount.IsZero():
			removals = append(removals, before.Removal())
		case before.Source.Name != source.Name || before.Erased != 0: // The new cost has another key.
			removals, additions = append(removals, before.Removal()), append(additions, s.Cost)
		default:
			additions = append(additions, s.Cost)
		}
		b.out.Count(result, s.rows)
		if !s.Amount.IsZero() {
			inFile.add(&s.Cost)
		}
	}
	b.out.Sums, b.out.Source = inFile.amounts(), source.Name
	return append(removals, additions...), nil
}
