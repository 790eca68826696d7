package copies

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"turnout/clicklog"
	"turnout/raftstore/state/datasets"
)

const (
	// pullInterval is how often a copy asks for new records. It is just under two registryIntervals,
	// so that every second tick of the worker pulls.
	pullInterval = 450 * time.Millisecond
	// finishedPullInterval applies to a dataset that no longer grows, and whose sinks have all
	// records.
	finishedPullInterval = time.Minute
)

// donor returns the member from which this node should copy the dataset, or "" if there is none.
// That is the owner if possible, and otherwise the holder.
func (w *worker) donor(d datasets.Dataset) string {
	donor := ""
	for _, node := range []string{d.Owner, d.Holder} {
		switch {
		case node == w.m.o.NodeID || !w.m.isMember(node):
		case !w.m.Unreachable(node):
			return node
		case donor == "":
			donor = node
		}
	}
	return donor
}

// follow brings the copy up to date, seeding it first if necessary. It then records that this node
// is the holder, unless it already is. If sync is true, the copy gets all clicks that were served
// before the call.
func (w *worker) follow(d datasets.Dataset, sync bool) error {
	self, donor := w.m.o.NodeID, w.donor(d)
	if !sync && !w.pullDue(d) {
		return errNotDue
	}
	w.pulledAt = time.Now()
	if w.source == nil || w.needsSeed {
		if time.Now().Before(w.retryAt) {
			return errNotDue
		}
		if err := w.checkNotAhead(d, donor); err != nil {
			return w.pullFailed(d, donor, err)
		}
		if err := w.seed(d, donor); err != nil {
			w.retryAt = time.Now().Add(seedRetryDelay(err))
			return fmt.Errorf("seed the copy from node %s: %w", donor, err)
		}
		w.pulledAt = time.Now()
	}
	if err := w.pull(d, donor, sync); err != nil {
		return w.pullFailed(d, donor, err)
	}
	w.update(func(h *workerHealth) { h.current, h.currentAt = true, w.pulledAt })
	// After a long pull, the copy is already out of date again.
	if d.NextHolder != self || time.Since(w.pulledAt) > maxBehind {
		return nil
	}
	if d.Holder != "" && w.m.inspection(w.id).checkVerified("replace "+d.Holder) != nil {
		return nil // The previous copy may have what this one lacks.
	}
	return w.becomeHolder(d)
}

// becomeHolder records that this node has the copy of d.
func (w *worker) becomeHolder(d datasets.Dataset) error {
	if err := w.saveState(); err != nil {
		return err
	}
	d.Holder, d.NextHolder = w.m.o.NodeID, ""
	return w.m.put(w.m.ctx, d)
}

// pullFailed prepares the next attempt after err, and returns the error to report.
func (w *worker) pullFailed(d datasets.Dataset, donor string, err error) error {
	switch {
	case errors.Is(err, clicklog.ErrDiscontinuous):
		w.needsSeed = true
	case errors.Is(err, errAhead) && d.NextHolder == w.m.o.NodeID:
		err = errors.Join(err, w.becomeHolder(d)) // an owner only fetches clicks from its holder
	}
	return fmt.Errorf("copy from node %s: %w", donor, err)
}

// requestPull sends req to the donor, along with the end of the copy. It returns errAhead if the
// donor is the owner and has forgotten records of the copy.
func (w *worker) requestPull(donor string, req request) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(w.m.ctx, maxPullDuration)
	defer cancel()
	// A pull that failed may have left records that are not durable yet.
	if err := w.source.Log.Sync(ctx); err != nil {
		return nil, err
	}
	tip, _ := w.source.Log.Tip() // without a fingerprint, the owner still compares the rest
	req.Dataset = w.id
	req.Log = tip.Log
	req.Next = tip.Offset + 1
	req.Fingerprint = tip.Fingerprint
	resp, err := w.m.call(w.m.ctx, donor, pullPath, req, pullTimeout)
	if err == nil && resp.Header.Get(aheadHeader) != "" {
		return nil, errors.Join(errAhead, resp.Body.Close())
	}
	return resp, err
}

