package copies

import (
	"fmt"
	"time"

	"turnout/raftstore/state/datasets"
)

// A finished dataset is closed while nothing uses it, so that it costs no threads, files or buffers.

const (
	// idleAfter is how long a finished dataset stays open after it was last used.
	idleAfter = 10 * time.Second
	// idleCheckInterval is how often an idle dataset is opened, so that old data is deleted.
	idleCheckInterval = time.Hour
	// wakeTimeout limits how long a query waits for an idle dataset to be opened.
	wakeTimeout = 30 * time.Second
)

// markUsed keeps the dataset open for idleAfter.
func (w *worker) markUsed() { w.usedAt.Store(new(time.Now())) }

func (w *worker) unusedFor() time.Duration { return time.Since(*w.usedAt.Load()) }

// closeIfIdle closes the dataset if it is finished, unused and has no work left.
func (w *worker) closeIfIdle(d datasets.Dataset) {
	if d.Live() || w.source == nil || w.needsSeed || w.unusedFor() < idleAfter || d.NextHolder == w.m.o.NodeID {
		return
	}
	h, p := w.health.Load(), w.source.progress(w.m.ctx, false)
	if !h.current || h.err != nil || p.firstUnshipped() <= p.Last || w.isShort(d) || !w.source.Log.Idle() {
		return
	}
	// Otherwise the records would be counted again each time that the dataset is opened.
	if _, err := w.source.Counter.Flush(w.m.ctx); err != nil || !w.mu.TryLock() {
		w.markUsed()
		return
	}
	defer w.mu.Unlock()
	w.closeLocked()
	w.idle = make(chan struct{})
	w.idleRevision = d.Revision
	w.decompressor = newDecompressor()
}

// staysIdle reports whether the dataset is closed and has no reason to be opened.
func (w *worker) staysIdle(d datasets.Dataset) bool {
	unused := w.unusedFor()
	return w.idle != nil && unused >= idleAfter && unused < idleCheckInterval && d.Revision == w.idleRevision && w.m.isMember(d.Owner)
}

// endIdle releases the callers of rlockAwake.
func (w *worker) endIdle() {
	if w.idle == nil {
		return
	}
	w.markUsed()
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.idle)
	w.idle = nil
}

// rlockAwake read-locks w.mu. If the dataset is idle, it first has the worker open it.
func (w *worker) rlockAwake() error {
	for {
		w.markUsed()
		w.mu.RLock()
		idle := w.idle
		if idle == nil {
			return nil
		}
		w.mu.RUnlock()
		select {
		case w.wake <- struct{}{}:
		default:
		}
		select {
		case <-idle:
		case <-time.After(wakeTimeout):
			return fmt.Errorf("the copy of %s is not open yet", w.id)
		}
	}
}
