package copies

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"turnout/admin/clicks/reporting"
	"turnout/api"
	"turnout/raftstore/state/datasets"
)

// name returns the name by which queries refer to d. For the datasets of this cluster, it is the ID
// of the node, which older versions expect.
func (m *Manager) name(d datasets.Dataset) string {
	return strings.TrimSuffix(d.ID(), "@"+m.cluster())
}

// idOf is the inverse of [Manager.name].
func (m *Manager) idOf(name string) string {
	if strings.Contains(name, "@") {
		return name
	}
	return datasets.ID(name, m.cluster())
}

// sources returns the members that have d, in order of preference.
func (m *Manager) sources(d datasets.Dataset) []string {
	if d.Holder != "" && !m.Unreachable(d.Holder) && m.statusOn(d.Holder, d).Ahead {
		return []string{d.Holder} // unlike the owner, it knows which period it lacks
	}
	if d.ID() == m.ownID() {
		return append([]string{m.o.NodeID}, m.donors(d.ID())...)
	}
	return slices.DeleteFunc([]string{d.Owner, d.Holder}, func(node string) bool { return node == "" })
}

// gapsOf returns the periods that d has lost.
func gapsOf(d datasets.Dataset) []api.ReportGap {
	gaps := []api.ReportGap{}
	for _, gap := range d.Missing() {
		gaps = append(gaps, api.ReportGap{Node: d.Node, From: gap.From, To: gap.To})
	}
	return gaps
}

// clockSlack is how far the clock of a removed node may have been ahead.
const clockSlack = 24 * time.Hour

// Locate returns the datasets that may have clicks at or after since, sorted by name.
func (m *Manager) Locate(since time.Time) (list []reporting.Dataset) {
	for _, d := range m.Datasets() {
		if d.Live() || d.ID() == m.ownID() || d.Until.Add(clockSlack).After(since) {
			list = append(list, reporting.Dataset{Name: m.name(d), Node: d.Node, Sources: m.sources(d), Gaps: gapsOf(d)})
		}
	}
	slices.SortStableFunc(list, func(a, b reporting.Dataset) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Use calls fn with the named dataset of another node, and keeps the dataset open during the call.
// missingSince is the time from which it may lack clicks that the original has, or zero if it lacks
// none, apart from those in gaps. Use fails if this node doesn't have the dataset.
func (m *Manager) Use(name string, fn func(d *Data, missingSince time.Time, gaps []api.ReportGap) error) error {
	id := m.idOf(name)
	return m.use(id, func(s *source) error {
		d, _ := m.o.Registry.Dataset(id)
		return fn(s.Data, m.missingSince(d, s.progress(m.ctx, false)), gapsOf(d))
	})
}

// FormerOrigins returns the origins of clicks that were served under the given node number by a node
// that is no longer a member. They are keyed by tick, and unknown clicks are omitted. After an error,
// the result may be partial.
func (m *Manager) FormerOrigins(ctx context.Context, number uint32, ticks []uint64) (map[uint64][]byte, error) {
	all := map[uint64][]byte{}
	var errs []error
	for _, d := range m.o.Registry.Datasets() {
		if d.Number == number && d.Owner != "" && (!d.Live() || !m.isMember(d.Node)) {
			found, err := m.origins(ctx, d.ID(), m.sources(d), ticks)
			maps.Copy(all, found)
			errs = append(errs, err)
		}
	}
	return all, errors.Join(errs...)
}

// CopiedOrigins returns the origins of clicks that a member served, as far as its copy has them.
func (m *Manager) CopiedOrigins(ctx context.Context, node string, ticks []uint64) map[uint64][]byte {
	d, _ := m.o.Registry.Dataset(datasets.ID(node, m.cluster()))
	found, _ := m.origins(ctx, d.ID(), []string{d.Holder}, ticks) // the caller retries the rest anyway
	return found
}

// originsTimeout limits how long a lookup waits for one member.
const originsTimeout = 2 * time.Second

// origins looks up clicks on the given nodes, until it has found them all. It fails if none responds.
func (m *Manager) origins(ctx context.Context, id string, nodes []string, ticks []uint64) (map[uint64][]byte, error) {
	all, failure := map[uint64][]byte{}, errors.New("no node that has the click data responds")
	for _, node := range nodes {
		var found map[uint64][]byte
		ctx, cancel := context.WithTimeout(ctx, originsTimeout)
		err := failure
		switch {
		case node == m.o.NodeID:
			found, err = m.localOrigins(ctx, id, ticks)
		case m.isMember(node) && !m.Unreachable(node):
			err = m.callJSON(ctx, node, originsPath, request{Dataset: id, Ticks: ticks}, &found)
		}
		cancel()
		if failure != nil {
			failure = err
		}
		maps.Copy(all, found)
		if len(all) == len(ticks) {
			return all, nil
		}
	}
	return all, failure
}

// localOrigins looks up clicks in a dataset of this node.
func (m *Manager) localOrigins(ctx context.Context, id string, ticks []uint64) (found map[uint64][]byte, err error) {
	err = m.use(id, func(s *source) (err error) {
		if found, err = s.Attribution.Find(ctx, ticks); len(found) < len(ticks) {
			m.suspects.Store(id, true)
		}
		return err
	})
	return found, err
}
