package raftstore

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
)

// RestoreLink restores the last version of a deleted link. Stats and click IDs refer to a link by
// its number, so the link gets its old number back unless another link now has it. RestoreLink
// returns [ErrNotFound] if the history has no version of the link, and [ErrExists] if the key is in
// use. It can also fail with a common write error (see [Store.Put]).
func (s *Store) RestoreLink(ctx context.Context, k link.Key) (PutResult, error) {
	var before *link.Link
	if err := s.linksDB.view(func(tx *bbolt.Tx) error {
		h, err := historyOf(tx, k)
		if err != nil {
			return err
		}
		slices.SortFunc(h.versions, func(a, b linkVersion) int { return cmp.Or(b.at.Compare(a.at), cmp.Compare(b.change, a.change)) })
		for i := 0; i < len(h.versions) && before == nil && err == nil; i++ {
			before, err = h.versions[i].link()
		}
		return err
	}); err != nil {
		return PutResult{}, err
	}
	if _, err := s.Get(k); err == nil {
		return PutResult{}, ErrExists
	}
	if before == nil {
		return PutResult{}, ErrNotFound
	}
	links := []linkToSet{{key: k, link: before}}
	s.clearTakenNumbers(links)
	r, err := s.propose(ctx, setLinks{links: links})
	if errors.Is(err, ErrConflict) {
		err = ErrExists
	}
	if err != nil {
		return PutResult{}, err
	}
	l, err := s.Get(k)
	return PutResult{Link: l, Created: true, Index: r.index}, err
}

// setLinks atomically sets links to earlier or edited states. Restored links keep their numbers, which stats
// and click IDs refer to.
type setLinks struct{ links []linkToSet }

// A linkToSet is the target state of one link.
type linkToSet struct {
	key link.Key
	// revision is the revision that the stored link must have, or 0 if the link must not exist.
	revision uint64
	link     *link.Link // nil to delete the link
}

func (c setLinks) AppendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(c.links)))
	for _, l := range c.links {
		dst = binary.AppendUvarint(record.AppendBytes(dst, link.AppendKey(nil, l.key)), l.revision)
		var b []byte
		if l.link != nil {
			b = l.link.AppendBinary(nil)
		}
		dst = record.AppendBytes(dst, b)
	}
	return dst
}

func decodeSetLinks(d *decoder) (c setLinks, err error) {
	for range d.Count("number of links") {
		key := d.Bytes("link key")
		revision := d.Uvarint("revision")
		b := d.Bytes("link")
		if d.Err() != nil {
			return c, d.Err()
		}
		l := linkToSet{revision: revision}
		if l.key, err = link.DecodeKey(key); err != nil {
			return c, err
		}
		if len(b) > 0 {
			if l.link, err = link.DecodeBinary(b); err != nil {
				return c, err
			}
		}
		c.links = append(c.links, l)
	}
	return c, d.Done()
}

func (c setLinks) apply(tx *applyTx, at stamp) (result, error) {
	old := make([]*link.Link, len(c.links))
	for i, l := range c.links {
		var err error
		if old[i], err = tx.Link(link.AppendKey(nil, l.key)); err != nil {
			return result{}, err
		}
		if revisionOf(old[i]) != l.revision {
			return result{rejection: ErrConflict}, nil
		}
		if old[i] == nil && l.link != nil && regexLimitReached(tx.links, l.link) {
			return result{rejection: ErrTooManyRegexes}, nil
		}
	}
	// Delete first, because a number may move from one key to another.
	for i, l := range c.links {
		if l.link == nil && old[i] != nil {
			if err := tx.removeLink(link.AppendKey(nil, l.key), l.key, old[i], at); err != nil {
				return result{}, err
			}
		}
	}
	for i, l := range c.links {
		if l.link == nil {
			continue
		}
		if err := tx.setLink(l.link, old[i], at); err != nil {
			return result{}, err
		}
	}
	r := result{index: at.Index}
	if tx.change != nil {
		r.change = tx.change.ID
	}
	return r, nil
}

// setLink stores l in place of old. If l already has a number, it keeps that number and its
// creation time.
func (tx *applyTx) setLink(l, old *link.Link, at stamp) error {
	key := link.AppendKey(nil, l.Key())
	if err := tx.recordLinkChange(key, old, l); err != nil {
		return err
	}
	if l.Number == 0 {
		return tx.storeLink(key, l, old, at)
	}
	return tx.writeLink(key, l, old, at)
}

// clearTakenNumbers finds the links whose old numbers are now used by a link outside the list, and
// resets their numbers to 0. Such links are assigned a number when they are stored.
func (s *Store) clearTakenNumbers(links []linkToSet) {
	for i, l := range links {
		if l.link == nil {
			continue
		}
		holder, taken := s.table.Load().FindNumber(l.link.Number)
		stays := !slices.ContainsFunc(links, func(o linkToSet) bool { return o.key == holder })
		if taken && stays {
			renumbered := *l.link
			renumbered.Number = 0
			links[i].link = &renumbered
		}
	}
}
