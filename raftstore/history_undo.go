package raftstore

import (
	"bytes"
	"context"
	"errors"

	"go.etcd.io/bbolt"

	"turnout/raftstore/link"
	"turnout/raftstore/module"
	"turnout/raftstore/state/history"
)

// UndoOptions configure [Store.Undo].
type UndoOptions struct {
	Force  bool // also revert objects that were modified after the change
	DryRun bool // report the result without writing anything

	// Allow, if not nil, reports whether the caller may undo the change.
	Allow func(*history.Change) bool
	// CheckSettings, if not nil, is called with the settings that the undo would store, and may
	// change them. If it returns an error, the undo fails with it.
	CheckSettings func(*link.Settings) error
	// CheckCommand, if not nil, is called with each command that would revert an object of a module,
	// also in a dry run. If it returns an error, the undo fails with it.
	CheckCommand func(module.Command) error

	// LogOffset is the last synced offset in this node's click log, to which a module may write the
	// reverted records. If it is 0, the whole log may have to be scanned for them.
	LogOffset uint64
}

// UndoResult describes the effect of an undo, or the effect that a dry run predicts.
type UndoResult struct {
	Created, Updated, Deleted int        // numbers of links
	CreatedKeys, UpdatedKeys  []link.Key // each list has at most 1,000 keys
	DeletedKeys               []link.Key

	// Skipped lists up to 1,000 links that were not reverted because they were modified after the
	// change. SkippedTotal counts all such links. With [UndoOptions.Force], no links are skipped.
	Skipped      []link.Key
	SkippedTotal int

	// Settings names the reverted objects other than links, such as "settings" or "domain
	// go.example.com".
	Settings []string
	// SettingsSkipped names the objects that were not reverted, because they were modified later or
	// cannot be restored.
	SettingsSkipped []string

	// Records counts the imported records that were reverted. RecordsSkipped counts those that
	// were not, because they were modified after the change.
	Records        history.Records
	RecordsSkipped int

	Index uint64 // Raft index of the last write
}

var (
	// ErrUndone is returned when a change has already been undone and Force is not set.
	ErrUndone = errors.New("the change was already undone")
	// ErrUndoDenied is returned when [UndoOptions.Allow] refuses the change.
	ErrUndoDenied = errors.New("the caller may not undo the change")
	// ErrNoHistory is returned when the cluster is not recording changes.
	ErrNoHistory = errors.New("history is not being kept yet")
)

// maxInlineUndo is the maximum number of links that an undo reverts in a single Raft entry. Larger
// undos use a [Replacement].
const maxInlineUndo = 500

// Undo reverts a change. All affected links return to their previous state atomically, except for
// links that were modified again later. The records of an import are reverted in batches, and an undo
// that failed halfway can be repeated.
//
// Undo returns [ErrNotFound] if the change is not in the history. It can also fail with
// [ErrUndone], [ErrUndoDenied], [ErrNoHistory] or any error that [Store.Replace] returns.
func (s *Store) Undo(ctx context.Context, id uint64, o UndoOptions) (UndoResult, error) {
	by, known := ctx.Value(authorKey{}).(history.Author)
	if !known || !s.historyEnabled() {
		return UndoResult{}, ErrNoHistory
	}
	by.Undoes, by.ChangeID = id, 0
	ctx = WithAuthor(ctx, by)
	for try := 0; ; try++ {
		u := &undo{s: s, ctx: ctx, UndoOptions: o}
		err := u.run(id)
		// A concurrent write modified one of the affected objects, so start over.
		if errors.Is(err, ErrConflict) && try < 10 {
			continue
		}
		return u.result, err
	}
}

// An undo holds the state of one attempt to revert a change.
type undo struct {
	UndoOptions
	s      *Store
	ctx    context.Context
	change *history.Change
	result UndoResult
	begun  bool // the undo of an import has started its own change
	// links holds the writes to propose. It is nil if they are too large for a single Raft entry.
	links []linkToSet
	// domain is the domain of the links to revert, or "" if they are on several domains.
	domain string
	total  int
	bytes  int // approximate encoded size of the links

	// skippedNumbers holds the numbers of links that were modified after the change. A rename
	// affects two keys with the same number. Both must be skipped together, or the link would be
	// lost or duplicated.
	skippedNumbers map[uint64]bool
}

func (u *undo) run(id uint64) error {
	if err := u.s.linksDB.view(func(tx *bbolt.Tx) (err error) {
		if u.change, err = readChange(tx, id); err != nil {
			return err
		}
		switch {
		case u.change == nil || u.change.Pending:
			return ErrNotFound
		case u.change.UndoneBy != 0 && !u.Force: // With Force, revert what the first undo skipped.
			return ErrUndone
		case u.Allow != nil && !u.Allow(u.change):
			return ErrUndoDenied
		}
		if !u.Force && u.change.Size() <= maxInlineUndo {
			if err := u.forEachLink(tx, u.markSkipped); err != nil {
				return err
			}
		}
		return u.forEachLink(tx, u.plan)
	}); err != nil {
		return err
	}
	if u.change.Records.Kind != "" {
		return u.undoImport()
	}
	if err := u.undoConfigChanges(); err != nil || u.DryRun || u.total == 0 {
		return err
	}
	if u.needsReplacement() {
		return u.replace()
	}
	u.s.clearTakenNumbers(u.links)
	r, err := u.s.propose(u.ctx, setLinks{links: u.links})
	u.result.Index = max(u.result.Index, r.index)
	return err
}

