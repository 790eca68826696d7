package attribution

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/internal/boltcheck"
	"turnout/internal/localdb"
)

// condition returns the open file, if any, and the tick before which origins have been lost. The tick
// is 0 if those clicks can no longer convert.
func (r *Recorder) condition() (f *file, lostBefore uint64) {
	oldest := r.opts.RetentionTime().Add(-r.opts.Window())
	r.mu.Lock()
	defer r.mu.Unlock()
	if click.TickTime(r.lostBefore).Before(oldest) {
		return r.file, 0
	}
	return r.file, r.lostBefore
}

// Verify reads the whole file, and always returns 0. [Recorder.Losses] reports the damage that it finds.
func (r *Recorder) Verify(ctx context.Context, _ uint64) (next uint64, err error) {
	select {
	case <-r.started:
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	f, _ := r.condition()
	if f == nil {
		return 0, errClosed
	}
	if err := f.db.Verify(ctx); !boltcheck.IsDamaged(err) {
		return 0, err
	}
	return 0, nil
}

// Losses describes the origins that are known to be missing or damaged.
func (r *Recorder) Losses() []string {
	switch f, lostBefore := r.condition(); {
	case f != nil && f.db.Damage() != nil:
		return []string{"a part of attribution.db"}
	case lostBefore > 0:
		return []string{"details for crediting the sales of clicks before " + click.TickTime(lostBefore).UTC().Format(time.RFC3339)}
	}
	return nil
}

// Supply writes the file for [Recorder.Repair] of another copy, if it lacks less than that copy does.
func (r *Recorder) Supply(ctx context.Context, want []byte, w io.Writer) error {
	var theirs uint64
	if err := errors.Join(json.Unmarshal(want, &theirs), r.Flush(ctx)); err != nil {
		return err
	}
	if _, ours := r.condition(); ours >= theirs {
		return clicklog.ErrNoCopy
	}
	return r.Snapshot(w)
}

// Repair rebuilds the file if it is damaged. If origins are still missing, it replaces the file with
// that of another copy. It must not be called after Run has returned.
func (r *Recorder) Repair(ctx context.Context, fetch clicklog.Fetch) error {
	err := r.open()
	_, lostBefore := r.condition()
	if err != nil || lostBefore == 0 {
		return err
	}
	var next clicklog.Offset
	inspect := func(tx *bbolt.Tx) (err error) {
		next, _, err = readState(tx)
		return err
	}
	accept := func(install func() error) error {
		if err := r.opts.Log.AwaitOffset(ctx, next); err != nil {
			return err
		}
		r.saveMu.Lock()
		defer r.saveMu.Unlock()
		if err := install(); err != nil {
			return err
		}
		return r.load()
	}
	return fetch(lostBefore, func(in io.Reader) error { return localdb.Receive(ctx, r.opts.Path, in, inspect, accept) })
}

// rebuild replaces the damaged file with one that has the readable origins from before the log's first
// click. The later ones are read from the log again. The damaged file is not kept, because erasures
// couldn't reach it. r.saveMu must be held.
func (r *Recorder) rebuild(cause error) error {
	from, first, err := r.opts.Log.ReplayStart()
	if err != nil {
		return err
	}
	var open *localdb.DB
	if r.file != nil {
		open = r.file.db
	}
	err = localdb.Rebuild(r.opts.Path, "", open, func(old localdb.Remains, fresh *localdb.DB) error {
		f, _, err := newFile(fresh)
		if err != nil || from == 1 {
			return err
		}
		return errors.Join(f.salvage(old.Root.Bucket(bucketBlocks), from, click.TickOf(first)), f.setLostBefore(click.TickOf(first)))
	})
	if err != nil {
		return err
	}
	r.opts.Logger.Error("click data for conversions is damaged; rebuilding it from the click log", "error", cause)
	return r.load()
}

// salvageBatch is the number of blocks that salvage writes in one transaction.
const salvageBatch = 500

// salvage copies the origins before the tick end from the blocks in old that can be decoded. It records
// next as the offset at which to resume reading the click log.
func (f *file) salvage(old localdb.Bucket, next clicklog.Offset, end uint64) error {
	var size int64
	batch := map[uint64][]byte{}
	write := func(tx *bbolt.Tx) error {
		defer clear(batch)
		blocks := tx.Bucket(bucketBlocks)
		blocks.FillPercent = 1
		for _, first := range slices.Sorted(maps.Keys(batch)) {
			if err := putBlock(blocks, first, batch[first], &size); err != nil {
				return err
			}
		}
		return writeState(tx, next, size)
	}
	err := old.Each(func(k, block []byte) error {
		if len(k) != 8 || binary.BigEndian.Uint64(k) >= end {
			return nil
		}
		first := binary.BigEndian.Uint64(k)
		origins, err := f.decodeBlock(first, block, nil)
		if err != nil {
			return nil
		}
		all := len(origins)
		maps.DeleteFunc(origins, func(tick uint64, _ []byte) bool { return tick >= end })
		if len(origins) < all {
			block = f.encoder.EncodeAll(appendPlainBlock(nil, first, origins), nil)
		}
		batch[first] = block
		if len(batch) < salvageBatch {
			return nil
		}
		return f.db.Update(write)
	}, nil)
	if err != nil && !boltcheck.IsDamaged(err) {
		return err
	}
	return f.db.Update(write)
}

// setLostBefore records that the origins of clicks before the given tick may be missing.
func (f *file) setLostBefore(tick uint64) error {
	if tick == f.lostBefore {
		return nil
	}
	err := f.db.Update(func(tx *bbolt.Tx) error {
		return localdb.Put(tx.Bucket(bucketMeta), keyLostBefore, binary.BigEndian.AppendUint64(nil, tick))
	})
	if err == nil {
		f.lostBefore = tick
	}
	return err
}
