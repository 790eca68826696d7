package importer

import (
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	"turnout/admin/linkfile"
	"turnout/api"
	"turnout/raftstore"
	"turnout/raftstore/link"
)

// maxTallyKeys limits the number of link keys tracked for duplicate detection, so that they take
// about 64 MiB. Beyond the limit, each line with a new key is counted separately, and a dry run
// compares it only with the store, not with earlier lines.
const maxTallyKeys = 1 << 20

// A tally tracks the outcome of each link in a merge, so that a link is counted once even if
// several lines have its key. The last of these lines takes effect. A replacement uses it to
// recognize identical rows.
type tally struct {
	seed    maphash.Seed
	entries map[uint64]tallyEntry // indexed by the hash of the link's key
	buf     []byte
}

type tallyEntry struct {
	// outcome is the combined outcome of all lines for the link. It is OutcomeUnknown until the
	// link has been counted.
	outcome raftstore.Outcome
	line    uint32 // number of the most recent line
	// content is used to detect identical lines. It is a hash of the most recent line's link in a
	// dry run, and a hash of its table row otherwise.
	content uint64
}

// duplicateLineError returns the error for a link that also appears on the given earlier line.
func duplicateLineError(line uint32) error {
	return fmt.Errorf("the link is on line %d too; the last one is used", line)
}

// reportDuplicate records that an item has the same link as an earlier line. Identical rows produce
// a single notice for the whole file, while rows that differ produce a warning each.
func (in *Importer) reportDuplicate(it linkfile.Item, line uint32, same bool) {
	if !same {
		in.warn(it, duplicateLineError(line))
		return
	}
	in.duplicateRows.Times++
	if in.duplicateRows.Times == 1 {
		in.duplicateRows.Line = it.Line
		in.duplicateRows.Slug = api.Clip(it.Slug)
		in.duplicateRows.Notice = fmt.Sprintf("the same row is also on line %d, and counts once", line)
	}
}

// count adds the outcome of one line to the result, counting each link only once.
func (in *Importer) count(l *link.Link, it linkfile.Item, o raftstore.Outcome) {
	if o == raftstore.OutcomeUnknown || o == raftstore.OutcomeRefused {
		return
	}
	key := in.tally.hashKey(l.Key())
	t, known := in.tally.entries[key]
	same := o == raftstore.OutcomeUnchanged
	if !in.opts.DryRun {
		same, t.content = t.content == it.Row, it.Row
	}
	if t.line > 0 && in.format.Table() {
		in.reportDuplicate(it, t.line, same)
	}
	t.line = uint32(it.Line)
	defer func() { in.tally.set(key, t, known) }()
	switch {
	case t.outcome == o, t.outcome == raftstore.OutcomeCreated, t.outcome == raftstore.OutcomeUpdated:
		return
	case t.outcome == raftstore.OutcomeUnchanged:
		in.result.Unchanged-- // an earlier line left the link unchanged, but this line changes it
	}
	switch o {
	case raftstore.OutcomeCreated:
		in.result.Created++
	case raftstore.OutcomeUpdated:
		in.result.Updated++
	case raftstore.OutcomeUnchanged:
		in.result.Unchanged++
	}
	t.outcome = o
}

// predictOutcome predicts whether writing l would create, update or not change a link. It takes the
// earlier lines of the file into account.
func (in *Importer) predictOutcome(l *link.Link) (raftstore.Outcome, error) {
	key, content := in.tally.hashKey(l.Key()), in.tally.hashContent(l)
	t, seen := in.tally.entries[key]
	same := t.content == content
	t.content = content
	in.tally.set(key, t, seen)
	if !seen {
		switch stored, err := in.cfg.Store.Get(l.Key()); {
		case errors.Is(err, raftstore.ErrNotFound):
			return raftstore.OutcomeCreated, nil
		case err != nil:
			return raftstore.OutcomeUnknown, err
		default:
			same = stored.Same(l.AssignVariantIDs(stored))
		}
	}
	if same {
		return raftstore.OutcomeUnchanged, nil
	}
	return raftstore.OutcomeUpdated, nil
}

// set stores e under key, unless the key is new and the tally is full.
func (t *tally) set(key uint64, e tallyEntry, known bool) {
	if known || len(t.entries) < maxTallyKeys {
		t.entries[key] = e
	}
}

// has reports whether a link with key k has been tallied.
func (t *tally) has(k link.Key) bool {
	key := t.hashKey(k)
	_, ok := t.entries[key]
	return ok
}

// hashKey returns a hash of k. It initializes t on first use.
func (t *tally) hashKey(k link.Key) uint64 {
	if t.entries == nil {
		t.seed, t.entries = maphash.MakeSeed(), map[uint64]tallyEntry{}
	}
	return maphash.Comparable(t.seed, k)
}

// hashContent returns a hash of the fields of l that a client can set.
func (t *tally) hashContent(l *link.Link) uint64 {
	bare := *l
	bare.CreatedAt = time.Time{}
	bare.UpdatedAt = time.Time{}
	bare.Revision = 0
	bare.Number = 0
	bare.Change = 0
	t.buf = bare.AppendBinary(t.buf[:0])
	return maphash.Bytes(t.seed, t.buf)
}