// A revert describes one link that the change affected.
type revert struct {
	before *link.Link // state before the change; nil if the link did not exist
	live   *link.Link // current state; nil if the link does not exist
	newer  bool       // the link was modified after the change
}

// forEachLink calls fn for each link that the change affected.
func (u *undo) forEachLink(tx *bbolt.Tx, fn func(link.Key, revert) error) error {
	st, err := readState(tx)
	if err != nil {
		return err
	}
	c := newHistoryCursor(tx, st.bucket(tx, bucketLinks))
	one := func(h *linkHistory) (err error) {
		i := h.indexOf(u.change.ID)
		if i < 0 {
			return nil
		}
		r := revert{newer: h.firstAfter(u.change) >= 0}
		if r.before, err = h.versions[i].link(); err != nil {
			return err
		}
		if h.current != nil {
			if r.live, err = decodeLink(h.key, h.current); err != nil {
				return err
			}
		}
		k, err := link.DecodeKey(h.key)
		if err != nil {
			return err
		}
		return fn(k, r)
	}
	if u.change.ListsAllLinks() {
		for _, linkKey := range u.change.Links {
			h, err := c.find(linkKey)
			if err == nil {
				err = one(&h)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	if err := c.seek(nil); err != nil {
		return err
	}
	for n := 0; ; n++ {
		if err := u.s.checkReadContext(u.ctx, n); err != nil {
			return err
		}
		h, err := c.next()
		if err != nil || h.key == nil {
			return err
		}
		if err := one(&h); err != nil {
			return err
		}
	}
}

// markSkipped adds the link's numbers to skippedNumbers if it was modified after the change.
func (u *undo) markSkipped(_ link.Key, r revert) error {
	for _, l := range []*link.Link{r.before, r.live} {
		if r.newer && l != nil {
			if u.skippedNumbers == nil {
				u.skippedNumbers = map[uint64]bool{}
			}
			u.skippedNumbers[l.Number] = true
		}
	}
	return nil
}

func (u *undo) isSkipped(l *link.Link) bool { return l != nil && u.skippedNumbers[l.Number] }

// plan adds one link to the counts in u.result. As long as the undo still fits in a single Raft
// entry, it also appends the write to u.links.
func (u *undo) plan(k link.Key, r revert) error {
	name := func(list *[]link.Key) {
		if len(*list) < history.MaxLinks {
			*list = append(*list, k)
		}
	}
	switch {
	case r.before == nil && r.live == nil, r.before != nil && r.live != nil && r.before.Number == r.live.Number && r.before.Same(r.live):
		return nil
	case !u.Force && (r.newer || u.isSkipped(r.before) || u.isSkipped(r.live)):
		u.result.SkippedTotal++
		name(&u.result.Skipped)
		return nil
	case r.before == nil:
		u.result.Deleted++
		name(&u.result.DeletedKeys)
	case r.live == nil:
		u.result.Created++
		name(&u.result.CreatedKeys)
	default:
		u.result.Updated++
		name(&u.result.UpdatedKeys)
	}
	u.total++
	if u.total == 1 {
		u.domain = k.Domain
	} else if u.domain != k.Domain {
		u.domain = ""
	}
	u.bytes += len(k.Domain) + len(k.Slug)
	if r.before != nil {
		u.bytes += len(r.before.AppendBinary(nil))
	}
	if u.needsReplacement() {
		u.links = nil
		return nil
	}
	u.links = append(u.links, linkToSet{key: k, revision: revisionOf(r.live), link: r.before})
	return nil
}

// needsReplacement reports whether the undo is too large for a single entry.
func (u *undo) needsReplacement() bool { return u.total > maxInlineUndo || u.bytes > maxEntrySize/2 }

// replace reverts many links atomically, using a [Replacement]. The replacement covers a single
// domain if all affected links share it, and all domains otherwise. Links that are written
// concurrently are kept.
func (u *undo) replace() error {
	done, err := u.s.replaceKeepingNewer(u.ctx, u.domain, u.nextLinks)
	u.result.Index = max(u.result.Index, done.Index)
	return err
}

// nextLinks reads the next batch of links after the given key, in the state that they should have
// after the undo. It also returns the last key that it read, or nil if there are no more links.
func (u *undo) nextLinks(after []byte) (links []*link.Link, last []byte, err error) {
	err = u.s.viewLinks(func(_ *state, live *bbolt.Bucket) error {
		c := newVersionCursor(live.Tx(), live, u.choose)
		w := walkFrom(c, selection{Scope: Scope{Domain: u.domain}}, after)
		for w.next() {
			l, err := decodeLink(w.key, w.value)
			if err != nil {
				return err
			}
			// A link that was renamed later keeps its number, so the copy restored at its old key
			// needs a new one.
			if u.Force {
				if holder, taken := u.s.table.Load().FindNumber(l.Number); taken && holder != l.Key() {
					l.Number = 0
				}
			}
			if links = append(links, l); len(links) == rewriteBatch {
				last = bytes.Clone(w.key)
				return nil
			}
		}
		return c.err
	})
	return links, last, err
}

// choose returns the index of the version that the link should be reverted to, or -1 if the link
// should stay as it is.
func (u *undo) choose(h *linkHistory) int {
	i := h.indexOf(u.change.ID)
	if i >= 0 && !u.Force && h.firstAfter(u.change) >= 0 {
		return -1
	}
	return i
}
