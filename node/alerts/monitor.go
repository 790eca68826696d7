package alerts

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
	"turnout/internal/retry"
	"turnout/internal/spelling"
	"turnout/node/alerts/webhook"
	"turnout/raftstore/link"
)

const (
	// interval is the time between two rounds of checking, exchanging and posting.
	interval = 5 * time.Second

	// checkTimeout limits how long a caller waits for the node's own checks, which block if the
	// disk hangs. The previous results are then used.
	checkTimeout = time.Second
)

// A Probe returns the current problems of one condition. It sets the Message of each alert, and
// may set Subject, Action, Since, Link and Change.
type Probe func() []api.Alert

// Options configure a [Monitor]. All fields are required.
type Options struct {
	NodeID string
	Health Health
	// CheckClickLog returns an error if this node can't sync its click log.
	CheckClickLog func() error
	Metrics       prometheus.Gatherer
	// Probes detect the conditions that the metrics and Health don't describe well enough. They are
	// indexed by the name of the condition.
	Probes map[string]Probe

	// CPUTime returns the CPU time that the process has used, and Cores is how many it may use.
	CPUTime func() time.Duration
	Cores   float64

	Settings func() link.Alerts
	// Decrypt decrypts the URL of the webhook.
	Decrypt func(secret string) (string, error)
	// Post sends a message to a webhook. See [webhook.Client.Post].
	Post func(ctx context.Context, url, format string, m *webhook.Message) error
	// Call posts body to the [Monitor.ServeHTTP] method of another member.
	Call func(ctx context.Context, node string, body []byte) (*http.Response, error)

	JournalFile string
	Logger      *slog.Logger
}

// A Monitor detects problems and posts them. It is a [prometheus.Collector], and is safe for
// concurrent use.
type Monitor struct {
	opts Options

	// These fields belong to the goroutine that runs the node's own checks.
	samples    samples
	localSince tracker
	lastLoad   loadSample

	notifier // belongs to Run

	mu            sync.Mutex    // guards the following fields
	checking      chan struct{} // closed when the running check ends; nil if there is none
	stopped       bool
	checked       bool      // whether the first check has ended
	local         []finding // results of the last check
	load          api.NodeLoad
	observedSince tracker
	reports       map[string]*report // of the other members that responded last time
	journal       journal
	postErr       error // result of the last attempt to post
}

// New returns a Monitor. It returns an error if a condition has no way to be detected, or a probe
// has no condition. Call [Monitor.Run] to start it.
func New(o Options) (*Monitor, error) {
	m := &Monitor{opts: o, samples: samples{node: o.NodeID, counters: map[[2]string]counterState{}}, journal: journal{}}
	m.load = api.NodeLoad{Node: o.NodeID, CPUCapacity: o.Cores}
	m.opts.Probes = maps.Clone(o.Probes)
	m.opts.Probes[webhookFailing] = m.webhookProblems
	for name := range m.opts.Probes {
		if conditionsByName[name] == nil {
			return nil, fmt.Errorf("the probe %s has no condition", name)
		}
	}
	for _, c := range Conditions {
		if c.check == nil && c.observe == nil && m.opts.Probes[c.Name] == nil {
			return nil, fmt.Errorf("the condition %s has no probe", c.Name)
		}
	}
	if err := m.journal.load(o.JournalFile, time.Now()); err != nil {
		o.Logger.Warn("can't read which alerts were posted, so some may be posted again", "error", err)
	}
	m.saved = m.journal.entries()
	return m, nil
}

// Run checks for problems and posts them until ctx is done.
func (m *Monitor) Run(ctx context.Context) error {
	for {
		m.Refresh(ctx)
		m.exchange(ctx, request{})
		if ctx.Err() == nil {
			m.notify(ctx)
		}
		m.saveJournal()
		if !retry.Sleep(ctx, interval) {
			break
		}
	}
	m.saveJournal()
	m.mu.Lock()
	m.stopped = true
	checking := m.checking
	m.mu.Unlock()
	if checking != nil { // It reads components that are about to be closed.
		waitFor(context.Background(), checking, interval)
	}
	return nil
}

