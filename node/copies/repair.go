package copies

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/reports"
	"turnout/raftstore/state/datasets"
	"turnout/raftstore/state/erasures"
)

// A component is the log of a dataset, or one of the kinds of files that are derived from it.
type component interface {
	// Verify reads the file at the position from, which is 0 for the first. It returns the position of
	// the next file, or 0 if there is none. Damage is not an error.
	Verify(ctx context.Context, from uint64) (next uint64, err error)
	// Losses describes the damage that Verify or any other reader has found, until it is repaired.
	Losses() []string
	// Repair restores what it can, from the log or from the Supply method of another copy.
	Repair(ctx context.Context, fetch clicklog.Fetch) error
	// Supply writes what another copy wants, or returns [clicklog.ErrNoCopy].
	Supply(ctx context.Context, want []byte, w io.Writer) error
}

// components returns the components of d. The log comes first, because the others are rebuilt from it.
// Members refer to a component by its index.
func (d *Data) components() []component {
	return []component{d.Log, d.Counter, reports.Files{Engine: d.Reports, Counter: d.Counter}, d.Attribution}
}

// losses describes the known damage of d.
func (d *Data) losses() (losses []string) {
	for _, c := range d.components() {
		losses = append(losses, c.Losses()...)
	}
	return losses
}

// donors returns the other members that have a dataset.
func (m *Manager) donors(id string) []string {
	d, _ := m.o.Registry.Dataset(id)
	return slices.DeleteFunc([]string{d.Owner, d.Holder}, func(node string) bool { return node == m.o.NodeID || !m.isMember(node) })
}

// HasCopy reports whether another member has a copy of this node's dataset.
func (m *Manager) HasCopy() bool { return len(m.donors(m.ownID())) > 0 }

// repairRestFactor is the ratio of the delay after a failed repair to the time that it took.
const repairRestFactor = 10

