// Package moduletest lets tests apply commands without a store or Raft.
package moduletest

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"turnout/raftstore/link"
	"turnout/raftstore/module"
)

// A State is a fake store. Its links.db holds only the buckets of the package under test. Its node
// ID is "a".
type State struct {
	DB    *bbolt.DB
	Clock func() time.Time

	// Set, Members, Links and Modules are the values that the [module.State] methods return.
	Set     link.Settings
	Members []string
	Links   map[string]*link.Link // indexed by encoded link key
	Modules []any

	// InUse is the command level in use, and the highest that the cluster supports.
	InUse uint64

	index uint64
}

var (
	_ module.Log   = (*State)(nil)
	_ module.State = (*State)(nil)
)

// New returns an empty State with the given buckets.
func New(t testing.TB, buckets ...string) *State {
	t.Helper()
	db, err := bbolt.Open(filepath.Join(t.TempDir(), "links.db"), 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	s := &State{DB: db, Clock: time.Now, InUse: module.LatestLevel, Set: link.DefaultSettings(), Members: []string{"a"}, Links: map[string]*link.Link{}}
	if err := db.Update(func(tx *bbolt.Tx) error {
		for _, name := range buckets {
			if _, err := tx.CreateBucket([]byte(name)); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return s
}

// Index returns the index of the last applied command.
func (s *State) Index() uint64 { return s.index }

// Apply applies one command at the next index. It panics on failure instead of using a
// [testing.TB], so that fuzz targets can call it.
func (s *State) Apply(at time.Time, apply func(*module.Tx, module.Stamp) (module.Result, error)) (r module.Result) {
	s.index++
	tx := &module.Tx{State: s}
	if err := s.DB.Update(func(btx *bbolt.Tx) (err error) {
		tx.Bolt = btx
		r, err = apply(tx, module.Stamp{Index: s.index, Time: at})
		return err
	}); err != nil {
		panic(fmt.Sprintf("apply entry %d: %v", s.index, err))
	}
	tx.RunAfterCommit()
	return r
}

// NodeID implements [module.Log].
func (s *State) NodeID() string { return "a" }

// Now implements [module.Log].
func (s *State) Now() time.Time { return s.Clock() }

// RetentionTime implements [module.Log].
func (s *State) RetentionTime() time.Time { return s.Clock() }

// View implements [module.Log].
func (s *State) View(fn func(*bbolt.Tx) error) error { return s.DB.View(fn) }

// Go implements [module.Log]. It always returns false, as if the store were closed.
func (s *State) Go(func(context.Context)) bool { return false }

// IsLeader implements [module.Log]. It always returns true.
func (s *State) IsLeader() bool { return true }

// Submit implements [module.Log]. It always returns [module.ErrClosed].
func (s *State) Submit(context.Context, module.MemberCommand) (reply []byte, index uint64, err error) {
	return nil, 0, module.ErrClosed
}

// Replicate implements [module.Log]. It always returns [module.ErrClosed].
func (s *State) Replicate(context.Context, module.MemberCommand) (reply []byte, index uint64, err error) {
	return nil, 0, module.ErrClosed
}

// WaitApplied implements [module.Log].
func (s *State) WaitApplied(context.Context, uint64) error { return nil }

// Propose implements [module.Log]. It always returns [module.ErrClosed].
func (s *State) Propose(context.Context, module.Command) (module.Result, error) {
	return module.Result{}, module.ErrClosed
}

// Settings implements [module.State].
func (s *State) Settings() link.Settings { return s.Set }

// Nodes implements [module.Log] and [module.State].
func (s *State) Nodes() []string { return s.Members }

// IsRemoved implements [module.Log] and [module.State].
func (s *State) IsRemoved(id string) bool { return !slices.Contains(s.Members, id) }

// Link implements [module.State].
func (s *State) Link(key []byte) (*link.Link, error) { return s.Links[string(key)], nil }

// RevokeTokens implements [module.State]. A State has no tokens.
func (*State) RevokeTokens(string) error { return nil }

// Instances implements [module.Host].
func (s *State) Instances() []any { return s.Modules }

// Logger implements [module.Log]. The logger discards everything.
func (s *State) Logger() *slog.Logger { return slog.New(slog.DiscardHandler) }

// CheckLevel implements [module.Log]. It always returns nil.
func (s *State) CheckLevel(uint64) error { return nil }

// Supports implements [module.Log].
func (s *State) Supports(level uint64) bool { return level <= s.InUse }

// LevelInUse implements [module.Log].
func (s *State) LevelInUse() uint64 { return s.InUse }

// Level implements [module.State].
func (s *State) Level() uint64 { return s.InUse }

// UseLevel implements [module.Log]. It does nothing.
func (s *State) UseLevel(context.Context, uint64) error { return nil }

// BeginImport implements [module.Log], for a cluster that keeps no history.
func (s *State) BeginImport(ctx context.Context) (context.Context, uint64, error) { return ctx, 0, nil }
