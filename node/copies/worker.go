package copies

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/s2"

	"turnout/raftstore/peer"
	"turnout/raftstore/state/datasets"
)

// A worker maintains one dataset of another node on this node. Only its goroutine opens, changes and
// closes the dataset.
type worker struct {
	m      *Manager
	id     string
	logger *slog.Logger

	loaded chan struct{}     // closed after the first attempt to open the dataset
	syncs  chan chan<- error // requests to pull now, each with a channel for the result
	state  atomic.Pointer[copyState]
	health atomic.Pointer[workerHealth]
	wake   chan struct{}             // asks the worker to open an idle dataset
	usedAt atomic.Pointer[time.Time] // when others last used the dataset
	forgot atomic.Bool               // set if this node is the owner, and the holder turns out to have more

	// mu is read-locked while others use the dataset, and locked while it is opened or closed.
	mu        sync.RWMutex
	source    *source // nil while the dataset is not open
	closeCopy func() error
	idle      chan struct{} // not nil while the dataset is closed because it is idle; closed afterwards

	// The remaining fields are only used by the worker's goroutine.
	decompressor *s2.Reader // for the records of a pull
	saved        copyState  // content of the state file
	savedAt      time.Time
	pulledAt     time.Time // start of the last attempt to pull
	retryAt      time.Time // when to open or seed again after a failure
	needsSeed    bool      // whether the copy can't be continued
	sealed       bool      // whether the log has been sealed and its shippers started, after a takeover
	idleRevision uint64    // revision of the record when the dataset became idle
	retireAt     time.Time // when to check again whether an unassigned dataset can be deleted
}

// A workerHealth is the outcome of a worker's latest attempts.
type workerHealth struct {
	currentAt time.Time // when the copy was last up to date; initially when the worker started
	current   bool      // whether the copy has been up to date since the worker started
	err       error     // result of the last step
	// failingSince and failingFor describe the current series of failures while the owner responds.
	failingSince time.Time
	failingFor   time.Duration
	unshipped    map[string]uint64
	warnings     []string
}

func newWorker(m *Manager, id string) *worker {
	w := &worker{m: m, id: id, logger: m.o.Logger.With("dataset", id), loaded: make(chan struct{}), syncs: make(chan chan<- error)}
	w.decompressor, w.wake = newDecompressor(), make(chan struct{}, 1)
	w.markUsed()
	w.state.Store(&copyState{})
	w.health.Store(&workerHealth{currentAt: time.Now()})
	return w
}

func newDecompressor() *s2.Reader {
	return s2.NewReader(nil, s2.ReaderMaxBlockSize(compressionBlock), s2.ReaderAllocBlock(1<<10))
}

// run follows the dataset's record until the Manager stops or the dataset has been deleted.
func (w *worker) run() {
	markLoaded := sync.OnceFunc(func() { close(w.loaded) })
	defer markLoaded()
	defer w.endIdle()
	defer w.close()
	tick := time.NewTicker(registryInterval)
	defer tick.Stop()
	for reply := chan<- error(nil); ; {
		d, _ := w.m.o.Registry.Dataset(w.id)
		err := errNotStored
		switch {
		case reply == nil && w.staysIdle(d):
		case d.AssignedTo(w.m.o.NodeID):
			w.load(d)
			w.endIdle()
			markLoaded()
			if err = w.step(d, reply != nil); err != errNotDue {
				w.report(err)
			}
			w.closeIfIdle(d)
		case w.retire(d):
			if reply != nil {
				reply <- err
			}
			return
		}
		if reply != nil {
			reply <- err
		}
		select {
		case <-w.m.ctx.Done():
			return
		case reply = <-w.syncs:
		case <-w.wake:
			reply = nil
		case <-tick.C:
			reply = nil
		}
	}
}

// errNotDue is returned by step if there is nothing to do yet.
var errNotDue = errors.New("it is too early for another attempt")

// reopenDelay is the delay after a dataset could not be opened or seeded.
const reopenDelay = 2 * time.Second

// load opens the dataset if it is stored and not open.
func (w *worker) load(d datasets.Dataset) {
	if w.source != nil || w.needsSeed && w.donor(d) != "" || time.Now().Before(w.retryAt) || !w.m.isStored(w.id) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.openLocked(d); err != nil {
		w.needsSeed, w.retryAt = true, time.Now().Add(reopenDelay)
		w.report(fmt.Errorf("open the copy: %w", err))
	}
}

// step does the work that the record d requires. If sync is true, it pulls even if no pull is due.
func (w *worker) step(d datasets.Dataset, sync bool) error {
	self := w.m.o.NodeID
	if w.source != nil {
		w.source.releaseIdlePins()
		w.retain(d)
	}
	ownerRemoved := w.m.isRemoved(d.Owner)
	if w.forgot.Swap(false) {
		w.needsSeed = true
	}
	switch {
	case w.source != nil && d.Owner == self && (w.isShort(d) || w.needsSeed && w.donor(d) != ""):
		return w.complete(d)
	case w.source != nil && d.Owner == self:
		return w.maintain(d)
	case w.source != nil && ownerRemoved && (d.Holder == self || d.Holder == ""):
		return w.takeOver(d)
	case w.donor(d) != "":
		return w.follow(d, sync)
	case (d.Owner == self || ownerRemoved) && !w.m.isStored(w.id):
		return w.giveUp(d)
	}
	return errNotDue
}

