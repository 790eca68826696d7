// Package outbox writes each conversion that this node accepted to its click log exactly once.
package outbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/sales/attribution"
	"turnout/sales/state/conversions"
	"turnout/sales/state/partners"
	"turnout/sales/state/stores"
)

// An Outbox moves the conversions that this node accepted from the replicated store to its click
// log, exactly once. It first appends a batch to the log and syncs it, and then removes the batch
// from the node's outbox in the store. If the process dies between these steps, the next process
// scans the log to find out which conversions are already there.
type Outbox struct {
	store    State
	log      ClickLog
	origins  attribution.Source
	removed  func() error // returns an error if this node has been removed from the cluster
	logger   *slog.Logger
	interval time.Duration // delay between batches
	// deferred is the number of conversions that the last batch postponed because their clicks
	// could not be looked up.
	deferred int

	logged           map[string]struct{} // IDs of records that are in the log but may still be in the outbox
	started          bool
	startOffset      uint64 // last log offset written by an earlier process
	recoveredThrough uint64 // highest outbox entry number that recoverLogged has checked
	failing          bool

	waitingDesc *prometheus.Desc
	totalDesc   *prometheus.Desc
}

// State holds the parts of the replicated state that an Outbox uses.
type State struct {
	Ledger   Ledger
	Partners func() map[string]partners.Entry
	Stores   func() map[string]stores.Store
}

// Ledger is the subset of [conversions.Conversions] that an Outbox uses.
type Ledger interface {
	Outbox(limit int) ([]conversions.Pending, error)
	OutboxChanged() <-chan struct{}
	MarkConversionsLogged(ctx context.Context, numbers []uint64) error
	AdoptConversions(ctx context.Context, after uint64) error
	ConversionCounts() (conversions.Counts, error)
	ConversionEntry(clickID, txID string) (*conversions.Entry, error)
}

// ClickLog is the subset of [clicklog.Log] that an Outbox uses.
type ClickLog interface {
	AppendConversion(c *click.Conversion) error
	Sync(ctx context.Context) error
	Durable() clicklog.Offset
	NewReader(from clicklog.Offset) *clicklog.Reader
}

// originTimeout limits how long a conversion waits for the node that served its click. After that,
// it is logged without the click's origin.
const originTimeout = time.Minute

const (
	batchSize     = 1000
	busyBatch     = 100                    // size of a batch after which the delay is doubled
	batchInterval = 200 * time.Millisecond // lets many conversions share one sync and one Raft entry
	retryInterval = time.Second
	adoptInterval = 2 * time.Second // how often the leader checks for conversions left by removed nodes

	readBatchBytes = 256 << 10 // size of each read when scanning the log
)

// New returns an Outbox. removed must return an error once this node has been removed from the
// cluster. The Outbox then stays idle, because the leader takes over the node's conversions.
func New(store State, log ClickLog, origins attribution.Source, removed func() error, logger *slog.Logger) *Outbox {
	return &Outbox{
		store: store, log: log, origins: origins, removed: removed, logger: logger, interval: batchInterval, logged: map[string]struct{}{},
		waitingDesc: prometheus.NewDesc("turnout_conversions_waiting",
			"Conversions that this node has accepted but not yet written to its click log. That takes under a second, or up to a minute if the click's node doesn't respond.", nil, nil),
		totalDesc: prometheus.NewDesc("turnout_conversions_total",
			"Conversions that this node has written to its click log, in total.", nil, nil),
	}
}

// Run moves conversions to the click log until ctx is done. Any remaining conversions stay in the
// store until the next start. Errors are logged and retried, so Run always returns nil.
func (o *Outbox) Run(ctx context.Context) error {
	for {
		changed := o.store.Ledger.OutboxChanged()
		flushed, err := o.flushBatch(ctx)
		if ctx.Err() != nil {
			return nil
		}
		o.logOutage(err)
		wait := adoptInterval
		switch {
		case err != nil:
			changed, wait = nil, retryInterval
		case flushed == batchSize: // More are probably waiting.
			continue
		case flushed >= busyBatch:
			changed, wait = nil, 2*o.interval
		case flushed > 0:
			changed, wait = nil, o.interval
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(wait):
		}
	}
}

