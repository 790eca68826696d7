// Package attribution records where each click came from, so that a conversion reported days later
// can be attributed to it.
//
// A click ID encodes the time, node and link of a click, but nothing about the visitor. Each node
// therefore runs a [Recorder], which keeps the [click.Origin] of every click that can convert for
// the length of the conversion window. The Recorder receives its clicks from package stats, which
// already reads the click log. Origins are stored in compressed blocks, keyed by the tick (the
// timestamp) of the click ID. When they exceed their disk budget, the oldest blocks are deleted.
// Origins that were not yet saved at the time of a crash are read from the click log again.
//
// A [Finder] looks up a click by querying the Recorder of the node that served it, or the Recorder
// of a copy if that node is down, was removed or has lost the click.
package attribution

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/internal/boltcheck"
)

// Log is the subset of [clicklog.Log] that a Recorder uses.
type Log interface {
	Durable() clicklog.Offset
	Retained() clicklog.Offset
	HasDamage(from, end clicklog.Offset) bool
	ReplayStart() (from clicklog.Offset, first time.Time, err error)
	AwaitOffset(ctx context.Context, next clicklog.Offset) error
	Sync(ctx context.Context) error
	Status() clicklog.Status
}

// Options configures a Recorder.
type Options struct {
	Path     string // path of the database file
	Log      Log
	MaxBytes int64                // approximate limit on the size of the file
	Window   func() time.Duration // returns the current conversion window
	Logger   *slog.Logger
	Existed  bool // whether there has been a file before, so that an empty one means a loss

	Now func() time.Time // defaults to time.Now
	// RetentionTime returns the time by which origins expire. It defaults to Now.
	RetentionTime func() time.Time
}

const (
	saveInterval = 30 * time.Second
	// saveThreshold is the buffer size in bytes that triggers an early save. At twice this size,
	// the Recorder stops accepting clicks until the buffer has been saved.
	saveThreshold = 8 << 20
	retryInterval = time.Second

	// recentClickAge is how long a click may take to reach the Recorder. A lookup that misses a
	// younger click waits for the Recorder to catch up.
	recentClickAge = time.Minute
	// catchUpTimeout limits how long a lookup waits for the Recorder to catch up with the click
	// log.
	catchUpTimeout = 2 * time.Second
)

// A Recorder stores the origins of the clicks that this node served. It is safe for concurrent use,
// except that the stats.Follower methods (Next, Begin, Take and End) must be called from a single
// goroutine.
type Recorder struct {
	opts Options

	saveMu sync.Mutex // held while the file is written or replaced; acquired before mu

	mu sync.Mutex // guards the fields below
	// active receives new clicks. It holds the clicks that precede the log offset next.
	active *originBuffer
	// flushing is the buffer being saved. It holds the clicks that precede the log offset
	// flushingEnd.
	flushing    *originBuffer
	next        clicklog.Offset // offset of the next record to read
	flushingEnd clicklog.Offset
	advanced    chan struct{} // closed and replaced whenever next is set
	file        *file         // nil while the file is not open
	lostBefore  uint64        // if not 0, damage has lost origins of clicks before this tick

	started    chan struct{} // closed after the first attempt to open the file
	saveNow    chan struct{} // signals Run to save immediately
	savedEnd   clicklog.Offset
	failing    bool
	oldestDesc *prometheus.Desc
	sizeDesc   *prometheus.Desc
}

// New returns a Recorder. It accepts no clicks until [Recorder.Run] has opened its file.
func New(o Options) *Recorder {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.RetentionTime == nil {
		o.RetentionTime = o.Now
	}
	return &Recorder{
		opts: o, active: &originBuffer{}, flushing: &originBuffer{}, advanced: make(chan struct{}), saveNow: make(chan struct{}, 1),
		started: make(chan struct{}),
		oldestDesc: prometheus.NewDesc("turnout_attribution_oldest_timestamp_seconds",
			"Time of the oldest click on this node that conversions can still be attributed to; 0 if there is none.", nil, nil),
		sizeDesc: prometheus.NewDesc("turnout_attribution_bytes", "Disk space that this node uses for conversions' click data.", nil, nil),
	}
}

// Run opens the file and saves buffered clicks periodically until ctx is done, then saves once more
// and closes the file. Errors are logged and retried, so Run always returns nil.
func (r *Recorder) Run(ctx context.Context) error {
	markStarted := sync.OnceFunc(func() { close(r.started) })
	for ctx.Err() == nil {
		delay := saveInterval
		err := r.open()
		markStarted()
		if err == nil {
			err = r.save()
		}
		r.logOutage(err)
		if err != nil {
			delay = retryInterval
		}
		select {
		case <-ctx.Done():
		case <-time.After(delay):
		case <-r.saveNow:
		}
	}
	err := r.save()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file == nil {
		return nil
	}
	err = errors.Join(err, r.file.close())
	r.file = nil
	if err != nil {
		r.opts.Logger.Warn("can't save the newest clicks for conversions; they will be read from the click log after the next start", "error", err)
	}
	return nil
}

