package publicsite

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"turnout/api"
)

const (
	// maxPerCaller limits the queries of one caller that are waiting, running or being sent.
	maxPerCaller = 32
	// maxUnsent is the total size in bytes of unsent results above which no further query runs.
	maxUnsent = 64 << 20
	// maxUnsentToStrangers limits the unsent responses to requests without a credential, in bytes. It is separate,
	// so that strangers can't keep queries from running.
	maxUnsentToStrangers = 16 << 20
	// smallResponse is the size up to which a response to a stranger is always sent, so that the pages and their
	// compressed files still load. It is about what a connection's buffers take anyway.
	smallResponse = 16 << 10
)

// A scheduler shares the slots for queries fairly. Each caller has its own queue, and only the first
// query of that queue competes for a slot. It stays first until its result has been sent, so a caller
// that doesn't read delays only itself, and keeps only one result in memory.
type scheduler struct {
	slots  chan struct{} // semaphore for the running queries
	unsent atomic.Int64  // bytes of the results that are being sent

	unsentToStrangers atomic.Int64

	mu     sync.Mutex
	queues map[string]*queue // by caller
}

type queue struct {
	first  chan struct{} // semaphore with one place
	length int           // guarded by scheduler.mu
}

func newScheduler(slots int) *scheduler {
	return &scheduler{slots: make(chan struct{}, slots), queues: map[string]*queue{}}
}

// A turn is the place of one request in a scheduler. It implements api.Turn.
type turn struct {
	scheduler        *scheduler
	caller           string
	queue            *queue // nil unless Enqueue has accepted the request
	isFirst, hasSlot bool
	unsent           int64
	unsentToStranger int64
}

// Enqueue waits until the caller's earlier queries have been sent.
func (t *turn) Enqueue(ctx context.Context, caller string) error {
	if t.caller, t.queue = caller, t.scheduler.join(caller); t.queue == nil {
		return api.NewProblem(api.KindTooManyRequests, "%d of your requests are in progress already; try again in a moment", maxPerCaller).Retry(time.Second)
	}
	if t.isFirst = acquire(ctx, t.queue.first); !t.isFirst {
		return errBusy()
	}
	return nil
}

// Begin waits for a free slot.
func (t *turn) Begin(ctx context.Context) error {
	if t.hasSlot = acquire(ctx, t.scheduler.slots); !t.hasSlot || t.scheduler.unsent.Load() > maxUnsent {
		return errBusy()
	}
	return nil
}

// finish frees the slot, and counts a result of the given size as unsent.
func (t *turn) finish(size int) {
	if t.hasSlot {
		t.hasSlot, t.unsent = false, int64(size)
		t.scheduler.unsent.Add(t.unsent)
		<-t.scheduler.slots
	}
}

// admitResponse reports whether a response of the given size may be kept until it has been sent. It counts a large
// response to a stranger as unsent.
func (t *turn) admitResponse(size int) bool {
	if t.caller != "" || size <= smallResponse {
		return true
	}
	if t.scheduler.unsentToStrangers.Add(int64(size)) > maxUnsentToStrangers {
		t.scheduler.unsentToStrangers.Add(-int64(size))
		return false
	}
	t.unsentToStranger = int64(size)
	return true
}

// end releases everything that t holds. It must be called once.
func (t *turn) end() {
	t.finish(0)
	t.scheduler.unsent.Add(-t.unsent)
	t.scheduler.unsentToStrangers.Add(-t.unsentToStranger)
	if t.isFirst {
		<-t.queue.first
	}
	if t.queue != nil {
		t.scheduler.leave(t.caller)
	}
}

// join adds a query to the caller's queue and returns that queue, or nil if it is full.
func (s *scheduler) join(caller string) *queue {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.queues[caller]
	if q == nil {
		q = &queue{first: make(chan struct{}, 1)}
		s.queues[caller] = q
	}
	if q.length == maxPerCaller {
		return nil
	}
	q.length++
	return q
}

func (s *scheduler) leave(caller string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queues[caller].length--
	if s.queues[caller].length == 0 {
		delete(s.queues, caller)
	}
}

// acquire takes a place in a semaphore, and reports whether it did so before ctx was done.
func acquire(ctx context.Context, semaphore chan<- struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

const busy = "the page is busy; try again in a moment"

func errBusy() error { return api.NewProblem(api.KindTooManyRequests, busy).Retry(time.Second) }
