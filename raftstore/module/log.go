package module

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"go.etcd.io/bbolt"
)

// Errors shared by the store and its modules.
var (
	// ErrNotFound is returned when the requested object does not exist.
	ErrNotFound = errors.New("not found")
	// ErrConflict is returned when a write's precondition does not hold at the time it is applied.
	ErrConflict = errors.New("precondition failed")
	// ErrTooLarge is returned when a write exceeds the size limit of a Raft entry. The limit is 512
	// KiB for all writes other than the cluster settings.
	ErrTooLarge = errors.New("write is larger than 512 KiB")
	// ErrBadCursor is returned when a list cursor did not come from an earlier page.
	ErrBadCursor = errors.New("cursor is not one that a list returned")
	// ErrOutcomeUnknown is returned when a write was proposed but its result is unknown. The write
	// may still be applied later.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrClosed is returned when the store is closed.
	ErrClosed = errors.New("store is closed")
)

// A Result is the outcome of applying a [Command].
type Result struct {
	Refusal error // why the command was rejected without effect; nil on success
	Index   uint64
	Created bool
	More    bool // the command must be repeated to finish its work
	// Reply is returned to the proposer, even if the command was proposed on another node.
	Reply []byte
}

// A MemberCommand is a command that any member, including a replica, may propose on its own behalf.
type MemberCommand interface {
	Command
	Proposer() string // ID of the proposing node
}

// WriteTimeout is how long a write may take before it fails with [ErrOutcomeUnknown].
const WriteTimeout = 5 * time.Second

// A Log gives a module access to the store. The module uses it to propose commands
// and to read its records.
type Log interface {
	Host
	// Logger returns the store's logger.
	Logger() *slog.Logger
	// NodeID returns the ID of this node.
	NodeID() string
	// Now returns the current time according to the clock that timestamps commands.
	Now() time.Time
	// RetentionTime returns the time by which records expire; see [Stamp.RetentionTime].
	RetentionTime() time.Time
	// Submit commits a command through the leader, and waits until it is applied on this node. The
	// command must be idempotent, so that the caller can retry after [ErrOutcomeUnknown].
	Submit(ctx context.Context, c MemberCommand) (reply []byte, index uint64, err error)
	// Replicate is like Submit, but does not wait until the command is applied on this node. On a
	// follower, that saves up to 0.1 s.
	Replicate(ctx context.Context, c MemberCommand) (reply []byte, index uint64, err error)
	// WaitApplied waits until this node has applied the entry at index.
	WaitApplied(ctx context.Context, index uint64) error
	// Propose commits a command and waits until it is applied. It fails unless this node is the
	// leader.
	Propose(ctx context.Context, c Command) (Result, error)
	// CheckLevel returns an error that names the members that don't support the given command level, if
	// there are any. It returns nil unless this node is the leader.
	CheckLevel(level uint64) error
	// Supports reports whether all members support the given command level, as far as this node knows.
	Supports(level uint64) bool
	// LevelInUse returns the highest level of any command that this node has applied.
	LevelInUse() uint64
	// UseLevel moves the cluster to the given level, which must be [LevelCredit] or higher, if this node is the
	// leader and all members support it.
	UseLevel(ctx context.Context, level uint64) error
	// BeginImport starts a change in the history, and returns its ID and a context whose writes join it.
	// The ID is 0 if changes are not being recorded.
	BeginImport(ctx context.Context) (_ context.Context, change uint64, err error)
	// Go runs fn in a new goroutine, with a context that is canceled when the store closes. If the
	// store is already closed, it returns false without running fn.
	Go(fn func(ctx context.Context)) bool
	// IsLeader reports whether this node is the leader.
	IsLeader() bool
	// Nodes returns the sorted IDs of all nodes that have been admitted and not removed.
	Nodes() []string
	// IsRemoved reports whether a node is outside the cluster. A node that is still joining does
	// not count as removed.
	IsRemoved(id string) bool
	// View calls fn in a read transaction on links.db.
	View(fn func(*bbolt.Tx) error) error
}