// logOutage logs when saving starts to fail and when it works again.
func (r *Recorder) logOutage(err error) {
	if (err != nil) == r.failing {
		return
	}
	if r.failing = err != nil; r.failing {
		r.opts.Logger.Warn("can't save click data for conversions; retrying", "error", err)
	} else {
		r.opts.Logger.Info("saving click data for conversions works again")
	}
}

// open opens the file unless it is already open, and rebuilds it if it is damaged.
func (r *Recorder) open() (err error) {
	r.saveMu.Lock()
	defer r.saveMu.Unlock()
	if r.file == nil {
		err = r.load()
	} else {
		err = r.file.db.Damage()
	}
	if boltcheck.IsDamaged(err) {
		return r.rebuild(err)
	}
	return err
}

// load opens the file in place of the current one, if any, and continues at its position in the log.
// r.saveMu must be held.
func (r *Recorder) load() error {
	f, next, err := openFile(r.opts.Path)
	if err != nil {
		return err
	}
	lostBefore := f.lostBefore
	retained := r.opts.Log.Retained()
	end := r.opts.Log.Durable() + 1
	// The log of a restored backup is empty, and may start a moment after the file was copied.
	if next < retained && (next == 1 && r.opts.Existed || next > 1 && retained < end) {
		_, first, err := r.opts.Log.ReplayStart()
		if err != nil {
			return errors.Join(err, f.close())
		}
		lostBefore = click.TickOf(first)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.file != nil {
		go r.file.close() // It waits for the lookups that still read the file.
	}
	// The saved offset is past the end of the log if the log was replaced or restored from an older
	// copy.
	r.file = f
	r.lostBefore = lostBefore
	r.savedEnd = min(next, end)
	r.flushingEnd = 0
	r.active.reset()
	r.flushing.reset()
	// Records that the log no longer has will never arrive.
	r.advanceLocked(max(r.savedEnd, retained))
	return nil
}

// Next returns the offset of the first record that the Recorder has not read, or 0 if it cannot
// accept records now.
func (r *Recorder) Next() clicklog.Offset {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.nextLocked()
}

func (r *Recorder) nextLocked() clicklog.Offset {
	if r.file == nil || r.active.memSize() >= 2*saveThreshold {
		return 0
	}
	return r.next
}

// Begin starts a batch of records at offset from and returns the offset of the first record that
// the Recorder needs. If it returns 0, the Recorder skips the batch and End must not be called.
func (r *Recorder) Begin(from clicklog.Offset) clicklog.Offset {
	r.mu.Lock()
	if next := r.nextLocked(); next >= from {
		return next // mu stays locked until End
	}
	r.mu.Unlock()
	return 0
}

// Take buffers the origin of c if the redirect passed the click ID on to the target. Other clicks
// cannot lead to a conversion.
func (r *Recorder) Take(id *click.ID, c *click.Click) {
	if c.TargetHasID() {
		r.active.add(id.Tick, c.Origin())
	}
}

// End finishes the current batch. next is the offset that follows its last record.
func (r *Recorder) End(next clicklog.Offset) {
	defer r.mu.Unlock()
	if r.opts.Log.HasDamage(r.next, next) {
		r.lostBefore = click.TickOf(r.opts.Now())
	}
	r.advanceLocked(max(r.next, next))
	if r.active.memSize() >= saveThreshold {
		select {
		case r.saveNow <- struct{}{}:
		default:
		}
	}
}

// advanceLocked sets the read position and wakes the goroutines waiting in catchUp. r.mu must be
// held.
func (r *Recorder) advanceLocked(next clicklog.Offset) {
	r.next = next
	close(r.advanced)
	r.advanced = make(chan struct{})
}

// save writes the buffered clicks to the file. If the previous save failed, save retries that
// buffer and leaves newer clicks for the next call.
func (r *Recorder) save() error {
	r.saveMu.Lock()
	defer r.saveMu.Unlock()
	r.mu.Lock()
	if r.flushingEnd <= r.savedEnd {
		r.active, r.flushing, r.flushingEnd = r.flushing, r.active, r.next
	}
	f := r.file
	flushing := r.flushing
	end := r.flushingEnd
	lostBefore := r.lostBefore
	r.mu.Unlock()
	if f == nil || end <= r.savedEnd {
		return nil
	}
	if s := r.opts.Log.Status(); s.DiskFree > 0 && s.DiskFree < 2*s.DiskReserve {
		return fmt.Errorf("%w: %d bytes are free, of which links and clicks may need %d", clicklog.ErrLowDisk, s.DiskFree, 2*s.DiskReserve)
	}
	if err := f.setLostBefore(lostBefore); err != nil {
		return err
	}
	if err := f.save(flushing, end, r.opts.MaxBytes, r.opts.RetentionTime().Add(-r.opts.Window())); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.savedEnd = end
	r.flushing.reset()
	return nil
}

// Find returns the encoded origins of this node's clicks, keyed by tick. Unknown clicks are
// omitted. If the Recorder may not have read a requested click from the log yet, Find waits up to
// catchUpTimeout for it. After an error, the result may be partial.
func (r *Recorder) Find(ctx context.Context, ticks []uint64) (map[uint64][]byte, error) {
	found, err := r.lookup(ticks)
	recent := click.TickOf(r.opts.Now().Add(-recentClickAge))
	for _, tick := range ticks {
		if _, ok := found[tick]; !ok && (tick >= recent || r.lagging()) {
			ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
			defer cancel()
			if err := r.catchUp(ctx); err != nil {
				return found, err
			}
			return r.lookup(ticks)
		}
	}
	return found, err
}

// lagging reports whether the log contains unread records. After a restart, these can include old
// clicks.
func (r *Recorder) lagging() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next <= r.opts.Log.Durable()
}

