package overload

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
)

// A simulation is a server and its kernel, in steps of one millisecond. A dropped visitor
// retransmits after one and two seconds.
type simulation struct {
	port       *Port
	queue      *Queue[visitor] // nil for plain HTTP
	accept     []visitor       // the accept queue, for plain HTTP
	retries    map[int][]visitor
	share      float64
	dropped    uint32
	overflowed uint32
	exempt     bool // all visitors come from an exempt address
	filtered   bool // a filter has been attached at some time

	watched bool // the monitor would still be running
	now     int
	cpu     float64 // connections that the server can still serve in this step
	random  *rand.Rand
	arrived map[int]int   // by second of arrival
	waits   map[int][]int // of the visitors who were served in time, by second of arrival
}

type visitor struct {
	arrived int
	hash    float64
}

const (
	simulatedCapacity = 2000 // visitors per second
	timeoutMillis     = 3000
	rejectionCost     = 0.05 // as a share of a visit
)

func (s *simulation) backlog() (int, bool)            { return len(s.accept), len(s.accept) >= 4094 }
func (s *simulation) drops() (filtered, other uint32) { return s.dropped, s.overflowed }

func (s *simulation) filter(share float64, _ []netip.Addr) error {
	s.filtered = true
	if !s.exempt {
		s.share = share
	}
	return nil
}

func newSimulation(protocol Protocol) *simulation {
	s := &simulation{
		share: 1, random: rand.New(rand.NewPCG(1, 2)),
		retries: map[int][]visitor{}, arrived: map[int]int{}, waits: map[int][]int{},
	}
	s.port = newManualMonitor().addPort(protocol, s)
	if protocol != HTTP {
		s.queue = NewQueue[visitor](s.port)
	}
	return s
}

// run simulates Poisson arrivals at a multiple of the capacity. If stalled is set, the server does
// not run.
func (s *simulation) run(load float64, millis int, stalled bool) {
	for end := s.now + millis; s.now < end; s.now++ {
		for t := s.random.ExpFloat64(); t < load*simulatedCapacity/1000; t += s.random.ExpFloat64() {
			s.arrived[s.now/1000]++
			s.connect(visitor{s.now, s.random.Float64()})
		}
		for _, v := range s.retries[s.now] {
			s.connect(v)
		}
		if stalled {
			continue
		}
		s.serve()
		if s.now%100 == 99 {
			s.watched = s.port.monitor.step(at(s.now), tick, tick)
		}
	}
}

func (s *simulation) connect(v visitor) {
	switch {
	case v.hash > s.share || len(s.accept) == 4096:
		if v.hash > s.share {
			s.dropped++
		} else {
			s.overflowed++
		}
		if s.now-v.arrived < 2000 {
			s.retries[s.now+1000] = append(s.retries[s.now+1000], v)
		}
	case s.port.QueuesFull():
		s.port.Rejected()
		s.cpu -= rejectionCost / 2
	case s.queue != nil:
		s.queue.Push(v, false, at(s.now))
	default:
		s.accept = append(s.accept, v)
	}
}

func (s *simulation) serve() {
	for s.cpu = min(s.cpu, 0) + simulatedCapacity/1000; s.cpu > 0; s.cpu-- {
		v, ok := visitor{}, len(s.accept) > 0
		if s.queue != nil {
			v, ok = s.queue.Pop(at(s.now), func(visitor) { s.port.Rejected(); s.cpu -= rejectionCost })
		} else if ok {
			v, s.accept = s.accept[0], s.accept[1:]
		}
		if !ok {
			return
		}
		s.port.Served()
		if wait := s.now - v.arrived; wait < timeoutMillis {
			s.waits[v.arrived/1000] = append(s.waits[v.arrived/1000], wait)
		}
	}
}

// result summarizes the visitors who arrived in the seconds [from, to).
func (s *simulation) result(from, to int) (arrived, served, medianWait int) {
	var waits []int
	for second := from; second < to; second++ {
		arrived += s.arrived[second]
		waits = append(waits, s.waits[second]...)
	}
	if len(waits) == 0 {
		return arrived, 0, 0
	}
	slices.Sort(waits)
	return arrived, len(waits), waits[len(waits)/2]
}

func TestNoVisitorIsLostBelowCapacity(t *testing.T) {
	for _, protocol := range []Protocol{HTTP, HTTPS} {
		for name, script := range map[string]func(*simulation){
			"steady":       func(s *simulation) { s.run(0.97, 20_000, false) },
			"a burst":      func(s *simulation) { s.run(0.2, 1000, false); s.run(1000, 1, false) },
			"a short peak": func(s *simulation) { s.run(0.2, 1000, false); s.run(2, 300, false) },
			"a stall":      func(s *simulation) { s.run(0.3, 1000, false); s.run(0.3, 1000, true) },
		} {
			s := newSimulation(protocol)
			script(s)
			s.run(0.3, 5000, false)
			if arrived, served, _ := s.result(0, s.now/1000-1); served != arrived || s.filtered {
				t.Errorf("%v, %s: %d of %d were served; filtered: %t", protocol, name, served, arrived, s.filtered)
			}
		}
	}
}

func TestAcceptQueueOverflowIsReported(t *testing.T) {
	s := newSimulation(HTTP)
	s.exempt = true
	s.run(3, 8000, false)
	if status := s.port.monitor.Status(at(s.now)); status.Lost < simulatedCapacity {
		t.Errorf("the status is %+v, want at least %d lost visitors a second", status, simulatedCapacity)
	}
}

func TestQueueLimitEndsWithTheOverload(t *testing.T) {
	s := newSimulation(HTTPS)
	s.exempt = true
	s.run(5, 5000, false)
	if s.port.queueLimit.Load() == 0 {
		t.Fatal("a flooded port has no queue limit")
	}
	for s.watched {
		s.run(0, 100, false)
	}
	if limit := s.port.queueLimit.Load(); limit != 0 {
		t.Errorf("the monitor has stopped, but the queue limit is still %d", limit)
	}
}

func TestPriorityLaneDoesNotFillTheQueues(t *testing.T) {
	s := newSimulation(HTTPS)
	s.port.queueLimit.Store(1)
	s.queue.Push(visitor{}, true, at(0))
	if s.port.QueuesFull() {
		t.Error("a priority connection makes the port reject visitors")
	}
	s.queue.Push(visitor{}, false, at(0))
	if !s.port.QueuesFull() {
		t.Error("the queues are not full at their limit")
	}
}

func TestOverloadSendsHTTP3VisitorsToTCP(t *testing.T) {
	for _, allowed := range []bool{true, false} {
		tcp, udp := newSimulation(HTTPS), &simulation{share: 1}
		m := tcp.port.monitor
		m.allowCheap = allowed
		port := m.addPort(HTTP3, udp)
		check := func(when string, want bool) {
			t.Helper()
			if got := m.CheapHandshakes(); got != want {
				t.Errorf("allowed %t, %s: cheap handshakes = %t, want %t", allowed, when, got, want)
			}
			if want && udp.share != 0 || !want && udp.share != 1 {
				t.Errorf("allowed %t, %s: the UDP port admits a share of %v", allowed, when, udp.share)
			}
		}
		tcp.run(0.9, 3000, false)
		check("below the capacity", false)
		tcp.run(2, 1000, false)
		check("overloaded", allowed)
		udp.dropped += 1000
		for tcp.watched {
			tcp.run(0, 100, false)
		}
		check("afterwards", false)
		if n := port.dropped.Load(); n != 0 {
			t.Errorf("%d visitors who were sent to TCP count as lost", n)
		}
	}
}
