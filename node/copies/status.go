package copies

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
	"turnout/raftstore/module"
	"turnout/raftstore/peer"
	"turnout/raftstore/state/datasets"
)

// LocalStatus describes the datasets on this node that need attention, by ID. It
// never waits for the disk.
func (m *Manager) LocalStatus() map[string]peer.CopyStatus {
	all := map[string]peer.CopyStatus{}
	for _, w := range m.allWorkers() {
		s := w.status()
		if s.Unrepaired = m.unrepaired(w.id); s.Unrepaired != "" || s.Behind > 0 || len(s.Unshipped)+len(s.Warnings) > 0 {
			all[w.id] = s
		}
	}
	if problem := m.unrepaired(m.ownID()); problem != "" {
		all[m.ownID()] = peer.CopyStatus{Unrepaired: problem}
	}
	return all
}

// statusOn returns the latest status of d on a member.
func (m *Manager) statusOn(node string, d datasets.Dataset) peer.CopyStatus {
	if node == m.o.NodeID {
		return m.LocalStatus()[d.ID()]
	}
	return m.o.Peer(node).Status.Copies[d.ID()]
}

// copyProblem returns the reason why a member can't update d, as a suffix for a message. It returns
// "" if no problem is known.
func (m *Manager) copyProblem(node string, d datasets.Dataset) string {
	if s := m.statusOn(node, d); s.Error != "" {
		return fmt.Sprintf("; node %s: %s", node, s.Error)
	}
	return ""
}

// Status describes where the cluster's click data is stored.
func (m *Manager) Status() api.ClickData {
	status := api.ClickData{Protected: true, Datasets: []api.Dataset{}}
	for _, d := range m.Datasets() {
		v := api.Dataset{ID: d.ID(), Node: d.Node, Owner: d.Owner, Copy: d.Holder, Gaps: gapsOf(d)}
		v.State, v.Detail = m.describe(d)
		if v.State == api.DatasetGone && len(v.Gaps) == 0 {
			continue
		}
		unshipped := m.statusOn(d.Owner, d).Unshipped
		for _, sink := range slices.Sorted(maps.Keys(unshipped)) {
			v.Unshipped = append(v.Unshipped, api.UnshippedRecords{Sink: sink, Records: unshipped[sink]})
		}
		status.Protected = status.Protected && !v.HasOneCopy()
		status.Datasets = append(status.Datasets, v)
	}
	return status
}

// describe returns the state of d, and the reason for it.
func (m *Manager) describe(d datasets.Dataset) (state, detail string) {
	settings, behind := m.o.Store.Settings(), m.statusOn(d.Holder, d).Behind
	damage := cmp.Or(m.damageOn(d.Owner, d), m.damageOn(d.Holder, d))
	switch {
	case d.Lost && d.Restored:
		return api.DatasetLost, "it was not restored from the backup"
	case d.Lost:
		return api.DatasetLost, "no copy was left"
	case d.Owner == "":
		return api.DatasetGone, ""
	case m.isRemoved(d.Owner):
		return api.DatasetTakingOver, fmt.Sprintf("node %s was removed", d.Owner) + m.copyProblem(d.Holder, d)
	case d.Holder != "" && m.Unreachable(d.Owner):
		return api.DatasetSingle, fmt.Sprintf("node %s does not respond, so reports use the copy on node %s", d.Owner, d.Holder)
	case d.Holder != "" && m.Unreachable(d.Holder):
		return api.DatasetSingle, fmt.Sprintf("node %s, which has the copy, does not respond", d.Holder)
	case d.Holder != "" && damage != "":
		return api.DatasetSingle, damage
	case d.Holder != "" && behind > 0:
		return api.DatasetSingle, fmt.Sprintf("the copy on node %s is %s behind", d.Holder, behind.Round(time.Second)) + m.copyProblem(d.Holder, d)
	case d.Holder != "":
		return api.DatasetCopied, ""
	case d.NextHolder != "":
		return api.DatasetCopying, fmt.Sprintf("node %s is making a copy", d.NextHolder) + m.copyProblem(d.NextHolder, d)
	case len(m.o.Store.Members()) == 1:
		return api.DatasetSingle, "the cluster has no other node"
	case !settings.CopiesClicks():
		return api.DatasetSingle, "the setting copy_clicks is false"
	case !m.o.Store.Supports(module.LevelLedger):
		return api.DatasetSingle, "copying starts when all nodes have been upgraded"
	}
	return api.DatasetSingle, "no node has started to copy it yet"
}

