package conversionfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/raftstore/link"
	"turnout/redirect"
	"turnout/redirect/postback"
	"turnout/sales/intake"
	"turnout/sales/salesapi"
	"turnout/sales/state/conversions"
)

// Store is the subset of raftstore.Store that an Importer uses.
type Store interface {
	Settings() link.Settings
	LockImports(ctx context.Context) (unlock func(), err error)
	BeginImport(ctx context.Context) (_ context.Context, change uint64, err error)
}

// Ledger is the subset of [conversions.Conversions] that an Importer uses.
type Ledger interface {
	AwaitLedger(ctx context.Context) (conversions.LedgerState, error)
	ClicksByTxID(ids map[string]bool) (map[string][]string, error)
	StatesOfClick(clickID string) ([]conversions.State, error)
	UpdateConversions(ctx context.Context, list []conversions.Update) ([]conversions.Result, error)
}

// Validator is the subset of [intake.Handler] that an Importer uses.
type Validator interface {
	CatchUp() error
	Validate(p *redirect.Postback, rules *link.Conversions, links intake.LinkCache) (*conversions.Conversion, error)
}

// An Importer imports files of conversions. It must be used on the leader, and is safe for
// concurrent use.
type Importer struct {
	handler Validator
	store   Store
	ledger  Ledger
}

// NewImporter returns an Importer that validates click IDs with h.
func NewImporter(h Validator, store Store, ledger Ledger) *Importer {
	return &Importer{handler: h, store: store, ledger: ledger}
}

// A saleRow is the compact form of a [Sale]. All rows of a file are kept in memory, because the rows
// of an order can be anywhere in the file.
type saleRow struct {
	clickID  string
	ids      []string
	spare    []SpareID
	item     string
	currency string
	payout   money.Amount // without its sign; empty if the row has none
	line     int32
	repeats  int32 // number of later rows that are identical to this one
	status   conversions.Status
	order    int8 // index of the order number in ids; not positive unless another ID is preferred
	negative bool
	invalid  bool // the row has been rejected, and only serves to hold back the rest of its order
}

// id returns the row's preferred ID, or "" if it has none.
func (r *saleRow) id() string {
	if len(r.ids) == 0 {
		return ""
	}
	return r.ids[0]
}

// otherIDs returns the IDs that follow the preferred one.
func (r *saleRow) otherIDs() []string { return r.ids[min(len(r.ids), 1):] }

// batchSize is the number of updates at which a batch is written.
const batchSize = 512

// A booking holds the state of booking one file.
type booking struct {
	*Importer
	ctx       context.Context
	opts      salesapi.ConversionTableOptions
	out       *salesapi.TableImportResult
	rules     link.Conversions
	links     intake.LinkCache
	hasLedger bool

	begun   bool // whether the import has started its change in the history
	change  uint64
	updates []conversions.Update
	orders  []*order // the order for each element of updates
}

