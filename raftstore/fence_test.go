package raftstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

var (
	errFull   = fmt.Errorf("commit: %w", &os.PathError{Op: "write", Path: "links.db", Err: syscall.ENOSPC})
	errFailed = &os.PathError{Op: "sync", Path: "raft.db", Err: syscall.EIO}
)

// newTestFence guards nothing but what a test does, and is armed.
func newTestFence(ctx context.Context, probe func() error) (*fence, *meshPort) {
	port := newMesh().listen("a", "a")
	f := &fence{
		logger: slog.New(slog.DiscardHandler), ctx: ctx, network: port, patience: fencePatience,
		probe: probe, raised: newMetrics().fences,
	}
	f.armed.Store(true)
	return f, port
}

func passes() error { return nil }

func TestFullDiskIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, port := newTestFence(t.Context(), passes)
		var tries atomic.Int32
		done := make(chan error, 1)
		go func() {
			done <- f.do("links.db", func() error {
				if tries.Add(1) < 4 {
					return errFull
				}
				return nil
			})
		}()
		synctest.Wait()
		if times, why := port.fencing(); f.full.Load() != 1 || tries.Load() != 1 || times != 1 || !errors.Is(why, syscall.ENOSPC) {
			t.Errorf("%d writes wait after %d tries, fenced %d times by %v; want 1, 1, 1 and no space", f.full.Load(), tries.Load(), times, why)
		}
		if err := <-done; err != nil || tries.Load() != 4 || f.full.Load() != 0 {
			t.Errorf("%v after %d tries, want success after 4", err, tries.Load())
		}
		synctest.Wait()
		if times, why := port.fencing(); f.reason() != nil || why != nil || times != 1 {
			t.Errorf("fenced %d times and still by %v (%v)", times, f.reason(), why)
		}
	})
}

// The node stays out until a test write has passed.
func TestFenceStaysUntilTheDiskTakesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		full.Store(true)
		f, _ := newTestFence(t.Context(), func() error {
			if full.Load() {
				return errFull
			}
			return nil
		})
		release := make(chan struct{})
		go func() { _ = f.do("raft.db", func() error { <-release; return nil }) }()
		time.Sleep(fencePatience - time.Millisecond)
		if f.reason() != nil {
			t.Error("fenced before the patience is over")
		}
		time.Sleep(time.Millisecond)
		synctest.Wait()
		if why := f.reason(); why == nil || !strings.Contains(why.Error(), "raft.db is stuck") {
			t.Errorf("fenced by %v, want raft.db", why)
		}
		close(release)
		time.Sleep(time.Minute)
		if f.reason() == nil {
			t.Error("takes part again although the test write fails")
		}
		full.Store(false)
		time.Sleep(fenceEvery)
		synctest.Wait()
		if f.reason() != nil {
			t.Errorf("still out because of %v", f.reason())
		}
	})
}

// What replaces many links, or restores a large backup, is one long write and no disk that hangs.
func TestFlipMayTakeLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFSM(t, t.TempDir())
		commands := make([]command, 2*fencePatience/flipPerCommand)
		for i := range commands {
			commands[i] = restoreToken{token: Token{ID: fmt.Sprint(i), Scopes: []string{"admin"}, CreatedAt: epoch}}
		}
		apply(t, s, epoch, stageBegin{restore: true})
		apply(t, s, epoch, stageCommands{commands: commands})
		apply(t, s, epoch, stageCopy{limit: 1})
		var why error
		s.fence.armed.Store(true)
		s.fence.fault = func(string) error {
			time.Sleep(2 * fencePatience)
			why = s.fence.reason()
			return nil
		}
		if r := apply(t, s, epoch, stageCommit{allowEmpty: true}); r.refusal != nil || r.more || why != nil {
			t.Errorf("the flip came to %+v, and the node was fenced by %v", r, why)
		}
		apply(t, s, epoch, mark{})
		if why == nil {
			t.Error("another write took as long, and the node was not fenced")
		}
		s.cancel()
		s.fence.wg.Wait()
	})
}

// After a fault nothing is written any more, and the node stays out, also if the
// write hung before it failed.
func TestFailedDiskIsNotTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		f, port := newTestFence(ctx, passes)
		var tries, ended atomic.Int32
		for range 3 {
			go func() {
				defer ended.Add(1)
				err := f.do("raft.db", func() error {
					tries.Add(1)
					time.Sleep(2 * fencePatience)
					return errFailed
				})
				t.Errorf("returned %v; Raft would take it for an answer", err)
			}()
			time.Sleep(3 * fencePatience)
		}
		if err := f.once("raft.db", func() error { tries.Add(1); return nil }); !errors.Is(err, syscall.EIO) {
			t.Errorf("a later write: %v, want what the first one met", err)
		}
		time.Sleep(time.Hour)
		if _, why := port.fencing(); tries.Load() != 1 || ended.Load() != 0 || why == nil || !errors.Is(f.reason(), syscall.EIO) {
			t.Errorf("%d writes, %d goroutines ended, fenced by %v; want 1, 0 and the fault", tries.Load(), ended.Load(), f.reason())
		}
		cancel()
		synctest.Wait()
		if ended.Load() != 3 {
			t.Errorf("%d goroutines ended with the store, want 3", ended.Load())
		}
	})
}

