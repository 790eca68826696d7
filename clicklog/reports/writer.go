package reports

import (
	"context"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/clicklog/reports/columns"
	"turnout/clicklog/stats"
)

// A conversion is stored in a [columns.Note]. The note's first byte is one of these constants, and
// specifies how much is known about the conversion's click. The remaining bytes are the
// conversion's encoded [stats.Tally].
const (
	unknownClick = 0 // no dimensions of the click are known
	shortClick   = 1 // the device, OS, browser, language and referrer are unknown
	knownClick   = 2 // all dimensions are known
)

// maxPartRecords limits the range of log offsets that one part covers. Misses don't become rows, so
// a part fills very slowly if most records are misses. Without this limit, the log would have to
// retain all those records.
const maxPartRecords = 2 * columns.MaxRows

// A Writer stores clicks and conversions as rows in column files, called parts. It implements
// [stats.ColumnWriter].
//
// The Writer has its own position in the log. After a restart, it rereads all records that are not
// yet in a part. After an upgrade from a version without reports, this includes records that are
// already counted in stats.db.
type Writer struct {
	store      *columns.Store
	parameters func() []string

	// mu guards the remaining fields, and is held from Begin to End. Only the Counter's goroutine
	// writes the fields, so it may read them without the lock.
	mu      sync.Mutex
	state   stats.ColumnState
	builder columns.Builder // rows of the open part, which is still being filled
	gap     bool            // whether records were lost just before the builder's first row
	gapEnd  columns.Slot    // when the record after those was logged
	day     int64           // UTC day of the builder's first row, counted from 1970
}

// OpenWriter opens the column files in dir. The directory is created by the first save. durable is
// the offset of the last record in the click log. If parameters is not nil, the Writer calls it
// before each batch to get the names of additional query parameters to store.
func OpenWriter(dir string, durable clicklog.Offset, parameters func() []string) (*Writer, error) {
	store, err := columns.OpenStore(dir)
	if err != nil {
		return nil, err
	}
	// If the log is an older copy, it ends before the last part. Continue at the log's end.
	next := min(clicklog.Offset(store.Next()), durable+1)
	w := &Writer{store: store, parameters: parameters, state: stats.ColumnState{From: next, Next: next}}
	// The rows after the last part are then lost.
	w.gap, w.gapEnd = uint64(next) < store.Next(), columns.SlotOf(time.Now())
	return w, nil
}

// SkipTo makes w continue at offset next, without marking the records before it as missing. It must
// be called before w receives any records.
func (w *Writer) SkipTo(next clicklog.Offset) {
	w.state.From = next
	w.state.Next = next
	w.gap = false
}

// State returns the writer's position in the log and the state of the column file that it is
// filling.
func (w *Writer) State() stats.ColumnState {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.state
	s.Rows = w.builder.Rows()
	return s
}

// Begin starts a batch and returns the first offset that w needs. It returns 0 if the current part
// is full. It also returns 0 if the batch starts after w's position, which can happen while the
// Counter shuts down.
func (w *Writer) Begin(from clicklog.Offset) clicklog.Offset {
	if w.state.Full || from > w.state.Next {
		return 0
	}
	w.mu.Lock()
	if w.parameters != nil {
		w.builder.TrackParameters(w.parameters())
	}
	return w.state.Next
}

// Add adds a row for e if e is a click or conversion with a link number. Once the current part is
// full, Add ignores all entries, and the Counter passes them again after the next save.
func (w *Writer) Add(e *stats.Entry) {
	s, day := &w.state, e.Time.Unix()/(24*3600)
	switch {
	case s.Full:
		return
	case w.builder.Rows() == 0:
		w.day, s.From = day, e.Offset
		if e.Offset > s.Next {
			w.gap, w.gapEnd = true, columns.SlotOf(e.Time)
		}
	case e.Offset > s.Next || day > w.day || day < w.day-1 || e.Offset-s.From >= maxPartRecords:
		// Start a new part after missing records, at midnight UTC, when the clock has been set back
		// by days, and after maxPartRecords records.
		s.Full = true
		return
	}
	s.Next = e.Offset + 1
	if !e.Valid || e.Link == 0 {
		return
	}
	if e.Type == click.TypeClick {
		w.builder.Add(&e.Click, e.Link, e.Visitor)
	} else {
		w.addConversion(e)
	}
	s.Full = w.builder.Full()
}