// retire closes and deletes a dataset that is no longer assigned to this node, unless the cluster
// may lack its clicks. It reports whether the dataset is gone.
func (w *worker) retire(d datasets.Dataset) bool {
	w.endIdle()
	if time.Now().Before(w.retireAt) {
		return false
	}
	w.close()
	stored := w.m.isStored(w.id)
	if stored {
		keep, err := w.salvage(d)
		w.close()
		if keep {
			w.report(err)
			w.retireAt = time.Now().Add(reopenDelay)
			return false
		}
	}
	gone, err := w.m.discard(w.id, d.Revision)
	if err != nil {
		w.report(fmt.Errorf("delete the copy: %w", err))
	} else if gone && stored {
		w.logger.Info("deleted a copy of click data that is no longer needed")
	}
	return gone
}

// openLocked opens the stored dataset. w.mu must be locked.
func (w *worker) openLocked(d datasets.Dataset) error {
	state, err := readState(w.m.path(w.id))
	if err != nil {
		return err
	}
	data, closeCopy, err := w.openCopy(d.Node)
	if err != nil {
		return err
	}
	w.saved = state
	w.savedAt = time.Now()
	w.needsSeed = false
	w.sealed = false
	w.state.Store(&state)
	w.closeCopy, w.source = closeCopy, &source{Data: data, progress: func(context.Context, bool) progress {
		p := w.state.Load().progress
		p.Log, p.Last = data.Log.ID(), data.Log.Durable()
		return p
	}}
	return nil
}

// close closes the dataset if it is open.
func (w *worker) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closeLocked()
}

// closeLocked is like close. w.mu must be locked.
func (w *worker) closeLocked() {
	if w.source == nil {
		return
	}
	w.stopShipping()
	if err := errors.Join(w.saveState(), w.closeCopy()); err != nil {
		w.logger.Warn("can't close a copy of click data", "error", err)
	}
	w.source = nil
}

// loadTimeout limits how long a query waits for a dataset to be opened after a start.
const loadTimeout = 2 * time.Second

// use calls fn with the dataset, which stays open during the call.
func (w *worker) use(fn func(*source) error) error {
	select {
	case <-w.loaded:
	case <-time.After(loadTimeout):
		return fmt.Errorf("the copy of %s is not open yet", w.id)
	}
	if err := w.rlockAwake(); err != nil {
		return err
	}
	defer w.mu.RUnlock()
	if w.source == nil {
		return fmt.Errorf("%s: %w", w.id, errNotStored)
	}
	return fn(w.source)
}

// saveInterval is how often a changing state is saved. After a crash, an older state only means that
// a takeover reports a longer gap and repeats more records.
const saveInterval = 5 * time.Second

// setProgress updates the state. It saves the state if that is due, or if force is true.
func (w *worker) setProgress(p progress, force bool) error {
	w.state.Store(&copyState{Revision: w.saved.Revision, progress: p})
	if force || p.Stopped != w.saved.Stopped || time.Since(w.savedAt) >= saveInterval {
		return w.saveState()
	}
	return nil
}

// saveState writes the state file if the state has changed.
func (w *worker) saveState() error {
	s := *w.state.Load()
	if !s.equal(&w.saved.progress) || s.Original != w.saved.Original {
		if err := writeState(w.m.path(w.id), s); err != nil {
			return err
		}
	}
	w.saved, w.savedAt = s, time.Now()
	return nil
}

// sinksPin is the name under which the log keeps the records that the owner's sinks still need.
const sinksPin = "(sinks)"

// retain tells the log which records to keep.
func (w *worker) retain(d datasets.Dataset) {
	p := w.source.progress(w.m.ctx, false)
	w.source.Log.SetAcked(sinksPin, max(p.firstUnshipped(), 1)-1)
	w.source.Log.Retain(w.m.logRetention())
	if !d.Live() {
		// The next step repeats this if it fails.
		_ = w.source.Attribution.Expire(d.Until, w.m.o.Store.RetentionTime())
	}
}

// update changes the worker's health.
func (w *worker) update(change func(*workerHealth)) {
	h := *w.health.Load()
	change(&h)
	w.health.Store(&h)
}

// report records the result of an attempt, and logs the start and the end of an outage.
func (w *worker) report(err error) {
	if w.m.ctx.Err() != nil {
		return
	}
	switch failing := w.health.Load().err != nil; {
	case err != nil && !failing:
		w.logger.Info("can't update a copy of click data; retrying", "error", err)
	case err == nil && failing:
		w.logger.Info("updating a copy of click data works again")
	}
	if err != nil {
		w.m.metrics.errors.Inc()
	}
	d, _ := w.m.o.Registry.Dataset(w.id)
	w.update(func(h *workerHealth) {
		h.err = err
		if err == nil || w.m.Unreachable(d.Owner) {
			h.failingSince, h.failingFor = time.Time{}, 0
			return
		}
		if h.failingSince.IsZero() {
			h.failingSince = time.Now()
		}
		// The failure lasts at least until the next attempt.
		h.failingFor = max(time.Since(h.failingSince), w.retryAt.Sub(h.failingSince))
	})
}

// maxBehind is how far a copy may be behind before it no longer counts as a second copy.
const maxBehind = 5 * time.Second

// status returns what other members need to know about the worker.
func (w *worker) status() peer.CopyStatus {
	h := w.health.Load()
	s := peer.CopyStatus{FailingFor: h.failingFor, Unshipped: h.unshipped, Warnings: h.warnings}
	if h.err != nil {
		s.Error, s.Ahead = h.err.Error(), errors.Is(h.err, errAhead)
	}
	d, _ := w.m.o.Registry.Dataset(w.id)
	if behind := time.Since(h.currentAt); !h.current || h.err != nil || d.Live() && behind > maxBehind {
		s.Behind = max(behind, time.Nanosecond)
	}
	return s
}
