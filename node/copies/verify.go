package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"

	"turnout/internal/background"
	"turnout/internal/retry"
	"turnout/raftstore/state/datasets"
)

const (
	// verifyInterval is the pause between two passes over a growing dataset, and
	// finishedVerifyInterval that for the others.
	verifyInterval         = 10 * time.Minute
	finishedVerifyInterval = 24 * time.Hour

	// verifyRestFactor is the ratio of rest to work. It limits the use of a core and of the disk.
	verifyRestFactor = 200
	// verifyCredit is how much rest can be saved up, so that a small node is verified in one go.
	verifyCredit = 2 * time.Minute
	// maxVerifyRest limits the rest, since a step may only have waited for a disk that hung.
	maxVerifyRest = 12 * time.Hour

	// requestLifetime is how long a pass counts for the purpose for which it was requested.
	requestLifetime = 10 * time.Minute
)

// An inspection is the state of the verification and repair of one dataset on this node. A pass reads
// all files of the dataset, one per step.
type inspection struct {
	// These fields are only used by the goroutine of [Manager.inspectAll].
	component int    // index of the component that is being verified
	position  uint64 // within that component
	failure   error  // why a file couldn't be read during the current pass
	nextPass  time.Time
	retryAt   time.Time // when to repeat a failed repair

	mu              sync.Mutex // guards the remaining fields
	begun, finished int        // numbers of the latest passes
	requests        map[string]*passRequest
	unreadable      error    // the failure of the last finished pass
	losses          []string // what was missing after the last attempt to repair
	unrepaired      error    // why that attempt is to be repeated, or nil if no copy has the rest
	donors          []string // the members that the attempt could ask
}

// A passRequest asks for a pass without rests.
type passRequest struct {
	pass    int       // number of the pass
	expires time.Time // zero until the pass has finished
}

// inspection returns the inspection of a dataset.
func (m *Manager) inspection(id string) *inspection {
	in, ok := m.inspections.Load(id)
	if !ok {
		in, _ = m.inspections.LoadOrStore(id, &inspection{requests: map[string]*passRequest{}})
	}
	return in.(*inspection)
}

// inspectAll verifies and repairs the datasets on this node until the Manager stops.
func (m *Manager) inspectAll() {
	background.Demote() // redirects take priority
	var restUntil time.Time
	for delay := time.Duration(0); retry.Sleep(m.ctx, delay); {
		delay = registryInterval
		open := map[string]bool{m.ownID(): true}
		for _, w := range m.allWorkers() {
			if w.mu.TryRLock() {
				open[w.id] = w.source != nil
				w.mu.RUnlock()
			}
		}
		for id, isOpen := range open {
			in := m.inspection(id)
			due, repairing := in.due(m.o.VerifyInterval > 0 || time.Now().After(restUntil))
			if !due && !repairing && (!isOpen || m.isIdle(id)) {
				continue
			}
			began := time.Now()
			_ = m.use(id, func(s *source) error { // The worker reports a copy that can't be opened.
				_ = s.Log.VerifyEnd(m.ctx) // The next pass reports a lasting failure.
				passEnded := due && m.verifyStep(s, in)
				if due {
					rest := max(time.Until(restUntil), -verifyCredit) + verifyRestFactor*time.Since(began)
					delay, restUntil = 0, time.Now().Add(min(rest, maxVerifyRest))
				}
				m.repair(id, s, in, passEnded)
				if passEnded {
					m.finishPass(id, in)
				}
				return nil
			})
		}
		m.journal.update(m)
	}
}

// isIdle reports whether a dataset no longer grows, and no query has found damage in it. Using it would
// keep it open needlessly.
func (m *Manager) isIdle(id string) bool {
	d, _ := m.o.Registry.Dataset(id)
	_, suspect := m.suspects.LoadAndDelete(id)
	return id != m.ownID() && !d.Live() && !suspect
}

// due reports whether it is time for the next step, and whether it is time to repeat a repair. rested
// is false if only requested passes may proceed.
func (in *inspection) due(rested bool) (step, repair bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	wanted := 0
	for _, r := range in.requests {
		wanted = max(wanted, r.pass)
	}
	step = wanted > in.finished || rested && time.Now().After(in.nextPass)
	if step && (in.begun == in.finished || in.begun < wanted) {
		in.begun++
		in.component = 0
		in.position = 0
		in.failure = nil
	}
	return step, in.unrepaired != nil && time.Now().After(in.retryAt)
}

// verifyStep verifies the next file of a dataset, and reports whether it was the last.
func (m *Manager) verifyStep(s *source, in *inspection) bool {
	components := s.components()
	next, err := components[in.component].Verify(m.ctx, in.position)
	in.position, in.failure = next, cmp.Or(in.failure, err)
	if next == 0 {
		in.component++
	}
	return in.component == len(components)
}

func (m *Manager) finishPass(id string, in *inspection) {
	interval := verifyInterval
	if d, _ := m.o.Registry.Dataset(id); !d.Live() {
		interval = finishedVerifyInterval
	}
	if in.failure != nil && !m.stopping.Load() {
		m.o.Logger.Warn("can't verify all click data; retrying later", "dataset", id, "error", in.failure)
	}
	m.metrics.verifications.Inc()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.finished = in.begun
	in.unreadable = in.failure
	in.nextPass = time.Now().Add(cmp.Or(m.o.VerifyInterval, interval))
	for _, r := range in.requests {
		switch {
		case r.pass > in.finished || !r.expires.IsZero():
		case in.failure != nil:
			r.expires = time.Now().Add(reopenDelay)
		default:
			r.expires = time.Now().Add(requestLifetime)
		}
	}
}

var errVerifying = errors.New("the files are being verified")

// checkVerified returns nil if the dataset has been verified since the first call with the same purpose,
// and lacks nothing that another member has. It starts the verification, but doesn't wait for it.
func (in *inspection) checkVerified(purpose string) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	maps.DeleteFunc(in.requests, func(_ string, r *passRequest) bool { return !r.expires.IsZero() && time.Now().After(r.expires) })
	if in.requests[purpose] == nil {
		in.requests[purpose] = &passRequest{pass: in.begun + 1}
	}
	if in.requests[purpose].pass > in.finished {
		return errVerifying
	}
	return cmp.Or(in.unrepaired, in.unreadable)
}

// checkVerifiedOn is like [inspection.checkVerified] for the files of d on any member.
func (m *Manager) checkVerifiedOn(ctx context.Context, node string, d datasets.Dataset, purpose string) error {
	var problem string
	if node == m.o.NodeID {
		problem = m.verificationProblem(d.ID(), purpose)
	} else if err := m.callJSON(ctx, node, verifyPath, request{Dataset: d.ID(), Purpose: purpose}, &problem); err != nil {
		if status, ok := errors.AsType[*statusError](err); !ok || status.code != http.StatusNotFound { // Older versions can't verify.
			return err
		}
	}
	if problem != "" {
		return fmt.Errorf("the clicks of node %s on node %s: %s", d.Node, node, problem)
	}
	return nil
}

func (m *Manager) verificationProblem(id, purpose string) string {
	if err := m.use(id, func(*source) error { return m.inspection(id).checkVerified(purpose) }); err != nil {
		return err.Error()
	}
	return ""
}

func (m *Manager) serveVerify(_ context.Context, w *responseStream, req request) error {
	return w.json(m.verificationProblem(req.Dataset, req.Purpose))
}
