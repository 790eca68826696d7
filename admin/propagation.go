package admin

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"turnout/api"
)

const (
	// propagationTimeout limits the wait for the other nodes to apply a write.
	propagationTimeout = 5 * time.Second

	// propagationSamples is the number of recent edits that [api.Propagation] summarizes. At most
	// one edit is measured per propagationInterval.
	propagationSamples  = 100
	propagationInterval = time.Second
)

// Response headers of a write with wait=everywhere.
const (
	everywhereHeader = "Turnout-Everywhere" // milliseconds spent waiting for the other nodes
	lateHeader       = "Turnout-Late"       // nodes that did not apply the write in time
)

// propagationStats is a ring buffer that records how long recent edits took to reach all nodes.
type propagationStats struct {
	mu      sync.Mutex
	samples []time.Duration
	next    int
	missing []string
}

func (e *propagationStats) add(took time.Duration, missing []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.missing = missing
	if len(e.samples) < propagationSamples {
		e.samples = append(e.samples, took)
		return
	}
	e.samples[e.next%propagationSamples] = took
	e.next++
}

func (e *propagationStats) summary() api.Propagation {
	e.mu.Lock()
	defer e.mu.Unlock()
	v := api.Propagation{Edits: len(e.samples), Missing: nonNil(e.missing)}
	if sorted := slices.Sorted(slices.Values(e.samples)); len(sorted) > 0 {
		at := func(share float64) float64 {
			return float64(sorted[int(share*float64(len(sorted)-1))].Microseconds()) / 1000
		}
		v.P50Millis, v.P99Millis = at(0.5), at(0.99)
	}
	return v
}

// awaitEverywhere waits until all other nodes have applied index, and returns the nodes that failed
// to do so within propagationTimeout. The requests are made as the principal by, which must be
// allowed to read links.
func (s *Server) awaitEverywhere(ctx context.Context, by principal, index uint64) (missing []string) {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(s.memberIDs(), func(id string) bool { return id == s.opts.NodeID })
	applied := make([]bool, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { applied[i] = s.awaitIndexOn(ctx, node, by, index) })
	}
	all.Wait()
	for i, node := range nodes {
		if !applied[i] {
			missing = append(missing, node)
		}
	}
	return missing
}

// awaitIndexOn waits until node has applied index, and reports whether it did. It uses an ordinary
// read with min_index.
func (s *Server) awaitIndexOn(ctx context.Context, node string, by principal, index uint64) bool {
	out, err := http.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
	if err != nil {
		return false
	}
	out.URL = &url.URL{Path: "/v1/links", RawQuery: "limit=1&min_index=" + strconv.FormatUint(index, 10)}
	out.Header.Set(forwardedHeader, s.opts.NodeID)
	out.Header.Set(principalHeader, by.String())
	res, err := s.sendToPeer(node, out)
	if err != nil {
		return false
	}
	a, err := readPeerResponse(res, maxForwardResponse)
	return err == nil && a.status == http.StatusOK
}

// applyWaitParam handles the parameter wait=everywhere, which delays a successful response until
// all nodes have applied the write.
func (s *Server) applyWaitParam(w *response, r *request) error {
	switch v := r.query.Get("wait"); v {
	case "":
		return nil
	case "everywhere":
	default:
		return api.NewProblem(api.KindBadParameter, "wait: want everywhere").At("wait", v)
	}
	w.beforeSuccess = func() {
		began := time.Now()
		missing := s.awaitEverywhere(r.Context(), r.caller, w.index)
		w.Header().Set(everywhereHeader, strconv.FormatInt(time.Since(began).Milliseconds(), 10))
		if len(missing) > 0 {
			w.Header().Set(lateHeader, strings.Join(missing, ", "))
		}
	}
	return nil
}

// MeasurePropagation runs until ctx is done. While this node is the leader, it samples how long
// edits take to reach all nodes.
func (s *Server) MeasurePropagation(ctx context.Context) error {
	ticker := time.NewTicker(propagationInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		next := s.opts.Store.AppliedIndex() + 1
		if s.opts.Store.WaitApplied(ctx, next) != nil {
			return nil
		}
		if leader, ok := s.opts.Store.Leader(); !ok || leader.ID != s.opts.NodeID || len(s.memberIDs()) < 2 {
			continue
		}
		began := time.Now()
		missing := s.awaitEverywhere(ctx, principal{id: rootID, scopes: []api.Scope{api.ScopeAdmin}}, next)
		if took := time.Since(began); took < propagationTimeout {
			s.propagation.add(took, missing)
			s.metrics.propagation.Observe(took.Seconds())
		} else {
			s.propagation.add(propagationTimeout, missing)
		}
	}
}

func (s *Server) getPropagation(w *response, _ *request) error {
	return w.json(http.StatusOK, s.propagation.summary())
}