// logOutage logs when writing to the click log starts to fail and when it works again.
func (o *Outbox) logOutage(err error) {
	if (err != nil) == o.failing {
		return
	}
	if o.failing = err != nil; o.failing {
		o.logger.Warn("can't write accepted conversions to the click log yet; retrying", "error", err)
	} else {
		o.logger.Info("writing conversions to the click log works again")
	}
}

// flushBatch moves up to batchSize conversions to the click log and returns their number.
func (o *Outbox) flushBatch(ctx context.Context) (flushed int, err error) {
	if o.removed() != nil {
		return 0, nil // the leader takes over this node's conversions
	}
	if err := o.store.Ledger.AdoptConversions(ctx, uint64(o.log.Durable())); err != nil {
		return 0, err
	}
	list, err := o.store.Ledger.Outbox(batchSize + o.deferred)
	if err != nil {
		return 0, fmt.Errorf("read the outbox: %w", err)
	}
	if len(list) == 0 {
		clear(o.logged)
		return 0, nil
	}
	if err := o.recoverLogged(ctx, list); err != nil {
		return 0, err
	}
	clicks := make([]string, len(list))
	for i := range list {
		clicks[i] = list[i].ClickID
	}
	found := o.origins.Find(ctx, clicks)
	numbers, ids := make([]uint64, 0, len(list)), make([]string, 0, len(list))
	o.deferred = 0
	for i := range list {
		p := &list[i]
		result := found[p.ClickID]
		c := newRecord(p)
		_, logged := o.logged[c.ID]
		if result.Unavailable && !logged && time.Since(p.Reported) < originTimeout {
			o.deferred++
			continue
		}
		if len(numbers) == batchSize {
			break
		}
		if c.Credit, err = o.creditOf(p); err != nil {
			return 0, fmt.Errorf("read the ledger: %w", err)
		}
		if err := o.append(c, result.Origin); err != nil {
			return 0, fmt.Errorf("append conversion: %w", err)
		}
		numbers, ids = append(numbers, p.Number), append(ids, c.ID)
	}
	if len(numbers) == 0 {
		return 0, nil
	}
	if err := o.log.Sync(ctx); err != nil {
		return 0, err
	}
	if err := o.store.Ledger.MarkConversionsLogged(ctx, numbers); err != nil {
		return 0, fmt.Errorf("book conversions: %w", err)
	}
	for _, id := range ids {
		delete(o.logged, id)
	}
	return len(numbers), nil
}

// creditOf returns the order and commission that the ledger has for p.
func (o *Outbox) creditOf(p *conversions.Pending) (click.Credit, error) {
	if len(o.store.Partners())+len(o.store.Stores()) == 0 {
		return click.Credit{}, nil // This saves a lookup for each postback.
	}
	e, err := o.store.Ledger.ConversionEntry(p.ClickID, p.TxID)
	if e == nil || err != nil {
		return click.Credit{}, err
	}
	c := click.Credit{Store: e.Order.Store, OrderNumber: e.Order.Number, Coupon: e.CreditedCoupon()}
	if i := slices.IndexFunc(e.Versions, func(v conversions.EntryVersion) bool { return v.Seq == p.Seq }); i >= 0 {
		c.Commission, c.CommissionCurrency = string(e.Versions[i].Commission), e.Versions[i].CommissionCurrency
	}
	return c, nil
}

// append writes c to the click log unless it is already there.
func (o *Outbox) append(c *click.Conversion, origin []byte) error {
	if decoded, err := click.DecodeOrigin(origin); err == nil {
		c.Origin = &decoded
	}
	if _, ok := o.logged[c.ID]; ok {
		return nil
	}
	if err := o.log.AppendConversion(c); err != nil && !errors.Is(err, clicklog.ErrUnsynced) {
		return err
	}
	o.logged[c.ID] = struct{}{}
	return nil
}

