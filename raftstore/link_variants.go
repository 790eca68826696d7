package raftstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"turnout/raftstore/link"
)

// The leader assigns the IDs of a split's variants before it proposes a link. If they were assigned
// when the command is applied, members of older versions would get a different result.

// SupportsVariantIDs reports whether m is known to accept the IDs and names of variants.
func (m Member) SupportsVariantIDs() bool { return m.Level >= levelLedger }

// assignVariantIDs returns l with an ID for each variant, based on the stored link. It also returns
// the revision of the stored link, which is 0 if there is none.
func (s *Store) assignVariantIDs(l *link.Link) (assigned *link.Link, revision uint64, err error) {
	old, err := s.Get(l.Key())
	if err != nil && !errors.Is(err, ErrNotFound) {
		return nil, 0, err
	}
	assigned = l.AssignVariantIDs(old)
	if err := assigned.CheckSplit(); err != nil {
		return nil, 0, err
	}
	if !assigned.HasVariantIdentities() {
		return assigned, revisionOf(old), nil
	}
	if err := s.checkMemberLevels(levelLedger); err != nil {
		// Older members can store the link if only the IDs of removed variants are lost.
		assigned = new(*assigned)
		assigned.NextVariantID = 0
		if assigned.HasVariantIdentities() {
			return nil, 0, fmt.Errorf("name, reorder or remove variants of %q (a weight of 0 works already): %w", l.Slug, err)
		}
	}
	return assigned, revisionOf(old), nil
}

// assignBatchVariantIDs is like assignVariantIDs for many links. It doesn't modify links.
func (s *Store) assignBatchVariantIDs(links []*link.Link) (assigned []*link.Link, err error) {
	assigned = slices.Clone(links)
	for i, l := range links {
		if len(l.Split) == 0 {
			continue
		}
		if assigned[i], _, err = s.assignVariantIDs(l); err != nil {
			return nil, err
		}
	}
	return assigned, nil
}

// proposeSplitLink proposes c, whose link has a split. The variants' IDs depend on the stored link,
// so the write is conditional on its revision, and is repeated if another write came first.
func (s *Store) proposeSplitLink(ctx context.Context, c putLink) (result, error) {
	if c.pre.IfAbsent { // A new link has no earlier variants.
		c.link = c.link.AssignVariantIDs(nil)
		if err := c.link.CheckSplit(); err != nil {
			return result{}, err
		}
		return s.propose(ctx, c)
	}
	for {
		l, revision, err := s.assignVariantIDs(c.link)
		if err != nil {
			return result{}, err
		}
		// If the caller's precondition seems to fail, the state machine still has to decide, because
		// a new leader may not have applied all entries yet.
		pre := c.pre
		if pre.Holds(revision) {
			pre = Precondition{IfRevision: revision, IfAbsent: revision == 0}
		}
		r, err := s.propose(ctx, putLink{link: l, pre: pre})
		if !errors.Is(err, ErrConflict) || pre == c.pre || ctx.Err() != nil {
			return r, err
		}
	}
}

// reserveVariantIDs makes l remember the variant IDs that old has used. It covers the writes for
// which the leader doesn't assign IDs: those that remove a split, and undos.
func (tx *applyTx) reserveVariantIDs(l, old *link.Link) {
	if old != nil && tx.level >= levelLedger {
		l.ReserveVariantIDs(old)
	}
}
