package table

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"sync"
	"testing"

	"turnout/raftstore/link"
)

func numbered(n uint64, rnd *rand.Rand) *link.Link {
	l := link.New()
	l.Number, l.Target = n, "https://t.test/"
	l.Domain = []string{"*", "go.example.com", "*.example.org"}[rnd.IntN(3)]
	switch rnd.IntN(5) {
	case 0:
		l.Match, l.Slug = link.Prefix, fmt.Sprintf("p%d/*", n)
	case 1:
		if n%40 == 0 {
			l.Match, l.Slug = link.Regex, fmt.Sprintf("^/r%d$", n)
			break
		}
		fallthrough
	default:
		l.Slug = fmt.Sprintf("s%d", n)
	}
	return l
}

// TestFindNumber adds, replaces and deletes links before and after the index is built, and compares
// each result with a map.
func TestFindNumber(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	tb, want := New(), map[uint64]*link.Link{}
	next := uint64(1)
	step := func() {
		if n := rnd.Uint64N(next) + 1; rnd.IntN(4) == 0 && want[n] != nil {
			tb.Delete(want[n].Key())
			delete(want, n)
			if rnd.IntN(2) == 0 {
				return
			}
		} else if rnd.IntN(4) == 0 && want[n] != nil {
			want[n].Revision++
			tb.Put(want[n])
			return
		}
		l := numbered(next, rnd)
		want[next] = l
		next++
		tb.Put(l)
	}
	check := func() {
		t.Helper()
		for n := range next + 5 {
			got, ok := tb.FindNumber(n)
			if l := want[n]; ok != (l != nil) || ok && got != l.Key() {
				t.Fatalf("number %d: got %v %v, want %v", n, got, ok, l)
			}
		}
	}
	for range 6000 {
		step()
	}
	check()
	for range 6000 {
		step()
	}
	check()
}

func TestNumberIsNotReusedWithKey(t *testing.T) {
	tb := New()
	rnd := rand.New(rand.NewPCG(4, 2))
	l := numbered(7, rnd)
	tb.Put(l)
	if _, ok := tb.FindNumber(7); !ok {
		t.Fatal("not found")
	}
	tb.Delete(l.Key())
	again := *l
	again.Number = 8
	tb.Put(&again)
	if k, ok := tb.FindNumber(7); ok {
		t.Errorf("the number of a deleted link is that of %v", k)
	}
	if k, ok := tb.FindNumber(8); !ok || k != l.Key() {
		t.Errorf("got %v, %v", k, ok)
	}
}

// A test cannot force a low-priority writer to be preempted, so this test only checks that the
// index has no mutex for a reader to wait on.
func TestFindNumberTakesNoLock(t *testing.T) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[numberIndex]()) {
		if f.Type == reflect.TypeFor[sync.Mutex]() || f.Type == reflect.TypeFor[sync.RWMutex]() {
			t.Errorf("%s is a %s", f.Name, f.Type)
		}
	}
}

// Links that are added while the index is being built are found.
func TestFindNumberWhileLinksArePut(t *testing.T) {
	for round := range 20 {
		tb := New()
		rnd := rand.New(rand.NewPCG(uint64(round), 2))
		var wg sync.WaitGroup
		for n := uint64(1); n <= 500; n++ {
			tb.Put(numbered(n, rnd))
		}
		for range 2 { // the first call builds the index
			wg.Go(func() {
				for n := uint64(1); n <= 500; n++ {
					if _, ok := tb.FindNumber(n); !ok {
						t.Errorf("number %d is not found while others are put", n)
					}
				}
			})
		}
		for n := uint64(501); n <= 1000; n++ {
			tb.Put(numbered(n, rnd))
		}
		wg.Wait()
		for n := uint64(1); n <= 1000; n++ {
			if _, ok := tb.FindNumber(n); !ok {
				t.Fatalf("number %d is not found", n)
			}
		}
	}
}
