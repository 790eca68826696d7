package copies

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/ship"
	"turnout/internal/background"
	"turnout/raftstore/state/datasets"
)

// handOverSlack is how soon after a handover the node must have been removed for the handover to
// count. If its copy was updated later than that, the removal must have failed.
const handOverSlack = 10 * time.Second

// missingSince returns the time from which a copy of d with progress p may lack clicks. It returns
// the zero time if the copy is known to be complete.
func (m *Manager) missingSince(d datasets.Dataset, p progress) time.Time {
	switch {
	case !d.Live() && uint64(p.Last) >= d.Last:
	case d.Live() && p.Stopped && !p.AsOf.Before(d.Started):
	case m.isRemoved(d.Owner) && !p.AsOf.Before(d.HandedOver) && p.AsOf.Sub(d.HandedOver) < handOverSlack && !d.HandedOver.IsZero():
	case p.AsOf.IsZero(): // the state file was lost
		return time.Unix(max(d.Since.Unix(), 0), 0).UTC()
	default:
		return p.AsOf
	}
	return time.Time{}
}

// finish returns the growing dataset d as it is if a copy with progress p is all that remains of it.
func (m *Manager) finish(d datasets.Dataset, p progress) datasets.Dataset {
	since := m.missingSince(d, p)
	if d.Until = ceilSecond(time.Now()); p.AsOf.After(d.Until) {
		d.Until = ceilSecond(p.AsOf)
	}
	if !since.IsZero() {
		d.Gaps = append(slices.Clip(d.Gaps), datasets.Gap{From: since.Truncate(time.Second), To: d.Until})
	}
	return d
}

// takeOver makes this node the owner of a dataset whose owner has been removed.
func (w *worker) takeOver(d datasets.Dataset) error {
	ctx, cancel := context.WithTimeout(w.m.ctx, maxPullDuration)
	defer cancel()
	if err := w.source.Log.Sync(ctx); err != nil {
		return err
	}
	if err := w.saveState(); err != nil {
		return err
	}
	if d.Live() {
		d = w.m.finish(d, w.state.Load().progress)
	}
	d.Owner = w.m.o.NodeID
	d.Holder = ""
	d.NextHolder = ""
	return w.putWithTip(d)
}

// putWithTip writes d, which names this node as its new owner, along with the end of its log.
func (w *worker) putWithTip(d datasets.Dataset) error {
	if !w.isShort(d) {
		tip, _ := w.source.Log.Tip() // the fingerprint is optional
		d.Last, d.Fingerprint = uint64(tip.Offset), tip.Fingerprint
	}
	if d.Last == 0 {
		d.Owner, d.Holder = "", "" // there is nothing to keep
	}
	return w.m.put(w.m.ctx, d)
}

// isShort reports whether the open dataset lacks records that it had when it was taken over, as it
// does if this node has been reverted.
func (w *worker) isShort(d datasets.Dataset) bool { return uint64(w.source.Log.Durable()) < d.Last }

// complete fetches what a dataset that this node owns has lost from the holder. It records a gap for
// the records that the holder lacks too.
func (w *worker) complete(d datasets.Dataset) error {
	if w.donor(d) != "" {
		if err := w.follow(d, false); err != nil || !w.isShort(d) {
			w.sealed = false
			return err
		}
	}
	d = withGap(d, w.m.missingSince(d, w.source.progress(w.m.ctx, false)), d.Until)
	d.Last = 0
	return w.putWithTip(d)
}

// giveUp removes this node from the record of a dataset that it doesn't have and can't get.
func (w *worker) giveUp(d datasets.Dataset) error {
	switch w.m.o.NodeID {
	case d.Owner:
		w.logger.Error("the directory of click data that this node took over is gone; reports name the missing period", "directory", w.m.path(w.id))
		d = lose(d, time.Now())
	case d.Holder:
		d.Holder = ""
	default:
		d.NextHolder = ""
	}
	return w.m.put(w.m.ctx, d)
}

// missingSinkTimeout is how long the records of a removed node are kept for a sink that this node
// doesn't have.
const missingSinkTimeout = 7 * 24 * time.Hour

// maintain looks after a dataset that this node owns. It ships the records that the sinks of the
// removed node had not received.
func (w *worker) maintain(d datasets.Dataset) error {
	log := w.source.Log
	p := w.source.progress(w.m.ctx, false)
	if !w.sealed {
		if err := w.sealAndShip(p); err != nil {
			return err
		}
		w.sealed = true
	}
	p.Sinks = maps.Clone(p.Sinks)
	for _, s := range w.source.shippers() {
		p.Sinks[s.Name()] = s.Next()
	}
	unshipped, warnings := map[string]uint64{}, []string(nil)
	for _, name := range slices.Sorted(maps.Keys(p.Sinks)) {
		next := max(p.Sinks[name], log.Oldest())
		switch {
		case next > p.Last:
		case w.m.sink(name) != nil:
			unshipped[name] = uint64(p.Last + 1 - next)
		case w.m.o.Store.RetentionTime().Sub(d.Until) > missingSinkTimeout:
			delete(p.Sinks, name)
		default:
			warnings = append(warnings, fmt.Sprintf("%d records of the removed node %s wait for the sink %q, which node %s doesn't have: start that node with it before %s",
				p.Last+1-next, d.Node, name, w.m.o.NodeID, d.Until.Add(missingSinkTimeout).Format(time.DateOnly)))
		}
	}
	w.update(func(h *workerHealth) {
		h.current = true
		h.unshipped = unshipped
		h.warnings = warnings
	})
	return w.setProgress(p, false)
}

// sealAndShip seals the log of a dataset that this node owns, and starts its shippers.
func (w *worker) sealAndShip(p progress) error {
	log := w.source.Log
	if log.Oldest() <= p.Last {
		if err := log.Seal(w.m.ctx); err != nil {
			return err
		}
	}
	for name, next := range p.Sinks {
		own := w.m.sink(name)
		started := slices.ContainsFunc(w.source.shippers(), func(s *ship.Shipper) bool { return s.Name() == name })
		if own == nil || started || next > p.Last {
			continue
		}
		if err := w.startShipping(own, next); err != nil {
			return err
		}
	}
	return nil
}

// sink returns this node's shipper with the given name, or nil if there is none.
func (m *Manager) sink(name string) *ship.Shipper {
	for _, s := range m.o.Own.Shippers {
		if s.Name() == name {
			return s
		}
	}
	return nil
}

// startShipping ships the dataset's records from offset next on to the sink of own.
func (w *worker) startShipping(own *ship.Shipper, next clicklog.Offset) error {
	s, err := own.Share(w.source.logDir(), w.source.Log, next, w.logger)
	if err != nil {
		return err
	}
	w.logger.Info("shipping the clicks of a removed node", "sink", own.Name(), "offset", s.Next())
	w.source.mu.Lock()
	w.source.takenOver = append(slices.Clip(w.source.takenOver), s)
	w.source.mu.Unlock()
	go func() {
		background.Demote() // redirects take priority
		if err := s.Run(context.Background()); err != nil {
			w.logger.Warn("shipping the clicks of a removed node has stopped", "sink", s.Name(), "error", err)
		}
	}()
	return nil
}

// stopShipping stops the shippers without waiting for their backlog, which they resume after the next
// start.
func (w *worker) stopShipping() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	for _, s := range w.source.shippers() {
		_ = s.Stop(ctx) // reports that ctx is done
	}
}
