package storefront

import (
	"sync"

	"turnout/internal/boltcheck"
)

// maxCachedItems limits the size of an itemCache while events can't be booked.
const maxCachedItems = 2048

// An itemCache saves decoding the items that were just added to the inbox. Its keys are the stored values, so it can't
// hide damage to the file. The zero value is an empty cache.
type itemCache struct {
	mu    sync.Mutex
	items map[string]*item
}

func (c *itemCache) add(it item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.items == nil || len(c.items) == maxCachedItems {
		c.items = map[string]*item{}
	}
	c.items[string(it.encoded)] = &it
}

// decode is like decodeItem. It removes the item from the cache, so that the caller may change it.
func (c *itemCache) decode(key, value []byte) (*item, error) {
	c.mu.Lock()
	it := c.items[string(value)]
	delete(c.items, string(value))
	c.mu.Unlock()
	if it == nil {
		return decodeItem(key, value)
	}
	it.seq = boltcheck.Uint64Key(key)
	return it, nil
}