// repair tries to repair the known damage of a dataset. It doesn't try again for what no copy had,
// unless again is true.
func (m *Manager) repair(id string, s *source, in *inspection, again bool) {
	losses, donors := s.losses(), m.donors(id)
	tried := slices.Equal(losses, in.losses) && slices.Equal(donors, in.donors)
	if m.stopping.Load() || tried && !again && (in.unrepaired == nil || time.Now().Before(in.retryAt)) {
		return
	}
	var err error
	if began, found := time.Now(), losses; len(found) > 0 {
		err = m.repairComponents(id, s, donors)
		in.retryAt = time.Now().Add(min(max(retryDelay, repairRestFactor*time.Since(began)), noSpaceDelay))
		switch losses = s.losses(); {
		case len(losses) == 0:
			m.metrics.repairs.Inc()
			m.o.Logger.Warn("click data was damaged and has been repaired; check the disk", "dataset", id, "damaged", summarize(found))
			err = nil
		case err != nil:
			err = fmt.Errorf("damage is not repaired yet: %w", err)
		case !slices.Equal(losses, found):
			err = errors.New("damage is being repaired") // Some of it may have been found only meanwhile.
		}
		if len(losses) > 0 && !tried {
			m.o.Logger.Error("click data is damaged", "dataset", id, "missing", summarize(losses), "error", cmp.Or(err, clicklog.ErrNoCopy))
		}
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.losses = losses
	in.donors = donors
	in.unrepaired = err
}

// repairComponents repairs each component of s that has losses, and returns the first failure.
func (m *Manager) repairComponents(id string, s *source, donors []string) (failure error) {
	select {
	case m.repairing <- struct{}{}:
		defer func() { <-m.repairing }()
	default:
		return errErasing // Waiting could deadlock, because s can't be closed meanwhile.
	}
	for i, c := range s.components() {
		if len(c.Losses()) == 0 {
			continue
		}
		err := c.Repair(m.ctx, func(want any, receive func(io.Reader) error) (failure error) {
			req := request{Dataset: id, Log: s.Log.ID(), Component: i}
			if req.Want, failure = json.Marshal(want); failure != nil {
				return failure
			}
			for _, node := range donors {
				if err := m.fetchRepair(node, req, receive); err == nil {
					return nil
				} else if !errors.Is(err, clicklog.ErrNoCopy) {
					failure = fmt.Errorf("node %s: %w", node, err)
				}
			}
			return cmp.Or(failure, clicklog.ErrNoCopy)
		})
		if !errors.Is(err, clicklog.ErrNoCopy) {
			failure = cmp.Or(failure, err)
		}
	}
	return failure
}

// fetchRepair passes what a member supplies for req to receive.
func (m *Manager) fetchRepair(node string, req request, receive func(io.Reader) error) error {
	if m.Unreachable(node) {
		return errSilent
	}
	if err := cmp.Or(m.checkAgreement(req.Dataset, node), m.checkDiskSpace(0)); err != nil {
		return err
	}
	resp, err := m.call(m.ctx, node, repairPath, req, snapshotTimeout)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.Header.Get(unavailableHeader) != "" {
		return clicklog.ErrNoCopy
	}
	return receive(spaceCheckingReader{m, resp.Body})
}

// A spaceCheckingReader fails once the disk is too full for copies.
type spaceCheckingReader struct {
	m *Manager
	r io.Reader
}

func (s spaceCheckingReader) Read(b []byte) (int, error) {
	if err := s.m.checkDiskSpace(0); err != nil {
		return 0, err
	}
	return s.r.Read(b)
}

func (m *Manager) serveRepair(ctx context.Context, w *responseStream, req request) error {
	err := m.use(req.Dataset, func(s *source) error {
		components := s.components()
		if req.Log != s.Log.ID() || req.Component < 0 || req.Component >= len(components) {
			return clicklog.ErrNoCopy
		}
		if err := m.checkAgreement(req.Dataset, req.From); err != nil {
			return err
		}
		return components[req.Component].Supply(ctx, req.Want, w)
	})
	if errors.Is(err, clicklog.ErrNoCopy) || errors.Is(err, errNotStored) && !m.isStored(req.Dataset) {
		w.Header().Set(unavailableHeader, "none")
		return nil
	}
	return err
}

// checkAgreement returns an error if this node and another member may have different records of a
// dataset at the same offsets.
func (m *Manager) checkAgreement(id, node string) error {
	if id == m.ownID() && m.hasForgotten() {
		return errAhead
	}
	return m.checkErasures(node)
}

var errErasing = errors.New("an erasure has to finish first")

// checkErasures returns an error if only one of this node and another member may have erased a person.
// A repair could then bring the data back, or remove the records by which the rest of it is found.
func (m *Manager) checkErasures(node string) error {
	orders, err := m.o.ErasureOrders(false)
	for _, o := range orders {
		betweenRounds := o.Stage == erasures.Purging || o.Stage == erasures.Verifying && time.Now().Before(o.VerifyAt)
		if !betweenRounds && min(o.Nodes[node].Round, o.Nodes[m.o.NodeID].Round) < o.Round {
			return errErasing
		}
	}
	return err
}

// WithoutRepairs calls fn, and keeps repairs from replacing files on this node meanwhile.
func (m *Manager) WithoutRepairs(ctx context.Context, fn func() error) error {
	select {
	case m.repairing <- struct{}{}:
		defer func() { <-m.repairing }()
		return fn()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// maxBacklog is the number of uncounted records from which another copy is likely to be more complete,
// as while files are rebuilt from the log.
const maxBacklog = 1_000_000

// Damaged reports whether another copy of the named dataset may have clicks that this node's lacks
// because of damage. It must not be called during [Manager.Use].
func (m *Manager) Damaged(name string) (damaged bool) {
	id := m.idOf(name)
	if id == m.ownID() && m.awaitForgotten() {
		return true
	}
	_ = m.use(id, func(s *source) error { // A dataset that isn't here is not damaged.
		losses, in := s.losses(), m.inspection(id)
		behind := s.Counter.DB.Behind(min(s.Counter.DB.Next(), s.Columns.State().Next))
		in.mu.Lock()
		defer in.mu.Unlock()
		damaged = behind > maxBacklog || len(losses) > 0 && (in.unrepaired != nil || !slices.Equal(losses, in.losses))
		return nil
	})
	if damaged {
		m.suspects.Store(id, true)
	}
	return damaged
}

// unrepaired returns the reason why the damage of a dataset is still to be repaired, or "".
func (m *Manager) unrepaired(id string) string {
	in := m.inspection(id)
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.unrepaired == nil {
		return ""
	}
	return in.unrepaired.Error()
}

// damageOn describes the damage of d that a member has yet to repair. It returns "" if there is none.
func (m *Manager) damageOn(node string, d datasets.Dataset) string {
	if problem := m.statusOn(node, d).Unrepaired; problem != "" {
		return fmt.Sprintf("on node %s, %s", node, problem)
	}
	return ""
}
