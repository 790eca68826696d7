package raftstore

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"go.etcd.io/bbolt"

	"turnout/internal/record"
	"turnout/raftstore/link"
	"turnout/raftstore/state/limits"
)

// putLink creates or replaces one link. If requestKey is set, the command never replaces a link,
// and a repeated request gets the same result as the original request.
type putLink struct {
	link       *link.Link
	pre        Precondition
	requestKey string // idempotency key, or ""
	request    [32]byte
}

func (c putLink) AppendBody(dst []byte) []byte {
	dst = c.pre.Append(dst)
	dst = record.AppendString(dst, c.requestKey)
	dst = append(dst, c.request[:]...)
	return c.link.AppendBinary(dst)
}

func decodePutLink(d *decoder) (putLink, error) {
	c := putLink{pre: d.precondition(), requestKey: d.String("request key"), request: d.Hash("request hash")}
	if len(c.requestKey) > record.MaxName {
		d.Fail("request key")
	}
	if d.Err() != nil {
		return c, d.Err()
	}
	var err error
	c.link, err = link.DecodeBinary(d.Rest())
	return c, err
}

func (c putLink) apply(tx *applyTx, at stamp) (result, error) {
	if c.requestKey != "" {
		if r, again, err := tx.replayRequest(c, at); again || err != nil {
			return r, err
		}
	}
	key := link.AppendKey(nil, c.link.Key())
	old, err := tx.Link(key)
	if err != nil {
		return result{}, err
	}
	if !c.pre.Holds(revisionOf(old)) {
		return result{rejection: ErrConflict}, nil
	}
	if old == nil && regexLimitReached(tx.links, c.link) {
		return result{rejection: ErrTooManyRegexes}, nil
	}
	c.link.CreatedAt = at.Time
	if err := tx.recordLinkChange(key, old, c.link); err != nil {
		return result{}, err
	}
	if err := tx.storeLink(key, c.link, old, at); err != nil {
		return result{}, err
	}
	if c.requestKey != "" {
		err = tx.recordRequest(c, at)
	}
	return result{index: at.Index, link: c.link, created: old == nil}, err
}

// deleteLink deletes one link.
type deleteLink struct {
	key link.Key
	pre Precondition
}

func (c deleteLink) AppendBody(dst []byte) []byte {
	dst = c.pre.Append(dst)
	return link.AppendKey(dst, c.key)
}

func decodeDeleteLink(d *decoder) (deleteLink, error) {
	c := deleteLink{pre: d.precondition()}
	if d.Err() != nil {
		return c, d.Err()
	}
	var err error
	c.key, err = link.DecodeKey(d.Rest())
	return c, err
}

func (c deleteLink) apply(tx *applyTx, at stamp) (result, error) {
	key := link.AppendKey(nil, c.key)
	old, err := tx.Link(key)
	if err != nil {
		return result{}, err
	}
	switch {
	case old == nil && c.pre == Precondition{}:
		return result{rejection: ErrNotFound}, nil
	case !c.pre.Holds(revisionOf(old)):
		return result{rejection: ErrConflict}, nil
	}
	return result{index: at.Index}, tx.removeLink(key, c.key, old, at)
}

// putLinks creates or replaces a chunk of links from a batch.
type putLinks struct {
	links []*link.Link
}

func (c putLinks) AppendBody(dst []byte) []byte { return appendLinks(dst, c.links) }

func decodePutLinks(d *decoder) (putLinks, error) {
	links, err := d.links()
	return putLinks{links: links}, err
}

func (c putLinks) apply(tx *applyTx, at stamp) (result, error) { return tx.putAll(c.links, false, at) }

// mergeLinks is like putLinks, but replaces a stored link only if the new link has the same
// Revision. It is used when the new links were built by copying fields from the stored links.
type mergeLinks struct{ putLinks }

func decodeMergeLinks(d *decoder) (mergeLinks, error) {
	c, err := decodePutLinks(d)
	return mergeLinks{c}, err
}

func (c mergeLinks) apply(tx *applyTx, at stamp) (result, error) { return tx.putAll(c.links, true, at) }

// putAll stores links and returns an outcome for each. If checkRevision is set, an existing link is
// replaced only if the new link has the same revision.
func (tx *applyTx) putAll(links []*link.Link, checkRevision bool, at stamp) (result, error) {
	r := result{index: at.Index, outcomes: make([]Outcome, len(links))}
	if tx.fillsNewPages(links) {
		tx.links.FillPercent = 0.9 // By default, bbolt would leave half of each page empty.
	}
	var key []byte
	for i, l := range links {
		key = link.AppendKey(key[:0], l.Key())
		old, err := tx.Link(key)
		if err != nil {
			return r, err
		}
		switch {
		case old == nil && regexLimitReached(tx.links, l):
			r.outcomes[i] = OutcomeRefused
			continue
		case old == nil:
			r.outcomes[i] = OutcomeCreated
		case l.Same(old):
			r.outcomes[i] = OutcomeUnchanged
			continue
		case checkRevision && l.Revision != old.Revision:
			r.outcomes[i] = OutcomeStale
			continue
		default:
			r.outcomes[i] = OutcomeUpdated
		}
		if checkRevision {
			// Storing the link overwrites its revision. Work on a copy, because the command is
			// applied again if the disk is full.
			l = new(*l)
		}
		if l.CreatedAt.IsZero() {
			l.CreatedAt = at.Time
		}
		if err := tx.recordLinkChange(key, old, l); err != nil {
			return r, err
		}
		if err := tx.storeLink(key, l, old, at); err != nil {
			return r, err
		}
	}
	return r, nil
}

