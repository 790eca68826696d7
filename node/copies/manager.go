package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"turnout/clicklog"
	"turnout/internal/retry"
	"turnout/node/health"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/raftstore/state/datasets"
	"turnout/raftstore/state/erasures"
)

// Store is the subset of [raftstore.Store] that a Manager uses.
type Store interface {
	Supports(level uint64) bool
	LevelInUse() uint64
	Members() []raftstore.Member
	Member(id string) (raftstore.Member, bool)
	Leader() (raftstore.Member, bool)
	RemovedNodes() []string
	NodeNumber(id string) (uint32, bool)
	Settings() link.Settings
	RetentionTime() time.Time
}

// Registry is the subset of [datasets.Registry] that a Manager uses.
type Registry interface {
	Datasets() []datasets.Dataset
	Dataset(id string) (datasets.Dataset, bool)
	PutDataset(ctx context.Context, d datasets.Dataset) error
}

// Options configures a [Manager]. All fields but FinalSyncTimeout and VerifyInterval are required.
type Options struct {
	NodeID         string
	ClusterID      string
	Dir            string // directory for the datasets of other nodes; created when needed
	Own            *Data  // this node's own dataset
	Store          Store
	Registry       Registry
	LacksHistoryOf func(node string) bool
	ErasureOrders  func(withComplete bool) ([]erasures.Order, error)

	// Open opens the files in dir that are derived from log, without running them.
	Open func(dir string, log *clicklog.Log, logger *slog.Logger) (*Data, error)
	// Call sends a request to the [Manager.Handler] of another member.
	Call func(ctx context.Context, node, path string, body []byte) (*http.Response, error)
	// Restart stops this node and opens it again. It doesn't wait for that.
	Restart func()
	// Peer returns the result of the latest health checks of a member.
	Peer func(node string) health.Peer

	// Retention applies to the logs of other nodes' datasets. They share MaxBytes.
	Retention clicklog.Retention
	Logger    *slog.Logger

	// FinalSyncTimeout, if not zero, is how long Stop waits for the copy of this node's dataset, even
	// if its holder has failed the last health check.
	FinalSyncTimeout time.Duration
	// VerifyInterval, if not zero, is the only pause that the verification of a dataset makes.
	VerifyInterval time.Duration
}

// A Manager maintains the datasets that the registry assigns to this node, and serves them to other
// members. It is safe for concurrent use, and implements [prometheus.Collector].
type Manager struct {
	o       Options
	started time.Time
	metrics metrics
	own     *source

	ctx    context.Context // canceled by Stop
	cancel context.CancelFunc
	done   chan struct{} // closed when Run returns
	// stopping is set once this node has served its last visitor.
	stopping atomic.Bool
	// registeredCluster caches the result of cluster once the registry determines it.
	registeredCluster atomic.Pointer[string]

	verdict       verdict
	replacement   atomic.Pointer[replacement] // set when this node restarts to install it
	previousStart atomic.Pointer[time.Time]   // the start time that this process has replaced in the registry

	// seeding is a semaphore that is held while files arrive from elsewhere, and during Each.
	seeding chan struct{}
	dirMu   sync.Mutex // held while the directory of a dataset is replaced or deleted
	// recoverOnce calls recoverDir once, and returns its results. New doesn't call it, because it may
	// have much to delete, and visitors must not wait for that.
	recoverOnce func() ([]string, error)

	repairing   chan struct{} // semaphore that is held during a repair or WithoutRepairs; acquired before seeding
	inspections sync.Map      // of *inspection, by dataset ID
	suspects    sync.Map      // set of the IDs of the datasets in which a query has found damage
	journal     lossJournal

	mu      sync.Mutex
	workers map[string]*worker // indexed by dataset ID; guarded by mu
	running sync.WaitGroup     // counts the workers
}