// CheckCopied returns an error if the click data of another node has yet to be taken over or
// copied. It ignores data whose only copy is on a member that has been unhealthy for warnAfter.
func (m *Manager) CheckCopied() error {
	if settings := m.o.Store.Settings(); !settings.CopiesClicks() || !m.o.Store.Supports(module.LevelLedger) {
		return nil
	}
	for _, d := range m.Datasets() {
		source, copied := d.Owner, m.isMember(d.Holder)
		if !m.isMember(d.Owner) {
			source, copied = cmp.Or(d.Holder, d.NextHolder), false
		}
		if !copied && d.Owner != "" && d.Node != m.o.NodeID && m.isMember(source) && m.o.Peer(source).UnhealthyFor < warnAfter {
			return fmt.Errorf("waiting for a second copy of the click data of node %s", d.Node)
		}
	}
	return nil
}

// warnAfter is how long copying may fail between two nodes that respond before it causes a warning.
const warnAfter = 30 * time.Second

// Warnings returns the problems with click data that need an operator. Nodes that don't respond are
// reported elsewhere.
func (m *Manager) Warnings() (warnings []string) {
	for _, d := range m.o.Registry.Datasets() {
		if d.Owner == "" || m.Unreachable(d.Owner) {
			continue
		}
		warnings = append(warnings, m.statusOn(d.Owner, d).Warnings...)
		for _, node := range []string{d.Owner, d.Holder, d.NextHolder} {
			if s := m.statusOn(node, d); s.FailingFor > warnAfter && !m.Unreachable(node) {
				warnings = append(warnings, fmt.Sprintf("node %s can't keep its copy of the clicks of node %s: %s", node, d.Node, s.Error))
			}
		}
	}
	return warnings
}

type metrics struct {
	records, seeds, errors    prometheus.Counter
	verifications, repairs    prometheus.Counter
	single, behind, unshipped *prometheus.Desc
}

func newMetrics() metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "turnout_copies_" + name, Help: help})
	}
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("turnout_copies_"+name, help, labels, nil)
	}
	return metrics{
		records:   counter("records_total", "Click log records that this node has copied from other nodes."),
		seeds:     counter("seeds_total", "Times that this node has copied all click data of another node."),
		errors:    counter("errors_total", "Failed attempts to update a copy of another node's click data."),
		single:    desc("missing", "Datasets in the cluster that should have a second copy, but have none that is reachable and up to date."),
		behind:    desc("behind_seconds", "Time since this node's most outdated copy of a growing dataset was up to date."),
		unshipped: desc("unshipped_records", "Records of removed nodes that this node has yet to ship, summed over its sinks."),

		verifications: counter("verifications_total", "Times that this node has verified all files of its own click data or of a copy."),
		repairs:       counter("repairs_total", "Times that this node has repaired damaged click data."),
	}
}

// Describe implements [prometheus.Collector].
func (m *Manager) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range []prometheus.Counter{m.metrics.records, m.metrics.seeds, m.metrics.errors, m.metrics.verifications, m.metrics.repairs} {
		c.Describe(ch)
	}
	ch <- m.metrics.single
	ch <- m.metrics.behind
	ch <- m.metrics.unshipped
}

// Collect implements [prometheus.Collector].
func (m *Manager) Collect(ch chan<- prometheus.Metric) {
	for _, c := range []prometheus.Counter{m.metrics.records, m.metrics.seeds, m.metrics.errors, m.metrics.verifications, m.metrics.repairs} {
		c.Collect(ch)
	}
	var single, behind, unshipped float64
	if settings := m.o.Store.Settings(); settings.CopiesClicks() && len(m.o.Store.Members()) > 1 {
		for _, d := range m.Status().Datasets {
			if d.HasOneCopy() {
				single++
			}
		}
	}
	for _, w := range m.allWorkers() {
		h := w.health.Load()
		if d, _ := m.o.Registry.Dataset(w.id); d.Live() && d.AssignedTo(m.o.NodeID) {
			behind = max(behind, time.Since(h.currentAt).Seconds())
		}
		for _, n := range h.unshipped {
			unshipped += float64(n)
		}
	}
	ch <- prometheus.MustNewConstMetric(m.metrics.single, prometheus.GaugeValue, single)
	ch <- prometheus.MustNewConstMetric(m.metrics.behind, prometheus.GaugeValue, behind)
	ch <- prometheus.MustNewConstMetric(m.metrics.unshipped, prometheus.GaugeValue, unshipped)
}
