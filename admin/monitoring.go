package admin

import (
	"net/http"
	"net/http/pprof"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/api"
	"turnout/internal/units"
)

// metrics holds the server's Prometheus metrics. They are labeled by route pattern, not by path,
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
func (s *Server) Describe(ch chan<- *prometheus.Desc) {
	s.metrics.requests.Describe(ch)
	s.metrics.duration.Describe(ch)
	s.metrics.authFailures.Describe(ch)
	s.metrics.forwarded.Describe(ch)
	s.metrics.propagation.Describe(ch)
}

// Collect implements [prometheus.Collector].
func (s *Server) Collect(ch chan<- prometheus.Metric) {
	s.metrics.requests.Collect(ch)
	s.metrics.duration.Collect(ch)
	s.metrics.authFailures.Collect(ch)
	s.metrics.forwarded.Collect(ch)
	s.metrics.propagation.Collect(ch)
}

// serveMetrics serves the metrics of the whole node.
func (s *Server) serveMetrics(w *response, r *request) error {
	s.opts.Metrics.ServeHTTP(w, r.Request)
	return nil
}

// A healthStatus is the body of a successful health check.
type healthStatus struct {
	Status string `json:"status"`
}

func (s *Server) livez(w *response, _ *request) error {
	return w.json(http.StatusOK, healthStatus{"alive"})
}

func (s *Server) readyz(w *response, r *request) error {
	var maxStale time.Duration
	if v := r.query.Get("max_stale"); v != "" {
		var err error
		if maxStale, err = units.ParseDuration(v); err != nil || maxStale <= 0 {
			return api.NewProblem(api.KindBadParameter, "max_stale: want a duration like 30s").At("max_stale", v)
		}
	}
	if err := s.opts.Ready(maxStale); err != nil {
		return api.NewProblem(api.KindNotReady, "%s", err)
	}
	return w.json(http.StatusOK, healthStatus{"ready"})
}

func (s *Server) profileIndex(w *response, r *request) error {
	pprof.Index(w, r.Request)
	return nil
}

// profile serves one pprof profile. It omits cmdline, because the command line may contain
// credentials.
func (s *Server) profile(w *response, r *request) error {
	switch r.param {
	case "profile":
		pprof.Profile(w, r.Request)
	case "trace":
		pprof.Trace(w, r.Request)
	case "symbol":
		pprof.Symbol(w, r.Request)
	case "allocs", "block", "goroutine", "heap", "mutex", "threadcreate":
		pprof.Handler(r.param).ServeHTTP(w, r.Request)
	default:
		return api.NewProblem(api.KindNotFound, "there is no profile %q", api.Clip(r.param)).At("profile", r.param)
	}
	return nil
}