func appendLinks(dst []byte, links []*link.Link) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(links)))
	var scratch []byte
	for _, l := range links {
		scratch = l.AppendBinary(scratch[:0])
		dst = record.AppendBytes(dst, scratch)
	}
	return dst
}

// links decodes a list of links that extends to the end of the input.
func (d *decoder) links() ([]*link.Link, error) {
	if d.checkOnly {
		return nil, d.checkLinks()
	}
	n := d.Count("number of links")
	links := make([]*link.Link, 0, min(n, 4096))
	for range n {
		b := d.Bytes("link")
		if d.Err() != nil {
			return nil, d.Err()
		}
		l, err := link.DecodeBinary(b)
		if err != nil {
			return nil, err
		}
		links = append(links, l)
	}
	return links, d.Done()
}

// checkLinks validates the encoding of a list of links without keeping the decoded links.
func (d *decoder) checkLinks() error {
	var l link.Link
	for range d.Count("number of links") {
		b := d.Bytes("link")
		if d.Err() != nil {
			return d.Err()
		}
		if err := l.UnmarshalBinary(b); err != nil {
			return err
		}
	}
	return d.Done()
}

// removeLink deletes the link with key k, if it exists.
func (tx *applyTx) removeLink(key []byte, k link.Key, old *link.Link, at stamp) error {
	if err := tx.recordLinkChange(key, old, nil); err != nil {
		return err
	}
	tx.tableUpdates = append(tx.tableUpdates, tableUpdate{deleted: new(k)})
	if err := tx.links.Delete(key); err != nil {
		return err
	}
	if err := limits.LinkDeleted(tx.s.limits, &tx.Tx, old, at); err != nil {
		return err
	}
	if err := tx.reportLinkChange(old, nil, at); err != nil {
		return err
	}
	return tx.trackWrite(key, k, nil)
}

// linkIn returns the link stored under key in b, or nil if there is none.
func linkIn(b *bbolt.Bucket, key []byte) (*link.Link, error) {
	v := b.Get(key)
	if v == nil {
		return nil, nil
	}
	return decodeLink(key, v)
}

func decodeLink(key, value []byte) (*link.Link, error) {
	l := new(link.Link)
	if err := decodeLinkInto(l, key, value); err != nil {
		return nil, err
	}
	return l, nil
}

func decodeLinkInto(l *link.Link, key, value []byte) error {
	body, err := record.Unseal(key, value)
	if err != nil {
		return err
	}
	if err := l.UnmarshalBinary(body); err != nil {
		return fmt.Errorf("decode link %q: %w", key, err)
	}
	return nil
}

func revisionOf(l *link.Link) uint64 {
	if l == nil {
		return 0
	}
	return l.Revision
}

// storeLink writes l in place of old, keeping old's number and creation time. If old is nil, l gets
// the next link number.
func (tx *applyTx) storeLink(key []byte, l, old *link.Link, at stamp) error {
	if old == nil {
		l.Number = tx.nextNumber
		tx.nextNumber++
	} else {
		l.Number, l.CreatedAt = old.Number, old.CreatedAt
	}
	return tx.writeLink(key, l, old, at)
}

// writeLink writes l in place of old. The caller has already set l's number and creation time.
func (tx *applyTx) writeLink(key []byte, l, old *link.Link, at stamp) error {
	l.UpdatedAt, l.Revision = at.Time, at.Index
	tx.reserveVariantIDs(l, old)
	tx.scratch = l.AppendBinary(tx.scratch[:0])
	tx.tableUpdates = append(tx.tableUpdates, tableUpdate{put: l})
	if err := tx.Put(tx.links, key, tx.scratch); err != nil {
		return err
	}
	if err := limits.LinkPut(tx.s.limits, &tx.Tx, key, l, old, at); err != nil {
		return err
	}
	if err := tx.reportLinkChange(old, l, at); err != nil {
		return err
	}
	return tx.trackWrite(key, l.Key(), l)
}

// regexLimitReached reports whether l is a regex link and its domain already has the maximum number
// of regex links in b.
func regexLimitReached(b *bbolt.Bucket, l *link.Link) bool {
	return l.Match == link.Regex && countRegexes(b, l.Domain) >= link.MaxRegexPerHost
}

func countRegexes(b *bbolt.Bucket, domain string) (n int) {
	prefix, c := domainPrefix(domain, link.Regex), b.Cursor()
	for k, _ := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = c.Next() {
		n++
	}
	return n
}
