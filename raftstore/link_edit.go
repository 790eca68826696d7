package raftstore

import (
	"bytes"
	"context"
	"errors"

	"go.etcd.io/bbolt"

	"turnout/raftstore/link"
)

// A LinkEdit is a change to a stored link.
type LinkEdit struct {
	Old *link.Link // the link as it was read
	New *link.Link // a modified copy of Old with the same key, or nil to delete the link
}

// Size returns the approximate number of bytes that e takes up in a Raft entry.
func (e LinkEdit) Size() int {
	const overhead = 16 // lengths, match type and revision
	n := overhead + len(e.Old.Domain) + len(e.Old.Slug)
	if e.New != nil {
		n += len(e.New.AppendBinary(nil))
	}
	return n
}

// MaxEditSize is the maximum total [LinkEdit.Size] for [Store.EditLinks].
const MaxEditSize = maxEntrySize / 2

// An EditResult describes the effect of an edit of many links.
type EditResult struct {
	Updated, Deleted int
	Change           uint64 // ID in the history, or 0 if changes are not being recorded
	Index            uint64 // Raft index at which the edit became active
}

// EditLinks applies edits atomically, as one change. The caller must have validated the new links.
// If any link has been written since it was read, EditLinks changes nothing and returns
// [ErrConflict]. It can also fail with a common write error (see [Store.Put]).
func (s *Store) EditLinks(ctx context.Context, edits []LinkEdit) (res EditResult, err error) {
	var c setLinks
	for _, e := range edits {
		c.links = append(c.links, linkToSet{key: e.Old.Key(), revision: e.Old.Revision, link: e.New})
		if e.New == nil {
			res.Deleted++
		} else {
			res.Updated++
		}
	}
	r, err := s.propose(ctx, c)
	if err != nil {
		return EditResult{}, err
	}
	res.Change, res.Index = r.change, r.index
	return res, nil
}

// RewriteLinks is like [Store.EditLinks] for any number of links, but takes as long as a replacing
// import. It calls edit for each link of the domain, or of all domains if domain is empty. edit
// returns the link itself, a validated copy with the same key, or nil to delete the link. Then
// RewriteLinks calls check, and changes nothing if that fails.
//
// A link that another client writes in the meantime keeps that client's version, and is not counted
// in the result. The errors are those of [Store.Replace] and [Replacement.Commit].
func (s *Store) RewriteLinks(ctx context.Context, domain string, edit func(*link.Link) *link.Link, check func() error) (EditResult, error) {
	return s.replaceKeepingNewer(ctx, domain, func(after []byte) (links []*link.Link, last []byte, err error) {
		err = s.viewLinks(func(_ *state, live *bbolt.Bucket) error {
			w := walk(live, selection{Scope: Scope{Domain: domain}}, after)
			for n := 1; w.next(); n++ {
				l, err := decodeLink(w.key, w.value)
				if err != nil {
					return err
				}
				if l = edit(l); l != nil {
					links = append(links, l)
				}
				if n == rewriteBatch {
					last = bytes.Clone(w.key)
					break
				}
			}
			return nil
		})
		if err == nil && last == nil {
			err = check()
		}
		return links, last, err
	})
}

// rewriteBatch is the number of links that are read per transaction for replaceKeepingNewer.
const rewriteBatch = 16 << 10

// replaceKeepingNewer atomically replaces the links of a domain, or of all domains if domain is
// empty, but keeps those that are written concurrently. The function next returns a batch of the new
// links that follow the given key, and the key to continue after, which is nil at the end.
func (s *Store) replaceKeepingNewer(ctx context.Context, domain string, next func(after []byte) ([]*link.Link, []byte, error)) (_ EditResult, err error) {
	r := &Replacement{s: s, options: ReplaceOptions{Scope: Scope{Domain: domain}, AllowEmpty: true}}
	if err := r.begin(ctx, stageBegin{scope: r.options.Scope, keepNewer: true}); err != nil {
		return EditResult{}, err
	}
	defer func() { err = errors.Join(err, r.Abort()) }()
	for after, more := []byte(nil), true; more; {
		var links []*link.Link
		if links, after, err = next(after); err != nil {
			return EditResult{}, err
		}
		more = after != nil
		if len(links) > 0 {
			res, err := r.stage(ctx, links)
			if err == nil && res.Refused > 0 {
				err = ErrTooManyRegexes
			}
			if err != nil {
				return EditResult{}, stagingError(err)
			}
		}
	}
	done, err := r.Commit(ctx)
	return EditResult{Updated: done.Updated, Deleted: done.Deleted, Change: r.change, Index: done.Index}, err
}
