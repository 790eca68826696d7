package importer

import (
	"context"
	"slices"
	"time"

	"turnout/admin/linkfile"
	"turnout/internal/background"
	"turnout/raftstore/link"
)

const (
	// MaxBatchLinks is the maximum number of links in a batch. Large batches are cheaper per link,
	// because more links share a database page even if the file is unsorted.
	MaxBatchLinks = 1 << 16
	// largeBatchLinks is the length at which a batch is given its full capacity. Growing it step by
	// step would allocate five times as much.
	largeBatchLinks = 1 << 12
	// maxBatchBytes limits the estimated memory size of a batch. [New] uses a lower limit if memory
	// is short.
	maxBatchBytes = 32 << 20

	// linkOverhead is the approximate size of a link in memory, excluding its long strings.
	linkOverhead = 400

	// diskAmplification is the number of bytes of disk space reserved for each byte of a batch. It
	// covers both the Raft log and links.db.
	diskAmplification = 2

	// batchTimeout limits the time for writing one batch.
	batchTimeout = time.Minute
)

// A batch is a group of valid links that are written together.
type batch struct {
	links []*link.Link
	// items holds the file position and metadata of each link. Their Link fields are nil.
	items []linkfile.Item
	bytes int // estimated memory size of the links
}

// reset clears b and returns an empty batch that reuses its slices.
func (b *batch) reset() batch {
	clear(b.links)
	clear(b.items)
	return batch{links: b.links[:0], items: b.items[:0]}
}

// A batchWriter writes a batch in a background goroutine while the importer continues to read. It
// must not modify the importer's result. Instead it returns a function, which the reading goroutine
// calls later to record the outcome.
type batchWriter func(context.Context, *batch) (note func() error)

// addToBatch appends a link to the current batch and flushes the batch if it is full.
func (in *Importer) addToBatch(it linkfile.Item) error {
	b := &in.batch
	if len(b.items) == largeBatchLinks {
		b.items = slices.Grow(b.items, min(MaxBatchLinks, in.batchLimit/linkOverhead+1)-len(b.items))
	}
	b.links = append(b.links, it.Link)
	b.items = append(b.items, linkfile.Item{File: it.File, Line: it.Line, Slug: it.Link.Slug, Displaces: it.Displaces, Merged: it.Merged, KeepStored: it.KeepStored, Row: it.Row})
	b.bytes += estimateSize(it.Link)
	if len(b.links) < MaxBatchLinks && b.bytes < in.batchLimit {
		return nil
	}
	return in.flush()
}

// estimateSize returns the approximate memory size of l in bytes.
func estimateSize(l *link.Link) int {
	n := linkOverhead + len(l.Slug) + len(l.Target) + len(l.Note)
	if l.ExpiredTarget != nil {
		n += len(*l.ExpiredTarget)
	}
	for _, tag := range l.Tags {
		n += len(tag)
	}
	return n
}

// flush waits for the previous batch and then starts writing the current batch in the background.
func (in *Importer) flush() error {
	if err := in.awaitBatch(); err != nil {
		return err
	}
	if err := in.cfg.CheckDisk(diskAmplification * uint64(in.batch.bytes)); err != nil {
		return err
	}
	if in.beforeBatch != nil {
		if err := in.beforeBatch(); err != nil {
			return err
		}
	}
	if len(in.batch.links) == 0 {
		return nil
	}
	var finish func() error
	b := in.batch
	in.batch, in.spare = in.spare, batch{}
	wait := background.Start(func() {
		ctx, cancel := context.WithTimeout(in.ctx, batchTimeout)
		defer cancel()
		finish = in.writeBatch(ctx, &b)
	})
	in.finishBatch = func() error {
		wait()
		err := finish()
		in.spare = b.reset()
		return err
	}
	return nil
}

// awaitBatch waits for the batch that is being written, if any, and records its outcome.
func (in *Importer) awaitBatch() error {
	finish := in.finishBatch
	if finish == nil {
		return nil
	}
	in.finishBatch = nil
	return finish()
}
