package stats

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/clicklog"
)

// Log is the subset of [clicklog.Log] that a [Counter] uses.
type Log interface {
	Durable() clicklog.Offset
	Oldest() clicklog.Offset
	Retained() clicklog.Offset
	HasDamage(from, end clicklog.Offset) bool
	ReplayStart() (from clicklog.Offset, first time.Time, err error)
	AwaitOffset(ctx context.Context, next clicklog.Offset) error
	Sync(ctx context.Context) error
	SetAcked(reader string, o clicklog.Offset)
	Detach(reader string)
	Status() clicklog.Status
	NewReader(from clicklog.Offset) *clicklog.Reader
}

// Options configures a [Counter]. Path, Log and Columns are required.
type Options struct {
	Path     string // path of stats.db
	Log      Log
	Columns  ColumnWriter
	Follower Follower // optional

	SaveEvery  time.Duration    // longest time that counts stay unsaved; default 30 s
	MaxPending int              // memory limit for unsaved counts, in bytes; default 32 MiB
	MinBackoff time.Duration    // delay after the first failure; default 1 s
	MaxBackoff time.Duration    // longest delay between retries; default 30 s
	Logger     *slog.Logger     // if nil, messages are discarded
	Now        func() time.Time // if nil, time.Now is used

	// RetentionTime returns the time by which counts and column files expire. The default is Now.
	RetentionTime func() time.Time
}

const defaultMaxPending = 32 << 20

func (o Options) withDefaults() Options {
	if o.SaveEvery <= 0 {
		o.SaveEvery = 30 * time.Second
	}
	if o.MaxPending <= 0 {
		o.MaxPending = defaultMaxPending
	}
	if o.MinBackoff <= 0 {
		o.MinBackoff = time.Second
	}
	if o.MaxBackoff <= 0 {
		o.MaxBackoff = 30 * time.Second
	}
	if o.Follower == nil {
		o.Follower = noFollower{}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.RetentionTime == nil {
		o.RetentionTime = o.Now
	}
	return o
}

// readerName is the name under which the Counter registers with the log, so that the log keeps the
// records it still needs. It is not a valid sink name, so it can't collide with a sink.
const readerName = "(stats)"

// A Counter reads a click log, decodes each record once, and passes it to three consumers: the
// [DB], the [ColumnWriter] and the [Follower]. It also decides when to save the DB and the columns,
// and keeps the log from deleting records that haven't been saved yet.
//
// [Counter.Run] does the work. The other methods are safe for concurrent use.
type Counter struct {
	// DB holds the hourly counts of all links. It can be queried until Stop returns.
	DB *DB

	o       Options
	metrics *metrics
	ctx     context.Context // canceled by abort to interrupt Run
	abort   context.CancelFunc

	calls chan func() // functions for Run to call; see [Counter.Do]

	mu       sync.Mutex // guards the next three fields
	running  bool
	draining bool               // set by Stop
	wake     context.CancelFunc // interrupts Run's wait for records

	// The remaining fields are only used by the goroutine that calls Run.
	reader          *clicklog.Reader
	readerAt        clicklog.Offset // offset of the next record that reader returns
	readFailing     bool
	entry           Entry     // reused for each record
	columnsSavedAt  time.Time // time of the last attempt to save the columns
	columnsFailing  bool      // whether the last save of the columns failed
	columnsCaughtUp bool      // whether the columns have ever caught up with the DB
}

// Open opens or creates stats.db and makes the log retain the records that are not counted yet.
// Counting starts when [Counter.Run] is called. A damaged file is renamed, and counting then
// restarts at the oldest record in the log.
func Open(o Options) (*Counter, error) {
	c := &Counter{o: o.withDefaults(), metrics: newMetrics(), wake: func() {}, calls: make(chan func(), 1)}
	var err error
	if c.DB, err = openDB(c.o, c.metrics); err != nil {
		return nil, err
	}
	c.ctx, c.abort = context.WithCancel(context.Background())
	c.columnsCaughtUp = o.Columns.State().Next > 1
	c.retain()
	return c, nil
}

// Stop tells Run to count the remaining durable records, save the counts and close the file. It
// waits for Run to finish. If ctx is done first, Stop interrupts the counting and returns an error
// that wraps ctx.Err(); the remaining records are counted after the next start. If Run was never
// called, Stop only closes the file.
func (c *Counter) Stop(ctx context.Context) error {
	c.mu.Lock()
	idle := !c.running && !c.draining
	c.draining = true
	c.wake()
	c.mu.Unlock()
	if idle {
		return c.close()
	}
	select {
	case <-c.DB.closed:
		return nil
	case <-ctx.Done():
		c.abort()
		<-c.DB.closed
		return fmt.Errorf("stop stats: %w", ctx.Err())
	}
}

// Do makes Run call fn between two batches, so that fn may use the [ColumnWriter]. It returns the
// result of fn. If it fails because ctx is done, fn may still be called.
func (c *Counter) Do(ctx context.Context, fn func() error) error {
	result := make(chan error, 1)
	for calls := c.calls; ; calls = nil {
		select {
		case calls <- func() { result <- fn() }:
			c.mu.Lock()
			c.wake()
			c.mu.Unlock()
		case err := <-result:
			return err
		case <-c.DB.closed:
			return errStopped
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (c *Counter) close() error {
	c.abort()
	err := c.DB.file.close()
	close(c.DB.closed)
	return err
}

type metrics struct {
	counted, skipped, saveErrors prometheus.Counter
	saveSeconds                  prometheus.Histogram
	behind, up, bytes            *prometheus.Desc
}

func newMetrics() *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "turnout_stats_" + name, Help: help})
	}
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("turnout_stats_"+name, help, nil, nil)
	}
	return &metrics{
		counted:    counter("counted_total", "Click log records that were counted, including repeats after a crash."),
		skipped:    counter("passed_over_total", "Records that were deleted from the click log or damaged before they were counted."),
		saveErrors: counter("save_errors_total", "Failed attempts to save the counts."),
		saveSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "turnout_stats_save_seconds", Help: "Time taken to save the counts.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}),
		behind: desc("behind", "Records in the click log that are not counted yet."),
		up:     desc("up", "1 unless the last attempt to save what was counted failed."),
		bytes:  desc("file_bytes", "Size of the stats file."),
	}
}

func (m *metrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.counted, m.skipped, m.saveErrors, m.saveSeconds}
}

// Describe implements [prometheus.Collector].
func (c *Counter) Describe(ch chan<- *prometheus.Desc) {
	for _, m := range c.metrics.collectors() {
		m.Describe(ch)
	}
	ch <- c.metrics.behind
	ch <- c.metrics.up
	ch <- c.metrics.bytes
}

// Collect implements [prometheus.Collector].
func (c *Counter) Collect(ch chan<- prometheus.Metric) {
	for _, m := range c.metrics.collectors() {
		m.Collect(ch)
	}
	c.DB.mu.Lock()
	next := c.DB.pending.cursor.next
	up := 1.0
	f := c.DB.file
	if c.DB.saveErr != nil {
		up = 0
	}
	c.DB.mu.Unlock()
	ch <- prometheus.MustNewConstMetric(c.metrics.behind, prometheus.GaugeValue, float64(c.DB.Behind(next)))
	ch <- prometheus.MustNewConstMetric(c.metrics.up, prometheus.GaugeValue, up)
	ch <- prometheus.MustNewConstMetric(c.metrics.bytes, prometheus.GaugeValue, float64(f.size()))
}
