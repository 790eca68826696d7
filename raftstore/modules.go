package raftstore

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/raftstore/state/limits"
)

// initModules creates an instance of each registered module. Their in-memory state is initially empty.
func (s *Store) initModules() {
	for _, m := range module.Registered() {
		s.instances = append(s.instances, m.New(moduleLog{s}))
	}
	s.limits, s.importLock = limits.Of(s), make(chan struct{}, 1)
}

// Instances implements [module.Host]. A module's package has a function Of, which finds its instance.
func (s *Store) Instances() []any { return s.instances }

// Instances implements [module.State].
func (tx *applyTx) Instances() []any { return tx.s.instances }

// Level implements [module.State].
func (tx *applyTx) Level() uint64 { return tx.level }

// linkWatchers returns the functions of the modules that want to know about changes of links.
func (tx *applyTx) linkWatchers() (watchers []module.LinkWatcher, err error) {
	for _, m := range module.Registered() {
		if m.WatchLinks == nil || tx.level < levelCredit {
			continue
		}
		watch, err := m.WatchLinks(&tx.Tx)
		if err != nil {
			return nil, err
		}
		if watch != nil {
			watchers = append(watchers, watch)
		}
	}
	return watchers, nil
}

// reportLinkChange tells the modules that next has replaced old, if they watch such a change. Either may be nil.
func (tx *applyTx) reportLinkChange(old, next *link.Link, at stamp) error {
	switch {
	case old == nil:
		return nil
	case next != nil && next.Number != old.Number:
		next = nil
	case next != nil && next.Slug == old.Slug && slices.Equal(next.Tags, old.Tags):
		return nil
	}
	watchers, err := tx.linkWatchers()
	for i := 0; i < len(watchers) && err == nil; i++ {
		err = watchers[i](at, old, next)
	}
	return err
}

// reportSwappedLinks calls reportLinkChange for the links that committing the replacement changes or deletes.
func (tx *applyTx) reportSwappedLinks(counts *ReplaceResult, at stamp) error {
	if watchers, err := tx.linkWatchers(); len(watchers) == 0 || counts.Updated+counts.Deleted == 0 {
		return err
	}
	return diffLinks(tx.links, tx.staged, tx.staging.selection(), func(d diffKind, key, live, staged []byte) error {
		if d != diffUpdated && d != diffDeleted {
			return nil
		}
		old, err := decodeLink(key, live)
		var next *link.Link
		if err == nil && d == diffUpdated {
			next, err = decodeLink(key, staged)
		}
		if err != nil {
			return err
		}
		return tx.reportLinkChange(old, next, at)
	})
}

// loadModules reads the in-memory state of all modules from links.db. It returns the functions that make
// the loaded state visible to readers.
func loadModules(tx *bbolt.Tx) (publishers []func(module.Host), err error) {
	reg, err := loadRegistry(tx)
	if err != nil {
		return nil, err
	}
	// Click limits are loaded separately, because they need the list of nodes.
	publishLimits, err := limits.Load(tx, reg.nodeIDs())
	if err != nil {
		return nil, err
	}
	publishers = append(publishers, func(h module.Host) { publishLimits(limits.Of(h)) })
	for _, m := range module.Registered() {
		if m.Load == nil {
			continue
		}
		publish, err := m.Load(tx)
		if err != nil {
			return nil, err
		}
		publishers = append(publishers, publish)
	}
	return publishers, nil
}

// A moduleLog implements [module.Log], through which modules use the store.
type moduleLog struct{ s *Store }

var _ module.Log = moduleLog{}

func (l moduleLog) Instances() []any { return l.s.instances }

func (l moduleLog) Logger() *slog.Logger { return l.s.logger }

func (l moduleLog) NodeID() string { return l.s.options.NodeID }

func (l moduleLog) Now() time.Time { return l.s.options.Now() }

func (l moduleLog) RetentionTime() time.Time { return l.s.RetentionTime() }

func (l moduleLog) Submit(ctx context.Context, c memberCommand) (reply []byte, index uint64, err error) {
	return l.s.submit(ctx, c)
}

func (l moduleLog) Replicate(ctx context.Context, c memberCommand) (reply []byte, index uint64, err error) {
	return l.s.replicate(ctx, c)
}

func (l moduleLog) WaitApplied(ctx context.Context, index uint64) error {
	return l.s.WaitApplied(ctx, index)
}

func (l moduleLog) Propose(ctx context.Context, c command) (module.Result, error) {
	r, err := l.s.propose(ctx, c)
	return module.Result{Index: r.index, Created: r.created, More: r.more, Reply: r.reply}, err
}

func (l moduleLog) CheckLevel(level uint64) error { return l.s.checkMemberLevels(level) }

func (l moduleLog) Supports(level uint64) bool { return l.s.Supports(level) }

func (l moduleLog) LevelInUse() uint64 { return l.s.LevelInUse() }

func (l moduleLog) UseLevel(ctx context.Context, level uint64) error { return l.s.UseLevel(ctx, level) }

func (l moduleLog) BeginImport(ctx context.Context) (context.Context, uint64, error) {
	return l.s.BeginImport(ctx)
}

func (l moduleLog) Go(fn func(ctx context.Context)) bool {
	if !l.s.gate.enter() {
		return false
	}
	go func() {
		defer l.s.gate.leave()
		fn(l.s.ctx)
	}()
	return true
}

func (l moduleLog) IsLeader() bool { return l.s.raft.State() == raft.Leader }

func (l moduleLog) Nodes() []string { return l.s.control.Load().registry.nodeIDs() }

func (l moduleLog) IsRemoved(id string) bool { return l.s.control.Load().registry.isRemoved(id) }

func (l moduleLog) View(fn func(*bbolt.Tx) error) error { return l.s.linksDB.view(fn) }