// book records sales, and counts each of them once in out. It writes nothing until it has read all
// rows.
func (im *Importer) book(ctx context.Context, sales Sales, o salesapi.ConversionTableOptions, out *salesapi.TableImportResult) error {
	b := &booking{Importer: im, ctx: ctx, opts: o, out: out, links: intake.LinkCache{}}
	rows, err := b.collect(sales)
	if err != nil {
		return err
	}
	unlock, err := im.store.LockImports(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	// Catch up first, so that no row is refused because of stale state.
	if err := im.handler.CatchUp(); err != nil {
		return err
	}
	ledger, err := im.ledger.AwaitLedger(ctx)
	if err != nil {
		return err
	}
	settings := im.store.Settings()
	b.rules, b.hasLedger = settings.ConversionSettings(), ledger != conversions.LedgerOff
	if rows, err = b.findClicks(rows); err != nil {
		return err
	}
	// Click IDs start with their time, so this is also the order in which conversions are stored.
	slices.SortFunc(rows, func(x, y *saleRow) int {
		if c := strings.Compare(x.clickID, y.clickID); c != 0 {
			return c
		}
		return cmp.Or(strings.Compare(x.id(), y.id()), cmp.Compare(x.line, y.line))
	})
	for len(rows) > 0 {
		var ofClick []*saleRow
		ofClick, rows = cutRun(rows, func(r *saleRow) string { return r.clickID })
		if err := cmp.Or(ctx.Err(), b.bookClick(ofClick)); err != nil {
			return err
		}
	}
	return b.flush()
}

// cutRun splits rows after the leading rows that have the same key.
func cutRun(rows []*saleRow, key func(*saleRow) string) (run, rest []*saleRow) {
	n, first := 1, key(rows[0])
	for n < len(rows) && key(rows[n]) == first {
		n++
	}
	return rows[:n:n], rows[n:]
}

// collect reads all rows. It merges identical rows, and counts the invalid and the test rows.
func (b *booking) collect(sales Sales) (rows []*saleRow, err error) {
	byHash, currencies := map[uint64]*saleRow{}, map[string]string{}
	for s, err := range sales {
		if err != nil {
			return nil, err
		}
		if s.Err == nil && postback.IsTest(s.ClickID) {
			b.out.Ignored++
			continue
		}
		r, err := compact(&s)
		if err != nil {
			b.out.Reject(s.Line, err)
		}
		if first := byHash[s.Hash]; first != nil && first.equal(r) {
			if !first.invalid {
				first.repeats++
				b.out.Note(s.Line, "rows that are identical to an earlier row in every column were counted once")
			}
			continue
		}
		if currencies[r.currency] == "" {
			currencies[r.currency] = strings.Clone(r.currency)
		}
		r.currency = currencies[r.currency]
		byHash[s.Hash], rows = r, append(rows, r)
	}
	return rows, nil
}

// compact converts s to a row that shares no memory with the file's cells. It returns the row even if
// s is invalid.
func compact(s *Sale) (r *saleRow, err error) {
	r = &saleRow{clickID: strings.Clone(strings.ToLower(s.ClickID)), line: int32(s.Line), ids: make([]string, 0, len(s.IDs))}
	for _, id := range s.IDs[:min(len(s.IDs), conversions.MaxAliases)] {
		if err == nil {
			err = conversions.CheckTxID(id)
		}
		r.ids = append(r.ids, strings.Clone(id[:min(len(id), conversions.MaxTxID)]))
	}
	r.order = int8(slices.Index(r.ids, s.Order))
	for _, id := range s.SpareIDs {
		r.spare = append(r.spare, SpareID{id.Column, strings.Clone(id.Value)})
	}
	if err = cmp.Or(s.Err, err); err == nil && s.Status != "" {
		r.status, err = conversions.ParseStatus(s.Status)
	}
	if err == nil && s.HasPayout {
		r.negative = s.Payout.IsNegative()
		r.payout, err = money.ParseAmount(money.Format(s.Payout.Abs()))
	}
	if err == nil && s.ClickID == "" && len(s.IDs) == 0 {
		err = advice.Fieldf("click_id", "the row has neither a click ID nor an order number")
	}
	if r.invalid = err != nil; !r.invalid {
		r.item, r.currency = strings.Clone(s.Item[:min(len(s.Item), conversions.MaxTxID)]), s.Currency
	}
	return r, err
}

// equal reports whether r and other have the same values.
func (r *saleRow) equal(other *saleRow) bool {
	return r.clickID == other.clickID && slices.Equal(r.ids, other.ids) && r.item == other.item && r.currency == other.currency &&
		r.payout == other.payout && r.status == other.status && r.negative == other.negative && r.invalid == other.invalid
}

// findClicks sets the click ID of the rows that have none, by looking for their IDs among the
// stored conversions and the other rows. It rejects and removes the rows for which that fails.
func (b *booking) findClicks(rows []*saleRow) ([]*saleRow, error) {
	wanted := map[string]bool{}
	for _, r := range rows {
		if r.clickID == "" {
			for _, id := range r.ids {
				wanted[id] = true
			}
		}
	}
	clicks := map[string][]string{}
	if len(wanted) > 0 {
		var err error
		if clicks, err = b.ledger.ClicksByTxID(wanted); err != nil {
			return nil, err
		}
	}
	for _, r := range rows {
		// Two clicks are enough to know that an ID is ambiguous.
		if id := r.id(); r.clickID != "" && wanted[id] && len(clicks[id]) < 2 && !slices.Contains(clicks[id], r.clickID) {
			clicks[id] = append(clicks[id], r.clickID)
		}
	}
	return slices.DeleteFunc(rows, func(r *saleRow) bool {
		if r.clickID != "" {
			return false
		}
		err := advice.Fieldf("txid", "the row has no click ID, and there is no conversion with the order number %q", r.id())
		for _, id := range r.ids {
			if len(clicks[id]) == 1 {
				r.clickID = clicks[id][0]
				return false
			}
			if len(clicks[id]) > 1 {
				err = advice.Fieldf("txid", "the row has no click ID, and several clicks have a conversion with the order number %q", id)
			}
		}
		b.reject([]*saleRow{r}, err)
		return true
	}), nil
}

// reject counts the rows as rejected, except for those that already are.
func (b *booking) reject(rows []*saleRow, err error) {
	for _, r := range rows {
		if !r.invalid {
			b.out.Reject(int(r.line), err)
			b.out.Rejected += int(r.repeats)
		}
	}
}

// count counts the rows with the given outcome, and their repetitions as duplicates.
func (b *booking) count(rows []*saleRow, outcome salesapi.RowResult) {
	b.out.Count(outcome, len(rows))
	for _, r := range rows {
		b.out.Count(salesapi.RowDuplicate, int(r.repeats))
	}
}

// bookClick books the rows of one click, which are sorted by their preferred IDs.
func (b *booking) bookClick(rows []*saleRow) error {
	template, err := b.handler.Validate(&redirect.Postback{ClickID: rows[0].clickID, Status: postback.Sale, Payout: "0"}, &b.rules, b.links)
	if intake.IsRefusal(err) {
		b.reject(rows, err)
		return nil
	}
	if err != nil {
		return err
	}
	known, err := b.ledger.StatesOfClick(template.ClickID)
	if err != nil {
		return err
	}
	for _, o := range b.match(rows, known) {
		b.bookOrder(o, template)
		if len(b.updates) < batchSize {
			continue
		}
		if err := b.flush(); err != nil {
			return err
		}
	}
	return nil
}

// bookOrder counts the rows of o, or queues the update that they amount to. The template describes
// the click.
func (b *booking) bookOrder(o *order, template *conversions.Conversion) {
	if i := slices.IndexFunc(o.rows, func(r *saleRow) bool { return r.invalid }); i >= 0 {
		o.err = fmt.Errorf("line %d of the same order was rejected", o.rows[i].line)
	}
	if o.err == nil && o.exists() && b.opts.OnlyNew {
		b.count(o.rows, salesapi.RowDuplicate)
		return
	}
	var next conversions.State
	if o.err == nil {
		next, o.err = o.nextState(template.Currency, b.hasLedger)
	}
	if o.err != nil {
		b.reject(o.rows, o.err)
		return
	}
	if r := o.repeatedItem(); r != nil {
		b.out.Note(int(r.line), "rows of one order that differ only in skipped columns were added up as its items; if they are the same sale, keep only one of them")
	}
	u := conversions.Update{Conversion: *template, Corrections: next.Corrections}
	u.TxID = o.txID
	u.Status = next.Status
	u.Payout = next.Payout
	u.Currency = next.Currency
	if b.hasLedger {
		u.Aliases = o.newAliases()
	}
	if o.known != nil {
		u.Seq = o.known.Seq
	}
	switch {
	case !o.exists():
		o.outcome = salesapi.RowBooked
	case !o.known.Equal(&next.Version):
		o.outcome = salesapi.RowChanged
		if o.mayLackItems() {
			b.out.Note(int(o.rows[0].line), "the items of an order replaced a higher payout; if the file lacks some of its items, undo this import and export whole orders")
		}
	default:
		o.outcome = salesapi.RowDuplicate
	}
	if b.opts.DryRun || o.outcome == salesapi.RowDuplicate && len(u.Aliases) == 0 {
		b.count(o.rows, o.outcome)
		return
	}
	b.updates, b.orders = append(b.updates, u), append(b.orders, o)
}

// flush writes the queued updates and counts their rows.
func (b *booking) flush() (err error) {
	if len(b.updates) == 0 {
		return nil
	}
	if !b.begun && b.hasLedger {
		if b.ctx, b.change, err = b.store.BeginImport(b.ctx); err != nil {
			return err
		}
		b.begun = true
	}
	results, err := b.ledger.UpdateConversions(b.ctx, b.updates)
	if err != nil {
		return err
	}
	for i, o := range b.orders {
		switch results[i].Outcome {
		case conversions.Booked:
			b.count(o.rows, o.outcome)
			if b.change != 0 && b.out.Change == "" {
				b.out.Change = strconv.FormatUint(b.change, 10)
			}
		case conversions.Duplicate:
			b.count(o.rows, salesapi.RowDuplicate)
		case conversions.Expired:
			b.reject(o.rows, intake.ExpiredError(b.rules.Window()))
		default:
			b.reject(o.rows, errors.New("a postback changed the conversion during the import; import the file again if the row should replace it"))
		}
	}
	b.updates, b.orders = b.updates[:0], b.orders[:0]
	return nil
}
