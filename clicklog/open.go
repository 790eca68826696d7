package clicklog

import (
	"errors"
	"fmt"
	"io/fs"
	"time"
)

// Open opens the log in o.Dir, creating it if necessary, and recovers any records that a previous
// process left in the ring. It succeeds even if the disk is full. The caller must close the log.
//
// The log must not be open elsewhere. If another user of the log has locked the ring, Open returns
// an error wrapping [ErrInUse]. Without a ring, Open can't detect that the log is in use.
func Open(o Options) (*Log, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("open click log: %w", err)
	}
	l := &Log{
		opts:   o,
		logger: o.Logger,
		fs:     newSalvageFS(o.fs, o.Dir, o.Logger),
		now:    o.now,
		epoch:  o.now(),
		acked:  make(map[string]Offset),
		spare:  spare{requests: make(chan struct{}, 1)},
		closed: make(chan struct{}),
		stop:   make(chan struct{}),
	}
	l.framePool.New = func() any { b := make([]byte, 0, 512); return &b }
	l.timerPool.New = func() any { return time.NewTimer(time.Hour) }
	l.metrics = newMetrics(l)
	if err := l.recover(); err != nil {
		if l.ring != nil {
			err = errors.Join(err, l.ring.close())
		}
		if f := l.spare.take(); f != nil {
			err = errors.Join(err, f.Close())
		}
		return nil, fmt.Errorf("open click log %s: %w", o.Dir, err)
	}
	l.spare.request()
	l.writer = newWriter(l)
	l.start()
	return l, nil
}

// recover initializes l.segs, l.ring and l.state from the disk and from any existing ring, so that
// they agree on the next offset.
func (l *Log) recover() error {
	boot, err := bootID()
	if err != nil {
		return err
	}
	r := &recovery{l: l}
	if err := r.inspect(); err != nil {
		return err
	}
	l.sizeSegments()
	id := ringIdentity{log: l.id, boot: boot}
	if err := l.adopt(r, id); err != nil {
		return err
	}
	durable := uint64(0)
	if l.ring != nil {
		durable, _, _ = l.ring.durable()
	}
	if err := r.scanSegments(durable); err != nil {
		return err
	}
	if l.ring == nil {
		l.makeRing(r, id)
	}
	if !l.ring.volatile {
		l.ring.setHome(homeOf(l.opts.Dir))
		l.removeOrphans(boot)
	}
	return l.startRun(r, boot)
}

// adopt takes over the previous run's ring, if there is a usable one.
func (l *Log) adopt(r *recovery, id ringIdentity) error {
	if l.opts.Mirror {
		return nil // a ring with this log's ID belongs to the original
	}
	for _, path := range l.ringPaths(r) {
		if err := l.adoptAt(path, r, id); err != nil || l.ring != nil {
			return err
		}
	}
	return nil
}

// adoptAt takes over the ring at path if it exists and belongs to this log. It returns an error
// only if the log must not be opened.
func (l *Log) adoptAt(path string, r *recovery, id ringIdentity) error {
	mem, release, err := openRingFile(path)
	if errors.Is(err, ErrInUse) {
		if other, e := readRingInfo(path); e == nil && other.log != l.id && !r.newID {
			return nil // the ring is locked for a different log
		}
		return err
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) && ringSupported {
			l.logger.Warn("can't open the click log's ring", "ring", path, "error", err)
		}
		return nil
	}
	if r.newID && len(mem) >= ringHeader {
		id.log = [16]byte(mem[ringLogAt:])
	}
	ring, lost, err := adoptRing(mem, id)
	if err == nil {
		err = r.validateRing(ring)
	}
	if err != nil {
		if err := errors.Join(err, release()); errors.Is(err, ErrVersion) {
			return err
		}
		l.logger.Warn("can't recover the click log's ring", "ring", path, "error", err)
		return nil
	}
	ring.path, ring.close = path, release
	l.ring = ring
	r.setID(id.log)
	_, _, end := ring.durable()
	l.logger.Info("recovered the click log's ring", "ring", path, "unsynced_bytes", ring.head.Load()-end)
	if lost > 0 {
		l.logger.Error("the end of the click log's ring is damaged", "ring", path, "bytes", lost)
		r.state.Uncertain += lost / minClickFrame
	}
	return nil
}

// validateRing returns an error if ring is older than the data on disk, for example because an
// earlier run left it in another location. If there is no log ID on disk, the ring is valid only if
// its log has never written to disk.
func (r *recovery) validateRing(ring *ring) error {
	durable, _, _ := ring.durable()
	if r.newID && (durable > 0 || ring.stateSaved.Load() != 0) {
		return fmt.Errorf("%w: it belongs to a log whose files are not here", errBadRing)
	}
	if n := len(r.files); n > 0 && r.files[n-1].base > durable+1 {
		return fmt.Errorf("%w: it ends before segment %s begins", errBadRing, r.files[n-1].name())
	}
	if run := ring.run.Load(); r.hasState && run != r.state.Run && run != r.state.Run+1 {
		return fmt.Errorf("%w: it is from run %d, but the last run was %d", errBadRing, run, r.state.Run)
	}
	return nil
}

