package targetcheck

import (
	"context"
	"hash/maphash"
	"sync"
	"time"

	"turnout/internal/background"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// These are the scheduler's intervals and limits. Hosts in private networks belong to the operator
// and may be probed more often. For them, hostInterval, retryInterval and brokenInterval are capped
// at the configured check interval.
const (
	hostInterval   = time.Minute      // between probes of one host
	retryInterval  = 5 * time.Minute  // before probing a target again after a failure
	brokenInterval = 15 * time.Minute // between probes of a broken target
	planInterval   = time.Hour
	// The time between plans is at least planCostFactor times as long as it takes to make a plan.
	planCostFactor = 100
	onlineWindow   = 2 * retryInterval // how long a response proves that the local network works

	failureThreshold = 3
	maxInFlight      = 8 // concurrent probes
	// The scheduler's checked and healthyHosts sets are cleared when they grow beyond maxHashes
	// entries.
	maxHashes = 100_000
)

// A scheduler decides which targets the leader probes next, and tracks their failures. It is
// discarded when the node loses leadership or the check interval changes.
type scheduler struct {
	*Checker
	checkInterval time.Duration

	hosts    map[string]*host    // by host name
	suspects map[target]*suspect // targets that have failed or are marked as broken
	seed     maphash.Seed
	checked  map[uint64]struct{} // hashes of the targets probed in this round
	// healthyHosts holds a hash of each host name for which a probe has succeeded.
	healthyHosts map[uint64]struct{}
	roundEnd     time.Time
	nextPlan     time.Time
	// lastResponses holds the most recent responses from two different hosts, newest first.
	lastResponses [2]response

	inFlight int
	results  chan completedProbe
}

// A host holds the probe queue and the rate limit of one host name.
type host struct {
	queue     []candidate
	nextProbe time.Time // earliest time of the next probe
	busy      bool      // a probe is in flight
	private   bool
}

// A suspect is a target whose last probe failed.
type suspect struct {
	failures  int
	reason    string
	marked    bool // marked as broken in the store
	nextProbe time.Time
}

type response struct {
	target target
	at     time.Time
}

type completedProbe struct {
	target target
	probeResult
}

func newScheduler(c *Checker, interval time.Duration) *scheduler {
	return &scheduler{
		Checker: c, checkInterval: interval,
		hosts: map[string]*host{}, suspects: map[target]*suspect{}, seed: maphash.MakeSeed(), checked: map[uint64]struct{}{}, healthyHosts: map[uint64]struct{}{},
		results: make(chan completedProbe),
	}
}

// run schedules probes until ctx is done, the node loses leadership, or the check interval changes.
func (s *scheduler) run(ctx context.Context, ticks <-chan time.Time) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	probe := func(p target) {
		wg.Go(func() {
			f := s.probe(ctx, p.requestURL())
			select {
			case s.results <- completedProbe{p, f}:
			case <-ctx.Done():
			}
		})
	}
	for s.interval() == s.checkInterval {
		now := time.Now()
		if !now.Before(s.nextPlan) {
			s.plan(ctx, now)
		}
		s.startProbes(now, probe)
		select {
		case <-ctx.Done():
			return
		case r := <-s.results:
			s.handleResult(ctx, r)
		case <-ticks:
		}
	}
}

// plan scans all links to choose the targets to probe next. It also forgets the failures of targets
// that no link refers to anymore.
func (s *scheduler) plan(ctx context.Context, now time.Time) {
	s.nextPlan = now.Add(min(s.checkInterval, planInterval))
	if !now.Before(s.roundEnd) || len(s.checked) > maxHashes {
		s.roundEnd = now.Add(s.checkInterval)
		clear(s.checked)
	}
	if len(s.healthyHosts) > maxHashes {
		clear(s.healthyHosts)
	}
	for _, b := range s.targets.BrokenTargets() {
		if p := parseTarget(b.URL); s.suspects[p] == nil {
			s.suspects[p] = &suspect{failures: failureThreshold, reason: b.Reason, marked: true, nextProbe: now}
		}
	}
	next, used := newPlan(), map[target]bool{}
	var err error
	background.Run(func() {
		_, err = s.store.Export(ctx, raftstore.ExportQuery{}, func(l *link.Link) error {
			for _, sample := range l.Samples() {
				p := sampleTarget(sample)
				for _, known := range []target{p, p.origin()} {
					if s.suspects[known] != nil {
						used[known] = true
					}
				}
				if _, done := s.checked[s.hash(p)]; !done && l.Enabled && s.suspects[p] == nil {
					next.add(p, l.Fallback != nil)
				}
			}
			return nil
		})
	})
	if err != nil {
		return // the store is closing, or reports the error itself
	}
	if earliest := time.Now().Add(planCostFactor * time.Since(now)); s.nextPlan.Before(earliest) {
		s.nextPlan = earliest // scanning a million links takes a second or two
	}
	for p := range s.suspects {
		if !used[p] {
			s.clearSuspect(ctx, p)
		}
	}
	for name, h := range s.hosts {
		h.queue = nil
		if next.hosts[name] == nil && !h.busy && now.After(h.nextProbe.Add(planInterval)) {
			delete(s.hosts, name)
		}
	}
	for name, list := range next.hosts {
		s.host(name).queue = sortByRank(list)
	}
}

func (s *scheduler) hash(p target) uint64 { return maphash.String(s.seed, p.url) }

func (s *scheduler) host(name string) *host {
	h := s.hosts[name]
	if h == nil {
		h = new(host)
		s.hosts[name] = h
	}
	return h
}

// startProbes starts a probe for each host that is due, up to maxInFlight. Targets whose last probe
// failed go first.
func (s *scheduler) startProbes(now time.Time, probe func(target)) {
	start := func(h *host, p target) {
		h.busy = true
		s.inFlight++
		probe(p)
	}
	for p, suspected := range s.suspects {
		if s.inFlight == maxInFlight {
			return
		}
		if h := s.host(p.hostname()); !h.busy && !now.Before(h.nextProbe) && !now.Before(suspected.nextProbe) {
			start(h, p)
		}
	}
	for _, h := range s.hosts {
		if s.inFlight == maxInFlight {
			return
		}
		if h.busy || now.Before(h.nextProbe) || len(h.queue) == 0 {
			continue
		}
		p := h.queue[0].target
		if suspected := s.suspects[p.origin()]; suspected == nil || !suspected.marked {
			h.queue = h.queue[1:]
			s.checked[s.hash(p)] = struct{}{}
			start(h, p)
		}
	}
}

// delay returns d, capped at the check interval if h is in a private network.
func (s *scheduler) delay(h *host, d time.Duration) time.Duration {
	if h.private {
		return min(d, s.checkInterval)
	}
	return d
}
