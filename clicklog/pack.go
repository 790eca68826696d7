package clicklog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"turnout/internal/background"
)

// A packer compresses sealed segments, oldest first, and replaces each plain file with the packed
// one. It runs in its own goroutine and sleeps four times as long as it works. It therefore uses at
// most a fifth of one CPU, and less on a busy machine, where the same work takes longer.
//
// Lowering the thread's priority instead would delay redirects. To stop the world, the garbage
// collector waits for every thread, including a thread that is starved of CPU time.
type packer struct {
	l          *Log
	restFactor time.Duration // ratio of sleep time to work time
	worked     time.Duration // work time since the last sleep
	outage     outageLogger
	rate       rateMeter
	// edit, if not nil, is called for each record. It may modify the payload in place, and reports
	// whether it did.
	edit func(offset uint64, payload []byte) bool

	// These buffers are reused for each block.
	frames, compact, out []byte
	block                block
	clicks               uint64 // number of clicks up to the last record added to a block
}

const (
	packRestFactor = 4 // ratio of sleep time to work time
	maxRest        = time.Second

	// packWorkPeriod is how long the packer works between sleeps. A block takes about a
	// millisecond, and sleeping after each one would use 20% more CPU for the wakeups.
	packWorkPeriod = 20 * time.Millisecond

	// packSyncBytes is the amount of data that the packer writes between syncs. Syncing in small
	// steps keeps the writer's syncs from waiting for a whole packed segment.
	packSyncBytes = 2 << 20
)

var (
	errStopped    = errors.New("click log is closing")
	errUnpackable = errors.New("segment is left as it is")
)

func newPacker(l *Log) *packer {
	return &packer{l: l, restFactor: packRestFactor}
}

// run packs segments periodically until the log is closed.
func (p *packer) run() {
	background.UseShortSlices()
	t := time.NewTicker(p.l.opts.maintenanceInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			p.packAll()
		case <-p.l.stop:
			return
		}
	}
}

// packAll compresses all uncompressed segments except the newest. It stops early if the node is
// busy, the log is closing, or an I/O error occurs.
func (p *packer) packAll() {
	segs := *p.l.segs.Load()
	p.rate.update(p.l.Durable(), time.Now())
	for _, s := range segs[:max(0, len(segs)-1)] {
		if s.packed.Load() || s.unpackable.Load() || s.last.Load() < s.base || p.l.lowDisk() {
			continue
		}
		switch err := p.fetch(s); {
		case err == nil:
			continue
		case !errors.Is(err, ErrNoSegment):
			return
		}
		if p.rate.update(p.l.Durable(), time.Now()) > busyRate && p.l.canDeferPacking() {
			return
		}
		switch err := p.pack(s); {
		case err == nil:
			p.outage.report(p.l.logger, nil, "", "compressing segments of the click log works again")
		case errors.Is(err, errStopped):
			return
		case errors.Is(err, errUnpackable):
			s.unpackable.Store(true)
			_, verifyErr := p.l.Verify(context.Background(), s.base) // Don't wait for a reader to find the damage.
			err = errors.Join(err, verifyErr)
			p.l.logger.Info("segment of the click log is not compressed", "segment", s.name(), "error", err)
		default:
			p.outage.report(p.l.logger, fmt.Errorf("%s: %w", s.name(), err), "segments of the click log cannot be compressed; retrying", "")
			return
		}
	}
}

// pack replaces the file of s with its packed form. It returns an error wrapping errUnpackable if s
// is damaged.
func (p *packer) pack(s *segment) error {
	p.l.packMu.Lock()
	defer p.l.packMu.Unlock()
	src, err := p.l.openSegment(s.path)
	if errors.Is(err, fs.ErrNotExist) && p.l.reportMissingSegment(s) {
		return fmt.Errorf("%w: %w", errUnpackable, err)
	}
	if err != nil {
		return err
	}
	defer src.Close()
	if !src.headerOK {
		return fmt.Errorf("%w: its header is damaged", errUnpackable)
	}
	size := int64(0)
	f, err := stageFile(p.l.fs, "packed", s.path, func(f file) error {
		size, err = p.writePacked(f, src, s)
		return err
	})
	if err != nil {
		return err
	}
	_ = f.Close() // already synced
	if err := p.l.commitPacked(s); err != nil {
		return err
	}
	s.packed.Store(true)
	p.l.metrics.packed.Add(float64(max(0, s.bytes.Swap(size)-size)))
	return nil
}

// commitPacked replaces the file of s with the temporary file that holds its compressed form. If
// retention has removed s in the meantime, commitPacked discards the temporary file, so that a
// deleted segment doesn't reappear.
func (l *Log) commitPacked(s *segment) error {
	l.fileMu.Lock()
	defer l.fileMu.Unlock()
	if !slices.Contains(*l.segs.Load(), s) {
		return l.fs.remove("remove:temp", s.path+tempSuffix)
	}
	return commitFile(l.fs, "packed", s.path)
}

