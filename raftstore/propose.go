package raftstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
)

const (
	// writeTimeout is how long a write may take before it fails with ErrOutcomeUnknown.
	writeTimeout = module.WriteTimeout

	// bulkTimeout replaces writeTimeout for bulk commands. They wait for earlier chunks and are
	// applied at a low priority, which can take seconds on a busy machine.
	bulkTimeout = time.Minute

	// maxEntrySize is the maximum size of a log entry in bytes. Larger entries would delay
	// heartbeats.
	maxEntrySize = 512 << 10

	// maxSettingsEntrySize is the maximum size of an entry that contains the cluster settings.
	// Settings are rarely written, but each of their network lists can have 100,000 elements.
	maxSettingsEntrySize = 6 << 20
)

// A proposal is a command that has been submitted to Raft.
type proposal struct {
	future   raft.ApplyFuture
	done     <-chan error
	deadline time.Time
	size     int
	// notBefore is the earliest time at which the result may be reported.
	notBefore time.Time
}

// propose submits c to Raft, and waits until it is committed and applied on this node.
func (s *Store) propose(ctx context.Context, c command) (result, error) {
	p, err := s.startProposal(c, s.authorOf(ctx, c))
	if err != nil {
		return result{}, err
	}
	return s.awaitOutcome(ctx, p)
}

// startProposal submits c to Raft without waiting for the result. If by is not nil, the change is
// recorded in the history with that author. Proposals started by one goroutine are applied in
// order.
func (s *Store) startProposal(c command, by *history.Author) (p proposal, err error) {
	b := encodeEntry(c, by, s.stampFor(c))
	if by != nil {
		// Clicks are dated in whole milliseconds. One that follows a confirmed edit must not seem to precede
		// it, even if the disk is so fast that the edit takes less than that.
		t := time.Now()
		p.notBefore = t.Add(time.Millisecond - time.Duration(t.Nanosecond())%time.Millisecond)
	}
	if len(b) > entrySizeLimit(c) {
		return p, fmt.Errorf("%w: it is %d bytes", ErrTooLarge, len(b))
	}
	// A committed entry that cannot be decoded would halt every node.
	if err := checkCommand(b); err != nil {
		return p, fmt.Errorf("check write: %w", err)
	}
	if err := s.checkMemberLevels(requiredLevel(c)); err != nil {
		return p, err
	}
	s.writePause.mu.RLock()
	defer s.writePause.mu.RUnlock()
	if s.writePause.on {
		return p, ErrNoLeader
	}
	p.deadline, p.size = time.Now().Add(timeoutFor(c)), len(b)
	p.done, err = s.startRaftCall(func() raft.Future {
		p.future = s.raft.Apply(b, writeTimeout)
		return p.future
	})
	return p, err
}

// minRetentionTime precedes all data. It is late enough that subtracting a retention period leaves
// a positive Unix time, as keys require.
var minRetentionTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// RetentionTime returns the time by which the cluster's data expires: this node's retention time,
// or the time of the slowest member's clock if that is earlier.
func (s *Store) RetentionTime() time.Time {
	t := s.options.RetentionTime()
	if earliest := s.options.Earliest(); earliest.Before(t) {
		t = earliest
	}
	if t.Before(minRetentionTime) {
		return minRetentionTime
	}
	return t
}

// stampFor returns the times with which to propose c.
func (s *Store) stampFor(c command) stamp {
	at := stamp{Time: s.options.Now()}
	switch {
	case s.levelInUse.Load() >= module.LevelCredit:
		at.Lag = at.Time.Round(0).Sub(s.RetentionTime())
	case kindOf(c).has(module.EarliestClock):
		at.Time = s.RetentionTime() // An older version couldn't read the lag.
	}
	return at
}

// startRaftCall starts a Raft operation and returns a channel that receives its result. Raft never
// completes operations that are still queued when it shuts down, so each operation is registered
// with s.gate, and Close waits for them first. If the node has left the cluster because of its
// disk, startRaftCall fails immediately, since Raft might never respond.
func (s *Store) startRaftCall(start func() raft.Future) (<-chan error, error) {
	if err := s.Fenced(); err != nil {
		return nil, err
	}
	if !s.gate.enter() {
		return nil, ErrClosed
	}
	f := start()
	done := make(chan error, 1)
	go func() {
		defer s.gate.leave()
		err := f.Error()
		if err == nil {
			err = s.awaitApplied(f)
		}
		done <- err
	}()
	return done, nil
}

// callRaft starts a Raft operation and waits for its result.
func (s *Store) callRaft(ctx context.Context, start func() raft.Future) error {
	done, err := s.startRaftCall(start)
	if err != nil {
		return err
	}
	return s.await(ctx, done)
}

// awaitOutcome waits for the result of p. If the command was rejected, the rejection is returned as
// the error.
func (s *Store) awaitOutcome(ctx context.Context, p proposal) (result, error) {
	ctx, cancel := context.WithDeadline(ctx, p.deadline)
	defer cancel()
	if err := s.await(ctx, p.done); err != nil {
		return result{}, translateRaftError(err)
	}
	time.Sleep(time.Until(p.notBefore))
	if pending, ok := p.future.Response().(*pendingResult); ok {
		if r, ok := pending.value.(result); ok {
			return r, r.rejection
		}
	}
	return result{}, fmt.Errorf("%w: entry %d has no result", ErrOutcomeUnknown, p.future.Index())
}

