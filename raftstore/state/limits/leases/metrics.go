package leases

import "github.com/prometheus/client_golang/prometheus"

var (
	descLinks      = desc("links", "Links with a click limit.")
	descLeased     = desc("leased_clicks", "Clicks of limited links that this node could hand out now.")
	descSuspended  = desc("suspended", "1 while this node hands out no clicks of limited links because it cannot log them, else 0.")
	descUsed       = desc("used_clicks_total", "Clicks of limited links that this node has handed out since it started.")
	descRefused    = desc("refused_clicks_total", "Visits to limited links for which this node had no clicks left.")
	descGranted    = desc("granted_clicks_total", "Clicks that the cluster has leased to this node since it started.")
	descReturned   = desc("returned_clicks_total", "Leased clicks that this node has returned since it started.")
	descStatements = desc("statements_total", "Reports of used, returned and requested clicks that this node has tried to send.")
	descFailed     = desc("statement_failures_total", "Reports that were not accepted and had to be repeated.")
)

func desc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("turnout_limits_"+name, help, nil, nil)
}

// Describe implements [prometheus.Collector].
func (m *Manager) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descLinks, descLeased, descSuspended, descUsed, descRefused, descGranted, descReturned, descStatements, descFailed,
	} {
		ch <- d
	}
}

// Collect implements [prometheus.Collector]. It iterates over all leases.
func (m *Manager) Collect(ch chan<- prometheus.Metric) {
	m.mu.Lock()
	var left int64
	x := m.index.Load()
	for l := range x.all() {
		m.countUsed(l)
		left += l.left.Load()
	}
	sums := m.totals
	links := x.live
	isSuspended := m.suspended
	m.mu.Unlock()

	gauge := func(d *prometheus.Desc, v float64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v)
	}
	counter := func(d *prometheus.Desc, v uint64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v))
	}
	gauge(descLinks, float64(links))
	gauge(descLeased, float64(left))
	suspended := 0.0
	if isSuspended {
		suspended = 1
	}
	gauge(descSuspended, suspended)
	counter(descUsed, sums.used)
	counter(descRefused, m.refused.Load())
	counter(descGranted, sums.granted)
	counter(descReturned, sums.returned)
	counter(descStatements, sums.statements)
	counter(descFailed, sums.failures)
}
