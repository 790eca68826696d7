package table

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"turnout/raftstore/link"
)

// An oracle pairs a shard with its expected contents. It uses only three hash values, to force
// collisions.
type oracle struct {
	shard *shard
	want  map[id]uint64 // the revision of each key
}

type id struct {
	domain uint64
	prefix bool
	stem   string
	hash   uint32
}

func (k id) key() key { return key{k.domain, k.prefix, []byte(k.stem)} }

func genID() *rapid.Generator[id] {
	return rapid.Custom(func(t *rapid.T) id {
		k := id{
			domain: rapid.Uint64Range(1, 2).Draw(t, "domain"),
			prefix: rapid.Bool().Draw(t, "prefix"),
			stem:   rapid.SampledFrom([]string{"a/", "b/", "aa/", "c", "d"}).Draw(t, "stem"),
		}
		k.hash = []uint32{1, 1<<31 | 1, 1<<32 - 1}[len(k.stem)%3] // probes for the last hash wrap around
		return k
	})
}

func (o *oracle) put(k id, revision uint64) (added bool) {
	e := Entry{Slug: []byte(k.stem), Enabled: true, Status: 302, MaxAge: -1, Revision: revision}
	if k.prefix {
		e.Match, e.Slug = link.Prefix, append(e.Slug, '*')
	}
	rec := appendRecord(nil, k.domain, &e)
	if !o.shard.fits(len(rec)) {
		o.shard = o.shard.rebuilt(1, len(rec))
	}
	o.want[k] = revision
	return o.shard.put(k.hash, k.key(), rec)
}

// check verifies the shard's invariants and contents.
func (o *oracle) check(t *rapid.T) {
	s := o.shard
	var live, dead, used int
	for _, v := range s.slots {
		switch v {
		case emptySlot:
		case tombstone:
			dead++
		default:
			live++
			used += recordSize(s.data[uint32(v):])
		}
	}
	if live != len(o.want) || live != s.live || dead != s.tombstones || used != s.used-1-s.garbage {
		t.Fatalf("%d links: %d slots live (counted %d), %d gone (%d), %d bytes used (%d)", len(o.want), live, s.live, dead, s.tombstones, used, s.used-1-s.garbage)
	}
	if (live+dead)*4 > len(s.slots)*3 {
		t.Fatalf("%d of %d slots are not empty", live+dead, len(s.slots))
	}
	for k, revision := range o.want {
		var e Entry
		if r := s.find(k.hash, k.key()); r == nil {
			t.Fatalf("%+v is not found", k)
		} else {
			e.decode(r)
			if e.Revision != revision {
				t.Fatalf("%+v has revision %d, want %d", k, e.Revision, revision)
			}
		}
	}
}

func TestShard(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		o := &oracle{shard: newShard(0, 0), want: map[id]uint64{}}
		revision := uint64(0)
		rt.Repeat(map[string]func(*rapid.T){
			"put": func(rt *rapid.T) {
				k := genID().Draw(rt, "key")
				_, there := o.want[k]
				revision++
				if o.put(k, revision) == there {
					rt.Fatalf("put of %+v: was there is %t, and put says otherwise", k, there)
				}
			},
			"remove": func(rt *rapid.T) {
				k := genID().Draw(rt, "key")
				_, there := o.want[k]
				delete(o.want, k)
				if o.shard.remove(k.hash, k.key()) != there {
					rt.Fatalf("remove of %+v: was there is %t, and remove says otherwise", k, there)
				}
				if o.shard.find(k.hash, k.key()) != nil {
					rt.Fatalf("%+v is found after it was removed", k)
				}
			},
			"rebuild": func(*rapid.T) { o.shard = o.shard.rebuilt(0, 0) },
			"":        o.check,
		})
	})
}

// Repeatedly adding and deleting a key must not use up the slots.
func TestTombstoneIsReused(t *testing.T) {
	o := &oracle{shard: newShard(1, 1<<16), want: map[id]uint64{}}
	first := o.shard
	for i := range uint64(100) {
		o.put(id{domain: 1, stem: "a", hash: 1}, i)
		o.shard.remove(1, key{1, false, []byte("a")})
	}
	if o.shard != first || !slices.Contains(first.slots, emptySlot) {
		t.Error("the shard was rebuilt for want of slots")
	}
}