// recoverLogged finds the pending conversions that an earlier process already wrote to the log, and
// adds them to o.logged. After a restart, the store can take a while to restore the whole outbox.
// recoverLogged therefore scans the log again whenever list has unchecked entries that might have
// been logged.
func (o *Outbox) recoverLogged(ctx context.Context, list []conversions.Pending) error {
	if !o.started {
		// Sync first, so that records recovered from shared memory become readable.
		if err := o.log.Sync(ctx); err != nil {
			return err
		}
		o.startOffset, o.started = uint64(o.log.Durable()), true
	}
	last := uint64(o.log.Durable())
	if !slices.ContainsFunc(list, func(p conversions.Pending) bool {
		return p.Number > o.recoveredThrough && (p.AfterOffset < o.startOffset || p.AfterOffset > last)
	}) {
		return nil
	}
	all, err := o.store.Ledger.Outbox(math.MaxInt)
	if err != nil {
		return fmt.Errorf("read the outbox: %w", err)
	}
	wanted := make(map[string]struct{}, len(all))
	after, highest := uint64(math.MaxUint64), o.recoveredThrough
	// Include list, because some of its entries may have left the outbox in the meantime.
	for _, p := range slices.Concat(list, all) {
		wanted[RecordID(&p)] = struct{}{}
		after, highest = min(after, p.AfterOffset), max(highest, p.Number)
	}
	if err := o.scanLog(ctx, clicklog.Offset(after), wanted); err != nil {
		return fmt.Errorf("look for conversions in the click log: %w", err)
	}
	o.recoveredThrough = highest
	return nil
}

// scanLog reads the log past the given offset and adds any wanted conversions that it finds to
// o.logged.
func (o *Outbox) scanLog(ctx context.Context, after clicklog.Offset, wanted map[string]struct{}) error {
	last := o.log.Durable()
	if after > last {
		after = 0 // the offset refers to another node's log
	}
	r := o.log.NewReader(after + 1)
	defer r.Close()
	for next := after + 1; next <= last; {
		batch, err := r.TryNext(0, readBatchBytes)
		if err != nil {
			return err
		}
		if len(batch.Records) == 0 { // the rest of the log is damaged
			return nil
		}
		for _, rec := range batch.Records {
			o.markIfWanted(rec.Payload, wanted)
		}
		next = batch.Next
	}
	return nil
}

// markIfWanted adds record to o.logged if it is one of the wanted conversions.
func (o *Outbox) markIfWanted(record []byte, wanted map[string]struct{}) {
	if click.RecordType(record) != click.TypeConversion {
		return
	}
	c, err := click.DecodeConversion(record)
	if err != nil {
		return
	}
	// The ID is recomputed because earlier releases derived c.ID differently.
	id := click.ConversionID(&c)
	if c.ClickID == "" {
		id = c.ID // The click ID was erased.
	}
	if _, want := wanted[id]; want {
		o.logged[id] = struct{}{}
	}
}

// RecordID returns the ID of the click log record for p.
func RecordID(p *conversions.Pending) string {
	return newRecord(p).ID
}

// newRecord converts p to a click log record, without the origin of its click.
func newRecord(p *conversions.Pending) *click.Conversion {
	c := &click.Conversion{
		Time: p.Reported, ClickID: p.ClickID, Domain: p.Domain, Slug: p.Slug,
		TxID: p.TxID, Status: p.Status.String(), Payout: string(p.Payout), Currency: p.Currency, Seq: p.Seq,
		SinceClick: sinceClick(p),
		Verdict:    click.Verdict(p.Verdict), Score: int(p.Score), Reasons: p.Reasons,
	}
	if prev := p.Previous; prev != nil {
		c.PreviousStatus = prev.Status.String()
		c.PreviousPayout = string(prev.Payout)
		c.PreviousCurrency = prev.Currency
	}
	c.ID = click.ConversionID(c)
	return c
}

// sinceClick returns the time from the click to the postback, with a minimum of 1 ms. It returns 0
// if the click appears to be in the future. That can happen with clock skew, or shortly after a
// crash, when the times in click IDs run ahead of the clock.
func sinceClick(p *conversions.Pending) time.Duration {
	elapsed := p.Reported.Sub(p.Clicked)
	if elapsed <= 0 {
		return 0
	}
	return max(elapsed, time.Millisecond)
}

// Describe implements [prometheus.Collector].
func (o *Outbox) Describe(ch chan<- *prometheus.Desc) { ch <- o.waitingDesc; ch <- o.totalDesc }

// Collect implements [prometheus.Collector].
func (o *Outbox) Collect(ch chan<- prometheus.Metric) {
	c, err := o.store.Ledger.ConversionCounts()
	if err != nil {
		ch <- prometheus.NewInvalidMetric(o.waitingDesc, err)
		return
	}
	ch <- prometheus.MustNewConstMetric(o.waitingDesc, prometheus.GaugeValue, float64(c.Waiting))
	ch <- prometheus.MustNewConstMetric(o.totalDesc, prometheus.CounterValue, float64(c.Logged))
}
