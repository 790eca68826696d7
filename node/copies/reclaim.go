package copies

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/ship"
	"turnout/internal/durable"
	"turnout/internal/retry"
	"turnout/node/datadir"
	"turnout/raftstore/state/datasets"
)

// A replacement is a snapshot of the copy of this node's dataset, which is about to replace it.
type replacement struct {
	dir      string
	progress progress // of the copy
	log      *clicklog.Log
	merge    *clicklog.Merge
}

// maxReclaimDelay limits the delay between two attempts to prepare a replacement.
const maxReclaimDelay = 5 * time.Minute

// runReclaims waits until this node turns out to have forgotten clicks. It then prepares a
// replacement for its dataset, and restarts the node.
func (m *Manager) runReclaims() {
	for failures := 0; retry.Sleep(m.ctx, retry.Backoff(registryInterval, maxReclaimDelay, failures)); {
		// During an erasure, the copy may still have what this node has already erased.
		if d, _ := m.o.Registry.Dataset(m.ownID()); !m.hasForgotten() || m.checkErasures(d.Holder) != nil {
			failures = 0
			continue
		}
		select {
		case m.seeding <- struct{}{}:
		case <-m.ctx.Done():
			return
		}
		r := &replacement{dir: m.path(m.ownID()) + tempSuffix}
		err := m.prepare(r)
		if err == nil {
			// The semaphore stays held, so that no erasure can finish without the replacement.
			m.replacement.Store(r)
			m.o.Logger.Warn("restarting this node with the clicks from its copy")
			m.o.Restart()
			return
		}
		if r.log != nil {
			err = errors.Join(err, r.log.Close())
		}
		err = errors.Join(err, os.RemoveAll(r.dir))
		if m.ctx.Err() == nil {
			m.o.Logger.Error("can't get this node's clicks back from their copy; retrying", "error", err)
		}
		<-m.seeding
		failures++
	}
}

// prepare fills r from the holder, and appends the records that only this node has so far.
func (m *Manager) prepare(r *replacement) (err error) {
	d, _ := m.o.Registry.Dataset(m.ownID())
	m.o.Logger.Warn("this node was reverted or lost the end of its click log; fetching its clicks from their copy", "from", d.Holder)
	if r.progress, err = newWorker(m, d.ID()).download(r.dir, d.Holder); err != nil {
		return fmt.Errorf("node %s: %w", d.Holder, err)
	}
	r.log, err = clicklog.Open(clicklog.Options{Dir: filepath.Join(r.dir, datadir.ClicksDir), Node: d.Node, Mirror: true, Logger: m.o.Logger})
	if err != nil {
		return err
	}
	if r.merge, err = clicklog.NewMerge(m.ctx, r.log, m.o.Own.Log, r.progress.AsOf); err != nil {
		return err
	}
	if err := r.merge.Append(m.ctx); err != nil {
		return err
	}
	// The registry may be out of date, or have no leader. Neither is worth another download.
	for err = m.recordRevert(r); err != nil && m.hasForgotten() && retry.Sleep(m.ctx, registryInterval); {
		err = m.recordRevert(r)
	}
	return err
}

// recordRevert records that this node has gone back in time, and the period in which it may have
// served clicks that never reached the copy.
func (m *Manager) recordRevert(r *replacement) error {
	d, _ := m.o.Registry.Dataset(m.ownID())
	d.Reverted = time.Now().UTC()
	before := d
	if previous := m.previousStart.Load(); previous != nil && d.Started.Equal(m.started) {
		before.Started = *previous
	}
	if since := m.missingSince(before, r.progress); !since.IsZero() {
		until := r.merge.FirstClick
		if !until.After(since) {
			until = slices.MaxFunc([]time.Time{since, d.Reverted}, time.Time.Compare)
		}
		d = withGap(d, since, ceilSecond(until))
	}
	return m.o.Registry.PutDataset(m.ctx, d)
}

// withGap returns d with a gap for the given period, which absorbs the gaps that it overlaps.
func withGap(d datasets.Dataset, from, to time.Time) datasets.Dataset {
	added := datasets.Gap{From: from.Truncate(time.Second), To: to}
	var gaps []datasets.Gap
	for _, g := range d.Gaps {
		if g.To.Before(added.From) || g.From.After(added.To) {
			gaps = append(gaps, g)
			continue
		}
		if g.From.Before(added.From) {
			added.From = g.From
		}
		if g.To.After(added.To) {
			added.To = g.To
		}
	}
	d.Gaps = append(gaps, added)
	return d
}

// CloseLog closes this node's click log. If a replacement has been prepared, it gets the last records
// and the sinks' cursors, and is left for [datadir.Dir.InstallReplacement]. The Manager, the shippers
// and everything that appends to the log must have stopped.
func (m *Manager) CloseLog(ctx context.Context) error {
	own, r := m.o.Own, m.replacement.Load()
	if r == nil {
		return own.Log.Close()
	}
	err := errors.Join(own.Log.Sync(ctx), r.merge.Append(ctx))
	if err == nil {
		err = ship.MoveCursors(own.Shippers, r.merge, own.logDir(), filepath.Join(r.dir, datadir.ClicksDir), r.log.ID(), r.progress.Sinks)
	}
	// The log must be closed first, or the replacement could adopt its ring after a crash.
	closeErr := own.Log.Close()
	if err = errors.Join(err, closeErr, r.log.Close()); err == nil {
		err = durable.Rename(r.dir, filepath.Join(own.Dir, datadir.ReplacementDir))
	}
	if err != nil {
		m.o.Logger.Error("can't get this node's clicks back from their copy; retrying after the next start", "error", err)
	}
	return closeErr
}