// New returns a Manager. It does nothing until [Manager.Run] is called.
func New(o Options) *Manager {
	m := &Manager{
		o: o, started: time.Now(), metrics: newMetrics(),
		done: make(chan struct{}), seeding: make(chan struct{}, 1), repairing: make(chan struct{}, 1), workers: map[string]*worker{},
	}
	m.recoverOnce = sync.OnceValues(m.recoverDir)
	m.own = &source{Data: o.Own, progress: m.ownProgress}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

const (
	// registryInterval is how often the Manager and its workers check the registry.
	registryInterval = 250 * time.Millisecond
	// retryDelay is the delay after a failed write to the registry.
	retryDelay = time.Second
)

// Run follows the registry until [Manager.Stop] is called. Errors are logged and retried, so Run
// always returns nil.
func (m *Manager) Run() error {
	defer close(m.done)
	stored, err := m.recoverOnce()
	if err != nil {
		m.o.Logger.Warn("can't clean up the copies of other nodes' clicks", "error", err)
	}
	for _, id := range stored {
		m.startWorker(id)
	}
	m.running.Go(m.runReclaims)
	m.running.Go(m.inspectAll)
	// Writes to the registry can take seconds, and must not delay the workers.
	m.running.Go(func() {
		for delay := time.Duration(0); retry.Sleep(m.ctx, delay); {
			delay = registryInterval
			if m.updateRegistry() != nil {
				delay = retryDelay
			}
		}
	})
	for delay := time.Duration(0); retry.Sleep(m.ctx, delay); delay = registryInterval {
		m.own.releaseIdlePins()
		for _, d := range m.o.Registry.Datasets() {
			if d.ID() != m.ownID() && d.AssignedTo(m.o.NodeID) {
				m.startWorker(d.ID())
			}
		}
	}
	// No worker starts once the context is canceled and the lock has been released.
	m.allWorkers()
	m.running.Wait()
	return nil
}

// defaultFinalSyncTimeout limits how long a stopping node waits for its copy. It is short, because
// visitors aren't served during a restart.
const defaultFinalSyncTimeout = 500 * time.Millisecond

// Stop brings the copy of this node's dataset up to date, closes the datasets of other nodes, and
// waits for Run to return. This node must have stopped logging clicks.
func (m *Manager) Stop(ctx context.Context) error {
	m.stopping.Store(true)
	if d, _ := m.o.Registry.Dataset(m.ownID()); d.Holder != "" {
		if err := m.finalSync(ctx, d); err != nil {
			m.o.Logger.Info("the last clicks will be copied after the next start", "to", d.Holder, "error", err)
		} else {
			m.o.Logger.Info("the copy has all clicks", "on", d.Holder)
		}
	}
	m.cancel()
	select {
	case <-m.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *Manager) finalSync(ctx context.Context, d datasets.Dataset) error {
	if m.o.FinalSyncTimeout == 0 && m.Unreachable(d.Holder) {
		return errSilent
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(m.o.FinalSyncTimeout, defaultFinalSyncTimeout))
	defer cancel()
	p, err := m.syncCopy(ctx, d)
	if err == nil && !p.Stopped {
		return errors.New("the click log has not been synced")
	}
	return err
}

// cluster returns the cluster ID that is part of the IDs of the members' datasets. It is the ID under
// which the first dataset was registered, because recovering from the loss of the majority gives the
// cluster a new ID but keeps its datasets.
func (m *Manager) cluster() string {
	if id := m.registeredCluster.Load(); id != nil {
		return *id
	}
	for _, d := range m.o.Registry.Datasets() {
		if !d.Restored {
			m.registeredCluster.Store(&d.Cluster)
			return d.Cluster
		}
	}
	return m.o.ClusterID
}

// ownID returns the ID of this node's own dataset.
func (m *Manager) ownID() string { return datasets.ID(m.o.NodeID, m.cluster()) }

// isMember reports whether a node is in the cluster.
func (m *Manager) isMember(node string) bool {
	_, ok := m.o.Store.Member(node)
	return ok
}

// isRemoved reports whether the removal of a node has been committed.
func (m *Manager) isRemoved(node string) bool {
	return !m.isMember(node) && slices.Contains(m.o.Store.RemovedNodes(), node)
}

// Unreachable reports whether the last health check of a member failed.
func (m *Manager) Unreachable(node string) bool { return m.o.Peer(node).Unreachable }

// updateRegistry registers this node's dataset. On the leader, it also assigns the copies.
func (m *Manager) updateRegistry() error {
	leader, ok := m.o.Store.Leader()
	if !ok || !m.o.Store.Supports(module.LevelLedger) {
		return nil
	}
	// The first write keeps the previous version from starting, and a single node doesn't need it.
	if len(m.o.Store.Members()) == 1 && m.o.Store.LevelInUse() < module.LevelLedger {
		return nil
	}
	err := m.register()
	if leader.ID == m.o.NodeID {
		err = errors.Join(err, m.place())
	}
	if err != nil && m.ctx.Err() == nil {
		m.o.Logger.Debug("can't update the registry of click data; retrying", "error", err)
	}
	return err
}

// register creates or updates the record of this node's own dataset.
func (m *Manager) register() error {
	number, numbered := m.o.Store.NodeNumber(m.o.NodeID)
	d, _ := m.o.Registry.Dataset(m.ownID())
	switch {
	case !numbered || !m.isMember(m.o.NodeID):
		return nil
	case d.Owner != m.o.NodeID:
		revision := d.Revision
		d = m.unregistered(m.o.NodeID)
		d.Revision = revision
	case d.Number == number && (d.Started.Equal(m.started) || d.Holder == ""):
		return nil // only a holder needs the start time
	}
	if !d.Started.Equal(m.started) {
		m.previousStart.Store(new(d.Started))
	}
	d.Number, d.Started = number, m.started.UTC()
	return m.put(m.ctx, d)
}

// unregistered returns the record of a member that has not registered its dataset yet.
func (m *Manager) unregistered(node string) datasets.Dataset {
	d := datasets.Dataset{Node: node, Cluster: m.cluster(), Owner: node}
	d.Number, _ = m.o.Store.NodeNumber(node)
	if node == m.o.NodeID {
		d.Since = m.started.UTC().Truncate(time.Second)
		if m.o.Own.Log.Durable() > 0 {
			d.Since = m.o.Own.Counter.DB.FirstHour()
		}
	}
	return d
}

// put writes d to the registry. It returns nil if the record has changed in the meantime, so the
// caller must read the record again to learn the outcome.
func (m *Manager) put(ctx context.Context, d datasets.Dataset) error {
	err := m.o.Registry.PutDataset(ctx, d)
	if err != nil && !errors.Is(err, raftstore.ErrConflict) {
		return fmt.Errorf("update the record of %s: %w", d.ID(), err)
	}
	return nil
}

// Datasets returns the records of all datasets of the cluster. It includes the datasets of current
// and former members that are not in the registry yet, whose Revision is 0.
func (m *Manager) Datasets() []datasets.Dataset {
	all := m.o.Registry.Datasets()
	known := map[string]bool{}
	for _, d := range all {
		known[d.ID()] = true
	}
	add := func(d datasets.Dataset) {
		if !known[d.ID()] {
			known[d.ID()], all = true, append(all, d)
		}
	}
	add(m.unregistered(m.o.NodeID))
	for _, member := range m.o.Store.Members() {
		add(m.unregistered(member.ID))
	}
	for _, node := range m.o.Store.RemovedNodes() {
		d := m.unregistered(node)
		d.Owner = ""
		d.Lost = true
		d.Until = time.Now().UTC().Truncate(time.Second)
		add(d)
	}
	return all
}

// startWorker returns the worker of a dataset, starting it if necessary. It returns nil if the
// Manager has been stopped.
func (m *Manager) startWorker(id string) *worker {
	m.mu.Lock()
	defer m.mu.Unlock()
	w := m.workers[id]
	if w == nil && m.ctx.Err() == nil {
		w = newWorker(m, id)
		m.workers[id] = w
		m.running.Go(func() {
			w.run()
			m.mu.Lock()
			defer m.mu.Unlock()
			delete(m.workers, id)
		})
	}
	return w
}

// allWorkers returns the current workers.
func (m *Manager) allWorkers() []*worker {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.workers))
}

