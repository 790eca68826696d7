package targetcheck

import (
	"cmp"
	"context"
	"slices"
	"time"
)

// handleResult updates the state of a host and its targets after a probe.
func (s *scheduler) handleResult(ctx context.Context, r completedProbe) {
	now := time.Now()
	h := s.host(r.target.hostname())
	s.inFlight--
	h.busy, h.private = false, r.private
	h.nextProbe = now.Add(s.delay(h, hostInterval))
	// A failure is judged by the last host, since an affiliate network redirects to many stores.
	name := s.hash(target{url: cmp.Or(r.redirectedTo, r.target.hostname())})
	if _, wasHealthy := s.healthyHosts[name]; r.verdict == broken && r.maybeBotBlock && !wasHealthy {
		r.verdict = unknown
	}
	s.checks.WithLabelValues(verdictNames[r.verdict]).Inc()
	if r.responded {
		s.recordResponse(r.target, now)
	}
	if r.verdict == healthy {
		s.healthyHosts[name] = struct{}{}
		s.healthyHosts[s.hash(target{url: r.target.hostname()})] = struct{}{}
	}
	if r.responded && !r.hostDown {
		s.clearSuspect(ctx, r.target.origin())
	}
	switch {
	case r.verdict == broken && r.hostDown:
		s.recordFailure(ctx, h, r.target.origin(), r.probeResult, now)
		s.postpone(r.target, now.Add(s.delay(h, retryInterval)))
		delete(s.checked, s.hash(r.target)) // the URL itself still needs to be checked
	case r.verdict == unknown:
		s.postpone(r.target, now.Add(s.delay(h, retryInterval)))
	case r.target.isOrigin(): // the host is up, and no link depends on its response for "/"
	case r.verdict == healthy:
		s.clearSuspect(ctx, r.target)
	default:
		s.recordFailure(ctx, h, r.target, r.probeResult, now)
	}
}

// postpone delays the next probe of p until at least the given time. It does nothing unless p is a
// suspect, meaning that its last probe failed.
func (s *scheduler) postpone(p target, at time.Time) {
	if suspected := s.suspects[p]; suspected != nil && suspected.nextProbe.Before(at) {
		suspected.nextProbe = at
	}
}

// recordResponse notes that the host of p has responded. isOnline uses this as evidence that the
// local network works.
func (s *scheduler) recordResponse(p target, now time.Time) {
	if s.lastResponses[0].target.url != "" && s.lastResponses[0].target.hostname() != p.hostname() {
		s.lastResponses[1] = s.lastResponses[0]
	}
	s.lastResponses[0] = response{p, now}
}

// isOnline reports whether the local network appears to work, so that a failed probe can be blamed
// on the named host.
//
// It returns true if another host has responded within onlineWindow. If another host last responded
// before that, isOnline queues a new probe of that host and returns false. If no other host has
// ever responded, isOnline reports whether the named host has responded before.
func (s *scheduler) isOnline(name string, now time.Time) bool {
	for _, a := range s.lastResponses {
		if a.target.url == "" || a.target.hostname() == name {
			continue
		}
		if now.Sub(a.at) <= onlineWindow {
			return true
		}
		other := s.host(a.target.hostname())
		if len(other.queue) == 0 || other.queue[0].target != a.target {
			other.queue = slices.Insert(other.queue, 0, candidate{target: a.target})
		}
		return false
	}
	return s.lastResponses[0].target.url != ""
}

// recordFailure counts a failure of p, and marks p as broken in the store after failureThreshold
// failures. Failures that may be caused by the local network don't count.
func (s *scheduler) recordFailure(ctx context.Context, h *host, p target, f probeResult, now time.Time) {
	suspected := s.suspects[p]
	if suspected == nil {
		suspected = new(suspect)
		s.suspects[p] = suspected
	}
	suspected.nextProbe = now.Add(s.delay(h, retryInterval))
	if !suspected.marked && !f.responded && !s.isOnline(p.hostname(), now) {
		return
	}
	suspected.failures++
	if suspected.failures < failureThreshold {
		return
	}
	if !suspected.marked || suspected.reason != f.reason {
		if err := s.targets.MarkTarget(ctx, p.url, f.reason); err != nil {
			s.logger.Warn("can't save a broken target yet; retrying", "target", p.url, "error", err)
			return
		}
		if !suspected.marked {
			s.logger.Warn("a target is broken", "target", p.url, "reason", f.reason)
		}
	}
	suspected.marked, suspected.reason = true, f.reason
	suspected.nextProbe = now.Add(s.delay(h, brokenInterval))
}

// clearSuspect forgets the failures of p. If p is marked as broken in the store, it also clears
// that mark.
func (s *scheduler) clearSuspect(ctx context.Context, p target) {
	suspected := s.suspects[p]
	if suspected == nil {
		return
	}
	if suspected.marked {
		if err := s.targets.MarkTarget(ctx, p.url, ""); err != nil {
			s.logger.Warn("can't save that a target works again; retrying", "target", p.url, "error", err)
			return
		}
		s.logger.Info("a target works again", "target", p.url)
	}
	delete(s.suspects, p)
}
