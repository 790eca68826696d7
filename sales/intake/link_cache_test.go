package intake

import "testing"

func TestLinkCacheReadsALinkOnceUntilItIsFull(t *testing.T) {
	_, store := newTestHandler()
	cache, want := LinkCache{}, store.link
	for range 2 {
		if got, err := cache.find(store, want.Number); got != want || err != nil {
			t.Fatalf("find returns %v, %v; want %v", got, err, want)
		}
		store.link = nil
	}
	for i := range uint64(maxCachedLinks) {
		if got, err := cache.find(store, want.Number+1+i); got != nil || err != nil {
			t.Fatalf("for a deleted link, find returns %v, %v; want nil", got, err)
		}
	}
	if len(cache) > maxCachedLinks {
		t.Errorf("the cache has %d links, want at most %d", len(cache), maxCachedLinks)
	}
}