// errNotStored is returned for a dataset that this node doesn't have.
var errNotStored = errors.New("this node doesn't have that click data")

// use calls fn with a dataset of this node, which may be its own. The dataset stays open during the
// call.
func (m *Manager) use(id string, fn func(*source) error) error {
	if id == m.ownID() {
		return fn(m.own)
	}
	if d, _ := m.o.Registry.Dataset(id); d.AssignedTo(m.o.NodeID) {
		if w := m.startWorker(id); w != nil {
			return w.use(fn)
		}
	}
	return fmt.Errorf("%s: %w", id, errNotStored)
}

// eachWait is how long Each waits for a copy that is being seeded.
const eachWait = 10 * time.Second

// Each calls fn with each dataset of another node that is stored on this node, and keeps the dataset
// open during the call. It first deletes the files of interrupted seedings, and no seeding begins
// until it returns. Each fails if a seeding doesn't end soon, or a dataset can't be opened or is no
// longer assigned to this node.
func (m *Manager) Each(ctx context.Context, fn func(*Data) error) error {
	select {
	case m.seeding <- struct{}{}:
		defer func() { <-m.seeding }()
	case <-time.After(eachWait):
		return errors.New("the click data of another node is being copied to this node")
	case <-ctx.Done():
		return ctx.Err()
	}
	stored, err := m.removeSeeds()
	if err != nil {
		return err
	}
	var skipped error
	for _, id := range stored {
		record, known := m.o.Registry.Dataset(id)
		if !known {
			continue // It can't be handed in.
		}
		if !record.AssignedTo(m.o.NodeID) {
			skipped = fmt.Errorf("the former copy in %s has yet to be deleted or handed in", m.path(id))
			continue
		}
		err := m.use(id, func(s *source) error {
			d := *s.Data
			d.Dataset, d.Shippers = record, s.shippers()
			return fn(&d)
		})
		if err != nil {
			return err
		}
	}
	return skipped
}