// checkNotAhead returns nil if the copy can be deleted, or replaced from the donor, without losing
// records that the owner has forgotten.
func (w *worker) checkNotAhead(d datasets.Dataset, donor string) error {
	if w.source == nil || donor != d.Owner {
		return nil
	}
	resp, err := w.requestPull(donor, request{CompareOnly: true})
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// pullDue reports whether it is time for the next pull.
func (w *worker) pullDue(d datasets.Dataset) bool {
	interval := pullInterval
	p := w.state.Load()
	h := w.health.Load()
	if !d.Live() && d.Holder == w.m.o.NodeID && h.current && h.err == nil && p.firstUnshipped() > p.Last {
		interval = finishedPullInterval
	}
	return time.Since(w.pulledAt) >= interval
}

// pull appends the donor's new records to the copy. The error wraps [clicklog.ErrDiscontinuous] if
// the copy can't be continued.
func (w *worker) pull(d datasets.Dataset, donor string, sync bool) error {
	if err := w.m.checkDiskSpace(0); err != nil {
		return err
	}
	log := w.source.Log
	next := log.Status().Next
	resp, err := w.requestPull(donor, request{Sync: sync})
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var p progress
	if err := json.Unmarshal([]byte(resp.Header.Get(progressHeader)), &p); err != nil {
		return fmt.Errorf("read progress: %w", err)
	}
	switch {
	case p.Log != log.ID():
		return fmt.Errorf("%w: the node has a new click log", clicklog.ErrDiscontinuous)
	case p.Last+1 < next && donor != d.Owner:
		return nil // this copy is newer than the holder's
	case p.Last+1 < next:
		return fmt.Errorf("%w: the node's log ends at %d, and the copy at %d", clicklog.ErrDiscontinuous, p.Last, next-1)
	}
	// The node has been started again, and a crash must not bring back the claim that it stopped.
	if old := w.state.Load().progress; old.Stopped && !p.Stopped {
		old.Stopped = false
		if err := w.setProgress(old, true); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(w.m.ctx, maxPullDuration)
	defer cancel()
	w.decompressor.Reset(resp.Body)
	err = log.CopyFrom(ctx, w.decompressor)
	w.m.metrics.records.Add(float64(log.Status().Next - next))
	if err != nil {
		return err
	}
	if last := log.Durable(); last < p.Last {
		return fmt.Errorf("%w: the node no longer has the records from %d to %d", clicklog.ErrDiscontinuous, last+1, p.Last)
	}
	return w.setProgress(p, sync)
}

// maxPullDuration limits how long one pull waits for this node's disk. The next pull continues where
// it ended.
const maxPullDuration = 30 * time.Second

// fetchPacked implements [clicklog.Options.FetchPacked].
func (w *worker) fetchPacked(log *clicklog.Log, first, last clicklog.Offset) (io.ReadCloser, error) {
	d, _ := w.m.o.Registry.Dataset(w.id)
	if d.Owner == w.m.o.NodeID || !w.m.isMember(d.Owner) {
		return nil, clicklog.ErrNoSegment
	}
	if w.m.Unreachable(d.Owner) {
		return nil, errSilent
	}
	resp, err := w.m.call(w.m.ctx, d.Owner, packedPath, request{Dataset: w.id, Log: log.ID(), Next: first, Last: last}, pullTimeout)
	if err != nil {
		return nil, err
	}
	switch resp.Header.Get(unavailableHeader) {
	case "":
		return resp.Body, nil
	case "pending":
		return nil, errors.Join(clicklog.ErrNotPacked, resp.Body.Close())
	}
	return nil, errors.Join(clicklog.ErrNoSegment, resp.Body.Close())
}

// sync makes the worker pull now, and returns the copy's progress afterwards.
func (w *worker) sync(ctx context.Context) (progress, error) {
	result := make(chan error, 1)
	select {
	case w.syncs <- result:
	case <-ctx.Done():
		return progress{}, ctx.Err()
	}
	select {
	case err := <-result:
		return w.state.Load().progress, err
	case <-ctx.Done():
		return progress{}, ctx.Err()
	}
}

// logRetention returns the retention for the log of one dataset of another node. The datasets that
// may still have records share the disk space equally.
func (m *Manager) logRetention() clicklog.Retention {
	r, sharing := m.o.Retention, int64(0)
	for _, w := range m.allWorkers() {
		if d, _ := m.o.Registry.Dataset(w.id); d.Live() || time.Since(d.Until) < r.Keep {
			sharing++
		}
	}
	r.MaxBytes /= max(sharing, 1)
	return r
}
