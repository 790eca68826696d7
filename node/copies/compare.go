package copies

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"turnout/api"
	"turnout/clicklog"
	"turnout/internal/retry"
)

// errAhead is returned if a copy has records that its owner has forgotten.
var errAhead = errors.New("the copy has clicks that their owner has lost")

const (
	// verdictLifetime is how long a comparison counts. The holder repeats it with each pull.
	verdictLifetime = time.Minute

	// startHold limits how long the sinks wait for the first comparison after a start, and repairHold
	// how long they wait for a repair.
	startHold  = 5 * time.Second
	repairHold = time.Minute

	// revertedAlertPeriod is how long a node that had gone back in time is reported after its repair.
	revertedAlertPeriod = time.Hour
)

// A verdict is the result of the latest comparison of this node's click log with its copy.
type verdict struct {
	mu         sync.Mutex
	holder     string    // the member that has the copy
	at         time.Time // zero before the first comparison
	aheadSince time.Time // zero unless the copy has records that the log has forgotten
}

func (v *verdict) set(holder string, ahead bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.holder, v.at = holder, time.Now()
	if !ahead {
		v.aheadSince = time.Time{}
	} else if v.aheadSince.IsZero() {
		v.aheadSince = v.at
	}
}

// get reports whether the copy on holder has been compared recently, and since when it is ahead.
func (v *verdict) get(holder string) (known bool, aheadSince time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.holder != holder || time.Since(v.at) > verdictLifetime {
		return false, time.Time{}
	}
	return true, v.aheadSince
}

// hasForgotten reports whether the holder of this node's dataset has records that this node has lost.
func (m *Manager) hasForgotten() bool {
	d, _ := m.o.Registry.Dataset(m.ownID())
	_, since := m.verdict.get(d.Holder)
	return !since.IsZero()
}

// awaitForgotten is like hasForgotten. Right after a start, it first waits briefly for the holder's
// next pull, so that the first reports of a reverted node are not taken for complete.
func (m *Manager) awaitForgotten() bool {
	ctx, cancel := context.WithTimeout(m.ctx, 2*pullInterval)
	defer cancel()
	for {
		d, _ := m.o.Registry.Dataset(m.ownID())
		known, since := m.verdict.get(d.Holder)
		expected := d.Holder != "" && !m.Unreachable(d.Holder) && time.Since(m.started) < startHold
		if known || !expected || !retry.Sleep(ctx, pullInterval/10) {
			return !since.IsZero()
		}
	}
}

// HoldsSinks reports whether this node's sinks should wait, because its new records may have offsets
// that it has used before.
func (m *Manager) HoldsSinks() bool {
	d, _ := m.o.Registry.Dataset(m.ownID())
	if known, since := m.verdict.get(d.Holder); known {
		return time.Since(since) < repairHold
	}
	return d.Holder != "" && time.Since(m.started) < startHold
}

// compare checks the copy that sent the pull req against s, if this node is the owner. It returns
// errAhead if the copy has records that s has forgotten. If the sender is the holder, that starts
// the repair of s. Any other sender must become the holder first.
func (m *Manager) compare(s *source, req request) error {
	d, _ := m.o.Registry.Dataset(req.Dataset)
	if s != m.own && (d.Owner != m.o.NodeID || req.From != d.Holder) {
		return nil
	}
	ahead, err := s.Log.Forgot(clicklog.Tip{Log: req.Log, Offset: max(req.Next, 1) - 1, Fingerprint: req.Fingerprint})
	known, _ := m.verdict.get(d.Holder)
	switch {
	case err != nil:
		return err
	case s != m.own:
		if w := m.startWorker(req.Dataset); ahead && w != nil {
			w.forgot.Store(true)
		}
	case req.From == d.Holder:
		m.verdict.set(d.Holder, ahead)
	case m.hasForgotten() && (ahead || !req.CompareOnly), ahead && !known && d.Holder != "" && !m.Unreachable(d.Holder):
		// The sender must not replace a holder that may have more.
		return fmt.Errorf("this node is waiting for clicks from node %s", d.Holder)
	}
	if ahead {
		return errAhead
	}
	return nil
}

// RevertedNodes returns an alert for each member that has lost clicks which its copy has, or has
// recently got them back.
func (m *Manager) RevertedNodes() (list []api.Alert) {
	for _, d := range m.o.Registry.Datasets() {
		var outcome string
		switch {
		case !d.Live():
			continue
		case m.statusOn(d.Holder, d).Ahead:
			outcome = "has yet to get its clicks back from node " + d.Holder
		case time.Since(d.Reverted).Abs() < revertedAlertPeriod:
			outcome = "has got its clicks back from their copy"
		default:
			continue
		}
		list = append(list, api.Alert{Subject: d.Node, Message: fmt.Sprintf("node %s was reverted or lost the end of its click log, and %s", d.Node, outcome)})
	}
	return list
}