func TestCloseEndsTheWaitForSpace(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	f, _ := newTestFence(ctx, passes)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err := f.do("links.db", func() error { cancel(); return syscall.ENOSPC })
		t.Errorf("returned %v; Raft would take it for an answer", err)
	}()
	<-ended
}

func TestWriteProbe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "probe.tmp")
	if err := writeProbe(path); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the probe is left behind: %v", err)
	}
	if err := writeProbe(filepath.Join(path, "none")); err == nil {
		t.Error("a probe into a directory that does not exist passes")
	}
}

// A power cut between the two writes of a vote must not leave the new term beside
// the candidate of an earlier one: Raft would give that one this vote, unseen.
func TestVoteIsNeverHalf(t *testing.T) {
	for cut := range 3 { // before the first write, between them, after both
		t.Run(fmt.Sprint(cut), func(t *testing.T) {
			dir := t.TempDir()
			f, _ := newTestFence(t.Context(), passes)
			l, err := openLog(filepath.Join(dir, "raft.db"), newMetrics().store, f)
			if err != nil {
				t.Fatal(err)
			}
			vote := func(l *logStore, term uint64, candidate string) {
				if err := errors.Join(l.SetUint64([]byte(keyVoteTerm), term), l.Set([]byte(keyVoteCandidate), []byte(candidate))); err != nil {
					t.Error(err)
				}
			}
			vote(l, 4, "old")
			var left string
			writes := 0
			f.fault = func(string) error {
				if writes == cut {
					left = copyDir(t, dir)
				}
				writes++
				return nil
			}
			vote(l, 5, "new")
			if writes != 2 {
				t.Fatalf("a vote takes %d writes, want 2", writes)
			}
			if left == "" {
				left = copyDir(t, dir)
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			again, err := openLog(filepath.Join(left, "raft.db"), newMetrics().store, new(fence))
			if err != nil {
				t.Fatal(err)
			}
			defer again.Close()
			term, err1 := again.GetUint64([]byte(keyVoteTerm))
			candidate, err2 := again.Get([]byte(keyVoteCandidate))
			if err := errors.Join(err1, err2); err != nil {
				t.Fatal(err)
			}
			if term == 5 && string(candidate) != "new" {
				t.Errorf("after the cut, term %d has a vote for %q", term, candidate)
			}
			if cut == 2 && term != 5 {
				t.Errorf("after the vote, the term is %d", term)
			}
		})
	}
}

func TestLogCache(t *testing.T) {
	c := logCache{max: 10 * (logOverhead + 100)}
	entry := func(i uint64) *raft.Log { return &raft.Log{Index: i, Data: make([]byte, 100)} }
	has := func() (out []uint64) {
		for i := range uint64(100) {
			var l raft.Log
			if c.get(i, &l) {
				if l.Index != i {
					t.Fatalf("entry %d is served as %d", l.Index, i)
				}
				out = append(out, i)
			}
		}
		return out
	}
	span := func(from, to uint64) (out []uint64) {
		for i := from; i <= to; i++ {
			out = append(out, i)
		}
		return out
	}
	check := func(what string, want []uint64) {
		t.Helper()
		if got := has(); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: has %v, want %v", what, got, want)
		}
		if c.bytes != len(c.logs)*(logOverhead+100) || c.bytes > c.max {
			t.Errorf("%s: counts %d bytes for %d entries", what, c.bytes, len(c.logs))
		}
	}
	check("empty", nil)
	for i := uint64(1); i <= 15; i++ {
		c.add([]*raft.Log{entry(i)})
	}
	check("the oldest make room", span(6, 15))
	c.drop(12, 15)
	check("a leader's other end", span(6, 11))
	c.add([]*raft.Log{entry(12), entry(13)})
	check("goes on", span(6, 13))
	c.drop(1, 7)
	check("after a snapshot", span(8, 13))
	c.drop(20, 30)
	c.drop(1, 2)
	check("others", span(8, 13))
	c.drop(9, 10)
	check("no gap", span(11, 13))
	c.add([]*raft.Log{entry(40)})
	check("after a snapshot of another node", span(40, 40))
	c.drop(1, 90)
	check("nothing", nil)
	c.add([]*raft.Log{{Index: 41, Data: make([]byte, c.max)}})
	if len(c.logs) != 0 || c.bytes != 0 {
		t.Error("an entry larger than the cache is kept")
	}
}

// What was just stored is served from memory: raft.db is closed.
func TestNewEntriesAreServedFromMemory(t *testing.T) {
	l, err := openLog(filepath.Join(t.TempDir(), "raft.db"), newMetrics().store, new(fence))
	if err != nil {
		t.Fatal(err)
	}
	if err := l.StoreLogs([]*raft.Log{{Index: 1, Term: 3, Data: []byte("x")}}); err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	var got raft.Log
	if err := l.GetLog(1, &got); err != nil || string(got.Data) != "x" || got.Term != 3 {
		t.Errorf("%+v, %v", got, err)
	}
}