// makeRing creates a new ring, whose offsets continue after the last record on disk. If it can't
// create the ring in shared memory, it logs a warning and falls back to process memory.
func (l *Log) makeRing(r *recovery, id ringIdentity) {
	if r.state.Durable > r.offset {
		r.offset, r.clicks = r.state.Durable, max(r.clicks, r.state.Clicks)
	}
	format := func(mem []byte) *ring {
		return formatRing(mem, id, r.state.Run+1, r.offset+1, r.clicks, r.state.Unlogged)
	}
	if l.opts.Mirror {
		l.ring = format(make([]byte, l.opts.RingBytes))
		l.ring.volatile = true
		return
	}
	lostRing := r.state.Ring != "" || r.state.Boot != id.boot || r.state.opened
	if unclean := len(r.files) > 0 || r.hasState; unclean && !r.state.Clean && lostRing {
		high := uint64(max(r.state.RingBytes, minRingBytes)) / minClickFrame
		if !r.hasState || r.state.opened { // assume that the lost ring had at most the configured size
			high = max(high, uint64(l.opts.RingBytes)/minClickFrame)
		}
		r.state.Uncertain += high
		l.logger.Warn("the click log was not closed and its ring is gone; clicks may be missing",
			"at_most", high, "after", r.offset)
	}
	ring, err := l.makeRingFile(format, id.boot)
	if err != nil {
		l.ringProblem = err.Error()
		l.logger.Warn("the click log has no ring; every redirect waits for a disk write, even if the disk hangs",
			"ring_dir", l.opts.RingDir, "error", err)
		ring = format(make([]byte, l.opts.RingBytes))
		ring.volatile = true
	}
	l.ring = ring
}

// makeRingFile creates a ring in Options.RingDir. If there isn't enough space, as in a container
// with a 64 MiB /dev/shm, it halves the size, down to an eighth of the configured size.
func (l *Log) makeRingFile(format func([]byte) *ring, boot string) (*ring, error) {
	if l.opts.ringDirDefaulted && l.opts.pid == 1 {
		return nil, fmt.Errorf("this is process 1 of a container, so %s is lost when it exits: use a directory on a tmpfs that outlives it", l.opts.RingDir)
	}
	if !l.opts.skipTmpfsCheck {
		if err := checkTmpfs(l.opts.RingDir); err != nil {
			return nil, err
		}
	}
	path := l.claimRingPath(boot)
	var failure error
	for bytes := l.opts.RingBytes; bytes >= max(minRingBytes, l.opts.RingBytes/8); bytes = bytes / 2 / pageSize * pageSize {
		mem, release, publish, err := createRingFile(path, bytes)
		if err != nil {
			failure = errors.Join(failure, err)
			continue
		}
		ring := format(mem)
		if err := publish(); err != nil {
			return nil, errors.Join(err, release())
		}
		ring.path, ring.close = path, release
		if bytes < l.opts.RingBytes {
			l.logger.Warn("the click log's ring is smaller than requested", "bytes", bytes, "asked", l.opts.RingBytes, "error", failure)
		}
		return ring, nil
	}
	return nil, failure
}

// startRun records that the log is open. It increments the run number in the ring before saving the
// state, so the ring can be one run ahead of the state but never behind.
func (l *Log) startRun(r *recovery, boot string) error {
	durable, clicks, _ := l.ring.durable()
	r.expectOffset(r.newestName(), 0, durable+1)
	l.durable.Store(durable)
	l.durableTotals.Store(&totals{durable, clicks})
	l.state = r.state
	l.state.Run++
	l.run = l.state.Run
	l.ring.run.Store(l.run)
	l.state.Clean = false
	l.state.Boot = boot
	l.state.Ring = l.ring.path
	l.state.RingBytes = int64(len(l.ring.data))
	l.state.Durable, l.state.Clicks = durable, clicks
	l.state.Unlogged = l.ring.unlogged.Load()
	if l.state.Dropped == nil {
		l.state.Dropped = make(map[string]uint64)
	}
	for _, f := range r.damage {
		l.reportDamage(f)
	}
	if err := saveState(l.fs, l.opts.Dir, &l.state); err != nil {
		l.logger.Error("can't save the click log's state; retrying", "error", err)
		l.stateChanges++
		if err := markOpened(l.fs, l.opts.Dir); err != nil {
			l.logger.Error("can't mark the click log as open; until its state is saved, a power cut may lose any number of clicks", "error", err)
		}
	} else {
		l.ring.markStateSaved()
	}
	if err := l.adoptSpare(); err != nil {
		l.logger.Warn("can't reuse the click log's spare segment", "error", err)
	}
	return l.finishDeletion()
}