// waitFor waits until done is closed, ctx is done or the timeout has passed.
func waitFor(ctx context.Context, done <-chan struct{}, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// Refresh runs this node's own checks, and waits up to a second for their results.
func (m *Monitor) Refresh(ctx context.Context) {
	m.mu.Lock()
	if m.checking == nil && !m.stopped {
		m.checking = make(chan struct{})
		go m.check()
	}
	checking := m.checking
	m.mu.Unlock()
	if checking != nil {
		waitFor(ctx, checking, checkTimeout)
	}
}

// check runs the checks of the metrics and the probes.
func (m *Monitor) check() {
	families, _ := m.opts.Metrics.Gather() // A collector that fails doesn't affect the others.
	now := time.Now()
	m.samples.update(now, families)
	findings := m.localSince.track(now, func(c *Condition) (alerts []api.Alert) {
		if c.check != nil {
			alerts = c.check(&m.samples)
		} else if probe := m.opts.Probes[c.Name]; probe != nil {
			alerts = probe()
		}
		for i := range alerts {
			if !c.ClusterWide {
				alerts[i].Node = m.opts.NodeID
			}
		}
		return alerts
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.updateLoad(now)
	m.local, m.checked = findings, true
	close(m.checking)
	m.checking = nil
}

type loadSample struct {
	at       time.Time
	cpu      time.Duration
	requests float64
}

// updateLoad measures the load since the last measurement, unless that was too recent for a steady
// result. The caller must hold m.mu.
func (m *Monitor) updateLoad(now time.Time) {
	m.load.MissingCores = m.samples.sum("turnout_redirect_missing_cores")
	last, seconds := m.lastLoad, now.Sub(m.lastLoad.at).Seconds()
	if seconds < 2 {
		return
	}
	m.lastLoad = loadSample{now, m.opts.CPUTime(), m.samples.sum("turnout_redirect_requests_total")}
	if !last.at.IsZero() {
		m.load.CPUCores = (m.lastLoad.cpu - last.cpu).Seconds() / seconds
		m.load.RequestsPerSecond = (m.lastLoad.requests - last.requests) / seconds
	}
}

// observe returns the findings about the members. The caller must hold m.mu.
func (m *Monitor) observe(members *membership) []finding {
	return m.observedSince.track(time.Now(), func(c *Condition) []api.Alert {
		if c.observe == nil {
			return nil
		}
		return c.observe(members)
	})
}

// findings returns the findings of the whole cluster, as far as they are known here. It doesn't
// wait for anything.
func (m *Monitor) findings(c *api.Cluster) []finding {
	members, muted := m.membership(c), m.opts.Settings().Mute
	m.mu.Lock()
	defer m.mu.Unlock()
	all := m.observe(members)
	// The leader knows best about the cluster as a whole. Without its report, this node's replica
	// of the state has to do.
	authority := m.opts.NodeID
	if r := m.reports[c.Leader]; r != nil && r.Checked {
		authority = c.Leader
	}
	for _, n := range c.Nodes {
		if r := m.reports[n.ID]; r != nil {
			// A report is older than n, and must not contradict it. Only the node itself knows about
			// its click log, however.
			current := slices.DeleteFunc(slices.Clone(r.Findings), func(f finding) bool {
				return n.Healthy && condition(f.Name).ShownByNodes && f.Name != "TurnoutClicksUnsynced"
			})
			all = appendFindings(all, current, n.ID == authority)
		}
	}
	all = appendFindings(all, m.local, authority == m.opts.NodeID)

	seen := map[key]bool{}
	all = slices.DeleteFunc(all, func(f finding) bool {
		duplicate := seen[keyOf(&f.Alert)]
		seen[keyOf(&f.Alert)] = true
		return duplicate
	})
	for i := range all {
		all[i].Muted = slices.Contains(muted, all[i].Name)
	}
	slices.SortStableFunc(all, func(a, b finding) int { return compareAlerts(&a.Alert, &b.Alert) })
	return all
}

// appendFindings appends the findings about single nodes to dst, and also those about the whole
// cluster if clusterWide is true.
func appendFindings(dst, findings []finding, clusterWide bool) []finding {
	for _, f := range findings {
		if f.Node != "" || clusterWide {
			dst = append(dst, f)
		}
	}
	return dst
}

// AddTo sets the alerts and the warnings of c, which must be a result of [Health.Cluster].
func (m *Monitor) AddTo(c *api.Cluster) {
	c.Alerts, c.Warnings = []api.Alert{}, []string{}
	for _, f := range m.findings(c) {
		if !f.Listed {
			continue
		}
		c.Alerts = append(c.Alerts, f.Alert)
		if kind := condition(f.Name); !f.Muted && !kind.ShownByNodes && !kind.RevealsClicks {
			c.Warnings = append(c.Warnings, f.Text())
		}
	}
}

// List returns the current alerts, and the load of the nodes.
func (m *Monitor) List(ctx context.Context) api.AlertList {
	m.Refresh(ctx)
	c := m.opts.Health.Cluster()
	m.AddTo(&c)
	_, format, _ := m.webhook()
	list := api.AlertList{Alerts: c.Alerts, Webhook: api.WebhookStatus{Configured: m.opts.Settings().Webhook != "", Format: format}}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, n := range c.Nodes {
		switch r := m.reports[n.ID]; {
		case n.ID == m.opts.NodeID && m.checked:
			list.Nodes = append(list.Nodes, m.load)
		case r != nil && r.Checked:
			list.Nodes = append(list.Nodes, r.Load)
		default:
			list.MissingNodes = append(list.MissingNodes, n.ID)
		}
	}
	return list
}

// Conditions describes all kinds of alerts.
func (m *Monitor) Conditions() []api.AlertCondition {
	list := make([]api.AlertCondition, len(Conditions))
	for i, c := range Conditions {
		list[i] = api.AlertCondition{Name: c.Name, Title: c.Title, Severity: c.Severity, Action: c.Action}
	}
	return list
}

// RevealsClicks reports whether reading the alerts with the given name requires the scope
// clicks:read.
func (m *Monitor) RevealsClicks(name string) bool { return condition(name).RevealsClicks }

// CheckMuted returns a *[link.FieldError] if one of the names is not that of a condition.
func CheckMuted(names []string) error {
	for _, name := range names {
		if conditionsByName[name] == nil {
			hint := spelling.Hint(name, slices.Sorted(maps.Keys(conditionsByName)))
			return &link.FieldError{Field: "alerts.mute", Problem: fmt.Sprintf("%.80q is not the name of an alert; turnout alerts conditions lists them%s", name, hint)}
		}
	}
	return nil
}

var descAlerts = prometheus.NewDesc("turnout_alerts",
	"Current alerts of the whole cluster that this node knows of, by name. Pending and muted ones don't count.", []string{"name"}, nil)

// Describe implements [prometheus.Collector].
func (m *Monitor) Describe(ch chan<- *prometheus.Desc) { ch <- descAlerts }

// Collect implements [prometheus.Collector].
func (m *Monitor) Collect(ch chan<- prometheus.Metric) {
	c, counts := m.opts.Health.Cluster(), map[string]float64{}
	for _, f := range m.findings(&c) {
		if !f.Pending && !f.Muted {
			counts[f.Name]++
		}
	}
	for _, kind := range Conditions {
		ch <- prometheus.MustNewConstMetric(descAlerts, prometheus.GaugeValue, counts[kind.Name], kind.Name)
	}
}
