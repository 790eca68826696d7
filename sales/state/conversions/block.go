package conversions

import (
	"bytes"
	"context"
	"slices"
	"time"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/module"
)

// BlockBucket is the name of the bucket in links.db that holds blocks. A block is a compact copy of all
// postings in a range of positions, from which reports and totals are summed many times faster than from
// the entries. Its key is the end of the range, which is exclusive, followed by the start.
//
// Blocks are derived data, and are not in backups. They have these invariants:
//
//   - B1. The ranges of blocks don't overlap. Outside of them, reports read the entries.
//   - B2. A block always equals what the entries in its range yield. A command that changes, adds or
//     removes a posting in the range deletes the block, and the leader later proposes a new [Pack].
//
// A new version usually lies after the last block, so it deletes none, even if its sale is old.
const BlockBucket = "ledger_blocks"

const (
	// blockPositions is the usual number of positions in a block.
	blockPositions = 8192
	// packDelay is the age at which postings are packed. Nearly all are attributed by then.
	packDelay = 5 * time.Second
)

// A span is the range of positions [from, to).
type span struct{ from, to position }

func (s span) key() []byte { return slices.Concat(s.to[:], s.from[:]) }

// blockAfter returns the range and record of the first block that ends after p. The record is nil if
// there is no such block.
func (l ledgerView) blockAfter(p position) (span, []byte) {
	key, value := l.blocks.Cursor().Seek(span{p, p}.key())
	if len(key) != 2*len(p) {
		return span{}, nil
	}
	return span{position(key[len(p):]), position(key)}, value
}

// buildBlock appends a block with the named columns of the postings in s to dst. If columns is nil, the
// block has all columns. It also returns the end of the block, which is before s.to if the block is full.
func (l ledgerView) buildBlock(dst []byte, s span, columns []string) (_ []byte, end position, err error) {
	b := newBlockBuilder(columns)
	var e packedEntry
	var postings []posting
	for p, value := range l.positions(s.from, s.to) {
		if b.full() {
			return b.append(dst), p, nil
		}
		e.id = p.entry()
		if value == nil {
			if value = l.entries.Get(e.id[:]); value == nil {
				continue
			}
		}
		if err = e.unseal(e.id[:], value); err == nil {
			postings, err = e.appendPostings(postings[:0])
		}
		if err != nil {
			return nil, end, err
		}
		for i := range postings {
			if postings[i].at == p.micros() {
				b.add(&e, &postings[i])
			}
		}
	}
	return b.append(dst), s.to, nil
}

// isAfterBlocks reports whether all positions of the entry with the given ID follow the last block.
func (l *ledgerTx) isAfterBlocks(id EntryID) bool {
	first := newPosition(id.micros(), id)
	if l.unpackedFrom != (position{}) && !first.before(l.unpackedFrom) {
		return true
	}
	if _, value := l.blockAfter(first); value != nil {
		return false
	}
	l.unpackedFrom = first
	return true
}

// dropStaleBlocks deletes the blocks that will be out of date once the entry with the given ID has been
// replaced with body. body is nil if the entry is about to be deleted.
func (l *ledgerTx) dropStaleBlocks(id EntryID, body []byte) (err error) {
	if l.isAfterBlocks(id) {
		return nil
	}
	var old, e packedEntry
	var before, after []posting
	if value := l.entries.Get(id[:]); value != nil {
		if err = old.unseal(id[:], value); err == nil {
			before, err = old.appendPostings(nil)
		}
	}
	if body != nil && err == nil {
		if err = e.parse(id[:], body); err == nil {
			after, err = e.appendPostings(nil)
		}
	}
	if err != nil {
		return err
	}
	if old.sameColumns(&e) {
		for len(before) > 0 && len(after) > 0 && before[0] == after[0] {
			before, after = before[1:], after[1:]
		}
	}
	for _, changed := range slices.Concat(before, after) {
		p := newPosition(changed.at, id)
		if s, value := l.blockAfter(p); value != nil && !p.before(s.from) {
			if err := l.blocks.Delete(s.key()); err != nil {
				return err
			}
		}
	}
	return nil
}

