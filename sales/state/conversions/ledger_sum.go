package conversions

import (
	"context"
	"math"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
)

// SumConversions returns the totals of the current versions of the entries that match f. Unlike
// [Conversions.SumPostings], it counts a refund in the period of its sale.
func (s *Conversions) SumConversions(ctx context.Context, f Filter) (*Totals, error) {
	totals := new(Totals)
	// Blocks have times in whole slots, which cover the period from first to end.
	first, end := time.UnixMicro(max(f.Since.UnixMicro(), 0)).Add(slotLength-1).Truncate(slotLength), f.Until.Truncate(slotLength)
	// Blocks have no columns for orders, clicks and reviews. These filters select so few entries that a search is fast.
	if f.Order != "" || f.ClickID != "" || f.InReview || !f.Until.IsZero() && !first.Before(end) {
		return totals, s.sumEntries(ctx, f, totals)
	}
	before := f
	within := f
	after := f
	before.Until = first
	within.Since = first
	within.Until = end
	after.Since = end
	consistent, err := s.sumBlocks(ctx, within, totals)
	if err == nil && !consistent {
		*totals = Totals{}
		return totals, s.sumEntries(ctx, f, totals)
	}
	if err == nil {
		err = s.sumEntries(ctx, before, totals)
	}
	if err == nil && !f.Until.IsZero() {
		err = s.sumEntries(ctx, after, totals)
	}
	totals.dropReplaced()
	return totals, err
}

// sumEntries adds the current versions of the entries that match f to totals.
func (s *Conversions) sumEntries(ctx context.Context, f Filter, totals *Totals) error {
	var postings []posting
	return s.search(ctx, newSearch(f), func(p *packedEntry) (bool, error) {
		var current packedVersion
		for d := record.Decode(p.versions); len(d.Rest()) > 0; {
			current.read(&d)
			if d.Err() != nil {
				return false, p.wrap(d.Err())
			}
		}
		postings = current.appendPostings(postings[:0], 0, false, 0)
		for i := range postings {
			totals.add(&postings[i].kind, tally{1, int64(postings[i].units)})
		}
		return true, nil
	})
}

// sumBlocks is like sumEntries, but much faster for many entries. It adds all postings of the matching
// entries, including those after the period, so that all versions but the current ones cancel out. The
// period must consist of whole slots. If consistent is false, an entry was rewritten in the meantime, and
// totals must be discarded.
func (s *Conversions) sumBlocks(ctx context.Context, f Filter, totals *Totals) (consistent bool, err error) {
	rewritesBefore, err := s.rewrites()
	if err != nil {
		return false, err
	}
	b := newBlock()
	filter := newRowFilter(b, f)
	filter.require(columnEntrySlot, func(value []byte) bool {
		slot := decodeNumber(value)
		return slot >= slotOf(f.Since.UnixMicro()) && (f.Until.IsZero() || slot < slotOf(f.Until.UnixMicro()))
	})
	if err := s.eachBlock(ctx, span{firstPosition(f.Since), newPosition(math.MaxInt64, lastZone)}, b, func() {
		for i := range b.kinds {
			b.kinds[i].measure &^= measureCarried // These totals have no carryovers.
		}
		for _, row := range filter.matchingRows() {
			if kind := b.kindOf(row); f.Status == 0 || kind.status == f.Status {
				totals.add(kind, tally{1, int64(b.units[row])})
			}
		}
	}); err != nil {
		return false, err
	}
	rewritesAfter, err := s.rewrites()
	return rewritesAfter == rewritesBefore, err
}

// countRewrite records that e is about to replace old, if that can make a running sumBlocks inconsistent. It
// can't if all changes are at one position, because a position is read in a single transaction. old is nil for
// a new entry, and e is nil for a deleted one.
func (l *ledgerTx) countRewrite(old, e *Entry) error {
	switch {
	case old == nil && len(e.Versions) == 1 && l.isAfterBlocks(e.ID): // Otherwise, the sum may see only its next version.
		return nil
	case old == nil || len(old.Versions) > 1:
	case e == nil || len(e.Versions) == 1, len(e.Versions) == 2 && sameFirstPostings(old, e):
		return nil
	}
	_, err := l.entries.NextSequence()
	return err
}

// sameFirstPostings reports whether the first versions of two states of an entry count alike in all totals.
func sameFirstPostings(a, b *Entry) bool {
	v, w := &a.Versions[0], &b.Versions[0]
	return v.Version == w.Version && v.Commission == w.Commission && v.CommissionCurrency == w.CommissionCurrency &&
		a.Link == b.Link && slices.Equal(a.Tags, b.Tags) && a.Partner == b.Partner && a.ByCoupon == b.ByCoupon && a.Order.Store == b.Order.Store
}

// rewrites returns the number that countRewrite increments. It is local to this node's links.db.
func (s *Conversions) rewrites() (n uint64, err error) {
	err = s.log.View(func(tx *bbolt.Tx) error {
		n = viewLedger(tx).entries.Sequence()
		return nil
	})
	return n, err
}
