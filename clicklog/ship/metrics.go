package ship

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/clicklog"
)

// metrics holds a Shipper's Prometheus metrics. The counters count records and attempts since the
// process started, including repeats. The per-state gauges report the same
// numbers as [Shipper.Status].
type metrics struct {
	acked, dead, retries                          prometheus.Counter
	seconds                                       prometheus.Histogram
	deadLetters, dropped, waiting, lag, up, fault *prometheus.Desc
	answers, conversions                          *prometheus.Desc
}

func newMetrics(sink string) *metrics {
	labels := prometheus.Labels{"sink": sink}
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "turnout_sink_" + name, Help: help, ConstLabels: labels})
	}
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("turnout_sink_"+name, help, nil, labels)
	}
	return &metrics{
		acked:       counter("acked_total", "Records that the sink has acknowledged, including repeats."),
		dead:        counter("dead_total", "Records that the sink rejected for good and that became dead letters."),
		deadLetters: desc("dead_letters", "Current number of dead letters."),
		dropped:     desc("dropped_total", "Records that were deleted from the click log or damaged before the sink had them."),
		retries:     counter("retries_total", "Failed attempts that were retried."),
		seconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "turnout_sink_send_seconds", Help: "Time taken to send a batch, including failed attempts.", ConstLabels: labels,
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30},
		}),
		waiting: desc("waiting", "Answers in the log that the sink does not have yet, as the ledger counts them."),
		lag:     desc("lag_seconds", "Age of the oldest record that the sink does not have yet, 0 if it has all."),
		up:      desc("up", "1 unless the last attempt failed."),
		fault:   desc("fault", "1 while the sink is failing until somebody fixes something, such as a password."),
		answers: prometheus.NewDesc("turnout_sink_answers",
			"Answers with a record in the log, by state, as the ledger counts them. The states add up to the total.",
			[]string{"state"}, labels),
		conversions: prometheus.NewDesc("turnout_sink_conversions",
			"Conversion records that the sink does not have yet, or has rejected for good.", []string{"state"}, labels),
	}
}

// observeSend records one attempt to send b.
func (m *metrics) observeSend(out outcome, b clicklog.Batch, took time.Duration) {
	m.seconds.Observe(took.Seconds())
	n := -len(out.dead)
	for _, r := range b.Records {
		if r.Offset <= out.settled {
			n++
		}
	}
	m.acked.Add(float64(max(n, 0)))
}

// Describe implements [prometheus.Collector].
func (s *Shipper) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range s.metrics.collectors() {
		c.Describe(ch)
	}
	ch <- s.metrics.deadLetters
	ch <- s.metrics.dropped
	ch <- s.metrics.waiting
	ch <- s.metrics.lag
	ch <- s.metrics.up
	ch <- s.metrics.fault
	ch <- s.metrics.answers
	ch <- s.metrics.conversions
}

// Collect implements [prometheus.Collector].
func (s *Shipper) Collect(ch chan<- prometheus.Metric) {
	for _, c := range s.metrics.collectors() {
		c.Collect(ch)
	}
	counts := s.o.Log.Ledger()
	start := logStart(s.o.Log)
	gaps := s.o.Log.GapRecords()
	s.mu.Lock()
	st := statusOf(&s.pos, s.o.Type, s.buffered, start, counts, gaps)
	gone, _ := s.buffered.missed(boundary{s.pos.next, s.pos.clicks}, start)
	letters := s.pos.deadRecords()
	dropped := s.dropped + gone
	lag := s.lagLocked()
	up := 1.0
	fault := 0.0
	if s.outage.failures > 0 {
		up = 0
	}
	if s.outage.fault {
		fault = 1
	}
	s.mu.Unlock()
	ch <- prometheus.MustNewConstMetric(s.metrics.deadLetters, prometheus.GaugeValue, float64(letters))
	ch <- prometheus.MustNewConstMetric(s.metrics.dropped, prometheus.CounterValue, float64(dropped))
	ch <- prometheus.MustNewConstMetric(s.metrics.waiting, prometheus.GaugeValue, float64(st.Waiting))
	ch <- prometheus.MustNewConstMetric(s.metrics.lag, prometheus.GaugeValue, lag)
	ch <- prometheus.MustNewConstMetric(s.metrics.up, prometheus.GaugeValue, up)
	ch <- prometheus.MustNewConstMetric(s.metrics.fault, prometheus.GaugeValue, fault)
	for state, n := range map[string]uint64{
		"acked": st.Acked, "dead": st.Dead, "waiting": st.Waiting, "dropped": st.Dropped, "skipped": st.Skipped,
	} {
		ch <- prometheus.MustNewConstMetric(s.metrics.answers, prometheus.GaugeValue, float64(n), state)
	}
	ch <- prometheus.MustNewConstMetric(s.metrics.conversions, prometheus.GaugeValue, float64(st.Conversions.Waiting), "waiting")
	ch <- prometheus.MustNewConstMetric(s.metrics.conversions, prometheus.GaugeValue, float64(st.Conversions.Dead), "dead")
}

func (m *metrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{m.acked, m.dead, m.retries, m.seconds}
}
