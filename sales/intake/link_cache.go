package intake

import (
	"errors"
	"fmt"

	"turnout/raftstore"
	"turnout/raftstore/link"
)

// maxCachedLinks limits the size of a LinkCache.
const maxCachedLinks = 1 << 14

// A LinkCache holds links by number, so that an import reads each link once. It must be used only for
// clicks that are older than the cache, because the partners' timeline can undo the edits after a click,
// but not add those before it. A nil LinkCache stores nothing.
type LinkCache map[uint64]*link.Link

// find returns the link with the given number, or nil if it was deleted.
func (c LinkCache) find(store Store, number uint64) (*link.Link, error) {
	if l, ok := c[number]; ok {
		return l, nil
	}
	l, err := store.LinkByNumber(number)
	if errors.Is(err, raftstore.ErrNotFound) {
		l = nil
	} else if err != nil {
		return nil, fmt.Errorf("find link %d: %w", number, err)
	}
	if len(c) == maxCachedLinks {
		clear(c)
	}
	if c != nil {
		c[number] = l
	}
	return l, nil
}