// sameColumns reports whether two states of an entry have the same values in all columns of a block.
func (e *packedEntry) sameColumns(o *packedEntry) bool {
	return e.clickFlags() == o.clickFlags() && e.link == o.link && bytes.Equal(e.storeName(), o.storeName()) &&
		bytes.Equal(e.partner, o.partner) && bytes.Equal(e.tags, o.tags) && bytes.Equal(e.dimensions, o.dimensions)
}

// dropAllBlocks deletes every block.
func (l *ledgerTx) dropAllBlocks() error {
	for s, value := l.blockAfter(position{}); value != nil; s, value = l.blockAfter(s.to) {
		if err := l.blocks.Delete(s.key()); err != nil {
			return err
		}
	}
	return nil
}

// Pack is the command that stores a block for a range that has none. Its reply is the position at which
// the next command should continue.
type Pack struct{ span span }

// AppendBody implements [module.Command].
func (c Pack) AppendBody(dst []byte) []byte { return append(dst, c.span.key()...) }

// DecodePack decodes a command written by [Pack.AppendBody].
func DecodePack(d *record.Decoder) (c Pack, err error) {
	copy(c.span.to[:], d.Take(len(position{}), "position"))
	copy(c.span.from[:], d.Take(len(position{}), "position"))
	if !c.span.from.before(c.span.to) {
		d.Fail("position")
	}
	return c, d.Done()
}

// Apply stores the block. It does nothing if the ledger is not complete, or if another block overlaps
// the range.
func (c Pack) Apply(_ *Conversions, tx *module.Tx, at module.Stamp) (module.Result, error) {
	l, err := beginLedger(tx)
	if err != nil {
		return module.Result{}, err
	}
	if next, value := l.blockAfter(c.span.from); l.meta.state != LedgerComplete || value != nil && next.from.before(c.span.to) {
		return module.Result{Index: at.Index, Reply: c.span.to[:]}, nil
	}
	body, end, err := l.buildBlock(nil, c.span, nil)
	if err != nil {
		return module.Result{}, err
	}
	return module.Result{Index: at.Index, Reply: end[:]}, tx.Put(l.blocks, span{c.span.from, end}.key(), body)
}

// nextPack returns the command for the first range at or after from that should get a block, and
// reports whether there is one. A block gets about size positions. A gap between blocks is filled
// whatever its size, but the range after the last block must have enough positions before until.
func (l ledgerView) nextPack(from, until position, size int) (Pack, bool) {
	for {
		next, value := l.blockAfter(from)
		if value == nil {
			next.from = until
		}
		n, split := 0, next.from
		if from.before(next.from) {
			for p := range l.positions(from, next.from) {
				if n == size {
					split = p
				}
				// Up to half as many again go into the same block, rather than into a tiny one.
				n++
				if n > size+size/2 {
					return Pack{span{from, split}}, true
				}
			}
		}
		switch {
		case value == nil:
			return Pack{span{from, split}}, n > size
		case n > 0:
			return Pack{span{from, next.from}}, true
		}
		from = next.to
	}
}

// PackLedger stores blocks for the postings that have none, which speeds up reports. It must be called
// on the leader. It fails with a common write error (see raftstore.Store.Put).
func (s *Conversions) PackLedger(ctx context.Context) error {
	until := firstPosition(s.log.Now().Add(-packDelay))
	for from := (position{}); s.LedgerState() == LedgerComplete; {
		var c Pack
		var found bool
		if err := s.log.View(func(tx *bbolt.Tx) error {
			c, found = viewLedger(tx).nextPack(from, until, blockPositions)
			return nil
		}); err != nil || !found {
			return err
		}
		r, err := s.log.Propose(ctx, c)
		if err != nil {
			return err
		}
		copy(from[:], r.Reply)
	}
	return nil
}
