package conversions

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"turnout/raftstore/module"
)

const (
	maxQueued = 8192 // capacity of the queue
	// maxCommandSize limits the size of a command in bytes. Larger entries would delay Raft
	// heartbeats.
	maxCommandSize = 192 << 10

	// After a batch of at least busyBatch conversions, the queue waits for its senders to return, for
	// at most as long as the batch took, and at most maxPause. They can then join the next batch instead
	// of the one after it. That matters because about half the cost of a command does not depend on its
	// size.
	busyBatch = 8
	maxPause  = 25 * time.Millisecond
)

// A queue batches conversions into Convert commands. The next batch accumulates while a command is
// in flight, so batches grow with the load.
type queue struct {
	mu       sync.Mutex
	requests []*request
	running  bool // a goroutine is running drain

	// gathered, if not nil, is closed when awaited more requests have arrived.
	gathered chan struct{}
	awaited  int
}

type request struct {
	Conversion
	ctx  context.Context
	done chan struct{}

	result Result // set before done is closed
	err    error
}

// submit queues c and waits for its result, for at most [module.WriteTimeout].
func (q *queue) submit(ctx context.Context, store *Conversions, c Conversion) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, module.WriteTimeout)
	defer cancel()
	w := &request{Conversion: c, ctx: ctx, done: make(chan struct{})}
	if err := q.enqueue(store, w); err != nil {
		return Result{}, err
	}
	select {
	case <-w.done:
		return w.result, w.err
	case <-ctx.Done():
		return Result{}, fmt.Errorf("%w: %w", module.ErrOutcomeUnknown, ctx.Err())
	}
}

func (q *queue) enqueue(store *Conversions, w *request) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.requests) >= maxQueued {
		return ErrBusy
	}
	if !q.running {
		if !store.log.Go(func(ctx context.Context) { q.drain(ctx, store) }) {
			return module.ErrClosed
		}
		q.running = true
	}
	q.requests = append(q.requests, w)
	q.awaited--
	if q.gathered != nil && (q.awaited <= 0 || len(q.requests) >= maxReports) {
		close(q.gathered)
		q.gathered = nil
	}
	return nil
}

// expect returns a channel that is closed once n more requests have arrived, or a whole batch is queued.
func (q *queue) expect(n int) <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	gathered := make(chan struct{})
	q.gathered, q.awaited = gathered, n
	if len(q.requests) >= maxReports {
		close(gathered)
		q.gathered = nil
	}
	return gathered
}

// drain submits batches until the queue is empty.
func (q *queue) drain(ctx context.Context, store *Conversions) {
	for {
		batch := q.nextBatch()
		if len(batch) == 0 {
			return
		}
		start := time.Now()
		c := Convert{By: store.log.NodeID(), Items: make([]Conversion, 0, len(batch))}
		for _, w := range batch {
			c.Items = append(c.Items, w.Conversion)
		}
		var command module.MemberCommand = c
		if store.demandLedger(ctx) != LedgerOff {
			store.attributeBatch(ctx, c.Items)
			command = Book{c}
		}
		reply, _, err := store.log.Submit(ctx, command)
		gathered := q.expect(len(batch))
		completeAll(batch, reply, err)
		if len(batch) >= busyBatch && len(batch) < maxReports {
			select {
			case <-gathered:
			case <-time.After(min(time.Since(start), maxPause)):
			}
		}
	}
}

// nextBatch dequeues the requests for the next command, skipping canceled requests. If none remain,
// it clears q.running, so that the next call to enqueue starts a new goroutine.
func (q *queue) nextBatch() (batch []*request) {
	q.mu.Lock()
	defer q.mu.Unlock()
	size := 0
	var scratch []byte
	batch = make([]*request, 0, min(len(q.requests), maxReports))
	for len(q.requests) > 0 && len(batch) < maxReports {
		w := q.requests[0]
		if w.ctx.Err() == nil {
			scratch = w.Details.append(appendConversion(scratch[:0], &w.Conversion))
			if size += len(scratch); size > maxCommandSize && len(batch) > 0 {
				break
			}
			batch = append(batch, w)
		}
		q.requests[0] = nil
		q.requests = q.requests[1:]
	}
	if len(batch) == 0 {
		q.requests, q.running = nil, false
	}
	return batch
}

// completeAll delivers the result or error to each request in batch.
func completeAll(batch []*request, reply []byte, err error) {
	var results []Result
	if err == nil {
		results, err = decodeResults(reply, len(batch))
	}
	for i, w := range batch {
		w.err = err
		if err == nil {
			w.result = results[i]
		}
		close(w.done)
	}
}

// decodeResults decodes the reply to a Convert command with n conversions.
func decodeResults(b []byte, n int) ([]Result, error) {
	d := newDecoder(b)
	results := make([]Result, n)
	for i := range results {
		if o := d.Take(1, "outcome"); o != nil {
			results[i].Outcome = Outcome(o[0])
		}
		if o := results[i].Outcome; o < Booked || o > Conflict {
			d.Fail("outcome")
		}
		results[i].Seq = d.Uvarint("version")
	}
	if err := d.Done(); err != nil {
		return nil, fmt.Errorf("read what became of conversions: %w", err)
	}
	return results, nil
}

// appendResult appends c to dst, which holds the reply to a Convert command.
func appendResult(dst []byte, c Result) []byte {
	return binary.AppendUvarint(append(dst, byte(c.Outcome)), c.Seq)
}
