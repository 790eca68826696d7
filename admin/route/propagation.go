package route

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
	v := api.Propagation{Edits: len(e.samples), Missing: NonNil(e.missing)}
	if sorted := slices.Sorted(slices.Values(e.samples)); len(sorted) > 0 {
		at := func(share float64) float64 {
			return float64(sorted[int(share*float64(len(sorted)-1))].Microseconds()) / 1000
		}
		v.P50Millis, v.P99Millis = at(0.5), at(0.99)
	}
	return v
}

// awaitEverywhere waits until all other nodes have applied index, and returns the nodes that failed
// to do so within propagationTimeout. The requests are made as the caller by, which must be
// allowed to read links.
func (rt *Router) awaitEverywhere(ctx context.Context, by Caller, index uint64) (missing []string) {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(rt.MemberIDs(), func(id string) bool { return id == rt.NodeID })
	applied := make([]bool, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { applied[i] = rt.awaitIndexOn(ctx, node, by, index) })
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
func (rt *Router) awaitIndexOn(ctx context.Context, node string, by Caller, index uint64) bool {
	out, err := http.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
	if err != nil {
		return false
	}
	out.URL = &url.URL{Path: "/v1/links", RawQuery: "limit=1&min_index=" + strconv.FormatUint(index, 10)}
	out.Header.Set(ForwardedHeader, rt.NodeID)
	out.Header.Set(CallerHeader, by.String())
	res, err := rt.sendToPeer(node, out)
	if err != nil {
		return false
	}
	a, err := readPeerResponse(res, maxForwardResponse)
	return err == nil && a.Status == http.StatusOK
}

// applyWaitParam handles the parameter wait=everywhere, which delays a successful response until
// all nodes have applied the write.
func (rt *Router) applyWaitParam(w *Response, r *Request) error {
	switch v := r.Query.Get("wait"); v {
	case "":
		return nil
	case "everywhere":
	default:
		return api.NewProblem(api.KindBadParameter, "wait: want everywhere").At("wait", v)
	}
	w.beforeSuccess = func() {
		began := time.Now()
		missing := rt.awaitEverywhere(r.Context(), r.Caller, w.index)
		w.Header().Set(everywhereHeader, strconv.FormatInt(time.Since(began).Milliseconds(), 10))
		if len(missing) > 0 {
			w.Header().Set(lateHeader, strings.Join(missing, ", "))
		}
	}
	return nil
}

// MeasurePropagation runs until ctx is done. While this node is the leader, it samples how long
// edits take to reach all nodes.
func (rt *Router) MeasurePropagation(ctx context.Context) error {
	ticker := time.NewTicker(propagationInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		next := rt.store.AppliedIndex() + 1
		if rt.store.WaitApplied(ctx, next) != nil {
			return nil
		}
		if leader, ok := rt.store.Leader(); !ok || leader.ID != rt.NodeID || len(rt.MemberIDs()) < 2 {
			continue
		}
		began := time.Now()
		missing := rt.awaitEverywhere(ctx, Caller{ID: RootID, Scopes: []api.Scope{api.ScopeAdmin}}, next)
		if took := time.Since(began); took < propagationTimeout {
			rt.propagation.add(took, missing)
			rt.metrics.propagation.Observe(took.Seconds())
		} else {
			rt.propagation.add(propagationTimeout, missing)
		}
	}
}

// PropagationSummary returns how long recent edits took to reach all nodes.
func (rt *Router) PropagationSummary() api.Propagation { return rt.propagation.summary() }
