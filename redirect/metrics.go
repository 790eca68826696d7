package redirect

import (
	"cmp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"turnout/clicklog/click"
	"turnout/redirect/overload"
)

// kindNone is the click kind of responses that are not recorded.
const kindNone = click.KindMiss + 1

// statuses lists every status that the server sends, in the order of their counters.
var statuses = [...]int{200, 301, 302, 303, 307, 308, 400, 403, 404, 405, 408, 410, 413, 414, 417, 429, 431, 500, 503, 505}

// A shard holds the counters for a subset of the connections. Sharding reduces contention on cache
// lines.
type shard struct {
	requests          [int(kindNone) + 1][len(statuses)]atomic.Uint64
	untrustedForwards atomic.Uint64 // requests forwarded by an untrusted proxy
	merged            atomic.Uint64 // requests for which a proxy or CDN was recorded as the visitor
	_                 [64]byte      // prevents false sharing with the next shard
}

// shards is the number of shards. It must be a power of two.
const shards = 16

type metrics struct {
	slot   [600]uint8 // maps a status to its index in statuses
	shards [shards]shard
	next   atomic.Uint32

	faults        [faults]atomic.Uint64
	panics        atomic.Uint64
	unlogged      atomic.Uint64
	logRefusals   atomic.Uint64
	excess        atomic.Uint64
	acceptErrors  atomic.Uint64
	firstResponse *prometheus.HistogramVec
	byProtocol    [overload.HTTP3 + 1]prometheus.Observer // the children of firstResponse
	postbacks     *prometheus.CounterVec
}

func newMetrics() *metrics {
	m := &metrics{postbacks: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "turnout_postbacks_total",
		Help: "Postbacks answered, by outcome.",
	}, []string{"result"})}
	m.firstResponse = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "turnout_redirect_first_response_seconds",
		Help:    "Time from accepting a connection to its first response, including the wait for CPU time and the handshake's round trips.",
		Buckets: []float64{.001, .005, .01, .025, .05, .1, .25, .5, 1, 2, 5},
	}, []string{"protocol"})
	for p := range m.byProtocol {
		m.byProtocol[p] = m.firstResponse.WithLabelValues(overload.Protocol(p).String())
	}
	for i, status := range statuses {
		m.slot[status] = uint8(i)
	}
	return m
}

// nextShard returns the shard for a new connection.
func (m *metrics) nextShard() *shard { return &m.shards[m.next.Add(1)%shards] }

// count counts a response.
func (m *metrics) count(s *shard, kind click.Kind, status int) {
	s.requests[kind][m.slot[status]].Add(1)
}

// timeFirstResponse records the time from accepting c to its first response. It does nothing for
// later responses.
func (s *Server) timeFirstResponse(c *conn, now time.Time) {
	if c.accepted != 0 {
		s.metrics.byProtocol[c.listener.protocol].Observe(time.Duration(s.conns.stamp(now) - c.accepted).Seconds())
		c.accepted = 0
	}
}

// totals returns the total number of responses, and the number of requests in which a proxy was
// recorded as the visitor.
func (m *metrics) totals() (all, merged uint64) {
	for i := range m.shards {
		merged += m.shards[i].merged.Load()
		for kind := range m.shards[i].requests {
			for status := range m.shards[i].requests[kind] {
				all += m.shards[i].requests[kind][status].Load()
			}
		}
	}
	return all, merged
}

// countPostback counts the outcome of a postback, whether or not it was valid.
func (m *metrics) countPostback(a *PostbackResponse) {
	m.postbacks.WithLabelValues(cmp.Or(a.Result, strings.ReplaceAll(a.Problem, "-", "_"))).Inc()
}

