package clicklog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"turnout/clicklog/click"
)

// A Tip identifies the last record of a log, so that another log can tell whether it has that record.
type Tip struct {
	Log         string // ID of the log
	Offset      Offset // 0 if the log has never had a record
	Fingerprint uint64 // 0 if the record can't be read
}

// fingerprint combines the time of r, in microseconds, with its length. An erasure changes neither.
func (r Record) fingerprint() uint64 {
	return uint64(r.time().UnixMicro())<<8 | uint64(len(r.Payload)%255+1)
}

func (r Record) time() time.Time {
	t, _ := click.RecordTime(r.Payload)
	return t
}

// clickCount returns 1 if r counts in [Record.Clicks], and 0 otherwise.
func (r Record) clickCount() uint64 {
	if click.RecordType(r.Payload) == click.TypeClick {
		return 1
	}
	return 0
}

// recordFrom returns the first readable record at or after offset o, or the zero Record.
func (l *Log) recordFrom(o Offset) (Record, error) {
	r := l.NewReader(o)
	defer r.Close()
	b, err := r.TryNext(1, maxFrame)
	if err != nil || len(b.Records) == 0 {
		return Record{}, err
	}
	return b.Records[0], nil
}

// Tip returns the tip of the durable records.
func (l *Log) Tip() (Tip, error) { return l.tipAt(l.Durable()) }

// tipAt returns the tip that the log had when o was its last offset.
func (l *Log) tipAt(o Offset) (Tip, error) {
	if t := l.lastTip.Load(); t != nil && t.Offset == o {
		return *t, nil
	}
	t := Tip{Log: l.ID(), Offset: o}
	r, err := l.recordFrom(o)
	if o > 0 && r.Offset == o {
		t.Fingerprint = r.fingerprint()
		l.lastTip.Store(&t)
	}
	return t, err
}

// retainedFrom returns the offset below which retention has deleted all records.
func (l *Log) retainedFrom() Offset {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Offset(max(l.state.Oldest, 1))
}

// Forgot reports whether a mirror with the tip t has records that l once had and has lost, because
// its files were deleted, truncated or replaced with older versions. A crash or a power failure
// can't cause that, since a mirror only gets durable records. Forgot reports false if retention has
// deleted the records that would tell, and fails if they are damaged.
func (l *Log) Forgot(t Tip) (bool, error) {
	switch {
	case t.Offset == 0:
		return false, nil
	case t.Log != l.ID():
		return l.retainedFrom() == 1, nil
	case t.Offset > l.Ledger().AsOf:
		return true, nil
	case t.Offset > l.Durable():
		return false, fmt.Errorf("record %d is not durable yet", t.Offset)
	case t.Fingerprint == 0:
		return false, nil
	}
	own, err := l.tipAt(t.Offset)
	switch {
	case err != nil || t.Offset < l.retainedFrom():
		return false, err
	case own.Fingerprint == 0:
		return false, fmt.Errorf("record %d is damaged", t.Offset)
	}
	return own != t, nil
}

// A Merge appends to a mirror the records that only its original has, so that the mirror can replace
// the original. The mirror's records keep their offsets. It is not safe for concurrent use.
type Merge struct {
	// Fork is the offset in the original that follows the records which both logs have had.
	Fork Offset
	// Moves lists the appended records, in order.
	Moves []Move
	// FirstClick is the time of the first appended click, or zero if there is none.
	FirstClick time.Time

	mirror, original *Log
	next             Offset          // next record of the original to append
	duplicates       map[uint64]bool // fingerprints of records that the mirror has at another offset
	readErr          error           // set if a call of records has ended early
}

// A Move is a run of Count records that begins at offset From in the original, and at To in the mirror.
type Move struct{ From, To, Count Offset }

// NewMerge compares a mirror with its original. asOf is when the mirror was last up to date, by the
// original's clock, or zero if that is unknown.
func NewMerge(ctx context.Context, mirror, original *Log, asOf time.Time) (*Merge, error) {
	m := &Merge{mirror: mirror, original: original}
	tip, err := mirror.Tip()
	if err != nil {
		return nil, err
	}
	if forgot, err := original.Forgot(tip); !forgot {
		return nil, cmp.Or(err, errors.New("the copy has no records that the click log has forgotten"))
	}
	for r := range m.records(ctx, mirror, tip.Offset) {
		if r.time().After(asOf) {
			asOf = r.time()
		}
	}
	m.Fork = 1
	if tip.Log == original.ID() {
		if m.Fork = m.lastCommon(ctx) + 1; m.Fork == 1 {
			m.Fork = m.lastExpired(ctx, asOf) + 1
		}
	}
	m.next = m.Fork
	m.findDuplicates(ctx, asOf)
	return m, m.readErr
}