// writePacked writes the packed form of s to f and returns its size.
func (p *packer) writePacked(f file, src *segmentFile, s *segment) (int64, error) {
	h, seed := src.head, p.l.seed
	h.hasBlocks = true
	if err := f.writeAt("write:packed", h.encode(), 0); err != nil {
		return 0, err
	}
	var index []indexEntry
	at, synced := int64(headerBytes), int64(0)
	validEnd := s.validEnd.Load()
	in := newScanner(src, headerBytes, validEnd, s.base)
	for p.clicks = h.clicks; in.pos < validEnd; {
		began := time.Now()
		if err := p.fillBlock(in, s.last.Load()); err != nil {
			return 0, err
		}
		if err := p.l.codec.compress(&p.block, p.compact, p.frames, seed); err != nil {
			return 0, fmt.Errorf("%w: %w", errUnpackable, err)
		}
		index = append(index, indexEntry{at, p.block.plainPos})
		p.out = appendBlock(p.out[:0], &p.block, seed)
		if err := f.writeAt("write:packed", p.out, at); err != nil {
			return 0, err
		}
		at += int64(len(p.out))
		if at-synced >= packSyncBytes {
			if err := f.sync("sync:packed"); err != nil {
				return 0, err
			}
			synced = at
		}
		if !p.rest(time.Since(began)) {
			return 0, errStopped
		}
	}
	foot := footer{first: s.base, last: s.last.Load(), clicks: p.clicks, at: validEnd, sealedAt: time.Unix(0, s.ended.Load())}
	tail := appendIndex(nil, index, foot.encode(seed), at, seed)
	return at + int64(len(tail)), f.writeAt("write:packed", tail, at)
}

// fillBlock reads the frames for the next block from in. last is the offset at which the segment
// should end. If it finds damage, fillBlock returns an error wrapping errUnpackable, so that the
// segment is left unchanged for inspection.
func (p *packer) fillBlock(in *scanner, last uint64) error {
	p.frames, p.compact = p.frames[:0], p.compact[:0]
	p.block = block{plainPos: in.pos, first: in.next, clicks: p.clicks, compressed: p.block.compressed}
	for len(p.frames) < targetBlockSize && in.pos < in.limit {
		want, end := in.next, in.end
		f, err := in.frame()
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if err != nil || f.offset != want || in.start != end {
			return fmt.Errorf("%w: it is damaged at byte %d", errUnpackable, end)
		}
		raw := in.lastFrameBytes()
		if p.edit != nil && p.edit(f.offset, f.payload) {
			setFrameChecksum(raw, p.l.seed)
		}
		kind := binary.LittleEndian.Uint32(raw[kindAt:])
		if kind > kindOther {
			return fmt.Errorf("%w: record %d has the unknown kind %d", errUnpackable, f.offset, kind)
		}
		p.frames = append(p.frames, raw...)
		p.compact = appendCompact(p.compact, f.payload, kind)
		p.clicks = f.clicks
		p.block.count++
	}
	if in.pos >= in.limit && in.next != last+1 {
		return fmt.Errorf("%w: it ends with record %d instead of %d", errUnpackable, in.next-1, last)
	}
	return nil
}

// rest is called after each block with the time that the block took. Once packWorkPeriod of work
// has accumulated, it sleeps in proportion to that time. It returns false if the log is closing.
func (p *packer) rest(worked time.Duration) bool {
	if p.worked += worked; p.worked < packWorkPeriod {
		background.Yield()
		select {
		case <-p.l.stop:
			return false
		default:
			return true
		}
	}
	t := time.NewTimer(min(maxRest, p.restFactor*p.worked))
	defer t.Stop()
	p.worked = 0
	select {
	case <-t.C:
		return true
	case <-p.l.stop:
		return false
	}
}

// Under heavy traffic, packing would use about a tenth of the CPU, so it is deferred until traffic
// drops or the log is about to need the space.

const (
	// busyRate is the number of records per second above which packing is deferred.
	busyRate = 5000

	// plainFraction limits how long packing is deferred. Uncompressed segments may use at most
	// 1/plainFraction of Retention.MaxBytes.
	plainFraction = 16

	// maxPlainBytes is the total size of uncompressed segments at which packing is no longer
	// deferred. It applies only if Retention.MaxBytes is zero.
	maxPlainBytes = 4 << 30

	// plainHeadroomSegments is the free disk space, in segments, that is required to defer packing.
	plainHeadroomSegments = 4
)

// A rateMeter measures the number of records written per second.
type rateMeter struct {
	at     time.Time // time of the last measurement
	newest Offset
	rate   float64
}

const rateInterval = time.Second

// update takes a new measurement if rateInterval has elapsed, and returns the latest rate in
// records per second.
func (f *rateMeter) update(newest Offset, now time.Time) float64 {
	if elapsed := now.Sub(f.at); elapsed >= rateInterval {
		f.rate = float64(newest-f.newest) / elapsed.Seconds()
		f.at, f.newest = now, newest
	}
	return f.rate
}

// canDeferPacking reports whether there is enough disk space to leave segments uncompressed for
// now. Other programs may fill the disk too, so it requires extra free space equal to the size of
// the uncompressed segments. Waiting too long loses data: once disk space is low, packing stops and
// the oldest segments are deleted.
func (l *Log) canDeferPacking() bool {
	l.mu.Lock()
	limit := l.retention.MaxBytes
	l.mu.Unlock()
	var all, plain int64
	for _, s := range *l.segs.Load() {
		size := s.bytes.Load()
		all += size
		if !s.packed.Load() {
			plain += size
		}
	}
	if l.disk.total.Load() > 0 && l.disk.free.Load() < l.reserve()+plain+plainHeadroomSegments*l.segmentBytes {
		return false
	}
	return limit == 0 && plain < maxPlainBytes || all < limit/2 && plain < limit/plainFraction
}
