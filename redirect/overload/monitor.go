package overload

import (
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// tick is the unit of time in which the monitor measures rates.
	tick = 100 * time.Millisecond

	// pause is the time between two adjustments of the filters. It is shorter than the usual period of
	// a CPU quota, so that the monitor of a throttled process runs in every period instead of every
	// second one.
	pause = 80 * time.Millisecond

	// reportFor is how long overload is reported after the last visitor was turned away.
	reportFor = 10 * time.Second

	// cheapFor is how long handshakes stay cheap after the last sign of overload. Cheap handshakes may
	// themselves end the overload, so this is also how often a node tries the full ones again.
	cheapFor = 10 * time.Second

	// decay is the factor by which old measurements are multiplied at each step, so that a [Status]
	// reflects the last few seconds.
	decay = 0.97
)

// A Monitor watches the ports of a node while any of them has a backlog. It implements
// [prometheus.Collector] and is safe for concurrent use.
type Monitor struct {
	logger  *slog.Logger
	running atomic.Bool // set while the goroutine runs, and permanently after Close
	done    chan struct{}
	wg      sync.WaitGroup

	priorities priorities // the addresses that have priority on all ports
	allowCheap bool
	cheap      atomic.Bool // the result of CheapHandshakes

	mu         sync.Mutex // guards the following fields
	ports      []*Port
	closed     bool
	lastLoss   time.Time
	cheapUntil time.Time
	// These sums cover the current period of overload. They are multiplied by decay at each step.
	served, lost, cpuSeconds, seconds float64
}

// NewMonitor returns a monitor without ports. Unless allowCheap is set, [Monitor.CheapHandshakes] is always false.
func NewMonitor(logger *slog.Logger, allowCheap bool) *Monitor {
	return &Monitor{logger: logger, allowCheap: allowCheap, done: make(chan struct{})}
}

// CheapHandshakes reports whether the node is so short of CPU time that visitors should get the cheapest kind of
// connection. Meanwhile, the kernel drops all new HTTP/3 connections that have no priority.
func (m *Monitor) CheapHandshakes() bool { return m.cheap.Load() }

// AddPort starts tracking a listening socket and returns its Port. If conn is nil, no filter can be
// attached to the port.
func (m *Monitor) AddPort(protocol Protocol, conn syscall.RawConn) *Port {
	return m.addPort(protocol, newSocket(conn, protocol == HTTP3))
}

func (m *Monitor) addPort(protocol Protocol, s socket) *Port {
	p := &Port{monitor: m, protocol: protocol, socket: s, share: 1}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ports = append(m.ports, p)
	return p
}

// Close stops the monitor and waits for its goroutine.
func (m *Monitor) Close() {
	m.mu.Lock()
	if !m.closed {
		m.closed = true
		m.running.Store(true)
		close(m.done)
	}
	m.mu.Unlock()
	m.wg.Wait()
}

// start starts the monitor's goroutine unless it is running.
func (m *Monitor) start() {
	if m.running.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.running.Swap(true) {
		return
	}
	for _, p := range m.ports {
		rejected := p.last.rejected // keep the rejection that may have caused this call
		p.last = p.sample()
		p.capacity = 0
		p.surplusTicks = 0
		p.last.rejected = rejected
	}
	m.wg.Go(m.run)
}

func (m *Monitor) run() {
	cpuBefore, before := cpuTime(), time.Now()
	timer := time.NewTimer(pause)
	defer timer.Stop()
	for {
		select {
		case <-m.done:
			return
		case <-timer.C:
		}
		// Read the clock last. Asking for the CPU time makes the kernel check the process's CPU quota,
		// which may suspend it for a whole period.
		cpu, now := cpuTime(), time.Now()
		if !m.step(now, now.Sub(before), cpu-cpuBefore) {
			return
		}
		before, cpuBefore = now, cpu
		timer.Reset(pause) // only now, so that two samples are never close together
	}
}