// records returns the records of l from the given offset up to at least the one that is durable now.
// After an error, it sets m.readErr and stops.
func (m *Merge) records(ctx context.Context, l *Log, from Offset) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		r := l.NewReader(from)
		defer r.Close()
		for last := l.Durable(); from <= last && m.readErr == nil; {
			var b Batch
			if m.readErr = ctx.Err(); m.readErr == nil {
				b, m.readErr = r.TryNext(0, 0)
			}
			if len(b.Records) == 0 {
				return
			}
			for record := range b.All() {
				if !yield(record) {
					return
				}
			}
			from = b.Next
		}
	}
}

// lastCommon returns the last offset at which both logs have the same record, or 0 if there is none.
func (m *Merge) lastCommon(ctx context.Context) (last Offset) {
	from := max(m.mirror.Oldest(), m.original.Oldest())
	next, stop := iter.Pull(m.records(ctx, m.mirror, from))
	defer stop()
	copied, ok := next()
	for r := range m.records(ctx, m.original, from) {
		for ok && copied.Offset < r.Offset {
			copied, ok = next()
		}
		switch {
		case ok && copied.Offset > r.Offset: // the mirror's record is damaged
		case ok && copied.fingerprint() == r.fingerprint():
			last = r.Offset
		default:
			return last
		}
	}
	return last
}

// lastExpired returns the offset of the original's last record that the mirror has had and deleted.
// Only the time can tell. A conversion may be logged long after its time, so it doesn't prove that
// the records before it are old.
func (m *Merge) lastExpired(ctx context.Context, asOf time.Time) Offset {
	end := m.mirror.Oldest()
	last := min(end, m.original.Oldest()) - 1
	for r := range m.records(ctx, m.original, 0) {
		if r.Offset >= end {
			break
		}
		if !r.time().After(asOf) && (r.clickCount() == 1 || r.Offset == last+1) {
			last = r.Offset
		}
	}
	return last
}

// findDuplicates finds the records after the fork that an earlier merge has already given to the
// mirror. To save memory, it ignores records that are clearly newer than the mirror.
func (m *Merge) findDuplicates(ctx context.Context, asOf time.Time) {
	m.duplicates = map[uint64]bool{}
	for r := range m.records(ctx, m.original, m.Fork) {
		if r.time().Sub(asOf) < time.Minute {
			m.duplicates[r.fingerprint()] = false
		}
	}
	for r := range m.records(ctx, m.mirror, m.Fork) {
		if _, ok := m.duplicates[r.fingerprint()]; ok {
			m.duplicates[r.fingerprint()] = true
		}
	}
}

// Append appends the original's durable records that the mirror lacks, and syncs them. It can be
// called again when the original has grown, but not after an error.
func (m *Merge) Append(ctx context.Context) error {
	var frame []byte
	for r := range m.records(ctx, m.original, m.next) {
		m.next = r.Offset + 1
		// A gap record names offsets, which mean other records in the mirror.
		if m.duplicates[r.fingerprint()] || click.RecordType(r.Payload) == click.TypeGap {
			continue
		}
		last, clicks, _, _ := m.mirror.ring.totals()
		frame = padFrame(append(beginFrame(frame[:0]), r.Payload...), 0, kindClick)
		numberFrame(frame, last+1, clicks+r.clickCount())
		if _, err := m.mirror.appendFrames(ctx, frame); err != nil {
			return err
		}
		if n := len(m.Moves); n == 0 || m.Moves[n-1].From+m.Moves[n-1].Count != r.Offset {
			m.Moves = append(m.Moves, Move{From: r.Offset, To: Offset(last + 1)})
		}
		m.Moves[len(m.Moves)-1].Count++
		if m.FirstClick.IsZero() && r.clickCount() == 1 {
			m.FirstClick = r.time()
		}
	}
	if m.readErr != nil {
		return m.readErr
	}
	m.copyLosses()
	return m.mirror.Sync(ctx)
}

// copyLosses gives the mirror the original's counts of lost clicks, which a snapshot omits.
func (m *Merge) copyLosses() {
	m.mirror.ring.unlogged.Store(m.original.Ledger().Unlogged)
	m.original.mu.Lock()
	from := m.original.state.clone()
	m.original.mu.Unlock()
	m.mirror.mu.Lock()
	defer m.mirror.mu.Unlock()
	to := &m.mirror.state
	to.Uncertain, to.Dropped = from.Uncertain, from.Dropped
	to.GapRecords = slices.DeleteFunc(from.GapRecords, func(o Offset) bool { return o >= m.Fork })
	m.mirror.stateChanges++
}

// ClicksBefore returns the number of clicks that precede offset o in the mirror.
func (m *Merge) ClicksBefore(o Offset) (uint64, error) {
	r, err := m.mirror.recordFrom(o)
	if r.Offset == 0 {
		return m.mirror.Ledger().Logged, err
	}
	return r.Clicks - r.clickCount(), nil
}
