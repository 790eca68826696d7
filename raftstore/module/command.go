package module

import (
	"encoding/binary"
	"reflect"
	"time"

	"turnout/internal/record"
)

// A Command is one change to the replicated state, stored in a Raft entry.
//
// If a kind gains a field in a later level, give its command a method Level() uint64, which returns that
// level only when the field is set.
type Command interface {
	// AppendBody appends the command's encoding to dst, without the header that all commands share.
	AppendBody(dst []byte) []byte
}

// A Stamp is the log index of a command and the time at which it was proposed.
type Stamp struct {
	Index uint64
	Time  time.Time // the proposer's clock, in UTC with microsecond precision
	// Lag is how far the proposer's retention time was behind its clock. It is 0 before [LevelCredit].
	Lag time.Duration
}

// RetentionTime returns the time by which the command may delete records for their age. Unlike
// s.Time, it doesn't jump ahead with a wrong clock.
func (s Stamp) RetentionTime() time.Time { return s.Time.Add(-s.Lag) }

// Command levels allow nodes of different versions to run in one cluster. A program supports all
// commands up to its level, and each node announces its level. A command is proposed only when every
// member supports it, because a node must never skip an entry. The level in use is the highest level
// of any applied command, and is part of the replicated state. A program with a lower level can
// neither join the cluster nor open its data.
const (
	LevelBase     = 1 // links, settings, domains and tokens
	LevelCluster  = 2 // multiple nodes and their certificates
	LevelTracking = 3 // click ID keys, bans, click limits and conversions; release 0.1.0
	LevelHistory  = 4 // history, partners and costs; release 0.2.0
	LevelLedger   = 5 // the ledger of sales, copies of click data and erasure orders; release 0.3.0
	LevelCredit   = 6 // credit by the time of the click, payouts and Managers; release 0.4.0
	LevelAccounts = 7 // partners' accounts, and the other additions of release 0.5.0

	// LatestLevel is the highest level that this program supports.
	LatestLevel = LevelAccounts
)

// A Kind describes one type of command. Create it with [Define].
type Kind struct {
	Number uint8 // stored in log entries; must never change
	Name   string
	Level  uint64 // the command level that introduced the kind
	Traits Trait
	// TrackedFrom, if not 0, is the level in use from which a [Tracked] kind is recorded; see [Kind.TrackFrom].
	TrackedFrom uint64

	Type   reflect.Type // of the command
	Decode func(*record.Decoder) (Command, error)
	// Apply returns an error only for a storage failure. A rejection is part of the result.
	Apply func(Command, *Tx, Stamp) (Result, error)
}

// A Trait is a flag that changes how the store handles a [Kind].
type Trait uint8

// The traits of kinds.
const (
	Forwardable   Trait = 1 << iota // any node may propose the command, which must be a [MemberCommand]
	Stageable                       // the command may be deferred until a replacement of links commits
	Bulk                            // the command may queue behind many entries, so it gets a longer timeout
	Slow                            // the command may scan many records even if its entry is small
	EarliestClock                   // before LevelCredit, the command is stamped with the retention time
	Tracked                         // the command is recorded in the history if it has an author
)

// Define returns the kind for commands of type C, which are applied to the instance of type S.
func Define[C Command, S any](
	number uint8, name string, level uint64,
	decode func(*record.Decoder) (C, error), apply func(C, S, *Tx, Stamp) (Result, error), traits ...Trait,
) Kind {
	k := Kind{
		Number: number, Name: name, Level: level, Type: reflect.TypeFor[C](),
		Decode: func(d *record.Decoder) (Command, error) { return decode(d) },
		Apply:  func(c Command, tx *Tx, at Stamp) (Result, error) { return apply(c.(C), Of[S](tx.State), tx, at) },
	}
	for _, t := range traits {
		k.Traits |= t
	}
	return k
}

// TrackFrom returns k for a kind that was released without the trait [Tracked]. Its commands get an author
// once the cluster uses the given level, and are recorded if they add an object to [Tx.Change].
func (k Kind) TrackFrom(level uint64) Kind {
	k.Traits, k.TrackedFrom = k.Traits|Tracked, level
	return k
}

// A Precondition makes a write conditional. It is checked when the write is applied, so exactly one
// of two racing writers succeeds. If it does not hold, the write returns [ErrConflict]. The zero
// value always holds.
type Precondition struct {
	// IfRevision, if not 0, is the revision that the object must have.
	IfRevision uint64
	IfPresent  bool // the object must exist
	IfAbsent   bool // the object must not exist
}

// Holds reports whether p is satisfied by an object with the given revision. Revision 0 means that
// the object does not exist.
func (p Precondition) Holds(revision uint64) bool {
	switch {
	case p.IfAbsent && revision != 0, p.IfPresent && revision == 0:
		return false
	default:
		return p.IfRevision == 0 || p.IfRevision == revision
	}
}

// Append appends the encoding of p to dst.
func (p Precondition) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, p.IfRevision)
	return record.AppendBool(record.AppendBool(dst, p.IfPresent), p.IfAbsent)
}

// ReadPrecondition reads a value written by [Precondition.Append].
func ReadPrecondition(d *record.Decoder) Precondition {
	return Precondition{IfRevision: d.Uvarint("revision"), IfPresent: d.Bool("precondition"), IfAbsent: d.Bool("precondition")}
}