// step adjusts the filters of all ports and reports whether any port still needs watching. The
// elapsed and cpu arguments are the wall time and the CPU time since the previous step.
func (m *Monitor) step(now time.Time, elapsed, cpu time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	var served, lost float64
	for _, p := range m.ports {
		s, l := p.adjust(now, float64(max(elapsed, pause))/float64(tick))
		served, lost = served+s, lost+l
	}
	if lost > 0 {
		if now.Sub(m.lastLoss) > reportFor {
			m.served = 0
			m.lost = 0
			m.cpuSeconds = 0
			m.seconds = 0
			m.logger.Warn("the node is overloaded and is turning visitors away")
		}
		m.lastLoss = now
	}
	if now.Sub(m.lastLoss) < overloadedFor {
		m.served, m.lost = m.served*decay+served, m.lost*decay+lost
		m.cpuSeconds, m.seconds = m.cpuSeconds*decay+cpu.Seconds(), m.seconds*decay+elapsed.Seconds()
	}
	if m.allowCheap && (lost > 0 || slices.ContainsFunc(m.ports, (*Port).fallingBehind)) {
		m.cheapUntil = now.Add(cheapFor)
	}
	m.cheap.Store(now.Before(m.cheapUntil))
	active := lost > 0 || m.cheap.Load() || slices.ContainsFunc(m.ports, (*Port).needsWatching)
	m.running.Store(active || m.closed)
	return active
}

// A Status describes the latest few seconds of overload. It is zero if the node is not overloaded.
type Status struct {
	Served float64 // new visitors served per second
	Lost   float64 // new visitors turned away per second
	// MissingCores estimates how many more cores are needed to serve the lost visitors. It assumes
	// that a lost visitor would cost as much CPU time as a served one.
	MissingCores float64
}

// Status returns the overload status as of now.
func (m *Monitor) Status(now time.Time) Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Sub(m.lastLoss) > reportFor {
		return Status{}
	}
	return Status{
		Served:       m.served / m.seconds,
		Lost:         m.lost / m.seconds,
		MissingCores: m.cpuSeconds / m.seconds * m.lost / max(m.served, 1),
	}
}

var (
	descLost = prometheus.NewDesc("turnout_redirect_overload_rejected_total",
		"Visitors turned away for lack of CPU time. The count is exact for stage=\"queue\", and an estimate for stage=\"kernel\".",
		[]string{"protocol", "stage"}, nil)
	descQueued = prometheus.NewDesc("turnout_redirect_waiting_connections",
		"New connections that are waiting for CPU time.", []string{"protocol"}, nil)
	descMissing = prometheus.NewDesc("turnout_redirect_missing_cores",
		"Estimated number of additional cores that the node needs to serve all visitors. It is 0 unless the node is overloaded.", nil, nil)
	descCheap = prometheus.NewDesc("turnout_redirect_cheap_handshakes",
		"1 while an overloaded node sends visitors from HTTP/3 to TCP and leaves out the post-quantum key exchange.", nil, nil)
)

// Describe implements [prometheus.Collector].
func (m *Monitor) Describe(ch chan<- *prometheus.Desc) {
	ch <- descLost
	ch <- descQueued
	ch <- descMissing
	ch <- descCheap
}

// Collect implements [prometheus.Collector].
func (m *Monitor) Collect(ch chan<- prometheus.Metric) {
	var totals [numProtocols]struct{ rejected, dropped, waiting float64 }
	m.mu.Lock()
	for _, p := range m.ports {
		t := &totals[p.protocol]
		t.rejected += float64(p.rejected.Load())
		t.dropped += float64(p.dropped.Load())
		t.waiting += float64(p.sample().backlog)
	}
	m.mu.Unlock()
	for protocol := range numProtocols {
		t, name := totals[protocol], protocol.String()
		ch <- prometheus.MustNewConstMetric(descLost, prometheus.CounterValue, t.rejected, name, "queue")
		ch <- prometheus.MustNewConstMetric(descLost, prometheus.CounterValue, t.dropped, name, "kernel")
		ch <- prometheus.MustNewConstMetric(descQueued, prometheus.GaugeValue, t.waiting, name)
	}
	ch <- prometheus.MustNewConstMetric(descMissing, prometheus.GaugeValue, m.Status(time.Now()).MissingCores)
	cheap := 0.0
	if m.CheapHandshakes() {
		cheap = 1
	}
	ch <- prometheus.MustNewConstMetric(descCheap, prometheus.GaugeValue, cheap)
}