// await returns the result received from done. It returns early if ctx is done or the store is
// closed.
func (s *Store) await(ctx context.Context, done <-chan error) error {
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-s.ctx.Done():
		return ErrClosed
	}
}

// entrySizeLimit returns the maximum size of an entry that contains c.
func entrySizeLimit(c command) int {
	switch c := c.(type) {
	case putSettings:
		return maxSettingsEntrySize
	case stageCommands:
		if slices.ContainsFunc(c.commands, func(c command) bool { return entrySizeLimit(c) == maxSettingsEntrySize }) {
			return maxSettingsEntrySize
		}
	}
	return maxEntrySize
}

// timeoutFor returns how long c may take before its outcome is reported as unknown.
func timeoutFor(c command) time.Duration {
	if kindOf(c).has(module.Bulk) {
		return bulkTimeout
	}
	return writeTimeout
}

// A memberCommand is a command that any member may propose on its own behalf. Such a command either
// affects only the proposing node or is harmless.
type memberCommand = module.MemberCommand

// submit commits c through the leader, and waits until it is applied on this node. It returns the
// command's reply and index. If the command is rejected, submit returns the same sentinel error on
// a follower as on the leader. It can also fail with a common write error (see [Store.Put]). The
// command must be idempotent, so that the caller can retry after [ErrOutcomeUnknown].
func (s *Store) submit(ctx context.Context, c memberCommand) (reply []byte, index uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if reply, index, err = s.replicate(ctx, c); err != nil {
		return nil, 0, err
	}
	if err := s.WaitApplied(ctx, index); err != nil {
		return nil, 0, fmt.Errorf("%w: it is entry %d, which is not applied here: %w", ErrOutcomeUnknown, index, err)
	}
	return reply, index, nil
}

// replicate is like submit, but does not wait until c is applied on this node. On a follower, that
// saves up to 0.1 s.
func (s *Store) replicate(ctx context.Context, c memberCommand) (reply []byte, index uint64, err error) {
	if s.raft.State() == raft.Leader {
		r, err := s.propose(ctx, c)
		return r.reply, r.index, err
	}
	if err := s.Fenced(); err != nil {
		return nil, 0, err
	}
	if s.ctx.Err() != nil {
		return nil, 0, ErrClosed
	}
	leader, known := s.Leader()
	if s.options.Network == nil || !known || leader.ID == s.options.NodeID {
		return nil, 0, ErrNoLeader
	}
	entry := encodeCommand(c, s.options.Now())
	if len(entry) > maxEntrySize {
		return nil, 0, fmt.Errorf("%w: it is %d bytes", ErrTooLarge, len(entry))
	}
	return s.options.Network.Propose(ctx, leader, entry)
}

// errNotForwardable is returned when a member forwards a command that it is not allowed to propose.
var errNotForwardable = errors.New("not for another node to propose")

// Propose handles an entry that another member forwarded to the leader with [Network.Propose]. The
// from argument is that member's ID. Propose stamps the command with the leader's clock, commits
// it, and returns its reply and the index of the write.
//
// Propose fails if members may not forward this kind of command, or if the command names a
// different node as its proposer. It can also return the error with which the command was rejected,
// or a common write error (see [Store.Put]).
func (s *Store) Propose(ctx context.Context, from string, entry []byte) (reply []byte, index uint64, err error) {
	if len(entry) > maxEntrySize {
		return nil, 0, fmt.Errorf("%w: it is %d bytes", ErrTooLarge, len(entry))
	}
	if s.raft.State() != raft.Leader {
		return nil, 0, ErrNoLeader
	}
	c, _, err := decodeCommand(entry)
	if err != nil {
		return nil, 0, fmt.Errorf("propose for node %q: %w", from, err)
	}
	own, ok := c.(memberCommand)
	if !ok || !kindOf(c).has(module.Forwardable) || own.Proposer() != from {
		return nil, 0, fmt.Errorf("propose for node %q: command of kind %s: %w", from, kindOf(c), errNotForwardable)
	}
	r, err := s.propose(ctx, c)
	return r.reply, r.index, err
}

// A writePause lets [Store.PauseWrites] reject new proposals temporarily.
type writePause struct {
	mu sync.RWMutex // read-locked while a proposal is passed to Raft
	on bool
}

func (r *writePause) set(on bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.on = on
}

// PauseWrites makes the leader reject writes with [ErrNoLeader] until resume is called. When it
// returns successfully, all earlier writes have been applied.
func (s *Store) PauseWrites(ctx context.Context) (resume func(), err error) {
	s.writePause.set(true)
	if err := s.callRaft(ctx, s.applyNoop); err != nil {
		s.writePause.set(false)
		return nil, fmt.Errorf("pause writes: %w", translateRaftError(err))
	}
	return func() { s.writePause.set(false) }, nil
}

// A gate counts operations in progress. Once closed, it admits no new operations and signals when
// the last one has finished.
type gate struct {
	mu     sync.Mutex
	active int
	closed bool
	idle   chan struct{} // created by close; closed when active reaches zero
}

func (g *gate) enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return false
	}
	g.active++
	return true
}

// busy reports whether any operation is in progress.
func (g *gate) busy() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.active > 0
}

func (g *gate) leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.active--
	if g.closed && g.active == 0 {
		close(g.idle)
	}
}

// close closes the gate, and returns a channel that is closed when all operations have finished. It
// must be called only once.
func (g *gate) close() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed, g.idle = true, make(chan struct{})
	if g.active == 0 {
		close(g.idle)
	}
	return g.idle
}