// Descriptors of the metrics that Collect computes.
var (
	descRequests = prometheus.NewDesc("turnout_redirect_requests_total",
		"Answers to visitors, by kind of click (none: not recorded) and status.", []string{"kind", "status"}, nil)
	descFaults = prometheus.NewDesc("turnout_redirect_bad_requests_total",
		"Requests that were rejected or aborted before a lookup, by reason.", []string{"reason"}, nil)
	descPanics = prometheus.NewDesc("turnout_redirect_panics_total",
		"Requests that ended in a panic and a 500.", nil, nil)
	descUnlogged = prometheus.NewDesc("turnout_redirect_unlogged_total",
		"Answers whose clicks could not be logged.", nil, nil)
	descLogRefusals = prometheus.NewDesc("turnout_redirect_log_refusals_total",
		"Visitors who got a 503 because their clicks could not be logged.", nil, nil)
	descExcess = prometheus.NewDesc("turnout_redirect_aggregated_misses_total",
		"Misses beyond the limit, which share records.", nil, nil)
	descAcceptErrors = prometheus.NewDesc("turnout_redirect_accept_errors_total",
		"Errors when accepting connections.", nil, nil)
	descUntrustedForwards = prometheus.NewDesc("turnout_redirect_untrusted_forwarded_total",
		"Requests with X-Forwarded-For or Forwarded from addresses that are not trusted proxies. A few are normal, from visitors' own proxies. If they are your load balancer's, add it with --trusted-proxy.", nil, nil)
	descOpen = prometheus.NewDesc("turnout_redirect_open_connections",
		"Open connections.", nil, nil)
	descAccepted = prometheus.NewDesc("turnout_redirect_connections_total",
		"Accepted connections.", nil, nil)
	descRejected = prometheus.NewDesc("turnout_redirect_rejected_connections_total",
		"Rejected connections, by reason.", []string{"reason"}, nil)
	descDisplaced = prometheus.NewDesc("turnout_redirect_displaced_connections_total",
		"Idle connections that were closed to make room for new ones.", nil, nil)
)

// Describe implements [prometheus.Collector].
func (s *Server) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descRequests, descFaults, descPanics, descUnlogged, descLogRefusals,
		descExcess, descAcceptErrors, descUntrustedForwards, descOpen, descAccepted, descRejected, descDisplaced} {
		ch <- d
	}
	s.metrics.postbacks.Describe(ch)
	s.metrics.firstResponse.Describe(ch)
	s.overload.Describe(ch)
}

// Collect implements [prometheus.Collector].
func (s *Server) Collect(ch chan<- prometheus.Metric) {
	counter := func(d *prometheus.Desc, v uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
	}
	m := s.metrics
	for kind := range kindNone + 1 {
		for i, status := range statuses {
			var n uint64
			for j := range m.shards {
				n += m.shards[j].requests[kind][i].Load()
			}
			if n > 0 {
				counter(descRequests, n, kindName(kind), strconv.Itoa(status))
			}
		}
	}
	for f := range faults {
		counter(descFaults, m.faults[f].Load(), faultKinds[f].name)
	}
	counter(descPanics, m.panics.Load())
	counter(descUnlogged, m.unlogged.Load())
	counter(descLogRefusals, m.logRefusals.Load())
	counter(descExcess, m.excess.Load())
	counter(descAcceptErrors, m.acceptErrors.Load())
	var forwards uint64
	for i := range m.shards {
		forwards += m.shards[i].untrustedForwards.Load()
	}
	counter(descUntrustedForwards, forwards)
	m.postbacks.Collect(ch)
	m.firstResponse.Collect(ch)
	s.overload.Collect(ch)
	s.conns.collect(ch, counter)
}

func kindName(k click.Kind) string {
	if k == kindNone {
		return "none"
	}
	return k.String()
}

func (r *registry) collect(ch chan<- prometheus.Metric, counter func(*prometheus.Desc, uint64, ...string)) {
	r.mu.Lock()
	open := len(r.open)
	accepted := r.accepted
	rejected := r.rejected
	displaced := r.displaced
	r.mu.Unlock()
	ch <- prometheus.MustNewConstMetric(descOpen, prometheus.GaugeValue, float64(open))
	counter(descAccepted, accepted)
	counter(descDisplaced, displaced)
	for why := admitted + 1; why < rejections; why++ {
		counter(descRejected, rejected[why], rejectionNames[why])
	}
}
