package node

import (
	"context"
	"io"
	"slices"
	"time"

	"turnout/admin/clicks"
	"turnout/clicklog"
)

// A clickReader implements [clicks.Log] on the click log.
type clickReader struct {
	log interface {
		Sync(ctx context.Context) error
		Durable() clicklog.Offset
		NewReader(from clicklog.Offset) *clicklog.Reader
	}
	// newFilter returns a function that reports whether the caller may see a record. If it is nil,
	// all records are returned.
	newFilter func() func(payload []byte) bool
}

const (
	// maxBatchBytes limits the size of a batch, and therefore the memory that one reader uses.
	maxBatchBytes = 256 << 10

	// clickSyncTimeout limits how long Read waits for the log to be synced. A sync can take hours
	// on a full or hung disk.
	clickSyncTimeout = time.Second
)

// Only returns a reader that is restricted to the records that pass a filter.
func (c clickReader) Only(newFilter func() func(payload []byte) bool) clicks.Log {
	return clickReader{c.log, newFilter}
}

// Last returns the offset of the last synced record.
func (c clickReader) Last() uint64 { return uint64(c.log.Durable()) }

// Read writes up to limit records that follow the given offset to w, as JSON lines. It syncs the
// log first, so that the result includes the most recent clicks. If the sync fails or times out,
// Read writes the records that are already synced.
func (c clickReader) Read(ctx context.Context, after uint64, limit int, w io.Writer) error {
	syncCtx, cancel := context.WithTimeout(ctx, clickSyncTimeout)
	err := c.log.Sync(syncCtx)
	cancel()
	if err != nil && ctx.Err() != nil {
		return err
	}
	last := c.log.Durable()
	r := c.log.NewReader(clicklog.Offset(after + 1))
	defer r.Close()
	for next := clicklog.Offset(after + 1); limit > 0 && next <= last && ctx.Err() == nil; {
		batchSize := min(limit, 1000)
		if c.newFilter != nil {
			batchSize = 1000 // the filter may drop most records
		}
		b, err := r.TryNext(batchSize, maxBatchBytes)
		if err != nil {
			return err
		}
		if len(b.Records) == 0 { // the remaining records are damaged
			return nil
		}
		next = b.Next
		c.filter(&b)
		b.Records = b.Records[:min(limit, len(b.Records))]
		limit -= len(b.Records)
		if err := writeBatch(w, b); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// Tail writes the records that follow the given offset to w, and then each new record once it is
// synced. It returns when ctx is done or an error occurs.
func (c clickReader) Tail(ctx context.Context, after uint64, w io.Writer) error {
	r := c.log.NewReader(clicklog.Offset(after + 1))
	defer r.Close()
	for {
		b, err := r.Next(ctx, 0, maxBatchBytes)
		if err != nil {
			return err
		}
		c.filter(&b)
		if err := writeBatch(w, b); err != nil {
			return err
		}
	}
}

// filter removes the records that the caller may not see from b.
func (c clickReader) filter(b *clicklog.Batch) {
	if c.newFilter == nil {
		return
	}
	visible := c.newFilter()
	b.Records = slices.DeleteFunc(b.Records, func(r clicklog.Record) bool { return !visible(r.Payload) })
}

// writeBatch writes the records of b to w as JSON lines, in a single write.
func writeBatch(w io.Writer, b clicklog.Batch) error {
	if len(b.Records) == 0 {
		return nil
	}
	var lines []byte
	for _, r := range b.Records {
		lines = r.AppendJSON(lines, b.Node)
	}
	_, err := w.Write(lines)
	return err
}
