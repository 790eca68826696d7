package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"turnout/api"
	"turnout/internal/retry"
	"turnout/raftstore"
	"turnout/raftstore/module"
	"turnout/raftstore/state/datasets"
)

const (
	// handOverInterval is how often HandOver checks its progress.
	handOverInterval = 50 * time.Millisecond
	// pingTimeout is how long HandOver waits for a member that has failed its health check.
	pingTimeout = time.Second

	// idlePeriod is how long a node must go without visitors for its handover to count as complete.
	idlePeriod = 250 * time.Millisecond
	// sinkWait limits how long HandOver waits for the node's sinks. What they have not received by
	// then is shipped by the next owner, and also by the node itself until it is stopped.
	sinkWait = 3 * time.Second
)

// HandOver waits until other members have all click data that the given member stores, so that the
// member can be removed without loss. It must be called on the leader.
//
// It returns nil at once if the member doesn't respond, or if no other member could take the data.
// If ctx is done first, the error wraps [api.ErrHandOver], and the copying continues.
func (m *Manager) HandOver(ctx context.Context, node string) error {
	for {
		if !m.canHandOver(ctx, node) && ctx.Err() == nil {
			return nil
		}
		if err := m.markLeaving(ctx, node); err != nil && ctx.Err() == nil {
			return err
		}
		err := m.checkCopies(node)
		if err == nil && m.o.LacksHistoryOf(node) {
			err = fmt.Errorf("the conversions that node %s counted before the upgrade are being added to the ledger", node)
		}
		if err == nil {
			err = m.checkRemaining(ctx, node)
		}
		if err == nil {
			err = m.syncCopies(ctx, node)
		}
		if err == nil {
			return nil
		}
		if !retry.Sleep(ctx, handOverInterval) {
			return fmt.Errorf("%w: %s", api.ErrHandOver, err.Error())
		}
	}
}

// canHandOver reports whether the member and at least one other member respond, and all members
// support copies.
func (m *Manager) canHandOver(ctx context.Context, node string) bool {
	responds := func(id string) bool {
		if id == m.o.NodeID || !m.Unreachable(id) {
			return true
		}
		// The health check may be out of date.
		ctx, cancel := context.WithTimeout(ctx, pingTimeout)
		defer cancel()
		return m.callJSON(ctx, id, pingPath, request{}, &struct{}{}) == nil
	}
	if !m.isMember(node) || !m.o.Store.Supports(module.LevelLedger) || !responds(node) {
		return false
	}
	return node != m.o.NodeID || slices.ContainsFunc(m.o.Store.Members(), func(other raftstore.Member) bool { return other.ID != node && responds(other.ID) })
}

// markLeaving records that a member is about to be removed, so that the leader moves its copies.
func (m *Manager) markLeaving(ctx context.Context, node string) error {
	d, registered := m.o.Registry.Dataset(datasets.ID(node, m.cluster()))
	if !registered || time.Since(d.Leaving) < leavingTimeout/2 {
		return nil
	}
	d.Leaving = time.Now().UTC()
	return m.put(ctx, d)
}

// checkCopies returns an error that describes a dataset which still needs the given member, if there
// is one.
func (m *Manager) checkCopies(node string) error {
	records := m.Datasets()
	p := m.newPlacement(records)
	for _, d := range records {
		switch {
		case d.Owner == node && (d.Holder == "" || m.Unreachable(d.Holder)), d.Holder == node && p.enabled && p.pick(d) != "":
			return fmt.Errorf("the clicks of node %s are being copied%s", d.Node, m.copyProblem(d.NextHolder, d))
		case d.Owner != node && d.AssignedTo(node) && m.isRemoved(d.Owner):
			return fmt.Errorf("the clicks of node %s are being taken over%s", d.Node, m.copyProblem(node, d))
		case d.Holder == node && m.Unreachable(d.Owner):
			return fmt.Errorf("it has the only available copy of the clicks of node %s, since node %s does not respond", d.Node, d.Owner)
		}
	}
	return nil
}

// checkRemaining returns an error until the other members have verified and repaired their copies of
// the datasets that the given member stores.
func (m *Manager) checkRemaining(ctx context.Context, node string) (err error) {
	for _, d := range m.o.Registry.Datasets() {
		switch node {
		case d.Owner:
			err = cmp.Or(err, m.checkVerifiedOn(ctx, d.Holder, d, "remove "+node))
		case d.Holder:
			err = cmp.Or(err, m.checkVerifiedOn(ctx, d.Owner, d, "remove "+node))
		}
	}
	return err
}

// syncCopies brings the copies of all datasets that the given member owns up to date.
func (m *Manager) syncCopies(ctx context.Context, node string) error {
	for _, d := range m.o.Registry.Datasets() {
		if d.Owner != node {
			continue
		}
		first, err := m.syncCopy(ctx, d)
		if err == nil && d.Live() {
			err = m.finishHandOver(ctx, d, first)
		}
		if err != nil {
			return fmt.Errorf("update the copy of the clicks of node %s: %w", d.Node, err)
		}
	}
	return nil
}

// finishHandOver gives the sinks of a leaving node time to catch up, and records whether the node
// still has visitors. first is the progress of its copy so far.
func (m *Manager) finishHandOver(ctx context.Context, d datasets.Dataset, first progress) error {
	var last progress
	for deadline := time.Now().Add(sinkWait); ; {
		retry.Sleep(ctx, idlePeriod)
		var err error
		if last, err = m.syncCopy(ctx, d); err != nil {
			return err
		}
		if last.firstUnshipped() > first.Last || time.Now().After(deadline) {
			break
		}
	}
	d.HandedOver = last.AsOf
	if last.Clicks != first.Clicks {
		d.HandedOver = time.Time{} // the clicks that follow the removal will be missing
	}
	// A conflict is an error here, because the holder may have changed.
	return m.o.Registry.PutDataset(ctx, d)
}

// syncCopy makes the holder of d pull now, and returns the progress of its copy.
func (m *Manager) syncCopy(ctx context.Context, d datasets.Dataset) (p progress, err error) {
	if d.Holder == m.o.NodeID {
		return m.syncLocalCopy(ctx, d.ID())
	}
	err = m.callJSON(ctx, d.Holder, syncPath, request{Dataset: d.ID()}, &p)
	return p, err
}

// syncLocalCopy is like syncCopy, for a copy on this node.
func (m *Manager) syncLocalCopy(ctx context.Context, id string) (progress, error) {
	m.mu.Lock()
	w := m.workers[id]
	m.mu.Unlock()
	if w == nil {
		return progress{}, errNotStored
	}
	ctx, cancel := context.WithTimeoutCause(ctx, callTimeout, errors.New("the copy is busy"))
	defer cancel()
	return w.sync(ctx)
}
