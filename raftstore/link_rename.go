package raftstore

import (
	"context"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/state/limits"
)

// renameLink changes the key of a link. The link keeps its number, which stats and click IDs refer
// to.
type renameLink struct {
	from, to link.Key
	pre      Precondition // precondition for the link at the old key
	keepOld  bool         // leave a copy with a new link number at the old key
}

func (c renameLink) AppendBody(dst []byte) []byte {
	dst = record.AppendBool(c.pre.Append(dst), c.keepOld)
	dst = record.AppendBytes(dst, link.AppendKey(nil, c.from))
	return link.AppendKey(dst, c.to)
}

func decodeRenameLink(d *decoder) (renameLink, error) {
	c := renameLink{pre: d.precondition(), keepOld: d.Bool("whether to keep the old link")}
	from := d.Bytes("link key")
	if d.Err() != nil {
		return c, d.Err()
	}
	var err error
	if c.from, err = link.DecodeKey(from); err == nil {
		c.to, err = link.DecodeKey(d.Rest())
	}
	return c, err
}

func (c renameLink) apply(tx *applyTx, at stamp) (result, error) {
	from, to := link.AppendKey(nil, c.from), link.AppendKey(nil, c.to)
	old, err := tx.Link(from)
	if err != nil {
		return result{}, err
	}
	existing, err := tx.Link(to)
	if err != nil {
		return result{}, err
	}
	renamed := new(link.Link)
	switch {
	case old == nil && c.pre == Precondition{}:
		return result{rejection: ErrNotFound}, nil
	case old == nil || !c.pre.Holds(old.Revision):
		return result{rejection: ErrConflict}, nil
	case existing != nil:
		return result{rejection: ErrExists}, nil
	}
	*renamed = *old
	renamed.Domain = c.to.Domain
	renamed.Match = c.to.Match
	renamed.Slug = c.to.Slug
	if (c.keepOld || c.to.Domain != c.from.Domain) && regexLimitReached(tx.links, renamed) {
		return result{rejection: ErrTooManyRegexes}, nil
	}
	if err := tx.releaseOldKey(from, old, c.keepOld, at); err != nil {
		return result{}, err
	}
	if err := tx.recordLinkChange(to, nil, renamed); err != nil {
		return result{}, err
	}
	if err := tx.storeLink(to, renamed, old, at); err != nil {
		return result{}, err
	}
	return result{index: at.Index, link: renamed}, limits.LinkRenamed(tx.s.limits, &tx.Tx, to, old.Number, at)
}

// releaseOldKey removes a renamed link from its old key. If keep is set, it stores a copy with a
// new number there instead.
func (tx *applyTx) releaseOldKey(key []byte, old *link.Link, keep bool, at stamp) error {
	if keep {
		kept := *old
		kept.CreatedAt = at.Time
		if err := tx.recordLinkChange(key, old, &kept); err != nil {
			return err
		}
		return tx.storeLink(key, &kept, nil, at)
	}
	if err := tx.recordLinkChange(key, old, nil); err != nil {
		return err
	}
	tx.tableUpdates = append(tx.tableUpdates, tableUpdate{deleted: new(old.Key())})
	if err := tx.links.Delete(key); err != nil {
		return err
	}
	return tx.trackWrite(key, old.Key(), nil)
}

// Rename changes the slug of old, a link that was read from the store. The link keeps its number,
// and therefore its stats and click IDs. If keepOld is set, a copy of the link with a new number
// stays at the old slug.
//
// Rename returns [ErrConflict] if the link has changed since it was read, and [ErrExists] if the
// slug is taken. It can also fail with a *[link.FieldError], [ErrTooManyRegexes] or a common write
// error (see [Store.Put]).
func (s *Store) Rename(ctx context.Context, old *link.Link, slug string, keepOld bool) (PutResult, error) {
	if keepOld && old.MaxClicks != nil {
		return PutResult{}, &link.FieldError{Field: "keep_old", Problem: "is true, but the link has max_clicks, and each of the two links would allow that many; create another link for the old slug"}
	}
	renamed := *old
	renamed.Slug = slug
	settings := s.Settings()
	if err := renamed.ValidateUpdate(old, &settings); err != nil {
		return PutResult{}, err
	}
	r, err := s.propose(ctx, renameLink{from: old.Key(), to: renamed.Key(), pre: Precondition{IfRevision: old.Revision}, keepOld: keepOld})
	return PutResult{Link: r.link, Index: r.index}, err
}
