package route

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// metrics holds the router's Prometheus metrics. They are labeled by route pattern, not by path,
// because every link has its own path.
type metrics struct {
	requests     *prometheus.CounterVec
	duration     *prometheus.HistogramVec
	authFailures *prometheus.CounterVec
	forwarded    *prometheus.CounterVec
	propagation  prometheus.Histogram
}

func newMetrics() *metrics {
	return &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "turnout_admin_requests_total",
			Help: "Admin API calls by route and status code; 0 means that the call was interrupted before a response.",
		}, []string{"route", "code"}),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "turnout_admin_request_duration_seconds",
			Help:    "Time from a call's headers to the end of its response, by route; a tail lasts as long as its reader.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 30, 300},
		}, []string{"route"}),
		authFailures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "turnout_admin_auth_failures_total",
			Help: "Calls rejected because the token is missing, malformed, unknown or expired, or lacks the scope, or because single sign-on failed.",
		}, []string{"reason"}),
		forwarded: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "turnout_admin_forwarded_total",
			Help: "Writes forwarded to another node, by outcome: answered, unsent, lost (no response) or unshown (done, but not applied here in time).",
		}, []string{"outcome"}),
		propagation: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "turnout_edit_everywhere_seconds",
			Help:    "Time until all responding nodes have confirmed an edit to the leader; one edit a second is measured, on the leader.",
			Buckets: []float64{.005, .01, .025, .05, .1, .15, .2, .3, .5, 1, 2.5, 5},
		}),
	}
}

func (m *metrics) observe(route string, status int, took time.Duration) {
	m.requests.WithLabelValues(route, strconv.Itoa(status)).Inc()
	m.duration.WithLabelValues(route).Observe(took.Seconds())
}

// Describe implements [prometheus.Collector].
func (rt *Router) Describe(ch chan<- *prometheus.Desc) {
	rt.metrics.requests.Describe(ch)
	rt.metrics.duration.Describe(ch)
	rt.metrics.authFailures.Describe(ch)
	rt.metrics.forwarded.Describe(ch)
	rt.metrics.propagation.Describe(ch)
}

// Collect implements [prometheus.Collector].
func (rt *Router) Collect(ch chan<- prometheus.Metric) {
	rt.metrics.requests.Collect(ch)
	rt.metrics.duration.Collect(ch)
	rt.metrics.authFailures.Collect(ch)
	rt.metrics.forwarded.Collect(ch)
	rt.metrics.propagation.Collect(ch)
}

// CountAuthFailure counts a request that was refused for the given reason.
func (rt *Router) CountAuthFailure(reason string) {
	rt.metrics.authFailures.WithLabelValues(reason).Inc()
}