// addConversion adds a row with the conversion's time and the dimensions of its click.
func (w *Writer) addConversion(e *stats.Entry) {
	c, body := &click.Click{Time: e.Time, Variant: -1}, []byte{unknownClick}
	if o := e.Conversion.Origin; o != nil {
		c.Country = o.Country
		c.Variant = o.Variant
		c.Query = o.Query
		body[0] = knownClick
		c.Device = o.Device
		c.OS = o.OS
		c.Browser = o.Browser
		c.Language = o.Language
		c.Referrer = o.Referrer
		if o.Short {
			body[0] = shortClick
		}
	}
	w.builder.AddNote(c, e.Link, e.Delta.Append(body))
}

// End ends the batch.
func (w *Writer) End() { w.mu.Unlock() }

// Save writes the current part to disk. If the part is full, Save starts a new one. final specifies
// that no more rows will be added to the part.
func (w *Writer) Save(final bool) error {
	s := &w.state
	if err := w.store.Write(&w.builder, uint64(s.Next), w.gap, final); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.Full {
		w.store.Seal()
		w.builder.Reset()
		w.gap, s.Full = false, false
	}
	s.From, s.SavedRows = s.Next, w.builder.Rows()
	return nil
}

// Prune deletes the parts that have expired at time now.
func (w *Writer) Prune(now time.Time) error { return w.store.Prune(columns.SlotOf(now)) }

// SetMaxBytes limits the disk space of the finished parts; see [columns.Store.SetMaxBytes]. It must
// be called before the Counter runs.
func (w *Writer) SetMaxBytes(n int64) { w.store.SetMaxBytes(n) }

// Size returns the disk space of the finished parts in bytes.
func (w *Writer) Size() int64 { return w.store.Size() }

// Hold calls fn, and keeps finished parts from being deleted or replaced meanwhile.
func (w *Writer) Hold(fn func() error) error { return w.store.Hold(fn) }

// A snapshot is the set of a Writer's parts at one point in time.
type snapshot struct {
	store *columns.Store
	parts []columns.PartName // finished parts, oldest first
	open  *columns.Part      // in-memory copy of the part that is being filled
	next  clicklog.Offset    // first record that is not in the snapshot
	from  time.Time          // time of the first row if earlier clicks are missing, otherwise zero
}

// openPart is the placeholder name for the part that is still being filled, which a snapshot holds
// in memory.
var openPart columns.PartName

func (w *Writer) snapshot() (s *snapshot, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s = &snapshot{store: w.store, parts: w.store.Parts(), next: w.state.Next}
	switch {
	case len(s.parts) > 0 && s.parts[0].Number > 1:
		// The last part that was pruned may have had rows in the same quarter hour.
		s.from = (s.parts[0].First + 1).Time()
	case len(s.parts) > 0 && s.parts[0].Gap > 0:
		s.from = s.parts[0].First.Time()
	case len(s.parts) == 0 && w.gap:
		first, _ := w.builder.Slots()
		s.from = first.Time()
	}
	s.open, err = w.builder.Part()
	return s, err
}

// overlaps reports whether the part may have rows in the range [from, to).
func overlaps(name columns.PartName, from, to time.Time) bool {
	return name == openPart || name.End().After(from) && name.First.Time().Before(to)
}

// read calls fn with the named part. See [columns.Store.Read].
func (s *snapshot) read(name columns.PartName, fn func(*columns.Part) error) error {
	if name == openPart {
		return fn(s.open)
	}
	return s.store.Read(name, fn)
}

// parallelism returns the number of parts that one query reads concurrently.
func parallelism() int { return workersFor(runtime.GOMAXPROCS(0), debug.SetMemoryLimit(-1)) }

// memoryPerWorker is the part of the process's memory limit that each worker of a query requires. A
// worker uses far less, but a container often has a small limit and many cores.
const memoryPerWorker = 128 << 20

// workersFor returns the number of workers of one query, given GOMAXPROCS and the memory limit in
// bytes. Beyond four workers, it leaves half of the processors to redirects.
func workersFor(procs int, memoryLimit int64) int {
	return max(min(procs, 4), int(min(int64(procs/2), memoryLimit/memoryPerWorker)))
}

// each calls fn concurrently with the name of each part, including the in-memory part. It stops at
// the first error, or when ctx is done, and returns the cause.
func (s *snapshot) each(ctx context.Context, fn func(columns.PartName) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	names := append([]columns.PartName{openPart}, s.parts...)
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(parallelism(), len(names)) {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(names)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				if err := fn(names[i]); err != nil {
					cancel(err)
				}
			}
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}
