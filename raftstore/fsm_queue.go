package raftstore

import (
	"context"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// applyQueueSize is the number of batches that can wait in the queue before Raft blocks.
const applyQueueSize = 64

// An applyQueue is the [raft.FSM] that is given to Raft. It queues committed batches. All batches
// that arrive while the disk is busy are then applied in a single transaction.
//
// Raft's own batches are small: a replica gets a few entries every 20 ms, and a leader gets one
// batch per log write. With one transaction per batch, a slow disk would fall behind. The backlog
// would not make the batches larger, because clients wait for each write before they send the next.
type applyQueue struct {
	fsm
	batches chan queuedBatch
	pending atomic.Int64 // number of queued batches that are not applied yet
}

// A queuedBatch is a batch of entries in the queue. A batch without entries is a barrier: done is
// closed once all earlier batches are applied.
type queuedBatch struct {
	logs []*raft.Log
	// results has one element per entry. It is nil if no caller is waiting for a result.
	results []pendingResult
	done    chan struct{}
}

// A pendingResult is the response that Raft gets for an entry that is still queued.
type pendingResult struct {
	done  <-chan struct{} // closed once value is set
	value any
}

var _ raft.BatchingFSM = (*applyQueue)(nil)

func newApplyQueue(s *Store) *applyQueue {
	return &applyQueue{fsm: fsm{s}, batches: make(chan queuedBatch, applyQueueSize)}
}

// Apply implements [raft.FSM].
func (q *applyQueue) Apply(l *raft.Log) any { return q.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements [raft.BatchingFSM]. It returns before the entries are applied. If an
// operation is in progress on this node, its caller may be waiting for a result, so each response
// is then a *pendingResult.
func (q *applyQueue) ApplyBatch(logs []*raft.Log) []any {
	b, responses := queuedBatch{logs: logs}, make([]any, len(logs))
	// After a start, Raft delivers all entries since the last snapshot again, faster than they pass
	// through the queue. Waiting there, they would take as much memory as the whole log.
	if len(logs) > 0 && logs[len(logs)-1].Index <= q.s.applied.Load() {
		return responses
	}
	if q.s.gate.busy() {
		b.done, b.results = make(chan struct{}), make([]pendingResult, len(logs))
		for i := range b.results {
			b.results[i].done = b.done
			responses[i] = &b.results[i]
		}
	}
	q.enqueue(b)
	return responses
}

// Snapshot implements [raft.FSM]. It flushes the queue first, because Raft assumes that the
// snapshot includes every entry it has delivered.
func (q *applyQueue) Snapshot() (raft.FSMSnapshot, error) {
	q.flush()
	return q.fsm.Snapshot()
}

// Restore implements [raft.FSM].
func (q *applyQueue) Restore(r io.ReadCloser) error {
	q.flush()
	return q.fsm.Restore(r)
}

// flush waits until all queued batches are applied.
func (q *applyQueue) flush() {
	if q.pending.Load() == 0 {
		return
	}
	done := make(chan struct{})
	q.enqueue(queuedBatch{done: done})
	select {
	case <-done:
	case <-q.s.ctx.Done():
		q.s.fence.Park()
	}
}

// enqueue adds b to the queue, blocking while the queue is full. If the store is closed first, it
// exits the goroutine, so that no later batch is applied after a dropped one.
func (q *applyQueue) enqueue(b queuedBatch) {
	q.pending.Add(1)
	select {
	case q.batches <- b:
	case <-q.s.ctx.Done():
		q.s.fence.Park()
	}
}

// run applies queued batches until the store is closed. Batches that remain in the queue are still
// in the Raft log, and are applied after the next start.
func (q *applyQueue) run() {
	for {
		select {
		case <-q.s.ctx.Done():
			return
		case b := <-q.batches:
			for next := &b; next != nil; {
				next = q.applyMerged(next)
			}
		}
	}
}

// applyMerged applies b together with the batches queued after it. To avoid delaying a caller that
// is waiting for a result, it stops at a slow batch, such as a chunk of an import. It then returns
// the slow batch without applying it.
func (q *applyQueue) applyMerged(b *queuedBatch) (rest *queuedBatch) {
	merged := []queuedBatch{*b}
	logs := b.logs
	bytes := dataBytes(b.logs)
	awaited := b.results != nil
	// This goroutine is the only receiver, so the receive cannot block.
	for len(b.logs) > 0 && bytes < slowBatchBytes/2 && len(q.batches) > 0 {
		next := <-q.batches
		if b = &next; awaited && isSlowBatch(b.logs) {
			rest = b
			break
		}
		awaited = awaited || b.results != nil
		merged = append(merged, *b)
		logs = append(logs, b.logs...)
		bytes += dataBytes(b.logs)
	}
	var results []any
	if len(logs) > 0 {
		results = q.fsm.ApplyBatch(logs)
	}
	q.pending.Add(-int64(len(merged)))
	for _, b := range merged {
		for i := range b.results {
			b.results[i].value = results[i]
		}
		results = results[len(b.logs):]
		if b.done != nil {
			close(b.done)
		}
	}
	return rest
}

func dataBytes(logs []*raft.Log) (n int) {
	for _, l := range logs {
		n += len(l.Data)
	}
	return n
}

// awaitApplied waits until the entry that f committed has been applied on this node. It returns
// immediately if f did not add an entry to the apply queue.
func (s *Store) awaitApplied(f raft.Future) error {
	entry, ok := f.(raft.ApplyFuture)
	if !ok {
		return nil
	}
	pending, ok := entry.Response().(*pendingResult)
	if !ok {
		return nil
	}
	select {
	case <-pending.done:
		return nil
	case <-s.ctx.Done():
		return raft.ErrRaftShutdown
	}
}

// waiters tracks the goroutines that wait for an index to be applied.
type waiters struct {
	mu      sync.Mutex
	waiting map[chan struct{}]uint64
	// minIndex is a lower bound for the indexes in waiting. It lets signal return early.
	minIndex uint64
}

// add returns a channel that is closed when signal is called with index or a higher one.
func (w *waiters) add(index uint64) chan struct{} {
	c := make(chan struct{})
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting == nil {
		w.waiting, w.minIndex = map[chan struct{}]uint64{}, math.MaxUint64
	}
	w.waiting[c] = index
	w.minIndex = min(w.minIndex, index)
	return c
}

func (w *waiters) remove(c chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.waiting, c)
}

func (w *waiters) signal(applied uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.waiting) == 0 || w.minIndex > applied {
		return
	}
	w.minIndex = math.MaxUint64
	for c, index := range w.waiting {
		if index <= applied {
			close(c)
			delete(w.waiting, c)
		} else {
			w.minIndex = min(w.minIndex, index)
		}
	}
}

func (s *Store) setApplied(index uint64) {
	s.applied.Store(index)
	s.waiters.signal(index)
}

// AppliedIndex returns the Raft index of the last entry applied on this node. Raft's own no-op and
// barrier entries do not advance it.
func (s *Store) AppliedIndex() uint64 { return s.applied.Load() }

// WaitApplied waits until this node has applied index. The index must come from a write or from
// [Store.AppliedIndex], on any node. It returns an error if ctx is done first, or [ErrClosed] if
// the store is closed.
func (s *Store) WaitApplied(ctx context.Context, index uint64) error {
	if s.applied.Load() >= index {
		return nil
	}
	c := s.waiters.add(index)
	defer s.waiters.remove(c)
	// The index may have been applied before the waiter was added.
	if s.applied.Load() >= index {
		return nil
	}
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for index %d: %w", index, ctx.Err())
	case <-s.ctx.Done():
		return ErrClosed
	}
}
