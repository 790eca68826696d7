// Package linklist sorts and counts links, and counts their tags.
//
// The store has no index other than the links' keys, so each call scans the selected links once. Its
// memory use doesn't depend on their number.
package linklist

import (
	"bytes"
	"cmp"
	"container/heap"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"

	"turnout/raftstore"
	"turnout/raftstore/link"
)

// Store is the subset of [raftstore.Store] that this package uses.
type Store interface {
	List(q raftstore.ListQuery) (raftstore.ListPage, error)
	Scan(ctx context.Context, q raftstore.ListQuery, fn func(*link.Outline) error) error
	LinkCount() int
}

// An Order is a way to sort links. Links with equal times are sorted by name.
type Order string

// The possible orders.
const (
	ByName   Order = "name"   // by domain, match type and slug
	ByNewest Order = "newest" // by time of creation, latest first
	ByEdited Order = "edited" // by time of the last write, latest first
)

// Orders lists the names of all orders.
var Orders = []string{string(ByName), string(ByNewest), string(ByEdited)}

// A Query selects a page of links. Its Limit must be positive.
type Query struct {
	raftstore.ListQuery
	Order Order
	Slugs []string // if not empty, only links with one of these slugs; Prefix must be empty
}

// A Page is one page of links, with the number of links on all pages.
type Page struct {
	raftstore.ListPage
	Total int
}

// List returns a page of links, which is full unless it is the last one. Cursors of [ByName] are
// interchangeable with those of [raftstore.Store.List]. With [ByEdited], a link that is written
// between two calls moves to the front, so it is missing from the later pages. List returns
// [raftstore.ErrBadCursor] if the cursor is invalid.
func List(ctx context.Context, store Store, q Query) (Page, error) {
	if unfiltered := (raftstore.ListQuery{Limit: q.Limit, Cursor: q.Cursor}); q.Order == ByName && q.ListQuery == unfiltered && len(q.Slugs) == 0 {
		page, err := store.List(unfiltered)
		return Page{page, store.LinkCount()}, err
	}
	after, err := q.Order.decodeCursor(q.Cursor)
	if err != nil {
		return Page{}, err
	}
	page := Page{ListPage: raftstore.ListPage{Links: []*link.Link{}}}
	first := candidates{limit: q.Limit + 1} // The extra link shows whether there is another page.
	var p position
	err = q.scan(ctx, store, func(o *link.Outline) error {
		page.Total++
		p.set(q.Order, o)
		if after == nil || p.compare(after) > 0 {
			first.offer(&p, o.Encoded())
		}
		return nil
	})
	if err != nil {
		return Page{}, err
	}
	list := first.sorted()
	if len(list) > q.Limit {
		list = list[:q.Limit]
		page.NextCursor = q.Order.encodeCursor(&list[q.Limit-1].position)
	}
	for _, c := range list {
		l, err := link.DecodeBinary(c.encoded)
		if err != nil {
			return Page{}, fmt.Errorf("decode link %q: %w", c.key, err)
		}
		page.Links = append(page.Links, l)
	}
	return page, nil
}

// scan calls fn once for each link that q selects.
func (q *Query) scan(ctx context.Context, store Store, fn func(*link.Outline) error) error {
	if len(q.Slugs) == 0 {
		return store.Scan(ctx, q.ListQuery, fn)
	}
	for _, slug := range slices.Compact(slices.Sorted(slices.Values(q.Slugs))) {
		one := q.ListQuery
		one.Prefix, one.WholeSlug = slug, true
		if err := store.Scan(ctx, one, fn); err != nil {
			return err
		}
	}
	return nil
}

// A position is the place of a link in an [Order].
type position struct {
	time int64  // in Unix microseconds; 0 for ByName
	key  []byte // see [link.AppendKey]
}

// set sets p to the position of a link, and reuses the memory of p.
func (p *position) set(order Order, o *link.Outline) {
	switch p.key = append(append(append(p.key[:0], o.Domain...), 0, byte(o.Match)), o.Slug...); order {
	case ByNewest:
		p.time = o.CreatedAt
	case ByEdited:
		p.time = o.UpdatedAt
	}
}

// compare returns a negative number if p is listed before o, and a positive number if it is listed
// after o.
func (p *position) compare(o *position) int {
	if p.time != o.time {
		return cmp.Compare(o.time, p.time)
	}
	return bytes.Compare(p.key, o.key)
}

// encodeCursor returns the cursor for a page that ends at p. It consists of the time, unless o is
// ByName, and the key.
func (o Order) encodeCursor(p *position) string {
	var b []byte
	if o != ByName {
		b = binary.BigEndian.AppendUint64(b, uint64(p.time))
	}
	return base64.RawURLEncoding.EncodeToString(append(b, p.key...))
}

// decodeCursor returns the position that a cursor refers to, or nil if the cursor is empty.
func (o Order) decodeCursor(cursor string) (*position, error) {
	if cursor == "" {
		return nil, nil
	}
	invalid := fmt.Errorf("%w: %q", raftstore.ErrBadCursor, cursor)
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil || o != ByName && len(b) < 8 {
		return nil, invalid
	}
	p := position{key: b}
	if o != ByName {
		p.time, p.key = int64(binary.BigEndian.Uint64(b)), b[8:]
	}
	if _, _, _, err := link.SplitKey(p.key); err != nil {
		return nil, invalid
	}
	return &p, nil
}

// A candidate is a link that may belong on the page.
type candidate struct {
	position
	encoded []byte
}

// candidates collects the first links in the order.
type candidates struct {
	limit int
	heap  candidateHeap
}

// offer adds a copy of a link, unless there are enough links that precede it.
func (c *candidates) offer(p *position, encoded []byte) {
	if len(c.heap) < c.limit {
		heap.Push(&c.heap, &candidate{position{p.time, bytes.Clone(p.key)}, bytes.Clone(encoded)})
	} else if last := c.heap[0]; p.compare(&last.position) < 0 {
		last.time = p.time
		last.key = append(last.key[:0], p.key...)
		last.encoded = append(last.encoded[:0], encoded...)
		heap.Fix(&c.heap, 0)
	}
}

func (c *candidates) sorted() []*candidate {
	return slices.SortedFunc(slices.Values(c.heap), func(a, b *candidate) int { return a.compare(&b.position) })
}

// A candidateHeap has the last link in the order on top.
type candidateHeap []*candidate

func (h candidateHeap) Len() int           { return len(h) }
func (h candidateHeap) Less(i, j int) bool { return h[i].compare(&h[j].position) > 0 }
func (h candidateHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *candidateHeap) Push(c any)        { *h = append(*h, c.(*candidate)) }
func (h *candidateHeap) Pop() any          { panic("BUG: candidates are only ever replaced") }