// catchUp waits until the Recorder has read every click that is currently in the log.
func (r *Recorder) catchUp(ctx context.Context) error {
	if err := r.opts.Log.Sync(ctx); err != nil {
		return err
	}
	last := r.opts.Log.Durable()
	for {
		r.mu.Lock()
		next, advanced := r.next, r.advanced
		r.mu.Unlock()
		if next > last {
			return nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return fmt.Errorf("the newest clicks are not read yet: %w", ctx.Err())
		}
	}
}

// lookup searches the buffers and then the file, without waiting for unread clicks.
func (r *Recorder) lookup(ticks []uint64) (map[uint64][]byte, error) {
	found := make(map[uint64][]byte, len(ticks))
	var missing []uint64
	r.mu.Lock()
	for _, tick := range ticks {
		v, ok := r.active.find(tick)
		if !ok {
			v, ok = r.flushing.find(tick)
		}
		if ok {
			found[tick] = bytes.Clone(v)
		} else {
			missing = append(missing, tick)
		}
	}
	f := r.file
	r.mu.Unlock()
	if len(missing) == 0 {
		return found, nil
	}
	if f == nil {
		return found, errClosed
	}
	return found, f.find(missing, func(tick uint64, value []byte) { found[tick] = bytes.Clone(value) })
}

// Erase removes the personal data from the origins of the clicks with the given ticks, and from the
// file's free pages. The rest of each origin stays, so that later conversions still reach their
// partners. The caller must erase the clicks from the click log afterwards, or a rebuild would
// restore the data.
func (r *Recorder) Erase(ctx context.Context, ticks []uint64, keep click.KeptParameters) error {
	if len(ticks) == 0 {
		return nil
	}
	if err := r.catchUp(ctx); err != nil {
		return err
	}
	// If an earlier save has failed, the first call only retries it.
	for range 2 {
		if err := r.save(); err != nil {
			return err
		}
	}
	r.mu.Lock()
	f := r.file
	r.mu.Unlock()
	if f == nil {
		return errClosed
	}
	if err := f.erase(ticks, keep); err != nil {
		return err
	}
	return f.db.ZeroFreePages(ctx)
}

var errClosed = errors.New("can't read click data for conversions")

// Describe implements [prometheus.Collector].
func (r *Recorder) Describe(ch chan<- *prometheus.Desc) { ch <- r.oldestDesc; ch <- r.sizeDesc }

// Collect implements [prometheus.Collector].
func (r *Recorder) Collect(ch chan<- prometheus.Metric) {
	r.mu.Lock()
	f := r.file
	r.mu.Unlock()
	if f == nil {
		return
	}
	oldest, size, err := f.stats()
	if err != nil {
		ch <- prometheus.NewInvalidMetric(r.oldestDesc, err)
		return
	}
	ch <- prometheus.MustNewConstMetric(r.oldestDesc, prometheus.GaugeValue, oldest)
	ch <- prometheus.MustNewConstMetric(r.sizeDesc, prometheus.GaugeValue, float64(size))
}
